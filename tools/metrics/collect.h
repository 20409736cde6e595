/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Collects the current state from the daemon. The functions block, with a timeout. */
#pragma once

#include "base/fault.h"

#include "exposition.h"

struct metrics_request {
	const char *socket;
	int timeout_ms; /* for all calls together */
	bool histograms;
};

/**
 * metrics_collect - call all daemon methods that the metrics table reads from.
 *
 * Returns 0, or an error from the daemon or the connection in @fault. After an error, *out only
 * records that the daemon is not up. In both cases, release *out with metrics_release().
 */
int metrics_collect(const struct metrics_request *request, struct metric_replies *out,
		    struct fault *fault);

void metrics_release(struct metric_replies *replies);

/**
 * metrics_text - collect the metrics and format them.
 * @fault: set only if the collection fails
 *
 * Returns a string that the caller frees, or NULL if out of memory.
 */
char *metrics_text(const struct metrics_request *request, struct fault *fault);
