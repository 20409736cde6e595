/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Performs one login over the network: resolves the host name, connects without blocking, exchanges
 * the PDUs of the state machine in iscsi-login.h, and follows redirects. If name resolution takes
 * more than half of the time, the host's last known address is used.
 *
 * In full-feature phase the socket is passed to the caller; nothing beyond the final Login Response
 * has been read from it. A data plane that keeps the session across connections may transfer the
 * PDUs over the connected socket instead. For iSER, the data plane provides the socket.
 */
#pragma once

#include <net/if.h>
#include <stdint.h>

#include "base/fault.h"
#include "pathd/iscsi-login.h"
#include "pathd/plane.h"
#include "host/resolve.h"
#include "config/secrets.h"

struct known_hosts;
struct login_driver;
struct manager;
struct plane;
struct plane_ops;
struct pool;
struct sd_event;

#define LOGIN_LOCAL_SIZE 64 /* text of a numeric address and port */

/**
 * The data plane that transfers the login PDUs of a session it already has; see
 * plane_host_ops.login_open().
 */
struct login_carrier {
	const struct plane_host_ops *ops; /* NULL: the driver uses the socket directly */
	struct plane *plane;
	uint32_t session_id;
};

/** All parameters of one login, by value. Contains secrets: wipe it with login_plan_wipe(). */
struct login_plan {
	char initiator_name[ISCSI_NAME_SIZE];
	char initiator_alias[ISCSI_ALIAS_SIZE]; /* "": not sent */
	char target_name[ISCSI_NAME_SIZE];      /* "": a discovery session */
	struct iscsi_address address;
	char from[PLANE_INTERFACE_SIZE]; /* outgoing interface; "": chosen by routing */
	struct manager *manager;         /* for the list of IPsec portals; never NULL */
	/* cache of host addresses, which must outlive the login; or NULL */
	struct known_hosts *hosts;
	bool use_cached_address; /* use the cached address, if there is one, instead of resolving */
	struct iscsi_isid isid;
	struct iscsi_offer offer;
	uint32_t slots, lun_slots;   /* for iSER, whose kernel session exists before the login */
	uint32_t connect_timeout_ms; /* for each address; 0: its share of the remaining time */
	uint32_t reach_timeout_ms;   /* until TCP is first connected; 0: login_timeout_ms */
	uint32_t login_timeout_ms;   /* connecting included */
	unsigned int auth_methods;   /* mask of iscsi_auth_method */
	unsigned int auth_exceptions;
	bool may_detect_chap; /* see login_on_closed() */
	uint8_t algorithms[ISCSI_CHAP_OFFER_MAX];
	size_t algorithm_count;
	char user[ISCSI_CHAP_USER_MAX + 1];
	struct secret secret;
	char target_user[ISCSI_CHAP_USER_MAX + 1]; /* "": any */
	struct secret target_secret;               /* length 0: not mutual */
	struct login_carrier carrier;
};

void login_plan_wipe(struct login_plan *plan);

/** The result of a login. The pointers are valid only during the callback. */
struct login_result {
	int fd; /* connected socket, now owned by the callee; -1 on failure */
	const struct iscsi_negotiated *negotiated; /* NULL on failure */
	const struct fault *fault;                 /* NULL on success */
	enum iscsi_login_retry retry;              /* valid on failure */
	bool no_response; /* failed because no host responded, not even with a TCP reset */
	bool connected;   /* failed after a TCP connection was established */
	struct iscsi_address address; /* final address, after redirects */
	union resolve_address peer; /* the address that was tried last; zeroed if there was none */
	bool redirected;
	/* MD5 was offered alone after a failure that may be transient: do not store the algorithm */
	bool md5_fallback;
	bool ipsec; /* the socket is pinned to IPsec */
	bool moved; /* permanent redirect (status 0102): use moved_to next time */
	struct iscsi_address moved_to; /* valid if moved; a temporary redirect may follow it */
	char local[LOGIN_LOCAL_SIZE];  /* local address and port; "" on failure */
	char interface[IF_NAMESIZE];   /* outgoing interface; "" on failure or if unknown */
};

/**
 * Called once from the event loop, never during login_driver_start(). The driver is invalid
 * afterwards.
 */
typedef void (*login_done_fn)(void *owner, const struct login_result *result);

/**
 * login_driver_start - start a login.
 * @plan: copied
 *
 * Returns 0 and *out (valid until the callback), or a negative errno in @fault. Never blocks.
 */
int login_driver_start(struct sd_event *event, struct pool *pool, const struct login_plan *plan,
		       login_done_fn done, void *owner, struct login_driver **out,
		       struct fault *fault);

/**
 * login_driver_is_connected - return true if TCP is connected and the login is in progress, or if
 * the callback of such a login is pending. False for NULL.
 */
bool login_driver_is_connected(const struct login_driver *driver);

/** login_driver_may_abandon - return false if a cancellation now could delay later logins, as over iSER. */
bool login_driver_may_abandon(const struct login_driver *driver);

/**
 * login_driver_cancel - abort the login and close its socket, without a callback. NULL is allowed.
 */
void login_driver_cancel(struct login_driver *driver);
