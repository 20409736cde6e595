/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reads: a stream split at any position, Data-In with and without status, residuals, sense data and
 * digests.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "peer.h"

static uint8_t payload[300000], buffer[300000];

static int fill_payload(void **state)
{
	for (size_t i = 0; i < sizeof(payload); i++)
		payload[i] = (uint8_t)(i * 7 + (i >> 8));
	memset(buffer, 0, sizeof(buffer));
	return 0;
}

static struct peer *peer_with(bool header_digest, bool data_digest)
{
	const struct iscsi_session_config config = peer_config();
	struct iscsi_negotiated negotiated = peer_negotiated();

	negotiated.parameters.header_digest = header_digest;
	negotiated.parameters.data_digest = data_digest;
	return peer_new(&config, &negotiated);
}

/* Interleave three tasks: Data-In with status, Data-In and then a SCSI Response, and sense data. */
static void queue_mixed_responses(struct peer *peer, const uint32_t task[3])
{
	static const uint8_t sense[] = {
		0x70, 0, 5, 0, 0, 0, 0, 10, 0, 0, 0, 0, 0x24, 0, 0, 0, 0, 0
	};

	peer_data_in(peer, (struct peer_data_in){ .itt = task[0], .data = payload, .bytes = 61 });
	peer_data_in(peer,
		     (struct peer_data_in){
			     .itt = task[1], .data = payload + 1, .bytes = 40, .status = true });
	peer_nop_in(peer, ISCSI_TAG_NONE, 0x55);
	peer_data_in(peer, (struct peer_data_in){ .itt = task[0],
						  .data_sn = 1,
						  .offset = 61,
						  .data = payload + 61,
						  .bytes = 39 });
	peer_response(peer, (struct peer_response){ .itt = task[0] });
	peer_response(peer, (struct peer_response){ .itt = task[2],
						    .status = 2,
						    .flags = 2,
						    .residual = 64,
						    .sense = sense,
						    .sense_bytes = sizeof(sense) });
}

static void check_mixed_responses(const struct peer *peer)
{
	assert_int_equal(peer->event_count, 3);
	assert_int_equal((intptr_t)peer->events[0].task.cookie, 2);
	assert_int_equal(peer->events[0].task.outcome, ISCSI_OUTCOME_STATUS);
	assert_int_equal(peer->events[0].task.transferred_bytes, 40);
	assert_int_equal((intptr_t)peer->events[1].task.cookie, 1);
	assert_int_equal(peer->events[1].task.outcome, ISCSI_OUTCOME_STATUS);
	assert_int_equal(peer->events[1].task.transferred_bytes, 100);
	assert_null(peer->events[1].task.sense);
	assert_int_equal((intptr_t)peer->events[2].task.cookie, 3);
	assert_int_equal(peer->events[2].task.outcome, ISCSI_OUTCOME_STATUS);
	assert_int_equal(peer->events[2].task.status, 2);
	assert_int_equal(peer->events[2].task.transferred_bytes, 0);
	assert_int_equal(peer->events[2].task.residual.underflow_bytes, 64);
	assert_int_equal(peer->events[2].task.sense_bytes, 18);
	assert_int_equal(peer->events[2].task.sense[2], 5);
	assert_memory_equal(buffer, payload, 100);
	assert_memory_equal(buffer + 1000, payload + 1, 40);
	assert_int_equal(iscsi_session_outstanding(peer->session), 0);
}

static void run_mixed_responses(bool header_digest, bool data_digest, size_t piece, size_t first)
{
	struct peer *peer = peer_with(header_digest, data_digest);
	uint32_t task[3];

	memset(buffer, 0, 2000);
	task[0] = peer_submit(peer, ISCSI_DIRECTION_READ, buffer, 100, (void *)1);
	task[1] = peer_submit(peer, ISCSI_DIRECTION_READ, buffer + 1000, 40, (void *)2);
	task[2] = peer_submit(peer, ISCSI_DIRECTION_READ, buffer + 1500, 64, (void *)3);
	peer_flush(peer);
	queue_mixed_responses(peer, task);
	if (first > 0) {
		assert_int_equal(peer_deliver_chunk(peer, peer->stream, first), 0);
		peer->delivered_bytes = first;
	}
	assert_int_equal(peer_deliver_as(peer, piece, false), 0);
	check_mixed_responses(peer);
	peer_free(peer);
}

static void responses_are_parsed_with_any_chunk_size(void **state)
{
	for (int digests = 0; digests < 4; digests++)
		for (size_t piece = 1; piece < 200; piece++)
			run_mixed_responses(digests & 1, digests & 2, piece, 0);
}

static void responses_are_parsed_with_any_split_point(void **state)
{
	for (int digests = 0; digests < 4; digests++)
		for (size_t first = 1; first < 480; first++)
			run_mixed_responses(digests & 1, digests & 2, SIZE_MAX, first);
}

/* One large read in four PDUs into several buffers, either copied or received directly. */
static void run_large(bool digests, size_t piece, bool direct)
{
	struct peer *peer = peer_with(digests, digests);
	const struct iovec iov[3] = { { buffer, 1000 },
				      { buffer + 1000, 70000 },
				      { buffer + 71000, 129000 } };
	const uint8_t cdb[6] = { 0 };
	const struct iscsi_command command = {
		.cdb = cdb,
		.cdb_bytes = 6,
		.direction = ISCSI_DIRECTION_READ,
		.expected_bytes = 200000,
		.data = iov,
		.data_count = 3,
	};
	uint32_t task;

	memset(buffer, 0, sizeof(buffer));
	assert_int_equal(iscsi_session_submit(peer->session, &command, &task), 0);
	peer_flush(peer);
	for (uint32_t i = 0; i < 4; i++)
		peer_data_in(peer, (struct peer_data_in){ .itt = task,
							  .data_sn = i,
							  .offset = i * 50000,
							  .data = payload + i * 50000,
							  .bytes = 50000,
							  .status = i == 3 });
	assert_int_equal(peer_deliver_as(peer, piece, direct), 0);
	assert_int_equal(peer->event_count, 1);
	assert_int_equal(peer->events[0].task.outcome, ISCSI_OUTCOME_STATUS);
	assert_int_equal(peer->events[0].task.transferred_bytes, 200000);
	assert_memory_equal(buffer, payload, 200000);
	peer_free(peer);
}

static void large_read_fills_scattered_buffers(void **state)
{
	const size_t pieces[] = { 999, 4096, 16384, 50048, 65536, 100000, SIZE_MAX };

	for (size_t i = 0; i < ARRAY_SIZE(pieces); i++)
		for (int how = 0; how < 4; how++)
			run_large(how & 1, pieces[i], how & 2);
}

static void direct_receive_needs_minimum_length(void **state)
{
	struct peer *peer = peer_with(false, false);
	const uint32_t task = peer_submit(peer, ISCSI_DIRECTION_READ, buffer, 50000, NULL);
	struct iovec iov[2];
	size_t bytes;

	peer_flush(peer);
	peer_data_in(peer, (struct peer_data_in){
				   .itt = task, .data = payload, .bytes = 50000, .status = true });
	assert_int_equal(iscsi_session_direct(peer->session, iov, 2, &bytes), 0);
	peer_deliver_chunk(peer, peer->stream, 48 + 50000 - ISCSI_DIRECT_BYTES_MIN);
	assert_int_equal(iscsi_session_direct(peer->session, iov, 2, &bytes), 1);
	assert_int_equal(bytes, ISCSI_DIRECT_BYTES_MIN);
	assert_ptr_equal(iov[0].iov_base, buffer + 50000 - ISCSI_DIRECT_BYTES_MIN);
	peer_deliver_chunk(peer, peer->stream + 48 + 50000 - ISCSI_DIRECT_BYTES_MIN, 1);
	assert_int_equal(iscsi_session_direct(peer->session, iov, 2, &bytes), 0);
	assert_int_equal(bytes, 0);
	peer_free(peer);
}

struct damage {
	const char *name;
	size_t at; /* byte to corrupt in a 40-byte Data-In with status */
	int result;
};

static const struct damage damages[] = {
	{ "a corrupted header closes the connection", 20, -EBADMSG },
	{ "a corrupted length closes the connection", 7, -EBADMSG },
	{ "a corrupted AHS length closes the connection", 4, -EBADMSG },
	{ "a corrupted header digest closes the connection", 49, -EBADMSG },
	{ "corrupted read data fails only its task", 60, 0 },
	{ "a corrupted data digest fails only its task", 93, 0 },
};

static void check_damage(void **state)
{
	const struct damage *damage = *state;

	for (size_t piece = 1; piece < 150; piece += 148) {
		struct peer *peer = peer_with(true, true);
		const uint32_t task = peer_submit(peer, ISCSI_DIRECTION_READ, buffer, 40, NULL);
		const uint32_t next = peer_submit(peer, ISCSI_DIRECTION_READ, buffer, 40, NULL);

		peer_flush(peer);
		peer_data_in(peer,
			     (struct peer_data_in){
				     .itt = task, .data = payload, .bytes = 40, .status = true });
		/*
		 * More data is needed, because a corrupt AHS length makes the session wait for it.
		 */
		for (int i = 0; i < 12; i++)
			peer_data_in(peer, (struct peer_data_in){ .itt = next,
								  .data_sn = (uint32_t)i,
								  .offset = (uint32_t)i,
								  .data = payload,
								  .bytes = 1 });
		peer->stream[damage->at] ^= 0x10;
		assert_int_equal(peer_deliver_as(peer, piece, false), damage->result);
		if (damage->result == 0) {
			assert_int_equal(peer->event_count, 1);
			assert_int_equal(peer->events[0].task.outcome, ISCSI_OUTCOME_DATA_DIGEST);
			assert_int_equal(iscsi_session_counters(peer->session)->data_digest_errors,
					 1);
		}
		peer_free(peer);
	}
}

static void data_digest_error_is_reported_with_status(void **state)
{
	struct peer *peer = peer_with(false, true);
	const uint32_t task = peer_submit(peer, ISCSI_DIRECTION_READ, buffer, 80, NULL);

	peer_flush(peer);
	peer_data_in(peer, (struct peer_data_in){ .itt = task, .data = payload, .bytes = 40 });
	peer->stream[50] ^= 1;
	peer_data_in(peer, (struct peer_data_in){ .itt = task,
						  .data_sn = 1,
						  .offset = 40,
						  .data = payload,
						  .bytes = 40 });
	assert_int_equal(peer_deliver(peer), 0);
	assert_int_equal(peer->event_count, 0);
	peer_response(peer, (struct peer_response){ .itt = task });
	assert_int_equal(peer_deliver(peer), 0);
	assert_int_equal(peer->event_count, 1);
	assert_int_equal(peer->events[0].task.outcome, ISCSI_OUTCOME_DATA_DIGEST);
	peer_free(peer);
}

static void digest_error_in_sense_fails_connection(void **state)
{
	struct peer *peer = peer_with(false, true);
	const uint32_t task = peer_submit(peer, ISCSI_DIRECTION_NONE, NULL, 0, NULL);

	peer_flush(peer);
	peer_response(peer,
		      (struct peer_response){
			      .itt = task, .status = 2, .sense = payload, .sense_bytes = 18 });
	peer->stream[52] ^= 1;
	assert_int_equal(peer_deliver(peer), -EBADMSG);
	peer_free(peer);
}

struct residual_row {
	const char *name;
	uint32_t sent; /* bytes sent of the 512 requested */
	uint8_t flags;
	uint32_t residual;
	uint8_t status;
	enum iscsi_outcome outcome;
	uint32_t transferred;
};

static const struct residual_row residuals[] = {
	{ "a full transfer succeeds", 512, 0, 0, 0, ISCSI_OUTCOME_STATUS, 512 },
	{ "a short transfer with a matching residual succeeds", 100, 2, 412, 0,
	  ISCSI_OUTCOME_STATUS, 100 },
	{ "an empty transfer with a matching residual succeeds", 0, 2, 512, 0, ISCSI_OUTCOME_STATUS,
	  0 },
	{ "one byte less than the residual implies is missing data", 99, 2, 412, 0,
	  ISCSI_OUTCOME_DATA_MISSING, 99 },
	{ "a short transfer without a residual is missing data", 511, 0, 0, 0,
	  ISCSI_OUTCOME_DATA_MISSING, 511 },
	{ "a residual count without its flag is ignored", 100, 0, 412, 0,
	  ISCSI_OUTCOME_DATA_MISSING, 100 },
	{ "a short transfer with CHECK CONDITION returns the status", 0, 0, 0, 2,
	  ISCSI_OUTCOME_STATUS, 0 },
	{ "an overflow returns the requested length", 512, 4, 7, 0, ISCSI_OUTCOME_STATUS, 512 },
	{ "the residual limits the length if more data was sent", 512, 2, 12, 0,
	  ISCSI_OUTCOME_STATUS, 500 },
};

static void check_residual(void **state)
{
	const struct residual_row *row = *state;
	struct peer *peer = peer_with(false, false);
	const uint32_t task = peer_submit(peer, ISCSI_DIRECTION_READ, buffer, 512, NULL);

	peer_flush(peer);
	if (row->sent > 0)
		peer_data_in(peer, (struct peer_data_in){
					   .itt = task, .data = payload, .bytes = row->sent });
	peer_response(peer, (struct peer_response){ .itt = task,
						    .status = row->status,
						    .flags = row->flags,
						    .residual = row->residual });
	assert_int_equal(peer_deliver(peer), 0);
	assert_int_equal(peer->events[0].task.outcome, row->outcome);
	assert_int_equal(peer->events[0].task.transferred_bytes, row->transferred);
	assert_int_equal(peer->events[0].task.residual.overflow_bytes,
			 row->flags & 4 ? row->residual : 0);
	peer_free(peer);
}

static void long_sense_is_truncated(void **state)
{
	struct peer *peer = peer_with(false, true);
	const uint32_t task = peer_submit(peer, ISCSI_DIRECTION_NONE, NULL, 0, NULL);

	peer_flush(peer);
	peer_response(peer,
		      (struct peer_response){
			      .itt = task, .status = 2, .sense = payload, .sense_bytes = 5000 });
	assert_int_equal(peer_deliver_as(peer, 100, false), 0);
	assert_int_equal(peer->events[0].task.sense_bytes, 252);
	assert_memory_equal(peer->events[0].task.sense, payload, 252);
	peer_free(peer);
}

static void target_failure_has_separate_outcome(void **state)
{
	struct peer *peer = peer_with(false, false);
	const uint32_t task = peer_submit(peer, ISCSI_DIRECTION_READ, buffer, 512, NULL);

	peer_flush(peer);
	peer_response(peer, (struct peer_response){ .itt = task, .response = 1 });
	assert_int_equal(peer_deliver(peer), 0);
	assert_int_equal(peer->events[0].task.outcome, ISCSI_OUTCOME_TARGET_FAILURE);
	assert_int_equal(peer->events[0].task.response, 1);
	peer_free(peer);
}

static void ahs_from_target_is_skipped(void **state)
{
	for (int digests = 0; digests < 2; digests++)
		for (size_t piece = 1; piece < 200; piece++) {
			struct peer *peer = peer_with(digests, false);
			const uint32_t task = peer_submit(peer, ISCSI_DIRECTION_NONE, NULL, 0,
							  NULL);
			uint8_t bhs[ISCSI_BHS_BYTES];

			peer_flush(peer);
			peer_begin(peer, bhs, ISCSI_OPCODE_SCSI_RESPONSE, 0x80, task);
			peer_queue_pdu_ahs(peer, bhs, payload, 64, payload, 9);
			assert_int_equal(peer_deliver_as(peer, piece, false), 0);
			assert_int_equal(peer->event_count, 1);
			peer_free(peer);
		}
}

static void ping_data_precedes_read_in_nop_outs_that_request_a_reply(void **state)
{
	struct peer *peer = peer_with(true, true);
	const uint32_t bytes = peer_negotiated().parameters.max_send_data_segment_length + 512;
	const struct iovec iov = { buffer, bytes };
	const struct iscsi_command command = {
		.cdb = (const uint8_t[16]){ 0x88 },
		.cdb_bytes = 16,
		.direction = ISCSI_DIRECTION_READ,
		.expected_bytes = bytes,
		.data = &iov,
		.data_count = 1,
		.ping_data = true,
	};
	uint32_t task;

	assert_int_equal(iscsi_session_submit(peer->session, &command, &task), 0);
	peer_flush(peer);
	assert_int_equal(peer->pdu_count, 3);
	assert_int_equal(peer->pdus[0].data_bytes + peer->pdus[1].data_bytes, bytes);
	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(peer->pdus[i].bhs[0], 0x40 | ISCSI_OPCODE_NOP_OUT);
		assert_int_not_equal(get_be32(peer->pdus[i].bhs + 16), ISCSI_TAG_NONE);
		assert_memory_not_equal(peer->pdus[i].bhs + 16, peer->pdus[i + 1].bhs + 16, 4);
		assert_memory_equal(peer->pdus[i].bhs + 24, peer->pdus[2].bhs + 24, 4); /* CmdSN */
		peer_nop_in(peer, get_be32(peer->pdus[i].bhs + 16), ISCSI_TAG_NONE);
	}
	peer_response(peer, (struct peer_response){
				    .itt = task, .status = 8, .flags = 2, .residual = bytes });
	assert_int_equal(peer_deliver(peer), 0);
	assert_int_equal(iscsi_session_outstanding(peer->session), 0);
	assert_int_equal(peer->event_count, 1);
	peer_free(peer);
}

int main(void)
{
	struct CMUnitTest tests[64] = {
		cmocka_unit_test(responses_are_parsed_with_any_chunk_size),
		cmocka_unit_test(responses_are_parsed_with_any_split_point),
		cmocka_unit_test(large_read_fills_scattered_buffers),
		cmocka_unit_test(direct_receive_needs_minimum_length),
		cmocka_unit_test(data_digest_error_is_reported_with_status),
		cmocka_unit_test(digest_error_in_sense_fails_connection),
		cmocka_unit_test(long_sense_is_truncated),
		cmocka_unit_test(target_failure_has_separate_outcome),
		cmocka_unit_test(ahs_from_target_is_skipped),
		cmocka_unit_test(ping_data_precedes_read_in_nop_outs_that_request_a_reply),
	};
	size_t count = 10;

	for (size_t i = 0; i < ARRAY_SIZE(damages); i++)
		tests[count++] = (struct CMUnitTest){ .name = damages[i].name,
						      .test_func = check_damage,
						      .initial_state = (void *)&damages[i] };
	for (size_t i = 0; i < ARRAY_SIZE(residuals); i++)
		tests[count++] = (struct CMUnitTest){ .name = residuals[i].name,
						      .test_func = check_residual,
						      .initial_state = (void *)&residuals[i] };
	return _cmocka_run_group_tests("iscsi session: reads", tests, count, fill_payload, NULL);
}
