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
          summary: pathd does not answer on {{ $labels.instance }}
          description: Lost paths do not come back until it runs. On the host, `pathd-metrics --check` says why.
      - alert: PathdMapWithoutPath
        expr: pathd_map_state{state=~"queueing|failing"} == 1
        labels: {severity: critical}
        annotations:
          summary: No path to {{ $labels.map }} on {{ $labels.instance }}
          description: I/O {{ if eq $labels.state "failing" }}fails{{ else }}waits, and will fail{{ end }}. `pathctl map show {{ $labels.map }}` shows its paths.
      - alert: PathdMapMissing
        expr: pathd_maps_missing > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} maps are not there on {{ $labels.instance }}"
          description: No portal of their targets has let this host in since pathd was started. `pathctl status` names them.
      - alert: PathdNodeFenced
        expr: pathd_reservation_state{state="fenced"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is fenced on {{ $labels.map }}"
          description: Another node has taken its key away, and all its I/O there fails. See pathd-cluster(7).
      - alert: PathdFenceOpen
        expr: pathd_fence_state{state="open"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The fence of node {{ $labels.node }} on {{ $labels.map }} is not carried out
          description: It may still write. `pathctl pr status {{ $labels.map }}` tells more.
      - alert: PathdIoErrors
        expr: increase(pathd_map_errors_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: I/O on {{ $labels.map }} has failed on {{ $labels.instance }}
          description: Look after what got the errors, as a file system may be read-only now.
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
          summary: "{{ $labels.map }} lacks a path on {{ $labels.instance }}"
          description: One more fault may end its I/O. `pathctl map show {{ $labels.map }}` tells which path it is, and why.
      - alert: PathdLoginRefused
        expr: pathd_session_state{state="failed"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.target }} refuses {{ $labels.instance }} at {{ $labels.portal }}"
          description: Another attempt alone will not help. `pathctl status` says what does.
      - alert: PathdSessionFlaps
        expr: increase(pathd_session_drops_total[1h]) > 5
        labels: {severity: warning}
        annotations:
          summary: The session to {{ $labels.portal }} comes and goes on {{ $labels.instance }}
          description: Look for a bad cable, port or optic, and at the storage's log.
      - alert: PathdDamagedData
        expr: increase(pathd_session_digest_errors_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: Data from {{ $labels.portal }} came damaged to {{ $labels.instance }}
          description: The digests have found it, and it was sent again. Something on the way changes bytes.
