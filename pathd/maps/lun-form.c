/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A LUN number above 255 has two encodings: most targets use flat space addressing, but LIO uses
 * the plain number. Trying both could reach the wrong LUN, so pathd learns the format from REPORT
 * LUNS.
 * Source: SAM-5, "Single level LUN structure"; Linux drivers/scsi/scsi_common.c (int_to_scsilun).
 */
#include "lun-form.h"

#include "base/array.h"
#include "skipped-luns.h"
#include "reservations/scsi.h"
#include "pathd/scsi-vpd.h"

#define LOW_LUNS 256 /* these have one encoding; a longer list includes a higher LUN */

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

void lun_form_on_list(struct nexus *nexus, const uint8_t *data, size_t length)
{
	uint64_t luns[LOW_LUNS + 1];
	uint32_t total;
	const int count = scsi_report_luns_decode(data, length, luns, ARRAY_SIZE(luns), &total);

	if (count <= 0 || nexus->lun_form != LUN_FORM_UNKNOWN)
		return;
	lun_form_learn(nexus, luns, (size_t)count);
	if (nexus->lun_form != LUN_FORM_UNKNOWN && nexus->number != 0)
		luns_probe_attached(nexus);
}

/*
 * scsi.c has already passed the list to lun_form_on_list(). After a failure, the caller queries
 * again.
 */
static void on_response(void *owner, const struct manager_scsi_response *response,
			const struct fault *fault)
{
}

void lun_form_query(struct nexus *nexus)
{
	struct manager_scsi_command command = { .session_id = nexus->id,
						.data_in_length = 8 + 8 * (LOW_LUNS + 1) };
	struct fault fault = { 0 };

	command.cdb_length = scsi_cdb_report_luns(command.cdb, (uint32_t)command.data_in_length);
	if (!scsi_query_is_pending(nexus, 0))
		manager_scsi(nexus->manager, &command, on_response, NULL, &fault);
}
