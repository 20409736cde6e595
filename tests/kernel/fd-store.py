#!/usr/bin/env python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Emulate the file descriptor store of a service manager. Usage: fd-store.py LIST PROGRAM [ARG...]

Runs the program and stores the descriptors that it sends with FDSTORE=1. If the program is killed,
restarts it with those descriptors; if it exits, exits too. The file LIST has one line for each
stored descriptor, with its name and the number of the socket.

SIGTERM stops the program. SIGHUP stops it and, if it exits with status 0, starts it again.
"""

import array
import os
import select
import signal
import socket
import sys


def start(store):
    child = os.fork()
    if child:
        return child
    # Move all descriptors to high numbers first, because one may occupy the destination of another.
    copies = [os.dup2(fd, 200 + at) for at, (_, fd) in enumerate(store)]
    for at, copy in enumerate(copies):
        os.dup2(copy, 3 + at, inheritable=True)
        os.close(copy)
    if store:
        os.environ.update(LISTEN_PID=str(os.getpid()), LISTEN_FDS=str(len(store)),
                          LISTEN_FDNAMES=":".join(name for name, _ in store))
    os.execv(sys.argv[2], sys.argv[2:])


def receive_notification(notify, store):
    size = socket.CMSG_LEN(64 * 4)
    text, parts, _, _ = notify.recvmsg(4096, size)
    words = dict(line.split("=", 1) for line in text.decode().splitlines() if "=" in line)
    fds = array.array("i")
    for level, kind, data in parts:
        if (level, kind) == (socket.SOL_SOCKET, socket.SCM_RIGHTS):
            fds.frombytes(data[:len(data) - len(data) % fds.itemsize])
    name = words.get("FDNAME", "stored")
    if words.get("FDSTORE") == "1":
        store.extend((name, fd) for fd in fds)
    if words.get("FDSTOREREMOVE") == "1":
        for item in [item for item in store if item[0] == name]:
            os.close(item[1])
            store.remove(item)
    with open(sys.argv[1] + ".new", "w") as listing:
        for name, fd in store:
            print(name, os.fstat(fd).st_ino, file=listing)
    os.rename(sys.argv[1] + ".new", sys.argv[1])


def main():
    path = f"/run/fd-store.{os.getpid()}"
    notify = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    notify.bind(path)
    os.environ["NOTIFY_SOCKET"] = path
    store = []
    # The wakeup pipe lets select() wait for both NOTIFY_SOCKET and SIGCHLD without a race.
    wake_read, wake_write = os.pipe()
    os.set_blocking(wake_write, False)
    signal.set_wakeup_fd(wake_write)
    for number in signal.SIGCHLD, signal.SIGHUP, signal.SIGTERM:
        signal.signal(number, lambda *_: None)
    child, request = start(store), None
    while True:
        ready, _, _ = select.select([notify, wake_read], [], [])
        if notify in ready:
            receive_notification(notify, store)
            continue
        for number in set(os.read(wake_read, 64)) - {signal.SIGCHLD}:
            request = number
            os.kill(child, signal.SIGTERM)
        ended, status = os.waitpid(child, os.WNOHANG)
        if not ended:
            continue
        code = os.waitstatus_to_exitcode(status)
        if (request, code) not in [(None, -signal.SIGKILL), (signal.SIGHUP, 0)]:
            sys.exit(code if code >= 0 else 128 - code)
        child, request = start(store), None


main()
