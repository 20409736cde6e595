/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Interprets the sessions of host/iscsi-sessions.h. These reads do not take the netlink lock, but they
 * should still run only in the executor thread or during setup, except for those of host_busy.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "message.h"
#include "pathd/plane.h"

#define SYSFS_PEER_SIZE 64

enum sysfs_session {
	SYSFS_SESSION_NONE,          /* the session does not exist */
	SYSFS_SESSION_LOGGED_IN,     /* its connection is up */
	SYSFS_SESSION_WAITING,       /* FAILED or FREE, or its connection is not up */
	SYSFS_SESSION_NO_CONNECTION, /* it has no connection object */
	SYSFS_SESSION_UNBINDING,     /* its SCSI target is being removed, or has been */
	SYSFS_SESSION_UNKNOWN,       /* a local shortage has prevented the read */
};

enum sysfs_session sysfs_session_state(uint32_t sid);

/** Return recovery_tmo in seconds: UINT32_MAX if it is off, 0 if it cannot be read. Never blocks. */
uint32_t sysfs_read_recovery_timeout(uint32_t sid);

/**
 * Write recovery_tmo. The kernel then ignores values from netlink for the rest of the session's
 * life. Returns 0 or a negative errno, which is -EBUSY unless the connection is started.
 */
int sysfs_write_recovery_timeout(uint32_t sid, uint32_t timeout_s);

/** Return whether a stopped session has a recovery_tmo of 0, but has not failed its I/O yet. */
bool sysfs_release_is_pending(uint32_t sid);

/** Call @visit for each iSCSI session in the kernel. */
void sysfs_visit_sessions(void (*visit)(void *owner, uint32_t sid), void *owner);

/** Get the number of the session's SCSI host. Returns false if the session does not exist. */
bool sysfs_find_host(uint32_t sid, uint32_t *host);

/** The sysfs attributes of a session. */
struct sysfs_details {
	bool has_creator; /* a program other than pathd created it */
	uint32_t host;
	enum netlink_transport transport;
	bool holds_io;              /* recovery_tmo is running */
	uint16_t local_port;        /* 0 if not reported */
	bool lacks_pings;           /* recv_tmo or ping_tmo is 0 */
	uint32_t hold_s;            /* recovery_tmo; UINT32_MAX: no timeout */
	bool orphan;                /* the process that created it has exited */
	char peer[SYSFS_PEER_SIZE]; /* numeric address of the peer, or "" */
	struct plane_found found;
};

/**
 * sysfs_describe - read all attributes of a session.
 *
 * Returns 0, or -ENOENT if the session no longer exists or belongs to a hardware initiator.
 */
int sysfs_describe(uint32_t sid, enum sysfs_session state, struct sysfs_details *out);

/** Open host_busy, the number of outstanding commands of a SCSI host. Returns -1 on failure. */
int sysfs_open_busy(uint32_t host);

/** Open exp_statsn of the connection. Returns -1 on failure. */
int sysfs_open_stat_sn(uint32_t sid);

/** Read the number from one of these two files. Returns 0 if it cannot be read. */
uint32_t sysfs_read_number(int fd);
