/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>

#include "context.h"
#include "lib/json.h"
#include "list.h"
#include "login-options.h"
#include "table.h"

static const struct table portal_table = {
	.list = "portals",
	.type = "IpsecPortal",
	.name = "name",
	.empty = "no portal needs IPsec; `pathctl ipsec add ADDRESS` says that one does",
	.failed = "failed",
	.columns = {
		{ "PORTAL", "name", NULL, COLUMN_REQUIRED },
		{ "STATE", "state", NULL, COLUMN_REQUIRED },
		{ "KEYS", "keys", NULL, COLUMN_REQUIRED },
		{ "SESSIONS", "sessions", cell_number, COLUMN_OPTIONAL },
		{ "NOTE", "last_error", NULL, COLUMN_WRAPPED },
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
	{ "key-file", "FILE", "file with the key that both sides know; -: standard input", false },
	{ "force", NULL, "cut the sessions that are there; they come back with IPsec", false },
	{ 0 },
};

static const struct option_spec remove_options[] = {
	{ "force", NULL, "cut the sessions that are there; they come back in plain text", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "list", "", 0, 0, "Show the portals that need IPsec", NULL, list_options, run_list },
	{ "add", "ADDRESS[:PORT]", 1, 1, "Speak to a portal through IPsec only",
	  "Each login, discovery and ping there is encrypted, or does not happen. With a key, strongSwan is\n"
	  "asked for what is needed, unless IPsec that others have set up protects the portal already.\n"
	  "This is kept, also when it does not work now.",
	  add_options, run_add },
	{ "remove", "ADDRESS[:PORT]", 1, 1,
	  "Allow plain text to a portal again, and forget its key", NULL, remove_options,
	  run_remove },
	{ 0 },
};

const struct noun noun_ipsec = { "ipsec", "Portals that are spoken to through IPsec", verbs };
