/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A trial checks a target through a private daemon, which must first discover it and log in. */
#include <errno.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/fault.h"
#include "config/secrets.h"
#include "host/host-name.h"
#include "pathd/iscsi-chap.h"

#include "check.h"
#include "lib/json.h"
#include "lib/varlink-client.h"
#include "pathctl/cli/context.h"
#include "pathctl/login-options.h"
#include "private-daemon.h"

#define DEFAULT_INITIATOR "iqn.2026-12.org.pathd:trial"
#define SECOND_INITIATOR DEFAULT_INITIATOR "2"
#define LOGIN_MS 120000 /* as for `pathctl login` */
#define ATTACH_MS 30000 /* as for `pathctl lun attach` */
#define PRESENT_MS 3000 /* our limit for the target to present a LUN that already exists */
#define SETTLE_MS 5000  /* our limit: the tests that follow a login take a few round trips */

struct trial {
	const struct arguments *arguments;
	struct private_daemon daemon;
	long long only_lun;
	bool has_target_per_port; /* the discovery has found several targets that share no portal */
};

/* ---- the daemon ---- */

static enum status choose_initiator(struct context *context, const char *requested,
				    char name[ISCSI_NAME_SIZE])
{
	struct fault fault = { 0 };

	if (requested && strcmp(requested, "host") == 0) {
		if (host_name_read(HOST_NAME_FILE, name, &fault) < 0)
			return report_error(context, "run the command as root, or specify the name",
					    "cannot read " HOST_NAME_FILE ": %s", fault.text);
	} else if (iscsi_name_normalize(requested ?: DEFAULT_INITIATOR, name, &fault) < 0) {
		return usage_error(context, NULL, "invalid value for --initiator: %s", fault.text);
	}
	if (requested)
		fprintf(context->errors,
			"pathctl: warning: a target that allows only one session for each "
			"initiator may drop the session of a host that uses the name %s\n",
			name);
	return STATUS_DONE;
}

/* The private daemon accepts short secrets, but an installed one does not by default. */
static enum status check_secrets(struct context *context, struct json_object *options)
{
	static const char *const members[] = { "secret", "target_secret" };

	for (size_t i = 0; i < ARRAY_SIZE(members) && has(options, members[i]); i++) {
		const char *text = text_of(options, members[i]);
		const char *name = i == 0 ? "the CHAP secret" : "the target's CHAP secret";
		cleanup(secret_wipe) struct secret secret = { 0 };
		struct fault fault = { 0 };

		if (secret_parse(text, strlen(text), ISCSI_CHAP_ALLOW_SHORT_SECRET, &secret,
				 &fault) < 0)
			return report_error(context, NULL, "%s %s", name, fault.text);
		if (secret_parse(text, strlen(text), 0, &secret, &fault) < 0)
			fprintf(context->errors, "pathctl: warning: %s %s when you install pathd\n",
				name, fault.text);
	}
	return STATUS_DONE;
}

enum status trial_read_options(struct target_check *check, const struct arguments *arguments)
{
	struct context *context = check->context;
	enum status status;

	check->login = json_object_new_object();
	status = add_login_options(context, arguments, check->login);
	if (status == STATUS_DONE)
		status = check_secrets(context, member_of(check->login, "options"));
	if (status == STATUS_DONE)
		status = choose_initiator(context, arguments_value(arguments, "initiator"),
					  check->initiator);
	check->second_initiator = strcmp(check->initiator, DEFAULT_INITIATOR) == 0
					  ? SECOND_INITIATOR
					  : DEFAULT_INITIATOR;
	return status;
}

enum status trial_start(struct target_check *check, const struct arguments *arguments,
			long long only_lun)
{
	cleanup(freep) struct trial *trial = calloc(1, sizeof(*trial));
	const char *settings = only_lun < 0 ? "" : "[session]\nscan = manual\n";
	struct context *context = check->context;
	struct fault fault = { 0 };

	if (!trial)
		return report_error(context, NULL, "cannot start the check: out of memory");
	trial->arguments = arguments;
	trial->only_lun = only_lun;
	if (private_daemon_start(&trial->daemon, check->initiator, settings, &fault) < 0)
		return report_error(context, NULL, "cannot start a temporary pathd: %s",
				    fault.text);
	context->socket_path = trial->daemon.socket;
	check->trial = take(trial);
	return STATUS_DONE;
}

void trial_stop(struct target_check *check, struct json_object *report)
{
	cleanup(freep) struct trial *trial = take(check->trial);

	client_close(take(check->context->client));
	check->context->socket_path = "";
	json_add_text(report, "initiator", check->initiator);
	json_object_object_add(report, "log", private_daemon_stop(&trial->daemon));
}

/* ---- discovery ---- */

/* Sets check->error unless @reply reports success. */
static bool has_succeeded(struct target_check *check, struct json_object *reply)
{
	const char *reason = text_of(member_of(reply, "fault"), "reason");

	/* What precedes the failed action refers to the daemon's state, which is temporary. */
	if (has(reply, "fault"))
		return check_fail(check, "%s", strstr(reason, "cannot ") ?: reason);
	return reply != NULL;
}

static bool has_cause(struct json_object *reply, const char *prefix)
{
	return strncmp(text_of(member_of(reply, "fault"), "cause"), prefix, strlen(prefix)) == 0;
}

static void conclude_no_access(struct target_check *check, const char *result, const char *text)
{
	char hint[ISCSI_NAME_SIZE + 160];

	snprintf(hint, sizeof(hint),
		 "present a LUN to the initiator %s, or choose another name with --initiator; "
		 "for CHAP, use --secret-file",
		 check->initiator);
	conclude(check, VERDICT_PROBLEM, result, hint, "%s", text);
}

/* The daemon's hints for these causes name options and commands that a trial does not have. */
static const char *hint_for(struct json_object *reply)
{
	struct json_object *fault = member_of(reply, "fault");

	if (has_cause(reply, "discovery-refused"))
		return "for CHAP, use --user and --secret-file; if the discovery has its own "
		       "secret, name the target as the argument";
	if (has_cause(reply, "discovery-failed"))
		return "check the address, the route and the firewall, or omit this portal";
	if (has_cause(reply, "target-auth-failed"))
		return "check --target-user and --target-secret-file, or omit them for one-way CHAP";
	return has(fault, "hint") ? text_of(fault, "hint") : NULL;
}

static void conclude_failure(struct target_check *check, struct json_object *reply)
{
	if (has_cause(reply, "login-unauthenticated") &&
	    has(member_of(check->login, "options"), "secret"))
		conclude(check, VERDICT_PROBLEM, "refused",
			 "check the CHAP user name and secret, or omit them if the target has none",
			 "%s", check->error);
	else if (has_cause(reply, "login-"))
		conclude_no_access(check, "refused", check->error);
	else
		conclude(check, VERDICT_PROBLEM, "failed", hint_for(reply), "%s", check->error);
}

static struct json_object *add_portal(struct target_check *check, const char *portal,
				      struct json_object *options)
{
	struct json_object *parameters = json_object_new_object(), *copy = NULL;

	json_add_text(parameters, "portal", portal);
	if (options && json_object_deep_copy(options, &copy, NULL) == 0) {
		json_object_object_del(copy, "sessions");
		json_object_object_add(parameters, "options", copy);
	}
	check_limit_time(check, LOGIN_MS, LOGIN_MS);
	return check_call(check, "AddPortal", parameters);
}

/* Many targets require CHAP for a login, but reject it for a discovery. */
static struct json_object *discover_at(struct target_check *check, const char *portal)
{
	struct json_object *options = member_of(check->login, "options");
	cleanup(json_putp) struct json_object *reply = add_portal(check, portal, NULL);

	if (has(options, "secret") && has_cause(reply, "discovery-refused"))
		return add_portal(check, portal, options);
	return take(reply);
}

static bool reports_target(struct json_object *reply, const char *target)
{
	for (size_t i = 0; i < length_of(reply, "targets"); i++)
		if (strcasecmp(text_of(element_of(reply, "targets", i), "what"), target) == 0)
			return true;
	return false;
}

/* Targets that share a portal are usually separate volumes, which the check must not disturb. */
static bool share_a_portal(struct json_object *reply)
{
	cleanup(json_putp) struct json_object *seen = json_object_new_object();
	struct json_object *target, *portal;

	for (size_t i = 0; (target = element_of(reply, "targets", i)); i++)
		for (size_t k = 0; (portal = element_of(target, "portals", k)); k++) {
			if (has(seen, text_of(portal, "portal")))
				return true;
			json_add_flag(seen, text_of(portal, "portal"), true);
		}
	return false;
}

/* @replies has the reply of AddPortal for each portal. */
static void use_target(struct target_check *check, const char *name, struct json_object *replies)
{
	json_add_text(check->login, "target", name);
	conclude(check, VERDICT_OK, "found", NULL, "the portals report %s", name);
	json_object_object_foreach(replies, portal, reply)
		if (!reports_target(reply, name) && !check->trial->has_target_per_port)
			conclude(check, VERDICT_WARNING, "partly-found", "check the access list",
				 "the portal %s does not report %s", portal, name);
}

static void choose_target(struct target_check *check, const char *requested,
			  struct json_object *replies)
{
	static const char hint[] = "repeat the command with one of these names as its argument";
	cleanup(json_putp) struct json_object *reply = check_call(check, "ListTargets", NULL);
	cleanup(json_putp) struct json_object *names = json_object_new_array();
	const size_t count = length_of(reply, "targets");

	check->trial->has_target_per_port = count > 1 && !share_a_portal(reply);
	for (size_t i = 0; i < count; i++) {
		const char *name = text_of(element_of(reply, "targets", i), "name");

		if (requested ? strcasecmp(name, requested) == 0 : count == 1) {
			use_target(check, name, replies);
			return;
		}
		json_object_array_add(names, json_object_new_string(name));
	}
	json_object_object_add(check->entry, "targets", take(names));
	if (!reply)
		conclude_error(check, "list the targets");
	else if (count == 0)
		conclude_no_access(check, "no-target", "the portals report no target");
	else if (requested)
		conclude(check, VERDICT_PROBLEM, "not-selected", hint,
			 "the portals do not report %s, but only:", requested);
	else
		conclude(check, VERDICT_PROBLEM, "not-selected", hint,
			 "the portals report %zu targets:", count);
}

/* A discovery can have other credentials than the login, and the command accepts only one set. */
static void skip_discovery(struct target_check *check, const char *target,
			   struct json_object *portals)
{
	json_add_text(check->login, "target", target);
	json_add_flag(check->login, "no_discovery", true);
	json_object_object_add(check->login, "portals", json_object_get(portals));
	conclude(check, VERDICT_NOTE, "refused", NULL, "%s; only the specified portals are checked",
		 check->error);
}

void check_discovery(struct target_check *check)
{
	const struct arguments *arguments = check->trial->arguments;
	const char *requested = arguments_word(arguments, 0);
	cleanup(json_putp) struct json_object *portals = json_object_new_array();
	cleanup(json_putp) struct json_object *replies = json_object_new_object();

	for (size_t i = 0; i < arguments->option_count; i++)
		if (strcmp(arguments->options[i].spec->name, "portal") == 0)
			json_object_array_add(portals,
					      json_object_new_string(arguments->options[i].value));
	for (size_t i = 0; i < json_object_array_length(portals); i++) {
		const char *portal = json_object_get_string(json_object_array_get_idx(portals, i));
		struct json_object *reply = discover_at(check, portal);

		json_object_object_add(replies, portal, reply);
		if (has_succeeded(check, reply))
			continue;
		if (requested && has_cause(reply, "discovery-refused"))
			skip_discovery(check, requested, portals);
		else
			conclude_failure(check, reply);
		return;
	}
	choose_target(check, requested, replies);
}

/* ---- login ---- */

/* pathd tests in the background whether the portals of a group share their sessions. */
static bool has_settled(struct target_check *check)
{
	cleanup(json_putp) struct json_object *reply = check_call(check, "ListSessions", NULL);
	cleanup(json_putp) struct json_object *paths = check_call(check, "ListPaths", NULL);
	struct json_object *a, *b;

	for (size_t i = 0; (a = element_of(reply, "sessions", i)); i++)
		for (size_t k = 0; (b = element_of(reply, "sessions", k)); k++)
			if (strcmp(text_of(b, "state"), "up") != 0 ||
			    (have_same(a, b, "target") &&
			     number_of(a, "tag") == number_of(b, "tag") &&
			     number_of(a, "portal_set") != number_of(b, "portal_set")))
				return false;
	for (size_t i = 0; (a = element_of(paths, "paths", i)); i++)
		if (path_is_untested(a) || !*text_of(a, "map"))
			return false;
	return true;
}

/* Login also succeeds if a portal is unreachable. The result for that portal has no session. */
static void conclude_connected(struct target_check *check, struct json_object *reply, size_t luns)
{
	struct json_object *result;
	const char *error = NULL;
	size_t sessions = 0;

	for (size_t i = 0; (result = element_of(reply, "results", i)); i++)
		if (has(result, "fault"))
			error = text_of(member_of(result, "fault"), "reason");
		else if (has(result, "session"))
			sessions++;
		else
			error = text_of(result, "detail");
	if (error)
		conclude(check, VERDICT_WARNING, "incomplete",
			 "check the network, unless this host is not meant to reach that portal",
			 "%zu of %zu logins have succeeded: %s", sessions,
			 length_of(reply, "results"), error);
	else
		conclude(check, VERDICT_OK, "connected", NULL, "%s has %zu session%s and %zu LUN%s",
			 check->initiator, sessions, sessions == 1 ? "" : "s", luns,
			 luns == 1 ? "" : "s");
}

static bool attach_within(struct target_check *check, const char *target, uint32_t wait_ms)
{
	struct json_object *parameters = json_object_new_object();
	cleanup(json_putp) struct json_object *reply = NULL;

	json_add_text(parameters, "target", target);
	json_add_number(parameters, "lun", check->trial->only_lun);
	json_add_number(parameters, "paths", 1);
	json_add_number(parameters, "wait_ms", wait_ms);
	reply = check_call(check, "AttachLun", parameters);
	return reply != NULL;
}

/* AttachLun waits for a missing LUN as long as for a slow one. */
static bool attach_only_lun(struct target_check *check, const char *target)
{
	return attach_within(check, target, PRESENT_MS) ||
	       (check->call_error != -ENOENT && attach_within(check, target, ATTACH_MS));
}

/* Returns the number of LUNs after the Login with @reply. If that is 0, sets check->error. */
static size_t attach_luns(struct target_check *check, struct json_object *reply)
{
	size_t luns = 0;

	if (reply && check->trial->only_lun >= 0)
		return attach_only_lun(check, text_of(check->login, "target"));
	for (size_t i = 0; i < length_of(reply, "devices"); i++)
		luns += has(element_of(reply, "devices", i), "lun");
	if (reply && luns == 0)
		check_fail(check, "the target presents no LUN");
	return luns;
}

/*
 * Logs in to the targets of the other ports, and adds the results to @reply. Their LUNs are tested
 * only if the daemon puts them into the map of the selected target's LUN.
 */
static void connect_other_ports(struct target_check *check, struct json_object *reply)
{
	cleanup(json_putp) struct json_object *list = check_call(check, "ListTargets", NULL);
	struct json_object *target, *result;

	for (size_t i = 0; (target = element_of(list, "targets", i)); i++) {
		cleanup(json_putp) struct json_object *other = NULL;
		struct json_object *login = NULL;

		if (number_of(target, "sessions") > 0 ||
		    json_object_deep_copy(check->login, &login, NULL) < 0)
			continue;
		json_add_text(login, "target", text_of(target, "name"));
		check_limit_time(check, LOGIN_MS, LOGIN_MS);
		other = check_call(check, "Login", login);
		for (size_t k = 0; (result = element_of(other, "results", k)); k++)
			json_object_array_add(member_of(reply, "results"), json_object_get(result));
		if (check->trial->only_lun >= 0)
			attach_only_lun(check, text_of(target, "name"));
	}
}

void check_connection(struct target_check *check)
{
	cleanup(json_putp) struct json_object *reply = NULL;
	size_t luns;

	check_limit_time(check, LOGIN_MS, LOGIN_MS);
	reply = check_call(check, "Login", json_object_get(check->login));
	luns = attach_luns(check, reply);
	if (luns > 0 && check->trial->has_target_per_port)
		connect_other_ports(check, reply);
	if (has_succeeded(check, reply) && luns > 0)
		conclude_connected(check, reply, luns);
	else if (luns > 0)
		conclude(check, VERDICT_WARNING, "incomplete", NULL, "%s", check->error);
	else if (has_succeeded(check, reply))
		conclude_no_access(check, "no-lun", check->error);
	else
		conclude_failure(check, reply);
	check_limit_time(check, SETTLE_MS, SETTLE_MS);
	while (luns > 0 && !has_settled(check) && check_pause(check))
		;
}
