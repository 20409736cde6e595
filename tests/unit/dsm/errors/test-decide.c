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
	/* expected results */
	enum dsm_step_kind end;
	int error;
	unsigned int same, other;
	uint64_t took_ms;
	unsigned int held; /* if not 0, reservations are managed */
	/* further input */
	uint64_t deadline_ms; /* 0: none */
	bool last_path;       /* with no-path = fail */
	struct dsm_retries retries;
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

#define STATUS(status_)                              \
	{                                            \
		.command = READ, .status = (status_) \
	}
#define TRANSPORT(command_, transport_)                                        \
	{                                                                      \
		.command = (command_), .transport = DSM_TRANSPORT_##transport_ \
	}
#define FAILS(error_) .end = DSM_STEP_FAIL, .error = (error_)
#define FAILS_PATH .end = DSM_STEP_FAIL_PATH
#define RETRIES(same_, other_, ms) .same = (same_), .other = (other_), .took_ms = (ms)

static const struct row rows[] = {
	{ "GOOD completes the command", STATUS(SCSI_GOOD), 3, .end = DSM_STEP_DONE },
	{ "MEDIUM ERROR fails immediately", SENSE(READ, 3, 0x11, 0), 3, FAILS(ENODATA) },
	{ "endless unit attention: 5 retries on the same path and 8 on others, then the path fails",
	  SENSE(READ, 6, 0x29, 0), 3, FAILS_PATH, RETRIES(5, 8, 500) },
	{ "endless unit attention, one path: 13 retries, the last 8 delayed",
	  SENSE(READ, 6, 0x29, 0), 0, FAILS_PATH, RETRIES(5, 8, 800) },
	{ "internal target failure: one retry on another path", SENSE(READ, 4, 0x44, 0), 3,
	  FAILS(EREMOTEIO), RETRIES(0, 1, 0) },
	{ "implicit transition failed: one retry on each other path", SENSE(READ, 6, 0x2a, 7), 3,
	  FAILS_PATH, RETRIES(0, 3, 0) },
	{ "implicit transition failed, 20 paths: at most 8 retries", SENSE(READ, 6, 0x2a, 7), 20,
	  FAILS_PATH, RETRIES(0, 8, 0) },
	{ "implicit transition failed, one path: one retry", SENSE(READ, 6, 0x2a, 7), 0, FAILS_PATH,
	  RETRIES(0, 1, 100) },
	{ "becoming ready: the path fails after 3 s", SENSE(READ, 2, 4, 1), 3, FAILS_PATH,
	  RETRIES(3, 0, 3000) },
	{ "becoming ready: the last path fails after 30 s with no-path = fail",
	  SENSE(READ, 2, 4, 1), 0, FAILS_PATH, RETRIES(30, 0, 30000), .last_path = true },
	{ "format in progress: the path fails after 3 s", SENSE(READ, 2, 4, 4), 3, FAILS_PATH,
	  RETRIES(3, 0, 3000) },
	{ "space allocation in progress: fails after 180 s without a path failure",
	  SENSE(READ, 2, 4, 0x14), 3, FAILS(ENOSPC), RETRIES(180, 0, 180000) },
	{ "BUSY: the path fails after 3 s", STATUS(SCSI_BUSY), 3, FAILS_PATH, RETRIES(5, 0, 3100) },
	{ "TASK SET FULL that a lower queue depth cannot avoid: the path fails after 3 s",
	  STATUS(SCSI_TASK_SET_FULL), 3, FAILS_PATH, RETRIES(5, 0, 3100) },
	{ "BUSY: the last path fails after 180 s with no-path = fail", STATUS(SCSI_BUSY), 0,
	  FAILS_PATH, RETRIES(94, 0, 181100), .last_path = true },
	{ "BUSY: a retry exactly at the deadline is sent", STATUS(SCSI_BUSY), 3, FAILS(EIO),
	  RETRIES(3, 0, 700), .deadline_ms = 700 },
	{ "BUSY: a retry 1 ms after the deadline is not sent", STATUS(SCSI_BUSY), 3, FAILS(EIO),
	  RETRIES(2, 0, 300), .deadline_ms = 699 },
	{ "lost connection fails the path", TRANSPORT(READ, LOST), 3, FAILS_PATH },
	{ "timeout fails the path", TRANSPORT(READ, TIMEOUT), 3, FAILS_PATH },
	{ "rejected command fails the path", TRANSPORT(READ, REJECTED), 3, FAILS_PATH },
	{ "standby: other paths are tried immediately, then once a second for 3 s",
	  SENSE(READ, 2, 4, 0x0b), 3, FAILS_PATH, RETRIES(0, 6, 3000) },
	{ "endless transition: the path fails after 3 s", SENSE(READ, 2, 4, 0x0a), 0, FAILS_PATH,
	  RETRIES(3, 0, 3000) },
	{ "endless transition: the last path fails after 60 s with no-path = fail",
	  SENSE(READ, 2, 4, 0x0a), 0, FAILS_PATH, RETRIES(60, 0, 60000), .last_path = true },
	{ "standby is reported to a probe without retries", SENSE(DSM_COMMAND_PROBE, 2, 4, 0x0b), 3,
	  FAILS(EIO) },
	{ "RESERVATION CONFLICT fails immediately if reservations are not managed",
	  STATUS(SCSI_RESERVATION_CONFLICT), 3, FAILS(EBADE) },
	{ "RESERVATION CONFLICT is held four times, then fails", STATUS(SCSI_RESERVATION_CONFLICT),
	  3, FAILS(EBADE), .held = 4 },
	{ "REGISTRATIONS PREEMPTED is held four times, then retried", SENSE(READ, 6, 0x2a, 5), 0,
	  FAILS_PATH, RETRIES(5, 8, 800), .held = 4 },
	{ "I/O to a stopped LUN fails the path", SENSE(READ, 2, 4, 2), 3, FAILS_PATH },
	{ "state-changing command with unknown outcome is read back",
	  TRANSPORT(DSM_COMMAND_STATE, LOST), 3, .end = DSM_STEP_READ_BACK, .error = EIO },
	{ "state-changing command is retried after a unit attention",
	  SENSE(DSM_COMMAND_STATE, 6, 0x29, 0), 0, FAILS(EIO), RETRIES(5, 2, 200),
	  .deadline_ms = 250 },

	{ "retry-count sets the number of NOT READY retries before the path fails",
	  SENSE(READ, 2, 4, 0), 3, FAILS_PATH, RETRIES(7, 0, 7000), .retries = { 7, 0 } },
	{ "retry-interval sets the delay between NOT READY retries", SENSE(READ, 2, 4, 0), 3,
	  FAILS_PATH, RETRIES(3, 0, 60), .retries = { 0, 20 } },
	{ "retry-count above the number of paths: HARDWARE ERROR is retried that many times",
	  SENSE(READ, 4, 0x44, 0), 1, FAILS(EREMOTEIO), RETRIES(0, 6, 12000),
	  .retries = { 6, 2000 } },
	{ "other paths are tried after the maximum retry-count and retry-interval",
	  SENSE(READ, 0xb, 0, 0), 1, FAILS_PATH, RETRIES(30, 8, 150700),
	  .retries = { DSM_RETRIES_MAX, DSM_RETRY_INTERVAL_MAX_MS } },
	{ "retry options do not apply to a unit attention", SENSE(READ, 6, 0x29, 0), 3, FAILS_PATH,
	  RETRIES(5, 8, 500), .retries = { 1, 5000 } },
	{ "retry options do not apply to a LUN that is becoming ready", SENSE(READ, 2, 4, 1), 3,
	  FAILS_PATH, RETRIES(3, 0, 3000), .retries = { 1, 5000 } },
	{ "retry options do not apply to MEDIUM ERROR", SENSE(READ, 3, 0x11, 0), 3, FAILS(ENODATA),
	  .retries = { 9, 5000 } },
	{ "retry options do not apply to a rejected command", TRANSPORT(READ, REJECTED), 3,
	  FAILS_PATH, .retries = { 30, 5000 } },
};

static void run_row(const struct row *row, struct dsm_attempts *attempts)
{
	const uint64_t begin_ms = 0xffffff00; /* the low 32 bits wrap during the test */
	struct dsm_retry_context context = {
		.now_ms = begin_ms,
		.deadline_ms = begin_ms + row->deadline_ms,
		.has_deadline = row->deadline_ms != 0,
		.can_check_resv = row->held > 0,
		.other_paths = row->other_paths,
		.may_fail_over = !row->last_path,
		.retries = row->retries,
	};
	unsigned int steps[DSM_STEP_READ_BACK + 1] = { 0 };
	struct dsm_step step;

	do {
		step = dsm_decide(dsm_classify(&row->outcome), row->outcome.command, attempts,
				  &context);
		steps[step.kind]++;
		if (step.at_ms > context.now_ms)
			context.now_ms = step.at_ms;
		assert_true(steps[step.kind] < 1000);
	} while (step.kind == DSM_STEP_SAME || step.kind == DSM_STEP_OTHER ||
		 step.kind == DSM_STEP_HOLD);
	assert_int_equal(step.kind, row->end);
	assert_int_equal(step.error, row->error);
	assert_int_equal(steps[DSM_STEP_SAME], row->same);
	assert_int_equal(steps[DSM_STEP_OTHER], row->other);
	assert_int_equal(steps[DSM_STEP_HOLD], row->held);
	assert_int_equal(context.now_ms - begin_ms, row->took_ms);
}

/* Each further path gets the same retries, and no number of path failures fails the command. */
static void check_row(void **state)
{
	const struct row *row = *state;
	const unsigned int paths = row->end == DSM_STEP_FAIL_PATH && !row->held ? 300 : 1;
	struct dsm_attempts attempts = { 0 };

	for (unsigned int i = 0; i < paths; i++)
		run_row(row, &attempts);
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
static void alternating_errors_fail_path_at_attempt_limit(void **state)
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
	assert_int_equal(step.kind, DSM_STEP_FAIL_PATH);
	assert_int_equal(count, DSM_ATTEMPTS_MAX + 1);
}

int main(void)
{
	struct CMUnitTest tests[2 + ARRAY_SIZE(rows)] = {
		cmocka_unit_test(alternating_errors_fail_path_at_attempt_limit),
		cmocka_unit_test(retried_unit_attention_rules_are_flagged),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		tests[2 + i] = (struct CMUnitTest){ .name = rows[i].name,
						    .test_func = check_row,
						    .initial_state = (void *)&rows[i] };
	return cmocka_run_group_tests_name("dsm decide", tests, NULL, NULL);
}
