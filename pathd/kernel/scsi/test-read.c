/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Send test reads (READ commands) through the block device, with libaio and O_DIRECT. This tests
 * the same route that the I/O of a map takes, including sd and its queue, and not only the SCSI
 * device. A read that fails is repeated through sg to get its sense data.
 *
 * open(), io_submit() and close() can block, so a worker job calls them. A hung read keeps its memory until
 * it completes, and further test reads of that device are refused until then.
 */
#include <errno.h>
#include <fcntl.h>
#include <libaio.h>
#include <malloc.h>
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
#include "util/memory.h"
#include "util/timer.h"
#include "util/shortage.h"

#include "disks-private.h"
#include "sg-send.h"
#include "waiter.h"

#define READS_MAX 256       /* concurrent reads; the kernel reserves memory for each */
#define ALIGNMENT 4096      /* suffices for any block size in use */
#define HOLDER_AFTER_MS 200 /* our limit: reads that are outstanding for longer may be stuck */

struct test_reads {
	io_context_t context;
	int fd; /* eventfd; signals completed reads */
	sd_event_source *source;
	size_t outstanding; /* including those whose job is pending */
	sd_event_source *holder_timer;
	struct memory_holder *holder; /* lets a killed daemon exit despite a stuck read; or NULL */
	int reads_max;                /* 0 if AIO is unavailable */
	int error;                    /* why reads_max is below READS_MAX */
};

struct test_read {
	struct pool_job job;
	struct disks *disks;
	struct disk_call *call;
	struct disk_address address;
	dev_t device;
	char name[32];
	char run_dir[128];
	io_context_t context; /* this and notify_fd are copies: a job may outlive the module */
	int notify_fd;
	struct iocb iocb;
	void *buffer;
	uint64_t offset;
	bool iscsi;
	enum disk_state state; /* the device state that the job found */
	int error;             /* result of submitting: 0 or a negative errno */
	bool submitted;        /* the loop has processed the completion of the submit job */
	bool ended;
	long result; /* bytes read, or a negative errno */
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

bool test_read_applies(const struct sdev *sdev, const struct disk_call *call)
{
	struct extent extent;

	return call->disks->test_reads->context && sdev->disk.device != 0 &&
	       !call->copy.through_sg && decode_read(&call->copy, &extent);
}

/* ---- worker thread ---- */

static int open_block(const struct test_read *test_read)
{
	const int flags = O_RDONLY | O_DIRECT | O_CLOEXEC;
	char path[192];
	struct stat status;
	int fd;

	snprintf(path, sizeof(path), "/dev/%s", test_read->name);
	fd = SHORTAGE_RETRY(-1, open(path, flags));
	if (fd < 0 && errno == ENOENT) {
		snprintf(path, sizeof(path), "%s/%s", test_read->run_dir, test_read->name);
		if (mknod(path, S_IFBLK | 0600, test_read->device) < 0 && errno != EEXIST)
			return -errno;
		fd = SHORTAGE_RETRY(-1, open(path, flags));
		unlink(path);
	}
	if (fd < 0)
		return -errno;
	/* Another device may have reused the name. */
	if (fstat(fd, &status) < 0 || !S_ISBLK(status.st_mode) ||
	    status.st_rdev != test_read->device) {
		close(fd);
		return -ENODEV;
	}
	return fd;
}

static void submit(struct pool_job *job)
{
	struct test_read *test_read = container_of(job, struct test_read, job);
	struct iocb *list[] = { &test_read->iocb };
	cleanup(closep) int fd = -1; /* the kernel keeps the device open until the read completes */
	int result;

	test_read->state = sg_await_running(&test_read->address, test_read->iscsi);
	if (test_read->state != DISK_RUNNING) {
		test_read->error = -EHOSTDOWN;
		return;
	}
	fd = open_block(test_read);
	if (fd < 0) {
		test_read->error = fd;
		return;
	}
	io_prep_pread(&test_read->iocb, fd, test_read->buffer, test_read->call->copy.data_length,
		      (long long)test_read->offset);
	io_set_eventfd(&test_read->iocb, test_read->notify_fd);
	test_read->iocb.data = test_read;
	result = io_submit(test_read->context, 1, list);
	if (result != 1)
		test_read->error = result < 0 ? result : -EAGAIN;
}

/* ---- loop thread ---- */

static void free_test_read(struct test_read *test_read)
{
	free(test_read->buffer);
	free(test_read);
}

static void test_read_freep(struct test_read **test_read)
{
	if (*test_read)
		free_test_read(*test_read);
}

static struct sdev *sdev_of(const struct test_read *test_read)
{
	return disk_table_find(&test_read->disks->table, &test_read->address);
}

static int on_holder_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct test_reads *test_reads = owner;

	if (!test_reads->holder)
		test_reads->holder = memory_holder_start();
	return 0;
}

/* Finish a read that has completed or could not be submitted. */
static void finish_test_read(struct test_read *test_read, long result)
{
	struct disks *disks = test_read->disks;
	struct disk_call *call = test_read->call;
	const uint32_t length = call->copy.data_length;
	const enum disk_state state = test_read->state;
	struct sdev *sdev = sdev_of(test_read);

	if (--disks->test_reads->outstanding == 0) {
		timer_stop(disks->test_reads->holder_timer);
		memory_holder_stop(take(disks->test_reads->holder));
	}
	if (sdev) {
		sdev->test_read_busy = false;
		sdev_set_state(disks, sdev, state);
	}
	if (result == (long)length)
		memcpy(call->copy.data, test_read->buffer, length);
	free_test_read(test_read);
	if (!call->command) {
		disk_call_free(call);
	} else if (result == (long)length) {
		disk_call_finish(call, &(struct plane_result){ .outcome = PLANE_OUTCOME_RESPONSE,
							       .transferred = length });
	} else if (state != DISK_RUNNING) {
		disk_call_end(call, PLANE_OUTCOME_NOT_SENT);
	} else if (sdev && sdev->has_sg && !sdev->deleting) {
		/*
		 * Repeat the read through sg to get its sense data. Success there does not count,
		 * because it bypasses the block device. The exception is -EAGAIN: if the kernel
		 * only lacked AIO capacity, the sg result is better than none.
		 */
		call->is_read_retry = result != -EAGAIN;
		channel_send(disks, sdev, call);
	} else {
		disk_call_end(call, PLANE_OUTCOME_LOST);
	}
}

static void on_submitted(struct pool_job *job)
{
	struct test_read *test_read = container_of(job, struct test_read, job);

	if (job->cancelled) {
		/*
		 * If the read was submitted, leak its buffer, because the kernel may still write to
		 * it.
		 */
		if (test_read->error == 0)
			return;
		disk_call_free(test_read->call);
		free_test_read(test_read);
		return;
	}
	disk_call_set_sent(test_read->call);
	test_read->submitted = true;
	if (test_read->error != 0)
		finish_test_read(test_read, test_read->error);
	else if (test_read->ended)
		finish_test_read(test_read, test_read->result);
}

static int on_reads_completed(sd_event_source *source, int fd, uint32_t revents, void *userdata)
{
	struct disks *disks = userdata;
	struct test_reads *test_reads = disks->test_reads;
	struct io_event events[16];
	struct timespec none = { 0 };
	eventfd_t ignored;
	int count;

	eventfd_read(fd, &ignored);
	do {
		count = io_getevents(test_reads->context, 0, ARRAY_SIZE(events), events, &none);
		for (int i = 0; i < count; i++) {
			struct test_read *test_read = events[i].data;

			test_read->ended = true;
			test_read->result = (long)events[i].res;
			if (!test_read->submitted)
				continue; /* the read completed before the submit job did */
			finish_test_read(test_read, test_read->result);
		}
	} while (count == (int)ARRAY_SIZE(events));
	return 0;
}

static struct test_read *new_test_read(struct disks *disks, const struct sdev *sdev,
				       struct disk_call *call)
{
	cleanup(test_read_freep) struct test_read *test_read = memory_new(sizeof(*test_read));
	struct extent extent;

	if (!decode_read(&call->copy, &extent) ||
	    !(test_read->buffer = SHORTAGE_RETRY(NULL,
						 memalign(ALIGNMENT, call->copy.data_length))))
		return NULL;
	test_read->job.run = submit;
	test_read->job.done = on_submitted;
	test_read->disks = disks;
	test_read->call = call;
	test_read->address = sdev_address(sdev);
	test_read->device = sdev->disk.device;
	test_read->context = disks->test_reads->context;
	test_read->notify_fd = disks->test_reads->fd;
	test_read->offset = extent.offset;
	test_read->iscsi = sdev->port->iscsi;
	memcpy(test_read->name, sdev->disk.name, sizeof(test_read->name));
	memcpy(test_read->run_dir, disks->run_dir, sizeof(test_read->run_dir));
	return take(test_read);
}

void test_read_send(struct disks *disks, struct sdev *sdev, struct disk_call *call)
{
	struct test_read *test_read = sdev->test_read_busy ? NULL
							   : new_test_read(disks, sdev, call);

	if (!test_read) {
		if (sdev->test_read_busy && sdev->disk.state == DISK_RUNNING)
			call->refusal = PLANE_OUTCOME_BLOCKED;
		disk_call_refuse(call);
		return;
	}
	sdev->test_read_busy = true;
	disks->test_reads->outstanding++;
	timer_set_earlier(disks->test_reads->holder_timer,
			  loop_now_ms(disks->event) + HOLDER_AFTER_MS);
	disk_call_set_queued(call, CALL_SENDING, disks->worker_pool,
			     port_queue(sdev->port, PORT_QUEUE_SEND));
	port_submit(disks, sdev->port, PORT_QUEUE_SEND, &test_read->job);
}

/* ---- setup ---- */

/* All programs share the fs.aio-max-nr limit, and databases may have used most or all of it. */
static void setup_aio(struct test_reads *test_reads)
{
	for (int reads = READS_MAX; reads > 0 && !test_reads->context; reads /= 4) {
		const int result = io_setup(reads, &test_reads->context);

		if (result < 0)
			test_reads->error = result;
		else
			test_reads->reads_max = reads;
	}
}

bool disks_test_reads_limited(const struct disks *disks, struct fault *fault)
{
	const struct test_reads *test_reads = disks->test_reads;

	if (test_reads->error == 0)
		return false;
	fault_set(fault, test_reads->error,
		  "the kernel allows only %d of %d concurrent test reads (%s), so further paths "
		  "are checked without reading their block devices; raise fs.aio-max-nr and "
		  "restart pathd",
		  test_reads->reads_max, READS_MAX, strerror(-test_reads->error));
	return true;
}

int test_reads_open(struct disks *disks, struct fault *fault)
{
	struct test_reads *test_reads = memory_new(sizeof(*test_reads));
	int result;

	disks->test_reads = test_reads;
	test_reads->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (test_reads->fd < 0)
		return fault_set(fault, -errno, "cannot create an eventfd: %s", strerror(errno));
	setup_aio(test_reads);
	result = sd_event_add_io(disks->event, &test_reads->source, test_reads->fd, EPOLLIN,
				 on_reads_completed, disks);
	if (result < 0)
		return fault_set(fault, result,
				 "cannot add test read completions to the event loop: %s",
				 strerror(-result));
	test_reads->holder_timer = timer_new(disks->event, on_holder_timer, test_reads);
	return 0;
}

void test_reads_close(struct disks *disks)
{
	struct test_reads *test_reads = disks->test_reads;

	if (!test_reads)
		return;
	sd_event_source_disable_unref(test_reads->source);
	sd_event_source_disable_unref(test_reads->holder_timer);
	if (test_reads->outstanding > 0 && !test_reads->holder)
		test_reads->holder = memory_holder_start();
	/* io_destroy() would wait for a hung read. Skip it in that case and leak the memory. */
	if (test_reads->outstanding == 0 && test_reads->context)
		io_destroy(test_reads->context);
	if (test_reads->fd >= 0)
		close(test_reads->fd);
	if (test_reads->outstanding == 0)
		free(test_reads);
	disks->test_reads = NULL;
}
