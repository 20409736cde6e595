#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: the only path to LIO drops large frames. Logins and path checks are small and succeed.
# no-path-timeout is 10 s. The argument is the data plane: kernel or engine.
# Right result: a write succeeds or fails within 30 s.
. "$(dirname "$0")/lib/guest.sh"
fails_today write=timeout

network 1
start_udev
lio_disk one 64
lio_target "$iqn" 1 one
attach_lun "${1:-kernel}" 1
load_modules xt_length
rule=(INPUT -m length --length 1401:65535 -j DROP)
setup in_target iptables-legacy -A "${rule[@]}"
io 30 "write 0 64k"
expect write "$result" 'ok|error'
setup in_target iptables-legacy -D "${rule[@]}"
finish
