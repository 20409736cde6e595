/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reads sysfs and other small files of a host whose file system is below a root directory. */
#pragma once

#include <glob.h>
#include <stdio.h>

/**
 * machine_line - return the first line of a file without the newline, or "" if it cannot be read.
 * The arguments format the path. The caller frees the result.
 */
char *machine_line(const char *format, ...) __attribute__((format(printf, 1, 2)));

/** machine_read - return the rest of @file, which the caller frees, or NULL. @file may be NULL. */
char *machine_read_all(FILE *file);

/** machine_text - return the contents of @name below @root, which the caller frees, or NULL. */
char *machine_text(const char *root, const char *name);

/** machine_find - return the sorted matches of a glob(7) pattern. Free them with globfree(). */
glob_t machine_find(const char *format, ...) __attribute__((format(printf, 1, 2)));

/** machine_is_map - return whether @device, a sysfs path, is a multipath map. */
bool machine_is_map(const char *device);

/**
 * machine_maps - list the host's multipath maps as "\nWWID NAME" for each, followed by "\n". The
 * caller frees the result.
 */
char *machine_maps(const char *root);

/** machine_has_map - return whether @maps, from machine_maps(), contains @wwid. */
bool machine_has_map(const char *maps, const char *wwid);

/**
 * machine_is_iscsi - return whether @disk, a sysfs path or a link to one, belongs to an iSCSI
 * session.
 */
bool machine_is_iscsi(const char *disk);

/** machine_inquiry - return the "vendor", "model" or "rev" of @disk. The caller frees the result. */
char *machine_inquiry(const char *disk, const char *field);

/**
 * machine_wwid - return the WWID of @disk in the format of multipath-tools, which the caller frees.
 * Returns NULL unless it is an NAA or EUI-64 identifier.
 */
char *machine_wwid(const char *disk);
