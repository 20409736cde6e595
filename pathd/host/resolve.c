/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "resolve.h"

#include <errno.h>
#include <netdb.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/fault.h"
#include "pathd/cause.h"
#include "pathd/iscsi-name.h"
#include "util/pool.h"

/* Owned by the pool job, not the caller: its thread may still be blocked when the daemon exits. */
struct resolve {
	struct pool_job job;
	char host[ISCSI_HOST_SIZE];
	uint16_t port;
	int code;
	struct fault fault;
	union resolve_address addresses[RESOLVE_ADDRESSES_MAX];
	size_t count;
	resolve_done_fn done;  /* NULL: cancelled; main loop thread only */
	atomic_bool abandoned; /* cancelled; lets the pool thread skip the lookup */
	void *owner;
};

static int code_of(int error)
{
	switch (error) {
	case EAI_NONAME:
	case EAI_NODATA:
		return -ENOENT;
	case EAI_AGAIN:
		return -EAGAIN;
	case EAI_MEMORY:
		return -ENOMEM;
	case EAI_SYSTEM:
		return errno ? -errno : -EIO;
	default:
		return -EIO;
	}
}

static void run(struct pool_job *job)
{
	struct resolve *resolve = container_of(job, struct resolve, job);
	int error;

	if (atomic_load(&resolve->abandoned))
		return;
	error = resolve_lookup(resolve->host, resolve->port, 0, resolve->addresses,
			       RESOLVE_ADDRESSES_MAX, &resolve->count);
	if (error)
		resolve->code = fault_set_cause(&resolve->fault, CAUSE_NAME_NOT_RESOLVED,
						code_of(error), "cannot resolve %s: %s",
						resolve->host, gai_strerror(error));
}

static void on_done(struct pool_job *job)
{
	struct resolve *resolve = container_of(job, struct resolve, job);
	struct resolve_result result;

	if (job->cancelled)
		resolve->code = fault_set(&resolve->fault, -ECANCELED,
					  "cannot resolve %s: pathd is shutting down",
					  resolve->host);
	result = (struct resolve_result){
		.code = resolve->code,
		.fault = &resolve->fault,
		.addresses = resolve->addresses,
		.count = resolve->code < 0 ? 0 : resolve->count,
	};
	if (resolve->done)
		resolve->done(resolve->owner, &result);
	free(resolve);
}

struct resolve *resolve_start(struct pool *pool, const char *host, uint16_t port,
			      resolve_done_fn done, void *owner)
{
	struct resolve *resolve = calloc(1, sizeof(*resolve));

	if (!resolve)
		return NULL;
	snprintf(resolve->host, sizeof(resolve->host), "%s", host);
	resolve->port = port;
	resolve->done = done;
	resolve->owner = owner;
	resolve->job.run = run;
	resolve->job.done = on_done;
	resolve->job.queue = POOL_QUEUE_ANY;
	pool_submit(pool, &resolve->job);
	return resolve;
}

void resolve_cancel(struct resolve *resolve)
{
	if (!resolve)
		return;
	resolve->done = NULL;
	atomic_store(&resolve->abandoned, true);
}
