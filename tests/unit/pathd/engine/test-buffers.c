/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The size classes of the engine's buffers. tests/portability/ also runs this on a 32-bit CPU. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/buffers.h"

static void sizes_are_rounded_up_to_a_power_of_two(void **state)
{
	assert_int_equal(buffer_size(1), 4096);
	for (size_t size = 4096; size <= BUFFER_BYTES_MAX; size *= 2) {
		assert_int_equal(buffer_size(size / 2 + 1), size);
		assert_int_equal(buffer_size(size), size);
	}
}

static void released_buffer_is_reused_for_its_class(void **state)
{
	struct buffers buffers = { .bytes_max = SIZE_MAX, .cache_bytes_max = SIZE_MAX };

	for (size_t size = 4096; size <= BUFFER_BYTES_MAX; size *= 2) {
		uint8_t *buffer = buffer_get(&buffers, size / 2 + 1);

		assert_non_null(buffer);
		assert_int_equal((uintptr_t)buffer % 4096, 0);
		assert_int_equal(buffers.used_bytes, size);
		buffer[size - 1] = 1;
		buffer_put(&buffers, buffer, size / 2 + 1);
		assert_ptr_equal(buffer_get(&buffers, size), buffer);
		buffer_put(&buffers, buffer, size);
		assert_int_equal(buffers.used_bytes, 0);
	}
	buffers_close(&buffers);
	assert_int_equal(buffers.cached_bytes, 0);
}

static void limit_of_4_gib_does_not_wrap_around(void **state)
{
	assert_int_equal(buffers_limit(4095), (size_t)4095 << 20);
	assert_true(buffers_limit(4096) > buffers_limit(4095));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(sizes_are_rounded_up_to_a_power_of_two),
		cmocka_unit_test(released_buffer_is_reused_for_its_class),
		cmocka_unit_test(limit_of_4_gib_does_not_wrap_around),
	};

	return cmocka_run_group_tests_name("engine buffers", tests, NULL, NULL);
}
