/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "history-file.h"

#include <errno.h>
#include <fcntl.h>
#include <json-c/json.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "util/log.h"
#include "util/memory.h"
#include "util/shortage.h"

#define HUNG_MS 60000 /* our limit: no further lines are queued behind a write that takes longer */

struct append {
	struct pool_job job;
	const char *path;
	bool has_run;
	int code;
	char line[];
};

static const char *old_path(const char *path, char out[PATH_MAX])
{
	snprintf(out, PATH_MAX, "%s.old", path);
	return out;
}

static int append_line(const char *path, const char *line)
{
	cleanup(closep) int fd = -1;
	struct stat status;
	ssize_t written;

	if (stat(path, &status) == 0 && status.st_size >= HISTORY_FILE_BYTES &&
	    rename(path, old_path(path, (char[PATH_MAX]){ 0 })) < 0)
		return -errno;
	fd = SHORTAGE_RETRY(-1, open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600));
	written = fd < 0 ? -1 : write(fd, line, strlen(line));
	if (written != (ssize_t)strlen(line))
		return written < 0 ? -errno : -ENOSPC;
	/* A storage failure often ends with a reset of the host. */
	return fdatasync(fd) < 0 ? -errno : 0;
}

static void run_append(struct pool_job *job)
{
	struct append *append = container_of(job, struct append, job);

	append->code = append_line(append->path, append->line);
	append->has_run = true;
}

static void on_appended(struct pool_job *job)
{
	cleanup(freep) struct append *append = container_of(job, struct append, job);

	if (!append->has_run) /* the daemon is exiting, and may block */
		run_append(job);
	if (append->code < 0)
		log_line(LOG_LEVEL_WARNING,
			 "cannot write %s: %s; `pathctl history` may lack an incident",
			 append->path, strerror(-append->code));
}

void history_file_append(struct pool *pool, const char *path, struct json_object *record,
			 uint64_t now_ms)
{
	const uint64_t started_ms = pool_queue_started_ms(pool, POOL_QUEUE_HISTORY);
	const char *text = json_object_to_json_string_ext(record, JSON_C_TO_STRING_PLAIN);
	struct append *append;

	if (!text || (started_ms != 0 && now_ms > started_ms + HUNG_MS))
		return;
	append = memory_new(sizeof(*append) + strlen(text) + 2);
	append->job = (struct pool_job){ .run = run_append,
					 .done = on_appended,
					 .queue = POOL_QUEUE_HISTORY };
	append->path = path;
	/* The newline comes first, so that a truncated line cannot damage the next one. */
	sprintf(append->line, "\n%s", text);
	pool_submit(pool, &append->job);
}

static bool read_lines(const char *path, struct json_object *records)
{
	cleanup(fclosep) FILE *file = SHORTAGE_RETRY(NULL, fopen(path, "re"));
	cleanup(freep) char *line = NULL;
	size_t size = 0;

	if (!file)
		return errno == ENOENT;
	while (getline(&line, &size, file) > 0) {
		struct json_object *record = json_tokener_parse(line);
		struct json_object *id = json_object_object_get(record, "id");

		if (json_object_is_type(id, json_type_int))
			json_object_object_add(records, json_object_get_string(id), record);
		else
			json_object_put(record);
	}
	return true;
}

struct json_object *history_file_read(const char *path)
{
	struct json_object *records = json_object_new_object();

	if (read_lines(old_path(path, (char[PATH_MAX]){ 0 }), records) && read_lines(path, records))
		return records;
	json_object_put(records);
	return NULL;
}
