/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Model checker for fencing with an arbiter. Each schedule is a random sequence of faults and
 * commands, during which cluster-oracle.c checks the guarantees. Then the faults end, the cluster
 * must work again, and it must pass a drill.
 *
 * Usage: test-dsm-cluster-model [SCHEDULES [FIRST-SEED]], or "seed SEED" to trace one schedule.
 * FIRST-SEED defaults to $PATHD_TEST_SEED, or to 0. It stops at the first schedule that fails.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-fixture.h"

#define SCHEDULES 10000
#define EVENTS 20
#define SETTLE_MS 70000 /* a path backs off for up to 60 s */
#define MIRROR 2        /* a LUN of the second array */

static size_t other_node(struct world *world, size_t node)
{
	return (node + 1 + world_choose(world, NODES - 1)) % NODES;
}

static struct host_command *submit(struct world *world, size_t node, enum dsm_reservation_op op,
				   size_t lun)
{
	return host_submit(world, node, &(struct dsm_reservation_request){ .op = op }, lun);
}

static struct host_command *fence(struct world *world, size_t node, size_t victim, size_t lun)
{
	const struct dsm_reservation_request request = { .op = DSM_RESERVATION_FENCE,
							 .key = key_of(victim) };

	return host_submit(world, node, &request, lun);
}

static struct host_command *force(struct world *world, size_t node, enum dsm_reservation_op op,
				  uint64_t key)
{
	const struct dsm_reservation_request request = { .op = op, .key = key, .force = true };

	return host_submit(world, node, &request, ALL_LUNS);
}

static struct host_command *add_disk(struct world *world, size_t node)
{
	const struct dsm_reservation_request join = { .op = DSM_RESERVATION_JOIN,
						      .force = world->stray_key };

	host_declare(world, node, SPARE);
	return host_submit(world, node, &join, SPARE);
}

static struct host_command *unfence_without_reboot(struct world *world, size_t node, size_t lun)
{
	struct host_command *command = submit(world, node, DSM_RESERVATION_UNFENCE, lun);

	if (command)
		command->dsm.without_reboot = true;
	return command;
}

/* Returns true if the watchdog script has rebooted the node. */
static bool run_watchdog(struct world *world, size_t node)
{
	const struct host *host = &world->hosts[node];

	if (!host->running || dsm_cluster_reboot_reason(&host->cluster, NULL) == DSM_REBOOT_NONE)
		return false;
	host_power_off(world, node);
	host_start(world, node);
	return true;
}

static void set_links(struct world *world, size_t node, size_t array, bool up)
{
	for (size_t gateway = 0; gateway < GATEWAYS; gateway++)
		host_set_link(world, node, array, gateway, up);
}

static void repair_host(struct world *world, size_t node)
{
	host_set_database_fails(world, node, false);
	for (size_t array = 0; array < ARRAYS; array++) {
		host_set_stalled(world, node, array, false);
		set_links(world, node, array, true);
	}
	for (size_t lun = 0; lun < LUNS; lun++)
		host_set_masked(world, node, lun, false);
}

/* ---- random events ---- */

enum event {
	FENCE,
	FENCE_STOPPED_NODE,
	FENCE_ONE_LUN,
	RACE,
	UNFENCE,
	JOIN,
	LEAVE,
	VERIFY,
	ATTACH,
	DETACH,
	FLAP_LINK,
	CUT_LINK,
	CUT_ARRAY,
	STALL_ARRAY,
	RESTART_ARRAY,
	REPAIR,
	CRASH,
	REBOOT,
	POWER_OFF,
	START,
	WRITE,
	MOUNT,
	UNMOUNT,
	ADD_DISK,
	MASK,
	TOOL_PREEMPT,
	WATCHDOG,
	OVERRIDE,
	EVENT_COUNT,
};

static void run_command_event(struct world *world, enum event event, size_t node, size_t lun)
{
	const size_t other = other_node(world, node);
	const size_t scope = world_choose(world, 2) ? ALL_LUNS : lun;

	if (event == FENCE_STOPPED_NODE)
		host_crash(world, other);
	if (event == RACE)
		fence(world, other, node, ALL_LUNS);
	if (event <= RACE)
		fence(world, node, other, event == FENCE_ONE_LUN ? lun : ALL_LUNS);
	else
		submit(world, node,
		       event == UNFENCE ? DSM_RESERVATION_UNFENCE
		       : event == JOIN  ? DSM_RESERVATION_JOIN
		       : event == LEAVE ? DSM_RESERVATION_LEAVE
					: DSM_RESERVATION_VERIFY,
		       scope);
}

static void run_event(struct world *world, enum event event)
{
	const size_t node = world_choose(world, NODES), lun = world_choose(world, LUNS);
	const size_t array = array_of(lun), gateway = world_choose(world, GATEWAYS);

	switch (event) {
	case ATTACH:
	case DETACH:
		host_set_attached(world, node, lun, event == ATTACH || lun == ARBITER);
		break;
	case FLAP_LINK:
	case CUT_LINK:
		host_set_link(world, node, array, gateway, false);
		host_set_link(world, node, array, gateway, event == FLAP_LINK);
		break;
	case CUT_ARRAY:
		set_links(world, node, array, false);
		break;
	case STALL_ARRAY:
		host_set_stalled(world, node, array, true);
		break;
	case RESTART_ARRAY:
		array_restart(world, array);
		break;
	case REPAIR:
		repair_host(world, node);
		break;
	case CRASH:
		host_crash(world, node);
		break;
	case REBOOT:
		host_power_off(world, node);
		host_start(world, node);
		break;
	case POWER_OFF:
		host_power_off(world, node);
		break;
	case START:
		host_start(world, node);
		break;
	case WRITE:
		host_write(world, node);
		break;
	case MOUNT:
	case UNMOUNT:
		host_set_mounted(world, node, lun, event == MOUNT);
		break;
	case ADD_DISK:
		if (world->hosts[node].luns[SPARE].plain)
			add_disk(world, node);
		break;
	case MASK:
		host_set_masked(world, node, lun, lun != ARBITER);
		break;
	case TOOL_PREEMPT:
		if (lun != ARBITER)
			tool_preempt(world, node, lun);
		break;
	case WATCHDOG:
		run_watchdog(world, node);
		break;
	case OVERRIDE:
		for (size_t each = 0; each < LUNS; each++)
			host_set_mounted(world, node, each, false);
		unfence_without_reboot(world, node, ALL_LUNS);
		break;
	default:
		run_command_event(world, event, node, lun);
	}
	oracle_check(world);
}

/* Each schedule uses only some kinds of events, so that those occur often enough to interact. */
static void run_faults(struct world *world)
{
	uint32_t kinds = 1U << FENCE | 1U << REPAIR;

	for (int kind = 0; kind < EVENT_COUNT; kind++)
		kinds |= (uint32_t)(world_choose(world, 5) < 2) << kind;
	for (size_t i = 0; i < NODES * LUNS && kinds >> MOUNT & 1; i++)
		host_set_mounted(world, i / LUNS, i % LUNS, world_choose(world, 2));
	world->slow = true;
	world->faulty = world_choose(world, 4) == 0;
	for (int count = 0; count < EVENTS && !world->broken;) {
		const enum event event = world_choose(world, EVENT_COUNT);

		if (!(kinds >> event & 1))
			continue;
		if (world->bad_disks && world_choose(world, 3) == 0)
			host_set_database_fails(world, world_choose(world, NODES), true);
		run_event(world, event);
		world_run(world, 1U << world_choose(world, 14));
		count++;
	}
	world->slow = world->faulty = false;
}

/* ---- after the faults ---- */

static bool finishes(struct world *world, const struct host_command *command)
{
	for (int i = 0; command && command->running && i < 1000 && !world->broken; i++)
		world_run(world, 100);
	return command && !command->running && command->result == 0;
}

static void expect(struct world *world, size_t node, bool condition, const char *what)
{
	if (!condition)
		oracle_fail(world, node, what);
}

static bool uses_all_paths(struct world *world, size_t node, size_t lun)
{
	return !world->hosts[node].luns[lun].attached ||
	       (host_can_write(world, node, lun, 0) && host_can_write(world, node, lun, 1));
}

/* A node that was interrupted while it registered may not recognize its own key. */
static bool is_taken_for_duplicate(const struct host *host)
{
	return host->intent == DSM_RESERVATION_DUPLICATE_ID ||
	       (host->may_suspect_fence && host->commands[0].result == -EKEYREJECTED);
}

static void check_reserved(struct world *world, size_t lun)
{
	bool all_attached = true;

	for (size_t node = 0; node < NODES; node++)
		all_attached &= world->hosts[node].luns[lun].attached;
	expect(world, 0, !all_attached || world_table(world, lun, 0)->type != SCSI_PR_TYPE_NONE,
	       "1: a LUN is not reserved although all nodes have joined");
}

/* The first reservation of the arbiter waits for all listed nodes, even those without storage. */
static void reserve_arbiter(struct world *world)
{
	const struct dsm_reservation_request request = { .op = DSM_RESERVATION_RESERVE,
							 .force = true };

	finishes(world, host_submit(world, 0, &request, ARBITER));
	world_run(world, 2 * CHECK_MS);
}

static void remove_stray_key(struct world *world)
{
	const struct dsm_reservation_request preempt = { .op = DSM_RESERVATION_PREEMPT,
							 .key = STRAY_KEY,
							 .force = true };
	bool blocks_fence = false;

	for (size_t node = 0; node < NODES; node++)
		blocks_fence |= !world->hosts[node].luns[SPARE].attached;
	for (size_t node = 0; node < NODES && blocks_fence; node++)
		finishes(world, host_submit(world, node, &preempt, SPARE));
	world_run(world, CHECK_MS);
}

static void stop_old_users(struct world *world, size_t node)
{
	for (size_t lun = 0; lun < LUNS; lun++)
		if (world->hosts[node].luns[lun].dsm.old_users == DSM_OLD_USERS_FOUND)
			host_set_mounted(world, node, lun, false);
}

/* Run the commands that `pathctl status` names. A node may have to wait for a former member. */
static void recover(struct world *world)
{
	for (size_t node = 0; node < NODES; node++) {
		host_start(world, node);
		for (size_t lun = MIRROR; lun < LUNS && world->separate_keys; lun++)
			host_set_attached(world, node, lun, false);
	}
	world_run(world, 100);
	for (size_t node = 0; node < NODES; node++)
		run_watchdog(world, node);
	world_run(world, 100);
	for (size_t turn = 0; turn < 3 * NODES; turn++) {
		const size_t node = turn % NODES;
		const struct dsm_reservation_request unfence = {
			.op = DSM_RESERVATION_UNFENCE,
			.force = is_taken_for_duplicate(&world->hosts[node]),
		};
		/* A forced request for all LUNs fails on one with a foreign key. */
		const bool done =
			unfence.force && world->stray_key
				? finishes(world, host_submit(world, node, &unfence, ARBITER)) &&
					  finishes(world, submit(world, node,
								 DSM_RESERVATION_UNFENCE, ALL_LUNS))
				: finishes(world, host_submit(world, node, &unfence, ALL_LUNS));

		stop_old_users(world, node);
		if (turn < NODES && world->hosts[node].reboot == DSM_REBOOT_DISK_ADDED)
			run_watchdog(world,
				     node); /* a node before it has registered on SPARE again */
		expect(world, node, !run_watchdog(world, node),
		       "4: a node must reboot again although the faults have ended");
		if (unfence.force) /* its next check preempts old keys, and the others must see that */
			world_run(world, 3 * CHECK_MS);
		expect(world, node, done || turn < 2 * NODES,
		       "4: an unfence fails after the faults");
	}
	world->hosts[0].luns[SPARE].unmapped = false;
	for (size_t node = 0; node < NODES; node++) {
		const bool must_add = world->hosts[node].luns[SPARE].plain ||
				      (world->stray_key && !uses_all_paths(world, node, SPARE));

		if (must_add && !finishes(world, add_disk(world, node))) {
			stop_old_users(world, node);
			finishes(world, add_disk(world, node));
		}
	}
	for (size_t i = 0; i < NODES * LUNS; i++)
		if (host_record(&world->hosts[i / LUNS], i % LUNS)->use == DSM_USE_RETURNING)
			finishes(world, submit(world, i / LUNS, DSM_RESERVATION_JOIN, i % LUNS));
	if (world->stray_key)
		remove_stray_key(world);
	if (world->diskless)
		reserve_arbiter(world);
	world_run(world, 2000);
	for (size_t node = 0; node < NODES; node++)
		host_write(world, node);
	world_run(world, 2000);
	for (size_t node = 0; node < NODES; node++) {
		for (size_t lun = 0; lun < LUNS; lun++)
			expect(world, node, uses_all_paths(world, node, lun),
			       "4: a node cannot use a LUN after the faults");
		for (size_t lun = 0; lun < LUNS; lun++)
			host_set_mounted(world, node, lun, false);
		world->hosts[node].may_suspect_fence = world->hosts[node].key_survived = false;
	}
	for (size_t lun = 0; lun < LUNS; lun++)
		check_reserved(world, lun);
	world->arbiter_restarted = false;
}

/* The fencing node has just rebooted, and is busy with other commands. */
static void drill_fence(struct world *world, size_t node, size_t victim)
{
	const struct host_command *first, *second;

	host_crash(world, victim);
	host_power_off(world, node);
	host_start(world, node);
	if (world->quirks[0] & SIM_HIDES_APTPL_KEYS) /* it cannot exclude a forced fence */
		finishes(world, submit(world, node, DSM_RESERVATION_UNFENCE, ALL_LUNS));
	host_set_database_fails(world, node, world->bad_disks);
	submit(world, node, DSM_RESERVATION_VERIFY, ALL_LUNS);
	first = fence(world, node, victim, ALL_LUNS);
	second = fence(world, node, victim, ALL_LUNS);
	expect(world, node, finishes(world, first) && finishes(world, second),
	       "4: routine operation blocks a fence");
	world_run(world, CHECK_MS + 1500);
	oracle_check_open_luns(world);
}

static void drill_survivors_reboot(struct world *world, size_t node, size_t victim)
{
	host_crash(world, victim);
	finishes(world, fence(world, node, victim, ALL_LUNS));
	for (size_t each = 0; each < NODES; each++) {
		if (each == victim)
			continue;
		host_power_off(world, each);
		host_start(world, each);
	}
	world_run(world, CHECK_MS);
}

static void drill_attach_while_fenced(struct world *world, size_t node, size_t victim)
{
	host_power_off(world, victim);
	finishes(world, fence(world, node, victim, ALL_LUNS));
	host_set_attached(world, node, ARBITER + 1, true);
	finishes(world, submit(world, node, DSM_RESERVATION_UNFENCE, ALL_LUNS));
	world_run(world, 1000);
	finishes(world, submit(world, node, DSM_RESERVATION_JOIN, ARBITER + 1));
	expect(world, node, uses_all_paths(world, node, ARBITER + 1),
	       "4: a fenced node keeps a new cluster disk closed");
}

static void drill_retired_lun(struct world *world, size_t node, size_t victim)
{
	const struct sim_lun *table = world_table(world, SPARE, 0);
	bool ready;

	host_power_off(world, victim);
	finishes(world, fence(world, node, victim, ALL_LUNS));
	for (size_t each = 0; each < NODES; each++)
		finishes(world, submit(world, each, DSM_RESERVATION_LEAVE, SPARE));
	if (world_choose(world, 2))
		array_restart(world, array_of(SPARE));
	if (table->registration_count > 0)
		return;
	for (int boots = 0; boots < 2; boots++) {
		host_power_off(world, victim);
		host_start(world, victim);
		world_run(world, 1U << world_choose(world, 12));
		expect(world, victim,
		       finishes(world, submit(world, victim, DSM_RESERVATION_UNFENCE, ALL_LUNS)),
		       "4: a retired LUN fails an unfence");
		world_run(world, 1000);
		expect(world, victim, table->registration_count == 0,
		       "4: a returning node revives a retired LUN");
	}
	set_links(world, victim, array_of(SPARE), world_choose(world, 2));
	ready = finishes(world, submit(world, victim, DSM_RESERVATION_CHECK_FENCE, ALL_LUNS));
	expect(world, victim, finishes(world, fence(world, victim, node, ALL_LUNS)) == ready,
	       "5: a fence and its check disagree");
	expect(world, victim, table->registration_count == 0, "4: a fence revives a retired LUN");
}

/*
 * The victim uses a plain LUN, and misses that it becomes a cluster disk and is fenced. The LUN may
 * get its map only after the unfence.
 */
static void drill_unnoticed_disk(struct world *world, size_t node, size_t victim)
{
	for (size_t each = 0; each < NODES; each++)
		finishes(world, submit(world, each, DSM_RESERVATION_LEAVE, SPARE));
	if (world->separate_keys || world_table(world, SPARE, 0)->registration_count > 0)
		return;
	for (size_t each = 0; each < NODES; each++)
		host_retire(world, each, SPARE);
	if (world_choose(world, 2)) { /* it is no member during this boot */
		host_power_off(world, victim);
		world->hosts[victim].luns[SPARE].unmapped = world_choose(world, 2);
		finishes(world, fence(world, node, victim, ALL_LUNS));
		host_start(world, victim);
	}
	world_run(world, 1000);
	host_set_mounted(world, victim, SPARE, true);
	host_crash(world, victim);
	finishes(world, add_disk(world, node));
	finishes(world, fence(world, node, victim, ALL_LUNS));
	host_set_stalled(world, victim, array_of(SPARE), world_choose(world, 2));
	host_start(world, victim);
	finishes(world, submit(world, victim, DSM_RESERVATION_UNFENCE, ALL_LUNS));
	repair_host(world, victim);
	world->hosts[victim].luns[SPARE].unmapped = false;
	world_run(world, 4 * CHECK_MS);
}

/* All nodes return at about the same time after a power failure. */
static void drill_cold_start(struct world *world, size_t node, size_t other)
{
	bool shared = true;

	for (size_t each = 0; each < NODES; each++) {
		host_power_off(world, each);
		shared &= world->hosts[each].luns[MIRROR].attached;
	}
	for (size_t array = 0; array < ARRAYS; array++)
		array_restart(world, array);
	for (size_t each = 0; each < NODES; each++) {
		host_start(world, each);
		submit(world, each, DSM_RESERVATION_UNFENCE, ALL_LUNS);
		world_run(world, world_choose(world, 30));
	}
	world_run(world, 3000);
	expect(world, node, !shared || uses_all_paths(world, node, MIRROR),
	       "4: nodes that start together wait for each other");
}

static void drill_race(struct world *world, size_t node, size_t victim)
{
	const struct host_command *first = fence(world, node, victim, ALL_LUNS);
	const struct host_command *second;

	world_run(world, world_choose(world, 8));
	second = fence(world, victim, node, ALL_LUNS);
	expect(world, node, finishes(world, first) + finishes(world, second) == 1,
	       "2: a race does not have exactly one winner");
}

static void drill_arbiter_down(struct world *world, size_t node, size_t victim)
{
	set_links(world, node, 0, false);
	host_set_link(world, node, 1, 0, false);
	host_set_link(world, node, 1, 0, true);
	expect(world, node, !finishes(world, fence(world, node, victim, ALL_LUNS)),
	       "3: a fence succeeds without the arbiter");
	expect(world, node, uses_all_paths(world, node, MIRROR),
	       "4: an open LUN stops working without the arbiter");
}

static void drill_arbiter_restart(struct world *world, size_t node, size_t other)
{
	host_set_mounted(world, node, MIRROR, true);
	host_crash(world, other);
	array_restart(world, 0);
	world_run(world, CHECK_MS);
	expect(world, node, finishes(world, unfence_without_reboot(world, node, ARBITER)),
	       "4: the override fails after a restart of the arbiter");
	world_run(world, CHECK_MS);
	expect(world, node,
	       uses_all_paths(world, node, MIRROR) && uses_all_paths(world, other, MIRROR),
	       "4: a restart of the arbiter stops an open LUN");
}

static void drill_fence_after_restart(struct world *world, size_t node, size_t victim)
{
	host_set_mounted(world, victim, world_choose(world, LUNS), true);
	array_restart(world, 0);
	world_run(world, 1000);
	finishes(world, unfence_without_reboot(world, node, ARBITER));
	finishes(world, fence(world, node, victim, ALL_LUNS));
	finishes(world, submit(world, victim, DSM_RESERVATION_UNFENCE, ALL_LUNS));
}

static void drill_leave_in_use(struct world *world, size_t node, size_t victim)
{
	struct host_command *leave = submit(world, victim, DSM_RESERVATION_LEAVE, ALL_LUNS);

	host_set_mounted(world, victim, world_choose(world, LUNS), true);
	leave->dsm.only_if_unused = false;
	finishes(world, leave);
	finishes(world, fence(world, node, victim, ALL_LUNS));
	host_crash(world, victim);
	host_start(world, victim);
	finishes(world, submit(world, victim, DSM_RESERVATION_JOIN, ALL_LUNS));
}

/* Only the watchdog acts, and the cluster manager, which unfences a node after each boot. */
static void drill_unattended_restart(struct world *world, size_t node, size_t victim)
{
	for (size_t array = 0; array < ARRAYS; array++)
		array_restart(world, array);
	world_run(world, CHECK_MS);
	for (size_t each = 0; each < NODES; each++) {
		if (run_watchdog(world, each))
			submit(world, each, DSM_RESERVATION_UNFENCE, ALL_LUNS);
		world_run(world, 1U << world_choose(world, 12));
	}
	world_run(world, 2 * CHECK_MS);
	expect(world, node, !run_watchdog(world, node) && uses_all_paths(world, node, ARBITER),
	       "4: a node needs more than one reboot after a restart of the arrays");
}

static void drill_array_restart(struct world *world, size_t node, size_t other)
{
	host_set_database_fails(world, node, world->bad_disks);
	array_restart(world, 1);
	world_run(world, CHECK_MS);
	expect(world, node,
	       uses_all_paths(world, node, MIRROR) && uses_all_paths(world, other, MIRROR),
	       "4: a member does not register again after a restart of another array");
}

/* One node returns after a power failure of the whole site. */
static void drill_power_failure(struct world *world, size_t node, size_t victim)
{
	bool ready;

	for (size_t each = 0; each < NODES; each++)
		host_power_off(world, each);
	for (size_t array = 0; array < ARRAYS; array++)
		array_restart(world, array);
	host_start(world, node);
	world_run(world, 1000);
	finishes(world, submit(world, node, DSM_RESERVATION_UNFENCE, ARBITER));
	ready = finishes(world, submit(world, node, DSM_RESERVATION_CHECK_FENCE, ALL_LUNS));
	if (!finishes(world, fence(world, node, victim, ALL_LUNS))) {
		expect(world, node, !ready, "5: a fence fails although its check has succeeded");
		expect(world, node,
		       finishes(world, force(world, node, DSM_RESERVATION_FENCE, key_of(victim))),
		       "4: a forced fence fails after a power failure");
	}
	host_start(world, victim);
	world_run(world, CHECK_MS);
}

/* The check of a fence succeeds exactly if every other node can be fenced. */
static void fence_all_others(struct world *world, size_t node)
{
	bool ready, fenced = true;

	world_run(world, CHECK_MS + 1500);
	ready = finishes(world, submit(world, node, DSM_RESERVATION_CHECK_FENCE, ALL_LUNS));
	for (size_t victim = 0; victim < NODES; victim++) {
		if (victim == node)
			continue;
		fenced &= finishes(world, fence(world, node, victim, ALL_LUNS));
		for (size_t lun = 0; lun < LUNS; lun++)
			expect(world, node,
			       !world->hosts[node].luns[lun].dsm.pr ||
				       !oracle_has_key(world, victim, lun),
			       "3: a fence leaves a key that it could remove");
	}
	expect(world, node, ready == fenced || (fenced && world->diskless),
	       "5: the fences of all nodes and their check disagree");
}

static void drill_unknown_key(struct world *world, size_t node, size_t other)
{
	const uint64_t key = world->listed && world_choose(world, 2) ? key_of(8) : STRAY_KEY;

	tool_register(world, ARBITER, key); /* the members would remove a non-member's key */
	tool_register(world, ARBITER + 1, key);
	fence_all_others(world, node);
}

static void drill_plain_disk(struct world *world, size_t node, size_t other)
{
	struct host_lun *own = &world->hosts[node].luns[SPARE];

	if (own->had_key || world->separate_keys)
		return;
	own->plain = own->unmapped = true;
	host_set_attached(world, node, SPARE, true);
	fence_all_others(world, node);
}

/* One seed in five uses LUNs whose READ FULL STATUS is misleading. */
static uint32_t choose_target(struct world *world, uint64_t seed)
{
	static const uint32_t targets[] = { 0, SIM_TGT, SIM_LIO, SIM_NO_ABORT, SIM_NO_FULL_STATUS };
	static const uint32_t misleading[] = { SIM_REVERSED_ISID, SIM_OPAQUE_NAMES,
					       SIM_OTHER_PORT_IDS, SIM_SPDK,
					       SIM_SPDK | SIM_REUSES_LOGINS };

	return seed % 5 == 2 ? misleading[world_choose(world, ARRAY_SIZE(misleading))]
			     : targets[world_choose(world, ARRAY_SIZE(targets))];
}

static void run_schedule(struct world *world, uint64_t seed, bool trace)
{
	static void (*const drills[])(struct world * world, size_t node, size_t other) = {
		drill_fence,
		drill_race,
		drill_arbiter_down,
		drill_arbiter_restart,
		drill_array_restart,
		drill_power_failure,
		drill_survivors_reboot,
		drill_fence_after_restart,
		drill_attach_while_fenced,
		drill_retired_lun,
		drill_cold_start,
		drill_unnoticed_disk,
		drill_leave_in_use,
		drill_unattended_restart,
		drill_unknown_key,
		drill_plain_disk,
	};
	size_t node;

	world_reset(world, seed);
	world->trace = trace;
	world->bad_disks = seed % 7 == 6;
	world->lag_ms = seed % 4 == 3 ? 20 : 0;
	for (size_t array = 0; array < ARRAYS; array++)
		world->quirks[array] = choose_target(world, seed);
	world->separate_keys = world_choose(world, 6) == 0;
	world->optional = world_choose(world, 2);
	world->listed = world_choose(world, 2);
	world->diskless = world->listed && world_choose(world, 4) == 0;
	world_create_luns(world);
	if (!world->separate_keys && world_choose(world, 3) == 0) {
		for (node = 0; node < NODES; node++)
			world->hosts[node].luns[SPARE].plain = true;
		world->stray_key = world_choose(world, 2);
		if (world->stray_key)
			tool_register(world, SPARE, STRAY_KEY);
		world->hosts[0].luns[SPARE].unmapped = seed % 7 == 1;
	}
	world_trace(world, 0, "quirks %#x and %#x, separate keys %d, optional %d, listed %d",
		    world->quirks[0], world->quirks[1], world->separate_keys, world->optional,
		    world->listed);
	for (node = 0; node < NODES; node++) {
		for (size_t lun = ARBITER + 1; lun < LUNS; lun++)
			host_set_attached(world, node, lun, world_choose(world, 4) != 0);
		host_start(world, node);
	}
	world_run(world, world_choose(world, 8) == 0 ? 5 : 3000);
	run_faults(world);
	for (node = 0; node < NODES; node++) {
		repair_host(world, node);
		if (world->hosts[node].fenced_ms == 0)
			host_start(world, node);
	}
	world_run(world, SETTLE_MS);
	oracle_check_open_luns(world);
	if (!world->broken)
		recover(world);
	node = world_choose(world, NODES);
	if (!world->broken)
		drills[world_choose(world, ARRAY_SIZE(drills))](world, node,
								other_node(world, node));
}

/* Schedules beyond the default count that have found a bug. */
static const uint64_t known_seeds[] = {
	19424,     /* a node reboots with a database that has failed during its leave */
	5080360,   /* a node is fenced while it holds a reservation only for its own fence */
	5135049,   /* a node is unfenced while a member is still removing its old key */
	383608963, /* an array restarts between a fence and the report of its result */
	56162,     /* a forced unfence on a LUN that unregisters the sender of a preempt */
	870261119, /* a node is fenced again during its unfence */
	871349647, /* another tool preempts a key that is withdrawn from a foreign LUN */
	872548083, /* a plain disk that is in use gets a map after a fence and an unfence */
};

/* tests/fuzz/model-limits.sh runs each of these alone, as an expected failure. */
static bool is_known_limit(uint64_t seed)
{
	return seed == 141782 || seed == 910092350 || seed == 910198018;
}

static bool passes(struct world *world, uint64_t seed, bool trace)
{
	run_schedule(world, seed, trace);
	if (world->broken)
		printf("seed %" PRIu64 ", %" PRIu64 " ms: guarantee %s\n", seed, world->now_ms,
		       world->broken);
	return !world->broken;
}

int main(int argc, char **argv)
{
	const bool one = argc == 3 && strcmp(argv[1], "seed") == 0;
	const char *seed = argc > 2 ? argv[2] : getenv("PATHD_TEST_SEED");
	const uint64_t first = seed ? strtoull(seed, NULL, 0) : 0;
	const uint64_t schedules = one ? 1 : argc > 1 ? strtoull(argv[1], NULL, 0) : SCHEDULES;
	struct world *world = world_new();
	bool broken = false;
	uint64_t count = 0;

	for (size_t i = 0; i < ARRAY_SIZE(known_seeds) && !one && !broken; i++)
		broken = !passes(world, known_seeds[i], false);
	for (; count < schedules && !broken; count++)
		if (schedules == 1 || !is_known_limit(first + count))
			broken = !passes(world, first + count, one);
	world_free(world);
	printf("%s 1 - cluster with an arbiter: %" PRIu64 " schedules from seed %" PRIu64 "\n",
	       broken ? "not ok" : "ok", count, first);
	return broken ? 1 : 0;
}
