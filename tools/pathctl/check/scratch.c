/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The checks that modify a LUN. They run only on a LUN that appears empty and unused, write only
 * its first CHECK_DATA_BYTES, and restore them.
 */
#include <errno.h>
#include <fcntl.h>
#include <json-c/json.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"

#include "pathd/scsi-reserve.h"

#include "check.h"
#include "lib/json.h"

#define EMPTY_BYTES (1u << 20) /* partition tables and superblocks begin within this range */
#define TEST_MS 120000
#define CALL_MS 40000 /* longer than the daemon's timeout for a SCSI command */
#define SURVIVOR_KEY 0x70617468636b0001u
#define VICTIM_KEY 0x70617468636b0002u

/* ---- data ---- */

static bool write_pattern(struct target_check *check, struct json_object *path, uint8_t pattern,
			  struct check_command *command)
{
	*command = (struct check_command){ .out_bytes = CHECK_DATA_BYTES };
	command->cdb_bytes = scsi_cdb_write_16(command->cdb, 0,
					       CHECK_DATA_BYTES / check->lun.geometry.block_bytes,
					       false);
	memset(command->data, pattern, CHECK_DATA_BYTES);
	return check_send(check, path, command);
}

static bool is_filled(const struct check_command *command, uint8_t pattern)
{
	for (size_t i = 0; i < command->length; i++)
		if (command->data[i] != pattern)
			return false;
	return true;
}

static bool has_pattern(struct target_check *check, struct json_object *path, uint8_t pattern)
{
	struct check_command command;

	if (!check_read(check, path, 0, &command))
		return false;
	return is_filled(&command, pattern) ||
	       check_fail(check, "path %s does not return the data last written",
			  text_of(path, "name"));
}

/* ---- preconditions ---- */

/* O_EXCL fails for a block device that is mounted or is part of another device. */
static bool is_claimed(const char *node)
{
	const int fd = *node ? open(node, O_RDONLY | O_EXCL | O_CLOEXEC) : -1;

	if (fd >= 0)
		close(fd);
	return *node && fd < 0 && errno == EBUSY;
}

static bool is_unused(struct target_check *check)
{
	cleanup(json_putp) struct json_object *reply = check_call_map(check, "GetMap");
	struct json_object *map = member_of(reply, "map");

	if (number_of(member_of(map, "stats"), "clients") > 0 || is_claimed(text_of(map, "node")))
		return check_fail(check, "it is in use");
	if (flag_of(map, "read_only"))
		return check_fail(check, "it is read-only");
	return reply && (!check->trial || host_disks_are_idle(check));
}

static bool is_empty(struct target_check *check, struct json_object *path)
{
	const struct dsm_geometry *geometry = &check->lun.geometry;
	struct check_command command;

	if (geometry->block_bytes > CHECK_DATA_BYTES ||
	    geometry->capacity_blocks * geometry->block_bytes < EMPTY_BYTES)
		return check_fail(check, "its size or block size is unknown or unsuitable");
	for (uint32_t offset = 0; offset < EMPTY_BYTES; offset += CHECK_DATA_BYTES) {
		if (!check_read(check, path, offset / geometry->block_bytes, &command))
			return false;
		if (!is_filled(&command, 0))
			return check_fail(check, "its first MiB contains data");
	}
	return true;
}

/* A registered key shows that a host uses the LUN. */
static bool has_no_keys(struct target_check *check)
{
	struct check_command command;
	struct scsi_pr_keys keys;

	if (!check_pr_in(check, SCSI_PR_READ_KEYS, &command))
		return command_is_unsupported(&command);
	if (scsi_pr_keys_decode(command.data, command.length, &keys) < 0 || keys.total > 0)
		return check_fail(check, "it has registered reservation keys");
	return true;
}

static bool is_unmanaged(struct target_check *check)
{
	cleanup(json_putp) struct json_object *reply = check_call_map(check, "ListReservations");
	struct json_object *reservation = element_of(reply, "reservations", 0);

	if (reservation && strcmp(text_of(reservation, "state"), "off") != 0)
		return check_fail(check, "pathd manages the reservations of this LUN");
	return reply != NULL;
}

/* Returns whether the check may modify the LUN. Otherwise concludes the check. */
static bool begin(struct target_check *check)
{
	struct json_object *path = check_best_path(check);

	check_limit_time(check, TEST_MS, CALL_MS);
	if (is_unused(check) && is_unmanaged(check) && has_no_keys(check) && is_empty(check, path))
		return true;
	conclude(
		check, VERDICT_PROBLEM, "not-scratch",
		check->trial
			? "use a new LUN that no host uses"
			: "use a new LUN that no host uses, with `reservation = no` in its [map] section",
		"cannot use the LUN for this test: %s", check->error);
	return false;
}

/* ---- paths ---- */

/* Returns whether @path is a path of the map under test, and now has this state. */
static bool is_in_state(struct target_check *check, struct json_object *path, const char *state)
{
	cleanup(json_putp) struct json_object *reply = check_call_map(check, "GetMap");
	bool found = false;

	for (size_t i = 0; i < length_of(reply, "paths"); i++) {
		struct json_object *now = element_of(reply, "paths", i);

		if (strcmp(text_of(now, "name"), text_of(path, "name")) == 0)
			found = strcmp(text_of(now, "state"), state) == 0;
	}
	return found;
}

static bool is_active(struct target_check *check, struct json_object *path)
{
	return is_in_state(check, path, "up");
}

static bool wait_until_active(struct target_check *check, struct json_object *path)
{
	while (!is_active(check, path))
		if (!check_pause(check))
			return check_fail(check, "path %s has not become usable",
					  text_of(path, "name"));
	return true;
}

/* A switch of port groups can also move the LUNs that the host is using during a trial. */
static bool can_activate(struct target_check *check, struct json_object *path)
{
	return is_active(check, path) || (!check->trial && (check->lun.product.tpgs & 2) &&
					  is_in_state(check, path, "standby"));
}

static bool call_succeeds(struct target_check *check, const char *method,
			  struct json_object *parameters)
{
	cleanup(json_putp) struct json_object *reply = check_call(check, method, parameters);

	return reply != NULL;
}

static bool activate(struct target_check *check, struct json_object *path)
{
	struct json_object *parameters;

	if (is_active(check, path))
		return true;
	parameters = json_object_new_object();
	json_add_text(parameters, "map", text_of(path, "map"));
	json_add_text(parameters, "path", text_of(path, "name"));
	return call_succeeds(check, "SwitchMap", parameters) && wait_until_active(check, path);
}

/* ---- failover ---- */

/* Returns the number of logins of the path's session. @alone: it has no other LUN. */
static int64_t read_session(struct target_check *check, struct json_object *path, bool *alone)
{
	struct json_object *parameters = json_object_new_object();
	cleanup(json_putp) struct json_object *reply = NULL;

	json_add_number(parameters, "session", number_of(path, "session"));
	reply = check_call(check, "GetSession", parameters);
	*alone = length_of(reply, "paths") == 1;
	return number_of(member_of(reply, "session"), "logins");
}

/* Closes the connection of @path and waits for its recovery, unless other LUNs may be in use. */
static bool reconnect(struct target_check *check, struct json_object *path, size_t *reconnects)
{
	struct json_object *parameters;
	bool alone;
	const int64_t logins = read_session(check, path, &alone);

	if (!alone && !check->trial)
		return true;
	parameters = json_object_new_object();
	json_add_number(parameters, "session", number_of(path, "session"));
	if (!call_succeeds(check, "DropSession", parameters))
		return false;
	while (read_session(check, path, &alone) <= logins || !can_activate(check, path))
		if (!check_pause(check))
			return check_fail(check, "path %s has not recovered from a disconnect",
					  text_of(path, "name"));
	++*reconnects;
	return true;
}

/* Each path must return what the previous path has written. */
static bool visit_paths(struct target_check *check, size_t *visited, size_t *reconnects)
{
	struct json_object *path;
	struct check_command command;
	uint8_t pattern = 0;

	for (size_t i = 0; (path = check_path(check, i)); i++) {
		if (!can_activate(check, path))
			continue;
		if (!activate(check, path) || !has_pattern(check, path, pattern) ||
		    !write_pattern(check, path, ++pattern, &command) ||
		    !reconnect(check, path, reconnects))
			return false;
		++*visited;
	}
	path = check_best_path(check);
	return activate(check, path) && has_pattern(check, path, pattern);
}

static void restore_data(struct target_check *check)
{
	struct json_object *path = check_best_path(check);
	struct check_command command;

	check_limit_time(check, TEST_MS, CALL_MS);
	if (activate(check, path) && write_pattern(check, path, 0, &command))
		return;
	conclude(check, VERDICT_PROBLEM, "not-restored", "zero the first 16 KiB of the LUN",
		 "cannot remove the test data: %s", check->error);
}

void check_failover(struct target_check *check)
{
	const size_t total = json_object_array_length(check->paths);
	size_t visited = 0, reconnects = 0;

	if (!begin(check))
		return;
	if (!visit_paths(check, &visited, &reconnects))
		conclude(check, VERDICT_PROBLEM, "failed", NULL, "%s", check->error);
	else if (visited < 2)
		conclude(check, VERDICT_SKIPPED, "single-path", NULL,
			 "the failover test requires two paths that are active or can be "
			 "activated");
	else
		conclude(check, reconnects == total ? VERDICT_OK : VERDICT_NOTE,
			 reconnects == total ? "passed" : "partly-tested",
			 reconnects < visited
				 ? "the test disconnects only sessions that have no other LUNs"
				 : NULL,
			 "%zu of %zu paths return the data written through another path, and %zu "
			 "have recovered from a disconnect",
			 visited, total, reconnects);
	restore_data(check);
}

/* ---- fencing ---- */

static bool pr_out(struct target_check *check, struct json_object *path, enum scsi_pr_out action,
		   uint64_t key, uint64_t service_key, struct check_command *command)
{
	const struct scsi_pr_parameters parameters = { .key = key, .service_key = service_key };

	*command = (struct check_command){ .out_bytes = SCSI_PR_OUT_BYTES };
	command->cdb_bytes = scsi_cdb_pr_out(command->cdb, action,
					     SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS,
					     SCSI_PR_OUT_BYTES);
	scsi_pr_parameters_encode(command->data, &parameters);
	return check_send(check, path, command);
}

/* Preempts the victim as the daemon would. @aborted: PREEMPT AND ABORT was used. */
static bool preempt(struct target_check *check, struct json_object *survivor, bool *aborted)
{
	struct check_command command;

	*aborted = false;
	if (!check_has_quirk(check, DSM_QUIRK_CHECKS_AT_EXECUTION)) {
		*aborted = pr_out(check, survivor, SCSI_PR_PREEMPT_AND_ABORT, SURVIVOR_KEY,
				  VICTIM_KEY, &command);
		if (!command_is_unsupported(&command))
			return *aborted;
	}
	return pr_out(check, survivor, SCSI_PR_PREEMPT, SURVIVOR_KEY, VICTIM_KEY, &command);
}

/* Registrations belong to an I_T nexus, so two paths of this host can act as two nodes. */
static void fence(struct target_check *check, struct json_object *survivor,
		  struct json_object *victim)
{
	struct check_command command;
	bool aborted;

	if (!pr_out(check, survivor, SCSI_PR_REGISTER, 0, SURVIVOR_KEY, &command)) {
		if (command_is_unsupported(&command))
			conclude(check, VERDICT_NOTE, "unsupported", NULL,
				 "the LUN does not support persistent reservations");
		else
			conclude_error(check, "register a key");
	} else if (!pr_out(check, victim, SCSI_PR_REGISTER, 0, VICTIM_KEY, &command)) {
		conclude_error(check, "register a second key through another path");
	} else if (!pr_out(check, survivor, SCSI_PR_RESERVE, SURVIVOR_KEY, 0, &command) ||
		   !write_pattern(check, victim, 1, &command) ||
		   !preempt(check, survivor, &aborted)) {
		conclude(check, VERDICT_PROBLEM, "failed", NULL,
			 "a command of the fencing test has failed: %s", check->error);
	} else if (write_pattern(check, victim, 2, &command)) {
		conclude(check, VERDICT_PROBLEM, "not-fenced",
			 "do not rely on this target to fence cluster nodes",
			 "path %s can still write after its key was preempted",
			 text_of(victim, "name"));
	} else if (command.status != SCSI_RESERVATION_CONFLICT ||
		   !has_pattern(check, survivor, 1)) {
		conclude(check, VERDICT_PROBLEM, "failed", NULL,
			 "unexpected result of I/O after the preemption: %s", check->error);
	} else {
		conclude(check, VERDICT_OK, aborted ? "preempt-and-abort" : "preempt", NULL,
			 "after %s, the LUN rejects the writes of the preempted path",
			 aborted ? "PREEMPT AND ABORT" : "PREEMPT");
	}
}

/* Unregistering affects only this host's nexuses, whereas CLEAR would remove any key. */
static void restore_keys(struct target_check *check, struct json_object *const paths[2])
{
	struct check_command command;

	check_limit_time(check, TEST_MS, CALL_MS);
	/* istgt does not release a reservation when its holder unregisters. */
	pr_out(check, paths[0], SCSI_PR_RELEASE, SURVIVOR_KEY, 0, &command);
	for (size_t i = 0; i < 2; i++)
		pr_out(check, paths[i], SCSI_PR_REGISTER_AND_IGNORE, 0, 0, &command);
	if (!has_no_keys(check))
		conclude(check, VERDICT_PROBLEM, "not-restored",
			 "remove the keys on the target, or delete the LUN",
			 "cannot remove the test keys from the LUN: %s", check->error);
}

void check_fencing(struct target_check *check)
{
	struct json_object *paths[2], *path;
	size_t count = 0;

	if (!begin(check))
		return;
	for (size_t i = 0; count < 2 && (path = check_path(check, i)); i++)
		if (is_active(check, path))
			paths[count++] = path;
	if (count < 2) {
		conclude(check, VERDICT_SKIPPED, "single-path", "log in with `--sessions 2`",
			 "the fencing test requires two active paths");
		return;
	}
	/* Paths that lead to different copies of the LUN must not get their data overwritten. */
	if (!has_pattern(check, paths[0], 0) || !has_pattern(check, paths[1], 0)) {
		conclude_error(check, "confirm that the LUN is empty on both paths");
		return;
	}
	fence(check, paths[0], paths[1]);
	restore_keys(check, paths);
	restore_data(check);
}
