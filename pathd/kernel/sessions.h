/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Kernel sessions: sockets handed to iscsi_tcp over NETLINK_ISCSI, kept when the daemon ends,
 * found again when it starts. One executor thread sends the commands (they serialise in the kernel
 * and can stall); events come to the loop on a socket of their own.
 * Source: Linux include/scsi/iscsi_if.h; docs/architecture.md says what was seen by running it.
 *
 * What ends how:
 *
 *	lost, or netlink_sessions_drop()         down(); the kernel's session stays and waits for login_open()
 *	netlink_sessions_logout(), kept          Logout; down(LOGOUT); the kernel's session stays
 *	netlink_sessions_logout(), not kept      disks removed, Logout; down(LOGOUT), then gone()
 *	the same with commands that      down() for another reason; the kernel's session stays
 *	  do not end, or lost meanwhile
 *	netlink_sessions_destroy()               not attached: disks removed, gone(); attached: as not kept
 *	somebody else ends it            down(), then gone()
 *
 * Only when gone() was told (or an attach failed that made the kernel's session: down() alone) may
 * the session be attached by a login of its own socket again; until then login_open() and attach
 * answer -EBUSY.
 *
 * Threads: called from the loop, never blocks; callbacks come in the loop, never from inside a call.
 */
#pragma once

#include "pathd/plane.h"

struct netlink_sessions;

#define NETLINK_SESSIONS_DEPTH_MAX 256 /* our limit: commands to one unit */

/* What a session's SCSI host is called; its units are HOST:0:0:LUN. */
struct netlink_sessions_events {
	/** session_attach() is done: the kernel's queue runs; its host number is @host. */
	void (*attached)(void *owner, uint32_t session_id, uint32_t nexus, uint32_t host);
	/** As plane_events.session_down; a failed attach too (nexus never worked). */
	void (*down)(void *owner, uint32_t session_id, uint32_t nexus, enum plane_down reason,
		     const struct fault *fault);
	void (*async)(void *owner, uint32_t session_id, uint32_t nexus,
		      const struct plane_async *async);
	/** The kernel's session and its SCSI host are no more: see above. */
	void (*gone)(void *owner, uint32_t session_id);
	/** netlink_sessions_hold_now() failed: the time of before counts. */
	void (*not_held)(void *owner, uint32_t session_id, const struct fault *fault);
};

/** netlink_sessions_open - may block; loads iscsi_tcp. Returns 0 or a negative errno in @fault. */
int netlink_sessions_open(struct sd_event *event, const struct netlink_sessions_events *events,
			  void *owner, struct netlink_sessions **out, struct fault *fault);
/** Leaves the kernel's sessions as they are. NULL is allowed. Blocks shortly. */
void netlink_sessions_close(struct netlink_sessions *sessions);

/**
 * As plane_ops.session_attach: the first time it makes the kernel's session; after login_open() it
 * starts the one that is there. Ends in attached() or down().
 */
int netlink_sessions_attach(struct netlink_sessions *sessions,
			    const struct plane_session_config *config,
			    const struct iscsi_negotiated *negotiated, int fd, struct fault *fault);
void netlink_sessions_retime(struct netlink_sessions *sessions, uint32_t session_id,
			     const struct plane_session_timers *timers);
/**
 * Wait until the kernel has no command outstanding, then log out; after @drain_ms drop the connection.
 * @keep: the kernel's session and its disks stay, for login_open(); else they end, and gone()
 *	follows down(): the caller has taken its units out of use
 */
void netlink_sessions_logout(struct netlink_sessions *sessions, uint32_t session_id,
			     uint32_t drain_ms, bool keep);
/**
 * A command has waited for @waited_ms. If that is longer than command_timeout_ms, and none is outstanding at
 * the target, that one lets none in: down() follows, and a login opens another command window.
 */
void netlink_sessions_check_window(struct netlink_sessions *sessions, uint32_t session_id,
				   uint32_t waited_ms);
/** The connection ends, the kernel's session stays (its disks wait for a login). */
void netlink_sessions_drop(struct netlink_sessions *sessions, uint32_t session_id);
/** Nothing is wanted of it any more: see above. Nothing follows for one that is not there. */
void netlink_sessions_destroy(struct netlink_sessions *sessions, uint32_t session_id);

/** What the kernel had when netlink_sessions_open() was called; the key is the kernel's session number. */
void netlink_sessions_found(struct netlink_sessions *sessions,
			    void (*visit)(void *owner, const struct plane_found *found),
			    void *owner);
/**
 * Take one of these. One that runs: attached() follows; one that does not waits for login_open().
 * netlink_sessions_host() knows its host at once. Returns 0, -ENOENT, -EBUSY or -ENOMEM.
 */
int netlink_sessions_adopt(struct netlink_sessions *sessions,
			   const struct plane_session_config *config, uint32_t key,
			   struct fault *fault);

/* As in struct plane_ops; received() shows the task tag of the request that was given. */
int netlink_sessions_login_open(struct netlink_sessions *sessions, uint32_t session_id, int fd,
				const struct plane_login_events *events, void *owner,
				struct fault *fault);
int netlink_sessions_login_send(struct netlink_sessions *sessions, uint32_t session_id,
				const uint8_t *pdu, size_t length);
void netlink_sessions_login_close(struct netlink_sessions *sessions, uint32_t session_id);
bool netlink_sessions_stats(struct netlink_sessions *sessions, uint32_t session_id,
			    struct plane_session_stats *out);

/** The kernel's number of a session; false: it has none (yet). */
bool netlink_sessions_sid(const struct netlink_sessions *sessions, uint32_t session_id,
			  uint32_t *sid);

/** The SCSI host of a session; false: it has none (yet). */
bool netlink_sessions_host(const struct netlink_sessions *sessions, uint32_t session_id,
			   uint32_t *host);

/**
 * How long the kernel holds I/O of a session that will be lost before it fails it up, seconds.
 * 0 at first; an adopted session has what it had. What waits now is failed up too when that gets
 * shorter.
 */
void netlink_sessions_hold(struct netlink_sessions *sessions, uint32_t session_id, uint32_t hold_s);
/** The current value of netlink_sessions_hold(); UINT32_MAX means no timeout. */
uint32_t netlink_sessions_recovery_timeout(const struct netlink_sessions *sessions,
					   uint32_t session_id);
/**
 * The same for what it holds now of a session that was lost: so long from now on, whatever was said
 * before; 0: it is failed up at once. Each time costs that I/O one of the kernel's five attempts.
 */
void netlink_sessions_hold_now(struct netlink_sessions *sessions, uint32_t session_id,
			       uint32_t hold_s);
