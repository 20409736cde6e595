/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Finds failed requests and stopped file systems in the records of /dev/kmsg. The kernel has no
 * counter of failed requests: a disk's ioerr_cnt also counts retries and rejected queries.
 * Source: Linux Documentation/ABI/testing/dev-kmsg.
 */
#pragma once

#define KERNEL_LOG_RECORD_SIZE 8192 /* read() fails if a record does not fit */

/* The block layer logs at most this many failed requests of all devices in this time. */
#define KERNEL_LOG_BURST 10
#define KERNEL_LOG_BURST_MS 5000

enum kernel_log_kind {
	KERNEL_LOG_OTHER,
	KERNEL_LOG_READ,
	KERNEL_LOG_WRITE,       /* or a flush */
	KERNEL_LOG_OPTIONAL,    /* a discard or the like, whose failure the kernel works around */
	KERNEL_LOG_FILE_SYSTEM, /* it has become read-only or shut down after an error */
};

struct kernel_log_error {
	char device[32]; /* such as "dm-3" */
	int error; /* of a request: ENOSPC, EBADE (reservation), ENODATA (medium), EREMOTEIO (target) or EIO */
};

/**
 * kernel_log_parse - classify one record. Never blocks.
 * @out: valid unless the result is KERNEL_LOG_OTHER, which it is for all records from user space
 */
enum kernel_log_kind kernel_log_parse(const char *record, struct kernel_log_error *out);
