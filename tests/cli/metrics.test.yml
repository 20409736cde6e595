# SPDX-License-Identifier: LGPL-2.1-or-later
# Synthetic series and the alerts that they must trigger. Input for `promtool test rules`; pathd.rules.yml
# must be in the same directory.
rule_files: [pathd.rules.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'pathd_up{instance="a"}', values: '1 0x10'}
      - {series: 'pathd_session_drops_total{instance="a",portal="p"}', values: '0+1x20'}
      - {series: 'pathd_write_drain_timeouts_total{instance="a"}', values: '0x8 1x8'}
    alert_rule_test:
      - {eval_time: 8m, alertname: PathdWriteDrainTimeout, exp_alerts: []}
      - eval_time: 10m
        alertname: PathdWriteDrainTimeout
        exp_alerts:
          - exp_labels: {instance: a, severity: warning}
            exp_annotations:
              summary: Unacknowledged writes may have overwritten newer data on a
              description: The target did not confirm that the writes of a failed session had finished. See write-drain-timeout in pathd-events(7).
      - {eval_time: 1m, alertname: PathdDown, exp_alerts: []}
      - eval_time: 3m
        alertname: PathdDown
        exp_alerts:
          - exp_labels: {instance: a, severity: critical}
            exp_annotations:
              summary: pathd is not responding on a
              description: Failed paths are not restored while pathd is down. Run `pathd-metrics --check` on the host to see the error.
      - {eval_time: 2m, alertname: PathdSessionFlaps, exp_alerts: []}
  # One cable breaks after a minute. The other one follows after ten.
  - interval: 1m
    input_series:
      - {series: 'pathd_incident{instance="a",id="7",what="interface eth2"}', values: '_ 1x9 2 3 3'}
      - {series: 'pathd_session_drops_total{instance="a",portal="p",target="t"}', values: '0+1x20'}
    alert_rule_test:
      - {eval_time: 5m, alertname: PathdIncident, exp_alerts: []}
      - {eval_time: 9m, alertname: PathdSessionFlaps, exp_alerts: []}
      - eval_time: 6m
        alertname: PathdIncident
        exp_alerts:
          - exp_labels: {instance: a, id: "7", what: interface eth2, severity: warning}
            exp_annotations:
              summary: a has a problem with interface eth2
              description: Run `pathctl status` for the cause and a suggested fix, or `pathctl history` if the problem comes and goes.
      - eval_time: 12m
        alertname: PathdIncident
        exp_alerts:
          - exp_labels: {instance: a, id: "7", what: interface eth2, severity: critical}
            exp_annotations:
              summary: I/O fails on a because of interface eth2
              description: Run `pathctl status` for the cause, the affected volumes and a suggested fix.
  # Three nodes share LUN w1 under different names. Node b always lacks two paths, and node c lacks one for ten
  # minutes. Only node c has LUN w2, under the name that node a uses for w1.
  - interval: 1m
    input_series:
      - {series: 'pathd_map_info{instance="a",map="mpath0",wwid="w1"}', values: '1x30'}
      - {series: 'pathd_map_info{instance="b",map="data",wwid="w1",policy="failover"}', values: '1x9 stale'}
      - {series: 'pathd_map_info{instance="b",map="data",wwid="w1",policy="round-robin"}', values: '_x9 1x21'}
      - {series: 'pathd_map_info{instance="c",map="mpath1",wwid="w1"}', values: '1x30'}
      - {series: 'pathd_map_info{instance="c",map="mpath0",wwid="w2"}', values: '1x30'}
      - {series: 'pathd_map_paths_usable{instance="a",map="mpath0"}', values: '4x30'}
      - {series: 'pathd_map_paths_usable{instance="b",map="data"}', values: '2x20 4x10'}
      - {series: 'pathd_map_paths_usable{instance="c",map="mpath1"}', values: '4x7 3x9 4x12'}
      - {series: 'pathd_map_paths_usable{instance="c",map="mpath0"}', values: '1x30'}
    alert_rule_test:
      - {eval_time: 14m, alertname: PathdFewerPaths, exp_alerts: []}
      - eval_time: 15m
        alertname: PathdFewerPaths
        exp_alerts:
          - exp_labels: {instance: b, map: data, wwid: w1, severity: warning}
            exp_annotations:
              summary: b has fewer usable paths (2) to map data than another node
              description: Compare `pathctl path list` on the nodes, and check the logins and the array's LUN mapping.
      - {eval_time: 25m, alertname: PathdFewerPaths, exp_alerts: []}
