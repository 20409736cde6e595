/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The plain disks that services depend on. They have no map record, so they are a list of WWIDs. If
 * such a LUN gets a map later, the map meets the requirement. No function here blocks.
 */
#pragma once

#include "internal.h"

#define REQUIRED_WITHOUT_LOGIN "required, but no persistent login will attach it at the next boot"

/** required_disks_load - take the list out of @image. */
void required_disks_load(struct manager *manager, struct store_image *image);
void required_disks_free(struct manager *manager);

/** required_disk_wwid - return the WWID of the plain or required disk that @name specifies, or NULL. */
const char *required_disk_wwid(const struct manager *manager, const char *name);

/**
 * required_disks_list_unmarked - list the plain disks that are not required yet, once for each LUN.
 * @out: set to an array of their WWIDs, which the caller frees. The strings belong to the paths.
 *
 * Returns their number.
 */
size_t required_disks_list_unmarked(struct manager *manager, const char ***out);

bool required_disks_have(const struct manager *manager, const char *wwid);

/** required_disks_apply - update the list from a stored @change, and report that to @command. */
void required_disks_apply(struct manager *manager, const struct store_change *change,
			  struct command *command);

/** required_disk_describe - return a new JSON object of the Varlink type RequiredMap. */
struct json_object *required_disk_describe(const struct manager *manager, const char *wwid);

/**
 * required_disk_path - return a path to the LUN @wwid that is a plain disk or in a map, or NULL.
 * Prefers a path that is ready.
 */
const struct path *required_disk_path(const struct manager *manager, const char *wwid);

/**
 * Returns the name of a missing volume that may need a login to @target, or NULL. That is a required
 * volume, a cluster disk, or a map that may have users from before the daemon's start.
 * @was_connected: the login has succeeded during this boot
 */
const char *target_awaited_volume(const struct target *target, bool was_connected);
