# SPDX-License-Identifier: LGPL-2.1-or-later
# The NBD codec does no I/O. It is a separate library for the fuzzer.
nbd_protocol_lib = static_library(
  'nbd-protocol',
  files('nbd-handshake.c', 'nbd-protocol.c'),
  include_directories : include_dir,
  gnu_symbol_visibility : 'hidden',
)
nbd_protocol_dep = declare_dependency(
  link_with : nbd_protocol_lib,
  include_directories : [include_dir, include_directories('..')],
)

# The user-space data plane. The second include directory lets its tests use internal headers.
engine_lib = static_library(
  'engine',
  files(
    'buffers.c',
    'choose.c',
    'coalesce.c',
    'command.c',
    'lun-revalidate.c',
    'engine.c',
    'io-scsi.c',
    'io.c',
    'link-run.c',
    'link.c',
    'mailbox.c',
    'map-run.c',
    'map.c',
    'nbd-client.c',
    'nbd-reply.c',
    'nbd-request.c',
    'nbd-server.c',
    'notice.c',
    'order.c',
    'path-counters.c',
    'queue.c',
    'retry.c',
    'sessions.c',
    'timers.c',
    'worker.c',
  ),
  include_directories : [include_dir, include_directories('..')],
  link_with : nbd_protocol_lib,
  dependencies : [threads_dep, urcu_dep, systemd_dep, hash_dep],
  gnu_symbol_visibility : 'hidden',
)
engine_dep = declare_dependency(
  link_with : engine_lib,
  include_directories : [include_dir, include_directories('..')],
  dependencies : [threads_dep, urcu_dep, systemd_dep, hash_dep, initiator_dep, dsm_dep, policies_dep],
)
