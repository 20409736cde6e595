/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Model checker for joins, fences and unfences, with three nodes, three LUNs and two paths. A schedule
 * sets up a cluster, and then mixes calls and faults, while cluster-model-oracle.c checks the
 * guarantees. This file checks three more:
 *
 * - If the nodes have the same cluster disks, their fences leave one node with all its keys.
 * - When the faults have stopped, an unfence restores each node, after a reboot if it has lost a key.
 * - A LUN can be added or removed while a node is fenced.
 *
 * In a trace, "2b" is the map of node 2 for LUN b.
 * Usage: test-cluster-model [SCHEDULES [FIRST-SEED]], or "seed SEED" to trace one schedule.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cluster-model.h"

#define CLUSTER_ID 0xaabbccddeeff
#define FOREIGN_KEY 0x1122334455660009
#define UNUSED_ID 4
#define SEEDS_PER_SETUP 16 /* they share the result of set_up(), which saves its time */
#define EVENTS_MAX 24
#define LIO_FENCE_MS 9000 /* lets further events follow the end of such a fence */
#define SETTLE_MS 60000   /* longer than all retry delays and time limits */

struct world world;
bool is_tracing;

static uint64_t seed;
static bool is_race; /* all nodes have the same cluster disks, and none registers again */
static struct {
	uint64_t events, fences, races, reboots;
} totals;

void violation(const char *format, ...)
{
	char number[24];
	va_list arguments;

	if (!is_tracing) {
		snprintf(number, sizeof(number), "%" PRIu64, seed);
		execl("/proc/self/exe", "test-cluster-model", "seed", number, NULL);
	}
	printf("not ok 1 - seed %" PRIu64 ": ", seed);
	va_start(arguments, format);
	vprintf(format, arguments);
	va_end(arguments);
	putchar('\n');
	exit(1);
}

/* ---- virtual time ---- */

/* Handles the next event. Returns false, at @end_ms, if none is due by then. */
static bool advance(int32_t end_ms)
{
	int32_t due_ms = NEVER;
	size_t next = 0;

	for (size_t i = 0; i < ARRAY_SIZE(world.timers); i++)
		due_ms = MIN_OF(due_ms, world.timers[i]);
	world.now_ms = MIN_OF(due_ms, end_ms);
	if (due_ms > end_ms)
		return false;
	while (world.timers[next] != due_ms)
		next++;
	world.timers[next] = NEVER;
	world.step++;
	totals.events++;
	if (next >= CALL_TIMERS) {
		struct call *call = &world.calls[next - CALL_TIMERS];

		call_resume(call);
		totals.fences += call->origin.kind == CALL_NONE && call->victim &&
				 call->result == 0;
	} else {
		map_on_timer(&world.nodes[next / MAP_TIMERS / LUNS].maps[next / MAP_TIMERS % LUNS],
			     next % MAP_TIMERS);
	}
	oracle_check();
	return true;
}

static void run_for(int32_t duration_ms)
{
	const int32_t end_ms = world.now_ms + duration_ms;

	while (advance(end_ms))
		continue;
}

static bool is_quiet(const struct map *map)
{
	for (int timer = 0; timer < MAP_TIMERS; timer++)
		if (timer != TIMER_READ && map->timers[timer] != NEVER)
			return false;
	return true;
}

/* Runs until only the periodic reads remain. */
static void settle(void)
{
	const int32_t end_ms = world.now_ms + SETTLE_MS;
	uint32_t step;

	do {
		step = world.step;
		for_each_call(call)
			while (call->origin.kind != CALL_NONE)
				if (!advance(end_ms))
					violation("call %u does not end", call->origin.start_step);
		for_each_node(node)
			for_each_map(map, node)
				while (!is_quiet(map))
					if (!advance(end_ms))
						violation("%s does not come to rest", map->name);
	} while (step != world.step);
}

static const struct call *run_call(struct call wanted)
{
	const struct call *call = call_start(&wanted);

	settle();
	return call;
}

static void expect_success(const struct call *call)
{
	if (call->result < 0)
		violation("a call of node %u fails without a fault: %s", call->node->id,
			  call->fault.text);
}

/* ---- the start ---- */

static void correct_lists(void)
{
	for_each_node(node)
		for (uint16_t i = 0; i < NODES; i++)
			node->list[i] = i + 1;
}

/* Hosts 2 and 3 have been given each other's IDs. */
static void swap_ids(void)
{
	TRACE("the IDs of hosts 2 and 3 are swapped");
	for_each_node(node) {
		node->list[1] = 3;
		node->list[2] = 2;
	}
}

/* One node has missed that another host was added, or has got a new ID. */
static void outdate_list(void)
{
	struct node *node = &world.nodes[choose(NODES)];
	const uint32_t host = (node->id + choose(NODES - 1)) % NODES;

	node->list[host] = choose(2) ? UNUSED_ID : 0;
	TRACE("node %u lists host %u as %u", node->id, host + 1, node->list[host]);
}

static unsigned int cluster_disks_of(struct node *node)
{
	unsigned int disks = 0;

	for_each_map(map, node)
		disks |= (unsigned int)is_cluster_disk(map) << map->array->index;
	return disks;
}

static void join(struct map *map)
{
	struct node *node = map->node;
	const struct call *call =
		run_call((struct call){ { .kind = CALL_JOIN }, node, .map = map });

	if (node->list[node->id - 1] == node->id)
		expect_success(call);
}

static void create_node(struct node *node)
{
	const size_t index = (size_t)(node - world.nodes);

	node->id = (uint16_t)(index + 1);
	node->key = reservation_key(CLUSTER_ID, node->id);
	node->forces_aptpl = choose(2);
	for (uint8_t i = 0; i < LUNS; i++) {
		struct map *map = &node->maps[i];
		const uint32_t other = choose(i + 1);

		node->order[i] = node->order[other];
		node->order[other] = i;
		map->node = node;
		map->array = &world.arrays[i];
		map->timers = &world.timers[(index * LUNS + i) * MAP_TIMERS];
		map->name[0] = (char)('0' + node->id);
		map->name[1] = (char)('a' + i);
		map->is_declared = !is_race && choose(12) == 0;
		if (is_race || map->is_declared || choose(16) != 0)
			map->timers[TIMER_APPEAR] = 0;
	}
}

static void set_up(void)
{
	static const uint32_t targets[] = { 0, SIM_LIO, SIM_TGT };
	uint32_t unjoined_eighths;

	memset(&world, 0, sizeof(world));
	world.random = ~(seed / SEEDS_PER_SETUP);
	is_race = choose(4) == 0;
	unjoined_eighths = is_race ? 0 : choose(4);
	for (size_t i = 0; i < ARRAY_SIZE(world.timers); i++)
		world.timers[i] = NEVER;
	for (int i = 0; i < LUNS; i++) {
		struct array *array = &world.arrays[i];

		array->index = i;
		sim_lun_init(&array->sim, targets[choose(ARRAY_SIZE(targets))]);
		TRACE("LUN %c is on %s", 'a' + i,
		      is_lio(array)   ? "LIO"
		      : is_tgt(array) ? "tgt"
				      : "a standard array");
	}
	for_each_node(node)
		create_node(node);
	correct_lists();
	if (!is_race && choose(16) == 0)
		swap_ids();
	settle();
	for_each_node(node)
		for_each_map(map, node)
			if (map->exists && choose(8) >= unjoined_eighths)
				join(map);
	if (!is_race && world.nodes[0].list[1] == 2 && choose(6) == 0)
		outdate_list();
	if (choose(2))
		world.shared = cluster_disks_of(&world.nodes[0]) |
			       cluster_disks_of(&world.nodes[1]);
	for (int i = 0; i < LUNS; i++)
		world.arrays[i].keeps_aptpl = world.arrays[i].sim.aptpl;
	for_each_node(node)
		for_each_map(map, node)
			map->has_user = map->exists && choose(2);
}

/* ---- calls and faults ---- */

static int32_t choose_duration_ms(void)
{
	static const uint32_t limits_ms[] = { 10, 100, 500, 3000 };

	return (int32_t)choose(limits_ms[choose(ARRAY_SIZE(limits_ms))]);
}

/* An administrator may run pathctl alongside the cluster manager. */
static unsigned int choose_list(void)
{
	return choose(4) ? world.shared : 0;
}

/* Only a name that the list lacks, or a typing error, makes the administrator use an ID. */
static void start_fence(struct node *node, struct node *victim)
{
	const uint16_t id = node->list[victim->id - 1] ?: victim->id;
	const bool is_mistyped = !is_race && choose(32) == 0;

	call_start(&(struct call){ { .kind = CALL_FENCE },
				   node,
				   .victim = victim,
				   .victim_id = is_mistyped ? 11 * id : id,
				   .shared = choose_list() });
}

static void start_unfence(struct node *node)
{
	if (!is_race)
		call_start(&(struct call){ { CALL_UNFENCE, .without_reboot = choose(16) == 0 },
					   .node = node,
					   .shared = choose_list() });
}

/* A cluster manager repeats a fence that has timed out. */
static void kill_call(struct call *call)
{
	call_kill(call);
	if (call->victim && choose(2))
		start_fence(call->node, call->victim);
}

static void set_foreign_key(struct array *array, uint64_t key)
{
	static const struct sim_port port = { "iqn.outside", 1, 1 };
	struct sim_lun *sim = &array->sim;

	TRACE("LUN %c: another cluster %s", 'a' + array->index, key ? "registers" : "unregisters");
	if (array->outside_host == 0)
		array->outside_host = sim_lun_login(sim, &port);
	while (sim_lun_pr_out(sim, array->outside_host, SCSI_PR_REGISTER_AND_IGNORE, 0, 0, key) !=
	       0)
		continue;
	if (key == 0)
		oracle_on_unregister(array);
}

static void fail_paths(struct map *map)
{
	for (int i = 0; i < PATHS; i++)
		map_fail_path(map, i, choose_duration_ms());
}

/* Prefers a map with an outstanding command, because the fault then loses it or its response. */
static struct map *choose_map(void)
{
	struct map *map = NULL;

	for (int i = 0; i < 4 && (!map || map->wire == WIRE_IDLE); i++)
		map = &world.nodes[choose(NODES)].maps[choose(LUNS)];
	return map;
}

static void start_event(void)
{
	struct node *node = &world.nodes[choose(NODES)];
	struct call *call = &world.calls[choose(2)];
	struct map *map = choose_map();
	const uint32_t chance = choose(100);

	world.step++;
	if (chance < 2 && !is_race) {
		world.shared ^= 1U << choose(LUNS);
	} else if (chance < 20) {
		start_fence(node, &world.nodes[(node->id + choose(NODES - 1)) % NODES]);
	} else if (chance < 28) {
		start_unfence(node);
	} else if (chance < 31 && !is_race) {
		call_start(&(struct call){
			{ .kind = CALL_LEAVE }, node, .map = &node->maps[choose(LUNS)] });
	} else if (chance < 38 && !is_race) {
		call_start(&(struct call){ { .kind = CALL_JOIN },
					   node,
					   .map = choose(4) ? &node->maps[choose(LUNS)] : NULL });
	} else if (chance < 40) {
		call_start(&(struct call){
			{ .kind = CALL_CHECK }, .node = node, .shared = choose_list() });
	} else if (chance < 50) {
		for_each_map(written, node)
			map_write(written, (int)choose(PATHS));
	} else if (chance < 66) {
		map_fail_path(map, (int)choose(PATHS), choose_duration_ms());
	} else if (chance < 74) {
		fail_paths(map);
	} else if (chance < 77 && map->exists) {
		map_remove(map, choose_duration_ms());
	} else if (chance < 83 && call->origin.kind != CALL_NONE) {
		kill_call(call);
	} else if (chance >= 83 && chance < 88) {
		node_restart_daemon(map->node);
	} else if (chance >= 88 && chance < 98) {
		node_reboot(node);
		if (choose(2))
			start_unfence(node);
	} else if (chance == 98 && !is_race) {
		array_restart(map->array);
	} else if (chance == 99) {
		set_foreign_key(map->array, FOREIGN_KEY);
	}
	oracle_check();
}

/* ---- the end ---- */

static bool can_write_everywhere(struct node *node)
{
	for_each_map(map, node)
		for (int i = 0; i < PATHS && is_cluster_disk(map); i++)
			if (!oracle_can_write(map, i) || map->array->sim.type == SCSI_PR_TYPE_NONE)
				return false;
	return true;
}

/* After a boot, a node cannot tell its key on tgt from that of another host. */
static bool awaits_unfence(struct node *node)
{
	bool awaits = false;

	for_each_map(map, node) {
		if (sim_lun_count(&map->array->sim, node->key) == 0)
			return false;
		awaits |= is_tgt(map->array) && !map->had_key;
	}
	return awaits && !node->must_reboot;
}

static void check_survivor(void)
{
	totals.races++;
	for_each_node(node)
		if (can_write_everywhere(node) || awaits_unfence(node) || node->has_miscounted ||
		    limit_unconfirmed_keys(node))
			return;
	violation("no node can write on all LUNs after the fences");
}

static void unfence(struct node *node)
{
	const struct call *call = run_call((struct call){
		{ .kind = CALL_UNFENCE }, node, .force = limit_interrupted_join(node) });

	if (call->result == -ENOENT && cluster_disks_of(node) == 0)
		return;
	expect_success(call);
	if (!can_write_everywhere(node))
		violation("node %u cannot write on all paths after its unfence", node->id);
}

static void recover(void)
{
	correct_lists();
	for (int i = 0; i < LUNS; i++)
		if (sim_lun_count(&world.arrays[i].sim, FOREIGN_KEY) > 0)
			set_foreign_key(&world.arrays[i], 0);
	for_each_node(node) {
		for_each_map(map, node)
			map->has_user = false;
		if (node->was_preempted) {
			totals.reboots++;
			node_reboot(node);
			settle();
		}
		unfence(node);
	}
}

/* Nodes 1 and 3 leave a LUN while node 2 is fenced. They join it again, or node 2 returns without it. */
static void check_change_of_luns(int lun)
{
	struct node *absent = &world.nodes[1];
	const struct sim_lun *sim = &world.arrays[lun].sim;
	const unsigned int others = cluster_disks_of(&world.nodes[0]) & ~(1U << lun);

	for_each_node(node)
		if (node->maps[lun].is_declared || others == 0 ||
		    (node != absent && (cluster_disks_of(node) & others) != others))
			return;
	for_each_node(node)
		if (node != absent)
			expect_success(run_call((struct call){
				{ .kind = CALL_LEAVE }, node, .map = &node->maps[lun] }));
	if (choose(2)) {
		join(&world.nodes[0].maps[lun]);
		join(&world.nodes[2].maps[lun]);
		if (sim->type == SCSI_PR_TYPE_NONE)
			violation("the reservation of LUN %c waits for a fenced node", 'a' + lun);
		return;
	}
	node_reboot(absent);
	settle();
	expect_success(
		run_call((struct call){ { .kind = CALL_UNFENCE }, absent, .shared = others }));
	if (absent->maps[lun].is_joined || sim->registration_count > 0)
		violation("node 2 has kept the removed LUN %c", 'a' + lun);
}

/* A second unfence joins the LUNs on which another node has regained its key after the first. */
static void check_last_fence(void)
{
	for_each_node(node)
		for_each_map(map, node)
			if (!map->exists)
				map->timers[TIMER_APPEAR] = world.now_ms;
	settle();
	for_each_node(node)
		unfence(node);
	/* The other nodes have joined a LUN on which an interrupted leave has left this node's key. */
	for_each_map(map, &world.nodes[0])
		if (!is_cluster_disk(map) && map->array->sim.registration_count > 0)
			unfence(&world.nodes[0]);
	if (cluster_disks_of(&world.nodes[0]) == 0)
		return;
	expect_success(run_call((struct call){ { .kind = CALL_CHECK }, .node = &world.nodes[0] }));
	expect_success(run_call((struct call){ { .kind = CALL_FENCE },
					       &world.nodes[0],
					       .victim = &world.nodes[1],
					       .victim_id = 2 }));
	check_change_of_luns((int)choose(LUNS));
}

static void run_schedule(void)
{
	world.random = seed;
	world.has_faults = true;
	TRACE("---- the faults begin");
	for (uint32_t events = 4 + choose(EVENTS_MAX - 3); events > 0; events--) {
		start_event();
		run_for(choose(8) ? (int32_t)choose(choose(2) ? 10 : 100) : choose_duration_ms());
		if (choose(16) == 0)
			run_for(LIO_FENCE_MS);
	}
	world.has_faults = false;
	settle();
	TRACE("---- the faults have stopped");
	if (is_race)
		check_survivor();
	recover();
	if (choose(8) == 0)
		check_last_fence();
}

int main(int argc, char **argv)
{
	static struct world start;
	const uint64_t first = argc > 2 ? strtoull(argv[2], NULL, 0) : 0;
	uint64_t count = argc > 1 ? strtoull(argv[1], NULL, 0) : 5000;

	is_tracing = argc > 2 && strcmp(argv[1], "seed") == 0;
	if (is_tracing)
		count = 1;
	for (seed = first; seed < first + count; seed++) {
		if (seed == first || seed % SEEDS_PER_SETUP == 0) {
			set_up();
			start = world;
		}
		world = start;
		run_schedule();
	}
	printf("ok 1 - %" PRIu64 " schedules: %" PRIu64 " events, %" PRIu64
	       " successful fences, %" PRIu64 " races, %" PRIu64 " reboots to recover\n",
	       count, totals.events, totals.fences, totals.races, totals.reboots);
	return 0;
}
