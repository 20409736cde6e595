/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests that kill -9 at any moment loses no acknowledged change. A child process submits changes
 * from its event loop and writes the number of each acknowledged one to a pipe until it is killed.
 * The database must then open, contain every number from the pipe, and hold no partial submission.
 */
#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <systemd/sd-event.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/fault.h"
#include "util/pool.h"
#include "store/store.h"

#define ROUNDS 25
#define IN_FLIGHT_MAX 8 /* maximum number of unacknowledged submissions */

struct child {
	struct store *store;
	int pipe;
	uint32_t next;
	uint32_t acknowledged;
};

static void submit_next(struct child *child);

static void on_done(void *owner, int code, const struct fault *fault)
{
	struct child *child = owner;

	if (code < 0)
		_exit(2);
	child->acknowledged++;
	if (write(child->pipe, &child->acknowledged, sizeof(child->acknowledged)) !=
	    sizeof(child->acknowledged))
		_exit(3);
	submit_next(child);
}

/* Each submission has three records, so that a partial one can be detected. */
static void submit_next(struct child *child)
{
	const uint32_t number = ++child->next;
	struct store_change changes[3] = { { .op = STORE_PUT, .table = &store_targets },
					   { .op = STORE_PUT, .table = &store_isids },
					   { .op = STORE_PUT, .table = &store_cluster_disks } };

	snprintf(changes[0].target.name, sizeof(changes[0].target.name),
		 "iqn.2026-01.org.example:%u", number);
	strcpy(changes[1].isid.target_name, changes[0].target.name);
	changes[1].isid.isid = iscsi_isid_make(number, 0);
	strcpy(changes[2].cluster_disk.wwid, changes[0].target.name);
	changes[2].cluster_disk.role = STORE_DISK_JOINED;
	store_submit(child->store, changes, 3, on_done, child);
}

static void run_child(const char *state_dir, uint32_t stored, int pipe)
{
	struct child child = { .pipe = pipe, .next = stored, .acknowledged = stored };
	sd_event *event;
	struct pool *pool;

	if (store_open(state_dir, &child.store, NULL) < 0 || sd_event_new(&event) < 0 ||
	    pool_new(event, 1, POOL_WITH_STORE, &pool, NULL) < 0)
		_exit(1);
	store_attach(child.store, pool);
	for (int i = 0; i < IN_FLIGHT_MAX; i++)
		submit_next(&child);
	sd_event_loop(event);
	_exit(5);
}

/* Returns the number of stored submissions, and asserts that they are consecutive and complete. */
static uint32_t check_database(const char *state_dir)
{
	struct store *store = NULL;
	struct store_image image = { 0 };
	struct fault fault = { 0 };
	uint32_t count;
	char name[64];

	if (store_open(state_dir, &store, &fault) < 0 || store_load(store, &image, &fault) < 0)
		fail_msg("%s", fault.text);
	assert_int_equal(image.target_count, image.isid_count);
	assert_int_equal(image.target_count, image.cluster_disk_count);
	for (size_t i = 0; i < image.target_count; i++) {
		snprintf(name, sizeof(name), "iqn.2026-01.org.example:%zu", i + 1);
		assert_string_equal(image.targets[i].name, name);
		assert_string_equal(image.isids[i].target_name, name);
		assert_string_equal(image.cluster_disks[i].wwid, name);
		assert_int_equal(image.cluster_disks[i].role, STORE_DISK_JOINED);
	}
	count = (uint32_t)image.target_count;
	store_image_free(&image);
	store_close(store);
	return count;
}

static uint32_t kill_one(const char *state_dir, uint32_t stored, unsigned int round)
{
	uint32_t acknowledged = stored;
	uint32_t number;
	int ends[2];
	int status;
	pid_t pid;

	assert_int_equal(pipe(ends), 0);
	pid = fork();
	assert_true(pid >= 0);
	if (pid == 0) {
		close(ends[0]);
		run_child(state_dir, stored, ends[1]);
	}
	close(ends[1]);
	/*
	 * Wait for a few acknowledgements, then kill the child at a varying point in the next
	 * commit.
	 */
	for (unsigned int i = 0; i < 1 + round % 7; i++) {
		assert_int_equal(read(ends[0], &number, sizeof(number)), sizeof(number));
		acknowledged = number;
	}
	usleep(round * 137 % 2000);
	kill(pid, SIGKILL);
	while (read(ends[0], &number, sizeof(number)) == sizeof(number))
		acknowledged = number;
	close(ends[0]);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
	return acknowledged;
}

static void nothing_acknowledged_is_lost(void **state)
{
	char dir[] = "/tmp/pathd-test-XXXXXX";
	char path[64];
	uint32_t stored = 0;

	assert_non_null(mkdtemp(dir));
	for (unsigned int round = 0; round < ROUNDS; round++) {
		const uint32_t acknowledged = kill_one(dir, stored, round);
		const uint32_t found = check_database(dir);

		assert_true(found >= acknowledged);
		assert_true(found <= acknowledged + IN_FLIGHT_MAX);
		stored = found;
	}
	assert_true(stored >= ROUNDS);
	snprintf(path, sizeof(path), "%s/pathd.db-wal", dir);
	unlink(path);
	snprintf(path, sizeof(path), "%s/pathd.db", dir);
	unlink(path);
	assert_int_equal(rmdir(dir), 0);
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(nothing_acknowledged_is_lost),
	};

	return cmocka_run_group_tests_name("state database crash safety", tests, NULL, NULL);
}
