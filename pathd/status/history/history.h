/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The state that history.c shares with query.c. */
#pragma once

#include "records.h"
#include "series.h"

struct history {
	struct manager *manager;
	struct records records;
	struct all_series series;
	struct manager_subscription *subscription;
	struct sd_event_source *timer;
	uint64_t sampled_ms;
	uint64_t event_ms;   /* of the last event */
	struct list queries; /* only the first one is in the worker pool */
};

/** Ends all queries without a reply. */
void history_cancel_queries(struct history *history);
