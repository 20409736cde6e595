#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""One user of a cluster disk. It keeps writing a growing number to the block that is its tag.

Like a mounted file system, it stays open after an error and tries again.
Usage: writer.py DEVICE|NBD-SOCKET TAG
"""
import mmap
import os
import sys
import time

SIZE = 4096
path, offset = sys.argv[1], int(sys.argv[2]) * SIZE
block = mmap.mmap(-1, SIZE)  # page-aligned for O_DIRECT
if path.startswith("/dev/"):
    fd = os.open(path, os.O_RDWR | os.O_DIRECT)
    write, failure = lambda: os.pwrite(fd, block, offset), OSError
else:
    import nbd

    export = nbd.NBD()
    export.connect_unix(path)
    write, failure = lambda: export.pwrite(bytes(block), offset), nbd.Error

for number in range(1, 100000):
    block[:8] = number.to_bytes(8, sys.byteorder)
    try:
        write()
    except failure as error:
        print(f"{time.strftime('%T')} tag {sys.argv[2]}: {error}", flush=True)
    time.sleep(0.2)
