# SPDX-License-Identifier: LGPL-2.1-or-later
"""Count the instructions that a guest executes for a command. Needs boot --count-instructions.

  query NAME COMMAND…    the least of five runs
  change NAME COMMAND…   one run, until udev is idle
  calls NAME SOCKET METHOD…
                         the least of five rounds of these Varlink calls, without parsing the replies

Prints "sample NAME instructions=…", with "-" if the command failed.
"""

import os
import socket
import sys
import time
from collections.abc import Callable

from scale import guest_busy_ns, sample, wait_for


def run(command: list[str]) -> bool:
    files = [(os.POSIX_SPAWN_OPEN, 0, os.devnull, os.O_RDONLY, 0), (os.POSIX_SPAWN_OPEN, 1, os.devnull, os.O_WRONLY, 0)]
    return os.waitpid(os.posix_spawnp(command[0], command, os.environ, file_actions=files), 0)[1] == 0


def call(path: str, method: str) -> bool:
    with socket.socket(socket.AF_UNIX) as client:
        client.connect(path)
        client.sendall(b'{"method":"org.pathd.%s"}\0' % method.encode())
        reply = chunk = client.recv(1 << 20)
        while chunk and not chunk.endswith(b"\0"):
            chunk = client.recv(1 << 20)
    return reply.startswith(b'{"parameters"')


def udev_is_idle() -> bool:
    return not os.path.exists("/run/udev/queue")


def count(action: Callable[[], bool], seconds: float) -> int | None:
    """Include the work that the action leaves to daemons, if it begins within @seconds."""
    before = guest_busy_ns()
    succeeded = action()
    time.sleep(seconds)
    wait_for(udev_is_idle)
    return int(guest_busy_ns() - before) if succeeded else None


def report(name: str, action: Callable[[], bool], runs: int, seconds: float) -> None:
    overhead = min(count(lambda: True, seconds) or 0 for _ in range(3))
    counts = [count(action, seconds) for _ in range(runs)]
    sample(name, instructions="-" if None in counts else min(filter(None, counts)) - overhead)


def main(kind: str, name: str, *words: str) -> None:
    if kind == "calls":
        report(name, lambda: all(call(words[0], method) for method in words[1:]), 5, 0.02)
    elif kind == "query":
        report(name, lambda: run(list(words)), 5, 0.02)
    else:
        report(name, lambda: run(list(words)), 1, 0.5)


if __name__ == "__main__":
    main(*sys.argv[1:])
