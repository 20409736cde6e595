/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* WWID formatting, and comparison of the device identifiers of two LUNs. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/bytes.h"

#include "pathd/dsm-lun.h"

#include "unit/dsm/captured.h"

#define NAA_6(last) \
	"\x01\x03\0\x10\x60\x01\x40\x5c\xaf\xe0\x01\x12\x23\x34\x45\x56\x67\x78\x89" last
#define NAA_5 "\x01\x03\0\x08\x50\x01\x40\x5c\x00\x00\x00\x05"
#define NAA_2 "\x01\x03\0\x08\x20\x01\x40\x5c\x00\x00\x00\x02"
#define NAA_3(last) "\x01\x03\0\x08\x30\x00\x00\x01\x00\x00\x00" last
#define EUI_8 "\x01\x02\0\x08\xaa\xbb\xcc\xdd\xee\xff\x00\x01"
#define T10(text, length) "\x02\x01\0" length text
#define NAME(text, length) "\x03\x08\0" length text
#define UUID "\x01\x0a\0\x12\x10\0\x11\x22\x33\x44\x55\x66\x77\x88\x99\xaa\xbb\xcc\xdd\xee\xff\x01"
#define VENDOR           \
	"\x02\x00\0\x04" \
	"own1"
#define PORT "\x51\x94\0\x04\0\0\0\x01"

#define PAGE(designators) (designators), sizeof(designators) - 1

struct page {
	const char *designators;
	size_t length;
};

static void decode(const struct page *page, const char *serial, struct dsm_identity *out)
{
	uint8_t page_83[512] = { 0, 0x83 };
	uint8_t page_80[256] = { 0, 0x80 };

	put_be16(page_83 + 2, (uint16_t)page->length);
	memcpy(page_83 + 4, page->designators, page->length);
	if (serial) {
		put_be16(page_80 + 2, (uint16_t)strlen(serial));
		memcpy(page_80 + 4, serial, strlen(serial));
	}
	dsm_identity_decode(page_83, page->length ? page->length + 4 : 0, page_80,
			    serial ? strlen(serial) + 4 : 0, "ACME", "Super Disk", out);
}

struct row {
	const char *name;
	struct page page;
	const char *serial;
	const char *wwid;
	enum dsm_identity_weakness weakness;
	bool incomplete;
};

static const struct row rows[] = {
	{ "NAA 6 is preferred to all other designators",
	  { PAGE(T10("ACME    1", "\x09") EUI_8 NAA_5 NAA_6("\x01")) },
	  NULL,
	  "36001405cafe001122334455667788901",
	  DSM_IDENTITY_STRONG,
	  false },
	{ "NAA 5 is preferred to NAA 2",
	  { PAGE(NAA_2 NAA_5) },
	  NULL,
	  "35001405c00000005",
	  DSM_IDENTITY_STRONG,
	  false },
	{ "NAA 2 is preferred to EUI-64",
	  { PAGE(EUI_8 NAA_2) },
	  NULL,
	  "32001405c00000002",
	  DSM_IDENTITY_STRONG,
	  false },
	{ "EUI-64 is preferred to a name string",
	  { PAGE(NAME("naa.6001405CAFE", "\x10") "\0" EUI_8) },
	  NULL,
	  "2aabbccddeeff0001",
	  DSM_IDENTITY_STRONG,
	  false },
	{ "first of two designators of one type is used",
	  { PAGE(NAA_6("\x01") NAA_6("\x02")) },
	  NULL,
	  "36001405cafe001122334455667788901",
	  DSM_IDENTITY_STRONG,
	  false },
	{ "naa. name string gives an NAA WWID",
	  { PAGE(NAME("naa.6001405CAFE\0", "\x10")) },
	  NULL,
	  "36001405cafe",
	  DSM_IDENTITY_STRONG,
	  false },
	{ "eui. name string gives an EUI WWID",
	  { PAGE(NAME("eui.AABB\0\0\0\0", "\x0c")) },
	  NULL,
	  "2aabb",
	  DSM_IDENTITY_STRONG,
	  false },
	{ "iqn. name string is used",
	  { PAGE(NAME("iqn.2026-01.x:1\0", "\x10")) },
	  NULL,
	  "82026-01.x:1",
	  DSM_IDENTITY_STRONG,
	  false },
	{ "name string is preferred to T10 vendor ID",
	  { PAGE(T10("ACME    1", "\x09") NAME("iqn.x:1\0", "\x08")) },
	  NULL,
	  "8x:1",
	  DSM_IDENTITY_STRONG,
	  false },
	{ "T10 vendor ID: consecutive spaces become one underscore",
	  { PAGE(T10("ACME    two  words  ", "\x14")) },
	  NULL,
	  "1ACME_two_words",
	  DSM_IDENTITY_STRONG,
	  false },
	{ "T10 vendor ID: unprintable bytes are sanitized",
	  { PAGE(T10("ACME    a\x1b/\xff\0z", "\x0e")) },
	  NULL,
	  "1ACME_a___",
	  DSM_IDENTITY_STRONG,
	  false },
	{ "T10 vendor ID is preferred to NAA 3",
	  { PAGE(NAA_3("\x01") T10("ACME    1", "\x09")) },
	  NULL,
	  "1ACME_1",
	  DSM_IDENTITY_STRONG,
	  false },
	{ "NAA 3 alone is weak",
	  { PAGE(NAA_3("\x01")) },
	  NULL,
	  "33000000100000001",
	  DSM_IDENTITY_LOCAL_NAA,
	  false },
	{ "a vendor name alone is weak",
	  { PAGE(T10("ACME    ", "\x08")) },
	  NULL,
	  "1ACME",
	  DSM_IDENTITY_SHORT_T10,
	  false },
	{ "a vendor name and zeroes is weak",
	  { PAGE(T10("ACME    0000", "\x0c")) },
	  NULL,
	  "1ACME_0000",
	  DSM_IDENTITY_SHORT_T10,
	  false },
	{ "vendor specific alone is weak",
	  { PAGE(VENDOR) },
	  NULL,
	  "06f776e31",
	  DSM_IDENTITY_VENDOR_ONLY,
	  false },
	{ "a UUID is strong",
	  { PAGE(UUID) },
	  "7",
	  "a1000112233445566778899aabbccddeeff01",
	  DSM_IDENTITY_STRONG,
	  false },
	{ "serial number alone is weak",
	  { PAGE("") },
	  "  12 34 ",
	  "SACME_Super_Disk_12_34",
	  DSM_IDENTITY_SERIAL_ONLY,
	  false },
	{ "port designators are ignored",
	  { PAGE(PORT) },
	  "7",
	  "SACME_Super_Disk_7",
	  DSM_IDENTITY_SERIAL_ONLY,
	  false },
	{ "nothing", { PAGE("") }, NULL, "", DSM_IDENTITY_NONE, false },
	{ "all-zero serial number is ignored",
	  { PAGE("") },
	  "00000000",
	  "",
	  DSM_IDENTITY_NONE,
	  false },
	{ "all-zero NAA and all-ones EUI-64 are ignored",
	  { PAGE("\x01\x03\0\x08\x50\0\0\0\0\0\0\0"
		 "\x01\x02\0\x08\xff\xff\xff\xff\xff\xff\xff\xff") },
	  NULL,
	  "",
	  DSM_IDENTITY_BLANK,
	  false },
	{ "all-zero UUID is ignored",
	  { PAGE("\x01\x0a\0\x12\x10\0"
		 "\0\0\0\0\0\0\0\0"
		 "\0\0\0\0\0\0\0\0") },
	  NULL,
	  "",
	  DSM_IDENTITY_BLANK,
	  false },
	{ "8-byte NAA 6 is ignored",
	  { PAGE("\x01\x03\0\x08\x60\x01\x40\x5c\0\0\0\x01" EUI_8) },
	  NULL,
	  "2aabbccddeeff0001",
	  DSM_IDENTITY_STRONG,
	  false },
	{ "name string with an unknown prefix is ignored",
	  { PAGE(NAME("foo.1234", "\x08")) },
	  "7",
	  "SACME_Super_Disk_7",
	  DSM_IDENTITY_SERIAL_ONLY,
	  false },
	{ "designator that extends beyond the page is flagged",
	  { PAGE(NAA_5 "\x01\x03\0\x10\x60\x01") },
	  NULL,
	  "35001405c00000005",
	  DSM_IDENTITY_STRONG,
	  true },
	{ "designator header that extends beyond the page is flagged",
	  { PAGE(NAA_5 "\x01\x03") },
	  NULL,
	  "35001405c00000005",
	  DSM_IDENTITY_STRONG,
	  true },
	{ "SCSI-2 page with an NAA 6 identifier",
	  { PAGE("\x60\x06\x04\x80\x00\x01\x23\x45\x67\x89\x53\x30\x30\x30\x30\x31") },
	  "7",
	  "360060480000123456789533030303031",
	  DSM_IDENTITY_STRONG,
	  false },
	{ "SCSI-2 page with an NAA 5 identifier",
	  { PAGE("\x50\x06\x04\x80\x00\x01\x23\x45") },
	  "7",
	  "35006048000012345",
	  DSM_IDENTITY_STRONG,
	  false },
	{ "pre-SPC-3 page without designator headers",
	  { PAGE("ABCDEFGHIJKL") },
	  "7",
	  "SACME_Super_Disk_7",
	  DSM_IDENTITY_SERIAL_ONLY,
	  true },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	struct dsm_identity identity;

	decode(&row->page, row->serial, &identity);
	assert_string_equal(identity.wwid, row->wwid);
	assert_int_equal(identity.weakness, row->weakness);
	assert_int_equal(identity.incomplete, row->incomplete);
}

/*
 * The expected WWIDs are the output of `scsi_id -g -u` of udev 252 for a LUN with this T10 vendor
 * ID. tests/kernel/scenarios/wwid.sh compares with the installed scsi_id.
 */
static void wwid_has_the_alphabet_of_scsi_id(void **state)
{
	static const struct {
		const char *t10, *wwid;
	} ids[] = {
		{ "ACME    pool/vol1 (db)", "1ACME_pool_vol1__db_" },
		{ "ACME    !\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~",
		  "1ACME___#_______+_-._:__=__@__________" },
		{ "ACME    a\x1b\x7f\xff\tz", "1ACME_a____z" },
		/* scsi_id keeps these two, but libdevmapper does not accept them. */
		{ "ACME    \\x41", "1ACME__x41" },
		{ "ACME    caf\xc3\xa9", "1ACME_caf__" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(ids); i++) {
		const size_t length = strlen(ids[i].t10);
		char designator[64] = { 0x02, DSM_DESIGNATOR_T10, 0, (char)length };
		struct dsm_identity identity;

		memcpy(designator + 4, ids[i].t10, length);
		decode(&(struct page){ designator, 4 + length }, NULL, &identity);
		assert_string_equal(identity.wwid, ids[i].wwid);
	}
}

static void luns_that_differ_in_punctuation_are_different(void **state)
{
	struct dsm_identity a, b;

	decode(&(struct page){ PAGE(T10("ACME    a/b", "\x0b")) }, NULL, &a);
	decode(&(struct page){ PAGE(T10("ACME    a,b", "\x0b")) }, NULL, &b);
	assert_string_equal(a.wwid, b.wwid);
	assert_string_equal(a.original_wwid, "1ACME_a/b");
	assert_int_equal(dsm_identity_compare(&a, &b, true, NULL), DSM_IDENTITY_DIFFERENT);
	decode(&(struct page){ "", 0 }, "7/1", &a);
	assert_string_equal(a.wwid, "SACME_Super_Disk_7_1");
	decode(&(struct page){ PAGE(NAME("iqn.x:1,L,0x1\0\0\0", "\x10")) }, NULL, &a);
	assert_string_equal(a.wwid, "8x:1_L_0x1");
}

static void wwids_of_other_programs_are_recognized(void **state)
{
	static const struct {
		const char *wwid;
		bool derived;
	} wwids[] = {
		{ "8x:1_L_0x1", true },
		{ "8iqn.x:1,L,0x1", true },
		{ "8iqn.x:1_L_0x1", true },
		{ "SACME_Super_Disk_71", true },
		{ "71", true },
		{ "8iqn.x:1,L,0x2", false },
		{ "8iqn.x:1,L,0x", false },
		{ "8iqn.x:1,L,0x11", false },
		{ "1iqn.x:1,L,0x1", false },
		{ "SACME_Super_Disk_", false },
		{ "", false },
	};
	struct dsm_identity identity;

	decode(&(struct page){ PAGE(NAME("iqn.x:1,L,0x1\0\0\0", "\x10")) }, "71", &identity);
	for (size_t i = 0; i < ARRAY_SIZE(wwids); i++)
		assert_int_equal(dsm_wwid_is_derived(wwids[i].wwid, &identity, "ACME",
						     "Super Disk"),
				 wwids[i].derived);
}

struct pair {
	const char *name;
	struct page a, b;
	const char *serial_a, *serial_b;
	enum dsm_identity_match match;
	enum dsm_identity_match match_weak_allowed;
	enum dsm_identity_reason reason;
};

#define SAME DSM_IDENTITY_SAME
#define DIFFERENT DSM_IDENTITY_DIFFERENT
#define REFUSED DSM_IDENTITY_REFUSED
#define NO_REASON DSM_IDENTITY_REASON_NONE

static const struct pair pairs[] = {
	{ "equal",
	  { PAGE(NAA_6("\x01")) },
	  { PAGE(NAA_6("\x01")) },
	  NULL,
	  NULL,
	  SAME,
	  SAME,
	  NO_REASON },
	{ "additional designator on one side: same LUN",
	  { PAGE(NAA_6("\x01") EUI_8) },
	  { PAGE(NAA_6("\x01")) },
	  "1",
	  NULL,
	  SAME,
	  SAME,
	  NO_REASON },
	{ "designators in a different order: same LUN",
	  { PAGE(EUI_8 NAA_6("\x01")) },
	  { PAGE(NAA_6("\x01") EUI_8) },
	  NULL,
	  NULL,
	  SAME,
	  SAME,
	  NO_REASON },
	{ "different",
	  { PAGE(NAA_6("\x01")) },
	  { PAGE(NAA_6("\x02")) },
	  NULL,
	  NULL,
	  DIFFERENT,
	  DIFFERENT,
	  NO_REASON },
	{ "equal NAA 6, different T10 vendor ID: refused",
	  { PAGE(NAA_6("\x01") T10("ACME    1", "\x09")) },
	  { PAGE(NAA_6("\x01") T10("ACME    2", "\x09")) },
	  NULL,
	  NULL,
	  REFUSED,
	  REFUSED,
	  DSM_IDENTITY_REASON_DESIGNATOR },
	{ "equal NAA 6, different NAA 3: refused",
	  { PAGE(NAA_6("\x01") NAA_3("\x01")) },
	  { PAGE(NAA_6("\x01") NAA_3("\x02")) },
	  NULL,
	  NULL,
	  REFUSED,
	  REFUSED,
	  DSM_IDENTITY_REASON_DESIGNATOR },
	{ "equal NAA 6, different serial number: refused",
	  { PAGE(NAA_6("\x01")) },
	  { PAGE(NAA_6("\x01")) },
	  "1",
	  "2",
	  REFUSED,
	  REFUSED,
	  DSM_IDENTITY_REASON_SERIAL },
	{ "different NAA 6, equal NAA 3: different LUNs",
	  { PAGE(NAA_6("\x01") NAA_3("\x01")) },
	  { PAGE(NAA_6("\x02") NAA_3("\x01")) },
	  "1",
	  "1",
	  DIFFERENT,
	  DIFFERENT,
	  NO_REASON },
	{ "only NAA 3, equal: weak match",
	  { PAGE(NAA_3("\x01")) },
	  { PAGE(NAA_3("\x01")) },
	  NULL,
	  NULL,
	  REFUSED,
	  SAME,
	  DSM_IDENTITY_REASON_WEAK },
	{ "only NAA 3, different: different LUNs",
	  { PAGE(NAA_3("\x01")) },
	  { PAGE(NAA_3("\x02")) },
	  NULL,
	  NULL,
	  DIFFERENT,
	  DIFFERENT,
	  NO_REASON },
	{ "equal NAA 3, different serial numbers: different LUNs",
	  { PAGE(NAA_3("\x01")) },
	  { PAGE(NAA_3("\x01")) },
	  "1",
	  "2",
	  DIFFERENT,
	  DIFFERENT,
	  NO_REASON },
	{ "only serial numbers, equal: weak match",
	  { PAGE("") },
	  { PAGE("") },
	  "1",
	  "1",
	  REFUSED,
	  SAME,
	  DSM_IDENTITY_REASON_WEAK },
	{ "only serial numbers, different: different LUNs",
	  { PAGE("") },
	  { PAGE("") },
	  "1",
	  "2",
	  DIFFERENT,
	  DIFFERENT,
	  NO_REASON },
	{ "no identifiers: different LUNs",
	  { PAGE("") },
	  { PAGE("") },
	  NULL,
	  NULL,
	  DIFFERENT,
	  DIFFERENT,
	  NO_REASON },
	{ "only the serial number in common: weak match",
	  { PAGE(NAA_6("\x01")) },
	  { PAGE(EUI_8) },
	  "1",
	  "1",
	  REFUSED,
	  SAME,
	  DSM_IDENTITY_REASON_WEAK },
	{ "no designator type in common: different LUNs",
	  { PAGE(NAA_6("\x01")) },
	  { PAGE(EUI_8) },
	  NULL,
	  NULL,
	  DIFFERENT,
	  DIFFERENT,
	  NO_REASON },
	{ "NAA 6 and NAA 5: different LUNs",
	  { PAGE(NAA_6("\x01")) },
	  { PAGE(NAA_5) },
	  NULL,
	  NULL,
	  DIFFERENT,
	  DIFFERENT,
	  NO_REASON },
	{ "second NAA 6 on one side only: refused",
	  { PAGE(NAA_6("\x01")) },
	  { PAGE(NAA_6("\x01") NAA_6("\x02")) },
	  NULL,
	  NULL,
	  REFUSED,
	  REFUSED,
	  DSM_IDENTITY_REASON_DESIGNATOR },
	{ "two NAA 6 on each side, one in common: refused",
	  { PAGE(NAA_6("\x01") NAA_6("\x02")) },
	  { PAGE(NAA_6("\x01") NAA_6("\x03")) },
	  NULL,
	  NULL,
	  REFUSED,
	  REFUSED,
	  DSM_IDENTITY_REASON_DESIGNATOR },
};

static void check_pair(void **state)
{
	const struct pair *pair = *state;
	enum dsm_identity_reason reason;
	struct dsm_identity a, b;

	decode(&pair->a, pair->serial_a, &a);
	decode(&pair->b, pair->serial_b, &b);
	assert_int_equal(dsm_identity_compare(&a, &b, false, &reason), pair->match);
	assert_int_equal(reason, pair->reason);
	assert_int_equal(dsm_identity_compare(&b, &a, false, &reason), pair->match);
	assert_int_equal(reason, pair->reason);
	assert_int_equal(dsm_identity_compare(&a, &b, true, NULL), pair->match_weak_allowed);
}

static void captured_pages_give_expected_wwids(void **state)
{
	static const struct {
		const uint8_t *page_83, *page_80;
		size_t length_83, length_80;
		const char *wwid, *serial;
		uint8_t count;
	} targets[] = {
		{ tgt_vpd_83, tgt_vpd_80, sizeof(tgt_vpd_83), sizeof(tgt_vpd_80),
		  "360000000000000000e00000000010001", "beaf11", 3 },
		{ istgt_vpd_83, istgt_vpd_80, sizeof(istgt_vpd_83), sizeof(istgt_vpd_80),
		  "1FreeBSD_iSCSI_DISK_10000001", "10000001", 2 },
		{ lio_vpd_83, lio_vpd_80, sizeof(lio_vpd_83), sizeof(lio_vpd_80),
		  "360014055cafe00112233445566778899", "5cafe001-1223-3445-5667-788990000000", 2 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(targets); i++) {
		struct dsm_identity identity;

		assert_int_equal(dsm_identity_decode(targets[i].page_83, targets[i].length_83,
						     targets[i].page_80, targets[i].length_80, "",
						     "", &identity),
				 0);
		assert_int_equal(identity.weakness, DSM_IDENTITY_STRONG);
		assert_int_equal(identity.count, targets[i].count);
		assert_string_equal(identity.serial, targets[i].serial);
		assert_string_equal(identity.wwid, targets[i].wwid);
		assert_int_equal(dsm_identity_is_stable(&identity),
				 targets[i].page_83 == lio_vpd_83);
	}
}

#define UNREGISTERED "\x01\x03\0\x10\x60\0\0\0\0\0\0\0\0\0\0\0\0\0\x0e\x01"
#define SHORT_ID(text) T10(text "\0\0\0\0", "\x0c")
#define ISTGT_ID(serial) T10("ACME    Super Disk      " serial "    ", "\x24")

static void identity_may_change_while_it_names_the_same_volume(void **state)
{
#define CHANGE(kept)                     \
	{ PAGE(kept NAA_3("\x01")) },    \
	{                                \
		PAGE(kept NAA_3("\x02")) \
	}
	static const struct {
		struct page before, after;
		const char *serial; /* afterwards; before, it is "one" */
		bool accepted;
	} changes[] = {
		{ CHANGE(NAA_5), "one", true },
		{ CHANGE(NAA_5), "two", true },
		{ CHANGE(NAA_5), NULL, true },
		{ CHANGE(SHORT_ID("volume-1") UNREGISTERED), "two", false },
		{ CHANGE(SHORT_ID("volume-1") UNREGISTERED), "one", true },
		{ CHANGE(T10("IET     00010001", "\x10") UNREGISTERED), "one", false },
		{ CHANGE(ISTGT_ID("VOLUME01")), "one", true },
		{ CHANGE(ISTGT_ID("10000002")), "one", false },
		{ CHANGE(UNREGISTERED), "one", false },
		{ CHANGE(VENDOR), "one", false },
		{ CHANGE(UUID), "one", false }, /* the NAA 3 is the WWID */
		{ { PAGE(NAA_5 NAA_6("\x01")) }, { PAGE(NAA_5 NAA_6("\x02")) }, "one", false },
		{ { PAGE(NAA_5 EUI_8 NAA_3("\x01")) }, { PAGE(NAA_5 NAA_3("\x02")) }, "one", true },
		{ { PAGE(SHORT_ID("volume-1") UNREGISTERED) },
		  { PAGE(SHORT_ID("volune-1") UNREGISTERED) },
		  "one",
		  false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(changes); i++) {
		struct dsm_identity before, after;

		decode(&changes[i].before, "one", &before);
		decode(&changes[i].after, changes[i].serial, &after);
		if (dsm_identity_weak_change(&before, &after) != changes[i].accepted ||
		    dsm_identity_weak_change(&after, &before) != changes[i].accepted)
			fail_msg("wrong result for change %zu", i);
	}
}

/* Designators beyond the limits are dropped, and ->incomplete reports it. */
static void too_many_designators_set_incomplete(void **state)
{
	uint8_t page[2048] = { 0, 0x83 };
	struct dsm_identity identity;
	size_t at = 4;

	for (unsigned int i = 0; i < 64; i++) {
		const uint8_t designator[] = { 1, 2, 0, 8, 1, 2, 3, 4, 5, 6, 7, (uint8_t)i };

		memcpy(page + at, designator, sizeof(designator));
		at += sizeof(designator);
	}
	put_be16(page + 2, (uint16_t)(at - 4));
	assert_int_equal(dsm_identity_decode(page, at, NULL, 0, "", "", &identity), 0);
	assert_int_equal(identity.count, DSM_DESIGNATORS_MAX);
	assert_true(identity.incomplete);
	at = 4;
	for (unsigned int i = 0; i < 3; i++) {
		memset(page + at, 'A', 4 + 255);
		memcpy(page + at, "\x02\x01\0\xff", 4);
		at += 4 + 255;
	}
	put_be16(page + 2, (uint16_t)(at - 4));
	assert_int_equal(dsm_identity_decode(page, at, NULL, 0, "", "", &identity), 0);
	assert_int_equal(identity.count, 1);
	assert_true(identity.incomplete);
	assert_int_equal(strlen(identity.wwid), 1 + 255);
}

/* A volume that replaced the LUN may differ only in its serial number, or the LUN may be gone. */
static void replaced_or_missing_lun_is_detected(void **state)
{
	uint8_t page_83[] = { 0, 0x83, 0, 12, 1, 3, 0, 8, 0x50, 1, 2, 3, 4, 5, 6, 7 };
	uint8_t page_80[] = { 0, 0x80, 0, 4, 'v', 'o', 'l', '1' };
	struct dsm_lun known = { 0 };

	dsm_identity_decode(page_83, sizeof(page_83), page_80, sizeof(page_80), "", "",
			    &known.identity);
	assert_true(dsm_lun_is_same(&known, page_83, sizeof(page_83), page_80, sizeof(page_80)));
	assert_false(dsm_lun_is_same(&known, page_83, 0, page_80, sizeof(page_80)));
	page_80[7] = '2';
	assert_false(dsm_lun_is_same(&known, page_83, sizeof(page_83), page_80, sizeof(page_80)));
	page_80[7] = '1';
	page_83[0] = 0x7f;
	assert_false(dsm_lun_is_same(&known, page_83, sizeof(page_83), page_80, sizeof(page_80)));
}

static void assert_refusal(struct page of_map, struct page of_path, const char *path_serial,
			   const char *expected)
{
	enum dsm_identity_reason reason;
	struct dsm_identity map, path;
	char text[320];

	decode(&of_map, "s1", &map);
	decode(&of_path, path_serial, &path);
	assert_int_equal(dsm_identity_compare(&map, &path, false, &reason), DSM_IDENTITY_REFUSED);
	dsm_identity_describe_refusal(&map, &path, reason, text, sizeof(text));
	assert_string_equal(text, expected);
}

#define WITH_NAA_5(designators) ((struct page){ PAGE(NAA_5 designators) })
#define SOME_MATCH "only some of the LUN's designators (VPD 83h) match those of the map: "
#define X16 "xxxxxxxxxxxxxxxx"

static void refusal_shows_the_values_that_differ(void **state)
{
	/* Every designator that differs is listed; equal ones and types of one side only are not. */
	assert_refusal(WITH_NAA_5(T10("ACME    vol1", "\x0c") NAA_3("\x01") EUI_8),
		       WITH_NAA_5(T10("ACME    vol2", "\x0c") NAA_3("\x02")), "s1",
		       SOME_MATCH
		       "T10 vendor ID is 'ACME    vol2', but the map has 'ACME    vol1'; "
		       "NAA is '3000000100000002', but the map has '3000000100000001'");
	/* Of several designators of one type, those without a match are shown. */
	assert_refusal(WITH_NAA_5(NAA_3("\x01") NAA_3("\x02")),
		       WITH_NAA_5(NAA_3("\x01") NAA_3("\x03")), "s1",
		       SOME_MATCH "NAA is '3000000100000003', but the map has '3000000100000002'");
	assert_refusal(WITH_NAA_5(NAA_3("\x01") NAA_3("\x02")), WITH_NAA_5(NAA_3("\x01")), "s1",
		       SOME_MATCH "NAA is '3000000100000001', but the map has '3000000100000002'");
	/* Unprintable bytes and long common prefixes do not hide the difference. */
	assert_refusal(
		WITH_NAA_5(T10("ACME    \x01", "\x09")), WITH_NAA_5(T10("ACME    \x02", "\x09")),
		"s1",
		SOME_MATCH
		"T10 vendor ID is '41434d452020202002', but the map has '41434d452020202001'");
	assert_refusal(WITH_NAA_5(T10(X16 X16 X16 X16 X16 "1", "\x51")),
		       WITH_NAA_5(T10(X16 X16 X16 X16 X16 "2", "\x51")), "s1",
		       SOME_MATCH "T10 vendor ID is '..." X16 "2', but the map has '..." X16 "1'");
	assert_refusal(
		WITH_NAA_5(""), WITH_NAA_5(""), "s2",
		"the designators (VPD 83h) match, but the serial number is 's2' and the map has 's1'");
}

#define EUI_TEXT(text) "\x01\x02\0\x08" text
#define SCST_DEFAULT T10("SCST_BIOf8b1cd54-d0", "\x13") EUI_TEXT("f8b1cd54")
#define SPDK_NAA "\x01\x03\0\x08\x20\x08\x00\x03\x47\xd1\x6c\x09"

static void identifiers_from_a_volume_name_are_not_unique(void **state)
{
	static const struct {
		struct page page;
		bool worldwide, stable;
	} targets[] = {
		{ { PAGE(SCST_DEFAULT) }, false, false },
		{ { PAGE(T10("SCST_FIO8b1cd54-d1", "\x12") EUI_TEXT("8b1cd54-")) }, false, false },
		{ { PAGE(T10("SCST_BIOvol1", "\x0c") EUI_TEXT("vol1\0\0\0\0")) }, false, true },
		{ { PAGE(SCST_DEFAULT NAA_5) }, true, true },
		{ { PAGE(T10("SCST_BIOf8b1cd54-d0", "\x13") EUI_8) }, true, true },
		{ { PAGE(SPDK_NAA T10("INTEL   AIO disk        Aio0", "\x1c")) }, false, false },
		{ { PAGE(NAA_2) }, true, true },
	};
	struct dsm_identity identity;

	for (size_t i = 0; i < ARRAY_SIZE(targets); i++) {
		decode(&targets[i].page, NULL, &identity);
		assert_int_equal(identity.weakness, DSM_IDENTITY_STRONG);
		assert_int_equal(identity.worldwide, targets[i].worldwide);
		assert_int_equal(dsm_identity_worldwide_equal(&identity, &identity),
				 targets[i].worldwide);
		assert_int_equal(dsm_identity_is_stable(&identity), targets[i].stable);
	}
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + ARRAY_SIZE(pairs) + 9] = { 0 };
	size_t count = 0;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		tests[count++] = (struct CMUnitTest){ .name = rows[i].name,
						      .test_func = check_row,
						      .initial_state = (void *)&rows[i] };
	for (size_t i = 0; i < ARRAY_SIZE(pairs); i++)
		tests[count++] = (struct CMUnitTest){ .name = pairs[i].name,
						      .test_func = check_pair,
						      .initial_state = (void *)&pairs[i] };
	tests[count++] = (struct CMUnitTest)cmocka_unit_test(captured_pages_give_expected_wwids);
	tests[count++] = (struct CMUnitTest)cmocka_unit_test(
		identity_may_change_while_it_names_the_same_volume);
	tests[count++] = (struct CMUnitTest)cmocka_unit_test(too_many_designators_set_incomplete);
	tests[count++] = (struct CMUnitTest)cmocka_unit_test(replaced_or_missing_lun_is_detected);
	tests[count++] = (struct CMUnitTest)cmocka_unit_test(refusal_shows_the_values_that_differ);
	tests[count++] = (struct CMUnitTest)cmocka_unit_test(wwid_has_the_alphabet_of_scsi_id);
	tests[count++] =
		(struct CMUnitTest)cmocka_unit_test(luns_that_differ_in_punctuation_are_different);
	tests[count++] =
		(struct CMUnitTest)cmocka_unit_test(identifiers_from_a_volume_name_are_not_unique);
	tests[count++] =
		(struct CMUnitTest)cmocka_unit_test(wwids_of_other_programs_are_recognized);
	return cmocka_run_group_tests_name("dsm identity", tests, NULL, NULL);
}
