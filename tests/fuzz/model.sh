#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs the reservation model checker on more schedules than its unit test does.
# Usage: model.sh BUILD SCHEDULES
set -o pipefail
"$1/tests/unit/dsm/test-dsm-reservation-model" "$2" | sed -E 's/^(ok|not ok) [0-9]+ - /\1 /'
