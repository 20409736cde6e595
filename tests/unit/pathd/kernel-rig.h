/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The kernel plane between a manager that notes what it hears and sessions, disks and maps that
 * note what they are asked. All of it is in one log of words, in the order in which it happened.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <systemd/sd-event.h>

#include "pathd/plane.h"

#include "kernel/disks.h"
#include "kernel/maps.h"
#include "kernel/sessions.h"

#define RIG_DISKS 80
#define RIG_MAPS 4
#define RIG_HOSTS 8

struct rig_disk {
	bool there;
	bool in_use; /* what dm_maps_use_device() says */
	bool held;   /* by somebody else: it gets into no table */
	int opens;   /* what disks_check_free() says */
	bool writes; /* what dm_maps_may_write() says */
	bool stalled; /* the result of dm_maps_stalled() */
	bool hidden_user;    /* result of disks_has_hidden_user(), until disks_ignore_writes() */
	struct disk disk;
};

struct rig {
	sd_event *event;
	struct plane *plane;
	char log[4096];
	struct rig_disk disks[RIG_DISKS];
	dev_t other; /* a disk of somebody else that shows the unit; 0: none, and no unit is marked */
	bool other_is_used;
	struct dm_maps_config given[RIG_MAPS]; /* by map_id; paths are copies */
	struct dm_maps_path given_paths[RIG_MAPS][POLICY_PATHS_MAX];
	bool has_host[RIG_HOSTS]; /* by session_id: its host is 100 + session_id */
	uint32_t recovery_timeout_s; /* of every session before the data plane sets one */
	struct plane_found found[2]; /* what netlink_sessions_found() tells */
	size_t found_count;
	struct disk_target target;     /* what disks_visit_targets() tells */
	bool has_target;
	bool iscsid;  /* runs */
	bool no_found_maps; /* dm_maps_found_with() returns NULL */
	bool refuses; /* no map is made */
	int refusal;  /* of the next dm_maps_publish() or netlink_sessions_attach(); 0: none */
	uint32_t keys[4]; /* of what found() told */
	size_t key_count;
	const struct dsm_rule *rule; /* of the last verdict */
	/* what the plane gave them for calling back */
	const struct netlink_sessions_events *sessions_events;
	const struct disks_events *disks_events;
	const struct dm_maps_events *maps_events;
	void *owner;
};

/** One at a time. */
void rig_start(struct rig *rig, bool all_transports);
void rig_stop(struct rig *rig);
/** Run the loop until nothing is left to do, or for @ms. */
void rig_turn(struct rig *rig);
void rig_run(struct rig *rig, uint32_t ms);

/** The log is so, and empty afterwards. */
#define rig_heard(rig, expected)                              \
	do {                                                  \
		assert_string_equal((rig)->log, (expected));  \
		(rig)->log[0] = '\0';                         \
	} while (0)
void rig_note(struct rig *rig, const char *format, ...) __attribute__((format(printf, 2, 3)));

/** Session @id gets nexus @nexus; the kernel's queue does not run yet. 1 and 2 are to one target. */
void rig_attach(struct rig *rig, uint32_t id, uint32_t nexus);
/** The same while many others log in. */
void rig_attach_crowded(struct rig *rig, uint32_t id, uint32_t nexus);
void rig_attached(struct rig *rig, uint32_t id, uint32_t nexus);
/** Both, and the log is emptied. */
void rig_up(struct rig *rig, uint32_t id, uint32_t nexus);
void rig_down(struct rig *rig, uint32_t id, uint32_t nexus);

/** Disk @index, of session @id, LUN @lun, with @sectors; changed() is told. */
void rig_disk(struct rig *rig, size_t index, uint32_t id, uint64_t lun, uint64_t sectors);

/** A map with one path, LUN @lun, on each of the sessions 1 .. @count, on nexus = session. */
struct plane_map_config rig_map(uint32_t map_id, struct plane_path *paths, size_t count,
				uint64_t lun);
/** The paths of a map as the kernel was given them: A usable, F not, f away; "none" before. */
const char *rig_table(const struct rig *rig, uint32_t map_id);
