# SPDX-License-Identifier: LGPL-2.1-or-later
foreach name : ['backoff', 'fault', 'hex', 'utf8']
  test(
    name,
    executable(
      'test-' + name,
      files('test-' + name + '.c'),
      include_directories : include_dir,
      dependencies : cmocka_dep,
    ),
    suite : ['unit', 'base'],
  )
endforeach
