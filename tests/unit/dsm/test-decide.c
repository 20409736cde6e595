/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Retry limits and delays for a command that always has the same outcome, in virtual time. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"

#include "pathd/dsm-verdict.h"
#include "pathd/scsi-cdb.h"

struct row {
	const char *name;
	struct dsm_outcome outcome;
	unsigned int other_paths;
	uint64_t deadline_ms; /* 0: none */
	bool can_check_resv;
	/* expected results */
	enum dsm_step_kind end;
	int error;
	unsigned int same, other, failed, held;
	uint64_t took_ms;
};

#define READ DSM_COMMAND_READ
#define SENSE(command_, key_, asc_, ascq_)                                        \
	{                                                                         \
		.command = (command_), .status = SCSI_CHECK_CONDITION, .sense = { \
			.valid = true,                                            \
			.key = (key_),                                            \
			.asc = (asc_),                                            \
			.ascq = (ascq_)                                           \
		}                                                                 \
	}

static const struct row rows[] = {
	{ "GOOD completes the command",
	  { .command = READ },
	  3,
	  0,
	  false,
	  DSM_STEP_DONE,
	  0,
	  0,
	  0,
	  0,
	  0,
	  0 },
	{ "MEDIUM ERROR fails immediately", SENSE(READ, 3, 0x11, 0), 3, 0, false, DSM_STEP_FAIL,
	  ENODATA, 0, 0, 0, 0, 0 },
	{ "endless unit attention: 5 retries on the same path, 8 on other paths, the last 5 "
	  "delayed",
	  SENSE(READ, 6, 0x29, 0), 3, 0, false, DSM_STEP_FAIL, EIO, 5, 8, 0, 0, 500 },
	{ "endless unit attention, one path: 13 retries, the last 8 delayed",
	  SENSE(READ, 6, 0x29, 0), 0, 0, false, DSM_STEP_FAIL, EIO, 5, 8, 0, 0, 800 },
	{ "internal target failure: one retry on another path", SENSE(READ, 4, 0x44, 0), 3, 0,
	  false, DSM_STEP_FAIL, EREMOTEIO, 0, 1, 0, 0, 0 },
	{ "implicit transition failed: one retry on each other path", SENSE(READ, 6, 0x2a, 7), 3, 0,
	  false, DSM_STEP_FAIL, EIO, 0, 3, 0, 0, 0 },
	{ "implicit transition failed, 20 paths: at most 8 retries", SENSE(READ, 6, 0x2a, 7), 20, 0,
	  false, DSM_STEP_FAIL, EIO, 0, 8, 0, 0, 0 },
	{ "implicit transition failed, one path: one retry", SENSE(READ, 6, 0x2a, 7), 0, 0, false,
	  DSM_STEP_FAIL, EIO, 0, 1, 0, 0, 100 },
	{ "becoming ready: retried for 30 s, then fails paths up to the limit",
	  SENSE(READ, 2, 4, 1), 3, 0, false, DSM_STEP_FAIL, EIO, 30, 0, 256, 0, 30000 },
	{ "becoming ready: retries stop at the deadline", SENSE(READ, 2, 4, 1), 3, 4500, false,
	  DSM_STEP_FAIL, EIO, 4, 0, 0, 0, 4000 },
	{ "BUSY: backs off to 2 s and fails after 180 s",
	  { .command = READ, .status = SCSI_BUSY },
	  3,
	  0,
	  false,
	  DSM_STEP_FAIL,
	  EIO,
	  94,
	  0,
	  0,
	  0,
	  181100 },
	{ "BUSY: retries stop at the deadline",
	  { .command = READ, .status = SCSI_BUSY },
	  3,
	  1000,
	  false,
	  DSM_STEP_FAIL,
	  EIO,
	  3,
	  0,
	  0,
	  0,
	  700 },
	{ "BUSY: a retry exactly at the deadline is sent",
	  { .command = READ, .status = SCSI_BUSY },
	  3,
	  700,
	  false,
	  DSM_STEP_FAIL,
	  EIO,
	  3,
	  0,
	  0,
	  0,
	  700 },
	{ "BUSY: a retry 1 ms after the deadline is not sent",
	  { .command = READ, .status = SCSI_BUSY },
	  3,
	  699,
	  false,
	  DSM_STEP_FAIL,
	  EIO,
	  2,
	  0,
	  0,
	  0,
	  300 },
	{ "lost connection fails the path regardless of the deadline",
	  { .command = READ, .transport = DSM_TRANSPORT_LOST },
	  3,
	  10,
	  false,
	  DSM_STEP_FAIL,
	  EIO,
	  0,
	  0,
	  256,
	  0,
	  0 },
	{ "rejected command fails at most 8 paths",
	  { .command = READ, .transport = DSM_TRANSPORT_REJECTED },
	  3,
	  0,
	  false,
	  DSM_STEP_FAIL,
	  EIO,
	  0,
	  0,
	  8,
	  0,
	  0 },
	{ "all groups standby: other groups are tried immediately, then once a second for 60 s",
	  SENSE(READ, 2, 4, 0x0b), 3, 0, false, DSM_STEP_FAIL, EIO, 0, 63, 0, 0, 60000 },
	{ "transitioning, one path: retried on that path for 60 s", SENSE(READ, 2, 4, 0x0a), 0, 0,
	  false, DSM_STEP_FAIL, EIO, 60, 0, 0, 0, 60000 },
	{ "standby is reported to a probe without retries", SENSE(DSM_COMMAND_PROBE, 2, 4, 0x0b), 3,
	  0, false, DSM_STEP_FAIL, EIO, 0, 0, 0, 0, 0 },
	{ "RESERVATION CONFLICT fails immediately if reservations are not managed",
	  { .command = READ, .status = SCSI_RESERVATION_CONFLICT },
	  3,
	  0,
	  false,
	  DSM_STEP_FAIL,
	  EBADE,
	  0,
	  0,
	  0,
	  0,
	  0 },
	{ "RESERVATION CONFLICT is held four times, then fails",
	  { .command = READ, .status = SCSI_RESERVATION_CONFLICT },
	  3,
	  0,
	  true,
	  DSM_STEP_FAIL,
	  EBADE,
	  0,
	  0,
	  0,
	  4,
	  0 },
	{ "REGISTRATIONS PREEMPTED is held four times, then retried", SENSE(READ, 6, 0x2a, 5), 0, 0,
	  true, DSM_STEP_FAIL, EIO, 5, 8, 0, 4, 800 },
	{ "I/O to a stopped LUN fails the path", SENSE(READ, 2, 4, 2), 3, 0, false, DSM_STEP_FAIL,
	  EIO, 0, 0, 256, 0, 0 },
	{ "state-changing command with unknown outcome is read back",
	  { .command = DSM_COMMAND_STATE, .transport = DSM_TRANSPORT_LOST },
	  3,
	  0,
	  false,
	  DSM_STEP_READ_BACK,
	  EIO,
	  0,
	  0,
	  0,
	  0,
	  0 },
	{ "state-changing command is retried after a unit attention",
	  SENSE(DSM_COMMAND_STATE, 6, 0x29, 0), 0, 250, false, DSM_STEP_FAIL, EIO, 5, 2, 0, 0,
	  200 },
};

static const struct adjusted_row {
	struct dsm_retries retries;
	struct row row;
} adjusted_rows[] = {
	{ { 7, 0 },
	  { "retry-count sets the number of NOT READY retries before the path fails",
	    SENSE(READ, 2, 4, 0), 3, 0, false, DSM_STEP_FAIL, EIO, 7, 0, 256, 0, 7000 } },
	{ { 0, 20 },
	  { "retry-interval sets the delay between NOT READY retries", SENSE(READ, 2, 4, 0), 3, 0,
	    false, DSM_STEP_FAIL, EIO, 3, 0, 256, 0, 60 } },
	{ { 6, 2000 },
	  { "retry-count above the number of paths: HARDWARE ERROR is retried that many times",
	    SENSE(READ, 4, 0x44, 0), 1, 0, false, DSM_STEP_FAIL, EREMOTEIO, 0, 6, 0, 0, 12000 } },
	{ { DSM_RETRIES_MAX, DSM_RETRY_INTERVAL_MAX_MS },
	  { "maximum retry-count and retry-interval leave time for other paths",
	    SENSE(READ, 0xb, 0, 0), 1, 180000, false, DSM_STEP_FAIL, EIO, 30, 8, 0, 0, 150700 } },
	{ { 1, 5000 },
	  { "retry options do not apply to a unit attention", SENSE(READ, 6, 0x29, 0), 3, 0, false,
	    DSM_STEP_FAIL, EIO, 5, 8, 0, 0, 500 } },
	{ { 1, 5000 },
	  { "retry options do not apply to a LUN that is becoming ready", SENSE(READ, 2, 4, 1), 3,
	    0, false, DSM_STEP_FAIL, EIO, 30, 0, 256, 0, 30000 } },
	{ { 9, 5000 },
	  { "retry options do not apply to MEDIUM ERROR", SENSE(READ, 3, 0x11, 0), 3, 0, false,
	    DSM_STEP_FAIL, ENODATA, 0, 0, 0, 0, 0 } },
	{ { 30, 5000 },
	  { "retry options do not apply to a rejected command",
	    { .command = READ, .transport = DSM_TRANSPORT_REJECTED },
	    3,
	    0,
	    false,
	    DSM_STEP_FAIL,
	    EIO,
	    0,
	    0,
	    8,
	    0,
	    0 } },
};

static void run_case(const struct row *row, struct dsm_retries retries)
{
	const uint64_t begin_ms = 0xffffff00; /* the low 32 bits wrap during the test */
	struct dsm_attempts attempts = { 0 };
	struct dsm_retry_context choices = {
		.now_ms = begin_ms,
		.deadline_ms = begin_ms + row->deadline_ms,
		.has_deadline = row->deadline_ms != 0,
		.can_check_resv = row->can_check_resv,
		.other_paths = row->other_paths,
		.retries = retries,
	};
	unsigned int steps[DSM_STEP_READ_BACK + 1] = { 0 };
	struct dsm_step step;

	do {
		step = dsm_decide(dsm_classify(&row->outcome), row->outcome.command, &attempts,
				  &choices);
		steps[step.kind]++;
		if (step.at_ms > choices.now_ms)
			choices.now_ms = step.at_ms;
		assert_true(steps[step.kind] < 1000);
	} while (step.kind != DSM_STEP_DONE && step.kind != DSM_STEP_FAIL &&
		 step.kind != DSM_STEP_READ_BACK);
	assert_int_equal(step.kind, row->end);
	assert_int_equal(step.error, row->error);
	assert_int_equal(steps[DSM_STEP_SAME], row->same);
	assert_int_equal(steps[DSM_STEP_OTHER], row->other);
	assert_int_equal(steps[DSM_STEP_FAIL_PATH], row->failed);
	assert_int_equal(steps[DSM_STEP_HOLD], row->held);
	assert_int_equal(choices.now_ms - begin_ms, row->took_ms);
}

static void check_row(void **state)
{
	run_case(*state, (struct dsm_retries){ 0 });
}

static void check_adjusted_row(void **state)
{
	const struct adjusted_row *adjusted = *state;

	run_case(&adjusted->row, adjusted->retries);
}

/* If retry-count applied to unit attentions, a mere notification could fail I/O. */
static void retried_unit_attention_rules_are_flagged(void **state)
{
	const struct dsm_rule *rule;

	for (size_t i = 0; (rule = dsm_rule_at(i)); i++)
		if (rule->sense == DSM_RULE_CURRENT && rule->key_first == 6 && rule->retries > 0)
			assert_true(rule->events & DSM_EVENT_ATTENTION);
}

/* A different error resets the retry count, but the total number of attempts is limited. */
static void alternating_errors_stop_at_attempt_limit(void **state)
{
	const struct dsm_outcome outcomes[] = {
		SENSE(READ, 6, 0x29, 0),
		SENSE(READ, 0xb, 0x00, 6),
	};
	struct dsm_attempts attempts = { 0 };
	const struct dsm_retry_context choices = { .now_ms = 1 };
	unsigned int count = 0;
	struct dsm_step step;

	do {
		step = dsm_decide(dsm_classify(&outcomes[count % 2]), READ, &attempts, &choices);
		count++;
	} while (step.kind == DSM_STEP_SAME && count < 10000);
	assert_int_equal(step.kind, DSM_STEP_FAIL);
	assert_int_equal(count, DSM_ATTEMPTS_MAX + 1);
}

static void alua_transition_fails_after_transition_time(void **state)
{
	const struct dsm_outcome outcome = SENSE(READ, 2, 4, 0x0a);
	struct dsm_attempts attempts = { 0 };
	struct dsm_retry_context choices = { .now_ms = 5, .transition_ms = 3000 };
	const struct dsm_rule *rule = dsm_classify(&outcome);

	assert_int_equal(dsm_decide(rule, READ, &attempts, &choices).kind, DSM_STEP_SAME);
	choices.now_ms = 3004;
	assert_int_equal(dsm_decide(rule, READ, &attempts, &choices).kind, DSM_STEP_SAME);
	choices.now_ms = 3005;
	assert_int_equal(dsm_decide(rule, READ, &attempts, &choices).kind, DSM_STEP_FAIL);
}

static void timeout_fails_path_until_deadline_then_io(void **state)
{
	const struct dsm_outcome outcome = { .command = READ, .transport = DSM_TRANSPORT_TIMEOUT };
	struct dsm_attempts attempts = { 0 };
	struct dsm_retry_context choices = { .now_ms = 5,
					     .deadline_ms = 60000,
					     .has_deadline = true };
	const struct dsm_rule *rule = dsm_classify(&outcome);

	assert_int_equal(dsm_decide(rule, READ, &attempts, &choices).kind, DSM_STEP_FAIL_PATH);
	choices.now_ms = 60000;
	assert_int_equal(dsm_decide(rule, READ, &attempts, &choices).kind, DSM_STEP_FAIL_PATH);
	choices.now_ms = 60001;
	assert_int_equal(dsm_decide(rule, READ, &attempts, &choices).kind, DSM_STEP_FAIL);
	choices.has_deadline = false;
	assert_int_equal(dsm_decide(rule, READ, &attempts, &choices).kind, DSM_STEP_FAIL_PATH);
}

static void conflict_holds_io_only_until_deadline(void **state)
{
	const struct dsm_outcome outcome = { .command = READ, .status = SCSI_RESERVATION_CONFLICT };
	struct dsm_attempts attempts = { 0 };
	struct dsm_retry_context choices = {
		.now_ms = 60000, .deadline_ms = 60000, .has_deadline = true, .can_check_resv = true
	};
	const struct dsm_rule *rule = dsm_classify(&outcome);

	assert_int_equal(dsm_decide(rule, READ, &attempts, &choices).kind, DSM_STEP_HOLD);
	choices.now_ms = 60001;
	assert_int_equal(dsm_decide(rule, READ, &attempts, &choices).kind, DSM_STEP_FAIL);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 5 + ARRAY_SIZE(adjusted_rows)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	tests[ARRAY_SIZE(rows)] =
		(struct CMUnitTest)cmocka_unit_test(alternating_errors_stop_at_attempt_limit);
	tests[ARRAY_SIZE(rows) + 1] =
		(struct CMUnitTest)cmocka_unit_test(alua_transition_fails_after_transition_time);
	tests[ARRAY_SIZE(rows) + 2] =
		(struct CMUnitTest)cmocka_unit_test(timeout_fails_path_until_deadline_then_io);
	tests[ARRAY_SIZE(rows) + 3] =
		(struct CMUnitTest)cmocka_unit_test(conflict_holds_io_only_until_deadline);
	tests[ARRAY_SIZE(rows) + 4] =
		(struct CMUnitTest)cmocka_unit_test(retried_unit_attention_rules_are_flagged);
	for (size_t i = 0; i < ARRAY_SIZE(adjusted_rows); i++)
		tests[ARRAY_SIZE(rows) + 5 + i] =
			(struct CMUnitTest){ .name = adjusted_rows[i].row.name,
					     .test_func = check_adjusted_row,
					     .initial_state = (void *)&adjusted_rows[i] };
	return cmocka_run_group_tests_name("dsm decide", tests, NULL, NULL);
}
