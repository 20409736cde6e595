#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# LUNs are added to a cluster of three nodes, and a node is removed. A fence never skips a LUN, and it works while
# a portal is down or its node reconnects. The nodes are set up with `pathctl node set`.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"
node_list=''

network 2
start_udev
for disk in d1 d2 d3 d4; do lio_disk $disk 4; done
lio_target "$iqn" 2 d1 d2 d3 d4
start_a
start_node b 2
start_node c 3
for node in a b c; do
	at $node attach
	check "node $node stores the node list" at $node ctl node set --nodes 1=a,2=b,3=c
done
join_disk d1 a b c
check "monitor succeeds" agent monitor

# ---- only node b has joined a LUN ----

join_disk d2 b
shared=$(lio_wwid d1),
refused "the fence of node b fails, and names the remedy" "pr join" 1 agent off b
equals "it has removed no key" "$(nodes_with_keys d1), $(nodes_with_keys d2)" "1 2 3, 2"
check "node b leaves the common LUN" on b pr leave "$(lio_wwid d1)"
refused "the status of node b is not OFF while it has a key on the other LUN" "node 2 has a key.*pr join" 1 agent status b
join_disk d1 b
for node in a b; do refused "pr verify fails on node $node" "pr join" 5 at $node pr verify; done
join_disk d2 a c
for node in a b; do check "monitor succeeds again on node $node" at $node agent monitor; done

# ---- a LUN is added after node a has rebooted, and before its cluster manager runs ----

reboot_node a
check "node a has its keys after the reboot" wait_until 6 write_to d1
join_disk d3 b c
nap 15
exits "the watchdog does not reboot node a" 0 pr verify --quick
check "node a is unfenced" agent on a
equals "the unfence has joined only the new LUN" "$(nodes_with_keys d3), $(nodes_with_keys d4)" "1 2 3, "
check "node a writes to it" wait_until 3 write_to d3
check "monitor succeeds with the new LUN" agent monitor

# ---- all paths of the fencing node reconnect ----

for k in 1 2; do fault refuse on $k; done
check "all sessions of node a fail" wait_until 6 eval '[ "$(sessions_up)" = 0 ]'
(nap 3; fault refuse off 1; fault refuse off 2) &
check "a fence waits for the reconnect" agent off b
equals "node b has no key" "$(nodes_with_keys d1), $(nodes_with_keys d2), $(nodes_with_keys d3)" "1 3, 1 3, 1 3"
cannot_write "node b cannot write" b d1
reboot_node b
check "node b is unfenced after a reboot" on b agent on b

# ---- node c is removed ----

power_off c
refused "node c stays listed while it has keys" "pr fence 3" 1 ctl node set --nodes 1=a,2=b
check "node c is fenced" pr fence c
for node in a b; do check "node $node removes node c from its list" at $node ctl node set --nodes 1=a,2=b; done
power_off b
check "the dead node b is fenced" agent off b
check "monitor succeeds without both nodes" agent monitor
check "a second fence of node b succeeds" agent off b
boot_node b
check "node b is unfenced again" on b agent on b

# ---- a LUN is added while one portal is down ----

fault refuse on 2
nap 30
join_disk d4 a b
power_off b
check "the fence does not need that portal" agent off b
equals "only node a has a key on the new LUN" "$(nodes_with_keys d4)" 1
check "node a writes to the new LUN" write_to d4
