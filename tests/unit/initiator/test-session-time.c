/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Session timers in virtual time: NOP-Out pings, timeouts, task deadlines, aborts, resets and
 * logout.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "peer.h"

static uint8_t buffer[65536];

static struct peer *new_peer(void)
{
	const struct iscsi_session_config config = peer_config();
	const struct iscsi_negotiated negotiated = peer_negotiated();
	struct peer *peer = peer_new(&config, &negotiated);

	assert_int_equal(peer_tick(peer, 10000), 0);
	return peer;
}

static uint32_t itt_of(const struct peer_pdu *pdu)
{
	return get_be32(pdu->bhs + 16);
}

static uint64_t deadline(const struct peer *peer)
{
	return iscsi_session_next_deadline_ms(peer->session);
}

static uint32_t submit_at(struct peer *peer, uint64_t lun, uint64_t deadline_ms, uint8_t class,
			  void *cookie)
{
	static const uint8_t cdb[16];
	const struct iovec iov = { buffer, 512 };
	const struct iscsi_command command = {
		.lun = lun,
		.cdb = cdb,
		.cdb_bytes = 16,
		.direction = ISCSI_DIRECTION_READ,
		.expected_bytes = 512,
		.data = &iov,
		.data_count = 1,
		.deadline_ms = deadline_ms,
		.timeout_class = class,
		.cookie = cookie,
	};
	uint32_t task;

	assert_int_equal(iscsi_session_submit(peer->session, &command, &task), 0);
	return task;
}

/* ---- pings and connection timeouts ---- */

static void idle_session_pings_after_nop_interval(void **state)
{
	struct peer *peer = new_peer();

	assert_int_equal(deadline(peer), 15000);
	assert_int_equal(peer_tick(peer, 14999), 0);
	peer_flush(peer);
	assert_int_equal(peer->pdu_count, 0);
	assert_int_equal(peer_tick(peer, 15000), 0);
	peer_flush(peer);
	assert_int_equal(peer_count(peer, ISCSI_OPCODE_NOP_OUT), 1);
	assert_int_equal(peer->pdus[0].bhs[0], 0x40);
	assert_int_equal(get_be32(peer->pdus[0].bhs + 20), ISCSI_TAG_NONE);
	assert_int_equal(get_be32(peer->pdus[0].bhs + 24), 1);
	peer_nop_in(peer, itt_of(&peer->pdus[0]), ISCSI_TAG_NONE);
	assert_int_equal(peer_deliver(peer), 0);
	assert_int_equal(peer->events[0].kind, ISCSI_EVENT_PONG);
	assert_int_equal(peer_tick(peer, 15001), 0);
	assert_int_equal(deadline(peer), 20001);
	peer_free(peer);
}

static void missing_ping_reply_fails_session(void **state)
{
	struct peer *peer = new_peer();

	assert_int_equal(peer_tick(peer, 15000), 0);
	assert_int_equal(deadline(peer), 16000);
	peer_flush(peer);
	assert_int_equal(peer_tick(peer, 15999), 0);
	assert_int_equal(peer_tick(peer, 16000), -ETIMEDOUT);
	assert_int_equal(peer->fault.code, -ETIMEDOUT);
	assert_int_equal(deadline(peer), UINT64_MAX);
	peer_free(peer);
}

static void outstanding_task_triggers_earlier_ping(void **state)
{
	struct peer *peer = new_peer();
	const uint32_t task = peer_submit(peer, ISCSI_DIRECTION_READ, buffer, 512, NULL);

	peer_flush(peer);
	assert_int_equal(peer_tick(peer, 12000), 0);
	assert_int_equal(deadline(peer), 12100);
	assert_int_equal(peer_tick(peer, 12099), 0);
	peer_flush(peer);
	assert_int_equal(peer_count(peer, ISCSI_OPCODE_NOP_OUT), 0);
	assert_int_equal(peer_tick(peer, 12100), 0);
	peer_flush(peer);
	assert_int_equal(peer_count(peer, ISCSI_OPCODE_NOP_OUT), 1);
	/* A partial PDU also shows that the connection is alive. */
	peer_data_in(peer, (struct peer_data_in){
				   .itt = task, .data = buffer, .bytes = 512, .status = true });
	assert_int_equal(peer_deliver_chunk(peer, peer->stream, 100), 0);
	assert_int_equal(peer_tick(peer, 12900), 0);
	assert_int_equal(deadline(peer), 13900);
	assert_int_equal(peer_tick(peer, 13899), 0);
	assert_int_equal(peer_tick(peer, 13900), -ETIMEDOUT);
	peer_free(peer);
}

static void slow_task_survives_while_pings_succeed(void **state)
{
	struct peer *peer = new_peer();

	peer_submit(peer, ISCSI_DIRECTION_READ, buffer, 512, NULL);
	for (uint64_t now_ms = 10000; now_ms < 70000; now_ms += 100) {
		const size_t pings = peer_count(peer, ISCSI_OPCODE_NOP_OUT);

		assert_int_equal(peer_tick(peer, now_ms), 0);
		peer_flush(peer);
		if (peer_count(peer, ISCSI_OPCODE_NOP_OUT) == pings)
			continue;
		peer_nop_in(peer, itt_of(peer_last(peer, ISCSI_OPCODE_NOP_OUT)), ISCSI_TAG_NONE);
		assert_int_equal(peer_deliver(peer), 0);
	}
	assert_true(peer_count(peer, ISCSI_OPCODE_NOP_OUT) > 50);
	peer_free(peer);
}

static void target_ping_gets_nop_out_reply(void **state)
{
	struct peer *peer = new_peer();
	const struct peer_pdu *response;

	peer_submit(peer, ISCSI_DIRECTION_READ, buffer, 512, NULL);
	peer_nop_in(peer, ISCSI_TAG_NONE, 0xabcdef01);
	peer_nop_in(peer, ISCSI_TAG_NONE, ISCSI_TAG_NONE);
	assert_int_equal(peer_deliver(peer), 0);
	peer_flush(peer);
	assert_int_equal(peer_count(peer, ISCSI_OPCODE_NOP_OUT), 1);
	response = peer_last(peer, ISCSI_OPCODE_NOP_OUT);
	assert_int_equal(response->bhs[0], 0x40);
	assert_int_equal(itt_of(response), ISCSI_TAG_NONE);
	assert_int_equal(get_be32(response->bhs + 20), 0xabcdef01);
	assert_int_equal(get_be64(response->bhs + 8), 0x0001000000000000ULL);
	assert_int_equal(get_be32(response->bhs + 24), 2); /* does not advance CmdSN */
	peer_free(peer);
}

static void a_flood_of_pings_is_refused(void **state)
{
	struct peer *peer = new_peer();

	for (uint32_t i = 0; i < 16; i++)
		peer_nop_in(peer, ISCSI_TAG_NONE, i);
	assert_int_equal(peer_deliver(peer), 0);
	peer_flush(peer);
	assert_int_equal(peer_count(peer, ISCSI_OPCODE_NOP_OUT), 16);
	for (uint32_t i = 0; i < 17; i++)
		peer_nop_in(peer, ISCSI_TAG_NONE, i);
	assert_int_equal(peer_deliver(peer), -EPROTO);
	peer_free(peer);
}

static void timer_change_applies_immediately(void **state)
{
	struct peer *peer = new_peer();

	peer_submit(peer, ISCSI_DIRECTION_READ, buffer, 512, NULL);
	assert_int_equal(peer_tick(peer, 10000), 0);
	iscsi_session_set_timers(peer->session,
				 &(struct iscsi_session_timers){ 100, 1000, 1000, 100 });
	assert_int_equal(deadline(peer), 0);
	assert_int_equal(peer_tick(peer, 10099), 0);
	assert_int_equal(peer_tick(peer, 10100), -ETIMEDOUT);
	peer_free(peer);
}

/* ---- deadlines ---- */

static void task_timeouts_fire_in_deadline_order(void **state)
{
	const struct {
		uint64_t deadline_ms;
		uint8_t class;
	} tasks[] = { { 10300, 0 }, { 10100, 0 }, { 10200, 0 }, { 0, 0 },    { 10150, 1 },
		      { 10050, 3 }, { 10200, 1 }, { 10200, 0 }, { 10120, 2 } };
	const intptr_t order[] = { 5, 1, 8, 4, 2, 7, 6, 0 };
	struct peer *peer = new_peer();
	size_t seen = 0;

	for (size_t i = 0; i < ARRAY_SIZE(tasks); i++)
		submit_at(peer, 1, tasks[i].deadline_ms, tasks[i].class, (void *)i);
	assert_int_equal(deadline(peer), 10050);
	for (uint64_t now_ms = 10000; now_ms <= 10300; now_ms++)
		assert_int_equal(peer_tick(peer, now_ms), 0);
	assert_int_equal(peer->event_count, ARRAY_SIZE(order));
	for (; seen < ARRAY_SIZE(order); seen++) {
		assert_int_equal(peer->events[seen].kind, ISCSI_EVENT_TASK_TIMEOUT);
		assert_int_equal((intptr_t)peer->events[seen].timeout.cookie, order[seen]);
	}
	peer_free(peer);
}

static void task_timeout_fires_once_at_deadline(void **state)
{
	struct peer *peer = new_peer();

	submit_at(peer, 1, 10400, 0, NULL);
	assert_int_equal(peer_tick(peer, 10399), 0);
	assert_int_equal(peer->event_count, 0);
	assert_int_equal(peer_tick(peer, 10400), 0);
	assert_int_equal(peer->event_count, 1);
	assert_int_equal(peer_tick(peer, 10401), 0);
	assert_int_equal(peer->event_count, 1);
	peer_free(peer);
}

static void completed_task_does_not_time_out(void **state)
{
	struct peer *peer = new_peer();
	uint32_t tasks[3];

	for (int i = 0; i < 3; i++)
		tasks[i] = submit_at(peer, 1, 10100 + (uint64_t)i, 0, NULL);
	peer_flush(peer);
	for (int i = 0; i < 3; i++)
		peer_response(peer,
			      (struct peer_response){ .itt = tasks[(i + 1) % 3], .status = 8 });
	assert_int_equal(peer_deliver(peer), 0);
	peer->event_count = 0;
	assert_int_equal(peer_tick(peer, 20000), 0);
	assert_int_equal(peer->event_count, 0);
	peer_free(peer);
}

/* ---- aborts ---- */

static struct peer *aborting(uint32_t *task, void *cookie)
{
	struct peer *peer = new_peer();

	submit_at(peer, 7, 0, 0, NULL);
	*task = submit_at(peer, 7, 10100, 0, cookie);
	peer_flush(peer);
	assert_int_equal(peer_tick(peer, 10100), 0);
	assert_int_equal(peer->events[0].timeout.task, *task);
	assert_int_equal(iscsi_session_abort(peer->session, *task), 0);
	assert_int_equal(iscsi_session_abort(peer->session, *task), -EALREADY);
	peer_flush(peer);
	peer->event_count = 0;
	return peer;
}

static void abort_request_references_its_task(void **state)
{
	uint32_t task;
	struct peer *peer = aborting(&task, NULL);
	const struct peer_pdu *pdu = peer_last(peer, ISCSI_OPCODE_TASK_REQUEST);

	assert_int_equal(pdu->bhs[0], 0x42);
	assert_int_equal(pdu->bhs[1], 0x80 | ISCSI_TASK_ABORT_TASK);
	assert_int_equal(get_be64(pdu->bhs + 8), 7);
	assert_int_equal(get_be32(pdu->bhs + 20), task);
	assert_int_equal(get_be32(pdu->bhs + 24), 3);
	assert_int_equal(get_be32(pdu->bhs + 32), 2);
	peer_free(peer);
}

struct abort_row {
	const char *name;
	uint8_t response;
	bool ends;
};

static const struct abort_row aborts[] = {
	{ "function complete finishes the aborted task", ISCSI_TASK_STATUS_COMPLETE, true },
	{ "task does not exist finishes the aborted task", ISCSI_TASK_STATUS_NO_TASK, true },
	{ "an unsupported abort leaves the task outstanding", ISCSI_TASK_STATUS_UNSUPPORTED,
	  false },
	{ "a rejected abort leaves the task outstanding", ISCSI_TASK_STATUS_REJECTED, false },
	{ "LUN does not exist leaves the task outstanding", ISCSI_TASK_STATUS_NO_LUN, false },
};

static void check_abort(void **state)
{
	const struct abort_row *row = *state;
	int cookie;
	uint32_t task;
	struct peer *peer = aborting(&task, &cookie);
	const struct iscsi_event *event = &peer->events[0];

	peer_task_response(peer, itt_of(peer_last(peer, ISCSI_OPCODE_TASK_REQUEST)), row->response);
	assert_int_equal(peer_deliver(peer), 0);
	assert_int_equal(peer->event_count, 1);
	if (row->ends) {
		assert_int_equal(event->kind, ISCSI_EVENT_TASK_DONE);
		assert_int_equal(event->task.outcome, ISCSI_OUTCOME_ABORTED);
		assert_ptr_equal(event->task.cookie, &cookie);
		assert_int_equal(iscsi_session_abort(peer->session, task), -ENOENT);
	} else {
		assert_int_equal(event->kind, ISCSI_EVENT_MANAGEMENT_DONE);
		assert_int_equal(event->management.function, ISCSI_TASK_ABORT_TASK);
		assert_true(event->management.responded);
		assert_int_equal(event->management.response, row->response);
		assert_ptr_equal(event->management.cookie, &cookie);
		assert_int_equal(event->management.task, task);
		assert_int_equal(iscsi_session_abort(peer->session, task), 0);
	}
	assert_int_equal(iscsi_session_outstanding(peer->session), row->ends ? 1 : 2);
	peer_free(peer);
}

static void status_before_abort_response_completes_task(void **state)
{
	uint32_t task;
	struct peer *peer = aborting(&task, NULL);

	peer_response(peer, (struct peer_response){ .itt = task, .status = 8 });
	peer_task_response(peer, itt_of(peer_last(peer, ISCSI_OPCODE_TASK_REQUEST)),
			   ISCSI_TASK_STATUS_NO_TASK);
	assert_int_equal(peer_deliver(peer), 0);
	assert_int_equal(peer->event_count, 1);
	assert_int_equal(peer->events[0].task.outcome, ISCSI_OUTCOME_STATUS);
	assert_int_equal(peer->events[0].task.status, 8);
	peer_free(peer);
}

static void abort_without_response_times_out(void **state)
{
	uint32_t task;
	struct peer *peer = aborting(&task, NULL);
	uint64_t now_ms = 10100;

	assert_int_equal(deadline(peer), 0); /* the abort was sent: a tick is due immediately */
	for (; now_ms < 12100; now_ms += 100) {
		peer_nop_in(peer, ISCSI_TAG_NONE, ISCSI_TAG_NONE); /* keep the connection alive */
		assert_int_equal(peer_deliver(peer), 0);
		assert_int_equal(peer_tick(peer, now_ms), 0);
		assert_int_equal(peer->event_count, 0);
	}
	peer_nop_in(peer, ISCSI_TAG_NONE, ISCSI_TAG_NONE);
	assert_int_equal(peer_deliver(peer), 0);
	assert_int_equal(peer_tick(peer, now_ms), 0);
	assert_int_equal(peer->event_count, 1);
	assert_int_equal(peer->events[0].kind, ISCSI_EVENT_MANAGEMENT_DONE);
	assert_false(peer->events[0].management.responded);
	assert_int_equal(peer->events[0].management.task, task);
	/* A response after the timeout is ignored. */
	peer_task_response(peer, itt_of(peer_last(peer, ISCSI_OPCODE_TASK_REQUEST)),
			   ISCSI_TASK_STATUS_COMPLETE);
	assert_int_equal(peer_deliver(peer), 0);
	assert_int_equal(peer->event_count, 1);
	assert_int_equal(iscsi_session_outstanding(peer->session), 2);
	peer_free(peer);
}

static void aborts_are_sent_one_at_a_time(void **state)
{
	struct peer *peer = new_peer();
	uint32_t tasks[4];

	for (int i = 0; i < 4; i++)
		tasks[i] = submit_at(peer, 1, 0, 0, NULL);
	peer_flush(peer);
	for (int i = 0; i < 4; i++)
		assert_int_equal(iscsi_session_abort(peer->session, tasks[i]), 0);
	for (size_t i = 0; i < 3; i++) {
		peer_flush(peer);
		assert_int_equal(peer_count(peer, ISCSI_OPCODE_TASK_REQUEST), i + 1);
		assert_int_equal(get_be32(peer_last(peer, ISCSI_OPCODE_TASK_REQUEST)->bhs + 20),
				 tasks[i]);
		/* The last task completes while its abort is still queued. */
		if (i == 0)
			peer_response(peer, (struct peer_response){ .itt = tasks[3], .status = 8 });
		peer_task_response(peer, itt_of(peer_last(peer, ISCSI_OPCODE_TASK_REQUEST)), 0);
		assert_int_equal(peer_deliver(peer), 0);
	}
	peer_flush(peer);
	assert_int_equal(peer_count(peer, ISCSI_OPCODE_TASK_REQUEST), 3);
	assert_int_equal(peer->event_count, 4);
	assert_int_equal(iscsi_session_outstanding(peer->session), 0);
	peer_free(peer);
}

/* ---- resets ---- */

static int reset_lun(struct peer *peer)
{
	return iscsi_session_send_tmf(peer->session, ISCSI_TASK_LUN_RESET, 1, 1000, NULL);
}

static void lun_reset_aborts_only_earlier_tasks_of_lun(void **state)
{
	struct peer *peer = new_peer();
	int cookie;
	uint32_t late;

	for (intptr_t i = 0; i < 4; i++)
		submit_at(peer, (uint64_t)i % 2, 0, 0, (void *)i);
	assert_int_equal(iscsi_session_send_tmf(peer->session, ISCSI_TASK_LUN_RESET, 1, 1000,
						&cookie),
			 0);
	peer_flush(peer);
	late = submit_at(peer, 1, 0, 0, (void *)9); /* submitted after the reset, so not affected */
	peer_flush(peer);
	assert_int_equal(peer_last(peer, ISCSI_OPCODE_TASK_REQUEST)->bhs[1], 0x85);
	peer_task_response(peer, itt_of(peer_last(peer, ISCSI_OPCODE_TASK_REQUEST)), 0);
	peer_response(peer, (struct peer_response){ .itt = late, .status = 2 });
	assert_int_equal(peer_deliver(peer), 0);
	assert_int_equal(peer->event_count, 4);
	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(peer->events[i].task.outcome, ISCSI_OUTCOME_ABORTED);
		assert_int_equal(peer->events[i].task.function, ISCSI_TASK_LUN_RESET);
		assert_int_equal((intptr_t)peer->events[i].task.cookie, 1 + 2 * (intptr_t)i);
	}
	assert_int_equal(peer->events[2].kind, ISCSI_EVENT_MANAGEMENT_DONE);
	assert_ptr_equal(peer->events[2].management.cookie, &cookie);
	assert_int_equal((intptr_t)peer->events[3].task.cookie, 9);
	assert_int_equal(peer->events[3].task.outcome, ISCSI_OUTCOME_STATUS);
	assert_int_equal(iscsi_session_outstanding(peer->session), 2);
	peer_free(peer);
}

static void target_reset_aborts_all_tasks(void **state)
{
	struct peer *peer = new_peer();

	for (uint64_t i = 0; i < 4; i++)
		submit_at(peer, i, 0, 0, NULL);
	iscsi_session_send_tmf(peer->session, ISCSI_TASK_TARGET_WARM_RESET, 0, 1000, NULL);
	peer_flush(peer);
	peer_task_response(peer, itt_of(peer_last(peer, ISCSI_OPCODE_TASK_REQUEST)), 0);
	assert_int_equal(peer_deliver(peer), 0);
	assert_int_equal(peer->event_count, 5);
	assert_int_equal(iscsi_session_outstanding(peer->session), 0);
	peer_free(peer);
}

static void unsupported_reset_aborts_no_task(void **state)
{
	struct peer *peer = new_peer();

	submit_at(peer, 1, 0, 0, NULL);
	reset_lun(peer);
	peer_flush(peer);
	peer_task_response(peer, itt_of(peer_last(peer, ISCSI_OPCODE_TASK_REQUEST)), 5);
	assert_int_equal(peer_deliver(peer), 0);
	assert_int_equal(peer->event_count, 1);
	assert_int_equal(peer->events[0].management.response, ISCSI_TASK_STATUS_UNSUPPORTED);
	assert_int_equal(iscsi_session_outstanding(peer->session), 1);
	peer_free(peer);
}

static void reset_uses_separate_timeout(void **state)
{
	struct peer *peer = new_peer();

	/* Use a longer timeout than that of aborts, which is 2000 ms. */
	iscsi_session_send_tmf(peer->session, ISCSI_TASK_LUN_RESET, 1, 4000, NULL);
	peer_flush(peer);
	for (uint64_t now_ms = 1000; now_ms <= 5000; now_ms += 500) {
		assert_int_equal(peer->event_count, 0);
		peer_nop_in(peer, ISCSI_TAG_NONE, ISCSI_TAG_NONE); /* keep the connection alive */
		assert_int_equal(peer_deliver(peer), 0);
		assert_int_equal(peer_tick(peer, now_ms), 0);
	}
	assert_int_equal(peer->event_count, 1);
	assert_int_equal(peer->events[0].kind, ISCSI_EVENT_MANAGEMENT_DONE);
	assert_false(peer->events[0].management.responded);
	peer_free(peer);
}

static void resets_queue_up_to_a_limit(void **state)
{
	struct peer *peer = new_peer();

	for (int i = 0; i < 8; i++)
		assert_int_equal(reset_lun(peer), 0);
	assert_int_equal(reset_lun(peer), -EAGAIN);
	for (int i = 0; i < 8; i++) {
		peer_flush(peer);
		peer_task_response(peer, itt_of(peer_last(peer, ISCSI_OPCODE_TASK_REQUEST)), 0);
		assert_int_equal(peer_deliver(peer), 0);
	}
	assert_int_equal(peer_count(peer, ISCSI_OPCODE_TASK_REQUEST), 8);
	assert_int_equal(peer->event_count, 8);
	peer_free(peer);
}

static void reset_cancels_pending_data_out(void **state)
{
	struct peer *peer = new_peer();
	const uint32_t task = peer_submit(peer, ISCSI_DIRECTION_WRITE, buffer, 65536, NULL);

	peer_flush(peer);
	iscsi_session_send_tmf(peer->session, ISCSI_TASK_LUN_RESET, 0x0001000000000000ULL, 1000,
			       NULL);
	peer_flush(peer);
	peer_r2t(peer, task, 1, 0, 8192, 65536 - 8192);
	assert_int_equal(peer_deliver(peer), 0);
	assert_int_equal(peer_take(peer, 64, 100), 100);
	peer_task_response(peer, itt_of(peer_last(peer, ISCSI_OPCODE_TASK_REQUEST)), 0);
	assert_int_equal(peer_deliver(peer), 0);
	/* The reset has completed. The task completes once its partly sent PDU is finished. */
	assert_int_equal(peer->event_count, 1);
	assert_int_equal(peer->events[0].kind, ISCSI_EVENT_MANAGEMENT_DONE);
	peer_flush(peer);
	assert_int_equal(peer_count(peer, ISCSI_OPCODE_DATA_OUT), 1);
	assert_int_equal(peer_tick(peer, 10000), 0);
	assert_int_equal(peer->event_count, 2);
	assert_int_equal(peer->events[1].task.outcome, ISCSI_OUTCOME_ABORTED);
	peer_free(peer);
}

/* ---- logout ---- */

static void logout_response_raises_event(void **state)
{
	struct peer *peer = new_peer();
	const struct peer_pdu *pdu;

	assert_int_equal(iscsi_session_logout(peer->session, ISCSI_LOGOUT_CLOSE_CONNECTION), 0);
	assert_int_equal(iscsi_session_logout(peer->session, ISCSI_LOGOUT_CLOSE_CONNECTION),
			 -EALREADY);
	assert_int_equal(iscsi_session_available_slots(peer->session), 0);
	peer_flush(peer);
	pdu = peer_last(peer, ISCSI_OPCODE_LOGOUT_REQUEST);
	assert_int_equal(pdu->bhs[0], 0x46);
	assert_int_equal(pdu->bhs[1], 0x81);
	assert_int_equal(get_be16(pdu->bhs + 20), 7);
	peer_logout_response(peer, itt_of(pdu), 0);
	assert_int_equal(peer_deliver(peer), 0);
	assert_int_equal(peer->events[0].kind, ISCSI_EVENT_LOGOUT_DONE);
	assert_int_equal(peer->events[0].logout.time2wait_s, 2);
	assert_int_equal(peer->events[0].logout.time2retain_s, 20);
	peer_free(peer);
}

static void logout_without_response_times_out(void **state)
{
	struct peer *peer = new_peer();
	const struct iscsi_session_timers timers = { 60000, 5000, 2000, 60000 };

	iscsi_session_set_timers(peer->session, &timers);
	iscsi_session_logout(peer->session, ISCSI_LOGOUT_CLOSE_SESSION);
	peer_flush(peer);
	assert_int_equal(peer_tick(peer, 10000), 0);
	assert_int_equal(deadline(peer), 12000);
	assert_int_equal(peer_tick(peer, 11999), 0);
	assert_int_equal(peer_tick(peer, 12000), -ETIMEDOUT);
	peer_free(peer);
}

int main(void)
{
	struct CMUnitTest tests[40] = {
		cmocka_unit_test(idle_session_pings_after_nop_interval),
		cmocka_unit_test(missing_ping_reply_fails_session),
		cmocka_unit_test(outstanding_task_triggers_earlier_ping),
		cmocka_unit_test(slow_task_survives_while_pings_succeed),
		cmocka_unit_test(target_ping_gets_nop_out_reply),
		cmocka_unit_test(a_flood_of_pings_is_refused),
		cmocka_unit_test(timer_change_applies_immediately),
		cmocka_unit_test(task_timeouts_fire_in_deadline_order),
		cmocka_unit_test(task_timeout_fires_once_at_deadline),
		cmocka_unit_test(completed_task_does_not_time_out),
		cmocka_unit_test(abort_request_references_its_task),
		cmocka_unit_test(status_before_abort_response_completes_task),
		cmocka_unit_test(abort_without_response_times_out),
		cmocka_unit_test(aborts_are_sent_one_at_a_time),
		cmocka_unit_test(lun_reset_aborts_only_earlier_tasks_of_lun),
		cmocka_unit_test(target_reset_aborts_all_tasks),
		cmocka_unit_test(unsupported_reset_aborts_no_task),
		cmocka_unit_test(reset_uses_separate_timeout),
		cmocka_unit_test(resets_queue_up_to_a_limit),
		cmocka_unit_test(reset_cancels_pending_data_out),
		cmocka_unit_test(logout_response_raises_event),
		cmocka_unit_test(logout_without_response_times_out),
	};
	size_t count = 0;

	while (tests[count].test_func)
		count++;
	for (size_t i = 0; i < ARRAY_SIZE(aborts); i++)
		tests[count++] = (struct CMUnitTest){ .name = aborts[i].name,
						      .test_func = check_abort,
						      .initial_state = (void *)&aborts[i] };
	return _cmocka_run_group_tests("iscsi session: time", tests, count, NULL, NULL);
}
