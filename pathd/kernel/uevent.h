/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Decode a kernel uevent from NETLINK_KOBJECT_UEVENT. A message consists of "ACTION@PATH" followed
 * by KEY=VALUE strings, each NUL-terminated. This module does no I/O.
 * Source: Linux lib/kobject_uevent.c.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define UEVENT_SIZE_MAX 8192 /* the kernel's limit is 2048 bytes of strings plus the header */

enum uevent_action {
	UEVENT_ADD,
	UEVENT_REMOVE,
	UEVENT_CHANGE,
	UEVENT_OTHER, /* bind, unbind, move, online, …, and a synthetic "change" */
};

enum uevent_subject {
	UEVENT_SCSI_DEVICE,
	UEVENT_SCSI_HOST,
	UEVENT_SCSI_GENERIC,
	UEVENT_DISK, /* a whole-disk block device, not a partition */
	UEVENT_IRRELEVANT,
};

/** A decoded uevent. The strings point into the message; an absent property is "". */
struct uevent {
	enum uevent_action action;
	enum uevent_subject subject;
	const char *path;      /* sysfs path without the leading /sys */
	const char *name;      /* last component of the path, such as "sdb" */
	const char *attention; /* SDEV_UA */
	const char *dm_action; /* DM_ACTION */
	bool is_disk_type;     /* SCSI_DEVICE: MODALIAS has peripheral device type 0 */
	bool became_read_only; /* DISK_RO=1: the driver has made the disk read-only */
	dev_t device;          /* 0 if none */
};

/**
 * uevent_decode - decode one message.
 * @bytes: @length bytes, the last of which must be NUL
 *
 * Returns 0, or -EBADMSG if the message is not a kernel uevent.
 */
int uevent_decode(const char *bytes, size_t length, struct uevent *out);
