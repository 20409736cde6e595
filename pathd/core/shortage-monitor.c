/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reports the shortages that util/shortage.h records as a condition of this node. */
#include "internal.h"

#include <sys/eventfd.h>

#include "util/shortage.h"
#include "util/timer.h"

#define EXPIRE_MS 2000 /* longer than the retry delay of a thread pool */

static void report(struct manager *manager)
{
	const unsigned int mask = shortages();
	char names[64];

	if (mask == 0) {
		condition_clear(&manager->node.origin, CONDITION_LOCAL_SHORTAGE);
		return;
	}
	snprintf(names, sizeof(names), "%s%s%s", mask & SHORTAGE_MEMORY ? " and memory" : "",
		 mask & SHORTAGE_DESCRIPTORS ? " and file descriptors" : "",
		 mask & SHORTAGE_THREADS ? " and threads" : "");
	condition_raise(&manager->node.origin, CONDITION_LOCAL_SHORTAGE, "pathd is short of %s",
			names + strlen(" and "));
	timer_set_earlier(manager->core.shortage_timer, manager_now_ms(manager) + EXPIRE_MS);
}

static int on_shortage(sd_event_source *source, int fd, uint32_t events, void *manager)
{
	eventfd_t count;

	eventfd_read(fd, &count);
	report(manager);
	return 0;
}

static int on_timer(sd_event_source *source, uint64_t usec, void *manager)
{
	shortage_expire();
	report(manager);
	return 0;
}

int shortage_monitor_open(struct manager *manager, struct fault *fault)
{
	struct manager_core *core = &manager->core;
	int code;

	if (shortage_fd() < 0)
		return 0;
	code = sd_event_add_io(manager->setup.event, &core->shortage, shortage_fd(), EPOLLIN,
			       on_shortage, manager);
	if (code < 0)
		return fault_set(fault, code, "cannot add an event source: %s", strerror(-code));
	core->shortage_timer = timer_new(manager->setup.event, on_timer, manager);
	return 0;
}

void shortage_monitor_close(struct manager *manager)
{
	sd_event_source_disable_unref(manager->core.shortage);
	sd_event_source_disable_unref(manager->core.shortage_timer);
}
