# SPDX-License-Identifier: LGPL-2.1-or-later
# The arguments and the variants of the fault tables long/causes.sh and long/scsi-faults.sh. Source this file after
# lib.sh, with the arguments PLANE [VARIANT] [ROW…]. It sets $plane and $pathd_options. VARIANT is one of:
#   --deep    one map has 32 outstanding requests of 64 KiB during each row
#   --plain   the host logs in to one portal, and uses plain disks; only in the kernel data plane
#   --cable   the target has one more portal, on interface i3, whose cable is out during each row
# The functions for a variant do nothing in the others.

plane=$1 variant=''
shift
case $plane:${1:-} in
*:--deep | kernel:--plain | *:--cable) variant=${1#--} && shift ;;
*:-*) not_ok "the variant is valid" "$1 does not exist in the data plane $plane" && exit 2 ;;
esac
selected_rows=" $* " unknown_rows=" $* "
pathd_options=(--plane "$plane")

is_variant() { [ "$variant" = "$1" ]; } # NAME
is_selected() { [[ $selected_rows = '  ' || $selected_rows == *" $1 "* ]]; } # ROW
select_row() { is_selected "$1" && unknown_rows=${unknown_rows/ $1 / }; } # ROW
check_selected_rows() { equals "all selected rows exist" "${unknown_rows// /}" ""; }

map_device() { # MAP: prints its block device or NBD socket
	if [ "$plane" = kernel ]; then echo "/dev/$(map_field "$1" device)"; else echo "$pathd_run/nbd/$1.sock"; fi
}
qemu_device() { if [[ $1 == /dev/* ]]; then echo "$1"; else echo "nbd+unix:///?socket=$1"; fi; } # DEVICE

# ---- deep queues ----

# In virtual time, the number of requests determines the cost of a test. So the target delays each request of the
# queue, by less than a stall. Other requests, such as pathd's test reads, use lower blocks and are not delayed.
deep_first_block=8192 deep_delay_ms=750
deep_script=(--set "seek_from=$deep_first_block" --set "seek_ms=$deep_delay_ms") # for the scripted target
is_variant deep || deep_script=()

start_deep_queue() { # ROW DEVICE read|write|mixed
	is_variant deep || return 0
	: >"$work/deep-queue.log"
	spawn deep-queue.log python3 -BS "$PATHD_SOURCE/tests/lib/deep_queue.py" "$2" "$3" $((deep_first_block * 512))
	deep_pid=$spawned
	nap 3
	check "$1: the deep queue runs" deep_queue_runs
}
read_deep_counts() { read -r deep_completed deep_failed < <(tail -n 1 "$work/deep-queue.log"); }
deep_queue_runs() { # 28 or more requests are outstanding on average; the counts are up to 2 s old
	local before
	read_deep_counts
	before=$deep_completed
	nap 8
	read_deep_counts
	echo "the counts were $before, and then $deep_completed $deep_failed"
	[ $((deep_completed - before)) -ge $((28 * 6000 / deep_delay_ms)) ]
}
end_deep_queue() { # ROW [may-fail]: call this after the recovery
	is_variant deep || return 0
	check "$1: the deep queue runs again" deep_queue_runs
	[ -n "${2:-}" ] || equals "$1: no request of the deep queue has failed" "$deep_failed" 0
	kill "$deep_pid" && wait "$deep_pid"
	return 0
}

# ---- plain disks ----

plain_conf() { ! is_variant plain || printf '[claim]\nfind-multipaths = yes\n'; } # prints lines for pathd.conf

# ---- the cable ----

# A jq filter for problems and incidents. The tables ignore those of the cable, and check_cable() examines them.
not_cable='select(.object != "i3")'

pull_cable() {
	is_variant cable || return 0
	cable_pulled_us=${EPOCHREALTIME/./}
	fault carrier on 3
	nap 160 # the history no longer expects effects of this fault
	return 0 # not the status of nap
}
plug_cable() {
	is_variant cable || return 0
	fault carrier off 3
	nap 20
	return 0
}
check_cable() { # ROW: fails if the cable's incident is wrong, which it then remains
	local found expected="no-carrier, open, I/O continues, 0 errors, 0 ms"
	is_variant cable || return 0
	found=$(ctl history --json | jq -r --argjson since "$cable_pulled_us" '.incidents[] |
		select(.object == "i3" and .seen_us >= $since) | "\(.cause), \(if .end_us then "ended" else "open" end), " +
		"I/O \(.io), \(.errors // 0) errors, \(.longest_wait_ms // 0) ms"')
	equals "$1: the cable has one incident, without failed requests or a stall" "$found" "$expected"
	[ "$found" = "$expected" ]
}
