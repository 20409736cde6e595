/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "session.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "util/log.h"
#include "util/memory.h"

/* ---- states ---- */

static const char *const state_names[] = {
	[NETLINK_SESSION_STARTING] = "starting",       [NETLINK_SESSION_UP] = "up",
	[NETLINK_SESSION_DRAINING] = "draining",       [NETLINK_SESSION_UNBINDING] = "unbinding",
	[NETLINK_SESSION_LOGGING_OUT] = "logging out", [NETLINK_SESSION_WAITING] = "waiting",
	[NETLINK_SESSION_OPENING] = "opening",         [NETLINK_SESSION_LOGIN] = "login",
	[NETLINK_SESSION_DESTROYING] = "destroying",
};

static bool is_legal_transition(enum netlink_session_state from, enum netlink_session_state to)
{
	switch (to) {
	case NETLINK_SESSION_STARTING: /* after a login, or to adopt a running session */
		return from == NETLINK_SESSION_LOGIN || from == NETLINK_SESSION_WAITING;
	case NETLINK_SESSION_UP:
		return from == NETLINK_SESSION_STARTING;
	case NETLINK_SESSION_DRAINING:
		return from == NETLINK_SESSION_UP;
	case NETLINK_SESSION_UNBINDING:
		return from == NETLINK_SESSION_DRAINING;
	case NETLINK_SESSION_LOGGING_OUT: /* a logout that keeps the disks does not unbind them */
		return from == NETLINK_SESSION_DRAINING || from == NETLINK_SESSION_UNBINDING;
	case NETLINK_SESSION_WAITING: /* the connection can end at any step */
		return from != NETLINK_SESSION_WAITING && from != NETLINK_SESSION_DESTROYING;
	case NETLINK_SESSION_OPENING:
		return from == NETLINK_SESSION_WAITING;
	case NETLINK_SESSION_LOGIN:
		return from == NETLINK_SESSION_OPENING;
	case NETLINK_SESSION_DESTROYING: /* another program can destroy the session at any time */
		return true;
	}
	return false;
}

void netlink_session_set_state(struct netlink_session *session, enum netlink_session_state state)
{
	if (state != session->state)
		log_debug("netlink: session %u: %s -> %s", session->session_id,
			  state_names[session->state], state_names[state]);
	assert(is_legal_transition(session->state, state));
	session->state = state;
}

static void on_timer(struct wheel_timer *timer)
{
	struct netlink_session *session = container_of(timer, struct netlink_session, timer);

	switch (session->state) {
	case NETLINK_SESSION_UP:
		netlink_session_check(session);
		break;
	case NETLINK_SESSION_DRAINING:
	case NETLINK_SESSION_UNBINDING:
	case NETLINK_SESSION_LOGGING_OUT:
	case NETLINK_SESSION_DESTROYING:
		logout_on_timer(session);
		break;
	case NETLINK_SESSION_OPENING:
		login_on_timer(session);
		break;
	case NETLINK_SESSION_STARTING:
	case NETLINK_SESSION_WAITING:
	case NETLINK_SESSION_LOGIN:
		break;
	}
}

/* ---- session table ---- */

struct netlink_session *netlink_session_new(struct netlink_sessions *all, uint32_t session_id)
{
	struct netlink_session *session = memory_new(sizeof(*session));

	session->all = all;
	session->session_id = session_id;
	session->state = NETLINK_SESSION_STARTING;
	session->fd = -1;
	session->busy_fd = -1;
	session->stat_sn_fd = -1;
	iser_hold_init(session);
	list_init(&session->login.requests);
	wheel_timer_init(&session->timer, on_timer);
	all->by_id[session_id] = session;
	return session;
}

void netlink_session_register(struct netlink_session *session, uint32_t sid, uint32_t host)
{
	session->sid = sid;
	session->host = host;
	session->has_sid = true;
	session->busy_fd = sysfs_open_busy(host);
	hash_put(&session->all->by_sid, &session->by_sid, hash_number(sid));
}

void netlink_session_free(struct netlink_session *session)
{
	login_discard(session);
	closep(&session->fd);
	closep(&session->busy_fd);
	closep(&session->stat_sn_fd);
	endpoint_free(session);
	wheel_timer_stop(&session->iser_hold.timer);
	hash_remove(&session->all->by_sid, &session->by_sid);
	netlink_session_stop_timer(session);
	free(session);
}

void netlink_session_release(struct netlink_session *session)
{
	session->all->by_id[session->session_id] = NULL;
	hash_remove(&session->all->by_sid, &session->by_sid);
	netlink_session_stop_timer(session);
	wheel_timer_stop(&session->iser_hold.timer);
	session->released = true;
	if (session->jobs == 0)
		netlink_session_free(session);
}

/* ---- jobs ---- */

void job_free(struct netlink_session_job *job)
{
	closep(&job->fd);
	free(job->owned);
	free(job);
}

static void run_job(struct pool_job *pool_job)
{
	struct netlink_session_job *job = container_of(pool_job, struct netlink_session_job, job);

	job->run(job);
}

static void finish_job(struct pool_job *pool_job)
{
	struct netlink_session_job *job = container_of(pool_job, struct netlink_session_job, job);
	struct netlink_sessions *all = job->all;
	struct netlink_session *session = job->session;

	all->jobs--;
	if (all->closing)
		endpoint_finish_close(job);
	if (job->done && !all->closing && !(session && session->released))
		job->done(session, job);
	/*
	 * Drop the count only now: done() may release the session and still access it afterwards.
	 */
	if (session && --session->jobs == 0 && session->released)
		netlink_session_free(session);
	job_free(job);
}

void job_run_batch(struct netlink_session_job *job)
{
	job->result = command_run(job->all->command, &job->batch, job->replies, &job->fault);
	for (size_t i = 0; job->result == 0 && i < job->batch.count; i++) {
		const int result = job->replies[i].result;

		if (result == 0 || parameters_optional(&job->batch, i, result))
			continue;
		job->result = fault_set(&job->fault, result,
					"the kernel rejected iSCSI netlink command %u of %zu "
					"(type %u): %s",
					(unsigned int)i + 1, job->batch.count,
					job->batch.commands[i], strerror(-result));
	}
}

int job_flush_batch(struct netlink_session_job *job)
{
	job_run_batch(job);
	job->batch.length = 0;
	job->batch.count = 0;
	return job->result;
}

struct netlink_session_job *job_new(struct netlink_sessions *all, struct netlink_session *session,
				    void (*done)(struct netlink_session *session,
						 struct netlink_session_job *job))
{
	struct netlink_session_job *job = memory_resize(NULL, 1, sizeof(*job));

	/*
	 * Do not clear the large arrays. The replies and the batch are written before they are
	 * read.
	 */
	memset(job, 0, offsetof(struct netlink_session_job, batch));
	job->batch.length = 0;
	job->batch.count = 0;
	job->batch.transport = session ? session->transport : NETLINK_TCP;
	job->all = all;
	job->session = session;
	job->job.run = run_job;
	job->job.done = finish_job;
	job->job.queue = POOL_QUEUE_ANY;
	job->run = job_run_batch;
	job->done = done;
	job->fd = -1;
	return job;
}

void job_submit(struct netlink_session_job *job)
{
	job->all->jobs++;
	if (job->session)
		job->session->jobs++;
	pool_submit(job->all->executor, &job->job);
}
