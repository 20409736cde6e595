# SPDX-License-Identifier: LGPL-2.1-or-later
"""Wait for kernel state on behalf of scale.sh, polling by ioctl and sysfs without forking.

  reloads                      prints "listening"; on SIGTERM, prints the table reloads per map
  maps LUNS [PATHS]            prints "listening", then the epoch time in ms when all maps have their paths
  sessions COUNT               the same, when COUNT sessions are logged in
  offline PID LUNS [SOCKET]    sets the first host's disks offline while all maps are being read, then
                               restores them: sample offline ms=… status_ms=… back_ms=…
  detach SOCKET TARGET LUNS    makes pathd detach the LUNs from 0 on, concurrently; prints the start time
  process PID                  sample process cpu_ms=… memory_kib=…
status_ms is the longest response time of pathd's SOCKET during the test, or "-" without SOCKET.
"""

import fcntl
import glob
import json
import mmap
import os
import resource
import signal
import socket
import struct
import sys
import threading
import time

DM_HEADER = 312  # struct dm_ioctl
DM_LIST_DEVICES = 0xC138FD02
DM_TABLE_STATUS = 0xC138FD0C
TIMEOUT_S = 900
CALLERS = 50
PORTION = 16  # batch size for work that blocks other processes; they run between batches


def now_ms():
    return time.time() * 1000


def cpu_ms(pid):
    return time.clock_gettime((~int(pid) << 3) | 2) * 1000  # the CPU clock of another process


def memory_kib(pid):
    with open(f"/proc/{pid}/status") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("VmRSS"))


def sample(name, **values):
    print("sample", name, *(f"{key}={value if isinstance(value, str) else round(value)}"
                            for key, value in values.items()), flush=True)


class Dm:
    def __init__(self):
        self.control = os.open("/dev/mapper/control", os.O_RDWR)

    def call(self, request, name=b"", size=16384):
        buffer = bytearray(size)
        struct.pack_into("=3I2I", buffer, 0, 4, 0, 0, size, DM_HEADER)
        buffer[48:48 + len(name)] = name
        fcntl.ioctl(self.control, request, buffer, True)
        return buffer, struct.unpack_from("=I", buffer, 16)[0]

    def names(self):
        buffer, at = self.call(DM_LIST_DEVICES, size=1 << 20)
        found = []
        while True:
            device, following = struct.unpack_from("=QI", buffer, at)
            if device:
                found.append(bytes(buffer[at + 12:buffer.index(0, at + 12)]))
            if not following:
                return found
            at += following

    def states(self, name):
        """Return the state letters of the map's paths, such as "AAFA"."""
        buffer, start = self.call(DM_TABLE_STATUS, name)
        words = bytes(buffer[start + 40:buffer.index(0, start + 40)]).decode().split()
        return "".join(words[index + 1] for index, word in enumerate(words)
                       if ":" in word and word.replace(":", "").isdigit())


def wait_for(condition, pause=0.1):
    end = time.monotonic() + TIMEOUT_S
    while not condition():
        if time.monotonic() > end:
            return False
        time.sleep(pause)
    return True


class AllMapsInState:
    """Check whether all maps have @wanted paths in state @letter.

    To leave CPU time for the daemon, one call checks at most @portion maps and stops at the first mismatch.
    """

    def __init__(self, dm, lun_count, letter, wanted, portion=1 << 20):
        self.dm, self.lun_count, self.letter, self.wanted = dm, lun_count, letter, wanted
        self.left, self.portion = [], portion

    def __call__(self):
        if not self.left:
            names = self.dm.names()
            if len(names) < self.lun_count:
                return False
            self.left = names
        for name in self.left[:-self.portion - 1:-1]:
            if self.dm.states(name).count(self.letter) < self.wanted:
                break
            self.left.pop()
        return not self.left


# ---- measurements ----

def reloads():
    events = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, 15)  # the kernel's uevents
    events.setsockopt(socket.SOL_SOCKET, 33, 64 << 20)  # SO_RCVBUFFORCE
    events.bind((0, 1))
    print("listening", flush=True)
    resumed, ended = {}, []
    signal.signal(signal.SIGTERM, lambda *_: ended.append(True))
    events.settimeout(0.2)
    while not ended:
        try:
            words = events.recv(16384).decode(errors="replace").split("\0")
        except TimeoutError:
            continue
        values = dict(word.split("=", 1) for word in words if "=" in word)
        # Count only resumes after a table load. Path events have DM_ACTION, synthetic events SYNTH_UUID.
        if values.get("ACTION") == "change" and values.get("DEVNAME", "").startswith("dm-") and \
                "DM_ACTION" not in values and "SYNTH_UUID" not in values:
            resumed[values["DEVNAME"]] = resumed.get(values["DEVNAME"], 0) + 1
    print(f"{sum(resumed.values()) / max(len(resumed), 1) - 1:.2f}")


def set_realtime_priority():
    """Switch to real-time priority, so that this process waits only for the daemon."""
    os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(3))


def print_time_when(condition):
    set_realtime_priority()
    print("listening", flush=True)
    reached = wait_for(condition, 0.2)
    print(round(now_ms()) if reached else "-", flush=True)


def maps(lun_count, paths=4):
    print_time_when(AllMapsInState(Dm(), int(lun_count), "A", int(paths)))


def detach(path, target, lun_count):
    """Send all calls of each connection at once; pathd replies to them in sequence."""
    print(round(now_ms()))
    shares = [range(first, int(lun_count), CALLERS) for first in range(CALLERS)]
    clients = [socket.socket(socket.AF_UNIX) for _ in shares]
    for client, luns in zip(clients, shares):
        client.connect(path)
        for lun in luns:
            parameters = {"target": target, "lun": lun, "wait_ms": 600000}
            client.sendall(json.dumps({"method": "org.pathd.DetachLun", "parameters": parameters}).encode() + b"\0")
    for client, luns in zip(clients, shares):
        replies = b""
        while replies.count(b"\0") < len(luns):
            more = client.recv(65536)
            replies += more
            if not more or b'"error"' in replies:
                sys.exit(f"pathd replied {replies[-300:]}")


def process(pid):
    sample("process", cpu_ms=cpu_ms(pid), memory_kib=memory_kib(pid))


def read_all(names, stop):
    buffer = mmap.mmap(-1, 4096)
    files = [os.open(b"/dev/mapper/" + name, os.O_RDONLY | os.O_DIRECT) for name in names]
    while not stop.is_set():
        for file in files:
            os.preadv(file, [buffer], 0)


def poll_status(path, slowest, stop):
    client = socket.socket(socket.AF_UNIX)
    client.connect(path)
    call = json.dumps({"method": "org.pathd.GetStatus"}).encode() + b"\0"
    while not stop.is_set():
        sent_at = time.monotonic()
        client.sendall(call)
        reply = b""
        while not reply.endswith(b"\0"):
            more = client.recv(65536)
            if not more:
                raise ConnectionError(f"pathd closed the connection after {len(slowest)} replies; received {reply}")
            reply += more
        if b'"error"' in reply:
            raise ConnectionError(f"pathd replied {reply}")
        slowest.append((time.monotonic() - sent_at) * 1000)
        time.sleep(0.02)


def in_child(function, *arguments):
    """Run the function in a child process. Return a function that stops it and returns its largest result."""
    reader, writer = os.pipe()
    child = os.fork()
    if child == 0:
        set_realtime_priority()
        stop, results = threading.Event(), []
        signal.signal(signal.SIGTERM, lambda *_: stop.set())
        try:
            function(*arguments, results, stop)
            os.write(writer, f"{max(results):.1f}".encode())
        except (OSError, ValueError) as error:
            print(f"cannot query the status: {error}", file=sys.stderr, flush=True)
            os.write(writer, b"-")
        os._exit(0)
    os.close(writer)

    def end():
        os.kill(child, signal.SIGTERM)
        os.waitpid(child, 0)
        return os.read(reader, 64).decode()
    return end


def set_state(files, state):
    """Set the state of all disks together, as when a SCSI host fails. Return the start time."""
    began = now_ms()
    for file in files:
        os.write(file, state)
    return began


def offline(pid, lun_count, path=""):
    resource.setrlimit(resource.RLIMIT_NOFILE, (65536, 65536))  # each map is open
    dm, lun_count, stop = Dm(), int(lun_count), threading.Event()
    hosts = {}
    for disk in glob.glob("/sys/block/sd*"):
        host = os.path.realpath(disk + "/device").rsplit("/", 1)[1].split(":")[0]
        hosts.setdefault(int(host), []).append(disk)
    states = [os.open(f"{disk}/device/state", os.O_WRONLY) for disk in hosts[min(hosts)]]
    reader = threading.Thread(target=read_all, args=(dm.names(), stop), daemon=True)
    reader.start()
    stop_polling = in_child(poll_status, path) if path else None
    time.sleep(2)
    set_realtime_priority()
    began = set_state(states, b"offline\n")
    failed = wait_for(AllMapsInState(dm, lun_count, "F", 1, PORTION), 0.002)
    took = now_ms() - began
    time.sleep(1)
    status = stop_polling() if stop_polling else "-"
    time.sleep(4)
    began = set_state(states, b"running\n")
    back = wait_for(AllMapsInState(dm, lun_count, "A", 4), 0.05)
    sample("offline", ms=took if failed else "-", status_ms=status,
           back_ms=now_ms() - began if back else "-")
    stop.set()
    reader.join()


def sessions(count):
    directory, done = "/sys/class/iscsi_session/", set()

    def are_logged_in():  # skips sessions that were already seen logged in
        for name in set(os.listdir(directory)) - done:
            try:
                with open(f"{directory}{name}/state") as file:
                    if file.read().strip() == "LOGGED_IN":
                        done.add(name)
            except OSError:
                pass
        return len(done) >= int(count)

    print_time_when(are_logged_in)


if __name__ == "__main__":
    {"reloads": reloads, "maps": maps, "process": process, "offline": offline,
     "sessions": sessions, "detach": detach}[sys.argv[1]](*sys.argv[2:])
