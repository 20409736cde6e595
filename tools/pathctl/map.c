/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>
#include <string.h>

#include "base/cleanup.h"

#include "pathctl/cli/context.h"
#include "lib/call.h"
#include "lib/json.h"
#include "pathctl/cli/list.h"
#include "map.h"
#include "pathctl/cli/table.h"

#define NO_PATH_MAX_MS 86400000

static const struct table absent_table = {
	.list = "maps",
	.type = "AbsentMap",
	.name = "name",
	.empty = "no absent maps",
	.columns = {
		{ "MAP", "name", NULL, COLUMN_REQUIRED },
		{ "TARGET", "target", NULL, COLUMN_WRAPPED },
		{ "WWID", "wwid", NULL, COLUMN_OPTIONAL },
	},
};

static enum status run_list(struct context *context, const struct arguments *arguments)
{
	if (arguments_flag(arguments, "absent"))
		return show_list(context, arguments, "ListAbsentMaps", NULL, &absent_table);
	return show_list(context, arguments, "ListMaps", NULL, &map_table);
}

/*
 * Returns an object with each Volume under the name of its map. GetMap omits the mount points,
 * because most of its callers do not need them and the mount table can be long.
 */
static struct json_object *query_volumes(struct context *context, const char *map)
{
	cleanup(pathd_call_free) struct pathd_call call = { 0 };
	struct json_object *parameters = json_object_new_object();
	struct json_object *by_map = json_object_new_object();

	json_add_text(parameters, "volume", map);
	pathd_call_on(&call, &context->client, context->socket_path, "ListVolumes", parameters,
		      (int)context->timeout_s * 1000);
	for (size_t i = 0; i < length_of(call.reply, "volumes"); i++) {
		struct json_object *volume = element_of(call.reply, "volumes", i);

		json_object_object_add(by_map, text_of(volume, "map"), json_object_get(volume));
	}
	return by_map;
}

static void print_map(struct context *context, struct json_object *reply,
		      struct json_object *volumes)
{
	struct json_object *volume = member_of(volumes, text_of(member_of(reply, "map"), "name"));

	if (volume)
		json_object_object_add(reply, "volume", json_object_get(volume));
	map_print_tree(&context->screen, reply);
}

enum status map_list_names(struct context *context, struct json_object **reply)
{
	struct json_object *parameters = json_object_new_object();

	json_add_words(parameters, "members", "name");
	return call_method(context, "ListMaps", parameters, reply);
}

/* Prints every map in turn, for `map show` without a name. */
static enum status show_all(struct context *context)
{
	cleanup(json_putp) struct json_object *document = json_object_new_object();
	cleanup(json_putp) struct json_object *maps = NULL;
	struct json_object *replies = json_object_new_array();
	enum status status = map_list_names(context, &maps);
	cleanup(json_putp) struct json_object *volumes =
		length_of(maps, "maps") > 0 && !context->json ? query_volumes(context, NULL) : NULL;

	json_object_object_add(document, "maps", replies);
	if (status == STATUS_DONE && length_of(maps, "maps") == 0 && !context->json)
		table_print(&map_table, &context->screen, maps);
	for (size_t i = 0; status == STATUS_DONE && i < length_of(maps, "maps"); i++) {
		struct json_object *parameters = json_object_new_object();
		struct json_object *reply = NULL;

		json_add_text(parameters, "map", text_of(element_of(maps, "maps", i), "name"));
		status = call_method(context, "GetMap", parameters, &reply);
		json_object_array_add(replies, reply);
		if (status != STATUS_DONE || context->json)
			continue;
		if (i > 0)
			fputc('\n', context->screen.out);
		print_map(context, reply, volumes);
	}
	if (status == STATUS_DONE)
		report_json(context, document);
	return status;
}

static struct json_object *map_parameters(const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "map", arguments_word(arguments, 0));
	return parameters;
}

static enum status run_show(struct context *context, const struct arguments *arguments)
{
	cleanup(json_putp) struct json_object *reply = NULL;
	cleanup(json_putp) struct json_object *volumes = NULL;
	enum status status;

	if (arguments->word_count == 0)
		return show_all(context);
	if (context->json)
		return show(context, "GetMap", map_parameters(arguments), NULL);
	status = call_method(context, "GetMap", map_parameters(arguments), &reply);
	if (status != STATUS_DONE)
		return status;
	volumes = query_volumes(context, arguments_word(arguments, 0));
	print_map(context, reply, volumes);
	return STATUS_DONE;
}

void map_show_result(struct context *context, const char *map,
		     void (*print)(const struct screen *screen, struct json_object *reply))
{
	cleanup(pathd_call_free) struct pathd_call call = { 0 };
	struct json_object *parameters;

	if (context->json)
		return;
	parameters = json_object_new_object();
	json_add_text(parameters, "map", map);
	/* The change has succeeded even if this fails, as it does for a map that awaits adoption. */
	if (pathd_call_on(&call, &context->client, context->socket_path, "GetMap", parameters,
			  (int)context->timeout_s * 1000) == 0)
		print(&context->screen, call.reply);
}

/* Calls @method, which consumes @parameters. @map identifies the map after the change. */
static enum status map_change(struct context *context, const char *method,
			      struct json_object *parameters, const char *map)
{
	const enum status status = show(context, method, parameters, NULL);

	if (status == STATUS_DONE)
		map_show_result(context, map, map_print_settings);
	return status;
}

static enum status run_rename(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = map_parameters(arguments);

	json_add_text(parameters, "name", arguments_word(arguments, 1));
	return show_change(context, "RenameMap", parameters, NULL, "%s: renamed to %s",
			   arguments_word(arguments, 0), arguments_word(arguments, 1));
}

static enum status run_switch(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = map_parameters(arguments);

	json_add_text(parameters, "path", arguments_word(arguments, 1));
	return show(context, "SwitchMap", parameters, NULL);
}

/* Parses the value of --no-path: auto, fail, queue, or a timeout. */
static enum status add_no_path(struct context *context, const char *text,
			       struct json_object *parameters)
{
	const struct quantity_range range = { QUANTITY_MS, 1, NO_PATH_MAX_MS };
	long long timeout_ms;

	if (strcmp(text, "auto") == 0 || strcmp(text, "fail") == 0 || strcmp(text, "queue") == 0) {
		json_add_text(parameters, "no_path", text);
		return STATUS_DONE;
	}
	if (text[0] < '0' || text[0] > '9')
		return usage_error(context,
				   "allowed: auto, fail, queue, or a time such as 30s or 15min",
				   "invalid value for --no-path: '%s'", text);
	if (argument_parse(context, "--no-path", text, range, &timeout_ms) != STATUS_DONE)
		return STATUS_USAGE;
	json_add_text(parameters, "no_path", "timeout");
	json_add_number(parameters, "no_path_timeout_ms", timeout_ms);
	return STATUS_DONE;
}

static enum status set_alias(struct context *context, const struct arguments *arguments,
			     const char *alias)
{
	struct json_object *parameters = map_parameters(arguments);

	json_add_text(parameters, "alias", *alias ? alias : NULL);
	return map_change(context, "SetMapAlias", parameters,
			  *alias ? alias : arguments_word(arguments, 0));
}

static enum status run_set(struct context *context, const struct arguments *arguments)
{
	cleanup(json_putp) struct json_object *parameters = map_parameters(arguments);
	const char *no_path = arguments_value(arguments, "no-path");
	const char *failback = arguments_value(arguments, "failback");
	const char *alias = arguments_value(arguments, "alias");

	if (!no_path && !failback && !alias)
		return usage_error(context, "specify --failback, --no-path or --alias",
				   "no setting specified");
	if (alias && (no_path || failback))
		return usage_error(context, "set the alias with a separate command",
				   "--alias cannot be combined with other settings");
	if (alias)
		return set_alias(context, arguments, alias);
	if (no_path && add_no_path(context, no_path, parameters) != STATUS_DONE)
		return STATUS_USAGE;
	json_add_text(parameters, "failback", failback);
	return map_change(context, "SetMap", take(parameters), arguments_word(arguments, 0));
}

static enum status run_accept(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = map_parameters(arguments);

	json_add_text(parameters, "wwid", arguments_word(arguments, 1));
	return show(context, "AcceptMap", parameters, NULL);
}

static enum status run_purge(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = map_parameters(arguments);

	json_add_flag(parameters, "force", arguments_flag(arguments, "force"));
	return show_change(context, "PurgeMap", parameters, NULL,
			   "%s: stored name and settings deleted", arguments_word(arguments, 0));
}

static const struct option_spec map_list_options[] = {
	{ "absent", NULL, "list stored maps whose LUNs are not present", false },
	{ "names", NULL, "print only the names, one per line", false },
	TABLE_OPTIONS,
	{ 0 },
};

static const struct option_spec purge_options[] = {
	{ "force", NULL, "also discard this node's reservation state and fence records for the LUN",
	  false },
	{ 0 },
};

static const struct option_spec set_options[] = {
	{ "alias", "NAME", "second NBD export name; an empty value removes it", false },
	{ "failback", "WHEN", "when I/O returns to a recovered preferred path: immediate or manual",
	  false },
	{ "no-path", "WHAT",
	  "what I/O does while no path is usable: fail, queue, a time to wait such as 30s, or auto (as in pathd.conf)",
	  false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "list", "", 0, 0, "List maps",
	  "An absent map is a previously known map whose LUN is not present. pathd stores its "
	  "name and settings, and uses them again if the LUN returns.",
	  map_list_options, run_list },
	{ "show", "[MAP]", 0, 1, "Show the path groups and paths of a map",
	  "MAP is a name, alias, WWID, device, mount point or path. Without MAP, all maps are shown.",
	  NULL, run_show },
	{ "set", "MAP", 1, 1, "Change the settings of a map", NULL, set_options, run_set },
	{ "switch", "MAP [PATH]", 1, 2, "Activate the target port group of a path (ALUA)",
	  "Requires explicit ALUA, and affects all hosts that use the LUN. Without PATH, the "
	  "preferred port group is activated.",
	  NULL, run_switch },
	{ "rename", "MAP NAME", 2, 2, "Rename a map",
	  "Its device node or NBD socket is renamed too, and clients stay connected. If /etc/fstab "
	  "has the old name, unmount the map and change that file first. Otherwise systemd "
	  "unmounts the file system and stops its services.",
	  NULL, run_rename },
	{ "accept", "MAP [WWID]", 1, 2, "Keep using a LUN whose identifiers have changed",
	  "Use this only if the LUN still holds the same data: "
	  "queued writes are sent to it. If its WWID or LUN number has changed, specify its current WWID.",
	  NULL, run_accept },
	{ "purge", "MAP", 1, 1, "Delete the stored settings of an absent map",
	  "Use this if the LUN will not return. The name of the map becomes available again. "
	  "MAP is a name, alias or WWID; see `pathctl map list --absent`.",
	  purge_options, run_purge },
	{ 0 },
};

const struct noun noun_map = { "map", "Manage maps (multipath devices)", verbs };
