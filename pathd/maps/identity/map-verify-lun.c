/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * With join = verified, verifies that a target that is new to a map reaches the same logical unit.
 * dsm-probe-key.h does this with a temporary probe key. Only one path at a time is verified against a
 * map, so that a probe key that is seen must belong to that path.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "pathd/dsm-probe-key.h"
#include "maps/paths/task.h"
#include "identity.h"
#include "maps/paths/paths.h"
#include "util/memory.h"

#define RETRY_MS 2000       /* our limit: retry delay if a path did not respond */
#define BUSY_RETRY_MS 60000 /* our limit: retry delay if other hosts had keys registered */

const char verify_lun_hint[] =
	"if it is the same LUN, list both targets in same-array in [claim] of pathd.conf; "
	"otherwise give it a different WWID on the array";

static const char retry_hint[] = "pathd will retry the check that both targets present the same "
				 "LUN";

struct lun_verification {
	struct path *path;
	uint32_t map_id;
	bool duplicate_lun; /* the path has another LUN number than the map uses on its target */
	struct task *task;
	/* after a failure, the path waits for a retry or its next login */
	struct dsm_probe_key machine;
};

/* Chooses the map's path to compare with. Prefers one on which this node's key is registered. */
static struct path *choose_reference_path(const struct map *map)
{
	struct path *known = NULL;
	struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (path_allows(path, PATH_HOLDS_COMMAND) &&
		    (!known || (path->registered && !known->registered)))
			known = path;
	return known;
}

/* ---- running the state machine ---- */

/* A definite result (a different LUN, or no support) is not retried before the next login. */
static void refuse(struct lun_verification *lun_verification, const struct fault *fault)
{
	const uint64_t now_ms = manager_now_ms(lun_verification->task->manager);
	const bool known = fault->code == -EXDEV || fault->code == -EOPNOTSUPP;
	const bool busy = fault->code == -EBUSY;
	const char *hint = lun_verification->duplicate_lun ? duplicate_lun_hint : verify_lun_hint;

	map_refuse_path(lun_verification->path, fault->text, known || busy ? hint : retry_hint);
	if (!known)
		task_sleep_until(lun_verification->task,
				 now_ms + (busy ? BUSY_RETRY_MS : RETRY_MS));
}

static void finish_verification(struct lun_verification *lun_verification, struct fault *fault)
{
	struct path *path = lun_verification->path;
	struct map *map = map_by_id(path->nexus->manager, lun_verification->map_id);

	if (!map) {
		map_verify_lun_end(path);
		map_place_path(path);
		return;
	}
	map->verifying_path = NULL;
	if (fault->code == 0) {
		if (lun_verification->duplicate_lun)
			path->same_lu_map_id = map->id;
		map_remember_target(map, path->nexus);
		map_verify_lun_end(path);
	} else {
		fault_prefix(fault, "not merged with map %s", map->record->stored.name);
		refuse(lun_verification, fault);
	}
	map_place_waiting(map);
}

/* Returns false if the path for the command is unavailable. */
static bool send_command(struct lun_verification *lun_verification)
{
	const struct dsm_reservation_command *command = &lun_verification->machine.command;
	const struct map *map = map_by_id(lun_verification->task->manager,
					  lun_verification->map_id);
	const struct path *through = lun_verification->path;

	if (command->path_id != through->id)
		through = map ? map_path(map, command->path_id) : NULL;
	if (!through || !path_allows(through, PATH_HOLDS_COMMAND))
		return false;
	task_fill_reservation(lun_verification->task, through->lun, command);
	lun_verification->task->command.session_id = through->nexus->id;
	task_execute_command(lun_verification->task);
	return true;
}

static void step(struct lun_verification *lun_verification, const struct dsm_probe_event *event)
{
	const struct dsm_probe_event not_sent = {
		.kind = DSM_PROBE_RESULT,
		.now_ms = event->now_ms,
		.outcome.transport = DSM_TRANSPORT_NO_CONNECTION,
	};
	struct fault fault = { 0 };
	int action = dsm_probe_key_handle(&lun_verification->machine, event, &fault);

	while (action == DSM_PROBE_SEND && !send_command(lun_verification))
		action = dsm_probe_key_handle(&lun_verification->machine, &not_sent, &fault);
	if (action == DSM_PROBE_SLEEP)
		task_sleep_until(lun_verification->task, lun_verification->machine.series.wake_ms);
	else if (action == DSM_PROBE_DONE || action < 0)
		finish_verification(lun_verification, &fault);
}

static void on_command(struct task *task, const struct plane_result *result)
{
	struct dsm_probe_event event = {
		.kind = DSM_PROBE_RESULT,
		.now_ms = manager_now_ms(task->manager),
		.data = task->buffer->data,
		.data_length = task->command.data_out ? 0 : result->transferred,
	};

	task_read_outcome(result, &event.outcome);
	step(task->owner, &event);
}

static void on_tick(struct task *task)
{
	const struct dsm_probe_event tick = {
		.kind = DSM_PROBE_TICK,
		.now_ms = manager_now_ms(task->manager),
	};
	struct lun_verification *lun_verification = task->owner;
	struct path *path = lun_verification->path;

	if (!lun_verification->machine.series.finished) {
		step(lun_verification, &tick);
		return;
	}
	map_verify_lun_end(path);
	map_place_path(path);
}

static const struct task_ops verification_ops = {
	.purpose = "identity verification",
	.data_bytes = SCSI_PR_IN_MAX,
	.own_events = DSM_EVENT_RESV_CHECK,
	.step = on_command,
	.tick = on_tick,
};

/* ---- starting and stopping ---- */

static void read_config(const struct map *map, const struct path *path,
			struct dsm_probe_key_config *out)
{
	const struct manager *manager = map->manager;
	const struct path *known = choose_reference_path(map);

	*out = (struct dsm_probe_key_config){
		.host = manager->node.stored.host_random,
		.known_path = known ? known->id : 0,
		.new_path = path->id,
		.key = map->reservation ? map->record->reservation.key
					: map->record->caller_key.key,
	};
	if (out->key == 0)
		out->key = manager->node.key;
	if (!known || !known->nexus->initiator.isid)
		return;
	snprintf(out->initiator, sizeof(out->initiator), "%s", known->nexus->initiator.name);
	memcpy(out->isid, known->nexus->initiator.isid->bytes, sizeof(out->isid));
}

static struct lun_verification *verification_new(struct map *map, struct path *path)
{
	struct lun_verification *lun_verification = memory_new(sizeof(*lun_verification));
	struct dsm_probe_key_config config;

	lun_verification->task = task_new(path->nexus, &verification_ops);
	lun_verification->task->owner = lun_verification;
	lun_verification->path = path;
	lun_verification->map_id = map->id;
	lun_verification->duplicate_lun = !list_empty(&path->skipped);
	read_config(map, path, &config);
	/* This node's key proves nothing here: a clone on the same target may list the same port. */
	if (lun_verification->duplicate_lun)
		config.key = 0;
	dsm_probe_key_init(&lun_verification->machine, &config);
	return lun_verification;
}

void map_verify_lun_begin(struct map *map, struct path *path)
{
	struct manager *manager = map->manager;

	if (path->lun_verification && path->lun_verification->map_id != map->id)
		map_verify_lun_end(path);
	lun_index_put(&manager->maps->waiting_by_lun, &path->waiting, &path->dsm.lun.identity,
		      path);
	if (path->lun_verification || map->verifying_path || !path_allows(path, PATH_HOLDS_COMMAND))
		return;
	path->lun_verification = verification_new(map, path);
	map->verifying_path = path;
	step(path->lun_verification,
	     &(struct dsm_probe_event){ .kind = DSM_PROBE_START,
					.now_ms = manager_now_ms(manager) });
}

void map_verify_lun_end(struct path *path)
{
	struct lun_verification *lun_verification = take(path->lun_verification);
	struct map *map;

	if (!lun_verification)
		return;
	map = map_by_id(path->nexus->manager, lun_verification->map_id);
	task_orphan(lun_verification->task);
	free(lun_verification);
	if (!map || map->verifying_path != path)
		return;
	map->verifying_path = NULL;
	if (!map->manager->life.closing) /* verify the next waiting path */
		map_place_waiting(map);
}
