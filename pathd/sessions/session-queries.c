/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds sessions, and derives values from their state. Nothing here changes a session. */
#include "base/array.h"
#include "host/interface.h"
#include "sessions.h"

struct session *nexus_session(struct nexus *nexus)
{
	return nexus && nexus->kind == NEXUS_ISCSI ? container_of(nexus, struct session, nexus)
						   : NULL;
}

struct session *session_by_id(struct manager *manager, uint32_t session_id)
{
	return nexus_session(nexus_by_id(manager, session_id));
}

struct session *session_at_slot(const struct target *target, uint16_t slot)
{
	struct session *session;

	list_for_each(session, &target->sessions, of_target)
		if (session->identity.slot == slot)
			return session;
	return NULL;
}

bool target_has_session_up(const struct target *target)
{
	const struct session *session;

	list_for_each(session, &target->sessions, of_target)
		if (session->nexus.number != 0)
			return true;
	return false;
}

uint32_t session_portal_group(const struct session *session)
{
	const struct iscsi_address *address = &session->identity.address;

	return address->has_tag ? address->tag : STORE_GROUP_UNKNOWN;
}

bool session_kept_by_plane(const struct session *session)
{
	return plane_traits(session->nexus.manager)->outlives_daemon;
}

/* A data plane whose sessions outlive the daemon also keeps their writes in order. */
bool session_needs_crash_recovery(const struct session *session)
{
	return !session_kept_by_plane(session);
}

bool session_is_on_link(const struct session *session, const char *interface)
{
	const struct iscsi_address *address = &session->identity.address;
	union resolve_address to;

	return resolve_numeric(address->host, address->port, &to) == 0 &&
	       interface_is_on_link(interface, &to);
}

const char *previous_name_or_current(const struct session *session)
{
	return session->previous.name ? session->previous.name : session->identity.initiator_name;
}

void session_backoff_state(const struct session *session, struct backoff_state *out)
{
	const struct config_session *config = &session->nexus.manager->setup.config->session;

	*out = (struct backoff_state){
		.age_ms = manager_now_ms(session->nexus.manager) - session->retry.down_since_ms,
		.login_ms = session->nexus.ever_connected ? MAX_OF(session->link.login_ms, 1U) : 0,
		.pause_ms = session->retry.pause_ms,
		.pause_min_ms = config->reconnect_min_ms,
		.pause_max_ms = config->reconnect_max_ms,
	};
}
