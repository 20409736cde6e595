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

#define REVALIDATE_BURST 8         /* our limit: revalidations in a burst */
#define REVALIDATE_INTERVAL_MS 500 /* after the burst, one per this interval */

bool change_limit_allows(struct link_change_limit *change_limit, uint64_t now_ms)
{
	const uint64_t intervals = (now_ms - change_limit->since_ms) / REVALIDATE_INTERVAL_MS;

	change_limit->since_ms += intervals * REVALIDATE_INTERVAL_MS;
	change_limit->holds -= (uint32_t)MIN_OF(intervals, (uint64_t)change_limit->holds);
	change_limit->due = change_limit->holds == REVALIDATE_BURST;
	change_limit->holds += !change_limit->due;
	return !change_limit->due;
}

void link_on_luns_changed(struct worker *worker, struct link *origin)
{
	struct link_change_limit *change_limit = &origin->change_limit;

	if (change_limit_allows(change_limit, worker->clock.now_ms))
		link_revalidate(worker, origin);
	else
		timer_arm_sooner(&worker->timers, &origin->timer,
				 (change_limit->since_ms + REVALIDATE_INTERVAL_MS) * NS_PER_MS);
}

/*
 * Changes of the LUN inventory are rate-limited: a LUN that reports one with every response would
 * otherwise keep all other LUNs of its target from completing any I/O. A change that a LUN reports
 * about itself is always handled immediately.
 */
void link_on_lun_events(struct worker *worker, struct link *origin, const struct dsm_rule *rule)
{
	const uint32_t lun_events = rule->events & DSM_EVENTS_REVALIDATE;

	if (lun_events == DSM_EVENT_LUNS)
		link_on_luns_changed(worker, origin);
	else if (lun_events != 0)
		link_revalidate(worker, origin);
}

void link_revalidate(struct worker *worker, struct link *origin)
{
	bool in_use = false;
	struct link *link;

	worker->revalidation_seq++;
	origin->change_limit.due = false;
	list_for_each(link, &worker->open_links, node) {
		if (link != origin && (origin->target == 0 || link->target != origin->target))
			continue;
		link->change_limit = origin->change_limit;
		link->revalidation_seq = worker->revalidation_seq;
		in_use |= link->in_use;
		link->in_use = false;
	}
	engine_notify_luns_suspect(worker, origin);
	/* A thousand LUNs may report the same change in a row. Rebuild the maps only once. */
	if (in_use)
		maps_on_revalidate(worker);
}
