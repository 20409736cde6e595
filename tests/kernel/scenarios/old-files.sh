#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# After a migration, an edit of a file of open-iscsi or multipath-tools is applied or reported.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/services.sh"
needs jq python3
conf=/etc/multipath.conf name_file=/etc/iscsi/initiatorname.iscsi new_name=iqn.2026-01.org.example:web1

block() { printf '%s\n' "$1 {" "${@:2}" '}'; } # NAME LINE…
set_for_map() { block multipaths "$(block multipath "wwid $(lio_wwid "$1")" "$2")" >>$conf; } # VOLUME LINE
name_of() { dmsetup info -c --noheadings -o name -u "mpath-$(lio_wwid "$1")" 2>/dev/null; } # VOLUME
reported() { nap 60; ctl status --json | jq -r '[.problems[].what] | join(" ")'; }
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

echo '# a comment' | tee -a $conf $name_file >>/etc/iscsi/iscsid.conf
equals "a comment is no edit" "$(reported)" ""
echo 'node.session.queue_depth = 8' >>/etc/iscsi/iscsid.conf
equals "an edit of iscsid.conf is reported" "$(reported)" /etc/iscsi/iscsid.conf
# Members of the group pathd can call CheckOldFile. The script guesses the contents, and computes their FNV-1a digest.
check "CheckOldFile neither returns nor confirms the digest of that file" python3 - "$pathd_run/pathd.sock" <<'PYTHON'
import json, socket, sys
path, digest = "/etc/iscsi/iscsid.conf", 0
for line in open(path, "rb"):
    for byte in b"".join(line.split()) if not line.strip().startswith(b"#") else b"":
        digest = (digest ^ byte) * 0x100000001b3 % 2**64
link = socket.socket(socket.AF_UNIX)
link.connect(sys.argv[1])
link.sendall(json.dumps({"method": "org.pathd.CheckOldFile", "parameters": {"path": path, "applied": f"{digest:x}"}}).encode() + b"\0")
reply = json.loads(link.recv(65536)[:-1])["parameters"]
assert reply["edited"] and reply["digest"] != f"{digest:x}", reply
open("/tmp/digest", "w").write(f"{digest:x}")
PYTHON
refused "the command explains it" 'pathd\.conf' 1 ctl import --edited /etc/iscsi/iscsid.conf
check "--force accepts it" ctl import --edited /etc/iscsi/iscsid.conf --force
check "the guess was right" grep -qwf /tmp/digest "$pathd_state/old-files"
equals "a LUN that the wwids file does not list has no map" "$(name_of a3)" ""
echo "/$(lio_wwid a3)/" >>/etc/multipath/wwids
equals "a new line in that file is applied" "$(reported)$(name_of a3)" "$(lio_wwid a3)"

mkdir -p /etc/multipath/conf.d
block blacklist_exceptions "wwid $(lio_wwid a2)" >/etc/multipath/conf.d/new.conf
systemctl restart pathd.service
equals "a restart reports a new drop-in file, and does not apply it" "$(reported)$(name_of a2)" $conf
check "doctor names the file and the command" grep "import --edited $conf" <(ctl doctor --json)

# ---- with pathd-compat ----

check "pathd-compat is installed" install_compat || exit
equals "the start of multipathd applies the edit" "$(reported)$(name_of a2)" "$(lio_wwid a2)"
mv /usr/sbin/multipath.original "$work" # the saved table of products remains

exec {user}<"/dev/mapper/$(name_of a1)"
set_for_map a1 'alias first' && set_for_map a2 'alias second'
refused "reconfigure refuses to rename an open map" "$conf.*in use" 1 multipathd reconfigure
equals "the rest is applied, and the file is reported" "$(reported) $(name_of a1) $(name_of a2)" "$conf $(lio_wwid a1) second"
exec {user}<&-
check "reconfigure succeeds after the last close" multipathd reconfigure
equals "the map is renamed" "$(reported)$(name_of a1)" first

cp $conf "$work/good.conf"
undo() { cp "$work/good.conf" $conf; }
exec {user}</dev/mapper/first
block blacklist "wwid $(lio_wwid a1)" >>$conf
refused "multipath -r refuses to remove an open map" "$conf.*in use" 1 multipath -r
undo && block blacklist "wwid ^$(lio_wwid a1)" >>$conf
refused "so does a pattern" "$conf.*in use" 1 multipath -r
undo && block blacklist "wwid ^$(lio_wwid a3)" >>$conf
check "a pattern for a closed map is applied" multipath -r
equals "only that map is removed" "$(reported)$(name_of a3)$(name_of a1)" first
exec {user}<&-
undo && echo 'defaults }' >>$conf
refused "a syntax error is refused with its line" "$conf:[0-9]+" 1 multipathd reconfigure
undo && ctl map set first --no-path queue && set_for_map a1 'no_path_retry 3'
refused "an edit does not override a command" "$conf.*pathctl command" 1 multipathd reconfigure
undo && printf '[map]\nmax-transfer = 64KiB\n' >/etc/pathd/pathd.conf && set_for_map a1 'max_sectors_kb 128'
refused "an edit does not override pathd.conf" "$conf.*own value" 1 multipathd reconfigure
equals "the map keeps those settings" "$(map_field first no_path) $(grep -c 128KiB /etc/pathd/conf.d/00-import.conf)" "queue 0"
undo && block defaults 'ghost_delay 5' >>$conf && set_for_map a2 'no_path_retry queue'
refused "an option that pathd lacks is named" ghost_delay 1 multipathd reconfigure
equals "the other option is applied" "$(map_field second no_path)" queue
undo
check "reconfigure succeeds after that edit is undone" multipathd reconfigure
equals "the applied option is undone too" "$(map_field second no_path)" timeout
block defaults 'ghost_delay 5' >>$conf
check "--force accepts the option" ctl import --edited $conf --force
set_for_map a3 'alias third'
check "the next edit succeeds" multipathd reconfigure
equals "no problem remains" "$(reported)$(name_of a3)" third
cp $conf "$work/good.conf"
: >/etc/pathd/pathd.conf
for guide in ceph hpe pure dell netapp ovirt; do
	(. "$kernel_lib/long/migration/configurations" && configure_$guide) >$conf
	check "reconfigure accepts the file that $guide recommends" multipathd reconfigure
done
undo && ctl import --edited $conf --force >&2
equals "the maps return with the previous file" "$(reported)$(name_of a1)" first

# ---- the initiator name ----

echo "InitiatorName=$new_name" >$name_file
refused "the name does not change while sessions use it" "log out" 1 ctl import --edited $name_file
equals "the file is reported" "$(reported)" $name_file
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
check "the drop-in of iscsid.service applies the name" $(sed -n 's/^ExecStartPost=-+//p' "$PATHD_SOURCE/packaging/iscsid-edits.conf")
check "the login succeeds" iscsiadm -m node --login
equals "it has the new name" "$(attribute initiatorname)" $new_name

# ---- a host that was never migrated ----

iscsiadm -m node --logout >&2
systemctl stop multipathd.service pathd.service
rm -r /etc/pathd/{import,pathd.conf,conf.d/00-{import,built-in}.conf} /var/lib/pathd $conf /etc/multipath/{conf.d,bindings}
mv "$work/multipath.original" /usr/sbin/
systemctl start pathd.service && systemctl start multipathd.service
settings() { grep -h = /etc/pathd/conf.d/00-{import,built-in}.conf | sort | xargs; }
block defaults 'user_friendly_names yes' 'fast_io_fail_tmo 10' >$conf
check "a new multipath.conf is applied" multipathd reconfigure
equals "no default of multipath-tools comes with it" "$(settings)" "fast-io-fail-tmo = 10s name-prefix = mpath"
rm $conf
equals "its removal is applied too" "$(multipathd reconfigure)$(settings)" ok
systemctl stop multipathd.service pathd.service
