/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Test fixture for the manager. It has a minimal iSCSI target for logins and SendTargets, and a
 * fake data plane that responds to SCSI commands from a table of LUNs and records the calls it
 * gets. Everything runs in the test's single event loop.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/list.h"
#include "core/describe.h"
#include "core/views.h"
#include "config/config.h"
#include "host/system-maps.h"
#include "manager/manager.h"

struct store_change;

#define FIXTURE_PORTALS 4
#define FIXTURE_LUNS 68
#define FIXTURE_PORT_LUNS 24 /* a non-iSCSI port has only this many LUNs */
#define FIXTURE_TARGET "iqn.2026-01.org.example:rig"
#define FIXTURE_SESSIONS 64
#define FIXTURE_PATHS 16
#define FIXTURE_FOUND_MAX 16

/** How a portal behaves. */
enum fixture_portal_behavior {
	FIXTURE_PORTAL_ACCEPTS,
	FIXTURE_REFUSES,             /* closes each connection immediately */
	FIXTURE_PORTAL_UNRESPONSIVE, /* reads requests and never responds */
	FIXTURE_DENIES,              /* login status 0202 */
	FIXTURE_FAILS,               /* login status 0301 */
	FIXTURE_MOVED, /* login status 0101: redirects to the next portal, wrapping around */
	FIXTURE_MOVED_PERMANENTLY, /* the same with 0102 (permanent) */
};

struct fixture_portal {
	struct fixture *fixture;
	int fd;
	uint16_t port;
	uint16_t tag;         /* portal group tag, reported at login */
	unsigned int gateway; /* portals with the same number and tag share their sessions */
	enum fixture_portal_behavior behavior;
	uint8_t status;       /* of every SCSI command on the manager's own connections */
	bool closes_sessions; /* directly after the login */
	unsigned int refusals;
	const char *listed_as;      /* in SendTargets; NULL: its own address; "": omitted */
	unsigned int discoveries;   /* SendTargets requests */
	unsigned int logins;        /* accepted logins of normal sessions */
	unsigned int ordered;       /* ORDERED reads on the manager's own connections */
	bool digest_requested;      /* a login offered DataDigest=CRC32C,None */
	bool digest_required;       /* a login has offered only CRC32C */
	const char *user;           /* the only accepted CHAP name; NULL: any */
	bool open_discovery;        /* discovery sessions need no CHAP */
	bool only_md5;              /* rejects a CHAP_A list that does not start with MD5 */
	const char *initiator;      /* the only initiator name in its ACL; NULL: no ACL */
	unsigned int foreign_count; /* logins rejected by the three settings above */
	bool hangs_up;              /* rejects them by closing the connection */
	uint8_t last_isid[6];
	uint8_t discovery_isid[6];
	struct list connections;
};

/** A logical unit. Every portal presents the same one. */
struct fixture_lun {
	bool present;
	bool silent;       /* responds to no command */
	bool stuck;        /* ORDERED commands hang, as if behind an older write */
	uint8_t naa;       /* last byte of its NAA designator */
	bool unregistered; /* the NAA has no IEEE OUI, so it is not globally unique */
	bool nameless;     /* has no VPD pages: no NAA and no serial number */
	uint8_t local_naa; /* last byte of an additional NAA 3 designator; 0: none */
	const char *t10;   /* an additional T10 vendor ID; NULL: none */
	bool no_naa;       /* has only the additional designators */
	char serial;       /* replaces the first character of its serial number; 0: nothing */
	uint64_t blocks;
	uint8_t device_type;
	const char *vendor;   /* 8 characters; NULL: EXAMPLE */
	const char *product;  /* 16 characters; NULL: RIG DISK */
	const char *revision; /* 4 characters; NULL: 1.00 */
	/* unit attention for the next command of each session with attention_due; 0: none */
	uint8_t attention_asc, attention_ascq;
	unsigned int busy_pages;    /* this many VPD requests get TASK SET FULL */
	unsigned int busy_commands; /* this many commands complete with BUSY */
	bool stopped;               /* TEST UNIT READY gets 2/04/02 until START STOP UNIT */
	bool only_capacity_10;      /* READ CAPACITY (16) fails without sense data */
	bool timed_out;             /* every command times out immediately */
	unsigned int ignored;       /* commands that got no response */
};

/** How the LUNs appear on one session, if that differs from struct fixture_lun. */
struct fixture_view {
	uint64_t blocks; /* 0: as the LUN has */
	bool write_protected;
	bool write_through; /* WCE=0 */
	bool fua;
	uint32_t offline_luns;   /* a bit for each of the first 32 LUNs whose reads get NOT READY */
	uint8_t read_status;     /* if not GOOD, the status of every read */
	bool drops_large_frames; /* transfer tests get no response until the connection is lost */
	bool ignores_port_groups;    /* REPORT TARGET PORT GROUPS gets no response */
	bool port_groups_busy;       /* it gets BUSY */
	unsigned int transfer_tests; /* counts those that were sent */
	bool ping_data;              /* the last one had NOP-Out data */
	uint32_t hidden_luns;        /* a bit for each of the first 32 LUNs that is not presented */
};

struct fixture_session {
	uint32_t nexus;   /* 0: not attached */
	uint32_t drained; /* last nexus passed to session_drained() */
	bool barrier;     /* an ORDERED read is outstanding */
	bool left;        /* closed by a Logout, so it has no unacknowledged writes */
	uint32_t logouts;
	uint32_t unresponsive_ms; /* before its connection timed out */
	bool unresponsive;
	uint16_t time2wait_s; /* Time2Wait in the Logout Response */
	uint8_t isid[6];
	bool crowded;             /* the last attach was part of a login burst */
	uint32_t path_timeout_ms; /* most recent value */
	bool attention_due;
	bool deaf; /* all commands except REPORT LUNS time out */

	struct plane_session_names names;

	/* Used only when the fixture acts as the kernel data plane: */
	bool kept; /* survives a connection loss or a daemon exit */
	unsigned int forgets;
	struct iscsi_negotiated negotiated;
	unsigned int kernel_logins;                    /* number of login_open() calls */
	const struct plane_login_events *login_events; /* NULL: no login is open */
	void *login_owner;
	struct sd_event_source *login_io;
	int login_fd;
	uint8_t login_pdu[48 + 8192];
	size_t login_length;
	bool is_port;     /* a non-iSCSI port, described by ->found */
	bool port_failed; /* for session_stats() and lun_awaits_port() */
	struct plane_found found;
	unsigned int luns; /* bitmask of LUNs that have a disk */
};

/** A session or port that existed before the daemon started. */
struct fixture_found {
	struct plane_found found;
	bool vanishes;       /* adoption fails because it has disappeared */
	unsigned int luns;   /* bitmask of LUNs that have a disk */
	uint32_t session_id; /* session that adopted it; 0: none */
};

struct fixture_kernel {
	struct sd_event_source *turn;
	struct fixture_found found[FIXTURE_FOUND_MAX];
	size_t found_count;
	unsigned int adoption_ends;
	uint64_t outage_id;       /* of every session; 0: none */
	bool expects_no_queueing; /* map_expect() must get PLANE_NO_PATH_FAIL */
	unsigned int lun_deletes;
	unsigned int lun_releases;
	uint64_t disk_writes;   /* what lun_stats() reports for every disk */
	uint32_t disk_inflight; /* likewise */
	bool disks_offline;
	/* bitmask of LUNs whose disks are no longer listed but still exist */
	unsigned int ending_luns;
	bool one_vanishes; /* the first session left at close disappears before adoption */
	bool map_in_use;   /* maps can only be removed with force */
	/* map removals are not reported until on_turn() runs with this cleared */
	bool removals_hang;
	bool has_no_maps;          /* no map gets a dm device */
	bool has_backlog;          /* routine commands wait for a worker */
	bool has_no_nodes;         /* maps have no device node yet */
	uint32_t has_node;         /* id of a map that is exempt from ->has_no_nodes */
	unsigned int nodes_missed; /* map_ready() calls that returned false */
	uint32_t users;            /* user count reported by map_refresh_clients() */
	uint32_t used_map;         /* the only map that has users and is in use; 0: all maps */
	uint32_t looked_at[8];
	size_t looked_count;
	unsigned int looks;             /* number of map_refresh_clients() calls */
	bool user_checks_hang;          /* map_refresh_clients() never reports a result */
	unsigned int users_close_after; /* ->users drops to 0 after this many checks; 0: never */
	uint32_t held_session;          /* session with a disk that is used directly; 0: none */
	unsigned int held_lun;          /* LUN of that disk */
	unsigned int held_for;          /* the disk is free after this many checks; 0: never */
	unsigned int disks_unknown;     /* this many check_disks() calls return -EAGAIN */
	unsigned int expected_maps;
	uint32_t expected_timeout_ms; /* 0: no limit */
	char expected_wwid[128];      /* WWID from the last lun_expect(); "": none or cancelled */
	uint32_t removals[8];
	size_t removal_count;
	char udev_identity[264];
	bool reports_attentions; /* unit attentions are also reported as kernel events */
	char found_name[128];    /* name of an existing map that matches any WWID; "": none */
};

struct fixture_map {
	bool present;
	uint32_t id;
	char name[128];
	char identity[128];
	char policy[32];
	uint32_t no_path_timeout_ms;
	uint64_t blocks;
	struct plane_lun lun;
	size_t mismatched_count;
	bool blocked;
	bool has_reserve;
	enum plane_no_path no_path;
	unsigned int publications;
	unsigned int resets; /* resets of the longest I/O time */
	uint32_t queued;     /* requests that wait for a path */
	size_t path_count;   /* usable paths */
	struct plane_path paths[FIXTURE_PATHS];
	size_t idle_count; /* paths that are listed but not usable */
	struct plane_path idle_paths[FIXTURE_PATHS];
};

struct fixture {
	struct sd_event *event;
	struct pool *pool;
	struct store *store;
	struct secret_key *key;
	struct run_state *run_state;
	char boot_id[2]; /* of the run state */
	struct config *config;
	struct manager *manager;
	struct plane_ops ops;
	struct plane_host_ops host;           /* ->ops.host of a kernel data plane */
	const char *wwids_file;               /* applies from the next start */
	const char *host_name_file;           /* applies to the first start only */
	manager_ids_fn read_cluster_ids;      /* used with ids-from=corosync */
	manager_conflicts_fn check_conflicts; /* NULL: no check for conflicting services */
	char known_file[96];                  /* file that lists the boot maps; "": none */
	char history_file[96];                /* applies from the next start; "": none */
	struct system_maps system_maps;
	bool early;
	struct fixture_kernel kernel;
	char state_dir[64];
	struct fixture_portal portals[FIXTURE_PORTALS];
	bool reinstates;             /* a login closes older connections with its ISID */
	unsigned int portals_listed; /* in the SendTargets response */
	const char *shown_to;        /* the only initiator that sees the LUNs; NULL: all */
	const char *spelling; /* target name, which logins must match exactly; NULL: FIXTURE_TARGET */
	struct fixture_lun luns[FIXTURE_LUNS];
	struct fixture_session sessions[FIXTURE_SESSIONS];
	struct fixture_view views[FIXTURE_SESSIONS]; /* by session id; kept over a restart */
	struct fixture_map maps[FIXTURE_LUNS * 2];
	unsigned int stats_read; /* session_stats() and map_stats() calls */
	const struct plane_config *plane;
	const struct plane_events *events;
	unsigned int commands;           /* SCSI commands executed */
	unsigned int max_batch_commands; /* most commands on session 1 in one loop iteration */
	unsigned int barriers;           /* ORDERED commands executed */
	bool commands_hang;              /* a logout drops the connection instead */
	/* connection losses leave no unacknowledged write; if false, one to LUN 0 */
	bool no_unacked_writes;
	bool all_luns_unacked;    /* they leave an unacknowledged write to every LUN */
	unsigned int ready_tests; /* TEST UNIT READY commands executed */
	unsigned int inquiries;   /* INQUIRY commands executed */
	/* block the loop this long in the next TEST UNIT READY with ->bring_up set */
	unsigned int stall_ms;
	unsigned int flushes;      /* SYNCHRONIZE CACHE commands executed */
	unsigned int flushes_hang; /* bitmask of sessions on which flushes never complete */
	unsigned int flushes_out;  /* bitmask of sessions with such a flush outstanding */
	uint64_t revalidation_seq; /* number of LUN changes reported to the manager */
	bool killed; /* the next close acts like a crash and changes nothing on disk */
	bool has_writes_in_flight;  /* writes are in flight during a clean shutdown */
	unsigned int empty_luns;    /* number of LUNs without a logical unit, listed first */
	bool lists_lun_0;           /* list LUN 0 even if it has no logical unit */
	unsigned int lists;         /* REPORT LUNS responses sent */
	unsigned int lists_lost;    /* this many REPORT LUNS commands are lost first */
	bool report_luns_clears_ua; /* REPORT LUNS clears unit attentions, as in SAM-5 */
	bool alua; /* each session is a port group whose number is the session id */
	uint8_t alua_states[FIXTURE_SESSIONS];
	bool alua_explicit;
	unsigned int switches;    /* SET TARGET PORT GROUPS commands, to any LUN */
	unsigned int reads;       /* test reads of the first block */
	uint64_t path_reads;      /* if not 0, path_stats() reports it and increments it */
	uint32_t path_read_bytes; /* the size of each of those reads */
	bool reads_hang;          /* reads time out, as if large packets were dropped */
	bool reads_wait;          /* reads never complete, as on a slow disk */
	unsigned int foreign;     /* bitmask of sessions whose controller does not own the LUNs */
	/* bitmask of sessions on which all LUNs map to the last logical unit */
	unsigned int other_lun;
	bool reads_fail;         /* reads return MEDIUM ERROR */
	bool alua_transitioning; /* reads return NOT READY, ALUA state transition */
	bool isid_used_early;    /* a login used an ISID that was not on disk yet */
};

/** Create a fixture with an empty state directory and open the manager. Fails the test on error. */
struct fixture *fixture_new(void);
/**
 * Like fixture_new(), with a fake kernel data plane. @prepare, if not NULL, is called before the
 * manager is opened.
 */
struct fixture *fixture_new_kernel(void (*prepare)(struct fixture *fixture));
void fixture_free(struct fixture *fixture);

/** Close the manager and reopen it with the same state directory. */
void fixture_restart(struct fixture *fixture);
/** Like fixture_restart(), but call @between while there is no manager. */
void fixture_restart_after(struct fixture *fixture, void (*between)(struct fixture *fixture));
/**
 * Like fixture_restart_after(), but the kernel also loses its sessions and maps. The caller changes
 * ->boot_id. @between can use ->key. With @is_new_host, the state database is deleted.
 */
void fixture_boot(struct fixture *fixture, void (*between)(struct fixture *fixture),
		  bool is_new_host);
/** Like fixture_restart(), but run @sql on the state database in between. */
void fixture_restart_changed(struct fixture *fixture, const char *sql);

/** Format the address and port of a portal in @text and return @text. */
const char *fixture_portal_name(const struct fixture *fixture, unsigned int portal, char text[32]);

/** Apply @change directly to the state database, without notifying the manager. */
void fixture_store(struct fixture *fixture, const struct store_change *change);

/**
 * Run the event loop until @done returns true, and fail the test after 60 s. If @done is NULL, run
 * until the loop is idle.
 */
void fixture_run(struct fixture *fixture, bool (*done)(struct fixture *fixture));

/** The result of a manager command. fixture_wait() runs the event loop until it is complete. */
struct fixture_command_result {
	bool done;
	unsigned int parts;
	unsigned int failed_parts;
	bool changed; /* as in the reply to a reload */
	unsigned int warnings;
	unsigned int unneeded; /* parts that changed nothing */
	int code;
	int cause;
	char text[FAULT_TEXT_MAX];
	char last_object[256];
	char last_detail[256];
	char last_map[256];
};

struct manager_reply fixture_reply(struct fixture_command_result *result);
void fixture_wait(struct fixture *fixture, struct fixture_command_result *result);

/** Discover the target through portal 0 and log in to all portals. The maps exist afterwards. */
void fixture_log_in(struct fixture *fixture, const struct manager_login_options *options);
/** Count the sessions that authenticated with CHAP. */
size_t fixture_count_chap(struct fixture *fixture);
/** Set the secret that targets authenticate with in mutual CHAP. NULL removes it. */
void fixture_set_target_secret(struct fixture *fixture, const struct secret *secret);

/**
 * Add a non-iSCSI port with the LUNs in the bitmask @luns. With fixture_port() the manager finds the
 * port when it opens. fixture_hotplug_port() notifies a running manager.
 */
void fixture_port(struct fixture *fixture, uint32_t key, const char *name, unsigned int luns);
void fixture_hotplug_port(struct fixture *fixture, uint32_t key, const char *name,
			  unsigned int luns);

/** Report a LUN change on this session, so that the manager must revalidate the LUNs. */
void fixture_report_lun_change(struct fixture *fixture, uint32_t session_id);

/** Simulate the loss of a session's connection. */
void fixture_lose(struct fixture *fixture, uint32_t session_id, enum plane_down reason);

struct fixture_map *fixture_map(struct fixture *fixture, const char *name);
struct fixture_map *fixture_map_by_id(struct fixture *fixture, uint32_t map_id);
const struct plane_path *fixture_map_path(const struct fixture_map *map, uint32_t session_id);

/**
 * fixture_json_field - return a value from a JSON description as text, or "" if it is missing.
 * @path: a JSON pointer, such as "/0/state"
 *
 * Releases @description. The text is valid until the next call.
 */
const char *fixture_json_field(struct json_object *description, const char *path);
/** Like fixture_json_field(), for a member of a session ("agreed/data_digest") or of the first map. */
const char *fixture_session_field(struct fixture *fixture, uint32_t session_id, const char *member);
const char *fixture_map_field(struct fixture *fixture, const char *member);
/** Return the length of the array at @path ("": @description itself) and release @description. */
size_t fixture_count(struct json_object *description, const char *path);

/** Close the connections of @portal. The fake data plane does not notice that. */
void fixture_portal_disconnect(struct fixture_portal *portal);
