/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The model's version of cluster-daemon.h. Each call of cluster.h runs as a coroutine, which yields
 * when the real one would block. The checks follow pathd/reservations/scsi.c.
 *
 * The model is built without AddressSanitizer, which does not follow swapcontext(). A killed call
 * returns through all its frames, so that it frees its memory.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <ucontext.h>

#include "cluster-model.h"

#define STACK_BYTES (256 * 1024)
#define TIMEOUT_MS 20000
#define WAIT_MS 1000 /* shorter than the product's, because each retry costs CPU time */

static ucontext_t scheduler, contexts[CALLS_MAX];
static struct call *current;

static const char *const kind_names[] = {
	[CALL_JOIN] = "join",   [CALL_LEAVE] = "leave",  [CALL_UNFENCE] = "unfence",
	[CALL_FENCE] = "fence", [CALL_CHECK] = "verify",
};

/* ---- processes ---- */

static int32_t *timer_of(const struct call *call)
{
	return &world.timers[CALL_TIMERS + (call - world.calls)];
}

static int run_sequence(struct call *call)
{
	const char *const name = call->map ? call->map->name : NULL;
	static const char *const wwids[LUNS] = { "a", "b", "c" };
	const char *shared[LUNS];
	struct cluster_call arguments = {
		.shared = shared,
		.timeout_ms = TIMEOUT_MS,
		.wait_ms = WAIT_MS,
		.maps = &name,
		.map_count = name != NULL,
		.force = call->force,
		.without_reboot = call->origin.without_reboot,
	};

	for (int i = 0; i < LUNS; i++)
		if (call->shared & 1U << i)
			shared[arguments.shared_count++] = wwids[i];
	if (call->origin.kind == CALL_JOIN)
		return cluster_join(&arguments, &call->fault);
	if (call->origin.kind == CALL_LEAVE)
		return cluster_leave(&arguments, &call->fault);
	if (call->origin.kind == CALL_UNFENCE)
		return cluster_unfence(&arguments, &call->fault);
	if (call->origin.kind == CALL_FENCE)
		return cluster_fence(&arguments, call->victim_id, &call->fault);
	return cluster_check(&arguments, &call->fault);
}

static void run_process(void)
{
	struct call *call = current;

	call->result = run_sequence(call);
	if (call->error)
		call->result = fault_set(&call->fault, call->error, "killed");
	TRACE("node %u, call %u: the %s ends: %s", call->node->id, call->origin.start_step,
	      kind_names[call->origin.kind], call->result == 0 ? "success" : call->fault.text);
	oracle_on_call_end(call);
	call->origin.kind = CALL_NONE;
}

static void create_context(size_t index)
{
	static alignas(16) char stacks[CALLS_MAX][STACK_BYTES];
	ucontext_t *context = &contexts[index];

	getcontext(context);
	context->uc_stack = (stack_t){ .ss_sp = stacks[index], .ss_size = STACK_BYTES };
	context->uc_link = &scheduler;
	makecontext(context, run_process, 0);
}

struct call *call_start(const struct call *wanted)
{
	for_each_call(call) {
		if (call->origin.kind != CALL_NONE)
			continue;
		*call = *wanted;
		call->origin.start_step = ++world.step;
		TRACE("node %u, call %u: %s %s%.0d%s, luns %#x", call->node->id,
		      call->origin.start_step, kind_names[call->origin.kind],
		      call->map ? call->map->name : "", call->victim_id,
		      call->force ? " --force" : "", call->shared);
		create_context((size_t)(call - world.calls));
		*timer_of(call) = world.now_ms;
		oracle_on_call_start(call);
		return call;
	}
	return NULL;
}

void call_resume(struct call *call)
{
	current = call;
	swapcontext(&scheduler, &contexts[call - world.calls]);
}

void call_kill(struct call *call)
{
	call->error = -EPIPE;
	call->is_waiting = false;
	*timer_of(call) = NEVER;
	call_resume(call);
	assert(call->origin.kind == CALL_NONE);
}

struct call *call_of(const struct origin *origin)
{
	for_each_call(call)
		if (call->origin.kind != CALL_NONE && call->origin.start_step == origin->start_step)
			return call;
	return NULL;
}

void call_wake(struct call *call, int reply)
{
	call->is_waiting = false;
	call->reply = reply;
	*timer_of(call) = world.now_ms + latency_ms();
}

int64_t cluster_now_ms(void)
{
	return world.now_ms;
}

void cluster_sleep(int duration_ms)
{
	if (current->error)
		return;
	*timer_of(current) = world.now_ms + duration_ms;
	swapcontext(&contexts[current - world.calls], &scheduler);
}

/* ---- the state of the node ---- */

/* Formatting a message would take much of the model's time. */
static int fail(struct fault *fault, int code)
{
	if (is_tracing)
		return fault_set(fault, code, "%s", strerror(-code));
	fault->text[0] = '\0';
	return fault->code = code;
}

static struct map *find_map(const char *name)
{
	return &current->node->maps[name[1] - 'a'];
}

static enum dsm_disk_state state_of(const struct map *map)
{
	if (!is_cluster_disk(map))
		return DSM_DISK_OFF;
	if (map->node->must_reboot)
		return DSM_DISK_FENCED;
	return map->is_blocked ? DSM_DISK_UNREGISTERED : DSM_DISK_JOINED;
}

static void describe_map(const struct map *map, struct cluster_map *out)
{
	strcpy(out->name, map->name);
	out->is_missing = !map->exists;
	if (out->is_missing)
		return;
	out->wwid[0] = out->lun_id[0] = map->name[1];
	out->state = state_of(map);
	out->was_joined = map->is_joined;
	out->mode = map->is_declared ? CLUSTER_MODE_YES : CLUSTER_MODE_AUTO;
	strcpy(out->initiator, initiator_of(map->node));
	out->key = map->storing.key;
	out->type = is_tgt(map->array) ? SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS : SCSI_PR_TYPE_NONE;
	out->aptpl = forces_aptpl(map) ? CLUSTER_APTPL_ON : CLUSTER_APTPL_KEEP;
	out->checks_at_execution = is_lio(map->array);
	for (uint32_t i = 0; i < PATHS; i++)
		if (map->paths[i].login != 0)
			out->sessions[out->session_count++] = i;
}

int cluster_daemon_list(const char *socket, const char *name, int timeout_ms,
			struct cluster_node *out, struct fault *fault)
{
	const struct node *node = current->node;

	if (current->error)
		return fail(fault, current->error);
	if (name && !find_map(name)->exists)
		return fail(fault, -ENOENT);
	*out = (struct cluster_node){ node->key, node->must_reboot,
				      .maps = calloc(name ? 1 : LUNS, sizeof(*out->maps)) };
	out->host_id = node->list[node->id - 1];
	for (size_t i = 0; i < NODES; i++)
		if (node->list[i] != 0)
			dsm_node_list_add(&out->nodes, node->list[i]);
	for (size_t i = 0; i < LUNS; i++) {
		const struct map *map = &node->maps[node->order[i]];

		if (name ? map == find_map(name) : map->exists || is_cluster_disk(map))
			describe_map(map, &out->maps[out->map_count++]);
	}
	return 0;
}

/* ---- SCSI commands ---- */

int call_reply_of(const struct sim_response *response)
{
	if (response->status == SCSI_GOOD)
		return (int)response->data_length;
	if (response->status == SCSI_RESERVATION_CONFLICT)
		return -EBADE;
	if (response->key == SCSI_KEY_ILLEGAL_REQUEST)
		return -EOPNOTSUPP;
	return response->key == SCSI_KEY_UNIT_ATTENTION ? -EAGAIN : -EIO;
}

static int execute_on_map(struct map *map, const struct cluster_command *command, int timeout_ms)
{
	struct call *call = current;
	struct request request = { .origin = call->origin };

	dsm_caller_decode(command->cdb, command->parameters, SCSI_PR_OUT_BYTES, &request.dsm);
	call->is_waiting = true;
	call->reply_data = command->data;
	map_submit(map, &request);
	cluster_sleep(call->is_waiting ? timeout_ms : 1);
	if (!call->is_waiting)
		return call->reply;
	call->is_waiting = false;
	return -ETIMEDOUT;
}

static int execute_on_path(struct map *map, const struct cluster_command *command, int timeout_ms)
{
	struct path *path = &map->paths[*command->session];
	struct packet packet = { .command.path_id = *command->session,
				 .origin = current->origin,
				 .login = path->login,
				 .is_reset = command->cdb_length == 0 };
	const int32_t delay_ms = latency_ms();
	struct sim_response response;

	if (path->login == 0)
		return -ENOTCONN;
	memcpy(packet.command.cdb, command->cdb, SCSI_CDB_SIZE);
	if (delay_ms == HANG_MS)
		path->outage_step = world.step;
	if (!(current->disks & 1U << map->array->index))
		current->other_maps_ms += MIN_OF(delay_ms, timeout_ms);
	cluster_sleep(MIN_OF(delay_ms, timeout_ms));
	if (delay_ms > timeout_ms || current->error)
		return -ETIMEDOUT;
	if (path->login != packet.login || !map_execute(map, &packet, command->data, &response))
		return -ENODATA;
	return call_reply_of(&response);
}

int cluster_daemon_execute(const char *socket, const char *name,
			   const struct cluster_command *command, int timeout_ms,
			   struct fault *fault)
{
	struct map *map = find_map(name);
	int result;

	if (current->error)
		return fail(fault, current->error);
	if (!map->exists)
		return fail(fault, -ENOENT);
	if (command->cdb[0] != SCSI_PERSISTENT_RESERVE_IN && map->node->must_reboot)
		return fail(fault, -EKEYREVOKED);
	result = (command->session ? execute_on_path : execute_on_map)(map, command, timeout_ms);
	if (current->error)
		result = current->error;
	return result < 0 ? fail(fault, result) : result;
}

/* ---- other methods ---- */

int cluster_daemon_set_joined(const char *socket, const char *name, bool joined, int timeout_ms,
			      struct fault *fault)
{
	struct map *map = find_map(name);

	if (current->error)
		return fail(fault, current->error);
	if (map->node->must_reboot)
		return fail(fault, -EKEYREVOKED);
	if (!joined && map->is_declared)
		return fail(fault, -EPERM);
	if (joined && !map->exists)
		return fail(fault, -EOPNOTSUPP);
	if (joined && map->storing.key != map->node->key)
		return fail(fault, -ENOKEY);
	if (!joined)
		oracle_on_leave_request(current, map);
	cluster_sleep(latency_ms());
	if (!current->error || choose(2))
		map_set_joined(map, joined);
	return current->error ? fail(fault, current->error) : 0;
}

int cluster_daemon_check_unused(const char *socket, const char *name, int timeout_ms,
				struct fault *fault)
{
	if (current->error)
		return fail(fault, current->error);
	return find_map(name)->has_user ? fail(fault, -ETXTBSY) : 0;
}

bool cluster_daemon_can_open(const char *socket, const char *map, int timeout_ms)
{
	return true;
}

int cluster_daemon_waive_reboot(const char *socket, int timeout_ms, struct fault *fault)
{
	if (current->error)
		return fail(fault, current->error);
	node_waive_reboot(current->node);
	return 0;
}

int cluster_daemon_lock(const char *socket, struct fault *fault)
{
	if (current->error)
		return fail(fault, current->error);
	if (current->node->has_lock)
		return fail(fault, -EBUSY);
	current->node->has_lock = true;
	return 0;
}

void cluster_daemon_unlock(int lock)
{
	current->node->has_lock = false;
}
