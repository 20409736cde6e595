/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The exit statuses of iscsiadm(8), on which its callers depend. Source: its man page. */
#pragma once

#include "base/fault.h"

enum adm_status {
	ADM_DONE = 0,
	ADM_FAILED = 1,
	ADM_NO_MEMORY = 3,
	ADM_CONNECTION_FAILED = 4,
	ADM_LOGIN_FAILED = 5, /* a retry may succeed */
	ADM_NO_RECORD = 6,    /* the record is missing or cannot be written */
	ADM_INVALID = 7,
	ADM_TIMED_OUT = 8,
	ADM_NO_DRIVER = 12,
	ADM_NOT_ALLOWED = 13,
	ADM_SESSION_EXISTS = 15,
	ADM_DAEMON_LOST = 18,
	ADM_LOGIN_REFUSED = 19, /* permanent failure */
	ADM_NO_DAEMON = 20,
	ADM_NOTHING_FOUND = 21,
	ADM_NO_SUCH_SESSION = 22,
	ADM_UNAUTHENTICATED = 24,
	ADM_NOT_SUPPORTED = 27,
	ADM_IN_USE = 28,
};

/**
 * adm_status_of - map a pathd error to an exit status. Its cause takes precedence over its errno.
 */
enum adm_status adm_status_of(const struct fault *fault);

/** adm_status_text - return iscsiadm's message for a status. */
const char *adm_status_text(enum adm_status status);
