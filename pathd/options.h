/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The command line of pathd. */
#pragma once

#include <limits.h>
#include <stdbool.h>

#include "state/config.h"

enum options_action {
	OPTIONS_RUN,
	OPTIONS_HELP,
	OPTIONS_HELP_CONFIG,
	OPTIONS_VERSION,
	OPTIONS_CHECK_CONFIG,
	OPTIONS_CHECK_SECRET,
	OPTIONS_RESTORE_STATE,
};

/** Borrowed from argv; NULL: not given. */
struct options {
	enum options_action action;
	const char *config;
	const char *plane;
	const char *run_dir;
	const char *state_dir;
	const char *log_level;
	bool early; /* see early.h */
};

/** options_parse - returns 0, or -EINVAL with the sentence in @fault. Prints nothing. */
int options_parse(int argc, char **argv, struct options *out, struct fault *fault);

/** options_print_help - to standard output. */
void options_print_help(void);

/**
 * options_load_config - the configuration files, then what the command line says instead.
 * Blocks. Returns 0 and *out (config_free() it), or a negative errno in @fault.
 */
int options_load_config(const struct options *options, struct config **out, struct fault *fault);

/** options_load_kept - at a start, where that has failed: see config_load_kept(). */
int options_load_kept(const struct options *options, struct config **out, struct fault *mistake,
		      struct fault *fault);

#define OPTIONS_KEPT_SIZE (CONFIG_PATH_MAX + 8)

/** options_kept_dir - where the files of conf.d are as they were when they were right last. */
const char *options_kept_dir(const struct config *config, char path[OPTIONS_KEPT_SIZE]);

#define OPTIONS_PATH_SIZE (PATH_MAX + 16)

/** options_known_file - where the maps are named that are made at boot. */
const char *options_known_file(const struct options *options, char path[OPTIONS_PATH_SIZE]);
