# SPDX-License-Identifier: LGPL-2.1-or-later
# The control socket. The codec and the interface validation use no file descriptors, so that the fuzzer can
# link them separately.
varlink_lib = static_library(
  'varlink',
  files('interface-text.c', 'varlink-check.c', 'varlink-codec.c', 'varlink-idl.c'),
  include_directories : include_dir,
  dependencies : json_dep,
  gnu_symbol_visibility : 'hidden',
)
varlink_dep = declare_dependency(
  link_with : varlink_lib,
  include_directories : [daemon_includes, include_directories('.')],
  dependencies : json_dep,
)

control_lib = static_library(
  'control',
  files(
    'access.c',
    'reply.c',
    'required-maps.c',
    'call.c',
    'client-output.c',
    'client.c',
    'dispatch.c',
    'events.c',
    'ipsec.c',
    'isns.c',
    'login-options.c',
    'map.c',
    'methods.c',
    'node.c',
    'path.c',
    'persistent.c',
    'policy.c',
    'portal.c',
    'reservation.c',
    'scsi.c',
    'server.c',
    'service.c',
    'session.c',
    'stats.c',
    'status.c',
    'target.c',
    'lun.c',
  ),
  include_directories : daemon_includes,
  dependencies : [util_dep, systemd_dep, dsm_dep],
  link_with : [varlink_lib, causes_lib],
  gnu_symbol_visibility : 'hidden',
)
control_dep = declare_dependency(
  link_with : control_lib,
  include_directories : daemon_includes,
  dependencies : [util_dep, systemd_dep, varlink_dep, dsm_dep],
)
