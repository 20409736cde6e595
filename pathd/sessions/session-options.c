/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Session options. A session follows changes of the options that it inherited from its discovery
 * portal or static target. A secret therefore needs to be set only once, and every session uses it
 * from its next login.
 */
#include <string.h>

#include "maps/identity/identity.h"
#include "sessions.h"

/*
 * Fills @out with the current portal and target values of the options that @options has inherited.
 */
static void inherit(const struct target *target, const struct iscsi_address *address,
		    const struct store_options *options, struct store_options *out)
{
	const uint32_t from = options->from_portal | options->from_target;
	uint32_t requested;

	memset(out, 0, sizeof(*out));
	if (from == 0)
		return;
	target_options(target, address, out);
	out->values.given &= from & ~(1U << LOGIN_ADAPTER); /* a login keeps its adapter */
	out->has_auth = out->has_auth && (from & STORE_FROM_AUTH);
	if (!(from & STORE_FROM_LUN_NAMES))
		memset(out->lun_names, 0, sizeof(out->lun_names));
	requested = options_specified(out);
	out->from_portal &= requested;
	out->from_target &= requested;
}

/*
 * Mutual CHAP without a target secret relies on the node's default secret. If that was removed
 * while the login had no session, the login becomes one-way CHAP. An existing session keeps the old
 * secret; see previous-credentials.c.
 */
void options_for_session(const struct target *target, const struct iscsi_address *address,
			 const struct store_options *from, struct store_options *to)
{
	struct store_credentials *credentials = &to->credentials;
	struct store_options inherited;
	bool has_own_target_credentials;

	inherit(target, address, from, &inherited);
	memcpy(to, from, sizeof(*to));
	options_change(to, &inherited);
	has_own_target_credentials = credentials->target_secret.length > 0 ||
				     credentials->target_user[0];
	if (credentials->auth == STORE_AUTH_MUTUAL && !has_own_target_credentials &&
	    node_target_secret(target->manager)->length == 0)
		credentials->auth = STORE_AUTH_CHAP;
}

/*
 * A session that is not logged in uses the new options for its next attempt, so a wrong secret can
 * be corrected. A session that is logged in stays connected: its timers change now, and the other
 * options apply at its next login.
 */
void session_replace_options(struct session *session, const struct store_options *options)
{
	struct manager *manager = session->nexus.manager;
	const struct store_options *before = session->options;
	const enum store_auth auth_before = before->credentials.auth;

	session->options = options_share(manager, options);
	if (!options_same_credentials(manager, before, options))
		previous_credentials_save(session, before);
	options_unshare(before);
	session_note_auth(session);
	if (session->nexus.auth.next < auth_before)
		map_place_weaker_paths(&session->nexus, auth_before);
	session_apply_timers(session);
	if (session->kept_for_boot)
		login_keep_for_boot(session);
	/*
	 * Restart a running login. It uses the old options, but would be recorded as authenticated
	 * with the new ones.
	 */
	if (session->link.driver) {
		session_cancel_login(session);
		session_connect(session, true);
	}
}

void session_change_options(struct session *session, const struct store_options *requested,
			    uint32_t dropped)
{
	struct store_options options;

	memcpy(&options, session->options, sizeof(options));
	options_drop(&options, dropped, session->target, &session->identity.address);
	options_change(&options, requested);
	session_replace_options(session, &options);
}

void sessions_inherit(struct manager *manager)
{
	struct session *session;

	list_for_each(session, &manager->sessions->all, node) {
		struct store_options requested;

		inherit(session->target, &session->identity.address, session->options, &requested);
		if (options_contain(manager, session->options, &requested))
			continue;
		session_change_options(session, &requested, 0);
		if (session->nexus.login_id != 0)
			login_store(session);
	}
}
