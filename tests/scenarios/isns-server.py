# SPDX-License-Identifier: LGPL-2.1-or-later
# An iSNS server for behavior that isnsd cannot produce. Usage: isns-server.py PORT FILE
# FILE is read for each connection: "targets N" (in PDUs of 1000 bytes), "endless", "silent" or "garbage".
# Prints the function ID of each request. SIGUSR1 clears the registrations.
import signal
import socket
import struct
import sys

PERIOD_S = 4
known = set()


def attribute(tag, value=b""):
    if isinstance(value, int):
        value = struct.pack(">I", value)
    value += b"\0" * (-len(value) % 4)
    return struct.pack(">II", tag, len(value)) + value


def attributes(payload):
    while payload:
        tag, length = struct.unpack(">II", payload[:8])
        yield tag, payload[8:8 + length]
        payload = payload[8 + length:]


def response_for(function, query, targets):
    source, key = query[0][1], query[1]
    if function == 1:
        known.add(source)
    if function == 1 or (function == 2 and key[1] == source):
        return attribute(6, PERIOD_S) + attribute(32, source) if source in known else b""
    if function != 2:
        return b""
    if key[0] == 33:
        return b"".join(attribute(32, b"iqn.2026-01.org.example:many%d\0" % i) for i in range(targets))
    address = socket.inet_pton(socket.AF_INET6, "::ffff:127.0.0.9")
    return attribute(48, key[1]) + attribute(49, address) + attribute(50, 3260) + attribute(51, 1)


def serve(connection, behavior):
    stream = connection.makefile("rb")
    while len(header := stream.read(12)) == 12:
        _, function, length, _, transaction, _ = struct.unpack(">6H", header)
        query = list(attributes(stream.read(length)))

        def send(piece, flags, sequence):
            connection.sendall(struct.pack(">6H", 1, function | 0x8000, len(piece), 0x4000 | flags,
                                           transaction, sequence) + piece)

        print("function", function, flush=True)
        if behavior[0] == "garbage":
            connection.sendall(b"HTTP/1.1 400 Bad Request\r\n\r\n")
        elif behavior[0] == "endless":
            for sequence in range(65536):
                send(bytes(65532), 0, sequence)
        elif behavior[0] == "targets":
            message_body = bytes(4) + attribute(0) + response_for(function, query, int(behavior[1]))
            for at in range(0, len(message_body), 1000):
                send(message_body[at:at + 1000], 0x400 * (at == 0) | 0x800 * (at + 1000 >= len(message_body)), at // 1000)


signal.signal(signal.SIGUSR1, lambda *_: known.clear())
listener = socket.create_server(("127.0.0.1", int(sys.argv[1])))
while True:
    with listener.accept()[0] as accepted, open(sys.argv[2]) as file:
        try:
            serve(accepted, file.read().split())
        except OSError:
            pass
