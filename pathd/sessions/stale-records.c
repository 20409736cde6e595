/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "stale-records.h"

#include <string.h>

#include "maps/records/expiry.h"
#include "maps/identity/identity.h"
#include "maps/luns/luns.h"
#include "maps/records/records.h"
#include "sessions/drain/write-drain.h"

#define TARGETS_PER_ITERATION 4 /* our limit: a backlog must not delay other database writes */

static bool has_logins(const struct target *target)
{
	return target && (target->session_count > 0 || !list_empty(&target->login_records));
}

static bool has_drain(const struct manager *manager, const char *target_name)
{
	const struct write_drain *drain;

	list_for_each(drain, &manager->sessions->write_drains, node)
		if (strcmp(drain->nexus_key.target_name, target_name) == 0)
			return true;
	return false;
}

/* ---- targets ---- */

static bool is_target_needed(struct manager *manager, const char *name)
{
	const struct map_record *record;

	if (has_logins(target_find(manager, name)) || has_drain(manager, name))
		return true;
	list_for_each(record, &manager->maps->records, node)
		if (map_record_has_target(record, name))
			return true;
	return false;
}

static void delete_isid(void *manager, const struct store_isid *isid)
{
	struct store_change changes[] = {
		{ .op = STORE_DELETE, .table = &store_isids, .isid = *isid },
		{ .op = STORE_DELETE,
		  .table = &store_session_numbers,
		  .session_number.slot = isid->slot },
	};

	strcpy(changes[1].session_number.target_name, isid->target_name);
	manager_store(manager, changes, ARRAY_SIZE(changes), NULL, NULL);
}

static void delete_luns(struct manager *manager, const char *target_name)
{
	struct lun_record *lun, *after;

	list_for_each_safe(lun, after, &manager->maps->lun_records, node)
		if (strcmp(lun->stored.target_name, target_name) == 0)
			lun_record_delete(manager, lun);
}

static void purge_target(struct manager *manager, const char *name)
{
	if (!is_target_needed(manager, name)) {
		isids_release(manager->isids, name, delete_isid, manager);
		if (target_purge(manager, name))
			delete_luns(manager, name);
	}
	expiry_remove_target(manager, name);
}

/* ---- maps ---- */

static bool is_logged_out(struct manager *manager, const struct map_record *record)
{
	for (size_t i = 0; i < record->target_count; i++)
		if (has_logins(target_find(manager, record->targets[i].target_name)))
			return false;
	return !record->map || record->map->members.count == 0;
}

void stale_records_on_logout(const struct target *target)
{
	struct manager *manager = target->manager;
	struct map_record *record;
	bool has_retired = false;

	if (has_logins(target))
		return;
	list_for_each(record, &manager->maps->records, node) {
		has_retired |= map_record_retire_target(manager, record, target->name);
		if (map_record_has_target(record, target->name) && is_logged_out(manager, record))
			expiry_add_record(manager, record);
	}
	if (has_retired)
		map_place_refused(manager);
}

static bool is_unreachable(const struct target *target)
{
	const struct session *session;

	list_for_each(session, &target->sessions, of_target)
		if (session->nexus.state == MANAGER_SESSION_UP)
			return false;
	return has_logins(target);
}

static bool scans_manually(const struct target *target)
{
	const struct session *session;

	list_for_each(session, &target->sessions, of_target)
		if (!session->nexus.manual_scan)
			return false;
	return target->session_count > 0;
}

/* Returns whether only `pathctl lun detach` keeps a scan of @target from attaching the LUN. */
static bool is_kept_detached(const struct map_record *record, const struct target *target)
{
	const struct lun_record *lun;
	char wwid[STORE_WWID_SIZE];

	if (target_is_hidden(target) || scans_manually(target))
		return false;
	map_record_reported_wwid(record, wwid);
	list_for_each(lun, &target->manager->maps->lun_records, node)
		if (!lun->stored.attached && !lun->unlisted &&
		    strcmp(lun->stored.wwid, wwid) == 0 &&
		    strcmp(lun->stored.target_name, target->name) == 0)
			return true;
	return false;
}

static bool is_map_needed(struct manager *manager, const struct map_record *record)
{
	for (size_t i = 0; i < record->target_count; i++) {
		const char *name = record->targets[i].target_name;
		const struct target *target = target_find(manager, name);

		if (has_drain(manager, name) ||
		    (target && (is_unreachable(target) || is_kept_detached(record, target))))
			return true;
	}
	return false;
}

void stale_records_purge(struct manager *manager, struct map_record *record)
{
	lun_records_purge(manager, record);
	for (size_t i = 0; i < record->target_count; i++)
		purge_target(manager, record->targets[i].target_name);
	map_record_free(record);
}

void stale_records_expire(struct manager *manager)
{
	char name[ISCSI_NAME_SIZE];

	if (manager->adoption.running)
		return;
	for (struct map_record *record; (record = expiry_next_record(manager));) {
		if (is_map_needed(manager, record))
			continue;
		map_record_expire(manager, record);
		stale_records_purge(manager, record);
	}
	for (int i = 0; i < TARGETS_PER_ITERATION && expiry_next_target(manager); i++) {
		snprintf(name, sizeof(name), "%s", expiry_next_target(manager));
		purge_target(manager, name);
	}
}
