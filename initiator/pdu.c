/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Helpers for all PDU types: segment lengths, opcode names, and locating sense data. */
#include <errno.h>

#include "base/bytes.h"
#include "base/fault.h"
#include "pathd/iscsi-pdu.h"

int iscsi_frame_decode(struct iscsi_frame *frame, const uint8_t *bhs, uint32_t max_data_bytes,
		       struct fault *fault)
{
	const unsigned int opcode = bhs[0] & 0x3f;
	const uint32_t data_bytes = get_be24(bhs + 5);

	switch (opcode) {
	case ISCSI_OPCODE_NOP_IN:
	case ISCSI_OPCODE_SCSI_RESPONSE:
	case ISCSI_OPCODE_TASK_RESPONSE:
	case ISCSI_OPCODE_LOGIN_RESPONSE:
	case ISCSI_OPCODE_TEXT_RESPONSE:
	case ISCSI_OPCODE_DATA_IN:
	case ISCSI_OPCODE_LOGOUT_RESPONSE:
	case ISCSI_OPCODE_R2T:
	case ISCSI_OPCODE_ASYNC:
	case ISCSI_OPCODE_REJECT:
		break;
	default:
		return fault_set(fault, -EPROTO, "target sent a PDU with invalid opcode 0x%02x",
				 opcode);
	}
	if (data_bytes > max_data_bytes)
		return fault_set(fault, -EPROTO,
				 "target sent a %s with %u bytes of data; the limit is %u",
				 iscsi_opcode_name(opcode), data_bytes, max_data_bytes);
	frame->opcode = (enum iscsi_opcode)opcode;
	frame->ahs_bytes = bhs[4] * 4U;
	frame->data_bytes = data_bytes;
	return 0;
}

const char *iscsi_opcode_name(unsigned int opcode)
{
	static const char *const names[0x40] = {
		[ISCSI_OPCODE_NOP_OUT] = "NOP-Out",
		[ISCSI_OPCODE_SCSI_COMMAND] = "SCSI Command",
		[ISCSI_OPCODE_TASK_REQUEST] = "Task Management Request",
		[ISCSI_OPCODE_LOGIN_REQUEST] = "Login Request",
		[ISCSI_OPCODE_TEXT_REQUEST] = "Text Request",
		[ISCSI_OPCODE_DATA_OUT] = "Data-Out",
		[ISCSI_OPCODE_LOGOUT_REQUEST] = "Logout Request",
		[ISCSI_OPCODE_SNACK_REQUEST] = "SNACK Request",
		[ISCSI_OPCODE_NOP_IN] = "NOP-In",
		[ISCSI_OPCODE_SCSI_RESPONSE] = "SCSI Response",
		[ISCSI_OPCODE_TASK_RESPONSE] = "Task Management Response",
		[ISCSI_OPCODE_LOGIN_RESPONSE] = "Login Response",
		[ISCSI_OPCODE_TEXT_RESPONSE] = "Text Response",
		[ISCSI_OPCODE_DATA_IN] = "Data-In",
		[ISCSI_OPCODE_LOGOUT_RESPONSE] = "Logout Response",
		[ISCSI_OPCODE_R2T] = "R2T",
		[ISCSI_OPCODE_ASYNC] = "Async Message",
		[ISCSI_OPCODE_REJECT] = "Reject",
	};

	if (opcode >= sizeof(names) / sizeof(names[0]) || !names[opcode])
		return "PDU";
	return names[opcode];
}

size_t iscsi_sense_find(const uint8_t *data, size_t data_bytes, const uint8_t **sense)
{
	size_t length;

	*sense = NULL;
	if (data_bytes <= 2)
		return 0;
	length = get_be16(data);
	if (length > data_bytes - 2)
		length = data_bytes - 2;
	if (length == 0)
		return 0;
	*sense = data + 2;
	return length;
}
