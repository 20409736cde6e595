/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Translates SCSI-2 reservations, which bind a LUN to one path, into persistent reservations, which
 * cover all paths. The owner is the only node with a key, and holds a reservation of type 6.
 * Source: SPC-2, "RESERVE(6)", "RESERVE(10)" and "Reservations".
 */
#pragma once

#include "base/fault.h"

#include "lib/cluster.h"

enum scsi2_result {
	SCSI2_NOT_TRANSLATED, /* the caller sends the command as it is */
	SCSI2_GOOD,
	SCSI2_CONFLICT,
	SCSI2_INVALID_FIELD, /* a third-party or extent request */
};

/**
 * scsi2_execute - execute RESERVE, RELEASE or a reset on the one map of @call, if that has
 * `reservation = scsi2`. Blocks.
 * @cdb: at least two bytes; NULL for LOGICAL UNIT RESET
 *
 * Returns an enum scsi2_result, or a negative errno in @fault: -EINVAL for RESERVE or RELEASE on a
 * cluster disk, or an error of lib/cluster.h.
 */
int scsi2_execute(const struct cluster_call *call, const uint8_t *cdb, struct fault *fault);
