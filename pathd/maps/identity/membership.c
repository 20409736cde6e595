/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Records whether a path is in a map. map-assign.c and map-lun.c make the decisions. */
#include "identity.h"

void path_set_membership(struct path *path, enum path_membership membership)
{
	static const unsigned int allowed_from[] = {
		[PATH_UNDECIDED] = 1U << PATH_MEMBER,
		[PATH_MEMBER] = 1U << PATH_UNDECIDED | 1U << PATH_UNPLACED,
		[PATH_UNPLACED] = 1U << PATH_UNDECIDED | 1U << PATH_UNMANAGED | 1U << PATH_RELEASED,
		[PATH_UNMANAGED] = 1U << PATH_UNDECIDED | 1U << PATH_UNPLACED,
		[PATH_RELEASED] = 1U << PATH_UNPLACED,
	};

	assert(allowed_from[membership] & 1U << path->membership);
	assert((membership == PATH_MEMBER) == (path->map != NULL));
	path->membership = membership;
}

/* map_place_again() considers only paths for which a decision was made. */
void path_leave_unplaced(struct path *path)
{
	if (path->membership == PATH_UNDECIDED)
		path_set_membership(path, PATH_UNPLACED);
}

void map_refuse_path(struct path *path, const char *why, const char *hint)
{
	path_leave_unplaced(path);
	condition_raise_with_hint(&path->origin,
				  hint ? CONDITION_PATH_SKIPPED : CONDITION_PATH_RELEASED, hint,
				  "%s", why);
}

void path_leave_map(struct path *path)
{
	map_remove_path(path);
	path_set_membership(path, PATH_UNDECIDED);
	path->dsm.config = &path->nexus->manager->maps->path_config;
	path->in_use = false;
	path->was_usable = false;
	path->group = POLICY_GROUP_NONE;
}

void map_unplace_paths(struct map *map)
{
	struct path *path;
	struct path *after;

	list_for_each_safe(path, after, &map->paths, in_map) {
		path_leave_map(path);
		path_leave_unplaced(path);
	}
}
