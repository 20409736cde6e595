/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A proof: which writes of a lost nexus may still land, and who is asked about them. The plane holds
 * what was lost until it is told, unit by unit. For proof*.c and task-barrier.c.
 */
#pragma once

#include "sessions.h"

#define PROOF_WAYS_MAX 4 /* our limit: tried in one go */

/** A unit that lost writes. */
struct proof_unit {
	uint64_t lun;
	uint32_t block_bytes; /* 0: not known */
	uint32_t path_id;     /* that led there; another path there is another unit. 0: none did */
	struct task *task;    /* asks on the session itself; or NULL */
	bool over;            /* the plane was told */
	uint64_t since_ms;    /* it is waited for */
	uint64_t barrier_ms;  /* since when one is out, and the plane sends nothing; 0: none, or too long */
	unsigned int silent;  /* looks in a row that found nobody who could tell */
	bool paused;          /* at the last tick, no path could have taken a write */
	bool blocks_map;      /* kernel data plane: the map's paths stay disabled until ->over */
	char wwid[STORE_WWID_SIZE]; /* of the LUN's map; "": none, or not known */
};

/** Where a login can ask: a portal, and the interface to leave by, as in struct login_plan. */
struct proof_way {
	struct iscsi_address address;
	char from[PLANE_FROM_SIZE];
};

/** Through other portals of the group, or other interfaces. */
struct proof_elsewhere {
	struct login_driver *driver;
	struct barrier *barrier;
	bool same_nexus; /* the login ended in the same portal group */
	unsigned int parts; /* of reinstate-timeout, since the barrier was raised */
	struct proof_way ways[PROOF_WAYS_MAX];
	size_t count;
	size_t next;
};

struct proof {
	struct list node; /* in manager->proofs */
	struct manager *manager;
	struct session *session; /* NULL: it has ended, and only time is left */
	uint32_t session_id;
	uint32_t nexus;          /* that was lost; those before it count, too; 0: only an earlier daemon's */
	uint32_t portal_group;   /* that these were in: a tag, or STORE_GROUP_… */
	bool reinstated;         /* the session is in again as the same nexus */
	bool slow;               /* so was the last login that failed: somebody is there */
	bool logged_in;          /* the last login at its own portal succeeded, to send the barriers only */
	bool released;           /* kernel data plane: the held I/O was returned to the blocked maps */
	uint64_t since_ms;
	bool told;               /* that it takes long */
	bool recalled;           /* an earlier daemon lost them */
	struct store_isid row;   /* that it keeps in the state database while no session does */
	bool complete;           /* ->units are all that there are; a recalled one learns them */
	unsigned int silent;     /* until then: as of a unit */
	bool paused;             /* likewise */
	bool never_listed;       /* time made it complete, and an event has said so */
	sd_event_source *timer;
	struct proof_elsewhere elsewhere;
	struct proof_unit *units;
	size_t count;
};

/** The session has been another nexus since, and cannot tell. */
static inline bool proof_has_moved(const struct proof *proof)
{
	return proof->portal_group == STORE_GROUP_SEVERAL;
}

/** Where writes are that went to @a or to @b, each a portal group tag or STORE_GROUP_…. */
uint32_t proof_join_groups(uint32_t a, uint32_t b);
/** Of its last login, or that its portal is said to have; or STORE_GROUP_UNKNOWN. */
uint32_t session_portal_group(const struct session *session);

/** NULL: the unit is none of these. */
struct proof_unit *proof_unit_at(const struct proof *proof, uint64_t lun);
/** A barrier for it is out, through whichever portal, or is not. */
void proof_unit_barrier(struct proof *proof, struct proof_unit *unit, bool out);
/** No older write to the unit can land any more, or (not @proven) that is given up: tell the plane. */
void proof_unit_over(struct proof *proof, struct proof_unit *unit, bool proven);
/** Frees the proof when all its units are over; true while it lives. */
bool proof_check(struct proof *proof);

/** A unit that may have writes of before; not known by a path where @path_id is 0. */
int proof_add_unit(struct proof *proof, uint64_t lun, uint32_t block_bytes, uint32_t path_id);
/** One for a nexus that an earlier daemon left open. Returns 0 or -ENOMEM. */
int proof_recall(struct manager *manager, const struct store_open_nexus *nexus);

/* write-drain-outage.c */
/** The map of @unit's LUN, or NULL. */
struct map *drain_map(const struct proof *proof, const struct proof_unit *unit);
/**
 * Is reinstate-timeout paused, because no path could take a write to the LUN?
 * @unit: NULL after a crash, while the session's LUNs are not known
 */
bool drain_is_paused(const struct proof *proof, const struct proof_unit *unit);
/** Sends a check on each usable path of @unit's map, so that a failed idle path is detected. */
void drain_check_paths(const struct proof *proof, const struct proof_unit *unit);
/** Starts the session's next login now, without the reconnect backoff. */
void drain_reconnect(struct session *session);
/** Kernel data plane: blocks the maps that have no path, and releases the held I/O if all are blocked. */
void drain_release(struct proof *proof);
/** Calls drain_release() for each drain that holds writes of @map. */
void drains_release_map(const struct map *map);
/** Must the paths of @map stay disabled? */
bool drains_block_map(const struct map *map);

/* proof-recall.c */
/** Some of what a recalled proof is for may be over: maps that waited for it look again. */
void proof_let_maps_open(const struct proof *proof);
/** A recalled proof is over, or the daemon ends. */
void proof_end_recalled(const struct proof *proof);
/** The same for every proof: its row goes, or tells of the writes of its nexus's session alone. */
void proof_close_row(const struct proof *proof);

/* proof-unasked.c */
/** The daemon starts and has found rows: the maps that it knows by now may have writes of before. */
void unasked_begin(struct manager *manager);
void unasked_end(struct manager *manager);
/** The unit of a recalled proof that @path, of any session, leads to; NULL: none of them. */
const struct proof_unit *proof_unit_behind(const struct proof *proof, const struct path *path);
/** A recalled proof is complete: where the unit of @record is not among its units, only time tells. */
void unasked_note(const struct proof *proof, struct map_record *record);
/** Must the map of @record wait for that time? */
bool unasked_holds(const struct manager *manager, const struct map_record *record);
/** Must any map of this target? NULL: of whichever. */
bool unasked_behind(const struct manager *manager, const char *target_name);
/** The map of @record is open. */
void unasked_on_open(struct manager *manager, struct map_record *record);

/* proof-elsewhere.c */
void proof_elsewhere_stop(struct proof *proof);
/** Does the session wait for it? */
bool proof_elsewhere_runs(const struct proof *proof);
/** Is somebody there? */
bool proof_elsewhere_answers(const struct proof *proof);

/* task-barrier.c */
/** Ask @unit through @path, on the session itself. */
void task_barrier(struct path *path, struct proof *proof, struct proof_unit *unit);
