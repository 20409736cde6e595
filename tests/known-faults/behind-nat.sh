#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Situation: the target runs in a container or behind port forwarding. Discovery at the public address
# works, but SendTargets returns the container's address, which is unreachable.
# Right result: the login falls back to the discovery address, or its error message contains that
# address.
. "$(dirname "$0")/lib/host.sh"
fails_today login=1

setup ip -batch - <<'IP'
link add near type veth peer name far
link set near up
link set far up
address add 192.0.2.1/24 dev near
neighbour add 192.0.2.254 lladdr 02:00:00:00:00:09 dev near
route add default via 192.0.2.254
address add 198.51.100.7/32 dev lo
IP
start_model 198.51.100.7:3260 <<'PY'
class Case(Target):
    def addresses(self, link):
        return ["172.17.0.2:3260,1"]
PY
start_pathd
setup ctl portal add 198.51.100.7
ctl login "$iqn" >"$work/login.out" 2>&1
status=$?
cat "$work/login.out"
grep -qF 198.51.100.7 "$work/login.out" || expect login $status 0
finish
