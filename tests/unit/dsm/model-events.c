/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"

#include "model-events.h"

#define FOREIGN_KEY 0x1122334455660003
#define KINDS_MAX 2      /* rare event kinds per run */
#define FILLER_KEYS 1100 /* more keys than fit into a READ KEYS response */

static uint32_t choose(struct fixture *fixture, uint32_t count)
{
	return fixture->choose(fixture->owner, count);
}

static size_t choose_peer(struct fixture *fixture, size_t node)
{
	return (node + 1 + choose(fixture, (uint32_t)fixture->node_count - 1)) %
	       fixture->node_count;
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
static bool choose_request(struct fixture *fixture, size_t node,
			   struct dsm_reservation_request *out)
{
	static const enum dsm_reservation_op verbs[] = {
		DSM_RESERVATION_FENCE,   DSM_RESERVATION_FENCE,       DSM_RESERVATION_FENCE,
		DSM_RESERVATION_JOIN,    DSM_RESERVATION_UNFENCE,     DSM_RESERVATION_UNFENCE,
		DSM_RESERVATION_LEAVE,   DSM_RESERVATION_VERIFY,      DSM_RESERVATION_REKEY,
		DSM_RESERVATION_RESERVE, DSM_RESERVATION_CHECK_FENCE,
	};
	struct dsm_reservation_request order = {
		.op = verbs[choose(fixture, ARRAY_SIZE(verbs))],
	};

	if (order.op == DSM_RESERVATION_FENCE) {
		const size_t peer = choose_peer(fixture, node);
		const uint64_t key = fixture_registered_key(fixture, peer);

		order.key = key != 0 ? key : fixture->nodes[peer].config.key;
		/* A node fences neither itself nor nodes of other clusters. */
		if (reservation_key_owner(order.key, fixture->nodes[node].config.key) !=
		    RESERVATION_KEY_PEER)
			return false;
	}
	if (order.op == DSM_RESERVATION_REKEY)
		order.force = choose(fixture, 2);
	*out = order;
	return true;
}

static void issue_request(struct fixture *fixture, size_t node)
{
	struct dsm_reservation_request order;

	if (choose_request(fixture, node, &order))
		fixture_request(fixture, node, &order);
}

static void change_key(struct fixture *fixture, size_t node)
{
	struct dsm_reservation_config *config = &fixture->nodes[node].config;

	/* With APTPL, a path that was down keeps the key of the previous ID until an unfence. */
	if ((config->key != fixture_key(node, false) && config->key != fixture_key(node, true)) ||
	    config->aptpl || fixture->keys_ambiguous)
		return;
	config->key = fixture_key(node, choose(fixture, 2));
	fixture_configure(fixture, node);
}

/* A host of another cluster registers on this LUN by mistake. */
static void register_foreign_key(struct fixture *fixture)
{
	static const struct sim_port port = { "iqn.stranger", 0x800000000001, 1 };
	const uint32_t login = sim_lun_login(&fixture->lun, &port);

	/* The first attempt receives the unit attention of the login. */
	for (int i = 0; i < 2; i++)
		sim_lun_pr_out(&fixture->lun, login, SCSI_PR_REGISTER, 0, 0, 0x1122334455660001);
}

static void common_event(struct fixture *fixture, size_t node)
{
	const size_t path = choose(fixture, (uint32_t)fixture->nodes[node].path_count);

	switch (choose(fixture, 20)) {
	case 0:
	case 1:
	case 2:
	case 3:
		fixture_down(fixture, node, path);
		break;
	case 4:
	case 5:
	case 6:
	case 7:
		fixture_up(fixture, node, path);
		break;
	case 8:
	case 9:
	case 10:
	case 11:
	case 12:
		issue_request(fixture, node);
		break;
	case 13:
		fixture_crash(fixture, node, choose(fixture, 2));
		break;
	case 14:
		fixture_restart(fixture, node, choose(fixture, 4) == 1 ? new_boot_id() : "");
		break;
	case 15:
		if (choose(fixture, 4) == 1)
			fixture_power_cycle(fixture);
		break;
	case 16:
		if (choose(fixture, 4) == 1)
			change_key(fixture, node);
		break;
	case 17:
		if (choose(fixture, 8) == 1)
			register_foreign_key(fixture);
		break;
	case 18:
		fixture->nodes[node].disk_error = choose(fixture, 2) ? -EIO : 0;
		break;
	default:
		fixture_abort(fixture, node);
		break;
	}
}

/* ---- rare events ---- */

static void enable_aptpl(struct fixture *fixture)
{
	fixture->keys_ambiguous = true;
	for (size_t i = 0; i < fixture->node_count; i++) {
		fixture->nodes[i].config.aptpl = true;
		/* Some of a node's keys may reappear after its other keys were preempted. */
		fixture->nodes[i].keys_uncertain |= (fixture->lun.quirks & SIM_HIDES_APTPL_KEYS) !=
						    0;
	}
}

static void restart_lun(struct fixture *fixture, size_t node)
{
	fixture_power_cycle(fixture);
}

static void use_foreign_cluster_id(struct fixture *fixture)
{
	fixture->nodes[fixture->node_count - 1].config.key = FOREIGN_KEY;
}

static void use_duplicate_id(struct fixture *fixture)
{
	fixture->nodes[fixture->node_count - 1].config.key = fixture->nodes[0].config.key;
	fixture->keys_ambiguous = true;
	/* When one of them leaves, it may remove the other's key. */
	fixture->nodes[0].keys_uncertain = fixture->nodes[fixture->node_count - 1].keys_uncertain =
		true;
}

static void toggle_filler_keys(struct fixture *fixture, size_t node)
{
	fixture->lun.node_count = fixture->lun.node_count ? 0 : FILLER_KEYS;
	fixture->lun.generation += FILLER_KEYS;
	fixture->keys_ambiguous = fixture->crowded = true;
	/*
	 * If its key is not in the truncated list, a node without READ FULL STATUS assumes the
	 * worst.
	 */
	for (size_t i = 0; i < fixture->node_count; i++)
		fixture->nodes[i].keys_uncertain |= (fixture->lun.quirks & SIM_NO_USABLE_STATUS) !=
						    0;
}

static void preempt(struct fixture *fixture, size_t node)
{
	fixture_preempt(fixture, node, choose_peer(fixture, node));
}

static void set_generation_near_wrap(struct fixture *fixture)
{
	fixture->lun.generation = UINT32_MAX - choose(fixture, 16);
}

static struct dsm_reservation_record backups[FIXTURE_NODES_MAX];

static void clear_backups(struct fixture *fixture)
{
	memset(backups, 0, sizeof(backups));
}

/* Back up a node's disk, or restore the backup and reboot the node. */
static void restore_disk(struct fixture *fixture, size_t index)
{
	struct fixture_node *node = &fixture->nodes[index];

	if (choose(fixture, 2) || backups[index].key == 0) {
		backups[index] = node->disk;
		return;
	}
	fixture_trace(fixture, index, "state database restored from an old backup");
	fixture_crash(fixture, index, false);
	node->disk = backups[index];
	node->keys_uncertain = fixture->keys_ambiguous =
		true; /* it may have left since the backup */
	node->has_disk = node->outdated = true;
	fixture_restart(fixture, index, new_boot_id());
}

static void enable_late_commands(struct fixture *fixture)
{
	fixture->late = true;
}

static void hide_unit_attentions(struct fixture *fixture)
{
	fixture->deaf = true;
}

/* Simulate an array with one port group per port. */
static void enable_port_groups(struct fixture *fixture)
{
	fixture->group_per_port = true;
}

static void reset(struct fixture *fixture, size_t node)
{
	for (size_t i = 0; i < fixture->nodes[node].path_count; i++)
		if (fixture->nodes[node].paths[i].nexus != 0 &&
		    sim_lun_reset(&fixture->lun, fixture->nodes[node].paths[i].nexus))
			return;
}

/* Register several ports in one command (SPEC_I_PT or ALL_TG_PT): PRGENERATION grows by 1. */
static void register_several(struct fixture *fixture, size_t node)
{
	static const char *const hosts[] = { "iqn.tool1", "iqn.tool2", "iqn.tool3" };
	struct sim_lun *lun = &fixture->lun;

	/*
	 * Without READ FULL STATUS only PRGENERATION reveals a fence, and this event could mask it.
	 */
	if ((lun->quirks & SIM_NO_USABLE_STATUS) ||
	    lun->registration_count + ARRAY_SIZE(hosts) > SIM_REGISTRATIONS_MAX / 2)
		return;
	for (size_t i = 0; i < ARRAY_SIZE(hosts); i++)
		lun->registrations[lun->registration_count++] = (struct sim_registration){
			.key = reservation_key(FIXTURE_CLUSTER, 77),
			.port = { hosts[i], fixture->now_ms, 1 },
		};
	lun->generation++;
}

static void issue_two_requests(struct fixture *fixture, size_t node)
{
	fixture->nodes[node].has_next = choose_request(fixture, node,
						       &fixture->nodes[node].next_request);
	issue_request(fixture, node);
}

static void enable_slow_commands(struct fixture *fixture)
{
	fixture->slow = true;
}

static void keep_one_off(struct fixture *fixture)
{
	struct fixture_node *node = &fixture->nodes[fixture->node_count - 1];

	node->running = false;
	node->absent = true;
}

/* Power on a new node during a request, or reinstall a node with the same ID and an empty disk. */
static void switch_on(struct fixture *fixture, size_t node)
{
	const size_t last = fixture->node_count - 1;

	issue_request(fixture, node);
	fixture_crash(fixture, last, false);
	fixture_trace(fixture, last, "starts for the first time");
	fixture->nodes[last].absent = fixture->nodes[last].has_disk = false;
	fixture_restart(fixture, last, new_boot_id());
	for (size_t i = 0; i < fixture->nodes[last].path_count; i++)
		fixture_up(fixture, last, i);
}

static void crash_soon(struct fixture *fixture, size_t node)
{
	fixture->nodes[node].steps_left = 1 + choose(fixture, 24);
	issue_request(fixture, node);
}

static void change_pr_out_mode(struct fixture *fixture, size_t node)
{
	const size_t path = choose(fixture, (uint32_t)fixture->nodes[node].path_count);

	fixture->nodes[node].paths[path].pr_out_mode =
		(enum fixture_pr_out_mode)choose(fixture, FIXTURE_SILENT + 1);
	fixture_trace(fixture, node, "path %zu has PR OUT mode %d", path + 1,
		      fixture->nodes[node].paths[path].pr_out_mode);
}

/*
 * Leave a probe key, as if a daemon had crashed while verifying this path. pathd registers no probe
 * key if other keys exist, so skip LUNs where it would also cover paths that are in use.
 */
static void leave_probe_key(struct fixture *fixture, size_t node)
{
	const size_t index = choose(fixture, (uint32_t)fixture->nodes[node].path_count);
	const struct fixture_path *path = &fixture->nodes[node].paths[index];

	if (path->nexus != 0 || (fixture->lun.quirks & SIM_INITIATOR_REGISTERS))
		return;
	fixture_up(fixture, node, index);
	/* The first attempt receives the unit attention of the login. */
	for (int i = 0; i < 2 && path->nexus != 0; i++)
		sim_lun_pr_out(&fixture->lun, path->nexus, SCSI_PR_REGISTER, 0, 0,
			       sim_probe_key((uint32_t)node, (uint8_t)choose(fixture, 3)));
	fixture_trace(fixture, node, "path %zu has the key %016llx", index + 1,
		      (unsigned long long)sim_lun_key(&fixture->lun, path->nexus));
}

static const struct kind {
	const char *name;
	void (*prepare)(struct fixture *fixture); /* optional */
	/* optional; used for about one event in five */
	void (*happen)(struct fixture *fixture, size_t node);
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

void model_prepare(struct fixture *fixture)
{
	for (size_t i = 0; i < KINDS_MAX; i++) {
		const size_t kind = choose(fixture, ARRAY_SIZE(kinds) + 2);

		chosen[i] = kind < ARRAY_SIZE(kinds) ? &kinds[kind] : NULL;
		if (i > 0 && chosen[i] == chosen[0])
			chosen[i] = NULL;
		if (chosen[i] && chosen[i]->prepare)
			chosen[i]->prepare(fixture);
	}
}

void model_next_event(struct fixture *fixture)
{
	const size_t node = choose(fixture, (uint32_t)fixture->node_count);
	const struct kind *kind = chosen[choose(fixture, KINDS_MAX)];

	if (kind && kind->happen && choose(fixture, 5) == 1)
		kind->happen(fixture, node);
	else
		common_event(fixture, node);
}

const char *model_kinds(void)
{
	static char text[80];

	snprintf(text, sizeof(text), "%s%s%s", chosen[0] ? chosen[0]->name : "",
		 chosen[0] && chosen[1] ? ", " : "", chosen[1] ? chosen[1]->name : "");
	return text;
}
