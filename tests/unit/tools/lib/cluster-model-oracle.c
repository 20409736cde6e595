/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The guarantees of the cluster model, checked against the state of the LUNs:
 *
 * 1. After a successful fence, the victim has no queued write, and cannot write until its unfence.
 * 2. A fence removes no key if something has ruled out its success ever since its start.
 * 3. A cluster disk that has lost a key cannot write until a reboot. When the daemon has evidence of
 *    the loss, no cluster disk handles I/O. Nothing else requires a reboot.
 * 4. A join never ends a fence, and no call lets a fenced user of a LUN write again.
 *
 * Each exception is a function whose name starts with limit_, and is one of the known limits in
 * docs/design/reservations.md.
 */
#include "cluster-model.h"

static unsigned int bit_of(const struct map *map)
{
	return 1U << map->array->index;
}

static bool has_key(const struct map *map)
{
	return sim_lun_count(&map->array->sim, map->node->key) > 0;
}

static bool path_has_key(struct map *map, int path)
{
	return sim_lun_key(&map->array->sim, map->paths[path].login) != 0;
}

bool oracle_can_write(struct map *map, int path)
{
	return map->paths[path].handles_io &&
	       (map->array->sim.type == SCSI_PR_TYPE_NONE || path_has_key(map, path));
}

static int count_paths(const struct map *map)
{
	int count = 0;

	for (int i = 0; i < PATHS; i++)
		count += map->paths[i].login != 0;
	return count;
}

/* ---- the known limits ---- */

/* A fence misses a LUN that its node has never joined and has no working map for. */
static bool limit_no_working_map(const struct call *fence, const struct map *own)
{
	for (const struct path *path = own->paths; path < own->paths + PATHS; path++)
		if (path->login != 0 && path->outage_step < fence->origin.start_step)
			return false;
	return !(fence->disks & bit_of(own));
}

/* The maps that are no cluster disks share 5 s, so one that hangs can use up the time of the next. */
static bool limit_other_maps_time(const struct call *fence, const struct map *own)
{
	return !(fence->disks & bit_of(own)) && fence->other_maps_ms >= 5000;
}

/*
 * A fence cannot see a REGISTER that follows its last read of that LUN. It reads its cluster disks
 * after its last preempt, and other maps before its first.
 */
static bool limit_registers_during_fence(const struct call *fence, const struct map *victim)
{
	return victim->history.register_step >
	       (fence->disks & bit_of(victim) ? fence->preempt_step : fence->origin.start_step);
}

/* Only the reservation locks out a node that has not joined the LUN. A loss of all keys removes it. */
static bool limit_array_lost_reservation(const struct map *victim)
{
	return !is_cluster_disk(victim) &&
	       victim->array->release_step >= victim->history.fence_start;
}

/* A fence reserves only the cluster disks of its own node. */
static bool limit_unreserved_other_map(const struct call *fence, const struct map *own)
{
	return !(fence->disks & bit_of(own)) && own->array->sim.type == SCSI_PR_TYPE_NONE;
}

/* A first join looks for the users of a declared disk only if the LUN is reserved. */
static bool limit_declared_without_reservation(const struct map *victim)
{
	return victim->is_declared && victim->array->release_step >= victim->history.fence_start;
}

/* The reservation ends when its last holder leaves. A victim can then write until it sees its fence. */
static bool limit_holder_has_left(const struct array *array)
{
	return array->was_left;
}

/* Without PREEMPT AND ABORT, only the fence that has removed the key resets the LUN. */
static bool limit_no_second_reset(const struct call *fence, const struct map *victim)
{
	return is_tgt(victim->array) && !(fence->preempted & bit_of(victim));
}

/* A fence cannot abort the writes of a path whose registration the victim itself has removed. */
static bool limit_victim_has_left(struct map *victim, int path)
{
	return victim->history.has_left && !path_has_key(victim, path);
}

/* A join checks that its node is a member before it registers, and a fence can come in between. */
static bool limit_fence_during_call(const struct origin *origin, const struct map *victim)
{
	return victim->history.fence_end > origin->start_step;
}

/* A call that has found no key may register after another has done so, and after a fence too. */
static bool limit_registers_twice(const struct origin *origin, const struct map *map)
{
	return map->history.key_step > origin->start_step;
}

/*
 * If a registration is valid for one login, a node that reconnects all paths counts its listed keys.
 * Each interrupted REGISTER may have followed a fence, so too many of them look like one.
 */
bool limit_unconfirmed_keys(const struct node *node)
{
	for (const struct map *map = node->maps; map < node->maps + LUNS; map++) {
		size_t unconfirmed = 0;

		for (size_t i = 0; i < DSM_CALLER_PATHS_MAX && is_tgt(map->array); i++)
			unconfirmed += map->caller.record.marks[i] == DSM_CALLER_UNCONFIRMED;
		if (has_key(map) && unconfirmed >= sim_lun_count(&map->array->sim, node->key))
			return true;
	}
	return false;
}

/* On such a target, the key of an interrupted first join looks like that of another host. */
bool limit_interrupted_join(const struct node *node)
{
	for (const struct map *map = node->maps; map < node->maps + LUNS; map++)
		if (is_tgt(map->array) && !map->is_joined && has_key(map))
			return true;
	return false;
}

/* ---- fences ---- */

static bool has_foreign_key(const struct array *array)
{
	for (size_t i = 0; i < array->sim.registration_count; i++)
		if (reservation_key_owner(array->sim.registrations[i].key, world.nodes[0].key) >
		    RESERVATION_KEY_PEER)
			return true;
	return false;
}

static bool is_obstacle(const struct call *fence, const struct map *own)
{
	if (fence->disks & bit_of(own))
		return count_paths(own) == 0 || !has_key(own) || has_foreign_key(own->array);
	return !is_cluster_disk(own) && has_key(&fence->victim->maps[own->array->index]) &&
	       !limit_no_working_map(fence, own) && !limit_other_maps_time(fence, own);
}

static void update_obstacles(struct call *fence)
{
	for_each_map(own, fence->node)
		if (fence->obstacles & bit_of(own) && !is_obstacle(fence, own))
			fence->obstacles &= ~bit_of(own);
}

void oracle_on_call_start(struct call *call)
{
	if (call->origin.kind != CALL_FENCE)
		return;
	for_each_map(own, call->node)
		call->disks |= is_cluster_disk(own) ? bit_of(own) : 0;
	call->obstacles = (1U << LUNS) - 1;
	call->preempt_step = call->origin.start_step;
	update_obstacles(call);
}

static void check_no_queued_write(struct map *victim)
{
	for (int i = 0; i < PATHS; i++) {
		const struct sim_nexus *nexus = sim_lun_nexus(&victim->array->sim,
							      victim->paths[i].login);

		if (nexus && nexus->accepted_writes > 0)
			violation("a fence has succeeded, but %s has a queued write", victim->name);
	}
}

void oracle_on_call_end(struct call *call)
{
	if (call->origin.kind != CALL_FENCE || call->result < 0)
		return;
	for_each_map(victim, call->victim) {
		const struct map *own = &call->node->maps[victim->array->index];
		const bool is_own_disk = call->disks & bit_of(own);

		if ((!is_own_disk && !is_cluster_disk(victim)) || limit_no_working_map(call, own) ||
		    limit_other_maps_time(call, own) || limit_registers_during_fence(call, victim))
			continue;
		victim->history.fence_start = call->origin.start_step;
		victim->history.fence_end = world.step;
		if (limit_unreserved_other_map(call, own))
			own->array->release_step = world.step;
		if (is_own_disk && !limit_no_second_reset(call, victim))
			check_no_queued_write(victim);
	}
}

/* ---- changes of the keys ---- */

static void note_loss(struct map *map)
{
	map->node->was_preempted = true;
	map->history.has_lost_key |= map->history.key_step != 0;
}

static void on_preempt(struct map *own, const struct packet *packet, uint64_t key)
{
	struct call *fence = call_of(&packet->origin);

	if (key != own->node->key)
		note_loss(&world.nodes[reservation_key_node(key) - 1].maps[own->array->index]);
	if (!fence || fence->origin.kind != CALL_FENCE)
		return;
	if (fence->obstacles)
		violation("node %u has removed a key, although LUN %c rules out its fence",
			  own->node->id, 'a' + __builtin_ctz(fence->obstacles));
	fence->preempted |= bit_of(own);
	fence->preempt_step = world.step;
}

static bool was_fenced_before(const struct origin *origin, const struct map *map)
{
	return map->history.fence_end != 0 && !limit_fence_during_call(origin, map) &&
	       !limit_array_lost_reservation(map);
}

static void on_register(struct map *map, const struct origin *origin)
{
	for_each_map(disk, map->node)
		if (origin->kind == CALL_JOIN && disk->is_joined && was_fenced_before(origin, disk))
			violation("a join has registered %s, although %s is fenced", map->name,
				  disk->name);
	if (map->has_user && !map->is_joined && !origin->without_reboot &&
	    was_fenced_before(origin, map) && !limit_declared_without_reservation(map))
		violation("%s was registered while its fenced user was running", map->name);
	if (limit_registers_twice(origin, map))
		map->history.has_lost_key = false;
	map->history.fence_start = map->history.fence_end = 0;
	map->history.register_step = world.step;
	map->history.has_left = false;
}

/* Forgets the writes that no fence can abort any more, so that later ones are checked. */
static void note_effects_of_leave(struct map *map)
{
	struct array *array = map->array;

	for (int i = 0; i < PATHS; i++) {
		struct sim_nexus *nexus = sim_lun_nexus(&array->sim, map->paths[i].login);

		if (nexus && limit_victim_has_left(map, i))
			nexus->accepted_writes = 0;
	}
	if (array->sim.type != SCSI_PR_TYPE_NONE)
		array->was_left = false;
	if (map->history.has_left)
		oracle_on_unregister(array);
}

void oracle_on_change(struct map *map, const struct packet *packet)
{
	const enum scsi_pr_out action = packet->command.cdb[1];
	const uint64_t key = get_be64(packet->command.data_out + 8);

	if (action == SCSI_PR_PREEMPT || action == SCSI_PR_PREEMPT_AND_ABORT)
		on_preempt(map, packet, key);
	else if (action == SCSI_PR_REGISTER_AND_IGNORE && key != 0 &&
		 packet->origin.kind != CALL_NONE)
		on_register(map, &packet->origin);
	note_effects_of_leave(map);
}

void oracle_on_leave(struct map *map)
{
	map->history.has_left = true;
	map->history.key_step = 0;
	map->history.has_lost_key = false;
}

void oracle_on_unregister(struct array *array)
{
	if (!array->was_reserved || array->sim.type != SCSI_PR_TYPE_NONE)
		return;
	array->was_left = true;
	array->release_step = world.step;
}

void oracle_on_key_loss(struct array *array)
{
	array->release_step = world.step;
	for_each_node(node)
		note_loss(&node->maps[array->index]);
}

void oracle_on_loss_seen(struct map *map)
{
	map->node->has_seen_loss |= map->history.has_lost_key;
}

void oracle_forget_keys(struct node *node)
{
	node->has_seen_loss = false;
	for_each_map(map, node) {
		map->history.key_step = 0;
		map->history.has_lost_key = false;
	}
}

/* ---- after each event ---- */

static void check_path(struct map *map, int path)
{
	struct map_history *history = &map->history;
	const bool is_excused = limit_holder_has_left(map->array) && !path_has_key(map, path);

	if (history->fence_end != 0 && oracle_can_write(map, path) && !is_excused &&
	    !limit_array_lost_reservation(map))
		violation("%s can write on path %d after a successful fence", map->name, path);
	if (!is_cluster_disk(map))
		return;
	if (history->has_lost_key && oracle_can_write(map, path) && !is_excused)
		violation("%s has lost its key, and can write without a reboot", map->name);
	if (map->node->has_seen_loss)
		violation("%s handles I/O, although its node knows of a lost key", map->name);
	if (history->key_step == 0 && path_has_key(map, path))
		history->key_step = world.step;
}

void oracle_check(void)
{
	for (struct array *array = world.arrays; array < world.arrays + LUNS; array++)
		array->was_reserved = array->sim.type != SCSI_PR_TYPE_NONE;
	for_each_node(node) {
		if (node->must_reboot && !node->was_preempted && !limit_unconfirmed_keys(node))
			violation("node %u must reboot, although it has lost no key", node->id);
		node->was_preempted |= node->must_reboot;
		for_each_map(map, node)
			for (int i = 0; i < PATHS; i++)
				if (map->paths[i].handles_io)
					check_path(map, i);
	}
	for_each_call(call)
		if (call->origin.kind == CALL_FENCE && call->obstacles)
			update_obstacles(call);
}
