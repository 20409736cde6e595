/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * `pathctl doctor`: runs all checks of the host and prints the findings. Also works without the
 * daemon.
 */
#include <json-c/json.h>
#include <libgen.h>
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/utf8.h"

#include "pathctl/cli/context.h"
#include "pathctl/cli/wrap.h"
#include "doctor.h"
#include "lib/call.h"
#include "lib/json.h"
#include "lib/text.h"

static const char *const level_names[] = {
	[LEVEL_OK] = "ok",
	[LEVEL_NOTE] = "note",
	[LEVEL_WARNING] = "warning",
	[LEVEL_PROBLEM] = "problem",
};

static const struct check *const check_groups[] = {
	daemon_checks, kernel_checks,  conflict_checks, udev_checks, queue_checks,
	timer_checks,  network_checks, fstab_checks,    host_checks,
};

void add_finding(struct doctor *doctor, enum level level, const char *what, const char *hint,
		 const char *format, ...)
{
	struct json_object *finding = json_object_new_object();
	char why[600];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(why, sizeof(why), format, arguments);
	va_end(arguments);
	/* The text may quote files and sysfs attributes, whose content comes from other sources. */
	utf8_clean(why);
	json_add_text(finding, "level", level_names[level]);
	json_add_text(finding, "what", what);
	json_add_text(finding, "why", why);
	json_add_text(finding, "remedy", hint);
	json_object_array_add(doctor->findings, finding);
	if (level > doctor->worst)
		doctor->worst = level;
}

/* Prints "level: what: why: remedy". */
static void print_finding(const struct screen *screen, struct json_object *finding)
{
	static const char *const members[] = { "what", "why", "remedy" };

	fputs(text_of(finding, "level"), screen->out);
	for (size_t i = 0; i < ARRAY_SIZE(members); i++) {
		if (!has(finding, members[i]))
			continue;
		fputs(": ", screen->out);
		print_safe(screen->out, text_of(finding, members[i]), screen->utf8);
	}
	fputc('\n', screen->out);
}

/* Passed checks need @all. */
static void print(const struct screen *screen, struct json_object *findings, bool all)
{
	size_t passed = 0;

	for (size_t i = 0; i < json_object_array_length(findings); i++) {
		struct json_object *finding = json_object_array_get_idx(findings, i);
		const bool is_ok = strcmp(text_of(finding, "level"), level_names[LEVEL_OK]) == 0;

		passed += is_ok;
		if (!is_ok || all)
			print_lines(screen, finding, print_finding);
	}
	if (!all)
		fprintf(screen->out, "%zu check%s passed; `pathctl doctor --all` lists them\n",
			passed, passed == 1 ? "" : "s");
}

struct json_object *doctor_query(struct context *context, const char *method)
{
	cleanup(pathd_call_free) struct pathd_call call = { 0 };

	if (pathd_call_on(&call, &context->client, context->socket_path, method, NULL,
			  (int)context->timeout_s * 1000) < 0)
		context->error = -call.fault.code;
	return take(call.reply);
}

static void print_report(struct doctor *doctor, bool all)
{
	cleanup(json_putp) struct json_object *reply = NULL;

	if (!doctor->context->json) {
		print(&doctor->context->screen, doctor->findings, all);
		return;
	}
	reply = json_object_new_object();
	json_add_text(reply, "worst", level_names[doctor->worst]);
	json_object_object_add(reply, "findings", json_object_get(doctor->findings));
	report_json(doctor->context, reply);
}

/*
 * The daemon's run directory may differ from the one in pathd.conf, so derive it from the socket
 * path.
 */
static void detect_run_dir(struct doctor *doctor)
{
	char path[PATH_MAX];

	if (realpath(doctor->context->socket_path, path))
		snprintf(doctor->config->daemon.run_dir, sizeof(doctor->config->daemon.run_dir),
			 "%s", dirname(path));
}

static enum status run(struct context *context, const struct arguments *arguments)
{
	const char *root = arguments_value(arguments, "root");
	struct doctor doctor = {
		.context = context,
		.root = root ? root : "",
		.findings = json_object_new_array(),
	};

	if (!settings_load(&doctor)) {
		json_object_put(doctor.findings);
		return report_error(context, NULL, "out of memory");
	}
	conflict_detect(doctor.root, &doctor.conflict);
	doctor.status = doctor_query(context, "GetStatus");
	if (doctor.status && is_live_host(&doctor))
		detect_run_dir(&doctor);
	doctor.maps = doctor.status ? doctor_query(context, "ListMaps") : NULL;
	doctor.sessions = doctor.maps ? doctor_query(context, "ListSessions") : NULL;
	doctor.paths = doctor.sessions ? doctor_query(context, "ListPaths") : NULL;
	for (size_t i = 0; i < ARRAY_SIZE(check_groups); i++)
		for (const struct check *check = check_groups[i]; check->run; check++)
			check->run(&doctor);
	print_report(&doctor, arguments_flag(arguments, "all"));
	json_object_put(doctor.status);
	json_object_put(doctor.maps);
	json_object_put(doctor.sessions);
	json_object_put(doctor.paths);
	json_object_put(doctor.persistent);
	json_object_put(doctor.findings);
	config_free(doctor.config);
	return doctor.worst == LEVEL_PROBLEM ? STATUS_FAILED : STATUS_DONE;
}

static const struct option_spec options[] = {
	{ "all", NULL, "also print the checks that have passed, as --json always does", false },
	{ "root", "DIR", "check the system whose root directory is DIR", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "", "", 0, 0, "Check this host for configuration problems",
	  "Checks the daemon, kernel features, conflicts with iscsid and multipathd, udev "
	  "rules, I/O "
	  "queueing, timeouts, the network, /etc/fstab, resource limits, permissions and directories. "
	  "Each finding has "
	  "the form LEVEL: SUBJECT: FINDING: HINT, where LEVEL is `ok`, `note`, `warning` or "
	  "`problem`. "
	  "The exit status is 1 if a problem is found. Works without the daemon and changes "
	  "nothing.",
	  options, run },
	{ 0 },
};

const struct noun noun_doctor = { "doctor", "Check this host for configuration problems", verbs };
