/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The engine, the user-space data plane: its setup, shutdown and operations table. It has one I/O
 * thread, which is controlled by messages.
 */
#include "engine.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <urcu/urcu-memb.h>

#include "base/cleanup.h"
#include "util/text-file.h"

static int on_inbox(sd_event_source *source, int fd, uint32_t revents, void *userdata)
{
	struct plane *plane = userdata;

	mailbox_drain(&plane->inbox, plane);
	return 0;
}

static void free_plane(struct plane *plane)
{
	if (!plane)
		return;
	sd_event_source_disable_unref(plane->source);
	link_monitor_close(&plane->link_monitor);
	engine_maps_unlink(plane);
	mailbox_close(&plane->inbox);
	for (size_t i = 0; plane->sessions && i < PLANE_SESSIONS_MAX; i++)
		free(plane->sessions[i]);
	free(plane->sessions);
	free(plane->socket_dir);
	free(plane);
}

static void free_planep(struct plane **plane)
{
	free_plane(*plane);
}

static const struct plane_nbd nbd_defaults = {
	.memory_mib = 256,
	.handshake_timeout_ms = PLANE_NBD_HANDSHAKE_MS,
};

/* A killed daemon leaves its sockets behind, and some of its maps may never return. */
static void remove_stale_sockets(const char *path)
{
	const int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	cleanup(closedirp) DIR *directory = fd < 0 ? NULL : fdopendir(fd);
	const struct dirent *entry;

	while (directory && (entry = readdir(directory)))
		if (entry->d_type == DT_SOCK)
			unlinkat(fd, entry->d_name, 0);
}

static int make_socket_dir(struct plane *plane, const char *run_dir, struct fault *fault)
{
	if (asprintf(&plane->socket_dir, "%s/nbd", run_dir) < 0) {
		plane->socket_dir = NULL;
		return fault_set(fault, -ENOMEM,
				 "cannot start the engine data plane: out of memory");
	}
	if (mkdir(plane->socket_dir, 0755) < 0 && errno != EEXIST)
		return fault_set(fault, -errno, "cannot create %s: %s", plane->socket_dir,
				 strerror(errno));
	remove_stale_sockets(plane->socket_dir);
	return 0;
}

static int engine_open(const struct plane_config *config, struct plane **out, struct fault *fault)
{
	cleanup(free_planep) struct plane *plane = calloc(1, sizeof(*plane));
	int result;

	if (!plane)
		return fault_set(fault, -ENOMEM,
				 "cannot start the engine data plane: out of memory");
	plane->events = config->events;
	plane->owner = config->owner;
	plane->nbd = config->nbd ? *config->nbd : nbd_defaults;
	plane->inbox.fd = -1;
	list_init(&plane->maps);
	hash_init(&plane->maps_by_id);
	plane->sessions = calloc(PLANE_SESSIONS_MAX, sizeof(struct session_entry *));
	if (!plane->sessions)
		return fault_set(fault, -ENOMEM,
				 "cannot start the engine data plane: out of memory");
	result = make_socket_dir(plane, config->run_dir, fault);
	if (result < 0)
		return result;
	/*
	 * Start the call_rcu thread now. Otherwise the first table replacement would start it, and
	 * a failure there would terminate the daemon.
	 */
	urcu_memb_get_default_call_rcu_data();
	result = mailbox_open(&plane->inbox);
	if (result < 0)
		return fault_set(fault, result, "cannot create an eventfd: %s", strerror(-result));
	result = sd_event_add_io(config->event, &plane->source, plane->inbox.fd, EPOLLIN, on_inbox,
				 plane);
	if (result < 0)
		return fault_set(fault, result, "cannot add the engine to the event loop: %s",
				 strerror(-result));
	/* Ignore an error: path-timeout also detects a loss of carrier. */
	plane->link_monitor.lost = engine_on_carrier_loss;
	link_monitor_open(&plane->link_monitor, config->event, NULL);
	result = worker_start(&plane->worker, &plane->inbox, buffers_limit(plane->nbd.memory_mib));
	if (result < 0)
		return fault_set(fault, result, "cannot start an I/O thread: %s",
				 strerror(-result));
	*out = take(plane);
	return 0;
}

static bool engine_halt(struct plane *plane)
{
	if (!plane->halted)
		worker_stop(&plane->worker);
	plane->halted = true;
	return true;
}

static void engine_close(struct plane *plane)
{
	engine_halt(plane);
	free_plane(plane);
	urcu_memb_barrier(); /* wait until replaced tables have been freed */
}

const struct plane_ops plane_engine = {
	.name = "engine",
	.open = engine_open,
	.close = engine_close,
	.halt = engine_halt,
	.set_socket_group = engine_set_socket_group,
	.session_attach = engine_session_attach,
	.session_retime = engine_session_retime,
	.session_logout = engine_session_logout,
	.session_drop = engine_session_drop,
	.session_release = engine_session_release,
	.session_drained = engine_session_drained,
	.session_unacked_luns = engine_session_unacked_luns,
	.session_barrier = engine_session_barrier,
	.session_revalidate = engine_session_revalidate,
	.execute = engine_execute,
	.map_publish = engine_map_publish,
	.map_remove = engine_map_remove,
	.session_is_unresponsive = engine_session_is_unresponsive,
	.session_stats = engine_session_stats,
	.path_stats = engine_path_stats,
	.map_stats = engine_map_stats,
};
