/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Kernel iSCSI sessions. Sockets are handed to iscsi_tcp over NETLINK_ISCSI; ib_iser makes its own
 * connections. The sessions survive
 * the daemon's exit and are found again at its next start. One executor thread sends the netlink
 * commands, because the kernel serialises them and they can stall. Events reach the event loop on a
 * separate socket.
 *
 * Source: Linux include/scsi/iscsi_if.h. See also docs/design/data-planes.md.
 *
 * How a session ends:
 * - Connection failure or netlink_sessions_drop(): down(). The kernel session remains and waits for
 *   login_open().
 * - netlink_sessions_logout() with @keep: Logout, then down(LOGOUT). The kernel session remains.
 * - netlink_sessions_logout() without @keep: the disks are removed, then Logout, down(LOGOUT) and
 *   gone().
 * - Either logout, if commands do not complete or the connection fails first: down() with another
 *   reason. The kernel session remains.
 * - netlink_sessions_destroy(): if the session is not attached, the disks are removed and gone()
 *   follows. Otherwise the disks are removed, then Logout, down(LOGOUT) and gone().
 * - Another program destroys the session, or iscsid takes an adopted one back: down(), then gone().
 *
 * The session can be attached again with a socket that was logged in from user space only after
 * gone(), or after down() for a failed attach that was to create the kernel session. Until then,
 * login_open() and attach return -EBUSY.
 *
 * Threads: called from the main event loop, and never blocks. Callbacks run in the event loop,
 * never from within a call.
 */
#pragma once

#include "pathd/plane.h"

struct netlink_sessions;

/* Each session has a SCSI host, and its LUNs have the addresses HOST:0:0:LUN. */
struct netlink_sessions_events {
	/**
	 * The attach has completed and the kernel's queue is running. @host is the SCSI host
	 * number.
	 */
	void (*attached)(void *owner, uint32_t session_id, uint32_t nexus, uint32_t host);
	/**
	 * The connection of @nexus is closed, and the kernel holds or fails its I/O. Also called
	 * for a failed attach, whose @nexus never worked.
	 */
	void (*down)(void *owner, uint32_t session_id, uint32_t nexus, enum plane_down reason,
		     const struct fault *fault);
	/** The kernel session and its SCSI host have been destroyed; see above. */
	void (*gone)(void *owner, uint32_t session_id);
	/** netlink_sessions_hold_now() has failed, so the previous timeout still applies. */
	void (*hold_failed)(void *owner, uint32_t session_id, const struct fault *fault);
	/** Optional. Whether a login must wait, because the owner is still failing held I/O. */
	bool (*is_releasing)(void *owner, uint32_t session_id);
	/**
	 * The connection has a new state, which is never ISCSI_LIVENESS_DEAD. down() also resets it.
	 * @fault: the reason; valid only for ISCSI_LIVENESS_UNREACHABLE
	 */
	void (*liveness)(void *owner, uint32_t session_id, enum iscsi_liveness_verdict state,
			 const struct fault *fault);
	/** Optional. Called repeatedly while the connection has been busy for PLANE_SAMPLE_MS. */
	void (*busy)(void *owner, uint32_t session_id);
	/** Optional. An Async Message has reported a unit attention. */
	void (*unit_attention)(void *owner, uint32_t session_id, uint64_t lun, uint8_t asc,
			       uint8_t ascq);
	/** Optional. iscsid is completing a login of the kernel session @sid. */
	void (*foreign_login)(void *owner, uint32_t host, uint32_t sid);
	/** Optional. A connection that pathd does not manage has failed on this SCSI host. */
	void (*foreign_error)(void *owner, uint32_t host);
	/** Describe the I/O of a session that has made no progress since @since_ms. */
	struct iscsi_liveness_usage (*usage)(void *owner, uint32_t session_id, uint64_t since_ms);
};

/**
 * netlink_sessions_open - load iscsi_tcp and open the netlink sockets. May block. Returns 0 or a
 * negative errno in @fault.
 * @config: the event loop, and the manager's session_async(), which is called directly
 */
int netlink_sessions_open(const struct plane_config *config,
			  const struct netlink_sessions_events *events, void *owner,
			  struct netlink_sessions **out, struct fault *fault);
/** Leaves the kernel sessions unchanged. Accepts NULL. Blocks briefly. */
void netlink_sessions_close(struct netlink_sessions *sessions);

/**
 * netlink_sessions_attach - hand a socket in the full-feature phase to the kernel.
 * @fd: owned by this function, also on failure
 *
 * The first call creates the kernel session, and a call after login_open() restarts the existing
 * one. Returns 0, and attached() or down() follows. Otherwise returns in @fault -EINVAL (a value is
 * out of range), -EBUSY (the kernel session is not logging in) or -ECONNRESET (the iSER connection
 * was closed).
 */
int netlink_sessions_attach(struct netlink_sessions *sessions,
			    const struct plane_session_config *config,
			    const struct iscsi_negotiated *negotiated, int fd, struct fault *fault);
/** Changes the timeouts. They reach the kernel now if the session is up. */
void netlink_sessions_retime(struct netlink_sessions *sessions, uint32_t session_id,
			     const struct plane_session_timers *timers);
/**
 * netlink_sessions_logout - wait until the kernel has no outstanding commands, then log out. Drops
 * the connection instead if that takes longer than @drain_ms.
 * @keep: keep the kernel session and its disks for login_open(). Otherwise they are removed and
 *   gone() follows down(), so the caller must have stopped using the LUNs.
 */
void netlink_sessions_logout(struct netlink_sessions *sessions, uint32_t session_id,
			     uint32_t drain_ms, bool keep);
/**
 * Call this every second while a command has had no response for @waited_ms. If no command is
 * outstanding at the target, the target is keeping its command window closed, and liveness()
 * follows. After command_timeout_ms since the last login, the connection is dropped and down()
 * follows, so that the next login opens a new window.
 */
void netlink_sessions_check_window(struct netlink_sessions *sessions, uint32_t session_id,
				   uint32_t waited_ms);
/** Closes the connection. The kernel session remains, and its disks wait for a login. */
void netlink_sessions_drop(struct netlink_sessions *sessions, uint32_t session_id);
/**
 * Removes the disks and the kernel session, with a logout if it is logged in. gone() follows,
 * unless the session does not exist.
 */
void netlink_sessions_destroy(struct netlink_sessions *sessions, uint32_t session_id);

/**
 * Visits the sessions that existed at netlink_sessions_open(). Each key is the kernel's session ID.
 */
void netlink_sessions_found(struct netlink_sessions *sessions,
			    void (*visit)(void *owner, const struct plane_found *found),
			    void *owner);
/**
 * Adopts a session from netlink_sessions_found(). If it is running, attached() follows. Otherwise
 * it waits for login_open(). netlink_sessions_host() works immediately in both cases. Returns 0,
 * -ENOENT, -EINVAL or -EBUSY.
 */
int netlink_sessions_adopt(struct netlink_sessions *sessions,
			   const struct plane_session_config *config, uint32_t key,
			   struct fault *fault);

/**
 * netlink_sessions_login_open - start a login on an existing kernel session.
 * @fd: a connected socket, which the caller still owns
 * @events: the PDUs passed to received() have the task tag of the caller's request
 *
 * Returns 0; finish with netlink_sessions_login_close(). Otherwise returns in @fault -ENOENT (there
 * is no kernel session), -EBUSY (it is in use or being removed), -EOPNOTSUPP (it uses iSER), or the
 * errno of duplicating @fd.
 */
int netlink_sessions_login_open(struct netlink_sessions *sessions, uint32_t session_id, int fd,
				const struct plane_login_events *events, void *owner,
				struct fault *fault);
/**
 * Starts an iSER connection. Returns a non-blocking socket that the caller owns, or a negative
 * errno in @fault. The socket first delivers an int, which is 0 or the errno of the connect, and
 * then carries Login and Text PDUs.
 */
int netlink_sessions_connect(struct netlink_sessions *sessions,
			     const struct plane_connection *connection, struct fault *fault);
/** Sends one padded PDU of a login. Returns 0, -ENOENT (no login is open) or -EMSGSIZE. */
int netlink_sessions_login_send(struct netlink_sessions *sessions, uint32_t session_id,
				const uint8_t *pdu, size_t length);
/** Stops the callbacks of the login, and closes its connection unless that has been attached. */
void netlink_sessions_login_close(struct netlink_sessions *sessions, uint32_t session_id);
/** Returns whether a login has a connection, on which the kernel could soon send I/O. */
bool netlink_sessions_is_logging_in(const struct netlink_sessions *sessions, uint32_t session_id);
/**
 * Returns whether pathd has shut down the socket of a failed session, so that no further command can
 * leave the host. That is not the case with iSER, or if the session was adopted without its socket.
 */
bool netlink_sessions_is_closed(const struct netlink_sessions *sessions, uint32_t session_id);
/** Gets the counters of the session. Returns false if it does not exist. */
bool netlink_sessions_stats(struct netlink_sessions *sessions, uint32_t session_id,
			    struct plane_session_stats *out);

/** Gets the kernel's session ID. Returns false if there is none (yet). */
bool netlink_sessions_sid(const struct netlink_sessions *sessions, uint32_t session_id,
			  uint32_t *sid);

/** Returns whether the SCSI host belongs to one of these sessions, or to one that will be adopted. */
bool netlink_sessions_has_host(const struct netlink_sessions *sessions, uint32_t host);

/** Gets the session's SCSI host number. Returns false if there is none (yet). */
bool netlink_sessions_host(const struct netlink_sessions *sessions, uint32_t session_id,
			   uint32_t *host);

/**
 * Sets how many seconds the kernel holds I/O after a future session failure before it fails the I/O
 * to the layer above. The initial value is 0, and an adopted session keeps its value. Lowering it
 * also fails the I/O that is currently waiting.
 */
void netlink_sessions_hold(struct netlink_sessions *sessions, uint32_t session_id, uint32_t hold_s);
/**
 * Returns the session's recovery_tmo in seconds, as adopted or last set. UINT32_MAX means no
 * timeout. Returns 0 if the session does not exist.
 */
uint32_t netlink_sessions_recovery_timeout(const struct netlink_sessions *sessions,
					   uint32_t session_id);
/**
 * Returns the recovery_tmo that the kernel used at the last failure, if another program had set it
 * through sysfs, and otherwise 0. The result is at most PLANE_RECOVERY_MAX_S.
 */
uint32_t netlink_sessions_foreign_timeout(const struct netlink_sessions *sessions,
					  uint32_t session_id);
/**
 * Sets the hold time for the I/O of a session that has already failed. It expires @hold_s from now,
 * regardless of earlier values, and 0 fails the I/O immediately. Each call uses up one of the
 * kernel's five retries for that I/O. For the limits of iSER, see netlink/iser-hold.c.
 */
void netlink_sessions_hold_now(struct netlink_sessions *sessions, uint32_t session_id,
			       uint32_t hold_s);
/** Returns whether netlink_sessions_hold_now() can shorten a running timer. iSER cannot. */
bool netlink_sessions_can_release(const struct netlink_sessions *sessions, uint32_t session_id);
/** Starts the hold time of a failed session, if it waits for netlink_sessions_hold_now(). */
void netlink_sessions_start_hold(struct netlink_sessions *sessions, uint32_t session_id);

/**
 * Returns true if one of the last two samples of the session's socket showed no outstanding command.
 * Returns false if pathd does not have that socket. Makes no system call.
 */
bool netlink_sessions_is_idle(const struct netlink_sessions *sessions, uint32_t session_id);
