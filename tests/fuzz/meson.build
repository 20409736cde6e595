# SPDX-License-Identifier: LGPL-2.1-or-later
# One program per decoder, each with a seed corpus in corpus/NAME. With -Dfuzzers=true, libFuzzer drives the
# programs; otherwise replay.c does, with any compiler.
# Each entry maps the NAME of tests/fuzz/fuzz-NAME.c to its dependencies.
fuzzers = {
  'pdu' : [initiator_dep],
  'session' : [initiator_dep],
  'text' : [initiator_dep],
  'login' : [initiator_dep],
  'discovery' : [initiator_dep],
  'isns' : [initiator_dep],
  'config' : [store_dep],
  'import' : [import_dep, store_dep],
  'dm-status' : [dm_table_dep],
  'nbd' : [nbd_protocol_dep],
  'netlink' : [netlink_codec_dep],
  'uevent' : [disks_dep],
  'varlink' : [varlink_dep],
  'reserve' : [dsm_dep],
  'sense' : [dsm_dep],
  'vpd' : [dsm_dep],
  'probe' : [dsm_dep],
  'pr-helper' : [pr_helper_dep],
  'metrics' : [metrics_dep],
  'multipath' : [multipath_dep],
}

# A simulation of the daemon in virtual time; see simulation/virtual.h.
simulation = files(
  'simulation/loop.c',
  'simulation/simulation.c',
  'simulation/target-disk.c',
  'simulation/target-send.c',
  'simulation/target.c',
  'simulation/lun.c',
  'simulation/clients.c',
  'simulation/virtual.c',
)
simulation_links = []
foreach name : [
  'clock_gettime',
  'epoll_wait_precise',
  'epoll_wait',
  'getrandom',
  'pthread_create',
  'pthread_join',
  'timerfd_settime',
]
  simulation_links += '-Wl,--wrap=' + name
endforeach
fuzzers += {'engine' : [engine_dep], 'daemon' : [manager_dep, engine_dep]}
daemon_simulation = simulation + files('simulation/daemon.c', 'simulation/pool.c')
extra_sources = {'engine' : simulation, 'daemon' : daemon_simulation + files('simulation/network.c')}
extra_links = {'engine' : simulation_links, 'daemon' : simulation_links + ['-Wl,--wrap=connect']}

# The same daemon under lasting faults that a seed selects; see simulation/rules.h.
executable(
  'simulate-faults',
  files('simulate-faults.c', 'simulation/array.c', 'simulation/rules-drain.c', 'simulation/rules-status.c', 'simulation/rules.c',
        'simulation/scenario.c', 'simulation/tcp.c') + daemon_simulation,
  include_directories : include_dir,
  dependencies : [control_dep, manager_dep, engine_dep],
  link_args : simulation_links + ['-Wl,--wrap=close,--wrap=connect,--wrap=getsockopt,--wrap=send,--wrap=sendmsg'],
)

if not get_option('fuzzers') and not get_option('unit-tests')
  subdir_done()
endif

if get_option('fuzzers')
  driver = declare_dependency(compile_args : '-fsanitize=fuzzer', link_args : '-fsanitize=fuzzer')
else
  driver = declare_dependency(link_whole : static_library('replay', files('replay.c'), include_directories : include_dir))
endif
foreach name, deps : fuzzers
  executable(
    'fuzz-' + name,
    files('fuzz-' + name + '.c') + extra_sources.get(name, []),
    include_directories : include_dir,
    dependencies : deps + [driver],
    link_args : extra_links.get(name, []),
  )
endforeach
