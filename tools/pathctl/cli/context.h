/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* State and helpers shared by all subcommands: calls to the daemon, output and error messages. */
#pragma once

#include <stdint.h>
#include <stdio.h>

#include "base/quantity.h"

#include "command.h"

struct client;
struct fault;
struct json_object;

/** The output stream and its formatting options. */
struct screen {
	FILE *out;
	bool utf8;
	bool colour;
	unsigned int width;  /* terminal width; 0 if the output is not a terminal */
	const char *columns; /* value of --output; NULL for the default columns */
	uint64_t now_us;     /* CLOCK_REALTIME */
};

struct context {
	struct screen screen;
	FILE *errors;
	bool json;
	bool streams; /* with --json, the command prints a document on each line */
	/* With --json: the reply that is printed when the command has finished, or NULL. */
	struct json_object *document;
	/* The first error message, in the form of a reply of the daemon, or NULL. */
	struct json_object *first_error;
	const char *socket_path;
	unsigned int timeout_s;
	struct client *client; /* NULL until the first call */
	int error; /* positive errno of the last failed call; 0 if no specific errno applies */
};

/**
 * call_method - call a Varlink method of org.pathd and wait for the reply.
 * @parameters: consumed; may be NULL
 * @reply: the parameters of the reply; the caller releases them with json_object_put()
 *
 * Returns STATUS_DONE, or another status after printing the error.
 */
enum status call_method(struct context *context, const char *method, struct json_object *parameters,
			struct json_object **reply);

/**
 * try_method - call a Varlink method that may fail in an expected way, and wait for the reply.
 * @parameters: consumed; may be NULL
 * @reply: the caller releases it with json_object_put(); NULL after an error
 * @expected: the cause of the expected error
 *
 * Returns STATUS_DONE, also for the expected error, or another status after printing the error.
 */
enum status try_method(struct context *context, const char *method, struct json_object *parameters,
		       const char *expected, struct json_object **reply);

/**
 * call_method_stream - call a method that streams its replies, and wait for them without a timeout.
 * @on_reply: called for each reply; returns false to stop
 */
enum status call_method_stream(struct context *context, const char *method,
			       struct json_object *parameters,
			       bool (*on_reply)(struct context *context, struct json_object *reply,
						void *owner),
			       void *owner);

/**
 * show - call a method with call_method() and print the reply. Most subcommands end with this.
 * @print: formats the reply unless --json was given; NULL selects print_unchanged()
 */
enum status show(struct context *context, const char *method, struct json_object *parameters,
		 void (*print)(const struct screen *screen, struct json_object *reply));

/**
 * show_change - like show(), for a change whose reply has nothing else to print if it succeeds.
 * @format: confirms the change on standard error, unless nothing has changed or --json was given
 */
enum status show_change(struct context *context, const char *method, struct json_object *parameters,
			void (*print)(const struct screen *screen, struct json_object *reply),
			const char *format, ...) __attribute__((format(printf, 5, 6)));

/**
 * show_results - call a method and print its reply, whose member @list has one Result per object.
 * @empty: message to print if the list is empty; may be NULL
 *
 * Prints the outcome for each object and reports each failure. Fails if any object failed.
 */
enum status show_results(struct context *context, const char *method,
			 struct json_object *parameters, const char *list, const char *empty);

/**
 * report_results - print the outcome of each Result in the member @list of @reply.
 * @empty: message to print if the list is empty; may be NULL
 *
 * Prints one error for all objects that have failed for the same reason. Fails if any object failed.
 */
enum status report_results(struct context *context, struct json_object *reply, const char *list,
			   const char *empty);

/**
 * report_json - make @object the output of --json, in place of any earlier one. Takes a reference.
 *
 * If the command streams, @object is printed now. Otherwise finish_json() prints it.
 */
void report_json(struct context *context, struct json_object *object);

/**
 * finish_json - with --json, print the one document of a command that has finished with @status.
 *
 * If the command has reported none, this is its first error, or an empty object.
 */
void finish_json(struct context *context, enum status status);

/** print_json - pretty-print @object, followed by a newline. */
void print_json(FILE *out, struct json_object *object);
/** print_unchanged - print "nothing changed: …" if @reply says that the command had no effect. */
void print_unchanged(const struct screen *screen, struct json_object *reply);

/** report_error - print "pathctl: …" and, if @hint is set, "hint: …". Returns STATUS_FAILED. */
enum status report_error(struct context *context, const char *hint, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/** report_connection_error - print a connection error and its hint; returns the exit status. */
enum status report_connection_error(struct context *context, const struct fault *fault);

/**
 * report_daemon_error - print the Varlink @error with its reason and hint. Returns STATUS_FAILED.
 */
enum status report_daemon_error(struct context *context, const char *error,
				struct json_object *parameters);

/**
 * argument_parse - parse a number, a duration or a size. Returns STATUS_DONE, or prints the error.
 * @name: names the argument in the error message, for example "--count"
 * @out: in the unit of @range
 */
enum status argument_parse(struct context *context, const char *name, const char *text,
			   struct quantity_range range, long long *out);

/**
 * number_parse - parse a plain number from @min to @max.
 * @name: names the argument in the error message, for example "--count"
 *
 * Returns STATUS_DONE, or another status after printing the error.
 */
enum status number_parse(struct context *context, const char *name, const char *text, long long min,
			 long long max, long long *out);

/** report_warnings - print the member "warnings" of @reply with report_note(). */
void report_warnings(const struct context *context, struct json_object *reply);

/** report_note - print a line on standard error, also with --json. */
void report_note(const struct context *context, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/** usage_error - print "pathctl: …" and, if @hint is set, "hint: …". Returns STATUS_USAGE. */
enum status usage_error(struct context *context, const char *hint, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
