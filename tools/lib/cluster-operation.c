/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Selects the LUNs for a sequence of cluster.h, and runs its steps on them. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "pathd/cause.h"
#include "pathd/reservation-key.h"

#include "cluster-lun.h"

#define OTHER_MAPS_MS 5000 /* our limit: a fence does not wait for arrays that it may not need */

/* ---- the selection ---- */

/* An imported WWID can differ between the nodes, unlike the one that the LUN reports. */
static bool has_wwid(const struct cluster_map *map, const char *wwid)
{
	return strcmp(map->wwid, wwid) == 0 || strcmp(map->lun_id, wwid) == 0;
}

/* Returns the map with that WWID, or else one with that name, or NULL. */
static const struct cluster_map *find_shared(const struct cluster_node *node, const char *wwid)
{
	const struct cluster_map *named = NULL;

	for (size_t i = 0; i < node->map_count; i++) {
		if (has_wwid(&node->maps[i], wwid))
			return &node->maps[i];
		if (!node->maps[i].is_missing && strcmp(node->maps[i].name, wwid) == 0)
			named = &node->maps[i];
	}
	return named;
}

static bool lacks_map(const struct cluster_call *call, const struct cluster_node *node)
{
	for (size_t i = 0; i < node->map_count; i++)
		if (node->maps[i].is_missing)
			return true;
	for (size_t i = 0; i < call->shared_count; i++)
		if (!find_shared(node, call->shared[i]))
			return true;
	return false;
}

/* After a boot or a restart of the daemon, the maps appear one by one. */
static int list_maps(struct operation *operation, struct cluster_node *out)
{
	const struct cluster_call *call = operation->call;
	const int64_t since_ms = cluster_now_ms();

	do {
		free(take(out->maps));
		if (cluster_daemon_list(call->socket, call->only_map, operation_left_ms(operation),
					out, operation->fault) < 0)
			return operation->fault->code;
	} while (call->map_count == 0 && lacks_map(call, out) &&
		 operation_wait_to_retry(operation, since_ms));
	return 0;
}

static bool select_by_name(struct operation *operation, const char *name)
{
	for_each_lun(lun, operation) {
		if (strcmp(lun->map.name, name) == 0) {
			lun->is_selected = true;
			return true;
		}
	}
	return false;
}

static int select_named_map(struct operation *operation, const char *name)
{
	struct lun named = { .operation = operation };

	if (select_by_name(operation, name))
		return 0;
	snprintf(named.map.name, sizeof(named.map.name), "%s", name);
	/* The daemon resolves aliases and WWIDs. */
	if (lun_refresh(&named) < 0 && !named.map.is_missing)
		return operation->fault->code;
	if (select_by_name(operation, named.map.name))
		return 0;
	return fault_set_cause(operation->fault, CAUSE_MAP_NOT_FOUND, -ENOENT, "map %s not found",
			       name);
}

/* The cluster manager's list is the same on all nodes, unlike their own lists of cluster disks. */
static int select_shared(struct operation *operation, const struct cluster_node *node,
			 const char *wwid)
{
	const struct cluster_map *map = find_shared(node, wwid);
	struct lun *lun;

	if (!map)
		return fault_set(operation->fault, -ENODATA,
				 "the shared LUN %.128s is missing on this node; restore its paths, "
				 "log in, attach it, or correct luns=",
				 wwid);
	if (!has_wwid(map, wwid))
		return fault_set(operation->fault, -EINVAL,
				 "luns= has the name %.64s, which can be another LUN on another "
				 "node; use the WWID, here %.128s",
				 wwid, map->wwid);
	lun = &operation->luns[map - node->maps];
	lun->is_selected = true;
	lun->is_omitted = false;
	return 0;
}

static int compare_lun_ids(const void *a, const void *b)
{
	return strcmp(((const struct cluster_map *)a)->lun_id,
		      ((const struct cluster_map *)b)->lun_id);
}

static int add_luns(struct operation *operation, struct cluster_node *node)
{
	operation->luns = calloc(node->map_count + 1, sizeof(*operation->luns));
	if (!operation->luns)
		return fault_set(operation->fault, -ENOMEM, "cannot list the maps: out of memory");
	operation->lun_count = node->map_count;
	qsort(node->maps, node->map_count, sizeof(*node->maps), compare_lun_ids);
	for (size_t i = 0; i < node->map_count; i++) {
		struct lun *lun = &operation->luns[i];
		const bool is_cluster_disk = node->maps[i].state != DSM_DISK_OFF ||
					     node->maps[i].is_missing;

		lun->operation = operation;
		lun->map = node->maps[i];
		lun->is_selected = is_cluster_disk && operation->call->map_count == 0;
		lun->is_omitted = lun->is_selected && operation->call->shared_count > 0;
	}
	return 0;
}

static void node_free(struct cluster_node *node)
{
	free(node->maps);
}

static int select_luns(struct operation *operation)
{
	cleanup(node_free) struct cluster_node node = { 0 };
	const struct cluster_call *call = operation->call;
	struct fault *fault = operation->fault;

	if (list_maps(operation, &node) < 0 || add_luns(operation, &node) < 0)
		return fault->code;
	if (node.key == 0)
		return fault_set_cause(fault, CAUSE_CLUSTER_NOT_SET, -EOPNOTSUPP,
				       "this node has no reservation key, because its cluster ID or "
				       "node ID is not set");
	operation->own_key = node.key;
	operation->must_reboot = node.must_reboot;
	operation->host_id = node.host_id;
	operation->nodes = call->nodes ? *call->nodes : node.nodes;
	for (size_t i = 0; i < call->map_count; i++)
		if (select_named_map(operation, call->maps[i]) < 0)
			return fault->code;
	for (size_t i = 0; i < call->shared_count; i++)
		if (select_shared(operation, &node, call->shared[i]) < 0)
			return fault->code;
	return 0;
}

/* ---- the operation ---- */

static struct operation operation_of(const struct cluster_call *call, struct fault *fault)
{
	return (struct operation){ .call = call,
				   .fault = fault,
				   .deadline_ms = cluster_now_ms() + call->timeout_ms };
}

int operation_start(struct operation *out, const struct cluster_call *call, struct fault *fault)
{
	*out = operation_of(call, fault);
	return select_luns(out);
}

/* Otherwise a second call could register on the strength of a read from before a fence. */
int operation_start_alone(struct operation *out, const struct cluster_call *call,
			  struct fault *fault)
{
	const int64_t since_ms = cluster_now_ms();

	*out = operation_of(call, fault);
	do
		out->lock = cluster_daemon_lock(call->socket, fault);
	while (out->lock == -EBUSY && operation_wait_to_retry(out, since_ms));
	if (out->lock < 0)
		return out->lock;
	out->has_lock = true;
	return select_luns(out);
}

void operation_free(struct operation *operation)
{
	if (operation->has_lock)
		cluster_daemon_unlock(operation->lock);
	free(take(operation->luns));
}

int operation_check_not_fenced(struct operation *operation)
{
	return operation->must_reboot
		       ? fault_set(operation->fault, -EKEYREVOKED, "%s", DSM_DISK_REBOOT_REASON)
		       : 0;
}

int operation_check_listed(struct operation *operation)
{
	const uint16_t node = reservation_key_node(operation->own_key);

	if (operation->host_id != 0 && operation->host_id != node)
		return fault_set_cause(
			operation->fault, CAUSE_CLUSTER_NOT_SET, -EOPNOTSUPP,
			"this node has the ID %u, but its node list has its host name "
			"under the ID %u, so a fence would miss it; correct one of them",
			node, operation->host_id);
	if (operation->nodes.count == 0 || dsm_node_list_has(&operation->nodes, node))
		return 0;
	return fault_set_cause(operation->fault, CAUSE_CLUSTER_NOT_SET, -EOPNOTSUPP,
			       "this node's ID %u is not in its node list, so a fence would miss it",
			       node);
}

static int run_step(struct lun *lun, lun_step step)
{
	return step(lun) < 0 ? fault_prefix(lun->operation->fault, "map %s", lun->map.name) : 0;
}

int operation_run(struct operation *operation, lun_step step)
{
	bool has_run = false;

	for_each_lun(lun, operation) {
		if (lun->is_selected && run_step(lun, step) < 0)
			return operation->fault->code;
		has_run |= lun->is_selected;
	}
	return has_run ? 0
		       : fault_set(
				 operation->fault, -ENOENT,
				 "this node has no cluster disk; run `pathctl pr join MAP` for each "
				 "shared LUN");
}

static bool read_other_map(struct lun *lun, int64_t end_ms)
{
	for (size_t i = 0; i < lun->map.session_count && cluster_now_ms() < end_ms; i++)
		if (lun_read_keys_on(lun, lun->map.sessions[i],
				     (int)(end_ms - cluster_now_ms() + 1)))
			return true;
	return false;
}

int operation_run_on_other_maps(struct operation *operation, lun_step step)
{
	const int64_t end_ms = cluster_now_ms() + OTHER_MAPS_MS;

	for_each_lun(lun, operation) {
		const bool is_other = !lun->is_selected && lun->map.state == DSM_DISK_OFF &&
				      lun->map.mode != CLUSTER_MODE_SCSI2;

		if (is_other && read_other_map(lun, end_ms) && run_step(lun, step) < 0)
			return operation->fault->code;
	}
	return 0;
}
