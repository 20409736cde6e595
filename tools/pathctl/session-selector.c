/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <string.h>

#include "base/cleanup.h"

#include "pathctl/cli/context.h"
#include "lib/json.h"
#include "session-selector.h"

#define SESSION_LAST 8191

/* Selects the session that has the SCSI host @device. */
static enum status add_by_device(struct context *context, const char *device,
				 struct json_object *parameters)
{
	cleanup(json_putp) struct json_object *reply = NULL;
	const enum status status = call_method(context, "ListSessions", NULL, &reply);
	size_t count = 0;

	if (status != STATUS_DONE)
		return status;
	for (size_t i = 0; i < length_of(reply, "sessions"); i++) {
		struct json_object *session = element_of(reply, "sessions", i);

		if (strcmp(text_of(session, "device"), device) == 0 && count++ == 0)
			json_add_number(parameters, "session", number_of(session, "id"));
	}
	if (count == 1)
		return STATUS_DONE;
	return report_error(context, "specify a session number from `pathctl session list`",
			    "found %zu sessions on SCSI host %s, expected exactly one", count,
			    device);
}

enum status session_selector_add_id(struct context *context, const char *text,
				    struct json_object *parameters)
{
	long long session;

	if (!text)
		return STATUS_DONE;
	if (strncmp(text, "host", 4) == 0)
		return add_by_device(context, text, parameters);
	if (number_parse(context, "session", text, 0, SESSION_LAST, &session) != STATUS_DONE)
		return STATUS_USAGE;
	json_add_number(parameters, "session", session);
	return STATUS_DONE;
}

enum status session_selector_add(struct context *context, const struct arguments *arguments,
				 struct json_object *parameters)
{
	const char *target = arguments_word(arguments, 0);
	const char *portal = arguments_value(arguments, "portal");
	const char *session = arguments_value(arguments, "session");
	const bool all = arguments_flag(arguments, "all");

	if (!target && !portal && !session && !all)
		return usage_error(context, "specify TARGET, --portal, --session or --all",
				   "no sessions specified");
	if (all && (target || portal || session))
		return usage_error(context, NULL,
				   "--all cannot be combined with TARGET, --portal or --session");
	json_add_text(parameters, "target", target);
	json_add_text(parameters, "portal", portal);
	json_add_flag(parameters, "everything", all);
	return session_selector_add_id(context, session, parameters);
}
