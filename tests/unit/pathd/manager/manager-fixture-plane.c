/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The fixture's fake data plane. It completes SCSI commands in the next event loop iteration. */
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
	struct fixture *fixture;
	sd_event_source *source;
	struct pending_command *first;
	struct pending_command **last;
	uint32_t needs_revalidation; /* session that the manager wants revalidated; 0: none */
	uint32_t downs[FIXTURE_SESSIONS];
	enum plane_down reasons[FIXTURE_SESSIONS];
	size_t down_count;
};

static struct fixture *the_fixture;

void fixture_plane_set_fixture(struct fixture *fixture)
{
	the_fixture = fixture;
}

void fixture_report_lun_change(struct fixture *fixture, uint32_t session_id)
{
	fixture->events->session_luns_suspect(fixture->manager, session_id,
					      ++fixture->revalidation_seq);
}

/* ---- SCSI ---- */

static struct fixture_lun *lun_at(struct fixture *fixture, uint64_t lun)
{
	const uint64_t number = lun >> 48;

	return number < FIXTURE_LUNS && fixture->luns[number].present ? &fixture->luns[number]
								      : NULL;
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

static bool initiator_sees_luns(const struct fixture *fixture,
				const struct fixture_session *session)
{
	return !fixture->shown_to || strcmp(fixture->shown_to, session->names.initiator_name) == 0;
}

static bool is_hidden(const struct fixture_view *view, uint64_t number)
{
	return number < 32 && (view->hidden_luns >> number & 1);
}

static size_t report_luns(const struct fixture *fixture, const struct fixture_view *view,
			  bool shown, uint8_t *data)
{
	size_t count = 0;

	for (uint64_t lun = 1000; lun < 1000 + fixture->empty_luns; lun++)
		put_be64(data + 8 + 8 * count++, lun << 48);
	for (uint64_t lun = 0; lun < FIXTURE_LUNS; lun++)
		if ((fixture->luns[lun].present && shown && !is_hidden(view, lun)) ||
		    (lun == 0 && fixture->lists_lun_0))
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

static size_t report_groups(const struct fixture *fixture, uint8_t *data)
{
	size_t length = 4;

	for (uint16_t group = 1; group <= FIXTURE_PORTALS; group++) {
		data[length] = fixture->alua_states[group];
		data[length + 1] = 0x8f;
		put_be16(data + length + 2, group);
		data[length + 7] = 1;
		put_be16(data + length + 10, group);
		length += 12;
	}
	put_be32(data, (uint32_t)(length - 4));
	return length;
}

static size_t add_designator(uint8_t *data, size_t at, uint8_t type, const void *value,
			     size_t length)
{
	data[at] = type == 1 ? 2 : 1; /* a T10 vendor ID is ASCII */
	data[at + 1] = type;
	data[at + 3] = (uint8_t)length;
	memcpy(data + at + 4, value, length);
	put_be16(data + 2, (uint16_t)(at + length));
	return at + 4 + length;
}

static size_t inquiry(const struct fixture *fixture, const struct fixture_lun *lun,
		      const struct plane_command *command, uint8_t *data)
{
	const uint8_t *cdb = command->cdb;
	size_t length = 24;

	if (!(cdb[1] & 1)) {
		data[0] = lun->device_type;
		data[2] = 6;
		data[3] = 2;
		data[4] = 31;
		data[5] = fixture->alua_explicit ? 0x20 : fixture->alua ? 0x10 : 0;
		memcpy(data + 8, "EXAMPLE RIG DISK        1.00", 28);
		if (lun->vendor)
			memcpy(data + 8, lun->vendor, 8);
		if (lun->product)
			memcpy(data + 16, lun->product, 16);
		if (lun->revision)
			memcpy(data + 32, lun->revision, 4);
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
		data[11] = (uint8_t)('0' + lun->naa);
		if (lun->serial)
			data[4] = (uint8_t)lun->serial;
		return 12;
	}
	put_be16(data + 2, 20);
	data[4] = 1; /* binary */
	data[5] = 3; /* NAA, logical unit */
	data[7] = 16;
	put_be32(data + 8, lun->unregistered ? 0x60000000 : 0x60253850);
	data[23] = lun->naa;
	if (lun->no_naa)
		length = 4;
	if (lun->local_naa)
		length = add_designator(data, length, 3, (uint8_t[8]){ 0x30, [7] = lun->local_naa },
					8);
	if (lun->t10)
		length = add_designator(data, length, 1, lun->t10, strlen(lun->t10));
	return fixture->alua ? add_port(data, length, command->session_id) : length;
}

static size_t capacity(const struct fixture_lun *lun, const struct fixture_view *view,
		       uint8_t *data)
{
	put_be64(data, (view->blocks ? view->blocks : lun->blocks) - 1);
	put_be32(data + 8, 512);
	return 32;
}

static size_t mode_sense(const struct fixture_view *view, uint8_t *data)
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
static bool find_disk(const struct fixture *fixture, struct fixture_session *session,
		      const struct plane_command *command, bool is_there)
{
	const uint64_t number = command->lun >> 48;

	if (!fixture->ops.host || session->is_port || number >= FIXTURE_PORT_LUNS ||
	    (session->luns >> number & 1) || (command->cdb[0] == SCSI_REPORT_LUNS && session->luns))
		return true;
	if (is_there && !command->no_new_disk)
		session->luns |= 1U << number;
	return !command->no_new_disk;
}

static void run_command(struct fixture *fixture, struct plane_command *command,
			struct plane_result *result)
{
	struct fixture_session *session = &fixture->sessions[command->session_id];
	struct fixture_lun *lun = initiator_sees_luns(fixture, session)
					  ? lun_at(fixture, command->lun)
					  : NULL;
	const struct fixture_view *view = &fixture->views[command->session_id];
	uint8_t data[8192] = { 0 };
	size_t length = 0;

	if (is_hidden(view, command->lun >> 48))
		lun = NULL;
	if (lun && (fixture->other_lun & 1U << command->session_id))
		lun = &fixture->luns[FIXTURE_LUNS - 1];
	fixture->commands++;
	fixture->barriers += command->ordered;
	if (session->nexus == 0 || !find_disk(fixture, session, command, lun != NULL)) {
		result->outcome = PLANE_OUTCOME_NOT_SENT;
		return;
	}
	fixture->ready_tests += command->cdb[0] == SCSI_TEST_UNIT_READY;
	fixture->inquiries += command->cdb[0] == SCSI_INQUIRY;
	if (command->cdb[0] == SCSI_REPORT_LUNS && fixture->lists_lost > 0) {
		fixture->lists_lost--;
		result->outcome = PLANE_OUTCOME_LOST;
		return;
	}
	if (command->cdb[0] == SCSI_REPORT_LUNS) {
		length = report_luns(fixture, view, initiator_sees_luns(fixture, session), data);
		session->attention_due &= !fixture->report_luns_clears_ua;
		fixture->lists++;
	} else if (session->deaf || (lun && lun->timed_out)) {
		result->outcome = PLANE_OUTCOME_TIMEOUT;
		return;
	} else if (!lun) {
		sense(result, 5, 0x25, 0);
		return;
	} else if (lun->busy_commands > 0) {
		lun->busy_commands--;
		result->status = SCSI_BUSY;
		return;
	} else if (session->attention_due && lun->attention_asc != 0 &&
		   command->cdb[0] != SCSI_INQUIRY) {
		session->attention_due = false;
		if (fixture->kernel.reports_attentions)
			fixture->events->unit_attention(fixture->manager, command->session_id,
							command->lun, lun->attention_asc,
							lun->attention_ascq);
		if (lun->attention_asc == 0x3f && !command->is_probe)
			fixture_report_lun_change(fixture, command->session_id);
		sense(result, 6, lun->attention_asc, lun->attention_ascq);
		return;
	} else if (command->cdb[0] == SCSI_INQUIRY && (command->cdb[1] & 1) && lun->nameless) {
		sense(result, 5, 0x24, 0);
		return;
	} else if (command->cdb[0] == SCSI_INQUIRY && (command->cdb[1] & 1) &&
		   lun->busy_pages > 0) {
		lun->busy_pages--;
		result->status = SCSI_TASK_SET_FULL;
		return;
	} else if (command->cdb[0] == SCSI_INQUIRY) {
		length = inquiry(fixture, lun, command, data);
	} else if (command->cdb[0] == SCSI_MAINTENANCE_IN &&
		   fixture->views[command->session_id].port_groups_busy) {
		result->status = SCSI_BUSY;
	} else if (command->cdb[0] == SCSI_MAINTENANCE_IN && fixture->alua &&
		   (command->cdb[1] & 0xe0) == 0) {
		length = report_groups(fixture, data);
	} else if (command->cdb[0] == SCSI_MAINTENANCE_OUT && fixture->alua_explicit) {
		fixture->alua_states[command->session_id] = 0; /* optimized */
		fixture->switches++;
	} else if (command->cdb[0] == SCSI_SERVICE_ACTION_IN_16 && lun->only_capacity_10) {
		result->status = SCSI_CHECK_CONDITION;
	} else if (command->cdb[0] == SCSI_READ_CAPACITY_10 && lun->only_capacity_10) {
		put_be32(data, (uint32_t)lun->blocks - 1);
		put_be32(data + 4, 512);
		length = 8;
	} else if (command->cdb[0] == SCSI_SERVICE_ACTION_IN_16) {
		length = capacity(lun, view, data);
	} else if (command->cdb[0] == SCSI_MODE_SENSE_6 || command->cdb[0] == SCSI_MODE_SENSE_10) {
		length = mode_sense(view, data);
	} else if (command->cdb[0] == SCSI_READ_16) {
		const bool tests_login = command->through_sg && command->data_length > 9216;

		fixture->reads += !command->ordered && !tests_login;
		if (view->offline_luns >> (command->lun >> 48 & 31) & 1) {
			sense(result, 2, 0x08, 0);
			return;
		}
		result->status = view->read_status;
		if (result->status != SCSI_GOOD)
			return;
		if (fixture->foreign & 1U << command->session_id) {
			sense(result, 5, 0x94, 1);
			return;
		}
		if (fixture->alua_transitioning) {
			sense(result, 2, 0x04, 0x0a);
			return;
		}
		if (fixture->reads_hang)
			result->outcome = PLANE_OUTCOME_TIMEOUT;
		if (fixture->reads_hang || fixture->reads_fail) {
			sense(result, 3, 0x11, 0);
			return;
		}
		result->transferred = command->data_length;
		return;
	} else if (command->cdb[0] == SCSI_SYNCHRONIZE_CACHE_10) {
		if (fixture->foreign & 1U << command->session_id)
			sense(result, 5, 0x94, 1);
		else if (command->cdb[8] == 0) /* the probe's test covers only one block */
			fixture->flushes++;
		return;
	} else if (command->cdb[0] == SCSI_START_STOP_UNIT) {
		lun->stopped = false;
	} else if (command->cdb[0] == SCSI_TEST_UNIT_READY && lun->stopped) {
		sense(result, 2, 0x04, 0x02);
	} else if (command->cdb[0] != SCSI_TEST_UNIT_READY) {
		sense(result, 5, 0x20, 0);
		return;
	}
	result->transferred = (uint32_t)(length < command->data_length ? length
								       : command->data_length);
	if (result->transferred > 0)
		memcpy(command->data, data, result->transferred);
}

static void update_max_batch(struct fixture *fixture, const struct pending_command *pending)
{
	unsigned int out = 0;

	for (; pending; pending = pending->next)
		out += pending->command->session_id == 1;
	if (out > fixture->max_batch_commands)
		fixture->max_batch_commands = out;
}

static int on_turn(sd_event_source *source, void *owner)
{
	struct plane *plane = owner;
	struct fixture *fixture = plane->fixture;
	struct pending_command *pending;

	for (size_t i = 0; i < plane->down_count; i++) {
		const uint32_t id = plane->downs[i];
		const uint32_t nexus = fixture->sessions[id].nexus;
		const struct fault fault = { .code = -ECONNRESET,
					     .text = "the rig closed the connection" };

		fixture->sessions[id].nexus = 0;
		fixture->sessions[id].left = plane->reasons[i] == PLANE_DOWN_LOGOUT;
		if (nexus != 0)
			fixture->events->session_down(fixture->manager, id, nexus,
						      plane->reasons[i], &fault);
	}
	plane->down_count = 0;
	if (plane->needs_revalidation != 0)
		fixture_report_lun_change(fixture, plane->needs_revalidation);
	plane->needs_revalidation = 0;
	/* Commands that the completion callbacks submit run in the next iteration. */
	pending = plane->first;
	plane->first = NULL;
	plane->last = &plane->first;
	update_max_batch(fixture, pending);
	while (pending) {
		struct plane_result result = { .outcome = PLANE_OUTCOME_RESPONSE };
		struct pending_command *next = pending->next;

		run_command(fixture, pending->command, &result);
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
	plane->fixture = the_fixture;
	plane->last = &plane->first;
	the_fixture->events = config->events;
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
	memset(the_fixture->sessions, 0, sizeof(the_fixture->sessions));
	memset(the_fixture->maps, 0, sizeof(the_fixture->maps));
	sd_event_source_disable_unref(plane->source);
	free(plane);
}

static int session_attach(struct plane *plane, const struct plane_session_config *config,
			  const struct iscsi_negotiated *negotiated, int fd, struct fault *fault)
{
	struct fixture_session *session = &plane->fixture->sessions[config->session_id];

	close(fd);
	assert_true(config->session_id < FIXTURE_SESSIONS);
	assert_int_equal(session->nexus, 0);
	session->nexus = config->nexus;
	session->names = *config->names;
	session->left = false;
	session->crowded = config->in_login_burst;
	session->path_timeout_ms = config->timers.path_timeout_ms;
	memcpy(session->isid, negotiated->isid.bytes, sizeof(session->isid));
	return 0;
}

static void session_retime(struct plane *plane, uint32_t session_id,
			   const struct plane_session_timers *timers)
{
	plane->fixture->sessions[session_id].path_timeout_ms = timers->path_timeout_ms;
}

static void report_down(struct plane *plane, uint32_t session_id, enum plane_down reason)
{
	plane->downs[plane->down_count] = session_id;
	plane->reasons[plane->down_count++] = reason;
	sd_event_source_set_enabled(plane->source, SD_EVENT_ONESHOT);
}

static void session_logout(struct plane *plane, uint32_t session_id, uint32_t drain_ms)
{
	plane->fixture->sessions[session_id].logouts++;
	report_down(plane, session_id,
		    plane->fixture->commands_hang ? PLANE_DOWN_DROPPED : PLANE_DOWN_LOGOUT);
}

static void session_drop(struct plane *plane, uint32_t session_id)
{
	report_down(plane, session_id, PLANE_DOWN_DROPPED);
}

static void session_drained(struct plane *plane, uint32_t session_id, uint32_t nexus,
			    const uint64_t *lun)
{
	plane->fixture->sessions[session_id].drained = nexus;
}

static void session_barrier(struct plane *plane, uint32_t session_id, uint64_t lun, bool out)
{
	/*
	 * Only an outstanding ORDERED read can be withdrawn. Otherwise it ends with the write
	 * drain.
	 */
	assert_true(out || plane->fixture->sessions[session_id].barrier);
	plane->fixture->sessions[session_id].barrier = out;
}

/* Report unacknowledged writes to LUN 0, or to all LUNs, as the fixture's settings specify. */
static size_t session_unacked_luns(struct plane *plane, uint32_t session_id, uint64_t *luns,
				   size_t max)
{
	const struct fixture *fixture = plane->fixture;
	size_t count = 0;

	for (size_t lun = 0; lun < FIXTURE_LUNS; lun++) {
		if (lun != 0 && !(fixture->all_luns_unacked && fixture->luns[lun].present))
			continue;
		if (count < max)
			luns[count] = lun << 48;
		count++;
	}
	return fixture->no_unacked_writes || fixture->sessions[session_id].left ? 0 : count;
}

static void session_revalidate(struct plane *plane, uint32_t session_id)
{
	plane->needs_revalidation = session_id;
	sd_event_source_set_enabled(plane->source, SD_EVENT_ONESHOT);
}

static void execute(struct plane *plane, struct plane_command *command)
{
	struct fixture_lun *lun = lun_at(plane->fixture, command->lun);
	struct pending_command *pending;

	if (plane->fixture->stall_ms > 0 && command->is_probe &&
	    command->cdb[0] == SCSI_TEST_UNIT_READY) {
		usleep(plane->fixture->stall_ms * 1000);
		plane->fixture->stall_ms = 0;
	}
	if (lun && (lun->silent || (lun->stuck && command->ordered))) {
		lun->ignored++;
		return;
	}
	if (command->cdb[0] == SCSI_SYNCHRONIZE_CACHE_10 && command->cdb[8] == 0 &&
	    (plane->fixture->flushes_hang & 1U << command->session_id)) {
		plane->fixture->flushes_out |= 1U << command->session_id;
		return;
	}
	if (command->cdb[0] == SCSI_READ_16 && command->data_length > 9216) {
		struct fixture_view *view = &plane->fixture->views[command->session_id];

		view->transfer_tests++;
		view->ping_data = command->ping_data;
		if (view->drops_large_frames)
			return;
	}
	if (command->cdb[0] == SCSI_MAINTENANCE_IN &&
	    plane->fixture->views[command->session_id].ignores_port_groups)
		return;
	if (plane->fixture->reads_wait && command->cdb[0] == SCSI_READ_16)
		return;
	pending = calloc(1, sizeof(*pending));
	assert_non_null(pending);
	pending->command = command;
	*plane->last = pending;
	plane->last = &pending->next;
	sd_event_source_set_enabled(plane->source, SD_EVENT_ONESHOT);
}

/* Return the slot of this map, of a previous daemon's map with the same name, or a free slot. */
static struct fixture_map *map_slot_for(struct fixture *fixture,
					const struct plane_map_config *config)
{
	struct fixture_map *map = fixture_map_by_id(fixture, config->map_id);

	if (!map)
		map = fixture_map(fixture, config->name);
	for (size_t i = 0; !map && i < ARRAY_SIZE(fixture->maps); i++)
		if (!fixture->maps[i].present)
			map = &fixture->maps[i];
	assert_non_null(map);
	return map;
}

static int map_publish(struct plane *plane, const struct plane_map_config *config,
		       struct fault *fault)
{
	struct fixture_map *map = map_slot_for(plane->fixture, config);

	assert_true(config->path_count <= FIXTURE_PATHS);
	map->present = true;
	map->id = config->map_id;
	snprintf(map->name, sizeof(map->name), "%s", config->name);
	snprintf(map->identity, sizeof(map->identity), "%s", config->wwid);
	snprintf(map->policy, sizeof(map->policy), "%s", config->spec.policy->name);
	map->has_reserve = config->spec.has_reserve;
	map->no_path_timeout_ms = config->spec.no_path_timeout_ms;
	map->blocks = config->spec.lun.capacity_blocks;
	map->lun = config->spec.lun;
	map->mismatched_count = 0;
	map->blocked = config->spec.blocked;
	map->no_path = config->spec.no_path;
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
	for (size_t i = 0; i < FIXTURE_LUNS * 2; i++)
		if (plane->fixture->maps[i].present && plane->fixture->maps[i].id == map_id)
			plane->fixture->maps[i].present = false;
}

static bool session_is_unresponsive(struct plane *plane, uint32_t session_id)
{
	return plane->fixture->sessions[session_id].unresponsive;
}

static bool session_stats(struct plane *plane, uint32_t session_id, struct plane_session_stats *out)
{
	plane->fixture->stats_read++;
	memset(out, 0, sizeof(*out));
	out->nexus = plane->fixture->sessions[session_id].nexus;
	out->unacked_lun_count = plane->fixture->has_writes_in_flight;
	out->time2wait_s = plane->fixture->sessions[session_id].time2wait_s;
	out->port_failed = plane->fixture->sessions[session_id].port_failed;
	out->unresponsive_ms = plane->fixture->sessions[session_id].unresponsive_ms;
	return true;
}

/* After a simulated crash, no nexus may be recorded as closed. */
static bool halt(struct plane *plane)
{
	return !plane->fixture->killed && !plane->fixture->ops.host;
}

static int set_socket_group(struct plane *plane, uint32_t gid, struct fault *fault)
{
	return 0;
}

static bool path_stats(struct plane *plane, uint32_t map_id, uint32_t path_id,
		       struct plane_path_stats *out)
{
	if (plane->fixture->path_reads == 0)
		return false;
	*out = (struct plane_path_stats){ .reads = plane->fixture->path_reads++ };
	out->bytes_read = out->reads * plane->fixture->path_read_bytes;
	return true;
}

static bool map_stats(struct plane *plane, uint32_t map_id, bool reset_longest,
		      struct plane_map_stats *out)
{
	struct fixture_map *map = fixture_map_by_id(plane->fixture, map_id);

	plane->fixture->stats_read++;
	if (map)
		map->resets += reset_longest;
	if (!map || (map->queued == 0 && plane->fixture->path_reads == 0))
		return false;
	*out = (struct plane_map_stats){ .queued = map->queued, .ios = plane->fixture->path_reads };
	return true;
}

const struct plane_ops fixture_plane = {
	.name = "rig",
	.open = plane_open,
	.close = plane_close,
	.halt = halt,
	.set_socket_group = set_socket_group,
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
	.session_is_unresponsive = session_is_unresponsive,
	.session_stats = session_stats,
	.path_stats = path_stats,
	.map_stats = map_stats,
};
