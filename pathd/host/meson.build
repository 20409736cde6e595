# SPDX-License-Identifier: LGPL-2.1-or-later
# Queries to the operating system: routes, interfaces, name resolution, IPsec policies, corosync, disks and
# other programs that manage them.
host_needs = [util_dep, initiator_dep, nettle_dep, cmap_dep]
host_lib = static_library(
  'host',
  files(
    'adapter-flash.c',
    'bindings.c',
    'block-stack.c',
    'conflict.c',
    'corosync.c',
    'device-node.c',
    'disk-users.c',
    'files.c',
    'group.c',
    'host-name.c',
    'interface.c',
    'iscsi-sessions.c',
    'known-hosts.c',
    'kernel-log.c',
    'link-monitor.c',
    'loopback.c',
    'machine.c',
    'mounts.c',
    'multipath-blacklist.c',
    'multipath-conf.c',
    'neighbour.c',
    'node-names.c',
    'openers.c',
    'resolve-lookup.c',
    'resolve.c',
    'route.c',
    'system-maps.c',
    'tcp.c',
    'write-cache.c',
    'xfrm.c',
  ),
  include_directories : daemon_includes,
  dependencies : host_needs,
  c_args : '-DHAVE_CMAP=@0@'.format(cmap_dep.found().to_int()),
  gnu_symbol_visibility : 'hidden',
)
host_dep = declare_dependency(
  link_with : host_lib,
  include_directories : daemon_includes,
  dependencies : host_needs,
)
