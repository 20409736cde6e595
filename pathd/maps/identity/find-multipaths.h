/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The option find-multipaths, which lets a LUN remain a plain disk, and the wwids file of
 * multipath-tools, which lists LUNs that get a map anyway.
 * Source: multipath.conf(5), find_multipaths.
 */
#pragma once

#include <stdbool.h>

#include "config/config.h"

struct manager;
struct path;

/** The wwids file as it was last read. Only find-multipaths.c uses this. */
struct wwids_file {
	char *text;                  /* NULL: not read yet, or missing */
	struct wwids_reader *reader; /* NULL: the file is not being read */
};

/** Returns the mode in effect. A data plane without disks gives every LUN a map. */
enum config_find_multipaths find_multipaths_mode(const struct manager *manager);

/** Returns whether the path's LUN gets a map regardless of the number of its paths. */
bool find_multipaths_selects(const struct path *path);

/**
 * Starts reading the wwids file, if the mode uses it. Commands reply only after the file has been
 * read and the paths without a map have been placed again.
 */
void wwids_file_read(struct manager *manager);
bool wwids_file_is_being_read(const struct manager *manager);
void wwids_file_free(struct manager *manager);
