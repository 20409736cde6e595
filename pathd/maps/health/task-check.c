/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The path check. It tests that the LUN is ready, and optionally that it can be read. Every second
 * periodic check also tests that its WWID is unchanged: a target can reuse a LUN number without notice.
 * The commands of one check are sent as a batch, because I/O waits for the result after a LUN change.
 *
 * Each nexus limits its concurrent checks. Otherwise a command could time out before it is sent,
 * queued behind those of a thousand other LUNs.
 */
#include <stdlib.h>
#include <string.h>

#include "pathd/dsm-quirks.h"
#include "pathd/scsi-cdb.h"

#include "maps/identity/identity.h"
#include "maps/luns/luns.h"
#include "maps/paths/paths.h"
#include "maps/paths/routine.h"
#include "maps/paths/task.h"
#include "util/memory.h"
#include "health.h"

#define SERIAL_BYTES 252
#define LATE_US 1000000 /* our limit: a slower response means that the target is overloaded */
#define DEFER_MS 1000   /* the check is repeated after this time while it is deferred or blocked */
#define ROUNDS_MAX 8    /* our limit: repetitions of a check due to further LUN changes */

struct check_command {
	struct plane_command command;
	struct dsm_outcome outcome;
	uint32_t transferred;
	bool requested;
	bool due; /* it has not been sent, or has got TASK SET FULL */
};

struct check_commands {
	struct check_command ready;
	struct check_command page_83, page_80; /* sent only if the LUN provided them before */
	size_t outstanding;                    /* outstanding commands */
	bool is_recheck;                       /* queued in nexus->rechecks, not ->checks */
	bool reads_wwid;
	bool is_test; /* the read is a transfer test */
	uint64_t sent_us;
	uint64_t responses;        /* of the nexus's checks, when the commands were sent */
	uint64_t blocked_until_ms; /* see waits_for_earlier_command(); 0: it does not wait */
	uint8_t data_83[DSM_PROBE_PAGE_83_MAX];
	uint8_t data_80[SERIAL_BYTES];
};

/* ---- sending the commands ---- */

static void on_all_completed(struct task *task);
static void release_slot(const struct task *task);

static uint64_t took_us(const struct task *task)
{
	return loop_now_us(task->manager->setup.event) - task->check_commands->sent_us;
}

static const struct check_command *first_command(const struct check_commands *check_commands)
{
	if (check_commands->ready.requested)
		return &check_commands->ready;
	return check_commands->page_83.requested ? &check_commands->page_83
						 : &check_commands->page_80;
}

static void on_completed(struct plane_command *command, const struct plane_result *result)
{
	struct check_command *check_command = container_of(command, struct check_command, command);
	struct task *task = command->owner;

	task_read_outcome(result, &check_command->outcome);
	if (!task->orphan)
		path_find_remedy(task->path, &check_command->outcome);
	check_command->transferred = result->transferred;
	check_command->due = result->outcome == PLANE_OUTCOME_RESPONSE &&
			     result->status == SCSI_TASK_SET_FULL;
	if (!task->orphan && check_command == first_command(task->check_commands) &&
	    result->outcome == PLANE_OUTCOME_RESPONSE)
		latency_add(&task->path->latency.check, (result->took_us ?: took_us(task)) * 1000);
	task->busy = --task->check_commands->outstanding > 0;
	if (task->busy)
		return;
	if (task->timer)
		timer_stop(task->timer);
	release_slot(task);
	if (task->orphan)
		task_free(task);
	else
		on_all_completed(task);
}

static uint32_t check_timeout_ms(const struct task *task)
{
	const struct map *map = task->path->map;

	return map && map->config->verify_timeout_ms ? map->config->verify_timeout_ms
						     : task_timeout_ms(task);
}

static void prepare(struct task *task, struct check_command *check_command, void *data,
		    uint32_t data_length)
{
	*check_command = (struct check_command){
		.requested = true,
		.due = true,
		.command = {
			.session_id = task->command.session_id,
			.lun = task->path->lun,
			.routine = task->command.routine,
			.data = data,
			.data_length = data_length,
			.timeout_ms = check_timeout_ms(task),
			.done = on_completed,
			.owner = task,
		},
	};
}

static void prepare_page(struct task *task, struct check_command *check_command, uint8_t page,
			 void *data, uint16_t data_length)
{
	prepare(task, check_command, data, data_length);
	check_command->command.cdb_length =
		(uint8_t)scsi_cdb_inquiry_vpd(check_command->command.cdb, page, data_length);
}

static void submit(struct task *task, struct check_command *check_command, bool more)
{
	if (!check_command->due)
		return;
	check_command->due = false;
	check_command->command.more = more;
	lun_send_command(task->manager, &check_command->command, task->ops->purpose);
}

static bool needs_revalidation(const struct task *task)
{
	return task->path->revalidation_seq < task->revalidation_seq;
}

/*
 * The read finds a gateway that has lost its backend. But LIO cannot abort it if the backend hangs,
 * which costs all LUNs their session. So only a map that has I/O, and that risk anyway, gets the read.
 * A failed path always gets it, because a read may be what has failed.
 */
static bool checks_with_read(const struct path *path)
{
	const struct map *map = path->map;

	if (map->config->verify_with != CONFIG_VERIFY_AUTO)
		return map->config->verify_with == CONFIG_VERIFY_READ;
	return map_has_quirk(map, DSM_QUIRK_CHECK_WITH_READ) &&
	       (map_is_busy(map, manager_now_ms(map->manager)) || !dsm_path_in_service(&path->dsm));
}

static size_t count_due(const struct check_commands *check_commands)
{
	return (size_t)check_commands->ready.due + check_commands->page_83.due +
	       check_commands->page_80.due;
}

static void prepare_commands(struct task *task)
{
	struct path *path = task->path;
	const struct dsm_identity *known = &path->dsm.lun.identity;
	struct check_commands *check_commands = task->check_commands;
	/* Only a path that works gets fewer than all commands. */
	const bool complete = path->revalidation_seq < task->nexus->revalidation_seq ||
			      !path->map || !dsm_path_in_service(&path->dsm) ||
			      path->dsm.needs_test;
	const bool only_wwid = path->wwid_requested;
	const bool is_working = !complete && path->dsm.state == DSM_PATH_USABLE;

	task->revalidation_seq = task->nexus->revalidation_seq;
	task->wwid_check_seq = task->manager->maps->wwid_check_seq;
	path->wwid_requested = false;
	task->command.routine &= !complete && !only_wwid;
	check_commands->reads_wwid |= complete || only_wwid ||
				      manager_now_ms(task->manager) >= path->wwid_due_ms;
	check_commands->ready = check_commands->page_83 = check_commands->page_80 =
		(struct check_command){ 0 };
	if (check_commands->reads_wwid && known->count > 0)
		prepare_page(task, &check_commands->page_83, 0x83, check_commands->data_83,
			     sizeof(check_commands->data_83));
	if (check_commands->reads_wwid && known->serial[0])
		prepare_page(task, &check_commands->page_80, 0x80, check_commands->data_80,
			     sizeof(check_commands->data_80));
	/* A read shows that the LUN is ready as well. */
	if (count_due(check_commands) > 0 && is_working && (only_wwid || checks_with_read(path)))
		return;
	prepare(task, &check_commands->ready, NULL, 0);
	/*
	 * During a revalidation, each LUN repeats the same unit attention. That must not start a
	 * new one.
	 */
	check_commands->ready.command.is_probe = needs_revalidation(task);
	check_commands->ready.command.cdb_length =
		(uint8_t)scsi_cdb_test_unit_ready(check_commands->ready.command.cdb);
}

/* The LUN's queue may never have room for the whole batch, so repeat only what it has rejected. */
static void send_commands(struct task *task)
{
	struct check_commands *check_commands = task->check_commands;

	if (count_due(check_commands) == 0 ||
	    task->revalidation_seq != task->nexus->revalidation_seq)
		prepare_commands(task);
	task->busy = true;
	check_commands->outstanding = count_due(check_commands);
	if (check_commands->blocked_until_ms == 0)
		check_commands->responses = task->nexus->checks.responses;
	check_commands->sent_us = loop_now_us(task->manager->setup.event);
	task_sleep_until(task, (check_commands->sent_us + LATE_US) / 1000);
	submit(task, &check_commands->ready, count_due(check_commands) > 1);
	submit(task, &check_commands->page_83, count_due(check_commands) > 1);
	submit(task, &check_commands->page_80, false);
}

/* ---- limiting concurrent checks ---- */

static void start_queued_checks(struct check_queue *queue)
{
	while (!list_empty(&queue->waiting) &&
	       queue->outstanding + queue->limit_reduction < CHECKS_PER_NEXUS + queue->timeouts) {
		struct task *task = list_first(&queue->waiting, struct task, in_check_queue);

		list_remove(&task->in_check_queue);
		queue->outstanding++;
		send_commands(task);
	}
}

static struct check_queue *queue_of(struct nexus *nexus, const struct task *task)
{
	return task->check_commands->is_recheck ? &nexus->rechecks : &nexus->checks;
}

/*
 * Hanging LUNs are rechecked repeatedly and hold a slot until they time out, so they get a separate
 * queue.
 */
static void enqueue_check(struct task *task)
{
	const struct dsm_rule *failed_by = task->path->dsm.rule;
	struct check_queue *queue;
	struct list *before;

	task->check_commands->is_recheck = !dsm_path_in_service(&task->path->dsm) && failed_by &&
					   failed_by->transport == DSM_TRANSPORT_TIMEOUT;
	queue = queue_of(task->nexus, task);
	/* A routine check lets all others pass. */
	before = queue->waiting.prev;
	while (!task->command.routine && before != &queue->waiting &&
	       list_entry(before, struct task, in_check_queue)->command.routine)
		before = before->prev;
	list_insert_between(&task->in_check_queue, before, before->next);
	start_queued_checks(queue);
}

/*
 * Lowers the limit while responses are slow. On an overloaded target each command waits for all
 * others, and those outside its command window are overtaken repeatedly. Fewer checks avoid false
 * timeouts.
 */
static void adapt_limit(struct check_queue *queue, bool late)
{
	queue->timeouts = 0;
	if (late && queue->limit_reduction < CHECKS_PER_NEXUS - CHECKS_PER_SLOW_NEXUS)
		queue->limit_reduction++;
	else if (!late && queue->limit_reduction > 0)
		queue->limit_reduction--;
}

static bool was_lost(const struct check_command *check_command)
{
	return check_command->requested &&
	       check_command->outcome.transport != DSM_TRANSPORT_DELIVERED;
}

static bool any_lost(const struct check_commands *check_commands)
{
	return was_lost(&check_commands->ready) || was_lost(&check_commands->page_83) ||
	       was_lost(&check_commands->page_80);
}

/* Also called for an orphaned task, because its commands have occupied the slot until now. */
static void release_slot(const struct task *task)
{
	struct nexus *nexus = nexus_by_id(task->manager, task->command.session_id);
	struct check_queue *queue;

	if (!nexus || nexus->number != task->number)
		return;
	queue = queue_of(nexus, task);
	queue->outstanding--;
	queue->responses += !any_lost(task->check_commands);
	if (first_command(task->check_commands)->outcome.transport == DSM_TRANSPORT_TIMEOUT)
		queue->timeouts++;
	else
		adapt_limit(queue, took_us(task) > LATE_US);
	start_queued_checks(queue);
}

/* ---- evaluating the responses ---- */

/*
 * The kernel aborts a command long after its timeout, and further commands are refused until then.
 * Retry them for as long as a response may take, so that both data planes reach the same verdict.
 */
static bool waits_for_earlier_command(struct task *task)
{
	const uint64_t now_ms = manager_now_ms(task->manager);
	uint64_t *until_ms = &task->check_commands->blocked_until_ms;

	if (*until_ms == 0) {
		*until_ms = now_ms + check_timeout_ms(task);
		path_decide_health(task->path, DSM_HEALTH_CHECK_LATE, false);
	}
	if (now_ms >= *until_ms)
		return false;
	task_sleep_until(task, now_ms + DEFER_MS);
	return true;
}

/* Returns true if the check has got no response, and is sent again. */
static bool repeat_if_late(struct task *task, const struct dsm_rule *rule)
{
	struct check_commands *check_commands = task->check_commands;
	const bool other_lun_responded = task->nexus->checks.responses != check_commands->responses;
	const bool is_late = rule && any_lost(check_commands) &&
			     (rule->transport == DSM_TRANSPORT_TIMEOUT ||
			      rule->transport == DSM_TRANSPORT_BLOCKED);

	if (!is_late || !dsm_path_in_service(&task->path->dsm) || needs_revalidation(task))
		return false;
	if (rule->transport == DSM_TRANSPORT_BLOCKED && waits_for_earlier_command(task))
		return true;
	check_commands->blocked_until_ms = 0;
	if (path_decide_health(task->path, DSM_HEALTH_CHECK_TIMEOUT, other_lun_responded) !=
	    DSM_HEALTH_REPEAT)
		return false;
	enqueue_check(task);
	return true;
}

static void finish_check(struct task *task, const struct dsm_rule *rule, enum check_finding finding)
{
	struct path *path = task->path;
	const uint32_t nexus_number = task->number;

	if (repeat_if_late(task, rule))
		return;
	dsm_health_end_check(&path->latency.health);
	path->check = NULL;
	task_free(task);
	path_on_check(path, nexus_number, rule, finding);
}

static bool was_rejected(const struct check_command *check_command)
{
	return check_command->requested && check_command->outcome.status != SCSI_GOOD;
}

/* Also returns false if a VPD page was rejected. The LUN then gets a full probe, with retries. */
static bool is_same_lun(const struct task *task)
{
	const struct check_commands *check_commands = task->check_commands;
	const struct check_command *page_83 = &check_commands->page_83;
	const struct check_command *page_80 = &check_commands->page_80;

	if (!page_83->requested && !page_80->requested) /* nothing to compare */
		return true;
	if (was_rejected(page_83) || was_rejected(page_80))
		return false;
	return dsm_lun_is_same(&task->path->dsm.lun, check_commands->data_83,
			       page_83->requested ? page_83->transferred : 0,
			       check_commands->data_80,
			       page_80->requested ? page_80->transferred : 0);
}

static void confirm_wwid(const struct task *task)
{
	if (task->check_commands->reads_wwid)
		path_confirm_wwid(task->path, task->revalidation_seq, task->wwid_check_seq);
}

/* A LUN that responds can confirm its WWID, even if it accepts no I/O at the moment. */
static void evaluate_check(struct task *task, const struct dsm_rule *rule)
{
	const struct check_commands *check_commands = task->check_commands;

	if (rule &&
	    (rule->transport != DSM_TRANSPORT_DELIVERED || rule->action == DSM_ACTION_LUN_GONE)) {
		finish_check(task, rule, CHECK_SAME_LUN);
	} else if (was_lost(&check_commands->page_83)) {
		finish_check(task, dsm_classify(&check_commands->page_83.outcome), CHECK_SAME_LUN);
	} else if (was_lost(&check_commands->page_80)) {
		finish_check(task, dsm_classify(&check_commands->page_80.outcome), CHECK_SAME_LUN);
	} else if (!is_same_lun(task)) {
		finish_check(task, rule, CHECK_OTHER_LUN);
	} else if (task->revalidation_seq != task->nexus->revalidation_seq &&
		   ++task->rounds < ROUNDS_MAX) {
		enqueue_check(task);
	} else {
		confirm_wwid(task);
		finish_check(task, rule, CHECK_SAME_LUN);
	}
}

/* Passes an event such as a unit attention to the path. Returns true if the path was freed. */
static bool apply_rule(struct task *task, const struct dsm_rule *rule)
{
	return !path_on_rule(task->path, task->number, rule, false);
}

static bool is_read_configured(struct path *path)
{
	const struct map *map = path->map;

	return checks_with_read(path) &&
	       (map->config->verify_with == CONFIG_VERIFY_READ ||
		dsm_path_schedule_read(&path->dsm, manager_now_ms(map->manager)));
}

/* A READ needs a block that fits the buffer, and normally an active ALUA state. */
static bool wants_read(struct path *path)
{
	const struct dsm_geometry *geometry = &path->dsm.lun.geometry;
	const enum policy_access access = path_access(path);
	const bool is_active = access == POLICY_ACCESS_OPTIMIZED ||
			       access == POLICY_ACCESS_NON_OPTIMIZED;

	if (!path->map || geometry->capacity_blocks == 0)
		return false;
	if (path->dsm.needs_test)
		return true;
	if (geometry->block_bytes > DSM_PROBE_DATA_MAX)
		return false;
	/* A controller that does not own the LUN accepts all commands except reads and writes. */
	if (path->dsm.not_owner)
		return true;
	/* Without ALUA, an inactive state came from sense data, possibly that of the last read. */
	return (!path->dsm.lun.port.alua || is_active) && is_read_configured(path);
}

/* The test could block the connection, and with it the barrier of a write drain. */
static bool must_defer_test(const struct path *path)
{
	return path->dsm.needs_test && path->nexus->transfer.deferred &&
	       path_count_tested_siblings(path) > 0;
}

static void send_read(struct task *task)
{
	if (must_defer_test(task->path)) {
		task_sleep_until(task, manager_now_ms(task->manager) + DEFER_MS);
		return;
	}
	task->check_commands->is_test = task->path->dsm.needs_test;
	free(task->buffer);
	task->buffer = task_buffer_new(task->check_commands->is_test ? TRANSFER_BUFFER_BYTES
								     : DSM_PROBE_DATA_MAX);
	path_test_read(task, task->path,
		       task->check_commands->is_test ? TEST_READ_RECOVERY : TEST_READ_BLOCK);
}

/*
 * Returns whether the result is a response of the LUN itself, which does not fail the
 * check.
 */
static bool is_lun_response(const struct dsm_rule *rule)
{
	if (rule->transport != DSM_TRANSPORT_DELIVERED || (rule->events & DSM_EVENT_ATTENTION))
		return false;
	return rule->action == DSM_ACTION_CALLER || rule->action == DSM_ACTION_RETRY_SAME ||
	       rule->action == DSM_ACTION_RETRY_OTHER;
}

/* An error about the request itself, such as a medium error, shows that the path works. */
static void on_test(struct task *task, const struct dsm_rule *rule)
{
	if (rule->action == DSM_ACTION_OK || rule->then == DSM_ACTION_CALLER)
		evaluate_check(task, NULL);
	else
		finish_check(task, rule, CHECK_TEST_FAILED);
}

static void on_read(struct task *task, const struct plane_result *result)
{
	const struct dsm_rule *rule = path_test_read_finish(task, result, DSM_COMMAND_PROBE);

	if (task->check_commands->is_test) {
		on_test(task, rule);
		return;
	}
	if (is_lun_response(rule) && rule->then == DSM_ACTION_FAIL_PATH &&
	    path_decide_health(task->path, DSM_HEALTH_READ_REJECTED, false) == DSM_HEALTH_STUCK)
		path_event(task->path,
			   &(struct dsm_path_event){ .kind = DSM_PATH_STUCK, .rule = rule });
	evaluate_check(task, is_lun_response(rule) ? NULL : rule);
}

/* A status such as BUSY or TASK SET FULL neither confirms nor contradicts the WWID. */
static bool was_busy(const struct check_command *check_command)
{
	return check_command->requested &&
	       check_command->outcome.transport == DSM_TRANSPORT_DELIVERED &&
	       check_command->outcome.status != SCSI_GOOD &&
	       check_command->outcome.status != SCSI_CHECK_CONDITION;
}

static const struct dsm_outcome *decisive_outcome(const struct check_commands *check_commands)
{
	if (was_busy(&check_commands->page_83))
		return &check_commands->page_83.outcome;
	return was_busy(&check_commands->page_80) ? &check_commands->page_80.outcome
						  : &first_command(check_commands)->outcome;
}

static bool reports_only_lun_change(const struct dsm_rule *rule)
{
	return (rule->events & DSM_EVENT_ATTENTION) &&
	       (rule->events & DSM_EVENTS_REVALIDATE) == DSM_EVENT_LUNS;
}

static void on_all_completed(struct task *task)
{
	const struct dsm_retry_context retry_context = { .now_ms = manager_now_ms(task->manager) };
	const struct dsm_outcome *outcome = decisive_outcome(task->check_commands);
	const struct dsm_rule *rule;
	struct dsm_step step;

	if (outcome->transport == DSM_TRANSPORT_DELIVERED && outcome->status == SCSI_GOOD) {
		if (!wants_read(task->path)) {
			evaluate_check(task, NULL);
			return;
		}
		/* I/O waits only for the WWID, so resume it before the possibly slow READ. */
		if (is_same_lun(task))
			confirm_wwid(task);
		send_read(task);
		return;
	}
	rule = dsm_classify(outcome);
	if (needs_revalidation(task) && reports_only_lun_change(rule)) {
		/* The LUN change is known, and the VPD pages were read. */
		evaluate_check(task, NULL);
		return;
	}
	step = dsm_decide(rule, DSM_COMMAND_PROBE, &task->attempts, &retry_context);
	if (step.kind == DSM_STEP_DONE)
		evaluate_check(task, NULL);
	else if (step.kind != DSM_STEP_SAME || (rule->events != 0 && apply_rule(task, rule)))
		evaluate_check(task, rule);
	else if (step.at_ms <= retry_context.now_ms)
		enqueue_check(task);
	else
		task_sleep_until(task, step.at_ms);
}

/* Reading the I/O counters is costly, so a check does that only once it is late. */
static void on_timer(struct task *task)
{
	if (!task->busy)
		enqueue_check(task);
	else
		path_decide_health(task->path, DSM_HEALTH_CHECK_LATE, false);
}

static const struct task_ops check_ops = {
	.purpose = "path check",
	.step = on_read,
	.tick = on_timer,
};

void task_check(struct path *path)
{
	struct task *task;

	if (path->check || path->nexus->number == 0)
		return;
	if (path->membership == PATH_UNMANAGED) { /* a local disk of the host: do not wake it up */
		path->wwid_requested = false;
		path_confirm_wwid(path, path->nexus->revalidation_seq,
				  path->nexus->manager->maps->wwid_check_seq);
		path_on_check(path, path->nexus->number, NULL, CHECK_SAME_LUN);
		return;
	}
	task = task_new(path->nexus, &check_ops);
	task->check_commands = memory_new(sizeof(*task->check_commands));
	path->check = task;
	task->path = path;
	task->command.routine = routine_is_running(task->manager);
	enqueue_check(task);
}
