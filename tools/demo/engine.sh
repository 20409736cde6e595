# SPDX-License-Identifier: LGPL-2.1-or-later
# The lab on loopback: tgtd, with a fault-injecting proxy in front of each portal. Sourced by lab.sh.
# shellcheck disable=SC2034,SC2154 # shares variables with lab.sh and the test libraries

for library in targets/targets.sh lib/{checks,pathctl,daemon}.sh; do
	# shellcheck source=/dev/null
	. "$source/tests/$library" "$build"
done

finish() {
	trap '' INT TERM HUP PIPE
	kill -KILL "${targets_pids[@]}" # after an interrupt, a clean shutdown could wait for I/O
	targets_end
}
targets_begin
trap finish EXIT
trap 'exit 143' HUP PIPE

# Keep all files in $work, so that the lab needs no privileges and leaves nothing behind.
targets_reservations=$work/ports
export TGT_IPC_SOCKET=$work/tgtd
reserve_tgt_control() { tgt_control=1; }

description="NBD exports instead of dm-multipath and udev, with a tgt array on loopback"
pathd_run=$work/run
pathd_options=(--plane engine)
fio_command=(fio --ioengine=nbd "--uri=nbd+unix:///?socket=$pathd_run/nbd/mpath0.sock")

create_lun() { truncate -s "$2M" "$work/lun$1.img" && tgt_lun 1 "$1" "$work/lun$1.img"; } # LUN MIB
start_array() {
	start_tgtd 4 && tgt_target 1 "$iqn" && create_lun 1 64 && start_proxy "${tgt_ports[@]}" || return
	portals=("${proxy_ports[@]/#/127.0.0.1:}")
	second_link=${portals[1]} # as pathctl status names it
}

set_link() { proxy "p$(($1 - 1))" "${@:2}" >/dev/null; } # N COMMAND…
lab_add_lun() { create_lun 2 128; }
lab_delay() { set_link "$1" delay $(($2 / 2)); } # the proxy delays both directions
lab_unplug() { set_link "$1" drop; }
lab_plug() { set_link "$1" pass; }
