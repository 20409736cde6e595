/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * What the administrator writes: pathd.conf and conf.d/ *.conf (INI), read whole, checked whole,
 * then immutable. One table of options serves the parser, `pathd --help-config` and the test that
 * compares it with pathd.conf(5).
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "pathd/dsm-reservation.h"
#include "pathd/iscsi-login.h"
#include "pathd/login-options.h"
#include "pathd/plane.h"
#include "pathd/policy.h"

struct fault;
struct wishes;

#define CONFIG_PATH_MAX 108 /* run and state directory with room for a socket's name */
#define CONFIG_TEXT_MAX 256
#define CONFIG_PATTERNS_MAX 64 /* claim patterns, of each kind */
#define CONFIG_STORAGES_MAX 32

enum config_plane {
	CONFIG_PLANE_AUTO,
	CONFIG_PLANE_KERNEL,
	CONFIG_PLANE_ENGINE,
};

/** Most important first, as syslog(3) numbers them. */
enum config_log_level {
	CONFIG_LOG_ERROR = 3,
	CONFIG_LOG_WARNING = 4,
	CONFIG_LOG_NOTICE = 5,
	CONFIG_LOG_INFO = 6,
	CONFIG_LOG_DEBUG = 7,
};

/** Which sessions that were in the kernel before the daemon become its own. */
enum config_adopt {
	CONFIG_ADOPT_OURS, /* those of an earlier pathd */
	CONFIG_ADOPT_ALL,  /* iscsid's, too */
};

/** [daemon] */
struct config_daemon {
	enum config_plane plane;
	enum config_adopt adopt;
	bool beside_multipathd; /* run although multipathd or iscsid run, too */
	bool neighbours;        /* look for those that come later */
	enum config_log_level log_level;
	uint32_t busy_poll_us; /* 0 .. 1000 */
	char run_dir[CONFIG_PATH_MAX];
	char state_dir[CONFIG_PATH_MAX];
	char control_group[64]; /* members may use the control socket */
	bool others_read;       /* everybody may ask, not change */
};

/** [initiator] */
struct config_initiator {
	char name[ISCSI_NAME_SIZE]; /* canonical; "": the stored one, else from the host name */
	char alias[ISCSI_ALIAS_SIZE]; /* "": not sent */
};

#define CONFIG_DATA_DIGEST_AUTO 4 /* beside enum iscsi_digest_offer: the plane decides */

/** [session]: defaults of every session; what a portal, target or login says comes before. */
struct config_session {
	struct plane_session_timers timers;
	uint32_t reinstate_timeout_ms; /* nobody answers who could tell that lost writes are over */
	struct iscsi_offer offer;            /* but for its data digest: */
	unsigned int data_digest; /* enum iscsi_digest_offer, or CONFIG_DATA_DIGEST_AUTO */
	uint32_t login_timeout_ms;        /* connect and whole login */
	uint32_t response_timeout_ms;     /* each login response */
	uint32_t reconnect_min_ms;        /* first pause after a failed login; doubles up to */
	uint32_t reconnect_max_ms;        /* this one */
	uint32_t logout_drain_ms;         /* what is in flight may finish at logout */
	uint32_t scan_interval_ms;        /* REPORT LUNS; 0: only when the target tells of new units */
	enum login_scan_which scan;
	uint32_t queue_depth;             /* commands outstanding on one session; 1 .. 4096 */
	uint32_t login_concurrency;       /* logins at once, all targets */
	uint32_t max_logins_per_target;   /* logins at once, one target */
	bool coalesce;
	uint32_t coalesce_us;
	bool lun_reset;                   /* after an abort that failed, before the connection ends */
	bool ask_all_units;               /* what a session hears of changed LUNs counts for all */
};

/** [chap] */
struct config_chap {
	bool required;               /* sessions without CHAP are refused */
	bool allow_none;             /* one-way CHAP is left out where the target does not ask for it */
	unsigned int algorithms;     /* mask of 1 << iscsi_chap_algorithm */
	unsigned int exceptions;     /* mask of iscsi_chap_exception and secret_exception */
	char discovery_user[ISCSI_CHAP_USER_MAX + 1]; /* "": discovery without CHAP, unless the
							  portal has its own */
	char discovery_secret_file[CONFIG_TEXT_MAX];
	char target_secret_file[CONFIG_TEXT_MAX]; /* mutual: what targets prove themselves with,
						     where no other is stored; "": none */
};

/** When a flapping path is held back. */
struct config_marginal {
	uint32_t failures;  /* failures within the window; 0: never marginal */
	uint32_t window_ms;
	uint32_t hold_ms;   /* kept out of use so long */
};

/** How a path is tested. */
enum config_verify {
	CONFIG_VERIFY_TUR,  /* TEST UNIT READY */
	CONFIG_VERIFY_READ, /* and a read of the first block */
};

/** Are maps protected by persistent reservations, when [reservation] use=yes? */
enum config_protection {
	CONFIG_PROTECTION_NO,
	CONFIG_PROTECTION_YES,
	CONFIG_PROTECTION_SCSI2, /* as whoever uses the map reserves it, with SCSI-2 commands */
};

/** Which targets may show a map's unit. */
enum config_join {
	CONFIG_JOIN_AUTHENTICATED, /* that authenticate as its others do */
	CONFIG_JOIN_PROVEN,        /* and a new one only when its unit is seen to be the same */
	CONFIG_JOIN_ANY,
};

#define CONFIG_NO_PATH_AUTO 0 /* as long as is good for the map, see maps/no-path.c */
#define CONFIG_RETRY_AUTO 0   /* as the rule for each error says, see struct dsm_retries */

/** [map], and [device "VENDOR/PRODUCT"] on top: how maps are made and driven. */
struct config_map {
	const struct policy_ops *policy; /* NULL: policy_default() */
	enum policy_failback failback;
	bool alua_switch;       /* port groups are switched without a command, where a unit allows it */
	uint32_t alua_delay_ms; /* 100 .. 30000 */
	enum plane_no_path no_path;
	uint32_t no_path_timeout_ms; /* valid with PLANE_NO_PATH_TIMEOUT; or CONFIG_NO_PATH_AUTO */
	uint32_t rr_min_io;          /* 1 .. 1000 */
	enum config_verify verify_with;
	uint32_t verify_interval_ms; /* a test of each path; 0: never */
	struct config_marginal marginal;
	uint32_t recovery_interval_ms; /* longest pause between tests of a failed path */
	uint32_t retry_count;          /* or CONFIG_RETRY_AUTO */
	uint32_t retry_interval_ms;    /* likewise */
	bool allow_weak_id; /* units known by vendor, product and serial number only may be mapped */
	enum config_join join;
	bool allow_duplicate_luns; /* LUNs of one session with the same WWID are one logical unit */
	bool allow_second_user; /* of the unit, beside the map */
	char name_prefix[32]; /* map names: prefix and a number; "": the WWID is the name */
	bool read_only;
	enum config_protection reservation;
};

/** One [device "VENDOR/PRODUCT"]; patterns as fnmatch(3). */
struct config_device {
	char vendor[32];
	char product[64];
	struct config_map map; /* [map] with this section's options on top */
	unsigned int line;
};

/** A claim pattern: fnmatch(3) on vendor, product and transport ("iscsi", "*"). */
struct config_pattern {
	char vendor[32];
	char product[64];
	char transport[16];
};

/** Which transports' units become maps. */
enum config_transports {
	CONFIG_TRANSPORTS_AUTO,  /* iSCSI; of others what has two paths, or had a map before */
	CONFIG_TRANSPORTS_ISCSI, /* iSCSI; of others what an include names by its transport */
	CONFIG_TRANSPORTS_NONE,  /* none */
};

/** Targets that belong to one storage: patterns of their names, as fnmatch(3), between blanks. */
struct config_storage {
	char targets[CONFIG_TEXT_MAX];
};

/** [claim]: which units become maps: any include (none given: all) and no exclude. */
struct config_claim {
	struct config_pattern include[CONFIG_PATTERNS_MAX];
	size_t include_count;
	struct config_pattern exclude[CONFIG_PATTERNS_MAX];
	size_t exclude_count;
	struct config_storage storages[CONFIG_STORAGES_MAX];
	size_t storage_count;
	enum config_transports transports;
	bool management_units; /* units that are there to manage an array by, too */
};

/** Where cluster id and node id come from, unless they are set here. */
enum config_ids_source {
	CONFIG_IDS_STATIC,   /* this file, else what `pathctl node` set */
	CONFIG_IDS_COROSYNC, /* corosync's configuration */
};

/** [reservation]: who may write to units that several hosts share. */
struct config_reservation {
	bool use;            /* without ids nothing is registered, and the daemon says it */
	uint64_t cluster_id; /* 0: not set */
	uint16_t node_id;    /* 0: not set */
	enum config_ids_source ids_from;
	enum scsi_pr_type type; /* NONE: the best that the unit can */
	bool reserve;        /* keep a reservation; false: keys only */
	bool join;           /* register at first sight; false: wait for `pathctl pr join` */
	bool rejoin;         /* register again after the unit forgot all keys */
	bool aptpl;          /* ask the unit to keep keys over its power loss */
	enum dsm_reservation_abort abort;
	char arbiter[CONFIG_TEXT_MAX]; /* WWID of a map; "": none */
	struct config_storage missing[CONFIG_STORAGES_MAX]; /* a fence is complete without them */
	size_t missing_count;
	uint32_t check_interval_ms;  /* 1000 .. 60000 */
	uint32_t command_timeout_ms; /* 1000 .. 600000 */
};

/** [nbd] */
struct config_nbd {
	unsigned int socket_mode; /* octal rights */
	char socket_group[64];    /* "": the daemon's */
	bool structured_replies;
	bool multi_conn;
	uint32_t max_clients;     /* of one map */
	uint32_t memory_mib;
	uint32_t handshake_timeout_ms;
};

#define CONFIG_FILE_NAME_SIZE 272 /* "conf.d/" and a file's name */

/** A file as it was read. */
struct config_file {
	char name[CONFIG_FILE_NAME_SIZE]; /* as errors call it */
	char *text;                       /* NULL: it is not there, or could not be read */
	size_t length;
};

/** Everything; immutable once loaded. */
struct config {
	struct config_daemon daemon;
	struct config_initiator initiator;
	struct config_session session;
	struct config_chap chap;
	struct config_map map;
	struct config_claim claim;
	struct config_reservation reservation;
	struct config_nbd nbd;
	struct config_device *devices; /* in the order of the files; the last match counts */
	size_t device_count;
	struct wishes *wishes; /* what there should be, see wish.h; NULL: files say nothing of it */
	struct config_file *files; /* that it was read from, until config_keep_files(); the first is pathd.conf */
	size_t file_count;
};

/** config_new - the built-in defaults. NULL: out of memory. */
struct config *config_new(void);
void config_free(struct config *config);
void config_freep(struct config **config);

/**
 * config_load - read @path, then @dropin_dir/ *.conf in the order of their names; later values win.
 * @path: NULL or missing file: only when @must_exist is false
 * @dropin_dir: NULL or missing: none
 *
 * Returns 0 and *out, or -EINVAL (the first error, `weight=0: must be 1 to 1000, pathd.conf:12`)
 * or the errno of reading in @fault. Blocks: start-up, or a pool job on reload.
 */
int config_load(const char *path, bool must_exist, const char *dropin_dir, struct config **out,
		struct fault *fault);

/**
 * config_load_kept - the same at a start, which a mistake in @dropin_dir must not prevent: there a wrong file
 * says what it said when all were right last. One that is new, and wrong, says nothing.
 * @kept_dir: of config_keep_files()
 * @mistake: the first one, with what counts instead; code 0: there is none
 */
int config_load_kept(const char *path, bool must_exist, const char *dropin_dir, const char *kept_dir,
		     struct config **out, struct fault *mistake, struct fault *fault);

/**
 * config_keep_files - all of them are right: what conf.d/ has is copied to @kept_dir, where that is another
 * than before. Blocks. Returns 0, or -errno in @fault.
 */
int config_keep_files(struct config *config, const char *kept_dir, struct fault *fault);
void config_drop_files(struct config *config);

/**
 * config_load_files - from memory, in this order.
 * @wrong: which one an error is about; @count: all of them together
 */
int config_load_files(const struct config_file *files, size_t count, struct config **out, size_t *wrong,
		      struct fault *fault);

/** config_load_text - one file's content from memory; @name is what errors call it. */
int config_load_text(const char *name, const char *text, struct config **out,
		     struct fault *fault);

/**
 * config_keep_fixed - a reload: options of @new that take effect at start only get @old's values.
 *
 * Returns the first one (section.key) that had another value and needs a restart, or NULL. Static
 * storage.
 */
const char *config_keep_fixed(const struct config *old, struct config *new);

/** config_visit_changes - each option (section.key) that has another value now; "device": of such sections. */
void config_visit_changes(const struct config *old, const struct config *new,
			  void (*visit)(void *owner, const char *option), void *owner);

/** config_map_for - the map options of a unit; @vendor and @product as INQUIRY gave them, trimmed. */
const struct config_map *config_map_for(const struct config *config, const char *vendor,
					const char *product);

enum config_verdict {
	CONFIG_LEAVES,      /* the unit is left alone */
	CONFIG_TAKES_PAIRS, /* it becomes a map when it has a second path, or had a map before */
	CONFIG_TAKES,       /* it becomes a map */
};

/** config_claims_others - may units of other transports than iSCSI become maps? */
bool config_claims_others(const struct config *config);

/** config_claims - does the unit become a map? @transport: "iscsi", "fc", … */
enum config_verdict config_claims(const struct config *config, const char *vendor,
				  const char *product, const char *transport);

/** config_same_storage - does the administrator say that both targets belong to one storage? */
bool config_same_storage(const struct config *config, const char *target, const char *other);

/** config_may_be_missing - is a fence complete without this? @name: of a target, or a map's identity */
bool config_may_be_missing(const struct config *config, const char *name);

/** A row of the option table, for help and tests. */
struct config_option_info {
	const char *section;
	const char *key;
	char values[192];        /* "100 to 600000 milliseconds", "yes or no", "none, crc32c, …" */
	char default_value[CONFIG_TEXT_MAX]; /* as it would be written in the file */
	const char *help;        /* one line */
	bool live;               /* applied by a reload */
	const char *plane;       /* "engine" or "kernel": the other one does not look at it; NULL */
};

/** config_option_at - the @index'th option in the order of help; false at the end. */
bool config_option_at(size_t index, struct config_option_info *out);

/**
 * config_idle - what is not as usual and makes no difference, as @plane does not look at it:
 * "coalesce, rr-min-io". Allocates.
 */
void config_idle(const struct config *config, const char *plane, char *text, size_t size);

/** config_print_help - what `pathd --help-config` shows: all options as a commented file. */
void config_print_help(FILE *out);
