# SPDX-License-Identifier: LGPL-2.1-or-later
# The tools reach the daemon only through its socket.
tools_dep = declare_dependency(include_directories : [include_dir, include_directories('.')])

# The API client and the helpers that all tools share.
client_needs = [tools_dep, causes_dep, dsm_dep, json_dep]
client_lib = static_library(
  'client',
  files(
    'lib/call.c',
    'lib/client.c',
    'lib/cluster.c',
    'lib/cluster-daemon.c',
    'lib/cluster-fence.c',
    'lib/cluster-lun.c',
    'lib/cluster-operation.c',
    'lib/json.c',
    'lib/pr-command.c',
    'lib/text.c',
    'lib/varlink-client.c',
  ),
  dependencies : client_needs,
)
client_dep = declare_dependency(link_with : client_lib, dependencies : client_needs)

# Access to open-iscsi's files, for the tools that replace open-iscsi or migrate from it.
open_iscsi_needs = [tools_dep]
open_iscsi_lib = static_library(
  'open-iscsi',
  files(
    'lib/open-iscsi/original.c',
    'lib/open-iscsi/record-files.c',
    'lib/open-iscsi/record-keys.c',
    'lib/open-iscsi/record-list.c',
    'lib/open-iscsi/record.c',
    'lib/open-iscsi/settings.c',
  ),
  dependencies : open_iscsi_needs,
)
open_iscsi_dep = declare_dependency(link_with : open_iscsi_lib, dependencies : open_iscsi_needs)

# Import of open-iscsi and multipath-tools settings.
import_needs = [client_dep, config_dep, host_dep, initiator_dep, open_iscsi_dep]
import_lib = static_library(
  'import',
  files(
    'pathctl/import/blacklist.c',
    'pathctl/import/conf-entries.c',
    'pathctl/import/decisions.c',
    'pathctl/import/devices.c',
    'pathctl/import/effective.c',
    'pathctl/import/expressions.c',
    'pathctl/import/machine.c',
    'pathctl/import/map-options.c',
    'pathctl/import/maps.c',
    'pathctl/import/node-interfaces.c',
    'pathctl/import/node-options.c',
    'pathctl/import/nodes.c',
    'pathctl/import/other-options.c',
    'pathctl/import/plain-disks.c',
    'pathctl/import/plan.c',
    'pathctl/import/reconvert.c',
    'pathctl/import/running.c',
    'pathctl/import/write.c',
  ),
  dependencies : import_needs,
)
import_dep = declare_dependency(link_with : import_lib, dependencies : import_needs)

pathctl_needs = [client_dep, config_dep, dm_table_dep, import_dep, policies_dep]
pathctl_lib = static_library(
  'pathctl',
  files(
    'pathctl/acknowledge.c',
    'pathctl/adapter.c',
    'pathctl/events.c',
    'pathctl/history.c',
    'pathctl/interfaces.c',
    'pathctl/ipsec.c',
    'pathctl/isns.c',
    'pathctl/login-options.c',
    'pathctl/login.c',
    'pathctl/lun.c',
    'pathctl/map-tree.c',
    'pathctl/map.c',
    'pathctl/node.c',
    'pathctl/offload.c',
    'pathctl/path-table.c',
    'pathctl/path.c',
    'pathctl/pathctl.c',
    'pathctl/persistent.c',
    'pathctl/ping.c',
    'pathctl/policy.c',
    'pathctl/portal.c',
    'pathctl/pr-matrix.c',
    'pathctl/pr-read.c',
    'pathctl/pr-status.c',
    'pathctl/pr-tree.c',
    'pathctl/pr.c',
    'pathctl/require.c',
    'pathctl/scsi.c',
  'pathctl/scsi2.c',
    'pathctl/session-selector.c',
    'pathctl/session.c',
    'pathctl/stats.c',
    'pathctl/status.c',
    'pathctl/support.c',
    'pathctl/target.c',
    'pathctl/volume-names.c',
    'pathctl/wait.c',
    'pathctl/what-if.c',
    'pathctl/check/calls.c',
    'pathctl/check/check.c',
    'pathctl/check/cluster.c',
    'pathctl/check/drain.c',
    'pathctl/check/host-disks.c',
    'pathctl/check/keys.c',
    'pathctl/check/lun.c',
    'pathctl/check/nbd.c',
    'pathctl/check/node-io.c',
    'pathctl/check/node.c',
    'pathctl/check/private-daemon.c',
    'pathctl/check/scratch.c',
    'pathctl/check/sessions.c',
    'pathctl/check/trial.c',
    'pathctl/check/verdict.c',
    'pathctl/cli/arguments.c',
    'pathctl/cli/complete.c',
    'pathctl/cli/daemon-call.c',
    'pathctl/cli/fields.c',
    'pathctl/cli/help.c',
    'pathctl/cli/list.c',
    'pathctl/cli/table.c',
    'pathctl/cli/tree.c',
    'pathctl/cli/wrap.c',
    'pathctl/doctor/conflicts.c',
    'pathctl/doctor/daemon.c',
    'pathctl/doctor/doctor.c',
    'pathctl/doctor/fstab.c',
    'pathctl/doctor/host.c',
    'pathctl/doctor/kernel.c',
    'pathctl/doctor/machine.c',
    'pathctl/doctor/network.c',
    'pathctl/doctor/queue.c',
    'pathctl/doctor/settings.c',
    'pathctl/doctor/timers.c',
    'pathctl/doctor/udev.c',
    'pathctl/import/changeover.c',
    'pathctl/import/command.c',
    'pathctl/import/edited.c',
    'pathctl/interface.c',
    'pathctl/top/plain.c',
    'pathctl/top/sample.c',
    'pathctl/top/share.c',
    'pathctl/top/terminal.c',
    'pathctl/top/top.c',
    'pathctl/top/view.c',
  ),
  include_directories : include_directories('pathctl'),
  dependencies : pathctl_needs,
  c_args : '-DCHANGEOVER="@0@"'.format(
    get_option('prefix') / get_option('libexecdir') / 'pathd-changeover'),
)
pathctl_dep = declare_dependency(link_with : pathctl_lib, dependencies : pathctl_needs)
executable(
  'pathctl',
  files('pathctl/main.c'),
  dependencies : pathctl_dep,
  install : true,
)

# The fence agent.
fence_needs = [client_dep]
fence_lib = static_library(
  'fence',
  files('cluster/fence/agent.c', 'cluster/fence/nodes.c', 'cluster/fence/options.c'),
  dependencies : fence_needs,
)
fence_dep = declare_dependency(link_with : fence_lib, dependencies : fence_needs)
executable(
  'fence_pathd',
  files('cluster/fence/main.c'),
  dependencies : fence_dep,
  install : true,
  install_dir : get_option('sbindir'),
)

# The persistent reservation helper for QEMU.
pr_helper_needs = [client_dep]
pr_helper_lib = static_library(
  'pr-helper',
  files('cluster/pr-helper/request.c', 'cluster/pr-helper/serve.c'),
  dependencies : pr_helper_needs,
)
pr_helper_dep = declare_dependency(link_with : pr_helper_lib, dependencies : pr_helper_needs)
executable(
  'pathd-pr-helper',
  files('cluster/pr-helper/main.c'),
  dependencies : pr_helper_dep,
  install : true,
  install_dir : get_option('sbindir'),
)

# The name differs from that of multipath-tools' program so that both can be installed. To use it as a
# replacement, link mpathpersist to it.
mpathpersist_needs = [client_dep]
mpathpersist_lib = static_library(
  'mpathpersist',
  files(
    'compat/mpathpersist/options.c',
    'compat/mpathpersist/persist.c',
    'compat/mpathpersist/print.c',
  ),
  dependencies : mpathpersist_needs,
)
mpathpersist_dep = declare_dependency(link_with : mpathpersist_lib, dependencies : mpathpersist_needs)
executable(
  'pathd-mpathpersist',
  files('compat/mpathpersist/main.c'),
  dependencies : mpathpersist_dep,
  install : true,
  install_dir : get_option('sbindir'),
)

# The replacement for iscsiadm(8). The pathd-compat package installs it under that name.
iscsiadm_needs = [host_dep, client_dep, open_iscsi_dep]
iscsiadm_lib = static_library(
  'iscsiadm',
  files(
    'compat/iscsiadm/daemon-call.c',
    'compat/iscsiadm/discovery-records.c',
    'compat/iscsiadm/discovery.c',
    'compat/iscsiadm/failed-logins.c',
    'compat/iscsiadm/iface-records.c',
    'compat/iscsiadm/iface.c',
    'compat/iscsiadm/iscsiadm.c',
    'compat/iscsiadm/login-auth.c',
    'compat/iscsiadm/login.c',
    'compat/iscsiadm/node-records.c',
    'compat/iscsiadm/node.c',
    'compat/iscsiadm/options.c',
    'compat/iscsiadm/pending.c',
    'compat/iscsiadm/portal.c',
    'compat/iscsiadm/record-options.c',
    'compat/iscsiadm/session-list.c',
    'compat/iscsiadm/session-print.c',
    'compat/iscsiadm/session.c',
    'compat/iscsiadm/status.c',
    'compat/iscsiadm/sysfs.c',
  ),
  dependencies : iscsiadm_needs,
)
iscsiadm_dep = declare_dependency(link_with : iscsiadm_lib, dependencies : iscsiadm_needs)
executable(
  'iscsiadm',
  files('compat/iscsiadm/main.c'),
  dependencies : iscsiadm_dep,
  install : true,
  install_dir : get_option('libexecdir') / 'pathd-compat',
)

# Replacements for the multipath-tools programs. They are installed together in a separate directory and take
# effect only when they are put in place of the originals.
multipath_needs = [client_dep, host_dep, dm_library_dep, policies_dep, systemd_dep, threads_dep]
multipath_lib = static_library(
  'multipath',
  files(
    'compat/multipath/actions.c',
    'compat/multipath/commands-keys.c',
    'compat/multipath/commands-modify.c',
    'compat/multipath/commands-show.c',
    'compat/multipath/commands.c',
    'compat/multipath/conf-changes.c',
    'compat/multipath/config.c',
    'compat/multipath/daemon.c',
    'compat/multipath/format.c',
    'compat/multipath/kernel-maps.c',
    'compat/multipath/map-wildcards.c',
    'compat/multipath/path-wildcards.c',
    'compat/multipath/program.c',
    'compat/multipath/serve.c',
    'compat/multipath/stats.c',
    'compat/multipath/topology.c',
    'compat/multipath/view.c',
    'compat/multipath/wire.c',
    'compat/multipath/words.c',
    'compat/multipath/wwids.c',
  ),
  dependencies : multipath_needs,
)
multipath_dep = declare_dependency(link_with : multipath_lib, dependencies : multipath_needs)
executable(
  'multipathd',
  files('compat/multipath/main-daemon.c'),
  dependencies : multipath_dep,
  install : true,
  install_dir : get_option('libexecdir') / 'pathd-compat',
)
executable(
  'multipath',
  files('compat/multipath/main-program.c'),
  dependencies : multipath_dep,
  install : true,
  install_dir : get_option('libexecdir') / 'pathd-compat',
)

# The metrics exporter.
metrics_needs = [client_dep]
metrics_lib = static_library(
  'metrics',
  files(
    'metrics/collect.c',
    'metrics/exposition.c',
    'metrics/http.c',
    'metrics/program.c',
    'metrics/table.c',
  ),
  dependencies : metrics_needs,
)
metrics_dep = declare_dependency(link_with : metrics_lib, dependencies : metrics_needs)
executable(
  'pathd-metrics',
  files('metrics/main.c'),
  dependencies : metrics_dep,
  install : true,
  install_dir : get_option('sbindir'),
)

install_data(
  'cluster/watchdog/pathd_check',
  install_dir : get_option('datadir') / 'pathd',
  install_mode : 'rwxr-xr-x',
)
install_data(
  'compat/changeover/pathd-changeover',
  'shutdown/pathd-shutdown',
  install_dir : get_option('libexecdir'),
  install_mode : 'rwxr-xr-x',
)

# The Cockpit page. It is installed as written, without a build step.
install_data(
  'cockpit/diagram.js',
  'cockpit/dialogs.js',
  'cockpit/dom.js',
  'cockpit/history.js',
  'cockpit/index.html',
  'cockpit/main.js',
  'cockpit/manifest.json',
  'cockpit/overview.js',
  'cockpit/pathd.css',
  'cockpit/reservations.js',
  'cockpit/table.js',
  'cockpit/targets.js',
  'cockpit/traffic.js',
  'cockpit/varlink.js',
  install_dir : get_option('datadir') / 'cockpit' / 'pathd',
)
