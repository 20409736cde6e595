/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Takes slow paths out of the active path group, and reports them. */

#include "base/array.h"
#include "util/timer.h"
#include "health.h"
#include "maps/paths/paths.h"

bool path_is_slow(const struct path *path)
{
	return path->latency.slow.state == DSM_SLOW_MARGINAL;
}

/* The kernel data plane would have to load a new table for each short suspicion. */
bool map_skips_outliers(const struct map *map)
{
	return (map->plan.policy->flags & POLICY_SKIPS_OUTLIERS) &&
	       !plane_traits(map->manager)->has_path_selectors;
}

static void report_state(struct path *path, enum manager_event_level level,
			 enum manager_path_state from, enum manager_path_state to, const char *why)
{
	path->since_us = wall_clock_us();
	path_note(path, why);
	origin_state_event(&path->origin, EVENT_STATE_CHANGE, level, manager_path_state_name(from),
			   manager_path_state_name(to), "%s through %s: %s",
			   path->map->record->stored.name,
			   path->nexus->portal[0] ? path->nexus->portal : path->nexus->target, why);
}

void slow_path_report(struct path *path)
{
	const struct dsm_slow *slow = &path->latency.slow;
	char why[160];

	if (path_is_slow(path)) {
		snprintf(why, sizeof(why),
			 "slow: a read takes %.1f ms, but %.1f ms on another path",
			 (double)slow->latency_us / 1000, (double)slow->peer_latency_us / 1000);
		if (slow_portal_is_accepted(path->nexus))
			condition_clear(&path->origin, CONDITION_PATH_SLOW);
		else if (condition_raise(&path->origin, CONDITION_PATH_SLOW, "%s", why))
			report_state(path, MANAGER_EVENT_WARNING, MANAGER_PATH_UP,
				     MANAGER_PATH_MARGINAL, why);
	} else if (condition_is_active(&path->origin, CONDITION_PATH_SLOW)) {
		condition_clear(&path->origin, CONDITION_PATH_SLOW);
		/* If the path has failed, that has its own event. */
		if (path->dsm.state == DSM_PATH_USABLE)
			report_state(path, MANAGER_EVENT_INFO, MANAGER_PATH_MARGINAL,
				     MANAGER_PATH_UP, "no longer avoided as a slow path");
	}
}

void slow_paths_acknowledge(struct map *map)
{
	const struct nexus *nexus;
	struct path *path;
	bool any = false;

	list_for_each(path, &map->paths, in_map) {
		if (!condition_is_active(&path->origin, CONDITION_PATH_SLOW))
			continue;
		slow_portal_set_accepted(path->nexus, true);
		any = true;
	}
	if (!any)
		return;
	list_for_each(nexus, &map->manager->maps->nexuses, node)
		list_for_each(path, &nexus->paths, node)
			if (path_is_slow(path))
				slow_path_report(path);
}

void slow_path_clear(struct path *path)
{
	dsm_slow_clear(&path->latency.slow, manager_now_ms(path->nexus->manager));
	slow_path_report(path);
}

void slow_path_remove(struct path *path)
{
	path->latency = (struct path_latency){ .check = path->latency.check };
	condition_clear(&path->origin, CONDITION_PATH_SLOW);
}

static bool is_avoided(const struct path *path)
{
	const enum dsm_slow_state state = path->latency.slow.state;

	return state >= DSM_SLOW_UNLOADED ||
	       (state == DSM_SLOW_OUTLIER && map_skips_outliers(path->map));
}

bool path_is_in_use_for_policy(const struct path *path)
{
	const struct path *other;

	list_for_each(other, &path->map->paths, in_map)
		if (other->latency.peer == PATH_PEER_DISPLACED && !path_is_slow(other) &&
		    path_allows(other, PATH_HOLDS_IO))
			return other == path;
	return path->in_use;
}

/* A read on any other path may move the LUN to a passive controller, or be slow by design. */
static bool is_optimized(const struct path *path)
{
	return path->group != POLICY_GROUP_NONE && path->dsm.lun.port.state == DSM_ALUA_OPTIMIZED &&
	       !path->dsm.not_owner;
}

/*
 * Without ALUA, every path counts as optimized, even one to a passive controller or to a gateway with
 * a separate cache. Portals that share their sessions lead to one controller.
 */
static bool has_one_target_port(const struct path *first)
{
	const struct nexus *own = first->nexus;
	const struct path *path;

	list_for_each(path, &first->map->paths, in_map)
		if (path->nexus->target != own->target ||
		    path->nexus->portal_set != own->portal_set)
			return false;
	return own->portal_set != 0;
}

/* The paths that are compared: the active group or, if that has one path, all optimized paths. */
struct peer_set {
	const struct path *first; /* a usable path of the active group; NULL: there is none */
	bool has_reserves;
};

/* On some arrays, only the preferred port group performs as an optimized one should. */
static bool is_member(const struct peer_set *set, const struct path *path)
{
	if (!set->has_reserves)
		return set->first && path->group == set->first->group;
	return is_optimized(path) && path->dsm.lun.port.alua == set->first->dsm.lun.port.alua &&
	       path->dsm.lun.port.preferred == set->first->dsm.lun.port.preferred;
}

/*
 * Counts failed paths too. A slow path then stays in its group when its last peer fails, and the
 * kernel data plane need not load a table in the middle of a failover.
 */
static size_t count_members(const struct peer_set *set, const struct map *map)
{
	const struct path *path;
	size_t count = 0;

	list_for_each(path, &map->paths, in_map)
		count += is_member(set, path);
	return count;
}

/* Returns whether test reads may go to the optimized paths of other groups. */
static bool may_read_reserves(const struct path *first)
{
	return is_optimized(first) && (first->dsm.lun.port.alua || has_one_target_port(first));
}

static struct peer_set find_peers(const struct map *map)
{
	struct peer_set set = { 0 };
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (path_allows(path, PATH_HOLDS_IO) &&
		    path->group < (set.first ? set.first->group : POLICY_GROUP_NONE))
			set.first = path;
	set.has_reserves = set.first && count_members(&set, map) == 1 &&
			   may_read_reserves(set.first);
	return set;
}

static bool has_group(const struct map *map, uint32_t group)
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (path->group == group)
			return true;
	return false;
}

/* Moves the avoided paths to a new group behind @last, the last group of their peers. */
static void move_behind(struct map *map, uint32_t last)
{
	struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (path->group > last && path->group != POLICY_GROUP_NONE)
			path->group++;
	list_for_each(path, &map->paths, in_map)
		if (is_avoided(path))
			path->group = last + 1;
}

/* Moves each avoided path to a separate group behind @last, and leaves no empty group. */
static void move_each_behind(struct map *map, uint32_t last)
{
	struct path *path, *other;

	list_for_each(path, &map->paths, in_map) {
		const uint32_t old = path->group;

		if (!is_avoided(path))
			continue;
		list_for_each(other, &map->paths, in_map)
			other->group += other->group > last && other->group != POLICY_GROUP_NONE;
		path->group = ++last;
		if (has_group(map, old))
			continue;
		list_for_each(other, &map->paths, in_map)
			other->group -= other->group > old && other->group != POLICY_GROUP_NONE;
		last--;
	}
}

void slow_paths_regroup(struct map *map)
{
	const struct peer_set set = find_peers(map);
	const size_t members = count_members(&set, map);
	bool any_avoided = false;
	struct path *path;
	uint32_t last = 0;

	list_for_each(path, &map->paths, in_map) {
		const bool is_alone = set.has_reserves && path == set.first;

		if (members < 2 || !is_member(&set, path) || !path_allows(path, PATH_HOLDS_IO)) {
			path->latency.peer = PATH_NO_PEER;
			slow_path_clear(path);
		} else if (is_alone && path->latency.slow.state == DSM_SLOW_UNLOADED) {
			path->latency.peer = PATH_PEER_DISPLACED;
		} else {
			path->latency.peer = PATH_PEER;
		}
		if (is_member(&set, path))
			last = MAX_OF(last, path->group);
		any_avoided |= is_avoided(path);
	}
	if (any_avoided && set.has_reserves)
		move_each_behind(map, last);
	else if (any_avoided)
		move_behind(map, last);
}
