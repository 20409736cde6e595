/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Detects that this host has stopped processing received packets. Under load, the kernel leaves that
 * work to ksoftirqd, which has normal priority and can be starved, also by pathd's own threads.
 * All connections then look dead. A datagram through the loopback interface waits just as they do.
 */
#pragma once

#include <stdint.h>

enum loopback_state {
	LOOPBACK_UNTESTED, /* no datagram has ever arrived, so a missing one means nothing */
	LOOPBACK_WORKING,
	LOOPBACK_STALLED, /* the last poll found its datagram overdue */
};

struct loopback_test {
	int fd; /* -1 if the test is unavailable */
	enum loopback_state state;
	uint64_t sent_ms; /* when the last datagram was sent; 0 if that failed */
};

/** loopback_test_open - set up the test. If that fails, it never reports a stall. Close ->fd later. */
void loopback_test_open(struct loopback_test *test);

/** loopback_test_poll - update ->state and send the next datagram. Rate-limited; never blocks. */
void loopback_test_poll(struct loopback_test *test, uint64_t now_ms);
