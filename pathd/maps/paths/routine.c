/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "routine.h"

#include "base/array.h"

#define TURNS_MAX 4U /* our limit: bounds the delay for a change that only one session shows */

static bool has_backlog(void *owner)
{
	const struct manager *manager = owner;
	const struct plane_host_ops *host = manager->setup.plane_ops->host;

	return host && host->has_backlog(manager->plane);
}

void maps_open_wheels(struct manager *manager)
{
	struct manager_maps *maps = manager->maps;

	maps->routine.must_wait = has_backlog;
	maps->routine.owner = manager;
	wheel_open(&maps->timers, manager->setup.event, WHEEL_EXACT);
	wheel_open(&maps->routine, manager->setup.event, WHEEL_ROUTINE);
}

void routine_schedule(struct manager *manager, struct wheel_timer *timer, uint32_t period_ms)
{
	wheel_set(&manager->maps->routine, timer,
		  next_multiple(manager_now_ms(manager), period_ms));
}

void path_arm_timer(struct path *path)
{
	struct manager_maps *maps = path->nexus->manager->maps;
	const struct dsm_path *dsm = &path->dsm;

	if (!dsm->has_wake)
		wheel_timer_stop(&path->timer);
	else if (dsm->slack_ms > 0)
		wheel_set(&maps->routine, &path->timer,
			  next_multiple(dsm->wake_ms - 1, dsm->slack_ms));
	else
		wheel_set(&maps->timers, &path->timer, dsm->wake_ms);
}

void path_update_timer(struct path *path)
{
	dsm_path_retime(&path->dsm, manager_now_ms(path->nexus->manager));
	path_arm_timer(path);
}

static bool is_working(const struct path *path)
{
	return path->nexus->state == MANAGER_SESSION_UP && path->nexus->scan.state == SCAN_LISTED &&
	       path_allows(path, PATH_HOLD_NO_MAP | PATH_HOLDS_COMMAND | PATH_HOLDS_SERVICE |
					 PATH_HOLD_UNRESPONSIVE);
}

static bool shows_same_luns(const struct nexus *a, const struct nexus *b)
{
	return a->scan.list_hash == b->scan.list_hash &&
	       a->paths_by_lun.count == b->paths_by_lun.count;
}

/* The paths of any one map lead to the other sessions, without a search through all of them. */
bool routine_has_turn(const struct nexus *nexus, const struct wheel_timer *timer,
		      uint32_t period_ms)
{
	const struct path *own, *path;
	unsigned int count = 1, position = 0;

	if (list_empty(&nexus->paths))
		return true;
	own = list_first(&nexus->paths, struct path, node);
	if (!is_working(own))
		return true;
	list_for_each(path, &own->map->paths, in_map) {
		if (path->nexus == nexus || path->nexus->target != nexus->target ||
		    !is_working(path))
			continue;
		if (!shows_same_luns(path->nexus, nexus))
			return true;
		count++;
		position += path->nexus->id < nexus->id;
	}
	count = MIN_OF(count, TURNS_MAX);
	return timer->at_ms / period_ms % count == position % count;
}
