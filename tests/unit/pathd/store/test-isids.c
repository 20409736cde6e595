/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests the assignment of ISIDs to sessions. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/array.h"
#include "store/isids.h"

#define NODE "iqn.2026-01.org.example:node"
#define DISK "iqn.2026-01.org.example:disk"

static void each_slot_has_a_distinct_stable_isid(void **state)
{
	struct isids *isids = isids_new(0xabcdef, NULL, 0);
	struct store_isid first;
	struct store_isid second;
	struct store_isid again;
	bool is_new;

	assert_int_equal(isids_choose(isids, NODE, DISK, 0, &first, &is_new), 0);
	assert_true(is_new);
	assert_memory_equal(first.isid.bytes, "\x80\xab\xcd\xef\x00\x00", 6);
	assert_int_equal(isids_choose(isids, NODE, DISK, 1, &second, &is_new), 0);
	assert_false(iscsi_isid_equal(&first.isid, &second.isid));

	/*
	 * The ISID is not stored yet, as after a full disk, so the caller must try to store it
	 * again.
	 */
	assert_int_equal(isids_choose(isids, NODE, DISK, 0, &again, &is_new), 0);
	assert_true(is_new);
	assert_true(iscsi_isid_equal(&first.isid, &again.isid));
	isids_stored(isids, &first);
	assert_int_equal(isids_choose(isids, NODE, DISK, 0, &again, &is_new), 0);
	assert_false(is_new);
	assert_true(iscsi_isid_equal(&first.isid, &again.isid));
	isids_free(isids);
}

static void same_slot_has_same_isid_on_all_targets(void **state)
{
	struct isids *isids = isids_new(1, NULL, 0);
	struct store_isid one;
	struct store_isid other;
	bool is_new;

	assert_int_equal(isids_choose(isids, NODE, DISK, 3, &one, &is_new), 0);
	assert_int_equal(isids_choose(isids, NODE, DISK "2", 3, &other, &is_new), 0);
	assert_true(is_new);
	assert_true(iscsi_isid_equal(&one.isid, &other.isid));
	isids_free(isids);
}

static void stored_isids_are_kept(void **state)
{
	/* These ISIDs could stem from an earlier host random value or another assignment scheme. */
	static const struct store_isid stored[] = {
		{ NODE, DISK, 0, { { 0x80, 1, 2, 3, 0, 9 } } },
		{ NODE, DISK, 7, { { 0x80, 0, 0, 5, 0, 1 } } },
	};
	struct isids *isids = isids_new(5, stored, ARRAY_SIZE(stored));
	struct store_isid out;
	bool is_new;

	assert_int_equal(isids_choose(isids, NODE, DISK, 0, &out, &is_new), 0);
	assert_false(is_new);
	assert_memory_equal(&out.isid, &stored[0].isid, sizeof(out.isid));
	/* Slot 7 already has the default ISID of slot 1, so slot 1 gets the next one. */
	assert_int_equal(isids_choose(isids, NODE, DISK, 1, &out, &is_new), 0);
	assert_true(is_new);
	assert_memory_equal(out.isid.bytes, "\x80\x00\x00\x05\x00\x02", 6);
	assert_int_equal(isids_choose(isids, NODE, DISK, 2, &out, &is_new), 0);
	assert_memory_equal(out.isid.bytes, "\x80\x00\x00\x05\x00\x03", 6);
	isids_free(isids);
}

static void kernel_isid_is_adopted_unless_it_conflicts(void **state)
{
	static const struct store_isid stored[] = {
		{ NODE, DISK, 0, { { 0x80, 1, 2, 3, 0, 9 } } },
	};
	static const struct store_isid same_slot = { NODE, DISK, 0, { { 0x80, 1, 2, 3, 0, 8 } } };
	static const struct store_isid same_isid = { NODE, DISK, 1, { { 0x80, 1, 2, 3, 0, 9 } } };
	static const struct store_isid other = { NODE, DISK, 1, { { 0x80, 1, 2, 3, 0, 7 } } };
	struct isids *isids = isids_new(5, stored, ARRAY_SIZE(stored));
	struct store_isid out;
	bool is_new;

	assert_int_equal(isids_adopt(isids, &stored[0], &is_new), 0);
	assert_false(is_new);
	assert_int_equal(isids_adopt(isids, &same_slot, &is_new), -EEXIST);
	assert_int_equal(isids_adopt(isids, &same_isid, &is_new), -EEXIST);
	assert_int_equal(isids_adopt(isids, &other, &is_new), 0);
	assert_true(is_new);
	assert_int_equal(isids_choose(isids, NODE, DISK, 1, &out, &is_new), 0);
	assert_memory_equal(&out.isid, &other.isid, sizeof(out.isid));
	isids_free(isids);
}

/* Administrators record session numbers, so the numbers must be stable. */
static void session_number_survives_initiator_rename(void **state)
{
	static const struct store_isid stored[] = {
		{ NODE, DISK, 0, { { 0x80, 1, 2, 3, 0, 0 } } },
		{ NODE, DISK, 1, { { 0x80, 1, 2, 3, 0, 1 } } },
	};
	struct isids *isids = isids_new(5, stored, ARRAY_SIZE(stored));
	struct store_isid out;
	bool is_new;

	assert_int_equal(isids_number(isids, DISK, 2), 3);
	assert_int_equal(isids_choose(isids, NODE "-renamed", DISK, 1, &out, &is_new), 0);
	assert_int_equal(isids_number(isids, DISK, 0), 1);
	assert_int_equal(isids_number(isids, DISK, 1), 2);
	assert_int_equal(isids_number(isids, DISK, 2), 3);
	isids_free(isids);
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_slot_has_a_distinct_stable_isid),
		cmocka_unit_test(same_slot_has_same_isid_on_all_targets),
		cmocka_unit_test(stored_isids_are_kept),
		cmocka_unit_test(kernel_isid_is_adopted_unless_it_conflicts),
		cmocka_unit_test(session_number_survives_initiator_rename),
	};

	return cmocka_run_group_tests_name("isids", tests, NULL, NULL);
}
