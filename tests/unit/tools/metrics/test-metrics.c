/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests for pathd-metrics: the metric table, the text format, HTTP requests and the program. */
#include <errno.h>
#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "metrics/exposition.h"
#include "unit/tools/fake-pathd.h"
#include "metrics/http.h"
#include "pathctl/interface.h"
#include "metrics/program.h"
#include "control/varlink-idl.h"

/* ---- the table ---- */

static bool ends_with(const char *text, const char *end)
{
	return strlen(text) > strlen(end) && strcmp(text + strlen(text) - strlen(end), end) == 0;
}

/* Scrapers need the lines of a metric to be adjacent, and promtool warns about wrong suffixes. */
static void metric_names_are_sorted_and_have_correct_suffix(void **state)
{
	const struct metric *metric, *before = NULL;

	for (size_t i = 0; (metric = metric_at(i)); i++) {
		if (before && strcmp(before->name, metric->name) >= 0)
			fail_msg("%s must come before %s", metric->name, before->name);
		if (ends_with(metric->name, "_total") != (metric->type == METRIC_COUNTER))
			fail_msg("%s: only counters end in _total", metric->name);
		if ((ends_with(metric->name, "_seconds") ||
		     ends_with(metric->name, "_seconds_total")) != (metric->divisor > 0))
			fail_msg("%s: the _seconds suffix does not match the unit of the value",
				 metric->name);
		before = metric;
	}
}

static const struct idl_field *field_of(const struct idl_type *type, const char *name,
					size_t length)
{
	while (type->named)
		type = type->named;
	for (size_t i = 0; i < type->field_count; i++)
		if (strlen(type->fields[i].name) == length &&
		    memcmp(type->fields[i].name, name, length) == 0)
			return &type->fields[i];
	return NULL;
}

/* Returns the type at the JSON pointer @pointer. Fails the test if there is no such member. */
static const struct idl_type *follow(const struct idl_type *type, const char *pointer)
{
	for (const char *at = pointer; *at == '/'; at += strcspn(at, "/")) {
		const struct idl_field *field = field_of(type, at + 1, strcspn(at + 1, "/"));

		if (!field)
			fail_msg("the interface has no %s", pointer);
		type = &field->type;
		at++;
	}
	return type;
}

static void check_labels(const struct idl_type *type, const struct metric_label *labels,
			 bool joined)
{
	for (size_t i = 0; i < METRIC_LABELS_MAX && labels[i].name; i++)
		if (!joined || strcmp(labels[i].name, "from") != 0)
			follow(type, labels[i].member);
}

static void every_metric_member_exists_in_interface(void **state)
{
	struct fault fault = { 0 };
	const struct metric *metric;
	struct idl *idl = NULL;

	assert_int_equal(idl_parse(interface_text, &idl, &fault), 0);
	for (size_t i = 0; (metric = metric_at(i)); i++) {
		const struct metric_source_row *row = metric_source_row_of(metric->source);
		const struct idl_type *type;

		if (!row->method)
			continue;
		type = follow(&idl_method_find(idl, row->method)->out, row->list);
		/* A path takes its "from" label from its session. */
		check_labels(type, row->labels, metric->source == METRIC_SOURCE_PATHS);
		check_labels(type, metric->labels, false);
		if (metric->member)
			follow(type, metric->member);
	}
	idl_free(idl);
}

/* ---- text format ---- */

struct text_row {
	const char *name;
	enum metric_source source;
	const char *reply;
	const char *text; /* whole lines expected in the output; NULL: no output */
};

#define LUN_3 "map=\"\",target=\"\",portal=\"\",from=\"\",lun=\"3\""

static const struct text_row text_rows[] = {
	{ "a gauge without labels", METRIC_SOURCE_ITSELF, "{\"up\":1}",
	  "# HELP pathd_up 1 if pathd responds, otherwise 0.\n# TYPE pathd_up gauge\npathd_up 1\n" },
	{ "a counter", METRIC_SOURCE_LOGIN_FAILURES,
	  "{\"login_failures\":[{\"cause\":\"timed-out\",\"count\":3},"
	  "{\"cause\":\"no-route\",\"count\":1}]}",
	  "# TYPE pathd_login_failures_total counter\n"
	  "pathd_login_failures_total{cause=\"timed-out\"} 3\n"
	  "pathd_login_failures_total{cause=\"no-route\"} 1\n" },
	{ "conditions are counted by event", METRIC_SOURCE_CONDITIONS,
	  "{\"conditions\":[{\"event\":\"lun-skipped\",\"count\":2}]}",
	  "\npathd_conditions{event=\"lun-skipped\"} 2\n" },
	{ "write drain timeouts are counted", METRIC_SOURCE_STATUS, "{\"write_drain_timeouts\":2}",
	  "# TYPE pathd_write_drain_timeouts_total counter\npathd_write_drain_timeouts_total 2\n" },
	{ "an empty list produces no output", METRIC_SOURCE_LOGIN_FAILURES,
	  "{\"login_failures\":[]}", NULL },
	{ "milliseconds are converted to seconds", METRIC_SOURCE_MAPS,
	  "{\"maps\":[{\"name\":\"a\",\"stats\":{\"longest_ms\":1250}}]}",
	  "\npathd_map_longest_io_seconds{map=\"a\"} 1.25\n" },
	{ "a timestamp", METRIC_SOURCE_STATUS, "{\"started_us\":1766433021123456}",
	  "\npathd_start_time_seconds 1766433021.12346\n" },
	{ "a large number", METRIC_SOURCE_MAPS,
	  "{\"maps\":[{\"name\":\"a\",\"size_bytes\":9007199254740993}]}",
	  "\npathd_map_size_bytes{map=\"a\"} 9007199254740993\n" },
	{ "yes", METRIC_SOURCE_PATHS, "{\"paths\":[{\"lun\":3,\"usable\":true}]}",
	  "\npathd_path_usable{map=\"\",target=\"\",portal=\"\",from=\"\",lun=\"3\"} 1\n" },
	{ "the length of a list", METRIC_SOURCE_STATUS, "{\"problems\":[{},{}]}",
	  "\npathd_problems 2\n" },
	{ "a state", METRIC_SOURCE_PORTALS,
	  "{\"portals\":[{\"name\":\"10.0.0.1:3260\",\"state\":\"ok\"}]}",
	  "\npathd_portal_state{portal=\"10.0.0.1:3260\",state=\"ok\"} 1\n" },
	{ "label values are escaped", METRIC_SOURCE_PORTALS,
	  "{\"portals\":[{\"name\":\"a\\\\b\\\"} 1\\nc\",\"state\":\"ok\"}]}",
	  "\npathd_portal_state{portal=\"a\\\\b\\\"} 1\\nc\",state=\"ok\"} 1\n" },
	{ "histogram buckets are cumulative", METRIC_SOURCE_PATHS,
	  "{\"paths\":[{\"lun\":3,\"io_latency\":"
	  "{\"first_bound_ns\":65536,\"counts\":[2,0,5,1],\"sum_us\":1500}}]}",
	  "\n# TYPE pathd_path_io_duration_seconds histogram\n"
	  "pathd_path_io_duration_seconds_bucket{" LUN_3 ",le=\"6.5536e-05\"} 2\n"
	  "pathd_path_io_duration_seconds_bucket{" LUN_3 ",le=\"0.000131072\"} 2\n"
	  "pathd_path_io_duration_seconds_bucket{" LUN_3 ",le=\"0.000262144\"} 7\n"
	  "pathd_path_io_duration_seconds_bucket{" LUN_3 ",le=\"+Inf\"} 8\n"
	  "pathd_path_io_duration_seconds_sum{" LUN_3 "} 0.0015\n"
	  "pathd_path_io_duration_seconds_count{" LUN_3 "} 8\n" },
	{ "two sessions with identical labels", METRIC_SOURCE_SESSIONS,
	  "{\"sessions\":[{\"target\":\"t\",\"portal\":\"p\",\"drops\":5},"
	  "{\"target\":\"t\",\"portal\":\"p\",\"drops\":6},"
	  "{\"target\":\"t\",\"portal\":\"q\",\"drops\":7},"
	  "{\"target\":\"t\",\"portal\":\"p\",\"drops\":8}]}",
	  "\npathd_session_drops_total{target=\"t\",portal=\"p\",from=\"\"} 5\n"
	  "pathd_session_drops_total{target=\"t\",portal=\"p\",from=\"\",number=\"2\"} 6\n"
	  "pathd_session_drops_total{target=\"t\",portal=\"q\",from=\"\"} 7\n"
	  "pathd_session_drops_total{target=\"t\",portal=\"p\",from=\"\",number=\"3\"} 8\n" },
};

static void check_text(void **state)
{
	const struct text_row *row = *state;
	struct metric_replies replies = { 0 };
	cleanup(freep) char *text = NULL;
	size_t length;
	FILE *out = open_memstream(&text, &length);

	replies.of[row->source] = json_tokener_parse(row->reply);
	assert_non_null(replies.of[row->source]);
	exposition_write(out, &replies);
	fclose(out);
	json_object_put(replies.of[row->source]);
	if (row->text ? !strstr(text, row->text) : *text != '\0')
		fail_msg("unexpected metrics output: %s", text);
}

/* ---- requests ---- */

static const struct {
	const char *head;
	int status;
} request_rows[] = {
	{ "GET /metrics HTTP/1.1\r\nHost: a:1\r\n\r\n", 200 },
	{ "GET /metrics HTTP/1.0\r\n\r\n", 200 },
	{ "GET /metrics?collect[]=maps HTTP/1.1\r\n\r\n", 200 },
	{ "HEAD /metrics HTTP/1.1\r\n\r\n", 200 },
	{ "GET / HTTP/1.1\r\n\r\n", 404 },
	{ "GET /metricsX HTTP/1.1\r\n\r\n", 404 },
	{ "GET  HTTP/1.1\r\n\r\n", 404 },
	{ "POST /metrics HTTP/1.1\r\n\r\n", 405 },
	{ "get /metrics HTTP/1.1\r\n\r\n", 405 },
	{ "GET /metrics\r\n\r\n", 400 },
	{ "GET\r\nHost: a HTTP/1.1\r\n\r\n", 400 },
	{ " /metrics HTTP/1.1\r\n\r\n", 400 },
	{ "\r\n\r\n", 400 },
	{ "", 400 },
};

static void requests_get_expected_http_status(void **state)
{
	for (size_t i = 0; i < ARRAY_SIZE(request_rows); i++) {
		const char *head = request_rows[i].head;
		const int status = http_request_status(head, strlen(head));

		if (status != request_rows[i].status)
			fail_msg("%s: HTTP status %d, expected %d", head, status,
				 request_rows[i].status);
	}
}

static char *two_lines(void *owner)
{
	(*(unsigned int *)owner)++;
	return strdup("a 1\nb 2\n");
}

struct exchange {
	int result;
	unsigned int bodies; /* number of bodies generated */
	char reply[1024];
};

/* If @request is NULL, the client sends nothing and keeps the connection open. */
static struct exchange exchange(const char *request, int timeout_ms)
{
	struct exchange out = { 0 };
	size_t length = 0;
	ssize_t count;
	int ends[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
	if (request) {
		assert_int_equal(write(ends[0], request, strlen(request)), strlen(request));
		shutdown(ends[0], SHUT_WR);
	}
	out.result = http_serve(ends[1], timeout_ms, two_lines, &out.bodies);
	close(ends[1]);
	while ((count = read(ends[0], out.reply + length, sizeof(out.reply) - 1 - length)) > 0)
		length += (size_t)count;
	close(ends[0]);
	return out;
}

static void get_returns_body_and_head_only_headers(void **state)
{
	const struct exchange got = exchange("GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n", 60000);
	const struct exchange head = exchange("HEAD /metrics HTTP/1.1\r\n\r\n", 60000);

	assert_int_equal(got.result, 0);
	assert_string_equal(got.reply, "HTTP/1.1 200 OK\r\n"
				       "Content-Type: text/plain; version=0.0.4; charset=utf-8\r\n"
				       "Content-Length: 8\r\nConnection: close\r\n\r\na 1\nb 2\n");
	assert_non_null(strstr(head.reply, "Content-Length: 8\r\n"));
	assert_true(ends_with(head.reply, "\r\n\r\n"));
}

static void invalid_requests_get_http_errors(void **state)
{
	const struct exchange posted = exchange("POST /metrics HTTP/1.1\r\n\r\n", 60000);
	char endless[HTTP_HEAD_MAX + 1];
	struct exchange got;

	assert_non_null(strstr(posted.reply, " 405 "));
	assert_non_null(strstr(posted.reply, "\r\nAllow: GET, HEAD\r\n"));
	assert_int_equal(posted.bodies, 0);
	memset(endless, 'a', HTTP_HEAD_MAX);
	endless[HTTP_HEAD_MAX] = '\0';
	got = exchange(endless, 60000);
	assert_non_null(strstr(got.reply, " 431 "));
}

static void idle_or_truncated_request_fails(void **state)
{
	assert_int_equal(exchange(NULL, 20).result, -ETIMEDOUT);
	assert_int_equal(exchange("GET /metrics HTT", 60000).result, -ENOTCONN);
}

/* ---- the program ---- */

static const struct fake_reply healthy_replies[] = {
	{ "GetStatus",
	  "{\"parameters\":{\"version\":\"1\",\"plane\":\"engine\",\"login_failures\":["
	  "{\"cause\":\"timed-out\",\"count\":2}]}}" },
	{ "ListPortals", "{\"parameters\":{\"portals\":[]}}" },
	{ "ListSessions",
	  "{\"parameters\":{\"sessions\":[{\"id\":4,\"target\":\"t\",\"from\":\"eth1\"}]}}" },
	{ "ListMaps", "{\"parameters\":{\"maps\":[]}}" },
	{ "ListOpenIncidents", "{\"parameters\":{\"incidents\":[]}}" },
	{ "ListVolumes", "{\"parameters\":{\"volumes\":[]}}" },
	{ "ListPaths",
	  "{\"parameters\":{\"paths\":[{\"session\":4,\"lun\":1,\"map\":\"m\",\"failures\":9}]}}" },
	{ "ListReservations", "{\"parameters\":{\"reservations\":[]}}" },
	{ 0 },
};
static const struct fake_reply denied_replies[] = {
	{ "ListReservations",
	  "{\"error\":\"org.pathd.PermissionDenied\",\"parameters\":{\"reason\":\"not you\"}}" },
	{ "", "{\"parameters\":{}}" },
	{ 0 },
};

struct run {
	int status;
	char out[4096];
	char errors[400];
};

/* Runs the program with up to two command-line arguments. */
static struct run run(const char *first, const char *second)
{
	char *arguments[] = { "pathd-metrics", (char *)first, (char *)second, NULL };
	struct run run = { 0 };
	FILE *out = fmemopen(run.out, sizeof(run.out), "w");
	FILE *errors = fmemopen(run.errors, sizeof(run.errors), "w");

	run.status = metrics_main(1 + (first != NULL) + (second != NULL), arguments, -1, out,
				  errors);
	fclose(out);
	fclose(errors);
	return run;
}

static void metrics_are_queried_and_printed(void **state)
{
	struct fake_pathd *daemon = fake_pathd_start(healthy_replies);
	const struct run printed = run(NULL, NULL), checked = run("--check", NULL);

	free(fake_pathd_stop(daemon));
	assert_int_equal(printed.status, 0);
	assert_non_null(strstr(printed.out, "\npathd_up 1\n"));
	assert_non_null(
		strstr(printed.out, "\npathd_login_failures_total{cause=\"timed-out\"} 2\n"));
	assert_non_null(strstr(printed.out,
			       "\npathd_path_failures_total{map=\"m\",target=\"\",portal=\"\","
			       "from=\"eth1\",lun=\"1\"} 9\n"));
	assert_int_equal(checked.status, 0);
	assert_string_equal(checked.out, "");
}

static bool requests_latency(const char *option)
{
	struct fake_pathd *daemon = fake_pathd_start(healthy_replies);
	const struct run printed = run(option, NULL);
	cleanup(freep) char *calls = fake_pathd_stop(daemon);

	assert_int_equal(printed.status, 0);
	return strstr(calls, "\"latency\":true") != NULL;
}

static void no_histograms_option_skips_latency_query(void **state)
{
	assert_true(requests_latency(NULL));
	assert_false(requests_latency("--no-histograms"));
}

/* Partial output would look as if maps had disappeared. */
static void daemon_error_prints_only_pathd_up_0(void **state)
{
	static const char alone[] =
		"# HELP pathd_up 1 if pathd responds, otherwise 0.\n# TYPE pathd_up gauge\npathd_up 0\n";
	struct fake_pathd *daemon = fake_pathd_start(denied_replies);
	const struct run printed = run(NULL, NULL);
	struct run gone;

	free(fake_pathd_stop(daemon));
	gone = run("--check", NULL);
	assert_int_equal(printed.status, 1);
	assert_string_equal(printed.out, alone);
	assert_string_equal(printed.errors, "pathd-metrics: not you\n");
	assert_int_equal(gone.status, 1);
	assert_string_equal(gone.out, "");
	assert_string_not_equal(gone.errors, "");
}

static void scrape_without_daemon_returns_200_and_exits_0(void **state)
{
	static const char request[] = "GET /metrics HTTP/1.1\r\n\r\n";
	char *arguments[] = { "pathd-metrics", NULL };
	FILE *errors = fopen("/dev/null", "w");
	char reply[4096] = "";
	int ends[2];

	setenv("PATHD_SOCKET", "/nonexistent/pathd.sock", 1);
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
	assert_int_equal(write(ends[0], request, strlen(request)), strlen(request));
	/* Exit with 0: a systemd unit that failed on every scrape would flood the journal. */
	assert_int_equal(metrics_main(1, arguments, ends[1], stdout, errors), 0);
	fclose(errors);
	assert_true(read(ends[0], reply, sizeof(reply) - 1) > 0);
	assert_non_null(strstr(reply, " 200 OK\r\n"));
	close(ends[0]);
	close(ends[1]);
}

static void textfile_contains_complete_output(void **state)
{
	struct fake_pathd *daemon = fake_pathd_start(healthy_replies);
	char path[128], found[8192] = "";
	struct run written, refused;
	FILE *file;

	snprintf(path, sizeof(path), "%s/pathd.prom", fake_pathd_dir(daemon));
	written = run("--textfile", path);
	file = fopen(path, "r");
	assert_non_null(file);
	assert_true(fread(found, 1, sizeof(found) - 1, file) > 0);
	fclose(file);
	unlink(path);
	refused = run("--textfile", "/nonexistent/pathd.prom");
	free(fake_pathd_stop(daemon));
	assert_int_equal(written.status, 0);
	assert_string_equal(written.out, "");
	assert_true(ends_with(found, "\npathd_up 1\n"));
	assert_int_equal(refused.status, 1);
	assert_string_equal(refused.errors,
			    "pathd-metrics: cannot write /nonexistent/pathd.prom: No such "
			    "file or directory\n");
}

static void only_a_regular_file_is_replaced(void **state)
{
	struct fake_pathd *daemon = fake_pathd_start(healthy_replies);
	char path[128];
	struct run refused;

	snprintf(path, sizeof(path), "%s/stdout", fake_pathd_dir(daemon));
	assert_int_equal(symlink("/proc/self/fd/1", path), 0);
	refused = run("--textfile", path);
	unlink(path);
	free(fake_pathd_stop(daemon));
	assert_int_equal(refused.status, 1);
	assert_true(ends_with(refused.errors, "not a regular file\n"));
}

static void wrong_arguments_are_refused(void **state)
{
	assert_int_equal(run("--what", NULL).status, 2);
	assert_int_equal(run("file", NULL).status, 2);
	assert_int_equal(run("--check", "--textfile=a").status, 2);
	assert_int_equal(run("--help", NULL).status, 0);
}

int main(void)
{
	static const struct CMUnitTest others[] = {
		cmocka_unit_test(metric_names_are_sorted_and_have_correct_suffix),
		cmocka_unit_test(every_metric_member_exists_in_interface),
		cmocka_unit_test(requests_get_expected_http_status),
		cmocka_unit_test(get_returns_body_and_head_only_headers),
		cmocka_unit_test(invalid_requests_get_http_errors),
		cmocka_unit_test(idle_or_truncated_request_fails),
		cmocka_unit_test(metrics_are_queried_and_printed),
		cmocka_unit_test(no_histograms_option_skips_latency_query),
		cmocka_unit_test(daemon_error_prints_only_pathd_up_0),
		cmocka_unit_test(scrape_without_daemon_returns_200_and_exits_0),
		cmocka_unit_test(textfile_contains_complete_output),
		cmocka_unit_test(only_a_regular_file_is_replaced),
		cmocka_unit_test(wrong_arguments_are_refused),
	};
	struct CMUnitTest tests[ARRAY_SIZE(text_rows) + ARRAY_SIZE(others)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(text_rows); i++) {
		tests[i].name = text_rows[i].name;
		tests[i].test_func = check_text;
		tests[i].initial_state = (void *)&text_rows[i];
	}
	memcpy(&tests[ARRAY_SIZE(text_rows)], others, sizeof(others));
	return cmocka_run_group_tests_name("metrics", tests, NULL, NULL);
}
