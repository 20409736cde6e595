#!/usr/bin/env python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Write to all multipath maps in turn and print the number of failures. Usage: writes.py COUNT SECONDS"""
import mmap
import os
import subprocess
import sys
import time

count, seconds = int(sys.argv[1]), float(sys.argv[2])
listed = subprocess.run(["dmsetup", "ls", "--target", "multipath"], capture_output=True, text=True)
disks = [os.open("/dev/mapper/" + line.split()[0], os.O_WRONLY | os.O_DIRECT)
         for line in listed.stdout.splitlines()]
block = mmap.mmap(-1, 4096)  # page-aligned for O_DIRECT
began = time.monotonic()
failed = 0
for i in range(count):
    time.sleep(max(0, began + i * seconds / count - time.monotonic()))
    try:
        os.pwrite(disks[i % len(disks)], block, 0)
    except OSError:
        failed += 1
print(f"sample writes failed={failed} of={count}")
