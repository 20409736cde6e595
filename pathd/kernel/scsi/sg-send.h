/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The blocking part of sending a command, which runs in a worker thread: opening the sg node, and
 * write(). If other I/O uses all tags of the SCSI host, write() waits for a free one. If the
 * network silently drops all packets, it can wait indefinitely.
 * Source: Linux drivers/scsi/sg.c (sg_start_req notes that it may sleep).
 */
#pragma once

#include "disks-private.h"

#define SG_SENT_MAX 16         /* SG_MAX_QUEUE: sg's limit of commands per descriptor */
#define SG_RESPONSE_WAIT_MS 2U /* a routine job waits this long, which delays the next one */

struct sg_send_job {
	struct pool_job job;
	struct disk_address address;
	unsigned int sg_minor;
	char run_dir[128];
	bool iscsi;
	bool known_running;    /* the device is known to be running; skip the state check */
	bool routine;          /* all its commands are routine, so the job reads fast responses */
	int fd;                /* -1 if not open */
	enum disk_state state; /* the device state that the job found */
	size_t count;
	struct disk_call *calls[SG_SENT_MAX];
};

/**
 * Return the state of a device. If its iSCSI session has just logged in again, wait briefly for the
 * device to be unblocked, which happens a moment later. Blocks.
 */
enum disk_state sg_await_running(const struct disk_address *address, bool iscsi);
/**
 * Open the sg node read-write with O_NONBLOCK. Returns a descriptor or a negative errno. Blocks.
 */
int sg_open(const struct disk_address *address, unsigned int sg_minor, const char *run_dir);
/**
 * Send the commands of an sg_send_job. Sets ->state and ->fd of the job and ->error of each call.
 * Also sets ->took_us of each call whose response a ->routine job has read.
 */
void sg_send_run(struct pool_job *job);
