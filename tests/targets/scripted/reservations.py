# SPDX-License-Identifier: LGPL-2.1-or-later
"""Persistent reservations. Script keys:

  reservations   enables them:
                   standard   as SPC-4 specifies
                   scst       READ FULL STATUS prints the ISID with its bytes reversed, without leading zeros
                   spdk       a registration stays in the list, but does not apply to the next login
  status         READ FULL STATUS: full (default), upper (ISIDs in upper case), name (no ISIDs) or none
  first_generation   PRGENERATION until the first restart begins at this value
  status_port    the relative target port that READ FULL STATUS reports for every registration
  capabilities   the response to REPORT CAPABILITIES in hex; without PTPL_C, APTPL is rejected
  all_ports      a registration applies to every I_T nexus of its initiator
  slot_keys      as in FreeBSD's CTL, a registration belongs to a numbered slot of its target port. An initiator
                 port gets the next slot with its first command. Requires status=none.
  max_keys       the number of registrations for each LUN
  out_ms         the target executes one PERSISTENT RESERVE OUT at a time, and each takes this long
  self_preempt   a preempt of the sender's own key that does not take the reservation "removes" (default)
                 or "keeps" the sender's registration, or the target "rejects" it
  preempt_abort  PREEMPT AND ABORT "waits" (default) for the preempted writes in the backing store or
                 "discards" them, or the target "rejects" it
  inherited_key  a new session has this key from its first PERSISTENT RESERVE OUT
  ignore_reserve RESERVE succeeds without any effect
  ignore_register   the same for REGISTER
  unenforced     no read or write conflicts
  conflicts      further operation codes that conflict like a write"""

import collections
import struct

from status import CHECK, CONFLICT, GOOD, sense

REGISTER, RESERVE, RELEASE, CLEAR, PREEMPT, PREEMPT_AND_ABORT, REGISTER_AND_IGNORE = range(7)
READ_KEYS, READ_RESERVATION, REPORT_CAPABILITIES, READ_FULL_STATUS = range(4)
TYPES, EXCLUSIVE_ACCESS, REGISTRANTS, ALL_REGISTRANTS = (1, 3, 5, 6, 7, 8), (3, 6, 8), (5, 6, 7, 8), (7, 8)
RESERVATIONS_PREEMPTED, RESERVATIONS_RELEASED, REGISTRATIONS_PREEMPTED = (0x2A, 3), (0x2A, 4), (0x2A, 5)
READS, WRITES = (0x28, 0x88, 0x1A, 0x5A), (0x2A, 0x8A, 0x35, 0x91, 0x42, 0x93)
ACCEPTED, CONFLICTS = (GOOD, b""), (CONFLICT, b"")

Registrant = collections.namedtuple("Registrant", "initiator isid port login")


def illegal(asc, ascq=0):
    return CHECK, sense(5, asc, ascq)


def registrant(session):
    if session.portal_script("all_ports", False):
        return Registrant(session.initiator, b"", 0, 0)
    if session.portal_script("slot_keys", False):
        slots = session.portal["slots"]
        return Registrant("", b"", session.port, slots.setdefault((session.initiator, session.isid), len(slots)))
    login = session.tsih if session.portal_script("reservations", None) == "spdk" else 0
    return Registrant(session.initiator, session.isid, session.port, login)


def capabilities(session):
    return bytearray.fromhex(session.portal_script("capabilities", "00080180ea010000"))


def transport_id(session, nexus):
    name, code = nexus.initiator, 0x05
    if nexus.isid and session.portal_script("status", "full") != "name":
        isid = nexus.isid.hex().upper() if session.portal_script("status", None) == "upper" else nexus.isid.hex()
        if session.portal_script("reservations", None) == "scst":
            isid = format(int.from_bytes(nexus.isid, "little"), "x")
        name, code = f"{name},i,0x{isid}", 0x45
    text = name.encode() + bytes(4 - len(name) % 4)
    return struct.pack(">BxH", code, len(text)) + text


class Reservations:
    """The registrations and the reservation of one logical unit."""

    def __init__(self, store):
        self.store = store
        self.generation = 0
        self.keys = {}
        self.type = 0
        self.holder = None
        self.aptpl = False
        self.seen_sessions = set()
        self.attentions = collections.defaultdict(list)  # by registrant, so they outlast a session

    def inherit(self, session):
        """As SPDK sometimes does, give a new session a stale registration with the script's key."""
        key = session.portal_script("inherited_key", 0)
        if key and session not in self.seen_sessions:
            self.seen_sessions.add(session)
            self.keys.setdefault(registrant(session), key)

    def restart(self, keeps_keys):
        self.generation = 0
        self.attentions.clear()
        if not keeps_keys and not self.aptpl:
            self.keys, self.type = {}, 0

    def holds(self, nexus):
        return nexus in self.keys and bool(self.type) and (self.type in ALL_REGISTRANTS or self.holder == nexus)

    def conflicts(self, session, opcode):
        nexus = registrant(session)
        if session.portal_script("unenforced", False):
            return False
        if not self.type or self.holds(nexus) or (self.type in REGISTRANTS and nexus in self.keys):
            return False
        is_write = opcode in WRITES or opcode in session.portal_script("conflicts", [])
        return is_write or (opcode in READS and self.type in EXCLUSIVE_ACCESS)

    def notify(self, nexuses, sender, code):
        for nexus in nexuses:
            if nexus != sender and code not in self.attentions[nexus]:
                self.attentions[nexus].append(code)

    def release(self, sender):
        if self.type in REGISTRANTS:
            self.notify(self.keys, sender, RESERVATIONS_RELEASED)
        self.type = 0

    def release_without_holder(self, sender):
        if not any(map(self.holds, self.keys)):
            self.release(sender)

    def register(self, session, key, aptpl):
        sender = registrant(session)
        if session.portal_script("ignore_register", False):
            return ACCEPTED
        if aptpl and not capabilities(session)[2] & 1:
            return illegal(0x26)
        if key and sender not in self.keys and len(self.keys) >= session.portal_script("max_keys", 1000):
            return illegal(0x55, 4)
        if key:
            self.keys[sender] = key
        else:
            self.keys.pop(sender, None)
            self.release_without_holder(sender)
        self.generation += 1
        self.aptpl = aptpl
        return ACCEPTED

    def preempt(self, session, key, kind, aborts):
        sender, own_key = registrant(session), session.portal_script("self_preempt", "removes")
        takes = self.type and key == self.reservation_key()
        preempted = [nexus for nexus, listed in self.keys.items() if listed == key or (takes and not key)]
        if not preempted:
            return CONFLICTS if key else illegal(0x26)
        if sender in preempted and not takes and own_key == "rejects":
            return illegal(0x26)
        if sender in preempted and (takes or own_key == "keeps"):
            preempted.remove(sender)
        for nexus in preempted:
            del self.keys[nexus]
        self.notify(preempted, sender, REGISTRATIONS_PREEMPTED)
        if takes:
            if kind != self.type:
                self.notify(self.keys, sender, RESERVATIONS_RELEASED)
            self.type, self.holder = kind, sender
        self.release_without_holder(sender)
        self.generation += 1
        if aborts:
            return self.abort(session, [write for write in self.store.writes if registrant(write.session) in preempted])
        return ACCEPTED

    @staticmethod
    def abort(session, writes):
        if session.portal_script("preempt_abort", "waits") == "discards":
            for write in writes:
                write.discard()
        return GOOD, b"", writes

    def reserve_out(self, session, cdb, data):
        """Execute PERSISTENT RESERVE OUT. The result is that of scsi.write()."""
        action, kind, sender = cdb[1] & 0x1F, cdb[2] & 0x0F, registrant(session)
        self.inherit(session)
        key, action_key = struct.unpack(">QQ", data[:16])
        session.target.counts[f"out{action}"] += 1
        session.note(f"reserve-out {action} {kind} {key:x} {action_key:x}")
        rejects_abort = action == PREEMPT_AND_ABORT and session.portal_script("preempt_abort", None) == "rejects"
        if action > REGISTER_AND_IGNORE or rejects_abort or (action == RESERVE and kind not in TYPES):
            return illegal(0x24)
        if action != REGISTER_AND_IGNORE and key != self.keys.get(sender, 0):
            return CONFLICTS
        if action in (REGISTER, REGISTER_AND_IGNORE):
            return self.register(session, action_key, bool(data[20] & 1))
        if sender not in self.keys:
            return CONFLICTS
        if action in (PREEMPT, PREEMPT_AND_ABORT):
            return self.preempt(session, action_key, kind, action == PREEMPT_AND_ABORT)
        if action == RESERVE and self.type:
            return ACCEPTED if self.holds(sender) and kind == self.type else CONFLICTS
        if action == RESERVE and not session.portal_script("ignore_reserve", False):
            self.type, self.holder = kind, sender
        elif action == RELEASE and self.holds(sender):
            if kind != self.type:
                return illegal(0x26, 4)
            self.release(sender)
        elif action == CLEAR:
            self.notify(self.keys, sender, RESERVATIONS_PREEMPTED)
            self.keys, self.type = {}, 0
            self.generation += 1
        return ACCEPTED

    def reservation_key(self):
        return 0 if self.type in ALL_REGISTRANTS else self.keys[self.holder]

    def descriptor(self, session, nexus, key):
        name, holds = transport_id(session, nexus), self.holds(nexus)
        return struct.pack(">Q4xBB4xHI", key, holds | (not nexus.isid) << 1, self.type * holds,
                           session.portal_script("status_port", nexus.port), len(name)) + name

    def reserve_in(self, session, cdb):
        """Execute PERSISTENT RESERVE IN. Return the data, or None if the service action is not supported."""
        action = cdb[1] & 0x1F
        if action == REPORT_CAPABILITIES:
            data = capabilities(session)
            data[3] |= self.aptpl
            return bytes(data)
        if action == READ_KEYS:
            body = b"".join(struct.pack(">Q", key) for key in session.arrange(self.keys.values()))
        elif action == READ_RESERVATION:
            body = struct.pack(">Q5xB2x", self.reservation_key(), self.type) if self.type else b""
        elif action == READ_FULL_STATUS and session.portal_script("status", "full") != "none":
            body = b"".join(self.descriptor(session, *item) for item in session.arrange(self.keys.items()))
        else:
            return None
        generation = (self.generation + session.portal_script("first_generation", 0)) % (1 << 32)
        return struct.pack(">II", generation, len(body)) + body
