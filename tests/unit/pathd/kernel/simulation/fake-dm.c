/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Replaces the ioctls, uevents and sysfs counters of pathd/kernel/dm/. */
#include "simulation.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "kernel/dm/device.h"
#include "kernel/dm/holder.h"
#include "kernel/dm/read.h"
#include "util/memory.h"

#define MAP_DEVICE makedev(254, 0)

static struct dm_maps *watcher; /* receives the uevents; NULL while no daemon is running */

/* ---- uevents ---- */

int watch_open(struct dm_maps *maps, struct dm_watch **out, struct fault *fault)
{
	watcher = maps;
	return 0;
}

void watch_close(struct dm_watch *watch)
{
	watcher = NULL;
}

/* A worker thread can fail a path with its resume, so the uevent waits for the next tick. */
static bool has_uevent;

void fake_dm_on_path_failed(void)
{
	has_uevent = true;
}

void fake_dm_tick(void)
{
	struct dm_map *map = watcher ? dm_map_by_device(watcher, MAP_DEVICE) : NULL;

	if (has_uevent && map)
		dm_map_refresh_status(map);
	has_uevent = false;
}

/* ---- tables ---- */

static struct dm_table *copy_table(const struct dm_table *table)
{
	const size_t bytes = sizeof(*table) + table->path_count * sizeof(table->paths[0]);

	return memcpy(memory_new(bytes), table, bytes);
}

/* All paths of a new table are active, and the resume runs the queue before any message arrives. */
static void activate(const struct dm_table *table)
{
	char text[DM_TABLE_TEXT_MAX];

	dm_table_format(table, text);
	trace("kernel: the new table is %s", text);
	free(model.table);
	model.table = copy_table(table);
	for (size_t i = 0; i < table->path_count; i++)
		model.table->paths[i].active = true;
	requests_dispatch();
}

/* Returns false if a signal or the daemon's exit has interrupted the wait. */
static bool wait_for_requests(void)
{
	bool is_interrupted = false;
	sigset_t signals, before;

	sigfillset(&signals);
	pthread_sigmask(SIG_BLOCK, &signals, &before);
	model.is_suspending = true;
	while (requests_count(NULL) > 0 && !is_interrupted) {
		usleep(TICK_MS * 1000);
		sigpending(&signals);
		is_interrupted = sigismember(&signals, SIGRTMIN) || !manager_is_running();
	}
	model.is_suspending = false;
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return !is_interrupted;
}

int device_create(int fd, const char *uuid, const char *name, const struct dm_table *table,
		  const struct device_check *check, struct fault *fault)
{
	activate(table);
	return 0;
}

int device_load(int fd, const char *uuid, const struct dm_table *table, bool flush,
		const struct device_check *check, struct fault *fault)
{
	if (!check->verify(check->owner))
		return fault_set(fault, -ESTALE, "a disk is gone");
	trace("kernel: a load waits for %u requests", requests_count(NULL));
	if (!wait_for_requests()) {
		trace("kernel: the load is interrupted");
		return fault_set(fault, -EINTR, "interrupted");
	}
	activate(table);
	return 0;
}

int dm_control_open(struct fault *fault)
{
	return open("/dev/null", O_RDWR | O_CLOEXEC);
}

int dm_control_message(int fd, const char *uuid, const char *text)
{
	struct dm_table_path *path;
	unsigned int high, low;

	trace("kernel: message %s", text);
	if (strstr(text, "_if_no_path"))
		model.table->queue = strcmp(text, "queue_if_no_path") == 0;
	if (sscanf(text, "%*[a-z]_path %u:%u", &high, &low) != 2)
		return 0;
	path = dm_table_find(model.table, makedev(high, low));
	if (!path)
		return -EINVAL;
	path->active = strstr(text, "reinstate_path") != NULL;
	return 0;
}

int device_status(const char *uuid, const char *name, struct device *out, struct fault *fault)
{
	*out = (struct device){
		.exists = model.table != NULL,
		.device = MAP_DEVICE,
		.open_count = 1,
		.name = "mpath0",
		.uuid = "mpath-" MAP_WWID,
	};
	return 0;
}

int device_list(struct device **out, size_t *count, struct fault *fault)
{
	*out = memory_new(sizeof(**out));
	*count = model.table != NULL;
	return 0;
}

int dm_read(const char *uuid, struct device *out, struct dm_table **table, struct fault *fault)
{
	free(*table);
	*table = model.table ? copy_table(model.table) : NULL;
	for (size_t i = 0; *table && i < (*table)->path_count; i++) {
		struct dm_table_path *path = &(*table)->paths[i];
		const struct link *link = link_of_disk(path->device);

		path->idle = dm_table_counts_requests(*table) &&
			     (!link || requests_count(link) == 0);
	}
	return device_status(uuid, NULL, out, fault);
}

/* ---- sysfs ---- */

/* The requests of a blocked disk wait in its queue, so they are in flight only for the map. */
void block_stats_read(dev_t device, struct block_stats *out)
{
	const struct link *link = link_of_disk(device);

	*out = (struct block_stats){ 0 };
	if (device == MAP_DEVICE) {
		*out = model.completed;
		out->inflight = requests_count(NULL);
	} else if (link && device == link->disks[MAP_LUN].device) {
		*out = link->completed;
		out->inflight = link->state == LINK_RUNNING ? requests_count(link) : 0;
	}
}

void block_stats_reread(struct block_stats_files *files, size_t index, dev_t device,
			struct block_stats *out)
{
	block_stats_read(device, out);
}

uint32_t block_stats_writes_inflight(dev_t device)
{
	return requests_count_writes(link_of_disk(device));
}

bool dm_maps_may_write(const char *root, dev_t device)
{
	return model.table && dm_table_find(model.table, device) && requests_count_writes(NULL) > 0;
}

bool holder_is_gone(dev_t device)
{
	return !link_of_disk(device);
}

bool holder_is_other_disk(dev_t device, uint64_t sequence)
{
	return !link_of_disk(device);
}

size_t holder_count(dev_t device)
{
	return model.table && dm_table_find(model.table, device);
}
