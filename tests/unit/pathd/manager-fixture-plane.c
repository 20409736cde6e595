/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The rig's fake data plane. It completes SCSI commands in the next event loop iteration. */
#include "manager-fixture-internal.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/bytes.h"
#include "pathd/iscsi-login.h"
#include "pathd/scsi-cdb.h"

struct pending_command {
	struct pending_command *next;
	struct plane_command *command;
};

struct plane {
	struct rig *rig;
	sd_event_source *source;
	struct pending_command *first;
	struct pending_command **last;
	uint32_t doubted; /* session that the manager wants revalidated; 0: none */
	uint32_t downs[RIG_SESSIONS];
	enum plane_down reasons[RIG_SESSIONS];
	size_t down_count;
};

static struct rig *the_rig;

void rig_plane_set_rig(struct rig *rig)
{
	the_rig = rig;
}

void rig_report_lun_change(struct rig *rig, uint32_t session_id)
{
	rig->events->session_luns_suspect(rig->manager, session_id, ++rig->doubts);
}

/* ---- SCSI ---- */

static struct rig_lun *lun_at(struct rig *rig, uint64_t lun)
{
	const uint64_t number = lun >> 48;

	return number < RIG_LUNS && rig->units[number].present ? &rig->units[number] : NULL;
}

static void sense(struct plane_result *result, uint8_t key, uint8_t asc, uint8_t ascq)
{
	result->status = SCSI_CHECK_CONDITION;
	result->sense_length = 18;
	memset(result->sense, 0, 18);
	result->sense[0] = 0x70;
	result->sense[2] = key;
	result->sense[7] = 10;
	result->sense[12] = asc;
	result->sense[13] = ascq;
}

static bool initiator_sees_luns(const struct rig *rig, const struct rig_session *session)
{
	return !rig->shown_to || strcmp(rig->shown_to, session->names.initiator_name) == 0;
}

static bool is_hidden(const struct rig_view *view, uint64_t number)
{
	return number < 32 && (view->hidden_luns >> number & 1);
}

static size_t report_luns(const struct rig *rig, const struct rig_view *view, bool shown,
			  uint8_t *data)
{
	size_t count = 0;

	for (uint64_t lun = 1000; lun < 1000 + rig->empty_luns; lun++)
		put_be64(data + 8 + 8 * count++, lun << 48);
	for (uint64_t lun = 0; lun < RIG_LUNS; lun++)
		if ((rig->units[lun].present && shown && !is_hidden(view, lun)) ||
		    (lun == 0 && rig->lists_lun_0))
			put_be64(data + 8 + 8 * count++, lun << 48);
	put_be32(data, (uint32_t)(8 * count));
	return 8 + 8 * count;
}

/* Append the target port group and relative target port designators. */
static size_t add_port(uint8_t *data, size_t length, uint32_t session_id)
{
	const uint8_t types[] = { 5, 4 };

	for (size_t i = 0; i < sizeof(types); i++) {
		uint8_t *designator = data + length;

		designator[0] = 1;
		designator[1] = 0x10 | types[i];
		designator[3] = 4;
		put_be16(designator + 6, (uint16_t)session_id);
		length += 8;
	}
	put_be16(data + 2, (uint16_t)(length - 4));
	return length;
}

static size_t report_groups(const struct rig *rig, uint8_t *data)
{
	size_t length = 4;

	for (uint16_t group = 1; group <= RIG_PORTALS; group++) {
		data[length] = rig->alua_states[group];
		data[length + 1] = 0x8f;
		put_be16(data + length + 2, group);
		data[length + 7] = 1;
		put_be16(data + length + 10, group);
		length += 12;
	}
	put_be32(data, (uint32_t)(length - 4));
	return length;
}

static size_t inquiry(const struct rig *rig, const struct rig_lun *unit,
		      const struct plane_command *command, uint8_t *data)
{
	const uint8_t *cdb = command->cdb;

	if (!(cdb[1] & 1)) {
		data[0] = unit->device_type;
		data[2] = 6;
		data[3] = 2;
		data[4] = 31;
		data[5] = rig->alua_explicit ? 0x20 : rig->alua ? 0x10 : 0;
		memcpy(data + 8, "EXAMPLE RIG DISK        1.00", 28);
		if (unit->product)
			memcpy(data + 16, unit->product, 16);
		return 36;
	}
	data[1] = cdb[2];
	if (cdb[2] == 0x00) {
		const uint8_t pages[] = { 0x00, 0x80, 0x83 };

		put_be16(data + 2, sizeof(pages));
		memcpy(data + 4, pages, sizeof(pages));
		return 4 + sizeof(pages);
	}
	if (cdb[2] == 0x80) {
		put_be16(data + 2, 8);
		memcpy(data + 4, "SERIAL00", 8);
		data[11] = (uint8_t)('0' + unit->naa);
		return 12;
	}
	put_be16(data + 2, 20);
	data[4] = 1; /* binary */
	data[5] = 3; /* NAA, logical unit */
	data[7] = 16;
	put_be32(data + 8, unit->unregistered ? 0x60000000 : 0x60253850);
	data[23] = unit->naa;
	return rig->alua ? add_port(data, 24, command->session_id) : 24;
}

static size_t capacity(const struct rig_lun *unit, const struct rig_view *view, uint8_t *data)
{
	put_be64(data, (view->blocks ? view->blocks : unit->blocks) - 1);
	put_be32(data + 8, 512);
	return 32;
}

static size_t mode_sense(const struct rig_view *view, uint8_t *data)
{
	data[0] = 3;
	data[2] = (view->write_protected ? 0x80 : 0) | (view->fua ? 0x10 : 0);
	if (!view->write_through)
		return 4;
	data[0] = 23;
	data[4] = 0x08; /* the Caching mode page, with WCE clear */
	data[5] = 18;
	return 24;
}

/*
 * Like the kernel data plane, create a disk on the first command to a LUN. Returns false if the
 * disk is missing and the command forbids creating it.
 */
static bool find_disk(const struct rig *rig, struct rig_session *session,
		      const struct plane_command *command, bool is_there)
{
	const uint64_t number = command->lun >> 48;

	if (!rig->ops.nexus_luns || session->is_port || number >= RIG_PORT_LUNS ||
	    (session->luns >> number & 1) || (command->cdb[0] == SCSI_REPORT_LUNS && session->luns))
		return true;
	if (is_there && !command->no_new_disk)
		session->luns |= 1U << number;
	return !command->no_new_disk;
}

static void run_command(struct rig *rig, struct plane_command *command, struct plane_result *result)
{
	struct rig_session *session = &rig->sessions[command->session_id];
	struct rig_lun *unit = initiator_sees_luns(rig, session) ? lun_at(rig, command->lun) : NULL;
	const struct rig_view *view = &rig->views[command->session_id];
	uint8_t data[8192] = { 0 };
	size_t length = 0;

	if (is_hidden(view, command->lun >> 48))
		unit = NULL;
	if (unit && (rig->other_unit & 1U << command->session_id))
		unit = &rig->units[RIG_LUNS - 1];
	rig->commands++;
	rig->barriers += command->ordered;
	if (session->nexus == 0 || !find_disk(rig, session, command, unit != NULL)) {
		result->outcome = PLANE_OUTCOME_NOT_SENT;
		return;
	}
	rig->inquiries += command->cdb[0] == SCSI_INQUIRY;
	if (command->cdb[0] == SCSI_REPORT_LUNS && rig->lists_lost > 0) {
		rig->lists_lost--;
		result->outcome = PLANE_OUTCOME_LOST;
		return;
	}
	if (command->cdb[0] == SCSI_REPORT_LUNS) {
		length = report_luns(rig, view, initiator_sees_luns(rig, session), data);
		session->attention_due &= !rig->report_luns_clears_ua;
		rig->lists++;
	} else if (session->deaf || (unit && unit->timed_out)) {
		result->outcome = PLANE_OUTCOME_TIMEOUT;
		return;
	} else if (!unit) {
		sense(result, 5, 0x25, 0);
		return;
	} else if (unit->busy_commands > 0) {
		unit->busy_commands--;
		result->status = SCSI_BUSY;
		return;
	} else if (session->attention_due && unit->attention_asc != 0 &&
		   command->cdb[0] != SCSI_INQUIRY) {
		session->attention_due = false;
		if (rig->kernel.reports_attentions)
			rig->events->unit_attention(rig->manager, command->session_id, command->lun,
						    unit->attention_asc, unit->attention_ascq);
		if (unit->attention_asc == 0x3f && !command->bring_up)
			rig_report_lun_change(rig, command->session_id);
		sense(result, 6, unit->attention_asc, unit->attention_ascq);
		return;
	} else if (command->cdb[0] == SCSI_INQUIRY && (command->cdb[1] & 1) && unit->nameless) {
		sense(result, 5, 0x24, 0);
		return;
	} else if (command->cdb[0] == SCSI_INQUIRY && (command->cdb[1] & 1) &&
		   unit->busy_pages > 0) {
		unit->busy_pages--;
		result->status = SCSI_TASK_SET_FULL;
		return;
	} else if (command->cdb[0] == SCSI_INQUIRY) {
		length = inquiry(rig, unit, command, data);
	} else if (command->cdb[0] == SCSI_MAINTENANCE_IN && rig->alua &&
		   (command->cdb[1] & 0xe0) == 0) {
		length = report_groups(rig, data);
	} else if (command->cdb[0] == SCSI_MAINTENANCE_OUT && rig->alua_explicit) {
		rig->alua_states[command->session_id] = 0; /* optimized */
		rig->switches++;
	} else if (command->cdb[0] == SCSI_SERVICE_ACTION_IN_16) {
		length = capacity(unit, view, data);
	} else if (command->cdb[0] == SCSI_MODE_SENSE_6 || command->cdb[0] == SCSI_MODE_SENSE_10) {
		length = mode_sense(view, data);
	} else if (command->cdb[0] == SCSI_READ_16) {
		rig->reads += !command->ordered;
		if (rig->foreign & 1U << command->session_id) {
			sense(result, 5, 0x94, 1);
			return;
		}
		if (rig->alua_transitioning) {
			sense(result, 2, 0x04, 0x0a);
			return;
		}
		if (rig->reads_hang)
			result->outcome = PLANE_OUTCOME_TIMEOUT;
		if (rig->reads_hang || rig->reads_fail) {
			sense(result, 3, 0x11, 0);
			return;
		}
		length = 512;
	} else if (command->cdb[0] == SCSI_SYNCHRONIZE_CACHE_10) {
		if (rig->foreign & 1U << command->session_id)
			sense(result, 5, 0x94, 1);
		else
			rig->flushes++;
		return;
	} else if (command->cdb[0] != SCSI_TEST_UNIT_READY) {
		sense(result, 5, 0x20, 0);
		return;
	}
	result->transferred = (uint32_t)(length < command->data_length ? length
								       : command->data_length);
	if (result->transferred > 0)
		memcpy(command->data, data, result->transferred);
}

static void update_max_batch(struct rig *rig, const struct pending_command *pending)
{
	unsigned int out = 0;

	for (; pending; pending = pending->next)
		out += pending->command->session_id == 1;
	if (out > rig->max_batch_commands)
		rig->max_batch_commands = out;
}

static int on_turn(sd_event_source *source, void *owner)
{
	struct plane *plane = owner;
	struct rig *rig = plane->rig;
	struct pending_command *pending;

	for (size_t i = 0; i < plane->down_count; i++) {
		const uint32_t id = plane->downs[i];
		const uint32_t nexus = rig->sessions[id].nexus;
		const struct fault fault = { .code = -ECONNRESET,
					     .text = "the rig closed the connection" };

		rig->sessions[id].nexus = 0;
		rig->sessions[id].left = plane->reasons[i] == PLANE_DOWN_LOGOUT;
		if (nexus != 0)
			rig->events->session_down(rig->manager, id, nexus, plane->reasons[i],
						  &fault);
	}
	plane->down_count = 0;
	if (plane->doubted != 0)
		rig_report_lun_change(rig, plane->doubted);
	plane->doubted = 0;
	/* Commands that the completion callbacks submit run in the next iteration. */
	pending = plane->first;
	plane->first = NULL;
	plane->last = &plane->first;
	update_max_batch(rig, pending);
	while (pending) {
		struct plane_result result = { .outcome = PLANE_OUTCOME_RESPONSE };
		struct pending_command *next = pending->next;

		run_command(rig, pending->command, &result);
		pending->command->done(pending->command, &result);
		free(pending);
		pending = next;
	}
	return 0;
}

/* ---- plane_ops ---- */

static int plane_open(const struct plane_config *config, struct plane **out, struct fault *fault)
{
	struct plane *plane = calloc(1, sizeof(*plane));

	assert_non_null(plane);
	plane->rig = the_rig;
	plane->last = &plane->first;
	the_rig->events = config->events;
	assert_true(sd_event_add_defer(config->event, &plane->source, on_turn, plane) >= 0);
	sd_event_source_set_enabled(plane->source, SD_EVENT_OFF);
	*out = plane;
	return 0;
}

static void plane_close(struct plane *plane)
{
	while (plane->first) {
		struct pending_command *pending = plane->first;

		plane->first = pending->next;
		free(pending);
	}
	memset(the_rig->sessions, 0, sizeof(the_rig->sessions));
	memset(the_rig->maps, 0, sizeof(the_rig->maps));
	sd_event_source_disable_unref(plane->source);
	free(plane);
}

static int session_attach(struct plane *plane, const struct plane_session_config *config,
			  const struct iscsi_negotiated *negotiated, int fd, struct fault *fault)
{
	struct rig_session *session = &plane->rig->sessions[config->session_id];

	close(fd);
	assert_true(config->session_id < RIG_SESSIONS);
	assert_int_equal(session->nexus, 0);
	session->nexus = config->nexus;
	session->names = *config->names;
	session->left = false;
	session->crowded = config->crowded;
	session->path_timeout_ms = config->timers.path_timeout_ms;
	memcpy(session->isid, negotiated->isid.bytes, sizeof(session->isid));
	return 0;
}

static void session_retime(struct plane *plane, uint32_t session_id,
			   const struct plane_session_timers *timers)
{
	plane->rig->sessions[session_id].path_timeout_ms = timers->path_timeout_ms;
	plane->rig->sessions[session_id].retimes++;
}

static void report_down(struct plane *plane, uint32_t session_id, enum plane_down reason)
{
	plane->downs[plane->down_count] = session_id;
	plane->reasons[plane->down_count++] = reason;
	sd_event_source_set_enabled(plane->source, SD_EVENT_ONESHOT);
}

static void session_logout(struct plane *plane, uint32_t session_id, uint32_t drain_ms)
{
	plane->rig->sessions[session_id].logouts++;
	report_down(plane, session_id,
		    plane->rig->commands_hang ? PLANE_DOWN_DROPPED : PLANE_DOWN_LOGOUT);
}

static void session_drop(struct plane *plane, uint32_t session_id)
{
	report_down(plane, session_id, PLANE_DOWN_DROPPED);
}

static void session_drained(struct plane *plane, uint32_t session_id, uint32_t nexus,
			    const uint64_t *lun)
{
	plane->rig->sessions[session_id].proven = nexus;
}

static void session_barrier(struct plane *plane, uint32_t session_id, uint64_t lun, bool out)
{
	/*
	 * Only an outstanding ORDERED read can be withdrawn. Otherwise it ends with the write
	 * drain.
	 */
	assert_true(out || plane->rig->sessions[session_id].barrier);
	plane->rig->sessions[session_id].barrier = out;
}

/* Report unacknowledged writes to LUN 0, or to all LUNs, as the rig's settings specify. */
static size_t session_unacked_luns(struct plane *plane, uint32_t session_id, uint64_t *luns,
				   size_t max)
{
	const struct rig *rig = plane->rig;
	size_t count = 0;

	for (size_t lun = 0; lun < RIG_LUNS; lun++)
		if (lun == 0 || (rig->all_luns_unacked && rig->units[lun].present))
			luns[count++] = lun << 48;
	return rig->no_unacked_writes || rig->sessions[session_id].left ? 0 : count;
}

static void session_revalidate(struct plane *plane, uint32_t session_id)
{
	plane->doubted = session_id;
	sd_event_source_set_enabled(plane->source, SD_EVENT_ONESHOT);
}

static void execute(struct plane *plane, struct plane_command *command)
{
	struct rig_lun *unit = lun_at(plane->rig, command->lun);
	struct pending_command *pending;

	if (plane->rig->stall_ms > 0 && command->bring_up &&
	    command->cdb[0] == SCSI_TEST_UNIT_READY) {
		usleep(plane->rig->stall_ms * 1000);
		plane->rig->stall_ms = 0;
	}
	if (unit && (unit->silent || (unit->stuck && command->ordered))) {
		unit->ignored++;
		return;
	}
	if (command->cdb[0] == SCSI_SYNCHRONIZE_CACHE_10 &&
	    (plane->rig->flushes_hang & 1U << command->session_id)) {
		plane->rig->flushes_out |= 1U << command->session_id;
		return;
	}
	if (plane->rig->reads_wait && command->cdb[0] == SCSI_READ_16)
		return;
	pending = calloc(1, sizeof(*pending));
	assert_non_null(pending);
	pending->command = command;
	*plane->last = pending;
	plane->last = &pending->next;
	sd_event_source_set_enabled(plane->source, SD_EVENT_ONESHOT);
}

/* Return the slot of this map, of a previous daemon's map with the same name, or a free slot. */
static struct rig_map *map_slot_for(struct rig *rig, const struct plane_map_config *config)
{
	struct rig_map *map = rig_map_by_id(rig, config->map_id);

	if (!map)
		map = rig_map(rig, config->name);
	for (size_t i = 0; !map && i < ARRAY_SIZE(rig->maps); i++)
		if (!rig->maps[i].present)
			map = &rig->maps[i];
	assert_non_null(map);
	return map;
}

static int map_publish(struct plane *plane, const struct plane_map_config *config,
		       struct fault *fault)
{
	struct rig_map *map = map_slot_for(plane->rig, config);

	assert_true(config->path_count <= RIG_PATHS);
	map->present = true;
	map->id = config->map_id;
	snprintf(map->name, sizeof(map->name), "%s", config->name);
	snprintf(map->identity, sizeof(map->identity), "%s", config->identity);
	snprintf(map->policy, sizeof(map->policy), "%s", config->policy->name);
	map->no_path_timeout_ms = config->no_path_timeout_ms;
	map->blocks = config->unit.capacity_blocks;
	map->unit = config->unit;
	map->mismatched_count = 0;
	map->blocked = config->blocked;
	map->no_path = config->no_path;
	map->publications++;
	map->path_count = 0;
	map->idle_count = 0;
	for (size_t i = 0; i < config->path_count; i++) {
		const struct plane_path *path = &config->paths[i];

		/* plane.h requires that a path has a nexus number exactly if it is usable. */
		assert_int_equal(path->usable, path->nexus != 0);
		assert_int_not_equal(path->group, POLICY_GROUP_NONE);
		assert_false(path->usable && path->mismatched);
		map->mismatched_count += path->mismatched;
		if (path->usable)
			map->paths[map->path_count++] = *path;
		else
			map->idle_paths[map->idle_count++] = *path;
	}
	return 0;
}

static void map_remove(struct plane *plane, uint32_t map_id, bool force)
{
	for (size_t i = 0; i < RIG_LUNS * 2; i++)
		if (plane->rig->maps[i].present && plane->rig->maps[i].id == map_id)
			plane->rig->maps[i].present = false;
}

static bool session_stats(struct plane *plane, uint32_t session_id, struct plane_session_stats *out)
{
	plane->rig->stats_read++;
	memset(out, 0, sizeof(*out));
	out->nexus = plane->rig->sessions[session_id].nexus;
	out->unacked_lun_count = plane->rig->has_writes_in_flight;
	out->time2wait_s = plane->rig->sessions[session_id].time2wait_s;
	return true;
}

static void halt(struct plane *plane)
{
}

static bool path_stats(struct plane *plane, uint32_t map_id, uint32_t path_id,
		       struct plane_path_stats *out)
{
	return false;
}

static bool map_stats(struct plane *plane, uint32_t map_id, bool reset_longest,
		      struct plane_map_stats *out)
{
	struct rig_map *map = rig_map_by_id(plane->rig, map_id);

	plane->rig->stats_read++;
	if (map)
		map->resets += reset_longest;
	return false;
}

const struct plane_ops rig_plane = {
	.name = "rig",
	.open = plane_open,
	.close = plane_close,
	.halt = halt,
	.session_attach = session_attach,
	.session_retime = session_retime,
	.session_logout = session_logout,
	.session_drop = session_drop,
	.session_drained = session_drained,
	.session_unacked_luns = session_unacked_luns,
	.session_barrier = session_barrier,
	.session_revalidate = session_revalidate,
	.execute = execute,
	.map_publish = map_publish,
	.map_remove = map_remove,
	.session_stats = session_stats,
	.path_stats = path_stats,
	.map_stats = map_stats,
};
