/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Applies the no-path policy to each I/O. The map's timer restarts whenever a path returns, so
 * paths that return and then fail again would keep an I/O open indefinitely.
 *
 * From its first wait or path failure, an I/O uses up no-path-timeout while the map has no working
 * path: one that responds and has passed the transfer test. The test does not detect every fault,
 * so all time counts once the I/O has failed on tested paths more often than the map has paths.
 *
 * An I/O that is held behind an overlapping one shares the time and the path failures of that I/O.
 * Otherwise each would get the whole timeout in turn.
 */
#include "io.h"
#include "map.h"

/* Failed paths count too, although the table no longer lists them. */
static unsigned int count_paths(const struct engine_map *map)
{
	const struct engine_path *path;
	unsigned int count = 0;

	list_for_each(path, &map->paths, node)
		count++;
	return count;
}

static bool exceeds_paths(const struct engine_map *map, unsigned int failures)
{
	return failures > 0 && failures > count_paths(map);
}

static uint64_t spent_ms(const struct worker *worker, const struct io *io)
{
	const struct io_deadline *deadline = &io->deadline;

	if (!deadline->running)
		return 0;
	if (exceeds_paths(io->map, deadline->tested_failures))
		return deadline->spent_ms + worker->clock.now_ms - deadline->mark_ms;
	return deadline->spent_ms + map_no_path_total_ms(worker, io->map) -
	       deadline->no_path_mark_ms;
}

void deadline_update(struct worker *worker, struct io *io)
{
	io->deadline.spent_ms = spent_ms(worker, io);
	io->deadline.mark_ms = worker->clock.now_ms;
	io->deadline.no_path_mark_ms = map_no_path_total_ms(worker, io->map);
	io->deadline.running = true;
}

bool deadline_has_passed(const struct worker *worker, const struct io *io)
{
	return spent_ms(worker, io) >= io->map->spec.no_path_timeout_ms;
}

static void arm_for(struct worker *worker, const struct io *io)
{
	struct engine_map *map = io->map;
	const uint64_t now_ms = worker->clock.now_ms;
	const uint64_t timeout_ms = map->spec.no_path_timeout_ms;
	uint64_t used_ms;

	if (map->spec.no_path != PLANE_NO_PATH_TIMEOUT || !map->no_path.all_paths_down ||
	    map->no_path.expired)
		return;
	used_ms = spent_ms(worker, io);
	if (used_ms <= now_ms - map->no_path.since_ns / NS_PER_MS)
		return; /* the map's own timeout expires first */
	timer_arm_sooner(&worker->timers, &map->no_path.timer,
			 (now_ms + (used_ms < timeout_ms ? timeout_ms - used_ms : 1)) * NS_PER_MS);
}

void deadline_arm(struct worker *worker, struct engine_map *map)
{
	const struct io *io;

	list_for_each(io, &map->waiting, node)
		arm_for(worker, io);
	list_for_each(io, &map->ordered, order_node) {
		if (io->state == IO_HELD)
			arm_for(worker, io);
	}
}

void deadline_on_wait(struct worker *worker, struct io *io)
{
	deadline_update(worker, io);
	arm_for(worker, io);
}

static bool has_no_time_left(const struct io *io)
{
	const struct plane_map_spec *spec = &io->map->spec;

	return spec->no_path == PLANE_NO_PATH_FAIL ||
	       (spec->no_path == PLANE_NO_PATH_TIMEOUT &&
		io->deadline.spent_ms >= spec->no_path_timeout_ms);
}

void deadline_on_path_failure(struct worker *worker, struct io *io)
{
	struct io_deadline *deadline = &io->deadline;

	if (!io->path->config.untested && deadline->tested_failures < UINT16_MAX)
		deadline->tested_failures++;
	deadline_update(worker, io);
	if (!has_no_time_left(io))
		return;
	/* It has returned to the same untested path, so no other path was able to take it. */
	if (io->path->config.untested && deadline->late_path_id == io->path->config.path_id)
		io->attempts.path_failures =
			(uint16_t)MAX_OF((unsigned int)io->attempts.path_failures,
					 count_paths(io->map) + 1);
	deadline->late_path_id = io->path->config.path_id;
	deadline->late_failures++;
}

static void inherit_failures(const struct engine_map *map, uint16_t *failures, uint16_t earlier)
{
	const uint16_t inherited = (uint16_t)MIN_OF((unsigned int)earlier, count_paths(map));

	*failures = MAX_OF(*failures, inherited);
}

/* The inherited failures alone never forbid a retry, so @io is still sent at least once. */
void deadline_inherit(struct worker *worker, struct io *io, const struct io *earlier)
{
	const uint64_t age_ms = worker->clock.now_ms - io->started_ms;
	const uint64_t inherited_ms = MIN_OF(earlier->deadline.spent_ms, age_ms);

	deadline_update(worker, io);
	io->deadline.spent_ms = MAX_OF(io->deadline.spent_ms, inherited_ms);
	inherit_failures(io->map, &io->attempts.path_failures, earlier->attempts.path_failures);
	inherit_failures(io->map, &io->deadline.tested_failures, earlier->deadline.tested_failures);
	arm_for(worker, io);
}

static bool has_tested_path(const struct engine_map *map)
{
	for (size_t i = 0; i < map->choice.count; i++)
		if (!map->choice.paths[i]->config.untested)
			return true;
	return map->spec.has_reserve;
}

/* An untested path may have recovered, because its test is repeated only after a backoff. */
static bool completes_other_io(const struct engine_map *map)
{
	for (size_t i = 0; i < map->choice.count; i++) {
		const struct engine_path *path = map->choice.paths[i];

		if (path_transfers(path) != path->transfers_at_enable)
			return true;
	}
	return false;
}

/*
 * If paths return faster than the I/O fails on them, the map is never without a path. The I/O is
 * treated as having none once it has failed more often than the map has paths, unless a path has
 * passed its test or completes other I/O. Failures on untested paths are no evidence against a
 * tested path.
 */
bool deadline_forbids_retry(const struct io *io)
{
	const struct io_deadline *deadline = &io->deadline;
	const struct engine_map *map = io->map;

	if (!has_no_time_left(io) || !exceeds_paths(map, io->attempts.path_failures))
		return false;
	if (has_tested_path(map))
		return exceeds_paths(map, deadline->late_failures) &&
		       exceeds_paths(map, deadline->tested_failures);
	return deadline->late_failures >= (completes_other_io(map) ? count_paths(map) : 1);
}
