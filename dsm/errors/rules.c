/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The disposition table. The first match wins, so specific rules precede general ones.
 * tests/unit/dsm/errors/test-rules.c has a test case for every rule.
 *
 * Only an error about the request itself ends with CALLER. If another path or a later attempt may
 * succeed, the rule ends with FAIL_PATH, and the no-path policy decides when the request fails.
 *
 * A non-repeatable command (DSM_COMMAND_STATE) is never retried if it may have been executed. Its
 * rules specify READ_BACK and come first.
 *
 * Source: SPC-4, annex "ASC and ASCQ assignments", for the meaning of the codes. The actions follow
 * the kernel's scsi_decide_disposition() and scsi_check_sense(), dm-multipath's path errors,
 * Microsoft's DsmInterpretError, and the observed responses of tgt, istgt and LIO.
 */
#include <errno.h>

#include "base/array.h"

#include "dsm-internal.h"

#define SECOND 1000
#define UA_RETRIES 5               /* as the kernel's SD_MAX_RETRIES */
#define BUSY_WINDOW (180 * SECOND) /* the kernel's (retries + 1) * 30 s */

#define ANY DSM_COMMAND_ANY
#define STATE DSM_COMMAND_STATE

/* Match criteria of a rule. */
#define TRANSPORT(transport_, commands_) .transport = (transport_), .commands = (commands_)
#define STATUS(status_, commands_) \
	.transport = DSM_TRANSPORT_DELIVERED, .status = (status_), .commands = (commands_)
#define SENSE(key_, asc0, asc1, ascq0, ascq1, commands_)                                         \
	STATUS(SCSI_CHECK_CONDITION, commands_), .sense = DSM_RULE_CURRENT, .key_first = (key_), \
						 .key_last = (key_), .asc_first = (asc0),        \
						 .asc_last = (asc1), .ascq_first = (ascq0),      \
						 .ascq_last = (ascq1)
#define CODE(key_, asc, ascq) SENSE(key_, asc, asc, ascq, ascq, ANY)
#define CODES(key_, asc, ascq0, ascq1) SENSE(key_, asc, asc, ascq0, ascq1, ANY)
#define ASC(key_, asc) SENSE(key_, asc, asc, 0x00, 0xff, ANY)
#define ASCS(key_, asc0, asc1) SENSE(key_, asc0, asc1, 0x00, 0xff, ANY)
#define KEY(key_) SENSE(key_, 0x00, 0xff, 0x00, 0xff, ANY)
#define REMEDY(remedy_) STATUS(SCSI_CHECK_CONDITION, ANY & ~STATE), .remedy = DSM_REMEDY_##remedy_

/* Actions of a rule. */
#define OK .action = DSM_ACTION_OK, .then = DSM_ACTION_OK
#define CALLER(error_) .action = DSM_ACTION_CALLER, .then = DSM_ACTION_CALLER, .error = (error_)
#define READ_BACK(error_) \
	.action = DSM_ACTION_READ_BACK, .then = DSM_ACTION_READ_BACK, .error = (error_)
#define SAME(times, delay, then_, error_)                                         \
	.action = DSM_ACTION_RETRY_SAME, .retries = (times), .delay_ms = (delay), \
	.then = DSM_ACTION_##then_, .error = (error_)
#define WAIT(window, delay, then_, error_)                                           \
	.action = DSM_ACTION_RETRY_SAME, .window_ms = (window), .delay_ms = (delay), \
	.then = DSM_ACTION_##then_, .error = (error_)
#define OTHER(times, then_, error_)                                                       \
	.action = DSM_ACTION_RETRY_OTHER, .retries = (times), .then = DSM_ACTION_##then_, \
	.error = (error_)
#define FAIL_PATH(error_) \
	.action = DSM_ACTION_FAIL_PATH, .then = DSM_ACTION_FAIL_PATH, .error = (error_)
#define UNIT_ATTENTION SAME(UA_RETRIES, 0, RETRY_OTHER, EIO)
#define REFRESH                                                        \
	.action = DSM_ACTION_PG_REFRESH, .then = DSM_ACTION_FAIL_PATH, \
	.window_ms = DSM_TRANSITION_MS, .delay_ms = SECOND, .error = EIO
#define BUSY                                                                  \
	.action = DSM_ACTION_BUSY, .window_ms = BUSY_WINDOW, .delay_ms = 100, \
	.then = DSM_ACTION_FAIL_PATH, .error = EIO

#define LOGGED DSM_EVENT_ATTENTION
#define PATH_ERROR DSM_EVENT_PATH_ERROR

static const struct dsm_rule rules[] = {
	/* Transport errors. */
	{ "no connection", TRANSPORT(DSM_TRANSPORT_NO_CONNECTION, ANY), FAIL_PATH(EIO) },
	{ "login rejected", TRANSPORT(DSM_TRANSPORT_LOGIN_REFUSED, ANY), FAIL_PATH(EACCES) },
	{ "target moved", TRANSPORT(DSM_TRANSPORT_TARGET_MOVED, ANY), FAIL_PATH(EIO) },
	{ "connection lost, outcome unknown", TRANSPORT(DSM_TRANSPORT_LOST, STATE),
	  READ_BACK(EIO) },
	{ "connection lost", TRANSPORT(DSM_TRANSPORT_LOST, ANY), FAIL_PATH(EIO) },
	{ "target closed the session, outcome unknown", TRANSPORT(DSM_TRANSPORT_LOGOUT, STATE),
	  READ_BACK(EIO) },
	{ "target closed the session", TRANSPORT(DSM_TRANSPORT_LOGOUT, ANY), FAIL_PATH(EIO) },
	{ "timed out, outcome unknown", TRANSPORT(DSM_TRANSPORT_TIMEOUT, STATE),
	  READ_BACK(ETIMEDOUT) },
	{ "timed out", TRANSPORT(DSM_TRANSPORT_TIMEOUT, ANY), FAIL_PATH(ETIMEDOUT) },
	{ "rejected, outcome unknown", TRANSPORT(DSM_TRANSPORT_REJECTED, STATE), READ_BACK(EIO) },
	{ "rejected by the target", TRANSPORT(DSM_TRANSPORT_REJECTED, ANY), FAIL_PATH(EIO) },
	{ "the path was taken out of use as marginal", TRANSPORT(DSM_TRANSPORT_MARGINAL, ANY),
	  OTHER(0, FAIL_PATH, EIO) },
	{ "the kernel failed the path, outcome unknown",
	  TRANSPORT(DSM_TRANSPORT_PATH_FAILED, STATE), READ_BACK(EIO) },
	{ "the kernel failed the path", TRANSPORT(DSM_TRANSPORT_PATH_FAILED, ANY), FAIL_PATH(EIO) },
	{ "data corrupted, outcome unknown", TRANSPORT(DSM_TRANSPORT_CORRUPT, STATE),
	  READ_BACK(EIO) },
	{ "data corrupted in transit", TRANSPORT(DSM_TRANSPORT_CORRUPT, ANY),
	  SAME(1, 0, RETRY_OTHER, EIO), .events = PATH_ERROR },
	{ "an earlier command is still outstanding", TRANSPORT(DSM_TRANSPORT_BLOCKED, ANY),
	  FAIL_PATH(EIO) },
	{ "initiator out of memory", TRANSPORT(DSM_TRANSPORT_NO_MEMORY, ANY), BUSY },

	/* Status. */
	{ "good", STATUS(SCSI_GOOD, ANY), OK },
	{ "condition met", STATUS(SCSI_CONDITION_MET, ANY), OK },
	{ "busy", STATUS(SCSI_BUSY, ANY), BUSY },
	{ "task set full", STATUS(SCSI_TASK_SET_FULL, ANY), BUSY, .events = DSM_EVENT_QUEUE_FULL },
	{ "task aborted, outcome unknown", STATUS(SCSI_TASK_ABORTED, STATE), READ_BACK(EIO) },
	{ "task aborted", STATUS(SCSI_TASK_ABORTED, ANY), SAME(5, 0, RETRY_OTHER, EIO) },
	{ "auto contingent allegiance active", STATUS(SCSI_ACA_ACTIVE, ANY),
	  SAME(3, SECOND, FAIL_PATH, EIO) },
	{ "reservation conflict on a path check",
	  STATUS(SCSI_RESERVATION_CONFLICT, DSM_COMMAND_PROBE), OK,
	  .events = DSM_EVENT_RESV_CHECK },
	{ "reservation conflict", STATUS(SCSI_RESERVATION_CONFLICT, ANY),
	  .action = DSM_ACTION_RESV_CHECK, .then = DSM_ACTION_CALLER, .error = EBADE,
	  .events = DSM_EVENT_RESV_CHECK },

	/* CHECK CONDITION without sense data, or with a deferred error. */
	{ "check condition without sense, outcome unknown", STATUS(SCSI_CHECK_CONDITION, STATE),
	  .sense = DSM_RULE_NO_SENSE, READ_BACK(EIO) },
	{ "check condition without sense data", STATUS(SCSI_CHECK_CONDITION, ANY),
	  .sense = DSM_RULE_NO_SENSE, FAIL_PATH(EIO) },
	{ "deferred error of an earlier command", STATUS(SCSI_CHECK_CONDITION, ANY),
	  .sense = DSM_RULE_DEFERRED, SAME(1, 0, RETRY_OTHER, EIO), .events = DSM_EVENT_HEALTH },

	/* Configured sense rules. */
	{ "temporary error, according to a sense rule", REMEDY(RETRY),
	  WAIT(30 * SECOND, SECOND, FAIL_PATH, EIO) },
	{ "path error, according to a sense rule", REMEDY(FAIL_PATH), FAIL_PATH(EIO) },
	{ "standby port, according to a sense rule", REMEDY(STANDBY), FAIL_PATH(EIO),
	  .events = DSM_EVENT_NOT_OWNER },

	/* 0 no sense, 1 recovered error, F completed: the data is good. */
	{ "no sense, outcome unknown", SENSE(0x0, 0x00, 0x00, 0x00, 0x00, STATE), READ_BACK(EIO) },
	{ "check condition with sense key NO SENSE", CODE(0x0, 0x00, 0x00),
	  OTHER(3, FAIL_PATH, EIO) },
	{ "no sense: failure predicted", ASC(0x0, 0x5d), OK, .events = DSM_EVENT_HEALTH },
	{ "no sense: warning", ASC(0x0, 0x0b), OK, .events = DSM_EVENT_HEALTH },
	{ "no sense, informational", KEY(0x0), OK },
	{ "recovered error: failure predicted", ASC(0x1, 0x5d), OK, .events = DSM_EVENT_HEALTH },
	{ "recovered error: warning", ASC(0x1, 0x0b), OK, .events = DSM_EVENT_HEALTH },
	{ "recovered", KEY(0x1), OK },
	{ "completed", KEY(0xf), OK },

	/* 2 not ready. */
	{ "not ready, cause not reportable", CODE(0x2, 0x04, 0x00),
	  SAME(3, SECOND, FAIL_PATH, EIO) },
	{ "LUN is still becoming ready", CODE(0x2, 0x04, 0x01),
	  WAIT(30 * SECOND, SECOND, FAIL_PATH, EIO) },
	{ "LUN is stopped", CODE(0x2, 0x04, 0x02), .action = DSM_ACTION_START_UNIT,
	  .then = DSM_ACTION_FAIL_PATH, .error = EIO },
	/* A CLARiiON reports this on the non-owning controller, and during an update. */
	{ "manual intervention required", CODE(0x2, 0x04, 0x03), FAIL_PATH(EIO),
	  .events = DSM_EVENT_NOT_OWNER },
	{ "LUN operation in progress", CODES(0x2, 0x04, 0x04, 0x09),
	  WAIT(BUSY_WINDOW, SECOND, FAIL_PATH, EIO) },
	{ "asymmetric access state transition", CODE(0x2, 0x04, 0x0a), REFRESH,
	  .events = DSM_EVENT_PG_REFRESH },
	{ "target port group is standby", CODE(0x2, 0x04, 0x0b), REFRESH,
	  .events = DSM_EVENT_PG_REFRESH | DSM_EVENT_STANDBY },
	{ "target port group is unavailable", CODE(0x2, 0x04, 0x0c), REFRESH,
	  .events = DSM_EVENT_PG_REFRESH | DSM_EVENT_UNAVAILABLE },
	{ "LUN is waiting for permission to spin up", CODE(0x2, 0x04, 0x11),
	  WAIT(BUSY_WINDOW, SECOND, FAIL_PATH, EIO) },
	{ "LUN is offline", CODE(0x2, 0x04, 0x12), FAIL_PATH(EIO),
	  .events = DSM_EVENT_PG_REFRESH | DSM_EVENT_UNAVAILABLE },
	{ "space allocation in progress", CODE(0x2, 0x04, 0x14),
	  WAIT(BUSY_WINDOW, SECOND, CALLER, ENOSPC), .events = DSM_EVENT_SPACE },
	{ "start, stop or sanitize in progress", CODES(0x2, 0x04, 0x1a, 0x1b),
	  WAIT(BUSY_WINDOW, SECOND, FAIL_PATH, EIO) },
	{ "the array is configuring the LUN", CODE(0x2, 0x04, 0x1d),
	  WAIT(BUSY_WINDOW, SECOND, FAIL_PATH, EIO) },
	{ "LUN depopulation in progress", CODES(0x2, 0x04, 0x24, 0x25), CALLER(EIO) },
	/* LIO can return this for a PERSISTENT RESERVE OUT that it has executed. */
	{ "logical unit communication failure, outcome unknown",
	  SENSE(0x2, 0x08, 0x08, 0x00, 0xff, STATE), READ_BACK(EIO) },
	{ "logical unit communication failure", ASC(0x2, 0x08), SAME(2, 100, FAIL_PATH, EIO) },
	{ "medium not present", ASC(0x2, 0x3a), CALLER(ENOMEDIUM), .events = DSM_EVENT_MEDIUM },
	{ "not ready", KEY(0x2), SAME(3, SECOND, FAIL_PATH, EIO) },

	/* 3 medium error: another path would not help. */
	{ "unrecovered read error", ASC(0x3, 0x11), CALLER(ENODATA), .events = DSM_EVENT_MEDIUM },
	{ "address mark or record not found", ASCS(0x3, 0x13, 0x14), CALLER(ENODATA),
	  .events = DSM_EVENT_MEDIUM },
	{ "write error", ASC(0x3, 0x0c), SAME(1, 0, CALLER, ENODATA), .events = DSM_EVENT_MEDIUM },
	{ "medium error", KEY(0x3), SAME(1, 0, CALLER, ENODATA), .events = DSM_EVENT_MEDIUM },

	/* 4 hardware error. */
	{ "set target port groups failed", CODE(0x4, 0x67, 0x0a), CALLER(EREMOTEIO),
	  .events = DSM_EVENT_PG_REFRESH },
	{ "hardware error: the LUN predicts its own failure", ASC(0x4, 0x5d), CALLER(EREMOTEIO),
	  .events = DSM_EVENT_HEALTH },
	{ "hardware error, outcome unknown", SENSE(0x4, 0x00, 0xff, 0x00, 0xff, STATE),
	  READ_BACK(EREMOTEIO) },
	{ "timeout on logical unit", CODE(0x4, 0x3e, 0x02), OTHER(3, CALLER, EREMOTEIO),
	  .events = PATH_ERROR },
	{ "data transfer error", ASC(0x4, 0x4b), OTHER(3, CALLER, EREMOTEIO),
	  .events = PATH_ERROR },
	{ "internal target failure", ASC(0x4, 0x44), OTHER(1, CALLER, EREMOTEIO),
	  .events = PATH_ERROR },
	{ "hardware error", KEY(0x4), OTHER(1, CALLER, EREMOTEIO), .events = PATH_ERROR },

	/* 5 illegal request: the LUN received the command and rejected it. */
	{ "protection information (T10 PI) error", ASC(0x5, 0x10), CALLER(EILSEQ) },
	{ "LBA out of range", ASC(0x5, 0x21), CALLER(EREMOTEIO), .events = DSM_EVENT_CAPACITY },
	{ "logical unit not supported", ASC(0x5, 0x25), .action = DSM_ACTION_LUN_GONE,
	  .then = DSM_ACTION_FAIL_PATH, .error = EIO,
	  .events = DSM_EVENT_IDENT_FIRST | DSM_EVENT_LUNS },
	{ "invalid release of a persistent reservation", CODE(0x5, 0x26, 0x04), CALLER(EINVAL) },
	{ "write protected", ASC(0x5, 0x27), CALLER(EROFS), .events = DSM_EVENT_READ_ONLY },
	{ "command sequence error", ASC(0x5, 0x2c), SAME(1, 0, CALLER, EREMOTEIO) },
	{ "insufficient registration resources", CODE(0x5, 0x55, 0x04), CALLER(ENOSPC) },
	{ "target reported a security error", ASC(0x5, 0x74), CALLER(EACCES) },
	/* LSI arrays: the non-owning controller executes everything except reads and writes. */
	{ "another controller owns the LUN", CODE(0x5, 0x94, 0x01), FAIL_PATH(EIO),
	  .events = DSM_EVENT_NOT_OWNER },
	{ "illegal request", KEY(0x5), CALLER(EREMOTEIO) },

	/* 6 unit attention: the command was not executed. Each is reported only once. */
	{ "unit attention: asymmetric access state transition", CODE(0x6, 0x04, 0x0a), REFRESH,
	  .events = DSM_EVENT_PG_REFRESH },
	{ "unit attention: medium may have changed", ASC(0x6, 0x28), UNIT_ATTENTION,
	  .events = LOGGED | DSM_EVENT_IDENT_FIRST | DSM_EVENT_CAPACITY },
	{ "unit attention: power on", CODE(0x6, 0x29, 0x01), UNIT_ATTENTION,
	  .events = LOGGED | DSM_EVENT_RESET | DSM_EVENT_PG_REFRESH | DSM_EVENT_RESV_CHECK |
		    DSM_EVENT_IDENT },
	{ "unit attention: I_T nexus loss", CODE(0x6, 0x29, 0x07), UNIT_ATTENTION,
	  .events = LOGGED | DSM_EVENT_NEXUS_LOSS | DSM_EVENT_RESV_CHECK },
	{ "unit attention: power on or reset", ASC(0x6, 0x29), UNIT_ATTENTION,
	  .events = LOGGED | DSM_EVENT_RESET | DSM_EVENT_PG_REFRESH | DSM_EVENT_RESV_CHECK },
	{ "unit attention: mode parameters changed", CODES(0x6, 0x2a, 0x00, 0x01), UNIT_ATTENTION,
	  .events = LOGGED | DSM_EVENT_IDENT },
	{ "unit attention: log parameters changed", CODE(0x6, 0x2a, 0x02), UNIT_ATTENTION,
	  .events = LOGGED },
	{ "unit attention: reservations preempted", CODE(0x6, 0x2a, 0x03),
	  .action = DSM_ACTION_PREEMPT_UA, .retries = UA_RETRIES, .then = DSM_ACTION_RETRY_OTHER,
	  .error = EIO, .events = LOGGED | DSM_EVENT_RESV_CHECK },
	{ "unit attention: reservations released", CODE(0x6, 0x2a, 0x04), UNIT_ATTENTION,
	  .events = LOGGED | DSM_EVENT_RESV_CHECK },
	{ "unit attention: registrations preempted", CODE(0x6, 0x2a, 0x05),
	  .action = DSM_ACTION_PREEMPT_UA, .retries = UA_RETRIES, .then = DSM_ACTION_RETRY_OTHER,
	  .error = EIO, .events = LOGGED | DSM_EVENT_RESV_CHECK },
	{ "unit attention: asymmetric access state changed", CODE(0x6, 0x2a, 0x06), UNIT_ATTENTION,
	  .events = LOGGED | DSM_EVENT_PG_REFRESH },
	{ "unit attention: implicit ALUA transition failed", CODE(0x6, 0x2a, 0x07),
	  OTHER(0, FAIL_PATH, EIO), .events = LOGGED | DSM_EVENT_PG_REFRESH },
	{ "unit attention: capacity changed", CODE(0x6, 0x2a, 0x09), UNIT_ATTENTION,
	  .events = LOGGED | DSM_EVENT_CAPACITY },
	/* PREEMPT AND ABORT causes this on the preempted node. */
	{ "unit attention: commands cleared", ASC(0x6, 0x2f), SAME(1, 0, RETRY_OTHER, EIO),
	  .events = LOGGED | DSM_EVENT_RESV_CHECK },
	{ "unit attention: thin provisioning threshold", CODE(0x6, 0x38, 0x07), UNIT_ATTENTION,
	  .events = LOGGED | DSM_EVENT_SPACE },
	{ "unit attention: operating conditions changed", CODE(0x6, 0x3f, 0x00), UNIT_ATTENTION,
	  .events = LOGGED },
	{ "unit attention: microcode changed", CODE(0x6, 0x3f, 0x01), UNIT_ATTENTION,
	  .events = LOGGED | DSM_EVENT_IDENT },
	{ "unit attention: INQUIRY data changed", CODE(0x6, 0x3f, 0x03), UNIT_ATTENTION,
	  .events = LOGGED | DSM_EVENT_IDENT_FIRST },
	{ "unit attention: device identifier changed", CODE(0x6, 0x3f, 0x05), UNIT_ATTENTION,
	  .events = LOGGED | DSM_EVENT_IDENT_FIRST },
	/* Existing LUNs report this, often about another LUN: see DSM_EVENTS_REVALIDATE. */
	{ "unit attention: reported LUNs changed", CODE(0x6, 0x3f, 0x0e), UNIT_ATTENTION,
	  .events = LOGGED | DSM_EVENT_LUNS },
	{ "unit attention", KEY(0x6), UNIT_ATTENTION, .events = LOGGED },

	/* 7 and above. */
	{ "protection information (T10 PI) error", ASC(0x7, 0x10), CALLER(EILSEQ) },
	{ "no space left for the write", CODE(0x7, 0x27, 0x07), CALLER(ENOSPC),
	  .events = DSM_EVENT_SPACE },
	{ "write protected", ASC(0x7, 0x27), CALLER(EROFS), .events = DSM_EVENT_READ_ONLY },
	{ "target denied access (DATA PROTECT)", KEY(0x7), CALLER(EACCES) },
	{ "blank check", KEY(0x8), CALLER(EREMOTEIO) },
	{ "vendor specific sense key, outcome unknown", SENSE(0x9, 0x00, 0xff, 0x00, 0xff, STATE),
	  READ_BACK(EREMOTEIO) },
	{ "vendor specific sense key", KEY(0x9), OTHER(1, CALLER, EREMOTEIO),
	  .events = PATH_ERROR },
	{ "copy aborted", KEY(0xa), CALLER(EREMOTEIO) },
	{ "protection information (T10 PI) error", ASC(0xb, 0x10), CALLER(EILSEQ) },
	{ "aborted command, outcome unknown", SENSE(0xb, 0x00, 0xff, 0x00, 0xff, STATE),
	  READ_BACK(EIO) },
	{ "I/O process terminated", CODE(0xb, 0x00, 0x06), SAME(5, 0, RETRY_OTHER, EIO) },
	{ "aborted command", KEY(0xb), SAME(1, 0, RETRY_OTHER, EIO), .events = PATH_ERROR },
	{ "reserved sense key", KEY(0xc), CALLER(EREMOTEIO) },
	{ "volume overflow", KEY(0xd), CALLER(EREMOTEIO) },
	{ "miscompare", KEY(0xe), CALLER(EREMOTEIO) },
};

/* The catch-all rule: a non-standard status, or an outcome that no rule covers. */
static const struct dsm_rule unknown = { "target returned an unknown SCSI status", .commands = ANY,
					 FAIL_PATH(EIO) };

static_assert(ARRAY_SIZE(rules) < 255, "dsm_attempts.rule is 8 bits wide");

static bool sense_matches(const struct dsm_rule *rule, const struct scsi_sense *sense)
{
	switch ((enum dsm_rule_sense)rule->sense) {
	case DSM_RULE_ANY_SENSE:
		return true;
	case DSM_RULE_NO_SENSE:
		return !sense->valid;
	case DSM_RULE_DEFERRED:
		return sense->valid && sense->deferred;
	case DSM_RULE_CURRENT:
		break;
	}
	return sense->valid && !sense->deferred && sense->key >= rule->key_first &&
	       sense->key <= rule->key_last && sense->asc >= rule->asc_first &&
	       sense->asc <= rule->asc_last && sense->ascq >= rule->ascq_first &&
	       sense->ascq <= rule->ascq_last;
}

static bool rule_matches(const struct dsm_rule *rule, const struct dsm_outcome *outcome)
{
	if (!(rule->commands & outcome->command) || rule->transport != outcome->transport)
		return false;
	if (outcome->transport != DSM_TRANSPORT_DELIVERED)
		return true;
	if (rule->remedy != DSM_REMEDY_NONE && rule->remedy != outcome->remedy)
		return false;
	return rule->status == outcome->status && sense_matches(rule, &outcome->sense);
}

const struct dsm_rule *dsm_classify(const struct dsm_outcome *outcome)
{
	for (size_t i = 0; i < ARRAY_SIZE(rules); i++) {
		if (rule_matches(&rules[i], outcome))
			return &rules[i];
	}
	return &unknown;
}

const struct dsm_rule *dsm_classify_sense(uint8_t key, uint8_t asc, uint8_t ascq)
{
	const struct dsm_outcome outcome = {
		.command = DSM_COMMAND_READ,
		.transport = DSM_TRANSPORT_DELIVERED,
		.status = SCSI_CHECK_CONDITION,
		.sense = {
			.valid = true,
			.key = key,
			.asc = asc,
			.ascq = ascq,
		},
	};

	return dsm_classify(&outcome);
}

const struct dsm_rule *dsm_rule_at(size_t index)
{
	if (index < ARRAY_SIZE(rules))
		return &rules[index];
	return index == ARRAY_SIZE(rules) ? &unknown : NULL;
}

uint8_t dsm_rule_index(const struct dsm_rule *rule)
{
	return rule == &unknown ? ARRAY_SIZE(rules) : (uint8_t)(rule - rules);
}
