#!/usr/bin/env python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Write stamped blocks to a device and verify them, until SIGTERM. Usage: faults.py DEVICE [BUSY-SECONDS]

In the first BUSY-SECONDS, the jobs only write, and do not pause.
Prints "started" when every job has completed I/O, and finally one line:
  longest=MS errors=N wrong=N stuck=N
A job is stuck if its request is still open STUCK_S after SIGTERM.
"""
import mmap
import os
import signal
import struct
import sys
import threading
import time

SIZES = 4096, 4096, 65536, 65536  # one job for each
SLOTS = 3  # few, so that a late write soon meets newer data
PAUSE_S = 0.25
STUCK_S = 90


class Job(threading.Thread):
    def __init__(self, index, size):
        super().__init__(daemon=True)
        self.offset, self.size = (index + 1) << 20, size
        self.buffer = mmap.mmap(-1, size)  # page-aligned for O_DIRECT
        self.allowed = [[] for _ in range(SLOTS)]  # the stamps that each slot may contain
        self.longest = self.errors = self.wrong = 0
        self.open_since = None
        self.started = threading.Event()

    def transfer(self, call, slot):
        self.open_since = time.monotonic()
        try:
            done = call(device, [self.buffer], self.offset + slot * self.size) == self.size
        except OSError:
            done = False
        self.longest = max(self.longest, time.monotonic() - self.open_since)
        self.open_since = None
        self.errors += not done
        return done

    def verify(self, slot):
        if self.allowed[slot] and self.transfer(os.preadv, slot):
            data = self.buffer[:]
            blocks = [data[at:at + 4096] for at in range(0, self.size, 4096)]
            good = [stamp * (4096 // len(stamp)) for stamp in self.allowed[slot]]
            self.wrong += sum(block not in good for block in blocks)

    def write(self, slot):
        stamp = struct.pack("QQ", self.offset + slot, time.monotonic_ns())
        self.buffer[:] = stamp * (self.size // len(stamp))
        if self.transfer(os.pwritev, slot):
            self.allowed[slot] = [stamp]
        elif self.allowed[slot]:  # a failed write may have been executed
            self.allowed[slot].append(stamp)

    def run(self):
        while not stopping.is_set():
            for slot in range(SLOTS):
                if time.monotonic() < busy_until:
                    self.write(slot)
                    continue
                self.verify(slot)
                self.write(slot)
                time.sleep(PAUSE_S)
            self.started.set()
        for slot in range(SLOTS):
            self.verify(slot)


signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
device = os.open(sys.argv[1], os.O_RDWR | os.O_DIRECT)
busy_until = time.monotonic() + (float(sys.argv[2]) if len(sys.argv) > 2 else 0)
stopping = threading.Event()
jobs = [Job(index, size) for index, size in enumerate(SIZES)]
for job in jobs:
    job.start()
    time.sleep(PAUSE_S / len(jobs))
for job in jobs:
    job.started.wait()
print("started", flush=True)
signal.sigwait([signal.SIGTERM])
stopping.set()
deadline = time.monotonic() + STUCK_S
for job in jobs:
    job.join(max(0, deadline - time.monotonic()))
now = time.monotonic()
longest = max(max(job.longest, now - (job.open_since or now)) for job in jobs)
print(f"longest={longest * 1000:.0f} errors={sum(job.errors for job in jobs)}",
      f"wrong={sum(job.wrong for job in jobs)} stuck={sum(job.is_alive() for job in jobs)}", flush=True)
