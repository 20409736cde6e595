/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The manager owns the portals, targets, sessions, paths and maps, and reconciles them with the
 * state that the administrator has requested. This is its interface for control/ (the Varlink
 * methods) and main.c.
 *
 * Threads: all functions run in the main event loop and never block. Commands that wait for the
 * network or the disk reply through struct manager_reply. The others return their result directly.
 *
 * Objects are identified by the text that a user would type:
 * - portal: ADDRESS[:PORT], [IPV6]:PORT or HOST[:PORT]; the default port is 3260
 * - target: its iSCSI name
 * - map: its name, alias or WWID
 * Sessions and paths are identified by number. A session ID is stable across reconnects, and a path
 * ID is never reused.
 *
 * Repeating a command is not an error: it replies that nothing had to be changed. A logout from a
 * target that was never logged in to is an error, however.
 *
 * Errors common to all commands:
 * - -ENOENT: no such object
 * - -EEXIST: the object already exists
 * - -EINVAL: a value is out of range or malformed
 * - -EPERM: a configuration file declares the object or sets the value
 * - -EBUSY: the object is in use (overridden by @force, if the command has it)
 * - -EALREADY: a similar command is in progress
 * - -ENOSPC: a limit has been reached
 * Any other code comes from the network or the disk.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/fault.h"
#include "pathd/login-options.h"
#include "pathd/plane.h"
#include "pathd/policy.h"

#include "store/store.h"

struct config;
struct manager;
struct pool;
struct sd_event;
struct secret;
struct secret_key;
struct store;
struct system_maps;

/* ---- setup and teardown ---- */

/**
 * Queries the cluster software for the cluster ID and node ID, like corosync_read_ids(). May block.
 */
typedef int (*manager_ids_fn)(uint64_t *cluster_id, uint16_t *node_id, struct fault *fault);

#define MANAGER_CONFLICTS_MAX 2

/**
 * Checks for other programs that manage disks on this host, like conflict_check_services(). The
 * entry of each program that interferes with the maps gets -EBUSY and one sentence with the problem
 * and the fix. The other entries have code 0. May block.
 */
typedef void (*manager_conflicts_fn)(bool coexist_with_multipathd,
				     struct fault discovered[MANAGER_CONFLICTS_MAX]);

/** The manager's dependencies. All of them must outlive the manager. */
struct manager_setup {
	struct sd_event *event;
	const struct plane_ops *plane_ops;
	const char *plane_reason;    /* one sentence: why this data plane; or NULL */
	const struct config *config; /* timers, defaults, claim rules, run_dir */
	const struct secret_key *secret_key;
	struct store *store;
	struct pool *pool;
	/* source of the initiator name on first start; NULL: generate one */
	const char *initiator_name_file;
	const char *boot_maps_file;            /* file that lists the boot maps; NULL: none */
	const struct system_maps *system_maps; /* maps that the OS runs on; NULL: none */
	/* early-boot instance; runs until the daemon with the stored state takes over */
	bool early;
	manager_ids_fn read_cluster_ids;      /* used with ids-from=corosync */
	manager_conflicts_fn check_conflicts; /* NULL: no conflict check */
};

/**
 * manager_open - open the data plane, load the stored state, and start discovery and the persistent
 * logins.
 *
 * Returns 0 and sets *@out, or a negative errno in @fault. May block, because it reads the state
 * database. The discoveries and logins continue in the event loop after it returns.
 */
int manager_open(const struct manager_setup *setup, struct manager **out, struct fault *fault);

/**
 * manager_close - abort logins in progress, close the data plane and free all objects. No further
 * callbacks are made. Sessions are not logged out. With the engine data plane, the target sees
 * closed connections, and the next start reinstates the sessions with the same ISIDs. With the
 * kernel data plane, the sessions keep running, and the next start adopts them.
 */
void manager_close(struct manager *manager);

/**
 * manager_set_socket_group - allow members of group @gid to use the maps' sockets, if the data
 * plane has any.
 *
 * Returns 0, or a negative errno in @fault for the first socket that could not be changed. The
 * remaining sockets are still changed.
 */
int manager_set_socket_group(struct manager *manager, uint32_t gid, struct fault *fault);

/**
 * manager_reconfigure - switch to a reloaded configuration. The caller may free the old one
 * afterwards. Session timers, policies, no-path and verification settings apply to live objects
 * immediately.
 */
void manager_reconfigure(struct manager *manager, const struct config *config);

struct manager_reply;

/**
 * manager_apply_config - create the portals, logins and maps that the configuration files declare,
 * and remove those that they no longer declare.
 *
 * An object is not removed while a map that is in use has a path through it. This is reported as a
 * failed part and retried by the next call. Objects that were created by commands are kept. Reports
 * one part per change.
 */
int manager_apply_config(struct manager *manager, const struct manager_reply *reply,
			 struct fault *fault);

/* ---- replies of asynchronous commands ---- */

/** A "part" is the result of a command for one object, such as a discovered target or a login. */
struct manager_part {
	const char *object; /* for example "127.0.0.1:3261" or a target name */
	const char *detail; /* the result, such as "session 3, 2 paths, 2 usable"; or NULL */
	bool has_session;
	uint32_t session_id;       /* valid if has_session */
	bool unchanged;            /* the object was already in the requested state */
	const struct fault *fault; /* NULL: success */
};

/**
 * The callbacks for the reply to a command, which copies this struct. ->part(), which may be NULL,
 * is called as each object completes. Then ->done() is called exactly once, with NULL on success or
 * else the first error.
 *
 * Both are called later from the event loop, never from within the command function. Neither is
 * called if the command function returns an error.
 */
struct manager_reply {
	void (*part)(void *owner, const struct manager_part *part);
	void (*done)(void *owner, const struct fault *fault);
	void *owner;
};

/**
 * manager_cancel_replies - cancel all pending replies with this @owner, for a client that has
 * disconnected. The commands themselves continue.
 */
void manager_cancel_replies(struct manager *manager, const void *owner);

/**
 * manager_on_config - record the result of reading the configuration files.
 * @error: reported as an event, and shown in the status until a call with NULL clears it
 * @fallback: text that describes which settings apply instead
 */
void manager_on_config(struct manager *manager, const struct fault *error, const char *fallback);

/* ---- login options ---- */

/**
 * Options for a login. Zeroed fields are unspecified. The authentication settings belong together:
 * a source of options that sets ->has_auth also supplies the user and the secrets. Pointers are
 * borrowed for the duration of the call, and secrets are sealed immediately.
 */
struct manager_login_options {
	struct login_values values;
	bool has_auth; /* false: use the next source of options */
	enum store_auth auth;
	const char *user;            /* NULL: the initiator name; 1 .. ISCSI_CHAP_USER_MAX bytes */
	const struct secret *secret; /* CHAP and MUTUAL; see pathd/config/secrets.h */
	const char *target_user;     /* MUTUAL: the name the target must use; NULL: any */
	const struct secret *target_secret; /* MUTUAL: must differ from ->secret */
	bool one_way; /* CHAP: stay one-way even if the node has a target secret */
	/* for NULL or false fields above, keep the current value of the login, portal or target */
	bool amend;
	uint32_t sessions; /* login: minimum per portal, 0 .. 1024; 0 means 1 */
	/* login: outgoing interfaces (name, address or "all"), one session each */
	const char *const *from;
	size_t from_count; /* 0 .. 16; 0: those of existing logins, else the routing table */
	/* login, manager_discover(): initiator name; "": the node's; NULL: unchanged */
	const char *initiator;
	bool persistent;            /* login: store it first, and repeat it at every start */
	bool persistent_only;       /* login: only store it, do not log in now */
	const char *file;           /* configuration file that declares it; NULL: a command */
	bool allow_unknown_portals; /* login: accept portals that are not known for the target */
	bool discovered;            /* login: the portals come from discovery, not from the user */
	bool transient;             /* portal, static target: do not store it */
	bool hidden; /* static target: no portals, only options to use once it is discovered */
};

/* ---- portals (SendTargets discovery) ---- */

/**
 * manager_portal_add - store a discovery portal and run SendTargets discovery on it.
 * @options: for discovery logins and, as options of the target instances, for logins to the targets
 *   that the portal reports; may be NULL
 *
 * Reports one part per discovered target, with the number of its portals as detail. If discovery
 * fails, the portal is kept and the reply has the error. An existing portal is updated with
 * @options and queried again. Returns -EEXIST if an iSNS server has this address.
 */
int manager_portal_add(struct manager *manager, const char *portal,
		       const struct manager_login_options *options,
		       const struct manager_reply *reply, struct fault *fault);

/**
 * manager_portal_remove - delete a portal and the target instances that it discovered. Sessions are
 * kept.
 */
int manager_portal_remove(struct manager *manager, const char *portal,
			  const struct manager_reply *reply, struct fault *fault);

/**
 * manager_portal_refresh - repeat discovery on @portal, or on all portals if it is NULL. Reports
 * one part per discovered target.
 */
int manager_portal_refresh(struct manager *manager, const char *portal,
			   const struct manager_reply *reply, struct fault *fault);

/**
 * manager_discover - run SendTargets discovery without storing the portal or its targets.
 * @options: for the discovery login; may be NULL
 *
 * Reports one part per target address (object: the target name, detail: ADDRESS:PORT,TAG).
 */
int manager_discover(struct manager *manager, const char *portal,
		     const struct manager_login_options *options, const struct manager_reply *reply,
		     struct fault *fault);

/* ---- iSNS servers: same syntax as portals, default port 3205 ---- */

/**
 * manager_isns_add - store an iSNS server, register this node with it and query its targets.
 * @file: the configuration file that declares the server; NULL for a command
 * @transient: do not store the server
 *
 * Reports parts like manager_portal_add(). Returns -EEXIST if a portal has this address, or -EPERM
 * in the early-boot instance.
 */
int manager_isns_add(struct manager *manager, const char *server, const char *file, bool transient,
		     const struct manager_reply *reply, struct fault *fault);

/**
 * manager_isns_remove - delete a server and the target instances that it discovered. Sessions are
 * kept.
 */
int manager_isns_remove(struct manager *manager, const char *server,
			const struct manager_reply *reply, struct fault *fault);

/**
 * manager_isns_refresh - query @server again, or all servers if it is NULL. Reports one part per
 * discovered target.
 */
int manager_isns_refresh(struct manager *manager, const char *server,
			 const struct manager_reply *reply, struct fault *fault);

/* ---- targets ---- */

/**
 * manager_target_add - add or replace the static instance of a target, which defines its name and
 * portals without discovery.
 * @portals: 1 to 64 of ADDRESS[:PORT][,TAG], or none for a hidden target. The default tag is 1, and
 *   the target corrects it at login.
 *
 * Existing options that are not given are kept.
 */
int manager_target_add(struct manager *manager, const char *target, const char *const *portals,
		       size_t portal_count, const struct manager_login_options *options,
		       const struct manager_reply *reply, struct fault *fault);

/**
 * manager_target_remove - delete the static instance of a target. Discovered instances are kept.
 * Returns -ENOENT if the target has only those.
 */
int manager_target_remove(struct manager *manager, const char *target,
			  const struct manager_reply *reply, struct fault *fault);

/* ---- sessions ---- */

/**
 * manager_login - log in to a target.
 * @portals: portals of the target; with @portal_count 0, all of them, with one session each
 * @options: may be NULL
 *
 * Reports one part per session, with a detail such as "session 3, 2 paths, 2 usable". A session
 * that is already logged in is a success, and the detail states this. If the first login fails, a
 * persistent session is retried until logout and any other session is abandoned. ->done() is called
 * once the paths of all new sessions, if any, have been probed, so the maps exist by then.
 */
int manager_login(struct manager *manager, const char *target, const char *const *portals,
		  size_t portal_count, const struct manager_login_options *options,
		  const struct manager_reply *reply, struct fault *fault);

/** Selects sessions. NULL fields match any session. At least one must be set unless ->all is. */
struct manager_session_selector {
	const char *target;
	const char *portal;
	bool has_session;
	uint32_t session_id; /* valid if has_session */
	bool all;
	bool keep_used_paths; /* logout: remove no path from a map that is or may be in use */
};

/**
 * manager_logout - log out of sessions. Their persistent records are kept, but are not used again
 * until the next start.
 * @force: proceed even if a map that is in use loses its last usable path
 *
 * Without @force, that case fails with -EBUSY and no session is logged out. If the data plane must
 * first check for users, the error is delivered through @reply. When all sessions are selected,
 * only those that such a map needs stay logged in. Reports one part per session.
 */
int manager_logout(struct manager *manager, const struct manager_session_selector *which,
		   bool force, const struct manager_reply *reply, struct fault *fault);

/** manager_rescan - send REPORT LUNS and probe the LUNs again. Reports one part per session. */
int manager_rescan(struct manager *manager, const struct manager_session_selector *which,
		   const struct manager_reply *reply, struct fault *fault);

/** manager_session_drop - close the connection and let it reconnect, for tests and recovery. */
int manager_session_drop(struct manager *manager, uint32_t session_id, struct fault *fault);

/**
 * manager_persistent_remove - delete stored logins. Their sessions are kept.
 * @portal: NULL for all portals of the target
 * @from: the interface that the logins are bound to; "": unbound logins; NULL: any
 *
 * Reports one part per deleted record.
 */
int manager_persistent_remove(struct manager *manager, const char *target, const char *portal,
			      const char *from, const struct manager_reply *reply,
			      struct fault *fault);

/* ---- paths and maps ---- */

/**
 * manager_path_fail - disable a path until it is reinstated. This is not stored.
 * @force: proceed even if it is the last usable path of a map that is in use, or that may be in use
 *   because the data plane has not checked yet. Without it, this fails with -EBUSY.
 */
int manager_path_fail(struct manager *manager, uint32_t path_id, bool force, struct fault *fault);

/**
 * manager_path_reinstate - undo manager_path_fail() or clear the marginal state. The path is probed
 * before it is used.
 */
int manager_path_reinstate(struct manager *manager, uint32_t path_id, struct fault *fault);

/**
 * manager_map_rename - change the stored name of a map. Returns -EEXIST if the name is taken,
 * -EINVAL unless it has 1 to 127 characters from [a-zA-Z0-9._-] and no leading dot, or -EPERM if a
 * configuration file sets the name.
 */
int manager_map_rename(struct manager *manager, const char *map, const char *name,
		       const struct manager_reply *reply, struct fault *fault);

/** manager_map_alias - set a second name for a map, or remove it if @alias is NULL. */
int manager_map_alias(struct manager *manager, const char *map, const char *alias,
		      const struct manager_reply *reply, struct fault *fault);

/**
 * manager_map_remove - remove a map. It is created again when a login or rescan probes one of its
 * paths.
 *
 * Fails with -EBUSY while the map is in use, unless @force is set. A data plane that can reject the
 * removal replies later, and then the map is unchanged.
 */
int manager_map_remove(struct manager *manager, const char *map, bool force,
		       const struct manager_reply *reply, struct fault *fault);

/**
 * manager_reset_stats - reset the longest I/O time of @map, or of all maps if it is NULL. Returns
 * 0, or -ENOENT in @fault.
 */
int manager_reset_stats(struct manager *manager, const char *map, struct fault *fault);

/**
 * manager_map_purge - delete the stored name and settings of a map whose LUN was removed
 * permanently.
 *
 * Fails with -EBUSY while the LUN is present. Without @force, it also does so if this node has a
 * reservation key on the LUN, is fenced from it, or has a fence pending there.
 */
int manager_map_purge(struct manager *manager, const char *map, bool force,
		      const struct manager_reply *reply, struct fault *fault);

/* ---- individual LUNs ---- */

/** Identifies a LUN, either by its map or by target and LUN number. */
struct manager_lun {
	const char *map; /* name, alias or WWID; NULL: use ->target and ->lun */
	const char *target;
	uint32_t lun;
};

/**
 * manager_lun_attach - create a LUN's paths on all sessions to its target, and its map.
 * @paths: the number of usable paths required, 1 .. POLICY_PATHS_MAX. With 0, wait for one on each
 *   logged-in session, and accept fewer at the timeout.
 * @timeout_ms: the timeout, 100 .. 600000
 *
 * Completes when the map can be opened. Like a detach, it first waits for earlier detaches of the
 * LUN. Errors:
 * - -ETIMEDOUT: timed out, with the reason in the text; nothing new stays attached
 * - -ENOENT: the target does not present the LUN, or it is now a different logical unit
 * - -EINVAL: the LUN is attached, but gets no map
 * - -ENOTCONN: no session to the target is logged in
 * - -ECANCELED: a later detach cancelled it
 * - -EALREADY: the timeout expired while waiting for earlier detaches
 */
int manager_lun_attach(struct manager *manager, const struct manager_lun *lun, uint32_t paths,
		       uint32_t timeout_ms, const struct manager_reply *reply, struct fault *fault);

/**
 * manager_lun_detach - flush a LUN's cache, remove its map, paths and disks, and ignore the LUN
 * until it is attached again.
 * @force: proceed even if the LUN is in use, which fails its I/O
 *
 * Reports one part, whose detail describes any flush error. Errors:
 * - -EBUSY: the LUN is in use, and nothing was changed
 * - -ETIMEDOUT: the LUN is being detached, but the kernel has not removed its map or disks yet
 * - -ENOTCONN: the target is not logged in, and the LUN is not known
 */
int manager_lun_detach(struct manager *manager, const struct manager_lun *lun, bool force,
		       uint32_t timeout_ms, const struct manager_reply *reply, struct fault *fault);

/**
 * manager_lun_map - return the WWID of an attached LUN's map, or NULL if it has none. The string is
 * valid during this event loop iteration.
 */
const char *manager_lun_map(struct manager *manager, const struct manager_lun *lun,
			    struct fault *fault);

/**
 * manager_policy_set - set a map's path selection policy, apply it and store it. Vendor, product
 * and default policies can be set only in pathd.conf.
 * @policy: name, alias or number; NULL keeps the policy and changes only the settings
 * @settings: per-path settings; a path that is not listed is reset to unset with weight 0
 */
int manager_policy_set(struct manager *manager, const char *map, const char *policy,
		       const struct policy_path_setting *settings, size_t setting_count,
		       const struct manager_reply *reply, struct fault *fault);

/** manager_policy_reset - delete the map's stored policy, so that pathd.conf applies again. */
int manager_policy_reset(struct manager *manager, const char *map,
			 const struct manager_reply *reply, struct fault *fault);

/** Stored failback and no-path settings of a map, which override those in pathd.conf. */
struct manager_map_options {
	const enum policy_failback *failback; /* NULL: unchanged */
	const enum plane_no_path *no_path;    /* NULL: unchanged, unless ->no_path_auto */
	bool no_path_auto;                    /* revert no-path to pathd.conf */
	uint32_t no_path_timeout_ms;          /* with PLANE_NO_PATH_TIMEOUT; 1 .. 86400000 */
	/*
	 * Must be the only option, and is not stored. False acts like PLANE_NO_PATH_FAIL until the
	 * map is removed.
	 */
	const bool *queueing;
};

/** manager_map_set - change options of one map, apply them and store them. */
int manager_map_set(struct manager *manager, const char *map,
		    const struct manager_map_options *options, const struct manager_reply *reply,
		    struct fault *fault);

/**
 * manager_map_switch - ask the map's LUN to make a target port group active/optimized, and reply
 * once the LUN reports that state.
 * @path_id: a path in that group; NULL: the preferred group
 *
 * Returns 0, -ENOENT, -EOPNOTSUPP (no explicit ALUA), -EACCES (a reservation excludes this node),
 * -EALREADY, -EINVAL (no such group), -ENOTCONN (no working path to the group) or -ENOMEM.
 */
int manager_map_switch(struct manager *manager, const char *map, const uint32_t *path_id,
		       const struct manager_reply *reply, struct fault *fault);

/* ---- the node ---- */

/** manager_node_name - return the initiator name. The string is valid until the name is changed. */
const char *manager_node_name(const struct manager *manager);

enum manager_name_source {
	MANAGER_NAME_CONFIGURED, /* pathd.conf */
	MANAGER_NAME_STORED,     /* from the first start or manager_node_set_name() */
};

enum manager_name_source manager_node_name_source(const struct manager *manager);

/**
 * manager_node_set_name - validate, case-fold and store the initiator name for future logins.
 * Existing sessions keep the old name until they log in again. Returns -EPERM if pathd.conf sets
 * the name.
 */
int manager_node_set_name(struct manager *manager, const char *name,
			  const struct manager_reply *reply, struct fault *fault);

/** Default CHAP credentials. Only the target secret for all targets is supported. */
struct manager_chap_default {
	const char *target;          /* must be NULL: for all targets */
	bool incoming;               /* must be true: the secret authenticates the target */
	const char *user;            /* ignored */
	const struct secret *secret; /* NULL: remove the entry */
};

/**
 * manager_node_set_chap - set the default target secret for mutual CHAP in future logins. It is
 * stored sealed. Returns -EOPNOTSUPP if @chap->target is set or @chap->incoming is false.
 */
int manager_node_set_chap(struct manager *manager, const struct manager_chap_default *chap,
			  const struct manager_reply *reply, struct fault *fault);
