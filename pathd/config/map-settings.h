/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Definitions for map settings that the configuration files and the state database share. */
#pragma once

#define STORE_WWID_SIZE 224 /* WWID string including the NUL */

/** Mask of the map settings that the administrator has set explicitly. */
enum store_map_field {
	STORE_MAP_POLICY = 0x1, /* overrides the [device] section and the default */
	STORE_MAP_FAILBACK = 0x2,
	STORE_MAP_NO_PATH = 0x4,
	STORE_MAP_FEWER_PATHS = 0x8, /* it may have fewer paths than other LUNs of its target */
};
