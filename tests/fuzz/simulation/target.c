/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Connections of the simulated target, and the handling of the PDUs that it receives. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/array.h"
#include "base/bytes.h"

#include "target-internal.h"

#define LOGIN_TEXT_BYTES 1024 /* our limit for the text of a Login Response */

void target_open(struct target *target, struct input *input)
{
	memset(target, 0, sizeof(*target));
	target->input = input;
	target->lun_count = 1;
	target->segment_bytes = TARGET_SEGMENT_BYTES;
	list_init(&target->links);
	list_init(&target->tasks);
}

void target_free_task(struct task *task)
{
	list_remove(&task->node);
	free(task);
}

void target_close_link(struct target *target, struct target_link *link)
{
	struct task *task, *after;

	list_for_each_safe(task, after, &target->tasks, node) {
		if (task->link != link)
			continue;
		task->link = NULL;
		if (task->got < task->bytes)
			target_free_task(task);
	}
	list_remove(&link->node);
	if (target->transport)
		target->transport->close(link->connection);
	else
		close(link->fd);
	free(link);
}

void target_close(struct target *target)
{
	while (!list_empty(&target->links))
		target_close_link(target, list_first(&target->links, struct target_link, node));
	while (!list_empty(&target->tasks))
		target_free_task(list_first(&target->tasks, struct task, node));
}

struct target_link *target_accept(struct target *target, int fd)
{
	struct target_link *link = calloc(1, sizeof(*link));

	assert(link);
	link->fd = fd;
	link->stat_sn = 1;
	link->exp_cmd_sn = 1;
	link->max_cmd_sn = TARGET_WINDOW;
	list_append(&target->links, &link->node);
	return link;
}

/* Session reinstatement: RFC 7143, 6.3.5. */
static void log_in(struct target *target, struct target_link *link, uint64_t nexus)
{
	struct target_link *other, *after;

	list_for_each_safe(other, after, &target->links, node)
		if (other->logged_in && other->nexus == nexus &&
		    other->port.server == link->port.server &&
		    other->port.tag_offset == link->port.tag_offset)
			target_close_link(target, other);
	link->logged_in = true;
	link->nexus = nexus;
}

void target_attach(struct target *target, uint64_t nexus, int fd)
{
	log_in(target, target_accept(target, fd), nexus);
}

static uint32_t count_links(const struct target *target)
{
	const struct target_link *link;
	uint32_t count = 0;

	list_for_each(link, &target->links, node)
		count++;
	return count;
}

struct target_link *target_find_link(struct target *target, uint32_t which)
{
	const uint32_t count = count_links(target);
	struct target_link *link;

	if (count == 0)
		return NULL;
	which %= count;
	list_for_each(link, &target->links, node)
		if (which-- == 0)
			break;
	return link;
}

void target_disconnect(struct target *target, uint32_t which, bool arrives)
{
	struct target_link *link = target_find_link(target, which);

	if (link && arrives)
		shutdown(link->fd, SHUT_WR);
	else if (link)
		target_close_link(target, link);
}

/* Check that the command is within the LUN and that its transfer length matches its block count. */
static bool fits(const struct task *task)
{
	const uint32_t blocks = task->cdb[0] == SCSI_WRITE_SAME_16 ? 1 : task->blocks;

	return task->lba < TARGET_BLOCKS && task->blocks <= TARGET_BLOCKS - task->lba &&
	       blocks * TARGET_BLOCK_BYTES == task->bytes;
}

static uint32_t lun_of(const uint8_t *bhs)
{
	const uint64_t lun = get_be64(bhs + 8);

	assert(lun >> 48 < TARGET_LUNS && lun << 16 == 0);
	return (uint32_t)(lun >> 48);
}

static void on_command(struct target *target, struct target_link *link, const uint8_t *bhs,
		       const uint8_t *data, uint32_t bytes)
{
	const bool writes = bhs[1] & 0x20, final = bhs[1] & 0x80;
	const uint32_t expected = get_be32(bhs + 20);
	struct task *task = calloc(1, sizeof(*task) + expected);

	assert(task && bytes <= expected);
	task->link = link;
	task->port = link->port;
	task->itt = get_be32(bhs + 16);
	task->lun = lun_of(bhs);
	task->ordered = (bhs[1] & 7) == 2;
	memcpy(task->cdb, bhs + 32, sizeof(task->cdb));
	task->bytes = expected;
	if (is_write(task) || task->cdb[0] == SCSI_READ_16) {
		task->lba = (uint32_t)get_be64(bhs + 34);
		task->blocks = get_be32(bhs + 42);
	}
	if (task->blocks > 0 && !fits(task)) {
		assert(target->hostile); /* a corrupted response reported a wrong size */
		free(task);
		return;
	}
	task->got = writes ? bytes : expected;
	task->requested = task->got;
	list_append(&target->tasks, &task->node);
	if (!writes)
		return;
	memcpy(task->data, data, bytes);
	if (!final) /* the rest of the first burst follows as unsolicited data */
		task->requested = MIN_OF(expected, (uint32_t)TARGET_FIRST_BURST_BYTES);
	else if (task->requested < expected)
		target_send_r2t(target, task);
}

static struct task *find_task(struct target *target, const struct target_link *link, uint32_t itt)
{
	struct task *task;

	list_for_each(task, &target->tasks, node)
		if (task->link == link && task->itt == itt)
			return task;
	return NULL;
}

static void on_data(struct target *target, struct target_link *link, const uint8_t *bhs,
		    const uint8_t *data, uint32_t bytes)
{
	struct task *task = find_task(target, link, get_be32(bhs + 16));
	const uint32_t at = get_be32(bhs + 40);

	/* The task was aborted, or a corrupted PDU made the initiator confuse two tasks. */
	if (!task || (target->hostile && at + bytes > task->bytes))
		return;
	assert(at + bytes <= task->requested || target->hostile);
	memcpy(task->data + at, data, bytes);
	task->got += bytes;
	if ((bhs[1] & 0x80) && task->requested < task->bytes)
		target_send_r2t(target, task);
}

static bool is_aborted_by(const struct task *task, const struct target_link *link,
			  const uint8_t *bhs)
{
	const enum iscsi_task_function function = bhs[1] & 0x7f;

	if (function == ISCSI_TASK_ABORT_TASK)
		return task->link == link && task->itt == get_be32(bhs + 20);
	return task->lun == lun_of(bhs) && task->port.server == link->port.server &&
	       (task->link == link || function == ISCSI_TASK_LUN_RESET);
}

static void on_task_management(struct target *target, struct target_link *link, const uint8_t *bhs)
{
	struct task *task, *after;

	list_for_each_safe(task, after, &target->tasks, node)
		if (is_aborted_by(task, link, bhs))
			target_free_task(task);
	target_send_empty_response(target, link, ISCSI_OPCODE_TASK_RESPONSE, get_be32(bhs + 16));
}

/* Accept every login and stage transition, and respond with the target's fixed parameters. */
static void on_login(struct target *target, struct target_link *link, const uint8_t *request,
		     const uint8_t *data, uint32_t bytes)
{
	const struct {
		const char *offer, *response;
		uint32_t value; /* follows ->response unless it is 0 */
	} keys[] = {
		{ "AuthMethod=", "AuthMethod=None", 0 },
		{ "InitiatorName=", "TargetPortalGroupTag=", 1U + link->port.tag_offset },
		{ "MaxRecvDataSegmentLength=", "MaxRecvDataSegmentLength=", target->segment_bytes },
		{ "InitialR2T=", "InitialR2T=No", 0 },
		{ "MaxBurstLength=", "MaxBurstLength=", TARGET_MAX_BURST_BYTES },
		{ "FirstBurstLength=", "FirstBurstLength=", TARGET_FIRST_BURST_BYTES },
	};
	uint8_t bhs[ISCSI_BHS_BYTES] = { ISCSI_OPCODE_LOGIN_RESPONSE, request[1] & 0x8f };
	char text[LOGIN_TEXT_BYTES];
	size_t length = 0;

	memcpy(bhs + 8, request + 8, 6); /* ISID */
	put_be16(bhs + 14, 1);
	memcpy(bhs + 16, request + 16, 4);
	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		if (memmem(data, bytes, keys[i].offer, strlen(keys[i].offer)))
			length += 1 + (size_t)sprintf(text + length, "%s%.0u", keys[i].response,
						      keys[i].value);
	if ((bhs[1] & 0x83) == 0x83) /* transition to full feature phase */
		log_in(target, link, get_be64(request + 6) & 0xffffffffffff);
	target_send_pdu(target, link, bhs, text, (uint32_t)length);
	link->stat_sn++;
}

static void on_ping(struct target *target, struct target_link *link, uint32_t itt,
		    const uint8_t *data, uint32_t bytes)
{
	uint8_t bhs[ISCSI_BHS_BYTES] = { ISCSI_OPCODE_NOP_IN, 0x80 };

	put_be32(bhs + 16, itt);
	put_be32(bhs + 20, ISCSI_TAG_NONE);
	target_send_pdu(target, link, bhs, data, target->omits_nop_data ? 0 : bytes);
	link->stat_sn++;
}

void target_process_pdu(struct target *target, struct target_link *link, const uint8_t *bhs)
{
	const uint8_t *data = bhs + ISCSI_BHS_BYTES;
	const uint32_t bytes = get_be24(bhs + 5);
	const enum iscsi_opcode opcode = bhs[0] & 0x3f;
	const uint32_t itt = get_be32(bhs + 16);

	if (!link->logged_in && opcode == ISCSI_OPCODE_LOGIN_REQUEST) {
		on_login(target, link, bhs, data, bytes);
		return;
	}
	assert(link->logged_in || target->hostile);
	if (!(bhs[0] & 0x40) && opcode != ISCSI_OPCODE_DATA_OUT)
		link->exp_cmd_sn++;
	if (opcode == ISCSI_OPCODE_SCSI_COMMAND)
		on_command(target, link, bhs, data, bytes);
	else if (opcode == ISCSI_OPCODE_DATA_OUT)
		on_data(target, link, bhs, data, bytes);
	else if (opcode == ISCSI_OPCODE_TASK_REQUEST)
		on_task_management(target, link, bhs);
	else if (opcode == ISCSI_OPCODE_LOGOUT_REQUEST)
		target_send_empty_response(target, link, ISCSI_OPCODE_LOGOUT_RESPONSE, itt);
	else if (opcode == ISCSI_OPCODE_NOP_OUT && itt != ISCSI_TAG_NONE)
		on_ping(target, link, itt, data, bytes);
	else
		assert(opcode == ISCSI_OPCODE_NOP_OUT || target->hostile);
}

/* Process all complete PDUs, then move the remaining bytes to the start of the buffer. */
static void parse(struct target *target, struct target_link *link)
{
	size_t at = 0;

	while (link->in_bytes - at >= ISCSI_BHS_BYTES) {
		const uint8_t *bhs = link->in + at;
		const uint32_t bytes = get_be24(bhs + 5);
		const size_t all = ISCSI_BHS_BYTES + bytes + pad4(bytes);

		assert(bhs[4] == 0 && (bytes <= target->segment_bytes || !link->logged_in));
		if (link->in_bytes - at < all)
			break;
		target_process_pdu(target, link, bhs);
		at += all;
	}
	link->in_bytes -= at;
	memmove(link->in, link->in + at, link->in_bytes);
}

void target_receive(struct target *target, uint32_t which, size_t bytes)
{
	struct target_link *link = target_find_link(target, which);

	while (link && bytes > 0) {
		const size_t room = MIN_OF(bytes, sizeof(link->in) - link->in_bytes);
		const ssize_t got = recv(link->fd, link->in + link->in_bytes, room, MSG_DONTWAIT);

		if (got == 0) {
			target_close_link(target, link);
			return;
		}
		if (got < 0)
			return;
		link->in_bytes += (size_t)got;
		bytes -= (size_t)got;
		parse(target, link);
	}
}

/* Iterate backwards, because a login may close other connections. */
void target_receive_all(struct target *target)
{
	for (uint32_t i = count_links(target); i > 0; i--)
		target_receive(target, i - 1, SIZE_MAX);
}
