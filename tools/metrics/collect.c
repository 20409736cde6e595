/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "collect.h"

#include <errno.h>
#include <json-c/json.h>
#include <stdint.h>
#include <string.h>

#include "base/cleanup.h"

#include "lib/client.h"
#include "deadline.h"
#include "lib/json.h"

/* Sources that share a method are adjacent in the enum, so they can share one reply. */
static int fetch_source(enum metric_source source, const struct metrics_request *request,
			int64_t until_ms, struct metric_replies *out, struct fault *fault)
{
	const char *method = metric_source_row_of(source)->method;
	const char *previous = source > 0 ? metric_source_row_of(source - 1)->method : NULL;
	const int left_ms = deadline_left(until_ms);
	struct json_object *parameters = NULL;

	if (!method)
		return 0;
	if (previous && strcmp(method, previous) == 0) {
		out->of[source] = json_object_get(out->of[source - 1]);
		return 0;
	}
	if (left_ms == 0)
		return fault_set(fault, -ETIMEDOUT, "pathd did not respond in time");
	if (source == METRIC_SOURCE_PATHS && request->histograms) {
		parameters = json_object_new_object();
		json_add_flag(parameters, "latency", true);
	}
	return pathd_call(request->socket, method, parameters, left_ms, &out->of[source], fault);
}

/*
 * Copies each session's "from" (its bound interface) to its paths. A path only has the session's
 * ID, which changes after a restart, whereas "from" does not.
 */
static void add_path_interfaces(struct json_object *sessions, struct json_object *paths)
{
	cleanup(json_putp) struct json_object *by_id = json_object_new_object();
	char id[24];

	for (size_t i = 0; i < length_of(sessions, "sessions"); i++) {
		struct json_object *session = element_of(sessions, "sessions", i);

		snprintf(id, sizeof(id), "%lld", (long long)number_of(session, "id"));
		json_object_object_add(by_id, id, json_object_get(member_of(session, "from")));
	}
	for (size_t i = 0; i < length_of(paths, "paths"); i++) {
		struct json_object *path = element_of(paths, "paths", i);

		snprintf(id, sizeof(id), "%lld", (long long)number_of(path, "session"));
		json_object_object_add(path, "from", json_object_get(member_of(by_id, id)));
	}
}

int metrics_collect(const struct metrics_request *request, struct metric_replies *out,
		    struct fault *fault)
{
	const int64_t until_ms = deadline_in(request->timeout_ms);
	struct json_object *itself = json_object_new_object();
	int code = 0;

	*out = (struct metric_replies){ 0 };
	for (size_t i = 0; i < METRIC_SOURCE_COUNT && code == 0; i++)
		code = fetch_source((enum metric_source)i, request, until_ms, out, fault);
	if (code < 0)
		metrics_release(out);
	else
		add_path_interfaces(out->of[METRIC_SOURCE_SESSIONS], out->of[METRIC_SOURCE_PATHS]);
	json_add_number(itself, "up", code == 0);
	out->of[METRIC_SOURCE_ITSELF] = itself;
	return code;
}

void metrics_release(struct metric_replies *replies)
{
	for (size_t i = 0; i < METRIC_SOURCE_COUNT; i++)
		json_object_put(replies->of[i]);
	*replies = (struct metric_replies){ 0 };
}

char *metrics_text(const struct metrics_request *request, struct fault *fault)
{
	struct metric_replies replies;
	char *text = NULL;
	size_t length;
	FILE *out = open_memstream(&text, &length);

	if (!out)
		return NULL;
	metrics_collect(request, &replies, fault);
	exposition_write(out, &replies);
	metrics_release(&replies);
	fclose(out);
	return text;
}
