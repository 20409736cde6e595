# SPDX-License-Identifier: LGPL-2.1-or-later
# The simulation of the kernel data plane. The linker takes a file from the libraries only if the
# simulation does not define its functions.
simulate_kernel = executable(
  'simulate-kernel',
  files(
    'fake-dm.c',
    'fake-netlink.c',
    'fake-scsi.c',
    'links.c',
    'main.c',
    'manager.c',
    'requests.c',
    'rules.c',
    'stubs.c',
  ),
  dependencies : [kernel_glue_dep, kernel_sessions_dep, dm_maps_dep, virtual_time_dep],
)

# tests/fuzz/kernel-plane.sh runs more seeds.
test('simulation', simulate_kernel, args : ['1', '40'], suite : ['unit', 'kernel'], timeout : 120)
