/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Logins, probes and path checks are small, and succeed on a network that drops large frames. That
 * is a property of the connection, so one read of one LUN tests it for all paths of the session. A
 * path that has failed under I/O also gets a separate test; see task-check.c.
 */

#include "base/array.h"
#include "base/cleanup.h"
#include "maps/paths/task.h"
#include "health.h"
#include "maps/paths/paths.h"

#define WAIT_MS 1000  /* how long a login and the last path of a map wait for the test */
#define RETRY_MS 1000 /* delay after a LUN has failed the test */
#define PAUSE_FIRST_MS 2000u
#define PAUSE_MAX_MS 60000u

/* The other events would be about a request that no user has made. */
#define PATH_EVENTS                                                                            \
	(DSM_EVENT_ATTENTION | DSM_EVENT_PG_REFRESH | DSM_EVENT_NOT_OWNER | DSM_EVENT_HEALTH | \
	 DSM_EVENTS_REVALIDATE)

static void set_state(struct nexus *nexus, enum transfer_state state)
{
	struct path *path;

	if (nexus->transfer.state == state)
		return;
	/* Only transfer_test_on_login() requires a new test, or revokes one that has passed. */
	assert(state != TRANSFER_PENDING && nexus->transfer.state != TRANSFER_PASSED);
	nexus->transfer.state = state;
	list_for_each(path, &nexus->paths, node)
		map_touch(path->map);
	if (nexus->state == MANAGER_SESSION_PROBING)
		nexus_settle(nexus);
}

/* Returns the first testable path with at least this ID, wrapping around; or NULL. */
static struct path *find_path(struct nexus *nexus, uint32_t path_id)
{
	struct path *first = NULL;
	struct path *path;

	list_for_each(path, &nexus->paths, node) {
		if (!path_is_testable(path))
			continue;
		if (path->id >= path_id)
			return path;
		if (!first)
			first = path;
	}
	return first;
}

static void finish(struct nexus *nexus, enum transfer_state state)
{
	task_free(take(nexus->transfer.task));
	set_state(nexus, state);
}

static void send_read(struct task *task)
{
	struct nexus_transfer *transfer = &task->nexus->transfer;
	const struct path *path = find_path(task->nexus, transfer->path_id);

	if (!path) {
		finish(task->nexus, TRANSFER_UNPROVEN);
		return;
	}
	if (transfer->deferred)
		return;
	if (path->id != transfer->path_id)
		dsm_attempts_restart(&task->attempts);
	transfer->path_id = path->id;
	transfer->unanswered = true;
	path_test_read(task, path, TEST_READ_LOGIN);
}

static void send_at(struct task *task, uint64_t at_ms)
{
	if (at_ms <= manager_now_ms(task->manager))
		send_read(task);
	else
		task_sleep_until(task, at_ms);
}

static void pass(struct nexus *nexus)
{
	if (nexus->transfer.ping_data == PING_DATA_RETRIED)
		nexus->transfer.ping_data = PING_DATA_ON;
	nexus->transfer.pause_ms = 0;
	condition_clear(&nexus->origin, CONDITION_TRANSFER_BLOCKED);
	finish(nexus, TRANSFER_PASSED);
}

/*
 * The read is retried like any I/O. If it would fail its path, the next LUN is tried, so that one
 * LUN cannot keep the others out of use.
 */
static void on_result(struct task *task, const struct plane_result *result)
{
	const struct dsm_retry_context context = {
		.now_ms = manager_now_ms(task->manager),
		.may_fail_over = true,
	};
	struct nexus *nexus = task->nexus;
	struct path *path = path_at(nexus, task->command.lun);
	const struct dsm_rule *rule = path_test_read_finish(task, result, DSM_COMMAND_READ);
	const struct dsm_step step = dsm_decide(rule, DSM_COMMAND_READ, &task->attempts, &context);
	bool fails_path, concerns_path;

	nexus->transfer.unanswered = result->outcome == PLANE_OUTCOME_LOST ||
				     result->outcome == PLANE_OUTCOME_TIMEOUT;
	fails_path = path && step.kind == DSM_STEP_FAIL_PATH &&
		     path_count_tested_siblings(path) > 0;
	concerns_path = path && (fails_path || (rule->events & PATH_EVENTS));
	if (concerns_path && !path_on_rule(path, task->number, rule, fails_path))
		path = NULL;
	if (rule->action == DSM_ACTION_OK || rule->then == DSM_ACTION_CALLER) {
		pass(nexus);
	} else if (!path || !path_is_testable(path)) {
		send_read(task);
	} else if (step.kind == DSM_STEP_SAME || step.kind == DSM_STEP_OTHER) {
		send_at(task, step.at_ms);
	} else {
		nexus->transfer.path_id++;
		send_at(task, context.now_ms + RETRY_MS);
	}
}

/*
 * A slow barrier on one LUN must not keep the other LUNs of the session out of use. But a test that
 * has blocked the previous connection would block the barrier again, so it waits for the drain.
 */
static void on_tick(struct task *task)
{
	if (!transfer_test_has_timed_out(task->nexus))
		task->nexus->transfer.deferred = false;
	set_state(task->nexus, TRANSFER_UNPROVEN);
	if (!task->busy)
		send_read(task);
}

static const struct task_ops test_ops = {
	.purpose = "transfer test",
	.data_bytes = TRANSFER_BUFFER_BYTES,
	.own_events = PATH_EVENTS, /* on_result() also decides whether they fail the path */
	.step = on_result,
	.tick = on_tick,
};

static void start(struct nexus *nexus)
{
	struct nexus_transfer *transfer = &nexus->transfer;
	const uint64_t now_ms = manager_now_ms(nexus->manager);

	transfer->task = task_new(nexus, &test_ops);
	/* The disk may be slow. */
	transfer->task->command.interrupted = transfer_test_has_timed_out(nexus);
	if (transfer->state == TRANSFER_PENDING)
		task_sleep_until(transfer->task, now_ms + WAIT_MS);
	send_at(transfer->task, now_ms + transfer->pause_ms);
}

void transfer_test_start(struct map *map)
{
	struct nexus *unsettled = NULL;
	struct path *path;

	list_for_each(path, &map->paths, in_map) {
		struct nexus *nexus = path->nexus;

		if (nexus->transfer.state == TRANSFER_PASSED || nexus->transfer.task)
			continue;
		if (path_is_testable(path))
			start(nexus);
		else if (nexus->state == MANAGER_SESSION_PROBING && nexus->probes.running == 0)
			unsettled = nexus;
	}
	/* Its login may be waiting for the test of a path that has just become inactive. */
	if (unsettled)
		nexus_settle(unsettled);
}

/* A test that blocks the connection also blocks small I/O, so repeat it with a backoff. */
void transfer_test_on_login(struct nexus *nexus, bool draining)
{
	nexus->transfer.deferred = draining;
	nexus->transfer.state = transfer_test_has_timed_out(nexus) ? TRANSFER_UNPROVEN
								   : TRANSFER_PENDING;
	nexus->transfer.unanswered = false;
}

void transfer_test_on_drained(struct nexus *nexus)
{
	struct nexus_transfer *transfer = &nexus->transfer;
	const bool waits = transfer->deferred && transfer->task;

	transfer->deferred = false;
	if (waits)
		send_at(transfer->task, manager_now_ms(nexus->manager) + transfer->pause_ms);
}

static enum ping_data next_ping_data(enum ping_data now, bool closed_during_test)
{
	switch (now) {
	case PING_DATA_ON:
		return closed_during_test ? PING_DATA_PAUSED : now;
	case PING_DATA_PAUSED:
		return closed_during_test ? PING_DATA_ON : PING_DATA_RETRIED;
	case PING_DATA_RETRIED:
		return closed_during_test ? PING_DATA_OFF : now;
	case PING_DATA_OFF:
		break;
	}
	return now;
}

void transfer_test_on_down(struct nexus *nexus, enum plane_down reason)
{
	struct nexus_transfer *transfer = &nexus->transfer;
	const bool closed = reason == PLANE_DOWN_RESET || reason == PLANE_DOWN_PROTOCOL;
	const bool timed_out = reason == PLANE_DOWN_TIMEOUT || reason == PLANE_DOWN_RECOVERY;

	transfer->ping_data = next_ping_data(transfer->ping_data, transfer->unanswered && closed);
	transfer->broken_by_probes = timed_out && nexus->state == MANAGER_SESSION_PROBING;
	if (!transfer->unanswered || !timed_out)
		return;
	transfer->path_id++;
	transfer->pause_ms = transfer->pause_ms ? MIN_OF(2 * transfer->pause_ms, PAUSE_MAX_MS)
						: PAUSE_FIRST_MS;
	condition_raise(&nexus->origin, CONDITION_TRANSFER_BLOCKED,
			"small commands to %s succeeded, but a transfer of %u KiB got no response",
			nexus->portal, TRANSFER_BYTES / 1024);
}
