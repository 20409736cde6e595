/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * iSNS queries against a scripted server. A response is written as space-separated words: the
 * status, then attributes as TAG, TAG=NUMBER, TAG:TEXT or TAG@ADDRESS, or four raw bytes as
 * !NUMBER. Requests are logged in the same notation, starting with their function and without their
 * source attribute.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/fault.h"

#include "pathd/iscsi-discovery.h"
#include "pathd/isns.h"

#define ME "iqn.2026-01.a:me"
#define A "iqn.2026-01.a:a"
#define B "iqn.2026-01.a:b"
#define GROUP(name, address, tag) " 48:" name " 49@" address " 50=3260 51" tag
#define KNOWN "0 32:" ME " 0 1:" ME " 6=600 32:" ME
#define BEGIN KNOWN, "0" /* first responses for a registered node */
#define ONLY_A BEGIN, "0 33=1 0 32:" A
#define GOOD_A "0 32:" A " 0" GROUP(A, "::ffff:10.0.0.1", "=7")
#define LIST_A A " 10.0.0.1:3260,7;"
#define REGISTRATION "1 1:" ME " 0 1:" ME " 2=2 16@::ffff:10.0.0.9 17=4000 23=4000 32:" ME " 33=2;"

struct peer {
	struct isns_query *query; /* NULL: the peer drives an SCN listener */
	struct isns_wire *wire;
	size_t pdu_bytes;  /* payload per PDU; 0: the maximum */
	uint16_t function; /* of the last request */
	uint16_t transaction;
	char requests[2048];
	struct fault fault;
};

static uint8_t payload[ISNS_RESPONSE_BYTES_MAX + 1024];

static size_t encode(const char *words, uint8_t *out)
{
	size_t at = 0;

	for (char *end; *words; words = end + strspn(end, " ")) {
		const bool bare = *words == '!' || (at == 0 && out == payload);
		char value[400] = "";
		size_t length = 0;

		put_be32(out + at, (uint32_t)strtoul(words + (*words == '!'), &end, 0));
		at += 4;
		if (bare)
			continue;
		if (*end && *end != ' ') {
			const char kind = *end++;

			length = strcspn(end, " ");
			memcpy(value, end, length);
			end += length;
			if (kind == '=')
				put_be32(out + at + 4, (uint32_t)strtoul(value, NULL, 0));
			else if (kind == '@')
				assert_int_equal(inet_pton(AF_INET6, value, out + at + 4), 1);
			else
				memcpy(out + at + 4, value, (length + 4) & ~3U);
			length = kind == '=' ? 4 : kind == '@' ? 16 : (length + 4) & ~3U;
		}
		put_be32(out + at, (uint32_t)length);
		at += 4 + length;
	}
	return at;
}

__attribute__((format(printf, 2, 3))) static void note(char text[2048], const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text + strlen(text), 2048 - strlen(text), format, arguments);
	va_end(arguments);
}

static void log_request(struct peer *peer)
{
	const uint8_t *bytes;
	size_t length;
	size_t at = 16;

	isns_wire_output(peer->wire, &bytes, &length);
	if (length == 0)
		return;
	assert_int_equal(isns_wire_want(peer->wire), 0);
	assert_int_equal(length, 12 + get_be16(bytes + 4));
	if (bytes[2] & 0x80) {
		note(peer->requests, "%x %u", get_be16(bytes + 2), get_be32(bytes + 12));
	} else {
		peer->function = get_be16(bytes + 2);
		peer->transaction = get_be16(bytes + 8);
		assert_int_equal(get_be16(bytes + 6), peer->function == 1 ? 0x9c00 : 0x8c00);
		assert_string_equal(bytes + 20, ME);
		note(peer->requests, "%u", peer->function);
		at = 20 + get_be32(bytes + 16);
	}
	for (; at < length; at += 8 + get_be32(bytes + at + 4)) {
		const uint32_t size = get_be32(bytes + at + 4);
		char address[INET6_ADDRSTRLEN];

		note(peer->requests, " %u", get_be32(bytes + at));
		if (size == 4)
			note(peer->requests, "=%u", get_be32(bytes + at + 8));
		else if (get_be32(bytes + at) == 16 && size > 0)
			note(peer->requests, "@%s",
			     inet_ntop(AF_INET6, bytes + at + 8, address, sizeof(address)));
		else if (size > 0)
			note(peer->requests, ":%s", (const char *)bytes + at + 8);
	}
	note(peer->requests, ";");
	isns_wire_sent(peer->wire, length);
}

static int feed(struct peer *peer, const uint8_t *bytes, size_t length)
{
	int result = 0;

	for (size_t piece; length > 0 && result == 0; bytes += piece, length -= piece) {
		piece = MIN_OF(length, isns_wire_want(peer->wire));
		piece = peer->pdu_bytes ? 1 : piece;
		result = peer->query
				 ? isns_query_receive(peer->query, bytes, piece, &peer->fault)
				 : isns_listener_receive(peer->wire, bytes, piece, &peer->fault);
	}
	return result;
}

static int send_pdu(struct peer *peer, const uint16_t fields[6], const uint8_t *bytes)
{
	uint8_t header[12];
	int result;

	for (size_t i = 0; i < 6; i++)
		put_be16(header + 2 * i, fields[i]);
	result = feed(peer, header, sizeof(header));
	return result != 0 ? result : feed(peer, bytes, fields[2]);
}

static int send_message(struct peer *peer, uint16_t function, const uint8_t *bytes, size_t length)
{
	const size_t most = peer->pdu_bytes ? peer->pdu_bytes : 65532;
	int result = 0;

	for (size_t at = 0; at < length && result == 0; at += most) {
		const uint16_t flags = 0x4000 | (at == 0 ? 0x400 : 0) |
				       (length - at <= most ? 0x800 : 0);

		result = send_pdu(peer,
				  (uint16_t[]){ 1, function, (uint16_t)MIN_OF(most, length - at),
						flags, peer->transaction, (uint16_t)(at / most) },
				  bytes + at);
	}
	if (result >= 0)
		log_request(peer);
	return result;
}

static int respond(struct peer *peer, const char *words)
{
	return send_message(peer, peer->function | 0x8000, payload, encode(words, payload));
}

static int request(struct peer *peer, uint16_t function, const char *words)
{
	return send_message(peer, function, payload + 4, encode(words, payload + 4));
}

static void start(struct peer *peer, struct isns_query_config config)
{
	strcpy(config.name, ME);
	inet_pton(AF_INET6, "::ffff:10.0.0.9", config.address);
	*peer = (struct peer){ .query = isns_query_new(&config) };
	peer->wire = isns_query_wire(peer->query);
	log_request(peer);
}

static void start_at_names(struct peer *peer)
{
	start(peer, (struct isns_query_config){ .port = 4000, .registered = true });
	assert_int_equal(respond(peer, KNOWN), ISNS_QUERY_SEND);
	assert_int_equal(respond(peer, "0"), ISNS_QUERY_SEND);
}

static void format_outcome(struct peer *peer, char text[2048])
{
	const struct isns_query_summary *summary = isns_query_summary(peer->query);
	struct iscsi_discovery *found = isns_query_take_targets(peer->query);
	struct iscsi_discovery_record record;
	char address[ISCSI_ADDRESS_TEXT_SIZE];

	note(text, "%s%s%s%s%u s%s[", summary->was_unknown ? "unknown " : "",
	     summary->registered ? "registered " : "", summary->scn_registered ? "notified " : "",
	     summary->partial ? "partial " : "", summary->period_s, summary->register_error);
	for (size_t cursor = 0; iscsi_discovery_next(found, &cursor, &record);)
		note(text, "%s %s;", record.raw_name,
		     iscsi_address_format(&record.address, true, address));
	note(text, "]%s", iscsi_discovery_summary(found)->first_dropped);
	iscsi_discovery_free(found);
}

/* ---- scripts ---- */

struct row {
	const char *name;
	const char *responses[10];
	int code;             /* result after the last response; 0: ISNS_QUERY_FINISH */
	const char *outcome;  /* substring of the result or error text */
	const char *requests; /* substring of the request log; NULL: any */
	bool first;           /* the daemon's first query */
	bool no_listener;
};

#define ROW(text, result, expected, ...) \
	.name = text, .code = result, .outcome = expected, .responses = { __VA_ARGS__ }

static const struct row rows[] = {
	{ ROW("an unknown node registers, then queries", 0,
	      "unknown registered notified 900 s[" LIST_A "]", "0 32:" ME " 0",
	      "0 1:" ME " 0 6=900", "0", "0 33=1 0 32:" A, GOOD_A),
	  .requests = "2 32:" ME " 0 1 6 32;" REGISTRATION "5 32:" ME " 0 35=92;2 33=1 0 32;2 32:" A
		      " 0 48 49 50 51;" },
	{ ROW("status 6 (source unknown) also triggers a registration", 0, "unknown registered",
	      "6", "0", "0", "0") },
	{ ROW("a known node only renews its registration", 0, "registered notified 600 s[]", BEGIN,
	      "0 33=1 0"),
	  .requests = "0 1 6 32;5 " },
	{ ROW("a restarted daemon registers again with its new port", 0, "registered", KNOWN, "0",
	      "0", "9"),
	  .requests = "0 1 6 32;" REGISTRATION, .first = true },
	{ ROW("a node deregisters from another initiator's entity without removing it", 0,
	      "registered", "0 0 1:host 32:" ME, "0", "0", "0", "0"),
	  .requests = ";4 0 32:" ME ";" REGISTRATION },
	{ ROW("a node without an SCN listener registers no portal", 0, "cannot open a port", "0",
	      "0", "0"),
	  .requests = "2=2 32:" ME " 33=2;2 33=1", .no_listener = true },
	{ ROW("the query is sent even if the registration is rejected", 0,
	      "unknown 0 sthe server rejected the registration of this node: status 3 (invalid registration)[" LIST_A,
	      "0", "3", "0 0 32:" A, GOOD_A) },
	{ ROW("the query is sent even if the SCN registration is rejected", 0,
	      "registered 600 sthe server rejected the registration for state change notifications: status 17",
	      KNOWN, "17", "0") },
	{ ROW("the error reports both the rejected query and the rejected registration", -EACCES,
	      "(source unknown); the server rejected the registration of this node: status 8", "6",
	      "8", "6") },
	{ ROW("status 12 (busy) fails the target query", -EREMOTEIO, "status 12 (busy)", BEGIN,
	      "12") },
	{ ROW("status 12 (busy) fails the portal query", -EREMOTEIO, "status 12", ONLY_A, "12") },
	{ ROW("an unsupported version fails the query", -EPROTONOSUPPORT, "status 10", "10", "10",
	      "10") },
	{ ROW("upper case in a target name is preserved", 0,
	      "[iqn.2026-01.a:Vol_A 10.0.0.1:3260,1;]", BEGIN, "0 0 32:iqn.2026-01.a:Vol_A",
	      "0 0" GROUP("iqn.2026-01.a:vol_a", "::ffff:10.0.0.1", "=1")),
	  .requests = "2 32:iqn.2026-01.a:Vol_A 0" },
	{ ROW("IPv4-compatible and IPv6 addresses are parsed", 0,
	      "[" A " 10.0.0.2:3260,1;" A " [::1]:3260,2;" A " [2001:db8::1]:3260,0;]", ONLY_A,
	      "0 0" GROUP(A, "::10.0.0.2", "=1") GROUP(A, "::1", "=2")
		      GROUP(A, "2001:db8::1", "=0")) },
	{ ROW("portal groups without a tag or address, of other targets, or with UDP are ignored",
	      0, "[]'" A "': no portal with a group tag", ONLY_A,
	      "0 0" GROUP(A, "::10.0.0.2", "") GROUP(B, "::10.0.0.3", "=1") GROUP(A, "::", "=1")
		      GROUP(A, "::ffff:0.0.0.0",
			    "=1") " 49@::1 50=0x10cbc 51=1 49@::1 50=0 51=1 50=1 51=1") },
	{ ROW("portals are queried if there are no portal groups", 0, "[" A " 10.0.0.4:860,1;]",
	      ONLY_A, "0 0", "0 0 16@::10.0.0.4 17=860"),
	  .requests = "2 32:" A " 0 16 17;" },
	{ ROW("a target removed during the query is skipped", 0,
	      "notified 600 s[]'" A "': no portal is registered", ONLY_A, "9", "9") },
	{ ROW("an invalid name does not affect other targets", 0, "[" LIST_A "]'x=y'", BEGIN,
	      "0 0 32:x=y 32 32:" A, GOOD_A) },
	{ ROW("a server error for one target gives a partial list", 0,
	      "partial 600 s[" LIST_A "]'" B, BEGIN, "0 0 32:" B " 32:" A, "11", GOOD_A) },
	{ ROW("a list that is too long is read with DevGetNext", 0, "notified 600 s[" LIST_A "]",
	      BEGIN, "11", "0 32:" A " 0 33=1", "0 32:" ME " 0 33=2", "9", "0 0 32:" ME, GOOD_A),
	  .requests = ";3 32 0 33;3 32:" A " 0 33;3 32:" ME " 0 33;2 32:" ME },
	{ ROW("DevGetNext that ends at a removed node gives a partial list", 0, "partial", BEGIN,
	      "11", "0 32:" B " 0 33=2", "9", "0 32:" B " 0") },
	{ ROW("DevGetNext that repeats a node fails", -EPROTO, "no new node", BEGIN, "11",
	      "0 32:" A " 0", "0 32:" A " 0") },
	{ ROW("an attribute that extends beyond the message is refused", -EPROTO,
	      "truncated attribute", "0 !32 !0xfffffffc") },
	{ ROW("a truncated attribute header is refused", -EPROTO, "truncated attribute",
	      "0 0 !32") },
	{ ROW("an unterminated name is refused", -EPROTO, "attribute 32 of 4 bytes",
	      "0 0 32=0x41414141") },
	{ ROW("a short address is refused", -EPROTO, "attribute 49 of 4 bytes", ONLY_A,
	      "0 0 49=1") },
	{ ROW("a length that is not a multiple of four is refused", -EPROTO, "attribute 99 of 1",
	      "0 !99 !1 !0") },
};

static void check_row(void **state)
{
	const struct row *row = *state;

	for (size_t pdu_bytes = 0; pdu_bytes <= 12; pdu_bytes += 12) {
		char outcome[2048] = "";
		int result = ISNS_QUERY_SEND;
		struct peer peer;

		start(&peer, (struct isns_query_config){ .port = row->no_listener ? 0 : 4000,
							 .registered = !row->first });
		peer.pdu_bytes = pdu_bytes;
		for (const char *const *words = row->responses; *words; words++) {
			assert_int_equal(result, ISNS_QUERY_SEND);
			result = respond(&peer, *words);
		}
		assert_int_equal(result, row->code < 0 ? row->code : ISNS_QUERY_FINISH);
		if (result < 0)
			strcpy(outcome, peer.fault.text);
		else
			format_outcome(&peer, outcome);
		if (!strstr(outcome, row->outcome))
			fail_msg("%s", outcome);
		if (row->requests && !strstr(peer.requests, row->requests))
			fail_msg("%s", peer.requests);
		isns_query_free(peer.query);
	}
}

/* ---- other tests ---- */

static void headers_are_checked(void **state)
{
	static const struct {
		uint16_t fields[6];
		int code;
	} headers[] = {
		{ { 1, 0x8002, 4, 0x4c00, 1, 0 }, ISNS_QUERY_SEND },
		{ { 2, 0x8002, 4, 0x4c00, 1, 0 }, -EPROTONOSUPPORT },
		{ { 1, 0x8001, 4, 0x4c00, 1, 0 }, -EPROTO },
		{ { 1, 0x8002, 0, 0x4c00, 1, 0 }, -EPROTO },
		{ { 1, 0x8002, 4, 0x6c00, 1, 0 }, -EPROTO },
		{ { 1, 0x8002, 4, 0x4c00, 2, 0 }, -EPROTO },
		{ { 1, 0x8002, 4, 0x4800, 1, 1 }, -EPROTO },
	};
	struct peer peer;

	for (size_t i = 0; i < ARRAY_SIZE(headers); i++) {
		start(&peer, (struct isns_query_config){ 0 });
		assert_int_equal(send_pdu(&peer, headers[i].fields, (uint8_t[4]){ 0 }),
				 headers[i].code);
		isns_query_free(peer.query);
	}
}

static void messages_are_bounded(void **state)
{
	struct peer peer;

	for (size_t more = 0; more <= 1; more++) {
		memset(payload, 0, sizeof(payload));
		put_be32(payload + 8, ISNS_RESPONSE_BYTES_MAX - 12);
		start(&peer, (struct isns_query_config){ 0 });
		assert_int_equal(send_message(&peer, 0x8002, payload,
					      ISNS_RESPONSE_BYTES_MAX + 4 * more),
				 more ? -EFBIG : ISNS_QUERY_SEND);
		isns_query_free(peer.query);
	}
	start(&peer, (struct isns_query_config){ 0 });
	for (uint16_t i = 0; i <= ISNS_PDUS_MAX; i++)
		assert_int_equal(send_pdu(&peer, (uint16_t[]){ 1, 0x8002, 0, 0x4000, 1, i },
					  payload),
				 i < ISNS_PDUS_MAX ? ISNS_QUERY_WAIT : -EFBIG);
	isns_query_free(peer.query);
}

static void lists_are_bounded(void **state)
{
	struct iscsi_discovery *found;
	struct peer peer;
	size_t length;

	for (size_t more = 0; more <= 1; more++) {
		start_at_names(&peer);
		length = encode("0 0", payload);
		for (size_t i = 0; i < ISNS_TARGETS_MAX + more; i++)
			length += encode("32:" A, payload + length);
		assert_int_equal(send_message(&peer, 0x8002, payload, length),
				 more ? -EFBIG : ISNS_QUERY_SEND);
		isns_query_free(peer.query);
	}
	start_at_names(&peer);
	respond(&peer, "0 0 32:" A);
	length = encode("0 0", payload);
	for (size_t i = 0; i <= ISNS_PORTALS_MAX; i++)
		length += encode("49@::1 50=1 51=1", payload + length);
	assert_int_equal(send_message(&peer, 0x8002, payload, length), ISNS_QUERY_FINISH);
	found = isns_query_take_targets(peer.query);
	assert_int_equal(iscsi_discovery_summary(found)->records, ISNS_PORTALS_MAX);
	iscsi_discovery_free(found);
	isns_query_free(peer.query);
}

static void cyclic_node_enumeration_stops_at_limit(void **state)
{
	struct peer peer;

	start_at_names(&peer);
	respond(&peer, "11");
	for (size_t i = 0; i <= ISNS_NODES_MAX; i++)
		assert_int_equal(respond(&peer, i % 2 ? "0 32:" A " 0 33=2" : "0 32:" B " 0 33=2"),
				 i < ISNS_NODES_MAX ? ISNS_QUERY_SEND : -EFBIG);
	isns_query_free(peer.query);
}

static void scn_during_query_is_acknowledged(void **state)
{
	struct peer peer;

	start_at_names(&peer);
	assert_int_equal(request(&peer, 8, "32:" ME " 35=8 32:" A), ISNS_QUERY_WAIT);
	assert_non_null(strstr(peer.requests, ";8008 0 32:" ME ";"));
	assert_true(isns_wire_take_scn(peer.wire));
	assert_int_equal(respond(&peer, "0"), ISNS_QUERY_FINISH);
	isns_query_free(peer.query);
}

static void listener_responds_to_esi_and_scn(void **state)
{
	struct peer peer = { .wire = isns_listener_new() };

	assert_int_equal(request(&peer, 13, "1:" ME " 17=4000"), 0);
	assert_int_equal(request(&peer, 14, "17=1"), 0);
	assert_false(isns_wire_take_scn(peer.wire));
	assert_int_equal(request(&peer, 8, "32:" ME " 35=8 32:" A), 0);
	assert_true(isns_wire_take_scn(peer.wire));
	assert_false(isns_wire_take_scn(peer.wire));
	assert_string_equal(peer.requests, "800d 0 1:" ME " 17=4000;800e 15;8008 0 32:" ME ";");
	assert_int_equal(respond(&peer, "0"), -EPROTO);
	assert_int_equal(send_message(&peer, 8, payload, ISNS_REQUEST_BYTES_MAX + 4), -EFBIG);
	isns_listener_free(peer.wire);
}

static void server_requests_are_bounded(void **state)
{
	struct peer peer = { .wire = isns_listener_new() };

	for (size_t i = 0; i <= ISNS_SERVER_REQUESTS_MAX; i++)
		assert_int_equal(request(&peer, 8, "0"), i < ISNS_SERVER_REQUESTS_MAX ? 0 : -EFBIG);
	isns_listener_free(peer.wire);
}

static void leave_deregisters_entity(void **state)
{
	struct peer peer;

	start(&peer, (struct isns_query_config){ .deregister = true });
	assert_string_equal(peer.requests, "4 0 1:" ME ";");
	assert_int_equal(respond(&peer, "0"), ISNS_QUERY_FINISH);
	assert_null(isns_query_take_targets(peer.query));
	isns_query_free(peer.query);
}

static void default_port_is_3205(void **state)
{
	static const struct {
		const char *text;
		uint16_t port;
	} texts[] = { { "a", 3205 },
		      { "a:3260", 3260 },
		      { "::1", 3205 },
		      { "[::1]", 3205 },
		      { "[::1]:3260", 3260 } };
	struct iscsi_address address;

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
		assert_int_equal(isns_address_parse(texts[i].text, &address, NULL), 0);
		assert_int_equal(address.port, texts[i].port);
	}
	assert_int_equal(isns_address_parse("a,1", &address, NULL), -EINVAL);
}

int main(void)
{
	static const struct CMUnitTest others[] = {
		cmocka_unit_test(headers_are_checked),
		cmocka_unit_test(messages_are_bounded),
		cmocka_unit_test(lists_are_bounded),
		cmocka_unit_test(cyclic_node_enumeration_stops_at_limit),
		cmocka_unit_test(scn_during_query_is_acknowledged),
		cmocka_unit_test(listener_responds_to_esi_and_scn),
		cmocka_unit_test(server_requests_are_bounded),
		cmocka_unit_test(leave_deregisters_entity),
		cmocka_unit_test(default_port_is_3205),
	};
	struct CMUnitTest tests[ARRAY_SIZE(rows) + ARRAY_SIZE(others)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	memcpy(tests + ARRAY_SIZE(rows), others, sizeof(others));
	return cmocka_run_group_tests_name("isns", tests, NULL, NULL);
}
