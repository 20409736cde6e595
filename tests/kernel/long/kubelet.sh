#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A real kubelet attaches, mounts and detaches iSCSI volumes with its own plugin, while pods write to them.
# Usage: kubelet.sh compat|iscsid
#   compat   pathd logs in, and the kubelet runs the commands of pathd-compat
#   iscsid   pathd has replaced only multipathd, and the kubelet runs the original commands
kernel_memory=1200 kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs iscsid multipathd debugfs e2fsck
. "$kernel_lib/kubelet.sh"
. "$kernel_lib/services.sh"
mode=$1

# The pod counts in the file "count" of its volume, and stops at the first I/O error.
writer='for n in $(seq 100000); do echo $n >new; sync new; mv new count; sync .; sleep 1; done'
create_pod() { # NAME LUN [FURTHER-FIELD-OF-THE-VOLUME]
	cat >"$work/pod" <<-YAML
		apiVersion: v1
		kind: Pod
		metadata: {name: $1}
		spec:
		  hostNetwork: true
		  restartPolicy: Never
		  terminationGracePeriodSeconds: 1
		  containers:
		  - name: writer
		    image: $pod_image
		    imagePullPolicy: Never
		    workingDir: /data
		    volumeMounts: [{name: $1, mountPath: /data}]
		    command: [/bin/busybox, sh, -ec, "$writer"]
		  volumes:
		  - name: $1
		    iscsi:
		      iqn: $iqn
		      lun: $2
		      fsType: ext4
		      targetPortal: 10.0.1.2:3260
		      portals: [10.0.2.2:3260]
		      ${3:-}
	YAML
	mv "$work/pod" "$pods/$1.yaml"
}
volume_directory() { compgen -G "/var/lib/kubelet/pods/*/volumes/kubernetes.io~iscsi/$1"; } # POD
declare -A counted=()
has_counted_to() { # POD NUMBER
	counted[$1]=$(cat "$(volume_directory "$1")/count") && [ "${counted[$1]}" -ge "$2" ] && return
	nap 1
	return 1
}
keeps_writing() { wait_until 30 has_counted_to "$1" 1 && wait_until 10 has_counted_to "$1" $((counted[$1] + 3)); } # POD
map_of() { dmsetup info -c --noheadings -o name -u "mpath-$(lio_wwid "$1")"; } # POD
mounts_its_map() { # POD
	test "$(findmnt -n -o SOURCE "$(volume_directory "$1")")" -ef "/dev/mapper/$(map_of "$1")" &&
		has_active "$(map_of "$1")" 2
}
is_detached() { # POD LUN
	! map_of "$1" && ! compgen -G "/sys/class/scsi_disk/*:$2" && return
	nap 1
	return 1
}
has_no_session() { [ -z "$(kernel_sessions)" ]; }
target_has_the_writes() { # POD
	e2fsck -fn "/tmp/$1.img" && [ "$(debugfs -R 'cat count' "/tmp/$1.img")" -ge "${counted[$1]}" ]
}
check_attach() { # POD
	check "$1: the pod writes to its volume" keeps_writing "$1" || exit
	check "$1: the volume is a map with two paths" mounts_its_map "$1"
}
check_detach() { # POD LUN
	rm "$pods/$1.yaml"
	check "$1: the map and the disks are removed with the pod" wait_until 30 is_detached "$1" "$2" || exit
	intact check "$1: the target has a clean file system with the pod's writes" target_has_the_writes "$1"
}
check_status() { check "$1: the status is ok" wait_until 20 ctl status --check; } # PREFIX

network 2
start_udev
for volume in first second named; do lio_disk $volume 32; done
lio_target "$iqn" 2 first second named
start_originals <<<$'defaults {\nfind_multipaths yes\n}'
case $mode in
compat) check "the import succeeds" ctl import && install_compat >&2 && transport=iscsi ;;
iscsid) check "the import succeeds" ctl import --keep-iscsid && transport=tcp ;;
*) false ;;
esac || exit
check "the kubelet starts" start_kubelet || exit

create_pod first 0
check_attach first
check_json "the sessions belong to the expected daemon" 0 "[.sessions[].transport] == [\"$transport\", \"$transport\"]" \
	ctl session list
check_status first

fault black on 1
check "a lost path fails" wait_until 10 has_active "$(map_of first)" 1
check "the pod writes on the other path" keeps_writing first
fault black off 1
check "the path is reinstated" wait_until 20 has_active "$(map_of first)" 2

create_pod second 1
check_attach second
check_detach second 1
check "the first pod still writes" keeps_writing first
check_status second

fault black on 2
check "a path is lost before the detach" wait_until 10 has_active "$(map_of first)" 1
check_detach first 0
check "the kubelet logs out of both sessions" wait_until 30 has_no_session
fault black off 2
check_status "without volumes"

initiator=iqn.2026-01.org.example:pod
create_pod named 2 "initiatorName: \"$initiator\""
check_attach named
equals "named: the sessions use the volume's initiator name" \
	"$(sort -u /sys/class/iscsi_session/session*/initiatorname)" "$initiator"
check_detach named 2
check "named: the kubelet logs out" wait_until 30 has_no_session
check_status named
log_on_failure
