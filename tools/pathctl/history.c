/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `pathctl history`: lists the incidents. */
#include <json-c/json.h>
#include <string.h>
#include <time.h>

#include "pathctl/cli/context.h"
#include "pathctl/cli/wrap.h"
#include "lib/json.h"
#include "lib/text.h"

#define SINCE_MAX_S (100000 * 3600ULL)

static struct tm local_time(int64_t time_us)
{
	const time_t seconds = (time_t)(time_us / 1000000);
	struct tm local = { 0 };

	localtime_r(&seconds, &local);
	return local;
}

/* Omits the parts of the date that equal those of @known. */
static void print_time(FILE *out, const struct tm *time, const struct tm *known, bool with_day)
{
	char text[32];

	if (time->tm_year != known->tm_year)
		strftime(text, sizeof(text), "%Y %b %d %H:%M:%S", time);
	else if (with_day || time->tm_yday != known->tm_yday)
		strftime(text, sizeof(text), "%b %d %H:%M:%S", time);
	else
		strftime(text, sizeof(text), "%H:%M:%S", time);
	fputs(text, out);
}

/* @problem is an Incident or an IncidentProblem. */
static void print_problem(const struct screen *screen, struct json_object *problem)
{
	const struct tm now = local_time((int64_t)screen->now_us);
	const struct tm start = local_time(number_of(problem, "start_us"));
	const struct tm end = local_time(number_of(problem, "end_us"));

	print_time(screen->out, &start, &now, true);
	fputc('-', screen->out);
	if (has(problem, "end_us"))
		print_time(screen->out, &end, &start, false);
	else
		fputs("now", screen->out);
	fputs(flag_of(problem, "end_unknown") ? " or later  " : "  ", screen->out);
	print_safe(screen->out, text_of(problem, "what"), screen->utf8);
	fputs(": ", screen->out);
	print_safe(screen->out, text_of(problem, "reason"), screen->utf8);
	/* The reason of a flapping link has its own count. */
	if (number_of(problem, "occurrences") > 1 &&
	    strcmp(text_of(problem, "cause"), "carrier-flapping") != 0)
		fprintf(screen->out, " (%lld times)", (long long)number_of(problem, "occurrences"));
	fputc('\n', screen->out);
}

/* If there are several lines, each has its own period, and the first one is the heading. */
static void print_problems(const struct screen *screen, struct json_object *incident)
{
	size_t lines = 0, printed = 0;

	for (size_t i = 0; i < length_of(incident, "problems"); i++)
		lines += !flag_of(element_of(incident, "problems", i), "transient");
	if (lines <= 1) {
		print_problem(screen, incident);
		return;
	}
	for (size_t i = 0; i < length_of(incident, "problems"); i++) {
		struct json_object *problem = element_of(incident, "problems", i);

		if (flag_of(problem, "transient"))
			continue;
		if (printed++ > 0)
			fputs("  ", screen->out);
		print_problem(screen, problem);
	}
}

static void print_volumes(const struct screen *screen, struct json_object *incident)
{
	const long long count = number_of(incident, "volume_count");

	if (count == 1)
		print_safe(screen->out, text_of(element_of(incident, "volumes", 0), "name"),
			   screen->utf8);
	else
		fprintf(screen->out, "%lld volumes", count);
	if (has(incident, "paths"))
		fprintf(screen->out, " had %s%lld of %lld paths", count > 1 ? "as few as " : "",
			(long long)number_of(incident, "paths_usable"),
			(long long)number_of(incident, "paths"));
	else
		fprintf(screen->out, " %s affected", count == 1 ? "was" : "were");
}

static void print_io(const struct screen *screen, struct json_object *incident)
{
	const long long errors = number_of(incident, "errors");
	const char *io = text_of(incident, "io");
	char wait[32];

	if (has(incident, "longest_wait_ms")) {
		format_duration(number_of(incident, "longest_wait_ms") * 1000, wait, sizeof(wait));
		fprintf(screen->out, "; I/O waited up to about %s (", wait);
		print_safe(screen->out, text_of(incident, "waited_on"), screen->utf8);
		fputs(flag_of(incident, "has_plain_disks") ? "; plain disks may have waited longer)"
							   : ")",
		      screen->out);
	} else if (strcmp(io, "stalled") == 0) {
		fputs("; any I/O had to wait", screen->out);
	}
	if (errors > 0)
		fprintf(screen->out, "; at least %lld %s failed", errors,
			errors == 1 ? "request" : "requests");
	else if (strcmp(io, "fails") == 0)
		fputs("; I/O was failing", screen->out);
	else if (has(incident, "errors"))
		fputs("; no I/O error was seen", screen->out);
}

static void print_incident(const struct screen *screen, struct json_object *incident)
{
	print_problems(screen, incident);
	if (number_of(incident, "volume_count") == 0)
		return;
	fputs("  ", screen->out);
	print_volumes(screen, incident);
	print_io(screen, incident);
	if (flag_of(incident, "unconfirmed_resend"))
		fputs("; writes may have been resent without confirmation", screen->out);
	fputc('\n', screen->out);
}

static void print_history(const struct screen *screen, struct json_object *reply)
{
	if (length_of(reply, "incidents") == 0)
		fputs("no incidents\n", screen->out);
	for (size_t i = 0; i < length_of(reply, "incidents"); i++)
		print_lines(screen, element_of(reply, "incidents", i), print_incident);
}

static enum status run(struct context *context, const struct arguments *arguments)
{
	const char *since = arguments_value(arguments, "since");
	struct json_object *parameters;
	uint64_t seconds = 0;

	if (since &&
	    !quantity_parse(since, (struct quantity_range){ QUANTITY_S, 1, SINCE_MAX_S }, &seconds))
		return usage_error(context, "use a duration, such as 12h or 1d",
				   "invalid value for --since: '%s'", since);
	parameters = json_object_new_object();
	json_add_text(parameters, "volume", arguments_word(arguments, 0));
	if (since)
		json_add_number(parameters, "since_us",
				(int64_t)context->screen.now_us - (int64_t)seconds * 1000000);
	return show(context, "ListIncidents", parameters, print_history);
}

static const struct option_spec options[] = {
	{ "since", "TIME", "only incidents within this time, such as 12h or 7d", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "", "[VOLUME]", 0, 1, "List past and current problems and their effect",
	  "An incident is a problem of `pathctl status`, with the problems of the same volumes that "
	  "followed within a minute. The history survives a reboot.",
	  options, run },
	{ 0 },
};

const struct noun noun_history = { "history", "Show the incidents", verbs };
