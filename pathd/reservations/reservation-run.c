/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Runs a reservation request on one map, or on all maps that use reservations. All maps start
 * concurrently, but a fence preempts the key on one LUN after another; see dsm-fence-order.h.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "pathd/cause.h"
#include "pathd/dsm-fence-order.h"
#include "pathd/state-names.h"

#include "reservation.h"
#include "util/timer.h"

struct reservation_run {
	struct manager *manager;
	struct command *command;
	struct dsm_reservation_request request;
	bool all;                /* for all maps with reservations, not for one named map */
	bool busy;               /* reentrancy guard: advance() is deferred while this is set */
	bool any_finished;       /* it has finished on at least one map that it applies to */
	bool won;                /* the key was preempted on the arbiter */
	bool failed;             /* on at least one map */
	bool deferred_fence;     /* the fence was stored as pending on a missing optional LUN */
	bool fenced_on_required; /* the node was fenced on a required LUN that it uses */
	struct dsm_fence_order_result result; /* over all LUNs that the node uses, or may use */
	bool is_retry;                        /* this is an automatic retry of a pending fence */
	bool repeated_error; /* it failed like the previous retry, so emit no event */
	bool delay_preempt; /* the arbiter or an optional LUN is missing: delay the first preempt */
	uint64_t requested_us;
	uint64_t begun_ms;
	sd_event_source *timer; /* expires when the wait for unreachable LUNs ends */
	char requester[64];
	size_t running;
	size_t count;
	struct dsm_fence_order_lun *luns; /* owned; parallel to ->map_ids */
	uint32_t map_ids[];
};

/* ---- reporting ---- */

static void format_request(const struct reservation_run *run, char text[64])
{
	static const char *const names[] = {
		[DSM_RESERVATION_JOIN] = "join",       [DSM_RESERVATION_UNFENCE] = "unfence",
		[DSM_RESERVATION_LEAVE] = "leave",     [DSM_RESERVATION_RESERVE] = "reserve",
		[DSM_RESERVATION_RELEASE] = "release", [DSM_RESERVATION_PREEMPT] = "preempt",
		[DSM_RESERVATION_FENCE] = "fence",     [DSM_RESERVATION_CLEAR] = "clear",
		[DSM_RESERVATION_REKEY] = "rekey",     [DSM_RESERVATION_VERIFY] = "verify",
	};
	const struct dsm_reservation_request *request = &run->request;
	char owner_text[32];

	if (reservation_is_fence(request)) {
		reservation_key_describe(request->key, run->manager->node.key, owner_text,
					 sizeof(owner_text));
		snprintf(text, 64, "%s of %s", names[request->op], owner_text);
	} else {
		snprintf(text, 64, "%s%s", request->force ? "forced " : "", names[request->op]);
	}
}

/* Returns whether to log the request and its requester for auditing. */
static bool needs_audit_event(const struct dsm_reservation_request *request)
{
	return reservation_is_fence(request) || request->force ||
	       request->op == DSM_RESERVATION_UNFENCE;
}

/* Reports the result for one map or target. */
static void report_result(struct reservation_run *run, enum event event, const char *object,
			  const char *text, const struct fault *fault)
{
	char request[64];

	run->failed |= fault != NULL;
	command_part(run->command, object, text, fault);
	format_request(run, request);
	if (needs_audit_event(&run->request) && !run->repeated_error)
		events_report(run->manager->events, event,
			      &(struct event_subject){
				      .level = fault ? MANAGER_EVENT_WARNING : MANAGER_EVENT_NOTICE,
				      .noun = "reservation",
				      .object = object,
			      },
			      "%s by %s: %s%s", request, run->requester, fault ? "failed: " : "",
			      fault ? fault->text : text);
}

static void report(struct reservation_run *run, const char *object, const char *text,
		   const struct fault *fault)
{
	report_result(run, EVENT_STATE_CHANGE, object, text, fault);
}

static void free_run(struct reservation_run *run)
{
	sd_event_source_disable_unref(run->timer);
	free(run->luns);
	free(run);
}

static struct reservation_fence fence_of(const struct reservation_run *run)
{
	return (struct reservation_fence){ run->request.key, run->requester, run->requested_us };
}

static void complete_run(struct reservation_run *run)
{
	const struct reservation_fence fence = fence_of(run);
	struct fault fault = { 0 };

	/*
	 * Two partitioned nodes must not both win by skipping the LUNs that only the other can
	 * reach.
	 */
	if (run->deferred_fence && !run->fenced_on_required)
		fault_set(&fault, -ENODATA,
			  "some LUNs are missing, and the fence did not succeed on any "
			  "non-optional LUN that both nodes use");
	else if (run->deferred_fence && !dsm_fence_order_won(&run->result))
		fault_set(&fault, -ENODATA,
			  "%zu LUNs are missing and only %zu were fenced: the other node "
			  "could continue on the missing LUNs",
			  run->result.missing, run->result.fenced);
	else if (run->all && !run->any_finished && reservation_is_fence(&run->request))
		fault_set(&fault, -ENOKEY,
			  "nothing was fenced: this node is not registered on any LUN");
	else if (run->all && !run->any_finished)
		fault_set(&fault, -EKEYREJECTED,
			  "nothing was changed: all LUNs belong to other clusters or hosts");
	if (run->deferred_fence && (run->failed || fault.code < 0))
		reservation_cancel_deferred(run->manager, &fence);
	if (fault.code < 0)
		command_fail(run->command, &fault);
	command_release(run->command);
	free_run(run);
}

/* ---- LUNs that are exempt from a request for all maps ---- */

/* Returns true, and reports it, if the request does not apply to this LUN. */
static bool skip_exempt(struct reservation_run *run, const struct reservation *reservation)
{
	struct dsm_reservation_view view;
	char text[256];

	dsm_reservation_view(reservation->pr, &view);
	if (!run->all || !reservation_is_exempt(reservation, &run->request))
		return false;
	snprintf(text, sizeof(text), "skipped because this node is not registered: %s%s%s%s",
		 state_display_name(dsm_reservation_state_name(view.state)),
		 *view.reason ? ", " : "", view.reason,
		 reservation_has_key(reservation, run->request.key)
			 ? "; the key to fence is still registered"
			 : "");
	report(run, reservation->map->record->stored.name, text, NULL);
	return true;
}

/* ---- optional LUNs ---- */

static void advance(struct reservation_run *run);

struct deferred_fence {
	struct reservation_run *run;
	char map[PLANE_NAME_MAX];
};

static void on_fence_deferred(void *owner, int code, const struct fault *fault)
{
	cleanup(freep) struct deferred_fence *context = owner;
	struct reservation_run *run = context->run;

	report(run, context->map,
	       code < 0
		       ? NULL
		       : "optional LUN is missing: it will be fenced before this node uses it again",
	       code < 0 ? fault : NULL);
	run->running--;
	advance(run);
}

static void count_lun(struct reservation_run *run, const struct map_record *record, bool fenced)
{
	char reported_wwid[STORE_WWID_SIZE];

	map_record_reported_wwid(record, reported_wwid);
	dsm_fence_order_count(&run->result, reported_wwid, fenced);
}

/* Stores the fence as pending. The LUN is reported as handled only once that is on disk. */
static void defer_fence(struct reservation_run *run, struct map_record *record)
{
	const struct reservation_fence fence = fence_of(run);
	struct deferred_fence *context = calloc(1, sizeof(*context));
	struct fault fault = { 0 };

	count_lun(run, record, false);
	run->deferred_fence = true;
	run->delay_preempt = true; /* the other node may start its fence on this LUN */
	if (context) {
		context->run = run;
		memcpy(context->map, record->stored.name, sizeof(context->map));
		run->running++;
		if (reservation_defer_fence(run->manager, record, &fence, on_fence_deferred,
					    context, &fault) == 0)
			return;
		run->running--;
		free(context);
	} else {
		fault_set(&fault, -ENOMEM, "cannot record the fence: out of memory");
	}
	report(run, record->stored.name, NULL, &fault);
}

/* Only for requests on all maps: a node that returns must not have to wait for a failed array. */
static bool may_skip_missing(const struct reservation_run *run)
{
	switch (run->request.op) {
	case DSM_RESERVATION_FENCE:
	case DSM_RESERVATION_JOIN:
	case DSM_RESERVATION_UNFENCE:
	case DSM_RESERVATION_RESERVE:
	case DSM_RESERVATION_VERIFY:
		return run->all;
	case DSM_RESERVATION_LEAVE:
	case DSM_RESERVATION_RELEASE:
	case DSM_RESERVATION_PREEMPT:
	case DSM_RESERVATION_CLEAR:
	case DSM_RESERVATION_REKEY:
		break;
	}
	return false;
}

/* Right after it starts, a node may have no path yet. It must still try to join. */
static bool is_join(const struct reservation_run *run)
{
	return run->request.op == DSM_RESERVATION_JOIN ||
	       run->request.op == DSM_RESERVATION_UNFENCE;
}

/*
 * Returns true, and reports it, if the request skips this LUN because it is optional and missing.
 */
static bool skip_missing(struct reservation_run *run, const struct map *map)
{
	if (!may_skip_missing(run) || !reservation_is_missing(map))
		return false;
	if (run->request.op == DSM_RESERVATION_FENCE) {
		defer_fence(run, map->record);
		return true;
	}
	run->any_finished = true;
	report_result(run, EVENT_MISSING_LUN_SKIPPED, map->record->stored.name,
		      "optional LUN is missing: skipped", NULL);
	return true;
}

/* ---- serializing requests ---- */

int reservation_may_begin(const struct reservation *reservation, struct fault *fault)
{
	const struct reservation_run *run = reservation->run;
	char request[64] = "a SCSI-2 reservation";

	/*
	 * Queue behind an automatic retry of a fence, because the requester cannot know when those
	 * run.
	 */
	if (!dsm_reservation_has_request(reservation->pr) ||
	    (run && run->is_retry && !reservation->next_run))
		return 0;
	if (run)
		format_request(run, request);
	return fault_set(fault, -EALREADY, "another reservation request is in progress: %s%s%s",
			 request, run ? " by " : "", run ? run->requester : "");
}

/* ---- running on each map ---- */

static void begin_map(struct reservation_run *run, struct map *map)
{
	struct dsm_reservation_event event = {
		.kind = DSM_RESERVATION_REQUEST,
		.request = &run->request,
	};
	struct fault fault = { 0 };

	if (skip_exempt(run, map->reservation) || (!is_join(run) && skip_missing(run, map)))
		return;
	if (run->all && reservation_must_be_named(map->reservation, &run->request))
		fault_set_cause(&fault, CAUSE_NEEDS_FORCE, -EBUSY,
				"the LUN has or may have foreign keys; to force the "
				"request, specify this map by name");
	else
		reservation_may_begin(map->reservation, &fault);
	if (fault.code < 0) {
		run->any_finished = true;
		report(run, map->record->stored.name, NULL, &fault);
		return;
	}
	run->running++;
	if (dsm_reservation_has_request(map->reservation->pr)) {
		map->reservation->next_run = run;
		return;
	}
	if (run->request.force && is_join(run))
		reservation_cancel_fences(map->reservation, run->requester);
	map->reservation->run = run;
	map->reservation->keys_before_valid = false;
	reservation_feed(map->reservation, &event);
}

/* Starts the queued request. Call when the previous one has completed. */
static void begin_next(struct reservation *reservation)
{
	struct reservation_run *run = take(reservation->next_run);
	const bool busy = run && run->busy;

	if (!run)
		return;
	run->busy = true;
	run->running--;
	begin_map(run, reservation->map);
	run->busy = busy;
	advance(run);
}

static bool is_next(const struct reservation_run *run, size_t index)
{
	const struct map *map = map_by_id(run->manager, run->map_ids[index]);

	return map && map->reservation && map->reservation->next_run == run;
}

static struct reservation *find_running(const struct reservation_run *run, size_t index)
{
	const struct map *map = map_by_id(run->manager, run->map_ids[index]);

	return map && map->reservation && map->reservation->run == run ? map->reservation : NULL;
}

/* Returns the reservation that may preempt next, or NULL if none may yet. */
static struct reservation *choose_next(const struct reservation_run *run)
{
	const uint64_t waited_ms = manager_now_ms(run->manager) - run->begun_ms;
	size_t next;

	if (!run->request.await_proceed || (run->delay_preempt && waited_ms < DSM_FENCE_NO_PATH_MS))
		return NULL;
	for (size_t i = 0; i < run->count; i++) {
		const struct reservation *reservation = find_running(run, i);

		run->luns[i].phase = reservation ? dsm_reservation_fence_phase(reservation->pr)
				     : is_next(run, i) ? DSM_FENCE_PHASE_READING
						       : DSM_FENCE_PHASE_DONE;
		run->luns[i].has_path = is_next(run, i) ||
					(reservation && reservation->map->in_service > 0);
	}
	next = dsm_fence_order_next(run->luns, run->count, waited_ms, run->won);
	if (next == run->count)
		return NULL;
	run->luns[next].proceed_ms = waited_ms;
	return find_running(run, next);
}

/*
 * Stops waiting for optional LUNs that have no path, and have not responded for
 * DSM_FENCE_NO_PATH_MS.
 */
static void abandon_missing_luns(struct reservation_run *run)
{
	struct dsm_reservation_event end = { .kind = DSM_RESERVATION_PROCEED, .error = -ENODATA };
	struct dsm_reservation_view view;

	for (size_t i = 0; i < run->count && run->request.op == DSM_RESERVATION_FENCE; i++) {
		struct reservation *reservation = find_running(run, i);
		uint64_t at_ms;

		if (!reservation || !may_skip_missing(run) ||
		    !reservation_is_missing(reservation->map))
			continue;
		dsm_reservation_view(reservation->pr, &view);
		at_ms = MAX_OF(view.last_response_ms, run->begun_ms) + DSM_FENCE_NO_PATH_MS;
		if (manager_now_ms(run->manager) >= at_ms)
			reservation_feed(reservation, &end);
		else
			timer_set_earlier(run->timer, at_ms);
	}
}

/* Starts the next preempts. Completes and frees @run when all maps have finished. */
static void advance(struct reservation_run *run)
{
	struct dsm_reservation_event go = { .kind = DSM_RESERVATION_PROCEED };
	struct reservation *next;

	if (run->busy)
		return;
	run->busy = true;
	abandon_missing_luns(run);
	while ((next = choose_next(run)))
		reservation_feed(next, &go);
	run->busy = false;
	if (run->running == 0)
		complete_run(run);
}

static int on_wait_expired(sd_event_source *source, uint64_t usec, void *owner)
{
	advance(owner);
	return 0;
}

static void begin(struct reservation_run *run)
{
	run->busy = true;
	for (size_t i = 0; i < run->count; i++) {
		struct map *map = map_by_id(run->manager, run->map_ids[i]);

		if (map && map->reservation)
			begin_map(run, map);
		else
			report(run, "a map", NULL,
			       &(struct fault){
				       .code = -ENOENT,
				       .text = "the map was removed before the request started" });
	}
	run->busy = false;
	advance(run);
}

void reservation_advance_fence(struct reservation *reservation)
{
	if (reservation->run && reservation->run->request.await_proceed)
		advance(reservation->run);
}

/* This node has lost the race and is fenced itself. Cancel the request on the remaining LUNs. */
static void cancel_remaining(struct reservation_run *run)
{
	struct dsm_reservation_event cancel_event = { .kind = DSM_RESERVATION_PROCEED,
						      .error = -ECANCELED };
	const bool busy = run->busy;

	run->busy = true;
	for (size_t i = 0; i < run->count; i++) {
		struct reservation *reservation = find_running(run, i);

		if (reservation)
			reservation_feed(reservation, &cancel_event);
		if (!is_next(run, i))
			continue;
		map_by_id(run->manager, run->map_ids[i])->reservation->next_run = NULL;
		run->running--;
	}
	run->busy = busy;
}

static void compare_with_last(struct reservation_run *run, struct reservation *reservation,
			      const struct fault *fault)
{
	char *last = reservation->fence_retry_error;

	run->repeated_error = fault && strcmp(last, fault->text) == 0;
	snprintf(last, sizeof(reservation->fence_retry_error), "%s", fault ? fault->text : "");
}

static void note_fenced(struct reservation_run *run, const struct map_record *record)
{
	count_lun(run, record, true);
	run->fenced_on_required |= !map_record_is_optional(run->manager, record);
}

static void finish_map(struct reservation *reservation, const char *text, const struct fault *fault)
{
	struct reservation_run *run = take(reservation->run);
	const bool untouched = fault && fault->code == -ECANCELED;
	const struct reservation_fence fence = fence_of(run);

	if (!fault && run->request.op == DSM_RESERVATION_FENCE) {
		reservation_store_fence(reservation, &fence, text);
		if (reservation_has_fenced(reservation->map->record, fence.victim))
			note_fenced(run, reservation->map->record);
	}
	if (run->is_retry)
		compare_with_last(run, reservation, fault);
	/* The keys that were read for the request may show that it does not apply to this LUN. */
	if (!untouched &&
	    (!fault || !(skip_exempt(run, reservation) ||
			 (fault->code == -ENODATA && skip_missing(run, reservation->map))))) {
		report(run, reservation->map->record->stored.name, text, fault);
		run->any_finished = true;
	}
	run->won |= dsm_reservation_won(reservation->pr) &&
		    reservation_is_arbiter(reservation->map);
	if (reservation->leaving)
		map_touch(reservation->map);
	run->running--;
	if (reservation_is_fence(&run->request) && fault && !untouched &&
	    reservation_is_fenced(reservation))
		cancel_remaining(run);
	advance(run);
}

static enum cause cause_of(int result)
{
	return result == -EBUSY        ? CAUSE_NEEDS_FORCE
	       : result == -EOPNOTSUPP ? CAUSE_RESERVATIONS_UNAVAILABLE
				       : CAUSE_FROM_ERRNO;
}

void reservation_on_done(struct reservation *reservation)
{
	struct fault fault = { 0 };
	const char *text;
	const int result = dsm_reservation_result(reservation->pr, &text);

	if (!reservation->run) {
		reservation_on_translated(reservation);
		return;
	}
	if (result < 0)
		fault_set_cause(&fault, cause_of(result), result, "%s", text);
	finish_map(reservation, result < 0 ? NULL : text, result < 0 ? &fault : NULL);
	begin_next(reservation);
}

static void abort_on_map(struct reservation *reservation)
{
	struct fault fault = { 0 };

	if (reservation->map->manager->closing) {
		struct reservation_run *run = take(reservation->run);

		if (--run->running == 0)
			free_run(run);
		return;
	}
	fault_set(&fault, -ENOENT, "the map was removed");
	finish_map(reservation, NULL, &fault);
}

void reservation_abort_requests(struct reservation *reservation)
{
	if (reservation->run)
		abort_on_map(reservation);
	reservation->run = take(reservation->next_run);
	if (reservation->run)
		abort_on_map(reservation);
}

/* ---- starting a request ---- */

static bool is_unreached(const struct manager *manager, const char *target)
{
	const struct nexus *nexus;
	bool wanted = false;

	list_for_each(nexus, &manager->nexuses, node) {
		if (strcmp(nexus->target, target) != 0)
			continue;
		if (nexus->ever_connected)
			return false;
		wanted = true;
	}
	return wanted;
}

static bool is_awaited(const struct manager *manager, const struct map_record *record)
{
	for (size_t i = 0; i < record->target_count; i++)
		if (is_unreached(manager, record->targets[i].target_name))
			return true;
	return false;
}

/*
 * Stores pending fences for optional LUNs that this node had joined, but has not reached since it
 * started.
 */
static void defer_fence_on_records(struct reservation_run *run)
{
	struct map_record *record;

	list_for_each(record, &run->manager->map_records, node)
		if (!record->map && record->reservation.intent == DSM_RESERVATION_REGISTERED &&
		    map_record_is_optional(run->manager, record) &&
		    is_awaited(run->manager, record))
			defer_fence(run, record);
}

static bool is_first_of_target(const struct nexus *nexus)
{
	const struct nexus *first;

	list_for_each(first, &nexus->manager->nexuses, node)
		if (first->target == nexus->target)
			break;
	return first == nexus;
}

/*
 * Fails for each required target that was never reached: the node to fence may write to unknown
 * LUNs there.
 */
static void report_unreached(struct reservation_run *run)
{
	const struct fault fault = {
		.code = -ENODATA,
		.text = "the target's LUNs are unknown: no login has succeeded since pathd started"
	};
	const struct nexus *nexus;

	list_for_each(nexus, &run->manager->nexuses, node)
		if (!nexus->ever_connected && is_first_of_target(nexus) &&
		    is_unreached(run->manager, nexus->target) &&
		    !config_optional_for_fence(run->manager->setup.config, nexus->target))
			report(run, nexus->target, NULL, &fault);
}

/* Lets this node unregister its keys even if reservations are no longer configured. */
static void prepare_leave(struct manager *manager, const char *name)
{
	const struct map *only = name ? map_find(manager, name) : NULL;
	struct map *map;

	list_for_each(map, &manager->maps, node)
		if ((!name || map == only) && reservation_is_left_over(map))
			reservation_create_for_leave(map);
}

/*
 * Prepares a fence of all LUNs: enforces their order, and accounts for those that cannot be
 * reached.
 */
static void prepare_ordered_fence(struct reservation_run *run)
{
	const char *arbiter = run->manager->setup.config->reservation.arbiter;
	const struct map *first = map_by_id(run->manager, run->map_ids[0]);

	report_unreached(run);
	if (run->request.op == DSM_RESERVATION_FENCE)
		defer_fence_on_records(run);
	run->request.await_proceed = true;
	if (*arbiter && !reservation_is_arbiter(first)) {
		run->delay_preempt = true;
		report(run, arbiter,
		       map_record_find(run->manager, arbiter)
			       ? "cannot be the arbiter: several LUNs report this WWID"
			       : "the arbiter is unavailable: nodes that can reach it take precedence",
		       NULL);
	}
	timer_set(run->timer, run->begun_ms + DSM_FENCE_NO_PATH_MS);
}

static int new_run(struct manager *manager, size_t count, const struct manager_reply *reply,
		   struct reservation_run **out, struct fault *fault)
{
	struct reservation_run *run = calloc(1, sizeof(*run) + count * sizeof(run->map_ids[0]));
	int code;

	if (!run)
		return fault_set(fault, -ENOMEM, "out of memory");
	run->manager = manager;
	run->begun_ms = manager_now_ms(manager);
	run->count = count;
	run->luns = calloc(count, sizeof(*run->luns));
	code = run->luns ? timer_new(manager->setup.event, on_wait_expired, run, &run->timer, fault)
			 : fault_set(fault, -ENOMEM, "out of memory");
	if (code == 0)
		code = command_new(manager, reply, &run->command, fault);
	if (code < 0)
		free_run(run);
	else
		*out = run;
	return code;
}

int manager_reservation_change(struct manager *manager,
			       const struct manager_reservation_request *request,
			       const struct manager_reply *reply, struct fault *fault)
{
	cleanup(freep) struct map **maps = NULL;
	struct reservation_run *run = NULL;
	size_t count = 0;
	int code;

	if (reservation_is_fence(&request->request) && request->request.key == manager->node.key)
		return fault_set(fault, -EINVAL, "cannot fence or preempt this node's own key");
	if (request->request.op == DSM_RESERVATION_LEAVE)
		prepare_leave(manager, request->map);
	code = reservation_choose(manager, request, &maps, &count, fault);
	if (code == 0)
		code = new_run(manager, count, reply, &run, fault);
	if (code < 0)
		return code;
	run->request = request->request;
	run->all = !request->map;
	run->is_retry = request->requested_us != 0;
	run->requested_us = request->requested_us ? request->requested_us : wall_clock_us();
	snprintf(run->requester, sizeof(run->requester), "%s",
		 request->requester ? request->requester : "an unknown user");
	for (size_t i = 0; i < count; i++)
		run->map_ids[i] = maps[i]->id;
	if (reservation_is_fence(&request->request) && run->all)
		prepare_ordered_fence(run);
	begin(run);
	return 0;
}
