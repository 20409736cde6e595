/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests which networks are reported for their packet loss. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"
#include "status/lossy-networks.h"

#define SESSIONS_MAX 4
#define ALWAYS 0xfff
#define ON(portal, packets, lost, periods)                        \
	{                                                         \
		"eth0", portal, { packets, lost, periods }, false \
	}
#define CLEAN ON("z", 100000, 0, 0)

static const struct row {
	const char *name;
	const char *expected; /* a letter for each session; L: lossy */
	struct network_use sessions[SESSIONS_MAX];
} rows[] = {
	{ "steady loss on one network", "L.", { ON("a", 1000, 50, ALWAYS), CLEAN } },
	{ "all limits are just reached", "L.", { ON("a", 2000, 10, 0x1f), CLEAN } },
	{ "a rate below 0.5 %", "..", { ON("a", 2001, 10, ALWAYS), CLEAN } },
	{ "an idle network with few packets", "..", { ON("a", 40, 9, ALWAYS), CLEAN } },
	{ "two short outages", "..", { ON("a", 1000, 200, 0x303), CLEAN } },
	{ "equal loss on all networks",
	  "..",
	  { ON("a", 1000, 50, ALWAYS), ON("b", 1000, 50, ALWAYS) } },
	{ "ten times the loss of the other network",
	  "L.",
	  { ON("a", 1000, 30, ALWAYS), ON("b", 10000, 29, ALWAYS) } },
	{ "less than ten times", "..", { ON("a", 1000, 30, ALWAYS), ON("b", 10000, 30, ALWAYS) } },
	{ "the only network", ".", { ON("a", 1000, 50, ALWAYS) } },
	{ "the other network has too few packets",
	  "..",
	  { ON("a", 1000, 50, ALWAYS), ON("b", 199, 0, 0) } },
	{ "two lossy networks do not hide each other",
	  "L.L",
	  { ON("a", 1000, 50, ALWAYS), ON("b", 1000, 0, 0), ON("c", 1000, 50, ALWAYS) } },
	{ "the sessions of a network are added up",
	  "L.LL",
	  { ON("a", 100, 5, 0x07), CLEAN, ON("a", 100, 5, 0x18), ON("a", 0, 0, 0) } },
	{ "another interface to the same portal is another network",
	  "L.",
	  { ON("a", 1000, 50, ALWAYS), { "eth1", "a", { 1000, 0, 0 }, false } } },
};

static void check_row(void **state)
{
	struct row row = *(const struct row *)*state;
	struct network_use *sorted[SESSIONS_MAX];
	char result[SESSIONS_MAX + 1] = "";
	size_t count = 0;

	for (; row.expected[count]; count++)
		sorted[count] = &row.sessions[count];
	find_lossy_networks(sorted, count);
	for (size_t i = 0; i < count; i++)
		result[i] = row.sessions[i].is_lossy ? 'L' : '.';
	assert_string_equal(result, row.expected);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("lossy networks", tests, NULL, NULL);
}
