/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "plain-disks.h"

#include "base/cleanup.h"
#include "host/block-stack.h"
#include "host/disk-users.h"
#include "maps/paths/paths.h"
#include "util/timer.h"

static bool may_serve_a_map(const struct nexus *nexus)
{
	const struct map_record *record;

	list_for_each(record, &nexus->manager->maps->records, node)
		if (nexus_should_provide_path(nexus, record))
			return true;
	return false;
}

/* A program that uses the raw disk leaves no other trace in sysfs. But a map also writes to its paths. */
static bool was_written_directly(const struct nexus *nexus, uint64_t lun)
{
	const struct manager *manager = nexus->manager;
	struct plane_path_stats stats;

	return manager->setup.plane_ops->host->lun_stats(manager->plane, nexus->id, lun, &stats) &&
	       stats.writes > 0 && !may_serve_a_map(nexus);
}

void plain_disks_visit_unprobed(struct nexus *nexus, struct disk_uses *uses,
				void (*visit)(void *owner, const struct path *path), void *owner)
{
	cleanup(freep) uint64_t *luns = NULL;
	const size_t count = nexus_read_luns(nexus, &luns);

	for (size_t i = 0; i < count; i++) {
		const struct path path = { .nexus = nexus, .lun = luns[i] };
		char device[32], dir[48];

		snprintf(dir, sizeof(dir), "/sys/block/%s", path_device(&path, device));
		if (*device && !disk_is_path(dir) &&
		    (was_written_directly(nexus, luns[i]) ||
		     disk_find_user(uses, device, DISK_USER_VISIBLE, NULL, 0)))
			visit(owner, &path);
	}
}

/*
 * A program that uses the raw disk shows only in its requests. Earlier writes do not count, because
 * the problem would then outlast that program.
 */
static bool is_in_use(const struct path *path, struct disk_uses *uses)
{
	const struct manager *manager = path->nexus->manager;
	struct plane_path_stats stats = { 0 };
	char device[32], dir[48];

	snprintf(dir, sizeof(dir), "/sys/block/%s", path_device(path, device));
	if (!*device || disk_is_path(dir))
		return false;
	manager->setup.plane_ops->host->lun_stats(manager->plane, path->nexus->id, path->lun,
						  &stats);
	return stats.inflight > 0 || condition_is_active(&path->origin, CONDITION_IO_FAILED) ||
	       disk_find_user(uses, device, DISK_USER_VISIBLE, NULL, 0);
}

/*
 * pathd does not know whether the host still needs a session of iscsid, so a disk that has failed
 * there is a volume only while it is in use. Its path is undecided if it failed before pathd started.
 */
static bool is_volume(const struct path *path, struct disk_uses *uses)
{
	if (!nexus_is_iscsid_session(path->nexus))
		return path_is_plain_disk(path);
	if (path->membership == PATH_UNDECIDED)
		return path_is_disconnected(path) && is_in_use(path, uses);
	return path_is_plain_disk(path) &&
	       (plain_disk_state(path) == MANAGER_MAP_OK || is_in_use(path, uses));
}

bool nexus_has_plain_disk_in_use(const struct nexus *nexus)
{
	cleanup(disk_uses_clear) struct disk_uses uses = { 0 };
	const struct path *path;

	list_for_each(path, &nexus->paths, node)
		if (path_is_plain_disk(path) && is_in_use(path, &uses))
			return true;
	return false;
}

void plain_disks_visit(const struct manager *manager,
		       void (*visit)(void *owner, const struct path *path), void *owner)
{
	cleanup(disk_uses_clear) struct disk_uses uses = { 0 };
	const struct path *path;
	struct nexus *nexus;

	if (!plane_traits(manager)->has_block_devices)
		return;
	list_for_each(nexus, &manager->maps->nexuses, node) {
		list_for_each(path, &nexus->paths, node)
			if (is_volume(path, &uses))
				visit(owner, path);
		if (nexus->presence.state != NEXUS_UNKNOWN && nexus->wanted && nexus->number == 0 &&
		    list_empty(&nexus->paths))
			plain_disks_visit_unprobed(nexus, &uses, visit, owner);
	}
}

bool path_disk_is_offline(const struct path *path)
{
	const struct manager *manager = path->nexus->manager;
	const struct plane_host_ops *host = manager->setup.plane_ops->host;

	return host && host->lun_is_offline(manager->plane, path->nexus->id, path->lun);
}

static bool works(const struct path *path)
{
	const enum manager_path_state state = path_state(path);

	return !path_is_disconnected(path) && state != MANAGER_PATH_FAILED &&
	       !(state == MANAGER_PATH_STANDBY &&
		 condition_is_active(&path->origin, CONDITION_IO_FAILED));
}

static bool lun_has_working_disk(const struct path *path)
{
	struct nexus *nexus;

	list_for_each(nexus, &path->nexus->manager->maps->nexuses, node) {
		const struct path *other = nexus->number != 0 ? path_at(nexus, path->lun) : NULL;

		if (other &&
		    strcmp(other->dsm.lun.identity.wwid, path->dsm.lun.identity.wwid) == 0 &&
		    works(other))
			return true;
	}
	return false;
}

/* A LUN has one plain disk for each session, and the host normally uses only one of them. */
static bool is_unused_duplicate(const struct path *path)
{
	const struct manager *manager = path->nexus->manager;
	struct plane_path_stats stats;

	return lun_has_working_disk(path) &&
	       !condition_is_active(&path->origin, CONDITION_IO_FAILED) &&
	       manager->setup.plane_ops->host->lun_stats(manager->plane, path->nexus->id, path->lun,
							 &stats) &&
	       stats.writes == 0 && stats.inflight == 0;
}

/* A failed path check does not stop the I/O of a plain disk, so it does not mean that I/O fails. */
enum manager_map_state plain_disk_state(const struct path *path)
{
	/* Without a user, the disk is about to be deleted. */
	if (path->dsm.reason == DSM_PATH_REASON_LUN_GONE && path->nexus->wanted)
		return path->has_user ? MANAGER_MAP_FAILING : MANAGER_MAP_OK;
	if (works(path) || !path->nexus->wanted) /* a logout is no failure */
		return MANAGER_MAP_OK;
	if (is_unused_duplicate(path))
		return MANAGER_MAP_DEGRADED;
	if (path_disk_is_offline(path))
		return MANAGER_MAP_FAILING;
	if (path_is_disconnected(path))
		return MANAGER_MAP_QUEUEING;
	return condition_is_active(&path->origin, CONDITION_IO_FAILED) ? MANAGER_MAP_FAILING
								       : MANAGER_MAP_DEGRADED;
}

struct plain_disk_wait plain_disk_wait(const struct path *path)
{
	struct manager *manager = path->nexus->manager;
	const uint64_t now_ms = manager_now_ms(manager);
	struct plain_disk_wait wait = { 0 };
	uint64_t until_ms, left_ms;

	wait.timeout_s = manager->setup.plane_ops->host->session_plain_timeout(manager->plane,
									       path->nexus->id,
									       &until_ms);
	left_ms = MAX_OF(until_ms, now_ms) - now_ms;
	/* A shorter timeout takes effect during an outage, but a longer one does not. */
	if (until_ms != 0)
		wait.until_us = wall_clock_us() +
				1000 * MIN_OF(left_ms, wait.timeout_s * (uint64_t)1000);
	return wait;
}
