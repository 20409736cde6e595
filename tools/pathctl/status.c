/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The subcommands status and reload. */
#include <json-c/json.h>
#include <string.h>

#include "base/cleanup.h"

#include "pathctl/cli/context.h"
#include "pathctl/cli/wrap.h"
#include "lib/json.h"
#include "status.h"
#include "lib/text.h"

#define CHECK_TIMEOUT_S 10

static void print_states(const struct screen *screen, long long all, long long ok,
			 long long no_path, long long failing)
{
	fprintf(screen->out, ", %lld ok, %lld degraded, ", ok, all - ok - no_path - failing);
	if (failing > 0)
		fprintf(screen->out, "%lld failing, ", failing);
	fprintf(screen->out, "%lld without a path", no_path);
}

static void print_disks(const struct screen *screen, struct json_object *reply)
{
	struct json_object *counts = member_of(reply, "counts");
	const long long disks = number_of(counts, "disks");

	if (disks > 0) {
		fprintf(screen->out, "disks     %lld without a map", disks);
		print_states(screen, disks, number_of(counts, "disks_ok"),
			     number_of(counts, "disks_no_path"),
			     number_of(counts, "disks_failing"));
		fputc('\n', screen->out);
	}
	if (has(reply, "disk_timeout_s"))
		fprintf(screen->out,
			"          their I/O fails after %lld s without a path; to wait longer in future outages, run\n"
			"          `pathctl login TARGET --recovery-timeout TIME`\n",
			(long long)number_of(reply, "disk_timeout_s"));
}

static void print_counts(const struct screen *screen, struct json_object *reply)
{
	struct json_object *counts = member_of(reply, "counts");
	const long long maps = number_of(counts, "maps");

	fprintf(screen->out, "portals   %lld\n", (long long)number_of(counts, "portals"));
	if (number_of(counts, "ipsec_portals") > 0)
		fprintf(screen->out, "ipsec     required for %lld %s\n",
			(long long)number_of(counts, "ipsec_portals"),
			number_of(counts, "ipsec_portals") == 1 ? "portal" : "portals");
	fprintf(screen->out, "targets   %lld, %lld persistent logins\n",
		(long long)number_of(counts, "targets"),
		(long long)number_of(counts, "persistent"));
	fprintf(screen->out, "sessions  %lld, %lld up\n", (long long)number_of(counts, "sessions"),
		(long long)number_of(counts, "sessions_up"));
	fprintf(screen->out, "paths     %lld, %lld usable\n", (long long)number_of(counts, "paths"),
		(long long)number_of(counts, "paths_usable"));
	fprintf(screen->out, "maps      %lld", maps);
	print_states(screen, maps, number_of(counts, "maps_ok"), number_of(counts, "maps_no_path"),
		     number_of(counts, "maps_failing"));
	if (number_of(counts, "maps_absent") > 0)
		fprintf(screen->out, "; %lld unavailable",
			(long long)number_of(counts, "maps_absent"));
	fputc('\n', screen->out);
	print_disks(screen, reply);
	fprintf(screen->out, "clients   %lld\n", (long long)number_of(counts, "clients"));
}

/* Prints @before, the time at which the problem began, and @after, if that time is known. */
static void print_since(const struct screen *screen, struct json_object *problem,
			const char *before, const char *after)
{
	const int64_t since_us = number_of(problem, "since_us");
	const bool today = (int64_t)screen->now_us - since_us < 12 * 3600 * 1000000LL;
	char when[32];

	if (since_us == 0)
		return;
	format_time(since_us, when, sizeof(when)); /* 2026-11-23 05:44:01.123 */
	fprintf(screen->out, "%s%.*s%s", before, today ? 8 : 16, today ? when + 11 : when, after);
}

/* Prints @before and a text member of @problem, unless that is empty. */
static void print_member(const struct screen *screen, const char *before,
			 struct json_object *problem, const char *member)
{
	if (!*text_of(problem, member))
		return;
	fputs(before, screen->out);
	print_safe(screen->out, text_of(problem, member), screen->utf8);
}

static void print_problem(const struct screen *screen, struct json_object *problem,
			  const char *before_impact)
{
	print_member(screen, "", problem, "what");
	print_member(screen, ": ", problem, "reason");
	print_since(screen, problem, " (since ", ")");
	print_member(screen, before_impact, problem, "impact");
}

static void print_problems(const struct screen *screen, struct json_object *reply, bool manual)
{
	bool any = false;

	for (size_t i = 0; i < length_of(reply, "problems"); i++) {
		struct json_object *problem = element_of(reply, "problems", i);

		if (flag_of(problem, "manual") != manual)
			continue;
		if (manual && !any)
			fputs("waiting for an administrator:\n", screen->out);
		any = true;
		print_problem(screen, problem, "\n  ");
		print_member(screen, "\n  hint: ", problem, "hint");
		fputc('\n', screen->out);
	}
	if (any)
		fputc('\n', screen->out);
}

static void print_slow_failover(const struct screen *screen, struct json_object *reply)
{
	const size_t count = length_of(reply, "slow_failover");

	if (count == 0)
		return;
	fputs("slow failover\n", screen->out);
	for (size_t i = 0; i < count; i++) {
		struct json_object *entry = element_of(reply, "slow_failover", i);

		fprintf(screen->out, "  session %lld: ", (long long)number_of(entry, "session"));
		print_safe(screen->out, text_of(entry, "disk"), screen->utf8);
		fputs(" is in use without a map, so I/O in flight on the session's maps ",
		      screen->out);
		if (has(entry, "timeout_s"))
			fprintf(screen->out, "waits up to %lld s before it fails over\n",
				(long long)number_of(entry, "timeout_s"));
		else
			fputs("waits until the session recovers\n", screen->out);
	}
	fputs("    hint: use such a LUN through a map, or move it to a separate target\n",
	      screen->out);
}

static void print_unconfirmed_writes(const struct screen *screen, struct json_object *reply)
{
	const size_t count = length_of(reply, "unconfirmed_writes");

	if (count == 0)
		return;
	fputs("unconfirmed writes (in flight on a failed session; write-drain-timeout expired)\n",
	      screen->out);
	for (size_t i = 0; i < count; i++) {
		struct json_object *entry = element_of(reply, "unconfirmed_writes", i);

		fprintf(screen->out, "  map %s: writes were resent", text_of(entry, "map"));
		print_since(screen, entry, " at ", "");
		fputs("; the originals may have overwritten newer data\n", screen->out);
	}
	fputs("    hint: if the target logged stalled commands at that time, verify the data; then "
	      "run `pathctl acknowledge MAP`\n",
	      screen->out);
}

static void print_status(const struct screen *screen, struct json_object *reply)
{
	const bool manual_first = flag_of(element_of(reply, "problems", 0), "manual");
	const long long omitted = number_of(reply, "omitted_problems");
	char uptime[32];

	print_problems(screen, reply, manual_first);
	print_problems(screen, reply, !manual_first);
	if (omitted > 0)
		fprintf(screen->out, "%lld more %s not listed\n\n", omitted,
			omitted == 1 ? "problem is" : "problems are");
	format_duration((int64_t)screen->now_us - number_of(reply, "started_us"), uptime,
			sizeof(uptime));
	fprintf(screen->out, "pathd %s  %s\n", text_of(reply, "version"), text_of(reply, "state"));
	fprintf(screen->out, "daemon    %s data plane", text_of(reply, "plane"));
	if (*text_of(reply, "plane_reason")) {
		fputs(" (", screen->out);
		print_safe(screen->out, text_of(reply, "plane_reason"), screen->utf8);
		fputc(')', screen->out);
	}
	fprintf(screen->out, ", pid %lld, up %s\n", (long long)number_of(reply, "pid"), uptime);
	fprintf(screen->out, "node      %s\n", text_of(reply, "node"));
	print_counts(screen, reply);
	print_slow_failover(screen, reply);
	print_unconfirmed_writes(screen, reply);
}

void status_print(const struct screen *screen, struct json_object *reply)
{
	print_lines(screen, reply, print_status);
}

/* ---- for monitoring ---- */

/*
 * Monitoring systems expect performance data after a '|', so replace any '|' in the text, which may
 * come from a target.
 */
static void print_main_problem(const struct screen *screen, struct json_object *reply)
{
	cleanup(freep) char *text = NULL;
	size_t size = 0;
	struct screen line = *screen;

	line.out = open_memstream(&text, &size);
	if (!line.out)
		return;
	print_problem(&line, element_of(reply, "problems", 0), "; ");
	fclose(line.out);
	for (size_t i = 0; i < size; i++)
		fputc(text[i] == '|' ? '/' : text[i], screen->out);
}

static void print_check(const struct screen *screen, struct json_object *reply)
{
	struct json_object *counts = member_of(reply, "counts");
	const long long maps = number_of(counts, "maps");
	const long long maps_absent = number_of(counts, "maps_absent");
	const long long disks = number_of(counts, "disks");
	const long long paths = number_of(counts, "paths");
	const long long paths_usable = number_of(counts, "paths_usable");
	const size_t omitted = (size_t)number_of(reply, "omitted_problems");
	const size_t problems = length_of(reply, "problems") + omitted;

	fprintf(screen->out, "pathd %s: ", text_of(reply, "state"));
	if (problems == 0) {
		fprintf(screen->out, "%lld maps, ", maps);
		if (disks > 0)
			fprintf(screen->out, "%lld plain disks, ", disks);
		fprintf(screen->out, "%lld of %lld paths usable", paths_usable, paths);
	} else {
		print_main_problem(screen, reply);
	}
	if (problems > 1)
		fprintf(screen->out, "; %zu more", problems - 1);
	fprintf(screen->out, " | maps_ok=%lld;;;0;%lld paths_usable=%lld;;;0;%lld\n",
		(long long)number_of(counts, "maps_ok"), maps + maps_absent, paths_usable, paths);
}

static enum status run_check(struct context *context, const struct arguments *arguments)
{
	struct json_object *reply = NULL;
	enum status status;

	/* Time out before the monitoring system does, or it would not get the reason. */
	if (!arguments_value(arguments, "timeout"))
		context->timeout_s = CHECK_TIMEOUT_S;
	status = call_method(context, "GetStatus", NULL, &reply);
	if (status != STATUS_DONE)
		return status;
	if (context->json)
		report_json(context, reply);
	else
		print_check(&context->screen, reply);
	if (strcmp(text_of(reply, "state"), "ok") == 0)
		status = STATUS_CHECK_OK;
	else if (strcmp(text_of(reply, "state"), "degraded") == 0)
		status = STATUS_CHECK_DEGRADED;
	else
		status = STATUS_CHECK_FAILED;
	json_object_put(reply);
	return status;
}

static enum status run_status(struct context *context, const struct arguments *arguments)
{
	if (arguments_flag(arguments, "check"))
		return run_check(context, arguments);
	return show(context, "GetStatus", NULL, status_print);
}

static const struct option_spec status_options[] = {
	{ "check", NULL,
	  "print one line for monitoring; exit status 0 ok, 1 degraded, 2 failed, 3 unknown",
	  false },
	{ 0 },
};

static enum status run_reload(struct context *context, const struct arguments *arguments)
{
	const bool dry_run = arguments_flag(arguments, "dry-run");
	const char *unchanged = dry_run ? "nothing would change" : "nothing changed";
	cleanup(json_putp) struct json_object *reply = NULL;
	enum status status = call_method(context, dry_run ? "PreviewReload" : "Reload", NULL,
					 &reply);

	if (status != STATUS_DONE)
		return status;
	if (has(reply, "needs_restart") && !context->json)
		fprintf(context->screen.out, "restart pathd to apply the change of %s\n",
			text_of(reply, "needs_restart"));
	status = report_results(context, reply, "changes",
				has(reply, "needs_restart") ? NULL : unchanged);
	report_warnings(context, reply);
	return status;
}

static const struct option_spec reload_options[] = {
	{ "dry-run", NULL, "only print what would change", false },
	{ 0 },
};

static const struct verb status_verbs[] = {
	{ "", "", 0, 0, "Show the overall state and any problems", NULL, status_options,
	  run_status },
	{ 0 },
};

static const struct verb reload_verbs[] = {
	{ "", "", 0, 0, "Reload and apply the configuration files",
	  "Updates portals, logins and maps to match the files. If a file is invalid, nothing "
	  "changes.",
	  reload_options, run_reload },
	{ 0 },
};

const struct noun noun_status = { "status", "Show the state of pathd", status_verbs };
const struct noun noun_reload = { "reload", "Reload the configuration", reload_verbs };
