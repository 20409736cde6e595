#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: the host and tgt use MTU 9000 on two networks. A switch port on the second network has
# MTU 1500 and drops large frames. Logins, pings and path checks are small and succeed. With the
# argument "single-path", only the second network is used. no-path-timeout is 20 s.
# Right result: the bad path stalls I/O for less than 5 s in total, and then stays disabled until large
# transfers work. With a single path, a write succeeds or fails within 45 s. An event or a problem in
# `pathctl status` identifies the MTU as the cause.
. "$(dirname "$0")/lib/host.sh"
variant=${1:-}
fails_today mtu-reported=no
if [ "$variant" = single-path ]; then fails_today write=timeout; else fails_today stalled-ms; fi

touch "$work/target-net"
setup unshare --net="$work/target-net" ip link set lo up
exec {target_net}<"$work/target-net"
setup umount -l "$work/target-net"
target_net=/proc/self/fd/$target_net
for k in 1 2; do
	setup ip -batch - <<-IP
	link add host$k mtu 9000 gso_max_segs 1 type veth peer name a$k mtu 9000
	link add b$k mtu 9000 type veth peer name target$k mtu 9000 netns $target_net
	link add switch$k type bridge
	link set a$k master switch$k up
	link set b$k master switch$k up
	link set switch$k up
	address add 10.0.$k.1/24 dev host$k
	link set host$k up
	IP
	setup sysctl -qw net.ipv4.conf.{switch$k,a$k,b$k}.arp_ignore=8
	setup nsenter --net="$target_net" ip -batch - <<-IP
	address add 10.0.$k.2/24 dev target$k
	link set target$k gso_max_segs 1 up
	IP
done
setup ip link set a2 mtu 1500
setup ip link set b2 mtu 1500

setup reserve_tgt_control
spawn tgtd.log nsenter --net="$target_net" tgtd -f -C "$tgt_control" --iscsi portal=0.0.0.0:3260
setup wait_until 5 tgt --op show --mode sys
truncate -s 64M "$work/disk"
setup tgt_target 1 "$iqn"
setup tgt_lun 1 1 "$work/disk" 512 volume-one
start_pathd - <<<$'[map]\nno-path-timeout = 20000'
[ "$variant" = single-path ] || setup ctl portal add 10.0.1.2
setup log_in 10.0.2.2

if [ "$variant" = single-path ]; then
	setup io_succeeds 20 "write 0 512"
	io 45 "write 0 64k"
	expect write "$result" 'ok|error'
else
	setup wait_until 2 has_usable "$map" 2
	run_fio 80 --rw=randrw --bs=64k --iodepth=1 --rate_iops=20
	awk -F, '$2 > 5e8' "$work"/load_clat*.log
	expect fio-error "$fio_error" 0
	expect_at_most stalled-ms "$(awk -F, '$2 > 5e8 { sum += $2 } END { printf "%d", sum / 1e6 }' "$work"/load_clat*.log)" 5000
fi
expect mtu-reported "$(reports_condition mtu)" yes
finish
