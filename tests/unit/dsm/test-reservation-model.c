/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Randomized cluster simulation, in which any event can occur at any time. The invariants are in
 * reservation-oracle.c. In addition, every run must reach a steady state.
 *
 * Usage: test-dsm-reservation-model [RUNS [FIRST-SEED]], or "seed SEED" to trace a single run.
 * FIRST-SEED defaults to $PATHD_TEST_SEED, or to 0. The seed of each failed run is printed.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"

#include "model-events.h"

#define RUNS 100000
#define EVENTS 24          /* per run */
#define CONVERGE_MS 260000 /* time to reach a steady state; a nexus backs off up to 60 s */
#define QUIET_MS 120000    /* how long the steady state is observed */
#define QUIET_CHECK_MS 30000
#define QUIET_COMMANDS 40 /* limit per node in that time; each port group is polled */

/* SplitMix64 by Sebastiano Vigna, public domain. It has no weak seeds. */
static uint32_t choose_random(void *owner, uint32_t count)
{
	uint64_t *state = owner;
	uint64_t mixed = *state += 0x9e3779b97f4a7c15;

	mixed = (mixed ^ mixed >> 30) * 0xbf58476d1ce4e5b9;
	mixed = (mixed ^ mixed >> 27) * 0x94d049bb133111eb;
	return (uint32_t)((mixed ^ mixed >> 31) >> 32) % count;
}

static uint32_t choose(struct rig *rig, uint32_t count)
{
	return rig->choose(rig->owner, count);
}

static const uint32_t targets[] = {
	0,
	SIM_TGT,
	SIM_LIO,
	SIM_LIO | SIM_ONE_WRITES,
	SIM_NO_ABORT,
	SIM_NO_FULL_STATUS,
	SIM_INITIATOR_REGISTERS,
};

/* The types that the [reservation] section accepts. */
static const enum scsi_pr_type types[] = {
	SCSI_PR_TYPE_NONE,
	SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS,
	SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS,
	SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS,
	SCSI_PR_EXCLUSIVE_ACCESS_ALL_REGISTRANTS,
};

/* Nodes normally have the same configuration, but differ while an administrator changes it. */
static void choose_types(struct rig *rig)
{
	const enum scsi_pr_type type = types[choose(rig, ARRAY_SIZE(types))];

	for (size_t i = 0; i < rig->node_count; i++)
		rig->nodes[i].config.type = choose(rig, 4) == 1
						    ? types[choose(rig, ARRAY_SIZE(types))]
						    : type;
}

static void write_all(struct rig *rig)
{
	for (size_t i = 0; i < rig->node_count; i++)
		rig_write(rig, i);
}

static void bring_up(struct rig *rig)
{
	for (size_t i = 0; i < rig->node_count; i++) {
		rig_restart(rig, i, "");
		for (size_t k = 0; k < rig->nodes[i].path_count; k++)
			rig_up(rig, i, k);
	}
}

/* Stop injecting errors. All nodes must converge, and then send only periodic checks. */
static void check_steady_state(struct rig *rig)
{
	uint32_t commands[RIG_NODES_MAX], generation;

	rig->trouble = rig->late = rig->slow = false;
	rig->unit.crowd = 0;
	for (size_t i = 0; i < rig->node_count; i++) {
		rig->nodes[i].absent = false;
		rig->nodes[i].steps_left = 0;
		rig->nodes[i].disk_error = 0;
		for (size_t k = 0; k < rig->nodes[i].path_count; k++)
			rig->nodes[i].paths[k].pr_out_mode = RIG_NORMAL;
		rig->nodes[i].config.check_interval_ms = QUIET_CHECK_MS;
	}
	bring_up(rig);
	/*
	 * A node detects a path's lost key only by writing there, and writes choose paths at
	 * random.
	 */
	for (int i = 0; i < 104; i++) {
		write_all(rig);
		rig_run(rig, CONVERGE_MS / 104);
	}
	for (size_t i = 0; i < rig->node_count; i++)
		commands[i] = rig->nodes[i].commands;
	generation = rig->unit.generation;
	for (int i = 0; i < 4; i++) {
		write_all(rig);
		rig_run(rig, QUIET_MS / 4);
	}
	if (!rig->broken && rig->unit.generation != generation)
		rig->broken = "registrations keep changing in the steady state";
	for (size_t i = 0; i < rig->node_count && !rig->broken; i++) {
		rig->failed_node = i;
		if (rig->nodes[i].commands - commands[i] > QUIET_COMMANDS)
			rig->broken = "too many commands in the steady state";
	}
}

static void run(struct rig *rig, uint64_t seed, bool trace)
{
	uint64_t state = seed;

	rig_start(rig, targets[choose_random(&state, ARRAY_SIZE(targets))],
		  2 + choose_random(&state, RIG_NODES_MAX - 1), 2 + choose_random(&state, 2));
	rig->choose = choose_random;
	rig->owner = &state;
	rig->trouble = true;
	for (size_t i = 0; i < rig->node_count; i++)
		rig->nodes[i].config.rejoin = choose(rig, 2);
	choose_types(rig);
	model_prepare(rig);
	rig->trace = trace;
	rig_trace(rig, 0, "and %zu more nodes, %zu paths each, LUN quirks %#x; %s",
		  rig->node_count - 1, rig->nodes[0].path_count, rig->unit.quirks, model_kinds());
	bring_up(rig);
	rig_run(rig, 2000);
	for (int i = 0; i < EVENTS && !rig->broken; i++) {
		write_all(rig);
		model_next_event(rig);
		write_all(rig);
		rig_run(rig, 1U << choose(rig, 12));
	}
	if (!rig->broken)
		check_steady_state(rig);
}

/* Returns false, after printing the seed, if an invariant was violated. */
static bool run_seed(struct rig *rig, uint64_t seed, bool trace)
{
	run(rig, seed, trace);
	if (rig->broken)
		printf("seed %llu, node %zu, %llu ms: %s (%s)\n", (unsigned long long)seed,
		       rig->failed_node + 1, (unsigned long long)rig->now_ms, rig->broken,
		       model_kinds());
	return !rig->broken;
}

static uint64_t read_number(int argc, char **argv, int index, uint64_t otherwise)
{
	return argc > index ? strtoull(argv[index], NULL, 0) : otherwise;
}

int main(int argc, char **argv)
{
	const bool one = argc == 3 && strcmp(argv[1], "seed") == 0;
	const uint64_t runs = one ? 1 : read_number(argc, argv, 1, RUNS);
	struct rig *rig = rig_new();
	uint64_t broken = 0;
	const char *seed = getenv("PATHD_TEST_SEED");
	const uint32_t first = (uint32_t)read_number(argc, argv, 2,
						     seed ? strtoull(seed, NULL, 0) : 0);

	for (uint64_t i = 0; i < runs; i++)
		broken += !run_seed(rig, first + i, one);
	rig_free(rig);
	printf("%s 1 - randomized cluster simulation: %llu runs from seed %u, %llu failed\n",
	       broken == 0 ? "ok" : "not ok", (unsigned long long)runs, first,
	       (unsigned long long)broken);
	return broken == 0 ? 0 : 1;
}
