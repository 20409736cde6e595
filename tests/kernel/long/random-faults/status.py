# SPDX-License-Identifier: LGPL-2.1-or-later
"""Fails if pathd's maps and paths differ from those of device-mapper. Usage: status.py PATHCTL"""

import json
import os
import re
import subprocess
import sys


def query(*words):
    return json.loads(subprocess.check_output([sys.argv[1], *words, "--json"]))


def active_disks():
    """Returns the names of the active disks of each map."""
    status = subprocess.check_output(["dmsetup", "status", "--target", "multipath"], text=True)
    return {
        line.split(":")[0]: {
            os.path.basename(os.readlink(f"/sys/dev/block/{device}"))
            for device in re.findall(r"(\d+:\d+) A", line)
        }
        for line in status.splitlines()
    }


kernel, paths = active_disks(), query("path", "list")["paths"]
problems = query("status")["problems"]
failing = {name for each in problems if each.get("io") == "fails" for name in each["maps"]}
for each in query("map", "list")["maps"]:
    name, state = each["name"], each["state"]
    own = [path for path in paths if path.get("map") == name]
    standby = {path["device"] for path in own if path["state"] == "standby"}
    usable = {path["device"] for path in own if path["usable"]} - standby
    if name not in kernel and state != "new":
        sys.exit(f"{name} is {state}, but has no device")
    if usable != kernel.get(name, set()) - standby:
        sys.exit(f"{name}: usable in pathd: {sorted(usable)}; active in the kernel: {sorted(kernel[name])}")
    if state == "ok" and len(usable | standby) != each["paths"]:
        sys.exit(f"{name} is ok with {len(usable | standby)} of {each['paths']} paths")
    if state == "failing" and name in failing:  # it may have usable paths, for example if it is full
        continue
    if (state in ("ok", "degraded")) != bool(usable):
        sys.exit(f"{name} is {state} with {len(usable)} usable paths")
