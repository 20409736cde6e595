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
      - alert: PathdMapWithoutPath
        expr: pathd_map_state{state=~"queueing|failing"} == 1
        labels: {severity: critical}
        annotations:
          summary: No usable path to {{ $labels.map }} on {{ $labels.instance }}
          description: I/O {{ if eq $labels.state "failing" }}is failing{{ else }}is queued until a path recovers or no-path-timeout expires{{ end }}. Run `pathctl map show {{ $labels.map }}` to see the paths.
      - alert: PathdDiskWithoutPath
        expr: pathd_volume_state{map="",state=~"queueing|failing"} == 1
        labels: {severity: critical}
        annotations:
          summary: No usable path to LUN {{ $labels.lun }} of {{ $labels.target }} on {{ $labels.instance }}
          description: I/O to its plain disk {{ if eq $labels.state "failing" }}is failing{{ else }}is queued until the session recovers or recovery-timeout expires{{ end }}. Run `pathctl status` to see the cause.
      - alert: PathdIoStalled
        expr: pathd_map_stall_seconds > 30
        labels: {severity: critical}
        annotations:
          summary: I/O on map {{ $labels.map }} is stalled on {{ $labels.instance }}
          description: A request has been open for more than 30 seconds. Run `pathctl status` to see what it waits for.
      - alert: PathdMapMissing
        expr: pathd_maps_missing > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} maps are missing on {{ $labels.instance }}"
          description: No login to their targets has succeeded since pathd started. Run `pathctl status` to list the maps.
      - alert: PathdNodeFenced
        expr: pathd_reservation_state{state="fenced"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is fenced on {{ $labels.map }}"
          description: Another node has preempted this node's reservation key, so all I/O to the map fails. See pathd-cluster(7).
      - alert: PathdArbiterUnavailable
        expr: pathd_conditions{event="arbiter-unavailable"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The arbiter LUN is unavailable on {{ $labels.instance }}
          description: The node cannot fence other nodes or start to use LUNs. See pathd-cluster(7).
      - alert: PathdFencingImpaired
        expr: pathd_conditions{event=~"former-member|foreign-key-registered|preempt-removes-all-keys"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.event }}"
          description: A fence may not have the intended effect. Run `pathctl status` for the cause and a suggested fix.
      - alert: PathdIoErrors
        expr: increase(pathd_map_errors_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: I/O errors on map {{ $labels.map }} on {{ $labels.instance }}
          description: Check the applications that use the map. A file system may have been remounted read-only.
      - alert: PathdDiskIoErrors
        expr: increase(pathd_volume_errors_total{map=""}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: I/O errors on LUN {{ $labels.lun }} of {{ $labels.target }} on {{ $labels.instance }}
          description: Check the applications that use its plain disk. A file system may have been remounted read-only.
      - alert: PathdWriteDrainTimeout
        expr: increase(pathd_write_drain_timeouts_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: Unacknowledged writes may have overwritten newer data on {{ $labels.instance }}
          description: The target did not confirm that the writes of a failed session had finished. See write-drain-timeout in pathd-events(7).
      - alert: PathdMapDegraded
        expr: pathd_map_state{state="degraded"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.map }} is degraded on {{ $labels.instance }}"
          description: Another path failure may stop its I/O. Run `pathctl map show {{ $labels.map }}` to see which path is down and why.
      - alert: PathdLoginRefused
        expr: pathd_session_state{state="failed"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.target }} rejects logins from {{ $labels.instance }} at {{ $labels.portal }}"
          description: Retrying will not fix this. Run `pathctl status` for the cause and a suggested fix.
      - alert: PathdSessionFlaps
        expr: increase(pathd_session_drops_total[1h]) > 5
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
