/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Chooses the next command for the caller's key. The paths are first made to agree with the record,
 * and only then does the caller's command run.
 */
#include "internal.h"

#define QUIESCE_MS 200 /* our choice: for the data plane to stop I/O, and for I/O in flight */

typedef bool (*path_test)(const struct dsm_caller *caller, const struct dsm_caller_path *path);

/* Returns a path that passes @test. Prefers one that can handle I/O, and then the holder. */
static struct dsm_caller_path *find(struct dsm_caller *caller, path_test test)
{
	struct dsm_caller_path *best = NULL;

	caller_for_each_path(path, caller)
		if (!path->retry_ms && test(caller, path) &&
		    (!best || path->active > best->active ||
		     (path->active == best->active && path->port == caller->record.holder)))
			best = path;
	return best;
}

static bool is_any(const struct dsm_caller *caller, const struct dsm_caller_path *path)
{
	return true;
}

static bool may_read(const struct dsm_caller *caller, const struct dsm_caller_path *path)
{
	return !path->read_retry_ms;
}

static bool is_changing(const struct dsm_caller *caller, const struct dsm_caller_path *path)
{
	return path->port == caller->record.changing;
}

static bool is_holder(const struct dsm_caller *caller, const struct dsm_caller_path *path)
{
	return path->port == caller->record.holder && caller_is_witness(caller, path);
}

static bool needs_probe(const struct dsm_caller *caller, const struct dsm_caller_path *path)
{
	return path->key == DSM_CALLER_KEY_UNKNOWN ||
	       (path->recheck && path->key == DSM_CALLER_KEY_PRESENT);
}

static bool needs_unregister(const struct dsm_caller *caller, const struct dsm_caller_path *path)
{
	return path->key == DSM_CALLER_KEY_DECLINED &&
	       caller_mark_of(caller, path->port) != DSM_CALLER_UNMARKED;
}

static bool is_approved(const struct dsm_caller *caller, const struct dsm_caller_path *path)
{
	return path->key == DSM_CALLER_KEY_APPROVED;
}

static bool lacks_key(const struct dsm_caller *caller, const struct dsm_caller_path *path)
{
	return !caller_is_witness(caller, path);
}

static bool is_undecided(const struct dsm_caller *caller, const struct dsm_caller_path *path)
{
	return lacks_key(caller, path) && path->key != DSM_CALLER_KEY_DECLINED;
}

static bool has_lost_key(const struct dsm_caller *caller, const struct dsm_caller_path *path)
{
	return path->key == DSM_CALLER_KEY_ABSENT &&
	       caller_mark_of(caller, path->port) == DSM_CALLER_ESTABLISHED;
}

/* Returns whether there is a @path for the step. */
static bool plan(struct dsm_caller *caller, enum dsm_caller_step step,
		 const struct dsm_caller_path *path, struct dsm_caller_request request)
{
	if (!path)
		return false;
	caller->next.step = step;
	caller->next.request = request;
	caller->next.path = *path;
	caller->next.sent = caller->next.alone = false;
	caller->next.attentions = 0;
	caller->next.send_ms = 0;
	caller->next.holder = caller->record.holder;
	caller->next.type = caller->record.type;
	return true;
}

static struct dsm_caller_request in(enum scsi_pr_in action)
{
	return (struct dsm_caller_request){ .action = action, .allocation_bytes = SCSI_PR_IN_MAX };
}

/* Succeeds only on a nexus that already has @key, so it can never restore a preempted key. */
static struct dsm_caller_request test_key(uint64_t key, uint8_t flags)
{
	return (struct dsm_caller_request){ DSM_CALLER_OUT, SCSI_PR_REGISTER, .flags = flags,
					    .key = key, .service_key = key };
}

static struct dsm_caller_request force_key(uint64_t key, uint8_t flags)
{
	return (struct dsm_caller_request){ DSM_CALLER_OUT, SCSI_PR_REGISTER_AND_IGNORE,
					    .flags = flags, .service_key = key };
}

/*
 * A path is registered between two checks that an older registration of the key still exists. A
 * preempt removes all of them together, so the second check detects one that came in between.
 */
static bool plan_registration(struct dsm_caller *caller)
{
	const struct dsm_caller_record *record = &caller->record;
	const struct dsm_caller_request test = test_key(record->key, record->flags);
	const struct dsm_caller_path *witness = find(caller, caller_is_witness);

	if (plan(caller, DSM_CALLER_STEP_PROBE, find(caller, needs_probe), test) ||
	    plan(caller, DSM_CALLER_STEP_REGISTER, find(caller, is_approved),
		 force_key(record->key, record->flags)))
		return true;
	if (witness) {
		caller_abandon_change(caller);
		return find(caller, lacks_key) &&
		       plan(caller, DSM_CALLER_STEP_WITNESS, witness, test);
	}
	if (!find(caller, has_lost_key))
		return plan(caller, DSM_CALLER_STEP_READ_KEYS, find(caller, is_undecided),
			    in(SCSI_PR_READ_KEYS));
	/* The LUN may still list the key: after a live migration, another host has it. */
	caller_drop_key(caller);
	caller->todo |= DSM_CALLER_DO_LOST;
	return false;
}

static bool plan_unregistration(struct dsm_caller *caller)
{
	caller_for_each_path(path, caller)
		if (caller->record.key == 0 && !is_changing(caller, path))
			path->key = DSM_CALLER_KEY_DECLINED;
	return plan(caller, DSM_CALLER_STEP_UNREGISTER, find(caller, needs_unregister),
		    force_key(0, caller->record.flags));
}

/* Plans a PERSISTENT RESERVE OUT, and records what it may do in case its response is lost. */
static bool plan_change(struct dsm_caller *caller, enum dsm_caller_step step,
			const struct dsm_caller_path *path, struct dsm_caller_request request)
{
	struct dsm_caller_record *record = &caller->record;
	const bool preempts = dsm_caller_is_preempt(&request);
	const bool own_paths = preempts &&
			       (request.service_key == request.key || request.service_key == 0);
	const bool held = request.key != 0 && caller->lun.reservation.key == request.key;

	if (!plan(caller, step, path, request))
		return false;
	if (caller_is_register(&request)) {
		caller_abandon_change(caller);
		record->changing = path->port;
		record->next_key = request.service_key;
		record->next_flags = request.flags;
	} else if (own_paths || (!held && (preempts || request.action == SCSI_PR_RESERVE))) {
		record->holder = DSM_CALLER_SOME_PORT;
		record->type = request.type & 0x0f;
		caller->next.alone = own_paths || caller_is_exclusive(record->type);
	}
	if (own_paths)
		caller_demote_others(caller, path->port);
	if (caller->next.alone && caller->path_count > 1)
		caller->next.send_ms = caller->now_ms + QUIESCE_MS;
	return true;
}

void caller_undo_step(struct dsm_caller *caller)
{
	if (caller->next.step == DSM_CALLER_STEP_REQUEST &&
	    caller_is_register(&caller->next.request))
		caller->record.changing = 0;
	caller->record.holder = caller->next.holder;
	caller->record.type = caller->next.type;
}

/* Returns whether the waiting request has a different effect on the holder than on other paths. */
static bool request_needs_holder(const struct dsm_caller *caller)
{
	const struct dsm_caller_request *request = &caller->call.request;

	if (caller->call.state != DSM_CALLER_WAITING || request->kind != DSM_CALLER_OUT)
		return false;
	if (caller_is_register(request))
		return request->service_key != caller->record.key;
	return request->action == SCSI_PR_RESERVE || request->action == SCSI_PR_RELEASE;
}

/* Only the holder can use REGISTER AND MOVE, so another path preempts this host's own key. */
static bool plan_holder(struct dsm_caller *caller)
{
	const struct dsm_caller_record *record = &caller->record;
	const struct dsm_caller_path *witness = find(caller, caller_is_witness);
	const struct dsm_caller_path *holder = find(caller, is_holder);
	const bool exclusive = caller_is_exclusive(record->type);

	if (!witness)
		return false;
	if (!caller->lun.current)
		return plan(caller, DSM_CALLER_STEP_READ_RESERVATION, witness,
			    in(SCSI_PR_READ_RESERVATION));
	if (!record->holder || caller->lun.reservation.key != record->key)
		return false;
	if (holder ? !exclusive || holder->active || !witness->active
		   : !exclusive && !request_needs_holder(caller))
		return false;
	return plan_change(caller, DSM_CALLER_STEP_MOVE, witness,
			   (struct dsm_caller_request){ DSM_CALLER_OUT, SCSI_PR_PREEMPT,
							record->type, .key = record->key,
							.service_key = record->key });
}

static void plan_request(struct dsm_caller *caller)
{
	const struct dsm_caller_path *path = NULL;

	if (caller->call.request.kind == DSM_CALLER_IN) {
		plan(caller, DSM_CALLER_STEP_REQUEST, find(caller, may_read), caller->call.request);
		return;
	}
	if (request_needs_holder(caller))
		path = find(caller, is_holder);
	if (!path)
		path = find(caller, caller_is_witness);
	if (!path)
		path = find(caller, is_any);
	plan_change(caller, DSM_CALLER_STEP_REQUEST, path, caller->call.request);
}

static void adopt_keys(struct dsm_caller *caller)
{
	const struct dsm_caller_request *request = &caller->call.request;
	struct dsm_caller_record *record = &caller->record;

	if (record->configured != caller->config.key && caller->config.key != 0 &&
	    record->key == 0 && !record->changing)
		caller_set_key(caller, 0, caller->config.key, caller->config.flags);
	record->configured = caller->config.key;
	if (caller->call.state != DSM_CALLER_WAITING || request->kind != DSM_CALLER_ADOPT)
		return;
	caller_abandon_change(caller);
	caller_set_key(caller, 0, request->service_key,
		       request->service_key ? request->flags : record->flags);
	caller->call.state = DSM_CALLER_EXECUTED;
	caller->result = 0;
}

/* The test of a path is a REGISTER, and so sets the new APTPL bit on the LUN. */
static void override_flags(struct dsm_caller *caller)
{
	struct dsm_caller_record *record = &caller->record;

	if (!caller->config.overrides_flags || record->key == 0 ||
	    record->flags == caller->config.flags)
		return;
	record->flags = caller->config.flags;
	caller_for_each_path(path, caller)
		path->recheck = true;
}

/* Each REGISTER sets the APTPL bit of the whole LUN, and another host may have changed that bit. */
static void read_aptpl_first(struct dsm_caller *caller)
{
	const struct dsm_caller_path *path = caller_path_of(caller, caller->next.path.port);

	if (caller->config.keeps_aptpl && caller_is_register(&caller->next.request) &&
	    caller->lun.aptpl_port != path->port && caller->lun.aptpl_port != DSM_CALLER_SOME_PORT)
		plan(caller, DSM_CALLER_STEP_READ_APTPL, path, in(SCSI_PR_REPORT_CAPABILITIES));
}

void caller_choose_step(struct dsm_caller *caller)
{
	const struct dsm_caller_record *record = &caller->record;

	adopt_keys(caller);
	override_flags(caller);
	if (plan(caller, DSM_CALLER_STEP_RESOLVE, find(caller, is_changing),
		 test_key(record->next_key, record->next_flags)) ||
	    (record->key != 0 && plan_registration(caller)) || plan_unregistration(caller)) {
		read_aptpl_first(caller);
		return;
	}
	caller->lun.aptpl_port = 0;
	if (!plan_holder(caller) && caller->call.state == DSM_CALLER_WAITING)
		plan_request(caller);
}
