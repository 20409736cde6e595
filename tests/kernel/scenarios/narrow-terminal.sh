#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs pathctl on a terminal with 80 columns, while all paths work and while a controller is down.
kernel_virtual_time=yes
# shellcheck source=tests/kernel/lib.sh
. "$(dirname "$0")/../lib.sh"

on_terminal() { # PATHCTL-COMMAND-LINE…: runs each, and writes their output to $work/screen
	local commands
	printf -v commands "$scenario_build/tools/pathctl %s\n" "$@"
	SHELL=/bin/sh NO_COLOR=1 script -qc "stty rows 24 cols 80; $commands" /dev/null </dev/null |
		tr -d '\r' | tee -a "$work/screens.log" >"$work/screen"
}
wide_lines() { grep -E '^.{81}' "$work/screen"; }
check_all_commands() { # SITUATION
	on_terminal {session,path,map,lun,portal,target,persistent,policy,adapter,require}" list" stats "pr status" "pr keys" \
		"map show" "session show $(ctl session list --names | head -1)" "target show $iqn" "node show" status "history --since 1d" "events --past" "top --count 1"
	equals "$1: each command succeeds" "$(grep '^pathctl:' "$work/screen")" ""
	equals "$1: no line is wider than the terminal" "$(wide_lines)" ""
	on_terminal "session list"
	equals "$1: each session takes one line, with the whole target name" \
		"$(wc -l <"$work/screen") $(grep -cF "$iqn" "$work/screen")" "5 4"
}

mkdir -p /dev/pts && { mountpoint -q /dev/pts || mount -t devpts none /dev/pts; } || exit
# Two controllers, each with one portal group and a port on both networks.
network 2
load_modules sd_mod
ip -n tgt address add 10.0.1.3/24 dev t1 && ip -n tgt address add 10.0.2.3/24 dev t2 || exit
lio_disk one 32 && lio_target "$iqn" 2 one && lio_portal 1 10.0.2.3 && lio_portal 2 10.0.1.3 || exit
start_pathd
ctl portal add 10.0.1.2 >&2 || exit

accept_initiators() { echo "$1" | tee /sys/kernel/config/target/iscsi/"$iqn"/tpgt_*/attrib/generate_node_acls >&2; } # 0|1
accept_initiators 0
on_terminal "login $iqn"
equals "a login that four portals reject prints one error, which names them" \
	"$(grep -c '^pathctl:' "$work/screen") $(grep -o :3260 "$work/screen" | wc -l)" "1 4"
equals "the error fits the terminal" "$(wide_lines)" ""
refused "a persistent login that fails says how to remove it" "pathctl logout $iqn --persistent" 1 ctl login "$iqn" --persistent
check "that command succeeds" ctl logout "$iqn" --persistent
accept_initiators 1
for k in 1 2; do fault black on $k; done
on_terminal "login $iqn --login-timeout 1s"
equals "a login to which no portal responds prints one error, which names them" \
	"$(grep -c 'cannot log in' "$work/screen") $(grep -o :3260 "$work/screen" | wc -l)" "1 4"
for k in 1 2; do fault black off $k; done

refused "a login that is not persistent has a note" "^note: .*--persistent" 0 ctl login "$iqn"
check "the login becomes persistent" ctl login "$iqn" --persistent || exit
equals "a further login has no note" "$(ctl login "$iqn" 2>&1 >/dev/null)" ""
check "the map has four paths" wait_until 30 has_usable mpath0 4
check "the LUN is required, and a cluster disk" eval 'ctl require add mpath0 &&
	ctl node set --cluster-id aabbccccbbaa --node-id 1 --nodes 1=alpha,2=beta,3=gamma,4=delta,5=epsilon && ctl pr join mpath0'
check_all_commands healthy
refused "a kernel session shows no count of commands" 'traffic +[0-9.]+ [KM]?i?B in' 0 ctl session show "$(ctl session list --names | head -1)"

fault disabled on 1
nap 20
check "the map has lost the paths of one controller" has_usable mpath0 2
check_all_commands outage
