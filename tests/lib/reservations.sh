# SPDX-License-Identifier: LGPL-2.1-or-later
# Functions that query the reservation state of $map from the pathd that ctl connects to.

on() { # NAME COMMAND…: run COMMAND against the daemon of the node in $work/NAME
	local pathd_run=$work/$1/run work=$work/$1
	shift
	"$@"
}
pr() { ctl pr "$@"; }
pr_field() { ctl pr status "$map" --json | jq -r ".reservations[0].$1"; } # FIELD
state() { pr_field state; }
is_state() { [ "$(state)" = "$1" ]; }
registered() { pr_field 'paths | map(select(.registration == "yes" and .admitted)) | length'; }
has_registered() { [ "$(registered)" = "$1" ]; }
keys() { pr_field 'keys | map(.key) | join(" ")'; }
has_keys() { [ "$(keys)" = "$*" ]; }
exits() { # NAME STATUS COMMAND…
	local name=$1 wanted=$2 status
	shift 2
	"$@" >"$work/exits.out" 2>&1
	status=$?
	[ $status = "$wanted" ] && ok "$name" || not_ok "$name" "exit status $status instead of $wanted: $(head -c 300 "$work/exits.out")"
}
