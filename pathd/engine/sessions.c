/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The main loop's side of sessions: each operation becomes a message to the I/O thread. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "host/interface.h"

#include "engine.h"
#include "io.h"
#include "link.h"
#include "map.h"

/** A session operation for the I/O thread. It has no reply. */
struct operation {
	struct message message;
	uint32_t session_id;
	uint32_t nexus;
	bool one_lun;
	uint64_t lun; /* valid if ->one_lun, and for run_barrier() */
	bool barrier_outstanding;
	uint32_t drain_ms;
	struct plane_session_timers timers;
	struct fault fault; /* for run_carrier_loss() */
};

static void discard_operation(struct message *message)
{
	free(container_of(message, struct operation, message));
}

static void post_operation(struct plane *plane, const struct operation *operation,
			   void (*run)(void *context, struct message *message))
{
	struct operation *copy = engine_alloc_message(sizeof(*copy));

	*copy = *operation;
	copy->message = (struct message){ .run = run, .discard = discard_operation };
	mailbox_post(&plane->worker.mailbox, &copy->message);
}

static struct session_entry *entry_of(struct plane *plane, uint32_t session_id)
{
	if (!plane->sessions[session_id])
		plane->sessions[session_id] = calloc(1, sizeof(struct session_entry));
	return plane->sessions[session_id];
}

static void run_attach(void *context, struct message *message)
{
	link_start(context, container_of(message, struct link, message));
}

static void discard_link(struct message *message)
{
	link_free(container_of(message, struct link, message));
}

int engine_session_attach(struct plane *plane, const struct plane_session_config *config,
			  const struct iscsi_negotiated *negotiated, int fd, struct fault *fault)
{
	struct session_entry *entry;
	struct link *link;
	int result;

	result = link_new(config, negotiated, fd, &link, fault);
	if (result < 0)
		return result;
	entry = entry_of(plane, config->session_id);
	if (!entry || entry->attached) {
		link_free(link);
		return entry ? fault_set(fault, -EBUSY,
					 "cannot start session %u: it is already running",
					 config->session_id)
			     : fault_set(fault, -ENOMEM, "cannot start the session: out of memory");
	}
	entry->attached = true;
	entry->interface = interface_index_of(fd);
	link->counters = &entry->counters;
	link->message = (struct message){ .run = run_attach, .discard = discard_link };
	mailbox_post(&plane->worker.mailbox, &link->message);
	return 0;
}

void engine_session_release(struct plane *plane, uint32_t session_id)
{
	/* The I/O thread writes the counters until it has reported the session as down. */
	if (plane->sessions[session_id] && !plane->sessions[session_id]->attached)
		free(take(plane->sessions[session_id]));
}

static void run_retime(void *context, struct message *message)
{
	struct operation *operation = container_of(message, struct operation, message);
	struct worker *worker = context;
	struct link *link = worker->links[operation->session_id];

	if (link)
		link_retime(worker, link, &operation->timers);
	free(operation);
}

void engine_session_retime(struct plane *plane, uint32_t session_id,
			   const struct plane_session_timers *timers)
{
	const struct operation operation = { .session_id = session_id, .timers = *timers };

	post_operation(plane, &operation, run_retime);
}

static void run_logout(void *context, struct message *message)
{
	struct operation *operation = container_of(message, struct operation, message);
	struct worker *worker = context;
	struct link *link = worker->links[operation->session_id];

	if (link)
		link_logout(worker, link, operation->drain_ms);
	free(operation);
}

void engine_session_logout(struct plane *plane, uint32_t session_id, uint32_t drain_ms)
{
	const struct operation operation = { .session_id = session_id, .drain_ms = drain_ms };

	post_operation(plane, &operation, run_logout);
}

static void run_carrier_loss(void *context, struct message *message)
{
	struct operation *operation = container_of(message, struct operation, message);
	struct worker *worker = context;
	struct link *link = worker->links[operation->session_id];

	if (link)
		link_down(worker, link, PLANE_DOWN_RESET, &operation->fault);
	free(operation);
}

void engine_on_carrier_loss(struct link_monitor *monitor, unsigned int interface,
			    const struct fault *fault)
{
	struct plane *plane = container_of(monitor, struct plane, link_monitor);
	struct operation operation = { .fault = *fault };

	if (plane->halted)
		return;
	for (; operation.session_id < PLANE_SESSIONS_MAX; operation.session_id++) {
		const struct session_entry *entry = plane->sessions[operation.session_id];

		if (entry && entry->attached && entry->interface == interface)
			post_operation(plane, &operation, run_carrier_loss);
	}
}

static void run_drop(void *context, struct message *message)
{
	struct operation *operation = container_of(message, struct operation, message);
	struct worker *worker = context;
	struct link *link = worker->links[operation->session_id];
	struct fault fault = { 0 };

	if (link) {
		fault_set(&fault, -ECONNABORTED, "the connection was closed by pathd");
		link_down(worker, link, PLANE_DOWN_DROPPED, &fault);
	}
	free(operation);
}

void engine_session_drop(struct plane *plane, uint32_t session_id)
{
	const struct operation operation = { .session_id = session_id };

	post_operation(plane, &operation, run_drop);
}

static void run_revalidate(void *context, struct message *message)
{
	struct operation *operation = container_of(message, struct operation, message);
	struct worker *worker = context;
	struct link *link = worker->links[operation->session_id];

	if (link)
		link_revalidate(worker, link);
	free(operation);
}

void engine_session_revalidate(struct plane *plane, uint32_t session_id)
{
	const struct operation operation = { .session_id = session_id };

	post_operation(plane, &operation, run_revalidate);
}

static void run_drained(void *context, struct message *message)
{
	struct operation *operation = container_of(message, struct operation, message);
	struct worker *worker = context;
	struct link *link = worker->links[operation->session_id];
	struct engine_map *map;

	if (link && !operation->one_lun)
		link->barrier_timeout_ms = 0;
	list_for_each(map, &worker->maps, node)
		order_drained(worker, map, operation->session_id, operation->nexus,
			      operation->one_lun ? &operation->lun : NULL);
	free(operation);
}

void engine_session_drained(struct plane *plane, uint32_t session_id, uint32_t nexus,
			    const uint64_t *lun)
{
	const struct operation operation = {
		.session_id = session_id,
		.nexus = nexus,
		.one_lun = lun,
		.lun = lun ? *lun : 0,
	};

	post_operation(plane, &operation, run_drained);
}

static void run_barrier(void *context, struct message *message)
{
	struct operation *operation = container_of(message, struct operation, message);
	struct worker *worker = context;
	struct engine_map *map;

	list_for_each(map, &worker->maps, node)
		order_barrier(worker, map, operation->session_id, operation->lun,
			      operation->barrier_outstanding);
	free(operation);
}

void engine_session_barrier(struct plane *plane, uint32_t session_id, uint64_t lun, bool out)
{
	const struct operation operation = {
		.session_id = session_id,
		.lun = lun,
		.barrier_outstanding = out,
	};

	post_operation(plane, &operation, run_barrier);
}

size_t engine_session_unacked_luns(struct plane *plane, uint32_t session_id, uint64_t *luns,
				   size_t max)
{
	const struct session_entry *entry = plane->sessions[session_id];
	size_t known;

	if (!entry)
		return 0;
	known = MIN_OF(entry->unacked.count, ARRAY_SIZE(entry->unacked.luns));
	memcpy(luns, entry->unacked.luns, MIN_OF(known, max) * sizeof(*luns));
	return entry->unacked.count;
}

bool engine_session_stats(struct plane *plane, uint32_t session_id, struct plane_session_stats *out)
{
	const struct session_entry *entry = session_id < PLANE_SESSIONS_MAX
						    ? plane->sessions[session_id]
						    : NULL;
	const struct session_counters *counters;

	if (!entry)
		return false;
	counters = &entry->counters;
	*out = (struct plane_session_stats){
		.nexus = counter_get(counters->nexus),
		.inflight = counter_get(counters->inflight),
		.inflight_bytes = counter_get(counters->inflight_bytes),
		.commands = counter_get(counters->commands),
		.bytes_in = counter_get(counters->bytes_in),
		.bytes_out = counter_get(counters->bytes_out),
		.pings = counter_get(counters->pings),
		.aborts = counter_get(counters->aborts),
		.digest_errors = counter_get(counters->digest_errors),
		.unacked_lun_count = counter_get(counters->unacked_lun_count),
		.unresponsive_ms = counter_get(counters->unresponsive_ms),
		.time2wait_s = counter_get(counters->time2wait_s),
	};
	return true;
}

bool engine_session_is_unresponsive(struct plane *plane, uint32_t session_id)
{
	return session_id < PLANE_SESSIONS_MAX && plane->sessions[session_id] &&
	       counter_get(plane->sessions[session_id]->counters.unresponsive);
}
