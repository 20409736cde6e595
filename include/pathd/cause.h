/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Failure causes, distinguished as far as they need different fixes. Code branches on the negative
 * errno of a struct fault; the cause is for the user. One table maps each cause to a
 * machine-readable name, a Varlink error, an exit status and a hint.
 */
#pragma once

#include <stddef.h>

#include "base/fault.h"

/** Argument of fault_set_cause(). Every value needs an entry in pathd/core/cause-table.c. */
enum cause {
	CAUSE_FROM_ERRNO, /* no specific cause: use the first entry with the error's errno */

	/* Login Response status codes. RFC 7143, 11.13.5. */
	CAUSE_LOGIN_REFUSED,         /* 0x0200, and undefined codes */
	CAUSE_LOGIN_UNAUTHENTICATED, /* 0x0201 */
	CAUSE_LOGIN_NOT_ALLOWED,     /* 0x0202 */
	CAUSE_LOGIN_NOT_FOUND,       /* 0x0203 */
	CAUSE_LOGIN_REMOVED,         /* 0x0204 */
	CAUSE_LOGIN_VERSION,         /* 0x0205 */
	CAUSE_LOGIN_TOO_MANY,        /* 0x0206 */
	CAUSE_LOGIN_PARAMETER,       /* 0x0207, 0x0209, 0x020b: another kind of login is required */
	CAUSE_LOGIN_NO_SESSION,      /* 0x0208, 0x020a */
	CAUSE_LOGIN_TARGET_ERROR,    /* 0x0300, and the rest of class 3 */
	CAUSE_LOGIN_UNAVAILABLE,     /* 0x0301 */
	CAUSE_LOGIN_NO_RESOURCES,    /* 0x0302 */

	/* Errors that pathd detects before or during a login. */
	CAUSE_SECRET_MISSING,
	CAUSE_TARGET_SECRET_MISSING,
	CAUSE_TARGET_WITHOUT_CHAP,
	CAUSE_TARGET_AUTH_FAILED,
	CAUSE_CHAP_ALGORITHMS,
	CAUSE_INTERFACE_NOT_FOUND, /* the interface that a session is bound to is missing */
	CAUSE_INTERFACE_IS_MEMBER, /* the interface is a member of a bond or bridge */
	CAUSE_NO_USABLE_PORTAL,    /* no portal of the target is usable from this host */
	CAUSE_TARGET_UNRESPONSIVE, /* the login timed out after TCP had connected */
	CAUSE_NAME_NOT_RESOLVED,
	CAUSE_DIGEST_NEGOTIATION_FAILED, /* one side requires a digest that the other rejects */
	CAUSE_IPSEC_NO_IKE_DAEMON,
	CAUSE_IPSEC_KEY_REJECTED,
	CAUSE_IPSEC_NEGOTIATION_FAILED,
	CAUSE_IPSEC_NO_POLICY,
	CAUSE_IPSEC_UNAVAILABLE,
	CAUSE_IPSEC_REDIRECT,

	/* Problems that only the status reports. */
	CAUSE_INTERFACE_DOWN,
	CAUSE_NO_CARRIER,
	CAUSE_ADDRESS_REMOVED,
	CAUSE_ROUTE_CHANGED,
	CAUSE_SHARED_SUBNET,
	CAUSE_CARRIER_FLAPPING,
	CAUSE_CONNECTION_FLAPPING,
	CAUSE_CLOSED_BY_TARGET,
	CAUSE_PORT_GROUP_UNAVAILABLE,
	CAUSE_LUN_UNMAPPED,
	CAUSE_LUN_REPLACED,
	CAUSE_FEWER_PATHS,
	CAUSE_DISK_OFFLINE,
	CAUSE_PATH_FAILED,
	CAUSE_PATH_MARGINAL,
	CAUSE_PATH_DISABLED,
	CAUSE_PATH_NOT_READY,
	CAUSE_RESERVATION_COMMAND_FAILED,

	CAUSE_SIZES_DIFFER,      /* only some paths of a map have grown */
	CAUSE_BAD_CONFIGURATION, /* error in the configuration files */

	/* Discovery failed. */
	CAUSE_DISCOVERY_REFUSED,
	CAUSE_DISCOVERY_FAILED,
	CAUSE_ISNS_FAILED,

	/* The specified object does not exist. */
	CAUSE_PORTAL_NOT_FOUND,
	CAUSE_ISNS_SERVER_NOT_FOUND,
	CAUSE_TARGET_NOT_FOUND,
	CAUSE_SESSION_NOT_FOUND,
	CAUSE_MAP_NOT_FOUND,
	CAUSE_PATH_NOT_FOUND,
	CAUSE_LUN_NOT_FOUND,
	CAUSE_DEVICE_NOT_READY,

	/* The operation was refused because it would disrupt a user or lose data. */
	CAUSE_MAP_IN_USE,
	CAUSE_DISK_IN_USE, /* the disk is used directly, bypassing the map */
	CAUSE_LAST_SESSION,
	CAUSE_LOGIN_IN_USE, /* the login is in use, but no longer in any configuration file */
	CAUSE_LAST_PATH,
	CAUSE_FLUSH_FAILED,
	CAUSE_NEEDS_FORCE,
	CAUSE_LUN_STILL_PRESENT,

	/* Usage errors. */
	CAUSE_BAD_POLICY,
	CAUSE_BAD_TARGET,
	CAUSE_SET_BY_CONFIGURATION,
	CAUSE_ENGINE_ONLY,
	CAUSE_NON_ISCSI_TRANSPORT,
	CAUSE_ADAPTER_LOGIN,
	CAUSE_CLUSTER_NOT_SET,

	/* Daemon access, client permissions and limits, and state database errors. */
	CAUSE_NO_DAEMON,
	CAUSE_EARLY_BOOT_INSTANCE,
	CAUSE_BAD_SOCKET,
	CAUSE_DAEMON_TIMEOUT,
	CAUSE_NOT_IN_GROUP,
	CAUSE_ROOT_REQUIRED,
	CAUSE_TOO_MANY_CONNECTIONS,
	CAUSE_TOO_MANY_SUBSCRIBERS,
	CAUSE_SLOW_SUBSCRIBER,
	CAUSE_DATABASE_FULL,
	CAUSE_DATABASE_CORRUPT,
	CAUSE_DATABASE_ERROR,

	CAUSE_COUNT,
};

/**
 * Exit statuses of the `pathctl pr` subcommands, as documented in pathctl(1). All other subcommands
 * use CAUSE_STATUS_FAILED.
 */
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
	int code;          /* with CAUSE_FROM_ERRNO: positive errno to match; 0 matches any */
	const char *name;  /* stable machine-readable name: "login-not-allowed" */
	const char *error; /* error name in the Varlink interface org.pathd */
	enum cause_status status;
	const char *hint; /* hint: what the user can do */
};

#define CAUSE_ROWS_MAX 128 /* bound on the table size, for arrays indexed by entry */

/** cause_row - return the table entry for @fault; never NULL. */
const struct cause_row *cause_row(const struct fault *fault);

/** cause_row_at - return entry @index, or NULL beyond the last. For tests and documentation. */
const struct cause_row *cause_row_at(size_t index);
