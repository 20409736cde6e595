/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Read and write the sysfs attributes of SCSI devices. This module does not use the device table.
 * Reads only access kernel memory and return immediately. Writes and listing all devices can block.
 * In a local shortage, attributes seem to be missing, unless the thread waits; see shortage_failures().
 * Source: Linux Documentation/ABI/testing/sysfs-bus-scsi, sysfs-class-scsi_host.
 */
#pragma once

#include <stddef.h>
#include <sys/types.h>

#include "address.h"

/** The sysfs attributes of one SCSI device. */
struct sysfs_device {
	struct disk_address address;
	bool is_disk; /* peripheral device type 0 */
	enum disk_state state;
	bool has_sg;
	unsigned int sg_minor;
	dev_t block; /* 0 if it has no block device */
	char name[32];
	uint64_t size_sectors;
	uint64_t sequence; /* diskseq; see sysfs_read_sequence() */
};

/** Read the attributes of a device. Returns 0, -ENOENT, or -EAGAIN in a local shortage. */
int sysfs_read_device(const struct disk_address *address, struct sysfs_device *out);

/**
 * Call @visit for every SCSI device, possibly for one that is being removed. Returns 0 or -errno.
 */
int sysfs_visit_devices(void (*visit)(void *owner, const struct disk_address *address),
			void *owner);

/** Read the state of a device. Returns DISK_OFFLINE if the device does not exist. */
enum disk_state sysfs_read_state(const struct disk_address *address);

/** Return true if a map of pathd or multipathd uses the block device @name of this SCSI device. */
bool sysfs_is_mapped(const struct disk_address *address, const char *name);

/** Return the size of the block device @name in 512-byte sectors, or 0 if it does not exist. */
uint64_t sysfs_read_size(const char *name);

/**
 * Return the diskseq of the block device @name, which is unique until reboot, or 0 if it has none.
 */
uint64_t sysfs_read_sequence(const struct disk_address *address, const char *name);

/** Return true if the path @directory followed by @name exists in the device's sysfs directory. */
bool sysfs_exists(const struct disk_address *address, const char *directory, const char *name);

/** Read the first line of the device attribute @file. Returns false if there is none. */
bool sysfs_read_attribute(const struct disk_address *address, const char *file, char *out,
			  size_t size);

/**
 * Read the driver name of a host, such as "iscsi_tcp". Returns false if the host does not exist.
 */
bool sysfs_host_driver(uint32_t host, char *out, size_t size);

/**
 * Get the name of the host's only iSCSI session, such as "session3". Returns false if it has none.
 */
bool sysfs_host_session(uint32_t host, char *out, size_t size);

/** Return true if the iSCSI session is in the full-feature phase. */
bool sysfs_session_logged_in(const char *session);

/** Return true if /sys/class/@class_name/@name exists. */
bool sysfs_class_exists(const char *class_name, const char *name);

/**
 * Read one line of a file in /sys/class; @format gives its path. Returns false if there is none.
 */
__attribute__((format(printf, 3, 4))) bool sysfs_read_class(char *out, size_t size,
							    const char *format, ...);

/* The following functions block. They return 0 or a negative errno. */

/** Write a device attribute, such as "delete", "rescan" or "state". */
int sysfs_write_attribute(const struct disk_address *address, const char *file, const char *value);
/** Write a host attribute, such as "eh_deadline". */
int sysfs_write_host(uint32_t host, const char *file, const char *value);
/** Scan the port for one LUN or, if @lun is NULL, for all LUNs that it reports. */
int sysfs_scan(const struct disk_port *port, const uint64_t *lun);
/**
 * Trigger a uevent, so that udev processes the block device again. @action is "add" or "change".
 */
int sysfs_trigger(const char *name, const char *action);
