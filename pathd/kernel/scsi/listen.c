/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Receive device events: kernel uevents for the devices themselves, and udev events for the block
 * devices that udev has finished processing. Both sockets have a large buffer. If one overflows
 * anyway, a worker thread rereads all devices from sysfs.
 */
#include <errno.h>
#include <libudev.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "util/memory.h"
#include "util/shortage.h"
#include "util/time-slice.h"

#include "disks-private.h"
#include "kernel/uevent-socket.h"

struct listen {
	struct uevent_socket kernel;
	struct udev *udev;
	struct udev_monitor *monitor;
	sd_event_source *udev_source;
	bool resyncing;
	bool resync_again;
	unsigned int failures; /* shortage_failures() at the last resync for that reason */
};

/* ---- resync from sysfs ---- */

struct resync_job {
	struct pool_job job;
	struct disks *disks;
	struct sysfs_device *found;
	size_t count;
	size_t max;
};

static void resync(void *owner);

static void note_device(void *owner, const struct disk_address *address)
{
	struct resync_job *job = owner;
	struct sysfs_device device;

	if (sysfs_read_device(address, &device) < 0)
		return;
	if (job->count == job->max) {
		job->max = MAX_OF(job->max * 2, (size_t)256);
		job->found = memory_resize(job->found, job->max, sizeof(*job->found));
	}
	job->found[job->count++] = device;
}

static void run_resync(struct pool_job *pool_job)
{
	struct resync_job *job = container_of(pool_job, struct resync_job, job);

	sysfs_visit_devices(note_device, job);
}

/* Remove the devices that no longer exist in sysfs. */
static void remove_missing(struct disks *disks)
{
	struct port *port;
	struct sdev *sdev, *after;

	list_for_each(port, &disks->table.ports, node)
		list_for_each_safe(sdev, after, &port->sdevs, node) {
			const struct disk_address address = sdev_address(sdev);

			if (!sysfs_exists(&address, "type", ""))
				sdev_remove(disks, sdev);
		}
}

static void on_resynced(struct pool_job *pool_job)
{
	cleanup(freep) struct resync_job *job = container_of(pool_job, struct resync_job, job);
	cleanup(freep) struct sysfs_device *found = job->found;
	struct disks *disks = job->disks;

	if (pool_job->cancelled)
		return;
	/*
	 * A device may have been removed since the job read it, and that event may have been
	 * handled.
	 */
	for (size_t i = 0; i < job->count; i++)
		if (sysfs_exists(&found[i].address, "type", ""))
			sdev_apply(disks, &found[i], false);
	remove_missing(disks);
	disks->listen->resyncing = false;
	if (disks->listen->resync_again)
		resync(disks);
}

static void resync(void *owner)
{
	struct disks *disks = owner;
	struct listen *listen = disks->listen;
	struct resync_job *job;

	listen->resync_again = listen->resyncing;
	if (listen->resyncing)
		return;
	job = memory_new(sizeof(*job));
	job->job.run = run_resync;
	job->job.done = on_resynced;
	job->disks = disks;
	listen->resyncing = true;
	job->job.queue = (uintptr_t)listen;
	pool_submit(disks->worker_pool, &job->job);
}

void disks_resync_after_shortage(struct disks *disks)
{
	if (disks->listen->failures == shortage_failures())
		return;
	disks->listen->failures = shortage_failures();
	resync(disks);
}

/* ---- kernel uevents ---- */

static void on_uevent(void *disks, const struct uevent *uevent)
{
	sdev_on_uevent(disks, uevent);
}

/* ---- udev ---- */

/* Receive and process one udev event. Returns false if there are no more. */
static bool receive_udev_event(struct disks *disks)
{
	struct udev_device *device;
	struct disk_address address;
	const char *action, *path;

	errno = 0;
	device = udev_monitor_receive_device(disks->listen->monitor);
	if (!device) {
		if (errno == ENOBUFS)
			resync(disks);
		return errno == ENOBUFS || errno == EINTR;
	}
	action = udev_device_get_action(device);
	path = udev_device_get_devpath(device);
	if (path && disk_address_in_path(path, &address) && action && strcmp(action, "remove") != 0)
		sdev_on_udev(disks, &address);
	udev_device_unref(device);
	return true;
}

static int on_udev(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
	struct disks *disks = userdata;

	/* Process the kernel's event for a device before udev's. */
	while ((uevent_socket_receive(&disks->listen->kernel) || receive_udev_event(disks)) &&
	       !time_slice_expired(disks->event))
		;
	return 0;
}

static int open_udev(struct disks *disks, struct fault *fault)
{
	struct listen *listen = disks->listen;
	int result;

	listen->udev = udev_new();
	if (listen->udev)
		listen->monitor = udev_monitor_new_from_netlink(listen->udev, "udev");
	if (!listen->monitor)
		return fault_set(fault, -ENOMEM, "cannot listen to udev");
	udev_monitor_set_receive_buffer_size(listen->monitor, UEVENT_BUFFER_BYTES);
	result = udev_monitor_filter_add_match_subsystem_devtype(listen->monitor, "block", "disk");
	if (result >= 0)
		result = udev_monitor_enable_receiving(listen->monitor);
	if (result >= 0)
		result = sd_event_add_io(disks->event, &listen->udev_source,
					 udev_monitor_get_fd(listen->monitor), EPOLLIN, on_udev,
					 disks);
	if (result < 0)
		return fault_set(fault, result, "cannot listen to udev: %s", strerror(-result));
	return 0;
}

/* ---- open and close ---- */

static void add_initial_device(void *owner, const struct disk_address *address)
{
	struct sysfs_device device;

	if (sysfs_read_device(address, &device) == 0)
		sdev_apply(owner, &device, false);
}

int disks_listen_open(struct disks *disks, struct fault *fault)
{
	int result;

	disks->listen = memory_new(sizeof(*disks->listen));
	disks->listen->kernel = (struct uevent_socket){ .received = on_uevent,
							.overflowed = resync,
							.owner = disks };
	/* Start listening before reading sysfs, so that no event is missed. */
	result = uevent_socket_open(&disks->listen->kernel, disks->event, fault);
	if (result == 0)
		result = open_udev(disks, fault);
	if (result == 0)
		sysfs_visit_devices(add_initial_device, disks);
	return result;
}

void disks_listen_close(struct disks *disks)
{
	struct listen *listen = disks->listen;

	if (!listen)
		return;
	sd_event_source_disable_unref(listen->kernel.source);
	sd_event_source_disable_unref(listen->udev_source);
	udev_monitor_unref(listen->monitor);
	udev_unref(listen->udev);
	free(listen);
	disks->listen = NULL;
}
