/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Command-line arguments that select the sessions that a subcommand applies to. */
#pragma once

#include "pathctl/cli/command.h"

struct context;
struct json_object;

#define SESSION_SELECTOR_OPTIONS                                                   \
	{ "portal", "ADDRESS", "select the sessions through this portal", false }, \
		{ "session", "N", "select this session", false },                  \
	{                                                                          \
		"all", NULL, "select all sessions", false                          \
	}

/**
 * session_selector_add - add TARGET, --portal, --session or --all to @parameters.
 *
 * It is a usage error if none of them was given.
 */
enum status session_selector_add(struct context *context, const struct arguments *arguments,
				 struct json_object *parameters);

/** session_selector_add_id - parse @text and add it as "session". Does nothing if @text is NULL. */
enum status session_selector_add_id(struct context *context, const char *text,
				    struct json_object *parameters);
