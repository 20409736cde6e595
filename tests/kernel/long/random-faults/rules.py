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

# From the recovery to the end of an incident: a problem remains for a time, and the next sample takes up to 30 s.
INCIDENT_END = 95  # I/O errors are reported for a minute
FLAPPING_END = 150  # a flapping link is reported for two minutes
GAP_EARLY = 20  # a daemon shows every 5 s that it is running, and pause_daemon stops it before its crash
FLAPPING = ("carrier-flapping", "connection-flapping", "closed-by-target")
# The causes or events that name each kind of fault.
CAUSES = {
    "black": ["timed-out"], "black-to": ["timed-out"], "black-from": ["timed-out"],
    "carrier": ["no-carrier", "carrier-flapping"], "silent": ["target-unresponsive"],
    "refuse": ["connection-refused"], "portal-down": ["connection-refused", "login-unavailable"],
    "target-down": ["connection-refused", "login-unavailable", "login-not-found"],  # tgtd starts without targets
    "mtu": ["large-transfers-fail"], "large-to": ["large-transfers-fail"],
    "busy": ["path-failed"], "window": ["path-failed"], "disk-pause": ["io-stalled"],
    "inactive": ["port-group-unavailable"], "no-lun": ["lun-unmapped"], "unmap_lun": ["lun-unmapped"],
    "admin-fail": ["path-failed"], "admin-delete": ["path-failed"], "admin-offline": ["disk-offline"],
    "admin-suspend": ["map-changed-externally"], "admin-rename": ["map-load-failed"],
    "set_udev_rule": ["map-load-failed"],
}
# What pathd can observe instead, if a fault is brief or its test cannot run. The kernel sends no large pings.
BROKEN_CONNECTIONS = ["timed-out", "connection-flapping", "path-failed", "io-stalled"]
EFFECTS = {
    "mtu": BROKEN_CONNECTIONS, "large-to": BROKEN_CONNECTIONS, "window": BROKEN_CONNECTIONS, "silent": ["timed-out"],
    "inactive": ["path-failed", "io-stalled", None],  # standby ports reject I/O; "no path is active" has no cause
}
BRIEF = 5  # a shorter network fault may show only as a stall or a lost connection, which add up
ADDED_UP = ["io-stalled", "connection-flapping"]
LASTING = 30  # a fault of these kinds that lasts this long must be an incident
UNMISTAKABLE = ("black", "black-to", "black-from", "carrier", "refuse", "portal-down", "target-down", "silent", "busy", "no-lun",
                "admin-offline", "admin-suspend", "admin-rename")
# Expected failures. They depend on the order of timeouts, so any seed can encounter them.
EARLY_PROBE = "if a probe times out before its connection does, a plain disk and the maps get separate incidents"
LATE_MTU = "if another path fails before pathd has detected an MTU fault, the first effects are a further incident"

Request = namedtuple("Request", "start end device kind result")
Fault = namedtuple("Fault", "start end kind path")
Round = namedtuple("Round", "start end number name recovered")


def is_plain(request):
    return not request.device.startswith("/dev/mapper/")


class Incident:
    def __init__(self, record):
        self.start, self.end = record["start_us"] / 1e6, record.get("end_us", time.time() * 1e6) / 1e6
        self.kind, self.object, self.text = record["kind"], record["object"], f"{record['what']}: {record['reason']}"
        self.cause = record.get("cause") or record.get("event")
        self.end_limit = FLAPPING_END if self.cause in FLAPPING else INCIDENT_END
        self.wait = record.get("longest_wait_ms", 0) / 1000
        # The kernel does not count the requests that wait for a suspended map, so the duration stands for their wait.
        self.shown_wait = max(self.wait, self.end - self.start) if self.cause == "map-changed-externally" else self.wait
        self.is_gap = record["code"] == errno.EOWNERDEAD
        self.has_unmeasured_wait = self.wait == 0 and record.get("io") in ("stalled", "fails")
        self.volumes = [each["name"] for each in record["volumes"]]

    def __str__(self):
        return f"the incident from {self.start:.1f} to {self.end:.1f} ({self.cause}; wait {self.wait} s; {self.text})"

    def covers(self, start, end):
        return self.start <= end + SLACK and start - SLACK <= self.end

    def names(self, fault):
        return self.cause in CAUSES.get(fault.kind, []) and self.is_at(fault)

    def follows_from(self, fault):
        is_brief = fault.kind in DELAYS and fault.end - fault.start < BRIEF
        effects = EFFECTS.get(fault.kind, []) + ADDED_UP * is_brief
        return self.names(fault) or (self.cause in effects and self.is_at(fault))

    def is_at(self, fault):
        """Returns False if it blames another interface or portal."""
        if self.kind == "interface":
            return self.object == f"i{fault.path}"
        return self.kind != "portal" or self.object.startswith(f"10.0.{fault.path}.")


class Run:
    def __init__(self, directory):
        def rows(name):
            with open(f"{directory}/{name}.log") as file:
                return [line.split() for line in file]

        self.topology, paths, has_plain_disk, no_path = rows("plan")[0]
        self.has_plain_disk = has_plain_disk == "yes"
        self.paths, self.no_path = range(1, int(paths) + 1), int(no_path)
        self.requests = [Request(float(row[0]), float(row[1]), *row[2:]) for row in rows("requests")]
        self.faults, self.faults_of_luns, self.rounds, self.begun, self.incidents = [], [], [], {}, []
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
        elif command in ("unmap_lun", "grow_lun"):
            self.faults_of_luns.append(Fault(at, at, command, 0))
        elif command in ("set_udev_rule", "set_read_only"):
            self.begun.setdefault(command, at)
            if words[-1] == "off":
                periods = self.read_only if command == "set_read_only" else self.faults_of_luns
                periods.append(Fault(self.begun.pop(command), at, command, 0))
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

    def causes_of(self, incident):
        faults = self.faults_between(incident.start - SLACK, incident.end) + [
            each for each in self.faults_of_luns if incident.covers(each.start, each.end + RECOVERY)]
        return [each for each in faults if incident.follows_from(each) or self.has_delayed_login(incident, each, faults)]

    def has_delayed_login(self, incident, fault, faults):
        """LIO processes one login for each portal group, so a silent portal delays the logins after another fault."""
        return (self.topology == "shared" and incident.cause == "target-unresponsive" and incident.is_at(fault)
                and fault.kind in DELAYS and any(each.kind == "silent" for each in faults))

    def has_no_cause(self, incident):
        return not self.causes_of(incident)

    def is_duplicate(self, incident):
        """Returns whether it shows only an effect of faults that other incidents name."""
        faults = self.causes_of(incident)
        return faults and not any(map(incident.names, faults)) and all(
            any(each.names(fault) and each.covers(fault.start, fault.end) for each in self.incidents) for fault in faults)

    def is_early_probe(self, incident):
        is_failed_probe = incident.cause == "path-failed" and "cannot read the LUN's WWID" in incident.text
        is_during_fault = any(each.path == 1 and each.kind in DELAYS and incident.covers(each.start, each.end)
                              for each in self.faults)
        has_other = any(each is not incident and each.covers(incident.start, incident.end) for each in self.incidents)
        return self.has_plain_disk and is_failed_probe and is_during_fault and has_other

    def precedes_mtu_detection(self, incident):
        failed_paths = {each.path for each in self.faults_between(incident.start, incident.start + max(DELAYS["mtu"]))}
        is_early = any(each.kind == "mtu" and incident.start < each.start + max(DELAYS["mtu"])
                       for each in self.causes_of(incident))
        return len(failed_paths) > 1 and is_early

    def ends_late(self, incident):
        repairs = [each.end + RECOVERY + LATE_RECOVERY.get(each.kind, 0) for each in self.causes_of(incident)]
        return incident.end > max(repairs, default=incident.end) + incident.end_limit

    def is_overstated(self, incident):
        waits = [each.end - each.start for each in self.requests if incident.covers(each.start, each.end)]
        return incident.wait > 1.2 * max(waits, default=0) + SLACK

    def has_no_gap(self, crash):
        return not any(each.covers(crash, crash) for each in self.gaps)

    def has_no_crash(self, gap):
        return not any(gap.covers(at, at) and gap.start > at - GAP_EARLY for at in self.crashes)

    def has_no_incident(self, fault):
        return fault.kind in UNMISTAKABLE and fault.end - fault.start >= LASTING and not any(
            each.covers(fault.start, fault.end) and (each.names(fault) or self.is_whole_outage(each, fault))
            for each in self.incidents)

    def is_whole_outage(self, incident, fault):
        """If a portal falls silent while all others are unreachable, the whole target gives no response."""
        unreachable = {each.path for each in self.faults
                       if each.kind.startswith("black") and each.start <= fault.start < each.end}
        return (fault.kind == "silent" and unreachable | {fault.path} == set(self.paths)
                and incident.kind in ("target", "array") and incident.cause == "timed-out")


def check_each(name, rule, items, expected_failures=()):
    """Each expected failure is a description, and a function that recognizes its symptom in an item."""
    violations = list(filter(rule, items))
    for item in violations:
        known_fault = next((text for text, has_symptom in expected_failures if has_symptom(item)), None)
        if not known_fault:
            print(f"not ok {name}: {item}")
            return
        print(f"xfail {name}: {item} ({known_fault})")
    if not violations:
        print(f"ok {name}")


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
        check_each(f"round {each.number}: each incident follows from an injected fault", run.has_no_cause, incidents,
                   [(EARLY_PROBE, run.is_early_probe)])
        check_each(f"round {each.number}: the effects of a fault are no further incidents", run.is_duplicate, incidents,
                   [(EARLY_PROBE, run.is_early_probe), (LATE_MTU, run.precedes_mtu_detection)])
        check(f"round {each.number}: the history shows how long I/O waited", run.is_understated, maps)
        check_each(f"round {each.number}: no incident overstates the wait", run.is_overstated, incidents)
        check_each(f"round {each.number}: each incident ends after the recovery", run.ends_late, incidents)
        check_each(f"round {each.number}: the history has a gap for each crash", run.has_no_gap,
                   [at for at in run.crashes if each.start <= at < each.end])
        check_each(f"round {each.number}: the history has no other gap", run.has_no_crash,
                   [gap for gap in run.gaps if each.start <= gap.end < each.end])


if __name__ == "__main__":
    the_run = Run(sys.argv[1])
    for the_round in the_run.rounds:
        check_round(the_run, the_round)
