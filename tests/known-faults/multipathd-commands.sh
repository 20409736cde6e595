#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: scripts and administrators send multipathd commands, some of them abbreviated. XCP-ng sends
# `help` and considers the daemon dead unless the reply contains "switchgroup".
# Right result: each command succeeds.
. "$(dirname "$0")/lib/front-ends.sh"
fails_today help show-conf show-top show-devices show-blacklist switchgroup reset-stats getprkey

log_in_two
expect_success help eval 'echo help | multipathd -k | grep -q switchgroup'
expect_success show-conf eval 'multipathd -k"show conf" | grep -q "^defaults {"'
expect_success show-top eval 'multipathd show top | grep -q "^$wwid "'
expect_success show-devices multipathd show devices
expect_success show-blacklist multipathd show blacklist
expect_success switchgroup multipathd switchgroup map "$wwid" group 1
expect_success reset-stats multipathd reset maps stats
expect_success getprkey multipathd getprkey map "$wwid"
finish
