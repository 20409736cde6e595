# SPDX-License-Identifier: LGPL-2.1-or-later
# The lab of the quickstart and the tutorial: an array with four portals in one portal group, and the nodes
# alpha and beta. Source it with the arguments PLANE and BUILD. kernel.sh or engine.sh provides the array.
# shellcheck disable=SC2034,SC2154 # shares variables with these files and the test libraries
set -u
plane=$1 build=$2
source=$(readlink -e "$(dirname "${BASH_SOURCE[0]}")/../..")
# shellcheck source=/dev/null
. "$source/tools/demo/$plane.sh"
scenario_build=$build
iqn=iqn.2026-01.org.example:vol0
export PATH=$build/tools:$PATH PATHD_SOCKET=$pathd_run/pathd.sock LC_ALL=C.UTF-8

fail() {
	echo "error: $*"
	exit 1
}

start_node() { start_pathd - <<<$'[initiator]\n'"name = iqn.2026-01.org.example:$1"; } # NAME
start_beta() {
	local work=$work/beta
	local pathd_run=$work pathd_state='' pathd_options=(--plane engine) pathd_log=../beta.log pathd_pid
	mkdir "$work" && start_node beta
}
start_lab() {
	cd "$work" && start_array >&2 || fail "cannot start the array"
	start_node alpha
	start_beta
	beta discover && beta pathctl login "$iqn" >&2 || fail "beta cannot log in"
}
discover() { # tgt reports only the portal that receives the SendTargets request
	local portal
	for portal in "${portals[@]}"; do
		pathctl portal add "$portal" >&2 || return
	done
}

# ---- the commands of the lab ----

lab() {
	local command=lab_${1:-}
	declare -F "${command//-/_}" >/dev/null || { lab_help; return 2; }
	"${command//-/_}" "${@:2}"
}
lab_help() {
	cat <<-TEXT
	  lab start-io, lab stop-io    write and verify data on mpath0 with fio
	  lab measure                  draw each path's share of that I/O
	  lab delay N MS               delay the responses of portal N (1 to 4)
	  lab unplug N, lab plug N     pull or reconnect the cable to portal N
	  lab add-lun                  add a second LUN on the array
	  beta pathctl ...             run pathctl on the second node
	  beta write                   write a block to mpath0 from the second node
	TEXT
}

beta() {
	if [ "${1:-}" = write ]; then
		write_block "nbd+unix:///?socket=$work/beta/nbd/mpath0.sock"
	else
		PATHD_SOCKET=$work/beta/pathd.sock "$@"
	fi
}
write_block() { # URI
	local error
	error=$(head -c 4096 /dev/urandom | nbdcopy - "$1" 2>&1) || { echo "write failed: ${error##*: }"; return 1; }
	echo "wrote 4096 bytes"
}

# Each job has one outstanding request, so a request on a failed path does not stop the other jobs.
# The first MiB is left to beta.
lab_start_io() {
	spawn fio.log "${fio_command[@]}" --output-format=json --output="$work/fio.json" --clocksource=clock_gettime \
		--name=verified --thread --numjobs=4 --offset=1M --offset_increment=8M --size=8M \
		--rw=randwrite --bs=4k --time_based --runtime=1d --verify=crc32c --verify_backlog=64 --verify_fatal=1 \
		2>/dev/null # hide the job number in an interactive shell
	fio_pid=$spawned
	wait_until 6 has_writes || { tail -n 1 "$work/fio.log"; return 1; }
}
has_writes() {
	sleep 1 # leaves the CPU to fio, which loads many libraries
	[[ $(pathctl path list mpath0 --json) =~ \"writes\":\ *[1-9] ]]
}
lab_stop_io() {
	# An interactive shell would report fio's exit status, which is 128 after a signal.
	stop_traffic "verified I/O" >"$work/result" 2>/dev/null || { sed -n 's/^not ok //p' "$work/result"; return 1; }
	sed -n '/^{/,$p' "$work/fio.json" |
		jq -r '"0 I/O errors in \([.jobs[] | .read.total_ios + .write.total_ios] | add) reads and writes"'
}

# Measures for 2 s, or longer if a busy host completes too few requests. The result stays in $work/shares.json.
lab_measure() {
	local before
	before=$(sample_paths) || return
	for _ in {1..10}; do
		sleep 2
		demo_jq -s shares <<<"$before $(sample_paths)" >"$work/shares.json" || return
		[ "$(jq .requests "$work/shares.json")" -lt 200 ] || { demo_jq -r bars <"$work/shares.json"; return; }
	done
	echo "mpath0 has almost no I/O"
	return 1
}
sample_paths() { pathctl path list mpath0 --json && echo "$EPOCHREALTIME"; }
demo_jq() { jq -L "$source/tools/demo" "$1" "include \"shares\"; $2"; } # OPTION FUNCTION
