/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Write drain: lifecycle, and the events and actions of its state machine. See write-drain.h for the concept.
 *
 * The data plane holds the unacknowledged writes of a failed nexus until their LUN has completed a
 * barrier, either on the reinstated session or through another portal of the group.
 */
#include "write-drain.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "connect/barrier.h"
#include "pathd/cause.h"
#include "core/debug-log.h"
#include "maps/health/health.h"
#include "maps/paths/paths.h"
#include "maps/records/records.h"
#include "util/log.h"
#include "util/memory.h"
#include "util/shortage.h"
#include "util/timer.h"

#define DRAIN_LOGIN_MS 25000U /* our limit: below the 30 s disk timeout of a virtual machine */
#define DRAIN_TOTAL_MS 240000 /* our limit: it applies even if the target responds */
#define WARN_AFTER_MS 10000   /* our limit: a longer drain causes a warning */
#define UNUSED_MS 180000      /* the kernel completes a command within six attempts of 30 s */

_Static_assert(STORE_GROUP_UNKNOWN == DSM_DRAIN_GROUP_UNKNOWN &&
		       STORE_GROUP_SEVERAL == DSM_DRAIN_GROUP_SEVERAL,
	       "open-nexus records store dsm_drain.portal_group");

/*
 * An unconfirmed write is resent no earlier than under iscsid and multipathd. They wait for the
 * recovery timeout, and on a silent connection first for a NOP-Out to time out. If the portal
 * accepts their login, they resend it immediately, so a long recovery timeout then does not apply.
 */
static struct dsm_drain_limits limits_of(const struct write_drain *drain)
{
	const struct config_session *config = &drain->manager->setup.config->session;
	const uint32_t delay_ms = drain->resend_delay_s * 1000;
	const bool portal_is_back = drain->logged_in || write_drain_is_reinstated(drain);
	struct dsm_drain_limits limits = {
		.reinstate_ms = MAX_OF(config->reinstate_timeout_ms, delay_ms),
		.login_ms = config->drain_login_timeout_ms,
		.total_ms = DRAIN_TOTAL_MS,
		.hold_ms = drain->released ? 0 : drain->manager->setup.plane_ops->holds_unacked_ms,
	};

	limits.unreachable_ms = drain->timers.nop_timeout_ms + limits.reinstate_ms;
	limits.minimum_ms = portal_is_back ? config->reinstate_timeout_ms : limits.reinstate_ms;
	if (!drain->portal_reachable)
		limits.silent_minimum_ms = drain->timers.nop_timeout_ms + limits.minimum_ms;
	if (limits.login_ms == CONFIG_DRAIN_LOGIN_AUTO)
		limits.login_ms = MAX_OF(DRAIN_LOGIN_MS, limits.unreachable_ms);
	if (limits.hold_ms > 0 && delay_ms > 0)
		limits.hold_ms = MAX_OF(limits.hold_ms, drain->timers.nop_timeout_ms + delay_ms);
	return limits;
}

/* After a restart of pathd, a map can appear later than the drain of its LUN. */
static void update_limits(struct write_drain *drain)
{
	if (drain->session)
		drain->timers = session_timers(drain->session);
	for (size_t i = 0; i < drain->count; i++) {
		const struct map *map = drain_map(drain, &drain->luns[i]);
		const uint32_t delay_s =
			map ? plane_resend_delay_s(&map->config->plane, &drain->timers) : 0;

		drain->resend_delay_s = MAX_OF(drain->resend_delay_s, delay_s);
	}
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

static enum dsm_drain_rule rule_of(const struct write_drain *drain,
				   const struct write_drain_lun *entry)
{
	const struct path *path = drain->session ? path_at(&drain->session->nexus, entry->lun)
						 : NULL;
	const struct map *map;

	if (path && path->dsm.has_lun)
		return path_drain_rule(path);
	map = drain_map(drain, entry);
	return map ? map_drain_rule(map) : DSM_DRAIN_RULE_MINIMUM_WAIT;
}

/* Passes @event to the state machine and performs the actions that concern only this LUN. */
static unsigned int lun_event(struct write_drain *drain, struct write_drain_lun *entry,
			      const struct dsm_drain_lun_event *event)
{
	const struct manager *manager = drain->manager;
	const struct dsm_drain_limits limits = limits_of(drain);
	const struct dsm_drain_lun before = entry->machine;
	const unsigned int actions = dsm_drain_lun_handle(&entry->machine, &drain->machine, &limits,
							  event);

	debug_drain_lun_event(drain->session_id, entry->lun, event->kind, &before, &entry->machine,
			      actions);
	if (drain->nexus != 0 && (actions & (DSM_DRAIN_DO_PAUSE_IO | DSM_DRAIN_DO_RESUME_IO)))
		manager->setup.plane_ops->session_barrier(manager->plane, drain->session_id,
							  entry->lun,
							  actions & DSM_DRAIN_DO_PAUSE_IO);
	if (entry->machine.state == DSM_DRAIN_MINIMUM_WAIT)
		timer_set_earlier(drain->timer, dsm_drain_lun_wake_ms(&entry->machine, &limits));
	if (!(actions & DSM_DRAIN_DO_RELEASE))
		return actions;
	if (drain->nexus != 0)
		release_writes(drain, &entry->lun);
	if (drain->crash_recovery || entry->blocks_map)
		map_touch(drain_map(drain, entry));
	return actions;
}

void write_drain_barrier_event(struct write_drain *drain, struct write_drain_lun *entry,
			       enum dsm_drain_lun_event_kind kind)
{
	struct dsm_drain_lun_event event = { .kind = kind,
					     .now_ms = manager_now_ms(drain->manager) };

	if (kind == DSM_DRAIN_BARRIER_DONE) {
		event.rule = rule_of(drain, entry);
		event.has_other_path = drain_has_other_path(drain, entry);
	}
	lun_event(drain, entry, &event);
}

void write_drain_event(struct write_drain *drain, const struct dsm_drain_event *event)
{
	const struct dsm_drain_limits limits = limits_of(drain);

	dsm_drain_handle(&drain->machine, &limits, event);
	debug_drain_event(drain->session_id, event, &drain->machine);
}

void write_drain_login_failed(struct write_drain *drain, const struct login_result *result,
			      uint64_t began_ms)
{
	const bool unanswered = result->fault && result->fault->cause == CAUSE_TARGET_UNRESPONSIVE;
	const struct dsm_drain_event event = {
		.kind = unanswered ? DSM_DRAIN_LOGIN_UNANSWERED : DSM_DRAIN_LOGIN_REFUSED,
		.duration_ms = result->connected
				       ? (uint32_t)(manager_now_ms(drain->manager) - began_ms)
				       : 0,
	};

	write_drain_event(drain, &event);
}

static void cancel_barriers(struct write_drain *drain)
{
	if (!drain->manager->life.closing)
		for (size_t i = 0; i < drain->count; i++)
			write_drain_barrier_event(drain, &drain->luns[i],
						  DSM_DRAIN_BARRIER_STOPPED);
	write_drain_login_stop(drain);
	write_drain_event(drain, &(struct dsm_drain_event){ .kind = DSM_DRAIN_DISCONNECTED });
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
	while (!list_empty(&manager->sessions->write_drains))
		free_drain(list_first(&manager->sessions->write_drains, struct write_drain, node));
	unlisted_luns_free(manager);
}

bool write_drain_needs_barrier(const struct write_drain *drain)
{
	for (size_t i = 0; i < drain->count; i++)
		if (dsm_drain_lun_needs_barrier(&drain->luns[i].machine))
			return true;
	return !drain->luns_listed;
}

bool write_drain_check_done(struct write_drain *drain)
{
	struct session *session = drain->session;

	if (write_drain_needs_barrier(drain))
		return true;
	if (session)
		transfer_test_on_drained(&session->nexus);
	for (size_t i = 0; i < drain->count; i++)
		if (!write_drain_lun_is_finished(&drain->luns[i]))
			return true;
	if (drain->nexus != 0 || session)
		release_writes(drain, NULL);
	free_drain(drain);
	if (session)
		write_drain_save(session);
	return false;
}

/* ---- ticks ---- */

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

	if (entry->task || !write_drain_is_reinstated(drain))
		return entry->task;
	if (!path)
		return drain->nexus == 0 && nexus->scan.state != SCAN_LISTED;
	return (drain->nexus == 0 || path->id == entry->path_id) &&
	       (path->probe || !list_empty(&path->in_probe_queue) || !list_empty(&path->probed));
}

/*
 * A LUN that has rejected its barrier does not wait for those of the other LUNs. The kernel data
 * plane releases all LUNs together, so there it keeps its chance of a later confirmation.
 */
static bool waits_for_temporary_connection(const struct write_drain *drain,
					   const struct write_drain_lun *entry)
{
	return !entry || drain->manager->setup.plane_ops->host ||
	       barrier_is_running(drain->other_portal.barrier, entry->lun);
}

/* @entry: NULL while waiting for the list of LUNs */
static enum dsm_drain_activity activity_of(const struct write_drain *drain,
					   const struct write_drain_lun *entry)
{
	const struct session *session = drain->session;

	if (!session)
		return DSM_DRAIN_IDLE;
	if (session->nexus.number != 0)
		return !entry || barrier_is_pending(drain, entry) ? DSM_DRAIN_CONFIRMING
								  : DSM_DRAIN_IDLE;
	if (drain->other_portal.barrier)
		return waits_for_temporary_connection(drain, entry) ? DSM_DRAIN_CONFIRMING
								    : DSM_DRAIN_IDLE;
	if (login_driver_is_connected(drain->other_portal.driver) ||
	    login_driver_is_connected(session->link.driver))
		return DSM_DRAIN_LOGGING_IN;
	if (session->retry.fault.code == 0 && !drain->logged_in &&
	    (session->nexus.state == MANAGER_SESSION_RECONNECTING ||
	     session->admission.state == ADMISSION_WAITING))
		return DSM_DRAIN_DELAYED;
	/* A login that could not start does not show that the portal is down. */
	return fault_is_shortage(&session->retry.fault) ? DSM_DRAIN_DELAYED : DSM_DRAIN_IDLE;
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

/* The maps whose writes resume without confirmation. */
struct unconfirmed_maps {
	char names[PLANE_NAME_MAX]; /* as many as fit */
	size_t unnamed;
};

void write_drain_note_resend(struct manager *manager, struct map_record *record,
			     const struct dsm_drain_resend *resend)
{
	if (dsm_drain_needs_acknowledgement(resend))
		map_record_set_drain_timeout(manager, record, wall_clock_us());
}

static void add_unconfirmed_map(struct manager *manager, struct map_record *record,
				const struct dsm_drain_resend *resend,
				struct unconfirmed_maps *maps)
{
	const char *separator = maps->names[0] ? ", " : "";

	write_drain_note_resend(manager, record, resend);
	if (strlen(maps->names) + strlen(separator) + strlen(record->stored.name) <
	    sizeof(maps->names))
		strcat(strcat(maps->names, separator), record->stored.name);
	else
		maps->unnamed++;
}

/* @entry: NULL if the LUNs are not known, so that any map of the target may be affected */
static void add_unconfirmed_lun(const struct write_drain *drain,
				const struct write_drain_lun *entry, struct unconfirmed_maps *maps)
{
	const struct dsm_drain_lun *lun = entry ? &entry->machine : &drain->lun_list;
	const struct dsm_drain_resend resend = {
		.rule = entry ? rule_of(drain, entry) : DSM_DRAIN_RULE_MINIMUM_WAIT,
		.cut_short = !drain->session || lun->state != DSM_DRAIN_TIMED_OUT,
		.unanswered = lun->unanswered,
		.logged_in = drain->machine.logins > 0,
	};
	struct map_record *record;
	const struct map *map;

	if (!entry) {
		list_for_each(record, &drain->manager->maps->records, node)
			if (map_record_has_target(record, drain->nexus_key.target_name))
				add_unconfirmed_map(drain->manager, record, &resend, maps);
		return;
	}
	map = drain_map(drain, entry);
	record = map ? map->record : map_record_find_any(drain->manager, entry->wwid);
	if (record)
		add_unconfirmed_map(drain->manager, record, &resend, maps);
}

static void warn_unconfirmed(const struct write_drain *drain, const struct unconfirmed_maps *maps,
			     const char *why)
{
	char text[sizeof(maps->names) + FAULT_TEXT_MAX + 160], more[40] = "";

	if (maps->unnamed > 0)
		snprintf(more, sizeof(more), " and %zu more maps", maps->unnamed);
	snprintf(text, sizeof(text), "resuming writes%s%s%s although %s may not have finished: %s",
		 maps->names[0] ? " to " : "", maps->names, more,
		 drain->crash_recovery ? "writes from before pathd restarted"
				       : "unacknowledged writes",
		 why);
	emit(drain, EVENT_WRITE_DRAIN_TIMEOUT, text);
}

static void warn_timed_out(const struct write_drain *drain, const struct dsm_drain_lun *lun,
			   const struct unconfirmed_maps *maps)
{
	const bool is_raised = limits_of(drain).reinstate_ms >
			       drain->manager->setup.config->session.reinstate_timeout_ms;
	const char *why = "the portal group is unreachable, or rejects the login or command that "
			  "would confirm their completion";
	const char *option = is_raised ? " (fast-io-fail-tmo)" : " (reinstate-timeout)";
	char text[320];

	if (lun->wait == DSM_DRAIN_FOR_LOGIN) {
		why = "the target does not respond to the login";
		option = " (drain-login-timeout)";
	} else if (lun->wait == DSM_DRAIN_FOR_BARRIER) {
		why = "the target has not confirmed their completion";
		option = "";
	}
	snprintf(text, sizeof(text), "after %llu ms, %s%s",
		 (unsigned long long)dsm_drain_lun_waited_ms(lun, manager_now_ms(drain->manager)),
		 why, option);
	warn_unconfirmed(drain, maps, text);
}

static void warn_slow(struct write_drain *drain)
{
	char text[256];

	drain->reported = true;
	snprintf(text, sizeof(text),
		 "delaying %s: the target has not yet confirmed that %s have finished; a forced "
		 "logout of this session cancels the wait",
		 drain->crash_recovery ? "the use of maps" : "writes",
		 drain->crash_recovery ? "writes from before pathd restarted"
				       : "unacknowledged writes");
	emit(drain, EVENT_STATE_CHANGE, text);
}

/* The result of one tick, over all LUNs. */
struct tick {
	unsigned int actions;
	uint64_t wake_ms;
	uint32_t longest_ms;                    /* counted time of the LUNs that need a barrier */
	const struct dsm_drain_lun *expired;    /* one that has timed out, or NULL */
	const struct write_drain_lun *to_check; /* one whose paths are to be checked, or NULL */
	struct unconfirmed_maps unconfirmed;
};

/* @entry: NULL for the list of LUNs */
static void tick_lun(struct write_drain *drain, struct write_drain_lun *entry, struct tick *tick)
{
	const struct dsm_drain_limits limits = limits_of(drain);
	struct dsm_drain_lun *lun = entry ? &entry->machine : &drain->lun_list;
	const struct dsm_drain_lun_event event = {
		.kind = DSM_DRAIN_TICK,
		.now_ms = manager_now_ms(drain->manager),
		.activity = activity_of(drain, entry),
		.has_path = !drain_is_paused(drain, entry),
		.unreachable = !drain->portal_reachable || !drain->portal_responded,
		.rule = entry ? rule_of(drain, entry) : DSM_DRAIN_RULE_MINIMUM_WAIT,
		.has_other_path = entry && drain_has_other_path(drain, entry),
	};
	const unsigned int actions = entry ? lun_event(drain, entry, &event)
					   : dsm_drain_lun_handle(lun, &drain->machine, &limits,
								  &event);
	const bool may_have_writes = !entry || !entry->was_unused;

	tick->actions |= actions;
	if ((actions & DSM_DRAIN_DO_WARN) && may_have_writes) {
		tick->expired = lun;
		add_unconfirmed_lun(drain, entry, &tick->unconfirmed);
	}
	if (actions & DSM_DRAIN_DO_RELEASE)
		return;
	if (entry && (actions & DSM_DRAIN_DO_CHECK_PATHS))
		tick->to_check = entry;
	tick->wake_ms = MIN_OF(tick->wake_ms, dsm_drain_lun_wake_ms(lun, &limits));
	if (dsm_drain_lun_needs_barrier(lun) && may_have_writes)
		tick->longest_ms = MAX_OF(tick->longest_ms, lun->total_ms);
}

static void tick_luns(struct write_drain *drain, struct tick *tick)
{
	for (size_t i = 0; i < drain->count; i++)
		if (!write_drain_lun_is_finished(&drain->luns[i]))
			tick_lun(drain, &drain->luns[i], tick);
	if (drain->luns_listed)
		return;
	tick_lun(drain, NULL, tick);
	if (dsm_drain_lun_is_finished(&drain->lun_list))
		drain->luns_listed = drain->lun_list_timed_out = true;
}

/* Returns true if the session is waiting for the drain before it logs in or is removed. */
static bool is_waiting_for_drain(const struct session *session)
{
	const bool is_idle = session->nexus.state == MANAGER_SESSION_RECONNECTING &&
			     write_drain_needs_no_login(session);

	return is_idle || write_drain_login_running(session->drain) || !session->nexus.wanted;
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct write_drain *drain = owner;
	struct session *session = drain->session;
	const bool waits = session && is_waiting_for_drain(session);
	struct tick tick = { .wake_ms = UINT64_MAX };

	update_limits(drain);
	drain_release(drain);
	tick_luns(drain, &tick);
	if (tick.expired)
		warn_timed_out(drain, tick.expired, &tick.unconfirmed);
	if (!write_drain_check_done(drain)) {
		if (waits)
			session_on_drain_attempt(session);
		return 0;
	}
	timer_set(source, tick.wake_ms);
	if (session)
		write_drain_save(session);
	if (tick.to_check)
		drain_check_paths(drain, tick.to_check);
	if (!drain->reported && tick.longest_ms >= WARN_AFTER_MS)
		warn_slow(drain);
	if (drain->crash_recovery && drain->luns_listed)
		crash_recovery_recheck_maps(drain);
	if (session && (tick.actions & DSM_DRAIN_DO_LOG_IN))
		drain_reconnect(session);
	return 0;
}

static void start_wait(struct write_drain *drain, struct dsm_drain_lun *lun, uint64_t lost_ms)
{
	const struct dsm_drain_limits limits = limits_of(drain);

	dsm_drain_lun_start(lun, &drain->machine, lost_ms, manager_now_ms(drain->manager));
	timer_set_earlier(drain->timer, dsm_drain_lun_wake_ms(lun, &limits));
}

/* ---- creation ---- */

struct write_drain_lun *write_drain_find_lun(const struct write_drain *drain, uint64_t lun)
{
	for (size_t i = 0; i < drain->count; i++)
		if (drain->luns[i].lun == lun)
			return &drain->luns[i];
	return NULL;
}

void write_drain_add_lun(struct write_drain *drain, uint64_t lun, uint32_t block_bytes,
			 uint32_t path_id)
{
	struct write_drain_lun *entry = write_drain_find_lun(drain, lun);
	const bool waits = entry && !write_drain_lun_is_finished(entry);
	const struct dsm_drain_lun machine = waits ? entry->machine : (struct dsm_drain_lun){ 0 };

	if (!entry) {
		struct write_drain_lun *luns = memory_resize(drain->luns, drain->count + 1,
							     sizeof(*luns));

		drain->luns = luns;
		entry = &luns[drain->count++];
	}
	*entry = (struct write_drain_lun){
		.lun = lun,
		.block_bytes = block_bytes,
		.path_id = path_id,
		.machine = machine,
	};
	if (!waits)
		start_wait(drain, &entry->machine, drain->lun_list.lost_ms);
}

/*
 * Without a count from the selector, the kernel data plane reports the writes of the whole map. This
 * evidence only prevents a warning, because the kernel can choose a path group without pathd.
 */
static bool is_long_unused(const struct path *path)
{
	const struct map *map = path ? path->map : NULL;

	if (!map || !map->manager->setup.plane_ops->host)
		return false;
	if (map->config->plane.allow_direct_use ||
	    condition_is_active(&map->origin, CONDITION_USED_OUTSIDE_MAP))
		return false;
	/* With a longer disk timeout, a stalled write can be older than UNUSED_MS. */
	if (condition_is_active(&map->origin, CONDITION_IO_STALLED))
		return false;
	return !path->in_use && manager_now_ms(map->manager) > path->in_use_ms + UNUSED_MS;
}

/* Adds a LUN that has unacknowledged writes, or resets its entry if it has new ones. */
static void add_unacked_lun(struct write_drain *drain, uint64_t lun)
{
	const struct manager *manager = drain->manager;
	const struct plane_host_ops *host = manager->setup.plane_ops->host;
	const struct path *path = path_at(&drain->session->nexus, lun);
	struct write_drain_lun *entry = write_drain_find_lun(drain, lun);
	const bool has_earlier_writes = entry && !write_drain_lun_is_finished(entry) &&
					!entry->was_unused;

	write_drain_add_lun(drain, lun, path ? path->dsm.lun.geometry.block_bytes : 0,
			    path ? path->id : 0);
	entry = write_drain_find_lun(drain, lun);
	entry->was_unused = !has_earlier_writes && !drain->crash_recovery && is_long_unused(path);
	lun_event(drain, entry, &(struct dsm_drain_lun_event){ .kind = DSM_DRAIN_WRITES_ADDED });
	if (path)
		entry->method = path_barrier_method(path);
	if (path && path->map)
		strcpy(entry->wwid, map_dm_wwid(path->map->record));
	else if (host)
		host->lun_map_wwid(manager->plane, drain->session_id, lun, entry->wwid);
}

/* A session that was already down when it was adopted has disks, but no paths yet. */
static void add_adopted_luns(struct write_drain *drain)
{
	cleanup(freep) uint64_t *luns = NULL;
	const size_t count = nexus_read_luns(&drain->session->nexus, &luns);

	for (size_t i = 0; i < count; i++)
		add_unacked_lun(drain, luns[i]);
}

static void add_unacked_luns(struct write_drain *drain, const uint64_t *luns, size_t count)
{
	const struct path *path;

	for (size_t i = 0; i < count && i < PLANE_UNACKED_LUNS_MAX; i++)
		add_unacked_lun(drain, luns[i]);
	if (count <= PLANE_UNACKED_LUNS_MAX)
		return;
	if (session_kept_by_plane(drain->session) && list_empty(&drain->session->nexus.paths)) {
		add_adopted_luns(drain);
		return;
	}
	list_for_each(path, &drain->session->nexus.paths, node)
		if (path->map)
			add_unacked_lun(drain, path->lun);
}

static struct write_drain *drain_new(struct manager *manager, uint32_t portal_group)
{
	struct write_drain *drain = memory_new(sizeof(*drain));

	drain->timer = timer_new(manager->setup.event, on_timer, drain);
	drain->manager = manager;
	drain->timers = manager->setup.config->session.timers;
	drain->machine.portal_group = portal_group;
	list_append(&manager->sessions->write_drains, &drain->node);
	start_wait(drain, &drain->lun_list, manager_now_ms(manager));
	return drain;
}

void crash_recovery_add_drain(struct manager *manager, const struct store_open_nexus *nexus)
{
	struct write_drain *drain = drain_new(manager, nexus->portal_group);

	drain->crash_recovery = true;
	drain->portal_reachable = true;
	drain->nexus_key = nexus->key;
	manager->sessions->recovery_drains++;
}

static struct write_drain *get_or_create_drain(struct session *session)
{
	struct write_drain *drain = session->drain ? session->drain
						   : drain_new(session->nexus.manager,
							       session_portal_group(session));

	drain->session = session;
	drain->session_id = session->nexus.id;
	drain->luns_listed |= !drain->crash_recovery;
	session->drain = drain;
	return drain;
}

static void on_connection_lost(struct write_drain *drain, struct write_drain_loss loss)
{
	const struct dsm_drain_lun_event event = {
		.kind = DSM_DRAIN_CONNECTION_LOST,
		.now_ms = manager_now_ms(drain->manager),
		.unresponsive_ms = loss.unresponsive_ms,
	};

	drain->resend_delay_s = MAX_OF(drain->resend_delay_s, loss.foreign_recovery_s);
	update_limits(drain);
	drain->portal_reachable = loss.portal_reachable;
	drain->portal_responded = false;
	drain->other_portal.count = 0;
	drain->other_portal.tried_unverified = false;
	for (size_t i = 0; i < drain->count; i++)
		lun_event(drain, &drain->luns[i], &event);
}

void write_drain_begin(struct session *session, uint32_t nexus, struct write_drain_loss loss)
{
	struct manager *manager = session->nexus.manager;
	const struct plane_ops *ops = manager->setup.plane_ops;
	uint64_t luns[PLANE_UNACKED_LUNS_MAX];
	const size_t count = ops->session_unacked_luns(manager->plane, session->nexus.id, luns,
						       PLANE_UNACKED_LUNS_MAX);

	if (session->drain)
		cancel_barriers(session->drain);
	if (count == 0) {
		if (session->drain)
			on_connection_lost(session->drain, loss);
		return;
	}
	if (manager->setup.config->session.reinstate_timeout_ms == 0) {
		ops->session_drained(manager->plane, session->nexus.id, nexus, NULL);
		return;
	}
	get_or_create_drain(session)->nexus = nexus;
	add_unacked_luns(session->drain, luns, count);
	on_connection_lost(session->drain, loss);
}

/* ---- session events ---- */

bool write_drain_can_confirm(const struct session *session)
{
	const struct write_drain *drain = session->drain;

	return drain && drain->luns_listed && !write_drain_group_changed(drain);
}

uint32_t write_drain_barrier_timeout_ms(const struct session *session)
{
	const struct write_drain *drain = session->drain;
	const bool will_send_barrier = drain && write_drain_is_reinstated(drain) &&
				       write_drain_needs_barrier(drain);

	return will_send_barrier ? DRAIN_TOTAL_MS : 0;
}

bool write_drain_needs_no_login(const struct session *session)
{
	const struct write_drain *drain = session->drain;

	return drain && drain->logged_in && !write_drain_needs_barrier(drain);
}

bool write_drain_follows_reset(const struct session *session)
{
	const struct write_drain *drain = session->drain;

	return drain && drain->logged_in && drain->portal_reachable &&
	       session->retry.fault.code == 0;
}

void write_drain_on_hold_failed(const struct session *session, const struct fault *fault)
{
	const struct write_drain *drain = session->drain;
	struct unconfirmed_maps maps = { 0 };

	if (!drain || (fault->code == -EOPNOTSUPP && drain_block_maps(session->drain)))
		return;
	for (size_t i = 0; i < drain->count; i++)
		if (!write_drain_lun_is_finished(&drain->luns[i]))
			add_unconfirmed_lun(drain, &drain->luns[i], &maps);
	warn_unconfirmed(drain, &maps, fault->text);
}

void write_drain_on_lun_idle(const struct session *session, uint32_t nexus, uint64_t lun)
{
	struct write_drain *drain = session->drain;
	struct write_drain_lun *entry = drain ? write_drain_find_lun(drain, lun) : NULL;

	/* The result does not apply to the writes of a previous daemon. */
	if (!entry || drain->nexus != nexus || drain->crash_recovery)
		return;
	lun_event(drain, entry, &(struct dsm_drain_lun_event){ .kind = DSM_DRAIN_NO_WRITES });
	timer_set(drain->timer, 0); /* the tick completes the drain, or saves its note */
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

void write_drain_on_login(struct session *session)
{
	const struct dsm_drain_event event = { .kind = DSM_DRAIN_SESSION_LOGIN,
					       .portal_group = session_portal_group(session) };

	write_drain_delete_note(session);
	if (!session->drain)
		return;
	cancel_barriers(session->drain);
	session->drain->portal_responded = true;
	write_drain_event(session->drain, &event);
}

void write_drain_on_login_failure(struct session *session, const struct login_result *result)
{
	if (!session->drain)
		return;
	write_drain_login_failed(session->drain, result, session->link.began_ms);
	session->drain->portal_responded |= !result->fault || result->connected ||
					    result->fault->code == -ECONNREFUSED;
	session->drain->logged_in = false;
}

void write_drain_on_path_probed(struct path *path)
{
	struct session *session = nexus_session(path->nexus);
	struct write_drain *drain = session ? session->drain : NULL;
	struct write_drain_lun *entry;

	if (!drain || !write_drain_is_reinstated(drain))
		return;
	/* In crash recovery, any LUN of the session may have been written to. */
	if (!drain->luns_listed && !write_drain_find_lun(drain, path->lun))
		write_drain_add_lun(drain, path->lun, path->dsm.lun.geometry.block_bytes, path->id);
	entry = write_drain_find_lun(drain, path->lun);
	if (entry && drain->nexus == 0)
		entry->path_id = path->id;
	if (entry && dsm_drain_lun_needs_barrier(&entry->machine) && !entry->task &&
	    entry->path_id == path->id)
		task_barrier(path, drain, entry);
}
