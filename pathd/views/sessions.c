/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * JSON descriptions and status views of iSCSI sessions, and of ports of other transports, which
 * have no login.
 */
#include <json-c/json.h>
#include <strings.h>

#include "base/hex.h"
#include "core/describe.h"
#include "maps/luns/luns.h"
#include "maps/paths/paths.h"
#include "sessions/sessions.h"
#include "util/json-members.h"
#include "util/timer.h"

#include "adapters.h"

#define SHOWN_ISID_SIZE 16

static const struct session no_session; /* placeholder for a port of another transport */

static const struct session *session_of(struct nexus *nexus)
{
	const struct session *session = nexus_session(nexus);

	return session ? session : &no_session;
}

static enum manager_session_state state_of(const struct nexus *nexus)
{
	if (nexus_port_has_failed(nexus))
		return MANAGER_SESSION_RECONNECTING;
	return nexus->wanted ? nexus->state : MANAGER_SESSION_LOGGING_OUT;
}

/* The nexus of a port does not change its state when the port fails. */
static uint64_t state_since_us(const struct nexus *nexus)
{
	struct manager *manager = nexus->manager;
	struct plane_session_stats stats;
	uint64_t age_ms;

	if (nexus->kind != NEXUS_SCSI ||
	    !manager->setup.plane_ops->session_stats(manager->plane, nexus->id, &stats) ||
	    stats.port_failed_ms == 0)
		return nexus->since_us;
	age_ms = manager_now_ms(manager) - stats.port_failed_ms;
	return MAX_OF(nexus->since_us, wall_clock_us() - age_ms * 1000);
}

static const char *last_error(const struct session *session)
{
	if (session->retry.fault.code < 0)
		return session->retry.fault.text;
	return condition_is_active(&session->nexus.origin, CONDITION_PREVIOUS_SETTINGS)
		       ? "the target rejected the new initiator name or credentials; using the "
			 "previous settings"
		       : "";
}

/* ---- negotiated parameters ---- */

/* Returns all zeroes while the session is not logged in. */
static const struct iscsi_negotiated *negotiated_of(const struct session *session)
{
	static const struct iscsi_negotiated nothing;

	return session->link.negotiated && session->nexus.number != 0 ? session->link.negotiated
								      : &nothing;
}

static struct json_object *put_negotiated(struct json_object *out,
					  const struct iscsi_parameters *agreed)
{
	put_flag(out, "header_digest", agreed->header_digest);
	put_flag(out, "data_digest", agreed->data_digest);
	put_flag(out, "initial_r2t", agreed->initial_r2t);
	put_flag(out, "immediate_data", agreed->immediate_data);
	put_number(out, "max_recv_segment_bytes", agreed->max_recv_data_segment_length);
	put_number(out, "max_xmit_segment_bytes", agreed->max_send_data_segment_length);
	put_number(out, "max_burst_bytes", agreed->max_burst_length);
	put_number(out, "first_burst_bytes", agreed->first_burst_length);
	put_number(out, "max_outstanding_r2t", agreed->max_outstanding_r2t);
	put_number(out, "time2wait_s", agreed->time2wait_s);
	put_number(out, "time2retain_s", agreed->time2retain_s);
	return out;
}

/* ---- login options and their sources ---- */

/* @bit is the option's bit in ->from_portal and ->from_target. */
static const char *source_of(const struct store_options *options, uint32_t bit, bool given)
{
	if (!given)
		return "configuration";
	return options->from_portal & bit   ? "portal"
	       : options->from_target & bit ? "target"
					    : "login";
}

static struct json_object *put_option(struct json_object *out, const struct session *session,
				      const struct login_option *option)
{
	const struct store_options *options = session->options;
	const uint32_t value = options_value(session->nexus.manager, options, option->number);

	put_text(out, "option", option->option);
	put_text(out, "value",
		 option->words ? option->words[value] : quantity_format(value, option->unit).text);
	put_text(out, "source",
		 source_of(options, UINT32_C(1) << option->number,
			   login_has(&options->values, option->number)));
	return out;
}

/*
 * Returns true if the session is logged in and has new credentials that the target has not accepted
 * yet.
 */
static bool uses_previous_credentials(const struct session *session)
{
	return session->previous.credentials.options && session->nexus.number != 0;
}

/*
 * For a logged-in session, returns the method that was actually used. The target may have skipped
 * authentication, and the kernel does not record that, so the method of an adopted session can be
 * unknown.
 */
static const char *auth_of(const struct session *session, const struct store_options *options)
{
	const struct session_link *link = &session->link;
	const bool mutual = link->auth == STORE_AUTH_MUTUAL;

	if (session->nexus.number == 0)
		return options_auth_name(options);
	if (link->auth == STORE_AUTH_NONE)
		return "none";
	/* sysfs has iscsid's credentials, but pathd's own may have changed since the login. */
	if (session->logins == 0)
		return mutual && session->foreign_login ? "mutual_chap" : "unknown";
	if (link->negotiated && link->negotiated->chap_algorithm == 0)
		return "none";
	return mutual ? "mutual_chap" : "chap";
}

static void put_auth(struct json_object *out, const struct session *session)
{
	const struct store_options *options = uses_previous_credentials(session)
						      ? session->previous.credentials.options
						      : session->options;

	put_text(out, "initiator", session->identity.initiator_name);
	put_text_if(out, "initiator_override", options ? options->own_name : NULL);
	put_text(out, "auth", options ? auth_of(session, options) : "unset");
	put_text(out, "chap_user",
		 options ? options_user(options, session->identity.initiator_name) : "");
	put_text(out, "auth_source",
		 options ? source_of(options, STORE_FROM_AUTH, options->has_auth) : "login");
	put_flag(out, "uses_previous_credentials", uses_previous_credentials(session));
}

static void put_options(struct json_object *out, const struct session *session)
{
	struct json_object *options = json_object_new_array();

	for (size_t i = 0; session->options && i < LOGIN_OPTION_COUNT; i++)
		json_object_array_add(options, put_option(object_new_like(out, "options"), session,
							  &login_option_table[i]));
	put(out, "options", options);
}

/* ---- lists ---- */

static struct json_object *put_stats(struct json_object *out, struct nexus *nexus)
{
	const struct manager *manager = nexus->manager;
	struct plane_session_stats stats = { 0 };

	manager->setup.plane_ops->session_stats(manager->plane, nexus->id, &stats);
	put_number(out, "session", nexus->id);
	put_text(out, "target", nexus_shown_target(nexus));
	put_text(out, "portal", nexus->portal);
	put_number(out, "inflight", stats.inflight);
	put_number(out, "inflight_bytes", stats.inflight_bytes);
	put_number(out, "commands", stats.commands);
	put_number(out, "bytes_in", stats.bytes_in);
	put_number(out, "bytes_out", stats.bytes_out);
	put_number(out, "pings", stats.pings);
	put_number(out, "aborts", stats.aborts);
	put_number(out, "digest_errors", stats.digest_errors);
	if (plane_traits(nexus->manager)->samples_counters)
		put_number(out, "retransmissions", stats.retransmissions);
	return out;
}

/* Adds the kernel's names for the session. A data plane without kernel devices has none. */
static void put_device(struct json_object *out, const struct nexus *nexus)
{
	const struct manager *manager = nexus->manager;
	const struct plane_ops *ops = manager->setup.plane_ops;
	char host[32] = "";
	char adapter[32];
	uint32_t sid;

	nexus_adapter(nexus, adapter);
	put_text(out, "adapter", adapter);
	if (ops->host)
		ops->host->session_device(manager->plane, nexus->id, host);
	put_text(out, "device", host);
	if (ops->host && ops->host->session_sid(manager->plane, nexus->id, &sid))
		put_number(out, "sid", sid);
}

static void put_names(struct json_object *out, const struct session *session)
{
	const struct session_identity *identity = &session->identity;
	const uint8_t *isid = identity->login_isid.bytes;
	char text[SHOWN_ISID_SIZE];

	hex_format(isid, sizeof(identity->login_isid.bytes), text);
	if (session->target && session->target->spelling)
		put_text(out, "reported_name", session->target->spelling);
	put_text(out, "from", identity->from);
	put_flag(out, "redirected", session->link.redirected);
	put_flag(out, "ipsec", session->link.ipsec && session->nexus.number != 0);
	put_number(out, "cid", negotiated_of(session)->cid);
	if (object_wants(out, "portal_set"))
		put_number(out, "portal_set", session->target ? portal_set_number(session) : 0);
	put_text(out, "isid", text);
	put_number(out, "tsih", negotiated_of(session)->tsih);
}

static void put_attempts(struct json_object *out, const struct session *session,
			 const struct nexus *nexus)
{
	const enum manager_session_state state = state_of(nexus);
	const uint64_t now_ms = manager_now_ms(nexus->manager);
	const uint64_t at_ms = session->retry.at_ms;

	put_number(out, "logins", session->logins);
	put_number(out, "drops", session->drops);
	put_number(out, "failures", session->retry.attempts);
	if (nexus->kind == NEXUS_ISCSI &&
	    (state == MANAGER_SESSION_RECONNECTING || state == MANAGER_SESSION_FAILED))
		put_number(out, "retry_in_ms", at_ms > now_ms ? at_ms - now_ms : 0);
	put_number(out, "since_us", state_since_us(nexus));
	put_text(out, "last_error", last_error(session));
}

/* The kernel records a session's credentials, but not whether the target requested them. */
static void put_hardware_auth(struct json_object *out, const struct hardware_session *session)
{
	put_text(out, "initiator", session->initiator_name);
	put_text(out, "auth", "unknown");
	put_text(out, "chap_user", "");
	put_text(out, "auth_source", "login");
	put_flag(out, "uses_previous_credentials", false);
}

static struct json_object *put_session(struct json_object *out, struct nexus *nexus)
{
	const struct session *session = session_of(nexus);
	const struct scsi_port *hardware = nexus_hardware_session(nexus);
	const struct iscsi_address *address = hardware ? &hardware->session.address
						       : &session->identity.address;
	const struct iscsi_parameters *agreed = &negotiated_of(session)->parameters;
	char skipped[400] = "";

	if (object_wants(out, "skipped_luns"))
		skipped_luns_format(nexus, skipped, sizeof(skipped));
	put_number(out, "id", nexus->id);
	put_text(out, "transport", nexus_shown_transport(nexus));
	put_text(out, "target", nexus_shown_target(nexus));
	put_text(out, "portal", nexus->portal);
	put_device(out, nexus);
	put_text(out, "address", session->link.address);
	put_text(out, "local", nexus->number != 0 ? session->link.local : "");
	put_text(out, "interface", nexus->interface);
	put_names(out, session);
	put_number(out, "tag", address->has_tag ? address->tag : 0);
	put_text(out, "state", manager_session_state_name(state_of(nexus)));
	put_number(out, "nexus", nexus->number);
	put_flag(out, "persistent", session->nexus.login_id != 0);
	if (nexus->presence.acknowledged)
		put_flag(out, "acknowledged", true);
	if (session->drain)
		put_flag(out, "draining", true);
	if (hardware)
		put_hardware_auth(out, &hardware->session);
	else
		put_auth(out, session);
	if (object_wants(out, "options"))
		put_options(out, session);
	put_attempts(out, session, nexus);
	put_number(out, "paths", nexus->paths_by_lun.count);
	put_text(out, "skipped_luns", skipped);
	put_number(out, "error_recovery_level", agreed->error_recovery_level);
	if (nexus->number != 0 && !hardware && object_wants(out, "agreed"))
		put(out, "agreed", put_negotiated(object_new_like(out, "agreed"), agreed));
	if (object_wants(out, "stats"))
		put(out, "stats", put_stats(object_new_like(out, "stats"), nexus));
	return out;
}

static struct json_object *list(struct manager *manager, const char *target, int64_t session,
				const char *const *members,
				struct json_object *(*put_one)(struct json_object *out,
							       struct nexus *nexus))
{
	struct json_object *sessions = json_object_new_array();
	struct nexus *nexus;

	list_for_each(nexus, &manager->maps->nexuses, node)
		if ((!target || strcasecmp(target, nexus_shown_target(nexus)) == 0) &&
		    (session < 0 || session == nexus->id))
			json_object_array_add(sessions, put_one(object_new_with(members), nexus));
	return sessions;
}

struct json_object *manager_describe_sessions(struct manager *manager, const char *target,
					      int64_t session)
{
	return list(manager, target, session, NULL, put_session);
}

struct json_object *manager_format_sessions(struct manager *manager, const char *target,
					    const char *const *members)
{
	return list(manager, target, -1, members, put_session);
}

struct json_object *manager_describe_slow_failover(struct manager *manager)
{
	struct json_object *list = json_object_new_array();
	struct nexus *nexus;

	list_for_each(nexus, &manager->maps->nexuses, node) {
		struct plane_session_stats stats = { 0 };
		struct json_object *entry;

		if (!manager->setup.plane_ops->session_stats(manager->plane, nexus->id, &stats) ||
		    !stats.plain_disk[0])
			continue;
		entry = json_object_new_object();
		put_number(entry, "session", nexus->id);
		put_text(entry, "disk", stats.plain_disk);
		if (stats.recovery_timeout_s != UINT32_MAX) {
			put_number(entry, "timeout_s", stats.recovery_timeout_s);
			put_number(entry, "recovery_timeout_s", stats.recovery_timeout_s);
		}
		json_object_array_add(list, entry);
	}
	return list;
}

struct json_object *manager_describe_session_stats(struct manager *manager)
{
	return list(manager, NULL, -1, NULL, put_stats);
}
