/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Detects an MTU mismatch on the way to a portal: opens a TCP connection, sends one segment of the
 * maximum size, and waits for its acknowledgement. Unlike ICMP, this passes the same firewalls as
 * iSCSI, needs no privileges, and benefits from path MTU discovery and MSS clamping as iSCSI does.
 */
#pragma once

#include <stdint.h>

#include "host/resolve.h"

struct mtu_probe;
struct sd_event;

/**
 * Called once from the event loop; the probe is invalid afterwards.
 * @lost_bytes: size of the segment if it was not acknowledged; 0 if it was, or if connecting failed
 */
typedef void (*mtu_probe_fn)(void *owner, uint32_t lost_bytes);

/**
 * mtu_probe_start - start a probe of @peer. Returns NULL if it cannot be started.
 * @from: the outgoing interface; "": chosen by routing
 */
struct mtu_probe *mtu_probe_start(struct sd_event *event, const union resolve_address *peer,
				  const char *from, mtu_probe_fn done, void *owner);

/** mtu_probe_cancel - stop a probe without a callback. NULL is allowed. */
void mtu_probe_cancel(struct mtu_probe *probe);
