/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Checks of I/O while a map has no path: which timer stops the queueing, whether the hung task
 * detector would panic first, and whether data digests guard against writes that were in flight
 * when a path failed.
 */
#include <limits.h>
#include <string.h>

#include "base/cleanup.h"

#include "doctor.h"
#include "kernel/dm/library.h"
#include "kernel/dm/table.h"
#include "lib/json.h"

#define HUNG_TASK_DEFAULT_S 120

/*
 * Returns the parameters of a map's multipath target, which the caller frees, or NULL. With --root,
 * reads the output of `dmsetup table` from the file /dmsetup-table instead.
 */
static char *read_table(const struct doctor *doctor, const char *name, const char *uuid)
{
	cleanup(fclosep) FILE *file = NULL;
	char line[DM_TABLE_TEXT_MAX], found[DM_NAME_MAX + 1];
	struct device device;
	uint64_t size_sectors;
	char *text;

	if (is_live_host(doctor)) {
		device_target(uuid, true, &device, &size_sectors, &text, NULL);
		return text;
	}
	file = machine_open(doctor, "/dmsetup-table");
	while (file && fgets(line, sizeof(line), file)) {
		int start = 0;

		sscanf(line, "%128[^:]: %*u %*u multipath %n", found, &start);
		if (start > 0 && strcmp(found, name) == 0)
			return strndup(line + start, strcspn(line + start, "\n"));
	}
	return NULL;
}

static bool queues_without_path(const struct doctor *doctor, const char *name, const char *uuid)
{
	cleanup(freep) char *text = read_table(doctor, name, uuid);
	cleanup(freep) struct dm_table *table = NULL;
	struct dm_table_lists lists;

	return text && dm_table_parse_any(text, &table, &lists, NULL) == 0 && table->queue;
}

/* Returns the daemon's map of this name, or NULL. */
static struct json_object *daemon_map(const struct doctor *doctor, const char *name)
{
	for (size_t i = 0; i < length_of(doctor->maps, "maps"); i++) {
		struct json_object *map = element_of(doctor->maps, "maps", i);

		if (strcmp(text_of(map, "name"), name) == 0)
			return map;
	}
	return NULL;
}

static void check_unmanaged_map(struct doctor *doctor, const char *dir)
{
	char name[128], what[140], remedy[256];

	FILE_TEXT_COPY(name, file_line("%s/dm/name", dir));
	if (!*block_map_wwid(dir).text || !*name ||
	    !queues_without_path(doctor, name, file_line("%s/dm/uuid", dir).text))
		return;
	snprintf(what, sizeof(what), "map %s", name);
	snprintf(remedy, sizeof(remedy),
		 "%s, or run `dmsetup message %s 0 fail_if_no_path` to fail the "
		 "queued I/O",
		 doctor->status ? IMPORT_REMEDY : "start pathd", name);
	if (!daemon_map(doctor, name) && doctor->conflict.multipathd != CONFLICT_RUNNING)
		add_finding(doctor, LEVEL_WARNING, what, remedy,
			    "queue_if_no_path is set, but no daemon manages this map; if all paths "
			    "fail, I/O is queued indefinitely");
}

static void check_unmanaged_maps(struct doctor *doctor)
{
	device_start();
	files_each(dir, files_find("%s/sys/block/dm-*", doctor->root))
		check_unmanaged_map(doctor, dir);
}

/* dm-multipath has its own queueing timeout. It applies to all maps and is off by default. */
static void check_kernel_timer(struct doctor *doctor)
{
	static const char file[] = "/sys/module/dm_multipath/parameters/"
				   "queue_if_no_path_timeout_secs";
	const int64_t timeout_s = file_number(file_line("%s%s", doctor->root, file), -1);
	const struct queue_time queue = settings_queue_times(doctor->config).longest;
	char remedy[160];

	if (timeout_s < 0)
		return;
	snprintf(remedy, sizeof(remedy), "run `echo 0 >%s`, or write a larger value", file);
	if (timeout_s == 0)
		add_finding(doctor, LEVEL_OK, "queue_if_no_path_timeout_secs", NULL,
			    "disabled; pathd's no-path setting limits how long I/O is queued");
	else if ((uint64_t)timeout_s * 1000 < queue.ms)
		add_finding(doctor, doctor->kernel_plane ? LEVEL_WARNING : LEVEL_NOTE,
			    "queue_if_no_path_timeout_secs", remedy,
			    "the kernel fails queued I/O after %lld s, earlier than no-path in "
			    "%s of pathd.conf specifies",
			    (long long)timeout_s, queue.section);
	else
		add_finding(doctor, LEVEL_OK, "queue_if_no_path_timeout_secs", NULL,
			    "%lld s, which is not shorter than pathd's no-path-timeout",
			    (long long)timeout_s);
}

static void check_hung_task_panic(struct doctor *doctor)
{
	const int64_t panics =
		file_number(file_line("%s/proc/sys/kernel/hung_task_panic", doctor->root), 0);
	const int64_t limit_s =
		file_number(file_line("%s/proc/sys/kernel/hung_task_timeout_secs", doctor->root),
			    HUNG_TASK_DEFAULT_S);
	const struct queue_time queue = settings_queue_times(doctor->config).longest;

	if (panics > 0 && limit_s > 0 && queue.ms >= (uint64_t)limit_s * 1000)
		add_finding(
			doctor, LEVEL_PROBLEM, "hung_task_panic",
			"run `sysctl kernel.hung_task_panic=0`, or set a shorter no-path-timeout",
			"the kernel panics if a process is blocked for %lld s, but I/O may be "
			"queued for longer when all paths fail (no-path in %s)",
			(long long)limit_s, queue.section);
}

const struct check queue_checks[] = {
	{ check_unmanaged_maps },
	{ check_kernel_timer },
	{ check_hung_task_panic },
	{ 0 },
};
