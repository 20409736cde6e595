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

enum { LOST_WRITE, LATER_WRITE, LATER_READ, OTHER_WRITE, COUNT };

struct story {
	struct nbd_handle *nbd;
	uint64_t start_ms;
	int64_t cookies[COUNT];
	uint64_t done_ms[COUNT]; /* relative to start_ms; 0: not complete yet */
	int place[COUNT];        /* position in completion order, from 1 */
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
static void run_until(struct story *story, int wanted, uint64_t until_ms)
{
	for (;;) {
		const uint64_t passed_ms = now_ms() - story->start_ms;

		for (int i = 0; i < COUNT; i++) {
			int completed;

			if (story->cookies[i] <= 0 || story->done_ms[i])
				continue;
			completed = nbd_aio_command_completed(story->nbd, (uint64_t)story->cookies[i]);
			assert_int_not_equal(completed, -1);
			if (!completed)
				continue;
			story->done_ms[i] = passed_ms;
			story->place[i] = ++story->completed;
		}
		if (passed_ms >= until_ms || story->completed == COUNT ||
		    (wanted < COUNT && story->done_ms[wanted]))
			return;
		nbd_poll(story->nbd, 5);
	}
}

static void overlapping_io_keeps_its_order(void **state)
{
	struct story *story = *state;
	uint8_t after[BLOCK];

	memset(story->data[LOST_WRITE], 'a', BLOCK);
	memset(story->data[LATER_WRITE], 'b', BLOCK);
	memset(story->data[OTHER_WRITE], 'c', BLOCK);
	story->start_ms = now_ms();
	story->cookies[LOST_WRITE] =
		nbd_aio_pwrite(story->nbd, story->data[LOST_WRITE], BLOCK, 0, NBD_NULL_COMPLETION, 0);
	run_until(story, COUNT, PATH_TIMEOUT_MS + 200); /* the path has failed by then */
	assert_int_equal(story->done_ms[LOST_WRITE], 0);

	/* These two overlap only half of the first write, which is enough to delay them. */
	story->cookies[LATER_WRITE] = nbd_aio_pwrite(story->nbd, story->data[LATER_WRITE], BLOCK,
						     BLOCK / 2, NBD_NULL_COMPLETION, 0);
	story->cookies[LATER_READ] = nbd_aio_pread(story->nbd, story->data[LATER_READ], BLOCK,
						   BLOCK / 2, NBD_NULL_COMPLETION, 0);
	story->cookies[OTHER_WRITE] = nbd_aio_pwrite(story->nbd, story->data[OTHER_WRITE], BLOCK,
						     BLOCK * 2, NBD_NULL_COMPLETION, 0);
	run_until(story, OTHER_WRITE, PATH_TIMEOUT_MS + REINSTATE_TIMEOUT_MS - 500);
	assert_int_not_equal(story->done_ms[OTHER_WRITE], 0); /* this write does not overlap */
	assert_int_equal(story->done_ms[LOST_WRITE], 0);
	assert_int_equal(story->done_ms[LATER_WRITE], 0);
	assert_int_equal(story->done_ms[LATER_READ], 0);

	run_until(story, COUNT, PATH_TIMEOUT_MS + REINSTATE_TIMEOUT_MS + 20000);
	assert_int_equal(story->completed, COUNT);
	assert_true(story->place[LOST_WRITE] < story->place[LATER_WRITE]);
	assert_true(story->place[LATER_WRITE] < story->place[LATER_READ]);
	assert_memory_equal(story->data[LATER_READ], story->data[LATER_WRITE], BLOCK);
	assert_int_equal(nbd_pread(story->nbd, after, BLOCK, 0, 0), 0);
	assert_memory_equal(after, story->data[LOST_WRITE], BLOCK / 2);
	assert_memory_equal(after + BLOCK / 2, story->data[LATER_WRITE], BLOCK / 2);
}

static int set_up(void **state)
{
	struct story *story = calloc(1, sizeof(*story));

	story->nbd = nbd_create();
	*state = story;
	return nbd_connect_unix(story->nbd, getenv("PATHD_NBD_SOCKET"));
}

static int tear_down(void **state)
{
	struct story *story = *state;

	nbd_close(story->nbd);
	free(story);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(overlapping_io_keeps_its_order, set_up, tear_down),
	};

	return cmocka_run_group_tests_name("order", tests, NULL, NULL);
}
