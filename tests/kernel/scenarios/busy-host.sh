#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A host that does not process received packets must not mistake that for a dead network. A starved ksoftirqd
# delays the packets of a session and those on the loopback interface alike, so this test drops both.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"

network 2
load_modules sd_mod sch_netem
lio_disk disk 16
lio_target "$iqn" 2 disk
start_pathd - <<CONF
[session]
nop-timeout = 10min
command-timeout = 10min
CONF
check "login" log_in 2
check "the map has two paths" wait_map 2 30 || exit
has_lost_session() { [ "$(session_states)" != "LOGGED_IN LOGGED_IN" ]; }

tc qdisc add dev lo root netem loss 100%
fault black on 1
check "new I/O avoids the unresponsive path" wait_until 10 has_active "$map" 1
nap 10
equals "the session is kept while the host receives nothing" "$(session_states)" "LOGGED_IN LOGGED_IN"
tc qdisc del dev lo root
check "the session is dropped once the host receives packets again" wait_until 2 has_lost_session
