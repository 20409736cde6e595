#!/usr/bin/env python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Print an iSCSI Boot Firmware Table without the ACPI header, which qemu's -acpitable adds.

usage: ibft.py INITIATOR TARGET USER SECRET MAC,ADDRESS,PORTAL,PORT...   (one or two)
Source: iSCSI Boot Firmware Table 1.03, 1.4.
"""
import socket
import struct
import sys

ACPI_HEADER = 36
CONTROL = 48
BLOCK = 104  # space for each of the other structures
VALID_AND_USED = 3

initiator, target, user, secret, *paths = sys.argv[1:]
offsets = [72 + BLOCK * i for i in range(1 + 2 * len(paths))]
table = bytearray(offsets[-1] + BLOCK)


def text(value):
    """Append a string to the table and return its packed length and offset."""
    position = len(table)
    table.extend(value.encode() + b"\0")
    return struct.pack("<HH", len(value), position)


def address(value):
    return bytes(10) + b"\xff\xff" + socket.inet_aton(value)


def block(position, kind, index, body, flags=VALID_AND_USED):
    structure = struct.pack("<BBHBB", kind, 1, 6 + len(body), index, flags) + body
    table[position:position + len(structure)] = structure


block(CONTROL, 1, 0, struct.pack("<6H", 0, *(offsets + [0, 0])[:5]), flags=0)
block(offsets[0], 2, 0, bytes(64) + text(initiator))
for index, way in enumerate(paths):
    mac, own, portal, port = way.split(",")
    block(offsets[1 + 2 * index], 3, index,
          address(own) + bytes([24, 1]) + bytes(64 + 2) + bytes.fromhex(mac.replace(":", "")) + bytes(6))
    block(offsets[2 + 2 * index], 4, index,
          address(portal) + struct.pack("<H", int(port)) + bytes(8) + bytes([1, index])
          + text(target) + text(user) + text(secret) + bytes(8))
sys.stdout.buffer.write(table[ACPI_HEADER:])
