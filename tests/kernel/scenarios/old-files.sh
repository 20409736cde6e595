#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Edits of the files of open-iscsi and multipath-tools take effect, and the commands that apply them succeed.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/services.sh"
needs jq
conf=/etc/multipath.conf name_file=/etc/iscsi/initiatorname.iscsi new_name=iqn.2026-01.org.example:web1

block() { printf '%s\n' "$1 {" "${@:2}" '}'; } # NAME LINE…
set_for_map() { block multipaths "$(block multipath "wwid $(lio_wwid "$1")" "$2")" >>$conf; } # VOLUME LINE
name_of() { dmsetup info -c --noheadings -o name -u "mpath-$(lio_wwid "$1")" 2>/dev/null; } # VOLUME
reported() { nap 60; ctl status --json | jq -r '[.problems[].what] | join(" ")'; }
warns() { # NAME PATTERN COMMAND…: the command succeeds with that warning
	"${@:3}" 2>"$work/warnings"
	equals "$1" "$? $(grep -cE "warning: .*$2" "$work/warnings")" "0 1"
}
# shellcheck disable=SC2091 # it runs the command of the drop-in
start_iscsid_drop_in() { $(sed -n 's/^ExecStartPost=-+//p' "$PATHD_SOURCE/packaging/iscsid-edits.conf"); }
node_name() { ctl node show --json | jq -r .name; }
attribute() { cat /sys/class/iscsi_session/session*/$1 | sort -u | xargs; } # PATTERN

network 2
start_udev
for disk in a1 a2 a3; do lio_disk $disk 16; done
lio_target "$iqn" 2 a1 a2 a3
start_originals < <(block blacklist "wwid $(lio_wwid a2)"; block defaults 'remove_retries 3')
printf '/%s/\n' "$(lio_wwid a1)" "$(lio_wwid a2)" >>/etc/multipath/wwids
PEER=debian check "iscsid logs in" log_in 2
iscsiadm -m node -o update -n node.startup -v automatic
for retired in 10.0.1.{8,9}; do iscsiadm -m discoverydb -t st -p $retired -o new >&2; done
check "multipathd creates a map" wait_map 2 20 || exit
settle
check "the import succeeds" ctl import || exit

# ---- without pathd-compat ----

check "an imported portal can be removed" ctl portal remove 10.0.1.8
check "an imported portal can be changed" ctl portal add 10.0.1.2 --from i1
"$scenario_build/tools/iscsiadm" -m discoverydb -t st -p 10.0.1.9 -o delete
ctl reload >&2
check_json "iscsiadm removes one too, and a reload keeps the others" 0 '[.portals[].name] | sort == ["10.0.1.2:3260", "10.0.2.2:3260"]' ctl portal list

equals "a LUN that the wwids file does not list has no map" "$(name_of a3)" ""
echo "/$(lio_wwid a3)/" >>/etc/multipath/wwids
equals "a new line in that file is applied" "$(reported)$(name_of a3)" "$(lio_wwid a3)"

mkdir -p /etc/multipath/conf.d
block blacklist_exceptions "wwid $(lio_wwid a2)" >/etc/multipath/conf.d/new.conf
systemctl restart pathd.service
equals "a restart of pathd does not apply a new drop-in file" "$(reported)$(name_of a2)" ""

# ---- with pathd-compat ----

check "pathd-compat is installed" install_compat || exit
equals "the start of multipathd applies the edit" "$(reported)$(name_of a2)" "$(lio_wwid a2)"
mv /usr/sbin/multipath.original "$work" # the saved table of products remains
generated=$(stat -c %i /etc/pathd/conf.d/00-import.conf)
echo '# a comment' >>$conf
equals "a comment causes no conversion" "$(multipathd reconfigure) $(stat -c %i /etc/pathd/conf.d/00-import.conf)" "ok $generated"

exec {user}<"/dev/mapper/$(name_of a1)"
set_for_map a1 'alias first' && set_for_map a2 'alias second'
check "reconfigure succeeds with a new alias for an open map" multipathd reconfigure
equals "only the closed map is renamed" "$(reported)$(name_of a1) $(name_of a2)" "$(lio_wwid a1) second"
exec {user}<&-
check "reconfigure succeeds after the last close" multipathd reconfigure
equals "the map is renamed" "$(reported)$(name_of a1)" first

cp $conf "$work/good.conf"
undo() { cp "$work/good.conf" $conf; }
exec {user}</dev/mapper/first
block blacklist "wwid $(lio_wwid a1)" >>$conf
warns "multipath -r warns about a blacklisted map that is open" "use = no.*in use" multipath -r
undo && block blacklist "wwid ^$(lio_wwid a1)" >>$conf
warns "it also warns about a pattern" "blacklist: wwid.*in use" multipath -r
undo && block blacklist "wwid ^$(lio_wwid a3)" >>$conf
check "a pattern for a closed map is applied" multipath -r
equals "only that map is removed" "$(reported)$(name_of a3)$(name_of a1)" first
undo && multipathd reconfigure >&2
block blacklist 'devnode "^sd[a-z0-9]+"' >>$conf
warns "a blacklist of all disks causes a warning while a map is open" "devnode.*unused LUNs" multipath -r
equals "the closed maps are removed" "$(reported)$(name_of a3)$(name_of a2)$(name_of a1)" first
exec {user}<&-
multipathd reconfigure >&2
equals "the next reconfigure removes the last map after its close" "$(reported)$(name_of a1)" ""
undo && multipathd reconfigure >&2
equals "the maps return without that blacklist" "$(reported)$(name_of a1) $(name_of a2)" "first second"
undo && echo 'defaults }' >>$conf
warns "a syntax error is a warning with its line" "defaults \}. \($conf:[0-9]+" multipath -r
undo && ctl map set first --no-path queue && set_for_map a1 'no_path_retry 3'
warns "an edit does not override a command" "no-path = .*pathctl command" multipath -r
undo && printf '[map]\nmax-transfer = 64KiB\n' >/etc/pathd/pathd.conf && set_for_map a1 'max_sectors_kb 128'
warns "an edit does not override pathd.conf" "own value" multipath -r
equals "the map keeps those settings" "$(map_field first no_path) $(grep -c 128KiB /etc/pathd/conf.d/00-import.conf)" "queue 0"
undo && block defaults 'ghost_delay 5' >>$conf && set_for_map a2 'no_path_retry queue'
warns "an option that pathd lacks is a warning" ghost_delay multipath -r
equals "the other option is applied" "$(map_field second no_path)" queue
undo
check "reconfigure succeeds after that edit is undone" multipathd reconfigure
equals "the applied option is undone too" "$(map_field second no_path)" timeout
block defaults 'ghost_delay 5' >>$conf
set_for_map a3 'alias third'
check "reconfigure succeeds with such an option" multipathd reconfigure
equals "no problem remains" "$(reported)$(name_of a3)" third
cp $conf "$work/good.conf"
echo 'invalid line' >/etc/pathd/pathd.conf && set_for_map a3 'alias fourth'
warns "multipath -r warns if pathd rejects the reload" "not in effect" multipath -r
: >/etc/pathd/pathd.conf
ctl reload >&2
equals "the status reports the failed conversion" "$(reported)" multipath.conf
equals "the next reconfigure applies that edit" "$(multipathd reconfigure) $(name_of a3)$(reported)" "ok fourth"

block defaults 'user_friendly_names yes' >$conf
printf '%s\n' "mpatha $(lio_wwid a1)" "mpathb $(lio_wwid a3)" >/etc/multipath/bindings
equals "the bindings name the maps" "$(multipathd reconfigure) $(name_of a1) $(name_of a3)" "ok mpatha mpathb"
printf '%s\n' "mpatha $(lio_wwid a3)" "mpathb $(lio_wwid a1)" >/etc/multipath/bindings
equals "the bindings of another node swap the names" "$(multipathd reconfigure) $(name_of a1) $(name_of a3)" "ok mpathb mpatha"
: >/etc/multipath/bindings && multipathd reconfigure >&2
cp /etc/machine-id "$work" && echo 0123456789abcdef0123456789abcdef >/etc/machine-id
ctl map rename mpathb mpath7 >&2 && ctl map rename mpatha mpath8 >&2 && nap 2
check "pathd's own lines do not prevent a rename" eval 'multipathd reconfigure && ctl map rename mpath8 mpath9' && nap 2
cp /etc/multipath/bindings "$work/bindings"
echo fedcba9876543210fedcba9876543210 >/etc/machine-id # the same LUNs on a second node
ctl map rename mpath7 mpath0 >&2 && ctl map rename mpath9 mpath7 >&2 && nap 2
cp "$work/bindings" /etc/multipath/bindings
equals "the bindings of a node with pathd apply too" "$(multipathd reconfigure) $(name_of a1) $(name_of a3)" "ok mpath7 mpath9"
: >/etc/multipath/bindings && multipathd reconfigure >&2
ctl map rename mpath7 mpath5 >&2 && ctl map rename mpath9 mpath6 >&2 && nap 2
cp /etc/multipath/bindings "$work/bindings"
echo clone >/etc/hostname
ctl map rename mpath5 mpath0 >&2 && ctl map rename mpath6 mpath5 >&2 && nap 2
cp "$work/bindings" /etc/multipath/bindings
equals "so do those of a clone with the same machine ID" "$(multipathd reconfigure) $(name_of a1) $(name_of a3)" "ok mpath5 mpath6"
printf '%s # added by pathd\n' "mpath6 $(lio_wwid a1)" "mpath5 $(lio_wwid a3)" >/etc/multipath/bindings
equals "so do those of a node with 0.5.0" "$(multipathd reconfigure) $(name_of a1) $(name_of a3)" "ok mpath6 mpath5"
mv /etc/multipath/bindings "$work/bindings" && multipathd reconfigure >&2 && cp "$work/bindings" /etc/multipath/bindings
cp "$work/machine-id" /etc && systemctl restart pathd.service && nap 5
check "the lines that 0.5.0 has added on this host do not prevent a rename" eval 'multipathd reconfigure && ctl map rename mpath6 mpath7'
block devices "$(block device 'vendor OTHER' 'product .*' 'user_friendly_names no')" >>$conf
echo "mpathc $(lio_wwid a1)" >/etc/multipath/bindings
warns "a binding that may not apply is reported" "mpathc.*set an alias" multipath -r
block defaults 'user_friendly_names yes' >$conf
echo "mpatha $(lio_wwid a3)" >/etc/multipath/bindings && multipathd reconfigure >&2
: >/etc/multipath/bindings

printf '%s\n' '[claim]' 'exclude = "LIO-ORG/*" # the backup array' >"$work/excluding.conf"
refused "--check-config names an exclude that applies to a map" 'exclude = LIO-ORG/\*. applies to the existing map mpatha' 0 \
	"$scenario_build/pathd/pathd" --check-config --config "$work/excluding.conf"
for guide in ceph hpe pure dell netapp ovirt; do
	(. "$kernel_lib/long/migration/configurations" && configure_$guide) >$conf
	check "the file that $guide recommends is converted" ctl import --edited $conf
done
undo && multipathd reconfigure >&2
equals "the maps return with the previous file" "$(reported)$(name_of a1)" first

# ---- the initiator name ----

echo "InitiatorName=$new_name" >$name_file
refused "the name does not change while sessions use it" "log out" 1 ctl import --edited $name_file
check "a key is registered" "$scenario_build/tools/pathd-mpathpersist" -o -G -S 1 /dev/mapper/first
refused "nor does the name change while the node has a key" "reservation keys" 1 ctl import --edited $name_file
check "the key is unregistered" "$scenario_build/tools/pathd-mpathpersist" -o -G -K 1 -S 0 /dev/mapper/first
iscsiadm -m node -o update -n node.startup -v manual
check "the logout succeeds" iscsiadm -m node --logout
for k in 1 2; do
	lio_set $k attrib/generate_node_acls 0 && lio_set $k attrib/cache_dynamic_acls 0
	mkdir "$(lio_tpg $k)/acls/$new_name"
	fault disabled on $k && fault disabled off $k
done
iscsiadm -m node --login >&2 && iscsiadm -m node --logout >&2 # this deletes LIO's generated entry
refused "an unauthorized login exits with 24, and names the file" $name_file 24 iscsiadm -m node --login
check "the drop-in of iscsid.service applies the name" start_iscsid_drop_in
check "the login succeeds" iscsiadm -m node --login
equals "it has the new name" "$(attribute initiatorname)" $new_name

# ---- a host that was never migrated ----

iscsiadm -m node --logout >&2
iscsiadm -m node -o delete
systemctl stop multipathd.service pathd.service
rm -r /etc/pathd/{import,pathd.conf,conf.d/00-{import,built-in}.conf} /var/lib/pathd $conf /etc/multipath/{conf.d,bindings}
mv "$work/multipath.original" /usr/sbin/
systemctl start pathd.service && systemctl start multipathd.service
ctl node set --name $new_name-by-command >&2 && start_iscsid_drop_in
equals "an unchanged file does not undo a command" "$(node_name)" $new_name-by-command
echo "InitiatorName=$new_name-edited" >$name_file && start_iscsid_drop_in
equals "a new name in the file replaces a stored name" "$(node_name)" $new_name-edited
ctl node set --name $new_name >&2 && start_iscsid_drop_in
equals "that file does not undo the next command" "$(node_name)" $new_name

settings() { grep -h = /etc/pathd/conf.d/00-{import,built-in}.conf | sort | xargs; }
block defaults 'user_friendly_names yes' 'fast_io_fail_tmo 10' >$conf
check "a new multipath.conf is applied" multipathd reconfigure
equals "no default of multipath-tools comes with it" "$(settings)" "fast-io-fail-tmo = 10s name-prefix = mpath"
rm $conf
equals "its removal is applied too" "$(multipathd reconfigure)$(settings)" ok

sed -i -e 's/^\(node.session.timeo.replacement_timeout\).*/\1 = 600 # the NAS needs minutes to restart/' \
	-e 's/^\(node.session.queue_depth\).*/\1 = 64 # was 32/' /etc/iscsi/iscsid.conf
lio_disk b1 16 && lio_target "$iqn-b" 2 b1
iscsiadm -m discovery -t st -p 10.0.1.2 >&2 && iscsiadm -m node -T "$iqn-b" -p 10.0.1.2 --login >&2
nap 3
equals "a number in iscsid.conf applies in spite of a comment" "$(attribute recovery_tmo) $(cat /sys/block/sd*/device/queue_depth)" "600 64"

iscsiadm -m node -T "$iqn-b" -p 10.0.2.2 --login >&2
block blacklist_exceptions 'property "(SCSI_IDENT_|ID_WWN)"' >$conf && set_for_map b1 'alias data'
check "reconfigure succeeds with the file of a storage driver" multipathd reconfigure
check "a later multipath -r succeeds" multipath -r
equals "the alias applies, and no problem is reported" "$(reported)$(name_of b1)" data
systemctl stop multipathd.service pathd.service
