/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Calls to the daemon, and printing of their results and errors. */
#include <errno.h>
#include <json-c/json.h>
#include <stdarg.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "pathd/cause.h"

#include "context.h"
#include "lib/call.h"
#include "lib/json.h"
#include "lib/text.h"
#include "wrap.h"

#define SERVICE "org.varlink.service."
#define VERSION_HINT "pathctl and pathd may be different versions; run `pathctl doctor`"
#define LIVENESS_TIMEOUT_S 3u /* our own limit for a reply that involves no target or disk */

static struct json_object *describe_error(const char *text, const char *hint)
{
	struct json_object *error = json_object_new_object();
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "what", "pathctl");
	json_add_text(parameters, "reason", text);
	json_add_text(parameters, "hint", hint ?: "");
	json_add_text(error, "error", "org.pathd.Failed");
	json_object_object_add(error, "parameters", parameters);
	return error;
}

void report_note(const struct context *context, const char *format, ...)
{
	const struct screen screen = { .out = context->errors,
				       .utf8 = context->screen.utf8,
				       .width = terminal_width(context->errors) };
	cleanup(freep) char *text = NULL;
	va_list arguments;

	va_start(arguments, format);
	if (vasprintf(&text, format, arguments) < 0)
		text = NULL;
	va_end(arguments);
	print_line(&screen, "%s", text ?: "out of memory");
}

static void print_error(struct context *context, const char *hint, const char *format,
			va_list arguments)
{
	cleanup(freep) char *text = NULL;

	if (vasprintf(&text, format, arguments) < 0)
		text = NULL;
	if (context->json && !context->first_error)
		context->first_error = describe_error(text ?: "out of memory", hint);
	report_note(context, "pathctl: %s", text ?: "out of memory");
	if (hint && *hint)
		report_note(context, "hint: %s", hint);
}

enum status report_error(struct context *context, const char *hint, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	print_error(context, hint, format, arguments);
	va_end(arguments);
	return STATUS_FAILED;
}

enum status usage_error(struct context *context, const char *hint, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	print_error(context, hint, format, arguments);
	va_end(arguments);
	return STATUS_USAGE;
}

enum status report_connection_error(struct context *context, const struct fault *fault)
{
	context->error = -fault->code;
	report_error(context, cause_row(fault)->hint, "%s", fault->text);
	return fault->cause == CAUSE_NO_DAEMON ? STATUS_NO_DAEMON : STATUS_FAILED;
}

/* Reports an invalid parameter by name, with the allowed values. */
static enum status report_invalid_parameter(struct context *context, struct json_object *parameters)
{
	const char *reason = text_of(parameters, "reason");
	const char *allowed = text_of(parameters, "allowed");
	const char *parameter = text_of(parameters, "parameter");
	const char *point = strchr(parameter, '.'); /* as in "options.secret" */
	char hint[300] = "run the command with --help to see its usage";

	if (*allowed)
		snprintf(hint, sizeof(hint), "allowed: %s", allowed);
	return report_error(context, hint, "%s %s", point ? point + 1 : parameter,
			    *reason ? reason : "is invalid");
}

enum status report_daemon_error(struct context *context, const char *error,
				struct json_object *parameters)
{
	const char *what = text_of(parameters, "what");
	const char *reason = text_of(parameters, "reason");
	const char *hint = text_of(parameters, "hint");

	if (strcmp(error, SERVICE "InvalidParameter") == 0)
		return report_invalid_parameter(context, parameters);
	if (strncmp(error, SERVICE, strlen(SERVICE)) == 0)
		return report_error(context, VERSION_HINT,
				    "pathd does not support this request: %s",
				    error + strlen(SERVICE));
	if (!*reason)
		return report_error(context, hint, "%s: %s", *what ? what : "pathd", error);
	if (*what && !strstr(reason, what))
		return report_error(context, hint, "%s: %s", what, reason);
	return report_error(context, hint, "%s", reason);
}

static bool daemon_is_responsive(const struct context *context)
{
	cleanup(pathd_call_free) struct pathd_call call = { 0 };
	const int timeout_ms = (int)MIN_OF(context->timeout_s, LIVENESS_TIMEOUT_S) * 1000;

	pathd_call_start(&call, context->socket_path, SERVICE "GetInfo", NULL, timeout_ms);
	pathd_call_finish(&call, timeout_ms);
	return call.message != NULL;
}

/*
 * Reports a failure to receive the reply. A login to a thousand LUNs can outlast the timeout
 * although the daemon is healthy and the login has not failed, so check whether the daemon responds
 * on another connection.
 */
static enum status report_no_reply(struct context *context, const struct fault *fault)
{
	if (fault->code != -ETIMEDOUT || !daemon_is_responsive(context))
		return report_connection_error(context, fault);
	context->error = ETIMEDOUT;
	return report_error(context,
			    "check the progress with `pathctl status`; use --timeout to wait longer",
			    "timed out after %u s; pathd is still processing the request and "
			    "may complete it",
			    context->timeout_s);
}

static enum status report_failed_call(struct context *context, const struct pathd_call *call)
{
	if (!call->client && !call->message)
		return report_connection_error(context, &call->fault);
	if (!call->message)
		return report_no_reply(context, &call->fault);
	if (context->json)
		report_json(context, call->message);
	context->error = -call->fault.code;
	return report_daemon_error(context, text_of(call->message, "error"),
				   member_of(call->message, "parameters"));
}

enum status try_method(struct context *context, const char *method, struct json_object *parameters,
		       const char *expected, struct json_object **reply)
{
	cleanup(pathd_call_free) struct pathd_call call = { 0 };
	struct json_object *error;

	pathd_call_on(&call, &context->client, context->socket_path, method, parameters,
		      (int)context->timeout_s * 1000);
	*reply = take(call.reply);
	error = member_of(call.message, "parameters");
	if (expected && strcmp(text_of(error, "cause"), expected) == 0)
		return STATUS_DONE;
	return call.fault.code < 0 ? report_failed_call(context, &call) : STATUS_DONE;
}

enum status call_method(struct context *context, const char *method, struct json_object *parameters,
			struct json_object **reply)
{
	return try_method(context, method, parameters, NULL, reply);
}

enum status call_method_stream(struct context *context, const char *method,
			       struct json_object *parameters,
			       bool (*on_reply)(struct context *context, struct json_object *reply,
						void *owner),
			       void *owner)
{
	cleanup(pathd_call_free) struct pathd_call call = { .client = take(context->client),
							    .more = true };

	pathd_call_start(&call, context->socket_path, method, parameters,
			 (int)context->timeout_s * 1000);
	do {
		if (pathd_call_finish(&call, -1) < 0)
			return report_failed_call(context, &call);
	} while (on_reply(context, call.reply, owner) && pathd_call_next(&call));
	return STATUS_DONE;
}

void print_json(FILE *out, struct json_object *object)
{
	fputs(json_object_to_json_string_ext(object, JSON_C_TO_STRING_PRETTY |
							     JSON_C_TO_STRING_SPACED |
							     JSON_C_TO_STRING_NOSLASHESCAPE),
	      out);
	fputc('\n', out);
}

void report_json(struct context *context, struct json_object *object)
{
	const int flags = JSON_C_TO_STRING_PLAIN | JSON_C_TO_STRING_NOSLASHESCAPE;

	if (context->streams) {
		fprintf(context->screen.out, "%s\n", json_object_to_json_string_ext(object, flags));
		return;
	}
	json_object_put(context->document);
	context->document = json_object_get(object);
}

/* Combines the replies of a command that makes several changes: their lists are joined. */
static void merge_json(struct context *context, struct json_object *reply)
{
	if (!context->document)
		context->document = json_object_new_object();
	if (!reply)
		return;
	json_object_object_foreach(reply, name, value) {
		struct json_object *list = member_of(context->document, name);

		if (!json_object_is_type(list, json_type_array))
			json_object_object_add(context->document, name, json_object_get(value));
		else
			for (size_t i = 0; i < length_of(reply, name); i++)
				json_object_array_add(list,
						      json_object_get(element_of(reply, name, i)));
	}
}

void finish_json(struct context *context, enum status status)
{
	cleanup(json_putp) struct json_object *document = take(context->document);
	cleanup(json_putp) struct json_object *error = take(context->first_error);

	if (!context->json || context->streams)
		return;
	if (!document)
		document = status != STATUS_DONE && error ? take(error) : json_object_new_object();
	print_json(context->screen.out, document);
}

void print_unchanged(const struct screen *screen, struct json_object *reply)
{
	if (has(reply, "unchanged"))
		print_line(screen, "nothing changed: %s", text_of(reply, "unchanged"));
}

enum status show(struct context *context, const char *method, struct json_object *parameters,
		 void (*print)(const struct screen *screen, struct json_object *reply))
{
	cleanup(json_putp) struct json_object *reply = NULL;
	const enum status status = call_method(context, method, parameters, &reply);

	if (status == STATUS_DONE && context->json)
		merge_json(context, reply);
	else if (status == STATUS_DONE && print)
		print(&context->screen, reply);
	else if (status == STATUS_DONE)
		print_unchanged(&context->screen, reply);
	return status;
}

static void report_fault(struct context *context, struct json_object *fault, const char **hint)
{
	const char *what = text_of(fault, "what");
	const char *reason = text_of(fault, "reason");
	const char *new_hint = text_of(fault, "hint");
	const bool repeated = *hint && strcmp(*hint, new_hint) == 0;

	/* Repeating the same hint for each of eight portals would bury the errors. */
	if (strstr(reason, what))
		report_error(context, repeated ? NULL : new_hint, "%s", reason);
	else
		report_error(context, repeated ? NULL : new_hint, "%s: %s", what, reason);
	*hint = new_hint;
}

enum status report_results(struct context *context, struct json_object *reply, const char *list,
			   const char *empty)
{
	struct json_object *overall = member_of(reply, "fault");
	const size_t count = length_of(reply, list);
	enum status status = STATUS_DONE;
	const char *hint = NULL;

	if (context->json)
		merge_json(context, reply);
	for (size_t i = 0; i < count; i++) {
		struct json_object *result = element_of(reply, list, i);

		if (flag_of(result, "ok")) {
			if (context->json)
				continue;
			print_line(&context->screen, "%s%s%s", text_of(result, "what"),
				   has(result, "detail") ? ": " : "", text_of(result, "detail"));
			continue;
		}
		report_fault(context, member_of(result, "fault"), &hint);
		status = STATUS_FAILED;
	}
	/*
	 * The overall error repeats the first per-object failure, so print it only if there was
	 * none.
	 */
	if (overall && status == STATUS_DONE) {
		report_fault(context, overall, &hint);
		status = STATUS_FAILED;
	}
	if (count == 0 && status == STATUS_DONE && empty && !context->json)
		fprintf(context->screen.out, "%s\n", empty);
	return status;
}

enum status show_results(struct context *context, const char *method,
			 struct json_object *parameters, const char *list, const char *empty)
{
	cleanup(json_putp) struct json_object *reply = NULL;
	const enum status status = call_method(context, method, parameters, &reply);

	if (status != STATUS_DONE)
		return status;
	return report_results(context, reply, list, empty);
}
