#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs migration/steps under iscsid with multipathd, and under pathd after an import, and compares what happens.
# Usage: migration.sh CONFIGURATION [--keep-iscsid], with a name in migration/configurations
exec python3 -B "$(dirname "$0")/migration/compare.py" "$@"
