/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Command PDUs, the command window, and immediate, unsolicited and solicited write data. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "peer.h"

static uint8_t payload[300000], image[300000];

static int fill_payload(void **state)
{
	for (size_t i = 0; i < sizeof(payload); i++)
		payload[i] = (uint8_t)(i * 13 + (i >> 7));
	return 0;
}

static struct peer *new_peer(const struct iscsi_parameters *parameters, bool digests)
{
	const struct iscsi_session_config config = peer_config();
	struct iscsi_negotiated negotiated = peer_negotiated();

	if (parameters)
		negotiated.parameters = *parameters;
	negotiated.parameters.header_digest = digests;
	negotiated.parameters.data_digest = digests;
	return peer_new(&config, &negotiated);
}

/* ---- the command PDU ---- */

static void command_pdu_matches_encoder_output(void **state)
{
	const uint32_t lengths[] = { 1, 6, 10, 12, 15, 16, 17, 19, 20, 32 };
	uint8_t cdb[32], expected[ISCSI_COMMAND_BYTES_MAX];

	for (size_t i = 0; i < sizeof(cdb); i++)
		cdb[i] = (uint8_t)(0xa0 + i);
	for (size_t i = 0; i < ARRAY_SIZE(lengths); i++) {
		struct peer *peer = new_peer(NULL, true);
		const struct iovec iov = { image, 4096 };
		const struct iscsi_command command = {
			.lun = 0x4001020304050607ULL,
			.cdb = cdb,
			.cdb_bytes = lengths[i],
			.direction = ISCSI_DIRECTION_READ,
			.attribute = ISCSI_ATTRIBUTE_ORDERED,
			.expected_bytes = 4096,
			.data = &iov,
			.data_count = 1,
		};
		uint32_t task;
		size_t length;

		assert_int_equal(iscsi_session_submit(peer->session, &command, &task), 0);
		peer_flush(peer);
		length = iscsi_scsi_command_encode(expected,
						   &(struct iscsi_scsi_command){
							   .final = true,
							   .read = true,
							   .attribute = ISCSI_ATTRIBUTE_ORDERED,
							   .lun = command.lun,
							   .itt = task,
							   .expected_bytes = 4096,
							   .cmd_sn = 1,
							   .exp_stat_sn = 100,
							   .cdb = cdb,
							   .cdb_bytes = lengths[i] });
		assert_int_equal(peer->pdu_count, 1);
		assert_int_equal(peer->sent_bytes, length + 4);
		assert_memory_equal(peer->sent, expected, length);
		peer_free(peer);
	}
}

static void commands_advance_cmd_sn_and_exp_stat_sn(void **state)
{
	struct peer *peer = new_peer(NULL, false);
	const uint32_t first = peer_submit(peer, ISCSI_DIRECTION_NONE, NULL, 0, NULL);

	peer_flush(peer);
	peer_response(peer, (struct peer_response){ .itt = first });
	assert_int_equal(peer_deliver(peer), 0);
	peer_submit(peer, ISCSI_DIRECTION_NONE, NULL, 0, NULL);
	peer_flush(peer);
	assert_int_equal(get_be32(peer->pdus[0].bhs + 24), 1);
	assert_int_equal(get_be32(peer->pdus[0].bhs + 28), 100);
	assert_int_equal(get_be32(peer->pdus[1].bhs + 24), 2);
	assert_int_equal(get_be32(peer->pdus[1].bhs + 28), 101);
	peer_free(peer);
}

static void itt_is_not_reused_immediately(void **state)
{
	struct peer *peer = new_peer(NULL, false);
	uint32_t last = ISCSI_TAG_NONE;

	for (int i = 0; i < 70000; i++) {
		const uint32_t task = peer_submit(peer, ISCSI_DIRECTION_NONE, NULL, 0, NULL);

		assert_int_not_equal(task, last);
		assert_int_not_equal(task, ISCSI_TAG_NONE);
		last = task;
		peer_flush(peer);
		peer->max_cmd_sn++;
		peer->sent_bytes = peer->parsed_bytes = peer->pdu_count = 0;
		peer->stream_bytes = peer->delivered_bytes = peer->event_count = 0;
		peer_response(peer, (struct peer_response){ .itt = task });
		assert_int_equal(peer_deliver(peer), 0);
		assert_int_equal(peer->event_count, 1);
	}
	peer_free(peer);
}

/* ---- the command window ---- */

static int try_submit(struct peer *peer)
{
	const uint8_t cdb[6] = { 0 };
	const struct iscsi_command command = { .cdb = cdb, .cdb_bytes = 6 };

	return iscsi_session_submit(peer->session, &command, NULL);
}

static void a_closed_window_stops_commands(void **state)
{
	const struct iscsi_session_config config = peer_config();
	struct iscsi_negotiated negotiated = peer_negotiated();
	struct peer *peer;

	negotiated.numbers.max_cmd_sn = 2;
	peer = peer_new(&config, &negotiated);
	assert_int_equal(iscsi_session_available_slots(peer->session), 2);
	assert_int_equal(try_submit(peer), 0);
	assert_int_equal(iscsi_session_available_slots(peer->session), 1);
	assert_int_equal(try_submit(peer), 0);
	assert_int_equal(iscsi_session_available_slots(peer->session), 0);
	assert_int_equal(try_submit(peer), -EAGAIN);
	/* A NOP-In opens the window. */
	peer->exp_cmd_sn = 3;
	peer->max_cmd_sn = 5;
	peer_nop_in(peer, ISCSI_TAG_NONE, ISCSI_TAG_NONE);
	assert_int_equal(peer_deliver(peer), 0);
	assert_int_equal(iscsi_session_available_slots(peer->session), 3);
	/* The window never shrinks, and an invalid ExpCmdSN and MaxCmdSN pair is ignored. */
	peer->max_cmd_sn = 4;
	peer_nop_in(peer, ISCSI_TAG_NONE, ISCSI_TAG_NONE);
	peer->exp_cmd_sn = 100;
	peer->max_cmd_sn = 98;
	peer_nop_in(peer, ISCSI_TAG_NONE, ISCSI_TAG_NONE);
	assert_int_equal(peer_deliver(peer), 0);
	assert_int_equal(iscsi_session_available_slots(peer->session), 3);
	peer_free(peer);
}

static void the_window_wraps_around(void **state)
{
	const struct iscsi_session_config config = peer_config();
	struct iscsi_negotiated negotiated = peer_negotiated();
	struct peer *peer;

	negotiated.numbers.cmd_sn = negotiated.numbers.exp_cmd_sn = 0xfffffffe;
	negotiated.numbers.max_cmd_sn = 1;
	negotiated.numbers.exp_stat_sn = 0xffffffff;
	peer = peer_new(&config, &negotiated);
	assert_int_equal(iscsi_session_available_slots(peer->session), 4);
	for (int i = 0; i < 4; i++) {
		const uint32_t task = peer_submit(peer, ISCSI_DIRECTION_NONE, NULL, 0, NULL);

		peer_flush(peer);
		assert_int_equal(get_be32(peer->pdus[i].bhs + 24), 0xfffffffe + (uint32_t)i);
		peer_response(peer, (struct peer_response){ .itt = task });
	}
	assert_int_equal(iscsi_session_available_slots(peer->session), 0);
	assert_int_equal(peer_deliver(peer), 0);
	assert_int_equal(peer->event_count, 4);
	peer->exp_cmd_sn = 2;
	peer->max_cmd_sn = 20;
	peer_nop_in(peer, ISCSI_TAG_NONE, ISCSI_TAG_NONE);
	assert_int_equal(peer_deliver(peer), 0);
	assert_int_equal(iscsi_session_available_slots(peer->session), 19);
	peer_free(peer);
}

static void slot_count_limits_outstanding_commands(void **state)
{
	struct iscsi_session_config config = peer_config();
	struct iscsi_negotiated negotiated = peer_negotiated();
	struct peer *peer;

	config.slots = 3;
	peer = peer_new(&config, &negotiated);
	for (uint32_t i = 3; i > 0; i--) {
		assert_int_equal(iscsi_session_available_slots(peer->session), i);
		assert_int_equal(try_submit(peer), 0);
	}
	assert_int_equal(iscsi_session_available_slots(peer->session), 0);
	assert_int_equal(try_submit(peer), -EAGAIN);
	assert_int_equal(iscsi_session_outstanding(peer->session), 3);
	peer_free(peer);
}

/* ---- write data ---- */

struct write_row {
	const char *name;
	bool immediate, initial_r2t;
	uint32_t bytes, first_burst, segment, burst;
	uint32_t expected_immediate, expected_unsolicited; /* the second includes the first */
};

static const struct write_row writes[] = {
	{ .name = "immediate data only",
	  .immediate = true,
	  .initial_r2t = true,
	  .bytes = 4096,
	  .first_burst = 65536,
	  .segment = 8192,
	  .burst = 65536,
	  .expected_immediate = 4096,
	  .expected_unsolicited = 4096 },
	{ .name = "immediate data is limited by the segment length",
	  .immediate = true,
	  .initial_r2t = true,
	  .bytes = 10000,
	  .first_burst = 65536,
	  .segment = 8192,
	  .burst = 65536,
	  .expected_immediate = 8192,
	  .expected_unsolicited = 8192 },
	{ .name = "immediate data is limited by the first burst",
	  .immediate = true,
	  .initial_r2t = true,
	  .bytes = 10000,
	  .first_burst = 512,
	  .segment = 8192,
	  .burst = 65536,
	  .expected_immediate = 512,
	  .expected_unsolicited = 512 },
	{ .name = "all data waits for an R2T",
	  .initial_r2t = true,
	  .bytes = 10000,
	  .first_burst = 65536,
	  .segment = 8192,
	  .burst = 65536,
	  .expected_immediate = 0,
	  .expected_unsolicited = 0 },
	{ .name = "unsolicited data without immediate data",
	  .bytes = 100001,
	  .first_burst = 65536,
	  .segment = 8192,
	  .burst = 65536,
	  .expected_immediate = 0,
	  .expected_unsolicited = 65536 },
	{ .name = "unsolicited data after immediate data",
	  .immediate = true,
	  .bytes = 100001,
	  .first_burst = 65536,
	  .segment = 8192,
	  .burst = 65536,
	  .expected_immediate = 8192,
	  .expected_unsolicited = 65536 },
	{ .name = "all data unsolicited",
	  .immediate = true,
	  .bytes = 20001,
	  .first_burst = 65536,
	  .segment = 8192,
	  .burst = 65536,
	  .expected_immediate = 8192,
	  .expected_unsolicited = 20001 },
	{ .name = "exactly the first burst",
	  .immediate = true,
	  .bytes = 65536,
	  .first_burst = 65536,
	  .segment = 8192,
	  .burst = 65536,
	  .expected_immediate = 8192,
	  .expected_unsolicited = 65536 },
	{ .name = "one byte more than the first burst",
	  .immediate = true,
	  .bytes = 65537,
	  .first_burst = 65536,
	  .segment = 8192,
	  .burst = 65536,
	  .expected_immediate = 8192,
	  .expected_unsolicited = 65536 },
	{ .name = "one large immediate segment",
	  .immediate = true,
	  .bytes = 200001,
	  .first_burst = 65536,
	  .segment = 262144,
	  .burst = 131072,
	  .expected_immediate = 65536,
	  .expected_unsolicited = 65536 },
	{ .name = "one byte",
	  .immediate = true,
	  .initial_r2t = true,
	  .bytes = 1,
	  .first_burst = 65536,
	  .segment = 8192,
	  .burst = 65536,
	  .expected_immediate = 1,
	  .expected_unsolicited = 1 },
};

static struct iscsi_parameters parameters_of(const struct write_row *row)
{
	struct iscsi_parameters parameters = peer_negotiated().parameters;

	parameters.immediate_data = row->immediate;
	parameters.initial_r2t = row->initial_r2t;
	parameters.first_burst_length = row->first_burst;
	parameters.max_send_data_segment_length = row->segment;
	parameters.max_burst_length = row->burst;
	return parameters;
}

/* Copy a burst's Data-Out PDUs into the image. They must be in order, with F only on the last. */
static void collect_burst(const struct peer *peer, size_t from, uint32_t ttt, uint32_t offset,
			  uint32_t length, uint32_t segment)
{
	uint32_t data_sn = 0;
	const uint32_t end = offset + length;

	for (size_t i = from; i < peer->pdu_count; i++) {
		const struct peer_pdu *pdu = &peer->pdus[i];

		if ((pdu->bhs[0] & 0x3f) != ISCSI_OPCODE_DATA_OUT || get_be32(pdu->bhs + 20) != ttt)
			continue;
		assert_int_equal(get_be32(pdu->bhs + 36), data_sn++);
		assert_int_equal(get_be32(pdu->bhs + 40), offset);
		assert_int_equal(get_be64(pdu->bhs + 8), 0x0001000000000000ULL);
		assert_true(pdu->data_bytes <= segment);
		memcpy(image + offset, pdu->data, pdu->data_bytes);
		offset += pdu->data_bytes;
		assert_int_equal(pdu->bhs[1], offset == end ? 0x80 : 0);
	}
	assert_int_equal(offset, end);
}

/* @step: bytes that the socket accepts per call; @iov_max: iovecs per gather. */
static void run_write(const struct write_row *row, bool digests, size_t step, size_t iov_max)
{
	const struct iscsi_parameters parameters = parameters_of(row);
	struct peer *peer = new_peer(&parameters, digests);
	const uint32_t task = peer_submit(peer, ISCSI_DIRECTION_WRITE, payload, row->bytes, peer);
	uint32_t offset = row->expected_unsolicited, r2t_sn = 0;
	const uint8_t *bhs;

	memset(image, 0, sizeof(image));
	while (peer_take(peer, iov_max, step) > 0)
		continue;
	bhs = peer->pdus[0].bhs;
	assert_int_equal(get_be24(bhs + 5), row->expected_immediate);
	assert_int_equal(get_be32(bhs + 20), row->bytes);
	assert_int_equal(bhs[1] & 0xe0,
			 row->expected_unsolicited > row->expected_immediate ? 0x20 : 0xa0);
	memcpy(image, peer->pdus[0].data, row->expected_immediate);
	collect_burst(peer, 1, ISCSI_TAG_NONE, row->expected_immediate,
		      row->expected_unsolicited - row->expected_immediate, row->segment);
	while (offset < row->bytes) {
		const uint32_t now = MIN_OF(row->burst, row->bytes - offset);
		const size_t from = peer->pdu_count;

		peer_r2t(peer, task, 0x1000 + r2t_sn, r2t_sn, offset, now);
		assert_int_equal(peer_deliver(peer), 0);
		while (peer_take(peer, iov_max, step) > 0)
			continue;
		collect_burst(peer, from, 0x1000 + r2t_sn, offset, now, row->segment);
		offset += now;
		r2t_sn++;
	}
	assert_memory_equal(image, payload, row->bytes);
	assert_int_equal(peer->parsed_bytes, peer->sent_bytes);
	peer_response(peer, (struct peer_response){ .itt = task });
	assert_int_equal(peer_deliver(peer), 0);
	assert_int_equal(peer->event_count, 1);
	assert_int_equal(peer->events[0].task.outcome, ISCSI_OUTCOME_STATUS);
	assert_int_equal(peer->events[0].task.transferred_bytes, row->bytes);
	peer_free(peer);
}

static void check_write(void **state)
{
	const struct write_row *row = *state;
	const size_t steps[] = { 47, 48, 49, 1000, 8191, 8192 + 48, SIZE_MAX };

	for (int digests = 0; digests < 2; digests++)
		for (size_t i = 0; i < ARRAY_SIZE(steps); i++)
			run_write(row, digests, steps[i], i & 1 ? 8 : 1024);
}

static void partial_send_resumes_at_any_byte(void **state)
{
	const struct write_row row = { "", true, false, 1999, 65536, 512, 65536, 512, 1999 };

	for (int digests = 0; digests < 2; digests++)
		for (size_t step = 1; step < 700; step++)
			run_write(&row, digests, step, step % 2 ? 8 : 100);
}

static void scattered_buffers_are_sent_intact(void **state)
{
	for (uint32_t cut = 0; cut < 1200; cut += 7) {
		struct iscsi_parameters parameters = peer_negotiated().parameters;
		const struct iovec iov[4] = { { payload, cut },
					      { payload + cut, 0 },
					      { payload + cut, 3 },
					      { payload + cut + 3, 4000 - cut } };
		const uint8_t cdb[16] = { 0 };
		const struct iscsi_command command = {
			.lun = 0x0001000000000000ULL,
			.cdb = cdb,
			.cdb_bytes = 16,
			.direction = ISCSI_DIRECTION_WRITE,
			.expected_bytes = 4003,
			.data = iov,
			.data_count = 4,
		};
		struct peer *peer;
		uint32_t task;

		parameters.max_send_data_segment_length = 1000;
		parameters.first_burst_length = 1000;
		peer = new_peer(&parameters, true);
		assert_int_equal(iscsi_session_submit(peer->session, &command, &task), 0);
		peer_flush(peer);
		peer_r2t(peer, task, 5, 0, 1000, 3003);
		assert_int_equal(peer_deliver(peer), 0);
		peer_flush(peer);
		memcpy(image, peer->pdus[0].data, 1000);
		collect_burst(peer, 1, 5, 1000, 3003, 1000);
		assert_memory_equal(image, payload, 4003);
		peer_free(peer);
	}
}

static void multiple_r2ts_are_served_in_order(void **state)
{
	struct iscsi_parameters parameters = peer_negotiated().parameters;
	struct peer *peer;
	uint32_t task;

	parameters.immediate_data = false;
	parameters.max_outstanding_r2t = 3;
	peer = new_peer(&parameters, false);
	task = peer_submit(peer, ISCSI_DIRECTION_WRITE, payload, 60000, NULL);
	peer_flush(peer);
	for (uint32_t i = 0; i < 3; i++)
		peer_r2t(peer, task, 10 + i, i, i * 20000, 20000);
	assert_int_equal(peer_deliver(peer), 0);
	peer_flush(peer);
	for (uint32_t i = 0; i < 3; i++)
		collect_burst(peer, 1, 10 + i, i * 20000, 20000, 8192);
	assert_memory_equal(image, payload, 60000);
	for (size_t i = 2; i < peer->pdu_count; i++)
		assert_true(get_be32(peer->pdus[i].bhs + 40) >
			    get_be32(peer->pdus[i - 1].bhs + 40));
	peer_free(peer);
}

static void data_out_and_new_commands_share_one_send(void **state)
{
	struct peer *peer = new_peer(NULL, false);
	const uint32_t task = peer_submit(peer, ISCSI_DIRECTION_WRITE, payload, 40000, NULL);
	struct iovec iov[64];
	size_t bytes;

	peer_flush(peer);
	peer_r2t(peer, task, 1, 0, 8192, 40000 - 8192);
	assert_int_equal(peer_deliver(peer), 0);
	peer_submit(peer, ISCSI_DIRECTION_READ, image, 512, NULL);
	assert_true(iscsi_session_wants_send(peer->session));
	assert_int_equal(iscsi_session_gather(peer->session, iov, 64, &bytes), 1 + 4 * 2);
	assert_int_equal(bytes, 48 + 40000 - 8192 + 4 * 48);
	iscsi_session_sent(peer->session, bytes);
	assert_false(iscsi_session_wants_send(peer->session));
	peer_free(peer);
}

static void early_status_cancels_pending_data_out(void **state)
{
	const struct write_row row = { "", true, false, 200000, 100000, 8192, 65536, 8192, 100000 };
	const struct iscsi_parameters parameters = parameters_of(&row);

	/* @out Data-Out bytes are sent first: none, whole PDUs, or part of a header or payload. */
	for (size_t out = 0; out < 3 * (8192 + 48); out += 20) {
		struct peer *peer = new_peer(&parameters, true);
		const uint32_t task = peer_submit(peer, ISCSI_DIRECTION_WRITE, payload, 200000,
						  peer);
		const uint8_t sense[3] = { 0x70, 0, 3 };
		const size_t pdu_bytes = 8192 + 48 + 8;
		size_t rest;

		assert_int_equal(peer_take(peer, 1024, pdu_bytes), pdu_bytes);
		if (out > 0)
			assert_int_equal(peer_take(peer, 1024, out), out);
		peer_response(peer,
			      (struct peer_response){
				      .itt = task, .status = 2, .sense = sense, .sense_bytes = 3 });
		assert_int_equal(peer_deliver(peer), 0);
		rest = out % pdu_bytes == 0 ? 0 : pdu_bytes - out % pdu_bytes;
		assert_int_equal(peer->event_count, rest == 0 ? 1 : 0);
		/* Another PDU overwrites the session's buffer that held the sense data. */
		peer_async(peer, 1, "xyzxyzxyzxyz", 12);
		assert_int_equal(peer_deliver(peer), 0);
		peer_flush(peer);
		assert_int_equal(peer->sent_bytes, pdu_bytes + out + rest);
		assert_int_equal(peer->parsed_bytes, peer->sent_bytes);
		assert_int_equal(peer_deliver_chunk(peer, NULL, 0), 0);
		assert_int_equal(peer->event_count, 2);
		for (size_t i = 0; i < 2; i++) {
			if (peer->events[i].kind != ISCSI_EVENT_TASK_DONE)
				continue;
			assert_int_equal(peer->events[i].task.status, 2);
			assert_memory_equal(peer->events[i].task.sense, sense, 3);
		}
		assert_int_equal(iscsi_session_outstanding(peer->session), 0);
		peer_free(peer);
	}
}

static void good_before_all_data_sent_reports_data_missing(void **state)
{
	const struct write_row row = { "", true, false, 200000, 100000, 8192, 65536, 8192, 100000 };
	const struct iscsi_parameters parameters = parameters_of(&row);
	const size_t pdu_bytes = 8192 + 48 + 8;

	for (size_t out = 0; out < 2; out++) {
		struct peer *peer = new_peer(&parameters, true);
		const uint32_t task = peer_submit(peer, ISCSI_DIRECTION_WRITE, payload, 100000,
						  peer);

		if (out > 0)
			peer_flush(peer);
		else
			assert_int_equal(peer_take(peer, 1024, pdu_bytes), pdu_bytes);
		peer_response(peer, (struct peer_response){ .itt = task });
		assert_int_equal(peer_deliver(peer), 0);
		assert_int_equal(peer->event_count, 1);
		assert_int_equal(peer->events[0].kind, ISCSI_EVENT_TASK_DONE);
		assert_int_equal(peer->events[0].task.outcome,
				 out > 0 ? ISCSI_OUTCOME_STATUS : ISCSI_OUTCOME_DATA_MISSING);
		peer_free(peer);
	}
}

static void lost_tasks_are_returned_in_cmd_sn_order(void **state)
{
	const struct iscsi_session_config config = peer_config();
	struct iscsi_negotiated negotiated = peer_negotiated();
	struct iscsi_lost lost;
	struct peer *peer;
	uint32_t tasks[8];

	negotiated.numbers.cmd_sn = negotiated.numbers.exp_cmd_sn = 0xfffffffc;
	negotiated.numbers.max_cmd_sn = 30;
	peer = peer_new(&config, &negotiated);
	for (intptr_t i = 0; i < 6; i++)
		tasks[i] = peer_submit(peer, ISCSI_DIRECTION_READ, image, 512, (void *)i);
	peer_flush(peer);
	peer_response(peer, (struct peer_response){ .itt = tasks[1], .status = 2 });
	peer_response(peer, (struct peer_response){ .itt = tasks[0], .status = 2 });
	assert_int_equal(peer_deliver(peer), 0);
	peer_submit(peer, ISCSI_DIRECTION_READ, image, 512, (void *)6);
	assert_int_equal(peer_take(peer, 64, 1), 1);
	peer_submit(peer, ISCSI_DIRECTION_READ, image, 512, (void *)7);
	for (intptr_t i = 2; i < 8; i++) {
		assert_true(iscsi_session_lost(peer->session, &lost));
		assert_int_equal((intptr_t)lost.cookie, i);
		assert_int_equal(lost.sent, i < 7);
	}
	assert_false(iscsi_session_lost(peer->session, &lost));
	assert_int_equal(iscsi_session_available_slots(peer->session), 0);
	assert_int_equal(try_submit(peer), -ESHUTDOWN);
	assert_int_equal(peer_deliver_chunk(peer, image, 1), -ESHUTDOWN);
	peer_free(peer);
}

struct bad_config {
	const char *name;
	void (*invalidate)(struct iscsi_session_config *config,
			   struct iscsi_parameters *parameters);
};

static void no_slots(struct iscsi_session_config *config, struct iscsi_parameters *parameters)
{
	config->slots = 0;
}

static void too_many_slots(struct iscsi_session_config *config, struct iscsi_parameters *parameters)
{
	config->slots = ISCSI_SESSION_SLOTS_MAX + 1;
}

static void long_cdb(struct iscsi_session_config *config, struct iscsi_parameters *parameters)
{
	config->cdb_bytes_max = ISCSI_CDB_BYTES_MAX + 1;
}

static void level_1(struct iscsi_session_config *config, struct iscsi_parameters *parameters)
{
	parameters->error_recovery_level = 1;
}

static void out_of_order(struct iscsi_session_config *config, struct iscsi_parameters *parameters)
{
	parameters->data_pdu_in_order = false;
}

static void many_r2ts(struct iscsi_session_config *config, struct iscsi_parameters *parameters)
{
	parameters->max_outstanding_r2t = ISCSI_SESSION_R2T_MAX + 1;
}

static const struct bad_config bad_configs[] = {
	{ "a session without slots is refused", no_slots },
	{ "a session with too many slots is refused", too_many_slots },
	{ "a CDB length beyond SPC is refused", long_cdb },
	{ "error recovery level 1 is refused", level_1 },
	{ "data out of order is refused", out_of_order },
	{ "too many R2Ts are refused", many_r2ts },
};

static void check_bad_config(void **state)
{
	const struct bad_config *row = *state;
	struct iscsi_session_config config = peer_config();
	struct iscsi_negotiated negotiated = peer_negotiated();
	struct iscsi_session *session = NULL;
	struct fault fault = { 0 };

	row->invalidate(&config, &negotiated.parameters);
	assert_int_equal(iscsi_session_new(&config, &negotiated, &session, &fault), -EINVAL);
	assert_null(session);
	assert_int_not_equal(fault.text[0], 0);
}

int main(void)
{
	struct CMUnitTest tests[64] = {
		cmocka_unit_test(command_pdu_matches_encoder_output),
		cmocka_unit_test(commands_advance_cmd_sn_and_exp_stat_sn),
		cmocka_unit_test(itt_is_not_reused_immediately),
		cmocka_unit_test(a_closed_window_stops_commands),
		cmocka_unit_test(the_window_wraps_around),
		cmocka_unit_test(slot_count_limits_outstanding_commands),
		cmocka_unit_test(partial_send_resumes_at_any_byte),
		cmocka_unit_test(scattered_buffers_are_sent_intact),
		cmocka_unit_test(multiple_r2ts_are_served_in_order),
		cmocka_unit_test(data_out_and_new_commands_share_one_send),
		cmocka_unit_test(early_status_cancels_pending_data_out),
		cmocka_unit_test(good_before_all_data_sent_reports_data_missing),
		cmocka_unit_test(lost_tasks_are_returned_in_cmd_sn_order),
	};
	size_t count = 13;

	for (size_t i = 0; i < ARRAY_SIZE(writes); i++)
		tests[count++] = (struct CMUnitTest){ .name = writes[i].name,
						      .test_func = check_write,
						      .initial_state = (void *)&writes[i] };
	for (size_t i = 0; i < ARRAY_SIZE(bad_configs); i++)
		tests[count++] = (struct CMUnitTest){ .name = bad_configs[i].name,
						      .test_func = check_bad_config,
						      .initial_state = (void *)&bad_configs[i] };
	return _cmocka_run_group_tests("iscsi session: writes", tests, count, fill_payload, NULL);
}
