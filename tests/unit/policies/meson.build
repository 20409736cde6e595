# SPDX-License-Identifier: LGPL-2.1-or-later
foreach name : ['policy-plan', 'policy-choose', 'policy-check', 'policy-slow-path', 'least-delay']
  test(
    name,
    executable(
      'test-' + name,
      files('test-' + name + '.c'),
      dependencies : [policies_dep, cmocka_dep],
    ),
    suite : ['unit', 'policies'],
  )
endforeach
