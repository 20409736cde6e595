/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Session timers: task and request deadlines, the inactivity timeout, and keepalive pings. */
#include <errno.h>

#include "session-state.h"

static void update_awaiting(struct iscsi_session *session, uint64_t now_ms)
{
	struct activity *activity = &session->activity;
	const bool awaiting = session->outstanding > 0 || session->ping.outstanding ||
			      session->ping_wanted || session->managements.request.outstanding ||
			      session->logout.outstanding;

	if (awaiting && !activity->awaiting)
		activity->awaiting_ms = now_ms;
	activity->awaiting = awaiting;
}

static void update_activity(struct iscsi_session *session, uint64_t now_ms)
{
	struct activity *activity = &session->activity;

	if (activity->has_received || !activity->known)
		activity->last_response_ms = now_ms;
	activity->known = true;
	activity->has_received = false;
	update_awaiting(session, now_ms);
}

static void arm(struct control_pdu_request *request, uint32_t timeout_ms, uint64_t now_ms)
{
	if (!request->outstanding || request->armed)
		return;
	request->armed = true;
	request->deadline_ms = now_ms + timeout_ms;
}

static bool next_timeout(struct iscsi_session *session, uint64_t now_ms, struct iscsi_event *event)
{
	for (size_t i = 0; i < ISCSI_TIMEOUT_CLASSES; i++) {
		struct slot_list *list = &session->deadlines[i];
		struct slot *slot;

		if (list->head == NO_SLOT)
			continue;
		slot = &session->slots[list->head];
		if (slot->deadline_ms > now_ms)
			continue;
		slot_list_remove(session, list, slot);
		slot->flags &= (uint16_t)~SLOT_TIMED;
		event->kind = ISCSI_EVENT_TASK_TIMEOUT;
		event->timeout.cookie = slot->cookie;
		event->timeout.task = slot->itt;
		return true;
	}
	return false;
}

/*
 * Inactivity is measured from the last received byte, or from when the session began to wait for a
 * response if that is later.
 */
static uint64_t inactive_since_ms(const struct activity *activity)
{
	if (activity->awaiting && activity->awaiting_ms > activity->last_response_ms)
		return activity->awaiting_ms;
	return activity->last_response_ms;
}

static uint64_t ping_due_ms(const struct iscsi_session *session)
{
	const struct iscsi_session_timers *timers = &session->timers;
	uint32_t interval_ms = timers->nop_interval_ms;

	if (session->activity.awaiting)
		interval_ms = MIN_OF(interval_ms,
				     timers->path_timeout_ms / ISCSI_PING_DELAY_DIVISOR);
	return inactive_since_ms(&session->activity) + interval_ms;
}

static uint64_t inactivity_deadline_ms(const struct iscsi_session *session)
{
	if (!session->activity.awaiting || session->timers.inactivity_timeout_ms == 0)
		return UINT64_MAX;
	return inactive_since_ms(&session->activity) + session->timers.inactivity_timeout_ms;
}

static int check_inactivity(struct iscsi_session *session, uint64_t now_ms, struct fault *fault)
{
	if (now_ms >= inactivity_deadline_ms(session))
		return fault_set(fault, -ETIMEDOUT, "nothing received from the target for %u ms",
				 session->timers.inactivity_timeout_ms);
	if (now_ms >= ping_due_ms(session) && session->state == SESSION_ACTIVE)
		iscsi_session_ping(session);
	return 0;
}

static uint64_t next_deadline(const struct iscsi_session *session)
{
	uint64_t next_ms = inactivity_deadline_ms(session);

	for (size_t i = 0; i < ISCSI_TIMEOUT_CLASSES; i++)
		if (session->deadlines[i].head != NO_SLOT)
			next_ms = MIN_OF(next_ms,
					 session->slots[session->deadlines[i].head].deadline_ms);
	if (session->managements.request.outstanding)
		next_ms = MIN_OF(next_ms, session->managements.request.deadline_ms);
	if (session->logout.outstanding)
		next_ms = MIN_OF(next_ms, session->logout.deadline_ms);
	if (!session->ping.outstanding && !session->ping_wanted && session->state == SESSION_ACTIVE)
		next_ms = MIN_OF(next_ms, ping_due_ms(session));
	return next_ms;
}

static int tick(struct iscsi_session *session, uint64_t now_ms, struct iscsi_event *event,
		struct fault *fault)
{
	struct control_pdu_request *management = &session->managements.request;

	arm(management, session->managements.current.timeout_ms, now_ms);
	arm(&session->logout, session->timers.management_timeout_ms, now_ms);
	if (next_timeout(session, now_ms, event))
		return 0;
	if (session->logout.outstanding && now_ms >= session->logout.deadline_ms)
		return fault_set(fault, -ETIMEDOUT,
				 "no response to the Logout Request within %u ms",
				 session->timers.management_timeout_ms);
	if (management->outstanding && now_ms >= management->deadline_ms) {
		session_finish_management(session, false, ISCSI_TASK_STATUS_REJECTED, event);
		if (event->kind != ISCSI_EVENT_NONE)
			return 0;
	}
	return check_inactivity(session, now_ms, fault);
}

int iscsi_session_tick(struct iscsi_session *session, uint64_t now_ms, struct iscsi_event *event,
		       struct fault *fault)
{
	int result;

	event->kind = ISCSI_EVENT_NONE;
	if (UNLIKELY(session->state == SESSION_FAILED))
		return fault_set(fault, -ESHUTDOWN, "the session has already failed");
	if (UNLIKELY(session->pending)) {
		session_next_pending(session, event);
		if (event->kind != ISCSI_EVENT_NONE)
			return 0;
	}
	update_activity(session, now_ms);
	result = tick(session, now_ms, event, fault);
	if (result < 0) {
		session->state = SESSION_FAILED;
		return result;
	}
	update_awaiting(session, now_ms); /* the tick may have queued a ping */
	session->activity.next_ms = next_deadline(session);
	return 0;
}

uint64_t iscsi_session_next_deadline_ms(const struct iscsi_session *session)
{
	return session->state == SESSION_FAILED ? UINT64_MAX : session->activity.next_ms;
}

uint64_t iscsi_session_waiting_since_ms(const struct iscsi_session *session)
{
	return session->activity.awaiting ? inactive_since_ms(&session->activity) : UINT64_MAX;
}
