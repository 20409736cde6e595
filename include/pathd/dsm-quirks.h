/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Deviations of array families from the standards. dsm/quirks.c has one entry per family. */
#pragma once

#include <stdbool.h>

#include "pathd/scsi-reserve.h"

struct dsm_identity;

struct dsm_quirks {
	/* A LUN belongs to the family if either field matches. NULL matches nothing. */
	const char *vendor; /* in INQUIRY data or a T10 designator */
	const char *wwid;   /* WWID prefix; also matches under other vendor names */

	const char *management_product; /* product ID of the family's management LUNs */

	/* An ORDERED command can hang indefinitely, and block all later commands to the LUN. */
	bool no_ordered;
	bool checks_at_execution;      /* see struct dsm_reservation_config */
	bool hides_aptpl_keys;         /* see struct dsm_reservation_config */
	bool preempt_keeps_sender;     /* see struct dsm_reservation_config */
	bool preempt_removes_all_keys; /* a PREEMPT also removes the keys of all other nodes */
	enum scsi_pr_type type;        /* reservation type that works best; NONE: any */
};

/**
 * dsm_quirks - return the quirks of the LUN's family, or an empty entry. Never NULL.
 * @vendor: from the INQUIRY data; "" if unknown
 */
const struct dsm_quirks *dsm_quirks(const struct dsm_identity *identity, const char *vendor);
