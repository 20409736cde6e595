/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Simulated transport between the fixture's nodes and its LUN: commands and writes in flight. */
#include <inttypes.h>
#include <string.h>

#include "base/array.h"

#include "reservation-fixture-internal.h"

static struct rig_path *path_of(struct rig_node *node, uint32_t path_id)
{
	for (size_t i = 0; i < node->path_count; i++) {
		if (node->paths[i].id == path_id)
			return &node->paths[i];
	}
	return NULL;
}

/* ---- commands of the state machine ---- */

static void trace_command(const struct rig *rig, const struct rig_node *node, const char *what)
{
	const struct rig_flight *flight = &node->flight;
	const uint8_t *cdb = flight->command.cdb;
	const uint8_t *data = flight->command.data_out;

	if (rig->trace)
		rig_trace(rig, (size_t)(node - rig->nodes),
			  "%s%s %02x/%02x %016" PRIx64 " %016" PRIx64
			  " on path %u: %u/%02x %x/%02x/%02x",
			  what, flight->command.reset ? " reset" : "", cdb[0], cdb[1],
			  get_be64(data), get_be64(data + 8), flight->command.path_id,
			  flight->outcome.transport, flight->outcome.status,
			  flight->outcome.sense.key, flight->outcome.sense.asc,
			  flight->outcome.sense.ascq);
}

static struct rig_plan *find_plan(struct rig *rig, const struct dsm_reservation_command *command)
{
	for (size_t i = 0; i < RIG_PLANS_MAX; i++) {
		struct rig_plan *plan = &rig->plans[i];

		if (plan->times > 0 && plan->reset == command->reset &&
		    plan->opcode == command->cdb[0] && plan->action == command->cdb[1] &&
		    (plan->path_id == 0 || plan->path_id == command->path_id))
			return plan;
	}
	return NULL;
}

void rig_plan(struct rig *rig, const struct rig_plan *plan)
{
	for (size_t i = 0; i < RIG_PLANS_MAX; i++) {
		if (rig->plans[i].times == 0) {
			rig->plans[i] = *plan;
			return;
		}
	}
	rig->broken = "too many planned faults";
}

static void set_outcome(struct rig_flight *flight, const struct sim_response *answer)
{
	flight->outcome = (struct dsm_outcome){
		.command = DSM_COMMAND_STATE,
		.transport = DSM_TRANSPORT_DELIVERED,
		.status = answer->status,
		.sense = {
			.valid = answer->status == SCSI_CHECK_CONDITION,
			.key = answer->key,
			.asc = (uint8_t)(answer->code >> 8),
			.ascq = (uint8_t)answer->code,
		},
	};
}

/* Choose one of the transient errors that LUNs return. */
static void choose_transient_error(struct rig *rig, struct rig_flight *flight)
{
	static const struct sim_response answers[] = {
		{ .status = SCSI_BUSY },
		{ .status = SCSI_CHECK_CONDITION, .key = 2, .code = 0x0401 },
		{ .status = SCSI_CHECK_CONDITION, .key = 2, .code = 0x0800 },
		{ .status = SCSI_CHECK_CONDITION, .key = 6, .code = 0x2900 },
		{ .status = SCSI_CHECK_CONDITION, .key = 0xb, .code = 0x4700 },
	};

	set_outcome(flight, &answers[rig->choose(rig->owner, ARRAY_SIZE(answers))]);
}

/* The path works, but does not accept PERSISTENT RESERVE OUT. */
static void refuse(struct rig_flight *flight, enum rig_pr_out_mode pr_out_mode)
{
	flight->fate = pr_out_mode == RIG_SILENT ? RIG_LOST : RIG_INJECTED;
	set_outcome(flight, &(struct sim_response){ .status = pr_out_mode == RIG_BUSY
								      ? SCSI_BUSY
								      : SCSI_TASK_SET_FULL });
}

static void choose_fate(struct rig *rig, struct rig_flight *flight,
			enum rig_pr_out_mode pr_out_mode)
{
	struct rig_plan *plan = find_plan(rig, &flight->command);

	flight->fate = RIG_DELIVERED;
	if (plan) {
		plan->times--;
		flight->fate = plan->fate;
		set_outcome(flight, &plan->answer);
	} else if (pr_out_mode != RIG_NORMAL && flight->command.data_out_length > 0) {
		refuse(flight, pr_out_mode);
	} else if (rig->trouble && rig->choose(rig->owner, 16) == 1) {
		flight->fate = (enum rig_fate)(RIG_REPLY_LOST + rig->choose(rig->owner, 3));
		if (flight->fate == RIG_INJECTED)
			choose_transient_error(rig, flight);
	}
}

void rig_send(struct rig *rig, struct rig_node *node)
{
	const struct dsm_reservation_command *command = dsm_reservation_command(node->machine);
	const struct rig_path *path = path_of(node, command->path_id);
	struct rig_flight *flight = &node->flight;

	if (flight->phase != RIG_IDLE || !path) {
		rig_report_violation(rig, node,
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
	flight->timeout_at_ms = rig->now_ms + command->timeout_ms;
	flight->at_ms = rig_choose_due_ms(rig);
	flight->phase = RIG_SENT;
	choose_fate(rig, flight, path->pr_out_mode);
	if (path->nexus == 0) {
		flight->phase = RIG_RESPONDING;
		flight->outcome = (struct dsm_outcome){ .transport = DSM_TRANSPORT_NO_CONNECTION };
	}
}

/* Returns false, without a response, if the target no longer has the session. */
static bool execute(struct rig *rig, struct rig_node *node)
{
	struct rig_flight *flight = &node->flight;
	const struct sim_command command = {
		.cdb = flight->command.cdb,
		.data_out = flight->command.data_out,
		.data_out_length = flight->command.data_out_length,
		.data_in = flight->data,
	};
	struct sim_response answer = { .status = SCSI_GOOD };
	struct rig_key_counts before;

	if (command.data_out_length > 0)
		before = rig_count(rig);
	if (flight->command.reset) {
		if (!sim_lun_reset(&rig->unit, flight->nexus))
			return false;
	} else if (!sim_lun_execute(&rig->unit, flight->nexus, &command, &answer)) {
		return false;
	}
	if (command.data_out_length > 0)
		rig_check_removed_keys(rig, node, &before);
	else if (command.cdb[0] == SCSI_PERSISTENT_RESERVE_IN &&
		 command.cdb[1] == SCSI_PR_READ_KEYS)
		node->read_keys_ms = rig->now_ms;
	set_outcome(flight, &answer);
	flight->data_length = answer.data_length;
	trace_command(rig, node, "executed");
	return true;
}

/* Delay the execution until after other nodes' commands, but not beyond the timeout and abort. */
static bool delay_execution(struct rig *rig, struct rig_flight *flight)
{
	if (!rig->slow || flight->fate != RIG_REPLY_LOST || flight->delayed ||
	    rig->now_ms >= flight->timeout_at_ms)
		return false;
	flight->delayed = true;
	flight->at_ms = rig->now_ms +
			rig->choose(rig->owner, (uint32_t)(flight->timeout_at_ms - rig->now_ms));
	return true;
}

static void arrive(struct rig *rig, struct rig_node *node)
{
	struct rig_flight *flight = &node->flight;
	bool answered = flight->fate == RIG_INJECTED;

	/* SYNCHRONIZE CACHE waits for the accepted writes. */
	if (flight->command.cdb[0] == SCSI_SYNCHRONIZE_CACHE_10 && !answered &&
	    rig->now_ms < flight->timeout_at_ms && sim_lun_is_writing(&rig->unit)) {
		flight->at_ms = rig->now_ms + 1;
		return;
	}
	if (delay_execution(rig, flight))
		return;
	if (flight->fate == RIG_DELIVERED || flight->fate == RIG_REPLY_LOST)
		answered = execute(rig, node) && flight->fate == RIG_DELIVERED;
	flight->phase = RIG_RESPONDING;
	flight->at_ms = answered ? rig_choose_due_ms(rig) : flight->timeout_at_ms;
	if (!answered)
		flight->outcome = (struct dsm_outcome){ .transport = DSM_TRANSPORT_TIMEOUT };
}

static void answer(struct rig *rig, struct rig_node *node)
{
	struct rig_flight *flight = &node->flight;
	struct dsm_reservation_event event = {
		.kind = DSM_RESERVATION_RESPONSE,
		.path = { .id = flight->command.path_id },
		.outcome = flight->outcome,
		.data = flight->data,
		.data_length = flight->data_length,
	};

	flight->phase = RIG_IDLE;
	rig_note_response(rig, node);
	trace_command(rig, node, "answered");
	rig_feed(rig, node, &event);
}

void rig_on_command(struct rig *rig, struct rig_node *node)
{
	if (node->flight.phase == RIG_SENT)
		arrive(rig, node);
	else
		answer(rig, node);
}

static void queue_late_command(struct rig *rig, const struct rig_node *node)
{
	for (size_t i = 0; i < RIG_LATE_COMMANDS_MAX; i++) {
		if (rig->late_commands[i].at_ms != 0)
			continue;
		rig->late_commands[i] = (struct rig_late_command){
			.at_ms = rig->now_ms + 1 + rig->choose(rig->owner, 8000),
			.nexus = node->flight.nexus,
			.node = (size_t)(node - rig->nodes),
			.command = node->flight.command,
		};
		return;
	}
}

/* Execute a late command and discard its response. */
void rig_on_late_command(struct rig *rig, struct rig_late_command *late_command)
{
	const struct dsm_reservation_command *command = &late_command->command;
	struct rig_node *node = &rig->nodes[late_command->node];
	const struct rig_key_counts before = rig_count(rig);
	uint8_t data[SCSI_PR_IN_MAX];
	struct sim_response answer;

	late_command->at_ms = 0;
	if (command->reset) {
		sim_lun_reset(&rig->unit, late_command->nexus);
		return;
	}
	if (command->data_out_length == 0 ||
	    !sim_lun_execute(&rig->unit, late_command->nexus,
			     &(struct sim_command){ command->cdb, command->data_out,
						    command->data_out_length, data },
			     &answer))
		return;
	rig_trace(rig, late_command->node,
		  "delayed command arrives: %02x/%02x %016" PRIx64 " %016" PRIx64 ": %02x",
		  command->cdb[0], command->cdb[1], get_be64(command->data_out),
		  get_be64(command->data_out + 8), answer.status);
	rig_note_late_command(rig, node, late_command->nexus, &before);
	rig_check_removed_keys(rig, node, &before);
}

void rig_lose_command(struct rig *rig, struct rig_node *node, uint32_t nexus)
{
	struct rig_flight *flight = &node->flight;

	if (flight->phase == RIG_IDLE || (nexus != 0 && flight->nexus != nexus))
		return;
	if (flight->phase == RIG_SENT && flight->fate != RIG_LOST && rig->choose(rig->owner, 2))
		execute(rig, node);
	else if (flight->phase == RIG_SENT && flight->fate != RIG_LOST && rig->late)
		queue_late_command(rig, node);
	flight->outcome = (struct dsm_outcome){ .transport = DSM_TRANSPORT_LOST };
	flight->data_length = 0;
	if (node->running)
		answer(rig, node);
	else
		flight->phase = RIG_IDLE;
}

void rig_preempt(struct rig *rig, size_t by, size_t victim)
{
	struct rig_node *node = &rig->nodes[by];
	const struct rig_key_counts before = rig_count(rig);
	const uint64_t key = rig_registered_key(rig, victim);

	for (size_t i = 0; i < node->path_count && key != 0; i++) {
		const uint64_t own = node->paths[i].nexus == 0
					     ? 0
					     : sim_lun_key(&rig->unit, node->paths[i].nexus);

		if (own == 0 || reservation_key_owner(key, own) != RESERVATION_KEY_PEER)
			continue;
		rig_trace(rig, by, "another program preempts %016" PRIx64, key);
		node->maybe_made_holder = true;
		/* Retry after a unit attention. */
		while (sim_lun_pr_out(&rig->unit, node->paths[i].nexus, SCSI_PR_PREEMPT,
				      rig->unit.type, own, key) >>
			       16 ==
		       SCSI_KEY_UNIT_ATTENTION)
			;
		rig_check_removed_keys(rig, node, &before);
		return;
	}
}

/* ---- writes ---- */

bool rig_write(struct rig *rig, size_t index)
{
	struct rig_node *node = &rig->nodes[index];
	const uint32_t first = rig->choose(rig->owner, (uint32_t)node->path_count);
	struct rig_write *write = node->writes;

	while (write < node->writes + RIG_WRITES_MAX && write->phase != RIG_FREE)
		write++;
	if (write == node->writes + RIG_WRITES_MAX)
		return false;
	for (size_t i = 0; i < node->path_count; i++) {
		const struct rig_path *path = &node->paths[(first + i) % node->path_count];

		if (!path->admitted)
			continue;
		rig_check_write(rig, node, path);
		*write = (struct rig_write){
			.phase = RIG_WRITE_SENT,
			.at_ms = rig_choose_due_ms(rig),
			.path_id = path->id,
			.nexus = path->nexus,
		};
		return true;
	}
	return false;
}

static void on_write_refused(struct rig *rig, struct rig_node *node, const struct rig_write *write,
			     const struct sim_response *answer)
{
	struct dsm_reservation_event event = {
		.kind = DSM_RESERVATION_SUSPECT,
		.path = { .id = write->path_id, .nexus = write->nexus },
		.conflict = answer->status == SCSI_RESERVATION_CONFLICT,
		.preempted = answer->code == 0x2a03 || answer->code == 0x2a05,
	};

	if (node->running && (event.conflict || answer->key == 6))
		rig_feed(rig, node, &event);
}

void rig_on_write(struct rig *rig, struct rig_node *node, struct rig_write *write)
{
	uint8_t cdb[SCSI_CDB_SIZE];
	const struct sim_command command = { .cdb = cdb };
	const struct rig_write sent = *write;
	const struct sim_nexus *nexus = sim_lun_nexus(&rig->unit, sent.nexus);
	struct sim_response answer;

	write->phase = RIG_FREE;
	if (sent.phase == RIG_WRITE_ACCEPTED) {
		if (!nexus || nexus->aborts != sent.aborts ||
		    !sim_lun_commit_write(&rig->unit, sent.nexus))
			return;
		node->blocks++;
		if (node->fenced)
			rig_report_violation(rig, node, "a fenced node modified a block");
		return;
	}
	scsi_cdb_write_16(cdb, 0, 1, false);
	do {
		if (!sim_lun_execute(&rig->unit, sent.nexus, &command, &answer))
			return;
	} while (rig->deaf && answer.key == SCSI_KEY_UNIT_ATTENTION);
	if (answer.status != SCSI_GOOD) {
		on_write_refused(rig, node, &sent, &answer);
		return;
	}
	write->phase = RIG_WRITE_ACCEPTED;
	write->aborts = nexus->aborts;
	write->at_ms = rig_choose_due_ms(rig);
}
