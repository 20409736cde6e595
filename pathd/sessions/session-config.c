/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Derives from a session's options and state what the other parts need: the plan of a login, the
 * configuration for the data plane, and the authentication that maps check.
 */
#include <errno.h>
#include <string.h>

#include "connect/ipsec/ipsec.h"
#include "discovery/address-scope.h"
#include "maps/luns/luns.h"
#include "pathd/conflict.h"
#include "sessions.h"
#include "sessions/drain/write-drain.h"

#define LOGIN_BURST_THRESHOLD 8 /* more concurrent logins than this are a login burst */
/* two SYN retransmissions, for an address that may be unreachable */
#define UNKNOWN_CONNECT_MS 3500

/* ---- the login ---- */

/* An adopted session may have had another ISID. Only a login with that one can drain its writes. */
static struct iscsi_isid choose_isid(const struct session *session)
{
	return session->drain && session->link.negotiated ? session->link.negotiated->isid
							  : session->identity.login_isid;
}

/*
 * A running iscsid uses the ISID of each session that it has created. A login with that ISID would
 * close iscsid's connection, and a login with any other cannot drain the session's writes.
 */
static int avoid_isid_of_iscsid(struct session *session, struct fault *fault)
{
	const char *root = session->nexus.manager->setup.sysfs_root;
	const struct iscsi_isid isid = choose_isid(session);

	if (!iscsi_isid_is_open_iscsi(&isid) || !root || conflict_iscsid_listens(root) <= 0)
		return 0;
	if (session->drain)
		return fault_set(fault, -EBUSY,
				 "cannot drain the session's writes: iscsid now uses its ISID");
	session->identity.login_isid = session->identity.isid;
	return 0;
}

/* A remembered redirect must not bypass the IPsec requirement of the configured portal. */
static struct iscsi_address choose_address(const struct session *session)
{
	const struct iscsi_address *moved_to = session->link.moved_to;
	struct manager *manager = session->nexus.manager;

	if (!moved_to || (ipsec_find_named(manager, &session->identity.address) &&
			  !ipsec_find_named(manager, moved_to)))
		return session->identity.address;
	return *moved_to;
}

int session_plan(struct session *session, struct login_plan *plan, struct fault *fault)
{
	const bool is_awaited = !list_empty(&session->login_commands);
	const bool has_alternative = session->target->session_count > 1 ||
				     target_has_fallback(session->target);
	struct store_options options;
	int code;

	previous_credentials_apply(session, &options);
	code = options_plan(session->nexus.manager, &options, session->target,
			    session->retry.auth_attempt, plan, fault);
	if (code == 0)
		code = avoid_isid_of_iscsid(session, fault);
	if (code < 0)
		return code;
	snprintf(plan->initiator_name, sizeof(plan->initiator_name), "%s",
		 session->identity.initiator_name);
	snprintf(plan->target_name, sizeof(plan->target_name), "%s",
		 target_spelling(session->target));
	plan->address = choose_address(session);
	strcpy(plan->from, session->identity.from);
	plan->isid = choose_isid(session);
	plan->offer.rdma = session->identity.adapter == LOGIN_ADAPTER_ISER;
	/*
	 * Every second attempt resolves the name again, because the host's address may have
	 * changed.
	 */
	plan->use_cached_address = session->nexus.ever_connected &&
				   session->retry.attempts % 2 == 0;
	if (session_kept_by_plane(session) && !session->drain)
		plan->carrier = (struct login_carrier){
			.ops = session->nexus.manager->setup.plane_ops->host,
			.plane = session->nexus.manager->plane,
			.session_id = session->nexus.id,
		};
	if (!session->nexus.expected && has_alternative)
		plan->connect_timeout_ms = UNKNOWN_CONNECT_MS;
	plan->may_detect_chap = !session->nexus.ever_connected && is_awaited;
	if (!is_awaited) {
		struct backoff_state backoff;

		session_backoff_state(session, &backoff);
		plan->reach_timeout_ms = backoff_reach_timeout_ms(&backoff, plan->login_timeout_ms);
		plan->connect_timeout_ms = backoff_connect_timeout_ms(&backoff,
								      plan->reach_timeout_ms);
	}
	return 0;
}

/* ---- the data plane and the maps ---- */

struct plane_session_timers session_timers(const struct session *session)
{
	const struct manager *manager = session->nexus.manager;
	struct plane_session_timers timers = manager->setup.config->session.timers;

	timers.path_timeout_ms = options_value(manager, session->options, LOGIN_PATH_TIMEOUT);
	timers.nop_timeout_ms = options_value(manager, session->options, LOGIN_NOP_TIMEOUT);
	timers.nop_interval_ms = options_value(manager, session->options, LOGIN_NOP_INTERVAL);
	timers.abort_timeout_ms = options_value(manager, session->options, LOGIN_ABORT_TIMEOUT);
	timers.recovery_timeout_s = login_value(&session->options->values, LOGIN_RECOVERY_TIMEOUT,
						0);
	return timers;
}

static void apply_scan_mode(struct session *session)
{
	nexus_set_manual_scan(&session->nexus,
			      options_value(session->nexus.manager, session->options, LOGIN_SCAN) ==
				      LOGIN_SCANS_MANUAL);
}

void session_apply_timers(struct session *session)
{
	const struct manager *manager = session->nexus.manager;
	const struct plane_session_timers timers = session_timers(session);

	apply_scan_mode(session);
	if (session->nexus.number == 0)
		return;
	manager->setup.plane_ops->session_retime(manager->plane, session->nexus.id, &timers);
}

static const char *iface_name_of(const struct session *session)
{
	if (!session->nexus.manager->setup.config->daemon.replaces_iscsiadm)
		return PLANE_OWN_IFACE;
	if (*session->options->iface_name)
		return session->options->iface_name;
	return session->identity.adapter == LOGIN_ADAPTER_ISER ? "iser" : "default";
}

static void fill_names(const struct session *session, struct plane_session_names *names)
{
	const struct session_identity *identity = &session->identity;
	const struct store_options *options = session->options;

	memset(names, 0, sizeof(*names));
	snprintf(names->initiator_name, sizeof(names->initiator_name), "%s",
		 identity->initiator_name);
	snprintf(names->target_name, sizeof(names->target_name), "%s",
		 target_spelling(session->target));
	names->address = identity->address;
	names->isid = identity->isid;
	names->slot = identity->slot;
	strcpy(names->interface, identity->from);
	strcpy(names->iface_name, iface_name_of(session));
	strcpy(names->user, options->credentials.user);
	strcpy(names->target_user, options->credentials.target_user);
}

void session_fill_config(struct session *session, struct plane_session_names *names,
			 struct plane_session_config *out)
{
	struct manager *manager = session->nexus.manager;
	const struct config_session *config = &manager->setup.config->session;

	apply_scan_mode(session);
	fill_names(session, names);
	*out = (struct plane_session_config){
		.session_id = session->nexus.id,
		.nexus = nexus_new_number(manager),
		.target = session->target->number,
		.slots = options_value(manager, session->options, LOGIN_QUEUE_DEPTH),
		.lun_slots = options_value(manager, session->options, LOGIN_LUN_QUEUE_DEPTH),
		.lun_reset = config->lun_reset,
		.in_login_burst = manager->admission->running > LOGIN_BURST_THRESHOLD,
		.timers = session_timers(session),
		.names = names,
	};
}

void session_note_auth(struct session *session)
{
	const enum store_auth own = session->options->credentials.auth;
	const bool only_foreign_login = session->logins == 0 && session->foreign_login;
	const bool last_login_applies = session->nexus.number != 0 || only_foreign_login;

	session->nexus.auth = (struct nexus_auth){
		.known = session->logins > 0 || session->foreign_login,
		.current = last_login_applies ? session->link.auth : own,
		.next = own,
		.learned_address = session->identity.all_portals &&
				   known_portal_origin(session->target,
						       &session->identity.address) ==
					   STORE_PORTAL_LEARNED,
	};
}
