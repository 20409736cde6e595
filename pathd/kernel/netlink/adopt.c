/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Adopt kernel sessions that existed before this daemon started. A session that is logged in is
 * adopted without a new login.
 */
#include "session.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "pathd/conflict.h"
#include "host/interface.h"
#include "util/memory.h"

#define EVENTS_NAME "iscsi-events"
#define KERNEL_SESSIONS_MAX 65536 /* our own limit */

/* ---- descriptors from the service manager's store ---- */

struct stored_socket {
	uint32_t sid;
	int fd;
};

struct stored {
	int events_fd;
	struct stored_socket *sockets;
	size_t count;
};

static void add_stored_fd(void *owner, const char *name, int fd)
{
	struct stored *stored = owner;
	struct stored_socket *sockets;
	unsigned int sid;

	if (strcmp(name, EVENTS_NAME) == 0 && stored->events_fd < 0) {
		stored->events_fd = fd;
		return;
	}
	if (sscanf(name, "iscsi-%u", &sid) != 1)
		return;
	sockets = memory_resize(stored->sockets, stored->count + 1, sizeof(*sockets));
	sockets[stored->count++] = (struct stored_socket){ sid, fd };
	stored->sockets = sockets;
}

static uint16_t local_port(int fd)
{
	union {
		struct sockaddr any;
		struct sockaddr_in in;
		struct sockaddr_in6 in6;
	} local = { 0 };
	socklen_t length = sizeof(local);

	if (getsockname(fd, &local.any, &length) < 0)
		return 0;
	return ntohs(local.any.sa_family == AF_INET6 ? local.in6.sin6_port : local.in.sin_port);
}

/*
 * Take the stored socket of a session, or return -1. Compare the local port, because the stored
 * socket may be from before a later login whose socket was never stored.
 */
static int match_stored(struct stored *stored, uint32_t sid, const struct sysfs_details *details)
{
	for (size_t i = 0; i < stored->count; i++) {
		struct stored_socket *entry = &stored->sockets[i];

		if (entry->fd >= 0 && entry->sid == sid && details->local_port != 0 &&
		    local_port(entry->fd) == details->local_port)
			return take_fd(&entry->fd);
	}
	return -1;
}

static void close_stored(struct stored *stored)
{
	for (size_t i = 0; i < stored->count; i++)
		closep(&stored->sockets[i].fd);
	free(stored->sockets);
}

/* ---- finding existing sessions ---- */

struct scan {
	struct netlink_sessions *all;
	struct stored *stored;
	bool iscsid_listens;
};

/* This blocks, which is acceptable because nothing else uses the command socket yet. */
static void destroy_unusable(struct netlink_sessions *all, uint32_t sid,
			     enum netlink_transport transport)
{
	struct netlink_reply replies[NETLINK_BATCH_MESSAGES];
	cleanup(freep) struct netlink_batch *batch = memory_new(sizeof(*batch));

	batch->transport = transport;
	batch->length = 0;
	batch->count = 0;
	netlink_stop(batch, sid, NETLINK_STOP_TERMINATE);
	netlink_destroy_connection(batch, sid);
	netlink_destroy_session(batch, sid);
	command_run(all->command, batch, replies, NULL);
}

/* Returns whether the previous owner exited while it was creating or destroying the session. */
static bool is_abandoned(enum sysfs_session state, const struct sysfs_details *details)
{
	const bool is_iser_without_target = details->transport == NETLINK_ISER &&
					    !*details->found.names.target_name;
	const bool is_incomplete = state == SYSFS_SESSION_NO_CONNECTION || is_iser_without_target;

	return (details->orphan && is_incomplete) ||
	       (details->found.owned && state == SYSFS_SESSION_UNBINDING);
}

static void note_session(void *owner, uint32_t sid)
{
	struct scan *scan = owner;
	struct netlink_sessions *all = scan->all;
	const enum sysfs_session state = sysfs_session_state(sid);
	struct netlink_session_found *found;
	struct sysfs_details details;

	if (state == SYSFS_SESSION_NONE || all->found_count == KERNEL_SESSIONS_MAX ||
	    sysfs_describe(sid, state, &details) < 0)
		return;
	if (details.has_creator && scan->iscsid_listens)
		return;
	if (is_abandoned(state, &details)) {
		destroy_unusable(all, sid, details.transport);
		return;
	}
	if (state != SYSFS_SESSION_LOGGED_IN && state != SYSFS_SESSION_WAITING)
		return;
	found = memory_resize(all->found, all->found_count + 1, sizeof(*found));
	all->found = found;
	all->found[all->found_count++] = (struct netlink_session_found){
		.details = details,
		.fd = match_stored(scan->stored, sid, &details),
	};
}

static int by_number(const void *a, const void *b)
{
	const uint32_t left = ((const struct netlink_session_found *)a)->details.found.key;
	const uint32_t right = ((const struct netlink_session_found *)b)->details.found.key;

	return (left > right) - (left < right);
}

int adopt_open(struct netlink_sessions *all, struct fault *fault)
{
	struct stored stored = { .events_fd = -1 };
	struct scan scan = { .all = all, .stored = &stored };
	int result;

	store_visit(add_stored_fd, &stored);
	/* Start listening before reading sysfs, so that no event is missed. */
	result = listen_open(all, stored.events_fd, fault);
	if (result == 0) {
		if (stored.events_fd < 0)
			store_put(all, EVENTS_NAME, all->event_fd);
		scan.iscsid_listens = conflict_iscsid_listens("") > 0;
		sysfs_visit_sessions(note_session, &scan);
		if (all->found_count > 0)
			qsort(all->found, all->found_count, sizeof(*all->found), by_number);
	}
	close_stored(&stored);
	return result;
}

void adopt_close(struct netlink_sessions *all)
{
	for (size_t i = 0; i < all->found_count; i++)
		closep(&all->found[i].fd);
	free(all->found);
	all->found = NULL;
	all->found_count = 0;
}

void netlink_sessions_found(struct netlink_sessions *sessions,
			    void (*visit)(void *owner, const struct plane_found *found),
			    void *owner)
{
	for (size_t i = 0; i < sessions->found_count; i++)
		visit(owner, &sessions->found[i].details.found);
}

bool netlink_sessions_has_host(const struct netlink_sessions *sessions, uint32_t host)
{
	for (size_t i = 0; i < sessions->found_count; i++) {
		const struct netlink_session_found *found = &sessions->found[i];

		if (!found->adopted && found->details.host == host &&
		    (found->details.found.owned || sessions->adopts_all))
			return true;
	}
	for (size_t i = 0; i < NETLINK_SESSIONS_MAX; i++)
		if (sessions->by_id[i] && sessions->by_id[i]->has_sid &&
		    sessions->by_id[i]->host == host)
			return true;
	return false;
}

/* ---- adopting a session ---- */

static void run_adopt(struct netlink_session_job *job)
{
	union resolve_address peer;

	job_run_batch(job);
	if (job->fd >= 0)
		job->interface = interface_index_of(job->fd);
	else if (resolve_numeric(job->peer, 0, &peer) == 0)
		job->interface = interface_index_to(&peer);
	job->state = sysfs_session_state(job->sid);
}

static void on_adopted(struct netlink_session *session, struct netlink_session_job *job)
{
	struct fault fault;

	session->interface = job->interface;
	session->fd = take_fd(&job->fd);
	if (job->state == SYSFS_SESSION_NONE) {
		netlink_session_gone(session);
		return;
	}
	if (job->state == SYSFS_SESSION_LOGGED_IN) {
		netlink_session_up(session);
		return;
	}
	fault_set(&fault, -ECONNRESET,
		  "the connection failed before pathd could adopt the session");
	if (session->transport == NETLINK_ISER)
		iser_hold_adopt(session);
	connection_close(session);
	netlink_session_set_state(session, NETLINK_SESSION_WAITING);
	if (session->destroy_pending)
		netlink_session_teardown(session);
	netlink_session_report_down(session, PLANE_DOWN_RESET, &fault);
}

static bool is_own_iface(const char *name)
{
	return strncmp(name, PLANE_OWN_IFACE, strlen(PLANE_OWN_IFACE)) == 0;
}

/* Follow a change of replaces-iscsiadm. */
static void update_iface_name(struct netlink_batch *batch, const struct sysfs_details *details,
			      const char *name)
{
	const struct plane_found *found = &details->found;

	if (!found->owned || is_own_iface(found->names.iface_name) == is_own_iface(name))
		return;
	netlink_set_text(batch, found->key, NETLINK_INTERFACE_NAME, name);
}

/* Apply our timeouts, but keep recovery_tmo, because the disks may be in use without a map. */
static void adopt_running(struct netlink_session *session, struct netlink_session_found *found,
			  const struct plane_session_config *config)
{
	struct netlink_session_job *job = job_new(session->all, session, on_adopted);

	netlink_session_set_state(session, NETLINK_SESSION_STARTING);
	session->nexus = config->nexus;
	job->run = run_adopt;
	job->sid = session->sid;
	job->fd = take_fd(&found->fd);
	memcpy(job->peer, found->details.peer, sizeof(job->peer));
	if (job->fd >= 0)
		connection_prepare(job->fd, &config->timers);
	update_iface_name(&job->batch, &found->details, config->names->iface_name);
	parameters_add_timers(&job->batch, session->sid, &config->timers);
	session->lacks_pings = found->details.lacks_pings;
	if (!session->lacks_pings)
		parameters_add_pings(&job->batch, session->sid, &config->timers);
	job_submit(job);
}

static struct netlink_session_found *find_key(struct netlink_sessions *sessions, uint32_t key)
{
	for (size_t i = 0; i < sessions->found_count; i++) {
		if (sessions->found[i].details.found.key == key)
			return &sessions->found[i];
	}
	return NULL;
}

int netlink_sessions_adopt(struct netlink_sessions *sessions,
			   const struct plane_session_config *config, uint32_t key,
			   struct fault *fault)
{
	struct netlink_session_found *found = find_key(sessions, key);
	struct netlink_session *session;

	if (!found)
		return fault_set(fault, -ENOENT, "kernel iSCSI session %u not found", key);
	if (config->session_id >= PLANE_SESSIONS_MAX || config->nexus == 0 || !config->names)
		return fault_set(fault, -EINVAL, "cannot adopt session %u: invalid parameters",
				 config->session_id);
	if (found->adopted || netlink_session_find(sessions, config->session_id))
		return fault_set(fault, -EBUSY, "session %u is already adopted",
				 config->session_id);
	session = netlink_session_new(sessions, config->session_id);
	session->timers = config->timers;
	session->hold_s = found->details.hold_s;
	session->transport = found->details.transport;
	session->has_creator = found->details.has_creator;
	netlink_session_set_state(session, NETLINK_SESSION_WAITING);
	netlink_session_register(session, key, found->details.host);
	if (found->details.found.running)
		adopt_running(session, found, config);
	else if (session->transport == NETLINK_ISER && found->details.holds_io)
		iser_hold_adopt(session);
	found->adopted = true;
	return 0;
}
