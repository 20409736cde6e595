/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Attaches a LUN: stores it as attached, probes it on each session to its target, and waits until
 * its map can be opened. The probes are repeated, because an array can present a volume shortly
 * after it has confirmed the mapping. After a timeout, the LUN is detached again unless it was
 * attached before.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "pathd/cause.h"
#include "pathd/scsi-cdb.h"
#include "internal.h"
#include "maps/identity/identity.h"
#include "maps/luns/luns.h"
#include "maps/paths/paths.h"
#include "util/memory.h"

#define REPROBE_MS 500 /* our limit: probe interval for a LUN that is not present yet */
/* our limit: after the first path, how long other portals get to start presenting the LUN */
#define PRESENT_MS 2000

enum attach_stage {
	ATTACH_WAITING, /* for earlier detaches of the LUN */
	ATTACH_STORING, /* writing the records to the state database */
	ATTACH_PROBING,
};

struct lun_attach_op {
	struct command_wait wait; /* in manager->operations->lun_attaches */
	struct lun_locations locations;
	enum attach_stage stage;
	bool was_detached;      /* it was not attached before, so detach it on failure */
	uint64_t number;        /* manager->maps->wwid_check_seq: only later WWID checks count */
	uint32_t paths_wanted;  /* 0: one for each logged-in session that presents the LUN */
	uint64_t reprobe_ms;    /* when to probe missing LUNs again */
	uint64_t first_path_ms; /* when a path was first in service; 0: never */
	uint8_t absent[PLANE_SESSIONS_MAX / 8]; /* bitmap of sessions that have not presented it */
};

struct progress {
	const struct path *released; /* a path whose LUN is not claimed, or NULL */
	unsigned int sessions;       /* logged-in sessions */
	unsigned int absent;         /* those that have reported that they do not have the LUN */
	unsigned int paths;          /* paths in service, including standby paths */
	struct map *map;
	const struct path *path; /* the last path found */
};

/* Completes and frees @attach. @fault: NULL on success */
static void finish(struct lun_attach_op *attach, const struct fault *fault)
{
	command_wait_end(&attach->wait, fault);
	lun_locations_clear(&attach->locations);
	free(attach);
}

void lun_attaches_free(struct manager *manager)
{
	while (!list_empty(&manager->operations->lun_attaches))
		finish(list_first(&manager->operations->lun_attaches, struct lun_attach_op,
				  wait.node),
		       NULL);
}

bool lun_attach_is_storing(const struct manager *manager, const struct lun_locations *locations)
{
	const struct lun_attach_op *attach;

	list_for_each(attach, &manager->operations->lun_attaches, wait.node)
		if (attach->stage == ATTACH_STORING &&
		    lun_locations_overlap(&attach->locations, locations))
			return true;
	return false;
}

void lun_attach_cancel(struct manager *manager, const struct lun_locations *locations, bool begun)
{
	const struct fault fault = { .code = -ECANCELED,
				     .text = "the attach was cancelled because the LUN is being "
					     "detached" };
	const enum attach_stage stage = begun ? ATTACH_PROBING : ATTACH_WAITING;
	struct lun_attach_op *attach;
	struct lun_attach_op *after;

	list_for_each_safe(attach, after, &manager->operations->lun_attaches, wait.node)
		if (attach->stage == stage && lun_locations_overlap(&attach->locations, locations))
			finish(attach, &fault);
}

/* ---- polling ---- */

/* An existing path may reach a different logical unit by now, so require a new WWID check. */
static bool is_wwid_confirmed(const struct lun_attach_op *attach, struct path *path)
{
	if (path->wwid_check_seq >= attach->number)
		return true;
	path_check_wwid(path);
	return false;
}

/*
 * Returns whether the session has reported that it does not have the LUN. The last report counts
 * while the probe is repeated. A path that probe_missing_paths() has created is freed in that case.
 */
static bool is_absent(struct lun_attach_op *attach, const struct nexus *nexus,
		      const struct path *path)
{
	uint8_t *byte = &attach->absent[nexus->id / 8];
	const uint8_t bit = (uint8_t)(1U << nexus->id % 8);

	if (nexus->state != MANAGER_SESSION_UP || (path && path->dsm.verified))
		*byte &= (uint8_t)~bit;
	else if (!path || path_has_no_logical_unit(path) ||
		 path->dsm.reason == DSM_PATH_REASON_LUN_GONE)
		*byte |= bit;
	return *byte & bit;
}

static void count_location(struct lun_attach_op *attach, const struct store_lun *location,
			   struct nexus *nexus, struct progress *out)
{
	struct path *path;

	if (!lun_location_is_on(location, nexus))
		return;
	out->sessions += nexus->number != 0;
	path = lun_location_path(location, nexus);
	out->absent += is_absent(attach, nexus, path);
	if (!path)
		return;
	out->path = path;
	if (path->membership == PATH_RELEASED && !lun_location_is_reused(location, path))
		out->released = path;
	if (!path->map || lun_location_is_reused(location, path))
		return;
	out->map = path->map;
	if (!path_allows(path, PATH_HOLDS_SERVICE) || !is_wwid_confirmed(attach, path))
		return;
	out->paths++;
	lun_record_learn_wwid(path);
}

static struct progress get_progress(struct lun_attach_op *attach)
{
	struct progress progress = { 0 };
	struct nexus *nexus;

	list_for_each(nexus, &attach->wait.manager->maps->nexuses, node)
		for (size_t i = 0; i < attach->locations.count; i++)
			count_location(attach, &attach->locations.locations[i], nexus, &progress);
	return progress;
}

/* Probes the LUN on each logged-in session that has no path to it yet. */
static void probe_missing_paths(struct lun_attach_op *attach)
{
	struct nexus *nexus;

	attach->reprobe_ms = manager_now_ms(attach->wait.manager) + REPROBE_MS;
	list_for_each(nexus, &attach->wait.manager->maps->nexuses, node)
		for (size_t i = 0; i < attach->locations.count; i++) {
			const struct store_lun *location = &attach->locations.locations[i];
			struct path *path;

			if (nexus->number == 0 || !lun_location_is_on(location, nexus))
				continue;
			path = lun_location_path(location, nexus);
			if (path && path->membership == PATH_RELEASED)
				map_place_path(path);
			if (path && !list_empty(&path->skipped)) /* this chooses it over a clone */
				nexus_place_skipped(nexus);
			if (path && path->map)
				map_unhide(path->map);
			if (path)
				continue;
			if (!lun_form_is_known(nexus, location->lun)) {
				lun_form_query(nexus);
				continue;
			}
			skipped_luns_remove(nexus, nexus_lun(nexus, location->lun));
			path_found(nexus, nexus_lun(nexus, location->lun));
		}
}

/* ---- completion ---- */

/*
 * Leaves the decision to detach the LUN to the other attaches of it. Returns false if there are
 * none.
 */
static bool hand_over(const struct lun_attach_op *attach, bool was_detached)
{
	struct lun_attach_op *other;
	bool any = false;

	list_for_each(other, &attach->wait.manager->operations->lun_attaches, wait.node) {
		if (other == attach || other->stage == ATTACH_WAITING ||
		    !lun_locations_overlap(&other->locations, &attach->locations))
			continue;
		other->was_detached = was_detached;
		any = true;
	}
	return any;
}

static void succeed(struct lun_attach_op *attach, const struct progress *progress)
{
	char detail[60];

	hand_over(attach, false);
	snprintf(detail, sizeof(detail), "%u of %u paths", progress->paths, progress->sessions);
	command_part(attach->wait.command, progress->map->record->stored.name, detail, NULL);
	finish(attach, NULL);
}

static void explain_timeout(const struct lun_attach_op *attach, const struct progress *progress,
			    struct fault *fault)
{
	const struct store_lun *location = &attach->locations.locations[0];
	const struct map *map = progress->map;

	if (progress->sessions == 0)
		fault_set(fault, -ETIMEDOUT, "no session to %.100s is logged in",
			  location->target_name);
	else if (!progress->path || (!map && path_has_no_logical_unit(progress->path)))
		fault_set_cause(fault, CAUSE_LUN_NOT_FOUND, -ENOENT,
				"target %.100s does not present LUN %u", location->target_name,
				location->lun);
	else if (lun_location_is_reused(location, progress->path))
		fault_set(fault, -ENOENT,
			  "LUN %u of %.100s is now a different logical unit, with WWID %.100s",
			  location->lun, location->target_name,
			  progress->path->dsm.lun.identity.wwid);
	else if (!map)
		fault_set(fault, -ETIMEDOUT, "LUN %u of %.100s has no map: %s", location->lun,
			  location->target_name, progress->path->origin.last_event);
	else if (!map_can_be_opened(map) && !*map_load_failure(map) &&
		 map_count_usable(map, NULL) > 0)
		fault_set_cause(fault, CAUSE_DEVICE_NOT_READY, -ETIMEDOUT,
				"the device of map %s is not ready yet", map->record->stored.name);
	else if (!map_can_be_opened(map))
		fault_set(fault, -ETIMEDOUT, "map %s is not ready yet%s%s",
			  map->record->stored.name, *map_load_failure(map) ? ": " : "",
			  map_load_failure(map));
	else
		fault_set(fault, -ETIMEDOUT, "map %s has only %u of %u paths",
			  map->record->stored.name, progress->paths, attach->paths_wanted);
}

static void fail_on_timeout(struct lun_attach_op *attach, const struct progress *progress)
{
	struct fault fault = { 0 };
	struct nexus *nexus;

	explain_timeout(attach, progress, &fault);
	/* A scan removes the paths to a LUN that the target does not list. */
	list_for_each(nexus, &attach->wait.manager->maps->nexuses, node)
		if (fault.cause == CAUSE_LUN_NOT_FOUND && nexus->number != 0 &&
		    lun_location_is_on(&attach->locations.locations[0], nexus))
			nexus_scan_later(nexus, 0);
	if (attach->was_detached && !hand_over(attach, true) &&
	    !lun_is_detaching(attach->wait.manager, &attach->locations))
		lun_detach_in_background(attach->wait.manager, &attach->locations);
	finish(attach, &fault);
}

/*
 * Fails the command for a LUN that is not claimed. It stays attached, because its disks can be
 * used.
 */
static void fail_unclaimed(struct lun_attach_op *attach, const struct path *path)
{
	const struct store_lun *location = lun_location_of(&attach->locations, path);
	struct fault fault = { 0 };

	hand_over(attach, false);
	fault_set(&fault, -EINVAL, "LUN %u of %.100s is attached, but has no map: %s",
		  location->lun, location->target_name, path->origin.last_event);
	finish(attach, &fault);
}

/* Fails the command, but keeps the LUN attached: a join or an unfence needs its map. */
static void fail_blocked(struct lun_attach_op *attach, const struct map *map)
{
	struct fault fault = { 0 };

	hand_over(attach, false);
	fault_set(&fault, -ENOKEY,
		  "map %s is attached, but fails all I/O because this node is not registered on "
		  "it; see `pathctl pr status`",
		  map->record->stored.name);
	finish(attach, &fault);
}

static uint32_t count_wanted(struct lun_attach_op *attach, const struct progress *progress)
{
	const uint64_t now_ms = manager_now_ms(attach->wait.manager);
	uint32_t sessions = progress->sessions;

	if (attach->paths_wanted > 0)
		return attach->paths_wanted;
	if (command_wait_expired(&attach->wait))
		return 1;
	if (progress->paths > 0 && attach->first_path_ms == 0)
		attach->first_path_ms = now_ms;
	if (progress->paths > 0 && now_ms - attach->first_path_ms >= PRESENT_MS)
		sessions -= progress->absent;
	return MAX_OF(sessions, 1U);
}

static void poll_attach(struct lun_attach_op *attach)
{
	const struct progress progress = get_progress(attach);
	const uint64_t now_ms = manager_now_ms(attach->wait.manager);
	const bool is_late = command_wait_expired(&attach->wait);
	const uint32_t wanted = count_wanted(attach, &progress);

	if (progress.paths >= wanted && map_can_be_opened(progress.map)) {
		succeed(attach, &progress);
		return;
	}
	if (progress.released) {
		fail_unclaimed(attach, progress.released);
		return;
	}
	if (progress.paths >= wanted && progress.map->published &&
	    progress.map->published->spec.blocked) {
		fail_blocked(attach, progress.map);
		return;
	}
	if (is_late) {
		fail_on_timeout(attach, &progress);
		return;
	}
	if (now_ms >= attach->reprobe_ms)
		probe_missing_paths(attach);
	command_wait_again(&attach->wait);
}

/* ---- starting ---- */

static void on_stored(void *owner, int code, const struct fault *fault)
{
	struct lun_attach_op *attach = owner;

	if (code < 0) {
		finish(attach, fault);
		return;
	}
	attach->stage = ATTACH_PROBING;
	for (size_t i = 0; i < attach->locations.count; i++)
		lun_record_set(attach->wait.manager, &attach->locations.locations[i], true);
	map_settle_begin(attach->wait.manager); /* publish one table with all paths */
	probe_missing_paths(attach);
	command_wait_for(&attach->wait, 0);
}

static bool is_detached(struct manager *manager, const struct store_lun *location)
{
	const struct lun_record *record = lun_record_find(manager, location->target_name,
							  location->lun);
	const struct nexus *nexus;

	if (record)
		return !record->stored.attached;
	list_for_each(nexus, &manager->maps->nexuses, node)
		if (lun_location_is_on(location, nexus) && nexus->manual_scan)
			return true;
	return false;
}

static void store(struct lun_attach_op *attach)
{
	const size_t count = attach->locations.count;
	cleanup(freep) struct store_change *changes = memory_new_array(count, sizeof(*changes));

	for (size_t i = 0; i < count; i++) {
		struct store_lun *location = &attach->locations.locations[i];

		attach->was_detached |= is_detached(attach->wait.manager, location);
		location->attached = true;
		changes[i] = (struct store_change){ .op = STORE_PUT, .table = &store_luns };
		changes[i].lun = *location;
	}
	attach->stage = ATTACH_STORING;
	manager_store(attach->wait.manager, changes, count, on_stored, attach);
}

/* If this returns 0, on_stored() or the timer continues the attach. */
static int try_start(struct lun_attach_op *attach, struct fault *fault)
{
	if (!lun_is_detaching(attach->wait.manager, &attach->locations)) {
		store(attach);
		return 0;
	}
	if (command_wait_expired(&attach->wait))
		return fault_set(fault, -EALREADY, "the LUN is still being detached");
	command_wait_again(&attach->wait);
	return 0;
}

static void on_poll(struct command_wait *wait)
{
	struct lun_attach_op *attach = container_of(wait, struct lun_attach_op, wait);
	struct fault fault = { 0 };

	if (attach->stage == ATTACH_PROBING)
		poll_attach(attach);
	else if (try_start(attach, &fault) < 0)
		finish(attach, &fault);
}

static bool has_iscsid_session(const struct manager *manager, const char *target_name)
{
	const struct nexus *nexus;

	list_for_each(nexus, &manager->maps->nexuses, node)
		if (nexus_is_iscsid_session(nexus) &&
		    strcasecmp(nexus_shown_target(nexus), target_name) == 0)
			return true;
	return false;
}

static int check_sessions(const struct manager *manager, const struct lun_locations *locations,
			  struct fault *fault)
{
	const struct nexus *nexus;

	if (locations->count == 0)
		return fault_set_cause(
			fault, CAUSE_LUN_NOT_FOUND, -ENOENT,
			"cannot determine which iSCSI target presents the LUN; specify the "
			"target and LUN");
	list_for_each(nexus, &manager->maps->nexuses, node)
		for (size_t i = 0; i < locations->count; i++)
			if (lun_location_is_on(&locations->locations[i], nexus))
				return 0;
	if (has_iscsid_session(manager, locations->locations[0].target_name))
		return fault_set(fault, -ENOTSUP,
				 "cannot attach a LUN of %.150s: iscsid owns its sessions; run "
				 "`iscsiadm -m session --rescan`",
				 locations->locations[0].target_name);
	return fault_set_cause(fault, CAUSE_SESSION_NOT_FOUND, -ENOTCONN, "not logged in to %.150s",
			       locations->locations[0].target_name);
}

int manager_lun_attach(struct manager *manager, const struct manager_lun *lun, uint32_t paths,
		       uint32_t within_ms, const struct manager_reply *reply, struct fault *fault)
{
	cleanup(lun_locations_clear) struct lun_locations locations = { 0 };
	struct lun_attach_op *attach;
	int code = lun_locations_find(manager, lun, &locations, fault);

	if (code == 0)
		code = check_sessions(manager, &locations, fault);
	if (code < 0)
		return code;
	attach = memory_new(sizeof(*attach));
	command_wait_begin(&attach->wait, manager, &manager->operations->lun_attaches, within_ms,
			   on_poll);
	attach->number = wwid_check_new_seq(manager);
	attach->paths_wanted = paths;
	attach->locations = locations;
	locations = (struct lun_locations){ 0 };
	attach->wait.command = command_new(manager, reply);
	code = try_start(attach, fault);
	if (code < 0) {
		command_discard(take(attach->wait.command));
		finish(attach, NULL);
	}
	return code;
}
