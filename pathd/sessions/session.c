/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Session lifecycle. A session is an I_T nexus that pathd keeps logged in. Its ID and ISID stay the
 * same across reconnects, and the ISID is stored in the state database before its first use.
 */
#include "sessions.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "maps/identity/identity.h"
#include "maps/paths/paths.h"
#include "maps/records/records.h"
#include "stale-records.h"
#include "util/log.h"
#include "util/memory.h"
#include "util/timer.h"

struct session *nexus_session(struct nexus *nexus)
{
	return nexus && nexus->kind == NEXUS_ISCSI ? container_of(nexus, struct session, nexus)
						   : NULL;
}

struct session *session_by_id(struct manager *manager, uint32_t session_id)
{
	return nexus_session(nexus_by_id(manager, session_id));
}

bool target_has_session_up(const struct target *target)
{
	const struct session *session;

	list_for_each(session, &target->sessions, of_target)
		if (session->nexus.number != 0)
			return true;
	return false;
}

struct session *session_at_slot(const struct target *target, uint16_t slot)
{
	struct session *session;

	list_for_each(session, &target->sessions, of_target)
		if (session->identity.slot == slot)
			return session;
	return NULL;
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

/* ---- storing the ISID ---- */

struct isid_change {
	struct manager *manager;
	uint32_t session_id;
	struct store_isid isid;
};

static void on_isid_stored(void *owner, int code, const struct fault *fault)
{
	cleanup(freep) struct isid_change *change = owner;
	struct session *session = session_by_id(change->manager, change->session_id);

	if (code == 0)
		isids_stored(change->manager->isids, &change->isid);
	if (!session || !iscsi_isid_equal(&session->identity.isid, &change->isid.isid))
		return; /* the session was removed or changed its ISID meanwhile */
	session->identity.isid_pending = false;
	/* A full local disk must not prevent the login. Crash recovery lacks the session meanwhile. */
	if (code < 0 && session->identity.isid_stored)
		log_line(LOG_LEVEL_WARNING,
			 "session %u: cannot store the session in the state database for recovery "
			 "after a crash of pathd: %s",
			 session->nexus.id, fault->text);
	session->identity.open = code == 0 || session->identity.isid_stored;
	session->identity.isid_stored |= code == 0;
	code = session->identity.isid_stored ? 0 : code;
	if (session->nexus.state != MANAGER_SESSION_CONNECTING) { /* an adopted session */
		const struct store_change put = { .op = STORE_PUT,
						  .table = &store_isids,
						  .isid = change->isid };

		if (code < 0)
			manager_store(change->manager, &put, 1, NULL, NULL);
		return;
	}
	if (code < 0) {
		struct fault prefixed = *fault;

		fault_prefix(&prefixed, "cannot store the session's ISID");
		session_on_failure(session, &prefixed, ISCSI_LOGIN_RETRY_NEVER);
	} else {
		session_connect(session, false);
	}
}

static void fill_isid_record(const struct session *session, const struct iscsi_isid *isid,
			     struct store_isid *out)
{
	session_nexus_key(session, out);
	out->isid = *isid;
}

static void fill_number_record(const struct session *session, struct store_session_number *out)
{
	strcpy(out->target_name, session->target->name);
	out->slot = session->identity.slot;
	out->number = (uint16_t)session->nexus.id;
}

void session_store_isid(struct session *session)
{
	struct store_change puts[] = { { .op = STORE_PUT, .table = &store_isids },
				       { .op = STORE_PUT, .table = &store_session_numbers },
				       { .op = STORE_PUT, .table = &store_open_nexuses } };
	cleanup(freep) struct isid_change *change = NULL;

	if (session->identity.isid_pending)
		return;
	change = memory_new(sizeof(*change));
	change->manager = session->nexus.manager;
	change->session_id = session->nexus.id;
	fill_isid_record(session, &session->identity.isid, &change->isid);
	puts[0].isid = change->isid;
	fill_number_record(session, &puts[1].session_number);
	session_open_nexus(session, &puts[2].open_nexus);
	/* With a stored ISID, the login proceeds even if this write fails. */
	puts[2].retry = session->identity.isid_stored;
	manager_store(session->nexus.manager, puts, session_needs_crash_recovery(session) ? 3 : 2,
		      on_isid_stored, change);
	session->identity.isid_pending = true;
	take(change);
}

/*
 * Uses the ISID @kept of an existing session, unless it conflicts with the stored ISIDs. In that
 * case the next login uses the stored one.
 */
static int find_isid(struct session *session, const struct iscsi_isid *kept,
		     struct store_isid *isid, bool *is_new)
{
	const struct session_identity *identity = &session->identity;
	struct isids *isids = session->nexus.manager->isids;

	if (kept) {
		fill_isid_record(session, kept, isid);
		if (isids_adopt(isids, isid, is_new) == 0)
			return 0;
	}
	return isids_choose(isids, identity->initiator_name, session->target->name, identity->slot,
			    isid, is_new);
}

static int choose_isid(struct session *session, const struct iscsi_isid *kept, struct fault *fault)
{
	struct session_identity *identity = &session->identity;
	struct store_isid isid;
	bool is_new;
	int code = find_isid(session, kept, &isid, &is_new);

	if (code < 0)
		return fault_set(fault, code, "cannot allocate an ISID for %s: %s",
				 session->target->name, strerror(-code));
	identity->isid = identity->login_isid = isid.isid;
	identity->isid_stored = !is_new;
	if (is_new)
		session_store_isid(session);
	return 0;
}

/*
 * Stores the session ID if the slot's usual ID was taken, so that the new one survives a restart.
 */
static void store_session_id(const struct session *session)
{
	struct manager *manager = session->nexus.manager;
	struct store_change put = { .op = STORE_PUT, .table = &store_session_numbers };

	fill_number_record(session, &put.session_number);
	if (isids_renumber(manager->isids, &put.session_number) && !session->identity.isid_pending)
		manager_store(manager, &put, 1, NULL, NULL);
}

/* ---- creation and destruction ---- */

void session_note_auth(struct session *session)
{
	const enum store_auth own = session->options->credentials.auth;
	const bool only_foreign_login = session->logins == 0 && session->foreign_login;

	session->nexus.auth = (struct nexus_auth){
		.known = session->logins > 0 || session->foreign_login,
		.current = session->nexus.number != 0 || only_foreign_login ? session->link.auth
									    : own,
		.next = own,
		.learned_address = session->identity.all_portals &&
				   known_portal_origin(session->target,
						       &session->identity.address) ==
					   STORE_PORTAL_LEARNED,
	};
}

void session_set_interface(struct session *session, const char *from)
{
	struct session_identity *identity = &session->identity;
	char *name = memory_new(strlen(identity->portal) + sizeof(" from ") + strlen(from));

	sprintf(name, *from ? "%s from %s" : "%s", identity->portal, from);
	free(identity->name);
	identity->name = name;
	snprintf(identity->from, sizeof(identity->from), "%s", from);
}

int session_rename(struct session *session, const char *name, struct fault *fault)
{
	const char *kept = node_intern_name(session->nexus.manager, name);

	session_close_nexus(session);
	session->identity.initiator_name = kept;
	session->nexus.initiator.name = kept;
	return choose_isid(session, NULL, fault);
}

int session_new(struct manager *manager, const struct session_request *request,
		struct session **out, struct fault *fault)
{
	struct session *session = memory_new(sizeof(*session));
	char portal[ISCSI_ADDRESS_TEXT_SIZE];
	struct store_options options;
	int code;

	options_for_session(request->target, request->address, request->options, &options);
	iscsi_address_format(request->address, false, portal);
	list_init(&session->login_commands);
	session->target = request->target;
	session->options = options_share(manager, &options);
	session->nexus.login_id = request->login_id;
	session->nexus.expected = request->expected;
	session->boot_login_id =
		store_next_login_id(manager->setup.store); /* preserves the order after a restart */
	session->identity.slot = request->slot;
	session->identity.adapter = options_value(manager, &options, LOGIN_ADAPTER);
	session->identity.all_portals = request->all_portals;
	session->identity.open_group = STORE_GROUP_UNKNOWN;
	session->identity.address = *request->address;
	session->identity.portal = text_copy(portal);
	session->identity.initiator_name = node_intern_name(manager, request->initiator_name);
	session->nexus.transport = "iscsi";
	session->nexus.target = request->target->name;
	session->nexus.portal = session->identity.portal;
	session->nexus.interface = session->link.interface;
	session->nexus.from = session->identity.from;
	session->nexus.peer = &session->link.peer;
	session->nexus.address = &session->identity.address;
	session->nexus.initiator.name = session->identity.initiator_name;
	session->nexus.options = &session->options;
	login_update_acknowledgement(session);
	session->nexus.initiator.isid = &session->identity.login_isid;
	admission_request_init(&session->admission, &request->target->logins_running,
			       session_on_admitted);
	request->target->session_count++;
	list_append(&request->target->sessions, &session->of_target);
	list_append(&manager->sessions->all, &session->node);
	code = nexus_init(manager, &session->nexus, NEXUS_ISCSI,
			  isids_number(manager->isids, request->target->name, request->slot),
			  fault);
	if (code == 0) {
		session_set_interface(session, request->from ? request->from : "");
		session->retry.timer = timer_new(manager->setup.event, session_on_timer, session);
		code = choose_isid(session, request->isid, fault);
	}
	if (code < 0) {
		session_free(session);
		return code;
	}
	store_session_id(session);
	session_note_auth(session);
	login_claim_records(session);
	login_set_logged_out(session, false);
	previous_secret_restore(session);
	crash_recovery_attach_session(session);
	session_restore_losses(session);
	*out = session;
	return 0;
}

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

	if (!manager->setup.plane_ops->host || ending->wanted || !ending->ever_connected)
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
	previous_credentials_discard(session);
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

	nexus_set_state(&session->nexus, MANAGER_SESSION_LOGGING_OUT,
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
	nexus_set_state(&session->nexus, MANAGER_SESSION_LOGGING_OUT, "ended");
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
	const struct plane_host_ops *host = session->nexus.manager->setup.plane_ops->host;

	return !session->nexus.wanted && session->nexus.number == 0 &&
	       !(host && session->discarded);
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

void session_on_settled(struct session *session)
{
	char text[NEXUS_SUMMARY_SIZE];

	if (!previous_name_on_settled(session))
		return;
	nexus_summarize(&session->nexus, text);
	crash_recovery_on_settled(session);
	session_reply_to_logins(session, text, NULL);
}

void sessions_init(struct manager_sessions *sessions)
{
	list_init(&sessions->login_records);
	list_init(&sessions->all);
	list_init(&sessions->write_drains);
}
