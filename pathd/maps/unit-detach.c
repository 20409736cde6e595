/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Detaches a LUN in these steps:
 * - Wait until no process uses its disks directly.
 * - Remove its map. The data plane refuses this while the map is in use.
 * - Flush the LUN's cache, now that it has no more writers.
 * - Store the LUN as detached.
 * - Remove its paths, and with them its disks.
 *
 * If the daemon crashes in between, the next one either restores the map or deletes the disks.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "lun-form.h"
#include "manager/timer.h"
#include "pathd/cause.h"
#include "pathd/iscsi-name.h"
#include "pathd/log.h"
#include "pathd/scsi-cdb.h"
#include "unit-end.h"
#include "unit-flush.h"
#include "units.h"

#define BUSY_MS 5000 /* our limit: udev and others briefly open devices that have changed */
#define BUSY_PART 6  /* or 1/6 of the timeout if that is longer, for slow hosts */
#define REMOVAL_MS 5000 /* our limit: grace period for data plane requests at the deadline */

enum detach_stage {
	DETACH_WAITING,  /* for earlier attaches and detaches of the LUN */
	DETACH_REMOVING, /* removing its map */
	DETACH_FLUSHING, /* flushing its cache, then storing the records */
	DETACH_ENDING,   /* its paths are removed; waiting for the disks to go */
};

struct unit_detach {
	struct list node; /* in manager->unit_detaches */
	struct manager *manager;
	struct command *command; /* NULL: no client waits for the result */
	char name[PLANE_NAME_MAX]; /* the map's name, or "LUN n of TARGET" */
	uint32_t map_id; /* 0: the LUN has no map */
	char wwid[STORE_WWID_SIZE]; /* of the map that the command named, or "" */
	struct unit_places places;
	struct unit_end end;
	bool force;
	enum detach_stage stage;
	bool removing;          /* the map's removal is pending in the data plane */
	uint64_t busy_ms;       /* wait for users of the map or disks until then; 0: not started */
	struct unit_flush flush;
	uint64_t begun_ms;
	uint64_t deadline_ms;
	sd_event_source *timer;
	uint64_t key;           /* this node's key, if it stays registered on the LUN; or 0 */
};

static struct map *map_of(const struct unit_detach *detach)
{
	return detach->map_id != 0 ? map_by_id(detach->manager, detach->map_id) : NULL;
}

static void free_detach(struct unit_detach *detach)
{
	unit_flush_stop(&detach->flush);
	list_remove(&detach->node);
	sd_event_source_disable_unref(detach->timer);
	unit_places_clear(&detach->places);
	unit_end_clear(&detach->end);
	free(detach);
}

void unit_detaches_free(struct manager *manager)
{
	while (!list_empty(&manager->unit_detaches))
		free_detach(list_first(&manager->unit_detaches, struct unit_detach, node));
}

/*
 * Only reports the remaining key. Unregistering it automatically could give a fenced node access.
 */
static void tell_key(const struct unit_detach *detach, struct command *command)
{
	char text[FAULT_TEXT_MAX];

	if (detach->key == 0)
		return;
	snprintf(text, sizeof(text),
		 "this node's key %016llx is registered there still: before hosts outside the cluster get the "
		 "unit, `pathctl unit attach` it, and `pathctl pr leave %s`",
		 (unsigned long long)detach->key, detach->name);
	command_part(command, "", text, NULL);
	events_emit(detach->manager->events,
		    &(struct event_subject){ MANAGER_EVENT_NOTICE, "reservation", detach->name, NULL, NULL },
		    "%s", text);
}

/* Queued detaches of the LUN will find no map, and must not assume that its cache was flushed. */
static void pass_on_cache(const struct unit_detach *detach)
{
	struct unit_detach *other;

	list_for_each(other, &detach->manager->unit_detaches, node)
		if (other->stage == DETACH_WAITING && unit_places_meet(&other->places, &detach->places))
			other->flush.has_cache = true;
}

/*
 * A client retries after an error and trusts the reply that succeeds, so that must report the
 * failed flush.
 */
static void remember_unflushed(const struct unit_detach *detach, bool untold)
{
	for (size_t i = 0; i < detach->places.count; i++) {
		const struct store_unit *place = &detach->places.places[i];
		struct unit_record *record = unit_record_find(detach->manager, place->target_name, place->lun);

		if (record)
			record->unflushed = untold;
	}
}

static bool was_left_unflushed(struct manager *manager, const struct unit_places *places)
{
	for (size_t i = 0; i < places->count; i++) {
		const struct store_unit *place = &places->places[i];
		const struct unit_record *record = unit_record_find(manager, place->target_name, place->lun);

		if (record && record->unflushed)
			return true;
	}
	return false;
}

/* Completes and frees @detach. @fault: NULL on success */
static void finish(struct unit_detach *detach, const struct fault *fault)
{
	struct manager *manager = detach->manager;
	struct map *map = detach->stage != DETACH_WAITING ? map_of(detach) : NULL;
	const char *unflushed = detach->flush.unflushed;
	const bool ended = detach->stage == DETACH_ENDING;

	if (map)
		map->detaching = false;
	if (map && !ended)
		map_show(map);
	command_part(detach->command, detach->name, unflushed[0] ? unflushed : NULL, fault);
	if (ended && unflushed[0]) { /* the client may have disconnected */
		events_tell(manager->events, EVENT_CACHE_NOT_FLUSHED,
			    &(struct event_subject){ MANAGER_EVENT_WARNING, "map", detach->name, NULL, NULL },
			    "detached; %s", unflushed);
		pass_on_cache(detach);
	}
	if (ended)
		remember_unflushed(detach, unflushed[0] && (fault || !detach->command));
	if (ended) /* a later detach will not know the key */
		tell_key(detach, fault ? NULL : detach->command);
	command_release(detach->command);
	free_detach(detach);
	if (!ended)
		map_place_again(manager);
}

static void look_later(struct unit_detach *detach)
{
	const uint64_t now_ms = manager_now_ms(detach->manager);

	timer_set(detach->timer, unit_next_look_ms(detach->begun_ms, now_ms, detach->deadline_ms));
}

static bool is_late(const struct unit_detach *detach)
{
	return manager_now_ms(detach->manager) >= detach->deadline_ms;
}

/* ---- deleting the disks ---- */

static void await_disks(struct unit_detach *detach)
{
	const struct ending_disk *disk = unit_end_awaited(&detach->end, detach->manager);
	const char *unflushed = detach->flush.unflushed;
	struct fault fault = { 0 };

	if (disk && !is_late(detach)) {
		look_later(detach);
		return;
	}
	if (disk)
		fault_set(&fault, -ETIMEDOUT,
			  "%s is detached, but the kernel has not ended its disk on session %u yet%s%s",
			  detach->name, disk->nexus_id, unflushed[0] ? "; " : "", unflushed);
	finish(detach, disk ? &fault : NULL);
}

static void end_paths(struct unit_detach *detach)
{
	const struct map *map = map_of(detach);

	if (map && map->record->reservation.intent == DSM_RESERVATION_IN)
		detach->key = map->record->reservation.key;
	detach->stage = DETACH_ENDING;
	unit_end_paths(&detach->end, detach->manager, &detach->places, map);
}

bool unit_is_leaving(const struct path *path)
{
	const struct unit_detach *detach;

	list_for_each(detach, &path->nexus->manager->unit_detaches, node) {
		const struct store_unit *place = unit_place_of(&detach->places, path);

		if (place && detach->stage >= DETACH_FLUSHING && !map_of(detach) &&
		    !unit_place_has_another(place, path))
			return true;
	}
	return false;
}

/* ---- storing the records ---- */

static bool all_want_only(const struct manager *manager, const struct store_unit *place)
{
	const struct nexus *nexus;
	bool any = false;

	list_for_each(nexus, &manager->nexuses, node) {
		if (!unit_place_is_on(place, nexus))
			continue;
		if (!nexus->only_wanted)
			return false;
		any = true;
	}
	return any;
}

/*
 * In manual scan mode, the record is needed only so that an attach by WWID finds the target and
 * LUN.
 */
static bool needs_record(const struct manager *manager, const struct store_unit *place)
{
	return place->wwid[0] || !all_want_only(manager, place);
}

/*
 * Returns whether the target does not present the LUN. Call while the LUN is still attached,
 * because a logged-in session then has a path to it if it exists.
 */
static bool is_vacant(struct manager *manager, const struct store_unit *place)
{
	struct nexus *nexus;
	bool told = false;

	list_for_each(nexus, &manager->nexuses, node) {
		if (!unit_place_is_on(place, nexus))
			continue;
		if (unit_place_path(place, nexus))
			return false;
		told |= nexus->state == MANAGER_SESSION_UP && unit_is_wanted(nexus, nexus_lun(nexus, place->lun));
	}
	return told;
}

static void keep_away(struct manager *manager, const struct store_unit *place)
{
	const bool vacant = is_vacant(manager, place);

	if (unit_record_set(manager, place, true) == 0 && vacant)
		unit_record_miss(unit_record_find(manager, place->target_name, place->lun));
}

static void on_stored(void *owner, int code, const struct fault *fault)
{
	struct unit_detach *detach = owner;
	struct manager *manager = detach->manager;

	if (code < 0) {
		finish(detach, fault);
		return;
	}
	for (size_t i = 0; i < detach->places.count; i++) {
		const struct store_unit *place = &detach->places.places[i];
		struct unit_record *record =
			unit_record_find(manager, place->target_name, place->lun);

		if (needs_record(manager, place))
			keep_away(manager, place);
		else if (record)
			unit_record_drop(manager, record);
	}
	end_paths(detach);
	look_later(detach);
}

/*
 * Fills in the WWID if the command gave only a LUN number, so that a later reuse of the number is
 * detected.
 */
static void identify(struct manager *manager, struct store_unit *place)
{
	const struct unit_record *record =
		unit_record_find(manager, place->target_name, place->lun);
	struct nexus *nexus;

	if (place->wwid[0])
		return;
	if (record)
		memcpy(place->wwid, record->stored.wwid, sizeof(place->wwid));
	list_for_each(nexus, &manager->nexuses, node) {
		const struct path *path =
			unit_place_is_on(place, nexus) ? unit_place_path(place, nexus) : NULL;

		if (path && path->dsm.has_unit)
			snprintf(place->wwid, sizeof(place->wwid), "%.*s", STORE_WWID_SIZE - 1,
				 path->dsm.unit.identity.wwid);
	}
}

static void store(struct unit_detach *detach)
{
	const size_t count = detach->places.count;
	cleanup(freep) struct store_change *changes = calloc(count + 1, sizeof(*changes));
	struct fault fault = { .code = -ENOMEM, .text = "no memory for a command" };

	for (size_t i = 0; changes && i < count; i++) {
		identify(detach->manager, &detach->places.places[i]);
		detach->places.places[i].wanted = false;
		changes[i].kind = needs_record(detach->manager, &detach->places.places[i])
					  ? STORE_PUT_UNIT
					  : STORE_REMOVE_UNIT;
		changes[i].unit = detach->places.places[i];
	}
	if (!changes || manager_store(detach->manager, changes, count, on_stored, detach, &fault) < 0)
		finish(detach, &fault);
}

/* ---- flushing the cache ---- */

static void on_flush_tried(struct unit_flush *flush, bool again)
{
	struct unit_detach *detach = container_of(flush, struct unit_detach, flush);

	if (again) {
		look_later(detach);
		return;
	}
	timer_stop(detach->timer);
	store(detach);
}

static void flush(struct unit_detach *detach)
{
	detach->flush.manager = detach->manager;
	detach->flush.map_id = detach->map_id;
	detach->flush.deadline_ms = detach->deadline_ms;
	detach->flush.tried = on_flush_tried;
	unit_flush_try(&detach->flush);
}

/*
 * Reports a timeout, but continues: the removal cannot be cancelled, and the flush must follow it.
 */
static void go_on_alone(struct unit_detach *detach)
{
	struct fault fault = { 0 };

	fault_set(&fault, -ETIMEDOUT, "the kernel has not ended map %s yet; the detach goes on, ask again",
		  detach->name);
	command_part(detach->command, detach->name, NULL, &fault);
	command_release(take(detach->command));
}

static void remove_again(struct unit_detach *detach);
static int begin_in_turn(struct unit_detach *detach, struct fault *fault);

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct unit_detach *detach = owner;
	struct fault fault = { 0 };

	switch (detach->stage) {
	case DETACH_WAITING:
		if (begin_in_turn(detach, &fault) < 0)
			finish(detach, &fault);
		break;
	case DETACH_REMOVING:
		if (detach->removing)
			go_on_alone(detach);
		else
			remove_again(detach);
		break;
	case DETACH_FLUSHING:
		flush(detach);
		break;
	case DETACH_ENDING:
		await_disks(detach);
		break;
	}
	return 0;
}

/* ---- removing the map ---- */

/*
 * If the removal fails and the map has no path, data of its users may exist only in this host's
 * memory.
 */
static void on_removed(void *owner, const struct fault *fault)
{
	struct unit_detach *detach = owner;
	const struct map *map = map_of(detach);
	struct fault told;

	detach->removing = false;
	if (!fault) {
		detach->stage = DETACH_FLUSHING;
		flush(detach);
		return;
	}
	if (fault->code == -EBUSY && manager_now_ms(detach->manager) < detach->busy_ms) {
		look_later(detach);
		return;
	}
	told = *fault;
	if (map && map_usable(map, NULL) == 0)
		snprintf(told.text + strlen(told.text), sizeof(told.text) - strlen(told.text),
			 "; it has no path, and what they wrote last was not flushed");
	finish(detach, &told);
}

static int remove_map(struct unit_detach *detach, const struct map *map, struct fault *fault)
{
	const struct manager_reply reply = { .done = on_removed, .owner = detach };

	detach->removing = true;
	detach->flush.has_cache = unit_has_cache(map); /* the map is freed with its last path */
	timer_set(detach->timer, MAX_OF(detach->deadline_ms, manager_now_ms(detach->manager)) + REMOVAL_MS);
	return manager_map_remove(detach->manager, map->record->stored.wwid, detach->force, &reply,
				  fault);
}

/* Returns the map of any path at these locations, ignoring LUN numbers that were reused. */
static struct map *find_map(struct manager *manager, const struct unit_places *places)
{
	struct nexus *nexus;

	list_for_each(nexus, &manager->nexuses, node)
		for (size_t i = 0; i < places->count; i++) {
			const struct path *path = unit_place_is_on(&places->places[i], nexus)
							  ? unit_place_path(&places->places[i], nexus)
							  : NULL;

			if (path && path->map && !unit_place_has_another(&places->places[i], path))
				return path->map;
		}
	return NULL;
}

static void remove_again(struct unit_detach *detach)
{
	struct map *map = map_of(detach);
	struct fault fault = { 0 };

	if (!map) { /* it was freed, and may have been recreated */
		map = find_map(detach->manager, &detach->places);
		detach->map_id = map ? map->id : 0;
	}
	if (map)
		map->detaching = true;
	if (!map)
		on_removed(detach, NULL);
	else if (remove_map(detach, map, &fault) < 0)
		finish(detach, &fault);
}

bool unit_is_detaching(const struct manager *manager, const struct unit_places *places)
{
	const struct unit_detach *detach;

	list_for_each(detach, &manager->unit_detaches, node)
		if (unit_places_meet(&detach->places, places))
			return true;
	return false;
}

const char *manager_unit_map(struct manager *manager, const struct manager_unit *unit,
			     struct fault *fault)
{
	cleanup(unit_places_clear) struct unit_places places = { 0 };
	const struct map *map;

	if (unit_places_find(manager, unit, &places, fault) < 0)
		return NULL;
	map = find_map(manager, &places);
	if (!map)
		fault_set(fault, -ENOENT, "the unit is in no map");
	return map ? map->record->stored.wwid : NULL;
}

/* Adds all locations of the map, whose paths may reach more targets than the command named. */
static int add_map(struct unit_detach *detach, struct map *map, struct fault *fault)
{
	const struct manager_unit whole = { .map = map->record->stored.wwid };

	detach->map_id = map->id;
	snprintf(detach->name, sizeof(detach->name), "%s", map->record->stored.name);
	return unit_places_find(detach->manager, &whole, &detach->places, fault);
}

/* ---- starting ---- */

static bool is_wanted(struct manager *manager, const struct store_unit *place)
{
	const struct unit_record *record = unit_record_find(manager, place->target_name, place->lun);

	return record ? record->stored.wanted : !all_want_only(manager, place);
}

/*
 * Returns whether @nexus may reach the LUN. Without locations, this relies on the targets of
 * @named, the map that the command named (or NULL): only paths reveal the number of a LUN that has
 * no record.
 */
static bool may_lead_there(const struct nexus *nexus, const struct unit_places *places,
			   const struct map_record *named)
{
	if (places->count == 0)
		return named && nexus->kind == NEXUS_ISCSI && !nexus->only_wanted &&
		       map_record_knows(named, nexus->target);
	for (size_t i = 0; i < places->count; i++)
		if (unit_place_is_on(&places->places[i], nexus) && is_wanted(nexus->manager, &places->places[i]))
			return true;
	return false;
}

static bool has_told(struct nexus *nexus, const struct unit_places *places)
{
	for (size_t i = 0; i < places->count; i++) {
		const struct store_unit *place = &places->places[i];
		const struct path *path = unit_place_is_on(place, nexus) ? unit_place_path(place, nexus) : NULL;

		if (path && !path->dsm.has_unit && path->dsm.error == ETIMEDOUT)
			return false;
	}
	return nexus->state == MANAGER_SESSION_UP;
}

/*
 * Returns whether no session has reported on the LUN yet, as after a start. The LUN then has no
 * map, but may exist and have writes in its cache.
 */
static bool is_out_of_sight(struct manager *manager, const struct unit_places *places, const char *wwid)
{
	const struct map_record *named = wwid[0] ? unit_map_record(manager, wwid) : NULL;
	struct nexus *nexus;
	bool any = false;

	list_for_each(nexus, &manager->nexuses, node) {
		if (!nexus->wanted || !may_lead_there(nexus, places, named))
			continue;
		if (has_told(nexus, places))
			return false;
		any = true;
	}
	return any;
}

/* Returns whether the map's LUN is an iSCSI LUN, and none of its targets has a session. */
static bool is_logged_out(const struct manager *manager, const struct map_record *named)
{
	const struct nexus *nexus;
	char name[ISCSI_NAME_SIZE];

	list_for_each(nexus, &manager->nexuses, node)
		if (nexus->wanted && map_record_knows(named, nexus->target))
			return false;
	for (size_t i = 0; i < named->target_count; i++)
		if (iscsi_target_fold(named->targets[i].target_name, name, NULL) == 0)
			return true;
	return false;
}

/* Returns whether a detach would change anything: the LUN is attached, or has a path or a disk. */
static bool is_there(struct manager *manager, const struct unit_places *places)
{
	const struct plane_ops *ops = manager->setup.plane_ops;
	struct nexus *nexus;

	for (size_t i = 0; i < places->count; i++) {
		const struct store_unit *place = &places->places[i];

		if (is_wanted(manager, place))
			return true;
		list_for_each(nexus, &manager->nexuses, node)
			if (unit_place_is_on(place, nexus) &&
			    (unit_place_path(place, nexus) ||
			     (ops->unit_gone && !ops->unit_gone(manager->plane, nexus->id,
								nexus_lun(nexus, place->lun)))))
				return true;
	}
	return false;
}

/* Takes ownership of @places on success. */
static struct unit_detach *new_detach(struct manager *manager, struct unit_places *places,
				      uint32_t within_ms, struct fault *fault)
{
	struct unit_detach *detach = calloc(1, sizeof(*detach));

	if (!detach || timer_new(manager->setup.event, on_timer, detach, &detach->timer, NULL) < 0) {
		free(detach);
		fault_set(fault, -ENOMEM, "no memory for a command");
		return NULL;
	}
	list_append(&manager->unit_detaches, &detach->node);
	detach->manager = manager;
	detach->begun_ms = manager_now_ms(manager);
	detach->deadline_ms = detach->begun_ms + within_ms;
	detach->places = *places;
	*places = (struct unit_places){ 0 };
	if (detach->places.count > 0)
		snprintf(detach->name, sizeof(detach->name), "LUN %u of %.100s", detach->places.places[0].lun,
			 detach->places.places[0].target_name);
	return detach;
}

static bool has_its_turn(const struct unit_detach *detach)
{
	const struct unit_detach *other;

	list_for_each(other, &detach->manager->unit_detaches, node) {
		if (other == detach)
			break;
		if (unit_places_meet(&other->places, &detach->places))
			return false;
	}
	return !unit_attach_is_storing(detach->manager, &detach->places);
}

/* A pre-existing map cannot be removed before it is adopted, and it may be in use. */
static bool awaits_map(const struct unit_detach *detach)
{
	return (!detach->force || detach->manager->adoption.running) &&
	       (unit_map_is_awaited(detach->manager, detach->wwid) ||
		unit_places_await_map(detach->manager, &detach->places));
}

static int wait_because(struct unit_detach *detach, int code, const char *why, struct fault *fault)
{
	look_later(detach);
	return is_late(detach) ? fault_set(fault, code, "%s", why) : 0;
}

static uint64_t busy_until_ms(const struct unit_detach *detach)
{
	const uint64_t wait_ms = MAX_OF((detach->deadline_ms - detach->begun_ms) / BUSY_PART, (uint64_t)BUSY_MS);

	return MIN_OF(detach->deadline_ms, manager_now_ms(detach->manager) + wait_ms);
}

/*
 * The data plane refuses to remove a busy map, but would delete a busy disk. @why: from
 * lun_removal_check()
 */
static int wait_for_disks(struct unit_detach *detach, const struct map *map, const struct fault *why,
			  struct fault *fault)
{
	const uint64_t until_ms = why->code == -EAGAIN ? detach->deadline_ms + REMOVAL_MS : detach->busy_ms;

	if (manager_now_ms(detach->manager) >= until_ms)
		return fault_because(fault, CAUSE_DISK_IN_USE, -EBUSY, "%s stays: %s",
				     map ? map->record->stored.name : detach->name, why->text);
	look_later(detach);
	return 0;
}

/* If this returns 0, on_removed() or the timer continues the detach. */
static int begin_in_turn(struct unit_detach *detach, struct fault *fault)
{
	struct manager *manager = detach->manager;
	struct map *map = map_of(detach);
	struct fault why = { 0 };
	int code;

	if (!has_its_turn(detach))
		return wait_because(detach, -EALREADY, "the unit is still being attached or detached", fault);
	if (awaits_map(detach))
		return wait_because(detach, -EBUSY,
				    "its map was there before the daemon's start, and no path has led to it since", fault);
	if (!map && detach->wwid[0])
		map = map_find(manager, detach->wwid);
	if (!map)
		map = find_map(manager, &detach->places);
	if (detach->busy_ms == 0)
		detach->busy_ms = busy_until_ms(detach);
	if (!detach->force && unit_end_check(manager, &detach->places, map, detach->begun_ms, &why) < 0)
		return wait_for_disks(detach, map, &why, fault);
	unit_attach_cancel(manager, &detach->places, true);
	if (!map && detach->command && is_out_of_sight(manager, &detach->places, detach->wwid)) {
		if (!is_late(detach) || detach->places.count == 0)
			return wait_because(detach, -ETIMEDOUT,
					    "no session to its target is in, so its LUN is not known: name target and LUN",
					    fault);
		detach->flush.has_cache = true;
	}
	detach->stage = map ? DETACH_REMOVING : DETACH_FLUSHING;
	if (!map) {
		detach->flush.has_cache |= was_left_unflushed(manager, &detach->places);
		look_later(detach);
		return 0;
	}
	code = add_map(detach, map, fault);
	if (code == 0)
		code = remove_map(detach, map, fault);
	map->detaching = code == 0;
	return code;
}

void unit_detach_quietly(struct manager *manager, struct unit_places *places)
{
	struct fault fault = { 0 };
	struct unit_detach *detach = new_detach(manager, places, UNIT_LOOK_FIRST_MS, &fault);

	if (detach && begin_in_turn(detach, &fault) < 0)
		free_detach(detach);
	if (fault.code < 0)
		log_line(LOG_LEVEL_WARNING, "a unit that was attached in vain stays: %s", fault.text);
}

int manager_unit_detach(struct manager *manager, const struct manager_unit *unit, bool force,
			uint32_t within_ms, const struct manager_reply *reply, struct fault *fault)
{
	cleanup(unit_places_clear) struct unit_places places = { 0 };
	const struct map_record *named = unit->map ? unit_map_record(manager, unit->map) : NULL;
	const char *wwid = named ? named->stored.wwid : "";
	struct unit_detach *detach;
	struct map *map;
	int code = unit_places_find(manager, unit, &places, fault);

	if (code < 0)
		return code;
	/* A mistyped target name must not be reported as a successful detach. */
	if (!unit->map && !unit_place_is_known(manager, &places.places[0]))
		return fault_because(fault, CAUSE_NO_SESSION, -ENOTCONN,
				     "not logged in to %.150s, and no unit of it is known",
				     places.places[0].target_name);
	map = unit->map ? map_find(manager, unit->map) : find_map(manager, &places);
	/*
	 * Without a LUN number no record can be stored, and the next login would bring the LUN
	 * back.
	 */
	if (!map && named && places.count == 0 && is_logged_out(manager, named) &&
	    !unit_map_is_awaited(manager, wwid))
		return fault_because(fault, CAUSE_NO_SESSION, -ENOTCONN,
				     "not logged in to the target of %s, so its LUN is not known: name target and LUN",
				     named->stored.name);
	unit_attach_cancel(manager, &places, false);
	if (!map && !is_there(manager, &places) && !unit_is_detaching(manager, &places) &&
	    !unit_attach_is_storing(manager, &places) && !unit_map_is_awaited(manager, wwid) &&
	    !is_out_of_sight(manager, &places, wwid) && !was_left_unflushed(manager, &places))
		return command_unneeded(manager, reply, unit->map ? unit->map : unit->target,
					"it is detached", fault);
	detach = new_detach(manager, &places, within_ms, fault);
	if (!detach)
		return fault->code;
	detach->force = force;
	snprintf(detach->wwid, sizeof(detach->wwid), "%s", wwid);
	detach->map_id = map ? map->id : 0;
	code = command_new(manager, reply, &detach->command, fault);
	if (code == 0)
		code = begin_in_turn(detach, fault);
	if (code < 0) {
		command_drop(detach->command);
		free_detach(detach);
	}
	return code;
}
