/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Send test reads (READ commands) through the block device, with libaio and O_DIRECT. This tests
 * the same route that the I/O of a map takes, including sd and its queue, and not only the SCSI
 * device. A read that fails is repeated through sg to get its sense data.
 *
 * open() and io_submit() can block, so a worker job does both. A hung read keeps its memory until
 * it completes, and further test reads of that device are refused until then.
 */
#include <errno.h>
#include <fcntl.h>
#include <libaio.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/cleanup.h"
#include "pathd/scsi-cdb.h"

#include "disks-private.h"
#include "sg-send.h"

#define READS_MAX 256   /* concurrent reads; the kernel reserves memory for each */
#define ALIGNMENT 4096  /* suffices for any block size in use */

struct trials {
	io_context_t context;
	int fd; /* eventfd; signals completed reads */
	sd_event_source *source;
	size_t outstanding;
	int reads_max; /* 0 if AIO is unavailable */
	int error;     /* why reads_max is below READS_MAX */
};

struct trial {
	struct crew_job job;
	struct crew_lane closing; /* a separate queue, so close() waits for no other disk */
	struct disks *disks;
	struct disk_call *call;
	struct disk_address address;
	dev_t device;
	char name[32];
	char run_dir[128];
	io_context_t context; /* this and notify_fd are copies: a job may outlive the module */
	int notify_fd;
	int fd;
	struct iocb iocb;
	void *buffer;
	uint64_t offset;
	bool iscsi;
	enum disk_state state; /* the device state that the job found */
	int error;      /* result of submitting: 0 or a negative errno */
	bool submitted; /* the loop has processed the completion of the submit job */
	bool ended;
	long result;    /* bytes read, or a negative errno */
};

/* ---- selecting commands ---- */

struct extent {
	uint64_t offset; /* bytes */
	uint32_t blocks;
};

static bool decode_read(const struct plane_command *command, struct extent *out)
{
	uint64_t lba;
	uint32_t block_size;

	if (command->cdb[0] == SCSI_READ_16 && command->cdb_length == 16) {
		lba = get_be64(command->cdb + 2);
		out->blocks = get_be32(command->cdb + 10);
	} else if (command->cdb[0] == SCSI_READ_10 && command->cdb_length == 10) {
		lba = get_be32(command->cdb + 2);
		out->blocks = get_be16(command->cdb + 7);
	} else {
		return false;
	}
	if (command->data_out || out->blocks == 0 || command->data_length % out->blocks != 0)
		return false;
	block_size = command->data_length / out->blocks;
	if (block_size < 512 || (block_size & (block_size - 1)) != 0 ||
	    lba > INT64_MAX / block_size)
		return false;
	out->offset = lba * block_size;
	return true;
}

bool trial_wanted(const struct unit *unit, const struct disk_call *call)
{
	struct extent extent;

	return call->disks->trials->context && unit->disk.device != 0 &&
	       decode_read(&call->copy, &extent);
}

/* ---- worker thread ---- */

static int open_block(const struct trial *trial)
{
	const int flags = O_RDONLY | O_DIRECT | O_CLOEXEC;
	char path[192];
	struct stat status;
	int fd;

	snprintf(path, sizeof(path), "/dev/%s", trial->name);
	fd = open(path, flags);
	if (fd < 0 && errno == ENOENT) {
		snprintf(path, sizeof(path), "%s/%s", trial->run_dir, trial->name);
		if (mknod(path, S_IFBLK | 0600, trial->device) < 0 && errno != EEXIST)
			return -errno;
		fd = open(path, flags);
		unlink(path);
	}
	if (fd < 0)
		return -errno;
	/* Another device may have reused the name. */
	if (fstat(fd, &status) < 0 || !S_ISBLK(status.st_mode) || status.st_rdev != trial->device) {
		close(fd);
		return -ENODEV;
	}
	return fd;
}

static void submit(struct crew_job *job)
{
	struct trial *trial = container_of(job, struct trial, job);
	struct iocb *list[] = { &trial->iocb };
	int result;

	trial->state = sg_await_running(&trial->address, trial->iscsi);
	if (trial->state != DISK_RUNNING) {
		trial->error = -EHOSTDOWN;
		return;
	}
	trial->fd = open_block(trial);
	if (trial->fd < 0) {
		trial->error = trial->fd;
		return;
	}
	io_prep_pread(&trial->iocb, trial->fd, trial->buffer, trial->call->copy.data_length,
		      (long long)trial->offset);
	io_set_eventfd(&trial->iocb, trial->notify_fd);
	trial->iocb.data = trial;
	result = io_submit(trial->context, 1, list);
	if (result != 1)
		trial->error = result < 0 ? result : -EAGAIN;
}

/* ---- loop thread ---- */

static void free_trial(struct trial *trial)
{
	if (trial->fd >= 0)
		close(trial->fd);
	free(trial->buffer);
	free(trial);
}

static void close_block(struct crew_job *job)
{
	struct trial *trial = container_of(job, struct trial, job);

	closep(&trial->fd);
	trial->fd = -1;
}

static void on_closed(struct crew_job *job, bool ended)
{
	struct trial *trial = container_of(job, struct trial, job);

	if (ended)
		trial->fd = -1; /* process exit closes it */
	free_trial(trial);
}

/*
 * Close the block device in a worker thread. close() needs the disk's lock, which a partition scan
 * may hold while it waits for the disk.
 */
static void release_trial(struct disks *disks, struct trial *trial)
{
	if (trial->fd < 0) {
		free_trial(trial);
		return;
	}
	trial->job.run = close_block;
	trial->job.done = on_closed;
	crew_lane_init(&trial->closing);
	crew_submit(disks->crew, &trial->closing, &trial->job);
}

static void trial_freep(struct trial **trial)
{
	if (*trial)
		free_trial(*trial);
}

static struct unit *unit_of(const struct trial *trial)
{
	return disk_table_find(&trial->disks->table, &trial->address);
}

/* Finish a read that has completed or could not be submitted. */
static void end_trial(struct trial *trial, long result)
{
	struct disks *disks = trial->disks;
	struct disk_call *call = trial->call;
	const uint32_t length = call->copy.data_length;
	const enum disk_state state = trial->state;
	struct unit *unit = unit_of(trial);

	if (unit) {
		unit->proving = false;
		units_set_state(disks, unit, state);
	}
	if (result == (long)length)
		memcpy(call->copy.data, trial->buffer, length);
	release_trial(disks, trial);
	if (!call->command) {
		disk_call_free(call);
	} else if (result == (long)length) {
		disk_call_finish(call, &(struct plane_result){ .outcome = PLANE_OUTCOME_ANSWERED,
							       .transferred = length });
	} else if (state != DISK_RUNNING) {
		disk_call_end(call, PLANE_OUTCOME_NOT_SENT);
	} else if (unit && unit->has_sg && !unit->ending) {
		/*
		 * Repeat the read through sg to get its sense data. Success there does not count,
		 * because it bypasses the block device. The exception is -EAGAIN: if the kernel
		 * only lacked AIO capacity, the sg result is better than none.
		 */
		call->unproven = result != -EAGAIN;
		call->stage = CALL_WAITING;
		channel_send(disks, unit, call);
	} else {
		disk_call_end(call, PLANE_OUTCOME_LOST);
	}
}

static void on_submitted(struct crew_job *job, bool ended)
{
	struct trial *trial = container_of(job, struct trial, job);

	if (ended) {
		/*
		 * If the read was submitted, leak its buffer, because the kernel may still write to
		 * it.
		 */
		sd_event_source_disable_unref(trial->call->deadline);
		if (trial->error == 0)
			return;
		trial->call->deadline = NULL;
		disk_call_free(trial->call);
		free_trial(trial);
		return;
	}
	trial->call->stage = CALL_SENT;
	trial->submitted = true;
	if (trial->error != 0)
		end_trial(trial, trial->error);
	else if (trial->ended)
		end_trial(trial, trial->result);
	else
		trial->disks->trials->outstanding++;
}

static int on_ended(sd_event_source *source, int fd, uint32_t revents, void *userdata)
{
	struct disks *disks = userdata;
	struct trials *trials = disks->trials;
	struct io_event events[16];
	struct timespec none = { 0 };
	eventfd_t ignored;
	int count;

	eventfd_read(fd, &ignored);
	do {
		count = io_getevents(trials->context, 0, ARRAY_SIZE(events), events, &none);
		for (int i = 0; i < count; i++) {
			struct trial *trial = events[i].data;

			trial->ended = true;
			trial->result = (long)events[i].res;
			if (!trial->submitted)
				continue; /* the read completed before the submit job did */
			trials->outstanding--;
			end_trial(trial, trial->result);
		}
	} while (count == (int)ARRAY_SIZE(events));
	return 0;
}

static struct trial *new_trial(struct disks *disks, const struct unit *unit,
			       struct disk_call *call)
{
	cleanup(trial_freep) struct trial *trial = calloc(1, sizeof(*trial));
	struct extent extent;

	if (!trial)
		return NULL;
	trial->fd = -1;
	if (!decode_read(&call->copy, &extent) ||
	    posix_memalign(&trial->buffer, ALIGNMENT, call->copy.data_length) != 0)
		return NULL;
	trial->job.run = submit;
	trial->job.done = on_submitted;
	trial->disks = disks;
	trial->call = call;
	trial->address = unit_address(unit);
	trial->device = unit->disk.device;
	trial->context = disks->trials->context;
	trial->notify_fd = disks->trials->fd;
	trial->offset = extent.offset;
	trial->iscsi = unit->port->iscsi;
	memcpy(trial->name, unit->disk.name, sizeof(trial->name));
	memcpy(trial->run_dir, disks->run_dir, sizeof(trial->run_dir));
	return take(trial);
}

void trial_send(struct disks *disks, struct unit *unit, struct disk_call *call)
{
	struct trial *trial = unit->proving ? NULL : new_trial(disks, unit, call);

	if (!trial) {
		disk_call_refuse(call);
		return;
	}
	unit->proving = true;
	call->stage = CALL_SENDING;
	crew_submit(disks->crew, &unit->port->send, &trial->job);
}

/* ---- setup ---- */

/* All programs share the fs.aio-max-nr limit, and databases may have used most or all of it. */
static void begin_reads(struct trials *trials)
{
	for (int reads = READS_MAX; reads > 0 && !trials->context; reads /= 4) {
		const int result = io_setup(reads, &trials->context);

		if (result < 0)
			trials->error = result;
		else
			trials->reads_max = reads;
	}
}

bool disks_lack_reads(const struct disks *disks, struct fault *fault)
{
	const struct trials *trials = disks->trials;

	if (trials->error == 0)
		return false;
	fault_set(fault, trials->error,
		  "%d asynchronous reads at a time instead of %d (%s): more paths than that are "
		  "tested without their block devices; raise fs.aio-max-nr, and restart pathd",
		  trials->reads_max, READS_MAX, strerror(-trials->error));
	return true;
}

int trials_open(struct disks *disks, struct fault *fault)
{
	struct trials *trials = calloc(1, sizeof(*trials));
	int result;

	if (!trials)
		return fault_set(fault, -ENOMEM, "out of memory");
	disks->trials = trials;
	trials->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (trials->fd < 0)
		return fault_set(fault, -errno, "cannot make an eventfd: %s", strerror(errno));
	begin_reads(trials);
	result = sd_event_add_io(disks->event, &trials->source, trials->fd, EPOLLIN, on_ended, disks);
	if (result < 0)
		return fault_set(fault, result, "cannot watch reads: %s", strerror(-result));
	return 0;
}

void trials_close(struct disks *disks)
{
	struct trials *trials = disks->trials;

	if (!trials)
		return;
	sd_event_source_disable_unref(trials->source);
	/* io_destroy() would wait for a hung read. Skip it in that case and leak the memory. */
	if (trials->outstanding == 0 && trials->context)
		io_destroy(trials->context);
	if (trials->fd >= 0)
		close(trials->fd);
	if (trials->outstanding == 0)
		free(trials);
	disks->trials = NULL;
}
