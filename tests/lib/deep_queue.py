# SPDX-License-Identifier: LGPL-2.1-or-later
"""Keeps 32 requests of 64 KiB outstanding on a map of either data plane, until it is killed.

Usage: deep_queue.py DEVICE read|write|mixed FIRST-BYTE
DEVICE is a block device or an NBD socket. The requests use 4 MiB, and are not adjacent, so that the kernel
cannot merge them. The target must limit their rate. Once per second, the program prints the numbers of
successful and of failed requests so far, and repeats the failed ones.
"""
import collections
import ctypes
import errno
import mmap
import os
import select
import struct
import sys
import time

from volume_io import Disconnected, NbdExport

DEPTH = 32
REQUEST_BYTES = 65536
Request = collections.namedtuple("Request", "is_write offset")


class DiskQueue:
    """Linux AIO. The structures are those of <linux/aio_abi.h>."""
    IOCB = struct.Struct("=Q8xH2xIQQq16x")
    EVENT = struct.Struct("=Q8xq8x")

    def __init__(self, path, requests):
        fd = os.open(path, os.O_RDWR | os.O_DIRECT)
        self.aio = ctypes.CDLL("libaio.so.1")
        self.context = ctypes.c_void_p()
        self.buffer = mmap.mmap(-1, REQUEST_BYTES)
        address = ctypes.addressof(ctypes.c_char.from_buffer(self.buffer))
        self.iocbs = [ctypes.create_string_buffer(self.IOCB.pack(i, is_write, fd, address, REQUEST_BYTES, offset))
                      for i, (is_write, offset) in enumerate(requests)]
        self.events = ctypes.create_string_buffer(DEPTH * self.EVENT.size)
        assert self.aio.io_setup(DEPTH, ctypes.byref(self.context)) == 0

    def run(self, numbers):
        """Submit these requests, and wait for up to a second. Return (number, succeeded) for each completion."""
        iocbs = (ctypes.c_void_p * len(numbers))(*(ctypes.addressof(self.iocbs[i]) for i in numbers))
        assert not numbers or self.aio.io_submit(self.context, ctypes.c_long(len(numbers)), iocbs) == len(numbers)
        count = self.aio.io_getevents(self.context, ctypes.c_long(1), ctypes.c_long(DEPTH), self.events,
                                      (ctypes.c_long * 2)(1, 0))
        events = self.events.raw[:max(count, 0) * self.EVENT.size]
        return [(i, result == REQUEST_BYTES) for i, result in self.EVENT.iter_unpack(events)]


class NbdQueue:
    """Like an NBD client that reconnects, it repeats the open requests after a restart of pathd."""
    REPLY = struct.Struct(">4xIQ")

    def __init__(self, path, requests):
        self.path = path
        self.requests = requests
        self.open = set()
        self.socket = None
        self.outgoing, self.incoming = bytearray(), bytearray()

    def encode(self, number):
        is_write, offset = self.requests[number]
        header = struct.pack(">IHHQQI", 0x25609513, 0, is_write, number, offset, REQUEST_BYTES)
        return header + bytes(REQUEST_BYTES * is_write)

    def connect(self):
        self.socket = NbdExport(self.path).socket
        self.socket.setblocking(False)
        self.outgoing, self.incoming = bytearray().join(map(self.encode, self.open)), bytearray()

    def transfer(self):
        readable, writable, _ = select.select([self.socket], [self.socket] if self.outgoing else [], [], 1)
        if writable:
            del self.outgoing[:self.socket.send(self.outgoing)]
        if readable:
            data = self.socket.recv(4 * REQUEST_BYTES)
            if not data:
                raise Disconnected("pathd closed the NBD connection")
            self.incoming += data

    def take_replies(self):
        while len(self.incoming) >= self.REPLY.size:
            error, number = self.REPLY.unpack_from(self.incoming)
            length = self.REPLY.size + (0 if error or self.requests[number].is_write else REQUEST_BYTES)
            if len(self.incoming) < length:
                return
            del self.incoming[:length]
            if error != errno.ESHUTDOWN:
                self.open.remove(number)
                yield number, error == 0

    def run(self, numbers):
        """See DiskQueue.run()."""
        self.open.update(numbers)
        self.outgoing += b"".join(map(self.encode, numbers))
        try:
            if not self.socket:
                self.connect()
            self.transfer()
        except (Disconnected, ConnectionError):
            self.socket = None
            time.sleep(1)
        return list(self.take_replies())


def main(path, pattern, first_byte):
    requests = [Request({"read": 0, "write": 1, "mixed": i % 2}[pattern], int(first_byte) + 2 * i * REQUEST_BYTES)
                for i in range(DEPTH)]
    queue = (DiskQueue if path.startswith("/dev/") else NbdQueue)(path, requests)
    due, delayed = list(range(DEPTH)), []
    counts = collections.Counter()
    next_report = 0
    while True:
        completions, due = queue.run(due), []
        for number, succeeded in completions:
            counts[succeeded] += 1
            (due if succeeded else delayed).append(number)
        if time.monotonic() >= next_report:
            next_report = time.monotonic() + 1
            print(counts[True], counts[False], flush=True)
            due, delayed = due + delayed, []


if __name__ == "__main__":
    main(*sys.argv[1:])
