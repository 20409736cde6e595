# SPDX-License-Identifier: LGPL-2.1-or-later
# Synthetic series and the alerts that they must trigger. Input for `promtool test rules`; pathd.rules.yml
# must be in the same directory.
rule_files: [pathd.rules.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: pathd_volume_state{instance="a", target="t", lun="1", state="failing"}
        values: 1x5
      - series: pathd_volume_state{instance="a", map="data", target="t", lun="0", state="failing"}
        values: 1x5
      - series: pathd_volume_errors_total{instance="a", target="t", lun="1"}
        values: 0 0 3
      - {series: 'pathd_up{instance="a"}', values: '1 0x10'}
      - {series: 'pathd_map_state{instance="a",map="data",state="degraded"}', values: '1x6 _x10'}
      - {series: 'pathd_map_state{instance="a",map="data",state="queueing"}', values: '_x6 1x10'}
      - {series: 'pathd_map_errors_total{instance="a",map="data"}', values: '3x8 4x8'}
      - {series: 'pathd_session_drops_total{instance="a",portal="p"}', values: '0+1x20'}
      - {series: 'pathd_write_drain_timeouts_total{instance="a"}', values: '0x8 1x8'}
      - {series: 'pathd_conditions{instance="a",event="arbiter-unavailable"}', values: '0x2 1x10'}
      - {series: 'pathd_conditions{instance="a",event="former-member"}', values: '0x2 1x10'}
    alert_rule_test:
      - {eval_time: 3m, alertname: PathdArbiterUnavailable, exp_alerts: []}
      - eval_time: 4m
        alertname: PathdArbiterUnavailable
        exp_alerts:
          - exp_labels: {instance: a, event: arbiter-unavailable, severity: critical}
            exp_annotations:
              summary: The arbiter LUN is unavailable on a
              description: The node cannot fence other nodes or start to use LUNs. See pathd-cluster(7).
      - eval_time: 8m
        alertname: PathdFencingImpaired
        exp_alerts:
          - exp_labels: {instance: a, event: former-member, severity: warning}
            exp_annotations:
              summary: a reports former-member
              description: A fence may not have the intended effect. Run `pathctl status` for the cause and a suggested fix.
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
      - {eval_time: 4m, alertname: PathdMapDegraded, exp_alerts: []}
      - eval_time: 5m
        alertname: PathdMapDegraded
        exp_alerts:
          - exp_labels: {instance: a, map: data, state: degraded, severity: warning}
            exp_annotations:
              summary: data is degraded on a
              description: Another path failure may stop its I/O. Run `pathctl map show data` to see which path is down and why.
      - eval_time: 13m
        alertname: PathdMapWithoutPath
        exp_alerts:
          - exp_labels: {instance: a, map: data, state: queueing, severity: critical}
            exp_annotations:
              summary: No usable path to data on a
              description: I/O is queued until a path recovers or no-path-timeout expires. Run `pathctl map show data` to see the paths.
      - eval_time: 2m
        alertname: PathdDiskWithoutPath
        exp_alerts:
          - exp_labels: {instance: a, target: t, lun: "1", state: failing, severity: critical}
            exp_annotations:
              summary: No usable path to LUN 1 of t on a
              description: I/O to its plain disk is failing. Run `pathctl status` to see the cause.
      - eval_time: 2m
        alertname: PathdDiskIoErrors
        exp_alerts:
          - exp_labels: {instance: a, target: t, lun: "1", severity: critical}
            exp_annotations:
              summary: I/O errors on LUN 1 of t on a
              description: Check the applications that use its plain disk. A file system may have been remounted read-only.
      - {eval_time: 8m, alertname: PathdIoErrors, exp_alerts: []}
      - eval_time: 10m
        alertname: PathdIoErrors
        exp_alerts:
          - exp_labels: {instance: a, map: data, severity: critical}
            exp_annotations:
              summary: I/O errors on map data on a
              description: Check the applications that use the map. A file system may have been remounted read-only.
      - {eval_time: 2m, alertname: PathdSessionFlaps, exp_alerts: []}
