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

#include "internal.h"
#include "maps/identity/identity.h"
#include "maps/records/records.h"
#include "reservations/reservations.h"
#include "util/memory.h"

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
	free(take(manager->operations->cluster_change));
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

/* The named map has joined. Of the problems of other maps, only an old user fails the command. */
static void on_disk_verified(void *owner, const struct manager_part *part)
{
	const struct cluster_change *change = owner;
	char warning[FAULT_TEXT_MAX + 32];

	if (!part->fault)
		return;
	if (part->fault->code == -ETXTBSY) {
		on_part(owner, part);
		return;
	}
	snprintf(warning, sizeof(warning), "warning: not joined: %s", part->fault->text);
	command_part(change->command, part->object, warning, NULL);
}

static void on_all_verified(void *change, const struct fault *fault)
{
	finish(change, NULL);
}

/* The caller may use the other nodes' LUNs as soon as its first join has succeeded. */
static void on_keys_reread(void *owner, const struct fault *fault)
{
	struct cluster_change *change = owner;

	if (change->before.enabled) {
		finish(change, fault);
		return;
	}
	change->join = (struct manager_reservation_request){ .request.op = DSM_RESERVATION_VERIFY };
	start_join(change,
		   (struct manager_reply){ .part = on_disk_verified, .done = on_all_verified });
}

static void on_joined(void *owner, const struct fault *fault)
{
	struct cluster_change *change = owner;
	const struct map_record *record = map_record_find(change->manager, change->wwid);

	if (!fault) {
		manager_keys_reread(change->manager,
				    &(struct manager_reply){ .done = on_keys_reread,
							     .owner = change });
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
