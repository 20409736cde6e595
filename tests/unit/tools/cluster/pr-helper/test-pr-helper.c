/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests the reservation helper from QEMU's side: its responses to SCSI commands, and the protocol
 * errors on which it closes the connection.
 */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/bytes.h"

#include "unit/tools/fake-pathd.h"
#include "cluster/pr-helper/request.h"
#include "cluster/pr-helper/serve.h"

static void errno_maps_to_scsi_status(void **state)
{
	static const struct {
		int result;
		uint8_t status;
		uint8_t sense_key;
	} rows[] = {
		{ 0, 0x00, 0 },
		{ -EKEYREVOKED, 0x18, 0 },
		{ -ENOKEY, 0x18, 0 },
		{ -EBADE, 0x18, 0 },
		{ -EINVAL, 0x02, 5 },
		{ -EOPNOTSUPP, 0x02, 5 },
		{ -ECONNREFUSED, 0x02, 2 },
		{ -ENODATA, 0x02, 2 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct pr_reply reply = { 0 };

		pr_reply_result(&reply, rows[i].result);
		assert_int_equal(reply.status, rows[i].status);
		assert_int_equal(reply.sense[2], rows[i].sense_key);
	}
}

/* ---- the connection ---- */

struct server {
	int connection;
	int result;
	char *errors;
};

static void *serve(void *owner)
{
	struct server *server = owner;
	size_t length;
	FILE *errors = open_memstream(&server->errors, &length);

	server->result = pr_serve(server->connection, errors);
	fclose(errors);
	close(server->connection);
	return NULL;
}

/* Sends @length bytes with @count descriptors of @file. */
static void send_with(int connection, const void *bytes, size_t length, const char *file,
		      size_t count)
{
	union {
		struct cmsghdr head;
		char bytes[CMSG_SPACE(2 * sizeof(int))];
	} control = { 0 };
	struct iovec part = { (void *)bytes, length };
	struct msghdr message = { .msg_iov = &part, .msg_iovlen = 1 };
	int fds[2];

	for (size_t i = 0; i < count; i++)
		fds[i] = open(file, O_RDWR | O_NONBLOCK | O_CLOEXEC);
	if (count > 0) {
		message.msg_control = &control;
		message.msg_controllen = CMSG_SPACE(count * sizeof(int));
		control.head.cmsg_level = SOL_SOCKET;
		control.head.cmsg_type = SCM_RIGHTS;
		control.head.cmsg_len = CMSG_LEN(count * sizeof(int));
		memcpy(CMSG_DATA(&control.head), fds, count * sizeof(int));
	}
	assert_int_equal(sendmsg(connection, &message, MSG_NOSIGNAL), length);
	for (size_t i = 0; i < count; i++)
		close(fds[i]);
}

struct protocol_row {
	const char *name;
	uint32_t features;
	uint8_t cdb[PR_CDB_BYTES];
	size_t cdb_bytes;
	size_t descriptors;
	size_t parameters; /* bytes sent after the command */
	int result;
	bool responded;
};

static const struct protocol_row protocol_rows[] = {
	{ "the helper returns when QEMU disconnects", 0, { 0 }, 0, 0, 0, 0, false },
	{ "unknown features are rejected", 1, { 0 }, 0, 0, 0, -EPROTO, false },
	{ "a descriptor that is not a disk", 0, { 0x5e, 0, [8] = 255 }, 16, 1, 0, 0, true },
	{ "a parameter list is read", 0, { 0x5f, 0, [8] = 24 }, 16, 1, 24, 0, true },
	{ "no descriptor", 0, { 0x5e, 0, [8] = 255 }, 16, 0, 0, -EPROTO, false },
	{ "two descriptors", 0, { 0x5e, 0, [8] = 255 }, 16, 2, 0, -EPROTO, false },
	{ "another command", 0, { 0x2a }, 16, 1, 0, -EPROTO, false },
	{ "more than 8 KiB", 0, { 0x5f, 0, [7] = 0x20, [8] = 1 }, 16, 1, 0, -EPROTO, false },
	{ "a truncated command", 0, { 0x5e }, 7, 1, 0, -EPROTO, false },
	{ "a truncated parameter list", 0, { 0x5f, 0, [8] = 24 }, 16, 1, 23, -EPROTO, false },
};

static void check_protocol(void **state)
{
	const struct protocol_row *row = *state;
	const uint8_t zeros[24] = { 0 };
	uint8_t response[8 + PR_SENSE_BYTES + 1];
	uint8_t features[4];
	struct server server = { 0 };
	pthread_t thread;
	int ends[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
	server.connection = ends[1];
	assert_int_equal(pthread_create(&thread, NULL, serve, &server), 0);
	assert_int_equal(recv(ends[0], features, 4, MSG_WAITALL), 4);
	assert_int_equal(get_be32(features), 0);
	put_be32(features, row->features);
	send_with(ends[0], features, 4, NULL, 0);
	if (row->cdb_bytes > 0)
		send_with(ends[0], row->cdb, row->cdb_bytes, "/dev/null", row->descriptors);
	if (row->parameters > 0)
		send_with(ends[0], zeros, row->parameters, NULL, 0);
	shutdown(ends[0], SHUT_WR);
	assert_int_equal(recv(ends[0], response, sizeof(response), MSG_WAITALL),
			 row->responded ? sizeof(response) - 1 : 0);
	if (row->responded) {
		assert_int_equal(get_be32(response), 0x02);
		assert_int_equal(get_be32(response + 4), 0);
		assert_int_equal(response[8 + 2], 5);
	}
	pthread_join(thread, NULL);
	assert_int_equal(server.result, row->result);
	free(server.errors);
	close(ends[0]);
}

/* ---- end to end, from the guest's command to the daemon; a loop device acts as the map ---- */

#define DEVICE "/dev/loop0"
#define MAPS(device)                                                                             \
	{                                                                                        \
		"ListMaps", "{\"parameters\":{\"maps\":[{\"name\":\"data\",\"device\":\"" device \
			    "\"}]}}"                                                             \
	}
#define REFUSED(code)                                                                                      \
	{                                                                                                  \
		"ScsiCommand",                                                                             \
			"{\"error\":\"org.pathd.Failed\",\"parameters\":{\"reason\":\"no\",\"code\":" code \
			"}}"                                                                               \
	}

struct end_to_end_row {
	const char *name;
	struct fake_reply replies[FAKE_REPLIES_MAX];
	uint8_t cdb[PR_CDB_BYTES];
	uint64_t service_key;
	uint8_t status;
	uint32_t length;   /* expected data length */
	const char *calls; /* substring of the daemon calls */
};

static const struct end_to_end_row end_to_end_rows[] = {
	{ "a guest registers its own key",
	  { MAPS("loop0"), { "ScsiCommand", "{\"parameters\":{\"status\":0}}" } },
	  { 0x5f, 0, [8] = 24 },
	  0x123abc,
	  SCSI_GOOD,
	  0,
	  "0000000000123abc" },
	{ "a failed read returns no data",
	  { MAPS("loop0"), { "ScsiCommand", "{\"parameters\":{\"status\":2,\"data\":\"0123\"}}" } },
	  { 0x5e, 0, [8] = 24 },
	  0,
	  SCSI_CHECK_CONDITION,
	  0,
	  "ScsiCommand" },
	{ "a guest cannot change the keys of a cluster disk",
	  { MAPS("loop0"), REFUSED("22") },
	  { 0x5f, 0, [8] = 24 },
	  0x123abc,
	  SCSI_CHECK_CONDITION,
	  0,
	  "ScsiCommand" },
	{ "a guest reads the keys",
	  { MAPS("loop0"),
	    { "ScsiCommand", "{\"parameters\":{\"status\":0,\"data\":\"0000000100000000\"}}" } },
	  { 0x5e, 0, [7] = 0x20 },
	  0,
	  SCSI_GOOD,
	  8,
	  "5e00" },
	{ "a disk that pathd does not manage is rejected",
	  { MAPS("dm-3") },
	  { 0x5e, 0, [7] = 0x20 },
	  0,
	  SCSI_CHECK_CONDITION,
	  0,
	  "ListMaps" },
};

static void check_end_to_end(void **state)
{
	const struct end_to_end_row *row = *state;
	uint8_t parameters[24] = { 0 };
	uint8_t response[8 + PR_SENSE_BYTES];
	uint8_t features[4] = { 0 };
	struct server server = { 0 };
	struct fake_pathd *daemon;
	pthread_t thread;
	char *calls;
	int ends[2];

	if (access(DEVICE, R_OK | W_OK) < 0)
		skip();
	daemon = fake_pathd_start(row->replies);
	put_be64(parameters + 8, row->service_key);
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
	server.connection = ends[1];
	assert_int_equal(pthread_create(&thread, NULL, serve, &server), 0);
	send_with(ends[0], features, 4, NULL, 0);
	send_with(ends[0], row->cdb, PR_CDB_BYTES, DEVICE, 1);
	if (row->cdb[0] == SCSI_PERSISTENT_RESERVE_OUT)
		send_with(ends[0], parameters, sizeof(parameters), NULL, 0);
	assert_int_equal(recv(ends[0], features, 4, MSG_WAITALL), 4);
	assert_int_equal(recv(ends[0], response, sizeof(response), MSG_WAITALL), sizeof(response));
	shutdown(ends[0], SHUT_WR);
	pthread_join(thread, NULL);
	calls = fake_pathd_stop(daemon);
	assert_int_equal(get_be32(response), row->status);
	assert_int_equal(get_be32(response + 4), row->length);
	assert_non_null(strstr(calls, row->calls));
	/* The helper logs a reason for each command that it rejects itself. */
	assert_int_equal(*server.errors == '\0',
			 row->replies[1].call && !strstr(row->replies[1].reply, "error"));
	assert_null(strstr(calls, "as_node"));
	free(server.errors);
	free(calls);
	close(ends[0]);
}

static void add(struct CMUnitTest *test, const char *name, void (*run)(void **), const void *row)
{
	test->name = name;
	test->test_func = run;
	test->initial_state = (void *)row;
}

int main(void)
{
	struct CMUnitTest tests[1 + ARRAY_SIZE(protocol_rows) + ARRAY_SIZE(end_to_end_rows)] = {
		cmocka_unit_test(errno_maps_to_scsi_status),
	};
	struct CMUnitTest *next = tests + 1;

	for (size_t i = 0; i < ARRAY_SIZE(protocol_rows); i++)
		add(next++, protocol_rows[i].name, check_protocol, &protocol_rows[i]);
	for (size_t i = 0; i < ARRAY_SIZE(end_to_end_rows); i++)
		add(next++, end_to_end_rows[i].name, check_end_to_end, &end_to_end_rows[i]);
	return cmocka_run_group_tests_name("QEMU pr-helper", tests, NULL, NULL);
}
