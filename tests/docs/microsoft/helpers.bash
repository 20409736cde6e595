# SPDX-License-Identifier: LGPL-2.1-or-later
# The target setup and the helper functions for the tests of docs/howto/windows.md.
# shellcheck disable=SC2034,SC2154
iqn=iqn.2026-01.org.example:vol0
pathd_run=/run/pathd
pathd_state=/run/state
pathd_options=(--plane engine)
output_file=$work/last-output
# Python starts about a hundred times. Bypass any wrapper script, which could dominate the run time.
PATH=$build/tools:$(python3 -c 'import os, sys; print(os.path.dirname(sys.executable))'):$PATH

# ---- the targets ----

start_storage() {
	local address
	cd "$work" && ip link set lo up || return
	for address in 192.0.2.{1,10,20} 198.51.100.10; do
		ip addr add "$address/32" dev lo || return
	done
	umask 077
	echo secret-of-alice >vol0.secret
	echo "0x$(printf secret-of-alice | od -An -tx1 | tr -d ' \n')" >hex.secret
	echo secret-of-array >target.secret
	echo secret-of-other >wrong.secret
	echo short >short.secret
	echo longer-than-sixteen >long.secret
	truncate -s 16M disk.img
	mkdir /run/tgtd "$pathd_state"
	tgt_control=1
	spawn tgtd.log tgtd -f -C $tgt_control --iscsi portal=192.0.2.10:3260
	wait_until 10 tgt --op show --mode sys &&
		tgt --op new --mode portal --param portal=198.51.100.10:3260 &&
		tgt --op new --mode portal --param portal=127.0.0.1:3260 &&
		tgt_target 1 "$iqn" && tgt_lun 1 1 "$work/disk.img" &&
		tgt_target 2 "$iqn-locked" && tgt_lun 2 1 "$work/disk.img" && tgt_chap 2 alice secret-of-alice &&
		tgt_chap 2 "$iqn.host" secret-of-alice && tgt_chap 2 array secret-of-array outgoing && start_isnsd
}
start_isnsd() {
	printf '%s\n' "SourceName = $iqn.isns" 'BindAddress = 192.0.2.20:3205' 'Security = 0' 'SLPRegister = 0' \
		'DefaultDiscoveryDomain = 1' 'RegistrationPeriod = 1d' "ControlSocket = $work/isnsd.sock" \
		"PIDFile = $work/isnsd.pid" >isns.conf
	sed s/^Bind/Server/ isns.conf >isnsadm.conf
	spawn isnsd.log isnsd -f -4 -c "$work/isns.conf"
	wait_until 10 eval '(exec 3<>/dev/tcp/192.0.2.20/3205)' &&
		isnsadm -c isnsadm.conf --register entity=array "target=$iqn" portal=192.0.2.10:3260 pg,pgt=1 >>isnsd.log 2>&1
}

# ---- a row ----

begin_row() { # CELL
	cell=$1 target=$iqn misread='' after=0 helpers=() tids=3
	mapfile -t steps < <(grep -oP '(event|cause) `[^`]*`|`(pathctl |\[)[^`]*`' <<<"$cell" | tr -d '`')
	mount -t tmpfs -o mode=700,size=32m tmpfs "$pathd_state"
	: >"$work/pathd.log"
	plain_configuration
	start_pathd
}
end_row() {
	local pid
	[ -z "$pathd_pid" ] || kill_pathd 2>/dev/null
	for pid in "${helpers[@]}"; do
		end_spawned "$pid" KILL 2>/dev/null
	done
	[ $tids = 3 ] || tgt --op delete --mode target --force --tid 3
	umount "$pathd_state"
	rm -rf "$pathd_run"
}

# ---- the steps of a row, consumed in order: a command, a setting, an event or a cause ----

step() { # PREFIX: move the next step into $step; it must start with PREFIX
	step=${steps[0]:-}
	step=${step//TARGET/$target}
	steps=("${steps[@]:1}")
	[[ $step == "$1"* ]] || { misread="expected a step '$1', found '$step' "; return 1; }
}
run() {
	local status
	step 'pathctl ' || return
	eval "$step" >"$output_file" 2>&1
	status=$?
	cat "$output_file"
	return $status
}
conf() { step '[' && configure "$step"; }
event() { # PATTERN that the event's text must match
	step 'event ' || return
	wait_until 20 event_was_logged "${step#* }" "$1" || { ctl events --past --json | jq -r '"\(.name): \(.text)"'; return 1; }
}
event_was_logged() { # NAME PATTERN
	ctl events --past --after "$after" --json | jq -r "select(.name == \"$1\") | .text" | grep -E -- "$2"
}
from_now() { after=$(ctl status --json | jq .last_event); }
cause() { # WORD…: a pathctl command that must fail with the row's cause
	step 'cause ' || return
	! ctl "$@" --json >"$output_file" 2>&1 && grep -F '"cause"' "$output_file" && output_has "\"cause\": \"${step#* }\""
}
fields() { # the output must contain the fields that the row lists
	local name
	for name in $(grep -oP '`\K[a-z_]+(?=`)' <<<"$cell"); do
		output_has "\"$name\":" || return
	done
}

# ---- preconditions ----

# Use long timeouts so that sessions do not fail on a busy host.
plain_configuration() { printf '%s\n' '[session]' {path,login}'-timeout = 2min' >"$work/pathd.conf"; }
configure() { echo "${1/] /]$'\n'}" >>"$work/pathd.conf" && ctl reload; } # '[SECTION] LINE'
restart() { end_pathd && start_pathd; }
found() { ctl portal add 192.0.2.10 && ctl portal add 198.51.100.10; }
login() { ctl login "$target" "$@"; }
up() { found && login "$@"; }
locked() { target=$iqn-locked; } # this target requires CHAP
new_target() { target=$iqn-new tids=4 && tgt_target 3 "$target" && tgt_lun 3 1 "$work/disk.img"; }
# The spare session of a sharing check must not receive the fault.
inject_once() { wait_until 20 portals_are_verified && scripted once "$1"; } # FAULT
use_scripted_target() { # ARGUMENT…: start a scripted target with two portals
	target=iqn.2026-01.org.example:scripted
	scripted_portals=2 start_scripted "$@" || return
	helpers+=("$scripted_pid")
	ctl target add "$target" "${scripted_ports[@]/#/127.0.0.1:}"
}
disable_portal() { scripted portal "${scripted_ports[$1]}" login gone && scripted close "${scripted_ports[$1]}"; } # 0|1
enable_portal() { scripted portal "${scripted_ports[$1]}" login normal; }                                          # 0|1
refusal() { use_scripted_target --set "login=status $1" && cause login "$target"; }                                         # STATUS
disk_full() { # fill the disk and the database's free space; $target is the first target that does not fit
	cat /dev/zero >"$pathd_state/filler"
	for target in "$iqn"-{1..500}; do
		login --no-discovery --portal 192.0.2.10 --persistent-only || return 0
	done
}
socket() { echo "nbd+unix:///?socket=$pathd_run/nbd/mpath0.sock"; }
in_use() {
	spawn user.log qemu-io -f raw -c 'sleep 3600000' "$(socket)"
	helpers+=("$spawned")
	map '.stats.clients > 0'
}
varlink() { # METHOD MEMBERS
	python3 -c 'import socket, sys
s = socket.socket(socket.AF_UNIX); s.connect(sys.argv[1]); s.sendall(sys.argv[2].encode() + b"\0"); print(s.recv(4096))' \
		"$pathd_run/pathd.sock" "{\"method\":\"org.pathd.$1\",\"parameters\":{$2}}"
}

# ---- assertions ----

output_has() { grep -qE -- "$1" "$output_file" || { echo "the output does not match '$1'"; return 1; }; }
eventually() { wait_until 20 "$@" || "$@"; } # COMMAND…: retry it; it prints the reason if it fails
is_now() { [ "$(ctl "${@:2}" --json | jq "$1")" = true ] || { echo "condition is false: $1"; return 1; }; }
is() { eventually is_now "$@"; }                                          # FILTER WORD…
session() { is ".sessions | length > 0 and all($1)" session list; } # FILTER
map() { is ".map | $1" map show mpath0; }                           # FILTER
paths() { map ".paths_usable == $1"; }
target_is_listed() { ctl target list --names | grep -xF "$target"; }
has_sessions() { [ "$(ctl session list -o state | grep -cx up)" = "$1" ]; }
sessions() { eventually has_sessions "$1"; }
logged_in_again() { is '.session | .state == "up" and .logins > 1' session show "$1"; }
stored() { is ".records | length == $1" persistent list; }
required_are() { [ "$(ctl require list --names)" = "$1" ]; }
no_map() { is '.maps == []' map list; }
secret_needs_setting() { ! ctl node set --target-secret-file "$1" && conf && ctl node set --target-secret-file "$1"; } # FILE: the secret is accepted only after the row's next setting
reads() { qemu-io -f raw '-cread '{7..0}'00k 4k' "$(socket)" >/dev/null; }
reads_of_paths() { ctl path list -o path,stats.reads | sort; }
reads_use() { eventually reads_use_now "$@"; } # PATH…: exactly these paths receive reads
reads_use_now() {
	local before used_paths
	before=$(reads_of_paths)
	reads || return
	used_paths=$(comm -13 <(echo "$before") <(reads_of_paths) | cut -d ' ' -f 1 | xargs)
	[ "$used_paths" = "$*" ] || { echo "I/O used paths '$used_paths', expected '$*'"; return 1; }
}
