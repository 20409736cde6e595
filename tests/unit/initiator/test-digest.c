/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* CRC32C with the test vectors of RFC 7143, Appendix A.4, split at every position. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"
#include "pathd/iscsi-digest.h"

struct row {
	const char *name;
	uint8_t first;
	int step;
	uint8_t wire[4];
};

static const struct row rows[] = {
	{ "32 bytes of zeroes", 0, 0, { 0xaa, 0x36, 0x91, 0x8a } },
	{ "32 bytes of ones", 0xff, 0, { 0x43, 0xab, 0xa8, 0x62 } },
	{ "32 bytes counting up", 0, 1, { 0x4e, 0x79, 0xdd, 0x46 } },
	{ "32 bytes counting down", 31, -1, { 0x5c, 0xdb, 0x3f, 0x11 } },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	uint8_t bytes[32], wire[4];

	for (int i = 0; i < 32; i++)
		bytes[i] = (uint8_t)(row->first + i * row->step);
	for (size_t split = 0; split <= sizeof(bytes); split++) {
		uint32_t running = iscsi_digest_extend(ISCSI_DIGEST_BEGIN, bytes, split);

		running = iscsi_digest_extend(running, bytes + split, sizeof(bytes) - split);
		iscsi_digest_put(wire, running);
		assert_memory_equal(wire, row->wire, sizeof(wire));
		assert_true(iscsi_digest_matches(row->wire, running));
		wire[split % 4] ^= 1;
		assert_false(iscsi_digest_matches(wire, running));
	}
}

static void padding_is_zero_bytes(void **state)
{
	const uint8_t bytes[8] = { 1, 2, 3, 4, 5 };

	for (uint32_t count = 0; count <= 3; count++)
		assert_int_equal(iscsi_digest_pad(iscsi_digest_extend(ISCSI_DIGEST_BEGIN, bytes, 5),
						  count),
				 iscsi_digest_extend(ISCSI_DIGEST_BEGIN, bytes, 5 + count));
}

static void every_byte_has_the_remainder_of_the_polynomial(void **state)
{
	for (uint32_t value = 0; value < 256; value++) {
		const uint8_t byte = (uint8_t)value;
		uint32_t remainder = value;

		for (int bit = 0; bit < 8; bit++)
			remainder = remainder >> 1 ^ (remainder & 1 ? 0x82f63b78 : 0);
		assert_int_equal(iscsi_digest_extend(0, &byte, 1), remainder);
	}
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 2] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	tests[ARRAY_SIZE(rows)] = (struct CMUnitTest)cmocka_unit_test(padding_is_zero_bytes);
	tests[ARRAY_SIZE(rows) + 1] =
		(struct CMUnitTest)cmocka_unit_test(every_byte_has_the_remainder_of_the_polynomial);
	return cmocka_run_group_tests_name("iscsi digest", tests, NULL, NULL);
}
