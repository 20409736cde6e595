/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Names of states in human-readable text. Some states were renamed after 0.1.0, but scripts compare
 * the released values, so Varlink, --json, --output, metrics and journal fields keep them. See
 * RENAMED STATES AND FIELDS in pathctl(1).
 */
#pragma once

#include <string.h>

#include "base/array.h"

/** state_display_name - return the name to print for a path, session or reservation @state. */
static inline const char *state_display_name(const char *state)
{
	static const struct {
		const char *value;
		const char *name;
	} renamed[] = {
		{ "gated", "awaiting-key" },   /* path */
		{ "waiting", "reconnecting" }, /* session */
		{ "twin", "duplicate-id" },    /* reservation */
		{ "left", "unregistered" },    /* reservation */
	};

	for (size_t i = 0; i < ARRAY_SIZE(renamed); i++)
		if (strcmp(renamed[i].value, state) == 0)
			return renamed[i].name;
	return state;
}
