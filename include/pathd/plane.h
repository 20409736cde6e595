/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A data plane: what carries I/O. The manager decides (which sessions, which paths, which groups)
 * and tells a plane through this table; the plane moves the bytes and reports what it saw. There
 * are two: the engine (user space, NBD) and the kernel (iscsi_tcp and device-mapper).
 *
 * Threads: every function here is called from the loop thread and returns at once (no network,
 * no disk); every callback is made from the loop thread, never from inside a call.
 *
 * Admission gate: a session gets a new nexus number each time it is attached. A path of a
 * published table names the nexus on which it was verified, and carries I/O only while that is
 * the session's present nexus. So a path whose session was lost and came back takes no I/O before
 * it was verified again and published anew.
 *
 * Doubts: when a target says that its LUNs may lead to other units, all its sessions stop to carry
 * I/O, whichever heard it, and the manager is told (session_doubted) with a number that grows. A
 * path carries I/O again once a table says that its unit was asked who it is after that. (The kernel
 * plane only tells: it cannot hold I/O in time.)
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/fault.h"
#include "pathd/iscsi-login.h"
#include "pathd/iscsi-name.h"
#include "pathd/latency.h"
#include "pathd/policy.h"

struct dsm_rule;
struct plane;
struct sd_event;

#define PLANE_NAME_MAX 128
#define PLANE_SENSE_MAX 252
#define PLANE_CDB_MAX 32
#define PLANE_SESSIONS_MAX 8192 /* session_id is below this */
#define PLANE_LOST_MAX 64 /* our limit: so many units with lost writes are named for one session */

/**
 * plane_name_is_valid - may a map have it?
 * True: 1 to PLANE_NAME_MAX - 1 of a-z A-Z 0-9 . _ - with no dot in front.
 */
static inline bool plane_name_is_valid(const char *name)
{
	static const char letters[] =
		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
	const size_t length = strlen(name);

	return length > 0 && length < PLANE_NAME_MAX && name[0] != '.' &&
	       strspn(name, letters) == length;
}

/* ---- sessions ---- */

#define PLANE_FROM_SIZE 64 /* an interface's name, or an address that it has, and the NUL */

/** Who a session is: what a plane that keeps sessions beyond this daemon's life writes down. */
struct plane_session_names {
	char initiator_name[ISCSI_NAME_SIZE];
	char target_name[ISCSI_NAME_SIZE];
	struct iscsi_address address; /* as asked: the configured portal, with its tag if known */
	struct iscsi_isid isid;
	uint16_t slot; /* among the sessions to this target */
	char from[PLANE_FROM_SIZE]; /* the interface that it is bound to, as it was said; "": none */
};

/** A session's timers, milliseconds. */
struct plane_session_timers {
	uint32_t path_timeout_ms;    /* silence while something is awaited: dead; 100 .. 600000 */
	uint32_t nop_interval_ms;    /* silence while nothing is awaited: ping; 100 .. 600000 */
	uint32_t command_timeout_ms; /* a read or write without an answer: abort; 1000 .. 600000 */
	uint32_t abort_timeout_ms;   /* an unanswered abort or reset: drop the connection */
};

struct plane_session_config {
	uint32_t session_id; /* the manager's number, stable over reconnects; 0 .. PLANE_SESSIONS_MAX - 1 */
	uint32_t nexus;      /* grows with each attach of this session; never 0 */
	uint32_t target;     /* same number, same target: they share doubts; 0: it shares none */
	uint32_t slots;      /* commands outstanding at most; 1 .. 4096 */
	bool coalesce;       /* may trade up to coalesce_us of latency for fewer wake-ups at depth */
	uint32_t coalesce_us; /* bound of that; 50 .. 10000 */
	bool lun_reset;      /* after an abort that failed reset the unit, before the connection is dropped */
	bool crowded;        /* many others log in: when it is new, its units may wait for these */
	struct plane_session_timers timers;
	const struct plane_session_names *names; /* copied; never NULL for an iSCSI session */
};

/** Why a session's connection ended. */
enum plane_down {
	PLANE_DOWN_RESET,    /* the peer or the network closed it */
	PLANE_DOWN_TIMEOUT,  /* silence for path_timeout_ms */
	PLANE_DOWN_PROTOCOL, /* the target broke RFC 7143; the fault says how */
	PLANE_DOWN_LOGOUT,   /* as asked by session_logout() */
	PLANE_DOWN_DROPPED,  /* as asked by session_drop(), or by session_logout() with commands left */
	PLANE_DOWN_TARGET,   /* the target asked for it: Async Message 2 or 3 */
	PLANE_DOWN_RECOVERY, /* an abort or reset went unanswered */
};

/** An Async Message of the target. RFC 7143, 11.9. */
struct plane_async {
	uint8_t event; /* 1: log out within parameter3 seconds; 4: renegotiate; 0: SCSI event */
	uint16_t parameter1;
	uint16_t parameter2; /* Time2Wait where the event has one, seconds */
	uint16_t parameter3;
};

struct plane_session_stats {
	uint32_t nexus;    /* 0: not attached */
	uint32_t inflight; /* commands */
	uint64_t inflight_bytes;
	uint64_t commands;
	uint64_t bytes_in;
	uint64_t bytes_out;
	uint64_t pings;
	uint64_t aborts;
	uint64_t digest_errors;
	uint32_t lost_units; /* that lost writes with the last connection */
	uint16_t time2wait_s; /* of the last Logout Response: come back no sooner; 0: none came */
	/* Kernel data plane: a disk that is in use without a map on a session with maps; "": none. */
	char plain_disk[32];
	uint32_t recovery_timeout_s; /* valid with plain_disk; UINT32_MAX: no timeout */
};

/* ---- what was there before ---- */

enum plane_found_kind {
	PLANE_FOUND_ISCSI, /* a session that this daemon's predecessor, or iscsid, left */
	PLANE_FOUND_SCSI,  /* a target port of another transport: its units are disks already */
};

/** A nexus that exists without a login of ours. Valid during the callback only. */
struct plane_found {
	uint32_t key; /* the plane's, for nexus_adopt() */
	enum plane_found_kind kind;
	char transport[16]; /* "iscsi", "fc", "sas", "virtio", "scsi_debug", … */
	char name[64];      /* SCSI: the target port's name, stable over reboots where there is one */
	/* ISCSI: */
	bool ours;    /* pathd made it: ->names is whole; else names has no ISID and no slot */
	bool running; /* in full-feature phase; else it waits for a login */
	bool chap, mutual_chap; /* how it was logged in; not told of ours */
	struct plane_session_names names;
	char reached[64]; /* numeric, where names.address was reached; "": not known */
	uint16_t reached_port; /* valid with it; a redirect may have led to another of both */
	struct iscsi_negotiated negotiated;
};

/** Login PDUs that travel through the plane: what comes back. Called in the loop. */
struct plane_login_events {
	/** One whole PDU: 48 bytes of header, then its padded data. Valid during the call. */
	void (*received)(void *owner, const uint8_t *pdu, size_t length);
	/** Nothing more comes; the owner calls login_close(). */
	void (*failed)(void *owner, const struct fault *fault);
};

/* ---- single commands ---- */

/** What became of a command. */
enum plane_outcome {
	PLANE_OUTCOME_ANSWERED, /* status and sense are the unit's */
	PLANE_OUTCOME_NOT_SENT, /* no session, or the plane is full: the unit never saw it */
	PLANE_OUTCOME_LOST,     /* the connection ended first: unknown whether it was carried out */
	PLANE_OUTCOME_TIMEOUT,  /* aborted after timeout_ms: unknown too unless it was a read */
	PLANE_OUTCOME_DIGEST,   /* its data arrived damaged */
};

struct plane_result {
	enum plane_outcome outcome;
	uint8_t status;       /* SCSI status; valid when answered */
	uint32_t transferred; /* bytes of data moved */
	uint32_t sense_length;
	uint8_t sense[PLANE_SENSE_MAX];
};

/**
 * One SCSI command outside any map: probes, checks, reservations. The caller owns it and its
 * data until done() is called, which happens exactly once.
 */
struct plane_command {
	uint32_t session_id;
	uint64_t lun; /* the 8 bytes of the SAM LUN, read as one big-endian number */
	uint8_t cdb[PLANE_CDB_MAX];
	uint8_t cdb_length;   /* 6 .. 32; 0 with ->reset */
	bool reset;           /* no CDB: LOGICAL UNIT RESET; status GOOD when the unit has done it */
	bool ordered;         /* begins when all older commands of the unit have ended; engine only */
	bool data_out;        /* direction of data, when data_length > 0 */
	bool more;            /* another for this unit follows at once: they may be sent together */
	bool bring_up;        /* the unit is being asked who it is: what it says of LUNs is no news */
	bool no_new_disk;     /* kernel: not sent where it had to make a disk for it first */
	void *data;
	uint32_t data_length; /* bytes; 0 .. 1 MiB */
	uint32_t timeout_ms;  /* 100 .. 600000 */
	void (*done)(struct plane_command *command, const struct plane_result *result);
	void *owner;
	struct plane_command *next; /* the plane's, until done() */
};

/* ---- maps ---- */

/** What a map does with I/O while it has no usable path. */
enum plane_no_path {
	PLANE_NO_PATH_FAIL,    /* EIO at once */
	PLANE_NO_PATH_TIMEOUT, /* queue for no_path_timeout_ms after the last path went, then EIO */
	PLANE_NO_PATH_QUEUE,   /* queue for ever */
};

/*
 * How long I/O is held where nobody has set that. An outage is not an error: file systems get over a
 * pause, not over one, and arrays and filers take minutes to take over or to start. A protected map may
 * have a cluster manager that stops its users, so that another node can go on.
 */
#define PLANE_HOLD_MS (15 * 60 * 1000)
#define PLANE_HOLD_PROTECTED_MS (20 * 1000)

/** A path of a map. */
struct plane_path {
	uint32_t path_id; /* the manager's number; never used again for another path */
	uint32_t session_id;
	bool usable;    /* may carry I/O; false: known, and kept ready where that costs nothing */
	bool mismatched; /* too small for the map, or write-protected; never with ->usable */
	uint32_t nexus; /* the admission gate: see the top of this file; 0 while not usable */
	uint32_t admission; /* grows when the path was found good again: the plane forgives it */
	uint64_t doubts; /* the last one that was heard before the unit said who it is; 0: none */
	uint64_t lun;
	uint32_t group;  /* from policy_ops.plan(); never POLICY_GROUP_NONE here */
	uint32_t weight; /* for weighted-paths */
};

/** What the unit can do, as the map offers it to its users. */
struct plane_unit {
	uint32_t block_size;      /* bytes; 512 .. 65536, a power of two */
	uint64_t capacity_blocks;
	bool read_only;
	bool write_cache;         /* flush means something */
	bool fua;
	uint32_t max_transfer_blocks;     /* 0: no limit told */
	uint32_t optimal_transfer_blocks; /* 0: not told */
	uint32_t physical_block_size;     /* bytes, >= block_size */
	uint32_t unmap_max_blocks;        /* 0: no UNMAP */
	uint32_t unmap_max_descriptors;
	uint32_t unmap_granularity_blocks;
	bool write_same_unmap;        /* WRITE SAME(16) with UNMAP reads back zeros */
	bool write_same;              /* WRITE SAME(16) at all */
	uint64_t write_same_max_blocks; /* 0: no limit told */
	bool unmap_reads_zero;
};

/** A map's whole desired state; the plane copies what it keeps. */
struct plane_map_config {
	uint32_t map_id;
	const char *name;     /* NBD export name, socket NAME.sock; [a-zA-Z0-9._-], < PLANE_NAME_MAX */
	const char *alias;    /* second export name, or NULL */
	const char *identity; /* WWID: third export name */
	struct plane_unit unit;
	const struct policy_ops *policy;
	enum plane_no_path no_path;
	uint32_t no_path_timeout_ms;
	uint32_t rr_min_io;          /* I/Os on one path before the next; 1 .. 1000 */
	uint32_t retry_count;        /* engine plane; these two as in struct dsm_retries */
	uint32_t retry_interval_ms;
	/*
	 * Persistent reservations. Protected: I/O that meets a conflict waits until ->checks has grown
	 * (the keys were looked at since), and is sent again; its path is out until it is admitted anew.
	 * Blocked: all I/O fails at once with EBADE, whatever ->no_path says.
	 * The kernel plane cannot hold I/O, and its users see EIO.
	 */
	bool protected;
	bool blocked;
	uint32_t checks;
	bool shared; /* others may use the unit by its disks: kernel plane */
	const struct plane_path *paths;
	size_t path_count; /* 0 .. POLICY_PATHS_MAX */
};

struct plane_path_stats {
	uint32_t inflight;
	uint64_t inflight_bytes;
	uint64_t reads;
	uint64_t writes;
	uint64_t others;
	uint64_t bytes_read;
	uint64_t bytes_written;
	uint64_t waited_us; /* for the answers to all these reads and writes, added up */
	uint64_t errors;  /* answers other than GOOD, and losses */
	uint64_t retries; /* I/Os taken away from this path and sent again */
	bool has_latency; /* the plane sees each read and write, and not only their sum */
	struct latency latency; /* of these; valid if ->has_latency */
};

struct plane_map_stats {
	uint32_t clients;     /* NBD connections */
	uint32_t inflight;    /* I/Os of clients not yet answered, queued ones included */
	uint32_t queued;      /* of these, waiting for a path */
	uint64_t ios;
	uint64_t errors;      /* answered to a client with an error */
	uint64_t retries;
	uint32_t longest_ms;  /* longest I/O since the last reading that asked to reset it */
};

/* ---- the two tables ---- */

/** What a plane tells; all required; all called in the loop thread. */
struct plane_events {
	/** The connection is closed; lost I/O is already on its way over other paths. */
	void (*session_down)(void *owner, uint32_t session_id, uint32_t nexus,
			     enum plane_down reason, const struct fault *fault);
	/** The target sent an Async Message; the plane acts on events 2 and 3 by itself. */
	void (*session_async)(void *owner, uint32_t session_id, uint32_t nexus,
			      const struct plane_async *async);
	/**
	 * The target of this session said that its LUNs may lead to other units, as an answer to I/O or
	 * to a command that is no part of a bring-up. None of its paths carries I/O before a table has
	 * them with ->doubts of @doubts or more. Sessions of one target are told in any order: the highest
	 * @doubts counts.
	 */
	void (*session_doubted)(void *owner, uint32_t session_id, uint64_t doubts);
	/** An I/O on the path ended in something that the manager must know: rule->events, or its path failed. */
	void (*path_verdict)(void *owner, uint32_t map_id, uint32_t path_id, uint32_t nexus,
			     const struct dsm_rule *rule);
	/** No path is left for the map's I/O (true), or one is there again (false). */
	void (*map_starved)(void *owner, uint32_t map_id, bool starved);
	/** no_path_timeout_ms ran out: the map fails its I/O until a path is back. */
	void (*map_expired)(void *owner, uint32_t map_id);
	/** A user of the map came or went. */
	void (*map_clients)(void *owner, uint32_t map_id, uint32_t clients);
	/** @why: static; clients are turned away from now on. NULL: there is place again. */
	void (*map_full)(void *owner, uint32_t map_id, const char *why);

	/* The rest comes from the kernel plane only. */

	/** The map cannot be made as published; the plane tries again. ->code 0: now it is made. */
	void (*map_trouble)(void *owner, uint32_t map_id, const struct fault *fault);
	/**
	 * Who uses the unit of a map beside it, by a disk as it is; of a map that is ->shared only who keeps a
	 * path out of it. ->code 0: nobody any more.
	 */
	void (*map_shared)(void *owner, uint32_t map_id, const struct fault *fault);
	/** map_remove() could not end the map (-EBUSY: in use); it is as it was before. */
	void (*map_kept)(void *owner, uint32_t map_id, const struct fault *fault);
	/** map_remove() is done. */
	void (*map_gone)(void *owner, uint32_t map_id);
	/** Somebody else has removed the kernel's map; the plane makes it anew as it is published. */
	void (*map_vanished)(void *owner, uint32_t map_id);
	/** The session's lost writes could not be held: they are sent again, whatever is still to come. */
	void (*session_unheld)(void *owner, uint32_t session_id, const struct fault *fault);
	/** A target port of another transport came after open(): as from found(). */
	void (*nexus_found)(void *owner, const struct plane_found *found);
	/** The units of an adopted SCSI nexus, or what the kernel knows of an iSCSI one, changed. */
	void (*nexus_luns)(void *owner, uint32_t session_id);
	/** A unit attention that the kernel met and told: asc and ascq of its sense. */
	void (*unit_attention)(void *owner, uint32_t session_id, uint64_t lun, uint8_t asc,
			       uint8_t ascq);
};

/** How a plane serves maps on sockets. */
struct plane_nbd {
	uint32_t socket_mode; /* rights; 0600 .. 0777 */
	bool structured_replies; /* for clients that ask for them */
	bool multi_conn;       /* tell clients that several connections see one consistent map */
	uint32_t max_clients;  /* connections to one map; 1 .. 1024 */
	uint32_t memory_mib;   /* for the data of all clients of all maps; 128 .. 1048576 */
	uint32_t handshake_timeout_ms; /* to choose an export; 100 .. 600000 */
};

struct plane_config {
	struct sd_event *event;
	const char *run_dir; /* NBD sockets go to RUN_DIR/nbd/ */
	uint32_t busy_poll_us; /* 0 .. 1000 */
	const struct plane_nbd *nbd; /* copied; NULL: the defaults of pathd.conf(5) */
	bool beside_multipathd; /* kernel plane: run although multipathd or iscsid run too */
	bool all_transports;    /* kernel plane: also SCSI disks of other transports than iSCSI */
	const struct plane_events *events;
	void *owner;
};

struct plane_ops {
	const char *name; /* "engine" or "kernel" */

	/**
	 * Without a data digest TCP sends the memory of whoever writes, not a copy. A write that is
	 * lost, and done over another path, leaves that memory to other data: what is still under
	 * way of the lost one turns into it, and overwrites a block that it is not meant for.
	 */
	bool sends_from_memory;

	/** What a unit takes in one piece, and discards, it finds out by itself. */
	bool knows_limits;

	/** For so long it can hold lost writes; 0: until it is told. */
	uint32_t holds_lost_ms;

	/** A login waits no longer than this for map_ready(); 0: maps are there when they are published. */
	uint32_t map_ready_ms;

	/** Start. Returns 0 and *out, or a negative errno in @fault. May block (set-up). */
	int (*open)(const struct plane_config *config, struct plane **out, struct fault *fault);

	/** Stop: I/O in flight is not waited for; no callback is made any more. May block shortly. */
	void (*close)(struct plane *plane);

	/**
	 * Optional. End all connections and I/O: only session_stats() and close() may follow.
	 * Makes no callback; may block shortly.
	 */
	void (*halt)(struct plane *plane);

	/**
	 * Optional. The sockets of maps belong to this group: those that are there, and those to come.
	 * Returns 0, or a negative errno in @fault.
	 */
	int (*set_socket_group)(struct plane *plane, uint32_t gid, struct fault *fault);

	/**
	 * Hand over a connected socket in full-feature phase, on which no byte beyond the final
	 * Login Response was read. Takes @fd in every case. @negotiated is copied.
	 * Returns 0, or -EBUSY (attached already), -ENOMEM, -EINVAL (ranges).
	 */
	int (*session_attach)(struct plane *plane, const struct plane_session_config *config,
			      const struct iscsi_negotiated *negotiated, int fd,
			      struct fault *fault);

	/** New timers for an attached session. */
	void (*session_retime)(struct plane *plane, uint32_t session_id,
			       const struct plane_session_timers *timers);

	/**
	 * Log out: no new I/O, what is in flight may finish within @drain_ms, then Logout; ends in
	 * session_down(PLANE_DOWN_LOGOUT) or another reason when the connection ended first. With
	 * commands left there is no Logout: it would not end them at the target.
	 */
	void (*session_logout)(struct plane *plane, uint32_t session_id, uint32_t drain_ms);

	/** Close the connection now; ends in session_down(PLANE_DOWN_DROPPED). */
	void (*session_drop)(struct plane *plane, uint32_t session_id);

	/**
	 * Writes to the unit that were lost with this nexus, or one before it, are over or given up:
	 * no old copy lands any more, and they need not be held any longer.
	 * @lun: NULL: all units
	 */
	void (*session_proven)(struct plane *plane, uint32_t session_id, uint32_t nexus,
			       const uint64_t *lun);

	/**
	 * Optional: the plane holds lost writes until session_proven(), however long that takes.
	 * If the engine's no-path policy fails them first, it holds all new writes to the map instead.
	 * Units that lost writes with the session's last connection; valid from session_down() to
	 * the next attach. Returns how many there are, of which @max (up to PLANE_LOST_MAX) are filled.
	 * Of more than that any unit may be one.
	 */
	size_t (*session_lost)(struct plane *plane, uint32_t session_id, uint64_t *luns,
			       size_t max);

	/**
	 * Optional. A barrier is out to a unit that lost writes (@out), or has come to
	 * nothing. While it is out little or nothing new is sent to the unit, over whichever path: some
	 * targets let simple commands pass an ordered one, which then never has its turn. session_proven()
	 * ends that, too.
	 */
	void (*session_barrier)(struct plane *plane, uint32_t session_id, uint64_t lun, bool out);

	/** Something else gives reason to doubt the units of its target; session_doubted() follows. */
	void (*session_doubt)(struct plane *plane, uint32_t session_id);

	/** Send one command; see struct plane_command. done() is called in every case, later. */
	void (*execute)(struct plane *plane, struct plane_command *command);

	/**
	 * Make a map be as @config says: creates it, or replaces its table while I/O runs.
	 * Returns 0, or a negative errno in @fault (-EINVAL, -ENOMEM, the socket's errors).
	 */
	int (*map_publish)(struct plane *plane, const struct plane_map_config *config,
			   struct fault *fault);

	/**
	 * End a map. Engine: its users are disconnected, their I/O fails with ESHUTDOWN. Kernel:
	 * ends in map_kept() while something has it open, unless @force: then its I/O fails, and
	 * it goes with its last user. The manager asks map_stats() first and refuses while there
	 * are users, unless forced.
	 */
	void (*map_remove)(struct plane *plane, uint32_t map_id, bool force);

	/* Counters, read without waiting for anybody; false: no such object. */
	bool (*session_stats)(struct plane *plane, uint32_t session_id,
			      struct plane_session_stats *out);
	bool (*path_stats)(struct plane *plane, uint32_t map_id, uint32_t path_id,
			   struct plane_path_stats *out);
	bool (*map_stats)(struct plane *plane, uint32_t map_id, bool reset_longest,
			  struct plane_map_stats *out);

	/** Optional, with ->map_ready_ms: can users open the map by its name, and has it its paths? */
	bool (*map_ready)(struct plane *plane, uint32_t map_id);

	/* Optional, all or none: a plane that has them keeps sessions and maps when it is closed. */

	/**
	 * The session is not wanted any more. Attached: session_logout() follows, and with it ends
	 * what the plane keeps (the kernel's session with its disks); without this call a logout
	 * leaves that for the next login. Not attached: it ends now.
	 */
	void (*session_forget)(struct plane *plane, uint32_t session_id);
	/**
	 * What is there already, each once; called right after open(). The manager then calls
	 * nexus_adopt() for what it takes, and adoption_end() when all of it was brought up or
	 * given up: until then no table of a map that was there before is changed.
	 */
	void (*found)(struct plane *plane,
		      void (*visit)(void *owner, const struct plane_found *found), void *owner);
	/**
	 * As session_attach(), without a login. An iSCSI session that was not running is taken
	 * too, and waits for login_open(). Returns 0, -ENOENT (gone meanwhile), -EBUSY, -ENOMEM.
	 */
	int (*nexus_adopt)(struct plane *plane, const struct plane_session_config *config,
			   uint32_t key, struct fault *fault);
	void (*adoption_end)(struct plane *plane);
	/**
	 * Right after found() for each map that the manager has known, and when it changes: what a map of
	 * this WWID that was there before does without a usable path, until it is published.
	 */
	void (*map_expect)(struct plane *plane, const char *identity, enum plane_no_path no_path,
			   uint32_t no_path_timeout_ms);
	/**
	 * A map of this WWID will be made, or not after all: until then nobody else gets a disk of its unit,
	 * unless he has one already. May block shortly when @expected.
	 */
	void (*unit_expect)(struct plane *plane, const char *identity, bool expected);
	/** One that was there before, and is not published, never will be: it ends, by force, with its last disk. */
	void (*map_give_up)(struct plane *plane, const char *identity);
	/** The name of a map of this WWID that was there before open(); false: there was none. */
	bool (*map_found)(struct plane *plane, const char *identity, char name[PLANE_NAME_MAX]);
	/** Reads the size and mode of such a map's table. Returns false if there is no table. */
	bool (*map_found_table)(struct plane *plane, const char *identity, uint64_t *size_bytes,
				bool *read_only);
	/** The WWID of the map that was there before open() and has this unit's disk; "": none has. */
	void (*unit_map)(struct plane *plane, uint32_t session_id, uint64_t lun,
			 char identity[PLANE_NAME_MAX]);
	/**
	 * Is the LUN's disk in a map that cannot send I/O, because each of its paths is failed or belongs
	 * to a session that is down? Also covers maps that existed before open() and are not published.
	 */
	bool (*unit_stalled)(struct plane *plane, uint32_t session_id, uint64_t lun);
	/** How many have the map open now? map_clients() follows, with the same number, too. */
	void (*map_look)(struct plane *plane, uint32_t map_id);
	/**
	 * Does somebody use a disk of the session otherwise than through a published map: mounted, below LVM
	 * or ZFS, in a map of before? Who only has it open is not seen. Reads /sys and /proc.
	 * @lun: NULL: any of its disks
	 * @since_ms: of the loop's clock, not 0; what was found before does not count
	 *
	 * Returns 0, or in @fault -EBUSY, which names him, or -EAGAIN: not known yet. After both it is looked
	 * anew: call again.
	 */
	int (*check_disks)(struct plane *plane, uint32_t session_id, const uint64_t *lun, uint64_t since_ms,
			   struct fault *fault);
	/**
	 * The Login PDUs of a session that the plane keeps must go through it.
	 * @fd: connected; stays the caller's, who hands it over by session_attach() in the end
	 *
	 * Returns 0: send by login_send(), end with login_close() in every case (after
	 * session_attach() when it worked); -ENOENT: the plane does not know the session, use the
	 * socket; another negative errno in @fault.
	 */
	int (*login_open)(struct plane *plane, uint32_t session_id, int fd,
			  const struct plane_login_events *events, void *owner,
			  struct fault *fault);
	/** One whole Login Request, its data padded. 0 or a negative errno; then login_close(). */
	int (*login_send)(struct plane *plane, uint32_t session_id, const uint8_t *pdu,
			  size_t length);
	void (*login_close)(struct plane *plane, uint32_t session_id);
	/** LUNs that an adopted SCSI nexus has now; how many there are, of which @max are filled. */
	size_t (*nexus_luns)(struct plane *plane, uint32_t session_id, uint64_t *luns, size_t max);
	/** Nothing of this unit is wanted any more: its device goes, and no command of before makes it anew. */
	void (*unit_forget)(struct plane *plane, uint32_t session_id, uint64_t lun);
	/** The same, unless somebody uses the device by itself. */
	void (*unit_forget_unused)(struct plane *plane, uint32_t session_id, uint64_t lun);
	/** The unit gets no map: the host may use its disk as any other, until a map has it. */
	void (*unit_release)(struct plane *plane, uint32_t session_id, uint64_t lun);
	/** Has the device of a unit gone that unit_forget() was called for? */
	bool (*unit_gone)(struct plane *plane, uint32_t session_id, uint64_t lun);
	/** What the kernel calls the session's host, "host7"; "" while there is none. */
	void (*session_device)(struct plane *plane, uint32_t session_id, char name[32]);
	/** The number that the kernel gave the session, as in /sys/class/iscsi_session; false: none. */
	bool (*session_sid)(struct plane *plane, uint32_t session_id, uint32_t *sid);
	/** What the kernel calls the path, "sdb"; "" while it has none. */
	void (*unit_device)(struct plane *plane, uint32_t session_id, uint64_t lun, char name[32]);
	/** What udev takes the unit for, its ID_SERIAL; "" while that is not known. */
	void (*unit_identity)(struct plane *plane, uint32_t session_id, uint64_t lun,
			      char text[264]);
	/** What the kernel calls the map: "dm-3"; "" while it has none. */
	void (*map_device)(struct plane *plane, uint32_t map_id, char name[32]);
};

extern const struct plane_ops plane_engine;
extern const struct plane_ops plane_kernel;

/**
 * plane_kernel_missing - can this machine do the kernel plane?
 *
 * Returns NULL if it can, else what it lacks, in words ("no SCSI transport for iSCSI: …"); static
 * storage. May load kernel modules; blocks (set-up).
 */
const char *plane_kernel_missing(void);
