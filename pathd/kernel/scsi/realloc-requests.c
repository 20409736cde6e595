/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Make the kernel reallocate the block requests of the disks of a failed session.
 *
 * The kernel allocates the requests of a disk once and reuses them. If it prepares a request and
 * then rejects it because the disk is offline, the request keeps its start time for its next user.
 * That write then appears so old that the kernel does not hold it at the next session failure. It
 * fails immediately, and dm-multipath resends it on another path while the target may still execute
 * the original.
 *
 * The requests belong to the disk's I/O scheduler, so replacing the scheduler allocates new ones.
 * This stalls the disk for about 50 ms. It is not urgent, because a request becomes too old only
 * after minutes. It is therefore done after a delay, when the path may have long recovered, and for
 * one session at a time, so that it leaves no map without a path.
 * Source: Linux drivers/scsi/scsi_lib.c (scsi_init_command, scsi_queue_rq,
 * scsi_cmd_runtime_exceeced).
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "util/memory.h"

#include "disks-private.h"

#define DELAY_S 5 /* our own limit: a session that recovers quickly is back by then */
/* Disks processed in parallel: enough to finish 10,000 before their requests are too old. */
#define THREADS_MAX 16
#define CLOSE_WAIT_MS 500
#define SAMPLE_MS 20
#define SAMPLES_MAX 25
#define BUSY_TRIES_MAX 3000 /* a minute, in which 1,000 other disks can take their turns */

struct realloc_job {
	struct pool_job job;
	struct list node; /* in disks->reallocs until its session's turn */
	struct timespec due;
	struct disks *disks;
	struct disk_address address;
	char file[64];
	char depth_file[64]; /* nr_requests, which a scheduler change resets */
	char name[32];       /* name of the block device */
	bool temp_scheduler; /* copy of the device's flag */
	bool has_stale_host; /* copy of the port's has_stale_requests */
	bool postponed;
};

/*
 * Read the active scheduler: "mq-deadline" from "[mq-deadline] kyber none", and "none" from "none"
 * or "mq-deadline [none]".
 */
static bool read_scheduler(const struct realloc_job *realloc_job, char name[32])
{
	char text[128];
	const char *from;

	if (!sysfs_read_attribute(&realloc_job->address, realloc_job->file, text, sizeof(text)))
		return false;
	from = strchr(text, '[');
	return sscanf(from ? from + 1 : text, "%31[^] \n]", name) == 1;
}

/* In Linux 7.3, the write fails with EBUSY while another disk of the host changes its queue. */
static void write_queue(const struct realloc_job *realloc_job, const char *file, const char *value)
{
	for (unsigned int i = 0; i < BUSY_TRIES_MAX; i++) {
		if (sysfs_write_attribute(&realloc_job->address, file, value) != -EBUSY)
			return;
		nanosleep(&(struct timespec){ .tv_nsec = SAMPLE_MS * 1000000L }, NULL);
	}
}

static void replace_scheduler(const struct realloc_job *realloc_job, const char *name)
{
	char depth[16];
	const bool has_depth = sysfs_read_attribute(&realloc_job->address, realloc_job->depth_file,
						    depth, sizeof(depth));

	write_queue(realloc_job, realloc_job->file, "none");
	write_queue(realloc_job, realloc_job->file, name);
	if (has_depth)
		write_queue(realloc_job, realloc_job->depth_file, depth);
}

struct activity {
	unsigned long long reads, writes; /* completed */
	char sent[24];                    /* commands, including retries */
	char busy[16];                    /* outstanding commands */
	char blocked[16];                 /* not 0 while the kernel delays a retry after BUSY */
};

static bool read_activity(const struct realloc_job *realloc_job, struct activity *out)
{
	const struct disk_address *address = &realloc_job->address;
	char file[64], text[256];

	snprintf(file, sizeof(file), "block/%s/queue/iostats", realloc_job->name);
	if (!sysfs_read_attribute(address, file, text, sizeof(text)) || text[0] != '1')
		return false;
	snprintf(file, sizeof(file), "block/%s/stat", realloc_job->name);
	return sysfs_read_attribute(address, file, text, sizeof(text)) &&
	       sscanf(text, "%llu %*u %*u %*u %llu", &out->reads, &out->writes) == 2 &&
	       sysfs_read_attribute(address, "iorequest_cnt", out->sent, sizeof(out->sent)) &&
	       sysfs_read_attribute(address, "device_blocked", out->blocked,
				    sizeof(out->blocked)) &&
	       sysfs_read_attribute(address, "device_busy", out->busy, sizeof(out->busy));
}

/*
 * Returns true if the disk has commands, but completes no I/O. A scheduler change would wait for
 * them, and meanwhile block every thread that sends a command to the disk.
 */
static bool is_stuck(const struct realloc_job *realloc_job)
{
	struct activity before, now;
	bool has_completed_io, is_idle;

	if (!read_activity(realloc_job, &before))
		return false;
	for (unsigned int i = 0; i < SAMPLES_MAX; i++, before = now) {
		nanosleep(&(struct timespec){ .tv_nsec = SAMPLE_MS * 1000000L }, NULL);
		if (!read_activity(realloc_job, &now))
			return false;
		has_completed_io = now.reads != before.reads || now.writes != before.writes;
		is_idle = now.busy[0] == '0' && now.blocked[0] == '0' &&
			  strcmp(now.sent, before.sent) == 0;
		if (has_completed_io || is_idle)
			return false;
	}
	return true;
}

/*
 * A disk without a scheduler uses the requests of its SCSI host, which last as long as the session.
 * Such a disk therefore gets a temporary scheduler while maps use its session. A map bypasses the
 * scheduler, so this affects only how the I/O of a plain disk is scheduled.
 */
static void run_realloc(struct pool_job *job)
{
	struct realloc_job *realloc_job = container_of(job, struct realloc_job, job);
	char name[32];
	bool needs_own, has_none;

	clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &realloc_job->due, NULL);
	realloc_job->postponed = is_stuck(realloc_job);
	/*
	 * Removing a scheduler waits uninterruptibly for all commands, so skip a blocked disk. Its
	 * session has failed again, and that failure schedules another reallocation.
	 */
	if (realloc_job->postponed || sysfs_read_state(&realloc_job->address) == DISK_BLOCKED ||
	    !read_scheduler(realloc_job, name))
		return;
	needs_own = realloc_job->has_stale_host ||
		    sysfs_is_mapped(&realloc_job->address, realloc_job->name);
	has_none = strcmp(name, "none") == 0;
	if (!has_none && (needs_own || !realloc_job->temp_scheduler))
		replace_scheduler(realloc_job, name);
	else if (!has_none)
		write_queue(realloc_job, realloc_job->file, "none");
	else if (needs_own)
		replace_scheduler(realloc_job, "mq-deadline");
	realloc_job->temp_scheduler = needs_own && (realloc_job->temp_scheduler || has_none);
}

/* ---- loop thread ---- */

static void start_due(struct disks *disks)
{
	while (!list_empty(&disks->reallocs)) {
		struct realloc_job *realloc_job = list_first(&disks->reallocs, struct realloc_job,
							     node);

		if (disks->reallocs_running > 0 &&
		    !port_equal(&disks->realloc_port, &realloc_job->address.port))
			return;
		list_remove(&realloc_job->node);
		disks->realloc_port = realloc_job->address.port;
		disks->reallocs_running++;
		pool_submit(disks->realloc_pool, &realloc_job->job);
	}
}

static void schedule_realloc(struct disks *disks, struct sdev *sdev);

static void on_realloc_done(struct pool_job *job)
{
	struct realloc_job *realloc_job = container_of(job, struct realloc_job, job);
	struct disks *disks = realloc_job->disks;
	struct sdev *sdev = disk_table_find(&disks->table, &realloc_job->address);

	disks->reallocs_running--;
	if (sdev && !job->cancelled) {
		sdev->reallocating = false;
		sdev->temp_scheduler = realloc_job->temp_scheduler;
		if (sdev->realloc_again || realloc_job->postponed)
			schedule_realloc(disks, sdev);
	}
	if (!job->cancelled)
		start_due(disks);
	free(realloc_job);
}

/*
 * Run only one job per disk: a second one would mistake the transient "none" for the disk's
 * setting.
 */
static void schedule_realloc(struct disks *disks, struct sdev *sdev)
{
	struct realloc_job *realloc_job;

	sdev->realloc_again = sdev->reallocating;
	if (sdev->reallocating || sdev->deleting || sdev->block == 0)
		return;
	realloc_job = memory_new(sizeof(*realloc_job));
	realloc_job->job.run = run_realloc;
	realloc_job->job.done = on_realloc_done;
	realloc_job->disks = disks;
	realloc_job->address = sdev_address(sdev);
	realloc_job->temp_scheduler = sdev->temp_scheduler;
	realloc_job->has_stale_host = sdev->port->has_stale_requests;
	snprintf(realloc_job->file, sizeof(realloc_job->file), "block/%s/queue/scheduler",
		 sdev->block_name);
	snprintf(realloc_job->depth_file, sizeof(realloc_job->depth_file),
		 "block/%s/queue/nr_requests", sdev->block_name);
	snprintf(realloc_job->name, sizeof(realloc_job->name), "%s", sdev->block_name);
	clock_gettime(CLOCK_MONOTONIC, &realloc_job->due);
	realloc_job->due.tv_sec += DELAY_S;
	sdev->reallocating = true;
	list_append(&disks->reallocs, &realloc_job->node);
	start_due(disks);
}

void disks_realloc_requests(struct disks *disks, const struct disk_port *address)
{
	struct port *port = disk_table_find_port(&disks->table, address);
	struct sdev *sdev;

	if (!port)
		return;
	port->has_stale_requests = true;
	list_for_each(sdev, &port->sdevs, node)
		schedule_realloc(disks, sdev);
}

void realloc_requests_on_new(struct disks *disks, struct sdev *sdev)
{
	if (sdev->port->has_stale_requests)
		schedule_realloc(disks, sdev);
}

void disks_restore_schedulers(struct disks *disks, const struct disk_port *address)
{
	struct port *port = disk_table_find_port(&disks->table, address);
	struct sdev *sdev;

	if (!port)
		return;
	port->has_stale_requests = false;
	list_for_each(sdev, &port->sdevs, node)
		if (sdev->temp_scheduler || sdev->reallocating)
			schedule_realloc(disks, sdev);
}

int realloc_requests_open(struct disks *disks, struct fault *fault)
{
	list_init(&disks->reallocs);
	return pool_new(disks->event, THREADS_MAX, POOL_ON_DEMAND | POOL_AWAITS_DESCRIPTORS,
			&disks->realloc_pool, fault);
}

void realloc_requests_close(struct disks *disks)
{
	if (!disks->realloc_pool)
		return;
	pool_free(disks->realloc_pool, CLOSE_WAIT_MS);
	for (struct realloc_job *realloc_job;
	     (realloc_job = list_pop(&disks->reallocs, struct realloc_job, node));)
		free(realloc_job);
}
