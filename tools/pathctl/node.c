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
		fprintf(screen->out, "cluster ID %s, node ID %s, reservation key %s\n",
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

static enum status run_reset_name(struct context *context, const struct arguments *arguments)
{
	return show(context, "ResetNodeName", NULL, print_name);
}

static void print_key(const struct screen *screen, struct json_object *reply)
{
	const char *key = text_of(reply, "key");

	fprintf(screen->out, "%s\n",
		*key ? key : "no reservation key yet: set both the cluster ID and the node ID");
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
	{ "force", NULL, "has no effect; accepted for compatibility", false },
	{ 0 },
};

static const struct verb node_verbs[] = {
	{ "show", "", 0, 0, "Show the initiator name and reservation IDs", NULL, NULL, run_show },
	{ "set-name", "NAME", 1, 1, "Change the initiator name",
	  "Existing sessions stay connected and use the new name at their next login. If a "
	  "target rejects it, pathd falls back to the old name, so you can update the "
	  "target's ACLs later. Sessions to a target on which this node has a reservation key "
	  "keep the old name until you run `pathctl pr leave`, or the target rejects it after a "
	  "reboot.",
	  set_name_options, run_set_name },
	{ "reset-name", "", 0, 0, "Change the initiator name to a generated default",
	  "The name is in the host's domain, or is random if the host has none. Sessions are "
	  "affected as by `pathctl node set-name`.",
	  NULL, run_reset_name },
	{ "cluster-id", "HEX", 1, 1, "Set the cluster ID for reservation keys",
	  "HEX is 12 hexadecimal digits, the same on all nodes of a cluster. Existing "
	  "registrations keep the old key until you run `pathctl pr rekey --all`.",
	  NULL, run_cluster_id },
	{ "id", "N", 1, 1, "Set the node ID for reservation keys",
	  "N is 1 to 65535, and must be unique in the cluster.", NULL, run_id },
	{ 0 },
};

const struct noun noun_node = { "node",
				"Manage the initiator name and reservation IDs of this host",
				node_verbs };

static enum status run_chap_set(struct context *context, const struct arguments *arguments)
{
	const char *file = arguments_value(arguments, "secret-file");
	struct json_object *parameters;
	struct json_object *secret = NULL;
	enum status status;

	if (!file)
		return usage_error(
			context,
			"specify the file that contains the CHAP secret, or - for standard input",
			"--secret-file is required");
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
	{ "secret-file", "FILE", "file with the secret, or - for standard input", false },
	{ 0 },
};

static const struct verb chap_verbs[] = {
	{ "set", "", 0, 0, "Set the default target secret for mutual CHAP",
	  "Applies to subsequent CHAP logins that specify neither --target-secret-file nor "
	  "--one-way. The secret is 12 to 16 bytes, unless pathd.conf allows other lengths, "
	  "written as text or in hexadecimal with the prefix 0x. The file must not be "
	  "accessible to all users. pathd stores secrets encrypted and never shows them.",
	  chap_set_options, run_chap_set },
	{ "remove", "", 0, 0, "Delete the default target secret", NULL, NULL, run_chap_remove },
	{ 0 },
};

const struct noun noun_chap = { "chap", "Manage the default target secret for mutual CHAP",
				chap_verbs };
