/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Disposition of command outcomes: a test case for each rule in the table, and consistency checks.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"

#include "pathd/dsm-verdict.h"
#include "pathd/scsi-cdb.h"

struct row {
	const char *name;
	struct dsm_outcome outcome;
	enum dsm_action action;
	enum dsm_action then;
	unsigned int retries;
	uint32_t window_ms;
	uint32_t delay_ms;
	int error;
	uint32_t events;
};

#define R DSM_COMMAND_READ
#define W DSM_COMMAND_WRITE
#define I DSM_COMMAND_IDEMPOTENT
#define S DSM_COMMAND_STATE
#define P DSM_COMMAND_PROBE

#define TRANSPORT(command_, transport_)                                        \
	{                                                                      \
		.command = (command_), .transport = DSM_TRANSPORT_##transport_ \
	}
#define STATUS(command_, status_)                               \
	{                                                       \
		.command = (command_), .status = SCSI_##status_ \
	}
#define SENSE(command_, key_, asc_, ascq_)                                        \
	{                                                                         \
		.command = (command_), .status = SCSI_CHECK_CONDITION, .sense = { \
			.valid = true,                                            \
			.key = (key_),                                            \
			.asc = (asc_),                                            \
			.ascq = (ascq_)                                           \
		}                                                                 \
	}
#define CONFIGURED(command_, status_, remedy_)                                       \
	{                                                                            \
		.command = (command_), .status = SCSI_##status_,                     \
		.sense = { .valid = true, .key = 9 }, .remedy = DSM_REMEDY_##remedy_ \
	}

/* action, then, retries, window, delay, error */
#define OK DSM_ACTION_OK, DSM_ACTION_OK, 0, 0, 0, 0
#define CALLER(error) DSM_ACTION_CALLER, DSM_ACTION_CALLER, 0, 0, 0, error
#define READ_BACK(error) DSM_ACTION_READ_BACK, DSM_ACTION_READ_BACK, 0, 0, 0, error
#define FAIL_PATH(error) DSM_ACTION_FAIL_PATH, DSM_ACTION_FAIL_PATH, 0, 0, 0, error
#define OTHER(times, then, error) DSM_ACTION_RETRY_OTHER, DSM_ACTION_##then, times, 0, 0, error
#define SAME(times, delay, then, error) \
	DSM_ACTION_RETRY_SAME, DSM_ACTION_##then, times, 0, delay, error
#define WAIT(window, then, error) DSM_ACTION_RETRY_SAME, DSM_ACTION_##then, 0, window, 1000, error
#define BUSY DSM_ACTION_BUSY, DSM_ACTION_FAIL_PATH, 0, 180000, 100, EIO
#define REFRESH DSM_ACTION_PG_REFRESH, DSM_ACTION_FAIL_PATH, 0, 60000, 1000, EIO
#define ATTENTION SAME(5, 0, RETRY_OTHER, EIO)
#define PREEMPTED DSM_ACTION_PREEMPT_UA, DSM_ACTION_RETRY_OTHER, 5, 0, 0, EIO

#define LOGGED DSM_EVENT_ATTENTION
#define PATH_ERROR DSM_EVENT_PATH_ERROR
#define RESET (LOGGED | DSM_EVENT_RESET | DSM_EVENT_PG_REFRESH | DSM_EVENT_RESV_CHECK)

static const struct row rows[] = {
	/* Configured sense rules. */
	{ "a sense rule retries", CONFIGURED(W, CHECK_CONDITION, RETRY),
	  WAIT(30000, FAIL_PATH, EIO), 0 },
	{ "a sense rule fails the path", CONFIGURED(R, CHECK_CONDITION, FAIL_PATH), FAIL_PATH(EIO),
	  0 },
	{ "a sense rule reports standby", CONFIGURED(P, CHECK_CONDITION, STANDBY), FAIL_PATH(EIO),
	  DSM_EVENT_NOT_OWNER },
	{ "no sense rule repeats a state-changing command", CONFIGURED(S, CHECK_CONDITION, RETRY),
	  READ_BACK(EREMOTEIO), 0 },
	{ "no sense rule overrides a reservation conflict",
	  CONFIGURED(W, RESERVATION_CONFLICT, RETRY), DSM_ACTION_RESV_CHECK, DSM_ACTION_CALLER,
	  .error = EBADE, .events = DSM_EVENT_RESV_CHECK },

	/* Transport errors. */
	{ "no connection", TRANSPORT(R, NO_CONNECTION), FAIL_PATH(EIO), 0 },
	{ "no connection, state-changing: not sent, so retried on another path",
	  TRANSPORT(S, NO_CONNECTION), FAIL_PATH(EIO), 0 },
	{ "login refused", TRANSPORT(W, LOGIN_REFUSED), FAIL_PATH(EACCES), 0 },
	{ "target moved", TRANSPORT(R, TARGET_MOVED), FAIL_PATH(EIO), 0 },
	{ "lost, state-changing: read back", TRANSPORT(S, LOST), READ_BACK(EIO), 0 },
	{ "lost read", TRANSPORT(R, LOST), FAIL_PATH(EIO), 0 },
	{ "lost write", TRANSPORT(W, LOST), FAIL_PATH(EIO), 0 },
	{ "logout, state-changing: read back", TRANSPORT(S, LOGOUT), READ_BACK(EIO), 0 },
	{ "logout", TRANSPORT(W, LOGOUT), FAIL_PATH(EIO), 0 },
	{ "timeout, state-changing: read back", TRANSPORT(S, TIMEOUT), READ_BACK(ETIMEDOUT), 0 },
	{ "timeout", TRANSPORT(R, TIMEOUT), FAIL_PATH(ETIMEDOUT), 0 },
	{ "rejected, state-changing: read back", TRANSPORT(S, REJECTED), READ_BACK(EIO), 0 },
	{ "rejected", TRANSPORT(I, REJECTED), FAIL_PATH(EIO), 0 },
	{ "marginal path", TRANSPORT(W, MARGINAL), OTHER(0, FAIL_PATH, EIO), 0 },
	{ "path failed by the kernel, state-changing: read back", TRANSPORT(S, PATH_FAILED),
	  READ_BACK(EIO), 0 },
	{ "path failed by the kernel", TRANSPORT(W, PATH_FAILED), FAIL_PATH(EIO), 0 },
	{ "corrupted data, state-changing: read back", TRANSPORT(S, CORRUPT), READ_BACK(EIO), 0 },
	{ "corrupted data", TRANSPORT(R, CORRUPT), SAME(1, 0, RETRY_OTHER, EIO), PATH_ERROR },
	{ "blocked, state-changing: not sent", TRANSPORT(S, BLOCKED), FAIL_PATH(EIO), 0 },
	{ "local out of memory is not a path failure", TRANSPORT(R, NO_MEMORY), BUSY, 0 },

	/* SCSI status. */
	{ "good", STATUS(W, GOOD), OK, 0 },
	{ "condition met", STATUS(R, CONDITION_MET), OK, 0 },
	{ "busy", STATUS(W, BUSY), BUSY, 0 },
	{ "task set full", STATUS(R, TASK_SET_FULL), BUSY, DSM_EVENT_QUEUE_FULL },
	{ "task aborted, state-changing: read back", STATUS(S, TASK_ABORTED), READ_BACK(EIO), 0 },
	{ "task aborted", STATUS(W, TASK_ABORTED), SAME(5, 0, RETRY_OTHER, EIO), 0 },
	{ "ACA active", STATUS(R, ACA_ACTIVE), SAME(3, 1000, FAIL_PATH, EIO), 0 },
	{ "RESERVATION CONFLICT on a check means the path is up", STATUS(P, RESERVATION_CONFLICT),
	  OK, DSM_EVENT_RESV_CHECK },
	{ "RESERVATION CONFLICT is not a path failure", STATUS(W, RESERVATION_CONFLICT),
	  DSM_ACTION_RESV_CHECK, DSM_ACTION_CALLER, 0, 0, 0, EBADE, DSM_EVENT_RESV_CHECK },
	{ "no sense data, state-changing", STATUS(S, CHECK_CONDITION), READ_BACK(EIO), 0 },
	{ "no sense data", STATUS(R, CHECK_CONDITION), FAIL_PATH(EIO), 0 },
	{ "deferred error",
	  { .command = R,
	    .status = SCSI_CHECK_CONDITION,
	    .sense = { .valid = true, .deferred = true, .key = 3, .asc = 0x0c } },
	  SAME(1, 0, RETRY_OTHER, EIO),
	  DSM_EVENT_HEALTH },
	{ "unknown status", { .command = R, .status = 0x7e }, FAIL_PATH(EIO), 0 },

	/* Sense keys 0 no sense, 1 recovered error, F completed. */
	{ "0/00/00, state-changing", SENSE(S, 0, 0, 0), READ_BACK(EIO), 0 },
	{ "0/00/00", SENSE(R, 0, 0, 0), OTHER(3, FAIL_PATH, EIO), 0 },
	{ "0/5D", SENSE(R, 0, 0x5d, 0), OK, DSM_EVENT_HEALTH },
	{ "0/0B", SENSE(R, 0, 0x0b, 1), OK, DSM_EVENT_HEALTH },
	{ "0/other", SENSE(R, 0, 0x17, 1), OK, 0 },
	{ "1/5D SMART", SENSE(W, 1, 0x5d, 0x10), OK, DSM_EVENT_HEALTH },
	{ "1/0B warning", SENSE(W, 1, 0x0b, 0x01), OK, DSM_EVENT_HEALTH },
	{ "1/other recovered", SENSE(R, 1, 0x17, 0), OK, 0 },
	{ "F completed", SENSE(R, 0xf, 0, 0), OK, 0 },

	/* 2 not ready. */
	{ "2/04/00", SENSE(R, 2, 4, 0), SAME(3, 1000, FAIL_PATH, EIO), 0 },
	{ "2/04/01", SENSE(R, 2, 4, 1), WAIT(30000, FAIL_PATH, EIO), 0 },
	{ "2/04/02", SENSE(R, 2, 4, 2), DSM_ACTION_START_UNIT, DSM_ACTION_FAIL_PATH, 0, 0, 0, EIO,
	  0 },
	{ "2/04/03", SENSE(R, 2, 4, 3), FAIL_PATH(EIO), DSM_EVENT_NOT_OWNER },
	{ "2/04/04", SENSE(R, 2, 4, 4), WAIT(180000, FAIL_PATH, EIO), 0 },
	{ "2/04/05", SENSE(R, 2, 4, 5), WAIT(180000, FAIL_PATH, EIO), 0 },
	{ "2/04/06", SENSE(R, 2, 4, 6), WAIT(180000, FAIL_PATH, EIO), 0 },
	{ "2/04/07", SENSE(R, 2, 4, 7), WAIT(180000, FAIL_PATH, EIO), 0 },
	{ "2/04/08", SENSE(R, 2, 4, 8), WAIT(180000, FAIL_PATH, EIO), 0 },
	{ "2/04/09", SENSE(R, 2, 4, 9), WAIT(180000, FAIL_PATH, EIO), 0 },
	{ "2/04/0A", SENSE(R, 2, 4, 0x0a), REFRESH, DSM_EVENT_PG_REFRESH },
	{ "2/04/0B", SENSE(W, 2, 4, 0x0b), REFRESH, DSM_EVENT_PG_REFRESH | DSM_EVENT_STANDBY },
	{ "2/04/0C", SENSE(W, 2, 4, 0x0c), REFRESH, DSM_EVENT_PG_REFRESH | DSM_EVENT_UNAVAILABLE },
	{ "2/04/11", SENSE(R, 2, 4, 0x11), WAIT(180000, FAIL_PATH, EIO), 0 },
	{ "2/04/12", SENSE(R, 2, 4, 0x12), FAIL_PATH(EIO),
	  DSM_EVENT_PG_REFRESH | DSM_EVENT_UNAVAILABLE },
	{ "2/04/14", SENSE(W, 2, 4, 0x14), WAIT(180000, CALLER, ENOSPC), DSM_EVENT_SPACE },
	{ "2/04/1A", SENSE(R, 2, 4, 0x1a), WAIT(180000, FAIL_PATH, EIO), 0 },
	{ "2/04/1B", SENSE(R, 2, 4, 0x1b), WAIT(180000, FAIL_PATH, EIO), 0 },
	{ "2/04/1D", SENSE(R, 2, 4, 0x1d), WAIT(180000, FAIL_PATH, EIO), 0 },
	{ "2/04/24", SENSE(R, 2, 4, 0x24), CALLER(EIO), 0 },
	{ "2/04/25", SENSE(R, 2, 4, 0x25), CALLER(EIO), 0 },
	{ "2/08/00, state-changing: LIO may have executed it", SENSE(S, 2, 8, 0), READ_BACK(EIO),
	  0 },
	{ "2/08/00", SENSE(W, 2, 8, 0), SAME(2, 100, FAIL_PATH, EIO), 0 },
	{ "2/3A", SENSE(R, 2, 0x3a, 1), CALLER(ENOMEDIUM), DSM_EVENT_MEDIUM },
	{ "2/other", SENSE(R, 2, 0x05, 0), SAME(3, 1000, FAIL_PATH, EIO), 0 },

	/* 3 medium error. */
	{ "3/11", SENSE(R, 3, 0x11, 4), CALLER(ENODATA), DSM_EVENT_MEDIUM },
	{ "3/13", SENSE(R, 3, 0x13, 0), CALLER(ENODATA), DSM_EVENT_MEDIUM },
	{ "3/14", SENSE(R, 3, 0x14, 1), CALLER(ENODATA), DSM_EVENT_MEDIUM },
	{ "3/0C", SENSE(W, 3, 0x0c, 2), SAME(1, 0, CALLER, ENODATA), DSM_EVENT_MEDIUM },
	{ "3/31", SENSE(R, 3, 0x31, 0), SAME(1, 0, CALLER, ENODATA), DSM_EVENT_MEDIUM },

	/* 4 hardware error. */
	{ "4/67/0A", SENSE(S, 4, 0x67, 0x0a), CALLER(EREMOTEIO), DSM_EVENT_PG_REFRESH },
	{ "4/5D", SENSE(R, 4, 0x5d, 0), CALLER(EREMOTEIO), DSM_EVENT_HEALTH },
	{ "4/xx, state-changing", SENSE(S, 4, 0x44, 0), READ_BACK(EREMOTEIO), 0 },
	{ "4/3E/02", SENSE(R, 4, 0x3e, 2), OTHER(3, CALLER, EREMOTEIO), PATH_ERROR },
	{ "4/4B/06", SENSE(R, 4, 0x4b, 6), OTHER(3, CALLER, EREMOTEIO), PATH_ERROR },
	{ "4/44/00", SENSE(R, 4, 0x44, 0), OTHER(1, CALLER, EREMOTEIO), PATH_ERROR },
	{ "4/other", SENSE(W, 4, 0x09, 0), OTHER(1, CALLER, EREMOTEIO), PATH_ERROR },

	/* 5 illegal request. */
	{ "5/10", SENSE(R, 5, 0x10, 1), CALLER(EILSEQ), 0 },
	{ "5/20", SENSE(R, 5, 0x20, 0), CALLER(EREMOTEIO), 0 },
	{ "5/21", SENSE(R, 5, 0x21, 0), CALLER(EREMOTEIO), DSM_EVENT_CAPACITY },
	{ "5/22", SENSE(R, 5, 0x22, 0), CALLER(EREMOTEIO), 0 },
	{ "5/24", SENSE(S, 5, 0x24, 0), CALLER(EREMOTEIO), 0 },
	{ "5/25", SENSE(R, 5, 0x25, 0), DSM_ACTION_LUN_GONE, DSM_ACTION_FAIL_PATH, 0, 0, 0, EIO,
	  DSM_EVENT_IDENT_FIRST | DSM_EVENT_LUNS },
	{ "5/26/00", SENSE(S, 5, 0x26, 0), CALLER(EREMOTEIO), 0 },
	{ "5/26/04", SENSE(S, 5, 0x26, 4), CALLER(EINVAL), 0 },
	{ "5/27", SENSE(W, 5, 0x27, 0), CALLER(EROFS), DSM_EVENT_READ_ONLY },
	{ "5/2C", SENSE(W, 5, 0x2c, 0), SAME(1, 0, CALLER, EREMOTEIO), 0 },
	{ "5/55/04", SENSE(S, 5, 0x55, 4), CALLER(ENOSPC), 0 },
	{ "5/94/01", SENSE(W, 5, 0x94, 1), FAIL_PATH(EIO), DSM_EVENT_NOT_OWNER },
	{ "5/74", SENSE(R, 5, 0x74, 0x71), CALLER(EACCES), 0 },

	/* 6 unit attention. */
	{ "6/04/0A", SENSE(R, 6, 4, 0x0a), REFRESH, DSM_EVENT_PG_REFRESH },
	{ "6/28/00", SENSE(R, 6, 0x28, 0), ATTENTION,
	  LOGGED | DSM_EVENT_IDENT_FIRST | DSM_EVENT_CAPACITY },
	{ "6/29/00", SENSE(R, 6, 0x29, 0), ATTENTION, RESET },
	{ "6/29/01", SENSE(R, 6, 0x29, 1), ATTENTION, RESET | DSM_EVENT_IDENT },
	{ "6/29/02", SENSE(R, 6, 0x29, 2), ATTENTION, RESET },
	{ "6/29/03", SENSE(R, 6, 0x29, 3), ATTENTION, RESET },
	{ "6/29/04", SENSE(S, 6, 0x29, 4), ATTENTION, RESET },
	{ "6/29/07", SENSE(R, 6, 0x29, 7), ATTENTION,
	  LOGGED | DSM_EVENT_NEXUS_LOSS | DSM_EVENT_RESV_CHECK },
	{ "6/2A/00", SENSE(R, 6, 0x2a, 0), ATTENTION, LOGGED | DSM_EVENT_IDENT },
	{ "6/2A/01", SENSE(R, 6, 0x2a, 1), ATTENTION, LOGGED | DSM_EVENT_IDENT },
	{ "6/2A/02", SENSE(R, 6, 0x2a, 2), ATTENTION, LOGGED },
	{ "6/2A/03", SENSE(W, 6, 0x2a, 3), PREEMPTED, LOGGED | DSM_EVENT_RESV_CHECK },
	{ "6/2A/04", SENSE(W, 6, 0x2a, 4), ATTENTION, LOGGED | DSM_EVENT_RESV_CHECK },
	{ "6/2A/05", SENSE(W, 6, 0x2a, 5), PREEMPTED, LOGGED | DSM_EVENT_RESV_CHECK },
	{ "6/2A/06", SENSE(R, 6, 0x2a, 6), ATTENTION, LOGGED | DSM_EVENT_PG_REFRESH },
	{ "6/2A/07", SENSE(R, 6, 0x2a, 7), OTHER(0, FAIL_PATH, EIO),
	  LOGGED | DSM_EVENT_PG_REFRESH },
	{ "6/2A/09", SENSE(R, 6, 0x2a, 9), ATTENTION, LOGGED | DSM_EVENT_CAPACITY },
	{ "6/2F/00", SENSE(W, 6, 0x2f, 0), SAME(1, 0, RETRY_OTHER, EIO),
	  LOGGED | DSM_EVENT_RESV_CHECK },
	{ "6/2F/02", SENSE(W, 6, 0x2f, 2), SAME(1, 0, RETRY_OTHER, EIO),
	  LOGGED | DSM_EVENT_RESV_CHECK },
	{ "6/38/07", SENSE(W, 6, 0x38, 7), ATTENTION, LOGGED | DSM_EVENT_SPACE },
	{ "6/3F/00", SENSE(R, 6, 0x3f, 0), ATTENTION, LOGGED },
	{ "6/3F/01", SENSE(R, 6, 0x3f, 1), ATTENTION, LOGGED | DSM_EVENT_IDENT },
	{ "6/3F/03", SENSE(R, 6, 0x3f, 3), ATTENTION, LOGGED | DSM_EVENT_IDENT_FIRST },
	{ "6/3F/05", SENSE(R, 6, 0x3f, 5), ATTENTION, LOGGED | DSM_EVENT_IDENT_FIRST },
	{ "6/3F/0E", SENSE(R, 6, 0x3f, 0x0e), ATTENTION, LOGGED | DSM_EVENT_LUNS },
	{ "6/5A", SENSE(R, 6, 0x5a, 1), ATTENTION, LOGGED },

	/* 7 and above. */
	{ "7/10", SENSE(W, 7, 0x10, 0), CALLER(EILSEQ), 0 },
	{ "7/27/07", SENSE(W, 7, 0x27, 7), CALLER(ENOSPC), DSM_EVENT_SPACE },
	{ "7/27/00", SENSE(W, 7, 0x27, 0), CALLER(EROFS), DSM_EVENT_READ_ONLY },
	{ "7/other", SENSE(W, 7, 0x20, 2), CALLER(EACCES), 0 },
	{ "8", SENSE(R, 8, 0, 5), CALLER(EREMOTEIO), 0 },
	{ "9, state-changing", SENSE(S, 9, 0x80, 0), READ_BACK(EREMOTEIO), 0 },
	{ "9", SENSE(R, 9, 0x80, 0), OTHER(1, CALLER, EREMOTEIO), PATH_ERROR },
	{ "A", SENSE(I, 0xa, 0, 0), CALLER(EREMOTEIO), 0 },
	{ "B/10", SENSE(R, 0xb, 0x10, 1), CALLER(EILSEQ), 0 },
	{ "B, state-changing", SENSE(S, 0xb, 0x4b, 0), READ_BACK(EIO), 0 },
	{ "B/00/06", SENSE(R, 0xb, 0, 6), SAME(5, 0, RETRY_OTHER, EIO), 0 },
	{ "B/08", SENSE(R, 0xb, 0x08, 0), SAME(1, 0, RETRY_OTHER, EIO), PATH_ERROR },
	{ "B/47", SENSE(W, 0xb, 0x47, 3), SAME(1, 0, RETRY_OTHER, EIO), PATH_ERROR },
	{ "C", SENSE(R, 0xc, 0, 0), CALLER(EREMOTEIO), 0 },
	{ "D", SENSE(W, 0xd, 0, 0), CALLER(EREMOTEIO), 0 },
	{ "E", SENSE(S, 0xe, 0x1d, 0), CALLER(EREMOTEIO), 0 },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	const struct dsm_rule *rule = dsm_classify(&row->outcome);

	assert_int_equal(rule->action, row->action);
	assert_int_equal(rule->then, row->then);
	assert_int_equal(rule->retries, row->retries);
	assert_int_equal(rule->window_ms, row->window_ms);
	assert_int_equal(rule->delay_ms, row->delay_ms);
	assert_int_equal(rule->error, row->error);
	assert_int_equal(rule->events, row->events);
}

/* A rule that no test case matches is untested, or shadowed by an earlier rule. */
static void every_rule_has_a_test_case(void **state)
{
	for (size_t i = 0; dsm_rule_at(i); i++) {
		bool reached = false;

		for (size_t j = 0; j < ARRAY_SIZE(rows); j++)
			reached = reached || dsm_classify(&rows[j].outcome) == dsm_rule_at(i);
		if (!reached)
			fail_msg("no test case covers rule \"%s\"", dsm_rule_at(i)->name);
	}
}

/* Check that each rule is complete, and that its retries are bounded. */
static void rules_are_consistent_and_bounded(void **state)
{
	for (size_t i = 0; dsm_rule_at(i); i++) {
		const struct dsm_rule *rule = dsm_rule_at(i);

		assert_non_null(rule->name);
		assert_true((rule->error == 0) == (rule->action == DSM_ACTION_OK));
		if (rule->action == DSM_ACTION_RETRY_SAME)
			assert_true(rule->retries || rule->window_ms);
		if (rule->action == DSM_ACTION_BUSY)
			assert_true(rule->window_ms);
	}
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 2] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	tests[ARRAY_SIZE(rows)] = (struct CMUnitTest)cmocka_unit_test(every_rule_has_a_test_case);
	tests[ARRAY_SIZE(rows) + 1] =
		(struct CMUnitTest)cmocka_unit_test(rules_are_consistent_and_bounded);
	return cmocka_run_group_tests_name("dsm command disposition", tests, NULL, NULL);
}
