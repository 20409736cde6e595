/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/xattr.h>
#include <systemd/sd-event.h>

#include "base/cleanup.h"
#include "pathd/cause.h"

#include "util/log.h"
#include "config/config.h"
#include "util/memory.h"
#include "util/shortage.h"
#include "util/time-slice.h"
#include "util/timer.h"

#include "reply.h"
#include "call.h"
#include "control.h"
#include "events.h"
#include "interface.h"
#include "server.h"
#include "varlink-idl.h"

#define BACKLOG CONTROL_COMMANDS_MAX /* a non-blocking connect() fails if the backlog is full */
#define CONNECTIONS_PER_SECOND 2000

void control_reconfigure(struct control *control, const struct config *config)
{
	control->secret_exceptions = config->chap.exceptions;
}

static size_t count_unprivileged(const struct control *control)
{
	size_t count = 0;

	for (struct list *node = control->clients.next; node != &control->clients;
	     node = node->next)
		if (list_entry(node, struct client, node)->access < ACCESS_CONTROL)
			count++;
	return count;
}

void control_on_reload(struct control *control,
		       void (*reload)(void *owner, bool is_preview, control_reloaded_fn done,
				      void *waiter),
		       void *owner)
{
	control->reload = reload;
	control->reload_owner = owner;
}

static int on_round(sd_event_source *source, int fd, uint32_t events, void *owner)
{
	struct control *control = owner;

	for (size_t left = list_count(&control->clients); left > 0; left--) {
		struct list *node = control->clients.next;

		/*
		 * Rotate the list, so that a round that is cut short resumes with the remaining
		 * clients.
		 */
		list_remove(node);
		list_append(&control->clients, node);
		client_round(list_entry(node, struct client, node));
		if (left > 1 && time_slice_expired(control->event)) {
			sd_event_source_set_enabled(control->round, SD_EVENT_ONESHOT);
			break;
		}
	}
	return 0;
}

/* Send a LimitReached error without waiting for a call. */
static void send_limit_error(int fd)
{
	struct json_object *parameters = NULL;
	struct fault fault = { 0 };
	size_t length = 0;
	char *bytes;

	fault_set_cause(&fault, CAUSE_TOO_MANY_CONNECTIONS, -ENOSPC,
			"too many connections to the control socket");
	parameters = fault_parameters("daemon", "pathd", &fault);
	bytes = varlink_reply_format(parameters, CONTROL_INTERFACE ".LimitReached", false, &length);
	if (bytes && send(fd, bytes, length, MSG_NOSIGNAL | MSG_DONTWAIT) < 0)
		log_line(LOG_LEVEL_DEBUG,
			 "control socket: cannot send the error reply to a rejected client");
	free(bytes);
}

static void reject_connection(int fd)
{
	send_limit_error(fd);
	close(fd);
}

/* Root need not wait until a client is idle, but does not discard a reply to another root client. */
static bool is_replaceable(const struct client *client, enum access_level by)
{
	if (client->call)
		return false;
	if (by == ACCESS_ALL && (client->unsent == 0 || client->access < ACCESS_ALL))
		return true;
	return client->active_ms + CONTROL_IDLE_MS <= loop_now_ms(client->control->event);
}

/* Close the replaceable connection that has been unused for longest. Returns false if none is. */
static bool close_idle_client(struct control *control, enum access_level by)
{
	struct client *client, *oldest = NULL;

	list_for_each(client, &control->clients, node)
		if ((!oldest || client->active_ms < oldest->active_ms) &&
		    is_replaceable(client, by))
			oldest = client;
	if (!oldest)
		return false;
	if (oldest->unsent == 0)
		send_limit_error(oldest->fd);
	client_free(oldest);
	return true;
}

/* An unprivileged user must not be able to disconnect other clients. */
static bool admit_client(struct control *control, enum access_level access)
{
	const bool full = list_count(&control->clients) >=
			  control->commands_max + CONTROL_EXTRA_CLIENTS;

	if (access < ACCESS_CONTROL)
		return !full && count_unprivileged(control) < CONTROL_UNPRIVILEGED_MAX;
	return !full || close_idle_client(control, access);
}

/*
 * Accept and reject a connection after EMFILE. If it stayed pending, it would wake the event loop
 * continuously.
 */
static void accept_without_descriptors(struct control *control, int listener)
{
	int fd;

	closep(&control->spare_fd);
	fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	if (fd >= 0)
		reject_connection(fd);
	control->spare_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
	log_line(LOG_LEVEL_WARNING, "control socket: rejected a client: out of file descriptors");
}

static int on_connection(sd_event_source *source, int listener, uint32_t revents, void *owner)
{
	struct control *control = owner;
	enum access_level access;
	struct fault fault = { 0 };
	struct client *client;
	uid_t uid;
	const int fd = SHORTAGE_RETRY(-1,
				      accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK));

	if (fd < 0) {
		if (errno == EMFILE)
			accept_without_descriptors(control, listener);
		return 0;
	}
	if (access_of_socket(&control->rule, fd, &access, &uid, &fault) < 0) {
		log_line(LOG_LEVEL_WARNING, "control: %s", fault.text);
		close(fd);
	} else if (!admit_client(control, access)) {
		reject_connection(fd);
	} else if (client_new(control, fd, access, &control->clients, &client, &fault) < 0) {
		log_line(LOG_LEVEL_WARNING, "control: %s", fault.text);
	}
	return 0;
}

/* Remove the socket file if no daemon listens on it, as happens after a daemon was killed. */
static int remove_stale_socket(const struct sockaddr_un *address, struct fault *fault)
{
	cleanup(closep) int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0)
		return fault_set(fault, -errno, "cannot create a socket: %s", strerror(errno));
	if (connect(fd, (const struct sockaddr *)address, sizeof(*address)) == 0 || errno == EAGAIN)
		return fault_set(fault, -EADDRINUSE, "another daemon is already listening on %s",
				 address->sun_path);
	if (errno == ECONNREFUSED && unlink(address->sun_path) < 0)
		return fault_set(fault, -errno, "cannot remove %s: %s", address->sun_path,
				 strerror(errno));
	return 0;
}

void control_set_group(struct control *control, uint32_t gid)
{
	control->rule.group = gid;
	control->rule.has_group = true;
	if (chown(control->path, (uid_t)-1, gid) < 0)
		log_line(LOG_LEVEL_NOTICE,
			 "control socket: cannot change the group of %s to %u: %s", control->path,
			 gid, strerror(errno));
}

/* The socket can belong to only one group, so the second one needs an ACL; see acl(5). */
void control_set_read_group(struct control *control, uint32_t gid)
{
	const uint16_t use = htole16(ACL_READ | ACL_WRITE);
	const struct {
		struct posix_acl_xattr_header header;
		struct posix_acl_xattr_entry entries[5];
	} acl = { { htole32(POSIX_ACL_XATTR_VERSION) },
		  { { htole16(ACL_USER_OBJ), use, 0 },
		    { htole16(ACL_GROUP_OBJ), use, 0 },
		    { htole16(ACL_GROUP), use, htole32(gid) },
		    { htole16(ACL_MASK), use, 0 },
		    { htole16(ACL_OTHER), 0, 0 } } };

	control->rule.read_group = gid;
	control->rule.has_read_group = true;
	if (!control->rule.unprivileged_status &&
	    setxattr(control->path, "system.posix_acl_access", &acl, sizeof(acl), 0) < 0)
		log_line(LOG_LEVEL_WARNING,
			 "control socket: cannot set the ACL of %s: %s; the metrics exporter needs "
			 "allow-unprivileged-status = yes",
			 control->path, strerror(errno));
}

static int listen_on_path(struct control *control, const struct config_daemon *config,
			  struct fault *fault)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	int result;

	result = snprintf(control->path, sizeof(control->path), "%s/pathd.sock", config->run_dir);
	if ((size_t)result >= sizeof(address.sun_path))
		return fault_set(fault, -ENAMETOOLONG, "socket path %s is longer than %zu bytes",
				 control->path, sizeof(address.sun_path) - 1);
	memcpy(address.sun_path, control->path, (size_t)result + 1);
	if (remove_stale_socket(&address, fault) < 0)
		return fault->code;
	control->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	/*
	 * bind() creates the file with the socket's mode, so other users cannot connect until the
	 * final mode is set.
	 */
	if (control->fd < 0 || fchmod(control->fd, 0600) < 0)
		return fault_set(fault, -errno, "cannot create a socket: %s", strerror(errno));
	if (bind(control->fd, (const struct sockaddr *)&address, sizeof(address)) < 0) {
		result = -errno;
		control->path[0] = '\0'; /* so that control_close() does not unlink it */
		return fault_set(fault, result, "cannot bind %s: %s", address.sun_path,
				 strerror(-result));
	}
	if (listen(control->fd, BACKLOG) < 0)
		return fault_set(fault, -errno, "cannot listen on %s: %s", control->path,
				 strerror(errno));
	if (chmod(control->path, config->unprivileged_status ? 0666 : 0660) < 0)
		return fault_set(fault, -errno, "cannot set the permissions of %s: %s",
				 control->path, strerror(errno));
	return 0;
}

static int start(struct control *control, const struct config *config, struct fault *fault)
{
	int result = idl_parse(interface_text, &control->idl, fault);

	if (result == 0)
		result = idl_parse(interface_service_text, &control->service_idl, fault);
	if (result < 0)
		return fault_prefix(fault, "interface description");
	control->rule.daemon_uid = geteuid();
	control->rule.unprivileged_status = config->daemon.unprivileged_status;
	control_reconfigure(control, config);
	result = listen_on_path(control, &config->daemon, fault);
	if (result < 0) {
		if (control->fd < 0)
			control->path[0] = '\0';
		return result;
	}
	result = loop_add_work(control->event, &control->round, on_round, control);
	if (result >= 0)
		result = sd_event_add_io(control->event, &control->listener, control->fd, EPOLLIN,
					 on_connection, control);
	if (result < 0)
		return fault_set(fault, result, "cannot add %s to the event loop: %s",
				 control->path, strerror(-result));
	/* Limit the retry rate in case accept4() keeps failing with an error other than EMFILE. */
	sd_event_source_set_ratelimit(control->listener, 1000000, CONNECTIONS_PER_SECOND);
	return 0;
}

/* Waiting callers must leave most descriptors to the sessions. */
static size_t commands_limit(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur / 8 < CONTROL_COMMANDS_MAX)
		return (size_t)limit.rlim_cur / 8;
	return CONTROL_COMMANDS_MAX;
}

int control_open(struct sd_event *event, struct manager *manager, const struct config *config,
		 struct control **out, struct fault *fault)
{
	struct control *control = memory_new(sizeof(*control));
	int result;

	control->event = sd_event_ref(event);
	control->manager = manager;
	control->fd = -1;
	control->commands_max = commands_limit();
	control->spare_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
	list_init(&control->clients);
	list_init(&control->calls);
	list_init(&control->subscribers);
	result = start(control, config, fault);
	if (result < 0) {
		control_close(control);
		return result;
	}
	*out = control;
	return 0;
}

void control_close(struct control *control)
{
	if (!control)
		return;
	subscribers_cancel_all(control);
	while (!list_empty(&control->clients))
		client_free(list_entry(control->clients.next, struct client, node));
	while (!list_empty(&control->calls))
		call_abandon(call_of_node(control->calls.next));
	sd_event_source_disable_unref(control->round);
	sd_event_source_disable_unref(control->listener);
	if (control->path[0])
		unlink(control->path);
	closep(&control->fd);
	closep(&control->spare_fd);
	free(control->event_message.text);
	idl_free(control->idl);
	idl_free(control->service_idl);
	sd_event_unref(control->event);
	free(control);
}
