/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "cluster-lun.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "pathd/cause.h"
#include "pathd/reservation-key.h"
#include "pathd/scsi-cdb.h"

#define RETRY_MS 100   /* our choice: the delay before a LUN is tried again */
#define ATTEMPTS_MAX 8 /* our limit: without that delay, after a unit attention or a busy LUN */
#define PATH_TIMEOUT_MS 2000 /* our limit: a fence does not wait for one path that hangs */
#define OTHER_MAPS_MS 5000   /* our limit: nor for arrays that the cluster may not use */

int operation_left_ms(const struct operation *operation)
{
	return (int)MAX_OF(operation->deadline_ms - cluster_now_ms(), 1);
}

/* Sleeps before another attempt. Returns false if the attempts since @since_ms must end. */
static bool wait_to_retry(const struct operation *operation, int64_t since_ms)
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
	while (is_transient(result) && wait_to_retry(lun->operation, since_ms));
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
	if (lun->map.state != DSM_DISK_OFF && !lun->map.was_joined)
		return fault_set(
			lun->operation->fault, -ENOKEY,
			"this node has not joined the cluster disk; run `pathctl pr join %.128s`",
			lun->map.name);
	return fault_set(lun->operation->fault, -ENOKEY,
			 "this node has no key: it was fenced, or the array has lost its keys");
}

static bool read_keys_on(struct lun *lun, uint32_t session, int timeout_ms)
{
	uint8_t data[SCSI_PR_IN_MAX];
	struct cluster_command command = pr_in(SCSI_PR_READ_KEYS, data);
	struct scsi_pr_keys keys;
	int length;

	command.session = &session;
	length = execute_once(lun, &command, timeout_ms);
	if (length < 0 || scsi_pr_keys_decode(data, (size_t)length, &keys) < 0)
		return false;
	memcpy(lun->key_data, data, (size_t)length);
	lun->keys = keys;
	return true;
}

bool lun_read_keys_on(struct lun *lun, uint32_t session)
{
	return read_keys_on(lun, session, PATH_TIMEOUT_MS);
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
	struct scsi_pr_capabilities capabilities = { 0 };

	if (lun->map.wants_aptpl && read_capabilities(lun, &capabilities) < 0)
		return lun->operation->fault->code;
	return execute_out(lun, SCSI_PR_REGISTER_AND_IGNORE, SCSI_PR_TYPE_NONE,
			   &(struct scsi_pr_parameters){ .service_key = key,
							 .aptpl = capabilities.aptpl_capable });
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
	} while (is_transient(result) && wait_to_retry(operation, since_ms));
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

uint16_t lun_find_absent_node(const struct lun *lun)
{
	const struct dsm_node_list *listed = &lun->operation->nodes;

	for (size_t i = 0; i < listed->count; i++)
		if (!lun_may_have_key(lun, operation_key_of(lun->operation, listed->nodes[i])))
			return listed->nodes[i];
	return 0;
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

/* ---- all LUNs ---- */

static bool has_missing_disk(const struct cluster_node *node)
{
	for (size_t i = 0; i < node->map_count; i++)
		if (node->maps[i].is_missing)
			return true;
	return false;
}

/* After a boot or a restart of the daemon, the maps appear one by one. */
static int list_maps(struct operation *operation, struct cluster_node *out)
{
	const struct cluster_call *call = operation->call;
	const int64_t since_ms = cluster_now_ms();

	do {
		free(take(out->maps));
		if (cluster_daemon_list(call->socket, NULL, operation_left_ms(operation), out,
					operation->fault) < 0)
			return operation->fault->code;
	} while (call->map_count == 0 && has_missing_disk(out) &&
		 wait_to_retry(operation, since_ms));
	return 0;
}

static bool select_by_name(struct operation *operation, const char *name)
{
	for_each_lun(lun, operation) {
		if (strcmp(lun->map.name, name) == 0) {
			lun->is_selected = true;
			return true;
		}
	}
	return false;
}

static int select_named_map(struct operation *operation, const char *name)
{
	struct lun named = { .operation = operation };

	if (select_by_name(operation, name))
		return 0;
	snprintf(named.map.name, sizeof(named.map.name), "%s", name);
	/* The daemon resolves aliases and WWIDs. */
	if (lun_refresh(&named) < 0 && !named.map.is_missing)
		return operation->fault->code;
	if (select_by_name(operation, named.map.name))
		return 0;
	return fault_set_cause(operation->fault, CAUSE_MAP_NOT_FOUND, -ENOENT, "map %s not found",
			       name);
}

static int compare_lun_ids(const void *a, const void *b)
{
	return strcmp(((const struct cluster_map *)a)->lun_id,
		      ((const struct cluster_map *)b)->lun_id);
}

static int add_luns(struct operation *operation, struct cluster_node *node)
{
	operation->luns = calloc(node->map_count + 1, sizeof(*operation->luns));
	if (!operation->luns)
		return fault_set(operation->fault, -ENOMEM, "cannot list the maps: out of memory");
	operation->lun_count = node->map_count;
	qsort(node->maps, node->map_count, sizeof(*node->maps), compare_lun_ids);
	for (size_t i = 0; i < node->map_count; i++) {
		struct lun *lun = &operation->luns[i];
		const bool is_cluster_disk = node->maps[i].state != DSM_DISK_OFF ||
					     node->maps[i].is_missing;

		lun->operation = operation;
		lun->map = node->maps[i];
		lun->is_selected = is_cluster_disk && operation->call->map_count == 0;
	}
	return 0;
}

static void node_free(struct cluster_node *node)
{
	free(node->maps);
}

int operation_start(struct operation *out, const struct cluster_call *call, struct fault *fault)
{
	cleanup(node_free) struct cluster_node node = { 0 };

	*out = (struct operation){ .call = call,
				   .fault = fault,
				   .deadline_ms = cluster_now_ms() + call->timeout_ms };
	if (list_maps(out, &node) < 0 || add_luns(out, &node) < 0)
		return fault->code;
	if (node.key == 0)
		return fault_set_cause(fault, CAUSE_CLUSTER_NOT_SET, -EOPNOTSUPP,
				       "this node has no reservation key, because its cluster ID or "
				       "node ID is not set");
	out->own_key = node.key;
	out->must_reboot = node.must_reboot;
	out->nodes = call->nodes ? *call->nodes : node.nodes;
	for (size_t i = 0; i < call->map_count; i++)
		if (select_named_map(out, call->maps[i]) < 0)
			return fault->code;
	return 0;
}

void operation_free(struct operation *operation)
{
	free(take(operation->luns));
}

int operation_check_not_fenced(struct operation *operation)
{
	return operation->must_reboot
		       ? fault_set(operation->fault, -EKEYREVOKED, "%s", DSM_DISK_REBOOT_REASON)
		       : 0;
}

int operation_check_listed(struct operation *operation)
{
	const uint16_t node = reservation_key_node(operation->own_key);

	if (operation->nodes.count == 0 || dsm_node_list_has(&operation->nodes, node))
		return 0;
	return fault_set_cause(operation->fault, CAUSE_CLUSTER_NOT_SET, -EOPNOTSUPP,
			       "this node's ID %u is not in its node list, so a fence would miss it",
			       node);
}

static int run_step(struct lun *lun, lun_step step)
{
	return step(lun) < 0 ? fault_prefix(lun->operation->fault, "map %s", lun->map.name) : 0;
}

int operation_run(struct operation *operation, lun_step step)
{
	bool has_run = false;

	for_each_lun(lun, operation) {
		if (lun->is_selected && run_step(lun, step) < 0)
			return operation->fault->code;
		has_run |= lun->is_selected;
	}
	return has_run ? 0
		       : fault_set(
				 operation->fault, -ENOENT,
				 "this node has no cluster disk; run `pathctl pr join MAP` for each "
				 "shared LUN");
}

static bool read_other_map(struct lun *lun, int64_t end_ms)
{
	for (size_t i = 0; i < lun->map.session_count && cluster_now_ms() < end_ms; i++)
		if (read_keys_on(lun, lun->map.sessions[i],
				 (int)MIN_OF(end_ms - cluster_now_ms() + 1, PATH_TIMEOUT_MS)))
			return true;
	return false;
}

int operation_run_on_other_maps(struct operation *operation, lun_step step)
{
	const int64_t end_ms = cluster_now_ms() + OTHER_MAPS_MS;

	for_each_lun(lun, operation) {
		const bool is_other = lun->map.state == DSM_DISK_OFF && !lun->map.is_scsi2;

		if (is_other && read_other_map(lun, end_ms) && run_step(lun, step) < 0)
			return operation->fault->code;
	}
	return 0;
}
