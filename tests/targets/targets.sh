# SPDX-License-Identifier: LGPL-2.1-or-later
# Starts and stops the targets and proxies of a test. Source it: . tests/targets/targets.sh BUILD
#
#   targets_begin             create the temporary directory $work; clean up when the shell exits
#   spawn LOG COMMAND…        run COMMAND in the background; sets $spawned to its PID
#   end_spawned PID [SIGNAL]  stop that process and wait for it
#   reserve_port              reserve a free five-digit port until the test exits; sets $port
#   start_null ARGUMENT…      null target with $null_portals portals (default 1); sets $null_pid, null_ports
#   start_tgtd N              tgtd with N portals; sets $tgtd_pid, tgt_ports; control it with tgt ARGUMENT…
#   tgt_target TID IQN        tgt_lun TID LUN FILE [BLOCK] [IDENTITY]
#   tgt_chap TID USER SECRET [incoming|outgoing]
#   start_istgt FILE [AUTH]   one target, one LUN, $istgt_portals portals; sets $istgt_pid, istgt_ports
#   start_proxy PORT…         a proxy path p0, p1, … in front of each port; sets $proxy_pid, proxy_ports
#   proxy PATH COMMAND…       send a command to the proxy and print the acknowledgement
#   start_scripted ARGUMENT…  sets $scripted_pid, scripted_ports; control it with scripted COMMAND…
# On failure, each start_… function prints the reason to stderr and returns 1.

targets_build=${1:?"targets.sh requires the build directory as its argument"}
targets_bin=$targets_build/tests/targets
targets_source=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/poll.sh
. "$targets_source/../lib/poll.sh"
targets_pids=()
targets_reserved=()
targets_reservations=/tmp/pathd-test-ports

targets_begin() {
	work=$(mktemp -d /tmp/pathd-test.XXXXXX)
	trap targets_end EXIT
	trap 'exit 130' INT TERM
}

targets_end() {
	local pid
	trap - EXIT
	for pid in "${targets_pids[@]}"; do
		end_spawned "$pid"
	done
	for pid in "${targets_reserved[@]}"; do
		rm -rf "$pid"
	done
	# Under tests/run, $work disappears with the test's mount namespace.
	if [ -n "${PATHD_TEST_LOGS:-}" ]; then
		(cd "$work" && find . -maxdepth 2 \( -name '*.log' -o -name '*.txt' \) ! -name '*lat.*' -size -20M -exec cp --parents -t "$PATHD_TEST_LOGS" {} +)
	fi
	if [ -n "${PATHD_TEST_KEEP:-}" ]; then
		echo "kept $work" >&2
	else
		rm -rf "$work"
	fi
}

spawn() { # LOG COMMAND…
	local log=$work/$1
	shift
	"$@" >>"$log" 2>&1 </dev/null &
	spawned=$!
	targets_pids+=("$spawned")
}

end_spawned() { # PID [SIGNAL]
	local pid=$1 signal=${2:-TERM} left=()
	[ "$(cat "/proc/$pid/comm" 2>/dev/null)" != tgtd ] || signal=KILL # tgtd ignores other signals while it has targets
	if kill -"$signal" "$pid" 2>/dev/null; then
		for _ in $(seq 200); do
			kill -0 "$pid" 2>/dev/null || break
			sleep 0.05
		done 2>/dev/null # hide the shell's message about a killed child
		kill -9 "$pid" 2>/dev/null
	fi
	wait "$pid" 2>/dev/null
	for spawned in "${targets_pids[@]}"; do
		[ "$spawned" = "$pid" ] || left+=("$spawned")
	done
	targets_pids=("${left[@]}")
}

# SECONDS applies to an idle host and is multiplied by this factor to allow for a busy one. A wait returns as
# soon as its condition holds, so the factor only slows down failing tests.
targets_timeout_factor=${PATHD_TEST_TIMEOUT_FACTOR:-10}
wait_until() { # SECONDS COMMAND…: retry COMMAND until it succeeds; fail on timeout
	local end=$((SECONDS + $1 * targets_timeout_factor + 1)) polls=0 poll_began poll_pause
	shift
	until poll_began=$EPOCHREALTIME && "$@" >/dev/null 2>&1; do
		[ $SECONDS -lt $end ] || { echo "timed out waiting for: $*" >&2; return 1; }
		choose_poll_pause "$poll_began" $((++polls <= 3 ? 20 : 100))
		sleep "$poll_pause"
	done
}

# Reserve NAME by creating a directory. It contains the owner's PID, so that a stale reservation is detected.
reserve() { # NAME
	local directory=$targets_reservations/$1 owner
	mkdir -p "$targets_reservations"
	if ! mkdir "$directory" 2>/dev/null; then
		owner=$(cat "$directory/owner" 2>/dev/null) || return 1
		[ -n "$owner" ] && kill -0 "$owner" 2>/dev/null && return 1
		rm -rf "$directory"
		mkdir "$directory" 2>/dev/null || return 1
	fi
	echo $$ >"$directory/owner"
	targets_reserved+=("$directory")
}

reserve_port() {
	local hex
	for _ in $(seq 200); do
		port=$((14000 + RANDOM % 17000)) # below the ephemeral ports, five digits
		hex=$(printf '%04X' "$port")
		grep -qE "^ *[0-9]+: [0-9A-F]+:$hex [0-9A-F:]+ 0A" /proc/net/tcp && continue
		reserve "$port" && return 0
	done
	echo "no free port" >&2
	return 1
}

reserve_ports() { # N NAME-OF-ARRAY
	local -n ports_out=$2
	ports_out=()
	for _ in $(seq "$1"); do
		reserve_port || return 1
		ports_out+=("$port")
	done
}

listens() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

# ---- null target ----

start_null() { # ARGUMENT…
	local listen=()
	reserve_ports "${null_portals:-1}" null_ports || return 1
	for port in "${null_ports[@]}"; do
		listen+=(--listen "127.0.0.1:$port")
	done
	spawn null.log ${null_cpu:+taskset -c "$null_cpu"} "$targets_bin/null-target" \
		--die-with-parent "${listen[@]}" "$@"
	null_pid=$spawned
	if ! wait_until 5 listens "${null_ports[0]}"; then
		echo "null-target: $(tail -1 "$work/null.log")" >&2
		return 1
	fi
}

# ---- tgtd ----

tgt() { tgtadm -C "$tgt_control" --lld iscsi "$@"; }

reserve_tgt_control() {
	mkdir -p /var/run/tgtd
	for tgt_control in {100..999}; do
		[ ! -e "/var/run/tgtd/socket.$tgt_control" ] && reserve "tgtd.$tgt_control" || continue
		targets_reserved+=("/var/run/tgtd/socket.$tgt_control"{.lock,}) # tgtd does not remove these
		return 0
	done
	echo "no free tgtd control socket: remove unused sockets from /var/run/tgtd" >&2
	return 1
}

start_tgtd() { # N [RESTART]: RESTART reuses the previous ports and control socket
	if [ -z "${2:-}" ]; then
		reserve_ports "$1" tgt_ports && reserve_tgt_control || return 1
	fi
	spawn tgtd.log ${tgtd_cpu:+taskset -c "$tgtd_cpu"} tgtd -f -C "$tgt_control" \
		--iscsi "portal=127.0.0.1:${tgt_ports[0]}"
	tgtd_pid=$spawned
	if ! wait_until 10 tgt --op show --mode sys; then
		echo "tgtd: $(tail -1 "$work/tgtd.log")" >&2
		return 1
	fi
	for port in "${tgt_ports[@]:1}"; do
		tgt --op new --mode portal --param "portal=127.0.0.1:$port" || return 1
	done
}

tgt_closed() { tgt --op new --mode target --tid "$1" -T "$2"; } # TID IQN: create a target that denies all logins
tgt_open() { tgt --op bind --mode target --tid "$1" -I ALL; }   # TID
tgt_target() { tgt_closed "$1" "$2" && tgt_open "$1"; }         # TID IQN

tgt_lun() { # TID LUN FILE [BLOCK] [IDENTITY]: IDENTITY is derived from TID and LUN by default
	local file=$3
	tgt --op new --mode logicalunit --tid "$1" --lun "$2" -b "$file" ${4:+--blocksize "$4"} || return 1
	[ -z "${5:-}" ] || tgt --op update --mode logicalunit --tid "$1" --lun "$2" \
		--params "scsi_id=$5,scsi_sn=$5"
}

# Retry, because tgt refuses while the LUN has an outstanding command, and path checks can run at any time.
tgt_delete_lun() { wait_until 10 tgt --op delete --mode logicalunit --tid "$1" --lun "$2"; } # TID LUN

tgt_chap() { # TID USER SECRET [incoming|outgoing]
	tgt --op new --mode account --user "$2" --password "$3" || return 1
	if [ "${4:-incoming}" = outgoing ]; then
		tgt --op bind --mode account --tid "$1" --user "$2" --outgoing
	else
		tgt --op bind --mode account --tid "$1" --user "$2"
	fi
}

# ---- istgt ----

# AUTH is None, CHAP or "CHAP Mutual". The credentials are $istgt_user and $istgt_secret, and for mutual CHAP
# $istgt_mutual_user and $istgt_mutual_secret.
start_istgt() { # FILE [AUTH]
	local file=$1 auth=${2:-None} i=0 directory=$work/istgt uctl
	reserve_ports "${istgt_portals:-1}" istgt_ports && reserve_port || return 1
	uctl=$port
	mkdir -p "$directory"
	cat >"$directory/auth.conf" <<-CONF
	[AuthGroup1]
	  Auth "${istgt_user:-nobody}" "${istgt_secret:-no-secret-here}"${istgt_mutual_user:+ "$istgt_mutual_user" "$istgt_mutual_secret"}
	CONF
	chmod 600 "$directory/auth.conf"
	{
		cat <<-CONF
		[Global]
		  NodeBase "iqn.2026-01.org.example"
		  PidFile $directory/istgt.pid
		  AuthFile $directory/auth.conf
		  MediaDirectory $directory
		  LogFacility "local7"
		  Timeout 30
		  NopInInterval 20
		  DiscoveryAuthMethod None
		  MaxSessions 64
		  MaxConnections 4
		  MaxR2T 32
		  MaxOutstandingR2T 16
		  DefaultTime2Wait 2
		  DefaultTime2Retain 60
		  FirstBurstLength 262144
		  MaxBurstLength 1048576
		  MaxRecvDataSegmentLength 262144
		  InitialR2T ${istgt_initial_r2t:-Yes}
		  ImmediateData Yes
		  DataPDUInOrder Yes
		  DataSequenceInOrder Yes
		  ErrorRecoveryLevel 0
		[UnitControl]
		  AuthMethod None
		  Portal UC1 127.0.0.1:$uctl
		  Netmask 127.0.0.1
		[PortalGroup1]
		CONF
		for port in "${istgt_ports[@]}"; do
			i=$((i + 1))
			echo "  Portal DA$i 127.0.0.1:$port"
		done
		cat <<-CONF
		[InitiatorGroup1]
		  InitiatorName "ALL"
		  Netmask 127.0.0.0/8
		[LogicalUnit1]
		  TargetName disk1
		  TargetAlias "test"
		  Mapping PortalGroup1 InitiatorGroup1
		  AuthMethod $auth
		  AuthGroup AuthGroup1
		  UseDigest ${istgt_digest:-Auto}
		  UnitType Disk
		  BlockLength ${istgt_block:-512}
		  LUN0 Storage $file Auto
		CONF
	} >"$directory/istgt.conf"
	istgt_iqn=iqn.2026-01.org.example:disk1
	start_istgt_again
}
start_istgt_again() { # with the previous configuration
	spawn istgt.log istgt -D -c "$work/istgt/istgt.conf"
	istgt_pid=$spawned
	if ! wait_until 8 listens "${istgt_ports[0]}"; then
		echo "istgt: $(tail -1 "$work/istgt.log")" >&2
		return 1
	fi
}

# ---- fault proxy ----

start_proxy() { # PORT…
	local paths=() i=0 target
	reserve_ports $# proxy_ports || return 1
	for target in "$@"; do
		paths+=(--path "p$i=127.0.0.1:${proxy_ports[$i]},127.0.0.1:$target")
		i=$((i + 1))
	done
	proxy_log=$work/proxy-events.log
	spawn proxy.log "$targets_bin/fault-proxy" --die-with-parent --control "$work/proxy.sock" \
		--rewrite --log "$proxy_log" "${paths[@]}"
	proxy_pid=$spawned
	if ! wait_until 5 test -S "$work/proxy.sock"; then
		echo "fault-proxy: $(tail -1 "$work/proxy.log")" >&2
		return 1
	fi
}

proxy() { "$targets_bin/fault-proxy" --send "$work/proxy.sock" "$@"; }

# ---- scripted target ----

start_scripted() { # ARGUMENT…: with $scripted_portals portals (default 1); sets $scripted_pid, scripted_ports
	local ports=()
	reserve_ports "${scripted_portals:-1}" scripted_ports || return 1
	for port in "${scripted_ports[@]}"; do
		ports+=(--port "$port")
	done
	rm -f "$work/scripted.sock"
	spawn scripted.log "$targets_source/scripted/scripted-target" \
		--control "$work/scripted.sock" "${ports[@]}" "$@"
	scripted_pid=$spawned
	if ! wait_until 5 test -S "$work/scripted.sock"; then
		echo "scripted-target: $(tail -1 "$work/scripted.log")" >&2
		return 1
	fi
}

scripted() { "$targets_source/scripted/scripted-target" --send "$work/scripted.sock" "$@"; }
