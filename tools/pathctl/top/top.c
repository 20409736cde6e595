/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The subcommand top. It polls instead of subscribing to events, so that its queries do not arrive
 * exactly when the daemon handles a failover.
 */
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "lib/json.h"
#include "lib/varlink-client.h"
#include "pathctl/cli/context.h"
#include "plain.h"
#include "terminal.h"
#include "view.h"

#define SECOND_US 1000000U
#define INTERVAL_MAX_S 3600
#define PATHS_PER_SECOND 400U    /* the default interval limits the daemon's work to this */
#define STATUS_PERIOD_US 500000U /* GetStatus is cheap, and shows that a state has changed */
#define LIVE_TIMEOUT_S 5         /* a frozen screen must not look like a healthy system */
#define MOUNT_SAMPLES 5 /* the mount table can be long, so only one in this many samples reads it */

struct top {
	struct context *context;
	const char *map;      /* NULL: all */
	long long interval_s; /* 0: depends on the number of paths */
	long long count;      /* 0: unlimited */
	struct top_view view;
	struct top_sample sample;
	bool full_screen;
	unsigned int samples;
	/* Only for the full-screen output: */
	char *error;      /* why there is no sample */
	uint64_t poll_us; /* when the next query is due */
	bool shows_help;
};

static uint64_t clock_us(clockid_t clock)
{
	struct timespec now;

	clock_gettime(clock, &now);
	return (uint64_t)now.tv_sec * SECOND_US + (uint64_t)now.tv_nsec / 1000;
}

/* ---- samples ---- */

static uint64_t next_sample_us(const struct top *top)
{
	const uint64_t automatic_us = top->sample.path_count * SECOND_US / PATHS_PER_SECOND;

	if (top->interval_s > 0)
		return top->sample.time_us + (uint64_t)top->interval_s * SECOND_US;
	/* The first sample has no rates, so the second follows soon. */
	return top->sample.time_us +
	       (top->sample.elapsed_us > 0 ? MAX_OF(automatic_us, SECOND_US) : SECOND_US);
}

static enum status query_lists(const struct top *top, struct top_sample *sample)
{
	struct json_object *parameters, *maps;
	enum status status;

	if (!top->map) {
		status = call_method(top->context, "ListMaps", NULL, &sample->map_list);
		sample->time_us = clock_us(CLOCK_MONOTONIC);
		return status != STATUS_DONE
			       ? status
			       : call_method(top->context, "ListPaths", NULL, &sample->path_list);
	}
	parameters = json_object_new_object();
	json_add_text(parameters, "map", top->map);
	sample->time_us = clock_us(CLOCK_MONOTONIC);
	if (number_of(member_of(sample->status, "counts"), "disks") > 0) {
		status = call_method(top->context, "ListPaths", json_object_get(parameters),
				     &sample->path_list);
		if (status != STATUS_DONE ||
		    has(element_of(sample->path_list, "paths", 0), "disk_state")) {
			json_object_put(parameters);
			return status;
		}
		json_object_put(take(sample->path_list));
	}
	status = call_method(top->context, "GetMap", parameters, &sample->path_list);
	maps = json_object_new_array();
	json_object_array_add(maps, json_object_get(member_of(sample->path_list, "map")));
	sample->map_list = json_object_new_object();
	json_object_object_add(sample->map_list, "maps", maps);
	return status;
}

static bool has_cluster_disk(const struct top_sample *sample)
{
	for (size_t i = 0; i < length_of(sample->map_list, "maps"); i++)
		if (strcmp(text_of(element_of(sample->map_list, "maps", i), "key_mode"),
			   "cluster") == 0)
			return true;
	return false;
}

static enum status query_list(const struct top *top, const char *method, const char *parameter,
			      struct json_object **reply)
{
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, parameter, top->map);
	return call_method(top->context, method, parameters, reply);
}

/* Queries the mount points and the reservation states, if there can be any. */
static enum status query_details(struct top *top, struct top_sample *sample)
{
	const bool has_devices = strcmp(text_of(sample->status, "plane"), "kernel") == 0;
	enum status status = STATUS_DONE;

	if (top->samples++ % MOUNT_SAMPLES != 0 && top->sample.volume_list)
		sample->volume_list = json_object_get(top->sample.volume_list);
	else if (has_devices)
		status = query_list(top, "ListVolumes", "volume", &sample->volume_list);
	if (status == STATUS_DONE && has_cluster_disk(sample))
		status = query_list(top, "ListReservations", "map", &sample->reservation_list);
	return status;
}

/* The status is queried first, so that is_outdated() detects a change between the queries. */
static enum status take_sample(struct top *top)
{
	struct top_sample sample = { 0 };
	enum status status = call_method(top->context, "GetStatus", NULL, &sample.status);

	if (status == STATUS_DONE)
		status = query_lists(top, &sample);
	if (status == STATUS_DONE && top->context->screen.width > 0 && !top->context->json)
		status = query_details(top, &sample);
	if (status != STATUS_DONE) {
		top_sample_free(&sample);
		return status;
	}
	top_sample_build(&sample, &top->sample);
	top_sample_free(&top->sample);
	top->sample = sample;
	top->context->screen.now_us = clock_us(CLOCK_REALTIME);
	return STATUS_DONE;
}

/* Events are not a criterion, because a flood of them would cause a flood of samples. */
static bool is_outdated(const struct top_sample *sample, struct json_object *status)
{
	static const char *const counts[] = { "paths",        "paths_usable", "maps",
					      "maps_ok",      "maps_failing", "disks_no_path",
					      "disks_failing" };

	for (size_t i = 0; i < ARRAY_SIZE(counts); i++)
		if (number_of(member_of(status, "counts"), counts[i]) !=
		    number_of(member_of(sample->status, "counts"), counts[i]))
			return true;
	return length_of(status, "problems") != length_of(sample->status, "problems");
}

/* ---- plain output ---- */

static enum status run_plain(struct top *top)
{
	const struct screen *screen = &top->context->screen;

	for (long long printed = 0; top->count == 0 || printed < top->count; printed++) {
		const uint64_t due_us = next_sample_us(top);
		const struct timespec due = { (time_t)(due_us / SECOND_US),
					      (long)(due_us % SECOND_US) * 1000 };
		enum status status;

		clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &due, NULL);
		status = take_sample(top);
		if (status != STATUS_DONE)
			return status;
		top_sample_sort(&top->sample, top->view.sort, false);
		if (top->context->json)
			top_print_json(screen, &top->sample);
		else if (screen->width > 0)
			top_view_print(screen, &top->sample);
		else
			top_print_table(screen, &top->sample);
		if (fflush(screen->out) != 0)
			return STATUS_FAILED;
	}
	return STATUS_DONE;
}

/* ---- full-screen output ---- */

static void schedule_poll(struct top *top)
{
	const uint64_t poll_us = clock_us(CLOCK_MONOTONIC) + STATUS_PERIOD_US;

	/* Skip a poll that a sample would follow immediately. */
	top->poll_us = top->sample.status && next_sample_us(top) < poll_us + STATUS_PERIOD_US / 4
			       ? next_sample_us(top)
			       : poll_us;
}

/* Takes a sample if one is due or a state has changed. Returns true if the screen must change. */
static bool poll_daemon(struct top *top)
{
	struct context *context = top->context;
	FILE *const errors = context->errors;
	bool due = !top->sample.status || clock_us(CLOCK_MONOTONIC) >= next_sample_us(top);
	struct json_object *reply = NULL;
	enum status status = STATUS_DONE;
	size_t size;

	free(take(top->error));
	context->errors = open_memstream(&top->error, &size);
	if (!context->errors)
		abort();
	if (!due) {
		status = call_method(context, "GetStatus", NULL, &reply);
		due = status == STATUS_DONE && is_outdated(&top->sample, reply);
		json_object_put(reply);
	}
	if (due)
		status = take_sample(top);
	fclose(context->errors);
	context->errors = errors;
	if (status != STATUS_DONE) {
		/* A late reply must not be mistaken for the reply to the next call. */
		client_close(take(context->client));
		top_sample_free(&top->sample);
	}
	schedule_poll(top);
	return due || status != STATUS_DONE;
}

/* Writes the screen at once, so that it does not flicker. */
static bool draw(struct top *top)
{
	struct screen screen = top->context->screen;
	cleanup(freep) char *frame = NULL;
	size_t size;

	screen.out = open_memstream(&frame, &size);
	if (!screen.out)
		abort();
	terminal_get_size(&top->view.width, &top->view.height);
	if (top->shows_help)
		top_view_draw_text(&top->view, &screen, top_view_help, "Press any key to return");
	else if (top->sample.status)
		top_view_draw(&top->view, &screen, &top->sample);
	else
		top_view_draw_text(&top->view, &screen, top->error, "q quit  retrying");
	fclose(screen.out);
	return fwrite(frame, 1, size, top->context->screen.out) == size &&
	       fflush(top->context->screen.out) == 0;
}

/* Returns false if the key quits. */
static bool on_key(struct top *top, int key)
{
	if (top->shows_help)
		top->shows_help = false;
	else if (top->view.edits_filter && top->sample.status)
		top_view_edit_filter(&top->view, key);
	else if (key == 'q')
		return false;
	else if (key == '?' || key == 'h')
		top->shows_help = true;
	else
		top_view_on_key(&top->view, key);
	return true;
}

static enum status run_full_screen(struct top *top)
{
	bool changed = true;

	terminal_open();
	schedule_poll(top);
	while (!changed || draw(top)) {
		const uint64_t now_us = clock_us(CLOCK_MONOTONIC);
		const int key =
			now_us < top->poll_us
				? terminal_read_key((int)((top->poll_us - now_us) / 1000 + 1))
				: TERMINAL_TIMEOUT;

		if (key == TERMINAL_CLOSED)
			break;
		changed = key != TERMINAL_TIMEOUT || poll_daemon(top);
		if (key != TERMINAL_TIMEOUT && key != TERMINAL_REDRAW && !on_key(top, key))
			break;
	}
	terminal_close();
	return STATUS_DONE;
}

/* ---- the command ---- */

static enum status parse_options(struct top *top, const struct arguments *arguments)
{
	const struct quantity_range intervals = { QUANTITY_S, 1, INTERVAL_MAX_S };
	const char *interval = arguments_value(arguments, "interval");
	const char *count = arguments_value(arguments, "count");
	const char *sort = arguments_value(arguments, "sort");

	if (interval && argument_parse(top->context, "--interval", interval, intervals,
				       &top->interval_s) != STATUS_DONE)
		return STATUS_USAGE;
	if (count &&
	    number_parse(top->context, "--count", count, 1, INT32_MAX, &top->count) != STATUS_DONE)
		return STATUS_USAGE;
	while (sort && strcmp(sort, top_sort_names[top->view.sort]) != 0)
		if (++top->view.sort == TOP_SORT_COUNT)
			return usage_error(
				top->context,
				"allowed: name, iops, throughput, latency, in-flight, errors",
				"--sort %s: unknown column", sort);
	return STATUS_DONE;
}

static enum status run(struct context *context, const struct arguments *arguments)
{
	struct top top = { .context = context, .map = arguments_word(arguments, 0) };
	enum status status = parse_options(&top, arguments);

	top.full_screen = top.count == 0 && !context->json &&
			  fileno(context->screen.out) == STDOUT_FILENO && terminal_is_usable();
	context->streams = true;
	if (top.full_screen && !arguments_value(arguments, "timeout"))
		context->timeout_s = LIVE_TIMEOUT_S;
	if (status == STATUS_DONE)
		status = take_sample(&top);
	if (status == STATUS_DONE)
		status = top.full_screen ? run_full_screen(&top) : run_plain(&top);
	top_sample_free(&top.sample);
	free(top.error);
	return status;
}

static const struct option_spec options[] = {
	{ "interval", "TIME", "time between samples (default: 1s, longer above 400 paths)", false },
	{ "count", "N", "print N samples and exit", false },
	{ "sort", "COLUMN", "name (default), iops, throughput, latency, in-flight or errors",
	  false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "", "[VOLUME]", 0, 1, "Watch the state and I/O of maps and paths",
	  "Problems come first. Press v to view the I/O by map, session or interface, / to filter, "
	  "? for the keys and the meaning of the columns, and q to quit. If the output is not a "
	  "terminal, each sample is printed as a table, or with --json as one line.",
	  options, run },
	{ 0 },
};

const struct noun noun_top = { "top", "Watch maps and paths", verbs };
