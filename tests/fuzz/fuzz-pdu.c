/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for the decoders of the 48-byte basic header segment. An accepted frame must have lengths
 * within the limits, and an accepted PDU must not contain a reserved code.
 */
#include <assert.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "base/fault.h"
#include "pathd/iscsi-pdu.h"

#define MAX_DATA 8192

static void check_task_pdus(const uint8_t *bhs, enum iscsi_opcode opcode, struct fault *fault)
{
	struct iscsi_scsi_response response;
	struct iscsi_data_in data_in;
	struct iscsi_r2t r2t;
	struct iscsi_task_response task;

	if (iscsi_scsi_response_decode(&response, bhs, fault) == 0) {
		assert(opcode == ISCSI_OPCODE_SCSI_RESPONSE);
		assert(response.response <= 1 || response.response >= 0x80);
		assert(!response.residual.overflow_bytes || !response.residual.underflow_bytes);
	}
	if (iscsi_data_in_decode(&data_in, bhs, fault) == 0) {
		assert(opcode == ISCSI_OPCODE_DATA_IN);
		assert(!data_in.residual.overflow_bytes || !data_in.residual.underflow_bytes);
		assert(data_in.data_bytes <= MAX_DATA);
	}
	if (iscsi_r2t_decode(&r2t, bhs, fault) == 0) {
		assert(opcode == ISCSI_OPCODE_R2T);
		assert(r2t.length > 0 && r2t.offset + r2t.length > r2t.offset);
		assert(r2t.ttt != ISCSI_TAG_NONE);
	}
	if (iscsi_task_response_decode(&task, bhs, fault) == 0)
		assert(opcode == ISCSI_OPCODE_TASK_RESPONSE &&
		       (task.response <= 7 || task.response == 255));
}

static void check_other_pdus(const uint8_t *bhs, enum iscsi_opcode opcode, struct fault *fault)
{
	struct iscsi_nop_in nop;
	struct iscsi_login_response login;
	struct iscsi_text_response text;
	struct iscsi_logout_response logout;
	struct iscsi_async async;
	struct iscsi_reject reject;

	if (iscsi_nop_in_decode(&nop, bhs, fault) == 0)
		assert(opcode == ISCSI_OPCODE_NOP_IN);
	if (iscsi_login_response_decode(&login, bhs, fault) == 0) {
		assert(opcode == ISCSI_OPCODE_LOGIN_RESPONSE && login.status_class <= 3);
		assert(login.status_class != 0 ||
		       (login.stage <= ISCSI_STAGE_OPERATIONAL && !(login.transit && login.more)));
	}
	if (iscsi_text_response_decode(&text, bhs, fault) == 0)
		assert(opcode == ISCSI_OPCODE_TEXT_RESPONSE);
	if (iscsi_logout_response_decode(&logout, bhs, fault) == 0)
		assert(opcode == ISCSI_OPCODE_LOGOUT_RESPONSE && logout.response <= 3);
	if (iscsi_async_decode(&async, bhs, fault) == 0)
		assert(opcode == ISCSI_OPCODE_ASYNC);
	if (iscsi_reject_decode(&reject, bhs, fault) == 0)
		assert(opcode == ISCSI_OPCODE_REJECT && reject.data_bytes >= ISCSI_BHS_BYTES);
}

static void check_sense(const uint8_t *data, size_t size)
{
	const uint8_t *sense;
	const size_t length = iscsi_sense_find(data, size, &sense);

	assert((length > 0) == (sense != NULL));
	assert(length == 0 || (sense == data + 2 && length <= size - 2));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct iscsi_frame frame;
	struct fault fault = { 0 };

	if (size < ISCSI_BHS_BYTES)
		return 0;
	check_sense(data + ISCSI_BHS_BYTES, size - ISCSI_BHS_BYTES);
	if (iscsi_frame_decode(&frame, data, MAX_DATA, &fault) < 0) {
		assert(fault.code < 0 && fault.text[0] != 0);
		return 0;
	}
	assert(frame.ahs_bytes <= ISCSI_AHS_BYTES_MAX && frame.ahs_bytes % 4 == 0);
	assert(frame.data_bytes <= MAX_DATA);
	check_task_pdus(data, frame.opcode, &fault);
	check_other_pdus(data, frame.opcode, &fault);
	return 0;
}
