/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * What sysfs says about SCSI devices, and the few files there that are written. Nothing here
 * knows the table; reads are of the kernel's memory and return at once, writes and the list of all
 * can block.
 * Source: Linux Documentation/ABI/testing/sysfs-bus-scsi, sysfs-class-scsi_host.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "address.h"

/** One device as sysfs shows it. */
struct sysfs_device {
	struct disk_address address;
	bool is_disk; /* peripheral device type 0 */
	enum disk_state state;
	bool has_sg;
	unsigned int sg_minor;
	dev_t block; /* 0: no block device */
	char name[32];
	uint64_t size_sectors;
	uint64_t sequence; /* as sysfs_read_sequence() */
};

/** Returns 0, or -ENOENT when there is no such device. */
int sysfs_read_device(const struct disk_address *address, struct sysfs_device *out);

/** Devices of all ports; @visit may be called for one that is just ending. Returns 0 or -errno. */
int sysfs_visit_devices(void (*visit)(void *owner, const struct disk_address *address),
			void *owner);

/** OFFLINE also when the device is gone. */
enum disk_state sysfs_read_state(const struct disk_address *address);

/** Has a map of ours, or of multipathd's, the unit's block device @name? */
bool sysfs_is_mapped(const struct disk_address *address, const char *name);

/** Size in sectors of 512 bytes of block device @name; 0 when it is gone. */
uint64_t sysfs_read_size(const char *name);

/** The number that no other disk of this boot has, of block device @name of the unit; 0: none. */
uint64_t sysfs_read_sequence(const struct disk_address *address, const char *name);

/** Is there @folder@name below the device? */
bool sysfs_exists(const struct disk_address *address, const char *folder, const char *name);

/** First line of the device's attribute @file; false: none. */
bool sysfs_read_attribute(const struct disk_address *address, const char *file, char *out,
			  size_t size);

/** "iscsi_tcp"; false: no such host. */
bool sysfs_host_driver(uint32_t host, char *out, size_t size);

/** "session3": the host's only iSCSI session; false: it has none. */
bool sysfs_host_session(uint32_t host, char *out, size_t size);

/** The iSCSI session is in full-feature phase. */
bool sysfs_session_logged_in(const char *session);

/** False: no such file or link below /sys/class. */
bool sysfs_class_exists(const char *class_name, const char *name);

/** One line of a file below /sys/class, which @format names; false: none. */
__attribute__((format(printf, 3, 4))) bool sysfs_read_class(char *out, size_t size,
							    const char *format, ...);

/* Blocking. Return 0 or a negative errno. */

/** @file of the device: "delete", "rescan", "state". */
int sysfs_write_attribute(const struct disk_address *address, const char *file,
			  const char *value);
/** @file of the host: "eh_deadline". */
int sysfs_write_host(uint32_t host, const char *file, const char *value);
/** Scan the port for one LUN; all LUNs that it reports with @lun NULL. */
int sysfs_scan(const struct disk_port *port, const uint64_t *lun);
/** Let udev look at the block device anew. @action: "add" or "change" */
int sysfs_trigger(const char *name, const char *action);
