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
#include "state/config.h"
#include "state/turn.h"

#include "control-fixture.h"
#include "interface.h"
#include "varlink-idl.h"

struct question {
	const char *method;
	const char *parameters;
	const char *path; /* JSON pointer into the reply */
	const char *text;
};

/* ---- protocol ---- */

static void who_we_are(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *answer;

	fixture_write(fixture, fd, "{\"method\":\"org.varlink.service.GetInfo\"}");
	answer = fixture_read(fixture, fd);
	assert_string_equal(answer_text(answer, "/parameters/interfaces/1"), "org.pathd");
	json_object_put(answer);
	fixture_write(fixture, fd,
		      "{\"method\":\"org.varlink.service.GetInterfaceDescription\","
		      "\"parameters\":{\"interface\":\"org.pathd\"}}");
	answer = fixture_read(fixture, fd);
	assert_string_equal(answer_text(answer, "/parameters/description"), interface_text);
	json_object_put(answer);
	close(fd);
}

static const struct question strangers[] = {
	{ "org.varlink.service.Nothing", NULL, "/error", "org.varlink.service.MethodNotFound" },
	{ "org.varlink.service.GetInterfaceDescription", "{\"interface\":\"a.b\"}", "/error",
	  "org.varlink.service.InterfaceNotFound" },
	{ "org.varlink.service.GetInterfaceDescription", "{}", "/parameters/parameter",
	  "interface" },
	{ "org.pathd.Nothing", NULL, "/error", "org.varlink.service.MethodNotFound" },
	{ "org.example.Thing", NULL, "/error", "org.varlink.service.InterfaceNotFound" },
	{ "org.pathd.ListMaps", "{\"x\":1}", "/parameters/parameter", "x" },
};

static void what_is_not_there_is_named(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);

	for (size_t i = 0; i < ARRAY_SIZE(strangers); i++) {
		struct json_object *answer;
		char text[256];

		snprintf(text, sizeof(text), "{\"method\":\"%s\",\"parameters\":%s}",
			 strangers[i].method,
			 strangers[i].parameters ? strangers[i].parameters : "{}");
		fixture_write(fixture, fd, text);
		answer = fixture_read(fixture, fd);
		assert_string_equal(answer_text(answer, strangers[i].path), strangers[i].text);
		json_object_put(answer);
	}
	close(fd);
}

static void what_is_no_call_ends_the_connection(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *answer;

	fixture_write(fixture, fd, "hello");
	answer = fixture_read(fixture, fd);
	assert_string_equal(answer_text(answer, "/error"), "org.varlink.service.InvalidParameter");
	json_object_put(answer);
	assert_true(fixture_closed(fixture, fd));
	close(fd);
}

static void a_message_too_long_ends_the_connection(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *answer;
	char bytes[4096];

	memset(bytes, ' ', sizeof(bytes));
	for (size_t sent = 0; sent < VARLINK_MESSAGE_MAX; sent += sizeof(bytes)) {
		assert_int_equal(send(fd, bytes, sizeof(bytes), MSG_NOSIGNAL), sizeof(bytes));
		fixture_turn(fixture);
	}
	assert_int_equal(send(fd, bytes, 1, MSG_NOSIGNAL), 1);
	answer = fixture_read(fixture, fd);
	assert_string_equal(answer_text(answer, "/parameters/reason"),
			    "message longer than 65536 bytes");
	json_object_put(answer);
	assert_true(fixture_closed(fixture, fd));
	close(fd);
}

static void answers_come_in_the_order_of_the_calls(void **state)
{
	static const char both[] =
		"{\"method\":\"org.pathd.RemoveTarget\",\"parameters\":{\"target\":\"iqn.a\"}}\0"
		"{\"method\":\"org.pathd.GetNode\"}";
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *answer;

	assert_int_equal(send(fd, both, sizeof(both), MSG_NOSIGNAL), sizeof(both));
	assert_null(fixture_read(fixture, fd));
	fake_done(&fixture->manager, NULL);
	answer = fixture_read(fixture, fd);
	assert_string_equal(json_object_to_json_string_ext(answer, 0), "{\"parameters\":{}}");
	json_object_put(answer);
	answer = fixture_read(fixture, fd);
	assert_string_equal(answer_text(answer, "/parameters/source"), "stored");
	json_object_put(answer);
	close(fd);
}

static void many_calls_in_one_write_are_all_answered(void **state)
{
	static const char call[] = "{\"method\":\"org.pathd.GetNode\"}";
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	char bytes[100 * sizeof(call)];

	for (size_t i = 0; i < 100; i++)
		memcpy(bytes + i * sizeof(call), call, sizeof(call));
	assert_int_equal(send(fd, bytes, sizeof(bytes), MSG_NOSIGNAL), sizeof(bytes));
	for (size_t i = 0; i < 100; i++) {
		struct json_object *answer = fixture_read(fixture, fd);

		assert_non_null(answer);
		json_object_put(answer);
	}
	close(fd);
}

/* ---- fairness under load ---- */

#define OTHERS 4 /* event sources that are always ready */

static int on_other(sd_event_source *source, int fd, uint32_t events, void *turns)
{
	++*(unsigned int *)turns;
	return sd_event_source_set_enabled(source, SD_EVENT_ONESHOT);
}

/* Runs one event loop iteration and returns true if it produced a reply on @fd. */
static bool answered_in_turn(const struct fixture *fixture, int fd)
{
	char answer[1000];

	assert_true(sd_event_run(fixture->event, 0) > 0);
	return recv(fd, answer, sizeof(answer), MSG_DONTWAIT) > 0;
}

static void send_question(int fd)
{
	static const char call[] = "{\"method\":\"org.pathd.GetNode\"}";

	assert_int_equal(send(fd, call, sizeof(call), MSG_NOSIGNAL), sizeof(call));
}

static void a_call_goes_first_but_holds_up_nobody(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	sd_event_source *sources[OTHERS];
	unsigned int turns[OTHERS] = { 0 }, answers = 0;

	fixture_turn(fixture);
	for (size_t i = 0; i < OTHERS; i++) {
		assert_return_code(loop_add_work(fixture->event, &sources[i], on_other, &turns[i]),
				   0);
		sd_event_source_set_enabled(sources[i], SD_EVENT_ONESHOT);
	}
	for (size_t i = 0; i < 10; i++)
		assert_false(answered_in_turn(fixture, fd));
	send_question(fd);
	assert_true(answered_in_turn(fixture, fd));
	/*
	 * A client that calls again immediately queues behind the sources that were already
	 * waiting.
	 */
	memset(turns, 0, sizeof(turns));
	send_question(fd);
	for (size_t i = 0; i < 100; i++) {
		if (!answered_in_turn(fixture, fd))
			continue;
		answers++;
		send_question(fd);
	}
	assert_in_range(answers, 10, 40);
	for (size_t i = 0; i < OTHERS; i++) {
		assert_in_range(turns[i], 10, 40);
		sd_event_source_disable_unref(sources[i]);
	}
	close(fd);
}

static void a_oneway_call_has_no_answer(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *answer;

	fixture_write(
		fixture, fd,
		"{\"method\":\"org.pathd.RemoveTarget\",\"parameters\":{\"target\":\"iqn.a\"},"
		"\"oneway\":true}");
	assert_string_equal(fixture->manager.asked, "target_remove iqn.a");
	/* The next call does not wait for the oneway call to complete. */
	answer = fixture_ask(fixture, fd, "GetNode", NULL);
	json_object_put(answer);
	fake_done(&fixture->manager, NULL);
	assert_null(fixture_read(fixture, fd));
	close(fd);
}

static void a_oneway_reservation_request_is_executed(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);

	fixture_write(fixture, fd,
		      "{\"method\":\"org.pathd.ChangeReservation\","
		      "\"parameters\":{\"action\":\"join\"},\"oneway\":true}");
	assert_non_null(strstr(fixture->manager.asked, "reservation"));
	fake_done(&fixture->manager, NULL);
	close(fd);
}

static void who_half_closes_still_gets_the_answer(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *answer;

	fixture_call(fixture, fd, "RemoveTarget", "{\"target\":\"iqn.a\"}");
	shutdown(fd, SHUT_WR);
	fixture_turn(fixture);
	fake_done(&fixture->manager, NULL);
	answer = fixture_read(fixture, fd);
	assert_non_null(answer);
	json_object_put(answer);
	assert_true(fixture_closed(fixture, fd));
	close(fd);
}

static void a_client_may_leave_before_the_answer(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	const int other = fixture_connect(fixture);

	fixture_call(fixture, fd, "RemoveTarget", "{\"target\":\"iqn.a\"}");
	close(fd);
	fixture_turn(fixture);
	assert_non_null(fixture->manager.reply.done);
	fake_done(&fixture->manager, &(struct fault){ .code = -EIO, .text = "late" });
	json_object_put(fixture_ask(fixture, other, "GetNode", NULL));
	close(other);
}

static void the_server_may_end_before_the_answer(void **state)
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

static void there_is_a_limit_of_clients(void **state)
{
	struct fixture *fixture = *state;
	int fds[CONTROL_CLIENTS_MAX + 1];
	struct json_object *answer;

	for (size_t i = 0; i < ARRAY_SIZE(fds); i++) {
		fds[i] = fixture_connect(fixture);
		fixture_turn(fixture);
	}
	json_object_put(fixture_ask(fixture, fds[CONTROL_CLIENTS_MAX - 1], "GetNode", NULL));
	answer = fixture_read(fixture, fds[CONTROL_CLIENTS_MAX]);
	assert_string_equal(answer_text(answer, "/error"), "org.pathd.LimitReached");
	assert_string_equal(answer_text(answer, "/parameters/cause"), "too-many-connections");
	json_object_put(answer);
	for (size_t i = 0; i < ARRAY_SIZE(fds); i++)
		close(fds[i]);
	fixture_turn(fixture);
	fds[0] = fixture_connect(fixture);
	json_object_put(fixture_ask(fixture, fds[0], "GetNode", NULL));
	close(fds[0]);
}

/* ---- events ---- */

static int subscribe(struct fixture *fixture, const char *parameters)
{
	const int fd = fixture_connect(fixture);
	struct json_object *answer;
	char text[256];

	snprintf(text, sizeof(text),
		 "{\"method\":\"org.pathd.Subscribe\",\"parameters\":%s,\"more\":true}",
		 parameters);
	fixture_write(fixture, fd, text);
	answer = fixture_read(fixture, fd);
	assert_string_equal(answer_text(answer, "/continues"), "true");
	assert_string_equal(answer_text(answer, "/parameters/event"), "");
	json_object_put(answer);
	return fd;
}

static void events_come_as_they_happen(void **state)
{
	struct fixture *fixture = *state;
	const int all = subscribe(fixture, "{}");
	const int maps = subscribe(fixture, "{\"nouns\":[\"map\"],\"after\":7}");
	struct json_object *answer;

	assert_string_equal(fixture->manager.asked, "subscribe 7");
	fake_event(&fixture->manager, 8, "connection lost");
	answer = fixture_read(fixture, all);
	fixture_fits(fixture, "Subscribe", answer);
	assert_string_equal(answer_text(answer, "/continues"), "true");
	assert_string_equal(answer_text(answer, "/parameters/event/to"), "waiting");
	assert_string_equal(answer_text(answer, "/parameters/event/sequence"), "8");
	json_object_put(answer);
	assert_null(fixture_read(fixture, maps));
	close(all);
	fixture_turn(fixture);
	fake_event(&fixture->manager, 9, "again");
	assert_null(fixture->manager.subscriptions[0]);
	assert_non_null(fixture->manager.subscriptions[1]);
	close(maps);
}

/* The filter is limited because each event is compared with every entry. */
static void a_filter_has_a_bound(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *answer;
	char nouns[1024] = "\"map\"";
	char text[1200];

	for (size_t i = 0; i < 64; i++)
		strcat(nouns, ",\"path\"");
	snprintf(text, sizeof(text),
		 "{\"method\":\"org.pathd.Subscribe\",\"parameters\":{\"nouns\":[%s]},\"more\":true}",
		 nouns);
	fixture_write(fixture, fd, text);
	answer = fixture_read(fixture, fd);
	assert_string_equal(answer_text(answer, "/parameters/parameter"), "nouns");
	json_object_put(answer);
	close(fd);
}

static void a_subscriber_that_does_not_read_is_dropped(void **state)
{
	struct fixture *fixture = *state;
	const int slow = subscribe(fixture, "{}");
	const int quick = subscribe(fixture, "{}");
	struct json_object *answer;
	const char *error = "";
	char text[1001];
	size_t sent;
	size_t got = 0;

	memset(text, 'x', sizeof(text) - 1);
	text[sizeof(text) - 1] = '\0';
	for (sent = 0; sent < 4000 && fixture->manager.subscriptions[0]; sent++) {
		fake_event(&fixture->manager, sent + 1, text);
		fixture_turn(fixture);
		answer = fixture_read(fixture, quick);
		assert_non_null(answer);
		json_object_put(answer);
	}
	assert_null(fixture->manager.subscriptions[0]);
	assert_non_null(fixture->manager.subscriptions[1]);
	while (*error == '\0' && (answer = fixture_read(fixture, slow))) {
		if (*answer_text(answer, "/error"))
			error = "dropped";
		else
			got++;
		if (*error)
			assert_string_equal(answer_text(answer, "/error"),
					    "org.pathd.SlowSubscriber");
		json_object_put(answer);
	}
	assert_string_equal(error, "dropped");
	assert_true(got < sent);
	/* The connection remains usable. */
	json_object_put(fixture_ask(fixture, slow, "GetNode", NULL));
	close(slow);
	close(quick);
}

static void answers_before_a_subscription_are_not_dropped_with_it(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *answer;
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
		fixture_turn(fixture);
	}
	assert_null(fixture->manager.subscriptions[0]);
	for (size_t i = 0; i < 60; i++) {
		answer = fixture_read(fixture, fd);
		assert_true(*answer_text(answer, "/parameters/description"));
		json_object_put(answer);
	}
	close(fd);
}

static void out_of_descriptors_turns_clients_away(void **state)
{
	struct fixture *fixture = *state;
	int fds[1024];
	size_t count = 0;
	int client;
	struct json_object *answer;

	/* Create the client's socket before the descriptors run out. */
	client = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	for (; count < ARRAY_SIZE(fds); count++) {
		fds[count] = dup(client);
		if (fds[count] < 0)
			break;
	}
	fixture_connect_fd(fixture, client);
	fixture_turn(fixture);
	answer = fixture_read(fixture, client);
	while (count > 0)
		close(fds[--count]);
	assert_string_equal(answer_text(answer, "/error"), "org.pathd.LimitReached");
	json_object_put(answer);
	close(client);
	client = fixture_connect(fixture);
	json_object_put(fixture_ask(fixture, client, "GetNode", NULL));
	close(client);
}

/* ---- the socket ---- */

static void the_socket_is_for_root_and_the_group(void **state)
{
	struct fixture *fixture = *state;
	char path[128];
	struct stat file;

	snprintf(path, sizeof(path), "%s/pathd.sock", fixture->folder);
	assert_int_equal(stat(path, &file), 0);
	assert_int_equal(file.st_mode & 07777, 0660);
	control_close(fixture->control);
	fixture->control = NULL;
	assert_int_equal(stat(path, &file), -1);
	fixture->config->daemon.others_read = true;
	assert_int_equal(control_open(fixture->event, &fixture->manager, fixture->config,
				      &fixture->control, NULL),
			 0);
	assert_int_equal(stat(path, &file), 0);
	assert_int_equal(file.st_mode & 07777, 0666);
}

/* Connects as the user nobody. The kernel records the credentials at connect(). */
static int connect_as_nobody(struct fixture *fixture)
{
	char path[128];
	int fd;

	snprintf(path, sizeof(path), "%s/pathd.sock", fixture->folder);
	assert_int_equal(chmod(fixture->folder, 0755), 0);
	assert_int_equal(chmod(path, 0666), 0);
	assert_int_equal(setegid(65534), 0);
	assert_int_equal(seteuid(65534), 0);
	fd = fixture_connect(fixture);
	assert_int_equal(seteuid(0), 0);
	assert_int_equal(setegid(0), 0);
	return fd;
}

static void others_may_do_nothing(void **state)
{
	struct fixture *fixture = *state;
	const struct method *method;
	struct json_object *answer;
	int fd;

	if (geteuid() != 0)
		skip();
	fd = connect_as_nobody(fixture);
	for (size_t i = 0; (method = method_at(i)); i++) {
		answer = fixture_ask(fixture, fd, method->name, NULL);
		assert_string_equal(answer_text(answer, "/error"), "org.pathd.PermissionDenied");
		assert_string_equal(answer_text(answer, "/parameters/what"), method->name);
		json_object_put(answer);
	}
	fixture_write(fixture, fd, "{\"method\":\"org.varlink.service.GetInfo\"}");
	answer = fixture_read(fixture, fd);
	assert_string_equal(answer_text(answer, "/error"), "");
	json_object_put(answer);
	assert_string_equal(fixture->manager.asked, "");
	close(fd);
}

static void others_may_read_when_allowed(void **state)
{
	struct fixture *fixture = *state;
	const struct method *method;
	struct json_object *answer;
	int fd;

	if (geteuid() != 0)
		skip();
	control_close(fixture->control);
	fixture->config->daemon.others_read = true;
	assert_int_equal(control_open(fixture->event, &fixture->manager, fixture->config,
				      &fixture->control, NULL),
			 0);
	fd = connect_as_nobody(fixture);
	for (size_t i = 0; (method = method_at(i)); i++) {
		const char *denied = method->read ? "" : "org.pathd.PermissionDenied";

		answer = fixture_ask(fixture, fd, method->name, NULL);
		if ((strcmp(answer_text(answer, "/error"), "org.pathd.PermissionDenied") == 0) !=
		    (*denied != '\0'))
			fail_msg("%s: %s", method->name, answer_text(answer, "/error"));
		json_object_put(answer);
	}
	close(fd);
}

static void others_cannot_take_all_connections(void **state)
{
	struct fixture *fixture = *state;
	int fds[CONTROL_OTHERS_MAX + 1];
	struct json_object *answer;
	int fd;

	if (geteuid() != 0)
		skip();
	for (size_t i = 0; i < ARRAY_SIZE(fds); i++) {
		fds[i] = connect_as_nobody(fixture);
		fixture_turn(fixture);
	}
	answer = fixture_read(fixture, fds[CONTROL_OTHERS_MAX]);
	assert_string_equal(answer_text(answer, "/error"), "org.pathd.LimitReached");
	json_object_put(answer);
	fd = fixture_connect(fixture);
	json_object_put(fixture_ask(fixture, fd, "GetNode", NULL));
	close(fd);
	for (size_t i = 0; i < ARRAY_SIZE(fds); i++)
		close(fds[i]);
}

static void a_socket_in_use_is_not_taken(void **state)
{
	struct fixture *fixture = *state;
	struct control *second = NULL;
	struct fault fault = { 0 };
	const int fd = fixture_connect(fixture);

	assert_int_equal(
		control_open(fixture->event, &fixture->manager, fixture->config, &second, &fault),
		-EADDRINUSE);
	assert_null(second);
	json_object_put(fixture_ask(fixture, fd, "GetNode", NULL));
	close(fd);
}

static void a_socket_left_behind_is_replaced(void **state)
{
	struct fixture *fixture = *state;
	char path[128];
	char kept[160];
	int fd;

	/* As after kill -9, the socket file exists but has no listener. */
	snprintf(path, sizeof(path), "%s/pathd.sock", fixture->folder);
	snprintf(kept, sizeof(kept), "%s.kept", path);
	assert_int_equal(link(path, kept), 0);
	control_close(fixture->control);
	fixture->control = NULL;
	assert_int_equal(rename(kept, path), 0);
	assert_int_equal(control_open(fixture->event, &fixture->manager, fixture->config,
				      &fixture->control, NULL),
			 0);
	fd = fixture_connect(fixture);
	json_object_put(fixture_ask(fixture, fd, "GetNode", NULL));
	close(fd);
}

#define WITH_SERVER(test) cmocka_unit_test_setup_teardown(test, fixture_begin, fixture_end)

int main(void)
{
	const struct rlimit limit = { 512, 512 }; /* for the test that uses up all descriptors */
	const struct CMUnitTest tests[] = {
		WITH_SERVER(who_we_are),
		WITH_SERVER(what_is_not_there_is_named),
		WITH_SERVER(what_is_no_call_ends_the_connection),
		WITH_SERVER(a_message_too_long_ends_the_connection),
		WITH_SERVER(answers_come_in_the_order_of_the_calls),
		WITH_SERVER(many_calls_in_one_write_are_all_answered),
		WITH_SERVER(a_call_goes_first_but_holds_up_nobody),
		WITH_SERVER(a_oneway_call_has_no_answer),
		WITH_SERVER(a_oneway_reservation_request_is_executed),
		WITH_SERVER(who_half_closes_still_gets_the_answer),
		WITH_SERVER(a_client_may_leave_before_the_answer),
		WITH_SERVER(the_server_may_end_before_the_answer),
		WITH_SERVER(there_is_a_limit_of_clients),
		WITH_SERVER(events_come_as_they_happen),
		WITH_SERVER(a_filter_has_a_bound),
		WITH_SERVER(a_subscriber_that_does_not_read_is_dropped),
		WITH_SERVER(answers_before_a_subscription_are_not_dropped_with_it),
		WITH_SERVER(out_of_descriptors_turns_clients_away),
		WITH_SERVER(the_socket_is_for_root_and_the_group),
		WITH_SERVER(others_may_do_nothing),
		WITH_SERVER(others_may_read_when_allowed),
		WITH_SERVER(others_cannot_take_all_connections),
		WITH_SERVER(a_socket_in_use_is_not_taken),
		WITH_SERVER(a_socket_left_behind_is_replaced),
	};

	setrlimit(RLIMIT_NOFILE, &limit);
	return cmocka_run_group_tests_name("control server", tests, NULL, NULL);
}
