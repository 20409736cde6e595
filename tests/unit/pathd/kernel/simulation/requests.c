/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The requests of the map, as request-based dm-multipath handles them. Source: drivers/md/dm-mpath.c. */
#include "simulation.h"

#include <sys/sysmacros.h>

static uint32_t count(const struct link *link, bool only_writes)
{
	uint32_t found = 0;

	for (size_t i = 0; i < model.request_count; i++) {
		const struct request *request = &model.requests[i];
		const bool is_on_link = link ? request->link == link : request->link != NULL;

		found += is_on_link && (request->is_write || !only_writes);
	}
	return found;
}

uint32_t requests_count(const struct link *link)
{
	return count(link, false);
}

uint32_t requests_count_writes(const struct link *link)
{
	return count(link, true);
}

/* A working path has a request in flight about half of the time. A third of the requests are reads. */
void requests_submit(void)
{
	for (uint64_t left = pick(0, 3); left > 0 && model.request_count < REQUESTS_MAX; left--)
		model.requests[model.request_count++] = (struct request){ .is_write = pick(0, 2) >
										      0 };
}

/* ---- failures ---- */

static void fail_path(dev_t device)
{
	struct dm_table_path *path = dm_table_find(model.table, device);

	if (!path || !path->active)
		return;
	trace("kernel: path 8:%u has failed", minor(device));
	path->active = false;
	fake_dm_on_path_failed();
}

void requests_return(const struct link *link)
{
	if (requests_count(link) == 0)
		return;
	for (size_t i = 0; i < model.request_count; i++)
		if (model.requests[i].link == link)
			model.requests[i].link = NULL;
	fail_path(link->disks[MAP_LUN].device);
}

void requests_mark_lost(struct link *link)
{
	for (size_t i = 0; i < model.request_count; i++) {
		struct request *request = &model.requests[i];

		if (request->link != link || !request->is_write)
			continue;
		request->lost_on = link;
		request->lost_ms = now_ms();
		request->awaits_drain = !host.uses_iscsid && manager_is_running();
	}
}

void requests_mark_drained(const struct link *link)
{
	for (size_t i = 0; i < model.request_count; i++)
		if (model.requests[i].lost_on == link)
			model.requests[i].lost_on = NULL;
}

/* ---- dispatch and completion ---- */

/* The active paths take turns, whatever the selector is. The table has only one group. */
static const struct dm_table_path *choose_path(void)
{
	static size_t turn;

	for (size_t i = 0; i < model.table->path_count; i++) {
		const struct dm_table_path *path =
			&model.table->paths[++turn % model.table->path_count];

		if (path->active)
			return path;
	}
	return NULL;
}

static void dispatch(struct request *request)
{
	const struct dm_table_path *path;

	while (!request->link && (path = choose_path())) {
		struct link *link = link_of_disk(path->device);

		if (link && link->state != LINK_OFFLINE)
			request->link = link;
		else
			fail_path(path->device);
	}
	if (!request->link)
		rules_on_no_path();
}

void requests_dispatch(void)
{
	for (size_t i = 0; !model.is_suspending && i < model.request_count; i++)
		dispatch(&model.requests[i]);
}

static void complete(const struct request *request)
{
	rules_on_execute(request);
	if (request->is_write) {
		model.completed.writes++;
		request->link->completed.writes++;
	} else {
		model.completed.reads++;
		request->link->completed.reads++;
	}
}

void requests_tick(void)
{
	size_t kept = 0;

	for (size_t i = 0; i < model.request_count; i++) {
		struct request *request = &model.requests[i];

		request->awaits_drain &= manager_is_running();
		if (request->link && link_works(request->link))
			complete(request);
		else
			model.requests[kept++] = *request;
	}
	model.request_count = kept;
	requests_dispatch();
}
