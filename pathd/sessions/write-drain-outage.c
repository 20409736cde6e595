/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The write drain (proof.c) while a map has no usable path.
 *
 * reinstate-timeout trades safety for availability. Without a path there is nothing to gain, so the
 * timeout is paused, and the drain continues when a path returns.
 *
 * The no-path policy must still apply to the held writes. The engine fails them itself and then holds
 * new writes (engine/order.c). The kernel holds them in the blocked SCSI device, beyond the reach of
 * dm-multipath, and only for a few minutes. So they are released to the map, which queues or fails
 * them, and all paths of the map stay disabled until the drain has completed or timed out.
 */
#include <string.h>

#include "manager/timer.h"
#include "maps/port-switch.h"

#include "proof.h"

_Static_assert(STORE_WWID_SIZE >= PLANE_NAME_MAX, "unit_map() writes to proof_unit.wwid");

/* After a crash, only the LUN number is known. A path of any session to the target identifies the map. */
static struct map *map_at_lun(const struct proof *proof, const struct proof_unit *unit)
{
	struct session *session;

	list_for_each(session, &proof->manager->sessions, node) {
		const struct path *path = path_at(&session->nexus, unit->lun);

		if (path && path->map && proof_unit_behind(proof, path))
			return path->map;
	}
	return NULL;
}

struct map *drain_map(const struct proof *proof, const struct proof_unit *unit)
{
	const struct map_record *record;

	if (!unit->wwid[0])
		return proof->recalled ? map_at_lun(proof, unit) : NULL;
	record = map_record_find(proof->manager, unit->wwid);
	return record ? record->map : NULL;
}

/*
 * A standby path counts if pathd will activate it, automatically or for `pathctl map switch`, because
 * SET TARGET PORT GROUPS waits for the drain.
 */
static bool has_usable_path(const struct map *map)
{
	if (map->port_switch && map->port_switch->order)
		return true;
	return map_usable(map, NULL) > 0 || (map->in_service > 0 && port_switch_is_automatic(map));
}

static bool target_has_usable_map(const struct proof *proof)
{
	const struct map *map;

	list_for_each(map, &proof->manager->maps, node)
		if (map_record_knows(map->record, proof->row.target_name) && has_usable_path(map))
			return true;
	return false;
}

static bool is_stalled_in_kernel(const struct proof *proof, const struct proof_unit *unit)
{
	const struct manager *manager = proof->manager;
	const struct plane_ops *ops = manager->setup.plane_ops;

	return ops->unit_stalled && ops->unit_stalled(manager->plane, proof->session_id, unit->lun);
}

/* ---- the timeout ---- */

bool drain_is_paused(const struct proof *proof, const struct proof_unit *unit)
{
	const struct session *session = proof->session;
	const struct map *map;

	/*
	 * A logout must not wait for the end of an outage. In the kernel data plane, a session that can
	 * log in provides no paths until the drain completes or times out.
	 */
	if (!session || !session->nexus.wanted || proof->logged_in)
		return false;
	if (!unit)
		return !target_has_usable_map(proof);
	map = drain_map(proof, unit);
	if (map)
		return !has_usable_path(map);
	return proof->recalled ? session->nexus.number == 0 : is_stalled_in_kernel(proof, unit);
}

/* Otherwise an idle path appears usable for up to nop-interval, which is enough for the timeout. */
void drain_check_paths(const struct proof *proof, const struct proof_unit *unit)
{
	struct map *map = drain_map(proof, unit);
	struct path *path, *next;

	if (map)
		list_for_each_safe(path, next, &map->paths, in_map)
			path_ask(path);
}

/* After a long outage, the backoff and the connect timeout can each exceed reinstate-timeout. */
void drain_reconnect(struct session *session)
{
	if (session->nexus.number != 0 || !session->nexus.wanted || proof_elsewhere_runs(session->proof) ||
	    login_driver_is_heard(session->link.driver) ||
	    manager_now_ms(session->nexus.manager) < session->retry.not_before_ms)
		return;
	session_cancel_login(session);
	session->retry.hurried = false;
	session_connect(session, true);
}

/* ---- I/O that the kernel holds ---- */

/* Returns true if the maps of all undrained LUNs are blocked, and none of them can send I/O. */
static bool block_stalled_maps(struct proof *proof)
{
	bool all = true;

	for (size_t i = 0; i < proof->count; i++) {
		struct proof_unit *unit = &proof->units[i];
		struct map *map = drain_map(proof, unit);

		if (unit->over)
			continue;
		if (!unit->wwid[0] || (map && !unit->blocks_map && map_usable(map, NULL) > 0) ||
		    !is_stalled_in_kernel(proof, unit)) {
			all = false;
		} else if (!unit->blocks_map) {
			unit->blocks_map = true;
			map_touch(map);
		}
	}
	return all;
}

void drain_release(struct proof *proof)
{
	const struct manager *manager = proof->manager;
	const struct plane_ops *ops = manager->setup.plane_ops;

	/* The kernel releases the I/O of all LUNs of a session together. */
	if (!ops->unit_stalled || proof->released || !block_stalled_maps(proof))
		return;
	proof->released = true;
	ops->session_proven(manager->plane, proof->session_id, proof->nexus, NULL);
}

void drain_on_adoption(struct session *session)
{
	if (session->proof)
		block_stalled_maps(session->proof);
}

static const struct proof_unit *undrained_lun(const struct proof *proof, const struct map *map)
{
	for (size_t i = 0; i < proof->count; i++)
		if (!proof->units[i].over && strcmp(proof->units[i].wwid, map->record->stored.wwid) == 0)
			return &proof->units[i];
	return NULL;
}

void drains_release_map(const struct map *map)
{
	struct proof *proof;

	list_for_each(proof, &map->manager->proofs, node) {
		const struct proof_unit *unit = undrained_lun(proof, map);

		if (unit && !unit->blocks_map)
			drain_release(proof);
	}
}

bool drains_block_map(const struct map *map)
{
	const struct proof *proof;

	if (!map->manager->setup.plane_ops->unit_stalled)
		return false;
	list_for_each(proof, &map->manager->proofs, node) {
		const struct proof_unit *unit = undrained_lun(proof, map);

		if (unit && unit->blocks_map)
			return true;
	}
	return false;
}
