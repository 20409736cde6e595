/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Joins and retirements that also change this node's stored settings: whether it uses reservations,
 * and its arbiter. Each is a sequence of other commands, and only one runs at a time.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "pathd/dsm-cluster.h"
#include "pathd/scsi-sense.h"

#include "internal.h"
#include "maps/identity/identity.h"
#include "maps/records/records.h"
#include "reservations/reservations.h"
#include "reservations/scsi.h"
#include "util/memory.h"
#include "util/timer.h"

#define USERS_POLL_MS 100
#define READ_RESERVATION_BYTES 24 /* SPC-4, READ RESERVATION parameter data */

struct cluster_settings {
	bool enabled;
	char arbiter[STORE_WWID_SIZE];
};

struct cluster_change {
	struct manager *manager;
	struct command *command;
	struct manager_reservation_request join; /* points to the next two members */
	char wwid[STORE_WWID_SIZE];
	char requester[64];
	struct cluster_settings before, after;
	struct {
		sd_event_source *timer;
		uint64_t begun_ms;
		uint32_t map_id;   /* the maps with lower IDs have passed */
		struct fault user; /* of that map */
	} lockout;
};

typedef void (*step_fn)(void *change, const struct fault *fault);

/* ---- steps ---- */

static int check_idle(const struct manager *manager, struct fault *fault)
{
	if (!manager->operations->cluster_change)
		return 0;
	/* With this cause, the client repeats the request. */
	return fault_set_cause(fault, CAUSE_TOO_MANY_CONNECTIONS, -EALREADY,
			       "another command is changing the cluster settings; retry later");
}

static struct cluster_change *change_new(struct manager *manager, const struct manager_reply *reply)
{
	struct cluster_change *change = memory_new(sizeof(*change));

	change->manager = manager;
	change->command = command_new(manager, reply);
	change->before.enabled = manager->node.stored.uses_reservations;
	strcpy(change->before.arbiter, manager->node.stored.arbiter);
	manager->operations->cluster_change = change;
	return change;
}

void cluster_change_free(struct manager *manager)
{
	cleanup(freep) struct cluster_change *change = take(manager->operations->cluster_change);

	if (change)
		sd_event_source_disable_unref(change->lockout.timer);
}

static void finish(void *owner, const struct fault *fault)
{
	const struct cluster_change *change = owner;

	if (fault)
		command_fail(change->command, fault);
	command_release(change->command);
	cluster_change_free(change->manager);
}

static void on_part(void *owner, const struct manager_part *part)
{
	const struct cluster_change *change = owner;

	command_part(change->command, part->object, part->detail, part->fault);
}

static void store_settings(struct cluster_change *change, const struct cluster_settings *settings,
			   step_fn then)
{
	struct store_node node = change->manager->node_settings.planned;

	node.uses_reservations = settings->enabled;
	strcpy(node.arbiter, settings->arbiter);
	node_store(change->manager, &node,
		   &(struct manager_reply){ .done = then, .owner = change });
}

/* ---- joining ---- */

static void start_join(struct cluster_change *change, struct manager_reply reply)
{
	struct fault fault = { 0 };

	reply.owner = change;
	if (manager_reservation_change(change->manager, &change->join, &reply, &fault) < 0)
		reply.done(change, &fault);
}

static bool has_joined(const struct map_record *record)
{
	return record->disk_mode == STORE_DISK_CLUSTER &&
	       record->reservation.intent == DSM_RESERVATION_REGISTERED;
}

static void on_joined(void *owner, const struct fault *fault)
{
	struct cluster_change *change = owner;
	const struct map_record *record = map_record_find(change->manager, change->wwid);

	if (!fault) { /* follow the other nodes to their LUNs before the caller uses them */
		manager_keys_reread(change->manager,
				    &(struct manager_reply){ .done = finish, .owner = change });
		return;
	}
	if (record && record->disk_mode == STORE_DISK_CLUSTER) {
		finish(change, fault);
		return;
	}
	command_fail(change->command, fault);
	/* This node may have followed the other nodes to further LUNs meanwhile. */
	list_for_each(record, &change->manager->maps->records, node)
		change->before.enabled |= has_joined(record);
	store_settings(change, &change->before, finish);
}

static void on_settings_stored(void *change, const struct fault *fault)
{
	if (fault)
		finish(change, fault);
	else
		start_join(change, (struct manager_reply){ .part = on_part, .done = on_joined });
}

static void on_prepared(void *owner, const struct fault *fault)
{
	struct cluster_change *change = owner;

	if (fault)
		finish(change, fault);
	else
		store_settings(change, &change->after, on_settings_stored);
}

/* ---- the first join ---- */

/*
 * A node without a key cannot see its own fence. But only a reservation can have locked it out, so
 * it does not enable reservations while it uses a reserved LUN: the join would readmit that user.
 */

/* Returns why the users of the LUN may be locked out, or NULL. */
static const char *find_lockout(const struct manager *manager,
				const struct manager_scsi_response *response)
{
	const char *const unreadable = "no path returns its reservation";
	struct scsi_pr_reservation reservation;
	struct scsi_sense sense;

	if (!response)
		return unreadable;
	scsi_sense_decode(response->sense, response->sense_length, &sense);
	/* LOGICAL UNIT NOT SUPPORTED does not show that the LUN has no reservations. */
	if (sense.valid && sense.key == SCSI_KEY_ILLEGAL_REQUEST && sense.asc != 0x25)
		return NULL;
	if (response->status != SCSI_GOOD ||
	    scsi_pr_reservation_decode(response->data, response->data_length, &reservation) < 0)
		return unreadable;
	if (scsi_pr_type_all_hold(reservation.type) ||
	    reservation_key_cluster(reservation.key) == reservation_key_cluster(manager->node.key))
		return "its LUN is already reserved";
	return NULL;
}

static void on_reservation_read(void *owner, const struct manager_scsi_response *response,
				const struct fault *fault)
{
	struct manager *manager = owner;
	struct cluster_change *change;
	struct fault refusal = { 0 };
	const char *lockout;

	if (manager->life.closing)
		return;
	change = manager->operations->cluster_change;
	lockout = find_lockout(manager, fault ? NULL : response);
	if (!lockout) {
		change->lockout.map_id++;
		timer_set(change->lockout.timer, 0);
	} else if (manager_now_ms(manager) < change->lockout.begun_ms + DSM_CLUSTER_USERS_MS) {
		timer_set(change->lockout.timer, manager_now_ms(manager) + USERS_POLL_MS);
	} else if (change->lockout.user.code == -EAGAIN) {
		finish(change, &change->lockout.user);
	} else {
		fault_set_cause(
			&refusal, CAUSE_REBOOT_REQUIRED, -ETXTBSY,
			"cannot join: this node may have been fenced, because %s and %s; stop that user first",
			change->lockout.user.text, lockout);
		finish(change, &refusal);
	}
}

/* Returns the map with the lowest ID from @id on that this node could join automatically, or NULL. */
static const struct map *next_joinable_map(const struct manager *manager, uint32_t id)
{
	const struct map *map, *next = NULL;

	list_for_each(map, &manager->maps->all, node) {
		const bool joinable = map->config->reservation != CONFIG_RESERVATION_NO &&
				      map->record->caller_key.key == 0;

		if (joinable && map->id >= id && (!next || map->id < next->id))
			next = map;
	}
	return next;
}

static int check_next_map(sd_event_source *source, uint64_t usec, void *owner)
{
	struct cluster_change *change = owner;
	const struct map *map = next_joinable_map(change->manager, change->lockout.map_id);
	struct manager_scsi_command read = { .data_in_length = READ_RESERVATION_BYTES };
	struct fault fault = { 0 };

	while (map &&
	       reservations_check_unused(map, change->lockout.begun_ms, &change->lockout.user) == 0)
		map = next_joinable_map(change->manager, map->id + 1);
	if (!map) {
		on_prepared(change, NULL);
		return 0;
	}
	change->lockout.map_id = map->id;
	read.map = map->record->stored.wwid;
	read.cdb_length = scsi_cdb_pr_in(read.cdb, SCSI_PR_READ_RESERVATION,
					 READ_RESERVATION_BYTES);
	if (manager_scsi(change->manager, &read, on_reservation_read, change->manager, &fault) < 0)
		on_reservation_read(change->manager, NULL, &fault);
	return 0;
}

static void start_lockout_check(struct cluster_change *change)
{
	change->lockout.begun_ms = manager_now_ms(change->manager);
	change->lockout.timer = timer_new(change->manager->setup.event, check_next_map, change);
	timer_set(change->lockout.timer, 0);
}

/* ---- starting a join ---- */

static int check_join(const struct map *map, struct fault *fault)
{
	const struct manager *manager = map->manager;
	const char *name = map->record->stored.name;
	const char *obstacle = NULL;

	if (manager->setup.config->reservation.use == CONFIG_USE_NO)
		obstacle =
			"pathd.conf has use = no in [reservation]; delete that line or set use = yes, and restart pathd";
	else if (map->config->reservation == CONFIG_RESERVATION_NO)
		obstacle = "pathd.conf has reservation = no for it";
	else if (map_record_is_system(manager, map->record))
		obstacle = "it holds the operating system";
	if (obstacle)
		return fault_set_cause(fault, CAUSE_RESERVATIONS_UNAVAILABLE, -EOPNOTSUPP,
				       "cannot use persistent reservations on map %s: %s", name,
				       obstacle);
	if (manager->node.key == 0)
		return fault_set_cause(
			fault, CAUSE_CLUSTER_NOT_SET, -EOPNOTSUPP,
			"cannot join map %s: this node has no cluster ID or no node ID", name);
	return check_idle(manager, fault);
}

static int check_arbiter(const struct map *map, bool without_reboot, struct fault *fault)
{
	const struct manager *manager = map->manager;

	if (map->config->reservation == CONFIG_RESERVATION_SCSI2)
		return fault_set(fault, -EINVAL,
				 "a map with reservation = scsi2 cannot be the arbiter");
	if (reservations_require_node_list(manager, fault) < 0)
		return fault->code;
	if (map_record_is_arbiter(manager, map->record))
		return 0;
	if (*manager->setup.config->reservation.arbiter)
		return fault_set_cause(
			fault, CAUSE_SET_BY_CONFIGURATION, -EPERM,
			"pathd.conf names another LUN as the arbiter; change it there");
	return !without_reboot ? reservations_check_change(manager, "the arbiter", fault) : 0;
}

/*
 * Finds the arbiter by the WWID that all nodes use for it, or by the WWID of its map, which differs
 * after `pathctl map accept`. Updates *@wwid to the former.
 */
static struct map *find_arbiter(struct manager *manager, const char **wwid)
{
	const struct map_record *record = map_record_find(manager, *wwid);
	struct map *map;

	if (record && !map_record_has_cluster_wwid(manager, record, *wwid))
		*wwid = map_record_original_wwid(record);
	list_for_each(map, &manager->maps->all, node)
		if (map_record_has_cluster_wwid(manager, map->record, *wwid))
			return map;
	return NULL;
}

int manager_cluster_join(struct manager *manager, const struct manager_reservation_request *request,
			 const struct manager_reply *reply, struct fault *fault)
{
	const bool as_arbiter = request->as_arbiter;
	const char *name = request->map;
	const struct map *map = as_arbiter ? find_arbiter(manager, &name) : map_find(manager, name);
	struct cluster_change *change;

	if (!map && map_find(manager, request->map))
		return fault_set_cause(fault, CAUSE_MAP_NOT_FOUND, -ENOENT,
				       "%s is not the WWID of exactly one map", name);
	if (!map)
		return fault_set_cause(fault, CAUSE_MAP_NOT_FOUND, -ENOENT, "map %s not found",
				       name);
	if (!as_arbiter && reservations_enabled(manager))
		return manager_reservation_change(manager, request, reply, fault);
	if (check_join(map, fault) < 0 ||
	    (as_arbiter && check_arbiter(map, request->without_reboot, fault) < 0))
		return fault->code;
	change = change_new(manager, reply);
	snprintf(change->requester, sizeof(change->requester), "%s",
		 request->requester ?: "an unknown user");
	change->join = *request;
	change->join.map = strcpy(change->wwid, map->record->stored.wwid);
	change->join.requester = change->requester;
	change->after.enabled = true;
	snprintf(change->after.arbiter, sizeof(change->after.arbiter), "%s",
		 as_arbiter ? name : change->before.arbiter);
	/* An arbiter that refuses this node would close the cluster disks that it already uses. */
	if (reservations_enabled(manager) && !has_joined(map->record) &&
	    !reservations_await_unfence(manager))
		start_join(change, (struct manager_reply){ .done = on_prepared });
	else if (!reservations_enabled(manager) && !request->without_reboot)
		start_lockout_check(change);
	else
		on_prepared(change, NULL);
	return 0;
}

/* ---- retiring ---- */

static void on_retired(void *change, const struct fault *fault)
{
	if (fault)
		finish(change, fault);
	else
		store_settings(change, &(struct cluster_settings){ 0 }, finish);
}

int manager_cluster_retire(struct manager *manager, const char *map, bool force,
			   const struct manager_reply *reply, struct fault *fault)
{
	const struct map_record *record = map_record_find_by_name(manager, map);
	struct manager_reply step = { .part = on_part, .done = on_retired };

	if (!record || *manager->setup.config->reservation.arbiter ||
	    !map_record_is_arbiter(manager, record))
		return manager_reservation_retire(manager, map, force, reply, fault);
	if (check_idle(manager, fault) < 0)
		return fault->code;
	step.owner = change_new(manager, reply);
	if (manager_reservation_retire(manager, map, force, &step, fault) < 0)
		finish(step.owner, fault);
	return 0;
}
