/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* One sample of `pathctl top`: a row for each map and path, with rates since the previous sample. */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct json_object;

/** In ascending order of severity. */
enum top_health { TOP_HEALTHY, TOP_DEGRADED, TOP_FAILED };

enum top_sort {
	TOP_SORT_NAME,
	TOP_SORT_IOPS,
	TOP_SORT_THROUGHPUT,
	TOP_SORT_LATENCY,
	TOP_SORT_IN_FLIGHT,
	TOP_SORT_ERRORS,
	TOP_SORT_COUNT,
};

/** The values of --sort, and the keys that select them. */
extern const char *const top_sort_names[TOP_SORT_COUNT];
extern const char top_sort_keys[TOP_SORT_COUNT];

/** Completed reads and writes. */
struct top_io {
	int64_t ios;
	int64_t bytes_read;
	int64_t bytes_written;
	int64_t timed, waited_us; /* the requests whose latencies are known, and the sum of those */
};

/** A map, path, session, target or interface. The strings belong to the replies in the sample. */
struct top_row {
	/* the Map or Path, or a Path of the session or plain disk; NULL for the paths of no volume */
	struct json_object *object;
	const char *name;
	const char *state;
	enum top_health health;
	bool explained;   /* a problem includes the session of this path */
	bool measured;    /* false if there are no earlier counters to compare with */
	struct top_io io; /* since the previous sample; a map has its own latency */
	int64_t inflight;
	int64_t stalled_ms;    /* the age of the oldest request of a map, if it is stalled */
	int64_t held;          /* only maps hold requests */
	int64_t errors;        /* since the object was created; -1: not measured */
	struct top_row *paths; /* of a map; for a target or interface, its sessions */
	size_t path_count;
	struct json_object *volume;      /* the Volume of a map or plain disk, or NULL */
	struct json_object *reservation; /* the Reservation of a map, or NULL */
};

struct top_sample {
	struct json_object *status; /* reply of GetStatus; NULL if there is no sample */
	struct json_object *map_list;
	struct json_object *path_list;
	struct json_object *volume_list;      /* may be NULL, or older than the other lists */
	struct json_object *reservation_list; /* may be NULL */
	uint64_t time_us;                     /* CLOCK_MONOTONIC */
	uint64_t elapsed_us;                  /* since the previous sample; 0 if there is none */
	struct top_row total;
	struct top_row *maps;
	size_t map_count;
	struct top_row *paths;
	size_t path_count;
	/* Set by top_sample_group(): */
	struct top_row *groups;
	size_t group_count;
	struct top_row *sessions;
};

/**
 * top_sample_build - create the rows from ->status, the lists and ->time_us.
 * @previous: may be zeroed
 */
void top_sample_build(struct top_sample *sample, const struct top_sample *previous);

/**
 * top_sample_group - add up the paths of each session, and the sessions of each group.
 * @member: the member of Path that the sessions of a group share
 */
void top_sample_group(struct top_sample *sample, const char *member);

/** top_sample_free - release the rows and the replies, and zero @sample. */
void top_sample_free(struct top_sample *sample);

/** top_sample_sort - sort the maps and groups, and the rows of each. Problems always come first. */
void top_sample_sort(struct top_sample *sample, enum top_sort sort, bool reverse);

/** top_rate - convert a member of struct top_io to a rate per second. */
double top_rate(const struct top_sample *sample, int64_t count);

/** top_latency_us - return the mean latency, or 0 if no request has completed. */
int64_t top_latency_us(const struct top_row *row);

/** top_volume_details - format the policy, the reservation state and the first mount point. */
void top_volume_details(const struct top_row *volume, char *out, size_t size);

/** top_path_reason - explain why a path has a problem or handles no I/O; "" if there is neither. */
void top_path_reason(const struct top_row *path, char *out, size_t size);
