/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests that I/O which overlaps an unacknowledged write waits for that write. order.sh makes the
 * first path drop all traffic. The engine fails that path after PATH_TIMEOUT_MS, and holds the
 * unacknowledged write for another REINSTATE_TIMEOUT_MS before it resends it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <libnbd.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define PATH_TIMEOUT_MS 1000
#define REINSTATE_TIMEOUT_MS 5000
#define BLOCK 4096

enum { UNACKED_WRITE, LATER_WRITE, LATER_READ, OTHER_WRITE, COUNT };

struct io_test {
	struct nbd_handle *nbd;
	uint64_t start_ms;
	int64_t cookies[COUNT];
	uint64_t done_ms[COUNT]; /* relative to start_ms; 0: not complete yet */
	int position[COUNT];     /* position in completion order, from 1 */
	int completed;
	uint8_t data[COUNT][BLOCK];
};

static uint64_t now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/**
 * run_until - record completions until I/O @wanted has completed or the time @until_ms, relative to
 * start_ms, is reached.
 * @wanted: COUNT waits for all I/Os
 */
static void run_until(struct io_test *io_test, int wanted, uint64_t until_ms)
{
	for (;;) {
		const uint64_t passed_ms = now_ms() - io_test->start_ms;

		for (int i = 0; i < COUNT; i++) {
			int completed;

			if (io_test->cookies[i] <= 0 || io_test->done_ms[i])
				continue;
			completed = nbd_aio_command_completed(io_test->nbd,
							      (uint64_t)io_test->cookies[i]);
			assert_int_not_equal(completed, -1);
			if (!completed)
				continue;
			io_test->done_ms[i] = passed_ms;
			io_test->position[i] = ++io_test->completed;
		}
		if (passed_ms >= until_ms || io_test->completed == COUNT ||
		    (wanted < COUNT && io_test->done_ms[wanted]))
			return;
		nbd_poll(io_test->nbd, 5);
	}
}

static void overlapping_io_waits_for_unacked_write(void **state)
{
	struct io_test *io_test = *state;
	uint8_t after[BLOCK];

	memset(io_test->data[UNACKED_WRITE], 'a', BLOCK);
	memset(io_test->data[LATER_WRITE], 'b', BLOCK);
	memset(io_test->data[OTHER_WRITE], 'c', BLOCK);
	io_test->start_ms = now_ms();
	io_test->cookies[UNACKED_WRITE] = nbd_aio_pwrite(io_test->nbd, io_test->data[UNACKED_WRITE],
							 BLOCK, 0, NBD_NULL_COMPLETION, 0);
	run_until(io_test, COUNT, PATH_TIMEOUT_MS + 200); /* the path has failed by then */
	assert_int_equal(io_test->done_ms[UNACKED_WRITE], 0);

	/* These two overlap only half of the first write, which is enough to delay them. */
	io_test->cookies[LATER_WRITE] = nbd_aio_pwrite(io_test->nbd, io_test->data[LATER_WRITE],
						       BLOCK, BLOCK / 2, NBD_NULL_COMPLETION, 0);
	io_test->cookies[LATER_READ] = nbd_aio_pread(io_test->nbd, io_test->data[LATER_READ], BLOCK,
						     BLOCK / 2, NBD_NULL_COMPLETION, 0);
	io_test->cookies[OTHER_WRITE] = nbd_aio_pwrite(io_test->nbd, io_test->data[OTHER_WRITE],
						       BLOCK, BLOCK * 2, NBD_NULL_COMPLETION, 0);
	run_until(io_test, OTHER_WRITE, PATH_TIMEOUT_MS + REINSTATE_TIMEOUT_MS - 500);
	assert_int_not_equal(io_test->done_ms[OTHER_WRITE], 0); /* this write does not overlap */
	assert_int_equal(io_test->done_ms[UNACKED_WRITE], 0);
	assert_int_equal(io_test->done_ms[LATER_WRITE], 0);
	assert_int_equal(io_test->done_ms[LATER_READ], 0);

	run_until(io_test, COUNT, PATH_TIMEOUT_MS + REINSTATE_TIMEOUT_MS + 20000);
	assert_int_equal(io_test->completed, COUNT);
	assert_true(io_test->position[UNACKED_WRITE] < io_test->position[LATER_WRITE]);
	assert_true(io_test->position[LATER_WRITE] < io_test->position[LATER_READ]);
	assert_memory_equal(io_test->data[LATER_READ], io_test->data[LATER_WRITE], BLOCK);
	assert_int_equal(nbd_pread(io_test->nbd, after, BLOCK, 0, 0), 0);
	assert_memory_equal(after, io_test->data[UNACKED_WRITE], BLOCK / 2);
	assert_memory_equal(after + BLOCK / 2, io_test->data[LATER_WRITE], BLOCK / 2);
}

static int set_up(void **state)
{
	struct io_test *io_test = calloc(1, sizeof(*io_test));

	io_test->nbd = nbd_create();
	*state = io_test;
	return nbd_connect_unix(io_test->nbd, getenv("PATHD_NBD_SOCKET"));
}

static int tear_down(void **state)
{
	struct io_test *io_test = *state;

	nbd_close(io_test->nbd);
	free(io_test);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(overlapping_io_waits_for_unacked_write, set_up,
						tear_down),
	};

	return cmocka_run_group_tests_name("order", tests, NULL, NULL);
}
