/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Path selection within a group for each I/O, and lookup of policies by name. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "pathd/policy.h"

#define PATHS 3
#define MIB (1024 * 1024)

/* The load before an I/O, and the path that the policy must choose. */
struct step {
	uint32_t inflight[PATHS];
	uint64_t bytes[PATHS];
	uint64_t latency_ns[PATHS];
	uint64_t next_lba[PATHS];
	uint32_t weight[PATHS];
	size_t count;
	struct policy_io io;
	size_t choice;
};

struct row {
	const char *name;
	const char *policy;
	struct step steps[5];
};

#define READ(at)                                            \
	{                                                   \
		.lba = (at), .bytes = 4096, .is_read = true \
	}
#define WRITE(at)                                            \
	{                                                    \
		.lba = (at), .bytes = 4096, .is_write = true \
	}
#define OTHER     \
	{         \
		0 \
	}

static const struct row rows[] = {
	{ "failover: selects the only path", "failover", { { .count = 1, .choice = 0 } } },
	{ "round-robin: cycles through the paths",
	  "round-robin",
	  { { .count = 3, .choice = 0 },
	    { .count = 3, .choice = 1 },
	    { .count = 3, .choice = 2 },
	    { .count = 3, .choice = 0 } } },
	{ "round-robin: restarts at the first path if the group shrinks",
	  "round-robin",
	  { { .count = 3, .choice = 0 },
	    { .count = 3, .choice = 1 },
	    { .count = 2, .choice = 0 },
	    { .count = 2, .choice = 1 } } },
	{ "round-robin-subset: cycles through the paths",
	  "round-robin-subset",
	  { { .count = 2, .choice = 0 },
	    { .count = 2, .choice = 1 },
	    { .count = 2, .choice = 0 } } },
	{ "least-queue-depth: selects the path with the fewest commands",
	  "least-queue-depth",
	  { { .count = 3, .inflight = { 5, 4, 6 }, .choice = 1 } } },
	{ "least-queue-depth: alternates among equally loaded paths",
	  "least-queue-depth",
	  { { .count = 3, .choice = 0 },
	    { .count = 3, .choice = 1 },
	    { .count = 3, .choice = 2 },
	    { .count = 3, .choice = 0 } } },
	{ "least-queue-depth: skips a busier path",
	  "least-queue-depth",
	  { { .count = 3, .inflight = { 4, 5, 4 }, .choice = 0 },
	    { .count = 3, .inflight = { 4, 5, 4 }, .choice = 2 },
	    { .count = 3, .inflight = { 4, 5, 4 }, .choice = 0 } } },
	{ "least-queue-depth: ignores latency",
	  "least-queue-depth",
	  { { .count = 2, .inflight = { 1, 2 }, .latency_ns = { 600000000000, 1 }, .choice = 0 },
	    { .count = 2, .inflight = { 1, 2 }, .latency_ns = { 600000000000, 1 }, .choice = 0 } } },
	{ "least-queue-depth: ignores outstanding bytes",
	  "least-queue-depth",
	  { { .count = 2, .inflight = { 2, 1 }, .bytes = { 0, 9 * MIB }, .choice = 1 } } },
	{ "weighted-paths: selects the lowest weight",
	  "weighted-paths",
	  { { .count = 3, .weight = { 3, 2, 9 }, .choice = 1 } } },
	{ "weighted-paths: selects the first of equal weights",
	  "weighted-paths",
	  { { .count = 3, .weight = { 3, 2, 2 }, .choice = 1 } } },
	{ "weighted-paths: never selects weight 4294967295",
	  "weighted-paths",
	  { { .count = 2,
	      .weight = { POLICY_WEIGHT_NEVER, POLICY_WEIGHT_NEVER - 1 },
	      .choice = 1 } } },
	{ "least-blocks: selects the path with the fewest bytes",
	  "least-blocks",
	  { { .count = 3, .bytes = { 8192, 4096, 8192 }, .io = READ(0), .choice = 1 } } },
	{ "least-blocks: selects the first of equally loaded paths",
	  "least-blocks",
	  { { .count = 3, .bytes = { 8192, 4096, 4096 }, .io = READ(0), .choice = 1 } } },
	{ "least-blocks: byte counts above 32 bits do not overflow",
	  "least-blocks",
	  { { .count = 2, .bytes = { 1ULL << 32, 5 }, .io = READ(0), .choice = 1 } } },
	{ "least-blocks: sequential read stays on the path",
	  "least-blocks",
	  { { .count = 2, .io = READ(0), .choice = 0 },
	    { .count = 2,
	      .bytes = { 9 * MIB, 0 },
	      .next_lba = { 8, 0 },
	      .io = READ(8),
	      .choice = 0 } } },
	{ "least-blocks: read at a higher LBA stays on the path",
	  "least-blocks",
	  { { .count = 2, .io = READ(0), .choice = 0 },
	    { .count = 2,
	      .bytes = { 4096, 0 },
	      .next_lba = { 8, 0 },
	      .io = READ(9),
	      .choice = 0 } } },
	{ "least-blocks: read at a lower LBA selects a path again",
	  "least-blocks",
	  { { .count = 2, .io = READ(0), .choice = 0 },
	    { .count = 2,
	      .bytes = { 4096, 0 },
	      .next_lba = { 8, 0 },
	      .io = READ(7),
	      .choice = 1 } } },
	{ "least-blocks: write stays on the path up to 1 MiB outstanding",
	  "least-blocks",
	  { { .count = 2, .io = WRITE(0), .choice = 0 },
	    { .count = 2,
	      .bytes = { MIB - 4096, 0 },
	      .next_lba = { 8, 0 },
	      .io = WRITE(8),
	      .choice = 0 } } },
	{ "least-blocks: write changes path above 1 MiB outstanding",
	  "least-blocks",
	  { { .count = 2, .io = WRITE(0), .choice = 0 },
	    { .count = 2,
	      .bytes = { MIB - 4095, 0 },
	      .next_lba = { 8, 0 },
	      .io = WRITE(8),
	      .choice = 1 } } },
	{ "least-blocks: flush uses the path of the previous I/O",
	  "least-blocks",
	  { { .count = 2, .bytes = { 1, 0 }, .io = READ(0), .choice = 1 },
	    { .count = 2, .bytes = { 0, 9 * MIB }, .io = OTHER, .choice = 1 } } },
	{ "least-blocks: sequential I/O follows a path change",
	  "least-blocks",
	  { { .count = 2, .io = READ(0), .choice = 0 },
	    { .count = 2, .bytes = { 1, 0 }, .next_lba = { 8, 0 }, .io = READ(0), .choice = 1 },
	    { .count = 2, .bytes = { 0, 9 }, .next_lba = { 8, 8 }, .io = READ(8), .choice = 1 } } },
	{ "least-blocks: selects again if its path is removed",
	  "least-blocks",
	  { { .count = 2, .bytes = { 1, 0 }, .io = READ(0), .choice = 1 },
	    { .count = 1, .io = READ(0), .choice = 0 } } },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	const struct policy_ops *policy = policy_find(row->policy);
	uint64_t memory[POLICY_MEMORY_MAX / sizeof(uint64_t)] = { 0 };

	for (size_t i = 0; row->steps[i].count > 0; i++) {
		const struct step *step = &row->steps[i];
		struct policy_nexus_load loads[PATHS];
		struct policy_candidate candidates[PATHS];

		for (size_t p = 0; p < PATHS; p++) {
			loads[p] = (struct policy_nexus_load){ step->inflight[p], step->bytes[p],
							       step->latency_ns[p], 0 };
			candidates[p] = (struct policy_candidate){
				.path_id = 100 + (uint32_t)p,
				.weight = step->weight[p],
				.nexus = &loads[p],
				.next_lba = step->next_lba[p],
			};
		}
		assert_int_equal(policy->choose(memory, candidates, step->count, &step->io),
				 step->choice);
	}
}

/* A different path ID at the remembered index is a different path. */
static void least_blocks_tracks_path_by_id(void **state)
{
	const struct policy_ops *policy = policy_find("least-blocks");
	const struct policy_nexus_load loads[2] = { { .inflight = 1, .inflight_bytes = 1 }, { 0 } };
	struct policy_candidate candidates[2] = { { .path_id = 7, .nexus = &loads[0] },
						  { .path_id = 8, .nexus = &loads[1] } };
	const struct policy_io read = READ(100);
	const struct policy_nexus_load idle = { 0 };
	uint64_t memory[4] = { 0 };

	assert_int_equal(policy->choose(memory, candidates, 2, &read), 1);
	candidates[0].nexus = &idle;
	assert_int_equal(policy->choose(memory, candidates, 2, &read), 1);
	candidates[1].path_id = 9;
	assert_int_equal(policy->choose(memory, candidates, 2, &read), 0);
}

static void policies_are_found_by_name_alias_and_number(void **state)
{
	static const char *const names[] = { "failover",           "round-robin",
					     "round-robin-subset", "least-queue-depth",
					     "weighted-paths",     "least-blocks",
					     "least-delay" };
	char list[256] = "";

	for (unsigned int i = 0; i < ARRAY_SIZE(names); i++) {
		const char number[2] = { (char)('1' + i), '\0' };

		assert_string_equal(policy_table[i]->name, names[i]);
		assert_int_equal(policy_table[i]->number, i + 1);
		assert_ptr_equal(policy_find(names[i]), policy_table[i]);
		assert_ptr_equal(policy_find(number), policy_table[i]);
		assert_ptr_equal(policy_find(policy_table[i]->alias), policy_table[i]);
		assert_non_null(policy_table[i]->help);
		strcat(list, i ? ", " : "");
		strcat(list, names[i]);
	}
	assert_null(policy_table[ARRAY_SIZE(names)]);
	assert_string_equal(policy_names(0).text, list);
	assert_string_equal(policy_names(POLICY_HAS_ROLES | POLICY_BATCHES).text,
			    "round-robin-subset");
	assert_string_equal(policy_names(POLICY_BATCHES).text,
			    "round-robin, round-robin-subset, least-queue-depth");
	assert_string_equal(policy_find("service-time")->name, "least-blocks");
	assert_string_equal(policy_find("queue-length")->name, "least-queue-depth");
	assert_null(policy_find("0"));
	assert_null(policy_find("8"));
	assert_null(policy_find("11"));
	assert_null(policy_find(""));
	assert_null(policy_find("round"));
	assert_ptr_equal(policy_find("fail-over-only"), policy_find("1"));
	assert_string_equal(policy_default()->name, "least-queue-depth");
}

/* Policies with one path per group use queue-length only for its count of requests. */
static void each_policy_has_a_kernel_selector(void **state)
{
	static const char *const selectors[][2] = {
		{ "queue-length", "1" },   { "round-robin", "1" },  { "round-robin", "1" },
		{ "queue-length", "1" },   { "queue-length", "1" }, { "service-time", "1 1" },
		{ "service-time", "1 1" },
	};

	for (size_t i = 0; policy_table[i]; i++) {
		assert_string_equal(policy_table[i]->selector, selectors[i][0]);
		assert_string_equal(policy_table[i]->selector_path_args, selectors[i][1]);
	}
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 3] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	tests[ARRAY_SIZE(rows)].name = "least-blocks: tracks its path by ID, not by index";
	tests[ARRAY_SIZE(rows)].test_func = least_blocks_tracks_path_by_id;
	tests[ARRAY_SIZE(rows) + 1].name = "policies are found by name, alias and Microsoft number";
	tests[ARRAY_SIZE(rows) + 1].test_func = policies_are_found_by_name_alias_and_number;
	tests[ARRAY_SIZE(rows) + 2].name = "every policy has a kernel path selector";
	tests[ARRAY_SIZE(rows) + 2].test_func = each_policy_has_a_kernel_selector;
	return cmocka_run_group_tests_name("policy choose", tests, NULL, NULL);
}
