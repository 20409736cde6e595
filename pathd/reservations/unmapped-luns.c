/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reads the keys of plain disks and other unclaimed LUNs, only during a fence or its check. Another
 * node may have more paths to such a LUN, and use it as a cluster disk.
 */
#include <stdlib.h>

#include "base/cleanup.h"

#include "pathd/scsi-cdb.h"

#include "maps/identity/identity.h"
#include "maps/paths/paths.h"
#include "maps/paths/task.h"
#include "maps/records/records.h"
#include "reservation.h"
#include "util/memory.h"

#define RETRY_MS 50 /* our limit: delay after a failed read */

/** One path without a map. It outlives a fence only to remember that it has shown keys. */
struct unmapped_lun {
	struct list node; /* in cluster->unmapped_luns */
	struct cluster *cluster;
	uint32_t nexus_id, path_id;
	uint64_t number;
	struct dsm_plain_lun seen;
	struct cluster_lun *entry; /* NULL: no request is running */
	struct task *task;         /* the outstanding READ KEYS, or NULL */
	uint64_t requested_ms;
	sd_event_source *timer;
};

static struct path *path_of(const struct unmapped_lun *lun)
{
	struct nexus *nexus = nexus_by_id(lun->cluster->manager, lun->nexus_id);
	struct path *path = nexus ? path_at(nexus, lun->number) : NULL;

	return path && path->id == lun->path_id ? path : NULL;
}

/* ---- reading the keys ---- */

struct dsm_node_list reservation_peers_in(const uint8_t *data, uint32_t count, uint64_t own)
{
	struct dsm_node_list nodes = { 0 };

	for (uint32_t i = 0; i < count; i++) {
		const uint64_t key = scsi_pr_key_at(data, i);

		if (reservation_key_owner(key, own) == RESERVATION_KEY_PEER &&
		    !dsm_node_list_has(&nodes, reservation_key_node(key)))
			dsm_node_list_add(&nodes, reservation_key_node(key));
	}
	return nodes;
}

static void retry(const struct unmapped_lun *lun)
{
	const uint64_t at_ms = manager_now_ms(lun->cluster->manager) + RETRY_MS;

	if (at_ms < lun->requested_ms + DSM_CLUSTER_READ_MS)
		timer_set(lun->timer, at_ms);
}

static void on_keys(struct unmapped_lun *lun, const uint8_t *data, uint32_t count)
{
	lun->seen.read_ms = lun->requested_ms;
	lun->seen.nodes = reservation_peers_in(data, count, lun->cluster->manager->node.key);
	lun->entry->dsm.plain = lun->seen;
	dsm_cluster_touch(&lun->cluster->dsm, &lun->entry->dsm);
	timer_set(lun->cluster->timer, 0);
}

static void on_response(struct task *task, const struct plane_result *result)
{
	struct unmapped_lun *lun = task->owner;
	struct dsm_outcome outcome;
	struct scsi_pr_keys keys;

	task_read_outcome(result, &outcome);
	if (outcome.transport == DSM_TRANSPORT_DELIVERED && outcome.status == SCSI_GOOD &&
	    scsi_pr_keys_decode(task->buffer->data, result->transferred, &keys) == 0)
		on_keys(lun, task->buffer->data, keys.count);
	else if (outcome.sense.valid && outcome.sense.key == SCSI_KEY_ILLEGAL_REQUEST &&
		 lun->seen.nodes.count == 0)
		on_keys(lun, NULL, 0);
	else
		retry(lun);
	task_free(take(lun->task));
}

static const struct task_ops read_ops = {
	.purpose = "search for cluster keys",
	.data_bytes = SCSI_PR_IN_MAX,
	.step = on_response,
};

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct unmapped_lun *lun = owner;
	const struct path *path = path_of(lun);
	uint8_t cdb[SCSI_CDB_SIZE];
	const uint8_t length = (uint8_t)scsi_cdb_pr_in(cdb, SCSI_PR_READ_KEYS, SCSI_PR_IN_MAX);

	if (!path || !path_allows(path, PATH_HOLDS_COMMAND)) {
		retry(lun);
		return 0;
	}
	lun->task = task_new(path->nexus, &read_ops);
	lun->task->owner = lun;
	task_execute(lun->task, path->lun, cdb, length, SCSI_PR_IN_MAX, task_timeout_ms(lun->task));
	return 0;
}

static void stop_reading(struct unmapped_lun *lun)
{
	if (lun->task)
		task_orphan(take(lun->task));
	timer_stop(lun->timer);
}

void unmapped_lun_read(struct unmapped_lun *lun)
{
	stop_reading(lun); /* an outstanding response could predate the fence */
	lun->requested_ms = manager_now_ms(lun->cluster->manager);
	timer_set(lun->timer, 0);
}

/* ---- the coordinator's entries ---- */

/* The LUN may have a map through another transport, which the fence then covers. */
static bool is_unmapped(const struct path *path)
{
	const struct map_record *record;

	if ((path->membership != PATH_UNMANAGED && path->membership != PATH_RELEASED) ||
	    config_transport_is_local(path->nexus->transport))
		return false;
	record = map_record_for(path->nexus->manager, path);
	return !record || !record->map;
}

static struct unmapped_lun *get_lun(struct cluster *cluster, const struct path *path)
{
	struct unmapped_lun *lun;

	list_for_each(lun, &cluster->unmapped_luns, node)
		if (lun->path_id == path->id)
			return lun;
	lun = memory_new(sizeof(*lun));
	*lun = (struct unmapped_lun){
		.cluster = cluster,
		.nexus_id = path->nexus->id,
		.path_id = path->id,
		.number = path->lun,
		.seen.mode = DSM_PLAIN_NO_MAP,
		.timer = timer_new(cluster->manager->setup.event, on_timer, lun),
	};
	list_append(&cluster->unmapped_luns, &lun->node);
	return lun;
}

static void add_entry(struct unmapped_lun *lun, const struct path *path)
{
	const struct config *config = lun->cluster->manager->setup.config;
	const char *wwid = path->dsm.lun.identity.wwid;

	if (lun->entry)
		return;
	lun->entry = memory_new(sizeof(*lun->entry));
	lun->entry->unmapped = lun;
	lun->entry->dsm.plain = lun->seen;
	lun->entry->dsm.optional = config_optional_for_fence(config, wwid) ||
				   config_optional_for_fence(config, path->nexus->target);
	snprintf(lun->entry->wwid, sizeof(lun->entry->wwid), "disk %.100s", wwid);
	dsm_cluster_add(&lun->cluster->dsm, &lun->entry->dsm);
}

void unmapped_luns_add(struct cluster *cluster)
{
	const struct nexus *nexus;
	const struct path *path;

	unmapped_luns_prune(cluster, false);
	list_for_each(nexus, &cluster->manager->maps->nexuses, node)
		list_for_each(path, &nexus->paths, node)
			if (is_unmapped(path))
				add_entry(get_lun(cluster, path), path);
}

void unmapped_lun_release(struct unmapped_lun *lun)
{
	stop_reading(lun);
	lun->entry = NULL;
	lun->seen.read_ms = 0;
}

void unmapped_luns_prune(struct cluster *cluster, bool all)
{
	struct unmapped_lun *lun, *after;

	list_for_each_safe(lun, after, &cluster->unmapped_luns, node) {
		if (!all && (lun->entry || path_of(lun)))
			continue;
		sd_event_source_disable_unref(lun->timer);
		list_remove(&lun->node);
		free(lun);
	}
}
