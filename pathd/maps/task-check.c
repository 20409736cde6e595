/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The path check. It tests that the LUN is ready, optionally that it can be read, and that its WWID
 * is unchanged: a target can reuse a LUN number without notice. The commands of one check are sent
 * as a batch, because I/O waits for the result after a LUN change.
 *
 * Each nexus limits its concurrent checks. Otherwise a command could time out before it is sent,
 * queued behind those of a thousand other LUNs.
 */
#include <stdlib.h>
#include <string.h>

#include "pathd/scsi-cdb.h"

#include "task.h"

#define SERIAL_BYTES 252
#define LATE_US (CHECK_TIMEOUT_MS * 1000 / 5)
#define ROUNDS_MAX 8 /* our limit: repetitions of a check due to further LUN changes */

struct question {
	struct plane_command command;
	struct dsm_outcome outcome;
	uint32_t transferred;
	bool asked;
};

struct questions {
	struct question ready;
	struct question page_83, page_80; /* sent only if the LUN provided them before */
	size_t out;                       /* outstanding commands */
	bool is_recheck;                  /* queued in nexus->rechecks, not ->checks */
	uint64_t sent_us;
	uint8_t data_83[DSM_PROBE_PAGE_83_MAX];
	uint8_t data_80[SERIAL_BYTES];
};

/* ---- sending the commands ---- */

static void on_all_answered(struct task *task);
static void end_turn(const struct task *task);

static uint64_t took_us(const struct task *task)
{
	return loop_now_us(task->manager->setup.event) - task->questions->sent_us;
}

static void on_answered(struct plane_command *command, const struct plane_result *result)
{
	struct question *question = container_of(command, struct question, command);
	struct task *task = command->owner;

	task_read_outcome(result, &question->outcome);
	question->transferred = result->transferred;
	if (!task->orphan && question == &task->questions->ready &&
	    result->outcome == PLANE_OUTCOME_ANSWERED)
		latency_add(&task->path->check_latency, took_us(task) * 1000);
	task->busy = --task->questions->out > 0;
	if (task->busy)
		return;
	end_turn(task);
	if (task->orphan)
		task_free(task);
	else
		on_all_answered(task);
}

static void prepare(struct task *task, struct question *question, void *data, uint32_t data_length)
{
	*question = (struct question){
		.asked = true,
		.command = {
			.session_id = task->command.session_id,
			.lun = task->path->lun,
			.data = data,
			.data_length = data_length,
			.timeout_ms = CHECK_TIMEOUT_MS,
			.done = on_answered,
			.owner = task,
		},
	};
	task->questions->out++;
}

static void prepare_page(struct task *task, struct question *question, uint8_t page, void *data,
			 uint16_t data_length)
{
	prepare(task, question, data, data_length);
	question->command.cdb_length =
		(uint8_t)scsi_cdb_inquiry_vpd(question->command.cdb, page, data_length);
}

static void ask(struct task *task, struct question *question, bool more)
{
	if (!question->asked)
		return;
	question->command.more = more;
	unit_execute(task->manager, &question->command);
}

static bool is_doubted(const struct task *task)
{
	return task->path->doubts < task->doubts;
}

static void send_questions(struct task *task)
{
	const struct dsm_identity *known = &task->path->dsm.unit.identity;
	struct questions *questions = task->questions;

	task->doubts = task->nexus->doubts;
	task->inquiries = task->manager->inquiries;
	questions->page_83.asked = false;
	questions->page_80.asked = false;
	prepare(task, &questions->ready, NULL, 0);
	/*
	 * During a revalidation, each LUN repeats the same unit attention. That must not start a
	 * new one.
	 */
	questions->ready.command.bring_up = is_doubted(task);
	questions->ready.command.cdb_length =
		(uint8_t)scsi_cdb_test_unit_ready(questions->ready.command.cdb);
	if (known->count > 0)
		prepare_page(task, &questions->page_83, 0x83, questions->data_83,
			     sizeof(questions->data_83));
	if (known->serial[0])
		prepare_page(task, &questions->page_80, 0x80, questions->data_80,
			     sizeof(questions->data_80));
	task->busy = true;
	questions->sent_us = loop_now_us(task->manager->setup.event);
	ask(task, &questions->ready, questions->page_83.asked || questions->page_80.asked);
	ask(task, &questions->page_83, questions->page_80.asked);
	ask(task, &questions->page_80, false);
}

/* ---- limiting concurrent checks ---- */

static void give_turns(struct check_line *line)
{
	while (!list_empty(&line->waiting) &&
	       line->out + line->narrowed < CHECKS_PER_NEXUS + line->unanswered) {
		struct task *task = list_first(&line->waiting, struct task, in_line);

		list_remove(&task->in_line);
		line->out++;
		send_questions(task);
	}
}

static struct check_line *line_of(struct nexus *nexus, const struct task *task)
{
	return task->questions->is_recheck ? &nexus->rechecks : &nexus->checks;
}

/*
 * Hanging LUNs are rechecked repeatedly and hold a slot until they time out, so they get a separate
 * queue.
 */
static void await_turn(struct task *task)
{
	const struct dsm_rule *failed_by = task->path->dsm.rule;
	struct check_line *line;

	task->questions->is_recheck = !dsm_path_in_service(&task->path->dsm) && failed_by &&
				      failed_by->transport == DSM_TRANSPORT_TIMEOUT;
	line = line_of(task->nexus, task);
	list_append(&line->waiting, &task->in_line);
	give_turns(line);
}

/*
 * Lowers the limit while responses are slow. On an overloaded target each command waits for all
 * others, and those outside its command window are overtaken repeatedly. Fewer checks avoid false
 * timeouts.
 */
static void count_answer(struct check_line *line, bool late)
{
	line->unanswered = 0;
	if (late && line->narrowed < CHECKS_PER_NEXUS - CHECKS_PER_SLOW_NEXUS)
		line->narrowed++;
	else if (!late && line->narrowed > 0)
		line->narrowed--;
}

/* Also called for an orphaned task, because its commands have occupied the slot until now. */
static void end_turn(const struct task *task)
{
	struct nexus *nexus = nexus_by_id(task->manager, task->command.session_id);
	struct check_line *line;

	if (!nexus || nexus->number != task->number)
		return;
	line = line_of(nexus, task);
	line->out--;
	if (task->questions->ready.outcome.transport == DSM_TRANSPORT_TIMEOUT)
		line->unanswered++;
	else
		count_answer(line, took_us(task) > LATE_US);
	give_turns(line);
}

/* ---- evaluating the responses ---- */

static void end_check(struct task *task, const struct dsm_rule *rule, bool other_unit)
{
	struct path *path = task->path;
	const uint32_t number = task->number;

	path->check = NULL;
	task_free(task);
	path_on_check(path, number, rule, other_unit);
}

static bool was_lost(const struct question *question)
{
	return question->asked && question->outcome.transport != DSM_TRANSPORT_DELIVERED;
}

/* Also returns false if a VPD page was rejected. The LUN then gets a full probe, with retries. */
static bool is_still(const struct task *task)
{
	const struct questions *questions = task->questions;
	const struct question *page_83 = &questions->page_83;
	const struct question *page_80 = &questions->page_80;

	if (!page_83->asked && !page_80->asked) /* the LUN has no identifiers */
		return true;
	if ((page_83->asked && page_83->outcome.status != SCSI_GOOD) ||
	    (page_80->asked && page_80->outcome.status != SCSI_GOOD))
		return false;
	return dsm_unit_is_still(&task->path->dsm.unit, questions->data_83,
				 page_83->asked ? page_83->transferred : 0, questions->data_80,
				 page_80->asked ? page_80->transferred : 0);
}

/* A LUN that responds can confirm its WWID, even if it accepts no I/O at the moment. */
static void conclude(struct task *task, const struct dsm_rule *rule)
{
	const struct questions *questions = task->questions;

	if (rule && (rule->transport != DSM_TRANSPORT_DELIVERED ||
		     rule->action == DSM_ACTION_LUN_GONE)) {
		end_check(task, rule, false);
	} else if (was_lost(&questions->page_83)) {
		end_check(task, dsm_classify(&questions->page_83.outcome), false);
	} else if (was_lost(&questions->page_80)) {
		end_check(task, dsm_classify(&questions->page_80.outcome), false);
	} else if (!is_still(task)) {
		end_check(task, rule, true);
	} else if (task->doubts != task->nexus->doubts && ++task->rounds < ROUNDS_MAX) {
		await_turn(task);
	} else {
		path_trust(task->path, task->doubts, task->inquiries);
		end_check(task, rule, false);
	}
}

/* Passes an event such as a unit attention to the path. Returns true if the path was freed. */
static bool tell_rule(struct task *task, const struct dsm_rule *rule)
{
	return !path_on_rule(task->path, task->number, rule, false);
}

/*
 * A controller that does not own the LUN accepts all commands except reads and writes. The kernel
 * does not report why it failed a path, so that may have been the cause.
 */
static bool may_be_refused(const struct dsm_path *dsm)
{
	return dsm->not_owner || (dsm->state == DSM_PATH_VERIFYING && dsm->rule &&
				  dsm->rule->transport == DSM_TRANSPORT_PATH_FAILED);
}

/* A READ needs a block that fits the buffer, and normally an active ALUA state. */
static bool wants_read(const struct path *path)
{
	const struct dsm_geometry *geometry = &path->dsm.unit.geometry;
	const enum policy_access access = path_access(path);

	if (!path->map || geometry->capacity_blocks == 0 || geometry->block_bytes > DSM_PROBE_DATA_MAX)
		return false;
	return may_be_refused(&path->dsm) ||
	       (path->map->config->verify_with == CONFIG_VERIFY_READ &&
	       (access == POLICY_ACCESS_OPTIMIZED || access == POLICY_ACCESS_NON_OPTIMIZED));
}

static void send_read(struct task *task)
{
	const struct dsm_geometry *geometry = &task->path->dsm.unit.geometry;
	uint8_t cdb[SCSI_CDB_SIZE];
	const unsigned int length = scsi_cdb_read_16(cdb, 0, 1, false);

	if (!task->room)
		task->room = task_room_new(DSM_PROBE_DATA_MAX);
	if (!task->room) {
		conclude(task, NULL);
		return;
	}
	task_execute(task, task->path->lun, cdb, (uint8_t)length, geometry->block_bytes,
		     CHECK_TIMEOUT_MS);
}

/*
 * Returns whether the result is a response of the LUN itself, which does not count as a path
 * failure.
 */
static bool unit_answered(const struct dsm_outcome *outcome, const struct dsm_rule *rule)
{
	if (outcome->transport != DSM_TRANSPORT_DELIVERED || (rule->events & DSM_EVENT_ATTENTION))
		return false;
	return rule->action == DSM_ACTION_CALLER || rule->action == DSM_ACTION_RETRY_SAME ||
	       rule->action == DSM_ACTION_RETRY_OTHER;
}

static void on_read(struct task *task, const struct plane_result *result)
{
	const struct dsm_rule *rule;
	struct dsm_outcome outcome;

	task_read_outcome(result, &outcome);
	if (outcome.transport == DSM_TRANSPORT_DELIVERED && result->status == SCSI_GOOD &&
	    result->transferred < task->command.data_length)
		outcome.transport = DSM_TRANSPORT_CORRUPT;
	rule = dsm_classify(&outcome);
	conclude(task, unit_answered(&outcome, rule) ? NULL : rule);
}

/* A status such as BUSY or TASK SET FULL neither confirms nor contradicts the WWID. */
static bool was_put_off(const struct question *question)
{
	return question->asked && question->outcome.transport == DSM_TRANSPORT_DELIVERED &&
	       question->outcome.status != SCSI_GOOD &&
	       question->outcome.status != SCSI_CHECK_CONDITION;
}

static const struct dsm_outcome *decisive_outcome(const struct questions *questions)
{
	if (was_put_off(&questions->page_83))
		return &questions->page_83.outcome;
	return was_put_off(&questions->page_80) ? &questions->page_80.outcome
						: &questions->ready.outcome;
}

static void on_all_answered(struct task *task)
{
	const struct dsm_choices choices = { .now_ms = manager_now_ms(task->manager) };
	const struct dsm_outcome *outcome = decisive_outcome(task->questions);
	const struct dsm_rule *rule;
	struct dsm_step step;

	if (outcome->transport == DSM_TRANSPORT_DELIVERED && outcome->status == SCSI_GOOD) {
		if (!wants_read(task->path)) {
			conclude(task, NULL);
			return;
		}
		/* I/O waits only for the WWID, so resume it before the possibly slow READ. */
		if (is_still(task))
			path_trust(task->path, task->doubts, task->inquiries);
		send_read(task);
		return;
	}
	rule = dsm_classify(outcome);
	if (is_doubted(task) && (rule->events & DSM_EVENT_ATTENTION) &&
	    (rule->events & DSM_EVENTS_DOUBT) == DSM_EVENT_LUNS) {
		conclude(task, NULL); /* the LUN change is known, and the VPD pages were read */
		return;
	}
	step = dsm_decide(rule, DSM_COMMAND_PROBE, &task->attempts, &choices);
	if (step.kind == DSM_STEP_DONE)
		conclude(task, NULL);
	else if (step.kind != DSM_STEP_SAME ||
		 (rule->events != 0 && tell_rule(task, rule)))
		conclude(task, rule);
	else if (step.at_ms <= choices.now_ms)
		await_turn(task);
	else if (!task_sleep_until(task, step.at_ms))
		end_check(task, rule, false);
}

static const struct task_ops check_ops = { .step = on_read, .tick = await_turn };

void task_check(struct path *path)
{
	struct task *task;

	if (path->check || path->nexus->number == 0)
		return;
	if (path->left_alone) { /* a local disk of the host: do not wake it up */
		path_trust(path, path->nexus->doubts, path->nexus->manager->inquiries);
		path_on_check(path, path->nexus->number, NULL, false);
		return;
	}
	task = task_new(path->nexus, &check_ops);
	if (!task)
		return;
	task->questions = calloc(1, sizeof(*task->questions));
	if (!task->questions) {
		task_free(task);
		return;
	}
	path->check = task;
	task->path = path;
	await_turn(task);
}
