/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>
#include <unistd.h>

#include "pathctl/cli/context.h"
#include "lib/json.h"
#include "lib/text.h"
#include "lib/varlink-client.h"

#define COUNT_MAX 86400

static void print_if(const struct screen *screen, const char *before, const char *text)
{
	if (!*text)
		return;
	fputs(before, screen->out);
	print_safe(screen->out, text, screen->utf8);
}

static void print_reply(const struct screen *screen, struct json_object *reply)
{
	const long long time_us = number_of(reply, "time_us");

	print_safe(screen->out, text_of(reply, "portal"), screen->utf8);
	fprintf(screen->out, " responded in %lld.%03lld ms", time_us / 1000, time_us % 1000);
	print_if(screen, ", from ", text_of(reply, "local"));
	print_if(screen, " via ", text_of(reply, "interface"));
	print_if(screen,
		 "; it rejected discovery without credentials: ", text_of(reply, "login_error"));
	fputc('\n', screen->out);
	if (has(reply, "lost_segment_bytes"))
		fprintf(screen->out,
			"MTU mismatch: TCP segments of %lld bytes do not reach the portal; set the same "
			"MTU on this host, the target and every switch port between them\n",
			(long long)number_of(reply, "lost_segment_bytes"));
}

static enum status run(struct context *context, const struct arguments *arguments)
{
	const char *given = arguments_value(arguments, "count");
	long long count = 1, responded = 0;
	bool mismatch = false;

	if (given && number_parse(context, "--count", given, 1, COUNT_MAX, &count) != STATUS_DONE)
		return STATUS_USAGE;
	context->streams = given;
	for (long long i = 0; i < count; i++) {
		struct json_object *parameters = json_object_new_object();
		struct json_object *reply = NULL;
		enum status status;

		if (i > 0)
			sleep(1);
		json_add_text(parameters, "portal", arguments_word(arguments, 0));
		json_add_text(parameters, "from", arguments_value(arguments, "from"));
		status = call_method(context, "PingPortal", parameters, &reply);
		if (status == STATUS_DONE && context->json)
			report_json(context, reply);
		else if (status == STATUS_DONE)
			print_reply(&context->screen, reply);
		mismatch |= status == STATUS_DONE && has(reply, "lost_segment_bytes");
		json_object_put(reply);
		if (status == STATUS_NO_DAEMON)
			return status;
		responded += status == STATUS_DONE;
		fflush(context->screen.out);
		/*
		 * Reconnect, so that a late reply is not mistaken for the reply to the next ping.
		 */
		client_close(context->client);
		context->client = NULL;
	}
	if (count > 1 && !context->json)
		fprintf(context->screen.out, "%lld of %lld pings got a response\n", responded,
			count);
	return responded == count && !mismatch ? STATUS_DONE : STATUS_FAILED;
}

static const struct option_spec options[] = {
	{ "count", "N", "ping N times, one second apart (default: 1)", false },
	{ "from", "INTERFACE", "outgoing interface: a name or an address", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "", "ADDRESS[:PORT]", 1, 1, "Test whether a portal responds to iSCSI",
	  "pathd starts a discovery login without credentials, measures the response time and "
	  "disconnects. A rejected login is also a response. pathd then tests whether full-sized TCP "
	  "segments arrive, to detect an MTU mismatch. The portal does not have to be "
	  "configured, and nothing is stored.",
	  options, run },
	{ 0 },
};

const struct noun noun_ping = { "ping", "Test a portal", verbs };
