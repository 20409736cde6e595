/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reads sysfs and other small files of a host whose file system is below a root directory. */
#pragma once

#include <stdio.h>

#include "host/block-stack.h"

/** machine_read - return the rest of @file, which the caller frees, or NULL. @file may be NULL. */
char *machine_read_all(FILE *file);

/** machine_text - return the contents of @name below @root, which the caller frees, or NULL. */
char *machine_text(const char *root, const char *name);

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
 * machine_wwid - return the WWID of @disk in the format of multipath-tools, which the caller frees.
 * Returns NULL unless it is an NAA or EUI-64 identifier.
 */
char *machine_wwid(const char *disk);
