/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The manager's interface to persistent reservations on maps, for control/ and startup. As in
 * manager.h, all functions run in the main event loop and never block, and commands reply through
 * struct manager_reply.
 */
#pragma once

#include "pathd/dsm-cluster.h"
#include "pathd/reservation-key.h"

#include "core/manager-types.h"

void manager_node_ids(const struct manager *manager, struct manager_node_ids *out);

/** Returns the reservation key for @ids, or 0 if either ID is missing. */
static inline uint64_t manager_ids_key(const struct manager_node_ids *ids)
{
	return ids->cluster_id != 0 && ids->node_id != 0
		       ? reservation_key(ids->cluster_id, ids->node_id)
		       : 0;
}

/** A change to this node's cluster settings. Zeroed members change nothing. */
struct manager_ids_change {
	uint64_t cluster_id;
	uint16_t node_id;
	enum manager_ids_source source; /* STORED or COROSYNC */
	const char *nodes;              /* the node list, as in host/node-names.h; "" deletes it */
	bool without_reboot;            /* change the IDs of a node that waits for an unfence */
};

/**
 * manager_node_set_ids - store @change. Maps that have already joined keep their key until a rekey.
 *
 * Returns -EPERM if a setting comes from a file or from corosync, -EINVAL for an invalid node list,
 * or an error of reservations_check_change().
 */
int manager_node_set_ids(struct manager *manager, const struct manager_ids_change *change,
			 const struct manager_reply *reply, struct fault *fault);

struct manager_reservation_request {
	const char *map; /* name, alias or WWID; NULL: all maps protected by reservations */
	struct dsm_reservation_request request;
	struct dsm_node_list nodes; /* the node list for a fence or its check; empty: the daemon's */
	int64_t timeout_ms;         /* extends the time limit of the request; may be 0 */
	const char *requester;      /* the requester, for the log; NULL: unknown */
	bool ignore_users;          /* leave a map that is in use */
	bool as_arbiter;            /* JOIN: ->map is the WWID of the new arbiter */
	bool without_reboot; /* unfence, or join a new arbiter, although this node must reboot */
};

/** Returns why this node must reboot before it registers again, or DSM_REBOOT_NONE. */
enum dsm_reboot reservations_reboot_reason(const struct manager *manager);

/**
 * manager_reservation_change - execute @request on one map, or on all protected maps.
 *
 * A JOIN of one map makes it a cluster disk. The request is queued behind running ones; dsm-cluster.h describes the order. A request for all
 * maps skips those with foreign keys or a duplicate node ID, and absent LUNs that are configured as
 * optional-for-fencing. Their parts report this and are not failures.
 *
 * Reports one part per map, with the errors of dsm-reservation.h. Immediate errors:
 * - -ENOENT: no such map, or no protected map at all
 * - -EINVAL: the request would fence or preempt this node's own key, or rekey a single map although
 *   an arbiter is configured
 * - -EOPNOTSUPP: reservations are not in use, or the request requires an arbiter
 * - -EALREADY: too many requests are queued
 */
int manager_reservation_change(struct manager *manager,
			       const struct manager_reservation_request *request,
			       const struct manager_reply *reply, struct fault *fault);

/**
 * manager_reservation_retire - stop treating a LUN as a cluster disk. The map may be absent.
 *
 * Returns -ENOENT, -EPERM if the configuration names the LUN, or -EBUSY if this node has not left it
 * and @force is false. Without @force, the reply is -EBUSY if another node has a key.
 */
int manager_reservation_retire(struct manager *manager, const char *map, bool force,
			       const struct manager_reply *reply, struct fault *fault);

struct json_object;
struct map;
struct map_record;
struct path;
struct reservation;
struct store_fence;
struct store_image;

/** Creates the coordinator of reservations. Call after loading the map records. */
void reservations_open(struct manager *manager, const struct store_image *image);
/** Applies a new configuration. */
void reservations_configure(struct manager *manager);
/** Sets corosync's node list, which applies if there is no other one. */
void reservations_set_corosync_nodes(struct manager *manager, const struct dsm_node_list *nodes,
				     const char *names);
/** Returns 0 if a node list exists and includes this node, or else -EOPNOTSUPP. */
int reservations_require_node_list(const struct manager *manager, struct fault *fault);
/** Returns whether this node must reboot, or has lost its key in this boot or an earlier one. */
bool reservations_await_unfence(const struct manager *manager);
/** Returns -EKEYREVOKED if a change of @what, such as "the arbiter", could end a fence; or 0. */
int reservations_check_change(const struct manager *manager, const char *what, struct fault *fault);
/** Describes the user that prevents this node's first registration on @map, or returns NULL. */
const char *reservation_old_user(const struct map *map);
/** Returns whether pathd.conf or a command has named the LUN as the arbiter. */
bool map_record_is_arbiter(const struct manager *manager, const struct map_record *record);
/** Drops all requests without a reply. Call after freeing the maps. */
void reservations_close(struct manager *manager);

/** Updates a touched map and its reservation, and publishes its table. May free @map. */
void map_reconcile(struct map *map);
/** Frees the map and its reservation. The keys stay registered. */
void map_destroy(struct map *map);
/** Returns whether another node has preempted this node's keys. @reservation may be NULL. */
bool reservation_is_fenced(const struct reservation *reservation);
/** Returns whether this node must reboot before it registers on the LUN again. */
bool reservation_requires_reboot(const struct reservation *reservation);
/** Returns why the map's reservation denies this node access, or NULL. Sets @state to its state. */
const char *reservation_why_denied(const struct map *map, enum dsm_reservation_state *state);
/** Describes a reservation command that the map's LUN keeps rejecting or ignoring; or NULL. */
const char *reservation_failing_command(const struct map *map);
/** Returns why this node cannot register its key on @path, which must have a map; or NULL. */
const char *reservation_why_path_refused(const struct path *path);
/** Returns whether the other nodes may have retired @map while this node was absent. NULL: false */
bool map_seems_retired(const struct map *map);
/** Returns whether any map has yet to determine if its reservation allows I/O. */
bool reservations_pending(const struct manager *manager);
/** Returns the record of the fence that a peer has applied to this node, or NULL. */
const struct store_fence *reservation_fence_by_peer(const struct reservation *reservation);

/** Returns a new Cluster object of the API. */
struct json_object *manager_describe_cluster(struct manager *manager);
/** Returns a new array of ReservationKey objects. @map must have a reservation. */
struct json_object *map_describe_keys(const struct map *map);

/** Sets *@out to the reply of ListMembers. Returns 0, or -EOPNOTSUPP if there is no arbiter. */
int manager_describe_members(struct manager *manager, struct json_object **out,
			     struct fault *fault);

/** Visits the name of each map whose LUN seems to be deleted, and which makes fences fail. */
void manager_visit_deleted_luns(struct manager *manager,
				void (*visit)(void *owner, const char *map), void *owner);

/**
 * manager_visit_fences - call @visit for each stored fence, in the order in which the LUNs were
 * first seen.
 * @map: name, alias or WWID, possibly of an absent map; NULL: all maps
 *
 * Returns false if @map never existed.
 */
bool manager_visit_fences(struct manager *manager, const char *map,
			  void (*visit)(void *owner, const char *map,
					const struct store_fence *fence),
			  void *owner);

/** A key and the number of its registrations. */
struct manager_reservation_key {
	uint64_t key;
	uint32_t registrations;
};

/** Starts the periodic read of the map's keys now, unless a read or a request is in progress. */
void map_reread_keys(struct map *map);
/** Returns whether a read of the keys, or a command that results from it, has yet to complete. */
bool map_is_reading_keys(const struct map *map);
