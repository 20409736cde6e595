/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `pathctl pr`: shows and changes SCSI persistent reservations. */
#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "base/fault.h"

#include "pathd/reservation-key.h"

#include "context.h"
#include "lib/json.h"
#include "pr.h"
#include "table.h"

/* Like ask(), but maps a failure to the exit statuses of `pathctl pr`. */
static enum status call_daemon(struct context *context, const char *method,
			       struct json_object *parameters, struct json_object **reply)
{
	const enum status status = ask(context, method, parameters, reply);

	if (status == STATUS_NO_DAEMON)
		return STATUS_UNKNOWN;
	return status == STATUS_DONE ? STATUS_DONE : pr_status_of_error(context->error);
}

/* ---- showing the state ---- */

static enum status show_reservations(struct context *context, const char *map, bool named,
				     void (*print)(const struct screen *screen,
						   struct json_object *reply))
{
	struct json_object *parameters = json_object_new_object();
	struct json_object *reply = NULL;
	enum status status;

	json_add_text(parameters, "map", map);
	status = call_daemon(context, "ListReservations", parameters, &reply);
	if (status == STATUS_DONE) {
		if (context->json)
			print_json(context->screen.out, reply);
		else
			print(&context->screen, reply);
		status = pr_status_of_states(reply, named);
	}
	json_object_put(reply);
	return status;
}

static enum status run_status(struct context *context, const struct arguments *arguments)
{
	const char *map = arguments_word(arguments, 0);

	return show_reservations(context, map, map != NULL, pr_print_trees);
}

static enum status run_keys(struct context *context, const struct arguments *arguments)
{
	const char *map = arguments_word(arguments, 0);
	const enum status status = table_choose(context, arguments, &pr_key_table);

	if (status != STATUS_DONE)
		return status;
	return show_reservations(context, map, map != NULL, pr_print_keys);
}

/* The output is meant for archives and programs, so it is always JSON. */
static enum status run_certificate(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();
	struct json_object *reply = NULL;
	enum status status;

	json_add_text(parameters, "map", arguments_word(arguments, 0));
	status = call_daemon(context, "ListFences", parameters, &reply);
	if (status == STATUS_DONE)
		print_json(context->screen.out, reply);
	json_object_put(reply);
	return status;
}

static const char *source_text(const char *source)
{
	if (strcmp(source, "configured") == 0)
		return "pathd.conf";
	return strcmp(source, "stored") == 0 ? "pathctl node" : source;
}

/* Prints the reservation key of @node, or of this node if @node is 0. */
static enum status print_node_key(struct context *context, struct json_object *ids, uint16_t node)
{
	const char *source = text_of(ids, "ids_source");
	char key[RESERVATION_KEY_TEXT_SIZE];
	uint64_t cluster_id;

	if (node == 0)
		node = (uint16_t)number_of(ids, "node_id");
	if (reservation_cluster_parse(text_of(ids, "cluster_id"), &cluster_id, NULL) < 0 ||
	    node == 0)
		return complain(context,
				"`pathctl node cluster-id HEX` and `pathctl node id N` set them, or "
				"[reservation] in pathd.conf(5)",
				"there is no key: cluster id or node id is not set");
	reservation_key_format(reservation_key(cluster_id, node), key);
	if (context->json) {
		struct json_object *object = json_object_new_object();

		json_add_text(object, "key", key);
		json_add_number(object, "node_id", node);
		json_add_text(object, "ids_source", source);
		print_json(context->screen.out, object);
		json_object_put(object);
	} else {
		fprintf(context->screen.out, "%s  from %s\n", key, source_text(source));
	}
	return STATUS_DONE;
}

static enum status run_key(struct context *context, const struct arguments *arguments)
{
	const char *of = arguments_value(arguments, "of");
	struct json_object *ids = NULL;
	struct fault fault = { 0 };
	uint16_t node = 0;
	enum status status;

	if (of && reservation_node_parse(of, &node, &fault) < 0)
		return usage_error(context, NULL, "--of: %s", fault.text);
	status = call_daemon(context, "GetNode", NULL, &ids);
	if (status == STATUS_DONE)
		status = print_node_key(context, ids, node);
	json_object_put(ids);
	return status;
}

/* ---- changing the state ---- */

/* The user must either name a map or give --all; there is no default. */
static enum status add_map_argument(struct context *context, const struct arguments *arguments,
				    size_t word, struct json_object *parameters)
{
	const char *map = arguments_word(arguments, word);
	const bool all = arguments_flag(arguments, "all");

	json_add_text(parameters, "map", map);
	if (map && all)
		return usage_error(context, NULL, "%s and --all exclude each other", map);
	if (!map && !all)
		return usage_error(context, "name a map, or give --all for all that are protected",
				   "which map?");
	return STATUS_DONE;
}

/*
 * Calls ChangeReservation, with the name of the subcommand as the action.
 * @word: index of the positional argument that names the map
 * @parameters: consumed
 */
static enum status change(struct context *context, const struct arguments *arguments, size_t word,
			  struct json_object *parameters)
{
	struct json_object *reply = NULL;
	enum status status = add_map_argument(context, arguments, word, parameters);

	if (status != STATUS_DONE) {
		json_object_put(parameters);
		return status;
	}
	json_add_text(parameters, "action", arguments->verb->name);
	json_add_flag(parameters, "force", arguments_flag(arguments, "force"));
	status = call_daemon(context, "ChangeReservation", parameters, &reply);
	if (status == STATUS_DONE) {
		report_results(context, reply, "results", NULL);
		status = pr_status_of_results(reply);
		if (status == STATUS_DONE && length_of(reply, "results") == 0)
			status = complain(context, "`pathctl pr status` shows them",
					  "no map is protected: nothing was done");
	}
	json_object_put(reply);
	return status;
}

static enum status run_change(struct context *context, const struct arguments *arguments)
{
	return change(context, arguments, 0, json_object_new_object());
}

static enum status run_with_type(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "type", arguments_value(arguments, "type"));
	return change(context, arguments, 0, parameters);
}

static enum status run_preempt(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters;
	struct fault fault = { 0 };
	uint64_t key;

	if (reservation_key_parse(arguments_word(arguments, 0), &key, &fault) < 0)
		return usage_error(context, "`pathctl pr keys` shows the keys", "%s", fault.text);
	parameters = json_object_new_object();
	json_add_text(parameters, "key", arguments_word(arguments, 0));
	return change(context, arguments, 1, parameters);
}

static enum status run_fence(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters;
	struct fault fault = { 0 };
	uint16_t node;

	if (reservation_node_parse(arguments_word(arguments, 0), &node, &fault) < 0)
		return usage_error(context, "`pathctl pr keys` shows the nodes", "%s", fault.text);
	parameters = json_object_new_object();
	json_add_number(parameters, "node", node);
	return change(context, arguments, 1, parameters);
}

static enum status run_verify(struct context *context, const struct arguments *arguments)
{
	if (arguments_flag(arguments, "quick"))
		return show_reservations(context, arguments_word(arguments, 0), false,
					 pr_print_problems);
	return run_change(context, arguments);
}

/* ---- subcommands ---- */

#define ALL                                              \
	{                                                \
		"all", NULL, "all protected maps", false \
	}
#define FORCE                                                                                 \
	{                                                                                     \
		"force", NULL, "do what is refused otherwise; the refusal says what that is", \
			false                                                                 \
	}

static const struct option_spec keys_options[] = {
	TABLE_OPTIONS,
	{ 0 },
};

static const struct option_spec key_options[] = {
	{ "of", "NODE", "the key of this node of our cluster", false },
	{ 0 },
};
static const struct option_spec change_options[] = { ALL, FORCE, { 0 } };
static const struct option_spec reserve_options[] = {
	{ "type", "TYPE", "another type than the configured one, as in pathd.conf(5)", false },
	ALL,
	FORCE,
	{ 0 },
};
static const struct option_spec release_options[] = {
	{ "type", "TYPE", "only if it is of this type, as in pathd.conf(5)", false },
	ALL,
	FORCE,
	{ 0 },
};
static const struct option_spec verify_options[] = {
	{ "quick", NULL, "take what the daemon knows; done where nothing is protected", false },
	ALL,
	{ 0 },
};

static const struct verb verbs[] = {
	{ "status", "[MAP]", 0, 1, "Show who may write to the units of maps",
	  "The exit status says how it is: 0 registered, 3 this node is fenced, 4 not registered or\n"
	  "the keys were lost, 5 not known, 6 another cluster's unit, 7 unsupported, 8 conflict. Of\n"
	  "several maps the worst counts; without MAP one that is not to be protected is as it should be.",
	  NULL, run_status },
	{ "keys", "[MAP]", 0, 1, "Show all keys on the units, and whose they are",
	  "The exit status is that of `pr status`.", keys_options, run_keys },
	{ "key", "", 0, 0, "Show the key of this node, and where it comes from", NULL, key_options,
	  run_key },
	{ "certificate", "[MAP]", 0, 1, "Show what is kept of fences, as JSON",
	  "The last one of each node on each unit: who ordered it, when, keys before and after, how the\n"
	  "victim's commands ended. Also of units that are missing now.",
	  NULL, run_certificate },
	{ "join", "MAP|--all", 0, 1, "Register this node",
	  "Refused while this node is fenced. Also after the unit forgot all keys.", change_options,
	  run_change },
	{ "leave", "MAP|--all", 0, 1, "Take this node's keys away: it cannot write any more", NULL,
	  change_options, run_change },
	{ "reserve", "MAP|--all", 0, 1, "Reserve the unit for all registered nodes", NULL,
	  reserve_options, run_with_type },
	{ "release", "MAP|--all", 0, 1, "Give the reservation up; keys stay", NULL, release_options,
	  run_with_type },
	{ "preempt", "KEY MAP|--all", 1, 2, "Take a key away",
	  "Its commands in the unit are not ended: use fence for a node that may still be writing. A\n"
	  "key of another cluster or of other software needs --force.",
	  change_options, run_preempt },
	{ "fence", "NODE MAP|--all", 1, 2, "Shut another node out: its key and its commands end",
	  "NODE is a node id. Done means that the key is gone, which was read back. Where this node is\n"
	  "fenced first, it ends with status 3 or 4 and touches no further map. --all: where this node is\n"
	  "registered; other units are named and left as they are.",
	  change_options, run_fence },
	{ "unfence", "MAP|--all", 0, 1, "Let this node write again after it was fenced", NULL,
	  change_options, run_change },
	{ "clear", "MAP|--all", 0, 1, "Take away all keys and the reservation",
	  "Of all nodes, which are shut out until they join again: needs --force.", change_options,
	  run_change },
	{ "rekey", "MAP|--all", 0, 1, "Go from the registered key to that of new ids", NULL,
	  change_options, run_change },
	{ "verify", "MAP|--all", 0, 1, "Read keys and reservation anew and say whether all is well",
	  "With --quick no unit is asked: only what is not well is printed, and the exit status is that\n"
	  "of `pr status`, for watchdogs.",
	  verify_options, run_verify },
	{ 0 },
};

const struct noun noun_pr = { "pr", "Persistent reservations: who may write", verbs };
