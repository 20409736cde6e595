/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Creates sessions. A session is an I_T nexus that pathd keeps logged in. Its ID and ISID stay the
 * same across reconnects.
 */
#include "sessions.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "maps/paths/paths.h"
#include "util/memory.h"
#include "util/timer.h"

void session_set_interface(struct session *session, const char *from)
{
	struct session_identity *identity = &session->identity;
	char *name = memory_new(strlen(identity->portal) + sizeof(" from ") + strlen(from));

	sprintf(name, *from ? "%s from %s" : "%s", identity->portal, from);
	free(identity->name);
	identity->name = name;
	snprintf(identity->from, sizeof(identity->from), "%s", from);
}

/* Keeps the sessions of @target sorted by slot. */
static void add_to_target(struct session *session, struct target *target, uint32_t slot)
{
	struct list *next = &target->sessions;
	struct session *other;

	list_for_each(other, &target->sessions, of_target)
		if (other->identity.slot > slot) {
			next = &other->of_target;
			break;
		}
	list_insert_between(&session->of_target, next->prev, next);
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
	session->nexus.initiator = session->identity.initiator_name;
	session->nexus.portal = session->identity.portal;
	session->nexus.interface = session->link.interface;
	session->nexus.from = session->identity.from;
	session->nexus.peer = &session->link.peer;
	session->nexus.address = &session->identity.address;
	session->nexus.options = &session->options;
	login_update_acknowledgement(session);
	session->nexus.isid = &session->identity.login_isid;
	admission_request_init(&session->admission, &request->target->logins_running,
			       session_on_admitted);
	request->target->session_count++;
	add_to_target(session, request->target, request->slot);
	list_append(&manager->sessions->all, &session->node);
	code = nexus_init(manager, &session->nexus, NEXUS_ISCSI,
			  isids_number(manager->isids, request->target->name, request->slot),
			  fault);
	if (code == 0) {
		session_set_interface(session, request->from ? request->from : "");
		session->retry.timer = timer_new(manager->setup.event, session_on_timer, session);
		code = session_choose_isid(session, request->isid, fault);
	}
	if (code < 0) {
		session_free(session);
		return code;
	}
	session_store_id(session);
	session_note_auth(session);
	login_claim_records(session);
	login_set_logged_out(session, false);
	previous_secret_restore(session);
	crash_recovery_attach_session(session);
	session_restore_losses(session);
	*out = session;
	return 0;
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
