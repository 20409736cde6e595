/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Supports programs that attach and detach volumes through sysfs: they scan the session's SCSI
 * host, and write to the disk's `delete` attribute. In manual scan mode, pathd treats these as an
 * attach and a detach. In automatic scan mode it recreates a deleted disk, unless the map was
 * removed first or the LUN is a plain disk. That counts as a detach.
 */
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "pathd/scsi-cdb.h"
#include "core/debug-log.h"
#include "maps/records/expiry.h"
#include "maps/health/volume-reports.h"
#include "maps/in-use.h"
#include "maps/paths/paths.h"
#include "luns.h"

#define USER_CHECK_AGE_MS \
	10000 /* our limit: twice the interval at which a vanished LUN is scanned */

struct disk_list {
	uint64_t *luns;
	size_t count;
};

static void clear_list(struct disk_list *list)
{
	free(list->luns);
}

/* Returns false if the data plane has no disks, or the nexus is not iSCSI. */
static bool list_disks(const struct nexus *nexus, struct disk_list *out)
{
	if (!plane_traits(nexus->manager)->has_block_devices || nexus->kind != NEXUS_ISCSI)
		return false;
	out->count = nexus_read_luns(nexus, &out->luns);
	return true;
}

static bool has_lun(const struct disk_list *list, uint64_t lun)
{
	for (size_t i = 0; i < list->count; i++)
		if (list->luns[i] == lun)
			return true;
	return false;
}

static struct lun_record *record_at(const struct nexus *nexus, uint64_t lun, uint32_t *number)
{
	return scsi_lun_number(lun, number) == 0
		       ? lun_record_find(nexus->manager, nexus->target, *number)
		       : NULL;
}

/*
 * Removes the paths whose disks were deleted, and the records that would restore them. The LUN's
 * paths on other sessions keep working until their disks are deleted, too.
 */
static void remove_deleted_paths(struct nexus *nexus, const struct disk_list *disks)
{
	struct path *path;
	struct path *after;

	list_for_each_safe(path, after, &nexus->paths, node) {
		struct dsm_path_event gone = { .kind = DSM_PATH_REMOVE };
		struct lun_record *record;
		uint32_t number;

		if (has_lun(disks, path->lun)) {
			path->has_disk = true;
			continue;
		}
		if (!path->has_disk)
			continue;
		record = record_at(nexus, path->lun, &number);
		if (record)
			lun_record_delete(nexus->manager, record);
		if (path->map && path->map->members.count == 1)
			expiry_add_record(nexus->manager, path->map->record);
		path_event(path, &gone);
	}
}

void lun_send_command(struct manager *manager, struct plane_command *command, const char *purpose)
{
	struct nexus *nexus = nexus_by_id(manager, command->session_id);
	const bool manual_scan = nexus && nexus->manual_scan;
	const bool is_foreign = nexus && nexus_hardware_session(nexus);
	const struct path *path = manual_scan || is_foreign ? path_at(nexus, command->lun) : NULL;
	const bool is_manual_report = manual_scan && command->cdb[0] == SCSI_REPORT_LUNS;
	/* Until the first probe of a path succeeds, its disk may still be being created. */
	const bool had_disk = path && (path->has_disk || is_foreign) && path->dsm.has_lun;

	command->no_new_disk = is_manual_report || had_disk;
	debug_watch_command(command, purpose);
	manager->setup.plane_ops->execute(manager->plane, command);
}

static bool is_deleted_at(const struct lun_record *record, const struct nexus *nexus)
{
	return record->deleted && strcmp(record->stored.target_name, nexus->target) == 0;
}

static bool has_deleted(const struct nexus *nexus)
{
	const struct lun_record *record;

	list_for_each(record, &nexus->manager->maps->lun_records, node)
		if (is_deleted_at(record, nexus))
			return true;
	return false;
}

/*
 * If the session has no disk to send REPORT LUNS through, the kernel would create disks for all
 * LUNs.
 */
bool luns_can_be_listed(const struct nexus *nexus)
{
	const struct plane_host_ops *host = nexus->manager->setup.plane_ops->host;

	return !host || (!nexus->manual_scan && !has_deleted(nexus)) ||
	       host->nexus_luns(nexus->manager->plane, nexus->id, NULL, 0) > 0;
}

/*
 * Returns whether the disk was left by a daemon that crashed during a detach. A detach removes the
 * map first, so a disk that is still in a map is not a leftover and may be in use.
 */
static bool is_left_over(struct nexus *nexus, uint64_t lun)
{
	uint32_t number;
	struct lun_record *record = nexus->adoption.state != NEXUS_ADOPTION_NONE
					    ? record_at(nexus, lun, &number)
					    : NULL;

	return record && !record->stored.attached && !path_at(nexus, lun) &&
	       !lun_locations_await_adoption(nexus->manager,
					     &(struct lun_locations){ &record->stored, 1 });
}

void luns_sync_disks(struct nexus *nexus)
{
	cleanup(clear_list) struct disk_list disks = { 0 };

	/* Disks that disappear with their session do not indicate a detach. */
	if (!nexus->manual_scan || nexus->number == 0 ||
	    nexus->state == MANAGER_SESSION_LOGGING_OUT || !list_disks(nexus, &disks))
		return;
	remove_deleted_paths(nexus, &disks);
	for (size_t i = 0; i < disks.count; i++) {
		struct store_lun wanted = { .attached = true };

		if (path_at(nexus, disks.luns[i]) ||
		    lun_deletion_is_pending(nexus, disks.luns[i]) ||
		    scsi_query_is_pending(nexus, disks.luns[i]) ||
		    is_left_over(nexus, disks.luns[i]))
			continue;
		if (record_at(nexus, disks.luns[i], &wanted.lun))
			lun_record_delete(nexus->manager,
					  record_at(nexus, disks.luns[i], &wanted.lun));
		snprintf(wanted.target_name, sizeof(wanted.target_name), "%s", nexus->target);
		lun_record_set(nexus->manager, &wanted, false);
		path_found(nexus, disks.luns[i]);
	}
}

/*
 * Marks the LUN as detached. Its paths on other sessions keep working until their disks are
 * deleted, too.
 */
static void record_deleted(struct path *path)
{
	struct manager *manager = path->nexus->manager;
	struct store_lun unwanted = { .attached = false };
	struct lun_record *record = record_at(path->nexus, path->lun, &unwanted.lun);

	if (record && record->stored.attached)
		lun_record_delete(manager, take(record));
	snprintf(unwanted.target_name, sizeof(unwanted.target_name), "%s", path->nexus->target);
	snprintf(unwanted.wwid, sizeof(unwanted.wwid), "%.*s", STORE_WWID_SIZE - 1,
		 path->dsm.lun.identity.original_wwid);
	if (!record) {
		lun_record_set(manager, &unwanted, false);
		lun_record_set_deleted(manager,
				       lun_record_find(manager, unwanted.target_name, unwanted.lun),
				       true);
	}
	lun_record_learn_wwid(path);
	path_event(path, &(struct dsm_path_event){ .kind = DSM_PATH_REMOVE });
}

static bool is_left_to_host(const struct path *path)
{
	if (!path->map)
		return path->membership == PATH_RELEASED;
	return map_is_removed(path->map) && !(path->map->holds & MAP_HOLD_DETACH);
}

static void fail_deleted_path(struct path *path, uint32_t number)
{
	map_event(path->map, EVENT_MAP_CHANGED_EXTERNALLY, MANAGER_EVENT_WARNING,
		  "another program has deleted the disk of path %u:%u; pathd recreates it; use "
		  "`pathctl lun detach` instead",
		  path->nexus->id, number);
	path_event(path, &(struct dsm_path_event){ .kind = DSM_PATH_DISK_DELETED });
}

void luns_sync_removed(struct nexus *nexus)
{
	cleanup(clear_list) struct disk_list disks = { 0 };
	struct path *path;
	struct path *after;
	uint32_t number;

	if (!list_disks(nexus, &disks))
		return;
	for (size_t i = 0; i < disks.count; i++) {
		struct lun_record *record = record_at(nexus, disks.luns[i], &number);

		if (record && record->deleted && !path_at(nexus, disks.luns[i]))
			lun_record_delete(nexus->manager, record);
	}
	list_for_each_safe(path, after, &nexus->paths, node) {
		if (has_lun(&disks, path->lun) || scsi_lun_number(path->lun, &number) < 0)
			continue;
		if (is_left_to_host(path))
			record_deleted(path);
		else if (path->map && path->dsm.verified && !(path->map->holds & MAP_HOLD_REMOVED))
			fail_deleted_path(path, number);
	}
}

void luns_clear_deleted(const struct nexus *nexus)
{
	struct lun_record *record;
	struct lun_record *after;

	list_for_each_safe(record, after, &nexus->manager->maps->lun_records, node)
		if (is_deleted_at(record, nexus))
			lun_record_delete(nexus->manager, record);
}

void lun_delete_disk(struct nexus *nexus, uint64_t lun)
{
	cleanup(clear_list) struct disk_list disks = { 0 };

	if (list_disks(nexus, &disks) && has_lun(&disks, lun))
		nexus->manager->setup.plane_ops->host->lun_delete_unused(nexus->manager->plane,
									 nexus->id, lun);
}

void luns_delete_unwanted(struct nexus *nexus)
{
	const struct plane_host_ops *host = nexus->manager->setup.plane_ops->host;
	cleanup(clear_list) struct disk_list disks = { 0 };

	if (nexus->manual_scan || !list_disks(nexus, &disks))
		return;
	for (size_t i = 0; i < disks.count; i++) {
		uint32_t number;
		const struct lun_record *record = record_at(nexus, disks.luns[i], &number);

		if (record && !record->stored.attached && !path_at(nexus, disks.luns[i]))
			host->lun_delete_unused(nexus->manager->plane, nexus->id, disks.luns[i]);
	}
}

/* Unlike the user of a map, the user of a deleted disk cannot continue when the LUN returns. */
bool lun_disk_must_stay(struct path *path)
{
	const uint64_t now_ms = manager_now_ms(path->nexus->manager);
	struct disk_users users = {
		.since_ms = now_ms > USER_CHECK_AGE_MS ? now_ms - USER_CHECK_AGE_MS : 1,
	};

	if (!path_is_own_plain_disk(path))
		return false;
	disk_users_check(&users, path->nexus, &path->lun);
	path->has_user |= users.busy;
	return users.busy || users.unknown;
}

void luns_report_unlisted(struct nexus *nexus, const uint64_t *luns, size_t count)
{
	const struct disk_list listed = { (uint64_t *)luns, count };
	cleanup(clear_list) struct disk_list disks = { 0 };

	if (nexus->presence.state != NEXUS_KNOWN && list_disks(nexus, &disks))
		for (size_t i = 0; i < disks.count; i++)
			if (!has_lun(&listed, disks.luns[i]))
				volume_reports_add_disk(nexus, disks.luns[i], REPORT_UNMAPPED, 0);
}

void luns_delete_leftover(struct nexus *nexus)
{
	const struct plane_host_ops *host = nexus->manager->setup.plane_ops->host;
	cleanup(clear_list) struct disk_list disks = { 0 };

	if (nexus->adoption.state != NEXUS_ADOPTION_NONE && nexus->manual_scan &&
	    list_disks(nexus, &disks))
		for (size_t i = 0; i < disks.count; i++)
			if (is_left_over(nexus, disks.luns[i]))
				host->lun_delete_unused(nexus->manager->plane, nexus->id,
							disks.luns[i]);
}

static bool is_disk_needed(struct nexus *nexus, uint64_t lun)
{
	return path_at(nexus, lun) || lun_should_have_path(nexus, lun) ||
	       scsi_query_is_pending(nexus, lun);
}

void luns_delete_queried(struct nexus *nexus, const uint64_t *lun)
{
	cleanup(clear_list) struct disk_list disks = { 0 };

	if (!list_disks(nexus, &disks))
		return;
	for (size_t i = 0; i < disks.count; i++)
		if ((!lun || disks.luns[i] == *lun) && !is_disk_needed(nexus, disks.luns[i]))
			lun_deletion_schedule(nexus, disks.luns[i], false);
}
