/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Path initialization against targets that replay captured responses, with injected errors, in
 * virtual time.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/bytes.h"

#include "pathd/dsm-probe.h"

#include "captured.h"

struct answer {
	uint8_t opcode;
	uint8_t page;  /* VPD page (0xff: standard INQUIRY), or MAINTENANCE IN service action */
	const uint8_t *data;
	size_t length;
};

#define ANSWER(opcode, page, array) { opcode, page, array, sizeof(array) }
#define VPD(page, array) ANSWER(SCSI_INQUIRY, page, array)

/* Unlisted commands fail with 5/20/00, except TEST UNIT READY and START STOP UNIT. */
static const struct answer tgt[] = {
	ANSWER(SCSI_INQUIRY, 0xff, tgt_inquiry),
	VPD(0x00, tgt_vpd_00),
	VPD(0x83, tgt_vpd_83),
	VPD(0x80, tgt_vpd_80),
	VPD(0xb0, tgt_vpd_b0),
	VPD(0xb1, tgt_vpd_b1),
	VPD(0xb2, tgt_vpd_b2),
	ANSWER(SCSI_SERVICE_ACTION_IN_16, 0, tgt_capacity_16),
	ANSWER(SCSI_MODE_SENSE_6, 0, tgt_mode_6),
	{ 0 },
};
static const struct answer tgt_thin[] = {
	ANSWER(SCSI_INQUIRY, 0xff, tgt_inquiry),
	VPD(0x00, tgt_vpd_00),
	VPD(0x83, tgt_thin_vpd_83),
	VPD(0x80, tgt_thin_vpd_80),
	VPD(0xb0, tgt_thin_vpd_b0),
	VPD(0xb1, tgt_vpd_b1),
	VPD(0xb2, tgt_thin_vpd_b2),
	ANSWER(SCSI_SERVICE_ACTION_IN_16, 0, tgt_thin_capacity_16),
	ANSWER(SCSI_MODE_SENSE_6, 0, tgt_mode_6),
	{ 0 },
};
static const struct answer tgt_controller[] = {
	ANSWER(SCSI_INQUIRY, 0xff, tgt_controller_inquiry),
	{ 0 },
};
static const struct answer istgt[] = {
	ANSWER(SCSI_INQUIRY, 0xff, istgt_inquiry),
	VPD(0x00, istgt_vpd_00),
	VPD(0x83, istgt_vpd_83),
	VPD(0x80, istgt_vpd_80),
	VPD(0xb0, istgt_vpd_b0),
	VPD(0xb1, istgt_vpd_b1),
	ANSWER(SCSI_SERVICE_ACTION_IN_16, 0, istgt_capacity_16),
	ANSWER(SCSI_MODE_SENSE_6, 0, istgt_mode_6),
	{ 0 },
};
static const struct answer lio[] = {
	ANSWER(SCSI_INQUIRY, 0xff, lio_inquiry),
	VPD(0x00, lio_vpd_00),
	VPD(0x83, lio_vpd_83),
	VPD(0x80, lio_vpd_80),
	VPD(0xb0, lio_vpd_b0),
	VPD(0xb1, lio_vpd_b1),
	VPD(0xb2, lio_vpd_b2),
	ANSWER(SCSI_SERVICE_ACTION_IN_16, 0, lio_capacity_16),
	ANSWER(SCSI_MODE_SENSE_6, 0, lio_mode_6),
	ANSWER(SCSI_MAINTENANCE_IN, 0x2a, lio_rtpg_extended),
	{ 0 },
};
/* A target that supports only the short RTPG format. */
static const struct answer lio_short[] = {
	ANSWER(SCSI_INQUIRY, 0xff, lio_inquiry),
	VPD(0x00, lio_vpd_00),
	VPD(0x83, lio_vpd_83),
	VPD(0x80, lio_vpd_80),
	ANSWER(SCSI_SERVICE_ACTION_IN_16, 0, lio_capacity_16),
	ANSWER(SCSI_MODE_SENSE_10, 0, istgt_mode_10),
	ANSWER(SCSI_MAINTENANCE_IN, 0x0a, lio_rtpg),
	{ 0 },
};
/* A target that predates page B2h: LBPME and a limit in page B0h imply UNMAP. */
static const struct answer old_thin[] = {
	ANSWER(SCSI_INQUIRY, 0xff, lio_inquiry),
	VPD(0x00, istgt_vpd_00),
	VPD(0x83, tgt_vpd_83),
	VPD(0x80, lio_vpd_80),
	VPD(0xb0, lio_vpd_b0),
	VPD(0xb1, lio_vpd_b1),
	ANSWER(SCSI_SERVICE_ACTION_IN_16, 0, lio_capacity_16),
	ANSWER(SCSI_MODE_SENSE_6, 0, lio_mode_6),
	{ 0 },
};
/* A minimal SCSI-2 disk. */
static const struct answer bare[] = {
	ANSWER(SCSI_INQUIRY, 0xff, tgt_inquiry),
	ANSWER(SCSI_READ_CAPACITY_10, 0, tgt_capacity_10),
	{ 0 },
};
/* A target that returns standard INQUIRY data for every VPD page. */
static const struct answer deaf[] = {
	ANSWER(SCSI_INQUIRY, 0xff, tgt_inquiry),
	VPD(0x00, tgt_inquiry),
	VPD(0x83, tgt_inquiry),
	VPD(0x80, tgt_inquiry),
	ANSWER(SCSI_SERVICE_ACTION_IN_16, 0, tgt_capacity_10),
	ANSWER(SCSI_READ_CAPACITY_10, 0, tgt_capacity_10),
	ANSWER(SCSI_MODE_SENSE_6, 0, tgt_capacity_10),
	{ 0 },
};
/* A target that returns no data for INQUIRY. */
static const struct answer mute[] = {
	{ SCSI_INQUIRY, 0xff, NULL, 0 },
	{ 0 },
};

/* Error injection: the first @times commands with @opcode (0xff: any) have this outcome. */
struct trouble {
	uint8_t opcode;
	unsigned int times;
	struct dsm_outcome outcome;
};

#define NEVER 1000 /* more commands than a probe sends */
#define SENSE(key_, asc_, ascq_)                                                 \
	{ .status = SCSI_CHECK_CONDITION,                                       \
	  .sense = { .valid = true, .key = (key_), .asc = (asc_), .ascq = (ascq_) } }

struct target {
	const struct answer *answers;
	struct trouble troubles[2];
	struct dsm_outcome outcome;
	const uint8_t *data;
	uint32_t length;
};

static bool is_for(const struct answer *answer, const uint8_t *cdb)
{
	if (answer->opcode != cdb[0])
		return false;
	if (cdb[0] == SCSI_INQUIRY)
		return answer->page == (cdb[1] & 1 ? cdb[2] : 0xff);
	return cdb[0] != SCSI_MAINTENANCE_IN || answer->page == cdb[1];
}

static void answer(struct target *target, const struct dsm_probe_command *command)
{
	target->data = NULL;
	target->length = 0;
	memset(&target->outcome, 0, sizeof(target->outcome));
	for (size_t i = 0; i < ARRAY_SIZE(target->troubles); i++) {
		struct trouble *trouble = &target->troubles[i];

		if (trouble->times == 0 ||
		    (trouble->opcode != 0xff && trouble->opcode != command->cdb[0]))
			continue;
		trouble->times--;
		target->outcome = trouble->outcome;
		return;
	}
	for (const struct answer *one = target->answers; one->opcode; one++) {
		if (!is_for(one, command->cdb))
			continue;
		target->data = one->data;
		target->length = (uint32_t)MIN_OF(one->length, (size_t)command->data_in_length);
		return;
	}
	if (command->cdb[0] != SCSI_TEST_UNIT_READY && command->cdb[0] != SCSI_START_STOP_UNIT)
		target->outcome = (struct dsm_outcome)SENSE(5, 0x20, 0);
}

struct run {
	unsigned int commands;
	uint64_t took_ms;
	struct fault fault;
};

/* Run the probe to completion. */
static int run_probe(struct dsm_probe *probe, struct target *target, struct run *run)
{
	struct dsm_probe_event event = { .kind = DSM_PROBE_START, .now_ms = 1000 };
	int action = dsm_probe_handle(probe, &event, &run->fault);

	while (action == DSM_PROBE_SEND || action == DSM_PROBE_SLEEP) {
		if (action == DSM_PROBE_SLEEP) {
			assert_true(probe->series.wake_ms > event.now_ms);
			event.kind = DSM_PROBE_TICK;
			event.now_ms = probe->series.wake_ms - 1;
			assert_int_equal(dsm_probe_handle(probe, &event, &run->fault),
					 DSM_PROBE_SLEEP);
			event.now_ms = probe->series.wake_ms;
		} else {
			run->commands++;
			assert_true(probe->command.data_in_length <= DSM_PROBE_DATA_MAX);
			assert_true(probe->command.timeout_ms > 0);
			answer(target, &probe->command);
			event = (struct dsm_probe_event){
				.kind = DSM_PROBE_RESULT,
				.now_ms = event.now_ms + 1,
				.outcome = target->outcome,
				.data = target->data,
				.data_length = target->length,
			};
		}
		action = dsm_probe_handle(probe, &event, &run->fault);
	}
	run->took_ms = event.now_ms - 1000;
	event.kind = DSM_PROBE_RESULT;
	assert_int_equal(dsm_probe_handle(probe, &event, &run->fault), DSM_PROBE_IDLE);
	return action;
}

/*
 * A pipelined batch. Its responses are used in order; at the first mismatch the rest is discarded.
 */
struct volley {
	struct dsm_probe_command commands[16];
	struct target answers[16];
	size_t count;
	size_t next;
	unsigned int sent;
};

static void fire(struct volley *volley, const struct dsm_probe *probe, struct target *target)
{
	volley->commands[0] = probe->command;
	volley->count = 1 + dsm_probe_ahead(probe, volley->commands + 1,
					    ARRAY_SIZE(volley->commands) - 1);
	volley->next = 0;
	volley->sent++;
	for (size_t i = 0; i < volley->count; i++) {
		assert_true(volley->commands[i].timeout_ms > 0);
		answer(target, &volley->commands[i]);
		volley->answers[i] = *target;
	}
}

static const struct target *ask(struct volley *volley, const struct dsm_probe *probe,
				struct target *target)
{
	if (volley->next == volley->count ||
	    memcmp(volley->commands[volley->next].cdb, probe->command.cdb, SCSI_CDB_SIZE) != 0)
		fire(volley, probe, target);
	return &volley->answers[volley->next++];
}

/* Run the probe with pipelining and return its result. @batches receives the number of batches. */
static int run_ahead(struct dsm_probe *probe, struct target *target, unsigned int *volleys)
{
	struct dsm_probe_event event = { .kind = DSM_PROBE_START, .now_ms = 1000 };
	struct volley volley = { 0 };
	struct fault fault = { 0 };
	const struct target *came;
	int action;

	while ((action = dsm_probe_handle(probe, &event, &fault)) == DSM_PROBE_SEND ||
	       action == DSM_PROBE_SLEEP) {
		if (action == DSM_PROBE_SLEEP) {
			volley.count = volley.next;
			event.kind = DSM_PROBE_TICK;
			event.now_ms = probe->series.wake_ms;
			continue;
		}
		came = ask(&volley, probe, target);
		event = (struct dsm_probe_event){
			.kind = DSM_PROBE_RESULT,
			.now_ms = event.now_ms + 1,
			.outcome = came->outcome,
			.data = came->data,
			.data_length = came->length,
		};
	}
	*volleys = volley.sent;
	return action;
}

struct row {
	const char *name;
	struct target target;
	int result;
	unsigned int commands;
	const char *text; /* WWID, or the error text */
	uint64_t capacity_blocks;
	uint32_t block_bytes;
	enum dsm_alua_state state;
	uint32_t events;
};

#define RESET_EVENTS (DSM_EVENT_ATTENTION | DSM_EVENT_RESET | DSM_EVENT_PG_REFRESH | \
		      DSM_EVENT_RESV_CHECK)
#define TGT_WWID "360000000000000000e00000000010001"
#define ISTGT_WWID "1FreeBSD_iSCSI_DISK_10000001"
#define LIO_WWID "360014055cafe00112233445566778899"

static const struct row rows[] = {
	{ "tgt", { .answers = tgt }, DSM_PROBE_DONE, 11, TGT_WWID, 131072, 512, 0, 0 },
	{ "tgt, with its power on attention",
	  { .answers = tgt, .troubles = { { SCSI_TEST_UNIT_READY, 1, SENSE(6, 0x29, 0) } } },
	  DSM_PROBE_DONE, 12, TGT_WWID, 131072, 512, 0, RESET_EVENTS },
	{ "tgt's controller is no disk", { .answers = tgt_controller }, -ENOTSUP, 2,
	  "INQUIRY: device type 0ch is no disk", 0, 0, 0, 0 },
	{ "istgt has no page B2h", { .answers = istgt }, DSM_PROBE_DONE, 10, ISTGT_WWID, 131072,
	  512, 0, 0 },
	{ "LIO, with its port group", { .answers = lio }, DSM_PROBE_DONE, 12, LIO_WWID, 262144,
	  4096, DSM_ALUA_OPTIMIZED, 0 },
	{ "LIO, short form of RTPG, MODE SENSE (10) only, no B pages", { .answers = lio_short },
	  DSM_PROBE_DONE, 14, LIO_WWID, 262144, 4096, DSM_ALUA_OPTIMIZED, 0 },
	{ "as little as there can be", { .answers = bare }, DSM_PROBE_DONE, 10, "", 131072, 512, 0,
	  0 },
	{ "one that ignores EVPD and sends short answers", { .answers = deaf }, DSM_PROBE_DONE, 9,
	  "", 131072, 512, 0, 0 },
	{ "one that answers nothing", { .answers = mute }, -EPROTO, 2,
	  "INQUIRY: 0 bytes are no answer", 0, 0, 0, 0 },
	{ "no such LUN", { .answers = tgt,
	  .troubles = { { SCSI_TEST_UNIT_READY, NEVER, SENSE(5, 0x25, 0) } } }, -ENODEV, 1,
	  "TEST UNIT READY: sense 5/25/00 logical unit not supported", 0, 0, 0,
	  DSM_EVENT_IDENT_FIRST | DSM_EVENT_LUNS },
	{ "no medium", { .answers = tgt,
	  .troubles = { { SCSI_TEST_UNIT_READY, NEVER, SENSE(2, 0x3a, 0) } } }, -ENOMEDIUM, 1,
	  "TEST UNIT READY: sense 2/3a/00 medium not present", 0, 0, 0, DSM_EVENT_MEDIUM },
	{ "becoming ready for three seconds", { .answers = tgt,
	  .troubles = { { SCSI_TEST_UNIT_READY, 3, SENSE(2, 4, 1) } } }, DSM_PROBE_DONE, 14,
	  TGT_WWID, 131072, 512, 0, 0 },
	{ "never ready", { .answers = tgt,
	  .troubles = { { SCSI_TEST_UNIT_READY, NEVER, SENSE(2, 4, 1) } } }, -EAGAIN, 30,
	  "TEST UNIT READY: sense 2/04/01 becoming ready", 0, 0, 0, 0 },
	{ "an attention that never ends", { .answers = tgt,
	  .troubles = { { 0xff, NEVER, SENSE(6, 0x3f, 0) } } }, -EAGAIN, 14,
	  "TEST UNIT READY: sense 6/3f/00 unit attention", 0, 0, 0, DSM_EVENT_ATTENTION },
	{ "an attention in the middle is no refusal", { .answers = tgt,
	  .troubles = { { SCSI_MODE_SENSE_6, 1, SENSE(6, 0x2a, 9) } } }, DSM_PROBE_DONE, 12,
	  TGT_WWID, 131072, 512, 0, DSM_EVENT_ATTENTION | DSM_EVENT_CAPACITY },
	{ "another unit may answer in the middle: from the beginning", { .answers = tgt,
	  .troubles = { { SCSI_MODE_SENSE_6, 1, SENSE(6, 0x3f, 5) } } }, DSM_PROBE_DONE, 21,
	  TGT_WWID, 131072, 512, 0, DSM_EVENT_ATTENTION | DSM_EVENT_IDENT_FIRST },
	{ "stopped, and START is not allowed", { .answers = tgt,
	  .troubles = { { SCSI_TEST_UNIT_READY, 1, SENSE(2, 4, 2) } } }, -EAGAIN, 1,
	  "TEST UNIT READY: sense 2/04/02 initializing command required", 0, 0, 0, 0 },
	{ "standby port of a unit without ALUA", { .answers = tgt,
	  .troubles = { { SCSI_TEST_UNIT_READY, NEVER, SENSE(2, 4, 0x0b) } } }, DSM_PROBE_DONE, 11,
	  TGT_WWID, 131072, 512, DSM_ALUA_STANDBY, DSM_EVENT_PG_REFRESH | DSM_EVENT_STANDBY },
	{ "standby port that does not tell its size", { .answers = tgt,
	  .troubles = { { SCSI_SERVICE_ACTION_IN_16, NEVER, SENSE(2, 4, 0x0b) },
			{ SCSI_READ_CAPACITY_10, NEVER, SENSE(2, 4, 0x0b) } } }, DSM_PROBE_DONE, 12,
	  TGT_WWID, 0, 0, DSM_ALUA_OPTIMIZED, DSM_EVENT_PG_REFRESH | DSM_EVENT_STANDBY },
	{ "reserved by another node: up", { .answers = tgt,
	  .troubles = { { SCSI_TEST_UNIT_READY, NEVER, { .status = SCSI_RESERVATION_CONFLICT } },
			{ SCSI_MODE_SENSE_6, 1, { .status = SCSI_RESERVATION_CONFLICT } } } },
	  DSM_PROBE_DONE, 12, TGT_WWID, 131072, 512, 0, DSM_EVENT_RESV_CHECK },
	{ "reserved so that the size is not told", { .answers = tgt,
	  .troubles = { { SCSI_SERVICE_ACTION_IN_16, 1, { .status = SCSI_RESERVATION_CONFLICT } },
			{ SCSI_READ_CAPACITY_10, 1, { .status = SCSI_RESERVATION_CONFLICT } } } },
	  -EBADE, 10, "READ CAPACITY (10): reservation conflict on a check", 0, 0, 0,
	  DSM_EVENT_RESV_CHECK },
	{ "the connection goes", { .answers = tgt,
	  .troubles = { { SCSI_MODE_SENSE_6, 1, { .transport = DSM_TRANSPORT_LOST } } } },
	  -ENOTCONN, 10, "MODE SENSE (6): connection lost", 0, 0, 0, 0 },
	{ "no answer", { .answers = tgt,
	  .troubles = { { SCSI_INQUIRY, 1, { .transport = DSM_TRANSPORT_TIMEOUT } } } },
	  -ETIMEDOUT, 2, "INQUIRY: no answer in time", 0, 0, 0, 0 },
	{ "an answer damaged once", { .answers = tgt,
	  .troubles = { { SCSI_INQUIRY, 1, { .transport = DSM_TRANSPORT_CORRUPT } } } },
	  DSM_PROBE_DONE, 12, TGT_WWID, 131072, 512, 0, DSM_EVENT_PATH_ERROR },
	{ "TEST UNIT READY unknown", { .answers = tgt,
	  .troubles = { { SCSI_TEST_UNIT_READY, 1, SENSE(5, 0x20, 0) } } }, -EREMOTEIO, 1,
	  "TEST UNIT READY: sense 5/20/00 invalid command operation code", 0, 0, 0, 0 },
	{ "a block size of 520", { .answers = (const struct answer[]){
	  ANSWER(SCSI_INQUIRY, 0xff, tgt_inquiry),
	  { SCSI_SERVICE_ACTION_IN_16, 0, (const uint8_t[]){ 0, 0, 0, 0, 0, 0, 0, 9, 0, 0, 2, 8 },
	    12 }, { 0 } } }, -ENOTSUP, 6,
	  "READ CAPACITY (16): a block size or capacity that pathd does not serve", 0, 0, 0, 0 },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	struct target target = row->target;
	struct dsm_probe probe;
	struct run run = { 0 };

	dsm_probe_init(&probe, NULL);
	assert_int_equal(run_probe(&probe, &target, &run), row->result);
	assert_int_equal(run.commands, row->commands);
	assert_int_equal(probe.events, row->events);
	assert_int_equal(run.fault.code, row->result < 0 ? row->result : 0);
	if (row->result < 0) {
		assert_string_equal(run.fault.text, row->text);
		return;
	}
	assert_string_equal(probe.unit.identity.wwid, row->text);
	assert_int_equal(probe.unit.geometry.capacity_blocks, row->capacity_blocks);
	assert_int_equal(probe.unit.geometry.block_bytes, row->block_bytes);
	assert_int_equal(probe.unit.port.state, row->state);
}

static void check_row_ahead(void **state)
{
	const struct row *row = *state;
	struct target target = row->target;
	struct dsm_probe probe;
	unsigned int volleys;

	dsm_probe_init(&probe, NULL);
	assert_int_equal(run_ahead(&probe, &target, &volleys), row->result);
	assert_true(volleys <= row->commands);
	if (row->result < 0)
		return;
	assert_string_equal(probe.unit.identity.wwid, row->text);
	assert_int_equal(probe.unit.geometry.capacity_blocks, row->capacity_blocks);
	assert_int_equal(probe.unit.port.state, row->state);
}

static void check_volleys(void **state)
{
	struct target calm[] = { { .answers = tgt }, { .answers = lio } };
	struct target fresh = { .answers = lio, .troubles = {
		{ SCSI_TEST_UNIT_READY, 1, SENSE(6, 0x29, 0) } } };
	struct target narrow = { .answers = tgt, .troubles = {
		{ SCSI_INQUIRY, 1, { .status = SCSI_TASK_SET_FULL } } } };
	struct dsm_probe probe;
	unsigned int volleys;

	for (size_t i = 0; i < ARRAY_SIZE(calm); i++) {
		dsm_probe_init(&probe, NULL);
		assert_int_equal(run_ahead(&probe, &calm[i], &volleys), DSM_PROBE_DONE);
		assert_int_equal(volleys, 2);
	}
	dsm_probe_init(&probe, NULL);
	assert_int_equal(run_ahead(&probe, &fresh, &volleys), DSM_PROBE_DONE);
	assert_int_equal(volleys, 3);
	/* After TASK SET FULL, all commands except the completed first one are sent singly. */
	dsm_probe_init(&probe, NULL);
	assert_int_equal(run_ahead(&probe, &narrow, &volleys), DSM_PROBE_DONE);
	assert_int_equal(volleys, 11);
}

static void check_limits(void **state)
{
	struct target targets[] = { { .answers = tgt }, { .answers = tgt_thin }, { .answers = lio },
				    { .answers = istgt }, { .answers = bare },
				    { .answers = old_thin } };
	struct dsm_probe probes[ARRAY_SIZE(targets)];
	struct run run = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(targets); i++) {
		dsm_probe_init(&probes[i], NULL);
		assert_int_equal(run_probe(&probes[i], &targets[i], &run), DSM_PROBE_DONE);
	}
	assert_false(probes[0].unit.limits.unmap);
	assert_true(probes[0].unit.limits.fua && probes[0].unit.limits.write_cache);
	assert_true(probes[1].unit.limits.unmap && probes[1].unit.limits.unmap_write_same);
	assert_true(probes[1].unit.limits.max_unmap_blocks == UINT32_MAX);
	assert_int_equal(probes[2].unit.limits.max_unmap_blocks, 0x2000);
	assert_int_equal(probes[2].unit.limits.max_unmap_descriptors, 1);
	assert_int_equal(probes[2].unit.port.transition_ms, 30000);
	assert_int_equal(probes[2].unit.port.relative_id, 1);
	assert_false(probes[3].unit.limits.unmap || probes[3].unit.limits.fua);
	assert_true(probes[4].unit.limits.write_cache); /* unknown: flushing is the safe default */
	assert_int_equal(probes[4].unit.identity.weakness, DSM_IDENTITY_NONE);
	assert_true(probes[5].unit.limits.unmap && !probes[5].unit.limits.unmap_write_same);
}

static void check_start(void **state)
{
	const struct dsm_probe_config config = { .command_timeout_ms = 100,
						 .ready_timeout_ms = 10000, .allow_start = true };
	struct target target = { .answers = tgt, .troubles = {
		{ SCSI_TEST_UNIT_READY, 1, SENSE(2, 4, 2) } } };
	struct target stuck = { .answers = tgt, .troubles = {
		{ SCSI_TEST_UNIT_READY, NEVER, SENSE(2, 4, 2) } } };
	struct dsm_probe probe;
	struct run run = { 0 };

	dsm_probe_init(&probe, &config);
	assert_int_equal(run_probe(&probe, &target, &run), DSM_PROBE_DONE);
	assert_int_equal(run.commands, 13);
	dsm_probe_init(&probe, &config);
	memset(&run, 0, sizeof(run));
	assert_int_equal(run_probe(&probe, &stuck, &run), -EAGAIN);
	assert_int_equal(run.commands, 3); /* START STOP UNIT is tried only once */
}

/* LIO hides the capacity under an exclusive access reservation until the path is registered. */
static void check_hidden_size(void **state)
{
	struct dsm_probe_config config = dsm_probe_defaults;
	struct target target = { .answers = lio, .troubles = {
		{ SCSI_SERVICE_ACTION_IN_16, NEVER, { .status = SCSI_RESERVATION_CONFLICT } },
		{ SCSI_READ_CAPACITY_10, NEVER, { .status = SCSI_RESERVATION_CONFLICT } } } };
	struct dsm_probe probe;
	struct run run = { 0 };

	config.register_first = true;
	dsm_probe_init(&probe, &config);
	assert_int_equal(run_probe(&probe, &target, &run), DSM_PROBE_DONE);
	assert_true(probe.unit.identity.wwid[0] != '\0');
	assert_int_equal(probe.unit.geometry.capacity_blocks, 0);
}

/* With ->without_limits, the commands that read the limits are not sent. */
static void check_without_limits(void **state)
{
	struct target target = { .answers = lio };
	struct dsm_probe_config config = dsm_probe_defaults;
	struct run with = { 0 }, without = { 0 };
	struct dsm_probe probe;

	dsm_probe_init(&probe, &config);
	assert_int_equal(run_probe(&probe, &target, &with), DSM_PROBE_DONE);
	assert_int_not_equal(probe.unit.limits.max_transfer_blocks, 0);
	config.without_limits = true;
	dsm_probe_init(&probe, &config);
	assert_int_equal(run_probe(&probe, &target, &without), DSM_PROBE_DONE);
	assert_int_equal(without.commands, with.commands - 3);
	assert_int_equal(probe.unit.limits.max_transfer_blocks, 0);
	assert_true(probe.unit.identity.wwid[0] != '\0');
}

/* Alternating errors must not keep the probe running indefinitely. */
static void check_endless(void **state)
{
	const struct dsm_outcome stories[] = { SENSE(6, 0x29, 0), SENSE(0xb, 0, 6) };
	struct dsm_probe_event event = { .kind = DSM_PROBE_START, .now_ms = 1 };
	unsigned int commands = 0;
	struct dsm_probe probe;
	struct fault fault = { 0 };
	int action;

	dsm_probe_init(&probe, NULL);
	action = dsm_probe_handle(&probe, &event, &fault);
	event.kind = DSM_PROBE_RESULT;
	while (action == DSM_PROBE_SEND && commands < 1000) {
		event.outcome = stories[commands++ % 2];
		action = dsm_probe_handle(&probe, &event, &fault);
	}
	assert_int_equal(action, -ELOOP);
	assert_int_equal(commands, DSM_PROBE_COMMANDS_MAX);
}

/* Unexpected responses and ticks are ignored. */
static void check_strays(void **state)
{
	struct dsm_probe_event event = { .kind = DSM_PROBE_RESULT };
	struct dsm_probe probe;
	struct fault fault = { 0 };

	dsm_probe_init(&probe, NULL);
	assert_int_equal(dsm_probe_handle(&probe, &event, &fault), DSM_PROBE_IDLE);
	event.kind = DSM_PROBE_TICK;
	assert_int_equal(dsm_probe_handle(&probe, &event, &fault), DSM_PROBE_IDLE);
	event.kind = DSM_PROBE_START;
	assert_int_equal(dsm_probe_handle(&probe, &event, &fault), DSM_PROBE_SEND);
	assert_int_equal(dsm_probe_handle(&probe, &event, &fault), DSM_PROBE_IDLE);
	event.kind = DSM_PROBE_TICK;
	assert_int_equal(dsm_probe_handle(&probe, &event, &fault), DSM_PROBE_IDLE);
}

/* ---- REPORT LUNS ---- */

static uint64_t found_luns[DSM_SCAN_LUNS_FEW];

static int scan_once(struct dsm_scan *scan, const struct dsm_outcome *outcome, const void *data,
		     size_t length, struct fault *fault)
{
	struct dsm_probe_event event = { .kind = DSM_PROBE_START, .now_ms = 5 };

	dsm_scan_init(scan, NULL, found_luns, DSM_SCAN_LUNS_FEW);
	assert_int_equal(dsm_scan_handle(scan, &event, fault), DSM_PROBE_SEND);
	assert_int_equal(scan->command.cdb[0], SCSI_REPORT_LUNS);
	event = (struct dsm_probe_event){ .kind = DSM_PROBE_RESULT, .now_ms = 6,
					  .outcome = *outcome, .data = data,
					  .data_length = (uint32_t)length };
	return dsm_scan_handle(scan, &event, fault);
}

static void check_scan(void **state)
{
	const struct dsm_outcome good = { 0 };
	const struct dsm_outcome attention = SENSE(6, 0x3f, 0x0e);
	const struct dsm_outcome unknown = SENSE(5, 0x20, 0);
	const struct dsm_outcome lost = { .transport = DSM_TRANSPORT_LOST };
	uint8_t many[DSM_PROBE_DATA_MAX] = { 0 };
	struct dsm_scan scan;
	struct fault fault = { 0 };

	assert_int_equal(scan_once(&scan, &good, tgt_luns, sizeof(tgt_luns), &fault),
			 DSM_PROBE_DONE);
	assert_int_equal(scan.count, 3);
	assert_int_equal(scan.total, 3);
	assert_int_equal(scan.unknown, 0);
	assert_int_equal(scan_once(&scan, &attention, NULL, 0, &fault), DSM_PROBE_SEND);
	assert_true(scan.events & DSM_EVENT_LUNS);
	assert_int_equal(scan_once(&scan, &unknown, NULL, 0, &fault), DSM_PROBE_DONE);
	assert_true(scan.count == 1 && scan.luns[0] == 0);
	assert_int_equal(scan_once(&scan, &good, tgt_luns, 7, &fault), -EPROTO);
	assert_int_equal(scan_once(&scan, &lost, NULL, 0, &fault), -ENOTCONN);
	/* Duplicate LUNs, a well-known LUN, and a list longer than the allocation length. */
	put_be32(many, 8 * 10000);
	for (size_t i = 0; i < DSM_SCAN_LUNS_FEW; i++)
		put_be16(many + 8 + 8 * i, i == 3 ? 0xc101 : (uint16_t)(i % 10));
	assert_int_equal(scan_once(&scan, &good, many, sizeof(many), &fault), DSM_PROBE_DONE);
	assert_int_equal(scan.count, 10);
	assert_int_equal(scan.unknown, 0);
	assert_int_equal(scan.total, 10000);
}

/* All LUN encodings that a target may report. Of two for one number, the first is used. */
static void check_scan_forms(void **state)
{
	static const uint64_t told[] = {
		0x0001000000000000, 0x00ff000000000000, 0x0100000000000000, 0x412c000000000000,
		/* the first and the third, encoded differently */
		0x4001000000000000, 0x4100000000000000,
		0xd201000000000000, 0x8001000000000000, 0x0001000100000000, 0xc101000000000000,
	};
	static const uint64_t taken[] = {
		0x0001000000000000, 0x00ff000000000000, 0x0100000000000000, 0x412c000000000000,
		0xd201000000000000,
	};
	const struct dsm_outcome good = { 0 };
	uint8_t answer[DSM_SCAN_BYTES(ARRAY_SIZE(told))] = { 0 };
	struct dsm_scan scan;
	struct fault fault = { 0 };

	put_be32(answer, sizeof(told));
	for (size_t i = 0; i < ARRAY_SIZE(told); i++)
		put_be64(answer + 8 + 8 * i, told[i]);
	assert_int_equal(scan_once(&scan, &good, answer, sizeof(answer), &fault), DSM_PROBE_DONE);
	assert_int_equal(scan.count, ARRAY_SIZE(taken));
	assert_memory_equal(scan.luns, taken, sizeof(taken));
	assert_int_equal(scan.unknown, 2);
}

int main(void)
{
	const struct CMUnitTest others[] = {
		cmocka_unit_test(check_limits),  cmocka_unit_test(check_start),
		cmocka_unit_test(check_hidden_size), cmocka_unit_test(check_without_limits),
		cmocka_unit_test(check_endless),
		cmocka_unit_test(check_strays),  cmocka_unit_test(check_scan),
		cmocka_unit_test(check_scan_forms),
		cmocka_unit_test(check_volleys),
	};
	struct CMUnitTest tests[2 * ARRAY_SIZE(rows) + ARRAY_SIZE(others)];
	char names[ARRAY_SIZE(rows)][128];

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		snprintf(names[i], sizeof(names[i]), "%s, in volleys", rows[i].name);
		tests[2 * i] = (struct CMUnitTest){ .name = rows[i].name,
						    .test_func = check_row,
						    .initial_state = (void *)&rows[i] };
		tests[2 * i + 1] = (struct CMUnitTest){ .name = names[i],
							.test_func = check_row_ahead,
							.initial_state = (void *)&rows[i] };
	}
	memcpy(tests + 2 * ARRAY_SIZE(rows), others, sizeof(others));
	return cmocka_run_group_tests_name("dsm probe", tests, NULL, NULL);
}
