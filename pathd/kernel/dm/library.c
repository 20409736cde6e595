/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "library.h"

#include <errno.h>
#include <libdevmapper.h>
#include <pthread.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/cleanup.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

/* Discard libdevmapper's messages, which it would print. The callers report errors themselves. */
__attribute__((format(printf, 5, 6))) static void discard_log(int level, const char *file, int line,
							      int number, const char *format, ...)
{
}

void device_start(void)
{
	dm_log_with_errno_init(discard_log);
	dm_udev_set_sync_support(0);
	/* Pass names to the kernel unmodified. */
	dm_set_name_mangling_mode(DM_STRING_MANGLING_NONE);
}

/* Take the lock and create a task. Call end_task() even if this returns NULL. */
static struct dm_task *begin_task(int type, const char *uuid, const char *name)
{
	struct dm_task *task;

	pthread_mutex_lock(&lock);
	task = dm_task_create(type);
	if (task && (!uuid || dm_task_set_uuid(task, uuid)) &&
	    (!name || dm_task_set_name(task, name)))
		return task;
	if (task)
		dm_task_destroy(task);
	return NULL;
}

static void end_task(struct dm_task **task)
{
	if (*task)
		dm_task_destroy(*task);
	dm_task_update_nodes();
	pthread_mutex_unlock(&lock);
}

/* Returns 0 or a negative errno. The library has no errno for a failure before the ioctl. */
static int run_task(struct dm_task *task)
{
	if (task && dm_task_run(task))
		return 0;
	return task && dm_task_get_errno(task) > 0 ? -dm_task_get_errno(task) : -EIO;
}

static int query(struct dm_task *task, struct device *out, struct fault *fault)
{
	const int result = run_task(task);
	struct dm_info info;

	*out = (struct device){ 0 };
	if (result < 0 && result != -ENXIO)
		return fault_set(fault, result, "cannot query a device-mapper device: %s",
				 strerror(-result));
	if (result < 0 || !dm_task_get_info(task, &info) || !info.exists)
		return 0;
	*out = (struct device){
		.exists = true,
		.suspended = info.suspended,
		.read_only = info.read_only,
		.deferred_remove = info.deferred_remove,
		.device = makedev(info.major, info.minor),
		.event_nr = info.event_nr,
		.open_count = info.open_count > 0 ? (uint32_t)info.open_count : 0,
	};
	snprintf(out->name, sizeof(out->name), "%s", dm_task_get_name(task));
	snprintf(out->uuid, sizeof(out->uuid), "%s", dm_task_get_uuid(task));
	return 0;
}

int device_status(const char *uuid, const char *name, struct device *out, struct fault *fault)
{
	cleanup(end_task) struct dm_task *task = begin_task(DM_DEVICE_INFO, uuid, name);

	return query(task, out, fault);
}

int device_target(const char *uuid, bool table, struct device *out, uint64_t *size_sectors,
		  char **text, struct fault *fault)
{
	cleanup(end_task) struct dm_task *task =
		begin_task(table ? DM_DEVICE_TABLE : DM_DEVICE_STATUS, uuid, NULL);
	char *type = NULL, *parameters;
	uint64_t start;
	int result;

	*text = NULL;
	if (task)
		dm_task_no_flush(task); /* do not wait for I/O */
	result = query(task, out, fault);
	if (!out->exists)
		return result;
	out->other_target = dm_get_next_target(task, NULL, &start, size_sectors, &type,
					       &parameters) ||
			    (type && strcmp(type, "multipath") != 0);
	if (out->other_target || !type)
		return result;
	*text = strdup(parameters);
	return *text ? 0
		     : fault_set(fault, -ENOMEM,
				 "cannot read a device-mapper table: out of memory");
}

bool device_only_remaps(const char *name)
{
	/* The status of a thin pool can wait for I/O. The table cannot, but may contain a key. */
	cleanup(end_task) struct dm_task *task = begin_task(DM_DEVICE_TABLE, NULL, name);
	char *type = NULL, *parameters;
	uint64_t start, length;
	void *next = NULL;

	if (!task || !dm_task_secure_data(task) || run_task(task) < 0)
		return false;
	do {
		next = dm_get_next_target(task, next, &start, &length, &type, &parameters);
		if (!type || (strcmp(type, "linear") != 0 && strcmp(type, "striped") != 0))
			return false;
	} while (next);
	return true;
}

static const struct dm_names *next_name(const struct dm_names *entry)
{
	return entry->next ? (const void *)((const char *)entry + entry->next) : NULL;
}

int device_list(struct device **out, size_t *count, struct fault *fault)
{
	cleanup(end_task) struct dm_task *task = begin_task(DM_DEVICE_LIST, NULL, NULL);
	const int result = run_task(task);
	const struct dm_names *first;
	size_t total = 0;

	if (result < 0)
		return fault_set(fault, result, "cannot list device-mapper devices: %s",
				 strerror(-result));
	/* The kernel returns an empty list as a single entry with device number 0. */
	first = dm_task_get_names(task);
	for (const struct dm_names *entry = first; entry && entry->dev; entry = next_name(entry))
		total++;
	*out = calloc(total + 1, sizeof(**out));
	if (!*out)
		return fault_set(fault, -ENOMEM,
				 "cannot list device-mapper devices: out of memory");
	*count = total;
	for (size_t i = 0; i < total; i++, first = next_name(first)) {
		/* The library has no accessor for the event number, which follows the name. */
		const size_t end = offsetof(struct dm_names, name) + strlen(first->name) + 1;
		struct device *device = &(*out)[i];

		memcpy(&device->event_nr, (const char *)first + ((end + 7) & ~(size_t)7),
		       sizeof(device->event_nr));
		device->device = first->dev; /* huge_encode_dev() has the layout of dev_t */
		snprintf(device->name, sizeof(device->name), "%s", first->name);
	}
	return 0;
}

int device_add(const char *uuid, const char *name)
{
	cleanup(end_task) struct dm_task *task = begin_task(DM_DEVICE_CREATE, uuid, name);

	return run_task(task);
}

static bool udev_runs(void)
{
	return access("/run/udev/control", F_OK) == 0;
}

uint16_t device_udev_flags(void)
{
	return DM_UDEV_PRIMARY_SOURCE_FLAG | (udev_runs() ? DM_UDEV_DISABLE_LIBRARY_FALLBACK : 0);
}

void device_update_node(const char *name)
{
	if (!udev_runs()) {
		cleanup(end_task) struct dm_task *task = begin_task(DM_DEVICE_MKNODES, NULL, name);

		run_task(task);
	}
}

static int run_rename(const char *name, const char *new_name)
{
	cleanup(end_task) struct dm_task *task = begin_task(DM_DEVICE_RENAME, NULL, name);
	uint32_t cookie = 0; /* stays 0, because device_start() disables the wait for udev */

	if (task && (!dm_task_set_newname(task, new_name) ||
		     !dm_task_set_cookie(task, &cookie, device_udev_flags())))
		return -EINVAL;
	return run_task(task);
}

int device_rename(const char *name, const char *new_name, struct fault *fault)
{
	const int result = run_rename(name, new_name);

	if (result < 0)
		return fault_set(fault, result, "cannot rename map %s to %s: %s", name, new_name,
				 strerror(-result));
	device_update_node(name);
	device_update_node(new_name);
	return 0;
}
