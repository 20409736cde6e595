/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* SendTargets discovery in virtual time: long and malformed responses, NOP-In pings and logout. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/fault.h"

#include "pathd/iscsi-discovery.h"
#include "pathd/iscsi-pdu.h"

#define NAME "iqn.2001-04.com.example:"
#define TEXT_OF(string) string, sizeof(string)
#define FINAL 0x80
#define MORE 0x40

struct session {
	struct iscsi_discovery *discovery;
	struct fault fault;
	size_t piece; /* maximum bytes transferred per call */
	uint8_t sent[ISCSI_BHS_BYTES + 64];
	size_t sent_length;
	uint32_t stat_sn;
};

static struct iscsi_discovery_config config_of(void)
{
	return (struct iscsi_discovery_config){
		.portal = { .host = "10.0.0.7", .port = 3261 },
		.response_timeout_ms = 5000,
		.total_timeout_ms = 20000,
	};
}

static struct iscsi_negotiated negotiated_of(void)
{
	return (struct iscsi_negotiated){
		.parameters = { .max_recv_data_segment_length = 262144,
				.max_send_data_segment_length = 8192 },
		.numbers = { .cmd_sn = 10, .exp_stat_sn = 20, .exp_cmd_sn = 10, .max_cmd_sn = 12 },
		.tsih = 1,
		.cid = 4,
	};
}

/* Collect all pending output, in chunks of ->piece bytes. */
static void collect_output(struct session *session)
{
	const uint8_t *bytes;
	size_t length;

	session->sent_length = 0;
	for (;;) {
		iscsi_discovery_output(session->discovery, &bytes, &length);
		if (length == 0)
			return;
		assert_int_equal(iscsi_discovery_want(session->discovery), 0);
		length = MIN_OF(length, session->piece);
		memcpy(session->sent + session->sent_length, bytes, length);
		session->sent_length += length;
		iscsi_discovery_sent(session->discovery, length);
	}
}

static int begin(struct session *session)
{
	const struct iscsi_discovery_config config = config_of();
	const struct iscsi_negotiated negotiated = negotiated_of();
	const int result = iscsi_discovery_start(session->discovery, &config, &negotiated, 1000,
						 &session->fault);

	session->stat_sn = negotiated.numbers.exp_stat_sn;
	collect_output(session);
	return result;
}

static int set_up(void **state)
{
	static struct session session;

	session = (struct session){ .discovery = iscsi_discovery_new(), .piece = 1000000 };
	*state = &session;
	return session.discovery ? 0 : -1;
}

static int tear_down(void **state)
{
	struct session *session = *state;

	iscsi_discovery_free(session->discovery);
	return 0;
}

/* Deliver a PDU. Stops as soon as the state machine returns something other than WAIT. */
static int feed(struct session *session, const uint8_t *header, const char *data, size_t size,
		uint64_t now_ms)
{
	const size_t total = ISCSI_BHS_BYTES + size + pad4((uint32_t)size);
	uint8_t *pdu = calloc(1, total);
	int result = ISCSI_DISCOVERY_WAIT;
	size_t done = 0;

	assert_non_null(pdu);
	memcpy(pdu, header, ISCSI_BHS_BYTES);
	put_be24(pdu + 5, (uint32_t)size);
	if (size > 0)
		memcpy(pdu + ISCSI_BHS_BYTES, data, size);
	while (done < total && result == ISCSI_DISCOVERY_WAIT &&
	       iscsi_discovery_want(session->discovery) > 0) {
		size_t length = MIN_OF(iscsi_discovery_want(session->discovery), session->piece);

		length = MIN_OF(length, total - done);
		result = iscsi_discovery_receive(session->discovery, pdu + done, length, now_ms,
						 &session->fault);
		done += length;
	}
	free(pdu);
	return result;
}

static void header_of(struct session *session, uint8_t header[ISCSI_BHS_BYTES], uint8_t opcode,
		      uint8_t flags, uint32_t ttt)
{
	memset(header, 0, ISCSI_BHS_BYTES);
	header[0] = opcode;
	header[1] = flags;
	memcpy(header + 16, session->sent + 16, 4); /* ITT */
	put_be32(header + 20, ttt);
	put_be32(header + 24, session->stat_sn++);
	put_be32(header + 28, 11);
	put_be32(header + 32, 14);
}

static int respond(struct session *session, uint8_t flags, const char *text, size_t size)
{
	uint8_t header[ISCSI_BHS_BYTES];

	header_of(session, header, ISCSI_OPCODE_TEXT_RESPONSE, flags,
		  flags & FINAL ? ISCSI_TAG_NONE : 0x1234);
	put_be64(header + 8, 0x0005000000000000); /* LUN, which the next request must echo */
	return feed(session, header, text, size, 2000);
}

static int respond_to_logout(struct session *session)
{
	uint8_t header[ISCSI_BHS_BYTES];

	header_of(session, header, ISCSI_OPCODE_LOGOUT_RESPONSE, 0x80, 0);
	return feed(session, header, NULL, 0, 2000);
}

/* Format all records as "name address,tag;name …" for comparison. */
static const char *listed(const struct session *session)
{
	static char text[4096];
	struct iscsi_discovery_record record;
	char address[ISCSI_ADDRESS_TEXT_SIZE];
	size_t cursor = 0;
	size_t length = 0;

	text[0] = '\0';
	while (iscsi_discovery_next(session->discovery, &cursor, &record))
		length += (size_t)sprintf(text + length, "%s %s;",
					  record.target_name + strlen(NAME),
					  iscsi_address_format(&record.address, true, address));
	return text;
}

static void send_targets_request_has_all_fields(void **state)
{
	struct session *session = *state;

	assert_int_equal(begin(session), ISCSI_DISCOVERY_SEND);
	assert_int_equal(session->sent_length, ISCSI_BHS_BYTES + 16);
	assert_int_equal(session->sent[0], ISCSI_OPCODE_TEXT_REQUEST); /* not immediate */
	assert_int_equal(session->sent[1], 0x80);
	assert_int_equal(get_be24(session->sent + 5), 16);
	assert_int_equal(get_be32(session->sent + 20), ISCSI_TAG_NONE);
	assert_int_equal(get_be32(session->sent + 24), 10); /* CmdSN */
	assert_int_equal(get_be32(session->sent + 28), 20); /* ExpStatSN */
	assert_string_equal((char *)session->sent + ISCSI_BHS_BYTES, "SendTargets=All");
	assert_int_equal(iscsi_discovery_want(session->discovery), ISCSI_BHS_BYTES);
}

static void closed_window_uses_immediate_delivery(void **state)
{
	struct session *session = *state;
	const struct iscsi_discovery_config config = config_of();
	struct iscsi_negotiated negotiated = negotiated_of();

	negotiated.numbers.max_cmd_sn = 9;
	iscsi_discovery_start(session->discovery, &config, &negotiated, 0, NULL);
	collect_output(session);
	assert_int_equal(session->sent[0], 0x40 | ISCSI_OPCODE_TEXT_REQUEST);
	assert_int_equal(get_be32(session->sent + 24), 10);
	respond(session, FINAL, TEXT_OF(""));
	collect_output(session);
	/* immediate PDUs do not advance CmdSN */
	assert_int_equal(get_be32(session->sent + 24), 10);
}

static void target_list_is_followed_by_logout(void **state)
{
	struct session *session = *state;

	begin(session);
	assert_int_equal(respond(session, FINAL,
				 TEXT_OF("TargetName=" NAME "a\0"
					 "TargetAddress=10.0.0.7:3260,1")),
			 ISCSI_DISCOVERY_SEND);
	collect_output(session);
	assert_int_equal(session->sent_length, ISCSI_BHS_BYTES);
	assert_int_equal(session->sent[0], 0x40 | ISCSI_OPCODE_LOGOUT_REQUEST);
	assert_int_equal(get_be32(session->sent + 24), 11);
	assert_int_equal(get_be32(session->sent + 28), 21);
	assert_int_equal(respond_to_logout(session), ISCSI_DISCOVERY_FINISH);
	assert_string_equal(listed(session), "a 10.0.0.7:3260,1;");
	assert_int_equal(iscsi_discovery_want(session->discovery), 0);
	assert_int_equal(iscsi_discovery_deadline_ms(session->discovery), UINT64_MAX);
}

/* A SendTargets response, the resulting records, and the number of dropped entries. */
static const struct list_row {
	const char *name;
	const char *text;
	size_t size;
	const char *listed;
	size_t targets;
	size_t dropped;
	const char *reason;
} list_rows[] = {
	{ "no targets", TEXT_OF(""), "", 0, 0, "" },
	{ "no text at all", "", 0, "", 0, 0, "" },
	{ "several targets with several portals",
	  TEXT_OF("TargetName=" NAME "a\0TargetAddress=10.0.0.1,1\0TargetAddress=[fd00::1]:99,2\0"
		  "TargetName=" NAME "b\0TargetAddress=san.example\0"),
	  "a 10.0.0.1:3260,1;a [fd00::1]:99,2;b san.example:3260;", 2, 0, "" },
	{ "a target without an address is at the discovery portal",
	  TEXT_OF("TargetName=" NAME "a\0TargetName=" NAME "b\0TargetAddress=h\0TargetName=" NAME
		  "c"),
	  "a 10.0.0.7:3261;b h:3260;c 10.0.0.7:3261;", 3, 0, "" },
	{ "an invalid name drops its record only",
	  TEXT_OF("TargetName=" NAME "a\0TargetAddress=h\0TargetName=" NAME "a+b\0TargetAddress=i\0"
		  "TargetName=" NAME "c\0TargetAddress=j"),
	  "a h:3260;c j:3260;", 2, 1, "'+'" },
	{ "a name with upper case and an underscore is accepted and lowercased",
	  TEXT_OF("TargetName=" NAME "Disk_1\0TargetAddress=h"), "disk_1 h:3260;", 1, 0, "" },
	{ "an invalid address is dropped, not replaced",
	  TEXT_OF("TargetName=" NAME "a\0TargetAddress=h:0\0TargetName=" NAME "b\0TargetAddress=i"),
	  "b i:3260;", 2, 1, "1 to 65535" },
	{ "an invalid address does not affect other addresses",
	  TEXT_OF("TargetName=" NAME "a\0TargetAddress=h:0\0TargetAddress=h:1"), "a h:1;", 1, 1,
	  "port" },
	{ "a string without '=' is dropped",
	  TEXT_OF("TargetName=" NAME "a\0rubbish\0TargetAddress=h"), "a h:3260;", 1, 1, "no '='" },
	{ "control characters drop a target",
	  TEXT_OF("TargetName=" NAME "a\0TargetName=" NAME "\x1b[1m\0TargetAddress=h"),
	  "a 10.0.0.7:3261;", 1, 1, "0x1b" },
	{ "an address before any target is ignored", TEXT_OF("TargetAddress=h"), "", 0, 0, "" },
	{ "the last pair needs no NUL", "TargetName=" NAME "a", 36, "a 10.0.0.7:3261;", 1, 0, "" },
	{ "an echo of the request is ignored", TEXT_OF("SendTargets=All\0TargetName=" NAME "a"),
	  "a 10.0.0.7:3261;", 1, 0, "" },
	{ "an invalid tag is ignored",
	  TEXT_OF("TargetName=" NAME "a\0TargetAddress=h:1,-1\0TargetAddress=i,"),
	  "a h:1;a i:3260;", 1, 0, "" },
	{ "unknown keys are ignored",
	  TEXT_OF("TargetName=" NAME "a\0X-group=7\0TargetAddress=h\0TargetAlias=x"), "a h:3260;",
	  1, 0, "" },
};

static void check_list(void **state)
{
	const struct list_row *row = *state;
	static const size_t pieces[] = { 1000000, 17, 1 };

	for (size_t i = 0; i < ARRAY_SIZE(pieces); i++) {
		struct session session = { .discovery = iscsi_discovery_new(), .piece = pieces[i] };
		const struct iscsi_discovery_summary *summary;

		begin(&session);
		assert_int_equal(respond(&session, FINAL, row->text, row->size),
				 ISCSI_DISCOVERY_SEND);
		collect_output(&session);
		assert_int_equal(respond_to_logout(&session), ISCSI_DISCOVERY_FINISH);
		summary = iscsi_discovery_summary(session.discovery);
		assert_string_equal(listed(&session), row->listed);
		assert_int_equal(summary->targets, row->targets);
		assert_int_equal(summary->dropped, row->dropped);
		assert_non_null(strstr(summary->first_dropped, row->reason));
		iscsi_discovery_free(session.discovery);
	}
}

static void overlong_name_drops_only_its_record(void **state)
{
	struct session *session = *state;
	char text[1024] = "TargetName=" NAME;
	size_t length = strlen(text);

	memset(text + length, 'a', 300);
	length += 301;
	length += (size_t)sprintf(text + length, "TargetAddress=h") + 1;
	length += (size_t)sprintf(text + length, "TargetName=%sb", NAME) + 1;
	begin(session);
	assert_int_equal(respond(session, FINAL, text, length), ISCSI_DISCOVERY_SEND);
	collect_output(session);
	respond_to_logout(session);
	assert_string_equal(listed(session), "b 10.0.0.7:3261;");
	assert_int_equal(iscsi_discovery_summary(session->discovery)->dropped, 1);
}

static void response_may_span_pdus(void **state)
{
	struct session *session = *state;

	begin(session);
	/* First with the C bit in the middle of a pair, then without the C bit. */
	assert_int_equal(respond(session, MORE, "TargetName=" NAME "a", 36), ISCSI_DISCOVERY_SEND);
	collect_output(session);
	assert_int_equal(session->sent_length, ISCSI_BHS_BYTES);
	assert_int_equal(session->sent[1], 0x80);
	assert_int_equal(get_be32(session->sent + 20), 0x1234);            /* TTT */
	assert_int_equal(get_be64(session->sent + 8), 0x0005000000000000); /* LUN */
	assert_int_equal(get_be32(session->sent + 24), 11);
	assert_int_equal(get_be32(session->sent + 28), 21);
	assert_int_equal(respond(session, 0, TEXT_OF("bc\0TargetAddress=h")), ISCSI_DISCOVERY_SEND);
	collect_output(session);
	assert_int_equal(get_be32(session->sent + 24), 12);
	assert_int_equal(respond(session, FINAL, TEXT_OF("TargetAddress=i")), ISCSI_DISCOVERY_SEND);
	collect_output(session);
	assert_int_equal(respond_to_logout(session), ISCSI_DISCOVERY_FINISH);
	assert_string_equal(listed(session), "abc h:3260;abc i:3260;");
}

static void response_without_ttt_is_final(void **state)
{
	struct session *session = *state;
	uint8_t header[ISCSI_BHS_BYTES];

	begin(session);
	header_of(session, header, ISCSI_OPCODE_TEXT_RESPONSE, 0, ISCSI_TAG_NONE);
	assert_int_equal(feed(session, header, TEXT_OF("TargetName=" NAME "a"), 2000),
			 ISCSI_DISCOVERY_SEND);
	assert_string_equal(listed(session), "a 10.0.0.7:3261;");
}

static void response_with_wrong_itt_is_accepted(void **state)
{
	struct session *session = *state;

	begin(session);
	session->sent[19] ^= 0xff;
	assert_int_equal(respond(session, FINAL, TEXT_OF("TargetName=" NAME "a")),
			 ISCSI_DISCOVERY_SEND);
	assert_string_equal(listed(session), "a 10.0.0.7:3261;");
}

static void rejected_send_targets_is_an_error(void **state)
{
	struct session *session = *state;
	uint8_t header[ISCSI_BHS_BYTES];

	begin(session);
	assert_int_equal(respond(session, FINAL, TEXT_OF("SendTargets=Reject")), -EPROTO);
	begin(session);
	header_of(session, header, ISCSI_OPCODE_REJECT, 0x80, 0);
	header[2] = 5;
	put_be32(header + 16, ISCSI_TAG_NONE);
	assert_int_equal(feed(session, header, (char *)session->sent, ISCSI_BHS_BYTES, 2000),
			 -EREMOTEIO);
	assert_non_null(strstr(session->fault.text, "0x05"));
}

static void nop_in_ping_gets_nop_out_reply(void **state)
{
	struct session *session = *state;
	uint8_t header[ISCSI_BHS_BYTES];

	begin(session);
	header_of(session, header, ISCSI_OPCODE_NOP_IN, 0x80, 0x77);
	put_be32(header + 16, ISCSI_TAG_NONE);
	put_be64(header + 8, 0x0001000000000000);
	session->stat_sn--; /* a ping does not advance StatSN */
	assert_int_equal(feed(session, header, NULL, 0, 3000), ISCSI_DISCOVERY_SEND);
	/* A ping must not extend the deadline of the outstanding response. */
	assert_int_equal(iscsi_discovery_deadline_ms(session->discovery), 6000);
	collect_output(session);
	assert_int_equal(session->sent[0], 0x40 | ISCSI_OPCODE_NOP_OUT);
	assert_int_equal(get_be64(session->sent + 8), 0x0001000000000000);
	assert_int_equal(get_be32(session->sent + 16), ISCSI_TAG_NONE);
	assert_int_equal(get_be32(session->sent + 20), 0x77);
	assert_int_equal(get_be32(session->sent + 24), 11);
	assert_int_equal(get_be32(session->sent + 28), 20);
	/* A NOP-In that requests no reply. */
	header_of(session, header, ISCSI_OPCODE_NOP_IN, 0x80, ISCSI_TAG_NONE);
	put_be32(header + 16, ISCSI_TAG_NONE);
	assert_int_equal(feed(session, header, NULL, 0, 3000), ISCSI_DISCOVERY_WAIT);
	assert_int_equal(iscsi_discovery_want(session->discovery), ISCSI_BHS_BYTES);
	put_be32(session->sent + 16, 2); /* our Text Request's tag */
	assert_int_equal(respond(session, FINAL, TEXT_OF("TargetName=" NAME "a")),
			 ISCSI_DISCOVERY_SEND);
}

static void async_logout_or_drop_fails_discovery(void **state)
{
	static const struct {
		uint8_t event;
		int result;
	} rows[] = { { 0, ISCSI_DISCOVERY_WAIT }, { 1, -ECONNRESET },
		     { 2, -ECONNRESET },          { 3, -ECONNRESET },
		     { 4, ISCSI_DISCOVERY_WAIT }, { 255, ISCSI_DISCOVERY_WAIT } };
	struct session *session = *state;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		uint8_t header[ISCSI_BHS_BYTES];

		begin(session);
		header_of(session, header, ISCSI_OPCODE_ASYNC, 0x80, 0);
		put_be32(header + 16, ISCSI_TAG_NONE);
		header[36] = rows[i].event;
		assert_int_equal(feed(session, header, NULL, 0, 2000), rows[i].result);
	}
}

static void unexpected_opcodes_are_rejected(void **state)
{
	static const uint8_t opcodes[] = { ISCSI_OPCODE_SCSI_RESPONSE, ISCSI_OPCODE_LOGIN_RESPONSE,
					   ISCSI_OPCODE_LOGOUT_RESPONSE, ISCSI_OPCODE_R2T, 0x3e };
	struct session *session = *state;

	for (size_t i = 0; i < ARRAY_SIZE(opcodes); i++) {
		uint8_t header[ISCSI_BHS_BYTES];

		begin(session);
		header_of(session, header, opcodes[i], 0x80, 0);
		assert_int_equal(feed(session, header, NULL, 0, 2000), -EPROTO);
	}
}

static void oversized_response_returns_efbig(void **state)
{
	struct session *session = *state;
	const size_t size = 262144;
	char *text = calloc(1, size);
	int result = ISCSI_DISCOVERY_SEND;
	size_t parts = 0;

	assert_non_null(text);
	begin(session);
	while (result == ISCSI_DISCOVERY_SEND && parts < 100) {
		result = respond(session, MORE, text, size);
		collect_output(session);
		parts++;
	}
	free(text);
	assert_int_equal(result, -EFBIG);
	assert_int_equal(parts, ISCSI_DISCOVERY_TEXT_MAX / size + 1);
}

static void too_many_targets_return_efbig(void **state)
{
	struct session *session = *state;

	for (size_t over = 0; over < 2; over++) {
		char *text = malloc((ISCSI_DISCOVERY_TARGETS_MAX + 1) * 64);
		size_t length = 0;

		assert_non_null(text);
		for (size_t i = 0; i < ISCSI_DISCOVERY_TARGETS_MAX + over; i++)
			length += (size_t)sprintf(text + length, "TargetName=%s%zu", NAME, i) + 1;
		begin(session);
		/* Split the text, because a data segment has at most 262144 bytes. */
		for (size_t at = 0; at < length; at += 262144) {
			const size_t part = MIN_OF(length - at, (size_t)262144);
			const bool last = at + part == length;
			const int result = respond(session, last ? FINAL : MORE, text + at, part);

			assert_int_equal(result, last && over ? -EFBIG : ISCSI_DISCOVERY_SEND);
			collect_output(session);
		}
		free(text);
	}
}

static void too_many_addresses_return_efbig(void **state)
{
	struct session *session = *state;
	const size_t size = 262144;
	char *text = malloc(size);
	size_t count = 0;
	int result = ISCSI_DISCOVERY_SEND;

	assert_non_null(text);
	begin(session);
	while (result == ISCSI_DISCOVERY_SEND) {
		const bool last = count > ISCSI_DISCOVERY_ADDRESSES_MAX;
		size_t length = 0;

		if (count == 0)
			length = (size_t)sprintf(text, "TargetName=%sa", NAME) + 1;
		while (length < size - 64 && !last)
			length += (size_t)sprintf(text + length, "TargetAddress=h%zu", count++) + 1;
		result = respond(session, last ? FINAL : MORE, text, length);
		collect_output(session);
	}
	free(text);
	assert_int_equal(result, -EFBIG);
	assert_non_null(strstr(session->fault.text, "addresses"));
}

static void too_many_pdus_return_efbig(void **state)
{
	struct session *session = *state;
	int result = ISCSI_DISCOVERY_SEND;
	size_t count = 0;

	begin(session);
	while (result == ISCSI_DISCOVERY_SEND && count < 2 * ISCSI_DISCOVERY_PDUS_MAX) {
		result = respond(session, 0, "", 0);
		collect_output(session);
		count++;
	}
	assert_int_equal(result, -EFBIG);
	assert_int_equal(count, ISCSI_DISCOVERY_PDUS_MAX + 1);
}

static void oversized_data_segment_is_rejected(void **state)
{
	struct session *session = *state;
	uint8_t header[ISCSI_BHS_BYTES];

	begin(session);
	header_of(session, header, ISCSI_OPCODE_TEXT_RESPONSE, FINAL, ISCSI_TAG_NONE);
	put_be24(header + 5, 262145);
	assert_int_equal(iscsi_discovery_receive(session->discovery, header, sizeof(header), 2000,
						 &session->fault),
			 -EPROTO);
}

static void missing_response_times_out(void **state)
{
	struct session *session = *state;

	begin(session);
	assert_int_equal(iscsi_discovery_deadline_ms(session->discovery), 6000);
	assert_int_equal(iscsi_discovery_tick(session->discovery, false, 5999, &session->fault),
			 ISCSI_DISCOVERY_WAIT);
	assert_int_equal(iscsi_discovery_tick(session->discovery, false, 6000, &session->fault),
			 -ETIMEDOUT);
	assert_int_equal(iscsi_discovery_tick(session->discovery, true, 6001, &session->fault),
			 ISCSI_DISCOVERY_WAIT);
}

static void errors_after_complete_list_are_ignored(void **state)
{
	struct session *session = *state;

	begin(session);
	assert_int_equal(iscsi_discovery_tick(session->discovery, true, 2000, &session->fault),
			 -ECONNRESET);
	begin(session);
	respond(session, FINAL, TEXT_OF("TargetName=" NAME "a"));
	collect_output(session);
	session->fault = (struct fault){ 0 };
	assert_int_equal(iscsi_discovery_tick(session->discovery, true, 2000, &session->fault),
			 ISCSI_DISCOVERY_FINISH);
	assert_int_equal(session->fault.code, 0);
	assert_string_equal(listed(session), "a 10.0.0.7:3261;");
	/* A timeout or an invalid response to the logout is not an error either. */
	begin(session);
	respond(session, FINAL, TEXT_OF("TargetName=" NAME "b"));
	collect_output(session);
	assert_int_equal(iscsi_discovery_tick(session->discovery, false, 7000, &session->fault),
			 ISCSI_DISCOVERY_FINISH);
	begin(session);
	respond(session, FINAL, TEXT_OF("TargetName=" NAME "c"));
	collect_output(session);
	assert_int_equal(respond(session, FINAL, TEXT_OF("")), ISCSI_DISCOVERY_FINISH);
	assert_string_equal(listed(session), "c 10.0.0.7:3261;");
}

static void digests_or_invalid_timeouts_return_einval(void **state)
{
	struct session *session = *state;
	struct iscsi_discovery_config config = config_of();
	struct iscsi_negotiated negotiated = negotiated_of();

	negotiated.parameters.data_digest = true;
	assert_int_equal(iscsi_discovery_start(session->discovery, &config, &negotiated, 0, NULL),
			 -EINVAL);
	negotiated.parameters.data_digest = false;
	config.response_timeout_ms = 0;
	assert_int_equal(iscsi_discovery_start(session->discovery, &config, &negotiated, 0, NULL),
			 -EINVAL);
	config = config_of();
	config.total_timeout_ms = 600001;
	assert_int_equal(iscsi_discovery_start(session->discovery, &config, &negotiated, 0, NULL),
			 -EINVAL);
	assert_int_equal(iscsi_discovery_want(session->discovery), 0);
}

#define SESSION_TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
	static const struct CMUnitTest single[] = {
		SESSION_TEST(send_targets_request_has_all_fields),
		SESSION_TEST(closed_window_uses_immediate_delivery),
		SESSION_TEST(target_list_is_followed_by_logout),
		SESSION_TEST(overlong_name_drops_only_its_record),
		SESSION_TEST(response_may_span_pdus),
		SESSION_TEST(response_without_ttt_is_final),
		SESSION_TEST(response_with_wrong_itt_is_accepted),
		SESSION_TEST(rejected_send_targets_is_an_error),
		SESSION_TEST(nop_in_ping_gets_nop_out_reply),
		SESSION_TEST(async_logout_or_drop_fails_discovery),
		SESSION_TEST(unexpected_opcodes_are_rejected),
		SESSION_TEST(oversized_response_returns_efbig),
		SESSION_TEST(too_many_targets_return_efbig),
		SESSION_TEST(too_many_addresses_return_efbig),
		SESSION_TEST(too_many_pdus_return_efbig),
		SESSION_TEST(oversized_data_segment_is_rejected),
		SESSION_TEST(missing_response_times_out),
		SESSION_TEST(errors_after_complete_list_are_ignored),
		SESSION_TEST(digests_or_invalid_timeouts_return_einval),
	};
	struct CMUnitTest tests[ARRAY_SIZE(list_rows) + ARRAY_SIZE(single)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(list_rows); i++)
		tests[i] = (struct CMUnitTest){ .name = list_rows[i].name,
						.test_func = check_list,
						.initial_state = (void *)&list_rows[i] };
	for (size_t i = 0; i < ARRAY_SIZE(single); i++)
		tests[ARRAY_SIZE(list_rows) + i] = single[i];
	return cmocka_run_group_tests_name("iscsi discovery", tests, NULL, NULL);
}
