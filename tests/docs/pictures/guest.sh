# SPDX-License-Identifier: LGPL-2.1-or-later
# The host in the pictures, which has two networks and four paths to each LUN of LIO. `take` sources this file in its guest.
. "$kernel_lib/reservations.sh"
iqn=iqn.2026-01.org.example:array1
volumes=(backup database vm-images)
node_list=''
declare -A size_gib=([backup]=2048 [database]=500 [vm-images]=1024)

connect() { # INTERFACE NETWORK
	local host
	ip link add "$1" up type veth peer name "$1" netns tgt && ip address add "$2.1/24" dev "$1" && ip -n tgt link set "$1" up || return
	for host in 10 11; do
		ip -n tgt address add "$2.$host/24" dev "$1" && lio_portal 1 "$2.$host" || return
	done
}
start_array() {
	local name
	network 1
	for name in "${volumes[@]}"; do
		lio_disk "$name" $((${size_gib[$name]} * 1024))
		md5sum <<<"$name" | cut -c 1-32 >"$lio/core/fileio_0/$name/wwn/vpd_unit_serial"
	done
	lio_target "$iqn" 1 "${volumes[@]}" && lio_no_portal 1 10.0.1.2 && connect eth1 192.0.2 && connect eth2 198.51.100
}

wwid_of() { echo "36001405$(md5sum <<<"$1" | cut -c 1-25)"; } # NAME
attach_volumes() {
	local name
	ctl portal add 192.0.2.10 && ctl login "$iqn" || return
	for name in "${volumes[@]}"; do
		ctl map rename "$(wwid_of "$name")" "$name" || return
	done
}
mount_volume() { mkfs.ext4 -qF "/dev/mapper/$1" 16M && mount -m "/dev/mapper/$1" "$2"; } # MAP DIRECTORY

delay() { load_modules sch_netem && in_target tc qdisc replace dev "$1" root netem delay "$2"; } # INTERFACE TIME
start_reads() { # FIO-OPTION…
	spawn fio.log fio --thread --ioengine=libaio --direct=1 --rw=randread --size=64M --time_based --runtime=1h --directory=/dev/mapper \
		--filename_format='$jobname' --allow_file_create=0 "$@"
	reads_pid=$spawned
}
stop_reads() { kill "$reads_pid" && { wait "$reads_pid" || :; }; }

node_conf() { printf '%s\n' '[initiator]' "name = iqn.2026-01.org.example:$1"; } # NAME
join_cluster() { # ID
	ctl node set --cluster-id aabbccccbbaa --node-id "$1" --nodes 1=alpha,2=beta,3=gamma &&
		pr join "${volumes[@]}"
}
add_node() { start_node "$1" "$2" && on "$1" attach_volumes && on "$1" join_cluster "$2"; } # NAME ID
