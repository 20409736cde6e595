/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>

#include "base/cleanup.h"

#include "pathctl/cli/context.h"
#include "lib/json.h"
#include "pathctl/cli/list.h"
#include "login-options.h"
#include "pathctl/cli/table.h"
#include "lib/text.h"
#include "pathctl/cli/tree.h"

static void format_found_by(struct cell *cell)
{
	const size_t count = length_of(cell->row, "mechanisms");
	size_t length = 0;

	for (size_t i = 0; i < count && length < sizeof(cell->text) - 80; i++)
		length += (size_t)snprintf(cell->text + length, sizeof(cell->text) - length,
					   "%s%.70s", i > 0 ? ", " : "",
					   json_object_get_string(
						   element_of(cell->row, "mechanisms", i)));
}

static void format_persistent(struct cell *cell)
{
	const long long persistent = number_of(cell->row, "persistent_logins");
	const long long logins = number_of(cell->row, "logins");

	if (persistent > 0 && persistent < logins)
		snprintf(cell->text, sizeof(cell->text), "on %lld of %lld portals", persistent,
			 logins);
	else
		cell_yes(cell);
}

static const struct table target_table = {
	.list = "targets",
	.type = "Target",
	.name = "name",
	.empty = "no targets; discover them with `pathctl portal add ADDRESS`",
	.columns = {
		{ "TARGET", "name", NULL, COLUMN_WRAPPED },
		{ "PORTALS", "portals", cell_length, COLUMN_REQUIRED },
		{ "SESSIONS", "sessions", cell_number, COLUMN_REQUIRED },
		{ "PERSISTENT", "persistent", format_persistent, COLUMN_OPTIONAL },
		{ "FOUND BY", "mechanisms", format_found_by, COLUMN_OPTIONAL },
	},
};

static void format_group(struct cell *cell)
{
	snprintf(cell->text, sizeof(cell->text), "group %lld",
		 (long long)number_of(cell->row, "tag"));
}

static void format_logged_in(struct cell *cell)
{
	const char *obstacle = text_of(cell->row, "unusable_reason");

	if (has(cell->row, "error")) {
		snprintf(cell->text, sizeof(cell->text), "down: %s", text_of(cell->row, "error"));
		return;
	}
	snprintf(cell->text, sizeof(cell->text), "%s%s",
		 flag_of(cell->row, "logged_in") ? "logged in"
		 : *obstacle                     ? "unusable: "
						 : "not logged in",
		 obstacle);
}

static const struct table portal_rows = {
	.list = "portals",
	.columns = {
		{ "PORTAL", "portal", NULL, COLUMN_REQUIRED },
		{ "GROUP", "tag", format_group, COLUMN_REQUIRED },
		{ "LOGGED IN", "logged_in", format_logged_in, COLUMN_REQUIRED },
		{ "FOUND BY", "mechanism", NULL, COLUMN_REQUIRED },
	},
};

static void print_one(const struct screen *screen, struct json_object *reply)
{
	struct json_object *target = element_of(reply, "targets", 0);
	cleanup(freep) char *rows = table_rows(&portal_rows, screen, target, TREE_INDENT);

	print_safe(screen->out, text_of(target, "name"), screen->utf8);
	fputc('\n', screen->out);
	if (*text_of(target, "alias"))
		tree_note(screen, "", "alias", text_of(target, "alias"));
	if (*text_of(target, "chap_user"))
		tree_note(screen, "", "CHAP user", text_of(target, "chap_user"));
	tree_rows(screen, "", rows, length_of(target, "portals"));
}

static enum status run_list(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = arguments_flag(arguments, "all") ? json_object_new_object()
									  : NULL;

	if (parameters)
		json_add_flag(parameters, "all", true);
	return show_list(context, arguments, "ListTargets", parameters, &target_table);
}

static enum status run_show(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "target", arguments_word(arguments, 0));
	return show(context, "ListTargets", parameters, print_one);
}

static enum status run_add(struct context *context, const struct arguments *arguments)
{
	const bool hidden = arguments_flag(arguments, "hidden");
	struct json_object *parameters;
	struct json_object *portals;
	enum status status;

	if (hidden != (arguments->word_count == 1))
		return usage_error(context,
				   "--hidden stores only login options; the portals then come from "
				   "discovery",
				   "target add requires either ADDRESS or --hidden, but not both");
	parameters = json_object_new_object();
	portals = json_object_new_array();
	status = add_login_options(context, arguments, parameters);
	for (size_t i = 1; i < arguments->word_count; i++)
		json_object_array_add(portals, json_object_new_string(arguments->words[i]));
	json_object_object_add(parameters, "portals", portals);
	if (status != STATUS_DONE) {
		json_object_put(parameters);
		return status;
	}
	json_add_text(parameters, "target", arguments_word(arguments, 0));
	add_option_values(parameters, "lun_names", arguments, "lun-name");
	json_add_flag(parameters, "volatile", arguments_flag(arguments, "volatile"));
	json_add_flag(parameters, "amend", arguments_value(arguments, "secret-file") != NULL);
	json_add_flag(parameters, "hidden", hidden);
	return show(context, "AddTarget", parameters, NULL);
}

static enum status run_remove(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "target", arguments_word(arguments, 0));
	return show(context, "RemoveTarget", parameters, NULL);
}

static const struct option_spec all_options[] = {
	{ "all", NULL, "include hidden targets", false },
	{ "names", NULL, "print only the names, one per line", false },
	TABLE_OPTIONS,
	{ 0 },
};

static const struct option_spec add_options[] = {
	{ "hidden", NULL, "store only login options, for a target that will be discovered later",
	  false },
	{ "volatile", NULL, "do not store the target across daemon restarts", false },
	{ "lun-name", "LUN=NAME",
	  "name for the new map of this LUN, unless the login has its own --lun-name", true },
	LOGIN_OPTIONS,
	{ 0 },
};

static const struct verb verbs[] = {
	{ "list", "", 0, 0, "List the targets that are available for login", NULL, all_options,
	  run_list },
	{ "show", "TARGET", 1, 1, "Show a target's portals and how they were found", NULL, NULL,
	  run_show },
	{ "add", "TARGET [ADDRESS[:PORT][,TAG]]...", 1, 65,
	  "Add a static target, without discovery",
	  "Specify up to 64 portals. They replace those of an existing static entry; options "
	  "that you omit keep their values. TAG is the target portal group tag (default: 1).",
	  add_options, run_add },
	{ "remove", "TARGET", 1, 1, "Remove a static target",
	  "Portals that were found by discovery remain.", NULL, run_remove },
	{ 0 },
};

const struct noun noun_target = { "target", "Manage targets", verbs };
