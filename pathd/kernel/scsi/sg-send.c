/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "sg-send.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "util/shortage.h"
#include "util/timer.h"

#define SG_MAJOR 21         /* SCSI_GENERIC_MAJOR */
#define BLOCKED_WAIT_MS 250 /* a logged-in session unblocks its devices within this time */
#define BLOCKED_STEP_MS 5
#define SMALL_BYTES 65536 /* sg may refuse a larger transfer with ENOMEM permanently */

/* Create a temporary device node, for systems without devtmpfs. */
static int open_temporary_node(const char *run_dir, unsigned int sg_minor)
{
	char path[192];
	int fd;

	snprintf(path, sizeof(path), "%s/sg%u", run_dir, sg_minor);
	if (mknod(path, S_IFCHR | 0600, makedev(SG_MAJOR, sg_minor)) < 0 && errno != EEXIST)
		return -errno;
	fd = SHORTAGE_RETRY(-1, open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC));
	if (fd < 0)
		fd = -errno;
	unlink(path);
	return fd;
}

/* Verify the address, because another device may have reused the sg minor number. */
static bool is_device(int fd, const struct disk_address *address)
{
	struct sg_scsi_id id = { 0 };

	return ioctl(fd, SG_GET_SCSI_ID, &id) == 0 && (uint32_t)id.host_no == address->port.host &&
	       (uint32_t)id.channel == address->port.channel &&
	       (uint32_t)id.scsi_id == address->port.target &&
	       (uint32_t)id.lun == (uint32_t)disk_lun_to_kernel(address->lun);
}

int sg_open(const struct disk_address *address, unsigned int sg_minor, const char *run_dir)
{
	char path[32];
	int fd;

	snprintf(path, sizeof(path), "/dev/sg%u", sg_minor);
	fd = SHORTAGE_RETRY(-1, open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC));
	if (fd < 0 && errno == ENOENT)
		fd = open_temporary_node(run_dir, sg_minor);
	else if (fd < 0)
		fd = -errno;
	if (fd >= 0 && !is_device(fd, address)) {
		close(fd);
		return -ENXIO;
	}
	return fd;
}

enum disk_state sg_await_running(const struct disk_address *address, bool iscsi)
{
	enum disk_state state = sysfs_read_state(address);
	char session[32];

	if (state == DISK_RUNNING || !iscsi ||
	    !sysfs_host_session(address->port.host, session, sizeof(session)))
		return state;
	for (unsigned int waited = 0;
	     waited < BLOCKED_WAIT_MS && state != DISK_RUNNING && sysfs_session_logged_in(session);
	     waited += BLOCKED_STEP_MS) {
		nanosleep(&(struct timespec){ .tv_nsec = BLOCKED_STEP_MS * 1000000L }, NULL);
		state = sysfs_read_state(address);
	}
	return state;
}

/*
 * Wait briefly for the responses to routine commands, which are most of the work of an idle daemon.
 * If the responses arrive quickly, the event loop need not poll the descriptor.
 */
static void read_fast_responses(struct sg_send_job *job, uint64_t sent_us)
{
	struct pollfd response = { .fd = job->fd, .events = POLLIN };

	for (size_t i = 0; i < job->count; i++) {
		struct sg_io_hdr header = { .interface_id = 'S' };
		struct disk_call *call;

		if (job->calls[i]->error != 0 || poll(&response, 1, SG_RESPONSE_WAIT_MS) <= 0 ||
		    read(job->fd, &header, sizeof(header)) < 0)
			return;
		call = header.usr_ptr;
		call->header = header;
		call->took_us = (uint32_t)(monotonic_clock_us() - sent_us) ?: 1;
	}
}

/*
 * Opens the device and reads its state. Returns false after a local shortage, which is no fault of
 * the path. The job then keeps no descriptor, so that the jobs of many ports cannot block each other.
 */
static bool prepare(struct sg_send_job *job)
{
	const unsigned int failures = shortage_failures();
	const unsigned int waits = shortage_set_waits(0);

	if (job->fd < 0)
		job->fd = sg_open(&job->address, job->sg_minor, job->run_dir);
	if (!job->known_running)
		job->state = sg_await_running(&job->address, job->iscsi);
	shortage_set_waits(waits);
	if (shortage_failures() == failures)
		return true;
	closep(&job->fd);
	job->fd = -1;
	job->known_running = false;
	return false;
}

static ssize_t write_command(int fd, const struct sg_io_hdr *header)
{
	if (header->dxfer_len > SMALL_BYTES)
		return write(fd, header, sizeof(*header));
	return SHORTAGE_RETRY(-1, write(fd, header, sizeof(*header)));
}

void sg_send_run(struct pool_job *pool_job)
{
	struct sg_send_job *job = container_of(pool_job, struct sg_send_job, job);
	uint64_t sent_us;
	int error = 0;

	if (!prepare(job)) {
		pool_retry(pool_job, SHORTAGE_RETRY_MS);
		return;
	}
	if (job->state != DISK_RUNNING)
		error = -EHOSTDOWN;
	else if (job->fd < 0)
		error = job->fd;
	sent_us = monotonic_clock_us();
	for (size_t i = 0; i < job->count; i++) {
		struct disk_call *call = job->calls[i];

		call->error = call->abandoned ? -ETIMEDOUT : error;
		if (call->error == 0 && write_command(job->fd, &call->header) < 0)
			call->error = -errno;
	}
	if (job->routine)
		read_fast_responses(job, sent_us);
}
