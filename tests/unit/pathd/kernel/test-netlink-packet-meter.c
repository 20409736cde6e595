/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests which samples count as packet loss, and for how long. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"
#include "kernel/netlink/packet-meter.h"

#define START_MS 1000000
#define LOSS .sent = 2, .received = 1, .retransmitted = 1

static const struct row {
	const char *name;
	struct tcp_status sample;
	uint64_t lost;
} rows[] = {
	{ "a retransmission is a loss", { .packets = { LOSS } }, 1 },
	{ "an unnecessary one is not", { .packets = { LOSS, .duplicates = 1 } }, 0 },
	{ "packets out of order are one loss", { .packets = { .out_of_order = 7 } }, 1 },
	{ "a backlog is congestion", { .packets = { LOSS, .backlog = true } }, 0 },
	{ "many packets in flight are congestion", { .packets = { LOSS, .in_flight = 17 } }, 0 },
	{ "a queueing delay is congestion", { .packets = { LOSS, .delay_us = 5001 } }, 0 },
	{ "a large read is congestion", { .packets = { LOSS }, .received_bytes = 32769 }, 0 },
	{ "a large write is congestion",
	  { .packets = { LOSS }, .send.acknowledged_bytes = 16385 },
	  0 },
	{ "a light load is not",
	  { .packets = { .sent = 32, .retransmitted = 1 }, .received_bytes = 131072 },
	  1 },
	{ "a high load is congestion",
	  { .packets = { .sent = 32, .retransmitted = 1 }, .received_bytes = 131073 },
	  0 },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	struct packet_meter meter = { 0 };

	assert_int_equal(packet_meter_add(&meter, &row->sample, START_MS), row->lost > 0);
	assert_int_equal(packet_meter_read(&meter, START_MS).lost, row->lost);
}

static bool add(struct packet_meter *meter, uint32_t retransmitted, bool backlog, uint64_t at_ms)
{
	const struct tcp_status sample = { .packets = { .retransmitted = retransmitted,
							.backlog = backlog } };

	return packet_meter_add(meter, &sample, START_MS + at_ms);
}

static void congestion_lasts_one_second(void **state)
{
	struct packet_meter meter = { 0 };

	assert_false(add(&meter, 0, true, 0));
	assert_false(add(&meter, 1, false, 999));
	assert_true(add(&meter, 2, false, 1000));
}

static void losses_expire_after_two_minutes(void **state)
{
	struct packet_meter meter = { 0 };

	assert_true(add(&meter, 1, false, 0));
	assert_false(add(&meter, 2, false, 9999));
	assert_true(add(&meter, 3, false, 10000));
	assert_int_equal(packet_meter_read(&meter, START_MS + 119999).lost, 3);
	assert_int_equal(packet_meter_read(&meter, START_MS + 120000).lost, 1);
	assert_true(add(&meter, 4, false, 240000));
	assert_int_equal(packet_meter_read(&meter, START_MS + 240000).lost, 1);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 2] = {
		cmocka_unit_test(congestion_lasts_one_second),
		cmocka_unit_test(losses_expire_after_two_minutes),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i + 2].name = rows[i].name;
		tests[i + 2].test_func = check_row;
		tests[i + 2].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("netlink packet meter", tests, NULL, NULL);
}
