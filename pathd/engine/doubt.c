/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * LUN revalidation in the engine. When a target changes its LUN mapping, it reports a unit
 * attention for each existing LUN on each session, but a LUN whose volume was replaced reports
 * nothing. So the first report applies to all LUNs and sessions of that target. I/O to each LUN
 * pauses until its WWID has been reread, and the I/O that was in flight is then resent.
 */
#include "base/array.h"
#include "pathd/dsm-verdict.h"

#include "engine.h"
#include "link.h"
#include "map.h"

#define HOLDS_MAX 8 /* our limit: revalidations in a burst */
#define CALM_MS 500 /* after the burst, one per this interval */

bool unrest_allows(struct link_unrest *unrest, uint64_t now_ms)
{
	const uint64_t calm = (now_ms - unrest->since_ms) / CALM_MS;

	unrest->since_ms += calm * CALM_MS;
	unrest->holds -= (uint32_t)MIN_OF(calm, (uint64_t)unrest->holds);
	unrest->due = unrest->holds == HOLDS_MAX;
	unrest->holds += !unrest->due;
	return !unrest->due;
}

void link_hear_luns(struct worker *worker, struct link *heard)
{
	struct link_unrest *unrest = &heard->unrest;

	if (unrest_allows(unrest, worker->clock.now_ms))
		link_doubt(worker, heard);
	else
		timer_arm_sooner(&worker->timers, &heard->timer,
				 (unrest->since_ms + CALM_MS) * NS_PER_MS);
}

/*
 * Changes of the LUN inventory are rate-limited: a LUN that reports one with every response would
 * otherwise keep all other LUNs of its target from completing any I/O. A change that a LUN reports
 * about itself is always handled immediately.
 */
void link_hear(struct worker *worker, struct link *heard, const struct dsm_rule *rule)
{
	const uint32_t doubt = rule->events & DSM_EVENTS_DOUBT;

	if (doubt == DSM_EVENT_LUNS)
		link_hear_luns(worker, heard);
	else if (doubt != 0)
		link_doubt(worker, heard);
}

void link_doubt(struct worker *worker, struct link *heard)
{
	bool in_use = false;
	struct link *link;

	worker->doubts++;
	heard->unrest.due = false;
	list_for_each(link, &worker->open_links, node) {
		if (link != heard && (heard->target == 0 || link->target != heard->target))
			continue;
		link->unrest = heard->unrest;
		link->doubts = worker->doubts;
		in_use |= link->in_use;
		link->in_use = false;
	}
	engine_tell_doubt(worker, heard);
	/* A thousand LUNs may report the same change in a row. Rebuild the maps only once. */
	if (in_use)
		maps_on_doubt(worker);
}
