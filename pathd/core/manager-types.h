/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The types that the manager shares with its callers: its setup, and the arguments and replies of commands. */
#pragma once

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
struct dsm_node_list;
struct secret;
struct secret_key;
struct store;
struct system_maps;

/**
 * Queries the cluster software for the cluster ID and node ID. Returns 0, or a negative errno in
 * @fault; -EAGAIN means that the caller should retry later. May block.
 */
typedef int (*manager_ids_fn)(uint64_t *cluster_id, uint16_t *node_id, struct fault *fault);

#define MANAGER_CONFLICTS_MAX 2

/**
 * Checks for other programs that manage disks on this host. The entry of each program that
 * interferes with the maps gets -EBUSY and one sentence with the problem and the fix. The other
 * entries have code 0. May block.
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
	struct run_state *run_state; /* notes for the next daemon; or NULL */
	/* source of the initiator name on first start; NULL: generate one */
	const char *initiator_name_file;
	const char *boot_maps_file; /* file that lists the boot maps; NULL: none */
	const char *history_file;   /* must outlive ->pool; NULL: no incidents are recorded */
	const char *wwids_file;     /* see pathd/wwids-file.h; NULL: none */
	const char *bindings_file;  /* of multipath-tools; must outlive ->pool; NULL: none */
	const char *sysfs_root;     /* see host/adapter-flash.h; NULL: no flash */
	const struct system_maps *system_maps; /* maps that the OS runs on; NULL: none */
	/* early-boot instance; runs until the daemon with the stored state takes over */
	bool early;
	bool after_early;                /* this daemon has taken over from that instance */
	manager_ids_fn read_cluster_ids; /* used with ids-from=corosync */
	/*
	 * Adds the cluster software's node IDs to @out, and their @names. May block; may be NULL.
	 */
	void (*read_cluster_nodes)(struct dsm_node_list *out, char *names);
	manager_conflicts_fn check_conflicts; /* NULL: no conflict check */
};

/* ---- replies of asynchronous commands ---- */

/** A "part" is the result of a command for one object, such as a discovered target or a login. */
struct manager_part {
	const char *object; /* for example "127.0.0.1:3261" or a target name */
	const char *detail; /* the result, such as "session 3, 2 paths, 2 usable"; or NULL */
	const char *map;    /* the name of the map that a reload has changed; or NULL */
	bool has_session;
	uint32_t session_id;       /* valid if has_session */
	bool unchanged;            /* the object was already in the requested state */
	bool deferred;             /* the change applies only from the next login or table load */
	bool warning;              /* no result, but a likely mistake that ->detail describes */
	const struct fault *fault; /* NULL: success */
};

/** A device that a login or rescan provides, or the reason why a LUN or a target has none. */
struct manager_device {
	const char *target;
	bool has_lun;
	uint32_t lun;        /* valid if has_lun */
	const char *node;    /* block device or NBD socket; "": none */
	uint64_t size_bytes; /* of ->node */
	const char *detail;  /* human-readable; may be "" */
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
	/* Optional. A login or rescan then requires its devices, and reports each before ->done(). */
	void (*device)(void *owner, const struct manager_device *device);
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
	const char *iface_name; /* see struct plane_session_names; may be NULL */
	const char *adapter;    /* login: see adapter_check_login(); NULL: not specified */
	/* login, static target: names for new maps, each "LUN=NAME" */
	const char *const *lun_names;
	size_t lun_name_count;      /* 0: unchanged */
	bool persistent;            /* login: store it first, and repeat it at every start */
	bool persistent_only;       /* login: only store it, do not log in now */
	bool replace;               /* login: reset the options that are not in ->values */
	const char *file;           /* configuration file that declares it; NULL: a command */
	bool allow_unknown_portals; /* login: accept portals that are not known for the target */
	bool discovered;            /* login: the portals come from discovery, not from the user */
	bool transient;             /* portal, static target: do not store it */
	bool hidden; /* static target: no portals, only options to use once it is discovered */
};

/* ---- other arguments of commands ---- */

/** Selects sessions. NULL fields match any session. At least one must be set unless ->all is. */
struct manager_session_selector {
	const char *target;
	const char *portal;
	bool has_session;
	uint32_t session_id; /* valid if has_session */
	bool all;
	bool map_only;        /* rescan: if ->target is a map, check no other LUN */
	bool keep_used_paths; /* logout: remove no path from a map that is or may be in use */
	bool keep_required;   /* logout: required volumes and cluster disks count as in use */
	bool ignore_users;    /* logout: refuse nothing, and let maps in use wait for a new login */
	bool dry_run;         /* logout: only report what would be refused */
};

/** Identifies a LUN, either by its map or by target and LUN number. */
struct manager_lun {
	const char *map; /* name, alias or WWID; NULL: use ->target and ->lun */
	const char *target;
	uint32_t lun;
};

/* ---- the node ---- */

enum manager_name_source {
	MANAGER_NAME_CONFIGURED, /* pathd.conf */
	MANAGER_NAME_STORED,     /* from the first start or manager_node_set_name() */
};

/** The source of the cluster ID and node ID. */
enum manager_ids_source {
	MANAGER_IDS_NONE,       /* at least one ID is missing, so there is no key */
	MANAGER_IDS_CONFIGURED, /* pathd.conf */
	MANAGER_IDS_STORED,     /* manager_node_set_ids() */
	MANAGER_IDS_COROSYNC,
};

struct manager_node_ids {
	enum manager_ids_source source;
	uint64_t cluster_id; /* 0: not set */
	uint16_t node_id;    /* 0: not set */
};
