# SPDX-License-Identifier: LGPL-2.1-or-later
# The engine with a stub manager.
fixture_lib = static_library('fixture', files('fixture.c'), dependencies : engine_dep)
engine_serve = executable(
  'engine-serve',
  files('engine-serve.c'),
  link_with : fixture_lib,
  dependencies : engine_dep,
)
libnbd_dep = dependency('libnbd', required : false)
if libnbd_dep.found()
  foreach name : ['nbd-check', 'nbd-one', 'order-check']
    executable(name, files(name + '.c'), dependencies : [engine_dep, libnbd_dep, cmocka_dep])
  endforeach
endif
foreach name : ['clients-check', 'reservations-check', 'sessions-check']
  executable(
    name,
    files(name + '.c'),
    link_with : fixture_lib,
    dependencies : [engine_dep, cmocka_dep],
  )
endforeach
