/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Handlers for the PDUs that the target sends, after session-receive.c has assembled them. */
#include <errno.h>

#include "session-state.h"

static void tolerate(struct iscsi_session *session, enum iscsi_deviation deviation)
{
	session->pending |= !(session->deviations & deviation);
	session->deviations |= deviation;
}

/* ---- headers ---- */

/*
 * Adopt the target's StatSN. Error recovery level 0 makes no use of it: the task tag identifies a
 * response, and a command without a response times out.
 */
static inline void follow_stat_sn(struct iscsi_session *session, uint32_t stat_sn)
{
	if (LIKELY(stat_sn == session->numbers.exp_stat_sn))
		return;
	tolerate(session, ISCSI_DEVIATION_STAT_SN);
	session->numbers.exp_stat_sn = stat_sn;
}

/* Find the task that a response refers to. It must be outstanding and at least partly sent. */
static inline struct slot *find_task(const struct iscsi_session *session, uint32_t itt,
				     enum iscsi_opcode opcode, struct fault *fault)
{
	struct slot *slot = slot_find(session, itt);

	if (UNLIKELY(!slot || (slot->flags & (SLOT_SENT | SLOT_DEFERRED)) != SLOT_SENT)) {
		fault_set(fault, -EPROTO,
			  "target sent a %s for task 0x%08x that is not outstanding",
			  iscsi_opcode_name(opcode), itt);
		return NULL;
	}
	return slot;
}

static int check_data_in(const struct slot *slot, const struct iscsi_data_in *pdu,
			 struct fault *fault)
{
	const struct transfer *transfer = &slot->transfer;

	if (!(slot->flags & SLOT_READ))
		return fault_set(fault, -EPROTO,
				 "target sent a Data-In for a command that reads no data");
	if (pdu->data_bytes == 0)
		return 0;
	if (pdu->offset != transfer->done_bytes)
		return fault_set(fault, -EPROTO, "target sent read data at offset %u instead of %u",
				 pdu->offset, transfer->done_bytes);
	if (pdu->data_bytes > transfer->expected_bytes - transfer->done_bytes)
		return fault_set(fault, -EPROTO,
				 "target sent %u bytes of read data at offset %u, beyond the "
				 "transfer length of %u",
				 pdu->data_bytes, pdu->offset, transfer->expected_bytes);
	return 0;
}

/* Not inlined, so that it does not use registers of the code that receives a regular Data-In. */
__attribute__((noinline)) int session_on_irregular_data_in(struct iscsi_session *session,
							   const uint8_t *bhs, struct fault *fault)
{
	struct iscsi_data_in pdu;
	struct slot *slot;
	int result = iscsi_data_in_decode(&pdu, bhs, fault);

	if (result < 0)
		return result;
	slot = find_task(session, pdu.itt, ISCSI_OPCODE_DATA_IN, fault);
	if (!slot)
		return -EPROTO;
	result = check_data_in(slot, &pdu, fault);
	if (result < 0)
		return result;
	/* The offset has shown that no data is missing or repeated. */
	if (pdu.data_sn != slot->transfer.data_sn)
		tolerate(session, ISCSI_DEVIATION_DATA_SN);
	if (pdu.has_status && !pdu.final)
		tolerate(session, ISCSI_DEVIATION_FINAL_BIT);
	if (pdu.has_status)
		follow_stat_sn(session, pdu.stat_sn);
	session_accept_data_in(session, slot, bhs);
	return 0;
}

void session_on_header(struct iscsi_session *session, const uint8_t *bhs)
{
	struct input *input = &session->input;
	const uint32_t stat_sn = get_be32(bhs + 24);

	if (bhs != input->header)
		memcpy(input->header, bhs, ISCSI_BHS_BYTES);
	input->slot = NULL;
	input->saved_bytes = 0;
	if (input->frame.opcode == ISCSI_OPCODE_NOP_IN && get_be32(bhs + 16) == ISCSI_TAG_NONE) {
		/* An unsolicited NOP-In has the next StatSN, but does not advance it. */
		if (serial_less(session->numbers.exp_stat_sn, stat_sn))
			follow_stat_sn(session, stat_sn);
	} else if (input->frame.opcode != ISCSI_OPCODE_R2T) {
		follow_stat_sn(session, stat_sn);
		session->numbers.exp_stat_sn++;
	}
	session_update_window(&session->numbers, bhs);
}

/* ---- tasks ---- */

#define STATUS_GOOD 0x00 /* SAM-5, "Status codes" */

int session_set_status(const struct slot *slot, uint8_t status,
		       const struct iscsi_residual *residual, struct iscsi_event *event,
		       struct fault *fault)
{
	const struct transfer *transfer = &slot->transfer;
	struct iscsi_task_result *task = &event->task;
	uint32_t expected;

	if (UNLIKELY(residual->underflow_bytes > transfer->expected_bytes))
		return fault_set(
			fault, -EPROTO,
			"target reported a residual underflow of %u bytes for a transfer of %u bytes",
			residual->underflow_bytes, transfer->expected_bytes);
	expected = transfer->expected_bytes - residual->underflow_bytes;
	task->outcome = ISCSI_OUTCOME_STATUS;
	task->status = status;
	task->response = ISCSI_RESPONSE_COMPLETED;
	task->reject_reason = 0;
	task->transferred_bytes = MIN_OF(transfer->done_bytes, expected);
	task->residual = *residual;
	task->sense = NULL;
	task->sense_bytes = 0;
	if (UNLIKELY(slot->flags & SLOT_DIGEST_ERROR))
		task->outcome = ISCSI_OUTCOME_DATA_DIGEST;
	else if (UNLIKELY(status == STATUS_GOOD && (slot->bursts > 0 || slot->ring_entries > 0)))
		task->outcome = ISCSI_OUTCOME_DATA_MISSING; /* write data is still unsent */
	else if (UNLIKELY((slot->flags & SLOT_READ) && status == STATUS_GOOD &&
			  transfer->done_bytes < expected))
		task->outcome = ISCSI_OUTCOME_DATA_MISSING;
	return 0;
}

static void set_sense(const struct input *input, const uint8_t **sense, uint32_t *sense_bytes)
{
	const size_t length = iscsi_sense_find(input->saved, input->saved_bytes, sense);

	*sense_bytes = (uint32_t)MIN_OF(length, (size_t)SENSE_BYTES_MAX);
}

/* ExpDataSN is not checked: the byte count reveals lost data, and some targets set it wrongly. */
static int on_scsi_response(struct iscsi_session *session, struct iscsi_event *event,
			    struct fault *fault)
{
	struct iscsi_scsi_response pdu;
	struct slot *slot;
	int result = iscsi_scsi_response_decode(&pdu, session->input.header, fault);

	if (result < 0)
		return result;
	slot = find_task(session, pdu.itt, ISCSI_OPCODE_SCSI_RESPONSE, fault);
	if (!slot)
		return -EPROTO;
	result = session_set_status(slot, pdu.status, &pdu.residual, event, fault);
	if (result < 0)
		return result;
	event->task.response = pdu.response;
	if (pdu.response != ISCSI_RESPONSE_COMPLETED)
		event->task.outcome = ISCSI_OUTCOME_TARGET_FAILURE;
	set_sense(&session->input, &event->task.sense, &event->task.sense_bytes);
	slot_complete(session, slot, event);
	return 0;
}

/*
 * At error recovery level 0, the R2Ts of a task arrive in order and request each byte only once.
 * RFC 7143, 11.8.
 */
static int check_r2t(const struct iscsi_session *session, const struct slot *slot,
		     const struct iscsi_r2t *pdu, struct fault *fault)
{
	const struct transfer *transfer = &slot->transfer;

	if (!(slot->flags & SLOT_WRITE))
		return fault_set(fault, -EPROTO,
				 "target sent an R2T for a command that writes no data");
	if (pdu->offset != transfer->done_bytes)
		return fault_set(fault, -EPROTO, "target sent an R2T at offset %u instead of %u",
				 pdu->offset, transfer->done_bytes);
	if (pdu->length > transfer->expected_bytes - transfer->done_bytes)
		return fault_set(fault, -EPROTO,
				 "target sent an R2T for %u bytes at offset %u, beyond the "
				 "transfer length of %u",
				 pdu->length, pdu->offset, transfer->expected_bytes);
	if (slot->r2ts >= session->negotiated_params.max_r2ts)
		return fault_set(fault, -EPROTO, "target exceeded MaxOutstandingR2T=%u for a task",
				 session->negotiated_params.max_r2ts);
	return 0;
}

static int on_r2t(struct iscsi_session *session, struct fault *fault)
{
	struct iscsi_r2t pdu;
	struct slot *slot;
	int result = iscsi_r2t_decode(&pdu, session->input.header, fault);

	if (result < 0)
		return result;
	slot = find_task(session, pdu.itt, ISCSI_OPCODE_R2T, fault);
	if (!slot)
		return -EPROTO;
	result = check_r2t(session, slot, &pdu, fault);
	if (result < 0)
		return result;
	if (pdu.r2t_sn != slot->transfer.data_sn)
		tolerate(session, ISCSI_DEVIATION_DATA_SN);
	if (pdu.length > session->negotiated_params.max_burst_bytes)
		tolerate(session, ISCSI_DEVIATION_BURST_LENGTH);
	slot->transfer.data_sn++;
	slot->transfer.done_bytes += pdu.length;
	burst_append(session, slot, pdu.ttt, pdu.offset, pdu.length);
	return 0;
}

/* ---- other PDUs ---- */

static int on_nop_in(struct iscsi_session *session, struct iscsi_event *event, struct fault *fault)
{
	struct iscsi_nop_in pdu;
	const int result = iscsi_nop_in_decode(&pdu, session->input.header, fault);

	if (result < 0)
		return result;
	if (pdu.itt == ISCSI_TAG_NONE)
		return pdu.ttt == ISCSI_TAG_NONE ? 0 : session_reply_to_ping(session, &pdu, fault);
	if ((pdu.itt & 0xffff) == ITT_PING_DATA)
		return 0;
	if (!session->ping.outstanding || pdu.itt != session->ping.itt) {
		tolerate(session, ISCSI_DEVIATION_NOP_IN);
		return 0;
	}
	/* The reply to a ping must not request another reply. RFC 7143, 11.19. */
	if (pdu.ttt != ISCSI_TAG_NONE)
		tolerate(session, ISCSI_DEVIATION_NOP_IN);
	session->ping.outstanding = false;
	event->kind = ISCSI_EVENT_PONG;
	return 0;
}

/* Return true if the control request with this ITT is queued and no byte of it has been sent. */
static bool is_unsent(const struct ring *ring, uint32_t itt)
{
	for (uint32_t at = ring->head + (ring->head_sent > 0); at != ring->tail; at++) {
		const struct entry *entry = ring_entry(ring, at);

		if (entry->kind == ENTRY_CONTROL && get_be32(entry->header + 16) == itt)
			return true;
	}
	return false;
}

static int on_task_response(struct iscsi_session *session, struct iscsi_event *event,
			    struct fault *fault)
{
	struct iscsi_task_response pdu;
	const struct control_pdu_request *request = &session->managements.request;
	const int result = iscsi_task_response_decode(&pdu, session->input.header, fault);

	if (result < 0)
		return result;
	/*
	 * Reject a response to an unsent request. The tasks that it would abort may be unsent too,
	 * and would then be sent after they had been reported as complete.
	 */
	if ((pdu.itt & 0xffff) != ITT_MANAGEMENT || is_unsent(&session->ring, pdu.itt))
		return fault_set(fault, -EPROTO,
				 "target responded to task management request 0x%08x, which "
				 "was not sent",
				 pdu.itt);
	/* Ignore a late response to a request that has already timed out. */
	if (!request->outstanding || pdu.itt != request->itt)
		return 0;
	session_finish_management(session, true, pdu.response, event);
	return 0;
}

static int on_logout_response(struct iscsi_session *session, struct iscsi_event *event,
			      struct fault *fault)
{
	struct iscsi_logout_response pdu;
	const int result = iscsi_logout_response_decode(&pdu, session->input.header, fault);

	if (result < 0)
		return result;
	if (!session->logout.outstanding || pdu.itt != session->logout.itt)
		return fault_set(fault, -EPROTO,
				 "target responded to Logout Request 0x%08x, which was not sent",
				 pdu.itt);
	session->logout.outstanding = false;
	event->kind = ISCSI_EVENT_LOGOUT_DONE;
	event->logout = (struct iscsi_logout_result){
		.response = pdu.response,
		.time2wait_s = pdu.time2wait_s,
		.time2retain_s = pdu.time2retain_s,
	};
	return 0;
}

static int on_async(struct iscsi_session *session, struct iscsi_event *event, struct fault *fault)
{
	struct iscsi_async pdu;
	const int result = iscsi_async_decode(&pdu, session->input.header, fault);

	if (result < 0)
		return result;
	if (pdu.event > ISCSI_ASYNC_TASKS_TERMINATED && pdu.event != ISCSI_ASYNC_VENDOR) {
		tolerate(session, ISCSI_DEVIATION_ASYNC_EVENT);
		return 0;
	}
	event->kind = ISCSI_EVENT_ASYNC;
	event->async = (struct iscsi_async_message){
		.event = pdu.event,
		.vendor_code = pdu.vendor_code,
		.lun = pdu.lun,
		.parameter1 = pdu.parameter1,
		.parameter2 = pdu.parameter2,
		.parameter3 = pdu.parameter3,
	};
	if (pdu.event == ISCSI_ASYNC_SCSI)
		set_sense(&session->input, &event->async.sense, &event->async.sense_bytes);
	return 0;
}

static int on_rejected_command(struct iscsi_session *session, uint32_t itt, uint8_t reason,
			       struct iscsi_event *event)
{
	struct slot *slot = slot_find(session, itt);

	/*
	 * The task has already completed or never existed. StatSN has been advanced, so ignore it.
	 */
	if (!slot || (slot->flags & (SLOT_SENT | SLOT_DEFERRED)) != SLOT_SENT)
		return 0;
	event->task = (struct iscsi_task_result){
		.outcome = ISCSI_OUTCOME_REJECTED,
		.reject_reason = reason,
	};
	slot_complete(session, slot, event);
	return 0;
}

/*
 * A rejected command gets no other response, so the Reject completes it. After a rejected Data-Out
 * the target sends a separate response for the task, so that Reject is only reported. RFC 7143, 7.3
 * and 11.17.
 */
static int on_reject(struct iscsi_session *session, struct iscsi_event *event, struct fault *fault)
{
	const uint8_t *rejected = session->input.saved;
	struct iscsi_reject pdu;
	const int result = iscsi_reject_decode(&pdu, session->input.header, fault);
	const uint32_t itt = get_be32(rejected + 16);

	if (result < 0)
		return result;
	switch (rejected[0] & 0x3f) {
	case ISCSI_OPCODE_SCSI_COMMAND:
		return on_rejected_command(session, itt, pdu.reason, event);
	case ISCSI_OPCODE_TASK_REQUEST:
		if (session->managements.request.outstanding &&
		    itt == session->managements.request.itt) {
			session_finish_management(session, true, ISCSI_TASK_STATUS_REJECTED, event);
			return 0;
		}
		break;
	case ISCSI_OPCODE_LOGOUT_REQUEST:
		return fault_set(fault, -EPROTO, "target rejected the logout, reason 0x%02x",
				 pdu.reason);
	case ISCSI_OPCODE_NOP_OUT:
		if (itt == session->ping.itt)
			session->ping.outstanding = false;
		break;
	default:
		break;
	}
	event->kind = ISCSI_EVENT_REJECT;
	event->reject = (struct iscsi_reject_notice){
		.reason = pdu.reason,
		.opcode = rejected[0] & 0x3f,
		.itt = itt,
	};
	return 0;
}

int session_on_pdu(struct iscsi_session *session, struct iscsi_event *event, struct fault *fault)
{
	const enum iscsi_opcode opcode = session->input.frame.opcode;

	switch (opcode) {
	case ISCSI_OPCODE_SCSI_RESPONSE:
		return on_scsi_response(session, event, fault);
	case ISCSI_OPCODE_R2T:
		return on_r2t(session, fault);
	case ISCSI_OPCODE_NOP_IN:
		return on_nop_in(session, event, fault);
	case ISCSI_OPCODE_TASK_RESPONSE:
		return on_task_response(session, event, fault);
	case ISCSI_OPCODE_LOGOUT_RESPONSE:
		return on_logout_response(session, event, fault);
	case ISCSI_OPCODE_ASYNC:
		return on_async(session, event, fault);
	case ISCSI_OPCODE_REJECT:
		return on_reject(session, event, fault);
	default:
		return fault_set(fault, -EPROTO, "target sent a %s after the login had completed",
				 iscsi_opcode_name(opcode));
	}
}
