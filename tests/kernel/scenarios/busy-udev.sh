#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# udev is far behind, as on a host that attaches many volumes. A login succeeds only if its device exists.
# The same host then tests a target without LUNs, the rescan of a plain disk, and disabling an interface.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"

login=(ctl login "$iqn" --no-discovery --portal 10.0.1.2 --portal 10.0.2.2)

network 2
load_modules sd_mod dm-mod
start_udev
lio_disk a1 16
lio_target "$iqn" 2 a1
start_pathd - <<<$'[claim]\nfind-multipaths = yes'

udevadm control --stop-exec-queue
{ sleep 30; udevadm control --start-exec-queue; } &
check "a login waits 30 s for udev" "${login[@]}"
check "its device exists" test -b /dev/mapper/mpath0
settle
check "logout succeeds" ctl logout "$iqn"
settle

udevadm control --stop-exec-queue
fails_with "a login fails if udev does not catch up" device-not-ready "${login[@]}"
udevadm control --start-exec-queue
check "the device appears later" wait_until 30 test -b /dev/mapper/mpath0
settle
check "the second logout succeeds" ctl logout "$iqn"
settle

udevadm control --stop-exec-queue
{ sleep 5; fault refuse on 1; fault refuse on 2; fault reset on 1; fault reset on 2; } &
fails_with "a login fails if all paths fail before the device exists" "device-not-ready:none of its paths" "${login[@]}"
for k in 1 2; do fault refuse off $k; fault reset off $k; done
udevadm control --start-exec-queue
check "the login succeeds when it is repeated after the outage" wait_until 60 "${login[@]}"
check "the device then exists" test -b /dev/mapper/mpath0
check "a login prints its device" grep -x "/dev/mapper/mpath0: 16.0 MiB, LUN 0 of $iqn" <("${login[@]}")

lio_target "$iqn-empty" 1
refused "a login reports a target without LUNs" "presents no LUN" 0 ctl login "$iqn-empty" --no-discovery --portal 10.0.1.2

lio_disk plain 16 loop
lio_lun 1 0 plain
refused "a rescan prints a new plain disk" "^/dev/sd.: 16.0 MiB" 0 ctl rescan "$iqn-empty"
plain=$(ctl rescan "$iqn-empty" --json | jq -r '.devices[0].node')
lio_resize plain 24
check "a rescan of the resized plain disk succeeds" ctl rescan "$iqn-empty"
equals "the plain disk has its new size when the rescan returns" "$(blockdev --getsize64 "$plain")" $((24 << 20))

# ---- maintenance of a switch ----

fails_with "a plain disk prevents disabling its interface" "last-path:$plain" ctl path fail i1
check "the refusal changes nothing" has_active mpath0 2
check "the other interface can be disabled" ctl path fail i2
check "the map has one active path" wait_until 10 has_active mpath0 1
check "the status reports the disabled path" has_problem path-disabled
check "the plain disk is logged out" ctl logout "$iqn-empty"
fails_with "the last portal of the map cannot be disabled" last-path:mpath0 ctl path fail 10.0.1.2
end_pathd
start_pathd
check "the path stays disabled after a restart" wait_until 30 has_problem path-disabled
fault black on 2
fails_with "reinstating an interface fails while its switch is down" "path-not-ready:10.0.2.2" ctl path reinstate i2
fails_with "so does reinstating its path" "path-not-ready:of map mpath0" ctl path reinstate 10.0.2.2/0
fault black off 2
check "the path has stayed enabled" wait_until 30 has_active mpath0 2
ctl path fail i2 >&2
fault black on 2
wait_until 30 has_problem timed-out
{ sleep 5; fault black off 2; } &
check_json "reinstating the portal waits for its login" 0 '.changed == 1' ctl path reinstate 10.0.2.2:3260
check "both paths are active when it returns" has_active mpath0 2
check "--force disables the paths of the whole target" ctl path fail "$iqn" --force
check "no path is active" wait_until 10 has_active mpath0 0
check "the interfaces are reinstated" eval 'ctl path reinstate i1 && ctl path reinstate i2'
check "all paths are active" has_active mpath0 2
