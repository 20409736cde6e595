/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <stdio.h>
#include <string.h>

#include "pathd/dsm-race.h"

/* ---- choosing the next LUN ---- */

/* Wait for all keys to be read: if this node is already fenced on a LUN, it has lost. */
static bool is_awaited(const struct dsm_race_unit *unit, uint64_t waited_ms)
{
	return unit->turn == DSM_RESERVATION_TURN_LOOKS &&
	       waited_ms < (unit->reached ? DSM_RACE_ANSWER_MS : DSM_RACE_PATIENCE_MS);
}

static bool is_taking(const struct dsm_race_unit *unit, uint64_t waited_ms, uint64_t patience_ms)
{
	return unit->turn == DSM_RESERVATION_TURN_TAKES && unit->reached &&
	       waited_ms < unit->gone_ms + patience_ms;
}

static bool one_hangs(const struct dsm_race_unit *units, size_t count, uint64_t waited_ms)
{
	for (size_t i = 0; i < count; i++)
		if (units[i].turn == DSM_RESERVATION_TURN_TAKES && units[i].reached &&
		    !is_taking(&units[i], waited_ms, DSM_RACE_ANSWER_MS))
			return true;
	return false;
}

size_t dsm_race_next(const struct dsm_race_unit *units, size_t count, uint64_t waited_ms, bool won)
{
	const uint64_t patience_ms = one_hangs(units, count, waited_ms) ? DSM_RACE_PATIENCE_MS
									: DSM_RACE_ANSWER_MS;
	size_t next = count;

	for (size_t i = count; i-- > 0;) {
		if (is_awaited(&units[i], waited_ms) ||
		    (is_taking(&units[i], waited_ms, patience_ms) && !won))
			return count;
		if (units[i].turn == DSM_RESERVATION_TURN_WAITS)
			next = i;
	}
	return next;
}

/* ---- deciding the winner if LUNs are missing ---- */

void dsm_race_count(struct dsm_race_result *result, const char *wwid, bool fenced)
{
	char *first = fenced ? result->first_fenced : result->first_missing;

	if (fenced)
		result->fenced++;
	else
		result->missing++;
	if (!*first || strcmp(wwid, first) < 0)
		snprintf(first, sizeof(result->first_fenced), "%s", wwid);
}

bool dsm_race_decides(const struct dsm_race_result *result)
{
	return result->fenced > result->missing ||
	       (result->fenced == result->missing &&
		strcmp(result->first_fenced, result->first_missing) < 0);
}
