/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Records of LUNs that were attached or detached. A target keeps reporting a detached LUN, so pathd
 * stores which LUNs it should use. It also stores their WWIDs, because an array can reuse a LUN
 * number.
 */
#include <stdlib.h>
#include <string.h>

#include "maps/identity/identity.h"
#include "maps/records/records.h"
#include "util/log.h"
#include "pathd/scsi-cdb.h"
#include "luns.h"
#include "util/memory.h"
#include "util/run-state.h"

static uint64_t hash_lun(const char *target, uint32_t lun)
{
	return hash_text(target) ^ hash_number(lun);
}

struct lun_record *lun_record_find(struct manager *manager, const char *target, uint32_t lun)
{
	struct hash_node *node = hash_first(&manager->maps->lun_records_by_lun,
					    hash_lun(target, lun));

	for (; node; node = hash_next(node)) {
		struct lun_record *record = container_of(node, struct lun_record, by_lun);

		if (record->stored.lun == lun && strcmp(record->stored.target_name, target) == 0)
			return record;
	}
	return NULL;
}

void lun_record_set_deleted(struct manager *manager, struct lun_record *record, bool deleted)
{
	if (deleted || record->deleted)
		run_state_set(manager->setup.run_state,
			      run_key("deleted %u %s", record->stored.lun,
				      record->stored.target_name),
			      deleted ? record->stored.wwid : NULL);
	record->deleted = deleted;
}

void lun_record_set(struct manager *manager, const struct store_lun *stored, bool is_stored)
{
	struct lun_record *record = lun_record_find(manager, stored->target_name, stored->lun);

	if (!record) {
		record = memory_new(sizeof(*record));
		list_append(&manager->maps->lun_records, &record->node);
		hash_put(&manager->maps->lun_records_by_lun, &record->by_lun,
			 hash_lun(stored->target_name, stored->lun));
	}
	record->stored = *stored;
	record->is_stored = is_stored;
	record->suspect = false;
	record->vacant = false;
	lun_record_set_deleted(manager, record, false);
	record->unlisted = false;
}

static void free_record(struct manager *manager, struct lun_record *record)
{
	hash_remove(&manager->maps->lun_records_by_lun, &record->by_lun);
	list_remove(&record->node);
	free(record);
}

void lun_record_delete(struct manager *manager, struct lun_record *record)
{
	const struct store_change removal = { .op = STORE_DELETE,
					      .table = &store_luns,
					      .lun = record->stored };

	if (record->is_stored)
		manager_store(manager, &removal, 1, NULL, NULL);
	lun_record_set_deleted(manager, record, false);
	free_record(manager, record);
}

static struct lun_record *find_detached(const struct manager *manager, const struct map_record *map)
{
	struct lun_record *record;
	char wwid[STORE_WWID_SIZE];

	map_record_reported_wwid(map, wwid);
	list_for_each(record, &manager->maps->lun_records, node)
		if (!record->stored.attached && strcmp(record->stored.wwid, wwid) == 0 &&
		    map_record_has_target(map, record->stored.target_name))
			return record;
	return NULL;
}

void lun_records_purge(struct manager *manager, const struct map_record *map)
{
	struct lun_record *record;

	while ((record = find_detached(manager, map)))
		lun_record_delete(manager, record);
}

static void restore_deleted(void *manager, const char *key, const char *wwid)
{
	char *target;
	struct store_lun lun = { .lun = (uint32_t)strtoul(key, &target, 10) };

	snprintf(lun.target_name, sizeof(lun.target_name), "%s", target + strspn(target, " "));
	snprintf(lun.wwid, sizeof(lun.wwid), "%s", wwid);
	if (lun_record_find(manager, lun.target_name, lun.lun))
		return;
	lun_record_set(manager, &lun, false);
	lun_record_find(manager, lun.target_name, lun.lun)->deleted = true;
}

void lun_records_load(struct manager *manager, const struct store_image *image)
{
	for (size_t i = 0; i < image->lun_count; i++)
		lun_record_set(manager, &image->luns[i], true);
	run_state_visit(manager->setup.run_state, run_key("deleted "), restore_deleted, manager);
}

void lun_records_free(struct manager *manager)
{
	while (!list_empty(&manager->maps->lun_records))
		free_record(manager,
			    list_first(&manager->maps->lun_records, struct lun_record, node));
	hash_clear(&manager->maps->lun_records_by_lun);
}

static struct lun_record *record_of(const struct nexus *nexus, uint64_t lun)
{
	uint32_t number;

	if (nexus->kind != NEXUS_ISCSI || scsi_lun_number(lun, &number) < 0)
		return NULL;
	return lun_record_find(nexus->manager, nexus->target, number);
}

bool lun_should_have_path(const struct nexus *nexus, uint64_t lun)
{
	const struct lun_record *record = record_of(nexus, lun);

	if (!record)
		return !nexus->manual_scan;
	return record->stored.attached || (record->suspect && !nexus->manual_scan);
}

bool lun_was_attached(const struct path *path)
{
	const struct lun_record *record = record_of(path->nexus, path->lun);

	return record && record->stored.attached && record->is_stored;
}

/* Stores the WWID, so that a later reuse of the LUN number is detected. */
static void store_wwid(struct manager *manager, struct lun_record *record, const char *wwid)
{
	struct store_change put = { .op = STORE_PUT, .table = &store_luns };

	snprintf(record->stored.wwid, sizeof(record->stored.wwid), "%s", wwid);
	put.lun = record->stored;
	if (record->is_stored)
		manager_store(manager, &put, 1, NULL, NULL);
}

void lun_record_learn_wwid(const struct path *path)
{
	struct lun_record *record = record_of(path->nexus, path->lun);

	if (record && record->stored.wwid[0] == '\0')
		store_wwid(path->nexus->manager, record, path->dsm.lun.identity.original_wwid);
}

bool lun_may_keep_path(const struct path *path)
{
	struct lun_record *record = record_of(path->nexus, path->lun);
	const char *wwid = path->dsm.lun.identity.original_wwid;
	struct manager *manager = path->nexus->manager;

	if (!record)
		return !path->nexus->manual_scan;
	if (!path->dsm.has_lun) /* being probed again: the WWID is not known yet */
		return true;
	/*
	 * If the LUN was absent, assume that this is the detached one only if its WWID had a map
	 * before.
	 */
	if (!record->vacant || map_record_for(manager, path))
		lun_record_learn_wwid(path);
	if (strcmp(record->stored.wwid, wwid) == 0) {
		record->suspect = false;
		return record->stored.attached;
	}
	origin_event(&path->origin, EVENT_LUN_REASSIGNED, MANAGER_EVENT_NOTICE,
		     "LUN %u of %s is a different logical unit than when it was %s, so the earlier "
		     "`pathctl lun attach` or `pathctl lun detach` no longer applies",
		     record->stored.lun, path->nexus->target,
		     record->stored.attached ? "attached" : "detached");
	lun_record_delete(manager, record);
	return !path->nexus->manual_scan;
}

static bool is_detached_at(const struct lun_record *record, const struct nexus *nexus)
{
	return !record->stored.attached && strcmp(record->stored.target_name, nexus->target) == 0;
}

void lun_records_suspect(const struct nexus *nexus)
{
	struct lun_record *record;

	list_for_each(record, &nexus->manager->maps->lun_records, node)
		if (is_detached_at(record, nexus))
			record->suspect = true;
}

static bool is_listed(const struct lun_record *record, const uint64_t *luns, size_t count)
{
	uint32_t number;

	for (size_t i = 0; i < count; i++)
		if (scsi_lun_number(luns[i], &number) == 0 && number == record->stored.lun)
			return true;
	return false;
}

void lun_record_set_missing(struct lun_record *record)
{
	record->suspect = true;
	record->vacant = record->stored.wwid[0] == '\0';
}

void lun_records_set_missing(const struct nexus *nexus, const uint64_t *luns, size_t count)
{
	struct lun_record *record;

	list_for_each(record, &nexus->manager->maps->lun_records, node) {
		if (!is_detached_at(record, nexus))
			continue;
		record->unlisted = !is_listed(record, luns, count);
		if (record->unlisted)
			lun_record_set_missing(record);
	}
}

void lun_records_delete_transient(const struct nexus *nexus)
{
	struct manager *manager = nexus->manager;
	const struct nexus *other;
	struct lun_record *record;
	struct lun_record *after;

	list_for_each(other, &manager->maps->nexuses, node)
		if (other != nexus && other->target == nexus->target)
			return;
	list_for_each_safe(record, after, &manager->maps->lun_records, node)
		if (!record->is_stored && strcmp(record->stored.target_name, nexus->target) == 0)
			lun_record_delete(manager, record);
}

void nexus_set_manual_scan(struct nexus *nexus, bool manual_scan)
{
	struct store_lun wanted = { .attached = true };
	const struct path *path;

	if (manual_scan == nexus->manual_scan)
		return;
	nexus->manual_scan = manual_scan;
	snprintf(wanted.target_name, sizeof(wanted.target_name), "%s", nexus->target);
	list_for_each(path, &nexus->paths, node)
		if (manual_scan && !record_of(nexus, path->lun) &&
		    scsi_lun_number(path->lun, &wanted.lun) == 0)
			lun_record_set(nexus->manager, &wanted, false);
}
