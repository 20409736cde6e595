/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>
#include <string.h>

#include "pathctl/cli/context.h"
#include "lib/json.h"
#include "pathctl/cli/list.h"
#include "pathctl/cli/table.h"

static void format_word(struct cell *cell)
{
	const char *word = text_of(cell->row, cell->member);

	snprintf(cell->text, sizeof(cell->text), "%s",
		 strcmp(word, "unset") == 0 ? "as configured" : word);
}

static void format_ms(struct cell *cell)
{
	if (has(cell->row, cell->member))
		snprintf(cell->text, sizeof(cell->text), "%s",
			 quantity_of(cell->row, cell->member, QUANTITY_MS).text);
}

static const struct table persistent_table = {
	.list = "records",
	.type = "Persistent",
	.name = "target",
	.empty = "no persistent logins; add one with `pathctl login TARGET --persistent`",
	.columns = {
		{ "TARGET", "target", NULL, COLUMN_WRAPPED },
		{ "PORTAL", "portal", NULL, COLUMN_REQUIRED },
		{ "FROM", "from", NULL, COLUMN_OPTIONAL },
		{ "AUTH", "auth", format_word, COLUMN_REQUIRED },
		{ "USER", "chap_user", NULL, COLUMN_OPTIONAL },
		{ "SESSIONS", "sessions", cell_number, COLUMN_REQUIRED },
		{ "PATH TIMEOUT", "path_timeout_ms", format_ms, COLUMN_OPTIONAL },
		{ "SCAN", "scan", format_word, COLUMN_OPTIONAL },
		{ "QUEUE DEPTH", "queue_depth", cell_number, COLUMN_OPTIONAL },
	},
};

static enum status run_list(struct context *context, const struct arguments *arguments)
{
	return show_list(context, arguments, "ListPersistent", NULL, &persistent_table);
}

static const struct verb verbs[] = {
	{ "list", "", 0, 0, "List the logins that are restored at boot",
	  "Add one with `pathctl login --persistent`, and delete one with `pathctl logout --persistent`.",
	  list_options, run_list },
	{ 0 },
};

const struct noun noun_persistent = { "persistent",
				      "Show persistent logins, which are restored at boot", verbs };
