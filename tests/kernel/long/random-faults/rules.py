# SPDX-License-Identifier: LGPL-2.1-or-later
"""Checks the requests of random-faults.sh against its faults. Usage: rules.py LOG-DIRECTORY

Prints the checks of each round, and a "# round" line with its figures for compare.py.
The time limits are those of docs/design/failover.md, and apply only to pathd. All times are in
seconds.
"""

import errno
import json
import os
import sys
import time
from collections import namedtuple

PLAIN_NO_PATH = 120  # the default recovery_tmo of a disk without a map
COMMAND = 30  # the default command-timeout
DRAIN = 50  # the default drain-login-timeout on a verified target
RECOVERY = 20  # login-timeout and reconnect-max: a repaired path need not work before that
LEAVE_PATH = 10  # until new I/O avoids a path that completes nothing
KERNEL_RETRIES = 6 * COMMAND + 10  # of a request that was dispatched before that
HANG = 60  # for the comparison with the peer: a longer wait with a working path is a hang
SLACK = 3
STANDBY = 2

# How long a fault may delay a request: if another portal can confirm the write drain, and if not.
DELAYS = {
    "black": (2, 15), "black-to": (2, 15), "black-from": (2, 15), "carrier": (1, 15),
    "refuse": (1, 5), "portal-down": (1, 5), "target-down": (1, 5), "silent": (11, DRAIN),
    "mtu": (11, 25), "large-to": (2, 15), "window": (LEAVE_PATH, LEAVE_PATH),
}
# On a connection that iscsid has opened, pathd has no socket, so it detects these faults only this much later.
LATE_DETECTION = {"black": 15, "black-to": 15, "black-from": 15, "large-to": 15, "window": COMMAND}
# Further time until a repaired path must work: for the next scan or check, or the next transfer test.
LATE_RECOVERY = {"no-lun": 30, "inactive": 10, "mtu": 60, "large-to": 60}

GAP_EARLY = 20  # a daemon shows every 5 s that it is running, and pause_daemon stops it before its crash
# The causes or events that name each kind of fault.
CAUSES = {
    "black": ["timed-out"], "black-to": ["timed-out"], "black-from": ["timed-out"],
    "carrier": ["no-carrier", "carrier-flapping"], "silent": ["target-unresponsive"],
    "refuse": ["connection-refused"], "portal-down": ["connection-refused", "login-unavailable"],
    "target-down": ["connection-refused", "login-unavailable", "login-not-found"],  # tgtd starts without targets
    "busy": ["path-failed"], "no-lun": ["lun-unmapped"], "admin-offline": ["disk-offline"],
    "admin-suspend": ["map-changed-externally"], "admin-rename": ["map-load-failed"],
}
LASTING = 30  # a fault of these kinds that lasts this long must be named


Request = namedtuple("Request", "start end device kind result")
Fault = namedtuple("Fault", "start end kind path")
Round = namedtuple("Round", "start end number name recovered")


def is_plain(request):
    return not request.device.startswith("/dev/mapper/")


class Problem:
    def __init__(self, record):
        self.start, self.end = record["start_us"] / 1e6, record.get("end_us", time.time() * 1e6) / 1e6
        self.kind, self.object, self.text = record["kind"], record["object"], f"{record['what']}: {record['reason']}"
        self.cause = record.get("cause") or record.get("event")

    def covers(self, start, end):
        return self.start <= end + SLACK and start - SLACK <= self.end

    def names(self, fault):
        return self.cause in CAUSES.get(fault.kind, []) and self.is_at(fault)

    def is_at(self, fault):
        """Returns False if it blames another interface or portal."""
        if self.kind == "interface":
            return self.object == f"i{fault.path}"
        return self.kind != "portal" or self.object.startswith(f"10.0.{fault.path}.")


class Incident(Problem):
    def __init__(self, record):
        super().__init__(record)
        self.lines = [Problem(each) for each in record.get("problems", [record]) if not each.get("transient")]
        self.wait = record.get("longest_wait_ms", 0) / 1000
        # The kernel does not count the requests that wait for a suspended map, so the duration stands for their wait.
        self.shown_wait = max([self.wait] + [each.end - each.start for each in self.lines
                                             if each.cause == "map-changed-externally"])
        self.is_gap = record["code"] == errno.EOWNERDEAD
        self.has_unmeasured_wait = self.wait == 0 and record.get("io") in ("stalled", "fails")
        self.volumes = [each["name"] for each in record["volumes"]]

    def __str__(self):
        return f"the incident from {self.start:.1f} to {self.end:.1f} ({self.cause}; wait {self.wait} s; {self.text})"


class Run:
    def __init__(self, directory):
        def rows(name):
            with open(f"{directory}/{name}.log") as file:
                return [line.split() for line in file]

        self.topology, paths, has_plain_disk, no_path = rows("plan")[0]
        self.has_plain_disk = has_plain_disk == "yes"
        self.paths, self.no_path = range(1, int(paths) + 1), int(no_path)
        self.requests = [Request(float(row[0]), float(row[1]), *row[2:]) for row in rows("requests")]
        self.faults, self.rounds, self.begun, self.incidents = [], [], {}, []
        self.restarts, self.read_only, self.migrated = [], [], False
        self.crashes, self.gaps = [], []
        if os.environ["PEER"] == "pathd":
            with open(f"{directory}/incidents.log") as file:
                for each in map(Incident, json.load(file)["incidents"]):
                    (self.gaps if each.is_gap else self.incidents).append(each)
        for at, command, *words in rows("faults"):
            self.add_event(float(at), command, words)

    def add_event(self, at, command, words):
        if command == "set_fault":
            for path in [int(words[2])] if words[2] != "0" else self.paths:
                self.switch(at, words[0], path, words[1] == "on")
        elif command == "alua":
            for path in self.paths:
                self.switch(at, "inactive", path, int(words[path % 2]) >= STANDBY)
        elif command == "set_read_only":
            self.begun.setdefault(command, at)
            if words[-1] == "off":
                self.read_only.append(Fault(self.begun.pop(command), at, command, 0))
        elif command == "migrate":
            self.migrated = True
        elif command == "restart":
            self.restarts.append(at)
            self.crashes += [at] * (words == ["crash"])
            for path in self.paths:  # pathd keeps the name that a map has when it starts
                self.switch(at, "admin-rename", path, False)
        elif command == "begin_round":
            self.rounds.append(Round(at, None, *words, True))
        elif command == "end_round":
            self.rounds[-1] = self.rounds[-1]._replace(end=at)
        elif command == "unrecovered":
            self.rounds[-1] = self.rounds[-1]._replace(recovered=False)

    def switch(self, at, kind, path, on):
        if on:
            self.begun.setdefault((kind, path), at)
        elif (kind, path) in self.begun:
            self.faults.append(Fault(self.begun.pop((kind, path)), at, kind, path))

    def faults_between(self, start, end):
        return [each for each in self.faults
                if each.start <= end and start < each.end + RECOVERY + LATE_RECOVERY.get(each.kind, 0)]

    def time_with_path(self, request, start, end):
        """Returns for how long in this interval the device of the request had a working path."""
        paths = {1} if is_plain(request) else set(self.paths)
        return sum(bool(paths - {each.path for each in self.faults_between(at, at)})
                   for at in range(int(start) + 1, int(end)))

    def waited(self, request):
        return self.time_with_path(request, request.start, request.end)

    def is_retried_by_kernel(self, request):
        faults = self.faults_between(request.start, request.end)
        return any(each.kind == "busy" and request.start < each.start + LEAVE_PATH for each in faults)

    def hits_connection_of_iscsid(self, fault):
        return self.migrated and not any(
            each.path == fault.path and each.kind in DELAYS and each.start + LASTING <= each.end < fault.start
            for each in self.faults)

    # ---- the rules: each returns whether a request violates it ----

    def is_wrong(self, request):
        return request.result == "wrong"

    def is_wrongly_denied(self, request):
        return request.result == "denied" and not any(
            each.start <= request.end and request.start <= each.end + SLACK for each in self.read_only)

    def is_stalled(self, request):
        unconfirmed = self.topology not in ("tgt", "shared")
        faults = self.faults_between(request.start, request.end)
        limit = sum(DELAYS[each.kind][unconfirmed] for each in faults if each.kind in DELAYS)
        limit += sum(LATE_DETECTION.get(each.kind, 0) for each in faults if self.hits_connection_of_iscsid(each))
        limit += KERNEL_RETRIES * self.is_retried_by_kernel(request)
        return request.result == "open" or self.waited(request) > limit + SLACK

    def fails_early(self, request):
        timeout = PLAIN_NO_PATH if is_plain(request) else self.no_path
        return request.result == "error" and self.time_with_path(request, request.end - timeout, request.end) > SLACK

    def fails_late(self, request):
        return request.end - request.start > self.no_path + COMMAND * len(self.paths) + DRAIN

    def hangs(self, request):
        return request.result == "open" or self.waited(request) > HANG or self.fails_late(request)

    def is_unreported(self, request):
        return request.result == "error" and not any(
            each.covers(request.end, request.end) and os.path.basename(request.device) in each.volumes
            for each in self.incidents)

    def is_understated(self, request):
        start = max([request.start] + [at + RECOVERY for at in self.restarts if at < request.end])
        incidents = [each for each in self.incidents if each.covers(request.start, request.end)]
        # A restarted pathd cannot observe a map without paths. It must then report the wait without a number.
        if any(each.has_unmeasured_wait and each.covers(at, at) for each in incidents for at in self.restarts):
            return False
        return max((each.shown_wait for each in incidents), default=0) < 0.8 * (request.end - start) - SLACK

    # ---- the rules for incidents and faults ----

    def is_overstated(self, incident):
        waits = [each.end - each.start for each in self.requests if incident.covers(each.start, each.end)]
        return incident.wait > 1.2 * max(waits, default=0) + SLACK

    def has_no_gap(self, crash):
        return not any(each.covers(crash, crash) for each in self.gaps)

    def has_no_crash(self, gap):
        return not any(gap.covers(at, at) and gap.start > at - GAP_EARLY for at in self.crashes)

    def has_no_incident(self, fault):
        # A new pathd repairs the disks before its first sample.
        is_repaired_by_restart = fault.kind == "admin-offline" and any(
            fault.start - RECOVERY <= at <= fault.start + LASTING for at in self.restarts)
        return fault.kind in CAUSES and fault.end - fault.start >= LASTING and not is_repaired_by_restart and not any(
            line.covers(fault.start, fault.end) and (line.names(fault) or self.is_whole_outage(line, fault))
            for each in self.incidents for line in each.lines)

    def is_whole_outage(self, problem, fault):
        """If a portal falls silent while all others are unreachable, the whole target gives no response."""
        unreachable = {each.path for each in self.faults
                       if each.kind.startswith("black") and each.start <= fault.start < each.end}
        return (fault.kind == "silent" and unreachable | {fault.path} == set(self.paths)
                and problem.kind in ("target", "array") and problem.cause == "timed-out")


def check_each(name, rule, items):
    item = next(filter(rule, items), None)
    print(f"ok {name}" if item is None else f"not ok {name}: {item}")


def check(name, rule, requests):
    request = next(filter(rule, requests), None)
    if not request:
        print("ok", name)
        return True
    print(f"not ok {name}: a {request.kind} on {request.device} at {request.start:.1f} took "
          f"{request.end - request.start:.1f} s ({request.result})")
    return False


def check_round(run, each):
    requests = [request for request in run.requests if each.start <= request.start < each.end]
    assert requests, "the load has sent no request"
    unusual = [request for request in requests if request.result != "ok" or request.end - request.start > 1]
    maps = [request for request in unusual if not is_plain(request)]
    print(f"# round {each.number} {each.name} seconds={each.end - each.start:.0f} requests={len(requests)}",
          f"errors={sum(request.result == 'error' for request in maps)}",
          f"plain_errors={sum(request.result == 'error' and is_plain(request) for request in unusual)}",
          f"hangs={sum(map(run.hangs, unusual))} wrong={sum(map(run.is_wrong, unusual))}",
          f"unrecovered={int(not each.recovered)} longest={max(map(run.waited, unusual), default=0)}")
    if not check(f"round {each.number}: every read returns the last data written", run.is_wrong, unusual):
        print("fatal: wrong data")
    if os.environ["PEER"] == "pathd":
        check(f"round {each.number}: I/O completes while a path works", run.is_stalled, unusual)
        check(f"round {each.number}: a map is read-only only after blockdev --setro", run.is_wrongly_denied, unusual)
        check(f"round {each.number}: no I/O fails before the no-path deadline", run.fails_early, unusual)
        check(f"round {each.number}: no I/O waits beyond the no-path deadline", run.fails_late, unusual)
        incidents = [one for one in run.incidents if each.start - SLACK <= one.start < each.end - SLACK]
        faults = [fault for fault in run.faults if each.start <= fault.start < each.end]
        check(f"round {each.number}: each I/O error lies within an incident of its volume", run.is_unreported, unusual)
        check_each(f"round {each.number}: an incident names each lasting fault", run.has_no_incident, faults)
        check(f"round {each.number}: the history shows how long I/O waited", run.is_understated, maps)
        check_each(f"round {each.number}: no incident overstates the wait", run.is_overstated, incidents)
        check_each(f"round {each.number}: the history has a gap for each crash", run.has_no_gap,
                   [at for at in run.crashes if each.start <= at < each.end])
        check_each(f"round {each.number}: the history has no other gap", run.has_no_crash,
                   [gap for gap in run.gaps if each.start <= gap.end < each.end])


if __name__ == "__main__":
    the_run = Run(sys.argv[1])
    for the_round in the_run.rounds:
        check_round(the_run, the_round)
