/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Task slots: deadline lists, deferred completion, and completion of tasks after a reset. */
#include "session-state.h"

static void insert_after(struct iscsi_session *session, struct slot_list *list, struct slot *slot,
			 uint16_t after)
{
	const uint16_t index = (uint16_t)slot_index(session, slot);
	const uint16_t next = after == NO_SLOT ? list->head : session->slots[after].next;

	slot->prev = after;
	slot->next = next;
	if (after == NO_SLOT)
		list->head = index;
	else
		session->slots[after].next = index;
	if (next == NO_SLOT)
		list->tail = index;
	else
		session->slots[next].prev = index;
}

void slot_insert_deadline(struct iscsi_session *session, struct slot_list *list, struct slot *slot)
{
	uint16_t after = list->tail;

	while (after != NO_SLOT && session->slots[after].deadline_ms > slot->deadline_ms)
		after = session->slots[after].prev;
	insert_after(session, list, slot, after);
}

/*
 * Defer the task's completion event. The sense data is copied, because the next PDU overwrites its
 * buffer.
 */
static void defer(struct iscsi_session *session, struct slot *slot, struct iscsi_event *event)
{
	struct deferred *deferred = &session->deferred;

	slot->flags |= SLOT_DEFERRED;
	deferred->slot = slot;
	deferred->ready = false;
	deferred->event = *event;
	if (event->task.sense) {
		memcpy(deferred->sense, event->task.sense, event->task.sense_bytes);
		deferred->event.task.sense = deferred->sense;
	}
	event->kind = ISCSI_EVENT_NONE;
}

void slot_complete_unsent(struct iscsi_session *session, struct slot *slot,
			  struct iscsi_event *event)
{
	if (slot->bursts > 0)
		bursts_cancel(session, slot);
	if (slot->ring_entries > 0)
		ring_cancel_data_out(session, slot);
	if (slot->ring_entries > 0)
		defer(session, slot, event);
	else
		slot_release(session, slot);
}

static bool is_aborted_by_reset(const struct iscsi_session *session, const struct slot *slot)
{
	const struct management *now = &session->managements.current;

	if ((slot->flags & (SLOT_BUSY | SLOT_DEFERRED)) != SLOT_BUSY ||
	    !serial_less(slot->cmd_sn, now->cmd_sn))
		return false;
	switch (now->function) {
	case ISCSI_TASK_TARGET_WARM_RESET:
	case ISCSI_TASK_TARGET_COLD_RESET:
	case ISCSI_TASK_I_T_NEXUS_RESET:
		return true;
	default:
		return slot->lun == now->lun;
	}
}

static void complete_next_aborted(struct iscsi_session *session, struct iscsi_event *event)
{
	struct sweep *sweep = &session->sweep;

	while (sweep->swept < session->slots_used) {
		struct slot *slot = &session->slots[session->slot_count - ++sweep->swept];

		if (!is_aborted_by_reset(session, slot))
			continue;
		event->task = (struct iscsi_task_result){
			.outcome = ISCSI_OUTCOME_ABORTED,
			.function = (uint8_t)session->managements.current.function,
		};
		slot_complete(session, slot, event);
		if (event->kind != ISCSI_EVENT_NONE)
			return;
	}
	sweep->active = false;
	event->kind = ISCSI_EVENT_MANAGEMENT_DONE;
	event->management = sweep->result;
}

void session_next_pending(struct iscsi_session *session, struct iscsi_event *event)
{
	struct deferred *deferred = &session->deferred;

	event->kind = ISCSI_EVENT_NONE;
	if (deferred->slot && deferred->ready) {
		*event = deferred->event;
		deferred->slot->flags &= (uint16_t)~SLOT_DEFERRED;
		slot_release(session, deferred->slot);
		deferred->slot = NULL;
	} else if (session->sweep.active) {
		complete_next_aborted(session, event);
	} else if (session->deviations != session->reported_deviations) {
		event->kind = ISCSI_EVENT_DEVIATION;
		event->deviations = session->deviations & ~session->reported_deviations;
		session->reported_deviations = session->deviations;
	}
	session->pending = session->sweep.active || (deferred->slot && deferred->ready) ||
			   session->deviations != session->reported_deviations;
}
