/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Finds and claims foreign disks: disks of a map's LUN that are not paths of the map. Other
 * programs have created them and may be using them.
 */
#include "kernel.h"

#include "kernel/dm/holder.h"

static bool is_foreign(void *owner, dev_t device)
{
	const struct dm_map *map = owner;

	for (size_t i = 0; i < map->path_count; i++)
		if (map->paths[i].device == device)
			return false;
	return true;
}

static dev_t any_device(const struct dm_map *map)
{
	for (size_t i = 0; i < map->path_count; i++)
		if (map->paths[i].device != 0)
			return map->paths[i].device;
	return 0;
}

static size_t find_foreign(struct plane *plane, struct dm_map *map,
			   dev_t others[DM_OTHER_DISKS_MAX])
{
	const dev_t device = any_device(map);
	size_t count;

	if (device == 0)
		return 0;
	count = disks_of_lun(plane->disks, device, is_foreign, map, others, DM_OTHER_DISKS_MAX);
	map->claim.foreign_disk = count > 0 ? others[0] : 0;
	return count;
}

void kernel_foreign_disks_find(struct plane *plane, struct dm_map *map)
{
	dev_t others[DM_OTHER_DISKS_MAX];
	const size_t count = map->spec.options.allow_direct_use ? 0
								: find_foreign(plane, map, others);

	dm_map_set_others(map, others, count);
}

/* Finds the foreign disks even if the map no longer has any paths. */
static size_t find_claimable(struct plane *plane, struct dm_map *map,
			     dev_t others[DM_OTHER_DISKS_MAX])
{
	if (map->claim.marker[0])
		return disks_of_marker(plane->disks, map->claim.marker, is_foreign, map, others,
				       DM_OTHER_DISKS_MAX);
	if (any_device(map) != 0)
		return find_foreign(plane, map, others);
	others[0] = map->claim.foreign_disk;
	return map->claim.foreign_disk == 0
		       ? 0
		       : 1 + disks_of_lun(plane->disks, map->claim.foreign_disk, is_foreign, map,
					  others + 1, DM_OTHER_DISKS_MAX - 1);
}

static bool is_claimed_whole(struct plane *plane, const struct disk_port *port)
{
	const struct kernel_session *session = kernel_session_at(plane, port);

	return session && session->claimed;
}

/*
 * Claims or releases the foreign disks. If the LUN has no WWID marker, each disk gets a separate
 * marker. Otherwise udev only has to apply its rules again. A disk of a pathd session that is not a
 * path yet, as after every restart, is already covered by its port's claim.
 */
static void claim_foreign(struct plane *plane, struct dm_map *map, bool claimed)
{
	dev_t others[DM_OTHER_DISKS_MAX];
	const size_t count = find_claimable(plane, map, others);
	struct disk disk;

	for (size_t i = 0; i < count; i++) {
		const bool known = disks_by_device(plane->disks, others[i], &disk);

		if (known && is_claimed_whole(plane, &disk.port))
			continue;
		/* A disk that was added while the map existed also has a separate marker. */
		if (known && (!claimed || !map->claim.marker[0]))
			disks_claim_lun(plane->disks, &disk.port, disk.lun, claimed);
		if (map->claim.marker[0])
			disks_retrigger_udev(plane->disks, others[i]);
	}
}

void kernel_foreign_disks_claim(struct plane *plane, struct dm_map *map)
{
	const dev_t device = any_device(map);
	const bool is_loaded = device != 0 && dm_map_has_device(map, device);

	if (map->spec.options.allow_direct_use) {
		kernel_foreign_disks_release(plane, map);
		return;
	}
	if (map->claim.by_udev || !is_loaded)
		return;
	map->claim.by_udev = true;
	disks_claim_identity(plane->disks, device, map->claim.marker);
	claim_foreign(plane, map, true);
}

void kernel_foreign_disks_release(struct plane *plane, struct dm_map *map)
{
	if (!map->claim.by_udev)
		return;
	map->claim.by_udev = false;
	if (map->claim.marker[0])
		disks_release_identity(plane->disks, map->claim.marker);
	claim_foreign(plane, map, false);
}

static bool is_shared(const struct plane *plane, dev_t device)
{
	struct dm_map *map;

	list_for_each(map, &plane->kernel_maps->all, node)
		if (map->spec.options.allow_direct_use && !is_foreign(map, device))
			return true;
	return false;
}

static bool is_in_exclusive_map(void *owner, dev_t device)
{
	const struct plane *plane = owner;

	return dm_maps_use_device(plane->kernel_maps, device) && !is_shared(plane, device);
}

void kernel_on_foreign_disk(struct plane *plane, const struct disk *disk)
{
	dev_t path;

	if (disk->device != 0 &&
	    disks_of_lun(plane->disks, disk->device, is_in_exclusive_map, plane, &path, 1) > 0)
		disks_claim_lun(plane->disks, &disk->port, disk->lun, true);
}

static bool is_any(void *owner, dev_t device)
{
	return true;
}

static bool is_used(void *owner, dev_t device)
{
	char holder[FAULT_TEXT_MAX];

	return holder_find(device, NULL, holder, sizeof(holder));
}

/*
 * A disk that is in use does not get a map. Do not claim it, because its other partitions would
 * become unusable.
 */
void kernel_lun_expect(struct plane *plane, const char *wwid, bool expected)
{
	dev_t disks[DM_OTHER_DISKS_MAX];
	char mark[DISK_MARKER_SIZE];
	size_t count;

	if (!disks_find_marker(wwid, mark))
		return;
	if (expected) {
		if (disks_of_marker(plane->disks, mark, is_used, NULL, disks, 1) == 0)
			disks_claim_marker(plane->disks, mark);
		return;
	}
	disks_release_identity(plane->disks, mark);
	count = disks_of_marker(plane->disks, mark, is_any, NULL, disks, DM_OTHER_DISKS_MAX);
	for (size_t i = 0; i < count; i++)
		disks_retrigger_udev(plane->disks, disks[i]);
}
