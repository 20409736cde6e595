#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: LIO has one portal group for each of two networks. The administrator disables one group
# for maintenance while writes are in flight. The other group is healthy.
# Right result: no I/O waits longer than 15 s.
. "$(dirname "$0")/lib/guest.sh"
fails_today longest-ms

network 2
start_udev
export_dm_device 2 "delay DISK 0 0 DISK 0 100" # slow writes, so that some are always in flight
setup start_initiator
setup log_in 2
setup wait_map 2 20
traffic_iops=20 setup start_traffic 600
begin=$(now_ms)
fault disabled on 1
nap 20
fault disabled off 1
setup wait_until 10 has_active "$map" 2
stop_traffic "no I/O error"
expect_at_most longest-ms "$(stall "$begin")" 15000
finish
