/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Remembers the names of objects that were removed since the daemon started. Removing such an
 * object again succeeds without a change. Any other unknown name may be a typo, so it causes an
 * error that lists the existing names.
 */
#pragma once

#include <stddef.h>

#include "pathd/cause.h"
#include "manager-types.h"

/** removed_note - record that @name was removed. @noun is a static string: "portal", "map", … */
void removed_note(struct manager *manager, const char *noun, const char *name);
bool was_removed_earlier(const struct manager *manager, const char *noun, const char *name);
void removed_free(struct manager *manager);

/** A list of the existing names, for an error message. */
struct removed_suggestions {
	char text[180];
	size_t omitted; /* names that did not fit */
};

void removed_suggest(struct removed_suggestions *others, const char *name);

/**
 * removed_reply - handle a command to remove @name, which does not exist.
 *
 * If it was removed earlier, returns 0 and reports through @reply that nothing changed. Otherwise
 * returns -ENOENT, and @fault lists @others.
 */
int removed_reply(struct manager *manager, const struct manager_reply *reply, const char *noun,
		  const char *name, const struct removed_suggestions *others, enum cause cause,
		  struct fault *fault);
