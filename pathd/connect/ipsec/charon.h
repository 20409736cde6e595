/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Client for charon, strongSwan's IKE daemon. Uses its VICI control socket from the main event loop
 * and never blocks. No strongSwan configuration file is written, so charon may lose the
 * configuration; pathd loads it again whenever keys are missing.
 */
#pragma once

#include "config/secrets.h"
#include "host/xfrm.h"

struct charon_exchange;
struct sd_event;

#ifndef CHARON_SOCKET
#define CHARON_SOCKET "/run/charon.vici"
#endif

#define CHARON_ABSENT 1 /* charon is not running or not accessible, so it has no key from pathd */

/**
 * Called once from the event loop, never during the start call. The handle is invalid afterwards.
 * @fault: NULL on success
 */
typedef void (*charon_done_fn)(void *owner, const struct fault *fault);

/**
 * charon_negotiate - terminate any IKE SA between @source and @portal and negotiate new keys.
 * @key: the pre-shared key; copied
 *
 * Uses IKEv2 and ESP in transport mode, for TCP to the port of @portal. Returns 0 and *out, or a
 * negative errno in @fault.
 */
int charon_negotiate(struct sd_event *event, const union resolve_address *source,
		     const union resolve_address *portal, const struct secret *key,
		     charon_done_fn done, void *owner, struct charon_exchange **out,
		     struct fault *fault);

/**
 * charon_unload - terminate and unload the connections from @sources to @portal, and unload the
 * pre-shared key.
 *
 * Returns 0 and *out, and calls @done later. Otherwise returns CHARON_ABSENT or a negative errno in
 * @fault, and does not call @done.
 */
int charon_unload(struct sd_event *event, const struct xfrm_sources *sources,
		  const union resolve_address *portal, charon_done_fn done, void *owner,
		  struct charon_exchange **out, struct fault *fault);

/** charon_cancel - abort the exchange without calling its callback. NULL is allowed. */
void charon_cancel(struct charon_exchange *exchange);
