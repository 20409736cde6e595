/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Remembers the paths that each map should have, and counts those that it has lost. If a LUN
 * vanishes, no path object is left to show the loss, but the map has less redundancy than the
 * administrator has set up.
 *
 * A path is expected from the moment it joins its map until it is removed on purpose or its loss is
 * acknowledged. The table store_lost_paths has all expected paths, because the next daemon must
 * regard each as lost until it has found it.
 */
#include <stdlib.h>
#include <string.h>

#include "maps/identity/identity.h"
#include "paths.h"
#include "util/log.h"
#include "util/memory.h"
#include "util/run-state.h"
#include "util/timer.h"

/** The paths of a map through one portal or port. */
struct expected_path {
	struct expected_path *next;
	bool missing;       /* a session may lack the path; otherwise none needs to be examined */
	uint64_t lost_us;   /* CLOCK_REALTIME of its last loss; 0: before this daemon started */
	const char *portal; /* follows ->target; "" for other transports */
	char target[];
};

static const char *portal_of(const struct nexus *nexus)
{
	return nexus->kind == NEXUS_ISCSI ? nexus->portal : "";
}

static bool is_through(const struct expected_path *expected, const struct nexus *nexus)
{
	return strcmp(expected->portal, portal_of(nexus)) == 0 &&
	       strcmp(expected->target, nexus->target) == 0;
}

static struct expected_path *find(const struct map_record *record, const struct nexus *nexus)
{
	struct expected_path *expected = record->expected_paths;

	while (expected && !is_through(expected, nexus))
		expected = expected->next;
	return expected;
}

/* ---- records ---- */

static struct expected_path *add(struct map_record *record, const char *target, const char *portal)
{
	struct expected_path *expected =
		memory_new(sizeof(*expected) + strlen(target) + strlen(portal) + 2);

	expected->portal = strcpy(stpcpy(expected->target, target) + 1, portal);
	expected->next = record->expected_paths;
	record->expected_paths = expected;
	return expected;
}

static void store(struct manager *manager, const struct map_record *record,
		  const struct expected_path *expected, enum store_op op)
{
	struct store_change change = { .op = op, .table = &store_lost_paths };
	struct store_lost_path *row = &change.lost_path;

	strcpy(row->wwid, record->stored.wwid);
	snprintf(row->target_name, sizeof(row->target_name), "%s", expected->target);
	snprintf(row->portal, sizeof(row->portal), "%s", expected->portal);
	manager_store(manager, &change, 1, NULL, NULL);
}

static void stop_expecting(struct manager *manager, struct map_record *record,
			   struct expected_path *expected)
{
	struct expected_path **link = &record->expected_paths;

	if (!manager->life.closing && !run_state_host_is_stopping(manager->setup.run_state))
		store(manager, record, expected, STORE_DELETE);
	while (*link != expected)
		link = &(*link)->next;
	*link = expected->next;
	free(expected);
}

/* A port without a stable name could never be seen to return. */
static struct expected_path *expect(const struct path *path)
{
	const struct nexus *nexus = path->nexus;
	struct map_record *record = path->map->record;
	struct expected_path *expected = find(record, nexus);

	if (expected || nexus_array_name(nexus) != nexus->target)
		return expected;
	expected = add(record, nexus->target, portal_of(nexus));
	store(nexus->manager, record, expected, STORE_PUT);
	return expected;
}

void map_record_add_lost_path(struct map_record *record, const struct store_lost_path *lost)
{
	add(record, lost->target_name, lost->portal)->missing = true;
}

void lost_paths_free(struct map_record *record)
{
	for (struct expected_path *expected; (expected = record->expected_paths); free(expected))
		record->expected_paths = expected->next;
}

void lost_paths_clear(struct manager *manager, struct map_record *record)
{
	while (record->expected_paths)
		stop_expecting(manager, record, record->expected_paths);
}

/* ---- counting ---- */

bool map_expects_path_of(const struct map *map, const struct nexus *nexus)
{
	return nexus->wanted && find(map->record, nexus);
}

static bool lacks_path(const struct map *map, const struct expected_path *expected,
		       const struct nexus *nexus)
{
	return nexus->wanted && is_through(expected, nexus) && !map_has_path_of(map, nexus);
}

bool nexus_has_listed_luns(const struct nexus *nexus)
{
	const struct path *path;

	list_for_each(path, &nexus->paths, node)
		if (!path->dsm.has_lun && path->dsm.reason != DSM_PATH_REASON_LUN_GONE)
			return false;
	return nexus->number != 0 && nexus->scan.state == SCAN_LISTED;
}

/*
 * A portal can have several sessions. missing-sessions.c counts those whose first login has failed.
 * A port of another transport disappears with its last disk.
 */
static void add_losses(const struct map *map, const struct expected_path *expected,
		       struct lost_paths *out)
{
	bool is_port_gone = !expected->portal[0], is_unmapped = false;
	const struct nexus *nexus;

	if (!expected->missing)
		return;
	list_for_each(nexus, &map->manager->maps->nexuses, node) {
		if (!lacks_path(map, expected, nexus))
			continue;
		is_port_gone = false;
		if (nexus->presence.state == NEXUS_ABSENT)
			continue;
		out->count++;
		is_unmapped |= nexus->presence.state == NEXUS_KNOWN &&
			       (!expected->portal[0] || nexus_has_listed_luns(nexus));
	}
	out->count += is_port_gone;
	if (is_unmapped || is_port_gone) {
		if (out->unmapped_portals++ == 0 || expected->lost_us < out->unmapped_us)
			out->unmapped_us = expected->lost_us;
		out->unmapped_at = expected->portal[0] ? expected->portal : expected->target;
	}
}

struct lost_paths lost_paths_of(const struct map *map)
{
	struct lost_paths lost = { 0 };

	for (const struct expected_path *each = map->record->expected_paths; each;
	     each = each->next)
		add_losses(map, each, &lost);
	return lost;
}

/* ---- events ---- */

/*
 * On other transports, pathd sees only that the disk is gone. If the path still worked, an
 * administrator has deleted the disk.
 */
static bool is_loss(const struct path *path)
{
	if (!path->map || !path->nexus->wanted || (path->map->holds & MAP_HOLD_REMOVED))
		return false;
	return path->nexus->kind == NEXUS_ISCSI ||
	       (!dsm_path_in_service(&path->dsm) && !path->dsm.admin_failed);
}

void lost_paths_add(const struct path *path)
{
	struct expected_path *expected = is_loss(path) ? expect(path) : NULL;

	if (!expected)
		return;
	expected->missing = true;
	expected->lost_us = wall_clock_us();
}

void lost_paths_on_join(const struct path *path)
{
	struct expected_path *expected = expect(path);
	const struct nexus *nexus;

	if (!expected || !expected->missing)
		return;
	list_for_each(nexus, &path->map->manager->maps->nexuses, node)
		if (nexus != path->nexus && lacks_path(path->map, expected, nexus))
			return;
	expected->missing = false;
}

static bool has_path_through(const struct map *map, const struct expected_path *expected)
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (is_through(expected, path->nexus))
			return true;
	return false;
}

void lost_paths_on_leave(struct map *map, const struct nexus *nexus)
{
	struct expected_path *expected = find(map->record, nexus);

	if (expected && !expected->missing && !has_path_through(map, expected))
		stop_expecting(map->manager, map->record, expected);
}

void lost_paths_on_session(const struct nexus *nexus)
{
	struct map *map;

	list_for_each(map, &nexus->manager->maps->all, node)
		for (const struct expected_path *each = map->record->expected_paths; each;
		     each = each->next)
			if (each->missing && is_through(each, nexus))
				map_touch(map);
}

void lost_paths_on_logout(const struct nexus *nexus)
{
	struct manager *manager = nexus->manager;
	struct map_record *record;
	const struct nexus *other;

	list_for_each(other, &manager->maps->nexuses, node)
		if (other != nexus && other->target == nexus->target &&
		    strcmp(other->portal, nexus->portal) == 0)
			return;
	list_for_each(record, &manager->maps->records, node) {
		struct expected_path *expected = find(record, nexus);

		if (expected)
			stop_expecting(manager, record, expected);
	}
}

/* A session that has not logged in yet may still return without the LUN, so its path stays. */
bool lost_paths_acknowledge(struct map *map)
{
	bool any = false;

	for (struct expected_path *each = map->record->expected_paths, *next; each; each = next) {
		struct lost_paths lost = { 0 };

		next = each->next;
		add_losses(map, each, &lost);
		if (lost.count == 0)
			continue;
		stop_expecting(map->manager, map->record, each);
		map_touch(map);
		any = true;
	}
	return any;
}
