# SPDX-License-Identifier: LGPL-2.1-or-later
"""The plan, the load and the checks of random-faults.sh. All times are in seconds."""

import mmap
import os
import random
import sys
import time
from collections import namedtuple
from concurrent.futures import ThreadPoolExecutor

NO_PATH = 900  # the default no-path-timeout
COMMAND = 30  # the default command-timeout
RECOVERY = 20  # login-timeout and reconnect-max: a repaired path need not work before that
QUIET = 130  # after each episode; a marginal path returns within marginal-hold
SLACK = 3
# How long a fault may delay a request: if another portal can confirm the write drain, and if not.
DELAYS = {
    "black": (2, 15), "black-to": (2, 15), "black-from": (2, 15), "carrier": (1, 15),
    "refuse": (1, 5), "silent": (11, 25),
}
OPTIMIZED, NON_OPTIMIZED, STANDBY, UNAVAILABLE = range(4)

Request = namedtuple("Request", "start end device kind result")
Fault = namedtuple("Fault", "start end kind path")

# ---- the plan: each episode yields (time, shell command) ----


def fault(kind, path, start, length):
    yield start, f"inject {kind} on {path}"
    yield start + length, f"inject {kind} off {path}"


def overlapping_faults(rng, paths):
    for path in rng.sample(paths, rng.randint(1, len(paths))):
        yield from fault(rng.choice(list(DELAYS)), path, rng.randrange(40), rng.choice([3, 20, 60, 200]))
    yield 90, "expect_status"
    for work in rng.sample(["rescan", "udevadm trigger --subsystem-match=block", "restart"], 2):
        yield rng.randrange(80), work


def outage(rng, paths):
    length = rng.choice([40, 300, 1150])
    for path in paths:
        yield from fault(rng.choice(["black", "refuse", "carrier"]), path, rng.randrange(10), length)
    yield 35, "expect_status"


def failover_to_flapping_link(rng, paths):
    flapping = rng.choice(paths)
    for turn in range(6):
        yield from fault("carrier", flapping, 8 * turn, 2)
    for path in paths:
        if path != flapping:
            yield from fault("black", path, 45 + RECOVERY, 40)


def lun_changes(rng, paths):
    yield 0, "map_lun 3 b4"
    yield rng.randrange(1, 20), "rescan"
    yield from fault(rng.choice(list(DELAYS)), rng.choice(paths), rng.randrange(60), 30)
    yield 60, "unmap_lun 3"


def restart_with_late_lun(rng, paths):
    yield 0, "raise_request_size"
    for path in paths:
        yield from fault("refuse", path, 5, 20)
    yield 15, "unmap_lun 1"
    yield 33, "map_lun 1 a2"
    yield 34, "rescan"


def handover(rng, paths):
    yield 0, f"alua {OPTIMIZED} {STANDBY}"
    yield 10, f"alua {STANDBY} {STANDBY}"
    yield 14, f"alua {STANDBY} {OPTIMIZED}"
    yield 20, "expect_no_marginal_path"
    yield 30, f"alua {OPTIMIZED} {NON_OPTIMIZED}"


def rolling_upgrade(rng, paths):
    for controller, states in enumerate([(UNAVAILABLE, OPTIMIZED), (OPTIMIZED, UNAVAILABLE)]):
        start, kind = 150 * controller, rng.choice(["black", "refuse"])
        for path in paths:
            if path % 2 == controller:
                yield from fault(kind, path, start, 80)
        yield start, "alua %d %d" % states
        yield start + 50, "expect_status"
        yield start + 90, f"alua {OPTIMIZED} {NON_OPTIMIZED}"


CASES = {
    "handover": ("alua", 4, [handover]),
    "marginal": ("shared", 2, [failover_to_flapping_link]),
    "tuned": ("separate", 2, [restart_with_late_lun]),
}


def choose(rng):
    topology, paths = rng.choice(["tgt", "shared", "separate", "alua"]), rng.choice([2, 4])
    episodes = [overlapping_faults, overlapping_faults, outage, failover_to_flapping_link, lun_changes]
    if topology == "alua":
        episodes += [handover, rolling_upgrade] * 2
    if topology == "separate":
        episodes.append(restart_with_late_lun)
    return topology, paths, rng.sample(episodes, 2)


def plan(seed):
    rng, now = random.Random(0 if seed in CASES else int(seed)), 5
    topology, paths, episodes = CASES.get(seed) or choose(rng)
    print(topology, paths)
    for episode in episodes:
        events = sorted(episode(rng, range(1, paths + 1)), key=lambda event: event[0])
        for at, command in events:
            print(now + at, command)
        now += events[-1][0] + QUIET
        print(now, "expect_recovery")


# ---- the load ----


def run_worker(stop, device):
    """Write and verify eight extents. After a failed write, the extent may have either content."""
    size = 16384
    disk, buffer = os.open(device, os.O_RDWR | os.O_DIRECT), mmap.mmap(-1, size)
    contents, rng, stamp = [{bytes(8)} for _ in range(8)], random.Random(device), 0
    while not os.path.exists(stop):
        extent, kind, result = rng.randrange(8), rng.choice(["read", "write"]), "ok"
        start, stamp = time.time(), stamp + 1
        try:
            if kind == "write":
                word = disk.to_bytes(2, "big") + stamp.to_bytes(6, "big")
                buffer[:] = word * (size // 8)
                contents[extent].add(word)
                os.pwrite(disk, buffer, (64 + extent) * size)
                contents[extent] = {word}
            else:
                os.preadv(disk, [buffer], (64 + extent) * size)
                if not {buffer[at:at + 8] for at in range(0, size, 512)} <= contents[extent]:
                    result = "wrong"
        except OSError:
            result = "error"
        os.write(1, f"{start:.3f} {time.time():.3f} {device} {kind} {result}\n".encode())
        time.sleep(rng.random())


def load(stop, *devices):
    with ThreadPoolExecutor(len(devices)) as pool:
        list(pool.map(lambda device: run_worker(stop, device), devices))


# ---- the checks: each yields the requests that violate its rule ----


class Run:
    def __init__(self, directory):
        def rows(name):
            with open(f"{directory}/{name}.log") as file:
                return [line.split() for line in file]

        self.topology, paths = rows("plan")[0]
        self.paths = range(1, int(paths) + 1)
        self.requests = [Request(float(row[0]), float(row[1]), *row[2:]) for row in rows("requests")]
        self.faults, self.begun = [], {}
        for at, command, *words in rows("faults"):
            if command == "inject":
                self.switch(float(at), words[0], int(words[2]), words[1] == "on")
            elif command == "alua":
                for path in self.paths:
                    self.switch(float(at), "inactive", path, int(words[path % 2]) >= STANDBY)

    def switch(self, at, kind, path, on):
        if on:
            self.begun.setdefault((kind, path), at)
        elif (kind, path) in self.begun:
            self.faults.append(Fault(self.begun.pop((kind, path)), at, kind, path))

    def faults_between(self, start, end):
        return [each for each in self.faults if each.start <= end and start < each.end + RECOVERY]

    def time_with_path(self, start, end):
        return sum(len({each.path for each in self.faults_between(at, at)}) < len(self.paths)
                   for at in range(int(start) + 1, int(end)))

    def integrity(self):
        return (request for request in self.requests if request.result == "wrong")

    def progress(self):
        unconfirmed = self.topology in ("separate", "alua")
        for request in self.requests:
            faults = self.faults_between(request.start, request.end)
            limit = sum(DELAYS[each.kind][unconfirmed] for each in faults if each.kind in DELAYS)
            if self.time_with_path(request.start, request.end) > limit + SLACK:
                yield request

    def deadline(self):
        for request in self.requests:
            early = request.result == "error" and self.time_with_path(request.end - NO_PATH, request.end) > SLACK
            if early or request.end - request.start > NO_PATH + COMMAND * (len(self.paths) + 1):
                yield request


def summary(directory):
    requests = Run(directory).requests
    print(f"# {requests[-1].end - requests[0].start:.0f} s, {len(requests)} requests,",
          f"{sum(request.result == 'error' for request in requests)} errors,",
          f"longest {max(request.end - request.start for request in requests):.1f} s")


def check(rule, directory):
    run = Run(directory)
    assert run.requests, "the load has sent no request"
    for request in getattr(run, rule)():
        sys.exit(f"a {request.kind} on {request.device} at {request.start:.1f} took "
                 f"{request.end - request.start:.1f} s ({request.result})")


commands = {"plan": plan, "load": load, "summary": summary}
if sys.argv[1] in commands:
    commands[sys.argv[1]](*sys.argv[2:])
else:
    check(*sys.argv[1:])
