/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Detects other programs that manage disks and were started after pathd. A worker thread checks for
 * them, and each conflict is reported as an event. It also finds the maps that hold swap space,
 * and notices a change of the wwids file.
 *
 * Such a program can suspend a map, or change its queueing, without any notification from the kernel.
 * Therefore all maps are reread during each check period, a fraction at a time.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "pathd/conflict.h"
#include "pathd/wwids-file.h"
#include "maps/identity/identity.h"
#include "maps/paths/paths.h"
#include "maps/records/records.h"
#include "sessions/sessions.h"
#include "util/memory.h"
#include "util/pool.h"
#include "util/timer.h"
#include "views/unadopted-maps.h"

#define CHECK_INTERVAL_MS 5000 /* our limit: interval between two batches of maps */
#define BATCHES 10             /* batches per conflict check: a full cycle takes under a minute */

/* Owned by the pool job, because reading process information can block the thread. */
struct check_job {
	struct pool_job job;
	manager_conflicts_fn check;
	bool coexist_with_multipathd;
	struct conflict_monitor *conflict_monitor; /* NULL: the monitor has been freed */
	struct fault found[MANAGER_CONFLICTS_MAX];
	struct system_maps swap;
	uint64_t wwids_changed_ns; /* 0: there is no wwids file */
};

struct conflict_monitor {
	struct manager *manager;
	sd_event_source *timer;
	struct check_job *check_job; /* in progress, or NULL */
	unsigned int ticks;
	uint32_t last_map_id; /* the last map of the previous batch */
	uint64_t wwids_changed_ns;
	struct fault found[MANAGER_CONFLICTS_MAX];
};

static void run(struct pool_job *job)
{
	struct check_job *check_job = container_of(job, struct check_job, job);
	struct stat wwids;

	check_job->check(check_job->coexist_with_multipathd, check_job->found);
	system_maps_add_swap("", &check_job->swap);
	if (stat(WWIDS_FILE_DIR "/" WWIDS_FILE_NAME, &wwids) == 0)
		check_job->wwids_changed_ns = (uint64_t)wwids.st_ctim.tv_sec * 1000000000 +
					      (uint64_t)wwids.st_ctim.tv_nsec;
}

static void apply_result(struct conflict_monitor *conflict_monitor,
			 const struct check_job *check_job)
{
	for (size_t i = 0; i < MANAGER_CONFLICTS_MAX; i++) {
		const struct fault *found = &check_job->found[i];

		/* Compare only the codes, because the text may contain a PID. */
		if (found->code < 0 && conflict_monitor->found[i].code == 0)
			named_event(conflict_monitor->manager, EVENT_CONFLICTING_SERVICE,
				    MANAGER_EVENT_WARNING, "daemon", "conflicts", "%s",
				    found->text);
		conflict_monitor->found[i] = *found;
	}
	no_path_set_swap(conflict_monitor->manager, &check_job->swap);
	if (conflict_monitor->wwids_changed_ns != check_job->wwids_changed_ns)
		wwids_file_read(conflict_monitor->manager);
	conflict_monitor->wwids_changed_ns = check_job->wwids_changed_ns;
}

static void on_done(struct pool_job *job)
{
	cleanup(freep) struct check_job *check_job = container_of(job, struct check_job, job);

	if (!check_job->conflict_monitor)
		return;
	check_job->conflict_monitor->check_job = NULL;
	if (!job->cancelled)
		apply_result(check_job->conflict_monitor, check_job);
}

static void check(struct conflict_monitor *conflict_monitor)
{
	const struct manager_setup *setup = &conflict_monitor->manager->setup;
	struct check_job *check_job;

	if (conflict_monitor->check_job)
		return;
	check_job = memory_new(sizeof(*check_job));
	check_job->job = (struct pool_job){ .run = run, .done = on_done, .queue = POOL_QUEUE_ANY };
	check_job->check = setup->check_conflicts;
	check_job->coexist_with_multipathd = setup->config->daemon.coexist_with_multipathd;
	check_job->conflict_monitor = conflict_monitor;
	conflict_monitor->check_job = check_job;
	pool_submit(setup->pool, &check_job->job);
}

/* Rereads the next batch of maps. The list is sorted by map ID. */
static void refresh_next_maps(struct conflict_monitor *conflict_monitor)
{
	struct manager *manager = conflict_monitor->manager;
	const uint32_t after = conflict_monitor->last_map_id;
	uint32_t last = 0;
	size_t left = list_count(&manager->maps->all) / BATCHES + 1;
	struct map *map;

	conflict_monitor->last_map_id = 0; /* start over next time, unless maps remain */
	list_for_each(map, &manager->maps->all, node) {
		if (map->id <= after || !map->published)
			continue;
		if (left-- == 0) {
			conflict_monitor->last_map_id = last;
			return;
		}
		manager->setup.plane_ops->host->map_refresh_clients(manager->plane, map->id);
		last = map->id;
	}
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct conflict_monitor *conflict_monitor = owner;

	refresh_next_maps(conflict_monitor);
	if (conflict_monitor->ticks++ % BATCHES == 0)
		check(conflict_monitor);
	timer_set_with_slack(conflict_monitor->timer,
			     manager_now_ms(conflict_monitor->manager) + CHECK_INTERVAL_MS,
			     CHECK_INTERVAL_MS / 10);
	return 0;
}

struct conflict_monitor *conflict_monitor_new(struct manager *manager)
{
	struct conflict_monitor *conflict_monitor;

	if (!manager->setup.check_conflicts || !plane_traits(manager)->has_block_devices)
		return NULL;
	conflict_monitor = memory_new(sizeof(*conflict_monitor));
	conflict_monitor->manager = manager;
	conflict_monitor->timer = timer_new(manager->setup.event, on_timer, conflict_monitor);
	timer_set(conflict_monitor->timer, 0);
	return conflict_monitor;
}

void conflict_monitor_free(struct conflict_monitor *conflict_monitor)
{
	if (!conflict_monitor)
		return;
	if (conflict_monitor->check_job)
		conflict_monitor->check_job->conflict_monitor = NULL;
	sd_event_source_disable_unref(conflict_monitor->timer);
	free(conflict_monitor);
}

struct unmanaged_maps {
	struct manager *manager;
	const char *first;
	size_t count;
};

/* A map that waits for its paths has its own problem instead. */
static void count_if_unmanaged(void *owner, const char *name, const char *identity)
{
	struct unmanaged_maps *maps = owner;
	const struct map_record *record = map_record_find_any(maps->manager, identity);

	if (!(record && (record->map || map_record_is_shown(maps->manager, record))) &&
	    maps->count++ == 0)
		maps->first = name;
}

static bool is_adopted_from_iscsid(struct nexus *nexus)
{
	const struct session *session = nexus_session(nexus);

	return session && nexus->number != 0 &&
	       iscsi_isid_is_open_iscsi(&session->identity.login_isid);
}

static bool is_path_of_iscsid(const struct nexus *nexus)
{
	const struct path *path;

	if (nexus_is_iscsid_session(nexus))
		list_for_each(path, &nexus->paths, node)
			if (path->map)
				return true;
	return false;
}

/* Reports a session that both daemons would reconnect, or one that neither would. */
static void visit_session_owners(struct manager *manager,
				 void (*visit)(void *owner, const char *text), void *owner)
{
	const struct nexus *adopted = NULL, *foreign = NULL;
	char text[FAULT_TEXT_MAX];
	struct nexus *nexus;
	int listens;

	list_for_each(nexus, &manager->maps->nexuses, node) {
		if (!adopted && is_adopted_from_iscsid(nexus))
			adopted = nexus;
		if (!foreign && is_path_of_iscsid(nexus))
			foreign = nexus;
	}
	if ((!adopted && !foreign) || !manager->setup.sysfs_root)
		return;
	listens = conflict_iscsid_listens(manager->setup.sysfs_root);
	if (listens > 0 && adopted)
		snprintf(text, sizeof(text),
			 "iscsid and pathd both claim session %u, which pathd has adopted from "
			 "iscsid; stop iscsid, or restart pathd to leave such sessions to iscsid",
			 adopted->id);
	else if (listens == 0 && foreign)
		snprintf(text, sizeof(text),
			 "iscsid is not running, so its sessions, such as session %u, cannot "
			 "reconnect; start iscsid, or run `pathctl import` to let pathd adopt them",
			 foreign->id);
	else
		return;
	visit(owner, text);
}

void manager_visit_conflicts(struct manager *manager, void (*visit)(void *owner, const char *text),
			     void *owner)
{
	struct unmanaged_maps maps = { .manager = manager };
	char text[FAULT_TEXT_MAX];

	if (!manager->life.conflict_monitor)
		return;
	for (size_t i = 0; i < MANAGER_CONFLICTS_MAX; i++)
		if (manager->life.conflict_monitor->found[i].code < 0)
			visit(owner, manager->life.conflict_monitor->found[i].text);
	visit_session_owners(manager, visit, owner);
	if (!manager->adoption.running && !manager->setup.config->daemon.coexist_with_multipathd)
		manager->setup.plane_ops->host->unpublished_maps(manager->plane, count_if_unmanaged,
								 &maps);
	if (maps.count == 0)
		return;
	snprintf(text, sizeof(text),
		 "pathd does not manage map %s%s, so failed paths may stay failed; run `pathctl "
		 "import` to adopt such maps, or remove them",
		 maps.first, maps.count > 1 ? " and other maps" : "");
	visit(owner, text);
}
