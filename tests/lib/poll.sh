# SPDX-License-Identifier: LGPL-2.1-or-later
# choose_poll_pause BEGAN MINIMUM-MS: sets $poll_pause to the seconds that wait_until sleeps after a poll that began at
# the $EPOCHREALTIME BEGAN. Most polls start pathctl and jq. On a slow machine, a fixed pause would let them take the
# CPU from the programs that they wait for, so the pause is as long as the poll, up to 1 s.
choose_poll_pause() {
	local ms=$(((${EPOCHREALTIME/[.,]/} - ${1/[.,]/}) / 1000))
	ms=$((ms < $2 ? $2 : ms < 1000 ? ms : 1000))
	printf -v poll_pause %d.%03d $((ms / 1000)) $((ms % 1000))
}
