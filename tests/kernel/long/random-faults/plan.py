# SPDX-License-Identifier: LGPL-2.1-or-later
"""Prints the topology and the events of a seed for random-faults.sh.

Usage: plan.py SEED [ROUNDS] | CASE
A seed has several rounds. Each consists of an episode, ordinary work that overlaps it, and a quiet
period. An episode yields pairs of a time in seconds and a shell command.
"""

import random
import sys

QUIET = 130  # after each episode; a marginal path returns within marginal-hold
NO_PATH = 900  # the limit on a host that starts with multipathd
UNLIMITED = 86400  # longer than any run; stands for the default
NETWORK_FAULTS = ["black", "black-to", "black-from", "carrier", "refuse", "silent"]
WORK = ["rescan", "trigger_udev", "restart crash", "restart clean"]
# The actions of administrator.sh that may overlap any fault, and those that would make a fault worse.
HARMLESS_ACTIONS = ["map-setra", "map-flushbufs", "map-add", "map-change", "map-uevents", "udev-reload",
                    "disk-setro", "disk-setrw", "disk-add", "disk-change"]
OTHER_ACTIONS = ["map-switch", "map-stop-queueing", "map-reload", "disk-rereadpt", "disk-rescan", "disk-depth",
                 "disk-scheduler", "host-scan"]
# The faults and their lengths.
ADMIN_FAULTS = {"admin-fail": 5, "admin-delete": 5, "admin-offline": 70, "admin-suspend": 45, "admin-rename": 70}
OPTIMIZED, NON_OPTIMIZED, STANDBY, UNAVAILABLE = range(4)


def fault(kind, path, start, length):
    yield start, f"set_fault {kind} on {path}"
    yield start + length, f"set_fault {kind} off {path}"


def network_fault(rng, paths, latest):
    return fault(rng.choice(NETWORK_FAULTS), rng.choice(paths), rng.randrange(latest), 30)


# ---- faults of the network ----


def overlapping_faults(rng, paths):
    for path in rng.sample(paths, rng.randint(1, len(paths))):
        kind = rng.choice(NETWORK_FAULTS + ["mtu"])
        yield from fault(kind, path, rng.randrange(40), rng.choice([3, 20, 60, 200]))
    yield 95, "expect_status"


def outage(rng, paths, length=None):
    length = length or rng.choice([80, 300])
    for path in paths:
        yield from fault(rng.choice(["black", "refuse", "carrier"]), path, rng.randrange(10), length)
    yield 60, "expect_status"
    yield 60, "expect_degraded"


def long_outage(rng, paths):
    return outage(rng, paths, NO_PATH + 250)


def large_frames_lost(rng, paths):
    for path in paths:
        yield from fault("large-to", path, 5, 120)
    yield 15, "expect_degraded"


def plain_disk_loses_large_frames(rng, paths):
    return fault("mtu", 1, 5, 100)


def last_path_loses_large_frames(rng, paths):
    yield from fault("black", 2, 5, 100)
    yield from fault("mtu", 1, 42, 20)


def paths_lose_large_frames_in_turn(rng, paths):
    for path in paths:
        yield from fault("mtu", path, 1 + 4 * path, 60)


def flapping_link(rng, paths):
    flapping = rng.choice(paths)
    for turn in range(6):
        yield from fault("carrier", flapping, 8 * turn, 2)
    for path in paths:
        if path != flapping:
            yield from fault("black", path, 65, 40)


# ---- faults of the array ----


def target_restart(rng, paths):
    return fault("target-down", 0, 5, rng.choice([2, 20, 100]))


def slow_lun(rng, paths):
    yield from fault("disk-pause", 0, 5, 22)
    yield 24, "expect_all_paths"


def late_lun(rng, paths):
    yield 0, "raise_request_size"
    for path in paths:
        yield from fault("refuse", path, 5, 20)
    yield 15, "unmap_lun 1"
    yield 33, "map_lun 1 a2"
    yield 34, "rescan"


def controller_without_lun(rng, paths):
    path = rng.choice(paths)
    yield from fault("portal-down", path, 5, 10)
    yield from fault("no-lun", path, 10, 190)
    yield 190, "expect_status"
    yield 190, "expect_degraded"


def stuck_gateway(rng, paths, kind=None):
    yield from fault(kind or rng.choice(["busy", "window"]), 1, 5, 220)
    yield 100, "expect_degraded"


def handover(rng, paths):
    yield 0, f"alua {OPTIMIZED} {STANDBY}"
    yield 10, f"alua {STANDBY} {STANDBY}"
    yield 14, f"alua {STANDBY} {OPTIMIZED}"
    yield 20, "expect_no_marginal_path"
    yield 30, f"alua {OPTIMIZED} {NON_OPTIMIZED}"


# ---- maintenance ----


def rolling_upgrade(rng, paths):
    for controller, states in enumerate([(UNAVAILABLE, OPTIMIZED), (OPTIMIZED, UNAVAILABLE)]):
        start, kind = 150 * controller, rng.choice(["black", "refuse"])
        for path in paths:
            if path % 2 == controller:
                yield from fault(kind, path, start, 80)
        yield start, "alua %d %d" % states
        yield start + 55, "expect_status"
        yield start + 55, "expect_degraded"
        yield start + 90, f"alua {OPTIMIZED} {NON_OPTIMIZED}"


def new_lun(rng, paths):
    yield 0, "map_lun 3 b4"
    yield from network_fault(rng, paths, 40)
    yield 130, "expect_maps 4"
    yield 131, "unmap_lun 3"


def larger_lun(rng, paths):
    yield 10, "grow_lun"
    yield rng.randrange(11, 30), "rescan"
    yield from network_fault(rng, paths, 30)


def migration(rng, paths):
    yield 0, "migrate"
    yield from fault(rng.choice(NETWORK_FAULTS), rng.choice(paths), rng.randrange(20, 50), 40)


# ---- the administrator ----


def read_only_map(start, length):
    yield start, "set_read_only on"
    yield start + length, "set_read_only off"


def harmless_actions(rng, paths):
    for action in rng.sample(HARMLESS_ACTIONS, rng.randint(0, 3)):
        yield rng.randrange(50), f"administer {action} {rng.choice(paths)}"
    if rng.random() < 0.3:
        yield from read_only_map(rng.randrange(50), rng.choice([5, 60]))


def administrator(rng, paths, actions=5, faults=2):
    for action in rng.sample(OTHER_ACTIONS, actions):
        yield rng.randrange(30), f"administer {action} {rng.choice(paths)}"
    for turn, kind in enumerate(rng.sample(list(ADMIN_FAULTS), faults)):
        path = 0 if kind == "admin-suspend" else rng.choice(paths)
        yield from fault(kind, path, 35 + 100 * turn, ADMIN_FAULTS[kind])
    yield 35 + 100 * faults, "expect_status"


def rule_undoes_repairs(rng, paths, change=None):
    change = change or rng.choice(["rename", "reload"])
    yield 0, f"set_udev_rule {change} on"
    yield 80, "expect_rename_problem" if change == "rename" else "expect_repair_problem"
    if change == "rename":  # the rule's table would make a failed path active again
        yield from fault(rng.choice(NETWORK_FAULTS), rng.choice(paths), 100, 30)
    yield 140, f"set_udev_rule {change} off"


COMMON = [overlapping_faults] * 3 + [outage, long_outage, flapping_link, new_lun, rule_undoes_repairs] + [administrator] * 2
LIO = COMMON + [target_restart, slow_lun, larger_lun]
EPISODES = {
    "tgt": COMMON + [target_restart, slow_lun],
    "shared": LIO,
    "separate": LIO + [late_lun, controller_without_lun] * 2,
    "alua": LIO + [controller_without_lun] + [handover, rolling_upgrade] * 3,
    "gateways": COMMON + [larger_lun] + [stuck_gateway] * 4,
}


def busy_gateway(rng, paths):
    yield from stuck_gateway(rng, paths, "busy")
    yield 220, "expect_no_drop"


def closed_window(rng, paths):
    return stuck_gateway(rng, paths, "window")


def crash_as_packets_are_lost(rng, paths):
    for start in 5, 205, 405:  # a path need not have a request at that moment
        yield from fault("black-to", 1, start, 40)
        yield start, "restart crash"


def crash_as_last_path_falls_silent(rng, paths):
    yield from fault("black", 2, 5, 100)
    yield from fault("black-from", 1, 8, 60)
    yield 17, "restart crash"


def outage_after_slow_logins(rng, paths):
    for path in 1, 2, 3:  # the end of each fault completes a login that has waited for seconds
        yield from fault("silent", path, 80 * path, 22)
    for path in 1, 2, 3:
        yield from fault("black", path, 400, 40)


def restart_as_plain_disk_falls_silent(rng, paths):
    for start, kind in [(5, "black"), (405, "silent")]:
        yield from fault(kind, 1, start, 200)
        yield start + 7, "restart clean"


def silence_before_adoption(rng, paths):
    for start, kind in [(5, "black"), (205, "silent")]:
        yield start, "pause_daemon"
        yield from fault(kind, 1, start, 45)
        yield start + 7, "restart crash"


def rescan_as_connection_of_iscsid_falls_silent(rng, paths):
    yield 0, "migrate"
    yield 14, "restart crash"
    yield from fault("black", 1, 32, 40)
    yield 33, "rescan"


def rescan_in_outage(rng, paths):
    for path in paths:
        yield from fault("refuse", path, 5, 200)
    yield 15, "rescan"


def crash_after_stall(rng, paths):
    yield from fault("black", 2, 5, 60)
    yield 25, "restart crash"


def second_fault_in_write_drain(rng, paths):
    for start in 5, 205:
        yield from fault("black-to", 1, start, 60)
        yield from fault("carrier", 2, start + 7, 3)


def restarts_with_stuck_gateway(rng, paths):
    for start, kind in [(5, "busy"), (125, "window")]:
        yield from fault(kind, 1, start, 70)
        yield start + 11, "restart clean"
        yield start + 20, "rescan"
        yield start + 27, "restart crash"
        yield start + 60, "expect_degraded"


def restart_as_window_closes(rng, paths):
    yield from fault("window", 1, 5, 100)
    yield 6, "restart clean"
    yield 24, "restart crash"


def work_without_faults(rng, paths):
    return [(20 * turn, work) for turn, work in enumerate(WORK)]


def every_action(rng, paths):
    yield from read_only_map(0, 60)
    for at, action in enumerate(HARMLESS_ACTIONS):
        yield 2 * at, f"administer {action} 1"
    yield from administrator(rng, paths, len(OTHER_ACTIONS), len(ADMIN_FAULTS))


def brief_suspend(rng, paths):
    return fault("admin-suspend", 0, 5, 25)


def rule_reloads_map(rng, paths):
    yield from read_only_map(0, 20)
    yield 5, "expect_status"  # makes pathd read the table
    for at, command in rule_undoes_repairs(rng, paths, "reload"):
        yield 25 + at, command


def rule_renames_map(rng, paths):
    return rule_undoes_repairs(rng, paths, "rename")


def restart_with_renaming_rule(rng, paths):
    yield from rule_renames_map(rng, paths)
    yield 42, "restart clean"


def restart_after_rename(rng, paths):
    yield from fault("admin-rename", 1, 5, ADMIN_FAULTS["admin-rename"])
    yield 7, "restart crash"


# Known faults: the topology, the number of paths and the episodes, without other work.
CASES = {
    "handover": ("alua", 4, [handover]),
    "marginal": ("shared", 2, [flapping_link]),
    "tuned": ("separate", 2, [late_lun]),
    "controller": ("separate", 2, [controller_without_lun]),
    "frames": ("separate", 2, [large_frames_lost]),
    "mtu": ("gateways", 2, [paths_lose_large_frames_in_turn] * 2),
    "plain": ("separate", 2, [plain_disk_loses_large_frames]),
    "plainmtu": ("tgt", 2, [last_path_loses_large_frames] * 2),
    "plain-restart": ("separate", 2, [restart_as_plain_disk_falls_silent, rescan_in_outage, crash_after_stall]),
    "adoption": ("separate", 2, [silence_before_adoption]),
    "plainscan": ("shared", 2, [rescan_as_connection_of_iscsid_falls_silent]),
    "gateway": ("gateways", 2, [busy_gateway, closed_window]),
    "drain": ("gateways", 2, [second_fault_in_write_drain] * 2),
    "restarts": ("gateways", 2, [restarts_with_stuck_gateway, restart_as_window_closes]),
    "crash": ("shared", 2, [crash_as_packets_are_lost, crash_as_last_path_falls_silent]),
    "slow-logins": ("shared", 4, [outage_after_slow_logins] * 2),
    "import": ("separate", 2, [migration, outage]),
    "administrator": ("separate", 2, [every_action, rule_renames_map]),
    "renamed": ("shared", 2, [restart_with_renaming_rule, restart_after_rename]),
    "repairs": ("shared", 2, [rule_reloads_map]),
    "slow": ("shared", 2, [work_without_faults, slow_lun, brief_suspend]),
}


def choose(rng, rounds):
    topology = rng.choice(list(EPISODES))
    paths = 2 if topology == "gateways" else rng.choice([2, 2, 4])
    return topology, paths, rng.choices(EPISODES[topology], k=rounds)


def print_plan(seed, rounds=5):
    is_random = seed not in CASES
    rng, now = random.Random(int(seed) if is_random else 0), 5
    topology, paths, episodes = choose(rng, int(rounds)) if is_random else CASES[seed]
    # In that case, the paths keep returning, and only a deadline ends the requests.
    no_path = 10 if seed == "frames" else UNLIMITED
    if is_random and int(seed) % 4 == 0:
        no_path = NO_PATH
        episodes[0] = migration  # the host starts with iscsid and multipathd
    has_plain_disk = seed.startswith("plain") or (is_random and topology != "gateways" and rng.random() < 0.4)
    print(topology, paths, "yes" if has_plain_disk else "no", no_path)
    for number, episode in enumerate(episodes, 1):
        events = list(episode(rng, range(1, paths + 1)))
        if is_random:
            events += [(rng.randrange(50), work) for work in rng.sample(WORK, rng.randint(0, 2))]
            events += harmless_actions(rng, range(1, paths + 1))
        events.sort(key=lambda event: event[0])
        print(now, "begin_round", number, episode.__name__)
        for at, command in events:
            print(now + at, command)
        now += events[-1][0] + QUIET
        print(now, "end_round")


print_plan(*sys.argv[1:])
