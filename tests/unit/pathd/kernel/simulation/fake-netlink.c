/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Replaces pathd/kernel/netlink/, except for watch.c. That file gets the TCP counters of the links,
 * and decides whether a connection is kept or dropped. The code around it follows netlink/loss.c.
 */
#include "simulation.h"

#include <errno.h>

#include "kernel/netlink/watch.h"

/** What the running daemon knows about a session that pathd logs in. */
struct session {
	uint32_t nexus;  /* 0: it has no connection */
	uint32_t hold_s; /* see netlink_sessions_hold() */
	struct plane_session_timers timers;
	struct connection_watch watch;
	enum iscsi_liveness_verdict liveness; /* as last reported */
	uint64_t sample_ms;                   /* the time of the next sample */
	uint64_t worked_ms;                   /* the time of the last sample without a fault */
	uint64_t busy_us;                     /* see struct iscsi_tcp_sample */
};

static const struct netlink_sessions_events *events;
static void *plane; /* NULL while no daemon is running */
static struct session sessions[LINKS_MAX];

int netlink_sessions_open(const struct plane_config *config,
			  const struct netlink_sessions_events *sessions_events, void *owner,
			  struct netlink_sessions **out, struct fault *fault)
{
	events = sessions_events;
	plane = owner;
	return 0;
}

void netlink_sessions_close(struct netlink_sessions *all)
{
	plane = NULL;
	for (size_t i = 0; i < host.link_count; i++) {
		sessions[i] = (struct session){ 0 };
		model.links[i].is_unresponsive = false;
		model.links[i].is_logging_in &= host.uses_iscsid;
	}
}

/* ---- watching a connection ---- */

static bool drops_packets(const struct link *link)
{
	return link->fault == FAULT_SILENCE || link->fault == FAULT_NO_CARRIER;
}

/* A connection is never idle. It sends and receives one byte in each millisecond while it can. */
static struct tcp_status read_tcp(const struct link *link)
{
	const uint64_t received_ms = link->fault == FAULT_NONE ? now_ms() : link->fault_ms;
	const uint64_t acknowledged_ms = drops_packets(link) ? link->fault_ms : now_ms();

	return (struct tcp_status){
		.established = true,
		.received_bytes = received_ms,
		.received_ms_ago = (uint32_t)(now_ms() - received_ms),
		.send.sending = drops_packets(link),
		.send.acknowledged_bytes = acknowledged_ms,
		.send.ack_ms_ago = (uint32_t)(now_ms() - acknowledged_ms),
		.send.busy_us = sessions[link->id].busy_us,
	};
}

static bool has_commands(void *owner)
{
	return true;
}

static struct iscsi_liveness_usage get_usage(void *owner, uint64_t since_ms)
{
	const struct link *link = owner;

	return events->usage(plane, link->id, since_ms);
}

static void report_down(const struct link *link, enum plane_down reason, struct fault *fault)
{
	struct session *session = &sessions[link->id];
	const uint32_t nexus = session->nexus;

	watch_explain_loss(&session->watch, now_ms(), &reason, fault);
	session->nexus = 0;
	events->down(plane, link->id, nexus, reason, fault);
}

static void drop(struct link *link, enum plane_down reason, struct fault *fault)
{
	trace("pathd: drops session %u: %s", link->id, fault->text);
	rules_on_drop(link, now_ms() - sessions[link->id].worked_ms);
	link_block(link);
	report_down(link, reason, fault);
}

static void report_liveness(struct link *link, const struct fault *fault)
{
	struct session *session = &sessions[link->id];
	enum iscsi_liveness_verdict liveness = ISCSI_LIVENESS_RESPONSIVE;

	if (session->watch.unreachable)
		liveness = ISCSI_LIVENESS_UNREACHABLE;
	else if (session->watch.unresponsive)
		liveness = ISCSI_LIVENESS_UNRESPONSIVE;
	if (liveness == session->liveness)
		return;
	session->liveness = liveness;
	link->is_unresponsive = session->watch.unresponsive;
	trace("pathd: session %u is %s", link->id,
	      link->is_unresponsive ? "unresponsive" : "responsive");
	events->liveness(plane, link->id, liveness, fault);
}

static void add_sample(const struct link *link)
{
	const struct tcp_status tcp = read_tcp(link);

	watch_add_sample(&sessions[link->id].watch, &tcp, now_ms());
}

static void check_connection(struct link *link)
{
	static const struct watch_queries queries = { .has_commands = has_commands,
						      .usage = get_usage };
	struct session *session = &sessions[link->id];
	struct fault fault = { 0 };
	enum watch_action action;

	if (link->fault == FAULT_NONE)
		session->worked_ms = now_ms();
	add_sample(link);
	action = watch_next_action(&session->watch, &queries, link, &session->sample_ms, &fault);
	if (action == WATCH_PING)
		watch_pinged(&session->watch, now_ms(), true);
	if (action == WATCH_DEAD)
		drop(link, PLANE_DOWN_TIMEOUT, &fault);
	else
		report_liveness(link, &fault);
}

void fake_netlink_tick(void)
{
	for (size_t i = 0; i < host.link_count; i++) {
		if (drops_packets(&model.links[i]))
			sessions[i].busy_us += TICK_MS * 1000;
		if (sessions[i].nexus == 0 || daemon_is_stalled())
			continue;
		if (model.links[i].state != LINK_RUNNING) /* it was reset during a stall */
			fake_netlink_on_reset(&model.links[i]);
		else if (now_ms() >= sessions[i].sample_ms)
			check_connection(&model.links[i]);
	}
}

/* ---- events ---- */

void fake_netlink_on_attached(struct link *link, uint32_t nexus)
{
	struct session *session = &sessions[link->id];
	const struct tcp_status tcp = read_tcp(link);

	session->nexus = nexus;
	session->liveness = ISCSI_LIVENESS_RESPONSIVE;
	session->sample_ms = session->worked_ms = now_ms();
	watch_start(&session->watch, &session->timers, &tcp, now_ms());
	events->attached(plane, link->id, nexus, link->id);
}

void fake_netlink_on_reset(struct link *link)
{
	struct fault fault;

	fault_set(&fault, -ECONNRESET, "the connection was closed");
	if (sessions[link->id].nexus != 0 && !daemon_is_stalled())
		report_down(link, PLANE_DOWN_RESET, &fault);
}

void fake_netlink_on_carrier_lost(struct link *link)
{
	struct session *session = &sessions[link->id];
	struct iscsi_liveness_usage usage;
	struct fault fault;

	if (session->nexus == 0 || session->watch.unreachable || daemon_is_stalled())
		return;
	usage = get_usage(link, now_ms());
	if (iscsi_liveness_drop_releases_io(&usage)) {
		fault_set(&fault, -ENETDOWN, "the interface has lost its carrier");
		drop(link, PLANE_DOWN_RESET, &fault);
		return;
	}
	add_sample(link);
	watch_lose_carrier(&session->watch);
	check_connection(link);
}

void fake_netlink_on_iscsid_error(const struct link *link)
{
	if (plane)
		events->foreign_error(plane, link->id);
}

void fake_netlink_on_iscsid_login(const struct link *link)
{
	if (plane)
		events->foreign_login(plane, link->id, link->id);
}

/* ---- adoption and logins ---- */

void netlink_sessions_found(struct netlink_sessions *all,
			    void (*visit)(void *owner, const struct plane_found *found),
			    void *owner)
{
	for (size_t i = 0; !host.uses_iscsid && i < host.link_count; i++)
		visit(owner,
		      &(struct plane_found){ .owned = true,
					     .running = model.links[i].state == LINK_RUNNING });
}

int netlink_sessions_adopt(struct netlink_sessions *all, const struct plane_session_config *config,
			   uint32_t key, struct fault *fault)
{
	sessions[config->session_id].timers = config->timers;
	sessions[config->session_id].hold_s = model.links[config->session_id].recovery_s;
	return 0;
}

int netlink_sessions_login_open(struct netlink_sessions *all, uint32_t id, int fd,
				const struct plane_login_events *login_events, void *owner,
				struct fault *fault)
{
	model.links[id].is_logging_in = true;
	return 0;
}

int netlink_sessions_attach(struct netlink_sessions *all, const struct plane_session_config *config,
			    const struct iscsi_negotiated *negotiated, int fd, struct fault *fault)
{
	struct link *link = &model.links[config->session_id];

	link->recovery_s = sessions[link->id].hold_s;
	link_log_in(link);
	return 0;
}

bool netlink_sessions_host(const struct netlink_sessions *all, uint32_t id, uint32_t *number)
{
	*number = id;
	return true;
}

bool netlink_sessions_is_logging_in(const struct netlink_sessions *all, uint32_t id)
{
	return model.links[id].is_logging_in;
}

bool netlink_sessions_is_closed(const struct netlink_sessions *all, uint32_t id)
{
	return model.links[id].state != LINK_RUNNING;
}

/* ---- recovery_tmo, as in netlink/hold.c ---- */

void netlink_sessions_hold_now(struct netlink_sessions *all, uint32_t id, uint32_t hold_s)
{
	struct link *link = &model.links[id];

	if (link->state == LINK_RUNNING || link->is_logging_in)
		return;
	trace("kernel: session %u is blocked for another %u s", id, hold_s);
	link->state = LINK_BLOCKED;
	link->recovery_s = hold_s;
	link->offline_ms = now_ms() + hold_s * UINT64_C(1000);
}

void netlink_sessions_hold(struct netlink_sessions *all, uint32_t id, uint32_t hold_s)
{
	const uint32_t before_s = sessions[id].hold_s;

	if (hold_s == before_s)
		return;
	sessions[id].hold_s = model.links[id].recovery_s = hold_s;
	if (hold_s < before_s)
		netlink_sessions_hold_now(all, id, hold_s);
}

uint32_t netlink_sessions_recovery_timeout(const struct netlink_sessions *all, uint32_t id)
{
	return sessions[id].hold_s;
}
