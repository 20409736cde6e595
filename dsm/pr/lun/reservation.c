/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Public interface of the reservation state machine: events, I/O permission and status. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"

#include "internal.h"

#define STORE_PAUSE_MS 1000
#define WAIT_TICK_MS 1000     /* interval for checking a running request's timeouts */
#define UNSUPPORTED_CHECKS 15 /* multiplies the check interval if reservations are unsupported */
#define CONFLICTS_MAX 2       /* I/O conflicts on a registered nexus before it is marked REFUSED */

size_t dsm_reservation_size(void)
{
	return sizeof(struct dsm_reservation);
}

void dsm_reservation_init(struct dsm_reservation *pr, const struct dsm_reservation_config *config,
			  const struct dsm_reservation_record *record, uint64_t now_ms)
{
	pr->config = config;
	pr->now_ms = now_ms;
	pr->membership = config->membership;
	if (record) {
		pr->record = *record;
		pr->inherited = record->unconfirmed;
		pr->confirmed_offset = record->confirmed_offset;
		pr->join = record->confirmed ? JOIN_OVER_KEY : JOIN_WITHOUT_KEY;
	}
	reservation_end_temporary(pr);
	reservation_apply_membership(pr);
}

/* ---- paths ---- */

static bool has_other_path(const struct dsm_reservation *pr, uint32_t path_id)
{
	for (size_t i = 0; i < pr->nexus_count; i++)
		if (pr->nexuses[i].path.nexus != 0 && pr->nexuses[i].path.id != path_id)
			return true;
	return false;
}

/*
 * A LUN stays open across a restart of the daemon if a session does. That excludes an optional LUN,
 * because the previous daemon may not have stored that a fence has skipped it.
 */
static bool inherits_open(const struct dsm_reservation *pr, const struct dsm_reservation_path *path)
{
	return path->adopted && reservation_is_this_boot(pr) &&
	       pr->config->role != DSM_ROLE_OPTIONAL;
}

static void on_path_up(struct dsm_reservation *pr, const struct dsm_reservation_path *path)
{
	struct dsm_reservation_nexus *nexus = reservation_nexus(pr, path->id);
	uint8_t carried = 0;
	bool late = false, on_earlier_port = false, shown = false;

	if (nexus && nexus->path.nexus == path->nexus) {
		nexus->path = *path;
		return;
	}
	if (!nexus && pr->nexus_count == ARRAY_SIZE(pr->nexuses))
		return;
	if (!has_other_path(pr, path->id) && !inherits_open(pr, path))
		reservation_close(pr);
	if (nexus) {
		carried = (uint8_t)(nexus->unconfirmed_regs + nexus->earlier_unconfirmed_regs);
		late = nexus->register_pending;
		on_earlier_port = nexus->on_earlier_port;
		shown = nexus->key_seen;
	} else {
		nexus = &pr->nexuses[pr->nexus_count++];
	}
	*nexus = (struct dsm_reservation_nexus){
		.path = *path,
		.earlier_unconfirmed_regs = carried,
		.register_pending = late,
		.on_earlier_port = on_earlier_port,
		.key_seen = shown,
		.had_key = inherits_open(pr, path) && pr->record.confirmed &&
			   (pr->record.use == DSM_USE_OPEN || !reservation_has_arbiter(pr)),
		.since_ms = pr->now_ms,
	};
	reservation_invalidate(pr);
	if (pr->unsupported)
		pr->support.queried = false;
}

static void on_path_down(struct dsm_reservation *pr, uint32_t path_id)
{
	struct dsm_reservation_nexus *nexus = reservation_nexus(pr, path_id);

	if (!nexus || nexus->path.nexus == 0)
		return;
	nexus->path.nexus = 0;
	nexus->registration = DSM_REGISTRATION_UNKNOWN;
	nexus->confirmed = false;
	nexus->has_old_key = false;
	nexus->guess = GUESS_NONE;
	nexus->conflicts = 0;
	nexus->reason[0] = '\0';
	if (!has_other_path(pr, path_id))
		pr->own_key_verified =
			false; /* with no path left, changes on the LUN go unnoticed */
}

static void on_path_gone(struct dsm_reservation *pr, uint32_t path_id)
{
	struct dsm_reservation_nexus *nexus = reservation_nexus(pr, path_id);

	if (!nexus)
		return;
	pr->unconfirmed_removed += nexus->unconfirmed_regs + nexus->earlier_unconfirmed_regs;
	*nexus = pr->nexuses[--pr->nexus_count];
}

/* ---- external events ---- */

static void on_suspect(struct dsm_reservation *pr, const struct dsm_reservation_event *event)
{
	struct dsm_reservation_nexus *nexus = reservation_nexus(pr, event->path.id);

	reservation_invalidate(pr);
	pr->suspect = true;
	if (event->preempted)
		reservation_on_preempt_ua(pr, event->cleared);
	if (!event->conflict)
		return;
	if (!nexus || nexus->path.nexus != event->path.nexus || !nexus->confirmed)
		return;
	pr->signs |= SIGN_CONFLICT;
	nexus->listing = LISTING_NONE;
	nexus->registration = DSM_REGISTRATION_UNKNOWN;
	nexus->confirmed = false;
	/* With two sessions to one portal group, LIO allows I/O on only one of them. */
	if (++nexus->conflicts >= CONFLICTS_MAX)
		reservation_backoff(pr, nexus,
				    "reservation conflict although the path is registered");
}

static void on_stored(struct dsm_reservation *pr, int error)
{
	if (!pr->storing)
		return;
	pr->storing = false;
	if (error == 0)
		return;
	pr->record_dirty = true;
	pr->pause_until_ms = pr->now_ms + STORE_PAUSE_MS;
	if (pr->cur_request.running)
		reservation_request_finish(
			pr, -EIO,
			"cannot write to the state database; the request may be partly applied");
}

static void on_granted(struct dsm_reservation *pr, enum dsm_reservation_need need)
{
	if (pr->snapshot.need != need)
		return;
	pr->snapshot.need = DSM_NEED_NOTHING;
	pr->granted = need;
	if (need == DSM_NEED_OPEN) /* a node may have registered before the arbiter was read */
		reservation_invalidate(pr);
}

static uint64_t check_at(const struct dsm_reservation *pr)
{
	const uint64_t interval = pr->config->check_interval_ms;

	return pr->read_ms + (pr->unsupported ? interval * UNSUPPORTED_CHECKS : interval);
}

static void on_tick(struct dsm_reservation *pr)
{
	reservation_request_tick(pr);
	if (pr->observed.keys_fresh && pr->now_ms >= check_at(pr)) {
		pr->swept = false;
		reservation_invalidate(pr);
	}
}

/* ---- I/O permission ---- */

/*
 * Whether the LUN may be used without a key. A missing reservation is not enough, because the LUN
 * may have just lost its keys. A node that was fenced or has left would then write concurrently
 * with the nodes that rejoin.
 */
static bool allows_unregistered_io(const struct dsm_reservation *pr)
{
	return !pr->config->reserve && !reservation_is_barred(pr) &&
	       pr->observed.reservation_known && pr->observed.reservation.type == SCSI_PR_TYPE_NONE;
}

static bool may_handle_io(const struct dsm_reservation *pr,
			  const struct dsm_reservation_nexus *nexus)
{
	if (nexus->path.nexus == 0 || dsm_reservation_blocked(pr))
		return false;
	if (pr->state == DSM_RESERVATION_STATE_UNSUPPORTED)
		return true;
	if (pr->state == DSM_RESERVATION_STATE_UNREGISTERED)
		return true;
	if (pr->record.intent != DSM_RESERVATION_REGISTERED || pr->preempt_reported ||
	    reservation_is_closed(pr))
		return false;
	if (pr->move_path_id != 0 && pr->move_path_id != nexus->path.id)
		return false;
	/* Like other LUNs, the arbiter is not used until it has a reservation. */
	if (pr->config->role == DSM_ROLE_ARBITER && !nexus->io_allowed &&
	    reservation_is_missing(pr))
		return false;
	return nexus->confirmed;
}

bool dsm_reservation_allows_io(const struct dsm_reservation *pr, uint32_t path_id, uint32_t nexus)
{
	for (size_t i = 0; i < pr->nexus_count; i++)
		if (pr->nexuses[i].path.id == path_id)
			return pr->nexuses[i].path.nexus == nexus && pr->nexuses[i].io_allowed;
	return false;
}

bool dsm_reservation_blocked(const struct dsm_reservation *pr)
{
	/* A restarted daemon knows this before it has read the keys. */
	if (pr->record.intent == DSM_RESERVATION_FENCED && !reservation_has_arbiter(pr) &&
	    reservation_is_this_boot(pr))
		return true;
	if (pr->need == DSM_NEED_NO_USERS && pr->state == DSM_RESERVATION_STATE_BLOCKED)
		return true;
	return pr->state == DSM_RESERVATION_STATE_FENCED ||
	       pr->membership == DSM_MEMBERSHIP_FENCED || pr->record.use == DSM_USE_FENCE_ONLY ||
	       (pr->state == DSM_RESERVATION_STATE_UNREGISTERED && !allows_unregistered_io(pr));
}

/* Update the I/O permissions. The caller rereads them only after DSM_RESERVATION_DO_UPDATE_IO. */
static void update_io_permission(struct dsm_reservation *pr)
{
	const bool blocked = dsm_reservation_blocked(pr);
	bool changed = pr->blocked != blocked;

	pr->blocked = blocked;
	for (size_t i = 0; i < pr->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &pr->nexuses[i];
		const bool admitted = may_handle_io(pr, nexus);

		changed |= nexus->io_allowed != admitted;
		nexus->io_allowed = admitted;
	}
	if (changed)
		pr->todo |= DSM_RESERVATION_DO_UPDATE_IO;
}

/* ---- events ---- */

uint32_t dsm_reservation_handle(struct dsm_reservation *pr,
				const struct dsm_reservation_event *event)
{
	uint32_t todo;

	pr->now_ms = event->now_ms;
	switch (event->kind) {
	case DSM_RESERVATION_PATH_UP:
		on_path_up(pr, &event->path);
		break;
	case DSM_RESERVATION_PATH_DOWN:
		on_path_down(pr, event->path.id);
		break;
	case DSM_RESERVATION_PATH_GONE:
		on_path_gone(pr, event->path.id);
		break;
	case DSM_RESERVATION_RESPONSE:
		if (pr->step != STEP_NONE)
			reservation_on_response(pr, event);
		break;
	case DSM_RESERVATION_STORED:
		on_stored(pr, event->error);
		break;
	case DSM_RESERVATION_SUSPECT:
		on_suspect(pr, event);
		break;
	case DSM_RESERVATION_REQUEST:
		if (!pr->cur_request.running)
			reservation_request_begin(pr, event);
		break;
	case DSM_RESERVATION_ABORT:
		if (pr->cur_request.running)
			reservation_request_finish(
				pr, -ENODATA,
				"no path is responding; the request may be partly applied");
		break;
	case DSM_RESERVATION_REREAD:
		reservation_invalidate(pr);
		break;
	case DSM_RESERVATION_ADMIT:
		on_granted(pr, DSM_NEED_ADMIT);
		break;
	case DSM_RESERVATION_OPEN:
		on_granted(pr, DSM_NEED_OPEN);
		break;
	case DSM_RESERVATION_CLOSE:
		reservation_close(pr);
		break;
	case DSM_RESERVATION_UNFENCING:
		if (!has_other_path(pr, 0))
			reservation_close(pr);
		reservation_on_unfencing(pr);
		break;
	case DSM_RESERVATION_RETURNING:
		if (reservation_has_arbiter(pr) && pr->record.use != DSM_USE_OPEN)
			pr->record_dirty |= dsm_reservation_update_record(&pr->record, event->kind);
		break;
	case DSM_RESERVATION_CONFIG:
		reservation_apply_membership(pr);
		reservation_invalidate(pr);
		break;
	case DSM_RESERVATION_TICK:
		on_tick(pr);
		break;
	}
	reservation_next(pr);
	update_io_permission(pr);
	todo = pr->todo; /* includes what dsm_reservation_init() has left */
	pr->todo = 0;
	return todo;
}

/* ---- status queries ---- */

static uint32_t count_peer_registrations(const struct reservation_observed *facts)
{
	uint32_t count = 0;

	for (size_t i = 0; i < MIN_OF(facts->peer_node_count, ARRAY_SIZE(facts->peer_nodes)); i++)
		count += facts->peer_registrations[i];
	return count;
}

void dsm_reservation_view(const struct dsm_reservation *pr, struct dsm_reservation_view *out)
{
	*out = (struct dsm_reservation_view){
		.state = pr->state,
		.reason = pr->reason,
		.failure = reservation_failure(pr),
		.record = &pr->record,
		.keys_known = pr->observed.keys_known,
		.generation = pr->observed.generation,
		.registrations = pr->observed.total,
		.own_registrations = pr->observed.own,
		.peer_registrations = count_peer_registrations(&pr->observed),
		.reservation_known = pr->observed.reservation_known,
		.reservation = pr->observed.reservation,
		.nexuses = pr->nexuses,
		.nexus_count = pr->nexus_count,
		.last_response_ms = pr->last_response_ms,
		.checks = pr->checks,
		.checking = pr->suspect,
		.busy = pr->step != STEP_NONE || pr->storing,
		.same_name_node = pr->observed.same_name_node,
		.foreign_key = pr->observed.foreign_key,
		.reads = pr->reads,
		.awaits_open = reservation_is_closed(pr) && reservation_is_registered(pr),
		.may_open = pr->record.use == DSM_USE_OPEN || pr->granted == DSM_NEED_OPEN,
		.peer_key_absent = pr->cur_request.peer_key_absent,
		.seems_retired = reservation_seems_retired(pr),
		.aptpl = reservation_uses_aptpl(pr),
		.inherits_keys = pr->config->inherits_keys,
		.snapshot = &pr->snapshot,
	};
}

const struct dsm_reservation_command *dsm_reservation_command(const struct dsm_reservation *pr)
{
	return &pr->command;
}

bool dsm_reservation_wake(const struct dsm_reservation *pr, uint64_t *wake_ms)
{
	uint64_t at_ms = UINT64_MAX;
	bool attached = false;

	if (pr->cur_request.running)
		at_ms = pr->now_ms + WAIT_TICK_MS;
	if (pr->step == STEP_NONE && !pr->storing) {
		for (size_t i = 0; i < pr->nexus_count; i++) {
			if (pr->nexuses[i].path.nexus == 0)
				continue;
			attached = true;
			if (pr->nexuses[i].backoff_until_ms > pr->now_ms)
				at_ms = MIN_OF(at_ms, pr->nexuses[i].backoff_until_ms);
		}
		if (pr->observed.keys_fresh)
			at_ms = MIN_OF(at_ms, check_at(pr));
		/* a refused request leaves stale state that nothing else would reread */
		else if (attached)
			at_ms = MIN_OF(at_ms, pr->now_ms + WAIT_TICK_MS);
		if (pr->pause_until_ms > pr->now_ms)
			at_ms = pr->pause_until_ms;
	}
	if (at_ms == UINT64_MAX)
		return false;
	*wake_ms = at_ms;
	return true;
}

bool dsm_reservation_has_request(const struct dsm_reservation *pr)
{
	return pr->cur_request.running;
}

int dsm_reservation_result(const struct dsm_reservation *pr, const char **text)
{
	*text = pr->cur_request.text;
	return pr->cur_request.result;
}

enum dsm_reservation_abort_method dsm_reservation_abort_method(const struct dsm_reservation *pr)
{
	return pr->cur_request.commands_finished ? pr->cur_request.abort_method
						 : DSM_ABORT_METHOD_NONE;
}

bool dsm_reservation_removed_key(const struct dsm_reservation *pr)
{
	return !pr->cur_request.running && pr->cur_request.result == 0 &&
	       pr->cur_request.peer_key_found;
}

const char *dsm_reservation_state_name(enum dsm_reservation_state state)
{
	static const char *const names[] = {
		[DSM_RESERVATION_STATE_UNKNOWN] = "unknown",
		[DSM_RESERVATION_STATE_UNREGISTERED] = "unregistered",
		[DSM_RESERVATION_STATE_JOINING] = "joining",
		[DSM_RESERVATION_STATE_JOINED] = "joined",
		[DSM_RESERVATION_STATE_LEAVING] = "leaving",
		[DSM_RESERVATION_STATE_FENCED] = "fenced",
		[DSM_RESERVATION_STATE_FOREIGN] = "foreign",
		[DSM_RESERVATION_STATE_DUPLICATE_ID] = "duplicate-id",
		[DSM_RESERVATION_STATE_LOST] = "lost",
		[DSM_RESERVATION_STATE_BLOCKED] = "blocked",
		[DSM_RESERVATION_STATE_UNSUPPORTED] = "unsupported",
		[DSM_RESERVATION_STATE_SPLIT] = "split",
	};

	return names[state];
}
