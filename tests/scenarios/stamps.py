#!/usr/bin/env python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Write stamped blocks to an NBD export and verify that no block reverts to an older stamp.

Usage: stamps.py [--leaves] [--size BYTES] SOCKET BLOCKS [SEED [FIRST]]

Uses BLOCKS blocks starting at FIRST, until SIGTERM. Each block has one outstanding request at a time.
A write that starts with "slow MS;" is delayed by targets/slow-disk.c. If the connection closes, the
client reconnects and repeats the outstanding requests, as QEMU does. With --leaves, it also
disconnects at random. At the end, after the slowest write, all blocks are read again.

Prints "begun" at the start and "writes N reads N old N connections N errors N longest N" at the end.
The last value is in ms."""
import argparse
import random
import select
import signal
import socket
import struct
import sys
import time

SLOWEST_MS = 400
LEAVES = 1 / 3000  # probability of disconnecting after a reply
WRITE, READ = 1, 0


def stamped(stamp, slow_ms, size):
    head = f"slow {slow_ms};" if slow_ms else "fast;"
    text = f"{head}{stamp:010d};".encode()
    return text + bytes([stamp % 251]) * (size - len(text))


def stamp_of(data):
    parts = data[:32].split(b";")
    stamp = int(parts[1]) if len(parts) > 2 and parts[1].isdigit() else 0
    return stamp if data[32:] == bytes([stamp % 251]) * (len(data) - 32) else -stamp  # torn


class Client:
    def __init__(self, path, first, size):
        self.path = path
        self.first = first
        self.size = size
        self.counts = dict.fromkeys(("writes", "reads", "old", "connections", "errors", "longest"), 0)
        self.link = None
        self.unsent = bytearray()

    def receive(self, length):
        data = b""
        while len(data) < length:
            part = self.link.recv(length - len(data))
            if not part:
                raise ConnectionError("the server closed the connection")
            data += part
        return data

    def connect(self):
        while True:
            try:
                self.link = socket.socket(socket.AF_UNIX)
                self.link.connect(self.path)
                self.receive(18)
                self.link.sendall(struct.pack(">IQII", 3, 0x49484156454F5054, 1, 0))
                self.receive(10)
                self.counts["connections"] += 1
                self.unsent.clear()
                return
            except OSError:
                self.link.close()
                time.sleep(0.01)

    def send(self, kind, block, data):
        offset = (self.first + block) * self.size
        self.unsent += struct.pack(">IHHQQI", 0x25609513, 0, kind, block, offset, self.size) + data

    def is_ready(self):
        """Wait for a reply. The server may not accept more requests until its replies are read."""
        ready, room, _ = select.select([self.link], [self.link] if self.unsent else [], [], 0.1)
        if room:
            del self.unsent[: self.link.send(self.unsent[:65536], socket.MSG_DONTWAIT)]
        return bool(ready)


class Stamps:
    def __init__(self, client, blocks, leaves):
        self.client = client
        self.leaves = leaves
        self.written = [0] * blocks  # the last stamp that was acknowledged
        self.out = {}                # block: kind, stamp, data, when it was first sent
        self.next = 1
        self.ends = False

    def send(self, block, kind, stamp, data):
        self.out[block] = kind, stamp, data, time.monotonic()
        self.client.send(kind, block, data)

    def begin(self, block):
        if random.random() < 0.3 or self.ends:
            self.send(block, READ, self.written[block], b"")
            return
        slow_ms = random.randint(50, SLOWEST_MS) if random.random() < 0.1 else 0
        self.send(block, WRITE, self.next, stamped(self.next, slow_ms, self.client.size))
        self.next += 1

    def end(self):
        magic, error, block = struct.unpack(">IIQ", self.client.receive(16))
        assert magic == 0x67446698
        kind, stamp, _, sent = self.out[block]
        data = self.client.receive(self.client.size) if kind == READ and not error else b""
        del self.out[block]
        self.client.counts["longest"] = max(self.client.counts["longest"], round((time.monotonic() - sent) * 1000))
        if error:
            self.client.counts["errors"] += 1
        elif kind == WRITE:
            self.client.counts["writes"] += 1
            self.written[block] = stamp
        else:
            self.client.counts["reads"] += 1
            self.verify(block, data)
        return block

    def verify(self, block, data):
        found = stamp_of(data)
        if found != self.written[block]:
            self.client.counts["old"] += 1
            # A write that failed may still have reached the medium. tests/lib/fatal.sh matches the prefix.
            prefix = "" if found > self.written[block] and self.client.counts["errors"] else "wrong data: "
            print(f"{prefix}{time.time():.3f} block {block}: stamp {found} instead of {self.written[block]}",
                  file=sys.stderr)
            self.written[block] = found

    def run(self, again):
        """Run until ends is set or all requests have completed. With again, replace each completed
        request."""
        while self.out and not (again and self.ends):
            try:
                if self.client.is_ready():
                    block = self.end()
                    if again:
                        self.begin(block)
                    if self.leaves and random.random() < LEAVES:
                        raise ConnectionError("simulated abrupt disconnect")
            except BlockingIOError:
                pass
            except OSError:
                self.client.link.close()
                self.client.connect()
                for block, (kind, _, data, _) in self.out.items():
                    self.client.send(kind, block, data)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--leaves", action="store_true")
    parser.add_argument("--size", type=int, default=4096)
    parser.add_argument("socket")
    parser.add_argument("blocks", type=int)
    parser.add_argument("seed", type=int, nargs="?", default=1)
    parser.add_argument("first", type=int, nargs="?", default=0)
    options = parser.parse_args()
    random.seed(options.seed)
    client = Client(options.socket, options.first, options.size)
    stamps = Stamps(client, options.blocks, options.leaves)

    def stop(*_):
        stamps.ends = True

    signal.signal(signal.SIGTERM, stop)
    client.connect()
    for block in range(len(stamps.written)):
        stamps.send(block, WRITE, stamps.next, stamped(stamps.next, 0, client.size))
        stamps.next += 1
    print("begun", flush=True)
    stamps.run(True)
    stamps.run(False)
    time.sleep(2 * SLOWEST_MS / 1000)
    for block in range(len(stamps.written)):
        stamps.begin(block)
    stamps.run(False)
    print(" ".join(f"{name} {count}" for name, count in client.counts.items()))


main()
