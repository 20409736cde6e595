/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "pathctl/cli/context.h"
#include "interfaces.h"
#include "lib/json.h"
#include "pathctl/cli/list.h"
#include "path-table.h"
#include "pathctl/cli/table.h"

void cell_path_state(struct cell *cell)
{
	const char *state = text_of(cell->row, "state");
	/* With --output, a script may compare the state. */
	const char *reason = cell->screen->columns || strcmp(state, "up") == 0
				     ? ""
				     : text_of(cell->row, "reason");

	if (*reason && strcmp(reason, state) != 0)
		snprintf(cell->text, sizeof(cell->text), "%s (%s)", state, reason);
	else
		snprintf(cell->text, sizeof(cell->text), "%s", state);
}

void cell_path_group(struct cell *cell)
{
	if (has(cell->row, "group"))
		snprintf(cell->text, sizeof(cell->text), "%lld%s",
			 (long long)number_of(cell->row, "group"),
			 flag_of(cell->row, "in_use") ? " in use" : "");
}

void cell_portal(struct cell *cell)
{
	const char *portal = text_of(cell->row, "portal");

	snprintf(cell->text, sizeof(cell->text), "%s",
		 *portal ? portal : text_of(cell->row, "target"));
}

void append_adapter(struct cell *cell)
{
	const char *transport = text_of(cell->row, "transport");
	const char *adapter = text_of(cell->row, "adapter");
	const bool is_same = strcmp(adapter, transport) == 0;
	const size_t length = strlen(cell->text);

	if (is_hardware_session(cell->row))
		snprintf(cell->text + length, sizeof(cell->text) - length, " (%s%s%s)", transport,
			 is_same ? "" : " ", is_same ? "" : adapter);
	else if (strcmp(adapter, "iser") == 0)
		snprintf(cell->text + length, sizeof(cell->text) - length, " (iser)");
}

/* ---- rows in a tree, which have no headings, so each number has a label ---- */

static void format_name(struct cell *cell)
{
	snprintf(cell->text, sizeof(cell->text), "%s %s", text_of(cell->row, "name"),
		 text_of(cell->row, "device"));
}

static void format_session(struct cell *cell)
{
	const char *interface = text_of(cell->row, "interface");

	cell_portal(cell);
	append_adapter(cell);
	snprintf(cell->text + strlen(cell->text), sizeof(cell->text) - strlen(cell->text),
		 "%s%s session %lld", *interface ? " from " : "", interface,
		 (long long)number_of(cell->row, "session"));
}

static void format_in_flight(struct cell *cell)
{
	snprintf(cell->text, sizeof(cell->text), "in flight %lld",
		 (long long)number_of(member_of(cell->row, "stats"), "inflight"));
}

static void format_errors(struct cell *cell)
{
	if (has(member_of(cell->row, "stats"), "errors"))
		snprintf(cell->text, sizeof(cell->text), "errors %lld",
			 (long long)number_of(member_of(cell->row, "stats"), "errors"));
}

static void format_flags(struct cell *cell)
{
	struct json_object *path = cell->row;
	const char *role = text_of(path, "role");

	snprintf(cell->text, sizeof(cell->text), "%s%s%s%s%s",
		 flag_of(path, "alua") ? text_of(path, "access_name") : "",
		 flag_of(path, "preferred") ? " preferred" : "",
		 strcmp(role, "primary") == 0 ? " primary" : "",
		 strcmp(role, "standby") == 0 ? " standby-role" : "",
		 flag_of(path, "target_preferred") ? " target-preferred" : "");
	if (number_of(path, "weight") > 0)
		snprintf(cell->text + strlen(cell->text), sizeof(cell->text) - strlen(cell->text),
			 " weight %lld", (long long)number_of(path, "weight"));
	for (size_t i = 0; i < length_of(path, "holds"); i++) {
		const size_t length = strlen(cell->text);

		snprintf(cell->text + length, sizeof(cell->text) - length, "%s%s",
			 i > 0        ? ","
			 : length > 0 ? " held: "
				      : "held: ",
			 json_object_get_string(element_of(path, "holds", i)));
	}
}

static void format_event(struct cell *cell)
{
	const char *event = text_of(cell->row, "last_event");
	char ago[40];

	format_ago(cell->screen, number_of(cell->row, "last_event_us"), ago, sizeof(ago));
	if (*event)
		snprintf(cell->text, sizeof(cell->text), "%s, %s", event, ago);
}

static const struct table tree_table = {
	.list = "paths",
	.failed = PATH_STATES_FAILED,
	.degraded = PATH_STATES_DEGRADED,
	.columns = {
		{ "PATH", "name", format_name, COLUMN_REQUIRED },
		{ "STATE", "state", cell_path_state, COLUMN_REQUIRED },
		{ "SESSION", "session", format_session, COLUMN_REQUIRED },
		{ "IN FLIGHT", "stats.inflight", format_in_flight, COLUMN_OPTIONAL },
		{ "ERRORS", "stats.errors", format_errors, COLUMN_REQUIRED },
		{ "MARKS", "role", format_flags, COLUMN_REQUIRED },
		{ "LAST EVENT", "last_event", format_event, COLUMN_OPTIONAL },
	},
};

char *path_rows(const struct screen *screen, struct json_object *reply, size_t indent)
{
	return table_rows(&tree_table, screen, reply, indent);
}
