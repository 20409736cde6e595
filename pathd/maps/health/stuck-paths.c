/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fails a path that completes nothing while another path of its map works, although its session
 * responds to pings. Examples are a gateway that responds with BUSY, which the kernel retries for
 * minutes, and a closed command window.
 *
 * While a map has stalled requests, its paths get test reads. A path is stuck if it completes
 * neither its test read nor any I/O, while later test reads on another path keep completing. A LUN
 * that is slow on all paths delays those too.
 */
#include "base/cleanup.h"
#include "pathd/scsi-cdb.h"

#include "maps/task.h"
#include "health.h"

#define READ_GAP_MS 1000  /* between the test reads of a path */
#define OVERTAKEN_MS 2000 /* our limit: how long other paths may overtake a test read */

/* The kernel counts each command of a path check as a read, so compare bytes instead of requests. */
static uint64_t count_transferred(const struct path *path)
{
	const struct manager *manager = path->nexus->manager;
	const struct plane_ops *ops = manager->setup.plane_ops;
	struct plane_path_stats stats = { 0 };

	if (ops->host)
		ops->host->read_counters(manager->plane, path->map->id);
	ops->path_stats(manager->plane, path->map->id, path->id, &stats);
	return stats.bytes_read + stats.bytes_written;
}

/* The data plane avoids an unresponsive session itself, and decides when to drop it. */
static bool is_candidate(const struct path *path)
{
	return path_allows(path, PATH_HOLDS_IO | PATH_HOLDS_COMMAND | PATH_HOLD_REVALIDATION |
					 PATH_HOLD_UNRESPONSIVE);
}

static void start_waiting(struct path *path, uint64_t now_ms)
{
	path->latency.progress.waiting_ms = now_ms;
	path->latency.progress.overtaken_ms = 0;
	path->latency.progress.transferred = count_transferred(path);
}

/* The path returns when it passes the transfer test, or when no other path is left. */
static void fail(struct path *path, const struct path *working, uint64_t now_ms)
{
	char stuck_name[32], working_name[32];

	path_name(path, stuck_name);
	path_name(working, working_name);
	map_event(path->map, EVENT_STATE_CHANGE, MANAGER_EVENT_WARNING,
		  "failing path %s: it has completed no I/O for %.0f s, while path %s works",
		  stuck_name, (double)(now_ms - path->latency.progress.waiting_ms) / 1000,
		  working_name);
	path->latency.progress.waiting_ms = 0;
	path_event(path, &(struct dsm_path_event){ .kind = DSM_PATH_STUCK });
}

static void on_overtaken(struct path *path, const struct path *working)
{
	const uint64_t now_ms = manager_now_ms(path->nexus->manager);
	struct path_progress *progress = &path->latency.progress;

	if (!is_candidate(path) || count_transferred(path) != progress->transferred)
		start_waiting(path, now_ms);
	else if (progress->overtaken_ms == 0)
		progress->overtaken_ms = now_ms;
	else if (working->latency.progress.sent_ms >= progress->overtaken_ms + OVERTAKEN_MS)
		fail(path, working, now_ms);
}

static void on_read(struct task *task, const struct plane_result *result)
{
	struct path *path = task->path;
	const struct dsm_rule *rule = path_test_read_finish(task, result, DSM_COMMAND_PROBE);
	struct path *other, *after;

	task_free(take(path->latency.progress.read));
	if (rule->action == DSM_ACTION_OK) {
		path->latency.progress.waiting_ms = 0;
		list_for_each_safe(other, after, &path->map->paths, in_map)
			if (other->in_use && other->latency.progress.waiting_ms != 0 &&
			    other->latency.progress.waiting_ms < path->latency.progress.sent_ms)
				on_overtaken(other, path);
	}
}

static const struct task_ops read_ops = {
	.purpose = "progress test",
	.data_bytes = TRANSFER_BUFFER_BYTES,
	.step = on_read,
};

static void send_read(struct path *path, uint64_t now_ms)
{
	struct task *task = task_new(path->nexus, &read_ops);

	if (!task)
		return;
	task->path = path;
	path->latency.progress.read = task;
	path->latency.progress.sent_ms = now_ms;
	path_test_read(task, path, TEST_READ_BLOCK);
}

static bool has_overdue_read(const struct map *map, uint64_t now_ms)
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (path->in_use && path->latency.progress.waiting_ms != 0 &&
		    now_ms >= path->latency.progress.waiting_ms + READ_GAP_MS)
			return true;
	return false;
}

/* The other path groups get reads only if needed, because a read can move the LUN to them. */
void stuck_paths_on_report(struct map *map, const struct plane_io_report *report)
{
	const uint64_t now_ms = manager_now_ms(map->manager);
	const bool waits_for_target = report->stalled > 0 && (report->wait == PLANE_WAIT_RESPONSE ||
							      report->wait == PLANE_WAIT_SLOT);
	const bool may_compare = waits_for_target && map_count_usable(map, NULL) > 1;
	const bool all_groups = has_overdue_read(map, now_ms);
	struct path *path;

	list_for_each(path, &map->paths, in_map) {
		struct path_progress *progress = &path->latency.progress;

		if (!may_compare || !(path->in_use || all_groups) || !is_candidate(path)) {
			progress->waiting_ms = 0;
			continue;
		}
		if (progress->read == NULL && now_ms >= progress->sent_ms + READ_GAP_MS)
			send_read(path, now_ms);
		if (progress->read && progress->waiting_ms == 0)
			start_waiting(path, now_ms);
	}
}
