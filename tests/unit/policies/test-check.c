/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Validation of per-path policy settings, and its error messages. Paths 1, 2 and 3 are named 1:0,
 * 2:0 and 3:0.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"
#include "pathd/policy.h"

#define PRIMARY POLICY_ROLE_PRIMARY
#define STANDBY POLICY_ROLE_STANDBY
#define NEVER POLICY_WEIGHT_NEVER
#define O POLICY_ACCESS_OPTIMIZED
#define N POLICY_ACCESS_NON_OPTIMIZED

#define PATH(id) .path_id = (id), .name = #id ":0"
#define ROLE(id, role_)                   \
	{                                 \
		PATH(id), .role = (role_) \
	}
#define PREFERRED(id)                       \
	{                                   \
		PATH(id), .preferred = true \
	}
#define WEIGHT(id, weight_)                   \
	{                                     \
		PATH(id), .weight = (weight_) \
	}

struct row {
	const char *name;
	const char *policy;
	enum policy_access access[3];
	size_t count;
	struct policy_path_setting settings[4];
	const char *text; /* expected error; NULL: accepted */
};

static const struct row rows[] = {
	{ "no per-path settings are accepted", "failover", { O, O, O }, 0, { { 0 } }, NULL },
	{ "unknown path is rejected",
	  "failover",
	  { O, O, O },
	  1,
	  { { PATH(4) } },
	  "path 4:0: the map has no such path" },
	{ "duplicate path is rejected",
	  "round-robin",
	  { O, O, O },
	  3,
	  { { PATH(2) }, { PATH(1) }, { PATH(2) } },
	  "path 2:0: specified twice" },
	{ "listing every path once is accepted",
	  "round-robin",
	  { O, O, O },
	  3,
	  { { PATH(3) }, { PATH(1) }, { PATH(2) } },
	  NULL },

	{ "failover: one primary",
	  "failover",
	  { O, O, O },
	  3,
	  { ROLE(1, PRIMARY), ROLE(2, STANDBY), ROLE(3, STANDBY) },
	  NULL },
	{ "failover: two primaries",
	  "failover",
	  { O, O, O },
	  2,
	  { ROLE(1, PRIMARY), ROLE(3, PRIMARY) },
	  "path 3:0: failover allows only one primary path, and path 1:0 already is primary" },
	{ "failover: no primary is rejected",
	  "failover",
	  { O, O, O },
	  3,
	  { ROLE(1, STANDBY), ROLE(2, STANDBY), ROLE(3, STANDBY) },
	  "path 1:0: every path is standby; policy failover needs a primary path" },
	{ "failover: no primary is accepted if no path is optimized",
	  "failover",
	  { N, N, N },
	  3,
	  { ROLE(1, STANDBY), ROLE(2, STANDBY), ROLE(3, STANDBY) },
	  NULL },
	{ "failover: one path without a role is enough",
	  "failover",
	  { O, O, O },
	  2,
	  { ROLE(1, STANDBY), ROLE(2, STANDBY) },
	  NULL },
	{ "failover: one preferred", "failover", { O, O, O }, 1, { PREFERRED(2) }, NULL },
	{ "failover: two preferred",
	  "failover",
	  { O, O, O },
	  2,
	  { PREFERRED(2), PREFERRED(1) },
	  "path 1:0: only one path can be preferred, and path 2:0 already is" },
	{ "failover: a weight",
	  "failover",
	  { O, O, O },
	  1,
	  { WEIGHT(2, 1) },
	  "path 2:0: policy failover does not support weights; only weighted-paths does" },

	{ "subset: several primaries",
	  "round-robin-subset",
	  { O, O, O },
	  3,
	  { ROLE(1, PRIMARY), ROLE(2, PRIMARY), ROLE(3, STANDBY) },
	  NULL },
	{ "subset: no primary is rejected",
	  "round-robin-subset",
	  { O, N, O },
	  3,
	  { ROLE(1, STANDBY), ROLE(2, STANDBY), ROLE(3, STANDBY) },
	  "path 1:0: every path is standby; policy round-robin-subset needs a primary path" },
	{ "subset: a preferred path",
	  "round-robin-subset",
	  { O, O, O },
	  1,
	  { PREFERRED(2) },
	  "path 2:0: policy round-robin-subset does not support a preferred path; only failover does" },

	{ "round-robin: all primary", "round-robin", { O, O, O }, 1, { ROLE(1, PRIMARY) }, NULL },
	{ "round-robin: a standby",
	  "round-robin",
	  { O, O, O },
	  2,
	  { ROLE(1, PRIMARY), ROLE(2, STANDBY) },
	  "path 2:0: policy round-robin uses all paths, so none can be standby" },
	{ "round-robin: asymmetric LUN is accepted", "round-robin", { O, O, N }, 0, { { 0 } }, NULL },
	{ "round-robin: an unavailable path does not make the LUN asymmetric",
	  "round-robin",
	  { O, O, POLICY_ACCESS_UNAVAILABLE },
	  0,
	  { { 0 } },
	  NULL },

	{ "least-queue-depth: a standby",
	  "least-queue-depth",
	  { O, O, O },
	  1,
	  { ROLE(1, STANDBY) },
	  "path 1:0: policy least-queue-depth uses all paths, so none can be standby" },
	{ "least-queue-depth: roles that match the ALUA states are accepted",
	  "least-queue-depth",
	  { O, N, O },
	  2,
	  { ROLE(1, PRIMARY), ROLE(2, STANDBY) },
	  NULL },
	{ "least-queue-depth: non-optimized path as primary is rejected",
	  "least-queue-depth",
	  { O, N, O },
	  1,
	  { ROLE(2, PRIMARY) },
	  "path 2:0: the target reports it as not active/optimized, and policy least-queue-depth cannot override that" },
	{ "least-blocks: optimized path as standby is rejected",
	  "least-blocks",
	  { O, N, O },
	  1,
	  { ROLE(3, STANDBY) },
	  "path 3:0: the target reports it as active/optimized, and policy least-blocks cannot override that" },
	{ "least-blocks: a weight",
	  "least-blocks",
	  { O, O, O },
	  1,
	  { WEIGHT(1, NEVER) },
	  "path 1:0: policy least-blocks does not support weights; only weighted-paths does" },

	{ "weighted-paths: weights",
	  "weighted-paths",
	  { O, O, O },
	  3,
	  { WEIGHT(1, 7), WEIGHT(2, NEVER), WEIGHT(3, 7) },
	  NULL },
	{ "weighted-paths: disabling every path by weight is rejected",
	  "weighted-paths",
	  { O, O, O },
	  3,
	  { WEIGHT(1, NEVER), WEIGHT(2, NEVER), WEIGHT(3, NEVER) },
	  "path 1:0: every path has weight 4294967295, which means never use it; lower at least one weight" },
	{ "weighted-paths: disabling two of three paths by weight is accepted",
	  "weighted-paths",
	  { O, O, O },
	  2,
	  { WEIGHT(1, NEVER), WEIGHT(2, NEVER) },
	  NULL },
	{ "weighted-paths: a standby",
	  "weighted-paths",
	  { O, O, O },
	  1,
	  { ROLE(1, STANDBY) },
	  "path 1:0: policy weighted-paths uses all paths, so none can be standby" },
	{ "weighted-paths: a preferred path",
	  "weighted-paths",
	  { O, O, O },
	  1,
	  { PREFERRED(1) },
	  "path 1:0: policy weighted-paths does not support a preferred path; only failover does" },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	struct policy_path paths[3];
	struct fault fault = { 0 };
	int result;

	for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
		paths[i] = (struct policy_path){ .path_id = 1 + (uint32_t)i,
						 .usable = true,
						 .access = row->access[i] };
	result = policy_check(policy_find(row->policy), paths, ARRAY_SIZE(paths), row->settings,
			      row->count, &fault);
	assert_string_equal(fault.text, row->text ? row->text : "");
	assert_int_equal(result, row->text ? -EINVAL : 0);
	assert_int_equal(fault.code, result);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("policy check", tests, NULL, NULL);
}
