/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Handles the loss of a session's connection, and the target's announcements of one. The first
 * login is attempted immediately and with the same ISID, which also makes the target abort the
 * tasks of the failed nexus.
 */
#include <errno.h>
#include <inttypes.h>

#include "base/array.h"
#include "maps/health/health.h"
#include "maps/luns/luns.h"
#include "maps/paths/paths.h"
#include "maps/records/records.h"
#include "sessions.h"
#include "util/run-state.h"
#include "util/timer.h"

/* our limit for the flapping delay while I/O waits for the session */
#define LAST_PATH_DELAY_MAX_MS 500
#define TIME2WAIT_MAX_S 60 /* our limit; a target that needs longer can reject the login */

/* Caps Time2Wait, whichever PDU carried it, so that a target cannot disable a path for hours. */
static uint64_t wait_ms(uint32_t time2wait_s, uint32_t most_s)
{
	return MIN_OF(time2wait_s, most_s) * 1000ULL;
}

/*
 * The negotiated Time2Wait applies only if pathd was configured to offer one. A value that only the
 * target requests does not delay the first attempt, because unacknowledged writes must not wait for
 * seconds.
 */
static uint64_t time2wait_ms(const struct session *session)
{
	const uint32_t offered_s = options_value(session->nexus.manager, session->options,
						 LOGIN_TIME2WAIT);

	if (offered_s == 0 || !session->link.negotiated)
		return 0;
	return wait_ms(session->link.negotiated->parameters.time2wait_s,
		       MAX_OF(offered_s, (uint32_t)TIME2WAIT_MAX_S));
}

/* Returns the Time2Wait from the target's Logout Response. */
static uint64_t logout_wait_ms(const struct session *session)
{
	const struct manager *manager = session->nexus.manager;
	struct plane_session_stats stats = { 0 };

	if (!manager->setup.plane_ops->session_stats(manager->plane, session->nexus.id, &stats))
		return 0;
	return wait_ms(stats.time2wait_s, TIME2WAIT_MAX_S);
}

static enum loss_kind classify_loss(enum plane_down reason, const struct fault *fault)
{
	const int code = fault ? fault->code : -ECONNRESET;
	const bool is_closed_by_peer = code == -ECONNRESET || code == -EPIPE;

	if (code == -ENETDOWN)
		return LOSS_CARRIER;
	if (reason == PLANE_DOWN_TARGET || (reason == PLANE_DOWN_RESET && is_closed_by_peer))
		return LOSS_CLOSED;
	return LOSS_ANY;
}

#define LOSS_NOTE_FORMAT "%u %" PRIu64 " %" PRIu64

static struct run_key loss_key(const struct session *session, enum loss_kind kind)
{
	static const char *const names[LOSS_KINDS] = {
		[LOSS_CARRIER] = "carrier-losses", [LOSS_CLOSED] = "closes", [LOSS_ANY] = "losses"
	};

	return notes_nexus_key(&session->nexus, names[kind]);
}

static void add_loss(struct session *session, enum loss_kind kind)
{
	struct manager *manager = session->nexus.manager;
	struct loss_series *series = &session->retry.losses[kind];
	char text[64];

	loss_series_add(series, manager_now_ms(manager), wall_clock_us());
	snprintf(text, sizeof(text), LOSS_NOTE_FORMAT, series->count, series->last_ms,
		 series->since_us);
	run_state_set(manager->setup.run_state, loss_key(session, kind), text);
}

void session_restore_losses(struct session *session)
{
	for (enum loss_kind kind = 0; kind < LOSS_KINDS; kind++) {
		const char *text = run_state_get(session->nexus.manager->setup.run_state,
						 loss_key(session, kind));
		struct loss_series series;

		if (text && sscanf(text, LOSS_NOTE_FORMAT, &series.count, &series.last_ms,
				   &series.since_us) == 3)
			session->retry.losses[kind] = series;
	}
}

/* Omits the losses that pathd has requested, or that another problem explains. */
static void count_loss(struct session *session, enum plane_down reason, const struct fault *fault)
{
	const enum loss_kind kind = classify_loss(reason, fault);
	const bool is_requested = reason == PLANE_DOWN_LOGOUT || reason == PLANE_DOWN_DROPPED ||
				  reason == PLANE_DOWN_RECOVERY;

	if (is_requested || condition_is_active(&session->nexus.origin, CONDITION_TRANSFER_BLOCKED))
		return;
	add_loss(session, LOSS_ANY);
	if (kind != LOSS_ANY)
		add_loss(session, kind);
}

/*
 * Warns once per series of flaps. A duplicate initiator name is a possible cause, because a target
 * terminates a session when another login uses its name and ISID (RFC 7143, 6.3.5).
 */
static void log_session_flapping(const struct session *session, enum plane_down reason,
				 const struct fault *fault)
{
	const bool by_target = classify_loss(reason, fault) == LOSS_CLOSED;
	const uint8_t *isid = session->identity.isid.bytes;
	char why[400];

	if (session->retry.flap_state.short_lived_count != BACKOFF_FLAPS_TOLERATED + 1 ||
	    reason == PLANE_DOWN_DROPPED)
		return;
	if (by_target)
		snprintf(why, sizeof(why),
			 "the target closes the connection; another host may be using the "
			 "same initiator name %s and ISID %02x%02x%02x%02x%02x%02x. Each "
			 "host needs a unique name",
			 session->identity.initiator_name, isid[0], isid[1], isid[2], isid[3],
			 isid[4], isid[5]);
	else
		snprintf(why, sizeof(why), "%s", fault ? fault->text : "connection closed");
	nexus_event(&session->nexus,
		    by_target ? EVENT_INITIATOR_NAME_CONFLICT : EVENT_SESSION_FLAPPING,
		    MANAGER_EVENT_WARNING,
		    "%s at %s: connection lost soon after login %u times in a row, increasing "
		    "the reconnect delay: %s",
		    session->target->name, session->identity.name,
		    session->retry.flap_state.short_lived_count, why);
}

/*
 * Returns true if one of the session's maps has no other path. I/O then waits for this session, so
 * it must reconnect quickly even if another host uses the same name.
 */
static bool has_map_without_path(const struct session *session)
{
	const struct path *path;

	list_for_each(path, &session->nexus.paths, node)
		if (path->map && map_in_service(path->map) == 0)
			return true;
	return false;
}

static uint32_t flapping_delay_ms(struct session *session, uint64_t now_ms)
{
	const struct config_session *config = &session->nexus.manager->setup.config->session;
	const uint32_t pause_ms =
		backoff_on_disconnect(&session->retry.flap_state, now_ms - session->link.up_ms,
				      config->reconnect_min_ms, config->reconnect_max_ms);

	return session_jitter_ms(has_map_without_path(session)
					 ? MIN_OF(pause_ms, (uint32_t)LAST_PATH_DELAY_MAX_MS)
					 : pause_ms);
}

/* Reconnects immediately, unless the session is flapping or Time2Wait applies. */
static void reconnect(struct session *session, enum plane_down reason, uint64_t now_ms)
{
	struct session_retry *retry = &session->retry;
	const bool is_iser = session->identity.adapter == LOGIN_ADAPTER_ISER;
	uint64_t pause_ms = time2wait_ms(session);
	bool is_delayed;

	if (reason != PLANE_DOWN_DROPPED) {
		const uint32_t flapping_ms = flapping_delay_ms(session, now_ms);

		pause_ms = MAX_OF(pause_ms, flapping_ms);
	}
	if (retry->flap_state.short_lived_count == 0)
		retry->pause_ms = 0;
	retry->at_ms = MAX_OF(now_ms + pause_ms, retry->not_before_ms);
	is_delayed = retry->at_ms > now_ms;
	/* The drain could not interrupt an iSER login, so the other portal goes first. */
	if ((is_delayed || is_iser) && write_drain_other_portal(session))
		return;
	if (retry->at_ms <= now_ms)
		session_connect(session, true);
	else
		timer_set(retry->timer, retry->at_ms);
}

static struct write_drain_loss describe_loss(const struct session *session, enum plane_down reason,
					     const struct fault *fault)
{
	const struct manager *manager = session->nexus.manager;
	const bool is_silent = plane_down_is_silent(reason, fault);
	struct plane_session_stats stats = { 0 };

	manager->setup.plane_ops->session_stats(manager->plane, session->nexus.id, &stats);
	return (struct write_drain_loss){
		.foreign_recovery_s = stats.foreign_recovery_s,
		.portal_reachable = !is_silent,
		.unresponsive_ms = is_silent ? stats.unresponsive_ms : 0,
	};
}

void session_on_down(struct session *session, uint32_t nexus, enum plane_down reason,
		     const struct fault *fault)
{
	const uint64_t now_ms = manager_now_ms(session->nexus.manager);
	const bool logged_out = reason == PLANE_DOWN_LOGOUT;
	const bool is_counted = nexus_is_unreachable(&session->nexus);

	if (nexus != session->nexus.number)
		return;
	timer_stop(session->retry.timer);
	session->nexus.number = 0;
	session->link.address[0] = '\0';
	/* Even a logout may have interrupted slow writes. */
	write_drain_begin(session, nexus, describe_loss(session, reason, fault));
	write_drain_save(session);
	transfer_test_on_down(&session->nexus, reason);
	if (!is_counted)
		count_loss(session, reason, fault);
	nexus_take_down(&session->nexus);
	/*
	 * If a drain is possible, the session logs in once more to drain its writes before it is
	 * removed.
	 */
	if (!session->nexus.wanted && !write_drain_can_confirm(session)) {
		session_remove(session);
		return;
	}
	if (logged_out)
		session->retry.not_before_ms = now_ms + logout_wait_ms(session);
	else
		session->drops++;
	session->retry.down_since_ms = now_ms;
	session->retry.other_portal_done =
		logged_out; /* after a logout, the next login follows immediately */
	session->retry.fault.code = 0;
	session->nexus.rejected = false;
	session_set_state(session, MANAGER_SESSION_RECONNECTING,
			  fault && fault->code < 0 ? fault->text : "connection closed");
	reconnect(session, reason, now_ms);
	log_session_flapping(session, reason, fault);
}

void session_on_unreachable(struct session *session, const struct fault *fault)
{
	struct nexus *nexus = &session->nexus;

	if (fault && nexus->state == MANAGER_SESSION_UP) {
		count_loss(session, PLANE_DOWN_TIMEOUT, fault);
		nexus_begin_unreachable(nexus, fault->text);
	} else if (!fault && nexus_is_unreachable(nexus)) {
		transfer_test_on_login(nexus, false);
		nexus_end_unreachable(nexus);
	}
}

void session_on_async(struct session *session, const struct plane_async *async)
{
	const struct config_session *config = &session->nexus.manager->setup.config->session;
	const uint32_t deadline_ms = async->parameter3 * 1000U;

	switch (async->event) {
	case 1: /* log out within parameter3 seconds; RFC 7143, 11.9.1 */
	case 4: /* renegotiate parameters: done by logging in again */
		if (session->nexus.state != MANAGER_SESSION_LOGGING_OUT)
			session_log_out(session, MIN_OF(config->logout_drain_ms, deadline_ms / 2));
		break;
	case 2: /* the target drops the connection */
	case 3: /* the target drops the session; reconnect after Time2Wait */
		session->retry.not_before_ms = manager_now_ms(session->nexus.manager) +
					       wait_ms(async->parameter2, TIME2WAIT_MAX_S);
		break;
	case 0: /* SCSI event without a unit attention: the LUNs may have changed */
		task_scan(&session->nexus);
		break;
	default:
		break;
	}
}
