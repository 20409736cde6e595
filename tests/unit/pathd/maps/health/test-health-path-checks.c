/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests the commands of a path check and of a transfer test, and what each of their results leads to. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/bytes.h"
#include "unit/pathd/manager/manager-fixture-planes.h"
#include "maps/health/health.h"
#include "maps/paths/paths.h"
#include "maps/paths/task.h"
#include "pathd/scsi-cdb.h"

#define NO_PERIODIC_CHECKS "[map]\nverify-interval = 0\n"
#define WITH_READ NO_PERIODIC_CHECKS "verify-with = read\n"

/* The commands on session 1. The fixture executes those that are not held. */
static struct {
	void (*execute)(struct plane *plane, struct plane_command *command);
	char sent[256]; /* t: TEST UNIT READY, i: page 0x83, s: page 0x80, r: read, R: large read */
	const char *hold; /* the letters of the commands to hold */
	struct plane_command *held;
	uint32_t timeout_ms; /* of the last command */
} commands;

static char letter_of(const struct plane_command *command)
{
	if (command->cdb[0] == SCSI_TEST_UNIT_READY)
		return 't';
	if (command->cdb[0] == SCSI_READ_16)
		return command->data_length > 512 ? 'R' : 'r';
	if (command->cdb[0] == SCSI_INQUIRY && command->cdb[2] == 0x83)
		return 'i';
	return command->cdb[0] == SCSI_INQUIRY && command->cdb[2] == 0x80 ? 's' : '\0';
}

static void intercept(struct plane *plane, struct plane_command *command)
{
	const char letter = command->session_id == 1 ? letter_of(command) : '\0';
	const size_t count = strlen(commands.sent);

	if (letter && count < sizeof(commands.sent) - 1) {
		commands.sent[count] = letter;
		commands.timeout_ms = command->timeout_ms;
	}
	if (letter && strchr(commands.hold, letter))
		commands.held = command;
	else
		commands.execute(plane, command);
}

static void expect_sent(const char *letters)
{
	assert_string_equal(commands.sent, letters);
	memset(commands.sent, 0, sizeof(commands.sent));
}

static struct fixture *logged_in(void **state, const char *config)
{
	struct fixture *fixture = *state;

	configure(fixture, config);
	fixture->no_unacked_writes = true;
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, NULL);
	memset(&commands, 0, sizeof(commands));
	commands.hold = "";
	commands.execute = fixture->ops.execute;
	fixture->ops.execute = intercept;
	return fixture;
}

static struct path *path_of(struct fixture *fixture)
{
	return path_at(nexus_by_id(fixture->manager, 1), 0);
}

static bool is_up(struct fixture *fixture)
{
	return path_state(path_of(fixture)) == MANAGER_PATH_UP;
}

static void request_check(struct fixture *fixture, uint32_t session_id)
{
	path_event(path_at(nexus_by_id(fixture->manager, session_id), 0),
		   &(struct dsm_path_event){ .kind = DSM_PATH_CHECK_NOW });
}

/* Starts a check, which also reads the WWID if @with_wwid is set. */
static void check(struct fixture *fixture, bool with_wwid, const char *hold)
{
	commands.hold = hold;
	path_of(fixture)->wwid_due_ms = with_wwid ? 0 : UINT64_MAX;
	request_check(fixture, 1);
	run_ms(fixture, 1);
}

static void complete(struct plane_result result)
{
	struct plane_command *command = commands.held;

	assert_non_null(command);
	commands.held = NULL;
	command->done(command, &result);
}

static struct plane_result with_sense(uint8_t key, uint8_t asc, uint8_t ascq)
{
	return (struct plane_result){ .status = SCSI_CHECK_CONDITION,
				      .sense_length = 18,
				      .sense = { 0x70, [2] = key, [7] = 10, [12] = asc, ascq } };
}

/* ---- the commands of a check ---- */

static void check_reads_the_wwid_only_when_that_is_due(void **state)
{
	struct fixture *fixture = logged_in(state, NO_PERIODIC_CHECKS);

	check(fixture, false, "");
	expect_sent("t");
	check(fixture, true, "");
	expect_sent("tis");
	assert_true(path_of(fixture)->wwid_due_ms > 0);
	assert_null(path_of(fixture)->check);
	assert_true(is_up(fixture));
}

static void requested_wwid_check_sends_only_the_pages_once(void **state)
{
	struct fixture *fixture = logged_in(state, NO_PERIODIC_CHECKS);

	path_of(fixture)->wwid_requested = true;
	check(fixture, false, "");
	expect_sent("is");
	check(fixture, false, "");
	expect_sent("t");
}

static void check_omits_a_page_that_the_lun_lacks(void **state)
{
	struct fixture *fixture = logged_in(state, NO_PERIODIC_CHECKS);

	path_of(fixture)->dsm.lun.identity.serial[0] = '\0';
	check(fixture, true, "");
	expect_sent("ti");
	assert_true(is_up(fixture));
}

static void read_follows_the_other_commands(void **state)
{
	struct fixture *fixture = logged_in(state, WITH_READ);

	check(fixture, false, "");
	expect_sent("tr");
	check(fixture, true, "");
	expect_sent("isr");
}

static void standby_path_gets_no_read(void **state)
{
	struct fixture *fixture = *state;

	fixture->alua = true;
	fixture->alua_states[1] = DSM_ALUA_STANDBY;
	check(logged_in(state, WITH_READ), false, "");
	expect_sent("t");
}

static void non_optimized_path_gets_a_read(void **state)
{
	struct fixture *fixture = *state;

	fixture->alua = true;
	fixture->alua_states[1] = DSM_ALUA_NON_OPTIMIZED;
	check(logged_in(state, WITH_READ), false, "");
	expect_sent("tr");
}

static void path_has_one_check_at_a_time_with_its_own_timeout(void **state)
{
	struct fixture *fixture = logged_in(state, NO_PERIODIC_CHECKS "verify-timeout = 7s\n");

	check(fixture, false, "t");
	check(fixture, false, "t");
	run_ms(fixture, 5000);
	expect_sent("t");
	assert_int_equal(commands.timeout_ms, 7000);
}

/* ---- their results ---- */

static void check_that_times_out_fails_an_idle_path(void **state)
{
	struct fixture *fixture = logged_in(state, NO_PERIODIC_CHECKS);

	check(fixture, false, "t");
	complete((struct plane_result){ .outcome = PLANE_OUTCOME_TIMEOUT });
	assert_int_equal(path_state(path_of(fixture)), MANAGER_PATH_FAILED);
	expect_sent("t");
	commands.hold = "";
	RUN_UNTIL(fixture, is_up(fixture));
	assert_memory_equal(commands.sent, "tis", 3);
}

static void page_that_times_out_fails_the_path_but_not_its_identity(void **state)
{
	struct fixture *fixture = logged_in(state, NO_PERIODIC_CHECKS);
	const uint32_t id = path_of(fixture)->id;

	for (const char *page = "i\0s\0"; *page; page += 2) {
		check(fixture, true, page);
		complete((struct plane_result){ .outcome = PLANE_OUTCOME_TIMEOUT });
		assert_int_equal(path_state(path_of(fixture)), MANAGER_PATH_FAILED);
		commands.hold = "";
		RUN_UNTIL(fixture, is_up(fixture));
		assert_int_equal(path_of(fixture)->id, id);
		assert_int_equal(fixture->revalidation_seq, 0);
	}
}

static void check_that_times_out_is_repeated_while_the_path_completes_io(void **state)
{
	struct fixture *fixture = logged_in(state, NO_PERIODIC_CHECKS);

	fixture->path_reads = 1;
	fixture->path_read_bytes = 512;
	check(fixture, false, "t");
	for (int i = 0; i < 5; i++)
		complete((struct plane_result){ .outcome = PLANE_OUTCOME_TIMEOUT });
	expect_sent("tttttt");
	assert_true(is_up(fixture));
}

static void blocked_check_is_repeated_until_its_timeout(void **state)
{
	struct fixture *fixture = logged_in(state, NO_PERIODIC_CHECKS "verify-timeout = 3s\n");

	check(fixture, false, "t");
	for (int i = 0; i < 3; i++) {
		complete((struct plane_result){ .outcome = PLANE_OUTCOME_BLOCKED });
		assert_true(is_up(fixture));
		assert_null(commands.held);
		RUN_UNTIL(fixture, commands.held);
	}
	complete((struct plane_result){ .outcome = PLANE_OUTCOME_BLOCKED });
	assert_int_equal(path_state(path_of(fixture)), MANAGER_PATH_FAILED);
}

static void busy_page_is_repeated(void **state)
{
	struct fixture *fixture = logged_in(state, NO_PERIODIC_CHECKS);

	for (const char *page = "i\0s\0"; *page; page += 2) {
		check(fixture, true, page);
		expect_sent("tis");
		commands.hold = "";
		complete((struct plane_result){ .status = SCSI_BUSY });
		RUN_UNTIL(fixture, !path_of(fixture)->check);
		expect_sent("tis");
		assert_true(is_up(fixture));
		assert_int_equal(fixture->revalidation_seq, 0);
	}
}

static void rejected_page_does_not_confirm_the_wwid(void **state)
{
	struct fixture *fixture = logged_in(state, NO_PERIODIC_CHECKS);

	for (const char *page = "i\0s\0"; *page; page += 2) {
		check(fixture, true, page);
		commands.hold = "";
		complete(with_sense(5, 0x24, 0));
		assert_false(path_allows(path_of(fixture), PATH_HOLDS_IO));
		RUN_UNTIL(fixture, has_four_up(fixture));
		fixture_run(fixture, NULL);
	}
}

static void lun_change_during_a_check_repeats_it(void **state)
{
	struct fixture *fixture = logged_in(state, NO_PERIODIC_CHECKS);

	check(fixture, false, "t");
	expect_sent("t");
	fixture_report_lun_change(fixture, 1);
	complete((struct plane_result){ 0 });
	run_ms(fixture, 1);
	expect_sent("tis");
	assert_true(path_holds(path_of(fixture)) & PATH_HOLD_REVALIDATION);
	complete((struct plane_result){ 0 });
	assert_false(path_holds(path_of(fixture)) & PATH_HOLD_REVALIDATION);
}

static void unreadable_block_fails_no_path(void **state)
{
	struct fixture *fixture = logged_in(state, WITH_READ);

	fixture->reads_fail = true;
	for (int i = 0; i < 3; i++) {
		check(fixture, false, "");
		request_check(fixture, 2);
		run_ms(fixture, 1000);
	}
	assert_true(has_four_up(fixture));
}

static void rejected_read_fails_the_path_once_another_path_has_read(void **state)
{
	struct fixture *fixture = logged_in(state, WITH_READ);

	fixture->views[1].offline_luns = 1;
	for (int i = 0; i < 2; i++) {
		check(fixture, false, "");
		run_ms(fixture, 100);
		assert_true(is_up(fixture));
	}
	request_check(fixture, 2);
	run_ms(fixture, 100);
	check(fixture, false, "");
	assert_int_equal(path_of(fixture)->dsm.reason, DSM_PATH_REASON_STUCK);
}

/* ---- the transfer test ---- */

/* Returns the time from the next login to its test, which gets no response. */
static uint64_t pause_after(struct fixture *fixture, enum plane_down reason)
{
	const uint32_t nexus = fixture->sessions[1].nexus;
	uint64_t login_us;

	commands.hold = "R";
	if (commands.held)
		complete((struct plane_result){ .outcome = PLANE_OUTCOME_LOST });
	fixture_lose(fixture, 1, reason);
	RUN_UNTIL(fixture, fixture->sessions[1].nexus > nexus);
	commands.held = NULL;
	login_us = now_us(fixture);
	for (int i = 0; i < 1000 && !commands.held; i++)
		run_ms(fixture, 100);
	return (now_us(fixture) - login_us) / 1000000;
}

static void test_that_times_out_is_repeated_with_a_backoff(void **state)
{
	static const uint64_t pauses_s[] = { 0, 2, 4, 8, 16, 32, 60, 60 };
	struct fixture *fixture = logged_in(state, NO_PERIODIC_CHECKS);

	for (size_t i = 0; i < sizeof(pauses_s) / sizeof(*pauses_s); i++) {
		assert_int_equal(pause_after(fixture,
					     i % 2 ? PLANE_DOWN_TIMEOUT : PLANE_DOWN_RECOVERY),
				 pauses_s[i]);
		assert_int_equal(commands.held->interrupted, i > 0);
	}
	complete((struct plane_result){ .transferred = commands.held->data_length });
	assert_int_equal(pause_after(fixture, PLANE_DOWN_TIMEOUT), 0);
}

static void reset_during_the_test_is_no_sign_of_blocked_transfers(void **state)
{
	struct fixture *fixture = logged_in(state, NO_PERIODIC_CHECKS);

	for (int i = 0; i < 2; i++)
		assert_int_equal(pause_after(fixture, PLANE_DOWN_RESET), 0);
	assert_int_equal(count_events_of(fixture, EVENT_LARGE_TRANSFERS_FAIL), 0);
}

static void short_read_does_not_pass_the_test(void **state)
{
	struct fixture *fixture = logged_in(state, NO_PERIODIC_CHECKS);

	pause_after(fixture, PLANE_DOWN_RESET);
	commands.hold = "";
	complete((struct plane_result){ .transferred = 512 });
	assert_false(path_is_tested(path_of(fixture)));
	RUN_UNTIL(fixture, has_four_up(fixture));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(check_reads_the_wwid_only_when_that_is_due),
		ROW(requested_wwid_check_sends_only_the_pages_once),
		ROW(check_omits_a_page_that_the_lun_lacks),
		ROW(read_follows_the_other_commands),
		ROW(standby_path_gets_no_read),
		ROW(non_optimized_path_gets_a_read),
		ROW(path_has_one_check_at_a_time_with_its_own_timeout),
		ROW(check_that_times_out_fails_an_idle_path),
		ROW(page_that_times_out_fails_the_path_but_not_its_identity),
		ROW(check_that_times_out_is_repeated_while_the_path_completes_io),
		ROW(blocked_check_is_repeated_until_its_timeout),
		ROW(busy_page_is_repeated),
		ROW(rejected_page_does_not_confirm_the_wwid),
		ROW(lun_change_during_a_check_repeats_it),
		ROW(unreadable_block_fails_no_path),
		ROW(rejected_read_fails_the_path_once_another_path_has_read),
		ROW(test_that_times_out_is_repeated_with_a_backoff),
		ROW(reset_during_the_test_is_no_sign_of_blocked_transfers),
		ROW(short_read_does_not_pass_the_test),
	};

	return cmocka_run_group_tests_name("manager: path checks", tests, NULL, NULL);
}
