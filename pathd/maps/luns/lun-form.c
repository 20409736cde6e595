/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A LUN number above 255 has two encodings: most targets use flat space addressing, but LIO uses
 * the plain number. Trying both could reach the wrong LUN, so pathd learns the format from REPORT
 * LUNS.
 * Source: SAM-5, "Single level LUN structure"; Linux drivers/scsi/scsi_common.c (int_to_scsilun).
 */

#include "pathd/scsi-cdb.h"
#include "luns.h"

uint64_t nexus_lun(const struct nexus *nexus, uint32_t number)
{
	return nexus->lun_form == LUN_FORM_PLAIN ? (uint64_t)number << 48
						 : scsi_lun_from_number(number);
}

void lun_form_learn(struct nexus *nexus, const uint64_t *luns, size_t count)
{
	uint32_t number;

	for (size_t i = 0; i < count; i++) {
		if (scsi_lun_number(luns[i], &number) < 0 || number < LOW_LUNS ||
		    number > SCSI_LUN_NUMBER_MAX)
			continue;
		nexus->lun_form = luns[i] == (uint64_t)number << 48 ? LUN_FORM_PLAIN
								    : LUN_FORM_FLAT;
		return;
	}
}

bool lun_form_is_known(const struct nexus *nexus, uint32_t number)
{
	return number < LOW_LUNS || nexus->lun_form != LUN_FORM_UNKNOWN;
}
