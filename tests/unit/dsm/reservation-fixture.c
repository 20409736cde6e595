/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The simulated cluster: node events and the virtual-time scheduler. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"

#include "reservation-fixture-internal.h"

static const char *const names[RIG_NODES_MAX] = {
	"iqn.2026-01.org.example:node1",
	"iqn.2026-01.org.example:node2",
	"iqn.2026-01.org.example:node3",
	"iqn.2026-01.org.example:node4",
};

struct rig *rig_new(void)
{
	struct rig *rig = calloc(1, sizeof(*rig));

	for (size_t i = 0; i < RIG_NODES_MAX; i++)
		rig->nodes[i].machine = malloc(dsm_reservation_size());
	return rig;
}

void rig_free(struct rig *rig)
{
	for (size_t i = 0; i < RIG_NODES_MAX; i++)
		free(rig->nodes[i].machine);
	free(rig);
}

static uint32_t choose_first(void *owner, uint32_t count)
{
	(void)owner;
	(void)count;
	return 0;
}

/* Cache the wake time: only events change it, and the scheduler reads it after every event. */
static void note_wake(struct rig_node *node)
{
	if (!dsm_reservation_wake(node->machine, &node->wake_ms))
		node->wake_ms = UINT64_MAX;
}

static void init_machine(struct rig *rig, struct rig_node *node)
{
	memset(node->machine, 0, dsm_reservation_size());
	dsm_reservation_init(node->machine, &node->config, node->has_disk ? &node->disk : NULL,
			     rig->now_ms);
	note_wake(node);
	node->running = true;
	node->done = false;
}

static void init_node(struct rig *rig, size_t index, size_t paths)
{
	struct rig_node *node = &rig->nodes[index];
	struct dsm_reservation *machine = node->machine;

	memset(node, 0, offsetof(struct rig_node, flight));
	node->flight.phase = RIG_IDLE;
	node->machine = machine;
	node->config = (struct dsm_reservation_config){
		.key = rig_key(index, false),
		.reserve = true,
		.join = true,
		.check_interval_ms = 5000,
		.command_timeout_ms = 20000,
		.boot = "boot 1",
		.checks_at_execution = rig->unit.quirks & SIM_ABORT_IGNORED,
		.keeps_sender = rig->unit.quirks & SIM_SENDER_STAYS,
		.hides_aptpl_keys = rig->unit.quirks & SIM_HIDES_APTPL_KEYS,
	};
	node->path_count = paths;
	for (size_t i = 0; i < paths; i++) {
		node->paths[i].id = (uint32_t)(i + 1);
		node->paths[i].port = (struct sim_port){
			.initiator = names[index],
			.isid = 0x800000000000 + i,
			.relative_port = (uint16_t)(i + 1),
		};
	}
	init_machine(rig, node);
}

void rig_start(struct rig *rig, uint32_t quirks, size_t nodes, size_t paths)
{
	rig->now_ms = 1000;
	rig->node_count = nodes;
	rig->broken = NULL;
	rig->group_per_port = rig->crowded = false;
	rig->trouble = rig->keys_ambiguous = rig->late = rig->slow = rig->deaf = false;
	rig->trace = false;
	rig->choose = choose_first;
	memset(rig->plans, 0, sizeof(rig->plans));
	memset(rig->late_commands, 0, sizeof(rig->late_commands));
	sim_lun_init(&rig->unit, quirks);
	for (size_t i = 0; i < nodes; i++)
		init_node(rig, i, paths);
}

void rig_trace(const struct rig *rig, size_t node, const char *format, ...)
{
	va_list arguments;

	if (!rig->trace)
		return;
	printf("%8" PRIu64 "  node %zu: ", rig->now_ms, node + 1);
	va_start(arguments, format);
	vprintf(format, arguments);
	va_end(arguments);
	putchar('\n');
}

/* Most delays are short, but some are long enough to reorder events. */
uint64_t rig_choose_due_ms(struct rig *rig)
{
	static const uint16_t delays_ms[] = { 1, 2, 3, 5, 8, 40, 300, 1500 };

	return rig->now_ms + delays_ms[rig->choose(rig->owner, ARRAY_SIZE(delays_ms))];
}

/* ---- driving the state machine ---- */

static void complete_request(struct rig *rig, struct rig_node *node)
{
	const char *text;

	node->result = dsm_reservation_result(node->machine, &text);
	rig_trace(rig, (size_t)(node - rig->nodes), "request completed with %d: %s", node->result,
		  text);
	rig_check_done(rig, node);
	node->done = true;
}

void rig_feed(struct rig *rig, struct rig_node *node, struct dsm_reservation_event *event)
{
	struct dsm_reservation_view view;
	uint32_t todo;

	event->now_ms = rig->now_ms;
	rig_note_event(node, event);
	todo = dsm_reservation_handle(node->machine, event);
	note_wake(node);
	dsm_reservation_view(node->machine, &view);
	if (todo & DSM_RESERVATION_DO_LOG) {
		rig_trace(rig, (size_t)(node - rig->nodes), "state %s: %s",
			  dsm_reservation_state_name(view.state), view.reason);
		rig_check_state(rig, node);
	}
	rig_check_io_permission(rig, node, todo & DSM_RESERVATION_DO_GATE);
	if (todo & DSM_RESERVATION_DO_STORE) {
		if (node->storing)
			rig_report_violation(
				rig, node,
				"a record is stored while the previous store is in progress");
		node->store = *view.record;
		rig_trace(rig, (size_t)(node - rig->nodes),
			  "stores intent %d%s, %u unconfirmed registrations, generation %u",
			  view.record->intent, view.record->confirmed ? ", confirmed" : "",
			  view.record->doubts, view.record->generation);
		node->storing = true;
		node->stored_at_ms = rig_choose_due_ms(rig) + node->disk_ms;
	}
	if (todo & DSM_RESERVATION_DO_DONE)
		complete_request(rig, node);
	if (todo & DSM_RESERVATION_DO_SEND)
		rig_send(rig, node);
	if ((todo & DSM_RESERVATION_DO_DONE) && node->has_next) {
		node->has_next = false;
		rig_request(rig, (size_t)(node - rig->nodes), &node->next_request);
	}
}

static void complete_store(struct rig *rig, struct rig_node *node)
{
	struct dsm_reservation_event event = {
		.kind = DSM_RESERVATION_STORED,
		.error = node->disk_error,
	};

	node->storing = false;
	if (node->disk_error == 0) {
		node->disk = node->store;
		node->has_disk = true;
	}
	rig_feed(rig, node, &event);
}

/* ---- paths ---- */

static void report_preempted(struct rig *rig, struct rig_node *node, const struct rig_path *path)
{
	struct dsm_reservation_event event = {
		.kind = DSM_RESERVATION_SUSPECT,
		.path = { .id = path->id, .nexus = path->nexus },
		.preempted = true,
	};

	rig_feed(rig, node, &event);
}

static void report_path_up(struct rig *rig, struct rig_node *node, const struct rig_path *path)
{
	struct dsm_reservation_event event = {
		.kind = DSM_RESERVATION_PATH_UP,
		.path = {
			.id = path->id,
			.nexus = path->nexus,
			.initiator = path->port.initiator,
			.has_relative_port = true,
			.relative_port = path->port.relative_port,
			.has_port_group = rig->group_per_port,
			.port_group = path->port.relative_port,
		},
	};

	for (size_t i = 0; i < sizeof(event.path.isid); i++)
		event.path.isid[i] = (uint8_t)(path->port.isid >> (40 - 8 * i));
	rig_feed(rig, node, &event);
}

void rig_up(struct rig *rig, size_t index, size_t path_index)
{
	const uint8_t ready[SCSI_CDB_SIZE] = { SCSI_TEST_UNIT_READY };
	const struct sim_command command = { .cdb = ready };
	struct rig_node *node = &rig->nodes[index];
	struct rig_path *path = &node->paths[path_index];
	struct sim_response answer;
	bool preempted = false;

	if (path->nexus != 0 || !node->running)
		return;
	rig_trace(rig, index, "path %u comes up", path->id);
	path->nexus = sim_lun_login(&rig->unit, &path->port);
	/* Path initialization consumes the pending unit attentions first. */
	while (sim_lun_execute(&rig->unit, path->nexus, &command, &answer) &&
	       answer.status != SCSI_GOOD)
		preempted |= answer.code == 0x2a03 || answer.code == 0x2a05;
	if (preempted)
		report_preempted(rig, node, path);
	report_path_up(rig, node, path);
}

void rig_down(struct rig *rig, size_t index, size_t path_index)
{
	struct rig_node *node = &rig->nodes[index];
	struct rig_path *path = &node->paths[path_index];
	struct dsm_reservation_event event = {
		.kind = DSM_RESERVATION_PATH_DOWN,
		.path = { .id = path->id },
	};
	const uint32_t nexus = path->nexus;

	if (nexus == 0)
		return;
	rig_trace(rig, index, "path %u goes down", path->id);
	path->nexus = 0;
	path->admitted = false;
	if (node->running) {
		rig_lose_command(rig, node, nexus);
		rig_feed(rig, node, &event);
	}
	/* If the target does not notice the disconnect, writes in flight may still arrive. */
	if (rig->choose(rig->owner, 2) == 0)
		sim_lun_logout(&rig->unit, nexus);
}

void rig_power_cycle(struct rig *rig)
{
	rig_trace(rig, 0, "LUN power cycle (affects all nodes)");
	sim_lun_power_cycle(&rig->unit);
	for (size_t i = 0; i < rig->node_count; i++) {
		if (!rig->unit.aptpl)
			rig_note_power_loss(&rig->nodes[i]);
		else if (rig->unit.quirks & SIM_HIDES_APTPL_KEYS)
			rig->nodes[i].robbed = true;
		for (size_t k = 0; k < rig->nodes[i].path_count; k++)
			rig_down(rig, i, k);
	}
}

/* ---- the daemon ---- */

void rig_crash(struct rig *rig, size_t index, bool sessions_stay)
{
	struct rig_node *node = &rig->nodes[index];

	if (!node->running)
		return;
	rig_trace(rig, index, "daemon crashes, sessions %s", sessions_stay ? "stay" : "end");
	node->running = false;
	rig_lose_command(rig, node, 0);
	if (node->storing && node->disk_error == 0 && rig->choose(rig->owner, 2) == 0) {
		node->disk = node->store;
		node->has_disk = true;
	}
	node->storing = node->has_next = false;
	node->steps_left = 0;
	rig_note_crash(rig, node);
	for (size_t i = 0; i < node->path_count && !sessions_stay; i++)
		rig_down(rig, index, i);
}

void rig_restart(struct rig *rig, size_t index, const char *boot)
{
	struct rig_node *node = &rig->nodes[index];

	if (node->running || node->absent)
		return;
	rig_trace(rig, index, "daemon restarts");
	if (boot[0] != '\0')
		node->config.boot = boot;
	rig_note_restart(node, boot[0] != '\0');
	init_machine(rig, node);
	rig_check_io_permission(rig, node, true);
	for (size_t i = 0; i < node->path_count; i++) {
		if (node->paths[i].nexus != 0)
			report_path_up(rig, node, &node->paths[i]);
	}
}

bool rig_request(struct rig *rig, size_t index, const struct dsm_reservation_request *order)
{
	struct rig_node *node = &rig->nodes[index];
	struct dsm_reservation_event event = {
		.kind = DSM_RESERVATION_REQUEST,
		.order = order,
	};

	if (!node->running || dsm_reservation_has_request(node->machine))
		return false;
	rig_trace(rig, index, "receives request %d, key %016" PRIx64, order->verb, order->key);
	node->order = *order;
	node->done = false;
	rig_note_request(rig, node);
	rig_feed(rig, node, &event);
	return true;
}

void rig_proceed(struct rig *rig, size_t index, int error)
{
	struct dsm_reservation_event event = { .kind = DSM_RESERVATION_PROCEED, .error = error };

	if (rig->nodes[index].running)
		rig_feed(rig, &rig->nodes[index], &event);
}

void rig_configure(struct rig *rig, size_t index)
{
	struct dsm_reservation_event event = { .kind = DSM_RESERVATION_CONFIG };

	if (rig->nodes[index].running)
		rig_feed(rig, &rig->nodes[index], &event);
}

size_t rig_registrations(const struct rig *rig, size_t node)
{
	size_t count = 0;

	for (size_t i = 0; i < rig->unit.registration_count; i++)
		count += rig->unit.registrations[i].port.initiator == names[node] &&
			 !reservation_key_is_probe(rig->unit.registrations[i].key);
	return count;
}

uint64_t rig_registered_key(const struct rig *rig, size_t node)
{
	for (size_t i = 0; i < rig->unit.registration_count; i++)
		if (rig->unit.registrations[i].port.initiator == names[node])
			return rig->unit.registrations[i].key;
	return 0;
}

enum dsm_reservation_state rig_state(const struct rig *rig, size_t node)
{
	struct dsm_reservation_view view;

	dsm_reservation_view(rig->nodes[node].machine, &view);
	return view.state;
}

/* ---- time ---- */

enum due { DUE_NOTHING, DUE_COMMAND, DUE_STORE, DUE_TICK, DUE_WRITE, DUE_LATE_COMMAND };

struct next {
	uint64_t at_ms;
	enum due due;
	struct rig_node *node;
	void *what; /* the write or the late command */
};

static void keep_earliest(struct next *next, uint64_t at_ms, enum due due, struct rig_node *node,
			  void *what)
{
	if (at_ms < next->at_ms)
		*next = (struct next){ at_ms, due, node, what };
}

static struct next find_next(struct rig *rig, uint64_t until_ms)
{
	struct next next = { .at_ms = until_ms + 1 };

	for (size_t i = 0; i < ARRAY_SIZE(rig->late_commands); i++)
		if (rig->late_commands[i].at_ms != 0)
			keep_earliest(&next, rig->late_commands[i].at_ms, DUE_LATE_COMMAND, NULL,
				      &rig->late_commands[i]);
	for (size_t i = 0; i < rig->node_count; i++) {
		struct rig_node *node = &rig->nodes[i];

		for (size_t k = 0; k < RIG_WRITES_MAX; k++) {
			if (node->writes[k].phase != RIG_FREE)
				keep_earliest(&next, node->writes[k].at_ms, DUE_WRITE, node,
					      &node->writes[k]);
		}
		if (!node->running)
			continue;
		if (node->flight.phase != RIG_IDLE)
			keep_earliest(&next, node->flight.at_ms, DUE_COMMAND, node, NULL);
		if (node->storing)
			keep_earliest(&next, node->stored_at_ms, DUE_STORE, node, NULL);
		keep_earliest(&next, node->wake_ms, DUE_TICK, node, NULL);
	}
	return next;
}

/* A tick that requests another tick immediately would make the daemon spin. */
static void check_wake_time(struct rig *rig, const struct rig_node *node)
{
	if (node->wake_ms <= rig->now_ms)
		rig->broken = "a timer tick scheduled the next tick without a delay";
}

/* When ->steps_left reaches 0, crash the daemon mid-operation and restart it immediately. */
static void count_down_to_crash(struct rig *rig, struct rig_node *node)
{
	const size_t index = (size_t)(node - rig->nodes);

	if (node->steps_left == 0 || --node->steps_left > 0)
		return;
	rig_crash(rig, index, rig->choose(rig->owner, 2));
	rig_restart(rig, index, "");
	for (size_t i = 0; i < node->path_count; i++)
		rig_up(rig, index, i);
}

void rig_run(struct rig *rig, uint64_t ms)
{
	struct dsm_reservation_event tick = { .kind = DSM_RESERVATION_TICK };
	const uint64_t until_ms = rig->now_ms + ms;

	while (!rig->broken) {
		const struct next next = find_next(rig, until_ms);

		if (next.due == DUE_NOTHING)
			break;
		rig->now_ms = MAX_OF(rig->now_ms, next.at_ms);
		switch (next.due) {
		case DUE_NOTHING:
			break;
		case DUE_COMMAND:
			rig_on_command(rig, next.node);
			break;
		case DUE_STORE:
			complete_store(rig, next.node);
			break;
		case DUE_TICK:
			rig_feed(rig, next.node, &tick);
			check_wake_time(rig, next.node);
			break;
		case DUE_WRITE:
			rig_on_write(rig, next.node, next.what);
			break;
		case DUE_LATE_COMMAND:
			rig_on_late_command(rig, next.what);
			break;
		}
		if (next.node)
			count_down_to_crash(rig, next.node);
	}
	if (!rig->broken)
		rig->now_ms = until_ms;
}
