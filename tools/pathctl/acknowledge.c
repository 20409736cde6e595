/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `pathctl acknowledge`: removes conditions that the administrator has dealt with from the status. */
#include <json-c/json.h>

#include "pathd/iscsi-name.h"

#include "pathctl/cli/context.h"
#include "lib/json.h"

static enum status run(struct context *context, const struct arguments *arguments)
{
	const char *name = arguments_word(arguments, 0);
	const char *portal = arguments_value(arguments, "portal");
	char normalized[ISCSI_NAME_SIZE];
	const bool is_valid = name && iscsi_name_normalize(name, normalized, NULL) == 0;
	const bool is_target = is_valid && (portal || iscsi_name_has_type(normalized));
	struct json_object *parameters;

	if (arguments_flag(arguments, "all") == (name != NULL))
		return usage_error(context, "`pathctl status` lists the maps and targets",
				   "specify either a map, a target or --all");
	if (portal && !is_target)
		return usage_error(context, NULL, "--portal requires a target");
	parameters = json_object_new_object();
	json_add_text(parameters, is_target ? "target" : "map", name);
	if (!is_target)
		return show(context, "AcknowledgeMap", parameters, NULL);
	json_add_text(parameters, "portal", portal);
	return show_results(context, "AcknowledgePersistent", parameters, "results",
			    "no matching persistent login");
}

static const struct option_spec options[] = {
	{ "all", NULL, "acknowledge all maps", false },
	{ "portal", "ADDRESS", "acknowledge only the target's login through this portal", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "", "VOLUME|TARGET|--all", 0, 1, "Stop reporting a problem that you have checked",
	  "`pathctl status` lists a map if a portal does not present its LUN, or if pathd has "
	  "resent writes that the target might still have been executing. Acknowledge the map after "
	  "you have checked the target or the data. The command also accepts that a LUN has shrunk, "
	  "has become write-protected, or is reserved by another host. It permanently accepts that "
	  "the portals of slow paths are slow, for all LUNs; pathd still avoids those paths.\n\n"
	  "For a target, the command acknowledges the persistent logins that have not succeeded yet. "
	  "pathd still retries them, and reports a login again if it succeeds and later fails. A target "
	  "whose name does not begin with iqn., eui. or naa. needs --portal.",
	  options, run },
	{ 0 },
};

const struct noun noun_acknowledge = { "acknowledge", "Acknowledge a problem", verbs };
