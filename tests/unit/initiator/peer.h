/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Scripted target for session tests. It parses the session's output into PDUs and builds the
 * target's PDUs. All buffers have a fixed size. The fuzzer and the microbenchmark use it too.
 */
#pragma once

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/fault.h"
#include "pathd/iscsi-digest.h"
#include "pathd/iscsi-login.h"
#include "pathd/iscsi-session.h"

#define PEER_PDUS_MAX 4096
#ifndef PEER_BYTES_MAX
#define PEER_EVENTS_MAX 512
#define PEER_BYTES_MAX (1U << 18) /* per direction */
#endif

/** A PDU that the session sent. */
struct peer_pdu {
	const uint8_t *bhs;
	const uint8_t *data;
	uint32_t data_bytes;
};

struct peer {
	struct iscsi_session *session;
	bool header_digest, data_digest;
	uint32_t stat_sn; /* of the next response */
	uint32_t exp_cmd_sn, max_cmd_sn;
	/* sent by the session */
	uint8_t *sent;
	size_t sent_bytes, parsed_bytes;
	struct peer_pdu pdus[PEER_PDUS_MAX];
	size_t pdu_count;
	/* to be received by the session */
	uint8_t *stream;
	size_t stream_bytes, delivered_bytes;
	struct iscsi_event events[PEER_EVENTS_MAX];
	uint8_t senses[PEER_EVENTS_MAX][252];
	size_t event_count;
	struct fault fault;
};

static inline struct iscsi_negotiated peer_negotiated(void)
{
	return (struct iscsi_negotiated){
		.parameters = {
			.immediate_data = true,
			.initial_r2t = true,
			.data_pdu_in_order = true,
			.data_sequence_in_order = true,
			.max_recv_data_segment_length = 262144,
			.max_send_data_segment_length = 8192,
			.max_burst_length = 262144,
			.first_burst_length = 65536,
			.max_outstanding_r2t = 1,
			.max_connections = 1,
		},
		.numbers = { .cmd_sn = 1, .exp_stat_sn = 100, .exp_cmd_sn = 1, .max_cmd_sn = 32 },
		.tsih = 1,
		.cid = 7,
	};
}

static inline struct iscsi_session_config peer_config(void)
{
	return (struct iscsi_session_config){
		.slots = 32,
		.cdb_bytes_max = 32,
		.timers = { .path_timeout_ms = 1000,
			    .nop_interval_ms = 5000,
			    .inactivity_timeout_ms = 1000,
			    .management_timeout_ms = 2000 },
	};
}

static inline struct peer *peer_new(const struct iscsi_session_config *config,
				    const struct iscsi_negotiated *negotiated)
{
	struct peer *peer = calloc(1, sizeof(*peer));
	struct fault fault = { 0 };

	assert(peer);
	assert(iscsi_session_new(config, negotiated, &peer->session, &fault) == 0);
	peer->header_digest = negotiated->parameters.header_digest;
	peer->data_digest = negotiated->parameters.data_digest;
	peer->stat_sn = negotiated->numbers.exp_stat_sn;
	peer->exp_cmd_sn = negotiated->numbers.exp_cmd_sn;
	peer->max_cmd_sn = negotiated->numbers.max_cmd_sn;
	peer->sent = malloc(PEER_BYTES_MAX);
	peer->stream = malloc(PEER_BYTES_MAX);
	assert(peer->sent && peer->stream);
	return peer;
}

static inline void peer_free(struct peer *peer)
{
	iscsi_session_free(peer->session);
	free(peer->sent);
	free(peer->stream);
	free(peer);
}

/* ---- PDUs from the session ---- */

/** Parse the complete PDUs in the bytes sent so far, and verify their digests. */
static inline void peer_parse(struct peer *peer)
{
	for (;;) {
		const uint8_t *bhs = peer->sent + peer->parsed_bytes;
		const size_t left = peer->sent_bytes - peer->parsed_bytes;
		size_t header, data, total;

		if (left < ISCSI_BHS_BYTES)
			return;
		header = ISCSI_BHS_BYTES + bhs[4] * 4U;
		data = get_be24(bhs + 5);
		total = header + (peer->header_digest ? 4U : 0U) + data + pad4((uint32_t)data) +
			(data > 0 && peer->data_digest ? 4U : 0U);
		if (left < total)
			return;
		if (peer->header_digest)
			assert(iscsi_digest_matches(bhs + header,
						    iscsi_digest_extend(ISCSI_DIGEST_BEGIN, bhs,
									header)));
		header += peer->header_digest ? 4 : 0;
		if (data > 0 && peer->data_digest) {
			const size_t padded = data + pad4((uint32_t)data);

			assert(iscsi_digest_matches(bhs + header + padded,
						    iscsi_digest_extend(ISCSI_DIGEST_BEGIN,
									bhs + header, padded)));
		}
		assert(peer->pdu_count < PEER_PDUS_MAX);
		peer->pdus[peer->pdu_count++] = (struct peer_pdu){ bhs, bhs + header,
								   (uint32_t)data };
		peer->parsed_bytes += total;
	}
}

/** Let the session send at most @most bytes. Returns the number of bytes sent. */
static inline size_t peer_take(struct peer *peer, size_t iov_max, size_t most)
{
	struct iovec iov[1024];
	size_t bytes, taken = 0;
	const size_t count = iscsi_session_gather(peer->session, iov, iov_max, &bytes);

	for (size_t i = 0; i < count && taken < most; i++) {
		const size_t now = MIN_OF(iov[i].iov_len, most - taken);

		assert(peer->sent_bytes + now <= PEER_BYTES_MAX);
		memcpy(peer->sent + peer->sent_bytes, iov[i].iov_base, now);
		peer->sent_bytes += now;
		taken += now;
	}
	assert(taken <= bytes);
	iscsi_session_sent(peer->session, taken);
	peer_parse(peer);
	return taken;
}

/** Let the session send all pending data. */
static inline void peer_flush(struct peer *peer)
{
	while (peer_take(peer, 1024, SIZE_MAX) > 0)
		continue;
}

/** Return the last PDU sent with this opcode. Asserts that there is one. */
static inline const struct peer_pdu *peer_last(const struct peer *peer, enum iscsi_opcode opcode)
{
	for (size_t i = peer->pdu_count; i > 0; i--)
		if ((peer->pdus[i - 1].bhs[0] & 0x3f) == opcode)
			return &peer->pdus[i - 1];
	assert(!"no such PDU was sent");
	return NULL;
}

static inline size_t peer_count(const struct peer *peer, enum iscsi_opcode opcode)
{
	size_t count = 0;

	for (size_t i = 0; i < peer->pdu_count; i++)
		count += (peer->pdus[i].bhs[0] & 0x3f) == opcode;
	return count;
}

/* ---- PDUs from the target ---- */

static inline void peer_begin(const struct peer *peer, uint8_t *bhs, enum iscsi_opcode opcode,
			      uint8_t flags, uint32_t itt)
{
	memset(bhs, 0, ISCSI_BHS_BYTES);
	bhs[0] = (uint8_t)opcode;
	bhs[1] = flags;
	put_be32(bhs + 16, itt);
	put_be32(bhs + 20, ISCSI_TAG_NONE);
	put_be32(bhs + 24, peer->stat_sn);
	put_be32(bhs + 28, peer->exp_cmd_sn);
	put_be32(bhs + 32, peer->max_cmd_sn);
}

static inline void peer_append(struct peer *peer, const void *bytes, size_t length)
{
	assert(peer->stream_bytes + length <= PEER_BYTES_MAX);
	memcpy(peer->stream + peer->stream_bytes, bytes, length);
	peer->stream_bytes += length;
}

static inline void peer_append_digest(struct peer *peer, const uint8_t *from)
{
	uint8_t digest[4];

	iscsi_digest_put(digest,
			 iscsi_digest_extend(ISCSI_DIGEST_BEGIN, from,
					     (size_t)(peer->stream + peer->stream_bytes - from)));
	peer_append(peer, digest, sizeof(digest));
}

/** Queue a PDU: BHS, AHS, header digest, data, padding, data digest. Sets the lengths in @bhs. */
static inline void peer_queue_pdu_ahs(struct peer *peer, uint8_t *bhs, const uint8_t *ahs,
				      size_t ahs_bytes, const void *data, size_t data_bytes)
{
	const uint8_t *from = peer->stream + peer->stream_bytes;

	bhs[4] = (uint8_t)(ahs_bytes / 4);
	put_be24(bhs + 5, (uint32_t)data_bytes);
	peer_append(peer, bhs, ISCSI_BHS_BYTES);
	peer_append(peer, ahs, ahs_bytes);
	if (peer->header_digest)
		peer_append_digest(peer, from);
	if (data_bytes == 0)
		return;
	from = peer->stream + peer->stream_bytes;
	peer_append(peer, data, data_bytes);
	peer_append(peer, "\0\0\0", pad4((uint32_t)data_bytes));
	if (peer->data_digest)
		peer_append_digest(peer, from);
}

static inline void peer_queue_pdu(struct peer *peer, uint8_t *bhs, const void *data,
				  size_t data_bytes)
{
	peer_queue_pdu_ahs(peer, bhs, (const uint8_t *)"", 0, data, data_bytes);
}

struct peer_data_in {
	uint32_t itt, data_sn, offset;
	const void *data;
	uint32_t bytes;
	bool status; /* the PDU carries ->scsi_status */
	uint8_t scsi_status;
	uint32_t underflow;
};

static inline void peer_data_in(struct peer *peer, struct peer_data_in in)
{
	uint8_t bhs[ISCSI_BHS_BYTES];

	peer_begin(peer, bhs, ISCSI_OPCODE_DATA_IN,
		   (uint8_t)((in.status ? 0x81 : 0) | (in.underflow ? 0x02 : 0)), in.itt);
	bhs[3] = in.scsi_status;
	if (in.status)
		peer->stat_sn++;
	else
		put_be32(bhs + 24, 0);
	put_be32(bhs + 36, in.data_sn);
	put_be32(bhs + 40, in.offset);
	put_be32(bhs + 44, in.underflow);
	peer_queue_pdu(peer, bhs, in.data, in.bytes);
}

struct peer_response {
	uint32_t itt;
	uint8_t response, status;
	uint8_t flags; /* 0x04 overflow, 0x02 underflow */
	uint32_t residual;
	const uint8_t *sense;
	uint16_t sense_bytes;
};

static inline void peer_response(struct peer *peer, struct peer_response in)
{
	uint8_t bhs[ISCSI_BHS_BYTES], data[2 + 65536];

	peer_begin(peer, bhs, ISCSI_OPCODE_SCSI_RESPONSE, (uint8_t)(0x80 | in.flags), in.itt);
	peer->stat_sn++;
	bhs[2] = in.response;
	bhs[3] = in.status;
	put_be32(bhs + 44, in.residual);
	if (in.sense_bytes > 0) {
		put_be16(data, in.sense_bytes);
		memcpy(data + 2, in.sense, in.sense_bytes);
	}
	peer_queue_pdu(peer, bhs, data, in.sense_bytes > 0 ? in.sense_bytes + 2U : 0);
}

static inline void peer_r2t(struct peer *peer, uint32_t itt, uint32_t ttt, uint32_t r2t_sn,
			    uint32_t offset, uint32_t length)
{
	uint8_t bhs[ISCSI_BHS_BYTES];

	peer_begin(peer, bhs, ISCSI_OPCODE_R2T, 0x80, itt);
	put_be32(bhs + 20, ttt);
	put_be32(bhs + 36, r2t_sn);
	put_be32(bhs + 40, offset);
	put_be32(bhs + 44, length);
	peer_queue_pdu(peer, bhs, NULL, 0);
}

static inline void peer_nop_in(struct peer *peer, uint32_t itt, uint32_t ttt)
{
	uint8_t bhs[ISCSI_BHS_BYTES];

	peer_begin(peer, bhs, ISCSI_OPCODE_NOP_IN, 0x80, itt);
	put_be64(bhs + 8, ttt == ISCSI_TAG_NONE ? 0 : 0x0001000000000000ULL);
	put_be32(bhs + 20, ttt);
	if (itt != ISCSI_TAG_NONE)
		peer->stat_sn++;
	peer_queue_pdu(peer, bhs, NULL, 0);
}

static inline void peer_task_response(struct peer *peer, uint32_t itt, uint8_t response)
{
	uint8_t bhs[ISCSI_BHS_BYTES];

	peer_begin(peer, bhs, ISCSI_OPCODE_TASK_RESPONSE, 0x80, itt);
	peer->stat_sn++;
	bhs[2] = response;
	peer_queue_pdu(peer, bhs, NULL, 0);
}

static inline void peer_logout_response(struct peer *peer, uint32_t itt, uint8_t response)
{
	uint8_t bhs[ISCSI_BHS_BYTES];

	peer_begin(peer, bhs, ISCSI_OPCODE_LOGOUT_RESPONSE, 0x80, itt);
	peer->stat_sn++;
	bhs[2] = response;
	put_be16(bhs + 40, 2);
	put_be16(bhs + 42, 20);
	peer_queue_pdu(peer, bhs, NULL, 0);
}

static inline void peer_reject(struct peer *peer, uint8_t reason, const uint8_t *rejected)
{
	uint8_t bhs[ISCSI_BHS_BYTES];

	peer_begin(peer, bhs, ISCSI_OPCODE_REJECT, 0x80, ISCSI_TAG_NONE);
	peer->stat_sn++;
	bhs[2] = reason;
	peer_queue_pdu(peer, bhs, rejected, ISCSI_BHS_BYTES);
}

static inline void peer_async(struct peer *peer, uint8_t event, const void *data, size_t bytes)
{
	uint8_t bhs[ISCSI_BHS_BYTES];

	peer_begin(peer, bhs, ISCSI_OPCODE_ASYNC, 0x80, ISCSI_TAG_NONE);
	peer->stat_sn++;
	put_be64(bhs + 8, 0x0005000000000000ULL);
	bhs[36] = event;
	bhs[37] = 0x42;
	put_be16(bhs + 38, 11);
	put_be16(bhs + 40, 12);
	put_be16(bhs + 42, 13);
	peer_queue_pdu(peer, bhs, data, bytes);
}

/** Record an event. Its sense data is copied out of the session's buffer. */
static inline void peer_note(struct peer *peer, const struct iscsi_event *event)
{
	struct iscsi_event *kept = &peer->events[peer->event_count];
	uint8_t *sense = peer->senses[peer->event_count];

	assert(peer->event_count < PEER_EVENTS_MAX);
	*kept = *event;
	if (event->kind == ISCSI_EVENT_TASK_DONE && event->task.sense) {
		memcpy(sense, event->task.sense, event->task.sense_bytes);
		kept->task.sense = sense;
	}
	if (event->kind == ISCSI_EVENT_ASYNC && event->async.sense) {
		memcpy(sense, event->async.sense, event->async.sense_bytes);
		kept->async.sense = sense;
	}
	peer->event_count++;
}

/**
 * Pass one chunk to the session, in a heap buffer of the exact size so that ASan detects overreads.
 */
static inline int peer_deliver_chunk(struct peer *peer, const uint8_t *bytes, size_t length)
{
	uint8_t *copy = malloc(length ? length : 1);
	size_t at = 0;
	int result;

	assert(copy);
	if (length > 0)
		memcpy(copy, bytes, length);
	for (;;) {
		struct iscsi_event event;
		size_t used;

		result = iscsi_session_receive(peer->session, copy + at, length - at, &used, &event,
					       &peer->fault);
		at += used;
		if (result < 0)
			break;
		if (event.kind == ISCSI_EVENT_NONE) {
			assert(at == length);
			break;
		}
		peer_note(peer, &event);
	}
	free(copy);
	return result;
}

/**
 * Deliver the queued PDUs in chunks of @piece bytes. With @direct, copy read data straight into the
 * task's buffers when the session offers that.
 */
static inline int peer_deliver_as(struct peer *peer, size_t piece, bool direct)
{
	int result = 0;

	while (result == 0 && peer->delivered_bytes < peer->stream_bytes) {
		const uint8_t *bytes = peer->stream + peer->delivered_bytes;
		size_t now = MIN_OF(piece, peer->stream_bytes - peer->delivered_bytes);
		size_t placed = 0, places = 0, wanted = 0;
		struct iovec iov[4];

		peer->delivered_bytes += now;
		if (direct)
			places = iscsi_session_direct(peer->session, iov, ARRAY_SIZE(iov), &wanted);
		for (size_t i = 0; i < places && placed < now; i++) {
			const size_t here = MIN_OF(iov[i].iov_len, now - placed);

			memcpy(iov[i].iov_base, bytes + placed, here);
			placed += here;
		}
		if (places > 0)
			iscsi_session_received_direct(peer->session, placed);
		result = peer_deliver_chunk(peer, bytes + placed, now - placed);
	}
	return result;
}

static inline int peer_deliver(struct peer *peer)
{
	return peer_deliver_as(peer, SIZE_MAX, false);
}

/* ---- commands ---- */

static inline uint32_t peer_submit(struct peer *peer, enum iscsi_direction direction, void *data,
				   uint32_t bytes, void *cookie)
{
	static const uint8_t cdb[16] = { 0x88, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15 };
	const struct iovec iov = { data, bytes };
	const struct iscsi_command command = {
		.lun = 0x0001000000000000ULL,
		.cdb = cdb,
		.cdb_bytes = sizeof(cdb),
		.direction = bytes > 0 ? direction : ISCSI_DIRECTION_NONE,
		.attribute = ISCSI_ATTRIBUTE_SIMPLE,
		.expected_bytes = bytes,
		.data = &iov,
		.data_count = 1,
		.cookie = cookie,
	};
	uint32_t task = ISCSI_TAG_NONE;

	assert(iscsi_session_submit(peer->session, &command, &task) == 0);
	return task;
}

/** Tick at @now_ms until no event is left, and record the events. */
static inline int peer_tick(struct peer *peer, uint64_t now_ms)
{
	for (;;) {
		struct iscsi_event event;
		const int result = iscsi_session_tick(peer->session, now_ms, &event, &peer->fault);

		if (result < 0 || event.kind == ISCSI_EVENT_NONE)
			return result;
		peer_note(peer, &event);
	}
}
