/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "series.h"

#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "maps/maps.h"
#include "sessions/sessions.h"
#include "util/json-members.h"
#include "util/timer.h"

/* Our limits. */
#define STALL_COUNTED_MS 2000 /* a busy disk has shorter waits */
#define STALL_ALONE_MS 3500   /* such a stall needs no repetition */
#define STALLS_MIN 3
#define LOSSES_MIN 5 /* as many make a flapping connection, if they are closer together */

void series_clear(struct series *series)
{
	json_object_put(series->record);
	*series = (struct series){ 0 };
}

static void add_volume(struct series *series, const char *name, struct manager *manager)
{
	series->record = series->record ?: record_json_new();
	record_add_volume(series->record, name, volume_wwid(manager, name));
}

/* Counts one repetition, which has begun @lasted_ms ago, and returns their number. */
static uint64_t repeat(struct series *series, const struct problem *diagnosis, uint32_t lasted_ms,
		       struct manager *manager)
{
	series->last_ms = manager_now_ms(manager);
	record_add_past(series->record, diagnosis, wall_clock_us() - lasted_ms * 1000ULL);
	return get_number(series->record, "occurrences");
}

/* ---- stalls ---- */

static struct followed_stall *find_ongoing(struct all_series *all, const char *volume)
{
	for (size_t i = 0; i < all->stall_count; i++)
		if (strcmp(all->stalls[i].volume, volume) == 0 && all->stalls[i].wait_ms == 0)
			return &all->stalls[i];
	return NULL;
}

void series_on_io_report(struct all_series *all, const char *volume, uint64_t ios,
			 const struct plane_io_report *report)
{
	struct followed_stall *stall = find_ongoing(all, volume);
	const bool lacks_slot = report->wait == PLANE_WAIT_SLOT;

	if (stall && report->stalled == 0) {
		stall->wait_ms = report->longest_ms;
	} else if (stall) {
		stall->is_overload |= lacks_slot || ios != stall->ios;
	} else if (report->stalled > 0 && all->stall_count < SERIES_VOLUMES_MAX) {
		stall = &all->stalls[all->stall_count++];
		*stall = (struct followed_stall){ .ios = ios, .is_overload = lacks_slot };
		snprintf(stall->volume, sizeof(stall->volume), "%s", volume);
	}
}

static void repeat_stall(struct series *series, uint32_t wait_ms, struct manager *manager)
{
	struct json_object *json = series->record;
	const bool one_volume = get_number(json, "volume_count") == 1;
	char what[ISCSI_NAME_SIZE + 8] = "several volumes";
	struct problem diagnosis = {
		.kind = PROBLEM_MAP,
		.event = EVENT_IO_STALLED,
		.code = EUCLEAN,
		.io = PROBLEM_IO_STALLED,
		.what = what,
		.reason = (char[]){ "I/O was stalled" },
		.hint = (char[]){ "check the load and the log of the array, and the network" },
	};

	if (one_volume) {
		struct json_object *volumes = json_object_object_get(json, "volumes");

		snprintf(diagnosis.object, sizeof(diagnosis.object), "%s",
			 get_text(json_object_array_get_idx(volumes, 0), "name"));
		if (plain_disk_find(manager, diagnosis.object))
			diagnosis.kind = PROBLEM_DISK;
		snprintf(what, sizeof(what), "%s %s", problem_kind_names[diagnosis.kind],
			 diagnosis.object);
	}
	series->is_due |= repeat(series, &diagnosis, wait_ms, manager) >= STALLS_MIN;
}

static bool counts(const struct followed_stall *stall, const struct list *records)
{
	const struct record *record;

	list_for_each(record, records, node)
		if (record_includes_wait(record, stall->volume, stall->wait_ms))
			return false;
	return stall->wait_ms >= (stall->is_overload ? STALL_ALONE_MS : STALL_COUNTED_MS);
}

/* A pause of the array stalls many volumes, but is one repetition. */
static void count_stalls(struct all_series *all, const struct list *records,
			 struct manager *manager)
{
	struct series *series = &all->of[SERIES_STALLS];
	uint32_t longest_ms = 0;
	size_t kept = 0;

	for (size_t i = 0; i < all->stall_count; i++) {
		const struct followed_stall *stall = &all->stalls[i];
		const bool exists = volume_wwid(manager, stall->volume);

		if (exists && stall->wait_ms == 0) {
			all->stalls[kept++] = *stall;
		} else if (exists && counts(stall, records)) {
			add_volume(series, stall->volume, manager);
			record_note_wait(series->record, stall->wait_ms, stall->volume);
			longest_ms = MAX_OF(longest_ms, stall->wait_ms);
		}
	}
	all->stall_count = kept;
	if (longest_ms > 0 && series->last_ms + longest_ms <= manager_now_ms(manager))
		repeat_stall(series, longest_ms, manager);
	series->is_due |= longest_ms >= STALL_ALONE_MS;
}

/* ---- connection losses ---- */

static bool has_record(const struct list *records, const struct nexus *nexus)
{
	const struct record *record;

	list_for_each(record, records, node)
		if (record->state != RECORD_CLOSED &&
		    problem_sessions_has(&record->sessions, nexus->id))
			return true;
	return false;
}

/* @portal: of all sessions that were just lost; "" if they have different ones */
static void repeat_loss(struct series *series, const char *portal, struct manager *manager)
{
	static const struct fault fault = { .code = -ENOTCONN, .cause = CAUSE_CONNECTION_FLAPPING };
	const char *before = series->last_ms ? get_text(series->record, "object") : portal;
	char what[ISCSI_NAME_SIZE + 8] = "several portals";
	struct problem diagnosis = {
		.kind = PROBLEM_PORTAL,
		.cause = cause_row(&fault),
		.code = ENOTCONN,
		.what = what,
		.reason =
			(char[]){ "a connection failed, and the next login succeeded immediately" },
		.hint = (char[]){ "see why the connections failed (`pathctl events --past`), and "
				  "check the network and the target's log" },
	};

	if (*portal && strcmp(portal, before) == 0) {
		snprintf(diagnosis.object, sizeof(diagnosis.object), "%s", portal);
		snprintf(what, sizeof(what), "portal %s", portal);
	}
	repeat(series, &diagnosis, 0, manager);
}

static void add_volumes(struct series *series, const struct nexus *nexus)
{
	const struct path *path;
	char disk[32];

	series->record = series->record ?: record_json_new();
	list_for_each(path, &nexus->paths, node)
		if (path->map)
			add_volume(series, path->map->record->stored.name, nexus->manager);
		else if (path_is_plain_disk(path))
			add_volume(series, path_device(path, disk), nexus->manager);
}

/* The losses of several sessions add up before any one of these sessions is flapping. */
static bool may_become_flapping(const struct series *series, struct manager *manager)
{
	const uint64_t start_us = get_number(series->record, "start_us");
	const struct session *session;

	list_for_each(session, &manager->sessions->all, node) {
		const struct loss_series *losses = &session->retry.losses[LOSS_ANY];

		if (loss_series_count(losses, manager_now_ms(manager)) > 0 &&
		    losses->since_us <= start_us)
			return true;
	}
	return false;
}

static void count_losses(struct all_series *all, const struct list *records,
			 struct manager *manager)
{
	struct series *series = &all->of[SERIES_LOSSES];
	const struct session *session;
	const char *portal = NULL;
	bool flaps = false;

	list_for_each(session, &manager->sessions->all, node) {
		const struct loss_series *losses = &session->retry.losses[LOSS_ANY];
		const struct nexus *nexus = &session->nexus;

		if (losses->last_ms <= all->sampled_ms)
			continue;
		flaps |= losses->count >= LOSSES_MIN;
		if (has_record(records, nexus))
			continue;
		add_volumes(series, nexus);
		portal = !portal || strcmp(portal, nexus->portal) == 0 ? nexus->portal : "";
	}
	/* The incident of a flapping connection includes its first losses. */
	if (flaps && !series->is_due)
		series_clear(series);
	else if (portal)
		repeat_loss(series, portal, manager);
	if (series->record && get_number(series->record, "occurrences") >= LOSSES_MIN)
		series->is_due |= !may_become_flapping(series, manager);
}

void series_update(struct all_series *all, const struct list *records, struct manager *manager)
{
	count_stalls(all, records, manager);
	count_losses(all, records, manager);
	all->sampled_ms = manager_now_ms(manager);
}
