/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "watch.h"

#include "base/array.h"

#define SAMPLE_MIN_MS 10U
/* Our own limit: time for the host to process queued packets, plus one round trip. */
#define GRACE_MS 20
/* Below TCP's minimum retransmission timeout: a retransmission hides when sending began. */
#define SAMPLE_MAX_MS 100U

static void note_counters(struct silence_watch *watch, const struct watch_sample *sample)
{
	watch->received_bytes = sample->received_bytes;
	watch->acknowledged_bytes = sample->acknowledged_bytes;
	watch->busy_us = sample->busy_us;
}

void watch_start(struct silence_watch *watch, uint32_t path_timeout_ms, uint32_t nop_interval_ms,
		 const struct watch_sample *sample)
{
	*watch = (struct silence_watch){
		.path_timeout_ms = path_timeout_ms,
		.nop_interval_ms = nop_interval_ms,
		.last_alive_ms = sample->now_ms,
		.planned_ms = sample->now_ms,
		.active = true,
	};
	note_counters(watch, sample);
}

void watch_set_timeouts(struct silence_watch *watch, uint32_t path_timeout_ms,
			uint32_t nop_interval_ms)
{
	watch->path_timeout_ms = path_timeout_ms;
	watch->nop_interval_ms = nop_interval_ms;
}

static bool has_progress(const struct silence_watch *watch, const struct watch_sample *sample)
{
	return sample->received_bytes != watch->received_bytes ||
	       sample->acknowledged_bytes != watch->acknowledged_bytes;
}

static uint64_t ago(uint64_t now_ms, uint64_t ms)
{
	return ms < now_ms ? now_ms - ms : 0;
}

static uint32_t sample_interval_ms(const struct silence_watch *watch)
{
	const uint32_t tenth_ms = MAX_OF(watch->path_timeout_ms / 10, SAMPLE_MIN_MS);

	return MIN_OF(tenth_ms, SAMPLE_MAX_MS);
}

/*
 * Estimate when the data that is now in flight was first sent.
 *
 * If nothing was acknowledged or received since the last sample, the increase of the busy time
 * covers exactly this data. Otherwise this data accounts for only part of the increase, and sending
 * began before the last transmission, which is not a retransmission if we sample often enough. Of
 * these two times, use the earlier one, but at most one sample interval before the last
 * transmission.
 */
static uint64_t sending_since(const struct silence_watch *watch, const struct watch_sample *sample,
			      bool progressed)
{
	const uint64_t busy_ms = ago(sample->now_ms, (sample->busy_us - watch->busy_us) / 1000);
	const uint64_t latest_ms = ago(sample->now_ms, sample->sent_ms_ago);
	const uint64_t earliest_ms = ago(latest_ms, sample_interval_ms(watch));

	return progressed ? MAX_OF(busy_ms, earliest_ms) : busy_ms;
}

static uint64_t silent_since(const struct silence_watch *watch)
{
	return watch->awaits_response ? MAX_OF(watch->last_alive_ms, watch->wait_start_ms)
				      : watch->last_alive_ms;
}

static uint64_t quarter_ms(const struct silence_watch *watch)
{
	return watch->path_timeout_ms / 4;
}

bool watch_add_sample(struct silence_watch *watch, const struct watch_sample *sample)
{
	const bool progressed = has_progress(watch, sample);

	if (progressed) {
		watch->last_alive_ms = MAX_OF(watch->last_alive_ms,
					      ago(sample->now_ms, sample->received_ms_ago));
		watch->awaits_response = false;
	}
	/*
	 * Only received data completes a ping. An ACK comes from the target's TCP, not from the
	 * target.
	 */
	if (sample->received_bytes != watch->received_bytes && watch->ping == WATCH_PING_SENT)
		watch->ping = WATCH_PING_NONE;
	if (sample->sending && !watch->awaits_response) {
		watch->awaits_response = true;
		watch->wait_start_ms = sending_since(watch, sample, progressed);
	}
	watch->sending = sample->sending;
	watch->active = progressed || sample->sending;
	note_counters(watch, sample);
	return !watch->sending && watch->ping == WATCH_PING_NONE &&
	       sample->now_ms >= watch->last_alive_ms + quarter_ms(watch);
}

static uint64_t next_sample_ms(const struct silence_watch *watch, uint64_t now_ms)
{
	return now_ms + sample_interval_ms(watch);
}

/* Decide the action while data or a ping is in flight. */
static enum watch_action action_while_waiting(const struct silence_watch *watch, uint64_t now_ms,
					      uint64_t *next_ms)
{
	uint64_t dead_ms = silent_since(watch) + watch->path_timeout_ms;

	/*
	 * Give the ping at least a quarter of path_timeout for its response, however late it was
	 * sent.
	 */
	if (watch->ping == WATCH_PING_SENT)
		dead_ms = MAX_OF(dead_ms, watch->ping_ms + quarter_ms(watch));
	/* The ping is not sent yet. Our own delay must not count against the target. */
	else if (!watch->sending)
		dead_ms = UINT64_MAX;
	if (now_ms >= dead_ms)
		return WATCH_DEAD;
	*next_ms = MIN_OF(dead_ms, next_sample_ms(watch, now_ms));
	return WATCH_ALIVE;
}

/*
 * Request a ping. Silence is measured from @since_ms: the last sign of life, or the time of the
 * ping.
 */
static enum watch_action request_ping(struct silence_watch *watch, uint64_t since_ms,
				      uint64_t now_ms, uint64_t *next_ms)
{
	watch->awaits_response = true;
	watch->wait_start_ms = since_ms;
	watch->ping = WATCH_PING_REQUESTED;
	*next_ms = next_sample_ms(watch, now_ms);
	return WATCH_PING;
}

/*
 * A late sample means that this host stalled, so packets that arrived meanwhile may not have been
 * processed yet. Grant one grace period before declaring the connection dead.
 */
static bool grant_grace(struct silence_watch *watch, uint64_t now_ms)
{
	const bool late = now_ms > watch->planned_ms + sample_interval_ms(watch) / 2;
	const bool grant_grace = late && !watch->grace_given;

	watch->grace_given = grant_grace;
	return grant_grace;
}

static enum watch_action choose_action(struct silence_watch *watch, uint64_t now_ms,
				       bool outstanding, uint64_t *next_ms)
{
	const uint64_t quarter_at_ms = watch->last_alive_ms + quarter_ms(watch);
	const uint64_t nop_at_ms = watch->last_alive_ms + watch->nop_interval_ms;

	if (watch->sending || watch->ping != WATCH_PING_NONE)
		return action_while_waiting(watch, now_ms, next_ms);
	if (now_ms >= quarter_at_ms && outstanding)
		return request_ping(watch, watch->last_alive_ms, now_ms, next_ms);
	if (now_ms >= nop_at_ms)
		return request_ping(watch, now_ms, now_ms, next_ms);
	watch->awaits_response = false;
	if (watch->active)
		*next_ms = next_sample_ms(watch, now_ms);
	else if (now_ms < quarter_at_ms)
		*next_ms = quarter_at_ms;
	else
		*next_ms = MIN_OF(now_ms + 3 * quarter_ms(watch), nop_at_ms);
	return WATCH_ALIVE;
}

enum watch_action watch_next_action(struct silence_watch *watch, uint64_t now_ms, bool outstanding,
				    uint64_t *next_ms)
{
	enum watch_action action = choose_action(watch, now_ms, outstanding, next_ms);

	if (action == WATCH_DEAD && grant_grace(watch, now_ms)) {
		*next_ms = now_ms + GRACE_MS;
		action = WATCH_ALIVE;
	}
	if (action != WATCH_DEAD)
		watch->planned_ms = *next_ms;
	return action;
}

void watch_pinged(struct silence_watch *watch, uint64_t now_ms, bool sent)
{
	if (watch->ping != WATCH_PING_REQUESTED)
		return;
	watch->ping = sent ? WATCH_PING_SENT : WATCH_PING_NONE;
	watch->ping_ms = now_ms;
}

uint64_t watch_silence_ms(const struct silence_watch *watch, uint64_t now_ms)
{
	return ago(now_ms, silent_since(watch));
}
