/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The simulated cluster: does for each node what pathd/reservations does in the daemon. */
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "pathd/scsi-cdb.h"

#include "cluster-fixture.h"

static const char *const initiators[NODES] = {
	"iqn.2026-01.org.example:node1",
	"iqn.2026-01.org.example:node2",
	"iqn.2026-01.org.example:node3",
};

/* ---- the world ---- */

struct world *world_new(void)
{
	struct world *world = calloc(1, sizeof(*world));

	for (size_t node = 0; node < NODES; node++)
		for (size_t lun = 0; lun < LUNS; lun++)
			world->hosts[node].luns[lun].machine = malloc(dsm_reservation_size());
	return world;
}

void world_free(struct world *world)
{
	for (size_t node = 0; node < NODES; node++)
		for (size_t lun = 0; lun < LUNS; lun++)
			free(world->hosts[node].luns[lun].machine);
	free(world);
}

static void stop_timers(struct host_lun *own)
{
	own->tick_ms = own->stored_ms = own->flight.at_ms = NEVER;
	own->login_ms[0] = own->login_ms[1] = NEVER;
}

static void reset_host(struct host *host)
{
	struct dsm_reservation *machines[LUNS];

	for (size_t lun = 0; lun < LUNS; lun++)
		machines[lun] = host->luns[lun].machine;
	memset(host, 0, sizeof(*host));
	memset(host->link_up, true, sizeof(host->link_up));
	strcpy(host->boot_id, "first boot");
	host->run_ms = host->knows_fenced_ms = host->off_ms = NEVER;
	for (size_t lun = 0; lun < LUNS; lun++) {
		host->luns[lun].machine = machines[lun];
		host->luns[lun].attached = true;
		stop_timers(&host->luns[lun]);
	}
}

void world_reset(struct world *world, uint64_t seed)
{
	memset(world, 0, offsetof(struct world, tables));
	world->now_ms = 1000;
	world->random = seed;
	world->broken = NULL;
	for (size_t node = 0; node < NODES; node++)
		reset_host(&world->hosts[node]);
}

void world_create_luns(struct world *world)
{
	for (size_t lun = 0; lun < LUNS; lun++)
		for (size_t gateway = 0; gateway < GATEWAYS; gateway++)
			sim_lun_init(&world->tables[lun][gateway], world->quirks[array_of(lun)]);
}

uint32_t world_choose(struct world *world, uint32_t count)
{
	return sim_choose(&world->random, count);
}

struct sim_lun *world_table(struct world *world, size_t lun, size_t gateway)
{
	return &world->tables[lun][world->separate_keys && array_of(lun) == 1 ? gateway : 0];
}

void world_trace(const struct world *world, size_t node, const char *format, ...)
{
	va_list arguments;

	if (!world->trace)
		return;
	printf("%8" PRIu64 "  node %zu: ", world->now_ms, node + 1);
	va_start(arguments, format);
	vprintf(format, arguments);
	va_end(arguments);
	putchar('\n');
}

/* Most delays are short, but some are long enough for another node to complete a whole fence. */
static uint64_t choose_due_ms(struct world *world)
{
	static const uint16_t delays_ms[] = { 1, 1, 1, 1, 1, 1, 1, 2, 2, 2, 3, 5, 8, 20, 150, 700 };

	return world->now_ms +
	       (world->slow ? delays_ms[world_choose(world, ARRAY_SIZE(delays_ms))] : 1);
}

/* ---- driving a state machine ---- */

const struct dsm_reservation_record *host_record(const struct host *host, size_t lun)
{
	struct dsm_reservation_view view;

	if (!host->luns[lun].dsm.pr)
		return &host->luns[lun].disk;
	dsm_reservation_view(host->luns[lun].dsm.pr, &view);
	return view.record;
}

static void send_command(struct world *world, size_t node, size_t lun)
{
	struct host_lun *own = &world->hosts[node].luns[lun];
	struct flight *flight = &own->flight;

	flight->command = *dsm_reservation_command(own->dsm.pr);
	flight->gateway = flight->command.path_id - 1;
	flight->login = own->logins[flight->gateway];
	flight->executed = false;
	flight->data_length = 0;
	flight->at_ms = choose_due_ms(world);
	oracle_on_send(world, node, lun);
}

static void feed(struct world *world, size_t node, size_t lun, struct dsm_reservation_event *event)
{
	struct host *host = &world->hosts[node];
	struct host_lun *own = &host->luns[lun];
	struct dsm_reservation_view view;
	uint32_t todo;

	event->now_ms = world->now_ms;
	todo = dsm_reservation_handle(own->dsm.pr, event);
	if (todo & DSM_RESERVATION_DO_LOG && world->trace) {
		dsm_reservation_view(own->dsm.pr, &view);
		world_trace(world, node, "LUN %zu is %s: %s", lun,
			    dsm_reservation_state_name(view.state), view.reason);
	}
	for (size_t gateway = 0; gateway < GATEWAYS && todo & DSM_RESERVATION_DO_UPDATE_IO;
	     gateway++)
		own->enabled[gateway] =
			own->logins[gateway] != 0 &&
			dsm_reservation_allows_io(own->dsm.pr, (uint32_t)gateway + 1,
						  own->logins[gateway] * 2 + gateway);
	if (!dsm_reservation_wake(own->dsm.pr, &own->tick_ms))
		own->tick_ms = NEVER;
	if (todo & DSM_RESERVATION_DO_SEND)
		send_command(world, node, lun);
	if (todo & DSM_RESERVATION_DO_DONE)
		own->done_ms = world->now_ms;
	if (todo & DSM_RESERVATION_DO_STORE) {
		own->storing = *host_record(host, lun);
		own->stored_ms = choose_due_ms(world);
		oracle_on_store(world, node, lun);
	}
	own->dsm.reachable = (own->logins[0] | own->logins[1]) != 0 &&
			     !host->stalled[array_of(lun)];
	dsm_cluster_touch(&host->cluster, &own->dsm);
	host->run_ms = MIN_OF(host->run_ms, world->now_ms + world->lag_ms);
}

static void feed_kind(struct world *world, size_t node, size_t lun,
		      enum dsm_reservation_event_kind kind)
{
	feed(world, node, lun, &(struct dsm_reservation_event){ .kind = kind });
}

static void read_config(struct world *world, size_t node, size_t lun,
			struct dsm_reservation_config *out)
{
	const uint32_t quirks = world->quirks[array_of(lun)];
	struct host *host = &world->hosts[node];

	memset(out, 0, sizeof(*out));
	out->key = key_of(node);
	out->reserve = out->join = true;
	out->check_interval_ms = CHECK_MS;
	out->command_timeout_ms = 20000;
	out->boot_id = host->boot_id;
	out->checks_at_execution = out->access_by_name = quirks & SIM_ABORT_IGNORED;
	out->preempt_keeps_sender = quirks & SIM_SENDER_STAYS;
	out->preempt_keeps_holder = !(quirks & SIM_SENDER_GOES);
	out->preempt_reports_clear = quirks & SIM_PREEMPT_IS_CLEAR;
	out->hides_aptpl_keys = quirks & SIM_HIDES_APTPL_KEYS;
	if (quirks & SIM_SENDER_STAYS)
		out->type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
	dsm_cluster_fill_config(&host->cluster, &host->luns[lun].dsm, out);
}

static void add_lun(struct world *world, size_t node, size_t lun)
{
	struct host *host = &world->hosts[node];
	struct host_lun *own = &host->luns[lun];

	if (own->added)
		return;
	own->added = true;
	own->dsm = (struct dsm_cluster_lun){ .optional = world->optional && array_of(lun) == 1,
					     .was_plain = own->was_plain };
	dsm_cluster_add(&host->cluster, &own->dsm);
}

static void create_machine(struct world *world, size_t node, size_t lun)
{
	struct host *host = &world->hosts[node];
	struct host_lun *own = &host->luns[lun];

	add_lun(world, node, lun);
	own->dsm.pr = own->machine;
	if (lun == ARBITER)
		dsm_cluster_set_arbiter(&host->cluster, &own->dsm);
	read_config(world, node, lun, &own->config);
	memset(own->machine, 0, dsm_reservation_size());
	dsm_reservation_init(own->machine, &own->config, &own->disk, world->now_ms);
}

/* ---- SCSI commands ---- */

static bool execute(struct world *world, size_t node, size_t lun)
{
	struct flight *flight = &world->hosts[node].luns[lun].flight;
	struct sim_lun *table = world_table(world, lun, flight->gateway);
	const struct dsm_reservation_command *command = &flight->command;
	struct sim_response response = { .status = SCSI_GOOD };
	bool had_key[NODES] = { false };

	for (size_t each = 0; each < NODES && command->data_out_length > 0; each++)
		had_key[each] = oracle_has_key(world, each, lun);
	if (command->reset
		    ? !sim_lun_reset(table, flight->login)
		    : !sim_lun_execute(table, flight->login,
				       &(struct sim_command){ command->cdb, command->data_out,
							      command->data_out_length,
							      world->data[node][lun] },
				       &response))
		return false;
	flight->outcome = sim_outcome(&response);
	flight->data_length = response.data_length;
	if (world->trace)
		world_trace(world, node, "LUN %zu gateway %zu: %02x/%02x %04x %04x: %02x %x/%04x",
			    lun, flight->gateway, command->cdb[0], command->cdb[1],
			    get_be16(command->data_out + 6), get_be16(command->data_out + 14),
			    response.status, response.key, response.code);
	oracle_on_executed(world, node, lun, had_key);
	return true;
}

static void note_unknown_outcome(struct host *host, size_t lun)
{
	host->may_suspect_fence |= lun == ARBITER &&
				   host->luns[lun].flight.command.data_out_length > 0;
}

static void on_flight(struct world *world, size_t node, size_t lun)
{
	struct host *host = &world->hosts[node];
	struct flight *flight = &host->luns[lun].flight;
	bool lost;

	if (flight->executed) {
		flight->at_ms = NEVER;
		feed(world, node, lun,
		     &(struct dsm_reservation_event){ .kind = DSM_RESERVATION_RESPONSE,
						      .outcome = flight->outcome,
						      .data = world->data[node][lun],
						      .data_length = flight->data_length });
		return;
	}
	flight->executed = true;
	flight->at_ms = choose_due_ms(world);
	lost = world->faulty && world_choose(world, 64) == 0;
	if (host->stalled[array_of(lun)] || (lost && world_choose(world, 2)) ||
	    !execute(world, node, lun) || lost) {
		flight->outcome = (struct dsm_outcome){ .transport = DSM_TRANSPORT_TIMEOUT };
		flight->at_ms = world->now_ms + flight->command.timeout_ms;
		note_unknown_outcome(host, lun);
	}
}

/* The connection fails. The target may or may not have executed the command. */
static void lose_command(struct world *world, size_t node, size_t lun)
{
	struct flight *flight = &world->hosts[node].luns[lun].flight;

	if (flight->at_ms == NEVER)
		return;
	if (!flight->executed && world_choose(world, 2))
		execute(world, node, lun);
	flight->executed = true;
	flight->outcome = (struct dsm_outcome){ .transport = DSM_TRANSPORT_LOST };
	flight->at_ms = world->now_ms;
	note_unknown_outcome(&world->hosts[node], lun);
}

/* ---- paths ---- */

static void report_path(struct world *world, size_t node, size_t lun, size_t gateway, bool adopted)
{
	struct host_lun *own = &world->hosts[node].luns[lun];
	struct dsm_reservation_event event = {
		.kind = DSM_RESERVATION_PATH_UP,
		.path = { .id = (uint32_t)gateway + 1,
			  .nexus = own->logins[gateway] * 2 + (uint32_t)gateway,
			  .initiator = initiators[node],
			  .isid = { 0x80, 0, 0, 0, 0, (uint8_t)gateway },
			  .has_relative_port = true,
			  .relative_port = (uint16_t)(gateway + 1),
			  .gateway = (uint32_t)gateway + 1,
			  .adopted = adopted },
	};

	if (own->plain) {
		add_lun(world, node, lun);
		own->dsm.plain.mode = own->unmapped ? DSM_PLAIN_NO_MAP : DSM_PLAIN_MAY_JOIN;
		own->tick_ms = choose_due_ms(world);
		return;
	}
	if (!own->dsm.pr)
		create_machine(world, node, lun);
	own->enabled[gateway] = false;
	feed(world, node, lun, &event);
}

static void log_in(struct world *world, size_t node, size_t lun, size_t gateway)
{
	struct host_lun *own = &world->hosts[node].luns[lun];
	const struct sim_port port = { initiators[node], 0x800000000000 + gateway,
				       (uint16_t)(gateway + 1) };

	own->login_ms[gateway] = NEVER;
	if ((own->logins[0] | own->logins[1]) == 0)
		own->closed_ms = world->now_ms;
	own->logins[gateway] = sim_lun_login(world_table(world, lun, gateway), &port);
	world_trace(world, node, "LUN %zu gateway %zu is up", lun, gateway);
	report_path(world, node, lun, gateway, false);
}

static void log_out(struct world *world, size_t node, size_t lun, size_t gateway)
{
	struct host_lun *own = &world->hosts[node].luns[lun];

	own->login_ms[gateway] = NEVER;
	if (own->logins[gateway] == 0)
		return;
	own->must_stay_out &= own->disk.use == DSM_USE_PREEMPTED;
	if (own->flight.gateway == gateway)
		lose_command(world, node, lun);
	sim_lun_logout(world_table(world, lun, gateway), own->logins[gateway]);
	own->logins[gateway] = 0;
	own->enabled[gateway] = false;
	if (own->dsm.pr)
		feed(world, node, lun,
		     &(struct dsm_reservation_event){ .kind = DSM_RESERVATION_PATH_DOWN,
						      .path.id = (uint32_t)gateway + 1 });
}

static void schedule_logins(struct world *world, size_t node)
{
	struct host *host = &world->hosts[node];

	for (size_t lun = 0; lun < LUNS && host->running; lun++)
		for (size_t gateway = 0; gateway < GATEWAYS; gateway++)
			if (host->luns[lun].attached && !host->luns[lun].masked &&
			    host->link_up[array_of(lun)][gateway] &&
			    host->luns[lun].logins[gateway] == 0 &&
			    host->luns[lun].login_ms[gateway] == NEVER)
				host->luns[lun].login_ms[gateway] = choose_due_ms(world);
}

/* ---- LUNs that are not cluster disks ---- */

void host_declare(struct world *world, size_t node, size_t lun)
{
	struct host_lun *own = &world->hosts[node].luns[lun];

	if (!own->plain || own->unmapped || !world->hosts[node].running ||
	    (own->logins[0] | own->logins[1]) == 0)
		return;
	world_trace(world, node, "LUN %zu becomes a cluster disk", lun);
	own->plain = false;
	own->closed_ms = world->now_ms;
	for (size_t gateway = 0; gateway < GATEWAYS; gateway++)
		if (own->logins[gateway] != 0)
			report_path(world, node, lun, gateway, false);
}

static void read_plain_keys(struct world *world, size_t node, size_t lun)
{
	struct host *host = &world->hosts[node];
	struct host_lun *own = &host->luns[lun];
	struct dsm_node_list nodes = { 0 };

	own->tick_ms = world->now_ms + CHECK_MS;
	if ((own->logins[0] | own->logins[1]) == 0 || host->stalled[array_of(lun)])
		return;
	for (size_t other = 0; other < NODES; other++)
		if (oracle_has_key(world, other, lun))
			dsm_node_list_add(&nodes, (uint16_t)(other + 1));
	own->available |= nodes.count == 0;
	own->was_plain |= nodes.count == 0 && !own->unmapped &&
			  dsm_cluster_sees_fences(&host->cluster);
	own->dsm.was_plain = own->was_plain;
	own->dsm.plain.nodes = nodes;
	own->dsm.plain.read_ms = world->now_ms;
	if (own->added)
		dsm_cluster_touch(&host->cluster, &own->dsm);
	host->run_ms = world->now_ms;
	if (nodes.count > 0 && host->cluster.reboot != DSM_REBOOT_KEYS_LOST)
		host_declare(world, node, lun);
}

/* ---- the coordinator ---- */

static void feed_from_cluster(struct world *world, size_t node, size_t lun,
			      struct dsm_reservation_event *event)
{
	uint32_t absent[GATEWAYS];

	event->absent_gateways = absent;
	for (uint32_t gateway = 0; gateway < GATEWAYS; gateway++)
		if (world->hosts[node].luns[lun].logins[gateway] == 0)
			absent[event->absent_gateway_count++] = gateway + 1;
	feed(world, node, lun, event);
}

static void update_config(struct world *world, size_t node, size_t lun)
{
	struct host_lun *own = &world->hosts[node].luns[lun];
	struct dsm_reservation_config config;

	read_config(world, node, lun, &config);
	if (memcmp(&config, &own->config, sizeof(config)) == 0)
		return;
	memcpy(&own->config, &config, sizeof(config));
	feed_kind(world, node, lun, DSM_RESERVATION_CONFIG);
}

static void broadcast(struct world *world, size_t node, enum dsm_reservation_event_kind kind)
{
	for (size_t lun = 0; lun < LUNS; lun++) {
		struct host_lun *own = &world->hosts[node].luns[lun];

		if (own->dsm.pr)
			feed_kind(world, node, lun, kind);
		else
			dsm_reservation_update_record(&own->disk, kind);
	}
}

static void on_missing(struct host_lun *own, const struct dsm_cluster_command *command)
{
	if (command->request.op != DSM_RESERVATION_FENCE)
		return;
	if (own->disk.use == DSM_USE_OPEN)
		own->disk.use = DSM_USE_CLOSED;
	if (own->storing.use == DSM_USE_OPEN)
		own->storing.use = DSM_USE_CLOSED;
}

static void update_absent_luns(struct host *host)
{
	for (size_t lun = 0; lun < LUNS; lun++) {
		struct host_lun *own = &host->luns[lun];
		const bool *link_up = host->link_up[array_of(lun)];
		const bool absent = own->masked && link_up[0] && link_up[1];

		if (own->added && absent != own->dsm.absent)
			dsm_cluster_touch(&host->cluster, &own->dsm);
		own->dsm.absent = absent;
		own->dsm.seen_nodes = own->disk.seen_nodes;
	}
}

static void find_user(struct host *host, size_t lun, bool on_all_luns)
{
	host->luns[lun].dsm.found = DSM_OLD_USERS_NONE;
	host->luns[lun].dsm.user = "in use";
	for (size_t each = 0; each < LUNS; each++)
		if ((each == lun || on_all_luns) && !host->luns[each].plain &&
		    host->luns[each].user != USER_NONE)
			host->luns[lun].dsm.found = DSM_OLD_USERS_FOUND;
}

static void run_cluster(struct world *world, size_t node)
{
	struct host *host = &world->hosts[node];
	struct dsm_cluster_action action;

	update_absent_luns(host);
	for (int count = 0; dsm_cluster_next(&host->cluster, world->now_ms, &action); count++) {
		const size_t lun =
			action.lun ? (size_t)(container_of(action.lun, struct host_lun, dsm) -
					      host->luns)
				   : 0;

		if (count == 1000) {
			oracle_fail(world, node, "the coordinator does not stop");
			return;
		}
		if (world->trace)
			world_trace(world, node, "action %d on LUN %zu: event %d, result %d %s",
				    action.kind, lun, action.event.kind, action.result,
				    action.text ? action.text : "");
		if (action.result < 0 && action.command)
			container_of(action.command, struct host_command, dsm)->result =
				action.result;
		oracle_on_action(world, node, &action);
		if (action.kind == DSM_CLUSTER_FEED)
			feed_from_cluster(world, node, lun, &action.event);
		else if (action.kind == DSM_CLUSTER_CONFIGURE)
			update_config(world, node, lun);
		else if (action.kind == DSM_CLUSTER_STORE)
			host->roster = host->cluster.roster;
		else if (action.kind == DSM_CLUSTER_READ_KEYS)
			host->luns[lun].tick_ms = choose_due_ms(world);
		else if (action.kind == DSM_CLUSTER_DECLARE)
			host_declare(world, node, lun);
		else if (action.kind == DSM_CLUSTER_FIND_USER)
			find_user(host, lun, action.command && lun == ARBITER);
		else if (action.kind == DSM_CLUSTER_BROADCAST)
			broadcast(world, node, action.event.kind);
		else if (action.kind == DSM_CLUSTER_MISSING)
			on_missing(&host->luns[lun], action.command);
		else if (action.kind == DSM_CLUSTER_DONE)
			container_of(action.command, struct host_command, dsm)->running = false;
	}
	host->reboot = host->cluster.reboot;
	host->run_ms = host->cluster.wake_ms;
}

struct host_command *host_submit(struct world *world, size_t node,
				 const struct dsm_reservation_request *request, size_t lun)
{
	struct host *host = &world->hosts[node];
	struct host_command *command = host->commands;

	while (command < host->commands + COMMANDS && command->running)
		command++;
	if (!host->running || command == host->commands + COMMANDS ||
	    (lun != ALL_LUNS && !host->luns[lun].dsm.pr))
		return NULL;
	*command = (struct host_command){
		.dsm = { .request = *request,
			 .only_if_unused = request->op == DSM_RESERVATION_LEAVE,
			 .lun = lun == ALL_LUNS ? NULL : &host->luns[lun].dsm },
		.running = true,
		.started_ms = world->now_ms,
	};
	world_trace(world, node, "command %d for LUN %zu, node %u", request->op, lun,
		    reservation_key_node(request->key));
	dsm_cluster_submit(&host->cluster, &command->dsm, world->now_ms);
	oracle_on_submit(world, node, command);
	host->run_ms = world->now_ms;
	return command;
}

/* ---- events ---- */

void host_start(struct world *world, size_t node)
{
	struct host *host = &world->hosts[node];

	if (host->running)
		return;
	world_trace(world, node, "starts");
	host->running = true;
	if (host->off_ms != NEVER)
		host->booted_ms = world->now_ms;
	host->off_ms = NEVER;
	dsm_cluster_init(&host->cluster, host->boot_id);
	dsm_cluster_require_reboot(&host->cluster, host->reboot);
	if (world->listed)
		dsm_cluster_set_nodes(&host->cluster,
				      &(struct dsm_node_list){ .count = NODES + world->diskless,
							       .nodes = { 1, 2, 3, 4 } });
	dsm_cluster_configure(&host->cluster, true, &host->roster, &host->luns[ARBITER].disk,
			      world->now_ms);
	for (size_t lun = 0; lun < LUNS; lun++) {
		struct host_lun *own = &host->luns[lun];

		if (lun != ARBITER && own->attached && own->disk.key != 0 &&
		    own->disk.intent != DSM_RESERVATION_UNREGISTERED)
			add_lun(world, node, lun);
		own->enabled[0] = own->enabled[1] = false;
		for (size_t gateway = 0; gateway < GATEWAYS; gateway++)
			if (own->logins[gateway] != 0)
				report_path(world, node, lun, gateway, true);
	}
	schedule_logins(world, node);
}

void host_set_database_fails(struct world *world, size_t node, bool fails)
{
	struct host *host = &world->hosts[node];

	if (host->database_fails == fails)
		return;
	world_trace(world, node, "its database %s", fails ? "fails" : "works");
	host->database_fails = fails;
	host->database_roster = host->roster;
	for (size_t lun = 0; lun < LUNS; lun++)
		host->luns[lun].database = host->luns[lun].disk;
}

static int store_record(const struct host *host, struct host_lun *own)
{
	if (host->database_fails &&
	    dsm_reservation_needs_database(own->machine, &own->storing, &own->disk))
		return -ENOSPC;
	own->disk = own->storing;
	return 0;
}

/* Set ->disk to what the next daemon finds. */
static void reload_records(struct world *world, size_t node, bool has_run_state)
{
	struct host *host = &world->hosts[node];

	if (!host->database_fails)
		return;
	if (!has_run_state) {
		oracle_on_run_state_lost(world, node);
		host->roster = host->database_roster;
	}
	for (size_t lun = 0; lun < LUNS; lun++) {
		struct dsm_reservation_record record = host->luns[lun].database;

		if (has_run_state)
			dsm_reservation_merge_record(&record, &host->luns[lun].disk);
		host->luns[lun].disk = record;
	}
	if (!has_run_state)
		oracle_check(world);
}

static void drop_machine(struct world *world, size_t node, size_t lun)
{
	struct host_lun *own = &world->hosts[node].luns[lun];

	lose_command(world, node, lun);
	if (own->stored_ms != NEVER && world_choose(world, 2))
		store_record(&world->hosts[node], own);
	stop_timers(own);
	own->dsm.pr = NULL;
	own->added = false;
}

void host_crash(struct world *world, size_t node)
{
	struct host *host = &world->hosts[node];
	const struct dsm_reservation_record *stored = &host->luns[ARBITER].disk;

	world_trace(world, node, "stops");
	oracle_on_crash(world, node);
	host->running = false;
	host->run_ms = NEVER;
	for (size_t lun = 0; lun < LUNS; lun++)
		drop_machine(world, node, lun);
	for (size_t i = 0; i < COMMANDS; i++)
		host->commands[i].running = false;
	reload_records(world, node, true);
	host->intent = stored->intent;
	/* The next daemon cannot tell who made the registrations that were not confirmed yet. */
	host->may_suspect_fence |= stored->unconfirmed > 0 ||
				   (stored->key != 0 && !stored->confirmed);
}

void host_power_off(struct world *world, size_t node)
{
	struct host *host = &world->hosts[node];

	host_crash(world, node);
	world_trace(world, node, "is off");
	host->reboot = DSM_REBOOT_NONE;
	host->off_ms = MIN_OF(host->off_ms, world->now_ms);
	for (size_t lun = 0; lun < LUNS; lun++) {
		host->luns[lun].user = USER_NONE;
		host->luns[lun].available = host->luns[lun].was_plain = false;
	}
	for (size_t lun = 0; lun < LUNS; lun++)
		for (size_t gateway = 0; gateway < GATEWAYS; gateway++)
			log_out(world, node, lun, gateway);
	snprintf(host->boot_id, sizeof(host->boot_id), "boot at %" PRIu64, world->now_ms);
	reload_records(world, node, false);
}

void host_set_link(struct world *world, size_t node, size_t array, size_t gateway, bool up)
{
	if (world->hosts[node].link_up[array][gateway] != up)
		world_trace(world, node, "link %zu to array %zu is %s", gateway, array,
			    up ? "up" : "down");
	world->hosts[node].link_up[array][gateway] = up;
	for (size_t lun = 0; lun < LUNS && !up; lun++)
		if (array_of(lun) == array)
			log_out(world, node, lun, gateway);
	schedule_logins(world, node);
}

void host_set_stalled(struct world *world, size_t node, size_t array, bool stalled)
{
	if (world->hosts[node].stalled[array] == stalled)
		return;
	world_trace(world, node, "array %zu %s", array, stalled ? "stalls" : "responds");
	world->hosts[node].stalled[array] = stalled;
	for (size_t lun = 0; lun < LUNS; lun++)
		if (world->hosts[node].luns[lun].dsm.pr)
			feed_kind(world, node, lun, DSM_RESERVATION_TICK);
}

void host_set_attached(struct world *world, size_t node, size_t lun, bool attached)
{
	struct host *host = &world->hosts[node];
	struct host_lun *own = &host->luns[lun];

	if (own->attached == attached)
		return;
	world_trace(world, node, "%s LUN %zu", attached ? "attaches" : "detaches", lun);
	own->attached = attached;
	if (!attached) {
		own->user = USER_NONE;
		if (own->added) {
			dsm_cluster_remove(&host->cluster, &own->dsm);
			host->run_ms = world->now_ms;
		}
		own->storing = own->disk = *host_record(host, lun); /* the daemon still stores it */
		drop_machine(world, node, lun);
		for (size_t gateway = 0; gateway < GATEWAYS; gateway++)
			log_out(world, node, lun, gateway);
		for (size_t i = 0; i < COMMANDS; i++)
			host->commands[i].must_cover[lun] = false;
	}
	schedule_logins(world, node);
}

void host_retire(struct world *world, size_t node, size_t lun)
{
	struct host_lun *own = &world->hosts[node].luns[lun];

	host_set_attached(world, node, lun, false);
	own->storing = own->disk = (struct dsm_reservation_record){ 0 };
	own->plain = true;
	host_set_attached(world, node, lun, true);
}

void host_set_masked(struct world *world, size_t node, size_t lun, bool masked)
{
	if (world->hosts[node].luns[lun].masked == masked)
		return;
	world_trace(world, node, "LUN %zu is %s", lun, masked ? "masked" : "presented");
	world->hosts[node].luns[lun].masked = masked;
	for (size_t gateway = 0; gateway < GATEWAYS && masked; gateway++)
		log_out(world, node, lun, gateway);
	schedule_logins(world, node);
}

/* The administrator keeps all users stopped meanwhile. */
static bool runs_override(const struct host *host)
{
	for (size_t i = 0; i < COMMANDS; i++)
		if (host->commands[i].running && host->commands[i].dsm.without_reboot)
			return true;
	return false;
}

void host_set_mounted(struct world *world, size_t node, size_t lun, bool mounted)
{
	struct host_lun *own = &world->hosts[node].luns[lun];
	const bool available = own->plain ? own->available && own->logins[0] != 0
					  : oracle_uses_lun(world, node, lun);

	if (mounted == (own->user != USER_NONE) || (mounted && !available) ||
	    runs_override(&world->hosts[node]))
		return;
	own->bypasses_map = mounted && world_choose(world, 2);
	world_trace(world, node, "%s LUN %zu", mounted ? "mounts" : "unmounts", lun);
	own->user = mounted ? USER_CURRENT : USER_NONE;
}

static void tool_send(struct sim_lun *table, uint32_t login, enum scsi_pr_out action, uint64_t key,
		      uint64_t service_key)
{
	const enum scsi_pr_type type = table->type ?: SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;

	while (sim_lun_pr_out(table, login, action, type, key, service_key) >> 16 ==
	       SCSI_KEY_UNIT_ATTENTION)
		continue;
}

void tool_register(struct world *world, size_t lun, uint64_t key)
{
	const struct sim_port port = { "iqn.2026-01.org.example:previous", (uint32_t)key, 1 };
	struct sim_lun *table = world_table(world, lun, 0);
	const uint32_t login = sim_lun_login(table, &port);

	tool_send(table, login, SCSI_PR_REGISTER, 0, key);
	world->tool_keys[lun] = key;
	sim_lun_logout(table, login);
}

static bool is_only_holder(const struct sim_lun *table, uint64_t key)
{
	for (size_t i = 0; i < table->registration_count; i++)
		if (table->registrations[i].key == key && table->registrations[i].holder)
			return true;
	for (size_t i = 0; i < table->registration_count; i++)
		if (table->registrations[i].key != key && !table->registrations[i].hidden)
			return false;
	return true;
}

/*
 * The tool unregisters afterwards, so that no node finds a foreign key. It therefore does nothing if
 * that would release the reservation.
 */
void tool_preempt(struct world *world, size_t node, size_t lun)
{
	const struct sim_port port = { "iqn.2026-01.org.example:tool", 1, 1 };
	struct sim_lun *table = world_table(world, lun, 0);
	const uint64_t key = 0x7001;
	uint32_t login;

	if (is_only_holder(table, key_of(node)))
		return;
	login = sim_lun_login(table, &port);
	world_trace(world, node, "is preempted on LUN %zu by another tool", lun);
	oracle_on_tool_preempt(world, node, lun);
	tool_send(table, login, SCSI_PR_REGISTER, 0, key);
	tool_send(table, login, SCSI_PR_PREEMPT, key, key_of(node));
	tool_send(table, login, SCSI_PR_REGISTER, key, 0);
	sim_lun_logout(table, login);
}

void array_restart(struct world *world, size_t array)
{
	world_trace(world, 0, "array %zu restarts", array);
	for (size_t lun = 0; lun < LUNS; lun++) {
		if (array_of(lun) != array)
			continue;
		for (size_t node = 0; node < NODES; node++)
			for (size_t gateway = 0; gateway < GATEWAYS; gateway++)
				log_out(world, node, lun, gateway);
		if (lun == ARBITER)
			oracle_on_arbiter_restart(world);
		for (size_t gateway = 0; gateway < GATEWAYS; gateway++)
			sim_lun_power_cycle(&world->tables[lun][gateway]);
		world->restart_ms[lun] = world->now_ms;
		world->protected[lun] &= world_table(world, lun, 0)->type != SCSI_PR_TYPE_NONE;
	}
	for (size_t node = 0; node < NODES; node++)
		schedule_logins(world, node);
}

bool host_can_write(struct world *world, size_t node, size_t lun, size_t gateway)
{
	const struct host *host = &world->hosts[node];
	struct sim_lun *table = world_table(world, lun, gateway);

	return host->luns[lun].enabled[gateway] && !host->stalled[array_of(lun)] &&
	       (table->type == SCSI_PR_TYPE_NONE ||
		sim_lun_key(table, host->luns[lun].logins[gateway]) != 0);
}

static void write_on(struct world *world, size_t node, size_t lun, size_t gateway)
{
	const uint32_t login = world->hosts[node].luns[lun].logins[gateway];
	struct sim_lun *table = world_table(world, lun, gateway);
	struct sim_response response;
	uint8_t cdb[SCSI_CDB_SIZE];

	scsi_cdb_write_16(cdb, 0, 1, false);
	if (!sim_lun_execute(table, login, &(struct sim_command){ .cdb = cdb }, &response))
		return;
	if (response.status == SCSI_GOOD)
		sim_lun_commit_write(table, login);
	else
		feed(world, node, lun,
		     &(struct dsm_reservation_event){
			     .kind = DSM_RESERVATION_SUSPECT,
			     .path = { .id = (uint32_t)gateway + 1,
				       .nexus = login * 2 + (uint32_t)gateway },
			     .conflict = response.status == SCSI_RESERVATION_CONFLICT,
			     .preempted = response.code == 0x2a03 || response.code == 0x2a05,
			     .cleared = response.code == 0x2a03 });
}

void host_write(struct world *world, size_t node)
{
	const struct host *host = &world->hosts[node];

	for (size_t lun = 0; lun < LUNS && host->running; lun++)
		for (size_t gateway = 0; gateway < GATEWAYS; gateway++)
			if (host->luns[lun].enabled[gateway] && !host->stalled[array_of(lun)])
				write_on(world, node, lun, gateway);
}

/* ---- the scheduler ---- */

static uint64_t due_ms(const struct host_lun *own)
{
	const uint64_t login_ms = MIN_OF(own->login_ms[0], own->login_ms[1]);
	const uint64_t machine_ms = MIN_OF(own->tick_ms, own->stored_ms);
	const uint64_t other_ms = MIN_OF(login_ms, own->flight.at_ms);

	return MIN_OF(machine_ms, other_ms);
}

static void run_lun(struct world *world, size_t node, size_t lun)
{
	struct host_lun *own = &world->hosts[node].luns[lun];

	if (own->flight.at_ms <= world->now_ms) {
		on_flight(world, node, lun);
	} else if (own->stored_ms <= world->now_ms) {
		own->stored_ms = NEVER;
		feed(world, node, lun,
		     &(struct dsm_reservation_event){
			     .kind = DSM_RESERVATION_STORED,
			     .error = store_record(&world->hosts[node], own) });
	} else if (own->tick_ms <= world->now_ms && own->plain) {
		read_plain_keys(world, node, lun);
	} else if (own->tick_ms <= world->now_ms) {
		feed_kind(world, node, lun, DSM_RESERVATION_TICK);
	} else {
		log_in(world, node, lun, own->login_ms[0] <= world->now_ms ? 0 : 1);
	}
}

/* Run the events that are due, and return the time of the next one. */
static uint64_t run_due(struct world *world)
{
	uint64_t next_ms = NEVER;

	for (size_t node = 0; node < NODES; node++) {
		struct host *host = &world->hosts[node];
		bool ran = false;

		for (size_t lun = 0; lun < LUNS; lun++) {
			if (due_ms(&host->luns[lun]) > world->now_ms)
				continue;
			run_lun(world, node, lun);
			ran = true;
		}
		if (host->run_ms <= world->now_ms) {
			run_cluster(world, node);
			ran = true;
		}
		if (ran)
			oracle_check(world);
		next_ms = MIN_OF(next_ms, host->run_ms);
		for (size_t lun = 0; lun < LUNS; lun++)
			next_ms = MIN_OF(next_ms, due_ms(&host->luns[lun]));
	}
	return next_ms;
}

void world_run(struct world *world, uint64_t ms)
{
	const uint64_t end_ms = world->now_ms + ms;
	unsigned int steps = 0;

	while (!world->broken) {
		const uint64_t next_ms = run_due(world);

		if (next_ms > end_ms)
			break;
		steps = next_ms > world->now_ms ? 0 : steps + 1;
		if (steps > 1000)
			oracle_fail(world, 0, "time does not advance");
		world->now_ms = MAX_OF(world->now_ms, next_ms);
	}
	if (!world->broken)
		world->now_ms = end_ms;
}
