/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "debug-log.h"

#include <stdio.h>

#include "base/array.h"
#include "base/hex.h"
#include "pathd/scsi-cdb.h"
#include "pathd/scsi-sense.h"
#include "util/log.h"
#include "util/timer.h"

#define DATA_MAX 320U /* bytes; the line must fit into the log's limit */

static const struct opcode {
	uint8_t code;
	const char *name;
	bool shows_data; /* it describes the device, and cannot be the contents of a volume */
} opcodes[] = {
	{ 0x00, "TEST UNIT READY", false },
	{ 0x12, "INQUIRY", true },
	{ 0x1a, "MODE SENSE(6)", true },
	{ 0x25, "READ CAPACITY(10)", true },
	{ 0x28, "READ(10)", false },
	{ 0x35, "SYNCHRONIZE CACHE(10)", false },
	{ 0x5a, "MODE SENSE(10)", true },
	{ 0x5e, "PERSISTENT RESERVE IN", true },
	{ 0x5f, "PERSISTENT RESERVE OUT", true },
	{ 0x88, "READ(16)", false },
	{ 0xa0, "REPORT LUNS", true },
	{ 0xa3, "MAINTENANCE IN", true },
	{ 0xa4, "MAINTENANCE OUT", true },
};

static struct opcode opcode_of(const struct plane_command *command)
{
	if (command->reset)
		return (struct opcode){ .name = "LOGICAL UNIT RESET" };
	/* Another service action of this opcode is READ LONG. */
	if (command->cdb[0] == 0x9e && command->cdb[1] == 0x10)
		return (struct opcode){ .name = "READ CAPACITY(16)", .shows_data = true };
	for (size_t i = 0; i < ARRAY_SIZE(opcodes); i++)
		if (opcodes[i].code == command->cdb[0])
			return opcodes[i];
	return (struct opcode){ .name = "command" };
}

static void format_result(const struct plane_result *result, char *text, size_t size)
{
	static const char *const outcomes[] = {
		[PLANE_OUTCOME_RESPONSE] = "GOOD",
		[PLANE_OUTCOME_NOT_SENT] = "not sent",
		[PLANE_OUTCOME_LOST] = "transport error",
		[PLANE_OUTCOME_TIMEOUT] = "timeout",
		[PLANE_OUTCOME_DIGEST] = "digest error",
		[PLANE_OUTCOME_BLOCKED] = "not sent: an earlier command is still outstanding",
	};
	struct scsi_sense sense;
	char sense_text[120] = "none";

	if (result->outcome != PLANE_OUTCOME_RESPONSE || result->status == SCSI_GOOD) {
		snprintf(text, size, "%s", outcomes[result->outcome]);
		return;
	}
	if (scsi_sense_decode(result->sense, result->sense_length, &sense))
		scsi_sense_format(&sense, sense_text, sizeof(sense_text));
	snprintf(text, size, "status 0x%02x, sense %s", result->status, sense_text);
}

static uint32_t data_bytes(const struct plane_command *command, const struct plane_result *result)
{
	if (command->data_out)
		return command->data_length;
	if (result->outcome != PLANE_OUTCOME_RESPONSE || result->status != SCSI_GOOD)
		return 0;
	return MIN_OF(result->transferred, command->data_length);
}

void debug_command_sent(struct plane_command *command, const char *purpose)
{
	command->log.purpose = purpose;
	command->log.sent_us = monotonic_clock_us();
}

void debug_command_done(const struct plane_command *command, const struct plane_result *result)
{
	const struct opcode opcode = opcode_of(command);
	const uint32_t bytes = data_bytes(command, result);
	const uint8_t *data = command->data;
	uint32_t shown = opcode.shows_data ? MIN_OF(bytes, DATA_MAX) : 0;
	char cdb[2 * PLANE_CDB_MAX + 1], hex[2 * DATA_MAX + 1], outcome[160];
	uint32_t lun = UINT32_MAX;

	while (shown > 1 && data[shown - 1] == 0)
		shown--;
	scsi_lun_number(command->lun, &lun);
	hex_format(command->cdb, command->cdb_length, cdb);
	hex_format(data, shown, hex);
	format_result(result, outcome, sizeof(outcome));
	log_debug("scsi %u:%u: %s: %s%s [%s]: %s after %.1f ms, %u bytes%s%s", command->session_id,
		  lun, command->log.purpose, command->ordered ? "ORDERED " : "", opcode.name, cdb,
		  outcome, (double)(monotonic_clock_us() - command->log.sent_us) / 1000, bytes,
		  shown > 0 ? ": " : "", hex);
}

static void on_done(struct plane_command *command, const struct plane_result *result)
{
	debug_command_done(command, result);
	command->done = command->log.done;
	command->done(command, result);
}

void debug_watch_command(struct plane_command *command, const char *purpose)
{
	if (!log_is_enabled(LOG_LEVEL_DEBUG))
		return;
	debug_command_sent(command, purpose);
	command->log.done = command->done;
	command->done = on_done;
}
