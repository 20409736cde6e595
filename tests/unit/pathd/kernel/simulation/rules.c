/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What must hold in every run. docs/testing.md lists the same rules. */
#include "simulation.h"

#include <string.h>

#define REACTION_MAX_MS 1500 /* our limit: after a failure is known, until the I/O avoids it */

/* The faults end before the no-path timeout, and a map that does not queue always has a working link. */
void rules_on_no_path(void)
{
	if (!model.table->queue)
		fail("a request has failed, although the map has a working path or must queue");
}

void rules_on_execute(const struct request *request)
{
	const struct link *link = request->link;

	/* The kernel itself resends the requests when iscsid logs in. */
	if (!link->is_verified && !host.uses_iscsid)
		fail("a request was sent on session %u before its connection was verified",
		     link->id);
	if (!request->lost_on)
		return;
	if (request->awaits_drain)
		fail("a write of session %u was resent before the end of its drain",
		     request->lost_on->id);
	if (now_ms() < request->lost_ms + RESEND_MIN_MS)
		fail("a write of session %u was resent within %d ms, without a drain",
		     request->lost_on->id, RESEND_MIN_MS);
}

/* After a restart, pathd does not know the kind of target until it has probed the path. */
void rules_on_drop(const struct link *link, uint64_t silent_ms)
{
	const bool would_hold_writes = host.has_slow_drain && requests_count_writes(link) > 0;

	if (!manager_has_path(link) || silent_ms >= NOP_TIMEOUT_MS - REACTION_MAX_MS)
		return;
	if (would_hold_writes)
		fail("session %u was dropped in a brief fault, although a slow drain then holds its writes",
		     link->id);
	if (link->has_passthrough)
		fail("session %u was dropped in a brief fault, so a command from SG_IO is repeated",
		     link->id);
}

/* ---- plain disks ---- */

/* The faults end before the timeout of a disk whose user pathd knows. */
void rules_on_offline(const struct link *link)
{
	if (host.uses_iscsid || link->disks[PLAIN_LUN].device == 0)
		return;
	if (!host.hides_plain_user || now_ms() < link->peer_holds_until_ms)
		fail("a brief outage of session %u has failed the I/O of its plain disk", link->id);
}

static void check_release(const struct link *link)
{
	static uint64_t since_ms[LINKS_MAX];
	const bool pathd_could_act = !host.uses_iscsid && manager_is_running() &&
				     !daemon_is_stalled() && !manager_is_draining(link);

	if (!pathd_could_act || link->state != LINK_BLOCKED || requests_count(link) == 0)
		since_ms[link->id] = now_ms();
	else if (now_ms() > since_ms[link->id] + REACTION_MAX_MS)
		fail("session %u still holds requests of the map after its drain", link->id);
}

/* ---- table loads ---- */

static bool is_known_to_be_dead(const struct link *link)
{
	return link->state == LINK_BLOCKED || link->is_unresponsive;
}

static bool has_usable_path_in_table(void)
{
	for (size_t i = 0; i < host.link_count; i++) {
		const struct link *link = &model.links[i];

		if (link_works(link) && manager_has_usable_path(link) &&
		    dm_table_find(model.table, link->disks[MAP_LUN].device))
			return true;
	}
	return false;
}

static void check_load(const struct link *link)
{
	static uint64_t since_ms[LINKS_MAX];
	const bool is_harmful = model.is_suspending && is_known_to_be_dead(link) &&
				requests_count(link) > 0 && has_usable_path_in_table();

	if (!is_harmful || daemon_is_stalled())
		since_ms[link->id] = now_ms();
	else if (now_ms() > since_ms[link->id] + REACTION_MAX_MS)
		fail("a table load stops all I/O while it waits for session %u, which is known to be dead",
		     link->id);
}

void rules_on_tick(void)
{
	for (size_t i = 0; i < host.link_count; i++) {
		check_load(&model.links[i]);
		check_release(&model.links[i]);
	}
}

/* ---- recovery ---- */

const char *rules_find_unrecovered(void)
{
	const struct dm_table *table = model.table;

	if (!table || table->path_count != host.link_count)
		return "the table does not have one path for each session";
	for (size_t i = 0; i < table->path_count; i++) {
		const struct link *link = link_of_disk(table->paths[i].device);

		if (!table->paths[i].active || !link || !link_works(link))
			return "a path of the table is failed or does not work";
	}
	if (strcmp(table->selector, manager_policy()->selector) != 0)
		return "the table does not have the selector of the policy";
	if (table->queue != (host.no_path != PLANE_NO_PATH_FAIL))
		return "the queueing of the table differs from the no-path policy";
	return model.is_suspending ? "a table load is still waiting" : NULL;
}
