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
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "disks-private.h"

#define CALM_S 5 /* our own limit: a session that recovers quickly is back by then */
/* Disks processed in parallel: enough to finish 10,000 before their requests are too old. */
#define RENEWERS 16
#define CLOSE_WAIT_MS 500

struct renewal {
	struct crew_job job;
	struct crew_lane lane; /* a separate queue, because the disk may be removed */
	struct list node;      /* in disks->reallocs until its session's turn */
	struct timespec due;
	struct disks *disks;
	struct disk_address address;
	char file[64];
	char depth_file[64]; /* nr_requests, which a scheduler change resets */
	char name[32];       /* name of the block device */
	bool lent;           /* copy of the device's flag */
};

/*
 * Read the active scheduler: "mq-deadline" from "[mq-deadline] kyber none", and "none" from "none"
 * or "mq-deadline [none]".
 */
static bool read_scheduler(const struct renewal *renewal, char name[32])
{
	char text[128];
	const char *from;

	if (!sysfs_read_attribute(&renewal->address, renewal->file, text, sizeof(text)))
		return false;
	from = strchr(text, '[');
	return sscanf(from ? from + 1 : text, "%31[^] \n]", name) == 1;
}

static void replace_scheduler(const struct renewal *renewal, const char *name)
{
	char depth[16];
	const bool has_depth =
		sysfs_read_attribute(&renewal->address, renewal->depth_file, depth, sizeof(depth));

	sysfs_write_attribute(&renewal->address, renewal->file, "none");
	sysfs_write_attribute(&renewal->address, renewal->file, name);
	if (has_depth)
		sysfs_write_attribute(&renewal->address, renewal->depth_file, depth);
}

/*
 * A disk without a scheduler uses the requests of its SCSI host, which last as long as the session.
 * Such a disk therefore gets a temporary scheduler while it is in a map. The map bypasses the
 * scheduler, so this does not affect how I/O is scheduled.
 */
static void run_renewal(struct crew_job *job)
{
	struct renewal *renewal = container_of(job, struct renewal, job);
	char name[32];
	bool mapped, has_none;

	clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &renewal->due, NULL);
	/*
	 * Removing a scheduler waits uninterruptibly for all commands, so skip a blocked disk. Its
	 * session has failed again, and that failure schedules another reallocation.
	 */
	if (sysfs_read_state(&renewal->address) == DISK_BLOCKED || !read_scheduler(renewal, name))
		return;
	mapped = sysfs_is_mapped(&renewal->address, renewal->name);
	has_none = strcmp(name, "none") == 0;
	if (!has_none && (mapped || !renewal->lent))
		replace_scheduler(renewal, name);
	else if (!has_none)
		sysfs_write_attribute(&renewal->address, renewal->file, "none");
	else if (mapped)
		replace_scheduler(renewal, "mq-deadline");
	renewal->lent = mapped && (renewal->lent || has_none);
}

/* ---- loop thread ---- */

static void start_due(struct disks *disks)
{
	while (!list_empty(&disks->renewals)) {
		struct renewal *renewal = list_first(&disks->renewals, struct renewal, node);

		if (disks->renewing > 0 && !port_equal(&disks->renewed, &renewal->address.port))
			return;
		list_remove(&renewal->node);
		disks->renewed = renewal->address.port;
		disks->renewing++;
		crew_submit(disks->renewers, &renewal->lane, &renewal->job);
	}
}

static void renew(struct disks *disks, struct unit *unit);

static void on_renewed(struct crew_job *job, bool ended)
{
	struct renewal *renewal = container_of(job, struct renewal, job);
	struct disks *disks = renewal->disks;
	struct unit *unit = disk_table_find(&disks->table, &renewal->address);

	disks->renewing--;
	if (unit && !ended) {
		unit->renewing = false;
		unit->lent = renewal->lent;
		if (unit->renew_again)
			renew(disks, unit);
	}
	free(renewal);
	if (!ended)
		start_due(disks);
}

/*
 * Run only one job per disk: a second one would mistake the transient "none" for the disk's
 * setting.
 */
static void renew(struct disks *disks, struct unit *unit)
{
	struct renewal *renewal;

	unit->renew_again = unit->renewing;
	if (unit->renewing || unit->ending || unit->block == 0)
		return;
	renewal = calloc(1, sizeof(*renewal));
	if (!renewal)
		return;
	renewal->job.run = run_renewal;
	renewal->job.done = on_renewed;
	renewal->disks = disks;
	renewal->address = unit_address(unit);
	renewal->lent = unit->lent;
	snprintf(renewal->file, sizeof(renewal->file), "block/%s/queue/scheduler", unit->block_name);
	snprintf(renewal->depth_file, sizeof(renewal->depth_file), "block/%s/queue/nr_requests",
		 unit->block_name);
	snprintf(renewal->name, sizeof(renewal->name), "%s", unit->block_name);
	clock_gettime(CLOCK_MONOTONIC, &renewal->due);
	renewal->due.tv_sec += CALM_S;
	crew_lane_init(&renewal->lane);
	unit->renewing = true;
	list_append(&disks->renewals, &renewal->node);
	start_due(disks);
}

void disks_renew(struct disks *disks, const struct disk_port *address)
{
	struct port *port = disk_table_find_port(&disks->table, address);
	struct unit *unit;

	if (port)
		list_for_each(unit, &port->units, node)
			renew(disks, unit);
}

void disks_end_loans(struct disks *disks, const struct disk_port *address)
{
	struct port *port = disk_table_find_port(&disks->table, address);
	struct unit *unit;

	if (port)
		list_for_each(unit, &port->units, node)
			if (unit->lent || unit->renewing)
				renew(disks, unit);
}

int renewals_open(struct disks *disks, struct fault *fault)
{
	list_init(&disks->renewals);
	return crew_new(disks->event, RENEWERS, &disks->renewers, fault);
}

void renewals_close(struct disks *disks)
{
	if (!disks->renewers)
		return;
	crew_free(disks->renewers, CLOSE_WAIT_MS);
	while (!list_empty(&disks->renewals)) {
		struct renewal *renewal = list_first(&disks->renewals, struct renewal, node);

		list_remove(&renewal->node);
		free(renewal);
	}
}
