/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Lists and purges the records of maps that do not exist. pathd keeps a map's name and settings
 * indefinitely, because only an administrator knows that its LUN will never return.
 */
#include <errno.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "util/json-members.h"
#include "core/describe.h"
#include "pathd/cause.h"
#include "core/removed.h"
#include "internal.h"
#include "reservations/reservation.h"

/* A purge that is being written to the state database. */
struct purge {
	struct manager *manager;
	struct command *command;
	struct map_record *record; /* owned, unregistered: the LUN would now count as new */
};

static struct json_object *describe(const struct map_record *record)
{
	struct json_object *out = json_object_new_object();

	put_text(out, "name", record->stored.name);
	put_text(out, "alias", record->stored.alias);
	put_text(out, "identity", record->stored.wwid);
	put_text(out, "target", record->target_count > 0 ? record->targets[0].target_name : "");
	return out;
}

struct json_object *manager_describe_gone_maps(struct manager *manager)
{
	struct json_object *maps = json_object_new_array();
	const struct map_record *record;

	list_for_each(record, &manager->map_records, node)
		if (!record->map)
			json_object_array_add(maps, describe(record));
	return maps;
}

static void on_removed(void *owner, int code, const struct fault *fault)
{
	cleanup(freep) struct purge *purge = owner;
	struct map_record *record = purge->record;

	if (code < 0)
		command_fail(purge->command, fault);
	if (code < 0 && !map_record_find(purge->manager, record->stored.wwid)) {
		map_record_link_config(purge->manager, record); /* after a possible reload */
		map_record_register(purge->manager, record);
	} else {
		removed_note(purge->manager, "map", record->stored.name);
		removed_note(purge->manager, "map", record->stored.wwid);
		boot_maps_remove(purge->manager, record->stored.wwid);
		lun_records_purge(purge->manager, record);
		map_record_free(record);
	}
	command_release(purge->command);
}

/* Returns the reservation state that would be lost if the LUN returned after a purge, or NULL. */
static const char *find_purge_blocker(const struct manager *manager,
				      const struct map_record *record)
{
	switch (record->reservation.intent) {
	case DSM_RESERVATION_REGISTERED:
		return "this node is registered";
	case DSM_RESERVATION_FENCED:
		return "this node is fenced";
	case DSM_RESERVATION_LOST:
		return "this node has lost its registration";
	case DSM_RESERVATION_FOREIGN:
	case DSM_RESERVATION_DUPLICATE_ID:
		return "other nodes are registered";
	case DSM_RESERVATION_NEW:
	case DSM_RESERVATION_UNREGISTERED:
		break;
	}
	return reservation_pending_fence(manager, record) ? "a fence is pending" : NULL;
}

static int check(const struct manager *manager, const struct map_record *record, bool force,
		 struct fault *fault)
{
	const char *blocker;

	if (record->map)
		return fault_set_cause(fault, CAUSE_LUN_STILL_PRESENT, -EBUSY,
				       "the LUN of map %s is still present", record->stored.name);
	if (record->changing)
		return fault_set(fault, -EALREADY, "another change to map %s is in progress",
				 record->stored.name);
	blocker = force ? NULL : find_purge_blocker(manager, record);
	if (blocker)
		return fault_set_cause(fault, CAUSE_NEEDS_FORCE, -EBUSY,
				       "%s on the LUN of map %s; use --force only if the LUN is "
				       "permanently gone",
				       blocker, record->stored.name);
	return 0;
}

static int reply_to_unknown_map(struct manager *manager, const char *name,
				const struct manager_reply *reply, struct fault *fault)
{
	struct removed_suggestions others = { 0 };
	const struct map_record *record;

	list_for_each(record, &manager->map_records, node)
		if (!record->map)
			removed_suggest(&others, record->stored.name);
	return removed_reply(manager, reply, "map", name, &others, CAUSE_MAP_NOT_FOUND, fault);
}

int manager_map_purge(struct manager *manager, const char *map, bool force,
		      const struct manager_reply *reply, struct fault *fault)
{
	cleanup(freep) struct purge *purge = calloc(1, sizeof(*purge));
	struct map_record *record = map_record_find_by_name(manager, map);
	struct store_change removals[] = { { .kind = STORE_REMOVE_MAP },
					   { .kind = STORE_REMOVE_RESERVATION } };
	int code;

	if (!record)
		return reply_to_unknown_map(manager, map, reply, fault);
	code = check(manager, record, force, fault);
	if (code < 0)
		return code;
	if (!purge)
		return fault_set(fault, -ENOMEM, "out of memory");
	purge->manager = manager;
	purge->record = record;
	removals[0].map = record->stored;
	memcpy(removals[1].reservation.wwid, record->stored.wwid,
	       sizeof(removals[1].reservation.wwid));
	code = command_new(manager, reply, &purge->command, fault);
	if (code < 0)
		return code;
	code = manager_store(manager, removals, ARRAY_SIZE(removals), on_removed, purge, fault);
	if (code < 0) {
		command_discard(purge->command);
		return code;
	}
	map_record_unregister(manager, record);
	take(purge);
	return 0;
}
