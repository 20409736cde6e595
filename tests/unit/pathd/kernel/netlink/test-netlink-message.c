/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <string.h>

#include "base/array.h"
#include "kernel/netlink/errors.h"
#include "kernel/netlink/message.h"
#include "kernel/netlink/parameters.h"

/* Netlink uses host byte order, and the expected bytes are written for a little-endian host. */
#if __BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__
#error "golden bytes are little-endian"
#endif

#define HANDLE 0x1122334455667788u

/* ---- commands ---- */

struct golden {
	const char *name;
	void (*build)(struct netlink_batch *batch);
	const char *bytes; /* hexadecimal; spaces are ignored */
};

static void build_create_session(struct netlink_batch *batch)
{
	netlink_create_session(batch, 0xfffffff0, 128, 64);
}
static void build_create_connection(struct netlink_batch *batch)
{
	netlink_create_connection(batch, 7);
}
static void build_bind(struct netlink_batch *batch)
{
	netlink_bind(batch, 7, 12);
}
static void build_text(struct netlink_batch *batch)
{
	netlink_set_text(batch, 7, NETLINK_TARGET_NAME, "iqn.x");
}
static void build_number(struct netlink_batch *batch)
{
	netlink_set_number(batch, 7, NETLINK_EXP_STAT_SN, 4294967295u);
}
static void build_start(struct netlink_batch *batch)
{
	netlink_start(batch, 7);
}
static void build_stop(struct netlink_batch *batch)
{
	netlink_stop(batch, 7, NETLINK_STOP_RECOVER);
}
static void build_pdu(struct netlink_batch *batch)
{
	uint8_t pdu[52] = { 0x43, 0x87, [7] = 4, [48] = 'k', '=', 'v', 0 };

	netlink_send_pdu(batch, 7, pdu, sizeof(pdu));
}
static void build_unbind(struct netlink_batch *batch)
{
	netlink_unbind_session(batch, 7);
}
static void build_destroy_connection(struct netlink_batch *batch)
{
	netlink_destroy_connection(batch, 7);
}
static void build_destroy_session(struct netlink_batch *batch)
{
	netlink_destroy_session(batch, 7);
}

#define HEAD(length, type) length "000000" type "000000 0000000000000000" /* nlmsghdr */
#define EVENT(type) type "000000 00000000 8877665544332211"               /* iscsi_uevent */
#define EMPTY_REPLY "00000000000000000000000000000000"
#define ZERO16 "00000000000000000000000000000000"

static const struct golden goldens[] = {
	{ "create session", build_create_session,
	  HEAD("48", "0b") EVENT("0b") "f0ffffff 8000 4000" ZERO16 EMPTY_REPLY },
	{ "create connection", build_create_connection,
	  HEAD("48", "0d") EVENT("0d") "07000000 00000000" ZERO16 EMPTY_REPLY },
	{ "bind", build_bind,
	  HEAD("48", "0f")
		  EVENT("0f") "07000000 00000000 0c00000000000000 01000000 00000000" EMPTY_REPLY },
	{ "a text parameter", build_text,
	  HEAD("4e", "10")
		  EVENT("10") "07000000 00000000 0f000000 06000000 0000000000000000" EMPTY_REPLY
			      "69716e2e7800 0000" },
	{ "a numeric parameter is sent as unsigned text", build_number,
	  HEAD("53", "10")
		  EVENT("10") "07000000 00000000 0e000000 0b000000 0000000000000000" EMPTY_REPLY
			      "3432393439363732393500 00" },
	{ "start", build_start,
	  HEAD("48", "11") EVENT("11") "07000000 00000000" ZERO16 EMPTY_REPLY },
	{ "stop", build_stop,
	  HEAD("48", "12")
		  EVENT("12") "07000000 00000000 0000000000000000 03000000 00000000" EMPTY_REPLY },
	{ "send pdu", build_pdu,
	  HEAD("7c", "13")
		  EVENT("13") "07000000 00000000 30000000 04000000 0000000000000000" EMPTY_REPLY
			      "4387000000000004"
			      "0000000000000000" ZERO16 ZERO16 "6b3d7600" },
	{ "unbind session", build_unbind,
	  HEAD("48", "1b") EVENT("1b") "07000000 00000000" ZERO16 EMPTY_REPLY },
	{ "destroy connection", build_destroy_connection,
	  HEAD("48", "0e") EVENT("0e") "07000000 00000000" ZERO16 EMPTY_REPLY },
	{ "destroy session", build_destroy_session,
	  HEAD("48", "2b") EVENT("2b") "07000000 00000000" ZERO16 EMPTY_REPLY },
};

static uint8_t nibble(char digit)
{
	return (uint8_t)(digit <= '9' ? digit - '0' : digit - 'a' + 10);
}

static size_t unhex(const char *text, uint8_t *out)
{
	size_t nibbles = 0;

	for (; *text; text++) {
		if (*text == ' ')
			continue;
		out[nibbles / 2] = (uint8_t)(nibbles % 2 == 0 ? nibble(*text) << 4
							      : out[nibbles / 2] | nibble(*text));
		nibbles++;
	}
	return nibbles / 2;
}

static void check_golden(void **state)
{
	const struct golden *row = *state;
	static struct netlink_batch batch;
	uint8_t expected[256];
	const size_t length = unhex(row->bytes, expected);

	batch.length = batch.count = 0;
	row->build(&batch);
	netlink_batch_set_transport(&batch, HANDLE);
	assert_int_equal(batch.count, 1);
	assert_int_equal(batch.length, length);
	assert_memory_equal(batch.bytes, expected, length);
	assert_int_equal(netlink_message_step(batch.bytes, batch.length), length);
}

/* ---- batches ---- */

static void batch_is_aligned_and_assigned(void **state)
{
	static struct netlink_batch batch;
	size_t at = 0;

	batch.length = batch.count = 0;
	netlink_create_connection(&batch, 0);
	netlink_set_text(&batch, 0, NETLINK_TARGET_NAME, "iqn.x");
	netlink_start(&batch, 0);
	netlink_batch_set_sid(&batch, 0x0a0b0c0d, 7);
	netlink_batch_set_transport(&batch, HANDLE);
	assert_int_equal(batch.count, 3);
	for (size_t i = 0; i < batch.count; i++) {
		const uint8_t sid[4] = { 0x0d, 0x0c, 0x0b, 0x0a };

		assert_int_equal(at % 4, 0);
		assert_int_equal(batch.bytes[at + 4], batch.commands[i]);
		assert_int_equal(batch.bytes[at + 24], HANDLE & 0xff);
		assert_memory_equal(batch.bytes + at + 32, sid, sizeof(sid));
		at += netlink_message_step(batch.bytes + at, batch.length - at);
	}
	assert_int_equal(at, batch.length);
}

static void message_step_stays_within_buffer(void **state)
{
	const uint8_t oversized[16] = { 0xff, 0xff }, none[16] = { 0 };

	assert_int_equal(netlink_message_step(oversized, 16), 16);
	assert_int_equal(netlink_message_step(none, 16), 16);
	assert_int_equal(netlink_message_step(none, 3), 3);
}

/* The batch sets names, timers and negotiated values: each parameter once, and no credentials. */
static void complete_handover_fits_in_one_batch(void **state)
{
	static struct netlink_batch batch;
	static struct plane_session_names names;
	struct iscsi_negotiated negotiated = {
		.tsih = 0x1f,
		.has_portal_group = true,
		.parameters = { .max_outstanding_r2t = 3, .max_send_data_segment_length = 8192 },
	};
	const struct plane_session_timers timers = {
		.path_timeout_ms = 250,
		.nop_interval_ms = 5001,
		.abort_timeout_ms = 2000,
	};
	bool seen[64] = { false };
	size_t at = 0;

	memset(names.initiator_name, 'i', ISCSI_NAME_MAX);
	memset(names.target_name, 't', ISCSI_NAME_MAX);
	memset(names.user, 'x', sizeof(names.user) - 1);
	memset(names.target_user, 'x', sizeof(names.target_user) - 1);
	memset(names.iface_name, 'x', sizeof(names.iface_name) - 1);
	memset(names.interface, 'x', sizeof(names.interface) - 1);
	memset(names.address.host, 'h', ISCSI_HOST_SIZE - 1);
	batch.length = batch.count = 0;
	netlink_create_connection(&batch, 7);
	netlink_bind(&batch, 7, 3);
	parameters_add_mark(&batch, 9, &names, &negotiated);
	netlink_set_text(&batch, 7, NETLINK_INTERFACE_NAME, names.iface_name);
	netlink_set_host_text(&batch, 9, NETLINK_HOST_NETDEV, names.interface);
	parameters_add_names(&batch, 7, &names, &negotiated);
	netlink_set_number(&batch, 7, NETLINK_RECOVERY_TIMEOUT, 0);
	parameters_add_timers(&batch, 7, &timers);
	parameters_add_pings(&batch, 7, &timers);
	parameters_add_negotiated(&batch, 7, &negotiated);
	netlink_start(&batch, 7);
	for (size_t i = 0; i < batch.count; i++) {
		const uint8_t parameter = batch.bytes[at + 40];
		const char *value = (const char *)batch.bytes + at + 72;

		if (batch.commands[i] == NETLINK_SET_PARAMETER) {
			assert_false(parameter == 24 || parameter == 25); /* CHAP secrets */
			assert_false(seen[parameter]);
			seen[parameter] = true;
		}
		if (batch.commands[i] == NETLINK_SET_PARAMETER && parameter == NETLINK_MAX_R2T)
			assert_string_equal(value, "4");
		if (batch.commands[i] == NETLINK_SET_PARAMETER &&
		    parameter == NETLINK_RECEIVE_TIMEOUT)
			assert_string_equal(value, "6");
		if (batch.commands[i] == NETLINK_SET_PARAMETER && parameter == NETLINK_PING_TIMEOUT)
			assert_string_equal(value, "5");
		at += netlink_message_step(batch.bytes + at, batch.length - at);
	}
	assert_int_equal(batch.count, 33);
	assert_int_equal(batch.commands[0], NETLINK_CREATE_CONNECTION);
	assert_int_equal(batch.commands[1], NETLINK_BIND);
	assert_int_equal(batch.commands[32], NETLINK_START);
}

/* ---- replies ---- */

struct reply_row {
	const char *name;
	enum netlink_command command;
	const char *bytes;
	int decoded;
	int result;
	uint32_t sid;
	uint32_t host;
};

#define EMPTY_REQUEST "000000000000000000000000000000000000000000000000" /* union u, 24 bytes */

static const struct reply_row reply_rows[] = {
	{ "a session was created", NETLINK_CREATE_SESSION,
	  HEAD("48", "0b") EVENT("0b") EMPTY_REQUEST "07000000 03000000 0000000000000000", 0, 0, 7,
	  3 },
	{ "a parameter was set", NETLINK_SET_PARAMETER,
	  HEAD("48", "10") EVENT("10") EMPTY_REQUEST "ea000000 00000000 0000000000000000", 0, 0, 0,
	  0 },
	{ "the return code of BIND is checked", NETLINK_BIND,
	  HEAD("48", "0f") EVENT("0f") EMPTY_REQUEST "95ffffff 00000000 0000000000000000", 0,
	  -ENOTCONN, 0, 0 },
	{ "the return code of START is checked", NETLINK_START,
	  HEAD("48", "11") EVENT("11") EMPTY_REQUEST "eaffffff 00000000 0000000000000000", 0,
	  -EINVAL, 0, 0 },
	{ "a positive return code is an error", NETLINK_SEND_PDU,
	  HEAD("48", "13") EVENT("13") EMPTY_REQUEST "01000000 00000000 0000000000000000", 0, -EIO,
	  0, 0 },
	{ "refused", NETLINK_SET_PARAMETER,
	  HEAD("48", "10") "67000000 daffffff 8877665544332211" EMPTY_REQUEST EMPTY_REPLY, 0,
	  -ENOSYS, 0, 0 },
	{ "an error reply without an errno is EIO", NETLINK_STOP,
	  HEAD("48", "12") "67000000 00000000 8877665544332211" EMPTY_REQUEST EMPTY_REPLY, 0, -EIO,
	  0, 0 },
	{ "the reply to another command", NETLINK_STOP,
	  HEAD("48", "11") EVENT("11") EMPTY_REQUEST EMPTY_REPLY, -EBADMSG, 0, 0, 0 },
	{ "too short", NETLINK_STOP, HEAD("47", "12") EVENT("12"), -EBADMSG, 0, 0, 0 },
	{ "length exceeds the message", NETLINK_STOP,
	  HEAD("49", "12") EVENT("12") EMPTY_REQUEST EMPTY_REPLY, -EBADMSG, 0, 0, 0 },
};

static void check_reply(void **state)
{
	const struct reply_row *row = *state;
	struct netlink_reply reply = { 0 };
	uint8_t bytes[256];
	const size_t length = unhex(row->bytes, bytes);

	assert_int_equal(netlink_reply_decode(bytes, length, row->command, &reply, NULL),
			 row->decoded);
	assert_int_equal(reply.result, row->result);
	assert_int_equal(reply.sid, row->sid);
	assert_int_equal(reply.host, row->host);
}

/* ---- events ---- */

struct event_row {
	const char *name;
	const char *bytes;
	int decoded;
	enum netlink_event_kind kind;
	uint32_t sid;
	uint32_t error;
	size_t pdu_length;
};

#define RAISED(length, type)                            \
	length "000000 0000 0000 0000000000000000" type \
	       "000000 ffffffff 8877665544332211" EMPTY_REQUEST
#define BHS(data) "23870000000000" data "0000000000000000" ZERO16 ZERO16

static const struct event_row events[] = {
	{ "a PDU without data", RAISED("78", "65") "07000000 00000000 0000000000000000" BHS("00"),
	  0, NETLINK_EVENT_PDU, 7, 0, 48 },
	{ "the data length is taken from the PDU header",
	  RAISED("7c", "65") "07000000 00000000 0000000000000000" BHS("03") "6b3d76ee", 0,
	  NETLINK_EVENT_PDU, 7, 0, 51 },
	{ "PDU data length exceeds the message",
	  RAISED("7c", "65") "07000000 00000000 0000000000000000" BHS("05") "6b3d7600", -EBADMSG,
	  NETLINK_EVENT_OTHER, 0, 0, 0 },
	{ "a truncated PDU header",
	  RAISED("50", "65") "07000000 00000000 0000000000000000 2387000000000000", -EBADMSG,
	  NETLINK_EVENT_OTHER, 0, 0, 0 },
	{ "a connection failed", RAISED("48", "66") "07000000 00000000 fc030000 dddddddd", 0,
	  NETLINK_EVENT_ERROR, 7, 1020, 0 },
	{ "session destroyed: the host number precedes the session ID",
	  RAISED("48", "68") "03000000 07000000 dddddddd dddddddd", 0, NETLINK_EVENT_DESTROYED, 7,
	  0, 0 },
	{ "unbound", RAISED("48", "69") "07000000 03000000 dddddddd dddddddd", 0,
	  NETLINK_EVENT_UNBOUND, 7, 0, 0 },
	{ "created", RAISED("48", "6a") "07000000 03000000 dddddddd dddddddd", 0,
	  NETLINK_EVENT_CREATED, 7, 0, 0 },
	{ "an irrelevant event", RAISED("48", "6e") "07000000 03000000 dddddddd dddddddd", 0,
	  NETLINK_EVENT_OTHER, 0, 0, 0 },
	{ "too short", RAISED("47", "66") "07000000 00000000 fc030000", -EBADMSG,
	  NETLINK_EVENT_OTHER, 0, 0, 0 },
};

static void check_event(void **state)
{
	const struct event_row *row = *state;
	struct netlink_event event = { 0 };
	uint8_t bytes[256];
	const size_t length = unhex(row->bytes, bytes);

	assert_int_equal(netlink_event_decode(bytes, length, &event, NULL), row->decoded);
	if (row->decoded < 0)
		return;
	assert_int_equal(event.kind, row->kind);
	assert_int_equal(event.sid, row->sid);
	assert_int_equal(event.error, row->error);
	assert_int_equal(event.pdu_length, row->pdu_length);
	if (row->kind == NETLINK_EVENT_PDU)
		assert_ptr_equal(event.pdu, bytes + 72);
}

/* ---- error texts, session marks, queue depths ---- */

static void every_kernel_error_has_a_description(void **state)
{
	for (uint32_t number = 1001; number <= 1022; number++) {
		assert_int_equal(netlink_error_find(number)->number, number);
		assert_non_null(netlink_error_find(number)->text);
	}
	assert_int_equal(netlink_error_find(1023)->number, 0);
	assert_int_equal(netlink_error_find(1023)->reason, PLANE_DOWN_RESET);
	assert_int_equal(netlink_error_find(1022)->reason, PLANE_DOWN_TIMEOUT);
	assert_int_equal(netlink_error_find(1021)->reason, PLANE_DOWN_RECOVERY);
	assert_int_equal(netlink_error_find(1014)->reason, PLANE_DOWN_PROTOCOL);
	assert_true(netlink_error_find(1018)->fatal);
	assert_true(netlink_error_find(1015)->digest);
}

static void session_mark_round_trips(void **state)
{
	const struct netlink_session_mark mark = {
		.isid = iscsi_isid_make(0xabcdef, 65535),
		.slot = 65535,
		.tsih = 0xffff,
	};
	struct netlink_session_mark back = { 0 };
	char text[NETLINK_SESSION_MARK_SIZE];

	assert_string_equal(netlink_session_mark_format(&mark, text),
			    "pathd:80abcdefffff:65535:ffff");
	assert_true(netlink_session_mark_parse(text, &back));
	assert_true(iscsi_isid_equal(&mark.isid, &back.isid));
	assert_int_equal(back.slot, 65535);
	assert_int_equal(back.tsih, 0xffff);
	assert_string_equal(back.from, "");
}

static void session_mark_keeps_interface(void **state)
{
	const struct netlink_session_mark mark = {
		.isid = iscsi_isid_make(0xabcdef, 1),
		.slot = 1,
		.tsih = 2,
		.from = "fe80::1%eth0",
	};
	struct netlink_session_mark back = { 0 };
	char text[NETLINK_SESSION_MARK_SIZE];

	assert_string_equal(netlink_session_mark_format(&mark, text),
			    "pathd:80abcdef0001:1:0002:fe80::1%eth0");
	assert_true(netlink_session_mark_parse(text, &back));
	assert_int_equal(back.tsih, 2);
	assert_string_equal(back.from, "fe80::1%eth0");
}

static void foreign_session_marks_are_rejected(void **state)
{
	static const char *const texts[] = {
		"",
		"default",
		"iface0",
		"pathd",
		"pathd:",
		"pathd:80abcdef0001",
		"pathd:80abcdef0001:1",
		"pathd:80abcdef0001:65536:0001",
		"pathd:80abcdef0001:1:0001x",
		"pathd:80abcdef0001:1:0001:",
		"pathd:80abcdef00:1:0001",
		"pathd:c0abcdef0001:1:0001",
		"Pathd:80abcdef0001:1:0001",
	};

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
		struct netlink_session_mark mark = { .slot = 77 };

		assert_false(netlink_session_mark_parse(texts[i], &mark));
		assert_int_equal(mark.slot, 77);
	}
}

static void depth_is_a_power_of_two(void **state)
{
	static const uint32_t rows[][3] = {
		{ 1, 32, 1 },        { 17, 32, 17 },      { 18, 64, 18 },      { 128, 256, 128 },
		{ 1000, 1024, 256 }, { 1010, 2048, 256 }, { 4096, 4096, 256 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct netlink_session_depth depth = netlink_session_depth_of(rows[i][0],
										    256);

		assert_int_equal(depth.commands_max, rows[i][1]);
		assert_int_equal(depth.queue_depth, rows[i][2]);
	}
}

static void only_unknown_parameters_may_fail(void **state)
{
	static struct netlink_batch batch;

	batch.length = batch.count = 0;
	netlink_set_number(&batch, 7, NETLINK_FAST_ABORT, 1);
	netlink_start(&batch, 7);
	assert_true(parameters_optional(&batch, 0, -ENOSYS));
	assert_false(parameters_optional(&batch, 0, -EINVAL));
	assert_false(parameters_optional(&batch, 1, -ENOSYS));
}

#define ADD_ROWS(rows, function)                                     \
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)                \
		tests[count++] = (struct CMUnitTest)                 \
		{                                                    \
			.name = rows[i].name, .test_func = function, \
			.initial_state = (void *)&rows[i],           \
		}

int main(void)
{
	static const struct CMUnitTest single[] = {
		cmocka_unit_test(batch_is_aligned_and_assigned),
		cmocka_unit_test(message_step_stays_within_buffer),
		cmocka_unit_test(complete_handover_fits_in_one_batch),
		cmocka_unit_test(every_kernel_error_has_a_description),
		cmocka_unit_test(session_mark_round_trips),
		cmocka_unit_test(session_mark_keeps_interface),
		cmocka_unit_test(foreign_session_marks_are_rejected),
		cmocka_unit_test(depth_is_a_power_of_two),
		cmocka_unit_test(only_unknown_parameters_may_fail),
	};
	struct CMUnitTest
		tests[ARRAY_SIZE(goldens) + ARRAY_SIZE(reply_rows) + ARRAY_SIZE(events)] = { 0 };
	size_t count = 0;
	int failed;

	ADD_ROWS(goldens, check_golden);
	ADD_ROWS(reply_rows, check_reply);
	ADD_ROWS(events, check_event);
	failed = cmocka_run_group_tests_name("netlink messages", tests, NULL, NULL);
	return failed + cmocka_run_group_tests_name("netlink", single, NULL, NULL);
}
