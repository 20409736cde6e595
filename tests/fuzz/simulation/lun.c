/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "lun.h"

#include <string.h>

#include "base/bytes.h"
#include "pathd/scsi-cdb.h"

#include "target.h"

static uint32_t reject(struct lun_rejection *refusal, uint16_t asc)
{
	*refusal = (struct lun_rejection){ 5, asc };
	return 0;
}

static uint32_t inquiry(uint8_t *data)
{
	data[2] = 6;
	data[3] = 2;
	data[4] = 31;
	memcpy(data + 8, "EXAMPLE GAME DISK       1.00", 28);
	return 36;
}

static uint32_t vpd_page(uint8_t page, uint8_t *data, struct lun_rejection *refusal)
{
	data[1] = page;
	switch (page) {
	case 0x00:
		data[3] = 3;
		data[5] = 0x80;
		data[6] = 0x83;
		return 7;
	case 0x80:
		data[3] = 8;
		memcpy(data + 4, "SERIAL01", 8);
		return 12;
	case 0x83: /* one binary NAA designator for the logical unit */
		data[3] = 20;
		data[4] = 1;
		data[5] = 3;
		data[7] = 16;
		put_be32(data + 8, 0x60253850);
		data[23] = 1;
		return 24;
	default:
		return reject(refusal, 0x2400); /* invalid field in CDB */
	}
}

uint32_t lun_build_response(const uint8_t *cdb, uint8_t data[LUN_RESPONSE_BYTES],
			    struct lun_rejection *refusal)
{
	switch (cdb[0]) {
	case SCSI_TEST_UNIT_READY:
	case SCSI_SYNCHRONIZE_CACHE_10:
	case SCSI_SYNCHRONIZE_CACHE_16:
		return 0;
	case SCSI_INQUIRY:
		return cdb[1] & 1 ? vpd_page(cdb[2], data, refusal) : inquiry(data);
	case SCSI_REPORT_LUNS:
		put_be32(data, 8);
		return 16;
	case SCSI_SERVICE_ACTION_IN_16: /* READ CAPACITY (16) */
		put_be64(data, TARGET_BLOCKS - 1);
		put_be32(data + 8, TARGET_BLOCK_BYTES);
		return 32;
	case SCSI_MODE_SENSE_6:
		data[0] = 3;
		return 4;
	default:
		return reject(refusal, 0x2000); /* invalid command operation code */
	}
}
