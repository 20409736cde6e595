/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The manager itself: all that there is one of. */
#pragma once

#include "events.h"
#include "manager.h"
#include "maps/objects.h"
#include "pathd/cause.h"
#include "pathd/state/isids.h"
#include "pathd/state/known-hosts.h"

struct admission;
struct corosync_watch;
struct known_writer;
struct neighbours;

struct manager_node {
	uint64_t key; /* of this node's registrations; 0: it has no ids */
	char boot[DSM_RESERVATION_BOOT_SIZE]; /* the kernel's id of this boot */
	struct manager_node_ids ids; /* of reservation keys */
	struct corosync_watch *corosync; /* NULL: the ids do not come from there */
	char name[ISCSI_NAME_SIZE];
	enum manager_name_source source;
	struct store_node stored;
	struct kept_name *names; /* of today and before, see node_keep_name() */
	struct store_node planned; /* the same with what is on its way to disk: so many */
	unsigned int changing;     /* changes, in their order */
	struct secret_sealed discovery_secret; /* of pathd.conf; length 0: none */
	struct secret_sealed target_secret;    /* of pathd.conf; length 0: none */
	struct secret_sealed secret_before;    /* what that was when a daemon ran last; at a start only */
	struct secrets_job *reading;           /* of both, after a reload; or NULL */
};

/** What was in the plane before: until all of it is settled, its maps stay as they are. */
struct adoption {
	bool running;
	unsigned int placed;    /* the manager's, when the timer looked last */
	bool late;              /* it is waited for no more */
	sd_event_source *timer; /* does not wait for ever */
};

/** New maps that wait for their neighbours; see gather.c. */
struct gathering {
	struct list maps;
	unsigned int placed; /* the manager's, when the timer looked last */
	bool begun;          /* there are more units than are looked at in one go, */
	bool over;           /* but they are not waited for any more */
	sd_event_source *timer;
};

/** Names are a prefix and the lowest free number; those below ->next are taken. */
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
	struct admission *admission;
	struct adoption adoption;
	unsigned int adopting; /* nexuses that were there before and are not settled yet */
	struct gathering gathering;
	struct neighbours *neighbours; /* NULL: nobody is looked for */
	unsigned int placed;     /* paths that have come to maps, and got their key */
	sd_event_source *settle; /* reconciles maps and answers commands */
	sd_event_source *trim;   /* gives memory back after many bring-ups */
	unsigned int bring_ups;  /* since it did so */
	sd_event_source *copy;   /* renews the copy of the state database */
	struct list commands;
	struct list portals;
	struct list answers; /* struct portal_answer: being taken over */
	struct list questions; /* struct question: to portals that are not kept */
	struct list pings;
	struct list ipsec_portals;
	struct pool *ipsec_pool; /* asks the kernel for them, beside name servers that hang; made for the first */
	bool ipsec_changing; /* a command adds or removes one */
	struct list isns_runs; /* connections to iSNS servers; some outlive their portal */
	struct list targets;
	struct hash targets_by_name;
	struct hash shared_options;
	struct list login_records;
	struct list login_changes; /* on their way to disk */
	uint64_t login_failures[CAUSE_ROWS_MAX]; /* by rows of the table of causes */
	struct list nexuses;
	struct list absent_nexuses;
	struct nexus **by_id; /* PLANE_SESSIONS_MAX of them */
	struct list sessions; /* the nexuses that are iSCSI's */
	struct list probed_paths;    /* what sessions hear of at the end of this turn: */
	struct list settled_nexuses; /* maps do not call them */
	struct list maps;
	struct hash maps_by_id;
	struct hash maps_by_unit;
	struct hash waiting_by_unit; /* paths of units that become maps with a second path */
	struct list dirty_maps;
	struct list awaited_maps; /* whose devices may not be there yet */
	sd_event_source *calm_timer; /* after silence was waited out; made when first needed */
	sd_event_source *devices_timer; /* looks for them while a command waits; made when first needed */
	struct list refusals;
	struct list map_records;
	struct hash records_by_wwid;
	struct hash records_by_name;
	struct hash records_by_alias;
	struct hash records_by_shown;
	struct map_numbers map_numbers;
	struct list known; /* maps that are made at boot; see maps/known.c */
	struct hash known_by_wwid;
	struct known_writer *known_writer; /* NULL: their file is not being written */
	struct list unit_records;
	struct hash unit_records_by_lun;
	uint64_t inquiries; /* who a unit is, of attaches and flushes: the number of the last one */
	struct list unit_attaches; /* commands that bring a unit, */
	struct list unit_detaches; /* or end one */
	struct list ended_units;
	struct list logouts; /* that wait for users of maps to go */
	struct list wish_steps; /* commands on behalf of files */
	char config_mistake[FAULT_TEXT_MAX]; /* in the administrator's files; "": none */
	struct list removed; /* names; see removed.h */
	size_t removed_count;
	struct list proofs;
	unsigned int proofs_recalled; /* of these, for writes of an earlier daemon: maps wait */
	sd_event_source *unasked_timer; /* until reinstate-timeout after the start that has found those; or NULL */
	struct list tasks;
	struct list scsi_passes; /* commands from above that are out */
	struct dsm_path_config path_config; /* of paths that have no map */
	bool doubted; /* some nexus is */
	unsigned int records_pending; /* maps whose record is on its way to disk */
	bool closing;
	uint32_t last_session_id;
	uint8_t ids_used[PLANE_SESSIONS_MAX / 8]; /* by sessions, since the start; a bit for each */
	uint8_t ids_promised[PLANE_SESSIONS_MAX / 8]; /* sessions had them before the start */
	uint32_t last_nexus;
	uint32_t last_target;
	uint32_t last_portal;
	uint32_t last_path_id;
	uint32_t last_map_id;
	uint64_t next_login_id;
};
