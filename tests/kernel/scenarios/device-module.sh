#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The example of docs/howto/device-module.md repairs an array, and a module selects a path selector of the kernel.
[ -n "${KERNEL_SUITE:-}" ] || kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
needs jq
target=$PATHD_SOURCE/tests/targets/scripted/scripted-target
module=$work/devices.d/acme.conf

scripted() { "$target" --send "$work/scripted" "$@" >&2 || exit; }
install_module() { # [LINE]
	{ sed -n '/^```ini/,/^```$/{//!p}' "$PATHD_SOURCE/docs/howto/device-module.md"; echo "${1:-}"; } >"$module"
	ctl reload
}
states_are() { [ "$(ctl path list --json | jq -r '.paths | sort_by(.lun, .portal) | map(.state) | join(" ")' | tee /dev/stderr)" = "$1" ]; } # STATES
problems() { ctl status --json | jq -r '[.problems[] | .cause // .event] | unique | join(" ")'; }
problems_are() { [ "$(problems | tee /dev/stderr)" = "$1" ]; } # EVENTS
writes() { dd if=/dev/zero of="/dev/mapper/${1:-mpath0}" bs=4k count=1 oflag=direct conv=nocreat status=none; } # [MAP]
uses() { dmsetup table mpath0 | tee /dev/stderr | grep -q " $1 "; } # SELECTOR

network 2
start_udev
spawn scripted.log nsenter --net=/run/netns/tgt "$target" --name "$iqn" --control "$work/scripted" \
	--port 10.0.1.2:3260 --port 10.0.2.2:3260 --tag-per-portal --lun 0=first,1048576 --lun 1=second,1048576
check "the target starts" wait_until 60 test -S "$work/scripted" || exit
for lun in 0 1; do scripted vendor $lun ACME && scripted product $lun Vault9; done
scripted portal 10.0.2.2 passive '[9, 128, 1]'
start_pathd
log_in 2 --persistent >&2
nap 65
check "without the module, the status reports the sense code" grep -i "9/80/01" <(ctl status --json | tee /dev/stderr)

mkdir "$work/devices.d"
refused "a reload rejects an invalid module" 'devices.d/acme.conf:4' 1 install_module 'sense = 3/11/00 ok'
check "a reload applies the module" install_module
check "map show names the file" grep -E 'module +devices.d/acme.conf' <(ctl map show mpath0)
equals "the map has the module's timer" "$(map_field mpath0 no_path_timeout_ms)" 300000
check "the passive paths become standby paths" wait_until 90 states_are "up standby up standby"
check "no problem remains" wait_until 30 problems_are ""
scripted portal 10.0.1.2 passive '[9, 128, 1]' && scripted portal 10.0.2.2 passive '[]'
check "a write succeeds after a takeover" writes
check "the paths have changed roles" wait_until 90 states_are "standby up standby up"
scripted portal 10.0.1.2 passive '[]'
check "all paths become active" wait_until 90 states_are "up up up up"

# ---- path selectors ----

install_module 'path-selector = service-time' >&2
check "the table has the module's selector" wait_until 10 uses service-time
equals "the map shows it" "$(map_field mpath0 path_selector)" "service-time 0"
ctl policy set mpath0 round-robin >&2
check "a policy command overrides it" wait_until 10 uses round-robin
ctl policy set mpath0 default >&2
if [ -n "${KERNEL_SUITE:-}" ]; then # User-Mode Linux lacks this selector
	for weight in 900 800; do
		install_module "path-selector = historical-service-time $weight 2" >&2
		check "the kernel gets the arguments $weight 2" wait_until 20 uses "historical-service-time 2 $weight 2"
	done
	check "a write succeeds with that selector" writes
fi
nap 5 && settle
uevents=$(</sys/kernel/uevent_seqnum)
nap 10
equals "pathd does not load the table again" "$(</sys/kernel/uevent_seqnum)" "$uevents"

install_module 'path-selector = no-such-selector' >&2
check "a missing selector is a problem" wait_until 20 problems_are selector-refused
check "the map uses its policy's selector" wait_until 10 uses queue-length
equals "the map does not show the missing one" "$(map_field mpath0 path_selector)" null
scripted add 2 third 1048576 && scripted vendor 2 ACME && scripted product 2 Vault9
ctl rescan --all >&2
check "a new LUN still gets a map" wait_until 30 writes mpath2
install_module >&2
check "the problem ends when the line is removed" wait_until 20 problems_are ""

# ---- a vendor's module, and a start with an invalid one ----

end_pathd
image=$work/image vendors=$work/image/usr/lib/pathd/devices.d
mkdir -p "$image/etc/pathd" "$vendors" && : >"$image/etc/pathd/pathd.conf"
echo '[daemon]' | tee "$vendors/acme.conf" >"$module"
check "the configuration check reads the vendors' directory" grep 'only .device. sections, /usr/lib/pathd/devices.d/acme.conf:1' \
	<("$scenario_build/pathd/pathd" --config "$image/etc/pathd/pathd.conf" --check-config 2>&1)
start_pathd
check "a start skips the invalid module, and the status reports it" wait_until 30 has_problem configuration-invalid devices.d/acme.conf:1
