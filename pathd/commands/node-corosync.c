/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Gets the cluster ID, the node ID and the node list from corosync. corosync may start long after
 * pathd and may hang, so a worker thread polls it, and the last IDs are kept in the state
 * database.
 */
#include <errno.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "internal.h"
#include "reservations/reservations.h"
#include "util/log.h"
#include "util/memory.h"
#include "util/pool.h"
#include "util/timer.h"

#define FIRST_INTERVAL_MS 10000 /* poll interval until corosync first responds */
#define POLL_INTERVAL_MS 60000

/* Owned by the pool job, because a thread may still be blocked in it when the manager is freed. */
struct query {
	struct pool_job job;
	manager_ids_fn read_ids;
	void (*read_nodes)(struct dsm_node_list *out, char *names);
	struct dsm_node_list nodes;
	char names[NODE_NAMES_SIZE];
	struct corosync_watch *watch; /* NULL: the result is no longer needed */
	uint64_t cluster_id;
	uint16_t node_id;
	struct fault fault; /* code 0: both IDs are valid */
};

struct corosync_watch {
	struct manager *manager;
	sd_event_source *timer;
	struct query *query;     /* in progress, or NULL */
	struct command *command; /* makes corosync the source of the IDs; or NULL */
	bool queried;
	int logged_error; /* the error that was logged last; 0: none */
};

static void run(struct pool_job *job)
{
	struct query *query = container_of(job, struct query, job);

	query->read_ids(&query->cluster_id, &query->node_id, &query->fault);
	if (query->read_nodes)
		query->read_nodes(&query->nodes, query->names);
}

static void store_ids(struct manager *manager, const struct query *query)
{
	struct store_node node = manager->node_settings.planned;
	uint64_t cluster_id = query->cluster_id;

	/* corosync can get a new name or UUID, but the other nodes keep their keys. */
	if (manager->node.ids.cluster_id != 0 && cluster_check_new_ids(manager, NULL) < 0)
		cluster_id = manager->node.ids.cluster_id;
	if (node.cluster_id == cluster_id && node.node_id == query->node_id)
		return;
	node.cluster_id = cluster_id;
	node.node_id = query->node_id;
	node_store(manager, &node, NULL);
}

static void on_adopted(void *command, const struct fault *fault)
{
	if (fault)
		command_fail(command, fault);
	command_release(command);
}

/* Stores the source together with its IDs, so that no join can use the previous ones. */
static void adopt_ids(struct manager *manager, const struct query *query, struct command *command)
{
	struct store_node node = manager->node_settings.planned;
	struct fault fault = { 0 };

	if (query->fault.code < 0) {
		fault_set_cause(&fault, CAUSE_CLUSTER_NOT_SET, -EOPNOTSUPP,
				"cannot read the IDs: %s", query->fault.text);
		on_adopted(command, &fault);
		return;
	}
	node.ids_from_corosync = true;
	node.cluster_id = query->cluster_id;
	node.node_id = query->node_id;
	*node.nodes = '\0';
	node_store(manager, &node, &(struct manager_reply){ .done = on_adopted, .owner = command });
}

static bool is_wanted(const struct manager *manager)
{
	return manager->setup.config->reservation.ids_from == CONFIG_IDS_COROSYNC ||
	       manager->node_settings.planned.ids_from_corosync;
}

static void handle_result(struct corosync_watch *watch, const struct query *query)
{
	const struct fault *fault = &query->fault;

	if (query->nodes.count > 0)
		reservations_set_corosync_nodes(watch->manager, &query->nodes, query->names);
	if (watch->command)
		adopt_ids(watch->manager, query, take(watch->command));
	if (!is_wanted(watch->manager))
		return;
	if (fault->code == 0)
		store_ids(watch->manager, query);
	else if (fault->code != watch->logged_error)
		log_line(LOG_LEVEL_WARNING,
			 "cannot update the cluster and node IDs for reservation keys: %s",
			 fault->text);
	watch->logged_error = fault->code;
	watch->queried |= fault->code != -EAGAIN;
	timer_set(watch->timer, manager_now_ms(watch->manager) +
					(watch->queried ? POLL_INTERVAL_MS : FIRST_INTERVAL_MS));
}

static void on_done(struct pool_job *job)
{
	cleanup(freep) struct query *query = container_of(job, struct query, job);

	if (!query->watch)
		return;
	query->watch->query = NULL;
	if (!job->cancelled)
		handle_result(query->watch, query);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct corosync_watch *watch = owner;
	struct query *query = memory_new(sizeof(*query));

	query->job = (struct pool_job){ .run = run, .done = on_done, .queue = POOL_QUEUE_ANY };
	query->read_ids = watch->manager->setup.read_cluster_ids;
	query->read_nodes = watch->manager->setup.read_cluster_nodes;
	query->watch = watch;
	watch->query = query;
	pool_submit(watch->manager->setup.pool, &query->job);
	return 0;
}

struct corosync_watch *corosync_watch_new(struct manager *manager)
{
	struct corosync_watch *watch = memory_new(sizeof(*watch));

	watch->manager = manager;
	watch->timer = timer_new(manager->setup.event, on_timer, watch);
	if (is_wanted(manager))
		timer_set(watch->timer, 0);
	return watch;
}

void corosync_watch_adopt(struct corosync_watch *watch, struct command *command)
{
	watch->command = command;
	if (!watch->query)
		timer_set(watch->timer, 0);
}

bool corosync_watch_is_adopting(const struct corosync_watch *watch)
{
	return watch->command;
}

void corosync_watch_free(struct corosync_watch *watch)
{
	if (!watch)
		return;
	if (watch->query)
		watch->query->watch = NULL;
	sd_event_source_disable_unref(watch->timer);
	free(watch);
}
