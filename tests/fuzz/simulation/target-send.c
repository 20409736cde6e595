/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The PDUs that the simulated target sends. */
#include <assert.h>
#include <string.h>
#include <sys/socket.h>

#include "base/array.h"
#include "base/bytes.h"

#include "target-internal.h"

#define SENSE_BYTES 18

/* Corrupt one byte of the header, as chosen by the input. */
static void corrupt_header(struct target *target, uint8_t *bhs)
{
	const uint32_t at = input_byte(target->input) % ISCSI_BHS_BYTES;
	const uint32_t how = input_byte(target->input);

	if (how & 1)
		bhs[at] ^= (uint8_t)(1 << (how >> 1 & 7));
	else
		bhs[at] = (uint8_t)how;
}

void target_send_pdu(struct target *target, struct target_link *link, uint8_t *bhs,
		     const void *data, uint32_t bytes)
{
	uint8_t pdu[ISCSI_BHS_BYTES + TARGET_BLOCKS * TARGET_BLOCK_BYTES];

	assert(bytes + pad4(bytes) <= sizeof(pdu) - ISCSI_BHS_BYTES);
	if (!target->shut)
		link->max_cmd_sn = link->exp_cmd_sn + TARGET_WINDOW - 1;
	put_be24(bhs + 5, bytes);
	put_be32(bhs + 24, link->stat_sn);
	put_be32(bhs + 28, link->exp_cmd_sn);
	put_be32(bhs + 32, link->max_cmd_sn);
	memcpy(pdu, bhs, ISCSI_BHS_BYTES);
	if (bytes > 0)
		memcpy(pdu + ISCSI_BHS_BYTES, data, bytes);
	memset(pdu + ISCSI_BHS_BYTES + bytes, 0, pad4(bytes));
	if (target->hostile && input_byte(target->input) >= 0xf0)
		corrupt_header(target, pdu);
	if (target->transport) {
		target->transport->send(link->connection, pdu,
					ISCSI_BHS_BYTES + bytes + pad4(bytes));
		return;
	}
	/* Drop the PDU if the socket is closed or full. The initiator has to detect that. */
	if (send(link->fd, pdu, ISCSI_BHS_BYTES + bytes + pad4(bytes),
		 MSG_NOSIGNAL | MSG_DONTWAIT) < 0)
		return;
}

void target_send_empty_response(struct target *target, struct target_link *link,
				enum iscsi_opcode opcode, uint32_t itt)
{
	uint8_t bhs[ISCSI_BHS_BYTES] = { (uint8_t)opcode, 0x80 };

	put_be32(bhs + 16, itt);
	target_send_pdu(target, link, bhs, NULL, 0);
	link->stat_sn++;
}

void target_respond(struct target *target, const struct task *task, uint8_t status, uint8_t key,
		    uint16_t asc)
{
	uint8_t bhs[ISCSI_BHS_BYTES] = { ISCSI_OPCODE_SCSI_RESPONSE, 0x80, 0, status };
	uint8_t data[2 + SENSE_BYTES] = { 0, SENSE_BYTES, 0x70, 0, key, [9] = 10 };

	if (!task->link)
		return;
	put_be16(data + 14, asc);
	put_be32(bhs + 16, task->itt);
	target_send_pdu(target, task->link, bhs, data,
			status == SCSI_CHECK_CONDITION ? sizeof(data) : 0);
	task->link->stat_sn++;
}

void target_send_data(struct target *target, const struct task *task, const uint8_t *data,
		      uint32_t from, uint32_t to)
{
	const bool last = to == task->bytes;
	uint8_t bhs[ISCSI_BHS_BYTES] = { ISCSI_OPCODE_DATA_IN, last ? 0x81 : 0 };

	put_be32(bhs + 16, task->itt);
	put_be32(bhs + 20, ISCSI_TAG_NONE);
	put_be32(bhs + 36, from > 0);
	put_be32(bhs + 40, from);
	target_send_pdu(target, task->link, bhs, data + from, to - from);
	task->link->stat_sn += last;
}

void target_send_r2t(struct target *target, struct task *task)
{
	const uint32_t bytes = MIN_OF(task->bytes - task->requested,
				      (uint32_t)TARGET_MAX_BURST_BYTES);
	uint8_t bhs[ISCSI_BHS_BYTES] = { ISCSI_OPCODE_R2T, 0x80 };

	put_be32(bhs + 16, task->itt);
	put_be32(bhs + 20, task->itt ^ 1);
	put_be32(bhs + 36, task->r2t_sn++);
	put_be32(bhs + 40, task->requested);
	put_be32(bhs + 44, bytes);
	task->requested += bytes;
	target_send_pdu(target, task->link, bhs, NULL, 0);
}

void target_open_window(struct target *target)
{
	struct target_link *link;

	target->shut = false;
	list_for_each(link, &target->links, node) {
		uint8_t bhs[ISCSI_BHS_BYTES] = { ISCSI_OPCODE_NOP_IN, 0x80 };

		put_be32(bhs + 16, ISCSI_TAG_NONE);
		put_be32(bhs + 20, ISCSI_TAG_NONE);
		if (link->logged_in)
			target_send_pdu(target, link, bhs, NULL, 0);
	}
}

void target_send_junk(struct target *target, uint32_t which)
{
	static const enum iscsi_opcode opcodes[] = {
		ISCSI_OPCODE_DATA_IN,         ISCSI_OPCODE_SCSI_RESPONSE, ISCSI_OPCODE_R2T,
		ISCSI_OPCODE_NOP_IN,          ISCSI_OPCODE_TASK_RESPONSE, ISCSI_OPCODE_ASYNC,
		ISCSI_OPCODE_LOGOUT_RESPONSE, ISCSI_OPCODE_REJECT,
	};
	struct target_link *link = target_find_link(target, which);
	const uint32_t what = input_byte(target->input), odd = input_byte(target->input);
	const struct task *task;
	uint8_t bhs[ISCSI_BHS_BYTES] = { (uint8_t)opcodes[what % ARRAY_SIZE(opcodes)] };
	uint8_t data[64] = { 0 };

	if (!link)
		return;
	bhs[1] = odd & 1 ? 0x80 : (uint8_t)odd;
	put_be32(bhs + 16, ISCSI_TAG_NONE);
	list_for_each(task, &target->tasks, node)
		if (task->link == link)
			put_be32(bhs + 16, task->itt);
	put_be32(bhs + 20, odd & 2 ? ISCSI_TAG_NONE : 5);
	put_be32(bhs + 36, opcodes[what % ARRAY_SIZE(opcodes)] == ISCSI_OPCODE_ASYNC
				   ? input_byte(target->input) << 24
				   : odd >> 6);
	put_be32(bhs + 40, odd & 4 ? input_byte(target->input) * 64 : 0);
	put_be32(bhs + 44, odd & 8 ? input_byte(target->input) * 64 : TARGET_BLOCK_BYTES);
	memcpy(data, bhs, ISCSI_BHS_BYTES);
	target_send_pdu(target, link, bhs, data,
			odd & 16 ? input_byte(target->input) % sizeof(data) : 0);
	link->stat_sn += odd >> 5 & 1;
}
