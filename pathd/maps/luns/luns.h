/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The locations (target and LUN number) of a logical unit, mainly for attach and detach.
 */
#pragma once

#include "maps/maps.h"

/**
 * A set of locations. Each is a target and a LUN number, and applies to all sessions to that
 * target.
 */
struct lun_locations {
	struct store_lun *locations;
	size_t count;
};

/**
 * lun_locations_add - add a location, or update its WWID. Returns 0 or -ENOMEM. @wwid: "" if
 * unknown
 */
int lun_locations_add(struct lun_locations *locations, const char *target, uint32_t lun,
		      const char *wwid);
void lun_locations_clear(struct lun_locations *locations);
/**
 * lun_locations_find - add the locations that a command refers to: those of a map's paths and of
 * its LUN records, or the given target and LUN.
 */
int lun_locations_find(struct manager *manager, const struct manager_lun *lun,
		       struct lun_locations *out, struct fault *fault);

/** Returns whether @nexus is a session to the target of this location. */
bool lun_location_is_on(const struct store_lun *location, const struct nexus *nexus);
/** Returns the path to this location on @nexus, or NULL. */
struct path *lun_location_path(const struct store_lun *location, struct nexus *nexus);
/** Returns the location of @path, or NULL if it is not in @locations. */
const struct store_lun *lun_location_of(const struct lun_locations *locations,
					const struct path *path);

/**
 * Returns whether @path reports a different WWID than @location: the array has reused the LUN
 * number.
 */
bool lun_location_is_reused(const struct store_lun *location, const struct path *path);

/** Returns whether the location's target has a session, or is known from a map or LUN record. */
bool lun_location_is_known(struct manager *manager, const struct store_lun *location);

/** Returns whether a pre-existing map with this WWID has not been adopted yet. False for "". */
bool map_awaits_adoption(struct manager *manager, const char *wwid);
/** Returns whether a pre-existing map that is not adopted yet uses a disk at these locations. */
bool lun_locations_await_adoption(struct manager *manager, const struct lun_locations *locations);

/** Returns whether the two sets have a location in common. */
bool lun_locations_overlap(const struct lun_locations *locations,
			   const struct lun_locations *others);
