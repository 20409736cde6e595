/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Descriptions of volumes for the API: all maps, and all plain disks. */
#include <json-c/json.h>

#include "base/cleanup.h"
#include "base/utf8.h"
#include "pathd/scsi-cdb.h"
#include "core/describe.h"
#include "host/block-stack.h"
#include "host/mounts.h"
#include "maps/health/health.h"
#include "maps/paths/paths.h"
#include "util/json-members.h"

#include "adapters.h"
#include "maps.h"
#include "plain-disks.h"
#include "unadopted-maps.h"

#define MOUNT_POINTS_MAX 16 /* our limit: containers can add any number of bind mounts */

struct listing {
	struct json_object *volumes;
	struct json_object *mounts; /* the "mount_points" of each volume, by its block device */
	char point[PATH_MAX];       /* the mount point that is being added */
};

/* ---- mount points ---- */

static void add_mount_point(void *owner, const char *device)
{
	const struct listing *listing = owner;
	struct json_object *points = json_object_object_get(listing->mounts, device);
	const size_t count = points ? json_object_array_length(points) : 0;
	struct json_object *text;

	if (!points || count == MOUNT_POINTS_MAX)
		return;
	text = json_object_new_string(listing->point);
	/* A stacked device can reach a volume in several ways. */
	if (count > 0 && json_object_equal(text, json_object_array_get_idx(points, count - 1)))
		json_object_put(text);
	else
		json_object_array_add(points, text);
}

/* Reads only /proc, /sys and /dev, because an access to a mount point waits for its storage. */
static void add_mount_points(struct listing *listing)
{
	cleanup(mounts_close) struct mounts mounts = mounts_open_host();
	char device[32];
	struct mount mount;

	while (mounts_next(&mounts, &mount)) {
		if (!block_name_of("", block_of_mount("", &mount), device))
			continue;
		mount_point_decode(&mount, listing->point);
		utf8_clean(listing->point);
		if (json_object_object_get(listing->mounts, device))
			add_mount_point(listing, device);
		else
			block_visit_lower("", device, add_mount_point, listing);
	}
}

static void expect_mounts(struct listing *listing, struct json_object *volume, const char *device)
{
	if (*device)
		json_object_object_add(listing->mounts, device,
				       json_object_get(
					       json_object_object_get(volume, "mount_points")));
}

/* ---- volumes ---- */

static struct json_object *add_volume(struct listing *listing, const char *name,
				      const struct dsm_lun *lun, enum manager_map_state state)
{
	struct json_object *out = json_object_new_object();

	put_text(out, "name", name);
	put_enum(out, "state", manager_map_state_name(state));
	put_text(out, "vendor", lun->product.vendor);
	put_text(out, "product", lun->product.product);
	put(out, "mount_points", json_object_new_array());
	json_object_array_add(listing->volumes, out);
	return out;
}

static void put_location(struct json_object *out, const char *target, uint64_t lun)
{
	uint32_t number;

	put_text(out, "target", target);
	if (scsi_lun_number(lun, &number) == 0)
		put_number(out, "lun", number);
}

/* The choice does not depend on the order of the logins, because metrics have it as a label. */
static void put_map_location(struct json_object *out, const struct map *map)
{
	const struct map_record *record = map->record;
	const struct path *path, *first = NULL;

	list_for_each(path, &map->paths, in_map)
		if (!first ||
		    strcmp(nexus_shown_target(path->nexus), nexus_shown_target(first->nexus)) < 0)
			first = path;
	if (first)
		put_location(out, nexus_shown_target(first->nexus), first->lun);
	else if (record->lun_count > 0)
		put_location(out, record->luns[0].target_name, record->luns[0].lun);
	else
		put_text(out, "target", "");
}

static void add_map(void *owner, const struct map *map)
{
	struct listing *listing = owner;
	const char *name = map->record->stored.name;
	struct json_object *out = add_volume(listing, name, &map->lun, map_shown_state(map));
	const struct path *path;
	char device[32];

	put_text(out, "map", name);
	put_text(out, "wwid", map_shown_wwid(map->record, (char[STORE_WWID_SIZE]){ 0 }));
	put_map_location(out, map);
	put_text(out, "portal", "");
	map_put_volume(out, map);
	expect_mounts(listing, out, map_shown_device(map, device));
	if (!*device) /* usually because the disk of a path is mounted */
		list_for_each(path, &map->paths, in_map)
			expect_mounts(listing, out, path_device(path, device));
}

static void add_plain_disk(void *owner, const struct path *path)
{
	struct listing *listing = owner;
	const struct dsm_lun *lun = &path->dsm.lun;
	const enum manager_map_state state = plain_disk_state(path);
	const struct plain_disk_wait wait = plain_disk_wait(path);
	char device[32], node[40];
	struct json_object *out = add_volume(listing, path_device(path, device), lun,
					     volume_shown_state(state, &path->origin));

	snprintf(node, sizeof(node), "/dev/%s", device);
	put_text(out, "map", "");
	put_text(out, "wwid", lun->identity.wwid);
	put_location(out, nexus_shown_target(path->nexus), path->lun);
	put_text(out, "portal", path->nexus->portal);
	put_text(out, "socket", "");
	put_text(out, "device", device);
	put_text(out, "node", node);
	if (path_knows_size(path))
		put_number(out, "size_bytes",
			   lun->geometry.capacity_blocks * lun->geometry.block_bytes);
	put_number(out, "paths", 1);
	put_number(out, "paths_usable", state == MANAGER_MAP_OK);
	if (wait.timeout_s > 0)
		put_number(out, "no_path_timeout_ms", wait.timeout_s * 1000ULL);
	if (state == MANAGER_MAP_QUEUEING && wait.until_us > 0)
		put_number(out, "held_until_us", wait.until_us);
	if (path_is_plain_disk(path) && io_errors_are_counted(path->nexus->manager))
		put_number(out, "errors", path->logged_errors);
	expect_mounts(listing, out, device);
}

int manager_find_volume(struct manager *manager, const char *name, struct fault *fault)
{
	return plain_disk_find(manager, name)
		       ? 0
		       : manager_find_map(manager, name, &(uint32_t){ 0 }, fault);
}

struct json_object *manager_describe_volumes(struct manager *manager, const char *name)
{
	struct listing listing = { .volumes = json_object_new_array(),
				   .mounts = json_object_new_object() };
	const size_t maps = maps_visit_shown(manager, name, add_map, &listing);
	const struct path *path = name && maps == 0 ? plain_disk_find(manager, name) : NULL;

	if (path)
		add_plain_disk(&listing, path);
	else if (!name)
		plain_disks_visit(manager, add_plain_disk, &listing);
	if (json_object_object_length(listing.mounts) > 0)
		add_mount_points(&listing);
	json_object_put(listing.mounts);
	return listing.volumes;
}
