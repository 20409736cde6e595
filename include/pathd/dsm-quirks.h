/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Deviations of array families from the standards. dsm/quirks.c has one entry per family. */
#pragma once

#include <stdint.h>

#include "pathd/scsi-reserve.h"

struct dsm_identity;
struct dsm_lun;
struct dsm_product;

/** The quirks that the option `quirks` can also set. */
enum dsm_quirk {
	DSM_QUIRK_NONE,
	DSM_QUIRK_EXCLUSIVE_PREFERRED, /* active ports without the PREF bit are only for failover */
	DSM_QUIRK_CHECK_WITH_READ,     /* TEST UNIT READY does not reach the backing storage */
	DSM_QUIRK_VENDOR_FAILOVER,     /* without ALUA, only a vendor command moves the LUN */
	DSM_QUIRK_NO_ORDERED,          /* an ORDERED command can hang, and block the LUN */
	DSM_QUIRK_DRAINS_AT_LOGIN,     /* a login waits for the commands of the old session */
	DSM_QUIRK_DRAINS_AT_BARRIER,   /* a barrier completes only after those commands */
	DSM_QUIRK_DRAINS_ONCE,         /* only the first session after a failure waits for them */

	DSM_QUIRK_CHECKS_AT_EXECUTION,      /* it checks a reservation when it executes a command */
	DSM_QUIRK_PREEMPT_REMOVES_ALL_KEYS, /* a PREEMPT also removes the keys of all other nodes */
	DSM_QUIRK_PREEMPT_CAN_HANG,         /* PREEMPT AND ABORT hangs it during any login */
	DSM_QUIRK_KEY_PER_LOGIN,            /* a registration does not apply to the next login */
	DSM_QUIRK_INHERITS_KEYS,            /* a login can get the stale registration of any host */
	DSM_QUIRK_SHIFTS_KEYS,             /* removing a registration gives others the wrong keys */
	DSM_QUIRK_ISOLATES_KEYS,           /* cancels the previous two */
	DSM_QUIRK_REGISTERS_DESPITE_ERROR, /* a REGISTER that returns 2/08/00 has succeeded */
};

static inline bool dsm_has_quirk(unsigned int flags, enum dsm_quirk quirk)
{
	if (flags >> DSM_QUIRK_ISOLATES_KEYS & 1)
		flags &= ~(1U << DSM_QUIRK_INHERITS_KEYS | 1U << DSM_QUIRK_SHIFTS_KEYS);
	return flags >> quirk & 1;
}

struct dsm_quirks {
	const char *name; /* for `pathctl map show`; NULL in the empty entry */

	/* A LUN belongs to the family if its vendor or WWID matches. NULL matches nothing. */
	const char *vendor;        /* in INQUIRY data or a T10 designator */
	const char *vendor_prefix; /* in INQUIRY data */
	const char *wwid;          /* WWID prefix; also matches under other vendor names */
	const char *product;       /* if set, the product ID must also start with this */

	const char *management_product; /* product ID of the family's management LUNs */

	uint32_t max_transfer_kib; /* 0: as the LUN reports */
	uint32_t fast_io_fail_s; /* the default of fast-io-fail-tmo, as in multipath-tools; or 0 */
	unsigned int flags;      /* mask of 1 << enum dsm_quirk */
	enum scsi_pr_type type;  /* reservation type that works best; NONE: any */
};

/**
 * dsm_quirks - return the quirks of the LUN's family, or an empty entry. Never NULL.
 * @vendor: from the INQUIRY data; "" if unknown
 */
const struct dsm_quirks *dsm_quirks(const struct dsm_identity *identity, const char *vendor);

/**
 * Returns the quirks of the family that the LUN's identifiers, vendor or product ID select, or an
 * empty entry. Never NULL.
 */
const struct dsm_quirks *dsm_lun_quirks(const struct dsm_lun *lun);

/** Returns whether @seconds is the default of fast-io-fail-tmo for at least one family. */
bool dsm_any_family_has_fast_io_fail(int64_t seconds);

/** Returns whether @product is the controller that tgt presents as LUN 0 of every target. */
bool dsm_product_is_tgt_controller(const struct dsm_product *product);

/**
 * dsm_product_has_verified_drain - return whether the write drain was tested with this target.
 * @has_tgt_controller: the LUN's target has a LUN that dsm_product_is_tgt_controller() accepts
 *
 * A product that is built on such a target shares its quirks, but is not verified, because it may
 * have another backend or a second controller.
 */
bool dsm_product_has_verified_drain(const struct dsm_product *product, bool has_tgt_controller);
