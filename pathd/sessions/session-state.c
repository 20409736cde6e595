/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Changes the state of a session, and asserts that the change is legal. README.md lists the
 * transitions.
 */
#include <assert.h>

#include "maps/paths/paths.h"
#include "sessions.h"

static bool is_down_state(enum manager_session_state state)
{
	return state == MANAGER_SESSION_CONNECTING || state == MANAGER_SESSION_RECONNECTING ||
	       state == MANAGER_SESSION_FAILED;
}

static bool may_enter(const struct session *session, enum manager_session_state state)
{
	const bool has_connection = session->nexus.number != 0;

	switch (state) {
	case MANAGER_SESSION_CONNECTING:
	case MANAGER_SESSION_FAILED:
		return !has_connection && is_down_state(session->nexus.state);
	case MANAGER_SESSION_RECONNECTING:
		return !has_connection;
	case MANAGER_SESSION_LOGGING_OUT:
		return has_connection || !session->nexus.wanted;
	case MANAGER_SESSION_PROBING:
	case MANAGER_SESSION_UP:
		break; /* only maps/paths/nexus.c enters these */
	}
	return false;
}

void session_set_state(struct session *session, enum manager_session_state state, const char *why)
{
	assert(may_enter(session, state));
	nexus_set_state(&session->nexus, state, why);
}
