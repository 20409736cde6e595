#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Schedules of the cluster model that reach a known limit. Usage: model-limits.sh BUILD
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/lib/checks.sh
. "$(dirname "$0")/../lib/checks.sh"
model=$1/tests/unit/dsm/test-dsm-cluster-model

check "the model passes an ordinary schedule" "$model" 1 0
expected_failure "the reboot rule does not watch a plain disk that is claimed later" \
	check "a user of a plain disk does not write after its fence" "$model" 1 872548083
