/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The commands that are accepted on the multipathd socket, and their replies.
 * Source: multipathd(8), "COMMANDS".
 */
#pragma once

#include <stddef.h>
#include <stdio.h>

#include "base/fault.h"

#include "view.h"

/** A parsed command and the context in which it runs. */
struct command_call {
	const struct command *command;
	const char *arguments[2]; /* the words that matched '*' in the pattern */
	const char *socket;       /* path of pathd's socket */
	const struct multipath_view *view;
	FILE *out; /* receives the reply; "ok" is sent if it stays empty */
};

struct command {
	const char *pattern; /* '*' matches any one word; NULL terminates the table */
	/**
	 * Returns 0 or a negative errno. -EBUSY, -ENODEV, -ENOENT and -ETIMEDOUT produce fixed
	 * messages that clients recognize. Other errors are described in @fault.
	 */
	int (*run)(const struct command_call *call, struct fault *fault);
	const char *format; /* output format; if NULL, a listing uses the last argument */
	enum multipath_needs needs;
	/** Optional: replaces ->needs for a command whose needs depend on its arguments. */
	enum multipath_needs (*needs_for)(const struct command_call *call);
};

extern const struct command command_show_table[];
extern const struct command command_modify_table[];
extern const struct command command_key_table[];

#define COMMAND_DENIED "fail\npermission deny: need to be root\n"

/**
 * command_reply - execute one command line and return the complete reply.
 * @privileged: the client is root; other clients may use only the `show` commands
 *
 * Returns a string that the caller frees, or NULL if out of memory. Blocks until pathd has
 * finished.
 */
char *command_reply(const char *line, bool privileged, const char *socket);
