/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests when the no-path policy fails an I/O in the engine, in virtual time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>

#include "engine/io.h"
#include "engine/link.h"
#include "engine/map.h"

#define TIMEOUT_MS 10000

struct request {
	struct io io;
	int error;
};

static struct worker worker;
static struct link *links[2];
static struct mailbox outbox;
static struct engine_map map;
static struct path_counters counters;
/* It has no link, so the tests decide when the map has a usable path. */
static struct engine_path path;

static void pass(uint64_t ms)
{
	while (ms-- > 0) {
		worker.clock.now_ns = ++worker.clock.now_ms * NS_PER_MS;
		timers_run(&worker.timers, worker.clock.now_ns, &worker);
	}
}

static int set_up(void **state)
{
	worker = (struct worker){ .outbox = &outbox,
				  .links = links,
				  .stall_timer.fire = stall_on_timer };
	links[1] = NULL;
	list_init(&worker.maps);
	list_init(&worker.fresh);
	list_init(&worker.retries);
	list_init(&worker.delayed);
	list_init(&worker.waiting_maps);
	map = (struct engine_map){
		.spec = { .no_path = PLANE_NO_PATH_TIMEOUT, .no_path_timeout_ms = TIMEOUT_MS },
	};
	list_init(&map.paths);
	list_init(&map.ordered);
	list_init(&map.undrained);
	list_init(&map.waiting);
	list_init(&map.waiting_node);
	path = (struct engine_path){
		.config = { .session_id = 1, .nexus = 1 },
		.counters = &counters,
		.listed = true,
		.failed = true,
	};
	list_append(&map.paths, &path.node);
	pass(1000);
	return mailbox_open(&outbox) < 0 || timers_reserve(&worker.timers, 4) < 0;
}

static int tear_down(void **state)
{
	order_clear(&map);
	mailbox_close(&outbox);
	timers_close(&worker.timers);
	return 0;
}

static void on_done(struct worker *of, struct io *io, int error)
{
	container_of(io, struct request, io)->error = error;
}

static void submit(struct request *request, enum io_kind kind)
{
	*request = (struct request){ .io = { .spec = { .kind = kind, .blocks = 8 },
					     .done = on_done } };
	io_start(&worker, &map, &request->io);
}

/* Simulates an attempt that loses its connection after @ms. */
static void fail_attempt(struct request *request, uint64_t ms)
{
	struct io *io = &request->io;

	if (io->state == IO_WAITING)
		deadline_update(&worker, io);
	list_remove(&io->node);
	path_hold(io, &path);
	io->state = IO_SENT;
	pass(ms);
	io_on_lost(&worker, io, true);
	io_run_fresh(&worker);
}

static void outage(uint64_t ms)
{
	map_on_no_path(&worker, &map);
	pass(ms);
	map_on_usable_path(&worker, &map, true);
}

static void expect_failure_after(const struct request *request, uint64_t ms)
{
	map_on_no_path(&worker, &map);
	pass(ms - 1);
	assert_int_equal(request->error, 0);
	pass(1);
	assert_int_equal(request->error, EIO);
}

static void slow_first_attempt_leaves_whole_timeout(void **state)
{
	struct request read;

	submit(&read, IO_READ);
	fail_attempt(&read, 3 * TIMEOUT_MS);
	expect_failure_after(&read, TIMEOUT_MS);
	assert_true(map.no_path.expired);
}

static void timeout_is_reported_as_error_only_on_live_session(void **state)
{
	struct link link = { .state = LINK_OPEN, .nexus = 1 };
	struct request read;

	submit(&read, IO_READ);
	fail_attempt(&read, 10);
	expect_failure_after(&read, TIMEOUT_MS);
	assert_int_equal(map.stall.error, 0);

	map_on_usable_path(&worker, &map, true);
	submit(&read, IO_READ);
	fail_attempt(&read, 10);
	links[1] = &link;
	expect_failure_after(&read, TIMEOUT_MS);
	assert_true(map.no_path.expired);
	assert_int_equal(map.stall.error, EIO);
	assert_int_equal(map.stall.error_until_ms - worker.clock.now_ms, PLANE_ERROR_MS);
}

static void returning_path_does_not_restart_timeout(void **state)
{
	struct request read, later;

	submit(&read, IO_READ);
	fail_attempt(&read, 10);
	outage(3000);
	fail_attempt(&read, 2000);
	submit(&later, IO_READ);
	io_run_fresh(&worker);
	expect_failure_after(&read, TIMEOUT_MS - 5000);
	assert_int_equal(later.error, 0);
	expect_failure_after(&later, 5000);
}

static void held_write_fails_although_logins_succeed(void **state)
{
	struct request write;

	submit(&write, IO_WRITE);
	fail_attempt(&write, 10);
	assert_int_equal(write.io.state, IO_HELD);
	outage(4000);
	outage(4000);
	expect_failure_after(&write, TIMEOUT_MS - 8000);
	assert_false(list_empty(&map.undrained));
}

static void write_drain_with_usable_path_does_not_count(void **state)
{
	struct request write;

	submit(&write, IO_WRITE);
	fail_attempt(&write, 10);
	pass(3 * TIMEOUT_MS);
	expect_failure_after(&write, TIMEOUT_MS);
}

static void write_drain_with_unresponsive_path_counts(void **state)
{
	struct request write;

	submit(&write, IO_WRITE);
	fail_attempt(&write, 10);
	map_on_usable_path(&worker, &map, false);
	pass(3000);
	map_on_usable_path(&worker, &map, true);
	pass(TIMEOUT_MS);
	map_on_usable_path(&worker, &map, false);
	pass(4000);
	expect_failure_after(&write, TIMEOUT_MS - 7000);
}

static void write_drain_counts_after_failures_on_all_paths(void **state)
{
	struct request write;

	submit(&write, IO_WRITE);
	fail_attempt(&write, 10);
	order_drained(&worker, &map, 1, 1, NULL);
	fail_attempt(&write, 1000);
	pass(6000);
	expect_failure_after(&write, TIMEOUT_MS - 7000);
}

static void first_attempt_on_each_path_leaves_whole_timeout(void **state)
{
	struct engine_path second = { 0 };
	struct request read;

	list_append(&map.paths, &second.node);
	submit(&read, IO_READ);
	fail_attempt(&read, 10);
	fail_attempt(&read, TIMEOUT_MS / 2);
	expect_failure_after(&read, TIMEOUT_MS);
}

static void attempt_without_a_working_path_counts(void **state)
{
	struct engine_path second = { 0 };
	struct request read;

	list_append(&map.paths, &second.node);
	submit(&read, IO_READ);
	fail_attempt(&read, 10);
	map_on_usable_path(&worker, &map, false);
	fail_attempt(&read, 4000);
	expect_failure_after(&read, TIMEOUT_MS - 4000);
}

static void attempts_on_untested_path_do_not_count_while_another_works(void **state)
{
	struct request read;

	path.config.untested = true;
	submit(&read, IO_READ);
	for (unsigned int i = 0; i < 3; i++)
		fail_attempt(&read, TIMEOUT_MS);
	expect_failure_after(&read, TIMEOUT_MS);
}

static void marginal_path_is_tried_after_the_timeout(void **state)
{
	struct request read;

	map.spec.has_reserve = true;
	submit(&read, IO_READ);
	fail_attempt(&read, 10);
	fail_attempt(&read, TIMEOUT_MS);
	assert_int_equal(read.error, 0);
	fail_attempt(&read, 10);
	assert_int_equal(read.error, EIO);
}

static void failures_on_untested_path_leave_the_retries_on_a_tested_one(void **state)
{
	struct request read;

	map.spec.has_reserve = true;
	path.config.untested = true;
	submit(&read, IO_READ);
	map_on_usable_path(&worker, &map, false);
	for (unsigned int i = 0; i < 3; i++) {
		fail_attempt(&read, TIMEOUT_MS);
		assert_int_equal(read.error, 0);
	}
	path.config.untested = false;
	fail_attempt(&read, 10);
	assert_int_equal(read.error, 0);
	fail_attempt(&read, 10);
	assert_int_equal(read.error, EIO);
}

static void untested_path_that_completes_io_is_tried_once_after_the_timeout(void **state)
{
	struct path_counters other_counters = { 0 };
	struct engine_path other = { .config.untested = true, .counters = &other_counters };
	struct io io = { .map = &map, .path = &path, .attempts.path_failures = 3 };

	list_append(&map.paths, &other.node);
	map.choice.paths[map.choice.count++] = &other;
	io.deadline = (struct io_deadline){ .running = true, .spent_ms = TIMEOUT_MS };
	deadline_on_path_failure(&worker, &io);
	assert_true(deadline_forbids_retry(&io));
	other_counters.reads++;
	assert_false(deadline_forbids_retry(&io));
	deadline_on_path_failure(&worker, &io);
	assert_true(deadline_forbids_retry(&io));
}

static void held_io_shares_the_deadline_of_the_overlapping_write(void **state)
{
	struct request write, read;

	submit(&write, IO_WRITE);
	fail_attempt(&write, 10);
	submit(&read, IO_READ);
	io_run_fresh(&worker);
	assert_int_equal(read.io.state, IO_HELD);
	order_drained(&worker, &map, 1, 1, NULL);
	fail_attempt(&write, TIMEOUT_MS);
	order_drained(&worker, &map, 1, 1, NULL);
	io_run_fresh(&worker);
	assert_int_equal(write.error, EIO);
	assert_int_equal(read.error, 0);
	fail_attempt(&read, 10);
	assert_int_equal(read.error, EIO);
}

static void io_fails_at_timeout_if_a_path_is_always_usable(void **state)
{
	struct request read;

	submit(&read, IO_READ);
	for (unsigned int i = 0; i < TIMEOUT_MS / 10; i++) {
		fail_attempt(&read, 10);
		assert_int_equal(read.error, 0);
	}
	fail_attempt(&read, 10);
	assert_int_equal(read.error, EIO);
}

static void recovered_path_is_tried_after_the_timeout(void **state)
{
	struct engine_path recovered = { .counters = &counters, .listed = true };
	struct request first, read;

	submit(&first, IO_READ); /* only the first waiting I/O needs the links of the paths */
	io_run_fresh(&worker);
	list_append(&map.paths, &recovered.node);
	path.listed = false;
	map.choice.paths[0] = &recovered;
	map.choice.count = 1;
	map.quiesced = true; /* so that the engine does not send the read */
	submit(&read, IO_READ);
	for (unsigned int i = 0; i < 10; i++)
		fail_attempt(&read, 10);
	for (unsigned int i = 0; i < 2; i++) {
		fail_attempt(&read, TIMEOUT_MS);
		assert_int_equal(read.error, 0);
	}
	recovered.config.untested = true;
	assert_true(deadline_forbids_retry(&read.io));
	recovered.config.untested = false;
	fail_attempt(&read, 10);
	assert_int_equal(read.error, EIO);
}

static void io_fails_at_timeout_if_other_io_always_fails_its_path(void **state)
{
	struct request read;
	struct io *io = &read.io;

	submit(&read, IO_READ);
	for (unsigned int i = 0; i <= TIMEOUT_MS / 1000; i++) {
		assert_int_equal(read.error, 0);
		list_remove(&io->node);
		path_hold(io, &path);
		io->state = IO_DELAYED;
		list_append(&worker.delayed, &io->node);
		pass(1000);
		io_on_delay_timer(&worker, &worker.delay_timer);
		io_run_fresh(&worker);
		if (io->state == IO_WAITING)
			deadline_update(&worker, io);
	}
	assert_int_equal(read.error, EIO);
}

static void io_never_fails_with_no_path_queue(void **state)
{
	struct request read;

	map.spec.no_path = PLANE_NO_PATH_QUEUE;
	submit(&read, IO_READ);
	for (unsigned int i = 0; i < 1000; i++) {
		fail_attempt(&read, 200);
		outage(100);
	}
	assert_int_equal(read.error, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(slow_first_attempt_leaves_whole_timeout),
		TEST(timeout_is_reported_as_error_only_on_live_session),
		TEST(returning_path_does_not_restart_timeout),
		TEST(held_write_fails_although_logins_succeed),
		TEST(write_drain_with_usable_path_does_not_count),
		TEST(write_drain_with_unresponsive_path_counts),
		TEST(write_drain_counts_after_failures_on_all_paths),
		TEST(first_attempt_on_each_path_leaves_whole_timeout),
		TEST(attempt_without_a_working_path_counts),
		TEST(attempts_on_untested_path_do_not_count_while_another_works),
		TEST(marginal_path_is_tried_after_the_timeout),
		TEST(failures_on_untested_path_leave_the_retries_on_a_tested_one),
		TEST(untested_path_that_completes_io_is_tried_once_after_the_timeout),
		TEST(held_io_shares_the_deadline_of_the_overlapping_write),
		TEST(io_fails_at_timeout_if_a_path_is_always_usable),
		TEST(recovered_path_is_tried_after_the_timeout),
		TEST(io_fails_at_timeout_if_other_io_always_fails_its_path),
		TEST(io_never_fails_with_no_path_queue),
	};

	return cmocka_run_group_tests_name("deadline", tests, NULL, NULL);
}
