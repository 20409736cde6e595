/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "volume-reports.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "health.h"
#include "host/block-stack.h"
#include "host/disk-users.h"
#include "maps/in-use.h"
#include "maps/paths/paths.h"
#include "maps/records/records.h"
#include "util/memory.h"
#include "util/pool.h"
#include "util/run-state.h"
#include "util/timer.h"

#define TICK_MS 2000
#define USER_CHECK_MS 10000 /* our limit for the age of a search for users */
/* the device's ID and number, the limit and the start; the reason follows */
#define NOTE_FORMAT "%" PRId64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " "

static const struct {
	const char *name; /* in notes */
	enum condition_kind condition;
	const char *reason; /* NULL: that of the map's alert */
	enum cause cause;
} kinds[REPORT_KINDS] = {
	[REPORT_IO_FAILED] = { .name = "failed",
			       .condition = CONDITION_IO_FAILED,
			       .reason =
				       "requests have failed, and the kernel's log gives no reason" },
	[REPORT_OUT_OF_SPACE] = { .name = "full", .condition = CONDITION_OUT_OF_SPACE },
	[REPORT_CONFLICT] = { .name = "conflict", .condition = CONDITION_RESERVATION_CONFLICT },
	[REPORT_MEDIUM_ERROR] = { .name = "medium", .condition = CONDITION_MEDIUM_ERROR },
	[REPORT_OUTAGE] = { .name = "outage",
			    .condition = CONDITION_IO_FAILED,
			    .reason = "requests have failed while the session was down" },
	[REPORT_FILE_SYSTEM] = { .name = "file-system",
				 .condition = CONDITION_FILE_SYSTEM_STOPPED },
	[REPORT_WRITE_PROTECTED] = { .name = "read-only",
				     .condition = CONDITION_WRITE_PROTECTED,
				     .reason = WRITE_PROTECTED_REASON },
	[REPORT_SHRUNK] = { .name = "shrunk",
			    .condition = CONDITION_SHRUNK,
			    .reason =
				    "the LUN has shrunk while in use, so I/O beyond its new end fails" },
	[REPORT_UNMAPPED] = { .name = "unmapped",
			      .condition = CONDITION_NONE,
			      .reason = "the target no longer presents the LUN",
			      .cause = CAUSE_LUN_UNMAPPED },
	[REPORT_REPLACED] = { .name = "replaced",
			      .condition = CONDITION_NONE,
			      .reason =
				      "deleted while in use, because its LUN number now belongs to another volume",
			      .cause = CAUSE_LUN_REPLACED },
};

enum verdict { VERDICT_UNKNOWN, VERDICT_APPLIES, VERDICT_ENDED };

struct report {
	struct list node; /* in reports->all */
	struct volume_report content;
	int64_t device_id; /* see block_device_id() */
	uint64_t device_number;
	uint64_t since_us;
	enum verdict verdict;
	uint32_t map_id, path_id;   /* the object that has the condition; both 0: none */
	struct user_search *search; /* the pending one, or NULL */
};

struct volume_reports {
	struct manager *manager;
	struct list all;
	sd_event_source *timer;
};

/* ---- volumes ---- */

static bool find_map(struct manager *manager, const char *device, struct volume *out)
{
	const struct plane_host_ops *host = manager->setup.plane_ops->host;
	const struct map_record *record;
	struct plane_found_map found;

	list_for_each(record, &manager->maps->records, node) {
		struct map *map = record->map && *map_device(record->map, found.device)
					  ? record->map
					  : NULL;

		if ((map || host->map_unadopted(manager->plane, map_dm_wwid(record), &found)) &&
		    strcmp(found.device, device) == 0) {
			*out = (struct volume){ .record = record, .map = map };
			return true;
		}
	}
	return false;
}

static const char *disk_name(const struct nexus *nexus, uint64_t lun, char name[32])
{
	nexus->manager->setup.plane_ops->host->lun_device_name(nexus->manager->plane, nexus->id,
							       lun, name);
	return name;
}

/* Errors on a path of a map are retried on other paths. */
static bool is_plain(struct nexus *nexus, uint64_t lun, const char *device)
{
	const struct path *path = path_at(nexus, lun);
	char dir[48];

	if (path && path->map)
		return path->map->holds & MAP_HOLD_REJECTED;
	snprintf(dir, sizeof(dir), "/sys/block/%s", device);
	if (nexus_is_iscsid_session(nexus))
		return !disk_is_path(dir);
	if (path && path->membership != PATH_UNDECIDED)
		return path->membership != PATH_UNMANAGED;
	return nexus->kind == NEXUS_ISCSI && !disk_is_path(dir);
}

static bool find_disk(struct nexus *nexus, const char *device, struct volume *out)
{
	cleanup(freep) uint64_t *luns = NULL;
	const size_t count = nexus_read_luns(nexus, &luns);
	char name[32];

	for (size_t i = 0; i < count; i++) {
		struct path *path = path_at(nexus, luns[i]);

		if (strcmp(disk_name(nexus, luns[i], name), device) != 0 ||
		    !is_plain(nexus, luns[i], device))
			continue;
		*out = (struct volume){ .nexus = nexus,
					.lun = luns[i],
					.path = path && path->dsm.has_lun ? path : NULL };
		return true;
	}
	return false;
}

bool volume_find(struct manager *manager, const char *device, struct volume *out)
{
	struct nexus *nexus;

	*out = (struct volume){ 0 };
	if (strncmp(device, "dm-", 3) == 0)
		return find_map(manager, device, out);
	list_for_each(nexus, &manager->maps->nexuses, node)
		if (find_disk(nexus, device, out))
			return true;
	return false;
}

/* A whole array can have reports, so the common case must not search all maps. */
static struct volume volume_of(struct manager *manager, const struct report *report)
{
	struct volume volume = { .map = map_by_id(manager, report->map_id) };

	if (volume.map)
		volume.record = volume.map->record;
	else
		volume_find(manager, report->content.device, &volume);
	return volume;
}

/* ---- the users of a deleted disk ---- */

struct user_search {
	struct pool_job job;
	struct report *report; /* NULL: the report was removed */
	char device[32];
	dev_t number;
	uint64_t since_ms;
	bool found;
};

static void run_search(struct pool_job *job)
{
	struct user_search *search = container_of(job, struct user_search, job);

	search->found = deleted_disk_has_user(search->device, search->number, search->since_ms);
}

static void on_searched(struct pool_job *job)
{
	cleanup(freep) struct user_search *search = container_of(job, struct user_search, job);

	if (!search->report)
		return;
	search->report->search = NULL;
	if (!job->cancelled && search->report->verdict != VERDICT_ENDED)
		search->report->verdict = search->found ? VERDICT_APPLIES : VERDICT_ENDED;
}

static uint64_t oldest_check_ms(struct manager *manager)
{
	const uint64_t now_ms = manager_now_ms(manager);

	return now_ms > USER_CHECK_MS ? now_ms - USER_CHECK_MS : 1;
}

static void start_search(struct manager *manager, struct report *report)
{
	if (report->search)
		return;
	report->search = memory_new(sizeof(*report->search));
	*report->search = (struct user_search){
		.job = { .run = run_search,
			 .done = on_searched,
			 .queue = (uintptr_t)manager->maps->volume_reports },
		.report = report,
		.number = (dev_t)report->device_number,
		.since_ms = oldest_check_ms(manager),
	};
	strcpy(report->search->device, report->content.device);
	pool_submit(manager->setup.pool, &report->search->job);
}

/* ---- when a report ends ---- */

static enum verdict applies_if(bool condition)
{
	return condition ? VERDICT_APPLIES : VERDICT_ENDED;
}

static enum verdict applies_if_used(struct manager *manager, const struct volume *volume)
{
	struct disk_users users = { .since_ms = oldest_check_ms(manager) };

	if (volume->map) {
		manager->setup.plane_ops->host->map_refresh_clients(manager->plane,
								    volume->map->id);
		return volume->map->users.refreshing ? VERDICT_UNKNOWN
						     : applies_if(volume->map->users.count > 0);
	}
	if (!volume->nexus)
		return volume->record || manager->adoption.running ? VERDICT_UNKNOWN
								   : VERDICT_ENDED;
	disk_users_check(&users, volume->nexus, &volume->lun);
	return users.unknown ? VERDICT_UNKNOWN : applies_if(users.busy);
}

/* The kernel reuses the name of a deleted disk only after its last close. */
static enum verdict examine_deleted(struct manager *manager, struct report *report, int64_t id)
{
	if (id == -ENOENT)
		start_search(manager, report);
	else if (id != report->device_id || manager_now_ms(manager) >= report->content.limit)
		return VERDICT_ENDED;
	return VERDICT_UNKNOWN;
}

static enum verdict examine(struct manager *manager, struct report *report,
			    const struct volume *volume)
{
	const struct volume_report *content = &report->content;
	const struct dsm_lun *lun = volume->map    ? &volume->map->lun
				    : volume->path ? &volume->path->dsm.lun
						   : NULL;
	const bool is_recent = manager_now_ms(manager) < content->limit;
	const bool of_file_system = content->kind == REPORT_FILE_SYSTEM;
	const int64_t id = of_file_system ? block_file_system_id(content->upper)
					  : block_device_id(content->device);

	if (id < 0 && id != -ENOENT)
		return VERDICT_UNKNOWN;
	if (of_file_system)
		return applies_if((uint64_t)id == content->limit);
	if (content->kind == REPORT_REPLACED)
		return examine_deleted(manager, report, id);
	if (id != report->device_id)
		return VERDICT_ENDED;
	switch (content->kind) {
	case REPORT_OUTAGE:
		return applies_if(is_recent && volume->path && path_is_disconnected(volume->path));
	case REPORT_WRITE_PROTECTED:
		return lun && !lun->read_only ? VERDICT_ENDED : applies_if_used(manager, volume);
	case REPORT_SHRUNK:
		return lun && lun->geometry.capacity_blocks >= content->limit
			       ? VERDICT_ENDED
			       : applies_if_used(manager, volume);
	case REPORT_UNMAPPED:
		return lun ? VERDICT_ENDED : applies_if_used(manager, volume);
	default:
		return applies_if(is_recent);
	}
}

/* ---- notes ---- */

static struct run_key note_key(const struct volume_report *content)
{
	return run_key("report %s %s %s", kinds[content->kind].name, content->device,
		       content->upper);
}

static void save(struct manager *manager, const struct report *report)
{
	char text[sizeof(report->content.reason) + 100];

	snprintf(text, sizeof(text), NOTE_FORMAT "%s", report->device_id, report->device_number,
		 report->content.limit, report->since_us, report->content.reason);
	run_state_set(manager->setup.run_state, note_key(&report->content), text);
}

static void restore(void *owner, const char *key, const char *value)
{
	struct volume_reports *reports = owner;
	cleanup(freep) struct report *report = memory_new(sizeof(*report));
	struct volume_report *content = &report->content;
	char kind[16];

	if (sscanf(key, "%15s %31s %31s", kind, content->device, content->upper) < 2 ||
	    sscanf(value, NOTE_FORMAT "%199[^\n]", &report->device_id, &report->device_number,
		   &content->limit, &report->since_us, content->reason) != 5)
		return;
	while (content->kind < REPORT_KINDS && strcmp(kinds[content->kind].name, kind) != 0)
		content->kind++;
	report->verdict = VERDICT_APPLIES;
	if (content->kind < REPORT_KINDS)
		list_append(&reports->all, &take(report)->node);
}

/* ---- conditions ---- */

/* For example, each stopped file system on a volume has its own report. */
static bool shares_condition(const struct manager *manager, const struct report *report)
{
	const struct report *other;

	list_for_each(other, &manager->maps->volume_reports->all, node)
		if (other != report && other->map_id == report->map_id &&
		    other->path_id == report->path_id &&
		    kinds[other->content.kind].condition == kinds[report->content.kind].condition)
			return true;
	return false;
}

static void withdraw_condition(struct manager *manager, struct report *report)
{
	struct map *map = map_by_id(manager, report->map_id);
	struct path *path = report->path_id ? path_find(manager, report->path_id) : NULL;
	struct event_origin *origin = map ? &map->origin : path ? &path->origin : NULL;

	if (origin && !shares_condition(manager, report))
		condition_withdraw(origin, kinds[report->content.kind].condition,
				   REPORTER_VOLUME_REPORT);
	report->map_id = report->path_id = 0;
}

static void raise_condition(struct manager *manager, struct report *report,
			    const struct volume *volume)
{
	const struct volume_report *content = &report->content;
	const bool incomplete = content->kind <= REPORT_OUTAGE && io_errors_may_be_missing(manager);

	if (kinds[content->kind].condition == CONDITION_NONE || (!volume->map && !volume->path)) {
		withdraw_condition(manager, report);
		return;
	}
	report->map_id = volume->map ? volume->map->id : 0;
	report->path_id = volume->path ? volume->path->id : 0;
	condition_report(volume->map ? &volume->map->origin : &volume->path->origin,
			 kinds[content->kind].condition, REPORTER_VOLUME_REPORT,
			 content->kind == REPORT_OUTAGE ? "resolve the problem of its session"
							: NULL,
			 "%s%s", content->reason, incomplete ? IO_ERRORS_INCOMPLETE : "");
}

static void report_free(struct report *report)
{
	if (report->search)
		report->search->report = NULL;
	list_remove(&report->node);
	free(report);
}

/* Without a condition, only this event makes the history sample the status. */
static void announce(struct manager *manager, const struct report *report)
{
	if (report->map_id == 0 && report->path_id == 0 &&
	    !run_state_get(manager->setup.run_state, note_key(&report->content)))
		named_event(manager, EVENT_IO_FAILED, MANAGER_EVENT_NOTICE, "disk",
			    report->content.device, "%s", report->content.reason);
}

/* May free @report. */
static void update(struct volume_reports *reports, struct report *report)
{
	struct manager *manager = reports->manager;
	const struct volume volume = volume_of(manager, report);

	/* The users of a map that has just been adopted are not counted yet. */
	if (report->verdict == VERDICT_APPLIES && volume.map && report->map_id == 0)
		map_refresh_users(volume.map);
	if (report->verdict != VERDICT_ENDED)
		report->verdict = examine(manager, report, &volume) ?: report->verdict;
	if (report->verdict == VERDICT_ENDED) {
		withdraw_condition(manager, report);
		run_state_set(manager->setup.run_state, note_key(&report->content), NULL);
		report_free(report);
		return;
	}
	if (report->verdict == VERDICT_APPLIES) {
		raise_condition(manager, report, &volume);
		announce(manager, report);
		save(manager, report);
	}
	timer_set_earlier(reports->timer, manager_now_ms(manager) + TICK_MS);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct volume_reports *reports = owner;
	struct report *report, *after;

	list_for_each_safe(report, after, &reports->all, node)
		update(reports, report);
	return 0;
}

/* ---- the interface ---- */

static struct report *find_or_add(struct volume_reports *reports,
				  const struct volume_report *content)
{
	struct report *report;

	list_for_each(report, &reports->all, node)
		if (report->content.kind == content->kind &&
		    strcmp(report->content.device, content->device) == 0 &&
		    strcmp(report->content.upper, content->upper) == 0)
			return report;
	report = memory_new(sizeof(*report));
	report->since_us = wall_clock_us();
	list_append(&reports->all, &report->node);
	return report;
}

void volume_reports_add(struct manager *manager, const struct volume_report *content)
{
	struct volume_reports *reports = manager->maps->volume_reports;
	const int64_t id = reports && *content->device ? block_device_id(content->device) : -ENOENT;
	struct report *report = id > 0 ? find_or_add(reports, content) : NULL;
	dev_t number = 0;
	char dir[48];

	if (!report)
		return;
	if (report->device_id != id) {
		withdraw_condition(manager, report);
		report->verdict = VERDICT_UNKNOWN;
	}
	snprintf(dir, sizeof(dir), "/sys/block/%s", content->device);
	number = block_number(dir);
	report->content = *content;
	report->device_id = id;
	report->device_number = number;
	if (!*content->reason)
		snprintf(report->content.reason, sizeof(content->reason), "%s",
			 kinds[content->kind].reason
				 ?: map_alert_reason(kinds[content->kind].condition));
	/* After a change of the LUN, the caller has yet to apply it, and udev opens the device. */
	if (content->kind < REPORT_WRITE_PROTECTED)
		update(reports, report);
	else
		timer_set_earlier(reports->timer, manager_now_ms(manager) + TICK_MS);
}

void volume_reports_add_disk(struct nexus *nexus, uint64_t lun, enum report_kind kind,
			     uint64_t limit)
{
	struct volume_report report = { .kind = kind, .limit = limit };

	if (nexus->manager->maps->volume_reports &&
	    is_plain(nexus, lun, disk_name(nexus, lun, report.device)))
		volume_reports_add(nexus->manager, &report);
}

void volume_reports_end(struct map *map, enum report_kind kind)
{
	struct volume_reports *reports = map->manager->maps->volume_reports;
	struct report *report, *after;
	char device[32];

	if (!reports)
		return;
	list_for_each_safe(report, after, &reports->all, node)
		if (report->content.kind == kind &&
		    strcmp(report->content.device, map_device(map, device)) == 0) {
			report->verdict = VERDICT_ENDED;
			update(reports, report);
		}
}

bool volume_reports_exist(const struct manager *manager, const char *device)
{
	const struct report *report;

	list_for_each(report, &manager->maps->volume_reports->all, node)
		if (strcmp(report->content.device, device) == 0)
			return true;
	return false;
}

static bool has_name(struct manager *manager, const struct report *report, const char *name)
{
	const struct volume volume = volume_of(manager, report);

	return names_device(name, report->content.device) ||
	       (volume.record && map_record_matches_name(volume.record, name));
}

size_t volume_reports_acknowledge(struct manager *manager, const char *name)
{
	struct volume_reports *reports = manager->maps->volume_reports;
	struct report *report, *after;
	size_t count = 0;

	if (!reports)
		return 0;
	list_for_each_safe(report, after, &reports->all, node) {
		if (report->content.kind < REPORT_WRITE_PROTECTED ||
		    (name && !has_name(manager, report, name)))
			continue;
		report->verdict = VERDICT_ENDED;
		update(reports, report);
		count++;
	}
	return count;
}

void volume_reports_visit_ownerless(struct manager *manager,
				    void (*visit)(void *owner,
						  const struct ownerless_report *report),
				    void *owner)
{
	const struct report *report;

	if (!manager->maps->volume_reports)
		return;
	list_for_each(report, &manager->maps->volume_reports->all, node) {
		const struct map_record *record;

		if (report->verdict != VERDICT_APPLIES || report->map_id != 0 ||
		    report->path_id != 0)
			continue;
		record = volume_of(manager, report).record;
		visit(owner, &(struct ownerless_report){
				     .map = record ? record->stored.name : NULL,
				     .device = report->content.device,
				     .condition = kinds[report->content.kind].condition,
				     .cause = kinds[report->content.kind].cause,
				     .reason = report->content.reason,
				     .since_us = report->since_us,
			     });
	}
}

void volume_reports_open(struct manager *manager)
{
	struct volume_reports *reports = memory_new(sizeof(*reports));

	manager->maps->volume_reports = reports;
	reports->manager = manager;
	list_init(&reports->all);
	reports->timer = timer_new(manager->setup.event, on_timer, reports);
	run_state_visit(manager->setup.run_state, run_key("report "), restore, reports);
	timer_set(reports->timer, 0);
}

void volume_reports_close(struct manager *manager)
{
	cleanup(freep) struct volume_reports *reports = take(manager->maps->volume_reports);
	struct report *report, *after;

	if (!reports)
		return;
	sd_event_source_disable_unref(reports->timer);
	list_for_each_safe(report, after, &reports->all, node)
		report_free(report);
}
