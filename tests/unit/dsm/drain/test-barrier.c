/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Write drain of one LUN: which responses confirm it, and which commands are sent until then. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"

#include "pathd/dsm-barrier.h"
#include "pathd/dsm-quirks.h"

#define RESPONSES_MAX 8
#define CONFIRMED DSM_PROBE_DONE

struct response {
	uint8_t status, key, asc, ascq;
	enum dsm_transport transport;
};

/** The LUN's VPD page 83h, with one designator. */
struct page {
	uint8_t bytes[24];
	bool simple; /* the LUN must not receive an ORDERED command */
};

static const struct page plain = { { 0, 0x83, 0, 12, 1, 3, 0, 8, 0x50, 0, 0, 0, 0, 0, 0, 1 },
				   false };
static const struct page lio = { { 0, 0x83, 0, 20, 1, 3, 0, 16, 0x60, 0x01, 0x40, 0x5a,
				   1, 2,    3, 4,  5, 6, 7, 8,  9,    10,   11,   12 },
				 true };
static const struct page lio_vendor = {
	{ 0, 0x83, 0, 14, 2, 1, 0, 10, 'L', 'I', 'O', '-', 'O', 'R', 'G', ' ', '4', '2' }, true
};

struct row {
	const char *name;
	struct response responses[RESPONSES_MAX]; /* the last one is repeated */
	size_t response_count;
	int end; /* PROVEN or a negative errno */
	uint8_t last_opcode;
	unsigned int commands;
	const struct page *page; /* NULL: the LUN has no page 83h */
};

#define CHECK(key, asc, ascq)                                                 \
	{                                                                     \
		SCSI_CHECK_CONDITION, key, asc, ascq, DSM_TRANSPORT_DELIVERED \
	}
#define CONFLICT                                                            \
	{                                                                   \
		SCSI_RESERVATION_CONFLICT, 0, 0, 0, DSM_TRANSPORT_DELIVERED \
	}
#define GOOD                                                \
	{                                                   \
		SCSI_GOOD, 0, 0, 0, DSM_TRANSPORT_DELIVERED \
	}
#define BUSY                                                \
	{                                                   \
		SCSI_BUSY, 0, 0, 0, DSM_TRANSPORT_DELIVERED \
	}
#define REJECTED                                   \
	{                                          \
		0, 0, 0, 0, DSM_TRANSPORT_REJECTED \
	}

static const struct row rows[] = {
	{ "successful READ completes the drain", { GOOD }, 1, CONFIRMED, SCSI_READ_16, 1, NULL },
	{ "unit attentions are retried",
	  { CHECK(6, 0x29, 0), CHECK(6, 0x3f, 0x0e), GOOD },
	  3,
	  CONFIRMED,
	  SCSI_READ_16,
	  3,
	  NULL },
	{ "MEDIUM ERROR completes the drain",
	  { CHECK(3, 0x11, 0) },
	  1,
	  CONFIRMED,
	  SCSI_READ_16,
	  1,
	  NULL },
	{ "BUSY is retried", { BUSY, GOOD }, 2, CONFIRMED, SCSI_READ_16, 2, NULL },
	{ "ALUA transition is retried",
	  { CHECK(2, 0x04, 0x0a), GOOD },
	  2,
	  CONFIRMED,
	  SCSI_READ_16,
	  2,
	  NULL },
	{ "endless ALUA transition fails at the retry limit",
	  { CHECK(2, 0x04, 0x0a) },
	  1,
	  -EAGAIN,
	  SCSI_SYNCHRONIZE_CACHE_10,
	  32,
	  NULL },
	{ "unsupported READ (16) falls back to READ (10)",
	  { CHECK(5, 0x20, 0), GOOD },
	  2,
	  CONFIRMED,
	  SCSI_READ_10,
	  2,
	  NULL },
	{ "RESERVATION CONFLICT falls back to SYNCHRONIZE CACHE",
	  { CONFLICT, GOOD },
	  2,
	  CONFIRMED,
	  SCSI_SYNCHRONIZE_CACHE_10,
	  2,
	  NULL },
	{ "standby port falls back to SYNCHRONIZE CACHE",
	  { CHECK(2, 0x04, 0x0b), GOOD },
	  2,
	  CONFIRMED,
	  SCSI_SYNCHRONIZE_CACHE_10,
	  2,
	  NULL },
	{ "a standby port that rejects every command is not tried again",
	  { CHECK(2, 0x04, 0x0b) },
	  1,
	  -EOPNOTSUPP,
	  SCSI_SYNCHRONIZE_CACHE_10,
	  2,
	  NULL },
	{ "RESERVATION CONFLICT on every command leaves the drain unconfirmed",
	  { CONFLICT },
	  1,
	  -EOPNOTSUPP,
	  SCSI_SYNCHRONIZE_CACHE_10,
	  2,
	  NULL },
	{ "LOGICAL UNIT NOT SUPPORTED leaves the drain unconfirmed",
	  { CHECK(5, 0x25, 0) },
	  1,
	  -EOPNOTSUPP,
	  SCSI_READ_16,
	  1,
	  NULL },
	{ "rejected command is retried", { REJECTED, GOOD }, 2, CONFIRMED, SCSI_READ_16, 2, NULL },
	{ "repeated rejection fails at the retry limit",
	  { REJECTED },
	  1,
	  -EREMOTEIO,
	  SCSI_READ_16,
	  31,
	  NULL },
	{ "identified LUN without quirks gets the default barrier",
	  { GOOD },
	  1,
	  CONFIRMED,
	  SCSI_READ_16,
	  1,
	  &plain },
	{ "LIO is not sent an ORDERED command",
	  { CHECK(6, 0x29, 0), GOOD },
	  2,
	  CONFIRMED,
	  SCSI_READ_16,
	  2,
	  &lio },
	{ "LIO with another IEEE OUI is not sent an ORDERED command",
	  { CONFLICT, GOOD },
	  2,
	  CONFIRMED,
	  SCSI_SYNCHRONIZE_CACHE_10,
	  2,
	  &lio_vendor },
};

static void fill_event(const struct response *response, struct dsm_probe_event *event)
{
	event->kind = DSM_PROBE_RESULT;
	event->outcome = (struct dsm_outcome){
		.transport = response->transport,
		.status = response->status,
		.sense = {
			.valid = response->status == SCSI_CHECK_CONDITION,
			.key = response->key,
			.asc = response->asc,
			.ascq = response->ascq,
		},
	};
}

/* TEST UNIT READY consumes only unit attentions. Returns the number of responses consumed. */
static unsigned int respond_to_tur(const struct response *next, struct dsm_probe_event *event)
{
	const struct response good = GOOD;
	const bool attention = next->key == SCSI_KEY_UNIT_ATTENTION;

	fill_event(attention ? next : &good, event);
	return attention;
}

static void respond_to_inquiry(const struct row *row, struct dsm_probe_event *event)
{
	const struct response no_page = CHECK(5, 0x24, 0);
	const struct response good = GOOD;

	fill_event(row->page ? &good : &no_page, event);
	event->data = row->page ? row->page->bytes : NULL;
	event->data_length = row->page ? sizeof(row->page->bytes) : 0;
}

static void check_row(void **state)
{
	const struct row *row = *state;
	struct dsm_probe_event event = { .kind = DSM_PROBE_START, .now_ms = 1000 };
	struct dsm_barrier barrier;
	struct fault fault = { 0 };
	unsigned int commands = 0;
	int action;

	dsm_barrier_init(&barrier, 4096, DSM_BARRIER_UNKNOWN);
	action = dsm_barrier_handle(&barrier, &event, &fault);
	while (action == DSM_PROBE_SEND || action == DSM_PROBE_SLEEP) {
		const size_t next = commands < row->response_count ? commands
								   : row->response_count - 1;

		if (action == DSM_PROBE_SLEEP) {
			event.kind = DSM_PROBE_TICK;
			event.now_ms = barrier.series.wake_ms;
		} else if (barrier.command.cdb[0] == SCSI_INQUIRY) {
			assert_false(barrier.ordered);
			respond_to_inquiry(row, &event);
		} else if (barrier.command.cdb[0] == SCSI_TEST_UNIT_READY) {
			assert_false(barrier.ordered);
			commands += respond_to_tur(&row->responses[next], &event);
		} else {
			assert_int_not_equal(row->responses[next].key, SCSI_KEY_UNIT_ATTENTION);
			assert_int_equal(barrier.command.data_in_length,
					 barrier.command.cdb[0] == SCSI_SYNCHRONIZE_CACHE_10
						 ? 0
						 : 4096);
			assert_int_equal(barrier.ordered, !row->page || !row->page->simple);
			commands++;
			fill_event(&row->responses[next], &event);
		}
		action = dsm_barrier_handle(&barrier, &event, &fault);
	}
	assert_int_equal(action, row->end);
	assert_int_equal(fault.code, row->end < 0 ? row->end : 0);
	assert_int_equal(barrier.command.cdb[0], row->last_opcode);
	assert_int_equal(commands, row->commands);
	assert_int_equal(dsm_barrier_handle(&barrier, &event, &fault), DSM_PROBE_IDLE);
}

static void known_lun_needs_fewer_commands(void **state)
{
	const struct dsm_probe_event start = { .kind = DSM_PROBE_START };
	struct dsm_probe_event good = { 0 };
	struct dsm_barrier barrier;

	fill_event(&(struct response)GOOD, &good);
	dsm_barrier_init(&barrier, 4096, dsm_barrier_method(1U << DSM_QUIRK_DRAINS_AT_LOGIN));
	assert_int_equal(dsm_barrier_handle(&barrier, &start, NULL), DSM_PROBE_SEND);
	assert_int_equal(barrier.command.cdb[0], SCSI_READ_16);
	assert_false(barrier.ordered);

	dsm_barrier_init(&barrier, 4096, dsm_barrier_method(0));
	assert_int_equal(dsm_barrier_handle(&barrier, &start, NULL), DSM_PROBE_SEND);
	assert_int_equal(barrier.command.cdb[0], SCSI_TEST_UNIT_READY);
	assert_false(barrier.ordered);
	assert_int_equal(dsm_barrier_handle(&barrier, &good, NULL), DSM_PROBE_SEND);
	assert_int_equal(barrier.command.cdb[0], SCSI_READ_16);
	assert_true(barrier.ordered);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 1] = { [ARRAY_SIZE(rows)] = cmocka_unit_test(
								  known_lun_needs_fewer_commands) };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("barrier", tests, NULL, NULL);
}
