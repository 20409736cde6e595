/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The guarantees of the cluster model, checked against the state of the LUNs:
 *
 * 1. After a successful fence, the victim has no queued write, and cannot write until its unfence.
 *    That includes each LUN of `luns=`, whatever the node lists have.
 * 2. A fence removes no key, and fails, if something has ruled out its success ever since its start.
 * 3. A cluster disk that has lost a key cannot write until a reboot. When the daemon has evidence of
 *    the loss, no cluster disk handles I/O. Nothing else requires a reboot.
 * 4. A join never ends a fence, and no call lets a fenced user of a LUN write again.
 * 5. An unfence leaves a cluster disk only if the other nodes have left it, and then reserves nothing.
 * 6. A node with `aptpl = auto` never switches APTPL off while the LUN has keys.
 * 7. A fence never resets LIO.
 *
 * Each exception is a function whose name starts with limit_, and is one of the known limits in
 * docs/design/reservations.md.
 */
#include "cluster-model.h"

#define LIO_WRITE_MS 8000 /* the documented wait */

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

static bool must_cover(const struct call *fence, const struct map *map)
{
	return (fence->disks | fence->shared) & bit_of(map);
}

/* ---- the known limits ---- */

/* A fence skips a LUN that is not in `luns=`, if its node has no cluster disk or working map for it. */
static bool limit_no_working_map(const struct call *fence, const struct map *own)
{
	for (const struct path *path = own->paths; path < own->paths + PATHS; path++)
		if (path->login != 0 && path->outage_step < fence->origin.start_step)
			return false;
	return !must_cover(fence, own);
}

/* The maps that are no cluster disks share 5 s, so one that hangs can use up the time of the next. */
static bool limit_other_maps_time(const struct call *fence, const struct map *own)
{
	return !must_cover(fence, own) && fence->other_maps_ms >= 5000;
}

/*
 * A fence cannot see a REGISTER that follows its last read of that LUN. It reads its cluster disks
 * after its last preempt, and other maps before its first.
 */
static bool limit_registers_during_fence(const struct call *fence, const struct map *victim)
{
	return victim->history.register_step >
	       (must_cover(fence, victim) ? fence->preempt_step : fence->origin.start_step);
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
	return !must_cover(fence, own) && own->array->sim.type == SCSI_PR_TYPE_NONE;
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

/*
 * PREEMPT AND ABORT skips a path without a key. That path can have a write from before the LUN was
 * reserved, or from before the victim began to leave.
 */
static bool limit_partly_registered(const struct call *fence, const struct map *own)
{
	return !(fence->reserved & bit_of(own));
}

/* A join checks that its node is a member before it registers, and a fence can come in between. */
static bool limit_fence_during_call(const struct origin *origin, const struct map *victim)
{
	return victim->history.fence_end > origin->start_step;
}

/*
 * If a registration is valid for one login, a node that reconnects all paths counts its listed keys.
 * Each interrupted REGISTER may have followed a fence, so too many of them look like one. A late
 * REGISTER may add a key after the node has counted.
 */
bool limit_unconfirmed_keys(const struct node *node)
{
	for (const struct map *map = node->maps; map < node->maps + LUNS; map++) {
		const size_t present = sim_lun_count(&map->array->sim, node->key);
		const size_t counted = MIN_OF(present, map->history.keys_read ?: present);
		size_t unconfirmed = 0;

		for (size_t i = 0; i < DSM_CALLER_PATHS_MAX && is_tgt(map->array); i++)
			unconfirmed += map->caller.record.marks[i] == DSM_CALLER_UNCONFIRMED;
		if (has_key(map) && unconfirmed >= counted)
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

static bool is_listed(const struct node *node, uint16_t id)
{
	for (int i = 0; i < NODES; i++)
		if (node->list[i] == id)
			return true;
	return false;
}

static bool has_peer_key(const struct map *own, bool only_unlisted)
{
	for_each_node(node)
		if (node != own->node && has_key(&node->maps[own->array->index]) &&
		    !(only_unlisted && is_listed(own->node, node->id)))
			return true;
	return false;
}

static bool is_obstacle(const struct call *fence, const struct map *own)
{
	if (must_cover(fence, own))
		return count_paths(own) == 0 || !has_key(own) || has_foreign_key(own->array) ||
		       (is_listed(own->node, fence->victim_id) && has_peer_key(own, true));
	return !is_cluster_disk(own) && has_peer_key(own, false) &&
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
	call->preempt_ms = world.now_ms;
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
	if (call->obstacles)
		violation("a fence has succeeded, although LUN %c rules that out",
			  'a' + __builtin_ctz(call->obstacles));
	for_each_map(victim, call->victim) {
		const struct map *own = &call->node->maps[victim->array->index];
		const bool is_own_disk = must_cover(call, own);

		if ((!is_own_disk && !is_cluster_disk(victim)) || limit_no_working_map(call, own) ||
		    limit_other_maps_time(call, own) || limit_registers_during_fence(call, victim))
			continue;
		victim->history.fence_start = call->origin.start_step;
		victim->history.fence_end = world.step;
		if (limit_unreserved_other_map(call, own))
			own->array->release_step = world.step;
		if (is_own_disk && own->array->release_step < call->origin.start_step)
			check_no_queued_write(victim);
	}
}

/* ---- changes of the keys ---- */

static void note_loss(struct map *map)
{
	map->node->was_preempted = true;
	map->history.has_lost_key |= map->history.key_step != 0;
}

static void forget_writes(struct map *map)
{
	for (int i = 0; i < PATHS; i++) {
		struct sim_nexus *nexus = sim_lun_nexus(&map->array->sim, map->paths[i].login);

		if (nexus)
			nexus->accepted_writes = 0;
	}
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
	if (packet->command.cdb[1] == SCSI_PR_PREEMPT_AND_ABORT && !is_lio(own->array) &&
	    limit_partly_registered(fence, own))
		forget_writes(&fence->victim->maps[own->array->index]);
	fence->preempt_step = world.step;
	fence->preempt_ms = world.now_ms;
}

void oracle_on_reset(const struct map *map)
{
	if (is_lio(map->array))
		violation("the reset of %s can hang LIO", map->name);
}

/* LIO's backing device may hold a write for longer than the fence waits. */
static bool limit_slow_backing_device(const struct call *fence, const struct map *own)
{
	return is_lio(own->array) && world.now_ms - fence->preempt_ms >= LIO_WRITE_MS;
}

void oracle_on_flush(const struct map *map, const struct packet *packet)
{
	const struct call *fence = call_of(&packet->origin);

	if (limit_slow_backing_device(fence, map))
		forget_writes(&fence->victim->maps[map->array->index]);
}

static bool was_fenced_before(const struct origin *origin, const struct map *map)
{
	return map->history.fence_end != 0 && !limit_fence_during_call(origin, map) &&
	       !limit_array_lost_reservation(map);
}

static void on_register(struct map *map, const struct origin *origin)
{
	const struct call *call = call_of(origin);

	if (call && call->shared && !(call->shared & bit_of(map)) && map->is_joined &&
	    !map->is_declared && map->array->keyed_step < origin->start_step)
		violation("an unfence has registered %s, which all other nodes have left",
			  map->name);
	for_each_map(disk, map->node)
		if (origin->kind == CALL_JOIN && disk->is_joined && was_fenced_before(origin, disk))
			violation("a join has registered %s, although %s is fenced", map->name,
				  disk->name);
	if (map->has_user && !map->is_joined && !origin->without_reboot &&
	    was_fenced_before(origin, map) && !limit_declared_without_reservation(map))
		violation("%s was registered while its fenced user was running", map->name);
	map->history.fence_start = map->history.fence_end = 0;
	map->history.register_step = world.step;
	map->history.has_left = false;
}

static void note_effects_of_leave(struct map *map)
{
	struct array *array = map->array;

	if (array->sim.type != SCSI_PR_TYPE_NONE)
		array->was_left = false;
	if (map->history.has_left)
		oracle_on_unregister(array);
}

void oracle_on_change(struct map *map, const struct packet *packet)
{
	const enum scsi_pr_out action = packet->command.cdb[1];
	const uint64_t key = get_be64(packet->command.data_out + 8);
	struct call *call = call_of(&packet->origin);

	if (action == SCSI_PR_RESERVE && call)
		call->reserved |= bit_of(map);
	if (action == SCSI_PR_PREEMPT || action == SCSI_PR_PREEMPT_AND_ABORT)
		on_preempt(map, packet, key);
	else if (action == SCSI_PR_REGISTER_AND_IGNORE && key != 0 &&
		 packet->origin.kind != CALL_NONE)
		on_register(map, &packet->origin);
	note_effects_of_leave(map);
}

void oracle_on_leave_request(const struct call *call, const struct map *map)
{
	if (call->origin.kind == CALL_UNFENCE && map->array->retired_step < call->origin.start_step)
		violation("an unfence leaves %s, although the other nodes have not", map->name);
}

void oracle_on_leave(struct map *map)
{
	for_each_call(call) {
		if (call->node == map->node) {
			call->disks &= ~bit_of(map);
			call->obstacles &= ~bit_of(map);
		}
	}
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
	array->has_lost_keys = true;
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

static void check_array(struct array *array)
{
	const struct sim_lun *sim = &array->sim;
	const bool is_foreign = has_foreign_key(array);

	array->was_reserved = sim->type != SCSI_PR_TYPE_NONE;
	if (sim->registration_count > 0)
		array->has_lost_keys = false;
	if (sim->registration_count > is_foreign)
		array->keyed_step = world.step;
	else if (!array->has_lost_keys)
		array->retired_step = world.step;
	if (sim->registration_count == 0 || is_foreign)
		array->keeps_aptpl = false;
	if (array->keeps_aptpl && !sim->aptpl)
		violation("a node has switched off APTPL on LUN %c", 'a' + array->index);
}

void oracle_check(void)
{
	for (struct array *array = world.arrays; array < world.arrays + LUNS; array++)
		check_array(array);
	for_each_node(node) {
		if (node->must_reboot && !node->was_preempted && !limit_unconfirmed_keys(node))
			violation("node %u must reboot, although it has lost no key", node->id);
		node->has_miscounted |= node->must_reboot && !node->was_preempted;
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
