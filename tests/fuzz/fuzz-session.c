/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for the iSCSI session state machine. The input is a sequence of actions by the engine, the
 * clock and a malicious target. Invariants:
 * - Each task completes exactly once.
 * - No byte outside the buffer of a task is written.
 * - A task never reports more transferred bytes than it requested.
 * - The session sends only complete PDUs.
 */
#define PEER_BYTES_MAX	(512U << 10)
#define PEER_EVENTS_MAX 64
#include "../unit/initiator/peer.h"

#define TASKS_MAX    64
#define BUFFER_BYTES 40000
#define GUARD	     0xa5

struct game {
	struct peer *peer;
	const uint8_t *input;
	size_t left;
	uint64_t now_ms;
	uint8_t *buffers[TASKS_MAX];
	uint32_t lengths[TASKS_MAX];
	uint32_t itts[TASKS_MAX];
	bool open[TASKS_MAX];
	uint32_t tasks;
	bool dead;
};

static uint32_t take_byte(struct game *game)
{
	if (game->left == 0)
		return 0;
	game->left--;
	return *game->input++;
}

static uint32_t take_word(struct game *game)
{
	const uint32_t high = take_byte(game);

	return high << 8 | take_byte(game);
}

static uint32_t some_itt(struct game *game)
{
	const uint32_t byte = take_byte(game);

	if (game->tasks == 0 || byte >= 250)
		return byte << 24 | 0xfff0 | (byte & 3);
	return game->itts[byte % game->tasks];
}

static void on_task_done(struct game *game, void *cookie, uint32_t transferred)
{
	const uintptr_t index = (uintptr_t)cookie;

	assert(index < game->tasks && game->open[index]);
	assert(transferred <= game->lengths[index]);
	game->open[index] = false;
}

static void settle(struct game *game, int result)
{
	for (size_t i = 0; i < game->peer->event_count; i++) {
		const struct iscsi_event *event = &game->peer->events[i];

		if (event->kind == ISCSI_EVENT_TASK_DONE)
			on_task_done(game, event->task.cookie, event->task.transferred_bytes);
		else if (event->kind == ISCSI_EVENT_TASK_TIMEOUT)
			iscsi_session_abort(game->peer->session, event->timeout.task);
	}
	game->peer->event_count = 0;
	game->dead = result < 0;
}

static void submit(struct game *game)
{
	static const uint8_t cdb[32];
	const uint32_t what = take_byte(game), bytes = take_word(game) % BUFFER_BYTES;
	const uint32_t index = game->tasks;
	const uint32_t cut = bytes / 3;
	struct iscsi_command command = { .lun = what & 1, .cdb = cdb, .cdb_bytes = 16 };
	static struct iovec iov[TASKS_MAX][2];

	if (index == TASKS_MAX || iscsi_session_room(game->peer->session) == 0)
		return;
	command.cdb_bytes += what & 16;
	command.direction = bytes == 0 ? ISCSI_DIRECTION_NONE :
			    what & 2   ? ISCSI_DIRECTION_READ :
					 ISCSI_DIRECTION_WRITE;
	command.expected_bytes = bytes;
	game->buffers[index] = malloc(bytes + 8U);
	assert(game->buffers[index]);
	memset(game->buffers[index], GUARD, bytes + 8);
	iov[index][0] = (struct iovec){ game->buffers[index], what & 4 ? cut : bytes };
	iov[index][1] = (struct iovec){ game->buffers[index] + cut, bytes - cut };
	command.data = iov[index];
	command.data_count = what & 4 ? 2 : 1;
	command.deadline_ms = what & 8 ? game->now_ms + take_byte(game) : 0;
	command.timeout_class = what >> 6;
	command.cookie = (void *)(uintptr_t)index;
	game->lengths[index] = bytes;
	game->open[index] = true;
	game->tasks++;
	assert(iscsi_session_submit(game->peer->session, &command, &game->itts[index]) == 0);
}

/*
 * Queue a PDU from the target with header fields from the input. Its sequence numbers are usually
 * correct.
 */
static void say(struct game *game, enum iscsi_opcode opcode)
{
	static uint8_t data[65536];
	struct peer *peer = game->peer;
	uint8_t bhs[ISCSI_BHS_BYTES];
	uint32_t bytes = take_word(game);
	const uint32_t odd = take_byte(game), flags = take_byte(game);

	if (peer->stream_bytes + 70000 > PEER_BYTES_MAX)
		return;
	peer_begin(peer, bhs, opcode, (uint8_t)flags, some_itt(game));
	bhs[2] = (uint8_t)(odd & 8 ? take_byte(game) : 0);
	bhs[3] = (uint8_t)(odd & 16 ? 2 : 0);
	if (odd & 32)
		put_be32(bhs + 20, take_byte(game));
	put_be32(bhs + 36, opcode == ISCSI_OPCODE_ASYNC ? take_byte(game) << 24 : take_byte(game));
	put_be32(bhs + 40, take_word(game));
	put_be32(bhs + 44, take_word(game));
	if (opcode == ISCSI_OPCODE_REJECT) {
		memset(data, 0, ISCSI_BHS_BYTES);
		data[0] = (uint8_t)(odd & 7);
		put_be32(data + 16, some_itt(game));
		bytes = 48;
	}
	if (opcode == ISCSI_OPCODE_R2T)
		bytes = 0;
	if (odd != 255 && opcode != ISCSI_OPCODE_R2T &&
	    (opcode != ISCSI_OPCODE_DATA_IN || (flags & 1)) &&
	    (opcode != ISCSI_OPCODE_NOP_IN || get_be32(bhs + 16) != ISCSI_TAG_NONE))
		peer->stat_sn++;
	peer->exp_cmd_sn += odd & 1;
	peer->max_cmd_sn += odd & 3;
	peer_say(peer, bhs, data, bytes);
	if (odd == 254)
		peer->stream[peer->stream_bytes - 1] ^= 1;
}

static void act(struct game *game)
{
	static const enum iscsi_opcode opcodes[] = {
		ISCSI_OPCODE_DATA_IN,	     ISCSI_OPCODE_SCSI_RESPONSE,  ISCSI_OPCODE_R2T,
		ISCSI_OPCODE_NOP_IN,	     ISCSI_OPCODE_TASK_RESPONSE, ISCSI_OPCODE_ASYNC,
		ISCSI_OPCODE_LOGOUT_RESPONSE, ISCSI_OPCODE_REJECT,
	};
	struct iscsi_session *session = game->peer->session;
	const uint32_t what = take_byte(game);

	switch (what & 15) {
	case 0:
	case 1:
		submit(game);
		break;
	case 2:
		if (game->peer->sent_bytes + 70000 < PEER_BYTES_MAX)
			peer_take(game->peer, 8 + (what >> 4), take_word(game));
		break;
	case 3:
		settle(game, peer_deliver_as(game->peer, 1 + take_word(game), what & 16));
		break;
	case 4:
		game->now_ms += take_byte(game);
		settle(game, peer_tick(game->peer, game->now_ms));
		break;
	case 5:
		iscsi_session_abort(session, some_itt(game));
		break;
	case 6:
		iscsi_session_manage(session,
				     what & 16 ? ISCSI_TASK_LUN_RESET : ISCSI_TASK_TARGET_WARM_RESET,
				     what >> 5, 1000, NULL);
		break;
	case 7:
		if (what & 128)
			iscsi_session_logout(session, ISCSI_LOGOUT_CLOSE_SESSION);
		else
			iscsi_session_ping(session);
		break;
	default:
		say(game, opcodes[what & 7]);
		break;
	}
}

static struct peer *open_session(uint32_t how)
{
	struct iscsi_session_config config = peer_config();
	struct iscsi_negotiated negotiated = peer_negotiated();

	config.slots = 1 + how % 7;
	negotiated.parameters.header_digest = how & 1;
	negotiated.parameters.data_digest = how & 2;
	negotiated.parameters.initial_r2t = how & 4;
	negotiated.parameters.immediate_data = how & 8;
	negotiated.parameters.max_outstanding_r2t = 1 + (how >> 4 & 3);
	negotiated.parameters.max_send_data_segment_length = 512 + (how >> 6) * 3000;
	negotiated.parameters.first_burst_length = 3000;
	negotiated.numbers.cmd_sn = negotiated.numbers.exp_cmd_sn = 0xfffffff0;
	negotiated.numbers.max_cmd_sn = 0x10;
	negotiated.numbers.exp_stat_sn = 0xfffffffe;
	return peer_new(&config, &negotiated);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct game game;
	struct iscsi_lost lost;

	game = (struct game){ .input = data, .left = size, .now_ms = 1 };
	game.peer = open_session(take_byte(&game));
	for (int i = 0; i < 2000 && game.left > 0 && !game.dead; i++)
		act(&game);
	while (iscsi_session_lost(game.peer->session, &lost))
		on_task_done(&game, lost.cookie, 0);
	assert(iscsi_session_outstanding(game.peer->session) == 0);
	for (uint32_t i = 0; i < game.tasks; i++) {
		assert(!game.open[i]);
		for (uint32_t at = 0; at < 8; at++)
			assert(game.buffers[i][game.lengths[i] + at] == GUARD);
		free(game.buffers[i]);
	}
	peer_free(game.peer);
	return 0;
}
