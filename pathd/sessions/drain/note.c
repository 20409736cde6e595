/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Passes the progress of a write drain to the next daemon, in the kernel data plane.
 *
 * Each session that is down has a note (util/run-state.h) with the LUNs that still wait. The other
 * LUNs had no unacknowledged writes, or have completed their drain. That must never cover later
 * writes. So the note is deleted at the next login, and because the deletion could be lost, it is
 * valid only while the kernel reports the same outage ID. Without a valid note, the drain starts
 * again for every LUN that may have such writes.
 */
#include "write-drain.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "util/memory.h"
#include "util/run-state.h"

/* The note is the outage ID, and with a drain HEAD_FORMAT and a LUN_FORMAT for each waiting LUN. */
#define HEAD_FORMAT " %u %u %d %d"
#define LUN_LABEL " lun=%016" PRIx64
#define LUN_FORMAT LUN_LABEL " %" PRIu64 " %" PRIu64 " %u %u %u %u %u %u %d"
#define PART_SIZE 160 /* for each of these */

static struct run_key key_of(const struct session *session)
{
	return run_key("drain %u %s", session->nexus.id, session->target->name);
}

static bool read_outage_id(const struct session *session, uint64_t *id)
{
	const struct manager *manager = session->nexus.manager;
	const struct plane_host_ops *host = manager->setup.plane_ops->host;

	return host && host->session_outage_id(manager->plane, session->nexus.id, id);
}

static void format_drain(const struct write_drain *drain, char *text)
{
	text += sprintf(text, HEAD_FORMAT, drain->machine.portal_group, drain->resend_delay_s,
			drain->portal_reachable, drain->portal_responded);
	for (size_t i = 0; i < drain->count; i++) {
		const struct dsm_drain_lun *lun = &drain->luns[i].machine;

		if (!dsm_drain_lun_is_finished(lun))
			text += sprintf(text, LUN_FORMAT, drain->luns[i].lun, lun->tick_ms,
					lun->lost_ms, lun->total_ms, lun->silent_ms,
					lun->refused_ms, lun->no_session_ms, lun->credit_ms,
					lun->usable_ms, lun->unanswered);
	}
}

void write_drain_save(const struct session *session)
{
	const struct write_drain *drain = session->drain;
	cleanup(freep) char *text = NULL;
	uint64_t id;

	if (session->nexus.number == 0 && read_outage_id(session, &id))
		text = memory_new_array(1 + (drain ? drain->count : 0), PART_SIZE);
	if (text)
		sprintf(text, "%" PRIu64, id);
	if (text && drain)
		format_drain(drain, text + strlen(text));
	run_state_set(session->nexus.manager->setup.run_state, key_of(session), text);
}

void write_drain_delete_note(const struct session *session)
{
	run_state_set(session->nexus.manager->setup.run_state, key_of(session), NULL);
}

static void restore_lun(struct write_drain_lun *entry, const char *text)
{
	struct dsm_drain_lun saved = { 0 };
	char label[PART_SIZE];
	int unanswered;
	uint64_t lun;

	sprintf(label, LUN_LABEL, entry->lun);
	text = strstr(text, label);
	if (!text) {
		dsm_drain_lun_resume(&entry->machine, NULL);
		return;
	}
	if (sscanf(text, LUN_FORMAT, &lun, &saved.tick_ms, &saved.lost_ms, &saved.total_ms,
		   &saved.silent_ms, &saved.refused_ms, &saved.no_session_ms, &saved.credit_ms,
		   &saved.usable_ms, &unanswered) < 10)
		return;
	saved.unanswered = unanswered;
	dsm_drain_lun_resume(&entry->machine, &saved);
}

static void restore_drain(struct write_drain *drain, const char *text)
{
	uint32_t group, delay_s;
	int reachable, responded;

	if (sscanf(text, HEAD_FORMAT, &group, &delay_s, &reachable, &responded) == 4) {
		drain->machine.portal_group = dsm_drain_merge_groups(drain->machine.portal_group,
								     group);
		drain->resend_delay_s = MAX_OF(drain->resend_delay_s, delay_s);
		drain->portal_reachable = reachable;
		drain->portal_responded = responded;
		drain->machine.logins++; /* the previous daemon's */
	} else if (*text) {
		return;
	}
	for (size_t i = 0; i < drain->count; i++)
		restore_lun(&drain->luns[i], text);
	write_drain_check_done(drain);
}

void write_drain_restore(struct session *session)
{
	const char *text = run_state_get(session->nexus.manager->setup.run_state, key_of(session));
	uint64_t id;
	char *rest;

	if (session->drain && text && read_outage_id(session, &id) &&
	    strtoull(text, &rest, 10) == id)
		restore_drain(session->drain, rest);
	write_drain_save(session);
}
