/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>

#include "context.h"
#include "lib/json.h"
#include "list.h"
#include "login-options.h"
#include "table.h"
#include "lib/text.h"

static void format_note(struct cell *cell)
{
	const char *error = text_of(cell->row, "last_error");
	const bool is_volatile = flag_of(cell->row, "volatile");

	snprintf(cell->text, sizeof(cell->text), "%s%s%s", is_volatile ? "volatile" : "",
		 is_volatile && *error ? "; " : "", error);
}

static const struct table portal_table = {
	.list = "portals",
	.type = "Portal",
	.name = "name",
	.empty = "no portals; `pathctl portal add ADDRESS` adds one",
	.failed = "failed",
	.columns = {
		{ "PORTAL", "name", NULL, COLUMN_REQUIRED },
		{ "STATE", "state", NULL, COLUMN_REQUIRED },
		{ "TARGETS", "targets", cell_number, COLUMN_REQUIRED },
		{ "ASKED", "last_discovery_us", cell_ago, COLUMN_OPTIONAL },
		{ "NOTE", "last_error", format_note, COLUMN_WRAPPED },
	},
};

static enum status run_list(struct context *context, const struct arguments *arguments)
{
	return show_list(context, arguments, "ListPortals", NULL, &portal_table);
}

static enum status run_add(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();
	enum status status = add_login_options(context, arguments, parameters);

	if (status != STATUS_DONE) {
		json_object_put(parameters);
		return status;
	}
	json_add_text(parameters, "portal", arguments_word(arguments, 0));
	json_add_flag(parameters, "volatile", arguments_flag(arguments, "volatile"));
	json_add_flag(parameters, "amend", arguments_value(arguments, "secret-file") != NULL);
	return show_results(context, "AddPortal", parameters, "targets",
			    "added; it reports no targets");
}

static enum status run_remove(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "portal", arguments_word(arguments, 0));
	return show(context, "RemovePortal", parameters, NULL);
}

static enum status run_refresh(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "portal", arguments_word(arguments, 0));
	return show_results(context, "RefreshPortals", parameters, "targets", "no targets");
}

static const struct option_spec add_options[] = {
	{ "volatile", NULL, "do not keep it over a restart of the daemon", false },
	LOGIN_OPTIONS,
	{ 0 },
};

static const struct verb verbs[] = {
	{ "list", "", 0, 0, "Show the discovery portals", NULL, list_options, run_list },
	{ "add", "ADDRESS[:PORT]", 1, 1, "Add a discovery portal and ask it for its targets",
	  "The portal is kept, also when it does not answer now: then it is asked again until it\n"
	  "does; later at each start of the daemon and by `pathctl portal refresh`. The port is 3260\n"
	  "when left out; write IPv6 as [ADDRESS]:PORT. Credentials and digests given here also count\n"
	  "for logins to the targets that this portal reports.",
	  add_options, run_add },
	{ "remove", "PORTAL", 1, 1, "Forget a portal and what only it reported",
	  "Sessions are not touched.", NULL, run_remove },
	{ "refresh", "[PORTAL]", 0, 1, "Ask a portal, or all, for targets again", NULL, NULL,
	  run_refresh },
	{ 0 },
};

const struct noun noun_portal = { "portal", "Where targets are looked for (SendTargets)", verbs };
