/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "array.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/bytes.h"
#include "pathd/dsm-lun.h"

#include "target-internal.h"
#include "virtual.h"

#define LATENCY_MS 1
#define SEGMENT_BYTES (TARGET_BLOCKS * TARGET_BLOCK_BYTES)
#define ASC_RESET 0x2900
#define ASC_ALUA_CHANGED 0x2a06

void array_open(struct array *array, const struct scenario *scenario, struct target *target,
		const struct array_observer *observer)
{
	*array = (struct array){ .scenario = scenario, .target = target, .observer = *observer };
	target->lun_count = scenario->luns;
	target->group_count = scenario->alua ? scenario->gateways : 0;
	target->segment_bytes = SEGMENT_BYTES;
	target->passes_ordered = scenario->passes_ordered;
	target->omits_nop_data = scenario->omits_nop_data;
}

static bool is_due(struct array *array, uint64_t at_ms)
{
	if (at_ms <= virtual_now_ms())
		return true;
	array->next_ms = MIN_OF(array->next_ms, at_ms);
	return false;
}

/* ---- the start and the end of faults ---- */

static void begin_fault(struct array *array, const struct scenario_fault *fault)
{
	struct connection *connection;
	struct task *task, *after;

	if (fault->kind != FAULT_REFUSE && fault->kind != FAULT_REJECT &&
	    fault->kind != FAULT_RESTART && fault->kind != FAULT_SLOW_LOGIN)
		return;
	list_for_each(connection, tcp_connections(), node)
		if (connection->link && fault_affects(fault, connection->portal, 0))
			target_close_link(array->target, connection->link);
	if (fault->kind == FAULT_RESTART)
		list_for_each_safe(task, after, &array->target->tasks, node)
			if (fault_affects(fault, task->connection->portal, 0))
				target_free_task(task);
}

static void update_alua(struct array *array, uint32_t lun, uint32_t gateway)
{
	const struct scenario *scenario = array->scenario;
	uint8_t *state = &array->target->alua_states[lun][gateway];
	const bool was_in_transition = *state == DSM_ALUA_TRANSITIONING;
	struct connection *connection;

	if (scenario_find(scenario, FAULT_TRANSITION, gateway, lun)) {
		*state = DSM_ALUA_TRANSITIONING;
		return;
	}
	*state = scenario->one_optimized && gateway > 0 ? DSM_ALUA_NON_OPTIMIZED
							: DSM_ALUA_OPTIMIZED;
	if (was_in_transition)
		list_for_each(connection, tcp_connections(), node)
			connection->attentions[lun] = ASC_ALUA_CHANGED;
}

static void update_faults(struct array *array)
{
	const struct scenario *scenario = array->scenario;

	for (uint32_t i = 0; i < scenario->fault_count; i++)
		if (!(array->begun >> i & 1) && scenario->faults[i].begin_ms <= virtual_now_ms()) {
			array->begun |= 1U << i;
			begin_fault(array, &scenario->faults[i]);
		}
	for (uint32_t lun = 0; lun < scenario->luns; lun++)
		for (uint32_t gateway = 0; gateway < array->target->group_count; gateway++)
			update_alua(array, lun, gateway);
}

/* ---- reading PDUs ---- */

static void reject_login(struct array *array, struct target_link *link, const uint8_t *request)
{
	uint8_t bhs[ISCSI_BHS_BYTES] = { ISCSI_OPCODE_LOGIN_RESPONSE, request[1] & 0x0c };

	memcpy(bhs + 8, request + 8, 12); /* ISID, TSIH and task tag */
	put_be16(bhs + 36, 0x0301);
	target_send_pdu(array->target, link, bhs, NULL, 0);
	target_close_link(array->target, link);
}

static bool is_same_session(const struct connection *a, const struct target_port *port,
			    const struct connection *b)
{
	return a != b && a->isid == b->isid && port->server == b->link->port.server &&
	       port->tag_offset == b->link->port.tag_offset;
}

/* Close the old session, and return whether its commands have finished. */
static bool finish_old_session(struct array *array, const struct connection *connection)
{
	struct connection *old;
	const struct task *task;

	list_for_each(old, tcp_connections(), node)
		if (old->link && old->link->logged_in &&
		    is_same_session(old, &old->link->port, connection))
			target_close_link(array->target, old->link);
	list_for_each(task, &array->target->tasks, node)
		if (is_same_session(task->connection, &task->port, connection))
			return false;
	return true;
}

static bool may_log_in(struct array *array, struct connection *connection, const uint8_t *bhs)
{
	const struct scenario_fault *slow = scenario_find(array->scenario, FAULT_SLOW_LOGIN,
							  connection->portal, 0);
	const bool final = (bhs[1] & 0x83) == 0x83;

	if (connection->login_ms == 0)
		connection->login_ms = virtual_now_ms();
	for (uint32_t lun = 0; lun < TARGET_LUNS; lun++)
		connection->attentions[lun] = ASC_RESET;
	if (!final)
		return true;
	if (!is_due(array, connection->login_ms + (slow ? slow->value : LATENCY_MS)))
		return false;
	return !array->scenario->login_waits || finish_old_session(array, connection);
}

static bool ignores_abort(const struct array *array, const struct connection *connection,
			  const uint8_t *bhs)
{
	const struct scenario_fault *stuck = scenario_find(array->scenario, FAULT_STUCK,
							   connection->portal, bhs[9]);

	return stuck && stuck->variant;
}

/* Returns false if @pdu has to wait. */
static bool read_pdu(struct array *array, struct connection *connection, const struct pdu *pdu)
{
	const enum iscsi_opcode opcode = pdu->data[0] & 0x3f;
	struct target *target = array->target;

	if (opcode == ISCSI_OPCODE_LOGIN_REQUEST) {
		if (scenario_find(array->scenario, FAULT_REJECT, connection->portal, 0)) {
			reject_login(array, connection->link, pdu->data);
			return true;
		}
		/* The array abandons a login that has to wait if its connection is closed. */
		if (!may_log_in(array, connection, pdu->data))
			return connection->daemon_fd < 0;
	}
	if (opcode == ISCSI_OPCODE_TASK_REQUEST && ignores_abort(array, connection, pdu->data))
		return true;
	target_process_pdu(target, connection->link, pdu->data);
	if (opcode == ISCSI_OPCODE_SCSI_COMMAND) {
		struct task *task = list_entry(target->tasks.prev, struct task, node);

		task->connection = connection;
		task->sequence = pdu->sequence;
	}
	return true;
}

static bool read_connection(struct array *array, struct connection *connection)
{
	struct pdu *pdu, *after;
	bool changed = false;

	list_for_each_safe(pdu, after, &connection->unread, node) {
		if (!connection->link ||
		    scenario_find(array->scenario, FAULT_HANG, connection->portal, 0) ||
		    !read_pdu(array, connection, pdu))
			break;
		list_remove(&pdu->node);
		free(pdu);
		changed = true;
	}
	return changed;
}

/* ---- commands ---- */

static const struct scenario_fault *fault_of(const struct array *array, const struct task *task,
					     enum fault_kind kind)
{
	return scenario_find(array->scenario, kind, task->connection->portal, task->lun);
}

static bool is_io(const struct task *task)
{
	return task->blocks > 0 || task->cdb[0] == SCSI_SYNCHRONIZE_CACHE_10 ||
	       task->cdb[0] == SCSI_SYNCHRONIZE_CACHE_16;
}

static bool exceeds_queue_limit(const struct array *array, const struct task *task)
{
	const struct scenario_fault *limit = fault_of(array, task, FAULT_QUEUE_LIMIT);
	const struct task *other;
	uint32_t count = 0;

	if (!limit)
		return false;
	list_for_each(other, &array->target->tasks, node)
		count += other->link == task->link && other->lun == task->lun &&
			 other->checked_ms != 0 && !other->rejection;
	return count >= limit->value;
}

static bool applies(const struct array *array, const struct task *task, enum fault_kind kind)
{
	const struct scenario_fault *fault = fault_of(array, task, kind);

	return fault && (is_io(task) || fault->variant);
}

/* Returns the status, the sense key and the additional sense code of a rejection in one number. */
static uint32_t check_task(const struct array *array, const struct task *task)
{
	const uint32_t check = SCSI_CHECK_CONDITION << 24;
	const bool needs_medium = is_io(task) || task->cdb[0] == SCSI_TEST_UNIT_READY;
	uint16_t *attention = &task->link->connection->attentions[task->lun];
	const struct scenario_fault *fault;

	if (applies(array, task, FAULT_BUSY))
		return SCSI_BUSY << 24;
	if (applies(array, task, FAULT_TASK_SET_FULL) || exceeds_queue_limit(array, task))
		return SCSI_TASK_SET_FULL << 24;
	if (task->cdb[0] == SCSI_INQUIRY || task->cdb[0] == SCSI_REPORT_LUNS)
		return 0;
	if (*attention) {
		const uint16_t asc = *attention;

		*attention = 0;
		return check | 0x060000 | asc;
	}
	if (task->cdb[0] != SCSI_MAINTENANCE_IN && fault_of(array, task, FAULT_TRANSITION))
		return check | 0x02040a;
	if (needs_medium && (fault = fault_of(array, task, FAULT_NOT_READY)))
		return check | 0x020000 | fault->value;
	if (is_io(task) && (fault = fault_of(array, task, FAULT_FAILING)))
		return check | fault->value;
	return 0;
}

static uint64_t due_ms(const struct array *array, const struct task *task)
{
	const struct scenario_fault *slow = is_io(task) ? fault_of(array, task, FAULT_SLOW) : NULL;

	if (is_io(task) && fault_of(array, task, FAULT_STUCK))
		return UINT64_MAX;
	return task->checked_ms + (slow ? slow->value : LATENCY_MS) +
	       (task->link ? 0 : array->scenario->orphan_delay_ms);
}

/* Returns false if the write would overwrite a newer one. */
static bool record_write(struct array *array, const struct task *task)
{
	uint64_t *sequences = array->sequences[task->lun] + task->lba;

	for (uint32_t i = 0; i < task->blocks; i++)
		if (sequences[i] > task->sequence)
			return false;
	for (uint32_t i = 0; i < task->blocks; i++)
		sequences[i] = task->sequence;
	return true;
}

static void finish(struct array *array, struct task *task, uint32_t result)
{
	target_respond(array->target, task, (uint8_t)(result >> 24), (uint8_t)(result >> 16),
		       (uint16_t)result);
	target_free_task(task);
}

static void execute(struct array *array, struct task *task)
{
	const struct array_observer *observer = &array->observer;

	if (is_io(task) && task->blocks < TARGET_BLOCKS) /* only the transfer test is that large */
		array->accepted_ms[task->lun] = MAX_OF(array->accepted_ms[task->lun],
						       task->checked_ms);
	if (task->ordered)
		observer->barrier(observer->owner, task->connection, task->lun);
	if (is_write(task) && !record_write(array, task)) {
		observer->late_write(observer->owner, task->connection, task->lun);
		finish(array, task, SCSI_GOOD);
	} else if (!is_write(task) && SCENARIO_BAD_BLOCK - task->lba < task->blocks &&
		   fault_of(array, task, FAULT_MEDIUM_ERROR)) {
		array->medium_error_ms[task->lun] = virtual_now_ms();
		finish(array, task, SCSI_CHECK_CONDITION << 24 | 0x031100);
	} else {
		target_execute_task(array->target, task, 0);
	}
}

/* Returns true if the task has finished. */
static bool run_task(struct array *array, struct task *task)
{
	if (task->got < task->bytes || fault_of(array, task, FAULT_HANG))
		return false;
	if (!task->link && !is_write(task)) {
		target_free_task(task);
		return true;
	}
	if (task->checked_ms == 0) {
		task->rejection = task->link ? check_task(array, task) : 0;
		task->checked_ms = virtual_now_ms();
	}
	/* A rejection takes time too, so that immediate retries cannot stop the clock. */
	if (task->rejection) {
		if (!is_due(array, task->checked_ms + LATENCY_MS))
			return false;
		finish(array, task, task->rejection);
		return true;
	}
	if (!is_due(array, due_ms(array, task)) || !target_may_begin(array->target, task))
		return false;
	execute(array, task);
	return true;
}

bool array_run(struct array *array)
{
	struct connection *connection;
	struct task *task, *after;
	bool changed = false;

	array->next_ms = UINT64_MAX;
	update_faults(array);
	list_for_each(connection, tcp_connections(), node)
		changed |= read_connection(array, connection);
	list_for_each_safe(task, after, &array->target->tasks, node)
		changed |= run_task(array, task);
	return changed;
}

bool array_barrier_blocks(const struct array *array, uint32_t portal, uint32_t lun)
{
	const struct task *task;

	list_for_each(task, &array->target->tasks, node)
		if (task->ordered && task->lun == lun &&
		    task->port.server == scenario_port(array->scenario, portal).server &&
		    virtual_now_ms() > task->checked_ms + LATENCY_MS)
			return !array->scenario->passes_ordered;
	return false;
}
