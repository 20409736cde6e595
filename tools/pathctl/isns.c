/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>

#include "pathctl/cli/context.h"
#include "lib/json.h"
#include "pathctl/cli/list.h"
#include "pathctl/cli/table.h"

static void format_notification_port(struct cell *cell)
{
	const long long port = number_of(cell->row, cell->member);

	if (port > 0)
		snprintf(cell->text, sizeof(cell->text), "to port %lld", port);
}

static void format_note(struct cell *cell)
{
	const char *error = text_of(cell->row, "last_error");
	const bool is_volatile = flag_of(cell->row, "volatile");

	snprintf(cell->text, sizeof(cell->text), "%s%s%s", is_volatile ? "volatile" : "",
		 is_volatile && *error ? "; " : "", error);
}

static const struct table server_table = {
	.list = "servers",
	.type = "IsnsServer",
	.name = "name",
	.empty = "no iSNS servers; add one with `pathctl isns add ADDRESS`",
	.failed = "failed",
	.columns = {
		{ "SERVER", "name", NULL, COLUMN_REQUIRED },
		{ "STATE", "state", NULL, COLUMN_REQUIRED },
		{ "TARGETS", "targets", cell_number, COLUMN_REQUIRED },
		{ "QUERIED", "last_discovery_us", cell_ago, COLUMN_OPTIONAL },
		{ "NOTIFICATIONS", "notification_port", format_notification_port, COLUMN_OPTIONAL },
		{ "NOTE", "last_error", format_note, COLUMN_NOTE },
	},
};

static struct json_object *name_server(const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "server", arguments_word(arguments, 0));
	return parameters;
}

static enum status run_list(struct context *context, const struct arguments *arguments)
{
	return show_list(context, arguments, "ListIsnsServers", NULL, &server_table);
}

static enum status run_add(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = name_server(arguments);

	json_add_flag(parameters, "volatile", arguments_flag(arguments, "volatile"));
	return show_results(
		context, "AddIsnsServer", parameters, "targets",
		"added, but the server reports no targets; check this host's discovery domains");
}

static enum status run_remove(struct context *context, const struct arguments *arguments)
{
	return show(context, "RemoveIsnsServer", name_server(arguments), NULL);
}

static enum status run_refresh(struct context *context, const struct arguments *arguments)
{
	return show_results(context, "RefreshIsnsServers", name_server(arguments), "targets",
			    "no targets");
}

static const struct option_spec add_options[] = {
	{ "volatile", NULL, "do not store the server across daemon restarts", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "list", "", 0, 0, "List iSNS servers", NULL, list_options, run_list },
	{ "add", "ADDRESS[:PORT]", 1, 1, "Register with an iSNS server and query targets",
	  "A new server is added only if the query succeeds. pathd repeats the query at "
	  "startup, after a state change notification, and at least every 5 minutes. The "
	  "default port is 3205. Write an IPv6 address as [ADDRESS]:PORT.",
	  add_options, run_add },
	{ "remove", "SERVER", 1, 1, "Deregister from an iSNS server and remove it",
	  "Also removes the targets that only this server reported. Existing sessions are not "
	  "affected.",
	  NULL, run_remove },
	{ "refresh", "[SERVER]", 0, 1, "Query one or all iSNS servers again", NULL, NULL,
	  run_refresh },
	{ 0 },
};

const struct noun noun_isns = { "isns", "Discover targets with iSNS", verbs };
