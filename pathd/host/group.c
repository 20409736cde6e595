/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "group.h"

#include <errno.h>
#include <grp.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/cleanup.h"
#include "util/pool.h"

#define ENTRY_BYTES 4096
#define ENTRY_BYTES_MAX (16 << 20) /* our limit: a group entry with all its members */

/* Owned by the pool job, because its thread may still be blocked when the daemon exits. */
struct lookup {
	struct pool_job job;
	sem_t finished;
	char name[GROUP_NAME_MAX];
	int code;
	uint32_t gid;
	group_found_fn on_late_result; /* NULL: group_find() returns the result itself */
	void *owner;
};

/* The error that getgrnam_r(3) returns for an unknown group depends on the name service. */
static int read_error(int error)
{
	const bool unknown = error == 0 || error == ENOENT || error == ESRCH || error == EBADF ||
			     error == EPERM;

	return unknown ? -ENOENT : -error;
}

static int lookup_name(const char *name, uint32_t *gid)
{
	struct group *found = NULL;
	struct group group;
	int error = ERANGE;

	for (size_t size = ENTRY_BYTES; error == ERANGE && size <= ENTRY_BYTES_MAX; size *= 4) {
		cleanup(freep) char *text = malloc(size);

		if (!text)
			return -ENOMEM;
		error = getgrnam_r(name, &group, text, size, &found);
	}
	if (!found)
		return read_error(error);
	*gid = group.gr_gid;
	return 0;
}

static void run(struct pool_job *job)
{
	struct lookup *lookup = container_of(job, struct lookup, job);

	lookup->code = lookup_name(lookup->name, &lookup->gid);
	sem_post(&lookup->finished);
}

static void on_done(struct pool_job *job)
{
	struct lookup *lookup = container_of(job, struct lookup, job);

	if (lookup->on_late_result && !job->cancelled)
		lookup->on_late_result(lookup->owner, lookup->name, lookup->code, lookup->gid);
	sem_destroy(&lookup->finished);
	free(lookup);
}

static bool await(struct lookup *lookup, uint32_t wait_ms)
{
	struct timespec until;
	int result;

	clock_gettime(CLOCK_MONOTONIC, &until); /* CLOCK_REALTIME is often stepped during boot */
	until.tv_sec += wait_ms / 1000;
	until.tv_nsec += (long)(wait_ms % 1000) * 1000000;
	if (until.tv_nsec >= 1000000000) {
		until.tv_sec++;
		until.tv_nsec -= 1000000000;
	}
	do
		result = sem_clockwait(&lookup->finished, CLOCK_MONOTONIC, &until);
	while (result < 0 && errno == EINTR);
	return result == 0;
}

int group_find(struct pool *pool, const char *name, uint32_t wait_ms, uint32_t *gid,
	       group_found_fn on_late_result, void *owner)
{
	struct lookup *lookup = calloc(1, sizeof(*lookup));

	if (!lookup)
		return -ENOMEM;
	lookup->job = (struct pool_job){ .run = run, .done = on_done, .queue = POOL_QUEUE_ANY };
	lookup->owner = owner;
	snprintf(lookup->name, sizeof(lookup->name), "%s", name);
	sem_init(&lookup->finished, 0, 0);
	pool_submit(pool, &lookup->job);
	if (!await(lookup, wait_ms)) {
		lookup->on_late_result = on_late_result;
		return -EINPROGRESS;
	}
	*gid = lookup->gid;
	return lookup->code;
}
