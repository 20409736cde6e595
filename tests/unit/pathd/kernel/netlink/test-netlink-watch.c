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
/* TCP shows only the last of the commands that a hung target has acknowledged between two samples. */
#define SAMPLE_MS 250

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
	bool last_path;
	bool no_kernel_pings;
	bool slow_command;         /* a command was interrupted before */
	bool few_retries;          /* the I/O of a disk without a map was interrupted before */
	bool slow_drain;           /* a drop would hold the I/O */
	bool loses_carrier;        /* at the start of the black hole */
	bool without_socket;       /* only StatSN shows the responses */
	bool target_pings;         /* the target's own pings pass the black hole */
	uint64_t recovery_ms;      /* end of the black hole; 0: never */
	uint64_t reset_ms;         /* the target resets the connection; 0: never */
	uint64_t unreachable_ms;   /* expected within 30 ms; 0: never */
	uint64_t window_closed_ms; /* from this time, the window is zero; 0: never */
	uint64_t upload_until_ms;  /* a large write is acknowledged slowly until then */
	uint64_t end_ms;           /* end of the simulation */
	uint64_t dead_from_ms, dead_until_ms; /* expected detection; both NEVER: stays up */
	uint64_t checks_max, pings_max;
};

/** The simulated connection. */
struct conn {
	const struct scenario *scenario;
	uint64_t now_ms; /* since the start */
	struct tcp_status sample;
	struct tcp_status substitute; /* for a connection without a socket */
	uint64_t last_ack_ms, last_rx_ms, sent_ms;
	uint64_t unacked_ms;      /* when the oldest unacknowledged byte was sent, or NEVER */
	uint64_t responses[4096]; /* due times of the responses */
	size_t response_first, response_count;
	uint64_t ping_due_ms, ping_response_ms;
	uint64_t checks, pings, nop_outs, command_queries;
	uint64_t unresponsive_ms; /* when it first became unresponsive; 0: never */
	uint64_t unreachable_ms;  /* likewise */
	struct connection_watch watch;
};

static bool stalled(const struct conn *conn)
{
	return conn->now_ms >= conn->scenario->stall_from_ms &&
	       conn->now_ms < conn->scenario->stall_until_ms;
}

static bool drops_packets(const struct conn *conn)
{
	const struct scenario *scenario = conn->scenario;

	return (conn->now_ms >= scenario->blackhole_ms &&
		conn->now_ms < (scenario->recovery_ms ?: NEVER)) ||
	       stalled(conn);
}

static bool window_closed(const struct conn *conn)
{
	return conn->scenario->window_closed_ms != 0 &&
	       conn->now_ms >= conn->scenario->window_closed_ms;
}

static void send_bytes(struct conn *conn)
{
	conn->sent_ms = conn->now_ms;
	if (drops_packets(conn) || window_closed(conn)) {
		if (conn->unacked_ms == NEVER)
			conn->unacked_ms = conn->now_ms;
		return;
	}
	conn->sample.send.acknowledged_bytes += 48;
	conn->last_ack_ms = conn->now_ms;
}

static void pass_millisecond(struct conn *conn)
{
	const struct scenario *scenario = conn->scenario;
	const uint64_t at = conn->now_ms;

	/* After a local stall, the network delivers the pending data. */
	if (conn->unacked_ms != NEVER && !drops_packets(conn) && !window_closed(conn)) {
		conn->unacked_ms = NEVER;
		conn->sample.send.acknowledged_bytes += 48;
		conn->last_ack_ms = at;
	}
	if (conn->unacked_ms != NEVER)
		conn->sample.send.busy_us += 1000;
	if (at < scenario->upload_until_ms) {
		conn->sample.send.acknowledged_bytes += 100;
		conn->sample.send.busy_us += 1000;
		conn->last_ack_ms = conn->sent_ms = at;
	}
	/* Retransmissions overwrite the time of the first transmission. */
	if (conn->unacked_ms != NEVER && (at - conn->unacked_ms) % 200 == 199)
		conn->sent_ms = at;
	if (at >= scenario->io_from_ms && at < scenario->io_until_ms &&
	    (at - scenario->io_from_ms) % scenario->io_every_ms == 0) {
		send_bytes(conn);
		conn->responses[conn->response_count++ % ARRAY_SIZE(conn->responses)] =
			at + scenario->response_ms;
	}
	if (at == conn->ping_due_ms ||
	    (!scenario->no_kernel_pings && at == conn->last_rx_ms + scenario->nop_interval_ms)) {
		conn->nop_outs++;
		send_bytes(conn);
		conn->ping_response_ms = at + 1;
	}
	while (conn->response_first < conn->response_count && !drops_packets(conn) &&
	       at < scenario->target_hang_ms &&
	       conn->responses[conn->response_first % ARRAY_SIZE(conn->responses)] <= at) {
		conn->response_first++;
		conn->sample.received_bytes += 4096;
		conn->last_rx_ms = conn->last_ack_ms = at;
	}
	if (at >= conn->ping_response_ms && !drops_packets(conn) && at < scenario->target_hang_ms) {
		conn->ping_response_ms = NEVER;
		conn->sample.received_bytes += 48;
		conn->last_rx_ms = conn->last_ack_ms = at;
	}
	if (scenario->target_pings && at % 2000 == 0) {
		conn->sample.received_bytes += 48;
		conn->last_rx_ms = at;
	}
	conn->now_ms++;
}

static const struct tcp_status *sample(struct conn *conn)
{
	conn->sample.received_ms_ago = (uint32_t)(conn->now_ms - conn->last_rx_ms);
	conn->sample.sent_ms_ago = (uint32_t)(conn->now_ms - conn->sent_ms);
	conn->sample.send.ack_ms_ago = (uint32_t)(conn->now_ms - conn->last_ack_ms);
	conn->sample.send.sending = conn->unacked_ms != NEVER ||
				    conn->now_ms < conn->scenario->upload_until_ms;
	conn->sample.send.window_closed = window_closed(conn) && !drops_packets(conn);
	if (!conn->scenario->without_socket)
		return &conn->sample;
	conn->substitute = watch_status_without_tcp(&conn->watch,
						    (uint32_t)conn->sample.received_bytes,
						    conn->response_first < conn->response_count);
	return &conn->substitute;
}

static bool has_commands(void *owner)
{
	struct conn *conn = owner;

	conn->command_queries++;
	return conn->response_first < conn->response_count;
}

static struct iscsi_liveness_usage get_usage(void *owner, uint64_t since_ms)
{
	const struct conn *conn = owner;

	return (struct iscsi_liveness_usage){
		.has_other_path = !conn->scenario->last_path,
		.has_slow_command = conn->scenario->slow_command,
		.has_slow_drain = conn->scenario->slow_drain,
		.has_few_retries = conn->scenario->few_retries,
	};
}

static const struct watch_queries queries = { .has_commands = has_commands, .usage = get_usage };

/* Runs the scenario. Returns when the connection was declared dead, or NEVER. */
static uint64_t run_scenario(struct conn *conn)
{
	const struct scenario *scenario = conn->scenario;
	const struct plane_session_timers timers = {
		.path_timeout_ms = scenario->path_timeout_ms,
		.nop_timeout_ms = 10000,
		.nop_interval_ms = scenario->nop_interval_ms,
		.command_timeout_ms = 30000,
	};
	struct connection_watch *watch = &conn->watch;
	struct fault fault;
	uint64_t next_ms = BEGIN_MS;

	watch_start(watch, &timers, sample(conn), BEGIN_MS);
	while (conn->now_ms < scenario->end_ms) {
		bool loses_carrier;

		pass_millisecond(conn);
		loses_carrier = scenario->loses_carrier && conn->now_ms == scenario->blackhole_ms;
		if (conn->now_ms == scenario->reset_ms)
			return conn->now_ms;
		if (conn->now_ms == conn->ping_due_ms + 1)
			watch_pinged(watch, BEGIN_MS + conn->now_ms, true);
		if ((BEGIN_MS + conn->now_ms < next_ms && !loses_carrier) || stalled(conn))
			continue;
		conn->checks++;
		watch_add_sample(watch, sample(conn), BEGIN_MS + conn->now_ms);
		if (loses_carrier)
			watch_lose_carrier(watch);
		switch (watch_next_action(watch, &queries, conn, &next_ms, &fault)) {
		case WATCH_ALIVE:
			break;
		case WATCH_PING:
			conn->pings++;
			conn->ping_due_ms = conn->now_ms + MAX_OF(scenario->ping_delay_ms, 1U);
			break;
		case WATCH_DEAD:
			return conn->now_ms;
		}
		if (watch->unresponsive && conn->unresponsive_ms == 0)
			conn->unresponsive_ms = conn->now_ms;
		if (watch->unreachable && conn->unreachable_ms == 0)
			conn->unreachable_ms = conn->now_ms;
		if (conn->unreachable_ms != 0 && drops_packets(conn))
			assert_true(watch->unreachable);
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
#define HANG(at_ms) .blackhole_ms = NEVER, .target_hang_ms = (at_ms)
#define NO_BLACKHOLE BLACKHOLE(NEVER)
#define LIVES(until_ms) .end_ms = (until_ms), .dead_from_ms = NEVER, .dead_until_ms = NEVER
#define DIES(from_ms, until_ms) \
	.end_ms = 60000, .dead_from_ms = (from_ms), .dead_until_ms = (until_ms)
#define BUSY_UNTIL_FAULT TIMES(1000, 5000), COMMANDS(0, 9000, 3, 1), BLACKHOLE(4321)
#define COST(checks, pings) .checks_max = (checks), .pings_max = (pings)

static const struct scenario scenarios[] = {
	{ "a busy connection stays up", TIMES(1000, 5000), COMMANDS(0, 9000, 3, 1), NO_BLACKHOLE,
	  LIVES(10000), COST(42, 0) },
	{ "an idle connection stays up with few polls", TIMES(1000, 5000), COMMANDS(0, 10, 3, 1),
	  NO_BLACKHOLE, LIVES(60000), COST(90, 0) },
	{ "an idle connection stays up with a 250 ms timeout", TIMES(250, 5000),
	  COMMANDS(0, 10, 3, 1), NO_BLACKHOLE, LIVES(60000), COST(350, 0) },
	{ "a black hole during I/O is detected", TIMES(1000, 5000), COMMANDS(0, 9000, 3, 1),
	  BLACKHOLE(4321), DIES(5300, 5330), COST(100, 2) },
	{ "a black hole during I/O is detected with a 250 ms timeout", TIMES(250, 5000),
	  COMMANDS(0, 9000, 3, 1), BLACKHOLE(4321), DIES(4560, 4590), COST(300, 2) },
	{ "a black hole during slow I/O is detected", TIMES(1000, 5000), COMMANDS(0, 9000, 40, 30),
	  BLACKHOLE(4321), DIES(5300, 5370), COST(100, 9) },
	{ "a black hole between commands is timed from the next command", TIMES(1000, 9000),
	  COMMANDS(0, 9000, 700, 2), BLACKHOLE(3600), DIES(5200, 5220), COST(100, 9) },
	{ "a black hole after an acknowledged command is detected", TIMES(1000, 5000),
	  COMMANDS(2000, 2001, 1, 500), BLACKHOLE(2100), DIES(3250, 3800), COST(60, 3) },
	{ "a black hole after an acknowledged command is detected after a long idle period",
	  TIMES(1000, 9000), COMMANDS(7003, 7004, 1, 500), BLACKHOLE(7100), DIES(8250, 8800),
	  COST(60, 3) },
	{ "a black hole on an idle connection is detected by the ping", TIMES(1000, 5000),
	  COMMANDS(0, 10, 3, 1), BLACKHOLE(2000), DIES(6000, 6120), COST(60, 2) },
	{ "pathd pings an idle connection if the kernel does not", TIMES(1000, 5000),
	  COMMANDS(0, 10, 3, 1), BLACKHOLE(2000), .no_kernel_pings = true, DIES(6700, 7500),
	  COST(60, 1) },
	{ "an idle hung target is timed from the kernel's ping", TIMES(1000, 5000),
	  COMMANDS(0, 10, 3, 1), HANG(2000), DIES(15000, 15030), COST(120, 1) },
	{ "a slow disk is not a dead target", TIMES(1000, 5000), COMMANDS(0, 1, 1, 8000),
	  NO_BLACKHOLE, LIVES(10000), COST(200, 45) },
	{ "a black hole on the last path is detected after nop-timeout", TIMES(1000, 5000),
	  COMMANDS(0, 9000, 3, 1), BLACKHOLE(4321), .last_path = true, DIES(14300, 14330),
	  COST(200, 2) },
	{ "a black hole is detected after path-timeout despite a slow command", TIMES(1000, 5000),
	  COMMANDS(0, 9000, 3, 1), BLACKHOLE(4321), .slow_command = true, DIES(5300, 5330),
	  COST(100, 2) },
	{ "a hung target that acknowledges commands is dropped after nop-timeout",
	  TIMES(1000, 5000), COMMANDS(0, 60000, 30, 1), HANG(4000), DIES(13990, 14000 + SAMPLE_MS),
	  COST(200, 2) },
	{ "a hung target on the last path gets command-timeout", TIMES(1000, 5000),
	  COMMANDS(0, 9000, 30, 1), HANG(4000), .last_path = true, DIES(33990, 34000 + SAMPLE_MS),
	  COST(400, 2) },
	{ "a command that was interrupted before gets command-timeout", TIMES(1000, 5000),
	  COMMANDS(0, 9000, 30, 1), HANG(4000), .slow_command = true,
	  DIES(33990, 34000 + SAMPLE_MS), COST(400, 2) },
	{ "a black hole gets command-timeout if the I/O has few retries", TIMES(1000, 5000),
	  COMMANDS(0, 9000, 3, 1), BLACKHOLE(4321), .few_retries = true, DIES(34300, 34330),
	  COST(400, 2) },
	{ "a hung target gets command-timeout if the I/O has few retries", TIMES(1000, 5000),
	  COMMANDS(0, 9000, 30, 1), HANG(4000), .few_retries = true, DIES(33990, 34000 + SAMPLE_MS),
	  COST(400, 2) },
	{ "a zero window with acknowledged probes is working TCP", TIMES(1000, 5000),
	  COMMANDS(0, 9000, 30, 1), HANG(4000), .window_closed_ms = 4000, DIES(13990, 14130),
	  COST(200, 2) },
	{ "a black hole during a zero window is detected after path-timeout", TIMES(1000, 5000),
	  COMMANDS(0, 9000, 30, 1), .blackhole_ms = 7000, .target_hang_ms = 4000,
	  .window_closed_ms = 4000, DIES(7900, 8100), COST(200, 2) },
	{ "acknowledged bytes of a pending write are progress", TIMES(1000, 5000),
	  COMMANDS(0, 1, 1, 1), HANG(0), .upload_until_ms = 20000, DIES(29900, 30000),
	  COST(400, 2) },
	{ "a ping that is sent late does not fail the connection", TIMES(1000, 2000),
	  COMMANDS(0, 10, 3, 1), NO_BLACKHOLE, .no_kernel_pings = true, .ping_delay_ms = 3000,
	  LIVES(20000), COST(300, 6) },
	{ "a daemon stall does not fail a healthy connection", TIMES(250, 5000),
	  COMMANDS(0, 9000, 3, 1), NO_BLACKHOLE, .stall_from_ms = 3000, .stall_until_ms = 4000,
	  LIVES(10000), COST(450, 6) },
	{ "a daemon stall does not hide a black hole", TIMES(250, 5000), COMMANDS(0, 9000, 3, 1),
	  BLACKHOLE(3500), .stall_from_ms = 3000, .stall_until_ms = 4000, DIES(4000, 4260),
	  COST(450, 6) },
	{ "a black hole is kept until nop-timeout if a drop would hold the I/O", BUSY_UNTIL_FAULT,
	  .slow_drain = true, .unreachable_ms = 5300, DIES(14300, 14330), COST(200, 2) },
	{ "such a connection survives a brief black hole", BUSY_UNTIL_FAULT, .slow_drain = true,
	  .recovery_ms = 7000, .unreachable_ms = 5300, LIVES(20000), COST(200, 2) },
	{ "such a connection fails silently even if it is reset", BUSY_UNTIL_FAULT,
	  .slow_drain = true, .reset_ms = 7000, .unreachable_ms = 5300, DIES(7000, 7000),
	  COST(200, 2) },
	{ "pings of the target do not make a connection reachable", BUSY_UNTIL_FAULT,
	  .slow_drain = true, .target_pings = true, .unreachable_ms = 5300, .reset_ms = 9000,
	  DIES(9000, 9000), COST(200, 4) },
	{ "a hung target is not unreachable", TIMES(1000, 5000), COMMANDS(0, 60000, 30, 1),
	  HANG(4000), .slow_drain = true, DIES(13990, 14000 + SAMPLE_MS), COST(200, 2) },
	{ "a lost carrier drops a connection whose I/O can move", BUSY_UNTIL_FAULT,
	  .loses_carrier = true, DIES(4321, 4321), COST(100, 2) },
	{ "a lost carrier is kept until nop-timeout if a drop would hold the I/O", BUSY_UNTIL_FAULT,
	  .loses_carrier = true, .slow_drain = true, .unreachable_ms = 4321, DIES(14321, 14330),
	  COST(200, 2) },
	{ "such a connection survives a flap", BUSY_UNTIL_FAULT, .loses_carrier = true,
	  .slow_drain = true, .recovery_ms = 4800, .unreachable_ms = 4321, LIVES(20000),
	  COST(200, 2) },
	{ "a reset after a flap is a silent failure", BUSY_UNTIL_FAULT, .loses_carrier = true,
	  .slow_drain = true, .reset_ms = 4800, .unreachable_ms = 4321, DIES(4800, 4800),
	  COST(200, 2) },
	{ "the wait after a lost carrier omits an earlier silence", TIMES(1000, 5000),
	  COMMANDS(0, 9000, 30, 1), .target_hang_ms = 4000, .blackhole_ms = 9000,
	  .loses_carrier = true, .slow_drain = true, .unreachable_ms = 9000, DIES(19000, 19030),
	  COST(200, 2) },
	{ "the last path survives a flap", BUSY_UNTIL_FAULT, .loses_carrier = true,
	  .last_path = true, .recovery_ms = 4800, LIVES(20000), COST(200, 2) },
	{ "an idle last path without a carrier is dropped after nop-timeout", TIMES(1000, 5000),
	  COMMANDS(0, 10, 3, 1), BLACKHOLE(2000), .loses_carrier = true, .last_path = true,
	  DIES(12000, 12030), COST(200, 2) },
	{ "a last path without a socket and a carrier is dropped after nop-timeout",
	  BUSY_UNTIL_FAULT, .loses_carrier = true, .last_path = true, .without_socket = true,
	  DIES(14321, 14321 + SAMPLE_MS), COST(200, 2) },
	{ "a last path without a socket survives a flap", BUSY_UNTIL_FAULT, .loses_carrier = true,
	  .last_path = true, .without_socket = true, .recovery_ms = 4800, LIVES(20000),
	  COST(200, 2) },
};

/* The write drain counts its wait from the start of the silence, which must not seem earlier. */
static void check_loss(struct conn *conn)
{
	const struct scenario *scenario = conn->scenario;
	const uint64_t tolerance_ms = scenario->loses_carrier ? 0 : 3; /* the last response */
	enum plane_down reason = PLANE_DOWN_RESET;
	struct fault fault = { .code = -ECONNRESET };
	uint64_t silence_began_ms;

	watch_explain_loss(&conn->watch, BEGIN_MS + conn->now_ms, &reason, &fault);
	assert_int_equal(plane_down_is_silent(reason, &fault),
			 scenario->loses_carrier || scenario->unreachable_ms != 0);
	assert_int_equal(fault.code == -ENETDOWN, scenario->loses_carrier);
	if (!plane_down_is_silent(reason, &fault) || scenario->target_pings)
		return;
	silence_began_ms = conn->now_ms - conn->watch.liveness.dead_after_ms;
	assert_in_range(silence_began_ms, scenario->blackhole_ms - tolerance_ms,
			scenario->blackhole_ms + 30);
}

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
		assert_false(conn.watch.unresponsive || conn.watch.unreachable);
		if (conn.scenario->recovery_ms == 0)
			assert_int_equal(conn.unresponsive_ms, conn.scenario->stall_until_ms);
	} else {
		assert_in_range(dead_ms, conn.scenario->dead_from_ms, conn.scenario->dead_until_ms);
		check_loss(&conn);
	}
	assert_in_range(conn.unreachable_ms, conn.scenario->unreachable_ms,
			conn.scenario->unreachable_ms + 30);
	if (conn.scenario->target_hang_ms == 4000)
		assert_in_range(conn.unresponsive_ms, 4990, 5000 + SAMPLE_MS);
	assert_in_range(conn.checks, 0, conn.scenario->checks_max);
	assert_in_range(conn.pings, 0, conn.scenario->pings_max);
	/* A connection without traffic needs no further query for outstanding commands. */
	assert_in_range(conn.command_queries, 0, 1 + conn.nop_outs + conn.response_count);
}

static uint64_t next_sample_of_idle_connection(uint64_t start_ms, uint64_t now_ms)
{
	const struct plane_session_timers timers = { .path_timeout_ms = 1000,
						     .nop_interval_ms = 5000 };
	static struct conn conn;
	struct connection_watch watch;
	struct fault fault;
	uint64_t next_ms;

	watch_start(&watch, &timers, &conn.sample, start_ms);
	watch_add_sample(&watch, &conn.sample, now_ms);
	assert_int_equal(watch_next_action(&watch, &queries, &conn, &next_ms, &fault), WATCH_ALIVE);
	return next_ms;
}

static void idle_connections_are_sampled_together(void **state)
{
	assert_int_equal(next_sample_of_idle_connection(BEGIN_MS, BEGIN_MS + 610),
			 next_sample_of_idle_connection(BEGIN_MS + 123, BEGIN_MS + 987));
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(scenarios) + 1] = {
		[ARRAY_SIZE(scenarios)] = cmocka_unit_test(idle_connections_are_sampled_together),
	};

	for (size_t i = 0; i < ARRAY_SIZE(scenarios); i++) {
		tests[i].name = scenarios[i].name;
		tests[i].test_func = check_scenario;
		tests[i].initial_state = (void *)&scenarios[i];
	}
	return cmocka_run_group_tests_name("netlink watch", tests, NULL, NULL);
}
