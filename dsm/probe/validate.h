/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Result classification and command sequencing for the probe-like state machines in dsm/. */
#pragma once

#include "base/fault.h"

#include "pathd/dsm-probe.h"

enum probe_status {
	PROBE_STATUS_GOOD,     /* the data is valid */
	PROBE_STATUS_RETRY,    /* retry at ->at_ms */
	PROBE_STATUS_REFUSED,  /* rejected by the LUN; an optional step is skipped */
	PROBE_STATUS_CONFLICT, /* reservation conflict, so the LUN is responding */
	PROBE_STATUS_INACTIVE, /* responding, but the port group is not active: ->state */
	PROBE_STATUS_STOPPED,  /* needs START STOP UNIT */
	PROBE_STATUS_FATAL,    /* fatal: ->error */
};

struct probe_command_result {
	enum probe_status result;
	uint64_t at_ms;            /* valid for RETRY */
	enum dsm_alua_state state; /* valid for INACTIVE */
	int error;                 /* negative errno; valid unless GOOD or RETRY */
	const struct dsm_rule *rule;
};

/**
 * Classify @event, a DSM_PROBE_RESULT. Updates @attempts and adds to @events.
 * @deadline_ms: temporary conditions are retried until this time
 */
struct probe_command_result probe_classify(const struct dsm_probe_event *event,
					   uint64_t deadline_ms, struct dsm_attempts *attempts,
					   uint32_t *events);

/** Write "step: response" to @fault and return the result's error. */
int probe_fault(const struct probe_command_result *classified, const struct dsm_outcome *outcome,
		const char *step, struct fault *fault);

/**
 * series_on_event - apply @event to @series.
 *
 * Returns DSM_PROBE_SEND if the next command is due, DSM_PROBE_DONE if a result must be processed,
 * and otherwise the final action. The caller must always call series_on_action() afterwards.
 */
int series_on_event(struct dsm_series *series, const struct dsm_probe_event *event);
/** Wait until @at_ms. Returns DSM_PROBE_SLEEP. */
int series_sleep(struct dsm_series *series, uint64_t at_ms);
/** Record @action, the action or negative errno that results from the event, and return it. */
int series_on_action(struct dsm_series *series, int action);
