/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The life cycle of a map in the data plane, and the reasons that hold a map back. */
#pragma once

struct map;

enum map_life {
	MAP_LIFE_INVALID, /* only a result of map_life_next() */
	MAP_UNPUBLISHED,  /* it does not exist in the data plane: it is new, or was removed */
	MAP_PUBLISHED,
	MAP_REMOVING, /* the data plane has not yet completed or refused its removal */
	/* published; its removal was refused, and is not retried until its users or paths change */
	MAP_REMOVAL_REFUSED,
};

enum map_life_event {
	MAP_ON_PUBLISH, /* the data plane has accepted a table */
	MAP_ON_REMOVE,  /* a removal starts */
	MAP_ON_REMOVED,
	MAP_ON_REFUSED,
	MAP_ON_USE_CHANGED, /* its users were reported, or it has lost a path */
};

/** The module that is named in each comment sets and clears that reason. */
enum map_hold {
	/* map.c: its record is being stored, so it is not published */
	MAP_HOLD_NOT_STORED = 1 << 0,
	/* removal: a command has removed it; it is not published until a path joins, or a rescan */
	MAP_HOLD_REMOVED = 1 << 1,
	/* LUN detach: neither a new path nor a rescan clears MAP_HOLD_REMOVED */
	MAP_HOLD_DETACH = 1 << 2,
	/* crash recovery: writes of the previous daemon may be running, so it is not created */
	MAP_HOLD_CRASH_RECOVERY = 1 << 3,
	/* write drain: writes of a failed session may be running, so port groups are not switched */
	MAP_HOLD_UNACKED_WRITES = 1 << 4,
	/* write drain: the kernel has requeued such writes in the map, so no path is enabled */
	MAP_HOLD_REQUEUED_WRITES = 1 << 5,
	/* map_on_load_error(): the kernel has rejected its first table, so it has no device */
	MAP_HOLD_REJECTED = 1 << 6,
	/* map_on_load_error(): another program has loaded a table that does not reach the LUN */
	MAP_HOLD_WIPED = 1 << 7,
};

/** Returns the state that follows @life, or MAP_LIFE_INVALID if @event cannot occur in it. */
enum map_life map_life_next(enum map_life life, enum map_life_event event);
/** Advances the life cycle of @map. Asserts that @event can occur in its current state. */
void map_life_handle(struct map *map, enum map_life_event event);
/** Sets or clears a hold reason. The caller calls map_touch() if the table may change. */
void map_set_hold(struct map *map, enum map_hold hold, bool held);
/** Returns whether the life cycle and the hold reasons allow publishing a table. */
bool map_may_publish(const struct map *map);
