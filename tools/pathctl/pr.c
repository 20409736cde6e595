/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `pathctl pr`: shows and changes SCSI persistent reservations. */
#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/fault.h"

#include "pathd/reservation-key.h"

#include "pathctl/cli/context.h"
#include "lib/call.h"
#include "lib/json.h"
#include "pr.h"
#include "pathctl/cli/table.h"

/* Like call_method(), but maps a failure to the exit statuses of `pathctl pr`. */
static enum status call_daemon(struct context *context, const char *method,
			       struct json_object *parameters, struct json_object **reply)
{
	const enum status status = call_method(context, method, parameters, reply);

	if (status == STATUS_NO_DAEMON)
		return STATUS_UNKNOWN;
	return status == STATUS_DONE ? STATUS_DONE : pr_status_of_error(context->error);
}

/* For a call whose failure does not affect the command. Returns the reply, or NULL. */
static struct json_object *call_quietly(struct context *context, const char *method)
{
	cleanup(pathd_call_free) struct pathd_call call = { 0 };

	pathd_call_on(&call, &context->client, context->socket_path, method, NULL,
		      PR_OPTIONAL_CALL_MS);
	return take(call.reply);
}

/* ---- showing the state ---- */

static void report_deleted(struct context *context, struct json_object *reply)
{
	for (size_t i = 0; i < length_of(reply, "deleted"); i++)
		report_error(context, "if the LUN was deleted, run `pathctl pr retire MAP --force`",
			     "fences fail because no target presents the cluster disk %s",
			     json_object_get_string(element_of(reply, "deleted", i)));
}

/* A watchdog reboots the node on STATUS_FENCED, which helps only if the daemon requires it. */
static enum status apply_reboot_reason(struct context *context, struct json_object *reply,
				       enum status status, bool for_watchdog)
{
	if (!*text_of(reply, "reboot_reason"))
		return for_watchdog && status == STATUS_FENCED ? STATUS_LOST : status;
	if (!context->json)
		report_error(context, "after the reboot, run `pathctl pr unfence --all`", "%s",
			     text_of(reply, "reboot_reason"));
	return STATUS_FENCED;
}

static enum status list_reservations(struct context *context, const char *map,
				     struct json_object **reply)
{
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "map", map);
	return call_daemon(context, "ListReservations", parameters, reply);
}

static int compare_maps(const void *a, const void *b)
{
	return strverscmp(text_of(*(struct json_object *const *)a, "map"),
			  text_of(*(struct json_object *const *)b, "map"));
}

/* A LUN does not report that another node has registered, so the daemon's keys may be old. */
static enum status list_for_display(struct context *context, const char *map,
				    struct json_object **reply)
{
	enum status status = list_reservations(context, map, reply);

	if (*text_of(member_of(*reply, "cluster"), "cluster_id")) {
		json_object_put(take(*reply));
		json_object_put(call_quietly(context, "RereadKeys"));
		status = list_reservations(context, map, reply);
	}
	if (length_of(*reply, "reservations") > 1)
		json_object_array_sort(member_of(*reply, "reservations"), compare_maps);
	return status;
}

static enum status show_reservations(struct context *context, const char *map, bool named,
				     void (*print)(const struct screen *screen,
						   struct json_object *reply))
{
	const bool for_program = context->json || context->screen.columns ||
				 print == pr_print_problems;
	struct json_object *reply = NULL;
	enum status status = for_program ? list_reservations(context, map, &reply)
					 : list_for_display(context, map, &reply);

	if (status == STATUS_DONE && named && print == pr_print_keys &&
	    strcmp(text_of(element_of(reply, "reservations", 0), "state"), "off") == 0) {
		status = pr_read_keys(context, element_of(reply, "reservations", 0));
		named = false; /* it need not be a cluster disk */
	}
	if (status == STATUS_DONE) {
		if (context->json)
			report_json(context, reply);
		else
			print(&context->screen, reply);
		report_deleted(context, reply);
		status = pr_status_of_states(reply, named);
		if (!map)
			status = apply_reboot_reason(context, reply, status,
						     print == pr_print_problems);
	}
	json_object_put(reply);
	return status;
}

static enum status run_status(struct context *context, const struct arguments *arguments)
{
	const char *map = arguments_word(arguments, 0);

	return show_reservations(context, map, map != NULL, map ? pr_print_trees : pr_print_matrix);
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
static enum status run_fences(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();
	struct json_object *reply = NULL;
	enum status status;

	context->json = true;
	json_add_text(parameters, "map", arguments_word(arguments, 0));
	status = call_daemon(context, "ListFences", parameters, &reply);
	if (status == STATUS_DONE)
		report_json(context, reply);
	json_object_put(reply);
	return status;
}

/* ---- changing the state ---- */

/* The user must either name a map or give --all; there is no default. */
static enum status add_map_argument(struct context *context, const struct arguments *arguments,
				    size_t word, struct json_object *parameters)
{
	const char *map = arguments_word(arguments, word);
	const bool all = arguments_flag(arguments, "all");

	if (!has(parameters, "map"))
		json_add_text(parameters, "map", map);
	if (map && all)
		return usage_error(context, NULL, "specify either a map (%s) or --all, not both",
				   map);
	if (!map && !all)
		return usage_error(
			context,
			"specify a map, or --all for all maps that use persistent reservations",
			"no map specified");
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
	json_add_flag(parameters, "without_reboot", arguments_flag(arguments, "without-reboot"));
	status = call_daemon(context, "ChangeReservation", parameters, &reply);
	if (status == STATUS_DONE) {
		report_results(context, reply, "results", NULL);
		status = pr_status_of_results(reply);
		if (status == STATUS_DONE && length_of(reply, "results") == 0)
			status = report_error(
				context,
				"`pathctl pr status` shows the reservation state of each map",
				"no map uses persistent reservations; nothing was done");
	}
	json_object_put(reply);
	return status;
}

static enum status run_change(struct context *context, const struct arguments *arguments)
{
	return change(context, arguments, 0, json_object_new_object());
}

/* A name such as mpath0 can mean another LUN on each node, so the daemon accepts only a WWID. */
static enum status add_arbiter(struct context *context, const char *map, bool force,
			       struct json_object *parameters)
{
	cleanup(json_putp) struct json_object *one = NULL;
	cleanup(json_putp) struct json_object *all = NULL;
	struct json_object *query = json_object_new_object();
	struct json_object *chosen;
	enum status status;

	json_add_text(query, "map", map);
	status = try_method(context, "ListReservations", query, "map-not-found", &one);
	if (status != STATUS_DONE)
		return status == STATUS_NO_DAEMON ? STATUS_UNKNOWN : status;
	chosen = element_of(one, "reservations", 0);
	json_add_text(parameters, "map", chosen ? text_of(chosen, "wwid") : map);
	json_add_flag(parameters, "arbiter", true);
	if (!chosen || flag_of(chosen, "arbiter"))
		return STATUS_DONE;
	status = call_daemon(context, "ListReservations", NULL, &all);
	if (status != STATUS_DONE)
		return status;
	if (strcmp(text_of(chosen, "wwid"), map) != 0)
		return pr_check_sole_cluster_disk(context, all, chosen);
	return force ? STATUS_DONE : pr_check_first_arbiter(context, all, text_of(chosen, "map"));
}

static void print_next_step(const struct screen *screen, struct json_object *node)
{
	fprintf(screen->out,
		"This LUN is the arbiter. On each node that has not set it yet, run:\n"
		"  pathctl pr join %s --arbiter\n",
		text_of(member_of(node, "cluster"), "arbiter"));
}

/* A join can also register this node on other cluster disks, so this examines all of them. */
static void warn_of_reconnects(struct context *context)
{
	cleanup(pathd_call_free) struct pathd_call call = { 0 };

	/* The join has succeeded, so a failure of this call is not reported. */
	pathd_call_on(&call, &context->client, context->socket_path, "ListReservations", NULL,
		      (int)context->timeout_s * 1000);
	for (size_t i = 0; i < length_of(call.reply, "reservations"); i++) {
		struct json_object *reservation = element_of(call.reply, "reservations", i);

		if (!flag_of(reservation, "reconnect_fails_writes"))
			continue;
		fprintf(context->errors,
			"pathctl: warning: writes to %s can fail when iscsid reconnects, because the target drops the key at each login\n"
			"hint: let pathd log in to this target; `pathctl import` does that without interrupting I/O\n",
			text_of(reservation, "map"));
		return;
	}
}

static enum status join(struct context *context, const struct arguments *arguments)
{
	cleanup(json_putp) struct json_object *parameters = json_object_new_object();
	const char *map = arguments_word(arguments, 0);
	enum status status;

	if (!arguments_flag(arguments, "arbiter"))
		return run_change(context, arguments);
	if (!map)
		return usage_error(context, "`pathctl map list` shows the maps",
				   "--arbiter requires a map");
	status = add_arbiter(context, map, arguments_flag(arguments, "force"), parameters);
	if (status == STATUS_DONE)
		status = change(context, arguments, 0, take(parameters));
	if (status == STATUS_FOREIGN && !context->json)
		fputs("hint: `pathctl pr keys MAP` lists the keys of any map. Correct the IDs with `pathctl node set`, "
		      "or fence the host that this one replaces from another node. Then repeat this command\n",
		      context->errors);
	if (status == STATUS_DONE && !context->json)
		status = show(context, "GetNode", NULL, print_next_step);
	return status;
}

static enum status run_join(struct context *context, const struct arguments *arguments)
{
	const enum status status = join(context, arguments);

	if (status == STATUS_DONE)
		warn_of_reconnects(context);
	return status;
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

static enum status find_node(struct context *context, const char *text, uint16_t *node)
{
	static const char hint[] = "`pathctl node show` lists the nodes";
	cleanup(json_putp) struct json_object *reply = NULL;
	struct fault fault = { 0 };
	size_t matches = 0;
	enum status status;

	if (reservation_node_parse(text, node, &fault) == 0)
		return STATUS_DONE;
	if (!text[strspn(text, "0123456789")])
		return usage_error(context, hint, "%s", fault.text);
	status = call_daemon(context, "GetNode", NULL, &reply);
	for (size_t i = 0; i < length_of(member_of(reply, "cluster"), "nodes"); i++) {
		struct json_object *each = element_of(member_of(reply, "cluster"), "nodes", i);

		if (strcmp(text_of(each, "name"), text) == 0 && matches++ == 0)
			*node = (uint16_t)number_of(each, "node");
	}
	if (status != STATUS_DONE || matches == 1)
		return status;
	return usage_error(context, hint, "the node list has %s node with the name %s",
			   matches == 0 ? "no" : "more than one", text);
}

/* This is no error, because a repeated fence of a node that was taken off the list must succeed. */
static void warn_if_unlisted(struct context *context, uint16_t node)
{
	cleanup(json_putp) struct json_object *reply = call_quietly(context, "GetNode");
	struct json_object *cluster = member_of(reply, "cluster");
	bool has_list = false;

	for (size_t i = 0; i < length_of(cluster, "nodes"); i++) {
		struct json_object *each = element_of(cluster, "nodes", i);

		if (flag_of(each, "listed") && number_of(each, "node") == node)
			return;
		has_list |= flag_of(each, "listed");
	}
	if (has_list)
		fprintf(context->errors,
			"pathctl: warning: node %u is not in the node list; if you meant a listed node, it is not fenced\n"
			"hint: `pathctl node show` lists the nodes; specify a node by its name\n",
			node);
}

static enum status run_fence(struct context *context, const struct arguments *arguments)
{
	uint16_t node = 0;
	enum status status = find_node(context, arguments_word(arguments, 0), &node);
	struct json_object *parameters;

	if (status != STATUS_DONE)
		return status;
	parameters = json_object_new_object();
	json_add_number(parameters, "node", node);
	status = change(context, arguments, 1, parameters);
	if (status == STATUS_DONE)
		warn_if_unlisted(context, node);
	return status;
}

static enum status run_retire(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();
	struct json_object *reply = NULL;
	enum status status;

	json_add_text(parameters, "map", arguments_word(arguments, 0));
	json_add_flag(parameters, "force", arguments_flag(arguments, "force"));
	status = call_daemon(context, "RetireClusterDisk", parameters, &reply);
	if (status == STATUS_DONE) {
		report_results(context, reply, "results", NULL);
		status = pr_status_of_results(reply);
	}
	json_object_put(reply);
	return status;
}

static enum status run_verify(struct context *context, const struct arguments *arguments)
{
	if (arguments_flag(arguments, "quick"))
		return show_reservations(context, arguments_word(arguments, 0), false,
					 pr_print_problems);
	return run_change(context, arguments);
}

/* ---- subcommands ---- */

#define ALL                                                                              \
	{                                                                                \
		"all", NULL, "apply to all maps that use persistent reservations", false \
	}
#define FORCE                                                                                \
	{                                                                                    \
		"force", NULL, "override the safety check named in the error message", false \
	}

static const struct option_spec keys_options[] = {
	TABLE_OPTIONS,
	{ 0 },
};

static const struct option_spec join_options[] = {
	{ "arbiter", NULL, "make this LUN the arbiter; needs a node list (`pathctl node set`)",
	  false },
	ALL,
	FORCE,
	{ "without-reboot", NULL,
	  "ignore a possible fence of this node; corrupts data if another node took over", false },
	{ 0 },
};
static const struct option_spec change_options[] = { ALL, FORCE, { 0 } };
static const struct option_spec retire_options[] = { FORCE, { 0 } };
static const struct option_spec unfence_options[] = {
	{ "without-reboot", NULL,
	  "skip the reboot; safe only if all users are stopped, or no other node took over",
	  false },
	ALL,
	FORCE,
	{ 0 },
};
static const struct option_spec reserve_options[] = {
	{ "type", "TYPE",
	  "use this reservation type instead of the configured one; see pathd.conf(5)", false },
	ALL,
	FORCE,
	{ 0 },
};
static const struct option_spec release_options[] = {
	{ "type", "TYPE", "release only a reservation of this type; see pathd.conf(5)", false },
	ALL,
	FORCE,
	{ 0 },
};
static const struct option_spec verify_options[] = {
	{ "quick", NULL, "use the daemon's cached state; succeed if no map uses reservations",
	  false },
	ALL,
	{ 0 },
};

static const struct verb verbs[] = {
	{ "status", "[MAP]", 0, 1, "Show which node has a key on which LUN, or one map in detail",
	  "Exit status: 0 registered, 3 this node is or may be fenced, 4 not registered or the keys "
	  "were lost, "
	  "5 unknown, 6 the LUN belongs to another cluster, 7 unsupported, 8 conflict. With "
	  "several maps, "
	  "the worst state determines it. Without MAP, maps that do not use reservations are "
	  "ignored.\n\n"
	  "The command rereads the keys for up to 1 s. With --json or read-only access, it shows "
	  "the result of the last periodic read.",
	  NULL, run_status },
	{ "keys", "[MAP]", 0, 1, "List the registered keys and their owners",
	  "The exit status is the same as for `pr status`.", keys_options, run_keys },
	{ "fences", "[MAP]", 0, 1, "Print the stored fence records as JSON",
	  "Shows the latest fence of each node on each LUN: the requester, the time, the keys "
	  "before and "
	  "after, and how the fenced node's commands were aborted. Includes LUNs that are now "
	  "missing.",
	  NULL, run_fences },
	{ "join", "MAP|--all", 0, 1, "Register this node's reservation key",
	  "Naming a map makes it a cluster disk: a shared LUN on which the other nodes then "
	  "register too. With an arbiter LUN, whose keys define the cluster's members, this node "
	  "registers there first. Fails if this node was fenced, or if the arbiter LUN has lost "
	  "its keys; use `pr unfence` then.",
	  join_options, run_join },
	{ "leave", "MAP|--all", 0, 1, "Unregister this node's key, giving up write access",
	  "Without --force, the command fails for a map that is in use.", change_options,
	  run_change },
	{ "retire", "MAP", 1, 1, "Stop managing the reservations of a LUN on this node",
	  "Run `pr leave` on all nodes first, or use --force if the LUN was deleted.",
	  retire_options, run_retire },
	{ "reserve", "MAP|--all", 0, 1, "Reserve the LUN for all registered nodes",
	  "Without --force, the first reservation of a LUN fails until every node in the cluster's "
	  "node list has registered a key or is fenced. Once the arbiter LUN is reserved, nodes that were never members are ignored.",
	  reserve_options, run_with_type },
	{ "release", "MAP|--all", 0, 1, "Release the reservation; keys stay registered", NULL,
	  release_options, run_with_type },
	{ "preempt", "KEY MAP|--all", 1, 2, "Remove a registered key",
	  "Outstanding commands are not aborted: use `pr fence` for a node that may still be "
	  "writing. "
	  "Preempting a key of another cluster or of other software requires --force.",
	  change_options, run_preempt },
	{ "fence", "NODE MAP|--all", 1, 2,
	  "Fence another node: remove its key and abort its commands",
	  "NODE is a name or an ID. Prefer the name, because an unknown ID causes only a warning. "
	  "The command succeeds only after rereading the keys confirms the "
	  "removal. With an arbiter LUN, which defines the cluster's members, the key is removed "
	  "there first, and the node loses access to all LUNs. If this node is fenced first, the "
	  "command exits with status 3 or 4 and changes no other map. --all requires an arbiter "
	  "LUN.",
	  change_options, run_fence },
	{ "unfence", "MAP|--all", 0, 1,
	  "Restore this node's access after a fence or a loss of keys",
	  "A node that has lost its key during this boot must reboot first.", unfence_options,
	  run_change },
	{ "clear", "MAP|--all", 0, 1, "Remove all keys and the reservation",
	  "Requires --force, because the other nodes lose access. Nodes that have a key on the "
	  "arbiter LUN, which defines the cluster's members, register again automatically, unless "
	  "you clear the arbiter LUN itself.",
	  change_options, run_change },
	{ "rekey", "MAP|--all", 0, 1,
	  "Replace the registered key after a change of cluster ID or node ID", NULL,
	  change_options, run_change },
	{ "verify", "MAP|--all", 0, 1, "Reread and check the keys and the reservation",
	  "With --quick, no SCSI command is sent, and only problems are printed. With --all, the exit "
	  "status is then 3 only if this node must reboot.",
	  verify_options, run_verify },
	{ 0 },
};

const struct noun noun_pr = { "pr", "Manage persistent reservations and fencing", verbs };
