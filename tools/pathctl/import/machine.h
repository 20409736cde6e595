/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reads sysfs and other small files of a host whose file system is below a root directory. */
#pragma once

#include <glob.h>
#include <stdbool.h>

/**
 * machine_line - return the first line of a file without the newline, or "" if it cannot be read.
 * The arguments format the path. The caller frees the result.
 */
char *machine_line(const char *format, ...) __attribute__((format(printf, 1, 2)));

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

/** machine_is_path - return whether @disk, a sysfs path, is a path of a multipath map. */
bool machine_is_path(const char *disk);

/**
 * machine_is_iscsi - return whether @disk, a sysfs path or a link to one, belongs to an iSCSI
 * session.
 */
bool machine_is_iscsi(const char *disk);
