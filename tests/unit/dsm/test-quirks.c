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
	{ .name = "LIO is detected by its designator",
	  .designator = T10("\x0cLIO-ORG disk"),
	  .length = 16,
	  .vendor = "",
	  .lio = true },
	{ .name = "LIO before Linux 5.0 is detected despite the NUL in its designator",
	  .designator = T10("\x0cLIO-ORG\0disk"),
	  .length = 16,
	  .vendor = "",
	  .lio = true },
	{ .name = "rebranded LIO is detected by its OUI",
	  .designator = NAA("\x60\x01\x40\x5c\xaf\xe0\x01\x12\x23\x34\x45\x56\x67\x78\x89\x90"),
	  .length = 20,
	  .vendor = "SYNOLOGY",
	  .lio = true },
	{ .name = "OUI similar to LIO's is not detected as LIO",
	  .designator = NAA("\x60\x01\x40\x6c\xaf\xe0\x01\x12\x23\x34\x45\x56\x67\x78\x89\x90"),
	  .length = 20,
	  .vendor = "OTHER" },
	{ .name = "tgt is detected by its vendor",
	  .designator = NAA("\x60\x00\x00\x00\x00\x00\x00\x00\x0e\x00\x00\x00\x00\x01\x00\x01"),
	  .length = 20,
	  .vendor = "IET",
	  .tgt = true },
	{ .name = "tgt is detected by its designator",
	  .designator = T10("\x10IET     00010001"),
	  .length = 20,
	  .vendor = "",
	  .tgt = true },
	{ .name = "vendor that starts with IET is not detected as tgt",
	  .designator = T10("\x10IETF    00010001"),
	  .length = 20,
	  .vendor = "IETF" },
	{ .name = "istgt is detected by its vendor",
	  .designator = T10("\x10"
			    "OTHER   00010001"),
	  .length = 20,
	  .vendor = "FreeBSD",
	  .istgt = true },
	{ .name = "kernel target of FreeBSD is not detected as istgt",
	  .designator = T10("\x10"
			    "FREEBSD MYDEVID0"),
	  .length = 20,
	  .vendor = "FREEBSD" },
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

static bool inherits_keys(struct dsm_product product, uint16_t group)
{
	const struct dsm_lun lun = { .product = product,
				     .port = { .has_group = true, .group_id = group } };

	return dsm_has_quirk(dsm_lun_quirks(&lun)->flags, DSM_QUIRK_INHERITS_KEYS);
}

static void ctl_confuses_keys_only_with_two_controllers(void **state)
{
	assert_false(inherits_keys((struct dsm_product){ .vendor = "FREEBSD" }, 1));
	assert_true(inherits_keys((struct dsm_product){ .vendor = "FREEBSD" }, 2));
	assert_true(inherits_keys((struct dsm_product){ .vendor = "TrueNAS" }, 3));
	assert_false(inherits_keys((struct dsm_product){ .vendor = "TrueNAS" }, 101));
	assert_false(inherits_keys((struct dsm_product){ .vendor = "NETAPP" }, 2));
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 3] = {
		cmocka_unit_test(ctl_confuses_keys_only_with_two_controllers),
		cmocka_unit_test(management_luns_are_detected_by_product),
		cmocka_unit_test(arrays_are_detected_by_vendor_and_product),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i + 3].name = rows[i].name;
		tests[i + 3].test_func = check_row;
		tests[i + 3].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("dsm quirks", tests, NULL, NULL);
}
