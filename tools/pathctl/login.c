/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The subcommands login, logout and rescan. */
#include <json-c/json.h>
#include <string.h>

#include "context.h"
#include "lib/json.h"
#include "login-options.h"
#include "session-selector.h"

/* Adds all values of a repeatable option to @parameters as an array. */
static void add_option_values(struct json_object *parameters, const char *member,
			      const struct arguments *arguments, const char *option)
{
	struct json_object *texts = json_object_new_array();

	for (size_t i = 0; i < arguments->option_count; i++)
		if (strcmp(arguments->options[i].spec->name, option) == 0)
			json_object_array_add(texts,
					      json_object_new_string(arguments->options[i].value));
	if (json_object_array_length(texts) > 0)
		json_object_object_add(parameters, member, json_object_get(texts));
	json_object_put(texts);
}

static enum status run_login(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();
	enum status status = add_login_options(context, arguments, parameters);

	if (status != STATUS_DONE) {
		json_object_put(parameters);
		return status;
	}
	json_add_text(parameters, "target", arguments_word(arguments, 0));
	add_option_values(parameters, "portals", arguments, "portal");
	add_option_values(parameters, "from", arguments, "from");
	json_add_flag(parameters, "unlisted", arguments_flag(arguments, "unlisted"));
	json_add_flag(parameters, "persistent", arguments_flag(arguments, "persistent"));
	json_add_flag(parameters, "persistent_only", arguments_flag(arguments, "persistent-only"));
	json_add_flag(parameters, "amend", arguments_value(arguments, "secret-file") != NULL);
	return show_results(context, "Login", parameters, "results", NULL);
}

static enum status run_logout(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();
	const enum status status = session_selector_add(context, arguments, parameters);

	if (status != STATUS_DONE) {
		json_object_put(parameters);
		return status;
	}
	json_add_flag(parameters, "force", arguments_flag(arguments, "force"));
	return show_results(context, "Logout", parameters, "results", "no sessions");
}

static enum status run_rescan(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();
	const enum status status = session_selector_add(context, arguments, parameters);

	if (status != STATUS_DONE) {
		json_object_put(parameters);
		return status;
	}
	return show_results(context, "Rescan", parameters, "results", "no sessions");
}

static const struct option_spec login_options[] = {
	{ "portal", "ADDRESS", "only this portal of the target", true },
	{ "unlisted", NULL, "no discovery need have told of the target and of these portals",
	  false },
	{ "from", "INTERFACE", "leave by this interface: its name or address, or all", true },
	{ "persistent", NULL, "keep the login: it comes back at each start", false },
	{ "persistent-only", NULL, "only keep it, do not log in now", false },
	{ "sessions", "N", "sessions for each portal: 1 to 1024", false },
	LOGIN_OPTIONS,
	{ 0 },
};

static const struct option_spec logout_options[] = {
	SESSION_SELECTOR_OPTIONS,
	{ "force", NULL, "also when a map in use loses its last path", false },
	{ 0 },
};

static const struct option_spec rescan_options[] = {
	SESSION_SELECTOR_OPTIONS,
	{ 0 },
};

static const struct verb login_verbs[] = {
	{ "", "TARGET", 1, 1, "Log in to a target, over each of its portals",
	  "One session for each portal that is known of the target, or for those named with\n"
	  "--portal. A portal that is logged in already counts as done; options that are given count for\n"
	  "it from its next login on, so that no I/O ends for them. With --from there is one for\n"
	  "each interface named, or for all that have the portal on their link. With --persistent the login\n"
	  "is written down first; one that fails now is then tried again until logout. CHAP is used\n"
	  "when there is a secret; secrets come from a file or standard input, never from the\n"
	  "command line.",
	  login_options, run_login },
	{ 0 },
};

static const struct verb logout_verbs[] = {
	{ "", "[TARGET]", 0, 1, "Log out of a target, a portal, a session, or all",
	  "Persistent logins stay on record (`pathctl persistent remove`) and come back at the next\n"
	  "start. Refused when a map that has clients would lose its last usable path.",
	  logout_options, run_logout },
	{ 0 },
};

static const struct verb rescan_verbs[] = {
	{ "", "[TARGET]", 0, 1, "Look for new units and check the known ones", NULL, rescan_options,
	  run_rescan },
	{ 0 },
};

const struct noun noun_login = { "login", "Log in to targets", login_verbs };
const struct noun noun_logout = { "logout", "Log out of targets", logout_verbs };
const struct noun noun_rescan = { "rescan", "Look for units", rescan_verbs };
