/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Encoders for the headers of the PDUs that an initiator sends. RFC 7143, section 11. */
#include <assert.h>
#include <string.h>

#include "base/bytes.h"
#include "pathd/iscsi-pdu.h"

#include "pdu-command.h"

#define IMMEDIATE 0x40 /* byte 0 */
#define FINAL 0x80     /* byte 1; also the T bit */
#define MORE 0x40      /* byte 1: the C bit */

#define AHS_EXTENDED_CDB 1
#define AHS_BIDI_READ 2

/** Zero the BHS and set the fields that all PDUs share: opcode, F bit, data length and ITT. */
static void begin(uint8_t *bhs, enum iscsi_opcode opcode, bool immediate, uint32_t data_bytes,
		  uint32_t itt)
{
	memset(bhs, 0, ISCSI_BHS_BYTES);
	bhs[0] = (uint8_t)(opcode | (immediate ? IMMEDIATE : 0));
	bhs[1] = FINAL;
	put_be24(bhs + 5, data_bytes);
	put_be32(bhs + 16, itt);
}

void iscsi_nop_out_encode(uint8_t *bhs, const struct iscsi_nop_out *pdu)
{
	begin(bhs, ISCSI_OPCODE_NOP_OUT, pdu->immediate, pdu->data_bytes, pdu->itt);
	put_be64(bhs + 8, pdu->lun);
	put_be32(bhs + 20, pdu->ttt);
	put_be32(bhs + 24, pdu->cmd_sn);
	put_be32(bhs + 28, pdu->exp_stat_sn);
}

/* AHSLength is the number of bytes after the type byte, without padding. RFC 7143, 11.2.2.1. */
static size_t put_extended_cdb(uint8_t *ahs, const uint8_t *rest, uint32_t rest_bytes)
{
	const uint32_t padding = pad4(rest_bytes);

	put_be16(ahs, (uint16_t)(rest_bytes + 1));
	ahs[2] = AHS_EXTENDED_CDB;
	ahs[3] = 0;
	memcpy(ahs + 4, rest, rest_bytes);
	memset(ahs + 4 + rest_bytes, 0, padding);
	return 4 + rest_bytes + padding;
}

static size_t put_bidi_read(uint8_t *ahs, uint32_t read_bytes)
{
	put_be16(ahs, 5);
	ahs[2] = AHS_BIDI_READ;
	ahs[3] = 0;
	put_be32(ahs + 4, read_bytes);
	return 8;
}

size_t iscsi_scsi_command_encode(uint8_t *bytes, const struct iscsi_scsi_command *pdu)
{
	size_t ahs_bytes = 0;

	assert(pdu->cdb_bytes >= 1 && pdu->cdb_bytes <= ISCSI_CDB_BYTES_MAX);
	encode_command_bhs(bytes, pdu);
	if (pdu->cdb_bytes > 16)
		ahs_bytes = put_extended_cdb(bytes + ISCSI_BHS_BYTES, pdu->cdb + 16,
					     pdu->cdb_bytes - 16);
	if (pdu->read && pdu->write)
		ahs_bytes += put_bidi_read(bytes + ISCSI_BHS_BYTES + ahs_bytes,
					   pdu->bidi_read_bytes);
	bytes[4] = (uint8_t)(ahs_bytes / 4);
	return ISCSI_BHS_BYTES + ahs_bytes;
}

void iscsi_task_request_encode(uint8_t *bhs, const struct iscsi_task_request *pdu)
{
	begin(bhs, ISCSI_OPCODE_TASK_REQUEST, pdu->immediate, 0, pdu->itt);
	bhs[1] = (uint8_t)(FINAL | (pdu->function & 0x7f));
	put_be64(bhs + 8, pdu->lun);
	put_be32(bhs + 20, pdu->ref_itt);
	put_be32(bhs + 24, pdu->cmd_sn);
	put_be32(bhs + 28, pdu->exp_stat_sn);
	put_be32(bhs + 32, pdu->ref_cmd_sn);
	put_be32(bhs + 36, pdu->exp_data_sn);
}

void iscsi_login_request_encode(uint8_t *bhs, const struct iscsi_login_request *pdu)
{
	begin(bhs, ISCSI_OPCODE_LOGIN_REQUEST, true, pdu->data_bytes, pdu->itt);
	bhs[1] = (uint8_t)((pdu->transit ? FINAL : 0) | (pdu->more ? MORE : 0) | (pdu->stage << 2) |
			   (pdu->transit ? pdu->next_stage : 0));
	memcpy(bhs + 8, pdu->isid, sizeof(pdu->isid));
	put_be16(bhs + 14, pdu->tsih);
	put_be16(bhs + 20, pdu->cid);
	put_be32(bhs + 24, pdu->cmd_sn);
	put_be32(bhs + 28, pdu->exp_stat_sn);
}

void iscsi_text_request_encode(uint8_t *bhs, const struct iscsi_text_request *pdu)
{
	begin(bhs, ISCSI_OPCODE_TEXT_REQUEST, pdu->immediate, pdu->data_bytes, pdu->itt);
	bhs[1] = (uint8_t)((pdu->final ? FINAL : 0) | (pdu->more ? MORE : 0));
	put_be64(bhs + 8, pdu->lun);
	put_be32(bhs + 20, pdu->ttt);
	put_be32(bhs + 24, pdu->cmd_sn);
	put_be32(bhs + 28, pdu->exp_stat_sn);
}

void iscsi_data_out_encode(uint8_t *bhs, const struct iscsi_data_out *pdu)
{
	begin(bhs, ISCSI_OPCODE_DATA_OUT, false, pdu->data_bytes, pdu->itt);
	bhs[1] = pdu->final ? FINAL : 0;
	put_be64(bhs + 8, pdu->lun);
	put_be32(bhs + 20, pdu->ttt);
	put_be32(bhs + 28, pdu->exp_stat_sn);
	put_be32(bhs + 36, pdu->data_sn);
	put_be32(bhs + 40, pdu->offset);
}

void iscsi_logout_request_encode(uint8_t *bhs, const struct iscsi_logout_request *pdu)
{
	begin(bhs, ISCSI_OPCODE_LOGOUT_REQUEST, pdu->immediate, 0, pdu->itt);
	bhs[1] = (uint8_t)(FINAL | (pdu->reason & 0x7f));
	put_be16(bhs + 20, pdu->cid);
	put_be32(bhs + 24, pdu->cmd_sn);
	put_be32(bhs + 28, pdu->exp_stat_sn);
}
