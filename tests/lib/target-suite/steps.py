# SPDX-License-Identifier: LGPL-2.1-or-later
"""The steps of the suite. Each builds on the preceding ones, and its docstring names its check.

Node a uses the data plane under test. The other nodes use the engine."""

import concurrent.futures
import json
import pathlib
import random
import time

import volume_io
from fixture import IQN, LUN_BYTES, REINSTATE_MS, Failure, Fatal, expect, wait_for
from groups import OPTIMIZED, STANDBY, TRANSITIONING

NON_OPTIMIZED = 1
PAGE = 4096
NEW_LUN = 9
background = concurrent.futures.ThreadPoolExecutor(4)


def page(text):
    return text.encode().ljust(PAGE)


def log_in(run, node):
    node.call("AddPortal", portal=f"127.0.0.1:{run.array.ports()[0]}")
    node.call("Login", target=IQN, ignore_devices=True)


def wait_for_paths(run, node):
    for lun in run.luns:
        wait_for(f"usable paths of LUN {lun} on node {node.name}", lambda: node.usable_paths(lun), 2)


def exercise(node, lun):
    """Write often enough to use every path."""
    for _ in range(4):
        data = random.randbytes(PAGE)
        node.write(lun, 0, data)
    node.verify(lun, 0, data)


def login(run):
    """each LUN gets a map with two paths"""
    log_in(run, run.a)
    wait_for_paths(run, run.a)
    expect("maps", len(run.a.call("ListMaps")["maps"]), len(run.luns))


def io(run):
    """concurrent writes of several sizes read back"""
    extents = [(run.disk, index * 32 * PAGE, random.randbytes(pages * PAGE))
               for index, pages in enumerate((1, 3, 17, 67))]
    for action in (run.a.write, run.a.verify):
        list(background.map(action, *zip(*extents)))
    for lun, offset, data in extents:
        expect("wrong data on the target", run.array("byte", lun, offset // run.block_bytes), data[:1].hex(), Fatal)
    flush(run, run.a)


def flush(run, node):
    before = run.array("flushes", run.disk)
    with node.open(run.disk) as volume:
        volume.write_at(0, page("cached"))
        volume.flush()
    if run.script["write_cache"] and run.array("flushes", run.disk) == before:
        raise Fatal(f"a flush of node {node.name} did not reach the target's write cache")


def announce(run, code):
    """A unit attention needs a command, and a change that is not reported on every path needs a rescan."""
    run.array("notify", run.disk, code)
    if run.script["notifications"] in ("one", "none"):
        run.a.call("Rescan", everything=True, ignore_devices=True)
    elif run.script["notifications"] == "attention":
        exercise(run.a, run.disk)


def device_bytes(name):
    return 512 * int(pathlib.Path("/sys/block", name, "size").read_text())


def map_bytes(found):
    return device_bytes(found["device"]) if found["device"] else found["size_bytes"]


def lun_changes(run):
    """pathd follows an added, a resized and a removed LUN"""
    run.array("add", NEW_LUN, "added", LUN_BYTES)
    announce(run, "3f 0e")
    wait_for("paths of the added LUN", lambda: run.a.usable_paths(NEW_LUN), 2)
    run.array("size", run.disk, 2 * LUN_BYTES)
    announce(run, "2a 09")
    wait_for("size", lambda: map_bytes(run.a.map(run.disk)), 2 * LUN_BYTES)
    run.array("remove", NEW_LUN)
    announce(run, "3f 0e")
    wait_for("paths of the removed LUN", lambda: run.a.paths(NEW_LUN), [])
    wait_for_paths(run, run.a)
    run.a.write(run.disk, 2 * LUN_BYTES - PAGE, page("end"))
    run.a.verify(run.disk, 2 * LUN_BYTES - PAGE, page("end"))


def set_states(run, *states):
    run.array("set alua", json.dumps(dict(zip(run.script["alua"], states))))


def written_ports(run):
    exercise(run.a, run.disk)
    return set(run.array.logged(r"^write .* through (\d+)")[-4:])


def alua(run):
    """writes use the optimized ports"""
    expect("ALUA", run.a.map(run.disk)["alua"], "alua" in run.script)
    if "alua" not in run.script:
        return
    for states in ((OPTIMIZED, NON_OPTIMIZED), (NON_OPTIMIZED, OPTIMIZED)):
        set_states(run, *states)
        announce(run, "2a 06")
        wait_for("ports with writes", lambda: written_ports(run), {run.array.ports()[states.index(OPTIMIZED)]})
    set_states(run, TRANSITIONING, TRANSITIONING)
    before = run.array("commands")
    writes = background.submit(written_ports, run)
    wait_for("a command during the transition", lambda: run.array("commands") != before)
    set_states(run, OPTIMIZED, STANDBY)
    expect("ports with writes after the transition", writes.result(), {run.array.ports()[0]})
    set_states(run, OPTIMIZED, OPTIMIZED)
    run.a.call("Rescan", everything=True, ignore_devices=True)
    wait_for_paths(run, run.a)


def overwrite(run, node):
    """No write that the target has accepted so far may replace this data."""
    node.write(run.disk, PAGE, page("new"))
    wait_for("writes in the backing store", lambda: run.array("unfinished", run.disk), "0")
    node.verify(run.disk, PAGE, page("new"))


def drain(run):
    """an unacknowledged write does not overwrite newer data"""
    # If the target neither finishes nor discards the write, only the minimum wait protects the data.
    drains = run.script["reinstatement"] != "ignore" or run.script["ordered"] == "all"
    run.array("once lost-write-response")
    run.a.write(run.disk, PAGE, page(f"slow {REINSTATE_MS + (1000 if drains else -500)};"))
    expect("pending resets", run.array("left lost-write-response"), "0")
    overwrite(run, run.a)
    wait_for_paths(run, run.a)


def start_member(run, name, node_id):
    # scenarios/fence-spdk.sh tests the refusal without the quirk.
    node = run.start_node(name, f"""[reservation]
        cluster-id = aabbccccbbaa
        node-id = {node_id}
        check-interval = 1s
        [device "INTEL/*"]
        quirks = isolates-keys""")
    log_in(run, node)
    wait_for_paths(run, node)
    return node


def map_names(run, node):
    return [node.map(lun)["name"] for lun in run.luns]


def expect_members(run, *nodes):
    for node in nodes:
        for lun in run.luns:
            wait_for(f"LUN {lun} on node {node.name}", lambda: node.reservation(lun), ("joined", 2))
            exercise(node, lun)
        wait_for_paths(run, node)


def has_disks(run, node):
    return all(path["device"] for lun in run.luns for path in node.paths(lun))


def join_as(run, name, node_id, command):
    node = start_member(run, name, node_id)
    if name == "a":  # the kernel reads the cache mode of the disks while they have no key
        wait_for("the kernel's disks", lambda: run.plane == "engine" or has_disks(run, node))
    node.pr(command, *map_names(run, node))
    expect_members(run, node)
    expect("a reservation", "type=0" not in run.array("keys", run.disk), True)
    flush(run, node)
    return node


def join(run):
    """two nodes join, one of them after the LUNs were reserved"""
    run.a.call("Logout", everything=True)
    expect("exit status", run.nodes.pop().stop(), 0, Fatal)
    # An unfence reserves without waiting for the other node.
    if run.layout == "shared":
        run.a, run.b = join_as(run, "a", 1, "unfence"), join_as(run, "b", 2, "join")
    else:
        run.b, run.a = join_as(run, "b", 2, "unfence"), join_as(run, "a", 1, "join")


def interrupt(run, sessions, *command):
    before = len(run.array.logged("^login"))
    run.array(*command)
    wait_for("new logins", lambda: len(run.array.logged("^login")) >= before + sessions)
    expect_members(run, run.a, run.b)


def reconnect(run):
    """both nodes stay members when each path reconnects"""
    for port in run.array.ports():
        interrupt(run, 2, "reset", port)


def takeover(run):
    """both nodes stay members when all paths reconnect and PRGENERATION restarts"""
    interrupt(run, 4, "takeover")


def write_fails(node, lun, data):
    try:
        node.write(lun, PAGE, data)
    except BlockingIOError as error:
        raise Failure("the write of a fenced node hangs") from error
    except (OSError, volume_io.Disconnected):
        return True
    return False


def disk_sizes(run):
    return {device_bytes(path["device"]) for path in run.a.paths(run.disk)}


def resize_without_key(run):
    """The kernel reads the cache mode again with the size."""
    run.array("size", run.disk, 3 * LUN_BYTES)
    run.a.call("Rescan", everything=True, ignore_devices=True)
    if run.plane == "kernel":
        wait_for("the sizes of the disks", lambda: disk_sizes(run), {3 * LUN_BYTES})


def fence(run):
    """each node fences the other during a write, and an unfence restores its access"""
    for survivor, fenced, node_id in ((run.a, run.b, 2), (run.b, run.a, 1)):
        before = len(run.array.logged("^holding"))
        write = background.submit(write_fails, fenced, run.disk, page(f"slow 1500;{node_id}"))
        wait_for("a write in the backing store", lambda: len(run.array.logged("^holding")) > before)
        survivor.pr("fence", fenced.name)
        overwrite(run, survivor)
        write.result()
        for lun in run.luns:
            expect("the fenced node's write fails", write_fails(fenced, lun, page("fenced")), True, Fatal)
        wait_for("the state", lambda: fenced.reservation(run.disk), ("fenced", 0))
        survivor.verify(run.disk, PAGE, page("new"))
        wait_for("clients", lambda: sum(fenced.map(lun)["stats"]["clients"] for lun in run.luns), 0)
        if fenced is run.a:
            resize_without_key(run)
        fenced.pr("unfence", "--without-reboot")
        expect_members(run, fenced, survivor)
        flush(run, fenced)


def is_quiet(run):
    """Two nodes that poll two LUNs once a second need far fewer than 100 commands in this time."""
    changes, commands, start = run.array("counts"), int(run.array("commands")), time.monotonic()
    time.sleep(2)
    rate = (int(run.array("commands")) - commands) / (time.monotonic() - start)
    return run.array("counts") == changes and rate < 50


def replace(run):
    """a new host takes the ID of a dead node, and the cluster becomes idle"""
    run.nodes.remove(run.b)
    run.b.kill()
    run.b = start_member(run, "c", 2)
    run.b.pr("join", *map_names(run, run.b), status=6)
    run.a.pr("fence", "b")
    run.b.pr("unfence")
    expect("the old keys are gone", run.array("keys", run.disk).count("2") <= 2, True)
    wait_for("an idle target", lambda: is_quiet(run))
    expect_members(run, run.a, run.b)


def logout(run):
    """the nodes log out, and have kept the negotiated limits"""
    for node in run.nodes:
        node.call("Logout", everything=True, force=True)
    expect("violations", run.array.logged("^violation.*"), [])


STEPS = (login, io, lun_changes, alua, drain, join, reconnect, takeover, fence, replace, logout)
