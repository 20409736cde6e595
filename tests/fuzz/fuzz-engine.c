/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer that runs the whole engine in a deterministic simulation; see game/play.h. A minimal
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

#include "game/play.h"
#include "game/virtual.h"

#define SESSIONS 3
#define MAP 7    /* map ID of LUN 0; LUN n has MAP + n */
#define PATH 100 /* path ID of LUN 0 on session 0; each LUN has PATHS_APART IDs */
#define PATHS_APART 10
#define BARRIER_MS 1000 /* our limit: the ORDERED read times out and is resent */

/** A path: one LUN on one session. */
struct game_path {
	struct game_session *session;
	uint32_t unit;
	uint32_t lost; /* nexus whose writes may still execute; 0: none */
	uint32_t admission;
	bool asking; /* the ORDERED read is outstanding */
	struct plane_command barrier;
	uint8_t data[TARGET_BLOCK_BYTES];
};

struct game_session {
	struct game *game;
	bool up;
	uint32_t nexus;
	uint64_t doubts;
	struct game_path paths[TARGET_UNITS];
};

struct game {
	struct play play;
	struct plane *plane;
	struct game_session sessions[SESSIONS];
	uint32_t rules; /* input bits that select the configuration */
	bool pieces;    /* limit the transfer length, so that I/O is split */
	bool protected; /* hold I/O after a reservation conflict until the keys are checked */
	uint32_t checks[TARGET_UNITS];
};

static const char *const maps[TARGET_UNITS] = { "game", "other-game" };


/* ---- the manager ---- */

static void publish(struct game *game, uint32_t unit)
{
	struct plane_path paths[SESSIONS];
	const bool failover = game->rules & 1;
	struct plane_map_config config = {
		.map_id = MAP + unit,
		.name = maps[unit],
		.identity = maps[unit],
		.unit = { .block_size = TARGET_BLOCK_BYTES,
			  .capacity_blocks = TARGET_BLOCKS,
			  .physical_block_size = TARGET_BLOCK_BYTES,
			  .write_cache = true,
			  .fua = true,
			  .max_transfer_blocks = game->pieces ? 3 : 0,
			  .write_same = true },
		.policy = policy_find(failover ? "failover" : "round-robin"),
		.no_path = game->rules & 2 ? PLANE_NO_PATH_TIMEOUT : PLANE_NO_PATH_QUEUE,
		.no_path_timeout_ms = 2000,
		.rr_min_io = 1,
		.protected = game->protected,
		.checks = game->checks[unit],
		.paths = paths,
	};
	struct fault fault = { 0 };

	for (uint32_t i = 0; i < SESSIONS; i++) {
		const struct game_session *session = &game->sessions[i];

		if (session->up)
			paths[config.path_count++] = (struct plane_path){
				.path_id = PATH + unit * PATHS_APART + i,
				.session_id = i,
				.lun = (uint64_t)unit << 48,
				.usable = true,
				.nexus = session->nexus,
				.admission = session->paths[unit].admission,
				.doubts = session->doubts,
				.group = failover ? i : 0,
				.weight = 1,
			};
	}
	assert(plane_engine.map_publish(game->plane, &config, &fault) == 0);
}

static void publish_all(struct game *game)
{
	for (uint32_t unit = 0; unit < TARGET_UNITS; unit++)
		publish(game, unit);
}

static void ask_barrier(struct game_path *path);

static void on_barrier(struct plane_command *command, const struct plane_result *result)
{
	struct game_path *path = command->owner;
	struct plane *plane = path->session->game->plane;
	const uint32_t id = command->session_id;

	path->asking = false;
	if (result->outcome == PLANE_OUTCOME_ANSWERED && result->status == SCSI_GOOD) {
		plane_engine.session_proven(plane, id, path->lost, &command->lun);
		path->lost = 0;
	} else {
		plane_engine.session_barrier(plane, id, command->lun, false);
		ask_barrier(path);
	}
}

/*
 * Send an ORDERED read. The target starts it only after all older commands to the LUN have
 * finished.
 */
static void ask_barrier(struct game_path *path)
{
	struct game_session *session = path->session;
	struct plane_command *command = &path->barrier;
	struct game *game = session->game;

	if (path->lost == 0 || !session->up || path->asking)
		return;
	*command = (struct plane_command){
		.session_id = (uint32_t)(session - game->sessions),
		.lun = (uint64_t)path->unit << 48,
		.cdb_length = SCSI_CDB_SIZE,
		.ordered = true,
		.data = path->data,
		.data_length = sizeof(path->data),
		.timeout_ms = BARRIER_MS,
		.done = on_barrier,
		.owner = path,
	};
	scsi_cdb_read_16(command->cdb, 0, 1, false);
	path->asking = true;
	plane_engine.session_barrier(game->plane, command->session_id, command->lun, true);
	plane_engine.execute(game->plane, command);
}

static struct iscsi_negotiated negotiate(const struct game *game)
{
	return (struct iscsi_negotiated){
		.parameters = {
			.initial_r2t = game->rules & 4,
			.immediate_data = game->rules & 8,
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

static void log_in(struct game *game, uint32_t id)
{
	static const struct plane_session_names names;
	struct game_session *session = &game->sessions[id];
	const struct plane_session_config config = {
		.session_id = id,
		.nexus = session->nexus + 1,
		.target = 1,
		.slots = game->rules & 16 ? 2 : 16,
		.coalesce = game->rules & 32,
		.coalesce_us = 200,
		.lun_reset = game->rules & 64,
		.timers = { .path_timeout_ms = 1000,
			    .nop_interval_ms = 5000,
			    .command_timeout_ms = 3000,
			    .abort_timeout_ms = 500 },
		.names = &names,
	};
	const struct iscsi_negotiated negotiated = negotiate(game);
	struct fault fault = { 0 };
	int ends[2];

	if (session->up)
		return;
	assert(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0);
	target_attach(&game->play.target, id, ends[1]);
	assert(plane_engine.session_attach(game->plane, &config, &negotiated, ends[0], &fault) == 0);
	session->nexus++;
	session->up = true;
	publish_all(game);
	for (uint32_t unit = 0; unit < TARGET_UNITS; unit++)
		ask_barrier(&session->paths[unit]);
}

static void on_down(void *owner, uint32_t id, uint32_t nexus, enum plane_down reason,
		    const struct fault *fault)
{
	struct game *game = owner;
	struct game_session *session = &game->sessions[id];
	uint64_t luns[TARGET_UNITS];
	size_t count;

	assert(session->nexus == nexus);
	session->up = false;
	count = plane_engine.session_lost(game->plane, id, luns, TARGET_UNITS);
	assert(count <= TARGET_UNITS);
	while (count-- > 0)
		session->paths[luns[count] >> 48].lost = nexus;
}

static void on_doubted(void *owner, uint32_t id, uint64_t doubts)
{
	struct game *game = owner;

	for (size_t i = 0; i < SESSIONS; i++)
		game->sessions[i].doubts = doubts;
	publish_all(game);
}

static void on_verdict(void *owner, uint32_t map_id, uint32_t path_id, uint32_t nexus,
		       const struct dsm_rule *rule)
{
	struct game *game = owner;
	const uint32_t unit = map_id - MAP;

	game->sessions[(path_id - PATH) % PATHS_APART].paths[unit].admission++;
	game->checks[unit] += (rule->events & DSM_EVENT_RESV_CHECK) != 0;
	publish(game, unit);
}

static void on_async(void *owner, uint32_t id, uint32_t nexus, const struct plane_async *async)
{
}

static void on_starved(void *owner, uint32_t map_id, bool starved)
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

static const struct plane_events events = {
	.session_down = on_down,
	.session_async = on_async,
	.session_doubted = on_doubted,
	.path_verdict = on_verdict,
	.map_starved = on_starved,
	.map_expired = on_expired,
	.map_clients = on_clients,
	.map_full = on_full,
};

/* ---- the simulation ---- */

static void trouble(struct game *game, uint32_t what)
{
	const uint32_t id = what % SESSIONS;

	switch (what >> 4) {
	case 0:
	case 1:
	case 2:
	case 3:
		target_cut(&game->play.target, what, what & 8);
		break;
	case 4:
	case 5:
		plane_engine.session_drop(game->plane, id);
		break;
	case 6:
		plane_engine.session_logout(game->plane, id, 50);
		break;
	case 7:
		play_leave(&game->play, what);
		break;
	case 8:
		game->play.target.shut = true;
		break;
	case 9:
		target_open_window(&game->play.target);
		break;
	case 10:
		plane_engine.session_doubt(game->plane, id);
		break;
	case 11:
		virtual_pass_us(1100000); /* longer than the path timeout of all sessions */
		break;
	case 12:
	case 13:
		play_slowly(&game->play, 1 + (what & 15) * 2);
		break;
	default:
		log_in(game, id);
		break;
	}
}

static void act(struct game *game)
{
	const uint32_t what = play_act(&game->play);

	if (what == 0)
		return;
	if ((what & 15) == 13)
		trouble(game, input_byte(&game->play.input));
	else if ((what & 15) == 14)
		log_in(game, (what >> 4) % SESSIONS);
	else if (game->play.target.hostile)
		target_babble(&game->play.target, what >> 4);
	else
		play_calmly(&game->play, what >> 4);
	play_turn(&game->play, false);
}

static void log_in_everywhere(void *owner)
{
	for (uint32_t i = 0; i < SESSIONS; i++)
		log_in(owner, i);
}

static void open_game(struct game *game)
{
	struct play *play = &game->play;
	const struct plane_config config = {
		.event = play->event,
		.run_dir = play_folder(),
		.events = &events,
		.owner = game,
	};
	struct fault fault = { 0 };
	uint32_t more;

	game->rules = input_byte(&play->input);
	play->target.passes_ordered = game->rules & 128;
	more = input_byte(&play->input);
	game->pieces = more & 1;
	game->protected = more & 2;
	play->target.hostile = more >= 0xc0;
	play_believe(play, !play->target.hostile);
	assert(plane_engine.open(&config, &game->plane, &fault) == 0);
	for (uint32_t i = 0; i < SESSIONS; i++) {
		struct game_session *session = &game->sessions[i];

		session->game = game;
		for (uint32_t unit = 0; unit < TARGET_UNITS; unit++)
			session->paths[unit] = (struct game_path){ .session = session, .unit = unit };
	}
	log_in_everywhere(game);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct game game;

	memset(&game, 0, sizeof(game));
	play_open(&game.play, data, size, maps, TARGET_UNITS);
	open_game(&game);
	for (int i = 0; i < PLAY_ACTS_MAX && game.play.input.left > 0; i++)
		act(&game);
	if (!game.play.target.hostile)
		play_to_the_end(&game.play, log_in_everywhere, &game);
	plane_engine.close(game.plane);
	play_close(&game.play);
	return 0;
}
