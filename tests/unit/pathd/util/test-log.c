/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests that logging never blocks when the reader of the log stalls. */
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "util/log.h"

#define LINES 20000 /* more than any kernel buffer holds */

static int saved_stderr; /* the original standard error */

/** A kind of descriptor that temporarily replaces standard error. */
struct sink {
	const char *name;
	int (*open)(int ends[2]); /* reader, writer */
};

static int open_socket(int ends[2])
{
	return socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends);
}

static int open_pipe(int ends[2])
{
	return pipe2(ends, O_CLOEXEC);
}

static const struct sink sinks[] = {
	{ "a blocked journal drops lines instead of blocking", open_socket },
	{ "a blocked pipe drops lines instead of blocking", open_pipe },
};

static void redirect(int fd)
{
	saved_stderr = dup(STDERR_FILENO);
	dup2(fd, STDERR_FILENO);
	close(fd);
	log_start(LOG_LEVEL_INFO);
}

static void restore(void)
{
	log_stop();
	dup2(saved_stderr, STDERR_FILENO);
	close(saved_stderr);
}

/* Returns all available data as a NUL-terminated string, which the caller frees. */
static char *read_all(int fd)
{
	const size_t size = 8 << 20;
	char *text = malloc(size);
	size_t length = 0;
	ssize_t got;

	assert_non_null(text);
	fcntl(fd, F_SETFL, O_NONBLOCK);
	while ((got = read(fd, text + length, size - 1 - length)) > 0)
		length += (size_t)got;
	text[length] = '\0';
	return text;
}

static unsigned int count_lines(const char *text, const char *with)
{
	unsigned int count = 0;

	while ((text = strstr(text, with))) {
		text += strlen(with);
		count++;
	}
	return count;
}

static void stalled_reader_drops_lines_without_blocking(void **state)
{
	const struct sink *sink = *state;
	cleanup(freep) char *before = NULL;
	cleanup(freep) char *after = NULL;
	unsigned int lost = 0;
	int ends[2];

	assert_int_equal(sink->open(ends), 0);
	redirect(ends[1]);
	for (unsigned int i = 0; i < LINES; i++)
		log_line(LOG_LEVEL_INFO, "one of many");
	before = read_all(ends[0]);
	log_line(LOG_LEVEL_INFO, "somebody reads again");
	log_line(LOG_LEVEL_INFO, "and all is well");
	after = read_all(ends[0]);
	restore();
	close(ends[0]);
	assert_in_range(count_lines(before, "pathd: one of many\n"), 10, LINES - 1);
	assert_int_equal(sscanf(after, "pathd: %u log lines were dropped", &lost), 1);
	assert_int_equal(lost + count_lines(before, "one of many"), LINES);
	assert_non_null(
		strstr(after, "blocked\npathd: somebody reads again\npathd: and all is well\n"));
}

static int contended_fd = -1; /* a pipe that poll() fills, to simulate a competing writer */

/* Replaces the C library's function. */
int poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
	static const char filler[1024];
	const struct timespec timeout = {
		.tv_sec = timeout_ms / 1000,
		.tv_nsec = timeout_ms % 1000 * 1000000L,
	};
	const int result = ppoll(fds, count, timeout_ms < 0 ? NULL : &timeout, NULL);

	while (contended_fd >= 0 && write(contended_fd, filler, sizeof(filler)) > 0)
		;
	return result;
}

static void line_is_dropped_if_pipe_fills_after_poll(void **state)
{
	cleanup(freep) char *text = NULL;
	char path[32];
	int ends[2];

	assert_int_equal(open_pipe(ends), 0);
	snprintf(path, sizeof(path), "/proc/self/fd/%d", ends[1]);
	contended_fd = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
	assert_true(contended_fd >= 0);
	redirect(ends[1]);
	log_line(LOG_LEVEL_INFO, "there was room a moment ago");
	close(contended_fd);
	contended_fd = -1;
	free(read_all(ends[0]));
	log_line(LOG_LEVEL_INFO, "somebody reads again");
	restore();
	text = read_all(ends[0]);
	close(ends[0]);
	assert_string_equal(text,
			    "pathd: 1 log line was dropped because the log output was blocked\n"
			    "pathd: somebody reads again\n");
}

/* Replaces the C library's function: on a slow machine, log_stop() would abandon the writer thread. */
int pthread_timedjoin_np(pthread_t thread, void **result, const struct timespec *until)
{
	return pthread_join(thread, result);
}

static void regular_file_gets_all_lines(void **state)
{
	char path[] = "/tmp/pathd-test-log-XXXXXX";
	const int fd = mkostemp(path, O_CLOEXEC);
	cleanup(freep) char *text = NULL;
	int reader;

	assert_true(fd >= 0);
	reader = open(path, O_RDONLY | O_CLOEXEC);
	unlink(path);
	redirect(fd);
	for (unsigned int i = 0; i < 100; i++)
		log_line(LOG_LEVEL_INFO, "one of many");
	log_stop();
	log_line(LOG_LEVEL_INFO, "the last one");
	restore();
	text = read_all(reader);
	close(reader);
	assert_int_equal(count_lines(text, "pathd: one of many\n"), 100);
	assert_non_null(strstr(text, "many\npathd: the last one\n"));
}

static void control_characters_are_replaced(void **state)
{
	cleanup(freep) char *text = NULL;
	int ends[2];

	assert_int_equal(open_socket(ends), 0);
	redirect(ends[1]);
	log_line(LOG_LEVEL_INFO, "target says '%s'",
		 "a\nb\x1b[2J\x7f\xc2\x9b\xe2\x80\xae\xff caf\xc3\xa9");
	text = read_all(ends[0]);
	restore();
	close(ends[0]);
	assert_string_equal(text, "pathd: target says 'a?b?[2J??????? caf\xc3\xa9'\n");
}

/* ---- fields ---- */

static const struct log_field fields[] = {
	{ "PATHD_MAP", "data\nPRIORITY=0" },
	{ "PATHD_TO", NULL },
	{ "PATHD_EVENT", "map-ok" },
};

/* Makes standard error a journal stream, and creates and returns the journal's datagram socket. */
static int begin_journal(int ends[2])
{
	const struct sockaddr_un address = { .sun_family = AF_UNIX, .sun_path = JOURNAL_SOCKET };
	const int journal = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct stat status;
	char stream[48];

	unlink(JOURNAL_SOCKET);
	assert_int_equal(bind(journal, (const struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(open_socket(ends), 0);
	assert_int_equal(fstat(ends[1], &status), 0);
	snprintf(stream, sizeof(stream), "%llu:%llu", (unsigned long long)status.st_dev,
		 (unsigned long long)status.st_ino);
	setenv("JOURNAL_STREAM", stream, 1);
	redirect(ends[1]);
	return journal;
}

static void end_journal(int journal, int reader)
{
	unsetenv("JOURNAL_STREAM");
	restore();
	close(journal);
	close(reader);
	unlink(JOURNAL_SOCKET);
}

static void the_journal_gets_fields(void **state)
{
	cleanup(freep) char *lines = NULL;
	char datagram[4096] = "";
	int ends[2];
	const int journal = begin_journal(ends);

	log_fields(LOG_LEVEL_WARNING, fields, ARRAY_SIZE(fields), "map data: ok");
	log_fields(LOG_LEVEL_DEBUG, fields, ARRAY_SIZE(fields), "of no interest");
	assert_true(recv(journal, datagram, sizeof(datagram) - 1, 0) > 0);
	assert_string_equal(datagram, "MESSAGE=map data: ok\nPRIORITY=4\nSYSLOG_IDENTIFIER=pathd\n"
				      "PATHD_MAP=data?PRIORITY=0\nPATHD_EVENT=map-ok\n");
	assert_true(recv(journal, datagram, sizeof(datagram), 0) < 0);
	/* While journald restarts, the line goes to the existing stream on standard error. */
	unlink(JOURNAL_SOCKET);
	log_fields(LOG_LEVEL_WARNING, fields, ARRAY_SIZE(fields), "map data: failing");
	lines = read_all(ends[0]);
	end_journal(journal, ends[0]);
	assert_string_equal(lines, "<4>map data: failing\n");
}

static void stalled_journal_drops_lines(void **state)
{
	cleanup(freep) char *lines = NULL;
	unsigned int lost = 0;
	int ends[2];
	const int journal = begin_journal(ends);

	for (unsigned int i = 0; i < LINES; i++)
		log_fields(LOG_LEVEL_INFO, fields, ARRAY_SIZE(fields), "one of many");
	log_line(LOG_LEVEL_INFO, "the next");
	lines = read_all(ends[0]);
	end_journal(journal, ends[0]);
	assert_int_equal(sscanf(lines, "<4>%u log lines were dropped", &lost), 1);
	assert_in_range(lost, 1, LINES - 1);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(sinks) + 5] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(sinks); i++)
		tests[i] = (struct CMUnitTest){ .name = sinks[i].name,
						.test_func =
							stalled_reader_drops_lines_without_blocking,
						.initial_state = (void *)&sinks[i] };
	tests[ARRAY_SIZE(sinks)] = (struct CMUnitTest)cmocka_unit_test(regular_file_gets_all_lines);
	tests[ARRAY_SIZE(sinks) + 1] =
		(struct CMUnitTest)cmocka_unit_test(control_characters_are_replaced);
	tests[ARRAY_SIZE(sinks) + 2] =
		(struct CMUnitTest)cmocka_unit_test(line_is_dropped_if_pipe_fills_after_poll);
	tests[ARRAY_SIZE(sinks) + 3] = (struct CMUnitTest)cmocka_unit_test(the_journal_gets_fields);
	tests[ARRAY_SIZE(sinks) + 4] =
		(struct CMUnitTest)cmocka_unit_test(stalled_journal_drops_lines);
	return cmocka_run_group_tests_name("log", tests, NULL, NULL);
}
