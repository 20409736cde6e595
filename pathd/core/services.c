/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Services that the manager provides to other modules: the time, deferred work and the state
 * database. This file calls neither maps/ nor sessions/.
 */
#include "internal.h"

#include <malloc.h>
#include <stdio.h>
#include <string.h>

#include "removed.h"
#include "util/log.h"
#include "util/pool.h"
#include "util/time-slice.h"
#include "util/timer.h"

#define TRIM_AFTER_INITS 32 /* session initializations that make a trim worthwhile */
#define TRIM_QUIET_MS 1000  /* delay after the last of them */
/* Our limit. The delay keeps a change that crashes the daemon at every start out of the backup. */
#define BACKUP_DELAY_MS 600000
#define STORE_RETRY_MS 5000 /* our limit */
#define STORE_HUNG_MS 30000 /* our limit: a write that takes longer is reported */

const struct plane_traits *plane_traits(const struct manager *manager)
{
	return &manager->setup.plane_ops->traits;
}

uint64_t manager_now_ms(struct manager *manager)
{
	return loop_now_ms(manager->setup.event);
}

void manager_settle_soon(struct manager *manager)
{
	if (!manager->life.closing)
		sd_event_source_set_enabled(manager->core.settle, SD_EVENT_ONESHOT);
}

/*
 * A login and the probes of its LUNs briefly need 60 KiB. After a thousand of them, the heap is
 * fragmented and stays at its peak size until malloc_trim() returns the free pages.
 */
void manager_schedule_trim(struct manager *manager)
{
	if (++manager->core.inits_since_trim >= TRIM_AFTER_INITS)
		timer_set(manager->core.trim_timer, manager_now_ms(manager) + TRIM_QUIET_MS);
}

void manager_on_config(struct manager *manager, const struct fault *error, const char *fallback)
{
	char *text = manager->core.config_error_text;

	*text = '\0';
	if (!error)
		return;
	snprintf(text, sizeof(manager->core.config_error_text), "%s; %.60s", error->text, fallback);
	named_event(manager, EVENT_CONFIGURATION_INVALID, MANAGER_EVENT_ERROR, "daemon",
		    "configuration", "%s", text);
}

/* ---- state database ---- */

void manager_schedule_backup(struct manager *manager)
{
	timer_set_earlier(manager->core.backup_timer, manager_now_ms(manager) + BACKUP_DELAY_MS);
}

static void on_store_written(void *owner, int code, const struct fault *fault)
{
	struct manager *manager = owner;
	struct event_origin *node = &manager->node.origin;

	if (code < 0) {
		condition_raise(node, CONDITION_STATE_NOT_STORED,
				"cannot store changes, so a restart of pathd would lose them: %s",
				fault->text);
		timer_set(manager->core.store_timer, manager_now_ms(manager) + STORE_RETRY_MS);
	} else if (condition_is_active(node, CONDITION_STATE_NOT_STORED)) {
		condition_clear(node, CONDITION_STATE_NOT_STORED);
		origin_event(node, EVENT_STATE_CHANGE, MANAGER_EVENT_NOTICE,
			     "all pending changes are now in the state database");
		manager_schedule_backup(manager);
	}
}

/* Runs for as long as a write is outstanding or pending. */
static int on_store_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct manager *manager = owner;
	struct pool *pool = manager->setup.pool;
	const uint64_t started_ms = pool_queue_started_ms(pool, POOL_QUEUE_STORE);
	const uint64_t now_ms = manager_now_ms(manager);

	if (started_ms != 0 && now_ms >= started_ms + STORE_HUNG_MS)
		condition_raise_with_hint(
			&manager->node.origin, CONDITION_STATE_NOT_STORED,
			"check the disk of the state directory (/var/lib/pathd)",
			"a write to the state database has not completed within %d s; new logins, "
			"new maps and changes of settings wait for it",
			STORE_HUNG_MS / 1000);
	store_retry(manager->setup.store);
	if (!pool_queue_is_idle(pool, POOL_QUEUE_STORE))
		timer_set(source, now_ms + STORE_RETRY_MS);
	else /* the job that hung may have been the backup, which has no callback */
		on_store_written(manager, 0, NULL);
	return 0;
}

void manager_store(struct manager *manager, const struct store_change *changes, size_t count,
		   store_done_fn done, void *owner)
{
	store_submit(manager->setup.store, changes, count, done, owner);
	timer_set_earlier(manager->core.store_timer, manager_now_ms(manager) + STORE_RETRY_MS);
	manager_schedule_backup(manager);
}

/* ---- setup and teardown ---- */

static int on_trim(sd_event_source *source, uint64_t usec, void *owner)
{
	struct manager *manager = owner;

	manager->core.inits_since_trim = 0;
	malloc_trim(0);
	return 0;
}

static int on_backup_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct manager *manager = owner;

	store_backup(manager->setup.store);
	return 0;
}

int core_open(struct manager *manager, sd_event_io_handler_t on_settle, struct fault *fault)
{
	struct manager_core *core = &manager->core;
	sd_event *event = manager->setup.event;
	int code = loop_add_work(event, &core->settle, on_settle, manager);

	list_init(&core->commands);
	list_init(&core->removed);
	list_init(&core->conditions);
	if (code < 0)
		return fault_set(fault, code, "cannot add an event source: %s", strerror(-code));
	core->trim_timer = timer_new(event, on_trim, manager);
	core->store_timer = timer_new(event, on_store_timer, manager);
	core->backup_timer = timer_new(event, on_backup_timer, manager);
	store_watch(manager->setup.store, on_store_written, manager);
	return 0;
}

void core_close(struct manager *manager)
{
	store_watch(manager->setup.store, NULL, NULL);
	store_retry(manager->setup.store); /* pool_free() waits for it */
	sd_event_source_disable_unref(manager->core.store_timer);
	removed_free(manager);
	sd_event_source_disable_unref(manager->core.settle);
	sd_event_source_disable_unref(manager->core.trim_timer);
	sd_event_source_disable_unref(manager->core.backup_timer);
}
