#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The original multipath runs after `pathctl import --keep-iscsid`. Maps must keep their names and their queueing.
[ "${KERNEL:-}" = qemu ] || kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/services.sh"
needs iscsid multipathd

name_of() { dmsetup info -c --noheadings -o name -u "mpath-$(lio_wwid "$1")" 2>/dev/null; } # VOLUME
names() { echo "$(name_of old) $(name_of aliased) $(name_of new)"; }
bindings() { sed 's/#.*//' /etc/multipath/bindings | grep -F "$(lio_wwid "$1")" | cut -d' ' -f1 | xargs; } # VOLUME
queues() { [[ $(dmsetup table "$1") == *queue_if_no_path* ]]; } # MAP
is_healthy() { has_active "$1" 2 && queues "$1" && ctl status --check; } # MAP
outage() { fault refuse "$1" 1 && fault refuse "$1" 2; } # on|off
start_read() { dd if="/dev/mapper/$1" of=/dev/null bs=4k count=1 iflag=direct >&2 & reader=$!; } # MAP

network 2
start_udev
for disk in old aliased new bound; do lio_disk $disk 16; done
lio_target "$iqn" 2 old aliased
start_originals >&2 <<-CONF
	defaults {
		find_multipaths yes
		user_friendly_names yes
	}
	overrides {
		no_path_retry queue
	}
	devices {
		device {
			vendor "LIO-ORG"
			product ".*"
			hardware_handler "0"
		}
	}
	multipaths {
		multipath {
			wwid $(lio_wwid aliased)
			alias logs
		}
	}
CONF
PEER=debian log_in 2 >&2
check "multipathd creates the maps" wait_until 30 eval 'has_active mpatha 2 && has_active logs 2' || exit
settle
check "the import succeeds" ctl import --keep-iscsid || exit
for k in 1 2; do lio_lun $k 2 new; done
iscsiadm -m session --rescan >&2
check "pathd names the map of a new LUN" wait_until 20 is_healthy mpath0 || exit

# ---- names ----

exec {user}</dev/mapper/mpath0
multipath -r >&2
equals "multipath -r renames no map" "$(names)" "mpatha logs mpath0" || exit
exec {user}<&-
check "multipath.conf is converted again" ctl import --edited /etc/multipath.conf
check "a command can still rename the map" ctl map rename mpath0 data
wait_until 20 is_healthy data
settle
multipath -F >&2
multipath >&2
equals "multipath -F and multipath create the maps under the same names" "$(names)" "mpatha logs data"
check "pathd manages them" wait_until 20 eval 'is_healthy mpatha && is_healthy logs && is_healthy data' || exit
equals "each map without an alias has one binding" "$(bindings old),$(bindings aliased),$(bindings new)" mpatha,,data

# ---- queueing ----

multipath -r >&2
check "pathd restores the queueing after multipath -r" wait_until 20 queues data
multipath -r >&2
check "multipath -r turns it off again" eval '! queues data'
outage on
start_read mpatha # makes the connections fail, while the other map is idle
nap 2
check "the queueing is restored before recovery_tmo expires" queues data
nap 4
start_read data
nap 30
outage off
wait $reader
equals "a read waits during that outage" $? 0
wait_until 30 is_healthy data

outage on
wait_until 20 has_active data 0
start_read data
nap 1
dmsetup message data 0 fail_if_no_path
wait $reader
equals "fail_if_no_path in an outage fails the read" $? 1
nap 30
check "pathd leaves the queueing off in that outage" eval '! queues data'
outage off
check "the map queues again when a path returns" wait_until 30 eval 'is_healthy mpatha && is_healthy data'

# ---- a binding that was not imported ----

printf 'mpathz %s' "$(lio_wwid bound)" >>/etc/multipath/bindings # without a newline
for k in 1 2; do lio_lun $k 3 bound; done
iscsiadm -m session --rescan >&2
wait_until 20 is_healthy mpath1
equals "a new map does not replace multipath's line" "$(bindings bound)" mpathz
ctl map rename mpath1 backup >&2
check "a rename replaces it" wait_until 5 eval '[ "$(bindings bound)" = backup ]'

# ---- the revert ----

check "the revert succeeds" ctl import --revert
rm /etc/multipath/conf.d/pathd-names.conf
multipathd reconfigure all >&2
nap 5
equals "the bindings alone keep the names under multipathd" "$(names)" "mpatha logs data"
log_on_failure
systemctl stop multipathd.service iscsid.service
