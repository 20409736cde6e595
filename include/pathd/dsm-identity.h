/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Device identification of a logical unit: its LU-associated designators (VPD page 83h), its serial
 * number (VPD page 80h), and the WWID derived from them.
 * Source: SPC-4, "Device Identification VPD page". The designator priority and the WWID format
 * follow parse_vpd_pg83() in multipath-tools, so that WWIDs in existing configurations remain
 * valid.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#define DSM_WWID_SIZE 264        /* prefix digit, 255 bytes, NUL and some margin */
#define DSM_SERIAL_SIZE 64       /* with NUL; pathd truncates longer serial numbers */
#define DSM_DESIGNATORS_MAX 12   /* pathd's limit; more are ignored and set ->incomplete */
#define DSM_DESIGNATOR_BYTES 400 /* pathd's limit on their total length */

/** Designator types. SPC-4, "DESIGNATOR TYPE field". */
enum dsm_designator_type {
	DSM_DESIGNATOR_VENDOR = 0,
	DSM_DESIGNATOR_T10 = 1,
	DSM_DESIGNATOR_EUI64 = 2,
	DSM_DESIGNATOR_NAA = 3,
	DSM_DESIGNATOR_RELATIVE_PORT = 4,
	DSM_DESIGNATOR_PORT_GROUP = 5,
	DSM_DESIGNATOR_LU_GROUP = 6,
	DSM_DESIGNATOR_MD5 = 7,
	DSM_DESIGNATOR_NAME = 8,
	DSM_DESIGNATOR_UUID = 10,
};

struct dsm_designator {
	uint8_t type;     /* enum dsm_designator_type */
	uint8_t code_set; /* 1 binary, 2 ASCII, 3 UTF-8 */
	uint8_t length;   /* bytes, 1 .. 255 */
	uint16_t offset;  /* offset into dsm_identity.bytes */
};

/** Why a device identifier is too weak to group two paths. */
enum dsm_identity_weakness {
	DSM_IDENTITY_STRONG,
	DSM_IDENTITY_NONE,        /* no designator and no serial number */
	DSM_IDENTITY_LOCAL_NAA,   /* only NAA 3, locally assigned */
	DSM_IDENTITY_VENDOR_ONLY, /* only a vendor specific designator */
	DSM_IDENTITY_SHORT_T10,   /* only a T10 designator with nothing after the vendor */
	DSM_IDENTITY_BLANK,       /* all zeroes, all ones, all '0' */
	DSM_IDENTITY_SERIAL_ONLY, /* only VPD 80h */
};

struct dsm_identity {
	char wwid[DSM_WWID_SIZE]; /* in the alphabet of pathd/wwid.h; "" without any identifier */
	/* ->wwid with the target's punctuation; use this one to compare LUNs */
	char original_wwid[DSM_WWID_SIZE];
	char serial[DSM_SERIAL_SIZE]; /* VPD 80h, trimmed; "" if not reported */
	enum dsm_identity_weakness weakness;
	bool worldwide;  /* the WWID appears to be globally unique */
	bool incomplete; /* designators are missing: page malformed or over the limits */
	uint8_t count;   /* number of LU-associated designators, stored in page order */
	struct dsm_designator designators[DSM_DESIGNATORS_MAX];
	uint8_t bytes[DSM_DESIGNATOR_BYTES];
};

/**
 * dsm_identity_decode - decode the device identifiers of a LUN from its VPD pages.
 * @page_83: the whole VPD page 83h with its header; NULL with length 0 if the LUN has none
 * @page_80: the whole VPD page 80h with its header; NULL with length 0 if the LUN has none
 * @vendor, @product: trimmed standard INQUIRY strings, used only for a WWID based on page 80h
 * @out: always completely written
 *
 * Returns 0, or -ENODATA if there is neither a designator nor a serial number (@out then has
 * weakness NONE or BLANK, and an empty wwid). Invalid lengths in the page only set ->incomplete.
 */
int dsm_identity_decode(const uint8_t *page_83, size_t page_83_length, const uint8_t *page_80,
			size_t page_80_length, const char *vendor, const char *product,
			struct dsm_identity *out);

/**
 * dsm_wwid_is_derived - determine whether another program may have derived @wwid from @identity.
 * @vendor, @product: trimmed standard INQUIRY strings
 *
 * Knows the forms of udev's ID_SERIAL and ID_SCSI_SERIAL, as scsi_id and sg3_utils set them.
 */
bool dsm_wwid_is_derived(const char *wwid, const struct dsm_identity *identity, const char *vendor,
			 const char *product);

enum dsm_identity_match {
	DSM_IDENTITY_SAME,      /* the same logical unit */
	DSM_IDENTITY_DIFFERENT, /* different logical units */
	DSM_IDENTITY_REFUSED,   /* undecidable: never group or reinstate; see the reason */
};

/** Why a comparison was refused. */
enum dsm_identity_reason {
	DSM_IDENTITY_REASON_NONE,
	DSM_IDENTITY_REASON_WEAK,       /* equal, but only in weak identifiers */
	DSM_IDENTITY_REASON_DESIGNATOR, /* some designator types match, some differ */
	DSM_IDENTITY_REASON_SERIAL,     /* designators equal, serial numbers differ */
};

/**
 * dsm_identity_compare - determine whether @a and @b identify the same logical unit.
 * @allow_weak: the administrator has declared weak identifiers of these LUNs trustworthy
 * @reason: optional; always written
 *
 * DSM_IDENTITY_SAME requires that every designator type present in both is equal, that the serial
 * numbers do not differ, and that at least one equal designator is strong. With @allow_weak, an
 * equal weak designator or serial number is enough. The comparison is symmetric.
 */
enum dsm_identity_match dsm_identity_compare(const struct dsm_identity *a,
					     const struct dsm_identity *b, bool allow_weak,
					     enum dsm_identity_reason *reason);

/**
 * dsm_identity_worldwide_equal - check whether @a and @b share a globally unique designator.
 *
 * Some designators are unique only within one array: an IEEE OUI of 0 followed by a counter, a
 * vendor name with a serial number that many devices ship with, and anything locally assigned.
 */
bool dsm_identity_worldwide_equal(const struct dsm_identity *a, const struct dsm_identity *b);

/** Return whether @a and @b both have a globally unique WWID, and share no such designator. */
bool dsm_identity_worldwide_distinct(const struct dsm_identity *a, const struct dsm_identity *b);

/**
 * dsm_identity_is_stable - check whether the identifiers belong to a volume, not to its position.
 *
 * That is true of a globally unique WWID, and of a strong identity with a T10 vendor ID, except for
 * the defaults of tgt, istgt, SCST and SPDK. Those are derived from target and LUN numbers or from
 * the volume's name, so the next volume with the same numbers or name gets the same identifiers.
 */
bool dsm_identity_is_stable(const struct dsm_identity *identity);

/**
 * dsm_identity_same_volume - check whether @a and @b have the same WWID, and agree in a registered
 * NAA, an EUI-64 or a UUID. An upgrade of the target may then have changed all other names.
 */
bool dsm_identity_same_volume(const struct dsm_identity *a, const struct dsm_identity *b);

/**
 * dsm_identity_weak_change - check whether a stable identity has changed, but is still the same volume's.
 *
 * Unless dsm_identity_same_volume() holds, only NAA 3 and vendor specific designators may change.
 * Returns false if nothing has changed. The caller must ensure that both identities were read from
 * the same target and LUN.
 */
bool dsm_identity_weak_change(const struct dsm_identity *before, const struct dsm_identity *after);

/** Return a static description such as "its only designator is vendor specific"; never NULL. */
const char *dsm_identity_weakness_text(enum dsm_identity_weakness weakness);

/**
 * dsm_identity_describe_refusal - explain why dsm_identity_compare() refused @path for @map.
 *
 * The text includes the designators or serial numbers that differ. It is truncated to @size, which
 * must be at least 1.
 */
void dsm_identity_describe_refusal(const struct dsm_identity *map, const struct dsm_identity *path,
				   enum dsm_identity_reason reason, char *text, size_t size);
