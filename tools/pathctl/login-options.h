/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Options shared by the subcommands that accept login settings, such as credentials and digests. */
#pragma once

#include "pathd/login-options.h"

#include "pathctl/cli/command.h"

struct context;
struct json_object;

/* clang-format off */
#define LOGIN_OPTION_SPEC(name, number, option, member, column, min, max, unit, words, value, help) \
	{ option, value, help, false },
#define LOGIN_OPTIONS                                                                              \
	{ "user", "NAME", "CHAP user name (default: the initiator name)", false },                 \
	{ "secret-file", "FILE", "file with the CHAP secret, or - for standard input", false },    \
	{ "target-user", "NAME", "user name that the target must send (mutual CHAP)", false },     \
	{ "target-secret-file", "FILE", "file with the target's secret (mutual CHAP)", false },    \
	{ "mutual", NULL, "require mutual CHAP, with the default target secret", false },          \
	{ "one-way", NULL, "use one-way CHAP even if a default target secret is set", false },     \
	LOGIN_OPTION_ROWS(LOGIN_OPTION_SPEC)                                                       \
	{ "no-auth", NULL, "remove the CHAP credentials; those inherited from a target or "        \
			   "discovery portal still apply", false }
/* clang-format on */

/**
 * add_login_options - add the given login options to @parameters as a LoginOptions object.
 *
 * Adds nothing if none was given. Returns STATUS_DONE, or another status after printing the error.
 */
enum status add_login_options(struct context *context, const struct arguments *arguments,
			      struct json_object *parameters);

/** add_option_values - add all values of a repeatable option to @parameters as an array. */
void add_option_values(struct json_object *parameters, const char *member,
		       const struct arguments *arguments, const char *option);

/**
 * secret_load - read a secret from a file, or from standard input if @path is "-".
 * @out: a new JSON string, without one trailing newline if the input had one
 */
enum status secret_load(struct context *context, const char *path, struct json_object **out);
