/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <json-c/json.h>
#include <stdbool.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "pathd/reservation-key.h"

#include "agent.h"
#include "lib/client.h"
#include "lib/json.h"
#include "nodes.h"
#include "options.h"

#define DAEMON_TIMEOUT_MS 25000 /* the default of ChangeReservation */
#define REPLY_MS 5000 /* the daemon times out this much earlier, so that it names the LUN */

struct agent {
	struct fence_options options;
	struct nodes nodes;
	int64_t deadline_ms;
	FILE *out;
	FILE *errors;
	enum fence_status status;
};

static int64_t now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * 1000LL + now.tv_nsec / 1000000;
}

static int left_ms(const struct agent *agent)
{
	return (int)MAX_OF(agent->deadline_ms - now_ms(), 1);
}

/* ---- map selection ---- */

/*
 * Calls @visit for each map in the "luns" option, in order. If the option is empty, calls it once
 * with NULL, which selects all maps that use reservations.
 */
static int for_maps(struct agent *agent,
		    int (*visit)(struct agent *, const char *map, void *owner, struct fault *),
		    void *owner, struct fault *fault)
{
	char luns[sizeof(agent->options.luns)];
	char *rest = NULL;
	int result = 0;

	strcpy(luns, agent->options.luns);
	if (!luns[strspn(luns, ", ")])
		return visit(agent, NULL, owner, fault);
	for (char *map = strtok_r(luns, ", ", &rest); map && result == 0;
	     map = strtok_r(NULL, ", ", &rest))
		result = visit(agent, map, owner, fault);
	return result;
}

static int change_one(struct agent *agent, const char *map, void *owner, struct fault *fault)
{
	struct reservation_change change = *(const struct reservation_change *)owner;

	change.map = map;
	if (left_ms(agent) - REPLY_MS > DAEMON_TIMEOUT_MS)
		change.timeout_ms = left_ms(agent) - REPLY_MS;
	return reservation_change(agent->options.socket, &change, left_ms(agent), fault);
}

static int change(struct agent *agent, const char *action, struct fault *fault)
{
	struct reservation_change request = { .action = action };

	return for_maps(agent, change_one, &request, fault);
}

/* State of a pass over the reservations, as the daemon last read them from the LUNs. */
struct survey {
	int (*inspect)(struct survey *survey, struct json_object *reservation, struct fault *fault);
	size_t lun_count; /* counted by ->inspect */
	const struct nodes *nodes;
	uint16_t node;
	uint64_t key;             /* this node's key, from its current IDs */
	bool seen;                /* at least one LUN has the key of ->node */
	struct fault uncertainty; /* why ->node might be able to write without a visible key */
};

static bool is_state(struct json_object *reservation, const char *state)
{
	return strcmp(text_of(reservation, "state"), state) == 0;
}

static int survey_one(struct agent *agent, const char *map, void *owner, struct fault *fault)
{
	cleanup(json_putp) struct json_object *reply = NULL;
	struct json_object *parameters = json_object_new_object();
	struct survey *survey = owner;

	json_add_text(parameters, "map", map);
	if (pathd_call(agent->options.socket, "ListReservations", parameters, left_ms(agent),
		       &reply, fault) < 0)
		return fault->code;
	for (size_t i = 0; i < length_of(reply, "reservations"); i++) {
		struct json_object *reservation = element_of(reply, "reservations", i);

		/*
		 * Skip LUNs that are irrelevant for fencing: those without reservations, those of
		 * another cluster or of a node with the same ID, and optional ones that are
		 * unreachable.
		 */
		if (is_state(reservation, "off") || is_state(reservation, "foreign") ||
		    is_state(reservation, "duplicate-id") || flag_of(reservation, "missing"))
			continue;
		if (survey->inspect(survey, reservation, fault) < 0)
			return fault_prefix(fault, "map %s", text_of(reservation, "map"));
	}
	return 0;
}

static int survey_maps(struct agent *agent, struct survey *survey, struct fault *fault)
{
	if (for_maps(agent, survey_one, survey, fault) < 0)
		return fault->code;
	if (survey->lun_count == 0)
		return fault_set(fault, -ENOENT,
				 "this node is not registered on any map that uses "
				 "persistent reservations");
	return 0;
}

/* ---- node lookup ---- */

static int own_node(struct agent *agent, uint16_t *id, struct fault *fault)
{
	uint64_t key;

	if (own_key(agent->options.socket, left_ms(agent), &key, fault) < 0)
		return fault->code;
	*id = reservation_key_node(key);
	return 0;
}

static int read_nodes(struct agent *agent, struct fault *fault)
{
	cleanup(json_putp) struct json_object *node = NULL;
	int code = nodes_read_file(agent->options.nodes, &agent->nodes, fault);

	if (code != -ENOENT)
		return code;
	code = pathd_call(agent->options.socket, "GetNode", NULL, left_ms(agent), &node, fault);
	/* corosync may have other IDs than a stored list, but the action "list" prints none. */
	if (code < 0 && strcmp(agent->options.action, "list") != 0)
		return code;
	if (strcmp(text_of(member_of(node, "cluster"), "nodes_source"), "stored") == 0)
		return nodes_read_stored(member_of(node, "cluster"), &agent->nodes, fault);
	return nodes_read_corosync(&agent->nodes, fault);
}

/* Gets the ID of the node in the "plug" option (0 if none was given) and that of this node. */
static int resolve(struct agent *agent, uint16_t *node, uint16_t *own, struct fault *fault)
{
	if (own_node(agent, own, fault) < 0)
		return fault->code;
	if (!*agent->options.plug) {
		*node = 0;
		return 0;
	}
	if (read_nodes(agent, fault) < 0)
		return fault->code;
	return nodes_find(&agent->nodes, agent->options.plug, node, fault);
}

/* ---- checking the node list ---- */

/* Fails with the command to run if there is no arbiter. */
static int require_arbiter(struct agent *agent, struct fault *fault)
{
	cleanup(json_putp) struct json_object *members = NULL;

	return pathd_call(agent->options.socket, "ListMembers", json_object_new_object(),
			  left_ms(agent), &members, fault);
}

/* Returns 0 for an invalid ID. */
static uint16_t id_of(const struct node *node)
{
	uint16_t id = 0;

	reservation_node_parse(node->id, &id, NULL);
	return id;
}

/* Sets ->node to a node of this cluster that has a key, but is not in the node list. */
static int find_unlisted(struct survey *survey, struct json_object *reservation,
			 struct fault *fault)
{
	for (size_t i = 0; i < length_of(reservation, "keys"); i++) {
		struct json_object *key = element_of(reservation, "keys", i);
		const uint16_t node = (uint16_t)number_of(key, "node");
		const char *owner = text_of(key, "owner");
		bool listed = node == 0 || strcmp(owner, "peer") != 0;

		for (size_t k = 0; k < survey->nodes->count; k++)
			listed |= id_of(&survey->nodes->list[k]) == node;
		if (!listed)
			survey->node = node;
	}
	return 0;
}

/*
 * Runs a fence or its check with the agent's node list, which the daemon may not have. If that list
 * gives a node the wrong ID, the node keeps writing with an unlisted one. @victim: 0 for any node
 */
static int run_fence(struct agent *agent, const char *action, uint16_t victim, struct fault *fault)
{
	cleanup(json_putp) struct json_object *ids = json_object_new_array();
	struct reservation_change request = { .action = action, .node = victim, .nodes = ids };
	struct survey survey = { .inspect = find_unlisted, .nodes = &agent->nodes };

	for (size_t i = 0; i < agent->nodes.count; i++)
		if (id_of(&agent->nodes.list[i]) != 0)
			json_object_array_add(ids,
					      json_object_new_int(id_of(&agent->nodes.list[i])));
	if (for_maps(agent, change_one, &request, fault) < 0 ||
	    survey_one(agent, NULL, &survey, fault) < 0)
		return fault->code;
	if (survey.node == 0)
		return 0;
	fprintf(agent->errors,
		"fence_pathd: warning: node %u is registered but not in the node list, so it "
		"cannot be fenced\n",
		survey.node);
	return 0;
}

/* ---- actions ---- */

static int switch_on(struct agent *agent, struct fault *fault)
{
	uint16_t node = 0;
	uint16_t own = 0;
	int result;

	if (resolve(agent, &node, &own, fault) < 0)
		return fault->code;
	if (node && node != own)
		return fault_set(fault, -EINVAL,
				 "cannot unfence %s from this node: each node must register "
				 "its own key",
				 agent->options.plug);
	if (change(agent, "unfence", fault) < 0)
		return fault->code;
	/* -EBUSY means that a first reservation waits for other nodes. */
	result = change(agent, "reserve", fault);
	if (result < 0 && result != -EBUSY)
		return result;
	result = change(agent, "verify", fault);
	/*
	 * -EKEYREJECTED means that the worst result was a LUN of another cluster, which the
	 * previous requests skipped.
	 */
	return result == -EKEYREJECTED ? 0 : result;
}

static int switch_off(struct agent *agent, struct fault *fault)
{
	uint16_t node = 0;
	uint16_t own = 0;
	int result;

	if (resolve(agent, &node, &own, fault) < 0)
		return fault->code;
	if (!node)
		return fault_set(fault, -EINVAL, "no node specified: use plug=NODE");
	if (node == own)
		return fault_set(fault, -EINVAL, "cannot fence %s: a node cannot fence itself",
				 agent->options.plug);
	sleep(agent->options.delay_s);
	agent->deadline_ms += agent->options.delay_s * 1000LL;
	result = run_fence(agent, "fence", node, fault);
	if (result == -ENODATA)
		fault_prefix(fault, "fencing is incomplete, %s may still be able to write",
			     agent->options.plug);
	return result;
}

/* One LUN with the node's key is enough for "ON". "OFF" requires certainty about every LUN. */
static int find_key(struct survey *survey, struct json_object *reservation, struct fault *fault)
{
	const char *map = text_of(reservation, "map");
	const char *type = text_of(reservation, "type");
	bool seen = false;

	for (size_t i = 0; i < length_of(reservation, "keys"); i++)
		seen |= number_of(element_of(reservation, "keys", i), "node") == survey->node;
	/* A LUN on which this node is not registered matters only if the other node is. */
	if ((is_state(reservation, "unregistered") || is_state(reservation, "lost")) && !seen)
		return 0;
	survey->lun_count++;
	survey->seen |= seen;
	if (is_state(reservation, "unknown") || !has(reservation, "generation") || !*type)
		fault_set(&survey->uncertainty, -ENODATA,
			  "map %s: cannot read the reservation state", map);
	else if (flag_of(reservation, "inherits_keys"))
		fault_set(
			&survey->uncertainty, -ENODATA,
			"map %s: the target can let a node without a key write; see `pathctl status`",
			map);
	/* Without a reservation, every initiator can write, whether it is registered or not. */
	else if (strcmp(type, "none") == 0)
		fault_set(&survey->uncertainty, -ENODATA,
			  "map %s: not reserved, so a node without a key can write; run `pathctl "
			  "pr reserve`",
			  map);
	return 0;
}

static int report_status(struct agent *agent, struct fault *fault)
{
	struct survey survey = { .inspect = find_key };
	uint16_t own = 0;
	int result;

	if (resolve(agent, &survey.node, &own, fault) < 0)
		return fault->code;
	if (!survey.node)
		survey.node = own;
	/* Reread the keys. Continue even if this node has no key itself. */
	result = change(agent, "verify", fault);
	if (result < 0 && result != -EKEYREVOKED && result != -ENOKEY && result != -EKEYREJECTED)
		return result;
	if (survey_maps(agent, &survey, fault) < 0)
		return fault->code;
	if (!survey.seen && survey.uncertainty.code < 0) {
		*fault = survey.uncertainty;
		return fault->code;
	}
	if (!survey.seen && survey.node != own &&
	    run_fence(agent, "check_fence", survey.node, fault) < 0)
		return fault->code;
	agent->status = survey.seen ? FENCE_DONE : FENCE_OFF;
	fprintf(agent->out, "Status: %s\n", survey.seen ? "ON" : "OFF");
	return 0;
}

/* Nodes fence each other by ID, so no node would preempt a key that was made from previous IDs. */
static int check_key(struct survey *survey, struct json_object *reservation, struct fault *fault)
{
	uint64_t key;

	survey->lun_count++;
	if (reservation_key_parse(text_of(reservation, "key"), &key, NULL) == 0 &&
	    key != survey->key)
		return fault_set(fault, -EIO,
				 "the registered key does not match this node's cluster ID "
				 "and node ID; run `pathctl pr rekey --all`");
	return 0;
}

static int check_keys(struct agent *agent, struct fault *fault)
{
	struct survey survey = { .inspect = check_key };

	if (own_key(agent->options.socket, left_ms(agent), &survey.key, fault) < 0)
		return fault->code;
	return survey_maps(agent, &survey, fault);
}

/* Fails if a fence could not succeed now. */
static int monitor(struct agent *agent, struct fault *fault)
{
	if (check_keys(agent, fault) < 0 || read_nodes(agent, fault) < 0)
		return fault->code;
	return run_fence(agent, "check_fence", 0, fault);
}

static int list(struct agent *agent, struct fault *fault)
{
	if (read_nodes(agent, fault) < 0)
		return fault->code;
	for (size_t i = 0; i < agent->nodes.count; i++) {
		const struct node *node = &agent->nodes.list[i];

		fprintf(agent->out, "%s,\n", *node->name ? node->name : node->address);
	}
	return 0;
}

/* Ignores the "plug" option, because Pacemaker passes a made-up name for this action. */
static int validate(struct agent *agent, struct fault *fault)
{
	uint16_t node = 0;

	if (check_keys(agent, fault) < 0 || read_nodes(agent, fault) < 0)
		return fault->code;
	if (agent->nodes.count == 0)
		return fault_set(fault, -ENOENT,
				 "no nodes to fence: %s lists none, or it does not exist and "
				 "corosync lists none; see `pathctl node set --nodes`",
				 agent->options.nodes);
	for (size_t i = 0; i < agent->nodes.count; i++) {
		const struct node *each = &agent->nodes.list[i];

		if (nodes_find(&agent->nodes, *each->name ? each->name : each->address, &node,
			       fault) < 0)
			return fault->code;
	}
	return 0;
}

static int run(struct agent *agent, struct fault *fault)
{
	static const struct {
		const char *name;
		int (*run)(struct agent *agent, struct fault *fault);
	} actions[] = {
		{ "status", report_status }, { "on", switch_on },          { "off", switch_off },
		{ "reboot", switch_off }, /* the agent cannot restart a node */
		{ "monitor", monitor },      { "validate-all", validate },
	};
	const char *action = agent->options.action;

	if (strcmp(action, "list") == 0)
		return list(agent, fault);
	for (size_t i = 0; i < ARRAY_SIZE(actions); i++)
		if (strcmp(action, actions[i].name) == 0)
			return require_arbiter(agent, fault) < 0 ? fault->code
								 : actions[i].run(agent, fault);
	return fault_set(fault, -EINVAL, "unknown action '%s'", action);
}

int fence_main(int argc, char **argv, FILE *in, FILE *out, FILE *errors)
{
	struct agent agent = { .out = out, .errors = errors, .status = FENCE_DONE };
	struct fault fault = { 0 };
	const int given = argc > 1 ? fence_options_parse(argc, argv, &agent.options, &fault)
				   : fence_options_read(in, &agent.options, &fault);

	if (given == 0 && (strcmp(agent.options.action, "metadata") == 0 ||
			   strcmp(agent.options.action, "manpage") == 0)) {
		fence_metadata(out);
	} else if (given == 0 && strcmp(agent.options.action, "help") == 0) {
		fence_help(out);
	} else if (given == 0 && strcmp(agent.options.action, "version") == 0) {
		fprintf(out, "fence_pathd %s\n", PATHD_VERSION);
	} else {
		agent.deadline_ms = now_ms() + agent.options.timeout_s * 1000LL;
		if (given < 0 || run(&agent, &fault) < 0) {
			fprintf(errors, "fence_pathd: %s\n", fault.text);
			agent.status = FENCE_FAILED;
		}
	}
	nodes_free(&agent.nodes);
	return agent.status;
}
