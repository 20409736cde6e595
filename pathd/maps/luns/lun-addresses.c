/* SPDX-License-Identifier: LGPL-2.1-or-later */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "pathd/cause.h"
#include "pathd/iscsi-name.h"
#include "pathd/scsi-cdb.h"
#include "pathd/wwid.h"
#include "maps/identity/identity.h"
#include "maps/records/records.h"
#include "util/memory.h"
#include "luns.h"

static struct store_lun *find_location(const struct lun_locations *locations, const char *target,
				       uint32_t lun)
{
	for (size_t i = 0; i < locations->count; i++)
		if (locations->locations[i].lun == lun &&
		    strcmp(locations->locations[i].target_name, target) == 0)
			return &locations->locations[i];
	return NULL;
}

void lun_locations_add(struct lun_locations *locations, const char *target, uint32_t lun,
		       const char *wwid)
{
	struct store_lun *location = find_location(locations, target, lun);
	struct store_lun *grown;

	if (location) {
		if (wwid[0])
			snprintf(location->wwid, sizeof(location->wwid), "%s", wwid);
		return;
	}
	grown = memory_resize(locations->locations, locations->count + 1, sizeof(*grown));
	locations->locations = grown;
	memset(&grown[locations->count], 0, sizeof(*grown));
	grown[locations->count].lun = lun;
	snprintf(grown[locations->count].target_name, sizeof(grown->target_name), "%s", target);
	snprintf(grown[locations->count].wwid, sizeof(grown->wwid), "%s", wwid);
	locations->count++;
}

void lun_locations_clear(struct lun_locations *locations)
{
	free(locations->locations);
	*locations = (struct lun_locations){ 0 };
}

bool lun_locations_overlap(const struct lun_locations *locations,
			   const struct lun_locations *others)
{
	for (size_t i = 0; i < others->count; i++)
		if (find_location(locations, others->locations[i].target_name,
				  others->locations[i].lun))
			return true;
	return false;
}

bool lun_location_is_on(const struct store_lun *location, const struct nexus *nexus)
{
	return nexus->kind == NEXUS_ISCSI && strcmp(location->target_name, nexus->target) == 0;
}

struct path *lun_location_path(const struct store_lun *location, struct nexus *nexus)
{
	struct path *path = path_at(nexus, nexus_lun(nexus, location->lun));
	uint32_t number;

	if (path)
		return path;
	list_for_each(path, &nexus->paths, node) /* the target may use another addressing format */
		if (scsi_lun_number(path->lun, &number) == 0 && number == location->lun)
			return path;
	return NULL;
}

const struct store_lun *lun_location_of(const struct lun_locations *locations,
					const struct path *path)
{
	uint32_t number;

	if (scsi_lun_number(path->lun, &number) < 0)
		return NULL;
	for (size_t i = 0; i < locations->count; i++)
		if (locations->locations[i].lun == number &&
		    lun_location_is_on(&locations->locations[i], path->nexus))
			return &locations->locations[i];
	return NULL;
}

bool lun_location_is_reused(const struct store_lun *location, const struct path *path)
{
	return path->dsm.has_lun && location->wwid[0] &&
	       strcmp(location->wwid, path->dsm.lun.identity.original_wwid) != 0;
}

bool lun_location_is_known(struct manager *manager, const struct store_lun *location)
{
	const struct map_record *record;
	const struct nexus *nexus;

	list_for_each(nexus, &manager->maps->nexuses, node)
		if (lun_location_is_on(location, nexus))
			return true;
	list_for_each(record, &manager->maps->records, node)
		if (map_record_has_target(record, location->target_name))
			return true;
	return lun_record_find(manager, location->target_name, location->lun) != NULL;
}

bool map_awaits_adoption(struct manager *manager, const char *wwid)
{
	const struct map *map = wwid[0] ? map_find(manager, wwid) : NULL;

	return wwid[0] && !(map && map->published) && map_is_preexisting(manager, wwid);
}

bool lun_locations_await_adoption(struct manager *manager, const struct lun_locations *locations)
{
	const struct plane_host_ops *host = manager->setup.plane_ops->host;
	const struct nexus *nexus;
	char wwid[PLANE_NAME_MAX];

	list_for_each(nexus, &manager->maps->nexuses, node)
		for (size_t i = 0; host && i < locations->count; i++) {
			if (!lun_location_is_on(&locations->locations[i], nexus))
				continue;
			host->lun_map_wwid(manager->plane, nexus->id,
					   nexus_lun(nexus, locations->locations[i].lun), wwid);
			if (map_awaits_adoption(manager, wwid))
				return true;
		}
	return false;
}

static void add_paths(const struct map *map, struct lun_locations *out)
{
	const struct path *path;
	uint32_t number;

	list_for_each(path, &map->paths, in_map)
		if (path->nexus->kind == NEXUS_ISCSI && scsi_lun_number(path->lun, &number) == 0)
			lun_locations_add(out, path->nexus->target, number,
					  path->dsm.lun.identity.original_wwid);
}

/* @known: the record of the LUN's map; if NULL, @wwid may also be in its reduced form */
static bool is_location_of(const struct store_lun *location, const struct map_record *known,
			   const char *wwid)
{
	const bool has_same_wwid = strcmp(location->wwid, wwid) == 0;
	char reduced[STORE_WWID_SIZE];

	if (known)
		return has_same_wwid && map_record_has_target(known, location->target_name);
	wwid_reduce(location->wwid, reduced, sizeof(reduced));
	return has_same_wwid || strcmp(reduced, wwid) == 0;
}

/*
 * Adds the locations from the LUN records, such as where the LUN was when it was detached.
 * @known: the record of its map; if NULL, @identity is used as the WWID
 */
static void add_records(struct manager *manager, const struct map_record *known,
			const char *identity, struct lun_locations *out)
{
	const struct lun_record *record;
	char wwid[STORE_WWID_SIZE];

	snprintf(wwid, sizeof(wwid), "%s", identity);
	if (known)
		map_record_reported_wwid(known, wwid);
	list_for_each(record, &manager->maps->lun_records, node) {
		const struct store_lun *location = &record->stored;

		if (!wwid[0] || !is_location_of(location, known, wwid))
			continue;
		lun_locations_add(out, location->target_name, location->lun, location->wwid);
	}
}

int lun_locations_find(struct manager *manager, const struct manager_lun *lun,
		       struct lun_locations *out, struct fault *fault)
{
	const struct map *map = lun->map ? map_find(manager, lun->map) : NULL;
	const struct map_record *record = map        ? map->record
					  : lun->map ? map_record_find_by_name(manager, lun->map)
						     : NULL;
	char target[ISCSI_NAME_SIZE];
	int code = 0;

	if (lun->lun > SCSI_LUN_NUMBER_MAX)
		return fault_set(fault, -EINVAL, "invalid LUN %u: must be 0 to %d", lun->lun,
				 SCSI_LUN_NUMBER_MAX);
	if (!lun->map) {
		code = iscsi_name_normalize(lun->target, target, fault);
		if (code < 0)
			return code;
		lun_locations_add(out, target, lun->lun, "");
	} else {
		if (map)
			add_paths(map, out);
		add_records(manager, record, lun->map, out);
	}

	if (out->count == 0 && !record)
		return fault_set_cause(fault, CAUSE_MAP_NOT_FOUND, -ENOENT,
				       "map or WWID %s not found", lun->map);
	return 0;
}
