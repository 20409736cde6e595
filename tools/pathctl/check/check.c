/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `pathctl check target`: selects the LUN, runs the checks, and prints and stores the report. */
#include <errno.h>
#include <json-c/json.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "check.h"
#include "lib/json.h"
#include "lib/text.h"
#include "pathctl/cli/context.h"
#include "pathctl/cli/wrap.h"

#define READ_ONLY_MS 25000 /* all read-only checks together */
#define CALL_MS 10000      /* so that one unresponsive path leaves time for the other checks */
#define TRIAL_REPORT "pathd-check.json"

enum requirement {
	NEEDS_PORTAL,
	NEEDS_SESSION,
	NEEDS_PATH,
	NEEDS_MAP,
	NEEDS_SCRATCH_OPTION,
	NEEDS_SCRATCH_LUN,
	NEEDS_CLEANUP, /* also runs after a signal */
};

/* A check can use what earlier checks have stored in check->lun. */
static const struct check_row {
	const char *name;
	enum requirement needs;
	void (*run)(struct target_check *check);
} rows[] = {
	{ "discovery", NEEDS_PORTAL, check_discovery },
	{ "connection", NEEDS_PORTAL, check_connection },
	{ "login", NEEDS_SESSION, check_login },
	{ "portal-groups", NEEDS_SESSION, check_portal_groups },
	{ "identity", NEEDS_PATH, check_identity },
	{ "alua", NEEDS_MAP, check_alua },
	{ "reservations", NEEDS_MAP, check_reservations },
	{ "thin-provisioning", NEEDS_PATH, check_thin_provisioning },
	{ "large-pdus", NEEDS_SESSION, check_large_pdus },
	{ "scratch-lun", NEEDS_SCRATCH_OPTION, check_scratch_lun },
	{ "failover", NEEDS_SCRATCH_LUN, check_failover },
	{ "registration", NEEDS_SCRATCH_LUN, check_registration },
	{ "fencing", NEEDS_SCRATCH_LUN, check_fencing },
	{ "write-drain", NEEDS_SCRATCH_LUN, check_write_drain },
	{ "cleanup", NEEDS_CLEANUP, check_cleanup },
};

/* Only these members are copied to the report, so that it never contains user names or secrets. */
static const char *const session_members[] = {
	"id",   "portal", "address", "redirected", "tag",          "portal_set", "state",
	"auth", "ipsec",  "agreed",  "drops",      "skipped_luns", NULL,
};
static const char *const path_members[] = {
	"name", "lun", "state", "reason", "holds", "access_name", "target_port_group", NULL,
};

static bool has_verdict(struct json_object *entry, enum verdict verdict)
{
	return strcmp(text_of(entry, "verdict"), verdict_name(verdict)) == 0;
}

static bool reports_defect(struct json_object *entry)
{
	return has_verdict(entry, VERDICT_PROBLEM) || has_verdict(entry, VERDICT_WARNING);
}

static bool can_run(const struct target_check *check, const struct check_row *row)
{
	if (row->needs == NEEDS_PORTAL)
		return check->worst != VERDICT_PROBLEM;
	if (row->needs == NEEDS_SCRATCH_LUN && check_is_interrupted())
		return false;
	return row->needs < NEEDS_SCRATCH_LUN || check->scratch;
}

static void run_row(struct target_check *check, const struct check_row *row)
{
	struct json_object *path = check_best_path(check);

	if (row->needs >= NEEDS_PATH && !path)
		conclude(check, VERDICT_SKIPPED, "no-lun", "attach a LUN with `pathctl lun attach`",
			 "the target has no attached LUN");
	else if (row->needs >= NEEDS_MAP && !*text_of(path, "map"))
		conclude(check, check->trial ? VERDICT_PROBLEM : VERDICT_SKIPPED, "no-map",
			 "see `pathctl status`", "the LUN has no map");
	else if (row->needs >= NEEDS_MAP && !check->lun.identity.wwid[0])
		conclude(check, VERDICT_SKIPPED, "not-identified", NULL,
			 "the LUN could not be identified");
	else
		row->run(check);
	if (row->needs != NEEDS_CLEANUP && check_is_interrupted())
		conclude(check, VERDICT_SKIPPED, "interrupted", NULL, "the check was interrupted");
	/* The debug logs of the nodes are long, and contain the keys that they have read. */
	if (!reports_defect(check->entry) || row->needs == NEEDS_SCRATCH_OPTION)
		json_object_object_del(check->entry, "logs");
}

static void print_entry(const struct screen *screen, struct json_object *entry)
{
	static const char indent[] = "                            "; /* the first two columns */

	fprintf(screen->out, "%-8s %-18s ", text_of(entry, "verdict"), text_of(entry, "name"));
	wrap_print(screen, strlen(indent), indent, text_of(entry, "text"));
	for (size_t i = 0; i < length_of(entry, "targets"); i++) {
		fputs(indent, screen->out);
		wrap_print(screen, strlen(indent), indent,
			   json_object_get_string(element_of(entry, "targets", i)));
	}
	if (has(entry, "hint")) {
		fprintf(screen->out, "%shint: ", indent);
		wrap_print(screen, strlen(indent) + strlen("hint: "), indent,
			   text_of(entry, "hint"));
	}
	if (has(entry, "device_module"))
		fprintf(screen->out, "\n%s\n", text_of(entry, "device_module"));
	fflush(screen->out);
}

/* Runs the rows with these requirements, and adds their entries to @report. */
static void run_rows(struct target_check *check, enum requirement first, enum requirement last,
		     struct json_object *report)
{
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		if (rows[i].needs < first || rows[i].needs > last || !can_run(check, &rows[i]))
			continue;
		check->entry = json_object_new_object();
		json_object_array_add(member_of(report, "checks"), check->entry);
		json_add_text(check->entry, "name", rows[i].name);
		run_row(check, &rows[i]);
		if (!check->context->json)
			print_entry(&check->context->screen, check->entry);
	}
}

/* A signal would leave data and keys on the LUN, so it takes effect only after the cleanup. */
static void run_scratch_rows(struct target_check *check, struct json_object *report)
{
	static const int fatal[] = { SIGHUP, SIGINT, SIGPIPE, SIGQUIT, SIGTERM };
	struct sigaction action;
	sigset_t signals, before;

	sigemptyset(&signals);
	for (size_t i = 0; i < ARRAY_SIZE(fatal); i++)
		if (sigaction(fatal[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN)
			sigaddset(&signals, fatal[i]);
	sigprocmask(SIG_BLOCK, &signals, &before);
	run_rows(check, NEEDS_SCRATCH_OPTION, NEEDS_CLEANUP, report);
	if (check->trial && check_is_interrupted())
		trial_stop(check, report);
	sigprocmask(SIG_SETMASK, &before, NULL);
}

static bool was_tested(struct json_object *report, const char *name)
{
	struct json_object *entry;

	for (size_t i = 0; (entry = element_of(report, "checks", i)); i++)
		if (strcmp(text_of(entry, "name"), name) == 0)
			return !has_verdict(entry, VERDICT_SKIPPED);
	return false;
}

static struct json_object *list_untested(struct json_object *report)
{
	struct json_object *names = json_object_new_array();

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const enum requirement needs = rows[i].needs;
		const bool is_auxiliary = needs == NEEDS_PORTAL || needs == NEEDS_SCRATCH_OPTION ||
					  needs == NEEDS_CLEANUP;

		if (!is_auxiliary && !was_tested(report, rows[i].name))
			json_object_array_add(names, json_object_new_string(rows[i].name));
	}
	return names;
}

static struct json_object *copy_members(struct json_object *objects, const char *const *members)
{
	struct json_object *copies = json_object_new_array(), *object;

	for (size_t i = 0; objects && (object = json_object_array_get_idx(objects, i)); i++) {
		struct json_object *copy = json_object_new_object();

		for (const char *const *name = members; *name; name++)
			if (has(object, *name))
				json_object_object_add(copy, *name,
						       json_object_get(member_of(object, *name)));
		json_object_array_add(copies, copy);
	}
	return copies;
}

static struct json_object *new_report(struct target_check *check)
{
	cleanup(json_putp) struct json_object *version = check_call(check, "GetVersion", NULL);
	struct json_object *report = json_object_new_object();

	json_add_text(report, "version", text_of(version, "version"));
	json_add_text(report, "plane", text_of(version, "plane"));
	json_object_object_add(report, "checks", json_object_new_array());
	return report;
}

static const char *target_of(const struct target_check *check)
{
	return check->sessions ? text_of(json_object_array_get_idx(check->sessions, 0), "target")
			       : "";
}

static void complete_report(const struct target_check *check, struct json_object *report)
{
	json_add_text(report, "target", target_of(check));
	json_add_text(report, "vendor", check->lun.product.vendor);
	json_add_text(report, "product", check->lun.product.product);
	json_add_text(report, "revision", check->lun.product.revision);
	json_add_text(report, "worst", verdict_name(check->worst));
	json_object_object_add(report, "not_tested", list_untested(report));
	json_object_object_add(report, "sessions", copy_members(check->sessions, session_members));
	json_object_object_add(report, "paths", copy_members(check->paths, path_members));
}

static enum status store_report(struct context *context, const char *name,
				struct json_object *report)
{
	/* The user has not chosen the default name, so a link there must not be followed. */
	const bool is_default = strcmp(name, TRIAL_REPORT) == 0;
	FILE *file;

	if (is_default)
		unlink(name);
	file = fopen(name, is_default ? "wxe" : "we");
	if (file) {
		bool failed;

		print_json(file, report);
		failed = ferror(file);
		if (fclose(file) == 0 && !failed)
			return STATUS_DONE;
	}
	return report_error(context, "choose another file with --report",
			    "cannot write the report to %s: %s", name, strerror(errno));
}

/* Returns the target's paths with the number @lun, or with the lowest number if it is negative. */
static struct json_object *select_paths(struct json_object *reply, const char *target,
					long long lun)
{
	struct json_object *paths = json_object_new_array(), *path;
	const bool lowest = lun < 0;

	for (size_t i = 0; lowest && (path = element_of(reply, "paths", i)); i++)
		if (strcmp(text_of(path, "target"), target) == 0 &&
		    (lun < 0 || number_of(path, "lun") < lun))
			lun = number_of(path, "lun");
	for (size_t i = 0; (path = element_of(reply, "paths", i)); i++)
		if (strcmp(text_of(path, "target"), target) == 0 && number_of(path, "lun") == lun)
			json_object_array_add(paths, json_object_get(path));
	return paths;
}

/* Omits acknowledged logins, unless the target has no other session. */
static struct json_object *select_sessions(struct json_object *reply)
{
	cleanup(json_putp) struct json_object *sessions = json_object_new_array();

	for (size_t i = 0; i < length_of(reply, "sessions"); i++) {
		struct json_object *session = element_of(reply, "sessions", i);

		if (!flag_of(session, "acknowledged"))
			json_object_array_add(sessions, json_object_get(session));
	}
	if (json_object_array_length(sessions) > 0)
		return take(sessions);
	return json_object_get(member_of(reply, "sessions"));
}

/* Adds the paths of the same map that lead to other targets, and their sessions. */
static void add_other_targets(struct target_check *check, struct json_object *reply)
{
	const char *map = text_of(check_best_path(check), "map");
	struct json_object *path;

	for (size_t i = 0; *map && (path = element_of(reply, "paths", i)); i++) {
		cleanup(json_putp) struct json_object *found = NULL;

		if (strcmp(text_of(path, "map"), map) != 0 ||
		    strcmp(text_of(path, "target"), target_of(check)) == 0)
			continue;
		found = check_call(check, "GetSession", session_parameters(path));
		if (!found || flag_of(member_of(found, "session"), "acknowledged"))
			continue;
		json_object_array_add(check->sessions,
				      json_object_get(member_of(found, "session")));
		json_object_array_add(check->paths, json_object_get(path));
	}
}

static enum status load(struct target_check *check, const char *target, long long lun)
{
	struct context *context = check->context;
	struct json_object *parameters = json_object_new_object();
	cleanup(json_putp) struct json_object *sessions = NULL;
	cleanup(json_putp) struct json_object *paths = NULL;
	enum status status;

	json_add_text(parameters, "target", target);
	status = call_method(context, "ListSessions", parameters, &sessions);
	if (status != STATUS_DONE)
		return status;
	if (length_of(sessions, "sessions") == 0)
		return report_error(context, "log in first with `pathctl login`",
				    "cannot check target %s: it has no session", target);
	check->sessions = select_sessions(sessions);
	status = call_method(context, "ListPaths", NULL, &paths);
	if (status != STATUS_DONE)
		return status;
	check->paths = select_paths(paths, target_of(check), lun);
	add_other_targets(check, paths);
	if (lun >= 0 && !check_path(check, 0))
		return report_error(
			context,
			check->trial
				? "check which LUN numbers the array presents to this initiator"
				: "see `pathctl path list`",
			"cannot check LUN %lld of target %s: it has no path", lun, target);
	return STATUS_DONE;
}

static void print_verdict(const struct target_check *check, struct json_object *report,
			  bool scratch, const char *file)
{
	const struct screen *screen = &check->context->screen;
	char names[512] = "";

	if (check->worst == VERDICT_PROBLEM)
		fputs("\nVerdict: the check has found a problem.\n", screen->out);
	else
		fprintf(screen->out, "\nVerdict: no problem was found%s.\n",
			check->worst == VERDICT_WARNING ? ", but see the warnings" : "");
	for (size_t i = 0; i < length_of(report, "not_tested"); i++)
		snprintf(names + strlen(names), sizeof(names) - strlen(names), "%s%s",
			 i == 0 ? "" : ", ",
			 json_object_get_string(element_of(report, "not_tested", i)));
	if (*names)
		print_line(screen, "Not tested: %s%s", names,
			   scratch ? "" : ". The checks that write need --scratch-lun.");
	if (file)
		fprintf(screen->out, "Report: %s\n", file);
}

static enum status check_usage(struct context *context, const struct arguments *arguments)
{
	static const char *const of_trial[] = { "initiator", "user", "secret-file", "target-user",
						"target-secret-file" };

	if (arguments_flag(arguments, "scratch-lun") && arguments_flag(arguments, "lun"))
		return usage_error(context, NULL, "--lun cannot be combined with --scratch-lun");
	if (arguments_flag(arguments, "portal"))
		return STATUS_DONE;
	if (!arguments_word(arguments, 0))
		return usage_error(context, "see `pathctl check target --help`",
				   "specify a target that is logged in, or --portal");
	if (arguments_flag(arguments, "sessions"))
		return usage_error(context, NULL, "--sessions requires --portal");
	for (size_t i = 0; i < ARRAY_SIZE(of_trial); i++)
		if (arguments_flag(arguments, of_trial[i]) &&
		    !arguments_flag(arguments, "scratch-lun"))
			return usage_error(context, NULL, "--%s requires --portal or --scratch-lun",
					   of_trial[i]);
	return STATUS_DONE;
}

static enum status run_checks(struct target_check *check, const char *target, long long lun,
			      bool scratch, struct json_object *report)
{
	enum status status;

	if (check->trial) {
		run_rows(check, NEEDS_PORTAL, NEEDS_PORTAL, report);
		if (check->worst == VERDICT_PROBLEM)
			return STATUS_DONE;
		target = text_of(check->login, "target");
		check_limit_time(check, READ_ONLY_MS, CALL_MS);
	}
	status = load(check, target, lun);
	if (status == STATUS_DONE)
		run_rows(check, NEEDS_SESSION, NEEDS_MAP, report);
	if (status == STATUS_DONE && scratch)
		run_scratch_rows(check, report);
	return status;
}

static void release(struct target_check *check)
{
	json_object_put(check->sessions);
	json_object_put(check->paths);
	json_object_put(check->login);
}

static enum status run(struct context *context, const struct arguments *arguments)
{
	const char *scratch = arguments_value(arguments, "scratch-lun");
	const char *number = scratch ? scratch : arguments_value(arguments, "lun");
	const bool is_trial = arguments_flag(arguments, "portal");
	const char *file = arguments_value(arguments, "report") ?: is_trial ? TRIAL_REPORT : NULL;
	cleanup(json_putp) struct json_object *report = NULL;
	cleanup(release) struct target_check check = { .context = context };
	enum status status = check_usage(context, arguments);
	long long lun = -1;

	if (status == STATUS_DONE && number)
		status = number_parse(context, "LUN", number, 0, SCSI_LUN_NUMBER_MAX, &lun);
	if (status == STATUS_DONE && scratch && geteuid() != 0)
		return report_error(context, "run the command as root",
				    "cannot verify that this host does not use the scratch LUN");
	if (status == STATUS_DONE)
		status = trial_read_options(&check, arguments);
	if (status == STATUS_DONE && is_trial)
		status = trial_start(&check, arguments, scratch ? lun : -1);
	if (status != STATUS_DONE)
		return status;
	check_limit_time(&check, READ_ONLY_MS, CALL_MS);
	report = new_report(&check);
	status = run_checks(&check, arguments_word(arguments, 0), lun, scratch, report);
	complete_report(&check, report);
	if (check.trial)
		trial_stop(&check, report);
	if (status == STATUS_DONE) {
		if (file)
			status = store_report(context, file, report);
		if (context->json)
			report_json(context, report);
		else
			print_verdict(&check, report, scratch, status == STATUS_DONE ? file : NULL);
	}
	return check.worst == VERDICT_PROBLEM ? STATUS_FAILED : status;
}

static const struct option_spec options[] = {
	{ "portal", "ADDRESS", "discover the target here, with a temporary daemon", true },
	{ "lun", "N", "check LUN N (default: the lowest attached LUN)", false },
	{ "scratch-lun", "N",
	  "check the empty LUN N, and write to it to test failover, fencing and the write drain",
	  false },
	{ "report", "FILE", "write a JSON report to FILE (with --portal: " TRIAL_REPORT ")",
	  false },
	{ "initiator", "NAME", "the initiator name, or host for open-iscsi's", false },
	{ "sessions", "N", "with --portal: sessions per portal", false },
	{ "user", "NAME", "CHAP user name (default: the initiator name)", false },
	{ "secret-file", "FILE", "file with the CHAP secret", false },
	{ "target-user", "NAME", "the target's user name (mutual CHAP)", false },
	{ "target-secret-file", "FILE", "file with the target's secret", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "target", "[TARGET]", 0, 1, "Check how well a target works with pathd",
	  "Checks the login parameters, portal groups, identifiers, ALUA, reservations, thin "
	  "provisioning and large PDUs of a target that is logged in, and prints a verdict for "
	  "each. The exit status is 1 if a verdict is `problem`. Without --scratch-lun, the "
	  "command changes nothing and takes less than 30 seconds after the login. The report "
	  "contains no secrets, but it does contain names and addresses.\n\n"
	  "With --portal, the command starts a temporary daemon and logs in itself, as "
	  "iqn.2026-12.org.pathd:trial. That works alongside iscsid and multipathd, and needs "
	  "root only for --scratch-lun. The tests of --scratch-lun always use temporary daemons. "
	  "--initiator and the CHAP options apply only to temporary daemons.",
	  options, run },
	{ 0 },
};

const struct noun noun_check = { "check", "Check the compatibility of a target", verbs };
