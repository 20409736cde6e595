/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for the iSCSI session state machine. The input is a sequence of actions by the engine, the
 * clock and a malicious target. Invariants:
 * - Each task completes exactly once.
 * - No byte outside the buffer of a task is written.
 * - A task never reports more transferred bytes than it requested.
 * - The session sends only complete PDUs.
 */
#define PEER_BYTES_MAX (512U << 10)
#define PEER_EVENTS_MAX 64
#include "../unit/initiator/peer.h"

#define TASKS_MAX 64
#define BUFFER_BYTES 40000
#define GUARD 0xa5

struct harness {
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

static uint32_t next_byte(struct harness *harness)
{
	if (harness->left == 0)
		return 0;
	harness->left--;
	return *harness->input++;
}

static uint32_t next_u16(struct harness *harness)
{
	const uint32_t high = next_byte(harness);

	return high << 8 | next_byte(harness);
}

static uint32_t pick_itt(struct harness *harness)
{
	const uint32_t byte = next_byte(harness);

	if (harness->tasks == 0 || byte >= 250)
		return byte << 24 | 0xfff0 | (byte & 3);
	return harness->itts[byte % harness->tasks];
}

static void on_task_done(struct harness *harness, void *cookie, uint32_t transferred)
{
	const uintptr_t index = (uintptr_t)cookie;

	assert(index < harness->tasks && harness->open[index]);
	assert(transferred <= harness->lengths[index]);
	harness->open[index] = false;
}

static void handle_events(struct harness *harness, int result)
{
	for (size_t i = 0; i < harness->peer->event_count; i++) {
		const struct iscsi_event *event = &harness->peer->events[i];

		if (event->kind == ISCSI_EVENT_TASK_DONE)
			on_task_done(harness, event->task.cookie, event->task.transferred_bytes);
		else if (event->kind == ISCSI_EVENT_TASK_TIMEOUT)
			iscsi_session_abort(harness->peer->session, event->timeout.task);
	}
	harness->peer->event_count = 0;
	harness->dead = result < 0;
}

static void submit(struct harness *harness)
{
	static const uint8_t cdb[32];
	const uint32_t what = next_byte(harness), bytes = next_u16(harness) % BUFFER_BYTES;
	const uint32_t index = harness->tasks;
	const uint32_t cut = bytes / 3;
	struct iscsi_command command = { .lun = what & 1, .cdb = cdb, .cdb_bytes = 16 };
	static struct iovec iov[TASKS_MAX][2];

	if (index == TASKS_MAX || iscsi_session_available_slots(harness->peer->session) == 0)
		return;
	command.cdb_bytes += what & 16;
	command.direction = bytes == 0 ? ISCSI_DIRECTION_NONE
			    : what & 2 ? ISCSI_DIRECTION_READ
				       : ISCSI_DIRECTION_WRITE;
	command.expected_bytes = bytes;
	harness->buffers[index] = malloc(bytes + 8U);
	assert(harness->buffers[index]);
	memset(harness->buffers[index], GUARD, bytes + 8);
	iov[index][0] = (struct iovec){ harness->buffers[index], what & 4 ? cut : bytes };
	iov[index][1] = (struct iovec){ harness->buffers[index] + cut, bytes - cut };
	command.data = iov[index];
	command.data_count = what & 4 ? 2 : 1;
	command.deadline_ms = what & 8 ? harness->now_ms + next_byte(harness) : 0;
	command.timeout_class = what >> 6;
	command.cookie = (void *)(uintptr_t)index;
	harness->lengths[index] = bytes;
	harness->open[index] = true;
	harness->tasks++;
	assert(iscsi_session_submit(harness->peer->session, &command, &harness->itts[index]) == 0);
}

/*
 * Queue a PDU from the target with header fields from the input. Its sequence numbers are usually
 * correct.
 */
static void queue_target_pdu(struct harness *harness, enum iscsi_opcode opcode)
{
	static uint8_t data[65536];
	struct peer *peer = harness->peer;
	uint8_t bhs[ISCSI_BHS_BYTES];
	uint32_t bytes = next_u16(harness);
	const uint32_t odd = next_byte(harness), flags = next_byte(harness);

	if (peer->stream_bytes + 70000 > PEER_BYTES_MAX)
		return;
	peer_begin(peer, bhs, opcode, (uint8_t)flags, pick_itt(harness));
	bhs[2] = (uint8_t)(odd & 8 ? next_byte(harness) : 0);
	bhs[3] = (uint8_t)(odd & 16 ? 2 : 0);
	if (odd & 32)
		put_be32(bhs + 20, next_byte(harness));
	put_be32(bhs + 36,
		 opcode == ISCSI_OPCODE_ASYNC ? next_byte(harness) << 24 : next_byte(harness));
	put_be32(bhs + 40, next_u16(harness));
	put_be32(bhs + 44, next_u16(harness));
	if (opcode == ISCSI_OPCODE_REJECT) {
		memset(data, 0, ISCSI_BHS_BYTES);
		data[0] = (uint8_t)(odd & 7);
		put_be32(data + 16, pick_itt(harness));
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
	peer_queue_pdu(peer, bhs, data, bytes);
	if (odd == 254)
		peer->stream[peer->stream_bytes - 1] ^= 1;
}

static void run_step(struct harness *harness)
{
	static const enum iscsi_opcode opcodes[] = {
		ISCSI_OPCODE_DATA_IN,         ISCSI_OPCODE_SCSI_RESPONSE, ISCSI_OPCODE_R2T,
		ISCSI_OPCODE_NOP_IN,          ISCSI_OPCODE_TASK_RESPONSE, ISCSI_OPCODE_ASYNC,
		ISCSI_OPCODE_LOGOUT_RESPONSE, ISCSI_OPCODE_REJECT,
	};
	struct iscsi_session *session = harness->peer->session;
	const uint32_t what = next_byte(harness);

	switch (what & 15) {
	case 0:
	case 1:
		submit(harness);
		break;
	case 2:
		if (harness->peer->sent_bytes + 70000 < PEER_BYTES_MAX)
			peer_take(harness->peer, 8 + (what >> 4), next_u16(harness));
		break;
	case 3:
		handle_events(harness,
			      peer_deliver_as(harness->peer, 1 + next_u16(harness), what & 16));
		break;
	case 4:
		harness->now_ms += next_byte(harness);
		handle_events(harness, peer_tick(harness->peer, harness->now_ms));
		break;
	case 5:
		iscsi_session_abort(session, pick_itt(harness));
		break;
	case 6:
		iscsi_session_send_tmf(session,
				       what & 16 ? ISCSI_TASK_LUN_RESET
						 : ISCSI_TASK_TARGET_WARM_RESET,
				       what >> 5, 1000, NULL);
		break;
	case 7:
		if (what & 128)
			iscsi_session_logout(session, ISCSI_LOGOUT_CLOSE_SESSION);
		else
			iscsi_session_ping(session);
		break;
	default:
		queue_target_pdu(harness, opcodes[what & 7]);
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
	static struct harness harness;
	struct iscsi_lost lost;

	harness = (struct harness){ .input = data, .left = size, .now_ms = 1 };
	harness.peer = open_session(next_byte(&harness));
	for (int i = 0; i < 2000 && harness.left > 0 && !harness.dead; i++)
		run_step(&harness);
	while (iscsi_session_lost(harness.peer->session, &lost))
		on_task_done(&harness, lost.cookie, 0);
	assert(iscsi_session_outstanding(harness.peer->session) == 0);
	for (uint32_t i = 0; i < harness.tasks; i++) {
		assert(!harness.open[i]);
		for (uint32_t at = 0; at < 8; at++)
			assert(harness.buffers[i][harness.lengths[i] + at] == GUARD);
		free(harness.buffers[i]);
	}
	peer_free(harness.peer);
	return 0;
}
