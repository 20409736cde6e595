/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Statistics that the I/O thread writes and the main loop may read at any time. They use relaxed
 * atomics, so an update costs no more than a plain addition. A reader may see one counter updated
 * before another.
 */
#pragma once

#include <stdint.h>

#include "pathd/latency.h"

struct path_counters {
	struct path_counters *next; /* list of a map's counters; main loop only */
	uint32_t path_id;
	uint32_t references; /* held by the map, its tables and each struct engine_path */
	uint32_t inflight;
	uint64_t inflight_bytes;
	uint64_t reads;
	uint64_t writes;
	uint64_t others;
	uint64_t bytes_read;
	uint64_t bytes_written;
	uint64_t errors;
	uint64_t retries;
	struct latency latency; /* of reads and writes */
};

struct map_counters {
	uint32_t clients;
	uint32_t inflight;
	uint32_t queued;
	uint32_t longest_ms;
	uint64_t ios;
	uint64_t waited_ns;
	uint64_t errors;
	uint64_t retries;
};

struct session_counters {
	uint32_t nexus; /* 0: not attached */
	uint32_t inflight;
	uint64_t inflight_bytes;
	uint64_t commands;
	uint64_t bytes_in;
	uint64_t bytes_out;
	uint64_t pings;
	uint64_t aborts;
	uint64_t digest_errors;
	uint32_t unacked_lun_count; /* LUNs with unacknowledged writes from the last connection */
	uint32_t unresponsive_ms;   /* time without a response before the last timeout */
	bool unresponsive;
	uint16_t time2wait_s; /* from the last Logout Response */
};

#define counter_get(counter) __atomic_load_n(&(counter), __ATOMIC_RELAXED)
#define counter_set(counter, value) __atomic_store_n(&(counter), value, __ATOMIC_RELAXED)
/** Only for the single writer, because it uses no locked instruction. */
#define counter_add(counter, value) counter_set(counter, (counter) + (value))
