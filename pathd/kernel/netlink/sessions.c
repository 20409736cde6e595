/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "session.h"

#include <netinet/in.h>
#include <linux/tcp.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "base/cleanup.h"
#include "kernel/module.h"
#include "util/memory.h"

#define EXECUTOR_WAIT_MS 3000 /* our own limit; then a hung netlink command is abandoned */
/* By this time, sysfs shows the failures that occurred while no daemon was listening. */
#define RESYNC_AFTER_US 1000000

/* ---- open and close ---- */

static int on_resync(sd_event_source *source, uint64_t usec, void *owner)
{
	listen_resync(owner);
	return 0;
}

static int open_command(struct netlink_sessions *sessions, struct fault *fault)
{
	int result = module_load("iscsi_tcp", fault);

	if (result < 0)
		return result;
	/* Only digests need this module. Ignore errors, because it may be built into the kernel. */
	module_load("crc32c", NULL);
	sessions->command = memory_new(sizeof(*sessions->command));
	sessions->command->fd = -1;
	return command_open(sessions->command, fault);
}

static int open_all(struct netlink_sessions *sessions, struct fault *fault)
{
	int result = open_command(sessions, fault);

	wheel_open(&sessions->timers, sessions->event, WHEEL_EXACT);
	if (result == 0)
		result = adopt_open(sessions, fault);
	if (result == 0)
		result = carrier_open(sessions, fault);
	if (result == 0)
		result = pool_new(sessions->event, 1, 0, &sessions->executor, fault);
	if (result < 0)
		return result;
	result = sd_event_add_time_relative(sessions->event, &sessions->resync_timer,
					    CLOCK_MONOTONIC, RESYNC_AFTER_US, 0, on_resync,
					    sessions);
	return result < 0 ? fault_set(fault, result, "cannot create a timer") : 0;
}

int netlink_sessions_open(const struct plane_config *config,
			  const struct netlink_sessions_events *events, void *owner,
			  struct netlink_sessions **out, struct fault *fault)
{
	struct netlink_sessions *sessions = memory_new(sizeof(*sessions));
	int result;

	sessions->event = config->event;
	sessions->manager_events = config->events;
	sessions->manager = config->owner;
	sessions->events = events;
	sessions->owner = owner;
	sessions->adopts_all = config->adopts_all;
	sessions->event_fd = -1;
	hash_init(&sessions->by_sid);
	loopback_test_open(&sessions->loopback);
	result = open_all(sessions, fault);
	if (result < 0) {
		netlink_sessions_close(sessions);
		return result;
	}
	*out = sessions;
	return 0;
}

void netlink_sessions_close(struct netlink_sessions *sessions)
{
	if (!sessions)
		return;
	sessions->closing = true;
	listen_close(sessions);
	carrier_close(sessions);
	closep(&sessions->loopback.fd);
	sd_event_source_disable_unref(sessions->resync_timer);
	if (sessions->executor)
		pool_free(sessions->executor, EXECUTOR_WAIT_MS);
	for (size_t i = 0; i < NETLINK_SESSIONS_MAX; i++) {
		if (sessions->by_id[i])
			netlink_session_free(sessions->by_id[i]);
	}
	hash_clear(&sessions->by_sid);
	wheel_close(&sessions->timers);
	adopt_close(sessions);
	/* A command that still hangs in the kernel uses the socket and @sessions, so leak both. */
	if (sessions->jobs > 0)
		return;
	if (sessions->command)
		command_close(sessions->command);
	free(sessions->command);
	free(sessions);
}

/* ---- timers, accessors and statistics ---- */

void netlink_sessions_retime(struct netlink_sessions *sessions, uint32_t session_id,
			     const struct plane_session_timers *timers)
{
	struct netlink_session *session = netlink_session_find(sessions, session_id);

	if (!session)
		return;
	session->timers = *timers;
	if (session->state != NETLINK_SESSION_UP)
		return;
	if (session->fd >= 0 || session->stat_sn_fd >= 0) {
		watch_set_timeouts(&session->watch, timers);
		netlink_session_set_timer(session, netlink_session_now_ms(sessions));
	}
	netlink_session_set_kernel_timers(session);
}

bool netlink_sessions_is_idle(const struct netlink_sessions *sessions, uint32_t session_id)
{
	const struct netlink_session *session = netlink_session_find(sessions, session_id);

	return session && session->state == NETLINK_SESSION_UP && session->fd >= 0 &&
	       watch_busy_ms(&session->watch) == 0;
}

bool netlink_sessions_host(const struct netlink_sessions *sessions, uint32_t session_id,
			   uint32_t *host)
{
	const struct netlink_session *session = netlink_session_find(sessions, session_id);

	if (!session || !session->has_sid)
		return false;
	*host = session->host;
	return true;
}

bool netlink_sessions_sid(const struct netlink_sessions *sessions, uint32_t session_id,
			  uint32_t *sid)
{
	const struct netlink_session *session = netlink_session_find(sessions, session_id);

	if (!session || !session->has_sid)
		return false;
	*sid = session->sid;
	return true;
}

bool netlink_sessions_stats(struct netlink_sessions *sessions, uint32_t session_id,
			    struct plane_session_stats *out)
{
	const struct netlink_session *session = netlink_session_find(sessions, session_id);
	struct tcp_info info = { 0 };
	socklen_t length = sizeof(info);

	if (!session)
		return false;
	*out = (struct plane_session_stats){
		.nexus = session->nexus,
		.inflight = sysfs_read_number(session->busy_fd),
		.bytes_in = session->counters.bytes_in,
		.bytes_out = session->counters.bytes_out,
		.pings = session->counters.pings,
		.aborts = session->counters.aborts,
		.digest_errors = session->counters.digest_errors,
		.unresponsive_ms = session->watch.liveness.dead_after_ms,
		.window_closed = session->window_closed_ms != 0,
		.foreign_recovery_s = netlink_sessions_foreign_timeout(sessions, session_id),
		.releasing_ms = iser_hold_releasing_ms(session),
		.time2wait_s = session->counters.time2wait_s,
		.retransmissions = session->counters.retransmissions,
	};
	if (session->fd >= 0 &&
	    getsockopt(session->fd, IPPROTO_TCP, TCP_INFO, &info, &length) == 0) {
		out->bytes_in += info.tcpi_bytes_received;
		out->bytes_out += info.tcpi_bytes_acked;
		out->retransmissions += info.tcpi_total_retrans;
	}
	return true;
}
