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
static bool follows_resend(const struct map_timeout *timeout, uint32_t timeout_ms,
			   uint32_t later_ms, uint64_t now_ms)
{
	return began_at(timeout->writes_resent_ms, timeout_ms, later_ms, now_ms) ||
	       began_at(timeout->retried_ms, timeout_ms, later_ms, now_ms);
}

void map_timeout_on_probe(struct map_timeout *timeout, uint64_t now_ms)
{
	if (timeout->retried_ms == 0)
		timeout->retried_ms = timeout->only_path ? now_ms : timeout->timed_out_ms;
}

bool map_timeout_on_loss(struct map_timeout *timeout, uint32_t session_id, bool only_path,
			 uint32_t timeout_ms, uint64_t now_ms)
{
	const bool moved = session_id != timeout->session_id;
	bool longer;

	timeout->consecutive = follows_resend(timeout, timeout_ms, SENDING_MS, now_ms)
				       ? timeout->consecutive + 1
				       : 0;
	longer = timeout->consecutive >= CONSECUTIVE_MAX ||
		 ((only_path || moved) && follows_resend(timeout, timeout_ms, 0, now_ms));
	longer = longer && timeout->doublings < DOUBLINGS_MAX;
	timeout->session_id = session_id;
	timeout->timed_out_ms = now_ms;
	timeout->writes_resent_ms = 0;
	timeout->retried_ms = 0;
	timeout->only_path = only_path;
	timeout->doublings += longer;
	return longer;
}

bool map_timeout_decay(struct map_timeout *timeout, uint64_t now_ms)
{
	if (timeout->doublings == 0 || now_ms - timeout->timed_out_ms < QUIET_MS)
		return false;
	timeout->doublings--;
	return true;
}

uint32_t map_timeout_current_ms(const struct map_timeout *timeout, uint32_t timeout_ms,
				uint32_t max_ms)
{
	const uint64_t longer_ms = (uint64_t)timeout_ms << timeout->doublings;
	const uint64_t limit_ms = MAX_OF(timeout_ms, max_ms);

	return (uint32_t)MIN_OF(longer_ms, limit_ms);
}
