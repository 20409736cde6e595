/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Decoders for the PDUs that a target sends. All input is untrusted. RFC 7143, section 11. */
#include <errno.h>

#include "base/bytes.h"
#include "base/fault.h"
#include "pathd/iscsi-pdu.h"

#define FINAL 0x80 /* byte 1; also the T bit */
#define MORE 0x40  /* byte 1 of text and login: the C bit */
#define BIDI_OVERFLOW 0x10
#define BIDI_UNDERFLOW 0x08
#define OVERFLOW 0x04
#define UNDERFLOW 0x02
#define HAS_STATUS 0x01 /* byte 1 of Data-In */

static int check_opcode(const uint8_t *bhs, enum iscsi_opcode opcode, struct fault *fault)
{
	if ((bhs[0] & 0x3f) == opcode)
		return 0;
	return fault_set(fault, -EPROTO, "target sent a %s (0x%02x) instead of a %s",
			 iscsi_opcode_name(bhs[0] & 0x3f), bhs[0] & 0x3f,
			 iscsi_opcode_name(opcode));
}

int iscsi_nop_in_decode(struct iscsi_nop_in *pdu, const uint8_t *bhs, struct fault *fault)
{
	const int result = check_opcode(bhs, ISCSI_OPCODE_NOP_IN, fault);
	const uint32_t itt = get_be32(bhs + 16), ttt = get_be32(bhs + 20);

	if (result < 0)
		return result;
	pdu->lun = get_be64(bhs + 8);
	pdu->itt = itt;
	pdu->ttt = ttt;
	pdu->stat_sn = get_be32(bhs + 24);
	pdu->exp_cmd_sn = get_be32(bhs + 28);
	pdu->max_cmd_sn = get_be32(bhs + 32);
	pdu->data_bytes = get_be24(bhs + 5);
	return 0;
}

/* If neither flag is set, the residual count is reserved and is ignored. */
static int decode_residual(struct iscsi_residual *residual, unsigned int flags, unsigned int over,
			   unsigned int under, uint32_t count, struct fault *fault)
{
	if ((flags & over) && (flags & under))
		return fault_set(fault, -EPROTO,
				 "target reported residual overflow and underflow together");
	residual->overflow_bytes = (flags & over) ? count : 0;
	residual->underflow_bytes = (flags & under) ? count : 0;
	return 0;
}

int iscsi_scsi_response_decode(struct iscsi_scsi_response *pdu, const uint8_t *bhs,
			       struct fault *fault)
{
	int result = check_opcode(bhs, ISCSI_OPCODE_SCSI_RESPONSE, fault);
	const uint8_t response = bhs[2];
	struct iscsi_residual residual = { 0 }, bidi = { 0 };

	if (result < 0)
		return result;
	if (response > ISCSI_RESPONSE_TARGET_FAILURE && response < 0x80)
		return fault_set(fault, -EPROTO,
				 "target sent a SCSI Response with reserved response 0x%02x",
				 response);
	if (response == ISCSI_RESPONSE_COMPLETED) {
		result = decode_residual(&residual, bhs[1], OVERFLOW, UNDERFLOW, get_be32(bhs + 44),
					 fault);
		if (result < 0)
			return result;
		result = decode_residual(&bidi, bhs[1], BIDI_OVERFLOW, BIDI_UNDERFLOW,
					 get_be32(bhs + 40), fault);
		if (result < 0)
			return result;
	}
	pdu->response = response;
	pdu->status = bhs[3];
	pdu->itt = get_be32(bhs + 16);
	pdu->stat_sn = get_be32(bhs + 24);
	pdu->exp_cmd_sn = get_be32(bhs + 28);
	pdu->max_cmd_sn = get_be32(bhs + 32);
	pdu->exp_data_sn = get_be32(bhs + 36);
	pdu->residual = residual;
	pdu->bidi_residual = bidi;
	pdu->data_bytes = get_be24(bhs + 5);
	return 0;
}

int iscsi_task_response_decode(struct iscsi_task_response *pdu, const uint8_t *bhs,
			       struct fault *fault)
{
	const int result = check_opcode(bhs, ISCSI_OPCODE_TASK_RESPONSE, fault);
	const unsigned int response = bhs[2];

	if (result < 0)
		return result;
	if (response > ISCSI_TASK_STATUS_SUCCEEDED && response != ISCSI_TASK_STATUS_REJECTED)
		return fault_set(fault, -EPROTO,
				 "target sent a Task Management Response with reserved response %u",
				 response);
	pdu->response = (enum iscsi_task_status)response;
	pdu->itt = get_be32(bhs + 16);
	pdu->stat_sn = get_be32(bhs + 24);
	pdu->exp_cmd_sn = get_be32(bhs + 28);
	pdu->max_cmd_sn = get_be32(bhs + 32);
	pdu->data_bytes = get_be24(bhs + 5);
	return 0;
}

static bool is_stage(unsigned int code)
{
	return code == ISCSI_STAGE_SECURITY || code == ISCSI_STAGE_OPERATIONAL ||
	       code == ISCSI_STAGE_FULL_FEATURE;
}

static int check_login_flags(const uint8_t *bhs, struct fault *fault)
{
	const bool transit = bhs[1] & FINAL;
	const unsigned int stage = bhs[1] >> 2 & 3, next_stage = bhs[1] & 3;

	if (stage != ISCSI_STAGE_SECURITY && stage != ISCSI_STAGE_OPERATIONAL)
		return fault_set(fault, -EPROTO, "target sent a Login Response in invalid stage %u",
				 stage);
	if (transit && !is_stage(next_stage))
		return fault_set(fault, -EPROTO,
				 "target sent a Login Response with reserved next stage %u",
				 next_stage);
	return 0;
}

int iscsi_login_response_decode(struct iscsi_login_response *pdu, const uint8_t *bhs,
				struct fault *fault)
{
	int result = check_opcode(bhs, ISCSI_OPCODE_LOGIN_RESPONSE, fault);
	const uint8_t status_class = bhs[36];

	if (result < 0)
		return result;
	if (status_class > 3)
		return fault_set(fault, -EPROTO,
				 "target sent a Login Response with reserved status class %u",
				 status_class);
	if (status_class == 0) {
		result = check_login_flags(bhs, fault);
		if (result < 0)
			return result;
	}
	pdu->transit = bhs[1] & FINAL;
	pdu->more = !pdu->transit && bhs[1] & MORE;
	pdu->stage = (enum iscsi_stage)(bhs[1] >> 2 & 3);
	pdu->next_stage = (enum iscsi_stage)(bhs[1] & 3);
	pdu->version_active = bhs[3];
	memcpy(pdu->isid, bhs + 8, sizeof(pdu->isid));
	pdu->tsih = get_be16(bhs + 14);
	pdu->itt = get_be32(bhs + 16);
	pdu->stat_sn = get_be32(bhs + 24);
	pdu->exp_cmd_sn = get_be32(bhs + 28);
	pdu->max_cmd_sn = get_be32(bhs + 32);
	pdu->status_class = status_class;
	pdu->status_detail = bhs[37];
	pdu->data_bytes = get_be24(bhs + 5);
	return 0;
}

int iscsi_text_response_decode(struct iscsi_text_response *pdu, const uint8_t *bhs,
			       struct fault *fault)
{
	const int result = check_opcode(bhs, ISCSI_OPCODE_TEXT_RESPONSE, fault);
	const bool final = bhs[1] & FINAL, more = bhs[1] & MORE;
	const uint32_t ttt = get_be32(bhs + 20);

	if (result < 0)
		return result;
	pdu->final = final;
	pdu->more = more;
	pdu->lun = get_be64(bhs + 8);
	pdu->itt = get_be32(bhs + 16);
	pdu->ttt = ttt;
	pdu->stat_sn = get_be32(bhs + 24);
	pdu->exp_cmd_sn = get_be32(bhs + 28);
	pdu->max_cmd_sn = get_be32(bhs + 32);
	pdu->data_bytes = get_be24(bhs + 5);
	return 0;
}

int iscsi_data_in_decode(struct iscsi_data_in *pdu, const uint8_t *bhs, struct fault *fault)
{
	int result = check_opcode(bhs, ISCSI_OPCODE_DATA_IN, fault);
	const unsigned int flags = bhs[1];
	const bool has_status = flags & HAS_STATUS;
	struct iscsi_residual residual = { 0 };

	if (result < 0)
		return result;
	if (has_status) {
		result = decode_residual(&residual, flags, OVERFLOW, UNDERFLOW, get_be32(bhs + 44),
					 fault);
		if (result < 0)
			return result;
	}
	pdu->final = flags & FINAL;
	pdu->has_status = has_status;
	pdu->status = bhs[3];
	pdu->lun = get_be64(bhs + 8);
	pdu->itt = get_be32(bhs + 16);
	pdu->ttt = get_be32(bhs + 20);
	pdu->stat_sn = get_be32(bhs + 24);
	pdu->exp_cmd_sn = get_be32(bhs + 28);
	pdu->max_cmd_sn = get_be32(bhs + 32);
	pdu->data_sn = get_be32(bhs + 36);
	pdu->offset = get_be32(bhs + 40);
	pdu->residual = residual;
	pdu->data_bytes = get_be24(bhs + 5);
	return 0;
}

int iscsi_logout_response_decode(struct iscsi_logout_response *pdu, const uint8_t *bhs,
				 struct fault *fault)
{
	const int result = check_opcode(bhs, ISCSI_OPCODE_LOGOUT_RESPONSE, fault);
	const unsigned int response = bhs[2];

	if (result < 0)
		return result;
	if (response > ISCSI_LOGOUT_STATUS_CLEANUP_FAILED)
		return fault_set(fault, -EPROTO,
				 "target sent a Logout Response with reserved response %u",
				 response);
	pdu->response = (enum iscsi_logout_status)response;
	pdu->itt = get_be32(bhs + 16);
	pdu->stat_sn = get_be32(bhs + 24);
	pdu->exp_cmd_sn = get_be32(bhs + 28);
	pdu->max_cmd_sn = get_be32(bhs + 32);
	pdu->time2wait_s = get_be16(bhs + 40);
	pdu->time2retain_s = get_be16(bhs + 42);
	pdu->data_bytes = get_be24(bhs + 5);
	return 0;
}

int iscsi_r2t_decode(struct iscsi_r2t *pdu, const uint8_t *bhs, struct fault *fault)
{
	const int result = check_opcode(bhs, ISCSI_OPCODE_R2T, fault);
	const uint32_t ttt = get_be32(bhs + 20);
	const uint32_t offset = get_be32(bhs + 40), length = get_be32(bhs + 44);

	if (result < 0)
		return result;
	if (ttt == ISCSI_TAG_NONE)
		return fault_set(fault, -EPROTO, "target sent an R2T without a transfer tag");
	if (length == 0)
		return fault_set(fault, -EPROTO, "target sent an R2T with a length of 0");
	if (length > UINT32_MAX - offset)
		return fault_set(fault, -EPROTO,
				 "target sent an R2T for %u bytes at offset %u, which overflows",
				 length, offset);
	if (get_be24(bhs + 5) != 0)
		return fault_set(fault, -EPROTO, "target sent an R2T with a data segment");
	pdu->lun = get_be64(bhs + 8);
	pdu->itt = get_be32(bhs + 16);
	pdu->ttt = ttt;
	pdu->stat_sn = get_be32(bhs + 24);
	pdu->exp_cmd_sn = get_be32(bhs + 28);
	pdu->max_cmd_sn = get_be32(bhs + 32);
	pdu->r2t_sn = get_be32(bhs + 36);
	pdu->offset = offset;
	pdu->length = length;
	return 0;
}

int iscsi_async_decode(struct iscsi_async *pdu, const uint8_t *bhs, struct fault *fault)
{
	const int result = check_opcode(bhs, ISCSI_OPCODE_ASYNC, fault);
	const unsigned int event = bhs[36];

	if (result < 0)
		return result;
	pdu->event = (enum iscsi_async_event)event;
	pdu->vendor_code = bhs[37];
	pdu->lun = get_be64(bhs + 8);
	pdu->stat_sn = get_be32(bhs + 24);
	pdu->exp_cmd_sn = get_be32(bhs + 28);
	pdu->max_cmd_sn = get_be32(bhs + 32);
	pdu->parameter1 = get_be16(bhs + 38);
	pdu->parameter2 = get_be16(bhs + 40);
	pdu->parameter3 = get_be16(bhs + 42);
	pdu->data_bytes = get_be24(bhs + 5);
	return 0;
}

int iscsi_reject_decode(struct iscsi_reject *pdu, const uint8_t *bhs, struct fault *fault)
{
	const int result = check_opcode(bhs, ISCSI_OPCODE_REJECT, fault);
	const uint32_t data_bytes = get_be24(bhs + 5);

	if (result < 0)
		return result;
	if (data_bytes < ISCSI_BHS_BYTES)
		return fault_set(fault, -EPROTO,
				 "target sent a Reject PDU with only %u bytes of the rejected "
				 "header",
				 data_bytes);
	pdu->reason = bhs[2];
	pdu->stat_sn = get_be32(bhs + 24);
	pdu->exp_cmd_sn = get_be32(bhs + 28);
	pdu->max_cmd_sn = get_be32(bhs + 32);
	pdu->data_sn = get_be32(bhs + 36);
	pdu->data_bytes = data_bytes;
	return 0;
}
