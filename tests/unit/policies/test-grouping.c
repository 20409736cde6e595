/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Assignment of paths to priority groups. Each path is written as one word:
 * - ALUA state: O optimized, N non-optimized, S standby, U unavailable
 * - administrator's settings: p primary, s standby, * preferred, a digit for the weight, ! for the
 *   weight "never"
 * - other flags: t preferred by the target, i currently in use, x not usable
 *
 * A group is written as a digit, or "-" for none.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"
#include "pathd/policy.h"

#define NOW POLICY_FAILBACK_IMMEDIATE
#define MANUAL POLICY_FAILBACK_MANUAL

struct row {
	const char *name;
	const char *policy;
	enum policy_failback failback;
	const char *paths;
	const char *groups;
};

static const struct row rows[] = {
	{ "failover: paths keep their order", "failover", NOW, "O O O", "0 1 2" },
	{ "failover: the preferred path goes first", "failover", NOW, "O O* O", "1 0 2" },
	{ "failover: recovered preferred path replaces the current path", "failover", NOW, "O* Oi",
	  "0 1" },
	{ "failover: recovered primary path replaces the current path", "failover", NOW, "Op Oi",
	  "0 1" },
	{ "failover: primary path does not replace the preferred path", "failover", NOW, "Op O*i O",
	  "1 0 2" },
	{ "failover: any other recovered path becomes standby", "failover", NOW, "O Oi O",
	  "1 0 2" },
	{ "failover: failed current path loses its priority", "failover", NOW, "Oix Oi O",
	  "1 0 2" },
	{ "failover: failed current path ranks after a usable path", "failover", NOW, "O Oix",
	  "0 1" },
	{ "failover: the target's preferred path is the first standby", "failover", NOW, "Oi O Ot",
	  "0 2 1" },
	{ "failover: the last of several target-preferred paths is the first standby", "failover",
	  NOW, "Oi Ot Ot O", "0 2 1 3" },
	{ "failover: standby role ranks after no role", "failover", NOW, "Oi Os O", "0 2 1" },
	{ "failover: optimized before non-optimized before standby", "failover", NOW, "S N O",
	  "2 1 0" },
	{ "failover: an unavailable path is never used", "failover", NOW, "U O", "- 0" },
	{ "failover: preferred path ranks first even if non-optimized", "failover", NOW, "O N*",
	  "1 0" },
	{ "failover: preferred path in ALUA standby does not rank first", "failover", NOW, "O S*",
	  "0 1" },
	{ "failover: unavailable preferred path is not used", "failover", NOW, "O U*", "0 -" },
	{ "failover: a primary path goes first only while optimized", "failover", NOW, "O Np",
	  "0 1" },
	{ "failover, manual: recovered preferred path does not replace the current path",
	  "failover", MANUAL, "O* Oi", "1 0" },
	{ "failover, manual: preferred path is used if the current path fails", "failover", MANUAL,
	  "O O* Oix", "1 0 2" },
	{ "failover, manual: current path is kept if it becomes non-optimized", "failover", MANUAL,
	  "O Ni", "1 0" },
	{ "failover, manual: current path is replaced if it enters ALUA standby", "failover",
	  MANUAL, "O Si", "0 1" },

	{ "round-robin: all paths", "round-robin", NOW, "O O O O", "0 0 0 0" },
	{ "round-robin: failed path stays in its group", "round-robin", NOW, "O Ox O", "0 0 0" },
	{ "round-robin: roles are ignored on a symmetric LUN", "round-robin", NOW, "Op Os", "0 0" },
	{ "round-robin: preferred flag is ignored", "round-robin", NOW, "O O*", "0 0" },
	{ "round-robin: non-optimized paths form a lower-priority group", "round-robin", NOW,
	  "N O N O", "1 0 1 0" },
	{ "round-robin: acts as round-robin-subset on an asymmetric LUN", "round-robin", NOW,
	  "O Os N", "0 1 2" },
	{ "round-robin: an unavailable path does not make the LUN asymmetric", "round-robin", NOW,
	  "O Os U", "0 0 -" },

	{ "subset: primaries share a group, each standby has a separate group",
	  "round-robin-subset", NOW, "Op Op Op Os Os", "0 0 0 1 2" },
	{ "subset: path without a role is primary", "round-robin-subset", NOW, "O O Os", "0 0 1" },
	{ "subset: fails back from a standby to the primaries", "round-robin-subset", NOW,
	  "Op Opx Osi", "0 0 1" },
	{ "subset: current standby ranks before other standbys", "round-robin-subset", NOW,
	  "Opx Os Osi", "0 2 1" },
	{ "subset: the target's preferred path is the first standby", "round-robin-subset", NOW,
	  "O Os Ost", "0 2 1" },
	{ "subset, manual: current standby is kept", "round-robin-subset", MANUAL, "Op Op Os Osi",
	  "1 1 2 0" },
	{ "subset, manual: failed current standby is replaced", "round-robin-subset", MANUAL,
	  "Op Op Osix", "0 0 1" },
	{ "subset, manual: a primary joins the primaries in use", "round-robin-subset", MANUAL,
	  "Op Opi Os", "0 0 1" },
	{ "subset: optimized, then non-optimized, then standby one at a time", "round-robin-subset",
	  NOW, "S N O N S O", "2 1 0 1 3 0" },
	{ "subset: optimized standby ranks before non-optimized paths", "round-robin-subset", NOW,
	  "O Os N N", "0 1 2 2" },
	{ "subset: non-optimized standby ranks after other non-optimized paths",
	  "round-robin-subset", NOW, "Ns N O", "2 1 0" },
	{ "subset: non-optimized paths share a group if none is optimized", "round-robin-subset",
	  NOW, "N N S", "1 1 2" },
	{ "subset: unavailable paths are not used", "round-robin-subset", NOW, "U U N", "- - 1" },

	{ "least-queue-depth: all paths", "least-queue-depth", NOW, "O O O", "0 0 0" },
	{ "least-queue-depth: non-optimized paths rank lower, roles are ignored",
	  "least-queue-depth", NOW, "O N Ns", "0 1 1" },
	{ "least-blocks: all paths", "least-blocks", NOW, "O O O", "0 0 0" },
	{ "least-blocks: non-optimized paths rank lower", "least-blocks", NOW, "N O", "1 0" },
	{ "least-blocks, manual: current lower-priority group is kept", "least-blocks", MANUAL,
	  "O Ni Ni", "1 0 0" },

	{ "weighted-paths: one group per path, ordered by weight", "weighted-paths", NOW,
	  "O5 O1 O3", "2 0 1" },
	{ "weighted-paths: equal weights keep their order in separate groups", "weighted-paths",
	  NOW, "O2 O2 O1", "1 2 0" },
	{ "weighted-paths: the default weight 0 goes first", "weighted-paths", NOW, "O1 O", "1 0" },
	{ "weighted-paths: weight 4294967295 is never used", "weighted-paths", NOW, "O! O9",
	  "- 0" },
	{ "weighted-paths: weight 4294967295 is not used even as a last resort", "weighted-paths",
	  NOW, "O! O!", "- -" },
	{ "weighted-paths: ALUA state takes precedence over weight", "weighted-paths", NOW,
	  "N1 O9 S0 U0", "1 0 2 -" },
	{ "weighted-paths: recovered path with a lower weight replaces the current path",
	  "weighted-paths", NOW, "O1 O2i", "0 1" },
	{ "weighted-paths, manual: current path is kept when a lower weight recovers",
	  "weighted-paths", MANUAL, "O1 O2i O3", "1 0 2" },
};

static struct policy_path parse_path(const char **at, uint32_t path_id)
{
	struct policy_path path = { .path_id = path_id, .usable = true };

	for (; **at && **at != ' '; (*at)++) {
		switch (**at) {
		case 'O':
			path.access = POLICY_ACCESS_OPTIMIZED;
			break;
		case 'N':
			path.access = POLICY_ACCESS_NON_OPTIMIZED;
			break;
		case 'S':
			path.access = POLICY_ACCESS_STANDBY;
			break;
		case 'U':
			path.access = POLICY_ACCESS_UNAVAILABLE;
			break;
		case 'p':
			path.role = POLICY_ROLE_PRIMARY;
			break;
		case 's':
			path.role = POLICY_ROLE_STANDBY;
			break;
		case '*':
			path.preferred = true;
			break;
		case 't':
			path.target_preferred = true;
			break;
		case 'i':
			path.in_use = true;
			break;
		case 'x':
			path.usable = false;
			break;
		case '!':
			path.weight = POLICY_WEIGHT_NEVER;
			break;
		default:
			path.weight = (uint32_t)(**at - '0');
			break;
		}
	}
	if (**at == ' ')
		(*at)++;
	return path;
}

static void check_row(void **state)
{
	const struct row *row = *state;
	const struct policy_ops *policy = policy_find(row->policy);
	struct policy_path paths[16];
	uint32_t groups[16];
	char text[64] = "";
	size_t count = 0;
	const char *at = row->paths;

	while (*at) {
		paths[count] = parse_path(&at, 100 + (uint32_t)count);
		count++;
	}
	policy->plan(paths, count, row->failback, groups);
	for (size_t i = 0; i < count; i++) {
		text[2 * i] = groups[i] == POLICY_GROUP_NONE ? '-' : (char)('0' + groups[i]);
		text[2 * i + 1] = i + 1 < count ? ' ' : '\0';
	}
	assert_string_equal(text, row->groups);
}

/* The manager keeps a plan for up to 64 paths on its stack. */
static void plan_handles_maximum_number_of_paths(void **state)
{
	static const struct policy_path path = { .usable = true };
	struct policy_path paths[POLICY_PATHS_MAX];
	uint32_t groups[POLICY_PATHS_MAX];

	for (size_t i = 0; i < POLICY_PATHS_MAX; i++)
		paths[i] = path;
	for (size_t p = 0; policy_table[p]; p++) {
		policy_table[p]->plan(paths, POLICY_PATHS_MAX, NOW, groups);
		for (size_t i = 0; i < POLICY_PATHS_MAX; i++)
			assert_true(groups[i] < POLICY_PATHS_MAX);
		assert_true(policy_table[p]->memory_bytes <= POLICY_MEMORY_MAX);
	}
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 1] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	tests[ARRAY_SIZE(rows)].name = "64 paths";
	tests[ARRAY_SIZE(rows)].test_func = plan_handles_maximum_number_of_paths;
	return cmocka_run_group_tests_name("policy plan", tests, NULL, NULL);
}
