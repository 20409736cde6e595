/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* struct manager and its parts: the state that exists once per daemon. */
#pragma once

#include <systemd/sd-event.h>

#include "command.h"
#include "conditions.h"
#include "config/config.h"
#include "manager-types.h"
#include "pathd/cause.h"
#include "pathd/dsm-path.h"
#include "store/isids.h"
#include "host/known-hosts.h"
#include "util/hash.h"

struct admission;
struct corosync_watch;
struct boot_maps_writer;
struct conflict_monitor;

struct manager_node {
	struct event_origin origin;
	uint64_t key;                            /* this node's reservation key; 0: it has no IDs */
	char boot_id[DSM_RESERVATION_BOOT_SIZE]; /* the kernel's boot ID */
	struct manager_node_ids ids;             /* the IDs that form the reservation key */
	struct corosync_watch *corosync;         /* NULL: the IDs are not from corosync */
	char name[ISCSI_NAME_SIZE];
	enum manager_name_source source;
	struct store_node stored;
	struct interned_name *names;  /* current and former names; see node_intern_name() */
	struct store_node planned;    /* ->stored with the pending changes applied */
	unsigned int pending_changes; /* number of changes being stored, in order */
	struct secret_sealed discovery_secret; /* from pathd.conf; length 0: none */
	struct secret_sealed target_secret;    /* from pathd.conf; length 0: none */
	/* ->target_secret of the previous run; set only during startup */
	struct secret_sealed previous_target_secret;
	struct secrets_job *reading; /* rereads both secrets after a reload; or NULL */
};

/**
 * State of the adoption of sessions that existed in the data plane at startup. Pre-existing maps
 * keep their tables until it completes.
 */
struct adoption {
	bool running;
	unsigned int paths_placed; /* manager->paths_placed at the last timer run */
	bool timed_out;            /* timed out */
	sd_event_source *timer;    /* limits the wait */
};

/** New maps whose creation is delayed until their other paths arrive; see maps/map-settle.c. */
struct map_settle {
	struct list maps;
	unsigned int paths_placed; /* manager->paths_placed at the last timer run */
	bool probe_burst;          /* more LUNs need probing than are probed concurrently */
	bool timed_out;            /* the wait for those LUNs has timed out */
	sd_event_source *timer;
};

/** Map names are a prefix plus the lowest free number. All numbers below ->next are in use. */
struct map_numbers {
	char prefix[32];
	unsigned int next;
};

struct manager {
	struct manager_setup setup;
	struct plane *plane;
	struct manager_node node;
	uint64_t started_us;
	struct isids *isids;
	struct known_hosts hosts;
	struct events *events;
	struct cluster *cluster; /* see reservations/cluster.c */
	struct admission *admission;
	struct adoption adoption;
	unsigned int adopting; /* adopted nexuses that have not settled yet */
	struct map_settle map_settle;
	struct conflict_monitor *conflict_monitor; /* the conflict monitor; NULL: disabled */
	unsigned int paths_placed;   /* progress counter: paths added to a map or given their key */
	sd_event_source *settle;     /* reconciles maps and replies to commands */
	sd_event_source *trim_timer; /* timer for malloc_trim() */
	unsigned int inits_since_trim; /* session initializations since the last trim */
	sd_event_source *backup_timer; /* timer for the state database backup */
	struct list commands;
	struct list portals;
	struct list portal_results; /* struct portal_result: discovery results being applied */
	struct list discoveries;    /* struct oneshot: one-shot discoveries */
	struct list pings;
	struct list ipsec_portals;
	/*
	 * queries the kernel's IPsec policies, independently of hung name lookups; created on first
	 * use
	 */
	struct pool *ipsec_pool;
	bool ipsec_changing;   /* a command is adding or removing an IPsec portal */
	struct list isns_runs; /* connections to iSNS servers; some outlive their portal */
	struct list targets;
	struct hash targets_by_name;
	struct hash shared_options;
	struct list login_records;
	struct list login_changes;               /* being written to the state database */
	uint64_t login_failures[CAUSE_ROWS_MAX]; /* indexed by row of the cause table */
	struct list nexuses;
	struct list absent_nexuses;
	struct nexus **by_id; /* PLANE_SESSIONS_MAX entries */
	struct list sessions; /* the iSCSI nexuses */
	/*
	 * maps/ does not call sessions/. These two lists queue its notifications until the end of
	 * the event loop iteration.
	 */
	struct list probed_paths;
	struct list settled_nexuses;
	struct list maps;
	struct hash maps_by_id;
	struct hash maps_by_lun;
	/* paths that wait for a second path to their LUN, or for verification against its map */
	struct hash waiting_by_lun;
	struct list dirty_maps;
	struct list awaited_maps; /* maps whose devices may not exist yet */
	/* polls ->awaited_maps while a command waits; created on first use */
	sd_event_source *devices_timer;
	struct list conditions; /* the active ones, oldest first */
	struct list map_records;
	struct hash records_by_wwid;
	struct hash records_by_name;
	struct hash records_by_alias;
	struct hash records_by_reported_wwid;
	struct map_numbers map_numbers;
	struct list boot_maps; /* maps that are created at boot; see maps/boot-maps.c */
	struct hash boot_maps_by_wwid;
	struct boot_maps_writer *boot_maps_writer; /* NULL: the boot maps file is not being written */
	struct list lun_records;
	struct hash lun_records_by_lun;
	uint64_t wwid_check_seq;  /* last WWID check for an attach, flush or duplicate LUN */
	struct list lun_attaches; /* attach commands in progress */
	struct list lun_detaches; /* detach commands in progress */
	struct list lun_removals; /* LUNs that must not get a new map; see maps/lun-remove.h */
	struct list lun_deletions;
	struct list logouts;                    /* logouts that wait for maps to be closed */
	struct list config_steps;               /* commands that apply the configuration files */
	char config_error_text[FAULT_TEXT_MAX]; /* error in the configuration files; "": none */
	struct list removed;                    /* recently removed names; see removed.h */
	size_t removed_count;
	struct list write_drains;
	unsigned int recovery_drains; /* drains for crash recovery, which maps wait for */
	/* reinstate-timeout for LUNs that crash recovery cannot query; or NULL */
	sd_event_source *unlisted_luns_timer;
	struct list tasks;
	struct list scsi_passthroughs;      /* outstanding SCSI passthrough commands */
	struct dsm_path_config path_config; /* for paths that have no map */
	bool needs_revalidation;            /* some nexus needs its LUNs revalidated */
	unsigned int records_pending;       /* maps whose record is being stored */
	bool closing;
	uint32_t last_session_id;
	uint8_t ids_used[PLANE_SESSIONS_MAX / 8]; /* bitmap of session IDs used since startup */
	/* bitmap of IDs that sessions had in an earlier run, or had without ever logging in */
	uint8_t ids_reserved[PLANE_SESSIONS_MAX / 8];
	uint32_t last_nexus;
	uint32_t last_target;
	uint32_t last_portal;
	uint32_t last_path_id;
	uint32_t last_map_id;
	uint64_t next_login_id;
};
