/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Detection of target quirks from the device identifiers and the INQUIRY vendor. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "pathd/dsm-identity.h"
#include "pathd/dsm-quirks.h"
#include "pathd/dsm-lun.h"

#define T10(text) "\x02\x01\x00" text
#define NAA(bytes) "\x01\x03\x00\x10" bytes

static const struct row {
	const char *name;
	const char *designator; /* of page 83h: code set, type, 0, length, bytes */
	size_t length;
	const char *vendor; /* of the INQUIRY data */
	bool lio;
	bool tgt;
	bool istgt;
} rows[] = {
	{ "LIO is detected by its designator", T10("\x0cLIO-ORG disk"), 16, "", true, false,
	  false },
	{ "LIO before Linux 5.0 is detected despite the NUL in its designator",
	  T10("\x0cLIO-ORG\0disk"), 16, "", true, false, false },
	{ "rebranded LIO is detected by its OUI",
	  NAA("\x60\x01\x40\x5c\xaf\xe0\x01\x12\x23\x34\x45\x56\x67\x78\x89\x90"), 20, "SYNOLOGY",
	  true, false, false },
	{ "OUI similar to LIO's is not detected as LIO",
	  NAA("\x60\x01\x40\x6c\xaf\xe0\x01\x12\x23\x34\x45\x56\x67\x78\x89\x90"), 20, "OTHER",
	  false, false, false },
	{ "tgt is detected by its vendor",
	  NAA("\x60\x00\x00\x00\x00\x00\x00\x00\x0e\x00\x00\x00\x00\x01\x00\x01"), 20, "IET", false,
	  true, false },
	{ "tgt is detected by its designator", T10("\x10IET     00010001"), 20, "", false, true,
	  false },
	{ "vendor that starts with IET is not detected as tgt", T10("\x10IETF    00010001"), 20,
	  "IETF", false, false, false },
	{ "istgt is detected by its vendor",
	  T10("\x10"
	      "OTHER   00010001"),
	  20, "FreeBSD", false, false, true },
	{ "kernel target of FreeBSD is not detected as istgt",
	  T10("\x10"
	      "FREEBSD MYDEVID0"),
	  20, "FREEBSD", false, false, false },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	uint8_t page[64] = { 0x00, 0x83, 0x00, (uint8_t)row->length };
	const struct dsm_quirks *quirks;
	struct dsm_identity identity;

	memcpy(page + 4, row->designator, row->length);
	dsm_identity_decode(page, 4 + row->length, NULL, 0, "", "", &identity);
	assert_int_equal(identity.count, 1);
	quirks = dsm_quirks(&identity, row->vendor);
	assert_int_equal(dsm_has_quirk(quirks->flags, DSM_QUIRK_NO_ORDERED), row->lio);
	assert_int_equal(dsm_has_quirk(quirks->flags, DSM_QUIRK_CHECKS_AT_EXECUTION), row->lio);
	assert_int_equal(dsm_has_quirk(quirks->flags, DSM_QUIRK_PREEMPT_KEEPS_SENDER), row->tgt);
	assert_int_equal(dsm_has_quirk(quirks->flags, DSM_QUIRK_PREEMPT_REMOVES_ALL_KEYS),
			 row->istgt);
	assert_int_equal(quirks->type,
			 row->tgt ? SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS : SCSI_PR_TYPE_NONE);
}

static void management_luns_are_detected_by_product(void **state)
{
	assert_true(
		dsm_product_is_management(&(struct dsm_product){ .product = "Universal Xport" }));
	assert_true(dsm_product_is_management(&(struct dsm_product){ .product = "LUNZ" }));
	assert_false(dsm_product_is_management(&(struct dsm_product){ .product = "VIRTUAL-DISK" }));
	assert_false(dsm_product_is_management(&(struct dsm_product){ .product = "" }));
}

static const struct dsm_quirks *quirks_of(struct dsm_product product)
{
	return dsm_lun_quirks(&(struct dsm_lun){ .product = product });
}

#define QUIRKS(vendor_id, product_id) \
	quirks_of((struct dsm_product){ .vendor = vendor_id, .product = product_id })

static void arrays_are_detected_by_vendor_and_product(void **state)
{
	assert_int_equal(QUIRKS("PURE", "FlashArray")->max_transfer_kib, 4096);
	assert_true(dsm_has_quirk(QUIRKS("Qsan", "XS5226")->flags, DSM_QUIRK_EXCLUSIVE_PREFERRED));
	assert_true(
		dsm_has_quirk(QUIRKS("LIO-ORG", "TCMU device")->flags, DSM_QUIRK_CHECK_WITH_READ));
	assert_true(dsm_has_quirk(QUIRKS("DGC", "VRAID")->flags, DSM_QUIRK_VENDOR_FAILOVER));
	assert_true(dsm_has_quirk(QUIRKS("DELL", "MD36xxi")->flags, DSM_QUIRK_VENDOR_FAILOVER));
	assert_true(dsm_has_quirk(QUIRKS("NETAPP", "INF-01-00")->flags, DSM_QUIRK_VENDOR_FAILOVER));
	assert_null(QUIRKS("NETAPP", "LUN C-Mode")->name);
	assert_null(QUIRKS("IBM", "2145")->name);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 2] = {
		cmocka_unit_test(management_luns_are_detected_by_product),
		cmocka_unit_test(arrays_are_detected_by_vendor_and_product),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i + 2].name = rows[i].name;
		tests[i + 2].test_func = check_row;
		tests[i + 2].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("dsm quirks", tests, NULL, NULL);
}
