/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Records and reports the state of a nexus. It neither starts nor stops the work of its paths. */
#include "base/cleanup.h"
#include "paths.h"
#include "util/timer.h"

void nexus_adoption_begin(struct nexus *nexus)
{
	assert(nexus->adoption.state == NEXUS_ADOPTION_NONE);
	nexus->adoption.state = NEXUS_ADOPTION_AWAITED;
	nexus->adoption.number = nexus->number; /* a session is connected only afterwards */
	nexus->manager->maps->adopting++;
}

void nexus_adoption_end(struct nexus *nexus)
{
	if (nexus->adoption.state != NEXUS_ADOPTION_AWAITED)
		return;
	assert(nexus->manager->maps->adopting > 0);
	nexus->adoption.state = NEXUS_ADOPTION_LATE;
	nexus->manager->maps->adopting--;
	manager_settle_soon(nexus->manager);
}

void nexus_log_state(struct nexus *nexus, enum manager_session_state before,
		     enum manager_session_state state, const char *why)
{
	const bool lost = state == MANAGER_SESSION_RECONNECTING || state == MANAGER_SESSION_FAILED;

	origin_state_event(&nexus->origin, EVENT_STATE_CHANGE,
			   lost ? MANAGER_EVENT_WARNING : MANAGER_EVENT_INFO,
			   manager_session_state_name(before), manager_session_state_name(state),
			   "%s%s%s: %s", nexus_shown_target(nexus), nexus->portal[0] ? " at " : "",
			   nexus->portal, why);
}

void nexus_set_state(struct nexus *nexus, enum manager_session_state state, const char *why)
{
	const enum manager_session_state before = nexus->state;

	if (state == before)
		return;
	/* A connection is probed once, and is up only after that. It can fail in any state. */
	assert(state != MANAGER_SESSION_PROBING ||
	       (before != MANAGER_SESSION_UP && before != MANAGER_SESSION_LOGGING_OUT));
	assert(state != MANAGER_SESSION_UP || before == MANAGER_SESSION_PROBING);
	nexus->state = state;
	nexus->since_us = wall_clock_us();
	nexus_update_missing(nexus);
	if (why)
		nexus_log_state(nexus, before, state, why);
}

void nexus_complete_rescan(struct nexus *nexus, const char *text, const struct fault *fault)
{
	command_part_session(nexus->rescan_command,
			     nexus->portal[0] ? nexus->portal : nexus->target, text, nexus->id,
			     fault);
	command_release(take(nexus->rescan_command));
}

void nexus_summarize(const struct nexus *nexus, char text[NEXUS_SUMMARY_SIZE])
{
	const size_t count = nexus->paths_by_lun.count;
	const struct path *path;
	size_t usable = 0;

	list_for_each(path, &nexus->paths, node)
		usable += path_allows(path, PATH_HOLDS_SERVICE);
	snprintf(text, NEXUS_SUMMARY_SIZE, "session %u, %zu path%s, %zu usable", nexus->id, count,
		 count == 1 ? "" : "s", usable);
}
