/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Selects the paths and the size for a map's device-mapper table. */
#include "kernel-table.h"

static bool can_handle_io(const struct kernel_path *path)
{
	return path->device != 0 && path->path.usable && path->enabled;
}

static bool all_agree(const struct kernel_path *paths, size_t count, uint64_t sectors)
{
	size_t usable = 0;

	for (size_t i = 0; i < count; i++) {
		/*
		 * A standby port may reject READ CAPACITY. Its disk is not included in the table.
		 */
		if (!can_handle_io(&paths[i]) || paths[i].size_sectors == 0)
			continue;
		usable++;
		if (paths[i].size_sectors != sectors)
			return false;
	}
	return usable > 0;
}

static uint64_t choose_size(const struct kernel_path *paths, size_t count, uint64_t wanted,
			    uint64_t present)
{
	if (present == 0 || wanted == present)
		return wanted;
	return wanted != 0 && all_agree(paths, count, wanted) ? wanted : present;
}

/* A device that has already shrunk stays in the table until the map shrinks too. */
static bool fits_table(const struct kernel_path *path, uint64_t size, bool changing)
{
	return path->device != 0 && !path->path.mismatched &&
	       (path->size_sectors >= size || (changing && path->listed));
}

/*
 * Returns whether a new usable path requires a table load. A load activates all paths, and the
 * unusable ones are failed only afterwards. With reservations, I/O that is sent on such a path in
 * between fails, so is_excluded() omits these paths from a load.
 */
static bool adds_path(const struct kernel_path *paths, size_t count, uint64_t size)
{
	for (size_t i = 0; i < count; i++)
		if (!paths[i].listed && can_handle_io(&paths[i]) && paths[i].size_sectors >= size)
			return true;
	return false;
}

static bool is_excluded(const struct kernel_path *path, bool loads)
{
	return path->protected && !can_handle_io(path) && (loads || !path->listed);
}

uint64_t kernel_table_make(struct kernel_path *paths, size_t count, uint64_t wanted_sectors,
			   uint64_t present_sectors)
{
	const uint64_t size = choose_size(paths, count, wanted_sectors, present_sectors);
	const bool changing = size != wanted_sectors;
	const bool loads = adds_path(paths, count, size);

	for (size_t i = 0; i < count; i++) {
		struct kernel_path *path = &paths[i];

		path->listed = size != 0 && fits_table(path, size, changing) &&
			       !is_excluded(path, loads);
		path->usable = path->listed && can_handle_io(path);
	}
	return size;
}

bool kernel_path_needs_rescan(struct kernel_path *path, uint64_t wanted_sectors, uint32_t nexus)
{
	if (path->device == 0 || !path->reachable || path->size_sectors == wanted_sectors)
		return false;
	/*
	 * While the size differs, rescan again after each reinstatement, because a standby port
	 * may not have reported the size.
	 */
	if (path->rescan_nexus == nexus && path->rescan_sectors == wanted_sectors &&
	    path->rescan_admission == path->path.reinstate_seq)
		return false;
	path->rescan_nexus = nexus;
	path->rescan_sectors = wanted_sectors;
	path->rescan_admission = path->path.reinstate_seq;
	return true;
}

bool kernel_path_became_writable(struct kernel_path *path, bool map_read_only)
{
	if (map_read_only || path->path.mismatched) {
		path->maybe_read_only = true;
		return false;
	}
	if (!path->maybe_read_only || !can_handle_io(path))
		return false;
	path->maybe_read_only = false;
	return true;
}

bool kernel_path_has_switched(struct kernel_path *path)
{
	if (!path->switching || !can_handle_io(path) ||
	    path->path.reinstate_seq == path->switch_admission)
		return false;
	path->switching = false;
	return true;
}
