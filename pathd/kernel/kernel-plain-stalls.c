/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reports the stalled requests of plain disks, as dm/stall.c does for maps. A request that waits or
 * is retried keeps its connection busy, so the disks of an idle session are never sampled.
 *
 * Only a time without any completion is a stall. A high latency is not, because a saturated disk has
 * one too, and there is no other path to compare it with.
 */
#include "kernel.h"

#include <stdlib.h>

#include "dm/block-stats.h"
#include "dm/progress.h"
#include "util/memory.h"
#include "util/timer.h"

#define STALL_MS (3 * PLANE_SAMPLE_MS / 2) /* two periods, even if the first sample was late */
/* Our limit for one period. Path checks and other pass-through commands cause fewer errors. */
#define RETRIES_MIN 8

struct observed_disk {
	struct list node; /* in session->observed_disks */
	struct plane *plane;
	const struct kernel_session *session;
	uint64_t lun;
	struct wheel_timer timer;
	struct block_stats_files files;
	struct progress all, writes; /* writes can hang while reads complete */
	uint32_t scsi_errors;
	uint32_t stalled_ms; /* as last reported; 0: there is no stall */
};

static void observed_disk_free(struct observed_disk *disk)
{
	wheel_timer_stop(&disk->timer);
	block_stats_files_truncate(&disk->files, 0);
	list_remove(&disk->node);
	free(disk);
}

/* A command that gets BUSY is rarely in flight, but the SCSI layer counts each of its retries. */
static bool is_retrying(struct observed_disk *disk, dev_t device)
{
	const uint32_t before = disk->scsi_errors;

	disk->scsi_errors = block_stats_scsi_errors(device);
	return disk->scsi_errors - before >= RETRIES_MIN;
}

static void add_sample(const struct observed_disk *disk, struct progress *progress,
		       struct progress_sample sample, struct plane_io_report *report)
{
	uint32_t wait_ms;

	/* The kernel requeues the requests of a session that has failed. */
	sample.may_requeue = progress->waiting > 0 && disk->session->state != KERNEL_SESSION_UP;
	wait_ms = progress_add_sample(progress, &sample,
				      loop_now_ms(disk->plane->kernel_maps->event));
	report->longest_ms = MAX_OF(report->longest_ms, wait_ms);
	if (wait_ms > STALL_MS)
		report->stalled = MAX_OF(report->stalled, progress->waiting);
}

static struct plane_io_report sample_disk(struct observed_disk *disk, dev_t device)
{
	struct plane_io_report report = { .wait = PLANE_WAIT_RESPONSE };
	struct progress_sample all, writes;
	struct block_stats stats;

	block_stats_reread(&disk->files, 0, device, &stats);
	all = block_stats_progress(device, &stats);
	writes = block_stats_write_progress(device, &stats);
	if (all.completed == disk->all.last.completed && is_retrying(disk, device)) {
		all.inflight = MAX_OF(all.inflight, 1U);
		report.wait = PLANE_WAIT_RETRY;
	}
	if (disk->session->state != KERNEL_SESSION_UP)
		report.wait = PLANE_WAIT_PATH;
	add_sample(disk, &disk->all, all, &report);
	add_sample(disk, &disk->writes, writes, &report);
	return report;
}

static void send_report(struct observed_disk *disk, struct plane_io_report report)
{
	const struct plane *plane = disk->plane;

	if (report.stalled == 0 && disk->stalled_ms == 0)
		return;
	report.longest_ms = MAX_OF(report.longest_ms, disk->stalled_ms);
	disk->stalled_ms = report.stalled > 0 ? report.longest_ms : 0;
	plane->events->disk_io_report(plane->owner, disk->session->session_id, disk->lun, &report);
}

static void schedule(struct observed_disk *disk)
{
	struct dm_maps *maps = disk->plane->kernel_maps;

	wheel_set_earlier(&maps->observer, &disk->timer,
			  next_multiple(loop_now_ms(maps->event), PLANE_SAMPLE_MS));
}

static void on_timer(struct wheel_timer *timer)
{
	struct observed_disk *disk = container_of(timer, struct observed_disk, timer);
	const struct kernel_session *session = disk->session;
	const struct kernel_path *path = dm_path_of_lun(disk->plane->kernel_maps,
							session->session_id, disk->lun, NULL);
	struct disk found;

	if (!session->has_port ||
	    !disks_find(disk->plane->disks, &session->port, disk->lun, &found) ||
	    (path && dm_map_has_device(path->map, found.device))) {
		send_report(disk, (struct plane_io_report){ 0 });
		observed_disk_free(disk);
		return;
	}
	send_report(disk, sample_disk(disk, found.device));
	if (disk->all.since_ms != 0)
		schedule(disk);
}

void kernel_plain_stalls_add(struct plane *plane, struct kernel_session *session, uint64_t lun)
{
	struct observed_disk *disk;

	list_for_each(disk, &session->observed_disks, node)
		if (disk->lun == lun)
			return;
	disk = memory_new(sizeof(*disk));
	*disk = (struct observed_disk){ .plane = plane, .session = session, .lun = lun };
	wheel_timer_init(&disk->timer, on_timer);
	list_append(&session->observed_disks, &disk->node);
}

void kernel_plain_stalls_on_busy(struct kernel_session *session)
{
	struct observed_disk *disk;

	list_for_each(disk, &session->observed_disks, node)
		schedule(disk);
}

void kernel_plain_stalls_free(struct kernel_session *session)
{
	struct observed_disk *disk, *after;

	list_for_each_safe(disk, after, &session->observed_disks, node)
		observed_disk_free(disk);
}
