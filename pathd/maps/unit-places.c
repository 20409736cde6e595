/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "units.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lun-form.h"
#include "pathd/cause.h"
#include "pathd/iscsi-name.h"
#include "pathd/scsi-cdb.h"

static struct store_unit *find_place(const struct unit_places *places, const char *target, uint32_t lun)
{
	for (size_t i = 0; i < places->count; i++)
		if (places->places[i].lun == lun && strcmp(places->places[i].target_name, target) == 0)
			return &places->places[i];
	return NULL;
}

int unit_places_add(struct unit_places *places, const char *target, uint32_t lun, const char *wwid)
{
	struct store_unit *place = find_place(places, target, lun);
	struct store_unit *grown;

	if (place) {
		if (wwid[0])
			snprintf(place->wwid, sizeof(place->wwid), "%s", wwid);
		return 0;
	}
	grown = reallocarray(places->places, places->count + 1, sizeof(*grown));
	if (!grown)
		return -ENOMEM;
	places->places = grown;
	memset(&grown[places->count], 0, sizeof(*grown));
	grown[places->count].lun = lun;
	snprintf(grown[places->count].target_name, sizeof(grown->target_name), "%s", target);
	snprintf(grown[places->count].wwid, sizeof(grown->wwid), "%s", wwid);
	places->count++;
	return 0;
}

void unit_places_clear(struct unit_places *places)
{
	free(places->places);
	*places = (struct unit_places){ 0 };
}

bool unit_places_meet(const struct unit_places *places, const struct unit_places *others)
{
	for (size_t i = 0; i < others->count; i++)
		if (find_place(places, others->places[i].target_name, others->places[i].lun))
			return true;
	return false;
}

bool unit_place_is_on(const struct store_unit *place, const struct nexus *nexus)
{
	return nexus->kind == NEXUS_ISCSI && strcmp(place->target_name, nexus->target) == 0;
}

struct path *unit_place_path(const struct store_unit *place, struct nexus *nexus)
{
	struct path *path = path_at(nexus, nexus_lun(nexus, place->lun));
	uint32_t number;

	if (path)
		return path;
	list_for_each(path, &nexus->paths, node) /* the target may use another addressing format */
		if (scsi_lun_number(path->lun, &number) == 0 && number == place->lun)
			return path;
	return NULL;
}

const struct store_unit *unit_place_of(const struct unit_places *places, const struct path *path)
{
	uint32_t number;

	if (scsi_lun_number(path->lun, &number) < 0)
		return NULL;
	for (size_t i = 0; i < places->count; i++)
		if (places->places[i].lun == number && unit_place_is_on(&places->places[i], path->nexus))
			return &places->places[i];
	return NULL;
}

bool unit_place_has_another(const struct store_unit *place, const struct path *path)
{
	return path->dsm.has_unit && place->wwid[0] &&
	       strcmp(place->wwid, path->dsm.unit.identity.wwid) != 0;
}

bool unit_place_is_known(struct manager *manager, const struct store_unit *place)
{
	const struct map_record *record;
	const struct nexus *nexus;

	list_for_each(nexus, &manager->nexuses, node)
		if (unit_place_is_on(place, nexus))
			return true;
	list_for_each(record, &manager->map_records, node)
		if (map_record_knows(record, place->target_name))
			return true;
	return unit_record_find(manager, place->target_name, place->lun) != NULL;
}

bool unit_map_is_awaited(struct manager *manager, const char *wwid)
{
	const struct map *map = wwid[0] ? map_find(manager, wwid) : NULL;

	return wwid[0] && !(map && map->published) && map_was_there(manager, wwid);
}

bool unit_places_await_map(struct manager *manager, const struct unit_places *places)
{
	const struct plane_ops *ops = manager->setup.plane_ops;
	const struct nexus *nexus;
	char wwid[PLANE_NAME_MAX];

	list_for_each(nexus, &manager->nexuses, node)
		for (size_t i = 0; ops->unit_map && i < places->count; i++) {
			if (!unit_place_is_on(&places->places[i], nexus))
				continue;
			ops->unit_map(manager->plane, nexus->id, nexus_lun(nexus, places->places[i].lun), wwid);
			if (unit_map_is_awaited(manager, wwid))
				return true;
		}
	return false;
}

static int add_paths(const struct map *map, struct unit_places *out)
{
	const struct path *path;
	uint32_t number;

	list_for_each(path, &map->paths, in_map)
		if (path->nexus->kind == NEXUS_ISCSI && scsi_lun_number(path->lun, &number) == 0 &&
		    unit_places_add(out, path->nexus->target, number,
				    path->dsm.unit.identity.wwid) < 0)
			return -ENOMEM;
	return 0;
}

/*
 * Adds the locations from the LUN records, such as where the LUN was when it was detached.
 * @known: the record of its map; if NULL, @identity is used as the WWID
 */
static int add_records(struct manager *manager, const struct map_record *known, const char *identity,
		       struct unit_places *out)
{
	const struct unit_record *record;
	char wwid[STORE_WWID_SIZE];

	snprintf(wwid, sizeof(wwid), "%s", identity);
	if (known)
		map_record_shown(known, wwid);
	list_for_each(record, &manager->unit_records, node) {
		const struct store_unit *place = &record->stored;

		if (!wwid[0] || strcmp(place->wwid, wwid) != 0 ||
		    (known && !map_record_knows(known, place->target_name)))
			continue;
		if (unit_places_add(out, place->target_name, place->lun, wwid) < 0)
			return -ENOMEM;
	}
	return 0;
}

const struct map_record *unit_map_record(const struct manager *manager, const char *name)
{
	const struct map_record *record;

	list_for_each(record, &manager->map_records, node)
		if (map_record_is_called(record, name))
			return record;
	return NULL;
}

int unit_places_find(struct manager *manager, const struct manager_unit *unit,
		     struct unit_places *out, struct fault *fault)
{
	const struct map *map = unit->map ? map_find(manager, unit->map) : NULL;
	const struct map_record *record = map	       ? map->record
					  : unit->map ? unit_map_record(manager, unit->map)
						      : NULL;
	char target[ISCSI_NAME_SIZE];
	int code = 0;

	if (unit->lun > SCSI_LUN_NUMBER_MAX)
		return fault_set(fault, -EINVAL, "LUN %u: must be 0 to %d", unit->lun,
				 SCSI_LUN_NUMBER_MAX);
	if (!unit->map) {
		code = iscsi_target_fold(unit->target, target, fault);
		if (code < 0)
			return code;
		code = unit_places_add(out, target, unit->lun, "");
	} else {
		code = map ? add_paths(map, out) : 0;
		if (code == 0)
			code = add_records(manager, record, unit->map, out);
	}
	if (code < 0)
		return fault_set(fault, code, "no memory for a command");
	if (out->count == 0 && !record)
		return fault_because(fault, CAUSE_NO_MAP, -ENOENT, "there is no map or unit %s",
				     unit->map);
	return 0;
}
