/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The file has a header line with its version and scope, and then lines of KEY, tab, VALUE. */
#include "run-state.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"

#include "log.h"
#include "memory.h"
#include "pool.h"
#include "timer.h"

#define FILE_NAME "run-state"
#define NEW_FILE_NAME "run-state.new"
#define SHUTDOWN_NAME "shutdown" /* created by pathd-shutdown */
#define PAUSE_US_PER_NOTE 50     /* between two writes; limits their share of the CPU time */
#define RETRY_MS 1000
#define TOUCH_MS 5000

struct note {
	struct list node;
	struct hash_node by_key;
	bool used;
	char *value; /* follows the key */
	char key[];
};

struct run_state {
	int dir_fd;
	char header[96];
	struct list notes;
	struct hash by_key;
	uint64_t version, snapshot_version, written_version;
	uint64_t previous_us; /* the file's modification time when it was read */
	uint64_t next_touch_ms;
	bool failing;      /* the last write has failed */
	struct pool *pool; /* NULL: stopped */
	sd_event_source *timer;
	/* The writer thread owns these while the job is pending. */
	struct pool_job job;
	char *snapshot;
	int result;
};

struct run_key run_key(const char *format, ...)
{
	struct run_key key;
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(key.text, sizeof(key.text), format, arguments);
	va_end(arguments);
	return key;
}

/* ---- writing ---- */

/* Returns NULL if a large text cannot be allocated. The main loop must not wait for it. */
static char *format_notes(const struct run_state *state)
{
	size_t size = strlen(state->header) + 1;
	const struct note *note;
	char *text, *end;

	list_for_each(note, &state->notes, node)
		size += strlen(note->key) + strlen(note->value) + 2;
	text = malloc(size);
	if (!text)
		return NULL;
	end = stpcpy(text, state->header);
	list_for_each(note, &state->notes, node)
		end += sprintf(end, "%s\t%s\n", note->key, note->value);
	return text;
}

static int replace_file(int dir_fd, const char *text)
{
	cleanup(closep) int fd = openat(dir_fd, NEW_FILE_NAME,
					O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	const ssize_t written = fd < 0 ? -1 : write(fd, text, strlen(text));

	if (written != (ssize_t)strlen(text))
		return written < 0 ? -errno : -ENOSPC;
	return renameat(dir_fd, NEW_FILE_NAME, dir_fd, FILE_NAME) < 0 ? -errno : 0;
}

/* Outdated notes are worse than none, and unlink() needs neither space nor a descriptor. */
static void write_snapshot(struct pool_job *job)
{
	struct run_state *state = container_of(job, struct run_state, job);

	state->result = state->snapshot ? replace_file(state->dir_fd, state->snapshot) : -ENOMEM;
	if (state->result < 0)
		unlinkat(state->dir_fd, FILE_NAME, 0);
}

static void schedule_write(struct run_state *state)
{
	const uint64_t delay_ms = state->failing ? RETRY_MS
						 : state->by_key.count * PAUSE_US_PER_NOTE / 1000;

	state->version++;
	timer_set_earlier(state->timer,
			  loop_now_ms(sd_event_source_get_event(state->timer)) + delay_ms);
}

static void on_written(struct pool_job *job)
{
	struct run_state *state = container_of(job, struct run_state, job);

	free(take(state->snapshot));
	if (state->result < 0 && !state->failing)
		log_line(LOG_LEVEL_WARNING,
			 "cannot write " FILE_NAME " in the run directory: %s; until a retry "
			 "succeeds, restarting pathd resets temporary settings and timeouts",
			 strerror(-state->result));
	state->failing = state->result < 0;
	state->written_version = state->snapshot_version;
	if (state->version != state->snapshot_version || state->failing || job->cancelled)
		schedule_write(state);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct run_state *state = owner;

	if (!state->pool || pool_pending(state->pool) > 0)
		return 0;
	state->snapshot_version = state->version;
	state->snapshot = format_notes(state);
	pool_submit(state->pool, &state->job);
	return 0;
}

uint64_t run_state_version(const struct run_state *state)
{
	return state ? state->version : 0;
}

int run_state_result(const struct run_state *state, uint64_t version)
{
	if (!state)
		return -ENOENT;
	/* A retry that is running could create a file that is older than @version. */
	if (state->failing)
		return state->snapshot ? -EINPROGRESS : -EIO;
	return state->written_version >= version ? 0 : -EINPROGRESS;
}

/* ---- notes ---- */

static struct note *find(const struct run_state *state, const char *key)
{
	struct note *note;

	hash_for_each(note, &state->by_key, hash_text(key), by_key)
		if (strcmp(note->key, key) == 0)
			return note;
	return NULL;
}

static void add_note(struct run_state *state, const char *key, const char *value, bool used)
{
	struct note *note = memory_new(sizeof(*note) + strlen(key) + strlen(value) + 2);

	note->used = used;
	note->value = stpcpy(note->key, key) + 1;
	strcpy(note->value, value);
	list_append(&state->notes, &note->node);
	hash_put(&state->by_key, &note->by_key, hash_text(key));
}

static void free_note(struct run_state *state, struct note *note)
{
	list_remove(&note->node);
	hash_remove(&state->by_key, &note->by_key);
	free(note);
}

const char *run_state_get(struct run_state *state, struct run_key key)
{
	struct note *note = state ? find(state, key.text) : NULL;

	if (!note)
		return NULL;
	note->used = true;
	return note->value;
}

void run_state_set(struct run_state *state, struct run_key key, const char *value)
{
	const char *before = run_state_get(state, key);

	if (!state || before == value || (before && value && strcmp(before, value) == 0))
		return;
	if (before)
		free_note(state, find(state, key.text));
	/* Identifiers come from targets, which must not be able to forge a note. */
	if (value && !strpbrk(key.text, "\t\n") && !strchr(value, '\n'))
		add_note(state, key.text, value, true);
	schedule_write(state);
}

static void clear(struct run_state *state, const char *prefix, bool also_used)
{
	struct note *note, *after;

	if (!state)
		return;
	list_for_each_safe(note, after, &state->notes, node)
		if ((also_used || !note->used) && strncmp(note->key, prefix, strlen(prefix)) == 0) {
			free_note(state, note);
			schedule_write(state);
		}
}

void run_state_clear(struct run_state *state, struct run_key prefix)
{
	clear(state, prefix.text, true);
}

void run_state_clear_unused(struct run_state *state, struct run_key prefix)
{
	clear(state, prefix.text, false);
}

void run_state_visit(struct run_state *state, struct run_key prefix,
		     void (*visit)(void *owner, const char *rest, const char *value), void *owner)
{
	const size_t length = strlen(prefix.text);
	const struct note *note;

	if (!state)
		return;
	list_for_each(note, &state->notes, node)
		if (strncmp(note->key, prefix.text, length) == 0)
			visit(owner, note->key + length, note->value);
}

void run_state_touch(struct run_state *state)
{
	const uint64_t now_ms = state ? loop_now_ms(sd_event_source_get_event(state->timer)) : 0;

	if (!state || now_ms < state->next_touch_ms)
		return;
	state->next_touch_ms = now_ms + TOUCH_MS;
	utimensat(state->dir_fd, FILE_NAME, NULL, AT_SYMLINK_NOFOLLOW);
}

uint64_t run_state_previous_us(const struct run_state *state)
{
	return state ? state->previous_us : 0;
}

bool run_state_host_is_stopping(const struct run_state *state)
{
	return state && faccessat(state->dir_fd, SHUTDOWN_NAME, F_OK, 0) == 0;
}

/* ---- open and close ---- */

static void read_notes(struct run_state *state)
{
	const int fd = openat(state->dir_fd, FILE_NAME, O_RDONLY | O_CLOEXEC);
	FILE *file = fd < 0 ? NULL : fdopen(fd, "r");
	cleanup(freep) char *line = NULL;
	size_t size = 0;
	struct stat status;
	bool is_current;

	if (!file) {
		closep(&fd);
		return;
	}
	if (fstat(fd, &status) == 0)
		state->previous_us = (uint64_t)status.st_mtim.tv_sec * 1000000 +
				     (uint64_t)status.st_mtim.tv_nsec / 1000;
	is_current = getline(&line, &size, file) > 0 && strcmp(line, state->header) == 0;
	while (is_current && getline(&line, &size, file) > 0) {
		char *tab = strchr(line, '\t'), *end = strchr(line, '\n');

		if (!tab || !end)
			continue;
		*tab = *end = '\0';
		add_note(state, line, tab + 1, false);
	}
	fclose(file);
}

static void run_state_closep(struct run_state **state)
{
	run_state_close(*state);
}

int run_state_open(struct sd_event *event, const char *run_dir, const char *scope,
		   struct run_state **out, struct fault *fault)
{
	cleanup(run_state_closep) struct run_state *state = memory_new(sizeof(*state));

	list_init(&state->notes);
	hash_init(&state->by_key);
	state->job = (struct pool_job){ .run = write_snapshot, .done = on_written };
	snprintf(state->header, sizeof(state->header), "1 %s\n", scope);
	state->dir_fd = open(run_dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (state->dir_fd < 0)
		return fault_set(fault, -errno, "cannot open %s: %s", run_dir, strerror(errno));
	state->timer = timer_new(event, on_timer, state);
	if (pool_new(event, 1, POOL_ON_DEMAND, &state->pool, fault) < 0)
		return fault->code;
	/* `systemctl soft-reboot` keeps both /run and the boot ID. */
	if (unlinkat(state->dir_fd, SHUTDOWN_NAME, 0) == 0)
		unlinkat(state->dir_fd, FILE_NAME, 0);
	read_notes(state);
	*out = take(state);
	return 0;
}

void run_state_stop(struct run_state *state)
{
	if (!state || !state->pool)
		return;
	pool_free(take(state->pool), UINT32_MAX);
	if (state->version == state->snapshot_version)
		return;
	state->snapshot = format_notes(state);
	write_snapshot(&state->job);
	on_written(&state->job);
}

void run_state_close(struct run_state *state)
{
	if (!state)
		return;
	run_state_stop(state);
	while (!list_empty(&state->notes))
		free_note(state, list_first(&state->notes, struct note, node));
	hash_clear(&state->by_key);
	sd_event_source_disable_unref(state->timer);
	closep(&state->dir_fd);
	free(state);
}
