# SPDX-License-Identifier: LGPL-2.1-or-later
"""A small iSCSI target in memory. A case derives a class from Target, overrides a hook, and calls main().

  target.py FLAG-DIRECTORY ADDRESS:PORT...      each portal is a portal group, numbered from 1

A case changes the target's behaviour at run time with files in FLAG-DIRECTORY (Target.flag).
"""

import asyncio
import os
import socket
import struct
import sys

NAME = "iqn.2026-01.org.example:test"
NONE = 0xFFFFFFFF
GOOD, BUSY, TASK_SET_FULL = (0x00, b""), (0x08, b""), (0x28, b"")
READ, WRITE, FLUSH = "read", "write", "flush"
KINDS = {0x28: READ, 0x88: READ, 0x2A: WRITE, 0x8A: WRITE, 0x35: FLUSH, 0x91: FLUSH}


def check(key, asc, ascq):
    return 0x02, struct.pack(">BxB4xB4xBB4x", 0x70, key, 10, asc, ascq)


def number(data, at, size):
    return int.from_bytes(data[at:at + size], "big")


class Command:
    def __init__(self, header, data):
        self.header, self.data, self.cdb = header, bytearray(data), header[32:48]
        self.tag, self.expected = number(header, 16, 4), number(header, 20, 4)
        self.lun, self.opcode = number(header, 8, 2) & 0x3FFF, header[32]
        self.kind = KINDS.get(self.opcode)
        long = self.opcode >= 0x80
        self.lba = number(self.cdb, 2, 8 if long else 4)
        self.blocks = number(self.cdb, 10, 4) if long else number(self.cdb, 7, 2)
        self.bursts = 0


class Target:
    luns = (0,)
    size = 64 << 20
    window = 128
    names = (NAME,)

    # ---- hooks ----

    async def before(self, link, command):
        """Return (status, sense) to replace the normal response, or None."""

    async def before_login(self, link):
        """Called before the response to the first Login Request of a normal session."""

    def addresses(self, link):
        return [f"{host}:{port},{tag}" for tag, (host, port) in enumerate(self.portals, 1)]

    def write_protected(self, link):
        return False

    def write_cache(self, link):
        """Return the WCE bit, or None if the LUN has no caching mode page."""
        return True

    def pages(self, link, lun):
        serial = f"{self.names.index(link.name):04}{lun:04}".encode()
        return {0x80: serial,
                0x83: bytes.fromhex("010300106025385000000000") + serial +
                struct.pack(">4BI4BI", 0x51, 0x94, 0, 4, link.group, 0x51, 0x95, 0, 4, link.group),
                0xB0: struct.pack(">4xI52x", 2048)}

    def stat_sn(self, link, request):
        return link.stat_sn

    def session_id(self, isid, tsih):
        return isid, tsih

    # ---- SCSI commands and helpers ----

    def flag(self, name):
        return os.path.exists(os.path.join(self.flags, name))

    def log(self, text):
        print(text, flush=True)

    def execute(self, link, command):
        """Execute a SCSI command. Return (status, sense), data."""
        cdb, opcode = command.cdb, command.opcode
        if opcode == 0xA0:
            return GOOD, struct.pack(">I4x", 8 * len(self.luns)) + b"".join(
                struct.pack(">H6x", lun) for lun in self.luns)
        if command.lun not in self.luns:
            return (GOOD, b"\x7f" + bytes(35)) if opcode == 0x12 else (check(5, 0x25, 0), b"")
        if opcode == 0x12 and not cdb[1] & 1:
            return GOOD, bytes([0, 0, 6, 2, 31, 0, 0, 2]) + \
                b"EXAMPLE MODEL DISK      1   "
        if opcode == 0x12:
            pages = self.pages(link, command.lun)
            body = pages.get(cdb[2]) if cdb[2] else bytes([0] + sorted(pages))
            if body is None:
                return check(5, 0x24, 0), b""
            return GOOD, struct.pack(">xBH", cdb[2], len(body)) + body
        last = self.size // 512 - 1
        if opcode == 0x00 or command.kind == FLUSH:
            return GOOD, b""
        if opcode == 0x25:
            return GOOD, struct.pack(">II", last, 512)
        if opcode == 0x9E and cdb[1] & 0x1F == 0x10:
            thin = 0xC0 if 0xB2 in self.pages(link, command.lun) else 0
            return GOOD, struct.pack(">QI2xB17x", last, 512, thin)
        if opcode == 0x1A:
            cache = self.write_cache(link)
            page = b"" if cache is None else bytes([8, 18, 4 if cache else 0]) + bytes(17)
            return GOOD, bytes([3 + len(page), 0, 0x80 * self.write_protected(link), 0]) + page
        if command.kind not in (READ, WRITE):
            return check(5, 0x20, 0), b""
        if command.lba + command.blocks > last + 1:
            return check(5, 0x21, 0), b""
        where = slice(command.lba * 512, (command.lba + command.blocks) * 512)
        if command.kind == READ:
            return GOOD, bytes(self.disk(link, command.lun)[where])
        if self.write_protected(link):
            return check(7, 0x27, 0), b""
        self.disk(link, command.lun)[where] = command.data
        return GOOD, b""

    def disk(self, link, lun):
        if (link.name, lun) not in self.disks:
            self.disks[link.name, lun] = bytearray(self.size)
        return self.disks[link.name, lun]


class Link:
    """One connection, which is one session."""

    def __init__(self, target, group, reader, writer):
        self.target, self.group, self.reader, self.writer = target, group, reader, writer
        self.stat_sn, self.cmd_sn, self.segment, self.name = 1, 0, 8192, ""
        self.nexus = None
        self.receiving, self.tasks = {}, {}

    async def receive(self):
        header = await self.reader.readexactly(48)
        size = number(header, 5, 3)
        return header, (await self.reader.readexactly(size + -size % 4))[:size]

    def send(self, opcode, flags, request, fields=(), data=b"", status=True):
        header = bytearray(48)
        header[0:2], header[5:8], header[16:20] = (opcode, flags), len(data).to_bytes(3, "big"), request[16:20]
        for at, size, value in ((24, 4, self.target.stat_sn(self, request)), (28, 4, self.cmd_sn),
                                (32, 4, self.cmd_sn + self.target.window - 1), *fields):
            header[at:at + size] = (value % (1 << 8 * size)).to_bytes(size, "big")
        self.stat_sn += status
        if not self.writer.is_closing():
            self.writer.write(bytes(header) + data + bytes(-len(data) % 4))

    def close(self):
        for task in self.tasks.values():
            task.cancel()
        self.target.links.discard(self)
        self.writer.close()

    async def log_in(self):
        limits = {"MaxBurstLength": 262144, "FirstBurstLength": 65536, "MaxOutstandingR2T": 1,
                  "MaxConnections": 1, "ErrorRecoveryLevel": 0, "DefaultTime2Retain": 0}
        fixed = {"AuthMethod": "None", "HeaderDigest": "None", "DataDigest": "None", "InitialR2T": "Yes"}
        first = True
        while True:
            header, data = await self.receive()
            keys = dict(pair.decode().split("=", 1) for pair in data.split(b"\0") if pair)
            self.cmd_sn, replies, isid = number(header, 24, 4), {}, (8, 6, number(header, 8, 6))
            if first and keys.get("SessionType") != "Discovery":
                self.name, self.nexus = keys["TargetName"], (keys["InitiatorName"], isid, self.group)
                await self.target.before_login(self)
                if self.name not in self.target.names:
                    self.send(0x23, 0, header, [isid, (36, 2, 0x0203)])
                    return False
                self.reinstate()
                replies["TargetPortalGroupTag"] = self.group
            first = False
            for key, value in keys.items():
                if key == "MaxRecvDataSegmentLength":
                    self.segment, replies[key] = int(value), 65536
                elif key in limits:
                    replies[key] = min(int(value), limits[key])
                elif key not in ("InitiatorName", "InitiatorAlias", "TargetName", "SessionType"):
                    replies[key] = fixed.get(key, value)
            done = header[1] & 0x83 == 0x83
            response_isid, tsih = self.target.session_id(isid[2], int(done))
            fields = [(8, 6, response_isid), (14, 2, tsih)]
            self.send(0x23, header[1] & 0x8F, header, fields, text(replies.items()))
            if done:
                return True

    def reinstate(self):
        """Close the previous session of the same I_T nexus."""
        for old in [link for link in self.target.links if (link.nexus, link.name) == (self.nexus, self.name)]:
            old.close()

    async def run(self):
        try:
            if not await self.log_in():
                return
            if self.nexus:
                self.target.links.add(self)
                self.target.log(f"login group {self.group}")
            while await self.handle(*await self.receive()):
                await self.writer.drain()
        except (asyncio.IncompleteReadError, OSError):
            pass
        finally:
            self.close()

    async def handle(self, header, data):
        opcode, tag = header[0] & 0x3F, number(header, 16, 4)
        if opcode != 0x05 and not header[0] & 0x40:
            self.cmd_sn = number(header, 24, 4) + 1
        if opcode == 0x00 and tag != NONE:
            self.send(0x20, 0x80, header, [(20, 4, NONE)], data)
        elif opcode == 0x01:
            await self.advance(Command(header, data))
        elif opcode == 0x05 and tag in self.receiving:
            self.receiving[tag].data += data
            if header[1] & 0x80:
                await self.advance(self.receiving.pop(tag))
        elif opcode == 0x02:
            self.target.log(f"task management {header[1] & 0x7F}")
            if number(header, 20, 4) in self.tasks:
                self.tasks.pop(number(header, 20, 4)).cancel()
            self.send(0x22, 0x80, header)
        elif opcode == 0x04:
            pairs = [pair for name in self.target.names for pair in [("TargetName", name)] +
                     [("TargetAddress", address) for address in self.target.addresses(self)]]
            self.send(0x24, 0x80, header, [(20, 4, NONE)], text(pairs))
        elif opcode == 0x06:
            self.send(0x26, 0x80, header)
        return opcode != 0x06

    async def advance(self, command):
        missing = command.expected - len(command.data) if command.header[1] & 0x20 else 0
        if missing > 0:
            self.receiving[command.tag] = command
            self.send(0x31, 0x80, command.header, [
                (8, 2, command.lun), (20, 4, command.tag & 0x7FFFFFFF), (36, 4, command.bursts),
                (40, 4, len(command.data)), (44, 4, min(missing, 262144))], status=False)
            command.bursts += 1
            return
        self.tasks[command.tag] = asyncio.create_task(self.respond(command))

    async def respond(self, command):
        result, data = await self.target.before(self, command), b""
        if result is None:
            result, data = self.target.execute(self, command)
        self.tasks.pop(command.tag, None)
        data, (status, sense) = data[:command.expected], result
        if not data:
            rest = command.expected if status else 0
            self.send(0x21, 0x82 if rest else 0x80, command.header, [(3, 1, status), (44, 4, rest)],
                      struct.pack(">H", len(sense)) + sense if sense else b"")
        rest = command.expected - len(data)
        for count, at in enumerate(range(0, len(data), self.segment)):
            last = at + self.segment >= len(data)
            self.send(0x25, (0x83 if rest else 0x81) if last else 0, command.header,
                      [(20, 4, NONE), (36, 4, count), (40, 4, at), (44, 4, rest * last)],
                      data[at:at + self.segment], status=last)


def text(pairs):
    return b"".join(f"{key}={value}\0".encode() for key, value in pairs)


def main(target):
    async def serve():
        for group, (host, port) in enumerate(target.portals, 1):
            def accept(reader, writer, group=group):
                writer.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                return Link(target, group, reader, writer).run()
            await asyncio.start_server(accept, host.strip("[]"), int(port), backlog=1024)
        target.log("listening")
        await asyncio.Event().wait()

    target.flags, target.links, target.disks = sys.argv[1], set(), {}
    target.portals = [tuple(portal.rsplit(":", 1)) for portal in sys.argv[2:]]
    asyncio.run(serve())
