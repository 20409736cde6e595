/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Manager and engine as a game; see game/play.h. The daemon logs in over three portals, and may be killed
 * and started again. Its target always tells when older commands are over.
 *
 * With a reinstate-timeout that is longer than the run, no late write may overwrite newer data. With the
 * default one, that is excused only after a write-drain-timeout event, and the event is allowed only
 * while a path is usable or after a logout.
 */
#include <assert.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "pathd/log.h"
#include "pathd/manager/manager.h"
#include "pathd/manager/views.h"
#include "pathd/state/config.h"
#include "pathd/state/pool.h"
#include "pathd/state/store.h"

#include "game/crash.h"
#include "game/network.h"
#include "game/play.h"
#include "game/virtual.h"

#define PORTALS 3
#define PATHS 32 /* administrator commands use path IDs 1 .. PATHS */
#define GAME_MS 300000 /* less than the long reinstate-timeout */
#define OUTAGE_MS 7000 /* more than the default one */

struct daemon {
	struct pool *pool;
	struct store *store;
	struct manager *manager;
	struct manager_subscription *subscription;
};

struct game {
	struct play play;
	struct config *config;
	struct daemon daemon;
	sqlite3 *database; /* keeps the in-memory database alive across restarts */
	uint32_t refuses;  /* bit mask of the portals that refuse connections */
	bool answered;
	bool default_timeout; /* of reinstate-timeout */
	bool logged_out;      /* a logout was requested in this run */
};

static struct secret_key *secret_key;

static void check(int result, const struct fault *fault)
{
	if (result >= 0)
		return;
	fprintf(stderr, "%s\n", fault->text);
	abort();
}

/* ---- the daemon ---- */

static void on_event(void *owner, const struct manager_event *event)
{
	struct game *game = owner;
	struct manager_status status;

	if (!game->default_timeout || !event->name || strcmp(event->name, "write-drain-timeout") != 0)
		return;
	manager_status(game->daemon.manager, &status);
	if (status.paths_usable == 0 && !game->logged_out && !game->play.target.hostile) {
		fprintf(stderr, "WRITE DRAIN ABANDONED without a usable path: %s\n", event->text);
		abort();
	}
	play_believe(&game->play, false);
}

static void start_daemon(struct game *game)
{
	struct daemon *daemon = &game->daemon;
	struct manager_setup setup = {
		.event = game->play.event,
		.plane_ops = &plane_engine,
		.config = game->config,
		.secret_key = secret_key,
	};
	struct fault fault = { 0 };

	check(pool_new(game->play.event, 1, true, &daemon->pool, &fault), &fault);
	check(store_open(play_folder(), &daemon->store, &fault), &fault);
	store_attach(daemon->store, daemon->pool);
	setup.pool = daemon->pool;
	setup.store = daemon->store;
	check(manager_open(&setup, &daemon->manager, &fault), &fault);
	check(manager_subscribe(daemon->manager, 0, on_event, game, &daemon->subscription, &fault), &fault);
}

static void end_daemon(struct game *game)
{
	struct daemon *daemon = &game->daemon;

	pool_drain(daemon->pool); /* the completion callbacks still need the manager */
	manager_unsubscribe(daemon->subscription);
	manager_close(daemon->manager);
	pool_free(daemon->pool, 0);
	store_close(daemon->store);
	*daemon = (struct daemon){ 0 };
}

static void restart_daemon(struct game *game, bool kill)
{
	crash_set(kill);
	end_daemon(game);
	crash_set(false);
	start_daemon(game);
}

static void on_done(void *owner, const struct fault *fault)
{
	struct game *game = owner;

	check(fault ? fault->code : 0, fault);
	game->answered = true;
}

static void on_unheard(void *owner, const struct fault *fault)
{
}

/* Wait for a setup request to complete. No errors are injected yet, so it must succeed. */
static void wait_for_answer(struct game *game)
{
	while (!game->answered)
		play_calmly(&game->play, 1);
	game->answered = false;
}

/* Log in to every portal that has no session. The result is reported to @reply. */
static void log_in(struct game *game, const struct manager_reply *reply)
{
	static const char *const portals[PORTALS] = { "127.0.0.1:3260", "127.0.0.1:3261",
						      "127.0.0.1:3262" };
	const struct manager_login_options transient = { .transient = true };
	const struct manager_login_options persistent = { .persistent = true };
	const struct manager_reply unheard = { .done = on_unheard };
	struct manager *manager = game->daemon.manager;
	struct fault fault = { 0 };

	check(manager_target_add(manager, TARGET_NAME, portals, PORTALS, &transient, &unheard, &fault),
	      &fault);
	check(manager_login(manager, TARGET_NAME, NULL, 0, &persistent, reply, &fault), &fault);
}

/* Run the administrator command that @what selects. */
static void command(struct game *game, uint32_t what)
{
	static const char *const policies[] = { "failover", "round-robin", "least-queue-depth" };
	const struct manager_reply unheard = { .done = on_unheard };
	const struct manager_which which = { .has_session = true, .session_id = 1 + what % PORTALS };
	struct manager *manager = game->daemon.manager;
	struct fault fault = { 0 };

	switch (what & 15) {
	case 0:
	case 1:
	case 2:
	case 3:
		manager_path_fail(manager, 1 + input_byte(&game->play.input) % PATHS, true, &fault);
		break;
	case 4:
	case 5:
	case 6:
		manager_path_reinstate(manager, 1 + input_byte(&game->play.input) % PATHS, &fault);
		break;
	case 7:
	case 8:
	case 9:
		game->logged_out = true;
		manager_logout(manager, &which, what & 16, &unheard, &fault);
		break;
	case 10:
	case 11:
		log_in(game, &unheard);
		break;
	case 12:
		manager_rescan(manager, &which, &unheard, &fault);
		break;
	default:
		manager_policy_set(manager, "mpath0", policies[what % ARRAY_SIZE(policies)], NULL, 0,
				   &unheard, &fault);
		break;
	}
}

/* ---- the simulation ---- */

/* All connections fail for longer than reinstate-timeout, while the target keeps their writes. */
static void outage(struct game *game)
{
	struct play *play = &game->play;
	const uint64_t end_ms = virtual_now_ms() + OUTAGE_MS;

	while (!list_empty(&play->target.links))
		target_cut(&play->target, 0, false);
	while (virtual_now_ms() < end_ms)
		play_calmly(play, 1);
}

static void trouble(struct game *game, uint32_t what)
{
	struct play *play = &game->play;
	struct fault fault = { 0 };

	switch (what >> 4) {
	case 0:
	case 1:
	case 2:
	case 3:
		target_cut(&play->target, what, what & 8);
		break;
	case 4:
	case 5:
		command(game, what);
		break;
	case 6:
		manager_session_drop(game->daemon.manager, 1 + what % PORTALS, &fault);
		break;
	case 7:
		play_leave(play, what);
		break;
	case 8:
		play->target.shut = true;
		break;
	case 9:
		target_open_window(&play->target);
		break;
	case 10:
		virtual_pass_us(1100000);
		break;
	case 11:
		play_slowly(play, 1 + (what & 15) * 4);
		break;
	case 12:
	case 13:
		game->refuses = what & 7;
		network_set(&play->target, game->refuses);
		if (game->default_timeout && game->refuses == 7)
			outage(game);
		break;
	case 14:
		game->refuses = 0;
		network_set(&play->target, 0);
		break;
	case 15:
		restart_daemon(game, what & 1);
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
	else if ((what & 15) == 14 || !game->play.target.hostile)
		play_calmly(&game->play, 4 + (what >> 4) * 4);
	else
		target_babble(&game->play.target, what >> 4);
	play_turn(&game->play, false);
}

static void open_game(struct game *game)
{
	struct play *play = &game->play;
	struct config *config = config_new();
	const uint32_t rules = input_byte(&play->input);
	char file[100];

	assert(config);
	game->config = config;
	snprintf(config->daemon.run_dir, sizeof(config->daemon.run_dir), "%s", play_folder());
	strcpy(config->initiator.name, "iqn.2026-01.org.example:player");
	game->default_timeout = rules & 4;
	if (!game->default_timeout)
		config->session.reinstate_timeout_ms = 600000;
	config->session.lun_reset = rules & 1;
	config->map.no_path = rules & 2 ? PLANE_NO_PATH_TIMEOUT : PLANE_NO_PATH_QUEUE;
	config->map.no_path_timeout_ms = 5000;
	snprintf(file, sizeof(file), "%s/pathd.db", play_folder());
	assert(sqlite3_open_v2(file, &game->database, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE,
			       NULL) == SQLITE_OK);
	network_set(&play->target, 0);
	start_daemon(game);
	log_in(game, &(struct manager_reply){ .done = on_done, .owner = game });
	wait_for_answer(game);
	play->target.passes_ordered = rules & 128;
	play->target.hostile = input_byte(&play->input) >= 0xc0;
	play_believe(play, !play->target.hostile);
}

static void end_well(struct game *game)
{
	const struct manager_reply unheard = { .done = on_unheard };
	struct fault fault = { 0 };

	network_set(&game->play.target, 0);
	for (uint32_t id = 1; id <= PATHS; id++)
		manager_path_reinstate(game->daemon.manager, id, &fault);
	play_calmly(&game->play, 100); /* a logout may still be in progress */
	log_in(game, &unheard);
	play_to_the_end(&game->play, NULL, NULL);
}

static void close_game(struct game *game)
{
	end_daemon(game);
	network_set(NULL, 0);
	sqlite3_close(game->database);
	config_free(game->config);
	play_close(&game->play);
}

int LLVMFuzzerInitialize(int *argc, char ***argv);

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	struct fault fault = { 0 };

	log_start(getenv("GAME_LOG") ? LOG_LEVEL_DEBUG : LOG_LEVEL_ERROR);
	check(secret_key_open(play_folder(), &secret_key, &fault), &fault);
	sqlite3_initialize();
	return sqlite3_vfs_register(sqlite3_vfs_find("memdb"), true);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char *const maps[] = { "mpath0" };
	static struct game game;
	uint64_t end_ms;

	memset(&game, 0, sizeof(game));
	play_open(&game.play, data, size, maps, ARRAY_SIZE(maps));
	open_game(&game);
	end_ms = virtual_now_ms() + GAME_MS;
	for (int i = 0; i < PLAY_ACTS_MAX && game.play.input.left > 0 && virtual_now_ms() < end_ms; i++)
		act(&game);
	if (!game.play.target.hostile)
		end_well(&game);
	close_game(&game);
	return 0;
}
