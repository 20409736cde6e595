/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "reconnect-backoff.h"

#include "base/array.h"

#define EARLY_DELAY_MS 80            /* maximum delay until the outage has lasted 60 times this */
#define EARLY_REACH_TIMEOUT_MS 400   /* time to reach the portal early in an outage */
#define EARLY_CONNECT_TIMEOUT_MS 150 /* connect timeout early in an outage */
#define FIRST_ATTEMPT_MS 2000        /* both timeouts while the target's login time is unknown */
#define REFUSED_PAUSE_MS 1000        /* minimum delay after a permanent rejection */
#define REFUSED_PAUSE_MAX_MS 40000   /* its maximum; less than a minute with the jitter */
#define LATER_PAUSE_MS 150           /* target not found: it may still be starting */
/* our limit: a session that lasts less than this plus four delays has flapped */
#define FLAP_THRESHOLD_MS 5000

static uint32_t clamp(uint64_t value, uint32_t low, uint32_t high)
{
	return value < low ? low : value > high ? high : (uint32_t)value;
}

uint32_t backoff_delay_ms(const struct backoff_state *backoff, enum iscsi_login_retry retry)
{
	const uint32_t early_ms = MIN_OF((uint32_t)EARLY_DELAY_MS, backoff->pause_max_ms);
	const uint32_t max_ms = clamp(backoff->age_ms / 60, early_ms, backoff->pause_max_ms);

	switch (retry) {
	case ISCSI_LOGIN_RETRY_NEVER:
	case ISCSI_LOGIN_RETRY_AUTH:
		return clamp(backoff->age_ms / 2, REFUSED_PAUSE_MS, REFUSED_PAUSE_MAX_MS);
	case ISCSI_LOGIN_RETRY_LATER:
		return MAX_OF(max_ms, (uint32_t)LATER_PAUSE_MS);
	case ISCSI_LOGIN_RETRY_SOON:
		break;
	}
	if (backoff->pause_ms == 0)
		return clamp(backoff->pause_min_ms, 1, max_ms);
	return clamp(2 * (uint64_t)backoff->pause_ms, 1, max_ms);
}

/* Returns the minimum timeout, which is at least three times the duration of the last login. */
static uint32_t min_timeout_ms(const struct backoff_state *backoff, uint32_t early_ms)
{
	if (backoff->login_ms == 0)
		return FIRST_ATTEMPT_MS;
	return MAX_OF(early_ms, 3 * backoff->login_ms);
}

uint32_t backoff_reach_timeout_ms(const struct backoff_state *backoff, uint32_t max_ms)
{
	const uint32_t least = min_timeout_ms(backoff, EARLY_REACH_TIMEOUT_MS);

	return clamp(backoff->age_ms / 10, MIN_OF(least, max_ms), max_ms);
}

/*
 * Each attempt sends a new SYN, which is faster than the kernel's first retransmission after one
 * second.
 */
uint32_t backoff_connect_timeout_ms(const struct backoff_state *backoff, uint32_t max_ms)
{
	const uint32_t least = min_timeout_ms(backoff, EARLY_CONNECT_TIMEOUT_MS);

	return clamp(backoff->age_ms / 60, MIN_OF(least, max_ms), max_ms);
}

/*
 * The threshold grows with the delay. When two hosts displace each other's session, each session
 * lasts as long as the other host's delay.
 */
uint32_t backoff_on_disconnect(struct backoff_flap_state *flap_state, uint64_t life_ms,
			       uint32_t pause_min_ms, uint32_t pause_max_ms)
{
	if (life_ms >= FLAP_THRESHOLD_MS + 4 * (uint64_t)flap_state->pause_ms) {
		*flap_state = (struct backoff_flap_state){ 0 };
		return 0;
	}
	if (++flap_state->short_lived_count > BACKOFF_FLAPS_TOLERATED)
		flap_state->pause_ms = clamp(2 * (uint64_t)flap_state->pause_ms, pause_min_ms,
					     pause_max_ms);
	return flap_state->pause_ms;
}

unsigned int loss_series_count(const struct loss_series *series, uint64_t now_ms)
{
	return now_ms - series->last_ms < LOSS_SERIES_GAP_MS ? series->count : 0;
}

void loss_series_add(struct loss_series *series, uint64_t now_ms, uint64_t wall_us)
{
	series->count = loss_series_count(series, now_ms) + 1;
	series->last_ms = now_ms;
	if (series->count == 1)
		series->since_us = wall_us;
}
