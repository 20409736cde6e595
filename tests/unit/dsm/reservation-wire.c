/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Simulated transport between the fixture's nodes and its LUN: commands and writes in flight. */
#include <inttypes.h>
#include <string.h>

#include "base/array.h"

#include "reservation-fixture-internal.h"

static struct fixture_path *path_of(struct fixture_node *node, uint32_t path_id)
{
	for (size_t i = 0; i < node->path_count; i++) {
		if (node->paths[i].id == path_id)
			return &node->paths[i];
	}
	return NULL;
}

/* ---- commands of the state machine ---- */

static void trace_command(const struct fixture *fixture, const struct fixture_node *node,
			  const char *what)
{
	const struct fixture_flight *flight = &node->flight;
	const uint8_t *cdb = flight->command.cdb;
	const uint8_t *data = flight->command.data_out;

	if (fixture->trace)
		fixture_trace(fixture, (size_t)(node - fixture->nodes),
			      "%s%s %02x/%02x %016" PRIx64 " %016" PRIx64
			      " on path %u: %u/%02x %x/%02x/%02x",
			      what, flight->command.reset ? " reset" : "", cdb[0], cdb[1],
			      get_be64(data), get_be64(data + 8), flight->command.path_id,
			      flight->outcome.transport, flight->outcome.status,
			      flight->outcome.sense.key, flight->outcome.sense.asc,
			      flight->outcome.sense.ascq);
}

static struct fixture_plan *find_plan(struct fixture *fixture,
				      const struct dsm_reservation_command *command)
{
	for (size_t i = 0; i < FIXTURE_PLANS_MAX; i++) {
		struct fixture_plan *plan = &fixture->plans[i];

		if (plan->times > 0 && plan->reset == command->reset &&
		    plan->opcode == command->cdb[0] && plan->action == command->cdb[1] &&
		    (plan->path_id == 0 || plan->path_id == command->path_id))
			return plan;
	}
	return NULL;
}

void fixture_plan(struct fixture *fixture, const struct fixture_plan *plan)
{
	for (size_t i = 0; i < FIXTURE_PLANS_MAX; i++) {
		if (fixture->plans[i].times == 0) {
			fixture->plans[i] = *plan;
			return;
		}
	}
	fixture->broken = "too many planned faults";
}

/* Choose one of the transient errors that LUNs return. */
static void choose_transient_error(struct fixture *fixture, struct fixture_flight *flight)
{
	static const struct sim_response responses[] = {
		{ .status = SCSI_BUSY },
		{ .status = SCSI_CHECK_CONDITION, .key = 2, .code = 0x0401 },
		{ .status = SCSI_CHECK_CONDITION, .key = 2, .code = 0x0800 },
		{ .status = SCSI_CHECK_CONDITION, .key = 6, .code = 0x2900 },
		{ .status = SCSI_CHECK_CONDITION, .key = 0xb, .code = 0x4700 },
	};

	flight->outcome =
		sim_outcome(&responses[fixture->choose(fixture->owner, ARRAY_SIZE(responses))]);
}

/* The path works, but does not accept PERSISTENT RESERVE OUT. */
static void refuse(struct fixture_flight *flight, enum fixture_pr_out_mode pr_out_mode)
{
	flight->fate = pr_out_mode == FIXTURE_SILENT ? FIXTURE_LOST : FIXTURE_INJECTED;
	flight->outcome = sim_outcome(&(struct sim_response){
		.status = pr_out_mode == FIXTURE_BUSY ? SCSI_BUSY : SCSI_TASK_SET_FULL });
}

static void choose_fate(struct fixture *fixture, struct fixture_flight *flight,
			enum fixture_pr_out_mode pr_out_mode)
{
	struct fixture_plan *plan = find_plan(fixture, &flight->command);

	flight->fate = FIXTURE_DELIVERED;
	if (plan) {
		plan->times--;
		flight->fate = plan->fate;
		flight->outcome = sim_outcome(&plan->response);
	} else if (pr_out_mode != FIXTURE_NORMAL && flight->command.data_out_length > 0) {
		refuse(flight, pr_out_mode);
	} else if (fixture->has_error && fixture->choose(fixture->owner, 16) == 1) {
		flight->fate = (enum fixture_fate)(FIXTURE_REPLY_LOST +
						   fixture->choose(fixture->owner, 3));
		if (flight->fate == FIXTURE_INJECTED)
			choose_transient_error(fixture, flight);
	}
}

void fixture_send(struct fixture *fixture, struct fixture_node *node)
{
	const struct dsm_reservation_command *command = dsm_reservation_command(node->machine);
	const struct fixture_path *path = path_of(node, command->path_id);
	struct fixture_flight *flight = &node->flight;

	if (flight->phase != FIXTURE_IDLE || !path) {
		fixture_report_violation(fixture, node,
					 "command sent while another is outstanding, or on a path "
					 "that does not exist");
		return;
	}
	node->commands++;
	node->changes += command->data_out_length > 0;
	flight->command = *command;
	flight->nexus = path->nexus;
	flight->data_length = 0;
	flight->delayed = false;
	flight->timeout_at_ms = fixture->now_ms + command->timeout_ms;
	flight->at_ms = fixture_choose_due_ms(fixture);
	flight->phase = FIXTURE_SENT;
	choose_fate(fixture, flight, path->pr_out_mode);
	if (path->nexus == 0) {
		flight->phase = FIXTURE_RESPONDING;
		flight->outcome = (struct dsm_outcome){ .transport = DSM_TRANSPORT_NO_CONNECTION };
	}
}

/* Returns false, without a response, if the target no longer has the session. */
static bool execute(struct fixture *fixture, struct fixture_node *node)
{
	struct fixture_flight *flight = &node->flight;
	const struct sim_command command = {
		.cdb = flight->command.cdb,
		.data_out = flight->command.data_out,
		.data_out_length = flight->command.data_out_length,
		.data_in = flight->data,
	};
	struct sim_response response = { .status = SCSI_GOOD };
	struct fixture_key_counts before;

	if (command.data_out_length > 0)
		before = fixture_count(fixture);
	if (flight->command.reset) {
		if (!sim_lun_reset(&fixture->lun, flight->nexus))
			return false;
	} else if (!sim_lun_execute(&fixture->lun, flight->nexus, &command, &response)) {
		return false;
	}
	if (command.data_out_length > 0)
		fixture_check_removed_keys(fixture, node, &before);
	else if (command.cdb[0] == SCSI_PERSISTENT_RESERVE_IN &&
		 command.cdb[1] == SCSI_PR_READ_KEYS)
		node->read_keys_ms = fixture->now_ms;
	flight->outcome = sim_outcome(&response);
	flight->data_length = response.data_length;
	trace_command(fixture, node, "executed");
	return true;
}

/* Delay the execution until after other nodes' commands, but not beyond the timeout and abort. */
static bool delay_execution(struct fixture *fixture, struct fixture_flight *flight)
{
	if (!fixture->slow || flight->fate != FIXTURE_REPLY_LOST || flight->delayed ||
	    fixture->now_ms >= flight->timeout_at_ms)
		return false;
	flight->delayed = true;
	flight->at_ms = fixture->now_ms +
			fixture->choose(fixture->owner,
					(uint32_t)(flight->timeout_at_ms - fixture->now_ms));
	return true;
}

static void arrive(struct fixture *fixture, struct fixture_node *node)
{
	struct fixture_flight *flight = &node->flight;
	bool responded = flight->fate == FIXTURE_INJECTED;

	/* SYNCHRONIZE CACHE waits for the accepted writes. */
	if (flight->command.cdb[0] == SCSI_SYNCHRONIZE_CACHE_10 && !responded &&
	    fixture->now_ms < flight->timeout_at_ms && sim_lun_is_writing(&fixture->lun)) {
		flight->at_ms = fixture->now_ms + 1;
		return;
	}
	if (delay_execution(fixture, flight))
		return;
	if (flight->fate == FIXTURE_DELIVERED || flight->fate == FIXTURE_REPLY_LOST)
		responded = execute(fixture, node) && flight->fate == FIXTURE_DELIVERED;
	flight->phase = FIXTURE_RESPONDING;
	flight->at_ms = responded ? fixture_choose_due_ms(fixture) : flight->timeout_at_ms;
	if (!responded)
		flight->outcome = (struct dsm_outcome){ .transport = DSM_TRANSPORT_TIMEOUT };
}

static void response(struct fixture *fixture, struct fixture_node *node)
{
	struct fixture_flight *flight = &node->flight;
	struct dsm_reservation_event event = {
		.kind = DSM_RESERVATION_RESPONSE,
		.path = { .id = flight->command.path_id },
		.outcome = flight->outcome,
		.data = flight->data,
		.data_length = flight->data_length,
	};

	flight->phase = FIXTURE_IDLE;
	fixture_note_response(fixture, node);
	trace_command(fixture, node, "answered");
	fixture_feed(fixture, node, &event);
}

void fixture_on_command(struct fixture *fixture, struct fixture_node *node)
{
	if (node->flight.phase == FIXTURE_SENT)
		arrive(fixture, node);
	else
		response(fixture, node);
}

static void queue_late_command(struct fixture *fixture, const struct fixture_node *node)
{
	for (size_t i = 0; i < FIXTURE_LATE_COMMANDS_MAX; i++) {
		if (fixture->late_commands[i].at_ms != 0)
			continue;
		fixture->late_commands[i] = (struct fixture_late_command){
			.at_ms = fixture->now_ms + 1 + fixture->choose(fixture->owner, 8000),
			.nexus = node->flight.nexus,
			.node = (size_t)(node - fixture->nodes),
			.command = node->flight.command,
		};
		return;
	}
}

/* Execute a late command and discard its response. */
void fixture_on_late_command(struct fixture *fixture, struct fixture_late_command *late_command)
{
	const struct dsm_reservation_command *command = &late_command->command;
	struct fixture_node *node = &fixture->nodes[late_command->node];
	const struct fixture_key_counts before = fixture_count(fixture);
	uint8_t data[SCSI_PR_IN_MAX];
	struct sim_response response;

	late_command->at_ms = 0;
	if (command->reset) {
		sim_lun_reset(&fixture->lun, late_command->nexus);
		return;
	}
	if (command->data_out_length == 0 ||
	    !sim_lun_execute(&fixture->lun, late_command->nexus,
			     &(struct sim_command){ command->cdb, command->data_out,
						    command->data_out_length, data },
			     &response))
		return;
	fixture_trace(fixture, late_command->node,
		      "delayed command arrives: %02x/%02x %016" PRIx64 " %016" PRIx64 ": %02x",
		      command->cdb[0], command->cdb[1], get_be64(command->data_out),
		      get_be64(command->data_out + 8), response.status);
	fixture_note_late_command(fixture, node, late_command->nexus, &before);
	fixture_check_removed_keys(fixture, node, &before);
}

void fixture_lose_command(struct fixture *fixture, struct fixture_node *node, uint32_t nexus)
{
	struct fixture_flight *flight = &node->flight;

	if (flight->phase == FIXTURE_IDLE || (nexus != 0 && flight->nexus != nexus))
		return;
	if (flight->phase == FIXTURE_SENT && flight->fate != FIXTURE_LOST &&
	    fixture->choose(fixture->owner, 2))
		execute(fixture, node);
	else if (flight->phase == FIXTURE_SENT && flight->fate != FIXTURE_LOST && fixture->late)
		queue_late_command(fixture, node);
	flight->outcome = (struct dsm_outcome){ .transport = DSM_TRANSPORT_LOST };
	flight->data_length = 0;
	if (node->running)
		response(fixture, node);
	else
		flight->phase = FIXTURE_IDLE;
}

void fixture_preempt(struct fixture *fixture, size_t by, size_t victim)
{
	struct fixture_node *node = &fixture->nodes[by];
	const struct fixture_key_counts before = fixture_count(fixture);
	const uint64_t key = fixture_registered_key(fixture, victim);

	for (size_t i = 0; i < node->path_count && key != 0; i++) {
		const uint64_t own = node->paths[i].nexus == 0
					     ? 0
					     : sim_lun_key(&fixture->lun, node->paths[i].nexus);

		if (own == 0 || reservation_key_owner(key, own) != RESERVATION_KEY_PEER)
			continue;
		fixture_trace(fixture, by, "another program preempts %016" PRIx64, key);
		node->maybe_made_holder = true;
		/* Retry after a unit attention. */
		while (sim_lun_pr_out(&fixture->lun, node->paths[i].nexus, SCSI_PR_PREEMPT,
				      fixture->lun.type, own, key) >>
			       16 ==
		       SCSI_KEY_UNIT_ATTENTION)
			;
		fixture_check_removed_keys(fixture, node, &before);
		return;
	}
}

/* ---- writes ---- */

bool fixture_write(struct fixture *fixture, size_t index)
{
	struct fixture_node *node = &fixture->nodes[index];
	const uint32_t first = fixture->choose(fixture->owner, (uint32_t)node->path_count);
	struct fixture_write *write = node->writes;

	while (write < node->writes + FIXTURE_WRITES_MAX && write->phase != FIXTURE_FREE)
		write++;
	if (write == node->writes + FIXTURE_WRITES_MAX)
		return false;
	for (size_t i = 0; i < node->path_count; i++) {
		const struct fixture_path *path = &node->paths[(first + i) % node->path_count];

		if (!path->admitted)
			continue;
		fixture_check_write(fixture, node, path);
		*write = (struct fixture_write){
			.phase = FIXTURE_WRITE_SENT,
			.at_ms = fixture_choose_due_ms(fixture),
			.path_id = path->id,
			.nexus = path->nexus,
		};
		return true;
	}
	return false;
}

static void on_write_refused(struct fixture *fixture, struct fixture_node *node,
			     const struct fixture_write *write, const struct sim_response *response)
{
	struct dsm_reservation_event event = {
		.kind = DSM_RESERVATION_SUSPECT,
		.path = { .id = write->path_id, .nexus = write->nexus },
		.conflict = response->status == SCSI_RESERVATION_CONFLICT,
		.preempted = response->code == 0x2a03 || response->code == 0x2a05,
	};

	if (node->running && (event.conflict || response->key == 6))
		fixture_feed(fixture, node, &event);
}

void fixture_on_write(struct fixture *fixture, struct fixture_node *node,
		      struct fixture_write *write)
{
	uint8_t cdb[SCSI_CDB_SIZE];
	const struct sim_command command = { .cdb = cdb };
	const struct fixture_write sent = *write;
	const struct sim_nexus *nexus = sim_lun_nexus(&fixture->lun, sent.nexus);
	struct sim_response response;

	write->phase = FIXTURE_FREE;
	if (sent.phase == FIXTURE_WRITE_ACCEPTED) {
		if (!nexus || nexus->aborts != sent.aborts ||
		    !sim_lun_commit_write(&fixture->lun, sent.nexus))
			return;
		node->blocks++;
		if (node->fenced)
			fixture_report_violation(fixture, node, "a fenced node modified a block");
		return;
	}
	scsi_cdb_write_16(cdb, 0, 1, false);
	do {
		if (!sim_lun_execute(&fixture->lun, sent.nexus, &command, &response))
			return;
	} while (fixture->deaf && response.key == SCSI_KEY_UNIT_ATTENTION);
	if (response.status != SCSI_GOOD) {
		on_write_refused(fixture, node, &sent, &response);
		return;
	}
	write->phase = FIXTURE_WRITE_ACCEPTED;
	write->aborts = nexus->aborts;
	write->at_ms = fixture_choose_due_ms(fixture);
}
