/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "lun.h"

#include <string.h>

#include "base/bytes.h"
#include "pathd/scsi-cdb.h"

#include "target-internal.h"

static uint32_t reject(struct lun_rejection *refusal, uint16_t asc)
{
	*refusal = (struct lun_rejection){ 5, asc };
	return 0;
}

static uint32_t inquiry(const struct target *target, uint8_t *data)
{
	data[2] = 6;
	data[3] = 2;
	data[4] = 31;
	data[5] = target->group_count > 0 ? 0x10 : 0; /* TPGS: implicit ALUA */
	memcpy(data + 8, "EXAMPLE GAME DISK       1.00", 28);
	return 36;
}

/* One binary NAA designator for the logical unit and, with ALUA, the target port group. */
static uint32_t identification(const struct target *target, const struct task *task, uint8_t *data)
{
	data[3] = target->group_count > 0 ? 28 : 20;
	data[4] = 1;
	data[5] = 3;
	data[7] = 16;
	put_be32(data + 8, 0x60253850);
	data[23] = (uint8_t)(1 + task->lun);
	data[24] = 1;
	data[25] = 0x15;
	data[27] = 4;
	put_be16(data + 30, task->port.group);
	return 4U + data[3];
}

static uint32_t report_luns(const struct target *target, uint8_t *data)
{
	put_be32(data, 8 * target->lun_count);
	for (uint8_t lun = 0; lun < target->lun_count; lun++)
		data[8 + 8 * lun + 1] = lun;
	return 8 + 8 * target->lun_count;
}

static uint32_t report_port_groups(const struct target *target, uint32_t lun, uint8_t *data)
{
	put_be32(data, 12 * target->group_count);
	for (uint16_t group = 0; group < target->group_count; group++) {
		uint8_t *descriptor = data + 4 + 12 * group;

		descriptor[0] = target->alua_states[lun][group];
		descriptor[1] = 0x8f; /* supported states */
		put_be16(descriptor + 2, group);
		descriptor[7] = 1;
		put_be16(descriptor + 10, 1 + group);
	}
	return 4 + 12 * target->group_count;
}

static uint32_t vpd_page(const struct target *target, const struct task *task, uint8_t *data,
			 struct lun_rejection *refusal)
{
	const uint8_t page = task->cdb[2];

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
		data[11] += (uint8_t)task->lun;
		return 12;
	case 0x83:
		return identification(target, task, data);
	default:
		return reject(refusal, 0x2400); /* invalid field in CDB */
	}
}

uint32_t lun_build_response(const struct target *target, const struct task *task,
			    uint8_t data[LUN_RESPONSE_BYTES], struct lun_rejection *refusal)
{
	const uint8_t *cdb = task->cdb;

	switch (cdb[0]) {
	case SCSI_TEST_UNIT_READY:
	case SCSI_SYNCHRONIZE_CACHE_10:
	case SCSI_SYNCHRONIZE_CACHE_16:
		return 0;
	case SCSI_INQUIRY:
		return cdb[1] & 1 ? vpd_page(target, task, data, refusal) : inquiry(target, data);
	case SCSI_REPORT_LUNS:
		return report_luns(target, data);
	case SCSI_MAINTENANCE_IN:
		return target->group_count > 0 && (cdb[1] & 0x1f) == 0x0a
			       ? report_port_groups(target, task->lun, data)
			       : reject(refusal, 0x2000);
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
