/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "map.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/cleanup.h"
#include "util/text-file.h"

#include "device.h"
#include "holder.h"
#include "read.h"

#define CHANGES_MAX 4 /* our own limit for concurrent changes */
#define CLOSE_WAIT_MS 1000
/* Our own limit: udev has removed a stale node by then, unless it has a backlog of events. */
#define OLD_NODE_MS 10000
#define STATS_AGE_MS 500 /* a query rereads counters that are this old */

/* ---- pre-existing maps ---- */

static int add_preexisting_map(struct dm_maps *maps, const struct device *device,
			       struct fault *fault)
{
	struct dm_map *map = dm_map_new(maps, device->uuid);
	struct device found;
	int result;

	if (!map)
		return fault_set(fault, -ENOMEM, "cannot adopt an existing map: out of memory");
	map->kernel.locked = true;
	snprintf(map->kernel.found_name, sizeof(map->kernel.found_name), "%s", device->name);
	result = dm_read(map->uuid, &found, &map->kernel.table, fault);
	if (result == 0)
		dm_map_set_device(map, &found);
	return result;
}

static int add_preexisting_maps(struct dm_maps *maps, struct fault *fault)
{
	cleanup(freep) struct device *list = NULL;
	struct device device;
	size_t count = 0;
	int result = device_list(&list, &count, fault);

	for (size_t i = 0; result == 0 && i < count; i++) {
		result = device_status(NULL, list[i].name, &device, fault);
		if (result == 0 && dm_uuid_wwid(device.uuid))
			result = add_preexisting_map(maps, &device, fault);
	}
	return result;
}

void dm_maps_visit_found(const struct dm_maps *maps,
			 void (*visit)(void *owner, const char *name, const char *identity),
			 void *owner)
{
	const struct dm_map *map;

	list_for_each(map, &maps->all, node)
		if (map->kernel.found_name[0] &&
		    (map->desired.name || (map->kernel.device.exists && !map->removal.requested)))
			visit(owner, map->kernel.found_name, dm_uuid_wwid(map->uuid));
}

bool dm_maps_found_table(const struct dm_maps *maps, const char *identity, uint64_t *size_sectors,
			 bool *read_only)
{
	const struct dm_map *map = dm_map_find_preexisting(maps, identity);

	if (!map || !map->kernel.table)
		return false;
	*size_sectors = map->kernel.table->size_sectors;
	*read_only = map->kernel.table->read_only;
	return true;
}

/* ---- open and close ---- */

static struct dm_maps *new_maps(struct sd_event *event, const char *prefix,
				const struct dm_maps_events *events, void *owner)
{
	struct dm_maps *maps = calloc(1, sizeof(*maps));

	if (!maps)
		return NULL;
	maps->event = event;
	maps->events = events;
	maps->owner = owner;
	maps->held = true;
	maps->control_fd = -1;
	snprintf(maps->prefix, sizeof(maps->prefix), "%s", prefix);
	list_init(&maps->all);
	list_init(&maps->callbacks);
	hash_init(&maps->by_handle);
	hash_init(&maps->by_id);
	hash_init(&maps->by_uuid);
	hash_init(&maps->by_device);
	return maps;
}

static void free_maps(struct list *nodes)
{
	while (!list_empty(nodes))
		dm_map_free(list_first(nodes, struct dm_map, node));
}

/* Free the removed maps whose removed() callback is still pending. */
static void free_removed(struct dm_maps *maps)
{
	while (!list_empty(&maps->callbacks))
		dm_map_free(list_first(&maps->callbacks, struct dm_map, callbacks.node));
}

void dm_maps_close(struct dm_maps *maps)
{
	if (!maps)
		return;
	maps->closing = true;
	pool_free(maps->reader, CLOSE_WAIT_MS);
	pool_free(maps->executor, CLOSE_WAIT_MS);
	pool_free(maps->alarms, CLOSE_WAIT_MS); /* its completions may send messages */
	pool_free(maps->messages, CLOSE_WAIT_MS);
	watch_close(maps->watch);
	free_maps(&maps->all);
	free_removed(maps);
	hash_clear(&maps->by_handle);
	hash_clear(&maps->by_id);
	hash_clear(&maps->by_uuid);
	hash_clear(&maps->by_device);
	sd_event_source_disable_unref(maps->callback_source);
	closep(&maps->control_fd);
	free(maps);
}

static void maps_freep(struct dm_maps **maps)
{
	dm_maps_close(*maps);
}

int dm_maps_open(struct sd_event *event, const char *prefix, const struct dm_maps_events *events,
		 void *owner, struct dm_maps **out, struct fault *fault)
{
	cleanup(maps_freep) struct dm_maps *maps = new_maps(event, prefix, events, owner);

	assert(dm_uuid_wwid(prefix));
	if (!maps)
		return fault_set(fault, -ENOMEM,
				 "cannot set up device-mapper support: out of memory");
	device_start();
	maps->control_fd = dm_control_open(fault);
	if (maps->control_fd < 0)
		return maps->control_fd;
	/* Start watching before reading the maps, so that no event is missed. */
	if (callbacks_open(maps, fault) < 0 || watch_open(maps, &maps->watch, fault) < 0 ||
	    pool_new(event, CHANGES_MAX, 0, &maps->executor, fault) < 0 ||
	    pool_new(event, 1, 0, &maps->reader, fault) < 0 ||
	    pool_new(event, 1, POOL_URGENT, &maps->messages, fault) < 0 ||
	    pool_new(event, 1, POOL_URGENT, &maps->alarms, fault) < 0 ||
	    add_preexisting_maps(maps, fault) < 0)
		return fault->code;
	*out = take(maps);
	return 0;
}

/* ---- publishing ---- */

static int check_config(const struct dm_maps_config *config, struct fault *fault)
{
	if (config->path_count > POLICY_PATHS_MAX)
		return fault_set(fault, -EINVAL, "map %s: %zu paths exceed the limit of %d",
				 config->name, config->path_count, POLICY_PATHS_MAX);
	if (config->name[0] == '\0' || strlen(config->name) >= DM_NAME_MAX ||
	    strchr(config->name, '/'))
		return fault_set(fault, -EINVAL, "invalid map name '%s'", config->name);
	if (config->identity[0] == '\0' || strlen(config->identity) > 100)
		return fault_set(fault, -EINVAL, "map %s: WWID %s must be 1 to 100 bytes long",
				 config->name, config->identity);
	if (config->size_sectors == 0)
		return fault_set(fault, -EINVAL, "map %s has a size of 0", config->name);
	for (size_t i = 0; i < config->path_count; i++)
		for (size_t j = 0; j < i; j++)
			if (config->paths[i].device == config->paths[j].device)
				return fault_set(fault, -EINVAL,
						 "map %s: paths %u and %u are the same device",
						 config->name, config->paths[j].path_id,
						 config->paths[i].path_id);
	return 0;
}

static int create_map(struct dm_maps *maps, const struct dm_maps_config *config,
		      struct dm_map **out, struct fault *fault)
{
	struct dm_map *map = dm_map_find_preexisting(maps, config->identity), *other;
	char uuid[DM_UUID_MAX];

	if (map) {
		dm_map_set_id(map, config->map_id);
		*out = map;
		return 0;
	}
	snprintf(uuid, sizeof(uuid), "%s%s", maps->prefix, config->identity);
	other = dm_map_by_uuid(maps, uuid);
	if (other && !other->removal.requested)
		return fault_set(fault, -EEXIST, "map %s: WWID %s is already used by map %s",
				 config->name, config->identity, other->desired.name);
	if (other)
		other->removal.superseded = true;
	map = dm_map_new(maps, uuid);
	if (!map)
		return fault_set(fault, -ENOMEM, "cannot set up map %s: out of memory",
				 config->name);
	dm_map_set_id(map, config->map_id);
	*out = map;
	return 0;
}

/* On the first publication, report the no-path state that the map already has. */
static void report_initial_state(struct dm_map *map)
{
	map->callbacks.no_path = map->outage.no_path;
	map->callbacks.expired = map->outage.expired;
	callbacks_schedule(map);
}

int dm_maps_publish(struct dm_maps *maps, const struct dm_maps_config *config, struct fault *fault)
{
	struct dm_map *map = dm_map_by_id(maps, config->map_id);
	bool was_published, changed = false;
	int result = check_config(config, fault);

	if (result == 0 && !map)
		result = create_map(maps, config, &map, fault);
	if (result < 0)
		return result;
	was_published = map->desired.name != NULL;
	if (dm_map_desired_set(map, config, &changed) < 0) {
		/* Keep a pre-existing map, but remove its ID. */
		if (!was_published && map->kernel.locked)
			hash_remove(&maps->by_id, &map->by_id);
		else if (!was_published)
			dm_map_free(map);
		return fault_set(fault, -ENOMEM, "cannot set up map %s: out of memory",
				 config->name);
	}
	if (changed) {
		map->work.failures = 0;
		map->work.retry_ms = 0;
		map->work.last_ms = dm_maps_now_ms(maps);
	}
	if (!was_published)
		report_initial_state(map);
	map->work.switched_to = 0;
	/*
	 * The kernel sends no event when a map is opened, so reread the status on each publication.
	 */
	map->work.stale = map->kernel.device.exists;
	dm_map_update(map);
	return 0;
}

void dm_maps_expect(struct dm_maps *maps, const char *identity, enum plane_no_path no_path,
		    uint32_t timeout_ms)
{
	struct dm_map *map = dm_map_find_preexisting(maps, identity);

	if (!map)
		return;
	if (no_path != map->desired.spec.no_path && no_path != PLANE_NO_PATH_FAIL)
		dm_map_queue_again(map);
	map->desired.spec.no_path = no_path;
	map->desired.spec.no_path_timeout_ms = timeout_ms;
	dm_map_update(map);
}

static void set_other_disks(struct dm_map *map, const dev_t *others, size_t count)
{
	dev_t *copy = dm_copy_devices(others, count);

	if (count > 0 && !copy)
		return;
	free(map->desired.others);
	map->desired.others = copy;
	map->desired.other_count = count;
	map->work.want_user_check = true;
}

void dm_maps_refresh_users(struct dm_maps *maps, uint32_t map_id, const dev_t *others,
			   size_t other_count)
{
	struct dm_map *map = dm_map_by_id(maps, map_id);

	if (!map)
		return;
	if (!map->kernel.device.exists) {
		map->callbacks.users = true;
		callbacks_schedule(map);
		return;
	}
	map->work.report_users = true;
	/*
	 * Only the table shows whether the map queues, and another program may have changed that.
	 */
	map->work.reread = true;
	set_other_disks(map, others, other_count);
	dm_map_refresh_status(map);
}

void dm_maps_remove(struct dm_maps *maps, uint32_t map_id, bool force)
{
	struct dm_map *map = dm_map_by_id(maps, map_id);

	if (!map)
		return;
	map->removal = (struct dm_map_removal){ .requested = true, .force = force };
	dm_map_update(map);
}

void dm_maps_hold(struct dm_maps *maps, bool held)
{
	struct dm_map *map, *after;

	maps->held = held;
	if (held)
		return;
	list_for_each_safe(map, after, &maps->all, node) {
		map->work.switched_to = 0;
		dm_map_update(map);
	}
}

/* ---- devices ---- */

static int compare_devices(const void *a, const void *b)
{
	const dev_t first = *(const dev_t *)a, second = *(const dev_t *)b;

	return first < second ? -1 : first > second;
}

static bool withdraw(struct dm_map *map, const dev_t *sorted, size_t count)
{
	bool any = false;

	for (size_t i = 0; i < map->desired.path_count; i++) {
		struct dm_map_path *path = &map->desired.paths[i];

		if (!bsearch(&path->published.device, sorted, count, sizeof(dev_t),
			     compare_devices))
			continue;
		path->withdrawn = true;
		any = true;
	}
	return any;
}

void dm_maps_fail_devices(struct dm_maps *maps, const dev_t *devices, size_t count)
{
	cleanup(freep) dev_t *sorted = malloc((count + 1) * sizeof(dev_t));
	struct dm_map *map, *after;

	/* If out of memory, handle the devices one at a time. */
	if (!sorted) {
		for (size_t i = 0; i < count; i++)
			list_for_each_safe(map, after, &maps->all, node)
				if (withdraw(map, &devices[i], 1))
					dm_map_update(map);
		return;
	}
	memcpy(sorted, devices, count * sizeof(dev_t));
	qsort(sorted, count, sizeof(dev_t), compare_devices);
	list_for_each_safe(map, after, &maps->all, node)
		if (withdraw(map, sorted, count))
			dm_map_update(map);
}

void dm_maps_fail_path(struct dm_maps *maps, uint32_t map_id, dev_t device)
{
	struct dm_map *map = dm_map_by_id(maps, map_id);

	if (map && withdraw(map, &device, 1))
		dm_map_update(map);
}

static void remove_path(struct dm_map *map, const struct dm_map_path *path)
{
	struct dm_map_desired *desired = &map->desired;
	const size_t at = (size_t)(path - desired->paths);

	desired->path_count--;
	memmove(&desired->paths[at], &desired->paths[at + 1],
		(desired->path_count - at) * sizeof(desired->paths[0]));
	map->work.urgent = true;
	map->work.failures = 0; /* this may have been the skipped path */
	map->work.retry_ms = 0;
	dm_map_update(map);
}

static bool table_has_device(const struct dm_table *table, dev_t device)
{
	return table && dm_table_find(table, device);
}

/*
 * Force the removal of an abandoned pre-existing map once all its disks are gone. Nothing else
 * would publish or remove it, and its I/O would wait for as long as the map queues.
 */
static void remove_if_orphaned(struct dm_map *map, dev_t gone)
{
	const struct dm_table *table = map->kernel.table;

	if (map->desired.name || !map->kernel.abandoned || map->removal.requested || !table)
		return;
	for (size_t i = 0; i < table->path_count; i++)
		if (table->paths[i].device != gone && !holder_is_gone(table->paths[i].device))
			return;
	map->removal = (struct dm_map_removal){ .requested = true, .force = true };
}

void dm_maps_abandon(struct dm_maps *maps, const char *identity)
{
	struct dm_map *map = dm_map_find_preexisting(maps, identity);

	if (!map)
		return;
	map->kernel.abandoned = true;
	remove_if_orphaned(map, 0);
	dm_map_update(map);
}

void dm_maps_device_removed(struct dm_maps *maps, dev_t device)
{
	struct dm_map *map, *after;

	list_for_each_safe(map, after, &maps->all, node) {
		const struct dm_map_path *path = dm_map_desired_path(map, device);

		if (path) {
			remove_path(map, path);
		} else if (table_has_device(map->kernel.table, device)) {
			remove_if_orphaned(map, device);
			map->work.urgent = true;
			dm_map_update(map);
		}
	}
}

bool dm_maps_use_device(const struct dm_maps *maps, dev_t device)
{
	const struct dm_map *map;

	list_for_each(map, &maps->all, node)
		if ((map->desired.name && table_has_device(map->kernel.table, device)) ||
		    dm_map_desired_path((struct dm_map *)map, device) ||
		    table_has_device(map->work.loading, device))
			return true;
	return false;
}

bool dm_maps_any_device(const struct dm_maps *maps, bool (*matches)(void *owner, dev_t device),
			void *owner)
{
	const struct dm_map *map;

	list_for_each(map, &maps->all, node)
		for (size_t i = 0; map->kernel.table && i < map->kernel.table->path_count; i++)
			if (matches(owner, map->kernel.table->paths[i].device))
				return true;
	return false;
}

bool dm_maps_has_device(const struct dm_maps *maps, uint32_t map_id, dev_t device)
{
	const struct dm_map *map = dm_map_by_id(maps, map_id);

	return map && table_has_device(map->kernel.table, device);
}

const char *dm_maps_found_with(const struct dm_maps *maps, dev_t device)
{
	const struct dm_map *map;

	list_for_each(map, &maps->all, node)
		if (map->kernel.found_name[0] && table_has_device(map->kernel.table, device))
			return dm_uuid_wwid(map->uuid);
	return NULL;
}

bool dm_maps_stalled(const struct dm_maps *maps, dev_t device,
		     bool (*is_down)(void *owner, dev_t device), void *owner)
{
	const struct dm_map *map;

	list_for_each(map, &maps->all, node) {
		const struct dm_table *table = map->kernel.table;

		if (!table_has_device(table, device))
			continue;
		for (size_t i = 0; i < table->path_count; i++)
			if (table->paths[i].active &&
			    !(is_down && is_down(owner, table->paths[i].device)))
				return false;
		return true;
	}
	return false;
}

static bool is_device(void *owner, dev_t device)
{
	return *(const dev_t *)owner == device;
}

bool dm_maps_device_held(const struct dm_maps *maps, dev_t device)
{
	char why[256];

	/* Call holder_find() first: few disks are held, and there are many maps to search. */
	return holder_find(device, why, sizeof(why)) &&
	       !dm_maps_any_device(maps, is_device, &device);
}

/** State of one dm_maps_check_device() call. */
struct user_search {
	struct dm_maps *maps;
	uint64_t since_ms;
	bool mapped;  /* a known map holds the device */
	bool unknown; /* the open count of that map is still being read */
};

/*
 * Return true if the holder @uuid counts as a user of the disk. The manager tracks the users of
 * published maps. It does not know unpublished pre-existing maps, so check their open count here.
 */
static bool is_user(void *owner, const char *uuid)
{
	struct user_search *search = owner;
	struct dm_map *map = dm_map_by_uuid(search->maps, uuid);
	bool known;

	if (!map)
		return true;
	search->mapped = true;
	if (map->desired.name)
		return false;
	known = map->kernel.stats_at_ms >= search->since_ms;
	if (known && map->kernel.users == 0)
		return false;
	search->unknown = !known;
	map->work.want_stats = true;
	dm_map_update(map);
	return true;
}

int dm_maps_check_device(struct dm_maps *maps, dev_t device, uint64_t since_ms, struct fault *fault)
{
	struct user_search search = { .maps = maps, .since_ms = since_ms };
	char why[256];

	if (holder_find_map(device, is_user, &search, why, sizeof(why)))
		return search.unknown
			       ? fault_set(fault, -EAGAIN,
					   "%s; the check for users of that map has not finished",
					   why)
			       : fault_set(fault, -EBUSY, "%s", why);
	if (search.mapped || holder_is_gone(device))
		return 0;
	/*
	 * The holder may be one of our maps that is being loaded right now. A retry will recognize
	 * it.
	 */
	return holder_find(device, why, sizeof(why)) ? fault_set(fault, -EBUSY, "%s", why)
						     : -ENOENT;
}

/* ---- counters ---- */

static void refresh(struct dm_map *map)
{
	if (!map->kernel.device.exists || map->work.want_stats ||
	    dm_maps_now_ms(map->maps) < map->kernel.stats_at_ms + STATS_AGE_MS)
		return;
	map->work.want_stats = true;
	dm_map_update(map);
}

bool dm_maps_stats(const struct dm_maps *maps, uint32_t map_id, struct plane_map_stats *out)
{
	struct dm_map *map = dm_map_by_id(maps, map_id);
	const struct block_stats *stats;

	if (!map)
		return false;
	refresh(map);
	stats = &map->kernel.stats;
	*out = (struct plane_map_stats){
		.clients = map->kernel.users,
		.inflight = stats->inflight,
		.queued = map->outage.no_path ? stats->inflight : 0,
		.ios = stats->reads + stats->writes + stats->others,
	};
	for (size_t i = 0; i < map->desired.path_count; i++)
		out->retries += map->desired.paths[i].fail_count;
	return true;
}

bool dm_maps_path_stats(const struct dm_maps *maps, uint32_t map_id, uint32_t path_id,
			struct plane_path_stats *out)
{
	struct dm_map *map = dm_map_by_id(maps, map_id);

	if (!map)
		return false;
	refresh(map);
	for (size_t i = 0; i < map->desired.path_count; i++) {
		const struct dm_map_path *path = &map->desired.paths[i];
		const struct block_stats *stats = &path->stats;

		if (path->published.path_id != path_id)
			continue;
		*out = (struct plane_path_stats){
			.inflight = stats->inflight,
			.reads = stats->reads,
			.writes = stats->writes,
			.other_commands = stats->others,
			.bytes_read = stats->sectors_read * 512,
			.bytes_written = stats->sectors_written * 512,
			.waited_us = (stats->read_ms + stats->write_ms) * 1000,
			.errors = path->fail_count,
			.retries = path->fail_count,
		};
		return true;
	}
	return false;
}

void dm_maps_device(const struct dm_maps *maps, uint32_t map_id, char name[32])
{
	const struct dm_map *map = dm_map_by_id(maps, map_id);

	name[0] = '\0';
	if (map && map->kernel.device.exists)
		snprintf(name, 32, "dm-%u", minor(map->kernel.device.device));
}

/*
 * Return true if the udev database @entry belongs to a previous disk with this device number. Our
 * udev rule stores the kernel's diskseq (Linux 5.15) in the entry.
 */
static bool udev_entry_is_stale(const char *entry, dev_t device)
{
	const char *line = strstr(entry, "\nE:PATHD_DISKSEQ=");
	char path[64], text[32];

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/diskseq", major(device), minor(device));
	return line && text_file_read(AT_FDCWD, path, text, sizeof(text)) >= 0 &&
	       strtoull(strchr(line, '=') + 1, NULL, 10) != strtoull(text, NULL, 10);
}

/*
 * Return true if @node may belong to a previous map. A map that was just removed had the same name,
 * its device number is reused immediately, and udev may not have removed its node yet.
 * The udev database records when udev first saw a device (I:, monotonic clock). For a removed
 * device, udev deletes that entry first and the links afterwards. The creation time is unknown for
 * a map that a previous daemon created.
 */
static bool node_is_stale(const struct dm_map *map, const char *node)
{
	const dev_t device = map->kernel.device.device;
	unsigned long long initialized_us;
	char path[64], text[4096];
	const char *line;
	struct stat link;

	if (dm_maps_now_ms(map->maps) > map->kernel.create_start_ms + OLD_NODE_MS &&
	    access("/run/udev/queue", F_OK) < 0)
		return false;
	snprintf(path, sizeof(path), "/run/udev/data/b%u:%u", major(device), minor(device));
	if (text_file_read(AT_FDCWD, path, text, sizeof(text)) < 0)
		return lstat(node, &link) < 0 || S_ISLNK(link.st_mode);
	if (udev_entry_is_stale(text, device))
		return true;
	line = strstr(text, "\nI:");
	return line && sscanf(line, "\nI:%llu", &initialized_us) == 1 &&
	       initialized_us / 1000 < map->kernel.create_start_ms;
}

/*
 * Return true if a usable path is not in the kernel's table yet. Do not wait after a failed load:
 * that is reported as an error, and the path may never be added.
 */
static bool awaits_path(const struct dm_map *map)
{
	if (map->work.failures > 0 || !map->kernel.table)
		return false;
	for (size_t i = 0; i < map->desired.path_count; i++)
		if (dm_map_path_is_active(&map->desired.paths[i]) &&
		    !dm_table_find(map->kernel.table, map->desired.paths[i].published.device))
			return true;
	return false;
}

bool dm_maps_ready(const struct dm_maps *maps, uint32_t map_id)
{
	const struct dm_map *map = dm_map_by_id(maps, map_id);
	char path[DM_NAME_MAX + 16];
	struct stat node;

	if (!map || !map->kernel.device.exists || !map->desired.name || awaits_path(map))
		return false;
	snprintf(path, sizeof(path), "/dev/mapper/%s", map->desired.name);
	/*
	 * Keep this order: a link that exists after udev has processed the device belongs to the
	 * device.
	 */
	return !node_is_stale(map, path) && stat(path, &node) == 0 && S_ISBLK(node.st_mode) &&
	       node.st_rdev == map->kernel.device.device;
}
