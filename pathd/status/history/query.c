/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Implements ListIncidents. A worker thread reads the history file. */
#include <errno.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "core/describe.h"
#include "gap.h"
#include "history-file.h"
#include "history.h"
#include "pathd/cause.h"
#include "status/monitors.h"
#include "util/json-members.h"
#include "util/memory.h"

struct query {
	struct pool_job job;
	struct list node;        /* in history->queries */
	struct history *history; /* NULL: the manager has closed */
	const char *path;
	manager_incidents_fn done;
	void *owner;
	uint64_t since_us;
	char volume[STORE_WWID_SIZE]; /* a name or WWID; "": all */
	bool volume_exists;
	struct json_object *stored;
	int error; /* errno, if ->stored is NULL */
};

static bool is_selected(const struct query *query, struct json_object *incident)
{
	return (get_number(incident, "end_us") ?: UINT64_MAX) >= query->since_us &&
	       (!*query->volume || incident_is_gap(incident) ||
		record_may_affect(incident, query->volume));
}

/* A mistyped name must not look like a volume without incidents. */
static bool is_volume_known(const struct query *query)
{
	json_object_object_foreach(query->stored, id, record)
		if (*id && record_lists_volume(record, query->volume))
			return true;
	return !*query->volume || query->volume_exists;
}

static void replace_stored(const struct query *query, struct json_object *record)
{
	if (get_number(record, "id") != 0)
		json_object_object_add(query->stored, get_text(record, "id"),
				       json_object_get(record));
}

static struct json_object *select_incidents(const struct query *query)
{
	const struct history *history = query->history;
	cleanup(freep) struct incident_member *members = nullptr;
	struct json_object *incidents = json_object_new_array();
	const struct record *record;
	size_t count = 0;

	/* The file may have an older version of an open record or of a series, or none. */
	list_for_each(record, &history->records.all, node)
		replace_stored(query, record->json);
	for (size_t i = 0; i < SERIES_KINDS; i++)
		replace_stored(query, history->series.of[i].record);

	members = memory_new(((size_t)json_object_object_length(query->stored) + 1) *
			     sizeof(*members));
	json_object_object_foreach(query->stored, id, json)
		if (*id)
			members[count++].record = json;
	incidents_group(members, count);
	for (size_t i = 0; i < count; i++) {
		struct json_object *incident;

		if (members[i].first != i)
			continue;
		incident = incident_describe(members, count, i);
		if (is_selected(query, incident))
			json_object_array_add(incidents, incident);
		else
			json_object_put(incident);
	}
	return incidents;
}

static void run_query(struct pool_job *job)
{
	struct query *query = container_of(job, struct query, job);

	query->stored = history_file_read(query->path);
	query->error = errno;
}

/*
 * The parsed file takes megabytes, and a worker can parse it faster than a busy event loop frees it.
 * So a query starts only when the previous one has freed its copy.
 */
static void start_first_query(struct history *history)
{
	if (!list_empty(&history->queries))
		pool_submit(history->manager->setup.pool,
			    &list_first(&history->queries, struct query, node)->job);
}

static void on_query_done(struct pool_job *job)
{
	cleanup(freep) struct query *query = container_of(job, struct query, job);
	struct fault fault = { 0 };

	if (!query->stored)
		fault_set(&fault, -query->error, "cannot read %s: %s", query->path,
			  strerror(query->error));
	else if (!is_volume_known(query))
		fault_set_cause(&fault, CAUSE_MAP_NOT_FOUND, -ENOENT,
				"volume %s does not exist, and no incident names it",
				query->volume);
	if (query->history)
		query->done(query->owner, fault.code < 0 ? nullptr : select_incidents(query),
			    &fault);
	json_object_put(query->stored);
	list_remove(&query->node);
	if (query->history)
		start_first_query(query->history);
}

int manager_list_incidents(struct manager *manager, const char *volume, uint64_t since_us,
			   manager_incidents_fn done, void *owner, struct fault *fault)
{
	struct history *history = manager->monitors->history;
	const char *wwid = volume ? volume_wwid(manager, volume) : nullptr;
	struct query *query;

	if (!history)
		return fault_set(fault, -EOPNOTSUPP, "the early-boot instance has no history");
	query = memory_new(sizeof(*query));
	*query = (struct query){
		.job = { .run = run_query, .done = on_query_done, .queue = POOL_QUEUE_HISTORY },
		.history = history,
		.path = manager->setup.history_file,
		.done = done,
		.owner = owner,
		.since_us = since_us,
		.volume_exists = wwid != nullptr,
	};
	snprintf(query->volume, sizeof(query->volume), "%s", wwid ?: volume ?: "");
	list_append(&history->queries, &query->node);
	if (query == list_first(&history->queries, struct query, node))
		start_first_query(history);
	return 0;
}

void history_cancel_queries(struct history *history)
{
	struct query *query = list_pop(&history->queries, struct query, node);

	if (query) /* the pool still calls on_query_done() */
		query->history = nullptr;
	while ((query = list_pop(&history->queries, struct query, node)))
		free(query);
}
