# SPDX-License-Identifier: LGPL-2.1-or-later
# dm-multipath tables and status lines. This code does no I/O and is a separate library for tests and fuzzers.
dm_table_lib = static_library(
  'dm-table',
  files('change.c', 'parse.c', 'progress.c', 'table.c'),
  include_directories : daemon_includes,
  gnu_symbol_visibility : 'hidden',
)
dm_table_dep = declare_dependency(
  link_with : [dm_table_lib, util_lib],
  include_directories : daemon_includes,
)

# The calls to libdevmapper. The replacement for multipath links them too.
dm_library_lib = static_library(
  'dm-library',
  files('library.c'),
  include_directories : daemon_includes,
  dependencies : [devmapper_dep, threads_dep],
  gnu_symbol_visibility : 'hidden',
)
dm_library_dep = declare_dependency(
  link_with : dm_library_lib,
  dependencies : [dm_table_dep, devmapper_dep, threads_dep],
)

# Map management, which uses threads, file descriptors and libdevmapper.
maps_needs = [dm_library_dep, host_dep, kernel_common_dep, threads_dep, systemd_dep, policies_dep]
dm_maps_lib = static_library(
  'dm-maps',
  files(
    'block-stats.c',
    'control.c',
    'counters.c',
    'device.c',
    'handlers.c',
    'holder.c',
    'idle-path.c',
    'interrupt.c',
    'job.c',
    'message.c',
    'lookup.c',
    'map-job.c',
    'map-log.c',
    'map.c',
    'maps.c',
    'callbacks.c',
    'outage.c',
    'partitions.c',
    'read.c',
    'stall.c',
    'transfer-limit.c',
    'user-search.c',
    'watch.c',
    'desired-table.c',
    'writes.c',
  ),
  include_directories : daemon_includes,
  dependencies : maps_needs,
  gnu_symbol_visibility : 'hidden',
)
dm_maps_dep = declare_dependency(
  link_with : dm_maps_lib,
  include_directories : daemon_includes,
  dependencies : maps_needs,
)
