#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# A program writes with O_DIRECT while another CPU changes the buffer, as a virtual machine does.
# With the default settings, no connection may fail. A data digest would not match the data.
kernel_cpus=2
. "$(dirname "$0")/../lib.sh" "$@"

network 2
start_udev
lio_disk one 64
lio_target "$iqn" 2 one
start_initiator
check "login succeeds" log_in 2
check "a map with two paths is created" wait_map 2 20 || exit
check "300 writes from a changing buffer succeed" timeout 200 python3 - "/dev/mapper/$map" <<'PYTHON'
import mmap, os, sys
buffer, writer = mmap.mmap(-1, 65536), os.getpid()
os.sched_setaffinity(0, {1})
if os.fork() == 0:
    while os.getppid() == writer:
        for value in range(256):
            buffer[0] = value
    sys.exit()
os.sched_setaffinity(0, {0})
disk = os.open(sys.argv[1], os.O_RDWR | os.O_DIRECT)
for _ in range(300):
    os.pwrite(disk, buffer, 0)
PYTHON
equals "no path has failed" "$(path_failures "$map")" "0 0"
