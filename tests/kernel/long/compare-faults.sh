#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs seeds of random-faults.sh under pathd and under iscsid with multipathd; see --help.
exec python3 -B "$(dirname "$0")/random-faults/compare.py" "$@"
