/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Applies the no-path policy to each I/O. The map's timer restarts whenever a path returns, so
 * paths that return and then fail again would keep an I/O open indefinitely.
 *
 * An I/O uses up no-path-timeout while it waits without a usable path that responds, and during all
 * attempts after it has failed as many paths as the map has. A wait for a free slot or a write drain
 * with a responding path counts only after yet another failure. An I/O that is held behind an
 * overlapping one shares the time and the path failures of that I/O. Otherwise each would get the
 * whole timeout in turn.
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

static uint64_t waiting_clock_ms(const struct worker *worker, const struct io *io)
{
	return io->deadline.all_time_counts ? worker->clock.now_ms
					    : map_no_path_total_ms(worker, io->map);
}

static uint64_t spent_while_waiting_ms(const struct worker *worker, const struct io *io)
{
	return io->deadline.spent_ms + waiting_clock_ms(worker, io) - io->deadline.mark_ms;
}

static bool is_timed(const struct engine_map *map)
{
	return map->spec.no_path == PLANE_NO_PATH_TIMEOUT && map->no_path.all_paths_down &&
	       !map->no_path.expired;
}

bool deadline_has_passed(const struct worker *worker, const struct io *io)
{
	return spent_while_waiting_ms(worker, io) >= io->map->spec.no_path_timeout_ms;
}

static void arm_for(struct worker *worker, const struct io *io)
{
	const uint64_t timeout_ms = io->map->spec.no_path_timeout_ms;
	const uint64_t left_ms = timeout_ms -
				 MIN_OF(spent_while_waiting_ms(worker, io), timeout_ms);

	/* For all other I/O, the map's own timeout expires first. */
	if (io->deadline.spent_ms > 0 || io->deadline.all_time_counts ||
	    io->deadline.mark_ms < io->map->no_path.earlier_ms)
		timer_arm_sooner(&worker->timers, &io->map->no_path.timer,
				 (worker->clock.now_ms + MAX_OF(left_ms, UINT64_C(1))) * NS_PER_MS);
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
	if (io->attempts.path_failures > 0 && io->attempts.path_failures >= count_paths(io->map))
		io->deadline.spent_ms += worker->clock.now_ms - io->deadline.mark_ms;
	io->deadline.all_time_counts = io->attempts.path_failures > count_paths(io->map);
	io->deadline.mark_ms = waiting_clock_ms(worker, io);
	if (is_timed(io->map))
		arm_for(worker, io);
}

void deadline_on_resume(struct worker *worker, struct io *io)
{
	io->deadline.spent_ms = spent_while_waiting_ms(worker, io);
	io->deadline.mark_ms = worker->clock.now_ms;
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
	if (io->attempts.path_failures > count_paths(io->map))
		io->deadline.spent_ms += worker->clock.now_ms - io->deadline.mark_ms;
	io->deadline.mark_ms = worker->clock.now_ms;
	io->deadline.late_failures += has_no_time_left(io);
}

/* The inherited failures alone never forbid a retry, so @io is still sent at least once. */
void deadline_inherit(struct worker *worker, struct io *io, const struct io *earlier)
{
	const uint64_t age_ms = worker->clock.now_ms - io->started_ms;
	const uint64_t inherited_ms = MIN_OF(earlier->deadline.spent_ms, age_ms);
	const uint64_t spent_ms = spent_while_waiting_ms(worker, io);
	const uint16_t failures = (uint16_t)MIN_OF((unsigned int)earlier->attempts.path_failures,
						   count_paths(io->map));

	io->attempts.path_failures = MAX_OF(io->attempts.path_failures, failures);
	if (inherited_ms <= spent_ms)
		return;
	io->deadline.spent_ms += inherited_ms - spent_ms;
	if (is_timed(io->map))
		arm_for(worker, io);
}

static bool has_tested_path(const struct engine_map *map)
{
	for (size_t i = 0; i < map->choice.count; i++)
		if (!map->choice.paths[i]->config.untested)
			return true;
	return false;
}

/*
 * If paths return faster than the I/O fails on them, the map is never without a path. The I/O is
 * treated as having none once it has failed more often than the map has paths. A path that has
 * passed its transfer test may have recovered, so failures before the timeout do not count then.
 */
bool deadline_forbids_retry(const struct io *io)
{
	if (io->deadline.late_failures == 0 || !has_no_time_left(io))
		return false;
	return (has_tested_path(io->map) ? io->deadline.late_failures
					 : io->attempts.path_failures) > count_paths(io->map);
}
