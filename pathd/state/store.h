/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * What commands create and must not be lost: STATE_DIR/pathd.db (SQLite, 0600, WAL,
 * synchronous=FULL). Read whole at start; changed by transactions that are on disk when they are
 * acknowledged. A change is submitted before the action it describes.
 *
 * Threads: open, load, apply and close block and belong to set-up and tear-down (or tests);
 * store_submit() belongs to the loop thread and never blocks.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "pathd/dsm-reservation.h"
#include "pathd/iscsi-login.h"
#include "pathd/login-options.h"
#include "pathd/plane.h"
#include "pathd/policy.h"
#include "secrets.h"

struct fault;
struct machine;
struct pool;
struct store;

#define STORE_WWID_SIZE 224 /* map identity text and the NUL */
#define STORE_POLICY_SIZE 32
#define STORE_FILE_SIZE 64
#define STORE_PATHS_MAX POLICY_PATHS_MAX
#define STORE_KEYS_MAX 32 /* our limit: of more nodes than that, the first ones by key */

/* ---- records: plain values, no pointers ---- */

/** How a login authenticates. Microsoft's AuthType. */
enum store_auth {
	STORE_AUTH_NONE = 0,
	STORE_AUTH_CHAP = 1,
	STORE_AUTH_MUTUAL = 2,
};

/** Name and secrets, always used together (never a user of one source with a secret of another). */
struct store_credentials {
	enum store_auth auth;
	char user[ISCSI_CHAP_USER_MAX + 1];        /* "": the initiator name */
	struct secret_sealed secret;               /* we prove ourselves */
	char target_user[ISCSI_CHAP_USER_MAX + 1]; /* mutual; "": any name of the target */
	struct secret_sealed target_secret;        /* mutual: the target proves itself; none: the
						      node's (struct store_node) */
	bool one_way; /* CHAP: a command has said so; a new secret alone does not make it mutual */
};

#define STORE_FROM_AUTH 0x20 /* beside the bits of options, which never have this one */

/** Options of a portal, a target or a login. Zeroed: nothing said. */
struct store_options {
	struct login_values values;
	bool has_auth; /* else authentication comes from the next source */
	struct store_credentials credentials;
	/* Of a login: what did not come with it, but from the portal that found its target, */
	uint32_t from_portal; /* as the bits of ->values.given, and STORE_FROM_AUTH; */
	uint32_t from_target; /* or from the target's entry by hand */
	char own_name[ISCSI_NAME_SIZE]; /* of a login: its initiator name for good; "": the node's */
};

/** A SendTargets portal, or an iSNS server, which has no options. Key: host and port. */
struct store_portal {
	struct iscsi_address address; /* no tag */
	char file[STORE_FILE_SIZE];   /* that says it; "": a command did */
	struct store_options options; /* for discovery, and source B for targets found through it */
};

/** A portal that is only spoken to through IPsec. Key: host and port. */
struct store_ipsec {
	struct iscsi_address address; /* numeric, no tag */
	struct secret_sealed key;     /* none: others see to the keys */
};

/** A target added by hand. Key: name. */
struct store_target {
	char name[ISCSI_NAME_SIZE];
	char alias[ISCSI_ALIAS_SIZE];
	bool hidden; /* only a source of options (C); not listed, not a place to log in to */
	bool has_address;
	struct iscsi_address address; /* valid if has_address; tag: its portal group */
	struct store_options options; /* source C */
};

/** A portal of such a target beside that one. Key: target name, host and port. */
struct store_target_portal {
	char target_name[ISCSI_NAME_SIZE];
	struct iscsi_address address; /* tag: its portal group */
};

/** A target portal that discovery found. Key: portal, target name, address host and port. */
struct store_discovered {
	struct iscsi_address portal;  /* that answered; no tag */
	char target_name[ISCSI_NAME_SIZE];
	struct iscsi_address address; /* of the target, with its tag */
	uint64_t found_s;             /* seconds since 1970 */
};

/** A login to be made again at a start: everything needed, as it was when it was made. */
struct store_login {
	uint64_t id; /* unique, never used again; from store_next_login_id() */
	char initiator_name[ISCSI_NAME_SIZE];
	char target_name[ISCSI_NAME_SIZE];
	struct iscsi_address address; /* tag: its portal group, if known */
	uint16_t slot;                /* which of the sessions to this target: gives the ISID */
	char from[PLANE_FROM_SIZE];   /* the interface to leave by, as it was said; "": any */
	bool awaited; /* somebody has been there, or it was named: it is missed while it is away */
	char file[STORE_FILE_SIZE];   /* that says it; "": a command did */
	struct store_options options; /* merged: nothing of portals or targets is needed any more */
	char boot[DSM_RESERVATION_BOOT_SIZE]; /* only in this boot of the node; "": at each start */
	bool former; /* not to be made: credentials of before, for the login with this slot */
};

/** An ISID in use for ever. Key: initiator name, target name, slot. */
struct store_isid {
	char initiator_name[ISCSI_NAME_SIZE];
	char target_name[ISCSI_NAME_SIZE];
	uint16_t slot;
	struct iscsi_isid isid;
};

/** What stands for a portal group tag (0 .. 65535) where there is not just one. */
enum {
	STORE_GROUP_UNKNOWN = 0x10000, /* nobody has told it */
	STORE_GROUP_SEVERAL = 0x10001,
};

/** A nexus that may have writes. */
struct store_open_nexus {
	struct store_isid key; /* without the ISID */
	uint32_t portal_group; /* that they went to: a tag, or STORE_GROUP_… */
};

/** Which settings of a map an administrator made. A mask. */
enum store_map_field {
	STORE_MAP_POLICY = 0x1, /* explicitly set: comes before vendor/product and default */
	STORE_MAP_FAILBACK = 0x2,
	STORE_MAP_NO_PATH = 0x4,
};

/** A map's settings. Key: wwid. A record also keeps the map's name for ever. */
struct store_map {
	char wwid[STORE_WWID_SIZE];
	char name[PLANE_NAME_MAX];  /* "mpath0"…; given once */
	char alias[PLANE_NAME_MAX]; /* the administrator's; "" none */
	unsigned int specified;     /* mask of store_map_field */
	char policy[STORE_POLICY_SIZE];
	enum policy_failback failback;
	enum plane_no_path no_path;
	uint32_t no_path_timeout_ms;
};

/** What is set for one path of a map. Key: wwid, target name, portal (host and port). */
struct store_path {
	char wwid[STORE_WWID_SIZE];
	char target_name[ISCSI_NAME_SIZE];
	struct iscsi_address address; /* of the session */
	enum policy_role role;
	bool preferred;
	uint32_t weight;
};

/** A target that has shown a map's unit; the first is the one that it was made for. Key: both texts. */
struct store_map_target {
	char wwid[STORE_WWID_SIZE];
	char target_name[ISCSI_NAME_SIZE]; /* of other transports: the port */
	enum store_auth auth;              /* how its session authenticated */
};

/** The LUN at which a target presents a map's logical unit. Key: both texts. */
struct store_map_lun {
	char wwid[STORE_WWID_SIZE];
	char target_name[ISCSI_NAME_SIZE];
	uint64_t lun;    /* the 8 bytes of REPORT LUNS */
	bool duplicated; /* the target also presents another LUN with this WWID */
};

/** A map that services need. Key: wwid. */
struct store_binding {
	char wwid[STORE_WWID_SIZE];
};

/** A unit that somebody attached or detached. Key: target name and LUN. */
struct store_unit {
	char target_name[ISCSI_NAME_SIZE];
	uint32_t lun;               /* the number that people use */
	char wwid[STORE_WWID_SIZE]; /* what was there then; "": nobody has seen it yet */
	bool wanted;                /* false: detached */
};

/** A target's strongest CHAP algorithm seen: no weaker one is accepted later. Key: target name. */
struct store_chap_memory {
	char target_name[ISCSI_NAME_SIZE];
	uint8_t algorithm; /* enum iscsi_chap_algorithm */
};

/** The number of a slot's session, where it is not the one that its ISID gives it. Key: target name, slot. */
struct store_session_number {
	char target_name[ISCSI_NAME_SIZE];
	uint16_t slot;
	uint16_t number;
};

/** A target that spells its name otherwise than it is known here. Key: target name. */
struct store_spelling {
	char target_name[ISCSI_NAME_SIZE];
	char spelling[ISCSI_NAME_SIZE];
};

/** What this node wants of a protected unit. Key: wwid. Stays when the unit's map is removed. */
struct store_reservation {
	char wwid[STORE_WWID_SIZE];
	struct dsm_reservation_record record;
};

/** Keys on a unit as they were read once, each with the number of nexuses that had it. */
struct store_keys {
	uint32_t generation;
	uint32_t count; /* of those below */
	uint64_t keys[STORE_KEYS_MAX];
	uint32_t registrations[STORE_KEYS_MAX];
};

enum store_fence_state {
	STORE_FENCE_OPEN,     /* still to be carried out: before that the unit is not used again */
	STORE_FENCE_DONE,
	STORE_FENCE_SUFFERED, /* the victim is this node */
	STORE_FENCE_OVER,     /* whoever the victim was, it has been let in again */
	STORE_FENCE_GIVEN_UP, /* an administrator took an open one back */
};

/** The last fence of a node on one unit. Key: wwid and victim. */
struct store_fence {
	char wwid[STORE_WWID_SIZE];
	uint64_t victim; /* its key */
	enum store_fence_state state;
	char who[64];        /* ordered it; of this node: the nodes that were in then */
	uint64_t ordered_us; /* since 1970; SUFFERED: when it was noticed */
	uint64_t ended_us;   /* 0: not yet */
	bool met;            /* the victim's key was there */
	enum dsm_reservation_ending ending; /* of the victim's commands */
	char result[160];    /* in words */
	struct store_keys before;
	struct store_keys after;
};

/** The node: one record, always there. */
struct store_node {
	char name[ISCSI_NAME_SIZE]; /* "": from the configuration or the host name */
	uint32_t host_random; /* 24 bits, drawn when the database was made, or copied to this host */
	struct secret_sealed target_secret; /* mutual CHAP: the one secret for all targets */
	struct secret_sealed file_secret; /* the same, as target-secret-file had it when it was read last */
	uint64_t cluster_id; /* of reservation keys; 0: not set */
	uint16_t node_id;    /* 0: not set */
};

/* ---- open and read ---- */

/**
 * store_open - open or make the database; upgrades an older schema, checks integrity.
 * @state_dir: made (0700) if missing
 *
 * Returns 0 and *out, or in @fault: -EUCLEAN damaged, or gone while its copy is there; -ENOTSUP made
 * by a newer pathd; -EBUSY another daemon has it; -EACCES, -EIO, -ENOSPC as they are.
 */
int store_open(const char *state_dir, struct store **out, struct fault *fault);

/** store_open_on - the same, on this machine. */
int store_open_on(const char *state_dir, const struct machine *machine, struct store **out,
		  struct fault *fault);

/**
 * store_check_version - -ENOTSUP: made by a newer pathd, so this one would not start. While another one runs,
 * too; what else may be wrong only store_open() finds.
 */
int store_check_version(const char *state_dir, struct fault *fault);

/**
 * store_was_copied - the folder came from another machine: it has new ISIDs, and nothing is known of
 * writes that may be on their way. Two hosts with the same ones would end each other's sessions. Where that
 * machine had a reservation key, this one counts as its twin.
 */
bool store_was_copied(const struct store *store);

/** store_keep_copy - renew the older copy of the database, in the pool. Never blocks. */
void store_keep_copy(struct store *store);

/**
 * store_keep_last_copy - renew it at an end in order, when the pool is gone. Blocks, on the disk that
 * store_close() writes the same changes to. Not where the daemon began with more than the copy has, unless
 * store_keep_copy() came since: that state may end each start after a while, and this one was only stopped first.
 */
void store_keep_last_copy(struct store *store);

/** store_copy_hint - what to do about a damaged database. */
void store_copy_hint(const char *state_dir, char *text, size_t size);

/**
 * store_restore - put the copy in the place of the database, which is kept as pathd.db.damaged. Blocks;
 * no daemon may run. Where this node had a reservation key it counts as fenced afterwards.
 */
int store_restore(const char *state_dir, struct fault *fault);

/** store_attach - from now on store_submit() runs changes in @pool (its STORE lane). */
void store_attach(struct store *store, struct pool *pool);

/** Closes. With a pool attached: after pool_free(), so that all submitted changes are done. */
void store_close(struct store *store);

/** All that the database holds; arrays in the order of creation. */
struct store_image {
	struct store_node node;
	struct store_portal *portals;
	size_t portal_count;
	struct store_portal *isns_servers;
	size_t isns_server_count;
	struct store_ipsec *ipsecs;
	size_t ipsec_count;
	struct store_target *targets;
	size_t target_count;
	struct store_target_portal *target_portals;
	size_t target_portal_count;
	struct store_discovered *discovered;
	size_t discovered_count;
	struct store_login *logins;
	size_t login_count;
	struct store_isid *isids;
	size_t isid_count;
	struct store_open_nexus *open_nexuses;
	size_t open_nexus_count;
	struct store_map *maps;
	size_t map_count;
	struct store_path *paths;
	size_t path_count;
	struct store_map_target *map_targets;
	size_t map_target_count;
	struct store_map_lun *map_luns;
	size_t map_lun_count;
	struct store_binding *bindings;
	size_t binding_count;
	struct store_unit *units;
	size_t unit_count;
	struct store_chap_memory *chap_memory;
	size_t chap_memory_count;
	struct store_session_number *session_numbers;
	size_t session_number_count;
	struct store_spelling *spellings;
	size_t spelling_count;
	struct store_reservation *reservations;
	size_t reservation_count;
	struct store_fence *fences;
	size_t fence_count;
};

/** store_load - read everything. @out: zeroed by the caller; freed by store_image_free(). */
int store_load(struct store *store, struct store_image *out, struct fault *fault);
void store_image_free(struct store_image *image);

/** The next unused login id; the loop counts on by itself from what it got. Never blocks. */
uint64_t store_next_login_id(struct store *store);

/* ---- change ---- */

enum store_change_kind {
	STORE_PUT_PORTAL,          /* insert or replace; so are all PUTs */
	STORE_REMOVE_PORTAL,       /* or iSNS server, and what it discovered; key fields of .portal */
	STORE_PUT_ISNS_SERVER,     /* .portal */
	STORE_PUT_IPSEC,
	STORE_REMOVE_IPSEC,        /* .ipsec.address */
	STORE_PUT_TARGET,          /* it has no portals beside its own then */
	STORE_REMOVE_TARGET,       /* .target.name */
	STORE_PUT_TARGET_PORTAL,   /* -ENOENT if there is no such target */
	STORE_PUT_DISCOVERED,
	STORE_CLEAR_DISCOVERED,    /* all of .discovered.portal */
	STORE_PUT_LOGIN,
	STORE_REMOVE_LOGIN,        /* .login.id */
	STORE_AWAIT_LOGIN,         /* the same, unless it was removed: it is awaited from now on */
	STORE_PUT_ISID,            /* -EEXIST if the key has another ISID, or the ISID another key */
	STORE_REPLACE_ISID,        /* the same, but what is in its way goes: a session has it already */
	STORE_OPEN_NEXUS,          /* it may have writes from now on, or has them in another portal group */
	STORE_CLOSE_NEXUS,         /* it has ended, and none are on their way; .open_nexus.key */
	STORE_PUT_MAP,
	STORE_REMOVE_MAP,          /* .map.wwid, with its paths, targets and binding */
	STORE_PUT_PATH,            /* -ENOENT if there is no such map */
	STORE_REMOVE_PATHS,        /* all of .path.wwid */
	STORE_PUT_MAP_TARGET,      /* -ENOENT as above */
	STORE_PUT_MAP_LUN,         /* -ENOENT as above */
	STORE_PUT_BINDING,         /* -ENOENT as above */
	STORE_REMOVE_BINDING,
	STORE_PUT_UNIT,
	STORE_REMOVE_UNIT,         /* key fields of .unit */
	STORE_PUT_CHAP_MEMORY,
	STORE_PUT_SESSION_NUMBER,
	STORE_PUT_SPELLING,
	STORE_PUT_RESERVATION,
	STORE_REMOVE_RESERVATION,  /* .reservation.wwid */
	STORE_PUT_FENCE,           /* -ENOENT if there is no such map */
	STORE_PUT_NODE,            /* host_random and file_secret are left alone */
	STORE_PUT_FILE_SECRET,     /* .node.file_secret */
};

struct store_change {
	enum store_change_kind kind;
	union {
		struct store_portal portal;
		struct store_ipsec ipsec;
		struct store_target target;
		struct store_target_portal target_portal;
		struct store_discovered discovered;
		struct store_login login;
		struct store_isid isid;
		struct store_open_nexus open_nexus;
		struct store_map map;
		struct store_path path;
		struct store_map_target map_target;
		struct store_map_lun map_lun;
		struct store_binding binding;
		struct store_unit unit;
		struct store_chap_memory chap_memory;
		struct store_session_number session_number;
		struct store_spelling spelling;
		struct store_reservation reservation;
		struct store_fence fence;
		struct store_node node;
	};
};

/**
 * store_apply - carry out all @changes or none; on disk when it returns 0. Blocks.
 * Removing what is not there is no error. Errors: -EEXIST, -ENOENT as above; -EIO, -ENOSPC.
 */
int store_apply(struct store *store, const struct store_change *changes, size_t count,
		struct fault *fault);

/** @code: 0 or as store_apply(); @fault valid when negative. In the loop thread. */
typedef void (*store_done_fn)(void *owner, int code, const struct fault *fault);

/**
 * store_submit - the same in the pool, in the order of submission; several waiting submissions
 * share one write to disk. @changes are copied; done() may be NULL.
 *
 * Returns 0, or -ENOMEM (then done() is not called).
 */
int store_submit(struct store *store, const struct store_change *changes, size_t count,
		 store_done_fn done, void *owner);
