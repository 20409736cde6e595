/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Replies to commands that remove an object that does not exist. The reply lists the existing names,
 * because the name may be a typo. For a map, that is an error unless it was removed since the daemon
 * started: the administrator may be about to unmap a LUN that is still in use.
 */
#pragma once

#include <stddef.h>

#include "pathd/cause.h"
#include "manager-types.h"

/** removed_note - record that @name was removed. @noun is a static string: "map" or "name" */
void removed_note(struct manager *manager, const char *noun, const char *name);
bool was_removed_earlier(const struct manager *manager, const char *noun, const char *name);
void removed_free(struct manager *manager);

/** A list of the existing names, for an error message. */
struct removed_suggestions {
	char text[180];
	size_t omitted; /* names that did not fit */
};

void removed_suggest(struct removed_suggestions *others, const char *name);

/** removed_reply_absent - report through @reply that nothing changed, and list @others. */
void removed_reply_absent(struct manager *manager, const struct manager_reply *reply,
			  const char *noun, const char *name,
			  const struct removed_suggestions *others);

/**
 * removed_reply_map - handle a command to remove the map @name, which does not exist.
 *
 * If it was removed earlier, returns 0 and reports through @reply that nothing changed. Otherwise
 * returns -ENOENT, and @fault lists @others.
 */
int removed_reply_map(struct manager *manager, const struct manager_reply *reply, const char *name,
		      const struct removed_suggestions *others, struct fault *fault);
