/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Detect changes to maps that pathd did not make. The control descriptor becomes readable on any
 * event of any map. pathd then lists all maps and rereads those whose event number changed. Kernel
 * uevents are monitored as well: they identify the map of a failed path immediately, and they are
 * the only notification that another program has loaded a table or created a map.
 */
#include "map.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/sysmacros.h>

#include "base/cleanup.h"
#include "kernel/uevent-socket.h"
#include "util/memory.h"
#include "util/text-file.h"
#include "util/timer.h"
#include "util/time-slice.h"

#define LIST_INTERVAL_MS 100 /* minimum time between lists; urgent changes have a uevent */

struct dm_watch {
	struct dm_maps *maps;
	sd_event_source *events;
	struct uevent_socket uevents;
	int control_fd;
	struct job *job;               /* the list job in flight */
	sd_event_source *check_source; /* enabled while maps must be checked after a list */
	size_t maps_left;              /* number of maps to check, from the head of maps->all */
	sd_event_source *timer;        /* enabled while a list is scheduled */
	uint64_t next_ms;              /* earliest time for the next list */
	bool overflowed;               /* uevents were lost since the last list */
};

static void examine_device(struct dm_maps *maps, dev_t device)
{
	char path[64], uuid[DM_UUID_MAX + 1];

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/dm/uuid", major(device), minor(device));
	if (text_file_line(AT_FDCWD, path, uuid, sizeof(uuid)) > 0)
		dm_maps_find(maps, uuid);
}

/* ---- the list ---- */

static void note_listed_device(struct dm_maps *maps, const struct device *device)
{
	struct dm_map *map = dm_map_by_device(maps, device->device);

	if (!map || strcmp(map->kernel.device.name, device->name) != 0)
		return;
	map->work.stale = map->work.stale || map->kernel.device.event_nr != device->event_nr;
	map->kernel.device.event_nr = device->event_nr;
	map->kernel.listed = true;
}

/*
 * Mark the maps whose status must be read again, and return the total number of maps. If a map is
 * not in the list, another program has removed or renamed it.
 */
static size_t mark_changed(struct dm_maps *maps, const struct job_result *result)
{
	struct dm_map *map;
	size_t count = 0;

	list_for_each(map, &maps->all, node)
		map->kernel.listed = false;
	for (size_t i = 0; i < result->list_count; i++)
		note_listed_device(maps, &result->list[i]);
	list_for_each(map, &maps->all, node) {
		if (map->kernel.device.exists && !map->kernel.listed)
			map->work.stale = true;
		count++;
	}
	return count;
}

/*
 * Update the stale maps. Checked maps move to the tail, so the scan can continue in a later call.
 */
static int on_check_maps(sd_event_source *source, int fd, uint32_t revents, void *userdata)
{
	struct dm_watch *watch = userdata;
	struct dm_maps *maps = watch->maps;

	while (watch->maps_left > 0 && !list_empty(&maps->all)) {
		struct dm_map *map = list_first(&maps->all, struct dm_map, node);

		watch->maps_left--;
		list_remove(&map->node);
		list_append(&maps->all, &map->node);
		if (!map->work.stale)
			continue;
		dm_map_update(map);
		if (time_slice_expired(maps->event))
			return sd_event_source_set_enabled(source, SD_EVENT_ONESHOT);
	}
	return 0;
}

static void on_listed(struct pool_job *pool_job)
{
	struct job *job = container_of(pool_job, struct job, pool);
	struct dm_watch *watch = job->owner;

	watch->job = NULL;
	if (!job->pool.cancelled && !watch->maps->closing && job->result.fault.code == 0) {
		for (size_t i = 0; watch->overflowed && i < job->result.list_count; i++)
			if (!dm_map_by_device(watch->maps, job->result.list[i].device))
				examine_device(watch->maps, job->result.list[i].device);
		watch->overflowed = false;
		watch->maps_left = mark_changed(watch->maps, &job->result);
		sd_event_source_set_enabled(watch->check_source, SD_EVENT_ONESHOT);
	}
	dm_job_free(job);
}

/* Schedule a list. It runs immediately after an idle period; a burst of events shares one list. */
static void list_maps(void *owner)
{
	struct dm_watch *watch = owner;

	timer_set(watch->timer, watch->next_ms);
}

static int on_list_timer(sd_event_source *source, uint64_t usec, void *userdata)
{
	struct dm_watch *watch = userdata;
	struct job *job = watch->job ? NULL : dm_job_new(JOB_LIST, watch->maps->control_fd);

	watch->next_ms = dm_maps_now_ms(watch->maps) + LIST_INTERVAL_MS;
	if (!job) {
		list_maps(watch);
		return 0;
	}
	job->owner = watch;
	job->pool.done = on_listed;
	watch->job = job;
	pool_submit(watch->maps->reader, &job->pool);
	return 0;
}

static int on_event(sd_event_source *source, int fd, uint32_t revents, void *userdata)
{
	struct dm_watch *watch = userdata;

	/* Rearm before reading the list, so that no event is missed. */
	dm_control_arm(fd);
	list_maps(watch);
	return 0;
}

/* ---- uevents ---- */

/* A resume with a new table raises no device-mapper event. Only the "change" uevent reveals it. */
static void on_uevent(void *owner, const struct uevent *uevent)
{
	const struct dm_watch *watch = owner;
	struct dm_map *map = dm_map_by_device(watch->maps, uevent->device);

	if (uevent->subject != UEVENT_DISK || uevent->action != UEVENT_CHANGE)
		return;
	/* `blockdev --setro` causes no uevent, so a table has made the device read-only. */
	if (map)
		map->work.read_only_loaded |= uevent->became_read_only;
	/* Look up the UUID: a new map can have the device number of one that was just removed. */
	if (!uevent->dm_action[0])
		examine_device(watch->maps, uevent->device);
	else if (map && strcmp(uevent->dm_action, "PATH_FAILED") == 0)
		dm_map_refresh_status(map);
}

static void on_overflow(void *owner)
{
	struct dm_watch *watch = owner;

	watch->overflowed = true;
	list_maps(watch);
}

/* ---- open and close ---- */

void watch_close(struct dm_watch *watch)
{
	if (!watch)
		return;
	sd_event_source_disable_unref(watch->events);
	sd_event_source_disable_unref(watch->uevents.source);
	sd_event_source_disable_unref(watch->timer);
	sd_event_source_disable_unref(watch->check_source);
	closep(&watch->control_fd);
	free(watch);
}

static void watch_closep(struct dm_watch **watch)
{
	watch_close(*watch);
}

int watch_open(struct dm_maps *maps, struct dm_watch **out, struct fault *fault)
{
	cleanup(watch_closep) struct dm_watch *watch = memory_new(sizeof(*watch));
	int result;

	watch->maps = maps;
	watch->uevents = (struct uevent_socket){ .received = on_uevent,
						 .overflowed = on_overflow,
						 .owner = watch };
	watch->control_fd = dm_control_open(fault);
	if (watch->control_fd < 0)
		return watch->control_fd;
	if (uevent_socket_open(&watch->uevents, maps->event, fault) < 0)
		return fault->code;
	result = dm_control_arm(watch->control_fd);
	if (result < 0)
		return fault_set(fault, result,
				 "cannot poll for device-mapper events (DM_DEV_ARM_POLL): %s",
				 strerror(-result));
	result = sd_event_add_io(maps->event, &watch->events, watch->control_fd, EPOLLIN, on_event,
				 watch);
	if (result >= 0)
		result = loop_add_work(maps->event, &watch->check_source, on_check_maps, watch);
	if (result < 0)
		return fault_set(fault, result, "cannot monitor device-mapper events: %s",
				 strerror(-result));
	watch->timer = timer_new(maps->event, on_list_timer, watch);
	*out = take(watch);
	return 0;
}
