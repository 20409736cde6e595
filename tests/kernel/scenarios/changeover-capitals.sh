#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The import changes nothing that capital letters have meant to the old tools. tgt compares initiator names bytewise,
# and multipathd compares WWIDs bytewise.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs multipathd iscsid
. "$kernel_lib/services.sh"
name=iqn.2026-01.org.example:DBSERVER01 wwid=360000000000000000e00000000010001

network 2
start_udev
truncate -s 16M /tmp/one.img
start_tgtd && tgt_target 1 "$iqn" && tgt_lun 1 1 /tmp/one.img && tgt --op bind --mode target --tid 1 --initiator-name $name || exit
start_originals < <(printf '%s\n' 'defaults {' 'find_multipaths yes' 'user_friendly_names yes' '}' \
	'multipaths {' 'multipath {' "wwid ${wwid^^}" 'alias data' '}' '}')
echo "InitiatorName=$name" >/etc/iscsi/initiatorname.iscsi
systemctl restart iscsid.service
PEER=debian check "iscsid logs in" log_in 2
check "multipathd creates a map" wait_map 2 30 || exit
equals "multipathd ignores the alias" "$map $(dmsetup info -c --noheadings -o uuid "$map")" "mpatha mpath-$wwid"
exec {user}</dev/mapper/mpatha

refused "the import reports the alias" "capital letters" 0 ctl import
check "the status is ok" wait_until 20 ctl status --check
for k in 1 2; do
	fault reset on $k; nap 15
	fault reset off $k; nap 15
done
check "both paths return, and the map has its name" wait_until 60 has_active mpatha 2
equals "pathd uses the spelling of open-iscsi" "$(ctl node show --json | jq -r .name)" $name
exec {user}<&-
systemctl stop pathd.service
