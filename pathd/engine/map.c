/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The main loop's side of maps: creates, renames and removes them, and publishes their tables. */
#include "map.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include "base/cleanup.h"
#include "util/shortage.h"

#include "engine.h"
#include "io.h"
#include "engine/nbd/server.h"

#define SOCKET_BACKLOG 64

/** Message for the I/O thread: add a map, reread its table or remove it. */
struct map_message {
	struct message message;
	struct engine_map *map;
};

/* ---- tables ---- */

static void free_table_later(struct rcu_head *head)
{
	struct engine_table *table = container_of(head, struct engine_table, rcu);

	map_table_handover(table);
	engine_table_free(table);
}

static void free_tablep(struct engine_table **table)
{
	engine_table_free(*table);
}

/* Returns NULL if the counters of a new path cannot be allocated. */
static struct engine_table *new_table(struct plane *plane, const struct plane_map_config *config,
				      struct engine_map *map)
{
	cleanup(free_tablep) struct engine_table *table =
		engine_alloc_message(sizeof(*table) + config->path_count * sizeof(table->paths[0]));

	table->spec = config->spec;
	for (size_t i = 0; i < config->path_count; i++) {
		struct table_path *path = &table->paths[table->path_count];

		/* The engine gains nothing from keeping unusable paths in the table. */
		if (!config->paths[i].usable)
			continue;
		path->path = config->paths[i];
		path->counters = path_counters_ensure(map, path->path.path_id);
		if (!path->counters)
			return NULL;
		table->path_count++;
	}
	return take(table);
}

static int check_config(const struct plane_map_config *config, struct fault *fault)
{
	const int result = plane_map_check(config, fault);

	if (!plane_name_is_valid(config->name))
		return fault_set(
			fault, -EINVAL,
			"map name %.40s: must be 1 to %d characters from [a-zA-Z0-9._-] and "
			"not start with a dot",
			config->name, PLANE_NAME_MAX - 1);
	if (result < 0)
		return result;
	for (size_t i = 0; i < config->path_count; i++) {
		if (config->paths[i].session_id >= PLANE_SESSIONS_MAX)
			return fault_set(fault, -EINVAL, "map %s: path %u: invalid session %u",
					 config->name, config->paths[i].path_id,
					 config->paths[i].session_id);
	}
	return 0;
}

/* ---- the socket ---- */

/* The daemon's own group may include any user, so by default only a chosen group gets access. */
static int set_socket_access(const struct plane *plane, const char *path, struct fault *fault)
{
	const mode_t default_mode = plane->has_socket_group ? 0660 : 0600;

	if (plane->has_socket_group && chown(path, (uid_t)-1, plane->socket_group) < 0)
		return fault_set(fault, -errno, "cannot change the group of %s: %s", path,
				 strerror(errno));
	if (chmod(path, plane->nbd.socket_mode ?: default_mode) < 0)
		return fault_set(fault, -errno, "cannot set the permissions of %s: %s", path,
				 strerror(errno));
	return 0;
}

int engine_set_socket_group(struct plane *plane, uint32_t gid, struct fault *fault)
{
	struct engine_map *map;
	int result = 0;

	plane->has_socket_group = true;
	plane->socket_group = gid;
	list_for_each(map, &plane->maps, loop_node) {
		const int code = set_socket_access(plane, map->socket_path,
						   result == 0 ? fault : NULL);

		result = result == 0 ? code : result;
	}
	return result;
}

static int open_socket(const struct plane *plane, const char *path, struct fault *fault)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	cleanup(closep) int fd = -1;
	int result;

	if (strlen(path) >= sizeof(address.sun_path))
		return fault_set(fault, -ENAMETOOLONG, "socket path %s is longer than %zu bytes",
				 path, sizeof(address.sun_path) - 1);
	strcpy(address.sun_path, path);
	fd = SHORTAGE_RETRY(-1, socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
	if (fd < 0)
		return fault_set(fault, -errno, "cannot create a socket: %s", strerror(errno));
	/* An earlier attempt may have failed after bind(). */
	unlink(path);
	if (bind(fd, (struct sockaddr *)&address, sizeof(address)) < 0)
		return fault_set(fault, -errno, "cannot listen on %s: %s", path, strerror(errno));
	result = set_socket_access(plane, path, fault);
	if (result < 0)
		return result;
	if (listen(fd, SOCKET_BACKLOG) < 0)
		return fault_set(fault, -errno, "cannot listen on %s: %s", path, strerror(errno));
	result = fd;
	fd = -1;
	return result;
}

/* ---- maps ---- */

static void free_mapp(struct engine_map **map)
{
	engine_map_free(*map);
}

static void add_name(struct map_names *names, const char *name)
{
	if (name && *name && names->count < NBD_NAMES_MAX)
		snprintf(names->text[names->count++], PLANE_NAME_MAX, "%s", name);
}

static struct map_names names_of(const struct plane_map_config *config)
{
	struct map_names names = { 0 };

	add_name(&names, config->name);
	add_name(&names, config->alias);
	add_name(&names, config->wwid);
	return names;
}

static struct engine_map *new_map(const struct plane *plane, const struct plane_map_config *config)
{
	struct engine_map *map = calloc(1, sizeof(*map));

	if (!map)
		return NULL;
	map->map_id = config->map_id;
	map->service.listener.fd = -1;
	map->service.settings = &plane->nbd;
	list_init(&map->loop_node);
	list_init(&map->node);
	list_init(&map->paths);
	list_init(&map->waiting);
	list_init(&map->waiting_node);
	list_init(&map->ordered);
	list_init(&map->undrained);
	list_init(&map->service.clients);
	list_init(&map->service.full_node);
	map->names = names_of(config);
	map_service_set_names(&map->service, &map->names);
	return map;
}

static struct engine_map *find_map(struct plane *plane, uint32_t map_id)
{
	struct hash_node *node = hash_first(&plane->maps_by_id, hash_number(map_id));

	for (; node; node = hash_next(node)) {
		struct engine_map *map = container_of(node, struct engine_map, by_id);

		if (map->map_id == map_id)
			return map;
	}
	return NULL;
}

static void unlink_map(struct plane *plane, struct engine_map *map)
{
	list_remove(&map->loop_node);
	hash_remove(&plane->maps_by_id, &map->by_id);
	unlink(map->socket_path);
}

static void discard_message(struct message *message)
{
	free(container_of(message, struct map_message, message));
}

static void run_add(void *context, struct message *message)
{
	struct map_message *request = container_of(message, struct map_message, message);

	map_add(context, request->map);
	free(request);
}

static void run_rebuild(void *context, struct message *message)
{
	struct map_message *request = container_of(message, struct map_message, message);

	map_apply_table(context, request->map);
	free(request);
}

static void run_remove(void *context, struct message *message)
{
	struct map_message *request = container_of(message, struct map_message, message);

	map_shut_down(context, request->map);
	free(request);
}

/* Must not fail: a removed or blocked map must not keep serving I/O because memory is short. */
static void post_message(struct plane *plane, struct engine_map *map,
			 void (*run)(void *context, struct message *message))
{
	struct map_message *request = engine_alloc_message(sizeof(*request));

	request->message = (struct message){ .run = run, .discard = discard_message };
	request->map = map;
	mailbox_post(&plane->worker.mailbox, &request->message);
}

static int create(struct plane *plane, const struct plane_map_config *config, struct fault *fault)
{
	cleanup(free_mapp) struct engine_map *map = new_map(plane, config);

	if (!map)
		return fault_set(fault, -ENOMEM, "cannot set up map %s: out of memory",
				 config->name);
	map->table = new_table(plane, config, map);
	if (!map->table ||
	    asprintf(&map->socket_path, "%s/%s.sock", plane->socket_dir, config->name) < 0)
		return fault_set(fault, -ENOMEM, "cannot set up map %s: out of memory",
				 config->name);
	map->service.listener.fd = open_socket(plane, map->socket_path, fault);
	if (map->service.listener.fd < 0)
		return fault->code;
	list_append(&plane->maps, &map->loop_node);
	hash_put(&plane->maps_by_id, &map->by_id, hash_number(map->map_id));
	post_message(plane, take(map),
		     run_add); /* now owned by the I/O thread, and in plane->maps */
	return 0;
}

/* ---- renaming ---- */

/** Passes a map's new names from the main loop to the I/O thread. */
struct renaming {
	struct message message;
	struct engine_map *map;
	struct map_names names;
	int listener_fd; /* socket for the new name; -1: the primary name is unchanged */
};

static void discard_renaming(struct message *message)
{
	struct renaming *renaming = container_of(message, struct renaming, message);

	closep(&renaming->listener_fd);
	free(renaming);
}

static void run_renaming(void *context, struct message *message)
{
	struct renaming *renaming = container_of(message, struct renaming, message);
	struct engine_map *map = renaming->map;

	map_service_set_names(&map->service, &renaming->names);
	if (renaming->listener_fd >= 0 && !map->removed)
		map_service_replace_listener(context, map, take_fd(&renaming->listener_fd));
	discard_renaming(message);
}

/* Create the new socket before removing the old one. Connected clients are not affected. */
static int move_socket(struct plane *plane, struct engine_map *map, const char *name, int *out,
		       struct fault *fault)
{
	cleanup(freep) char *path = NULL;
	int fd;

	if (asprintf(&path, "%s/%s.sock", plane->socket_dir, name) < 0) {
		path = NULL;
		return fault_set(fault, -ENOMEM, "cannot set up map %s: out of memory", name);
	}
	fd = open_socket(plane, path, fault);
	if (fd < 0)
		return fd;
	unlink(map->socket_path);
	free(map->socket_path);
	map->socket_path = take(path);
	*out = fd;
	return 0;
}

static int rename_map(struct plane *plane, struct engine_map *map,
		      const struct plane_map_config *config, struct fault *fault)
{
	const struct map_names names = names_of(config);
	struct renaming *renaming;

	if (memcmp(&names, &map->names, sizeof(names)) == 0)
		return 0;
	renaming = calloc(1, sizeof(*renaming));
	if (!renaming)
		return fault_set(fault, -ENOMEM, "cannot set up map %s: out of memory",
				 config->name);
	renaming->message.run = run_renaming;
	renaming->message.discard = discard_renaming;
	renaming->map = map;
	renaming->names = names;
	renaming->listener_fd = -1;
	if (strcmp(names.text[0], map->names.text[0]) != 0 &&
	    move_socket(plane, map, config->name, &renaming->listener_fd, fault) < 0) {
		free(renaming);
		return fault ? fault->code : -EIO;
	}
	map->names = names;
	mailbox_post(&plane->worker.mailbox, &renaming->message);
	return 0;
}

static int replace(struct plane *plane, struct engine_map *map,
		   const struct plane_map_config *config, struct fault *fault)
{
	struct engine_table *table, *before;

	if (map->table->spec.lun.block_size != config->spec.lun.block_size)
		return fault_set(fault, -EINVAL,
				 "map %s: cannot change the block size from %u to %u", config->name,
				 map->table->spec.lun.block_size, config->spec.lun.block_size);
	table = new_table(plane, config, map);
	if (!table)
		return fault_set(fault, -ENOMEM, "cannot set up map %s: out of memory",
				 config->name);
	map_table_handover(table);
	before = rcu_xchg_pointer(&map->table, table);
	map_table_handover(before);
	path_counters_prune(map);
	urcu_memb_call_rcu(&before->rcu, free_table_later);
	post_message(plane, map, run_rebuild);
	return rename_map(plane, map, config, fault);
}

int engine_map_publish(struct plane *plane, const struct plane_map_config *config,
		       struct fault *fault)
{
	struct engine_map *map = find_map(plane, config->map_id);
	struct fault ignored = { 0 };
	int result;

	if (!fault)
		fault = &ignored;
	result = check_config(config, fault);
	if (result < 0)
		return result;
	return map ? replace(plane, map, config, fault) : create(plane, config, fault);
}

void engine_map_remove(struct plane *plane, uint32_t map_id, bool force)
{
	struct engine_map *map = find_map(plane, map_id);

	if (!map)
		return;
	unlink_map(plane, map);
	post_message(plane, map, run_remove);
}

void engine_maps_unlink(struct plane *plane)
{
	while (!list_empty(&plane->maps))
		unlink_map(plane, list_first(&plane->maps, struct engine_map, loop_node));
	hash_clear(&plane->maps_by_id);
}

bool engine_path_stats(struct plane *plane, uint32_t map_id, uint32_t path_id,
		       struct plane_path_stats *out)
{
	const struct engine_map *map = find_map(plane, map_id);
	struct path_counters *counters = map ? path_counters_find(map, path_id) : NULL;

	if (!counters)
		return false;
	*out = (struct plane_path_stats){
		.inflight = counter_get(counters->inflight),
		.inflight_bytes = counter_get(counters->inflight_bytes),
		.reads = counter_get(counters->reads),
		.writes = counter_get(counters->writes),
		.other_commands = counter_get(counters->others),
		.bytes_read = counter_get(counters->bytes_read),
		.bytes_written = counter_get(counters->bytes_written),
		.waited_us = counter_get(counters->latency.sum_ns) / 1000,
		.errors = counter_get(counters->errors),
		.retries = counter_get(counters->retries),
		.has_latency = true,
		.latency.sum_ns = counter_get(counters->latency.sum_ns),
	};
	for (size_t i = 0; i < LATENCY_BUCKETS; i++)
		out->latency.counts[i] = counter_get(counters->latency.counts[i]);
	return true;
}

bool engine_map_stats(struct plane *plane, uint32_t map_id, bool reset_longest,
		      struct plane_map_stats *out)
{
	struct engine_map *map = find_map(plane, map_id);

	if (!map)
		return false;
	*out = (struct plane_map_stats){
		.clients = counter_get(map->counters.clients),
		.inflight = counter_get(map->counters.inflight),
		.queued = counter_get(map->counters.queued),
		.ios = counter_get(map->counters.ios),
		.waited_us = counter_get(map->counters.waited_ns) / 1000,
		.errors = counter_get(map->counters.errors),
		.retries = counter_get(map->counters.retries),
		.longest_ms = counter_get(map->counters.longest_ms),
	};
	out->completed = out->ios - MIN_OF(out->ios, (uint64_t)out->inflight);
	if (reset_longest)
		counter_set(map->counters.longest_ms, 0);
	return true;
}
