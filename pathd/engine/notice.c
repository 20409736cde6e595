/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Notifications from the I/O thread to the main loop. Each message results in a plane_events
 * callback.
 */
#include <stdlib.h>

#include "pathd/dsm-verdict.h"

#include "engine.h"
#include "map.h"

#define ASYNCS_MAX 16 /* our limit: Async Messages queued per session; further ones are dropped */
#define ATTENTIONS_MAX 1024 /* our limit: unit attentions queued per session; one per LUN */

struct notice {
	struct message message;
	uint32_t object_id; /* map ID or session ID */
	uint32_t part_id;   /* path ID, a boolean or a mask */
	uint32_t nexus;
	const struct dsm_rule *rule;
	bool path_failed;
	struct link *link;
	struct plane_async async;
	uint64_t lun;
	struct scsi_sense sense;
	struct plane_io_report report;
	struct plane_refusal refusal;
};

static void discard(struct message *message)
{
	free(container_of(message, struct notice, message));
}

static struct notice *new_notice(uint32_t object_id, uint32_t part_id,
				 void (*run)(void *context, struct message *message))
{
	struct notice *notice = calloc(1, sizeof(*notice));

	if (!notice)
		return NULL;
	notice->message.run = run;
	notice->message.discard = discard;
	notice->object_id = object_id;
	notice->part_id = part_id;
	return notice;
}

static void post(struct worker *worker, struct notice *notice)
{
	if (notice)
		worker_post(worker, &notice->message);
}

static void on_no_path(void *context, struct message *message)
{
	struct notice *notice = container_of(message, struct notice, message);
	struct plane *plane = context;

	plane->events->map_no_path_changed(plane->owner, notice->object_id, notice->part_id);
	free(notice);
}

static void on_expired(void *context, struct message *message)
{
	struct notice *notice = container_of(message, struct notice, message);
	struct plane *plane = context;

	plane->events->map_expired(plane->owner, notice->object_id);
	free(notice);
}

static void on_io_report(void *context, struct message *message)
{
	struct notice *notice = container_of(message, struct notice, message);
	struct plane *plane = context;

	plane->events->map_io_report(plane->owner, notice->object_id, &notice->report);
	free(notice);
}

static void on_refusal(void *context, struct message *message)
{
	struct notice *notice = container_of(message, struct notice, message);
	struct plane *plane = context;

	plane->events->map_refusal(plane->owner, notice->object_id, &notice->refusal);
	free(notice);
}

static void on_clients(void *context, struct message *message)
{
	struct engine_map *map = container_of(message, struct engine_map, clients_notice.message);
	struct plane *plane = context;
	const char *full;

	mailbox_ack_coalesced(&map->clients_notice);
	full = counter_get(map->service.full_reason);
	plane->events->map_clients(plane->owner, map->map_id, counter_get(map->counters.clients));
	if (map->full_reported == !!full)
		return;
	map->full_reported = full;
	plane->events->map_full(plane->owner, map->map_id, full);
}

static void on_io_result(void *context, struct message *message)
{
	struct notice *notice = container_of(message, struct notice, message);
	struct plane *plane = context;

	plane->events->path_io_result(plane->owner, notice->object_id, notice->part_id,
				      notice->nexus, notice->rule, notice->path_failed);
	free(notice);
}

static void on_luns_suspect(void *context, struct message *message)
{
	struct link *link = container_of(message, struct link, notices.revalidation.message);
	struct plane *plane = context;

	mailbox_ack_coalesced(&link->notices.revalidation);
	plane->events->session_luns_suspect(plane->owner, link->session_id,
					    counter_get(link->notices.revalidation_seq));
}

static void on_async(void *context, struct message *message)
{
	struct notice *notice = container_of(message, struct notice, message);
	struct plane *plane = context;

	counter_add(notice->link->notices.asyncs_handled, 1);
	plane->events->session_async(plane->owner, notice->object_id, notice->nexus,
				     &notice->async);
	free(notice);
}

static void on_attention(void *context, struct message *message)
{
	struct notice *notice = container_of(message, struct notice, message);
	struct plane *plane = context;

	counter_add(notice->link->notices.attentions_handled, 1);
	if (plane->events->unit_attention)
		plane->events->unit_attention(plane->owner, notice->object_id, notice->lun,
					      notice->sense.asc, notice->sense.ascq);
	free(notice);
}

static void on_deviations(void *context, struct message *message)
{
	struct notice *notice = container_of(message, struct notice, message);
	struct plane *plane = context;

	plane->events->session_deviations(plane->owner, notice->object_id, notice->part_id);
	free(notice);
}

void engine_session_down(struct plane *plane, uint32_t session_id, uint32_t nexus,
			 const struct link_down_info *end)
{
	plane->sessions[session_id]->attached = false;
	plane->sessions[session_id]->unacked = end->lost;
	plane->events->session_down(plane->owner, session_id, nexus, end->reason, &end->fault);
}

void engine_notify_deviations(struct worker *worker, const struct link *link, uint32_t deviations)
{
	post(worker, new_notice(link->session_id, deviations, on_deviations));
}

void engine_notify_no_path(struct worker *worker, uint32_t map_id, bool no_path)
{
	post(worker, new_notice(map_id, no_path, on_no_path));
}

void engine_notify_map_expired(struct worker *worker, uint32_t map_id)
{
	post(worker, new_notice(map_id, 0, on_expired));
}

bool engine_notify_io_report(struct worker *worker, uint32_t map_id,
			     const struct plane_io_report *report)
{
	struct notice *notice = new_notice(map_id, 0, on_io_report);

	if (!notice)
		return false;
	notice->report = *report;
	post(worker, notice);
	return true;
}

void engine_notify_refusal(struct worker *worker, uint32_t map_id,
			   const struct plane_refusal *refusal)
{
	struct notice *notice = new_notice(map_id, 0, on_refusal);

	if (notice)
		notice->refusal = *refusal;
	post(worker, notice);
}

void engine_notify_map_clients(struct worker *worker, struct engine_map *map)
{
	mailbox_post_coalesced(worker->outbox, &map->clients_notice, on_clients);
}

void engine_notify_io_result(struct worker *worker, uint32_t map_id, const struct plane_path *path,
			     const struct dsm_rule *rule, bool path_failed)
{
	struct notice *notice = new_notice(map_id, path->path_id, on_io_result);

	if (!notice)
		return;
	notice->nexus = path->nexus;
	notice->rule = rule;
	notice->path_failed = path_failed;
	post(worker, notice);
}

void engine_notify_luns_suspect(struct worker *worker, struct link *link)
{
	counter_set(link->notices.revalidation_seq, worker->revalidation_seq);
	mailbox_post_coalesced(worker->outbox, &link->notices.revalidation, on_luns_suspect);
}

/*
 * An Async Message that announces a connection or session drop is exempt from ASYNCS_MAX: it occurs
 * only once and specifies when to reconnect.
 */
static bool drops_connection(const struct plane_async *async)
{
	return async->event == ISCSI_ASYNC_CONNECTION_DROP ||
	       async->event == ISCSI_ASYNC_SESSION_DROP;
}

void engine_notify_async(struct worker *worker, struct link *link, const struct plane_async *async)
{
	struct link_notices *notices = &link->notices;
	struct notice *notice;

	if (notices->asyncs_posted - counter_get(notices->asyncs_handled) >= ASYNCS_MAX &&
	    !drops_connection(async))
		return;
	notice = new_notice(link->session_id, 0, on_async);
	if (!notice)
		return;
	notice->nexus = link->nexus;
	notice->link = link;
	notice->async = *async;
	counter_add(notices->asyncs_posted, 1);
	post(worker, notice);
}

void engine_notify_attention(struct worker *worker, struct link *link, uint64_t lun,
			     const struct scsi_sense *sense)
{
	struct link_notices *notices = &link->notices;
	struct notice *notice;

	if (notices->attentions_posted - counter_get(notices->attentions_handled) >= ATTENTIONS_MAX)
		return;
	notice = new_notice(link->session_id, 0, on_attention);
	if (!notice)
		return;
	notice->link = link;
	notice->lun = lun;
	notice->sense = *sense;
	counter_add(notices->attentions_posted, 1);
	post(worker, notice);
}
