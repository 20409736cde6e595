# SPDX-License-Identifier: LGPL-2.1-or-later
# The NBD codec does no I/O. It is a separate library for the fuzzer.
nbd_protocol_lib = static_library(
  'nbd-protocol',
  files('nbd/handshake.c', 'nbd/protocol.c'),
  include_directories : daemon_includes,
  gnu_symbol_visibility : 'hidden',
)
nbd_protocol_dep = declare_dependency(
  link_with : nbd_protocol_lib,
  include_directories : daemon_includes,
)

# The user-space data plane.
engine_needs = [util_dep, host_dep, nbd_protocol_dep, urcu_dep, initiator_dep, dsm_dep, policies_dep]
engine_lib = static_library(
  'engine',
  files(
    'buffers.c',
    'choose.c',
    'command.c',
    'deadline.c',
    'depth.c',
    'engine.c',
    'epoll-wait.c',
    'fallback.c',
    'io-scsi.c',
    'io.c',
    'link-liveness.c',
    'link-run.c',
    'link-tasks.c',
    'link.c',
    'lun-revalidate.c',
    'mailbox.c',
    'map-free.c',
    'map-run.c',
    'map.c',
    'notice.c',
    'order.c',
    'path-counters.c',
    'queue.c',
    'retry.c',
    'sessions.c',
    'stall.c',
    'timers.c',
    'worker-services.c',
    'worker.c',
    'nbd/client.c',
    'nbd/reply.c',
    'nbd/request.c',
    'nbd/server.c',
  ),
  include_directories : daemon_includes,
  dependencies : engine_needs,
  gnu_symbol_visibility : 'hidden',
)
engine_dep = declare_dependency(
  link_with : engine_lib,
  include_directories : daemon_includes,
  dependencies : engine_needs,
)
