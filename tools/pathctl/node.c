/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * `pathctl node` (the initiator name and the cluster and node IDs) and `pathctl chap` (the target
 * secret for mutual CHAP).
 */
#include <json-c/json.h>

#include "base/fault.h"

#include "pathd/reservation-key.h"

#include "context.h"
#include "lib/json.h"
#include "login-options.h"

static void print_name(const struct screen *screen, struct json_object *reply)
{
	fprintf(screen->out, "%s\n", text_of(reply, "name"));
	print_unchanged(screen, reply);
}

static const char *or_unset(const char *text)
{
	return *text ? text : "not set";
}

/* A node that does not use reservations has no IDs, so omit that line. */
static void print_node(const struct screen *screen, struct json_object *reply)
{
	const char *cluster_id = text_of(reply, "cluster_id");
	const char *node_id = text_of(reply, "node_id");

	print_name(screen, reply);
	if (*cluster_id || *node_id)
		fprintf(screen->out, "cluster id %s, node id %s, reservation key %s\n",
			or_unset(cluster_id), or_unset(node_id), or_unset(text_of(reply, "key")));
}

static enum status run_show(struct context *context, const struct arguments *arguments)
{
	return show(context, "GetNode", NULL, print_node);
}

static enum status run_set_name(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "name", arguments_word(arguments, 0));
	json_add_flag(parameters, "force", arguments_flag(arguments, "force"));
	return show(context, "SetNodeName", parameters, print_name);
}

static void print_key(const struct screen *screen, struct json_object *reply)
{
	const char *key = text_of(reply, "key");

	fprintf(screen->out, "%s\n",
		*key ? key : "no key yet: it is made of cluster id and node id");
	print_unchanged(screen, reply);
}

static enum status run_cluster_id(struct context *context, const struct arguments *arguments)
{
	const char *text = arguments_word(arguments, 0);
	struct json_object *parameters;
	struct fault fault = { 0 };
	uint64_t cluster_id;

	if (reservation_cluster_parse(text, &cluster_id, &fault) < 0)
		return usage_error(context, NULL, "%s", fault.text);
	parameters = json_object_new_object();
	json_add_text(parameters, "cluster_id", text);
	return show(context, "SetNodeIds", parameters, print_key);
}

static enum status run_id(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters;
	struct fault fault = { 0 };
	uint16_t node_id;

	if (reservation_node_parse(arguments_word(arguments, 0), &node_id, &fault) < 0)
		return usage_error(context, NULL, "%s", fault.text);
	parameters = json_object_new_object();
	json_add_number(parameters, "node_id", node_id);
	return show(context, "SetNodeIds", parameters, print_key);
}

static const struct option_spec set_name_options[] = {
	{ "force", NULL, "makes no difference any more: sessions are no hindrance", false },
	{ 0 },
};

static const struct verb node_verbs[] = {
	{ "show", "", 0, 0, "Show the initiator name of this node, and its ids", NULL, NULL,
	  run_show },
	{ "set-name", "NAME", 1, 1, "Change the initiator name",
	  "Targets know this node by its name: access lists there must have it. Sessions stay, and take\n"
	  "it with their next login. A target that refuses it then gets the old name, so the lists may\n"
	  "follow later. Units that have this node's reservation key know it by the old name: their\n"
	  "sessions keep that until `pathctl pr leave`.",
	  set_name_options, run_set_name },
	{ "cluster-id", "HEX", 1, 1, "Set the cluster's part of this node's reservation key",
	  "12 hexadecimal digits, the same on all nodes of a cluster. What is registered keeps its key\n"
	  "until `pathctl pr rekey`.",
	  NULL, run_cluster_id },
	{ "id", "N", 1, 1, "Set this node's part of its reservation key",
	  "1 to 65535, another on each node of the cluster.", NULL, run_id },
	{ 0 },
};

const struct noun noun_node = { "node", "This node's iSCSI name, and its ids in the cluster",
				node_verbs };

static enum status run_chap_set(struct context *context, const struct arguments *arguments)
{
	const char *file = arguments_value(arguments, "secret-file");
	struct json_object *parameters;
	struct json_object *secret = NULL;
	enum status status;

	if (!file)
		return usage_error(context, "the secret comes from a file or standard input (-)",
				   "--secret-file is missing");
	status = secret_load(context, file, &secret);
	if (status != STATUS_DONE)
		return status;
	parameters = json_object_new_object();
	json_object_object_add(parameters, "secret", secret);
	return show(context, "SetTargetSecret", parameters, NULL);
}

static enum status run_chap_remove(struct context *context, const struct arguments *arguments)
{
	return show(context, "SetTargetSecret", NULL, NULL);
}

static const struct option_spec chap_set_options[] = {
	{ "secret-file", "FILE", "file with the secret; -: standard input", false },
	{ 0 },
};

static const struct verb chap_verbs[] = {
	{ "set", "", 0, 0, "Keep the secret that targets must prove to us (mutual CHAP)",
	  "For logins with CHAP that bring no --target-secret-file of their own, from now on; a login\n"
	  "with --one-way does without. 12 to 16 bytes unless pathd.conf\n"
	  "allows others; bytes in hex after 0x. The file must not be readable by everybody. Secrets\n"
	  "are kept encrypted and never shown.",
	  chap_set_options, run_chap_set },
	{ "remove", "", 0, 0, "Forget that secret", NULL, NULL, run_chap_remove },
	{ 0 },
};

const struct noun noun_chap = { "chap", "The secret of targets, for mutual CHAP", chap_verbs };
