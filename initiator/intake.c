/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Incremental reception of one PDU, for login and discovery. */
#include <assert.h>
#include <string.h>

#include "base/array.h"
#include "base/bytes.h"

#include "intake.h"

void intake_reset(struct intake *intake)
{
	*intake = (struct intake){ 0 };
}

size_t intake_want(const struct intake *intake)
{
	if (intake->have < ISCSI_BHS_BYTES)
		return ISCSI_BHS_BYTES - intake->have;
	return intake->total - intake->have;
}

/* Store the part of @bytes that is inside the data segment. @bytes starts at PDU offset ->have. */
static void store_data(struct intake *intake, const uint8_t *bytes, size_t length)
{
	const size_t from = MAX_OF(intake->have, intake->data_from);
	const size_t to = MIN_OF(intake->have + length, intake->data_to);

	if (intake->data && from < to)
		memcpy(intake->data + (from - intake->data_from), bytes + (from - intake->have),
		       to - from);
}

enum intake_event intake_feed(struct intake *intake, const uint8_t *bytes, size_t length)
{
	assert(length > 0 && length <= intake_want(intake));
	if (intake->have < ISCSI_BHS_BYTES) {
		memcpy(intake->bhs + intake->have, bytes, length);
		intake->have += length;
		return intake->have == ISCSI_BHS_BYTES ? INTAKE_HEADER : INTAKE_MORE;
	}
	store_data(intake, bytes, length);
	intake->have += length;
	return intake->have == intake->total ? INTAKE_COMPLETE : INTAKE_MORE;
}

enum intake_event intake_expect(struct intake *intake, const struct iscsi_frame *frame,
				uint8_t *data)
{
	intake->data_from = ISCSI_BHS_BYTES + frame->ahs_bytes;
	intake->data_to = intake->data_from + frame->data_bytes;
	intake->total = intake->data_to + pad4(frame->data_bytes);
	intake->data = data;
	return intake->total == ISCSI_BHS_BYTES ? INTAKE_COMPLETE : INTAKE_MORE;
}
