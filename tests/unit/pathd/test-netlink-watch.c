/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests the detection of unresponsive connections in virtual time. Each scenario lists what happens
 * on a connection, and the TCP counters are simulated from that.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"
#include "kernel/netlink/watch.h"

#define BEGIN_MS 100000
#define NEVER UINT64_MAX

/** The behaviour of the target and the network. Times are relative to the start. */
struct scenario {
	const char *name;
	uint32_t path_timeout_ms;
	uint32_t nop_interval_ms;
	uint64_t io_from_ms, io_until_ms; /* commands are sent every io_every_ms */
	uint32_t io_every_ms;
	uint32_t response_ms;    /* response delay of a command; its TCP ACK is immediate */
	uint64_t blackhole_ms;   /* from this time, the network drops all packets */
	uint64_t target_hang_ms; /* from this time, only TCP ACKs arrive, no responses */
	uint32_t ping_delay_ms;  /* delay until the kernel sends a ping; 0 means 1 */
	uint64_t stall_from_ms, stall_until_ms; /* the local host and its network are frozen */
	uint64_t end_ms;                        /* end of the simulation */
	uint64_t dead_from_ms, dead_until_ms;   /* expected detection; both NEVER: stays up */
	uint64_t checks_max, pings_max;
};

/** The simulated connection. */
struct conn {
	const struct scenario *scenario;
	uint64_t now_ms; /* since the start */
	struct watch_sample sample;
	uint64_t last_rx_ms, sent_ms;
	uint64_t unacked_ms;      /* when the oldest unacknowledged byte was sent, or NEVER */
	uint64_t responses[4096]; /* due times of the responses */
	size_t response_first, response_count;
	uint64_t ping_due_ms, ping_response_ms;
	uint64_t checks, pings;
};

static bool stalled(const struct conn *conn)
{
	return conn->now_ms >= conn->scenario->stall_from_ms &&
	       conn->now_ms < conn->scenario->stall_until_ms;
}

static bool drops_packets(const struct conn *conn)
{
	return conn->now_ms >= conn->scenario->blackhole_ms || stalled(conn);
}

static void send_bytes(struct conn *conn)
{
	conn->sent_ms = conn->now_ms;
	if (drops_packets(conn)) {
		if (conn->unacked_ms == NEVER)
			conn->unacked_ms = conn->now_ms;
		return;
	}
	conn->sample.acknowledged_bytes += 48;
	conn->last_rx_ms = conn->now_ms;
}

static void pass_millisecond(struct conn *conn)
{
	const struct scenario *scenario = conn->scenario;
	const uint64_t at = conn->now_ms;

	/* After a local stall, the network delivers the pending data. */
	if (conn->unacked_ms != NEVER && !drops_packets(conn)) {
		conn->unacked_ms = NEVER;
		conn->sample.acknowledged_bytes += 48;
		conn->last_rx_ms = at;
	}
	if (conn->unacked_ms != NEVER)
		conn->sample.busy_us += 1000;
	/* Retransmissions overwrite the time of the first transmission. */
	if (conn->unacked_ms != NEVER && (at - conn->unacked_ms) % 200 == 199)
		conn->sent_ms = at;
	if (at >= scenario->io_from_ms && at < scenario->io_until_ms &&
	    (at - scenario->io_from_ms) % scenario->io_every_ms == 0) {
		send_bytes(conn);
		conn->responses[conn->response_count++ % ARRAY_SIZE(conn->responses)] =
			at + scenario->response_ms;
	}
	if (at == conn->ping_due_ms) {
		send_bytes(conn);
		conn->ping_response_ms = at + 1;
	}
	while (conn->response_first < conn->response_count && !drops_packets(conn) &&
	       at < scenario->target_hang_ms &&
	       conn->responses[conn->response_first % ARRAY_SIZE(conn->responses)] <= at) {
		conn->response_first++;
		conn->sample.received_bytes += 4096;
		conn->last_rx_ms = at;
	}
	if (at >= conn->ping_response_ms && !drops_packets(conn) && at < scenario->target_hang_ms) {
		conn->ping_response_ms = NEVER;
		conn->sample.received_bytes += 48;
		conn->last_rx_ms = at;
	}
	conn->now_ms++;
}

static const struct watch_sample *sample(struct conn *conn)
{
	conn->sample.now_ms = BEGIN_MS + conn->now_ms;
	conn->sample.received_ms_ago = (uint32_t)(conn->now_ms - conn->last_rx_ms);
	conn->sample.sent_ms_ago = (uint32_t)(conn->now_ms - conn->sent_ms);
	conn->sample.sending = conn->unacked_ms != NEVER;
	return &conn->sample;
}

/* Runs the scenario. Returns when the connection was declared dead, or NEVER. */
static uint64_t run_scenario(struct conn *conn)
{
	const struct scenario *scenario = conn->scenario;
	struct silence_watch watch;
	uint64_t next_ms = BEGIN_MS;

	watch_start(&watch, scenario->path_timeout_ms, scenario->nop_interval_ms, sample(conn));
	while (conn->now_ms < scenario->end_ms) {
		pass_millisecond(conn);
		if (conn->now_ms == conn->ping_due_ms + 1)
			watch_pinged(&watch, BEGIN_MS + conn->now_ms, true);
		if (BEGIN_MS + conn->now_ms < next_ms || stalled(conn))
			continue;
		conn->checks++;
		watch_add_sample(&watch, sample(conn));
		switch (watch_next_action(&watch, BEGIN_MS + conn->now_ms,
					  conn->response_first < conn->response_count, &next_ms)) {
		case WATCH_ALIVE:
			break;
		case WATCH_PING:
			conn->pings++;
			conn->ping_due_ms = conn->now_ms + MAX_OF(scenario->ping_delay_ms, 1U);
			break;
		case WATCH_DEAD:
			return conn->now_ms;
		}
		assert_true(next_ms > BEGIN_MS + conn->now_ms);
	}
	return NEVER;
}

#define TIMES(path_timeout_ms_, nop_interval_ms_) \
	.path_timeout_ms = (path_timeout_ms_), .nop_interval_ms = (nop_interval_ms_)
#define COMMANDS(from_ms, until_ms, every_ms, response_ms_)                            \
	.io_from_ms = (from_ms), .io_until_ms = (until_ms), .io_every_ms = (every_ms), \
	.response_ms = (response_ms_)
#define BLACKHOLE(at_ms) .blackhole_ms = (at_ms), .target_hang_ms = NEVER
#define NO_BLACKHOLE BLACKHOLE(NEVER)
#define LIVES(until_ms) .end_ms = (until_ms), .dead_from_ms = NEVER, .dead_until_ms = NEVER
#define DIES(from_ms, until_ms) \
	.end_ms = 20000, .dead_from_ms = (from_ms), .dead_until_ms = (until_ms)
#define COST(checks, pings) .checks_max = (checks), .pings_max = (pings)

static const struct scenario scenarios[] = {
	{ "a busy connection stays up", TIMES(1000, 5000), COMMANDS(0, 9000, 3, 1), NO_BLACKHOLE,
	  LIVES(10000), COST(120, 3) },
	{ "an idle connection stays up with few polls", TIMES(1000, 5000), COMMANDS(0, 10, 3, 1),
	  NO_BLACKHOLE, LIVES(60000), COST(130, 12) },
	{ "an idle connection stays up with a 250 ms timeout", TIMES(250, 5000),
	  COMMANDS(0, 10, 3, 1), NO_BLACKHOLE, LIVES(60000), COST(400, 12) },
	{ "a black hole during I/O is detected", TIMES(1000, 5000), COMMANDS(0, 9000, 3, 1),
	  BLACKHOLE(4321), DIES(5300, 5330), COST(100, 2) },
	{ "a black hole during I/O is detected with a 250 ms timeout", TIMES(250, 5000),
	  COMMANDS(0, 9000, 3, 1), BLACKHOLE(4321), DIES(4560, 4590), COST(300, 2) },
	{ "a black hole during slow I/O is detected", TIMES(1000, 5000), COMMANDS(0, 9000, 40, 30),
	  BLACKHOLE(4321), DIES(5300, 5370), COST(100, 9) },
	{ "a black hole between commands is timed from the next command", TIMES(1000, 9000),
	  COMMANDS(0, 9000, 700, 2), BLACKHOLE(3600), DIES(5200, 5220), COST(100, 9) },
	{ "a black hole after an acknowledged command is detected", TIMES(1000, 5000),
	  COMMANDS(2000, 2001, 1, 500), BLACKHOLE(2100), DIES(3000, 3110), COST(60, 3) },
	{ "a black hole after an acknowledged command is detected after a long idle period",
	  TIMES(1000, 9000), COMMANDS(7003, 7004, 1, 500), BLACKHOLE(7100), DIES(8000, 8110),
	  COST(60, 3) },
	{ "a black hole on an idle connection is detected by the ping", TIMES(1000, 5000),
	  COMMANDS(0, 10, 3, 1), BLACKHOLE(2000), DIES(6000, 6120), COST(60, 2) },
	{ "a slow disk is not a dead target", TIMES(1000, 5000), COMMANDS(0, 1, 1, 8000),
	  NO_BLACKHOLE, LIVES(10000), COST(200, 45) },
	{ "a hung target with a working TCP stack is detected", TIMES(1000, 5000),
	  COMMANDS(0, 9000, 3, 1), .blackhole_ms = NEVER, .target_hang_ms = 4000, DIES(9000, 10300),
	  COST(200, 4) },
	{ "a ping that is sent late does not fail the connection", TIMES(1000, 2000),
	  COMMANDS(0, 10, 3, 1), NO_BLACKHOLE, .ping_delay_ms = 3000, LIVES(20000), COST(300, 6) },
	{ "a daemon stall does not fail a healthy connection", TIMES(250, 5000),
	  COMMANDS(0, 9000, 3, 1), NO_BLACKHOLE, .stall_from_ms = 3000, .stall_until_ms = 4000,
	  LIVES(10000), COST(450, 6) },
	{ "a daemon stall does not hide a black hole", TIMES(250, 5000), COMMANDS(0, 9000, 3, 1),
	  BLACKHOLE(3500), .stall_from_ms = 3000, .stall_until_ms = 4000, DIES(4000, 4260),
	  COST(450, 6) },
};

static void check_scenario(void **state)
{
	static struct conn conn;
	uint64_t dead_ms;

	conn = (struct conn){
		.scenario = *state,
		.unacked_ms = NEVER,
		.ping_due_ms = NEVER - 1,
		.ping_response_ms = NEVER,
	};
	dead_ms = run_scenario(&conn);
	if (conn.scenario->dead_from_ms == NEVER) {
		assert_true(dead_ms == NEVER);
	} else {
		assert_true(dead_ms >= conn.scenario->dead_from_ms);
		assert_true(dead_ms <= conn.scenario->dead_until_ms);
	}
	assert_true(conn.checks <= conn.scenario->checks_max);
	assert_true(conn.pings <= conn.scenario->pings_max);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(scenarios)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(scenarios); i++) {
		tests[i].name = scenarios[i].name;
		tests[i].test_func = check_scenario;
		tests[i].initial_state = (void *)&scenarios[i];
	}
	return cmocka_run_group_tests_name("netlink watch", tests, NULL, NULL);
}
