/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Benchmark of the iSCSI session state machine without sockets: rounds of 4 KiB reads or writes at
 * a given queue depth. All session code runs inside the measured_*() functions, so that callgrind
 * can count only that code (see tests/bench/session-instructions).
 *
 * Usage: session-load read|write|copy DEPTH ROUNDS DIGESTS(0|1)
 *
 * Prints the number of I/Os and the number of memory allocations that they caused.
 */
#include <stdio.h>

#include "../unit/initiator/peer.h"

#define IO_BYTES 4096
#define DEPTH_MAX 128
#define PDU_BYTES (ISCSI_BHS_BYTES + 4 + IO_BYTES + 4)

void *__libc_malloc(size_t size);
void *__libc_calloc(size_t count, size_t size);
static unsigned long allocations;

void *malloc(size_t size)
{
	allocations++;
	return __libc_malloc(size);
}

void *calloc(size_t count, size_t size)
{
	allocations++;
	return __libc_calloc(count, size);
}

struct load {
	struct iscsi_session *session;
	enum iscsi_direction direction;
	unsigned int depth;
	bool digests;
	struct iovec buffers[DEPTH_MAX];
	uint32_t tasks[DEPTH_MAX];
	uint32_t stat_sn;
	uint32_t max_cmd_sn;
	uint8_t *responses;
	size_t response_bytes;
	unsigned long done;
	uint64_t now_ms;
};

__attribute__((noinline)) void measured_submit(struct load *load);
__attribute__((noinline)) void measured_receive(struct load *load);
__attribute__((noinline)) void measured_copy(struct load *load);

/** measured_submit - submit ->depth commands, gather their PDUs and mark them as sent. */
void measured_submit(struct load *load)
{
	static const uint8_t cdb[16] = { 0x88, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 8 };
	struct iovec iov[3 * DEPTH_MAX];
	size_t bytes;

	for (unsigned int i = 0; i < load->depth; i++) {
		const struct iscsi_command command = {
			.lun = 1,
			.cdb = cdb,
			.cdb_bytes = 16,
			.direction = load->direction,
			.attribute = ISCSI_ATTRIBUTE_SIMPLE,
			.expected_bytes = IO_BYTES,
			.data = &load->buffers[i],
			.data_count = 1,
			.deadline_ms = load->now_ms + 30000,
			.cookie = load,
		};

		if (iscsi_session_submit(load->session, &command, &load->tasks[i]) < 0)
			exit(1);
	}
	iscsi_session_gather(load->session, iov, ARRAY_SIZE(iov), &bytes);
	iscsi_session_sent(load->session, bytes);
}

/** measured_receive - pass all responses to the session, then advance its clock once. */
void measured_receive(struct load *load)
{
	const uint8_t *bytes = load->responses;
	size_t left = load->response_bytes, used;
	struct iscsi_event event;

	for (;;) {
		if (iscsi_session_receive(load->session, bytes, left, &used, &event, NULL) < 0)
			exit(1);
		if (event.kind == ISCSI_EVENT_NONE)
			break;
		bytes += used;
		left -= used;
		load->done += event.task.outcome == ISCSI_OUTCOME_STATUS;
	}
	if (iscsi_session_tick(load->session, load->now_ms++, &event, NULL) < 0)
		exit(1);
}

/** measured_copy - only copy the data, which gives the lower bound for the cost of a read. */
void measured_copy(struct load *load)
{
	for (unsigned int i = 0; i < load->depth; i++)
		memcpy(load->buffers[i].iov_base, load->responses + (size_t)i * PDU_BYTES,
		       IO_BYTES);
	load->done += load->depth;
}

static size_t build_response(struct load *load, uint8_t *bhs, unsigned int i)
{
	const bool read = load->direction == ISCSI_DIRECTION_READ;
	size_t length = ISCSI_BHS_BYTES;

	memset(bhs, 0, ISCSI_BHS_BYTES);
	bhs[0] = read ? ISCSI_OPCODE_DATA_IN : ISCSI_OPCODE_SCSI_RESPONSE;
	bhs[1] = read ? 0x81 : 0x80;
	put_be24(bhs + 5, read ? IO_BYTES : 0);
	put_be32(bhs + 16, load->tasks[i]);
	put_be32(bhs + 24, load->stat_sn++);
	put_be32(bhs + 28, load->max_cmd_sn++ - DEPTH_MAX);
	put_be32(bhs + 32, load->max_cmd_sn);
	if (load->digests) {
		iscsi_digest_put(bhs + length,
				 iscsi_digest_extend(ISCSI_DIGEST_BEGIN, bhs, length));
		length += ISCSI_DIGEST_BYTES;
	}
	if (!read)
		return length;
	length += IO_BYTES;
	if (load->digests) {
		iscsi_digest_put(bhs + length,
				 iscsi_digest_extend(ISCSI_DIGEST_BEGIN, bhs + length - IO_BYTES,
						     IO_BYTES));
		length += ISCSI_DIGEST_BYTES;
	}
	return length;
}

static void set_up(struct load *load)
{
	struct iscsi_session_config config = peer_config();
	struct iscsi_negotiated negotiated = peer_negotiated();

	config.slots = DEPTH_MAX;
	negotiated.numbers.max_cmd_sn = 2 * DEPTH_MAX;
	negotiated.parameters.header_digest = load->digests;
	negotiated.parameters.data_digest = load->digests;
	load->stat_sn = negotiated.numbers.exp_stat_sn;
	load->max_cmd_sn = 2 * DEPTH_MAX;
	if (iscsi_session_new(&config, &negotiated, &load->session, NULL) < 0)
		exit(1);
	load->responses = calloc(DEPTH_MAX, PDU_BYTES);
	for (unsigned int i = 0; i < DEPTH_MAX; i++)
		load->buffers[i] = (struct iovec){ calloc(1, IO_BYTES), IO_BYTES };
}

static void round_trip(struct load *load)
{
	measured_submit(load);
	load->response_bytes = 0;
	for (unsigned int i = 0; i < load->depth; i++)
		load->response_bytes += build_response(load, load->responses + load->response_bytes,
						       i);
	measured_receive(load);
}

int main(int argc, char **argv)
{
	struct load load = { .now_ms = 1 };
	unsigned long rounds, before;
	bool copy;

	if (argc != 5)
		return 2;
	copy = strcmp(argv[1], "copy") == 0;
	load.direction = strcmp(argv[1], "write") == 0 ? ISCSI_DIRECTION_WRITE
						       : ISCSI_DIRECTION_READ;
	load.depth = (unsigned int)strtoul(argv[2], NULL, 10);
	rounds = strtoul(argv[3], NULL, 10);
	load.digests = argv[4][0] == '1';
	if (load.depth < 1 || load.depth > DEPTH_MAX)
		return 2;
	set_up(&load);
	before = allocations;
	for (unsigned long i = 0; i < rounds; i++) {
		if (copy)
			measured_copy(&load);
		else
			round_trip(&load);
	}
	printf("%lu %lu\n", load.done, allocations - before);
	return 0;
}
