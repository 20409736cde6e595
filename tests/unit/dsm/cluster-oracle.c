/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The guarantees of fencing with an arbiter, numbered as in docs/explanation/reservations.md, and
 * the exceptions for what a node cannot know. The checks use the actual state of the LUNs. Writes
 * that are in flight during a fence are covered by reservation-oracle.c.
 */
#include <string.h>

#include "base/bytes.h"
#include "pathd/scsi-cdb.h"

#include "cluster-fixture.h"

void oracle_fail(struct world *world, size_t node, const char *what)
{
	if (world->broken)
		return;
	world_trace(world, node, "VIOLATION: %s", what);
	world->broken = what;
}

bool oracle_has_key(struct world *world, size_t node, size_t lun)
{
	for (size_t gateway = 0; gateway < GATEWAYS; gateway++) {
		const struct sim_lun *table = &world->tables[lun][gateway];

		for (size_t i = 0; i < table->registration_count; i++)
			if (table->registrations[i].key == key_of(node) &&
			    !table->registrations[i].hidden)
				return true;
	}
	return false;
}

bool oracle_uses_lun(struct world *world, size_t node, size_t lun)
{
	return host_can_write(world, node, lun, 0) || host_can_write(world, node, lun, 1);
}

/* Whether @node uses @lun with a registration. Without one, the LUN has no reservation. */
static bool relies_on_lun(struct world *world, size_t node, size_t lun)
{
	return oracle_uses_lun(world, node, lun) && oracle_has_key(world, node, lun);
}

static bool has_separate_keys(const struct world *world, size_t lun)
{
	return world->separate_keys && array_of(lun) == 1;
}

static bool runs(const struct host *host, enum dsm_reservation_op op)
{
	for (size_t i = 0; i < COMMANDS; i++)
		if (host->commands[i].running && host->commands[i].dsm.request.op == op)
			return true;
	return false;
}

/* ---- membership ---- */

/* A node that has not completed its registration cannot notice a fence, and continues to join. */
static bool is_joining(const struct dsm_reservation_record *record)
{
	return record->intent == DSM_RESERVATION_NEW ||
	       (record->intent == DSM_RESERVATION_REGISTERED && !record->confirmed);
}

static void on_readmitted(struct world *world, size_t node)
{
	struct host *host = &world->hosts[node];

	if (!runs(host, DSM_RESERVATION_UNFENCE) &&
	    (host->intent == DSM_RESERVATION_FENCED || host->intent == DSM_RESERVATION_LOST))
		oracle_fail(world, node, "1: a node rejoined the arbiter without an unfence");
	if (host->knows_fenced_ms != NEVER &&
	    world->now_ms < host->knows_fenced_ms + DSM_CLUSTER_FENCED_MS)
		oracle_fail(world, node, "1: a node was unfenced before it had failed its I/O");
	host->joining_ms = world->now_ms;
	host->key_survived = false;
}

/*
 * The node has rebooted, and the arbiter may have hidden its key. Or a key was removed meanwhile, and
 * the arbiter does not report who owns the others.
 */
static bool cannot_verify_key(const struct world *world, const struct host *host,
			      const struct dsm_reservation_record *record)
{
	struct dsm_reservation_view view;

	if (!host->running || !host->cluster.arbiter || !host->cluster.arbiter->pr ||
	    !(world->quirks[array_of(ARBITER)] & (SIM_NO_USABLE_STATUS | SIM_HIDES_APTPL_KEYS)) ||
	    record->intent != DSM_RESERVATION_FENCED || strcmp(record->boot_id, host->boot_id) == 0)
		return false;
	dsm_reservation_view(host->cluster.arbiter->pr, &view);
	return view.generation - view.registrations != record->confirmed_offset ||
	       world->quirks[array_of(ARBITER)] & SIM_HIDES_APTPL_KEYS;
}

static void track_membership(struct world *world, size_t node)
{
	struct host *host = &world->hosts[node];
	const struct dsm_reservation_record *record = host_record(host, ARBITER);
	const bool fenced = record->intent == DSM_RESERVATION_FENCED &&
			    strcmp(record->boot_id, host->boot_id) == 0;

	if (host->running && record->intent == DSM_RESERVATION_REGISTERED &&
	    host->intent != record->intent)
		on_readmitted(world, node);
	if (is_joining(record) || is_joining(&host->luns[ARBITER].disk))
		host->joining_ms = world->now_ms;
	if (host->database_fails && oracle_uses_lun(world, node, ARBITER) &&
	    is_joining(&host->luns[ARBITER].database))
		oracle_fail(world, node,
			    "1: after a reboot, a member would take a fence for its first join");
	if (host->joining_ms == world->now_ms) {
		host->fenced_ms = 0;
		memset(host->fenced_by, 0, sizeof(host->fenced_by));
		for (size_t lun = 0; lun < LUNS; lun++)
			host->luns[lun].barred = false;
	}
	host->intent = record->intent;
	host->knows_fenced_ms = fenced ? MIN_OF(host->knows_fenced_ms, world->now_ms) : NEVER;
	host->may_suspect_fence |= cannot_verify_key(world, host, record);
	if (!host->may_suspect_fence && (record->intent == DSM_RESERVATION_FENCED ||
					 record->intent == DSM_RESERVATION_DUPLICATE_ID))
		oracle_fail(world, node, "4: a node is wrongly marked as fenced or duplicate");
	if (!oracle_has_key(world, node, ARBITER)) {
		host->absent_ms = world->now_ms;
		world->may_skip_wait |= host->present_ms != 0;
		return;
	}
	host->present_ms = world->now_ms;
	/* A path that was registered just after the fence makes the node look like a member. */
	if (host->fenced_ms != 0)
		host->fenced_ms = world->now_ms;
}

static void check_reboot(struct world *world, size_t node)
{
	const struct host *host = &world->hosts[node];
	const bool lost_key = host->reboot == DSM_REBOOT_FENCED ||
			      host->reboot == DSM_REBOOT_KEYS_LOST;

	if (lost_key && MAX_OF(host->present_ms, host->joining_ms) < host->booted_ms)
		oracle_fail(world, node,
			    "4: a node must reboot for a key that it lost before this boot");
}

/* ---- guarantee 1 ---- */

static bool awaits_first_reservation(struct world *world, size_t node, size_t lun)
{
	return world_table(world, lun, 0)->type == SCSI_PR_TYPE_NONE &&
	       (!host_record(&world->hosts[node], lun)->reserves ||
		world->hosts[node].luns[lun].about_to_reserve);
}

static void check_victim(struct world *world, size_t victim, size_t lun)
{
	const struct host *fenced = &world->hosts[victim];

	for (size_t node = 0; node < NODES; node++) {
		const uint64_t closed_ms = world->hosts[node].luns[lun].closed_ms;

		if (node == victim || !relies_on_lun(world, node, lun))
			continue;
		/* A known limit: the LUN appeared during the fence, and was never reserved. */
		if (!fenced->luns[lun].barred && awaits_first_reservation(world, node, lun))
			continue;
		if (closed_ms < fenced->fenced_by[node])
			oracle_fail(world, victim,
				    "1: a fenced node can write to a LUN of the fencing node");
		/* Protection begins with the first reservation; check_target() judges from then on. */
		if (awaits_first_reservation(world, node, lun))
			continue;
		/* A node that opens a LUN cannot check the gateways that it does not reach. */
		if (closed_ms > fenced->fenced_ms && !has_separate_keys(world, lun))
			oracle_fail(world, victim,
				    "1: a fenced node can write to a LUN that was opened later");
	}
}

/* Only the target stops such a user. While ->barred, a path can have a key until it is withdrawn. */
static bool writes_past_map(struct world *world, size_t node, size_t lun)
{
	const struct host_lun *own = &world->hosts[node].luns[lun];

	return own->bypasses_map && !own->barred && own->logins[0] != 0 &&
	       sim_lun_key(world_table(world, lun, 0), own->logins[0]) != 0;
}

/* This applies whether or not another node uses the LUN now. */
static void check_target(struct world *world, size_t node, size_t lun)
{
	const struct host_lun *own = &world->hosts[node].luns[lun];

	if (own->barred && world->protected[lun] && oracle_uses_lun(world, node, lun))
		oracle_fail(world, node, "1: the target executes a write of a fenced node");
	if (own->user == USER_STALE &&
	    (relies_on_lun(world, node, lun) || writes_past_map(world, node, lun)))
		oracle_fail(world, node, "1: a user from before a fence writes again");
}

/* A registration that may have followed a fence is withdrawn even if it is the last one. */
static void track_reservation(struct world *world, size_t node, size_t lun)
{
	const struct host_lun *own = &world->hosts[node].luns[lun];
	const bool reserved = world_table(world, lun, 0)->type != SCSI_PR_TYPE_NONE;

	if (world->protected[lun] && !reserved && !own->may_release && !own->unverified &&
	    own->disk.unconfirmed == 0)
		oracle_fail(world, node, "1: a node ends a reservation on its own");
	world->protected[lun] = reserved && !has_separate_keys(world, lun);
}

/* ---- other tools, and forced fences ---- */

static bool has_attention(struct sim_lun *table, uint32_t login)
{
	return sim_lun_nexus(table, login)->attention_count > 0;
}

/* The node has evidence if its sessions are established, and until one of them breaks. */
void oracle_on_tool_preempt(struct world *world, size_t node, size_t lun)
{
	struct host *host = &world->hosts[node];
	struct host_lun *own = &host->luns[lun];
	struct sim_lun *table = world_table(world, lun, 0);
	bool evident = host->running && host->intent == DSM_RESERVATION_REGISTERED &&
		       !has_separate_keys(world, lun) && own->disk.use == DSM_USE_OPEN &&
		       own->flight.at_ms == NEVER &&
		       sim_lun_count(table, key_of(node)) < table->registration_count;

	for (size_t gateway = 0; gateway < GATEWAYS; gateway++)
		evident = evident && own->enabled[gateway] &&
			  sim_lun_key(table, own->logins[gateway]) != 0 &&
			  !has_attention(table, own->logins[gateway]);
	own->must_stay_out |= evident;
	own->lost_key = true;
}

static void check_evidence(struct world *world, size_t node, size_t lun)
{
	struct host *host = &world->hosts[node];
	struct host_lun *own = &host->luns[lun];
	const struct dsm_reservation_record *record;

	if (!own->must_stay_out && own->disk.use != DSM_USE_PREEMPTED)
		return;
	record = host_record(host, lun);
	if (!own->lost_key && lun != ARBITER && !has_separate_keys(world, lun))
		oracle_fail(world, node, "4: a node stays out of a LUN without a preempt");
	/* Before it has found the evidence, the node leaves, or the LUN looks as after a CLEAR. */
	if (record->use != DSM_USE_PREEMPTED &&
	    (host->intent != DSM_RESERVATION_REGISTERED || runs(host, DSM_RESERVATION_LEAVE) ||
	     world_table(world, lun, 0)->registration_count == 0))
		own->must_stay_out = false;
	if (own->must_stay_out && record->intent == DSM_RESERVATION_REGISTERED &&
	    !record->confirmed)
		oracle_fail(world, node, "1: a node undoes the fence of another tool");
}

static void check_forced_out(struct world *world, size_t node)
{
	for (size_t lun = 0; lun < LUNS; lun++)
		if (oracle_uses_lun(world, node, lun))
			oracle_fail(world, node, "1: a node writes after a forced fence");
}

/* A fence skips a LUN that does not respond, unless it is a cluster disk of the fencing node. */
static void track_plain_lun(struct host *host)
{
	const struct host_lun *own = &host->luns[SPARE];

	if ((own->plain || own->disk.intent == DSM_RESERVATION_FOREIGN) &&
	    ((own->logins[0] | own->logins[1]) == 0 || host->stalled[array_of(SPARE)]))
		for (size_t i = 0; i < COMMANDS; i++)
			host->commands[i].must_cover[SPARE] = false;
}

void oracle_check(struct world *world)
{
	for (size_t node = 0; node < NODES; node++) {
		const struct host *host = &world->hosts[node];

		track_membership(world, node);
		check_reboot(world, node);
		track_plain_lun(&world->hosts[node]);
		for (size_t lun = 0; lun < LUNS; lun++) {
			check_evidence(world, node, lun);
			check_target(world, node, lun);
		}
		if (host->forced_out)
			check_forced_out(world, node);
		for (size_t lun = 0; lun < LUNS && host->fenced_ms != 0; lun++)
			if (oracle_uses_lun(world, node, lun))
				check_victim(world, node, lun);
		for (size_t lun = 0; lun < LUNS && host->knows_fenced_ms < world->now_ms; lun++)
			if (world->now_ms - host->knows_fenced_ms > world->lag_ms &&
			    host->luns[lun].dsm.pr &&
			    !dsm_reservation_blocked(host->luns[lun].dsm.pr))
				oracle_fail(world, node, "1: a fenced node does not fail its I/O");
	}
}

/* If the daemon stops before it has stored that a LUN is closed, the next one finds it open. */
void oracle_on_crash(struct world *world, size_t node)
{
	struct host *host = &world->hosts[node];

	for (size_t lun = 0; lun < LUNS; lun++) {
		struct host_lun *own = &host->luns[lun];

		if ((own->disk.use == DSM_USE_OPEN || own->storing.use == DSM_USE_OPEN) &&
		    host_record(host, lun)->use != DSM_USE_OPEN) {
			own->closed_ms = 0;
			own->lost_key = true; /* and takes its sessions for unbroken */
		}
		own->must_stay_out &= own->disk.use == DSM_USE_PREEMPTED;
	}
}

/* After the reboot, the node knows only what it has stored before its database failed. */
void oracle_on_run_state_lost(struct world *world, size_t node)
{
	struct host *host = &world->hosts[node];
	const struct host_lun *arbiter = &host->luns[ARBITER];

	host->may_suspect_fence |= arbiter->disk.intent == DSM_RESERVATION_UNREGISTERED;
	host->intent = arbiter->database.intent;
	/* It takes a registration that has followed a fence for an established one. */
	if (arbiter->disk.unconfirmed > arbiter->database.unconfirmed &&
	    oracle_has_key(world, node, ARBITER))
		host->joining_ms = world->now_ms;
	if (memcmp(&host->roster, &host->database_roster, sizeof(host->roster)) != 0)
		memset(host->spares, 0, sizeof(host->spares));
	for (size_t lun = 0; lun < LUNS; lun++) {
		struct host_lun *own = &host->luns[lun];

		/* It resumes the join or the leave that the database shows. */
		own->unverified |= own->database.key != 0 && !own->database.confirmed;
		own->may_release |= own->database.key != 0 &&
				    own->database.intent == DSM_RESERVATION_UNREGISTERED;
		own->must_stay_out &= own->database.use == DSM_USE_PREEMPTED;
		for (uint16_t other = 0; other < NODES; other++)
			own->saw_key[other] &= (own->database.seen_nodes &
						dsm_node_bit(other + 1)) != 0;
	}
}

static bool is_member(const struct host *host)
{
	return host->running && host->intent == DSM_RESERVATION_REGISTERED;
}

/* After a restart of the arbiter, other members cannot tell a fence from the loss of a key. */
void oracle_check_open_luns(struct world *world)
{
	for (size_t victim = 0; victim < NODES; victim++) {
		if (world->hosts[victim].fenced_ms == 0 || world->arbiter_restarted ||
		    oracle_has_key(world, victim, ARBITER))
			continue;
		for (size_t node = 0; node < NODES; node++)
			for (size_t lun = 0; lun < LUNS; lun++)
				if (is_member(&world->hosts[node]) &&
				    !has_separate_keys(world, lun) &&
				    relies_on_lun(world, node, lun) &&
				    (oracle_has_key(world, victim, lun) ||
				     !awaits_first_reservation(world, node, lun)) &&
				    oracle_uses_lun(world, victim, lun))
					oracle_fail(
						world, victim,
						"1: a fenced node can still write to an open LUN");
	}
}

/* ---- SCSI commands ---- */

static bool is_pr_out(const struct dsm_reservation_command *command, enum scsi_pr_out action)
{
	return command->data_out_length > 0 && command->cdb[1] == action;
}

static bool registers(const struct dsm_reservation_command *command, size_t node)
{
	return (is_pr_out(command, SCSI_PR_REGISTER) ||
		is_pr_out(command, SCSI_PR_REGISTER_AND_IGNORE)) &&
	       get_be64(command->data_out) == 0 && get_be64(command->data_out + 8) == key_of(node);
}

/* The other LUNs learn the arbiter's state through the coordinator. check_target() still applies. */
static bool is_coordinator_late(const struct world *world, const struct host *host)
{
	return world->lag_ms > 0 && host->run_ms <= world->now_ms + world->lag_ms;
}

void oracle_on_send(struct world *world, size_t node, size_t lun)
{
	struct host *host = &world->hosts[node];
	const struct dsm_reservation_command *command = &host->luns[lun].flight.command;

	host->luns[lun].flight.basis_ms = host->luns[lun].basis_ms;
	/* An open LUN keeps recovering its paths unless the node is fenced. */
	if (lun != ARBITER && registers(command, node) && !is_coordinator_late(world, host) &&
	    host->intent != DSM_RESERVATION_REGISTERED &&
	    host_record(host, ARBITER)->intent != DSM_RESERVATION_REGISTERED &&
	    (host->intent == DSM_RESERVATION_FENCED || host_record(host, lun)->use != DSM_USE_OPEN))
		oracle_fail(world, node,
			    "1: a node registers although it knows that it is no member");
}

static bool has_hidden_key(const struct world *world, size_t node)
{
	const struct sim_lun *table = &world->tables[ARBITER][0];

	for (size_t i = 0; i < table->registration_count; i++)
		if (table->registrations[i].hidden && table->registrations[i].key == key_of(node))
			return true;
	return false;
}

static void on_key_removed(struct world *world, size_t node, size_t lun, size_t victim)
{
	struct host *host = &world->hosts[node];
	const uint64_t basis_ms = host->luns[lun].flight.basis_ms;

	world->hosts[victim].luns[lun].lost_key = true;
	if (lun == ARBITER) {
		world->hosts[victim].may_suspect_fence = true;
		world->hosts[victim].key_survived |= has_hidden_key(world, victim);
		return;
	}
	if (world->hosts[victim].absent_ms < basis_ms)
		oracle_fail(world, node, "2: a node removed the key of a member");
	if (host->present_ms < basis_ms)
		oracle_fail(world, node, "2: a node that is no member removed a key");
	if (host->spares[victim] && basis_ms >= world->restart_ms[ARBITER])
		oracle_fail(world, node, "4: a node removed the key of a former member");
}

static void on_arbiter_read(struct world *world, size_t node)
{
	struct host *host = &world->hosts[node];
	struct dsm_reservation_view view;

	dsm_reservation_view(host->luns[ARBITER].machine, &view);
	host->read_ms[view.reads % ARRAY_SIZE(host->read_ms)] = world->now_ms;
	/* Once PRGENERATION has caught up, the restart leaves no trace. */
	if (world->tables[ARBITER][0].generation >= host->roster.generation)
		memset(host->spares, 0, sizeof(host->spares));
}

static void check_first_reservation(struct world *world, size_t node, size_t lun)
{
	if (world->was_reserved[lun])
		return;
	world->was_reserved[lun] = true;
	for (size_t other = 0; other < NODES && world->listed && !world->may_skip_wait; other++)
		if (!world->hosts[other].luns[lun].had_key)
			oracle_fail(world, node, "4: a first reservation locks out a listed node");
}

void oracle_on_executed(struct world *world, size_t node, size_t lun, const bool had_key[NODES])
{
	struct host *host = &world->hosts[node];
	struct host_lun *own = &host->luns[lun];
	const struct dsm_reservation_command *command = &own->flight.command;

	if (lun == ARBITER && command->cdb[0] == SCSI_PERSISTENT_RESERVE_IN &&
	    command->cdb[1] == SCSI_PR_READ_KEYS)
		on_arbiter_read(world, node);
	for (size_t other = 0; other < NODES && command->reset; other++)
		world->hosts[other].luns[lun].must_stay_out &=
			world->hosts[other].luns[lun].disk.use == DSM_USE_PREEMPTED;
	own->about_to_reserve &= world_table(world, lun, 0)->type == SCSI_PR_TYPE_NONE;
	if (command->data_out_length == 0)
		return;
	if (registers(command, node)) {
		own->registered_ms = world->now_ms;
		own->had_key = true;
	}
	track_reservation(world, node, lun);
	if (is_pr_out(command, SCSI_PR_RESERVE))
		check_first_reservation(world, node, lun);
	for (size_t other = 0; other < NODES; other++) {
		if (other != node && had_key[other] && !oracle_has_key(world, other, lun))
			on_key_removed(world, node, lun, other);
		/* On tgt, replacing a holder that has left looks like a fence to a joining node. */
		if (lun == ARBITER && is_pr_out(command, SCSI_PR_PREEMPT) &&
		    reservation_key_node(get_be64(command->data_out + 8)) == 0 && other != node &&
		    is_joining(host_record(&world->hosts[other], lun)))
			world->hosts[other].may_suspect_fence = true;
		if (lun == ARBITER && oracle_has_key(world, node, lun))
			world->hosts[other].spares[node] = false;
	}
	if (lun == ARBITER)
		for (size_t each = 0; each < NODES; each++)
			*(had_key[each] ? &world->hosts[each].present_ms
					: &world->hosts[each].absent_ms) = world->now_ms;
}

void oracle_on_arbiter_restart(struct world *world)
{
	world->arbiter_restarted = true;
	for (size_t node = 0; node < NODES; node++) {
		struct host *host = &world->hosts[node];

		host->may_suspect_fence = true;
		for (size_t other = 0; other < NODES; other++)
			host->spares[other] |= oracle_has_key(world, other, ARBITER) &&
					       !runs(host, DSM_RESERVATION_FENCE) &&
					       host->luns[ARBITER].flight.at_ms == NEVER &&
					       dsm_roster_state(&host->roster,
								(uint16_t)(other + 1)) ==
						       DSM_NODE_MEMBER;
	}
}

/* ---- commands ---- */

static size_t victim_of(const struct dsm_reservation_request *request)
{
	return reservation_key_node(request->key) - 1U;
}

void oracle_on_submit(struct world *world, size_t node, struct host_command *command)
{
	struct host *host = &world->hosts[node];

	world->may_skip_wait |= command->dsm.request.op == DSM_RESERVATION_FENCE ||
				command->dsm.request.force;
	if (command->dsm.request.op != DSM_RESERVATION_FENCE)
		return;
	host->spares[victim_of(&command->dsm.request)] = false;
	for (size_t lun = 0; lun < LUNS; lun++)
		command->must_cover[lun] =
			host->luns[lun].plain
				? oracle_has_key(world, victim_of(&command->dsm.request), lun)
				: host->luns[lun].added && !host->luns[lun].dsm.optional &&
					  host_record(host, lun)->intent != DSM_RESERVATION_NEW;
}

/*
 * Whether the arbiter hides a key of @node that no node can know of: the node had logged in on only
 * one path since the restart, or PRGENERATION no longer reveals the restart.
 */
static bool hides_key_unnoticed(const struct world *world, size_t node)
{
	const struct sim_lun *table = &world->tables[ARBITER][0];
	size_t visible = 0;

	for (size_t i = 0; i < table->registration_count; i++)
		visible += !table->registrations[i].hidden;
	return world->hosts[node].key_survived ||
	       (has_hidden_key(world, node) && table->generation >= visible);
}

static bool writes_with_tool_key(struct world *world, size_t node, size_t lun)
{
	return !world->hosts[node].luns[lun].had_key && world->tool_keys[lun] != 0 &&
	       sim_lun_count(world_table(world, lun, 0), world->tool_keys[lun]) > 0;
}

static void on_fenced(struct world *world, size_t node, const struct host_command *command)
{
	const size_t victim = victim_of(&command->dsm.request);
	struct host *fenced = &world->hosts[victim];

	for (size_t lun = 0; lun < LUNS; lun++)
		if (command->must_cover[lun] && oracle_has_key(world, victim, lun) &&
		    fenced->luns[lun].registered_ms <
			    (lun == ARBITER ? command->luns_done_ms : command->started_ms) &&
		    !(world->arbiter_restarted &&
		      lun == ARBITER) /* the key may have been hidden */)
			oracle_fail(world, node, "3: a fence succeeded, but left a key on a LUN");
	if (fenced->joining_ms >= command->started_ms)
		return; /* the victim joined during the fence, and so after it */
	if (command->dsm.request.force) {
		fenced->forced_out |= fenced->off_ms <= command->started_ms;
		return;
	}
	if (hides_key_unnoticed(world, victim))
		return;
	if (world->hosts[node].fenced_by[victim] != 0)
		oracle_fail(world, node, "2: two nodes have fenced each other");
	fenced->fenced_by[node] = world->now_ms;
	for (size_t lun = 0; lun < LUNS; lun++) {
		if (!command->must_cover[lun])
			continue;
		if (writes_with_tool_key(world, victim, lun))
			oracle_fail(world, node,
				    "3: a fence succeeded, but its victim has another key");
		fenced->luns[lun].barred = true;
		if (fenced->luns[lun].user == USER_CURRENT)
			fenced->luns[lun].user = USER_STALE;
	}
	if (fenced->fenced_ms == 0)
		fenced->fenced_ms = world->now_ms;
}

static uint64_t arbiter_read_ms(const struct host *host)
{
	struct dsm_reservation_view view;

	if (!host->luns[ARBITER].dsm.pr)
		return 0;
	dsm_reservation_view(host->luns[ARBITER].dsm.pr, &view);
	return view.reads - view.snapshot->read < ARRAY_SIZE(host->read_ms)
		       ? host->read_ms[view.snapshot->read % ARRAY_SIZE(host->read_ms)]
		       : 0;
}

/* Otherwise a fenced node would restore its key while its old writes may still be in flight. */
void oracle_on_store(struct world *world, size_t node, size_t lun)
{
	struct host_lun *own = &world->hosts[node].luns[lun];

	own->about_to_reserve |= own->storing.reserves && !own->disk.reserves &&
				 own->disk.confirmed;
	if (own->storing.intent == DSM_RESERVATION_REGISTERED) {
		own->may_release &= own->disk.intent != DSM_RESERVATION_REGISTERED;
		own->unverified |= !own->storing.confirmed;
		if (own->storing.confirmed && (lun == ARBITER || own->storing.use == DSM_USE_OPEN ||
					       own->storing.use == DSM_USE_FENCE_ONLY))
			own->unverified = false;
	}
	if (lun == ARBITER || own->storing.intent == own->disk.intent)
		return;
	if (own->storing.intent == DSM_RESERVATION_FENCED)
		own->lost_ms = world->now_ms;
	if (own->disk.intent == DSM_RESERVATION_FENCED &&
	    own->storing.intent == DSM_RESERVATION_REGISTERED &&
	    arbiter_read_ms(&world->hosts[node]) < own->lost_ms)
		oracle_fail(world, node, "1: a node restores its key without reading the arbiter");
}

/* Its fence would fail on that LUN, after it has cost the victim its membership. */
static void check_may_fence(struct world *world, size_t node)
{
	const struct host *host = &world->hosts[node];

	for (size_t lun = ARBITER + 1; lun < LUNS; lun++)
		if (host->luns[lun].dsm.pr && host->luns[lun].dsm.reachable &&
		    host_record(host, lun)->intent == DSM_RESERVATION_FENCED &&
		    host_record(host, lun)->use == DSM_USE_PREEMPTED)
			oracle_fail(world, node,
				    "2: a node that another tool has fenced starts a fence");
}

static void on_request(struct world *world, size_t node, size_t lun)
{
	struct host *host = &world->hosts[node];
	struct host_lun *own = &host->luns[lun];

	own->basis_ms =
		own->dsm.command
			? container_of(own->dsm.command, struct host_command, dsm)->started_ms
			: arbiter_read_ms(host);
	own->must_stay_out &= own->dsm.request.op != DSM_RESERVATION_UNFENCE;
	own->may_release |= own->dsm.request.op == DSM_RESERVATION_LEAVE;
	if (lun == ARBITER && own->dsm.request.op == DSM_RESERVATION_FENCE &&
	    own->dsm.command->phase == DSM_CLUSTER_ARBITER_FIRST)
		check_may_fence(world, node);
	if (lun != ARBITER || own->dsm.request.op != DSM_RESERVATION_LEAVE)
		return;
	for (size_t other = 0; other < LUNS; other++)
		if (other != ARBITER && oracle_uses_lun(world, node, other))
			oracle_fail(world, node,
				    "4: a node leaves the arbiter before its other LUNs");
}

static void on_open(const struct host *host, struct host_lun *own)
{
	struct dsm_reservation_view view;

	own->closed_ms = MAX_OF(own->closed_ms, arbiter_read_ms(host));
	dsm_reservation_view(own->dsm.pr, &view);
	for (size_t i = 0; i < view.snapshot->peer_count; i++)
		if (view.snapshot->peers[i] <= NODES)
			own->saw_key[view.snapshot->peers[i] - 1] = true;
}

static void on_unfencing(struct host *host)
{
	host->forced_out = false;
	for (size_t lun = 0; lun < LUNS; lun++)
		host->luns[lun].must_stay_out = false;
}

static void on_absent_skipped(struct world *world, size_t node, size_t lun,
			      struct host_command *command)
{
	const struct host_lun *own = &world->hosts[node].luns[lun];

	if (command->dsm.request.op == DSM_RESERVATION_FENCE &&
	    (!own->masked || own->saw_key[victim_of(&command->dsm.request)]))
		oracle_fail(world, node, "3: a fence skips a LUN that its victim has used");
}

/* A victim that does not know the LUN as a cluster disk writes to it without a key. */
static void check_fenced_lun(struct world *world, size_t node, size_t lun)
{
	const enum dsm_reservation_intent intent = host_record(&world->hosts[node], lun)->intent;

	if ((intent == DSM_RESERVATION_FENCED || intent == DSM_RESERVATION_LOST) &&
	    world_table(world, lun, 0)->type == SCSI_PR_TYPE_NONE)
		oracle_fail(world, node, "3: a fence leaves a closed cluster disk unreserved");
}

void oracle_on_action(struct world *world, size_t node, const struct dsm_cluster_action *action)
{
	struct host *host = &world->hosts[node];
	struct host_lun *own = action->lun ? container_of(action->lun, struct host_lun, dsm) : NULL;
	struct host_command *command =
		action->command ? container_of(action->command, struct host_command, dsm) : NULL;
	const size_t lun = own ? (size_t)(own - host->luns) : 0;

	if (action->kind == DSM_CLUSTER_FEED && action->event.kind == DSM_RESERVATION_REQUEST)
		on_request(world, node, lun);
	if (action->kind == DSM_CLUSTER_FEED && action->event.kind == DSM_RESERVATION_OPEN)
		on_open(host, own);
	if (action->kind == DSM_CLUSTER_BROADCAST &&
	    action->event.kind == DSM_RESERVATION_UNFENCING)
		on_unfencing(host);
	if (action->kind == DSM_CLUSTER_MISSING && !own->dsm.optional)
		on_absent_skipped(world, node, lun, command);
	if (action->kind == DSM_CLUSTER_MISSING)
		command->must_cover[lun] = false;
	/* A result cannot cover a restart of the array after its request has completed. */
	if (((action->kind == DSM_CLUSTER_RESULT && world->restart_ms[lun] < own->done_ms) ||
	     action->kind == DSM_CLUSTER_SKIPPED) &&
	    action->result == 0 && command && command->dsm.request.op == DSM_RESERVATION_FENCE)
		check_fenced_lun(world, node, lun);
	if (action->kind == DSM_CLUSTER_SKIPPED) /* it has left the LUN, and cannot reach it */
		command->must_cover[lun] &= own->dsm.reachable;
	/* The first phase of a fence decides, although a later restart may reveal a hidden key. */
	if (action->kind == DSM_CLUSTER_RESULT && command && lun == ARBITER &&
	    action->result == 0 && command->dsm.request.op == DSM_RESERVATION_FENCE) {
		const size_t victim = victim_of(&command->dsm.request);

		world->hosts[victim].key_survived = hides_key_unnoticed(world, victim);
	}
	if (action->kind == DSM_CLUSTER_RESULT && command && lun != ARBITER) {
		command->luns_done_ms = world->now_ms;
		/* A node does not compare the gateways of a LUN that it has left. */
		command->must_cover[lun] &= !has_separate_keys(world, lun) ||
					    host_record(host, lun)->intent ==
						    DSM_RESERVATION_REGISTERED;
	}
	if (action->kind != DSM_CLUSTER_DONE)
		return;
	if (command->dsm.result < 0)
		command->result = command->dsm.result;
	if (command->result == 0 && command->dsm.request.op == DSM_RESERVATION_FENCE &&
	    !command->dsm.lun)
		on_fenced(world, node, command);
}
