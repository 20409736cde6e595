/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "cluster-disk.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "pathd/cause.h"
#include "pathd/dsm-quirks.h"

#include "core/conditions.h"
#include "maps/in-use.h"
#include "maps/paths/paths.h"
#include "maps/records/records.h"
#include "util/memory.h"
#include "util/run-state.h"

/* ---- the nodes ---- */

/* pathd 0.4.0 kept no NOTE_HAD_KEY. Its note "reboot" applies unchanged. */
static void note_converted_disk(struct manager *manager, const struct store_converted_disk *disk)
{
	const struct map_record *record = map_record_find(manager, disk->wwid);
	const struct store_change delete = { .op = STORE_DELETE,
					     .table = &store_converted_disks,
					     .converted_disk = *disk };

	if (record && strcmp(disk->boot, manager->node.boot_id) == 0)
		notes_set_map(manager, record, NOTE_HAD_KEY, true);
	manager_store(manager, &delete, 1, NULL, NULL);
}

void reservations_open(struct manager *manager, const struct store_image *image)
{
	manager->cluster = memory_new(sizeof(*manager->cluster));
	for (size_t i = 0; i < image->converted_disk_count; i++)
		note_converted_disk(manager, &image->converted_disks[i]);
}

void reservations_close(struct manager *manager)
{
	free(take(manager->cluster));
}

void reservations_set_corosync_nodes(struct manager *manager, const struct dsm_node_list *nodes,
				     const char *names)
{
	manager->cluster->corosync_nodes = *nodes;
	strcpy(manager->cluster->corosync_names, names);
}

struct cluster_nodes cluster_read_nodes(const struct manager *manager)
{
	const struct config_reservation *config = &manager->setup.config->reservation;
	struct cluster_nodes stored = { .source = "stored", .names = manager->node.stored.nodes };

	if (config->has_nodes_file)
		return (struct cluster_nodes){ "configured", config->node_names, config->nodes };
	if (!*stored.names && node_follows_corosync(manager))
		return (struct cluster_nodes){ "corosync", manager->cluster->corosync_names,
					       manager->cluster->corosync_nodes };
	if (!*stored.names)
		return (struct cluster_nodes){ .source = "none", .names = "" };
	node_names_parse(stored.names, &stored.ids, NULL);
	return stored;
}

int cluster_check_new_ids(const struct manager *manager, struct fault *fault)
{
	const struct map_record *record;

	list_for_each(record, &manager->maps->records, node)
		if (record->cluster_role == STORE_DISK_JOINED)
			return fault_set(
				fault, -EBUSY,
				"cannot change the IDs while this node has the cluster disk %s; "
				"run `pathctl pr leave --all` first",
				record->stored.name);
	return 0;
}

int cluster_check_new_nodes(const struct manager *manager, const struct dsm_node_list *nodes,
			    struct fault *fault)
{
	const struct cluster_nodes listed = cluster_read_nodes(manager);
	const struct map *map;

	list_for_each(map, &manager->maps->all, node) {
		const struct dsm_disk *disk = map->protection.disk;

		for (size_t i = 0; disk && disk->keys_are_current && i < listed.ids.count; i++) {
			const uint16_t id = listed.ids.nodes[i];
			const uint64_t key = reservation_key(manager->node.ids.cluster_id, id);

			if (!dsm_node_list_has(nodes, id) &&
			    scsi_pr_keys_count(&disk->keys, disk->key_data, key) > 0)
				return fault_set(
					fault, -EBUSY,
					"cannot remove node %u from the list while it has a key on "
					"map %s; run `pathctl pr fence %u` first",
					id, map->record->stored.name, id);
		}
	}
	return 0;
}

/* ---- the reboot rule ---- */

bool cluster_must_reboot(const struct manager *manager)
{
	return run_state_get(manager->setup.run_state, run_key("reboot"));
}

static void set_must_reboot(struct manager *manager, bool must_reboot)
{
	struct map *map;

	run_state_set(manager->setup.run_state, run_key("reboot"), must_reboot ? "1" : NULL);
	list_for_each(map, &manager->maps->all, node)
		if (map->protection.disk)
			map_touch(map);
}

void cluster_waive_reboot(struct manager *manager)
{
	const struct map_record *record;

	if (cluster_must_reboot(manager))
		origin_event(&manager->node.origin, EVENT_STATE_CHANGE, MANAGER_EVENT_WARNING,
			     "an administrator has allowed this node to register without a reboot");
	list_for_each(record, &manager->maps->records, node)
		notes_set_map(manager, record, NOTE_HAD_KEY, false);
	set_must_reboot(manager, false);
}

int cluster_check_not_fenced(const struct manager *manager, struct fault *fault)
{
	return cluster_must_reboot(manager)
		       ? fault_set(fault, -EKEYREVOKED, "%s", DSM_DISK_REBOOT_REASON)
		       : 0;
}

bool map_is_fenced(const struct map *map)
{
	return map->protection.disk && cluster_must_reboot(map->manager);
}

const char *reservation_why_denied(const struct map *map)
{
	if (map_is_fenced(map))
		return "this node is fenced";
	if (!map->protection.blocked)
		return NULL;
	return map->record->cluster_role == STORE_DISK_JOINED
		       ? "this node has lost its key on the cluster disk"
		       : "this node has not joined the cluster disk";
}

void cluster_disk_update(struct map *map)
{
	struct manager *manager = map->manager;
	struct dsm_disk *disk = map->protection.disk;
	const bool had_key = notes_have_map(manager, map->record, NOTE_HAD_KEY);
	const bool must_reboot = cluster_must_reboot(manager);
	enum dsm_disk_state state;

	disk->had_key = had_key;
	state = dsm_disk_update(disk, map->protection.caller, manager->node.key, must_reboot);
	map->protection.blocked = state != DSM_DISK_JOINED;
	if (disk->had_key && !had_key)
		notes_set_map(manager, map->record, NOTE_HAD_KEY, true);
	if (disk->had_key || state != DSM_DISK_JOINED)
		notes_set_map(manager, map->record, NOTE_OWNS_KEY, state == DSM_DISK_JOINED);
	if (state == DSM_DISK_FENCED && !must_reboot) {
		map_event(map, EVENT_NODE_FENCED, MANAGER_EVENT_ERROR,
			  "this node was fenced, or the array has lost its key; all cluster disks "
			  "fail I/O until a reboot");
		set_must_reboot(manager, true);
	}
}

/* ---- what the keys show ---- */

bool map_confuses_keys(const struct map *map)
{
	return map_has_quirk(map, DSM_QUIRK_INHERITS_KEYS) ||
	       map_has_quirk(map, DSM_QUIRK_SHIFTS_KEYS);
}

static void check_keys(struct map *map, const struct dsm_node_list *listed)
{
	const struct dsm_disk *disk = map->protection.disk;
	const uint64_t own_key = map->manager->node.key;
	const bool has_list = listed->count > 0 && !listed->unknown;
	uint16_t unlisted = 0;
	char owner[32];

	for (uint32_t i = 0; i < disk->keys.count; i++) {
		const uint64_t key = scsi_pr_key_at(disk->key_data, i);

		if (reservation_key_owner(key, own_key) > RESERVATION_KEY_PEER) {
			reservation_key_describe(key, own_key, owner, sizeof(owner));
			condition_raise(&map->origin, CONDITION_FOREIGN_KEY,
					"the key %016" PRIx64 " (%s) from outside this cluster is "
					"registered, so its owner can write, and fences fail",
					key, owner);
			return;
		}
		if (has_list && !dsm_node_list_has(listed, reservation_key_node(key)))
			unlisted = reservation_key_node(key);
	}
	if (unlisted == 0)
		condition_clear(&map->origin, CONDITION_FOREIGN_KEY);
	else
		condition_raise_with_hint(
			&map->origin, CONDITION_FOREIGN_KEY,
			"correct the node list (`pathctl node show`) on all nodes; if that node is no "
			"longer a member, run `pathctl pr fence NODE`",
			"node %u has a key, but is not in the node list, so fences fail", unlisted);
}

static void check_target(struct map *map, const struct dsm_node_list *listed)
{
	if (listed->count > 2 && map_has_quirk(map, DSM_QUIRK_PREEMPT_REMOVES_ALL_KEYS))
		condition_raise(&map->origin, CONDITION_PREEMPT_REMOVES_ALL,
				"fencing one node on this target also removes the keys of the "
				"other nodes");
	else
		condition_clear(&map->origin, CONDITION_PREEMPT_REMOVES_ALL);
	if (map_confuses_keys(map))
		condition_raise(
			&map->origin, CONDITION_FENCE_UNRELIABLE,
			"fences fail, because this target confuses the keys of different hosts");
	else
		condition_clear(&map->origin, CONDITION_FENCE_UNRELIABLE);
}

static void clear_conditions(struct map *map)
{
	condition_clear(&map->origin, CONDITION_NOT_RESERVED);
	condition_clear(&map->origin, CONDITION_FOREIGN_KEY);
	condition_clear(&map->origin, CONDITION_PREEMPT_REMOVES_ALL);
	condition_clear(&map->origin, CONDITION_FENCE_UNRELIABLE);
}

static void update_conditions(struct map *map)
{
	const struct cluster_nodes nodes = cluster_read_nodes(map->manager);

	if (map->protection.disk->reservation.type == SCSI_PR_TYPE_NONE)
		condition_raise(&map->origin, CONDITION_NOT_RESERVED,
				"the cluster disk is not reserved, so any host can write");
	else
		condition_clear(&map->origin, CONDITION_NOT_RESERVED);
	check_keys(map, &nodes.ids);
	check_target(map, &nodes.ids);
}

static void log_preempt(struct map *map, uint64_t key)
{
	char owner[32];

	reservation_key_describe(key, map->manager->node.key, owner, sizeof(owner));
	map_event(map, EVENT_KEY_PREEMPTED, MANAGER_EVENT_NOTICE,
		  "this node has preempted the key %016" PRIx64 " (%s)", key, owner);
}

void cluster_disk_on_response(struct map *map, const struct dsm_caller_request *request,
			      const struct dsm_caller_event *event)
{
	struct dsm_disk *disk = map->protection.disk;
	const bool is_good = event->outcome.transport == DSM_TRANSPORT_DELIVERED &&
			     event->outcome.status == SCSI_GOOD;

	dsm_disk_on_response(disk, request, event);
	cluster_disk_update(map);
	if (is_good && dsm_caller_is_preempt(request) && request->service_key != request->key)
		log_preempt(map, request->service_key);
	/* A node without a key has one problem, and its remedy comes first. */
	if (map->protection.blocked)
		clear_conditions(map);
	else if (disk->keys_are_current && disk->reservation_is_current)
		update_conditions(map);
}

/* ---- which maps are cluster disks ---- */

void cluster_disk_free(struct map *map)
{
	if (map->protection.disk)
		clear_conditions(map);
	free(take(map->protection.disk));
	map->protection.blocked = false;
}

/* pathd 0.4.0 stored SCSI-2 maps as cluster disks, and a [device] section applies only to a map. */
static void drop_cluster_role(struct map *map)
{
	struct store_change delete = { .op = STORE_DELETE, .table = &store_cluster_disks };

	map->record->cluster_role = STORE_DISK_PLAIN;
	notes_set_map(map->manager, map->record, NOTE_HAD_KEY, false);
	strcpy(delete.cluster_disk.wwid, map->record->stored.wwid);
	manager_store(map->manager, &delete, 1, NULL, NULL);
}

void cluster_disk_reconcile(struct map *map)
{
	if (map->config->reservation == CONFIG_RESERVATION_SCSI2 && map->members.count > 0 &&
	    map->record->cluster_role != STORE_DISK_PLAIN)
		drop_cluster_role(map);
	if (!map_record_is_cluster_disk(map->manager, map->config, map->record))
		cluster_disk_free(map);
	else if (!map->protection.disk)
		map->protection.disk = memory_new(sizeof(*map->protection.disk));
}

bool map_record_is_missing_disk(const struct map_record *record)
{
	return record->cluster_role != STORE_DISK_PLAIN && !record->map;
}

const char *manager_find_missing_disk(const struct manager *manager, const char *name)
{
	const struct map_record *record = map_record_find_by_name(manager, name);

	return record && map_record_is_missing_disk(record) ? record->stored.name : NULL;
}

void manager_visit_missing_disks(struct manager *manager,
				 void (*visit)(void *owner, const char *map), void *owner)
{
	const struct map_record *record;

	list_for_each(record, &manager->maps->records, node)
		if (map_record_is_missing_disk(record))
			visit(owner, record->stored.name);
}

/* A program that has opened a map without a usable path has not read anything from it. */
int manager_find_map_user(struct manager *manager, const char *name, uint64_t *search,
			  struct fault *fault)
{
	const uint64_t since_ms = *search ?: manager_now_ms(manager);
	const struct map *map = map_find(manager, name);
	struct plane_map_user user = { .checked_ms = UINT64_MAX };
	struct disk_users disks = { .since_ms = since_ms };
	const struct path *path;

	if (!map)
		return fault_set_cause(fault, CAUSE_MAP_NOT_FOUND, -ENOENT, "map %s not found",
				       name);
	*search = since_ms;
	if (!map_is_new(map))
		user = map_find_user(manager, map->record);
	list_for_each(path, &map->paths, in_map)
		disk_users_check(&disks, path->nexus, &path->lun);
	if (user.checked_ms >= since_ms && user.active)
		return fault_set(fault, -EBUSY, "%s", user.text);
	if (disks.busy)
		return fault_set(fault, -EBUSY, "%s", disks.why.text);
	if (user.checked_ms < since_ms || disks.unknown)
		return fault_set(fault, -EAGAIN, "the search for users has not finished");
	return 0;
}
