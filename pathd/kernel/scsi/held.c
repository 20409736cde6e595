/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Detect exclusive users of a disk. ZFS, applications and mounts in containers are not visible in
 * /sys or /proc, so try an O_EXCL open, which can block.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"

#include "disks-private.h"
#include "manager/timer.h"

struct held_job {
	struct crew_job job;
	struct disks *disks;
	struct disk_address address;
	uint64_t asked_ms;
	bool held;
};

bool held_now(const struct disk_address *address)
{
	struct sysfs_device device;
	char node[48];
	cleanup(closep) int fd = -1;

	if (sysfs_read_device(address, &device) < 0 || device.block == 0)
		return false;
	snprintf(node, sizeof(node), "/dev/%s", device.name);
	fd = open(node, O_RDONLY | O_EXCL | O_NONBLOCK | O_CLOEXEC);
	return fd < 0 && errno == EBUSY;
}

static void run_open(struct crew_job *crew_job)
{
	struct held_job *job = container_of(crew_job, struct held_job, job);

	job->held = held_now(&job->address);
}

static void on_opened(struct crew_job *crew_job, bool ended)
{
	cleanup(freep) struct held_job *job = container_of(crew_job, struct held_job, job);
	struct unit *unit = ended ? NULL : disk_table_find(&job->disks->table, &job->address);

	if (!unit || !unit->opening) /* another disk may have reused the address */
		return;
	unit->opening = false;
	unit->held = job->held;
	unit->held_ms = job->asked_ms;
}

void held_probe(struct disks *disks, struct unit *unit)
{
	struct held_job *job = unit->opening ? NULL : calloc(1, sizeof(*job));

	if (!job)
		return;
	job->job.run = run_open;
	job->job.done = on_opened;
	job->disks = disks;
	job->address = unit_address(unit);
	job->asked_ms = loop_now_ms(disks->event);
	unit->opening = true;
	crew_submit(disks->crew, &unit->port->open, &job->job);
}

int disks_check_free(struct disks *disks, dev_t device, uint64_t since_ms)
{
	struct unit *unit = disk_table_find_device(&disks->table, device);
	bool known;

	if (!unit || unit->ending)
		return 0;
	known = unit->held_ms >= since_ms;
	if (known && !unit->held)
		return 0;
	held_probe(disks, unit);
	return known ? -EBUSY : -EAGAIN;
}
