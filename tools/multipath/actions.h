/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * What multipathd's commands and multipath's options do to maps and paths, as pathd does it. All
 * block until it is done, up to a timeout. Each returns 0, or a negative errno in @fault: -ENODEV
 * where there is no such thing, -EBUSY where it is in use, -ETIMEDOUT.
 */
#pragma once

#include <stdbool.h>

#include "base/fault.h"

struct multipath_view;

/** action_remove_map - flushed; refused while somebody has it open. */
int action_remove_map(const char *socket, const struct multipath_view *view, const char *map,
		      struct fault *fault);

/** action_remove_unused - all maps that nobody has open. */
int action_remove_unused(const char *socket, const struct multipath_view *view,
			 struct fault *fault);

/** action_resize_map - as its disks are now. */
int action_resize_map(const char *socket, const struct multipath_view *view, const char *map,
		      struct fault *fault);

/** action_look - at all targets for new units; their maps are there afterwards. */
int action_look(const char *socket, const struct multipath_view *view, struct fault *fault);

/** action_add_path - a disk of one of pathd's sessions; -EPERM: it is none, and stays alone. */
int action_add_path(const char *socket, const struct multipath_view *view, const char *disk,
		    struct fault *fault);

/** action_fail_path, action_reinstate_path - by hand. */
int action_fail_path(const char *socket, const struct multipath_view *view, const char *disk,
		     struct fault *fault);
int action_reinstate_path(const char *socket, const struct multipath_view *view, const char *disk,
			  struct fault *fault);

/** action_set_queueing - what I/O does without a path. @on: as is set for the map; else it fails, until the map is removed. */
int action_set_queueing(const char *socket, const struct multipath_view *view, const char *map,
			bool on, struct fault *fault);
