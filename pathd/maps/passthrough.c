/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Sends SCSI commands that are not part of a task: those of API clients, and the REPORT LUNS that
 * determines the LUN format.
 */
#include "passthrough.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "pathd/cause.h"
#include "pathd/scsi-vpd.h"
#include "core/debug-log.h"
#include "identity/identity.h"
#include "luns/luns.h"
#include "paths/task.h"
#include "paths/paths.h"
#include "util/memory.h"

#define TIMEOUT_MS 30000

/** An outstanding pass-through command. */
struct scsi_passthrough {
	struct list node; /* in manager->maps->scsi_passthroughs */
	struct plane_command command;
	struct manager *manager;
	uint32_t number; /* nexus->number when it was sent */
	bool is_query;   /* sent to a session and LUN, not a map: the kernel may create a disk */
	bool all_luns;   /* REPORT LUNS without any disk: the kernel may create all disks */
	manager_scsi_fn done;
	void *owner;
	uint8_t data[];
};

bool scsi_query_is_pending(const struct nexus *nexus, uint64_t lun)
{
	const struct scsi_passthrough *pass;

	list_for_each(pass, &nexus->manager->maps->scsi_passthroughs, node)
		if (pass->is_query && pass->command.session_id == nexus->id &&
		    (pass->all_luns || pass->command.lun == lun))
			return true;
	return false;
}

static void learn_lun_form(struct nexus *nexus, const uint8_t *data, size_t length)
{
	uint64_t luns[LOW_LUNS + 1];
	uint32_t total;
	const int count = scsi_report_luns_decode(data, length, luns, ARRAY_SIZE(luns), &total);

	if (count <= 0 || nexus->lun_form != LUN_FORM_UNKNOWN)
		return;
	lun_form_learn(nexus, luns, (size_t)count);
	if (nexus->lun_form != LUN_FORM_UNKNOWN && nexus->number != 0)
		luns_probe_attached(nexus);
}

static void finish_query(const struct scsi_passthrough *pass, const struct plane_result *result)
{
	struct nexus *nexus = nexus_by_id(pass->manager, pass->command.session_id);

	if (!nexus)
		return;
	if (pass->command.cdb[0] == SCSI_REPORT_LUNS && result->outcome == PLANE_OUTCOME_RESPONSE &&
	    result->status == SCSI_GOOD)
		learn_lun_form(nexus, pass->data, result->transferred);
	luns_delete_queried(nexus, pass->all_luns ? NULL : &pass->command.lun);
}

/* A LUN reports a unit attention only once, to any command, so the path must process each one. */
static void forward_unit_attention(const struct scsi_passthrough *pass,
				   const struct plane_result *result)
{
	struct nexus *nexus = nexus_by_id(pass->manager, pass->command.session_id);
	struct path *path = nexus ? path_at(nexus, pass->command.lun) : NULL;
	struct dsm_outcome outcome;

	task_read_outcome(result, &outcome);
	if (path && outcome.status == SCSI_CHECK_CONDITION && outcome.sense.valid &&
	    outcome.sense.key == SCSI_KEY_UNIT_ATTENTION)
		path_on_rule(path, pass->number, dsm_classify(&outcome), false);
}

static void on_done(struct plane_command *command, const struct plane_result *result)
{
	cleanup(freep) struct scsi_passthrough *pass = command->owner;
	const struct manager_scsi_response response = {
		.status = result->status,
		.sense = result->sense,
		.sense_length = result->sense_length,
		.data = pass->data,
		.data_length = command->data_out ? 0 : result->transferred,
	};
	struct fault fault = { 0 };

	list_remove(&pass->node);
	if (pass->is_query)
		finish_query(pass, result);
	if (result->outcome == PLANE_OUTCOME_RESPONSE)
		forward_unit_attention(pass, result);
	if (result->outcome == PLANE_OUTCOME_NOT_SENT && pass->is_query)
		fault_set_cause(&fault, CAUSE_LUN_NOT_FOUND, -ENOENT,
				"the command was not sent: the LUN does not exist, or the session "
				"was lost");
	else if (result->outcome == PLANE_OUTCOME_NOT_SENT)
		fault_set(&fault, -ENOTCONN, "the path was lost before the command was sent");
	else if (result->outcome == PLANE_OUTCOME_BLOCKED)
		fault_set(&fault, -ENOTCONN,
			  "the command was not sent: an earlier command is still outstanding");
	else if (result->outcome != PLANE_OUTCOME_RESPONSE)
		fault_set(&fault, -ENODATA,
			  "no response: the command may or may not have been executed");
	pass->done(pass->owner, fault.code < 0 ? NULL : &response, fault.code < 0 ? &fault : NULL);
}

void scsi_passthroughs_free(struct manager *manager)
{
	for (struct scsi_passthrough *pass;
	     (pass = list_pop(&manager->maps->scsi_passthroughs, struct scsi_passthrough, node));)
		free(pass);
}

static bool is_without_disks(const struct nexus *nexus)
{
	const struct plane_host_ops *host = nexus->manager->setup.plane_ops->host;

	return host && host->nexus_luns(nexus->manager->plane, nexus->id, NULL, 0) == 0;
}

void passthrough_send(const struct nexus *nexus, uint64_t lun,
		      const struct manager_scsi_command *from, manager_scsi_fn done, void *owner)
{
	const size_t length = from->data_out_length ? from->data_out_length : from->data_in_length;
	struct manager *manager = nexus->manager;
	struct scsi_passthrough *pass = memory_new(sizeof(*pass) + length);

	pass->manager = manager;
	pass->number = nexus->number;
	pass->is_query = !from->map;
	pass->all_luns = pass->is_query && from->cdb[0] == SCSI_REPORT_LUNS &&
			 is_without_disks(nexus);
	pass->done = done;
	pass->owner = owner;
	pass->command = (struct plane_command){
		.session_id = nexus->id,
		.lun = lun,
		.cdb_length = (uint8_t)from->cdb_length,
		.reset = from->reset,
		.data_out = from->data_out_length > 0,
		.no_new_disk = pass->is_query && nexus->kind != NEXUS_ISCSI,
		.data = length > 0 ? pass->data : NULL,
		.data_length = (uint32_t)length,
		.timeout_ms = TIMEOUT_MS,
		.done = on_done,
		.owner = pass,
	};
	memcpy(pass->command.cdb, from->cdb, from->cdb_length);
	if (from->data_out_length > 0)
		memcpy(pass->data, from->data_out, length);
	list_append(&manager->maps->scsi_passthroughs, &pass->node);
	if (pass->is_query) {
		debug_watch_command(&pass->command, "query");
		manager->setup.plane_ops->execute(manager->plane, &pass->command);
	} else {
		lun_send_command(manager, &pass->command, "pass-through");
	}
}

/* Returns the CDB length from the group code of the opcode. SPC-4, "Operation code". */
static size_t cdb_length_for(uint8_t opcode)
{
	static const uint8_t lengths[8] = { 6, 10, 10, 0, 16, 12, 0, 0 };

	return lengths[opcode >> 5];
}

int passthrough_check(const struct manager_scsi_command *command, struct fault *fault)
{
	if (!command->reset &&
	    (command->cdb_length == 0 || command->cdb_length != cdb_length_for(command->cdb[0])))
		return fault_set(fault, -EINVAL,
				 "invalid CDB length: must be 6, 10, 12 or 16 bytes and "
				 "match the operation code");
	if (command->data_out_length > MANAGER_SCSI_DATA_MAX ||
	    command->data_in_length > MANAGER_SCSI_DATA_MAX)
		return fault_set(fault, -EINVAL,
				 "the data length of the SCSI command exceeds the limit of %d "
				 "bytes",
				 MANAGER_SCSI_DATA_MAX);
	return 0;
}

/*
 * The LUN's identity is not verified, so allow only commands that neither read its data nor change
 * it.
 */
static bool is_harmless_query(const struct manager_scsi_command *command)
{
	if (command->reset || command->data_out_length > 0)
		return false;
	switch (command->cdb[0]) {
	case SCSI_TEST_UNIT_READY:
	case SCSI_INQUIRY:
	case SCSI_READ_CAPACITY_10:
	case SCSI_SERVICE_ACTION_IN_16:
	case SCSI_REPORT_LUNS:
		return true;
	default:
		return false;
	}
}

int passthrough_query(struct manager *manager, const struct manager_scsi_command *command,
		      manager_scsi_fn done, void *owner, struct fault *fault)
{
	struct nexus *nexus = nexus_by_id(manager, command->session_id);
	const int code = passthrough_check(command, fault);

	if (!nexus)
		return fault_set_cause(fault, CAUSE_SESSION_NOT_FOUND, -ENOENT,
				       "session %u not found", command->session_id);
	if (code < 0)
		return code;
	if (!is_harmless_query(command))
		return fault_set(fault, -EINVAL,
				 "SESSION:LUN accepts only the commands ready, inquiry, capacity "
				 "and luns; send other commands to the LUN's map");
	if (nexus->number == 0)
		return fault_set(fault, -ENOTCONN, "session %u is not logged in", nexus->id);
	luns_sync_disks(nexus); /* disks that exist before this query count as attached */
	if (command->cdb[0] == SCSI_REPORT_LUNS && !list_empty(&nexus->paths) &&
	    nexus->state == MANAGER_SESSION_UP && !nexus->watch.pending)
		lun_revalidate_poll(nexus);
	passthrough_send(nexus, nexus_lun(nexus, command->lun), command, done, owner);
	return 0;
}

/* on_done() has already read the list. After a failure, the caller queries again. */
static void on_lun_list(void *owner, const struct manager_scsi_response *response,
			const struct fault *fault)
{
}

void lun_form_query(struct nexus *nexus)
{
	struct manager_scsi_command command = { .session_id = nexus->id,
						.data_in_length = 8 + 8 * (LOW_LUNS + 1) };
	struct fault fault = { 0 };

	command.cdb_length = scsi_cdb_report_luns(command.cdb, (uint32_t)command.data_in_length);
	if (!scsi_query_is_pending(nexus, 0))
		passthrough_query(nexus->manager, &command, on_lun_list, NULL, &fault);
}
