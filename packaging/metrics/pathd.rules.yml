# SPDX-License-Identifier: LGPL-2.1-or-later
# Prometheus alerting rules for the metrics of pathd-metrics(8). Add this file to rule_files.
groups:
  - name: pathd
    rules:
      - alert: PathdDown
        expr: pathd_up == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: pathd is not responding on {{ $labels.instance }}
          description: Failed paths are not restored while pathd is down. Run `pathd-metrics --check` on the host to see the error.
      - alert: PathdIncident
        expr: pathd_incident > 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: I/O {{ if eq $value 3.0 }}fails{{ else }}is stalled{{ end }} on {{ $labels.instance }} because of {{ $labels.what }}
          description: Run `pathctl status` for the cause, the affected volumes and a suggested fix.
      # An incident stays open for a minute after its problem has gone.
      - alert: PathdIncident
        expr: pathd_incident == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a problem with {{ $labels.what }}"
          description: Run `pathctl status` for the cause and a suggested fix, or `pathctl history` if the problem comes and goes.
      # Maps are matched by WWID, because each node has its own names for them.
      - alert: PathdFewerPaths
        expr: |
          max by (instance, map, wwid) (pathd_map_info * on (instance, map) group_left () pathd_map_paths_usable)
            < on (wwid) group_left ()
          max by (wwid) (pathd_map_info * on (instance, map) group_left () pathd_map_paths_usable)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has fewer usable paths ({{ $value }}) to map {{ $labels.map }} than another node"
          description: Compare `pathctl path list` on the nodes, and check the logins and the array's LUN mapping.
      - alert: PathdWriteDrainTimeout
        expr: increase(pathd_write_drain_timeouts_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: Unacknowledged writes may have overwritten newer data on {{ $labels.instance }}
          description: The target did not confirm that the writes of a failed session had finished. See write-drain-timeout in pathd-events(7).
      - alert: PathdSessionFlaps
        expr: max by (instance, portal) (increase(pathd_session_drops_total[1h])) > 5 unless on (instance) pathd_incident
        labels: {severity: warning}
        annotations:
          summary: The session to {{ $labels.portal }} is flapping on {{ $labels.instance }}
          description: Check for a bad cable, port or transceiver, and check the array's log.
      - alert: PathdDigestErrors
        expr: increase(pathd_session_digest_errors_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: Digest errors in data from {{ $labels.portal }} on {{ $labels.instance }}
          description: The corrupted data was detected and the commands were retried. Check the NICs, cables and switches on this path.
