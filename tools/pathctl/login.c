/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The subcommands login, logout and rescan. */
#include <json-c/json.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"

#include "pathctl/cli/context.h"
#include "pathctl/cli/wrap.h"
#include "lib/call.h"
#include "lib/json.h"
#include "lib/text.h"
#include "login-options.h"
#include "offload.h"
#include "session-selector.h"

#define HBA_SCAN_TIMEOUT_S \
	10 /* our limit for the first map of the sessions that iscsid has logged in */

static void print_device(const struct screen *screen, struct json_object *device)
{
	char size[32];

	if (has(device, "node")) {
		print_safe(screen->out, text_of(device, "node"), screen->utf8);
		format_bytes(number_of(device, "size_bytes"), size, sizeof(size));
		fprintf(screen->out, ": %s, ", size);
	}
	if (has(device, "lun"))
		fprintf(screen->out, "LUN %lld of ", (long long)number_of(device, "lun"));
	print_safe(screen->out, text_of(device, "target"), screen->utf8);
	if (has(device, "detail")) {
		fputs(": ", screen->out);
		print_safe(screen->out, text_of(device, "detail"), screen->utf8);
	}
	fputc('\n', screen->out);
}

static void print_devices(const struct context *context, struct json_object *reply)
{
	for (size_t i = 0; !context->json && i < length_of(reply, "devices"); i++)
		print_lines(&context->screen, element_of(reply, "devices", i), print_device);
}

static enum status report_devices(struct context *context, struct json_object *reply,
				  const char *empty)
{
	const enum status status = report_results(context, reply, "results", empty);

	print_devices(context, reply);
	return status;
}

/* The daemon learns of the sessions from their disks, and a map needs two of them. */
static enum status log_in_through_hba(struct context *context, const struct arguments *arguments)
{
	cleanup(json_putp) struct json_object *parameters = json_object_new_object();
	cleanup(json_putp) struct json_object *reply = NULL;
	enum status status = offload_log_in(context, arguments);

	if (arguments_flag(arguments, "persistent-only"))
		return status;
	json_add_text(parameters, "target", arguments_word(arguments, 0));
	for (int i = 0;
	     i < HBA_SCAN_TIMEOUT_S && status == STATUS_DONE && length_of(reply, "devices") == 0;
	     i++) {
		json_object_put(take(reply));
		sleep(1);
		status = try_method(context, "Rescan", json_object_get(parameters),
				    "session-not-found", &reply);
	}
	print_devices(context, reply);
	if (!context->json && status == STATUS_DONE && length_of(reply, "devices") == 0)
		print_line(
			&context->screen,
			"no map has appeared within %d s; the target may present no LUN, and a map needs two paths",
			HBA_SCAN_TIMEOUT_S);
	if (context->json && has(reply, "devices"))
		json_object_object_add(context->document, "devices",
				       json_object_get(member_of(reply, "devices")));
	return status;
}

/* Whether the reply @login reports the success of @session or, if that is NULL, of any session. */
static bool has_session(struct json_object *login, struct json_object *session)
{
	for (size_t i = 0; i < length_of(login, "results"); i++) {
		struct json_object *result = element_of(login, "results", i);

		if (flag_of(result, "ok") && has(result, "session") &&
		    (!session || number_of(result, "session") == number_of(session, "id")))
			return true;
	}
	return false;
}

/* Returns the reply of ListSessions, or NULL. */
static struct json_object *query_sessions(struct context *context, const char *target)
{
	struct json_object *parameters = json_object_new_object();
	struct json_object *reply = NULL;

	json_add_text(parameters, "target", target);
	pathd_call(context->socket_path, "ListSessions", parameters, (int)context->timeout_s * 1000,
		   &reply, &(struct fault){ 0 });
	return reply;
}

/* Whether the reply @login has a session that pathd does not restore at boot. */
static bool ends_at_reboot(struct context *context, const char *target, struct json_object *login)
{
	cleanup(json_putp) struct json_object *reply = NULL;

	if (!has_session(login, NULL))
		return false;
	reply = query_sessions(context, target);
	for (size_t i = 0; i < length_of(reply, "sessions"); i++) {
		struct json_object *session = element_of(reply, "sessions", i);

		if (!flag_of(session, "persistent") && has_session(login, session))
			return true;
	}
	return false;
}

/*
 * The advice names a portal if the target has other sessions, which it must not end.
 * @target: NULL for all targets
 */
static void note_retries(struct context *context, const char *target)
{
	cleanup(json_putp) struct json_object *reply = query_sessions(context, target);
	struct json_object *failed = NULL;
	bool has_others = false;

	for (size_t i = 0; i < length_of(reply, "sessions"); i++) {
		struct json_object *session = element_of(reply, "sessions", i);

		if (flag_of(session, "persistent") && number_of(session, "logins") == 0)
			failed = session;
		else
			has_others = true;
	}
	if (failed)
		report_note(
			context,
			"note: the login stays stored, and pathd keeps retrying it; to remove it, "
			"run `pathctl logout %s%s%s --persistent`",
			target ?: text_of(failed, "target"), has_others ? " --portal " : "",
			has_others ? text_of(failed, "portal") : "");
}

static enum status log_in_with_daemon(struct context *context, const struct arguments *arguments)
{
	cleanup(json_putp) struct json_object *reply = NULL;
	const bool all = arguments_flag(arguments, "all");
	const char *target = all ? NULL : arguments_word(arguments, 0);
	struct json_object *parameters = json_object_new_object();
	enum status status = add_login_options(context, arguments, parameters);

	if (status != STATUS_DONE) {
		json_object_put(parameters);
		return status;
	}
	json_add_text(parameters, all ? "discovery_portal" : "target",
		      arguments_word(arguments, 0));
	if (all)
		json_add_flag(parameters, "everything", true);
	add_option_values(parameters, "portals", arguments, "portal");
	add_option_values(parameters, "from", arguments, "from");
	add_option_values(parameters, "lun_names", arguments, "lun-name");
	json_add_flag(parameters, "no_discovery", arguments_flag(arguments, "no-discovery"));
	json_add_flag(parameters, "persistent", arguments_flag(arguments, "persistent"));
	json_add_flag(parameters, "persistent_only", arguments_flag(arguments, "persistent-only"));
	json_add_flag(parameters, "amend", arguments_value(arguments, "secret-file") != NULL);
	status = try_method(context, "Login", parameters, "adapter-login", &reply);
	if (status != STATUS_DONE)
		return status;
	if (!reply)
		return log_in_through_hba(context, arguments);
	status = report_devices(context, reply, NULL);
	if (!context->json && status != STATUS_DONE && arguments_flag(arguments, "persistent"))
		note_retries(context, target);
	if (!context->json && !arguments_flag(arguments, "persistent") &&
	    !arguments_flag(arguments, "persistent-only") && ends_at_reboot(context, target, reply))
		report_note(
			context,
			"note: this login ends at the next reboot; to keep it, add --persistent");
	return status;
}

static enum status run_login(struct context *context, const struct arguments *arguments)
{
	const char *adapter = arguments_value(arguments, "adapter");
	const bool is_hba = adapter && strcmp(adapter, "sw0") != 0 && strcmp(adapter, "iser") != 0;
	const bool all = arguments_flag(arguments, "all");

	if (!all && arguments->word_count == 0)
		return usage_error(context, nullptr, "missing TARGET or --all");
	if (all && (is_hba || arguments_flag(arguments, "lun-name")))
		return usage_error(context, "log in to each target separately",
				   "--all cannot be combined with --lun-name or an HBA");
	return is_hba ? log_in_through_hba(context, arguments)
		      : log_in_with_daemon(context, arguments);
}

static enum status log_out(struct context *context, const struct arguments *arguments)
{
	cleanup(json_putp) struct json_object *reply = NULL;
	struct json_object *parameters = json_object_new_object();
	enum status status = session_selector_add(context, arguments, parameters);

	if (status != STATUS_DONE) {
		json_object_put(parameters);
		return status;
	}
	json_add_flag(parameters, "force", arguments_flag(arguments, "force"));
	json_add_flag(parameters, "dry_run", arguments_flag(arguments, "dry-run"));
	status = call_method(context, "Logout", parameters, &reply);
	if (status != STATUS_DONE)
		return status;
	offload_log_out(context, reply);
	if (!has(reply, "fault"))
		report_warnings(context, reply);
	return report_results(context, reply, "results", "no sessions");
}

static enum status delete_persistent(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "target", arguments_word(arguments, 0));
	json_add_text(parameters, "portal", arguments_value(arguments, "portal"));
	return show_results(context, "RemovePersistent", parameters, "results",
			    "no matching persistent login");
}

/* Reports only a refusal. */
static enum status check_logout(struct context *context, const struct arguments *arguments)
{
	cleanup(json_putp) struct json_object *reply = NULL;
	struct json_object *parameters = json_object_new_object();
	enum status status;

	json_add_text(parameters, "target", arguments_word(arguments, 0));
	json_add_text(parameters, "portal", arguments_value(arguments, "portal"));
	json_add_flag(parameters, "force", arguments_flag(arguments, "force"));
	json_add_flag(parameters, "dry_run", true);
	status = call_method(context, "Logout", parameters, &reply);
	if (status == STATUS_DONE && has(reply, "fault"))
		return report_results(context, reply, "results", NULL);
	return status;
}

/* If the logout would be refused, the storage is still needed, so the persistent login is kept. */
static enum status run_logout(struct context *context, const struct arguments *arguments)
{
	const bool stays = arguments_flag(arguments, "persistent-only");
	enum status status;

	if (!stays && !arguments_flag(arguments, "persistent"))
		return log_out(context, arguments);
	if (arguments->word_count == 0 || arguments_flag(arguments, "session") ||
	    arguments_flag(arguments, "all") || arguments_flag(arguments, "dry-run"))
		return usage_error(
			context, "specify TARGET, and optionally --portal",
			"cannot delete a persistent login without a target, or with --session, --all or --dry-run");
	if (stays)
		return delete_persistent(context, arguments);
	status = check_logout(context, arguments);
	if (status == STATUS_DONE)
		status = delete_persistent(context, arguments);
	/* Not with --persistent-only, which `pathctl import --revert` uses to leave a login to iscsid. */
	if (status == STATUS_DONE)
		status = offload_delete_persistent(context, arguments_word(arguments, 0),
						   arguments_value(arguments, "portal"));
	return status == STATUS_DONE ? log_out(context, arguments) : status;
}

/* Consumes @parameters. */
static enum status rescan(struct context *context, struct json_object *parameters)
{
	cleanup(json_putp) struct json_object *reply = NULL;
	const enum status status = call_method(context, "Rescan", parameters, &reply);

	return status == STATUS_DONE ? report_devices(context, reply, "no sessions") : status;
}

static enum status run_rescan(struct context *context, const struct arguments *arguments)
{
	cleanup(json_putp) struct json_object *parameters = json_object_new_object();
	const bool selects = arguments->word_count > 0 || arguments_flag(arguments, "portal") ||
			     arguments_flag(arguments, "session");
	const enum status status = selects ? session_selector_add(context, arguments, parameters)
					   : STATUS_DONE;

	json_add_flag(parameters, "everything", !selects);
	return status == STATUS_DONE ? rescan(context, take(parameters)) : status;
}

static const struct option_spec login_options[] = {
	{ "all", NULL, "log in to all targets, or to all that the discovery PORTAL reports",
	  false },
	{ "portal", "ADDRESS", "log in only through this portal", true },
	{ "no-discovery", NULL,
	  "accept a target and portals that have not been discovered (use with --portal)", false },
	{ "from", "INTERFACE", "outgoing interface: a name, an address, or all", true },
	{ "lun-name", "LUN=NAME", "name for the new map of this LUN", true },
	{ "persistent", NULL, "store the login and restore it at every boot", false },
	{ "persistent-only", NULL, "store the login, but do not log in now", false },
	{ "sessions", "N", "sessions per portal and interface, 1 to 1024", false },
	LOGIN_OPTIONS,
	{ 0 },
};

static const struct option_spec logout_options[] = {
	SESSION_SELECTOR_OPTIONS,
	{ "persistent", NULL, "also delete the persistent login", false },
	{ "persistent-only", NULL, "delete the persistent login, but stay logged in", false },
	{ "force", NULL, "log out even if a map or disk is in use; its I/O fails", false },
	{ "dry-run", NULL, "only report whether a map or disk in use prevents the logout", false },
	{ 0 },
};

static const struct option_spec rescan_options[] = {
	SESSION_SELECTOR_OPTIONS,
	{ 0 },
};

static const struct verb login_verbs[] = {
	{ "", "[TARGET|PORTAL]", 0, 1, "Log in to a target through all of its portals",
	  "Creates one session for each known portal of the target, or for each --portal. "
	  "With --from, creates one for each interface; `all` selects the interfaces that "
	  "have the portal on their link. Existing sessions stay connected, and most options "
	  "apply to them at their next login.\n\n"
	  "With --persistent, the login is stored first. If it fails, pathd retries it until "
	  "you log out, unless it is new and the target rejects its credentials.\n\n"
	  "CHAP is used if a secret is set. Secrets are read from a file or standard input, "
	  "never from the command line.",
	  login_options, run_login },
	{ 0 },
};

static const struct verb logout_verbs[] = {
	{ "", "[TARGET]", 0, 1, "Log out of the selected sessions",
	  "The logout is refused if a map that is in use would lose its last usable path. "
	  "Persistent logins are restored at the next boot, unless you specify --persistent.",
	  logout_options, run_logout },
	{ 0 },
};

static const struct verb rescan_verbs[] = {
	{ "", "[TARGET|VOLUME]", 0, 1, "Scan for new LUNs and sizes, and print the devices",
	  "Scans all sessions, unless you select some. A volume selects the sessions of its paths.",
	  rescan_options, run_rescan },
	{ 0 },
};

const struct noun noun_login = { "login", "Log in to targets", login_verbs };
const struct noun noun_logout = { "logout", "Log out of targets", logout_verbs };
const struct noun noun_rescan = { "rescan", "Scan for LUNs", rescan_verbs };
