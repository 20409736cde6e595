/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Opens, closes and reconfigures the manager, and runs the work that is deferred to the end of each
 * event loop iteration.
 */
#include "manager.h"

#include <errno.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "connect/ipsec.h"
#include "connect/isns-sockets.h"
#include "commands/internal.h"
#include "core/removed.h"
#include "util/time-slice.h"
#include "util/timer.h"

/* ---- end of an event loop iteration ---- */

/* Passes completed path probes and settled nexuses from maps/ to sessions/. */
static void notify_sessions(struct manager *manager)
{
	while (!list_empty(&manager->probed_paths)) {
		struct path *path = list_first(&manager->probed_paths, struct path, probed);

		list_remove(&path->probed);
		write_drain_on_path_probed(path);
	}
	while (!list_empty(&manager->settled_nexuses)) {
		struct nexus *nexus = list_first(&manager->settled_nexuses, struct nexus, settled);

		list_remove(&nexus->settled);
		if (nexus_session(nexus))
			session_on_settled(nexus_session(nexus));
	}
}

static int on_settle(sd_event_source *source, int fd, uint32_t events, void *owner)
{
	struct manager *manager = owner;

	notify_sessions(manager);
	lun_revalidate_run(manager);
	map_settle_check(manager);
	for (struct map *map; (map = maps_next_touched(manager));) {
		write_drains_reconcile_map(map);
		if (time_slice_expired(manager->setup.event))
			return sd_event_source_set_enabled(source, SD_EVENT_ONESHOT);
	}
	lun_deletions_run(manager); /* no table refers to them any more */
	adoption_check(manager);
	/*
	 * A client expects the maps to exist when its login completes, so delay replies while new
	 * maps wait for their records or for more paths.
	 */
	commands_flush(manager,
		       manager->records_pending == 0 && list_empty(&manager->map_settle.maps));
	for (enum portal_batch batch;
	     (batch = portal_results_apply_batch(manager)) != PORTAL_BATCH_NONE;) {
		/* After a command's discovery, the issuer of the command starts the logins. */
		if (batch == PORTAL_BATCH_BACKGROUND_DONE)
			reconcile_add_logins(manager, NULL);
		if (time_slice_expired(manager->setup.event))
			return sd_event_source_set_enabled(source, SD_EVENT_ONESHOT);
	}
	return 0;
}

static int on_trim(sd_event_source *source, uint64_t usec, void *owner)
{
	struct manager *manager = owner;

	manager->inits_since_trim = 0;
	malloc_trim(0);
	return 0;
}

static int on_backup_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct manager *manager = owner;

	store_backup(manager->setup.store);
	return 0;
}

/* ---- setup and teardown ---- */

static void init_lists(struct manager *manager)
{
	list_init(&manager->commands);
	list_init(&manager->portals);
	list_init(&manager->portal_results);
	list_init(&manager->removed);
	list_init(&manager->discoveries);
	list_init(&manager->pings);
	list_init(&manager->ipsec_portals);
	list_init(&manager->isns_runs);
	list_init(&manager->targets);
	list_init(&manager->login_records);
	list_init(&manager->login_changes);
	list_init(&manager->nexuses);
	list_init(&manager->absent_nexuses);
	list_init(&manager->sessions);
	list_init(&manager->probed_paths);
	list_init(&manager->settled_nexuses);
	list_init(&manager->maps);
	list_init(&manager->dirty_maps);
	list_init(&manager->awaited_maps);
	list_init(&manager->map_settle.maps);
	list_init(&manager->conditions);
	list_init(&manager->map_records);
	list_init(&manager->boot_maps);
	list_init(&manager->lun_records);
	list_init(&manager->lun_attaches);
	list_init(&manager->lun_detaches);
	list_init(&manager->lun_removals);
	list_init(&manager->lun_deletions);
	list_init(&manager->logouts);
	list_init(&manager->config_steps);
	list_init(&manager->write_drains);
	list_init(&manager->tasks);
	list_init(&manager->scsi_passthroughs);
	known_hosts_init(&manager->hosts);
	hash_init(&manager->targets_by_name);
	hash_init(&manager->shared_options);
	hash_init(&manager->maps_by_id);
	hash_init(&manager->maps_by_lun);
	hash_init(&manager->waiting_by_lun);
	hash_init(&manager->records_by_wwid);
	hash_init(&manager->records_by_name);
	hash_init(&manager->records_by_alias);
	hash_init(&manager->records_by_reported_wwid);
	hash_init(&manager->boot_maps_by_wwid);
	hash_init(&manager->lun_records_by_lun);
}

static void read_config(struct manager *manager)
{
	const struct config *config = manager->setup.config;

	manager->admission->limit = config->session.login_concurrency;
	manager->admission->target_limit = config->session.max_logins_per_target;
	path_config_from(&config->map, &manager->path_config);
}

static int open_plane(struct manager *manager, struct fault *fault)
{
	const struct config_daemon *daemon = &manager->setup.config->daemon;
	const struct config_nbd *options = &manager->setup.config->nbd;
	const struct plane_nbd nbd = {
		.socket_mode = options->socket_mode,
		.structured_replies = options->structured_replies,
		.multi_conn = options->multi_conn,
		.max_clients = options->max_clients,
		.memory_mib = options->memory_mib,
		.handshake_timeout_ms = options->handshake_timeout_ms,
	};
	const struct plane_config config = {
		.event = manager->setup.event,
		.run_dir = daemon->run_dir,
		.busy_poll_us = daemon->busy_poll_us,
		.coexist_with_multipathd = daemon->coexist_with_multipathd,
		.all_transports = config_claims_non_iscsi(manager->setup.config),
		.nbd = &nbd,
		.events = &manager_plane_events,
		.owner = manager,
	};

	return manager->setup.plane_ops->open(&config, &manager->plane, fault);
}

int manager_set_socket_group(struct manager *manager, uint32_t gid, struct fault *fault)
{
	return manager->setup.plane_ops->set_socket_group(manager->plane, gid, fault);
}

static void load_session_numbers(struct manager *manager, const struct store_image *image)
{
	for (size_t i = 0; i < image->session_number_count; i++)
		isids_renumber(manager->isids, &image->session_numbers[i]);
	for (size_t i = 0; i < image->isid_count; i++)
		nexus_reserve_id(manager, isids_number(manager->isids, image->isids[i].target_name,
						       image->isids[i].slot));
}

static int load(struct manager *manager, struct fault *fault)
{
	struct store_image image = { 0 };
	struct portal *portal;
	int code = store_load(manager->setup.store, &image, fault);

	if (code < 0)
		return code;
	manager->next_login_id = store_next_login_id(manager->setup.store);
	manager->isids = isids_new(image.node.host_random, image.isids, image.isid_count);
	if (!manager->isids)
		code = fault_set(fault, -ENOMEM, "cannot load the stored ISIDs: out of memory");
	if (code == 0) {
		load_session_numbers(manager, &image);
		code = node_load(manager, &image, fault);
	}
	if (code == 0)
		code = node_settings_load(manager, &image, fault);
	if (code == 0)
		code = ipsec_load(manager, &image, fault);
	if (code == 0)
		code = portals_load(manager, &image, fault);
	if (code == 0)
		code = targets_load(manager, &image, fault);
	if (code == 0)
		code = map_records_load(manager, &image, fault);
	if (code == 0)
		code = lun_records_load(manager, &image, fault);
	map_records_link_config(manager);
	if (code == 0)
		code = reservations_open(manager, &image, fault);
	if (code == 0)
		code = boot_maps_load(manager, fault);
	if (code == 0)
		code = logins_load(manager, &image, fault);
	if (code == 0) {
		targets_load_spellings(manager, &image);
		targets_load_portal_sets(manager, &image);
		crash_recovery_start(manager, &image);
		adoption_begin(manager);
		code = logins_start(manager, &image, fault);
	}
	manager->node.previous_target_secret.length = 0;
	store_image_free(&image);
	if (code < 0)
		return code;
	manager_schedule_backup(manager);
	ipsec_drop_plain(manager);
	list_for_each(portal, &manager->portals, node)
		portal_discover(portal, NULL);
	reconcile_at_startup(manager);
	return 0;
}

static void identify_node(const struct event_origin *origin, struct origin_name *name)
{
	name->noun = "node";
	name->object = origin->manager->node.name;
}

int manager_open(const struct manager_setup *setup, struct manager **out, struct fault *fault)
{
	struct manager *manager = calloc(1, sizeof(*manager));
	int code;

	if (!manager)
		return fault_set(fault, -ENOMEM, "cannot start the manager: out of memory");
	manager->setup = *setup;
	manager->node.origin = (struct event_origin){ .manager = manager,
						      .identify = identify_node };
	manager->started_us = wall_clock_us();
	init_lists(manager);
	manager->admission = admission_new();
	manager->events = events_new();
	manager->by_id = calloc(PLANE_SESSIONS_MAX, sizeof(struct nexus *));
	if (!manager->admission || !manager->events || !manager->by_id) {
		manager_close(manager);
		return fault_set(fault, -ENOMEM, "cannot start the manager: out of memory");
	}
	read_config(manager);
	code = loop_add_work(setup->event, &manager->settle, on_settle, manager);
	if (code < 0)
		fault_set(fault, code, "cannot add an event source: %s", strerror(-code));
	if (code >= 0)
		code = timer_new(setup->event, on_trim, manager, &manager->trim_timer, fault);
	if (code == 0)
		code = timer_new(setup->event, on_backup_timer, manager, &manager->backup_timer,
				 fault);
	if (code == 0)
		code = open_plane(manager, fault);
	if (code == 0)
		code = load(manager, fault);
	if (code == 0)
		code = conflict_monitor_new(manager, &manager->conflict_monitor, fault);
	if (code < 0) {
		manager_close(manager);
		return code;
	}
	*out = manager;
	return 0;
}

static void free_nexus(struct nexus *nexus)
{
	switch (nexus->kind) {
	case NEXUS_ISCSI:
		session_free(container_of(nexus, struct session, nexus));
		break;
	case NEXUS_SCSI:
		scsi_port_free(container_of(nexus, struct scsi_port, nexus));
		break;
	}
}

static void free_objects(struct manager *manager)
{
	while (!list_empty(&manager->nexuses))
		free_nexus(list_first(&manager->nexuses, struct nexus, node));
	while (!list_empty(&manager->maps))
		map_destroy(list_first(&manager->maps, struct map, node));
	while (!list_empty(&manager->portals))
		portal_free(list_first(&manager->portals, struct portal, node));
	isns_runs_cancel(&manager->isns_runs);
	while (!list_empty(&manager->login_records))
		login_record_free(list_first(&manager->login_records, struct login_record, node));
	while (!list_empty(&manager->targets))
		target_free(list_first(&manager->targets, struct target, node));
	map_records_free(manager);
	lun_records_free(manager);
	hash_clear(&manager->targets_by_name);
	hash_clear(&manager->shared_options);
	hash_clear(&manager->maps_by_id);
	hash_clear(&manager->maps_by_lun);
	hash_clear(&manager->waiting_by_lun);
}

static void cancel_logins(struct manager *manager)
{
	struct session *session;

	write_drains_free(manager);
	discovery_oneshots_free(manager);
	pings_free(manager);
	list_for_each(session, &manager->sessions, node) {
		portal_checks_stop(session->target);
		session_cancel_login(session);
	}
}

void manager_close(struct manager *manager)
{
	if (!manager)
		return;
	manager->closing = true;
	if (manager->events && manager->plane)
		crash_recovery_shutdown(manager);
	if (manager->events)
		cancel_logins(manager); /* before the data plane closes: some logins use it */
	if (manager->plane)
		manager->setup.plane_ops->close(manager->plane);
	if (manager->events)
		free_objects(manager);
	reservations_close(manager);
	ipsec_free(manager);
	adoption_free(manager);
	boot_maps_free(manager);
	conflict_monitor_free(manager->conflict_monitor);
	lun_deletions_free(manager);
	lun_attaches_free(manager);
	lun_detaches_free(manager);
	logouts_free(manager);
	tasks_free(manager);
	scsi_passthroughs_free(manager);
	commands_free(manager);
	reconcile_free_steps(manager);
	removed_free(manager);
	conditions_free(&manager->node.origin);
	sd_event_source_disable_unref(manager->settle);
	sd_event_source_disable_unref(manager->trim_timer);
	sd_event_source_disable_unref(manager->backup_timer);
	sd_event_source_disable_unref(manager->map_settle.timer);
	sd_event_source_disable_unref(manager->devices_timer);
	isids_free(manager->isids);
	known_hosts_clear(&manager->hosts);
	events_free(manager->events);
	node_settings_free(manager);
	node_free(manager);
	free(manager->admission);
	free(manager->by_id);
	free(manager);
}

void manager_reconfigure(struct manager *manager, const struct config *config)
{
	struct session *session;
	struct map *map;

	manager->setup.config = config;
	read_config(manager);
	map_records_link_config(manager);
	node_reload_secrets(manager);
	node_ids_read(manager);
	reservations_configure(manager);
	list_for_each(session, &manager->sessions, node) {
		session_apply_timers(session);
		if (session->nexus.number != 0)
			lun_revalidate_arm_poll(&session->nexus);
	}
	list_for_each(map, &manager->maps, node) {
		map_read_config(map);
		no_path_restart_timeout(map);
		map_touch(map);
	}
	map_place_again(manager);
}
