/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Translates an I/O into a SCSI command, and the command's result back into the I/O's result. */
#include <string.h>

#include "pathd/scsi-cdb.h"
#include "pathd/scsi-sense.h"

#include "depth.h"
#include "io.h"
#include "link.h"
#include "map.h"

#define TIMEOUT_CLASS_IO 0

static struct iscsi_command command_of(const struct worker *worker, const struct io *io,
				       const struct link *link)
{
	return (struct iscsi_command){
		.lun = io->path->config.lun,
		.cdb_bytes = SCSI_CDB_SIZE,
		.attribute = ISCSI_ATTRIBUTE_SIMPLE,
		.direction = ISCSI_DIRECTION_WRITE,
		.expected_bytes = io->spec.bytes,
		.data_count = 1,
		.deadline_ms = worker->clock.now_ms + link->timers.command_timeout_ms,
		.timeout_class = TIMEOUT_CLASS_IO,
	};
}

/** Fast path: nearly all commands are reads and writes, so they avoid the switch's jump table. */
static bool encode_transfer(const struct io_spec *spec, uint8_t cdb[SCSI_CDB_SIZE],
			    struct iscsi_command *command)
{
	if (spec->kind == IO_READ) {
		command->direction = ISCSI_DIRECTION_READ;
		scsi_cdb_read_16(cdb, spec->lba, spec->blocks, spec->fua);
		return true;
	}
	if (spec->kind == IO_WRITE) {
		scsi_cdb_write_16(cdb, spec->lba, spec->blocks, spec->fua);
		return true;
	}
	return false;
}

/** Fill @cdb and the fields of @command that differ from a write. Returns the data buffer. */
static uint8_t *encode(struct io *io, uint8_t cdb[SCSI_CDB_SIZE], struct iscsi_command *command)
{
	const struct io_spec *spec = &io->spec;
	struct scsi_unmap_range range;

	if (encode_transfer(spec, cdb, command))
		return spec->data;
	switch (spec->kind) {
	case IO_READ:
	case IO_WRITE:
		break;
	case IO_FLUSH:
		command->direction = ISCSI_DIRECTION_NONE;
		command->data_count = 0;
		/* Use the 10-byte command, which every LUN with a cache supports. */
		command->cdb_bytes = scsi_cdb_synchronize_cache_10(cdb, 0, 0);
		break;
	case IO_UNMAP:
		command->cdb_bytes = scsi_cdb_unmap(cdb, (uint16_t)sizeof(io->parameters));
		range = (struct scsi_unmap_range){ spec->lba, spec->blocks };
		scsi_unmap_list_encode(io->parameters, sizeof(io->parameters), &range, 1);
		return io->parameters;
	case IO_WRITE_SAME:
		scsi_cdb_write_same_16(cdb, spec->lba, spec->blocks, 0);
		break;
	case IO_WRITE_SAME_UNMAP:
		scsi_cdb_write_same_16(cdb, spec->lba, spec->blocks, SCSI_WRITE_SAME_UNMAP);
		break;
	case IO_LBA_STATUS:
		command->direction = ISCSI_DIRECTION_READ;
		scsi_cdb_get_lba_status(cdb, spec->lba, spec->bytes);
		/* A short response then ends in zeroes, which never mean "deallocated". */
		memset(io->parameters, 0, sizeof(io->parameters));
		return io->parameters;
	}
	return spec->data;
}

static enum dsm_transport transport_of(enum iscsi_outcome outcome)
{
	switch (outcome) {
	case ISCSI_OUTCOME_STATUS:
		break;
	case ISCSI_OUTCOME_TARGET_FAILURE:
	case ISCSI_OUTCOME_REJECTED:
		return DSM_TRANSPORT_REJECTED;
	case ISCSI_OUTCOME_DATA_DIGEST:
	case ISCSI_OUTCOME_DATA_MISSING:
		return DSM_TRANSPORT_CORRUPT;
	case ISCSI_OUTCOME_ABORTED:
		return DSM_TRANSPORT_TIMEOUT;
	}
	return DSM_TRANSPORT_DELIVERED;
}

/*
 * GET LBA STATUS is optional, so its failure is not retried and does not count against the path. If
 * the path is really broken, the next read or write detects that.
 */
static void finish_without_lba_status(struct worker *worker, struct io *io)
{
	memset(io->spec.data, 0, io->spec.bytes);
	io_on_ignored_failure(worker, io);
}

/* A LUN reports a unit attention or a deferred error only once, to any command. */
static bool is_reported_once(const struct io_response *response)
{
	struct scsi_sense sense;

	scsi_sense_decode(response->sense, response->sense_length, &sense);
	return sense.valid && (sense.deferred || sense.key == SCSI_KEY_UNIT_ATTENTION);
}

/* Not inlined, so that successful completions do not pay for its registers and stack. */
__attribute__((noinline)) static void on_error(struct worker *worker, struct io *io,
					       const struct iscsi_task_result *result,
					       bool complete)
{
	const bool reset = link_aborted_by_reset(worker->links[io->path->config.session_id],
						 result);
	const struct io_response response = {
		.transport = reset ? DSM_TRANSPORT_DELIVERED : transport_of(result->outcome),
		.status = reset ? SCSI_TASK_ABORTED : result->status,
		.complete = complete,
		.sense = result->sense,
		.sense_length = result->sense_bytes,
	};

	/* The command waits for a free slot like a new one, so this is not a failed attempt. */
	if (response.transport == DSM_TRANSPORT_DELIVERED &&
	    response.status == SCSI_TASK_SET_FULL &&
	    path_depth_on_full(io->path, worker->clock.now_ns))
		io_resend(worker, io);
	else if (io->spec.kind == IO_LBA_STATUS && !is_reported_once(&response))
		finish_without_lba_status(worker, io);
	else
		io_on_response(worker, io, &response);
}

static void on_done(struct worker *worker, struct link_task *task,
		    const struct iscsi_task_result *result)
{
	struct io *io = container_of(task, struct io, task);
	const struct link *link = worker->links[io->path->config.session_id];
	bool complete;

	/* The response may have come from a different LUN. */
	if (!link_path_is_verified(link, &io->path->config)) {
		io_resend(worker, io);
		return;
	}
	/* An overflow residual means that the LUN's block size differs from the one we know. */
	complete = (result->transferred_bytes == io->spec.bytes &&
		    result->residual.overflow_bytes == 0) ||
		   io->spec.kind > IO_WRITE;
	if (result->outcome == ISCSI_OUTCOME_STATUS && result->status == SCSI_GOOD && complete) {
		io_on_good(worker, io);
		return;
	}
	on_error(worker, io, result, complete);
}

static void on_lost(struct worker *worker, struct link_task *task, struct link *link, bool sent)
{
	struct io *io = container_of(task, struct io, task);
	const uint64_t lun = task->lun;

	/* If the command has made the target close the connection, a retry would break every path. */
	if (io->spec.kind == IO_LBA_STATUS && sent)
		finish_without_lba_status(worker, io);
	else if (io_on_lost(worker, io, sent))
		link_note_unacked(link, lun);
}

/* With link-time optimization, inlining the callees keeps the command in registers. */
__attribute__((flatten)) void io_submit_command(struct worker *worker, struct io *io)
{
	struct link *link = worker->links[io->path->config.session_id];
	struct iscsi_command command = command_of(worker, io, link);
	uint8_t cdb[SCSI_CDB_SIZE];
	struct iovec data;

	data.iov_base = encode(io, cdb, &command);
	data.iov_len = io->spec.bytes;
	command.cdb = cdb;
	command.data = &data;
	io->task.done = on_done;
	io->task.lost = on_lost;
	io->task.bytes = io->spec.bytes;
	link_submit(worker, link, &io->task, &command);
}
