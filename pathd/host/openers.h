/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The part of disk-users.c that finds the processes that have a block device open. */
#pragma once

#include <stdint.h>
#include <sys/types.h>

#define OPENER_TEXT_SIZE 48

/**
 * opener_find - find another process that has @device or one of its partitions open.
 * @root: "" or an alternative root directory; the same for all calls that share a scan
 * @writing: ignore processes that have it open only for reading
 * @since_ms: CLOCK_MONOTONIC; a scan of /proc that began after this time is reused, so that the
 *   checks of many disks need only one. UINT64_MAX forces a new scan.
 * @text: receives the process, such as "process 812 (qemu-kvm)"; unchanged if there is none
 *
 * Thread safe. Blocks for as long as it takes to examine every open file of the host.
 */
bool opener_find(const char *root, dev_t device, bool writing, uint64_t since_ms,
		 char text[OPENER_TEXT_SIZE]);
