/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "unit-end.h"

#include <errno.h>
#include <stdlib.h>

#include "lun-form.h"
#include "pathd/scsi-cdb.h"

/** The state of one lun_removal_check() call. */
struct check {
	uint64_t since_ms;
	struct fault *fault;
	int code;
};

/* Continues after a result that is not known yet, so that all disks are checked concurrently. */
static void check_disk(struct check *check, const struct nexus *nexus, uint64_t lun)
{
	const struct manager *manager = nexus->manager;

	if (check->code != -EBUSY)
		check->code = manager->setup.plane_ops->check_disks(manager->plane, nexus->id, &lun, check->since_ms,
								    check->fault) ?: check->code;
}

static void check_places(struct check *check, struct nexus *nexus, const struct unit_places *places,
			 const struct map *map)
{
	for (size_t i = 0; i < places->count; i++) {
		const struct store_unit *place = &places->places[i];
		const struct path *path;

		if (!unit_place_is_on(place, nexus))
			continue;
		path = unit_place_path(place, nexus);
		if (!path)
			check_disk(check, nexus, nexus_lun(nexus, place->lun));
		else if (!(map && path->map == map) && !unit_place_has_another(place, path))
			check_disk(check, nexus, path->lun);
	}
}

int unit_end_check(struct manager *manager, const struct unit_places *places, const struct map *map,
		   uint64_t since_ms, struct fault *fault)
{
	struct check check = { .since_ms = since_ms, .fault = fault };
	const struct path *path;
	struct nexus *nexus;

	if (!manager->setup.plane_ops->check_disks)
		return 0;
	if (map)
		list_for_each(path, &map->paths, in_map)
			check_disk(&check, path->nexus, path->lun);
	list_for_each(nexus, &manager->nexuses, node)
		check_places(&check, nexus, places, map);
	return check.code;
}

static int add_disk(struct unit_end *end, const struct nexus *nexus, uint64_t lun)
{
	struct ending_disk *grown =
		reallocarray(end->disks, end->disk_count + 1, sizeof(*grown));

	if (!grown)
		return -ENOMEM;
	end->disks = grown;
	grown[end->disk_count++] = (struct ending_disk){ nexus->id, lun };
	return 0;
}

/* Also removes a path whose session is down, which would otherwise wait for the reconnect. */
static void end_path(struct unit_end *end, struct path *path)
{
	struct dsm_path_event gone = { .kind = DSM_PATH_REMOVE };
	struct nexus *nexus = path->nexus;
	const uint64_t lun = path->lun;

	add_disk(end, nexus, lun);
	if (path_event(path, &gone))
		path_free(path);
	if (nexus->number == 0 || nexus->kind == NEXUS_SCSI)
		unit_ended(nexus, lun, false);
}

/* A disk can lack a path if, for example, its session has not come up since pathd started. */
static void end_disks_without_path(struct unit_end *end, const struct unit_places *places, struct nexus *nexus)
{
	for (size_t i = 0; i < places->count; i++) {
		const struct store_unit *place = &places->places[i];
		const uint64_t lun = nexus_lun(nexus, place->lun);

		if (!unit_place_is_on(place, nexus) || unit_place_path(place, nexus))
			continue;
		unit_end_disk(nexus, lun);
		/* also if an earlier detach has requested its deletion */
		add_disk(end, nexus, lun);
	}
}

/*
 * Another logical unit now has this LUN number. Delete the record, so that it also stays after a
 * restart.
 */
static void spare(struct manager *manager, const struct store_unit *place)
{
	struct unit_record *record = unit_record_find(manager, place->target_name, place->lun);

	if (record)
		unit_record_drop(manager, record);
}

void unit_end_paths(struct unit_end *end, struct manager *manager, const struct unit_places *places,
		    const struct map *map)
{
	struct nexus *nexus;
	struct path *path;
	struct path *after;

	list_for_each(nexus, &manager->nexuses, node)
		end_disks_without_path(end, places, nexus);
	list_for_each(nexus, &manager->nexuses, node)
		list_for_each_safe(path, after, &nexus->paths, node) {
			const struct store_unit *place = unit_place_of(places, path);

			if (map && path->map == map)
				end_path(end, path);
			else if (place && unit_place_has_another(place, path))
				spare(manager, place);
			else if (place)
				end_path(end, path);
		}
}

const struct ending_disk *unit_end_awaited(const struct unit_end *end, const struct manager *manager)
{
	const struct plane_ops *ops = manager->setup.plane_ops;

	for (size_t i = 0; ops->unit_gone && i < end->disk_count; i++)
		if (!ops->unit_gone(manager->plane, end->disks[i].nexus_id,
				    end->disks[i].lun))
			return &end->disks[i];
	return NULL;
}

void unit_end_clear(struct unit_end *end)
{
	free(end->disks);
	*end = (struct unit_end){ 0 };
}
