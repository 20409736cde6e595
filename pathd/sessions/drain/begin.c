/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Creates a write drain (see write-drain.h) and collects its LUNs, after a connection has failed or
 * a previous daemon was killed.
 */
#include "write-drain.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "util/memory.h"
#include "util/timer.h"

#define UNUSED_MS 180000 /* the kernel completes a command within six attempts of 30 s */

/*
 * Without a count from the selector, the kernel data plane reports the writes of the whole map. This
 * evidence only prevents a warning, because the kernel can choose a path group without pathd.
 */
static bool is_long_unused(const struct path *path)
{
	const struct map *map = path ? path->map : NULL;

	if (!map || !plane_traits(map->manager)->has_path_selectors)
		return false;
	if (map->config->plane.allow_direct_use ||
	    condition_is_active(&map->origin, CONDITION_USED_OUTSIDE_MAP))
		return false;
	/* With a longer disk timeout, a stalled write can be older than UNUSED_MS. */
	if (condition_is_active(&map->origin, CONDITION_IO_STALLED))
		return false;
	return !path->in_use && manager_now_ms(map->manager) > path->in_use_ms + UNUSED_MS;
}

/* Adds a LUN that has unacknowledged writes, or resets its entry if it has new ones. */
static void add_unacked_lun(struct write_drain *drain, uint64_t lun)
{
	const struct manager *manager = drain->manager;
	const struct plane_host_ops *host = manager->setup.plane_ops->host;
	const struct path *path = path_at(&drain->session->nexus, lun);
	struct write_drain_lun *entry = write_drain_find_lun(drain, lun);
	const bool has_earlier_writes = entry && !write_drain_lun_is_finished(entry) &&
					!entry->was_unused;

	write_drain_add_lun(drain, lun, path ? path->dsm.lun.geometry.block_bytes : 0,
			    path ? path->id : 0);
	entry = write_drain_find_lun(drain, lun);
	entry->was_unused = !has_earlier_writes && !drain->crash_recovery && is_long_unused(path);
	write_drain_lun_event(drain, entry,
			      &(struct dsm_drain_lun_event){ .kind = DSM_DRAIN_WRITES_ADDED });
	if (path)
		entry->method = path_barrier_method(path);
	if (path && path->map)
		strcpy(entry->wwid, map_dm_wwid(path->map->record));
	else if (host)
		host->lun_map_wwid(manager->plane, drain->session_id, lun, entry->wwid);
}

/* A session that was already down when it was adopted has disks, but no paths yet. */
static void add_adopted_luns(struct write_drain *drain)
{
	cleanup(freep) uint64_t *luns = NULL;
	const size_t count = nexus_read_luns(&drain->session->nexus, &luns);

	for (size_t i = 0; i < count; i++)
		add_unacked_lun(drain, luns[i]);
}

static void add_unacked_luns(struct write_drain *drain, const uint64_t *luns, size_t count)
{
	const struct path *path;

	for (size_t i = 0; i < count && i < PLANE_UNACKED_LUNS_MAX; i++)
		add_unacked_lun(drain, luns[i]);
	if (count <= PLANE_UNACKED_LUNS_MAX)
		return;
	if (session_kept_by_plane(drain->session) && list_empty(&drain->session->nexus.paths)) {
		add_adopted_luns(drain);
		return;
	}
	list_for_each(path, &drain->session->nexus.paths, node)
		if (path->map)
			add_unacked_lun(drain, path->lun);
}

static struct write_drain *drain_new(struct manager *manager, uint32_t portal_group)
{
	struct write_drain *drain = memory_new(sizeof(*drain));

	drain->timer = timer_new(manager->setup.event, write_drain_on_timer, drain);
	drain->manager = manager;
	drain->timers = manager->setup.config->session.timers;
	drain->machine.portal_group = portal_group;
	list_append(&manager->sessions->write_drains, &drain->node);
	write_drain_start_wait(drain, &drain->lun_list, manager_now_ms(manager));
	return drain;
}

/* Creates a crash recovery drain for a nexus that a previous daemon left open. */
static void crash_recovery_add_drain(struct manager *manager, const struct store_open_nexus *nexus)
{
	struct write_drain *drain = drain_new(manager, nexus->portal_group);

	drain->crash_recovery = true;
	drain->portal_reachable = true;
	drain->nexus_key = nexus->key;
	manager->sessions->recovery_drains++;
}

void crash_recovery_start(struct manager *manager, const struct store_image *image)
{
	if (plane_traits(manager)->outlives_daemon ||
	    manager->setup.config->session.reinstate_timeout_ms == 0 ||
	    image->open_nexus_count == 0)
		return;
	unlisted_luns_init(manager);
	for (size_t i = 0; i < image->open_nexus_count; i++)
		crash_recovery_add_drain(manager, &image->open_nexuses[i]);
}

static struct write_drain *get_or_create_drain(struct session *session)
{
	struct write_drain *drain = session->drain ? session->drain
						   : drain_new(session->nexus.manager,
							       session_portal_group(session));

	drain->session = session;
	drain->session_id = session->nexus.id;
	drain->luns_listed |= !drain->crash_recovery;
	session->drain = drain;
	return drain;
}

static void on_connection_lost(struct write_drain *drain, struct write_drain_loss loss)
{
	const struct dsm_drain_lun_event event = {
		.kind = DSM_DRAIN_CONNECTION_LOST,
		.now_ms = manager_now_ms(drain->manager),
		.unresponsive_ms = loss.unresponsive_ms,
	};

	drain->resend_delay_s = MAX_OF(drain->resend_delay_s, loss.foreign_recovery_s);
	write_drain_update_limits(drain);
	drain->portal_reachable = loss.portal_reachable;
	drain->portal_responded = false;
	drain->other_portal.count = 0;
	drain->other_portal.tried_unverified = false;
	for (size_t i = 0; i < drain->count; i++)
		write_drain_lun_event(drain, &drain->luns[i], &event);
}

void write_drain_begin(struct session *session, uint32_t nexus, struct write_drain_loss loss)
{
	struct manager *manager = session->nexus.manager;
	const struct plane_ops *ops = manager->setup.plane_ops;
	uint64_t luns[PLANE_UNACKED_LUNS_MAX];
	const size_t count = ops->session_unacked_luns(manager->plane, session->nexus.id, luns,
						       PLANE_UNACKED_LUNS_MAX);

	assert(session->nexus.number == 0);
	if (session->drain)
		write_drain_cancel_barriers(session->drain);
	if (count == 0) {
		if (session->drain)
			on_connection_lost(session->drain, loss);
		return;
	}
	if (manager->setup.config->session.reinstate_timeout_ms == 0) {
		ops->session_drained(manager->plane, session->nexus.id, nexus, NULL);
		return;
	}
	get_or_create_drain(session)->nexus = nexus;
	add_unacked_luns(session->drain, luns, count);
	on_connection_lost(session->drain, loss);
}
