/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Requests other than SCSI commands: pings, task management and logout. All of them are sent as
 * immediate PDUs.
 */
#include <assert.h>
#include <errno.h>

#include "session-state.h"

/*
 * Limit for unsent control PDUs in the ring. Further task management requests wait in their queue.
 */
#define CONTROL_ENTRIES_USED_MAX (CONTROL_ENTRIES - PING_REPLIES_MAX - 2)

uint32_t session_next_itt(struct iscsi_session *session, uint32_t low)
{
	return low | (++session->control_generation & 0xffff) << 16;
}

static uint8_t *append_control(struct iscsi_session *session)
{
	session->activity.next_ms = 0; /* force a tick, which sets the request's deadline */
	return ring_append(&session->ring, ENTRY_CONTROL, NO_SLOT, ISCSI_BHS_BYTES)->header;
}

/* ---- pings ---- */

void iscsi_session_ping(struct iscsi_session *session)
{
	if (!session->ping.outstanding && session->state != SESSION_FAILED)
		session->ping_wanted = true;
}

void session_send_ping(struct iscsi_session *session)
{
	session->ping_wanted = false;
	session->ping = (struct control_pdu_request){ .itt = session_next_itt(session, ITT_PING),
						      .outstanding = true };
	iscsi_nop_out_encode(append_control(session), &(struct iscsi_nop_out){
							      .immediate = true,
							      .itt = session->ping.itt,
							      .ttt = ISCSI_TAG_NONE,
							      .cmd_sn = session->numbers.cmd_sn,
						      });
	session->counters.pings++;
}

int session_reply_to_ping(struct iscsi_session *session, const struct iscsi_nop_in *nop,
			  struct fault *fault)
{
	struct ring *ring = &session->ring;
	struct entry *entry;

	if (ring->entries[ENTRY_PING_REPLY] == PING_REPLIES_MAX)
		return fault_set(fault, -EPROTO,
				 "target sent %u NOP-In pings without reading the replies",
				 PING_REPLIES_MAX);
	entry = ring_append(ring, ENTRY_PING_REPLY, NO_SLOT, ISCSI_BHS_BYTES);
	iscsi_nop_out_encode(entry->header, &(struct iscsi_nop_out){
						    .immediate = true,
						    .lun = nop->lun,
						    .itt = ISCSI_TAG_NONE,
						    .ttt = nop->ttt,
						    .cmd_sn = session->numbers.cmd_sn,
					    });
	return 0;
}

/* ---- task management ---- */

int iscsi_session_abort(struct iscsi_session *session, uint32_t task)
{
	struct slot *slot = slot_find(session, task);

	if (session->state == SESSION_FAILED)
		return -ESHUTDOWN;
	if (!slot || (slot->flags & SLOT_DEFERRED))
		return -ENOENT;
	if (slot->flags & SLOT_ABORTING)
		return -EALREADY;
	if (slot->flags & SLOT_TIMED)
		slot_list_remove(session, &session->deadlines[slot->timeout_class], slot);
	slot->flags &= (uint16_t)~SLOT_TIMED;
	slot->flags |= SLOT_ABORTING | SLOT_ABORT_QUEUED;
	slot_list_append(session, &session->managements.aborts, slot);
	return 0;
}

void iscsi_session_set_deadline(struct iscsi_session *session, uint32_t task, uint64_t deadline_ms)
{
	struct slot *slot = slot_find(session, task);

	assert(slot && !(slot->flags & (SLOT_TIMED | SLOT_ABORTING)));
	slot->deadline_ms = deadline_ms;
	slot_set_deadline(session, slot);
}

int iscsi_session_send_tmf(struct iscsi_session *session, enum iscsi_task_function function,
			   uint64_t lun, uint32_t timeout_ms, void *cookie)
{
	struct managements *managements = &session->managements;

	assert(function == ISCSI_TASK_LUN_RESET || function == ISCSI_TASK_TARGET_WARM_RESET ||
	       function == ISCSI_TASK_TARGET_COLD_RESET || function == ISCSI_TASK_ABORT_TASK_SET ||
	       function == ISCSI_TASK_CLEAR_TASK_SET || function == ISCSI_TASK_CLEAR_ACA ||
	       function == ISCSI_TASK_I_T_NEXUS_RESET);
	if (session->state == SESSION_FAILED)
		return -ESHUTDOWN;
	if (managements->queued == MANAGEMENT_QUEUE_MAX)
		return -EAGAIN;
	managements->queue[managements->queued++] = (struct management){
		.function = function,
		.lun = lun,
		.cookie = cookie,
		.task = ISCSI_TAG_NONE,
		.timeout_ms = timeout_ms,
	};
	return 0;
}

bool session_has_management(const struct iscsi_session *session)
{
	const struct managements *managements = &session->managements;

	return (managements->queued > 0 || managements->aborts.head != NO_SLOT) &&
	       !managements->request.outstanding && !session->sweep.active &&
	       session->ring.entries[ENTRY_CONTROL] < CONTROL_ENTRIES_USED_MAX;
}

/*
 * Dequeue the next task management request and return its RefCmdSN. Resets go before aborts,
 * because a reset also terminates the tasks that are waiting to be aborted.
 */
static uint32_t dequeue_management(struct iscsi_session *session, struct management *now)
{
	struct managements *managements = &session->managements;
	struct slot *slot;

	if (managements->queued > 0) {
		*now = managements->queue[0];
		managements->queued--;
		memmove(&managements->queue[0], &managements->queue[1],
			managements->queued * sizeof(managements->queue[0]));
		return 0;
	}
	slot = &session->slots[managements->aborts.head];
	slot_list_remove(session, &managements->aborts, slot);
	slot->flags &= (uint16_t)~SLOT_ABORT_QUEUED;
	*now = (struct management){
		.function = ISCSI_TASK_ABORT_TASK,
		.lun = slot->lun,
		.cookie = slot->cookie,
		.task = slot->itt,
		.timeout_ms = session->timers.management_timeout_ms,
	};
	return slot->cmd_sn;
}

void session_start_management(struct iscsi_session *session)
{
	struct managements *managements = &session->managements;
	struct management *now = &managements->current;
	const uint32_t ref_cmd_sn = dequeue_management(session, now);

	now->cmd_sn = session->numbers.cmd_sn;
	managements->request = (struct control_pdu_request){
		.itt = session_next_itt(session, ITT_MANAGEMENT), .outstanding = true
	};
	iscsi_task_request_encode(append_control(session), &(struct iscsi_task_request){
								   .immediate = true,
								   .function = now->function,
								   .lun = now->lun,
								   .itt = managements->request.itt,
								   .ref_itt = now->task,
								   .cmd_sn = now->cmd_sn,
								   .ref_cmd_sn = ref_cmd_sn,
							   });
	session->counters.tmfs_sent++;
}

static void finish_abort(struct iscsi_session *session, bool aborted,
			 const struct iscsi_management_result *result, struct iscsi_event *event)
{
	struct slot *slot = slot_find(session, session->managements.current.task);

	/* The task completed before the abort did, so there is nothing to report. */
	if (!slot || (slot->flags & SLOT_DEFERRED))
		return;
	slot->flags &= (uint16_t)~SLOT_ABORTING;
	if (aborted) {
		event->task = (struct iscsi_task_result){ .outcome = ISCSI_OUTCOME_ABORTED,
							  .function = ISCSI_TASK_ABORT_TASK };
		slot_complete(session, slot, event);
		return;
	}
	event->kind = ISCSI_EVENT_MANAGEMENT_DONE;
	event->management = *result;
}

void session_finish_management(struct iscsi_session *session, bool responded,
			       enum iscsi_task_status response, struct iscsi_event *event)
{
	struct managements *managements = &session->managements;
	const struct management *now = &managements->current;
	const bool complete = responded && response == ISCSI_TASK_STATUS_COMPLETE;
	const struct iscsi_management_result result = {
		.function = now->function,
		.responded = responded,
		.response = response,
		.cookie = now->cookie,
		.task = now->task,
	};

	managements->request.outstanding = false;
	if (now->function == ISCSI_TASK_ABORT_TASK) {
		finish_abort(session,
			     complete || (responded && response == ISCSI_TASK_STATUS_NO_TASK),
			     &result, event);
		return;
	}
	if (complete && now->function != ISCSI_TASK_CLEAR_ACA) {
		session->sweep = (struct sweep){ .active = true, .result = result };
		session->pending = true;
		session_next_pending(session, event);
		return;
	}
	event->kind = ISCSI_EVENT_MANAGEMENT_DONE;
	event->management = result;
}

/* ---- logout ---- */

int iscsi_session_logout(struct iscsi_session *session, enum iscsi_logout_reason reason)
{
	if (session->state == SESSION_FAILED)
		return -ESHUTDOWN;
	if (session->state == SESSION_LOGOUT)
		return -EALREADY;
	session->state = SESSION_LOGOUT;
	session->logout = (struct control_pdu_request){
		.itt = session_next_itt(session, ITT_LOGOUT), .outstanding = true
	};
	iscsi_logout_request_encode(append_control(session),
				    &(struct iscsi_logout_request){
					    .immediate = true,
					    .reason = reason,
					    .itt = session->logout.itt,
					    .cid = reason == ISCSI_LOGOUT_CLOSE_SESSION
							   ? 0
							   : session->negotiated_params.cid,
					    .cmd_sn = session->numbers.cmd_sn,
				    });
	return 0;
}
