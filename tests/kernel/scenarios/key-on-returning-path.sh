#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The original mpathpersist registers a key while one path is down, and reports that to the multipathd front end.
# The path must get the key when it returns. So must a path of a key that is only configured.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
needs mpathpersist

original() { mpathpersist "$@" "/dev/mapper/$map"; } # OPTION…
multipathd() { "$scenario_build/tools/multipathd" "$@"; }
fail_path() { fault refuse on 2 && wait_until 60 has_active "$map" 1; }
restore_path() { fault refuse off 2 && wait_until 60 has_active "$map" 2; }

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
printf '%s\n' 'defaults {' 'reservation_key 0x1' '}' >/etc/multipath.conf
start_pathd - <<<$'[initiator]\nname = iqn.2026-01.org.example:a\n[map]\npolicy = round-robin'
spawn front-end.log "$scenario_build/tools/multipathd" -d
attach
check "a map with two paths is created" wait_map 2 60 || exit

# ---- a static key ----

check "a path fails" fail_path
check "mpathpersist registers" original -o -G -S 1
check "mpathpersist reserves" original -o -R -T 5 -K 1
equals "getprstatus reports the registration" "$(multipathd getprstatus map "$map")" set
hold_after() { multipathd "$1" map "$map" >&2 && multipathd getprhold map "$map"; } # COMMAND
check "setprstatus accepts the path list of version 0.14" multipathd setprstatus map "$map" pathlist 8:0
equals "getprhold follows the caller's reports" "$(hold_after unsetprhold) $(hold_after setprhold)" "unset set"
check "the path returns" restore_path
check "the returning path has the key" has_registrations a 2
check "no write fails" write 50
check "a path fails again" fail_path
check "mpathpersist unregisters" original -o -G -K 1 -S 0
equals "a map without a key holds nothing" "$(hold_after setprhold)" unset
check "the path returns again" restore_path
check "the returning path has lost the key" has_registrations a 0
equals "getprkey still reports the configured key" "$(multipathd getprkey map "$map")" 0x1
printf '%s\n' 'multipaths {' 'multipath {' 'reservation_key 0x5' "wwid $(lio_wwid one)" '}' '}' >>/etc/multipath.conf
equals "the key of a map takes precedence" "$(multipathd getprkey map "$map")" 0x5

# ---- the prkeys file ----

printf '%s\n' 'defaults {' 'reservation_key file' '}' >/etc/multipath.conf
check "file: a path fails" fail_path
check "file: mpathpersist registers" original -o -G -S abc -Z
check "file: mpathpersist finds the key to reserve" original -o -R -T 5 -K abc
equals "file: getprkey reports the key" "$(multipathd getprkey map "$map")" 0xabc:aptpl
check "file: the path returns" restore_path
check "file: the returning path has the key" has_registrations a 2
check "file: mpathpersist clears" original -o -C -K abc
equals "file: the key is removed" "$(multipathd getprkey map "$map")" none

# ---- a key from before the changeover ----

disk=$(disks_of 1)
sg_turs -n 3 "/dev/$disk" >/dev/null 2>&1
check "configured: one path has a key" sg_persist -n -o -I -S 7 "/dev/$disk"
echo 'reservation-key = 0x7' >>"$work/pathd.conf"
check "configured: reload" ctl reload
check "configured: the other path gets the key" wait_until 60 has_registrations a 2
