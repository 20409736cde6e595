/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Dispatches events from the data plane to the affected session, path or map. */
#include "sessions/sessions.h"

#include "status/problems.h"
#include "maps/health/health.h"
#include "maps/identity/identity.h"
#include "maps/in-use.h"
#include "pathd/dsm-verdict.h"
#include "pathd/scsi-cdb.h"
#include "maps/luns/luns.h"
#include "maps/paths/paths.h"

#define PORT_SCAN_DELAY_MS 10 /* the LUNs of a port appear and disappear together */
#define SESSION_SCAN_DELAY_MS 1000

/* ---- sessions ---- */

static void on_session_down(void *owner, uint32_t session_id, uint32_t nexus,
			    enum plane_down reason, const struct fault *fault)
{
	struct session *session = session_by_id(owner, session_id);
	struct nexus *port = nexus_by_id(owner, session_id);

	if (session)
		session_on_down(session, nexus, reason, fault);
	else if (port && port->number == nexus)
		scsi_port_remove(container_of(port, struct scsi_port, nexus),
				 fault ? fault->text : "the port is no longer available");
}

static void on_session_unreachable(void *owner, uint32_t session_id, uint32_t nexus,
				   const struct fault *fault)
{
	struct session *session = session_by_id(owner, session_id);

	if (session && session->nexus.number == nexus)
		session_on_unreachable(session, fault);
}

static void on_session_async(void *owner, uint32_t session_id, uint32_t nexus,
			     const struct plane_async *async)
{
	struct session *session = session_by_id(owner, session_id);

	if (session && session->nexus.number == nexus)
		session_on_async(session, async);
}

static void on_session_deviations(void *owner, uint32_t session_id, uint32_t deviations)
{
	struct session *session = session_by_id(owner, session_id);

	if (session)
		session_report_deviations(session, deviations);
}

static void on_session_luns_suspect(void *owner, uint32_t session_id, uint64_t revalidation_seq)
{
	struct nexus *nexus = nexus_by_id(owner, session_id);

	if (nexus)
		lun_revalidate_begin(nexus, revalidation_seq);
}

static void on_session_hold_failed(void *owner, uint32_t session_id, const struct fault *fault)
{
	const struct session *session = session_by_id(owner, session_id);

	if (session)
		write_drain_on_hold_failed(session, fault);
}

static void on_session_lun_idle(void *owner, uint32_t session_id, uint32_t nexus, uint64_t lun)
{
	const struct session *session = session_by_id(owner, session_id);

	if (session)
		write_drain_on_lun_idle(session, nexus, lun);
}

static void on_nexus_found(void *owner, const struct plane_found *found)
{
	if (found->kind == PLANE_FOUND_SCSI)
		scsi_port_on_found(owner, found);
}

/*
 * The session's set of disks has changed. This matters only if another program caused it, so ignore
 * the disks that pathd's own scan finds while the session comes up.
 */
static void on_nexus_luns(void *owner, uint32_t session_id)
{
	struct nexus *nexus = nexus_by_id(owner, session_id);

	if (!nexus || nexus->number == 0)
		return;
	switch (nexus->kind) {
	case NEXUS_ISCSI:
		if (nexus->manual_scan) {
			luns_sync_disks(nexus);
		} else if (nexus->state == MANAGER_SESSION_UP) {
			luns_sync_removed(nexus);
			nexus_scan_later(nexus, SESSION_SCAN_DELAY_MS);
		}
		break;
	case NEXUS_SCSI:
		nexus_scan_later(nexus, PORT_SCAN_DELAY_MS);
		break;
	}
}

/* ---- paths ---- */

static void on_path_io_result(void *owner, uint32_t map_id, uint32_t path_id, uint32_t nexus,
			      const struct dsm_rule *rule, bool path_failed)
{
	const struct map *map = map_by_id(owner, map_id);
	struct path *path = map ? map_path(map, path_id) : NULL;

	if (path)
		path_on_rule(path, nexus, rule, path_failed);
}

/*
 * Handles the unit attention as if it were the response to the map's I/O. There is no command to
 * retry: the kernel has done that, or the sense data came in an Async Message.
 */
static void on_unit_attention(void *owner, uint32_t session_id, uint64_t lun, uint8_t asc,
			      uint8_t ascq)
{
	const struct dsm_rule *rule = dsm_classify_sense(SCSI_KEY_UNIT_ATTENTION, asc, ascq);
	struct nexus *nexus = nexus_by_id(owner, session_id);
	struct path *path;

	if (!nexus || nexus->number == 0)
		return;
	path = path_at(nexus, lun);
	if (path)
		path_on_rule(path, nexus->number, rule, false);
	else if (rule->events & DSM_EVENT_LUNS)
		nexus_scan_if_due(nexus);
}

static void on_disk_io_report(void *owner, uint32_t session_id, uint64_t lun,
			      const struct plane_io_report *report)
{
	struct nexus *nexus = nexus_by_id(owner, session_id);
	struct path *path = nexus ? path_at(nexus, lun) : NULL;

	if (!path)
		return;
	history_on_disk_report(path, report);
	stall_on_disk_report(path, report);
}

/* The path's state does not change, so only this event makes the history sample the status. */
static void on_disk_blocked(void *owner, uint32_t session_id, uint64_t lun)
{
	struct nexus *nexus = nexus_by_id(owner, session_id);
	struct path *path = nexus ? path_at(nexus, lun) : NULL;

	if (path && path_is_plain_disk(path))
		origin_state_event(&path->origin, EVENT_STATE_CHANGE, MANAGER_EVENT_WARNING,
				   manager_path_state_name(MANAGER_PATH_UP),
				   manager_path_state_name(MANAGER_PATH_DOWN),
				   "%s through %s: the session of iscsid has no connection",
				   path_device(path, (char[32]){ 0 }), nexus->portal);
}

/* ---- maps ---- */

static void on_lun_mapped(void *owner, uint32_t session_id, uint64_t lun)
{
	struct nexus *nexus = nexus_by_id(owner, session_id);
	const struct path *path = nexus ? path_at(nexus, lun) : NULL;

	if (path && path->map)
		map_touch(path->map);
	else if (path)
		map_place_again(owner);
}

static void on_map_no_path_changed(void *owner, uint32_t map_id, bool has_no_path)
{
	struct map *map = map_by_id(owner, map_id);

	if (map)
		map_touch(map);
}

static void on_map_expired(void *owner, uint32_t map_id)
{
	struct map *map = map_by_id(owner, map_id);

	if (map)
		map_on_no_path_expired(map);
}

static void on_map_io_report(void *owner, uint32_t map_id, const struct plane_io_report *report)
{
	struct map *map = map_by_id(owner, map_id);

	if (!map)
		return;
	history_on_io_report(map, report);
	stall_on_report(map, report);
	stuck_paths_on_report(map, report);
	slow_monitor_on_io(map);
}

static void on_map_refusal(void *owner, uint32_t map_id, const struct plane_refusal *refusal)
{
	struct map *map = map_by_id(owner, map_id);

	if (map)
		map_report_refusal(map, refusal);
}

static void on_map_selector(void *owner, uint32_t map_id, bool refused)
{
	struct map *map = map_by_id(owner, map_id);

	if (map)
		map_report_selector(map, refused);
}

static void on_map_clients(void *owner, uint32_t map_id, uint32_t clients)
{
	struct map *map = map_by_id(owner, map_id);

	if (map) {
		map_set_users(map, clients);
		map_life_handle(map, MAP_ON_USE_CHANGED);
		map_touch(map);
	}
}

static void on_map_full(void *owner, uint32_t map_id, const char *why)
{
	struct map *map = map_by_id(owner, map_id);

	if (map && why)
		condition_raise(&map->origin, CONDITION_CLIENT_LIMIT, "%s", why);
	else if (map)
		condition_clear(&map->origin, CONDITION_CLIENT_LIMIT);
}

static void on_map_load_error(void *owner, uint32_t map_id, const struct fault *fault)
{
	struct map *map = map_by_id(owner, map_id);

	if (map)
		map_on_load_error(map, fault);
}

static void on_map_shared(void *owner, uint32_t map_id, const struct fault *fault)
{
	struct map *map = map_by_id(owner, map_id);

	if (map)
		map_on_outside_user(map, fault);
}

static void on_map_removal_result(void *owner, uint32_t map_id, const struct fault *refusal)
{
	struct map *map = map_by_id(owner, map_id);

	if (map && map->life == MAP_REMOVING)
		map_on_removal_result(map, refusal);
}

static void on_map_gone(void *owner, uint32_t map_id)
{
	on_map_removal_result(owner, map_id, NULL);
}

static void on_map_changed_externally(void *owner, uint32_t map_id,
				      enum plane_outside_change change)
{
	static const char *const texts[] = {
		[PLANE_OUTSIDE_STATE] =
			"another program has changed the map's queueing, path states or active "
			"group; pathd has restored them; use `pathctl map set`, `pathctl path "
			"fail` or `pathctl path reinstate` instead",
		[PLANE_OUTSIDE_NAME] =
			"another program has renamed the map; pathd restores the name while the map "
			"is not open; use `pathctl map rename` instead",
		[PLANE_OUTSIDE_TABLE] =
			"another program has loaded a device-mapper table into the map; pathd "
			"restores its own table",
		[PLANE_OUTSIDE_QUEUE_STOPPED] =
			"another program has disabled queue_if_no_path; I/O fails until a path "
			"returns",
		[PLANE_OUTSIDE_REMOVED] =
			"another program has removed the map; `pathctl rescan --all` recreates it",
	};
	struct map *map = map_by_id(owner, map_id);

	if (!map || map->life == MAP_REMOVING)
		return;
	/* One problem reports all further changes that pathd reverts. */
	if (condition_is_active(&map->origin, CONDITION_REPAIR_FAILED) &&
	    (change == PLANE_OUTSIDE_NAME || change == PLANE_OUTSIDE_TABLE))
		return;
	map_event(map, EVENT_MAP_CHANGED_EXTERNALLY, MANAGER_EVENT_WARNING, "%s", texts[change]);
	if (change == PLANE_OUTSIDE_REMOVED)
		map_remove(map, MAP_REMOVAL_COMMAND, NULL, NULL);
}

const struct plane_events manager_plane_events = {
	.session_down = on_session_down,
	.session_unreachable = on_session_unreachable,
	.session_async = on_session_async,
	.session_deviations = on_session_deviations,
	.session_luns_suspect = on_session_luns_suspect,
	.path_io_result = on_path_io_result,
	.map_no_path_changed = on_map_no_path_changed,
	.map_expired = on_map_expired,
	.map_io_report = on_map_io_report,
	.disk_io_report = on_disk_io_report,
	.disk_blocked = on_disk_blocked,
	.map_refusal = on_map_refusal,
	.map_clients = on_map_clients,
	.map_full = on_map_full,
	.map_load_error = on_map_load_error,
	.map_selector = on_map_selector,
	.map_shared = on_map_shared,
	.map_remove_failed = on_map_removal_result,
	.map_removed = on_map_gone,
	.map_changed_externally = on_map_changed_externally,
	.lun_mapped = on_lun_mapped,
	.session_hold_failed = on_session_hold_failed,
	.session_lun_idle = on_session_lun_idle,
	.nexus_found = on_nexus_found,
	.nexus_luns = on_nexus_luns,
	.unit_attention = on_unit_attention,
};
