/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Required maps are maps that services depend on (`pathctl require`). All functions run in the main
 * event loop and never block.
 */
#pragma once

#include "commands.h"

struct json_object;

/**
 * manager_bind - store that services depend on a map or a plain disk, or that they no longer do.
 * @map: may be a stored map whose LUN is currently absent. NULL selects all existing maps if @bound
 *   is true, and otherwise all required maps.
 *
 * Reports one part per changed map. Returns -ENOENT if no known map has this name, or -EAGAIN in
 * the early-boot instance.
 */
int manager_bind(struct manager *manager, const char *map, bool bound,
		 const struct manager_reply *reply, struct fault *fault);

/**
 * manager_describe_required_maps - return a new JSON array of the Varlink type RequiredMap.
 * @map: describe this map, even if it is unknown or not required; NULL: all required maps
 *
 * Returns NULL with -EAGAIN in @fault if @map is NULL in the early-boot instance, which does not
 * know which maps are required.
 */
struct json_object *manager_describe_required_maps(struct manager *manager, const char *map,
						   struct fault *fault);
