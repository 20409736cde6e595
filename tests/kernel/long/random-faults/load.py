# SPDX-License-Identifier: LGPL-2.1-or-later
"""Reads and writes each device until the file STOP exists, and then removes that file.

Usage: load.py EVENT-LOG STOP DEVICE...
A device gets about one request per second after each event, and fewer later, so that the guest is
mostly idle.
Prints "START END DEVICE read|write ok|error|denied|wrong|open" for each request. New requests do not wait
for earlier ones, so the log shows whether new I/O flows while an old request hangs.
"""

import mmap
import os
import random
import sys
import threading
import time
from queue import SimpleQueue

EXTENTS = 16  # of each device; each has at most one open request
SIZE = 16384
BUSY_SECONDS = 25  # after an event
QUIET_SHARE = 0.12  # of the requests are sent at other times


class Extent:
    def __init__(self, device, disk, index):
        self.device, self.disk, self.offset = device, disk, (64 + index) * SIZE
        self.buffer = mmap.mmap(-1, SIZE)
        self.contents = {bytes(8)}  # after a failed write, the extent may have either content
        self.request = None  # the start and the kind of the open request
        self.queue = SimpleQueue()
        threading.Thread(target=self.serve, daemon=True).start()

    def write(self):
        stamp = os.urandom(8)
        self.buffer[:] = stamp * (SIZE // 8)
        self.contents.add(stamp)
        os.pwrite(self.disk, self.buffer, self.offset)
        self.contents = {stamp}
        return "ok"

    def read(self):
        os.preadv(self.disk, [self.buffer], self.offset)
        found = {self.buffer[at:at + 8] for at in range(0, SIZE, 512)}
        return "ok" if found <= self.contents else "wrong"

    def log(self, request, result):
        os.write(1, f"{request[0]:.3f} {time.time():.3f} {self.device} {request[1]} {result}\n".encode())

    def submit(self, kind):
        self.request = time.time(), kind
        self.queue.put(getattr(self, kind))

    def serve(self):
        while True:
            try:
                result = self.queue.get()()
            except PermissionError:  # the device is read-only
                result = "denied"
            except OSError:
                result = "error"
            self.log(self.request, result)
            self.request = None


def open_extents(device):
    disk = os.open(device, os.O_RDWR | os.O_DIRECT)
    return [Extent(device, disk, index) for index in range(EXTENTS)]


def run(event_log, stop, *devices):
    rng, disks = random.Random(0), [open_extents(device) for device in devices]
    while not os.path.exists(stop):
        share = 1 if time.time() < os.path.getmtime(event_log) + BUSY_SECONDS else QUIET_SHARE
        for extents in disks:
            idle = [extent for extent in extents if not extent.request]
            if idle and rng.random() < share:
                rng.choice(idle).submit(rng.choice(["read", "write"]))
        time.sleep(0.5 + rng.random())
    time.sleep(5)
    for extent in sum(disks, []):
        if extent.request:
            extent.log(extent.request, "open")
    sys.stdout.flush()
    os.remove(stop)


run(*sys.argv[1:])
