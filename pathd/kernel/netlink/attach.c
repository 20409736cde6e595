/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Hand a socket in the full-feature phase to the kernel. The first attach creates the kernel
 * session.
 */
#include "session.h"

#include <errno.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "errors.h"
#include "host/interface.h"
#include "util/log.h"
#include "util/memory.h"

void connection_prepare(int fd, const struct plane_session_timers *timers)
{
	const int on = 1;
	const unsigned int user_timeout_ms = parameters_silence_ms(timers);

	/*
	 * The options stay in effect when the kernel takes the socket. None is essential: ignore
	 * errors.
	 */
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &user_timeout_ms, sizeof(user_timeout_ms));
}

/* While the connection is unresponsive, the kernel must not drop it before pathd decides to. */
void netlink_session_set_kernel_timers(struct netlink_session *session)
{
	struct netlink_session_job *job = job_new(session->all, session, NULL);
	struct plane_session_timers timers = session->timers;

	if (session->watch.unresponsive || session->state == NETLINK_SESSION_WAITING)
		timers.path_timeout_ms = MAX_OF(timers.path_timeout_ms, timers.command_timeout_ms);
	if (session->fd >= 0)
		connection_prepare(session->fd, &timers);
	parameters_add_timers(&job->batch, session->sid, &timers);
	if (!session->lacks_pings)
		parameters_add_pings(&job->batch, session->sid, &timers);
	job_submit(job);
}

/* ---- executor thread ---- */

/* Store the socket for the next daemon, and find its local interface. */
static void record_socket(struct netlink_session_job *job)
{
	char name[32];

	store_name(job->sid, name);
	store_put(job->all, name, job->fd);
	job->interface = interface_index_of(job->fd);
}

/* Destroy a session whose setup failed. */
static void undo_create(struct netlink_session_job *job)
{
	struct netlink_reply replies[NETLINK_BATCH_MESSAGES];
	struct netlink_batch *batch = &job->batch;

	batch->length = 0;
	batch->count = 0;
	netlink_stop(batch, job->sid, NETLINK_STOP_TERMINATE);
	netlink_destroy_connection(batch, job->sid);
	netlink_destroy_session(batch, job->sid);
	command_run(job->all->command, batch, replies, NULL);
}

static int create(struct netlink_session_job *job, struct netlink_batch *batch,
		  struct netlink_reply *reply)
{
	batch->length = 0;
	batch->count = 0;
	batch->transport = NETLINK_TCP;
	netlink_create_session(batch, job->cmd_sn, job->depth.commands_max, job->depth.queue_depth);
	return command_run(job->all->command, batch, reply, &job->fault);
}

static void run_create(struct netlink_session_job *job)
{
	cleanup(freep) struct netlink_batch *batch = memory_new(sizeof(*batch));
	struct netlink_reply reply = { 0 };

	job->result = create(job, batch, &reply);
	/* The transport handle changes when its module is reloaded. */
	if (job->result == 0 && reply.result == -EINVAL &&
	    command_refresh_transport(job->all->command))
		job->result = create(job, batch, &reply);
	if (job->result == 0 && reply.result < 0)
		job->result = fault_set(&job->fault, reply.result,
					"cannot create a kernel iSCSI session: %s",
					strerror(-reply.result));
	if (job->result < 0)
		return;
	job->sid = reply.sid;
	job->host = reply.host;
	netlink_batch_set_sid(&job->batch, job->sid, job->host);
	job_run_batch(job);
	if (job->result < 0)
		undo_create(job);
	else
		record_socket(job);
}

static void run_start(struct netlink_session_job *job)
{
	if (job_flush_batch(job) < 0)
		return;
	hold_restore(job);
	if (job->fd >= 0)
		record_socket(job);
}

/* ---- loop thread ---- */

static bool find_early_error(const struct netlink_sessions *all, uint32_t sid, uint32_t *error)
{
	for (size_t i = 0; i < NETLINK_EARLY_ERRORS_MAX; i++) {
		if (all->early_errors[i].error != 0 && all->early_errors[i].sid == sid) {
			*error = all->early_errors[i].error;
			return true;
		}
	}
	return false;
}

void netlink_session_up(struct netlink_session *session)
{
	struct netlink_sessions *all = session->all;
	const bool ending = session->destroy_pending;

	log_debug("netlink: session %u is kernel session %u on host%u", session->session_id,
		  session->sid, session->host);
	netlink_session_set_state(session, NETLINK_SESSION_UP);
	session->up_ms = netlink_session_now_ms(all);
	session->overdue_ms = 0;
	session->window_closed_ms = 0;
	if (session->transport == NETLINK_ISER)
		session->iser_hold.state = ISER_HOLD_STARTED;
	netlink_session_watch(session);
	if (session->loss.happened) {
		const struct netlink_session_loss loss = session->loss;

		session->loss.happened = false;
		netlink_session_lost(session, loss.reason, &loss.fault);
		return;
	}
	if (ending) {
		netlink_session_start_logout(session, 0);
		return;
	}
	all->events->attached(all->owner, session->session_id, session->nexus, session->host);
}

static void on_started(struct netlink_session *session, struct netlink_session_job *job)
{
	if (job->result < 0) {
		netlink_session_set_state(session, NETLINK_SESSION_WAITING);
		if (session->destroy_pending)
			netlink_session_teardown(session);
		else
			netlink_session_stop(session, NULL);
		netlink_session_report_down(session, PLANE_DOWN_RESET, &job->fault);
		return;
	}
	session->lacks_pings = false;
	session->hold_source = job->hold_source;
	if (session->hold_s != job->hold_s)
		hold_apply(session, false);
	closep(&session->fd);
	session->fd = take_fd(&job->fd);
	session->interface = job->interface;
	netlink_session_up(session);
}

static void on_created(struct netlink_session *session, struct netlink_session_job *job)
{
	struct netlink_sessions *all = session->all;
	uint32_t error;

	if (job->result < 0) {
		const uint32_t session_id = session->session_id, nexus = session->nexus;

		netlink_session_release(session);
		all->events->down(all->owner, session_id, nexus, PLANE_DOWN_RESET, &job->fault);
		return;
	}
	/*
	 * Events for the new session may already be queued. Read them now; errors go to
	 * early_errors.
	 */
	listen_drain(all);
	netlink_session_register(session, job->sid, job->host);
	session->fd = take_fd(&job->fd);
	session->interface = job->interface;
	if (session->hold_s != 0)
		hold_apply(session, false);
	if (find_early_error(all, job->sid, &error) && !session->loss.happened) {
		const struct netlink_error *entry = netlink_error_find(error);

		session->loss.happened = true;
		session->loss.reason = entry->reason;
		fault_set(&session->loss.fault, -ECONNRESET, "%s", entry->text);
	}
	netlink_session_up(session);
}

static int check_config(const struct plane_session_config *config, struct fault *fault)
{
	if (config->session_id >= PLANE_SESSIONS_MAX || config->nexus == 0 || !config->names)
		return fault_set(fault, -EINVAL, "cannot start session %u: invalid parameters",
				 config->session_id);
	if (config->slots < 1 || config->slots > 4096)
		return fault_set(fault, -EINVAL, "session %u: queue depth %u must be 1 to 4096",
				 config->session_id, config->slots);
	return 0;
}

static void attach_first(struct netlink_sessions *all, const struct plane_session_config *config,
			 const struct iscsi_negotiated *negotiated, int *fd)
{
	struct netlink_session *session = netlink_session_new(all, config->session_id);
	struct netlink_session_job *job = job_new(all, session, on_created);

	session->nexus = config->nexus;
	session->timers = config->timers;
	job->run = run_create;
	job->cmd_sn = negotiated->numbers.cmd_sn;
	job->depth = netlink_session_depth_of(config->slots, config->lun_slots);
	job->fd = take_fd(fd);
	netlink_create_connection(&job->batch, 0);
	netlink_bind(&job->batch, 0, job->fd);
	parameters_add_mark(&job->batch, 0, config->names, negotiated);
	parameters_add_names(&job->batch, 0, config->names, negotiated);
	netlink_set_text(&job->batch, 0, NETLINK_INTERFACE_NAME, config->names->iface_name);
	if (*config->names->interface && if_nametoindex(config->names->interface) != 0)
		netlink_set_host_text(&job->batch, 0, NETLINK_HOST_NETDEV,
				      config->names->interface);
	netlink_set_number(&job->batch, 0, NETLINK_RECOVERY_TIMEOUT, 0);
	parameters_add_timers(&job->batch, 0, &config->timers);
	parameters_add_pings(&job->batch, 0, &config->timers);
	parameters_add_negotiated(&job->batch, 0, negotiated);
	netlink_start(&job->batch, 0);
	job_submit(job);
}

/* Start the connection after a login through the kernel. The socket or endpoint is bound. */
static void attach_again(struct netlink_session *session, const struct plane_session_config *config,
			 const struct iscsi_negotiated *negotiated, int *fd)
{
	struct netlink_session_job *job = job_new(session->all, session, on_started);

	login_discard(session);
	session->loss.happened = false; /* that was the previous connection */
	netlink_session_set_state(session, NETLINK_SESSION_STARTING);
	session->nexus = config->nexus;
	session->timers = config->timers;
	job->run = run_start;
	job->hold_s = session->hold_s;
	job->hold_source = session->hold_source;
	job->sid = session->sid;
	if (session->endpoint)
		job->interface = endpoint_end_login(session->endpoint);
	else
		job->fd = take_fd(fd);
	if (session->session_id != config->session_id) {
		session->all->by_id[config->session_id] =
			take(session->all->by_id[session->session_id]);
		session->session_id = config->session_id;
		netlink_set_text(&job->batch, session->sid, NETLINK_INTERFACE_NAME,
				 config->names->iface_name);
	}
	parameters_add_mark(&job->batch, session->host, config->names, negotiated);
	parameters_add_names(&job->batch, session->sid, config->names, negotiated);
	netlink_set_number(&job->batch, session->sid, NETLINK_RECOVERY_TIMEOUT, session->hold_s);
	parameters_add_timers(&job->batch, session->sid, &config->timers);
	parameters_add_pings(&job->batch, session->sid, &config->timers);
	parameters_add_negotiated(&job->batch, session->sid, negotiated);
	netlink_start(&job->batch, session->sid);
	job_submit(job);
}

int netlink_sessions_attach(struct netlink_sessions *sessions,
			    const struct plane_session_config *config,
			    const struct iscsi_negotiated *negotiated, int fd, struct fault *fault)
{
	cleanup(closep) int owned = fd;
	struct netlink_session *session = netlink_session_find(sessions, config->session_id);
	const int result = check_config(config, fault);

	if (result < 0)
		return result;
	if (negotiated->parameters.rdma) {
		struct netlink_session *connected = endpoint_find_session(sessions, owned);

		if (!connected || (session && session != connected))
			return fault_set(fault, -ECONNRESET,
					 "the connection was closed after the login");
		attach_again(connected, config, negotiated, &owned);
		return 0;
	}
	connection_prepare(owned, &config->timers);
	if (!session) {
		attach_first(sessions, config, negotiated, &owned);
		return 0;
	}
	if (session->state != NETLINK_SESSION_LOGIN)
		return fault_set(
			fault, -EBUSY,
			"cannot start session %u: its kernel session is not in the login phase",
			config->session_id);
	attach_again(session, config, negotiated, &owned);
	return 0;
}
