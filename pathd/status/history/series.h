/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Adds up the stalls and the connection losses that belong to no record, usually because they
 * were too brief. Each kind forms one series, which becomes an incident when it is long enough.
 */
#pragma once

#include "pathd/plane.h"
#include "record.h"

#define SERIES_GAP_MS 600000  /* our limit: a series ends after this time without a repetition */
#define SERIES_VOLUMES_MAX 32 /* our limit for the simultaneous stalls that are followed */

enum series_kind { SERIES_STALLS, SERIES_LOSSES, SERIES_KINDS };

struct series {
	struct json_object *record; /* NULL: there is no series, and all members are 0 */
	uint64_t last_ms;           /* of the last repetition */
	uint64_t stored_count;      /* for the owner */
	bool is_due;                /* it is long enough for an incident */
};

struct followed_stall {
	char volume[PLANE_NAME_MAX];
	uint32_t wait_ms; /* 0: it has not ended */
	uint64_t ios;     /* the engine's count of completed requests at the first report */
	bool is_overload; /* the LUN has completed other requests, or had no free command slot */
};

struct all_series {
	struct series of[SERIES_KINDS];
	uint64_t sampled_ms; /* earlier connection losses are not counted */
	struct followed_stall stalls[SERIES_VOLUMES_MAX];
	size_t stall_count;
};

/**
 * series_on_io_report - follow the stalls of a map or plain disk.
 * @ios: its count of completed requests; 0 if the data plane reports only stalls without completions
 */
void series_on_io_report(struct all_series *all, const char *volume, uint64_t ios,
			 const struct plane_io_report *report);

/** Counts what has happened since the last call, unless one of the updated @records has it. */
void series_update(struct all_series *all, const struct list *records, struct manager *manager);

void series_clear(struct series *series);
