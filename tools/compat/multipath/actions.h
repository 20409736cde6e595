/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Operations on maps and paths for the multipathd commands and multipath options, implemented as
 * calls to pathd. All of them block until done, with a timeout. Each returns 0, or a negative errno
 * in @fault, including -ENODEV (no such map or path), -EBUSY (in use) and -ETIMEDOUT.
 */
#pragma once

#include "base/fault.h"

struct multipath_view;

/** action_remove_map - flush and remove a map. Fails if the map is open. */
int action_remove_map(const char *socket, const struct multipath_view *view, const char *map,
		      struct fault *fault);

/** action_remove_unused - remove all maps that are not open. Fails if a map remains. */
int action_remove_unused(const char *socket, const struct multipath_view *view,
			 struct fault *fault);

enum resize_scope {
	RESIZE_ONLY_MAP,
	RESIZE_WITH_SESSIONS, /* also scan the sessions of its paths for other LUNs */
};

/** action_resize_map - read the LUN's size again, and wait until the map has the size of its disks. */
int action_resize_map(const char *socket, const struct multipath_view *view, const char *map,
		      enum resize_scope scope, struct fault *fault);

/** action_rescan - scan all targets for new LUNs. Their maps exist when this returns. */
int action_rescan(const char *socket, const struct multipath_view *view, struct fault *fault);

/** Whether a LUN gets a map although find-multipaths would leave it a plain disk. */
enum action_force { FORCE_NEVER, FORCE_UNLESS_STRICT, FORCE_ALWAYS };

/**
 * action_add_path - make @disk a path of a map, unless it should remain a plain disk.
 *
 * Returns -EPERM if it is not on a pathd session.
 */
int action_add_path(const char *socket, const struct multipath_view *view, const char *disk,
		    enum action_force force, struct fault *fault);

/**
 * action_add_map - create the map for a map name, a WWID or a disk, unless its LUN should remain a
 * plain disk. Returns 0, also if the map exists, or a negative errno in @fault.
 */
int action_add_map(const char *socket, const struct multipath_view *view, const char *name,
		   enum action_force force, struct fault *fault);

/** action_add_listed - create the maps of the plain disks that the wwids file lists. */
int action_add_listed(const char *socket, const struct multipath_view *view, struct fault *fault);

/** action_fail_path, action_reinstate_path - manually fail or reinstate a path. */
int action_fail_path(const char *socket, const struct multipath_view *view, const char *disk,
		     struct fault *fault);
int action_reinstate_path(const char *socket, const struct multipath_view *view, const char *disk,
			  struct fault *fault);

/**
 * action_set_queueing - enable or disable queueing of I/O while the map has no path.
 * @on: true restores the map's configured behaviour; false makes I/O fail until queueing is
 *   restored or the map is removed
 */
int action_set_queueing(const char *socket, const struct multipath_view *view, const char *map,
			bool on, struct fault *fault);
