#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs a model checker on more schedules than its unit test does.
# Usage: model.sh BUILD reservation|cluster SCHEDULES
set -o pipefail
"$1/tests/unit/dsm/test-dsm-$2-model" "$3" | sed -E 's/^(ok|not ok) [0-9]+ - /\1 /'
