# SPDX-License-Identifier: LGPL-2.1-or-later
# Configuration, state database, secrets, and the thread pool for blocking access to them.
turn_lib = static_library(
  'turn',
  files('time-slice.c'),
  include_directories : include_dir,
  dependencies : systemd_dep,
  gnu_symbol_visibility : 'hidden',
)
turn_dep = declare_dependency(link_with : turn_lib, dependencies : systemd_dep)
hash_lib = static_library(
  'hash',
  files('hash.c'),
  include_directories : include_dir,
  gnu_symbol_visibility : 'hidden',
)
hash_dep = declare_dependency(link_with : hash_lib)
state_needs = [
  threads_dep, systemd_dep, inih_dep, sqlite_dep, nettle_dep, initiator_dep, dsm_dep,
  policies_dep, cmap_dep, turn_dep, hash_dep,
]
state_lib = static_library(
  'state',
  files(
    'config-files.c',
    'config-use.c',
    'config.c',
    'corosync.c',
    'group.c',
    'host-name.c',
    'inherit.c',
    'interface.c',
    'isids.c',
    'known-hosts.c',
    'machine.c',
    'neighbour.c',
    'option-table.c',
    'option.c',
    'pool.c',
    'resolve.c',
    'route.c',
    'secrets.c',
    'store-change.c',
    'store-copy.c',
    'store-load.c',
    'store-schema.c',
    'store-sql.c',
    'store-table.c',
    'store.c',
    'system-maps.c',
    'config-objects.c',
    'xfrm.c',
  ),
  include_directories : include_dir,
  dependencies : state_needs,
  c_args : ['-DHAVE_CMAP=@0@'.format(cmap_dep.found().to_int())],
  gnu_symbol_visibility : 'hidden',
)
state_dep = declare_dependency(
  link_with : state_lib,
  include_directories : [include_dir, include_directories('..')],
  dependencies : state_needs,
)
