/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Parsing, validation and formatting of iSCSI names, portal addresses and ISIDs. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/fault.h"

#include "pathd/iscsi-name.h"

#define TEN "aaaaaaaaaa"
#define HUNDRED TEN TEN TEN TEN TEN TEN TEN TEN TEN TEN

/* The input, the normalized name (NULL if rejected), and a substring of the error text. */
static const struct name_row {
	const char *name;
	const char *text;
	const char *folded;
	const char *reason;
} name_rows[] = {
	{ "an iqn name is accepted", "iqn.2001-04.com.example:disk1",
	  "iqn.2001-04.com.example:disk1", NULL },
	{ "an iqn name needs no suffix", "iqn.2001-04.com.example", "iqn.2001-04.com.example",
	  NULL },
	{ "upper case is converted to lower case", "IQN.2001-04.COM.Example:Disk",
	  "iqn.2001-04.com.example:disk", NULL },
	{ "an eui name is accepted", "EUI.02004567A425678d", "eui.02004567A425678d", NULL },
	{ "an eui name of 15 digits is accepted", "eui.02004567A425678", "eui.02004567A425678",
	  NULL },
	{ "an eui name with a slash is refused", "eui.02004567A425678/", NULL,
	  "'/' at position 20" },
	{ "a short naa name is accepted", "naa.52004567BA64678D", "naa.52004567BA64678D", NULL },
	{ "a long naa name is accepted", "NAA.62004567BA64678D0123456789abcdef",
	  "naa.62004567BA64678D0123456789abcdef", NULL },
	{ "an empty name is refused", "", NULL, "empty" },
	{ "a name without a type is accepted", "Disk1", "disk1", NULL },
	{ "an address is refused", "192.0.2.1", NULL, "must begin with" },
	{ "the name of a Fibre Channel port is refused", "0x50060e8007c3a110", NULL,
	  "must begin with" },
	{ "a date without month is accepted", "iqn.2001.com.example", "iqn.2001.com.example",
	  NULL },
	{ "month 13 is accepted", "iqn.2001-13.com.example", "iqn.2001-13.com.example", NULL },
	{ "a space is refused", "iqn.2001-04.com.example:a b", NULL, "0x20 at position 26" },
	{ "a plus sign is refused", "iqn.2001-04.com.example:a+b", NULL, "'+' at position 26" },
	{ "a byte above 127 is refused", "iqn.2001-04.com.example:\xc3\xa9", NULL,
	  "0xc3 at position 25" },
	{ "a line feed is refused", "iqn.2001-04.com.example:\n", NULL, "0x0a" },
	{ "223 bytes are accepted", "iqn.2001-04.com.example" HUNDRED HUNDRED,
	  "iqn.2001-04.com.example" HUNDRED HUNDRED, NULL },
	{ "224 bytes are refused", "iqn.2001-04.com.example" HUNDRED HUNDRED "a", NULL, "223" },
};

static void check_name(void **state)
{
	const struct name_row *row = *state;
	struct fault fault = { 0 };
	char out[ISCSI_NAME_SIZE] = "untouched";
	const int result = iscsi_name_normalize(row->text, out, &fault);

	assert_int_equal(result, row->folded ? 0 : -EINVAL);
	assert_string_equal(out, row->folded ? row->folded : "untouched");
	assert_int_equal(fault.code, result);
	if (row->reason)
		assert_non_null(strstr(fault.text, row->reason));
}

static void wire_names_are_not_folded(void **state)
{
	(void)state;
	assert_int_equal(iscsi_name_check("iqn.2001-04.com.example:disk", NULL), 0);
	assert_int_equal(iscsi_name_check("iqn.2001-04.com.example:Disk", NULL), -EINVAL);
	assert_int_equal(iscsi_name_check("eui.02004567A425678D", NULL), 0);
}

static void names_may_contain_underscores(void **state)
{
	char out[ISCSI_NAME_SIZE] = "";

	(void)state;
	assert_int_equal(iscsi_name_normalize("iqn.2001-04.com.example:My_Disk", out, NULL), 0);
	assert_string_equal(out, "iqn.2001-04.com.example:my_disk");
	assert_int_equal(iscsi_name_normalize("iqn.2001-04.com.example:a/b", out, NULL), -EINVAL);
}

#define GENERATED(host) "iqn.2026-12.org.pathd:" host ":00000000000a"

static const struct host_row {
	const char *name;
	const char *host;
	const char *expected;
} host_rows[] = {
	{ "a generated name contains the host name", "node1", GENERATED("node1") },
	{ "the host name is lowercased", "NODE1.Example.org", GENERATED("node1.example.org") },
	{ "invalid characters are replaced", "a_b c:\xc3\xa4", GENERATED("a-b-c---") },
	{ "an empty host name is replaced", "", GENERATED("host") },
	{ "a long host name is truncated", TEN TEN TEN TEN TEN TEN "abcde" HUNDRED HUNDRED,
	  GENERATED(TEN TEN TEN TEN TEN TEN "abcd") },
};

static void check_host(void **state)
{
	const struct host_row *row = *state;
	char out[ISCSI_NAME_SIZE];

	iscsi_name_of_host(row->host, 0xf00000000000000a, out);
	assert_string_equal(out, row->expected);
	assert_int_equal(iscsi_name_check(out, NULL), 0);
}

static const struct address_row {
	const char *name;
	const char *text;
	const char *formatted; /* including the tag; NULL: rejected */
	const char *reason;
} address_rows[] = {
	{ "an address has the default port", "10.0.0.7", "10.0.0.7:3260", NULL },
	{ "a port is accepted", "10.0.0.7:3261", "10.0.0.7:3261", NULL },
	{ "a tag is accepted", "10.0.0.7:3261,1", "10.0.0.7:3261,1", NULL },
	{ "a tag needs no port", "10.0.0.7,65535", "10.0.0.7:3260,65535", NULL },
	{ "tag 0 is accepted", "10.0.0.7,0", "10.0.0.7:3260,0", NULL },
	{ "tag 65536 is refused", "10.0.0.7,65536", NULL, "0 to 65535" },
	{ "an empty tag is refused", "10.0.0.7,", NULL, "tag" },
	{ "a host name is lowercased", "San1.Example.ORG", "san1.example.org:3260", NULL },
	{ "port 1 is accepted", "h:1", "h:1", NULL },
	{ "port 0 is refused", "h:0", NULL, "1 to 65535" },
	{ "port 65535 is accepted", "h:65535", "h:65535", NULL },
	{ "port 65536 is refused", "h:65536", NULL, "1 to 65535" },
	{ "a port of many digits is refused", "h:99999999999999999999", NULL, "1 to 65535" },
	{ "an empty port is the default", "h:,1", "h:3260,1", NULL },
	{ "a port of letters is refused", "h:iscsi", NULL, "number" },
	{ "a negative port is refused", "h:-1", NULL, "number" },
	{ "IPv6 in brackets", "[fd00::1]", "[fd00::1]:3260", NULL },
	{ "IPv6 with port and tag", "[FD00::1]:860,3", "[fd00::1]:860,3", NULL },
	{ "IPv6 with a zone", "[fe80::1%eth0]:860", "[fe80::1%eth0]:860", NULL },
	{ "the case of an IPv6 zone is preserved", "[FE80::1%enP1p1s0]", "[fe80::1%enP1p1s0]:3260",
	  NULL },
	{ "an IPv6 address is normalized", "[FD00:0:0::0001%eth0]", "[fd00::1%eth0]:3260", NULL },
	{ "bare IPv6", "fd00::1", "[fd00::1]:3260", NULL },
	{ "bare IPv6 with a tag", "fd00::1,2", "[fd00::1]:3260,2", NULL },
	{ "an open bracket is refused", "[fd00::1", NULL, "']'" },
	{ "a name in brackets is accepted", "[host]", "host:3260", NULL },
	{ "IPv4 in brackets is accepted", "[10.0.0.7]:860,1", "10.0.0.7:860,1", NULL },
	{ "trailing text after the bracket is refused", "[fd00::1]x", NULL, "may follow" },
	{ "empty brackets are refused", "[]", NULL, "missing" },
	{ "an empty address is refused", "", NULL, "missing" },
	{ "only a port is refused", ":3260", NULL, "missing" },
	{ "white space is refused", "10.0.0.7 ", NULL, "a space" },
	{ "a slash is refused", "10.0.0.7/24", NULL, "'/'" },
	{ "a host of 255 bytes is accepted", HUNDRED HUNDRED TEN TEN TEN TEN TEN "aaaaa",
	  HUNDRED HUNDRED TEN TEN TEN TEN TEN "aaaaa:3260", NULL },
	{ "a host of 256 bytes is refused", HUNDRED HUNDRED TEN TEN TEN TEN TEN "aaaaaa", NULL,
	  "255" },
};

static void check_address(void **state)
{
	const struct address_row *row = *state;
	struct iscsi_address address = { .host = "untouched" };
	struct iscsi_address again;
	char text[ISCSI_ADDRESS_TEXT_SIZE];
	struct fault fault = { 0 };

	if (!row->formatted) {
		assert_int_equal(iscsi_address_parse(row->text, &address, &fault), -EINVAL);
		assert_string_equal(address.host, "untouched");
		assert_non_null(strstr(fault.text, row->reason));
		return;
	}
	assert_int_equal(iscsi_address_parse(row->text, &address, &fault), 0);
	assert_string_equal(iscsi_address_format(&address, true, text), row->formatted);
	assert_int_equal(iscsi_address_parse(text, &again, &fault), 0);
	assert_true(iscsi_address_equal(&address, &again));
}

static void equal_addresses_ignore_the_tag(void **state)
{
	const struct iscsi_address a = { .host = "h", .port = 1, .has_tag = true, .tag = 1 };
	struct iscsi_address b = { .host = "h", .port = 1 };
	char text[ISCSI_ADDRESS_TEXT_SIZE];

	(void)state;
	assert_true(iscsi_address_equal(&a, &b));
	assert_string_equal(iscsi_address_format(&a, false, text), "h:1");
	b.port = 2;
	assert_false(iscsi_address_equal(&a, &b));
}

static void ipv6_addresses_are_compared_by_value(void **state)
{
	const struct iscsi_address a = { .host = "fd00:0::1", .port = 1 };
	struct iscsi_address b = { .host = "fd00::1", .port = 1 };

	(void)state;
	assert_true(iscsi_address_equal(&a, &b));
	strcpy(b.host, "fd00::2");
	assert_false(iscsi_address_equal(&a, &b));
	strcpy(b.host, "fd00::1%eth0");
	assert_false(iscsi_address_equal(&a, &b));
}

static void malformed_ip_address_is_not_a_host_name(void **state)
{
	static const char *const right[] = { "10.0.0.7",  "san1",    "7.example.org",
					     "10.0.0.x7", "fd00::1", "fe80::1%eth0" };
	static const char *const wrong[] = { "10.0.0.300", "10.0.0",   "10.0.0.0.7", "010.0.0.7",
					     "7",          "fd00:1:2", "fd00::1::2" };
	struct iscsi_address address;
	struct fault fault = { 0 };

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(right); i++) {
		assert_int_equal(iscsi_address_parse(right[i], &address, NULL), 0);
		assert_int_equal(iscsi_address_check(&address, NULL), 0);
	}
	for (size_t i = 0; i < ARRAY_SIZE(wrong); i++) {
		assert_int_equal(iscsi_address_parse(wrong[i], &address, NULL), 0);
		assert_int_equal(iscsi_address_check(&address, &fault), -EINVAL);
		assert_non_null(strstr(fault.text, "is not an IPv"));
	}
}

static void isid_contains_random_part_and_slot(void **state)
{
	const struct iscsi_isid isid = iscsi_isid_make(0xff123456, 0xabcd);
	char text[ISCSI_ISID_TEXT_SIZE];
	struct iscsi_isid again;

	(void)state;
	assert_string_equal(iscsi_isid_format(&isid, text), "80123456abcd");
	assert_int_equal(iscsi_isid_parse("80123456ABCD", &again, NULL), 0);
	assert_true(iscsi_isid_equal(&isid, &again));
	again.bytes[5]++;
	assert_false(iscsi_isid_equal(&isid, &again));
}

static void wrong_isids_are_refused(void **state)
{
	static const char *const wrong[] = { "", "80123456abc", "80123456abcd0", "80123456abcx",
					     "c00000000000" };
	struct iscsi_isid isid = { .bytes = { 1 } };

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(wrong); i++)
		assert_int_equal(iscsi_isid_parse(wrong[i], &isid, NULL), -EINVAL);
	assert_int_equal(isid.bytes[0], 1);
}

#define ADD_ROWS(rows, function)                                     \
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)                \
		tests[count++] = (struct CMUnitTest)                 \
		{                                                    \
			.name = rows[i].name, .test_func = function, \
			.initial_state = (void *)&rows[i],           \
		}

int main(void)
{
	static const struct CMUnitTest single[] = {
		cmocka_unit_test(wire_names_are_not_folded),
		cmocka_unit_test(names_may_contain_underscores),
		cmocka_unit_test(equal_addresses_ignore_the_tag),
		cmocka_unit_test(ipv6_addresses_are_compared_by_value),
		cmocka_unit_test(malformed_ip_address_is_not_a_host_name),
		cmocka_unit_test(isid_contains_random_part_and_slot),
		cmocka_unit_test(wrong_isids_are_refused),
	};
	struct CMUnitTest tests[ARRAY_SIZE(name_rows) + ARRAY_SIZE(host_rows) +
				ARRAY_SIZE(address_rows) + ARRAY_SIZE(single)] = { 0 };
	size_t count = 0;

	ADD_ROWS(name_rows, check_name);
	ADD_ROWS(host_rows, check_host);
	ADD_ROWS(address_rows, check_address);
	for (size_t i = 0; i < ARRAY_SIZE(single); i++)
		tests[count++] = single[i];
	return cmocka_run_group_tests_name("iscsi names", tests, NULL, NULL);
}
