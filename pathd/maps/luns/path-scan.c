/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Finds out which LUNs a target presents. A scan polls for a LUN change, sends REPORT LUNS, and
 * applies the list: it creates paths for new LUNs, and removes the paths of vanished LUNs.
 */
#include <stdlib.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "pathd/scsi-cdb.h"
#include "pathd/scsi-sense.h"
#include "pathd/scsi-vpd.h"
#include "maps/identity/identity.h"
#include "maps/paths/paths.h"
#include "maps/records/expiry.h"
#include "maps/paths/routine.h"
#include "maps/paths/task.h"
#include "util/log.h"
#include "util/memory.h"
#include "luns.h"

#define SCAN_RETRY_MS 5000 /* after a failed scan, or while a disk has lost its LUN */
#define HOST_POLL_MS 5     /* while the kernel creates the session */

/* Our limits. A search takes about two minutes in total. */
static const struct backoff_rule search_rule = { .first_ms = 1000, .max_ms = 64000 };
static const struct backoff_rule failure_rule = { .immediate = 3,
						  .first_ms = SCAN_RETRY_MS,
						  .max_ms = 20000 };

void path_found(struct nexus *nexus, uint64_t lun)
{
	struct dsm_path_event up = { .kind = DSM_PATH_NEXUS_UP, .nexus = nexus->number };
	struct path *path = path_new(nexus, lun);

	path->listing = PATH_LISTED;
	path_event(path, &up);
}

void luns_probe_attached(struct nexus *nexus)
{
	const struct lun_record *record;
	bool needs_format = false;

	list_for_each(record, &nexus->manager->maps->lun_records, node) {
		const uint64_t lun = nexus_lun(nexus, record->stored.lun);

		if (!record->stored.attached || path_at(nexus, lun) ||
		    strcmp(record->stored.target_name, nexus->target) != 0)
			continue;
		if (lun_form_is_known(nexus, record->stored.lun))
			path_found(nexus, lun);
		else
			needs_format = true;
	}
	if (needs_format)
		lun_form_query(nexus);
}

/* ---- INQUIRY to a skipped LUN, which may have become a disk ---- */

static bool is_disk(const struct nexus *nexus, const struct task *task,
		    const struct plane_result *result)
{
	struct scsi_inquiry inquiry;
	const bool succeeded = result->outcome == PLANE_OUTCOME_RESPONSE &&
			       result->status == SCSI_GOOD;
	const bool claims_management = nexus->manager->setup.config->claim.management_luns;

	if (!succeeded ||
	    scsi_inquiry_decode(task->buffer->data, result->transferred, &inquiry) != 0)
		return false;
	return inquiry.qualifier == 0 && inquiry.product.device_type == 0 &&
	       (claims_management || !dsm_product_is_management(&inquiry.product));
}

static void on_inquiry_done(struct task *task, const struct plane_result *result)
{
	struct nexus *nexus = task->nexus;
	const uint64_t lun = task->command.lun;
	const bool found = is_disk(nexus, task, result);

	skipped_lun_set_inquiry(nexus, lun, NULL);
	task_free(task);
	if (found && !path_at(nexus, lun))
		path_found(nexus, lun);
	nexus_settle(nexus);
}

static const struct task_ops inquiry_ops = {
	.purpose = "check of a skipped LUN",
	.data_bytes = SCSI_INQUIRY_BYTES,
	.step = on_inquiry_done,
};

static void recheck_skipped_lun(struct nexus *nexus, uint64_t lun)
{
	uint8_t cdb[SCSI_CDB_SIZE];
	struct task *task;

	if (skipped_lun_has_inquiry(nexus, lun))
		return;
	task = task_new(nexus, &inquiry_ops);
	skipped_lun_set_inquiry(nexus, lun, task);
	task_execute(task, lun, cdb, (uint8_t)scsi_cdb_inquiry(cdb, SCSI_INQUIRY_BYTES),
		     SCSI_INQUIRY_BYTES, task_timeout_ms(task));
}

/* ---- applying a LUN list ---- */

/*
 * Rescans with exponential backoff after the LUN of a map has vanished. A restarted target may
 * accept logins before all its LUNs are configured, and does not announce them to an idle session.
 */
static void schedule_lun_search(struct nexus *nexus, bool lost, bool found)
{
	struct backoff *searches = &nexus->scan.searches;

	if (found || lost || backoff_at_limit(searches, &search_rule))
		backoff_reset(searches);
	if (nexus->kind == NEXUS_ISCSI && (lost || searches->attempts > 0))
		nexus_scan_later(nexus, backoff_count(searches, &search_rule,
						      manager_now_ms(nexus->manager)));
}

/* A target lists LUN 0 even if it has no logical units at all. SPC-4, "REPORT LUNS command". */
static bool is_present(const struct path *path)
{
	return path->lun != 0 || path->dsm.verified || path->dsm.reason != DSM_PATH_REASON_LUN_GONE;
}

void path_on_scan(struct nexus *nexus, const uint64_t *luns, size_t count)
{
	bool lost = false;
	bool found = false;
	struct path *path;
	struct path *after;

	list_for_each(path, &nexus->paths, node) {
		const bool was_listed = path->listing == PATH_LISTED &&
					nexus->scan.state != SCAN_NOT_DONE &&
					nexus->kind == NEXUS_ISCSI;

		path->listing = was_listed ? PATH_UNMAPPED : PATH_UNLISTED;
	}
	lun_form_learn(nexus, luns, count);
	skipped_luns_begin(nexus);
	nexus->skipped_luns.unattached = 0;
	for (size_t i = 0; i < count; i++) {
		path = path_at(nexus, luns[i]);
		if (path) {
			if (is_present(path))
				path->listing = PATH_LISTED;
			continue;
		}
		if (!lun_should_have_path(nexus, luns[i])) {
			nexus->skipped_luns.unattached++;
			continue;
		}
		if (skipped_luns_keep(nexus, luns[i])) {
			recheck_skipped_lun(nexus, luns[i]);
			continue;
		}
		found |= luns[i] != 0; /* LUN 0 is often just the controller */
		path_found(nexus, luns[i]);
	}
	list_for_each_safe(path, after, &nexus->paths, node) {
		struct dsm_path_event gone = { .kind = DSM_PATH_REMOVE };
		struct dsm_path_event probe = { .kind = DSM_PATH_IDENTITY_HINT };

		if (path->listing == PATH_LISTED)
			continue;
		if (lun_disk_must_stay(path)) {
			nexus_scan_later(nexus, SCAN_RETRY_MS);
			if (dsm_path_in_service(&path->dsm))
				path_event(path, &probe);
			continue;
		}
		lost |= path->map != NULL;
		lost_paths_add(path);
		/* The program that attached the LUN has detached it, as with a logout. */
		if (nexus_hardware_session(nexus) && path->map && path->map->members.count == 1)
			expiry_add_record(nexus->manager, path->map->record);
		path_event(path, &gone);
	}
	skipped_luns_end(nexus);
	luns_report_unlisted(nexus, luns, count);
	luns_delete_unwanted(nexus);
	lun_records_set_missing(nexus, luns, count);
	schedule_lun_search(nexus, lost, found);
	nexus->scan.state = SCAN_LISTED;
}

/* ---- rescans ---- */

void nexus_scan_later(struct nexus *nexus, uint32_t pause_ms)
{
	struct manager *manager = nexus->manager;

	wheel_set_earlier(&manager->maps->timers, &nexus->scan.requested,
			  manager_now_ms(manager) + pause_ms);
}

/* A failed scan can itself cause a hint, for example if REPORT LUNS returns a unit attention. */
void nexus_scan_if_due(struct nexus *nexus)
{
	const uint64_t now_ms = manager_now_ms(nexus->manager);

	if (backoff_is_due(&nexus->scan.failures, now_ms))
		task_scan(nexus);
	else
		nexus_scan_later(nexus, (uint32_t)(nexus->scan.failures.next_ms - now_ms));
}

static uint32_t scan_period_ms(const struct nexus *nexus)
{
	return nexus->manager->setup.config->session.scan_interval_ms;
}

/* Not all targets announce new LUNs. */
void nexus_schedule_periodic_scan(struct nexus *nexus)
{
	if (scan_period_ms(nexus) > 0 && nexus->kind == NEXUS_ISCSI)
		routine_schedule(nexus->manager, &nexus->scan.periodic, scan_period_ms(nexus));
	else
		wheel_timer_stop(&nexus->scan.periodic);
}

static void on_periodic_scan(struct wheel_timer *timer)
{
	struct nexus *nexus = container_of(timer, struct nexus, scan.periodic);
	const bool has_turn = routine_has_turn(nexus, timer, scan_period_ms(nexus));

	nexus_schedule_periodic_scan(nexus);
	if (has_turn && !nexus->scan.task)
		task_scan(nexus);
}

/* A routine scan runs for all sessions of its target, so they must follow if it finds a change. */
static void record_list(struct nexus *nexus, const struct dsm_scan *scan, bool is_routine)
{
	struct nexus *other;
	uint64_t hash = 0;

	for (size_t i = 0; i < scan->count; i++)
		hash += hash_number(~scan->luns[i]);
	if (hash == nexus->scan.list_hash)
		return;
	nexus->scan.list_hash = hash;
	if (!is_routine)
		return;
	list_for_each(other, &nexus->manager->maps->nexuses, node)
		if (other->target == nexus->target && other->state == MANAGER_SESSION_UP &&
		    other->scan.list_hash != hash)
			nexus_scan_later(other, 0);
}

/* ---- polling for the unit attention that REPORT LUNS would clear ---- */

static void on_poll_done(struct task *task, const struct plane_result *result)
{
	struct nexus *nexus = nexus_by_id(task->manager, task->command.session_id);
	struct dsm_outcome outcome;

	task_read_outcome(result, &outcome);
	if (nexus && nexus->number == task->number && outcome.sense.valid &&
	    outcome.sense.key == SCSI_KEY_ILLEGAL_REQUEST)
		nexus->watch.lun0_unsupported = true;
	task_free(task);
}

static const struct task_ops poll_ops = {
	.purpose = "poll for LUN changes",
	.own_events = DSM_EVENT_LUNS,
	.step = on_poll_done,
};

/* Do not poll an unwanted LUN 0: the command would make the kernel create a disk for it. */
bool lun_zero_may_be_polled(const struct nexus *nexus)
{
	return !nexus->watch.lun0_unsupported && lun_should_have_path(nexus, 0);
}

void lun_zero_poll(struct nexus *nexus, bool again)
{
	uint8_t cdb[SCSI_CDB_SIZE];
	const unsigned int length = scsi_cdb_test_unit_ready(cdb);
	struct task *task = task_new(nexus, &poll_ops);

	task->command.is_probe = again;
	task->command.routine = routine_is_running(nexus->manager);
	task_execute(task, 0, cdb, (uint8_t)length, 0, task_timeout_ms(task));
}

/*
 * Returns the next path in service after the one that was polled last. The list is sorted by path
 * ID.
 */
static struct path *next_path(struct nexus *nexus)
{
	struct path *first = NULL;
	struct path *path;

	list_for_each(path, &nexus->paths, node) {
		if (!dsm_path_in_service(&path->dsm))
			continue;
		if (path->id > nexus->watch.polled_path)
			return path;
		if (!first)
			first = path;
	}
	return first;
}

void lun_revalidate_poll(struct nexus *nexus)
{
	struct path *path = path_at(nexus, 0);

	if (!path && lun_zero_may_be_polled(nexus)) {
		lun_zero_poll(nexus, false);
		return;
	}
	if (!path || !dsm_path_in_service(&path->dsm))
		path = next_path(nexus);
	if (!path)
		return;
	nexus->watch.polled_path = path->id;
	path_check_now(path);
}

/* ---- REPORT LUNS ---- */

/* Returns whether the LUN list was truncated. If so, enlarges the buffer for the next scan. */
static bool grow_lun_list(struct nexus *nexus, const struct dsm_scan *scan)
{
	const uint32_t wanted = MAX_OF(scan->total, 2U * scan->capacity);

	if (scan->total <= scan->capacity || scan->capacity == DSM_SCAN_LUNS_MAX)
		return false;
	nexus->scan.capacity = (uint16_t)MIN_OF(wanted, (uint32_t)DSM_SCAN_LUNS_MAX);
	return true;
}

/* The list of an earlier scan on this connection stays valid. */
static void set_unlisted(struct nexus *nexus)
{
	if (nexus->scan.state == SCAN_NOT_DONE)
		nexus->scan.state = SCAN_UNLISTED;
}

static bool has_working_path(const struct nexus *nexus)
{
	const struct path *path;

	list_for_each(path, &nexus->paths, node)
		if (dsm_path_in_service(&path->dsm))
			return true;
	return false;
}

static void note_failure(struct nexus *nexus, const struct fault *fault)
{
	struct backoff *failures = &nexus->scan.failures;
	const uint32_t delay_ms = backoff_count(failures, &failure_rule,
						manager_now_ms(nexus->manager));

	if (failures->attempts == 1)
		named_event(nexus->manager, EVENT_LUN_SCAN_FAILED, MANAGER_EVENT_WARNING, "session",
			    nexus->portal, "cannot list the LUNs of %s: %s", nexus->target,
			    fault->text);
	/* If no path of the session works, the status reports that instead. */
	if (backoff_at_limit(failures, &failure_rule) && has_working_path(nexus))
		condition_raise(&nexus->origin, CONDITION_SCAN_FAILED,
				"REPORT LUNS keeps failing: %.250s", fault->text);
	else
		condition_clear(&nexus->origin, CONDITION_SCAN_FAILED);
	nexus_scan_later(nexus, MAX_OF(delay_ms, (uint32_t)SCAN_RETRY_MS));
	set_unlisted(nexus);
}

static void clear_failures(struct nexus *nexus)
{
	backoff_reset(&nexus->scan.failures);
	condition_clear(&nexus->origin, CONDITION_SCAN_FAILED);
}

static void finish_scan(struct task *task, const struct fault *fault)
{
	const struct dsm_scan *scan = &task->buffer->scan;
	struct nexus *nexus = task->nexus;
	const bool grows = !fault && grow_lun_list(nexus, scan);
	const bool again = task->again || grows;

	nexus->scan.task = NULL;
	if (fault) {
		note_failure(nexus, fault);
	} else if (!grows) { /* a truncated list would remove the paths that it omits */
		clear_failures(nexus);
		skipped_luns_set_counts(nexus, MAX_OF(scan->total, scan->capacity) - scan->capacity,
					scan->unknown);
		record_list(nexus, scan, task->command.routine);
		path_on_scan(nexus, scan->luns, scan->count);
		nexus_schedule_periodic_scan(nexus);
	}
	task_free(task);
	if (again && fault)
		nexus_scan_if_due(nexus);
	else if (again)
		task_scan(nexus);
	nexus_settle(nexus);
}

static void step_scan(struct task *task, const struct dsm_probe_event *event)
{
	const struct dsm_probe_command *command = &task->buffer->scan.command;
	struct fault fault = { 0 };
	const int action = dsm_scan_handle(&task->buffer->scan, event, &fault);

	if (action == DSM_PROBE_SEND)
		task_execute(task, scsi_lun_from_number(task->buffer->scan.lun), command->cdb,
			     command->cdb_length, command->data_in_length, task_timeout_ms(task));
	else if (action < 0)
		finish_scan(task, &fault);
	else if (action == DSM_PROBE_DONE)
		finish_scan(task, NULL);
	else if (action == DSM_PROBE_SLEEP)
		task_sleep_until(task, task->buffer->scan.series.wake_ms);
}

static void on_scan_command(struct task *task, const struct plane_result *result)
{
	struct dsm_probe_event event = {
		.kind = DSM_PROBE_RESULT,
		.now_ms = manager_now_ms(task->manager),
		.data = task->buffer->data,
		.data_length = result->transferred,
	};

	task_read_outcome(result, &event.outcome);
	step_scan(task, &event);
}

static void tick_scan(struct task *task)
{
	const struct dsm_probe_event tick = {
		.kind = DSM_PROBE_TICK,
		.now_ms = manager_now_ms(task->manager),
	};

	step_scan(task, &tick);
}

static const struct task_ops scan_ops = {
	.purpose = "scan",
	.own_events = DSM_EVENT_LUNS,
	.step = on_scan_command,
	.tick = tick_scan,
};

/* The caller of a login with manual scans uses the SCSI host as soon as the session is up. */
static bool has_scsi_host(const struct nexus *nexus)
{
	char name[32];

	nexus->manager->setup.plane_ops->host->session_device(nexus->manager->plane, nexus->id,
							      name);
	return *name;
}

void task_scan(struct nexus *nexus)
{
	struct dsm_probe_event event = { .kind = DSM_PROBE_START };
	struct task *task;

	if (nexus->number == 0)
		return;
	if (nexus->kind == NEXUS_SCSI) { /* the data plane already has the list */
		nexus->scan.state = SCAN_NOT_DONE;
		nexus_scan_later(nexus, 0);
		return;
	}
	if (nexus->scan.task) {
		nexus->scan.task->again = true;
		return;
	}
	if (!luns_can_be_listed(nexus) && !has_scsi_host(nexus)) {
		nexus_scan_later(nexus, HOST_POLL_MS);
		return;
	}
	if (!luns_can_be_listed(nexus)) {
		clear_failures(nexus);
		luns_probe_attached(nexus);
		set_unlisted(nexus);
		nexus_schedule_periodic_scan(nexus);
		nexus_settle(nexus);
		return;
	}
	task = task_new(nexus, &scan_ops);
	nexus->scan.capacity = MAX_OF(nexus->scan.capacity, (uint16_t)DSM_SCAN_LUNS_INITIAL);
	task->buffer = task_buffer_new(DSM_SCAN_BYTES((size_t)nexus->scan.capacity));
	task->luns = memory_new_array(nexus->scan.capacity, sizeof(*task->luns));
	task->command.is_probe = nexus->scan.state == SCAN_NOT_DONE;
	task->command.routine = routine_is_running(nexus->manager);
	if (nexus->state == MANAGER_SESSION_UP && !nexus->watch.pending)
		lun_revalidate_poll(nexus);
	nexus->scan.task = task;
	dsm_scan_init(&task->buffer->scan, NULL, task->luns, nexus->scan.capacity);
	/* The kernel data plane itself sends the command to a LUN that exists. */
	if (!plane_traits(nexus->manager)->sets_up_luns)
		task->buffer->scan.last_lun = DSM_SCAN_LAST_LUN;
	event.now_ms = manager_now_ms(nexus->manager);
	step_scan(task, &event);
}

void lun_scan_init(struct nexus *nexus)
{
	wheel_timer_init(&nexus->scan.periodic, on_periodic_scan);
}

void lun_scan_reset(struct nexus *nexus)
{
	nexus->scan.state = SCAN_NOT_DONE;
	clear_failures(nexus);
}

void lun_scan_stop(struct nexus *nexus)
{
	if (nexus->scan.task)
		task_orphan(take(nexus->scan.task));
	clear_failures(nexus);
	wheel_timer_stop(&nexus->scan.requested);
	wheel_timer_stop(&nexus->scan.periodic);
}
