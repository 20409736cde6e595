#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs a model checker on other schedules than its unit test does.
# Usage: model.sh cluster|caller-key BUILD SCHEDULES [FIRST-SEED]
set -o pipefail
"$2/tests/unit/test-$1-model" "${@:3}" | sed -E 's/^(ok|not ok) [0-9]+ - /\1 /'
