/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Renames and removes maps as their sections ask. Other settings take effect without a step. */
#include <string.h>

#include "maps/in-use.h"
#include "maps/records/records.h"
#include "pathd/cause.h"

#include "steps.h"

static struct reconcile_step *new_step(struct reconcile_run *run, const struct map_record *record,
				       const char *detail, const char *prediction)
{
	struct reconcile_step *step = reconcile_step_new(run, detail, prediction, "map %s",
							 record->stored.name);

	strcpy(step->map, record->stored.name);
	return step;
}

/* ---- names ---- */

/* Returns the name that the map should get, or NULL. A start renames no device that may be mounted. */
static const char *new_name(const struct reconcile_run *run, const struct map_record *record)
{
	const struct config_object *section = record->declared;

	if (!section || section->map.excluded || !section->map.name[0] ||
	    strcmp(section->map.name, record->stored.name) == 0)
		return nullptr;
	if (!run->command && map_is_preexisting(run->manager, map_dm_wwid(record)))
		return nullptr;
	return section->map.name;
}

/* Returns whether @name still belongs to another map that is also to be renamed. */
static bool is_name_pending(const struct reconcile_run *run, const char *name)
{
	const struct map_record *other;

	list_for_each(other, &run->manager->maps->records, node)
		if (strcmp(other->stored.name, name) == 0 && new_name(run, other))
			return true;
	return false;
}

static void rename_others(struct reconcile_step *step, const struct fault *fault)
{
	if (!fault)
		reconcile_rename_maps(step->run);
}

static void rename_map(struct reconcile_run *run, struct map_record *record, const char *name)
{
	struct reconcile_step *step = new_step(run, record, "renamed", "would be renamed");
	const struct manager_reply reply = reconcile_step_reply(step);
	struct fault fault = { 0 };

	step->then = rename_others;
	if (run->dry_run)
		reconcile_step_done(step, nullptr);
	else
		reconcile_step_started(step, map_rename(run->manager, record, name, &reply, &fault),
				       &fault);
}

/* If the remaining maps wait for each other's names in a cycle, one of them gets a temporary name. */
void reconcile_rename_maps(struct reconcile_run *run)
{
	struct map_record *record, *waiting = nullptr;
	char temporary[PLANE_NAME_MAX];
	bool any = false;

	list_for_each(record, &run->manager->maps->records, node) {
		const char *name = new_name(run, record);

		if (!name || record->changing) {
			any |= record->changing;
		} else if (!run->dry_run && is_name_pending(run, name)) {
			waiting = record;
		} else {
			any = true;
			rename_map(run, record, name);
		}
	}
	if (!waiting || any)
		return;
	snprintf(temporary, sizeof(temporary), "%.*s.old", PLANE_NAME_MAX - 5,
		 waiting->stored.name);
	rename_map(run, waiting, temporary);
}

/* ---- use = no ---- */

static bool is_surplus(const struct map *map, const struct config_object *section)
{
	return section && section->map.excluded && !(map->holds & MAP_HOLD_REMOVED);
}

static void exclude_map(struct reconcile_run *run, const struct map *map)
{
	struct reconcile_step *step =
		new_step(run, map->record, "removed: the configuration excludes this map",
			 "would be removed: the configuration excludes this map");
	const struct manager_reply reply = reconcile_step_reply(step);
	struct fault fault = { 0 };

	if (!run->dry_run) {
		reconcile_step_started(step,
				       manager_map_remove(run->manager, map->record->stored.name,
							  false, &reply, &fault),
				       &fault);
		return;
	}
	if (map->users.count > 0)
		map_error_in_use(map, CAUSE_MAP_IN_USE, nullptr, &fault);
	reconcile_step_done(step, fault.code < 0 ? &fault : nullptr);
}

void reconcile_exclude_maps(struct reconcile_run *run)
{
	struct manager *manager = run->manager;
	struct map *map, *after;

	list_for_each_safe(map, after, &manager->maps->all, node) {
		const bool was_unused = !map_may_be_in_use(map);

		if (!is_surplus(map, map->record->declared))
			continue;
		/* In the background, only the kernel's count is repeated while the map is open. */
		if (!run->command && plane_traits(manager)->has_block_devices && map->published)
			map_refresh_users(map);
		if (run->command || was_unused)
			exclude_map(run, map);
	}
}

bool reconcile_has_surplus_maps(const struct manager *manager)
{
	const struct map *map;

	list_for_each(map, &manager->maps->all, node)
		if (is_surplus(map, map->record->declared))
			return true;
	return false;
}
