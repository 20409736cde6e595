/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* LUN scan of a target. Source: SPC-4, "REPORT LUNS command". */
#include <errno.h>
#include <string.h>

#include "pathd/scsi-vpd.h"

#include "validate.h"

#define SCAN_COMMANDS_MAX 16 /* pathd's limit */

static_assert(DSM_SCAN_BYTES(DSM_SCAN_LUNS_INITIAL) <= DSM_PROBE_DATA_MAX,
	      "the first REPORT LUNS response must fit in the probe buffer");

void dsm_scan_init(struct dsm_scan *scan, const struct dsm_probe_config *config, uint64_t *luns,
		   uint16_t capacity)
{
	memset(scan, 0, sizeof(*scan));
	scan->config = config ? *config : dsm_probe_defaults;
	scan->luns = luns;
	scan->capacity = capacity;
}

static int send_command(struct dsm_scan *scan, struct fault *fault)
{
	const uint32_t bytes = DSM_SCAN_BYTES((uint32_t)scan->capacity);

	if (scan->series.commands == SCAN_COMMANDS_MAX)
		return fault_set(fault, -ELOOP,
				 "REPORT LUNS: giving up after %u commands without a usable "
				 "response",
				 SCAN_COMMANDS_MAX);
	scan->command.cdb_length = (uint8_t)scsi_cdb_report_luns(scan->command.cdb, bytes);
	scan->command.data_in_length = bytes;
	scan->command.timeout_ms = scan->config.command_timeout_ms;
	return DSM_PROBE_SEND;
}

/* Bitmap of the single-level LUN numbers seen so far. */
struct numbers {
	uint64_t bits[(SCSI_LUN_NUMBER_MAX + 1) / 64];
};

static bool is_new(struct numbers *seen, uint32_t number)
{
	const uint64_t bit = 1ULL << (number % 64);
	uint64_t *bits = &seen->bits[number / 64];
	const bool found = *bits & bit;

	*bits |= bit;
	return !found;
}

/*
 * Well-known LUNs provide target services, not data. SAM-5, "Well known logical unit addressing".
 */
static bool is_well_known(uint64_t lun)
{
	return lun >> 56 == 0xc1;
}

/* A number that is reported twice, possibly in two encodings, is one LUN. Use the first. */
static void filter_luns(struct dsm_scan *scan, int count)
{
	struct numbers seen = { 0 };
	uint32_t number;

	for (int i = 0; i < count; i++) {
		const uint64_t lun = scan->luns[i];

		if (scsi_lun_number(lun, &number) < 0)
			scan->unknown += !is_well_known(lun);
		else if (number > SCSI_LUN_NUMBER_MAX || is_new(&seen, number))
			scan->luns[scan->count++] = lun;
	}
}

static int accept(struct dsm_scan *scan, const uint8_t *data, size_t length, struct fault *fault)
{
	const size_t most = DSM_SCAN_BYTES((size_t)scan->capacity);
	const int count = scsi_report_luns_decode(data, length < most ? length : most, scan->luns,
						  scan->capacity, &scan->total);

	if (count < 0)
		return fault_set(fault, -EPROTO, "REPORT LUNS: invalid response of %zu bytes",
				 length);
	filter_luns(scan, count);
	return DSM_PROBE_DONE;
}

/* A target without REPORT LUNS (before SPC-3) has LUN 0 or nothing. */
static int assume_lun_0(struct dsm_scan *scan)
{
	scan->luns[0] = scsi_lun_from_number(0);
	scan->count = 1;
	return DSM_PROBE_DONE;
}

static int on_result(struct dsm_scan *scan, const struct dsm_probe_event *event,
		     struct fault *fault)
{
	const uint64_t deadline_ms = scan->series.start_ms + scan->config.ready_timeout_ms;
	const struct probe_command_result result = probe_classify(event, deadline_ms,
								  &scan->attempts, &scan->events);

	switch (result.result) {
	case PROBE_STATUS_GOOD:
		return accept(scan, event->data, event->data_length, fault);
	case PROBE_STATUS_RETRY:
		return result.at_ms <= event->now_ms ? send_command(scan, fault)
						     : series_sleep(&scan->series, result.at_ms);
	case PROBE_STATUS_REFUSED:
		return assume_lun_0(scan);
	case PROBE_STATUS_FATAL:
		/* SPC-4 requires a response even without LUN 0, but some targets need a real LUN. */
		if (result.error != -ENODEV || scan->lun == scan->last_lun)
			break;
		scan->lun++;
		return send_command(scan, fault);
	case PROBE_STATUS_CONFLICT:
	case PROBE_STATUS_INACTIVE:
	case PROBE_STATUS_STOPPED:
		break;
	}
	return probe_fault(&result, &event->outcome, "REPORT LUNS", fault);
}

int dsm_scan_handle(struct dsm_scan *scan, const struct dsm_probe_event *event, struct fault *fault)
{
	int action = series_on_event(&scan->series, event);

	if (action == DSM_PROBE_SEND)
		action = send_command(scan, fault);
	else if (action == DSM_PROBE_DONE)
		action = on_result(scan, event, fault);
	return series_on_action(&scan->series, action);
}
