/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Calls to the daemon, and printing of their results and errors. */
#include <errno.h>
#include <json-c/json.h>
#include <stdarg.h>
#include <stdlib.h>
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
	fflush(context->screen.out); /* keeps the order if both streams go to the same file */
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

	if (pathd_is_too_old(error, parameters))
		return report_error(
			context,
			"run `pathd --check-config`, then `systemctl restart pathd`; in the engine data plane, stop the users of the maps first",
			PATHD_TOO_OLD);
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

enum status show_change(struct context *context, const char *method, struct json_object *parameters,
			void (*print)(const struct screen *screen, struct json_object *reply),
			const char *format, ...)
{
	cleanup(json_putp) struct json_object *reply = NULL;
	enum status status;
	va_list arguments;
	char text[600];

	if (context->json)
		return show(context, method, parameters, NULL);
	status = call_method(context, method, parameters, &reply);
	if (status != STATUS_DONE)
		return status;
	(print ?: print_unchanged)(&context->screen, reply);
	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	if (!has(reply, "unchanged"))
		report_note(context, "%s", text);
	return STATUS_DONE;
}

/* ---- results: one error for each cause ---- */

/* The reason of an error, without the name of its object: "cannot log in at " and ": refused". */
struct reason {
	const char *text;
	bool has_name;
	int name_at;
	char after_name[1024];
};

/* Also drops the repeated name in "cannot log in at NAME: cannot connect to NAME: refused". */
static struct reason split_reason(const char *what, const char *text)
{
	const char *name = strstr(text, what);
	const char *rest = name ? name + strlen(what) : text;
	struct reason reason = { text, name != NULL, name ? (int)(name - text) : 0, "" };
	char repetition[300];
	const char *repeated;

	snprintf(repetition, sizeof(repetition), " to %s:", what);
	repeated = strstr(rest, repetition);
	snprintf(reason.after_name, sizeof(reason.after_name), "%.*s%s",
		 repeated ? (int)(repeated - rest) : 0, rest,
		 repeated ? repeated + strlen(repetition) - 1 : rest);
	return reason;
}

/* Whether several names can replace the one in @reason without breaking the sentence. */
static bool accepts_list(struct reason reason)
{
	return !reason.has_name || reason.after_name[0] == ':';
}

static bool is_same_reason(struct reason a, struct reason b)
{
	return accepts_list(a) && a.has_name == b.has_name && a.name_at == b.name_at &&
	       strncmp(a.text, b.text, (size_t)a.name_at) == 0 &&
	       strcmp(a.after_name, b.after_name) == 0;
}

static struct reason reason_of(struct json_object *fault)
{
	return split_reason(text_of(fault, "what"), text_of(fault, "reason"));
}

/* Adds the object of @fault to the entry of @errors with the same reason and hint, or to a new one. */
static void add_error(struct json_object *errors, struct json_object *fault)
{
	struct json_object *error = NULL;

	for (size_t i = 0; !error && i < json_object_array_length(errors); i++) {
		struct json_object *other = member_of(json_object_array_get_idx(errors, i),
						      "fault");

		if (is_same_reason(reason_of(other), reason_of(fault)) &&
		    strcmp(text_of(other, "hint"), text_of(fault, "hint")) == 0)
			error = json_object_array_get_idx(errors, i);
	}
	if (!error) {
		error = json_object_new_object();
		json_object_object_add(error, "fault", json_object_get(fault));
		json_object_object_add(error, "names", json_object_new_object());
		json_object_array_add(errors, error);
	}
	json_object_object_add(member_of(error, "names"), text_of(fault, "what"), NULL);
}

/* Prints the hint only if it differs from @previous_hint. */
static void print_merged_error(struct context *context, struct json_object *error,
			       const char *previous_hint)
{
	const struct reason reason = reason_of(member_of(error, "fault"));
	const char *hint = text_of(member_of(error, "fault"), "hint");
	cleanup(freep) char *names = NULL;
	size_t size = 0;
	FILE *out = open_memstream(&names, &size);

	if (!out)
		abort();
	json_object_object_foreach(member_of(error, "names"), name, value)
		fprintf(out, "%s%s", ftell(out) > 0 ? ", " : "", name);
	fclose(out);
	if (strcmp(hint, previous_hint) == 0)
		hint = NULL;
	if (!reason.has_name)
		report_error(context, hint, "%s: %s", names, reason.text);
	else if (json_object_object_length(member_of(error, "names")) == 1)
		report_error(context, hint, "%s", reason.text);
	else
		report_error(context, hint, "%.*s%s%s", reason.name_at, reason.text, names,
			     reason.after_name);
}

/*
 * A portal that does not respond has the result "ok", because the login can succeed through other
 * portals. If it does not, the error of the request repeats the detail of one such result. Returns
 * that error for the portal of @result, or NULL if @result has another detail.
 */
static struct json_object *unresponsive_fault(struct json_object *reply, const char *list,
					      struct json_object *result)
{
	struct json_object *overall = member_of(reply, "fault");
	const struct reason own = split_reason(text_of(result, "what"), text_of(result, "detail"));

	for (size_t i = 0; overall && i < length_of(reply, list); i++) {
		struct json_object *other = element_of(reply, list, i);
		struct json_object *fault;

		if (strcmp(text_of(other, "detail"), text_of(overall, "reason")) != 0 ||
		    !is_same_reason(own,
				    split_reason(text_of(other, "what"), text_of(other, "detail"))))
			continue;
		fault = json_object_new_object();
		json_add_text(fault, "what", text_of(result, "what"));
		json_add_text(fault, "reason", text_of(result, "detail"));
		json_add_text(fault, "hint", text_of(overall, "hint"));
		return fault;
	}
	return NULL;
}

enum status report_results(struct context *context, struct json_object *reply, const char *list,
			   const char *empty)
{
	cleanup(json_putp) struct json_object *errors = json_object_new_array();
	const size_t count = length_of(reply, list);
	const char *hint = "";

	if (context->json)
		merge_json(context, reply);
	for (size_t i = 0; i < count; i++) {
		struct json_object *result = element_of(reply, list, i);
		cleanup(json_putp) struct json_object *fault =
			flag_of(result, "ok") ? unresponsive_fault(reply, list, result)
					      : json_object_get(member_of(result, "fault"));

		if (fault || !flag_of(result, "ok"))
			add_error(errors, fault);
		else if (!context->json)
			print_line(&context->screen, "%s%s%s", text_of(result, "what"),
				   has(result, "detail") ? ": " : "", text_of(result, "detail"));
	}
	/* The error of the request repeats the first error of an object, if there is one. */
	if (has(reply, "fault") && json_object_array_length(errors) == 0)
		add_error(errors, member_of(reply, "fault"));
	for (size_t i = 0; i < json_object_array_length(errors); i++) {
		print_merged_error(context, json_object_array_get_idx(errors, i), hint);
		hint = text_of(member_of(json_object_array_get_idx(errors, i), "fault"), "hint");
	}
	if (json_object_array_length(errors) > 0)
		return STATUS_FAILED;
	if (count == 0 && empty && !context->json)
		fprintf(context->screen.out, "%s\n", empty);
	return STATUS_DONE;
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

void report_warnings(const struct context *context, struct json_object *reply)
{
	for (size_t i = 0; i < length_of(reply, "warnings"); i++)
		report_note(context, "warning: %s: %s",
			    text_of(element_of(reply, "warnings", i), "what"),
			    text_of(element_of(reply, "warnings", i), "reason"));
}
