/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests resolving a name or address to a network interface, and finding the interfaces that reach a
 * portal without a router. The tests use the loopback interface, which exists on every host.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/fault.h"
#include "host/interface.h"

struct row {
	const char *name;
	const char *from;
	int code;
	const char *expected_text; /* interface name, or substring of the error */
};

static const struct row rows[] = {
	{ "an interface name is accepted", "lo", 0, "lo" },
	{ "an address resolves to its interface", "127.0.0.1", 0, "lo" },
	{ "any address of a local network resolves to its interface", "127.1.2.3", 0, "lo" },
	{ "a missing interface is reported", "gone0", -ENODEV, "interface gone0 does not exist" },
	{ "an unassigned address is reported", "192.0.2.77", -ENODEV,
	  "no interface has the address 192.0.2.77" },
	{ "a missing interface with a long alternative name is reported",
	  "enp-of-the-first-network", -ENODEV,
	  "interface enp-of-the-first-network does not exist" },
	{ "a name of 64 bytes is refused",
	  "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef", -EINVAL,
	  "1 to 63 bytes" },
	{ "a name with a slash is refused", "../lo", -EINVAL, "neither an interface name" },
	{ "an empty name is refused", "", -EINVAL, "neither an interface name" },
};

static void find(void **state)
{
	const struct row *row = *state;
	struct fault fault = { 0 };
	char name[IF_NAMESIZE] = "";
	int code = interface_check(row->from, &fault);

	if (code == 0)
		code = interface_find(row->from, name, &fault);
	assert_int_equal(code, row->code);
	if (code == 0)
		assert_string_equal(name, row->expected_text);
	else if (!strstr(fault.text, row->expected_text))
		fail_msg("%s", fault.text);
}

static void name_and_address_of_one_interface_match(void **state)
{
	assert_true(interface_same("lo", "127.0.0.1"));
	assert_true(interface_same("gone0", "gone0"));
	assert_false(interface_same("lo", "gone0"));
}

static void socket_is_bound_to_interface_of_address(void **state)
{
	cleanup(closep) int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	struct fault fault;
	char name[IF_NAMESIZE];

	assert_int_equal(interface_bound(fd), 0);
	assert_int_equal(interface_bind(fd, "127.0.0.1", &fault), 0);
	assert_int_equal(interface_bound(fd), if_nametoindex("lo"));
	interface_of(fd, name);
	assert_string_equal(name, "lo");
}

/* ---- on-link routes ---- */

static const char routes4[] =
	"Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n"
	"eth0\t00000000\t0100000A\t0003\t0\t0\t0\t00000000\t0\t0\t0\n"
	"eth0\t0000000A\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0\n"
	"eth1\t0000000A\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0\n"
	"eth2\t0001000A\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0\n"
	"eth3\t0000000A\t0100000A\t0003\t0\t0\t0\t00FFFFFF\t0\t0\t0\n";

static const char routes6[] =
	"fd000000000000000000000000000000 40 00000000000000000000000000000000 00 "
	"00000000000000000000000000000000 00000100 00000001 00000000 00000001     eth0\n"
	"fd000000000000010000000000000000 40 00000000000000000000000000000000 00 "
	"00000000000000000000000000000000 00000100 00000001 00000000 00000001     eth1\n"
	"00000000000000000000000000000000 00 00000000000000000000000000000000 00 "
	"fd000000000000000000000000000001 00000400 00000001 00000000 00000003     eth1\n"
	"fd000000000000000000000000000005 80 00000000000000000000000000000000 00 "
	"00000000000000000000000000000000 00000000 00000002 00000000 80200001     eth2\n"
	"fd000000000000000000000000000000 3f 00000000000000000000000000000000 00 "
	"00000000000000000000000000000000 00000100 00000001 00000000 00000001     eth3\n";

static void expect_links(const char *routes, const char *host, const char *expected)
{
	cleanup(fclosep) FILE *file = fmemopen((char *)routes, strlen(routes), "r");
	union resolve_address to;
	char found[64] = "";
	char name[IF_NAMESIZE];

	assert_int_equal(resolve_numeric(host, 3260, &to), 0);
	while (interface_next(file, &to, name)) {
		strcat(found, name);
		strcat(found, " ");
	}
	assert_string_equal(found, expected);
}

static void only_routes_without_gateway_are_on_link(void **state)
{
	expect_links(routes4, "10.0.0.7", "eth0 eth1 ");
	expect_links(routes4, "10.0.1.7", "eth2 ");
	expect_links(routes4, "10.0.2.7", "");
	expect_links(routes6, "fd00::7", "eth0 eth3 ");
	expect_links(routes6, "fd00::5", "eth0 eth3 ");
	expect_links(routes6, "fd00:0:0:1::7", "eth1 eth3 ");
	expect_links(routes6, "fd00:0:0:2::7", "");
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 3] = {
		[ARRAY_SIZE(rows)] = cmocka_unit_test(name_and_address_of_one_interface_match),
		cmocka_unit_test(socket_is_bound_to_interface_of_address),
		cmocka_unit_test(only_routes_without_gateway_are_on_link),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = find;
		tests[i].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("interface", tests, NULL, NULL);
}
