/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Describes pathd's behaviour in multipath.conf syntax, for programs that read it to learn how maps
 * are created.
 */
#pragma once

#include <stdio.h>

#include "base/fault.h"

struct multipath_view;

/** config_print - print the settings in effect, and those of each map. Returns 0 or -errno. */
int config_print(FILE *out, const char *socket, const struct multipath_view *view,
		 struct fault *fault);

enum find_mode { FIND_NO, FIND_YES, FIND_STRICT };

/** config_find_mode - return pathd's find-multipaths as an enum find_mode, or -errno. */
int config_find_mode(const char *socket, struct fault *fault);
