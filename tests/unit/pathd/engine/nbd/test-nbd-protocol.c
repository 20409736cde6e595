/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <string.h>

#include "base/array.h"
#include "base/bytes.h"
#include "engine/nbd/protocol.h"

#define REPLY_MAGIC 0x0003e889045565a9u
#define ACK 1u
#define SERVER 2u
#define INFO 3u
#define META_CONTEXT 4u
#define UNSUPPORTED 0x80000001u
#define POLICY 0x80000002u
#define INVALID 0x80000003u
#define UNKNOWN 0x80000006u
#define TOO_BIG 0x80000009u

static const struct nbd_export volume = {
	.names = { "vol0", "alias", "naa.6001" },
	.name_count = 3,
	.size_bytes = 1 << 20,
	.flags = NBD_FLAG_HAS_FLAGS | NBD_FLAG_SEND_FLUSH | NBD_FLAG_SEND_FUA | NBD_FLAG_SEND_TRIM |
		 NBD_FLAG_SEND_WRITE_ZEROES | NBD_FLAG_CAN_MULTI_CONN | NBD_FLAG_SEND_FAST_ZERO,
	.block_min = 512,
	.block_preferred = 4096,
	.block_max = NBD_PAYLOAD_MAX,
};

/* ---- the handshake ---- */

struct conversation {
	struct nbd_handshake handshake;
	uint8_t in[16384];
	size_t in_bytes;
	uint8_t out[NBD_OUTPUT_MAX];
	size_t out_bytes;
	enum nbd_step step;
};

static void add_option(struct conversation *conv, uint32_t option, const void *data, size_t length)
{
	uint8_t *at = conv->in + conv->in_bytes;

	put_be64(at, 0x49484156454f5054u);
	put_be32(at + 8, option);
	put_be32(at + 12, (uint32_t)length);
	if (length)
		memcpy(at + 16, data, length);
	conv->in_bytes += 16 + length;
}

/** Passes one message to the handshake and removes the consumed bytes from the input. */
static void feed(struct conversation *conv)
{
	size_t consumed;

	conv->step = nbd_handshake_feed(&conv->handshake, &volume, conv->in, conv->in_bytes,
					&consumed, conv->out, &conv->out_bytes);
	assert_true(consumed <= conv->in_bytes);
	memmove(conv->in, conv->in + consumed, conv->in_bytes - consumed);
	conv->in_bytes -= consumed;
}

static void greet(struct conversation *conv, uint32_t flags)
{
	memset(conv, 0, sizeof(*conv));
	put_be32(conv->in, flags);
	conv->in_bytes = 4;
	feed(conv);
}

/** Returns the type of reply number @index in conv->out, or 0 if there is no such reply. */
static uint32_t reply_type(const struct conversation *conv, unsigned int index)
{
	size_t at = 0;

	while (at < conv->out_bytes) {
		assert_int_equal(get_be64(conv->out + at), REPLY_MAGIC);
		if (index-- == 0)
			return get_be32(conv->out + at + 12);
		at += 20 + get_be32(conv->out + at + 16);
	}
	return 0;
}

static size_t go_data(uint8_t *data, const char *name, uint16_t info)
{
	const size_t length = strlen(name);

	put_be32(data, (uint32_t)length);
	memcpy(data + 4, name, length);
	put_be16(data + 4 + length, info ? 1 : 0);
	put_be16(data + 6 + length, info);
	return 6 + length + (info ? 2 : 0);
}

static void hello_is_fixed_newstyle(void **state)
{
	uint8_t hello[NBD_HELLO_BYTES];

	nbd_hello_encode(hello);
	assert_memory_equal(hello, "NBDMAGICIHAVEOPT\0\3", NBD_HELLO_BYTES);
}

static void unknown_client_flags_abort_handshake(void **state)
{
	struct conversation conv;

	greet(&conv, 3);
	assert_int_equal(conv.step, NBD_STEP_NEXT);
	greet(&conv, 4);
	assert_int_equal(conv.step, NBD_STEP_END);
}

static void go_accepts_every_export_name(void **state)
{
	static const struct {
		const char *name;
		uint32_t reply;
	} rows[] = { { "vol0", INFO }, { "alias", INFO },  { "naa.6001", INFO },
		     { "", INFO },     { "vol", UNKNOWN }, { "vol00", UNKNOWN } };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct conversation conv;
		uint8_t data[64];

		greet(&conv, 1);
		add_option(&conv, 7, data, go_data(data, rows[i].name, 0));
		feed(&conv);
		assert_int_equal(reply_type(&conv, 0), rows[i].reply);
		assert_int_equal(conv.step,
				 rows[i].reply == INFO ? NBD_STEP_TRANSMIT : NBD_STEP_NEXT);
	}
}

static void go_returns_size_flags_and_block_sizes(void **state)
{
	struct conversation conv;
	uint8_t data[64];

	greet(&conv, 3);
	add_option(&conv, 7, data, go_data(data, "vol0", 1));
	feed(&conv);
	assert_int_equal(get_be16(conv.out + 20), 0); /* export */
	assert_int_equal(get_be64(conv.out + 22), volume.size_bytes);
	assert_int_equal(get_be16(conv.out + 30), volume.flags);
	assert_int_equal(get_be16(conv.out + 32 + 20), 1); /* name, as requested */
	assert_memory_equal(conv.out + 32 + 22, "vol0", 4);
	assert_int_equal(get_be16(conv.out + 58 + 20), 3); /* block sizes, not requested */
	assert_int_equal(get_be32(conv.out + 58 + 22), 512);
	assert_int_equal(get_be32(conv.out + 58 + 26), 4096);
	assert_int_equal(get_be32(conv.out + 58 + 30), NBD_PAYLOAD_MAX);
	assert_int_equal(reply_type(&conv, 3), ACK);
}

static void structured_replies_enable_df_flag(void **state)
{
	struct conversation conv;
	uint8_t data[64];

	greet(&conv, 3);
	add_option(&conv, 8, NULL, 0);
	feed(&conv);
	assert_int_equal(reply_type(&conv, 0), ACK);
	assert_true(conv.handshake.structured);
	add_option(&conv, 7, data, go_data(data, "", 0));
	feed(&conv);
	assert_int_equal(get_be16(conv.out + 30), volume.flags | NBD_FLAG_SEND_DF);
}

static void rejected_client_gets_policy_error_with_reason(void **state)
{
	static const char why[] = "there is no place";
	struct conversation conv;

	greet(&conv, 3);
	conv.handshake.reject_reason = why;
	add_option(&conv, 7, "\0\0\0\0\0\0", 6); /* GO */
	feed(&conv);
	assert_int_equal(conv.step, NBD_STEP_NEXT);
	assert_int_equal(reply_type(&conv, 0), POLICY);
	assert_int_equal(conv.out_bytes, 20 + strlen(why));
	assert_memory_equal(conv.out + 20, why, strlen(why));
	add_option(&conv, 1, NULL, 0); /* EXPORT_NAME has no error reply */
	feed(&conv);
	assert_int_equal(conv.step, NBD_STEP_END);
	assert_int_equal(conv.out_bytes, 0);
}

#define LIST 9
#define SET 10
#define DATA(text) text, sizeof(text) - 1
#define ALLOCATION "\0\0\0\17base:allocation"

static void meta_context_selects_only_base_allocation(void **state)
{
	static const struct {
		uint32_t option;
		const char *data;
		size_t length;
		uint32_t reply;
	} rows[] = {
		{ SET, DATA("\0\0\0\4vol0\0\0\0\1" ALLOCATION), META_CONTEXT },
		{ SET, DATA("\0\0\0\0\0\0\0\2" ALLOCATION "\0\0\0\3x:y"), META_CONTEXT },
		{ SET, DATA("\0\0\0\0\0\0\0\0"), ACK },
		{ SET, DATA("\0\0\0\0\0\0\0\1\0\0\0\5base:"), ACK },
		{ SET, DATA("\0\0\0\1x\0\0\0\1" ALLOCATION), UNKNOWN },
		{ SET, DATA("\0\0\0\0\0\0\0\2" ALLOCATION), INVALID },
		{ SET, DATA("\0\0\0\0\0\0\0\1" ALLOCATION "x"), INVALID },
		{ SET, DATA("\377\377\377\377\0\0\0\0"), INVALID },
		{ SET, DATA("\0\0\0\0"), INVALID },
		{ LIST, DATA("\0\0\0\0\0\0\0\0"), META_CONTEXT },
		{ LIST, DATA("\0\0\0\0\0\0\0\1\0\0\0\5base:"), META_CONTEXT },
		{ LIST, DATA("\0\0\0\0\0\0\0\1\0\0\0\3x:y"), ACK },
	};

	for (size_t i = 0; i < 2 * ARRAY_SIZE(rows); i++) {
		const bool before = i % 2, matches = rows[i / 2].reply == META_CONTEXT;
		struct conversation conv;

		greet(&conv, 3);
		conv.handshake.structured = true;
		conv.handshake.allocation = before;
		add_option(&conv, rows[i / 2].option, rows[i / 2].data, rows[i / 2].length);
		feed(&conv);
		assert_int_equal(reply_type(&conv, 0), rows[i / 2].reply);
		assert_int_equal(reply_type(&conv, 1), matches ? ACK : 0);
		assert_int_equal(conv.handshake.allocation,
				 rows[i / 2].option == SET ? matches : before);
	}
}

static void meta_context_requires_structured_replies(void **state)
{
	struct conversation conv;

	greet(&conv, 3);
	add_option(&conv, SET, DATA("\0\0\0\0\0\0\0\1" ALLOCATION));
	feed(&conv);
	assert_int_equal(reply_type(&conv, 0), INVALID);
	assert_false(conv.handshake.allocation);
}

static void malformed_go_is_invalid(void **state)
{
	static const struct {
		uint8_t data[16];
		size_t length;
	} rows[] = {
		{ { 0 }, 0 },
		{ { 0 }, 5 },
		{ { 0, 0, 0, 1, 'v' }, 6 }, /* the count is truncated */
		{ { 0xff, 0xff, 0xff, 0xff }, 6 },
		{ { 0, 0, 0, 0, 0, 1 }, 6 },       /* count is 1, but no code follows */
		{ { 0, 0, 0, 0, 0, 0, 0, 0 }, 8 }, /* one code too many */
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct conversation conv;

		greet(&conv, 1);
		add_option(&conv, 7, rows[i].data, rows[i].length);
		feed(&conv);
		assert_int_equal(reply_type(&conv, 0), INVALID);
		assert_int_equal(conv.step, NBD_STEP_NEXT);
	}
}

static void list_returns_export_name(void **state)
{
	struct conversation conv;

	greet(&conv, 3);
	add_option(&conv, 3, NULL, 0);
	feed(&conv);
	assert_int_equal(reply_type(&conv, 0), SERVER);
	assert_memory_equal(conv.out + 24, "vol0", 4);
	assert_int_equal(reply_type(&conv, 1), ACK);
	add_option(&conv, 3, "x", 1);
	feed(&conv);
	assert_int_equal(reply_type(&conv, 0), INVALID);
}

static void export_name_succeeds_or_disconnects(void **state)
{
	struct conversation conv;

	greet(&conv, 1);
	add_option(&conv, 1, "alias", 5);
	feed(&conv);
	assert_int_equal(conv.step, NBD_STEP_TRANSMIT);
	assert_int_equal(conv.out_bytes, 10 + 124);
	greet(&conv, 3);
	add_option(&conv, 1, "", 0);
	feed(&conv);
	assert_int_equal(conv.out_bytes, 10);
	greet(&conv, 3);
	add_option(&conv, 1, "other", 5);
	feed(&conv);
	assert_int_equal(conv.step, NBD_STEP_END);
	assert_int_equal(conv.out_bytes, 0);
}

static void abort_disconnects_but_unsupported_option_does_not(void **state)
{
	struct conversation conv;

	greet(&conv, 3);
	add_option(&conv, 5, NULL, 0); /* STARTTLS */
	feed(&conv);
	assert_int_equal(reply_type(&conv, 0), UNSUPPORTED);
	assert_int_equal(conv.step, NBD_STEP_NEXT);
	add_option(&conv, 2, NULL, 0);
	feed(&conv);
	assert_int_equal(reply_type(&conv, 0), ACK);
	assert_int_equal(conv.step, NBD_STEP_END);
}

static void oversized_option_is_skipped_or_disconnects(void **state)
{
	struct conversation conv;
	uint8_t data[64];

	greet(&conv, 3);
	add_option(&conv, 99, NULL, 0);
	put_be32(conv.in + 12, NBD_OPTION_DATA_MAX + 1);
	feed(&conv);
	assert_int_equal(reply_type(&conv, 0), TOO_BIG);
	conv.in_bytes = NBD_OPTION_DATA_MAX + 1;
	feed(&conv);
	assert_int_equal(conv.in_bytes, 0);
	add_option(&conv, 7, data, go_data(data, "", 0));
	feed(&conv);
	assert_int_equal(conv.step, NBD_STEP_TRANSMIT);

	greet(&conv, 3);
	add_option(&conv, 99, NULL, 0);
	put_be32(conv.in + 12, NBD_OPTION_SKIP_MAX + 1);
	feed(&conv);
	assert_int_equal(conv.step, NBD_STEP_END);
}

static void too_many_options_disconnect(void **state)
{
	struct conversation conv;

	greet(&conv, 3);
	for (unsigned int i = 0; i < NBD_OPTIONS_MAX; i++) {
		add_option(&conv, 3, NULL, 0);
		feed(&conv);
		assert_int_equal(conv.step, NBD_STEP_NEXT);
	}
	add_option(&conv, 3, NULL, 0);
	feed(&conv);
	assert_int_equal(conv.step, NBD_STEP_END);
}

/* ---- requests ---- */

struct row {
	const char *name;
	struct nbd_request request;
	uint16_t without; /* export flags to clear for this case */
	uint16_t with;
	bool structured;
	bool allocation;
	enum nbd_error error;
};

#define MIB (1u << 20)
static const struct row rows[] = {
	{ "a read", { 0, NBD_COMMAND_READ, 1, 512, 1024 }, .error = NBD_OK },
	{ "the last block", { 0, NBD_COMMAND_READ, 1, MIB - 512, 512 }, .error = NBD_OK },
	{ "a read beyond the end",
	  { 0, NBD_COMMAND_READ, 1, MIB - 512, 1024 },
	  .error = NBD_EINVAL },
	{ "a write beyond the end", { 0, NBD_COMMAND_WRITE, 1, MIB, 512 }, .error = NBD_ENOSPC },
	{ "an offset that wraps",
	  { 0, NBD_COMMAND_WRITE, 1, UINT64_MAX - 511, 512 },
	  .error = NBD_ENOSPC },
	{ "an unaligned offset", { 0, NBD_COMMAND_READ, 1, 1, 512 }, .error = NBD_EINVAL },
	{ "an unaligned length", { 0, NBD_COMMAND_WRITE, 1, 0, 100 }, .error = NBD_EINVAL },
	{ "zero length", { 0, NBD_COMMAND_READ, 1, 0, 0 }, .error = NBD_EINVAL },
	{ "a length above the maximum payload",
	  { 0, NBD_COMMAND_READ, 1, 0, NBD_PAYLOAD_MAX + 512 },
	  .error = NBD_EINVAL },
	{ "FUA", { NBD_COMMAND_FUA, NBD_COMMAND_WRITE, 1, 0, 512 }, .error = NBD_OK },
	{ "FUA that was not offered",
	  { NBD_COMMAND_FUA, NBD_COMMAND_WRITE, 1, 0, 512 },
	  .without = NBD_FLAG_SEND_FUA,
	  .error = NBD_EINVAL },
	{ "DF without structured replies",
	  { NBD_COMMAND_DF, NBD_COMMAND_READ, 1, 0, 512 },
	  .error = NBD_EINVAL },
	{ "DF with structured replies",
	  { NBD_COMMAND_DF, NBD_COMMAND_READ, 1, 0, 512 },
	  .structured = true,
	  .error = NBD_OK },
	{ "a write to a read-only volume",
	  { 0, NBD_COMMAND_WRITE, 1, 0, 512 },
	  .with = NBD_FLAG_READ_ONLY,
	  .error = NBD_EPERM },
	{ "WRITE_ZEROES to a read-only volume",
	  { 0, NBD_COMMAND_WRITE_ZEROES, 1, 0, 512 },
	  .with = NBD_FLAG_READ_ONLY,
	  .error = NBD_EPERM },
	{ "a read of a read-only volume",
	  { 0, NBD_COMMAND_READ, 1, 0, 512 },
	  .with = NBD_FLAG_READ_ONLY,
	  .error = NBD_OK },
	{ "WRITE_ZEROES is not limited by the payload size",
	  { 0, NBD_COMMAND_WRITE_ZEROES, 1, 0, MIB },
	  .error = NBD_OK },
	{ "WRITE_ZEROES with FAST_ZERO",
	  { NBD_COMMAND_FAST_ZERO, NBD_COMMAND_WRITE_ZEROES, 1, 0, 512 },
	  .error = NBD_OK },
	{ "FAST_ZERO that was not offered",
	  { NBD_COMMAND_FAST_ZERO, NBD_COMMAND_WRITE_ZEROES, 1, 0, 512 },
	  .without = NBD_FLAG_SEND_FAST_ZERO,
	  .error = NBD_EINVAL },
	{ "WRITE_ZEROES with NO_HOLE",
	  { NBD_COMMAND_NO_HOLE, NBD_COMMAND_WRITE_ZEROES, 1, 0, 512 },
	  .error = NBD_OK },
	{ "a write with NO_HOLE",
	  { NBD_COMMAND_NO_HOLE, NBD_COMMAND_WRITE, 1, 0, 512 },
	  .error = NBD_EINVAL },
	{ "trim", { 0, NBD_COMMAND_TRIM, 1, 0, MIB }, .error = NBD_OK },
	{ "trim that was not offered",
	  { 0, NBD_COMMAND_TRIM, 1, 0, 512 },
	  .without = NBD_FLAG_SEND_TRIM,
	  .error = NBD_EINVAL },
	{ "flush", { 0, NBD_COMMAND_FLUSH, 1, 0, 0 }, .error = NBD_OK },
	{ "block status, not offered",
	  { 0, NBD_COMMAND_BLOCK_STATUS, 1, 0, 512 },
	  .error = NBD_EINVAL },
	{ "block status of one extent",
	  { NBD_COMMAND_REQ_ONE, NBD_COMMAND_BLOCK_STATUS, 1, 0, MIB },
	  .allocation = true,
	  .error = NBD_OK },
	{ "block status of a read-only volume",
	  { 0, NBD_COMMAND_BLOCK_STATUS, 1, 0, 512 },
	  .with = NBD_FLAG_READ_ONLY,
	  .allocation = true,
	  .error = NBD_OK },
	{ "block status beyond the end",
	  { 0, NBD_COMMAND_BLOCK_STATUS, 1, 512, MIB },
	  .allocation = true,
	  .error = NBD_EINVAL },
	{ "a read with REQ_ONE",
	  { NBD_COMMAND_REQ_ONE, NBD_COMMAND_READ, 1, 0, 512 },
	  .allocation = true,
	  .error = NBD_EINVAL },
	{ "an unknown command", { 0, 77, 1, 0, 512 }, .error = NBD_EINVAL },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	const struct nbd_handshake handshake = { .structured = row->structured,
						 .allocation = row->allocation };
	struct nbd_export export = volume;

	export.flags = (uint16_t)((export.flags & ~row->without) | row->with);
	assert_int_equal(nbd_request_check(&row->request, &export, &handshake), row->error);
}

static void requests_are_decoded(void **state)
{
	static const uint8_t wire[NBD_REQUEST_BYTES] = {
		0x25, 0x60, 0x95, 0x13, 0, 1, 0, 1, 1, 2, 3, 4, 5,  6,
		7,    8,    0,    0,    0, 1, 0, 0, 2, 0, 0, 0, 16, 0,
	};
	uint8_t wrong[NBD_REQUEST_BYTES];
	struct nbd_request request;

	assert_int_equal(nbd_request_decode(wire, &request), 0);
	assert_int_equal(request.flags, NBD_COMMAND_FUA);
	assert_int_equal(request.command, NBD_COMMAND_WRITE);
	assert_int_equal(request.cookie, 0x0102030405060708u);
	assert_int_equal(request.offset, 0x100000200u);
	assert_int_equal(request.length, 4096);
	memcpy(wrong, wire, sizeof(wire));
	wrong[3] ^= 1;
	assert_int_equal(nbd_request_decode(wrong, &request), -EPROTO);
}

static void replies_are_encoded(void **state)
{
	uint8_t out[NBD_REPLY_HEADER_MAX];

	assert_int_equal(nbd_simple_reply_encode(out, 7, NBD_EPERM), 16);
	assert_memory_equal(out, "\x67\x44\x66\x98\0\0\0\1\0\0\0\0\0\0\0\7", 16);
	assert_int_equal(nbd_read_chunk_encode(out, 7, 0x200, 4096), 28);
	assert_memory_equal(out, "\x66\x8e\x33\xef\0\1\0\1\0\0\0\0\0\0\0\7\0\0\x10\x08", 20);
	assert_memory_equal(out + 20, "\0\0\0\0\0\0\2\0", 8);
	assert_int_equal(nbd_error_chunk_encode(out, 7, NBD_EIO), 26);
	assert_memory_equal(out, "\x66\x8e\x33\xef\0\1\x80\1\0\0\0\0\0\0\0\7\0\0\0\6", 20);
	assert_memory_equal(out + 20, "\0\0\0\5\0\0", 6);
}

static void errno_maps_to_nbd_error(void **state)
{
	assert_int_equal(nbd_error_from_errno(0), NBD_OK);
	assert_int_equal(nbd_error_from_errno(EBADE), NBD_EPERM); /* reservation conflict */
	assert_int_equal(nbd_error_from_errno(EROFS), NBD_EPERM);
	assert_int_equal(nbd_error_from_errno(ENOSPC), NBD_ENOSPC);
	assert_int_equal(nbd_error_from_errno(ESHUTDOWN), NBD_ESHUTDOWN);
	assert_int_equal(nbd_error_from_errno(ENODATA), NBD_EIO); /* medium error */
	assert_int_equal(nbd_error_from_errno(EREMOTEIO), NBD_EIO);
}

int main(void)
{
	const struct CMUnitTest fixed[] = {
		cmocka_unit_test(rejected_client_gets_policy_error_with_reason),
		cmocka_unit_test(hello_is_fixed_newstyle),
		cmocka_unit_test(unknown_client_flags_abort_handshake),
		cmocka_unit_test(go_accepts_every_export_name),
		cmocka_unit_test(go_returns_size_flags_and_block_sizes),
		cmocka_unit_test(structured_replies_enable_df_flag),
		cmocka_unit_test(meta_context_selects_only_base_allocation),
		cmocka_unit_test(meta_context_requires_structured_replies),
		cmocka_unit_test(malformed_go_is_invalid),
		cmocka_unit_test(list_returns_export_name),
		cmocka_unit_test(export_name_succeeds_or_disconnects),
		cmocka_unit_test(abort_disconnects_but_unsupported_option_does_not),
		cmocka_unit_test(oversized_option_is_skipped_or_disconnects),
		cmocka_unit_test(too_many_options_disconnect),
		cmocka_unit_test(requests_are_decoded),
		cmocka_unit_test(replies_are_encoded),
		cmocka_unit_test(errno_maps_to_nbd_error),
	};
	struct CMUnitTest tests[ARRAY_SIZE(fixed) + ARRAY_SIZE(rows)] = { 0 };

	memcpy(tests, fixed, sizeof(fixed));
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[ARRAY_SIZE(fixed) + i].name = rows[i].name;
		tests[ARRAY_SIZE(fixed) + i].test_func = check_row;
		tests[ARRAY_SIZE(fixed) + i].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("nbd protocol", tests, NULL, NULL);
}
