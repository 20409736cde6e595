/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The persistent reservation of one map. This code passes the map's paths to the state machine in
 * dsm-reservation.h, and executes its actions.
 * - reservation.c: handles events, and enables or disables paths
 * - reservation-command.c: sends the SCSI commands
 * - caller-key.c: the keys of other programs, on the maps that have no struct reservation
 * - cluster.c: coordinates all maps through dsm-cluster.h
 * - cluster-disks.c: decides which maps are cluster disks, and so have a reservation
 * - unmapped-luns.c: reads the keys of LUNs without a map for a fence
 * - cluster-store.c: stores their state and the roster
 * - cluster-conditions.c: reports what prevents fencing
 * - map-users.c: finds the users that prevent a leave or a first registration
 * - reservation-run.c: accepts requests and reports their results
 * - reservation-fences.c: stores the history of fences
 * - reservation-scsi2.c: translates SCSI-2 commands to requests
 * - reservation-view.c: reports the state
 * - fence-views.c: describes keys and stored fences as JSON
 */
#pragma once

#include "pathd/dsm-cluster.h"
#include "pathd/dsm-scsi2.h"

#include "maps/maps.h"
#include "reservations.h"
#include "scsi.h"

struct json_object;
struct task;

/** The coordinator of all LUNs that use reservations. */
struct cluster {
	struct manager *manager;
	struct dsm_cluster dsm;
	struct list unmapped_luns;
	char arbiter[CONFIG_TEXT_MAX];       /* the option that ->dsm was configured with */
	struct dsm_node_list corosync_nodes; /* as last read; empty until then */
	char corosync_names[NODE_NAMES_SIZE];
	uint64_t arbiter_down_ms; /* since when it has been unreachable; 0: it is reachable */
	sd_event_source *timer;   /* runs the actions of ->dsm */
	struct list writes;       /* see cluster-store.c; the oldest is first */
	sd_event_source *write_timer;
};

/** A LUN of the coordinator. One without a reservation exists only while requests are running. */
struct cluster_lun {
	struct dsm_cluster_lun dsm;
	struct reservation *reservation; /* NULL: it has no map, or is no cluster disk */
	struct unmapped_lun *unmapped;   /* set if it is a plain disk; not owned */
	char wwid[STORE_WWID_SIZE];      /* of its map record; for a plain disk, a description */
	struct fault user;               /* holds the text of ->dsm.user */
};

static inline struct cluster_lun *cluster_lun_of(struct dsm_cluster_lun *lun)
{
	return container_of(lun, struct cluster_lun, dsm);
}

/**
 * With reservation = scsi2: the state of the translation, and the caller that waits for its result.
 */
struct reservation_scsi2_state {
	struct dsm_scsi2 scsi2;
	manager_scsi_fn done; /* NULL: no command is pending */
	void *owner;
};

struct reservation {
	struct map *map;
	struct dsm_reservation_config config;
	struct dsm_reservation *pr;           /* the state machine; owned */
	struct dsm_reservation_record stored; /* by the last successful write */
	sd_event_source *timer;
	struct task *task;                    /* the outstanding command, or NULL */
	struct cluster_lun *lun;              /* owned */
	struct manager_reservation_key *keys; /* as last read; owned */
	size_t key_count;
	struct store_keys keys_before; /* the keys when the last request began */
	bool keys_before_valid;        /* ->keys_before is valid for that request */
	enum dsm_reservation_state logged_state;
	struct reservation_scsi2_state translation;
	bool writes_allowed; /* reservation_allows_writes(), as last applied to the paths */
	bool settled;        /* it is known whether the paths may be used */
	bool leaving;        /* no longer configured: it only unregisters keys, and blocks no I/O */
};

/* reservation.c */
/** Passes @event to the state machine and executes the resulting actions. */
void reservation_feed(struct reservation *reservation, struct dsm_reservation_event *event);

/** Creates or frees the reservation as the map's mode requires, and updates its list of paths. */
void reservation_reconcile(struct map *map);
/** Passes the results that the map has recorded to the state machine; see struct map_protection. */
void reservation_catch_up(struct map *map);
/** Passes changes of the configuration and of the membership to the state machine. */
void reservation_update_config(struct reservation *reservation);
/** Returns the ID of the gateway that @nexus connects to; see struct dsm_reservation_path. */
uint32_t reservation_gateway(const struct nexus *nexus);

/**
 * Returns whether this node may still have a key on the LUN of a map that no longer uses
 * reservations.
 */
bool reservation_is_left_over(const struct map *map);
/**
 * Creates a reservation for a map for which reservation_is_left_over() is true, to run a LEAVE
 * request. It is freed when the last key has been unregistered.
 */
void reservation_create_for_leave(struct map *map);

/* reservation-view.c */

/* fence-views.c */
/** Adds @key to @out as 16 hexadecimal digits, or as "" if it is 0. */
void reservation_put_key(struct json_object *out, const char *name, uint64_t key);
/** Returns a ReservationKey object. @own: this node's key; see reservation_key_owner() */
struct json_object *reservation_describe_key(uint64_t key, uint32_t registrations, uint64_t own);

/* reservation-command.c */
/** Sends the state machine's command, and passes the result back to it as an event. */
void reservation_execute(struct reservation *reservation);

/* cluster.c */
/** Sets @reservation->lun. */
void cluster_attach(struct reservation *reservation);
void cluster_detach(struct reservation *reservation);
/** Updates the coordinator's inputs from the map, including whether it is the arbiter. */
void cluster_update(struct reservation *reservation);
/** Runs the coordinator in the next event loop iteration. @lun has changed, or is NULL. */
void cluster_wake(struct cluster *cluster, struct cluster_lun *lun);
/** For a fence or a join, adds the plain LUNs and those of cluster_expects(). */
void cluster_add_other_luns(struct cluster *cluster);
/** Returns whether a fence must cover the LUN of @record, which has no map. */
bool cluster_expects(const struct manager *manager, const struct map_record *record);
/** Returns whether the LUN, or all its targets, are configured as optional for fencing. */
bool map_record_is_optional(const struct manager *manager, const struct map_record *record);

/** Returns whether all targets of the LUN are logged in, and none presents it. */
bool map_record_is_gone(const struct manager *manager, const struct map_record *record);

enum cluster_nodes_source {
	CLUSTER_NODES_NONE,
	CLUSTER_NODES_FILE,
	CLUSTER_NODES_STORED,
	CLUSTER_NODES_COROSYNC,
};

/* cluster-settings.c */
enum cluster_nodes_source cluster_nodes_source(const struct manager *manager);
/** Sets @out to the node list that applies. */
void cluster_read_nodes(const struct manager *manager, struct dsm_node_list *out);
/** Writes the name of @node to @name and returns it; "" if the node has none. */
const char *cluster_node_name(const struct manager *manager, uint16_t node,
			      char name[NODE_NAME_SIZE]);
/** Returns an error if @record is the arbiter, and this node still depends on it. */
int cluster_check_retire_arbiter(const struct manager *manager, const struct map_record *record,
				 struct fault *fault);

/* cluster-store.c */
struct disk_waiter {
	/* @record: NULL if it was deleted meanwhile. Not called if the manager closes first. */
	void (*done)(const struct disk_waiter *waiter, struct manager *manager,
		     struct map_record *record, int code);
	bool needs_database; /* otherwise the run state is enough */
	/* For use by ->done. */
	struct command *command;
	uint32_t map_id;
	enum store_disk_mode previous_mode;
};

/** Applies the run state to the map records and to @roster, which are from the database. */
void cluster_store_open(struct cluster *cluster, struct store_roster *roster);
void cluster_store_close(struct cluster *cluster);
void cluster_store_roster(struct manager *manager, const struct store_roster *roster);
/** Stores the mode and the reservation state of @record. @waiter is copied. */
void disk_submit(struct manager *manager, const struct map_record *record,
		 const struct disk_waiter *waiter);
/** A ->done that passes the result to ->command. */
void disk_release_command(const struct disk_waiter *waiter, struct manager *manager,
			  struct map_record *record, int code);
/** Like disk_submit(). @command waits for the result, and may be NULL. */
void disk_store(struct manager *manager, const struct map_record *record, struct command *command);

/* cluster-disks.c */
/**
 * Makes @map a cluster disk, and returns 1. Returns 0 if it already is one or cannot be one, and
 * an error if that needs @force or would stop the map's I/O.
 */
int disk_declare(struct map *map, bool force, struct command *command, struct fault *fault);
/** Reverts disk_declare() after a failed join, unless this node and another one have keys there. */
void disk_undo_declare(struct map *map, enum store_disk_mode previous);
/** Returns an error if the configuration or this node's own key prevents a retirement. */
int disk_check_retire(struct manager *manager, const struct map_record *record, bool force,
		      struct fault *fault);
/** Returns another node whose key the cluster disk @map has last shown, or 0. @map may be NULL. */
uint16_t disk_registered_peer(const struct map *map);
/** Stops treating the LUN as a cluster disk, or fails @command. */
void disk_retire(struct manager *manager, struct map_record *record, bool force,
		 struct command *command);
/** Starts or stops reading the keys of a map that has no reservation, as configured. */
void key_watch_update(struct map *map);
void key_watch_stop(struct map *map);
/** Reads the keys for a fence, and wakes the coordinator when it has them. */
void key_watch_read_now(struct map *map);
/** Returns what the last read has shown. @map must have a watch. */
void key_watch_describe(const struct map *map, struct dsm_plain_lun *out);
/** Makes @map a cluster disk, even if it was retired, because the node to fence has a key there. */
void disk_declare_for_fence(struct map *map);

/* unmapped-luns.c */
/** Returns the other nodes of the cluster of @own among the @count keys of READ KEYS @data. */
struct dsm_node_list reservation_peers_in(const uint8_t *data, uint32_t count, uint64_t own);
/** Adds an entry to the coordinator for each path whose LUN has no map. */
void unmapped_luns_add(struct cluster *cluster);
/** Reads the keys, and passes them to the coordinator. */
void unmapped_lun_read(struct unmapped_lun *lun);
/** Call when the coordinator's entry is freed. */
void unmapped_lun_release(struct unmapped_lun *lun);
/** Frees the LUNs that have neither an entry nor a path. With @all, frees the others too. */
void unmapped_luns_prune(struct cluster *cluster, bool all);

/* cluster-conditions.c */
/** Raises or clears the conditions of this node. Returns when to call it again, or UINT64_MAX. */
uint64_t cluster_update_conditions(struct cluster *cluster);
/** Raises or clears the conditions of a map. */
void reservation_update_conditions(const struct reservation *reservation);
/** Returns 0 if an arbiter is configured, or else -EOPNOTSUPP with the command to run in @fault. */
int cluster_require_arbiter(const struct cluster *cluster, struct fault *fault);

/* map-users.c */
/** Executes DSM_CLUSTER_FIND_USER for a leave, with searches that began at @since_ms or later. */
void cluster_find_leaving_user(const struct cluster *cluster, struct cluster_lun *lun,
			       uint64_t since_ms);
/** Executes DSM_CLUSTER_FIND_USER for a first registration. */
void cluster_find_old_user(struct cluster_lun *lun);

/* reservation-fences.c */
/**
 * Updates the stored fences after the keys were read. A fence is lifted when its node has a key
 * again. Also saves the first result after a request began, for the record of a fence.
 */
void reservation_note_keys(struct reservation *reservation);
/** Stores that the last request, a fence, has completed with the result @text. */
void reservation_store_fence(struct reservation *reservation, const char *requester,
			     uint64_t requested_us, const char *text);
/** Record that this node was fenced, or has joined again. @by: for example "node 2 or node 3" */
void reservation_note_fenced(struct reservation *reservation, const char *by);
void reservation_note_joined(struct reservation *reservation);

/* reservation-scsi2.c */
bool reservation_is_scsi2(const struct reservation *reservation);
/** Returns false while this node is registered, but does not hold the SCSI-2 reservation. */
bool reservation_allows_writes(const struct reservation *reservation);
/** Continues a translated SCSI-2 command after its request has completed. */
void reservation_on_translated(struct reservation *reservation);
/**
 * Translates a SCSI-2 reservation command or reset. Returns false if @command must be sent to the
 * LUN.
 */
bool reservation_translate(struct reservation *reservation,
			   const struct manager_scsi_command *command, manager_scsi_fn done,
			   void *owner);
/** Fails a pending SCSI-2 command. Call when the reservation is freed. */
void reservation_abort_scsi2(struct reservation *reservation);

/* scsi.c */
/**
 * Completes a pass-through command without sending it. @key and @asc are used with CHECK CONDITION.
 */
void scsi_reply(uint8_t status, uint8_t key, uint8_t asc, manager_scsi_fn done, void *owner);

/* reservation-run.c */
/** Reports what @action has done on one LUN to the requester, and to the log. */
void reservation_report(struct manager *manager, const struct dsm_cluster_action *action);
/** Completes and frees a request. */
void reservation_complete(struct manager *manager, struct dsm_cluster_command *command);
