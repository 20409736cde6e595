/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Simulated NBD clients of one map, which verify data integrity. Each write increments the version
 * number of its blocks. Invariants:
 * - A read returns the last acknowledged version or a later one that has been submitted. It never
 *   returns an older version than an earlier read did.
 * - Each request gets exactly one reply.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "input.h"
#include "target.h"

#define USERS 2
#define USER_REQUESTS 24

enum user_request_type { TYPE_READ = 0, TYPE_WRITE = 1, TYPE_FLUSH = 3, TYPE_ZEROES = 6 };

struct user_request {
	bool open;
	uint16_t type;
	bool fua;
	uint64_t cookie;
	uint32_t error; /* from the reply */
	uint32_t lba, blocks;
	uint32_t versions[TARGET_BLOCKS]; /* write: new versions; read: oldest acceptable */
};

struct user {
	int fd;         /* -1: not connected */
	bool connected; /* the handshake is complete */
	uint8_t in[16 + TARGET_BLOCKS * TARGET_BLOCK_BYTES];
	size_t in_bytes;
	struct user_request requests[USER_REQUESTS];
};

/** Expected state of one block. */
struct user_block {
	uint32_t issued; /* version of the latest submitted write */
	uint32_t oldest; /* latest version that was acknowledged or read */
	uint32_t zeroed; /* latest version that consists of zeroes */
	bool written;    /* a write is outstanding, so no other write may start */
};

struct users {
	char socket[100];
	bool believe; /* verify read data; false for a malicious target */
	uint64_t cookie;
	struct user all[USERS];
	struct user_block blocks[TARGET_BLOCKS];
	uint64_t reads, writes, errors;
};

void users_open(struct users *users, const char *socket);
void users_close(struct users *users);

/**
 * user_step - connect client @which if it is disconnected, or send a request chosen by @input if
 * its handshake is complete.
 */
void user_step(struct users *users, uint32_t which, struct input *input);

/** users_receive - process all available replies. Aborts if a reply violates an invariant. */
void users_receive(struct users *users);

void user_disconnect(struct users *users, uint32_t which);

/** users_outstanding - return the number of requests that have no reply yet. */
uint32_t users_outstanding(const struct users *users);

/**
 * users_check_disk - abort if a block of @disk is older than its last acknowledged or read version.
 * Call it when no I/O is in flight.
 */
void users_check_disk(const struct users *users, const uint8_t *disk);
