/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <string.h>

#include "pathd/cause.h"

#include "adm.h"
#include "daemon-call.h"
#include "lib/json.h"

void adm_call_begin(struct pathd_call *call, const char *method, struct json_object *parameters)
{
	*call = (struct pathd_call){ 0 };
	pathd_call_start(call, pathd_socket(), method, parameters, ADM_QUERY_TIMEOUT_MS);
}

static const struct cause_row *row_of_name(const char *name)
{
	const struct cause_row *row;

	for (size_t i = 0; (row = cause_row_at(i)); i++)
		if (strcmp(row->name, name) == 0)
			return row;
	return NULL;
}

int adm_fault_read(struct json_object *object, struct fault *fault)
{
	const struct cause_row *row = row_of_name(text_of(object, "cause"));
	const int64_t code = number_of(object, "code");
	const char *reason = text_of(object, "reason");
	/* set in Varlink's InvalidParameter error */
	const char *parameter = text_of(object, "parameter");
	const int known = row && row->code ? row->code : *parameter ? EINVAL : EIO;

	if (*parameter)
		return fault_set(fault, -EINVAL, "%s %s", parameter, reason);
	return fault_set_cause(fault, row ? (int)row->cause : CAUSE_FROM_ERRNO,
			       code > 0 && code < 4096 ? (int)-code : -known, "%s",
			       *reason ? reason
				       : "the request failed, and pathd reported no reason");
}

int adm_call_end(struct pathd_call *call, int timeout_ms)
{
	if (pathd_call_finish(call, timeout_ms) < 0 && call->message)
		adm_fault_read(member_of(call->message, "parameters"), &call->fault);
	return call->fault.code;
}

bool adm_daemon_is_unavailable(const struct fault *fault)
{
	return fault->cause == CAUSE_NO_DAEMON || fault->cause == CAUSE_DAEMON_TIMEOUT;
}
