/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Controls how long the kernel holds the I/O of a failed session.
 *
 * The I/O of a map is held until the manager reports that the write drain has finished. Otherwise
 * dm-multipath would resend unacknowledged writes immediately, and an original write that is still
 * queued in the target could later overwrite newer data. The I/O is released before the next login
 * through the kernel, which would send it on a nexus that has not been verified yet. The kernel's
 * recovery timeout applies only while the daemon is stalled or not running; this file extends it
 * during a drain, and stops it afterwards.
 *
 * The recovery timeout applies to the whole session, and ending it fails the I/O of all its disks. So
 * a session that has a disk without a map stays blocked until the next login or the end of that
 * disk's wait, as it does under iscsid. kernel-path-release.c then releases the I/O of the maps.
 */
#include "kernel.h"

#include <assert.h>
#include <errno.h>

#include "base/array.h"
#include "pathd/scsi-cdb.h"

#include "util/log.h"
#include "util/timer.h"

#define HOLD_MARGIN_MS 1500U /* extend this early, so that a busy daemon is still in time */
#define IDLE_CHECK_MS 1000U  /* a later result is ignored, because recovery_tmo may have expired */
#define PLAIN_POLL_MS 1000U  /* how often a wait for a plain disk checks the maps for I/O */
#define THROTTLE_AFTER_MS 1000 /* our limit: throttle a LUN if its barrier takes longer */

static uint64_t now_ms(const struct plane *plane)
{
	return loop_now_ms(sd_event_source_get_event(plane->hold_timer));
}

/* For the debug log. A LUN that has no number keeps its encoding. */
static unsigned long long lun_number(uint64_t lun)
{
	uint32_t number;

	return scsi_lun_number(lun, &number) == 0 ? number : lun;
}

/* ---- hold reasons ---- */

static const char *reason_name(enum kernel_hold_reason reason)
{
	return reason == IO_HOLD_WRITE_DRAIN ? "the write drain" : "a plain disk";
}

static void add_reason(struct kernel_session *session, enum kernel_hold_reason reason)
{
	assert(session->state == KERNEL_SESSION_DOWN);
	if (!(session->hold.reasons & reason))
		log_debug("hold %u: begin for %s", session->session_id, reason_name(reason));
	session->hold.reasons |= reason;
}

static void remove_reason(struct kernel_session *session, enum kernel_hold_reason reason,
			  const char *why)
{
	if (session->hold.reasons & reason)
		log_debug("hold %u: end for %s: %s", session->session_id, reason_name(reason), why);
	session->hold.reasons &= ~reason;
}

/* ---- the recovery timeout ---- */

/* Returns the time before which no map may resend a write without a drain. */
static uint32_t timeout_for_maps(struct plane *plane, const struct kernel_session *session)
{
	uint32_t timeout_s = PLANE_RECOVERY_MAPPED_S;
	const struct disk *disk;

	disks_for_each(disk, plane->disks, &session->port) {
		const struct kernel_path *path =
			dm_path_of_lun(plane->kernel_maps, session->session_id, disk->lun, NULL);

		if (path)
			timeout_s = MAX_OF(timeout_s, plane_resend_delay_s(&path->map->spec.options,
									   &session->timers));
	}
	return timeout_s;
}

static uint32_t timeout_for_plain_disks(const struct kernel_session *session)
{
	return session->timers.recovery_timeout_s ?: session->plain.timeout_s ?: PLANE_RECOVERY_TIMEOUT_S;
}

static uint32_t unattended_timeout(struct plane *plane, const struct kernel_session *session)
{
	const uint32_t timeout_s = timeout_for_maps(plane, session);

	if (!netlink_sessions_can_release(plane->kernel_sessions, session->session_id))
		return timeout_s;
	return MAX_OF(timeout_s, (uint32_t)PLANE_RECOVERY_UNATTENDED_S);
}

void kernel_hold_update_timeout(struct plane *plane, struct kernel_session *session)
{
	const uint32_t maps_s = session->mapped ? unattended_timeout(plane, session) : 0;
	const uint32_t before_s = kernel_hold_timeout(plane, session);
	uint32_t plain_s = 0;

	if (session->plain.timeout_s == maps_s) /* the adopted value was meant for the maps */
		session->plain.timeout_s = 0;
	if (!kernel_session_has_only_maps(session))
		plain_s = timeout_for_plain_disks(session);
	if (MAX_OF(maps_s, plain_s) != before_s)
		log_debug("hold %u: recovery_tmo is %u s: maps need %u s, and plain disks %u s",
			  session->session_id, MAX_OF(maps_s, plain_s), maps_s, plain_s);
	session->manages_timeout = true;
	netlink_sessions_hold(plane->kernel_sessions, session->session_id, MAX_OF(maps_s, plain_s));
}

uint32_t kernel_hold_timeout(const struct plane *plane, const struct kernel_session *session)
{
	if (!session->manages_timeout)
		return 0;
	return netlink_sessions_recovery_timeout(plane->kernel_sessions, session->session_id);
}

void kernel_hold_adopt(struct plane *plane, struct kernel_session *session, bool running)
{
	const uint32_t found_s = netlink_sessions_recovery_timeout(plane->kernel_sessions,
								   session->session_id);

	log_debug("hold %u: adopted %s, with a recovery_tmo of %u s", session->session_id,
		  running ? "while logged in" : "in an outage", found_s);
	/* The timeout for maps shows that the previous daemon found no plain disk. */
	if ((found_s <= PLANE_RECOVERY_MAPPED_S || found_s == PLANE_RECOVERY_UNATTENDED_S) &&
	    session->has_port)
		kernel_plain_disks_ignore_writes(plane, session);
	/* In an outage the value may be an extension by extend_hold() instead of a setting. */
	if (found_s > (running ? PLANE_RECOVERY_MAPPED_S : PLANE_RECOVERY_TIMEOUT_S))
		session->plain.timeout_s = found_s;
}

/* pathd creates sessions with a timeout of 0, which fails all I/O at the first connection error. */
void kernel_hold_on_excluded(struct plane *plane, struct kernel_session *session)
{
	if (!session->manages_timeout &&
	    netlink_sessions_recovery_timeout(plane->kernel_sessions, session->session_id) == 0)
		kernel_hold_update_timeout(plane, session);
}

/*
 * Returns how long the disks without a map wait for a login. One without a known user may still be
 * open, so it waits as long as under iscsid and multipathd, which first need nop-timeout to detect
 * a silent failure.
 */
static uint64_t plain_wait_ms(struct plane *plane, const struct kernel_session *session,
			      bool silent)
{
	const uint32_t maps_s = timeout_for_maps(plane, session);
	const uint32_t nop_ms = session->timers.nop_timeout_ms;
	struct plane_session_stats stats = { 0 };

	if (session->plain.disk[0])
		return MAX_OF(maps_s, timeout_for_plain_disks(session)) * 1000ULL;
	if (!silent)
		return maps_s * 1000ULL;
	netlink_sessions_stats(plane->kernel_sessions, session->session_id, &stats);
	return maps_s * 1000ULL + nop_ms - MIN_OF(nop_ms, stats.unresponsive_ms);
}

static void start_plain_wait(struct plane *plane, struct kernel_session *session, uint64_t wait_ms)
{
	add_reason(session, IO_HOLD_PLAIN_DISK);
	session->hold.plain_until_ms = now_ms(plane) + wait_ms;
	timer_set_earlier(plane->hold_timer, now_ms(plane) + PLAIN_POLL_MS);
}

/*
 * The short hold time starts only when a loaded table uses the session, because the disks may be
 * used directly until then. It ends only when no published map lists them, because a path may be
 * missing from the tables for a while.
 */
void kernel_session_update_hold(struct plane *plane, struct kernel_session *session, bool listed)
{
	const bool was_mapped = session->mapped;

	if (session->kind == PLANE_FOUND_SCSI)
		kernel_port_update_timeouts(plane, session);
	if (!session->has_port || session->kind == PLANE_FOUND_SCSI)
		return;
	session->mapped = (listed && session->mapped) ||
			  kernel_maps_use_port(plane, &session->port);
	if (session->mapped == was_mapped)
		return;
	log_debug("hold %u: %s", session->session_id,
		  session->mapped ? "a loaded table uses the session"
				  : "no map uses the session any longer");
	if (session->mapped) {
		kernel_plain_disks_check(plane, session);
	} else {
		session->plain.disk[0] = '\0';
		session->plain.has_any = false;
		disks_restore_schedulers(plane->disks, &session->port);
	}
	kernel_hold_update_timeout(plane, session);
	if (session->plain.disk[0] && session->state == KERNEL_SESSION_DOWN)
		start_plain_wait(plane, session, plain_wait_ms(plane, session, false));
}

/* ---- LUNs with unacknowledged writes ---- */

static bool is_used_directly(struct plane *plane, const struct kernel_session *session,
			     dev_t device)
{
	return !kernel_session_has_only_maps(session) &&
	       dm_maps_device_has_other_user(plane->kernel_maps, device);
}

/*
 * For a disk in a map, the map's writes in flight decide. A disk that is used directly may always
 * have unacknowledged writes. Returns why the disk may have any, or NULL if it has none.
 */
static const char *find_unacked_cause(struct plane *plane, const struct kernel_session *session,
				      dev_t device, bool adopted)
{
	/*
	 * If the outage began before this daemon started, the map may have queued or failed the writes
	 * already. sysfs does not count those as in flight.
	 */
	if (adopted && dm_maps_stalled(plane->kernel_maps, device, NULL, NULL))
		return "its map had no active path at the adoption";
	if (session->mapped && dm_maps_may_write("", device))
		return "its map may have writes in flight";
	if (is_used_directly(plane, session, device))
		return "it is in use without a map";
	return NULL;
}

static void find_unacked_luns(struct plane *plane, struct kernel_session *session, bool adopted)
{
	const struct disk *disk;

	session->unacked_count = 0;
	/* After a final logout, the disks are gone and had no I/O left. */
	if (session->removal == KERNEL_REMOVAL_STARTED)
		return;
	disks_for_each(disk, plane->disks, &session->port) {
		const char *cause = disk->device != 0 ? find_unacked_cause(plane, session,
									   disk->device, adopted)
						      : NULL;

		if (!cause)
			continue;
		log_debug("hold %u:%llu: the LUN needs a write drain: %s", session->session_id,
			  lun_number(disk->lun), cause);
		if (session->unacked_count++ == PLANE_UNACKED_LUNS_MAX)
			return; /* a count above the limit means that the list is incomplete */
		session->unacked_luns[session->unacked_count - 1] = disk->lun;
	}
}

static bool had_unacked_writes(const struct kernel_session *session, uint64_t lun)
{
	if (session->unacked_count > PLANE_UNACKED_LUNS_MAX)
		return true;
	for (size_t i = 0; i < session->unacked_count; i++)
		if (session->unacked_luns[i] == lun)
			return true;
	return false;
}

/* ---- paths without requests ---- */

/*
 * The writes of a map may all be on its other paths. The path selector counts a request before the
 * kernel can send it, and until it returns to the map. So once the socket is closed, a count of 0
 * shows that the path has no unacknowledged write, unless the kernel has already returned it. A table
 * load cannot reset the count, because it waits for the requests of the old table.
 *
 * Call this before the hold is extended, which revives disks whose recovery_tmo has expired.
 */
static void check_idle_paths(struct plane *plane, const struct kernel_session *session)
{
	const struct disk *disk;

	if (!session->mapped ||
	    !netlink_sessions_is_closed(plane->kernel_sessions, session->session_id))
		return;
	disks_for_each(disk, plane->disks, &session->port) {
		const struct kernel_path *path =
			dm_path_of_lun(plane->kernel_maps, session->session_id, disk->lun, NULL);
		const bool is_path = path && path->device == disk->device;

		if (is_path && had_unacked_writes(session, disk->lun) &&
		    !is_used_directly(plane, session, disk->device) &&
		    disks_keeps_io(plane->disks, disk->device))
			dm_path_check_idle(path, session->nexus);
	}
}

static bool has_held_io(struct plane *plane, const struct kernel_session *session, uint64_t lun)
{
	struct disk disk;

	return kernel_session_is_draining(session) &&
	       now_ms(plane) < session->hold.since_ms + IDLE_CHECK_MS &&
	       disks_find(plane->disks, &session->port, lun, &disk) &&
	       disks_keeps_io(plane->disks, disk.device);
}

/*
 * The kernel returns a write immediately if it has used up its retries or its time. Another path has
 * then resent it, and no drain can prevent that. But in a map without an active path, the write is
 * still queued and the drain protects it.
 */
void kernel_hold_on_path_idle(void *owner, uint32_t session_id, uint32_t nexus, uint64_t lun)
{
	struct plane *plane = owner;
	const struct kernel_session *session = kernel_session_find(plane, session_id);
	const char *objection = NULL;

	if (!session || session->nexus != nexus)
		return;
	if (!has_held_io(plane, session, lun))
		objection = "the kernel may have released its I/O";
	else if (kernel_lun_stalled(plane, session_id, lun))
		objection = "its map has no active path";
	log_debug("hold %u:%llu: the failed path has no request%s%s", session_id, lun_number(lun),
		  objection ? ", but " : "", objection ?: "");
	if (!objection)
		plane->events->session_lun_idle(plane->owner, session_id, nexus, lun);
}

/* ---- slow barriers ---- */

/*
 * Throttles a LUN to queue depth 1 on all sessions of the target, or restores its depth.
 *
 * tgt lets newer commands overtake a barrier, and runs the barrier only when the LUN is idle. With
 * one command at a time per session, the LUN is soon idle for a moment, without stopping I/O. The
 * kernel never resets the depth, so this daemon restores it on exit, and the next daemon does so
 * after a crash.
 */
static void set_depth(struct plane *plane, const struct kernel_session *lost, uint64_t lun,
		      bool throttle)
{
	struct kernel_session *session;

	/*
	 * Select by target, not by map: after a restart, the map may not know the failed path yet.
	 */
	list_for_each(session, &plane->session_list, node) {
		const bool has_same_target = session->target != 0 &&
					     session->target == lost->target;

		if (!has_same_target || session->state != KERNEL_SESSION_UP || session->depth == 0)
			continue;
		session->throttled |= throttle;
		disks_depth(plane->disks, &session->port, &lun, throttle ? 1 : session->depth);
	}
}

void kernel_session_unthrottle(struct plane *plane, struct kernel_session *session)
{
	if (session->throttled && session->has_port && session->depth > 0)
		disks_depth(plane->disks, &session->port, NULL, session->depth);
	session->throttled = false;
}

static void add_barrier(struct plane *plane, struct kernel_session *session, uint64_t lun)
{
	struct kernel_barrier *barrier = &session->barriers[session->barrier_count];

	if (session->barrier_count == KERNEL_BARRIERS_MAX)
		return;
	session->barrier_count++;
	*barrier = (struct kernel_barrier){ .lun = lun,
					    .throttle_at_ms = now_ms(plane) + THROTTLE_AFTER_MS };
	timer_set_earlier(plane->hold_timer, barrier->throttle_at_ms);
}

/* If another session has a barrier on the same LUN, its timer throttles the LUN again. */
static void end_barrier(struct plane *plane, struct kernel_session *session, size_t index)
{
	const struct kernel_barrier barrier = session->barriers[index];

	session->barriers[index] = session->barriers[--session->barrier_count];
	if (!barrier.throttling)
		return;
	log_debug("hold %u:%llu: restore the queue depth: the barrier is no longer outstanding",
		  session->session_id, lun_number(barrier.lun));
	set_depth(plane, session, barrier.lun, false);
}

void kernel_session_barrier(struct plane *plane, uint32_t session_id, uint64_t lun, bool out)
{
	struct kernel_session *session = kernel_session_find(plane, session_id);
	size_t i = 0;

	if (!session || !kernel_session_is_draining(session))
		return;
	while (i < session->barrier_count && session->barriers[i].lun != lun)
		i++;
	if (out && i == session->barrier_count)
		add_barrier(plane, session, lun);
	else if (!out && i < session->barrier_count)
		end_barrier(plane, session, i);
}

/*
 * Throttles the LUNs whose barriers are overdue. This is repeated, because other sessions may have
 * come up in the meantime. Returns the time of the next check.
 */
static uint64_t throttle_overdue(struct plane *plane, struct kernel_session *session, uint64_t now)
{
	uint64_t next_ms = UINT64_MAX;

	for (size_t i = 0; i < session->barrier_count; i++) {
		struct kernel_barrier *barrier = &session->barriers[i];

		if (barrier->throttle_at_ms <= now) {
			if (!barrier->throttling)
				log_debug("hold %u:%llu: throttle the LUN: the barrier is overdue",
					  session->session_id, lun_number(barrier->lun));
			barrier->throttling = true;
			barrier->throttle_at_ms = now + THROTTLE_AFTER_MS;
			set_depth(plane, session, barrier->lun, true);
		}
		next_ms = MIN_OF(next_ms, barrier->throttle_at_ms);
	}
	return next_ms;
}

void kernel_barriers_end(struct plane *plane, struct kernel_session *session)
{
	while (session->barrier_count > 0)
		end_barrier(plane, session, session->barrier_count - 1);
}

/* ---- hold time ---- */

void kernel_hold_failed(struct plane *plane, const struct kernel_session *session,
			const struct fault *fault)
{
	if (!kernel_session_is_draining(session) || !session->mapped)
		return;
	log_debug("hold %u: cannot hold the I/O: %s", session->session_id, fault->text);
	plane->events->session_hold_failed(plane->owner, session->session_id, fault);
}

/* Returns how long iscsid would hold the I/O after a silent failure. */
static uint32_t silent_hold_s(struct plane *plane, const struct kernel_session *session)
{
	const uint32_t foreign_s = netlink_sessions_foreign_timeout(plane->kernel_sessions,
								    session->session_id);

	return session->timers.nop_timeout_ms / 1000 +
	       MAX_OF(timeout_for_maps(plane, session), foreign_s);
}

/*
 * Extensions last until 30, 60, 120 and 240 s after the failure. If the daemon exits, I/O waits
 * little longer than it already has, and the kernel's five retries last for 4 minutes.
 */
static uint32_t next_extension_s(struct plane *plane, const struct kernel_session *session,
				 uint64_t now)
{
	const uint32_t elapsed_s = (uint32_t)((now - session->hold.since_ms) / 1000);
	const uint32_t least_s = silent_hold_s(plane, session);
	uint32_t end_s = PLANE_RECOVERY_UNATTENDED_S;

	while (end_s < least_s || end_s < elapsed_s + PLANE_RECOVERY_MAPPED_S)
		end_s *= 2;
	return end_s - elapsed_s;
}

/*
 * Extends the hold only for a mapped session. Disks that are used directly keep their own timeout,
 * but the session is checked again because it may still get a map.
 */
static void extend_hold(struct plane *plane, struct kernel_session *session, uint64_t now,
			const char *why)
{
	const uint32_t more_s = session->mapped ? next_extension_s(plane, session, now)
						: PLANE_RECOVERY_MAPPED_S;

	if (session->mapped) {
		log_debug("hold %u: extend by %u s: %s", session->session_id, more_s, why);
		netlink_sessions_hold_now(plane->kernel_sessions, session->session_id, more_s);
	}
	session->hold.drain_until_ms = now + more_s * 1000ULL;
	session->hold.extend_ms = session->hold.drain_until_ms - HOLD_MARGIN_MS;
}

static void report_hold_expired(struct plane *plane, const struct kernel_session *session,
				uint64_t now)
{
	const uint64_t late_ms = now - session->hold.extend_ms;
	struct fault fault;

	fault_set(&fault, -ETIME, "pathd was stalled for %llu ms", (unsigned long long)late_ms);
	kernel_hold_failed(plane, session, &fault);
}

/*
 * With the last reason, fails the session's I/O in the kernel, so that dm-multipath retries it on
 * other paths. Without a map the I/O has no other path, so it stays held until the next login.
 */
static void clear_hold(struct plane *plane, struct kernel_session *session,
		       enum kernel_hold_reason reason, const char *why)
{
	const bool is_last = session->hold.reasons == reason;

	remove_reason(session, reason, why);
	if (!is_last)
		return;
	if (!session->mapped) {
		log_debug("hold %u: leave the I/O in the kernel: no map uses the session",
			  session->session_id);
		return;
	}
	log_debug("hold %u: release the I/O to the maps", session->session_id);
	assert(session->kind == PLANE_FOUND_ISCSI); /* see kernel-port-timeouts.c */
	netlink_sessions_hold_now(plane->kernel_sessions, session->session_id, 0);
	disks_realloc_requests(plane->disks, &session->port);
}

/* A request can reach a path's disk until the map has failed that path, so this is repeated. */
static void release_drained_paths(struct plane *plane, const struct kernel_session *session)
{
	const struct disk *disk;

	disks_for_each(disk, plane->disks, &session->port)
		if (!kernel_session_is_draining(session) || !had_unacked_writes(session, disk->lun))
			kernel_path_release(plane, session, disk);
}

static void check_plain_wait(struct plane *plane, struct kernel_session *session, uint64_t now)
{
	const bool is_logging_in = session->state != KERNEL_SESSION_DOWN ||
				   netlink_sessions_is_logging_in(plane->kernel_sessions,
								  session->session_id);
	uint64_t next_ms = now + PLAIN_POLL_MS;

	if (now >= session->hold.plain_until_ms && !kernel_session_is_draining(session)) {
		clear_hold(plane, session, IO_HOLD_PLAIN_DISK, "its wait has expired");
		kernel_maps_touch_session(plane, session->session_id); /* loads were deferred */
		return;
	}
	if (!is_logging_in)
		release_drained_paths(plane, session);
	if (now < session->hold.plain_until_ms)
		next_ms = MIN_OF(next_ms, session->hold.plain_until_ms);
	timer_set_earlier(plane->hold_timer, next_ms);
}

int kernel_hold_on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct plane *plane = owner;
	const uint64_t now = now_ms(plane);
	struct kernel_session *session;

	list_for_each(session, &plane->session_list, node) {
		if (session->hold.reasons & IO_HOLD_PLAIN_DISK)
			check_plain_wait(plane, session, now);
		if (!kernel_session_is_draining(session))
			continue;
		if (session->hold.drain_until_ms < now)
			report_hold_expired(plane, session, now);
		if (session->hold.extend_ms <= now)
			extend_hold(plane, session, now, "the write drain is still running");
		timer_set_earlier(plane->hold_timer, MIN_OF(session->hold.extend_ms,
							    throttle_overdue(plane, session, now)));
	}
	return 0;
}

/*
 * Checks for plain disks once more, because one may have come into use since the last poll.
 * @kernel_s is how long the kernel holds the I/O without an extension, or 0 if that is unknown.
 * Returns that time as it is after the check.
 */
static uint32_t choose_outage_timeout(struct plane *plane, struct kernel_session *session,
				      uint32_t kernel_s, bool silent)
{
	const uint32_t foreign_s = netlink_sessions_foreign_timeout(plane->kernel_sessions,
								    session->session_id);
	uint64_t wait_ms;
	uint32_t wait_s;

	if (foreign_s > 0)
		kernel_s = MIN_OF(kernel_s, foreign_s);
	remove_reason(session, IO_HOLD_PLAIN_DISK, "the disks are checked again");
	kernel_plain_disks_check(plane, session);
	kernel_hold_update_timeout(plane, session);
	kernel_s = MIN_OF(kernel_s, kernel_hold_timeout(plane, session));
	if (!session->plain.has_any)
		return kernel_s;
	wait_ms = plain_wait_ms(plane, session, silent);
	wait_s = (uint32_t)(wait_ms / 1000);
	start_plain_wait(plane, session, wait_ms);
	if (kernel_s >= wait_s)
		return kernel_s;
	wait_s = MAX_OF(wait_s, kernel_hold_timeout(plane, session));
	netlink_sessions_hold_now(plane->kernel_sessions, session->session_id, wait_s);
	return wait_s;
}

void kernel_hold_begin(struct plane *plane, struct kernel_session *session, uint32_t kernel_s,
		       bool silent)
{
	const uint32_t found_s = kernel_s;
	const bool adopted = kernel_s == 0;
	const uint64_t now = now_ms(plane);
	uint32_t certain_s;

	if (!session->has_port || session->kind != PLANE_FOUND_ISCSI)
		return;
	if (session->mapped && session->removal != KERNEL_REMOVAL_STARTED)
		kernel_s = choose_outage_timeout(plane, session, kernel_s, silent);
	if (!session->mapped || session->plain.has_any)
		netlink_sessions_start_hold(plane->kernel_sessions, session->session_id);
	find_unacked_luns(plane, session, adopted);
	add_reason(session, IO_HOLD_WRITE_DRAIN);
	session->hold.drain_until_ms = now + kernel_s * 1000ULL;
	if (session->unacked_count == 0) {
		kernel_hold_end_drain(plane, session, "no LUN has unacknowledged writes");
		return;
	}
	session->hold.since_ms = now;
	/* A stall may have delayed the news of this failure, and used up most of the kernel's time. */
	certain_s = kernel_session_has_only_maps(session)
			    ? MIN_OF(kernel_s, timeout_for_maps(plane, session))
			    : kernel_s;
	session->hold.extend_ms = now + certain_s * 1000ULL - HOLD_MARGIN_MS;
	if (!adopted && kernel_s <= found_s) /* not extended yet */
		check_idle_paths(plane, session);
	if (session->hold.reasons & IO_HOLD_PLAIN_DISK)
		release_drained_paths(plane, session);
	if (kernel_s == 0)
		extend_hold(plane, session, now, "the kernel's remaining time is unknown");
	/* pathd detects a silent failure before the kernel would, so the timer has started early. */
	else if (silent && session->mapped && kernel_s < silent_hold_s(plane, session))
		extend_hold(plane, session, now, "the connection has failed silently");
	timer_set_earlier(plane->hold_timer, session->hold.extend_ms);
}

/*
 * The drain has delayed the login, which a plain disk now needs. pathd cannot release the I/O during
 * a login, so the kernel's timer must end that disk's wait.
 */
static void continue_plain_wait(struct plane *plane, struct kernel_session *session)
{
	struct kernel_hold *hold = &session->hold;
	const uint64_t now = now_ms(plane);

	hold->plain_until_ms = MAX_OF(hold->plain_until_ms, now + PLAIN_POLL_MS);
	if (hold->drain_until_ms > hold->plain_until_ms + HOLD_MARGIN_MS)
		netlink_sessions_hold_now(plane->kernel_sessions, session->session_id,
					  (uint32_t)((hold->plain_until_ms - now + 999) / 1000));
}

void kernel_hold_end_drain(struct plane *plane, struct kernel_session *session, const char *why)
{
	kernel_barriers_end(plane, session);
	if (kernel_session_is_draining(session) && (session->hold.reasons & IO_HOLD_PLAIN_DISK))
		continue_plain_wait(plane, session);
	clear_hold(plane, session, IO_HOLD_WRITE_DRAIN, why);
	if (session->hold.reasons & IO_HOLD_PLAIN_DISK)
		release_drained_paths(plane, session);
	/* table loads may have waited for this */
	if (session->unacked_count > 0)
		kernel_maps_touch_session(plane, session->session_id);
	session->unacked_count = 0;
	kernel_liveness_on_release(plane, session);
	kernel_teardown_schedule(plane);
}

void kernel_hold_on_down(struct plane *plane, struct kernel_session *session)
{
	const struct netlink_sessions *all = plane->kernel_sessions;
	const uint32_t timeout_s =
		netlink_sessions_foreign_timeout(all, session->session_id)
			?: netlink_sessions_recovery_timeout(all, session->session_id);

	if (session->state == KERNEL_SESSION_UP && !session->mapped)
		session->hold.plain_until_ms = now_ms(plane) + timeout_s * 1000ULL;
}

void kernel_hold_on_up(struct plane *plane, struct kernel_session *session)
{
	const uint64_t until_ms = session->hold.plain_until_ms;

	/* The deleted disks have rejected requests, and so have plain disks whose wait has expired. */
	if ((session->hold.reasons & IO_HOLD_PLAIN_DISK) ||
	    (until_ms != 0 && now_ms(plane) > until_ms))
		disks_realloc_requests(plane->disks, &session->port);
	session->hold.plain_until_ms = 0;
	remove_reason(session, IO_HOLD_PLAIN_DISK, "the kernel resends the I/O after the login");
}

/* ---- plane_ops ---- */

/* pathd does not time the outage of a remote port, so this asks sysfs. */
static uint32_t port_plain_timeout(struct plane *plane, const struct kernel_session *session,
				   uint64_t *until_ms)
{
	struct disk_port_status status;

	if (!disks_port_status(plane->disks, &session->port, &status) ||
	    status.hold_s == UINT32_MAX)
		return 0;
	if (status.failed && session->hold.since_ms != 0)
		*until_ms = session->hold.since_ms + status.hold_s * UINT64_C(1000);
	return status.hold_s;
}

/* A session with maps gets the long timeout as soon as one of its plain disks is in use. */
uint32_t kernel_session_plain_timeout(struct plane *plane, uint32_t session_id, uint64_t *until_ms)
{
	const struct kernel_session *session = kernel_session_find(plane, session_id);

	*until_ms = session ? session->hold.plain_until_ms : 0;
	if (session && session->has_remote_port)
		return port_plain_timeout(plane, session, until_ms);
	if (session && session->mapped)
		return timeout_for_plain_disks(session);
	return netlink_sessions_recovery_timeout(plane->kernel_sessions, session_id);
}

size_t kernel_session_unacked_luns(struct plane *plane, uint32_t session_id, uint64_t *luns,
				   size_t max)
{
	const struct kernel_session *session = kernel_session_find(plane, session_id);
	const size_t count = session ? session->unacked_count : 0;

	assert(max <= PLANE_UNACKED_LUNS_MAX);
	for (size_t i = 0; i < count && i < max; i++)
		luns[i] = session->unacked_luns[i];
	return count;
}

/* The kernel holds the I/O of all LUNs together, so only a deleted disk can release one of them. */
static void end_lun_drain(struct plane *plane, struct kernel_session *session, uint64_t lun)
{
	struct disk disk;

	kernel_session_barrier(plane, session->session_id, lun, false);
	if (kernel_session_is_draining(session) && (session->hold.reasons & IO_HOLD_PLAIN_DISK) &&
	    disks_find(plane->disks, &session->port, lun, &disk))
		kernel_path_release(plane, session, &disk);
}

void kernel_session_drained(struct plane *plane, uint32_t session_id, uint32_t nexus,
			    const uint64_t *lun)
{
	struct kernel_session *session = kernel_session_find(plane, session_id);

	if (!session)
		return;
	if (session->nexus > nexus)
		log_debug("hold %u: ignore the drain of nexus %u: the session has nexus %u",
			  session_id, nexus, session->nexus);
	else if (lun)
		end_lun_drain(plane, session, *lun);
	else
		kernel_hold_end_drain(plane, session, "the manager has released the writes");
}
