/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "progress.h"

#include "base/array.h"

/* Returns whether a later sample than that of ->since_ms has shown no completion. */
static bool is_stuck(const struct progress *progress)
{
	return progress->since_ms != 0 && progress->last_ms > progress->since_ms;
}

static uint64_t completed_wait_ms(const struct progress *progress,
				  const struct progress_sample *sample, uint64_t now_ms)
{
	const uint64_t total_ms = sample->total_ms - progress->last.total_ms;
	const uint64_t mean_ms = total_ms / (sample->completed - progress->last.completed);
	/* The mean is too low if many fast requests have followed the slow ones. */
	const uint64_t gap_ms = is_stuck(progress) ? MIN_OF(now_ms - progress->since_ms, total_ms)
						   : 0;

	return MAX_OF(mean_ms, gap_ms);
}

uint32_t progress_add_sample(struct progress *progress, const struct progress_sample *sample,
			     uint64_t now_ms)
{
	const bool may_wait = sample->inflight > 0 || sample->may_requeue;
	/* The counters restart with a new device, and the kernel prints the time with 32 bits. */
	const bool comparable = sample->device == progress->last.device &&
				sample->completed >= progress->last.completed &&
				sample->total_ms >= progress->last.total_ms;
	const bool completed = comparable && sample->completed > progress->last.completed;
	uint64_t wait_ms = completed ? completed_wait_ms(progress, sample, now_ms) : 0;

	if (!comparable || completed || !may_wait || progress->since_ms == 0)
		*progress = (struct progress){ .since_ms = may_wait ? now_ms : 0 };
	else
		progress->waiting = MAX_OF(progress->waiting, sample->inflight);
	if (progress->seen_ms == 0 && sample->inflight > 0)
		progress->seen_ms = now_ms;
	if (progress->waiting > 0)
		wait_ms = now_ms - progress->seen_ms;
	progress->last = *sample;
	progress->last_ms = now_ms;
	return (uint32_t)MIN_OF(wait_ms, (uint64_t)UINT32_MAX);
}

/* This is the rule of struct request_witness, for the oldest of the waiting requests. */
void progress_skip_newer(struct progress *progress, const struct progress_sample *sample)
{
	const uint64_t added_ms = sample->total_ms - progress->last.total_ms;

	if (progress->waiting == 0 || sample->inflight == 0 ||
	    added_ms >= (progress->last_ms - progress->seen_ms) / 2)
		return;
	progress->last.completed = sample->completed;
	progress->last.total_ms = sample->total_ms;
}

void progress_backdate(struct progress *progress, uint64_t since_ms)
{
	if (!is_stuck(progress) || since_ms >= progress->since_ms)
		return;
	progress->since_ms = since_ms;
	progress->seen_ms = since_ms;
}

bool witness_add_sample(struct request_witness *witness, uint64_t total_ms, uint64_t now_ms)
{
	/* Half of the age leaves a margin for rounding. A counter that wraps gives a huge difference. */
	const bool waits = witness->since_ms != 0 &&
			   total_ms - witness->total_ms <=
				   (witness->seen_ms - witness->since_ms) / 2;

	*witness = waits ? (struct request_witness){ witness->since_ms, now_ms, total_ms }
			 : (struct request_witness){ 0 };
	return waits;
}
