/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Create SCSI devices on demand: when a command needs one, scan that single LUN, never the whole
 * host. When the write to `scan` returns, either the device and its sg node exist or the LUN does
 * not.
 *
 * If LUN 0 is not mapped (peripheral qualifier 1 or 3), it responds to REPORT LUNS but gets no
 * device. REPORT LUNS is then sent to another LUN of the port. If the port has no device yet, the
 * kernel first scans all its LUNs.
 * Source: Linux drivers/scsi/scsi_scan.c. The iSCSI variant (iscsi_user_scan) does nothing while
 * the session is not logged in.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>

#include "base/bytes.h"
#include "base/cleanup.h"

#include "util/memory.h"

#include "disks-private.h"

struct scan {
	struct list node;    /* in port->scans */
	struct list waiting; /* struct disk_call */
	uint64_t lun;
	bool all_luns;  /* scan all LUNs of the port if LUN 0 gets no device */
	bool cancelled; /* delete the resulting device, unless a later scan wants it */
};

struct scan_job {
	struct pool_job job;
	struct disks *disks;
	struct port *port;
	struct scan *scan;
	struct disk_port address;
	uint64_t lun;
	bool all_luns;
	bool iscsi;
	/* Results: */
	bool port_was_up; /* all LUNs were scanned, and the port was up before and after */
	struct sysfs_device *found;
	size_t found_count;
	size_t found_max;
};

/* ---- worker thread ---- */

static void add_found(void *owner, const struct disk_address *address)
{
	struct scan_job *job = owner;
	struct sysfs_device device;

	if (!port_equal(&address->port, &job->address) || sysfs_read_device(address, &device) < 0)
		return;
	if (job->found_count == job->found_max) {
		job->found_max = MAX_OF(job->found_max * 2, (size_t)16);
		job->found = memory_resize(job->found, job->found_max, sizeof(*job->found));
	}
	job->found[job->found_count++] = device;
}

static bool port_is_up(const struct scan_job *job)
{
	char session[32];

	return !job->iscsi || (sysfs_host_session(job->address.host, session, sizeof(session)) &&
			       sysfs_session_logged_in(session));
}

static void scan(struct scan_job *job)
{
	const struct disk_address address = { .port = job->address, .lun = job->lun };

	if (!port_is_up(job) || sysfs_scan(&job->address, &job->lun) < 0)
		return;
	add_found(job, &address);
	if (job->found_count > 0 || !job->all_luns || sysfs_scan(&job->address, NULL) < 0)
		return;
	sysfs_visit_devices(add_found, job);
	job->port_was_up = port_is_up(job);
}

/*
 * New disks need a lot of memory. Unlike all other jobs, a scan therefore clears PR_SET_IO_FLUSHER,
 * so that the kernel may write to other disks to reclaim memory.
 */
static void run_scan(struct pool_job *pool_job)
{
	const int flusher = prctl(PR_GET_IO_FLUSHER, 0, 0, 0, 0);

	if (flusher == 1)
		prctl(PR_SET_IO_FLUSHER, 0, 0, 0, 0);
	scan(container_of(pool_job, struct scan_job, job));
	if (flusher == 1)
		prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0);
}

/* ---- loop thread ---- */

/* Complete REPORT LUNS with an empty list. SPC-4, REPORT LUNS parameter data format. */
static void complete_empty_list(struct disk_call *call)
{
	static const uint8_t empty[8] = { 0 };
	const uint32_t length = MIN_OF(call->copy.data_length, (uint32_t)sizeof(empty));

	if (length > 0)
		memcpy(call->copy.data, empty, length);
	disk_call_finish(call, &(struct plane_result){ .outcome = PLANE_OUTCOME_RESPONSE,
						       .transferred = length });
}

/*
 * Return a device of the port that has not rejected this REPORT LUNS yet, or NULL. Prefer one that
 * is not offline.
 */
static struct sdev *any_sdev(const struct port *port, const struct disk_call *call)
{
	struct sdev *sdev, *offline = NULL;

	list_for_each(sdev, &port->sdevs, node) {
		if (!sdev->has_sg || sdev->deleting || sdev->rejected_report_id == call->report_id)
			continue;
		if (sdev->disk.state != DISK_OFFLINE)
			return sdev;
		offline = sdev;
	}
	return offline;
}

static void send_after_scan(struct disks *disks, struct port *port, struct disk_call *call,
			    bool port_was_up)
{
	const struct disk_address address = { .port = port->address, .lun = call->copy.lun };
	struct sdev *sdev = disk_table_find(&disks->table, &address);

	if ((!sdev || !sdev->has_sg) && disk_call_is_report_luns(call))
		sdev = any_sdev(port, call);
	if (sdev && sdev->has_sg && !sdev->deleting)
		channel_send(disks, sdev, call);
	else if (!sdev && port_was_up && disk_call_is_report_luns(call))
		complete_empty_list(call);
	else
		disk_call_end(call, PLANE_OUTCOME_NOT_SENT);
}

static void free_scan(struct scan *scan)
{
	disk_calls_free(&scan->waiting);
	list_remove(&scan->node);
	free(scan);
}

static struct scan *find_scan(const struct port *port, uint64_t lun, bool all_luns, bool cancelled)
{
	struct scan *scan;

	list_for_each(scan, &port->scans, node)
		if (scan->lun == lun && scan->all_luns == all_luns && scan->cancelled == cancelled)
			return scan;
	return NULL;
}

static void on_scanned(struct pool_job *pool_job)
{
	cleanup(freep) struct scan_job *job = container_of(pool_job, struct scan_job, job);
	cleanup(freep) struct sysfs_device *found = job->found;
	struct scan *scan = job->scan;
	struct list waiting;

	if (pool_job->cancelled)
		return;
	for (size_t i = 0; i < job->found_count; i++)
		sdev_apply(job->disks, &found[i], false);
	if (scan->cancelled && scan_is_cancelled(job->port, job->lun))
		disks_delete(job->disks, &job->address, job->lun);
	if (job->found_count > 0)
		sd_event_now(job->disks->event, CLOCK_MONOTONIC, &job->disks->scanned_us);
	list_init(&waiting);
	list_splice(&waiting, &scan->waiting);
	free_scan(scan);
	for (struct disk_call *call; (call = list_pop(&waiting, struct disk_call, node));) {
		call->copy.more = !list_empty(&waiting);
		send_after_scan(job->disks, job->port, call, job->port_was_up);
	}
}

static struct scan *start_scan(struct disks *disks, struct port *port, uint64_t lun, bool all_luns)
{
	struct scan *scan = memory_new(sizeof(*scan));
	struct scan_job *job = memory_new(sizeof(*job));

	scan->lun = lun;
	scan->all_luns = all_luns;
	list_init(&scan->waiting);
	list_append(&port->scans, &scan->node);
	*job = (struct scan_job){ .job = { .run = run_scan, .done = on_scanned },
				  .disks = disks,
				  .port = port,
				  .scan = scan,
				  .address = port->address,
				  .lun = lun,
				  .all_luns = all_luns,
				  .iscsi = port->iscsi };
	port_submit(disks, port, PORT_QUEUE_WORK, &job->job);
	return scan;
}

void scan_for(struct disks *disks, struct port *port, struct disk_call *call)
{
	const bool all_luns = disk_call_is_report_luns(call);
	struct sdev *other = all_luns ? any_sdev(port, call) : NULL;
	struct scan *scan;

	if (other) {
		channel_send(disks, other, call);
		return;
	}
	if (call->copy.no_new_disk) {
		disk_call_refuse(call);
		return;
	}
	scan = find_scan(port, call->copy.lun, all_luns, false);
	if (!scan)
		scan = start_scan(disks, port, call->copy.lun, all_luns);
	disk_call_set_queued(call, CALL_SCANNING, disks->worker_pool,
			     port_queue(port, PORT_QUEUE_WORK));
	list_append(&scan->waiting, &call->node);
}

void scan_cancel(struct port *port, uint64_t lun)
{
	struct scan *scan = find_scan(port, lun, false, false);

	if (scan)
		scan->cancelled = true;
}

bool scan_is_cancelled(const struct port *port, uint64_t lun)
{
	return find_scan(port, lun, false, true) && !find_scan(port, lun, false, false);
}

bool scan_expects(const struct port *port, uint64_t lun)
{
	const struct scan *scan;

	list_for_each(scan, &port->scans, node)
		if (scan->all_luns || scan->lun == lun)
			return true;
	return false;
}

void scans_close(struct disks *disks)
{
	struct port *port;

	list_for_each(port, &disks->table.ports, node)
		while (!list_empty(&port->scans))
			free_scan(list_first(&port->scans, struct scan, node));
}
