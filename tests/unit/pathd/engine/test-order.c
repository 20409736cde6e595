/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests what happens to held unacknowledged writes when their write drain completes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>

#include "engine/io.h"
#include "engine/map.h"

static struct worker worker;
static struct engine_map map;

static int set_up(void **state)
{
	worker = (struct worker){ .clock.now_ms = 1000 };
	list_init(&worker.fresh);
	list_init(&worker.retries);
	list_init(&worker.waiting_maps);
	map = (struct engine_map){ 0 };
	list_init(&map.paths);
	list_init(&map.ordered);
	list_init(&map.undrained);
	list_init(&map.waiting);
	list_init(&map.waiting_node);
	return timers_reserve(&worker.timers, 1); /* for the report of a stalled or failed I/O */
}

static int tear_down(void **state)
{
	timers_close(&worker.timers);
	return 0;
}

static void on_done(struct worker *of, struct io *io, int error)
{
	*(int *)io->owner = error;
}

/*
 * With no-path = fail, a write that breaks every connection fails. The target may still execute its last
 * copy, so the error must wait for the drain.
 */
static void write_error_is_reported_only_after_drain(void **state)
{
	struct path_counters counters = { 0 };
	struct engine_path path = {
		.config = { .session_id = 1, .nexus = 1 },
		.counters = &counters,
		.listed = true,
		.failed = true,
	};
	int error = 0;
	struct io unacked = {
		.map = &map,
		.spec = { .kind = IO_WRITE, .blocks = 8 },
		.done = on_done,
		.owner = &error,
	};

	list_init(&unacked.node);
	list_append(&map.paths, &path.node);
	path_hold(&unacked, &path);
	for (unsigned int losses = 0; losses < 2; losses++) {
		list_remove(&unacked.node); /* simulate sending it */
		assert_true(io_on_lost(&worker, &unacked, true));
		io_run_fresh(&worker);
		assert_int_equal(unacked.state, IO_HELD);
		order_drained(&worker, &map, 1, 1, NULL);
		assert_int_equal(unacked.state, IO_FRESH);
		assert_int_equal(error, 0);
	}
	io_run_fresh(&worker);
	assert_int_equal(error, EIO);
	assert_true(list_empty(&map.ordered));
}

static const struct io_drain unacknowledged = {
	.pending = true, .session_id = 1, .nexus = 2, .lun = 5
};

/* Submits @io, which stores its result in @error. */
static void submit(struct io *io, enum io_kind kind, uint64_t lba, int *error)
{
	*io = (struct io){
		.spec = { .kind = kind, .lba = lba, .blocks = 8 },
		.done = on_done,
		.owner = error,
	};
	io_start(&worker, &map, io);
}

static void fail_unacknowledged_write(bool expired_first)
{
	struct io unacked;
	int error = 0;

	map.no_path.expired = expired_first;
	submit(&unacked, IO_WRITE, 0, &error);
	unacked.drain = unacknowledged;
	order_add(&unacked);
	io_run_fresh(&worker);
	if (!expired_first) {
		assert_int_equal(unacked.state, IO_HELD);
		map.no_path.expired = true;
		order_fail(&worker, &map, EIO);
	}
	assert_int_equal(error, EIO);
	assert_int_equal(map.held, 0);
}

static void new_writes_wait_for_the_drain_of_a_failed_write(void **state)
{
	const uint64_t other_lun = unacknowledged.lun + 1;
	struct io write, read;
	int error = 0;

	fail_unacknowledged_write(false);
	map.no_path.expired = false;
	submit(&write, IO_WRITE, 1000, &error);
	submit(&read, IO_READ, 0, &error);
	io_run_fresh(&worker);
	assert_int_equal(read.state, IO_WAITING);
	order_drained(&worker, &map, 2, 2, NULL);
	order_drained(&worker, &map, 1, 1, NULL);
	order_drained(&worker, &map, 1, 2, &other_lun);
	assert_int_equal(write.state, IO_HELD);
	order_barrier(&worker, &map, 1, unacknowledged.lun, true);
	assert_true(map.quiesced);
	order_drained(&worker, &map, 1, 2, &unacknowledged.lun);
	assert_int_equal(write.state, IO_FRESH);
	assert_false(map.quiesced);
	assert_int_equal(error, 0);
}

static void writes_fail_immediately_after_the_no_path_timeout(void **state)
{
	struct io write;
	int error = 0;

	fail_unacknowledged_write(true);
	submit(&write, IO_WRITE, 0, &error);
	io_run_fresh(&worker);
	assert_int_equal(error, EIO);
	assert_false(list_empty(&map.undrained));
	order_clear(&map);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(write_error_is_reported_only_after_drain, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(new_writes_wait_for_the_drain_of_a_failed_write,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(writes_fail_immediately_after_the_no_path_timeout,
						set_up, tear_down),
	};

	return cmocka_run_group_tests_name("order", tests, NULL, NULL);
}
