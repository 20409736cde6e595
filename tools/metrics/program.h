/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The entry point of pathd-metrics. */
#pragma once

#include <stdio.h>

/**
 * metrics_main - run pathd-metrics(8).
 * @input: standard input; if it is a connected socket, it is treated as a scraper's connection,
 *   unless --check or --textfile is given
 *
 * Returns the exit status: 0 on success, 1 if pathd does not respond or the output cannot be
 * written, 2 for a usage error. After serving a scraper it is always 0, because errors are
 * reported in the response.
 */
int metrics_main(int argc, char **argv, int input, FILE *out, FILE *errors);
