/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The locations (target and LUN number) of a logical unit. Used by unit-attach.c and unit-detach.c.
 */
#pragma once

#include "maps.h"

#define UNIT_LOOK_FIRST_MS 20
#define UNIT_LOOK_LAST_MS 500

/**
 * Returns when a waiting command should poll again. The interval grows with the time waited, so
 * that many such commands do not take CPU time from the work that they wait for. Times are
 * monotonic.
 */
static inline uint64_t unit_next_look_ms(uint64_t begun_ms, uint64_t now_ms, uint64_t deadline_ms)
{
	const uint64_t pause_ms = MIN_OF((now_ms - begun_ms) / 4, (uint64_t)UNIT_LOOK_LAST_MS);
	const uint64_t at_ms = MIN_OF(now_ms + pause_ms, deadline_ms);

	return MAX_OF(at_ms, now_ms + UNIT_LOOK_FIRST_MS);
}

/**
 * A set of locations. Each is a target and a LUN number, and applies to all sessions to that
 * target.
 */
struct unit_places {
	struct store_unit *places;
	size_t count;
};

/**
 * lun_locations_add - add a location, or update its WWID. Returns 0 or -ENOMEM. @wwid: "" if
 * unknown
 */
int unit_places_add(struct unit_places *places, const char *target, uint32_t lun, const char *wwid);
void unit_places_clear(struct unit_places *places);
/**
 * lun_locations_find - add the locations that a command refers to: those of a map's paths and of
 * its LUN records, or the given target and LUN.
 */
int unit_places_find(struct manager *manager, const struct manager_unit *unit,
		     struct unit_places *out, struct fault *fault);

/** Returns whether @nexus is a session to the target of this location. */
bool unit_place_is_on(const struct store_unit *place, const struct nexus *nexus);
/** Returns the path to this location on @nexus, or NULL. */
struct path *unit_place_path(const struct store_unit *place, struct nexus *nexus);
/** Returns the location of @path, or NULL if it is not in @places. */
const struct store_unit *unit_place_of(const struct unit_places *places, const struct path *path);

/**
 * Returns whether @path reports a different WWID than @location: the array has reused the LUN
 * number.
 */
bool unit_place_has_another(const struct store_unit *place, const struct path *path);

/** Returns whether the location's target has a session, or is known from a map or LUN record. */
bool unit_place_is_known(struct manager *manager, const struct store_unit *place);

/** Returns the record with this name, alias or WWID, even if its map does not exist; or NULL. */
const struct map_record *unit_map_record(const struct manager *manager, const char *name);
/** Returns whether a pre-existing map with this WWID has not been adopted yet. False for "". */
bool unit_map_is_awaited(struct manager *manager, const char *wwid);
/** Returns whether such a map uses a disk at one of these locations. */
bool unit_places_await_map(struct manager *manager, const struct unit_places *places);

/** Returns whether a detach of any of these locations is running or queued. */
bool unit_is_detaching(const struct manager *manager, const struct unit_places *places);
/** Returns whether the two sets have a location in common. */
bool unit_places_meet(const struct unit_places *places, const struct unit_places *others);
/** Returns whether an attach of any of these locations is being written to the state database. */
bool unit_attach_is_storing(const struct manager *manager, const struct unit_places *places);
/**
 * Fails attaches of these locations with -ECANCELED, because the LUN is being detached.
 * @begun: true for attaches that wait for the LUN, false for those queued behind a detach
 */
void unit_attach_cancel(struct manager *manager, const struct unit_places *places, bool begun);
/** Detaches the LUN of a failed attach in the background. Takes ownership of @places. */
void unit_detach_quietly(struct manager *manager, struct unit_places *places);
