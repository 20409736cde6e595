/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Records of LUNs that were attached or detached. A target keeps reporting a detached LUN, so pathd
 * stores which LUNs it should use. It also stores their WWIDs, because an array can reuse a LUN
 * number.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lun-form.h"
#include "maps.h"
#include "pathd/log.h"
#include "pathd/scsi-cdb.h"

static uint64_t hash_lun(const char *target, uint32_t lun)
{
	return hash_text(target) ^ hash_number(lun);
}

struct unit_record *unit_record_find(struct manager *manager, const char *target, uint32_t lun)
{
	struct hash_node *node = hash_first(&manager->unit_records_by_lun, hash_lun(target, lun));

	for (; node; node = hash_next(node)) {
		struct unit_record *record = container_of(node, struct unit_record, by_lun);

		if (record->stored.lun == lun && strcmp(record->stored.target_name, target) == 0)
			return record;
	}
	return NULL;
}

int unit_record_set(struct manager *manager, const struct store_unit *stored, bool is_stored)
{
	struct unit_record *record = unit_record_find(manager, stored->target_name, stored->lun);

	if (!record) {
		record = calloc(1, sizeof(*record));
		if (!record)
			return -ENOMEM;
		list_append(&manager->unit_records, &record->node);
		hash_put(&manager->unit_records_by_lun, &record->by_lun,
			 hash_lun(stored->target_name, stored->lun));
	}
	record->stored = *stored;
	record->is_stored = is_stored;
	record->suspect = false;
	record->vacant = false;
	record->deleted = false;
	return 0;
}

static void free_record(struct manager *manager, struct unit_record *record)
{
	hash_remove(&manager->unit_records_by_lun, &record->by_lun);
	list_remove(&record->node);
	free(record);
}

void unit_record_drop(struct manager *manager, struct unit_record *record)
{
	const struct store_change removal = { .kind = STORE_REMOVE_UNIT, .unit = record->stored };

	if (record->is_stored)
		manager_store(manager, &removal, 1, NULL, NULL, NULL);
	free_record(manager, record);
}

void unit_records_forget(struct manager *manager, const struct map_record *map)
{
	struct unit_record *record;
	struct unit_record *after;
	char wwid[STORE_WWID_SIZE];

	map_record_shown(map, wwid);
	list_for_each_safe(record, after, &manager->unit_records, node)
		if (!record->stored.wanted && strcmp(record->stored.wwid, wwid) == 0 &&
		    map_record_knows(map, record->stored.target_name))
			unit_record_drop(manager, record);
}

int unit_records_load(struct manager *manager, const struct store_image *image, struct fault *fault)
{
	for (size_t i = 0; i < image->unit_count; i++)
		if (unit_record_set(manager, &image->units[i], true) < 0)
			return fault_set(fault, -ENOMEM, "no memory for the stored units");
	return 0;
}

void unit_records_free(struct manager *manager)
{
	while (!list_empty(&manager->unit_records))
		free_record(manager,
			    list_first(&manager->unit_records, struct unit_record, node));
	hash_clear(&manager->unit_records_by_lun);
}

static struct unit_record *record_of(const struct nexus *nexus, uint64_t lun)
{
	uint32_t number;

	if (nexus->kind != NEXUS_ISCSI || scsi_lun_number(lun, &number) < 0)
		return NULL;
	return unit_record_find(nexus->manager, nexus->target, number);
}

bool unit_is_wanted(const struct nexus *nexus, uint64_t lun)
{
	const struct unit_record *record = record_of(nexus, lun);

	if (!record)
		return !nexus->only_wanted;
	return record->stored.wanted || (record->suspect && !nexus->only_wanted);
}

/* Stores the WWID, so that a later reuse of the LUN number is detected. */
static void learn(struct manager *manager, struct unit_record *record, const char *wwid)
{
	struct store_change put = { .kind = STORE_PUT_UNIT };

	snprintf(record->stored.wwid, sizeof(record->stored.wwid), "%s", wwid);
	put.unit = record->stored;
	if (record->is_stored)
		manager_store(manager, &put, 1, NULL, NULL, NULL);
}

void unit_record_learn(const struct path *path)
{
	struct unit_record *record = record_of(path->nexus, path->lun);

	if (record && record->stored.wwid[0] == '\0')
		learn(path->nexus->manager, record, path->dsm.unit.identity.wwid);
}

bool unit_may_stay(const struct path *path)
{
	struct unit_record *record = record_of(path->nexus, path->lun);
	const char *wwid = path->dsm.unit.identity.wwid;
	struct manager *manager = path->nexus->manager;
	char name[32];

	if (!record)
		return !path->nexus->only_wanted;
	if (!path->dsm.has_unit) /* being probed again: the WWID is not known yet */
		return true;
	/*
	 * If the LUN was absent, assume that this is the detached one only if its WWID had a map
	 * before.
	 */
	if (!record->vacant || map_record_for(manager, path))
		unit_record_learn(path);
	if (strcmp(record->stored.wwid, wwid) == 0) {
		record->suspect = false;
		return record->stored.wanted;
	}
	path_name(path, name);
	events_tell(manager->events, EVENT_LUN_REASSIGNED,
		    &(struct event_subject){ MANAGER_EVENT_NOTICE, "path", name, NULL, NULL },
		    "LUN %u of %s leads to another unit than when it was %s", record->stored.lun,
		    path->nexus->target, record->stored.wanted ? "attached" : "detached");
	unit_record_drop(manager, record);
	return !path->nexus->only_wanted;
}

static bool is_detached_at(const struct unit_record *record, const struct nexus *nexus)
{
	return !record->stored.wanted && strcmp(record->stored.target_name, nexus->target) == 0;
}

void units_suspect(const struct nexus *nexus)
{
	struct unit_record *record;

	list_for_each(record, &nexus->manager->unit_records, node)
		if (is_detached_at(record, nexus))
			record->suspect = true;
}

static bool is_listed(const struct unit_record *record, const uint64_t *luns, size_t count)
{
	uint32_t number;

	for (size_t i = 0; i < count; i++)
		if (scsi_lun_number(luns[i], &number) == 0 && number == record->stored.lun)
			return true;
	return false;
}

void unit_record_miss(struct unit_record *record)
{
	record->suspect = true;
	record->vacant = record->stored.wwid[0] == '\0';
}

void units_suspect_missing(const struct nexus *nexus, const uint64_t *luns, size_t count)
{
	struct unit_record *record;

	list_for_each(record, &nexus->manager->unit_records, node)
		if (is_detached_at(record, nexus) && !is_listed(record, luns, count))
			unit_record_miss(record);
}

void units_find_wanted(struct nexus *nexus)
{
	const struct unit_record *record;
	bool must_ask = false;

	list_for_each(record, &nexus->manager->unit_records, node) {
		const uint64_t lun = nexus_lun(nexus, record->stored.lun);

		if (!record->stored.wanted || path_at(nexus, lun) ||
		    strcmp(record->stored.target_name, nexus->target) != 0)
			continue;
		if (lun_form_is_known(nexus, record->stored.lun))
			path_found(nexus, lun);
		else
			must_ask = true;
	}
	if (must_ask)
		lun_form_ask(nexus);
}

void units_leave(const struct nexus *nexus)
{
	struct manager *manager = nexus->manager;
	const struct nexus *other;
	struct unit_record *record;
	struct unit_record *after;

	list_for_each(other, &manager->nexuses, node)
		if (other != nexus && other->target == nexus->target)
			return;
	list_for_each_safe(record, after, &manager->unit_records, node)
		if (!record->is_stored && strcmp(record->stored.target_name, nexus->target) == 0)
			unit_record_drop(manager, record);
}

void nexus_want_only(struct nexus *nexus, bool only_wanted)
{
	struct store_unit wanted = { .wanted = true };
	const struct path *path;

	if (only_wanted == nexus->only_wanted)
		return;
	nexus->only_wanted = only_wanted;
	snprintf(wanted.target_name, sizeof(wanted.target_name), "%s", nexus->target);
	list_for_each(path, &nexus->paths, node)
		if (only_wanted && !record_of(nexus, path->lun) &&
		    scsi_lun_number(path->lun, &wanted.lun) == 0)
			unit_record_set(nexus->manager, &wanted, false);
}
