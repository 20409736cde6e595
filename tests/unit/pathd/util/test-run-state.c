/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests which notes the next daemon finds. The current directory is the run directory. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "util/run-state.h"
#include "util/timer.h"

static char directory[32];
static sd_event *event;

static struct run_state *open_state(const char *boot_id)
{
	struct run_state *notes;
	struct fault fault;

	assert_int_equal(run_state_open(event, ".", boot_id, &notes, &fault), 0);
	return notes;
}

static bool next_daemon_finds(const char *boot_id, const char *key)
{
	struct run_state *notes = open_state(boot_id);
	const bool found = run_state_get(notes, run_key("%s", key));

	run_state_close(notes);
	return found;
}

static void run_until_idle(uint64_t idle_ms)
{
	while (sd_event_run(event, idle_ms * 1000) > 0)
		;
}

static int set_up(void **state)
{
	assert_int_equal(chdir(mkdtemp(strcpy(directory, "/tmp/test-run-state-XXXXXX"))), 0);
	assert_true(sd_event_new(&event) >= 0);
	*state = open_state("boot");
	run_state_set(*state, run_key("first"), "");
	run_until_idle(10);
	return 0;
}

static int tear_down(void **state)
{
	run_state_close(*state);
	sd_event_unref(event);
	unlink("run-state");
	return rmdir(directory);
}

static void note_survives_a_crash_but_no_reboot(void **state)
{
	assert_true(next_daemon_finds("boot", "first"));
	assert_false(next_daemon_finds("other", "first"));
}

static void soft_reboot_discards_the_notes(void **state)
{
	assert_int_equal(close(creat("shutdown", 0600)), 0);
	assert_true(run_state_host_is_stopping(*state));
	assert_false(next_daemon_finds("boot", "first"));
	assert_false(run_state_host_is_stopping(*state));
}

static void failed_write_leaves_no_outdated_note_and_is_repeated(void **state)
{
	assert_int_equal(mkdir("run-state.new", 0700), 0);
	run_state_set(*state, run_key("first"), NULL);
	run_state_set(*state, run_key("second"), "");
	run_until_idle(10);
	assert_false(next_daemon_finds("boot", "first"));
	assert_int_equal(rmdir("run-state.new"), 0);
	run_until_idle(1100);
	assert_true(next_daemon_finds("boot", "second"));
}

static void value_cannot_forge_a_note(void **state)
{
	run_state_set(*state, run_key("first"), "\nforged\t");
	run_until_idle(10);
	assert_false(next_daemon_finds("boot", "forged"));
}

static uint64_t next_daemon_finds_us(void)
{
	struct run_state *notes = open_state("boot");
	const uint64_t previous_us = run_state_previous_us(notes);

	run_state_close(notes);
	return previous_us;
}

static void touch_renews_the_time_at_most_every_5_s(void **state)
{
	static const struct timespec old[2] = { { .tv_sec = 1 }, { .tv_sec = 1 } };

	run_state_touch(*state);
	assert_int_equal(utimensat(AT_FDCWD, "run-state", old, 0), 0);
	run_until_idle(4900);
	run_state_touch(*state);
	assert_int_equal(next_daemon_finds_us(), 1000000);
	run_until_idle(100);
	run_state_touch(*state);
	assert_true(next_daemon_finds_us() > 1000000);
}

#define ROW(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(note_survives_a_crash_but_no_reboot),
		ROW(soft_reboot_discards_the_notes),
		ROW(failed_write_leaves_no_outdated_note_and_is_repeated),
		ROW(value_cannot_forge_a_note),
		ROW(touch_renews_the_time_at_most_every_5_s),
	};

	return cmocka_run_group_tests_name("run state", tests, NULL, NULL);
}
