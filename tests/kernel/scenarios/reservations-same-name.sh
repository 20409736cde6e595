#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Two nodes are clones with one initiator name, and LIO confuses their registrations. A fence must not report a
# false success.
kernel_virtual_time=yes
. "$(dirname "$0")/../lib.sh" "$@"
. "$kernel_lib/reservations.sh"

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_node b 2 '[initiator]' 'name = iqn.2026-01.org.example:a'
on b attach
start_a
attach
join_disk one a b

if agent off b >&2; then
	cannot_write "node b cannot write after a successful fence" b one
else
	ok "the fence fails"
fi
end_node b
