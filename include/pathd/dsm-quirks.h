/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Deviations of array families from the standards. dsm/quirks.c has one entry per family. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "pathd/scsi-reserve.h"

struct dsm_identity;
struct dsm_lun;

struct dsm_quirks {
	const char *name; /* for `pathctl map show`; NULL in the empty entry */

	/* A LUN belongs to the family if either field matches. NULL matches nothing. */
	const char *vendor;  /* in INQUIRY data or a T10 designator */
	const char *wwid;    /* WWID prefix; also matches under other vendor names */
	const char *product; /* if set, the product ID must also start with this */

	const char *management_product; /* product ID of the family's management LUNs */

	uint32_t max_transfer_kib; /* 0: as the LUN reports */
	bool exclusive_preferred;  /* active ports without the PREF bit are only for failover */
	bool check_with_read;      /* TEST UNIT READY does not reach the backing storage */
	bool vendor_failover;      /* without ALUA, only a vendor command moves the LUN */

	/* An ORDERED command can hang indefinitely, and block all later commands to the LUN. */
	bool no_ordered;
	bool checks_at_execution;      /* see struct dsm_reservation_config */
	bool hides_aptpl_keys;         /* see struct dsm_reservation_config */
	bool preempt_keeps_sender;     /* see struct dsm_reservation_config */
	bool preempt_reports_clear;    /* see struct dsm_reservation_config */
	bool preempt_removes_all_keys; /* a PREEMPT also removes the keys of all other nodes */
	bool key_per_login;            /* a registration does not apply to the next login */
	bool registers_despite_error;  /* a REGISTER that returns 2/08/00 has succeeded */
	enum scsi_pr_type type;        /* reservation type that works best; NONE: any */
};

/**
 * dsm_quirks - return the quirks of the LUN's family, or an empty entry. Never NULL.
 * @vendor: from the INQUIRY data; "" if unknown
 */
const struct dsm_quirks *dsm_quirks(const struct dsm_identity *identity, const char *vendor);

/** Like dsm_quirks(), but also finds the families that are identified by their product ID. */
const struct dsm_quirks *dsm_lun_quirks(const struct dsm_lun *lun);
