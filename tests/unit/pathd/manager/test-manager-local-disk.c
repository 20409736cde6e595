/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of a cluster node whose state database hangs, or whose run directory is not writable. */
#include <errno.h>
#include <semaphore.h>
#include <sys/stat.h>

#include "store/store-note.h"
#include "util/pool.h"

#include "manager-reserve-steps.h"

static sem_t disk_responds;

static void wait_for_disk(struct pool_job *job)
{
	sem_wait(&disk_responds);
}

static void on_disk_response(struct pool_job *job)
{
}

static void hang_database(void)
{
	static struct pool_job job;

	job = (struct pool_job){ .run = wait_for_disk,
				 .done = on_disk_response,
				 .queue = POOL_QUEUE_STORE };
	sem_init(&disk_responds, 0, 0);
	pool_submit(reserve->fixture->pool, &job);
}

static void member_recovers_and_fences_while_the_database_hangs(void **state)
{
	uint32_t peers[3];
	bool recovered;
	int code;

	start_cluster(peers);
	hang_database();
	set_reachable(1, true);
	drop_registrations(1);
	run_event_loop_ms(1500);
	recovered = all_are_joined(reserve->fixture);
	code = run_op(DSM_RESERVATION_FENCE, NULL);
	sem_post(&disk_responds);
	assert_true(recovered);
	assert_int_equal(code, 0);
	assert_int_equal(registrations(0, 2) + registrations(2, 2), 0);
}

static void join_of_the_arbiter_waits_for_the_database(void **state)
{
	uint32_t peers[3];
	int code;

	start_cluster(peers);
	assert_int_equal(run_op(DSM_RESERVATION_LEAVE, NULL), 0);
	hang_database();
	code = run_op(DSM_RESERVATION_JOIN, NULL);
	sem_post(&disk_responds);
	assert_int_equal(code, -ENODATA);
	assert_int_equal(registrations(0, 1), 0);
}

static void member_recovers_without_the_run_state(void **state)
{
	uint32_t peers[3];
	char path[128];

	start_cluster(peers);
	snprintf(path, sizeof(path), "%s/run-state.new", reserve->fixture->state_dir);
	assert_int_equal(mkdir(path, 0700), 0);
	set_reachable(1, true);
	drop_registrations(1);
	run_event_loop_ms(500);
	assert_true(all_are_joined(reserve->fixture));
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), 0);
}

static void fence_that_only_the_database_has_applies(void **state)
{
	struct store_change put = { .op = STORE_PUT, .table = &store_reservations };
	uint32_t peers[3];

	start_cluster(peers);
	assert_true(store_note_get(reserve->fixture->run_state,
				   run_key("reservation %s", wwid_of(0)), put.table,
				   &put.reservation));
	put.reservation.record.intent = DSM_RESERVATION_FENCED;
	fixture_store(reserve->fixture, &put);
	fixture_restart(reserve->fixture);
	begin_login();
	run_event_loop_ms(2000);
	assert_string_equal(state_of(0), "fenced");
}

static void note_may_lack_columns_but_must_be_valid(void **state)
{
	static const char *const invalid[] = { " known=02", " known=0100", " known=1",
					       " known=xy" };
	struct run_state *notes = reserve->fixture->run_state;
	struct store_roster stored = { .roster.generation = 7 };

	for (size_t i = 0; i < ARRAY_SIZE(invalid); i++) {
		run_state_set(notes, run_key("test"), invalid[i]);
		assert_false(store_note_get(notes, run_key("test"), &store_rosters, &stored));
		assert_false(stored.roster.known);
	}
	run_state_set(notes, run_key("test"), " unknown=00 known=01");
	assert_true(store_note_get(notes, run_key("test"), &store_rosters, &stored));
	assert_true(stored.roster.known);
	assert_int_equal(stored.roster.generation, 7);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(member_recovers_and_fences_while_the_database_hangs),
		ROW(join_of_the_arbiter_waits_for_the_database),
		ROW(member_recovers_without_the_run_state),
		ROW(fence_that_only_the_database_has_applies),
		ROW(note_may_lack_columns_but_must_be_valid),
	};

	return cmocka_run_group_tests_name("manager: local disk", tests, NULL, NULL);
}
