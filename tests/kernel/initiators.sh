# SPDX-License-Identifier: LGPL-2.1-or-later
# Controls the initiator under test; sourced by lib.sh. PEER selects the initiator:
#   pathd    (default)
#   debian   iscsid and multipathd with Debian's defaults
#   A        iscsid and multipathd with all timers at 1 s
#   Z        like A, but with 0 s for the timers that accept it
#
#   start_initiator        starts the daemons in this guest, without logging in
#   log_in N [OPTION…]     logs in to $iqn at 10.0.1.2 … 10.0.N.2; the options are those of pathctl login
#   wait_map N SECONDS     waits for a map with N active paths and sets $map to its name in /dev/mapper
#   end_initiator          stops the daemons cleanly; sessions and maps remain
# For pathd, the functions of tests/lib/daemon.sh are also available.

pathd_run=/run/pathd
pathd_state=/var/lib/pathd
pathd_options=(--plane kernel)

start_initiator() {
	case $PEER in
	pathd) start_pathd ;;
	debian | A | Z) start_iscsid && start_multipathd ;;
	*) echo "PEER=$PEER: must be pathd, debian, A or Z" >&2; return 2 ;;
	esac
}
log_in() { # N [OPTION…]
	local k n=$1
	shift
	for k in $(seq "$n"); do
		if [ "$PEER" = pathd ]; then
			ctl portal add "10.0.$k.2" || ctl portal add "10.0.$k.2" || return
		else
			iscsiadm -m discovery -t st -p "10.0.$k.2" >/dev/null || return
		fi
	done
	if [ "$PEER" = pathd ]; then
		ctl login "$iqn" "$@"
	else
		iscsiadm -m node -L all
	fi
}
wait_map() { # N SECONDS
	wait_until "$2" find_map "$1" || { dmsetup status; return 1; }
}
find_map() { # N
	local name
	while read -r name _; do
		map=${name%:}
		has_active "$map" "$1" && [ -b "/dev/mapper/$map" ] && return
	done < <(dmsetup ls --target multipath)
	return 1
}
end_initiator() {
	if [ "$PEER" = pathd ]; then
		end_pathd
	else
		kill "$multipathd_pid" "$iscsid_pid"
		wait "$multipathd_pid" "$iscsid_pid"
	fi
}

# ---- iscsid and multipathd ----

start_iscsid() {
	local replacement=120 interval=5 timeout=5
	case $PEER in
	A) replacement=1 interval=1 timeout=1 ;;
	Z) replacement=0 interval=1 timeout=1 ;;
	esac
	load_modules iscsi_tcp
	sed -i -e 's|^iscsid.startup.*|iscsid.startup = /bin/true|' \
		-e "s/^\(node.session.timeo.replacement_timeout\).*/\1 = $replacement/" \
		-e "s/\(noop_out_interval\) = .*/\1 = $interval/" \
		-e "s/\(noop_out_timeout\) = .*/\1 = $timeout/" /etc/iscsi/iscsid.conf
	echo "InitiatorName=iqn.2026-01.org.example:host" >/etc/iscsi/initiatorname.iscsi
	rm -rf /etc/iscsi/nodes /etc/iscsi/send_targets /var/lib/iscsi
	mkdir -p /run/lock/iscsi
	spawn iscsid.log setsid iscsid -f # iscsid sends SIGTERM to its process group on exit
	iscsid_pid=$spawned
	wait_until 10 grep -q ISCSIADM_ABSTRACT /proc/net/unix
}
log_in_node() { # TARGET PORTAL: creates a node record without discovery, and logs in with iscsiadm
	iscsiadm -m node -T "$1" -p "$2" -o new && iscsiadm -m node -T "$1" -p "$2" --login
}
start_multipathd() { # [-]: with "-", reads multipath.conf from standard input instead of using that of $PEER
	local fast_io_fail=1
	mkdir -p /etc/multipath
	[ "$PEER" != Z ] || fast_io_fail=0
	if [ "${1:-}" = - ]; then
		cat
	elif [ "$PEER" = debian ]; then
		printf '%s\n' "defaults {" "find_multipaths yes" "user_friendly_names yes" "}"
	else
		printf '%s\n' "defaults {" "find_multipaths yes" "user_friendly_names yes" \
			"polling_interval 1" "max_polling_interval 1" "fast_io_fail_tmo $fast_io_fail" "}" \
			"overrides {" "no_path_retry queue" "}"
	fi >/etc/multipath.conf
	load_modules dm-multipath
	spawn multipathd.log multipathd -d -s
	multipathd_pid=$spawned
	wait_until 10 multipathd show daemon
}
# Like pathd, it uses all paths and queues I/O. User-Mode Linux has no scsi_dh_alua.
start_multibus_multipathd() { # [FURTHER-SECTIONS]
	start_multipathd - <<-CONF
		defaults {
			find_multipaths yes
			user_friendly_names yes
		}
		devices {
			device {
				vendor "LIO-ORG"
				product ".*"
				hardware_handler "0"
			}
		}
		overrides {
			path_grouping_policy multibus
			no_path_retry queue
		}
		${1:-}
	CONF
}
