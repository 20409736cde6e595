/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests of the engine's NBD server with libnbd as the client. The environment variable
 * PATHD_NBD_SOCKET gives the path of the map's socket.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <libnbd.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"

#define KIB 1024u
#define MIB (1024u * KIB)
#define HANG_MS 20000 /* no progress for this long is treated as a hang */

static struct nbd_handle *connect_export(const char *export_name, bool structured)
{
	struct nbd_handle *nbd = nbd_create();

	nbd_set_export_name(nbd, export_name);
	nbd_set_request_structured_replies(nbd, structured);
	/* let libnbd send invalid requests, which the server must reject */
	nbd_set_strict_mode(nbd, 0);
	if (nbd_connect_unix(nbd, getenv("PATHD_NBD_SOCKET")) < 0) {
		nbd_close(nbd);
		return NULL;
	}
	return nbd;
}

static int set_up(void **state)
{
	*state = connect_export("", true);
	return *state ? 0 : -1;
}

static int tear_down(void **state)
{
	nbd_shutdown(*state, 0);
	nbd_close(*state);
	return 0;
}

static void fill(uint8_t *bytes, size_t length, unsigned int seed)
{
	for (size_t i = 0; i < length; i++)
		bytes[i] = (uint8_t)(seed + i * 7 + i / 509);
}

static void expect_data(struct nbd_handle *nbd, uint64_t offset, const uint8_t *expected,
			size_t length)
{
	uint8_t *bytes = malloc(length);

	assert_return_code(nbd_pread(nbd, bytes, length, offset, 0), nbd_get_errno());
	assert_memory_equal(bytes, expected, length);
	free(bytes);
}

static void expect_error(int result, int error)
{
	assert_int_equal(result, -1);
	assert_int_equal(nbd_get_errno(), error);
}

static void writes_of_all_sizes_are_read_back(void **state)
{
	static const struct {
		uint64_t offset;
		size_t length;
	} cases[] = { { 0, 512 },
		      { 512, 1024 },
		      { 4096, 4096 },
		      { MIB - 512, 64 * KIB },
		      { 8 * MIB, 64 * KIB + 512 },
		      { 16 * MIB, MIB },
		      { 20 * MIB, 3 * MIB + 512 },
		      { 32 * MIB, 32 * MIB } };
	struct nbd_handle *nbd = *state;

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		uint8_t *bytes = malloc(cases[i].length);

		fill(bytes, cases[i].length, (unsigned int)i);
		assert_return_code(nbd_pwrite(nbd, bytes, cases[i].length, cases[i].offset,
					      i & 1 ? LIBNBD_CMD_FLAG_FUA : 0),
				   nbd_get_errno());
		expect_data(nbd, cases[i].offset, bytes, cases[i].length);
		free(bytes);
	}
	assert_return_code(nbd_flush(nbd, 0), nbd_get_errno());
}

static void unaligned_or_out_of_range_requests_are_rejected(void **state)
{
	struct nbd_handle *nbd = *state;
	const uint64_t size = (uint64_t)nbd_get_size(nbd);
	uint8_t bytes[1024] = { 0 };

	expect_error(nbd_pread(nbd, bytes, 512, 1, 0), EINVAL);
	expect_error(nbd_pread(nbd, bytes, 100, 0, 0), EINVAL);
	expect_error(nbd_pwrite(nbd, bytes, 100, 0, 0), EINVAL);
	expect_error(nbd_pread(nbd, bytes, 1024, size - 512, 0), EINVAL);
	expect_error(nbd_pwrite(nbd, bytes, 1024, size - 512, 0), ENOSPC);
	/* The connection must still work after the errors. */
	assert_return_code(nbd_pread(nbd, bytes, 512, size - 512, 0), nbd_get_errno());
}

static void write_zeroes_clears_the_requested_range(void **state)
{
	struct nbd_handle *nbd = *state;
	uint8_t *bytes = malloc(4 * MIB);

	for (unsigned int flags = 0; flags <= 1; flags++) {
		fill(bytes, 4 * MIB, 3);
		nbd_pwrite(nbd, bytes, 4 * MIB, 64 * MIB, 0);
		assert_return_code(nbd_zero(nbd, 3 * MIB + 512, 64 * MIB + 512,
					    flags ? LIBNBD_CMD_FLAG_NO_HOLE : LIBNBD_CMD_FLAG_FUA),
				   nbd_get_errno());
		memset(bytes + 512, 0, 3 * MIB + 512);
		expect_data(nbd, 64 * MIB, bytes, 4 * MIB);
	}
	/* This range is larger than the maximum payload of a request. */
	assert_return_code(nbd_zero(nbd, 100 * MIB, 64 * MIB, 0), nbd_get_errno());
	memset(bytes, 0, 4 * MIB);
	expect_data(nbd, 160 * MIB, bytes, 4 * MIB);
	free(bytes);
}

static void fast_zero_succeeds_only_if_advertised(void **state)
{
	struct nbd_handle *nbd = *state;
	const int result = nbd_zero(nbd, MIB, 0, LIBNBD_CMD_FLAG_FAST_ZERO);

	if (nbd_can_fast_zero(nbd) == 1)
		assert_return_code(result, nbd_get_errno());
	else
		expect_error(result, EINVAL);
}

static void trim_succeeds_only_if_advertised(void **state)
{
	struct nbd_handle *nbd = *state;

	if (nbd_can_trim(nbd) == 1)
		assert_return_code(nbd_trim(nbd, 40 * MIB, MIB, LIBNBD_CMD_FLAG_FUA),
				   nbd_get_errno());
	else
		expect_error(nbd_trim(nbd, MIB, MIB, 0), EINVAL);
}

static void map_opens_by_default_name_alias_or_wwid(void **state)
{
	static const char *const names[] = { "", "rig", "second-name",
					     "naa.600000000000000000000001" };

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		struct nbd_handle *nbd = connect_export(names[i], i & 1);

		assert_non_null(nbd);
		assert_int_equal(nbd_can_multi_conn(nbd), 1);
		assert_int_equal(nbd_can_fua(nbd), 1);
		assert_int_equal(nbd_get_block_size(nbd, LIBNBD_SIZE_MAXIMUM), 32 * MIB);
		nbd_close(nbd);
	}
	assert_null(connect_export("another", true));
}

static void write_is_visible_on_another_connection(void **state)
{
	struct nbd_handle *other = connect_export("rig", false);
	uint8_t bytes[4096];

	fill(bytes, sizeof(bytes), 77);
	assert_return_code(nbd_pwrite(*state, bytes, sizeof(bytes), 5 * MIB, 0), 0);
	expect_data(other, 5 * MIB, bytes, sizeof(bytes));
	nbd_close(other);
}

/**
 * run_many - submit @count concurrent reads, more than the server accepts at a time, and wait for
 * all of them.
 */
static void run_many(struct nbd_handle *nbd, unsigned int count, size_t length)
{
	uint8_t *bytes = malloc(length);
	unsigned int done = 0;
	int64_t *cookies = calloc(count, sizeof(*cookies));

	for (unsigned int i = 0; i < count; i++) {
		cookies[i] = nbd_aio_pread(nbd, bytes, length, (uint64_t)(i % 4) * length,
					   NBD_NULL_COMPLETION, 0);
		assert_true(cookies[i] > 0);
	}
	while (done < count) {
		int64_t cookie = nbd_aio_peek_command_completed(nbd);

		if (cookie <= 0) {
			const int polled = nbd_poll(nbd, HANG_MS);

			if (polled < 0)
				fail_msg("%s", nbd_get_error());
			assert_int_not_equal(polled, 0); /* 0 means that the server hangs */
			continue;
		}
		assert_int_equal(nbd_aio_command_completed(nbd, (uint64_t)cookie), 1);
		done++;
	}
	free(cookies);
	free(bytes);
}

static void reads_beyond_the_request_limit_all_complete(void **state)
{
	run_many(*state, 5000, 4096);
}

static void reads_beyond_the_memory_limit_all_complete(void **state)
{
	run_many(*state, 12, 32 * MIB);
}

/** Clients that disconnect with requests in flight must not affect the remaining client. */
static void server_survives_disconnect_with_io_in_flight(void **state)
{
	static uint8_t bytes[MIB];

	for (int round = 0; round < 20; round++) {
		struct nbd_handle *nbd = connect_export("", true);

		for (unsigned int i = 0; i < 64; i++)
			nbd_aio_pwrite(nbd, bytes, sizeof(bytes), (200 + i % 8) * (uint64_t)MIB,
				       NBD_NULL_COMPLETION, 0);
		for (int i = 0; i < round; i++)
			nbd_poll(nbd, 1);
		nbd_close(nbd);
	}
	assert_return_code(nbd_pread(*state, bytes, 512, 0, 0), nbd_get_errno());
}

static void read_only_export_rejects_writes(void **state)
{
	struct nbd_handle *nbd = *state;
	uint8_t bytes[512] = { 0 };

	if (nbd_is_read_only(nbd) != 1)
		skip();
	expect_error(nbd_pwrite(nbd, bytes, 512, 0, 0), EPERM);
	/* A read-only export does not advertise NBD_CMD_WRITE_ZEROES. */
	expect_error(nbd_zero(nbd, 512, 0, 0), EINVAL);
	assert_return_code(nbd_pread(nbd, bytes, 512, 0, 0), nbd_get_errno());
}

int main(int argc, char **argv)
{
	const struct CMUnitTest writable[] = {
		cmocka_unit_test(writes_of_all_sizes_are_read_back),
		cmocka_unit_test(unaligned_or_out_of_range_requests_are_rejected),
		cmocka_unit_test(write_zeroes_clears_the_requested_range),
		cmocka_unit_test(fast_zero_succeeds_only_if_advertised),
		cmocka_unit_test(trim_succeeds_only_if_advertised),
		cmocka_unit_test(map_opens_by_default_name_alias_or_wwid),
		cmocka_unit_test(write_is_visible_on_another_connection),
		cmocka_unit_test(reads_beyond_the_request_limit_all_complete),
		cmocka_unit_test(reads_beyond_the_memory_limit_all_complete),
		cmocka_unit_test(server_survives_disconnect_with_io_in_flight),
	};
	const struct CMUnitTest read_only[] = {
		cmocka_unit_test(read_only_export_rejects_writes),
	};

	if (argc > 1 && strcmp(argv[1], "--read-only") == 0)
		return cmocka_run_group_tests_name("nbd, read only", read_only, set_up, tear_down);
	return cmocka_run_group_tests_name("nbd", writable, set_up, tear_down);
}
