/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Receives write data from the initiator: immediate, unsolicited and solicited by R2T. */
#include <stdlib.h>

#include "target.h"

static struct write_task *new_task(struct target *target, struct connection *connection,
				   uint32_t *out_index)
{
	const uint32_t old = connection->write_count;

	for (uint32_t i = 0; i < old; i++) {
		const uint32_t at = (connection->write_hint + i) % old;

		if (!connection->writes[at].used) {
			connection->write_hint = at;
			*out_index = at;
			return &connection->writes[at];
		}
	}
	if (old == WRITES_MAX) {
		violation(target, connection, "more than %u outstanding writes", WRITES_MAX);
		return NULL;
	}
	connection->write_count = old ? old * 2 : 4;
	connection->writes = realloc(connection->writes,
				     connection->write_count * sizeof(*connection->writes));
	if (!connection->writes)
		abort();
	memset(connection->writes + old, 0,
	       (connection->write_count - old) * sizeof(*connection->writes));
	*out_index = old;
	return &connection->writes[old];
}

static void release_task(struct write_task *task)
{
	free(task->parameters);
	*task = (struct write_task){ 0 };
}

void write_drop(struct connection *connection, bool all, uint32_t itt)
{
	for (uint32_t i = 0; i < connection->write_count; i++)
		if (connection->writes[i].used && (all || connection->writes[i].itt == itt))
			release_task(&connection->writes[i]);
}

/* Return the destination for byte @offset of the task's data, or NULL if the data is discarded. */
static uint8_t *sink(struct target *target, struct connection *connection,
		     const struct write_task *task, uint32_t offset)
{
	struct lun *lun;

	if (task->parameters)
		return task->parameters + offset;
	lun = scsi_find_lun(target, connection, task->lun);
	return lun && lun->data ? lun->data + task->offset + offset : NULL;
}

/**
 * write_begin - create a task for a command with data-out. Returns NULL if the command is rejected;
 * its data is then discarded.
 */
struct write_task *write_begin(struct target *target, struct connection *connection,
			       const uint8_t *bhs)
{
	struct arrival *arrival = &connection->arrival;
	const struct parameters *parameters = &connection->parameters;
	const uint8_t *cdb = bhs + AT_CDB;
	const uint32_t expected = get32(bhs + 20);
	struct scsi_reply refusal = { 0 };
	struct scsi_extent extent = { 0 };
	struct write_task *task;
	const bool blocks = scsi_extent(cdb, &extent);

	if (arrival->data_bytes && !parameters->immediate_data)
		violation(target, connection, "immediate data, but ImmediateData=No");
	if (arrival->data_bytes > parameters->first_burst || arrival->data_bytes > expected)
		violation(target, connection,
			  "%u bytes of immediate data exceed the first burst or the transfer length",
			  arrival->data_bytes);
	if (!(bhs[AT_FLAGS] & FLAG_FINAL) && parameters->initial_r2t)
		violation(target, connection, "F=0 in a write, but InitialR2T=Yes");
	if (connection->dead || (!blocks && !scsi_takes_parameters(cdb)) ||
	    !scsi_precheck(target, connection, get64(bhs + AT_LUN), cdb, &refusal))
		return NULL;
	task = new_task(target, connection, &arrival->task);
	if (!task)
		return NULL;
	arrival->has_task = true;
	*task = (struct write_task){
		.used = true,
		.unsolicited = !(bhs[AT_FLAGS] & FLAG_FINAL),
		.itt = get32(bhs + AT_ITT),
		.lun = get64(bhs + AT_LUN),
		.expected_data = expected,
		.offset = extent.block * target->options.block_bytes,
		.length = blocks ? extent.blocks * target->options.block_bytes : expected,
		.burst_end = parameters->first_burst,
	};
	memcpy(task->cdb, cdb, 16);
	if (task->length > expected)
		task->length = expected;
	if (!blocks) {
		if (expected > TEXT_MAX)
			return violation(target, connection, "parameter list exceeds 64 KiB"), NULL;
		task->parameters = calloc(1, expected + 8192);
	}
	if (task->burst_end > task->length)
		task->burst_end = task->length;
	arrival->sink = arrival->data_bytes <= task->length ? sink(target, connection, task, 0)
							    : NULL;
	return task;
}

static void finish(struct target *target, struct connection *connection, struct write_task *task)
{
	uint8_t request[BHS_BYTES] = { 0 };
	struct scsi_reply result = { 0 };

	if (target->options.has_mute &&
	    task->offset == target->options.mute_block * target->options.block_bytes)
		return release_task(task);
	if (task->parameters && task->cdb[0] == 0x5f)
		reserve_out(target, connection, task->lun, task->cdb, task->parameters,
			    task->received, &result);
	else if (task->parameters)
		scsi_apply(target, scsi_find_lun(target, connection, task->lun), task->cdb,
			   task->parameters, task->received);
	put32(request + AT_ITT, task->itt);
	put32(request + 20, task->expected_data);
	target->counters.writes++;
	send_status(target, connection, request, &result, task->length, task->r2t_sn);
	release_task(task);
}

static void send_r2ts(struct target *target, struct connection *connection, struct write_task *task)
{
	const struct parameters *parameters = &connection->parameters;

	while (task->requested < task->length && task->r2t_outstanding < parameters->max_r2t) {
		uint8_t *bhs = output_header(target);
		uint32_t bytes = task->length - task->requested;

		if (bytes > parameters->max_burst)
			bytes = parameters->max_burst;
		bhs[0] = READY_TO_TRANSFER;
		bhs[AT_FLAGS] = FLAG_FINAL;
		put64(bhs + AT_LUN, task->lun);
		put32(bhs + AT_ITT, task->itt);
		put32(bhs + AT_TTT, (uint32_t)(task - connection->writes));
		set_sequence_numbers(target, connection, bhs, false);
		put32(bhs + 36, task->r2t_sn++);
		put32(bhs + 40, task->requested);
		put32(bhs + 44, bytes);
		task->requested += bytes;
		task->r2t_outstanding++;
		output_data(target, connection, bhs, NULL, 0, true);
	}
}

static void advance(struct target *target, struct connection *connection, struct write_task *task)
{
	if (task->received >= task->length && !task->unsolicited)
		return finish(target, connection, task);
	if (task->unsolicited)
		return;
	if (task->requested < task->received)
		task->requested = task->received;
	send_r2ts(target, connection, task);
}

/**
 * write_on_command_data - continue a write after its command PDU and immediate data have arrived.
 */
void write_on_command_data(struct target *target, struct connection *connection)
{
	struct write_task *task = &connection->writes[connection->arrival.task];

	task->received = connection->arrival.data_bytes;
	advance(target, connection, task);
}

static struct write_task *find(struct connection *connection, const uint8_t *bhs)
{
	const uint32_t tag = get32(bhs + AT_TTT);
	const uint32_t itt = get32(bhs + AT_ITT);

	if (tag != UNUSED_TAG) {
		if (tag < connection->write_count && connection->writes[tag].used &&
		    connection->writes[tag].itt == itt)
			return &connection->writes[tag];
		return NULL;
	}
	for (uint32_t i = 0; i < connection->write_count; i++)
		if (connection->writes[i].used && connection->writes[i].itt == itt)
			return &connection->writes[i];
	return NULL;
}

/**
 * write_begin_data_out - find the write for a Data-Out header, and check DataSN, offset and F bit.
 */
void write_begin_data_out(struct target *target, struct connection *connection)
{
	struct arrival *arrival = &connection->arrival;
	const uint8_t *bhs = arrival->header;
	const bool unsolicited = get32(bhs + AT_TTT) == UNUSED_TAG;
	struct write_task *task = find(connection, bhs);
	const uint32_t offset = get32(bhs + 40);

	if (!task) { /* late data for a rejected or aborted write */
		return;
	}
	if (unsolicited != task->unsolicited)
		return violation(target, connection, "Data-Out %s",
				 unsolicited ? "is unsolicited, but the command had the F bit set"
					     : "is solicited, but the first burst is incomplete");
	if (!unsolicited && !task->data_sn) {
		task->burst_end = task->received + connection->parameters.max_burst;
		if (task->burst_end > task->requested)
			task->burst_end = task->requested;
	}
	if (get32(bhs + 36) != task->data_sn)
		return violation(target, connection, "DataSN %u, expected %u", get32(bhs + 36),
				 task->data_sn);
	if (offset != task->received || offset + arrival->data_bytes > task->burst_end)
		return violation(target, connection,
				 "Data-Out of %u bytes at %u, expected %u to %u",
				 arrival->data_bytes, offset, task->received, task->burst_end);
	if (!unsolicited &&
	    !(bhs[AT_FLAGS] & FLAG_FINAL) != (offset + arrival->data_bytes < task->burst_end))
		return violation(target, connection,
				 "wrong F bit at offset %u of a burst that ends at %u",
				 offset + arrival->data_bytes, task->burst_end);
	arrival->has_task = true;
	arrival->task = (uint32_t)(task - connection->writes);
	arrival->sink = sink(target, connection, task, offset);
}

/** write_on_data_out - continue a write after a Data-Out PDU has arrived completely. */
void write_on_data_out(struct target *target, struct connection *connection)
{
	const struct arrival *arrival = &connection->arrival;
	struct write_task *task;

	if (!arrival->has_task)
		return;
	task = &connection->writes[arrival->task];
	task->received += arrival->data_bytes;
	task->data_sn++;
	if (!(arrival->header[AT_FLAGS] & FLAG_FINAL))
		return;
	task->data_sn = 0;
	if (task->unsolicited)
		task->unsolicited = false;
	else
		task->r2t_outstanding--;
	advance(target, connection, task);
}
