/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Wraps the fixture's data plane and passes reservation commands to simulated LUNs. */
#include "manager-fixture-reserve.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <systemd/sd-event.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/bytes.h"
#include "unit/pathd/manager/manager-fixture-internal.h"
#include "pathd/scsi-cdb.h"
#include "store/store.h"

struct sent {
	struct list node;
	struct plane_command *command;
	uint32_t nexus; /* nexus on which the command was sent */
};

/* plane_ops get no fixture pointer; only one exists at a time */
static struct fixture_reserve *the_reserve;

/* ---- command execution ---- */

static bool is_pr_out(const struct plane_command *command)
{
	return command->cdb[0] == SCSI_PERSISTENT_RESERVE_OUT;
}

/* Each new nexus of a session is a new login to each simulated LUN. */
static uint32_t login_of(struct fixture_reserve *reserve, unsigned int lun, uint32_t session_id)
{
	const struct fixture_session *session = &reserve->fixture->sessions[session_id];
	struct fixture_nexus *nexus = &reserve->nexuses[lun][session_id];
	struct sim_port port = {
		.initiator = reserve->initiator,
		.relative_port = (uint16_t)session_id,
	};

	if (nexus->nexus == session->nexus)
		return nexus->login;
	for (size_t i = 0; i < sizeof(session->isid); i++)
		port.isid = port.isid << 8 | session->isid[i];
	nexus->nexus = session->nexus;
	nexus->login = sim_lun_login(&reserve->luns[lun], &port);
	return nexus->login;
}

static void check_stored(struct fixture_reserve *reserve)
{
	struct store_image image = { 0 };
	bool found = false;

	assert_int_equal(store_load(reserve->fixture->store, &image, NULL), 0);
	for (size_t i = 0; i < image.caller_key_count; i++)
		found |= image.caller_keys[i].record.key || image.caller_keys[i].record.next_key;
	reserve->stored_late |= !found;
	store_image_free(&image);
}

static void fill_result(struct plane_result *result, const struct sim_response *response)
{
	result->status = response->status;
	result->transferred = (uint32_t)response->data_length;
	if (response->status != SCSI_CHECK_CONDITION)
		return;
	result->sense_length = 18;
	result->sense[0] = 0x70;
	result->sense[2] = response->key;
	result->sense[7] = 10;
	put_be16(result->sense + 12, response->code);
}

static void run_on_substitute(struct plane_command *command, struct plane_result *result)
{
	const struct sim_response write_protected = { .status = SCSI_CHECK_CONDITION,
						      .key = SCSI_KEY_DATA_PROTECT,
						      .code = 0x2700 };
	const struct sim_response empty_list = { .status = SCSI_GOOD, .data_length = 8 };

	if (!command->data_out)
		memset(command->data, 0, empty_list.data_length);
	fill_result(result, command->data_out ? &write_protected : &empty_list);
}

static void run_command(struct fixture_reserve *reserve, const struct sent *sent,
			struct plane_result *result)
{
	struct plane_command *command = sent->command;
	const unsigned int lun = (unsigned int)(command->lun >> 48);
	const struct sim_command order = {
		.cdb = command->cdb,
		.data_out = command->data_out ? command->data : NULL,
		.data_out_length = command->data_out ? command->data_length : 0,
		.data_in = command->data_out ? NULL : command->data,
	};
	struct sim_response response = { 0 };
	uint32_t login;

	assert_true(lun < FIXTURE_LUNS);
	if (sent->nexus == 0 ||
	    reserve->fixture->sessions[command->session_id].nexus != sent->nexus) {
		result->outcome = sent->nexus == 0 ? PLANE_OUTCOME_NOT_SENT : PLANE_OUTCOME_LOST;
		return;
	}
	if (reserve->unmapped) {
		fill_result(result, &(struct sim_response){ .status = SCSI_CHECK_CONDITION,
							    .key = SCSI_KEY_ILLEGAL_REQUEST,
							    .code = 0x2500 });
		return;
	}
	if (reserve->substitutes >> command->session_id & 1) {
		run_on_substitute(command, result);
		return;
	}
	login = login_of(reserve, lun, command->session_id);
	if (is_pr_out(command)) {
		check_stored(reserve);
		reserve->changes++;
	}
	assert_true(sim_lun_execute(&reserve->luns[lun], login, &order, &response));
	if (sim_lun_key(&reserve->luns[lun], login) != 0)
		reserve->nexuses[lun][command->session_id].confirmed = sent->nexus;
	fill_result(result, &response);
}

/* ---- plane_ops ---- */

static int on_turn(sd_event_source *source, void *owner)
{
	struct fixture_reserve *reserve = owner;
	struct sent *sent;
	struct sent *after;

	list_for_each_safe(sent, after, &reserve->commands, node) {
		struct plane_result result = { .outcome = PLANE_OUTCOME_RESPONSE };

		if (reserve->hold && is_pr_out(sent->command))
			continue;
		reserve->held -= is_pr_out(sent->command);
		list_remove(&sent->node);
		run_command(reserve, sent, &result);
		sent->command->done(sent->command, &result);
		free(sent);
	}
	return 0;
}

void fixture_reserve_resume(struct fixture_reserve *reserve)
{
	reserve->hold = false;
	sd_event_source_set_enabled(reserve->turn, SD_EVENT_ONESHOT);
}

static void execute(struct plane *plane, struct plane_command *command)
{
	struct fixture_reserve *reserve = the_reserve;
	struct sent *sent;

	if (!is_pr_out(command) && command->cdb[0] != SCSI_PERSISTENT_RESERVE_IN) {
		fixture_plane.execute(plane, command);
		return;
	}
	sent = calloc(1, sizeof(*sent));
	assert_non_null(sent);
	sent->command = command;
	sent->nexus = reserve->fixture->sessions[command->session_id].nexus;
	reserve->held += is_pr_out(command);
	list_append(&reserve->commands, &sent->node);
	sd_event_source_set_enabled(reserve->turn, SD_EVENT_ONESHOT);
}

static int map_publish(struct plane *plane, const struct plane_map_config *config,
		       struct fault *fault)
{
	for (size_t i = 0; i < config->path_count; i++) {
		const struct plane_path *path = &config->paths[i];
		const struct fixture_nexus *nexus =
			&the_reserve->nexuses[path->lun >> 48][path->session_id];

		if (config->spec.protected && path->usable && nexus->confirmed != path->nexus)
			the_reserve->unconfirmed = true;
	}
	the_reserve->was_blocked |= config->spec.blocked;
	return fixture_plane.map_publish(plane, config, fault);
}

static void drop_commands(struct fixture_reserve *reserve)
{
	while (!list_empty(&reserve->commands)) {
		struct sent *sent = list_first(&reserve->commands, struct sent, node);

		list_remove(&sent->node);
		free(sent);
	}
	reserve->held = 0;
}

static void plane_close(struct plane *plane)
{
	drop_commands(the_reserve);
	memset(the_reserve->nexuses, 0, sizeof(the_reserve->nexuses));
	the_reserve->close_plane(plane);
}

/* ---- setup and teardown ---- */

struct fixture_reserve *fixture_reserve_new(struct fixture *fixture)
{
	struct fixture_reserve *reserve = calloc(1, sizeof(*reserve));
	struct config_reservation *config;

	assert_non_null(reserve);
	reserve->fixture = fixture;
	reserve->close_plane = fixture->ops.close;
	list_init(&reserve->commands);
	for (size_t i = 0; i < FIXTURE_LUNS; i++)
		sim_lun_init(&reserve->luns[i], 0);
	assert_true(sd_event_add_defer(reserve->fixture->event, &reserve->turn, on_turn, reserve) >=
		    0);
	sd_event_source_set_enabled(reserve->turn, SD_EVENT_OFF);
	the_reserve = reserve;
	reserve->fixture->ops.execute = execute;
	reserve->fixture->ops.map_publish = map_publish;
	reserve->fixture->ops.close = plane_close;
	config = &reserve->fixture->config->reservation;
	config->cluster_id = FIXTURE_CLUSTER;
	config->node_id = 1;
	config->check_interval_ms = 50;
	fixture_restart(reserve->fixture);
	snprintf(reserve->initiator, sizeof(reserve->initiator), "%s",
		 manager_node_name(reserve->fixture->manager));
	return reserve;
}

void fixture_reserve_free(struct fixture_reserve *reserve)
{
	struct sd_event_source *turn = reserve->turn;

	fixture_free(reserve->fixture);
	sd_event_source_disable_unref(turn);
	free(reserve);
}

uint32_t fixture_peer(struct fixture_reserve *reserve, unsigned int lun, uint64_t key)
{
	const struct sim_port port = { "iqn.2026-01.org.example:peer", 1, 1 };
	const uint32_t login = sim_lun_login(&reserve->luns[lun], &port);
	uint32_t result = 0x062900; /* unit attention of a new login */

	while (result >> 16 == 6)
		result = sim_lun_pr_out(&reserve->luns[lun], login, SCSI_PR_REGISTER_AND_IGNORE,
					SCSI_PR_TYPE_NONE, 0, key);
	assert_int_equal(result, 0);
	return login;
}
