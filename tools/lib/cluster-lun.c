/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "cluster-lun.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"

#include "pathd/cause.h"
#include "pathd/reservation-key.h"
#include "pathd/scsi-cdb.h"

#define RETRY_MS 100         /* our choice: the delay before another attempt */
#define ATTEMPTS_MAX 8       /* our limit: without a delay, after a unit attention or a busy LUN */
#define PATH_TIMEOUT_MS 2000 /* our limit: a fence does not wait for one path that hangs */

int operation_left_ms(const struct operation *operation)
{
	return (int)MAX_OF(operation->deadline_ms - cluster_now_ms(), 1);
}

bool operation_wait_to_retry(const struct operation *operation, int64_t since_ms)
{
	const int64_t end_ms = MIN_OF(since_ms + operation->call->wait_ms, operation->deadline_ms);

	/* An attempt at the deadline would replace the cause with a timeout. */
	if (cluster_now_ms() + 2 * RETRY_MS >= end_ms)
		return false;
	cluster_sleep(RETRY_MS);
	return true;
}

/* ---- commands ---- */

static bool is_transient(int code)
{
	return code == -ENOTCONN || code == -ENODATA || code == -ETIMEDOUT || code == -EIO ||
	       code == -EAGAIN;
}

static int execute_once(struct lun *lun, const struct cluster_command *command, int timeout_ms)
{
	const struct operation *operation = lun->operation;
	int result = -EAGAIN;

	for (int i = 0; i < ATTEMPTS_MAX && result == -EAGAIN; i++)
		result = cluster_daemon_execute(operation->call->socket, lun->map.name, command,
						MIN_OF(timeout_ms, operation_left_ms(operation)),
						operation->fault);
	return result;
}

/* Transient errors become -ENODATA, because the command may or may not have been executed. */
static int fail_command(struct lun *lun, int code, const char *name)
{
	const struct operation *operation = lun->operation;
	struct fault *fault = operation->fault;

	/* The call's own error would blame pathd, and name only the rest of the time. */
	if (code == -ETIMEDOUT && fault->cause == CAUSE_DAEMON_TIMEOUT)
		return fault_set(fault, -ENODATA,
				 "%s has not completed within the time limit of %d s", name,
				 operation->call->timeout_ms / 1000);
	if (is_transient(code)) {
		fault->code = -ENODATA;
		fault->cause = 0;
	}
	return code == -EKEYREVOKED ? code : fault_prefix(fault, "%s has failed", name);
}

/* Each command of the sequences may be repeated, even if its outcome is unknown. */
static int execute(struct lun *lun, const struct cluster_command *command, const char *name)
{
	const int64_t since_ms = cluster_now_ms();
	int result;

	do
		result = execute_once(lun, command, operation_left_ms(lun->operation));
	while (is_transient(result) && operation_wait_to_retry(lun->operation, since_ms));
	return result < 0 ? fail_command(lun, result, name) : result;
}

static struct cluster_command pr_in(enum scsi_pr_in action, uint8_t *data)
{
	struct cluster_command command = { .data = data };

	command.cdb_length = scsi_cdb_pr_in(command.cdb, action, SCSI_PR_IN_MAX);
	return command;
}

static int execute_in(struct lun *lun, enum scsi_pr_in action, uint8_t *data)
{
	const struct cluster_command command = pr_in(action, data);

	return execute(lun, &command, "PERSISTENT RESERVE IN");
}

static int execute_out(struct lun *lun, enum scsi_pr_out action, enum scsi_pr_type type,
		       const struct scsi_pr_parameters *parameters)
{
	struct cluster_command command = { 0 };

	command.cdb_length = scsi_cdb_pr_out(command.cdb, action, type, SCSI_PR_OUT_BYTES);
	scsi_pr_parameters_encode(command.parameters, parameters);
	return execute(lun, &command, "PERSISTENT RESERVE OUT");
}

static int fail_missing(struct lun *lun)
{
	return fault_set(lun->operation->fault, -ENODATA,
			 "the cluster disk is missing; restore its paths, or run `pathctl pr "
			 "leave %.128s --force` if the LUN was deleted",
			 lun->map.name);
}

int lun_refresh(struct lun *lun)
{
	const struct operation *operation = lun->operation;
	struct cluster_node node;

	if (cluster_daemon_list(operation->call->socket, lun->map.name,
				operation_left_ms(operation), &node, operation->fault) < 0)
		return operation->fault->code;
	if (node.map_count == 1)
		lun->map = node.maps[0];
	free(node.maps);
	return lun->map.is_missing ? fail_missing(lun) : 0;
}

static int fail_malformed(struct lun *lun, const char *action)
{
	return fault_set(lun->operation->fault, -ENODATA, "the response to %s is malformed",
			 action);
}

int lun_read(struct lun *lun)
{
	uint8_t data[SCSI_PR_IN_MAX];
	int length;

	if (lun->map.is_missing)
		return fail_missing(lun);
	length = execute_in(lun, SCSI_PR_READ_RESERVATION, data);
	if (length < 0)
		return length;
	if (scsi_pr_reservation_decode(data, (size_t)length, &lun->reservation) < 0)
		return fail_malformed(lun, "READ RESERVATION");
	length = execute_in(lun, SCSI_PR_READ_KEYS, lun->key_data);
	if (length < 0)
		return length;
	if (scsi_pr_keys_decode(lun->key_data, (size_t)length, &lun->keys) < 0)
		return fail_malformed(lun, "READ KEYS");
	return 0;
}

int lun_read_as_member(struct lun *lun)
{
	if (lun_read(lun) < 0 || lun_refresh(lun) < 0)
		return lun->operation->fault->code;
	if (lun->map.state != DSM_DISK_UNREGISTERED &&
	    lun_may_have_key(lun, lun->operation->own_key))
		return lun->map.state == DSM_DISK_FENCED
			       ? fault_set(lun->operation->fault, -EKEYREVOKED, "%s",
					   DSM_DISK_REBOOT_REASON)
			       : 0;
	if (!lun->map.was_joined)
		return fault_set(
			lun->operation->fault, -ENOKEY,
			"this node has not joined the shared LUN; run `pathctl pr join %.128s`",
			lun->map.name);
	return fault_set(lun->operation->fault, -ENOKEY,
			 "this node has no key: it was fenced, or the array has lost its keys");
}

bool lun_read_keys_on(struct lun *lun, uint32_t session, int limit_ms)
{
	uint8_t data[SCSI_PR_IN_MAX];
	struct cluster_command command = pr_in(SCSI_PR_READ_KEYS, data);
	struct scsi_pr_keys keys;
	int length;

	command.session = &session;
	length = execute_once(lun, &command, MIN_OF(limit_ms, PATH_TIMEOUT_MS));
	if (length < 0 || scsi_pr_keys_decode(data, (size_t)length, &keys) < 0)
		return false;
	memcpy(lun->key_data, data, (size_t)length);
	lun->keys = keys;
	return true;
}

/* LIO gives the registrations of one host to any other with its name. READ FULL STATUS is optional. */
int lun_check_name_is_unique(struct lun *lun)
{
	const struct operation *operation = lun->operation;
	struct scsi_pr_registration each;
	uint8_t data[SCSI_PR_IN_MAX];
	size_t offset = 0;
	int length;

	if (operation->call->force || !*lun->map.initiator || lun_find_peer(lun) == 0)
		return 0;
	length = execute_in(lun, SCSI_PR_READ_FULL_STATUS, data);
	if (length < 0)
		return length == -EOPNOTSUPP ? 0 : length;
	while (scsi_pr_status_next(data, (size_t)length, &offset, &each) > 0)
		if (each.key != operation->own_key &&
		    strcasecmp(each.initiator, lun->map.initiator) == 0)
			return fault_set(
				operation->fault, -EKEYREJECTED,
				"node %u has this host's initiator name, so a fence could hit both "
				"or neither; change it with `pathctl node set --name` and log in "
				"again, or fence that node if this host replaces it",
				reservation_key_node(each.key));
	return 0;
}

/* REPORT CAPABILITIES is optional, so a LUN that rejects it has no capabilities. */
static int read_capabilities(struct lun *lun, struct scsi_pr_capabilities *out)
{
	uint8_t data[SCSI_PR_IN_MAX];
	const int length = execute_in(lun, SCSI_PR_REPORT_CAPABILITIES, data);

	if (length < 0 || scsi_pr_capabilities_decode(data, (size_t)length, out) < 0)
		*out = (struct scsi_pr_capabilities){ 0 };
	return length < 0 && length != -EOPNOTSUPP ? length : 0;
}

/* The APTPL bit of any REGISTER applies to the whole LUN, even that of an unregistration. */
int lun_register(struct lun *lun, uint64_t key)
{
	const bool forces = lun->map.aptpl == CLUSTER_APTPL_ON;
	const bool keeps = lun->map.aptpl == CLUSTER_APTPL_KEEP && lun->keys.total > 0;
	struct scsi_pr_parameters parameters = { .service_key = key };
	struct scsi_pr_capabilities capabilities = { 0 };

	if ((forces || keeps) && read_capabilities(lun, &capabilities) < 0)
		return lun->operation->fault->code;
	parameters.aptpl = capabilities.aptpl_capable && (forces || capabilities.aptpl_active);
	return execute_out(lun, SCSI_PR_REGISTER_AND_IGNORE, SCSI_PR_TYPE_NONE, &parameters);
}

int lun_reserve(struct lun *lun)
{
	struct operation *operation = lun->operation;
	enum scsi_pr_type type = lun->map.type;
	struct scsi_pr_capabilities capabilities;
	int result;

	if (lun_is_reserved(lun))
		return 0;
	if (type == SCSI_PR_TYPE_NONE) {
		if (read_capabilities(lun, &capabilities) < 0)
			return operation->fault->code;
		type = capabilities.types >> SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS & 1
			       ? SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS
			       : SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
	}
	result = execute_out(lun, SCSI_PR_RESERVE, type,
			     &(struct scsi_pr_parameters){ .key = operation->own_key });
	if (result == -EOPNOTSUPP)
		return fault_set(
			operation->fault, result,
			"the LUN rejects a reservation of the type %s; choose another `type` "
			"in [reservation] of pathd.conf",
			scsi_pr_type_name(type));
	/* A conflict can mean that another node was faster. */
	if ((result < 0 && result != -EBADE) || lun_read_as_member(lun) < 0)
		return operation->fault->code;
	if (!lun_is_reserved(lun))
		return fault_set(operation->fault, -ENODATA,
				 "the LUN has no reservation after RESERVE; repeat the command");
	return 0;
}

int lun_remove_key(struct lun *lun, enum scsi_pr_out action, uint64_t key)
{
	/* A preempt of the holder's key creates a new reservation of this type. */
	const enum scsi_pr_type type = lun_is_reserved(lun) ? lun->reservation.type
							    : SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;

	return execute_out(lun, action, action == SCSI_PR_CLEAR ? SCSI_PR_TYPE_NONE : type,
			   &(struct scsi_pr_parameters){ .key = lun->operation->own_key,
							 .service_key = key });
}

/* The daemon does not choose among the paths for such a command, and some may be in standby. */
static int execute_on_any_path(struct lun *lun, struct cluster_command command, const char *name)
{
	struct operation *operation = lun->operation;
	const int64_t since_ms = cluster_now_ms();
	int result;

	do {
		if (lun_refresh(lun) < 0)
			return operation->fault->code;
		result = fault_set(operation->fault, -ENOTCONN, "the map has no usable path");
		for (size_t i = 0; i < lun->map.session_count && result < 0; i++) {
			command.session = &lun->map.sessions[i];
			result = execute_once(lun, &command, operation_left_ms(operation));
		}
	} while (is_transient(result) && operation_wait_to_retry(operation, since_ms));
	return result < 0 ? fail_command(lun, result, name) : 0;
}

int lun_reset(struct lun *lun)
{
	return execute_on_any_path(lun, (struct cluster_command){ 0 }, "LOGICAL UNIT RESET");
}

int lun_flush(struct lun *lun)
{
	struct cluster_command command = { 0 };

	command.cdb_length = scsi_cdb_synchronize_cache_10(command.cdb, 0, 0);
	return execute_on_any_path(lun, command, "SYNCHRONIZE CACHE");
}

/* ---- what the last read has shown ---- */

uint64_t operation_key_of(const struct operation *operation, uint16_t node)
{
	return reservation_key(reservation_key_cluster(operation->own_key), node);
}

bool lun_lists_key(const struct lun *lun, uint64_t key)
{
	return scsi_pr_keys_count(&lun->keys, lun->key_data, key) > 0;
}

bool lun_may_have_key(const struct lun *lun, uint64_t key)
{
	return lun_lists_key(lun, key) || lun->keys.count < lun->keys.total;
}

bool lun_is_reserved(const struct lun *lun)
{
	return lun->reservation.type != SCSI_PR_TYPE_NONE;
}

uint16_t lun_find_peer(const struct lun *lun)
{
	for (uint32_t i = 0; i < lun->keys.count; i++) {
		const uint64_t key = scsi_pr_key_at(lun->key_data, i);

		if (reservation_key_owner(key, lun->operation->own_key) == RESERVATION_KEY_PEER)
			return reservation_key_node(key);
	}
	return 0;
}

static bool is_fenced(const struct operation *operation, uint64_t key)
{
	for_each_lun(lun, operation)
		if (lun->map.was_joined && lun_is_reserved(lun) && !lun_may_have_key(lun, key))
			return true;
	return false;
}

uint16_t lun_find_absent_node(const struct lun *lun)
{
	const struct operation *operation = lun->operation;

	for (size_t i = 0; i < operation->nodes.count; i++) {
		const uint64_t key = operation_key_of(operation, operation->nodes.nodes[i]);

		if (!lun_may_have_key(lun, key) && !is_fenced(operation, key))
			return operation->nodes.nodes[i];
	}
	return 0;
}

int lun_fail_omitted(struct lun *lun)
{
	return fault_set(lun->operation->fault, -EOPNOTSUPP,
			 "luns= omits this cluster disk; add %.80s to it, or run `pathctl pr leave "
			 "%.80s` if the cluster no longer uses the LUN",
			 lun->map.wwid, lun->map.name);
}

int lun_check_exclusive(struct lun *lun)
{
	const struct operation *operation = lun->operation;

	if (operation->call->force)
		return 0;
	if (lun->map.confuses_keys)
		return fault_set(
			operation->fault, -EOPNOTSUPP,
			"the target confuses the keys of different hosts, so a fenced node may "
			"write again; to accept that risk, set `quirks = isolates-keys` in a "
			"device module");
	for (uint32_t i = 0; i < lun->keys.count; i++) {
		const uint64_t key = scsi_pr_key_at(lun->key_data, i);

		if (reservation_key_owner(key, operation->own_key) > RESERVATION_KEY_PEER)
			return fault_set(operation->fault, -EKEYREJECTED,
					 "the LUN has the key %016" PRIx64
					 " of another cluster or program, whose owner can write",
					 key);
	}
	return 0;
}

void lun_report(const struct lun *lun, const char *format, ...)
{
	const struct cluster_call *call = lun->operation->call;
	char text[2 * FAULT_TEXT_MAX];
	va_list arguments;

	if (!call->report)
		return;
	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	call->report(call->owner, lun->map.name, text);
}
