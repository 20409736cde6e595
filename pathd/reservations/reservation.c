/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Connects a map to its reservation state machine: passes it path events, and enables the paths
 * that it allows.
 */
#include "reservation.h"

#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/fnv.h"
#include "caller-key.h"
#include "core/conditions.h"
#include "pathd/dsm-quirks.h"
#include "util/log.h"
#include "pathd/scsi-cdb.h"
#include "core/debug-log.h"
#include "maps/health/health.h"
#include "maps/paths/task.h"
#include "util/memory.h"
#include "util/timer.h"
#include "maps/paths/paths.h"
#include "maps/records/records.h"

#define COMMAND_TIMEOUT_MS 20000 /* our limit for the response to a reservation command */

/* ---- actions of the state machine ---- */

static enum manager_event_level level_of(enum dsm_reservation_state state)
{
	switch (state) {
	case DSM_RESERVATION_STATE_FENCED:
	case DSM_RESERVATION_STATE_FOREIGN:
	case DSM_RESERVATION_STATE_DUPLICATE_ID:
	case DSM_RESERVATION_STATE_LOST:
	case DSM_RESERVATION_STATE_SPLIT:
		return MANAGER_EVENT_ERROR;
	case DSM_RESERVATION_STATE_UNKNOWN:
	case DSM_RESERVATION_STATE_BLOCKED:
	case DSM_RESERVATION_STATE_UNSUPPORTED:
		return MANAGER_EVENT_WARNING;
	case DSM_RESERVATION_STATE_UNREGISTERED:
	case DSM_RESERVATION_STATE_JOINING:
	case DSM_RESERVATION_STATE_JOINED:
	case DSM_RESERVATION_STATE_LEAVING:
		break;
	}
	return MANAGER_EVENT_NOTICE;
}

/* Returns a suggested fix to append to the event text, or "". */
static const char *hint_for(enum dsm_reservation_state state)
{
	if (state == DSM_RESERVATION_STATE_FOREIGN)
		return "; to use the LUN anyway, run `pathctl pr retire`, or set reservation = no in [map]";
	if (state == DSM_RESERVATION_STATE_LOST)
		return "; see `pathctl status`";
	if (state == DSM_RESERVATION_STATE_SPLIT)
		return "; stop all users of the map, run `pathctl pr leave` on all nodes, then "
		       "`pathctl pr join`";
	return "";
}

/*
 * Lists the registered nodes. A LUN does not report who preempted a key, but it is probably one of
 * them.
 */
static void format_peers(const struct reservation *reservation, uint64_t own, char text[100])
{
	const char *before = "";
	size_t length = 0;
	char owner_text[32];

	strcpy(text, "another node");
	for (size_t i = 0; i < reservation->key_count && length < 60; i++) {
		if (reservation->keys[i].key == own)
			continue;
		reservation_key_describe(reservation->keys[i].key, own, owner_text,
					 sizeof(owner_text));
		length += (size_t)snprintf(text + length, 100 - length, "%s%s", before, owner_text);
		before = " or ";
	}
}

/* Returns whether a LUN that was in use must wait for the arbiter. */
static bool is_interrupted(const struct reservation *reservation,
			   const struct dsm_reservation_view *view)
{
	return reservation->logged_state == DSM_RESERVATION_STATE_JOINED &&
	       reservation->config.membership != DSM_MEMBERSHIP_NONE && !view->may_open;
}

static const char *describe_state(const struct dsm_reservation_view *view)
{
	if (*view->reason || view->state != DSM_RESERVATION_STATE_JOINED)
		return view->reason;
	return view->reservation.type != SCSI_PR_TYPE_NONE
		       ? "this node has a key, and the LUN is reserved"
		       : "this node has a key";
}

/* Logs a state change. Ordinary joins and leaves are logged only by their resulting state. */
static void log_state(struct reservation *reservation)
{
	struct map *map = reservation->map;
	struct dsm_reservation_view view;
	char peers[100] = "";

	dsm_reservation_view(reservation->pr, &view);
	if (view.state == DSM_RESERVATION_STATE_LEAVING ||
	    (view.state == DSM_RESERVATION_STATE_JOINING && !is_interrupted(reservation, &view)))
		return;
	if (view.state == DSM_RESERVATION_STATE_FENCED) {
		if (view.record->use == DSM_USE_PREEMPTED)
			format_peers(reservation, view.record->key, peers);
		reservation_note_fenced(reservation, peers);
	} else if (view.state == DSM_RESERVATION_STATE_JOINED) {
		reservation_note_joined(reservation);
		io_errors_on_registered(map);
	}
	events_emit(map->manager->events,
		    &(struct event_subject){
			    .level = level_of(view.state),
			    .noun = "reservation",
			    .object = map->record->stored.name,
			    .from = dsm_reservation_state_name(reservation->logged_state),
			    .to = dsm_reservation_state_name(view.state),
		    },
		    "%s%s%s%s", describe_state(&view), *peers ? " by " : "", peers,
		    hint_for(view.state));
	reservation->logged_state = view.state;
	map_touch(map); /* a new map may have been waiting for the join */
	if (view.state != DSM_RESERVATION_STATE_UNKNOWN && !reservation->settled) {
		reservation->settled = true;
		map->protection.undecided = false;
		manager_settle_soon(map->manager);
	}
}

static void update_path_access(struct reservation *reservation)
{
	struct path *path;
	bool size_unknown = false;

	reservation->writes_allowed = reservation_allows_writes(reservation);
	list_for_each(path, &reservation->map->paths, in_map) {
		const bool allowed =
			reservation->leaving ||
			(reservation->writes_allowed &&
			 dsm_reservation_allows_io(reservation->pr, path->id, path->nexus->number));

		if (path_set_registered(path, allowed))
			size_unknown |= !path_knows_size(path);
	}
	map_touch(reservation->map);
	if (size_unknown)
		map_reprobe_paths(reservation->map);
}

static void on_stored(const struct disk_waiter *waiter, struct manager *manager,
		      struct map_record *record, int code)
{
	struct map *map = map_by_id(manager, waiter->map_id);
	struct dsm_reservation_event event = { .kind = DSM_RESERVATION_STORED, .error = code };

	if (!map || !map->reservation)
		return;
	if (code == 0)
		map->reservation->stored = map->record->reservation;
	reservation_feed(map->reservation, &event);
}

static void store_record(struct reservation *reservation)
{
	struct map *map = reservation->map;
	struct disk_waiter waiter = { .done = on_stored, .map_id = map->id };
	struct dsm_reservation_view view;

	dsm_reservation_view(reservation->pr, &view);
	map->record->reservation = *view.record;
	if (reservation->leaving)
		map_touch(map);
	waiter.needs_database = dsm_reservation_needs_database(reservation->pr, view.record,
							       &reservation->stored);
	disk_submit(map->manager, map->record, &waiter);
}

static int by_key(const void *a, const void *b)
{
	const struct manager_reservation_key *first = a;
	const struct manager_reservation_key *second = b;

	return first->key < second->key ? -1 : first->key > second->key;
}

/* Caches the result of READ KEYS: each distinct key with its number of registrations. */
static void cache_keys(struct reservation *reservation, const uint8_t *data, size_t length)
{
	struct manager_reservation_key *keys;
	struct scsi_pr_keys read;
	size_t count = 0;

	if (scsi_pr_keys_decode(data, length, &read) < 0)
		return;
	keys = memory_new_array(read.count, sizeof(*keys));
	for (uint32_t i = 0; i < read.count; i++)
		keys[i] = (struct manager_reservation_key){ scsi_pr_key_at(data, i), 1 };
	qsort(keys, read.count, sizeof(*keys), by_key);
	for (uint32_t i = 0; i < read.count; i++) {
		if (count > 0 && keys[count - 1].key == keys[i].key)
			keys[count - 1].registrations++;
		else
			keys[count++] = keys[i];
	}
	free(reservation->keys);
	reservation->keys = keys;
	reservation->key_count = count;
	reservation_note_keys(reservation);
	reservation_update_conditions(reservation);
}

static void handle(struct reservation *reservation, struct dsm_reservation_event *event)
{
	struct dsm_reservation_view before;
	uint64_t wake_ms;
	uint32_t actions;

	event->now_ms = manager_now_ms(reservation->map->manager);
	dsm_reservation_view(reservation->pr, &before);
	actions = dsm_reservation_handle(reservation->pr, event);
	debug_reservation_event(reservation->map->record->stored.name, event, before.state,
				reservation->pr, actions);
	if (actions & DSM_RESERVATION_DO_SAVE_KEYS)
		cache_keys(reservation, event->data, event->data_length);
	if (actions & DSM_RESERVATION_DO_LOG)
		log_state(reservation);
	if (actions & DSM_RESERVATION_DO_UPDATE_IO ||
	    reservation->writes_allowed != reservation_allows_writes(reservation))
		update_path_access(reservation);
	if (dsm_reservation_wake(reservation->pr, &wake_ms))
		timer_set(reservation->timer, wake_ms);
	else
		timer_stop(reservation->timer);
	if (actions & DSM_RESERVATION_DO_SEND)
		reservation_execute(reservation);
	if (actions & DSM_RESERVATION_DO_STORE)
		store_record(reservation);
	if (actions & DSM_RESERVATION_DO_DONE && !reservation->lun->dsm.busy)
		reservation_on_translated(reservation);
	if (reservation->map->manager->adoption.running) /* see reservations_pending() */
		manager_settle_soon(reservation->map->manager);
	cluster_wake(reservation->map->manager->cluster, reservation->lun);
}

/* A path that has left the map and joined it again is a new path for the state machine. */
static void remove_left_path(struct map *map)
{
	struct dsm_reservation_event event = { .kind = DSM_RESERVATION_PATH_GONE };
	struct dsm_reservation_view view;

	dsm_reservation_view(map->reservation->pr, &view);
	for (size_t i = 0; i < view.nexus_count; i++) {
		const struct path *path = map_path(map, view.nexuses[i].path.id);

		if (path && path->key.known)
			continue;
		event.path.id = view.nexuses[i].path.id;
		handle(map->reservation, &event);
		return;
	}
	map->protection.path_left = false;
}

void reservation_catch_up(struct map *map)
{
	struct dsm_reservation_event event = { .kind = DSM_RESERVATION_SUSPECT };
	struct path *path;

	if (!map->reservation)
		return;
	while (map->protection.path_left)
		remove_left_path(map);
	if (!map->protection.suspect)
		return;
	event.preempted = map->protection.preempt_ascq != 0;
	event.cleared = map->protection.preempt_ascq == 0x03;
	map->protection.suspect = false;
	map->protection.preempt_ascq = 0;
	list_for_each(path, &map->paths, in_map) {
		if (!path->key.conflict)
			continue;
		path->key.conflict = false;
		event.path = (struct dsm_reservation_path){ .id = path->id,
							    .nexus = path->key.nexus };
		event.conflict = true;
		handle(map->reservation, &event);
	}
	if (!event.conflict)
		handle(map->reservation, &event);
}

void reservation_feed(struct reservation *reservation, struct dsm_reservation_event *event)
{
	reservation_catch_up(reservation->map); /* keeps the events in order */
	handle(reservation, event);
}

/* ---- configuration, creation and destruction ---- */

static bool is_wanted(const struct map *map)
{
	return reservation_wanted(map->manager, map->config, map->record);
}

/* Zeroes @out first, so that configurations can be compared with memcmp(). */
static void read_config(const struct reservation *reservation, struct dsm_reservation_config *out)
{
	const struct map *map = reservation->map;
	const struct config_reservation *config = &map->manager->setup.config->reservation;

	memset(out, 0, sizeof(*out));
	out->key = map->manager->node.key;
	if (out->key == 0) /* reservations are no longer configured: use the stored key */
		out->key = map->record->reservation.key;
	out->type = config->type;
	out->reserve = true;
	out->join = true;
	out->permanent = reservation_is_configured(map->manager, map->config, map->record) ||
			 map_record_is_arbiter(map->manager, map->record);
	out->aptpl = config->aptpl;
	out->abort = config->abort;
	out->check_interval_ms = config->check_interval_ms;
	out->checks_at_execution = map_has_quirk(map, DSM_QUIRK_CHECKS_AT_EXECUTION);
	out->hides_aptpl_keys = map_has_quirk(map, DSM_QUIRK_HIDES_APTPL_KEYS);
	out->inherits_keys = map_has_quirk(map, DSM_QUIRK_INHERITS_KEYS);
	out->shifts_keys = map_has_quirk(map, DSM_QUIRK_SHIFTS_KEYS);
	out->preempt_keeps_sender = map_has_quirk(map, DSM_QUIRK_PREEMPT_KEEPS_SENDER);
	out->access_by_name = map_has_quirk(map, DSM_QUIRK_ACCESS_BY_NAME);
	out->preempt_keeps_holder = map_has_quirk(map, DSM_QUIRK_PREEMPT_KEEPS_HOLDER);
	out->preempt_reports_clear = map_has_quirk(map, DSM_QUIRK_PREEMPT_REPORTS_CLEAR);
	out->command_timeout_ms = COMMAND_TIMEOUT_MS;
	out->boot_id = map->manager->node.boot_id;
	if (out->type == SCSI_PR_TYPE_NONE)
		out->type = dsm_lun_quirks(&map->lun)->type;
	dsm_cluster_fill_config(&map->manager->cluster->dsm, &reservation->lun->dsm, out);
	if (map->config->reservation != CONFIG_RESERVATION_SCSI2)
		return;
	/* Keys are registered only while a client holds the SCSI-2 reservation. */
	out->type = SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS;
	out->reserve = false;
	out->awaited = NULL;
	out->join = false;
	/* A reset by another node removes the key, and a member must then not register again. */
	if (out->membership == DSM_MEMBERSHIP_MEMBER || out->membership == DSM_MEMBERSHIP_UNKNOWN)
		out->membership = DSM_MEMBERSHIP_NONE;
}

void reservation_update_config(struct reservation *reservation)
{
	struct dsm_reservation_config config;

	read_config(reservation, &config);
	if (memcmp(&config, &reservation->config, sizeof(config)) == 0)
		return;
	memcpy(&reservation->config, &config, sizeof(config));
	reservation_feed(reservation,
			 &(struct dsm_reservation_event){ .kind = DSM_RESERVATION_CONFIG });
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct reservation *reservation = owner;

	reservation_feed(reservation,
			 &(struct dsm_reservation_event){ .kind = DSM_RESERVATION_TICK });
	return 0;
}

static void reservation_free(struct reservation *reservation)
{
	if (reservation->task)
		task_orphan(take(reservation->task));
	cluster_detach(reservation);
	reservation_abort_scsi2(reservation);
	sd_event_source_disable_unref(reservation->timer);
	free(reservation->keys);
	free(reservation->pr);
	free(reservation);
}

static struct reservation *reservation_new(struct map *map, bool leaving)
{
	const struct dsm_reservation_record *record = &map->record->reservation;
	const bool was_watched = map->protection.watch;
	struct reservation *reservation = memory_new(sizeof(*reservation));

	reservation->map = map;
	reservation->leaving = leaving;
	reservation->stored = *record;
	reservation->pr = memory_new(dsm_reservation_size());
	reservation->timer = timer_new(map->manager->setup.event, on_timer, reservation);
	cluster_attach(reservation);
	key_watch_stop(map);
	caller_key_free(map);
	read_config(reservation, &reservation->config);
	dsm_reservation_init(reservation->pr, &reservation->config, record,
			     manager_now_ms(map->manager));
	map->protection = (struct map_protection){
		.pr = reservation->pr,
		.leaving = leaving,
		.undecided = was_watched && !leaving,
	};
	return reservation;
}

/* ---- events for the state machine ---- */

uint32_t reservation_gateway(const struct nexus *nexus)
{
	/* The terminating NUL separates the name from the portal. */
	uint32_t hash = fnv32(FNV32_BASIS, nexus->target, strlen(nexus->target) + 1);

	if (nexus->kind == NEXUS_ISCSI)
		hash = fnv32(hash, nexus->portal, strlen(nexus->portal));
	return hash != 0 ? hash : 1;
}

static void fill_path(const struct path *path, struct dsm_reservation_path *out)
{
	const struct nexus *nexus = path->nexus;
	const struct dsm_port *port = &path->dsm.lun.port;

	*out = (struct dsm_reservation_path){
		.id = path->id,
		.nexus = nexus->number,
		.has_relative_port = port->has_relative,
		.relative_port = port->relative_id,
		.gateway = reservation_gateway(nexus),
		/* Later, a path of such a session may be returning after an outage. */
		.adopted = nexus->number == nexus->adoption.number &&
			   !path->map->reservation->settled,
		.has_port_group = port->has_group,
		.port_group = port->group_id,
	};
	if (!nexus->initiator.isid)
		return;
	out->initiator = nexus->initiator.name;
	memcpy(out->isid, nexus->initiator.isid->bytes, sizeof(out->isid));
}

/* A path is up if its WWID is verified on the current connection, even if it is not in service. */
static void sync_path(struct reservation *reservation, struct path *path)
{
	const bool up = path->dsm.verified && path->nexus->number != 0 &&
			path->nexus->number == path->dsm.nexus;
	const uint32_t nexus = up ? path->nexus->number : 0;
	struct dsm_reservation_event event = {
		.kind = up ? DSM_RESERVATION_PATH_UP : DSM_RESERVATION_PATH_DOWN,
		.path.id = path->id,
	};

	if (nexus == path->key.nexus)
		return;
	path->key = (struct path_key){ .nexus = nexus, .known = true };
	path->registered =
		reservation->leaving; /* otherwise update_path_access() enables it again */
	if (up)
		fill_path(path, &event.path);
	reservation_feed(reservation, &event);
}

static void unprotect(struct map *map)
{
	if (!map->reservation)
		return;
	map_end_protection(map);
	reservation_free(take(map->reservation));
	condition_clear(&map->origin, CONDITION_FOREIGN_KEY);
	condition_clear(&map->origin, CONDITION_FENCE_INCOMPLETE);
	condition_clear(&map->origin, CONDITION_NOT_RESERVED);
	condition_clear(&map->origin, CONDITION_PREEMPT_REMOVES_ALL);
	condition_clear(&map->origin, CONDITION_FENCE_UNRELIABLE);
}

static void sync_paths(struct reservation *reservation)
{
	struct path *path;

	list_for_each(path, &reservation->map->paths, in_map)
		sync_path(reservation, path);
}

static bool is_to_be_protected(const struct map *map)
{
	return is_wanted(map) && map->manager->node.key != 0;
}

bool reservation_is_left_over(const struct map *map)
{
	const struct dsm_reservation_record *record = &map->record->reservation;

	return !map->reservation && !is_to_be_protected(map) && record->key != 0 &&
	       (record->intent == DSM_RESERVATION_REGISTERED ||
		record->intent == DSM_RESERVATION_UNREGISTERED);
}

void reservation_create_for_leave(struct map *map)
{
	struct path *path;

	map->reservation = reservation_new(map, true);
	map->reservation->settled = true;
	list_for_each(path, &map->paths, in_map)
		path->registered = true;
	sync_paths(map->reservation);
	map_touch(map);
}

/* Paths that are down may still have a key, which must be unregistered when they return. */
static bool is_still_leaving(const struct map *map)
{
	const struct dsm_reservation_record *record = &map->record->reservation;

	return !is_to_be_protected(map) &&
	       (map->manager->cluster->dsm.slots != 0 ||
		(record->intent == DSM_RESERVATION_UNREGISTERED && record->key != 0));
}

void reservation_reconcile(struct map *map)
{
	reservation_catch_up(map);
	if (map->reservation && map->reservation->leaving) {
		if (is_still_leaving(map)) {
			sync_paths(map->reservation);
			return;
		}
		unprotect(map);
	}
	if (!is_to_be_protected(map)) {
		unprotect(map);
		key_watch_update(map);
		return;
	}
	map->record->disk_mode = STORE_DISK_CLUSTER;
	if (!map->reservation)
		map->reservation = reservation_new(map, false);
	cluster_update(map->reservation);
	reservation_update_config(map->reservation);
	sync_paths(map->reservation);
	reservation_update_conditions(map->reservation);
}

void map_destroy(struct map *map)
{
	key_watch_stop(map);
	unprotect(map);
	caller_key_free(map);
	map_free(map);
}
