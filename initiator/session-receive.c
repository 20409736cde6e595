/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The receive side of a session: assembles PDUs from a byte stream that may be split anywhere. */
#include <assert.h>
#include <errno.h>

#include "session-state.h"

/** The received bytes that have not been consumed yet. */
struct stream {
	const uint8_t *next;
	const uint8_t *end;
};

static inline size_t available(const struct stream *stream)
{
	return (size_t)(stream->end - stream->next);
}

/* Copy bytes to @buffer until *have reaches @want. Returns true once it has. */
static bool collect(struct stream *stream, uint8_t *buffer, uint32_t *have, uint32_t want)
{
	const size_t now = MIN_OF(available(stream), (size_t)(want - *have));

	memcpy(buffer + *have, stream->next, now);
	stream->next += now;
	*have += (uint32_t)now;
	return *have == want;
}

/* The step functions return 1 to continue, 0 if more bytes are needed, or a negative errno. */

/* ---- Data-In: the hot path, which carries nearly all received bytes ---- */

#define FINAL 0x80 /* byte 1 */
#define OVERFLOW 0x04
#define UNDERFLOW 0x02
#define HAS_STATUS 0x01

/* Fast validation of a Data-In header. If it fails, a slow path examines the header. */
static inline bool is_valid_data_in(const struct iscsi_session *session, const struct slot *slot,
				    const uint8_t *bhs, uint32_t bytes)
{
	const struct transfer *transfer = &slot->transfer;
	const unsigned int flags = bhs[1];

	if ((slot->flags & (SLOT_SENT | SLOT_DEFERRED | SLOT_READ)) != (SLOT_SENT | SLOT_READ) ||
	    get_be32(bhs + 36) != transfer->data_sn)
		return false;
	if (bytes > 0 && (get_be32(bhs + 40) != transfer->done_bytes ||
			  bytes > transfer->expected_bytes - transfer->done_bytes))
		return false;
	if (!(flags & HAS_STATUS))
		return true;
	return (flags & FINAL) && (flags & (OVERFLOW | UNDERFLOW)) != (OVERFLOW | UNDERFLOW) &&
	       get_be32(bhs + 24) == session->numbers.exp_stat_sn;
}

static inline int begin_data_in(struct iscsi_session *session, const uint8_t *bhs, uint32_t bytes,
				struct fault *fault)
{
	struct slot *slot = slot_find(session, get_be32(bhs + 16));

	if (UNLIKELY(!slot || !is_valid_data_in(session, slot, bhs, bytes)))
		return session_on_irregular_data_in(session, bhs, fault);
	session_accept_data_in(session, slot, bhs);
	return 0;
}

static inline void copy_read_data(struct iscsi_session *session, const uint8_t *bytes,
				  uint32_t length)
{
	struct slot *slot = session->input.slot;

	if (LIKELY(slot->buffers.count == 1))
		memcpy((uint8_t *)slot->buffers.iov->iov_base + slot->transfer.done_bytes, bytes,
		       length);
	else
		buffers_write(&slot->buffers, &slot->transfer.cursor, bytes, length);
	slot->transfer.done_bytes += length;
}

/*
 * The common case for a read, with any status: all data arrived, without residual or digest error.
 */
static inline bool is_complete_read(const struct input *input, const struct slot *slot)
{
	return !(input->flags & (OVERFLOW | UNDERFLOW)) && !(slot->flags & SLOT_DIGEST_ERROR) &&
	       slot->transfer.done_bytes == slot->transfer.expected_bytes;
}

static int set_status_with_residual(const struct input *input, const struct slot *slot,
				    struct iscsi_event *event, struct fault *fault)
{
	const struct iscsi_residual residual = {
		.underflow_bytes = input->flags & UNDERFLOW ? input->residual : 0,
		.overflow_bytes = input->flags & OVERFLOW ? input->residual : 0,
	};

	return session_set_status(slot, input->status, &residual, event, fault);
}

static inline int finish_data_in(struct iscsi_session *session, struct iscsi_event *event,
				 struct fault *fault)
{
	const struct input *input = &session->input;
	struct slot *slot = input->slot;

	session->input.slot = NULL;
	if (!(input->flags & HAS_STATUS))
		return 0;
	if (LIKELY(is_complete_read(input, slot))) {
		event->task = (struct iscsi_task_result){
			.outcome = ISCSI_OUTCOME_STATUS,
			.status = input->status,
			.transferred_bytes = slot->transfer.done_bytes,
		};
	} else {
		const int result = set_status_with_residual(input, slot, event, fault);

		if (result < 0)
			return result;
	}
	slot_complete(session, slot, event);
	return 0;
}

/* ---- PDUs ---- */

static inline int finish_pdu(struct iscsi_session *session, struct iscsi_event *event,
			     struct fault *fault)
{
	const int result = LIKELY(session->input.slot != NULL)
				   ? finish_data_in(session, event, fault)
				   : session_on_pdu(session, event, fault);

	session->input.phase = INPUT_BETWEEN_PDUS;
	return UNLIKELY(result < 0) ? result : 1;
}

/*
 * The header is complete and its digest is verified. Process it and prepare for its data segment.
 */
static inline int begin_data(struct iscsi_session *session, const uint8_t *bhs,
			     struct iscsi_event *event, struct fault *fault)
{
	struct input *input = &session->input;
	const uint32_t bytes = input->frame.data_bytes;
	int result = 0;

	if (LIKELY(input->frame.opcode == ISCSI_OPCODE_DATA_IN))
		result = begin_data_in(session, bhs, bytes, fault);
	else
		session_on_header(session, bhs);
	if (UNLIKELY(result < 0))
		return result;
	if (bytes == 0)
		return finish_pdu(session, event, fault);
	input->phase = INPUT_DATA;
	input->data_left = bytes;
	input->trailer_bytes = pad4(bytes) +
			       (session->negotiated_params.data_digest ? ISCSI_DIGEST_BYTES : 0U);
	input->have_bytes = 0;
	input->running = ISCSI_DIGEST_BEGIN;
	return 1;
}

static int wrong_header_digest(struct fault *fault)
{
	return fault_set(fault, -EBADMSG, "header digest error in a PDU from the target");
}

/*
 * Decode the opcode and data length. If header digests are enabled, call this only after the digest
 * has been verified. Only the AHS length is used before that, to find the digest.
 */
static inline int begin_header(struct iscsi_session *session, const uint8_t *bhs,
			       struct fault *fault)
{
	struct iscsi_frame *frame = &session->input.frame;

	if (LIKELY((bhs[0] & 0x3f) == ISCSI_OPCODE_DATA_IN &&
		   get_be24(bhs + 5) <= session->negotiated_params.max_recv_bytes)) {
		frame->opcode = ISCSI_OPCODE_DATA_IN;
		frame->data_bytes = get_be24(bhs + 5);
		return 0;
	}
	return iscsi_frame_decode(&session->input.frame, bhs,
				  session->negotiated_params.max_recv_bytes, fault);
}

/* Fast path: the whole header is available and has no AHS. */
static int receive_whole_header(struct iscsi_session *session, struct stream *stream,
				struct iscsi_event *event, struct fault *fault)
{
	const uint8_t *bhs = stream->next;
	int result;

	if (session->negotiated_params.header_digest &&
	    !iscsi_digest_matches(bhs + ISCSI_BHS_BYTES,
				  iscsi_digest_extend(ISCSI_DIGEST_BEGIN, bhs, ISCSI_BHS_BYTES)))
		return wrong_header_digest(fault);
	result = begin_header(session, bhs, fault);
	if (UNLIKELY(result < 0))
		return result;
	stream->next += session->negotiated_params.response_bytes;
	return begin_data(session, bhs, event, fault);
}

static int receive_header(struct iscsi_session *session, struct stream *stream, struct fault *fault)
{
	struct input *input = &session->input;
	int result;

	if (!collect(stream, input->header, &input->have_bytes, ISCSI_BHS_BYTES))
		return 0;
	if (session->negotiated_params.header_digest)
		input->running = iscsi_digest_extend(ISCSI_DIGEST_BEGIN, input->header,
						     ISCSI_BHS_BYTES);
	/* The AHS length is not yet verified by the digest, but it is only used to skip bytes. */
	input->ahs_left = input->header[4] * 4U;
	input->have_bytes = 0;
	input->phase = INPUT_AHS;
	if (!session->negotiated_params.header_digest) {
		result = begin_header(session, input->header, fault);
		if (result < 0)
			return result;
	}
	return 1;
}

static int begin_pdu(struct iscsi_session *session, struct stream *stream,
		     struct iscsi_event *event, struct fault *fault)
{
	if (LIKELY(available(stream) >= session->negotiated_params.response_bytes &&
		   stream->next[4] == 0))
		return receive_whole_header(session, stream, event, fault);
	if (available(stream) == 0)
		return 0;
	session->input.phase = INPUT_HEADER;
	session->input.have_bytes = 0;
	return 1;
}

/* Skip the AHS, because none is defined for the PDUs that a target sends. */
static int skip_ahs(struct iscsi_session *session, struct stream *stream, struct iscsi_event *event,
		    struct fault *fault)
{
	struct input *input = &session->input;
	const size_t now = MIN_OF(available(stream), (size_t)input->ahs_left);

	if (session->negotiated_params.header_digest)
		input->running = iscsi_digest_extend(input->running, stream->next, now);
	stream->next += now;
	input->ahs_left -= (uint32_t)now;
	if (input->ahs_left > 0)
		return 0;
	if (!session->negotiated_params.header_digest)
		return begin_data(session, input->header, event, fault);
	input->phase = INPUT_HEADER_DIGEST;
	return 1;
}

static int receive_header_digest(struct iscsi_session *session, struct stream *stream,
				 struct iscsi_event *event, struct fault *fault)
{
	struct input *input = &session->input;
	int result;

	if (!collect(stream, input->trailer, &input->have_bytes, ISCSI_DIGEST_BYTES))
		return 0;
	if (!iscsi_digest_matches(input->trailer, input->running))
		return wrong_header_digest(fault);
	result = begin_header(session, input->header, fault);
	if (result < 0)
		return result;
	return begin_data(session, input->header, event, fault);
}

static void save_segment_data(struct input *input, const uint8_t *bytes, size_t length)
{
	const size_t room = sizeof(input->saved) - input->saved_bytes;
	const size_t now = MIN_OF(length, room);

	memcpy(input->saved + input->saved_bytes, bytes, now);
	input->saved_bytes += (uint32_t)now;
}

/* Compute the CRC right after the copy, while the bytes are still in the CPU cache. */
static int receive_data(struct iscsi_session *session, struct stream *stream)
{
	struct input *input = &session->input;
	const size_t now = MIN_OF(available(stream), (size_t)input->data_left);

	if (LIKELY(now > 0)) {
		if (input->slot)
			copy_read_data(session, stream->next, (uint32_t)now);
		else
			save_segment_data(input, stream->next, now);
		input->data_left -= (uint32_t)now;
		if (session->negotiated_params.data_digest)
			input->running = iscsi_digest_extend(input->running, stream->next, now);
		stream->next += now;
	}
	if (input->data_left > 0)
		return 0;
	input->phase = INPUT_TRAILER;
	return 1;
}

/*
 * A digest error in read data fails only its task. In any other PDU it fails the connection. RFC
 * 7143, 7.8.
 */
static int check_data_digest(struct iscsi_session *session, struct fault *fault)
{
	struct input *input = &session->input;
	const uint32_t padding = input->trailer_bytes - ISCSI_DIGEST_BYTES;
	const uint32_t running = iscsi_digest_extend(input->running, input->trailer, padding);

	if (LIKELY(iscsi_digest_matches(input->trailer + padding, running)))
		return 0;
	session->counters.data_digest_errors++;
	if (!input->slot)
		return fault_set(fault, -EBADMSG, "data digest error in a %s from the target",
				 iscsi_opcode_name(input->frame.opcode));
	input->slot->flags |= SLOT_DIGEST_ERROR;
	return 0;
}

static int receive_trailer(struct iscsi_session *session, struct stream *stream,
			   struct iscsi_event *event, struct fault *fault)
{
	struct input *input = &session->input;

	if (UNLIKELY(input->trailer_bytes > 0)) {
		if (!collect(stream, input->trailer, &input->have_bytes, input->trailer_bytes))
			return 0;
		if (session->negotiated_params.data_digest) {
			const int result = check_data_digest(session, fault);

			if (result < 0)
				return result;
		}
	}
	return finish_pdu(session, event, fault);
}

/*
 * Fast path for a Data-In that is completely available. It has the same checks and effects as
 * step(), but skips the phases. Returns false if the caller must use step().
 */
static inline bool receive_whole_data_in(struct iscsi_session *session, struct stream *stream,
					 struct iscsi_event *event, struct fault *fault,
					 int *result)
{
	const struct negotiated_params *agreed = &session->negotiated_params;
	const uint8_t *bhs = stream->next;
	uint32_t bytes;

	if (session->input.phase != INPUT_BETWEEN_PDUS || !agreed->no_digests ||
	    available(stream) < ISCSI_BHS_BYTES)
		return false;
	bytes = get_be24(bhs + 5);
	if ((bhs[0] & 0x3f) != ISCSI_OPCODE_DATA_IN || bhs[4] != 0 || bytes == 0 ||
	    (bytes & 3) != 0 || bytes > agreed->max_recv_bytes ||
	    available(stream) - ISCSI_BHS_BYTES < bytes)
		return false;
	*result = begin_data_in(session, bhs, bytes, fault);
	if (UNLIKELY(*result < 0))
		return true;
	copy_read_data(session, bhs + ISCSI_BHS_BYTES, bytes);
	stream->next += ISCSI_BHS_BYTES + bytes;
	*result = finish_data_in(session, event, fault);
	return true;
}

static inline int step(struct iscsi_session *session, struct stream *stream,
		       struct iscsi_event *event, struct fault *fault)
{
	switch (session->input.phase) {
	case INPUT_BETWEEN_PDUS:
		return begin_pdu(session, stream, event, fault);
	case INPUT_HEADER:
		return receive_header(session, stream, fault);
	case INPUT_AHS:
		return skip_ahs(session, stream, event, fault);
	case INPUT_HEADER_DIGEST:
		return receive_header_digest(session, stream, event, fault);
	case INPUT_DATA:
		return receive_data(session, stream);
	case INPUT_TRAILER:
		return receive_trailer(session, stream, event, fault);
	}
	return 0;
}

int iscsi_session_receive(struct iscsi_session *session, const uint8_t *bytes, size_t length,
			  size_t *used, struct iscsi_event *event, struct fault *fault)
{
	struct stream stream = { bytes, bytes + length };
	int result;

	event->kind = ISCSI_EVENT_NONE;
	*used = 0;
	if (UNLIKELY(session->state == SESSION_FAILED))
		return fault_set(fault, -ESHUTDOWN, "the session has already failed");
	if (UNLIKELY(session->pending)) {
		session_next_pending(session, event);
		if (event->kind != ISCSI_EVENT_NONE)
			return 0;
	}
	do {
		if (LIKELY(receive_whole_data_in(session, &stream, event, fault, &result)))
			result = result < 0 ? result : 1;
		else
			result = step(session, &stream, event, fault);
	} while (result > 0 && event->kind == ISCSI_EVENT_NONE);
	*used = (size_t)(stream.next - bytes);
	session->counters.bytes_received += *used;
	session->activity.has_received |= *used > 0;
	if (UNLIKELY(result < 0)) {
		session->state = SESSION_FAILED;
		return result;
	}
	return 0;
}
