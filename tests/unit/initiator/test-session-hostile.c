/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Protocol violations by the target. Each must cause an error with a message, or be harmless. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "peer.h"

static uint8_t buffer[65536];

/** The tasks that the scripts refer to. Reads have 4096 bytes, the write 60000 (8192 immediate). */
struct scene {
	struct peer *peer;
	uint32_t read, write, none, unsent;
};

struct row {
	const char *name;
	void (*send_pdus)(struct scene *scene);
	int result; /* a negative errno, or the mask of the tolerated deviations */
};

static void data(struct scene *scene, uint32_t itt, uint32_t data_sn, uint32_t offset,
		 uint32_t bytes)
{
	peer_data_in(scene->peer, (struct peer_data_in){ .itt = itt,
							 .data_sn = data_sn,
							 .offset = offset,
							 .data = buffer + 8192,
							 .bytes = bytes });
}

static void unknown_task(struct scene *scene)
{
	data(scene, scene->read + 0x10000, 0, 0, 512);
}

static void index_beyond(struct scene *scene)
{
	peer_response(scene->peer, (struct peer_response){ .itt = 32 });
}

static void index_never_used(struct scene *scene)
{
	peer_response(scene->peer, (struct peer_response){ .itt = 0 });
}

static void reserved_itt(struct scene *scene)
{
	peer_response(scene->peer, (struct peer_response){ .itt = ISCSI_TAG_NONE });
}

static void unsent_task(struct scene *scene)
{
	peer_response(scene->peer, (struct peer_response){ .itt = scene->unsent });
}

static void duplicate_response(struct scene *scene)
{
	peer_response(scene->peer, (struct peer_response){ .itt = scene->none });
	peer_response(scene->peer, (struct peer_response){ .itt = scene->none });
}

static void data_for_a_write(struct scene *scene)
{
	data(scene, scene->write, 0, 0, 512);
}

static void data_for_no_data(struct scene *scene)
{
	data(scene, scene->none, 0, 0, 512);
}

static void wrong_data_sn(struct scene *scene)
{
	data(scene, scene->read, 1, 0, 512);
}

static void repeated_data_sn(struct scene *scene)
{
	data(scene, scene->read, 0, 0, 512);
	data(scene, scene->read, 0, 512, 512);
}

static void data_with_a_hole(struct scene *scene)
{
	data(scene, scene->read, 0, 512, 512);
}

static void overlapping_data(struct scene *scene)
{
	data(scene, scene->read, 0, 0, 512);
	data(scene, scene->read, 1, 0, 512);
}

static void too_much_data(struct scene *scene)
{
	data(scene, scene->read, 0, 0, 4097);
}

static void too_much_in_two(struct scene *scene)
{
	data(scene, scene->read, 0, 0, 4000);
	data(scene, scene->read, 1, 4000, 97);
}

static void just_enough_in_two(struct scene *scene)
{
	data(scene, scene->read, 0, 0, 4000);
	data(scene, scene->read, 1, 4000, 96);
}

static void stat_sn_gap(struct scene *scene)
{
	scene->peer->stat_sn++;
	peer_response(scene->peer, (struct peer_response){ .itt = scene->none });
}

static void stat_sn_back(struct scene *scene)
{
	scene->peer->stat_sn--;
	peer_response(scene->peer, (struct peer_response){ .itt = scene->none });
}

static void stat_sn_constant(struct scene *scene)
{
	stat_sn_back(scene);
	scene->peer->stat_sn--;
	peer_response(scene->peer, (struct peer_response){ .itt = scene->read });
}

static void stat_sn_gap_in_data(struct scene *scene)
{
	scene->peer->stat_sn++;
	peer_data_in(scene->peer,
		     (struct peer_data_in){
			     .itt = scene->read, .data = buffer, .bytes = 4096, .status = true });
}

static void stat_sn_ahead_in_nop(struct scene *scene)
{
	scene->peer->stat_sn++;
	peer_nop_in(scene->peer, ISCSI_TAG_NONE, ISCSI_TAG_NONE);
}

static void raw(struct scene *scene, uint8_t opcode, uint8_t flags, uint32_t itt, size_t bytes)
{
	uint8_t bhs[ISCSI_BHS_BYTES];

	peer_begin(scene->peer, bhs, (enum iscsi_opcode)opcode, flags, itt);
	peer_queue_pdu(scene->peer, bhs, buffer, bytes);
}

static void unknown_opcode(struct scene *scene)
{
	raw(scene, 0x3e, 0x80, scene->none, 0);
}

static void initiator_opcode(struct scene *scene)
{
	raw(scene, ISCSI_OPCODE_SCSI_COMMAND, 0x80, scene->none, 0);
}

static void login_response(struct scene *scene)
{
	raw(scene, ISCSI_OPCODE_LOGIN_RESPONSE, 0, scene->none, 0);
}

static void text_response(struct scene *scene)
{
	raw(scene, ISCSI_OPCODE_TEXT_RESPONSE, 0x80, scene->none, 0);
}

static void long_segment(struct scene *scene)
{
	uint8_t bhs[ISCSI_BHS_BYTES];

	peer_begin(scene->peer, bhs, ISCSI_OPCODE_ASYNC, 0x80, ISCSI_TAG_NONE);
	put_be24(bhs + 5, 262145);
	peer_append(scene->peer, bhs, sizeof(bhs));
}

static void status_not_final(struct scene *scene)
{
	raw(scene, ISCSI_OPCODE_DATA_IN, 0x01, scene->read, 512);
}

static void both_residuals(struct scene *scene)
{
	peer_response(scene->peer, (struct peer_response){ .itt = scene->read, .flags = 6 });
}

static void both_residuals_in_data(struct scene *scene)
{
	raw(scene, ISCSI_OPCODE_DATA_IN, 0x87, scene->read, 512);
}

static void residual_beyond(struct scene *scene)
{
	peer_response(scene->peer,
		      (struct peer_response){ .itt = scene->read, .flags = 2, .residual = 4097 });
}

static void reserved_response(struct scene *scene)
{
	peer_response(scene->peer, (struct peer_response){ .itt = scene->none, .response = 2 });
}

static void r2t_for_a_read(struct scene *scene)
{
	peer_r2t(scene->peer, scene->read, 1, 0, 0, 512);
}

static void r2t_for_no_bytes(struct scene *scene)
{
	peer_r2t(scene->peer, scene->write, 1, 0, 8192, 0);
}

static void r2t_without_tag(struct scene *scene)
{
	peer_r2t(scene->peer, scene->write, ISCSI_TAG_NONE, 0, 8192, 512);
}

/* The rest of the write is then shorter than MaxBurstLength, so only its end limits an R2T. */
static void finish_first_burst(struct scene *scene)
{
	peer_r2t(scene->peer, scene->write, 1, 0, 8192, 40000);
	assert_int_equal(peer_deliver_as(scene->peer, 8192, false), 0);
	peer_flush(scene->peer);
}

static void r2t_beyond_the_end(struct scene *scene)
{
	finish_first_burst(scene);
	peer_r2t(scene->peer, scene->write, 2, 1, 48192, 60000 - 48192 + 1);
}

static void r2t_at_the_end(struct scene *scene)
{
	finish_first_burst(scene);
	peer_r2t(scene->peer, scene->write, 2, 1, 48192, 60000 - 48192);
}

static void r2t_beyond_the_burst(struct scene *scene)
{
	peer_r2t(scene->peer, scene->write, 1, 0, 8192, 40001);
}

static void r2t_that_overflows(struct scene *scene)
{
	peer_r2t(scene->peer, scene->write, 1, 0, 0xffffff00, 0x200);
}

static void r2t_wrong_offset(struct scene *scene)
{
	peer_r2t(scene->peer, scene->write, 1, 0, 8193, 512);
}

static void r2t_for_immediate_data(struct scene *scene)
{
	peer_r2t(scene->peer, scene->write, 1, 0, 0, 8192);
}

static void r2t_sn_gap(struct scene *scene)
{
	peer_r2t(scene->peer, scene->write, 1, 1, 8192, 512);
}

static void two_r2ts(struct scene *scene)
{
	peer_r2t(scene->peer, scene->write, 1, 0, 8192, 512);
	peer_r2t(scene->peer, scene->write, 2, 1, 8704, 512);
}

static void r2t_with_data(struct scene *scene)
{
	raw(scene, ISCSI_OPCODE_R2T, 0x80, scene->write, 4);
}

static void pong_without_ping(struct scene *scene)
{
	peer_nop_in(scene->peer, 0x0001fff0, ISCSI_TAG_NONE);
}

static void nop_with_both_tags(struct scene *scene)
{
	peer_nop_in(scene->peer, 0x0001fff0, 5);
}

static void logout_without_request(struct scene *scene)
{
	peer_logout_response(scene->peer, 0x0001fff2, 0);
}

static void tmf_response_for_command(struct scene *scene)
{
	peer_task_response(scene->peer, scene->none, 0);
}

static void tmf_response_without_request(struct scene *scene)
{
	peer_task_response(scene->peer, 0x0001fff1, 0);
}

static void tmf_response_before_request(struct scene *scene)
{
	struct iovec iov[ISCSI_SESSION_IOV_MIN];
	size_t bytes;

	assert_int_equal(iscsi_session_send_tmf(scene->peer->session, ISCSI_TASK_LUN_RESET,
						0x0001000000000000ULL, 1000, NULL),
			 0);
	iscsi_session_gather(scene->peer->session, iov, ARRAY_SIZE(iov), &bytes);
	iscsi_session_sent(scene->peer->session, 0); /* the socket is full */
	peer_task_response(scene->peer, 0x0001fff1, 0);
}

static void reserved_async(struct scene *scene)
{
	peer_async(scene->peer, 6, NULL, 0);
}

static void short_reject(struct scene *scene)
{
	raw(scene, ISCSI_OPCODE_REJECT, 0x80, ISCSI_TAG_NONE, 47);
}

static void reject_of_an_unsent_task(struct scene *scene)
{
	uint8_t bhs[ISCSI_BHS_BYTES] = { ISCSI_OPCODE_SCSI_COMMAND };

	put_be32(bhs + 16, scene->unsent);
	peer_reject(scene->peer, ISCSI_REJECT_PROTOCOL, bhs);
}

static const struct row rows[] = {
	{ "a response with a stale ITT generation", unknown_task, -EPROTO },
	{ "a response with an ITT index out of range", index_beyond, -EPROTO },
	{ "a response with an unused ITT index", index_never_used, -EPROTO },
	{ "a response with the reserved ITT", reserved_itt, -EPROTO },
	{ "a response to an unsent command", unsent_task, -EPROTO },
	{ "a duplicate response", duplicate_response, -EPROTO },
	{ "read data for a write", data_for_a_write, -EPROTO },
	{ "read data for a command without data", data_for_no_data, -EPROTO },
	{ "a DataSN that is too high", wrong_data_sn, ISCSI_DEVIATION_DATA_SN },
	{ "a repeated DataSN", repeated_data_sn, ISCSI_DEVIATION_DATA_SN },
	{ "read data after a gap", data_with_a_hole, -EPROTO },
	{ "overlapping read data", overlapping_data, -EPROTO },
	{ "read data beyond the end", too_much_data, -EPROTO },
	{ "read data beyond the end in the second PDU", too_much_in_two, -EPROTO },
	{ "read data up to the end", just_enough_in_two, 0 },
	{ "a StatSN gap", stat_sn_gap, ISCSI_DEVIATION_STAT_SN },
	{ "a repeated StatSN", stat_sn_back, ISCSI_DEVIATION_STAT_SN },
	{ "a deviation is reported only once", stat_sn_constant, ISCSI_DEVIATION_STAT_SN },
	{ "a StatSN gap in a Data-In", stat_sn_gap_in_data, ISCSI_DEVIATION_STAT_SN },
	{ "a StatSN gap in a NOP-In", stat_sn_ahead_in_nop, ISCSI_DEVIATION_STAT_SN },
	{ "an unknown opcode", unknown_opcode, -EPROTO },
	{ "an initiator opcode", initiator_opcode, -EPROTO },
	{ "a Login Response", login_response, -EPROTO },
	{ "a Text Response", text_response, -EPROTO },
	{ "a data segment above MaxRecvDataSegmentLength", long_segment, -EPROTO },
	{ "status in a Data-In that is not the last", status_not_final, ISCSI_DEVIATION_FINAL_BIT },
	{ "both overflow and underflow", both_residuals, -EPROTO },
	{ "both overflow and underflow in a Data-In", both_residuals_in_data, -EPROTO },
	{ "a residual above the expected length", residual_beyond, -EPROTO },
	{ "a reserved service response", reserved_response, -EPROTO },
	{ "an R2T for a read", r2t_for_a_read, -EPROTO },
	{ "an R2T for no bytes", r2t_for_no_bytes, -EPROTO },
	{ "an R2T without a tag", r2t_without_tag, -EPROTO },
	{ "an R2T beyond the end", r2t_beyond_the_end, -EPROTO },
	{ "an R2T up to the end", r2t_at_the_end, 0 },
	{ "an R2T beyond the burst", r2t_beyond_the_burst, ISCSI_DEVIATION_BURST_LENGTH },
	{ "an R2T that overflows", r2t_that_overflows, -EPROTO },
	{ "an R2T with a wrong offset", r2t_wrong_offset, -EPROTO },
	{ "an R2T for immediate data", r2t_for_immediate_data, -EPROTO },
	{ "an R2TSN gap", r2t_sn_gap, ISCSI_DEVIATION_DATA_SN },
	{ "more R2Ts than MaxOutstandingR2T", two_r2ts, -EPROTO },
	{ "an R2T with data", r2t_with_data, -EPROTO },
	{ "a NOP-In reply without a NOP-Out", pong_without_ping, ISCSI_DEVIATION_NOP_IN },
	{ "a NOP-In with both tags", nop_with_both_tags, ISCSI_DEVIATION_NOP_IN },
	{ "an unsolicited Logout Response", logout_without_request, -EPROTO },
	{ "a task management response with the ITT of a command", tmf_response_for_command,
	  -EPROTO },
	{ "a late task management response is ignored", tmf_response_without_request, 0 },
	{ "a task management response before its request is sent", tmf_response_before_request,
	  -EPROTO },
	{ "a reserved asynchronous event", reserved_async, ISCSI_DEVIATION_ASYNC_EVENT },
	{ "a Reject without the rejected header", short_reject, -EPROTO },
	{ "a Reject of an unsent command is ignored", reject_of_an_unsent_task, 0 },
};

static struct scene open_scene(void)
{
	const struct iscsi_session_config config = peer_config();
	struct iscsi_negotiated negotiated = peer_negotiated();
	struct scene scene;

	negotiated.parameters.max_burst_length = 40000;
	scene.peer = peer_new(&config, &negotiated);
	scene.read = peer_submit(scene.peer, ISCSI_DIRECTION_READ, buffer, 4096, NULL);
	scene.write = peer_submit(scene.peer, ISCSI_DIRECTION_WRITE, buffer, 60000, NULL);
	scene.none = peer_submit(scene.peer, ISCSI_DIRECTION_NONE, NULL, 0, NULL);
	peer_flush(scene.peer);
	scene.unsent = peer_submit(scene.peer, ISCSI_DIRECTION_READ, buffer, 4096, NULL);
	return scene;
}

static void check_row(void **state)
{
	const struct row *row = *state;
	const int error = MIN_OF(row->result, 0);

	for (size_t piece = 1; piece <= 8192; piece *= 8) {
		struct scene scene = open_scene();
		struct iscsi_lost lost;
		unsigned int tasks = 0;
		uint32_t deviations = 0;

		row->send_pdus(&scene);
		assert_int_equal(peer_deliver_as(scene.peer, piece, false), error);
		assert_int_equal(scene.peer->fault.code, error);
		assert_int_equal(scene.peer->fault.text[0] != 0, row->result < 0);
		if (row->result > 0)
			assert_int_equal(peer_tick(scene.peer, 1), 0);
		while (iscsi_session_lost(scene.peer->session, &lost))
			tasks++;
		for (size_t i = 0; i < scene.peer->event_count; i++)
			tasks += scene.peer->events[i].kind == ISCSI_EVENT_TASK_DONE;
		for (size_t i = 0; i < scene.peer->event_count; i++)
			if (scene.peer->events[i].kind == ISCSI_EVENT_DEVIATION)
				deviations += scene.peer->events[i].deviations;
		assert_int_equal(deviations, row->result - error);
		assert_int_equal(tasks, 4);
		peer_free(scene.peer);
	}
}

/* ---- valid Reject and Asynchronous Message PDUs ---- */

static void rejected_command_completes_its_task(void **state)
{
	struct scene scene = open_scene();

	peer_reject(scene.peer, ISCSI_REJECT_FIELD, scene.peer->pdus[0].bhs);
	assert_int_equal(peer_deliver(scene.peer), 0);
	assert_int_equal(scene.peer->event_count, 1);
	assert_int_equal(scene.peer->events[0].task.outcome, ISCSI_OUTCOME_REJECTED);
	assert_int_equal(scene.peer->events[0].task.reject_reason, ISCSI_REJECT_FIELD);
	assert_int_equal(iscsi_session_outstanding(scene.peer->session), 3);
	peer_free(scene.peer);
}

static void a_rejected_data_out_is_reported(void **state)
{
	struct scene scene = open_scene();

	peer_r2t(scene.peer, scene.write, 1, 0, 8192, 512);
	assert_int_equal(peer_deliver(scene.peer), 0);
	peer_flush(scene.peer);
	peer_reject(scene.peer, ISCSI_REJECT_DATA_DIGEST,
		    peer_last(scene.peer, ISCSI_OPCODE_DATA_OUT)->bhs);
	assert_int_equal(peer_deliver(scene.peer), 0);
	assert_int_equal(scene.peer->events[0].kind, ISCSI_EVENT_REJECT);
	assert_int_equal(scene.peer->events[0].reject.opcode, ISCSI_OPCODE_DATA_OUT);
	assert_int_equal(scene.peer->events[0].reject.reason, ISCSI_REJECT_DATA_DIGEST);
	assert_int_equal(iscsi_session_outstanding(scene.peer->session), 4);
	peer_free(scene.peer);
}

static void rejected_reset_completes_as_rejected(void **state)
{
	struct scene scene = open_scene();

	iscsi_session_send_tmf(scene.peer->session, ISCSI_TASK_LUN_RESET, 1, 1000, NULL);
	peer_flush(scene.peer);
	peer_reject(scene.peer, ISCSI_REJECT_TOO_MANY_IMMEDIATE,
		    peer_last(scene.peer, ISCSI_OPCODE_TASK_REQUEST)->bhs);
	assert_int_equal(peer_deliver(scene.peer), 0);
	assert_int_equal(scene.peer->events[0].kind, ISCSI_EVENT_MANAGEMENT_DONE);
	assert_int_equal(scene.peer->events[0].management.response, ISCSI_TASK_STATUS_REJECTED);
	peer_free(scene.peer);
}

static void async_messages_become_events(void **state)
{
	static const uint8_t sense[20] = { 0, 18, 0x70, 0, 6, 0, 0, 0, 0, 10, 0, 0, 0, 0, 0x2a, 9 };
	struct scene scene = open_scene();
	const struct iscsi_async_message *async = &scene.peer->events[0].async;

	peer_async(scene.peer, ISCSI_ASYNC_SCSI, sense, sizeof(sense));
	peer_async(scene.peer, ISCSI_ASYNC_LOGOUT_REQUEST, NULL, 0);
	assert_int_equal(peer_deliver_as(scene.peer, 7, false), 0);
	assert_int_equal(scene.peer->event_count, 2);
	assert_int_equal(scene.peer->events[0].kind, ISCSI_EVENT_ASYNC);
	assert_int_equal(async[0].event, ISCSI_ASYNC_SCSI);
	assert_int_equal(async[0].lun, 0x0005000000000000ULL);
	assert_int_equal(async[0].sense_bytes, 18);
	assert_memory_equal(async[0].sense, sense + 2, 18);
	async = &scene.peer->events[1].async;
	assert_int_equal(async->event, ISCSI_ASYNC_LOGOUT_REQUEST);
	assert_int_equal(async->parameter1, 11);
	assert_int_equal(async->parameter2, 12);
	assert_int_equal(async->parameter3, 13);
	assert_null(async->sense);
	peer_free(scene.peer);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 4] = { 0 };
	size_t count = ARRAY_SIZE(rows);

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	tests[count++] = (struct CMUnitTest)cmocka_unit_test(rejected_command_completes_its_task);
	tests[count++] = (struct CMUnitTest)cmocka_unit_test(a_rejected_data_out_is_reported);
	tests[count++] = (struct CMUnitTest)cmocka_unit_test(rejected_reset_completes_as_rejected);
	tests[count++] = (struct CMUnitTest)cmocka_unit_test(async_messages_become_events);
	return cmocka_run_group_tests_name("iscsi session: hostile targets", tests, NULL, NULL);
}
