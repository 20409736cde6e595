/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Helpers shared by the wildcard tables. */
#pragma once

#include <stdint.h>

struct multipath_path;
struct multipath_view;

/** multipath_put - format the value of a field, truncating it to MULTIPATH_FIELD_SIZE. */
void multipath_put(char *field, const char *format, ...) __attribute__((format(printf, 2, 3)));

/** multipath_copy - the same for a plain text, at a tenth of the cost. */
void multipath_copy(char *field, const char *text);

/** multipath_put_size - format a size, such as "10G" or "1.5T". */
void multipath_put_size(char *field, int64_t bytes);

/** multipath_put_file - copy a sysfs attribute of @disk, or @fallback if it is unreadable. */
void multipath_put_file(char *field, const struct multipath_view *view, const char *disk,
			const char *file, const char *fallback);

/**
 * multipath_priority - the priority as multipathd's "alua" prioritizer computes it; 1 without ALUA.
 */
int multipath_priority(const struct multipath_path *path);
