/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reservation keys: layout, owner detection and parsing. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/fault.h"

#include "pathd/reservation-key.h"

#define OWN 0xaabbccccbbaa0001

/* Other software already writes keys with this layout, so the byte order must not change. */
static void key_is_cluster_id_then_node_id_big_endian(void **state)
{
	static const uint8_t golden[8] = { 0xaa, 0xbb, 0xcc, 0xcc, 0xbb, 0xaa, 0x00, 0x01 };
	uint64_t cluster_id = 0;
	uint16_t node_id = 0;
	uint8_t bytes[8];

	assert_int_equal(reservation_cluster_parse("aabbccccbbaa", &cluster_id, NULL), 0);
	assert_int_equal(reservation_node_parse("1", &node_id, NULL), 0);
	put_be64(bytes, reservation_key(cluster_id, node_id));
	assert_memory_equal(bytes, golden, sizeof(golden));
	assert_int_equal(reservation_key_cluster(OWN), 0xaabbccccbbaa);
	assert_int_equal(reservation_key_node(OWN), 1);
}

static void key_owner_is_classified_and_described(void **state)
{
	static const struct {
		uint64_t key;
		enum reservation_key_owner owner;
		const char *text;
	} rows[] = {
		{ OWN, RESERVATION_KEY_OWN, "this node" },
		{ 0xaabbccccbbaa0002, RESERVATION_KEY_PEER, "node 2" },
		{ 0xaabbccccbbaaffff, RESERVATION_KEY_PEER, "node 65535" },
		{ 0xaabbccccbbaa0000, RESERVATION_KEY_UNKNOWN, "an unregistered node" },
		{ 0xaabbccccbbab0001, RESERVATION_KEY_FOREIGN, "another cluster" },
		{ 0x1122334455660001, RESERVATION_KEY_FOREIGN, "another cluster" },
		{ 0x000000008bd10001, RESERVATION_KEY_UNKNOWN, "fence_scsi" },
		{ 0x000000018bd10001, RESERVATION_KEY_FOREIGN, "another cluster" },
		{ 0x1000000000000001, RESERVATION_KEY_UNKNOWN, "LVM" },
		{ 0x1000000000030002, RESERVATION_KEY_UNKNOWN, "LVM" },
		{ 0x5646000012340001, RESERVATION_KEY_UNKNOWN, "Veritas" },
		{ 0x4256435300000000, RESERVATION_KEY_UNKNOWN, "Veritas" },
		{ 0x4150475200000001, RESERVATION_KEY_UNKNOWN, "Veritas" },
		{ 0, RESERVATION_KEY_UNKNOWN, "other software" },
	};
	char text[32];

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		assert_int_equal(reservation_key_owner(rows[i].key, OWN), rows[i].owner);
		reservation_key_describe(rows[i].key, OWN, text, sizeof(text));
		assert_string_equal(text, rows[i].text);
	}
	/* A cluster ID may resemble the keys of other software. */
	assert_int_equal(reservation_key_owner(0x5646000012340002, 0x5646000012340001),
			 RESERVATION_KEY_PEER);
	assert_null(reservation_key_software(OWN));
	/* A node without a key cannot classify other keys. */
	assert_int_equal(reservation_key_owner(0x0000000000000002, 0), RESERVATION_KEY_UNKNOWN);
	reservation_key_describe(OWN, 0, text, sizeof(text));
	assert_string_equal(text, "unknown");
}

/* Scripts compare keys as text, so leading zeros must be printed. */
static void scenario_55_key_text_keeps_leading_zeros(void **state)
{
	char text[RESERVATION_KEY_TEXT_SIZE];

	reservation_key_format(OWN, text);
	assert_string_equal(text, "aabbccccbbaa0001");
	reservation_key_format(0x00aabbccddee0010, text);
	assert_string_equal(text, "00aabbccddee0010");
}

struct row {
	const char *text;
	uint64_t value; /* 0: rejected */
};

static const struct row keys[] = {
	{ "aabbccccbbaa0001", OWN },
	{ "0xAABBCCCCBBAA0001", OWN },
	{ "0X00aabbccddee0010", 0x00aabbccddee0010 },
	{ "1", 1 },
	{ "ffffffffffffffff", UINT64_MAX },
	{ "00000000000000001", 0 },
	{ "0", 0 },
	{ "0x", 0 },
	{ "", 0 },
	{ "aabbccccbbaa000g", 0 },
	{ " 1", 0 },
	{ "1 ", 0 },
	{ "-1", 0 },
	{ "0x0x1", 0 },
};

static const struct row clusters[] = {
	{ "aabbccccbbaa", 0xaabbccccbbaa },
	{ "0xAABBCCCCBBAA", 0xaabbccccbbaa },
	{ "aa:bb:cc:cc:bb:aa", 0xaabbccccbbaa },
	{ "aa-bb-cc-cc-bb-aa", 0xaabbccccbbaa },
	{ "000000000001", 1 },
	{ "000000000000", 0 },
	{ "aabbccccbba", 0 },
	{ "aabbccccbbaa0", 0 },
	{ "aabbccccbbaa00", 0 },
	{ "aa:bb:cc:cc:bb:aa:", 0 },
	{ ":aa:bb:cc:cc:bb:aa", 0 },
	{ "a:ab:bc:cc:cb:ba:a", 0 },
	{ "aa::bb:cc:cc:bb:aa", 0 },
	{ "aa bb cc cc bb aa", 0 },
	{ "", 0 },
};

static const struct row nodes[] = {
	{ "1", 1 },     { "10", 10 }, /* decimal, as corosync writes it */
	{ "0x10", 16 }, { "0xFFFF", 65535 }, { "65535", 65535 },
	{ "65536", 0 }, { "0x10000", 0 },    { "18446744073709551617", 0 },
	{ "0", 0 },     { "0x0", 0 },        { "1a", 0 },
	{ "-1", 0 },    { "", 0 },
};

static int parse_node(const char *text, uint64_t *value, struct fault *fault)
{
	uint16_t node_id = 7;
	const int result = reservation_node_parse(text, &node_id, fault);

	*value = node_id;
	return result;
}

static void check_rows(const struct row *rows, size_t count,
		       int (*parse)(const char *, uint64_t *, struct fault *))
{
	for (size_t i = 0; i < count; i++) {
		struct fault fault = { 0 };
		uint64_t value = 7;

		assert_int_equal(parse(rows[i].text, &value, &fault), rows[i].value ? 0 : -EINVAL);
		assert_true(value == (rows[i].value ? rows[i].value : 7));
		assert_int_equal(fault.text[0] == '\0', rows[i].value != 0);
	}
}

static void parsers_accept_only_valid_keys_and_ids(void **state)
{
	check_rows(keys, ARRAY_SIZE(keys), reservation_key_parse);
	check_rows(clusters, ARRAY_SIZE(clusters), reservation_cluster_parse);
	check_rows(nodes, ARRAY_SIZE(nodes), parse_node);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(key_is_cluster_id_then_node_id_big_endian),
		cmocka_unit_test(key_owner_is_classified_and_described),
		cmocka_unit_test(scenario_55_key_text_keeps_leading_zeros),
		cmocka_unit_test(parsers_accept_only_valid_keys_and_ids),
	};

	return cmocka_run_group_tests_name("reservation keys", tests, NULL, NULL);
}
