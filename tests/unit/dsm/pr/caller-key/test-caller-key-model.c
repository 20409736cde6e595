/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Model checker for the caller's key. Several hosts send random PERSISTENT RESERVE commands through
 * their state machines to a simulated LUN, while paths fail and daemons restart. The same commands
 * go to a reference LUN, on which each host has one I_T nexus that never fails.
 *
 * - A command gets the status that the reference returns.
 * - At every step, a path that may handle I/O has exactly the key that the reference has.
 * - When all is quiet, both LUNs have the same keys and reservation, and give the same access.
 *
 * Each seed runs a second time with ports that change their ALUA state, which a host may not know.
 *
 * After a command of unknown outcome, the reference no longer applies. These rules always do:
 * - No path handles I/O with a key that another host has preempted, until the caller registers.
 * - When all paths are back, the paths of each host have the same key.
 * - A command does not time out while a port accepts it, and changes the LUN at most once.
 * - A host reads the reservation before each attempt to move it.
 *
 * usage: test-caller-key-model [SCHEDULES [FIRST-SEED]] | seed NUMBER
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "pathd/dsm-caller-key.h"

#include "unit/dsm/pr/sim-lun.h"

#define HOSTS 3
#define PATHS 3
#define ROUNDS 12
#define STEPS_MAX 3000

enum port_state {
	ACTIVE,
	STANDBY,
	STANDBY_REFUSING, /* this state and the following ones refuse PERSISTENT RESERVE commands */
	UNAVAILABLE,
	OFFLINE,
	TRANSITIONING,
	TRANSITIONING_ATTENTION,
	TRANSITIONING_BUSY,
	PORT_STATES,
};

static const struct sim_response refusals[PORT_STATES] = {
	[STANDBY_REFUSING] = { SCSI_CHECK_CONDITION, 2, .code = 0x040b },
	[UNAVAILABLE] = { SCSI_CHECK_CONDITION, 2, .code = 0x040c },
	[OFFLINE] = { SCSI_CHECK_CONDITION, 2, .code = 0x0412 },
	[TRANSITIONING] = { SCSI_CHECK_CONDITION, 2, .code = 0x040a },
	[TRANSITIONING_ATTENTION] = { SCSI_CHECK_CONDITION, 6, .code = 0x040a },
	[TRANSITIONING_BUSY] = { .status = SCSI_BUSY },
};

struct host {
	struct dsm_caller caller;
	struct dsm_caller_record disk, writing;
	bool storing;
	uint32_t logins[PATHS];     /* 0: down */
	uint32_t unfinished[PATHS]; /* a login that the host has lost, but the target has not */
	struct dsm_reservation_command late[PATHS]; /* its REGISTER, which may still be executed */
	bool preempted[2];                          /* for each of its keys */
	uint32_t reference;                         /* its login to the reference LUN */
	enum port_state ports[PATHS], known_ports[PATHS];
	bool may_move; /* it has read the reservation since its last move */
	uint64_t disturbed_ms;
	enum { WIRE_IDLE, WIRE_SENT, WIRE_EXECUTED } wire;
	uint32_t wire_login;
	struct sim_response response;
	uint8_t data[SCSI_PR_IN_MAX];
	bool calling;
	bool executed; /* the request has reached the LUN */
	uint32_t expected, saved;
	struct dsm_caller_request request;
};

static const char *const names[HOSTS] = { "iqn.a", "iqn.b", "iqn.c" };
static struct host hosts[HOSTS];
static struct sim_lun lun, reference;
static uint64_t seed, random_state, now_ms;
static unsigned int path_count;
static bool verbose, with_alua;
static unsigned int refusal_ms; /* how long a port takes to refuse a command */
/* A command of unknown outcome has been executed: only safety holds until all paths are back. */
static bool uncertain;
/* Host 0 was preempted by host 1, which has the same key. */
static bool migrated;
static struct {
	uint64_t compared, preempted, withdrawn, moved, uncertain, migrations, refused;
} totals;

#define TRACE(...) (verbose ? (void)printf(__VA_ARGS__) : (void)0)
#define CHECK(condition) ((condition) ? (void)0 : violation(#condition, __LINE__))

static void violation(const char *condition, int line)
{
	printf("not ok 1 - seed %" PRIu64 ": line %d: %s\n", seed, line, condition);
	exit(1);
}

static uint32_t choose(uint32_t count)
{
	return sim_choose(&random_state, count);
}

static int number(const struct host *host)
{
	return (int)(host - hosts);
}

/* Each host has two dedicated keys. */
static uint64_t key_of(const struct host *host, unsigned int index)
{
	return (uint64_t)(number(host) + 1) << 4 | index;
}

static uint64_t reference_key(const struct host *host)
{
	return sim_lun_key(&reference, host->reference);
}

static uint32_t code_of(const struct sim_response *response)
{
	return response->status == SCSI_CHECK_CONDITION
		       ? (uint32_t)response->key << 16 | response->code
		       : response->status;
}

/* Returns the result of a command after any unit attentions. */
static uint32_t run(struct sim_lun *on, uint32_t login, const struct sim_command *command)
{
	uint32_t result;

	do
		result = sim_lun_try(on, login, command);
	while (result >> 16 == 6);
	return result;
}

/* Unlike a real write, this does not consume unit attentions. */
static bool may_write(struct sim_lun *on, uint32_t login)
{
	const struct sim_nexus *nexus = sim_lun_nexus(on, login);

	if (on->type == SCSI_PR_TYPE_NONE)
		return true;
	if (scsi_pr_type_shared(on->type))
		return sim_lun_key(on, login) != 0;
	for (size_t i = 0; i < on->registration_count; i++) {
		const struct sim_registration *entry = &on->registrations[i];

		if (entry->holder)
			return entry->port.initiator == nexus->port.initiator &&
			       entry->port.isid == nexus->port.isid &&
			       (!(on->quirks & SIM_KEY_PER_LOGIN) || entry->login == login);
	}
	return false;
}

static uint64_t holder_key(const struct sim_lun *on)
{
	for (size_t i = 0; i < on->registration_count; i++)
		if (on->registrations[i].holder)
			return on->registrations[i].key;
	return 0;
}

/* ---- one host ---- */

static bool accepts_commands(const struct host *host, uint32_t path)
{
	return host->logins[path] && host->ports[path] < STANDBY_REFUSING;
}

static void on_done(struct host *host)
{
	TRACE("host %d: done %d, status %x, expected %x\n", number(host), host->caller.result,
	      host->saved, host->expected);
	host->calling = false;
	if (host->caller.result == -ETIMEDOUT && now_ms > host->disturbed_ms + 10000)
		for (uint32_t i = 0; i < path_count; i++)
			CHECK(!accepts_commands(host, i));
	if (host->caller.result < 0)
		uncertain |= host->executed || host->caller.result == -ENODATA;
	else if (!uncertain)
		CHECK(host->executed && host->saved == host->expected);
	totals.compared += host->caller.result == 0 && !uncertain;
}

static void feed(struct host *host, struct dsm_caller_event event)
{
	uint32_t todo;

	event.now_ms = now_ms;
	todo = dsm_caller_handle(&host->caller, &event);
	if (todo & DSM_CALLER_DO_SAVE)
		host->saved = code_of(&host->response);
	if (todo & DSM_CALLER_DO_SEND) {
		CHECK(host->wire == WIRE_IDLE);
		host->wire = WIRE_SENT;
		host->wire_login = host->logins[host->caller.command.path_id];
		CHECK(host->wire_login != 0);
	}
	if (todo & DSM_CALLER_DO_STORE) {
		CHECK(!host->storing);
		host->storing = true;
		host->writing = host->caller.record;
	}
	if (todo & DSM_CALLER_DO_LOST) {
		TRACE("host %d: key lost\n", number(host));
		CHECK(uncertain || reference_key(host) == 0);
		totals.preempted++;
	}
	if (todo & DSM_CALLER_DO_DONE)
		on_done(host);
}

static void report_paths(struct host *host)
{
	struct dsm_caller_path paths[PATHS];
	size_t count = 0;

	for (uint32_t i = 0; i < path_count; i++)
		if (host->logins[i])
			paths[count++] = (struct dsm_caller_path){
				.id = i,
				.login = host->logins[i],
				.port = lun.quirks & SIM_KEY_PER_LOGIN ? host->logins[i] : i + 1,
				.active = host->known_ports[i] == ACTIVE,
			};
	feed(host,
	     (struct dsm_caller_event){ DSM_CALLER_PATHS, .paths = paths, .path_count = count });
}

static bool has_unconfirmed_port(const struct host *host)
{
	return memchr(host->caller.record.marks, DSM_CALLER_UNCONFIRMED, DSM_CALLER_PATHS_MAX);
}

/* Whether @key is on the LUN only because a path is down, or has not been corrected yet. */
static bool is_leftover(uint64_t key)
{
	return (sim_lun_count(&lun, key) > 0) != (sim_lun_count(&reference, key) > 0);
}

static void execute_on_reference(struct host *host, struct sim_command command)
{
	const struct dsm_caller_request *request = &host->request;
	uint8_t data[SCSI_PR_IN_MAX]; /* the host must get the data of the real LUN */

	CHECK(!host->executed || request->kind == DSM_CALLER_IN);
	host->executed = true;
	command.data_in = data;
	host->expected = run(&reference, host->reference, &command);
	if (request->kind != DSM_CALLER_OUT)
		return;
	/* This RELEASE only reveals the key. Both LUNs get it again, and release at most once. */
	if (request->action == SCSI_PR_RELEASE && request->key != host->caller.record.key &&
	    host->response.status == SCSI_GOOD)
		host->executed = false;
	/* SPC gives a path that is down no way to follow, so the difference is visible to others. */
	if (host->expected != code_of(&host->response) && request->service_key != 0 &&
	    (request->action == SCSI_PR_PREEMPT || request->action == SCSI_PR_PREEMPT_AND_ABORT) &&
	    host->expected == SIM_CONFLICT && host->response.status == SCSI_GOOD &&
	    reference_key(host) == request->key)
		host->expected = SCSI_GOOD;
}

static void note_preempts(struct host *sender)
{
	const struct dsm_caller_request *request = &sender->request;
	const bool all = request->action == SCSI_PR_CLEAR || request->service_key == 0;

	if (request->kind != DSM_CALLER_OUT || sender->response.status != SCSI_GOOD ||
	    request->action == SCSI_PR_RESERVE || request->action == SCSI_PR_RELEASE)
		return;
	if (request->action == SCSI_PR_REGISTER || request->action == SCSI_PR_REGISTER_AND_IGNORE) {
		sender->preempted[request->service_key & 1] &= request->service_key == 0;
		return;
	}
	for (struct host *host = hosts; host < hosts + HOSTS; host++)
		for (unsigned int i = 0; i < 2; i++)
			host->preempted[i] |= host != sender &&
					      (all || request->service_key == key_of(host, i));
}

static void execute(struct host *host)
{
	const struct dsm_reservation_command *sent = &host->caller.command;
	const struct sim_command command = { sent->cdb, sent->data_out, sent->data_out_length,
					     host->data };
	const enum dsm_caller_step step = host->caller.next.step;
	const uint64_t key_before = sim_lun_key(&lun, host->wire_login);
	const bool refused = !accepts_commands(host, sent->path_id);

	if (refused)
		host->response = refusals[host->ports[sent->path_id]];
	else
		CHECK(sim_lun_execute(&lun, host->wire_login, &command, &host->response));
	host->wire = WIRE_EXECUTED;
	TRACE("host %d path %u: step %d, %02x/%d type %d, keys %" PRIx64 " %" PRIx64 ": %x\n",
	      number(host), sent->path_id, step, sent->cdb[0], sent->cdb[1], sent->cdb[2],
	      get_be64(sent->data_out), get_be64(sent->data_out + 8), code_of(&host->response));
	if (refused) {
		totals.refused++;
		now_ms += refusal_ms;
		return;
	}
	if (host->response.status == SCSI_CHECK_CONDITION && host->response.key == 6)
		return;
	CHECK(step != DSM_CALLER_STEP_MOVE || host->may_move);
	if (step == DSM_CALLER_STEP_MOVE || step == DSM_CALLER_STEP_READ_RESERVATION)
		host->may_move = step != DSM_CALLER_STEP_MOVE;
	totals.moved += step == DSM_CALLER_STEP_MOVE;
	totals.withdrawn += step == DSM_CALLER_STEP_UNREGISTER && key_before != 0;
	if (step != DSM_CALLER_STEP_REQUEST)
		return;
	/* If an unconfirmed port is down, a path may have to stay unregistered. */
	uncertain |= key_before == 0 && reference_key(host) != 0 && has_unconfirmed_port(host);
	execute_on_reference(host, command);
	note_preempts(host);
	/* The leftover of an unregistered key keeps an all-registrants reservation in place. */
	uncertain |= scsi_pr_type_all_hold(lun.type) && reference.registration_count == 0 &&
		     lun.registration_count > 0;
}

static void respond(struct host *host)
{
	host->wire = WIRE_IDLE;
	feed(host, (struct dsm_caller_event){
			   DSM_CALLER_RESPONSE, .outcome = sim_outcome(&host->response),
			   .data = host->data, .data_length = host->response.data_length });
}

static void log_in(struct host *host, uint32_t path)
{
	const struct sim_port port = { names[number(host)], path + 1, (uint16_t)(path + 1) };

	host->unfinished[path] = 0;
	host->logins[path] = sim_lun_login(&lun, &port);
	TRACE("host %d path %u: up\n", number(host), path);
}

static void fail_path(struct host *host, uint32_t path)
{
	const bool lost = host->wire != WIRE_IDLE && host->wire_login == host->logins[path];

	TRACE("host %d path %u: down\n", number(host), path);
	if (lost && host->wire == WIRE_SENT && host->caller.next.step == DSM_CALLER_STEP_REGISTER) {
		host->unfinished[path] = host->logins[path];
		host->late[path] = host->caller.command;
	} else {
		sim_lun_logout(&lun, host->logins[path]);
	}
	uncertain |= lost && host->caller.next.step == DSM_CALLER_STEP_REQUEST &&
		     host->request.kind == DSM_CALLER_OUT;
	host->logins[path] = 0;
	report_paths(host);
	if (!lost)
		return;
	host->wire = WIRE_IDLE;
	feed(host, (struct dsm_caller_event){ DSM_CALLER_RESPONSE,
					      .outcome.transport = DSM_TRANSPORT_LOST });
}

static void execute_late(struct host *host, uint32_t path)
{
	const struct dsm_reservation_command *late = &host->late[path];

	TRACE("host %d path %u: late REGISTER\n", number(host), path);
	run(&lun, host->unfinished[path],
	    &(struct sim_command){ late->cdb, late->data_out, late->data_out_length, NULL });
	sim_lun_logout(&lun, host->unfinished[path]);
	host->unfinished[path] = 0;
}

/* Sessions survive a restart in the kernel data plane, but not in the engine. */
static void restart(struct host *host)
{
	const bool new_sessions = choose(2);

	TRACE("host %d: restart\n", number(host));
	if (host->storing && choose(2))
		host->disk = host->writing;
	uncertain |= host->calling && host->request.kind == DSM_CALLER_OUT;
	host->storing = host->calling = false;
	host->wire = WIRE_IDLE;
	dsm_caller_init(&host->caller, &host->disk);
	for (uint32_t i = 0; i < path_count; i++)
		if (host->logins[i] && new_sessions)
			log_in(host, i);
	report_paths(host);
}

static void start_request(struct host *host, struct dsm_caller_request request)
{
	TRACE("host %d: request %d/%d\n", number(host), request.kind, request.action);
	host->request = request;
	host->calling = true;
	host->executed = false;
	feed(host, (struct dsm_caller_event){ DSM_CALLER_REQUEST, .request = &host->request });
}

static struct dsm_caller_request random_request(const struct host *host)
{
	static const uint8_t types[] = { 1, 3, 5, 5, 5, 6, 7, 8 };
	static const uint8_t actions[] = { 0, 0, 6, 6, 1, 1, 1, 2, 2, 4, 4, 4, 5, 3 };
	const uint64_t own = reference_key(host);
	struct dsm_caller_request request = {
		.kind = DSM_CALLER_OUT,
		.action = own || !choose(4) ? actions[choose(ARRAY_SIZE(actions))] : 6 * choose(2),
		.type = reference.type && choose(2) ? reference.type : types[choose(8)],
		.key = choose(10) ? own : 0x99,
	};

	if (!choose(12))
		return (struct dsm_caller_request){ .action = choose(4), .allocation_bytes = 256 };
	if (request.action == 0 || request.action == 6) {
		request.service_key = own && !choose(3) ? 0 : key_of(host, choose(2));
		request.flags = lun.quirks & SIM_NO_OPTIONS ? 0 : choose(2) * SCSI_PR_APTPL;
	} else if (request.action >= 4) {
		request.service_key = choose(8) ? reference_key(&hosts[choose(HOSTS)]) : 0;
	}
	return request;
}

/* ---- the invariants ---- */

static bool allows_io(const struct host *host, uint32_t path)
{
	return host->logins[path] && dsm_caller_allows_io(&host->caller, path, host->logins[path]);
}

static void check_safety(const struct host *host)
{
	const uint64_t key = reference_key(host);
	/* The paths follow a command when its response has arrived. */
	const bool in_flight = host->wire == WIRE_EXECUTED && host->executed && host->calling &&
			       host->caller.next.step == DSM_CALLER_STEP_REQUEST &&
			       !host->caller.next.alone;

	for (uint32_t i = 0; i < path_count; i++) {
		uint64_t actual;

		if (!allows_io(host, i))
			continue;
		actual = sim_lun_key(&lun, host->logins[i]);
		/* The path to which a reservation moves gets no I/O before it may write. */
		if (dsm_caller_is_busy(&host->caller) &&
		    host->caller.next.step == DSM_CALLER_STEP_MOVE &&
		    may_write(&reference, host->reference))
			CHECK(uncertain || may_write(&lun, host->logins[i]));
		CHECK(actual != key_of(host, actual & 1) || !host->preempted[actual & 1]);
		CHECK(uncertain || in_flight || actual == key ||
		      (actual == 0 && has_unconfirmed_port(host)));
	}
}

static void check_quiet(struct host *host)
{
	bool up = false, allowed = false, active = false, active_allowed = false;

	for (uint32_t i = 0; i < path_count; i++) {
		up |= accepts_commands(host, i);
		active |= accepts_commands(host, i) && host->known_ports[i] == ACTIVE;
		if (!allows_io(host, i))
			continue;
		allowed = true;
		active_allowed |= host->known_ports[i] == ACTIVE;
		if (has_unconfirmed_port(host) && sim_lun_key(&lun, host->logins[i]) == 0)
			continue;
		CHECK(may_write(&lun, host->logins[i]) == may_write(&reference, host->reference));
	}
	CHECK((allowed || !up) && (active_allowed || !active) && !host->calling);
	for (uint32_t i = 0; i < path_count; i++) {
		const uint64_t key = host->logins[i] ? sim_lun_key(&lun, host->logins[i]) : 0;

		if (!accepts_commands(host, i))
			continue;
		CHECK(key == reference_key(host) || (key == 0 && has_unconfirmed_port(host)));
		CHECK(allows_io(host, i) || host->caller.record.holder != 0);
	}
	CHECK(!is_leftover(reference_key(host)));
}

/* ---- schedules ---- */

/* A host retries a refusing port indefinitely, so a schedule cannot wait for that timer. */
static bool only_polls(const struct host *host)
{
	const struct dsm_caller *caller = &host->caller;
	bool polls = false;

	for (size_t i = 0; i < caller->path_count; i++) {
		if (caller->paths[i].retry_ms && accepts_commands(host, caller->paths[i].id))
			return false;
		polls |= caller->paths[i].retry_ms != 0;
	}
	return polls && !host->calling && !dsm_caller_is_busy(caller) &&
	       caller->store.state == DSM_CALLER_STORE_DONE;
}

static bool is_working(const struct host *host)
{
	return host->wire != WIRE_IDLE || host->storing ||
	       (host->caller.wake_ms != UINT64_MAX && !only_polls(host));
}

static void advance(struct host *host)
{
	if (host->storing && (host->wire == WIRE_IDLE || choose(2))) {
		const int error = choose(50) ? 0 : -ENOSPC;

		if (!error)
			host->disk = host->writing;
		host->storing = false;
		feed(host, (struct dsm_caller_event){ DSM_CALLER_STORED, .error = error });
	} else if (host->wire == WIRE_SENT) {
		execute(host);
	} else if (host->wire == WIRE_EXECUTED) {
		respond(host);
	} else if (host->caller.wake_ms != UINT64_MAX) {
		now_ms = MAX_OF(now_ms, host->caller.wake_ms);
		feed(host, (struct dsm_caller_event){ .kind = DSM_CALLER_TICK });
	}
}

/* The LUN has executed the command, but reports LOGICAL UNIT COMMUNICATION FAILURE. */
static void fail_response(struct host *host)
{
	TRACE("host %d: unknown outcome\n", number(host));
	host->response = (struct sim_response){ SCSI_CHECK_CONDITION, 2, .code = 0x0800 };
	uncertain |= host->caller.next.step == DSM_CALLER_STEP_REQUEST;
	respond(host);
}

static void disturb_port(struct host *host, uint32_t path)
{
	if (host->wire == WIRE_EXECUTED && !choose(4))
		fail_response(host);
	if (choose(4))
		host->ports[path] = choose(3) ? choose(PORT_STATES) : ACTIVE;
	if (choose(2))
		host->known_ports[path] = host->ports[path];
	TRACE("host %d path %u: port state %d, known as %d\n", number(host), path,
	      host->ports[path], host->known_ports[path]);
	now_ms += choose(1000);
	report_paths(host);
}

static void disturb(struct host *host)
{
	const uint32_t path = choose(path_count);
	const uint32_t kind = choose(8);

	host->disturbed_ms = now_ms;
	if (with_alua && choose(3)) {
		disturb_port(host, path);
	} else if (kind == 0) {
		restart(host);
	} else if (kind == 1) {
		feed(host, (struct dsm_caller_event){ .kind = DSM_CALLER_SUSPECT });
	} else if (host->unfinished[path] && choose(2)) {
		execute_late(host, path);
	} else if (!host->logins[path]) {
		log_in(host, path);
		report_paths(host);
	} else if (kind > 3) {
		fail_path(host, path);
	}
}

static bool is_calling(void)
{
	return hosts[0].calling || hosts[1].calling || hosts[2].calling;
}

/* Runs until all hosts are idle. Faults and one request occur at random points. */
static void settle(unsigned int faults, bool request)
{
	for (unsigned int steps = 0;; steps++) {
		struct host *host = &hosts[choose(HOSTS)];

		CHECK(steps < STEPS_MAX);
		if (faults > 0 && !choose(5)) {
			faults--;
			disturb(host);
		} else if (request && !choose(6)) {
			request = false;
			start_request(host, random_request(host));
		} else if (is_working(host)) {
			advance(host);
		} else if (faults > 0 || request || is_working(&hosts[0]) ||
			   is_working(&hosts[1]) || is_working(&hosts[2])) {
			continue;
		} else {
			break;
		}
		for (size_t i = 0; i < HOSTS; i++)
			check_safety(&hosts[i]);
	}
	CHECK(!is_calling());
}

static void restore_paths(void)
{
	for (struct host *host = hosts; host < hosts + HOSTS; host++) {
		for (uint32_t i = 0; i < path_count; i++) {
			host->ports[i] = host->known_ports[i] = ACTIVE;
			if (!host->logins[i])
				log_in(host, i);
		}
		report_paths(host);
		feed(host, (struct dsm_caller_event){ .kind = DSM_CALLER_SUSPECT });
	}
	settle(0, false);
}

/* After a command of unknown outcome, all paths of a host must at least agree with each other. */
static void check_agreement(void)
{
	totals.uncertain++;
	restore_paths();
	for (struct host *host = hosts; host < hosts + HOSTS; host++) {
		bool allowed = false;

		for (uint32_t i = 0; i < path_count; i++) {
			CHECK(sim_lun_key(&lun, host->logins[i]) ==
			      sim_lun_key(&lun, host->logins[0]));
			allowed |= allows_io(host, i);
		}
		CHECK(allowed || lun.quirks & SIM_KEY_PER_LOGIN);
	}
}

static void call(struct host *host, enum scsi_pr_out action, uint64_t key, uint64_t service_key)
{
	start_request(host, (struct dsm_caller_request){ DSM_CALLER_OUT, action, 5, .key = key,
							 .service_key = service_key });
	settle(0, false);
}

/* A guest moves from host 0 to host 1, which registers the same key and preempts it. */
static void migrate(void)
{
	call(&hosts[0], SCSI_PR_REGISTER, 0, 0x77);
	call(&hosts[0], SCSI_PR_RESERVE, 0x77, 0);
	call(&hosts[1], SCSI_PR_REGISTER_AND_IGNORE, 0, 0x77);
	for (uint32_t i = 0; i < path_count; i++)
		if (choose(2))
			fail_path(&hosts[0], i);
	call(&hosts[1], SCSI_PR_PREEMPT, 0x77, 0x77);
	CHECK(reference_key(&hosts[0]) == 0 && reference_key(&hosts[1]) == 0x77);
	settle(8, false);
	totals.migrations++;
}

static void start_schedule(void)
{
	static const uint32_t targets[] = { 0, SIM_LIO, SIM_TGT };
	const uint32_t quirks = targets[choose(3)];

	path_count = 1 + choose(PATHS);
	TRACE("quirks %x, %u paths\n", quirks, path_count);
	now_ms = 1;
	uncertain = false;
	/* On tgt, a returning path is a new port, which cannot know of a preempt by the same key. */
	migrated = quirks != SIM_TGT && !choose(8);
	sim_lun_init(&lun, quirks);
	sim_lun_init(&reference, quirks);
	for (struct host *host = hosts; host < hosts + HOSTS; host++) {
		memset(&host->disk, 0, offsetof(struct host, data) - offsetof(struct host, disk));
		host->calling = false;
		host->reference = sim_lun_login(&reference,
						&(struct sim_port){ names[number(host)], 1, 1 });
		dsm_caller_init(&host->caller, &host->disk);
		report_paths(host);
	}
	restore_paths();
}

static void run_schedule(bool alua)
{
	with_alua = alua;
	random_state = seed;
	start_schedule();
	if (migrated)
		migrate();
	for (unsigned int round = 0; round < ROUNDS; round++) {
		settle(choose(2) ? choose(8) : 0, !migrated);
		if (uncertain)
			continue;
		CHECK(lun.type == reference.type && holder_key(&lun) == holder_key(&reference));
		for (size_t i = 0; i < HOSTS; i++)
			check_quiet(&hosts[i]);
	}
	if (uncertain)
		check_agreement();
}

/* A configured key with a flag that the LUN rejects must not keep the paths out of service. */
static void check_refused_key(void)
{
	do
		start_schedule();
	while (lun.quirks != SIM_TGT);
	call(&hosts[1], SCSI_PR_REGISTER, 0, 0x77);
	uncertain = true;
	hosts[0].caller.config = (struct dsm_caller_config){ .key = 0x77, .flags = SCSI_PR_APTPL };
	report_paths(&hosts[0]);
	settle(0, false);
	for (uint32_t i = 0; i < path_count; i++)
		CHECK(allows_io(&hosts[0], i));
}

/* Host 0 holds a reservation on path 0 of 3, and host 1 is registered. */
static void start_as_holder(void)
{
	do
		start_schedule();
	while (path_count != PATHS);
	call(&hosts[0], SCSI_PR_REGISTER, 0, 0x77);
	call(&hosts[0], SCSI_PR_RESERVE, 0x77, 0);
	call(&hosts[1], SCSI_PR_REGISTER, 0, 0x88);
}

static void start_read(struct host *host)
{
	start_request(host, (struct dsm_caller_request){ DSM_CALLER_IN, .allocation_bytes = 256 });
}

/* A read or a preempt avoids a port that is known to be inactive, and moves no reservation. */
static void check_inactive_holder(void)
{
	const uint64_t before = totals.refused + totals.moved;

	start_as_holder();
	hosts[0].ports[0] = hosts[0].known_ports[0] = UNAVAILABLE;
	report_paths(&hosts[0]);
	start_read(&hosts[0]);
	settle(0, false);
	call(&hosts[0], SCSI_PR_PREEMPT, 0x77, 0x88);
	CHECK(sim_lun_count(&lun, 0x88) == 0 && totals.refused + totals.moved == before);
}

/* A read waits for the end of a transition, and takes no path out of service. */
static void check_read_during_transition(void)
{
	struct host *host = &hosts[0];

	start_as_holder();
	host->ports[0] = host->ports[1] = host->ports[2] = TRANSITIONING;
	start_read(host);
	for (unsigned int i = 0; i < 30; i++) {
		advance(host);
		CHECK(host->calling && allows_io(host, i % PATHS));
	}
	host->ports[2] = ACTIVE;
	settle(0, false);
	CHECK(host->caller.result == 0);
}

/* After any other error, a read tries each path once and then returns the error. */
static void check_failing_read(void)
{
	struct host *host = &hosts[0];

	start_as_holder();
	start_read(host);
	for (uint32_t i = 0; i < PATHS; i++) {
		CHECK(host->calling && host->caller.command.path_id == i);
		fail_response(host);
	}
	CHECK(!host->calling && host->saved == 0x020800);
}

/* Two ports that take longer than the retry delay to refuse must not starve the third. */
static void check_slow_refusals(void)
{
	start_as_holder();
	refusal_ms = 1500;
	hosts[0].ports[0] = hosts[0].ports[1] = UNAVAILABLE;
	start_read(&hosts[0]);
	settle(0, false);
	call(&hosts[0], SCSI_PR_RELEASE, 0x77, 0);
	CHECK(lun.type == SCSI_PR_TYPE_NONE);
	refusal_ms = 0;
}

/* Another program has registered the key on all paths, and has reserved through path @holder. */
static void check_release_of_unknown_key(uint32_t holder)
{
	struct host *host = &hosts[0];

	do
		start_schedule();
	while (path_count != PATHS);
	uncertain = true;
	for (uint32_t i = 0; i < PATHS; i++)
		while (sim_lun_pr_out(&lun, host->logins[i], SCSI_PR_REGISTER, 0, 0, 0x77) >> 16 ==
		       6)
			continue;
	CHECK(sim_lun_pr_out(&lun, host->logins[holder], SCSI_PR_RESERVE, 5, 0x77, 0) == SCSI_GOOD);
	call(host, SCSI_PR_RELEASE, 0x77, 0);
	CHECK(host->caller.result == 0 && host->saved == SCSI_GOOD);
	CHECK(lun.type == SCSI_PR_TYPE_NONE && sim_lun_count(&lun, 0x77) == PATHS);
}

/*
 * Lets path 1 lose its key after each REGISTER, or lets the LUN reject that command, for ten
 * minutes. Returns the number of attempts.
 */
static unsigned int refuse_registrations(struct host *host, bool rejects)
{
	const uint64_t end_ms = now_ms + 600000;
	unsigned int attempts = 0;

	while (now_ms < end_ms || dsm_caller_is_busy(&host->caller)) {
		const bool registers = host->wire == WIRE_SENT &&
				       host->caller.next.step == DSM_CALLER_STEP_REGISTER;

		attempts += registers;
		CHECK(attempts < 1000 && allows_io(host, 0) && allows_io(host, 2));
		if (registers && rejects) {
			host->response = (struct sim_response){ SCSI_CHECK_CONDITION, 5,
								.code = 0x5504 };
			respond(host);
		} else if (host->wire == WIRE_IDLE && !host->storing && allows_io(host, 1)) {
			sim_lun_pr_out(&lun, host->logins[1], SCSI_PR_REGISTER, 0, 0x77, 0);
			feed(host, (struct dsm_caller_event){ .kind = DSM_CALLER_SUSPECT });
		} else {
			advance(host);
		}
	}
	return attempts;
}

/* A registration without an effect backs off and is reported, but not beyond a path failure. */
static void check_refused_path(bool rejects)
{
	struct host *host = &hosts[0];
	uint64_t failed_ms;

	start_as_holder();
	uncertain = true;
	CHECK(refuse_registrations(host, rejects) <= 30);
	if (allows_io(host, 1)) { /* the last attempt has just completed */
		sim_lun_pr_out(&lun, host->logins[1], SCSI_PR_REGISTER, 0, 0x77, 0);
		feed(host, (struct dsm_caller_event){ .kind = DSM_CALLER_SUSPECT });
		while (dsm_caller_is_busy(&host->caller))
			advance(host);
	}
	CHECK(dsm_caller_is_refused(&host->caller, 1, host->logins[1]));
	failed_ms = now_ms;
	fail_path(host, 2);
	settle(0, false);
	CHECK(allows_io(host, 1) && now_ms <= failed_ms + 2000); /* the store may fail */
	CHECK(!dsm_caller_is_refused(&host->caller, 1, host->logins[1]));
}

/* The configured APTPL bit reaches the LUN without a request, but only with ->overrides_flags. */
static void check_overridden_flags(void)
{
	struct host *host = &hosts[0];

	do
		start_as_holder();
	while (lun.quirks == SIM_TGT);
	for (unsigned int i = 0; i < 3; i++) {
		host->caller.config = (struct dsm_caller_config){ .flags = i < 2 ? SCSI_PR_APTPL
										 : 0,
								  .overrides_flags = i > 0 };
		report_paths(host);
		for (uint32_t path = 0; path < PATHS; path++)
			CHECK(allows_io(host, path));
		settle(0, false);
		CHECK(lun.aptpl == (i == 1) && (host->disk.flags == SCSI_PR_APTPL) == (i == 1));
		CHECK(sim_lun_count(&lun, 0x77) == PATHS && holder_key(&lun) == 0x77);
	}
}

/* New flags do not restore a key whose preempt the host has yet to notice. */
static void check_overridden_flags_after_preempt(void)
{
	struct host *host = &hosts[0];

	do
		start_as_holder();
	while (lun.quirks == SIM_TGT);
	call(&hosts[1], SCSI_PR_PREEMPT, 0x88, 0x77);
	host->caller.config = (struct dsm_caller_config){ .flags = SCSI_PR_APTPL,
							  .overrides_flags = true };
	report_paths(host);
	settle(0, false);
	CHECK(sim_lun_count(&lun, 0x77) == 0 && host->caller.record.key == 0 && !lun.aptpl);
}

/* Schedules beyond the default count that have found a bug. */
static const uint64_t known_seeds[] = {
	99220, /* the holder unregisters with an unknown outcome, and its port then refuses */
};

static void check_fixed_schedules(void)
{
	check_refused_key();
	check_inactive_holder();
	check_read_during_transition();
	check_failing_read();
	check_slow_refusals();
	check_refused_path(false);
	check_refused_path(true);
	check_overridden_flags();
	check_overridden_flags_after_preempt();
	for (uint32_t i = 0; i < 10 * PATHS; i++) /* the target is random */
		check_release_of_unknown_key(i % PATHS);
	for (size_t i = 0; i < ARRAY_SIZE(known_seeds); i++) {
		seed = known_seeds[i];
		run_schedule(true);
	}
}

int main(int argc, char **argv)
{
	uint64_t first = argc > 2 ? strtoull(argv[2], NULL, 0) : 1;
	uint64_t count = argc > 1 ? strtoull(argv[1], NULL, 0) : 20000;

	verbose = argc > 2 && strcmp(argv[1], "seed") == 0;
	if (!verbose)
		check_fixed_schedules();
	for (seed = first; seed < first + (verbose ? 1 : count); seed++) {
		run_schedule(false);
		run_schedule(true);
	}
	printf("ok 1 - %" PRIu64 " schedules: %" PRIu64 " commands compared, %" PRIu64
	       " keys lost, %" PRIu64 " registrations removed, %" PRIu64
	       " reservations moved, %" PRIu64 " migrations, %" PRIu64 " commands refused, %" PRIu64
	       " ended uncertain\n",
	       seed - first, totals.compared, totals.preempted, totals.withdrawn, totals.moved,
	       totals.migrations, totals.refused, totals.uncertain);
	return 0;
}
