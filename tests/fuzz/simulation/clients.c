/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "clients.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/array.h"
#include "base/bytes.h"

#define GREETING_BYTES 28 /* greeting plus NBD_OPT_EXPORT_NAME reply, without padding */
#define REQUEST_BYTES 28
#define REPLY_BYTES 16
#define REQUEST_MAGIC 0x25609513
#define REPLY_MAGIC 0x67446698
#define FLAG_FUA 1

void users_open(struct users *users, const char *socket)
{
	memset(users, 0, sizeof(*users));
	snprintf(users->socket, sizeof(users->socket), "%s", socket);
	for (size_t i = 0; i < USERS; i++)
		users->all[i].fd = -1;
}

static bool changes_data(const struct user_request *request)
{
	return request->type == TYPE_WRITE || request->type == TYPE_ZEROES;
}

static void complete_request(struct users *users, struct user_request *request)
{
	request->open = false;
	if (changes_data(request))
		for (uint32_t i = 0; i < request->blocks; i++)
			users->blocks[request->lba + i].written = false;
}

static void disconnect(struct users *users, struct user *user)
{
	if (user->fd >= 0)
		close(user->fd);
	user->fd = -1;
	user->connected = false;
	user->in_bytes = 0;
	for (size_t i = 0; i < USER_REQUESTS; i++)
		if (user->requests[i].open)
			complete_request(users, &user->requests[i]);
}

void user_disconnect(struct users *users, uint32_t which)
{
	disconnect(users, &users->all[which % USERS]);
}

void users_close(struct users *users)
{
	for (uint32_t i = 0; i < USERS; i++)
		user_disconnect(users, i);
}

static void connect_user(struct users *users, struct user *user)
{
	static const char request[] = "\0\0\0\3IHAVEOPT\0\0\0\1\0\0\0\0";
	struct sockaddr_un address = { .sun_family = AF_UNIX };

	snprintf(address.sun_path, sizeof(address.sun_path), "%s", users->socket);
	user->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	assert(user->fd >= 0);
	if (connect(user->fd, (struct sockaddr *)&address, sizeof(address)) < 0 ||
	    send(user->fd, request, sizeof(request) - 1, MSG_NOSIGNAL) < 0)
		disconnect(users, user);
}

/* ---- requests ---- */

static struct user_request *find_request(struct user *user, bool open, uint64_t cookie)
{
	for (size_t i = 0; i < USER_REQUESTS; i++)
		if (user->requests[i].open == open && (!open || user->requests[i].cookie == cookie))
			return &user->requests[i];
	return NULL;
}

/* Fill a block with repetitions of its number and its version. */
static void fill(uint8_t *data, uint32_t block, uint32_t version)
{
	for (size_t at = 0; at < TARGET_BLOCK_BYTES; at += 8) {
		put_be32(data + at, block);
		put_be32(data + at + 4, version);
	}
}

static bool may_write(const struct users *users, uint32_t lba, uint32_t blocks)
{
	for (uint32_t i = 0; i < blocks; i++)
		if (users->blocks[lba + i].written)
			return false;
	return true;
}

/*
 * Assign new versions to the blocks of a write and generate its data. Returns the payload length.
 */
static size_t fill_write(struct users *users, struct user_request *request, uint8_t *data)
{
	for (uint32_t i = 0; i < request->blocks; i++) {
		struct user_block *block = &users->blocks[request->lba + i];

		block->written = true;
		request->versions[i] = ++block->issued;
		if (request->type == TYPE_ZEROES)
			block->zeroed = block->issued;
		else
			fill(data + (size_t)i * TARGET_BLOCK_BYTES, request->lba + i,
			     block->issued);
	}
	users->writes++;
	return request->type == TYPE_ZEROES ? 0 : (size_t)request->blocks * TARGET_BLOCK_BYTES;
}

static void send_request(struct users *users, struct user *user, struct user_request *request)
{
	uint8_t out[REQUEST_BYTES + TARGET_BLOCKS * TARGET_BLOCK_BYTES];
	size_t bytes = REQUEST_BYTES;

	put_be32(out, REQUEST_MAGIC);
	put_be16(out + 4, request->fua ? FLAG_FUA : 0);
	put_be16(out + 6, request->type);
	put_be64(out + 8, request->cookie);
	put_be64(out + 16, (uint64_t)request->lba * TARGET_BLOCK_BYTES);
	put_be32(out + 24, request->blocks * TARGET_BLOCK_BYTES);
	if (changes_data(request))
		bytes += fill_write(users, request, out + REQUEST_BYTES);
	if (send(user->fd, out, bytes, MSG_NOSIGNAL | MSG_DONTWAIT) != (ssize_t)bytes)
		disconnect(users, user);
}

static void submit_request(struct users *users, struct user *user, struct input *input)
{
	const uint32_t what = input_byte(input), where = input_byte(input);
	struct user_request *request = find_request(user, false, 0);
	const uint32_t lba = where % TARGET_BLOCKS;
	const uint32_t blocks = MIN_OF(1 + (what >> 4), TARGET_BLOCKS - lba);
	const bool writes = what & 1;

	if (!request || (writes && !may_write(users, lba, blocks)))
		return;
	*request = (struct user_request){
		.open = true,
		.type = !writes             ? TYPE_READ
			: (what & 15) == 13 ? TYPE_ZEROES
					    : TYPE_WRITE,
		.fua = (what & 15) == 15,
		.cookie = ++users->cookie,
		.lba = lba,
		.blocks = blocks,
	};
	if ((what & 15) == 14) {
		request->type = TYPE_FLUSH;
		request->lba = request->blocks = 0;
	}
	for (uint32_t i = 0; i < request->blocks; i++)
		request->versions[i] = users->blocks[lba + i].oldest;
	send_request(users, user, request);
}

void user_step(struct users *users, uint32_t which, struct input *input)
{
	struct user *user = &users->all[which % USERS];

	if (user->fd < 0)
		connect_user(users, user);
	else if (user->connected)
		submit_request(users, user, input);
}

/* ---- replies ---- */

/* A block of zeroes contains no version, so assume that of the latest write of zeroes. */
static uint32_t version_of(const struct user_block *block, const uint8_t *data)
{
	static const uint8_t zeroes[TARGET_BLOCK_BYTES];

	return memcmp(data, zeroes, sizeof(zeroes)) == 0 ? block->zeroed : get_be32(data + 4);
}

static void check_block(struct users *users, uint32_t number, uint32_t oldest, const uint8_t *data)
{
	struct user_block *block = &users->blocks[number];
	const uint32_t version = version_of(block, data);
	uint8_t expected[TARGET_BLOCK_BYTES] = { 0 };

	if (version != block->zeroed)
		fill(expected, number, version);
	if (version < oldest || version > block->issued ||
	    memcmp(data, expected, sizeof(expected)) != 0) {
		fprintf(stderr,
			"WRONG DATA: block %u has version %u of block %u, expected version %u to %u\n",
			number, version, get_be32(data), oldest, block->issued);
		abort();
	}
	if (version != block->zeroed)
		block->oldest = MAX_OF(block->oldest, version);
}

static void on_success(struct users *users, const struct user_request *request, const uint8_t *data)
{
	for (uint32_t i = 0; i < request->blocks; i++) {
		struct user_block *block = &users->blocks[request->lba + i];

		if (request->type == TYPE_READ && users->believe)
			check_block(users, request->lba + i, request->versions[i],
				    data + (size_t)i * TARGET_BLOCK_BYTES);
		if (changes_data(request))
			block->oldest = MAX_OF(block->oldest, request->versions[i]);
	}
	users->reads += request->type == TYPE_READ;
}

/* Process one reply. Returns its length, or 0 if it is still incomplete. */
static size_t parse_reply(struct users *users, struct user *user, const uint8_t *reply,
			  size_t bytes)
{
	const uint32_t error = get_be32(reply + 4);
	struct user_request *request = find_request(user, true, get_be64(reply + 8));
	size_t all = REPLY_BYTES;

	assert(get_be32(reply) == REPLY_MAGIC);
	assert(request); /* otherwise the reply is a duplicate or unsolicited */
	if (request->type == TYPE_READ && error == 0)
		all += (size_t)request->blocks * TARGET_BLOCK_BYTES;
	if (bytes < all)
		return 0;
	if (error == 0)
		on_success(users, request, reply + REPLY_BYTES);
	users->errors += error != 0;
	request->error = error;
	complete_request(users, request);
	return all;
}

static void parse_replies(struct users *users, struct user *user)
{
	size_t at = 0, used = 1;

	if (!user->connected && user->in_bytes >= GREETING_BYTES) {
		user->connected = true;
		at = GREETING_BYTES;
	}
	while (user->connected && user->in_bytes - at >= REPLY_BYTES && used > 0) {
		used = parse_reply(users, user, user->in + at, user->in_bytes - at);
		at += used;
	}
	user->in_bytes -= at;
	memmove(user->in, user->in + at, user->in_bytes);
}

static void receive_replies(struct users *users, struct user *user)
{
	while (user->fd >= 0) {
		const ssize_t got = recv(user->fd, user->in + user->in_bytes,
					 sizeof(user->in) - user->in_bytes, MSG_DONTWAIT);

		if (got < 0 && errno == EAGAIN)
			break;
		if (got <= 0) {
			disconnect(users, user);
			break;
		}
		user->in_bytes += (size_t)got;
		parse_replies(users, user);
	}
}

void users_receive(struct users *users)
{
	for (size_t i = 0; i < USERS; i++)
		receive_replies(users, &users->all[i]);
}

uint32_t users_outstanding(const struct users *users)
{
	uint32_t count = 0;

	for (size_t i = 0; i < USERS; i++)
		for (size_t k = 0; k < USER_REQUESTS; k++)
			count += users->all[i].requests[k].open;
	return count;
}

void users_check_disk(const struct users *users, const uint8_t *disk)
{
	for (uint32_t i = 0; i < TARGET_BLOCKS; i++) {
		const uint32_t version = version_of(&users->blocks[i],
						    disk + (size_t)i * TARGET_BLOCK_BYTES);

		if (version < users->blocks[i].oldest) {
			fprintf(stderr, "LOST WRITE: block %u has version %u, expected %u to %u\n",
				i, version, users->blocks[i].oldest, users->blocks[i].issued);
			abort();
		}
	}
}
