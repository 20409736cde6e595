/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>

#include "pathctl/cli/context.h"
#include "lib/json.h"
#include "pathctl/cli/list.h"
#include "login-options.h"
#include "pathctl/cli/table.h"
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
	.empty = "no portals; add one with `pathctl portal add ADDRESS`",
	.failed = "failed",
	.columns = {
		{ "PORTAL", "name", NULL, COLUMN_REQUIRED },
		{ "STATE", "state", NULL, COLUMN_REQUIRED },
		{ "TARGETS", "targets", cell_number, COLUMN_REQUIRED },
		{ "QUERIED", "last_discovery_us", cell_ago, COLUMN_OPTIONAL },
		{ "NOTE", "last_error", format_note, COLUMN_NOTE },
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
	if (arguments_value(arguments, "from"))
		json_add_text(parameters, "from", arguments_value(arguments, "from"));
	json_add_flag(parameters, "volatile", arguments_flag(arguments, "volatile"));
	json_add_flag(parameters, "amend", arguments_value(arguments, "secret-file") != NULL);
	return show_results(context, "AddPortal", parameters, "targets",
			    "added, but the portal reports no targets");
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
	{ "volatile", NULL, "do not store the portal across daemon restarts", false },
	{ "from", "INTERFACE", "outgoing interface: a name or an address", false },
	LOGIN_OPTIONS,
	{ 0 },
};

static const struct verb verbs[] = {
	{ "list", "", 0, 0, "List discovery portals", NULL, list_options, run_list },
	{ "add", "ADDRESS[:PORT]", 1, 1, "Add a portal and discover its targets",
	  "A new portal is added only if the discovery succeeds. "
	  "Discovery is repeated at startup and by `pathctl portal refresh`. The "
	  "default port is 3260. Write an IPv6 address as [ADDRESS]:PORT. Login options also "
	  "apply to logins to the targets that this portal reports.",
	  add_options, run_add },
	{ "remove", "PORTAL", 1, 1, "Remove a discovery portal",
	  "Also removes the targets that only this portal reported. Existing sessions are not "
	  "affected.",
	  NULL, run_remove },
	{ "refresh", "[PORTAL]", 0, 1, "Repeat discovery on one or all portals", NULL, NULL,
	  run_refresh },
	{ 0 },
};

const struct noun noun_portal = { "portal", "Discover targets with SendTargets", verbs };
