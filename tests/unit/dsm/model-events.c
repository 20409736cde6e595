/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"

#include "model-events.h"

#define FOREIGN_KEY 0x1122334455660003
#define KINDS_MAX 2      /* rare event kinds per run */
#define FILLER_KEYS 1100 /* more keys than fit into a READ KEYS response */

static uint32_t choose(struct rig *rig, uint32_t count)
{
	return rig->choose(rig->owner, count);
}

static size_t choose_peer(struct rig *rig, size_t node)
{
	return (node + 1 + choose(rig, (uint32_t)rig->node_count - 1)) % rig->node_count;
}

/* Return a new boot ID. */
static const char *new_boot_id(void)
{
	static char names[64][12];
	static unsigned int last;

	last = (last + 1) % ARRAY_SIZE(names);
	snprintf(names[last], sizeof(names[last]), "boot %u", last + 2);
	return names[last];
}

/* ---- events of every run ---- */

/* Choose a random request. Returns false if no administrator would issue it. */
static bool choose_request(struct rig *rig, size_t node, struct dsm_reservation_request *out)
{
	static const enum dsm_reservation_op verbs[] = {
		DSM_RESERVATION_FENCE,   DSM_RESERVATION_FENCE,   DSM_RESERVATION_FENCE,
		DSM_RESERVATION_JOIN,    DSM_RESERVATION_UNFENCE, DSM_RESERVATION_UNFENCE,
		DSM_RESERVATION_LEAVE,   DSM_RESERVATION_VERIFY,  DSM_RESERVATION_REKEY,
		DSM_RESERVATION_RESERVE,
	};
	struct dsm_reservation_request order = {
		.verb = verbs[choose(rig, ARRAY_SIZE(verbs))],
	};

	if (order.verb == DSM_RESERVATION_FENCE) {
		order.await_proceed = choose(rig, 2);
		const size_t peer = choose_peer(rig, node);
		const uint64_t key = rig_registered_key(rig, peer);

		order.key = key != 0 ? key : rig->nodes[peer].config.key;
		/* A node fences neither itself nor nodes of other clusters. */
		if (reservation_key_owner(order.key, rig->nodes[node].config.key) !=
		    RESERVATION_KEY_PEER)
			return false;
	}
	if (order.verb == DSM_RESERVATION_REKEY)
		order.force = choose(rig, 2);
	*out = order;
	return true;
}

static void issue_request(struct rig *rig, size_t node)
{
	struct dsm_reservation_request order;

	if (choose_request(rig, node, &order))
		rig_request(rig, node, &order);
}

/* Simulate multi-LUN fences: let most waiting requests proceed, and cancel some. */
static void resume_waiting_fences(struct rig *rig)
{
	for (size_t i = 0; i < rig->node_count; i++)
		if (rig->nodes[i].running &&
		    dsm_reservation_fence_phase(rig->nodes[i].machine) == DSM_FENCE_PHASE_WAITING)
			rig_proceed(rig, i, choose(rig, 8) == 1 ? -ECANCELED : 0);
}

static void change_key(struct rig *rig, size_t node)
{
	struct dsm_reservation_config *config = &rig->nodes[node].config;

	/* With APTPL, a path that was down keeps the key of the previous ID until an unfence. */
	if ((config->key != rig_key(node, false) && config->key != rig_key(node, true)) ||
	    config->aptpl || rig->keys_ambiguous)
		return;
	config->key = rig_key(node, choose(rig, 2));
	rig_configure(rig, node);
}

/* A host of another cluster registers on this LUN by mistake. */
static void register_foreign_key(struct rig *rig)
{
	static const struct sim_port port = { "iqn.stranger", 0x800000000001, 1 };
	const uint32_t login = sim_lun_login(&rig->unit, &port);

	/* The first attempt receives the unit attention of the login. */
	for (int i = 0; i < 2; i++)
		sim_lun_pr_out(&rig->unit, login, SCSI_PR_REGISTER, 0, 0, 0x1122334455660001);
}

static void common_event(struct rig *rig, size_t node)
{
	const size_t path = choose(rig, (uint32_t)rig->nodes[node].path_count);

	switch (choose(rig, 20)) {
	case 0:
	case 1:
	case 2:
	case 3:
		rig_down(rig, node, path);
		break;
	case 4:
	case 5:
	case 6:
	case 7:
		rig_up(rig, node, path);
		break;
	case 8:
	case 9:
	case 10:
	case 11:
	case 12:
		issue_request(rig, node);
		break;
	case 13:
		rig_crash(rig, node, choose(rig, 2));
		break;
	case 14:
		rig_restart(rig, node, choose(rig, 4) == 1 ? new_boot_id() : "");
		break;
	case 15:
		if (choose(rig, 4) == 1)
			rig_power_cycle(rig);
		break;
	case 16:
		if (choose(rig, 4) == 1)
			change_key(rig, node);
		break;
	case 17:
		if (choose(rig, 8) == 1)
			register_foreign_key(rig);
		break;
	case 18:
		rig->nodes[node].disk_error = choose(rig, 2) ? -EIO : 0;
		break;
	default:
		break;
	}
}

/* ---- rare events ---- */

static void enable_aptpl(struct rig *rig)
{
	rig->keys_ambiguous = true;
	for (size_t i = 0; i < rig->node_count; i++) {
		rig->nodes[i].config.aptpl = true;
		/* Some of a node's keys may reappear after its other keys were preempted. */
		rig->nodes[i].keys_uncertain |= (rig->unit.quirks & SIM_HIDES_APTPL_KEYS) != 0;
	}
}

static void restart_lun(struct rig *rig, size_t node)
{
	rig_power_cycle(rig);
}

static void use_foreign_cluster_id(struct rig *rig)
{
	rig->nodes[rig->node_count - 1].config.key = FOREIGN_KEY;
}

static void use_duplicate_id(struct rig *rig)
{
	rig->nodes[rig->node_count - 1].config.key = rig->nodes[0].config.key;
	rig->keys_ambiguous = true;
	/* When one of them leaves, it may remove the other's key. */
	rig->nodes[0].keys_uncertain = rig->nodes[rig->node_count - 1].keys_uncertain = true;
}

static void toggle_filler_keys(struct rig *rig, size_t node)
{
	rig->unit.crowd = rig->unit.crowd ? 0 : FILLER_KEYS;
	rig->unit.generation += FILLER_KEYS;
	rig->keys_ambiguous = rig->crowded = true;
	/*
	 * If its key is not in the truncated list, a node without READ FULL STATUS assumes the
	 * worst.
	 */
	for (size_t i = 0; i < rig->node_count; i++)
		rig->nodes[i].keys_uncertain |= (rig->unit.quirks & SIM_NO_FULL_STATUS) != 0;
}

static void preempt(struct rig *rig, size_t node)
{
	rig_preempt(rig, node, choose_peer(rig, node));
}

static void set_generation_near_wrap(struct rig *rig)
{
	rig->unit.generation = UINT32_MAX - choose(rig, 16);
}

static struct dsm_reservation_record backups[RIG_NODES_MAX];

static void clear_backups(struct rig *rig)
{
	memset(backups, 0, sizeof(backups));
}

/* Back up a node's disk, or restore the backup and reboot the node. */
static void restore_disk(struct rig *rig, size_t index)
{
	struct rig_node *node = &rig->nodes[index];

	if (choose(rig, 2) || backups[index].key == 0) {
		backups[index] = node->disk;
		return;
	}
	rig_trace(rig, index, "state database restored from an old backup");
	rig_crash(rig, index, false);
	node->disk = backups[index];
	node->keys_uncertain = rig->keys_ambiguous = true; /* it may have left since the backup */
	node->has_disk = node->outdated = true;
	rig_restart(rig, index, new_boot_id());
}

static void enable_late_commands(struct rig *rig)
{
	rig->late = true;
}

static void hide_unit_attentions(struct rig *rig)
{
	rig->deaf = true;
}

/* Simulate an array with one port group per port. */
static void enable_port_groups(struct rig *rig)
{
	rig->group_per_port = true;
}

static void reset(struct rig *rig, size_t node)
{
	for (size_t i = 0; i < rig->nodes[node].path_count; i++)
		if (rig->nodes[node].paths[i].nexus != 0 &&
		    sim_lun_reset(&rig->unit, rig->nodes[node].paths[i].nexus))
			return;
}

/* Register several ports in one command (SPEC_I_PT or ALL_TG_PT): PRGENERATION grows by 1. */
static void register_several(struct rig *rig, size_t node)
{
	static const char *const hosts[] = { "iqn.tool1", "iqn.tool2", "iqn.tool3" };
	struct sim_lun *unit = &rig->unit;

	/*
	 * Without READ FULL STATUS only PRGENERATION reveals a fence, and this event could mask it.
	 */
	if ((unit->quirks & SIM_NO_FULL_STATUS) ||
	    unit->registration_count + ARRAY_SIZE(hosts) > SIM_REGISTRATIONS_MAX / 2)
		return;
	for (size_t i = 0; i < ARRAY_SIZE(hosts); i++)
		unit->registrations[unit->registration_count++] = (struct sim_registration){
			.key = reservation_key(RIG_CLUSTER, 77),
			.port = { hosts[i], rig->now_ms, 1 },
		};
	unit->generation++;
}

static void issue_two_requests(struct rig *rig, size_t node)
{
	rig->nodes[node].has_next = choose_request(rig, node, &rig->nodes[node].next_request);
	issue_request(rig, node);
}

static void enable_slow_commands(struct rig *rig)
{
	rig->slow = true;
}

static void keep_one_off(struct rig *rig)
{
	struct rig_node *node = &rig->nodes[rig->node_count - 1];

	node->running = false;
	node->absent = true;
}

/* Power on a new node during a request, or reinstall a node with the same ID and an empty disk. */
static void switch_on(struct rig *rig, size_t node)
{
	const size_t last = rig->node_count - 1;

	issue_request(rig, node);
	rig_crash(rig, last, false);
	rig_trace(rig, last, "starts for the first time");
	rig->nodes[last].absent = rig->nodes[last].has_disk = false;
	rig_restart(rig, last, new_boot_id());
	for (size_t i = 0; i < rig->nodes[last].path_count; i++)
		rig_up(rig, last, i);
}

static void crash_soon(struct rig *rig, size_t node)
{
	rig->nodes[node].steps_left = 1 + choose(rig, 24);
	issue_request(rig, node);
}

static void change_pr_out_mode(struct rig *rig, size_t node)
{
	const size_t path = choose(rig, (uint32_t)rig->nodes[node].path_count);

	rig->nodes[node].paths[path].pr_out_mode = (enum rig_pr_out_mode)choose(rig,
										RIG_SILENT + 1);
	rig_trace(rig, node, "path %zu has PR OUT mode %d", path + 1,
		  rig->nodes[node].paths[path].pr_out_mode);
}

/*
 * Leave a probe key, as if a daemon had crashed while verifying this path. pathd registers no probe
 * key if other keys exist, so skip LUNs where it would also cover paths that are in use.
 */
static void leave_probe_key(struct rig *rig, size_t node)
{
	const size_t index = choose(rig, (uint32_t)rig->nodes[node].path_count);
	const struct rig_path *path = &rig->nodes[node].paths[index];

	if (path->nexus != 0 || (rig->unit.quirks & SIM_INITIATOR_REGISTERS))
		return;
	rig_up(rig, node, index);
	/* The first attempt receives the unit attention of the login. */
	for (int i = 0; i < 2 && path->nexus != 0; i++)
		sim_lun_pr_out(&rig->unit, path->nexus, SCSI_PR_REGISTER, 0, 0,
			       reservation_probe_key((uint32_t)node, (uint8_t)choose(rig, 3)));
	rig_trace(rig, node, "path %zu has the key %016llx", index + 1,
		  (unsigned long long)sim_lun_key(&rig->unit, path->nexus));
}

static const struct kind {
	const char *name;
	void (*prepare)(struct rig *rig); /* optional */
	/* optional; used for about one event in five */
	void (*happen)(struct rig *rig, size_t node);
} kinds[] = {
	{ "APTPL enabled", enable_aptpl, restart_lun },
	{ "second cluster", use_foreign_cluster_id, NULL },
	{ "duplicate node ID", use_duplicate_id, NULL },
	{ "truncated key list", NULL, toggle_filler_keys },
	{ "other software", NULL, preempt },
	{ "PRgeneration wraparound", set_generation_near_wrap, restart_lun },
	{ "restored backup", clear_backups, restore_disk },
	{ "late commands", enable_late_commands, restart_lun },
	{ "no unit attentions", hide_unit_attentions, NULL },
	{ "port groups", enable_port_groups, NULL },
	{ "resets", NULL, reset },
	{ "concurrent registrations", NULL, register_several },
	{ "back-to-back requests", NULL, issue_two_requests },
	{ "slow commands", enable_slow_commands, reset },
	{ "new host", keep_one_off, switch_on },
	{ "crashes at each step", NULL, crash_soon },
	{ "busy paths", NULL, change_pr_out_mode },
	{ "marks", NULL, leave_probe_key },
};

static const struct kind *chosen[KINDS_MAX];

void model_prepare(struct rig *rig)
{
	for (size_t i = 0; i < KINDS_MAX; i++) {
		const size_t kind = choose(rig, ARRAY_SIZE(kinds) + 2);

		chosen[i] = kind < ARRAY_SIZE(kinds) ? &kinds[kind] : NULL;
		if (i > 0 && chosen[i] == chosen[0])
			chosen[i] = NULL;
		if (chosen[i] && chosen[i]->prepare)
			chosen[i]->prepare(rig);
	}
}

void model_next_event(struct rig *rig)
{
	const size_t node = choose(rig, (uint32_t)rig->node_count);
	const struct kind *kind = chosen[choose(rig, KINDS_MAX)];

	resume_waiting_fences(rig);
	if (kind && kind->happen && choose(rig, 5) == 1)
		kind->happen(rig, node);
	else
		common_event(rig, node);
}

const char *model_kinds(void)
{
	static char text[80];

	snprintf(text, sizeof(text), "%s%s%s", chosen[0] ? chosen[0]->name : "",
		 chosen[0] && chosen[1] ? ", " : "", chosen[1] ? chosen[1]->name : "");
	return text;
}
