/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Dispatches received PDUs, and handles the requests that need no data from the initiator. */
#include <stdlib.h>

#include "target.h"

#define CHECK_CONDITION 0x02
#define RESIDUAL_UNDERFLOW 0x02
#define RESIDUAL_OVERFLOW 0x04

/*
 * If @moved differs from @expected, set the residual count in @bhs. Returns the underflow or
 * overflow flag, or 0.
 */
static uint8_t residual(uint8_t *bhs, uint32_t moved, uint32_t expected)
{
	if (moved == expected)
		return 0;
	put32(bhs + 44, moved < expected ? expected - moved : moved - expected);
	return moved < expected ? RESIDUAL_UNDERFLOW : RESIDUAL_OVERFLOW;
}

/** send_status - queue a SCSI Response, with sense data if the status is CHECK CONDITION. */
void send_status(struct target *target, struct connection *connection, const uint8_t *request,
		 const struct scsi_reply *result, uint32_t moved, uint32_t exp_data_sn)
{
	uint8_t *bhs = response(target, connection, SCSI_RESPONSE, request);
	uint8_t sense[20] = { 0, 18 };

	bhs[3] = result->status;
	put32(bhs + 36, exp_data_sn);
	if (result->status == CHECK_CONDITION) {
		bhs[AT_FLAGS] |= residual(bhs, 0, get32(request + 20));
		memcpy(sense + 2, result->sense, 18);
		return output_data(target, connection, bhs, sense, sizeof(sense), false);
	}
	bhs[AT_FLAGS] |= residual(bhs, moved, get32(request + 20));
	output_data(target, connection, bhs, NULL, 0, true);
}

/* Return the data for a read. It is valid at least until the connection's output is flushed. */
static const uint8_t *read_source(struct target *target, const struct lun *lun, uint64_t offset,
				  uint32_t bytes, bool *stable)
{
	uint8_t *made;

	*stable = true;
	if (lun->data)
		return lun->data + offset;
	if (target->options.pattern == PATTERN_CONSTANT)
		return target->pattern;
	made = output_scratch(target, bytes);
	for (uint32_t i = 0; i < bytes; i += 8)
		put64(made + i, offset + i);
	return made;
}

/* Queue Data-In PDUs for @moved bytes. The last PDU includes the status. */
static void send_data_in(struct target *target, struct connection *connection,
			 const uint8_t *request, const struct lun *lun, uint64_t offset,
			 const uint8_t *ready, uint32_t moved, uint32_t transfer)
{
	const struct parameters *parameters = &connection->parameters;
	uint32_t part_max = parameters->initiator_max_recv;
	uint32_t data_sn = 0;
	uint32_t burst = 0;
	uint32_t part;

	if (part_max > DATA_IN_MAX)
		part_max = DATA_IN_MAX;
	for (uint32_t at = 0; at < moved; at += part) {
		uint8_t *bhs = output_header(target);
		const uint8_t *data;
		bool stable = true;

		part = moved - at < part_max ? moved - at : part_max;
		if (part > parameters->max_burst - burst)
			part = parameters->max_burst - burst;
		burst += part;
		bhs[0] = DATA_IN;
		memcpy(bhs + AT_ITT, request + AT_ITT, 4);
		put32(bhs + AT_TTT, UNUSED_TAG);
		put32(bhs + 36, data_sn++);
		put32(bhs + 40, at);
		if (at + part == moved) {
			bhs[AT_FLAGS] = (uint8_t)(FLAG_FINAL | 0x01 |
						  residual(bhs, transfer, get32(request + 20)));
			set_sequence_numbers(target, connection, bhs, true);
		} else {
			if (burst == parameters->max_burst) {
				bhs[AT_FLAGS] = FLAG_FINAL;
				burst = 0;
			}
			set_sequence_numbers(target, connection, bhs, false);
			put32(bhs + AT_STAT_SN, 0);
		}
		data = lun ? read_source(target, lun, offset + at, part, &stable) : ready + at;
		output_data(target, connection, bhs, data, part, stable);
	}
}

/* Clear one pending unit attention of the LUN. 29h/00h is the older one, so it is cleared first. */
static void clear_attention(struct connection *connection, uint64_t lun)
{
	const uint64_t bit = lun >> 48 < 64 ? 1ull << (lun >> 48) : 0;

	if (connection->unit_attentions & bit)
		connection->unit_attentions &= ~bit;
	else
		connection->preempted &= ~bit;
}

static void on_scsi_command(struct target *target, struct connection *connection,
			    const uint8_t *bhs)
{
	const uint64_t lun = get64(bhs + AT_LUN);
	const uint8_t *cdb = bhs + AT_CDB;
	const uint32_t expected = bhs[AT_FLAGS] & FLAG_READ ? get32(bhs + 20) : 0;
	struct scsi_reply result = { 0 };
	struct scsi_extent extent;

	target->counters.commands++;
	if (connection->arrival.has_task)
		return write_on_command_data(target, connection);
	if (!scsi_precheck(target, connection, lun, cdb, &result)) {
		clear_attention(connection, lun);
		return send_status(target, connection, bhs, &result, 0, 0);
	}
	if (scsi_extent(cdb, &extent) && !extent.write) {
		const uint32_t transfer = extent.blocks * target->options.block_bytes;
		const uint32_t moved = transfer < expected ? transfer : expected;

		target->counters.reads++;
		if (target->options.has_mute && extent.block == target->options.mute_block)
			return;
		if (moved)
			return send_data_in(target, connection, bhs,
					    scsi_find_lun(target, connection, lun),
					    extent.block * target->options.block_bytes, NULL, moved,
					    transfer);
		return send_status(target, connection, bhs, &result, transfer, 0);
	}
	scsi_execute(target, connection, lun, cdb, &result);
	if (result.status || !result.bytes || !expected)
		return send_status(target, connection, bhs, &result, result.bytes, 0);
	send_data_in(target, connection, bhs, NULL, 0, result.data,
		     result.bytes < expected ? result.bytes : expected, result.bytes);
}

static void on_nop(struct target *target, struct connection *connection, const uint8_t *request)
{
	uint8_t *bhs;

	if (get32(request + AT_ITT) == UNUSED_TAG) {
		connection->text.in_bytes = 0;
		return;
	}
	bhs = response(target, connection, NOP_IN, request);
	memcpy(bhs + AT_LUN, request + AT_LUN, 8);
	put32(bhs + AT_TTT, UNUSED_TAG);
	output_data(target, connection, bhs, connection->text.in,
		    (uint32_t)connection->text.in_bytes, false);
	connection->text.in_bytes = 0;
}

/* Only writes can be outstanding in this target, so task management has nothing else to abort. */
static void on_task_request(struct target *target, struct connection *connection,
			    const uint8_t *request)
{
	const uint8_t function = request[AT_FLAGS] & 0x7f;
	uint8_t *bhs = response(target, connection, TASK_RESPONSE, request);

	if (function == 1)
		write_drop(connection, false, get32(request + 20));
	else if (function >= 2 && function <= 7)
		write_drop(connection, true, 0);
	bhs[2] = function >= 1 && function <= 7 ? 0 : 5;
	output_data(target, connection, bhs, NULL, 0, true);
	if (function == 7) /* TARGET COLD RESET also closes the connection */
		connection->leaving = true;
}

static void on_logout(struct target *target, struct connection *connection, const uint8_t *request)
{
	uint8_t *bhs = response(target, connection, LOGOUT_RESPONSE, request);

	output_data(target, connection, bhs, NULL, 0, true);
	connection->leaving = true;
}

/* Append the data of a login, text or NOP-Out PDU to ->text.in. Text may span several PDUs. */
static void gather_text(struct target *target, struct connection *connection)
{
	struct arrival *arrival = &connection->arrival;
	struct text *text = &connection->text;

	if (text->in_bytes + arrival->data_bytes > TEXT_MAX)
		return violation(target, connection, "more than 64 KiB of text");
	text->in = realloc(text->in, text->in_bytes + arrival->data_bytes + 1);
	if (!text->in)
		abort();
	arrival->sink = (uint8_t *)text->in + text->in_bytes;
	text->in_bytes += arrival->data_bytes;
	text->in[text->in_bytes] = '\0';
}

static bool in_sequence(struct target *target, struct connection *connection, const uint8_t *bhs)
{
	const uint32_t cmd_sn = get32(bhs + AT_CMD_SN);
	const uint32_t exp_stat_sn = get32(bhs + AT_EXP_STAT_SN);

	if (serial_before(connection->stat_sn, exp_stat_sn) && !target->options.lenient) {
		violation(target, connection, "ExpStatSN %u is beyond the next StatSN %u",
			  exp_stat_sn, connection->stat_sn);
		return false;
	}
	if ((bhs[0] & 0x3f) == DATA_OUT)
		return true;
	if (cmd_sn != connection->exp_cmd_sn) {
		violation(target, connection, "CmdSN %u of opcode %02x, expected %u", cmd_sn,
			  bhs[0], connection->exp_cmd_sn);
		return false;
	}
	connection->exp_cmd_sn += !(bhs[0] & FLAG_IMMEDIATE);
	return true;
}

/** pdu_begin - validate a received header and choose the destination of its data segment. */
void pdu_begin(struct target *target, struct connection *connection)
{
	const uint8_t *bhs = connection->arrival.header;
	const enum opcode opcode = bhs[0] & 0x3f;

	if ((connection->stage != STAGE_FULL) != (opcode == LOGIN_REQUEST))
		return violation(target, connection, "opcode %02x in login stage %u", bhs[0],
				 connection->stage);
	if (opcode == LOGIN_REQUEST)
		return gather_text(target, connection);
	if (!in_sequence(target, connection, bhs))
		return;
	if (connection->discovery && opcode != TEXT_REQUEST && opcode != LOGOUT_REQUEST)
		return violation(target, connection, "opcode %02x in a discovery session", bhs[0]);
	if (opcode == SCSI_COMMAND && (bhs[AT_FLAGS] & FLAG_WRITE) && get32(bhs + 20))
		write_begin(target, connection, bhs);
	else if (opcode == DATA_OUT)
		write_begin_data_out(target, connection);
	else if (opcode == TEXT_REQUEST || opcode == NOP_OUT)
		gather_text(target, connection);
}

/** pdu_end - process a PDU that has been received completely. */
void pdu_end(struct target *target, struct connection *connection)
{
	const uint8_t *bhs = connection->arrival.header;

	switch (bhs[0] & 0x3f) {
	case SCSI_COMMAND:
		return on_scsi_command(target, connection, bhs);
	case DATA_OUT:
		return write_on_data_out(target, connection);
	case LOGIN_REQUEST:
		return on_login(target, connection, bhs);
	case NOP_OUT:
		return on_nop(target, connection, bhs);
	case TEXT_REQUEST:
		return on_text(target, connection, bhs);
	case TASK_REQUEST:
		return on_task_request(target, connection, bhs);
	case LOGOUT_REQUEST:
		return on_logout(target, connection, bhs);
	default:
		return violation(target, connection, "opcode %02x is not a request", bhs[0]);
	}
}
