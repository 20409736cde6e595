# SPDX-License-Identifier: LGPL-2.1-or-later
# This directory mirrors the source tree. DIRECTORY/test-NAME.c becomes the program test-NAME, and NAME starts
# with the file or the directory that it tests.

unit_dep = declare_dependency(
  sources : files('case-filter.c'),
  include_directories : [include_dir, include_directories('..')],
  dependencies : cmocka_dep,
)

# ---- what several tests share ----

# A program that links this runs in virtual time; see virtual-time.c.
virtual_time_links = []
foreach name : [
  'clock_nanosleep',
  'getrandom',
  'nanosleep',
  'pthread_cond_broadcast',
  'pthread_cond_signal',
  'pthread_cond_timedwait',
  'pthread_cond_wait',
  'pthread_create',
  'pthread_join',
  'pthread_mutex_lock',
  'pthread_mutex_unlock',
  'sd_event_add_time',
  'sd_event_add_time_relative',
  'sd_event_run',
  'sd_event_source_set_time_accuracy',
  'sem_clockwait',
  'sem_post',
  'sem_wait',
  'time',
  'usleep',
]
  virtual_time_links += '-Wl,--wrap=' + name
endforeach
virtual_time_dep = declare_dependency(
  link_whole : static_library(
    'virtual-time',
    files('pathd/virtual-time.c'),
    include_directories : include_dir,
    dependencies : systemd_dep,
  ),
  link_args : virtual_time_links,
  dependencies : [systemd_dep, threads_dep],
)

sim_lun_sources = files('dsm/pr/sim-reserve-in.c', 'dsm/pr/sim-reserve.c', 'dsm/pr/sim-lun.c')
fixtures = {}
foreach name, fixture : {
  # The manager with a fake target and a fake data plane, in one event loop.
  'manager' : {
    'sources' : files(
      'pathd/manager/manager-fixture-kernel.c',
      'pathd/manager/manager-fixture-plane.c',
      'pathd/manager/manager-fixture-target.c',
      'pathd/manager/manager-fixture.c',
    ),
    'deps' : [manager_dep],
  },
  'manager-devices' : {'sources' : files('pathd/manager/manager-fixture-devices.c'), 'deps' : [manager_dep]},
  # Validates the manager's descriptions of its objects against the Varlink interface.
  'manager-interface' : {'sources' : files('pathd/manager/manager-fixture-interface.c'), 'deps' : [manager_dep, varlink_dep]},
  # The control server with a stub manager that only records requests.
  'control' : {
    'sources' : files(
      '../../pathd/core/names.c',
      'pathd/control/control-fixture.c',
      'pathd/control/example.c',
      'pathd/control/fake-manager.c',
    ),
    'deps' : [control_dep, store_dep, policies_dep, declare_dependency(include_directories : '../../pathd/control')],
  },
  # A daemon that replies from a table.
  'fake-pathd' : {'sources' : files('tools/fake-pathd.c'), 'deps' : [threads_dep]},
  # A LUN with persistent reservations, both as SPC-4 specifies them and as real targets implement them.
  'sim-lun' : {'sources' : sim_lun_sources, 'deps' : [dsm_dep]},
}
  library = static_library(
    'fixture-' + name,
    fixture['sources'],
    include_directories : include_dir,
    dependencies : [fixture['deps'], cmocka_dep],
  )
  fixtures += {name : declare_dependency(link_whole : library, dependencies : fixture['deps'])}
endforeach
with_manager = [fixtures['manager'], virtual_time_dep]
with_control = [fixtures['control'], virtual_time_dep]
with_pathctl = [pathctl_dep, store_dep, threads_dep]
# Every test gets this macro, because clang-tidy checks a header with the options of any test nearby.
unit_directory = '-DUNIT_DIRECTORY="@0@"'.format(meson.current_source_dir())
device_calls = ['block_device_id', 'block_file_system_id', 'block_visit_lower', 'deleted_disk_has_user', 'disk_find_user', 'lseek64']

# The models are built without sanitizers, to fit as many runs as possible into a minute. The other test programs
# cover what the sanitizers would find.
model_options = ['b_sanitize=none', 'optimization=2']
model_dep = declare_dependency(
  include_directories : dsm_includes,
  link_with : static_library(
    'dsm-model',
    dsm_sources,
    sim_lun_sources,
    include_directories : dsm_includes,
    override_options : model_options,
  ),
)

# ---- the tests ----

# deps     the dependencies other than cmocka
# sources  further source files
# wrap     the functions that the test replaces with __wrap_NAME
# c_args   further compiler options
# model    it takes long, so it is in the suite "model" instead of the suite of its directory
unit_tests = {
  'dsm/test-quirks' : {'deps' : [dsm_dep]},
  'dsm/alua/test-switch' : {'deps' : [dsm_dep]},
  'dsm/drain/test-barrier' : {'deps' : [dsm_dep]},
  'dsm/drain/test-drain' : {'deps' : [dsm_dep]},
  'dsm/errors/test-decide' : {'deps' : [dsm_dep]},
  'dsm/errors/test-rules' : {'deps' : [dsm_dep]},
  'dsm/identity/test-identity' : {'deps' : [dsm_dep]},
  'dsm/identity/test-map-assign' : {'deps' : [dsm_dep]},
  'dsm/path/test-health' : {'deps' : [dsm_dep]},
  'dsm/path/test-path' : {'deps' : [dsm_dep]},
  'dsm/path/test-slow-path' : {'deps' : [dsm_dep]},
  'dsm/path/test-slow-path-load' : {'deps' : [model_dep], 'model' : true},
  'dsm/pr/test-cluster-disk' : {'deps' : [dsm_dep]},
  'dsm/pr/test-key' : {'deps' : [dsm_dep]},
  'dsm/pr/test-pr-sim-lun' : {'deps' : [fixtures['sim-lun']]},
  'dsm/pr/test-wire' : {'deps' : [dsm_dep]},
  'dsm/pr/caller-key/test-caller-key-model' : {'deps' : [model_dep], 'model' : true},
  'dsm/probe/test-probe' : {'deps' : [dsm_dep]},
  'dsm/scsi/test-cdb' : {'deps' : [dsm_dep]},
  'dsm/scsi/test-sense' : {'deps' : [dsm_dep]},
  'dsm/scsi/test-vpd' : {'deps' : [dsm_dep]},
  'include/base/test-backoff' : {'deps' : []},
  'include/base/test-fault' : {'deps' : []},
  'include/base/test-hex' : {'deps' : []},
  'include/base/test-quantity' : {'deps' : []},
  'include/base/test-utf8' : {'deps' : []},
  'initiator/test-chap' : {'deps' : [initiator_dep]},
  'initiator/test-digest' : {'deps' : [initiator_dep]},
  'initiator/test-discovery' : {'deps' : [initiator_dep]},
  'initiator/test-isns-query' : {'deps' : [initiator_dep]},
  'initiator/test-login' : {'deps' : [initiator_dep]},
  'initiator/test-names' : {'deps' : [initiator_dep]},
  'initiator/test-pdu' : {'deps' : [initiator_dep]},
  'initiator/test-session-hostile' : {'deps' : [initiator_dep]},
  'initiator/test-session-read' : {'deps' : [initiator_dep]},
  'initiator/test-session-time' : {'deps' : [initiator_dep]},
  'initiator/test-session-write' : {'deps' : [initiator_dep]},
  'initiator/test-text-keys' : {'deps' : [initiator_dep]},
  'pathd/commands/test-command-devices' : {'deps' : with_manager},
  'pathd/commands/test-follow-portals' : {'deps' : with_manager},
  'pathd/commands/test-login-command' : {'deps' : with_manager},
  'pathd/commands/test-login-interfaces' : {'deps' : with_manager},
  'pathd/commands/test-logout' : {'deps' : with_manager},
  'pathd/commands/reload/test-reload-convergence' : {'deps' : with_manager},
  'pathd/commands/reload/test-reload' : {'deps' : with_manager},
  'pathd/config/test-config' : {'deps' : [config_dep]},
  'pathd/config/test-config-example' : {
    'deps' : [config_dep],
    'c_args' : '-DSOURCE_ROOT="@0@"'.format(meson.project_source_root()),
  },
  'pathd/config/test-config-skipped' : {'deps' : [config_dep]},
  'pathd/config/test-no-path-policy' : {'deps' : [config_dep]},
  'pathd/config/test-secrets' : {'deps' : [config_dep]},
  'pathd/connect/test-admission' : {'deps' : [manager_dep]},
  'pathd/connect/ipsec/test-charon' : {
    'deps' : [store_dep, virtual_time_dep],
    'sources' : files('../../pathd/connect/ipsec/charon.c', '../../pathd/connect/ipsec/vici.c'),
    'c_args' : '-DCHARON_SOCKET="charon.vici"',
  },
  'pathd/control/test-access' : {'deps' : with_control},
  'pathd/control/test-control' : {'deps' : with_control},
  'pathd/control/test-server' : {'deps' : with_control},
  'pathd/control/test-varlink-codec' : {'deps' : [varlink_dep]},
  'pathd/core/test-cause-table' : {'deps' : [causes_dep, util_dep]},
  'pathd/core/test-conditions' : {'deps' : [manager_dep], 'wrap' : ['log_fields', 'sd_event_now']},
  'pathd/core/test-event-table' : {'deps' : [manager_dep]},
  'pathd/daemon/test-realtime' : {'deps' : [util_dep], 'sources' : files('../../pathd/daemon/realtime.c')},
  'pathd/daemon/test-run-lock' : {'deps' : [util_dep], 'sources' : files('../../pathd/daemon/run-lock.c')},
  'pathd/discovery/test-node-name' : {'deps' : with_manager},
  'pathd/engine/test-buffers' : {'deps' : [engine_dep]},
  'pathd/engine/test-deadline' : {'deps' : [engine_dep]},
  'pathd/engine/test-epoll-wait' : {'deps' : [engine_dep]},
  'pathd/engine/test-order' : {'deps' : [engine_dep]},
  'pathd/engine/test-queue' : {
    'deps' : [engine_dep],
    'wrap' : ['iscsi_session_available_slots', 'link_submit', 'link_watch_window'],
  },
  'pathd/engine/test-worker' : {'deps' : [engine_dep]},
  'pathd/engine/nbd/test-nbd-protocol' : {'deps' : [nbd_protocol_dep]},
  'pathd/host/test-conflict' : {'deps' : [host_dep]},
  'pathd/host/test-corosync' : {'deps' : [host_dep, dsm_dep]},
  'pathd/host/test-device-node' : {'deps' : [host_dep]},
  'pathd/host/test-group' : {'deps' : [host_dep, virtual_time_dep]},
  'pathd/host/test-interface' : {'deps' : [host_dep]},
  'pathd/host/test-kernel-log' : {'deps' : [host_dep]},
  'pathd/host/test-machine' : {'deps' : [host_dep]},
  'pathd/host/test-system-maps' : {'deps' : [host_dep]},
  'pathd/kernel/test-kernel' : {
    'deps' : [kernel_glue_dep, dm_maps_dep, virtual_time_dep],
    'sources' : files('pathd/kernel/kernel-fixture.c'),
  },
  # The linker takes a file from the libraries only if the simulation does not define its functions.
  'pathd/kernel/test-kernel-simulation' : {
    'deps' : [kernel_glue_dep, kernel_sessions_dep, dm_maps_dep, virtual_time_dep],
    'sources' : files(
      'pathd/kernel/simulation/fake-dm.c',
      'pathd/kernel/simulation/fake-netlink.c',
      'pathd/kernel/simulation/fake-scsi.c',
      'pathd/kernel/simulation/links.c',
      'pathd/kernel/simulation/manager.c',
      'pathd/kernel/simulation/requests.c',
      'pathd/kernel/simulation/rules.c',
      'pathd/kernel/simulation/stubs.c',
    ),
  },
  'pathd/kernel/test-kernel-table' : {'deps' : [kernel_glue_dep]},
  'pathd/kernel/test-uevent' : {'deps' : [disks_dep]},
  'pathd/kernel/dm/test-dm' : {'deps' : [dm_maps_dep, virtual_time_dep]},
  'pathd/kernel/dm/test-dm-change' : {'deps' : [dm_table_dep, policies_dep]},
  'pathd/kernel/dm/test-dm-progress' : {'deps' : [dm_table_dep]},
  'pathd/kernel/dm/test-dm-table' : {'deps' : [dm_table_dep, policies_dep]},
  'pathd/kernel/netlink/test-netlink-hold' : {
    'deps' : [netlink_codec_dep, systemd_dep],
    'sources' : files('../../pathd/kernel/netlink/hold.c'),
  },
  'pathd/kernel/netlink/test-netlink-message' : {'deps' : [netlink_codec_dep]},
  'pathd/kernel/netlink/test-netlink-sessions' : {'deps' : [kernel_sessions_dep, virtual_time_dep]},
  'pathd/kernel/netlink/test-netlink-watch' : {'deps' : [netlink_codec_dep]},
  'pathd/kernel/scsi/test-address' : {'deps' : [disks_dep]},
  'pathd/kernel/scsi/test-port-timeouts' : {'deps' : [disks_dep, virtual_time_dep]},
  'pathd/kernel/scsi/test-realloc-requests' : {'deps' : [disks_dep]},
  'pathd/kernel/scsi/test-remote-port' : {'deps' : [disks_dep]},
  'pathd/kernel/scsi/test-scan' : {'deps' : [disks_dep, virtual_time_dep]},
  'pathd/kernel/scsi/test-scsi-table' : {'deps' : [disks_dep]},
  'pathd/kernel/scsi/test-sg-command' : {'deps' : [disks_dep]},
  'pathd/kernel/scsi/test-usage' : {'deps' : [disks_dep]},
  'pathd/manager/test-manager' : {'deps' : with_manager},
  'pathd/manager/test-manager-kernel' : {'deps' : with_manager},
  'pathd/manager/test-manager-reporters' : {'deps' : with_manager, 'wrap' : ['block_device_id']},
  'pathd/manager/test-manager-restart' : {'deps' : with_manager},
  'pathd/manager/test-manager-shortage' : {'deps' : with_manager, 'wrap' : ['socket']},
  'pathd/maps/test-lun-alerts' : {'deps' : [manager_dep]},
  'pathd/maps/test-map-attributes' : {'deps' : with_manager},
  'pathd/maps/test-map-life' : {'deps' : [manager_dep]},
  'pathd/maps/test-maps' : {'deps' : with_manager},
  'pathd/maps/test-port-switch' : {'deps' : with_manager},
  'pathd/maps/health/test-health-path-checks' : {'deps' : with_manager},
  'pathd/maps/health/test-io-errors' : {
    'deps' : [with_manager, fixtures['manager-devices']],
    'wrap' : device_calls + ['map_suspect_keys'],
  },
  'pathd/maps/health/test-slow-paths' : {'deps' : with_manager},
  'pathd/maps/health/test-stall' : {'deps' : with_manager},
  'pathd/maps/health/test-stall-causes' : {'deps' : with_manager},
  'pathd/maps/health/test-transfer-test' : {'deps' : with_manager},
  'pathd/maps/health/test-volume-reports' : {'deps' : [with_manager, fixtures['manager-devices']], 'wrap' : device_calls},
  'pathd/maps/identity/test-find-multipaths' : {'deps' : with_manager},
  'pathd/maps/identity/test-identity-duplicates' : {'deps' : with_manager},
  'pathd/maps/identity/test-identity-lun-changes' : {'deps' : with_manager},
  'pathd/maps/identity/test-identity-wwids' : {'deps' : with_manager},
  'pathd/maps/identity/test-lun-revalidate' : {'deps' : with_manager},
  'pathd/maps/identity/test-map-array' : {'deps' : with_manager},
  'pathd/maps/luns/test-luns' : {'deps' : with_manager},
  'pathd/maps/paths/test-missing-sessions' : {'deps' : with_manager},
  'pathd/maps/paths/test-scsi-port' : {'deps' : with_manager},
  'pathd/maps/records/test-boot-maps' : {'deps' : with_manager},
  'pathd/maps/records/test-expiry' : {'deps' : with_manager},
  'pathd/reservations/test-reservations' : {
    'deps' : with_manager + [fixtures['manager-interface'], fixtures['sim-lun']],
    'sources' : files('pathd/reservations/manager-fixture-reserve.c'),
  },
  'pathd/sessions/test-reconnect-backoff' : {'deps' : [manager_dep]},
  'pathd/sessions/test-session-ipsec' : {'deps' : with_manager},
  'pathd/sessions/test-session-loss' : {'deps' : with_manager},
  'pathd/sessions/drain/test-crash-recovery' : {'deps' : with_manager},
  'pathd/sessions/drain/test-write-drain' : {'deps' : with_manager},
  'pathd/sessions/drain/test-write-drain-minimum-wait' : {'deps' : with_manager},
  'pathd/status/test-diagnosis' : {'deps' : [manager_dep]},
  'pathd/status/history/test-history' : {'deps' : [with_manager, fixtures['manager-interface']]},
  'pathd/status/history/test-history-format' : {'deps' : [with_manager, fixtures['manager-interface']]},
  'pathd/status/history/test-incidents' : {'deps' : [manager_dep]},
  'pathd/store/test-inherit' : {'deps' : [store_dep]},
  'pathd/store/test-isids' : {'deps' : [store_dep]},
  'pathd/store/test-store' : {'deps' : [store_dep]},
  'pathd/store/test-store-formats' : {'deps' : [store_dep]},
  'pathd/store/test-store-kill' : {'deps' : [store_dep]},
  'pathd/store/test-store-upgrade' : {'deps' : [store_dep]},
  'pathd/util/test-hash' : {'deps' : [manager_dep]},
  'pathd/util/test-log' : {
    'deps' : [threads_dep, declare_dependency(include_directories : daemon_includes)],
    'sources' : files('../../pathd/util/log.c'),
    'c_args' : '-DJOURNAL_SOCKET="test-log.socket"',
  },
  'pathd/util/test-memory' : {'deps' : [util_dep], 'wrap' : ['realloc', 'sd_event_add_time']},
  'pathd/util/test-notify' : {'deps' : [util_dep]},
  'pathd/util/test-own-directory' : {'deps' : [util_dep]},
  'pathd/util/test-pool' : {'deps' : [host_dep]},
  'pathd/util/test-pool-queues' : {'deps' : [util_dep], 'wrap' : ['pthread_create']},
  'pathd/util/test-run-state' : {'deps' : [util_dep, virtual_time_dep]},
  'pathd/util/test-wheel' : {'deps' : [util_dep, virtual_time_dep]},
  'pathd/views/test-views' : {'deps' : [with_manager, fixtures['manager-interface']]},
  'policies/test-check' : {'deps' : [policies_dep]},
  'policies/test-grouping' : {'deps' : [policies_dep]},
  'policies/test-least-delay' : {'deps' : [policies_dep]},
  'policies/test-policies-choose' : {'deps' : [policies_dep]},
  'policies/test-policies-slow-path' : {'deps' : [policies_dep]},
  'tools/cluster/fence/test-fence' : {'deps' : [fence_dep, fixtures['fake-pathd']]},
  'tools/cluster/pr-helper/test-pr-helper' : {'deps' : [pr_helper_dep, fixtures['fake-pathd']]},
  'tools/compat/iscsiadm/test-iscsiadm' : {'deps' : [iscsiadm_dep, causes_dep, fixtures['fake-pathd']]},
  'tools/compat/mpathpersist/test-mpathpersist' : {'deps' : [mpathpersist_dep, fixtures['fake-pathd']]},
  'tools/compat/multipath/test-multipath' : {'deps' : [multipath_dep, fixtures['fake-pathd']]},
  'tools/compat/multipath/test-multipath-modify' : {'deps' : [multipath_dep, fixtures['fake-pathd']]},
  'tools/lib/test-cluster-model' : {
    'deps' : [model_dep, tools_dep],
    'model' : true,
    'sources' : files(
      'tools/lib/cluster-model-calls.c',
      'tools/lib/cluster-model-daemon.c',
      'tools/lib/cluster-model-oracle.c',
      '../../tools/lib/cluster.c',
      '../../tools/lib/cluster-fence.c',
      '../../tools/lib/cluster-lun.c',
      '../../tools/lib/cluster-operation.c',
    ),
  },
  'tools/lib/open-iscsi/test-record' : {'deps' : [open_iscsi_dep]},
  'tools/metrics/test-metrics' : {'deps' : [metrics_dep, varlink_dep, fixtures['fake-pathd']]},
  'tools/pathctl/test-pathctl' : {'deps' : with_pathctl},
  'tools/pathctl/test-pathctl-render' : {'deps' : with_pathctl},
  'tools/pathctl/test-pathctl-replies' : {'deps' : [with_pathctl, fixtures['fake-pathd']]},
  'tools/pathctl/cli/test-table' : {'deps' : with_pathctl},
  'tools/pathctl/cli/test-wrap' : {'deps' : with_pathctl},
  'tools/pathctl/doctor/test-doctor' : {'deps' : with_pathctl},
  'tools/pathctl/import/test-import' : {'deps' : [import_dep, store_dep]},
}

# The other directories of pathd/ form the suite "manager".
daemon_suites = ['config', 'control', 'daemon', 'engine', 'host', 'kernel', 'store', 'util']

foreach path, unit : unit_tests
  parts = path.split('/')
  is_model = unit.get('model', false)
  if is_model
    suite = 'model'
  elif parts[0] == 'pathd'
    suite = parts[1] in daemon_suites ? parts[1] : 'manager'
  else
    suite = parts[0] == 'include' ? parts[1] : parts[0]
  endif
  wrap_args = []
  foreach name : unit.get('wrap', [])
    wrap_args += '-Wl,--wrap=' + name
  endforeach
  test(
    parts[-1],
    executable(
      parts[-1],
      files(path + '.c'),
      unit.get('sources', []),
      dependencies : [unit['deps'], unit_dep],
      c_args : [unit_directory, unit.get('c_args', [])],
      link_args : wrap_args,
      override_options : is_model ? model_options : [],
    ),
    suite : ['unit', suite],
    timeout : is_model ? 900 : 120,
  )
endforeach

# The same vectors for the code that replaces isa-l.
test(
  'test-digest-portable',
  executable('test-digest-portable', files('../../initiator/digest.c', 'initiator/test-digest.c'), dependencies : unit_dep),
  suite : ['unit', 'initiator'],
)
