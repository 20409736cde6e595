/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Text keys: parsing of malformed text, and the limits of every key in the table. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/fault.h"

#include "pathd/iscsi-text.h"

#define K63 "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz01234567890"
#define V50 "vvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvv"
#define V250 V50 V50 V50 V50 V50
#define TEXT(string) string, sizeof(string)

/* A text, and the number of pairs that are read before its end or the first error. */
static const struct reader_row {
	const char *name;
	const char *text;
	size_t size; /* including the last NUL */
	int pairs;
	const char *reason; /* substring of the error; NULL: valid */
} reader_rows[] = {
	{ "empty text has no pairs", "", 0, 0, NULL },
	{ "one pair", TEXT("A=b"), 1, NULL },
	{ "two pairs", TEXT("A=b\0C=d"), 2, NULL },
	{ "an empty value is legal", TEXT("A="), 1, NULL },
	{ "a value may hold '='", TEXT("A=b=c="), 1, NULL },
	{ "padding between and after pairs is skipped", TEXT("\0A=b\0\0\0C=d\0\0\0"), 2, NULL },
	{ "text without a NUL is refused", "A=b\0C=d", 7, 1, "NUL" },
	{ "text without '=' is refused", TEXT("A=b\0Cd"), 1, "no '='" },
	{ "an empty key is refused", TEXT("=d"), 0, "0 bytes" },
	{ "a key of 63 bytes is accepted", TEXT(K63 "=v"), 1, NULL },
	{ "a key of 64 bytes is refused", TEXT(K63 "1=v"), 0, "64 bytes" },
	{ "a value of 256 bytes is accepted", TEXT("X-a=" V250 "vvvvvv"), 1, NULL },
	{ "a control character in a value is accepted", TEXT("TargetAlias=a\nb"), 1, NULL },
	{ "a space in a key is refused", TEXT("Target Alias=a"), 0, "illegal" },
	{ "a key above 0x7f is refused", TEXT("\xc3\xa9=a"), 0, "illegal" },
	{ "a value above 0x7f is accepted", TEXT("TargetAlias=\xc3\xa9"), 1, NULL },
};

static void check_reader(void **state)
{
	const struct reader_row *row = *state;
	struct iscsi_text_reader reader = { .bytes = row->text, .length = row->size };
	struct iscsi_text_pair pair;
	struct fault fault = { 0 };
	int pairs = 0;
	int result;

	while ((result = iscsi_text_next(&reader, &pair, &fault)) > 0)
		pairs++;
	assert_int_equal(pairs, row->pairs);
	assert_int_equal(result, row->reason ? -EPROTO : 0);
	if (row->reason)
		assert_non_null(strstr(fault.text, row->reason));
}

static void a_pair_is_split_at_the_first_equals(void **state)
{
	static const char text[] = "TargetAlias=a=b\0X-vendor=1";
	struct iscsi_text_reader reader = { .bytes = text, .length = sizeof(text) };
	struct iscsi_text_pair pair;

	(void)state;
	assert_int_equal(iscsi_text_next(&reader, &pair, NULL), 1);
	assert_int_equal(pair.key_length, strlen("TargetAlias"));
	assert_string_equal(pair.value, "a=b");
	assert_ptr_equal(pair.known, iscsi_key(ISCSI_KEY_TARGET_ALIAS));
	assert_int_equal(iscsi_text_next(&reader, &pair, NULL), 1);
	assert_null(pair.known);
	assert_int_equal(iscsi_text_next(&reader, &pair, NULL), 0);
}

#define INVALID 1 /* the text is not a valid value */

/* Value texts and their parsed values, for every numeric, boolean and list key. */
static const struct value_row {
	enum iscsi_key_id id;
	const char *text;
	int invalid;
	uint32_t value;
} value_rows[] = {
	{ ISCSI_KEY_MAX_CONNECTIONS, "0", INVALID, 0 },
	{ ISCSI_KEY_MAX_CONNECTIONS, "1", 0, 1 },
	{ ISCSI_KEY_MAX_CONNECTIONS, "65535", 0, 65535 },
	{ ISCSI_KEY_MAX_CONNECTIONS, "65536", INVALID, 0 },
	{ ISCSI_KEY_TARGET_PORTAL_GROUP_TAG, "0", 0, 0 },
	{ ISCSI_KEY_TARGET_PORTAL_GROUP_TAG, "65535", 0, 65535 },
	{ ISCSI_KEY_TARGET_PORTAL_GROUP_TAG, "65536", INVALID, 0 },
	{ ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH, "511", INVALID, 0 },
	{ ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH, "512", 0, 512 },
	{ ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH, "16777215", 0, 16777215 },
	{ ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH, "16777216", INVALID, 0 },
	{ ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH, "0x1000", 0, 4096 },
	{ ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH, "0X1aF0", 0, 0x1af0 },
	{ ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH, "0x", INVALID, 0 },
	{ ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH, "", INVALID, 0 },
	{ ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH, "-1", INVALID, 0 },
	{ ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH, "8k", INVALID, 0 },
	{ ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH, " 8192", INVALID, 0 },
	{ ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH, "4294967808", INVALID, 0 },
	{ ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH, "18446744073709552128", INVALID, 0 },
	{ ISCSI_KEY_MAX_BURST_LENGTH, "511", INVALID, 0 },
	{ ISCSI_KEY_MAX_BURST_LENGTH, "512", 0, 512 },
	{ ISCSI_KEY_MAX_BURST_LENGTH, "16777215", 0, 16777215 },
	{ ISCSI_KEY_MAX_BURST_LENGTH, "16777216", INVALID, 0 },
	{ ISCSI_KEY_FIRST_BURST_LENGTH, "511", INVALID, 0 },
	{ ISCSI_KEY_FIRST_BURST_LENGTH, "512", 0, 512 },
	{ ISCSI_KEY_FIRST_BURST_LENGTH, "16777215", 0, 16777215 },
	{ ISCSI_KEY_FIRST_BURST_LENGTH, "16777216", INVALID, 0 },
	{ ISCSI_KEY_DEFAULT_TIME2WAIT, "0", 0, 0 },
	{ ISCSI_KEY_DEFAULT_TIME2WAIT, "3600", 0, 3600 },
	{ ISCSI_KEY_DEFAULT_TIME2WAIT, "3601", INVALID, 0 },
	{ ISCSI_KEY_DEFAULT_TIME2RETAIN, "0", 0, 0 },
	{ ISCSI_KEY_DEFAULT_TIME2RETAIN, "3600", 0, 3600 },
	{ ISCSI_KEY_DEFAULT_TIME2RETAIN, "3601", INVALID, 0 },
	{ ISCSI_KEY_MAX_OUTSTANDING_R2T, "0", INVALID, 0 },
	{ ISCSI_KEY_MAX_OUTSTANDING_R2T, "1", 0, 1 },
	{ ISCSI_KEY_MAX_OUTSTANDING_R2T, "65535", 0, 65535 },
	{ ISCSI_KEY_MAX_OUTSTANDING_R2T, "65536", INVALID, 0 },
	{ ISCSI_KEY_ERROR_RECOVERY_LEVEL, "0", 0, 0 },
	{ ISCSI_KEY_ERROR_RECOVERY_LEVEL, "2", 0, 2 },
	{ ISCSI_KEY_ERROR_RECOVERY_LEVEL, "3", INVALID, 0 },
	{ ISCSI_KEY_PROTOCOL_LEVEL, "0", 0, 0 },
	{ ISCSI_KEY_PROTOCOL_LEVEL, "31", 0, 31 },
	{ ISCSI_KEY_PROTOCOL_LEVEL, "32", INVALID, 0 },
	{ ISCSI_KEY_INITIAL_R2T, "Yes", 0, 1 },
	{ ISCSI_KEY_INITIAL_R2T, "No", 0, 0 },
	{ ISCSI_KEY_INITIAL_R2T, "yes", INVALID, 0 },
	{ ISCSI_KEY_INITIAL_R2T, "1", INVALID, 0 },
	{ ISCSI_KEY_IMMEDIATE_DATA, "Yes", 0, 1 },
	{ ISCSI_KEY_IMMEDIATE_DATA, "No", 0, 0 },
	{ ISCSI_KEY_IMMEDIATE_DATA, "", INVALID, 0 },
	{ ISCSI_KEY_RDMA_EXTENSIONS, "Yes", 0, 1 },
	{ ISCSI_KEY_RDMA_EXTENSIONS, "1", INVALID, 0 },
	{ ISCSI_KEY_TARGET_RECV_DATA_SEGMENT_LENGTH, "511", INVALID, 0 },
	{ ISCSI_KEY_TARGET_RECV_DATA_SEGMENT_LENGTH, "512", 0, 512 },
	{ ISCSI_KEY_INITIATOR_RECV_DATA_SEGMENT_LENGTH, "511", INVALID, 0 },
	{ ISCSI_KEY_INITIATOR_RECV_DATA_SEGMENT_LENGTH, "512", 0, 512 },
	{ ISCSI_KEY_DATA_PDU_IN_ORDER, "Yes", 0, 1 },
	{ ISCSI_KEY_DATA_PDU_IN_ORDER, "NO", INVALID, 0 },
	{ ISCSI_KEY_DATA_SEQUENCE_IN_ORDER, "No", 0, 0 },
	{ ISCSI_KEY_DATA_SEQUENCE_IN_ORDER, "Maybe", INVALID, 0 },
	{ ISCSI_KEY_AUTH_METHOD, "None", 0, 0 },
	{ ISCSI_KEY_AUTH_METHOD, "CHAP", 0, 1 },
	{ ISCSI_KEY_AUTH_METHOD, "KRB5", INVALID, 0 },
	{ ISCSI_KEY_HEADER_DIGEST, "None", 0, 0 },
	{ ISCSI_KEY_HEADER_DIGEST, "CRC32C", 0, 1 },
	{ ISCSI_KEY_HEADER_DIGEST, "CRC32C,None", INVALID, 0 },
	{ ISCSI_KEY_HEADER_DIGEST, "crc32c", INVALID, 0 },
	{ ISCSI_KEY_DATA_DIGEST, "CRC32C", 0, 1 },
	{ ISCSI_KEY_DATA_DIGEST, "", INVALID, 0 },
	{ ISCSI_KEY_TASK_REPORTING, "RFC3720", 0, 0 },
	{ ISCSI_KEY_TASK_REPORTING, "ResponseFence", 0, 1 },
	{ ISCSI_KEY_TASK_REPORTING, "FastAbort", 0, 2 },
	{ ISCSI_KEY_TASK_REPORTING, "Fast", INVALID, 0 },
};

static void values_are_parsed_within_range(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(value_rows); i++) {
		const struct value_row *row = &value_rows[i];
		const struct iscsi_key *key = iscsi_key(row->id);
		struct fault fault = { 0 };
		uint32_t value = 4711;
		const int result = iscsi_key_read(key, row->text, &value, &fault);

		if (result != (row->invalid ? -EPROTO : 0) ||
		    value != (row->invalid ? 4711 : row->value))
			fail_msg("%s=%s: result %d value %u", key->name, row->text, result, value);
		if (row->invalid)
			assert_non_null(strstr(fault.text, key->name));
	}
}

static void every_negotiable_key_has_value_rows(void **state)
{
	(void)state;
	for (enum iscsi_key_id id = 0; id < ISCSI_KEY_COUNT; id++) {
		size_t rows = 0;

		for (size_t i = 0; i < ARRAY_SIZE(value_rows); i++)
			rows += value_rows[i].id == id;
		if (iscsi_key(id)->type != ISCSI_KEY_TEXT && rows < 2)
			fail_msg("%s has fewer than two test cases", iscsi_key(id)->name);
	}
}

/* RFC 7143, 13: each key's default, and which responses to an offer its result function allows. */
static const struct agreement_row {
	enum iscsi_key_id id;
	uint32_t fallback;
	uint32_t offer;
	uint32_t good;
	uint32_t bad; /* equal to good: every response is valid */
} agreement_rows[] = {
	{ ISCSI_KEY_MAX_CONNECTIONS, 1, 4, 4, 5 },
	{ ISCSI_KEY_INITIAL_R2T, 1, 1, 1, 0 },    /* OR: an offered Yes decides */
	{ ISCSI_KEY_IMMEDIATE_DATA, 1, 0, 0, 1 }, /* AND: an offered No decides */
	{ ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH, 8192, 8192, 65536, 65536 },
	{ ISCSI_KEY_MAX_BURST_LENGTH, 262144, 65536, 65536, 65537 },
	{ ISCSI_KEY_FIRST_BURST_LENGTH, 65536, 65536, 512, 65537 },
	{ ISCSI_KEY_DEFAULT_TIME2WAIT, 2, 5, 5, 4 },    /* maximum */
	{ ISCSI_KEY_DEFAULT_TIME2RETAIN, 20, 5, 5, 6 }, /* minimum */
	{ ISCSI_KEY_MAX_OUTSTANDING_R2T, 1, 8, 8, 9 },
	{ ISCSI_KEY_DATA_PDU_IN_ORDER, 1, 1, 1, 0 },
	{ ISCSI_KEY_DATA_SEQUENCE_IN_ORDER, 1, 1, 1, 0 },
	{ ISCSI_KEY_ERROR_RECOVERY_LEVEL, 0, 0, 0, 1 },
	{ ISCSI_KEY_PROTOCOL_LEVEL, 1, 1, 0, 2 },
	{ ISCSI_KEY_TARGET_PORTAL_GROUP_TAG, 0, 0, 7, 7 },
};

static void response_must_satisfy_result_function(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(agreement_rows); i++) {
		const struct agreement_row *row = &agreement_rows[i];
		const struct iscsi_key *key = iscsi_key(row->id);

		if (key->default_value != row->fallback)
			fail_msg("%s: fallback %u", key->name, key->default_value);
		if (!iscsi_key_response_is_valid(key, row->offer, row->good))
			fail_msg("%s: %u refused", key->name, row->good);
		if (row->bad != row->good && iscsi_key_response_is_valid(key, row->offer, row->bad))
			fail_msg("%s: %u accepted", key->name, row->bad);
	}
}

static void key_lookup_needs_exact_name(void **state)
{
	(void)state;
	for (enum iscsi_key_id id = 0; id < ISCSI_KEY_COUNT; id++) {
		const struct iscsi_key *key = iscsi_key(id);
		const size_t length = strlen(key->name);

		assert_int_equal(key->id, id);
		assert_in_range(length, 1, ISCSI_KEY_MAX);
		assert_ptr_equal(iscsi_key_find(key->name, length), key);
		assert_null(iscsi_key_find(key->name, length - 1));
	}
	assert_null(iscsi_key_find("targetname", strlen("targetname")));
}

static void first_supported_list_value_is_chosen(void **state)
{
	const struct iscsi_key *key = iscsi_key(ISCSI_KEY_TASK_REPORTING);
	uint32_t word = 9;

	(void)state;
	assert_int_equal(iscsi_key_choose(key, "FastAbort,RFC3720", 1 << 0 | 1 << 2, &word), 0);
	assert_int_equal(word, 2);
	assert_int_equal(iscsi_key_choose(key, "X-new,FastAbort,RFC3720", 1 << 0, &word), 0);
	assert_int_equal(word, 0);
	assert_int_equal(iscsi_key_choose(key, "X-new,FastAbort", 1 << 0, &word), -ENOENT);
	assert_int_equal(iscsi_key_choose(key, "", 1 << 0, &word), -ENOENT);
	assert_int_equal(iscsi_key_choose(key, ",,RFC3720,", 1 << 0, &word), 0);
}

static void reserved_response_values_are_recognized(void **state)
{
	(void)state;
	assert_int_equal(iscsi_key_response_kind("NotUnderstood"),
			 ISCSI_KEY_RESPONSE_NOT_UNDERSTOOD);
	assert_int_equal(iscsi_key_response_kind("Irrelevant"), ISCSI_KEY_RESPONSE_IRRELEVANT);
	assert_int_equal(iscsi_key_response_kind("Reject"), ISCSI_KEY_RESPONSE_REJECT);
	assert_int_equal(iscsi_key_response_kind("reject"), ISCSI_KEY_RESPONSE_VALUE);
	assert_int_equal(iscsi_key_response_kind("None"), ISCSI_KEY_RESPONSE_VALUE);
}

static void full_writer_returns_emsgsize(void **state)
{
	char bytes[16];
	struct iscsi_text_writer writer = { .bytes = bytes, .size = sizeof(bytes) };

	(void)state;
	assert_int_equal(iscsi_text_write(&writer, NULL, "A", "%s", "12345"), 0); /* 8 bytes */
	assert_int_equal(iscsi_text_write(&writer, NULL, "B", "%s", "123456"), -EMSGSIZE);
	assert_int_equal(writer.length, 8);
	assert_int_equal(iscsi_text_write(&writer, NULL, "B", "%s", "12345"), 0);
	assert_int_equal(writer.length, 16);
	assert_int_equal(iscsi_text_write(&writer, NULL, "C", "%s", ""), -EMSGSIZE);
	assert_memory_equal(bytes, "A=12345\0B=12345", 16);
}

static void values_are_formatted_by_key_type(void **state)
{
	char bytes[128];
	struct iscsi_text_writer writer = { .bytes = bytes, .size = sizeof(bytes) };

	(void)state;
	assert_int_equal(iscsi_key_write(&writer, iscsi_key(ISCSI_KEY_MAX_CONNECTIONS), 1, NULL),
			 0);
	assert_int_equal(iscsi_key_write(&writer, iscsi_key(ISCSI_KEY_INITIAL_R2T), 0, NULL), 0);
	assert_int_equal(iscsi_key_write(&writer, iscsi_key(ISCSI_KEY_DATA_DIGEST), 1, NULL), 0);
	assert_memory_equal(bytes, "MaxConnections=1\0InitialR2T=No\0DataDigest=CRC32C",
			    writer.length);
	assert_int_equal(writer.length,
			 sizeof("MaxConnections=1\0InitialR2T=No\0DataDigest=CRC32C"));
}

static void displayed_text_is_truncated_and_sanitized(void **state)
{
	char shown[ISCSI_TEXT_SHOWN_SIZE];

	(void)state;
	assert_string_equal(iscsi_text_sanitize("a b\x1b[1m\xff", 8, shown), "a b?[1m?");
	assert_int_equal(strlen(iscsi_text_sanitize(V250, 250, shown)), ISCSI_TEXT_SHOWN_SIZE - 1);
}

int main(void)
{
	static const struct CMUnitTest single[] = {
		cmocka_unit_test(a_pair_is_split_at_the_first_equals),
		cmocka_unit_test(values_are_parsed_within_range),
		cmocka_unit_test(every_negotiable_key_has_value_rows),
		cmocka_unit_test(response_must_satisfy_result_function),
		cmocka_unit_test(key_lookup_needs_exact_name),
		cmocka_unit_test(first_supported_list_value_is_chosen),
		cmocka_unit_test(reserved_response_values_are_recognized),
		cmocka_unit_test(full_writer_returns_emsgsize),
		cmocka_unit_test(values_are_formatted_by_key_type),
		cmocka_unit_test(displayed_text_is_truncated_and_sanitized),
	};
	struct CMUnitTest tests[ARRAY_SIZE(reader_rows) + ARRAY_SIZE(single)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(reader_rows); i++)
		tests[i] = (struct CMUnitTest){ .name = reader_rows[i].name,
						.test_func = check_reader,
						.initial_state = (void *)&reader_rows[i] };
	for (size_t i = 0; i < ARRAY_SIZE(single); i++)
		tests[ARRAY_SIZE(reader_rows) + i] = single[i];
	return cmocka_run_group_tests_name("iscsi text keys", tests, NULL, NULL);
}
