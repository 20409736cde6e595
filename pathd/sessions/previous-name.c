/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Switches a session between the new and the previous initiator name after the node was renamed.
 * previous-credentials.c decides which of them a login tries.
 */
#include <errno.h>
#include <string.h>

#include "maps/records/records.h"
#include "sessions.h"

static bool target_has_maps(const struct session *session)
{
	const struct map_record *record;

	list_for_each(record, &session->nexus.manager->maps->records, node)
		if (map_record_has_target(record, session->target->name))
			return true;
	return false;
}

/*
 * The target associates registered keys with the initiator name. After a reboot, they are given up
 * if the target rejects that name, because the node would otherwise never log in again.
 */
static bool keys_need_name(const struct session *session)
{
	const struct manager *manager = session->nexus.manager;
	const struct map_record *record;

	list_for_each(record, &manager->maps->records, node)
		if (record->caller_key.key != 0 &&
		    map_record_has_target(record, session->target->name) &&
		    (!session->nexus.rejected || notes_have_map(manager, record, NOTE_HAD_KEY)))
			return true;
	return false;
}

int previous_name_select(struct session *session, struct fault *fault)
{
	struct session_previous *previous = &session->previous;
	const char *now = session->identity.initiator_name;
	const char *name = previous->fallback_mask & USE_OLD_NAME
				   ? previous->name
				   : options_initiator(session->nexus.manager, session->options);

	/* Do not rename during a drain: the target associates the old writes with the name. */
	if (strcmp(name, now) == 0 || session->drain || session->identity.isid_pending ||
	    keys_need_name(session))
		return 0;
	if (!previous->name)
		previous->name = now;
	return session_rename(session, name, fault);
}

static bool has_verified_path(const struct session *session)
{
	const struct path *path;

	list_for_each(path, &session->nexus.paths, node)
		if (path->dsm.verified)
			return true;
	return false;
}

bool previous_name_on_settled(struct session *session)
{
	static const char why[] =
		"the target presents no LUNs to the new initiator name; logging in "
		"with the previous name. Update the target's configuration";
	struct session_previous *previous = &session->previous;
	struct manager *manager = session->nexus.manager;
	bool is_new;

	if (!previous->name || session->nexus.state != MANAGER_SESSION_UP ||
	    strcmp(previous->name, session->identity.initiator_name) == 0)
		return true;
	if (has_verified_path(session) || !target_has_maps(session)) {
		previous->name = NULL;
		previous_settings_clear_warning(session);
		login_store(session);
		return true;
	}
	previous->fallback_mask = USE_OLD_NAME;
	is_new = condition_raise(&session->nexus.origin, CONDITION_PREVIOUS_NAME, "%s", why);
	session_set_state(session, MANAGER_SESSION_LOGGING_OUT, is_new ? why : NULL);
	session_log_out(session, manager->setup.config->session.logout_drain_ms);
	return false;
}
