# SPDX-License-Identifier: LGPL-2.1-or-later
# Load generators and micro-benchmarks; the scripts in this directory run them.
libiscsi_dep = dependency('libiscsi', required : false)

executable('nbd-load', files('load.c', 'nbd-load.c'))
if libiscsi_dep.found()
  executable('libiscsi-load', files('libiscsi-load.c', 'load.c'), dependencies : [libiscsi_dep, lto_dep])
endif
executable(
  'engine-load',
  files('engine-load.c', 'load.c'),
  dependencies : [engine_dep, lto_dep],
)
executable('policy-load', files('policy-load.c'), dependencies : [policies_dep, lto_dep])
executable('session-load', files('session-load.c'), dependencies : [initiator_dep, lto_dep])
