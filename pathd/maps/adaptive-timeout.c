/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "adaptive-timeout.h"

#include "base/array.h"

#define DOUBLINGS_MAX 13  /* 100 ms << 13 exceeds any configurable timeout */
#define CONSECUTIVE_MAX 5 /* our limit: a merely faulty path is marginal by then */
#define SENDING_MS 10000  /* our limit: time to transfer large writes to a target */
#define QUIET_MS 60000    /* our limit: quiet period before the timeout decreases */

static bool began_at(uint64_t sent_ms, uint32_t timeout_ms, uint32_t later_ms, uint64_t now_ms)
{
	const uint64_t since_ms = sent_ms == 0 ? 0 : now_ms - sent_ms;

	return since_ms >= timeout_ms / 2 && since_ms <= 2ULL * timeout_ms + later_ms;
}

/*
 * Did the target stop responding when the previous commands were resent, or up to @later_ms later?
 */
static bool follows_resend(const struct map_timeout *silence, uint32_t timeout_ms,
			   uint32_t later_ms, uint64_t now_ms)
{
	return began_at(silence->again_ms, timeout_ms, later_ms, now_ms) ||
	       began_at(silence->retried_ms, timeout_ms, later_ms, now_ms);
}

void map_timeout_on_probe(struct map_timeout *silence, uint64_t now_ms)
{
	if (silence->retried_ms == 0)
		silence->retried_ms = silence->alone ? now_ms : silence->lost_ms;
}

bool map_timeout_on_loss(struct map_timeout *silence, uint32_t session_id, bool alone,
			 uint32_t timeout_ms, uint64_t now_ms)
{
	const bool moved = session_id != silence->session_id;
	bool longer;

	silence->row = follows_resend(silence, timeout_ms, SENDING_MS, now_ms) ? silence->row + 1
									       : 0;
	longer = silence->row >= CONSECUTIVE_MAX ||
		 ((alone || moved) && follows_resend(silence, timeout_ms, 0, now_ms));
	longer = longer && silence->doublings < DOUBLINGS_MAX;
	silence->session_id = session_id;
	silence->lost_ms = now_ms;
	silence->again_ms = 0;
	silence->retried_ms = 0;
	silence->alone = alone;
	silence->doublings += longer;
	return longer;
}

bool map_timeout_decay(struct map_timeout *silence, uint64_t now_ms)
{
	if (silence->doublings == 0 || now_ms - silence->lost_ms < QUIET_MS)
		return false;
	silence->doublings--;
	return true;
}

uint32_t map_timeout_current_ms(const struct map_timeout *silence, uint32_t timeout_ms,
				uint32_t most_ms)
{
	const uint64_t longer_ms = (uint64_t)timeout_ms << silence->doublings;
	const uint64_t limit_ms = MAX_OF(timeout_ms, most_ms);

	return (uint32_t)MIN_OF(longer_ms, limit_ms);
}
