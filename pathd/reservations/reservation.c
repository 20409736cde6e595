/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Connects a map to its reservation state machine: passes it path events, and enables the paths
 * that it allows.
 */
#include "reservation.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "pathd/dsm-quirks.h"
#include "util/log.h"
#include "pathd/scsi-cdb.h"
#include "maps/task.h"
#include "util/timer.h"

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
	case DSM_RESERVATION_STATE_LEFT:
	case DSM_RESERVATION_STATE_JOINING:
	case DSM_RESERVATION_STATE_JOINED:
	case DSM_RESERVATION_STATE_LEAVING:
		break;
	}
	return MANAGER_EVENT_NOTICE;
}

/* Returns a suggested fix to append to the event text, or "". */
static const char *hint_for(const struct map *map, enum dsm_reservation_state state)
{
	if (state == DSM_RESERVATION_STATE_LOST && map->manager->setup.config->reservation.rejoin)
		return "; pathd will register again, unless this node was fenced or has fenced "
		       "another node";
	if (state == DSM_RESERVATION_STATE_FOREIGN)
		return "; to use the LUN anyway, set reservation = no in [map]";
	if (state == DSM_RESERVATION_STATE_LOST)
		return "; run `pathctl pr join` to register again, or set rejoin = yes in "
		       "[reservation] to do so automatically";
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

	text[0] = '\0';
	for (size_t i = 0; i < reservation->key_count && length < 60; i++) {
		reservation_key_describe(reservation->keys[i].key, own, owner_text,
					 sizeof(owner_text));
		length += (size_t)snprintf(text + length, 100 - length, "%s%s", before, owner_text);
		before = " or ";
	}
}

/* Logs a state change. JOINING and LEAVING are skipped, because the resulting state is logged. */
static void log_state(struct reservation *reservation)
{
	struct map *map = reservation->map;
	struct dsm_reservation_view view;
	char peers[100] = "";

	dsm_reservation_view(reservation->pr, &view);
	if (view.state == DSM_RESERVATION_STATE_JOINING ||
	    view.state == DSM_RESERVATION_STATE_LEAVING)
		return;
	if (view.state == DSM_RESERVATION_STATE_FENCED) {
		format_peers(reservation, view.record->key, peers);
		reservation_note_fenced(reservation, peers);
	} else if (view.state == DSM_RESERVATION_STATE_JOINED) {
		reservation_note_joined(reservation);
	}
	events_emit(map->manager->events,
		    &(struct event_subject){
			    .level = level_of(view.state),
			    .noun = "reservation",
			    .object = map->record->stored.name,
			    .from = dsm_reservation_state_name(reservation->logged_state),
			    .to = dsm_reservation_state_name(view.state),
		    },
		    "%s%s%s%s", view.reason, *peers ? " by " : "", peers,
		    hint_for(map, view.state));
	reservation->logged_state = view.state;
	if (view.state != DSM_RESERVATION_STATE_LOST)
		reservation->keys_lost_ms = 0;
	else if (reservation->keys_lost_ms == 0)
		reservation->keys_lost_ms = manager_now_ms(map->manager);
	reservation_recheck_returned(reservation);
	map_touch(map); /* a new map may have been waiting for the join */
	if (view.state != DSM_RESERVATION_STATE_UNKNOWN && !reservation->settled) {
		reservation->settled = true;
		manager_settle_soon(map->manager);
	}
}

/*
 * Enables or disables each path. Incrementing ->enable_seq makes the data plane clear earlier
 * failures.
 */
static void update_path_access(struct reservation *reservation)
{
	struct path *path;
	bool size_unknown = false, used = false;

	reservation->writes_allowed = reservation_allows_writes(reservation);
	list_for_each(path, &reservation->map->paths, in_map) {
		const bool allowed =
			reservation->leaving ||
			(reservation->writes_allowed &&
			 dsm_reservation_allows_io(reservation->pr, path->id, path->nexus->number));

		if (allowed && !path->registered) {
			path->enable_seq++;
			path->nexus->manager->paths_placed++;
			size_unknown |= !path_knows_size(path);
		}
		path->registered = allowed;
		used |= allowed;
	}
	reservation->unused_since_missing &= !used || reservation->reappeared_ms == 0;
	map_touch(reservation->map);
	if (size_unknown)
		map_reprobe_paths(reservation->map);
}

void reservation_update_paths(struct reservation *reservation)
{
	if (reservation->writes_allowed != reservation_allows_writes(reservation))
		update_path_access(reservation);
}

struct stored {
	struct manager *manager;
	uint32_t map_id;
};

static void on_stored(void *owner, int code, const struct fault *fault)
{
	cleanup(freep) struct stored *stored = owner;
	struct map *map = map_by_id(stored->manager, stored->map_id);
	struct dsm_reservation_event event = { .kind = DSM_RESERVATION_STORED, .error = code };

	if (code < 0)
		log_line(LOG_LEVEL_ERROR, "cannot store the reservation state: %s", fault->text);
	if (map && map->reservation)
		reservation_feed(map->reservation, &event);
}

static void store_record(struct reservation *reservation)
{
	struct map *map = reservation->map;
	struct store_change put = { .kind = STORE_PUT_RESERVATION };
	struct stored *stored = calloc(1, sizeof(*stored));
	struct dsm_reservation_view view;

	dsm_reservation_view(reservation->pr, &view);
	map->record->reservation = *view.record;
	if (reservation->leaving)
		map_touch(map);
	put.reservation.record = *view.record;
	memcpy(put.reservation.wwid, map->record->stored.wwid, sizeof(put.reservation.wwid));
	if (stored) {
		stored->manager = map->manager;
		stored->map_id = map->id;
		if (manager_store(map->manager, &put, 1, on_stored, stored, NULL) == 0)
			return;
		free(stored);
	}
	reservation_feed(reservation, &(struct dsm_reservation_event){
					      .kind = DSM_RESERVATION_STORED, .error = -ENOMEM });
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
	keys = calloc(read.count ? read.count : 1, sizeof(*keys));
	if (!keys)
		return;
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
	reservation->keys_ms = manager_now_ms(reservation->map->manager);
	reservation_note_keys(reservation);
	reservation_recheck_returned(reservation);
}

void reservation_feed(struct reservation *reservation, struct dsm_reservation_event *event)
{
	uint64_t wake_ms;
	uint32_t actions;

	event->now_ms = manager_now_ms(reservation->map->manager);
	actions = dsm_reservation_handle(reservation->pr, event);
	if (actions & DSM_RESERVATION_DO_SAVE_KEYS)
		cache_keys(reservation, event->data, event->data_length);
	if (actions & DSM_RESERVATION_DO_LOG)
		log_state(reservation);
	if (actions & DSM_RESERVATION_DO_UPDATE_IO)
		update_path_access(reservation);
	reservation_update_paths(reservation);
	if (dsm_reservation_wake(reservation->pr, &wake_ms))
		timer_set(reservation->timer, wake_ms);
	else
		timer_stop(reservation->timer);
	if (actions & DSM_RESERVATION_DO_SEND)
		reservation_execute(reservation);
	if (actions & DSM_RESERVATION_DO_STORE)
		store_record(reservation);
	if (actions & DSM_RESERVATION_DO_DONE)
		reservation_on_done(reservation);
	else
		reservation_advance_fence(reservation);
	reservation_retry_fence(reservation);
	reservation_update_paths(reservation);
}

/* ---- configuration, creation and destruction ---- */

/*
 * System maps are excluded: a key is stored before use, which would deadlock if the map held the
 * database.
 */
bool reservation_wanted(const struct manager *manager, const struct config_map *config,
			const struct map_record *record)
{
	return manager->setup.config->reservation.use &&
	       config->reservation != CONFIG_RESERVATION_NO &&
	       !map_record_is_system(manager, record);
}

static bool is_wanted(const struct map *map)
{
	return reservation_wanted(map->manager, map->config, map->record);
}

/*
 * A LUN that has lost all keys no longer shows which nodes were fenced. If this node was, its other
 * LUNs show that, so wait one check interval until all of them have been reread.
 */
static bool may_rejoin(const struct map *map)
{
	const struct config_reservation *config = &map->manager->setup.config->reservation;
	const struct reservation *reservation = map->reservation;
	const struct map_record *record;

	if (!config->rejoin || !reservation || reservation->keys_lost_ms == 0 ||
	    manager_now_ms(map->manager) < reservation->keys_lost_ms + config->check_interval_ms)
		return false;
	list_for_each(record, &map->manager->map_records, node)
		if (record->reservation.intent == DSM_RESERVATION_FENCED)
			return false;
	return true;
}

/* Zeroes @out first, so that configurations can be compared with memcmp(). */
static void read_config(const struct map *map, struct dsm_reservation_config *out)
{
	const struct config_reservation *config = &map->manager->setup.config->reservation;
	const struct dsm_quirks *quirks = dsm_quirks(&map->lun.identity, map->lun.product.vendor);

	memset(out, 0, sizeof(*out));
	out->key = map->manager->node.key;
	if (out->key == 0) /* reservations are no longer configured: use the stored key */
		out->key = map->record->reservation.key;
	out->type = config->type;
	out->reserve = config->reserve;
	out->join = config->join;
	out->rejoin = may_rejoin(map);
	out->aptpl = config->aptpl;
	out->abort = config->abort;
	out->check_interval_ms = config->check_interval_ms;
	out->checks_at_execution = quirks->checks_at_execution;
	out->hides_aptpl_keys = quirks->hides_aptpl_keys;
	out->preempt_keeps_sender = quirks->preempt_keeps_sender;
	out->command_timeout_ms = config->command_timeout_ms;
	out->boot_id = map->manager->node.boot_id;
	if (out->type == SCSI_PR_TYPE_NONE)
		out->type = quirks->type;
	if (map->config->reservation != CONFIG_RESERVATION_SCSI2)
		return;
	/* Keys are registered only while a client holds the SCSI-2 reservation. */
	out->type = SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS;
	out->reserve = false;
	out->join = false;
	out->rejoin = false;
}

static void update_config(struct reservation *reservation)
{
	struct dsm_reservation_config config;

	read_config(reservation->map, &config);
	if (memcmp(&config, &reservation->config, sizeof(config)) == 0)
		return;
	memcpy(&reservation->config, &config, sizeof(config));
	reservation_feed(reservation,
			 &(struct dsm_reservation_event){ .kind = DSM_RESERVATION_CONFIG });
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct reservation *reservation = owner;

	if (!reservation->leaving)
		update_config(reservation);
	reservation_feed(reservation,
			 &(struct dsm_reservation_event){ .kind = DSM_RESERVATION_TICK });
	return 0;
}

void reservation_free(struct reservation *reservation)
{
	if (!reservation)
		return;
	if (reservation->task)
		task_orphan(take(reservation->task));
	reservation_abort_requests(reservation);
	reservation_abort_scsi2(reservation);
	sd_event_source_disable_unref(reservation->timer);
	free(reservation->keys);
	free(reservation->pr);
	free(reservation);
}

static struct reservation *reservation_new(struct map *map)
{
	const struct dsm_reservation_record *record = &map->record->reservation;
	struct reservation *reservation = calloc(1, sizeof(*reservation));

	if (!reservation)
		return NULL;
	reservation->map = map;
	reservation->pr = calloc(1, dsm_reservation_size());
	if (!reservation->pr || timer_new(map->manager->setup.event, on_timer, reservation,
					  &reservation->timer, NULL) < 0) {
		reservation_free(reservation);
		return NULL;
	}
	read_config(map, &reservation->config);
	/*
	 * A LUN that the previous daemon was using in this boot has not been missing, but is being
	 * adopted.
	 */
	reservation->is_optional = map_record_is_optional(map->manager, map->record);
	reservation->unused_since_missing = reservation->is_optional &&
					    (!map->manager->adoption.running ||
					     strcmp(record->boot_id, map->manager->node.boot_id) !=
						     0);
	dsm_reservation_init(reservation->pr, &reservation->config,
			     record->intent == DSM_RESERVATION_NEW ? NULL : record,
			     manager_now_ms(map->manager));
	return reservation;
}

/* ---- events for the state machine ---- */

static void fill_path(const struct path *path, struct dsm_reservation_path *out)
{
	const struct nexus *nexus = path->nexus;
	const struct dsm_port *port = &path->dsm.lun.port;

	*out = (struct dsm_reservation_path){
		.id = path->id,
		.nexus = nexus->number,
		.has_relative_port = port->has_relative,
		.relative_port = port->relative_id,
		.has_port_group = port->has_group,
		.port_group = port->group_id,
	};
	if (!nexus->isid)
		return;
	out->initiator = nexus->initiator;
	memcpy(out->isid, nexus->isid->bytes, sizeof(out->isid));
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

	if (nexus == path->reserved_nexus)
		return;
	path->reserved_nexus = nexus;
	path->registered =
		reservation->leaving; /* otherwise update_path_access() enables it again */
	if (up)
		fill_path(path, &event.path);
	reservation_feed(reservation, &event);
}

void reservation_remove_path(struct path *path)
{
	struct dsm_reservation_event event = {
		.kind = DSM_RESERVATION_PATH_GONE,
		.path.id = path->id,
	};

	path->registered = false;
	if (path->map->reservation && !path->nexus->manager->closing)
		reservation_feed(path->map->reservation, &event);
	path->reserved_nexus = 0;
}

static void unprotect(struct map *map)
{
	struct path *path;

	reservation_free(take(map->reservation));
	list_for_each(path, &map->paths, in_map) {
		path->registered = false;
		path->reserved_nexus = 0;
	}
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

	map->reservation = reservation_new(map);
	if (!map->reservation)
		return;
	map->reservation->leaving = true;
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
	       (map->reservation->run ||
		(record->intent == DSM_RESERVATION_UNREGISTERED && record->key != 0));
}

void reservation_reconcile(struct map *map)
{
	if (map->reservation && map->reservation->leaving) {
		if (is_still_leaving(map)) {
			sync_paths(map->reservation);
			return;
		}
		unprotect(map);
	}
	if (!is_to_be_protected(map)) {
		if (map->reservation)
			unprotect(map);
		return;
	}
	if (!map->reservation)
		map->reservation = reservation_new(map);
	if (!map->reservation)
		return;
	update_config(map->reservation);
	reservation_track_missing(map->reservation);
	sync_paths(map->reservation);
	if (map->in_service == 0) /* a fence need not wait for this LUN any longer */
		reservation_advance_fence(map->reservation);
}

void reservation_on_rule(struct path *path, uint32_t nexus_number, const struct dsm_rule *rule)
{
	struct dsm_reservation_event event = {
		.kind = DSM_RESERVATION_SUSPECT,
		.path = { .id = path->id, .nexus = nexus_number },
		/* A conflict on a path check does not show that reads and writes would conflict. */
		.conflict = rule->status == SCSI_RESERVATION_CONFLICT &&
			    rule->commands != DSM_COMMAND_PROBE,
		.preempted = rule->action == DSM_ACTION_PREEMPT_UA,
	};

	if (path->map && path->map->reservation)
		reservation_feed(path->map->reservation, &event);
}

void reservation_suspect(struct map *map)
{
	if (map->reservation)
		reservation_feed(map->reservation, &(struct dsm_reservation_event){
							   .kind = DSM_RESERVATION_SUSPECT });
}
