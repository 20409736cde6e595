# SPDX-License-Identifier: LGPL-2.1-or-later
install_man(
  'man/fence_pathd.8',
  'man/pathctl.1',
  'man/pathd-boot.7',
  'man/pathd-cluster.7',
  'man/pathd-iscsiadm.8',
  'man/pathd-metrics.8',
  'man/pathd-mpathpersist.8',
  'man/pathd-multipath.8',
  'man/pathd-pr-helper.8',
  'man/pathd.8',
)
# Only the users' pages are installed. They must not link to any other file; see tests/docs/readme.sh.
install_data(
  '../CHANGELOG.md', 'glossary.md', 'index.md', 'top.svg',
  'compatibility.md',
  'commands.svg', 'comparison.svg', 'fault-sweep.svg', 'limits.md', 'performance.md',
  'policies.svg', 'scale.svg',
  'tutorial.md',
  install_dir : get_option('datadir') / 'doc' / 'pathd',
)
install_data('cockpit.png', 'keys.png', install_dir : get_option('datadir') / 'doc' / 'pathd')
install_data(
  'howto/api.md', 'howto/cluster.md', 'howto/cockpit.md', 'howto/hardware.md',
  'howto/open-iscsi.md', 'howto/platforms.md', 'howto/virtual-machines.md', 'howto/windows.md',
  'howto/luns.md', 'howto/troubleshooting.md',
  'howto/device-module.md', 'howto/install.md', 'howto/policy.md', 'howto/maintenance.md',
  'howto/many-hosts.md', 'howto/monitoring.md',
  'howto/fence-mpath.md', 'howto/guest-cluster.md',
  install_dir : get_option('datadir') / 'doc' / 'pathd' / 'howto',
)
install_data(
  'explanation/data-loss.md', 'explanation/how-it-works.md', 'explanation/reservations.md',
  'explanation/security.md',
  install_dir : get_option('datadir') / 'doc' / 'pathd' / 'explanation',
)
