/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests for the control server: the protocol, misbehaving clients, events and access control. */
#include <errno.h>
#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <systemd/sd-event.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"

#include "control/call.h"
#include "control/control.h"
#include "control/server.h"
#include "config/config.h"
#include "util/time-slice.h"

#include "control-fixture.h"
#include "control/interface.h"
#include "control/varlink-idl.h"

struct query {
	const char *method;
	const char *parameters;
	const char *path; /* JSON pointer into the reply */
	const char *text;
};

/* ---- protocol ---- */

static void service_info_describes_org_pathd(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *reply;

	fixture_write(fixture, fd, "{\"method\":\"org.varlink.service.GetInfo\"}");
	reply = fixture_read(fixture, fd);
	assert_string_equal(reply_text(reply, "/parameters/interfaces/1"), "org.pathd");
	json_object_put(reply);
	fixture_write(fixture, fd,
		      "{\"method\":\"org.varlink.service.GetInterfaceDescription\","
		      "\"parameters\":{\"interface\":\"org.pathd\"}}");
	reply = fixture_read(fixture, fd);
	assert_string_equal(reply_text(reply, "/parameters/description"), interface_text);
	json_object_put(reply);
	close(fd);
}

static const struct query invalid_calls[] = {
	{ "org.varlink.service.Nothing", NULL, "/error", "org.varlink.service.MethodNotFound" },
	{ "org.varlink.service.GetInterfaceDescription", "{\"interface\":\"a.b\"}", "/error",
	  "org.varlink.service.InterfaceNotFound" },
	{ "org.varlink.service.GetInterfaceDescription", "{}", "/parameters/parameter",
	  "interface" },
	{ "org.pathd.Nothing", NULL, "/error", "org.varlink.service.MethodNotFound" },
	{ "org.example.Thing", NULL, "/error", "org.varlink.service.InterfaceNotFound" },
	{ "org.pathd.ListMaps", "{\"x\":1}", "/parameters/parameter", "x" },
};

static void unknown_method_or_parameter_returns_error(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);

	for (size_t i = 0; i < ARRAY_SIZE(invalid_calls); i++) {
		struct json_object *reply;
		char text[256];

		snprintf(text, sizeof(text), "{\"method\":\"%s\",\"parameters\":%s}",
			 invalid_calls[i].method,
			 invalid_calls[i].parameters ? invalid_calls[i].parameters : "{}");
		fixture_write(fixture, fd, text);
		reply = fixture_read(fixture, fd);
		assert_string_equal(reply_text(reply, invalid_calls[i].path),
				    invalid_calls[i].text);
		json_object_put(reply);
	}
	close(fd);
}

static void malformed_call_closes_connection(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *reply;

	fixture_write(fixture, fd, "hello");
	reply = fixture_read(fixture, fd);
	assert_string_equal(reply_text(reply, "/error"), "org.varlink.service.InvalidParameter");
	json_object_put(reply);
	assert_true(fixture_closed(fixture, fd));
	close(fd);
}

static void oversized_message_closes_connection(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *reply;
	char bytes[4096];

	memset(bytes, ' ', sizeof(bytes));
	for (size_t sent = 0; sent < VARLINK_MESSAGE_MAX; sent += sizeof(bytes)) {
		assert_int_equal(send(fd, bytes, sizeof(bytes), MSG_NOSIGNAL), sizeof(bytes));
		fixture_run_loop(fixture);
	}
	assert_int_equal(send(fd, bytes, 1, MSG_NOSIGNAL), 1);
	reply = fixture_read(fixture, fd);
	assert_string_equal(reply_text(reply, "/parameters/reason"),
			    "Varlink message longer than 65536 bytes");
	json_object_put(reply);
	assert_true(fixture_closed(fixture, fd));
	close(fd);
}

static void replies_are_sent_in_call_order(void **state)
{
	static const char both[] =
		"{\"method\":\"org.pathd.RemoveTarget\",\"parameters\":{\"target\":\"iqn.a\"}}\0"
		"{\"method\":\"org.pathd.GetNode\"}";
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *reply;

	assert_int_equal(send(fd, both, sizeof(both), MSG_NOSIGNAL), sizeof(both));
	assert_null(fixture_read(fixture, fd));
	fake_done(&fixture->manager, NULL);
	reply = fixture_read(fixture, fd);
	assert_string_equal(json_object_to_json_string_ext(reply, 0), "{\"parameters\":{}}");
	json_object_put(reply);
	reply = fixture_read(fixture, fd);
	assert_string_equal(reply_text(reply, "/parameters/source"), "stored");
	json_object_put(reply);
	close(fd);
}

static void pipelined_calls_all_get_replies(void **state)
{
	static const char call[] = "{\"method\":\"org.pathd.GetNode\"}";
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	char bytes[100 * sizeof(call)];

	for (size_t i = 0; i < 100; i++)
		memcpy(bytes + i * sizeof(call), call, sizeof(call));
	assert_int_equal(send(fd, bytes, sizeof(bytes), MSG_NOSIGNAL), sizeof(bytes));
	for (size_t i = 0; i < 100; i++) {
		struct json_object *reply = fixture_read(fixture, fd);

		assert_non_null(reply);
		json_object_put(reply);
	}
	close(fd);
}

/* ---- fairness under load ---- */

#define BUSY_SOURCES 4 /* event sources that are always ready */

static int on_busy_source(sd_event_source *source, int fd, uint32_t events, void *dispatches)
{
	++*(unsigned int *)dispatches;
	return sd_event_source_set_enabled(source, SD_EVENT_ONESHOT);
}

/* Runs one event loop iteration and returns true if it produced a reply on @fd. */
static bool replied_in_iteration(const struct fixture *fixture, int fd)
{
	char reply[1000];

	assert_true(sd_event_run(fixture->event, 0) > 0);
	return recv(fd, reply, sizeof(reply), MSG_DONTWAIT) > 0;
}

static void send_get_node(int fd)
{
	static const char call[] = "{\"method\":\"org.pathd.GetNode\"}";

	assert_int_equal(send(fd, call, sizeof(call), MSG_NOSIGNAL), sizeof(call));
}

static void calls_have_priority_without_starving_other_work(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	sd_event_source *sources[BUSY_SOURCES];
	unsigned int dispatches[BUSY_SOURCES] = { 0 }, responses = 0;

	fixture_run_loop(fixture);
	for (size_t i = 0; i < BUSY_SOURCES; i++) {
		assert_return_code(loop_add_work(fixture->event, &sources[i], on_busy_source,
						 &dispatches[i]),
				   0);
		sd_event_source_set_enabled(sources[i], SD_EVENT_ONESHOT);
	}
	for (size_t i = 0; i < 10; i++)
		assert_false(replied_in_iteration(fixture, fd));
	send_get_node(fd);
	assert_true(replied_in_iteration(fixture, fd));
	/*
	 * A client that calls again immediately queues behind the sources that were already
	 * waiting.
	 */
	memset(dispatches, 0, sizeof(dispatches));
	send_get_node(fd);
	for (size_t i = 0; i < 100; i++) {
		if (!replied_in_iteration(fixture, fd))
			continue;
		responses++;
		send_get_node(fd);
	}
	assert_in_range(responses, 10, 40);
	for (size_t i = 0; i < BUSY_SOURCES; i++) {
		assert_in_range(dispatches[i], 10, 40);
		sd_event_source_disable_unref(sources[i]);
	}
	close(fd);
}

static void oneway_call_gets_no_reply(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *reply;

	fixture_write(fixture, fd,
		      "{\"method\":\"org.pathd.RemoveTarget\",\"parameters\":{\"target\":\"iqn.a\"},"
		      "\"oneway\":true}");
	assert_string_equal(fixture->manager.requested, "target_remove iqn.a");
	/* The next call does not wait for the oneway call to complete. */
	reply = fixture_request(fixture, fd, "GetNode", NULL);
	json_object_put(reply);
	fake_done(&fixture->manager, NULL);
	assert_null(fixture_read(fixture, fd));
	close(fd);
}

static void a_oneway_command_is_executed(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);

	fixture_write(fixture, fd,
		      "{\"method\":\"org.pathd.SetClusterDisk\","
		      "\"parameters\":{\"map\":\"data\"},\"oneway\":true}");
	assert_non_null(strstr(fixture->manager.requested, "cluster_disk"));
	fake_done(&fixture->manager, NULL);
	close(fd);
}

static void half_closed_client_gets_reply(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *reply;

	fixture_call(fixture, fd, "RemoveTarget", "{\"target\":\"iqn.a\"}");
	shutdown(fd, SHUT_WR);
	fixture_run_loop(fixture);
	fake_done(&fixture->manager, NULL);
	reply = fixture_read(fixture, fd);
	assert_non_null(reply);
	json_object_put(reply);
	assert_true(fixture_closed(fixture, fd));
	close(fd);
}

static void disconnect_during_call_is_harmless(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	const int other = fixture_connect(fixture);

	fixture_call(fixture, fd, "RemoveTarget", "{\"target\":\"iqn.a\"}");
	close(fd);
	fixture_run_loop(fixture);
	assert_non_null(fixture->manager.reply.done);
	fake_done(&fixture->manager, &(struct fault){ .code = -EIO, .text = "late" });
	json_object_put(fixture_request(fixture, other, "GetNode", NULL));
	close(other);
}

static void server_close_cancels_pending_reply(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);

	fixture_call(fixture, fd, "RemoveTarget", "{\"target\":\"iqn.a\"}");
	assert_non_null(fixture->manager.reply.done);
	control_close(fixture->control);
	fixture->control = NULL;
	assert_null(fixture->manager.reply.done);
	assert_non_null(fixture->manager.forgotten);
	close(fd);
}

static void set_idle_since(struct fixture *fixture, uint64_t at_ms)
{
	struct client *client;

	list_for_each(client, &fixture->control->clients, node)
		client->active_ms = at_ms;
}

/* Calls @method on a new connection, and checks the cause of the reply; NULL means no reply yet. */
static int expect_cause(struct fixture *fixture, const char *method, const char *parameters,
			const char *cause)
{
	const int fd = fixture_connect(fixture);
	struct json_object *reply;

	fixture_call(fixture, fd, method, parameters);
	reply = fixture_read(fixture, fd);
	assert_int_equal(reply != NULL, cause != NULL);
	if (cause)
		assert_string_equal(reply_text(reply, "/parameters/cause"), cause);
	json_object_put(reply);
	return fd;
}

static void command_over_limit_is_refused_but_fence_and_query_pass(void **state)
{
	static const char target[] = "{\"target\":\"iqn.a\"}";
	static const char fence[] = "{\"map\":\"data\",\"as_node\":true}";
	struct fixture *fixture = *state;
	int fds[1 + CONTROL_RESERVED_CALLS];

	fixture->manager.scsi_hangs = true;
	fixture->control->commands_max = 1;
	fds[0] = expect_cause(fixture, "RemoveTarget", target, NULL);
	fixture->manager.requested[0] = '\0';
	close(expect_cause(fixture, "RemoveTarget", target, "too-many-connections"));
	assert_string_equal(fixture->manager.requested, "");
	for (size_t i = 1; i < ARRAY_SIZE(fds); i++)
		fds[i] = expect_cause(fixture, "ScsiCommand", fence, NULL);
	close(expect_cause(fixture, "ScsiCommand", fence, "too-many-connections"));
	close(expect_cause(fixture, "GetStatus", NULL, ""));
	for (size_t i = 0; i < ARRAY_SIZE(fds); i++)
		close(fds[i]);
	fixture_run_loop(fixture);
	close(expect_cause(fixture, "RemoveTarget", target, NULL));
}

/* ---- events ---- */

static int subscribe(struct fixture *fixture, const char *parameters)
{
	const int fd = fixture_connect(fixture);
	struct json_object *reply;
	char text[256];

	snprintf(text, sizeof(text),
		 "{\"method\":\"org.pathd.Subscribe\",\"parameters\":%s,\"more\":true}",
		 parameters);
	fixture_write(fixture, fd, text);
	reply = fixture_read(fixture, fd);
	assert_string_equal(reply_text(reply, "/continues"), "true");
	assert_string_equal(reply_text(reply, "/parameters/event"), "");
	json_object_put(reply);
	return fd;
}

static void events_reach_matching_subscribers(void **state)
{
	struct fixture *fixture = *state;
	const int all = subscribe(fixture, "{}");
	const int maps = subscribe(fixture, "{\"nouns\":[\"map\"],\"after\":7}");
	struct json_object *reply;

	assert_string_equal(fixture->manager.requested, "subscribe 7");
	fake_event(&fixture->manager, 8, "connection lost");
	reply = fixture_read(fixture, all);
	fixture_check_reply(fixture, "Subscribe", reply);
	assert_string_equal(reply_text(reply, "/continues"), "true");
	assert_string_equal(reply_text(reply, "/parameters/event/to"), "reconnecting");
	assert_string_equal(reply_text(reply, "/parameters/event/sequence"), "8");
	json_object_put(reply);
	assert_null(fixture_read(fixture, maps));
	close(all);
	fixture_run_loop(fixture);
	fake_event(&fixture->manager, 9, "again");
	assert_null(fixture->manager.subscriptions[0]);
	assert_non_null(fixture->manager.subscriptions[1]);
	close(maps);
}

/* The filter is limited because each event is compared with every entry. */
static void oversized_event_filter_is_rejected(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *reply;
	char nouns[1024] = "\"map\"";
	char text[1200];

	for (size_t i = 0; i < 64; i++)
		strcat(nouns, ",\"path\"");
	snprintf(
		text, sizeof(text),
		"{\"method\":\"org.pathd.Subscribe\",\"parameters\":{\"nouns\":[%s]},\"more\":true}",
		nouns);
	fixture_write(fixture, fd, text);
	reply = fixture_read(fixture, fd);
	assert_string_equal(reply_text(reply, "/parameters/parameter"), "nouns");
	json_object_put(reply);
	close(fd);
}

static void slow_subscriber_is_dropped(void **state)
{
	struct fixture *fixture = *state;
	const int slow = subscribe(fixture, "{}");
	const int quick = subscribe(fixture, "{}");
	struct json_object *reply;
	const char *error = "";
	char text[1001];
	size_t sent;
	size_t got = 0;

	memset(text, 'x', sizeof(text) - 1);
	text[sizeof(text) - 1] = '\0';
	for (sent = 0; sent < 4000 && fixture->manager.subscriptions[0]; sent++) {
		fake_event(&fixture->manager, sent + 1, text);
		fixture_run_loop(fixture);
		reply = fixture_read(fixture, quick);
		assert_non_null(reply);
		json_object_put(reply);
	}
	assert_null(fixture->manager.subscriptions[0]);
	assert_non_null(fixture->manager.subscriptions[1]);
	while (*error == '\0' && (reply = fixture_read(fixture, slow))) {
		if (*reply_text(reply, "/error"))
			error = "dropped";
		else
			got++;
		if (*error)
			assert_string_equal(reply_text(reply, "/error"),
					    "org.pathd.SlowSubscriber");
		json_object_put(reply);
	}
	assert_string_equal(error, "dropped");
	assert_true(got < sent);
	/* The connection remains usable. */
	json_object_put(fixture_request(fixture, slow, "GetNode", NULL));
	close(slow);
	close(quick);
}

static void dropping_subscription_keeps_earlier_replies(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *reply;
	char text[1001];

	/* Queue more replies than the socket buffer holds, then overflow a subscription. */
	for (size_t i = 0; i < 60; i++) {
		fixture_write(fixture, fd,
			      "{\"method\":\"org.varlink.service.GetInterfaceDescription\","
			      "\"parameters\":{\"interface\":\"org.pathd\"}}");
	}
	fixture_write(fixture, fd, "{\"method\":\"org.pathd.Subscribe\",\"more\":true}");
	memset(text, 'x', sizeof(text) - 1);
	text[sizeof(text) - 1] = '\0';
	for (uint64_t i = 1; i < 4000 && fixture->manager.subscriptions[0]; i++) {
		fake_event(&fixture->manager, i, text);
		fixture_run_loop(fixture);
	}
	assert_null(fixture->manager.subscriptions[0]);
	for (size_t i = 0; i < 60; i++) {
		reply = fixture_read(fixture, fd);
		assert_true(*reply_text(reply, "/parameters/description"));
		json_object_put(reply);
	}
	close(fd);
}

static void client_is_rejected_when_out_of_descriptors(void **state)
{
	struct fixture *fixture = *state;
	int fds[1024];
	size_t count = 0;
	int client;
	struct json_object *reply;

	/* Create the client's socket before the descriptors run out. */
	client = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	for (; count < ARRAY_SIZE(fds); count++) {
		fds[count] = dup(client);
		if (fds[count] < 0)
			break;
	}
	fixture_connect_fd(fixture, client);
	fixture_run_loop(fixture);
	reply = fixture_read(fixture, client);
	while (count > 0)
		close(fds[--count]);
	assert_string_equal(reply_text(reply, "/error"), "org.pathd.LimitReached");
	json_object_put(reply);
	close(client);
	client = fixture_connect(fixture);
	json_object_put(fixture_request(fixture, client, "GetNode", NULL));
	close(client);
}

/* ---- the socket ---- */

static void socket_mode_follows_access_option(void **state)
{
	struct fixture *fixture = *state;
	char path[128];
	struct stat file;

	snprintf(path, sizeof(path), "%s/pathd.sock", fixture->directory);
	assert_int_equal(stat(path, &file), 0);
	assert_int_equal(file.st_mode & 07777, 0660);
	control_close(fixture->control);
	fixture->control = NULL;
	assert_int_equal(stat(path, &file), -1);
	fixture->config->daemon.unprivileged_status = true;
	assert_int_equal(control_open(fixture->event, &fixture->manager, fixture->config,
				      &fixture->control, NULL),
			 0);
	assert_int_equal(stat(path, &file), 0);
	assert_int_equal(file.st_mode & 07777, 0666);
}

/* Connects as the user nobody. The kernel records the credentials at connect(). */
static int connect_unprivileged(struct fixture *fixture)
{
	char path[128];
	int fd;

	snprintf(path, sizeof(path), "%s/pathd.sock", fixture->directory);
	assert_int_equal(chmod(fixture->directory, 0755), 0);
	assert_int_equal(chmod(path, 0666), 0);
	assert_int_equal(setegid(65534), 0);
	assert_int_equal(seteuid(65534), 0);
	fd = fixture_connect(fixture);
	assert_int_equal(seteuid(0), 0);
	assert_int_equal(setegid(0), 0);
	return fd;
}

static void unprivileged_user_is_denied_by_default(void **state)
{
	struct fixture *fixture = *state;
	const struct method *method;
	struct json_object *reply;
	int fd;

	if (geteuid() != 0)
		skip();
	fd = connect_unprivileged(fixture);
	for (size_t i = 0; (method = method_at(i)); i++) {
		reply = fixture_request(fixture, fd, method->name, NULL);
		assert_string_equal(reply_text(reply, "/error"), "org.pathd.PermissionDenied");
		assert_string_equal(reply_text(reply, "/parameters/what"), method->name);
		json_object_put(reply);
	}
	fixture_write(fixture, fd, "{\"method\":\"org.varlink.service.GetInfo\"}");
	reply = fixture_read(fixture, fd);
	assert_string_equal(reply_text(reply, "/error"), "");
	json_object_put(reply);
	assert_string_equal(fixture->manager.requested, "");
	close(fd);
}

enum caller { ROOT, CONTROL_GROUP, READ_GROUP, ANY_USER, OTHER_USER };

/* ANY_USER is OTHER_USER with allow-unprivileged-status. */
static const struct {
	bool reads, changes, sends_scsi;
} permissions[] = {
	[ROOT] = { .reads = true, .changes = true, .sends_scsi = true },
	[CONTROL_GROUP] = { .reads = true, .changes = true },
	[READ_GROUP] = { .reads = true },
	[ANY_USER] = { .reads = true },
	[OTHER_USER] = { 0 },
};

/* The access check precedes the validation, so an unknown parameter keeps the method from running. */
static void check_caller(struct fixture *fixture, enum caller caller)
{
	const struct method *method;
	int fd;

	control_close(fixture->control);
	fixture->config->daemon.unprivileged_status = caller == ANY_USER;
	assert_int_equal(control_open(fixture->event, &fixture->manager, fixture->config,
				      &fixture->control, NULL),
			 0);
	control_set_group(fixture->control, caller == CONTROL_GROUP ? 65534 : 65533);
	control_set_read_group(fixture->control, caller == READ_GROUP ? 65534 : 65532);
	fd = caller == ROOT ? fixture_connect(fixture) : connect_unprivileged(fixture);
	for (size_t i = 0; (method = method_at(i)); i++) {
		struct json_object *reply = fixture_request(fixture, fd, method->name,
							    "{\"unknown\":1}");
		const bool needs_root = strcmp(method->name, "ScsiCommand") == 0 ||
					strcmp(method->name, "SetClusterDisk") == 0 ||
					strcmp(method->name, "WaiveReboot") == 0;
		const bool allowed = needs_root     ? permissions[caller].sends_scsi
				     : method->read ? permissions[caller].reads
						    : permissions[caller].changes;

		if (strcmp(reply_text(reply, "/error"),
			   allowed ? "org.varlink.service.InvalidParameter"
				   : "org.pathd.PermissionDenied") != 0)
			fail_msg("caller %u, %s: %s", caller, method->name,
				 reply_text(reply, "/error"));
		json_object_put(reply);
	}
	close(fd);
}

static void each_caller_can_use_only_its_methods(void **state)
{
	if (geteuid() != 0)
		skip();
	for (enum caller caller = ROOT; caller <= OTHER_USER; caller++)
		check_caller(*state, caller);
}

static void unprivileged_connections_are_limited(void **state)
{
	struct fixture *fixture = *state;
	int fds[CONTROL_UNPRIVILEGED_MAX + 1];
	struct json_object *reply;
	int fd;

	if (geteuid() != 0)
		skip();
	for (size_t i = 0; i < ARRAY_SIZE(fds); i++) {
		fds[i] = connect_unprivileged(fixture);
		fixture_run_loop(fixture);
	}
	reply = fixture_read(fixture, fds[CONTROL_UNPRIVILEGED_MAX]);
	assert_string_equal(reply_text(reply, "/error"), "org.pathd.LimitReached");
	json_object_put(reply);
	fd = fixture_connect(fixture);
	json_object_put(fixture_request(fixture, fd, "GetNode", NULL));
	close(fd);
	for (size_t i = 0; i < ARRAY_SIZE(fds); i++)
		close(fds[i]);
}

/* Each call is sent on a new connection, which the client closes without waiting for a reply. */
static void check_abandoned_calls(struct fixture *fixture, const char *call, size_t limit)
{
	struct json_object *reply;
	int fd;

	fixture->manager.history_hangs = true;
	for (size_t i = 0; i < limit + 2; i++) {
		fd = connect_unprivileged(fixture);
		fixture_write(fixture, fd, call);
		if (strstr(call, "oneway"))
			assert_int_equal(fixture_closed(fixture, fd), i >= limit);
		close(fd);
		fixture_run_loop(fixture);
	}
	assert_int_equal(fixture->manager.history_reads, limit);
	fd = connect_unprivileged(fixture);
	reply = fixture_request(fixture, fd, "ListIncidents", NULL);
	assert_string_equal(reply_text(reply, "/error"), "org.pathd.LimitReached");
	json_object_put(reply);
	close(fd);
	fixture->manager.history_hangs = false;
	close(expect_cause(fixture, "ListIncidents", NULL, ""));
}

static void oneway_calls_of_readers_are_limited(void **state)
{
	struct fixture *fixture = *state;

	if (geteuid() != 0)
		skip();
	control_set_read_group(fixture->control, 65534);
	check_abandoned_calls(fixture, "{\"method\":\"org.pathd.ListIncidents\",\"oneway\":true}",
			      CONTROL_UNPRIVILEGED_MAX);
}

static void calls_of_disconnected_group_members_are_limited(void **state)
{
	struct fixture *fixture = *state;

	if (geteuid() != 0)
		skip();
	fixture->control->commands_max = 1;
	control_set_group(fixture->control, 65534);
	check_abandoned_calls(fixture, "{\"method\":\"org.pathd.ListIncidents\"}",
			      1 + CONTROL_EXTRA_CLIENTS);
}

/* A client of the control group replaces only an idle client, and root any without a call. */
static void client_over_limit_replaces_one_without_a_call(void **state)
{
	struct fixture *fixture = *state;
	int fd, fds[1 + CONTROL_EXTRA_CLIENTS];
	struct json_object *reply;

	if (geteuid() != 0)
		skip();
	fixture->control->commands_max = 1;
	control_set_group(fixture->control, 65534);
	for (size_t i = 0; i < ARRAY_SIZE(fds); i++)
		fds[i] = i == 0 ? subscribe(fixture, "{}")
				: expect_cause(fixture, "GetNode", NULL, "");
	set_idle_since(fixture, UINT64_MAX / 2);
	fd = connect_unprivileged(fixture);
	fixture_run_loop(fixture);
	reply = fixture_read(fixture, fd);
	assert_string_equal(reply_text(reply, "/error"), "org.pathd.LimitReached");
	assert_string_equal(reply_text(reply, "/parameters/cause"), "too-many-connections");
	json_object_put(reply);
	close(fd);

	set_idle_since(fixture, 0);
	fd = connect_unprivileged(fixture);
	reply = fixture_request(fixture, fd, "GetNode", NULL);
	assert_string_equal(reply_text(reply, "/error"), "");
	json_object_put(reply);

	set_idle_since(fixture, UINT64_MAX / 2);
	close(expect_cause(fixture, "GetNode", NULL, ""));
	assert_int_equal(list_count(&fixture->control->clients), ARRAY_SIZE(fds));
	assert_int_equal(list_count(&fixture->control->subscribers), 1);
	close(fd);
	for (size_t i = 0; i < ARRAY_SIZE(fds); i++)
		close(fds[i]);
}

static void second_server_fails_with_eaddrinuse(void **state)
{
	struct fixture *fixture = *state;
	struct control *second = NULL;
	struct fault fault = { 0 };
	const int fd = fixture_connect(fixture);

	assert_int_equal(control_open(fixture->event, &fixture->manager, fixture->config, &second,
				      &fault),
			 -EADDRINUSE);
	assert_null(second);
	json_object_put(fixture_request(fixture, fd, "GetNode", NULL));
	close(fd);
}

static void stale_socket_is_replaced(void **state)
{
	struct fixture *fixture = *state;
	char path[128];
	char kept[160];
	int fd;

	/* As after kill -9, the socket file exists but has no listener. */
	snprintf(path, sizeof(path), "%s/pathd.sock", fixture->directory);
	snprintf(kept, sizeof(kept), "%s.kept", path);
	assert_int_equal(link(path, kept), 0);
	control_close(fixture->control);
	fixture->control = NULL;
	assert_int_equal(rename(kept, path), 0);
	assert_int_equal(control_open(fixture->event, &fixture->manager, fixture->config,
				      &fixture->control, NULL),
			 0);
	fd = fixture_connect(fixture);
	json_object_put(fixture_request(fixture, fd, "GetNode", NULL));
	close(fd);
}

#define WITH_SERVER(test) cmocka_unit_test_setup_teardown(test, fixture_setup, fixture_teardown)

int main(void)
{
	const struct rlimit limit = { 1024, 1024 }; /* for the test that uses up all descriptors */
	const struct CMUnitTest tests[] = {
		WITH_SERVER(service_info_describes_org_pathd),
		WITH_SERVER(unknown_method_or_parameter_returns_error),
		WITH_SERVER(malformed_call_closes_connection),
		WITH_SERVER(oversized_message_closes_connection),
		WITH_SERVER(replies_are_sent_in_call_order),
		WITH_SERVER(pipelined_calls_all_get_replies),
		WITH_SERVER(calls_have_priority_without_starving_other_work),
		WITH_SERVER(oneway_call_gets_no_reply),
		WITH_SERVER(a_oneway_command_is_executed),
		WITH_SERVER(half_closed_client_gets_reply),
		WITH_SERVER(disconnect_during_call_is_harmless),
		WITH_SERVER(server_close_cancels_pending_reply),
		WITH_SERVER(command_over_limit_is_refused_but_fence_and_query_pass),
		WITH_SERVER(client_over_limit_replaces_one_without_a_call),
		WITH_SERVER(events_reach_matching_subscribers),
		WITH_SERVER(oversized_event_filter_is_rejected),
		WITH_SERVER(slow_subscriber_is_dropped),
		WITH_SERVER(dropping_subscription_keeps_earlier_replies),
		WITH_SERVER(client_is_rejected_when_out_of_descriptors),
		WITH_SERVER(socket_mode_follows_access_option),
		WITH_SERVER(unprivileged_user_is_denied_by_default),
		WITH_SERVER(each_caller_can_use_only_its_methods),
		WITH_SERVER(unprivileged_connections_are_limited),
		WITH_SERVER(oneway_calls_of_readers_are_limited),
		WITH_SERVER(calls_of_disconnected_group_members_are_limited),
		WITH_SERVER(second_server_fails_with_eaddrinuse),
		WITH_SERVER(stale_socket_is_replaced),
	};

	setrlimit(RLIMIT_NOFILE, &limit);
	return cmocka_run_group_tests_name("control server", tests, NULL, NULL);
}
