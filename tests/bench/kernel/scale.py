# SPDX-License-Identifier: LGPL-2.1-or-later
"""Wait for kernel state on behalf of scale.sh, polling by ioctl and sysfs without forking.

  maps LUNS [PATHS]            prints "listening", then the epoch time in ms when all maps have their paths
  volume WWID                  prints "listening", then the name and the disks of that map when it has four paths
  reads                        sends four reads to every map: sample reads ms=… (until all have completed)
  busy NAME SECONDS PID…       sleeps: sample NAME guest_us=… daemons_us=… (CPU time for each minute)
  saturate SECONDS             reads one map, 16 requests at a time: sample saturated ns=… (for each read)
  paced NAME SECONDS GAP MAPS DEPTH
                               sends DEPTH reads to each of MAPS maps, with GAP seconds between the rounds:
                               sample NAME ms=… (the longest round)
  period SECONDS               sample period s=… (the longest time in which a disk got no command)
  command                      sends TEST UNIT READY to one disk after another: sample command us=… (for each)
  offline LUNS                 sets the first host's disks offline while all maps are being read, prints the
                               time in ms until all maps have failed them, and restores them
  detach SOCKET TARGET LUNS    makes pathd detach the LUNs from 0 on, concurrently; prints the start time
  process PID…                 sample process cpu_ms=… memory_kib=…, for all the processes together
"""

import ctypes
import fcntl
import glob
import json
import mmap
import os
import resource
import socket
import struct
import sys
import threading
import time

DM_HEADER = 312  # struct dm_ioctl
DM_LIST_DEVICES = 0xC138FD02
DM_TABLE_STATUS = 0xC138FD0C
SG_IO = 0x2285
IO_SETUP, IO_GETEVENTS, IO_SUBMIT = 206, 208, 209  # system calls of x86-64
TIMEOUT_S = 3600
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


def volume(wwid):
    link = f"/dev/disk/by-id/dm-uuid-mpath-{wwid}"

    def disks():
        return glob.glob(f"/sys/block/{os.path.basename(os.path.realpath(link))}/slaves/*")

    print("listening", flush=True)
    if wait_for(lambda: len(disks()) == 4, 0.05):
        with open(os.path.dirname(disks()[0]) + "/../dm/name") as file:
            print(file.read().strip(), *map(os.path.basename, disks()))


class Reads:
    """A round of @depth concurrent reads of 4 KiB on each of the first @map_count maps."""

    def __init__(self, map_count, depth):
        resource.setrlimit(resource.RLIMIT_NOFILE, (65536, 65536))
        files = [os.open(device, os.O_RDONLY | os.O_DIRECT) for device in sorted(glob.glob("/dev/dm-*"))[:map_count]]
        self.buffer, self.count, self.context = mmap.mmap(-1, 4096), depth * len(files), ctypes.c_ulong()
        address = ctypes.addressof(ctypes.c_char.from_buffer(self.buffer))
        self.requests = [
            ctypes.create_string_buffer(struct.pack("=16xHhIQQq16x", 0, 0, file, address, 4096, index << 20))
            for file in files for index in range(depth)]  # struct iocb
        self.pointers = (ctypes.c_void_p * self.count)(*map(ctypes.addressof, self.requests))
        self.events = (ctypes.c_int64 * (4 * self.count))()  # struct io_event
        self.syscall = ctypes.CDLL(None).syscall
        self.syscall(IO_SETUP, ctypes.c_long(self.count), ctypes.byref(self.context))

    def run(self):
        """Return the duration in ms. Exit if a read fails."""
        began, number = now_ms(), ctypes.c_long(self.count)
        if (self.syscall(IO_SUBMIT, self.context, number, self.pointers) != self.count or
                self.syscall(IO_GETEVENTS, self.context, number, number, self.events, None) != self.count or
                set(self.events[2::4]) != {4096}):
            sys.exit("a read has failed")
        return now_ms() - began

    def repeat(self, seconds, gap):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            yield self.run()
            if gap:
                time.sleep(gap)


def reads():
    """The path selectors of both daemons spread four concurrent reads over the four paths."""
    sample("reads", ms=Reads(None, 4).run())


def paced(name, seconds, gap, map_count, depth):
    sample(name, ms=max(Reads(int(map_count), int(depth)).repeat(float(seconds), float(gap))))


def guest_busy_ns():
    with open("/proc/timer_list") as file:
        text = file.read()
    now, idle, iowait = (int(text.split(key, 1)[1].replace(":", " ", 1).split()[0])
                         for key in ("now at", ".idle_sleeptime", ".iowait_sleeptime"))
    return now - idle - iowait


def busy(name, seconds, *pids):
    minutes = int(seconds) / 60
    daemons_ms, guest_ns = sum(map(cpu_ms, pids)), guest_busy_ns()
    time.sleep(int(seconds))
    sample(name, guest_us=(guest_busy_ns() - guest_ns) / 1000 / minutes,
           daemons_us=(sum(map(cpu_ms, pids)) - daemons_ms) * 1000 / minutes)


def saturate(seconds):
    load = Reads(1, 16)
    before_ns = guest_busy_ns()
    rounds = sum(1 for _ in load.repeat(float(seconds), 0))
    sample("saturated", ns=(guest_busy_ns() - before_ns) / rounds / load.count)


def period(seconds):
    """Read the command counters of about 64 disks, spread over all, once per second."""
    names = sorted(glob.glob("/sys/class/scsi_device/*"))
    files = [os.open(name + "/device/iorequest_cnt", os.O_RDONLY) for name in names[::len(names) // 64 + 1]]
    counts, changed, longest = {}, {}, 0
    for _ in range(int(seconds)):
        now = time.monotonic()
        for file in files:
            count = os.pread(file, 32, 0)
            longest = max(longest, now - changed.get(file, now))
            if counts.get(file) != count:
                counts[file], changed[file] = count, now
        time.sleep(1)
    sample("period", s=longest)


def command():
    """One system call sends a command, so this is the least that a path check can cost."""
    files = [os.open(disk, os.O_RDONLY) for disk in glob.glob("/dev/sd*")[:256]]
    cdb, count = ctypes.create_string_buffer(6), 4096
    header = struct.pack("=2iB15xQ8xI44x", ord("S"), -1, len(cdb), ctypes.addressof(cdb), 30000)  # sg_io_hdr
    began = now_ms()
    for index in range(count):
        fcntl.ioctl(files[index % len(files)], SG_IO, header)
    sample("command", us=(now_ms() - began) * 1000 / count)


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


def process(*pids):
    sample("process", cpu_ms=sum(map(cpu_ms, pids)), memory_kib=sum(map(memory_kib, pids)))


def read_all(names, stop):
    buffer = mmap.mmap(-1, 4096)
    files = [os.open(b"/dev/mapper/" + name, os.O_RDONLY | os.O_DIRECT) for name in names]
    while not stop.is_set():
        for file in files:
            os.preadv(file, [buffer], 0)


def set_state(files, state):
    """Set the state of all disks together, as when a SCSI host fails. Return the start time."""
    began = now_ms()
    for file in files:
        os.write(file, state)
    return began


def offline(lun_count):
    resource.setrlimit(resource.RLIMIT_NOFILE, (65536, 65536))  # each map is open
    dm, lun_count, stop = Dm(), int(lun_count), threading.Event()
    hosts = {}
    for disk in glob.glob("/sys/block/sd*"):
        host = os.path.realpath(disk + "/device").rsplit("/", 1)[1].split(":")[0]
        hosts.setdefault(int(host), []).append(disk)
    states = [os.open(f"{disk}/device/state", os.O_WRONLY) for disk in hosts[min(hosts)]]
    reader = threading.Thread(target=read_all, args=(dm.names(), stop), daemon=True)
    reader.start()
    time.sleep(2)
    set_realtime_priority()
    began = set_state(states, b"offline\n")
    failed = wait_for(AllMapsInState(dm, lun_count, "F", 1, PORTION), 0.002)
    took = now_ms() - began
    time.sleep(5)
    set_state(states, b"running\n")
    wait_for(AllMapsInState(dm, lun_count, "A", 4), 0.05)
    print(round(took) if failed else "-")
    stop.set()
    reader.join()


if __name__ == "__main__":
    {"maps": maps, "volume": volume, "reads": reads, "process": process, "offline": offline,
     "command": command, "detach": detach, "busy": busy, "saturate": saturate, "paced": paced,
     "period": period}[sys.argv[1]](*sys.argv[2:])
