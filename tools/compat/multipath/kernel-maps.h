/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reads multipath maps from device-mapper and sysfs, and describes them as pathd's API does. Queries
 * use this for the maps that pathd does not list, for example while it restarts.
 */
#pragma once

#include "base/fault.h"

struct multipath_view;

/** kernel_maps_add - add the kernel's other maps to the replies in @view. Returns 0 or -errno. */
int kernel_maps_add(struct multipath_view *view, struct fault *fault);

/**
 * kernel_map_add - add one map and its paths to the replies in @view. Returns 0 or -EPROTO.
 * @device: for example "dm-3"
 * @parameters, @status: the table and the status of its multipath target
 */
int kernel_map_add(struct multipath_view *view, const char *device, const char *parameters,
		   const char *status);
