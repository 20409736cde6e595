/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "context.h"
#include "lib/json.h"
#include "session-selector.h"

#define SESSION_LAST 8191

enum status session_selector_add_id(struct context *context, const char *text,
				    struct json_object *parameters)
{
	long long session;

	if (!text)
		return STATUS_DONE;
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
