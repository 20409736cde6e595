/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The model's daemon and network. It follows caller-key.c and cluster-disk.c in pathd/reservations/,
 * and pathd/commands/cluster-commands.c.
 */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "cluster-model.h"

#define CHECK_INTERVAL_MS 4000 /* the default of `check-interval` */
#define SLOW_MS 300            /* several such delays fit into each time limit of a call */

static void feed(struct map *map, struct dsm_caller_event event);

static void set_timer(struct map *map, int timer, int32_t delay_ms)
{
	map->timers[timer] = delay_ms == NEVER ? NEVER : world.now_ms + delay_ms;
}

int32_t latency_ms(void)
{
	const uint32_t chance = choose(1024);

	if (!world.has_faults || chance >= 24)
		return 1 + (int32_t)(chance & 3);
	return chance < 2 ? HANG_MS : (int32_t)choose(SLOW_MS);
}

/* ---- the wire ---- */

static void trace_command(struct map *map, const struct packet *packet,
			  const struct sim_response *response)
{
	static const char *const reads[] = { "READ KEYS", "READ RESERVATION", "REPORT CAPABILITIES",
					     "READ FULL STATUS" };
	static const char *const changes[] = {
		"REGISTER",           "RESERVE", "RELEASE", "CLEAR", "PREEMPT", "PREEMPT AND ABORT",
		"REGISTER AND IGNORE"
	};
	const struct dsm_reservation_command *command = &packet->command;
	const struct sim_lun *sim = &map->array->sim;
	char text[64], result[16] = "good", keys[SIM_REGISTRATIONS_MAX + 1] = "";

	if (command->cdb[0] == SCSI_PERSISTENT_RESERVE_OUT)
		snprintf(text, sizeof(text), "%s key %u, new or victim %u",
			 changes[command->cdb[1]], get_be16(command->data_out + 6),
			 get_be16(command->data_out + 14));
	else if (command->cdb[0] == SCSI_SYNCHRONIZE_CACHE_10)
		strcpy(text, "SYNCHRONIZE CACHE");
	else
		snprintf(text, sizeof(text), "%s",
			 packet->is_reset ? "LOGICAL UNIT RESET" : reads[command->cdb[1]]);
	if (response->status == SCSI_RESERVATION_CONFLICT)
		strcpy(result, "conflict");
	else if (response->status != SCSI_GOOD)
		snprintf(result, sizeof(result), "sense %x/%04x", response->key, response->code);
	for (size_t i = 0; i < sim->registration_count; i++)
		keys[i] = (char)('0' + (sim->registrations[i].key & 0xf));
	TRACE("%s path %u, call %u: %s: %s [keys %s, type %d]", map->name, command->path_id,
	      packet->origin.start_step, text, result, keys, sim->type);
}

bool map_execute(struct map *map, const struct packet *packet, uint8_t *data,
		 struct sim_response *response)
{
	const struct dsm_reservation_command *sent = &packet->command;
	const struct sim_command command = { sent->cdb, sent->data_out, sent->data_out_length,
					     data };
	struct sim_lun *sim = &map->array->sim;

	*response = (struct sim_response){ .status = SCSI_GOOD };
	if (packet->is_reset ? !sim_lun_reset(sim, packet->login)
			     : !sim_lun_execute(sim, packet->login, &command, response))
		return false;
	if (is_tracing)
		trace_command(map, packet, response);
	if (sent->cdb[0] == SCSI_PERSISTENT_RESERVE_IN && sent->cdb[1] == SCSI_PR_READ_KEYS &&
	    response->status == SCSI_GOOD)
		map->history.keys_read = sim_lun_count(sim, map->node->key);
	if (packet->is_reset)
		oracle_on_reset(map);
	if (response->status == SCSI_GOOD && sent->cdb[0] == SCSI_SYNCHRONIZE_CACHE_10)
		oracle_on_flush(map, packet);
	if (response->status == SCSI_GOOD && sent->cdb[0] == SCSI_PERSISTENT_RESERVE_OUT)
		oracle_on_change(map, packet);
	return true;
}

static void send_command(struct map *map)
{
	const struct dsm_caller *caller = &map->caller;

	map->packet = (struct packet){ caller->command,
				       .login = map->paths[caller->command.path_id].login };
	if (caller->next.step == DSM_CALLER_STEP_REQUEST)
		map->packet.origin = map->requests[0].origin;
	map->wire = WIRE_SENT;
	set_timer(map, TIMER_WIRE, latency_ms());
}

static void advance_wire(struct map *map)
{
	if (map->wire == WIRE_SENT) {
		if (!map_execute(map, &map->packet, map->data, &map->response))
			violation("%s has sent a command on a path that is down", map->name);
		map->wire = WIRE_EXECUTED;
		set_timer(map, TIMER_WIRE, latency_ms());
		return;
	}
	map->wire = WIRE_IDLE;
	feed(map, (struct dsm_caller_event){
			  DSM_CALLER_RESPONSE, .outcome = sim_outcome(&map->response),
			  .data = map->data, .data_length = map->response.data_length });
}

/* ---- the cluster disk ---- */

static void update_access(struct map *map)
{
	for (uint32_t i = 0; i < PATHS; i++) {
		struct path *path = &map->paths[i];

		if (is_cluster_disk(map))
			path->handles_io = !map->is_blocked &&
					   dsm_caller_has_key(&map->caller, i, path->login);
		else
			path->handles_io = dsm_caller_allows_io(&map->caller, i, path->login);
	}
}

static void update_disk(struct map *map)
{
	struct node *node = map->node;
	enum dsm_disk_state state;

	map->disk.had_key = map->had_key;
	state = dsm_disk_update(&map->disk, &map->caller, node->key, node->must_reboot);
	map->is_blocked = state != DSM_DISK_JOINED;
	map->had_key = map->disk.had_key;
	if (state != DSM_DISK_FENCED || node->must_reboot)
		return;
	TRACE("%s: the node must reboot", map->name);
	node->must_reboot = true;
	for_each_map(other, node) {
		if (other->exists && is_cluster_disk(other)) {
			update_disk(other);
			update_access(other);
		}
	}
}

static void reset_disk(struct map *map)
{
	struct dsm_disk *disk = &map->disk;

	disk->keys_are_current = disk->reservation_is_current = disk->has_capabilities = false;
	disk->capabilities = (struct scsi_pr_capabilities){ 0 };
}

/* ---- the caller's key ---- */

static void save_response(struct map *map, const struct dsm_caller_event *event)
{
	const struct request *request = &map->requests[0];
	struct call *call = call_of(&request->origin);
	struct scsi_pr_keys keys;

	if (is_cluster_disk(map))
		dsm_disk_on_response(&map->disk, &request->dsm, event);
	if (request->dsm.kind == DSM_CALLER_IN && request->dsm.action == SCSI_PR_READ_KEYS &&
	    scsi_pr_keys_decode(event->data, event->data_length, &keys) == 0 &&
	    scsi_pr_keys_count(&keys, event->data, map->node->key) == 0)
		oracle_on_loss_seen(map);
	if (!call || !call->is_waiting)
		return;
	call->reply = call_reply_of(&map->response);
	if (call->reply_data && event->data_length > 0)
		memcpy(call->reply_data, event->data, event->data_length);
}

static void complete_request(struct map *map, int code)
{
	struct call *call = call_of(&map->requests[0].origin);

	if (call && call->is_waiting)
		call_wake(call, code < 0 ? code : call->reply);
	if (map->requests[0].ends_periodic_read)
		set_timer(map, TIMER_READ, CHECK_INTERVAL_MS);
	memmove(map->requests, map->requests + 1, --map->request_count * sizeof(map->requests[0]));
	map->is_running = false;
}

static void start_request(struct map *map)
{
	if (map->is_running || map->request_count == 0)
		return;
	map->is_running = true;
	feed(map,
	     (struct dsm_caller_event){ DSM_CALLER_REQUEST, .request = &map->requests[0].dsm });
}

static void feed(struct map *map, struct dsm_caller_event event)
{
	struct dsm_caller *caller = &map->caller;
	const bool is_disk = is_cluster_disk(map);
	uint32_t todo;

	caller->config = (struct dsm_caller_config){
		.flags = forces_aptpl(map) && map->disk.capabilities.aptpl_capable ? SCSI_PR_APTPL
										   : 0,
		.overrides_flags = forces_aptpl(map) && map->disk.has_capabilities,
		.keeps_aptpl = !forces_aptpl(map) &&
			       (is_disk || map->storing.key == map->node->key),
		.needs_witness = is_disk && !map->had_key,
	};
	event.now_ms = (uint64_t)world.now_ms;
	todo = dsm_caller_handle(caller, &event);
	if (todo & DSM_CALLER_DO_LOST) {
		TRACE("%s: the daemon drops its key", map->name);
		oracle_on_loss_seen(map);
	}
	if (todo & DSM_CALLER_DO_SAVE)
		save_response(map, &event);
	if (is_cluster_disk(map))
		update_disk(map);
	update_access(map);
	map->timers[TIMER_TICK] = (int32_t)MIN_OF(caller->wake_ms, (uint64_t)NEVER);
	if (todo & DSM_CALLER_DO_STORE) {
		map->storing = caller->record;
		set_timer(map, TIMER_STORE, latency_ms());
	}
	if (todo & DSM_CALLER_DO_SEND)
		send_command(map);
	if (todo & DSM_CALLER_DO_DONE)
		complete_request(map, caller->result);
	start_request(map);
}

void map_submit(struct map *map, const struct request *request)
{
	assert(map->request_count < REQUESTS_MAX);
	map->requests[map->request_count++] = *request;
	start_request(map);
}

static void submit_read(struct map *map, enum scsi_pr_in action)
{
	map_submit(map,
		   &(struct request){ { DSM_CALLER_IN, action, .allocation_bytes = SCSI_PR_IN_MAX },
				      .ends_periodic_read = action == SCSI_PR_READ_RESERVATION });
}

static void read_periodically(struct map *map)
{
	if (dsm_disk_needs_capabilities(&map->disk))
		submit_read(map, SCSI_PR_REPORT_CAPABILITIES);
	submit_read(map, SCSI_PR_READ_KEYS);
	submit_read(map, SCSI_PR_READ_RESERVATION);
}

static void reconcile(struct map *map)
{
	struct dsm_caller_path paths[PATHS];
	size_t count = 0;

	for (uint32_t i = 0; i < PATHS; i++) {
		const uint32_t login = map->paths[i].login;

		if (login != 0)
			paths[count++] = (struct dsm_caller_path){
				i, login, .port = is_tgt(map->array) ? login : i + 1, .active = true
			};
	}
	feed(map,
	     (struct dsm_caller_event){ DSM_CALLER_PATHS, .paths = paths, .path_count = count });
	if (is_cluster_disk(map) && !map->is_reading && count > 0) {
		map->is_reading = true;
		set_timer(map, TIMER_READ, 0);
	}
}

void map_set_joined(struct map *map, bool joined)
{
	TRACE("%s: stored as %s", map->name, joined ? "joined" : "left");
	map->is_joined = map->had_key = joined;
	if (!is_cluster_disk(map)) {
		oracle_on_leave(map);
		reset_disk(map);
		map->is_reading = map->is_blocked = false;
	}
	if (map->exists)
		reconcile(map);
}

/* ---- paths ---- */

static void log_in(struct map *map, int path)
{
	const struct sim_port port = { initiator_of(map->node), path + 1, (uint16_t)(path + 1) };

	TRACE("%s path %d: up", map->name, path);
	map->paths[path].login = sim_lun_login(&map->array->sim, &port);
	map->paths[path].outage_step = world.step;
	reconcile(map);
}

/* Returns whether a command of the caller's key was outstanding on the path. */
static bool disconnect(struct map *map, int index)
{
	struct path *path = &map->paths[index];
	const bool has_command = map->wire != WIRE_IDLE && map->packet.login == path->login;

	if (has_command && map->wire == WIRE_SENT && choose(2)) {
		path->late = map->packet;
		set_timer(map, TIMER_LATE + index, (int32_t)choose(2 * SLOW_MS));
	} else {
		sim_lun_logout(&map->array->sim, path->login);
	}
	if (has_command) {
		map->wire = WIRE_IDLE;
		set_timer(map, TIMER_WIRE, NEVER);
	}
	path->login = 0;
	path->handles_io = false;
	return has_command;
}

void map_fail_path(struct map *map, int path, int32_t duration_ms)
{
	bool had_command;

	if (map->paths[path].login == 0)
		return;
	TRACE("%s path %d: down", map->name, path);
	had_command = disconnect(map, path);
	set_timer(map, TIMER_LOGIN + path, duration_ms);
	reconcile(map);
	if (had_command)
		feed(map, (struct dsm_caller_event){ DSM_CALLER_RESPONSE,
						     .outcome.transport = DSM_TRANSPORT_LOST });
}

/* A new login on the same port has closed the old session, and so has dropped the command. */
static void execute_late(struct map *map, const struct packet *late)
{
	uint8_t data[sizeof(map->data)];
	struct sim_response response;

	if (map_execute(map, late, data, &response))
		TRACE("%s: that command was late", map->name);
	sim_lun_logout(&map->array->sim, late->login);
}

/* A write stays in the LUN's queue until an abort or a reset, even after a flush. */
void map_write(struct map *map, int path)
{
	static const uint8_t cdb[SCSI_CDB_SIZE] = { SCSI_WRITE_10 };
	struct sim_lun *sim = &map->array->sim;
	const uint32_t login = map->paths[path].login;
	uint32_t result;

	if (!map->paths[path].handles_io)
		return;
	result = sim_lun_try(sim, login, &(struct sim_command){ .cdb = cdb });
	TRACE("%s path %d: WRITE: %s", map->name, path, result == SCSI_GOOD ? "queued" : "failed");
	if (result != SCSI_GOOD)
		feed(map, (struct dsm_caller_event){ .kind = DSM_CALLER_SUSPECT });
}

/* ---- the life of a map and of a node ---- */

static void create_map(struct map *map)
{
	map->exists = true;
	dsm_caller_init(&map->caller, &map->storing);
	reset_disk(map);
	reconcile(map);
}

static void destroy_map(struct map *map)
{
	while (map->request_count > 0)
		complete_request(map, -ENOENT);
	for (int timer = TIMER_WIRE; timer <= TIMER_READ; timer++)
		set_timer(map, timer, NEVER);
	map->wire = WIRE_IDLE;
	map->exists = map->is_reading = false;
}

void map_remove(struct map *map, int32_t duration_ms)
{
	TRACE("%s: no map", map->name);
	for (int i = 0; i < PATHS; i++) {
		if (map->paths[i].login != 0)
			disconnect(map, i);
		set_timer(map, TIMER_LOGIN + i, NEVER);
	}
	destroy_map(map);
	map->has_user = false;
	set_timer(map, TIMER_APPEAR, duration_ms);
}

static void on_appear(struct map *map)
{
	const int first = (int)choose(PATHS);

	create_map(map);
	for (int i = 0; i < PATHS; i++)
		set_timer(map, TIMER_LOGIN + i, i == first ? 0 : latency_ms());
}

void map_on_timer(struct map *map, enum map_timer timer)
{
	if (timer == TIMER_WIRE) {
		advance_wire(map);
	} else if (timer == TIMER_STORE) {
		map->stored = map->storing;
		feed(map, (struct dsm_caller_event){ .kind = DSM_CALLER_STORED });
	} else if (timer == TIMER_TICK) {
		feed(map, (struct dsm_caller_event){ .kind = DSM_CALLER_TICK });
	} else if (timer == TIMER_READ && is_cluster_disk(map)) {
		read_periodically(map);
	} else if (timer == TIMER_APPEAR) {
		on_appear(map);
	} else if (timer >= TIMER_LATE) {
		execute_late(map, &map->paths[timer - TIMER_LATE].late);
	} else if (timer >= TIMER_LOGIN) {
		log_in(map, timer - TIMER_LOGIN);
	}
}

static void kill_calls(struct node *node)
{
	for_each_call(call)
		if (call->origin.kind != CALL_NONE && call->node == node)
			call_kill(call);
}

void node_waive_reboot(struct node *node)
{
	TRACE("node %u: the reboot is waived", node->id);
	node->must_reboot = false;
	oracle_forget_keys(node);
	for_each_map(map, node)
		map->had_key = false;
	for_each_map(map, node)
		if (map->exists)
			reconcile(map);
}

/* Sessions survive a restart in the kernel data plane, but not in the engine. */
void node_restart_daemon(struct node *node)
{
	const bool keeps_sessions = choose(2);

	TRACE("node %u: the daemon restarts", node->id);
	kill_calls(node);
	for_each_map(map, node) {
		if (map->exists && keeps_sessions) {
			destroy_map(map);
			create_map(map);
		} else if (map->exists) {
			map_remove(map, latency_ms());
		}
	}
}

void node_reboot(struct node *node)
{
	TRACE("node %u reboots", node->id);
	kill_calls(node);
	for_each_map(map, node) {
		if (map->timers[TIMER_STORE] == NEVER || choose(2))
			map->stored = map->storing;
		if (map->exists)
			map_remove(map, latency_ms());
		map->had_key = false;
		map->storing = map->stored;
	}
	node->must_reboot = node->was_preempted = false;
	oracle_forget_keys(node);
}

void array_restart(struct array *array)
{
	TRACE("LUN %c restarts, and %s its keys", 'a' + array->index,
	      array->sim.aptpl ? "keeps" : "loses");
	sim_lun_power_cycle(&array->sim);
	array->outside_host = 0;
	if (!array->sim.aptpl)
		oracle_on_key_loss(array);
	for_each_node(node)
		for (int i = 0; i < PATHS; i++)
			map_fail_path(&node->maps[array->index], i, (int32_t)choose(SLOW_MS));
}
