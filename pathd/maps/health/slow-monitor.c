/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Measures the latency of paths for dsm-slow.h. One timer samples the counters of the maps that
 * have I/O, and stops when all are idle. A map with a suspected or slow path gets rounds of test
 * reads.
 *
 * Test reads go only to the peers that slow_paths_regroup() has selected. A test refers to its map
 * and paths by ID, so they can be freed at any time.
 */
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "maps/paths/task.h"
#include "util/memory.h"
#include "health.h"

#define BUSY_MS 5000      /* a map counts as busy for this long after its last I/O */
#define SAMPLE_MAX_MS 800 /* below the period of the kernel, whose samples are never extended */
#define ROUND_GAP_MS 100  /* mean pause between rounds while a path is undecided */
#define ROUND_GAP_SLOW_MS 1000 /* otherwise */
#define ROUND_GAP_FACTOR 10 /* that pause is also this much longer than a round with large reads */
#define ROUND_SHARE_MS 10   /* all tests together start one round in this time at most */

static_assert(POLICY_PATHS_MAX <= DSM_SLOW_PEERS_MAX, "all paths of a map can be peers");
static_assert(DSM_SLOW_LARGE_BYTES <= TRANSFER_BUFFER_BYTES, "the large read fits its buffer");

#define ENGINE_SAMPLE_MS 100
#define MAPS_PER_SAMPLE 256 /* further busy maps alternate */

struct slow_monitor {
	struct manager *manager;
	sd_event_source *timer;
	uint32_t ticks;
	size_t busy_maps;          /* counted in the last tick */
	struct dsm_io_rate *loads; /* of each nexus, indexed by session ID */
	size_t load_count;
	struct list tests;
	size_t test_count;
};

struct timed_read {
	struct slow_test *test;
	uint32_t path_id;
	uint64_t took_us; /* or DSM_SLOW_READ_FAILED; 0: not sent */
};

/* The test reads of one map. */
struct slow_test {
	struct list node; /* in monitor->tests */
	struct slow_monitor *monitor;
	uint32_t map_id;
	uint32_t rounds;
	sd_event_source *timer; /* starts the next round */
	uint64_t sent_us;
	struct timed_read reads[POLICY_PATHS_MAX]; /* of the current round */
	struct timed_read large_reads[POLICY_PATHS_MAX];
	size_t count;
	size_t outstanding;
};

static size_t list_peers(const struct map *map, struct path *peers[POLICY_PATHS_MAX])
{
	struct path *path;
	size_t count = 0;

	list_for_each(path, &map->paths, in_map)
		if (path->latency.peer != PATH_NO_PEER)
			peers[count++] = path;
	return count;
}

static bool needs_test(const struct map *map)
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (path->latency.slow.state != DSM_SLOW_NORMAL)
			return true;
	return false;
}

static bool any_path(const struct map *map, bool (*matches)(const struct dsm_slow *path))
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (matches(&path->latency.slow))
			return true;
	return false;
}

/* ---- test reads ---- */

static void free_test(struct slow_test *test)
{
	test->monitor->test_count--;
	list_remove(&test->node);
	sd_event_source_disable_unref(test->timer);
	free(test);
}

/* The large reads of many maps must not saturate the slow link that they share. */
static uint64_t mean_gap_ms(const struct map *map, uint64_t longest_us)
{
	if (any_path(map, dsm_slow_is_undecided))
		return ROUND_GAP_MS;
	if (any_path(map, dsm_slow_needs_large_reads))
		return ROUND_GAP_SLOW_MS +
		       ROUND_GAP_FACTOR * MIN_OF(longest_us / 1000, UINT64_C(3000));
	return ROUND_GAP_SLOW_MS;
}

/* The pause varies, so that the reads do not fall into step with a regular workload. */
static void schedule_round(struct slow_test *test, const struct map *map, uint64_t longest_us)
{
	const uint64_t gap_ms = mean_gap_ms(map, longest_us);
	const uint64_t range_ms = MAX_OF(gap_ms, longest_us / 1000);
	/* Multiples of the golden ratio spread evenly over the range. */
	const uint64_t varied_ms = gap_ms / 2 + range_ms * (test->rounds * 618 % 1000) / 1000;

	timer_set(test->timer,
		  manager_now_ms(map->manager) +
			  MAX_OF(varied_ms, (uint64_t)test->monitor->test_count * ROUND_SHARE_MS));
}

static void apply_round(struct slow_test *test, struct map *map)
{
	struct dsm_slow_peer peers[POLICY_PATHS_MAX];
	enum dsm_slow_state before[POLICY_PATHS_MAX];
	struct path *paths[POLICY_PATHS_MAX];

	for (size_t i = 0; i < test->count; i++) {
		paths[i] = map_path(map, test->reads[i].path_id);
		if (!paths[i] || paths[i]->latency.peer == PATH_NO_PEER)
			return;
		before[i] = paths[i]->latency.slow.state;
		peers[i] = (struct dsm_slow_peer){ .path = &paths[i]->latency.slow,
						   .read_us = test->reads[i].took_us,
						   .large_read_us = test->large_reads[i].took_us };
	}
	dsm_slow_on_reads(peers, test->count, &map->options.path, manager_now_ms(map->manager));
	for (size_t i = 0; i < test->count; i++) {
		slow_path_report(paths[i]);
		if (peers[i].path->state != before[i])
			map_touch(map);
	}
}

static void finish_round(struct slow_test *test)
{
	const struct manager *manager = test->monitor->manager;
	struct map *map = map_by_id(test->monitor->manager, test->map_id);

	if (map)
		apply_round(test, map);
	if (map && needs_test(map))
		schedule_round(test, map, loop_now_us(manager->setup.event) - test->sent_us);
	else
		free_test(test);
}

static void on_read(struct task *task, const struct plane_result *result)
{
	struct timed_read *read = task->owner;

	if (path_test_read_finish(task, result, DSM_COMMAND_READ)->action == DSM_ACTION_OK)
		read->took_us = loop_now_us(task->manager->setup.event) - task->sent_us;
	task_free(task);
	if (--read->test->outstanding == 0)
		finish_round(read->test);
}

static const struct task_ops read_ops = {
	.purpose = "latency test",
	.data_bytes = TRANSFER_BUFFER_BYTES,
	.step = on_read,
};

static void send_read(struct slow_test *test, struct timed_read *read, const struct path *path,
		      enum test_read kind)
{
	struct task *task = task_new(path->nexus, &read_ops);

	*read = (struct timed_read){ test, path->id, DSM_SLOW_READ_FAILED };
	task->owner = read;
	test->outstanding++;
	path_test_read(task, path, kind);
}

/* The order rotates, because a LUN that executes one command at a time is slowest for the last. */
static bool start_round(struct slow_test *test, const struct map *map)
{
	struct path *peers[POLICY_PATHS_MAX];
	const size_t count = list_peers(map, peers);
	const bool large = any_path(map, dsm_slow_needs_large_reads);

	test->rounds++;
	if (count < 2)
		return false;
	test->count = count;
	test->sent_us = loop_now_us(map->manager->setup.event);
	for (size_t i = 0; i < count; i++) {
		const struct path *path = peers[(i + test->rounds) % count];

		send_read(test, &test->reads[i], path, TEST_READ_BLOCK);
		test->large_reads[i].took_us = 0;
		if (large)
			send_read(test, &test->large_reads[i], path, TEST_READ_LARGE);
	}
	return test->outstanding > 0;
}

static int on_round_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct slow_test *test = owner;
	const struct map *map = map_by_id(test->monitor->manager, test->map_id);

	if (!map || !needs_test(map))
		free_test(test);
	else if (!start_round(test, map))
		timer_set(source, manager_now_ms(map->manager) + ROUND_GAP_SLOW_MS);
	return 0;
}

static void ensure_test(struct slow_monitor *monitor, const struct map *map)
{
	struct slow_test *test;

	list_for_each(test, &monitor->tests, node)
		if (test->map_id == map->id)
			return;
	test = memory_new(sizeof(*test));
	test->timer = timer_new(map->manager->setup.event, on_round_timer, test);
	test->monitor = monitor;
	test->map_id = map->id;
	timer_set(test->timer, manager_now_ms(map->manager) + monitor->test_count * ROUND_SHARE_MS);
	list_append(&monitor->tests, &test->node);
	monitor->test_count++;
}

/* ---- sampling the counters ---- */

/* Halfway between two samples of the kernel data plane, so that each of those is read once. */
static uint64_t next_sample_ms(struct manager *manager)
{
	const uint32_t period_ms = plane_traits(manager)->samples_counters ? PLANE_SAMPLE_MS
									   : ENGINE_SAMPLE_MS;

	return next_multiple(manager_now_ms(manager) + period_ms / 2, period_ms) - period_ms / 2;
}

static bool is_monitored(const struct map *map)
{
	struct path *peers[POLICY_PATHS_MAX];

	return list_peers(map, peers) > 1 &&
	       (map->options.path.marginal || map_skips_outliers(map));
}

/*
 * Only paths that have I/O in the same sample can be compared. Under a light load, a short sample has
 * I/O on one path at most, so it is extended.
 */
static bool extends_sample(const struct map *map, uint64_t now_ms)
{
	const struct manager *manager = map->manager;
	const struct path *path;
	size_t paths_with_io = 0;

	if (!is_monitored(map) || needs_test(map))
		return false;
	list_for_each(path, &map->paths, in_map) {
		const struct dsm_slow *slow = &path->latency.slow;
		struct plane_path_stats stats = { 0 };

		if (now_ms >= slow->sampled_ms + SAMPLE_MAX_MS)
			return false;
		manager->setup.plane_ops->path_stats(manager->plane, map->id, path->id, &stats);
		paths_with_io += stats.reads + stats.writes != slow->totals.ios;
	}
	return paths_with_io == 1;
}

static void sample_map(struct slow_monitor *monitor, struct map *map, uint64_t now_ms)
{
	struct manager *manager = monitor->manager;
	struct path *path;

	list_for_each(path, &map->paths, in_map) {
		struct plane_path_stats stats = { 0 };

		manager->setup.plane_ops->path_stats(manager->plane, map->id, path->id, &stats);
		dsm_slow_sample(&path->latency.slow,
				&(struct dsm_io_totals){
					.ios = stats.reads + stats.writes,
					.bytes = stats.bytes_read + stats.bytes_written,
					.waited_us = stats.waited_us,
				},
				now_ms);
		if (path->latency.slow.rate.ios > 0)
			path->latency.busy_until_ms = now_ms + BUSY_MS;
	}
}

/* A suspicion depends on the load of the other maps, so then all counters must be current. */
static bool needs_all_samples(const struct slow_monitor *monitor)
{
	const struct slow_test *test;
	const struct path *path;

	list_for_each(test, &monitor->tests, node) {
		const struct map *map = map_by_id(monitor->manager, test->map_id);

		if (!map || !map->options.path.marginal)
			continue;
		list_for_each(path, &map->paths, in_map)
			if (path->latency.slow.state == DSM_SLOW_OUTLIER ||
			    path->latency.slow.state == DSM_SLOW_UNLOADED)
				return true;
	}
	return false;
}

static void sample_maps(struct slow_monitor *monitor, uint64_t now_ms)
{
	const size_t turns = monitor->busy_maps / (MAPS_PER_SAMPLE + 1) + 1;
	const bool all = needs_all_samples(monitor);
	struct map *map;

	monitor->ticks++;
	monitor->busy_maps = 0;
	list_for_each(map, &monitor->manager->maps->all, node) {
		if (!map_is_busy(map, now_ms))
			continue;
		monitor->busy_maps++;
		if (all ||
		    ((monitor->ticks + map->id) % turns == 0 && !extends_sample(map, now_ms)))
			sample_map(monitor, map, now_ms);
	}
}

static void sum_loads(struct slow_monitor *monitor, uint64_t now_ms)
{
	const struct nexus *nexus;
	const struct path *path;

	list_for_each(nexus, &monitor->manager->maps->nexuses, node) {
		struct dsm_io_rate sum = { 0 };

		if (nexus->id >= monitor->load_count) {
			monitor->loads = memory_resize(monitor->loads, nexus->id + 1,
						       sizeof(*monitor->loads));
			monitor->load_count = nexus->id + 1;
		}
		list_for_each(path, &nexus->paths, node) {
			if (now_ms >= path->latency.busy_until_ms)
				continue;
			sum.ios += path->latency.slow.rate.ios;
			sum.bytes += path->latency.slow.rate.bytes;
			sum.depth += path->latency.slow.rate.depth;
		}
		monitor->loads[nexus->id] = sum;
	}
}

static void compare_paths(struct slow_monitor *monitor, struct map *map, uint64_t now_ms)
{
	struct dsm_slow_peer peers[POLICY_PATHS_MAX];
	enum dsm_slow_state before[POLICY_PATHS_MAX];
	struct path *paths[POLICY_PATHS_MAX];
	const size_t count = list_peers(map, paths);

	if (count == 0 || paths[0]->latency.slow.sampled_ms != now_ms)
		return;
	for (size_t i = 0; i < count; i++) {
		before[i] = paths[i]->latency.slow.state;
		peers[i] = (struct dsm_slow_peer){ .path = &paths[i]->latency.slow,
						   .nexus = monitor->loads[paths[i]->nexus->id],
						   .is_reserve = !paths[i]->in_use };
	}
	dsm_slow_compare(peers, count, now_ms);
	for (size_t i = 0; i < count; i++) {
		const enum dsm_slow_state state = peers[i].path->state;

		if (state == DSM_SLOW_SUSPECT)
			ensure_test(monitor, map);
		else if (state != before[i])
			map_touch(map);
	}
}

static bool needs_samples(const struct manager *manager, uint64_t now_ms)
{
	const struct map *map;

	list_for_each(map, &manager->maps->all, node)
		if (map_is_busy(map, now_ms) && is_monitored(map))
			return true;
	return false;
}

static int on_sample_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct slow_monitor *monitor = owner;
	struct manager *manager = monitor->manager;
	const uint64_t now_ms = manager_now_ms(manager);
	struct map *map;

	if (!needs_samples(manager, now_ms))
		return 0;
	sample_maps(monitor, now_ms);
	sum_loads(monitor, now_ms);
	list_for_each(map, &manager->maps->all, node)
		if (is_monitored(map))
			compare_paths(monitor, map, now_ms);
	timer_set(source, next_sample_ms(manager));
	return 0;
}

static struct slow_monitor *monitor_new(struct manager *manager)
{
	struct slow_monitor *monitor = memory_new(sizeof(*monitor));

	monitor->timer = timer_new(manager->setup.event, on_sample_timer, monitor);
	monitor->manager = manager;
	list_init(&monitor->tests);
	return monitor;
}

void slow_monitor_on_io(struct map *map)
{
	struct manager *manager = map->manager;
	const uint64_t now_ms = manager_now_ms(manager);
	struct path *path;

	/* Even a map with one path adds to the load of its session. */
	list_for_each(path, &map->paths, in_map)
		path->latency.busy_until_ms = now_ms + BUSY_MS;
	if (!is_monitored(map))
		return;
	if (!manager->maps->slow_monitor)
		manager->maps->slow_monitor = monitor_new(manager);
	timer_set_earlier(manager->maps->slow_monitor->timer, next_sample_ms(manager));
}

void slow_monitor_free(struct manager *manager)
{
	struct slow_monitor *monitor = take(manager->maps->slow_monitor);
	struct slow_test *test, *after;

	if (!monitor)
		return;
	list_for_each_safe(test, after, &monitor->tests, node)
		free_test(test);
	sd_event_source_disable_unref(monitor->timer);
	free(monitor->loads);
	free(monitor);
}
