/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Applies the timeouts of remote ports (see remote-port.h) in a worker thread. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "util/log.h"
#include "util/memory.h"
#include "util/timer.h"

#include "disks-private.h"

static const struct backoff_rule rejection_rule = { .first_ms = 250,
						    .max_ms = 8000 }; /* our limits */

struct timeouts_job {
	struct pool_job job;
	struct disks *disks;
	struct disk_port port;
	char remote[REMOTE_PORT_NAME_SIZE];
	char run_dir[sizeof(((struct disks *)0)->run_dir)]; /* a hung job outlives ->disks */
	struct disk_port_timeouts timeouts;
	int result;
};

static void run_job(struct pool_job *pool_job)
{
	struct timeouts_job *job = container_of(pool_job, struct timeouts_job, job);

	job->result = remote_port_set_timeouts("", job->run_dir, job->remote, &job->timeouts);
}

/* Returns true once, when the rejections have become a lasting problem. */
static bool note_rejection(struct disks *disks, struct port *port)
{
	const bool was_lasting = backoff_at_limit(&port->rejections, &rejection_rule);

	port->timeouts_state = PORT_TIMEOUTS_REJECTED;
	backoff_count(&port->rejections, &rejection_rule, loop_now_ms(disks->event));
	return !was_lasting && backoff_at_limit(&port->rejections, &rejection_rule);
}

static void on_job_done(struct pool_job *pool_job)
{
	cleanup(freep) struct timeouts_job *job = container_of(pool_job, struct timeouts_job, job);
	struct port *port;

	if (pool_job->cancelled || job->result == 0)
		return;
	port = disk_table_find_port(&job->disks->table, &job->port);
	if (job->result != -EBUSY || (port && note_rejection(job->disks, port)))
		log_line(LOG_LEVEL_WARNING, "cannot set the failover timeouts of %s: %s",
			 job->remote, strerror(-job->result));
}

static void submit(struct disks *disks, struct port *port)
{
	struct timeouts_job *job = memory_new(sizeof(*job));

	port->timeouts_state = PORT_TIMEOUTS_SUBMITTED;
	job->job.run = run_job;
	job->job.done = on_job_done;
	job->disks = disks;
	job->port = port->address;
	job->timeouts = port->timeouts;
	memcpy(job->remote, port->remote, sizeof(job->remote));
	memcpy(job->run_dir, disks->run_dir, sizeof(job->run_dir));
	port_submit(disks, port, PORT_QUEUE_WORK, &job->job);
}

void disks_port_timeouts(struct disks *disks, const struct disk_port *address,
			 const struct disk_port_timeouts *timeouts)
{
	struct port *port = disk_table_find_port(&disks->table, address);
	bool is_unchanged;

	if (!port || !port->remote[0])
		return;
	is_unchanged = port->timeouts_state != PORT_TIMEOUTS_UNKNOWN &&
		       memcmp(&port->timeouts, timeouts, sizeof(*timeouts)) == 0;
	if (is_unchanged)
		return;
	port->timeouts = *timeouts;
	backoff_reset(&port->rejections);
	submit(disks, port);
}

void port_timeouts_retry(struct disks *disks, struct port *port)
{
	struct disk_port_status status;

	if (port->timeouts_state != PORT_TIMEOUTS_REJECTED ||
	    !disks_port_status(disks, &port->address, &status))
		return;
	if (status.failed)
		backoff_reset(&port->rejections);
	else if (backoff_is_due(&port->rejections, loop_now_ms(disks->event)))
		submit(disks, port);
}

bool disks_port_status(const struct disks *disks, const struct disk_port *address,
		       struct disk_port_status *out)
{
	const struct port *port = disk_table_find_port(&disks->table, address);

	if (!port || !port->remote[0])
		return false;
	remote_port_read_status("", port->remote, out);
	return true;
}
