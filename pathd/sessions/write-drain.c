/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Write drain: lifecycle and timeouts. See write-drain.h for the concept.
 *
 * The data plane holds the unacknowledged writes of a failed nexus until their LUN has completed a
 * barrier, either on the reinstated session or through another portal of the group.
 * reinstate-timeout runs only while the portal group does not respond and another path is usable.
 */
#include "write-drain.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "util/log.h"
#include "util/timer.h"

/*
 * reinstate-timeout is counted in timer ticks. If the host stalls for a long time, only one tick is
 * counted, and responses that arrived in the meantime are processed before the drain times out.
 */
#define TIMEOUT_TICKS 5
#define WARN_AFTER_MS 10000 /* our limit: a longer drain causes a warning */
#define DRAIN_MAX_MS 600000 /* upper limit of a drain, and of a data plane command */
/* our limit: how long a barrier pauses all I/O to its LUN, not only the unacknowledged writes */
#define BARRIER_PAUSE_MAX_MS 30000

static uint32_t timeout_ms(const struct manager *manager)
{
	return manager->setup.config->session.reinstate_timeout_ms;
}

/* The time limit that applies even if the target keeps responding. */
static uint32_t limit_ms(const struct manager *manager)
{
	const uint32_t held_ms = manager->setup.plane_ops->holds_unacked_ms;

	return held_ms > 0 ? MIN_OF(held_ms, (uint32_t)DRAIN_MAX_MS) : DRAIN_MAX_MS;
}

uint32_t write_drain_merge_groups(uint32_t a, uint32_t b)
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

static void release_writes(const struct write_drain *drain, const uint64_t *lun)
{
	const struct manager *manager = drain->manager;

	manager->setup.plane_ops->session_drained(manager->plane, drain->session_id, drain->nexus,
						  lun);
}

void write_drain_set_barrier(struct write_drain *drain, struct write_drain_lun *entry, bool out)
{
	const struct plane_ops *ops = drain->manager->setup.plane_ops;

	if (drain->nexus == 0 || entry->finished || out == (entry->barrier_ms != 0))
		return;
	entry->barrier_ms = out ? manager_now_ms(drain->manager) : 0;
	ops->session_barrier(drain->manager->plane, drain->session_id, entry->lun, out);
}

void write_drain_finish_lun(struct write_drain *drain, struct write_drain_lun *entry,
			    bool confirmed)
{
	const struct path *path = drain->session ? path_at(&drain->session->nexus, entry->lun)
						 : NULL;

	entry->finished = true;
	entry->barrier_ms = 0;
	if (drain->nexus != 0)
		release_writes(drain, &entry->lun);
	if (confirmed && path)
		adaptive_timeout_on_drained(drain->session, path->map);
	if (drain->crash_recovery || entry->blocks_map)
		map_touch(drain_map(drain, entry));
}

static void cancel_barriers(struct write_drain *drain)
{
	if (!drain->manager->closing)
		for (size_t i = 0; i < drain->count; i++)
			write_drain_set_barrier(drain, &drain->luns[i], false);
	write_drain_login_stop(drain);
	drain->reinstated = false;
	drain->slow = false;
	drain->logged_in = false;
	for (size_t i = 0; i < drain->count; i++)
		if (drain->luns[i].task)
			task_orphan(take(drain->luns[i].task));
}

static void free_drain(struct write_drain *drain)
{
	cancel_barriers(drain);
	if (drain->session)
		drain->session->drain = NULL;
	sd_event_source_disable_unref(drain->timer);
	list_remove(&drain->node);
	if (drain->crash_recovery)
		crash_recovery_on_drain_freed(
			drain); /* first, because an unlisted LUN keeps the record */
	write_drain_release_record(drain);
	free(drain->luns);
	free(drain);
}

void write_drains_free(struct manager *manager)
{
	while (!list_empty(&manager->write_drains))
		free_drain(list_first(&manager->write_drains, struct write_drain, node));
	unlisted_luns_free(manager);
}

bool write_drain_check_done(struct write_drain *drain)
{
	for (size_t i = 0; i < drain->count; i++)
		if (!drain->luns[i].finished)
			return true;
	if (!drain->luns_listed)
		return true;
	if (drain->nexus != 0)
		release_writes(drain, NULL);
	free_drain(drain);
	return false;
}

/* ---- timeouts ---- */

/*
 * Returns true if a barrier for @entry is running, or will start when its path has been probed. A
 * probe that has just finished counts, because write_drain_on_path_probed() runs at the end of the
 * event loop iteration. For the writes of a previous daemon any path at the LUN will do, even one
 * that is not listed yet.
 */
static bool barrier_is_pending(const struct write_drain *drain, const struct write_drain_lun *entry)
{
	struct nexus *nexus = &drain->session->nexus;
	const struct path *path = path_at(nexus, entry->lun);

	if (entry->task || !drain->reinstated)
		return entry->task;
	if (!path)
		return drain->nexus == 0 && nexus->scan.state != SCAN_LISTED;
	return (drain->nexus == 0 || path->id == entry->path_id) &&
	       (path->probe || !list_empty(&path->in_probe_queue) || !list_empty(&path->probed));
}

/*
 * Returns true if the drain can make progress, which restarts reinstate-timeout.
 * @entry: NULL while waiting for the list of LUNs
 */
static bool is_making_progress(const struct write_drain *drain, const struct write_drain_lun *entry)
{
	if (!drain->session || write_drain_group_changed(drain))
		return false;
	if (drain->session->nexus.number != 0)
		return entry ? barrier_is_pending(drain, entry) : drain->reinstated;
	/*
	 * The backoff before the first login of an outage and the wait for login throttling are
	 * pathd's own delays. The target has not been contacted yet, so they do not count as a
	 * missing response.
	 */
	return drain->slow || write_drain_login_connected(drain) ||
	       login_driver_is_connected(drain->session->link.driver) ||
	       (drain->session->retry.fault.code == 0 &&
		(drain->session->nexus.state == MANAGER_SESSION_WAITING ||
		 drain->session->admission.state == ADMISSION_WAITING));
}

static void emit(const struct write_drain *drain, enum event event, const char *text)
{
	const bool has_session = drain->session || !drain->crash_recovery;
	char name[16];

	snprintf(name, sizeof(name), "%u", drain->session_id);
	named_event(drain->manager, event, MANAGER_EVENT_WARNING,
		    has_session ? "session" : "target",
		    has_session ? name : drain->nexus_key.target_name, "%s", text);
}

static void warn_timed_out(const struct write_drain *drain, bool late)
{
	const struct manager *manager = drain->manager;
	char why[100];
	char text[320];

	if (late)
		snprintf(why, sizeof(why),
			 "the target responds, but did not confirm it within %u s",
			 limit_ms(manager) / 1000);
	else
		snprintf(why, sizeof(why),
			 "no confirmation from the portal group for %u ms (reinstate-timeout)",
			 timeout_ms(manager));
	snprintf(text, sizeof(text), "%s may not have finished: %s",
		 drain->crash_recovery ? "opening maps although writes of the previous daemon"
				       : "resuming writes although unacknowledged writes",
		 why);
	emit(drain, EVENT_WRITE_DRAIN_TIMEOUT, text);
}

static void warn_if_slow(struct write_drain *drain)
{
	char text[256];

	if (drain->reported || manager_now_ms(drain->manager) - drain->since_ms < WARN_AFTER_MS)
		return;
	drain->reported = true;
	snprintf(text, sizeof(text),
		 "delaying %s: the target responds but has not yet confirmed that %s have "
		 "finished; a forced logout of this session cancels the wait",
		 drain->crash_recovery ? "maps" : "writes",
		 drain->crash_recovery ? "writes of the previous daemon" : "unacknowledged writes");
	emit(drain, EVENT_STATE_CHANGE, text);
}

static void set_timer(const struct write_drain *drain)
{
	const uint32_t tick_ms = MAX_OF(timeout_ms(drain->manager) / TIMEOUT_TICKS, 1U);

	timer_set(drain->timer, manager_now_ms(drain->manager) + tick_ms);
}

/* The result of one timer tick, over all LUNs. */
struct tick {
	bool running; /* the timeout is not paused for at least one LUN */
	bool resumed; /* a path has become usable since the previous tick */
	bool late;    /* the portal group responds, but limit_ms() has expired */
};

/*
 * Counts one tick of the timeout. Returns true if the drain has timed out.
 * @entry: NULL for the list of LUNs, as in is_making_progress()
 */
static bool count(struct write_drain *drain, struct write_drain_lun *entry, struct tick *tick)
{
	struct manager *manager = drain->manager;
	unsigned int *idle_ticks = entry ? &entry->idle_ticks : &drain->idle_ticks;
	uint64_t *since_ms = entry ? &entry->since_ms : &drain->since_ms;
	bool *paused = entry ? &entry->paused : &drain->paused;
	const bool was_paused = *paused;

	*paused = drain_is_paused(drain, entry);
	tick->running |= !*paused;
	tick->resumed |= was_paused && !*paused;
	*idle_ticks = *paused || was_paused || is_making_progress(drain, entry) ? 0
										: *idle_ticks + 1;
	if (*idle_ticks >= TIMEOUT_TICKS)
		return true;
	/* The kernel's limit for holding I/O cannot be paused. */
	if (*paused && (manager->setup.plane_ops->holds_unacked_ms == 0 || drain->released))
		*since_ms = manager_now_ms(manager);
	if (manager_now_ms(manager) - *since_ms < limit_ms(manager))
		return false;
	tick->late = true;
	return true;
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct write_drain *drain = owner;
	struct session *session = drain->session;
	/* The session is waiting for the drain before it logs in or is removed. */
	const bool waits = session && (write_drain_login_running(drain) || !session->nexus.wanted);
	const struct write_drain_lun *unanswered = NULL;
	struct tick tick = { 0 };
	bool timed_out = false;

	drain_release(drain);
	for (size_t i = 0; i < drain->count; i++) {
		struct write_drain_lun *entry = &drain->luns[i];

		if (entry->barrier_ms != 0 &&
		    manager_now_ms(drain->manager) - entry->barrier_ms >= BARRIER_PAUSE_MAX_MS)
			write_drain_set_barrier(drain, entry, false);
		if (entry->finished)
			continue;
		if (count(drain, entry, &tick)) {
			timed_out = true;
			write_drain_finish_lun(drain, entry, false);
		} else if (entry->idle_ticks > 0) {
			unanswered = entry;
		}
	}
	if (!drain->luns_listed && count(drain, NULL, &tick))
		timed_out = drain->luns_listed = drain->lun_list_timed_out = true;
	if (timed_out)
		warn_timed_out(drain, tick.late);
	if (write_drain_check_done(drain)) {
		if (!tick.running)
			drain->since_ms = manager_now_ms(drain->manager);
		if (unanswered)
			drain_check_paths(drain, unanswered);
		warn_if_slow(drain);
		set_timer(drain);
		if (drain->crash_recovery && drain->luns_listed)
			crash_recovery_recheck_maps(drain);
		/*
		 * After reinstate-timeout, reconnect for the sake of the session's other LUNs,
		 * although the login aborts the barrier on the temporary connection, which is the
		 * same nexus.
		 */
		if (++drain->other_portal.barrier_ticks == TIMEOUT_TICKS &&
		    drain->other_portal.barrier && session->nexus.wanted &&
		    !session_kept_by_plane(session))
			session_connect(session, false);
		else if (tick.resumed && session)
			drain_reconnect(session);
	} else if (waits) {
		session_on_drain_attempt(session);
	}
	return 0;
}

/* ---- creation ---- */

struct write_drain_lun *write_drain_find_lun(const struct write_drain *drain, uint64_t lun)
{
	for (size_t i = 0; i < drain->count; i++)
		if (drain->luns[i].lun == lun)
			return &drain->luns[i];
	return NULL;
}

int write_drain_add_lun(struct write_drain *drain, uint64_t lun, uint32_t block_bytes,
			uint32_t path_id)
{
	struct write_drain_lun *entry = write_drain_find_lun(drain, lun);
	const bool waits = entry && !entry->finished;
	const uint64_t since_ms = waits ? entry->since_ms : manager_now_ms(drain->manager);

	if (!entry) {
		struct write_drain_lun *luns = reallocarray(drain->luns, drain->count + 1,
							    sizeof(*luns));

		if (!luns)
			return -ENOMEM;
		drain->luns = luns;
		entry = &luns[drain->count++];
	}
	*entry = (struct write_drain_lun){
		.lun = lun,
		.block_bytes = block_bytes,
		.path_id = path_id,
		.since_ms = since_ms,
	};
	return 0;
}

/* Adds a LUN that has unacknowledged writes, or resets its entry if it has new ones. */
static int add_unacked_lun(struct write_drain *drain, uint64_t lun)
{
	const struct manager *manager = drain->manager;
	const struct plane_host_ops *host = manager->setup.plane_ops->host;
	const struct path *path = path_at(&drain->session->nexus, lun);
	const int code = write_drain_add_lun(drain, lun,
					     path ? path->dsm.lun.geometry.block_bytes : 0,
					     path ? path->id : 0);
	struct write_drain_lun *entry = write_drain_find_lun(drain, lun);

	if (code < 0)
		return code;
	if (path && path->map)
		strcpy(entry->wwid, path->map->record->stored.wwid);
	else if (host)
		host->lun_map_wwid(manager->plane, drain->session_id, lun, entry->wwid);
	return 0;
}

/* A session that was already down when it was adopted has disks, but no paths yet. */
static int add_adopted_luns(struct write_drain *drain)
{
	cleanup(freep) uint64_t *luns = NULL;
	const ssize_t count = nexus_read_luns(&drain->session->nexus, &luns);
	int code = count < 0 ? -ENOMEM : 0;

	for (ssize_t i = 0; i < count && code == 0; i++)
		code = add_unacked_lun(drain, luns[i]);
	return code;
}

static int add_unacked_luns(struct write_drain *drain, const uint64_t *luns, size_t count)
{
	const struct path *path;
	int code = 0;

	for (size_t i = 0; i < count && i < PLANE_UNACKED_LUNS_MAX && code == 0; i++)
		code = add_unacked_lun(drain, luns[i]);
	if (count <= PLANE_UNACKED_LUNS_MAX)
		return code;
	if (code == 0 && session_kept_by_plane(drain->session) &&
	    list_empty(&drain->session->nexus.paths))
		return add_adopted_luns(drain);
	list_for_each(path, &drain->session->nexus.paths, node)
		if (code == 0 && path->map)
			code = add_unacked_lun(drain, path->lun);
	return code;
}

static struct write_drain *drain_new(struct manager *manager, uint32_t portal_group)
{
	struct write_drain *drain = calloc(1, sizeof(*drain));

	if (!drain || timer_new(manager->setup.event, on_timer, drain, &drain->timer, NULL) < 0) {
		free(drain);
		return NULL;
	}
	drain->manager = manager;
	drain->portal_group = portal_group;
	drain->since_ms = manager_now_ms(manager);
	list_append(&manager->write_drains, &drain->node);
	set_timer(drain);
	return drain;
}

int crash_recovery_add_drain(struct manager *manager, const struct store_open_nexus *nexus)
{
	struct write_drain *drain = drain_new(manager, nexus->portal_group);

	if (!drain)
		return -ENOMEM;
	drain->crash_recovery = true;
	drain->nexus_key = nexus->key;
	manager->recovery_drains++;
	return 0;
}

static struct write_drain *get_or_create_drain(struct session *session)
{
	struct write_drain *drain = session->drain ? session->drain
						   : drain_new(session->nexus.manager,
							       session_portal_group(session));

	if (!drain)
		return NULL;
	drain->session = session;
	drain->session_id = session->nexus.id;
	drain->luns_listed |= !drain->crash_recovery;
	session->drain = drain;
	return drain;
}

void write_drain_begin(struct session *session, uint32_t nexus)
{
	struct manager *manager = session->nexus.manager;
	const struct plane_ops *ops = manager->setup.plane_ops;
	uint64_t luns[PLANE_UNACKED_LUNS_MAX];
	const size_t count = ops->session_unacked_luns(manager->plane, session->nexus.id, luns,
						       PLANE_UNACKED_LUNS_MAX);

	if (session->drain)
		cancel_barriers(session->drain);
	if (count == 0)
		return;
	if (timeout_ms(manager) == 0 || !get_or_create_drain(session)) {
		ops->session_drained(manager->plane, session->nexus.id, nexus, NULL);
		return;
	}
	session->drain->nexus = nexus;
	if (add_unacked_luns(session->drain, luns, count) < 0)
		log_line(LOG_LEVEL_ERROR,
			 "session %u: cannot drain unacknowledged writes on all LUNs: out of "
			 "memory",
			 session->nexus.id);
}

/* ---- session events ---- */

bool write_drain_can_confirm(const struct session *session)
{
	const struct write_drain *drain = session->drain;

	return drain && drain->luns_listed && !write_drain_group_changed(drain);
}

void write_drain_on_hold_failed(const struct session *session, const struct fault *fault)
{
	char text[FAULT_TEXT_MAX + 80];

	if (!session->drain)
		return;
	snprintf(text, sizeof(text),
		 "resuming writes although unacknowledged writes may not have finished: %s",
		 fault->text);
	emit(session->drain, EVENT_WRITE_DRAIN_TIMEOUT, text);
}

void write_drain_detach_session(struct session *session)
{
	struct write_drain *drain = session->drain;

	if (!drain)
		return;
	cancel_barriers(drain);
	if (session_needs_crash_recovery(session))
		session_nexus_key(session, &drain->nexus_key);
	drain->session = NULL;
	session->drain = NULL;
}

/*
 * Only a login to the same portal group reinstates the nexus. After a login to another group, no
 * later login can confirm the writes of both.
 */
void write_drain_on_login(struct session *session)
{
	struct write_drain *drain = session->drain;

	if (!drain)
		return;
	cancel_barriers(drain);
	drain->portal_group = write_drain_merge_groups(drain->portal_group,
						       session_portal_group(session));
	drain->reinstated = !write_drain_group_changed(drain);
}

void write_drain_on_login_failure(struct session *session, bool slow)
{
	if (!session->drain)
		return;
	session->drain->slow = slow;
	session->drain->logged_in = false;
}

void write_drain_on_path_probed(struct path *path)
{
	struct session *session = nexus_session(path->nexus);
	struct write_drain *drain = session ? session->drain : NULL;
	struct write_drain_lun *entry;

	if (!drain || !drain->reinstated)
		return;
	/* In crash recovery, any LUN of the session may have been written to. */
	if (!drain->luns_listed && !write_drain_find_lun(drain, path->lun))
		write_drain_add_lun(drain, path->lun, path->dsm.lun.geometry.block_bytes, path->id);
	entry = write_drain_find_lun(drain, path->lun);
	if (entry && drain->nexus == 0)
		entry->path_id = path->id;
	if (entry && !entry->finished && !entry->task && entry->path_id == path->id)
		task_barrier(path, drain, entry);
}
