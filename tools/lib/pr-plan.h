/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Translates another program's PERSISTENT RESERVE OUT command into a ChangeReservation request. A
 * node has one key on all of its paths, and pathd generates that key. Other programs may use it,
 * but cannot choose a different one.
 */
#pragma once

#include <stdint.h>

#include "base/fault.h"

#include "pathd/scsi-reserve.h"

struct reservation_change;

struct pr_out {
	enum scsi_pr_out action;
	unsigned int type;    /* as in the CDB; 0 .. 15 */
	uint64_t key;         /* RESERVATION KEY */
	uint64_t service_key; /* SERVICE ACTION RESERVATION KEY */
};

/**
 * reservation_plan - translate the command @out into @change.
 * @own: this node's reservation key
 * @change: its ->map is not modified
 *
 * Returns 0, -EBADE if the LUN would return RESERVATION CONFLICT, or -EINVAL if pathd does not
 * support the request.
 */
int reservation_plan(const struct pr_out *out, uint64_t own, struct reservation_change *change,
		     struct fault *fault);
