#!/usr/bin/env python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Write stamped blocks, so that the medium shows which writes were executed.

Each of 8 writers owns 32 blocks of 4 KiB. It fills them in turn with its number and a sequence
number, one write at a time.
  stamps.py write DEVICE AREA COUNT   issues COUNT writes per writer and prints each writer's last
                                      acknowledged number; exits with 1 if all writers got an error
  stamps.py read DEVICE AREA          prints each writer's last number on the medium; fails if a
                                      block does not contain what its writer wrote
"""

import mmap
import os
import struct
import sys

WRITERS, BLOCKS, SIZE = 8, 32, 4096
AREA = WRITERS * BLOCKS * SIZE
STAMP = struct.Struct("<4Q")  # magic, area, writer, sequence number
MAGIC = 0x7061746864


def offset_of(area, writer, sequence=0):
    return area * AREA + (writer * BLOCKS + sequence % BLOCKS) * SIZE


def last_of(fd, area, writer):
    blocks = mmap.mmap(-1, BLOCKS * SIZE)  # page-aligned for O_DIRECT
    os.preadv(fd, [blocks], offset_of(area, writer))
    found = []
    for index in range(BLOCKS):
        block = blocks[index * SIZE : (index + 1) * SIZE]
        stamp = block[: STAMP.size]
        if block != stamp * (SIZE // STAMP.size):
            sys.exit(f"writer {writer}, block {index}: torn write")
        magic, *whose, sequence = STAMP.unpack(stamp)
        if magic == 0:
            continue
        if whose != [area, writer] or sequence % BLOCKS != index:
            sys.exit(f"writer {writer}, block {index}: unexpected stamp (area and writer {whose}, sequence {sequence})")
        found.append(sequence)
    last = max(found, default=0)
    if sorted(found) != list(range(max(1, last - BLOCKS + 1), last + 1)):
        sys.exit(f"writer {writer}: numbers are missing below {last}: {sorted(found)}")
    return last


def write(fd, area, writer, count, acknowledged):
    block = mmap.mmap(-1, SIZE)
    (last,) = struct.unpack_from("<Q", acknowledged, writer * 8)
    for sequence in range(last + 1, last + count + 1):
        block[:] = STAMP.pack(MAGIC, area, writer, sequence) * (SIZE // STAMP.size)
        os.pwritev(fd, [block], offset_of(area, writer, sequence))
        struct.pack_into("<Q", acknowledged, writer * 8, sequence)


def run_writers(device, area, count):
    fd = os.open(device, os.O_RDWR | os.O_DIRECT)
    acknowledged = mmap.mmap(-1, SIZE)  # shared with the children
    for writer in range(WRITERS):  # read before any writer starts: later, even reads may be denied
        struct.pack_into("<Q", acknowledged, writer * 8, last_of(fd, area, writer))
    children = []
    for writer in range(WRITERS):
        child = os.fork()
        if child == 0:
            try:
                write(fd, area, writer, count, acknowledged)
            except OSError as error:
                print(f"writer {writer}: {error}", file=sys.stderr)
                os._exit(1)
            os._exit(0)
        children.append(child)
    failed = [os.waitpid(child, 0)[1] != 0 for child in children]
    print(*struct.unpack_from(f"<{WRITERS}Q", acknowledged))
    return all(failed)


def main():
    verb, device, area = sys.argv[1], sys.argv[2], int(sys.argv[3])
    if verb == "write":
        sys.exit(run_writers(device, area, int(sys.argv[4])))
    fd = os.open(device, os.O_RDONLY | os.O_DIRECT)
    print(*(last_of(fd, area, writer) for writer in range(WRITERS)))


main()
