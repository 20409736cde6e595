# SPDX-License-Identifier: LGPL-2.1-or-later
"""writer.py NBD-URI: four threads each write a block and read it back, until SIGTERM.

Then prints four numbers: I/O errors, data mismatches, pending requests and the longest latency in ms.
"""

import os
import signal
import sys
import threading
import time

import nbd

stop = threading.Event()
errors, mismatches, latencies, pending = [], [], [0], {}


def run(offset):
    handle = nbd.NBD()
    handle.connect_uri(sys.argv[1])
    while not stop.wait(0.02):
        data, pending[offset] = os.urandom(4096), time.monotonic()
        try:
            handle.pwrite(data, offset)
            if handle.pread(4096, offset) != data:
                mismatches.append(offset)
        except nbd.Error:
            errors.append(offset)
        latencies.append(time.monotonic() - pending.pop(offset))


signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
threads = [threading.Thread(target=run, args=(index * 4096,), daemon=True) for index in range(4)]
for thread in threads:
    thread.start()
signal.sigwait({signal.SIGTERM})
stop.set()
for thread in threads:
    thread.join(0.25)
waits = [time.monotonic() - since for since in list(pending.values())]
print(len(errors), len(mismatches), len(waits), int(max(latencies + waits) * 1000), flush=True)
os._exit(0)
