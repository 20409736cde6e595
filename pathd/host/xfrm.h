/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reads and changes the kernel's IPsec policies for one portal. This module queries the kernel
 * rather than the IKE daemon, because the kernel enforces a policy no matter which program
 * installed it. All functions require CAP_NET_ADMIN.
 * Source: linux/xfrm.h; RFC 4301, 4.4.1 (the security policy database).
 */
#pragma once

#include <netinet/in.h> /* before the kernel's, which then leaves out what both have */

#include <linux/xfrm.h>

#include "resolve.h"

/* priority of the policies that the IKE daemon installs for pathd; the lowest number wins */
#define XFRM_OWN_PRIORITY 3260
#define XFRM_TEMPLATES_MAX 6 /* the kernel's XFRM_MAX_DEPTH */
#define XFRM_SOURCES_MAX 16  /* our limit: equals the limit on interfaces per login */

/** The transforms that a policy applies to outgoing packets or requires of incoming ones. */
struct xfrm_templates {
	size_t count;
	struct xfrm_user_tmpl all[XFRM_TEMPLATES_MAX];
};

/** The IPsec protection of a connection. */
struct xfrm_protection {
	/*
	 * ESP is required in both directions; if false, packets may be dropped or unencrypted, and
	 * the other members are not valid
	 */
	bool encrypts;
	bool own;             /* the outbound policy was installed for pathd */
	uint64_t installed_s; /* when that policy was installed, in seconds since the epoch */
	struct xfrm_templates out;
	struct xfrm_templates in;
};

/** Local source addresses. */
struct xfrm_sources {
	size_t count;
	union resolve_address all[XFRM_SOURCES_MAX];
};

/*
 * The next four functions return a negative errno in @fault on failure. They may block while the
 * kernel loads modules, either for them or for an earlier request of an IKE daemon.
 */

/**
 * xfrm_set_drop_policy - add (@wanted) or remove the drop policies for @portal.
 *
 * They drop TCP packets to and from @portal that no other policy matches, and they persist after
 * the daemon exits. Returns 1 if either direction changed, otherwise 0.
 */
int xfrm_set_drop_policy(const union resolve_address *portal, bool wanted, struct fault *fault);

/**
 * xfrm_find - get the inbound and outbound policy for TCP from @source to @portal. 0 on success.
 */
int xfrm_find(const union resolve_address *source, const union resolve_address *portal,
	      struct xfrm_protection *out, struct fault *fault);

/** xfrm_own_sources - list the source addresses of pathd's policies for @portal. 0 on success. */
int xfrm_own_sources(const union resolve_address *portal, struct xfrm_sources *out,
		     struct fault *fault);

/**
 * xfrm_remove_own - delete pathd's policies to and from @portal. 0 on success.
 *
 * An IKE daemon that is killed leaves them behind.
 */
int xfrm_remove_own(const union resolve_address *portal, struct fault *fault);

/**
 * xfrm_cancel_acquires - cancel the requests for keys that TCP to @portal has caused until @until_s.
 *
 * A pinned socket causes such a request (an acquire) even while the IKE daemon has no policy for it,
 * for example during its restart. The daemon discards it, and the kernel sends no other until
 * net.core.xfrm_acq_expires has passed (165 s under strongSwan). After an error, only that delay
 * remains. May block.
 */
void xfrm_cancel_acquires(const union resolve_address *portal, uint64_t until_s);

/**
 * xfrm_pin - set per-socket policies that require @protection on a new socket.
 *
 * The socket then sends and receives with this protection or not at all, even if the global
 * policies change or the socket is handed over. Returns 0, or a negative errno in @fault. Never
 * blocks.
 */
int xfrm_pin(int fd, int family, const struct xfrm_protection *protection, struct fault *fault);
