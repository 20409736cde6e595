/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests the reservation helper from QEMU's side: its responses to SCSI commands, and the protocol
 * errors on which it closes the connection.
 */
#include <errno.h>
#include <fcntl.h>
#include <json-c/json.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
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

#include "fake-pathd.h"
#include "cluster/pr-helper/request.h"
#include "cluster/pr-helper/serve.h"

#define OWN 0xaabbccccbbaa0001

/* ---- PERSISTENT RESERVE OUT ---- */

struct out_row {
	const char *name;
	uint8_t action;
	uint8_t scope_type;
	uint8_t flags;
	size_t length;
	uint32_t sense; /* 0: accepted */
};

static const struct out_row out_rows[] = {
	{ "register", 0, 0, 0, 24, 0 },
	{ "register and ignore", 6, 0x05, 0, 24, 0 },
	{ "register and move", 7, 0, 0, 24, 0x052400 },
	{ "a scope other than LU_SCOPE is rejected", 1, 0x15, 0, 24, 0x052400 },
	{ "no parameter list", 0, 0, 0, 0, 0x051a00 },
	{ "a truncated parameter list is rejected", 0, 0, 0, 23, 0x051a00 },
	{ "SPEC_I_PT is rejected", 0, 0, 0x08, 24, 0x052600 },
	{ "APTPL is rejected", 0, 0, 0x01, 24, 0x052600 },
};

static void check_out(void **state)
{
	const struct out_row *row = *state;
	const uint8_t cdb[PR_CDB_BYTES] = { 0x5f, row->action, row->scope_type };
	uint8_t parameters[24] = { [20] = row->flags };
	struct pr_reply reply = { 0 };
	struct pr_out out;

	put_be64(parameters, 1);
	put_be64(parameters + 8, OWN);
	if (row->sense == 0) {
		assert_int_equal(pr_out_decode(cdb, parameters, row->length, &out, &reply), 0);
		assert_int_equal(out.action, row->action);
		assert_int_equal(out.key, 1);
		assert_true(out.service_key == OWN);
		assert_int_equal(out.type, row->scope_type & 0x0f);
		return;
	}
	assert_int_equal(pr_out_decode(cdb, parameters, row->length, &out, &reply), -EINVAL);
	assert_int_equal(reply.status, 0x02);
	assert_int_equal(reply.sense[0], 0x70);
	assert_int_equal(reply.sense[2], row->sense >> 16);
	assert_int_equal(reply.sense[12], row->sense >> 8 & 0xff);
	assert_int_equal(reply.sense[13], row->sense & 0xff);
}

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

/* ---- PERSISTENT RESERVE IN ---- */

static void read_keys_lists_each_registration(void **state)
{
	struct json_object *reservation = json_tokener_parse(
		"{\"generation\":7,\"keys\":[{\"key\":\"aabbccccbbaa0001\",\"registrations\":2},"
		"{\"key\":\"aabbccccbbaa0002\",\"registrations\":2000}]}");
	struct pr_reply reply = { 0 };

	pr_reply_keys(&reply, reservation, 24);
	assert_int_equal(reply.status, 0);
	assert_int_equal(reply.length, 24);
	assert_int_equal(get_be32(reply.data), 7);
	/* The header has the full length, so that the guest retries with a larger buffer. */
	assert_int_equal(get_be32(reply.data + 4), 2002 * 8);
	assert_true(get_be64(reply.data + 8) == OWN && get_be64(reply.data + 16) == OWN);
	pr_reply_keys(&reply, reservation, PR_DATA_MAX);
	assert_int_equal(reply.length, PR_DATA_MAX);
	assert_true(get_be64(reply.data + PR_DATA_MAX - 8) == OWN + 1);
	json_object_put(reservation);
}

static void read_reservation_returns_holder_and_type(void **state)
{
	struct json_object *held = json_tokener_parse(
		"{\"generation\":7,\"type\":\"write-exclusive-registrants\","
		"\"holder\":\"aabbccccbbaa0001\"}");
	struct json_object *none =
		json_tokener_parse("{\"generation\":7,\"type\":\"none\",\"holder\":\"\"}");
	struct scsi_pr_reservation out;
	struct pr_reply reply = { 0 };

	pr_reply_reservation(&reply, held, 255);
	assert_int_equal(reply.length, 24);
	assert_int_equal(scsi_pr_reservation_decode(reply.data, reply.length, &out), 0);
	assert_int_equal(out.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	assert_true(out.key == OWN && out.generation == 7);
	pr_reply_reservation(&reply, none, 255);
	assert_int_equal(reply.length, 8);
	assert_int_equal(scsi_pr_reservation_decode(reply.data, reply.length, &out), 0);
	assert_int_equal(out.type, SCSI_PR_TYPE_NONE);
	json_object_put(held);
	json_object_put(none);
}

static void capabilities_are_limited_to_what_pathd_supports(void **state)
{
	/* LIO's response, which has more capabilities than the helper passes on. */
	static const uint8_t from_target[] = { 0x00, 0x08, 0x1d, 0x90, 0xea, 0x01, 0x00, 0x00 };
	static const uint8_t expected[] = { 0x00, 0x08, 0x00, 0x80, 0xe0, 0x01, 0x00, 0x00 };
	struct pr_reply reply = { 0 };

	pr_reply_capabilities(&reply, from_target, sizeof(from_target), 255);
	assert_int_equal(reply.length, 8);
	assert_memory_equal(reply.data, expected, 8);
	pr_reply_capabilities(&reply, from_target, 3, 255);
	assert_int_equal(reply.status, 0x02);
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
#define NODE                                                                 \
	{                                                                    \
		"GetNode", "{\"parameters\":{\"key\":\"aabbccccbbaa0001\"}}" \
	}
#define DONE                                                               \
	{                                                                  \
		"Change", "{\"parameters\":{\"results\":[{\"ok\":true}]}}" \
	}

#define MODE(mode)                                                                 \
	{                                                                          \
		"GetMap", "{\"parameters\":{\"map\":{\"key_mode\":\"" mode "\"}}}" \
	}
#define CLUSTER_DISK MAPS("loop0"), MODE("cluster")
#define NO_ARBITER                                                                        \
	{                                                                                 \
		"ListMembers", "{\"error\":\"org.pathd.NotSupported\",\"parameters\":{}}" \
	}

struct end_to_end_row {
	const char *name;
	struct fake_reply replies[FAKE_REPLIES_MAX];
	uint8_t cdb[PR_CDB_BYTES];
	uint64_t service_key;
	uint8_t status;
	uint32_t length;   /* expected data length */
	const char *calls; /* substring of the daemon calls */
	uint64_t key;      /* the RESERVATION KEY field */
};

static const struct end_to_end_row end_to_end_rows[] = {
	{ "a guest registers its own key",
	  { MAPS("loop0"), MODE("none"), { "ScsiCommand", "{\"parameters\":{\"status\":0}}" } },
	  { 0x5f, 0, [8] = 24 },
	  0x123abc,
	  SCSI_GOOD,
	  0,
	  "0000000000123abc",
	  0 },
	{ "a failed read returns no data",
	  { MAPS("loop0"),
	    MODE("none"),
	    { "ScsiCommand", "{\"parameters\":{\"status\":2,\"data\":\"0123\"}}" } },
	  { 0x5e, 0, [8] = 24 },
	  0,
	  SCSI_CHECK_CONDITION,
	  0,
	  "ScsiCommand",
	  0 },
	{ "a guest registers the host's key",
	  { CLUSTER_DISK, NODE, DONE },
	  { 0x5f, 0, [8] = 24 },
	  OWN,
	  SCSI_GOOD,
	  0,
	  "{\"action\":\"join\",\"map\":\"data\"}",
	  0 },
	{ "a guest's own key is rejected on a cluster disk",
	  { CLUSTER_DISK, NODE },
	  { 0x5f, 0, [8] = 24 },
	  0x123abc,
	  SCSI_CHECK_CONDITION,
	  0,
	  "GetNode",
	  0 },
	{ "PREEMPT without the host's key is a conflict",
	  { CLUSTER_DISK, NODE },
	  { 0x5f, 4, 5, [8] = 24 },
	  OWN + 1,
	  SCSI_RESERVATION_CONFLICT,
	  0,
	  "GetNode",
	  0 },
	{ "with an arbiter, a guest cannot fence another host",
	  { CLUSTER_DISK, NODE, { "ListMembers", "{\"parameters\":{}}" }, DONE },
	  { 0x5f, 5, 5, [8] = 24 },
	  OWN + 1,
	  SCSI_CHECK_CONDITION,
	  0,
	  "ListMembers",
	  OWN },
	{ "without an arbiter, a guest fences another host on its LUN",
	  { CLUSTER_DISK, NODE, NO_ARBITER, DONE },
	  { 0x5f, 5, 5, [8] = 24 },
	  OWN + 1,
	  SCSI_GOOD,
	  0,
	  "\"action\":\"fence\"",
	  OWN },
	{ "a guest reads the keys",
	  { CLUSTER_DISK,
	    DONE,
	    { "List", "{\"parameters\":{\"reservations\":[{\"generation\":1,\"type\":\"none\","
		      "\"keys\":[{\"key\":\"1\",\"registrations\":2}]}]}}" } },
	  { 0x5e, 0, [7] = 0x20 },
	  0,
	  SCSI_GOOD,
	  24,
	  "{\"action\":\"verify\",\"map\":\"data\"}",
	  0 },
	{ "a disk that pathd does not manage is rejected",
	  { MAPS("dm-3") },
	  { 0x5e, 0, [7] = 0x20 },
	  0,
	  SCSI_CHECK_CONDITION,
	  0,
	  "ListMaps",
	  0 },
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
	put_be64(parameters, row->key);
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
			 row->status == SCSI_GOOD || strstr(calls, "ScsiCommand"));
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
	struct CMUnitTest tests[4 + ARRAY_SIZE(out_rows) + ARRAY_SIZE(protocol_rows) +
				ARRAY_SIZE(end_to_end_rows)] = {
		cmocka_unit_test(errno_maps_to_scsi_status),
		cmocka_unit_test(read_keys_lists_each_registration),
		cmocka_unit_test(read_reservation_returns_holder_and_type),
		cmocka_unit_test(capabilities_are_limited_to_what_pathd_supports),
	};
	struct CMUnitTest *next = tests + 4;

	for (size_t i = 0; i < ARRAY_SIZE(out_rows); i++)
		add(next++, out_rows[i].name, check_out, &out_rows[i]);
	for (size_t i = 0; i < ARRAY_SIZE(protocol_rows); i++)
		add(next++, protocol_rows[i].name, check_protocol, &protocol_rows[i]);
	for (size_t i = 0; i < ARRAY_SIZE(end_to_end_rows); i++)
		add(next++, end_to_end_rows[i].name, check_end_to_end, &end_to_end_rows[i]);
	return cmocka_run_group_tests_name("QEMU pr-helper", tests, NULL, NULL);
}
