# SPDX-License-Identifier: LGPL-2.1-or-later
"""Sixteen concurrent callers attach, verify and detach new volumes; see container-host.sh.

Usage: container-callers.py PLANE FIRST COUNT strict|retry PORTAL...
With "strict", no call may fail, and the status must stay ok. With "retry", a caller repeats a step that fails
with an error message, as the kubelet does, and a line on standard output reports the moment for the fault. A
call that hangs, an I/O error and wrong data always fail the run.
"""
import contextlib
import itertools
import json
import os
import random
import socket
import subprocess
import sys
import threading
import time
import traceback

from volume_io import ZEROES, Disconnected, open_volume, replace_block, stamp

CALLERS = 16
VOLUME_LIMIT_S = 600 if sys.argv[1] == "kernel" else 120  # guards against a hang
LASTING_LUNS = 2
IQN = "iqn.2026-01.org.example"
plane, first, count, mode, *portals = sys.argv[1:]


class CallFailed(Exception):
    """A call has failed with an error message."""


def call(method, accept=(), **parameters):
    """Calls the API. `accept` lists the causes that are not failures."""
    data = b""
    try:
        with socket.socket(socket.AF_UNIX) as link:
            link.connect(os.environ["PATHD_SOCKET"])
            link.sendall(json.dumps({"method": "org.pathd." + method, "parameters": parameters}).encode() + b"\0")
            while not data.endswith(b"\0"):
                part = link.recv(65536)
                if not part:
                    raise CallFailed(f"{method}: pathd closed the connection")
                data += part
    except (ConnectionError, FileNotFoundError) as error:
        raise CallFailed(f"{method}: {error}") from None
    message = json.loads(data[:-1])
    reply = message.get("parameters", {})
    faults = [reply] if "error" in message else [part.get("fault") for part in reply.get("results", []) + [reply]]
    for fault in filter(None, faults):
        assert fault.get("reason") and fault.get("cause"), f"{method} failed without a cause: {fault}"
        if fault["cause"] not in accept:
            raise CallFailed(f"{method}: {fault['cause']}: {fault['reason']}")
    return reply


def run(*command, accept=()):
    """Runs a program. `accept` lists the exit statuses that are not failures."""
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    if result.returncode != 0 and result.returncode not in accept:
        text = " ".join((result.stderr or result.stdout).split())
        assert result.returncode > 0 and text, f"{command} failed with status {result.returncode}: {text}"
        raise CallFailed(f"{command[0]}: {text}")
    return result.stdout.strip()


def null_wwid(serial, index):
    """See lun_identifier() in the null target."""
    value = 0xCBF29CE484222325
    for byte in serial.encode():
        value = (value ^ byte) * 0x100000001B3
    return f"36025385000000000{(value + index) % 2**64:016x}"


class ApiVolume:
    """A volume with a separate target, which the caller uses through the API."""

    def __init__(self, number):
        self.target, self.wwid = f"{IQN}:single:{number}", null_wwid("single", number)

    def find_map(self):
        return call("GetMap", map=self.wwid)["map"]

    def has_device(self):
        return bool(call("GetMap", map=self.wwid, accept=["map-not-found"]).get("map", {}).get("device"))

    def has_session(self):
        return any(session["target"] == self.target for session in call("ListSessions")["sessions"])

    def attach(self):
        call("Login", target=self.target, portals=portals, no_discovery=True)
        return self.find_map()

    def detach(self):
        if mode == "strict" or self.has_session():
            call("Logout", target=self.target)


class PathctlVolume(ApiVolume):
    def attach(self):
        run("pathctl", "login", self.target, "--no-discovery", *(f"--portal={portal}" for portal in portals))
        return self.find_map()

    def detach(self):
        if mode == "strict" or self.has_session():
            run("pathctl", "logout", self.target)


class IscsiadmVolume(ApiVolume):
    """Like a CSI driver, the caller polls for the map after the login."""

    iscsiadm = ["iscsiadm"]

    def node(self, *arguments):
        already_done = (15, 21) if mode == "retry" else ()
        run(*self.iscsiadm, "-m", "node", "-T", self.target, *arguments, accept=already_done)

    def attach(self):
        for portal in portals:
            self.node("-p", portal, "-o", "new")
        self.node("--login")
        while True:
            found = call("GetMap", map=self.wwid, accept=["map-not-found"]).get("map")
            if found and found["paths_usable"] and os.path.exists(device_of(found)):
                return found
            if mode == "retry" and not self.has_session():
                raise CallFailed("iscsiadm: the sessions no longer exist")
            time.sleep(0.5)

    def detach(self):
        if plane == "kernel" and self.has_device():
            run("multipath", "-f", self.wwid)
        self.node("--logout")
        self.node("-o", "delete")


class IscsidVolume(IscsiadmVolume):
    """The caller's image contains the original iscsiadm, which logs in through iscsid."""

    iscsiadm = os.environ.get("IMAGE_ISCSIADM", "").split()
    records = threading.Lock()  # the original fails if a record appears or vanishes while it reads them

    def node(self, *arguments):
        with self.records:
            super().node(*arguments)

    def has_session(self):
        return f" {self.target} " in run(*self.iscsiadm, "-m", "session", accept=[21])


class SharedTargetVolume(ApiVolume):
    """A LUN of the target that also has the lasting volumes."""

    def __init__(self, number):
        self.lun = LASTING_LUNS + number // len(KINDS)
        self.target, self.wwid = f"{IQN}:shared", null_wwid("shared", self.lun)

    def attach(self):
        return call("AttachLun", target=self.target, lun=self.lun)["map"]

    def detach(self):
        call("DetachLun", target=self.target, lun=self.lun)


KINDS = (ApiVolume, PathctlVolume, IscsiadmVolume, SharedTargetVolume)
if IscsidVolume.iscsiadm:
    KINDS += (IscsidVolume,)


def device_of(found):
    return found["node" if plane == "kernel" else "socket"]


def attach_and_verify(volume):
    found = volume.attach()
    assert found["wwid"] == volume.wwid, f"wrong data: the map has the WWID {found['wwid']}"
    with contextlib.closing(open_volume(device_of(found))) as device:
        replace_block(device, 0, ZEROES, stamp(volume.wwid))


def repeat(number, step):
    for attempt in itertools.count():
        try:
            return step()
        except (CallFailed, Disconnected) as error:
            if mode == "strict":
                raise
            sys.stderr.write(f"retry: volume {number}: {error}\n")
            time.sleep(min(2**attempt, 4))


def fail(number, text):
    sys.stderr.write(f"volume {number}: {text}\n")
    os._exit(1)


def check_status():
    """The other callers are in the middle of their steps."""
    if mode == "strict":
        status = call("GetStatus")
        assert status["state"] == "ok", f"the status is {status['state']}: {status['problems']}"


def serve(numbers, attached, fault_at, running):
    for number in numbers:
        running[number] = (time.monotonic(), threading.get_ident())
        volume = KINDS[number % len(KINDS)](number)
        try:
            repeat(number, lambda: attach_and_verify(volume))
            check_status()
            if next(attached) == fault_at and mode == "retry":
                print("ready for the fault", flush=True)
            repeat(number, volume.detach)
            check_status()
        except Exception:
            fail(number, traceback.format_exc())
        del running[number]


def main():
    random.seed(f"{os.environ.get('PATHD_TEST_SEED', 1)} {first}")
    numbers, running = iter(range(int(first), int(first) + int(count))), {}
    shared = (numbers, itertools.count(), random.randint(0, int(count) // 3), running)
    threads = [threading.Thread(target=serve, args=shared) for _ in range(CALLERS)]
    for thread in threads:
        thread.start()
    for thread in threads:
        while thread.is_alive():
            thread.join(10)
            for number, (begun, caller) in running.copy().items():
                if time.monotonic() > begun + VOLUME_LIMIT_S:
                    fail(number, "hangs in\n" + "".join(traceback.format_stack(sys._current_frames()[caller])))


main()
