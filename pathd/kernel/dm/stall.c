/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Finds maps whose requests do not complete, from the counters of each map and of its disks.
 *
 * Idle maps cost nothing. Sampling starts when a map changes or one of its sessions has commands
 * outstanding, and continues only while the map has requests open or may be requeueing them.
 */
#include "map.h"

#include <string.h>

#include "util/time-slice.h"
#include "util/timer.h"

#define INTERVAL_MS 200U
#define PAUSE_PER_DEVICE_MS 2U /* keeps the sampling of many devices below 1 % of a CPU */
#define REQUEUE_MS 1000        /* requeued requests are sent this soon after a path returns */

/* The result of one round for one map. */
struct round {
	uint64_t now_ms;
	uint32_t oldest_ms; /* longest wait of the requests in report.stalled */
	struct plane_io_report report;
};

/* Returns the number of stalled requests that @sample shows. */
static uint32_t add_sample(struct round *round, struct progress *progress,
			   const struct progress_sample *sample, uint32_t path_id)
{
	const uint32_t wait_ms = progress_add_sample(progress, sample, round->now_ms);

	if (wait_ms <= PLANE_STALL_MS)
		return 0;
	round->report.longest_ms = MAX_OF(round->report.longest_ms, wait_ms);
	if (path_id != 0 && wait_ms > round->oldest_ms) {
		round->oldest_ms = wait_ms;
		round->report.path_id = path_id;
	}
	return progress->waiting;
}

static struct progress_sample sample_of(dev_t device, const struct block_stats *stats,
					bool may_requeue)
{
	return (struct progress_sample){
		.device = device,
		.completed = stats->reads + stats->writes + stats->others,
		.total_ms = stats->read_ms + stats->write_ms,
		.inflight = stats->inflight,
		.may_requeue = may_requeue,
	};
}

/* A command that gets BUSY is rarely in flight, but the SCSI layer counts each of its retries. */
static bool is_retrying(struct kernel_path *path)
{
	const uint32_t before = path->history.scsi_errors;

	path->history.scsi_errors = block_stats_scsi_errors(path->device);
	return path->history.scsi_errors != before;
}

/* One path can hang while the others complete requests. Returns the number of stalled ones. */
static uint32_t sample_paths(struct round *round, struct dm_map *map)
{
	uint32_t stalled = 0;

	for (size_t i = 0; i < map->path_count; i++) {
		struct kernel_path *path = &map->paths[i];
		struct progress_sample sample;
		struct block_stats stats;

		if (!path->listed)
			continue;
		block_stats_read(path->device, &stats);
		map->maps->sampler.devices++;
		sample = sample_of(path->device, &stats, map->holds_io && !path->reachable);
		if (sample.inflight == 0 &&
		    sample.completed == path->history.progress.last.completed)
			sample.inflight = is_retrying(path);
		stalled += add_sample(round, &path->history.progress, &sample, path->path.path_id);
	}
	return stalled;
}

/* Writes can hang while reads complete. Returns the number of stalled writes. */
static uint32_t sample_writes(struct round *round, struct dm_map *map,
			      const struct block_stats *stats)
{
	const dev_t device = map->kernel.device.device;
	const struct progress_sample sample = {
		.device = device,
		.completed = stats->writes + stats->others,
		.total_ms = stats->write_ms,
		.inflight = stats->inflight > 0 ? block_stats_writes_inflight(device) : 0,
	};

	return add_sample(round, &map->stall.writes, &sample, 0);
}

static void report(struct dm_map *map, struct round *round, bool is_idle)
{
	struct dm_map_stall *stall = &map->stall;
	struct plane_io_report *report = &round->report;

	report->longest_ms = MAX_OF(report->longest_ms, stall->longest_ms);
	/* Requests that have left a failed path may now be requeued in the map. */
	if (report->longest_ms > 0 && report->stalled == 0 && map->outage.no_path &&
	    stall->all.last.may_requeue)
		report->stalled = stall->stalled;
	stall->stalled = report->stalled;
	stall->longest_ms = report->stalled > 0 ? report->longest_ms : 0;
	if (report->longest_ms == 0 && is_idle)
		return;
	report->wait = map->outage.no_path ? PLANE_WAIT_PATH
		       : map->holds_io     ? PLANE_WAIT_DRAIN
					   : PLANE_WAIT_RESPONSE;
	if (report->stalled == 0 && stall->all.last.may_requeue)
		report->wait = PLANE_WAIT_PATH;
	map->maps->manager_events->map_io_report(map->maps->manager, map->map_id, report);
}

static void sample_map(struct dm_map *map, uint64_t now_ms)
{
	struct dm_map_stall *stall = &map->stall;
	struct round round = { .now_ms = now_ms };
	struct progress_sample sample;
	struct block_stats stats;
	uint32_t stalled[3] = { 0 };
	bool is_idle;

	if (map->outage.no_path && dm_map_queues(map))
		stall->requeues_until_ms = now_ms + REQUEUE_MS;
	block_stats_read(map->kernel.device.device, &stats);
	map->maps->sampler.devices++;
	sample = sample_of(map->kernel.device.device, &stats, now_ms < stall->requeues_until_ms);
	/* The first sample of a device only sets the baseline of its counters. */
	is_idle = stats.inflight == 0 && (sample.completed == stall->all.last.completed ||
					  sample.device != stall->all.last.device);
	stalled[0] = add_sample(&round, &stall->all, &sample, 0);
	stalled[1] = sample_writes(&round, map, &stats);
	if (!is_idle) {
		/* A disk can also have requests of other users. */
		stalled[2] = sample_paths(&round, map);
		stalled[2] = MIN_OF(stalled[2], stats.inflight);
	}
	for (size_t i = 0; i < ARRAY_SIZE(stalled); i++)
		round.report.stalled = MAX_OF(round.report.stalled, stalled[i]);
	stall->due = stats.inflight > 0 || sample.may_requeue || round.report.stalled > 0;
	report(map, &round, is_idle);
}

static bool *session_is_busy(struct dm_sampler *sampler, uint32_t session_id)
{
	return &sampler->busy_sessions[session_id % ARRAY_SIZE(sampler->busy_sessions)];
}

static bool is_due(const struct dm_map *map)
{
	for (size_t i = 0; i < map->path_count; i++)
		if (*session_is_busy(&map->maps->sampler, map->paths[i].path.session_id))
			return true;
	return map->stall.due;
}

/* Starts a round with the maps that are due. */
static void fill_round(struct dm_maps *maps)
{
	struct dm_sampler *sampler = &maps->sampler;
	struct dm_map *map;

	sampler->devices = 0;
	list_for_each(map, &maps->all, node)
		if (is_due(map))
			list_append(&sampler->round, &map->stall.node);
	memset(sampler->busy_sessions, 0, sizeof(sampler->busy_sessions));
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct dm_maps *maps = owner;
	struct dm_sampler *sampler = &maps->sampler;
	const uint64_t now_ms = dm_maps_now_ms(maps);
	const struct dm_map *each;

	if (list_empty(&sampler->round))
		fill_round(maps);
	while (!list_empty(&sampler->round)) {
		struct dm_map *map = list_first(&sampler->round, struct dm_map, stall.node);

		list_remove(&map->stall.node);
		map->stall.due = false;
		if (dm_map_is_published(map) && map->kernel.device.exists)
			sample_map(map, now_ms);
		if (!list_empty(&sampler->round) && time_slice_expired(maps->event)) {
			timer_set(source, now_ms + 2 * TIME_SLICE_MS);
			return 0;
		}
	}
	sampler->next_ms = now_ms + MAX_OF(INTERVAL_MS, sampler->devices * PAUSE_PER_DEVICE_MS);
	timer_stop(source);
	list_for_each(each, &maps->all, node)
		if (is_due(each)) {
			timer_set(source, sampler->next_ms);
			break;
		}
	return 0;
}

static void schedule(struct dm_sampler *sampler)
{
	if (sampler->timer && list_empty(&sampler->round))
		timer_set_earlier(sampler->timer, sampler->next_ms);
}

void dm_map_sample_soon(struct dm_map *map)
{
	map->stall.due = true;
	schedule(&map->maps->sampler);
}

void dm_maps_sample_soon(struct dm_maps *maps, uint32_t session_id)
{
	*session_is_busy(&maps->sampler, session_id) = true;
	schedule(&maps->sampler);
}

int sampler_open(struct dm_maps *maps, struct fault *fault)
{
	return timer_new(maps->event, on_timer, maps, &maps->sampler.timer, fault);
}
