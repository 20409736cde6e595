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

#include "unit/dsm/captured.h"

struct response {
	uint8_t opcode;
	uint8_t page; /* VPD page (0xff: standard INQUIRY), or MAINTENANCE IN service action */
	const uint8_t *data;
	size_t length;
};

#define RESPONSE(opcode, page, array)              \
	{                                          \
		opcode, page, array, sizeof(array) \
	}
#define VPD(page, array) RESPONSE(SCSI_INQUIRY, page, array)

/* Unlisted commands fail with 5/20/00, except TEST UNIT READY and START STOP UNIT. */
static const struct response tgt[] = {
	RESPONSE(SCSI_INQUIRY, 0xff, tgt_inquiry),
	VPD(0x00, tgt_vpd_00),
	VPD(0x83, tgt_vpd_83),
	VPD(0x80, tgt_vpd_80),
	VPD(0xb0, tgt_vpd_b0),
	VPD(0xb1, tgt_vpd_b1),
	VPD(0xb2, tgt_vpd_b2),
	RESPONSE(SCSI_SERVICE_ACTION_IN_16, 0, tgt_capacity_16),
	RESPONSE(SCSI_READ_CAPACITY_10, 0, tgt_capacity_10),
	RESPONSE(SCSI_MODE_SENSE_6, 0, tgt_mode_6),
	{ 0 },
};
static const struct response tgt_thin[] = {
	RESPONSE(SCSI_INQUIRY, 0xff, tgt_inquiry),
	VPD(0x00, tgt_vpd_00),
	VPD(0x83, tgt_thin_vpd_83),
	VPD(0x80, tgt_thin_vpd_80),
	VPD(0xb0, tgt_thin_vpd_b0),
	VPD(0xb1, tgt_vpd_b1),
	VPD(0xb2, tgt_thin_vpd_b2),
	RESPONSE(SCSI_SERVICE_ACTION_IN_16, 0, tgt_thin_capacity_16),
	RESPONSE(SCSI_MODE_SENSE_6, 0, tgt_mode_6),
	{ 0 },
};
static const struct response tgt_controller[] = {
	RESPONSE(SCSI_INQUIRY, 0xff, tgt_controller_inquiry),
	{ 0 },
};
static const struct response istgt[] = {
	RESPONSE(SCSI_INQUIRY, 0xff, istgt_inquiry),
	VPD(0x00, istgt_vpd_00),
	VPD(0x83, istgt_vpd_83),
	VPD(0x80, istgt_vpd_80),
	VPD(0xb0, istgt_vpd_b0),
	VPD(0xb1, istgt_vpd_b1),
	RESPONSE(SCSI_SERVICE_ACTION_IN_16, 0, istgt_capacity_16),
	RESPONSE(SCSI_MODE_SENSE_6, 0, istgt_mode_6),
	{ 0 },
};
static const struct response lio[] = {
	RESPONSE(SCSI_INQUIRY, 0xff, lio_inquiry),
	VPD(0x00, lio_vpd_00),
	VPD(0x83, lio_vpd_83),
	VPD(0x80, lio_vpd_80),
	VPD(0xb0, lio_vpd_b0),
	VPD(0xb1, lio_vpd_b1),
	VPD(0xb2, lio_vpd_b2),
	RESPONSE(SCSI_SERVICE_ACTION_IN_16, 0, lio_capacity_16),
	RESPONSE(SCSI_MODE_SENSE_6, 0, lio_mode_6),
	RESPONSE(SCSI_MAINTENANCE_IN, 0x2a, lio_rtpg_extended),
	{ 0 },
};
/* A target that supports only the short RTPG format. */
static const struct response lio_short[] = {
	RESPONSE(SCSI_INQUIRY, 0xff, lio_inquiry),
	VPD(0x00, lio_vpd_00),
	VPD(0x83, lio_vpd_83),
	VPD(0x80, lio_vpd_80),
	RESPONSE(SCSI_SERVICE_ACTION_IN_16, 0, lio_capacity_16),
	RESPONSE(SCSI_MODE_SENSE_10, 0, istgt_mode_10),
	RESPONSE(SCSI_MAINTENANCE_IN, 0x0a, lio_rtpg),
	{ 0 },
};
/* A target that predates page B2h: LBPME and a limit in page B0h imply UNMAP. */
static const struct response old_thin[] = {
	RESPONSE(SCSI_INQUIRY, 0xff, lio_inquiry),
	VPD(0x00, istgt_vpd_00),
	VPD(0x83, tgt_vpd_83),
	VPD(0x80, lio_vpd_80),
	VPD(0xb0, lio_vpd_b0),
	VPD(0xb1, lio_vpd_b1),
	RESPONSE(SCSI_SERVICE_ACTION_IN_16, 0, lio_capacity_16),
	RESPONSE(SCSI_MODE_SENSE_6, 0, lio_mode_6),
	{ 0 },
};
/* A minimal SCSI-2 disk. */
static const struct response bare[] = {
	RESPONSE(SCSI_INQUIRY, 0xff, tgt_inquiry),
	RESPONSE(SCSI_READ_CAPACITY_10, 0, tgt_capacity_10),
	{ 0 },
};
/* A target that returns standard INQUIRY data for every VPD page. */
static const struct response ignores_evpd[] = {
	RESPONSE(SCSI_INQUIRY, 0xff, tgt_inquiry),
	VPD(0x00, tgt_inquiry),
	VPD(0x83, tgt_inquiry),
	VPD(0x80, tgt_inquiry),
	RESPONSE(SCSI_SERVICE_ACTION_IN_16, 0, tgt_capacity_10),
	RESPONSE(SCSI_READ_CAPACITY_10, 0, tgt_capacity_10),
	RESPONSE(SCSI_MODE_SENSE_6, 0, tgt_capacity_10),
	{ 0 },
};
/* A target that returns no data for INQUIRY. */
static const struct response empty_inquiry[] = {
	{ SCSI_INQUIRY, 0xff, NULL, 0 },
	{ 0 },
};

/* Error injection: the first @times commands with @opcode (0xff: any) have this outcome. */
struct injection {
	uint8_t opcode;
	unsigned int times;
	struct dsm_outcome outcome;
};

#define NEVER 1000 /* more commands than a probe sends */
#define SENSE(key_, asc_, ascq_)                           \
	{                                                  \
		.status = SCSI_CHECK_CONDITION, .sense = { \
			.valid = true,                     \
			.key = (key_),                     \
			.asc = (asc_),                     \
			.ascq = (ascq_)                    \
		}                                          \
	}

#define WITHOUT_SENSE                          \
	{                                      \
		.status = SCSI_CHECK_CONDITION \
	}

struct target {
	const struct response *responses;
	struct injection injections[3];
	struct dsm_outcome outcome;
	const uint8_t *data;
	uint32_t length;
};

static bool is_for(const struct response *response, const uint8_t *cdb)
{
	if (response->opcode != cdb[0])
		return false;
	if (cdb[0] == SCSI_INQUIRY)
		return response->page == (cdb[1] & 1 ? cdb[2] : 0xff);
	return cdb[0] != SCSI_MAINTENANCE_IN || response->page == cdb[1];
}

static void response(struct target *target, const struct dsm_probe_command *command)
{
	target->data = NULL;
	target->length = 0;
	memset(&target->outcome, 0, sizeof(target->outcome));
	for (size_t i = 0; i < ARRAY_SIZE(target->injections); i++) {
		struct injection *injection = &target->injections[i];

		if (injection->times == 0 ||
		    (injection->opcode != 0xff && injection->opcode != command->cdb[0]))
			continue;
		injection->times--;
		target->outcome = injection->outcome;
		return;
	}
	for (const struct response *one = target->responses; one->opcode; one++) {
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
			response(target, &probe->command);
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
struct batch {
	struct dsm_probe_command commands[16];
	struct target responses[16];
	size_t count;
	size_t next;
	unsigned int sent;
};

static void send_batch(struct batch *batch, const struct dsm_probe *probe, struct target *target)
{
	batch->commands[0] = probe->command;
	batch->count = 1 + dsm_probe_predict(probe, batch->commands + 1,
					     ARRAY_SIZE(batch->commands) - 1);
	batch->next = 0;
	batch->sent++;
	for (size_t i = 0; i < batch->count; i++) {
		assert_true(batch->commands[i].timeout_ms > 0);
		response(target, &batch->commands[i]);
		batch->responses[i] = *target;
	}
}

static const struct target *next_response(struct batch *batch, const struct dsm_probe *probe,
					  struct target *target)
{
	if (batch->next == batch->count ||
	    memcmp(batch->commands[batch->next].cdb, probe->command.cdb, SCSI_CDB_SIZE) != 0)
		send_batch(batch, probe, target);
	return &batch->responses[batch->next++];
}

/* Run the probe with pipelining and return its result. @batches receives the number of batches. */
static int run_pipelined(struct dsm_probe *probe, struct target *target, unsigned int *batches)
{
	struct dsm_probe_event event = { .kind = DSM_PROBE_START, .now_ms = 1000 };
	struct batch batch = { 0 };
	struct fault fault = { 0 };
	const struct target *received;
	int action;

	while ((action = dsm_probe_handle(probe, &event, &fault)) == DSM_PROBE_SEND ||
	       action == DSM_PROBE_SLEEP) {
		if (action == DSM_PROBE_SLEEP) {
			batch.count = batch.next;
			event.kind = DSM_PROBE_TICK;
			event.now_ms = probe->series.wake_ms;
			continue;
		}
		received = next_response(&batch, probe, target);
		event = (struct dsm_probe_event){
			.kind = DSM_PROBE_RESULT,
			.now_ms = event.now_ms + 1,
			.outcome = received->outcome,
			.data = received->data,
			.data_length = received->length,
		};
	}
	*batches = batch.sent;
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

#define RESET_EVENTS \
	(DSM_EVENT_ATTENTION | DSM_EVENT_RESET | DSM_EVENT_PG_REFRESH | DSM_EVENT_RESV_CHECK)
#define TGT_WWID "360000000000000000e00000000010001"
#define ISTGT_WWID "1FreeBSD_iSCSI_DISK_10000001"
#define LIO_WWID "360014055cafe00112233445566778899"

static const struct row rows[] = {
	{ "tgt", { .responses = tgt }, DSM_PROBE_DONE, 11, TGT_WWID, 131072, 512, 0, 0 },
	{ "tgt with a power-on unit attention",
	  { .responses = tgt, .injections = { { SCSI_TEST_UNIT_READY, 1, SENSE(6, 0x29, 0) } } },
	  DSM_PROBE_DONE,
	  12,
	  TGT_WWID,
	  131072,
	  512,
	  0,
	  RESET_EVENTS },
	{ "tgt controller LUN is rejected as not a disk",
	  { .responses = tgt_controller },
	  -ENOTSUP,
	  2,
	  "INQUIRY: device type 0ch is not a disk",
	  0,
	  0,
	  0,
	  0 },
	{ "istgt without VPD page B2h",
	  { .responses = istgt },
	  DSM_PROBE_DONE,
	  10,
	  ISTGT_WWID,
	  131072,
	  512,
	  0,
	  0 },
	{ "LIO with a target port group",
	  { .responses = lio },
	  DSM_PROBE_DONE,
	  12,
	  LIO_WWID,
	  262144,
	  4096,
	  DSM_ALUA_OPTIMIZED,
	  0 },
	{ "LIO with short RTPG format, only MODE SENSE (10) and no Bxh pages",
	  { .responses = lio_short },
	  DSM_PROBE_DONE,
	  14,
	  LIO_WWID,
	  262144,
	  4096,
	  DSM_ALUA_OPTIMIZED,
	  0 },
	{ "minimal target", { .responses = bare }, DSM_PROBE_DONE, 10, "", 131072, 512, 0, 0 },
	{ "target that ignores EVPD and sends short responses",
	  { .responses = ignores_evpd },
	  DSM_PROBE_DONE,
	  9,
	  "",
	  131072,
	  512,
	  0,
	  0 },
	{ "empty INQUIRY response fails the probe",
	  { .responses = empty_inquiry },
	  -EPROTO,
	  2,
	  "INQUIRY: invalid response of 0 bytes",
	  0,
	  0,
	  0,
	  0 },
	{ "LOGICAL UNIT NOT SUPPORTED fails the probe",
	  { .responses = tgt,
	    .injections = { { SCSI_TEST_UNIT_READY, NEVER, SENSE(5, 0x25, 0) } } },
	  -ENODEV,
	  1,
	  "TEST UNIT READY: sense 5/25/00 logical unit not supported",
	  0,
	  0,
	  0,
	  DSM_EVENT_IDENT_FIRST | DSM_EVENT_LUNS },
	{ "MEDIUM NOT PRESENT fails the probe",
	  { .responses = tgt,
	    .injections = { { SCSI_TEST_UNIT_READY, NEVER, SENSE(2, 0x3a, 0) } } },
	  -ENOMEDIUM,
	  1,
	  "TEST UNIT READY: sense 2/3a/00 medium not present",
	  0,
	  0,
	  0,
	  DSM_EVENT_MEDIUM },
	{ "LUN that becomes ready after three seconds is accepted",
	  { .responses = tgt, .injections = { { SCSI_TEST_UNIT_READY, 3, SENSE(2, 4, 1) } } },
	  DSM_PROBE_DONE,
	  14,
	  TGT_WWID,
	  131072,
	  512,
	  0,
	  0 },
	{ "LUN that never becomes ready fails the probe",
	  { .responses = tgt, .injections = { { SCSI_TEST_UNIT_READY, NEVER, SENSE(2, 4, 1) } } },
	  -EAGAIN,
	  30,
	  "TEST UNIT READY: sense 2/04/01 becoming ready",
	  0,
	  0,
	  0,
	  0 },
	{ "endless unit attention fails the probe",
	  { .responses = tgt, .injections = { { 0xff, NEVER, SENSE(6, 0x3f, 0) } } },
	  -EAGAIN,
	  14,
	  "TEST UNIT READY: sense 6/3f/00 unit attention",
	  0,
	  0,
	  0,
	  DSM_EVENT_ATTENTION },
	{ "unit attention during the probe is retried",
	  { .responses = tgt, .injections = { { SCSI_MODE_SENSE_6, 1, SENSE(6, 0x2a, 9) } } },
	  DSM_PROBE_DONE,
	  12,
	  TGT_WWID,
	  131072,
	  512,
	  0,
	  DSM_EVENT_ATTENTION | DSM_EVENT_CAPACITY },
	{ "identity change during the probe restarts it",
	  { .responses = tgt, .injections = { { SCSI_MODE_SENSE_6, 1, SENSE(6, 0x3f, 5) } } },
	  DSM_PROBE_DONE,
	  21,
	  TGT_WWID,
	  131072,
	  512,
	  0,
	  DSM_EVENT_ATTENTION | DSM_EVENT_IDENT_FIRST },
	{ "stopped LUN fails the probe if START is not allowed",
	  { .responses = tgt, .injections = { { SCSI_TEST_UNIT_READY, 1, SENSE(2, 4, 2) } } },
	  -EAGAIN,
	  1,
	  "TEST UNIT READY: sense 2/04/02 initializing command required",
	  0,
	  0,
	  0,
	  0 },
	{ "standby port of a LUN without ALUA",
	  { .responses = tgt,
	    .injections = { { SCSI_TEST_UNIT_READY, NEVER, SENSE(2, 4, 0x0b) } } },
	  DSM_PROBE_DONE,
	  11,
	  TGT_WWID,
	  131072,
	  512,
	  DSM_ALUA_STANDBY,
	  DSM_EVENT_PG_REFRESH | DSM_EVENT_STANDBY },
	{ "ready port that rejects READ CAPACITY as standby gets one more attempt",
	  { .responses = tgt,
	    .injections = { { SCSI_SERVICE_ACTION_IN_16, NEVER, SENSE(2, 4, 0x0b) },
			    { SCSI_READ_CAPACITY_10, NEVER, SENSE(2, 4, 0x0b) } } },
	  DSM_PROBE_DONE,
	  16,
	  TGT_WWID,
	  0,
	  0,
	  DSM_ALUA_OPTIMIZED,
	  DSM_EVENT_PG_REFRESH | DSM_EVENT_STANDBY },
	{ "port that becomes active during the probe reports its size",
	  { .responses = lio,
	    .injections = { { SCSI_SERVICE_ACTION_IN_16, 1, SENSE(2, 4, 0x0a) },
			    { SCSI_READ_CAPACITY_10, 1, SENSE(2, 4, 0x0a) } } },
	  DSM_PROBE_DONE,
	  17,
	  LIO_WWID,
	  262144,
	  4096,
	  DSM_ALUA_OPTIMIZED,
	  DSM_EVENT_PG_REFRESH },
	{ "size of an active port is read after a transition of 4 s",
	  { .responses = lio,
	    .injections = { { SCSI_SERVICE_ACTION_IN_16, 5, SENSE(2, 4, 0x0a) },
			    { SCSI_READ_CAPACITY_10, 5, SENSE(2, 4, 0x0a) } } },
	  DSM_PROBE_DONE,
	  37,
	  LIO_WWID,
	  262144,
	  4096,
	  DSM_ALUA_OPTIMIZED,
	  DSM_EVENT_PG_REFRESH },
	{ "probe ends without a size after a longer transition",
	  { .responses = lio,
	    .injections = { { SCSI_SERVICE_ACTION_IN_16, 6, SENSE(2, 4, 0x0a) },
			    { SCSI_READ_CAPACITY_10, 6, SENSE(2, 4, 0x0a) } } },
	  DSM_PROBE_DONE,
	  38,
	  LIO_WWID,
	  0,
	  0,
	  DSM_ALUA_OPTIMIZED,
	  DSM_EVENT_PG_REFRESH },
	{ "LUN reserved by another node is accepted",
	  { .responses = tgt,
	    .injections = { { SCSI_TEST_UNIT_READY, NEVER, { .status = SCSI_RESERVATION_CONFLICT } },
			    { SCSI_MODE_SENSE_6, 1, { .status = SCSI_RESERVATION_CONFLICT } } } },
	  DSM_PROBE_DONE,
	  12,
	  TGT_WWID,
	  131072,
	  512,
	  0,
	  DSM_EVENT_RESV_CHECK },
	{ "lost connection fails the probe",
	  { .responses = tgt,
	    .injections = { { SCSI_MODE_SENSE_6, 1, { .transport = DSM_TRANSPORT_LOST } } } },
	  -ENOTCONN,
	  10,
	  "MODE SENSE (6): connection lost",
	  0,
	  0,
	  0,
	  0 },
	{ "timeout fails the probe",
	  { .responses = tgt,
	    .injections = { { SCSI_INQUIRY, 1, { .transport = DSM_TRANSPORT_TIMEOUT } } } },
	  -ETIMEDOUT,
	  2,
	  "INQUIRY: timed out",
	  0,
	  0,
	  0,
	  0 },
	{ "one corrupted response is retried",
	  { .responses = tgt,
	    .injections = { { SCSI_INQUIRY, 1, { .transport = DSM_TRANSPORT_CORRUPT } } } },
	  DSM_PROBE_DONE,
	  12,
	  TGT_WWID,
	  131072,
	  512,
	  0,
	  DSM_EVENT_PATH_ERROR },
	{ "unsupported TEST UNIT READY fails the probe",
	  { .responses = tgt, .injections = { { SCSI_TEST_UNIT_READY, 1, SENSE(5, 0x20, 0) } } },
	  -EREMOTEIO,
	  1,
	  "TEST UNIT READY: sense 5/20/00 invalid command operation code",
	  0,
	  0,
	  0,
	  0 },
	{ "READ CAPACITY (16) that fails without sense data falls back to (10)",
	  { .responses = tgt,
	    .injections = { { SCSI_SERVICE_ACTION_IN_16, NEVER, WITHOUT_SENSE } } },
	  DSM_PROBE_DONE,
	  12,
	  TGT_WWID,
	  131072,
	  512,
	  0,
	  0 },
	{ "both READ CAPACITY commands without sense data fail the probe",
	  { .responses = tgt,
	    .injections = { { SCSI_SERVICE_ACTION_IN_16, NEVER, WITHOUT_SENSE },
			    { SCSI_READ_CAPACITY_10, NEVER, WITHOUT_SENSE } } },
	  -EAGAIN,
	  10,
	  "READ CAPACITY (10): sense no sense data",
	  0,
	  0,
	  0,
	  0 },
	{ "LUN that is too large for READ CAPACITY (10) is a temporary error",
	  { .responses =
		    (const struct response[]){
			    RESPONSE(SCSI_INQUIRY, 0xff, tgt_inquiry),
			    { SCSI_READ_CAPACITY_10, 0,
			      (const uint8_t[]){ 255, 255, 255, 255, 0, 0, 2, 0 }, 8 },
			    { 0 } } },
	  -EAGAIN,
	  7,
	  "READ CAPACITY (16) has failed, and the LUN is too large for READ CAPACITY (10)",
	  0,
	  0,
	  0,
	  0 },
	{ "optional command that keeps failing with NO SENSE is skipped",
	  { .responses = tgt, .injections = { { SCSI_MODE_SENSE_6, NEVER, SENSE(0, 0, 0) } } },
	  DSM_PROBE_DONE,
	  13,
	  TGT_WWID,
	  131072,
	  512,
	  0,
	  0 },
	{ "optional command that keeps being aborted is skipped",
	  { .responses = tgt, .injections = { { SCSI_MODE_SENSE_6, NEVER, SENSE(0xb, 0, 0) } } },
	  DSM_PROBE_DONE,
	  21,
	  TGT_WWID,
	  131072,
	  512,
	  0,
	  DSM_EVENT_PATH_ERROR },
	{ "optional command that stays NOT READY fails the probe",
	  { .responses = tgt, .injections = { { SCSI_MODE_SENSE_6, NEVER, SENSE(2, 4, 0) } } },
	  -EAGAIN,
	  13,
	  "MODE SENSE (6): sense 2/04/00 not ready, cause not reportable",
	  0,
	  0,
	  0,
	  0 },
	{ "block size 520 fails the probe",
	  { .responses =
		    (const struct response[]){
			    RESPONSE(SCSI_INQUIRY, 0xff, tgt_inquiry),
			    { SCSI_SERVICE_ACTION_IN_16, 0,
			      (const uint8_t[]){ 0, 0, 0, 0, 0, 0, 0, 9, 0, 0, 2, 8 }, 12 },
			    { 0 } } },
	  -ENOTSUP,
	  6,
	  "READ CAPACITY (16): the block size must be a power of 2 from 512 to 65536 bytes, and the capacity less than 8 EiB",
	  0,
	  0,
	  0,
	  0 },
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
	assert_string_equal(probe.lun.identity.wwid, row->text);
	assert_int_equal(probe.lun.geometry.capacity_blocks, row->capacity_blocks);
	assert_int_equal(probe.lun.geometry.block_bytes, row->block_bytes);
	assert_int_equal(probe.lun.port.state, row->state);
}

static void check_row_pipelined(void **state)
{
	const struct row *row = *state;
	struct target target = row->target;
	struct dsm_probe probe;
	unsigned int batches;

	dsm_probe_init(&probe, NULL);
	assert_int_equal(run_pipelined(&probe, &target, &batches), row->result);
	assert_true(batches <= row->commands);
	if (row->result < 0)
		return;
	assert_string_equal(probe.lun.identity.wwid, row->text);
	assert_int_equal(probe.lun.geometry.capacity_blocks, row->capacity_blocks);
	assert_int_equal(probe.lun.port.state, row->state);
}

static void pipelining_needs_expected_number_of_batches(void **state)
{
	struct target healthy[] = { { .responses = tgt }, { .responses = lio } };
	struct target fresh = { .responses = lio,
				.injections = { { SCSI_TEST_UNIT_READY, 1, SENSE(6, 0x29, 0) } } };
	struct target small_queue = {
		.responses = tgt,
		.injections = { { SCSI_INQUIRY, 1, { .status = SCSI_TASK_SET_FULL } } }
	};
	struct dsm_probe probe;
	unsigned int batches;

	for (size_t i = 0; i < ARRAY_SIZE(healthy); i++) {
		dsm_probe_init(&probe, NULL);
		assert_int_equal(run_pipelined(&probe, &healthy[i], &batches), DSM_PROBE_DONE);
		assert_int_equal(batches, 2);
	}
	dsm_probe_init(&probe, NULL);
	assert_int_equal(run_pipelined(&probe, &fresh, &batches), DSM_PROBE_DONE);
	assert_int_equal(batches, 3);
	/* After TASK SET FULL, all commands except the completed first one are sent singly. */
	dsm_probe_init(&probe, NULL);
	assert_int_equal(run_pipelined(&probe, &small_queue, &batches), DSM_PROBE_DONE);
	assert_int_equal(batches, 11);
}

static void probe_decodes_limits_of_each_target(void **state)
{
	struct target targets[] = { { .responses = tgt },  { .responses = tgt_thin },
				    { .responses = lio },  { .responses = istgt },
				    { .responses = bare }, { .responses = old_thin } };
	struct dsm_probe probes[ARRAY_SIZE(targets)];
	struct run run = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(targets); i++) {
		dsm_probe_init(&probes[i], NULL);
		assert_int_equal(run_probe(&probes[i], &targets[i], &run), DSM_PROBE_DONE);
	}
	assert_false(probes[0].lun.limits.unmap);
	assert_true(probes[0].lun.limits.fua && probes[0].lun.limits.write_cache);
	assert_true(probes[1].lun.limits.unmap && probes[1].lun.limits.unmap_write_same);
	assert_true(probes[1].lun.limits.max_unmap_blocks == UINT32_MAX);
	assert_int_equal(probes[2].lun.limits.max_unmap_blocks, 0x2000);
	assert_int_equal(probes[2].lun.limits.max_unmap_descriptors, 1);
	assert_int_equal(probes[2].lun.port.transition_ms, 30000);
	assert_int_equal(probes[2].lun.port.relative_id, 1);
	assert_false(probes[3].lun.limits.unmap || probes[3].lun.limits.fua);
	assert_true(probes[4].lun.limits.write_cache); /* unknown: flushing is the safe default */
	assert_int_equal(probes[4].lun.identity.weakness, DSM_IDENTITY_NONE);
	assert_true(probes[5].lun.limits.unmap && !probes[5].lun.limits.unmap_write_same);
}

static void stopped_lun_is_started_once(void **state)
{
	const struct dsm_probe_config config = { .command_timeout_ms = 100,
						 .ready_timeout_ms = 10000,
						 .allow_start = true };
	struct target target = { .responses = tgt,
				 .injections = { { SCSI_TEST_UNIT_READY, 1, SENSE(2, 4, 2) } } };
	struct target stuck = { .responses = tgt,
				.injections = { { SCSI_TEST_UNIT_READY, NEVER, SENSE(2, 4, 2) } } };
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
static void reserved_capacity_is_deferred(void **state)
{
	struct dsm_probe_config config = dsm_probe_defaults;
	struct target target = { .responses = lio,
				 .injections = { { SCSI_SERVICE_ACTION_IN_16,
						   NEVER,
						   { .status = SCSI_RESERVATION_CONFLICT } },
						 { SCSI_READ_CAPACITY_10,
						   NEVER,
						   { .status = SCSI_RESERVATION_CONFLICT } } } };
	struct dsm_probe probe;
	struct run run = { 0 };

	dsm_probe_init(&probe, &config);
	assert_int_equal(run_probe(&probe, &target, &run), DSM_PROBE_DONE);
	assert_true(probe.lun.identity.wwid[0] != '\0');
	assert_int_equal(probe.lun.geometry.capacity_blocks, 0);
	assert_int_equal(run.commands, 13); /* no step is repeated */
}

static void only_an_active_port_delays_the_probe_for_its_size(void **state)
{
	const struct dsm_outcome transition = SENSE(2, 4, 0x0a);
	struct target target = { .responses = tgt,
				 .injections = { { SCSI_SERVICE_ACTION_IN_16, NEVER, transition },
						 { SCSI_READ_CAPACITY_10, NEVER, transition } } };
	struct dsm_probe probe;
	struct run run = { 0 };

	dsm_probe_init(&probe, NULL);
	assert_int_equal(run_probe(&probe, &target, &run), DSM_PROBE_DONE);
	assert_int_equal(run.took_ms - run.commands, 4000);
	target.injections[2] = (struct injection){ SCSI_TEST_UNIT_READY, NEVER, transition };
	dsm_probe_init(&probe, NULL);
	memset(&run, 0, sizeof(run));
	assert_int_equal(run_probe(&probe, &target, &run), DSM_PROBE_DONE);
	assert_int_equal(probe.lun.port.state, DSM_ALUA_TRANSITIONING);
	assert_int_equal(run.commands, 12);
}

static void reserved_mode_page_implies_write_cache(void **state)
{
	const struct dsm_outcome conflict = { .status = SCSI_RESERVATION_CONFLICT };
	struct target target = { .responses = lio,
				 .injections = { { SCSI_MODE_SENSE_6, NEVER, conflict },
						 { SCSI_MODE_SENSE_10, NEVER, conflict } } };
	struct dsm_probe probe;
	struct run run = { 0 };

	dsm_probe_init(&probe, NULL);
	assert_int_equal(run_probe(&probe, &target, &run), DSM_PROBE_DONE);
	assert_true(probe.lun.limits.write_cache_reported);
}

static void mode_sense_without_sense_data_implies_write_cache(void **state)
{
	static const uint8_t opcodes[] = { SCSI_MODE_SENSE_6, SCSI_MODE_SENSE_10 };

	for (size_t i = 0; i < ARRAY_SIZE(opcodes); i++) {
		struct target target = { .responses = bare,
					 .injections = { { opcodes[i], NEVER, WITHOUT_SENSE } } };
		struct dsm_probe probe;
		struct run run = { 0 };

		dsm_probe_init(&probe, NULL);
		assert_int_equal(run_probe(&probe, &target, &run), DSM_PROBE_DONE);
		assert_true(probe.lun.limits.write_cache_reported);
	}
}

/* Returns whether a LUN without a caching page gets flushes if the probe's flush has @outcome. */
static bool needs_flushes_after(struct dsm_outcome outcome)
{
	struct target target = { .responses = bare,
				 .injections = { { SCSI_SYNCHRONIZE_CACHE_10, NEVER, outcome } } };
	struct dsm_probe_config config = dsm_probe_defaults;
	struct dsm_probe probe;
	struct run run = { 0 };

	config.tests_flush = true;
	dsm_probe_init(&probe, &config);
	assert_int_equal(run_probe(&probe, &target, &run), DSM_PROBE_DONE);
	assert_int_equal(probe.command.cdb[0], SCSI_SYNCHRONIZE_CACHE_10);
	assert_int_equal(probe.command.timeout_ms, 60000);
	return probe.lun.limits.write_cache_reported;
}

static void only_a_rejected_flush_implies_no_write_cache(void **state)
{
	struct dsm_outcome error = { .status = SCSI_CHECK_CONDITION, .sense.valid = true };

	assert_true(needs_flushes_after((struct dsm_outcome){ .status = SCSI_GOOD }));
	assert_true(
		needs_flushes_after((struct dsm_outcome){ .status = SCSI_RESERVATION_CONFLICT }));
	assert_false(needs_flushes_after((struct dsm_outcome)WITHOUT_SENSE));
	error.sense.key = SCSI_KEY_MEDIUM_ERROR;
	assert_true(needs_flushes_after(error));
	error.sense.key = SCSI_KEY_ILLEGAL_REQUEST;
	error.sense.asc = 0x20;
	assert_false(needs_flushes_after(error));
}

/* Runs a probe of LIO in which only @step fails, without sense data. */
static int probe_with_failing_step(enum dsm_probe_step step)
{
	struct dsm_probe_event event = { .kind = DSM_PROBE_START };
	struct target target = { .responses = lio };
	struct fault fault = { 0 };
	struct dsm_probe probe;
	int action;

	dsm_probe_init(&probe, NULL);
	while ((action = dsm_probe_handle(&probe, &event, &fault)) == DSM_PROBE_SEND) {
		response(&target, &probe.command);
		event = (struct dsm_probe_event){ .kind = DSM_PROBE_RESULT,
						  .outcome = target.outcome,
						  .data = target.data,
						  .data_length = target.length };
		if (probe.step == step)
			event.outcome = (struct dsm_outcome)WITHOUT_SENSE;
	}
	return action;
}

static void missing_sense_data_never_hides_an_identifier(void **state)
{
	assert_int_equal(probe_with_failing_step(DSM_PROBE_STEP_VPD_83), -EAGAIN);
	assert_int_equal(probe_with_failing_step(DSM_PROBE_STEP_VPD_80), -EAGAIN);
	assert_int_equal(probe_with_failing_step(DSM_PROBE_STEP_VPD_00), DSM_PROBE_DONE);
	assert_int_equal(probe_with_failing_step(DSM_PROBE_STEP_VPD_B0), DSM_PROBE_DONE);
	assert_int_equal(probe_with_failing_step(DSM_PROBE_STEP_RTPG_EXTENDED), DSM_PROBE_DONE);
}

/* With ->without_limits, the commands that read the limits are not sent. */
static void without_limits_skips_limit_pages(void **state)
{
	struct target target = { .responses = lio };
	struct dsm_probe_config config = dsm_probe_defaults;
	struct run with = { 0 }, without = { 0 };
	struct dsm_probe probe;

	dsm_probe_init(&probe, &config);
	assert_int_equal(run_probe(&probe, &target, &with), DSM_PROBE_DONE);
	assert_int_not_equal(probe.lun.limits.max_transfer_blocks, 0);
	config.without_limits = true;
	dsm_probe_init(&probe, &config);
	assert_int_equal(run_probe(&probe, &target, &without), DSM_PROBE_DONE);
	assert_int_equal(without.commands, with.commands - 3);
	assert_int_equal(probe.lun.limits.max_transfer_blocks, 0);
	assert_true(probe.lun.identity.wwid[0] != '\0');
}

/* Alternating errors must not keep the probe running indefinitely. */
static void alternating_errors_stop_at_command_limit(void **state)
{
	const struct dsm_outcome outcomes[] = { SENSE(6, 0x29, 0), SENSE(0xb, 0, 6) };
	struct dsm_probe_event event = { .kind = DSM_PROBE_START, .now_ms = 1 };
	unsigned int commands = 0;
	struct dsm_probe probe;
	struct fault fault = { 0 };
	int action;

	dsm_probe_init(&probe, NULL);
	action = dsm_probe_handle(&probe, &event, &fault);
	event.kind = DSM_PROBE_RESULT;
	while (action == DSM_PROBE_SEND && commands < 1000) {
		event.outcome = outcomes[commands++ % 2];
		action = dsm_probe_handle(&probe, &event, &fault);
	}
	assert_int_equal(action, -ELOOP);
	assert_int_equal(commands, DSM_PROBE_COMMANDS_MAX);
}

/* Unexpected responses and ticks are ignored. */
static void unexpected_events_are_ignored(void **state)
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

static uint64_t found_luns[DSM_SCAN_LUNS_INITIAL];

static int scan_once(struct dsm_scan *scan, const struct dsm_outcome *outcome, const void *data,
		     size_t length, struct fault *fault)
{
	struct dsm_probe_event event = { .kind = DSM_PROBE_START, .now_ms = 5 };

	dsm_scan_init(scan, NULL, found_luns, DSM_SCAN_LUNS_INITIAL);
	assert_int_equal(dsm_scan_handle(scan, &event, fault), DSM_PROBE_SEND);
	assert_int_equal(scan->command.cdb[0], SCSI_REPORT_LUNS);
	event = (struct dsm_probe_event){ .kind = DSM_PROBE_RESULT,
					  .now_ms = 6,
					  .outcome = *outcome,
					  .data = data,
					  .data_length = (uint32_t)length };
	return dsm_scan_handle(scan, &event, fault);
}

static void scan_handles_errors_and_duplicate_luns(void **state)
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
	for (size_t i = 0; i < DSM_SCAN_LUNS_INITIAL; i++)
		put_be16(many + 8 + 8 * i, i == 3 ? 0xc101 : (uint16_t)(i % 10));
	assert_int_equal(scan_once(&scan, &good, many, sizeof(many), &fault), DSM_PROBE_DONE);
	assert_int_equal(scan.count, 10);
	assert_int_equal(scan.unknown, 0);
	assert_int_equal(scan.total, 10000);
}

/* All LUN encodings that a target may report. Of two for one number, the first is used. */
static void scan_uses_first_encoding_of_each_lun(void **state)
{
	static const uint64_t reported[] = {
		0x0001000000000000,
		0x00ff000000000000,
		0x0100000000000000,
		0x412c000000000000,
		/* the first and the third, encoded differently */
		0x4001000000000000,
		0x4100000000000000,
		0xd201000000000000,
		0x8001000000000000,
		0x0001000100000000,
		0xc101000000000000,
	};
	static const uint64_t accepted[] = {
		0x0001000000000000, 0x00ff000000000000, 0x0100000000000000,
		0x412c000000000000, 0xd201000000000000,
	};
	const struct dsm_outcome good = { 0 };
	uint8_t response[DSM_SCAN_BYTES(ARRAY_SIZE(reported))] = { 0 };
	struct dsm_scan scan;
	struct fault fault = { 0 };

	put_be32(response, sizeof(reported));
	for (size_t i = 0; i < ARRAY_SIZE(reported); i++)
		put_be64(response + 8 + 8 * i, reported[i]);
	assert_int_equal(scan_once(&scan, &good, response, sizeof(response), &fault),
			 DSM_PROBE_DONE);
	assert_int_equal(scan.count, ARRAY_SIZE(accepted));
	assert_memory_equal(scan.luns, accepted, sizeof(accepted));
	assert_int_equal(scan.unknown, 2);
}

int main(void)
{
	const struct CMUnitTest others[] = {
		cmocka_unit_test(probe_decodes_limits_of_each_target),
		cmocka_unit_test(stopped_lun_is_started_once),
		cmocka_unit_test(reserved_capacity_is_deferred),
		cmocka_unit_test(only_an_active_port_delays_the_probe_for_its_size),
		cmocka_unit_test(reserved_mode_page_implies_write_cache),
		cmocka_unit_test(mode_sense_without_sense_data_implies_write_cache),
		cmocka_unit_test(only_a_rejected_flush_implies_no_write_cache),
		cmocka_unit_test(missing_sense_data_never_hides_an_identifier),
		cmocka_unit_test(without_limits_skips_limit_pages),
		cmocka_unit_test(alternating_errors_stop_at_command_limit),
		cmocka_unit_test(unexpected_events_are_ignored),
		cmocka_unit_test(scan_handles_errors_and_duplicate_luns),
		cmocka_unit_test(scan_uses_first_encoding_of_each_lun),
		cmocka_unit_test(pipelining_needs_expected_number_of_batches),
	};
	struct CMUnitTest tests[2 * ARRAY_SIZE(rows) + ARRAY_SIZE(others)];
	char names[ARRAY_SIZE(rows)][128];

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		snprintf(names[i], sizeof(names[i]), "%s, batched", rows[i].name);
		tests[2 * i] = (struct CMUnitTest){ .name = rows[i].name,
						    .test_func = check_row,
						    .initial_state = (void *)&rows[i] };
		tests[2 * i + 1] = (struct CMUnitTest){ .name = names[i],
							.test_func = check_row_pipelined,
							.initial_state = (void *)&rows[i] };
	}
	memcpy(tests + 2 * ARRAY_SIZE(rows), others, sizeof(others));
	return cmocka_run_group_tests_name("dsm probe", tests, NULL, NULL);
}
