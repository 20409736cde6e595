/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A simulation of the kernel data plane with one map. The real pathd/kernel/kernel*.c, the map
 * reconciler with its threads, and netlink/watch.c run in virtual time between these files:
 *
 *   manager.c     a minimal manager above the data plane
 *   fake-*.c      replace the code below the data plane that makes system calls
 *   stubs.c       replaces the rest of that code, which has no effect on requests
 *   links.c       what the network, iscsid and the kernel do with sessions and disks
 *   requests.c    what dm-multipath does with requests
 *   rules.c       what must hold
 *
 * ../test-kernel-simulation.c selects the host and the events from the seed, and advances the time.
 * Only one thread runs at a time, so the shared state needs no lock.
 */
#pragma once

#include "kernel/disks.h"
#include "kernel/dm/map.h"
#include "kernel/sessions.h"

#define TICK_MS 20
#define LINKS_MAX 4
#define REQUESTS_MAX 256
#define MAP_WWID "36001"
#define MAP_SECTORS 2048
#define NOP_TIMEOUT_MS 10000
#define RESEND_MIN_MS 5000 /* the default of fast_io_fail_tmo */

/** The LUNs of a link. */
enum { MAP_LUN, PLAIN_LUN, LUN_COUNT };

enum link_fault {
	FAULT_NONE,
	FAULT_RESET,       /* the target closes the connection, and refuses new ones */
	FAULT_SILENCE,     /* the network drops all packets */
	FAULT_NO_CARRIER,  /* likewise, and the interface reports it */
	FAULT_HUNG_TARGET, /* TCP works, but the target does not respond */
};

/** The state of a session in the kernel. */
enum link_state {
	LINK_RUNNING,
	LINK_BLOCKED, /* it has no connection, and holds its requests until recovery_tmo expires */
	LINK_OFFLINE, /* it has no connection, and fails its requests */
};

/** A network path, with its session and disks. */
struct link {
	uint32_t id; /* its index, session ID and SCSI host number */
	enum link_fault fault;
	uint64_t fault_ms, repair_ms; /* when that fault began, and when it is repaired */

	enum link_state state;
	uint32_t recovery_s;          /* recovery_tmo */
	uint64_t offline_ms;          /* BLOCKED: when recovery_tmo expires */
	uint64_t peer_holds_until_ms; /* BLOCKED: when iscsid and multipathd would fail its I/O */
	uint64_t login_ms;            /* the earliest time of iscsid's next login */
	bool is_logging_in;
	/* This connection has been probed. Until then, MAP_LUN may be another volume, or lack the key. */
	bool is_verified;
	bool has_passthrough; /* a command from SG_IO is outstanding on the disk of MAP_LUN */
	bool is_unresponsive; /* the data plane has been notified that it gets no response */

	struct disk disks[LUN_COUNT]; /* ->device is 0 if the disk does not exist */
	bool is_deleting;             /* the disk of MAP_LUN */
	struct block_stats completed;
};

/** A request to the map that has not completed. */
struct request {
	bool is_write;
	struct link *link;    /* NULL: it is queued in the map */
	struct link *lost_on; /* the target may still execute it from this link's old connection */
	uint64_t lost_ms;     /* when that connection failed */
	bool awaits_drain;    /* the same daemon has run since then */
};

/** What the seed has selected for the whole run. */
struct host {
	size_t link_count;
	bool uses_iscsid; /* the sessions belong to iscsid */
	bool has_keys; /* the LUN is reserved; a new login of pathd has no key until it is verified */
	bool has_plain_disk;   /* the first link also has a disk that is in use without a map */
	bool hides_plain_user; /* pathd cannot detect that use */
	bool has_slow_drain;   /* the target is unverified */
	bool has_restarts;     /* of pathd */
	bool has_stalls;       /* of pathd, for less than its watchdog allows */
	enum plane_no_path no_path;
};

/** The state outside pathd, which survives its restarts. */
struct model {
	struct link links[LINKS_MAX];
	struct request requests[REQUESTS_MAX];
	size_t request_count;
	struct dm_table *table; /* NULL: the map does not exist yet */
	bool is_suspending;     /* a table load waits for the requests in flight */
	struct block_stats completed;
};

extern struct host host;
extern struct model model;

static inline bool link_works(const struct link *link)
{
	return link->state == LINK_RUNNING && link->fault == FAULT_NONE;
}

/* ../test-kernel-simulation.c */
uint64_t now_ms(void);
/** Returns a number from @least to @most that depends only on the seed. */
uint64_t pick(uint64_t least, uint64_t most);
/** Returns true and clears @at_ms if that time has come. 0 is never due. */
bool is_due(uint64_t *at_ms);
/** Returns whether the event loop of the running daemon is stalled. */
bool daemon_is_stalled(void);
/** Prints a line with the time if SIMULATION_LOG is set. */
void trace(const char *format, ...) __attribute__((format(printf, 1, 2)));
/** Reports a broken rule, and ends the run of this seed. */
void fail(const char *format, ...) __attribute__((format(printf, 1, 2), noreturn));

/* manager.c */
void manager_start(sd_event *event);
void manager_stop(void);
bool manager_is_running(void);
/** Advances the drain, login or probe of each session. */
void manager_tick(void);
/** Publishes the map if it has changed. */
void manager_publish(void);
void manager_change_policy(void);
const struct policy_ops *manager_policy(void);
/** Return whether the running daemon has published a path for @link, or a usable one. */
bool manager_has_path(const struct link *link);
bool manager_has_usable_path(const struct link *link);
bool manager_is_draining(const struct link *link);

/* fake-dm.c, fake-netlink.c and fake-scsi.c: events for the data plane, if a daemon is running */
void fake_dm_on_path_failed(void);
void fake_netlink_on_attached(struct link *link, uint32_t nexus);
void fake_netlink_on_reset(struct link *link);
void fake_netlink_on_carrier_lost(struct link *link);
void fake_netlink_on_iscsid_error(const struct link *link);
void fake_netlink_on_iscsid_login(const struct link *link);
void fake_scsi_on_added(const struct disk *disk);
void fake_scsi_on_removed(const struct disk *disk);
/** Delivers the pending uevent of the map. */
void fake_dm_tick(void);
/** Samples the connections of pathd, and drops those that are dead. */
void fake_netlink_tick(void);
/** Reports the changed states of iscsid's disks. */
void fake_scsi_tick(void);

/* links.c */
void links_create(void);
/** Runs the timers of the faults, of the kernel and of iscsid. */
void links_tick(void);
/** Returns the link that has this disk, or NULL. */
struct link *link_of_disk(dev_t device);
void link_begin_fault(struct link *link, enum link_fault fault, uint32_t duration_ms);
/** Closes the connection, and starts the recovery timer. */
void link_block(struct link *link);
void link_log_in(struct link *link);
/** Gives MAP_LUN a new disk. */
void link_create_disk(struct link *link);

/* requests.c */
void requests_submit(void);
/** Completes the requests on working links, and dispatches those that are queued in the map. */
void requests_tick(void);
void requests_dispatch(void);
/** Returns the number of requests in flight on @link, or on all links if it is NULL. */
uint32_t requests_count(const struct link *link);
uint32_t requests_count_writes(const struct link *link);
/** Returns the requests on @link to the map, which then fails that path. */
void requests_return(const struct link *link);
/** Records that the target may still execute the writes that are in flight on @link. */
void requests_mark_lost(struct link *link);
/** Records that it no longer can. */
void requests_mark_drained(const struct link *link);

/* rules.c */
void rules_on_no_path(void);
void rules_on_execute(const struct request *request);
/** @silent_ms: the time since pathd last saw the connection work */
void rules_on_drop(const struct link *link, uint64_t silent_ms);
/** The kernel fails the I/O of all disks of @link. */
void rules_on_offline(const struct link *link);
void rules_on_tick(void);
/** Returns what has not recovered from the faults yet, or NULL. */
const char *rules_find_unrecovered(void);
