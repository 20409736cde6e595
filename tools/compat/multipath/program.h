/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The multipath program, which lists, removes and creates maps through pathd. */
#pragma once

#include <stdio.h>

/** multipath_main - run multipath. Returns the exit status, 0 or 1 as in multipath(8). */
int multipath_main(int argc, char **argv, FILE *out, FILE *errors);
