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

struct notice {
	struct message message;
	uint32_t object_id; /* map ID or session ID */
	uint32_t part_id;   /* path ID, or a boolean */
	uint32_t nexus;
	const struct dsm_rule *rule;
	struct link *link;
	struct plane_async async;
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

static void on_starved(void *context, struct message *message)
{
	struct notice *notice = container_of(message, struct notice, message);
	struct plane *plane = context;

	plane->events->map_starved(plane->owner, notice->object_id, notice->part_id);
	free(notice);
}

static void on_expired(void *context, struct message *message)
{
	struct notice *notice = container_of(message, struct notice, message);
	struct plane *plane = context;

	plane->events->map_expired(plane->owner, notice->object_id);
	free(notice);
}

static void on_clients(void *context, struct message *message)
{
	struct engine_map *map = container_of(message, struct engine_map, clients_news.message);
	struct plane *plane = context;
	const char *full;

	news_read(&map->clients_news);
	full = counter_get(map->service.full);
	plane->events->map_clients(plane->owner, map->map_id, counter_get(map->counters.clients));
	if (map->told_full == !!full)
		return;
	map->told_full = full;
	plane->events->map_full(plane->owner, map->map_id, full);
}

static void on_verdict(void *context, struct message *message)
{
	struct notice *notice = container_of(message, struct notice, message);
	struct plane *plane = context;

	plane->events->path_verdict(plane->owner, notice->object_id, notice->part_id,
				    notice->nexus, notice->rule);
	free(notice);
}

static void on_doubt(void *context, struct message *message)
{
	struct link *link = container_of(message, struct link, news.doubt.message);
	struct plane *plane = context;

	news_read(&link->news.doubt);
	plane->events->session_doubted(plane->owner, link->session_id,
				       counter_get(link->news.doubts));
}

static void on_async(void *context, struct message *message)
{
	struct notice *notice = container_of(message, struct notice, message);
	struct plane *plane = context;

	counter_add(notice->link->news.asyncs_heard, 1);
	plane->events->session_async(plane->owner, notice->object_id, notice->nexus,
				     &notice->async);
	free(notice);
}

void engine_tell_map_starved(struct worker *worker, uint32_t map_id, bool starved)
{
	post(worker, new_notice(map_id, starved, on_starved));
}

void engine_tell_map_expired(struct worker *worker, uint32_t map_id)
{
	post(worker, new_notice(map_id, 0, on_expired));
}

void engine_tell_map_clients(struct worker *worker, struct engine_map *map)
{
	mailbox_post_news(worker->outbox, &map->clients_news, on_clients);
}

void engine_tell_verdict(struct worker *worker, uint32_t map_id, const struct plane_path *path,
			 const struct dsm_rule *rule)
{
	struct notice *notice = new_notice(map_id, path->path_id, on_verdict);

	if (!notice)
		return;
	notice->nexus = path->nexus;
	notice->rule = rule;
	post(worker, notice);
}

void engine_tell_doubt(struct worker *worker, struct link *link)
{
	counter_set(link->news.doubts, worker->doubts);
	mailbox_post_news(worker->outbox, &link->news.doubt, on_doubt);
}

/* Such a message is never dropped: it occurs only once and specifies when to reconnect. */
static bool ends_connection(const struct plane_async *async)
{
	return async->event == ISCSI_ASYNC_CONNECTION_DROP ||
	       async->event == ISCSI_ASYNC_SESSION_DROP;
}

void engine_tell_async(struct worker *worker, struct link *link, const struct plane_async *async)
{
	struct link_news *news = &link->news;
	struct notice *notice;

	if (news->asyncs_told - counter_get(news->asyncs_heard) >= ASYNCS_MAX &&
	    !ends_connection(async))
		return;
	notice = new_notice(link->session_id, 0, on_async);
	if (!notice)
		return;
	notice->nexus = link->nexus;
	notice->link = link;
	notice->async = *async;
	counter_add(news->asyncs_told, 1);
	post(worker, notice);
}
