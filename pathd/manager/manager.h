/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The manager: portals, targets, sessions, paths and maps, and what brings them to where the
 * administrator wants them. This is what control (the Varlink methods) and main.c call.
 *
 * Threads: everything here runs in the loop thread and never blocks. Commands that wait for the
 * network or the disk answer through struct manager_reply; the others answer at once.
 *
 * Objects are named by text as people write it:
 *   portal   ADDRESS[:PORT], [IPV6]:PORT, HOST[:PORT]   (port 3260 when left out)
 *   target   its iSCSI name
 *   map      its name, alias or WWID
 * and by number: session (stable over reconnects), path (never used again for another path).
 *
 * A command that was carried out already is no error: it answers that nothing had to be changed. A logout
 * from a target where nobody has ever logged in is one.
 *
 * Error codes of every command: -ENOENT no such object, -EEXIST there already, -EINVAL a value is
 * out of range or malformed, -EBUSY in use (force helps where there is such an argument),
 * -EALREADY a like command runs, -ENOSPC a limit is reached, else what the network or disk said.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/fault.h"
#include "pathd/login-options.h"
#include "pathd/plane.h"
#include "pathd/policy.h"

#include "state/store.h"

struct config;
struct manager;
struct pool;
struct sd_event;
struct secret;
struct secret_key;
struct store;
struct system_maps;

/* ---- life ---- */

/** Asks the cluster's software for cluster id and node id; as corosync_read_ids(). May block. */
typedef int (*manager_ids_fn)(uint64_t *cluster_id, uint16_t *node_id, struct fault *fault);

#define MANAGER_NEIGHBOURS 2

/**
 * Who manages disks on this machine now, too: for each that harms the maps -EBUSY, and what it does
 * and the remedy in one sentence; the others have code 0. As conflict_neighbours(). May block.
 */
typedef void (*manager_neighbours_fn)(bool beside_multipathd,
				      struct fault found[MANAGER_NEIGHBOURS]);

/** What the manager needs; all of it outlives the manager. */
struct manager_setup {
	struct sd_event *event;
	const struct plane_ops *plane_ops;
	const char *plane_reason; /* one sentence: why this plane; NULL: nothing to say */
	const struct config *config; /* timers, defaults, claim rules, run_dir */
	const struct secret_key *secret_key;
	struct store *store;
	struct pool *pool;
	const char *host_name_file; /* the first start takes the host's name from it; NULL: makes one */
	const char *known_file; /* of the maps that are made at boot; NULL: there is none */
	const struct system_maps *system_maps; /* NULL: the system is on none */
	bool early; /* it runs until one with the node's state takes over */
	manager_ids_fn ask_ids; /* with ids-from=corosync */
	manager_neighbours_fn ask_neighbours; /* NULL: nobody is looked for */
};

/**
 * manager_open - open the plane, load the stored state, start discovery and persistent logins.
 *
 * Returns 0 and *out, or a negative errno in @fault. May block (set-up: reads the store).
 * What start-up discovers and logs in to goes on in the loop after this returns.
 */
int manager_open(const struct manager_setup *setup, struct manager **out, struct fault *fault);

/**
 * manager_close - end everything: logins in progress are dropped, the plane is closed, all
 * objects are freed. No callback is made any more. Sessions are not logged out: a target sees
 * closed connections, and the next start reinstates them with the same ISIDs.
 */
void manager_close(struct manager *manager);

/**
 * manager_set_socket_group - members of the group may use the sockets of maps, where there are any.
 * Returns 0, or a negative errno in @fault, about the first one that could not be changed: all others are.
 */
int manager_set_socket_group(struct manager *manager, uint32_t gid, struct fault *fault);

/**
 * manager_reconfigure - a reload gave a new configuration; the old one may be freed afterwards.
 * Applies to live objects at once: timers of sessions, policies, no-path, verification.
 */
void manager_reconfigure(struct manager *manager, const struct config *config);

struct manager_reply;

/**
 * manager_fulfil - bring about what the files of the configuration say that there should be: portals,
 * logins, maps. What none of them says any more ends, unless a map that somebody uses has a path through
 * it: that is a part that failed, and tried again by the next call. What commands made stays.
 * Parts: one per change.
 */
int manager_fulfil(struct manager *manager, const struct manager_reply *reply, struct fault *fault);

/* ---- answers of commands that take time ---- */

/** What one object of a command came to: one target found, one portal logged in, … */
struct manager_part {
	const char *object; /* what the part is about: "127.0.0.1:3261", a target name, … */
	const char *detail; /* what came of it: "session 3, 2 paths", or NULL */
	bool has_session;
	uint32_t session_id; /* valid if has_session */
	bool unneeded; /* nothing was changed: it was so already */
	const struct fault *fault; /* NULL: it worked */
};

/**
 * Who waits for an answer. Copied by the command. part() is called for each object as it is
 * done (may be NULL), then done() exactly once; @fault is NULL when everything worked, else says
 * what did not (the first failure where several parts failed). Always called later from the
 * loop, never from inside the command. A command that returns an error never calls them.
 */
struct manager_reply {
	void (*part)(void *owner, const struct manager_part *part);
	void (*done)(void *owner, const struct fault *fault);
	void *owner;
};

/**
 * manager_forget - no reply with this @owner is called any more (the client went away). The
 * commands themselves go on.
 */
void manager_forget(struct manager *manager, const void *owner);

/**
 * manager_on_config - the administrator's files were read. @mistake: in one of them, told, and in the status until
 * there is none (NULL). @counts: what counts instead
 */
void manager_on_config(struct manager *manager, const struct fault *mistake, const char *counts);

/* ---- login options ---- */

/**
 * Options of a login. Zeroed means: nothing said. Authentication is one unit: a source that sets
 * @has_auth supplies user and secrets too. Pointers are borrowed for the call; secrets are sealed at
 * once.
 */
struct manager_login_options {
	struct login_values values;
	bool has_auth; /* else the next source says it */
	enum store_auth auth;
	const char *user; /* NULL: the initiator name; 1 .. ISCSI_CHAP_USER_MAX bytes */
	const struct secret *secret;        /* CHAP and MUTUAL; see pathd/state/secrets.h */
	const char *target_user;            /* MUTUAL: the name the target must use; NULL: any */
	const struct secret *target_secret; /* MUTUAL: differs from secret */
	bool one_way;           /* CHAP: even where the node has a secret that targets must prove */
	bool amend;             /* what is NULL or false of these stays as the login, portal or target has it */
	uint32_t sessions;      /* login: per portal, at least; 0 counts as 1; 0 .. 1024 */
	const char *const *from; /* login: interfaces to leave by, a session each: a name, an address, "all" */
	size_t from_count;      /* 0: as the routes say; 0 .. 16 */
	const char *initiator;  /* login, manager_discover(): a name of its own; "": the node's; NULL: as it was */
	bool persistent;        /* login: write it down first: comes back at every start */
	bool persistent_only;   /* login: only write it down, do not log in now */
	const char *file;       /* that says it; NULL: a command does */
	bool unlisted;          /* login: the portals that are named need not be known as the target's */
	bool found;             /* login: the portals come from a discovery: nobody has named them */
	bool transient;         /* portal, static target: not stored, gone at the next start */
	bool hidden;            /* static target: no portals, only options for when discovery finds it */
};

/* ---- portals (SendTargets discovery) ---- */

/**
 * manager_portal_add - store a discovery portal, then ask it for its targets.
 * @options: for its discovery logins and, as an instance's options, for the logins to targets
 *           it reports; may be NULL
 *
 * Parts: one per target found (detail: its portals). When discovery fails the portal stays and
 * the fault says why. -EEXIST when it is there already.
 */
int manager_portal_add(struct manager *manager, const char *portal,
		       const struct manager_login_options *options,
		       const struct manager_reply *reply, struct fault *fault);

/** manager_portal_remove - forget a portal and the target instances it found; sessions stay. */
int manager_portal_remove(struct manager *manager, const char *portal,
			  const struct manager_reply *reply, struct fault *fault);

/** manager_portal_refresh - discover again; NULL: all portals. Parts: one per target found. */
int manager_portal_refresh(struct manager *manager, const char *portal,
			   const struct manager_reply *reply, struct fault *fault);

/**
 * manager_discover - ask a portal for its targets, and keep nothing: neither portal nor targets.
 * @options: of the discovery's login; may be NULL
 *
 * Parts: one per address of a target (object: the target's name, detail: ADDRESS:PORT,TAG).
 */
int manager_discover(struct manager *manager, const char *portal,
		     const struct manager_login_options *options,
		     const struct manager_reply *reply, struct fault *fault);

/* ---- iSNS servers: named as portals are, with port 3205 when left out ---- */

/**
 * manager_isns_add - store a server, register this node there and ask for its targets.
 * @file: that says it; NULL: a command does
 * @transient: not stored, gone at the next start
 *
 * Parts as of manager_portal_add(). -EEXIST: a portal has this address; -EPERM: the daemon is the early one.
 */
int manager_isns_add(struct manager *manager, const char *server, const char *file, bool transient,
		     const struct manager_reply *reply, struct fault *fault);

/** manager_isns_remove - forget a server and the target instances it found; sessions stay. */
int manager_isns_remove(struct manager *manager, const char *server, const struct manager_reply *reply,
			struct fault *fault);

/** manager_isns_refresh - ask again; NULL: all servers. Parts: one per target found. */
int manager_isns_refresh(struct manager *manager, const char *server, const struct manager_reply *reply,
			 struct fault *fault);

/* ---- targets ---- */

/**
 * manager_target_add - add or replace the static instance of a target: name and portals, without
 * discovery. @portals: ADDRESS[:PORT][,TAG], 1 to 64, none if hidden; the tag is 1 if left out (a target corrects
 * it at login). Options that it had and that are not given stay.
 */
int manager_target_add(struct manager *manager, const char *target, const char *const *portals,
		       size_t portal_count, const struct manager_login_options *options,
		       const struct manager_reply *reply, struct fault *fault);

/** manager_target_remove - forget a static target; what discovery found stays (-ENOENT). */
int manager_target_remove(struct manager *manager, const char *target,
			  const struct manager_reply *reply, struct fault *fault);

/* ---- sessions ---- */

/**
 * manager_login - log in to a target.
 * @portals: of the target's; none (@portal_count 0): all of them, one session each
 * @options: may be NULL
 *
 * Parts: one per portal (detail "session N"; a portal that is logged in already counts as done,
 * detail says so). A session whose first login failed is given up, unless it is persistent:
 * then it is tried again until logout. done() comes when the paths of all new sessions have been
 * probed (or found to be none), so that maps are there when it is called.
 */
int manager_login(struct manager *manager, const char *target, const char *const *portals,
		  size_t portal_count, const struct manager_login_options *options,
		  const struct manager_reply *reply, struct fault *fault);

/** Which sessions: what is NULL does not limit; at least one is needed unless @all. */
struct manager_which {
	const char *target;
	const char *portal;
	bool has_session;
	uint32_t session_id; /* valid if has_session */
	bool all;
	bool spares_users; /* logout: it takes no path at all of a map that has users, or may have some */
};

/**
 * manager_logout - end sessions; their persistent records stay, but they are not tried again
 * before the next start.
 * @force: also where it takes the last usable path of a map that has users (else -EBUSY, and
 *         none of the sessions is logged out; a plane that must be asked for users first makes
 *         this the answer to @reply). Of all sessions only those stay that such a map needs.
 * Parts: one per session.
 */
int manager_logout(struct manager *manager, const struct manager_which *which, bool force,
		   const struct manager_reply *reply, struct fault *fault);

/** manager_rescan - REPORT LUNS and probe again; NULL members as in logout. Parts per session. */
int manager_rescan(struct manager *manager, const struct manager_which *which,
		   const struct manager_reply *reply, struct fault *fault);

/** manager_session_drop - close the connection and let it reconnect (for tests and repair). */
int manager_session_drop(struct manager *manager, uint32_t session_id, struct fault *fault);

/**
 * manager_persistent_remove - forget stored logins. @portal NULL: all portals of the target.
 * @from: the interface that they are bound to; "": to none; NULL: any. Sessions stay. Parts: one per record removed.
 */
int manager_persistent_remove(struct manager *manager, const char *target, const char *portal,
			      const char *from, const struct manager_reply *reply,
			      struct fault *fault);

/* ---- paths and maps ---- */

/**
 * manager_path_fail - take a path out of use until reinstate (not stored).
 * @force: also the last usable path of a map that has users, or may have some because the plane
 *         must be asked for them first (else -EBUSY)
 */
int manager_path_fail(struct manager *manager, uint32_t path_id, bool force, struct fault *fault);

/** manager_path_reinstate - undo manager_path_fail(), or end a marginal hold; probes it first. */
int manager_path_reinstate(struct manager *manager, uint32_t path_id, struct fault *fault);

/** manager_map_rename - another stored name; -EEXIST, -EINVAL ([a-zA-Z0-9._-], 1 .. 127), -EPERM (a file's). */
int manager_map_rename(struct manager *manager, const char *map, const char *name,
		       const struct manager_reply *reply, struct fault *fault);

/** manager_map_alias - a second name; NULL takes it away. */
int manager_map_alias(struct manager *manager, const char *map, const char *alias,
		      const struct manager_reply *reply, struct fault *fault);

/**
 * manager_map_remove - end a map now; it comes back when a path is probed again (login, rescan).
 * -EBUSY while it has users, unless @force. A plane that can refuse answers later: then the map
 * is as it was before.
 */
int manager_map_remove(struct manager *manager, const char *map, bool force,
		       const struct manager_reply *reply, struct fault *fault);

/** manager_reset_stats - the longest I/O of this map, or of each (NULL), is counted anew. 0, or -ENOENT in @fault. */
int manager_reset_stats(struct manager *manager, const char *map, struct fault *fault);

/**
 * manager_map_forget - drop name and settings of a map whose unit is gone for good. -EBUSY while the unit is
 * there. So it is, unless @force, where this node has a key or is kept out, or left a fence open.
 */
int manager_map_forget(struct manager *manager, const char *map, bool force,
		       const struct manager_reply *reply, struct fault *fault);

/* ---- single units ---- */

/** A unit: a LUN of a target, or what its map is called. */
struct manager_unit {
	const char *map; /* name, alias or WWID; NULL: these two: */
	const char *target;
	uint32_t lun;
};

/**
 * manager_unit_attach - bring a unit: its paths through all sessions to its target, its map.
 * @paths: so many must work, 1 .. POLICY_PATHS_MAX; 0: one on each session that is in, or those that do
 *	when the time is over
 * @within_ms: 100 .. 600000
 *
 * Done when the map can be opened. -ETIMEDOUT, and why: nothing is attached that was not before.
 * -ENOTCONN: nobody is logged in to the target. -ECANCELED: a detach came after it. Like a detach it waits for the
 * unit's detaches that came before; -EALREADY: they took all its time.
 */
int manager_unit_attach(struct manager *manager, const struct manager_unit *unit, uint32_t paths,
			uint32_t within_ms, const struct manager_reply *reply, struct fault *fault);

/**
 * manager_unit_detach - flush a unit, end its map, paths and disks, and keep it away until it is attached
 * again.
 * @force: also while somebody uses it: his I/O fails
 *
 * One part; its detail says what could not be flushed. -EBUSY: in use, and all is as before. -ETIMEDOUT: it is
 * detached, but the kernel has not ended all of its disks yet. -ENOTCONN: nothing is known of the target.
 */
int manager_unit_detach(struct manager *manager, const struct manager_unit *unit, bool force,
			uint32_t within_ms, const struct manager_reply *reply, struct fault *fault);

/** manager_unit_map - the WWID of an attached unit's map; valid during this turn. NULL: it has none. */
const char *manager_unit_map(struct manager *manager, const struct manager_unit *unit,
			     struct fault *fault);

/**
 * manager_policy_set - how a map chooses: live, then for every start after. Policies of vendors and
 * products and the daemon's default are pathd.conf's.
 * @policy: name, alias or number; NULL: as it is (settings only)
 * @settings: a path that is not named goes back to unset, weight 0
 */
int manager_policy_set(struct manager *manager, const char *map, const char *policy,
		       const struct policy_path_setting *settings, size_t setting_count,
		       const struct manager_reply *reply, struct fault *fault);

/** manager_policy_reset - drop what was set for the map; pathd.conf counts again. */
int manager_policy_reset(struct manager *manager, const char *map,
			 const struct manager_reply *reply, struct fault *fault);

/** Stored settings of maps that live longer than pathd.conf's: failback and no-path. */
struct manager_map_options {
	const enum policy_failback *failback; /* NULL: leave */
	const enum plane_no_path *no_path;    /* NULL: leave, or with */
	bool no_path_auto;                    /* this as pathd.conf says */
	uint32_t no_path_timeout_ms;          /* with PLANE_NO_PATH_TIMEOUT; 1 .. 86400000 */
	const bool *queueing; /* alone, and not stored. False: as PLANE_NO_PATH_FAIL until the map is removed */
};

/** manager_map_set - change options of one map, live and stored. */
int manager_map_set(struct manager *manager, const char *map,
		    const struct manager_map_options *options, const struct manager_reply *reply,
		    struct fault *fault);

/**
 * manager_map_switch - have the map's unit make a port group optimized; answers when it reports that.
 * @path_id: a path of that group; NULL: the preferred group
 *
 * Returns 0, or -ENOENT, -EOPNOTSUPP (no explicit ALUA), -EACCES (its reservation keeps this node out),
 * -EALREADY, -EINVAL (no such group), -ENOTCONN (no path to it works), -ENOMEM.
 */
int manager_map_switch(struct manager *manager, const char *map, const uint32_t *path_id,
		       const struct manager_reply *reply, struct fault *fault);

/* ---- the node ---- */

/** manager_node_name - the initiator name; valid until it is set anew. */
const char *manager_node_name(const struct manager *manager);

enum manager_name_source {
	MANAGER_NAME_CONFIGURED, /* pathd.conf */
	MANAGER_NAME_STORED,     /* the first start's, or manager_node_set_name()'s */
};

enum manager_name_source manager_node_name_source(const struct manager *manager);

/**
 * manager_node_set_name - for logins from now on; checked and folded; stored. Sessions that are there
 * have the old name until they log in again. -EPERM when pathd.conf sets the name.
 */
int manager_node_set_name(struct manager *manager, const char *name,
			  const struct manager_reply *reply, struct fault *fault);

/** Stored CHAP credentials that count where a login, portal or target has none of its own. */
struct manager_chap_default {
	const char *target; /* for this target only; NULL: for all */
	bool incoming;      /* false: we prove ourselves; true: what targets must prove to us */
	const char *user;   /* NULL: the initiator name (outgoing), any (incoming) */
	const struct secret *secret; /* NULL: remove the entry */
};

/** manager_node_set_chap - for logins from now on; stored sealed. */
int manager_node_set_chap(struct manager *manager, const struct manager_chap_default *chap,
			  const struct manager_reply *reply, struct fault *fault);
