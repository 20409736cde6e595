/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Waiting for maps. The daemon is polled, so it may start later, be the early-boot instance, or
 * restart during the wait.
 */
#include <json-c/json.h>
#include <string.h>
#include <time.h>

#include "base/array.h"
#include "pathd/cause.h"

#include "pathctl/cli/context.h"
#include "lib/json.h"
#include "lib/varlink-client.h"

#define POLL_INTERVAL_MS 200
/*
 * minimum wait for a reply, even past the deadline, so that a slow daemon can report what is
 * missing
 */
#define REPLY_TIMEOUT_MIN_MS 10000
#define DENIED_GRACE_MS \
	5000 /* a starting daemon needs a moment to give its group access to the socket */

static int64_t now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/*
 * Calls ListRequiredMaps. Returns the whole Varlink message, which may be an error reply, or NULL with
 * the reason in @fault.
 */
static struct json_object *query_maps(struct context *context, const char *map, int timeout_ms,
				      struct fault *fault)
{
	struct json_object *parameters;
	struct json_object *reply = NULL;

	if (!context->client &&
	    client_open(context->socket_path, timeout_ms, &context->client, fault) < 0)
		return NULL;
	parameters = json_object_new_object();
	json_add_text(parameters, "map", map);
	if (client_send(context->client, "org.pathd.ListRequiredMaps", parameters, false, fault) ==
	    0)
		client_receive(context->client, timeout_ms, &reply, fault);
	if (!reply || has(reply, "error")) {
		client_close(context->client);
		context->client = NULL;
	}
	return reply;
}

static bool is_ready(struct json_object *entry)
{
	return strcmp(text_of(entry, "state"), "ready") == 0;
}

/* Whether waiting longer is pointless: all maps are ready, or the error is permanent. */
static bool is_final(struct json_object *reply)
{
	struct json_object *parameters = member_of(reply, "parameters");
	const char *cause = text_of(parameters, "cause");

	if (has(reply, "error"))
		return strcmp(cause, "early-boot-instance") != 0 &&
		       strcmp(cause, "too-many-connections") != 0;
	for (size_t i = 0; i < length_of(parameters, "maps"); i++)
		if (!is_ready(element_of(parameters, "maps", i)))
			return false;
	return true;
}

static enum status report_maps(struct context *context, struct json_object *parameters,
			       const char *map)
{
	const size_t count = length_of(parameters, "maps");
	size_t missing = 0;

	if (context->json)
		report_json(context, parameters);
	for (size_t i = 0; i < count; i++) {
		struct json_object *entry = element_of(parameters, "maps", i);

		if (is_ready(entry))
			continue;
		missing++;
		report_error(context, NULL, "map %s is missing after %u s: %s",
			     text_of(entry, "name"), context->timeout_s, text_of(entry, "reason"));
	}
	if (missing > 0) {
		report_note(
			context, "hint: run `pathctl status` to see the problems%s",
			map ? ""
			    : "; if a map is no longer needed, run `pathctl require remove MAP`, "
			      "or delete its line `required = yes`");
		return STATUS_FAILED;
	}
	if (!map && !context->json)
		fprintf(context->screen.out, "%zu required, none missing\n", count);
	return STATUS_DONE;
}

static enum status report_reply(struct context *context, struct json_object *reply, const char *map)
{
	struct json_object *parameters = member_of(reply, "parameters");

	if (!has(reply, "error"))
		return report_maps(context, parameters, map);
	if (context->json)
		report_json(context, reply);
	return report_daemon_error(context, text_of(reply, "error"), parameters);
}

static enum status run(struct context *context, const struct arguments *arguments)
{
	const char *map = arguments_word(arguments, 0);
	const int64_t deadline_ms = now_ms() + context->timeout_s * 1000LL;
	int64_t not_denied_ms = now_ms(); /* last attempt that was not denied access */

	for (;;) {
		const int64_t left_ms = deadline_ms - now_ms();
		struct fault fault = { 0 };
		struct json_object *reply =
			query_maps(context, map,
				   (int)MAX_OF(left_ms, (int64_t)REPLY_TIMEOUT_MIN_MS), &fault);
		const bool late = now_ms() >= deadline_ms;

		if (reply && (late || is_final(reply))) {
			const enum status status = report_reply(context, reply, map);

			json_object_put(reply);
			return status;
		}
		if (fault.cause != CAUSE_NOT_IN_GROUP)
			not_denied_ms = now_ms();
		if (!reply && (late || fault.cause == CAUSE_BAD_SOCKET ||
			       now_ms() - not_denied_ms > DENIED_GRACE_MS))
			return report_connection_error(context, &fault);
		json_object_put(reply);
		nanosleep(&(struct timespec){ .tv_nsec = POLL_INTERVAL_MS * 1000000L }, NULL);
	}
}

static const struct verb verbs[] = {
	{ "", "[MAP]", 0, 1, "Wait until a map, or every required map, is ready",
	  "Keeps waiting if the map does not exist yet or pathd has not started. When "
	  "--timeout expires, the command fails and prints the reason.",
	  NULL, run },
	{ 0 },
};

const struct noun noun_wait = { "wait", "Wait for a map", verbs };
