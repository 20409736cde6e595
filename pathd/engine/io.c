/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The lifecycle of an I/O: submission, path selection, sending and completion. */
#include "io.h"

#include <assert.h>
#include <errno.h>

#include "base/trace.h"

#include "link.h"
#include "map.h"

void io_start(struct worker *worker, struct engine_map *map, struct io *io)
{
	io->map = map;
	io->sequence = ++worker->sequence;
	io->started_ms = worker->clock.now_ms;
	io->started_ns = worker->clock.now_ns;
	io->attempts = (struct dsm_attempts){ 0 };
	io->retried = false;
	io->task.interrupted = false;
	io->same_path = false;
	io->other_path = false;
	io->deadline = (struct io_deadline){ 0 };
	counter_add(map->counters.inflight, 1);
	counter_add(map->counters.ios, 1);
	io->state = IO_FRESH;
	list_append(&worker->fresh, &io->node);
}

void io_requeue(struct worker *worker, struct io *io)
{
	io->state = IO_FRESH;
	list_append(&worker->retries, &io->node);
}

/* Returns whether @io has failed or stalled. */
static bool count_finish(struct worker *worker, struct engine_map *map, const struct io *io,
			 int error)
{
	const uint64_t took_ms = worker->clock.now_ms - io->started_ms;

	counter_add(map->counters.inflight, (uint32_t)-1);
	counter_add(map->counters.waited_ns, worker->clock.now_ns - io->started_ns);
	if (took_ms > counter_get(map->counters.longest_ms))
		counter_set(map->counters.longest_ms, (uint32_t)took_ms);
	return error || took_ms > PLANE_STALL_MS;
}

/* Not inlined, so that the common case in io_finish() is a tail call that needs no stack frame. */
__attribute__((noinline)) static void finish_slow_path(struct worker *worker, struct io *io,
						       int error, bool failed_or_stalled)
{
	struct engine_map *map = io->map;

	if (error && error != IO_REPLAN)
		counter_add(map->counters.errors, 1);
	if (failed_or_stalled)
		stall_on_finish(worker, io, error);
	io->state = IO_IDLE;
	if (io->ordered)
		order_remove(worker, io);
	io->done(worker, io, error);
	if (map->removed)
		map_reap(worker, map);
}

void io_finish(struct worker *worker, struct io *io, int error)
{
	const bool failed_or_stalled = count_finish(worker, io->map, io, error);

	path_drop(io);
	if (failed_or_stalled || io->ordered || io->map->removed) {
		finish_slow_path(worker, io, error, failed_or_stalled);
		return;
	}
	io->state = IO_IDLE;
	io->done(worker, io, error);
}

static void count_start(struct path_counters *counters, const struct io *io)
{
	counter_add(counters->inflight, 1);
	counter_add(counters->inflight_bytes, io->spec.bytes);
}

static void count_end(struct path_counters *counters, const struct io *io)
{
	counter_add(counters->inflight, (uint32_t)-1);
	counter_add(counters->inflight_bytes, -(uint64_t)io->spec.bytes);
}

static void count_latency(struct latency *latency, uint64_t took_ns)
{
	const size_t bucket = latency_bucket(took_ns);

	counter_add(latency->counts[bucket], 1);
	counter_add(latency->sum_ns, took_ns);
}

static void count_good(struct path_counters *counters, const struct io *io, uint64_t now_ns)
{
	switch (io->spec.kind) {
	case IO_READ:
		counter_add(counters->reads, 1);
		counter_add(counters->bytes_read, io->spec.bytes);
		count_latency(&counters->latency, now_ns - io->sent_ns);
		break;
	case IO_WRITE:
		counter_add(counters->writes, 1);
		counter_add(counters->bytes_written, io->spec.bytes);
		count_latency(&counters->latency, now_ns - io->sent_ns);
		break;
	case IO_FLUSH:
	case IO_UNMAP:
	case IO_WRITE_SAME:
	case IO_WRITE_SAME_UNMAP:
	case IO_LBA_STATUS:
		counter_add(counters->others, 1);
		break;
	}
}

void io_send(struct worker *worker, struct io *io)
{
	io->state = IO_SENT;
	io->sent_ns = worker->clock.now_ns;
	count_start(io->path->counters, io);
	io_submit_command(worker, io);
}

int io_consume_deferred_error(struct engine_map *map)
{
	const int error = map->deferred_error ? EIO : 0;

	map->deferred_error = false;
	return error;
}

void io_finish_good(struct worker *worker, struct io *io)
{
	io_finish(worker, io, io->spec.kind == IO_FLUSH ? io_consume_deferred_error(io->map) : 0);
}

void io_on_good(struct worker *worker, struct io *io)
{
	TRACE_6(io_good, io->path->config.session_id, io->path->config.lun, io->spec.kind,
		io->spec.bytes, io->sent_ns, worker->clock.now_ns);
	count_end(io->path->counters, io);
	count_good(io->path->counters, io, worker->clock.now_ns);
	if (io->map->spec.policy->learn && io->spec.kind <= IO_WRITE)
		io->map->spec.policy->learn(&io->path->estimate, worker->clock.now_ns - io->sent_ns,
					    io->task.queued_bytes);
	io_finish_good(worker, io);
}

/* A second caller of io_on_good() would keep the compiler from inlining it for reads and writes. */
void io_on_ignored_failure(struct worker *worker, struct io *io)
{
	count_end(io->path->counters, io);
	counter_add(io->path->counters->others, 1);
	io_finish(worker, io, 0);
}

void io_account_error(struct io *io)
{
	count_end(io->path->counters, io);
	counter_add(io->path->counters->errors, 1);
}

static bool has_older_waiting(const struct engine_map *map, const struct io *io)
{
	return !list_empty(&map->waiting) &&
	       list_first(&map->waiting, struct io, node)->sequence < io->sequence;
}

static void start(struct worker *worker, struct io *io)
{
	struct engine_map *map = io->map;

	if (map->reject_errno) {
		io_finish(worker, io, map->reject_errno);
		return;
	}
	if (!list_empty(&map->ordered) || !list_empty(&map->undrained)) {
		if (!io->ordered && order_conflicts(map, io))
			order_add(io);
		if (io->ordered && !order_allows(io)) {
			order_hold(worker, io);
			return;
		}
	}
	/*
	 * The error of an unacknowledged write has waited for the write drain. Otherwise the
	 * original write could overwrite what the client writes after the error.
	 */
	if (io->attempts.path_failures > 0 && deadline_forbids_retry(io)) {
		io_finish(worker, io, EIO);
		return;
	}
	if (map->quiesced || map->choice.count == 0 || has_older_waiting(map, io) ||
	    !map_choose(map, io, worker->clock.now_ns))
		map_wait(worker, io);
	else
		io_send(worker, io);
}

static void start_all(struct worker *worker, struct list *ios)
{
	while (!list_empty(ios)) {
		struct io *io = list_first(ios, struct io, node);

		list_remove(&io->node);
		start(worker, io);
	}
}

void io_run_retries(struct worker *worker)
{
	start_all(worker, &worker->retries);
}

void io_run_fresh(struct worker *worker)
{
	/* An I/O that fails in start() can release held ones. */
	while (!list_empty(&worker->retries) || !list_empty(&worker->fresh)) {
		start_all(worker, &worker->retries);
		start_all(worker, &worker->fresh);
	}
}
