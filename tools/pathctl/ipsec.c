/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>

#include "pathctl/cli/context.h"
#include "lib/json.h"
#include "pathctl/cli/list.h"
#include "login-options.h"
#include "pathctl/cli/table.h"

static const struct table portal_table = {
	.list = "portals",
	.type = "IpsecPortal",
	.name = "name",
	.empty = "no portals require IPsec; add one with `pathctl ipsec add ADDRESS`",
	.failed = "failed",
	.columns = {
		{ "PORTAL", "name", NULL, COLUMN_REQUIRED },
		{ "STATE", "state", NULL, COLUMN_REQUIRED },
		{ "KEYS", "keys", NULL, COLUMN_REQUIRED },
		{ "SESSIONS", "sessions", cell_number, COLUMN_OPTIONAL },
		{ "NOTE", "last_error", NULL, COLUMN_NOTE },
	},
};

static struct json_object *name_portal(const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "portal", arguments_word(arguments, 0));
	json_add_flag(parameters, "force", arguments_flag(arguments, "force"));
	return parameters;
}

static enum status run_list(struct context *context, const struct arguments *arguments)
{
	return show_list(context, arguments, "ListIpsec", NULL, &portal_table);
}

static enum status run_add(struct context *context, const struct arguments *arguments)
{
	const char *file = arguments_value(arguments, "key-file");
	struct json_object *parameters;
	struct json_object *key = NULL;

	if (file && secret_load(context, file, &key) != STATUS_DONE)
		return STATUS_FAILED;
	parameters = name_portal(arguments);
	if (key)
		json_object_object_add(parameters, "key", key);
	return show_results(context, "AddIpsec", parameters, "results", "added");
}

static enum status run_remove(struct context *context, const struct arguments *arguments)
{
	return show(context, "RemoveIpsec", name_portal(arguments), NULL);
}

static const struct option_spec add_options[] = {
	{ "key-file", "FILE", "file with the pre-shared key, or - for standard input", false },
	{ "force", NULL, "disconnect existing sessions; they reconnect with IPsec", false },
	{ 0 },
};

static const struct option_spec remove_options[] = {
	{ "force", NULL, "disconnect existing sessions; they reconnect unencrypted", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "list", "", 0, 0, "List the portals that require IPsec", NULL, list_options, run_list },
	{ "add", "ADDRESS[:PORT]", 1, 1, "Require IPsec for a portal",
	  "pathd then allows only encrypted logins, discovery and pings to this portal. With "
	  "a key, pathd sets up IPsec through strongSwan, unless another IPsec configuration "
	  "already covers the portal. The requirement is stored even if IPsec cannot be "
	  "established now.",
	  add_options, run_add },
	{ "remove", "ADDRESS[:PORT]", 1, 1, "Stop requiring IPsec and delete the portal's key",
	  NULL, remove_options, run_remove },
	{ 0 },
};

const struct noun noun_ipsec = { "ipsec", "Manage IPsec for portals", verbs };
