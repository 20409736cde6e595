/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Takes failed paths out of service immediately, without waiting for the manager's next table. */
#include "kernel.h"

#include "pathd/dsm-verdict.h"

void kernel_maps_fail_session(struct plane *plane, uint32_t session_id)
{
	struct dm_map *map, *after;

	list_for_each_safe(map, after, &plane->kernel_maps->all, node) {
		bool any = false;

		for (size_t i = 0; i < map->path_count; i++) {
			if (map->paths[i].path.session_id != session_id || !map->paths[i].usable)
				continue;
			kernel_path_withdraw(&map->paths[i]);
			any = true;
		}
		if (any)
			dm_map_update(map);
	}
}

static const struct dsm_rule *path_failed_rule(void)
{
	const struct dsm_outcome outcome = {
		.command = DSM_COMMAND_READ,
		.transport = DSM_TRANSPORT_PATH_FAILED,
	};

	return dsm_classify(&outcome);
}

static void report_path_failed(struct plane *plane, uint32_t map_id, const struct kernel_path *path)
{
	plane->events->path_io_result(plane->owner, map_id, path->path.path_id, path->path.nexus,
				      path_failed_rule(), true);
}

void kernel_maps_fail_lun(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	struct kernel_path *path = dm_path_of_lun(plane->kernel_maps, session_id, lun, NULL);

	while (path && !path->usable)
		path = dm_path_of_lun(plane->kernel_maps, session_id, lun, path);
	if (!path)
		return;
	kernel_path_withdraw(path);
	/* The next table may be built before the manager has published the failure. */
	path->history.failed = true;
	dm_map_update(path->map);
	report_path_failed(plane, path->map->map_id, path);
}

/*
 * The kernel fails the paths of iscsid's session itself, after recovery_tmo. Reread the tables before
 * that, because another program may have sent fail_if_no_path, which raises no event.
 */
void kernel_on_foreign_error(void *owner, uint32_t host)
{
	struct plane *plane = owner;
	struct dm_map *map, *after;

	list_for_each_safe(map, after, &plane->kernel_maps->all, node)
		for (size_t i = 0; i < map->path_count; i++) {
			const struct kernel_session *session =
				kernel_session_find(plane, map->paths[i].path.session_id);

			if (session && session->has_remote_port && session->port.host == host)
				dm_maps_find(plane->kernel_maps, map->uuid);
		}
}

/* Ignores the event if pathd has already failed the path itself. */
void kernel_on_path_failed(void *owner, uint32_t map_id, uint32_t path_id)
{
	struct plane *plane = owner;
	struct dm_map *map = dm_map_by_id(plane->kernel_maps, map_id);
	struct kernel_path *path = map ? dm_map_path(map, path_id) : NULL;

	if (!path || !path->usable)
		return;
	path->usable = false;
	report_path_failed(plane, map_id, path);
}
