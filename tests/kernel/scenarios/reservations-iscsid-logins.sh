#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# iscsid owns the sessions of node a, and there is no cluster manager. Each of its logins is a new I_T nexus, which
# gets the key unless the node was fenced or has rebooted. The second cluster disk has its own target.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
needs iscsid

iscsid_log_in() { iscsiadm -m node -T "$1" -l >&2; } # TARGET
iscsid_log_out() { settle && iscsiadm -m node -U all && wait_until 6 eval '[ "$(sessions_up)" = 0 ]'; }
is_locked_out() { [ "$(sessions_up)" = 4 ] && pr status --json | jq -e '[.reservations[].state] | length == 2 and all(. != "joined")'; }
has_both_paths() { find_map_of one 2 && write 20; }

network 2
start_udev
lio_disk a1 4
lio_disk one 4
lio_target "$iqn-first" 2 a1
lio_target "$iqn" 2 one
start_iscsid
start_a
start_node b 2
for target in "$iqn-first" "$iqn"; do
	for k in 1 2; do iscsiadm -m node -T "$target" -p "10.0.$k.2" -o new >&2; done
	iscsid_log_in "$target"
	iqn=$target on b attach
done
for disk in a1 one; do join_disk $disk a b; done

# ---- a logout and a login ----

check "iscsid logs out" iscsid_log_out
iscsiadm -m node -L all >&2
check "node a writes through both paths after the login" wait_until 6 has_both_paths
exits "it need not reboot" 0 pr verify --quick

# ---- the second target is unreachable while node a boots, so there is no session to it ----

settle
reboot_node a
iscsid_log_in "$iqn-first"
check "node a needs an unfence after a reboot" wait_until 6 has_states unregistered
check "it is unfenced on the first LUN" pr unfence "$(lio_wwid a1)"
check "node a writes to the first LUN after a reboot" wait_until 6 write_to a1
refused "monitor names the missing disk" "is missing" 1 agent monitor
refused "the fence fails" "is missing" 1 agent off b
equals "it has removed no key" "$(nodes_with_keys a1), $(nodes_with_keys)" "1 2, 1 2"
iscsid_log_in "$iqn"
check "the unfence succeeds after the login" agent on a
check "the fence succeeds after the login" agent off b
equals "node b has no key" "$(nodes_with_keys a1), $(nodes_with_keys)" "1, 1"
cannot_write "node b cannot write" b one
reboot_node b
check "node b is unfenced after a reboot" on b agent on b

# ---- node a is fenced while it is logged out ----

check "iscsid logs out again" iscsid_log_out
check "node b fences node a" on b agent off a
iscsiadm -m node -L all >&2
check "no path gets the key at the login" wait_until 3 is_locked_out
settle
check "a join does not end the fence" eval '! pr join --all'
cannot_write "node a cannot write" a one
reboot_node a
iscsiadm -m node -L all >&2
check "node a waits for an unfence after a reboot" wait_until 6 has_states unregistered unregistered
settle
cannot_write "node a still cannot write" a one
equals "no login has registered a key" "$(nodes_with_keys a1), $(nodes_with_keys)" "2, 2"
check "node a is unfenced" agent on a
check "node a writes again" wait_until 6 has_both_paths
end_node b
