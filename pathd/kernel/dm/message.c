/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Send target messages to maps. Two pools with one thread each do nothing else. The message pool
 * sends the messages for one UUID in order, so failing a path never waits behind a table load. The
 * alarm pool sends fail_if_no_path when a no-path timeout expires. It depends on no other thread,
 * so queued I/O gets its error even if everything else hangs.
 */
#include "map.h"

#include <errno.h>
#include <stdlib.h>

#include "base/cleanup.h"

#include "util/log.h"
#include "util/memory.h"
#include "util/timer.h"

/* A suspended map rejects messages with EBUSY, and each table load suspends it briefly. */
#define RETRY_SHIFT_MAX 6U /* the delay of a retry doubles from 1 ms to 64 ms */
#define TRIES_MAX 200      /* about 12 s; a longer suspension is caused by another program */
#define ALARM_RETRY_MS 5

struct dm_message_job {
	struct pool_job job;
	struct dm_maps *maps; /* for done() */
	uint32_t handle;
	int control_fd;
	unsigned int tries;
	int result; /* of the last try; -EBUSY before the first */
	char uuid[DM_UUID_MAX];
	char text[DM_MESSAGE_TEXT_MAX];
};

static struct dm_message_job *message_of(struct pool_job *job)
{
	return container_of(job, struct dm_message_job, job);
}

static struct dm_message_job *new_message(const struct dm_map *map,
					  const struct dm_message *content)
{
	struct dm_message_job *message = memory_new(sizeof(*message));

	message->maps = map->maps;
	message->handle = map->handle;
	message->control_fd = map->maps->control_fd;
	message->result = -EBUSY;
	memcpy(message->uuid, map->uuid, sizeof(message->uuid));
	dm_message_format(content, message->text);
	return message;
}

static int try_message(struct dm_message_job *message)
{
	message->result = dm_control_message(message->control_fd, message->uuid, message->text);
	return message->result;
}

/* ---- messages ---- */

static void run_message(struct pool_job *job)
{
	struct dm_message_job *message = message_of(job);

	if (try_message(message) == -EBUSY && message->tries < TRIES_MAX)
		pool_retry(job, 1U << MIN_OF(message->tries, RETRY_SHIFT_MAX));
	message->tries++;
}

/*
 * The path has left the table, or the map is gone or stayed suspended. Reading the state again
 * repeats the message if it is still needed, so that read backs off. A new message never waits.
 */
static void on_rejected(struct dm_map *map, const struct dm_message_job *message)
{
	char what[DM_MESSAGE_TEXT_MAX + 100];

	map->work.reread |= message->result != -EBUSY; /* the status does not show the queueing */
	/* The tries after EBUSY have taken seconds, and messages that share a read count once. */
	if (message->result == -EBUSY || map->work.stale) {
		map->work.stale = true;
	} else if (backoff_is_due(&map->work.repairs, dm_maps_now_ms(map->maps))) {
		snprintf(what, sizeof(what), "the kernel rejects the message \"%s\": %s",
			 message->text, strerror(-message->result));
		dm_map_count_repair(map, what);
		map->work.stale = true;
	} else {
		timer_set_earlier(map->work.timer, map->work.repairs.next_ms);
	}
}

static void on_message(struct pool_job *job)
{
	cleanup(freep) struct dm_message_job *message = message_of(job);
	struct dm_map *map = dm_map_by_handle(message->maps, message->handle);

	/* The map keeps running after the daemon exits, so leave it in the last requested state. */
	if (job->cancelled && message->result == -EBUSY)
		try_message(message);
	if (!map || job->cancelled)
		return;
	map->work.completions++;
	if (message->result < 0)
		on_rejected(map, message);
	if (map->work.stale && map->work.completions == map->work.messages)
		dm_map_update(map);
}

void dm_map_send(struct dm_map *map, const struct dm_message *content)
{
	struct dm_message_job *message = new_message(map, content);

	message->job.run = run_message;
	message->job.done = on_message;
	/* Setting the top bit keeps the number distinct from the values of enum pool_queue. */
	message->job.queue = hash_text(map->uuid) | UINT64_C(1) << 63;
	pool_submit(map->maps->messages, &message->job);
	map->work.messages++;
	if (map->kernel.table)
		dm_table_apply_message(map->kernel.table, content);
}

/* ---- the no-path alarm ---- */

static void run_alarm(struct pool_job *job)
{
	if (try_message(message_of(job)) == -EBUSY)
		pool_retry(job, ALARM_RETRY_MS);
}

static void on_alarm(struct pool_job *job)
{
	cleanup(freep) struct dm_message_job *alarm = message_of(job);
	struct dm_map *map = dm_map_by_handle(alarm->maps, alarm->handle);

	if (!map)
		return;
	if (map->outage.alarm == alarm) {
		map->outage.alarm = NULL;
		if (!job->cancelled)
			dm_map_on_expired(map);
	} else if (alarm->result == 0 && !map->removal.requested && dm_map_queues(map)) {
		/* It was stopped too late, for example because a path recovered at that moment. */
		dm_map_send(map, &(struct dm_message){ .kind = DM_MESSAGE_QUEUE });
	}
}

void dm_map_stop_alarm(struct dm_map *map)
{
	if (!map->outage.alarm)
		return;
	log_debug("dm %s: cancel the no-path timer", map->uuid);
	pool_cancel(map->maps->alarms, &map->outage.alarm->job);
	map->outage.alarm = NULL;
}

void dm_map_set_alarm(struct dm_map *map, uint64_t at_ms)
{
	struct dm_message_job *alarm;

	if (map->outage.alarm && map->outage.alarm_ms == at_ms)
		return;
	dm_map_stop_alarm(map);
	log_debug("dm %s: the no-path timer stops the queueing in %lld ms", map->uuid,
		  (long long)(at_ms - dm_maps_now_ms(map->maps)));
	alarm = new_message(map, &(struct dm_message){ .kind = DM_MESSAGE_NO_QUEUE });
	alarm->job.run = run_alarm;
	alarm->job.done = on_alarm;
	map->outage.alarm = alarm;
	map->outage.alarm_ms = at_ms;
	pool_submit_at(map->maps->alarms, &alarm->job, at_ms);
}
