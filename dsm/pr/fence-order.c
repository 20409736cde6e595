/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <stdio.h>
#include <string.h>

#include "pathd/dsm-fence-order.h"

/* ---- choosing the next LUN ---- */

/* Wait for all keys to be read: if this node is already fenced on a LUN, it has lost. */
static bool is_reading(const struct dsm_fence_order_lun *lun, uint64_t waited_ms)
{
	return lun->phase == DSM_FENCE_PHASE_READING &&
	       waited_ms < (lun->has_path ? DSM_FENCE_RESPONSE_MS : DSM_FENCE_NO_PATH_MS);
}

static bool is_preempting(const struct dsm_fence_order_lun *lun, uint64_t waited_ms,
			  uint64_t timeout_ms)
{
	return lun->phase == DSM_FENCE_PHASE_PREEMPTING && lun->has_path &&
	       waited_ms < lun->proceed_ms + timeout_ms;
}

static bool any_lun_hangs(const struct dsm_fence_order_lun *luns, size_t count, uint64_t waited_ms)
{
	for (size_t i = 0; i < count; i++)
		if (luns[i].phase == DSM_FENCE_PHASE_PREEMPTING && luns[i].has_path &&
		    !is_preempting(&luns[i], waited_ms, DSM_FENCE_RESPONSE_MS))
			return true;
	return false;
}

size_t dsm_fence_order_next(const struct dsm_fence_order_lun *luns, size_t count,
			    uint64_t waited_ms, bool won)
{
	const uint64_t timeout_ms = any_lun_hangs(luns, count, waited_ms) ? DSM_FENCE_NO_PATH_MS
									  : DSM_FENCE_RESPONSE_MS;
	size_t next = count;

	for (size_t i = count; i-- > 0;) {
		if (is_reading(&luns[i], waited_ms) ||
		    (is_preempting(&luns[i], waited_ms, timeout_ms) && !won))
			return count;
		if (luns[i].phase == DSM_FENCE_PHASE_WAITING)
			next = i;
	}
	return next;
}

/* ---- deciding the winner if LUNs are missing ---- */

void dsm_fence_order_count(struct dsm_fence_order_result *result, const char *wwid, bool fenced)
{
	char *first = fenced ? result->first_fenced : result->first_missing;

	if (fenced)
		result->fenced++;
	else
		result->missing++;
	if (!*first || strcmp(wwid, first) < 0)
		snprintf(first, sizeof(result->first_fenced), "%s", wwid);
}

bool dsm_fence_order_won(const struct dsm_fence_order_result *result)
{
	return result->fenced > result->missing ||
	       (result->fenced == result->missing &&
		strcmp(result->first_fenced, result->first_missing) < 0);
}
