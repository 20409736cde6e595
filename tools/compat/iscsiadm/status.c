/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <stddef.h>

#include "base/array.h"
#include "pathd/cause.h"

#include "status.h"

static const struct {
	enum cause cause;
	enum adm_status status;
} of_causes[] = {
	{ CAUSE_LOGIN_UNAUTHENTICATED, ADM_UNAUTHENTICATED },
	{ CAUSE_SECRET_MISSING, ADM_UNAUTHENTICATED },
	{ CAUSE_TARGET_SECRET_MISSING, ADM_UNAUTHENTICATED },
	{ CAUSE_TARGET_WITHOUT_CHAP, ADM_UNAUTHENTICATED },
	{ CAUSE_TARGET_AUTH_FAILED, ADM_UNAUTHENTICATED },
	{ CAUSE_CHAP_ALGORITHMS, ADM_UNAUTHENTICATED },
	{ CAUSE_LOGIN_REFUSED, ADM_LOGIN_REFUSED },
	{ CAUSE_LOGIN_NOT_ALLOWED, ADM_UNAUTHENTICATED },
	{ CAUSE_LOGIN_NOT_FOUND, ADM_LOGIN_REFUSED },
	{ CAUSE_LOGIN_REMOVED, ADM_LOGIN_REFUSED },
	{ CAUSE_LOGIN_VERSION, ADM_LOGIN_REFUSED },
	{ CAUSE_LOGIN_TOO_MANY, ADM_LOGIN_REFUSED },
	{ CAUSE_LOGIN_PARAMETER, ADM_LOGIN_REFUSED },
	{ CAUSE_LOGIN_NO_SESSION, ADM_LOGIN_REFUSED },
	{ CAUSE_DIGEST_NEGOTIATION_FAILED, ADM_LOGIN_REFUSED },
	{ CAUSE_LOGIN_TARGET_ERROR, ADM_LOGIN_FAILED },
	{ CAUSE_LOGIN_UNAVAILABLE, ADM_LOGIN_FAILED },
	{ CAUSE_LOGIN_NO_RESOURCES, ADM_LOGIN_FAILED },
	{ CAUSE_TARGET_UNRESPONSIVE, ADM_TIMED_OUT },
	{ CAUSE_NAME_NOT_RESOLVED, ADM_CONNECTION_FAILED },
	{ CAUSE_INTERFACE_NOT_FOUND, ADM_INVALID },
	{ CAUSE_INTERFACE_IS_MEMBER, ADM_INVALID },
	{ CAUSE_SESSION_NOT_FOUND, ADM_NOTHING_FOUND },
	{ CAUSE_TARGET_NOT_FOUND, ADM_NOTHING_FOUND },
	{ CAUSE_PORTAL_NOT_FOUND, ADM_NOTHING_FOUND },
	{ CAUSE_MAP_IN_USE, ADM_IN_USE },
	{ CAUSE_DISK_IN_USE, ADM_IN_USE },
	{ CAUSE_LAST_SESSION, ADM_IN_USE },
	{ CAUSE_LAST_PATH, ADM_IN_USE },
	{ CAUSE_LOGIN_IN_USE, ADM_IN_USE },
	{ CAUSE_NEEDS_FORCE, ADM_IN_USE },
	{ CAUSE_NO_DAEMON, ADM_NO_DAEMON },
	{ CAUSE_BAD_SOCKET, ADM_NO_DAEMON },
	{ CAUSE_DAEMON_TIMEOUT, ADM_DAEMON_LOST },
	{ CAUSE_NOT_IN_GROUP, ADM_NOT_ALLOWED },
};

static const struct {
	int code;
	enum adm_status status;
} of_codes[] = {
	{ ENOMEM, ADM_NO_MEMORY },
	{ ECONNREFUSED, ADM_CONNECTION_FAILED },
	{ ECONNRESET, ADM_CONNECTION_FAILED },
	{ EPIPE, ADM_CONNECTION_FAILED },
	{ EHOSTUNREACH, ADM_CONNECTION_FAILED },
	{ ENETUNREACH, ADM_CONNECTION_FAILED },
	{ EPROTO, ADM_LOGIN_FAILED },
	{ ETIMEDOUT, ADM_TIMED_OUT },
	{ EINVAL, ADM_INVALID },
	{ ERANGE, ADM_INVALID },
	{ EPERM, ADM_NOT_ALLOWED },
	{ EACCES, ADM_UNAUTHENTICATED },
	{ ENOENT, ADM_NOTHING_FOUND },
	{ EBUSY, ADM_IN_USE },
	{ EOPNOTSUPP, ADM_NOT_SUPPORTED },
};

enum adm_status adm_status_of(const struct fault *fault)
{
	if (fault->code == 0)
		return ADM_DONE;
	for (size_t i = 0; i < ARRAY_SIZE(of_causes); i++)
		if ((int)of_causes[i].cause == fault->cause)
			return of_causes[i].status;
	for (size_t i = 0; i < ARRAY_SIZE(of_codes); i++)
		if (of_codes[i].code == -fault->code)
			return of_codes[i].status;
	return ADM_FAILED;
}

static const struct {
	enum adm_status status;
	const char *text;
} texts[] = {
	{ ADM_DONE, "done" },
	{ ADM_NO_MEMORY, "no available memory" },
	{ ADM_CONNECTION_FAILED, "encountered connection failure" },
	{ ADM_LOGIN_FAILED, "encountered iSCSI login failure" },
	{ ADM_NO_RECORD, "encountered iSCSI database failure" },
	{ ADM_INVALID, "invalid parameter" },
	{ ADM_TIMED_OUT, "connection timed out" },
	{ ADM_NO_DRIVER,
	  "iSCSI driver not found. Please make sure it is loaded, and retry the operation" },
	{ ADM_NOT_ALLOWED, "daemon access denied" },
	{ ADM_SESSION_EXISTS, "session exists" },
	{ ADM_DAEMON_LOST, "could not communicate to iscsid" },
	{ ADM_LOGIN_REFUSED, "encountered non-retryable iSCSI login failure" },
	{ ADM_NO_DAEMON, "could not connect to iscsid" },
	{ ADM_NOTHING_FOUND, "no objects found" },
	{ ADM_NO_SUCH_SESSION, "sysfs lookup failure" },
	{ ADM_UNAUTHENTICATED, "iSCSI login failed due to authorization failure" },
	{ ADM_NOT_SUPPORTED, "operation not supported" },
	{ ADM_IN_USE, "device or resource in use" },
};

const char *adm_status_text(enum adm_status status)
{
	for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
		if (texts[i].status == status)
			return texts[i].text;
	return "unknown error";
}
