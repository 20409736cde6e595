/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * iSNS servers as discovery portals. Unlike a SendTargets portal, a server is also queried when it
 * reports a change and before this node's registration would expire. Each query fetches the
 * complete list, so the next query makes up for a missed notification.
 */
#include <json-c/json.h>

#include "base/cleanup.h"
#include "connect/isns-sockets.h"
#include "util/json-members.h"
#include "core/describe.h"
#include "util/memory.h"
#include "util/timer.h"
#include "pathd/cause.h"
#include "discovery.h"

/* Our limits. */
#define SCN_COALESCE_MS 1000 /* a starting array causes one notification per target */
#define PERIOD_MIN_S 4       /* bounds for the registration period that the server reports */
#define PERIOD_MAX_S 3600
#define PERIOD_DEFAULT_S 900 /* if the server reports none; RFC 4171, 2.4 */
#define QUERY_INTERVAL_MAX_MS 300000U

struct isns_server {
	struct isns_run *run;               /* or NULL */
	struct isns_scn_listener *listener; /* or NULL */
	char name[ISCSI_NAME_SIZE];         /* initiator name at the last query; "": no query yet */
	struct isns_query_summary last;     /* of the last completed query */
	bool registered;         /* believed to be registered with that name and listener */
	bool change_pending;     /* a change was reported since the last query began */
	bool lost_registration;  /* the server lost our registration; no list was received since */
	uint32_t grace_result;   /* number of the last result before that loss */
	uint64_t grace_until_ms; /* its targets are kept until then; 0: none are */
};

struct isns_server *isns_server_new(void)
{
	return memory_new(sizeof(struct isns_server));
}

void isns_server_free(struct isns_server *server)
{
	if (!server)
		return;
	isns_run_cancel(server->run);
	isns_scn_listener_free(server->listener);
	free(server);
}

bool isns_server_query_running(const struct isns_server *server)
{
	return server->run;
}

void isns_server_cancel(struct isns_server *server)
{
	server->registered &= !server->run;
	isns_run_cancel(take(server->run));
}

static uint32_t period_ms(const struct isns_server *server)
{
	const uint32_t reported_s = server->last.period_s ? server->last.period_s
							  : PERIOD_DEFAULT_S;
	const uint32_t period_s = MIN_OF(reported_s, (uint32_t)PERIOD_MAX_S);

	return 1000 * MAX_OF(period_s, (uint32_t)PERIOD_MIN_S);
}

void isns_server_schedule_query(struct portal *portal)
{
	const struct isns_server *server = portal->isns;
	const uint32_t renew_ms = MIN_OF(period_ms(server) / 2, QUERY_INTERVAL_MAX_MS);

	portal_schedule_discovery(portal, server->change_pending ? SCN_COALESCE_MS : renew_ms);
}

static void on_change(void *owner)
{
	struct portal *portal = owner;

	portal->isns->change_pending = true;
	portal_schedule_discovery(portal, SCN_COALESCE_MS);
}

void isns_servers_on_name(struct manager *manager)
{
	struct portal *portal;

	list_for_each(portal, &manager->discovery->portals, node)
		if (portal->isns && strcmp(portal->isns->name, manager->node.name) != 0)
			on_change(portal);
}

/* ---- queries ---- */

static int start_run(struct portal *portal, const struct isns_run_ops *ops, bool leave,
		     struct isns_run **out, struct fault *fault)
{
	struct manager *manager = portal->manager;
	struct isns_run_plan plan = {
		.server = portal->address,
		.config.deregister = leave,
		.timeout_ms = manager->setup.config->session.login_timeout_ms,
		.ops = ops,
		.owner = leave ? NULL : portal,
	};

	memcpy(plan.config.name, portal->isns->name, sizeof(plan.config.name));
	return isns_run_start(manager->setup.event, manager->setup.pool, &plan,
			      &manager->discovery->isns_runs, out, fault);
}

/*
 * The result is ignored, because the registration expires anyway if the server misses the request.
 */
void isns_server_deregister(struct portal *portal)
{
	static const struct isns_run_ops no_callbacks = { 0 };
	struct isns_run *run;

	if (portal->isns->last.registered)
		start_run(portal, &no_callbacks, true, &run, NULL);
}

static void on_connected(void *owner, const union resolve_address *local,
			 const union resolve_address *remote, struct isns_query_config *config)
{
	struct portal *portal = owner;
	struct isns_server *server = portal->isns;

	if (!server->listener || !isns_scn_listener_matches(server->listener, local, remote)) {
		isns_scn_listener_free(server->listener);
		server->listener = isns_scn_listener_new(portal->manager->setup.event, local,
							 remote, on_change, portal);
		server->registered = false;
	}
	isns_host_encode(local, config->address);
	config->port = server->listener ? isns_scn_listener_port(server->listener) : 0;
	config->registered = server->registered;
}

/*
 * A server that has lost this node's registration may have lost those of the targets too, which
 * register again within one period. Until then the previous targets are kept, unless a command
 * requested this query.
 */
static void update_grace_period(struct portal *portal)
{
	struct isns_server *server = portal->isns;
	const uint64_t now_ms = manager_now_ms(portal->manager);

	if (server->lost_registration && portal->instance_count > 0) {
		server->grace_result = portal->result_count;
		server->grace_until_ms = now_ms + period_ms(server);
	}
	server->lost_registration = false;
	if (now_ms >= server->grace_until_ms || !list_empty(&portal->commands))
		server->grace_until_ms = 0;
	portal->keep_targets_below = server->last.partial     ? portal->result_count + 1
				     : server->grace_until_ms ? server->grace_result + 1
							      : 0;
}

static void apply_result(struct portal *portal, struct isns_query *query)
{
	struct isns_server *server = portal->isns;
	const struct isns_query_summary *summary = isns_query_summary(query);
	const uint32_t kept_before = portal->keep_targets_below;
	const bool same = portal->state == MANAGER_PORTAL_OK &&
			  summary->fingerprint == server->last.fingerprint;

	if (summary->register_error[0] &&
	    strcmp(summary->register_error, server->last.register_error) != 0)
		named_event(portal->manager, EVENT_STATE_CHANGE, MANAGER_EVENT_WARNING, "isns",
			    portal->name,
			    "the server sends no change notifications, so pathd detects changes "
			    "only by polling: %s",
			    summary->register_error);
	server->last = *summary;
	server->registered = summary->registered;
	if (!summary->registered) /* possibly because an old entity still has the listener's port */
		isns_scn_listener_free(take(server->listener));
	update_grace_period(portal);
	if (same && portal->keep_targets_below >= kept_before) {
		portal->discovered_us = wall_clock_us();
		isns_server_schedule_query(portal);
	} else {
		portal_result_begin(portal, isns_query_take_targets(query));
	}
}

static void fail(struct portal *portal, const struct fault *fault)
{
	struct fault prefixed = *fault;

	portal->isns->registered = false;
	fault_prefix(&prefixed, "cannot query iSNS server %s", portal->name);
	prefixed.cause = CAUSE_ISNS_FAILED;
	portal_fail(portal, &prefixed);
}

static void on_done(void *owner, struct isns_query *query, const struct fault *fault)
{
	struct portal *portal = owner;
	struct isns_server *server = portal->isns;

	server->run = NULL;
	if (query && isns_query_summary(query)->was_unknown &&
	    isns_query_summary(query)->registered)
		server->lost_registration = true;
	if (fault)
		fail(portal, fault);
	else
		apply_result(portal, query);
}

void isns_server_query(struct portal *portal)
{
	static const struct isns_run_ops ops = { on_connected, on_change, on_done };
	struct isns_server *server = portal->isns;
	struct fault fault = { 0 };

	if (strcmp(server->name, portal->manager->node.name) != 0) {
		isns_server_deregister(portal);
		server->last.registered = false;
		/* its port is registered under the previous name */
		isns_scn_listener_free(take(server->listener));
		memcpy(server->name, portal->manager->node.name, sizeof(server->name));
	}
	server->change_pending = false;
	if (start_run(portal, &ops, false, &server->run, &fault) < 0)
		fail(portal, &fault);
}

/* ---- views ---- */

static struct json_object *describe_server(const struct portal *portal)
{
	const struct isns_server *server = portal->isns;
	const bool failed = portal->last_fault.code < 0;
	struct json_object *out = json_object_new_object();

	put_text(out, "name", portal->name);
	put_enum(out, "state", manager_portal_state_name(portal->state));
	put_text(out, "last_error", failed ? portal->last_fault.text : server->last.register_error);
	if (portal->discovered_us > 0)
		put_number(out, "last_discovery_us", portal->discovered_us);
	put_number(out, "targets", portal->instance_count);
	put_flag(out, "volatile", portal->transient);
	put_flag(out, "registered", !failed && server->last.registered);
	if (!failed && server->last.scn_registered && server->listener)
		put_number(out, "notification_port", isns_scn_listener_port(server->listener));
	return out;
}

struct json_object *manager_describe_isns_servers(struct manager *manager)
{
	struct json_object *servers = json_object_new_array();
	const struct portal *portal;

	list_for_each(portal, &manager->discovery->portals, node)
		if (portal->isns)
			json_object_array_add(servers, describe_server(portal));
	return servers;
}
