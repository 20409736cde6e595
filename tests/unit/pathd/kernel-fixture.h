/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Test fixture for the kernel data plane. It runs between a fake manager, which records the events
 * it receives, and fake session, disk and map layers, which record the calls they get. All of them
 * append to one text log, so tests can check the order.
 */
#pragma once

#include <stdbool.h>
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

struct fixture_disk {
	bool there;
	bool in_use;      /* result of dm_maps_use_device() */
	bool held;        /* held by another user, so it is kept out of tables */
	int opens;        /* result of disks_check_free() */
	bool writes;      /* result of dm_maps_may_write() */
	bool stalled;     /* the result of dm_maps_stalled() */
	bool hidden_user; /* result of disks_has_hidden_user(), until disks_ignore_writes() */
	struct disk disk;
};

struct fixture {
	sd_event *event;
	struct plane *plane;
	char log[4096];
	struct fixture_disk disks[FIXTURE_DISKS];
	dev_t other; /* a foreign disk of the same LUN; 0: none, and no LUN gets a claim marker */
	bool other_is_used;
	struct dm_maps *maps; /* real map objects and indexes, without the reconciler */
	struct dm_map given[FIXTURE_MAPS]; /* copies by map_id; ->path_count is that of given_paths */
	struct dm_maps_path given_paths[FIXTURE_MAPS][POLICY_PATHS_MAX];
	bool has_host[FIXTURE_HOSTS]; /* indexed by session_id; the host is 100 + session_id */
	uint32_t recovery_timeout_s;  /* of every session before the data plane sets one */
	struct plane_found found[2];  /* reported by netlink_sessions_found() */
	size_t found_count;
	struct disk_target target; /* reported by disks_visit_targets() */
	bool has_target;
	bool has_remote_port;                    /* every port of another transport has one */
	struct disk_port_status port_status;     /* result of disks_port_status() */
	struct disk_port_timeouts port_timeouts; /* from the last disks_port_timeouts() */
	bool iscsid;                             /* iscsid is running */
	bool no_found_maps;                      /* dm_maps_found_with() returns NULL */
	bool refuses;                            /* maps are not created */
	int refusal;      /* error from dm_map_publish() and netlink_sessions_attach(); 0: none */
	uint32_t keys[4]; /* keys of the nexuses that the data plane found */
	size_t key_count;
	const struct dsm_rule *rule; /* from the last path_io_result() event */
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

/** Assert that the log equals @expected, then clear it. */
#define fixture_assert_log(fixture, expected)                    \
	do {                                                     \
		assert_string_equal((fixture)->log, (expected)); \
		(fixture)->log[0] = '\0';                        \
	} while (0)
void fixture_note(struct fixture *fixture, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/**
 * Attach session @id as nexus @nexus. The kernel's queue does not run until fixture_attached().
 * Sessions 1 and 2 belong to the same target.
 */
void fixture_attach(struct fixture *fixture, uint32_t id, uint32_t nexus);
/** Like fixture_attach(), during a login burst. */
void fixture_attach_in_burst(struct fixture *fixture, uint32_t id, uint32_t nexus);
void fixture_attached(struct fixture *fixture, uint32_t id, uint32_t nexus);
/** Call fixture_attach() and fixture_attached(), then clear the log. */
void fixture_up(struct fixture *fixture, uint32_t id, uint32_t nexus);
void fixture_down(struct fixture *fixture, uint32_t id, uint32_t nexus);

/** Create or update disk @index as LUN @lun of session @id, and call the changed() callback. */
void fixture_disk(struct fixture *fixture, size_t index, uint32_t id, uint64_t lun,
		  uint64_t sectors);

/** Build a map with a path to @lun on each of the sessions 1 .. @count. Nexus = session id. */
struct plane_map_config fixture_map(uint32_t map_id, struct plane_path *paths, size_t count,
				    uint64_t lun);
/**
 * Describe the last published table with one letter per path: A usable, F not usable, f not usable
 * and unavailable (->away). Returns "none" if the table has no paths.
 */
const char *fixture_table(const struct fixture *fixture, uint32_t map_id);

/** Completes the removal of a map, or lets it fail with @fault. */
void fixture_removed(struct fixture *fixture, uint32_t map_id);
void fixture_remove_failed(struct fixture *fixture, uint32_t map_id, const struct fault *fault);
