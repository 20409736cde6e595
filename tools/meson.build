# SPDX-License-Identifier: LGPL-2.1-or-later
# Access to open-iscsi's files, for the tools that replace open-iscsi or migrate from it.
open_iscsi_lib = static_library(
  'open-iscsi',
  files(
    'open-iscsi/record-files.c',
    'open-iscsi/record-keys.c',
    'open-iscsi/record-list.c',
    'open-iscsi/record.c',
  ),
  include_directories : include_dir,
)
open_iscsi_dep = declare_dependency(
  link_with : open_iscsi_lib,
  include_directories : [include_dir, include_directories('open-iscsi')],
)

# Import of open-iscsi and multipath-tools settings.
import_lib = static_library(
  'import',
  files(
    'import/blacklist.c',
    'import/machine.c',
    'import/map-options.c',
    'import/maps.c',
    'import/multipath-conf.c',
    'import/node-options.c',
    'import/node-interfaces.c',
    'import/nodes.c',
    'import/plain-disks.c',
    'import/plan.c',
    'import/running.c',
    'import/write.c',
  ),
  dependencies : [initiator_dep, open_iscsi_dep],
)
import_dep = declare_dependency(
  link_with : import_lib,
  include_directories : include_directories('import'),
  dependencies : open_iscsi_dep,
)

# pathctl uses only the headers in include/ and talks to the daemon through the socket. Conflict detection,
# which `pathctl doctor` needs without a daemon, is a separate library.
pathctl_lib = static_library(
  'pathctl',
  files(
    'pathctl/arguments.c',
    'pathctl/daemon-call.c',
    'pathctl/bind.c',
    'pathctl/changeover.c',
    'pathctl/doctor-daemon.c',
    'pathctl/doctor-host.c',
    'pathctl/doctor-kernel.c',
    'pathctl/doctor-machine.c',
    'pathctl/doctor-network.c',
    'pathctl/doctor-others.c',
    'pathctl/doctor-queue.c',
    'pathctl/doctor-settings.c',
    'pathctl/doctor-timers.c',
    'pathctl/doctor-udev.c',
    'pathctl/doctor.c',
    'pathctl/events.c',
    'pathctl/fields.c',
    'pathctl/help.c',
    'pathctl/import.c',
    'pathctl/instance.c',
    'pathctl/interfaces.c',
    'pathctl/ipsec.c',
    'pathctl/isns.c',
    'pathctl/json.c',
    'pathctl/list.c',
    'pathctl/login-options.c',
    'pathctl/login.c',
    'pathctl/map-tree.c',
    'pathctl/map.c',
    'pathctl/node.c',
    'pathctl/path-table.c',
    'pathctl/path.c',
    'pathctl/pathctl.c',
    'pathctl/persistent.c',
    'pathctl/ping.c',
    'pathctl/policy.c',
    'pathctl/portal.c',
    'pathctl/pr-status.c',
    'pathctl/pr-tree.c',
    'pathctl/pr.c',
    'pathctl/scsi.c',
    'pathctl/session.c',
    'pathctl/stats.c',
    'pathctl/status.c',
    'pathctl/support.c',
    'pathctl/table.c',
    'pathctl/target.c',
    'pathctl/text.c',
    'pathctl/tree.c',
    'pathctl/lun.c',
    'pathctl/varlink-client.c',
    'pathctl/wait.c',
    'pathctl/what-if.c',
    'pathctl/session-selector.c',
  ),
  interface_text,
  include_directories : [include_dir, include_directories('pathctl')],
  dependencies : [
    causes_dep, conflict_dep, devmapper_dep, dsm_dep, import_dep, inih_dep, json_dep, smartcols_dep,
  ],
  c_args : '-DCHANGEOVER="@0@"'.format(
    get_option('prefix') / get_option('libexecdir') / 'pathd-changeover'),
)
pathctl_dep = declare_dependency(
  link_with : pathctl_lib,
  include_directories : [include_dir, include_directories('pathctl')],
  dependencies : json_dep,
)
executable(
  'pathctl',
  files('pathctl/main.c'),
  dependencies : pathctl_dep,
  install : true,
)

# Front ends that other programs call for persistent reservations.
reservations_lib = static_library(
  'reservations',
  files('reservations/pr-in.c', 'reservations/client.c', 'reservations/plan.c'),
  include_directories : include_dir,
  dependencies : [pathctl_dep, dsm_dep],
)
reservations_dep = declare_dependency(
  link_with : reservations_lib,
  include_directories : include_directories('reservations'),
  dependencies : [pathctl_dep, dsm_dep],
)

fence_lib = static_library(
  'fence',
  files('fence/agent.c', 'fence/nodes.c', 'fence/options.c'),
  dependencies : reservations_dep,
)
fence_dep = declare_dependency(
  link_with : fence_lib,
  include_directories : include_directories('fence'),
  dependencies : reservations_dep,
)
executable(
  'fence_pathd',
  files('fence/main.c'),
  dependencies : fence_dep,
  install : true,
  install_dir : get_option('sbindir'),
)

# The name differs from that of multipath-tools' program so that both can be installed. To use it as a
# replacement, link mpathpersist to it.
mpathpersist_lib = static_library(
  'mpathpersist',
  files(
    'mpathpersist/options.c',
    'mpathpersist/persist.c',
    'mpathpersist/print.c',
  ),
  dependencies : reservations_dep,
)
mpathpersist_dep = declare_dependency(
  link_with : mpathpersist_lib,
  include_directories : include_directories('mpathpersist'),
  dependencies : reservations_dep,
)
executable(
  'pathd-mpathpersist',
  files('mpathpersist/main.c'),
  dependencies : mpathpersist_dep,
  install : true,
  install_dir : get_option('sbindir'),
)

# The replacement for iscsiadm(8). The pathd-compat package installs it under that name.
iscsiadm_lib = static_library(
  'iscsiadm',
  files(
    'iscsiadm/daemon-call.c',
    'iscsiadm/discovery-records.c',
    'iscsiadm/discovery.c',
    'iscsiadm/iface-records.c',
    'iscsiadm/iface.c',
    'iscsiadm/iscsiadm.c',
    'iscsiadm/login-auth.c',
    'iscsiadm/login.c',
    'iscsiadm/node-records.c',
    'iscsiadm/node.c',
    'iscsiadm/options.c',
    'iscsiadm/portal.c',
    'iscsiadm/record-options.c',
    'iscsiadm/session-list.c',
    'iscsiadm/session-print.c',
    'iscsiadm/session.c',
    'iscsiadm/status.c',
  ),
  dependencies : [causes_dep, open_iscsi_dep, reservations_dep],
)
iscsiadm_dep = declare_dependency(
  link_with : iscsiadm_lib,
  include_directories : include_directories('iscsiadm'),
  dependencies : [open_iscsi_dep, reservations_dep],
)
executable(
  'iscsiadm',
  files('iscsiadm/main.c'),
  dependencies : iscsiadm_dep,
  install : true,
  install_dir : get_option('libexecdir') / 'pathd-compat',
)

pr_helper_lib = static_library(
  'pr-helper',
  files('pr-helper/request.c', 'pr-helper/serve.c'),
  dependencies : reservations_dep,
)
pr_helper_dep = declare_dependency(
  link_with : pr_helper_lib,
  include_directories : include_directories('pr-helper'),
  dependencies : reservations_dep,
)
executable(
  'pathd-pr-helper',
  files('pr-helper/main.c'),
  dependencies : pr_helper_dep,
  install : true,
  install_dir : get_option('sbindir'),
)

# Replacements for the multipath-tools programs. They are installed together in a separate directory and take
# effect only when they are put in place of the originals.
multipath_lib = static_library(
  'multipath',
  files(
    'multipath/actions.c',
    'multipath/commands-do.c',
    'multipath/commands-show.c',
    'multipath/commands.c',
    'multipath/config.c',
    'multipath/daemon.c',
    'multipath/format.c',
    'multipath/map-wildcards.c',
    'multipath/path-wildcards.c',
    'multipath/program.c',
    'multipath/serve.c',
    'multipath/topology.c',
    'multipath/view.c',
    'multipath/wire.c',
    'multipath/words.c',
    'multipath/wwids.c',
  ),
  dependencies : [reservations_dep, systemd_dep, threads_dep],
)
multipath_dep = declare_dependency(
  link_with : multipath_lib,
  include_directories : include_directories('multipath'),
  dependencies : [reservations_dep, systemd_dep, threads_dep],
)
executable(
  'multipathd',
  files('multipath/main-daemon.c'),
  dependencies : multipath_dep,
  install : true,
  install_dir : get_option('libexecdir') / 'pathd-compat',
)
executable(
  'multipath',
  files('multipath/main-program.c'),
  dependencies : multipath_dep,
  install : true,
  install_dir : get_option('libexecdir') / 'pathd-compat',
)

# The metrics exporter.
metrics_lib = static_library(
  'metrics',
  files(
    'metrics/collect.c',
    'metrics/exposition.c',
    'metrics/http.c',
    'metrics/program.c',
    'metrics/table.c',
  ),
  dependencies : reservations_dep,
)
metrics_dep = declare_dependency(
  link_with : metrics_lib,
  include_directories : include_directories('metrics'),
  dependencies : reservations_dep,
)
executable(
  'pathd-metrics',
  files('metrics/main.c'),
  dependencies : metrics_dep,
  install : true,
  install_dir : get_option('sbindir'),
)

install_data(
  'watchdog/pathd_check',
  install_dir : get_option('datadir') / 'pathd',
  install_mode : 'rwxr-xr-x',
)
install_data(
  'changeover/pathd-changeover',
  'shutdown/pathd-shutdown',
  install_dir : get_option('libexecdir'),
  install_mode : 'rwxr-xr-x',
)
