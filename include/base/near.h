/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Edit distance, used to suggest the intended name when the user mistypes one. */
#pragma once

#include <stddef.h>
#include <string.h>

#include "base/array.h"

#define NEAR_NAME_MAX 256   /* bytes including the NUL; longer names never match */
#define NEAR_DISTANCE_MAX 3 /* our limit: largest distance that is treated as a typo */

/**
 * near_edit_distance - return the Levenshtein distance between @a and @b: the number of characters
 * to change, insert or delete. Returns NEAR_NAME_MAX if either string is too long.
 */
static inline unsigned int near_edit_distance(const char *a, const char *b)
{
	unsigned int row[NEAR_NAME_MAX];
	const size_t width = strlen(b);

	if (width >= NEAR_NAME_MAX || strlen(a) >= NEAR_NAME_MAX)
		return NEAR_NAME_MAX;
	for (unsigned int i = 0; i <= width; i++)
		row[i] = i;
	for (unsigned int y = 1; a[y - 1]; y++) {
		unsigned int diagonal = row[0];

		row[0] = y;
		for (size_t x = 1; x <= width; x++) {
			const unsigned int changed = diagonal + (a[y - 1] != b[x - 1]);
			const unsigned int shifted = MIN_OF(row[x], row[x - 1]) + 1;

			diagonal = row[x];
			row[x] = MIN_OF(changed, shifted);
		}
	}
	return row[width];
}
