/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>
#include <string.h>

#include "pathctl/cli/context.h"
#include "pathctl/cli/wrap.h"
#include "events.h"
#include "lib/json.h"
#include "lib/text.h"

void event_print(const struct screen *screen, struct json_object *event)
{
	char when[48];

	format_time(number_of(event, "time_us"), when, sizeof(when));
	fprintf(screen->out, "%s  %-7s  %s ", when, text_of(event, "level"),
		text_of(event, "noun"));
	print_safe(screen->out, text_of(event, "object"), screen->utf8);
	fputs(": ", screen->out);
	if (has(event, "from") && has(event, "to"))
		fprintf(screen->out, "%s %s %s: ", text_of(event, "from"),
			screen->utf8 ? "→" : "->", text_of(event, "to"));
	print_safe(screen->out, text_of(event, "text"), screen->utf8);
	fputc('\n', screen->out);
}

struct follow_options {
	bool only_past;
};

/* A reply without an event marks the end of the stored events. */
static bool on_reply(struct context *context, struct json_object *reply, void *owner)
{
	const struct follow_options *follow_options = owner;
	struct json_object *event = member_of(reply, "event");

	if (!event)
		return !follow_options->only_past;
	if (context->json)
		report_json(context, event);
	else
		print_lines(&context->screen, event, event_print);
	return fflush(context->screen.out) == 0;
}

static enum status run(struct context *context, const struct arguments *arguments)
{
	struct json_object *parameters = json_object_new_object();
	struct json_object *wanted = json_object_new_array();
	struct follow_options follow_options = { arguments_flag(arguments, "past") };
	const char *after = arguments_value(arguments, "after");
	long long sequence = 0;
	enum status status = STATUS_DONE;

	for (size_t i = 0; i < arguments->option_count; i++)
		if (strcmp(arguments->options[i].spec->name, "noun") == 0)
			json_object_array_add(wanted,
					      json_object_new_string(arguments->options[i].value));
	if (json_object_array_length(wanted) > 0)
		json_object_object_add(parameters, "nouns", json_object_get(wanted));
	json_object_put(wanted);
	if (after)
		status = number_parse(context, "--after", after, 0, INT64_MAX, &sequence);
	if (status != STATUS_DONE) {
		json_object_put(parameters);
		return status;
	}
	context->streams = true;
	if (after || follow_options.only_past)
		json_add_number(parameters, "after", sequence);
	return call_method_stream(context, "Subscribe", parameters, on_reply, &follow_options);
}

static const struct option_spec options[] = {
	{ "after", "N", "first print stored events with a sequence number above N (0 for all)",
	  false },
	{ "past", NULL, "print the stored events and exit", false },
	{ "noun", "NOUN",
	  "select by object type: portal, isns, target, session, path, map, reservation, node "
	  "or daemon",
	  true },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "", "", 0, 0, "Print events as they occur",
	  "Prints one line per event until interrupted. pathd stores the last 1024 events. "
	  "With --json, each line is one object and includes the sequence number.",
	  options, run },
	{ 0 },
};

const struct noun noun_events = { "events", "Show events", verbs };
