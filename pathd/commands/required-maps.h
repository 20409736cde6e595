/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Bound maps are maps that services depend on (`pathctl require`). As in manager.h, all functions run
 * in the main event loop and never block.
 */
#pragma once

#include "manager/manager.h"

struct json_object;

/**
 * manager_bind - store that services depend on a map, or that they no longer do.
 * @map: may be a stored map whose LUN is currently absent. NULL binds all existing maps, or unbinds
 *   all bound maps.
 *
 * Reports one part per map. Returns -ENOENT if no map has ever had this name, or -EAGAIN in the
 * early-boot instance.
 */
int manager_bind(struct manager *manager, const char *map, bool bound,
		 const struct manager_reply *reply, struct fault *fault);

/**
 * manager_describe_volumes - return a new JSON array of the Varlink type Volume.
 * @map: describe this map, even if it is unbound or unknown; NULL: all bound maps
 *
 * Returns NULL with -EAGAIN in @fault if @map is NULL in the early-boot instance, which does not
 * know the bindings.
 */
struct json_object *manager_describe_volumes(struct manager *manager, const char *map,
					     struct fault *fault);
