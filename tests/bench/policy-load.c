/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Measures the thread CPU time of one path selection, that is, of a policy's choose() with PATHS
 * paths. The load counters of each nexus are on separate cache lines and change between calls.
 *
 * Usage: policy-load POLICY PATHS
 * Prints "ns_per_choice X".
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "pathd/policy.h"

#define CHOICES 4000000U
#define NEXUS_BYTES 512 /* a session is larger than a cache line */

struct load {
	const struct policy_ops *policy;
	uint64_t memory[POLICY_MEMORY_MAX / sizeof(uint64_t)];
	struct policy_candidate candidates[POLICY_PATHS_MAX];
	struct policy_nexus_load *nexuses[POLICY_PATHS_MAX];
	struct policy_estimate estimates[POLICY_PATHS_MAX];
	size_t count;
	uint64_t random; /* state of a linear congruential generator */
};

static double cpu_seconds(void)
{
	struct timespec now;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static size_t one_io(struct load *load)
{
	struct policy_io io = { .bytes = 4096, .is_read = true };
	size_t chosen;

	load->random = load->random * 6364136223846793005ULL + 1442695040888963407ULL;
	io.lba = load->random >> 40;
	chosen = load->policy->choose(load->memory, load->candidates, load->count, &io);
	load->candidates[chosen].next_lba = io.lba + 8;
	load->nexuses[chosen]->inflight += (uint32_t)(load->random >> 33) & 1;
	load->nexuses[chosen]->inflight_bytes += 4096;
	return chosen;
}

static void prepare(struct load *load)
{
	for (size_t i = 0; i < load->count; i++) {
		load->nexuses[i] = calloc(1, NEXUS_BYTES);
		if (!load->nexuses[i])
			exit(1);
		load->candidates[i] = (struct policy_candidate){
			.path_id = (uint32_t)(100 + i),
			.weight = (uint32_t)(1 + i),
			.nexus = load->nexuses[i],
			.estimate = &load->estimates[i],
		};
		if (load->policy->learn)
			load->policy->learn(&load->estimates[i], 100000 * (i + 1), 4096);
	}
}

int main(int argc, char **argv)
{
	static struct load load = { .random = 1 };
	size_t check = 0;
	double begin;

	if (argc == 3)
		load.policy = policy_find(argv[1]);
	if (load.policy)
		load.count = strtoul(argv[2], NULL, 10);
	if (load.count < 1 || load.count > POLICY_PATHS_MAX) {
		fprintf(stderr, "usage: policy-load POLICY PATHS\npolicies: %s\n",
			policy_names(0).text);
		return 2;
	}
	prepare(&load);
	for (unsigned int i = 0; i < CHOICES / 10; i++)
		check += one_io(&load);
	begin = cpu_seconds();
	for (unsigned int i = 0; i < CHOICES; i++)
		check += one_io(&load);
	printf("ns_per_choice %.2f check %zu\n", (cpu_seconds() - begin) * 1e9 / CHOICES, check);
	for (size_t i = 0; i < load.count; i++)
		free(load.nexuses[i]);
	return 0;
}
