# SPDX-License-Identifier: LGPL-2.1-or-later
"""Record path and session states for failover.sh, and combine them with fio's results.

  watch MAP   polls every 10 ms and prints "MS path K A|F" or "MS session K STATE" for each change
  report      reads faults.log, watch.log, lat_clat.*.log and fio.json in the current directory
              and prints a line for each fault:
              sample FAULT longest=MS slow=N first=MS back=MS login=MS errors=N

  longest     the longest I/O that completed between this fault and the next
  slow        the number of those I/Os that took more than 200 ms
  first       time from the end of the fault to the first completed I/O
  back        time from the end of the fault until the (last) path was active in device-mapper
  login       time from the login of the session until the path was active
A time of 0 means that the state never changed, "-" that it was not reached.
"""

import fcntl
import glob
import json
import os
import struct
import sys
import time

DM_HEADER = 312  # struct dm_ioctl
DM_TABLE_STATUS = 0xC138FD0C
SLOW_MS = 200  # the scripted target alone takes up to 90 ms


def now_ms():
    return int(time.time() * 1000)


def path_states(control, name):
    """Return {"8:16": "A", ...} from the status line of a multipath map."""
    buffer = bytearray(4096)
    struct.pack_into("=3I2I", buffer, 0, 4, 0, 0, len(buffer), DM_HEADER)
    buffer[48:48 + len(name)] = name
    fcntl.ioctl(control, DM_TABLE_STATUS, buffer, True)
    start = struct.unpack_from("=I", buffer, 16)[0]
    words = bytes(buffer[start + 40:buffer.index(0, start + 40)]).decode().split()
    return {word: words[index + 1] for index, word in enumerate(words)
            if ":" in word and word.replace(":", "").isdigit()}


def read(path):
    try:
        with open(path) as file:
            return file.read().strip()
    except OSError:
        return "gone"


class SysfsFile:
    """A sysfs file that is read repeatedly."""

    def __init__(self, path):
        self.file = os.open(path, os.O_RDONLY)

    def read(self):
        try:
            return os.pread(self.file, 64, 0).decode().strip()
        except OSError:
            return "gone"


def portals():
    """Return the path numbers, indexed by session state file and by device number of the disks."""
    sessions, disks = {}, {}
    for directory in glob.glob("/sys/class/iscsi_session/session*"):
        number = directory.rsplit("session", 1)[1]
        address = read(f"/sys/class/iscsi_connection/connection{number}:0/persistent_address")
        path = int(address.split(".")[2])
        sessions[SysfsFile(directory + "/state")] = path
        for disk in glob.glob(f"{directory}/device/target*/*:*/block/sd*/dev"):
            disks[read(disk)] = path
    return sessions, disks


def watch(name):
    control = os.open("/dev/mapper/control", os.O_RDWR)
    sessions, disks = portals()
    seen = {}
    while True:
        states = {("session", path): file.read() for file, path in sessions.items()}
        for disk, state in path_states(control, name).items():
            if disk not in disks:
                sessions, disks = portals()
            states["path", disks.get(disk, 0)] = state
        at = now_ms()
        for key, state in states.items():
            if seen.get(key) != state:
                print(at, *key, state, flush=True)
        seen = states
        time.sleep(0.01)


def lines(file):
    return [line.split() for line in read(file).splitlines()]


def faults():
    found = []
    for at, word, *rest in lines("faults.log"):
        if word == "harmed":
            found.append({"harmed": int(at), "name": rest[0], "paths": {int(k) for k in rest[1:]}})
        else:
            found[-1]["healed"] = int(at)
    for fault, following in zip(found, found[1:] + [{"harmed": 1 << 62}]):
        fault["until"] = following["harmed"]
    return found


def last_change(events, fault, noun, state):
    """Return when the last faulted path reached the state and stayed there.

    Return 0 if the paths never left the state, and None if they did not reach it.
    """
    states, arrived = {}, 0
    for at, kind, path, now in events:
        if kind != noun or path not in fault["paths"] or at >= fault["until"]:
            continue
        if at < fault["harmed"]:
            states[path] = now
            continue
        states[path] = now
        arrived = at if all(item == state for item in states.values()) else None
    return arrived


def failed_at(events, fault):
    return next((at for at, kind, path, state in events if kind == "path" and state == "F" and
                 path in fault["paths"] and fault["harmed"] <= at < fault["until"]), None)


def report():
    latencies = []
    for file in glob.glob("lat_clat.*.log"):
        for line in open(file):
            at, took = line.split(",")[:2]
            latencies.append((int(at), int(took) / 1e6))
    latencies.sort()
    events = [(int(at), kind, int(path), " ".join(state))
              for at, kind, path, *state in lines("watch.log")]
    text = read("fio.json")
    errors = json.loads(text[text.index("{"):])["jobs"][0].get("total_err", 0)
    for fault in faults():
        took = [ms for at, ms in latencies if fault["harmed"] <= at < fault["until"]]
        after = [at for at, _ in latencies if at >= fault["healed"]]
        back = last_change(events, fault, "path", "A")
        # If the whole login fell between two polls, measure from the failure of the path.
        login = last_change(events, fault, "session", "LOGGED_IN") or failed_at(events, fault)
        values = {
            "longest": f"{max(took, default=0):.1f}",
            "slow": sum(ms > SLOW_MS for ms in took),
            "first": after[0] - fault["healed"] if after else "-",
            "back": "-" if back is None else max(back - fault["healed"], 0),
            "login": 0 if back == 0 else "-" if None in (back, login) else max(back - login, 0),
            "errors": errors,
        }
        print("sample", fault["name"], *(f"{key}={value}" for key, value in values.items()),
              flush=True)


if __name__ == "__main__":
    watch(sys.argv[2].encode()) if sys.argv[1] == "watch" else report()
