/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The lines of the bindings file of multipath-tools: "NAME WWID". pathd ends each line that it adds
 * with a comment that identifies the host, because administrators copy this file between nodes.
 */
#pragma once

#define BINDINGS_FILE "/etc/multipath/bindings"
#define BINDINGS_COMMENT "# added by pathd" /* the part that is the same on all hosts */

struct bindings_mark {
	char text[32];
};

struct binding {
	char name[256], wwid[256];
	bool is_own; /* this host's pathd has added it, so it is no setting */
};

/** Returns the comment for this host's lines. It reads files in etc below @root, which may be "". */
struct bindings_mark bindings_mark_read(const char *root);

/** Returns false if @line is a comment or has no WWID. */
bool binding_parse(const char *line, const struct bindings_mark *mark, struct binding *out);
