# SPDX-License-Identifier: LGPL-2.1-or-later
"""The full-feature phase of one connection."""

import asyncio
import struct

import login
import scsi
import store
import wire
from status import TASK_ABORTED, TASK_SET_FULL, descriptor_format

ORDERED = 2
ABORT_TASK, LUN_RESET = 1, 5


class Session:
    def __init__(self, target, portal, reader, writer):
        self.target = target
        self.portal = portal
        self.tag = portal["tag"]
        controllers = target.script.get("controllers")
        self.port = controllers[target.portals.index(portal)] if controllers else self.tag
        self.reader = reader
        self.writer = writer
        self.stat_sn = target.script.get("first_stat_sn", 1)
        self.commands = 0
        self.exp_cmd_sn = 0
        self.isid = bytes(6)
        self.tsih = 0
        self.name = ""
        self.initiator = ""
        self.discovery = False
        self.full = False
        self.parameters = {"HeaderDigest": "None", "DataDigest": "None",
                           "MaxRecvDataSegmentLength": 8192, "MaxBurstLength": 262144,
                           "FirstBurstLength": 65536, "ImmediateData": "Yes", "InitialR2T": "Yes"}
        self.attentions = {}
        self.writes = {}
        self.held = []
        self.held_requests = []   # requests received while "hold" was set
        self.writing = False
        self.inherited_writes = []  # of the preceding session; commands wait for them
        self.deferred = {}  # by task tag: the asyncio tasks of requests that wait

    def nexus(self):
        return self.initiator, self.isid, self.port

    def max_segment(self):
        return self.portal_script("MaxRecvDataSegmentLength", 65536)

    def require(self, condition, rule):
        if not condition:
            self.target.log(f"violation of {rule}")

    def is_due(self, key):
        period = self.portal_script(key, 0)
        return period and self.commands % period == 0

    def arrange(self, items):
        """Return a list whose order no standard specifies."""
        return list(items)[::-1 if self.portal_script("reverse_lists", False) else 1]

    def sense_segment(self, sense):
        if sense and self.portal_script("descriptor_sense", False):
            sense = descriptor_format(sense)
        return struct.pack(">H", len(sense)) + sense if sense else b""

    def lun_field(self, lun):
        return lun | 0x4000 if lun and self.portal_script("flat_luns", False) else lun

    def defer(self, itt, coroutine):
        """Continue a request in the background, until it is aborted or the session is closed."""
        def forget(task):
            if self.deferred.get(itt) is task:
                del self.deferred[itt]

        self.deferred[itt] = asyncio.ensure_future(coroutine)
        self.deferred[itt].add_done_callback(forget)

    def after(self, writes, itt, action):
        """Call @action as soon as @writes have left the backing store."""
        async def wait():
            await store.finished(writes)
            action()

        if all(write.finished.is_set() for write in writes):
            action()
        else:
            self.defer(itt, wait())

    def portal_script(self, key, default):
        """Return a script setting. The portal's value takes precedence over the target's."""
        return self.portal["script"].get(key, self.target.script.get(key, default))

    def is_lax(self, deviation):
        return deviation in self.portal_script("lax", [])

    def prefix(self):
        """Mark the log lines of the sessions with which pathd compares portals, so that tests do not count them."""
        return "spare " if self.isid[4:] == b"\xbf\xff" else ""

    async def reinstate(self):
        for other in list(self.target.sessions):
            if other is not self and other.nexus() == self.nexus() and not other.discovery:
                while other.writing:
                    await asyncio.sleep(0.01)
                other.close()
        self.inherited_writes = await store.reinstate(self)

    def lu(self, lun):
        """Return the LUN, or a substitute with separate data if the portal's script sets an identity."""
        lun = self.portal_script("lun_numbers", {}).get(str(lun), lun)
        lu = self.target.luns.get(self.portal_script("lun_of", {}).get(self.initiator, lun))
        identity = self.portal_script("identity", None)
        if lu is None or identity in (None, lu.identity):
            return lu
        return self.target.substitutes.setdefault(
            identity, scsi.LogicalUnit(identity, len(lu.data), lu.block))

    def note(self, text):
        if self.target.script.get("note"):
            self.target.log(f"{text} through {self.portal['port']}")

    def note_held(self, pdu):
        move = scsi.transfer(pdu.header[32:48]) if pdu.opcode == 0x01 else None
        if move and move[0]:
            self.note(f"held {pdu.lun} {move[1]} {move[2]} {pdu.data[0]:02x}")

    def execute_held(self):
        """Execute the held requests late, without responses: the initiator may have disconnected."""
        requests, self.held_requests = self.held_requests, []
        for pdu in requests:
            if pdu.opcode == 0x01 and pdu.flags & 0x20 and not self.discovery:
                scsi.write(self, pdu.lun, pdu.header[32:48], pdu.data)
        if not self.full:
            self.close()

    def close(self):
        if self.held_requests:
            self.note(f"aborted {len(self.held_requests)}")
            self.held_requests = []
        self.full = False
        for task in self.deferred.values():
            task.cancel()
        self.target.sessions.discard(self)
        self.writer.close()

    def reset(self):
        self.writer.transport.abort()
        self.close()

    async def run(self):
        try:
            await login.Login(self).run()
            if not self.discovery:
                await self.reinstate()
                codes = self.target.script.get("attention")
                if codes:
                    for lun in self.target.luns:
                        self.attentions[lun] = list(map(tuple, codes)) if isinstance(codes, list) else [(0x29, 0x00)]
            self.target.sessions.add(self)
            self.full = True
            self.target.log(f"{self.prefix()}{'discovery' if self.discovery else 'login'} {self.portal['port']} "
                            f"isid {self.isid.hex()}")
            digests = [self.parameters[key] != "None" for key in ("HeaderDigest", "DataDigest")]
            while self.full:
                await self.handle(await wire.read_pdu(self.reader, *digests))
        except (asyncio.IncompleteReadError, ConnectionError, login.Refused) as reason:
            self.target.log(f"end {self.portal['port']}: {reason}")
        except login.Status as reason:
            self.target.log(f"refused {self.portal['port']}: {reason}")
            header = wire.make_header(0x23, 0, 0, [(36, 2, reason.code)])
            self.writer.write(bytes(header))
        finally:
            if self.held_requests and self.portal_script("hold", False):
                self.full = False  # the target has not noticed the disconnect yet
            else:
                self.close()

    def numbers(self, takes=True):
        stat_sn = self.stat_sn
        if takes:
            self.stat_sn = (self.stat_sn + 1) % (1 << 32)
        if self.target.take("wrong-statsn"):
            stat_sn += 1000
        return [(24, 4, stat_sn), (28, 4, self.exp_cmd_sn), (32, 4, self.max_cmd_sn())]

    def max_cmd_sn(self):
        return (self.exp_cmd_sn + int(self.portal_script("window", 64)) - 1) % (1 << 32)

    def send(self, header, data=b""):
        if self.portal_script("stall", False):
            self.held.append((header, data))
            return
        out = bytes(header)
        if self.parameters["HeaderDigest"] != "None":
            digest = wire.crc32c(out)
            out += bytes(4) if self.target.take("header-digest") else digest
        if data:
            body = data + bytes(-len(data) % 4)
            out += body
            if self.parameters["DataDigest"] != "None":
                out += bytes(4) if self.target.take("data-digest") else wire.crc32c(body)
        self.writer.write(out)

    def release(self):
        held, self.held = self.held, []
        for header, data in held:
            self.send(header, data)

    async def handle(self, pdu):
        self.require(len(pdu.data) <= self.max_segment(), "MaxRecvDataSegmentLength")
        if self.is_lax("statsn"):
            self.stat_sn = pdu.number(28)
        if pdu.opcode != 0x05 and not pdu.immediate:
            self.exp_cmd_sn = (pdu.cmd_sn + 1) % (1 << 32)
        if self.portal_script("hold", False):
            self.held_requests.append(pdu)
            self.note_held(pdu)
            return
        if self.target.take("reject"):
            self.send(wire.make_header(0x3F, 0x80, wire.UNUSED, [(2, 1, 0x04)] + self.numbers(),
                                  pdu.header), bytes(pdu.header))
            return
        handler = {0x00: self.on_nop, 0x01: self.on_command, 0x02: self.on_task,
                   0x04: self.on_text, 0x05: self.on_data, 0x06: self.on_logout}.get(pdu.opcode)
        if handler is None:
            raise login.Refused(f"opcode {pdu.opcode:#x}")
        await self.write_slowly(pdu)
        if self.must_seek(pdu):
            self.defer(pdu.itt, self.seek(pdu))
        else:
            self.after(self.writes_ahead_of(pdu), pdu.itt, lambda: handler(pdu))
        await self.writer.drain()

    def must_seek(self, pdu):
        move = self.portal_script("seek_ms", 0) and pdu.opcode == 0x01 and scsi.transfer(pdu.header[32:48])
        return move and move[1] >= self.portal_script("seek_from", 0)

    async def seek(self, pdu):
        await asyncio.sleep(self.portal_script("seek_ms", 0) / 1000)
        self.after(self.writes_ahead_of(pdu), pdu.itt, lambda: self.on_command(pdu))

    def writes_ahead_of(self, pdu):
        is_command = pdu.opcode == 0x01
        is_exempt = pdu.opcode == 0x00 or (is_command and pdu.header[32] == 0x00)
        writes = [] if is_exempt else self.inherited_writes
        if is_command and pdu.flags & 7 == ORDERED and self.lu(pdu.lun):
            return writes + self.lu(pdu.lun).store.ahead_of_ordered(self)
        return writes

    async def write_slowly(self, pdu):
        """Like LIO, process nothing else from this connection during a slow command."""
        slow_ms = self.portal_script("slow_writes", 0)
        lba = int.from_bytes(pdu.header[34:42], "big")
        if (pdu.opcode == 0x01 and pdu.header[32] == self.portal_script("slow_opcode", None)
                and self.portal_script("slow_opcode_action", pdu.header[33]) == pdu.header[33]
                and self.portal_script("slow_opcode_lba", lba) == lba):
            self.note("slow command")
            await asyncio.sleep(self.portal_script("slow_opcode_ms", 0) / 1000)
        elif slow_ms and pdu.opcode == 0x01 and pdu.flags & 0x20:
            self.writing = True
            await asyncio.sleep(slow_ms / 1000)
            self.writing = False

    def on_nop(self, pdu):
        if pdu.itt != wire.UNUSED and not self.portal_script("ignore_pings", False):
            self.send(wire.make_header(0x20, 0x80, pdu.itt, [(20, 4, wire.UNUSED)] + self.numbers(),
                                  pdu.data), pdu.data)

    def on_task(self, pdu):
        function = pdu.flags & 0x7F
        code = self.portal_script("abort_response" if function == ABORT_TASK else "reset_response", 0)
        self.target.log(f"task {function} {self.portal['port']}")
        self.target.counts[f"task{function}"] += 1
        if code == "none":
            return
        self.writes.clear()
        lu, writes = self.lu(pdu.lun), []
        if function == ABORT_TASK and code == 0 and lu and pdu.number(20) in self.deferred:
            self.deferred[pdu.number(20)].cancel()
            writes = [write for write in lu.store.writes if write.session is self]
        if function == LUN_RESET and code == 0:
            writes = list(lu.store.writes) if lu else []
            for other in self.target.sessions:
                if other is not self:
                    other.attentions.setdefault(pdu.lun, []).append((0x29, 0x03))
        self.after(writes, pdu.itt,
                   lambda: self.send(wire.make_header(0x22, 0x80, pdu.itt, self.numbers() + [(2, 1, code)])))

    def on_logout(self, pdu):
        self.target.log(f"{self.prefix()}logout {self.portal['port']}")
        self.send(wire.make_header(0x26, 0x80, pdu.itt, self.numbers()))
        self.full = False

    def on_text(self, pdu):
        keys = []
        targets = [(name, self.target.portals) for name in self.target.names]
        if self.target.script.get("name_per_portal"):
            targets = [(f"{self.target.names[0]}-{index}", [portal])
                       for index, portal in enumerate(self.target.portals)]
        for name, portals in targets:
            keys.append(("TargetName", name))
            for portal in portals:
                own = f"{portal['address']}:{portal['port']}"
                keys.append(("TargetAddress",
                             f"{portal['script'].get('advertise', own)},{portal['tag']}"))
        data = wire.text_of(keys)
        self.send(wire.make_header(0x24, 0x80, pdu.itt, [(20, 4, wire.UNUSED)] + self.numbers(), data),
                  data)

    def on_command(self, pdu):
        cdb = pdu.header[32:48]
        expected = pdu.number(20)
        self.commands += 1
        self.target.commands += 1
        self.require(not pdu.data or self.parameters["ImmediateData"] == "Yes", "ImmediateData")
        self.require(pdu.flags & 0x80 or self.parameters["InitialR2T"] == "No", "InitialR2T")
        if self.is_due("ping_every"):
            self.send(wire.make_header(0x20, 0x80, wire.UNUSED, [(20, 4, self.commands)] + self.numbers(False)))
        if self.is_due("full_every") and pdu.flags & 0x80:
            self.send_status(pdu.itt, TASK_SET_FULL, b"", expected)
            return
        if pdu.flags & 0x20 and expected:
            self.writes[pdu.itt] = {"lun": pdu.lun, "cdb": cdb, "data": bytearray(pdu.data),
                                    "size": expected, "r2ts": 0, "header": pdu.header}
            if pdu.flags & 0x80:  # otherwise unsolicited data follows
                self.advance(pdu.itt)
            return
        try:
            status, sense, data = scsi.execute(self, pdu.lun, cdb)
        except scsi.Hang:
            self.target.log(f"no response {self.portal['port']}")
            return
        if status == scsi.GOOD and data and pdu.flags & 0x40:
            self.send_data(pdu.itt, data[:expected], expected, len(data))
        else:
            self.send_status(pdu.itt, status, sense, expected)

    def send_data(self, itt, data, expected, length):
        sequence_bytes = self.portal_script("data_in_bytes", 0)
        most = sequence_bytes or self.parameters["MaxRecvDataSegmentLength"]
        is_separate = self.portal_script("separate_status", False)
        residual_flag = 0x02 if length < expected else 0x04 if length > expected else 0
        if self.portal_script("no_underflow", False):
            residual_flag &= ~0x02
        residual = [(44, 4, abs(expected - length))]
        starts = range(0, len(data), most)
        for number, start in enumerate(starts):
            part = data[start:start + most]
            last = start + most >= len(data)
            has_status = last and not is_separate
            flags = 0x80 if last or sequence_bytes else 0
            fields = [(20, 4, wire.UNUSED), (36, 4, number), (40, 4, start)] + self.numbers(has_status)
            if has_status:
                flags |= 0x01 | residual_flag
                fields += residual
            self.send(wire.make_header(0x25, flags, itt, fields, part), part)
        if is_separate:
            fields = [(36, 4, len(starts))] + residual + self.numbers()
            self.send(wire.make_header(0x21, 0x80 | residual_flag, itt, fields))

    def send_status(self, itt, status, sense, residual=0):
        data = self.sense_segment(sense)
        flags = 0x82 if residual else 0x80
        self.send(wire.make_header(0x21, flags, itt, [(3, 1, status), (44, 4, residual)] +
                              self.numbers(), data), data)

    def on_data(self, pdu):
        task = self.writes.get(pdu.itt)
        if task is None:
            return
        self.require(pdu.number(40) == len(task["data"]), "DataPDUInOrder")
        task["data"] += pdu.data
        if pdu.flags & 0x80:
            self.advance(pdu.itt)

    def advance(self, itt):
        task = self.writes[itt]
        missing = task["size"] - len(task["data"])
        self.require(task["r2ts"] or len(task["data"]) <= self.parameters["FirstBurstLength"], "FirstBurstLength")
        if missing <= 0:
            del self.writes[itt]
            if task["cdb"][0] == 0x5F and self.portal_script("out_ms", 0):
                self.defer(itt, self.reserve_slowly(itt, task))
            else:
                self.execute_write(itt, task)
            return
        length = min(missing, self.parameters["MaxBurstLength"], self.portal_script("r2t_bytes", missing))
        header = wire.make_header(0x31, 0x80, itt, [
            (20, 4, itt), (36, 4, task["r2ts"]), (40, 4, len(task["data"])),
            (44, 4, length)] + self.numbers(False))
        header[8:16] = task["header"][8:16]
        task["r2ts"] += 1
        self.send(header)

    async def reserve_slowly(self, itt, task):
        async with self.target.reserve_lock:
            await asyncio.sleep(self.portal_script("out_ms", 0) / 1000)
            self.execute_write(itt, task)

    def execute_write(self, itt, task):
        try:
            self.complete_write(itt, *scsi.write(self, task["lun"], task["cdb"], task["data"]))
        except scsi.Hang:
            self.target.log(f"no response {self.portal['port']}")

    def complete_write(self, itt, status, sense, writes=()):
        def respond():
            is_aborted = any(write.is_discarded and write.session is self for write in writes)
            self.send_status(itt, TASK_ABORTED if is_aborted else status, sense)

        self.after(writes, itt, respond)

    def async_sense(self, lun, sense):
        data = self.sense_segment(sense)
        self.send(wire.make_header(0x32, 0x80, wire.UNUSED, self.numbers() + [(8, 2, self.lun_field(lun))], data), data)

    def async_message(self, event, first=0, second=0, third=0):
        self.send(wire.make_header(0x32, 0x80, wire.UNUSED, self.numbers() + [
            (36, 1, event), (38, 2, first), (40, 2, second), (42, 2, third)]))
