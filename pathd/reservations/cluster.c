/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Connects the reservations of all maps to the coordinator in dsm-cluster.h. Its actions run from a
 * timer, never from within another event of a state machine.
 */
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "maps/identity/identity.h"
#include "maps/luns/luns.h"
#include "maps/paths/paths.h"
#include "maps/records/records.h"
#include "reservation.h"
#include "util/log.h"
#include "util/memory.h"
#include "util/run-state.h"
#include "util/timer.h"

/* ---- LUNs ---- */

static bool is_optional_wwid(const struct manager *manager, const struct map_record *record,
			     const char *wwid)
{
	return config_optional_for_fence(manager->setup.config, wwid) &&
	       map_record_has_cluster_wwid(manager, record, wwid);
}

bool map_record_is_optional(const struct manager *manager, const struct map_record *record)
{
	if (is_optional_wwid(manager, record, record->stored.wwid) ||
	    is_optional_wwid(manager, record, map_record_original_wwid(record)))
		return true;
	for (size_t i = 0; i < record->target_count; i++)
		if (!config_optional_for_fence(manager->setup.config,
					       record->targets[i].target_name))
			return false;
	return record->target_count > 0;
}

static bool is_arbiter(const struct cluster *cluster, const struct map_record *record)
{
	return *cluster->arbiter &&
	       map_record_has_cluster_wwid(cluster->manager, record, cluster->arbiter);
}

/* The other nodes' keys do not undo a retirement. */
static bool was_plain(const struct manager *manager, const struct map_record *record)
{
	return record->disk_mode != STORE_DISK_RETIRED &&
	       notes_have_map(manager, record, NOTE_WAS_PLAIN);
}

static bool has_session(const struct manager *manager, const struct map_record *record)
{
	const struct nexus *nexus;

	list_for_each(nexus, &manager->maps->nexuses, node)
		if (nexus_should_provide_path(nexus, record))
			return true;
	return false;
}

bool map_record_is_gone(const struct manager *manager, const struct map_record *record)
{
	const struct nexus *nexus;

	if (record->map && record->map->members.count > 0)
		return false;
	list_for_each(nexus, &manager->maps->nexuses, node)
		if (nexus_should_provide_path(nexus, record) &&
		    (nexus->number == 0 || nexus->state == MANAGER_SESSION_PROBING))
			return false;
	return has_session(manager, record) && !map_record_is_awaited(manager, record);
}

bool cluster_expects(const struct manager *manager, const struct map_record *record)
{
	const enum dsm_reservation_intent intent = record->reservation.intent;

	return !record->map && record->disk_mode == STORE_DISK_CLUSTER &&
	       (intent == DSM_RESERVATION_REGISTERED || intent == DSM_RESERVATION_FENCED ||
		intent == DSM_RESERVATION_LOST) &&
	       !map_record_excluded(record) && !map_record_is_detached(manager, record) &&
	       has_session(manager, record);
}

/* Returns the entry for a LUN that has no reservation, or NULL if memory allocation fails. */
static struct cluster_lun *get_lun(struct cluster *cluster, const struct map_record *record)
{
	struct cluster_lun *lun;

	if (cluster->dsm.slots != 0) /* otherwise all entries have a reservation */
		list_for_each(lun, &cluster->dsm.luns, dsm.node)
			if (!lun->reservation && strcmp(lun->wwid, record->stored.wwid) == 0)
				return lun;
	lun = memory_new(sizeof(*lun));
	memcpy(lun->wwid, record->stored.wwid, sizeof(lun->wwid));
	lun->dsm.optional = map_record_is_optional(cluster->manager, record);
	lun->dsm.was_plain = was_plain(cluster->manager, record);
	dsm_cluster_add(&cluster->dsm, &lun->dsm);
	return lun;
}

static void free_lun(struct cluster *cluster, struct cluster_lun *lun)
{
	dsm_cluster_remove(&cluster->dsm, &lun->dsm);
	if (lun->unmapped)
		unmapped_lun_release(lun->unmapped);
	free(lun);
}

static bool is_plain(const struct map_record *record)
{
	return record && record->map && record->map->protection.watch;
}

/* Frees the entries without a reservation that no fence needs any more. */
static void prune_other_luns(struct cluster *cluster)
{
	struct cluster_lun *lun, *after;

	list_for_each_safe(lun, after, &cluster->dsm.luns, dsm.node) {
		const struct map_record *record;

		if (lun->reservation || (lun->unmapped && cluster->dsm.slots != 0))
			continue;
		record = map_record_find(cluster->manager, lun->wwid);
		if (!record || cluster->dsm.slots == 0 ||
		    (lun->dsm.queued == 0 && !is_plain(record) &&
		     !cluster_expects(cluster->manager, record)))
			free_lun(cluster, lun);
	}
}

void cluster_add_other_luns(struct cluster *cluster)
{
	const struct map_record *record;

	prune_other_luns(cluster);
	list_for_each(record, &cluster->manager->maps->records, node)
		if ((is_plain(record) || cluster_expects(cluster->manager, record)) &&
		    !is_arbiter(cluster, record))
			get_lun(cluster, record);
	unmapped_luns_add(cluster);
}

void cluster_attach(struct reservation *reservation)
{
	reservation->lun = get_lun(reservation->map->manager->cluster, reservation->map->record);
	reservation->lun->reservation = reservation;
	reservation->lun->dsm.pr = reservation->pr;
	reservation->lun->dsm.leaving = reservation->leaving;
	cluster_update(reservation);
}

void cluster_detach(struct reservation *reservation)
{
	struct cluster *cluster = reservation->map->manager->cluster;

	if (!reservation->lun)
		return;
	free_lun(cluster, take(reservation->lun));
	cluster_wake(cluster, NULL);
}

void cluster_update(struct reservation *reservation)
{
	const struct map *map = reservation->map;
	struct cluster *cluster = map->manager->cluster;
	struct dsm_cluster_lun *lun = &reservation->lun->dsm;

	lun->reachable = map->in_service > 0;
	lun->scsi2 = reservation_is_scsi2(reservation);
	lun->was_plain = was_plain(map->manager, map->record);
	lun->users_accepted = notes_have_map(map->manager, map->record, NOTE_USERS_ACCEPTED);
	lun->optional = map_record_is_optional(map->manager, map->record);
	if (is_arbiter(cluster, map->record) && !reservation->leaving && !lun->scsi2)
		dsm_cluster_set_arbiter(&cluster->dsm, lun);
	else if (cluster->dsm.arbiter == lun)
		dsm_cluster_set_arbiter(&cluster->dsm, NULL);
	cluster_wake(cluster, reservation->lun);
}

/* ---- actions ---- */

/* A session that has been scanned and does not present the LUN is no gateway of it. */
static size_t find_absent_gateways(const struct map *map,
				   uint32_t gateways[DSM_RESERVATION_GATEWAYS_MAX])
{
	const struct nexus *nexus;
	const struct path *path;
	size_t count = 0;

	list_for_each(nexus, &map->manager->maps->nexuses, node)
		if (nexus->presence.state != NEXUS_KNOWN && nexus->expected &&
		    count < DSM_RESERVATION_GATEWAYS_MAX &&
		    nexus_should_provide_path(nexus, map->record))
			gateways[count++] = reservation_gateway(nexus);
	list_for_each(path, &map->paths, in_map)
		if (path->key.nexus == 0 && count < DSM_RESERVATION_GATEWAYS_MAX)
			gateways[count++] = reservation_gateway(path->nexus);
	return count;
}

static void feed(struct reservation *reservation, const struct dsm_reservation_event *from)
{
	uint32_t gateways[DSM_RESERVATION_GATEWAYS_MAX];
	struct dsm_reservation_event event = *from;

	if (event.kind == DSM_RESERVATION_REQUEST) {
		reservation->keys_before_valid = false;
		event.absent_gateways = gateways;
		event.absent_gateway_count = find_absent_gateways(reservation->map, gateways);
	}
	reservation_feed(reservation, &event);
}

static void store_roster(struct cluster *cluster)
{
	struct store_roster stored = { .roster = cluster->dsm.roster };

	snprintf(stored.arbiter, sizeof(stored.arbiter), "%.*s", (int)sizeof(stored.arbiter) - 1,
		 cluster->arbiter);
	cluster_store_roster(cluster->manager, &stored);
}

static void broadcast(struct cluster *cluster, const struct dsm_reservation_event *event)
{
	struct map_record *record;

	list_for_each(record, &cluster->manager->maps->records, node) {
		if (record->map && record->map->reservation)
			feed(record->map->reservation, event);
		else if (dsm_reservation_update_record(&record->reservation, event->kind))
			disk_store(cluster->manager, record, NULL);
	}
}

static void on_plain_lun(struct cluster *cluster, const struct dsm_cluster_action *action)
{
	const struct map_record *record = map_record_find(cluster->manager,
							  cluster_lun_of(action->lun)->wwid);

	if (cluster_lun_of(action->lun)->unmapped)
		unmapped_lun_read(cluster_lun_of(action->lun)->unmapped);
	if (!is_plain(record))
		return;
	if (action->kind == DSM_CLUSTER_READ_KEYS)
		key_watch_read_now(record->map);
	else
		disk_declare_for_fence(record->map);
}

static void execute(struct cluster *cluster, const struct dsm_cluster_action *action)
{
	switch (action->kind) {
	case DSM_CLUSTER_FEED:
		feed(cluster_lun_of(action->lun)->reservation, &action->event);
		break;
	case DSM_CLUSTER_CONFIGURE:
		reservation_update_config(cluster_lun_of(action->lun)->reservation);
		break;
	case DSM_CLUSTER_STORE:
		store_roster(cluster);
		break;
	case DSM_CLUSTER_FIND_USER:
		if (action->command)
			cluster_find_leaving_user(cluster, cluster_lun_of(action->lun),
						  action->command->phase_ms);
		else
			cluster_find_old_user(cluster_lun_of(action->lun));
		break;
	case DSM_CLUSTER_READ_KEYS:
	case DSM_CLUSTER_DECLARE:
		on_plain_lun(cluster, action);
		break;
	case DSM_CLUSTER_BROADCAST:
		broadcast(cluster, &action->event);
		break;
	case DSM_CLUSTER_RESULT:
	case DSM_CLUSTER_REFUSED:
	case DSM_CLUSTER_SKIPPED:
	case DSM_CLUSTER_MISSING:
		reservation_report(cluster->manager, action);
		if (action->kind ==
		    DSM_CLUSTER_RESULT) /* the request may have read the full status */
			reservation_update_conditions(cluster_lun_of(action->lun)->reservation);
		break;
	case DSM_CLUSTER_REPORT:
		reservation_update_conditions(cluster_lun_of(action->lun)->reservation);
		break;
	case DSM_CLUSTER_DONE:
		reservation_complete(cluster->manager, action->command);
		prune_other_luns(cluster);
		break;
	}
}

/* Only running commands use these inputs. */
static void update_other_luns(struct cluster *cluster)
{
	struct cluster_lun *lun;

	list_for_each(lun, &cluster->dsm.luns, dsm.node) {
		const struct map_record *record =
			lun->dsm.reachable ? NULL : map_record_find(cluster->manager, lun->wwid);
		const bool absent = record && map_record_is_gone(cluster->manager, record);

		if (is_plain(record))
			key_watch_describe(record->map, &lun->dsm.plain);
		if (absent != lun->dsm.absent || (is_plain(record) && lun->dsm.queued != 0))
			dsm_cluster_touch(&cluster->dsm, &lun->dsm);
		lun->dsm.absent = absent;
		lun->dsm.seen_nodes = absent ? record->reservation.seen_nodes : 0;
	}
}

static void save_reboot(const struct cluster *cluster)
{
	const char digit[] = { (char)('0' + cluster->dsm.reboot), '\0' };

	run_state_set(cluster->manager->setup.run_state, run_key("reboot"),
		      cluster->dsm.reboot != DSM_REBOOT_NONE ? digit : NULL);
}

static void restore_reboot(struct cluster *cluster)
{
	const char *text = run_state_get(cluster->manager->setup.run_state, run_key("reboot"));

	if (text)
		dsm_cluster_require_reboot(&cluster->dsm, MIN_OF(strtoul(text, NULL, 10),
								 (unsigned long)DSM_REBOOT_FENCED));
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct cluster *cluster = owner;
	struct dsm_cluster_action action;
	uint64_t wake_ms;

	if (cluster->dsm.slots != 0)
		update_other_luns(cluster);
	while (dsm_cluster_next(&cluster->dsm, manager_now_ms(cluster->manager), &action))
		execute(cluster, &action);
	save_reboot(cluster);
	wake_ms = cluster_update_conditions(cluster);
	wake_ms = MIN_OF(wake_ms, cluster->dsm.wake_ms);
	if (wake_ms == UINT64_MAX)
		timer_stop(cluster->timer);
	else
		timer_set(cluster->timer, wake_ms);
	return 0;
}

void cluster_wake(struct cluster *cluster, struct cluster_lun *lun)
{
	if (lun)
		dsm_cluster_touch(&cluster->dsm, &lun->dsm);
	timer_set(cluster->timer, 0);
}

/* ---- creation and configuration ---- */

static const char *configured_arbiter(const struct manager *manager)
{
	return reservations_enabled(manager) ? node_arbiter(manager) : "";
}

static void set_arbiter(struct cluster *cluster, const struct dsm_roster *roster)
{
	struct manager *manager = cluster->manager;
	const struct dsm_reservation_record *stored = NULL;
	const struct map_record *record;
	struct cluster_lun *lun;

	strcpy(cluster->arbiter, configured_arbiter(manager));
	list_for_each(record, &manager->maps->records, node)
		if (is_arbiter(cluster, record))
			stored = &record->reservation;
	dsm_cluster_configure(&cluster->dsm, *cluster->arbiter, roster, stored,
			      manager_now_ms(manager));
	list_for_each(lun, &cluster->dsm.luns, dsm.node)
		if (lun->reservation)
			cluster_update(lun->reservation);
	cluster_wake(cluster, NULL);
}

void reservations_set_corosync_nodes(struct manager *manager, const struct dsm_node_list *nodes,
				     const char *names)
{
	manager->cluster->corosync_nodes = *nodes;
	strcpy(manager->cluster->corosync_names, names);
	reservations_configure(manager);
}

void reservations_configure(struct manager *manager)
{
	const struct cluster_lun *lun;
	struct dsm_node_list nodes;

	cluster_read_nodes(manager, &nodes);
	dsm_cluster_set_nodes(&manager->cluster->dsm, &nodes);
	if (strcmp(manager->cluster->arbiter, configured_arbiter(manager)) != 0)
		set_arbiter(manager->cluster, NULL);
	list_for_each(lun, &manager->cluster->dsm.luns, dsm.node)
		if (lun->reservation)
			reservation_update_conditions(lun->reservation);
}

void reservations_open(struct manager *manager, const struct store_image *image)
{
	struct cluster *cluster = memory_new(sizeof(*cluster));
	struct store_roster stored = image->roster_count > 0 ? image->rosters[0]
							     : (struct store_roster){ 0 };

	manager->cluster = cluster;
	cluster->manager = manager;
	list_init(&cluster->unmapped_luns);
	dsm_cluster_init(&cluster->dsm, manager->node.boot_id);
	restore_reboot(cluster);
	cluster->timer = timer_new(manager->setup.event, on_timer, cluster);
	cluster_store_open(cluster, &stored);
	if (*stored.arbiter && strcmp(stored.arbiter, configured_arbiter(manager)) == 0)
		set_arbiter(cluster, &stored.roster);
	reservations_configure(manager);
}

void reservations_close(struct manager *manager)
{
	struct cluster *cluster = take(manager->cluster);

	if (!cluster)
		return;
	while (!list_empty(&cluster->dsm.luns))
		free_lun(cluster, list_first(&cluster->dsm.luns, struct cluster_lun, dsm.node));
	for (size_t i = 0; i < DSM_CLUSTER_COMMANDS_MAX; i++)
		if (cluster->dsm.slots >> i & 1)
			reservation_complete(manager, cluster->dsm.commands[i]);
	unmapped_luns_prune(cluster, true);
	sd_event_source_disable_unref(cluster->timer);
	cluster_store_close(cluster);
	free(cluster);
}
