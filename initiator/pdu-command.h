/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Encoder for the BHS of a SCSI Command. It runs for every I/O and is inline so that the compiler
 * can keep the struct in registers.
 */
#pragma once

#include <string.h>

#include "base/bytes.h"
#include "pathd/iscsi-pdu.h"

static inline void encode_command_bhs(uint8_t *bhs, const struct iscsi_scsi_command *pdu)
{
	bhs[0] = (uint8_t)(ISCSI_OPCODE_SCSI_COMMAND | (pdu->immediate ? 0x40 : 0));
	bhs[1] = (uint8_t)((pdu->final ? 0x80 : 0) | (pdu->read ? 0x40 : 0) |
			   (pdu->write ? 0x20 : 0) | (pdu->attribute & 7));
	put_be16(bhs + 2, 0);
	put_be32(bhs + 4, pdu->data_bytes & ISCSI_DATA_BYTES_MAX); /* TotalAHSLength 0 */
	put_be64(bhs + 8, pdu->lun);
	put_be32(bhs + 16, pdu->itt);
	put_be32(bhs + 20, pdu->expected_bytes);
	put_be32(bhs + 24, pdu->cmd_sn);
	put_be32(bhs + 28, pdu->exp_stat_sn);
	if (pdu->cdb_bytes >= 16) {
		memcpy(bhs + 32, pdu->cdb, 16);
	} else {
		memset(bhs + 32, 0, 16);
		memcpy(bhs + 32, pdu->cdb, pdu->cdb_bytes);
	}
}
