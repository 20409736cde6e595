/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `pathctl check target`: selects the LUN, runs the checks, and prints and stores the report. */
#include <errno.h>
#include <json-c/json.h>
#include <signal.h>
#include <stdarg.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/utf8.h"

#include "check.h"
#include "lib/json.h"
#include "lib/text.h"
#include "pathctl/context.h"

#define READ_ONLY_MS 25000 /* all read-only checks together */
#define CALL_MS 10000      /* so that one unresponsive path leaves time for the other checks */

static const char *const verdict_names[] = {
	[VERDICT_OK] = "ok",           [VERDICT_SKIPPED] = "skipped", [VERDICT_NOTE] = "note",
	[VERDICT_WARNING] = "warning", [VERDICT_PROBLEM] = "problem",
};

enum requirement { NEEDS_SESSION, NEEDS_PATH, NEEDS_MAP, NEEDS_SCRATCH_LUN };

/* A check can use what earlier checks have stored in check->lun. */
static const struct check_row {
	const char *name;
	enum requirement needs;
	void (*run)(struct target_check *check);
} rows[] = {
	{ "login", NEEDS_SESSION, check_login },
	{ "portal-groups", NEEDS_SESSION, check_portal_groups },
	{ "identity", NEEDS_PATH, check_identity },
	{ "alua", NEEDS_MAP, check_alua },
	{ "reservations", NEEDS_MAP, check_reservations },
	{ "thin-provisioning", NEEDS_PATH, check_thin_provisioning },
	{ "large-pdus", NEEDS_SESSION, check_large_pdus },
	{ "failover", NEEDS_SCRATCH_LUN, check_failover },
	{ "fencing", NEEDS_SCRATCH_LUN, check_fencing },
};

/* Only these members are copied to the report, so that it never contains user names or secrets. */
static const char *const session_members[] = {
	"id",   "portal", "address", "redirected", "tag",          "portal_set", "state",
	"auth", "ipsec",  "agreed",  "drops",      "skipped_luns", NULL,
};
static const char *const path_members[] = {
	"name", "lun", "state", "reason", "holds", "access_name", "target_port_group", NULL,
};

void conclude(struct target_check *check, enum verdict verdict, const char *result,
	      const char *hint, const char *format, ...)
{
	char text[600];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	utf8_clean(text);
	json_add_text(check->entry, "verdict", verdict_names[verdict]);
	json_add_text(check->entry, "result", result);
	json_add_text(check->entry, "text", text);
	json_object_object_del(check->entry, "hint");
	json_add_text(check->entry, "hint", hint);
	check->worst = MAX_OF(check->worst, verdict);
}

void conclude_error(struct target_check *check, const char *action)
{
	conclude(check, VERDICT_PROBLEM, "error", NULL, "cannot %s: %s", action, check->error);
}

/* An interrupted check would leave its data and keys on the LUN, so delay these signals. */
static void run_uninterrupted(struct target_check *check, const struct check_row *row)
{
	sigset_t signals, before;

	sigemptyset(&signals);
	sigaddset(&signals, SIGHUP);
	sigaddset(&signals, SIGINT);
	sigaddset(&signals, SIGTERM);
	sigprocmask(SIG_BLOCK, &signals, &before);
	row->run(check);
	sigprocmask(SIG_SETMASK, &before, NULL);
}

static void run_row(struct target_check *check, const struct check_row *row)
{
	struct json_object *path = check_best_path(check);

	if (row->needs >= NEEDS_PATH && !path)
		conclude(check, VERDICT_SKIPPED, "no-lun", "attach a LUN with `pathctl lun attach`",
			 "the target has no attached LUN");
	else if (row->needs >= NEEDS_MAP && !*text_of(path, "map"))
		conclude(check, VERDICT_SKIPPED, "no-map", "see `pathctl status`",
			 "the LUN has no map");
	else if (row->needs >= NEEDS_MAP && !check->lun.identity.wwid[0])
		conclude(check, VERDICT_SKIPPED, "not-identified", NULL,
			 "the LUN could not be identified");
	else if (row->needs == NEEDS_SCRATCH_LUN)
		run_uninterrupted(check, row);
	else
		row->run(check);
}

static void print_entry(const struct screen *screen, struct json_object *entry)
{
	fprintf(screen->out, "%-8s %-18s ", text_of(entry, "verdict"), text_of(entry, "name"));
	print_safe(screen->out, text_of(entry, "text"), screen->utf8);
	if (has(entry, "hint"))
		fprintf(screen->out, "\n%28shint: %s", "", text_of(entry, "hint"));
	fputc('\n', screen->out);
	fflush(screen->out);
}

static struct json_object *run_rows(struct target_check *check, bool scratch)
{
	struct json_object *entries = json_object_new_array();

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		if (rows[i].needs == NEEDS_SCRATCH_LUN && !scratch)
			continue;
		check->entry = json_object_new_object();
		json_object_array_add(entries, check->entry);
		json_add_text(check->entry, "name", rows[i].name);
		run_row(check, &rows[i]);
		if (!check->context->json)
			print_entry(&check->context->screen, check->entry);
	}
	return entries;
}

static struct json_object *copy_members(struct json_object *objects, const char *const *members)
{
	struct json_object *copies = json_object_new_array(), *object;

	for (size_t i = 0; (object = json_object_array_get_idx(objects, i)); i++) {
		struct json_object *copy = json_object_new_object();

		for (const char *const *name = members; *name; name++)
			if (has(object, *name))
				json_object_object_add(copy, *name,
						       json_object_get(member_of(object, *name)));
		json_object_array_add(copies, copy);
	}
	return copies;
}

static struct json_object *build_report(struct target_check *check, const char *target,
					bool scratch)
{
	cleanup(json_putp) struct json_object *version = check_call(check, "GetVersion", NULL);
	struct json_object *entries = run_rows(check, scratch);
	struct json_object *report = json_object_new_object();

	json_add_text(report, "version", text_of(version, "version"));
	json_add_text(report, "plane", text_of(version, "plane"));
	json_add_text(report, "target", target);
	json_add_text(report, "vendor", check->lun.product.vendor);
	json_add_text(report, "product", check->lun.product.product);
	json_add_text(report, "revision", check->lun.product.revision);
	json_add_text(report, "worst", verdict_names[check->worst]);
	json_object_object_add(report, "checks", entries);
	json_object_object_add(report, "sessions", copy_members(check->sessions, session_members));
	json_object_object_add(report, "paths", copy_members(check->paths, path_members));
	return report;
}

static enum status store_report(struct context *context, const char *name,
				struct json_object *report)
{
	FILE *file = fopen(name, "we");

	if (file) {
		bool failed;

		print_json(file, report);
		failed = ferror(file);
		if (fclose(file) == 0 && !failed)
			return STATUS_DONE;
	}
	return report_error(context, NULL, "cannot write the report to %s: %s", name,
			    strerror(errno));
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

static const char *target_of(const struct target_check *check)
{
	return text_of(json_object_array_get_idx(check->sessions, 0), "target");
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
	if (lun >= 0 && !check_path(check, 0))
		return report_error(context, "see `pathctl path list`",
				    "cannot check LUN %lld of target %s: it has no path", lun,
				    target);
	return STATUS_DONE;
}

static enum status run(struct context *context, const struct arguments *arguments)
{
	const char *scratch = arguments_value(arguments, "scratch-lun");
	const char *number = scratch ? scratch : arguments_value(arguments, "lun");
	const char *file = arguments_value(arguments, "report");
	struct target_check check = { .context = context };
	long long lun = -1;
	enum status status;

	if (scratch && arguments_value(arguments, "lun"))
		return usage_error(context, NULL, "--lun cannot be combined with --scratch-lun");
	if (number &&
	    number_parse(context, "LUN", number, 0, SCSI_LUN_NUMBER_MAX, &lun) != STATUS_DONE)
		return STATUS_USAGE;
	check_limit_time(&check, READ_ONLY_MS, CALL_MS);
	status = load(&check, arguments_word(arguments, 0), lun);
	if (status == STATUS_DONE) {
		cleanup(json_putp) struct json_object *report =
			build_report(&check, target_of(&check), scratch);

		if (context->json)
			report_json(context, report);
		if (file)
			status = store_report(context, file, report);
	}
	json_object_put(check.sessions);
	json_object_put(check.paths);
	return check.worst == VERDICT_PROBLEM ? STATUS_FAILED : status;
}

static const struct option_spec options[] = {
	{ "lun", "N", "check LUN N (default: the lowest attached LUN)", false },
	{ "scratch-lun", "N",
	  "check the empty LUN N, and also test failover and fencing by writing to it", false },
	{ "report", "FILE", "write a JSON report for a bug report to FILE", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "target", "TARGET", 1, 1, "Check how well a target works with pathd",
	  "Checks the login parameters, portal groups, identifiers, ALUA, reservations, thin "
	  "provisioning and large PDUs of a target that is logged in, and prints a verdict for "
	  "each. The exit status is 1 if a verdict is `problem`. Without --scratch-lun, the "
	  "command changes nothing and takes less than 30 seconds. The report contains no "
	  "secrets, but it does contain names and addresses.",
	  options, run },
	{ 0 },
};

const struct noun noun_check = { "check", "Check the compatibility of a target", verbs };
