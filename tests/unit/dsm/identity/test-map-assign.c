/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Assignment of paths to maps, and detection of LUN changes. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"

#include "pathd/dsm-group.h"

static struct dsm_lun sample(void)
{
	struct dsm_lun lun = {
		.product = { .vendor = "IET", .product = "VIRTUAL-DISK", .revision = "0001" },
		.geometry = { .capacity_blocks = 1000,
			      .block_bytes = 512,
			      .physical_block_bytes = 512 },
	};
	static const uint8_t page[] = { 0, 0x83, 0, 12, 1, 3, 0, 8, 0x50, 1, 2, 3, 4, 5, 6, 7 };

	dsm_identity_decode(page, sizeof(page), NULL, 0, "", "", &lun.identity);
	return lun;
}

static struct dsm_lun weak_sample(void)
{
	struct dsm_lun lun = sample();
	static const uint8_t page[] = { 0, 0x80, 0, 2, '4', '2' };

	dsm_identity_decode(NULL, 0, page, sizeof(page), "IET", "VIRTUAL-DISK", &lun.identity);
	return lun;
}

static void lun_compare_reports_each_change(void **state)
{
	struct dsm_lun a = sample();
	struct dsm_lun b = sample();

	assert_int_equal(dsm_lun_compare(&a, &b), 0);
	b.geometry.capacity_blocks++;
	assert_int_equal(dsm_lun_compare(&a, &b), DSM_LUN_CAPACITY);
	b = a;
	b.geometry.block_bytes = 4096;
	assert_int_equal(dsm_lun_compare(&a, &b), DSM_LUN_BLOCK_SIZE);
	memset(&b.geometry, 0, sizeof(b.geometry)); /* a standby port reports no geometry */
	assert_int_equal(dsm_lun_compare(&a, &b), 0);
	b = a;
	b.geometry.physical_block_bytes = 4096;
	b.limits.fua = true;
	assert_int_equal(dsm_lun_compare(&a, &b), DSM_LUN_LIMITS);
	b = a;
	strcpy(b.product.product, "OTHER");
	strcpy(b.product.revision, "2");
	assert_int_equal(dsm_lun_compare(&a, &b), DSM_LUN_PRODUCT | DSM_LUN_REVISION);
	b = a;
	b.read_only = true;
	b.port.state = DSM_ALUA_STANDBY;
	assert_int_equal(dsm_lun_compare(&a, &b), DSM_LUN_READ_ONLY | DSM_LUN_PORT);
	b = weak_sample();
	assert_int_equal(dsm_lun_compare(&a, &b), DSM_LUN_IDENTITY);
	a = weak_sample();
	assert_int_equal(dsm_lun_compare(&a, &b), 0);
}

static void path_with_other_geometry_or_product_is_refused(void **state)
{
	const struct dsm_lun map = sample(), weak = weak_sample();
	struct dsm_lun candidate = sample();
	struct fault fault = { 0 };

	assert_int_equal(dsm_group_join(&map, &candidate, false, &fault), DSM_JOIN_MEMBER);
	candidate.read_only = true;
	strcpy(candidate.product.revision, "9"); /* firmware is updated one controller at a time */
	assert_int_equal(dsm_group_join(&map, &candidate, false, &fault), DSM_JOIN_MEMBER);
	assert_int_equal(fault.code, 0);
	candidate.geometry.capacity_blocks = 2000;
	assert_int_equal(dsm_group_join(&map, &candidate, false, &fault), DSM_JOIN_REFUSED);
	assert_int_equal(fault.code, -EFBIG);
	assert_string_equal(fault.text, "the LUN has 2000 blocks, but the map has 1000");
	candidate = sample();
	candidate.geometry.block_bytes = 4096;
	assert_int_equal(dsm_group_join(&map, &candidate, false, &fault), DSM_JOIN_REFUSED);
	assert_int_equal(fault.code, -EMEDIUMTYPE);
	candidate = sample();
	strcpy(candidate.product.vendor, "ACME");
	assert_int_equal(dsm_group_join(&map, &candidate, false, &fault), DSM_JOIN_MEMBER);
	candidate.identity = weak.identity; /* only a registered designator outweighs the product */
	assert_int_equal(dsm_group_join(&weak, &candidate, true, &fault), DSM_JOIN_REFUSED);
	assert_string_equal(
		fault.text,
		"the LUN's vendor and product are ACME VIRTUAL-DISK, but the map's are IET VIRTUAL-DISK");
	candidate = weak_sample();
	assert_int_equal(dsm_group_join(&map, &candidate, true, &fault), DSM_JOIN_OTHER);
}

static void weak_identifier_joins_only_if_allowed(void **state)
{
	const struct dsm_lun map = weak_sample();
	struct dsm_lun none = weak_sample();
	struct fault fault = { 0 };

	assert_int_equal(dsm_group_join(&map, &map, false, &fault), DSM_JOIN_REFUSED);
	assert_int_equal(fault.code, -EUCLEAN);
	assert_string_equal(fault.text,
			    "the LUN's identifier matches the map's, but may not be unique: "
			    "it has only a serial number (VPD 80h)");
	assert_int_equal(dsm_group_join(&map, &map, true, &fault), DSM_JOIN_MEMBER);
	assert_int_equal(dsm_group_check_new_map(&map, &fault), 0);
	dsm_identity_decode(NULL, 0, NULL, 0, "", "", &none.identity);
	assert_int_equal(dsm_group_check_new_map(&none, &fault), -ENODATA);
}

/* ---- paths to another array ---- */

#define LUN "\x01\x03\0"

#define NAA_5(last) LUN "\x08\x50\x01\x40\x5c\0\0\0" last
#define EUI "\x01\x02\0\x08\0\x14\x05\0\0\0\0\x01"
#define IDENTITY(designators) identity_of((designators), sizeof(designators) - 1)

static struct dsm_identity identity_of(const char *designators, size_t length)
{
	uint8_t page[64] = { 0, 0x83, 0, (uint8_t)length };
	struct dsm_identity identity;

	memcpy(page + 4, designators, length);
	dsm_identity_decode(page, 4 + length, NULL, 0, "", "", &identity);
	return identity;
}

static bool are_distinct(struct dsm_identity a, struct dsm_identity b)
{
	assert_int_equal(dsm_identity_worldwide_distinct(&a, &b),
			 dsm_identity_worldwide_distinct(&b, &a));
	return dsm_identity_worldwide_distinct(&a, &b);
}

static void luns_are_distinct_only_without_a_common_unique_designator(void **state)
{
	const struct dsm_identity first = IDENTITY(NAA_5("\x01") EUI);

	assert_true(are_distinct(first, IDENTITY(NAA_5("\x02"))));
	assert_false(are_distinct(first, IDENTITY(NAA_5("\x02") EUI)));
	assert_false(are_distinct(first, IDENTITY(LUN "\x08\x30\x01\x40\x5c\0\0\0\x01")));
	assert_false(are_distinct(first, IDENTITY("\x03\x08\0\x14naa.5001405C00000001")));
}

struct other_array_case {
	const char *name;
	const char *designator; /* the only designator; NULL: none */
	size_t length;
	enum dsm_join verdict;
};

#define ONLY(text) (text), sizeof(text) - 1

static const struct other_array_case other_array_cases[] = {
	{ "NAA 6 with an OUI is globally unique",
	  ONLY(LUN "\x10\x60\x01\x40\x5c\0\0\0\0\0\0\0\0\0\0\0\x01"), DSM_JOIN_MEMBER },
	{ "NAA 6 without an OUI (tgt) is not globally unique",
	  ONLY(LUN "\x10\x60\0\0\0\0\0\0\0\x0e\0\0\0\0\x01\0\x01"), DSM_JOIN_DUPLICATE_WWID },
	{ "NAA 6 with only an OUI (LIO without a serial number) is not globally unique",
	  ONLY(LUN "\x10\x60\x01\x40\x50\0\0\0\0\0\0\0\0\0\0\0\0"), DSM_JOIN_DUPLICATE_WWID },
	{ "NAA 5 with an OUI is globally unique", ONLY(LUN "\x08\x50\x01\x40\x5c\0\0\0\x01"),
	  DSM_JOIN_MEMBER },
	{ "NAA 5 without an OUI is not globally unique", ONLY(LUN "\x08\x50\0\0\0\x0c\0\0\x01"),
	  DSM_JOIN_DUPLICATE_WWID },
	{ "NAA 3 is not globally unique", ONLY(LUN "\x08\x30\x01\x40\x5c\0\0\0\x01"),
	  DSM_JOIN_DUPLICATE_WWID },
	{ "NAA 2 with an OUI is globally unique", ONLY(LUN "\x08\x20\0\0\x14\x05\0\0\x01"),
	  DSM_JOIN_MEMBER },
	{ "NAA 2 without an OUI is not globally unique", ONLY(LUN "\x08\x21\x40\0\0\0\0\0\x01"),
	  DSM_JOIN_DUPLICATE_WWID },
	{ "EUI-64 with an OUI is globally unique", ONLY("\x01\x02\0\x08\0\x14\x05\0\0\0\0\x01"),
	  DSM_JOIN_MEMBER },
	{ "EUI-64 without an OUI is not globally unique", ONLY("\x01\x02\0\x08\0\0\0\0\0\0\0\x01"),
	  DSM_JOIN_DUPLICATE_WWID },
	{ "16-byte EUI-64 is globally unique",
	  ONLY("\x01\x02\0\x10\0\0\0\0\0\0\0\x01\0\x14\x05\0\0\0\0\0"), DSM_JOIN_MEMBER },
	{ "16-byte EUI-64 without an OUI is not globally unique",
	  ONLY("\x01\x02\0\x10\0\x14\x05\0\0\0\0\x01\0\0\0\0\0\0\0\x01"), DSM_JOIN_DUPLICATE_WWID },
	{ "naa. name string is globally unique",
	  ONLY("\x03\x08\0\x14"
	       "naa.5001405C00000001"),
	  DSM_JOIN_MEMBER },
	{ "naa. name string without an OUI is not globally unique",
	  ONLY("\x03\x08\0\x14"
	       "naa.5000000C00000001"),
	  DSM_JOIN_DUPLICATE_WWID },
	{ "naa. name string with invalid digits is not globally unique",
	  ONLY("\x03\x08\0\x08"
	       "naa.5xyz"),
	  DSM_JOIN_DUPLICATE_WWID },
	{ "iqn. name string is globally unique",
	  ONLY("\x03\x08\0\x10"
	       "iqn.2026-01.x:1\0"),
	  DSM_JOIN_MEMBER },
	{ "UUID is globally unique",
	  ONLY("\x01\x0a\0\x12\x10\0"
	       "0123456789abcdef"),
	  DSM_JOIN_MEMBER },
	{ "T10 vendor ID is not globally unique",
	  ONLY("\x02\x01\0\x10"
	       "FreeBSD 10000001"),
	  DSM_JOIN_DUPLICATE_WWID },
	{ "serial number is not globally unique", NULL, 0, DSM_JOIN_DUPLICATE_WWID },
};

static void check_other_array_case(void **state)
{
	const struct other_array_case *row = *state;
	uint8_t page[64] = { 0, 0x83, 0, (uint8_t)row->length };
	struct dsm_lun map = weak_sample();
	struct dsm_lun candidate;
	struct fault fault = { 0 };

	if (row->designator) {
		memcpy(page + 4, row->designator, row->length);
		dsm_identity_decode(page, row->length + 4, NULL, 0, "", "", &map.identity);
		assert_int_equal(map.identity.count, 1);
	}
	candidate = weak_sample();
	strcpy(map.identity.serial, candidate.identity.serial);
	if (row->verdict == DSM_JOIN_MEMBER)
		assert_int_equal(dsm_group_join_other_array(&map, &candidate, &fault),
				 DSM_JOIN_OTHER);
	candidate = map;
	assert_int_equal(map.identity.worldwide, row->verdict == DSM_JOIN_MEMBER);
	assert_int_equal(dsm_group_join_other_array(&map, &candidate, &fault), row->verdict);
	/*
	 * With another capacity, a non-unique WWID means a different LUN, and a unique one is
	 * refused.
	 */
	candidate.geometry.capacity_blocks++;
	assert_int_equal(dsm_group_join_other_array(&map, &candidate, &fault),
			 row->verdict == DSM_JOIN_MEMBER ? DSM_JOIN_REFUSED : DSM_JOIN_OTHER);
}

static void combined_limits_are_safe_on_both_paths(void **state)
{
	const struct dsm_limits large = {
		.max_transfer_blocks = 8192,
		.optimal_transfer_blocks = 4096,
		.unmap = true,
		.max_unmap_blocks = UINT32_MAX,
		.max_unmap_descriptors = 1,
		.unmap_write_same = true,
		.unmap_reads_zero = true,
		.fua = true,
	};
	const struct dsm_limits small = {
		.max_transfer_blocks = 256,
		.unmap = true,
		.max_unmap_blocks = 1024,
		.max_unmap_descriptors = 8,
		.max_write_same_blocks = 512,
		.write_cache = true,
	};

	for (int order = 0; order < 2; order++) {
		struct dsm_limits limits = order ? large : small;

		dsm_limits_combine(&limits, order ? &small : &large);
		assert_true(limits.write_cache && limits.unmap);
		assert_false(limits.fua || limits.unmap_write_same || limits.unmap_reads_zero);
		assert_int_equal(limits.max_transfer_blocks, 256);
		assert_int_equal(limits.optimal_transfer_blocks, 256);
		assert_int_equal(limits.max_unmap_blocks, 1024);
		assert_int_equal(limits.max_unmap_descriptors, 1);
		assert_int_equal(limits.max_write_same_blocks, 512);

		/* A path that reports nothing has no transfer limit, no UNMAP and no WRITE SAME. */
		dsm_limits_combine(&limits, &(struct dsm_limits){ 0 });
		assert_int_equal(limits.max_transfer_blocks, 256);
		assert_false(limits.unmap);
		assert_int_equal(limits.max_write_same_blocks, 0);
	}
}

int main(void)
{
	struct CMUnitTest tests[5 + ARRAY_SIZE(other_array_cases)] = {
		cmocka_unit_test(lun_compare_reports_each_change),
		cmocka_unit_test(path_with_other_geometry_or_product_is_refused),
		cmocka_unit_test(weak_identifier_joins_only_if_allowed),
		cmocka_unit_test(combined_limits_are_safe_on_both_paths),
		cmocka_unit_test(luns_are_distinct_only_without_a_common_unique_designator),
	};

	for (size_t i = 0; i < ARRAY_SIZE(other_array_cases); i++)
		tests[5 + i] =
			(struct CMUnitTest){ .name = other_array_cases[i].name,
					     .test_func = check_other_array_case,
					     .initial_state = (void *)&other_array_cases[i] };
	return cmocka_run_group_tests_name("dsm group", tests, NULL, NULL);
}
