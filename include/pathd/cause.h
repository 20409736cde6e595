/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Causes of failures, as far as what helps differs. The negative errno of a fault is what code
 * decides by; its cause is for whoever has to do something: one row of one table has the word for
 * programs, the error of the interface, the exit status and the remedy.
 */
#pragma once

#include <stddef.h>

#include "base/fault.h"

/** For fault_because(). New ones have a row in pathd/control/cause-table.c. */
enum cause {
	CAUSE_OF_CODE, /* the first row with the fault's errno */

	/* The target's answer to a login. RFC 7143, 11.13.5. */
	CAUSE_LOGIN_REFUSED,         /* 0x0200, and what has no meaning */
	CAUSE_LOGIN_UNAUTHENTICATED, /* 0x0201 */
	CAUSE_LOGIN_NOT_ALLOWED,     /* 0x0202 */
	CAUSE_LOGIN_NOT_FOUND,       /* 0x0203 */
	CAUSE_LOGIN_REMOVED,         /* 0x0204 */
	CAUSE_LOGIN_VERSION,         /* 0x0205 */
	CAUSE_LOGIN_TOO_MANY,        /* 0x0206 */
	CAUSE_LOGIN_PARAMETER,       /* 0x0207, 0x0209, 0x020b: it wants another kind of login */
	CAUSE_LOGIN_NO_SESSION,      /* 0x0208, 0x020a */
	CAUSE_LOGIN_TARGET_ERROR,    /* 0x0300, and others of its class */
	CAUSE_LOGIN_UNAVAILABLE,     /* 0x0301 */
	CAUSE_LOGIN_NO_RESOURCES,    /* 0x0302 */

	/* What we found before or during a login. */
	CAUSE_SECRET_MISSING,
	CAUSE_TARGET_SECRET_MISSING,
	CAUSE_TARGET_WITHOUT_CHAP,
	CAUSE_TARGET_UNPROVEN,
	CAUSE_CHAP_ALGORITHMS,
	CAUSE_NO_INTERFACE,      /* that a session is bound to */
	CAUSE_PART_OF_INTERFACE, /* of a bond or a bridge */
	CAUSE_PORTALS_ELSEWHERE, /* none of the target's is meant for this host */
	CAUSE_NO_ADDRESS,
	CAUSE_DIGEST, /* insisted on, here or there */
	CAUSE_IPSEC_NO_DAEMON,
	CAUSE_IPSEC_KEY,
	CAUSE_IPSEC_FAILED,
	CAUSE_IPSEC_NO_POLICY,
	CAUSE_IPSEC_KERNEL,
	CAUSE_IPSEC_REDIRECT,

	CAUSE_BAD_CONFIGURATION, /* in its files */

	/* Discovery: the portal stays on record. */
	CAUSE_DISCOVERY_REFUSED,
	CAUSE_DISCOVERY_FAILED,
	CAUSE_ISNS_FAILED,

	/* What was named is not there, or is there already. */
	CAUSE_NO_PORTAL,
	CAUSE_NO_ISNS_SERVER,
	CAUSE_NO_TARGET,
	CAUSE_NO_SESSION,
	CAUSE_NO_MAP,
	CAUSE_NO_PATH,
	CAUSE_NO_UNIT,
	CAUSE_NO_DEVICE,

	/* What was asked for would harm somebody. */
	CAUSE_MAP_IN_USE,
	CAUSE_DISK_IN_USE, /* otherwise than through a map */
	CAUSE_LAST_SESSION,
	CAUSE_STILL_USED, /* what no file says any more */
	CAUSE_LAST_PATH,
	CAUSE_NEEDS_FORCE,
	CAUSE_UNIT_THERE,

	/* Usage. */
	CAUSE_BAD_POLICY,
	CAUSE_BAD_TARGET,
	CAUSE_SET_ELSEWHERE,
	CAUSE_GIVEN_ELSEWHERE,
	CAUSE_ENGINE_ONLY,
	CAUSE_OTHER_TRANSPORT,
	CAUSE_NO_RESERVATIONS,

	/* Rights and limits of clients of the daemon, and its state database. */
	CAUSE_NO_DAEMON,
	CAUSE_EARLY_DAEMON,
	CAUSE_BAD_SOCKET,
	CAUSE_DAEMON_SILENT,
	CAUSE_NOT_IN_GROUP,
	CAUSE_TOO_MANY_CONNECTIONS,
	CAUSE_TOO_MANY_SUBSCRIBERS,
	CAUSE_SLOW_SUBSCRIBER,
	CAUSE_STORE_FULL,
	CAUSE_STORE_DAMAGED,
	CAUSE_STORE_FAILED,

	CAUSE_COUNT,
};

/** Exit statuses of the verbs of `pathctl pr`, as pathctl(1) promises them; of others it is FAILED. */
enum cause_status {
	CAUSE_STATUS_FAILED = 1,
	CAUSE_STATUS_FENCED = 3,
	CAUSE_STATUS_LOST = 4,
	CAUSE_STATUS_UNKNOWN = 5,
	CAUSE_STATUS_FOREIGN = 6,
	CAUSE_STATUS_UNSUPPORTED = 7,
	CAUSE_STATUS_CONFLICT = 8,
};

struct cause_row {
	enum cause cause;
	int code;           /* positive errno that has this row; valid with CAUSE_OF_CODE, 0: all others */
	const char *name;   /* for programs, never changed: "login-not-allowed" */
	const char *error;  /* of the interface org.pathd */
	enum cause_status status;
	const char *remedy; /* what the user can do */
};

#define CAUSE_ROWS_MAX 96 /* of the table, for who counts by rows */

/** cause_row - of a fault; never NULL. */
const struct cause_row *cause_row(const struct fault *fault);

/** cause_row_at - the table, for tests and documentation; NULL behind its end. */
const struct cause_row *cause_row_at(size_t index);
