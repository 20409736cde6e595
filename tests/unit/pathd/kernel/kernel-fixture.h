/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Test fixture for the kernel data plane. It runs between a fake manager and fake session, disk and
 * map layers, which keep the state that the real ones would have in ->actual. A test writes the
 * changes that it expects to ->expected and compares the two, so any other change fails it too.
 * Where the order of two calls protects data, the fakes assert it in every test.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <systemd/sd-event.h>

#include "pathd/plane.h"

#include "kernel/disks.h"
#include "kernel/dm/map.h"
#include "kernel/sessions.h"

#define FIXTURE_DISKS 80
#define FIXTURE_MAPS 4
#define FIXTURE_HOSTS 8
#define FIXTURE_LUNS 9

enum fixture_phase {
	PHASE_NONE, /* there is no kernel session */
	PHASE_ATTACHED,
	PHASE_WAITING, /* it has no connection */
	PHASE_LOGOUT,  /* the kernel session is kept */
	PHASE_FINAL_LOGOUT,
	PHASE_DESTROYING,
};

struct fixture_lun {
	bool claimed;
	bool throttled; /* its queue depth is 1 */
	bool deleted;
	bool opened;        /* with O_EXCL, to find a user */
	bool removed;       /* the map layer knows that the device was removed */
	uint32_t commands;  /* sent since the last deletion */
	uint32_t rescans;   /* of its size */
	uint32_t attention; /* ASC and ASCQ of the last unit attention that the manager received */
};

/** A kernel session and its SCSI host, whose number is 100 + session_id. */
struct fixture_session {
	enum fixture_phase phase;
	uint32_t adopted_key;
	bool login_open;
	uint32_t login_pdus;
	uint32_t command_timeout_ms; /* from netlink_sessions_retime() */
	uint32_t overdue_ms;         /* from netlink_sessions_check_window() */
	uint32_t recovery_timeout_s;
	uint32_t hold_s;       /* from the last netlink_sessions_hold_now() */
	uint32_t retries_used; /* each such call uses up one of the kernel's five retries */
	bool claimed;
	bool online;
	bool reads_abandoned;
	bool reallocated; /* the block requests, since I/O was last released */
	bool schedulers_restored;
	uint32_t command_s, recover_s; /* from disks_timeouts() */
	struct fixture_lun luns[FIXTURE_LUNS];
	/* As reported to the manager. */
	uint32_t losses, logouts;
	size_t unacked_luns; /* what session_unacked_luns() returned during session_down() */
	uint64_t idle_lun;   /* from the last session_lun_idle() */
	bool unreachable;    /* from the last session_unreachable() */
	int hold_error;
	uint32_t lun_changes;
	uint64_t revalidation_seq;
};

enum fixture_removal { REMOVAL_NONE, REMOVAL_REQUESTED, REMOVAL_FORCED };

struct fixture_map {
	/*
	 * One letter for each path: A usable, F not usable, f not usable and disconnected. "none" is
	 * a table without paths, and "" is no table.
	 */
	char table[8];
	enum fixture_removal removal;
	uint32_t user_checks;
	/* As reported to the manager. */
	uint32_t path_failures, failed_path_id, failed_nexus;
	uint32_t loads;
	int load_error, remove_error;
	bool removed;
	bool no_path, expired, vanished;
	uint32_t clients;
	int shared_error;
};

struct fixture_state {
	struct fixture_session sessions[FIXTURE_HOSTS]; /* by session_id */
	struct fixture_map maps[FIXTURE_MAPS];          /* by map_id */
	char marker[DISK_MARKER_SIZE];                  /* the claim marker of a WWID */
	dev_t udev_device;   /* the last disk that udev processed again */
	bool udev_saw_claim; /* it was claimed at that time */
	bool found_maps_released;
	uint32_t found_map_timeout_ms; /* from dm_maps_expect() */
	size_t found_nexuses;          /* reported to the manager */
};

struct fixture_disk {
	bool there;
	bool in_use;         /* result of dm_maps_use_device() */
	bool has_other_user; /* which keeps it out of tables */
	int opens;           /* result of disks_check_free() */
	bool writes;         /* result of dm_maps_may_write() */
	bool seems_idle;     /* result of dm_path_seems_idle() */
	bool offline;        /* disks_keeps_io() returns false */
	uint32_t idle_check; /* the nexus of the last dm_path_check_idle(); 0: none */
	bool stalled;        /* the result of dm_maps_stalled() */
	bool hidden_user;    /* result of disks_has_hidden_user(), until disks_ignore_writes() */
	struct disk disk;
};

struct fixture {
	bool is_iser; /* all sessions */
	sd_event *event;
	struct plane *plane;
	struct fixture_state actual, expected;
	uint32_t publications;               /* calls of dm_map_publish() */
	const struct plane_command *sent[4]; /* in the order of disks_execute() */
	size_t sent_count;
	unsigned int lun_change_reports;
	uint64_t seq_at_attention; /* the session's ->revalidation_seq at the last unit attention */
	size_t checked_others;     /* ->other_count at the last dm_map_refresh_users() */
	struct fixture_disk disks[FIXTURE_DISKS];
	dev_t other; /* a foreign disk of the same LUN; 0: none, and no LUN gets a claim marker */
	bool other_is_used;
	struct dm_maps *maps; /* real map objects and indexes, without the reconciler */
	struct dm_map given[FIXTURE_MAPS]; /* copies by map_id; ->path_count is that of given_paths */
	enum path_blockage blockage[FIXTURE_MAPS]; /* of the first path, as last published */
	struct dm_maps_path given_paths[FIXTURE_MAPS][POLICY_PATHS_MAX];
	bool has_host[FIXTURE_HOSTS]; /* indexed by session_id; the host is 100 + session_id */
	uint32_t recovery_timeout_s;  /* of a session when it is adopted */
	struct plane_found found[2];  /* reported by netlink_sessions_found() */
	size_t found_count;
	struct disk_target target; /* reported by disks_visit_targets() */
	bool has_target;
	bool has_remote_port;                    /* every port of another transport has one */
	struct disk_port_status port_status;     /* result of disks_port_status() */
	struct disk_port_timeouts port_timeouts; /* from the last disks_port_timeouts() */
	unsigned int blocked_reports;            /* calls of disk_blocked() */
	bool iscsid;                             /* iscsid is running */
	bool lacks_sockets;                      /* netlink_sessions_is_closed() returns false */
	bool no_found_maps;                      /* dm_maps_found_with() returns NULL */
	bool refuses;                            /* maps are not created */
	int refusal; /* error from dm_map_publish() and netlink_sessions_attach(); 0: none */
	struct plane_found nexuses[4]; /* that the data plane found */
	const struct dsm_rule *rule;   /* from the last path_io_result() event */
	/* Callbacks that the data plane registered with the fake layers. */
	const struct netlink_sessions_events *sessions_events;
	const struct disks_events *disks_events;
	const struct dm_maps_events *maps_events;
	void *owner;
};

/** Open the data plane. Only one fixture can be active at a time. */
void fixture_start(struct fixture *fixture, bool all_transports);
void fixture_stop(struct fixture *fixture);
/** Run the event loop until it is idle (fixture_turn()) or for @ms (fixture_run()). */
void fixture_turn(struct fixture *fixture);
void fixture_run(struct fixture *fixture, uint32_t ms);

/** Assert that ->actual equals ->expected. */
#define fixture_assert_state(fixture) fixture_compare(fixture, __FILE__, __LINE__)
void fixture_compare(const struct fixture *fixture, const char *file, int line);
/** Copy ->actual to ->expected, after steps that only prepare a test. */
void fixture_accept_state(struct fixture *fixture);
/** Let the data plane report the existing sessions and ports, and accept the state. */
void fixture_find(struct fixture *fixture);

/**
 * Attach session @id as nexus @nexus. The kernel's queue does not run until fixture_attached().
 * Sessions 1 and 2 belong to the same target.
 */
void fixture_attach(struct fixture *fixture, uint32_t id, uint32_t nexus);
/** Like fixture_attach(), during a login burst. */
void fixture_attach_in_burst(struct fixture *fixture, uint32_t id, uint32_t nexus);
void fixture_attached(struct fixture *fixture, uint32_t id, uint32_t nexus);
/** Call fixture_attach() and fixture_attached(), then accept the state. */
void fixture_up(struct fixture *fixture, uint32_t id, uint32_t nexus);
void fixture_down(struct fixture *fixture, uint32_t id, uint32_t nexus);
/** Like fixture_down(), for another reason than PLANE_DOWN_RESET. */
void fixture_down_for(struct fixture *fixture, uint32_t id, uint32_t nexus, enum plane_down reason);
/** Report that the kernel session has been destroyed. */
void fixture_gone(struct fixture *fixture, uint32_t id);

/** Create or update disk @index as LUN @lun of session @id, and call the changed() callback. */
void fixture_disk(struct fixture *fixture, size_t index, uint32_t id, uint64_t lun,
		  uint64_t sectors);

/** Build a map with a path to @lun on each of the sessions 1 .. @count. Nexus = session id. */
struct plane_map_config fixture_map(uint32_t map_id, struct plane_path *paths, size_t count,
				    uint64_t lun);

/** Completes the removal of a map, or lets it fail with @fault. */
void fixture_removed(struct fixture *fixture, uint32_t map_id);
void fixture_remove_failed(struct fixture *fixture, uint32_t map_id, const struct fault *fault);
