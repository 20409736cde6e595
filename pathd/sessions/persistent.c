/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Stored logins. A persistent login is restored at every start until it is removed by command,
 * unless it was logged out since the host booted.
 *
 * Other logins are stored too, but only until the host reboots or their session is removed, so that
 * a daemon that was upgraded or killed restores all sessions.
 */
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "stale-records.h"
#include "util/memory.h"
#include "util/run-state.h"
#include "maps/paths/paths.h"
#include "maps/records/records.h"

static struct run_key logout_key(const struct login_record *record)
{
	return run_key("logged-out %llu %s", (unsigned long long)record->id, record->target->name);
}

static void set_logged_out(const struct login_record *record, bool logged_out)
{
	run_state_set(record->target->manager->setup.run_state, logout_key(record),
		      logged_out ? "" : NULL);
}

bool login_is_logged_out(const struct login_record *record)
{
	return run_state_get(record->target->manager->setup.run_state, logout_key(record));
}

struct login_record *login_record_at(const struct target *target, uint16_t slot)
{
	struct login_record *record;

	list_for_each(record, &target->login_records, of_target)
		if (record->slot == slot)
			return record;
	return NULL;
}

void login_record_add(struct manager *manager, const struct login_record *from)
{
	struct login_record *old = login_record_at(from->target, from->slot);
	struct login_record *record = memory_new(sizeof(*record));

	*record = *from;
	record->options = options_share(manager, from->options);
	if (old && old->id == from->id) {
		record->previous = old->previous;
		old->previous = (struct previous_credentials){ 0 };
		if (!session_at_slot(from->target, from->slot) &&
		    !options_same_credentials(manager, old->options, record->options))
			previous_credentials_save_in_record(record, old->options);
		login_record_free(old);
	}
	list_append(&manager->sessions->login_records, &record->node);
	list_append(&record->target->login_records, &record->of_target);
}

void login_record_free(struct login_record *record)
{
	set_logged_out(record, false);
	previous_credentials_free(record->target->manager, &record->previous);
	options_unshare(record->options);
	list_remove(&record->node);
	list_remove(&record->of_target);
	free(record);
}

/* Returns the session's persistent record, or NULL. */
static struct login_record *record_of(const struct session *session)
{
	struct login_record *record = login_record_at(session->target, session->identity.slot);

	return record && record->id == session->nexus.login_id ? record : NULL;
}

void login_set_logged_out(const struct session *session, bool logged_out)
{
	const struct login_record *record = login_record_at(session->target,
							    session->identity.slot);

	if (record)
		set_logged_out(record, logged_out);
}

/* The next daemon adopts a kernel session, but a session of the engine leaves no other trace. */
void login_note_connected(const struct session *session)
{
	const struct manager *manager = session->nexus.manager;

	if (!plane_traits(manager)->outlives_daemon)
		run_state_set(manager->setup.run_state,
			      notes_nexus_key(&session->nexus, "connected"), "");
}

bool login_has_succeeded(const struct session *session)
{
	return session->nexus.ever_connected ||
	       run_state_get(session->nexus.manager->setup.run_state,
			     notes_nexus_key(&session->nexus, "connected"));
}

bool logins_use_fallback(const struct target *target)
{
	const struct session *session;

	list_for_each(session, &target->sessions, of_target)
		if (session->nexus.ever_connected &&
		    known_portal_origin(target, &session->identity.address) ==
			    STORE_PORTAL_FALLBACK)
			return true;
	return false;
}

bool login_needs_acknowledgement(const struct session *session)
{
	const struct login_record *record = record_of(session);
	const bool is_unacknowledged = record ? !record->acknowledged : session->kept_for_boot;

	return is_unacknowledged && !session->nexus.expected &&
	       !logins_use_fallback(session->target);
}

void login_update_acknowledgement(struct session *session)
{
	struct login_record *record = session->target ? record_of(session) : NULL;
	const struct store_change change = { .op = STORE_UPDATE,
					     .table = &store_login_acknowledged,
					     .login.id = session->nexus.login_id,
					     .login.acknowledged = false };

	if (record && record->acknowledged && session->nexus.ever_connected) {
		record->acknowledged = false;
		manager_store(session->nexus.manager, &change, 1, NULL, NULL);
	}
	nexus_set_acknowledged(&session->nexus, record && record->acknowledged);
}

void login_mark_reachable(struct session *session)
{
	struct login_record *record = record_of(session);
	const struct store_change change = { .op = STORE_UPDATE,
					     .table = &store_login_expected,
					     .login.id = session->nexus.login_id,
					     .login.expected = true };

	if (session->nexus.expected)
		return;
	session->nexus.expected = true;
	if (session->kept_for_boot)
		login_keep_for_boot(session);
	if (!record)
		return;
	record->expected = true;
	manager_store(session->nexus.manager, &change, 1, NULL, NULL);
}

void login_record_delete(struct manager *manager, struct login_record *record)
{
	struct target *target = record->target;

	login_remove_record(manager, record->id);
	login_record_free(record);
	stale_records_on_logout(target);
	target_free_if_unused(target);
}

/* ---- boot-scoped records ---- */

void login_put_record(const struct session *session, uint64_t id,
		      const struct store_options *options, bool is_previous)
{
	const struct session_identity *identity = &session->identity;
	const struct login_record *record = record_of(session);
	struct manager *manager = session->nexus.manager;
	struct store_change put = { .op = STORE_PUT, .table = &store_logins };
	struct store_login *login = &put.login;

	login->id = id;
	login->is_previous = is_previous;
	snprintf(login->initiator_name, sizeof(login->initiator_name), "%s",
		 previous_name_or_current(session));
	memcpy(login->target_name, session->target->name, sizeof(login->target_name));
	if (session->nexus.login_id == 0)
		memcpy(login->boot, manager->node.boot_id, sizeof(login->boot));
	login->address = identity->address;
	login->slot = identity->slot;
	strcpy(login->from, identity->from);
	login->expected = session->nexus.expected;
	login->acknowledged = record && record->acknowledged;
	login->all_portals = identity->all_portals;
	login->options = *options;
	if (record)
		memcpy(login->file, record->file, sizeof(login->file));
	manager_store(manager, &put, 1, NULL, NULL);
}

void login_store(const struct session *session)
{
	struct login_record *record = record_of(session);

	if (record) {
		const struct store_options *options = options_share(session->nexus.manager,
								    session->options);

		options_unshare(record->options);
		record->options = options;
	}
	if (session->nexus.login_id != 0 || session->kept_for_boot)
		login_put_record(session,
				 session->nexus.login_id ? session->nexus.login_id
							 : session->boot_login_id,
				 session->options, false);
}

void login_keep_for_boot(struct session *session)
{
	if (session->nexus.login_id != 0 || !*session->nexus.manager->node.boot_id)
		return;
	session->kept_for_boot = true;
	login_put_record(session, session->boot_login_id, session->options, false);
}

void login_remove_record(struct manager *manager, uint64_t id)
{
	const struct store_change removal = { .op = STORE_DELETE,
					      .table = &store_logins,
					      .login = { .id = id } };

	manager_store(manager, &removal, 1, NULL, NULL);
}

void login_drop_for_boot(struct session *session)
{
	if (session->kept_for_boot)
		login_remove_record(session->nexus.manager, session->boot_login_id);
	session->kept_for_boot = false;
}

void login_claim_records(struct session *session)
{
	struct login_record *record = login_record_at(session->target, session->identity.slot);

	if (!record)
		return;
	session->previous.credentials = record->previous;
	record->previous = (struct previous_credentials){ 0 };
	if (!record->boot_scoped)
		return;
	session->boot_login_id = record->id;
	session->kept_for_boot = true;
	session->nexus.login_id = 0;
	login_record_free(record);
}

void login_release_records(struct session *session)
{
	struct login_record *record = login_record_at(session->target, session->identity.slot);

	if (record && !record->previous.options)
		record->previous = session->previous.credentials;
	else
		previous_credentials_free(session->nexus.manager, &session->previous.credentials);
	session->previous.credentials = (struct previous_credentials){ 0 };
}

void logins_drop_new(struct target *target)
{
	struct session *session;

	list_for_each(session, &target->sessions, of_target) {
		struct login_record *record = record_of(session);

		if (!record || !session->has_new_record)
			continue;
		session->nexus.login_id = 0;
		login_record_delete(target->manager, record);
	}
}
