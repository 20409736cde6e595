/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>

#include "context.h"
#include "lib/json.h"
#include "list.h"
#include "table.h"

static void format_changes(struct cell *cell)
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
	.empty = "no iSNS servers; `pathctl isns add ADDRESS` adds one",
	.failed = "failed",
	.columns = {
		{ "SERVER", "name", NULL, COLUMN_REQUIRED },
		{ "STATE", "state", NULL, COLUMN_REQUIRED },
		{ "TARGETS", "targets", cell_number, COLUMN_REQUIRED },
		{ "ASKED", "last_discovery_us", cell_ago, COLUMN_OPTIONAL },
		{ "CHANGES", "notification_port", format_changes, COLUMN_OPTIONAL },
		{ "NOTE", "last_error", format_note, COLUMN_WRAPPED },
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
		"added; it reports no targets: is this host in a discovery domain with some?");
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
	{ "volatile", NULL, "do not keep it over a restart of the daemon", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "list", "", 0, 0, "Show the iSNS servers", NULL, list_options, run_list },
	{ "add", "ADDRESS[:PORT]", 1, 1, "Register at an iSNS server and ask it for targets",
	  "The server is kept, also when it does not answer now. It is asked again at each start of the\n"
	  "daemon, when it tells of a change, and at least every 5 minutes. The port is 3205 when left\n"
	  "out; write IPv6 as [ADDRESS]:PORT.",
	  add_options, run_add },
	{ "remove", "SERVER", 1, 1, "Forget a server and what only it reported",
	  "This host's registration there ends. Sessions are not touched.", NULL, run_remove },
	{ "refresh", "[SERVER]", 0, 1, "Ask a server, or all, for targets again", NULL, NULL,
	  run_refresh },
	{ 0 },
};

const struct noun noun_isns = { "isns", "Name servers that know targets (iSNS)", verbs };
