/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Determines the configuration that multipath-tools applies. It differs from the text of
 * multipath.conf: there are built-in defaults for each array, invalid lines are ignored, and a
 * running multipathd may not have read the latest changes.
 */
#pragma once

struct conf;
struct plan;

/** The complete configuration as multipath-tools prints it. */
struct effective_dump {
	char *text;   /* NULL: not available */
	bool running; /* from a running multipathd, which has also set the sessions' timeouts */
};

/** effective_query - run `multipathd show config` or `multipath -t`. Blocks. Free ->text. */
struct effective_dump effective_query(void);

/**
 * effective_read - read the effective configuration, and report the lines that are not part of it.
 * @out: must be freed with conf_free(); stays empty if the host does not use multipath-tools
 *
 * Without a dump, the files are combined with the built-in settings that an earlier import saved.
 */
void effective_read(struct plan *plan, const char *root, const struct effective_dump *dump,
		    struct conf *out);
