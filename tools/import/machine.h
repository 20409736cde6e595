/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Small files of a machine that lies below a folder. */
#pragma once

#include <glob.h>
#include <stdbool.h>

/** machine_line - the first line without its end; "" for none. The caller frees it. */
char *machine_line(const char *format, ...) __attribute__((format(printf, 1, 2)));

/** machine_find - all that matches a pattern of glob(7), in order; given back by globfree(). */
glob_t machine_find(const char *format, ...) __attribute__((format(printf, 1, 2)));

/** machine_is_map - is the device (a path in sysfs) a multipath map? */
bool machine_is_map(const char *device);

/** machine_maps - the multipath maps that it has: "\nWWID NAME" each, then "\n". The caller frees it. */
char *machine_maps(const char *root);

/** machine_has_map - is there one of this @wwid among @maps, which machine_maps() has given? */
bool machine_has_map(const char *maps, const char *wwid);

/** machine_is_path - is the disk (a path in sysfs) in a multipath map? */
bool machine_is_path(const char *disk);

/** machine_is_iscsi - is the disk (a path in sysfs, or a link to it) one of an iSCSI session? */
bool machine_is_iscsi(const char *disk);
