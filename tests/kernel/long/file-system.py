#!/usr/bin/env python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Change and verify files.

  file-system.py run DIRECTORY STATE SEED   until SIGTERM; then stores the expected files in STATE
  file-system.py verify DIRECTORY STATE

STATE.progress holds the number of operations of the slowest job. Any error gives exit status 1.
"""
import hashlib
import json
import os
import random
import signal
import sys
import threading

JOBS = 3
NAMES = 12
BLOCK = 4096


def content(stamps):
    return b"".join(hashlib.sha256(str(stamp).encode()).digest() * (BLOCK // 32) for stamp in stamps)


def verify(path, stamps):
    with open(path, "rb") as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        if file.read() != content(stamps):
            raise ValueError(f"wrong data in {path}")


def write(path, stamps, first):
    with open(os.open(path, os.O_WRONLY | os.O_CREAT), "wb") as file:
        file.seek(first * BLOCK)
        file.write(content(stamps))
        file.flush()
        os.fsync(file.fileno())


def change(rng, directory):
    path, other = (f"{directory}/{name}" for name in rng.sample(range(NAMES), 2))
    choice = rng.random()
    if path in files:
        verify(path, files[path])
    if path in files and choice < 0.1:
        os.unlink(path)
        del files[path]
    elif path in files and choice < 0.2:
        os.rename(path, other)
        files[other] = files.pop(path)
    else:  # overwrite in place, so that a late write would show
        old = files.get(path, [])
        first = rng.randint(0, min(len(old), 16))
        stamps = [rng.getrandbits(48) for _ in range(rng.choice([1, 2, 8, 32]))]
        write(path, stamps, first)
        files[path] = old[:first] + stamps + old[first + len(stamps):]


def run_job(index):
    rng = random.Random(f"{sys.argv[4]}-{index}")
    try:
        os.mkdir(f"{root}/{index}")
        while not stopping.wait(0.1):
            change(rng, f"{root}/{index}")
            operations[index] += 1
    except (OSError, ValueError) as error:
        print(f"job {index}: {error}", flush=True)
        os._exit(1)


mode, root, state = sys.argv[1:4]
if mode == "verify":
    with open(state) as stored:
        files = json.load(stored)
    found = {f"{root}/{index}/{name}" for index in range(JOBS) for name in os.listdir(f"{root}/{index}")}
    if found != set(files) or not files:
        sys.exit(f"wrong data: missing or unexpected files: {sorted(found ^ set(files))}")
    for name, expected in files.items():
        verify(name, expected)
    sys.exit()

signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
files, operations, stopping = {}, [0] * JOBS, threading.Event()
jobs = [threading.Thread(target=run_job, args=[index]) for index in range(JOBS)]
for job in jobs:
    job.start()
while not signal.sigtimedwait([signal.SIGTERM], 0.25):
    with open(state + ".new", "w") as progress:
        print(min(operations), file=progress)
    os.rename(state + ".new", state + ".progress")
stopping.set()
for job in jobs:
    job.join()
with open(state, "w") as stored:
    json.dump(files, stored)
