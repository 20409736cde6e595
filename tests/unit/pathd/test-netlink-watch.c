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
struct course {
	const char *name;
	uint32_t path_timeout_ms;
	uint32_t nop_interval_ms;
	uint64_t io_from_ms, io_until_ms; /* commands are sent every io_every_ms */
	uint32_t io_every_ms;
	uint32_t answer_ms;   /* response delay of a command; its TCP ACK is immediate */
	uint64_t hole_ms;     /* from this time, the network drops all packets */
	uint64_t deaf_ms;     /* from this time, only TCP ACKs arrive, no responses */
	uint32_t ping_delay_ms; /* delay until the kernel sends a ping; 0 means 1 */
	uint64_t stall_from_ms, stall_until_ms; /* the local host and its network are frozen */
	uint64_t end_ms;      /* end of the simulation */
	uint64_t dead_from_ms, dead_until_ms; /* expected detection; both NEVER: stays up */
	uint64_t looks_max, pings_max;
};

/** The simulated connection. */
struct line {
	const struct course *course;
	uint64_t now_ms; /* since the start */
	struct watch_sample sample;
	uint64_t heard_ms, sent_ms;
	uint64_t unacked_ms; /* when the oldest unacknowledged byte was sent, or NEVER */
	uint64_t answers[4096]; /* due times of the responses */
	size_t answer_first, answer_count;
	uint64_t ping_due_ms, ping_answer_ms;
	uint64_t looks, pings;
};

static bool stalled(const struct line *line)
{
	return line->now_ms >= line->course->stall_from_ms &&
	       line->now_ms < line->course->stall_until_ms;
}

static bool black(const struct line *line)
{
	return line->now_ms >= line->course->hole_ms || stalled(line);
}

static void send_bytes(struct line *line)
{
	line->sent_ms = line->now_ms;
	if (black(line)) {
		if (line->unacked_ms == NEVER)
			line->unacked_ms = line->now_ms;
		return;
	}
	line->sample.acknowledged_bytes += 48;
	line->heard_ms = line->now_ms;
}

static void pass_millisecond(struct line *line)
{
	const struct course *course = line->course;
	const uint64_t at = line->now_ms;

	/* After a local stall, the network delivers the pending data. */
	if (line->unacked_ms != NEVER && !black(line)) {
		line->unacked_ms = NEVER;
		line->sample.acknowledged_bytes += 48;
		line->heard_ms = at;
	}
	if (line->unacked_ms != NEVER)
		line->sample.busy_us += 1000;
	/* Retransmissions overwrite the time of the first transmission. */
	if (line->unacked_ms != NEVER && (at - line->unacked_ms) % 200 == 199)
		line->sent_ms = at;
	if (at >= course->io_from_ms && at < course->io_until_ms &&
	    (at - course->io_from_ms) % course->io_every_ms == 0) {
		send_bytes(line);
		line->answers[line->answer_count++ % ARRAY_SIZE(line->answers)] =
			at + course->answer_ms;
	}
	if (at == line->ping_due_ms) {
		send_bytes(line);
		line->ping_answer_ms = at + 1;
	}
	while (line->answer_first < line->answer_count && !black(line) && at < course->deaf_ms &&
	       line->answers[line->answer_first % ARRAY_SIZE(line->answers)] <= at) {
		line->answer_first++;
		line->sample.received_bytes += 4096;
		line->heard_ms = at;
	}
	if (at >= line->ping_answer_ms && !black(line) && at < course->deaf_ms) {
		line->ping_answer_ms = NEVER;
		line->sample.received_bytes += 48;
		line->heard_ms = at;
	}
	line->now_ms++;
}

static const struct watch_sample *sample(struct line *line)
{
	line->sample.now_ms = BEGIN_MS + line->now_ms;
	line->sample.heard_ms_ago = (uint32_t)(line->now_ms - line->heard_ms);
	line->sample.sent_ms_ago = (uint32_t)(line->now_ms - line->sent_ms);
	line->sample.sending = line->unacked_ms != NEVER;
	return &line->sample;
}

/* Runs the scenario. Returns when the connection was declared dead, or NEVER. */
static uint64_t watch_line(struct line *line)
{
	const struct course *course = line->course;
	struct silence_watch watch;
	uint64_t next_ms = BEGIN_MS;

	watch_start(&watch, course->path_timeout_ms, course->nop_interval_ms, sample(line));
	while (line->now_ms < course->end_ms) {
		pass_millisecond(line);
		if (line->now_ms == line->ping_due_ms + 1)
			watch_pinged(&watch, BEGIN_MS + line->now_ms, true);
		if (BEGIN_MS + line->now_ms < next_ms || stalled(line))
			continue;
		line->looks++;
		watch_note(&watch, sample(line));
		switch (watch_judge(&watch, BEGIN_MS + line->now_ms,
				    line->answer_first < line->answer_count, &next_ms)) {
		case WATCH_WELL:
			break;
		case WATCH_PING:
			line->pings++;
			line->ping_due_ms = line->now_ms + MAX_OF(course->ping_delay_ms, 1U);
			break;
		case WATCH_DEAD:
			return line->now_ms;
		}
		assert_true(next_ms > BEGIN_MS + line->now_ms);
	}
	return NEVER;
}

#define TIMES(path_timeout_ms_, nop_interval_ms_) \
	.path_timeout_ms = (path_timeout_ms_), .nop_interval_ms = (nop_interval_ms_)
#define COMMANDS(from_ms, until_ms, every_ms, answer_ms_)                                \
	.io_from_ms = (from_ms), .io_until_ms = (until_ms), .io_every_ms = (every_ms),   \
	.answer_ms = (answer_ms_)
#define HOLE(at_ms) .hole_ms = (at_ms), .deaf_ms = NEVER
#define NO_HOLE HOLE(NEVER)
#define LIVES(until_ms) .end_ms = (until_ms), .dead_from_ms = NEVER, .dead_until_ms = NEVER
#define DIES(from_ms, until_ms) \
	.end_ms = 20000, .dead_from_ms = (from_ms), .dead_until_ms = (until_ms)
#define COST(looks, pings) .looks_max = (looks), .pings_max = (pings)

static const struct course courses[] = {
	{ "a busy connection lives", TIMES(1000, 5000), COMMANDS(0, 9000, 3, 1), NO_HOLE,
	  LIVES(10000), COST(120, 3) },
	{ "an idle one lives and costs little", TIMES(1000, 5000), COMMANDS(0, 10, 3, 1), NO_HOLE,
	  LIVES(60000), COST(130, 12) },
	{ "one of 250 ms as well", TIMES(250, 5000), COMMANDS(0, 10, 3, 1), NO_HOLE,
	  LIVES(60000), COST(400, 12) },
	{ "a hole under I/O", TIMES(1000, 5000), COMMANDS(0, 9000, 3, 1), HOLE(4321),
	  DIES(5300, 5330), COST(100, 2) },
	{ "a hole under I/O at 250 ms", TIMES(250, 5000), COMMANDS(0, 9000, 3, 1), HOLE(4321),
	  DIES(4560, 4590), COST(300, 2) },
	{ "a hole under slow I/O", TIMES(1000, 5000), COMMANDS(0, 9000, 40, 30), HOLE(4321),
	  DIES(5300, 5370), COST(100, 9) },
	{ "a hole between commands counts from the next", TIMES(1000, 9000),
	  COMMANDS(0, 9000, 700, 2), HOLE(3600), DIES(5200, 5220), COST(100, 9) },
	{ "a hole behind a command that was acknowledged", TIMES(1000, 5000),
	  COMMANDS(2000, 2001, 1, 500), HOLE(2100), DIES(3000, 3110), COST(60, 3) },
	{ "the same out of long idleness", TIMES(1000, 9000), COMMANDS(7003, 7004, 1, 500),
	  HOLE(7100), DIES(8000, 8110), COST(60, 3) },
	{ "a hole while idle is found by the ping", TIMES(1000, 5000), COMMANDS(0, 10, 3, 1),
	  HOLE(2000), DIES(6000, 6120), COST(60, 2) },
	{ "a slow disk is not a dead target", TIMES(1000, 5000), COMMANDS(0, 1, 1, 8000), NO_HOLE,
	  LIVES(10000), COST(200, 45) },
	{ "a target whose TCP lives but which does not", TIMES(1000, 5000),
	  COMMANDS(0, 9000, 3, 1), .hole_ms = NEVER, .deaf_ms = 4000, DIES(9000, 10300),
	  COST(200, 4) },
	{ "a ping that we are slow to send kills nobody", TIMES(1000, 2000),
	  COMMANDS(0, 10, 3, 1), NO_HOLE, .ping_delay_ms = 3000, LIVES(20000), COST(300, 6) },
	{ "that we stood still kills nobody", TIMES(250, 5000), COMMANDS(0, 9000, 3, 1), NO_HOLE,
	  .stall_from_ms = 3000, .stall_until_ms = 4000, LIVES(10000), COST(450, 6) },
	{ "it saves nobody either", TIMES(250, 5000), COMMANDS(0, 9000, 3, 1), HOLE(3500),
	  .stall_from_ms = 3000, .stall_until_ms = 4000, DIES(4000, 4260), COST(450, 6) },
};

static void check_course(void **state)
{
	static struct line line;
	uint64_t dead_ms;

	line = (struct line){
		.course = *state,
		.unacked_ms = NEVER,
		.ping_due_ms = NEVER - 1,
		.ping_answer_ms = NEVER,
	};
	dead_ms = watch_line(&line);
	if (line.course->dead_from_ms == NEVER) {
		assert_true(dead_ms == NEVER);
	} else {
		assert_true(dead_ms >= line.course->dead_from_ms);
		assert_true(dead_ms <= line.course->dead_until_ms);
	}
	assert_true(line.looks <= line.course->looks_max);
	assert_true(line.pings <= line.course->pings_max);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(courses)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(courses); i++) {
		tests[i].name = courses[i].name;
		tests[i].test_func = check_course;
		tests[i].initial_state = (void *)&courses[i];
	}
	return cmocka_run_group_tests_name("netlink watch", tests, NULL, NULL);
}
