/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Describes pathd's behaviour in multipath.conf syntax, for programs that read it to learn how maps
 * are created.
 */
#pragma once

#include <stdio.h>

struct multipath_view;

/** config_print - print the configuration, with @maps (unless NULL) in the section "multipaths". */
void config_print(FILE *out, const struct multipath_view *maps);
