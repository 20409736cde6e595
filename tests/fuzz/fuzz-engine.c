/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer that runs the whole engine in a deterministic simulation; see simulation/simulation.h. A minimal
 * manager in this file logs in, drains unacknowledged writes on each LUN with an ORDERED read,
 * acknowledges reservation checks and publishes the maps.
 */
#include <assert.h>
#include <string.h>
#include <sys/socket.h>

#include "base/array.h"
#include "pathd/dsm-verdict.h"
#include "pathd/plane.h"
#include "pathd/scsi-cdb.h"

#include "simulation/simulation.h"
#include "simulation/virtual.h"

#define SESSIONS 3
#define LUNS 2
#define MAP 7    /* map ID of LUN 0; LUN n has MAP + n */
#define PATH 100 /* path ID of LUN 0 on session 0; each LUN has PATHS_APART IDs */
#define PATHS_APART 10
#define ORDERED_READ_MS 1000 /* our limit: the ORDERED read times out and is resent */

/** A path: one LUN on one session. */
struct sim_path {
	struct sim_session *session;
	uint32_t lun;
	uint32_t lost; /* nexus whose writes may still execute; 0: none */
	uint32_t admission;
	bool draining; /* the ORDERED read is outstanding */
	struct plane_command ordered_read;
	uint8_t data[TARGET_BLOCK_BYTES];
};

struct sim_session {
	struct harness *harness;
	bool up;
	uint32_t nexus;
	uint64_t revalidation_seq;
	struct sim_path paths[LUNS];
};

struct harness {
	struct simulation simulation;
	struct plane *plane;
	struct sim_session sessions[SESSIONS];
	uint32_t config_bits; /* input bits that select the configuration */
	bool split_io;        /* limit the transfer length, so that I/O is split */
	bool protected;       /* hold I/O after a reservation conflict until the keys are checked */
	uint32_t checks[LUNS];
};

static const char *const maps[LUNS] = { "game", "other-game" };

/* ---- the manager ---- */

static void publish(struct harness *harness, uint32_t lun)
{
	struct plane_path paths[SESSIONS];
	const bool failover = harness->config_bits & 1;
	struct plane_map_config config = {
		.map_id = MAP + lun,
		.name = maps[lun],
		.wwid = maps[lun],
		.spec.lun = { .block_size = TARGET_BLOCK_BYTES,
			      .capacity_blocks = TARGET_BLOCKS,
			      .physical_block_size = TARGET_BLOCK_BYTES,
			      .write_cache = true,
			      .fua = true,
			      .max_transfer_blocks = harness->split_io ? 3 : 0,
			      .write_same = true },
		.spec.policy = policy_find(failover ? "failover" : "round-robin"),
		.spec.no_path = harness->config_bits & 2 ? PLANE_NO_PATH_TIMEOUT
							 : PLANE_NO_PATH_QUEUE,
		.spec.no_path_timeout_ms = 2000,
		.spec.protected = harness->protected,
		.spec.checks = harness->checks[lun],
		.paths = paths,
	};
	struct fault fault = { 0 };

	for (uint32_t i = 0; i < SESSIONS; i++) {
		const struct sim_session *session = &harness->sessions[i];

		if (session->up)
			paths[config.path_count++] = (struct plane_path){
				.path_id = PATH + lun * PATHS_APART + i,
				.session_id = i,
				.lun = (uint64_t)lun << 48,
				.usable = true,
				.nexus = session->nexus,
				.reinstate_seq = session->paths[lun].admission,
				.revalidation_seq = session->revalidation_seq,
				.group = failover ? i : 0,
				.weight = 1,
			};
	}
	assert(plane_engine.map_publish(harness->plane, &config, &fault) == 0);
}

static void publish_all(struct harness *harness)
{
	for (uint32_t lun = 0; lun < LUNS; lun++)
		publish(harness, lun);
}

static void send_ordered_read(struct sim_path *path);

static void on_ordered_read(struct plane_command *command, const struct plane_result *result)
{
	struct sim_path *path = command->owner;
	struct plane *plane = path->session->harness->plane;
	const uint32_t id = command->session_id;

	path->draining = false;
	if (result->outcome == PLANE_OUTCOME_RESPONSE && result->status == SCSI_GOOD) {
		plane_engine.session_drained(plane, id, path->lost, &command->lun);
		path->lost = 0;
	} else {
		plane_engine.session_barrier(plane, id, command->lun, false);
		send_ordered_read(path);
	}
}

/*
 * Send an ORDERED read. The target starts it only after all older commands to the LUN have
 * finished.
 */
static void send_ordered_read(struct sim_path *path)
{
	struct sim_session *session = path->session;
	struct plane_command *command = &path->ordered_read;
	struct harness *harness = session->harness;

	if (path->lost == 0 || !session->up || path->draining)
		return;
	*command = (struct plane_command){
		.session_id = (uint32_t)(session - harness->sessions),
		.lun = (uint64_t)path->lun << 48,
		.cdb_length = SCSI_CDB_SIZE,
		.ordered = true,
		.data = path->data,
		.data_length = sizeof(path->data),
		.timeout_ms = ORDERED_READ_MS,
		.done = on_ordered_read,
		.owner = path,
	};
	scsi_cdb_read_16(command->cdb, 0, 1, false);
	path->draining = true;
	plane_engine.session_barrier(harness->plane, command->session_id, command->lun, true);
	plane_engine.execute(harness->plane, command);
}

static struct iscsi_negotiated negotiate(const struct harness *harness)
{
	return (struct iscsi_negotiated){
		.parameters = {
			.initial_r2t = harness->config_bits & 4,
			.immediate_data = harness->config_bits & 8,
			.data_pdu_in_order = true,
			.data_sequence_in_order = true,
			.max_recv_data_segment_length = 65536,
			.max_send_data_segment_length = TARGET_SEGMENT_BYTES,
			.max_burst_length = TARGET_MAX_BURST_BYTES,
			.first_burst_length = TARGET_FIRST_BURST_BYTES,
			.max_outstanding_r2t = 1,
			.max_connections = 1,
		},
		.numbers = { .cmd_sn = 1,
			     .exp_stat_sn = 1,
			     .exp_cmd_sn = 1,
			     .max_cmd_sn = TARGET_WINDOW },
	};
}

static void log_in(struct harness *harness, uint32_t id)
{
	static const struct plane_session_names names;
	struct sim_session *session = &harness->sessions[id];
	const struct plane_session_config config = {
		.session_id = id,
		.nexus = session->nexus + 1,
		.target = 1,
		.slots = harness->config_bits & 16 ? 2 : 16,
		.lun_reset = harness->config_bits & 64,
		.timers = { .path_timeout_ms = 1000,
			    .nop_interval_ms = 5000,
			    .command_timeout_ms = 3000,
			    .abort_timeout_ms = 500 },
		.names = &names,
	};
	const struct iscsi_negotiated negotiated = negotiate(harness);
	struct fault fault = { 0 };
	int ends[2];

	if (session->up)
		return;
	assert(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0);
	target_attach(&harness->simulation.target, id, ends[1]);
	assert(plane_engine.session_attach(harness->plane, &config, &negotiated, ends[0], &fault) ==
	       0);
	session->nexus++;
	session->up = true;
	publish_all(harness);
	for (uint32_t lun = 0; lun < LUNS; lun++)
		send_ordered_read(&session->paths[lun]);
}

static void on_down(void *owner, uint32_t id, uint32_t nexus, enum plane_down reason,
		    const struct fault *fault)
{
	struct harness *harness = owner;
	struct sim_session *session = &harness->sessions[id];
	uint64_t luns[LUNS];
	size_t count;

	assert(session->nexus == nexus);
	session->up = false;
	count = plane_engine.session_unacked_luns(harness->plane, id, luns, LUNS);
	assert(count <= LUNS);
	while (count-- > 0)
		session->paths[luns[count] >> 48].lost = nexus;
}

static void on_luns_suspect(void *owner, uint32_t id, uint64_t revalidation_seq)
{
	struct harness *harness = owner;

	for (size_t i = 0; i < SESSIONS; i++)
		harness->sessions[i].revalidation_seq = revalidation_seq;
	publish_all(harness);
}

static void on_path_io_result(void *owner, uint32_t map_id, uint32_t path_id, uint32_t nexus,
			      const struct dsm_rule *rule, bool path_failed)
{
	struct harness *harness = owner;
	const uint32_t lun = map_id - MAP;

	harness->sessions[(path_id - PATH) % PATHS_APART].paths[lun].admission++;
	harness->checks[lun] += (rule->events & DSM_EVENT_RESV_CHECK) != 0;
	publish(harness, lun);
}

static void on_async(void *owner, uint32_t id, uint32_t nexus, const struct plane_async *async)
{
}

static void on_no_path_changed(void *owner, uint32_t map_id, bool starved)
{
}

static void on_expired(void *owner, uint32_t map_id)
{
}

static void on_clients(void *owner, uint32_t map_id, uint32_t clients)
{
}

static void on_full(void *owner, uint32_t map_id, const char *why)
{
}

static void on_io_report(void *owner, uint32_t map_id, const struct plane_io_report *report)
{
}

static void on_deviations(void *owner, uint32_t session_id, uint32_t deviations)
{
}

static void on_refusal(void *owner, uint32_t map_id, const struct plane_refusal *refusal)
{
}

static const struct plane_events events = {
	.session_down = on_down,
	.session_async = on_async,
	.session_deviations = on_deviations,
	.session_luns_suspect = on_luns_suspect,
	.path_io_result = on_path_io_result,
	.map_no_path_changed = on_no_path_changed,
	.map_refusal = on_refusal,
	.map_expired = on_expired,
	.map_io_report = on_io_report,
	.map_clients = on_clients,
	.map_full = on_full,
};

/* ---- the simulation ---- */

static void inject_event(struct harness *harness, uint32_t what)
{
	const uint32_t id = what % SESSIONS;

	switch (what >> 4) {
	case 0:
	case 1:
	case 2:
	case 3:
		target_disconnect(&harness->simulation.target, what, what & 8);
		break;
	case 4:
	case 5:
		plane_engine.session_drop(harness->plane, id);
		break;
	case 6:
		plane_engine.session_logout(harness->plane, id, 50);
		break;
	case 7:
		simulation_disconnect(&harness->simulation, what);
		break;
	case 8:
		harness->simulation.target.shut = true;
		break;
	case 9:
		target_open_window(&harness->simulation.target);
		break;
	case 10:
		plane_engine.session_revalidate(harness->plane, id);
		break;
	case 11:
		virtual_advance_us(1100000); /* longer than the path timeout of all sessions */
		break;
	case 12:
	case 13:
		simulation_run_stalled(&harness->simulation, 1 + (what & 15) * 2);
		break;
	default:
		log_in(harness, id);
		break;
	}
}

static void run_step(struct harness *harness)
{
	const uint32_t what = simulation_step(&harness->simulation);

	if (what == 0)
		return;
	if ((what & 15) == 13)
		inject_event(harness, input_byte(&harness->simulation.input));
	else if ((what & 15) == 14)
		log_in(harness, (what >> 4) % SESSIONS);
	else if (harness->simulation.target.hostile)
		target_send_junk(&harness->simulation.target, what >> 4);
	else
		simulation_run_healthy(&harness->simulation, what >> 4);
	simulation_run_once(&harness->simulation, false);
}

static void log_in_all(void *owner)
{
	for (uint32_t i = 0; i < SESSIONS; i++)
		log_in(owner, i);
}

static void open_harness(struct harness *harness)
{
	struct simulation *simulation = &harness->simulation;
	const struct plane_config config = {
		.event = simulation->event,
		.run_dir = simulation_directory(),
		.events = &events,
		.owner = harness,
	};
	struct fault fault = { 0 };
	uint32_t more;

	harness->config_bits = input_byte(&simulation->input);
	simulation->target.passes_ordered = harness->config_bits & 128;
	more = input_byte(&simulation->input);
	harness->split_io = more & 1;
	harness->protected = more & 2;
	simulation->target.hostile = more >= 0xc0;
	simulation_verify_reads(simulation, !simulation->target.hostile);
	assert(plane_engine.open(&config, &harness->plane, &fault) == 0);
	for (uint32_t i = 0; i < SESSIONS; i++) {
		struct sim_session *session = &harness->sessions[i];

		session->harness = harness;
		for (uint32_t lun = 0; lun < LUNS; lun++)
			session->paths[lun] = (struct sim_path){ .session = session, .lun = lun };
	}
	log_in_all(harness);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct harness harness;

	memset(&harness, 0, sizeof(harness));
	simulation_open(&harness.simulation, data, size, maps, LUNS);
	open_harness(&harness);
	for (int i = 0; i < SIMULATION_STEPS_MAX && harness.simulation.input.left > 0; i++)
		run_step(&harness);
	if (!harness.simulation.target.hostile)
		simulation_finish(&harness.simulation, log_in_all, &harness);
	plane_engine.close(harness.plane);
	simulation_close(&harness.simulation);
	return 0;
}
