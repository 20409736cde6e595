/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "discovery.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "util/memory.h"
#include "util/timer.h"

#define DISCOVERY_TOTAL_MS 60000 /* our limit for a portal's complete response */
#define RECEIVE_BYTES 16384

struct discovery_run {
	struct sd_event *event;
	struct login_driver *login; /* NULL once logged in */
	uint32_t response_timeout_ms;
	discovery_done_fn done;
	void *owner;
	struct iscsi_discovery *machine;
	int fd;
	sd_event_source *io;
	sd_event_source *timer;
};

static void free_run(struct discovery_run *run)
{
	login_driver_cancel(run->login);
	sd_event_source_disable_unref(run->io);
	sd_event_source_disable_unref(run->timer);
	if (run->fd >= 0)
		close(run->fd);
	iscsi_discovery_free(run->machine);
	free(run);
}

void discovery_run_cancel(struct discovery_run *run)
{
	if (run)
		free_run(run);
}

static void finish(struct discovery_run *run, const struct fault *fault,
		   enum iscsi_login_retry retry)
{
	run->done(run->owner, fault ? NULL : take(run->machine), retry, fault);
	free_run(run);
}

/* Handles the state machine's @action. Returns false if the run has finished and was freed. */
static bool handle_action(struct discovery_run *run, int action, const struct fault *fault)
{
	if (action < 0) {
		finish(run, fault, ISCSI_LOGIN_RETRY_SOON);
		return false;
	}
	if (action == ISCSI_DISCOVERY_FINISH) {
		finish(run, NULL, ISCSI_LOGIN_RETRY_SOON);
		return false;
	}
	return true;
}

/* Handles a closed connection, which is not an error once the response is complete. */
static void on_disconnect(struct discovery_run *run)
{
	struct fault fault = { 0 };
	const int action = iscsi_discovery_tick(run->machine, true, loop_now_ms(run->event),
						&fault);

	handle_action(run, action, &fault);
}

static bool send_all(struct discovery_run *run, bool *lost)
{
	const uint8_t *bytes;
	size_t length;

	for (;;) {
		ssize_t sent;

		iscsi_discovery_output(run->machine, &bytes, &length);
		if (length == 0)
			return true;
		sent = send(run->fd, bytes, length, MSG_NOSIGNAL | MSG_DONTWAIT);
		if (sent < 0) {
			*lost = errno != EAGAIN && errno != EINTR;
			return false;
		}
		iscsi_discovery_sent(run->machine, (size_t)sent);
	}
}

static void transfer(struct discovery_run *run)
{
	uint8_t bytes[RECEIVE_BYTES];
	bool blocked = false;
	bool lost = false;

	while (!blocked) {
		struct fault fault = { 0 };
		size_t want;
		ssize_t got;
		int action;

		if (!send_all(run, &lost))
			break;
		want = MIN_OF(iscsi_discovery_want(run->machine), sizeof(bytes));
		if (want == 0)
			break;
		got = recv(run->fd, bytes, want, MSG_DONTWAIT);
		if (got <= 0) {
			blocked = got < 0 && (errno == EAGAIN || errno == EINTR);
			lost = !blocked;
			break;
		}
		action = iscsi_discovery_receive(run->machine, bytes, (size_t)got,
						 loop_now_ms(run->event), &fault);
		if (!handle_action(run, action, &fault))
			return;
	}
	if (lost) {
		on_disconnect(run);
		return;
	}
	sd_event_source_set_io_events(run->io, blocked ? EPOLLIN : EPOLLOUT);
	timer_set(run->timer, iscsi_discovery_deadline_ms(run->machine));
}

static int on_io(sd_event_source *source, int fd, uint32_t revents, void *owner)
{
	transfer(owner);
	return 0;
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct discovery_run *run = owner;
	struct fault fault = { 0 };
	const int action = iscsi_discovery_tick(run->machine, false, loop_now_ms(run->event),
						&fault);

	if (handle_action(run, action, &fault))
		timer_set(run->timer, iscsi_discovery_deadline_ms(run->machine));
	return 0;
}

static int begin(struct discovery_run *run, const struct login_result *result, struct fault *fault)
{
	const struct iscsi_discovery_config config = {
		.portal = result->address,
		.response_timeout_ms = run->response_timeout_ms,
		.total_timeout_ms = DISCOVERY_TOTAL_MS,
	};
	int action;
	int code;

	run->machine = iscsi_discovery_new();
	if (!run->machine)
		return fault_set(fault, -ENOMEM, "cannot start discovery: out of memory");
	action = iscsi_discovery_start(run->machine, &config, result->negotiated,
				       loop_now_ms(run->event), fault);
	if (action < 0)
		return action;
	code = sd_event_add_io(run->event, &run->io, run->fd, EPOLLIN | EPOLLOUT, on_io, run);
	if (code < 0)
		return fault_set(fault, code,
				 "cannot add the discovery socket to the event loop: %s",
				 strerror(-code));
	timer_set(run->timer, iscsi_discovery_deadline_ms(run->machine));
	return 0;
}

static void on_login(void *owner, const struct login_result *result)
{
	struct discovery_run *run = owner;
	struct fault fault = { 0 };

	run->login = NULL;
	if (result->fault) {
		finish(run, result->fault, result->retry);
		return;
	}
	run->fd = result->fd;
	if (begin(run, result, &fault) < 0)
		finish(run, &fault, ISCSI_LOGIN_RETRY_SOON);
}

int discovery_run_start(struct sd_event *event, struct pool *pool, const struct login_plan *plan,
			discovery_done_fn done, void *owner, struct discovery_run **out,
			struct fault *fault)
{
	struct discovery_run *run = memory_new(sizeof(*run));

	run->event = event;
	run->response_timeout_ms = plan->login_timeout_ms;
	run->done = done;
	run->owner = owner;
	run->fd = -1;
	run->timer = timer_new(event, on_timer, run);
	if (login_driver_start(event, pool, plan, on_login, run, &run->login, fault) < 0) {
		free_run(run);
		return fault->code;
	}
	*out = run;
	return 0;
}
