/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Path initialization as a state machine: it chooses the SCSI commands and interprets their
 * responses. It owns no path and no clock. The caller sends the current command and passes in its
 * result.
 *
 * Sequence: TEST UNIT READY (clears unit attentions), INQUIRY, VPD page 00h, pages 83h, 80h, B0h,
 * B1h and B2h if listed, READ CAPACITY (16) or (10), MODE SENSE, REPORT TARGET PORT GROUPS if TPGS
 * is set, TEST UNIT READY. The LUN may reject optional steps; any other failure aborts the probe. A
 * standby or reserved LUN is probed as far as it responds. If a port rejects READ CAPACITY as
 * inactive, but is active at the end, the steps from READ CAPACITY on are repeated.
 *
 *     struct dsm_probe probe;
 *     struct dsm_probe_event event = { .kind = DSM_PROBE_START, .now_ms = now };
 *
 *     dsm_probe_init(&probe, &config);
 *     action = dsm_probe_handle(&probe, &event, &fault);
 *     DSM_PROBE_SEND:  execute probe.command, then send DSM_PROBE_RESULT
 *     DSM_PROBE_SLEEP: send DSM_PROBE_TICK at probe.series.wake_ms
 *     DSM_PROBE_DONE:  probe.lun is filled in
 *     negative:        the probe failed, see @fault
 */
#pragma once

#include <stdint.h>

#include "base/fault.h"

#include "pathd/dsm-lun.h"
#include "pathd/dsm-verdict.h"
#include "pathd/scsi-cdb.h"

#define DSM_PROBE_DATA_MAX 4096 /* upper bound on the data-in length of any step */
#define DSM_PROBE_PAGE_83_MAX 1024
#define DSM_PROBE_COMMANDS_MAX 96 /* pathd's limit: about five times a normal probe */

struct dsm_probe_config {
	uint32_t command_timeout_ms; /* per command, at least 1; enforced by the caller */
	uint32_t ready_timeout_ms;   /* maximum wait for "becoming ready"; default 30000 */
	bool allow_start;            /* send START STOP UNIT to a stopped LUN */
	bool management_luns;        /* accept management LUNs, see dsm_product_is_management() */
	bool without_limits;         /* skip VPD pages B0h to B2h */
	bool tests_flush; /* without a caching mode page, find out whether the LUN accepts flushes */
};

/** Defaults: command timeout 5000 ms, ready timeout 30000 ms, no START STOP UNIT. */
extern const struct dsm_probe_config dsm_probe_defaults;

enum dsm_probe_event_kind {
	DSM_PROBE_START,
	DSM_PROBE_RESULT, /* the command completed */
	DSM_PROBE_TICK,   /* wake_ms was reached */
};

struct dsm_probe_event {
	enum dsm_probe_event_kind kind;
	uint64_t now_ms;
	struct dsm_outcome outcome; /* valid for RESULT; ->command is ignored */
	const uint8_t *data;        /* valid for RESULT; may be NULL when data_length is 0 */
	uint32_t data_length;       /* bytes actually received */
};

enum dsm_probe_action {
	DSM_PROBE_SEND,  /* execute ->command */
	DSM_PROBE_SLEEP, /* wait until ->series.wake_ms */
	DSM_PROBE_DONE,  /* ->lun is filled in */
	DSM_PROBE_IDLE,  /* the event was late or unexpected: do nothing */
};

struct dsm_probe_command {
	uint8_t cdb[SCSI_CDB_SIZE];
	uint8_t cdb_length;
	uint32_t data_in_length; /* 0: no data; in a probe at most DSM_PROBE_DATA_MAX */
	uint32_t timeout_ms;
};

/** State shared by all state machines that send one command at a time. */
struct dsm_series {
	bool busy;   /* a command is outstanding */
	bool asleep; /* wake_ms is valid */
	bool finished;
	uint8_t commands; /* number sent so far */
	uint64_t start_ms;
	uint64_t wake_ms;
};

/** Probe steps in sequence. See dsm_probe_step_name(). */
enum dsm_probe_step {
	DSM_PROBE_STEP_DRAIN,
	DSM_PROBE_STEP_INQUIRY,
	DSM_PROBE_STEP_VPD_00,
	DSM_PROBE_STEP_VPD_83,
	DSM_PROBE_STEP_VPD_80,
	DSM_PROBE_STEP_VPD_B0,
	DSM_PROBE_STEP_VPD_B1,
	DSM_PROBE_STEP_VPD_B2,
	DSM_PROBE_STEP_CAPACITY_16,
	DSM_PROBE_STEP_CAPACITY_10,
	DSM_PROBE_STEP_MODE_SENSE,
	DSM_PROBE_STEP_MODE_SENSE_10,
	DSM_PROBE_STEP_RTPG_EXTENDED,
	DSM_PROBE_STEP_RTPG,
	DSM_PROBE_STEP_READY,
	DSM_PROBE_STEP_FLUSH,
	DSM_PROBE_STEP_START,
	DSM_PROBE_STEP_END,
};

struct dsm_probe {
	struct dsm_probe_config config;
	struct dsm_series series;
	enum dsm_probe_step step;
	bool start_sent;              /* START STOP UNIT was sent */
	bool no_pipelining;           /* a command had to be retried: do not pipeline */
	uint8_t size_retries;         /* repetitions of the steps from READ CAPACITY on */
	uint8_t size_retries_max;     /* 0 unless the port has rejected READ CAPACITY as inactive */
	struct dsm_attempts attempts; /* retry counters of the current step */
	uint32_t pages;               /* relevant VPD pages that page 00h lists */
	uint32_t events;              /* accumulated enum dsm_event_flag, for the manager */
	struct dsm_probe_command command;
	uint8_t page_83[DSM_PROBE_PAGE_83_MAX]; /* stored until page 80h is read */
	uint16_t page_83_length;
	struct dsm_lun lun;
};

/** Initialize @probe. A NULL @config selects the defaults. Nothing to free. */
void dsm_probe_init(struct dsm_probe *probe, const struct dsm_probe_config *config);

/**
 * dsm_probe_handle - process one event and return the next action.
 * @fault: written only on failure; the text includes the step and the response
 *
 * Returns an enum dsm_probe_action, or the negative errno recorded in @fault:
 *   -ENODEV     no such logical unit (sense 5/25/00, or peripheral qualifier)
 *   -ENOTSUP    not a direct access device, a management LUN, or an unsupported block size
 *   -ENOMEDIUM  no medium
 *   -EAGAIN     not ready within ready_timeout_ms, or another error that may be temporary
 *   -EPROTO     malformed response
 *   -ENOTCONN, -ETIMEDOUT  transport failure
 *   -EREMOTEIO  the LUN rejected a mandatory step
 *   -EBADE      reservation conflict on a mandatory step
 *   -ELOOP      DSM_PROBE_COMMANDS_MAX reached
 * Never blocks or allocates.
 */
int dsm_probe_handle(struct dsm_probe *probe, const struct dsm_probe_event *event,
		     struct fault *fault);

/**
 * dsm_probe_predict - after DSM_PROBE_SEND, predict the commands that follow if all succeed.
 *
 * The caller may send them together with ->command to save round trips. Such a response is used
 * when the probe requests the same CDB. If the probe requests a different command or sleeps, all
 * responses to predicted commands are stale. Returns the number of commands written, 0 .. @max.
 */
size_t dsm_probe_predict(const struct dsm_probe *probe, struct dsm_probe_command *commands,
			 size_t max);

/** Return the name of @step for logs; static storage, never NULL. */
const char *dsm_probe_step_name(enum dsm_probe_step step);

/* LUN scan: REPORT LUNS, with the same events and actions. */
#define DSM_SCAN_LUNS_INITIAL 500 /* size of the first request; fits DSM_PROBE_DATA_MAX */
#define DSM_SCAN_LUNS_MAX 16384   /* all of flat space addressing; more are only counted */
#define DSM_SCAN_LAST_LUN 7       /* as far as Linux searches on a target without REPORT LUNS */
#define DSM_SCAN_BYTES(luns) (8 + 8 * (luns)) /* size of the response */

struct dsm_scan {
	struct dsm_probe_config config;
	struct dsm_series series;
	struct dsm_attempts attempts;
	uint32_t events;
	struct dsm_probe_command command; /* send it to LUN number ->lun */
	uint8_t lun;
	uint8_t last_lun; /* the caller may raise it: try up to this LUN if LUN 0 does not exist */
	uint32_t total;   /* number of LUNs that the target reports; may exceed ->capacity */
	uint32_t unknown; /* received LUNs with an unsupported addressing method */
	uint16_t capacity;
	uint16_t count;
	uint64_t *luns; /* usable SAM LUNs, without duplicates, in the target's order */
};

/**
 * dsm_scan_init - initialize @scan. As with a probe, the first event is DSM_PROBE_START.
 * @config: copied; NULL selects the defaults
 * @luns: array owned by the caller; must outlive @scan
 * @capacity: capacity of @luns, 1 .. DSM_SCAN_LUNS_MAX; a response has up to
 *   DSM_SCAN_BYTES(@capacity) bytes
 */
void dsm_scan_init(struct dsm_scan *scan, const struct dsm_probe_config *config, uint64_t *luns,
		   uint16_t capacity);

/**
 * dsm_scan_handle - process one event of a LUN scan and return the next action.
 * @fault: written only on failure
 *
 * Returns an enum dsm_probe_action. After DSM_PROBE_DONE, ->luns and ->count (possibly 0) are
 * valid. Otherwise returns the negative errno recorded in @fault: -EPROTO for a malformed response,
 * -ELOOP after too many commands, or the error with which REPORT LUNS has failed, such as -ENODEV,
 * -EAGAIN, -ENOTCONN or -ETIMEDOUT. Never blocks or allocates.
 */
int dsm_scan_handle(struct dsm_scan *scan, const struct dsm_probe_event *event,
		    struct fault *fault);
