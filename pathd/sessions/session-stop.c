/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Stops a session: cancels its login, logs it out, removes it and frees it. */
#include "sessions.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "maps/identity/identity.h"
#include "maps/paths/paths.h"
#include "maps/records/records.h"
#include "stale-records.h"
#include "util/timer.h"

void session_cancel_login(struct session *session)
{
	login_driver_cancel(take(session->link.driver));
	admission_release(session->nexus.manager->admission, &session->admission);
}

void session_reply_to_logins(struct session *session, const char *detail, const struct fault *fault)
{
	if (fault && session->retry.no_response && !session->nexus.expected)
		commands_part_unreachable(&session->login_commands, session->identity.name, fault);
	else
		commands_part_session(&session->login_commands, session->identity.name, detail,
				      session->nexus.id, fault);
	commands_release(&session->login_commands);
}

/* ---- destruction ---- */

/*
 * Makes the data plane discard its state for the session, now or after the logout. Acts only once.
 */
static void discard_in_plane(struct session *session)
{
	struct manager *manager = session->nexus.manager;

	if (manager->setup.plane_ops->host && !session->discarded)
		manager->setup.plane_ops->host->session_discard(manager->plane, session->nexus.id);
	session->discarded = true;
}

static bool has_other_nexus(const struct map_record *record, const struct nexus *ending)
{
	const struct nexus *nexus;

	list_for_each(nexus, &ending->manager->maps->nexuses, node)
		if (nexus != ending && map_record_has_target(record, nexus_array_name(nexus)))
			return true;
	return false;
}

/*
 * Abandons the maps from before the daemon's start that have had no path since and that no other
 * nexus can reach. This happens only for a session that is deliberately removed, not after a failed
 * login.
 */
static void abandon_maps(const struct nexus *ending)
{
	struct manager *manager = ending->manager;
	const struct map_record *record;

	if (!plane_traits(manager)->outlives_daemon || ending->wanted || !ending->ever_connected)
		return;
	list_for_each(record, &manager->maps->records, node)
		if (map_record_has_target(record, nexus_array_name(ending)) &&
		    !has_other_nexus(record, ending))
			manager->setup.plane_ops->host->map_abandon(manager->plane,
								    map_dm_wwid(record), true);
}

void session_free(struct session *session)
{
	struct manager *manager = session->nexus.manager;
	struct target *target = session->target;
	const bool logged_out = !session->nexus.wanted && !manager->life.closing;

	assert(session->nexus.number == 0 || manager->life.closing);
	write_drain_detach_session(session);
	session_cancel_login(session);
	if (!manager->life.closing)
		abandon_maps(&session->nexus);
	nexus_clear(&session->nexus);
	if (!manager->life.closing) {
		login_drop_for_boot(session);
		discard_in_plane(session);
		write_drain_delete_note(session);
		session_close_nexus(session);
		if (manager->setup.plane_ops->session_release)
			manager->setup.plane_ops->session_release(manager->plane,
								  session->nexus.id);
	}
	commands_release(&session->login_commands);
	command_release(session->logout_command);
	login_release_records(session);
	sd_event_source_disable_unref(session->retry.timer);
	free(session->link.negotiated);
	free(session->link.moved_to);
	free(session->identity.portal);
	free(session->identity.name);
	options_unshare(session->options);
	list_remove(&session->node);
	list_remove(&session->of_target);
	free(session);
	if (--target->session_count == 0)
		portal_checks_stop(target);
	if (logged_out)
		stale_records_on_logout(target);
	if (!manager->life.closing)
		target_free_if_unused(target);
}

/* ---- logout and removal ---- */

void session_log_out(struct session *session, uint32_t drain_ms)
{
	struct manager *manager = session->nexus.manager;
	const uint32_t response_ms = 2000; /* our limit for the Logout Response */
	struct path *path;
	struct path *after;

	session_set_state(session, MANAGER_SESSION_LOGGING_OUT,
			  session->nexus.wanted ? "logout requested by the target" : "logging out");
	list_for_each_safe(path, after, &session->nexus.paths, node) {
		struct dsm_path_event event = { .kind = DSM_PATH_NEXUS_DOWN };

		path_event(path, &event);
	}
	/* Publish tables without this session's paths before the data plane stops sending on it. */
	while (sessions_reconcile_next_map(manager))
		;
	if (!session->nexus.wanted)
		discard_in_plane(session);
	manager->setup.plane_ops->session_logout(manager->plane, session->nexus.id, drain_ms);
	timer_set(session->retry.timer, manager_now_ms(manager) + drain_ms + response_ms);
}

static void report_logged_out(struct session *session)
{
	command_part_session(session->logout_command, session->identity.name,
			     session->nexus.login_id
				     ? "logged out until the next boot (persistent login)"
				     : "logged out",
			     session->nexus.id, NULL);
	session_reply_to_logins(session, NULL,
				&(struct fault){ .code = -ECANCELED,
						 .text = "cancelled by a logout" });
}

void session_remove(struct session *session)
{
	struct manager *manager = session->nexus.manager;

	login_drop_for_boot(session);
	session->nexus.wanted = false;
	if (session->nexus.number != 0) {
		if (session->nexus.state != MANAGER_SESSION_LOGGING_OUT)
			session_log_out(session, manager->setup.config->session.logout_drain_ms);
		return;
	}
	write_drain_detach_session(session);
	session_cancel_login(session);
	timer_stop(session->retry.timer);
	login_set_logged_out(session, session->nexus.login_id != 0);
	report_logged_out(session);
	session_set_state(session, MANAGER_SESSION_LOGGING_OUT, "ended");
	session_free(session);
}

void session_remove_after_drain(struct session *session)
{
	const struct path *path;

	if (session->nexus.number != 0 || !write_drain_can_confirm(session)) {
		session_remove(session);
		return;
	}
	login_drop_for_boot(session);
	session->nexus.wanted = false;
	list_for_each(path, &session->nexus.paths, node)
		map_touch(path->map);
}

/*
 * The removal cannot be cancelled once the data plane has been instructed to discard the session.
 */
bool session_can_cancel_removal(const struct session *session)
{
	return !session->nexus.wanted && session->nexus.number == 0 &&
	       !(session_kept_by_plane(session) && session->discarded);
}

void session_cancel_removal(struct session *session)
{
	const struct path *path;

	session->nexus.wanted = true;
	session->discarded = false;
	login_keep_for_boot(session);
	command_part_session(session->logout_command, session->identity.name, NULL,
			     session->nexus.id,
			     &(struct fault){ .code = -ECANCELED,
					      .text = "cancelled by a new login" });
	command_release(take(session->logout_command));
	list_for_each(path, &session->nexus.paths, node)
		map_touch(path->map);
}
