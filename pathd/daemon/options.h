/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The command line of pathd. */
#pragma once

#include <limits.h>

#include "config/config.h"

enum options_action {
	OPTIONS_RUN,
	OPTIONS_HELP,
	OPTIONS_HELP_CONFIG,
	OPTIONS_VERSION,
	OPTIONS_CHECK_CONFIG,
	OPTIONS_CHECK_SECRET,
	OPTIONS_RESTORE_STATE,
};

/** The strings point into argv. NULL: not given. */
struct options {
	enum options_action action;
	const char *config;
	const char *plane;
	const char *run_dir;
	const char *state_dir;
	const char *log_level;
	bool early; /* see early.h */
};

/** options_parse - parse the command line. Returns 0, or -EINVAL in @fault. Prints nothing. */
int options_parse(int argc, char **argv, struct options *out, struct fault *fault);

/** options_print_help - print the usage text to standard output. */
void options_print_help(void);

/**
 * options_load_config - load the configuration files and apply the command-line overrides.
 *
 * Blocks. Returns 0 and sets *out, to be freed with config_free(), or a negative errno in @fault.
 */
int options_load_config(const struct options *options, struct config **out, struct fault *fault);

#define OPTIONS_PATH_SIZE (PATH_MAX + 16)

/**
 * options_boot_maps_file - return the path of "known-maps", which lists the maps needed at boot.
 */
const char *options_boot_maps_file(const struct options *options, char path[OPTIONS_PATH_SIZE]);
