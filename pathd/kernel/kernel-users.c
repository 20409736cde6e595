/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Checks whether a session's disks are used other than through pathd's maps. Such users would lose
 * the disks on logout.
 */
#include "kernel.h"

#include <errno.h>

#include "util/shortage.h"

static int check_disk(struct plane *plane, const struct kernel_session *session, uint64_t lun,
		      uint64_t since_ms, struct fault *fault)
{
	const unsigned int failures = shortage_failures();
	const char *writer = NULL;
	struct disk disk;
	int code;

	if (!disks_find(plane->disks, &session->port, lun, &disk) || disk.device == 0)
		return 0;
	code = dm_maps_check_device(plane->kernel_maps, disk.device, since_ms, fault);
	if (shortage_failures() != failures)
		return fault_set(fault, -EAGAIN,
				 "cannot determine whether %s is in use: pathd is short of "
				 "file descriptors",
				 disk.name);
	if (code < 0 && code != -ENOENT)
		return code;
	code = disks_check_free(plane->disks, disk.device, code == 0, since_ms, &writer);
	if (code == -EBUSY && writer)
		fault_set(fault, code, "%s", writer);
	else if (code == -EBUSY)
		fault_set(fault, code,
			  "%s is opened exclusively by a process, or mounted in another mount "
			  "namespace",
			  disk.name);
	else if (code < 0)
		fault_set(fault, code,
			  "cannot determine whether %s is in use: the check has not finished; "
			  "retry the command",
			  disk.name);
	return code;
}

int kernel_check_disks(struct plane *plane, uint32_t session_id, const uint64_t *lun,
		       uint64_t since_ms, struct fault *fault)
{
	const struct kernel_session *session = kernel_session_find(plane, session_id);
	const struct disk *disk;
	int result = 0;

	if (!session || !session->has_port)
		return 0;
	if (lun)
		return check_disk(plane, session, *lun, since_ms, fault);
	/* Continue after -EAGAIN, so that the checks of all disks run concurrently. */
	disks_for_each(disk, plane->disks, &session->port) {
		result = check_disk(plane, session, disk->lun, since_ms, fault) ?: result;
		if (result == -EBUSY)
			break;
	}
	return result;
}

void kernel_map_user(struct plane *plane, uint32_t map_id, const char *wwid,
		     struct plane_map_user *out)
{
	struct dm_map *map = dm_map_published(plane->kernel_maps, map_id)
				     ?: dm_map_find_preexisting(plane->kernel_maps, wwid);

	*out = (struct plane_map_user){ .checked_ms = UINT64_MAX };
	if (!map)
		return;
	*out = map->kernel.user;
	dm_map_find_user(map);
}
