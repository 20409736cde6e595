/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Estimates how long the requests of a block device wait, from samples of its counters. The kernel
 * does not show the age of a request. This module does no I/O.
 */
#pragma once

#include <stdint.h>
#include <sys/types.h>

struct progress_sample {
	dev_t device;
	uint64_t completed; /* requests since the device was created, including failed ones */
	uint64_t total_ms;  /* sum of their latencies */
	uint32_t inflight;
	/* Requests may be requeued. Before Linux 6.10, ->inflight does not include those. */
	bool may_requeue;
};

/** Zeroed: no sample yet. */
struct progress {
	struct progress_sample last;
	uint64_t last_ms;  /* the time of that sample */
	uint64_t since_ms; /* requests may have been waiting since then; 0: none are */
	uint32_t waiting;  /* number of requests that are known to be among them */
	uint64_t seen_ms;  /* first sample with a request in flight since ->since_ms; 0: none */
};

/**
 * progress_add_sample - record a sample, and return the longest wait in ms that it shows.
 *
 * That is the time without a completion if ->waiting is not 0 afterwards, and otherwise an estimate
 * for the requests that have completed since the previous sample.
 */
uint32_t progress_add_sample(struct progress *progress, const struct progress_sample *sample,
			     uint64_t now_ms);

/**
 * progress_skip_newer - ignore completions that were too short to be that of the oldest request.
 *
 * Call this before progress_add_sample(), and only if ->total_ms includes all those completions.
 */
void progress_skip_newer(struct progress *progress, const struct progress_sample *sample);

/**
 * progress_backdate - record that one of the waiting requests was queued at @since_ms.
 *
 * Does nothing unless the last sample has shown no completion, and @since_ms is earlier than known.
 */
void progress_backdate(struct progress *progress, uint64_t since_ms);

/**
 * Follows a request that is known to have been queued at ->since_ms. Its completion would add its whole
 * wait to the device's total time. So while that time grows by less, only other requests complete.
 */
struct request_witness {
	uint64_t since_ms; /* 0: no request is known to wait */
	uint64_t seen_ms;  /* the time of the last sample */
	uint64_t total_ms; /* the counter at that time */
};

/** Adds a sample. Returns true if the request still waits, and otherwise zeroes @witness. */
bool witness_add_sample(struct request_witness *witness, uint64_t total_ms, uint64_t now_ms);
