/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Decides which LUNs are cluster disks. A login alone never makes one: an administrator names the
 * LUN on one node, in a command or in the configuration, and the other nodes find that node's key.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "pathd/cause.h"
#include "pathd/scsi-cdb.h"

#include "maps/paths/task.h"
#include "reservation.h"
#include "maps/paths/paths.h"
#include "maps/records/records.h"
#include "util/memory.h"

#define ATTENTION_RETRY_MS 50                   /* our limit: delay after a unit attention */
#define OTHER_PATH_MS (DSM_CLUSTER_READ_MS / 2) /* a fence then tries another path */
#define UNSUPPORTED_CHECKS 15 /* multiplies the check interval if the LUN rejects READ KEYS */

/* ---- the stored mode ---- */

static void set_mode(struct manager *manager, struct map_record *record, enum store_disk_mode mode,
		     struct command *command)
{
	record->disk_mode = mode;
	disk_store(manager, record, command);
	if (record->map)
		map_touch(record->map);
}

/* ---- finding this cluster's keys ---- */

struct key_watch {
	struct map *map;
	sd_event_source *timer;
	struct task *task;        /* the outstanding READ KEYS, or NULL */
	uint32_t path_id;         /* of ->task */
	unsigned int failures;    /* selects the path */
	uint64_t sent_ms;         /* of ->task */
	uint64_t urgent_until_ms; /* a fence waits for the keys until then */
	bool periodic; /* the map may become a cluster disk; otherwise only fences read its keys */
	struct dsm_plain_lun seen;
};

static bool may_be_cluster_disk(const struct map *map)
{
	return map->manager->node.key != 0 &&
	       reservation_allowed(map->manager, map->config, map->record);
}

/* Only a forced join replaces the key of a program on this host. */
static bool may_follow_peers(const struct map *map)
{
	return may_be_cluster_disk(map) && map->record->caller_key.key == 0;
}

/* A map that may be in use must not stop its I/O for an arbiter that is missing or has no keys. */
static bool may_join_now(const struct map *map)
{
	const struct dsm_cluster *cluster = &map->manager->cluster->dsm;

	return !cluster->has_arbiter || map_is_new(map) ||
	       (cluster->arbiter && cluster->arbiter->reachable &&
		cluster->reboot != DSM_REBOOT_KEYS_LOST);
}

/* A first join of a stored arbiter may yet be refused, which must not close other maps in use. */
static bool awaits_first_join(const struct map *map)
{
	return !map_is_new(map) && *map->manager->node.stored.arbiter &&
	       map->manager->cluster->dsm.membership == DSM_MEMBERSHIP_UNKNOWN;
}

static void on_keys(struct key_watch *watch, const uint8_t *data, const struct scsi_pr_keys *keys)
{
	struct manager *manager = watch->map->manager;
	struct map_record *record = watch->map->record;
	bool of_cluster = false, foreign = false;

	watch->seen = (struct dsm_plain_lun){ .read_ms = watch->sent_ms };
	watch->seen.nodes = reservation_peers_in(data, keys->count, manager->node.key);
	for (uint32_t i = 0; i < keys->count; i++) {
		const uint64_t key = scsi_pr_key_at(data, i);

		if (reservation_key_cluster(key) == reservation_key_cluster(manager->node.key))
			of_cluster = true;
		else if (!reservation_key_is_probe(key))
			foreign = true;
	}
	if (!of_cluster && may_be_cluster_disk(watch->map) &&
	    dsm_cluster_sees_fences(&manager->cluster->dsm))
		notes_set_map(manager, record, NOTE_WAS_PLAIN, true);
	if (record->disk_mode == STORE_DISK_PLAIN && of_cluster &&
	    (!foreign || manager->cluster->dsm.has_arbiter) && may_follow_peers(watch->map) &&
	    may_join_now(watch->map) && !awaits_first_join(watch->map)) {
		set_mode(manager, record, STORE_DISK_CLUSTER, NULL);
	} else if (record->disk_mode == STORE_DISK_RETIRED && !of_cluster) {
		/* All nodes have left, so this node follows if one makes it a cluster disk again. */
		record->reservation = (struct dsm_reservation_record){ 0 };
		set_mode(manager, record, STORE_DISK_PLAIN, NULL);
	}
}

/* Returns the number of check intervals until the next read. */
static unsigned int on_rejected(struct key_watch *watch, const struct scsi_sense *sense)
{
	/* LOGICAL UNIT NOT SUPPORTED applies only to this path. */
	if (sense->asc == 0x25 || watch->seen.nodes.count > 0) {
		watch->failures++;
		return 1;
	}
	watch->seen.read_ms = watch->sent_ms;
	return UNSUPPORTED_CHECKS;
}

static void schedule_read(struct key_watch *watch, uint64_t delay_ms)
{
	const uint64_t now_ms = manager_now_ms(watch->map->manager);

	if (now_ms < watch->urgent_until_ms)
		timer_set(watch->timer, now_ms + ATTENTION_RETRY_MS);
	else if (watch->periodic)
		timer_set(watch->timer, now_ms + delay_ms);
	else
		timer_stop(watch->timer);
}

static void on_response(struct task *task, const struct plane_result *result)
{
	struct key_watch *watch = task->owner;
	struct map *map = watch->map;
	uint64_t delay_ms = map->manager->setup.config->reservation.check_interval_ms;
	struct dsm_outcome outcome;
	struct scsi_pr_keys keys;

	task_read_outcome(result, &outcome);
	if (outcome.transport == DSM_TRANSPORT_DELIVERED && outcome.status == SCSI_GOOD &&
	    scsi_pr_keys_decode(task->buffer->data, result->transferred, &keys) == 0)
		on_keys(watch, task->buffer->data, &keys);
	else if (outcome.sense.valid && outcome.sense.key == SCSI_KEY_UNIT_ATTENTION)
		delay_ms = ATTENTION_RETRY_MS;
	else if (outcome.sense.valid && outcome.sense.key == SCSI_KEY_ILLEGAL_REQUEST)
		delay_ms *= on_rejected(watch, &outcome.sense);
	else
		watch->failures++;
	if (map->protection.undecided &&
	    !(outcome.sense.valid && outcome.sense.key == SCSI_KEY_UNIT_ATTENTION)) {
		map->protection.undecided = false;
		map_touch(map);
	}
	task_free(take(watch->task));
	if (watch->urgent_until_ms != 0 && watch->seen.read_ms == watch->sent_ms) {
		watch->urgent_until_ms = 0;
		cluster_wake(map->manager->cluster, NULL);
	}
	schedule_read(watch, delay_ms);
}

static const struct task_ops watch_ops = {
	.purpose = "search for cluster keys",
	.data_bytes = SCSI_PR_IN_MAX,
	.step = on_response,
};

/* Returns the first path that accepts commands, after skipping one path for each failure. */
static struct path *choose_path(const struct key_watch *watch)
{
	struct path *path, *chosen = NULL;
	size_t index = 0;

	list_for_each(path, &watch->map->paths, in_map) {
		if (path_allows(path, PATH_HOLDS_COMMAND) &&
		    (!chosen || index == watch->failures % watch->map->members.count))
			chosen = path;
		index++;
	}
	return chosen;
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct key_watch *watch = owner;
	struct manager *manager = watch->map->manager;
	const struct path *path;
	uint8_t cdb[SCSI_CDB_SIZE];
	const uint8_t length = (uint8_t)scsi_cdb_pr_in(cdb, SCSI_PR_READ_KEYS, SCSI_PR_IN_MAX);

	if (watch->task) { /* a fence cannot wait for a path that hangs */
		task_orphan(take(watch->task));
		watch->failures++;
	}
	path = choose_path(watch);
	watch->task = path ? task_new(path->nexus, &watch_ops) : NULL;
	if (!watch->task) {
		schedule_read(watch, manager->setup.config->reservation.check_interval_ms);
		return 0;
	}
	watch->task->owner = watch;
	watch->path_id = path->id;
	watch->sent_ms = manager_now_ms(manager);
	if (watch->sent_ms + OTHER_PATH_MS < watch->urgent_until_ms && watch->map->in_service > 1)
		timer_set(source, watch->sent_ms + OTHER_PATH_MS);
	task_execute(watch->task, path->lun, cdb, length, SCSI_PR_IN_MAX,
		     task_timeout_ms(watch->task));
	return 0;
}

static struct key_watch *key_watch_new(struct map *map)
{
	struct key_watch *watch = memory_new(sizeof(*watch));

	watch->timer = timer_new(map->manager->setup.event, on_timer, watch);
	watch->map = map;
	return watch;
}

void key_watch_stop(struct map *map)
{
	cleanup(freep) struct key_watch *watch = take(map->protection.watch);

	if (!watch)
		return;
	if (watch->task)
		task_orphan(watch->task);
	sd_event_source_disable_unref(watch->timer);
}

void key_watch_update(struct map *map)
{
	struct map_protection *protection = &map->protection;
	struct key_watch *watch;

	if (map->manager->node.key == 0 || !reservations_enabled(map->manager))
		key_watch_stop(map);
	else if (!protection->watch)
		protection->watch = key_watch_new(map);
	watch = protection->watch;
	protection->undecided = watch && may_be_cluster_disk(map) &&
				(protection->undecided || !watch->periodic);
	if (watch)
		watch->periodic = may_be_cluster_disk(map);
	if (protection->undecided && !watch->task)
		timer_set(watch->timer, 0);
}

void key_watch_read_now(struct map *map)
{
	struct key_watch *watch = map->protection.watch;

	if (!watch)
		return;
	watch->urgent_until_ms = manager_now_ms(map->manager) + DSM_CLUSTER_READ_MS;
	if (watch->task) { /* its response could predate the fence */
		task_orphan(take(watch->task));
		watch->failures++;
	}
	timer_set(watch->timer, 0);
}

void key_watch_describe(const struct map *map, struct dsm_plain_lun *out)
{
	*out = map->protection.watch->seen;
	out->mode = may_follow_peers(map) ? DSM_PLAIN_MAY_JOIN : DSM_PLAIN_MAY_NOT_JOIN;
}

/* ---- commands ---- */

bool map_is_reading_keys(const struct map *map)
{
	if (map->reservation)
		return map->reservation->task || !map->reservation->settled;
	return map->protection.watch && map->protection.watch->task;
}

void map_reread_keys(struct map *map)
{
	struct dsm_reservation_event event = { .kind = DSM_RESERVATION_REREAD };
	const struct key_watch *watch = map->protection.watch;

	if (map_is_reading_keys(map))
		return;
	if (map->reservation && !dsm_reservation_has_request(map->reservation->pr))
		reservation_feed(map->reservation, &event);
	else if (!map->reservation && watch && watch->periodic)
		timer_set(watch->timer, 0);
}

/* The map may be in use, so a join that would stop its I/O must not begin. */
static int check_declare(const struct map *map, bool force, struct fault *fault)
{
	const struct dsm_cluster *cluster = &map->manager->cluster->dsm;

	if (!force && map->record->caller_key.key != 0)
		return fault_set_cause(
			fault, CAUSE_NEEDS_FORCE, -EBUSY,
			"a program on this host has registered the key 0x%" PRIx64
			"; unregister it with pathd-mpathpersist, or use --force to replace it",
			map->record->caller_key.key);
	if (map_record_is_arbiter(map->manager, map->record))
		return 0;
	if (!may_join_now(map) || dsm_membership_is_out(cluster->membership))
		return fault_set(
			fault, -ENOKEY,
			"cannot make map %s a cluster disk: this node is not registered on the arbiter LUN or cannot reach it; see `pathctl status`",
			map->record->stored.name);
	return 0;
}

int disk_declare(struct map *map, bool force, struct command *command, struct fault *fault)
{
	if (!may_be_cluster_disk(map) || map->record->disk_mode == STORE_DISK_CLUSTER)
		return 0;
	if (check_declare(map, force, fault) < 0)
		return fault->code;
	if (!map->reservation) /* with a watch, the map queues its I/O during the join */
		key_watch_update(map);
	set_mode(map->manager, map->record, STORE_DISK_CLUSTER, command);
	reservation_reconcile(map);
	return 1;
}

void disk_declare_for_fence(struct map *map)
{
	set_mode(map->manager, map->record, STORE_DISK_CLUSTER, NULL);
	reservation_reconcile(map);
}

/* If other nodes have joined the LUN, their reservation would lock out a plain map. */
static void undo_registration(struct map *map)
{
	struct dsm_reservation_view view;

	if (!map->reservation)
		return;
	dsm_reservation_view(map->reservation->pr, &view);
	if (view.snapshot->peer_count > 0)
		return;
	map->record->disk_mode = STORE_DISK_RETIRED; /* until our key is gone */
	reservation_reconcile(map);
	if (map->reservation) /* the configuration names it */
		return;
	map->record->reservation.intent = DSM_RESERVATION_UNREGISTERED;
	disk_store(map->manager, map->record, NULL);
	reservation_create_for_leave(map);
}

void disk_undo_declare(struct map *map, enum store_disk_mode previous)
{
	struct map_record *record = map->record;

	if (record->reservation.intent == DSM_RESERVATION_REGISTERED) {
		undo_registration(map);
		return;
	}
	/* The record of a refused arbiter must not decide the membership at the next attempt. */
	if (record->reservation.intent == DSM_RESERVATION_FOREIGN ||
	    (record->reservation.intent == DSM_RESERVATION_DUPLICATE_ID &&
	     map_record_is_arbiter(map->manager, record)))
		record->reservation = (struct dsm_reservation_record){ 0 };
	set_mode(map->manager, record, previous, NULL);
}

static void on_retirement_stored(const struct disk_waiter *waiter, struct manager *manager,
				 struct map_record *record, int code)
{
	if (code < 0 && record && record->disk_mode == STORE_DISK_RETIRED)
		set_mode(manager, record, waiter->previous_mode, NULL);
	disk_release_command(waiter, manager, record, code);
}

/* Like set_mode(), but restores the previous mode if the write fails. */
static void store_retirement(struct manager *manager, struct map_record *record,
			     struct command *command)
{
	const struct disk_waiter waiter = { .done = on_retirement_stored,
					    .needs_database = true,
					    .command = command_hold(command),
					    .previous_mode = record->disk_mode };

	record->disk_mode = STORE_DISK_RETIRED;
	map_touch(record->map);
	disk_submit(manager, record, &waiter);
}

int disk_check_retire(struct manager *manager, const struct map_record *record, bool force,
		      struct fault *fault)
{
	const struct dsm_reservation_record *state = &record->reservation;
	const struct config_map *config = record->map ? record->map->config : NULL;

	if (config && reservation_is_configured(manager, config, record))
		return fault_set_cause(
			fault, CAUSE_SET_BY_CONFIGURATION, -EPERM,
			"cannot stop managing the reservations of map %s: the option `arbiter` or `reservation` in pathd.conf "
			"makes it a cluster disk",
			record->stored.name);
	if (cluster_check_retire_arbiter(manager, record, fault) < 0)
		return fault->code;
	if (!force && state->key != 0 && !map_seems_retired(record->map) &&
	    state->intent != DSM_RESERVATION_FOREIGN &&
	    state->intent != DSM_RESERVATION_DUPLICATE_ID)
		return fault_set_cause(
			fault, CAUSE_NEEDS_FORCE, -EBUSY,
			"this node may still have a key on map %s; run `pathctl pr leave`, or use "
			"--force if the LUN was deleted",
			record->stored.name);
	return 0;
}

uint16_t disk_registered_peer(const struct map *map)
{
	struct dsm_reservation_view view;

	if (!map || !map->reservation)
		return 0;
	dsm_reservation_view(map->reservation->pr, &view);
	return view.snapshot->peer_count > 0 ? view.snapshot->peers[0] : 0;
}

/* Another node's key keeps the LUN reserved, and a fence of that node would undo the retirement. */
static int check_peers(const struct map_record *record, struct fault *fault)
{
	const uint16_t peer = disk_registered_peer(record->map);

	if (peer == 0)
		return 0;
	return fault_set_cause(
		fault, CAUSE_NEEDS_FORCE, -EBUSY,
		"cannot retire map %s: node %u still has a key; run `pathctl pr leave` on that node or, if it is absent, fence it and run `pathctl pr leave` here again",
		record->stored.name, peer);
}

void disk_retire(struct manager *manager, struct map_record *record, bool force,
		 struct command *command)
{
	const char *detail =
		disk_registered_peer(record->map) != 0
			? "no longer a cluster disk; warning: another node still has a key, and a fence of that node undoes the retirement"
			: "no longer a cluster disk: this node does not manage reservations on the LUN";
	struct fault fault = { 0 };

	if (disk_check_retire(manager, record, force, &fault) < 0 ||
	    (!force && check_peers(record, &fault) < 0)) {
		command_fail(command, &fault);
		return;
	}
	if (record->map && record->map->protection.watch)
		record->map->protection.watch->seen.nodes.count = 0;
	store_retirement(manager, record, command);
	events_emit(manager->events,
		    &(struct event_subject){ .level = MANAGER_EVENT_NOTICE,
					     .noun = "reservation",
					     .object = record->stored.name },
		    "retired: this node no longer manages reservations on the LUN");
	command_part(command, record->stored.name, detail, NULL);
}
