# SPDX-License-Identifier: LGPL-2.1-or-later
# One executable per file. Add new tests to this list.
foreach name : [
  'test-chap',
  'test-digest',
  'test-discovery',
  'test-isns',
  'test-login',
  'test-names',
  'test-pdu',
  'test-session-hostile',
  'test-session-read',
  'test-session-time',
  'test-session-write',
  'test-text-keys',
]
  test(
    name,
    executable(name, name + '.c', dependencies : [initiator_dep, cmocka_dep]),
    suite : ['unit', 'initiator'],
  )
endforeach

# The same vectors for the code that replaces isa-l.
test(
  'test-digest-portable',
  executable(
    'test-digest-portable',
    files('../../../initiator/digest.c', 'test-digest.c'),
    include_directories : include_dir,
    dependencies : cmocka_dep,
  ),
  suite : ['unit', 'initiator'],
)
