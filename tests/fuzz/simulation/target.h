/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A simulated iSCSI target and its LUNs. The target queues commands, and the fuzzer input decides
 * when each is executed, in how many steps, and with which status. A queued write may reach the
 * disk after its session has closed; only the completion of an ORDERED command confirms that all
 * older commands have finished.
 *
 * By default the target follows the standards. With ->hostile set, the input can also corrupt its
 * PDUs and inject unsolicited ones.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/list.h"

#include "input.h"

#define TARGET_LUNS 3        /* numbered from 0 */
#define TARGET_PORT_GROUPS 4 /* ALUA target port groups, numbered from 0 */
#define TARGET_BLOCKS 32
#define TARGET_BLOCK_BYTES 512
#define TARGET_WINDOW 24 /* size of the command window */
#define TARGET_SEGMENT_BYTES 2048
#define TARGET_FIRST_BURST_BYTES 3072
#define TARGET_MAX_BURST_BYTES 4096

#define TARGET_NAME "iqn.2026-01.org.example:game"

struct connection;

/** Where a connection enters the target. A target with one controller leaves this zeroed. */
struct target_port {
	uint32_t server;     /* ports of one server share their sessions and their task sets */
	uint16_t tag_offset; /* the portal group tag minus 1 */
	uint16_t group;      /* ALUA target port group */
};

struct target_link {
	struct list node;
	struct target_port port;
	struct connection *connection; /* with ->transport; otherwise ->fd is used */
	bool logged_in;
	uint64_t nexus; /* valid if logged_in; a new login with this number replaces it */
	int fd;
	uint32_t stat_sn;
	uint32_t exp_cmd_sn;
	uint32_t max_cmd_sn;
	uint8_t in[8192];
	size_t in_bytes;
};

/** Replaces the sockets of a target. */
struct target_transport {
	void (*send)(struct connection *connection, const uint8_t *pdu, size_t bytes);
	/** The target has closed the connection, and frees its link after this call. */
	void (*close)(struct connection *connection);
};

struct target {
	const struct target_transport *transport; /* NULL: each link has a socket */
	uint32_t lun_count;                       /* listed by REPORT LUNS; default 1 */
	uint32_t group_count;                     /* 0: no ALUA */
	uint8_t alua_states[TARGET_LUNS][TARGET_PORT_GROUPS];
	uint32_t segment_bytes; /* its MaxRecvDataSegmentLength */
	bool omits_nop_data;    /* a NOP-In does not echo the data of the NOP-Out */
	struct input *input;
	bool hostile;
	bool passes_ordered;       /* newer commands may overtake an ORDERED command */
	bool delay_orphaned_tasks; /* do not execute the commands of closed connections yet */
	bool shut;                 /* do not advance MaxCmdSN */
	struct list links;
	struct list tasks; /* in order of arrival */
	uint32_t late;     /* writes executed after their connection closed */
	uint8_t disks[TARGET_LUNS][TARGET_BLOCKS * TARGET_BLOCK_BYTES];
};

void target_open(struct target *target, struct input *input);
void target_close(struct target *target);

/**
 * target_attach - add a connection that is already logged in, and take ownership of @fd. An older
 * connection of the same @nexus is closed.
 */
void target_attach(struct target *target, uint64_t nexus, int fd);

/** target_accept - add a connection that has yet to log in, and take ownership of @fd. */
struct target_link *target_accept(struct target *target, int fd);

/**
 * target_receive - receive and process up to @bytes on connection number @which, modulo the number
 * of connections.
 */
void target_receive(struct target *target, uint32_t which, size_t bytes);
void target_receive_all(struct target *target);

/**
 * target_disconnect - break connection number @which.
 * @arrives: the target still receives the data that is in flight to it
 */
void target_disconnect(struct target *target, uint32_t which, bool arrives);

/**
 * target_execute - execute up to @count queued commands, skipping the first @which.
 * @how: 0 completes each command immediately with GOOD status; other values may execute a write
 *   only in part or fail the command
 */
void target_execute(struct target *target, uint32_t which, uint32_t count, uint32_t how);

/** target_open_window - reopen the command window and announce it with a NOP-In on each session. */
void target_open_window(struct target *target);

/** target_send_junk - send an unsolicited PDU with fields from the input, as a malicious target. */
void target_send_junk(struct target *target, uint32_t which);
