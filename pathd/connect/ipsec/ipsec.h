/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * IPsec for portals. Two mechanisms prevent unencrypted traffic, and both work even if the IKE
 * daemon or pathd is not running: each socket is pinned to ESP before it connects, and a drop
 * policy in the kernel discards packets that no other policy protects.
 */
#pragma once

#include "base/fault.h"
#include "base/list.h"
#include "host/xfrm.h"
#include "store/store.h"

struct charon_exchange;
struct ipsec_check;
struct manager;
struct nexus;

/**
 * A request to wait for IPsec protection before connecting. Embedded in its owner; idle when
 * zeroed.
 */
struct ipsec_wait {
	struct list node;
	struct ipsec_portal *portal; /* NULL: not waiting */
	char from[PLANE_INTERFACE_SIZE];
	/**
	 * Called once, never during ipsec_wait_start(). Exactly one of @protection and @fault is
	 * NULL.
	 */
	void (*done)(struct ipsec_wait *wait, const struct xfrm_protection *protection,
		     const struct fault *fault);
};

/** Result of the most recent check of a portal's protection. */
enum ipsec_state {
	IPSEC_IDLE, /* no keys exist, and no connection has needed any */
	IPSEC_OWN,
	IPSEC_EXTERNAL,
	IPSEC_FAILED,
};

/**
 * The portal's pending request, to the kernel or to the IKE daemon. There is at most one at a time.
 */
struct ipsec_run {
	struct ipsec_check *check;
	struct charon_exchange *exchange;
	char from[PLANE_INTERFACE_SIZE]; /* outgoing interface that the request is for */
	bool negotiated;                 /* new keys were negotiated in this run */
};

/** The part of struct manager that portal.c writes. */
struct manager_ipsec {
	struct list portals;
	/*
	 * queries the kernel's IPsec policies, independently of hung name lookups; created on first
	 * use
	 */
	struct pool *pool;
};

struct ipsec_portal {
	struct list node; /* in manager->ipsec->portals */
	struct manager *manager;
	struct store_ipsec stored;
	union resolve_address address;
	char name[ISCSI_ADDRESS_TEXT_SIZE];
	enum ipsec_state state;
	struct fault fault; /* valid when FAILED */
	struct list waits;
	struct ipsec_run run;
	uint64_t no_response_since_ms; /* start of unanswered connects; 0: last one answered */
	bool keys_suspect;             /* the portal may have lost our keys */
	bool had_drop_policy;          /* the drop policy existed when the daemon started */
	void (*on_teardown)(void *owner,
			    const struct fault *fault); /* NULL: no removal in progress */
	void *teardown_owner;
};

/* ---- portal.c ---- */

/**
 * ipsec_load - load the stored IPsec portals and install their drop policies. Call it during
 * startup, before any connection is made or adopted. Blocks.
 */
int ipsec_load(struct manager *manager, const struct store_image *image, struct fault *fault);
void ipsec_init(struct manager_ipsec *ipsec);
void ipsec_free(struct manager *manager);

/**
 * ipsec_portal_new - add a portal. Returns NULL and sets @fault if the worker pool cannot be
 * started, or if the address is not numeric.
 */
struct ipsec_portal *ipsec_portal_new(struct manager *manager, const struct store_ipsec *stored,
				      struct fault *fault);

/** ipsec_portal_free - free @portal. Its waiters fail with -ECANCELED. */
void ipsec_portal_free(struct ipsec_portal *portal);

/**
 * ipsec_find - return the IPsec portal at this address and port, or NULL. IPv4-mapped addresses
 * match too.
 */
struct ipsec_portal *ipsec_find(struct manager *manager, const union resolve_address *address);

/**
 * ipsec_find_named - return the IPsec portal at @address and its port, or NULL. A host name matches
 * through any of its cached addresses.
 */
struct ipsec_portal *ipsec_find_named(struct manager *manager, const struct iscsi_address *address);

/** ipsec_is_at - return true if @address, which may be a host name, refers to @portal. */
bool ipsec_is_at(const struct ipsec_portal *portal, const struct iscsi_address *address);

/** ipsec_is_peer_of - return true if @nexus is logged in and its connection ends at @portal. */
bool ipsec_is_peer_of(const struct ipsec_portal *portal, const struct nexus *nexus);

/* ---- keys.c ---- */

/**
 * ipsec_wait_start - look up the IPsec policy for a connection through the interface @from, and
 * negotiate keys if there is none.
 *
 * The caller sets @wait->done.
 */
void ipsec_wait_start(struct ipsec_portal *portal, const char *from, struct ipsec_wait *wait);

/** ipsec_wait_stop - cancel the callback; a key exchange continues. An idle @wait is allowed. */
void ipsec_wait_stop(struct ipsec_wait *wait);

/** ipsec_wait_explain - fill @fault for a waiter that has timed out. Returns the negative errno. */
int ipsec_wait_explain(const struct ipsec_wait *wait, struct fault *fault);

/**
 * ipsec_on_connect - record the result of a connect, in order to detect stale keys.
 * @responded: the portal accepted or refused the connection; false if it did not respond
 * @began_ms: when the connect started
 */
void ipsec_on_connect(struct ipsec_portal *portal, bool responded, uint64_t began_ms);

/** ipsec_check - refresh the portal's state and make sure that its drop policy is installed. */
void ipsec_check(struct ipsec_portal *portal);

/**
 * ipsec_teardown - remove the portal's keys and drop policy.
 * @on_teardown: called once, never during this call; an error means that the drop policy or the
 *   key may remain
 *
 * No connection to the portal is made until @portal->on_teardown is NULL again.
 */
void ipsec_teardown(struct ipsec_portal *portal,
		    void (*on_teardown)(void *owner, const struct fault *fault), void *owner);

/** ipsec_run_stop - abandon the pending request; its result is ignored. */
void ipsec_run_stop(struct ipsec_portal *portal);
