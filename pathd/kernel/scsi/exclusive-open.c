/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Detect exclusive users of a disk. ZFS, applications and mounts in containers are not visible in
 * /sys or /proc, so try an O_EXCL open, which can block. Before a disk is removed, also search for
 * a process that has it open for writing without O_EXCL, such as a virtual machine.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "disks-private.h"
#include "host/block-stack.h"
#include "host/disk-users.h"
#include "util/memory.h"
#include "util/timer.h"

struct exclusive_open_job {
	struct pool_job job;
	struct disks *disks;
	struct disk_address address;
	uint64_t requested_ms;
	bool opens;   /* try the O_EXCL open */
	dev_t device; /* search for its writer; 0: do not */
	bool has_exclusive_user;
	char writer[DISK_WRITER_SIZE];
};

bool exclusive_open_is_busy(const struct disk_address *address)
{
	struct sysfs_device device;

	return sysfs_read_device(address, &device) >= 0 && device.block != 0 &&
	       disk_find_user(NULL, device.name, DISK_USER_EXCLUSIVE, NULL, 0);
}

static void run_open(struct pool_job *pool_job)
{
	struct exclusive_open_job *job = container_of(pool_job, struct exclusive_open_job, job);
	struct disk_uses uses = { .since_ms = job->requested_ms };
	char name[32];

	if (block_name_of("", job->device, name))
		disk_find_user(&uses, name, DISK_USER_WRITER, job->writer, sizeof(job->writer));
	job->has_exclusive_user = job->opens && exclusive_open_is_busy(&job->address);
}

static void on_opened(struct pool_job *pool_job)
{
	cleanup(freep) struct exclusive_open_job *job =
		container_of(pool_job, struct exclusive_open_job, job);
	struct sdev *sdev = pool_job->cancelled
				    ? NULL
				    : disk_table_find(&job->disks->table, &job->address);

	if (!sdev || !sdev->opening) /* another disk may have reused the address */
		return;
	sdev->opening = false;
	sdev->has_exclusive_user = job->has_exclusive_user;
	if (job->device == 0)
		return;
	strcpy(sdev->writer, job->writer);
	sdev->checked_ms = job->requested_ms;
}

static void start_job(struct disks *disks, struct sdev *sdev, bool opens, dev_t device)
{
	struct exclusive_open_job *job;

	if (sdev->opening)
		return;
	job = memory_new(sizeof(*job));
	job->job.run = run_open;
	job->job.done = on_opened;
	job->disks = disks;
	job->opens = opens;
	job->device = device;
	job->address = sdev_address(sdev);
	job->requested_ms = loop_now_ms(disks->event);
	sdev->opening = true;
	port_submit(disks, sdev->port, PORT_QUEUE_OPEN, &job->job);
}

void probe_exclusive_open(struct disks *disks, struct sdev *sdev)
{
	start_job(disks, sdev, true, 0);
}

int disks_check_free(struct disks *disks, dev_t device, bool mapped, uint64_t since_ms,
		     const char **writer)
{
	struct sdev *sdev = disk_table_find_device(&disks->table, device);
	bool known, has_user;

	if (!sdev || sdev->deleting)
		return 0;
	known = sdev->checked_ms >= since_ms;
	has_user = (sdev->has_exclusive_user && !mapped) || sdev->writer[0];
	if (known && !has_user)
		return 0;
	if (sdev->writer[0])
		*writer = sdev->writer;
	start_job(disks, sdev, !mapped, device);
	return known ? -EBUSY : -EAGAIN;
}
