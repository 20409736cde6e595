/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "pathctl/cli/context.h"
#include "pathctl/cli/wrap.h"
#include "lib/json.h"
#include "lib/text.h"
#include "pathctl/cli/list.h"
#include "map.h"
#include "pathctl/cli/table.h"

#define LUN_MAX 16383
#define PATHS_MAX 64
#define WAIT_DEFAULT_MS 30000
#define LUN_WAIT_MAX_MS 600000

static const struct table volume_table = {
	.list = "volumes",
	.type = "Volume",
	.name = "name",
	.empty = "no volumes; log in to a target with `pathctl login TARGET`",
	.failed = "queueing failing",
	.degraded = "new degraded",
	.columns = {
		{ "VOLUME", "name", NULL, COLUMN_WRAPPED },
		{ "STATE", "state", NULL, COLUMN_REQUIRED },
		{ "TARGET", "target", NULL, COLUMN_WRAPPED },
		{ "LUN", "lun", cell_number, COLUMN_REQUIRED },
		{ "MOUNT POINTS", "mount_points", cell_list, COLUMN_WRAPPED },
		{ "SIZE", "size_bytes", cell_bytes, COLUMN_OPTIONAL },
		{ "PATHS", "paths", cell_usable_paths, COLUMN_OPTIONAL },
		{ "DEVICE", "node", NULL, COLUMN_OPTIONAL },
		{ "WWID", "wwid", NULL, COLUMN_OPTIONAL },
	},
};

static enum status run_list(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "volume", arguments_word(arguments, 0));
	return show_list(context, arguments, "ListVolumes", parameters, &volume_table);
}

static enum status add_wait_time(struct context *context, const struct arguments *arguments,
				 struct json_object *parameters)
{
	const struct quantity_range range = { QUANTITY_MS, 100, LUN_WAIT_MAX_MS };
	const char *text = arguments_value(arguments, "wait");
	long long ms = WAIT_DEFAULT_MS;

	if (text && argument_parse(context, "--wait", text, range, &ms) != STATUS_DONE)
		return STATUS_USAGE;
	if (text)
		json_add_number(parameters, "wait_ms", ms);
	/*
	 * Wait longer than the daemon does, because its reply explains why the operation timed out.
	 */
	if (context->timeout_s < (unsigned int)(ms / 1000 + 15))
		context->timeout_s = (unsigned int)(ms / 1000 + 15);
	return STATUS_DONE;
}

/* A single positional argument is added as the parameter @name. Two are a target and a LUN. */
static enum status add_lun_arguments(struct context *context, const struct arguments *arguments,
				     const char *name, struct json_object *parameters)
{
	long long lun;

	if (arguments->word_count == 1) {
		json_add_text(parameters, name, arguments_word(arguments, 0));
		return STATUS_DONE;
	}
	if (number_parse(context, "LUN", arguments_word(arguments, 1), 0, LUN_MAX, &lun) !=
	    STATUS_DONE)
		return STATUS_USAGE;
	json_add_text(parameters, "target", arguments_word(arguments, 0));
	json_add_number(parameters, "lun", lun);
	return STATUS_DONE;
}

/* Prints the device node or NBD socket of the map, for a script to open. */
static void print_node(const struct screen *screen, struct json_object *reply)
{
	struct json_object *map = member_of(reply, "map");
	const char *node = text_of(map, "node");

	print_safe(screen->out, node[0] ? node : text_of(map, "socket"), screen->utf8);
	fputc('\n', screen->out);
}

static enum status run_attach(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();
	const char *paths = arguments_value(arguments, "paths");
	enum status status = add_lun_arguments(context, arguments, "wwid", parameters);
	long long count;

	if (status == STATUS_DONE && paths) {
		status = number_parse(context, "--paths", paths, 1, PATHS_MAX, &count);
		if (status == STATUS_DONE)
			json_add_number(parameters, "paths", count);
	}
	if (status == STATUS_DONE)
		status = add_wait_time(context, arguments, parameters);
	if (status == STATUS_DONE)
		return show(context, "AttachLun", parameters, print_node);
	json_object_put(parameters);
	return status;
}

static void print_detached(const struct screen *screen, struct json_object *reply)
{
	print_unchanged(screen, reply);
	if (*text_of(reply, "flush_error"))
		print_line(screen, "%s", text_of(reply, "flush_error"));
	if (*text_of(reply, "key_warning"))
		print_line(screen, "%s", text_of(reply, "key_warning"));
}

static enum status remove_map(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters;

	if (arguments->word_count > 1 || arguments_flag(arguments, "wait"))
		return usage_error(context, NULL,
				   "--map-only requires a map, and does not accept --wait");
	parameters = json_object_new_object();
	json_add_text(parameters, "map", arguments_word(arguments, 0));
	json_add_flag(parameters, "force", arguments_flag(arguments, "force"));
	return show_change(context, "RemoveMap", parameters, NULL, "%s: map removed",
			   arguments_word(arguments, 0));
}

static enum status detach(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();
	enum status status = add_lun_arguments(context, arguments, "map", parameters);

	if (status == STATUS_DONE)
		status = add_wait_time(context, arguments, parameters);
	if (status != STATUS_DONE) {
		json_object_put(parameters);
		return status;
	}
	json_add_flag(parameters, "force", arguments_flag(arguments, "force"));
	return show_change(context, "DetachLun", parameters, print_detached, "%s%s%s: detached",
			   arguments_word(arguments, 0), arguments->word_count > 1 ? " LUN " : "",
			   arguments_word(arguments, 1) ?: "");
}

static enum status run_detach(struct context *context, const struct arguments *arguments)
{
	return (arguments_flag(arguments, "map-only") ? remove_map : detach)(context, arguments);
}

static const struct option_spec attach_options[] = {
	{ "paths", "N",
	  "require N usable paths (default: wait for one per session; at the timeout, accept "
	  "fewer)",
	  false },
	{ "wait", "TIME", "time limit, such as 500ms or 2min (default: 30s)", false },
	{ 0 },
};

static const struct option_spec detach_options[] = {
	{ "map-only", NULL,
	  "remove only the map, like multipath -f; the next login or rescan recreates it", false },
	{ "force", NULL, "detach even if the LUN is in use; its I/O fails", false },
	{ "wait", "TIME", "time limit, such as 500ms or 2min (default: 30s)", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "list", "[VOLUME]", 0, 1, "List maps and plain disks with their targets and mount points",
	  "A volume is an attached LUN: a map, or a plain disk if the LUN has no map. VOLUME is "
	  "its name, a mount point, a device or a link to it, or a path.",
	  list_options, run_list },
	{ "attach", "TARGET LUN | WWID", 1, 2, "Attach a LUN and print its device or NBD socket",
	  "You must already be logged in. You can use WWID for a LUN that has a map or was "
	  "detached earlier. If the map is not ready in time, the command fails, and a LUN "
	  "that was detached before is detached again.",
	  attach_options, run_attach },
	{ "detach", "VOLUME | WWID | TARGET LUN", 1, 2, "Flush a LUN and remove its map and disks",
	  "The LUN stays detached across scans, logins and restarts, until you run `pathctl "
	  "lun attach` or the target assigns its number to another volume.",
	  detach_options, run_detach },
	{ 0 },
};

const struct noun noun_lun = { "lun", "List, attach and detach LUNs", verbs };
