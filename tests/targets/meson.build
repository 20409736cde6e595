# SPDX-License-Identifier: LGPL-2.1-or-later
# Targets and other peers for the tests. They share no code with pathd, so that they check it independently.
null_target = executable(
  'null-target',
  files(
    'null/command.c',
    'null/connection.c',
    'null/login.c',
    'null/main.c',
    'null/output.c',
    'null/reserve.c',
    'null/scsi.c',
    'null/write.c',
  ),
  dependencies : isal_dep,
)
fault_proxy = executable(
  'fault-proxy',
  files('proxy/control.c', 'proxy/faults.c', 'proxy/main.c', 'proxy/pair.c'),
)
slow_disk = shared_module('slow-disk', files('slow-disk.c'), name_prefix : '')
shared_module(
  'no-spin',
  files('no-spin.c'),
  name_prefix : '',
  override_options : ['b_sanitize=none', 'b_coverage=false'],
)
