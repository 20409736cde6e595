/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Send LOGICAL UNIT RESET through the kernel's error handler, which knows the commands that it has
 * sent to the LUN and returns them for a retry. The ioctl blocks until the reset is complete, so it
 * runs in a worker thread.
 * Source: Linux drivers/scsi/scsi_error.c (scsi_ioctl_reset), drivers/scsi/sg.c.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/cleanup.h"

#include "util/memory.h"

#include "disks-private.h"
#include "sg-send.h"

/* SG_SCSI_RESET_NO_ESCALATE: without it, a rejected LUN reset escalates to a host reset. */
#define NO_ESCALATE 0x100

struct reset_job {
	struct pool_job job;
	struct disk_call *call; /* loop thread only */
	struct disk_address address;
	unsigned int sg_minor;
	char run_dir[128];
	enum plane_outcome outcome;
};

static void run_reset(struct pool_job *pool_job)
{
	struct reset_job *job = container_of(pool_job, struct reset_job, job);
	cleanup(closep) int fd = sg_open(&job->address, job->sg_minor, job->run_dir);
	int what = SG_SCSI_RESET_DEVICE | NO_ESCALATE;

	job->outcome = PLANE_OUTCOME_NOT_SENT;
	if (fd < 0)
		return;
	/*
	 * Clear O_NONBLOCK. With it, the ioctl fails during host recovery, when it may be needed
	 * most.
	 */
	fcntl(fd, F_SETFL, 0);
	job->outcome = ioctl(fd, SG_SCSI_RESET, &what) == 0 ? PLANE_OUTCOME_RESPONSE
							    : PLANE_OUTCOME_LOST;
}

static void on_reset(struct pool_job *pool_job)
{
	cleanup(freep) struct reset_job *job = container_of(pool_job, struct reset_job, job);

	if (pool_job->cancelled)
		disk_call_free(job->call);
	else
		disk_call_end(job->call, job->outcome);
}

void reset_send(struct disks *disks, struct sdev *sdev, struct disk_call *call)
{
	struct reset_job *job = memory_new(sizeof(*job));

	job->job.run = run_reset;
	job->job.done = on_reset;
	job->call = call;
	job->address = sdev_address(sdev);
	job->sg_minor = sdev->sg_minor;
	memcpy(job->run_dir, disks->run_dir, sizeof(job->run_dir));
	disk_call_set_queued(call, CALL_SENDING, disks->worker_pool,
			     port_queue(sdev->port, PORT_QUEUE_WORK));
	list_append(&disks->resets, &call->node);
	port_submit(disks, sdev->port, PORT_QUEUE_WORK, &job->job);
}

void resets_close(struct disks *disks)
{
	disk_calls_free(&disks->resets);
}
