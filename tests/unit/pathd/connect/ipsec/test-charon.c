/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests the VICI exchange with the IKE daemon: valid, fragmented and malformed responses. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <systemd/sd-event.h>
#include <unistd.h>

#include "base/array.h"
#include "base/bytes.h"
#include "pathd/cause.h"
#include "connect/ipsec/charon.h"
#include "connect/ipsec/vici.h"

#define YES "\0\0\0\17\1\3\7success\0\3yes"
#define NO "\0\0\0\16\1\3\7success\0\2no"
#define CONFIRM "\0\0\0\1\5"
#define EMPTY "\0\0\0\0"
#define LOADED NO YES YES CONFIRM /* all responses before the key exchange */
#define BYTES(text) text, sizeof(text) - 1
#define LONGEST (16384 - VICI_LENGTH_BYTES)

struct row {
	const char *name;
	const char *bytes; /* sent by the IKE daemon before it closes the connection */
	size_t size;
	int code;
	enum cause cause;
};

static const struct row rows[] = {
	{ "successful negotiation", BYTES(LOADED YES), 0, 0 },
	{ "data after the final reply is ignored", BYTES(LOADED YES "\377\377\377\377"), 0, 0 },
	{ "MAC mismatch in the charon log is reported as a rejected key",
	  BYTES(LOADED "\0\0\0\17\7MAC mismatched" NO NO NO), -EPROTO, CAUSE_IPSEC_KEY_REJECTED },
	{ "success=yes in a log event is ignored",
	  BYTES(LOADED "\0\0\0\17\7\3\7success\0\3yes" NO NO NO), -EPROTO,
	  CAUSE_IPSEC_NEGOTIATION_FAILED },
	{ "success=yes in a packet of unknown type is ignored",
	  BYTES(LOADED "\0\0\0\17\77\3\7success\0\3yes" NO NO), -EPROTO,
	  CAUSE_IPSEC_NEGOTIATION_FAILED },
	{ "success=yes that extends beyond its packet is ignored",
	  BYTES(LOADED "\0\0\0\16\1\3\7success\0\3yes\0\0\0"), -ENOLINK,
	  CAUSE_IPSEC_NO_IKE_DAEMON },
	{ "failure to load the key fails the negotiation", BYTES(NO NO NO NO), -EPROTO,
	  CAUSE_IPSEC_NEGOTIATION_FAILED },
	{ "empty packets fail the negotiation", BYTES(EMPTY EMPTY EMPTY EMPTY EMPTY), -EPROTO,
	  CAUSE_IPSEC_NEGOTIATION_FAILED },
	{ "oversized packet length is refused", BYTES("\377\377\377\377" LOADED YES), -ENOLINK,
	  CAUSE_IPSEC_NO_IKE_DAEMON },
	{ "truncated packet length is refused", BYTES(LOADED "\0\0"), -ENOLINK,
	  CAUSE_IPSEC_NO_IKE_DAEMON },
	{ "no reply is reported as a missing IKE daemon", BYTES(""), -ENOLINK,
	  CAUSE_IPSEC_NO_IKE_DAEMON },
};

static char dir[] = "/tmp/test-charon-XXXXXX";
static int listener;

struct outcome {
	unsigned int calls;
	struct fault fault;
};

static void on_done(void *owner, const struct fault *fault)
{
	struct outcome *outcome = owner;

	outcome->calls++;
	if (fault)
		outcome->fault = *fault;
}

/*
 * Runs one exchange and delivers @bytes in chunks of @chunk bytes. It uses the longest addresses
 * and key, to check that the request buffers are large enough.
 */
static struct fault run_exchange(const void *bytes, size_t size, size_t chunk)
{
	union resolve_address address = { .in6 = { .sin6_family = AF_INET6,
						   .sin6_port = UINT16_MAX } };
	const struct secret key = { .length = 255 };
	struct outcome outcome = { 0 };
	struct charon_exchange *talk;
	char request[4096];
	sd_event *event;
	int fd;

	memset(&address.in6.sin6_addr, 0xfd, sizeof(address.in6.sin6_addr));
	assert_true(sd_event_new(&event) >= 0);
	assert_int_equal(charon_negotiate(event, &address, &address, &key, on_done, &outcome, &talk,
					  &outcome.fault),
			 0);
	fd = accept(listener, NULL, NULL);
	for (size_t at = 0; at < size && outcome.calls == 0; at += chunk) {
		assert_true(send(fd, (const char *)bytes + at, MIN_OF(chunk, size - at),
				 MSG_NOSIGNAL) > 0);
		while (sd_event_run(event, 0) > 0)
			recv(fd, request, sizeof(request), MSG_DONTWAIT);
	}
	shutdown(fd, SHUT_WR);
	while (outcome.calls == 0)
		assert_true(sd_event_run(event, UINT64_MAX) >= 0);
	assert_int_equal(sd_event_run(event, 0), 0);
	assert_int_equal(outcome.calls, 1);
	close(fd);
	sd_event_unref(event);
	return outcome.fault;
}

static void check_row(void **state)
{
	const struct row *row = *state;

	for (size_t chunk = 1; chunk < 1000; chunk *= 3) {
		const struct fault fault = run_exchange(row->bytes, row->size, chunk);

		assert_int_equal(fault.code, row->code);
		assert_int_equal(fault.cause, row->cause);
	}
}

static int run_with_log_packet(uint32_t size)
{
	static const char rest[] = LOADED YES;
	static uint8_t bytes[2 * LONGEST];

	memset(bytes, VICI_EVENT, sizeof(bytes));
	put_be32(bytes, size);
	memcpy(bytes + VICI_LENGTH_BYTES + size, rest, sizeof(rest));
	return run_exchange(bytes, VICI_LENGTH_BYTES + size + sizeof(rest) - 1, sizeof(bytes)).code;
}

static void oversized_packet_is_rejected(void **state)
{
	assert_int_equal(run_with_log_packet(LONGEST), 0);
	assert_int_equal(run_with_log_packet(LONGEST + 1), -ENOLINK);
}

/* run_exchange() asserts that each exchange completes exactly once. */
static void exchange_completes_with_any_corrupt_byte(void **state)
{
	static const uint8_t values[] = { 0, VICI_RESPONSE, VICI_EVENT, 0x3f, 0xff };

	for (size_t at = 0; at < sizeof(LOADED YES) - 1; at++)
		for (size_t i = 0; i < ARRAY_SIZE(values); i++) {
			uint8_t bytes[] = LOADED YES NO NO;

			bytes[at] = values[i];
			run_exchange(bytes, sizeof(bytes) - 1, sizeof(bytes));
		}
}

static int set_up(void **state)
{
	const struct sockaddr_un address = { .sun_family = AF_UNIX, .sun_path = CHARON_SOCKET };

	listener = socket(AF_UNIX, SOCK_STREAM, 0);
	return !mkdtemp(dir) || chdir(dir) < 0 ||
	       bind(listener, (const struct sockaddr *)&address, sizeof(address)) < 0 ||
	       listen(listener, 1) < 0;
}

static int tear_down(void **state)
{
	close(listener);
	return unlink(CHARON_SOCKET) < 0 || chdir("/") < 0 || rmdir(dir) < 0;
}

int main(void)
{
	struct CMUnitTest tests[2 + ARRAY_SIZE(rows)] = {
		cmocka_unit_test(oversized_packet_is_rejected),
		cmocka_unit_test(exchange_completes_with_any_corrupt_byte),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		tests[2 + i] = (struct CMUnitTest){ .name = rows[i].name,
						    .test_func = check_row,
						    .initial_state = (void *)&rows[i] };
	return cmocka_run_group_tests_name("charon", tests, set_up, tear_down);
}
