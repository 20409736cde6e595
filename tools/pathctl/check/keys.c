/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reads the keys of the scratch LUN, and removes those of the nodes. The observer sends these commands
 * directly, because they must also work on a target on which a node's join or leave has failed.
 */
#include <unistd.h>

#include "pathd/reservation-key.h"

#include "scratch.h"

#define ATTEMPTS_MAX 40 /* our limit; the observer's paths may be reconnecting */
#define ATTEMPT_DELAY_US 250000

static bool is_test_key(const struct target_check *check, uint64_t key)
{
	return reservation_key_cluster(key) == check->scratch->cluster_id;
}

/* Uses the first path that responds. */
static bool pr_in(struct target_check *check, enum scsi_pr_in action, struct check_command *command)
{
	const struct node *observer = &check->scratch->observer;
	struct json_object *path;

	*command = (struct check_command){ .socket = observer->daemon.socket,
					   .in_bytes = SCSI_PR_IN_MAX,
					   .status = -1 };
	command->cdb_bytes = scsi_cdb_pr_in(command->cdb, action, SCSI_PR_IN_MAX);
	for (size_t i = 0; command->status < 0 && (path = node_active_path(observer, i)); i++)
		check_send(check, path, command);
	return command->status == SCSI_GOOD;
}

static bool read_keys(struct target_check *check, struct check_command *command,
		      struct scsi_pr_keys *keys)
{
	if (!pr_in(check, SCSI_PR_READ_KEYS, command))
		return false;
	return scsi_pr_keys_decode(command->data, command->length, keys) == 0 ||
	       check_fail(check, "the response to READ KEYS is invalid");
}

bool scratch_has_no_keys(struct target_check *check)
{
	struct check_command command;
	struct scsi_pr_keys keys = { 0 };

	check->scratch->has_reservations = read_keys(check, &command, &keys);
	if (!check->scratch->has_reservations)
		return command_is_unsupported(&command);
	return keys.total == 0 || check_fail(check, "it has registered reservation keys");
}

int scratch_count_keys(struct target_check *check)
{
	struct check_command command;
	struct scsi_pr_keys keys = { 0 };
	int count = 0;

	if (!read_keys(check, &command, &keys))
		return -1;
	for (uint32_t i = 0; i < keys.count; i++)
		count += is_test_key(check, scsi_pr_key_at(command.data, i));
	return count;
}

/* Returns the key of the reservation holder if that is one of the nodes, and otherwise 0. */
static uint64_t read_holder(struct target_check *check)
{
	struct scsi_pr_reservation reservation = { 0 };
	struct check_command command;

	if (pr_in(check, SCSI_PR_READ_RESERVATION, &command))
		scsi_pr_reservation_decode(command.data, command.length, &reservation);
	return is_test_key(check, reservation.key) ? reservation.key : 0;
}

static void pr_out(struct target_check *check, struct json_object *path, enum scsi_pr_out action,
		   uint64_t key, uint64_t service_key)
{
	const struct scsi_pr_parameters parameters = { .key = key, .service_key = service_key };
	struct check_command command = { .socket = check->scratch->observer.daemon.socket,
					 .out_bytes = SCSI_PR_OUT_BYTES };

	command.cdb_bytes = scsi_cdb_pr_out(command.cdb, action,
					    SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS, SCSI_PR_OUT_BYTES);
	scsi_pr_parameters_encode(command.data, &parameters);
	check_send(check, path, &command);
}

/* CLEAR would also remove a key that another host has registered in the meantime. */
static void preempt_nodes(struct target_check *check, struct json_object *path)
{
	const uint64_t cluster_id = check->scratch->cluster_id;
	const uint64_t key = reservation_key(cluster_id, CLEANER_ID);
	uint64_t holder;

	pr_out(check, path, SCSI_PR_REGISTER_AND_IGNORE, 0, key);
	for (uint16_t node_id = SURVIVOR_ID; node_id < CLEANER_ID; node_id++)
		pr_out(check, path, SCSI_PR_PREEMPT, key, reservation_key(cluster_id, node_id));
	/* On istgt, a reservation outlasts its holder's registration, and only that key releases it. */
	holder = read_holder(check);
	if (holder) {
		pr_out(check, path, SCSI_PR_REGISTER_AND_IGNORE, 0, holder);
		pr_out(check, path, SCSI_PR_RELEASE, holder, 0);
	}
	pr_out(check, path, SCSI_PR_REGISTER_AND_IGNORE, 0, 0);
}

static bool is_clean(struct target_check *check)
{
	const int count = scratch_count_keys(check);

	if (count > 0 || (count == 0 && read_holder(check)))
		return check_fail(check, "the LUN still lists the cluster ID %012llx",
				  (unsigned long long)check->scratch->cluster_id);
	return count == 0;
}

bool scratch_remove_keys(struct target_check *check)
{
	const struct node *observer = &check->scratch->observer;

	check_limit_cleanup(check, SCRATCH_STEP_MS, SCRATCH_CALL_MS);
	for (size_t i = 0; check->scratch->has_reservations && !is_clean(check); i++) {
		if (i == ATTEMPTS_MAX)
			return false;
		if (i > 0)
			usleep(ATTEMPT_DELAY_US);
		preempt_nodes(check, node_rotate_paths(observer, i));
	}
	return true;
}
