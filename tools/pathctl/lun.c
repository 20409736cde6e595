/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"

#include "context.h"
#include "lib/json.h"
#include "login-options.h"
#include "lib/text.h"

#define LUN_MAX 16383
#define PATHS_MAX 64
#define WITHIN_MS 30000
#define WITHIN_MAX_MS 600000

/* Parses --within, such as 10s, 500ms or 2m. A number without a suffix means seconds. */
static enum status add_wait_time(struct context *context, const struct arguments *arguments,
				 struct json_object *parameters)
{
	static const struct {
		const char *unit;
		long long ms;
	} units[] = { { "ms", 1 }, { "s", 1000 }, { "", 1000 }, { "m", 60000 } };
	const char *text = arguments_value(arguments, "within");
	long long ms = text ? 0 : WITHIN_MS;
	char *end = NULL;

	for (size_t i = 0; text && i < ARRAY_SIZE(units); i++) {
		const long long number = strtoll(text, &end, 10);

		if (end != text && strcmp(end, units[i].unit) == 0 && number > 0 &&
		    number <= WITHIN_MAX_MS)
			ms = number * units[i].ms;
	}
	if (ms < 100 || ms > WITHIN_MAX_MS)
		return usage_error(context, "allowed: 100ms to 10m, as 10s",
				   "--within %s: not accepted", text);
	if (text)
		json_add_number(parameters, "within_ms", ms);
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
	enum status status = add_lun_arguments(context, arguments, "identity", parameters);
	long long count;

	if (status == STATUS_DONE && paths) {
		status = number_parse(context, "--paths", paths, 1, PATHS_MAX, &count);
		if (status == STATUS_DONE)
			json_add_number(parameters, "paths", count);
	}
	if (status == STATUS_DONE)
		status = add_wait_time(context, arguments, parameters);
	if (status == STATUS_DONE)
		return show(context, "AttachUnit", parameters, print_node);
	json_object_put(parameters);
	return status;
}

static void print_message(const struct screen *screen, const char *before, const char *message)
{
	if (!message[0])
		return;
	fputs(before, screen->out);
	print_safe(screen->out, message, screen->utf8);
	fputc('\n', screen->out);
}

static void print_detached(const struct screen *screen, struct json_object *reply)
{
	print_message(screen, "nothing changed: ", text_of(reply, "unchanged"));
	print_message(screen, "", text_of(reply, "unflushed"));
	print_message(screen, "", text_of(reply, "key_left"));
}

static enum status run_detach(struct context *context, const struct arguments *arguments)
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
	return show(context, "DetachUnit", parameters, print_detached);
}

static const struct option_spec attach_options[] = {
	{ "paths", "N",
	  "so many must work; else one on each session, or those that there are in the end",
	  false },
	{ "within", "TIME", "how long to wait: 10s, 500ms, 2m; 30s when left out", false },
	{ 0 },
};

static const struct option_spec detach_options[] = {
	{ "force", NULL, "also while somebody uses it: his I/O fails", false },
	{ "within", "TIME", "how long to wait: 10s, 500ms, 2m; 30s when left out", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "attach", "TARGET LUN | WWID", 1, 2,
	  "Bring one unit, and print what its map is opened by",
	  "The target must be logged in to. WWID is the identity of a unit that was detached. What does not come\n"
	  "in time is an error, and detached again if it was before.",
	  attach_options, run_attach },
	{ "detach", "MAP | WWID | TARGET LUN", 1, 2,
	  "Flush a unit, and end its map, partitions and disks",
	  "No scan brings it back: only `unit attach` does, or another unit at its LUN.",
	  detach_options, run_detach },
	{ 0 },
};

const struct noun noun_lun = { "unit", "One unit of a target, attached and detached", verbs };
