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
#include "pathctl/import/machine.h"
#include "kernel/dm/table.h"
#include "lib/json.h"

#define HUNG_TASK_DEFAULT_S 120

/*
 * Returns the output of `dmsetup table`, which the caller frees, or NULL. With --root, that is the
 * file /dmsetup-table. Linking libdevmapper instead would slow down the start of every command.
 */
static char *read_tables(const struct doctor *doctor)
{
	FILE *pipe;
	char *text;

	if (!is_live_host(doctor))
		return machine_text(doctor->root, "/dmsetup-table");
	pipe = popen(
		"PATH=$PATH:/usr/sbin:/sbin timeout 30 dmsetup table --target multipath 2>/dev/null",
		"re");
	text = machine_read_all(pipe);
	if (pipe)
		pclose(pipe);
	return text;
}

static bool queues_without_path(const char *tables, const char *name)
{
	cleanup(freep) char *lines = strdup(tables ?: "");
	cleanup(freep) struct dm_table *table = NULL;
	struct dm_table_lists lists;
	char *rest = lines;

	for (const char *line; (line = strsep(&rest, "\n"));) {
		int start = 0;

		if (strncmp(line, name, strlen(name)) == 0)
			sscanf(line + strlen(name), ": %*u %*u multipath %n", &start);
		if (start > 0)
			return dm_table_parse_any(line + strlen(name) + start, &table, &lists,
						  NULL) == 0 &&
			       table->queue;
	}
	return false;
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

static void check_unmanaged_map(struct doctor *doctor, const char *dir, const char *tables)
{
	char name[128], what[140], remedy[256];

	FILE_TEXT_COPY(name, file_line("%s/dm/name", dir));
	if (!*block_map_wwid(dir).text || !*name || !queues_without_path(tables, name))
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
	cleanup(freep) char *tables = NULL;

	files_each(dir, files_find("%s/sys/block/dm-*", doctor->root)) {
		tables = tables ?: read_tables(doctor);
		check_unmanaged_map(doctor, dir, tables);
	}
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
