#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Follows docs/howto/many-hosts.md with default settings under verified I/O. With the argument "ansible", the
# guide's play applies the file, except for the tasks that install the package.
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/guides.sh"
needs jq fio tar
uses_ansible=${1:-}
[ -z "$uses_ansible" ] || needs ansible-playbook
map=data secret=first-secret-0001
guide_names="s/192\.0\.2\.10/10.0.1.2/; s/198\.51\.100\.10/10.0.2.2/; s,/root/,$work/,
	s,/etc/pathd /var/lib/pathd,$work/conf.d $work/array.secret $pathd_state,; s,/etc/pathd,$work,
	s,^pathd ,&--config $work/pathd.conf --run-dir $work/run --state-dir $pathd_state ,"
PATH=$scenario_build/pathd:$PATH

page_block() { awk -v start='```'"$1" '/^```/ { inside = $0 == start; next } inside' "$pages/many-hosts.md" | sed "$guide_names"; }
run_line() { # LINE
	case $1 in
	"systemctl restart pathd") end_pathd && start_pathd ;;
	"systemctl stop pathd") end_pathd ;;
	"systemctl start pathd") start_pathd ;;
	*) timeout 300 bash -c "$1" ;;
	esac
}
play() { # OPTION…: sets $changed to the number of tasks that have reported a change
	HOME=$work LC_ALL=C.UTF-8 ANSIBLE_GATHERING=explicit ANSIBLE_PIPELINING=true ANSIBLE_REMOTE_TMP=$work/ansible \
		ansible-playbook -i host1, -c local --skip-tags install -e "chap_secret=$secret data_wwid=$(lio_wwid a1)" \
		-e "ansible_python_interpreter=/usr/bin/python3 ansible_become=false" "$@" "$work/play.yml" </dev/null >"$work/play.out" 2>&1 ||
		{ tail -n 8 "$work/play.out"; return 1; }
	changed=$(grep -oP 'changed=\K\d+' "$work/play.out")
}
render() {
	(umask 077; printf %s "$secret" >"$work/array.secret")
	sed "s/{{ inventory_hostname }}/host1/; s/{{ data_wwid }}/$(lio_wwid a1)/" "$work/storage.conf.j2" >"$work/conf.d/storage.conf"
}
apply() { if [ -n "$uses_ansible" ]; then play; else render && ctl reload && ctl wait; fi; }
portals() { ctl session list --json | jq -r '[.sessions[].portal] | sort | join(" ")'; }
has_portals() { [ "$(portals)" = "$1" ]; }
preferred_portal() { ctl path list --json | jq -r '.paths[] | select(.preferred) | .portal'; }

network 2
start_udev
lio_disk a1 64
lio_target "$iqn" 2 a1
for k in 1 2; do lio_chap $k host1 $secret; done
mkdir -p "$work/conf.d" /dev/shm
page_block ini >"$work/storage.conf.j2"
page_block yaml >"$work/play.yml"
start_pathd
check "the file builds the host" apply || exit
check "the map has its name and two paths" wait_until 10 has_active data 2 || exit
equals "the map has its policy and preferred path" "$(map_field data policy) $(preferred_portal)" "failover 10.0.2.2:3260"
check "I/O runs" eval 'traffic_iops=5 start_traffic 3000' || exit

# ---- an edit ----

if [ -n "$uses_ansible" ]; then
	check "the second run succeeds" play
	equals "the second run reports no change" "$changed" 0
fi
sed -i 's/^preferred = .*/preferred = 10.0.1.2/' "$work/storage.conf.j2"
if [ -n "$uses_ansible" ]; then
	check "check mode succeeds" play --check
	equals "check mode predicts the edit, and changes nothing" "$changed $(preferred_portal)" "1 10.0.2.2:3260"
fi
render
if [ -n "$uses_ansible" ]; then
	check "check mode succeeds with a file that is not reloaded" play --check
	equals "check mode predicts the reload" "$changed $(preferred_portal)" "1 10.0.2.2:3260"
fi
next_block many-hosts
check "the dry run names the map" block_shows "map data: settings would change"
equals "the reload applies the edit" "$(preferred_portal)" 10.0.1.2:3260

# ---- a new secret ----

secret=second-secret-002
check "the host gets the new secret" apply
for k in 1 2; do lio_chap $k host1 $secret; done
next_block many-hosts
check "both paths work with the new secret" wait_until 30 has_active data 2

# ---- the discovery address changes ----

lio_no_portal 1 10.0.1.2
ip -n tgt address del 10.0.1.2/24 dev t1
ip -n tgt address add 10.0.1.9/24 dev t1
lio_portal 1 10.0.1.9
check "the new address replaces the old one" wait_until 90 has_portals "10.0.1.9:3260 10.0.2.2:3260"
check "the map has two paths again" wait_until 30 has_active data 2
sed -i 's/10\.0\.1\.2/10.0.1.9/' "$work/storage.conf.j2"
check "the file gets the new address" apply
check "the status is ok" wait_until 30 ctl status --check

# ---- a backup, and a lost file ----

next_block many-hosts
check "the daemon has adopted the map" wait_until 30 ctl status --check
rm "$work/conf.d/storage.conf"
refused "a reload without the file keeps the sessions" "no longer in the configuration" 1 ctl reload
rm "$pathd_state"/{secret.key,pathd.db.copy}
next_block many-hosts
check "the restored host is ok" wait_until 30 ctl status --check
check_json "it matches its file" 0 '.changed == false' ctl reload
stop_traffic "no I/O has failed, and all data is verified"
check_all_blocks_ran many-hosts
