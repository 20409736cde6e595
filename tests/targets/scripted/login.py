# SPDX-License-Identifier: LGPL-2.1-or-later
"""The login phase. script["login"] selects the behavior:

normal, redirect-temporary, redirect-permanent, stall (never responds), gone (the portal is
unavailable), loop (never sets the T bit), cbit (splits responses into small PDUs), late (delays each
response by a second), reserved (responds with stage 2), status CODE."""

import asyncio
import base64
import hashlib
import os

import wire

HASHES = {"5": "md5", "6": "sha1", "7": "sha256", "8": "sha3_256"}


class Refused(Exception):
    pass


def decode_binary(text):
    if text[:2].lower() == "0x":
        digits = text[2:]
        return bytes.fromhex(digits if len(digits) % 2 == 0 else "0" + digits)
    return base64.b64decode(text[2:])


def response(algorithm, identifier, secret, challenge):
    digest = hashlib.new(HASHES[algorithm])
    digest.update(bytes([identifier]) + secret.encode() + challenge)
    return digest.digest()


class Login:
    def __init__(self, session):
        self.session = session
        self.target = session.target
        self.script = session.target.script
        self.stage_keys = []
        self.first = True
        self.declared = False
        self.algorithm = None
        self.challenge = b""
        self.identifier = 0
        self.authenticated = False

    async def run(self):
        """Returns when full-feature phase is reached; raises Refused otherwise."""
        data = b""
        while True:
            pdu = await wire.read_pdu(self.session.reader, False, False)
            if pdu.opcode != 0x03:
                raise Refused(f"opcode {pdu.opcode:#x} during login")
            self.session.exp_cmd_sn = pdu.cmd_sn
            mode = self.session.portal_script("login", "normal")
            if mode == "gone":
                raise Refused("simulating an absent target")
            if mode == "stall" or self.session.portal_script("hold", False):
                await asyncio.sleep(3600)
            if mode == "late":
                await asyncio.sleep(1)
            data += pdu.data
            if pdu.flags & 0x40:
                await self.send(pdu, 0, pdu.flags & 0x0C, b"")
                continue
            keys = wire.keys_of(data)
            data = b""
            if await self.step(pdu, keys, mode):
                return

    async def step(self, pdu, keys, mode):
        stage = pdu.flags >> 2 & 3
        following = pdu.flags & 3
        if self.first:
            self.identify(pdu, dict(keys))
        if mode.startswith("status "):
            await self.send(pdu, int(mode.split()[1], 0), 0, b"")
            raise Refused("login status set by the script")
        if mode == "reserved":
            await self.send(pdu, 0, 2 << 2, b"")
            raise Refused("responded with a reserved login stage")
        if mode.startswith("redirect-") and not self.session.discovery:
            self.target.log(f"redirect {self.session.portal['port']}")
            address = self.session.portal_script("redirect_to", "127.0.0.1:1")
            status = 0x0101 if mode == "redirect-temporary" else 0x0102
            await self.send(pdu, status, 0, wire.text_of([("TargetAddress", address)]))
            raise Refused("redirected")
        reply_keys = []
        transit = bool(pdu.flags & 0x80) and mode != "loop"
        if stage == 0:
            transit = self.security(dict(keys), reply_keys) and transit
            reply_keys += self.script.get("security_keys", {}).items()
        else:
            if self.script.get("chap") and not self.authenticated:
                await self.send(pdu, 0x0201, 0, b"")
                raise Refused("no authentication")
            self.operational(keys, reply_keys)
        if self.first and self.session.name:
            reply_keys.append(("TargetPortalGroupTag", str(self.session.tag)))
        self.first = False
        flags = stage << 2 | ((0x80 | following) if transit else 0)
        await self.send_text(pdu, flags, wire.text_of(reply_keys), mode)
        return transit and following == 3

    def identify(self, pdu, keys):
        session = self.session
        session.isid = pdu.header[8:14]
        session.initiator = keys.get("InitiatorName", "")
        session.discovery = keys.get("SessionType") == "Discovery"
        session.name = keys.get("TargetName", "")
        session.tsih = self.target.next_tsih()

    def security(self, keys, reply_keys):
        """Returns True when this stage may end."""
        script = self.script
        if "AuthMethod" in keys:
            if not script.get("chap") or script.get("skip_chap"):
                reply_keys.append(("AuthMethod", "None"))
                return True
            if "CHAP" not in keys["AuthMethod"].split(","):
                raise_status(0x0201)
            reply_keys.append(("AuthMethod", "CHAP"))
            return False
        if "CHAP_A" in keys:
            offered = keys["CHAP_A"].split(",")
            self.target.log(f"chap-offer {keys['CHAP_A']}")
            if script.get("chap_close", "") in (keys["CHAP_A"], "all"):
                raise Refused("closing the connection at CHAP_A")
            known = script.get("chap_algorithms", "5,6,7,8").split(",")
            self.algorithm = next((item for item in offered if item in known), None)
            if script.get("chap_force"):
                self.algorithm = script["chap_force"]
            if self.algorithm is None:
                raise_status(0x0201)
            self.identifier = os.urandom(1)[0]
            self.challenge = os.urandom(int(script.get("chap_challenge_bytes", 24)))
            form = "0b" + base64.b64encode(self.challenge).decode() \
                if script.get("chap_base64") else "0x" + self.challenge.hex()
            reply_keys += [("CHAP_A", self.algorithm), ("CHAP_I", str(self.identifier)),
                        ("CHAP_C", form)]
            return False
        if "CHAP_N" in keys:
            self.check_response(keys, reply_keys)
        return not script.get("chap") or self.authenticated

    def check_response(self, keys, reply_keys):
        script = self.script
        right = response(self.algorithm, self.identifier, script["chap_secret"], self.challenge)
        if keys["CHAP_N"] != script["chap"] or decode_binary(keys.get("CHAP_R", "0x")) != right:
            raise_status(0x0201)
        self.authenticated = True
        if "CHAP_C" not in keys or script.get("skip_mutual"):
            return
        secret = script.get("mutual_secret", "")
        if script.get("mutual_reflect"):
            secret = script["chap_secret"]
        chap_response = response(self.algorithm, int(keys["CHAP_I"]), secret,
                         decode_binary(keys["CHAP_C"]))
        reply_keys += [("CHAP_N", script.get("mutual", "target")), ("CHAP_R", "0x" + chap_response.hex())]

    def operational(self, keys, reply_keys):
        parameters = self.session.parameters
        for key, value in keys:
            if key in ("InitiatorName", "InitiatorAlias", "TargetName", "SessionType"):
                continue
            if key in ("HeaderDigest", "DataDigest"):
                use = "CRC32C" in value.split(",") and self.script.get("digests")
                parameters[key] = "CRC32C" if use else "None"
                reply_keys.append((key, parameters[key]))
            elif key == "MaxRecvDataSegmentLength":
                parameters[key] = int(value, 0)
            elif key in ("MaxBurstLength", "FirstBurstLength", "MaxOutstandingR2T"):
                limit = {"MaxBurstLength": 262144, "FirstBurstLength": 65536,
                         "MaxOutstandingR2T": 1}[key]
                parameters[key] = min(int(value, 0), self.script.get(key, limit))
                reply_keys.append((key, str(parameters[key])))
            elif key in ("DataPDUInOrder", "DataSequenceInOrder"):
                reply_keys.append((key, "Yes"))
            elif key in ("ImmediateData", "InitialR2T"):
                decisive = "No" if key == "ImmediateData" else "Yes"
                parameters[key] = value if value == decisive else self.script.get(key, "Yes")
                reply_keys.append((key, parameters[key]))
            elif key in ("MaxConnections", "DefaultTime2Wait", "DefaultTime2Retain",
                         "ErrorRecoveryLevel"):
                reply_keys.append((key, "1" if key == "MaxConnections" else "0"))
            else:
                reply_keys.append((key, "NotUnderstood"))
        if not self.declared:
            reply_keys.append(("MaxRecvDataSegmentLength", str(self.session.max_segment())))
            self.declared = True

    async def send_text(self, pdu, flags, data, mode):
        if mode != "cbit" or len(data) < 2:
            await self.send(pdu, 0, flags, data)
            return
        half = len(data) // 2
        await self.send(pdu, 0, (flags & 0x0C) | 0x40, data[:half])
        more = await wire.read_pdu(self.session.reader, False, False)
        if more.data:
            raise Refused("text in the response to a C bit")
        await self.send(more, 0, flags, data[half:])

    async def send(self, pdu, status, flags, data):
        session = self.session
        header = wire.make_header(0x23, flags, pdu.itt, [
            (14, 2, 0 if session.is_lax("tsih") else session.tsih), (24, 4, session.stat_sn), (28, 4, session.exp_cmd_sn),
            (32, 4, session.max_cmd_sn()), (36, 2, status)], data)
        header[8:14] = bytes(6) if session.is_lax("isid") else session.isid
        session.stat_sn += 1
        session.writer.write(bytes(header) + data + bytes(-len(data) % 4))
        await session.writer.drain()


class Status(Exception):
    def __init__(self, code):
        super().__init__(hex(code))
        self.code = code


def raise_status(code):
    raise Status(code)
