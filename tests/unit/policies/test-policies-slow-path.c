/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Throughput of a policy if one of two paths is 30 ms slower, relative to two fast paths. The
 * client keeps a constant queue depth. Runs in virtual time.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/array.h"
#include "pathd/policy.h"

#define US 1000ULL
#define MS (1000 * US)
#define GOOD_NS (100 * US)
#define SLOW_NS (30 * MS + GOOD_NS)
#define DURATION_NS (10000 * MS)
#define DEPTH_MAX 32

struct row {
	const char *name;
	const char *policy;
	size_t depth;
	unsigned int least_percent, most_percent;
};

static const struct row rows[] = {
	{ "round-robin, depth 1: a slow path stalls nearly all I/O", "round-robin", 1, 0, 2 },
	{ "round-robin, depth 16: a slow path stalls nearly all I/O", "round-robin", 16, 0, 2 },
	{ "least-queue-depth, depth 1: nearly all throughput remains", "least-queue-depth", 1, 97,
	  100 },
	{ "least-queue-depth, depth 4: half of the throughput remains", "least-queue-depth", 4, 48,
	  52 },
	{ "least-queue-depth, depth 5: the fifth command uses the fast path", "least-queue-depth",
	  5, 58, 62 },
	{ "least-queue-depth, depth 16: half of the throughput remains", "least-queue-depth", 16,
	  48, 52 },
	{ "least-queue-depth, depth 32: half of the throughput remains", "least-queue-depth", 32,
	  48, 52 },
};

struct command {
	uint64_t done_ns;
	size_t path;
};

struct sim {
	const struct policy_ops *policy;
	uint64_t memory[POLICY_MEMORY_MAX / sizeof(uint64_t)];
	uint64_t service_ns[2];
	struct policy_nexus_load loads[2];
	struct command commands[DEPTH_MAX];
	size_t depth;
};

static void send(struct sim *sim, struct command *command, uint64_t now_ns)
{
	const struct policy_candidate candidates[2] = { { .path_id = 1, .nexus = &sim->loads[0] },
							{ .path_id = 2, .nexus = &sim->loads[1] } };
	const struct policy_io read = { .bytes = 4096, .is_read = true };

	command->path = sim->policy->choose(sim->memory, candidates, 2, &read);
	command->done_ns = now_ns + sim->service_ns[command->path];
	sim->loads[command->path].inflight++;
}

static struct command *next_done(struct sim *sim)
{
	struct command *next = &sim->commands[0];

	for (size_t i = 1; i < sim->depth; i++)
		if (sim->commands[i].done_ns < next->done_ns)
			next = &sim->commands[i];
	return next;
}

static unsigned int count_ios(const char *policy, size_t depth, uint64_t path_service_ns)
{
	struct sim sim = { .policy = policy_find(policy),
			   .service_ns = { path_service_ns, GOOD_NS },
			   .depth = depth };
	unsigned int count = 0;
	uint64_t now_ns = 0;

	for (size_t i = 0; i < depth; i++)
		send(&sim, &sim.commands[i], 0);
	while (now_ns < DURATION_NS) {
		struct command *command = next_done(&sim);
		struct policy_nexus_load *load = &sim.loads[command->path];

		now_ns = command->done_ns;
		load->inflight--;
		load->latency_ns = policy_latency_update(load->latency_ns,
							 sim.service_ns[command->path]);
		send(&sim, command, now_ns);
		count++;
	}
	return count;
}

static void check_row(void **state)
{
	const struct row *row = *state;
	const unsigned int percent = 100 * count_ios(row->policy, row->depth, SLOW_NS) /
				     count_ios(row->policy, row->depth, GOOD_NS);

	print_message("%s: %u %%\n", row->name, percent);
	assert_in_range(percent, row->least_percent, row->most_percent);
}

/* One request in ten is large, and one in a thousand is a slow flush. */
static void equal_paths_share_requests_of_mixed_sizes(void **state)
{
	struct sim sim = { .policy = policy_default() };
	struct command *command = &sim.commands[0];
	uint32_t random = 1;

	for (unsigned int period = 0; period < 100; period++) {
		unsigned int on_second = 0;

		for (unsigned int i = 0; i < 1000; i++) {
			struct policy_nexus_load *load;
			uint64_t took_ns = GOOD_NS;

			random = random * 1664525 + 1013904223;
			if ((random >> 8) % 10 == 0)
				took_ns = (random >> 8) % 1000 == 0 ? SLOW_NS : 2 * MS;
			send(&sim, command, 0);
			load = &sim.loads[command->path];
			load->inflight--;
			load->latency_ns = policy_latency_update(load->latency_ns, took_ns);
			on_second += command->path == 1;
		}
		assert_in_range(on_second, 450, 550);
	}
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 1] = {
		[ARRAY_SIZE(rows)] = cmocka_unit_test(equal_paths_share_requests_of_mixed_sizes),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("policy slow path", tests, NULL, NULL);
}
