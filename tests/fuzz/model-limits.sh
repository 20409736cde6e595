#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Schedules of the cluster model that reach a known limit. Usage: model-limits.sh BUILD
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/lib/checks.sh
. "$(dirname "$0")/../lib/checks.sh"
model=$1/tests/unit/dsm/test-dsm-cluster-model

check "the model passes an ordinary schedule" "$model" 1 0
expected_failure "a node that reboots after a leave with a failed database can take its own withdrawal for a preempt" \
	check "a node stays out of a LUN only after a preempt" "$model" 1 910092350
expected_failure "a crash during an unfence on a restarted arbiter can require a further reboot" \
	check "one reboot is enough after the faults have ended" "$model" 1 910198018
expected_failure "if the array stalls during a join just after a leave, the node can take that leave for a preempt" \
	check "a node that joins again stays out of a LUN only after a preempt" "$model" 1 141782
