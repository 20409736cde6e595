/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <systemd/sd-event.h>

#include "base/list.h"
#include "manager/command.h"
#include "manager/reservations.h"
#include "manager/views.h"
#include "map-silence.h"
#include "pathd/dsm-path.h"
#include "pathd/state/config.h"
#include "pathd/state/hash.h"
#include "pathd/state/store.h"
#include "unit-index.h"

struct logout_wait;
struct map;
struct map_complaints;
struct mark;
struct port_switch;
struct refusal;
struct reservation;
struct task;
struct wish;

/* ---- nexuses ---- */

/** How a target writes LUNs above 255; see lun-form.c. */
enum lun_form {
	LUN_FORM_UNKNOWN,
	LUN_FORM_FLAT,
	LUN_FORM_PLAIN,
};

enum nexus_kind {
	NEXUS_ISCSI, /* a struct session: we log in */
	NEXUS_SCSI,  /* a struct scsi_port: the kernel's */
};

/** What its target lists and has no path. */
struct left_out {
	struct list units;   /* no disks for us; see left-out.c */
	unsigned int looks;  /* of these are being asked whether they are now */
	uint32_t unwanted;   /* nobody has attached them, or somebody has detached them */
	uint32_t beyond;     /* more LUNs than a session can have */
	uint32_t unknown;    /* addressed in an unknown way */
};

/** How its target was authenticated. */
struct nexus_auth {
	bool known;           /* false: it has not been logged in to, or nobody logs in there */
	enum store_auth now;  /* one that was taken over has that of its maker */
	enum store_auth next; /* of its next login, which fails without */
};

/** The checks of a nexus take turns; see task-check.c. */
struct check_line {
	struct list waiting;     /* struct task */
	unsigned int out;        /* their questions are with the plane */
	unsigned int narrowed;   /* so many fewer may be out: one more for a late answer, one less for a prompt one */
	unsigned int unanswered; /* in a row; so many more may be out, or a silent port took minutes to tell */
};

/** One I_T nexus: what its paths and the commands to its units need, whatever carries it. */
struct nexus {
	struct list node; /* in manager->nexuses */
	struct manager *manager;
	enum nexus_kind kind;
	uint32_t id;            /* the number of the session, for people and the plane */
	uint32_t number;        /* of this attachment, see plane.h; 0: not attached */
	const char *transport;  /* "iscsi", … */
	const char *target;     /* name of the target, or of the port; one text for all of a target */
	const char *portal;     /* as asked; "" where there is none */
	const char *interface;  /* of this host, that its connection leaves by; "": none, or not known */
	const struct iscsi_address *address; /* what stored settings of its paths name, too */
	const char *initiator;               /* with ->isid; NULL: the port has no such names */
	const struct iscsi_isid *isid;
	struct nexus_auth auth;
	enum manager_session_state state;
	uint64_t since_us;
	uint64_t lost_us;   /* CLOCK_REALTIME: it is not in since then; 0: it is, or no login has ended */
	bool refused;       /* valid with ->lost_us: the target answers, and does not let it in */
	bool known;         /* its units were listed and looked at once */
	struct list absent; /* in manager->absent_nexuses: it is not in and not known; or by itself */
	bool wanted;   /* false: it is to end */
	bool awaited;  /* somebody has been there, or it was named: it is missed while it is away */
	bool reached;  /* it was attached before, by us or before us */
	bool told;     /* that its target shows units of other targets */
	bool adopting; /* it was there before, and is not settled yet */
	bool needed;   /* stays while all others log out; valid inside logout.c */
	struct list paths;
	struct hash paths_by_lun;
	struct list waiting; /* paths that wait for a place among the probes */
	struct list skipped; /* paths whose LUN number keeps them out of a map; see map-lun.c */
	struct list settled; /* in manager->settled_nexuses: all its units are known, news of this turn */
	unsigned int probes_running;
	struct check_line checks;
	struct check_line rechecks; /* of paths that have failed for want of an answer */
	uint64_t doubts; /* of its target, as the plane told last; see plane.h */
	bool doubted;    /* its paths are to be asked at the end of this turn, */
	bool ask_again;  /* and once more when the listen timer fires */
	bool mute;       /* LUN 0 is no unit that hears of changes */
	uint32_t asked;  /* the path that was asked last in its place */
	sd_event_source *listen_timer; /* made when first needed */
	bool scanned;        /* its units were listed on this attachment, or could not be */
	bool listed;         /* they were */
	bool only_wanted;    /* of its units only those have paths that somebody attached */
	bool has_old_disks;  /* it was there before this daemon, and has not settled since */
	bool scan_again;
	enum lun_form lun_form;
	struct left_out left_out;
	uint16_t lun_room;   /* for so many LUNs the target is asked; grows with what it has */
	uint32_t search_ms;  /* pause before the next look for a unit that was lost; 0: none was */
	struct task *scan;   /* runs; or NULL */
	sd_event_source *rescan_timer; /* made when first needed */
	struct command *rescan_command;
};

/** A target port of another transport: its units are there, nobody logs in. */
struct scsi_port {
	struct nexus nexus;
	char transport[16];
	char name[64];
	struct iscsi_address address; /* what settings of its paths are kept by: the transport */
};

/* ---- paths and maps ---- */

struct path_setting {
	enum policy_role role;
	bool preferred;
	uint32_t weight;
};

/** How far the size, write protection and limits in a path's probe result can be trusted. */
enum path_probe_source {
	PATH_PROBED_INACTIVE, /* not probed, or through a port that was not active: may be incomplete */
	PATH_PROBED_ACTIVE,
	PATH_PROBE_OUTDATED, /* the LUN has changed while the path was down */
};

/** Why a path cannot handle the I/O of its map. */
enum path_mismatch {
	PATH_MISMATCH_NONE,
	PATH_MISMATCH_SIZE,      /* it is smaller than the map */
	PATH_MISMATCH_READ_ONLY, /* it is write-protected, and the map is not */
};

/** State of map-attributes.c. */
struct path_attributes {
	enum path_probe_source source;
	enum path_mismatch mismatch;
	bool restores_size; /* the map took a smaller size without this path, which can overrule it */
};

struct path {
	struct list node;   /* in nexus->paths */
	struct hash_node by_lun;
	struct list in_line; /* in nexus->waiting; by itself when it does not wait */
	struct list in_map; /* in map->paths; by itself when map is NULL */
	struct list skipped; /* in nexus->skipped, or unlinked */
	struct list probed; /* in manager->probed_paths: news of this turn */
	struct nexus *nexus;
	struct map *map; /* NULL: not yet probed, not claimed or refused */
	uint32_t id;
	uint32_t admission; /* see struct plane_path */
	uint64_t doubts;    /* likewise */
	uint64_t inquiries; /* of the manager's, up to this one its unit has answered who it is */
	uint64_t duplicate_inquiry; /* manager->inquiries when it first looked like a duplicate LUN, or 0 */
	uint32_t same_lu_map_id; /* duplicate LUN: it was verified to be this map's logical unit; or 0 */
	bool registered;    /* its map's reservation lets it carry I/O; false in maps without one */
	uint32_t reserved_nexus; /* that its map's reservation knows; 0: none */
	uint64_t lun;
	struct dsm_path dsm;
	struct path_setting setting;
	struct path_attributes attributes;
	sd_event_source *timer;
	struct task *probe; /* runs; or NULL */
	struct task *check;
	bool on_target;   /* the last REPORT LUNS listed it */
	bool taken_away;  /* it did not, and the one before on the same connection had */
	bool has_disk;    /* the kernel has had one for it on this nexus */
	bool in_use;      /* in the group that carries I/O */
	bool unplaced;    /* probed, but no map takes it; see last_event */
	struct refusal *refusal; /* that stands in the status; NULL: none does */
	bool mistaken;    /* the kernel takes the unit for another; told */
	bool released;    /* of iSCSI, and not claimed: its disk is the host's */
	bool left_alone;  /* nobody uses it: no command is sent to it */
	struct unit_keys *waiting; /* in manager->waiting_by_unit: for a second path, or for its map */
	struct mark *mark; /* asks whether it leads to its map's unit, or has found out that it may not; or NULL */
	uint32_t group;   /* from plan(), or POLICY_GROUP_NONE */
	uint32_t failures;
	struct latency check_latency; /* of the TEST UNIT READY of its checks */
	uint64_t since_us;
	char last_event[120];
	uint64_t last_event_us;
};

/** Writes to a map's unit that a daemon left behind when it was killed. */
enum map_recall {
	MAP_RECALL_NONE,
	MAP_RECALL_DUE,     /* there may be some, and the map was not open since */
	MAP_RECALL_UNASKED, /* and a nexus of that daemon does not show the unit now */
};

/** What the store keeps of a map, whether it is there now or not. */
struct map_record {
	struct list node; /* in manager->map_records */
	struct hash_node by_wwid;
	struct hash_node by_name;
	struct hash_node by_alias; /* listed if it has one */
	struct hash_node by_shown; /* listed if its WWID has a number of its target; see map-storage.c */
	struct store_map stored;
	struct store_path *paths; /* owned */
	size_t path_count;
	struct store_map_target *targets; /* that have shown the unit; owned */
	size_t target_count;
	struct store_map_lun *luns; /* at most one for each target; owned */
	size_t lun_count;
	struct map *map; /* that uses it now; or NULL */
	const struct wish *wish; /* what a file says of it; of the configuration; or NULL */
	bool rewished; /* a reload has changed that, and nobody was told */
	struct dsm_reservation_record reservation; /* NEW: none is stored */
	struct store_fence *fences; /* one for each victim; owned */
	size_t fence_count;
	bool changing; /* new settings are on their way to disk */
	bool bound;    /* services need it: it is missed, and waited for at boot */
	enum map_recall recall;
};

/** A unit that somebody attached or detached: by target and LUN, whatever session it is on. */
struct unit_record {
	struct list node; /* in manager->unit_records */
	struct hash_node by_lun;
	struct store_unit stored;
	bool is_stored; /* else it lasts as long as this daemon, and the disk */
	bool suspect;   /* another unit may be there since: with the next list it is asked who it is */
	bool vacant;    /* its target had no unit there, and nobody knows which one was meant */
	bool deleted;   /* not wanted only until somebody looks for units; see units_follow_removed() */
	bool unflushed; /* by its last detach, and no detach that succeeded has said so */
};

/** The table last published. */
struct map_table {
	struct plane_unit unit;
	const struct policy_ops *policy;
	enum plane_no_path no_path;
	uint32_t no_path_timeout_ms;
	uint32_t rr_min_io;
	uint32_t retry_count, retry_interval_ms;
	bool protected, blocked;
	uint32_t checks;
	bool shared;
	size_t path_count;
	struct plane_path paths[];
};

struct map {
	struct list node;  /* in manager->maps */
	struct hash_node by_id;
	struct unit_keys *keys; /* in manager->maps_by_unit */
	struct list dirty; /* in manager->dirty_maps; by itself when clean */
	struct list gathered; /* in manager->gathering.maps, or by itself */
	struct list awaited; /* in manager->awaited_maps while it cannot be opened, or by itself */
	bool late;     /* it has waited there for long enough */
	bool served;   /* the plane was told of a path that can be used */
	struct manager *manager;
	uint32_t id;
	struct map_record *record;
	bool recorded; /* the record is on disk: may be published */
	bool hidden;   /* removed by command until a path is probed again */
	struct logout_wait *leaving; /* the logout that ends it first; or NULL */
	struct command *removal; /* waits for the plane, which has not ended the map yet; or NULL */
	bool detaching; /* it does not come back with a path that is found meanwhile */
	bool removing; /* the plane was asked to end it, and has not answered */
	bool kept;     /* it would not, though no path is left: until its users change */
	bool let_go;   /* the path that left it last was logged out, */
	bool taken_away; /* or its unit by the target */
	bool renamed;  /* name or alias differ from what the plane knows */
	bool inherited; /* its first size and write protection came from an existing kernel table */
	bool allow_weak_id;
	const struct config_map *config; /* for its kind of unit; or ->own_config */
	struct config_map own_config;    /* that, with the timers that a file gives this map */
	struct dsm_path_config path_config;
	struct dsm_unit unit;
	struct list paths;
	size_t path_count;
	size_t in_service; /* of these; see dsm_path_in_service() */
	size_t mismatched; /* paths in service that handle no I/O; see map-attributes.c */
	size_t absent_count; /* paths that it ought to have beside these; see absent.c */
	struct map_table *published; /* NULL: the plane does not know the map */
	const struct policy_ops *policy;
	enum manager_policy_source policy_source;
	struct reservation *reservation; /* NULL: the map is not protected */
	struct refusal *refusal; /* by the map ->lookalike, whose unit looks the same; or NULL */
	uint32_t lookalike;
	struct refusal *second_user; /* that the unit has beside the map; NULL: none */
	struct refusal *full;        /* clients are turned away; NULL: they are not */
	uint64_t full_told_ms;       /* by the last event */
	struct map_complaints *complaints; /* what its unit says of itself; NULL: nothing yet */
	struct refusal *unprotected; /* though it ought to be: held to failover; NULL: it is not */
	enum manager_map_state state;
	uint64_t since_us;
	bool starved;
	bool awaits_drain; /* no path may be enabled; see sessions/write-drain-outage.c */
	uint32_t spared_ms; /* added to the timeout while no path is usable: a reload has shortened it meanwhile */
	bool no_queueing; /* by command, until the map is removed: as no-path = fail */
	bool expired;
	bool ever_usable;
	uint32_t clients;
	uint32_t failovers; /* a path was lost that carried I/O, which others took over */
	struct map_silence silence;
	bool looking; /* the plane was asked how many there are now, and has not answered */
	struct path *marked; /* is being compared with it; or NULL */
	struct task *port_groups; /* REPORT TARGET PORT GROUPS runs; or NULL */
	bool port_groups_again;
	struct port_switch *port_switch; /* NULL: its unit has no explicit ALUA */
	char trouble[FAULT_TEXT_MAX]; /* what was told last of why it cannot be as published */
	bool refused;      /* for that reason the plane has no such map at all */
	size_t counted_usable; /* paths that can be used, as told last; */
	size_t counted;        /* and all of them */
	char last_event[160];
	uint64_t last_event_us;
};
