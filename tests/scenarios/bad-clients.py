#!/usr/bin/env python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Misbehaving clients: idle, greedy, stalled or disconnected in mid-request, or sending garbage.

Usage: bad-clients.py SEED CONTROL-SOCKET NBD-SOCKET...
Runs until SIGTERM, then prints the number of clients. The clients write only at offsets from 8 MiB on."""
import os
import random
import signal
import socket
import struct
import sys
import time

MIB = 1 << 20
OWN = 8 * MIB  # lower offsets belong to other writers
MOST = 24      # concurrent clients per socket
READ, WRITE, DISCONNECT, FLUSH, TRIM, ZERO = 0, 1, 2, 3, 4, 6


def request(command, offset, length, flags=0, data=b""):
    return struct.pack(">IHHQQI", 0x25609513, flags, command, random.randrange(1 << 64), offset, length) + data


def random_offset(length):
    return OWN + random.randrange((8 * MIB - length) // 4096 + 1) * 4096


# ---- NBD: each function is the behavior of one client after the handshake ----

def idle(link):
    pass


def reads_nothing(link):
    for _ in range(random.randrange(1, 65)):
        link.sendall(request(READ, random_offset(MIB), MIB))


def writes_and_disconnects(link):
    for _ in range(random.randrange(1, 200)):
        link.sendall(request(WRITE, random_offset(4096), 4096, 0, b"x" * 4096))
    link.close()


def stops_in_a_write(link):
    link.sendall(request(WRITE, random_offset(MIB), MIB, 0, b"x" * random.randrange(MIB)))


def sends_invalid_requests(link):
    for _ in range(random.randrange(1, 30)):
        offset = random.choice([OWN, OWN + 1, 1 << 40, (1 << 64) - 512])
        length = random.choice([0, 1, 511, 4096, 33 * MIB, (1 << 32) - 1])
        command = random.choice([READ, FLUSH, 5, 7, 99]) if offset < OWN + 2 else random.choice([READ, TRIM, ZERO, 7])
        link.sendall(request(command, offset, length, random.choice([0, 1, 4, 16, 0xFFFF])))
    link.recv(MIB)


def trims_and_zeroes(link):
    for _ in range(random.randrange(1, 30)):
        length = random.choice([4096, 65536, MIB])
        link.sendall(request(random.choice([TRIM, ZERO, FLUSH]), random_offset(length), length))
    link.recv(MIB)


def sends_garbage(link):
    link.sendall(os.urandom(random.randrange(1, 5000)))


def disconnects_cleanly(link):
    link.sendall(request(READ, random_offset(65536), 65536) + request(DISCONNECT, 0, 0))
    link.recv(MIB)
    link.close()


BEHAVIORS = [idle, reads_nothing, writes_and_disconnects, stops_in_a_write, sends_invalid_requests, trims_and_zeroes, sends_garbage,
          disconnects_cleanly]


def enter_nbd(link):
    if random.random() < 0.1:  # stuck in the handshake
        link.sendall(struct.pack(">IQII", 3, 0x49484156454F5054, 1, 10)[: random.randrange(20)])
        return
    link.recv(18, socket.MSG_WAITALL)
    link.sendall(struct.pack(">IQII", 3, 0x49484156454F5054, 1, 0))
    link.recv(10, socket.MSG_WAITALL)
    random.choice(BEHAVIORS)(link)


# ---- control ----

def enter_control(link):
    call = b'{"method":"org.pathd.%s","parameters":{}%s}\0'
    link.sendall(random.choice([
        b"",
        call % (b"Subscribe", b',"more":true'),
        call % (b"GetStatus", b"") * 200,
        call % (b"ListMaps", b',"more":true') * 20,
        (call % (b"GetStatus", b""))[: random.randrange(40)],
        b'{"method":' + b"[" * 10000,
        b"x" * 100000,
        os.urandom(1000) + b"\0",
    ]))


def main():
    random.seed(int(sys.argv[1]))
    sockets = {path: [] for path in sys.argv[2:]}
    ends = []
    signal.signal(signal.SIGTERM, lambda *_: ends.append(True))
    count = 0
    while not ends:
        path = random.choice(list(sockets))
        links = sockets[path]
        if len(links) >= MOST or links and random.random() < 0.4:
            links.pop(random.randrange(len(links))).close()
        link = socket.socket(socket.AF_UNIX)
        link.settimeout(0.5)
        links.append(link)
        try:
            link.connect(path)
            count += 1
            (enter_control if path == sys.argv[2] else enter_nbd)(link)
        except OSError:
            pass
        time.sleep(random.random() / 5)
    print(count)


main()
