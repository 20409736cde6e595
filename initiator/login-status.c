/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Login status codes, their retry rules, and redirects. RFC 7143, 11.13.5. */
#include <errno.h>
#include <string.h>

#include "base/array.h"
#include "pathd/cause.h"

#include "login-internal.h"

#define REDIRECT_TEMPORARY 0x0101
#define REDIRECT_PERMANENT 0x0102
#define INITIATOR_ERROR 0x0200
#define AUTHENTICATION_FAILED 0x0201

static const struct status_row {
	uint16_t status; /* class << 8 | detail */
	int code;        /* 0: see login_on_status() */
	enum cause cause;
	enum iscsi_login_retry retry;
	const char *text;
} statuses[] = {
	{ 0x0000, 0, CAUSE_FROM_ERRNO, ISCSI_LOGIN_RETRY_SOON, "success" },
	{ REDIRECT_TEMPORARY, 0, CAUSE_FROM_ERRNO, ISCSI_LOGIN_RETRY_SOON,
	  "target moved temporarily" },
	{ REDIRECT_PERMANENT, 0, CAUSE_FROM_ERRNO, ISCSI_LOGIN_RETRY_SOON,
	  "target moved permanently" },
	{ INITIATOR_ERROR, -ECONNREFUSED, CAUSE_LOGIN_REFUSED, ISCSI_LOGIN_RETRY_NEVER,
	  "initiator error" },
	{ AUTHENTICATION_FAILED, -EACCES, CAUSE_LOGIN_UNAUTHENTICATED, ISCSI_LOGIN_RETRY_NEVER,
	  "authentication failed" },
	{ 0x0202, -EACCES, CAUSE_LOGIN_NOT_ALLOWED, ISCSI_LOGIN_RETRY_NEVER,
	  "this initiator is not authorized" },
	{ 0x0203, -ENOENT, CAUSE_LOGIN_NOT_FOUND, ISCSI_LOGIN_RETRY_LATER,
	  "no such target at this address" },
	{ 0x0204, -ECONNREFUSED, CAUSE_LOGIN_REMOVED, ISCSI_LOGIN_RETRY_LATER,
	  "target was removed" },
	{ 0x0205, -ECONNREFUSED, CAUSE_LOGIN_VERSION, ISCSI_LOGIN_RETRY_NEVER,
	  "unsupported protocol version" },
	{ 0x0206, -ECONNREFUSED, CAUSE_LOGIN_TOO_MANY, ISCSI_LOGIN_RETRY_LATER,
	  "too many connections" },
	{ 0x0207, -ECONNREFUSED, CAUSE_LOGIN_PARAMETER, ISCSI_LOGIN_RETRY_NEVER,
	  "missing parameter" },
	/* istgt returns this instead of 0x020a for an unknown session. */
	{ 0x0208, -ESTALE, CAUSE_LOGIN_NO_SESSION, ISCSI_LOGIN_RETRY_SOON,
	  "cannot include the connection in the session" },
	{ 0x0209, -ECONNREFUSED, CAUSE_LOGIN_PARAMETER, ISCSI_LOGIN_RETRY_NEVER,
	  "session type is not supported" },
	{ 0x020a, -ESTALE, CAUSE_LOGIN_NO_SESSION, ISCSI_LOGIN_RETRY_SOON,
	  "session does not exist" },
	{ 0x020b, -ECONNREFUSED, CAUSE_LOGIN_PARAMETER, ISCSI_LOGIN_RETRY_LATER,
	  "invalid request during login" },
	{ 0x0300, -EREMOTEIO, CAUSE_LOGIN_TARGET_ERROR, ISCSI_LOGIN_RETRY_SOON,
	  "target hardware or software error" },
	{ 0x0301, -EREMOTEIO, CAUSE_LOGIN_UNAVAILABLE, ISCSI_LOGIN_RETRY_SOON,
	  "service unavailable" },
	{ 0x0302, -EREMOTEIO, CAUSE_LOGIN_NO_RESOURCES, ISCSI_LOGIN_RETRY_SOON,
	  "target is out of resources" },
};

static const struct status_row *find_status(uint16_t status)
{
	for (size_t i = 0; i < ARRAY_SIZE(statuses); i++)
		if (statuses[i].status == status)
			return &statuses[i];
	return NULL;
}

const char *iscsi_login_status_text(uint16_t status)
{
	const struct status_row *row = find_status(status);

	return row ? row->text : "unknown status";
}

/* Find the TargetAddress in the text of a redirect response. */
static int find_address(const struct iscsi_login *login, struct iscsi_address *address,
			struct fault *fault)
{
	struct iscsi_text_reader reader = login_text_reader(login);
	char shown[ISCSI_TEXT_SHOWN_SIZE];
	struct iscsi_text_pair pair;
	int result;

	while ((result = iscsi_text_next(&reader, &pair, fault)) > 0)
		if (pair.known && pair.known->id == ISCSI_KEY_TARGET_ADDRESS)
			break;
	if (result < 0)
		return result;
	if (result == 0)
		return fault_set(fault, -EPROTO,
				 "target redirected the login without a TargetAddress");
	if (iscsi_address_parse_reported(pair.value, address, NULL) < 0)
		return fault_set(fault, -EPROTO,
				 "target redirected the login to the invalid address '%s'",
				 iscsi_text_sanitize(pair.value, pair.value_length, shown));
	return 0;
}

int login_on_status(struct iscsi_login *login, const struct iscsi_login_response *response,
		    struct fault *fault)
{
	const uint16_t status = (uint16_t)(response->status_class << 8 | response->status_detail);
	const struct status_row *row = find_status(status);
	const bool failed = response->status_class == 3;
	const enum cause cause = row      ? row->cause
				 : failed ? CAUSE_LOGIN_TARGET_ERROR
					  : CAUSE_LOGIN_REFUSED;
	int code = row ? row->code : failed ? -EREMOTEIO : -ECONNREFUSED;

	login->progress.status = status;
	if (status == REDIRECT_TEMPORARY || status == REDIRECT_PERMANENT) {
		login->redirect.permanent = status == REDIRECT_PERMANENT;
		/*
		 * To be safe, treat the login as authenticated as soon as the target has chosen a
		 * CHAP algorithm.
		 */
		login->redirect.authenticated = login->chap.algorithm != 0;
		code = find_address(login, &login->redirect.address, fault);
		return code < 0 ? code : ISCSI_LOGIN_REDIRECT;
	}
	return fault_set_cause(fault, cause, code, "target returned login status 0x%04x: %s",
			       status, iscsi_login_status_text(status));
}

/* Return true if the choice of CHAP algorithm may have caused the failure. */
static bool another_offer_may_help(const struct iscsi_login *login)
{
	const struct login_progress *progress = &login->progress;

	if (progress->offer_refused)
		return true;
	if (progress->stage != ISCSI_STAGE_SECURITY)
		return false;
	/* tgt responds with INITIATOR_ERROR to algorithms that it does not know. */
	if (progress->status != INITIATOR_ERROR && progress->status != AUTHENTICATION_FAILED)
		return false;
	return progress->step == LOGIN_AUTH_ALGORITHM ||
	       (progress->step == LOGIN_AUTH_RESPONSE &&
		login->chap.algorithm == ISCSI_CHAP_SHA256);
}

enum iscsi_login_retry login_classify_failure(const struct iscsi_login *login, int code)
{
	const struct status_row *row = find_status(login->progress.status);

	if (another_offer_may_help(login))
		return ISCSI_LOGIN_RETRY_AUTH;
	if (code == -ETIMEDOUT)
		return ISCSI_LOGIN_RETRY_SOON;
	if (login->progress.status != 0 && code != -EPROTO)
		return row                  ? row->retry
		       : code == -EREMOTEIO ? ISCSI_LOGIN_RETRY_SOON
					    : ISCSI_LOGIN_RETRY_NEVER;
	/* A target that violates the protocol may still be starting up. */
	if (code == -EPROTO || code == -ELOOP || code == -EMSGSIZE)
		return ISCSI_LOGIN_RETRY_LATER;
	return ISCSI_LOGIN_RETRY_NEVER;
}

void iscsi_redirects_start(struct iscsi_redirects *redirects, const struct iscsi_address *first,
			   unsigned int auth_methods)
{
	*redirects = (struct iscsi_redirects){
		.count = 1,
		.auth_methods = auth_methods ? auth_methods : ISCSI_AUTH_NONE,
		.visited = { *first },
	};
}

int iscsi_redirects_follow(struct iscsi_redirects *redirects,
			   const struct iscsi_login_redirect *redirect, struct fault *fault)
{
	char text[ISCSI_ADDRESS_TEXT_SIZE];

	iscsi_address_format(&redirect->address, false, text);
	for (unsigned int i = 0; i < redirects->count; i++)
		if (iscsi_address_equal(&redirects->visited[i], &redirect->address))
			return fault_set(fault, -ELOOP,
					 "login redirect loop: redirected to %s again", text);
	if (redirects->count == ARRAY_SIZE(redirects->visited))
		return fault_set(fault, -ELOOP,
				 "login was redirected more than %d times, most recently to %s",
				 ISCSI_REDIRECTS_MAX, text);
	if (redirect->authenticated)
		redirects->auth_methods &= ISCSI_AUTH_CHAP;
	redirects->visited[redirects->count++] = redirect->address;
	return 0;
}
