/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * What the manager is tested with: a small iSCSI target that logs in, answers SendTargets and
 * nothing else, and a plane that answers SCSI commands from a table and remembers what it was told.
 * Everything runs in the one loop of the test.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"
#include "pathd/manager/describe.h"
#include "pathd/manager/views.h"
#include "pathd/state/config.h"
#include "pathd/state/system-maps.h"

struct store_change;

#define RIG_PORTALS 4
#define RIG_LUNS 68
#define RIG_PORT_LUNS 24 /* a port has only the first ones */
#define RIG_TARGET "iqn.2026-01.org.example:rig"
#define RIG_SESSIONS 64
#define RIG_PATHS 16
#define RIG_FOUND_MAX 16

/** How a portal behaves. */
enum rig_manner {
	RIG_ANSWERS,
	RIG_REFUSES,  /* closes each connection at once */
	RIG_SWALLOWS, /* reads and says nothing */
	RIG_DENIES,   /* login status 0202 */
	RIG_FAILS,    /* login status 0301 */
	RIG_MOVED,    /* login status 0101: to the next portal, after the last one to the first */
	RIG_MOVED_FOR_GOOD, /* the same with 0102 */
};

struct rig_portal {
	struct rig *rig;
	int fd;
	uint16_t port;
	uint16_t tag; /* told at login */
	enum rig_manner manner;
	unsigned int refusals;
	unsigned int logins;    /* answered ones of normal sessions */
	unsigned int ordered;   /* reads with that attribute, on sockets of the manager's own */
	bool asked_for_digest;  /* of the data, rather than none */
	const char *user;       /* whom CHAP lets in; NULL: everybody */
	bool lists_freely;      /* and takes no CHAP for that */
	bool only_md5;          /* it takes no other offer of CHAP algorithms */
	const char *initiator;  /* the only name on its list; NULL: it has none */
	unsigned int strangers; /* who was not let in */
	bool hangs_up;          /* on them, without a word */
	uint8_t last_isid[6];
	uint8_t discovery_isid[6];
	struct list connections;
};

/** One logical unit; the same through every portal. */
struct rig_unit {
	bool present;
	bool silent;      /* answers no command */
	bool stuck;       /* answers no ordered command: an older write does not end */
	uint8_t naa;      /* last byte of its NAA designator */
	bool unregistered; /* which has no company's id: other storages may have the same */
	bool nameless;    /* it has neither that nor a serial number */
	uint64_t blocks;
	uint8_t device_type;
	const char *product; /* of 16 characters; NULL: RIG DISK */
	uint8_t attention_asc, attention_ascq; /* next command of each session gets it; 0: none */
	unsigned int busy_pages; /* so many VPD pages are refused: its queue is full */
	unsigned int busy_commands; /* this many commands complete with BUSY */
	bool timed_out;   /* the time of each command is over at once */
	unsigned int ignored; /* commands that it was silent about */
};

/** How the LUNs appear on one session, if that differs from struct rig_unit. */
struct rig_view {
	uint64_t blocks; /* 0: as the LUN has */
	bool write_protected;
	bool write_through; /* WCE=0 */
	bool fua;
	uint32_t hidden_luns; /* a bit for each of the first 32 LUNs that is not presented */
};

struct rig_session {
	uint32_t nexus;     /* 0: not attached */
	uint32_t proven;    /* last nexus told by session_proven() */
	bool barrier;       /* is out */
	bool left;          /* by a Logout: nothing was lost then */
	uint32_t logouts;
	uint16_t time2wait_s; /* what the Logout Response says */
	uint8_t isid[6];
	bool crowded; /* as the last attach said */
	uint32_t path_timeout_ms; /* as told last, */
	unsigned int retimes;     /* and how often while it was attached */
	bool attention_due;
	bool deaf; /* no unit answers in time */

	struct plane_session_names names;

	/* As a kernel plane: */
	bool kept;           /* it stays when its connection or the daemon ends */
	unsigned int forgets;
	struct iscsi_negotiated negotiated;
	unsigned int carried_logins; /* through login_open() */
	const struct plane_login_events *login_events; /* NULL: no login is open */
	void *login_owner;
	struct sd_event_source *login_io;
	int login_fd;
	uint8_t login_pdu[48 + 8192];
	size_t login_length;
	bool is_port; /* of another transport, as found: */
	struct plane_found found;
	unsigned int luns; /* that have a disk; a bit for each */
};

/** What was there before the daemon. */
struct rig_found {
	struct plane_found found;
	bool vanishes;       /* it has gone when it is to be adopted */
	unsigned int luns;   /* a bit for each */
	uint32_t session_id; /* of who adopted it; 0: nobody */
};

struct rig_kernel {
	struct sd_event_source *turn;
	struct rig_found found[RIG_FOUND_MAX];
	size_t found_count;
	unsigned int adoption_ends;
	unsigned int unit_forgets;
	unsigned int ending_luns; /* a bit for each whose disks are listed no more, and have not gone */
	bool one_vanishes; /* the first that is left at close has gone when it is adopted */
	bool map_in_use; /* maps are not removed without force */
	bool removals_hang; /* nothing is told of them, until another turn finds this false */
	bool has_no_maps; /* it refuses all */
	bool has_no_nodes; /* nobody can open its maps yet, */
	uint32_t has_node; /* but for this one, */
	unsigned int nodes_missed; /* and so often this was found */
	uint32_t users;    /* what map_look() finds; */
	uint32_t used_map; /* only this one has them, and is in use; 0: all */
	uint32_t looked_at[8];
	size_t looked_count;
	unsigned int looks; /* how often it was asked */
	bool looks_hang;    /* and does not answer */
	unsigned int users_go_after; /* so many looks; 0: they stay */
	uint32_t held_session; /* somebody uses a disk of it as it is; 0: of none; */
	unsigned int held_lun; /* this one, */
	unsigned int held_for; /* so many looks; 0: he stays */
	unsigned int disks_unknown; /* so many looks at disks tell nothing */
	unsigned int expected_maps;
	uint32_t expected_timeout_ms;
	char expected_unit[128]; /* as said last; "": none, or not after all */
	uint32_t removals[8];
	size_t removal_count;
	char udev_identity[264];
	bool tells_attentions; /* the kernel, too, hears those that answer our commands */
	char found_name[128]; /* of a map that is there whatever its WWID; "": none is */
};

struct rig_map {
	bool present;
	uint32_t id;
	char name[128];
	char identity[128];
	char policy[32];
	uint32_t no_path_timeout_ms;
	uint64_t blocks;
	struct plane_unit unit;
	size_t mismatched_count;
	bool blocked;
	enum plane_no_path no_path;
	unsigned int publications;
	unsigned int resets; /* of its slowest I/O */
	size_t path_count; /* usable ones */
	struct plane_path paths[RIG_PATHS];
	size_t idle_count; /* listed, not usable */
	struct plane_path idle_paths[RIG_PATHS];
};

struct rig {
	struct sd_event *event;
	struct pool *pool;
	struct store *store;
	struct secret_key *key;
	struct config *config;
	struct manager *manager;
	struct plane_ops ops;
	const char *host_name_file; /* counts for the first start only */
	manager_ids_fn ask_ids; /* with ids-from=corosync */
	manager_neighbours_fn ask_neighbours; /* NULL: nobody is looked for */
	char known_file[96]; /* "": there is none */
	struct system_maps system_maps;
	bool early;
	struct rig_kernel kernel;
	char state_dir[64];
	struct rig_portal portals[RIG_PORTALS];
	unsigned int portals_listed; /* in the SendTargets answer */
	const char *shown_to;        /* to this initiator its units are shown; NULL: to everybody */
	const char *spelling;        /* of its name, which must come back so; NULL: RIG_TARGET */
	struct rig_unit units[RIG_LUNS];
	struct rig_session sessions[RIG_SESSIONS];
	struct rig_view views[RIG_SESSIONS]; /* by session id; kept over a restart */
	struct rig_map maps[RIG_LUNS * 2];
	unsigned int stats_read; /* of sessions and maps */
	const struct plane_config *plane;
	const struct plane_events *events;
	unsigned int commands; /* executed */
	unsigned int most_out; /* of these in one turn, on session 1 */
	unsigned int barriers; /* of these, ordered */
	bool commands_hang;    /* a logout ends with the connection instead */
	bool nothing_lost;     /* with connections; else a write to unit 0, */
	bool all_lost;         /* or one to each */
	unsigned int inquiries; /* of these */
	unsigned int stall_ms;  /* the next check in doubt takes so long, and all that is sent with it */
	unsigned int flushes;   /* that were carried out */
	unsigned int flushes_hang; /* a bit for each session on which they never end */
	unsigned int flushes_out;  /* likewise, on which one hangs */
	uint64_t doubts; /* told */
	bool killed;           /* the daemon's next end changes nothing on disk */
	bool writes_are_out;   /* when the daemon ends in order */
	unsigned int empty_luns; /* so many are listed before the units, with nothing behind them */
	bool lists_lun_0; /* whether a unit is there or not */
	unsigned int lists; /* of LUNs that were sent */
	unsigned int lists_lost; /* so many are to get lost before that */
	bool lists_end_attentions; /* as SAM-5 has it */
	bool alua; /* each session is its own port group, numbered as the session */
	uint8_t alua_states[RIG_SESSIONS];
	bool alua_explicit;
	unsigned int switches; /* SET TARGET PORT GROUPS that came, to whichever unit */
	unsigned int reads;    /* of the first block */
	bool reads_hang;       /* data in large packets does not come: they end unanswered */
	bool reads_wait;       /* for a slow disk, for ever */
	unsigned int foreign;  /* a bit for each session whose controller does not own the units */
	unsigned int other_unit; /* a bit for each session where all LUNs lead to the last unit */
	bool reads_fail;       /* the unit's medium is bad */
	bool takes_over;       /* reads are refused: the access state is in transition */
	bool isid_used_early;  /* a login came with an ISID that was not on disk */
};

/** A whole rig in an empty state directory, manager open. Fails the test itself. */
struct rig *rig_new(void);
/** The same with a kernel plane; @prepare (or NULL) is called before the manager is opened. */
struct rig *rig_new_kernel(void (*prepare)(struct rig *rig));
void rig_free(struct rig *rig);

/** Close the manager and open it again on the same state. */
void rig_restart(struct rig *rig);
/** The same with a state database that @sql changed. */
void rig_restart_changed(struct rig *rig, const char *sql);

/** The text of a portal. */
const char *rig_portal_name(const struct rig *rig, unsigned int portal, char text[32]);

/** Change what the manager has stored, behind its back. */
void rig_store(struct rig *rig, const struct store_change *change);

/** Run the loop until @done says so, failing the test after 5 s; NULL: until it is quiet. */
void rig_run(struct rig *rig, bool (*done)(struct rig *rig));

/** An outcome of a command: run until it comes. */
struct rig_answer {
	bool done;
	unsigned int parts;
	unsigned int failed_parts;
	unsigned int unneeded; /* nothing was changed */
	int code;
	int cause;
	char text[FAULT_TEXT_MAX];
	char last_object[256];
	char last_detail[256];
};

struct manager_reply rig_reply(struct rig_answer *answer);
void rig_wait(struct rig *rig, struct rig_answer *answer);

/** Discover the rig's target through portal 0, log in everywhere; the maps are there after it. */
void rig_log_in(struct rig *rig, const struct manager_login_options *options);
/** Sessions that CHAP has let in. */
size_t rig_count_chap(struct rig *rig);
/** The one that targets prove themselves with; NULL: none. */
void rig_set_target_secret(struct rig *rig, const struct secret *secret);

/** A port of another transport with these units, to be found at open or told later. */
void rig_port(struct rig *rig, uint32_t key, const char *name, unsigned int luns);
void rig_tell_port(struct rig *rig, uint32_t key, const char *name, unsigned int luns);

/** The target says on this session that its LUNs may lead to other units. */
void rig_doubt(struct rig *rig, uint32_t session_id);

/** The connection of a session ends. */
void rig_lose(struct rig *rig, uint32_t session_id, enum plane_down reason);

struct rig_map *rig_map(struct rig *rig, const char *name);
struct rig_map *rig_map_by_id(struct rig *rig, uint32_t map_id);
const struct plane_path *rig_map_path(const struct rig_map *map, uint32_t session_id);

/**
 * rig_told - what a description says. @path: a JSON pointer, "/0/state"; "" is told where there is nothing.
 * Ends the description; the text holds until the next call.
 */
const char *rig_told(struct json_object *description, const char *path);
/** The same for a member of a session, "agreed/data_digest", or of the first map. */
const char *rig_session_told(struct rig *rig, uint32_t session_id, const char *member);
const char *rig_map_told(struct rig *rig, const char *member);
/** The same for the length of a list; "": of the description itself. */
size_t rig_count(struct json_object *description, const char *path);
