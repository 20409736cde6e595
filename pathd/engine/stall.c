/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Finds stalled requests, whatever they wait for. One timer serves all maps. It runs only while
 * requests are open, and about once per second unless one of them is stalled.
 */
#include <errno.h>

#include "engine.h"
#include "io.h"
#include "link.h"
#include "map.h"
#include "engine/nbd/server.h"

#define REPORT_INTERVAL_MS 250

static enum plane_wait wait_of(const struct io *io)
{
	switch (io->state) {
	case IO_WAITING:
		return io->map->choice.count == 0 ? PLANE_WAIT_PATH
		       : io->map->quiesced        ? PLANE_WAIT_DRAIN
						  : PLANE_WAIT_SLOT;
	case IO_FRESH:
	case IO_DELAYED:
		return PLANE_WAIT_RETRY;
	case IO_CONFLICT_WAIT:
		return PLANE_WAIT_KEYS;
	case IO_HELD:
		return PLANE_WAIT_DRAIN;
	case IO_IDLE:
	case IO_SENT:
		break;
	}
	return io->retried && io->sent_ns / NS_PER_MS > io->started_ms + PLANE_STALL_MS / 2
		       ? PLANE_WAIT_RETRY
		       : PLANE_WAIT_RESPONSE;
}

/* Returns the oldest open I/O of @map, or NULL. Adds the number of stalled ones to *@stalled. */
static const struct io *find_oldest(const struct engine_map *map, uint64_t now_ms,
				    uint32_t *stalled)
{
	const struct nbd_client *client;
	const struct request *request;
	const struct io *oldest = NULL;

	list_for_each(client, &map->service.clients, node) {
		list_for_each(request, &client->running, node) {
			const struct io *io = &request->io;

			if (io->state == IO_IDLE)
				continue;
			*stalled += now_ms - io->started_ms > PLANE_STALL_MS;
			if (!oldest || io->started_ms < oldest->started_ms)
				oldest = io;
		}
	}
	return oldest;
}

/* The manager looks for slow paths only in maps that report I/O. */
static bool has_unreported_io(const struct engine_map *map, uint64_t now_ms)
{
	return map->counters.ios != map->stall.reported_ios &&
	       now_ms - map->stall.reported_ms >= PLANE_STALL_MS;
}

/* Reports the state of @map if necessary. Returns the time of its next check, or UINT64_MAX. */
static uint64_t check_map(struct worker *worker, struct engine_map *map)
{
	const uint64_t now_ms = worker->clock.now_ms;
	struct engine_stall *stall = &map->stall;
	struct plane_io_report report = { 0 };
	const struct io *oldest = find_oldest(map, now_ms, &report.stalled);

	if (report.stalled > 0) {
		stall->longest_ms = MAX_OF(stall->longest_ms,
					   (uint32_t)(now_ms - oldest->started_ms));
		report.wait = wait_of(oldest);
		report.path_id = oldest->path ? oldest->path->config.path_id : 0;
	}
	report.longest_ms = stall->longest_ms;
	if (now_ms < stall->error_until_ms)
		report.error = stall->error;
	if (report.longest_ms > 0 || report.error != stall->reported_error ||
	    has_unreported_io(map, now_ms)) {
		if (!engine_notify_io_report(worker, map->map_id, &report))
			return now_ms + REPORT_INTERVAL_MS;
		stall->reported_error = report.error;
		stall->reported_ms = now_ms;
		stall->reported_ios = map->counters.ios;
	}
	if (report.stalled > 0)
		return now_ms + REPORT_INTERVAL_MS;
	stall->longest_ms = 0;
	return MIN_OF(oldest ? oldest->started_ms + PLANE_STALL_MS + 1 : UINT64_MAX,
		      report.error ? stall->error_until_ms : UINT64_MAX);
}

void stall_on_timer(void *context, struct timer *timer)
{
	struct worker *worker = context;
	uint64_t next_ms = UINT64_MAX;
	struct engine_map *map;

	list_for_each(map, &worker->maps, node) {
		if (map->counters.inflight > 0 || map->stall.longest_ms > 0 || map->stall.error ||
		    has_unreported_io(map, worker->clock.now_ms)) {
			const uint64_t at_ms = check_map(worker, map);

			next_ms = MIN_OF(next_ms, at_ms);
		}
	}
	if (next_ms != UINT64_MAX)
		timer_arm(&worker->timers, timer, next_ms * NS_PER_MS);
}

static bool has_session_up(const struct worker *worker, const struct engine_map *map)
{
	const struct engine_path *path;

	list_for_each(path, &map->paths, node)
		if (link_accepts_io(worker->links[path->config.session_id], path->config.nexus))
			return true;
	return false;
}

static bool is_expected_error(int error)
{
	return error == ECANCELED || error == IO_REPLAN;
}

/* The alert for a medium error lasts for a day, so it does not show that the map is failing now. */
static bool is_reported_by_map(const struct io *io, int error)
{
	return error == ENOSPC || error == EBADE || io->map->reject_errno;
}

/* That state ends with the next successful check, so it cannot report a timeout on a live session. */
static bool is_reported_as_no_path(const struct worker *worker, const struct io *io)
{
	const bool has_waited = worker->clock.now_ms - io->started_ms > PLANE_STALL_MS;

	return io->map->no_path.expired && !(has_waited && has_session_up(worker, io->map));
}

static bool is_unreported_error(const struct worker *worker, const struct io *io, int error)
{
	const enum io_kind kind = io->spec.kind;
	const bool moves_data = kind == IO_READ || kind == IO_WRITE || kind == IO_FLUSH;

	if (!error || !moves_data || is_expected_error(error))
		return false;
	return !is_reported_by_map(io, error) && !is_reported_as_no_path(worker, io);
}

void stall_on_finish(struct worker *worker, const struct io *io, int error)
{
	const uint64_t took_ms = worker->clock.now_ms - io->started_ms;
	struct engine_stall *stall = &io->map->stall;
	bool changed = took_ms > PLANE_STALL_MS;

	if (changed)
		stall->longest_ms = MAX_OF(stall->longest_ms, (uint32_t)took_ms);
	if (is_unreported_error(worker, io, error)) {
		changed |= !stall->reported_error;
		stall->error = error;
		stall->error_until_ms = worker->clock.now_ms + PLANE_ERROR_MS;
	}
	if (changed)
		timer_arm_sooner(&worker->timers, &worker->stall_timer, worker->clock.now_ns);
}
