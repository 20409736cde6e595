/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Lets nodes join, fence and leave a cluster whose only cluster disk is the scratch LUN. */
#include <errno.h>
#include <inttypes.h>
#include <json-c/json.h>
#include <string.h>

#include "pathd/reservation-key.h"

#include "lib/cluster-daemon.h"
#include "lib/cluster.h"
#include "lib/json.h"
#include "scratch.h"

static const char no_cluster_hint[] = "do not rely on this target to fence cluster nodes";

static bool begin(struct target_check *check)
{
	if (!scratch_begin(check))
		return false;
	if (!check->scratch->has_reservations)
		conclude(check, VERDICT_NOTE, "unsupported", NULL,
			 "the LUN does not support persistent reservations");
	return check->scratch->has_reservations;
}

static void conclude_failed(struct target_check *check, const char *result, const char *action)
{
	conclude(check, VERDICT_PROBLEM, result, no_cluster_hint, "a node cannot %s: %s", action,
		 check->error);
}

static void conclude_no_leave(struct target_check *check)
{
	conclude(check, VERDICT_WARNING, "no-leave", NULL,
		 "the test has passed, but the node cannot leave afterwards: %s", check->error);
}

/* A WWID need not be unique, so the node must also find the test data before it may join. */
static bool start(struct node *node, struct target_check *check, int id, const char *initiator)
{
	char settings[128];
	const struct node_options options = { .initiator = initiator, .settings = settings };

	snprintf(settings, sizeof(settings),
		 "[map]\nreservation = auto\n[reservation]\n"
		 "cluster-id = %012" PRIx64 "\nnode-id = %d\n",
		 check->scratch->cluster_id, id);
	return node_start(node, check, &options) &&
	       node_sees_pattern(node, node_active_path(node, 0));
}

static const char *map_of(const struct node *node)
{
	return text_of(member_of(node->attached, "map"), "wwid");
}

static struct cluster_call call_of(const struct node *node)
{
	return (struct cluster_call){ .socket = node->daemon.socket,
				      .timeout_ms = SCRATCH_CALL_MS,
				      .wait_ms = CLUSTER_WAIT_MS };
}

/* The node lists only itself, so that its join reserves the LUN. */
static bool run(struct node *node, uint16_t id, bool force,
		int (*sequence)(const struct cluster_call *call, struct fault *fault))
{
	const struct dsm_node_list nodes = { .count = 1, .nodes = { id } };
	const char *map = map_of(node);
	struct cluster_call call = call_of(node);
	struct fault fault = { 0 };

	call.maps = &map;
	call.map_count = 1;
	call.nodes = &nodes;
	call.force = force;
	call.without_reboot = sequence == cluster_join; /* its only user is this test */
	return sequence(&call, &fault) == 0 || check_fail(node->check, "%s", fault.text);
}

/* A node would refuse to join such a target, but one node alone can test its registrations. */
static bool confuses_keys(struct target_check *check)
{
	return check_has_quirk(check, DSM_QUIRK_INHERITS_KEYS) ||
	       check_has_quirk(check, DSM_QUIRK_SHIFTS_KEYS);
}

static bool join(struct node *node, uint16_t id, bool force)
{
	return run(node, id, force, cluster_join) && node_write_all_paths(node);
}

/* The daemon may not have noticed yet that the last NBD connection is closed, so this is forced. */
static bool leave(struct node *node)
{
	int remaining;

	if (!run(node, SURVIVOR_ID, true, cluster_leave))
		return false;
	remaining = scratch_count_keys(node->check);
	return remaining > 0 ? check_fail(node->check, "%d registrations remain", remaining)
			     : remaining == 0;
}

static bool fence_victim(struct node *survivor)
{
	const struct cluster_call call = call_of(survivor);
	struct fault fault = { 0 };

	return cluster_fence(&call, VICTIM_ID, &fault) == 0 ||
	       check_fail(survivor->check, "%s", fault.text);
}

/* ---- registration ---- */

static void test_registration(struct target_check *check, struct node *node)
{
	int before;

	if (!join(node, SURVIVOR_ID, confuses_keys(check))) {
		conclude_failed(check, "no-join", "join and write");
		return;
	}
	before = scratch_count_keys(check);
	if (!node_reconnect_all_paths(node) ||
	    !run(node, SURVIVOR_ID, confuses_keys(check), cluster_check)) {
		conclude_failed(check, "no-reconnect", "write after a reconnect");
		return;
	}
	if (scratch_count_keys(check) > before)
		conclude(
			check, VERDICT_NOTE, "per-login", NULL,
			"a node can join, reconnect, write and leave, but each login needs a new registration, and the old one stays listed");
	else
		conclude(check, VERDICT_OK, "passed", NULL,
			 "a node can join, reconnect each path, write and leave");
	if (!leave(node))
		conclude_no_leave(check);
}

void check_registration(struct target_check *check)
{
	struct node node = { 0 };

	if (!begin(check))
		return;
	if (start(&node, check, SURVIVOR_ID, NULL))
		test_registration(check, &node);
	else
		conclude_error(check, "start a node");
	node_stop(&node);
	scratch_remove_keys(check);
}

/* ---- fencing ---- */

/*
 * The victim's daemon fails I/O itself once it has noticed the fence, so only a pass-through command
 * shows what the target does. Returns false after a conclusion.
 */
static bool rejects_write(struct target_check *check, struct node *victim, struct json_object *path)
{
	struct check_command command = { .out_bytes = CHECK_DATA_BYTES };

	command.cdb_bytes = scsi_cdb_write_16(command.cdb, 0,
					      CHECK_DATA_BYTES / check->lun.geometry.block_bytes,
					      false);
	memcpy(command.data, check->scratch->pattern, CHECK_DATA_BYTES);
	if (node_send(victim, path, &command))
		conclude(check, VERDICT_PROBLEM, "not-fenced", no_cluster_hint,
			 "the fenced node can still write through %s", text_of(path, "portal"));
	else if (command.status != SCSI_RESERVATION_CONFLICT)
		conclude_error(check, "verify that the LUN rejects the writes of the fenced node");
	return command.status == SCSI_RESERVATION_CONFLICT;
}

/* The victim's key is gone, so a LUN that supports the command returns a conflict. */
static bool fence_aborts(struct target_check *check, struct node *survivor)
{
	const uint64_t cluster_id = check->scratch->cluster_id;
	const struct scsi_pr_parameters parameters = {
		.key = reservation_key(cluster_id, SURVIVOR_ID),
		.service_key = reservation_key(cluster_id, VICTIM_ID),
	};
	struct cluster_command command = { 0 };
	struct fault fault = { 0 };

	if (check_has_quirk(check, DSM_QUIRK_CHECKS_AT_EXECUTION))
		return false;
	command.cdb_length = scsi_cdb_pr_out(command.cdb, SCSI_PR_PREEMPT_AND_ABORT,
					     SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS,
					     SCSI_PR_OUT_BYTES);
	scsi_pr_parameters_encode(command.parameters, &parameters);
	return cluster_daemon_execute(survivor->daemon.socket, map_of(survivor), &command,
				      SCRATCH_CALL_MS, &fault) != -EOPNOTSUPP;
}

static void conclude_fenced(struct target_check *check, struct node *survivor, const char *names)
{
	const bool has_aborted = fence_aborts(check, survivor);

	conclude(check, VERDICT_OK, has_aborted ? "preempt-and-abort" : "preempt", NULL,
		 "after PREEMPT%s, the LUN rejects the writes of the fenced node; %s",
		 has_aborted ? " AND ABORT" : "", names);
}

static void test_fence(struct target_check *check, struct node *survivor, struct node *victim,
		       const char *names)
{
	const bool shares_name = number_of(check->entry, "initiator_names") == 1;
	struct json_object *path;

	if (!join(victim, VICTIM_ID, false) || !node_reconnect_all_paths(victim) ||
	    !join(survivor, SURVIVOR_ID, shares_name)) {
		conclude_failed(check, "no-join", "join and write");
		return;
	}
	if (!fence_victim(survivor)) {
		conclude_failed(check, "no-fence", "fence another node");
		return;
	}
	for (size_t i = 0; (path = node_active_path(victim, i)); i++)
		if (!rejects_write(check, victim, path))
			return;
	conclude_fenced(check, survivor, names);
	if (!node_write_all_paths(survivor))
		conclude_failed(check, "no-write", "write after it has fenced another node");
	else if (!leave(survivor))
		conclude_no_leave(check);
}

/* Registrations belong to an I_T nexus, so the nodes can share a name if they have to. */
static bool start_victim(struct node *victim, struct target_check *check, char *names, size_t size)
{
	const bool has_access = start(victim, check, VICTIM_ID, check->second_initiator);

	json_add_number(check->entry, "initiator_names", has_access ? 2 : 1);
	if (has_access) {
		snprintf(names, size, "the nodes had different initiator names");
		return true;
	}
	snprintf(names, size,
		 "both nodes had the same initiator name, because %s has no access to the LUN",
		 check->second_initiator);
	node_stop(victim);
	return start(victim, check, VICTIM_ID, NULL);
}

void check_fencing(struct target_check *check)
{
	struct node survivor = { 0 }, victim = { 0 };
	char names[ISCSI_NAME_SIZE + 100];

	if (!begin(check))
		return;
	if (start(&survivor, check, SURVIVOR_ID, NULL) &&
	    start_victim(&victim, check, names, sizeof(names)))
		test_fence(check, &survivor, &victim, names);
	else
		conclude_error(check, "start a node");
	node_stop(&victim);
	node_stop(&survivor);
	scratch_remove_keys(check);
}
