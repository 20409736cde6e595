#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Boots Debian from a map, using the parameters of pathd-boot(7), with one portal down. Then adds more
# volumes and boots again from the iBFT.
# Usage: root.sh RELEASE-BUILD [dracut]
set -u
. "$(dirname "$0")/lib.sh" "$@"
maker=${2:-initramfs-tools}
host=iqn.2026-01.org.example:host1 system=iqn.2026-01.org.example:root1 data=iqn.2026-01.org.example:data

case $maker in
dracut) install_debian dracut dracut-network isc-dhcp-client lvm2 mdadm cryptsetup ;;
*) install_debian initramfs-tools busybox zstd lvm2 mdadm cryptsetup ;;
esac
leave_network

# ---- the target ----

start_tgtd 2 && start_proxy "${tgt_ports[@]}" || exit 1
portals=("10.0.1.2:${proxy_ports[0]}" "10.0.2.2:${proxy_ports[1]}")
# Use the example from the man page, with this test's names and addresses.
sed -n '/^# \/etc\/pathd\/boot/,/^\.fi/p' "$source/docs/man/pathd-boot.7" | sed -E -e '/^\.fi/d; s/\\-/-/g' \
	-e "s/192\.0\.2\.10/${portals[0]}/; s/198\.51\.100\.10/${portals[1]}/" \
	-e 's/192\.0\.2\./10.0.1./; s/198\.51\.100\./10.0.2./; s/eno1/eth0/; s/eno2/eth1/' >"$root/etc/pathd/boot"
parameters="root=UUID=$root_uuid ro"
if [ "$maker" = dracut ]; then
	parameters+=" $(grep ^ip= "$root/etc/pathd/boot" | xargs) ip=10.0.3.21:::255.255.255.0::dead0:none"
	# Specify the working portal the way an installer does.
	sed -i '$d' "$root/etc/pathd/boot"
	parameters+=" netroot=iscsi:${portals[1]/:/::}::$system rd.iscsi.username=host1 rd.iscsi.password=secretsecret1"
fi
check "the initramfs is built" make_initramfs || exit
[ "$maker" = dracut ] || equals "only root can read the initramfs" "$(stat -c %a "$work/initrd")" 600
printf '%s\n' '[reservation]' 'cluster-id = aabbccccbbaa' 'node-id = 1' >"$root/etc/pathd/conf.d/cluster.conf"
echo "1 host" >"$root/etc/pathd/nodes"
echo "LABEL=var /var ext4 defaults 0 0" >>"$root/etc/fstab"
check "the disk image for /var is created" mkfs.ext4 -q -L var -d "$root/var" "$work/var.img" 200m || exit
check "the root disk image is created" make_root "$work/root.img" || exit
truncate -s 32M "$work"/{lvm,md1,md2,luks,local}.img
tgt_target 1 "$system" && tgt_lun 1 1 "$work/root.img" && tgt_lun 1 2 "$work/var.img" &&
	tgt_chap 1 host1 secretsecret1 && tgt_target 2 "$data" || exit 1
lun=0
for name in lvm md1 md2 luks; do
	tgt_lun 2 $((++lun)) "$work/$name.img" || exit 1
done
# Emulate Fibre Channel: one LUN behind two HBAs.
local_disk=()
for k in 1 2; do
	local_disk+=(-drive "if=none,id=local$k,format=raw,file=$work/local.img,file.locking=off" -device "virtio-scsi-pci,id=hba$k"
		-device "scsi-hd,bus=hba$k.0,drive=local$k,wwn=0x5000c50000000001,serial=local")
done

# ---- with one portal ----

proxy p0 down >/dev/null
check "the guest boots with one portal down" power_on "$parameters" "${local_disk[@]}" || exit
equals "the root file system is on a partition of a map" "$(guest layers /)" "part mpath disk"
equals "/var is on another map" "$(guest layers /var)" "mpath disk"
check "pathd.service replaces the early-boot instance although it is not enabled" guest eval \
	'systemctl is-active pathd && ! systemctl is-active pathd-early && [ ! -e /run/pathd/early ]'
equals "the initiator name is the one from the boot parameters" "$(guest pathctl node show | sed -n 1p)" "$host"
check "status reports the unreachable portal" guest within 60 status_matches "${portals[0]}"
proxy p0 pass >/dev/null
check "the root map gets a second path when the portal recovers" guest within 120 eval '[ "$(layers /)" = "part mpath disk disk" ]'
root_map=$(guest map_below /)
check "the root map has no-path = queue" guest eval "pathctl map show $root_map --json | grep '\"no_path\": *\"queue\"'"
check "the root map cannot become a cluster disk" guest eval "pathctl pr join $root_map 2>&1 | grep 'holds the operating system'"

# Drop the caches: path recovery must not need to read anything from the root disk.
guest eval 'sync; echo 3 >/proc/sys/vm/drop_caches'
proxy all down >/dev/null
guest_send machine writes
sleep 8
proxy all pass >/dev/null
check "a write completes after all paths fail and log in again with the boot CHAP secret" guest_reply machine || exit

# ---- more volumes ----

attach_lun() { guest pathctl lun attach "$data" "$1"; } # LUN: attaches it and prints its map
log_in() { guest pathctl login "$@" --portal "${portals[0]}" --portal "${portals[1]}" --no-discovery --persistent; }
use() { # NAME DEVICE OPTIONS
	guest eval "mkfs.ext4 -q $2 && mkdir /srv/$1 && mount $2 /srv/$1 && echo $1 >/srv/$1/name &&
		echo $2 /srv/$1 ext4 $3 0 0 >>/etc/fstab"
}
check "a persistent login to the boot target succeeds" log_in "$system"
check "a persistent login to the data target succeeds" log_in "$data"
check "an LVM volume is created on a map" eval 'guest vgcreate -qq far "$(attach_lun 1)" && guest lvcreate -qq -n lv -l 100%FREE far &&
	use lvm /dev/far/lv _netdev'
check "an MD array is created on two maps" eval 'guest mdadm --create /dev/md/pair --run --level=1 --metadata=1.2 --assume-clean --raid-devices=2 \
	"$(attach_lun 2)" "$(attach_lun 3)" && use md /dev/md/pair _netdev'
luks=$(attach_lun 4)
check "a LUKS volume is created on a map" eval 'guest eval "echo key >/etc/key && chmod 600 /etc/key &&
	cryptsetup -q luksFormat --type luks1 --pbkdf-force-iterations 1000 $luks /etc/key &&
	cryptsetup open -d /etc/key $luks secret && echo secret $luks /etc/key luks,_netdev >/etc/crypttab" &&
	use luks /dev/mapper/secret _netdev'
check "the data LUNs become cluster disks" eval 'guest pathctl pr join $(for lun in 1 2 3 4; do attach_lun $lun | sed "s,.*/,,"; done)'
check "the LUN behind two HBAs has a map" guest within 60 pathctl map rename 35000c50000000001 near
check "an LVM volume without _netdev is created on the HBA map" eval 'guest within 60 vgcreate -qq local /dev/mapper/near &&
	guest lvcreate -qq -n lv -l 100%FREE local && use local /dev/local/lv defaults'
check "the root map is renamed" guest pathctl map rename "$root_map" system
check "status reports no problem" guest within 60 pathctl status --check
check "the guest reboots" shut_down reboot || exit
check "the reboot unmounts / and /var cleanly" eval 'is_clean "$work/root.img?offset=$root_offset" && is_clean "$work/var.img"'
equals "pathd-shutdown does not wait for / or /var to be unmounted" "$(grep -aE 'pathd-shutdown: (.* )?/(var)?([ :,;]|$)' "$work/console.log")" ""

# ---- boot from the iBFT ----

rm "$root/etc/pathd/boot"
debugfs -R "dump /etc/pathd/known-maps $root/etc/pathd/known-maps" "$work/root.img?offset=$root_offset" 2>/dev/null
check "an initramfs without boot parameters is built" make_initramfs virtio_scsi || exit
"$boot_lib/ibft.py" "$host" "$system" host1 secretsecret1 "${macs[1]},10.0.2.21,10.0.2.2,${proxy_ports[1]}" \
	"${macs[0]},10.0.1.21,10.0.1.2,${proxy_ports[0]}" >"$work/ibft"
check "the guest boots from the iBFT" power_on "root=UUID=$root_uuid ro pathd.ibft" "${local_disk[@]}" \
	-acpitable "sig=iBFT,rev=1,oem_id=TEST,data=$work/ibft" || exit
check "status reports no problem after the iBFT boot" guest within 120 pathctl status --check
equals "the root map keeps its name and has two paths" "$(guest map_below /) $(guest layers /)" "system part mpath disk disk"
equals "there is one session per portal and target" "$(guest eval 'ls /sys/class/iscsi_session | wc -l')" 4
for volume in lvm md luks local; do
	check "the $volume volume is mounted automatically" guest within 300 grep -x $volume /srv/$volume/name
done
equals "the local volume is on its map" "$(guest map_below /srv/local) $(guest layers /srv/local)" "near lvm mpath disk disk"
equals "no systemd unit has failed" "$(guest systemctl --failed --no-legend)" ""
proxy all reset >/dev/null
check "a write completes after all connections are reset" guest writes
check "a restart of pathd does not start the early-boot instance" guest eval \
	'systemctl restart pathd && ! systemctl is-active pathd-early && within 120 pathctl status --check'
refused "removal of pathd-initramfs is refused on a host that boots from iSCSI" "would not find its root" 1 guest dpkg -r pathd-initramfs
check "the guest powers off" shut_down poweroff
check "the power-off unmounts / cleanly" is_clean "$work/root.img?offset=$root_offset"
