/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The observer of maps, on all transports. It samples the counters of each map and of its disks,
 * keeps them for path_stats() and map_stats(), and reports requests that do not complete.
 *
 * A map is sampled once per second, more often while a request may be stalled, and less often while
 * the sockets of its sessions show that it has no I/O.
 */
#include "map.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/sysmacros.h>

#include "util/text-file.h"

#define SUSPECT_PERIOD_MS 200
#define IDLE_PERIOD_MS 5000 /* a request behind a closed command window causes no traffic */
#define REQUEUE_MS 1000     /* requeued requests are sent this soon after a path returns */
#define WATCHED_MS 60000    /* our limit: a map without I/O for this long is not in use */

/* The result of one round for one map. */
struct round {
	uint64_t now_ms;
	uint32_t oldest_ms; /* longest wait of the requests in report.stalled */
	bool is_suspect;    /* requests may be waiting, and none has completed */
	bool skips_newer;   /* newer requests may pass those that wait on the map */
	struct plane_io_report report;
};

/* Returns the number of stalled requests that @sample shows. */
static uint32_t add_sample(struct round *round, struct progress *progress,
			   const struct progress_sample *sample, uint32_t path_id)
{
	const bool has_progress = sample->completed != progress->last.completed;
	const uint32_t wait_ms = progress_add_sample(progress, sample, round->now_ms);

	round->is_suspect |= sample->may_requeue || (sample->inflight > 0 && !has_progress);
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
	struct progress_sample sample = block_stats_progress(device, stats);

	sample.may_requeue = may_requeue;
	return sample;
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
	const uint32_t inflight = map->kernel.stats.inflight;
	const bool holds_io = dm_map_any_path(map, kernel_path_holds_io);
	uint32_t stalled = 0;

	for (size_t i = 0; i < map->path_count; i++) {
		struct kernel_path *path = &map->paths[i];
		struct progress_sample sample;
		struct block_stats *stats = &path->history.stats;
		uint32_t waiting;

		if (!path->listed)
			continue;
		block_stats_reread(&map->stall.files, i + 1, path->device, stats);
		sample = sample_of(path->device, stats, holds_io && !path->reachable);
		/* A disk also has requests of other users, and a standby port rejects path checks. */
		if (inflight == 0)
			sample.inflight = 0;
		else if (sample.inflight == 0 &&
			 sample.completed == path->history.progress.last.completed)
			sample.inflight = is_retrying(path);
		waiting = add_sample(round, &path->history.progress, &sample, path->path.path_id);
		path->history.stalled = waiting > 0;
		stalled += waiting;
	}
	return MIN_OF(stalled, inflight);
}

/* Writes can hang while reads complete. Returns the number of stalled writes. */
static uint32_t sample_writes(struct round *round, struct dm_map *map,
			      const struct block_stats *stats)
{
	const dev_t device = map->kernel.device.device;
	const struct progress_sample sample = block_stats_write_progress(device, stats);

	if (round->skips_newer)
		progress_skip_newer(&map->stall.writes, &sample);
	return add_sample(round, &map->stall.writes, &sample, 0);
}

static void report(struct dm_map *map, struct round *round, bool is_idle)
{
	struct dm_map_stall *stall = &map->stall;
	struct plane_io_report *report = &round->report;

	report->longest_ms = MAX_OF(report->longest_ms, stall->longest_ms);
	/* Requests that have left a failed path may now be requeued in the map. */
	if (report->longest_ms > 0 && report->stalled == 0 && map->outage.no_path &&
	    stall->all.last.may_requeue) {
		report->stalled = stall->stalled;
		progress_backdate(&stall->all, round->now_ms - stall->longest_ms);
	}
	stall->stalled = report->stalled;
	stall->longest_ms = report->stalled > 0 ? report->longest_ms : 0;
	if (report->longest_ms == 0 && is_idle)
		return;
	if (map->outage.no_path)
		report->wait = PLANE_WAIT_PATH;
	else if (dm_map_any_path(map, kernel_path_holds_io))
		report->wait = PLANE_WAIT_DRAIN;
	else
		report->wait = PLANE_WAIT_RESPONSE;
	if (report->stalled == 0 && stall->all.last.may_requeue)
		report->wait = PLANE_WAIT_PATH;
	map->maps->manager_events->map_io_report(map->maps->manager, map->map_id, report);
}

/*
 * The kernel has no event for `dmsetup suspend`, and does not count the requests that wait for the
 * resume, so the map looks idle. A status job tells that from the brief suspend of a table load.
 */
static void watch_for_suspend(struct dm_map *map, bool is_idle, uint64_t now_ms)
{
	const dev_t device = map->kernel.device.device;
	char path[64], text[4];

	if (!is_idle)
		map->stall.watched_until_ms = now_ms + WATCHED_MS;
	if (!is_idle || now_ms >= map->stall.watched_until_ms || map->kernel.device.suspended)
		return;
	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/dm/suspended", major(device),
		 minor(device));
	if (text_file_line(AT_FDCWD, path, text, sizeof(text)) >= 0 && text[0] == '1')
		dm_map_refresh_status(map);
}

/* Returns true if a request may be stalled, so that the next sample must follow soon. */
static bool sample_map(struct dm_map *map, uint64_t now_ms)
{
	const dev_t device = map->kernel.device.device;
	const struct block_stats *stats = &map->kernel.stats;
	const uint64_t discards_before = stats->others;
	struct dm_map_stall *stall = &map->stall;
	struct round round = { .now_ms = now_ms };
	struct progress_sample sample;
	uint32_t stalled[3] = { 0 }, retried_ms;
	bool is_idle;

	if (map->outage.no_path && dm_map_queues(map))
		stall->requeues_until_ms = now_ms + REQUEUE_MS;
	block_stats_reread(&stall->files, 0, device, &map->kernel.stats);
	sample = sample_of(device, stats, now_ms < stall->requeues_until_ms);
	retried_ms = dm_map_retried_ms(map, stats);
	if (retried_ms > PLANE_STALL_MS)
		round.report = (struct plane_io_report){ .stalled = 1, .longest_ms = retried_ms };
	/* The first sample of a device only sets the baseline of its counters. */
	is_idle = stats->inflight == 0 && (sample.completed == stall->all.last.completed ||
					   sample.device != stall->all.last.device);
	/* Small requests pass those that break each connection. The total time omits discards. */
	round.skips_newer = dm_map_is_retrying(map) && stats->others == discards_before;
	if (round.skips_newer)
		progress_skip_newer(&stall->all, &sample);
	stalled[0] = add_sample(&round, &stall->all, &sample, 0);
	stalled[1] = sample_writes(&round, map, stats);
	if (is_idle)
		block_stats_files_truncate(&stall->files, 1);
	else
		stalled[2] = sample_paths(&round, map);
	for (size_t i = 0; i < ARRAY_SIZE(stalled); i++)
		round.report.stalled = MAX_OF(round.report.stalled, stalled[i]);
	/* A request that waits on a failed path stays the oldest when it returns to the map. */
	if (round.report.stalled > 0 && map->outage.no_path)
		progress_backdate(&stall->all, now_ms - round.report.longest_ms);
	stall->rests_until_ms = is_idle && !round.is_suspect ? next_multiple(now_ms, IDLE_PERIOD_MS)
							     : 0;
	watch_for_suspend(map, is_idle, now_ms);
	report(map, &round, is_idle);
	return round.is_suspect;
}

static bool has_busy_session(const struct dm_map *map)
{
	const struct dm_maps *maps = map->maps;

	for (size_t i = 0; i < map->path_count; i++)
		if (map->paths[i].usable &&
		    !(maps->events->session_is_idle &&
		      maps->events->session_is_idle(maps->owner, map->paths[i].path.session_id)))
			return true;
	return false;
}

static void schedule(struct dm_map *map, uint32_t period_ms)
{
	wheel_set_earlier(&map->maps->observer, &map->stall.timer,
			  next_multiple(dm_maps_now_ms(map->maps), period_ms));
}

static void on_timer(struct wheel_timer *timer)
{
	struct dm_map *map = container_of(timer, struct dm_map, stall.timer);
	const uint64_t now_ms = dm_maps_now_ms(map->maps);

	if (!dm_map_is_published(map) || !map->kernel.device.exists)
		return;
	schedule(map, PLANE_SAMPLE_MS);
	if ((now_ms >= map->stall.rests_until_ms || has_busy_session(map)) &&
	    sample_map(map, now_ms))
		schedule(map, SUSPECT_PERIOD_MS);
	if (map->work.obstacle == DM_OBSTACLE_STUCK_PATH) /* only a sample shows its end */
		dm_map_update(map);
}

void dm_map_sample_soon(struct dm_map *map)
{
	map->stall.timer.fire = on_timer;
	map->stall.rests_until_ms = 0;
	schedule(map, SUSPECT_PERIOD_MS);
}
