#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: vendor guides add sessions to a portal that is in use in two ways: with
# `iscsiadm -m session -r N -o new`, or with a larger nr_sessions and another login.
# Right result: both commands succeed and add a session.
. "$(dirname "$0")/lib/front-ends.sh"
fails_today new-session=27 first-portal-sessions=1 second-login=15 second-portal-sessions=1

log_in_two
expect_success new-session iscsiadm -m session -r "$(session_ids $first $two)" -o new
expect first-portal-sessions "$(session_ids $first $two | wc -l)" 2
setup iscsiadm -m node -T $two -p $second -o update -n node.session.nr_sessions -v 2
expect_success second-login iscsiadm -m node -T $two -p $second -l
expect second-portal-sessions "$(session_ids $second $two | wc -l)" 2
finish
