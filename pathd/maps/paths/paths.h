/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Functions for I_T nexuses and their paths, grouped by source file. All of them run on the main
 * event loop thread.
 */
#pragma once

#include "maps/maps.h"

/* missing-sessions.c */
/** Updates the list of missing sessions. Call when the state of @nexus has changed. */
void nexus_update_missing(struct nexus *nexus);
/** Updates the maps that may lack a path of a session of iscsid or of an HBA. Call after a probe. */
void nexus_recount_missing(const struct nexus *nexus);
/** Removes @nexus from the list of missing sessions. */
void nexus_clear_missing(struct nexus *nexus);
/**
 * Counts the paths that the map lacks because their sessions have not logged in since pathd
 * started, and those that it has lost.
 */
size_t map_count_missing_paths(const struct map *map);
bool map_has_path_of(const struct map *map, const struct nexus *nexus);
/** Returns whether the map lacks a path because @nexus has not logged in since pathd started. */
bool map_awaits_first_login(const struct map *map, const struct nexus *nexus);
/** Sets presence.acknowledged. Maps do not count the paths of such a nexus as missing. */
void nexus_set_acknowledged(struct nexus *nexus, bool acknowledged);
/** True between nexus_begin_unreachable() and the return or the loss of the connection. */
bool nexus_is_unreachable(const struct nexus *nexus);
/** True if the nexus is attached, but is unreachable or is a port that the kernel has failed. */
bool nexus_port_has_failed(const struct nexus *nexus);
/** Returns whether @nexus is wanted, and its target has presented the LUN before. */
bool nexus_should_provide_path(const struct nexus *nexus, const struct map_record *record);
/**
 * Returns whether every session that should present the LUN either lacks it, or has a target that
 * is absent or forbidden. Returns false if there is no such session.
 */
bool map_record_is_gone(const struct manager *manager, const struct map_record *record);
/** Returns whether the LUN may still appear on a session that has not been scanned yet. */
bool map_record_is_awaited(const struct manager *manager, const struct map_record *record);
/**
 * Fills @loss with the number of the map's sessions that are down, and details of the oldest
 * outage.
 */
void map_fill_loss(const struct map *map, struct manager_session_loss *loss);
/**
 * Fills @loss with the sessions that are down and may present the LUN of a map that does not exist.
 * Reports no sessions if they are not the cause.
 */
void map_record_fill_loss(const struct manager *manager, const struct map_record *record,
			  struct manager_session_loss *loss);
/** Returns whether @nexus is down, and may present the LUN of a map that does not exist. */
bool map_record_awaits_login(const struct map_record *record, const struct nexus *nexus);
/** Returns whether a map does not exist because none of its sessions has logged in yet. */
bool map_record_lacks_sessions(const struct manager *manager, const struct map_record *record);

/* lost-paths.c */
/** Records the loss of @path, whose LUN has vanished, unless that was intended. Call before its removal. */
void lost_paths_add(const struct path *path);
/** Expects @path from now on. */
void lost_paths_on_join(const struct path *path);
/** Touches the maps that have lost a path of @nexus. Call it when the session comes or goes. */
void lost_paths_on_session(const struct nexus *nexus);
/** Stops expecting the path of @nexus that has just left @map, unless it was lost. */
void lost_paths_on_leave(struct map *map, const struct nexus *nexus);
/** Stops expecting paths through the portal of @nexus, if it was the last session there. */
void lost_paths_on_logout(const struct nexus *nexus);
/** Stops expecting the paths that @map has lost. Returns whether there were any. */
bool lost_paths_acknowledge(struct map *map);
/** Stops expecting any path. */
void lost_paths_clear(struct manager *manager, struct map_record *record);
void lost_paths_free(struct map_record *record);
/** Returns whether @nexus is connected, and has listed and identified all of its LUNs. */
bool nexus_has_listed_luns(const struct nexus *nexus);
/** Returns whether @map has or should have a path through the portal or port of @nexus. */
bool map_expects_path_of(const struct map *map, const struct nexus *nexus);

struct lost_paths {
	size_t count;
	size_t unmapped_portals; /* portals and ports that are known not to present the LUN */
	const char *unmapped_at; /* one of them, or NULL; valid until the map's paths change */
	uint64_t unmapped_us;    /* CLOCK_REALTIME of the first of those losses; 0: unknown */
};

/** Describes the lost paths of @map that could return. */
struct lost_paths lost_paths_of(const struct map *map);
/** Adds a stored lost path to @record. */
void map_record_add_lost_path(struct map_record *record, const struct store_lost_path *lost);

/* nexus-state.c */
/** Changes ->state, and asserts that the transition is legal. @why: for the log; NULL: log nothing */
void nexus_set_state(struct nexus *nexus, enum manager_session_state state, const char *why);
/** Emits the event for a change from @before to @state. Does not change ->state. */
void nexus_log_state(struct nexus *nexus, enum manager_session_state before,
		     enum manager_session_state state, const char *why);
/** Reports @text or @fault to the command that waits for a rescan of @nexus, if there is one. */
void nexus_complete_rescan(struct nexus *nexus, const char *text, const struct fault *fault);
/**
 * Marks a pre-existing nexus as being adopted. Pre-existing maps are left unchanged until its LUNs
 * are probed, or pathd stops waiting for it.
 */
void nexus_adoption_begin(struct nexus *nexus);
/** Stops waiting for the adoption of @nexus. Does nothing if it is not being adopted. */
void nexus_adoption_end(struct nexus *nexus);
#define NEXUS_SUMMARY_SIZE 96
/** Formats the session ID and the number of paths and usable paths. */
void nexus_summarize(const struct nexus *nexus, char text[NEXUS_SUMMARY_SIZE]);
/** Reports an event of a session. Arguments after the nexus: the event, its level, and a format. */
#define nexus_event(nexus, ...) origin_event(&(nexus)->origin, __VA_ARGS__)

/* nexus.c */
/**
 * Initializes @nexus and adds it to the manager, not yet attached to the data plane. @nexus must be
 * zeroed except for its names. Returns -ENOSPC if there are too many sessions.
 * @wanted_id: the preferred session ID, or 0 for any
 */
int nexus_init(struct manager *manager, struct nexus *nexus, enum nexus_kind kind,
	       uint32_t wanted_id, struct fault *fault);
/** Frees the paths and tasks of @nexus, and removes it from the manager. */
void nexus_clear(struct nexus *nexus);
/** Reserves @id for a later request. Other sessions get it only if no other ID is free. */
void nexus_reserve_id(struct manager *manager, uint32_t id);
/** Returns whether a session has or had @id, in this run of the daemon or an earlier one. */
bool nexus_id_is_known(const struct manager *manager, uint32_t id);
/** Probes the known paths and scans for LUNs. Call when the nexus has connected. */
void nexus_bring_up(struct nexus *nexus);
/** Takes the paths of a nexus down while it stays attached and in the state UP. Logs @why. */
void nexus_begin_unreachable(struct nexus *nexus, const char *why);
/** Probes those paths again and scans for LUNs, as after a login. */
void nexus_end_unreachable(struct nexus *nexus);
/** Marks all paths as down and abandons their commands. Call when the connection is lost. */
void nexus_take_down(struct nexus *nexus);

/* scsi-port.c */
/**
 * Creates the nexus for a port that the data plane has found. Returns NULL on failure. The port is
 * freed when it has no LUNs.
 */
struct scsi_port *scsi_port_new(struct manager *manager, const struct plane_found *found);
void scsi_port_free(struct scsi_port *port);
/** Updates the paths from the data plane's list of the port's LUNs. May free @port. */
void scsi_port_list(struct scsi_port *port);
/**
 * Removes the paths of @port and frees it. The data plane reports it again when it has LUNs again.
 */
void scsi_port_remove(struct scsi_port *port, const char *why);
struct scsi_port *scsi_port_find(struct manager *manager, const char *name);
/** Creates the port, or verifies its paths again if it exists. See plane_events.nexus_found. */
void scsi_port_on_found(struct manager *manager, const struct plane_found *found);
/** Returns the port if the nexus is a session of iscsid or of an offload HBA, otherwise NULL. */
const struct scsi_port *nexus_hardware_session(const struct nexus *nexus);
/** Returns whether the nexus is a TCP or iSER session of iscsid. */
bool nexus_is_iscsid_session(const struct nexus *nexus);
/**
 * The target name and the transport that users see. For such a session they differ from
 * ->target and ->transport, which are keys of stored records and claim patterns. Such a session
 * often has its own initiator name, so the LUN numbers stored for the target do not apply to it.
 */
const char *nexus_shown_target(const struct nexus *nexus);
const char *nexus_shown_transport(const struct nexus *nexus);

/* task.c, task-probe.c, task-check.c, port-groups.c: SCSI commands that pathd itself sends */
#define PROBES_PER_NEXUS 8      /* our limit: a target's command window starts small */
#define CHECKS_PER_NEXUS 32     /* our limit: their commands fit a command window of 128 */
#define CHECKS_PER_SLOW_NEXUS 8 /* our limit: their commands fit a command window of 32 */
void task_probe(struct path *path);
/**
 * If the scan and all probes have finished, marks the session as up and completes waiting commands.
 */
void nexus_settle(struct nexus *nexus);
void task_check(struct path *path);
void task_port_groups(struct map *map);
/** Sends REPORT TARGET PORT GROUPS for a path that has no map. */
void task_own_port_group(const struct path *path);
/**
 * Detaches a task from its owner. It makes no more callbacks, and is freed when its commands
 * complete.
 */
void task_orphan(struct task *task);
void tasks_free(struct manager *manager);

/* path.c */
struct path *path_new(struct nexus *nexus, uint64_t lun);
void path_free(struct path *path);
/**
 * Passes @event to the path's state machine and executes its actions. Returns false if @path was
 * freed.
 */
bool path_event(struct path *path, struct dsm_path_event *event);
/**
 * Handles the result of a probe. @events: mask of the dsm_event_flag values seen during the probe
 */
void path_on_probe(struct path *path, uint32_t nexus_number, const struct dsm_lun *lun,
		   uint32_t events, const struct fault *fault);
enum check_finding {
	CHECK_SAME_LUN,    /* or there was no response */
	CHECK_OTHER_LUN,   /* the WWID was not confirmed */
	CHECK_TEST_FAILED, /* the LUN is ready, but the transfer test has failed */
};

/** Applies the result of a path check. @rule is NULL if all commands succeeded. */
void path_on_check(struct path *path, uint32_t nexus_number, const struct dsm_rule *rule,
		   enum check_finding finding);
/** Probes @path again on its current connection. */
void path_request_probe(struct path *path);
/** Probes all paths of the map again, for example because one path has seen a new size first. */
void map_reprobe_paths(struct map *map);
/** Checks the path now, if it is in service. */
void path_check_now(struct path *path);
/** Rereads the WWID as soon as the path is in service. A check that is already running does not count. */
void path_check_wwid(struct path *path);
/**
 * Applies the error rule that an I/O or a command of pathd has matched. Returns false if @path was
 * freed.
 */
bool path_on_rule(struct path *path, uint32_t nexus_number, const struct dsm_rule *rule,
		  bool failed);
enum manager_path_state path_state(const struct path *path);
enum policy_access path_access(const struct path *path);
#define path_note(path, text) origin_note(&(path)->origin, text)
void path_start_probes(struct nexus *nexus);

/** The size can be unknown at first: a standby port or a reservation can block READ CAPACITY. */
static inline bool path_knows_size(const struct path *path)
{
	return path->dsm.lun.geometry.capacity_blocks != 0;
}
