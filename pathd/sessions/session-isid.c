/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Chooses the ISID of a session, and stores it in the state database before its first use. */
#include "sessions.h"

#include <errno.h>
#include <string.h>

#include "base/cleanup.h"
#include "util/log.h"
#include "util/memory.h"

struct isid_change {
	struct manager *manager;
	uint32_t session_id;
	struct store_isid isid;
};

static void on_isid_stored(void *owner, int code, const struct fault *fault)
{
	cleanup(freep) struct isid_change *change = owner;
	struct session *session = session_by_id(change->manager, change->session_id);
	const bool is_written = code == 0;

	if (is_written)
		isids_stored(change->manager->isids, &change->isid);
	if (!session || !iscsi_isid_equal(&session->identity.isid, &change->isid.isid))
		return; /* the session was removed or changed its ISID meanwhile */
	session->identity.isid_pending = false;
	/* A full local disk must not prevent the login. Crash recovery lacks the session meanwhile. */
	if (!is_written && session->identity.isid_stored)
		log_line(LOG_LEVEL_WARNING,
			 "session %u: cannot store the session in the state database for recovery "
			 "after a crash of pathd: %s",
			 session->nexus.id, fault->text);
	session->identity.isid_stored |= is_written;
	session->identity.open = session->identity.isid_stored;
	if (session->nexus.state != MANAGER_SESSION_CONNECTING) { /* an adopted session */
		const struct store_change put = { .op = STORE_PUT,
						  .table = &store_isids,
						  .isid = change->isid };

		if (!session->identity.isid_stored)
			manager_store(change->manager, &put, 1, NULL, NULL);
		return;
	}
	if (!session->identity.isid_stored) {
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

int session_choose_isid(struct session *session, const struct iscsi_isid *kept, struct fault *fault)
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

void session_store_id(const struct session *session)
{
	struct manager *manager = session->nexus.manager;
	struct store_change put = { .op = STORE_PUT, .table = &store_session_numbers };

	fill_number_record(session, &put.session_number);
	if (isids_renumber(manager->isids, &put.session_number) && !session->identity.isid_pending)
		manager_store(manager, &put, 1, NULL, NULL);
}

int session_rename(struct session *session, const char *name, struct fault *fault)
{
	const char *kept = node_intern_name(session->nexus.manager, name);

	session_close_nexus(session);
	session->identity.initiator_name = session->nexus.initiator = kept;
	return session_choose_isid(session, NULL, fault);
}
