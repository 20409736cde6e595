/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The individual probe steps, private to probe.c. */
#pragma once

#include "base/fault.h"

#include "pathd/dsm-probe.h"

enum probe_step_result {
	PROBE_STEP_SKIPPED, /* unusable response; the step is optional or has a fallback */
	PROBE_STEP_ACCEPTED,
};

/** Build the command for @step. The caller sets the timeout. */
void probe_step_build(enum dsm_probe_step step, struct dsm_probe_command *command);
/**
 * Process the response data. Returns an enum probe_step_result, or the negative errno in @fault.
 */
int probe_step_accept(struct dsm_probe *probe, const uint8_t *data, size_t length,
		      struct fault *fault);
/** Return the step after @step. @accepted: @step returned usable data. */
enum dsm_probe_step probe_step_after(const struct dsm_probe *probe, enum dsm_probe_step step,
				     bool accepted);
/** Predict the step after @step while @probe->step is outstanding. STEP_END if unpredictable. */
enum dsm_probe_step probe_step_predict(const struct dsm_probe *probe, enum dsm_probe_step step);
/** Set the ALUA state that sense data implies, unless RTPG has reported one. */
void probe_set_sensed_state(struct dsm_probe *probe, enum dsm_alua_state state);
/** Complete ->lun after the last step: derive the WWID if needed, and the UNMAP limits. */
void probe_finish(struct dsm_probe *probe);
