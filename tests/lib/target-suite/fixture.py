# SPDX-License-Identifier: LGPL-2.1-or-later
"""The scripted target and the daemons of one run. Sockets replace jq and most calls of pathctl, to save CPU time."""

import contextlib
import json
import mmap
import os
import re
import socket
import struct
import subprocess
import time

import profiles
import volume_io

IQN = "iqn.2026-01.org.example:scripted"
HANG_S = 6 * int(os.environ.get("PATHD_TEST_TIMEOUT_FACTOR", 10))  # only guards against a hang
LUN_BYTES = 1 << 20
REINSTATE_MS = 2000


class Failure(Exception):
    pass


class Fatal(Failure):
    """Wrong data, a write of a fenced node, or a crash."""


def expect(what, found, expected, failure=Failure):
    if found != expected:
        raise failure(f"{what}: found {found!r:.200}, expected {expected!r:.200}")


def wait_for(what, read, expected=True):
    deadline, pause_s = time.monotonic() + HANG_S, 0.01
    while (found := read()) != expected and time.monotonic() < deadline:
        time.sleep(pause_s)
        pause_s = min(2 * pause_s, 0.25)
    expect(what, found, expected)


class Server:
    """A process with a control socket."""

    def __init__(self, command, log_path, socket_path):
        self.log_path, self.socket_path = log_path, socket_path
        with open(log_path, "ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def listens(self):
        expect(f"exit status; see {self.log_path}", self.process.poll(), None)
        with socket.socket(socket.AF_UNIX) as client:
            return client.connect_ex(self.socket_path) == 0

    def exchange(self, request, terminator):
        with socket.socket(socket.AF_UNIX) as client:
            client.settimeout(HANG_S)
            client.connect(self.socket_path)
            client.sendall(request.encode() + terminator)
            reply = b""
            while not reply.endswith(terminator):
                part = client.recv(1 << 16)
                if not part:
                    raise Failure(f"no reply to {request}")
                reply += part
        return reply[:-1].decode()

    def logged(self, pattern):
        with open(self.log_path, errors="replace") as log:
            return re.findall(pattern, log.read(), re.MULTILINE)

    def stop(self):
        self.process.terminate()
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(HANG_S)
        return self.kill()

    def kill(self):
        self.process.kill()
        return self.process.wait()


class Array(Server):
    def __init__(self, directory, script, options):
        program = os.path.join(os.path.dirname(profiles.__file__), "scripted-target")
        control = f"{directory}/scripted.sock"
        settings = [f"--set={key}={json.dumps(value)}" for key, value in script.items()]
        super().__init__([program, "--control", control, "--port=0", "--port=0", *settings, *options],
                         f"{directory}/scripted.log", control)

    def ports(self):
        return self.logged(r"^listening .*:(\d+)")

    def __call__(self, *words):
        reply = self.exchange(" ".join(map(str, words)), b"\n").split()
        expect(" ".join(reply), reply[0], "ok")
        return " ".join(reply[2:-2])


class Node(Server):
    def __init__(self, directory, name, build, plane, settings):
        home = f"{directory}/{name}"
        self.name, self.pathctl = name, f"{build}/tools/pathctl"
        os.makedirs(f"{home}/state", exist_ok=True)
        text = f"""[initiator]
            name = iqn.2026-01.org.example:{name}
            [session]
            reinstate-timeout = {REINSTATE_MS}ms
            [map]
            marginal-failures = 0
            {settings}"""
        with open(f"{home}/pathd.conf", "w") as config:
            config.writelines(line.strip() + "\n" for line in text.splitlines())
        with open(f"{home}/nodes", "w") as nodes:
            nodes.write("1 a\n2 b\n")
        super().__init__([f"{build}/pathd/pathd", "--plane", plane, "--config", f"{home}/pathd.conf",
                          "--run-dir", f"{home}/run", "--state-dir", f"{home}/state"],
                         f"{directory}/{name}.log", f"{home}/run/pathd.sock")

    def call(self, method, **parameters):
        request = {"method": f"org.pathd.{method}", "parameters": parameters}
        reply = json.loads(self.exchange(json.dumps(request), b"\0"))
        if "error" in reply or reply["parameters"].get("fault"):
            raise Failure(f"node {self.name}: {method} {parameters}: {reply}")
        return reply["parameters"]

    def pr(self, *words, status=0):
        result = subprocess.run([self.pathctl, "pr", *words], env={**os.environ, "PATHD_SOCKET": self.socket_path},
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        expect(f"node {self.name}: pr {words}: {result.stdout!r}: exit status", result.returncode, status)

    def paths(self, lun):
        return [path for path in self.call("ListPaths")["paths"] if path["lun"] & 0x3FFF == lun]

    def usable_paths(self, lun):
        return sum(path["usable"] and not path["holds"] for path in self.paths(lun))

    def map(self, lun):
        return self.call("GetMap", map=self.paths(lun)[0]["map"])["map"]

    def reservation(self, lun):
        """Return the state and the number of admitted paths."""
        found = self.call("ListReservations", map=self.map(lun)["name"])["reservations"][0]
        return found["state"], sum(path["admitted"] for path in found["paths"])

    def open(self, lun):
        found = self.map(lun)
        if not found["socket"] and not found["device"]:
            wait_for("the map's device", lambda: any(self.map(lun)[field] for field in ("socket", "device")))
            found = self.map(lun)
        return contextlib.closing(Export(found["socket"]) if found["socket"] else Disk("/dev/" + found["device"]))

    def write(self, lun, offset, data):
        with self.open(lun) as volume:
            volume.write_at(offset, data)

    def verify(self, lun, offset, data):
        with self.open(lun) as volume:
            expect(f"wrong data on LUN {lun} at {offset}", volume.read_at(offset, len(data)), data, Fatal)


class Disk(volume_io.BlockDevice):
    def read_at(self, offset, length):
        buffer = mmap.mmap(-1, length)
        return buffer[:os.preadv(self.fd, [buffer], offset)]

    def write_at(self, offset, data):
        buffer = mmap.mmap(-1, len(data))
        buffer[:] = data
        expect("bytes written", os.pwrite(self.fd, buffer, offset), len(data))

    def flush(self):
        os.fsync(self.fd)


class Export(volume_io.NbdExport):
    def __init__(self, path):
        super().__init__(path)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", HANG_S, 0))

    def read_at(self, offset, length):
        self.request(0, offset, length)
        return self.exchange(b"", length)

    def write_at(self, offset, data):
        self.request(1, offset, len(data), data)

    def flush(self):
        self.request(3, 0, 0)
