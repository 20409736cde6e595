/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Speeds up ARP and neighbour discovery after an outage. If the next hop did not respond while the
 * link was down, the kernel repeats its request only once per second, and a new connection waits
 * that long.
 */
#pragma once

#include "resolve.h"

struct pool;

/**
 * neighbour_reset_incomplete - after a failed connect, delete the next hop's unresolved entry.
 * @interface: index of the connection's interface; 0: follow the routing table
 *
 * If the neighbour entry of the next hop to @address is in state NUD_INCOMPLETE, it is deleted, so
 * that the next attempt sends a new request immediately. Has no effect without CAP_NET_ADMIN or
 * before Linux 5.0. Never blocks: the work runs in @pool. Main loop thread only.
 */
void neighbour_reset_incomplete(struct pool *pool, const union resolve_address *address,
				int interface);
