/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Collects the problems of the manager's objects, grouped by source file. Nothing here blocks. */
#pragma once

#include "monitors.h"
#include "problem-list.h"

#define PROBLEMS_MAX 32 /* our limit for the reply of GetStatus; the list methods report the rest */
#define FIRST_RESPONSE_US 5000000 /* our limit for a first login or discovery that is no problem */

struct session_findings;

/* problems.c */
/**
 * Appends all problems to @out, without the start times that the history provides. Returns the
 * overall state: "ok", "degraded" or "failed".
 */
const char *problems_collect(struct manager *manager, const struct manager_status *status,
			     struct list *out);
/** Returns a report with the cause and the hint of @fault. */
struct problem_report problem_report_of(enum problem_kind kind, const char *object,
					const struct fault *fault);

/* problems-sessions.c */
/** Adds the problems of all sessions. Returns NULL if there are none. The caller frees the result. */
struct session_findings *session_problems_add(struct manager *manager, struct problem_list *list,
					      bool any_slow_path);
/** Returns the problem that includes this session, or NULL. @findings may be NULL. */
struct problem_draft *session_problem(const struct session_findings *findings,
				      const struct nexus *nexus);
/** Returns whether the session is up, and is reported only for its lost connections. */
bool session_only_flaps(const struct session_findings *findings, const struct nexus *nexus);
void problem_add_nexus(struct problem_draft *problem, struct nexus *nexus);
struct problem_session problem_session_of(struct nexus *nexus);

/* problems-maps.c */
/** Adds each map to the problems that affect it, and the problems that no session explains. */
void map_problems_add(struct manager *manager, struct problem_list *list,
		      const struct session_findings *findings);
/** Returns the state of a map's paths, and what that means for its I/O. */
struct problem_effect map_effect(const struct map *map);
/** Returns whether the stall of @map follows from a problem that map_problems_add() reports. */
bool map_stall_is_explained(const struct map *map);

/* problems-disks.c */
/**
 * Returns a report for the plain disk @disk, with @cause and a hint that applies to such a disk.
 */
struct problem_report disk_problem_report(const char *disk, enum cause cause);
/** Adds each plain disk that is not ok to the problem of its session, or to a separate problem. */
void disk_problems_add(struct manager *manager, struct problem_list *list,
		       const struct session_findings *findings);

/* problems-declared.c */
/** ipsec_add_config_problems - report each section that ipsec_apply_config() has skipped. */
void ipsec_add_config_problems(struct manager *manager, struct problem_list *list);
/** Reports the required volumes that are missing and have no record, and returns their number. */
size_t required_disks_add_problems(struct manager *manager, struct problem_list *list);
/** Reports that the map @name is missing, although its @section requires it. */
struct problem_draft *problem_add_required(struct problem_list *list,
					   const struct config_object *section, const char *name);
/** Adds the declared logins that have no session, and those that remain although undeclared. */
void missing_logins_add(struct manager *manager, struct problem_list *list);

/** Returns the one problem for local shortages. @reason applies if the shortage has ended. */
struct problem_draft *problem_add_shortage(const struct manager *manager, struct problem_list *list,
					   const char *reason);
