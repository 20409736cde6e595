/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "sharing-check.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "admission.h"
#include "barrier.h"
#include "base/array.h"
#include "base/cleanup.h"
#include "core/internal.h"
#include "login-driver.h"
#include "util/memory.h"
#include "util/timer.h"

#define LOGINS 3
#define CLOSE_WAIT_MS 2000 /* our limit; RFC 7143 requires the close before the login completes */
/* Sessions use the lowest qualifiers, and discoveries the 16384 highest. */
#define SPARE_QUALIFIER 0xbfff

struct spare_session {
	int fd;
	sd_event_source *io; /* NULL: there is no session */
	struct iscsi_negotiated negotiated;
};

enum phase { PHASE_STARTING, PHASE_LOGGING_IN, PHASE_AWAITING_CLOSE, PHASE_OBSERVING };

struct sharing_check {
	struct manager *manager;
	const struct sharing_check_events *events;
	void *owner;
	enum phase phase;
	unsigned int logins; /* completed */
	uint64_t login_ms;   /* start of the running login */
	uint64_t window_ms;  /* total time in which a close would have counted */
	struct admission_request admission;
	struct login_driver *driver;
	sd_event_source *timer;
	struct spare_session sessions[2]; /* by portal */
};

static void close_session(struct spare_session *session, bool log_out)
{
	if (!session->io)
		return;
	sd_event_source_disable_unref(take(session->io));
	if (log_out)
		barrier_log_out(session->fd, &session->negotiated);
	close(session->fd);
}

void sharing_check_cancel(struct sharing_check *check)
{
	if (!check)
		return;
	login_driver_cancel(check->driver);
	for (size_t i = 0; i < ARRAY_SIZE(check->sessions); i++)
		close_session(&check->sessions[i], true);
	sd_event_source_disable_unref(check->timer);
	admission_release(check->manager->admission, &check->admission);
	free(check);
}

static void finish(struct sharing_check *check, bool shared, const struct fault *fault)
{
	const struct sharing_check_events *events = check->events;
	void *owner = check->owner;

	sharing_check_cancel(check);
	events->done(owner, shared, fault);
}

/* Discards what the target has sent. Returns false if it has closed the connection. */
static bool is_open(struct spare_session *session)
{
	uint8_t bytes[4096];
	ssize_t got;

	if (!session->io)
		return false;
	got = recv(session->fd, bytes, sizeof(bytes), MSG_DONTWAIT);
	if (got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR))
		close_session(session, false);
	return session->io;
}

static struct spare_session *newest(struct sharing_check *check)
{
	return &check->sessions[(check->logins + 1) % 2];
}

static struct spare_session *previous(struct sharing_check *check)
{
	return &check->sessions[check->logins % 2];
}

static void enter(struct sharing_check *check, enum phase phase, uint64_t delay_ms)
{
	check->phase = phase;
	timer_set(check->timer, manager_now_ms(check->manager) + delay_ms);
}

static void on_previous_closed(struct sharing_check *check)
{
	check->window_ms += manager_now_ms(check->manager) - check->login_ms + 1;
	if (check->logins < LOGINS)
		enter(check, PHASE_STARTING, 0);
	else
		enter(check, PHASE_OBSERVING, check->window_ms);
}

static int on_io(sd_event_source *source, int fd, uint32_t revents, void *owner)
{
	struct sharing_check *check = owner;
	struct spare_session *session = &check->sessions[source == check->sessions[1].io];

	if (!is_open(session) && check->phase == PHASE_AWAITING_CLOSE && session == previous(check))
		on_previous_closed(check);
	return 0;
}

static void on_login(void *owner, const struct login_result *result)
{
	struct sharing_check *check = owner;
	struct spare_session *session = &check->sessions[check->logins % 2];

	check->driver = NULL;
	admission_release(check->manager->admission, &check->admission);
	if (result->fault) {
		finish(check, false, result->fault);
		return;
	}
	if (sd_event_add_io(check->manager->setup.event, &session->io, result->fd, EPOLLIN, on_io,
			    check) < 0) {
		close(result->fd);
		finish(check, false, &(struct fault){ .code = -ENOMEM, .text = "out of memory" });
		return;
	}
	session->fd = result->fd;
	session->negotiated = *result->negotiated;
	check->logins++;
	if (is_open(previous(check)))
		enter(check, PHASE_AWAITING_CLOSE, CLOSE_WAIT_MS);
	else
		on_previous_closed(check);
}

/* Throttling may grant the request inside any caller, so only set the timer here. */
static void on_admitted(struct admission_request *request)
{
	enter(container_of(request, struct sharing_check, admission), PHASE_LOGGING_IN, 0);
}

static int log_in(struct sharing_check *check, struct fault *fault)
{
	struct manager *manager = check->manager;
	struct login_plan plan;
	int code = check->events->plan(check->owner, check->logins % 2, &plan, fault);

	plan.isid = iscsi_isid_make(manager->node.stored.host_random, SPARE_QUALIFIER);
	check->login_ms = manager_now_ms(manager);
	if (code == 0)
		code = login_driver_start(manager->setup.event, manager->setup.pool, &plan,
					  on_login, check, &check->driver, fault);
	login_plan_wipe(&plan);
	return code;
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct sharing_check *check = owner;
	struct fault fault = { 0 };

	if (check->logins > 0 && !is_open(newest(check))) {
		fault_set(&fault, -ECONNRESET,
			  "the target closed the additional session that pathd opened for this "
			  "check");
		finish(check, false, &fault);
		return 0;
	}
	switch (check->phase) {
	case PHASE_STARTING:
		admission_acquire(check->manager->admission, &check->admission, false);
		break;
	case PHASE_LOGGING_IN:
		if (log_in(check, &fault) < 0)
			finish(check, false, &fault);
		break;
	case PHASE_AWAITING_CLOSE:
		if (is_open(previous(check)))
			finish(check, false, NULL);
		else
			on_previous_closed(check);
		break;
	case PHASE_OBSERVING:
		finish(check, true, NULL);
		break;
	}
	return 0;
}

struct sharing_check *sharing_check_start(struct manager *manager,
					  const struct sharing_check_events *events, void *owner)
{
	struct sharing_check *check = memory_new(sizeof(*check));

	check->timer = timer_new(manager->setup.event, on_timer, check);
	check->manager = manager;
	check->events = events;
	check->owner = owner;
	admission_request_init(&check->admission, NULL, on_admitted);
	enter(check, PHASE_STARTING, 0);
	return check;
}
