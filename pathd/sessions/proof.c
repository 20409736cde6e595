/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Write drain: lifecycle and timeouts. See proof.h for the concept.
 *
 * The data plane holds the unacknowledged writes of a failed nexus until their LUN has completed a
 * barrier, either on the reinstated session or through another portal of the group.
 * reinstate-timeout runs only while the portal group does not respond and another path is usable.
 */
#include "proof.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "pathd/log.h"
#include "manager/timer.h"

/*
 * reinstate-timeout is counted in timer ticks. If the host stalls for a long time, only one tick is
 * counted, and responses that arrived in the meantime are processed before the drain times out.
 */
#define PARTS 5
#define LONG_MS 10000 /* our limit: a longer drain causes a warning */
#define PROOF_MAX_MS 600000 /* upper limit of a drain, and of a data plane command */
/* our limit: how long a barrier pauses all I/O to its LUN, not only the unacknowledged writes */
#define QUIET_MS 30000

static uint32_t timeout_ms(const struct manager *manager)
{
	return manager->setup.config->session.reinstate_timeout_ms;
}

/* The time limit that applies even if the target keeps responding. */
static uint32_t limit_ms(const struct manager *manager)
{
	const uint32_t held_ms = manager->setup.plane_ops->holds_lost_ms;

	return held_ms > 0 ? MIN_OF(held_ms, (uint32_t)PROOF_MAX_MS) : PROOF_MAX_MS;
}

uint32_t proof_join_groups(uint32_t a, uint32_t b)
{
	if (a == STORE_GROUP_UNKNOWN)
		return b;
	return b == a || b == STORE_GROUP_UNKNOWN ? a : STORE_GROUP_SEVERAL;
}

uint32_t session_portal_group(const struct session *session)
{
	const struct iscsi_address *address = &session->identity.address;

	return address->has_tag ? address->tag : STORE_GROUP_UNKNOWN;
}

/* ---- completion ---- */

static void tell_plane(const struct proof *proof, const uint64_t *lun)
{
	const struct manager *manager = proof->manager;

	manager->setup.plane_ops->session_proven(manager->plane, proof->session_id, proof->nexus,
						 lun);
}

void proof_unit_barrier(struct proof *proof, struct proof_unit *unit, bool out)
{
	const struct plane_ops *ops = proof->manager->setup.plane_ops;

	if (!ops->session_barrier || proof->nexus == 0 || unit->over ||
	    out == (unit->barrier_ms != 0))
		return;
	unit->barrier_ms = out ? manager_now_ms(proof->manager) : 0;
	ops->session_barrier(proof->manager->plane, proof->session_id, unit->lun, out);
}

void proof_unit_over(struct proof *proof, struct proof_unit *unit, bool proven)
{
	const struct path *path = proof->session ? path_at(&proof->session->nexus, unit->lun) : NULL;

	unit->over = true;
	unit->barrier_ms = 0;
	if (proof->nexus != 0)
		tell_plane(proof, &unit->lun);
	if (proven && path)
		silence_on_proof(proof->session, path->map);
	if (proof->recalled || unit->blocks_map)
		map_touch(drain_map(proof, unit));
}

static void stop_asking(struct proof *proof)
{
	if (!proof->manager->closing)
		for (size_t i = 0; i < proof->count; i++)
			proof_unit_barrier(proof, &proof->units[i], false);
	proof_elsewhere_stop(proof);
	proof->reinstated = false;
	proof->slow = false;
	proof->logged_in = false;
	for (size_t i = 0; i < proof->count; i++)
		if (proof->units[i].task)
			task_orphan(take(proof->units[i].task));
}

static void free_proof(struct proof *proof)
{
	stop_asking(proof);
	if (proof->session)
		proof->session->proof = NULL;
	sd_event_source_disable_unref(proof->timer);
	list_remove(&proof->node);
	if (proof->recalled)
		proof_end_recalled(proof); /* first, because an unlisted LUN keeps the record */
	proof_close_row(proof);
	free(proof->units);
	free(proof);
}

void proofs_free(struct manager *manager)
{
	while (!list_empty(&manager->proofs))
		free_proof(list_first(&manager->proofs, struct proof, node));
	unasked_end(manager);
}

bool proof_check(struct proof *proof)
{
	for (size_t i = 0; i < proof->count; i++)
		if (!proof->units[i].over)
			return true;
	if (!proof->complete)
		return true;
	if (proof->nexus != 0)
		tell_plane(proof, NULL);
	free_proof(proof);
	return false;
}

/* ---- timeouts ---- */

/*
 * Returns true if a barrier for @unit is running, or will start when its path has been probed. A
 * probe that has just finished counts, because write_drain_on_path_probed() runs at the end of the
 * event loop iteration. For the writes of a previous daemon any path at the LUN will do, even one
 * that is not listed yet.
 */
static bool asks_at_path(const struct proof *proof, const struct proof_unit *unit)
{
	struct nexus *nexus = &proof->session->nexus;
	const struct path *path = path_at(nexus, unit->lun);

	if (unit->task || !proof->reinstated)
		return unit->task;
	if (!path)
		return proof->nexus == 0 && !nexus->listed;
	return (proof->nexus == 0 || path->id == unit->path_id) &&
	       (path->probe || !list_empty(&path->in_line) || !list_empty(&path->probed));
}

/*
 * Returns true if the drain can make progress, which restarts reinstate-timeout.
 * @unit: NULL while waiting for the list of LUNs
 */
static bool somebody_answers(const struct proof *proof, const struct proof_unit *unit)
{
	if (!proof->session || proof_has_moved(proof))
		return false;
	if (proof->session->nexus.number != 0)
		return unit ? asks_at_path(proof, unit) : proof->reinstated;
	/*
	 * The backoff before the first login of an outage and the wait for login throttling are
	 * pathd's own delays. The target has not been contacted yet, so they do not count as a
	 * missing response.
	 */
	return proof->slow || proof_elsewhere_answers(proof) ||
	       login_driver_is_heard(proof->session->link.driver) ||
	       (proof->session->retry.fault.code == 0 &&
		(proof->session->nexus.state == MANAGER_SESSION_WAITING ||
		 proof->session->admission.state == ADMISSION_WAITING));
}

static void emit(const struct proof *proof, enum event event, const char *text)
{
	const bool has_session = proof->session || !proof->recalled;
	char name[16];

	snprintf(name, sizeof(name), "%u", proof->session_id);
	events_tell(proof->manager->events, event,
		    &(struct event_subject){
			    .level = MANAGER_EVENT_WARNING,
			    .noun = has_session ? "session" : "target",
			    .object = has_session ? name : proof->row.target_name,
		    },
		    "%s", text);
}

static void tell_given_up(const struct proof *proof, bool late)
{
	const struct manager *manager = proof->manager;
	char why[100];
	char text[320];

	if (late)
		snprintf(why, sizeof(why), "the target responds, but did not confirm it within %u s",
			 limit_ms(manager) / 1000);
	else
		snprintf(why, sizeof(why),
			 "no confirmation from the portal group for %u ms (reinstate-timeout)",
			 timeout_ms(manager));
	snprintf(text, sizeof(text), "%s may not have finished: %s",
		 proof->recalled ? "opening maps although writes of the previous daemon" :
				   "resuming writes although unacknowledged writes",
		 why);
	emit(proof, EVENT_WRITE_DRAIN_TIMEOUT, text);
}

static void tell_long(struct proof *proof)
{
	char text[256];

	if (proof->told || manager_now_ms(proof->manager) - proof->since_ms < LONG_MS)
		return;
	proof->told = true;
	snprintf(text, sizeof(text),
		 "%s wait, as the target answers but has not said yet that %s are over; a forced logout of "
		 "this session ends that",
		 proof->recalled ? "maps" : "lost writes",
		 proof->recalled ? "writes of before the daemon's start" : "their old copies");
	emit(proof, EVENT_OF_STATE, text);
}

static void set_timer(const struct proof *proof)
{
	const uint32_t part_ms = MAX_OF(timeout_ms(proof->manager) / PARTS, 1U);

	timer_set(proof->timer, manager_now_ms(proof->manager) + part_ms);
}

/* The result of one timer tick, over all LUNs. */
struct tick {
	bool running; /* the timeout is not paused for at least one LUN */
	bool resumed; /* a path has become usable since the previous tick */
	bool late;    /* the portal group responds, but limit_ms() has expired */
};

/*
 * Counts one tick of the timeout. Returns true if the drain has timed out.
 * @unit: NULL for the list of LUNs, as in is_making_progress()
 */
static bool count(struct proof *proof, struct proof_unit *unit, struct tick *tick)
{
	struct manager *manager = proof->manager;
	unsigned int *silent = unit ? &unit->silent : &proof->silent;
	uint64_t *since_ms = unit ? &unit->since_ms : &proof->since_ms;
	bool *paused = unit ? &unit->paused : &proof->paused;
	const bool was_paused = *paused;

	*paused = drain_is_paused(proof, unit);
	tick->running |= !*paused;
	tick->resumed |= was_paused && !*paused;
	*silent = *paused || was_paused || somebody_answers(proof, unit) ? 0 : *silent + 1;
	if (*silent >= PARTS)
		return true;
	/* The kernel's limit for holding I/O cannot be paused. */
	if (*paused && (manager->setup.plane_ops->holds_lost_ms == 0 || proof->released))
		*since_ms = manager_now_ms(manager);
	if (manager_now_ms(manager) - *since_ms < limit_ms(manager))
		return false;
	tick->late = true;
	return true;
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct proof *proof = owner;
	struct session *session = proof->session;
	/* The session is waiting for the drain before it logs in or is removed. */
	const bool waits = session && (proof_elsewhere_runs(proof) || !session->nexus.wanted);
	const struct proof_unit *unanswered = NULL;
	struct tick tick = { 0 };
	bool given_up = false;

	drain_release(proof);
	for (size_t i = 0; i < proof->count; i++) {
		struct proof_unit *unit = &proof->units[i];

		if (unit->barrier_ms != 0 &&
		    manager_now_ms(proof->manager) - unit->barrier_ms >= QUIET_MS)
			proof_unit_barrier(proof, unit, false);
		if (unit->over)
			continue;
		if (count(proof, unit, &tick)) {
			given_up = true;
			proof_unit_over(proof, unit, false);
		} else if (unit->silent > 0) {
			unanswered = unit;
		}
	}
	if (!proof->complete && count(proof, NULL, &tick))
		given_up = proof->complete = proof->never_listed = true;
	if (given_up)
		tell_given_up(proof, tick.late);
	if (proof_check(proof)) {
		if (!tick.running)
			proof->since_ms = manager_now_ms(proof->manager);
		if (unanswered)
			drain_check_paths(proof, unanswered);
		tell_long(proof);
		set_timer(proof);
		if (proof->recalled && proof->complete)
			proof_let_maps_open(proof);
		/*
		 * After reinstate-timeout, reconnect for the sake of the session's other LUNs,
		 * although the login aborts the barrier on the temporary connection, which is the
		 * same nexus.
		 */
		if (++proof->elsewhere.parts == PARTS && proof->elsewhere.barrier &&
		    session->nexus.wanted && !session_kept_by_plane(session))
			session_connect(session, false);
		else if (tick.resumed && session)
			drain_reconnect(session);
	} else if (waits) {
		session_on_proof(session);
	}
	return 0;
}

/* ---- creation ---- */

struct proof_unit *proof_unit_at(const struct proof *proof, uint64_t lun)
{
	for (size_t i = 0; i < proof->count; i++)
		if (proof->units[i].lun == lun)
			return &proof->units[i];
	return NULL;
}

int proof_add_unit(struct proof *proof, uint64_t lun, uint32_t block_bytes, uint32_t path_id)
{
	struct proof_unit *unit = proof_unit_at(proof, lun);
	const bool waits = unit && !unit->over;
	const uint64_t since_ms = waits ? unit->since_ms : manager_now_ms(proof->manager);

	if (!unit) {
		struct proof_unit *units = reallocarray(proof->units, proof->count + 1,
							sizeof(*units));

		if (!units)
			return -ENOMEM;
		proof->units = units;
		unit = &units[proof->count++];
	}
	*unit = (struct proof_unit){
		.lun = lun,
		.block_bytes = block_bytes,
		.path_id = path_id,
		.since_ms = since_ms,
	};
	return 0;
}

/* Adds a LUN that has unacknowledged writes, or resets its entry if it has new ones. */
static int add_lost(struct proof *proof, uint64_t lun)
{
	const struct manager *manager = proof->manager;
	const struct plane_ops *ops = manager->setup.plane_ops;
	const struct path *path = path_at(&proof->session->nexus, lun);
	const int code = proof_add_unit(proof, lun, path ? path->dsm.unit.geometry.block_bytes : 0,
					path ? path->id : 0);
	struct proof_unit *unit = proof_unit_at(proof, lun);

	if (code < 0)
		return code;
	if (path && path->map)
		strcpy(unit->wwid, path->map->record->stored.wwid);
	else if (ops->unit_map)
		ops->unit_map(manager->plane, proof->session_id, lun, unit->wwid);
	return 0;
}

/* A session that was already down when it was adopted has disks, but no paths yet. */
static int add_adopted_luns(struct proof *proof)
{
	const struct manager *manager = proof->manager;
	const struct plane_ops *ops = manager->setup.plane_ops;
	const size_t max = ops->nexus_luns(manager->plane, proof->session_id, NULL, 0);
	cleanup(freep) uint64_t *luns = calloc(max + 1, sizeof(*luns));
	const size_t count = luns ? ops->nexus_luns(manager->plane, proof->session_id, luns, max) : 0;
	int code = luns ? 0 : -ENOMEM;

	for (size_t i = 0; i < MIN_OF(count, max) && code == 0; i++)
		code = add_lost(proof, luns[i]);
	return code;
}

static int add_units(struct proof *proof, const uint64_t *luns, size_t count)
{
	const struct path *path;
	int code = 0;

	for (size_t i = 0; i < count && i < PLANE_LOST_MAX && code == 0; i++)
		code = add_lost(proof, luns[i]);
	if (count <= PLANE_LOST_MAX)
		return code;
	if (code == 0 && session_kept_by_plane(proof->session) &&
	    list_empty(&proof->session->nexus.paths))
		return add_adopted_luns(proof);
	list_for_each(path, &proof->session->nexus.paths, node)
		if (code == 0 && path->map)
			code = add_lost(proof, path->lun);
	return code;
}

static struct proof *proof_new(struct manager *manager, uint32_t portal_group)
{
	struct proof *proof = calloc(1, sizeof(*proof));

	if (!proof || timer_new(manager->setup.event, on_timer, proof, &proof->timer, NULL) < 0) {
		free(proof);
		return NULL;
	}
	proof->manager = manager;
	proof->portal_group = portal_group;
	proof->since_ms = manager_now_ms(manager);
	list_append(&manager->proofs, &proof->node);
	set_timer(proof);
	return proof;
}

int proof_recall(struct manager *manager, const struct store_open_nexus *nexus)
{
	struct proof *proof = proof_new(manager, nexus->portal_group);

	if (!proof)
		return -ENOMEM;
	proof->recalled = true;
	proof->row = nexus->key;
	manager->proofs_recalled++;
	return 0;
}

static struct proof *proof_of(struct session *session)
{
	struct proof *proof = session->proof ? session->proof :
					       proof_new(session->nexus.manager, session_portal_group(session));

	if (!proof)
		return NULL;
	proof->session = session;
	proof->session_id = session->nexus.id;
	proof->complete |= !proof->recalled;
	session->proof = proof;
	return proof;
}

void proof_begin(struct session *session, uint32_t nexus)
{
	struct manager *manager = session->nexus.manager;
	const struct plane_ops *ops = manager->setup.plane_ops;
	uint64_t luns[PLANE_LOST_MAX];
	const size_t count = ops->session_lost ? ops->session_lost(manager->plane, session->nexus.id,
								   luns, PLANE_LOST_MAX)
					       : 0;

	if (session->proof)
		stop_asking(session->proof);
	if (count == 0)
		return;
	if (timeout_ms(manager) == 0 || !proof_of(session)) {
		ops->session_proven(manager->plane, session->nexus.id, nexus, NULL);
		return;
	}
	session->proof->nexus = nexus;
	if (add_units(session->proof, luns, count) < 0)
		log_line(LOG_LEVEL_ERROR, "session %u: no memory to ask all units about lost writes",
			 session->nexus.id);
}

/* ---- session events ---- */

bool proof_can_ask(const struct session *session)
{
	const struct proof *proof = session->proof;

	return proof && proof->complete && !proof_has_moved(proof);
}

void proof_on_unheld(const struct session *session, const struct fault *fault)
{
	char text[FAULT_TEXT_MAX + 80];

	if (!session->proof)
		return;
	snprintf(text, sizeof(text),
		 "resuming writes although unacknowledged writes may not have finished: %s", fault->text);
	emit(session->proof, EVENT_WRITE_DRAIN_TIMEOUT, text);
}

void proof_leave(struct session *session)
{
	struct proof *proof = session->proof;

	if (!proof)
		return;
	stop_asking(proof);
	if (session_leaves_writes(session))
		session_name_nexus(session, &proof->row);
	proof->session = NULL;
	session->proof = NULL;
}

/*
 * Only a login to the same portal group reinstates the nexus. After a login to another group, no
 * later login can confirm the writes of both.
 */
void proof_on_login(struct session *session)
{
	struct proof *proof = session->proof;

	if (!proof)
		return;
	stop_asking(proof);
	proof->portal_group = proof_join_groups(proof->portal_group, session_portal_group(session));
	proof->reinstated = !proof_has_moved(proof);
}

void proof_on_login_failure(struct session *session, bool slow)
{
	if (!session->proof)
		return;
	session->proof->slow = slow;
	session->proof->logged_in = false;
}

void proof_on_path(struct path *path)
{
	struct session *session = nexus_session(path->nexus);
	struct proof *proof = session ? session->proof : NULL;
	struct proof_unit *unit;

	if (!proof || !proof->reinstated)
		return;
	/* In crash recovery, any LUN of the session may have been written to. */
	if (!proof->complete && !proof_unit_at(proof, path->lun))
		proof_add_unit(proof, path->lun, path->dsm.unit.geometry.block_bytes, path->id);
	unit = proof_unit_at(proof, path->lun);
	if (unit && proof->nexus == 0)
		unit->path_id = path->id;
	if (unit && !unit->over && !unit->task && unit->path_id == path->id)
		task_barrier(path, proof, unit);
}
