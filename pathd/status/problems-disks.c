/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The problems of plain disks. Like a map, a disk is an effect of the problem of its session. */
#include <errno.h>
#include <inttypes.h>

#include "pathd/cause.h"
#include "problems.h"
#include "util/timer.h"
#include "views/plain-disks.h"

static struct problem_disk disk_effect(const struct path *path, enum manager_map_state state)
{
	const struct plain_disk_wait wait = plain_disk_wait(path);
	const uint64_t now_us = wall_clock_us();
	struct problem_disk disk = { .io = PROBLEM_IO_STALLED };

	path_device(path, disk.name);
	if (state == MANAGER_MAP_DEGRADED &&
	    condition_is_active(&path->origin, CONDITION_IO_STALLED)) {
		strcpy(disk.io_text, "I/O is stalled");
	} else if (state == MANAGER_MAP_DEGRADED) {
		disk.io = PROBLEM_IO_UNKNOWN;
	} else if (state == MANAGER_MAP_FAILING) {
		disk.io = PROBLEM_IO_FAILS;
		strcpy(disk.io_text, "I/O fails");
	} else if (wait.until_us > 0) {
		snprintf(disk.io_text, sizeof(disk.io_text),
			 "I/O is queued and will fail in %" PRIu64 " s",
			 (MAX_OF(wait.until_us, now_us) - now_us) / 1000000);
	} else {
		strcpy(disk.io_text, "I/O is queued until the recovery timeout expires");
	}
	return disk;
}

struct problem_report disk_problem_report(const char *disk, enum cause cause)
{
	struct problem_report report =
		problem_report_of(PROBLEM_DISK, disk,
				  &(struct fault){ .code = -ENOLINK, .cause = cause });

	if (cause == CAUSE_LUN_UNMAPPED)
		report.hint =
			"restore the LUN mapping on the array; if it was removed on purpose, stop the disk's users";
	if (cause == CAUSE_LUN_REPLACED)
		report.hint =
			"stop the disk's users and restore the LUN mapping on the array; `pathctl lun list` then shows the volume's new disk";
	return report;
}

static enum cause find_cause(const struct path *path)
{
	if (path->dsm.reason == DSM_PATH_REASON_LUN_GONE)
		return CAUSE_LUN_UNMAPPED;
	if (path_disk_is_offline(path))
		return CAUSE_DISK_OFFLINE;
	return path_allows(path, PATH_HOLD_INACTIVE) ? CAUSE_PATH_FAILED
						     : CAUSE_PORT_GROUP_UNAVAILABLE;
}

static struct problem_draft *add_disk_problem(struct problem_list *list, const struct path *path,
					      const struct problem_disk *disk)
{
	const struct dsm_path *dsm = &path->dsm;
	const enum cause cause = find_cause(path);
	struct problem_report report = disk_problem_report(disk->name, cause);
	struct problem_draft *problem;

	report.since_us = path->since_us;
	if (cause == CAUSE_LUN_UNMAPPED)
		problem = problem_add(list, &report, "the target no longer presents the LUN");
	else if (cause == CAUSE_DISK_OFFLINE)
		problem = problem_add(list, &report, "offline on this host");
	else
		problem = problem_add(list, &report, "%s%s%s", dsm_path_reason_text(dsm->reason),
				      dsm->rule ? ": " : "", dsm->rule ? dsm->rule->name : "");
	problem_add_nexus(problem, path->nexus);
	return problem;
}

struct disk_case {
	struct problem_list *list;
	const struct session_findings *findings;
};

static void examine_disk(void *owner, const struct path *path)
{
	const struct disk_case *disk_case = owner;
	const enum manager_map_state state = plain_disk_state(path);
	struct problem_draft *problem = session_problem(disk_case->findings, path->nexus);
	struct problem_disk disk;

	if (state == MANAGER_MAP_OK)
		return;
	disk = disk_effect(path, state);
	problem_add_disk(problem ?: add_disk_problem(disk_case->list, path, &disk), &disk);
}

void disk_problems_add(struct manager *manager, struct problem_list *list,
		       const struct session_findings *findings)
{
	plain_disks_visit(manager, examine_disk, &(struct disk_case){ list, findings });
}
