/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "log.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "base/utf8.h"

#define LINE_MAX_BYTES 1024
#define DATAGRAM_MAX_BYTES 4096 /* our limit: a line and its fields */
/* our limit: wait for a log file write; after one timeout, never wait again */
#define WRITER_WAIT_MS 20
#ifndef JOURNAL_SOCKET
#define JOURNAL_SOCKET "/run/systemd/journal/socket"
#endif
#define WRITER_EXIT_WAIT_S 1 /* our limit: wait for the writer thread at exit */

/* The daemon's only global state, because standard error is global too. */
static struct {
	atomic_int level;
	atomic_bool journal;
	atomic_int socket; /* for lines with fields; -1: not logging to the journal, or no socket */
	atomic_uint lost;  /* dropped lines that have not been reported yet */
	atomic_int fd;     /* standard error, its reopened copy, or a pipe to the writer thread */
	atomic_bool has_writer;
	int written; /* eventfd that the writer thread signals; valid if ->has_writer */
	atomic_bool wait_for_writer;
	pthread_t writer;
} output = { .level = LOG_LEVEL_INFO, .fd = STDERR_FILENO, .socket = -1, .wait_for_writer = true };

/* ---- non-blocking output: the reader may be waiting for a disk that is waiting for pathd ---- */

/*
 * Write without blocking. Returns false only if the write would block. Other errors are not counted
 * as dropped lines.
 */
static bool try_write(int fd, const char *text, size_t length)
{
	struct pollfd room = { .fd = fd, .events = POLLOUT };

	if (send(fd, text, length, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0)
		return true;
	if (errno != ENOTSOCK)
		return errno != EAGAIN;
	/* Poll first: only descriptors that log_start() opened are known to be non-blocking. */
	if (poll(&room, 1, 0) == 0)
		return false;
	return write(fd, text, length) >= 0 || errno != EAGAIN;
}

/*
 * A pipe can fill up between poll() and write(), because other threads log too. O_NONBLOCK would
 * affect every process that shares the open file description, so reopen standard error to get a
 * private one.
 */
static bool reopen_stderr(void)
{
	const int fd = open("/proc/self/fd/2", O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);

	if (fd >= 0)
		atomic_store(&output.fd, fd);
	return fd >= 0;
}

/*
 * The writer thread. A write to a regular file cannot be made non-blocking, and its disk may hang
 * for as long as a path is down.
 */
static void *write_file(void *argument)
{
	const int from = (int)(intptr_t)argument;
	char bytes[4096];
	ssize_t length;

	while ((length = read(from, bytes, sizeof(bytes))) > 0) {
		/* A write error cannot be reported anywhere. */
		length = write(STDERR_FILENO, bytes, (size_t)length);
		eventfd_write(output.written, 1);
	}
	close(from);
	return NULL;
}

static void start_writer(void)
{
	sigset_t all, before;
	int ends[2];
	int error;

	output.written = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (output.written < 0)
		return;
	if (pipe2(ends, O_CLOEXEC) < 0) {
		close(output.written);
		return;
	}
	fcntl(ends[1], F_SETFL, O_NONBLOCK);
	sigfillset(&all);
	pthread_sigmask(SIG_BLOCK, &all, &before);
	error = pthread_create(&output.writer, NULL, write_file, (void *)(intptr_t)ends[0]);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (error == 0) {
		atomic_store(&output.fd, ends[1]);
		atomic_store(&output.has_writer, true);
		return;
	}
	close(output.written);
	close(ends[0]);
	close(ends[1]);
}

/*
 * Wait briefly for the writer thread. While the disk is healthy, a line is then in the file before
 * a client gets the reply for the logged operation.
 */
static void await_writer(void)
{
	struct pollfd written = { .fd = output.written, .events = POLLIN };
	eventfd_t count;

	if (!atomic_load_explicit(&output.wait_for_writer, memory_order_relaxed))
		return;
	if (poll(&written, 1, WRITER_WAIT_MS) == 0)
		atomic_store(&output.wait_for_writer, false);
	else
		eventfd_read(output.written, &count);
}

void log_stop(void)
{
	struct timespec until;

	if (atomic_load(&output.fd) == STDERR_FILENO)
		return;
	/*
	 * Redirect the descriptor instead of closing it: another thread may be about to write to
	 * it.
	 */
	dup2(STDERR_FILENO, atomic_exchange(&output.fd, STDERR_FILENO));
	if (!atomic_exchange(&output.has_writer, false))
		return;
	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_sec += WRITER_EXIT_WAIT_S;
	if (pthread_timedjoin_np(output.writer, NULL, &until) == 0)
		close(output.written);
}

/* ---- lines ---- */

/* systemd sets JOURNAL_STREAM to the device:inode of the standard error that it provides. */
static bool stderr_is_journal(void)
{
	const char *stream = getenv("JOURNAL_STREAM");
	unsigned long long device;
	unsigned long long inode;
	struct stat status;

	return stream && sscanf(stream, "%llu:%llu", &device, &inode) == 2 &&
	       fstat(STDERR_FILENO, &status) == 0 && status.st_dev == device &&
	       status.st_ino == inode;
}

void log_start(enum log_level level)
{
	struct stat status;

	atomic_store(&output.level, (int)level);
	atomic_store(&output.journal, stderr_is_journal());
	if (atomic_load(&output.journal) && atomic_load(&output.socket) < 0)
		atomic_store(&output.socket, socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
	if (atomic_load(&output.fd) != STDERR_FILENO || fstat(STDERR_FILENO, &status) < 0 ||
	    S_ISSOCK(status.st_mode))
		return;
	/* Reopening can fail, because a non-root user may not open a pipe that root created. */
	if (S_ISREG(status.st_mode) || !reopen_stderr())
		start_writer();
}

bool log_is_enabled(enum log_level level)
{
	return (int)level <= atomic_load_explicit(&output.level, memory_order_relaxed);
}

static int format_prefix(char line[LINE_MAX_BYTES], enum log_level level)
{
	struct timespec now;

	if (atomic_load_explicit(&output.journal, memory_order_relaxed))
		return snprintf(line, LINE_MAX_BYTES, "<%d>", (int)level);
	if (level != LOG_LEVEL_DEBUG)
		return snprintf(line, LINE_MAX_BYTES, "pathd: ");
	/* The kernel's log has the same clock. */
	clock_gettime(CLOCK_MONOTONIC, &now);
	return snprintf(line, LINE_MAX_BYTES, "pathd: [%lld.%03ld] ", (long long)now.tv_sec,
			now.tv_nsec / 1000000);
}

/* Report the number of dropped lines, if any. Returns false if the output is still blocked. */
static bool report_dropped_lines(int fd)
{
	const unsigned int lost = atomic_exchange(&output.lost, 0);
	char line[LINE_MAX_BYTES];
	int length;

	if (lost == 0)
		return true;
	length = format_prefix(line, LOG_LEVEL_WARNING);
	length += snprintf(line + length, sizeof(line) - (size_t)length,
			   "%u log line%s dropped because the log output was blocked\n", lost,
			   lost == 1 ? " was" : "s were");
	if (try_write(fd, line, (size_t)length))
		return true;
	atomic_fetch_add(&output.lost, lost);
	return false;
}

void log_line(enum log_level level, const char *format, ...)
{
	const int saved_errno = errno;
	const int fd = atomic_load_explicit(&output.fd, memory_order_relaxed);
	char line[LINE_MAX_BYTES];
	va_list arguments;
	int text_length;
	int length;

	if (!log_is_enabled(level))
		return;
	length = format_prefix(line, level);
	va_start(arguments, format);
	text_length = vsnprintf(line + length, sizeof(line) - (size_t)length - 1, format,
				arguments);
	va_end(arguments);
	if (text_length < 0)
		return;
	/*
	 * The text may contain data from a target, which must not forge lines or control a
	 * terminal.
	 */
	utf8_clean(line + length);
	length += (int)strlen(line + length);
	line[length++] = '\n';
	if (!report_dropped_lines(fd) || !try_write(fd, line, (size_t)length))
		atomic_fetch_add(&output.lost, 1);
	else if (atomic_load_explicit(&output.has_writer, memory_order_relaxed))
		await_writer();
	errno = saved_errno;
}

/* ---- lines with fields; see systemd's JOURNAL_NATIVE_PROTOCOL ---- */

/* A field that does not fit is omitted, because the message matters more. */
static size_t add_field(char *bytes, size_t length, const char *name, const char *value)
{
	char *field = bytes + length;
	const size_t room = DATAGRAM_MAX_BYTES - length;
	const int needed = snprintf(field, room, "%s=%s", name, value);

	if (needed < 0 || (size_t)needed + 1 >= room)
		return length;
	utf8_clean(field); /* removes newlines, so the simple NAME=value form is sufficient */
	length += strlen(field);
	bytes[length++] = '\n';
	return length;
}

/* Returns false if the journal is unavailable. The caller then logs a plain line. */
static bool send_fields(enum log_level level, const struct log_field *fields, size_t count,
			const char *text)
{
	static const struct sockaddr_un journal = { .sun_family = AF_UNIX,
						    .sun_path = JOURNAL_SOCKET };
	const int fd = atomic_load_explicit(&output.socket, memory_order_relaxed);
	char bytes[DATAGRAM_MAX_BYTES];
	char priority[4];
	size_t length;

	if (fd < 0)
		return false;
	snprintf(priority, sizeof(priority), "%d", (int)level);
	length = add_field(bytes, 0, "MESSAGE", text);
	length = add_field(bytes, length, "PRIORITY", priority);
	length = add_field(bytes, length, "SYSLOG_IDENTIFIER", "pathd");
	for (size_t i = 0; i < count; i++)
		if (fields[i].value)
			length = add_field(bytes, length, fields[i].name, fields[i].value);
	if (sendto(fd, bytes, length, MSG_DONTWAIT | MSG_NOSIGNAL,
		   (const struct sockaddr *)&journal, sizeof(journal)) >= 0)
		return true;
	if (errno != EAGAIN)
		return false;
	atomic_fetch_add(&output.lost, 1);
	return true;
}

void log_fields(enum log_level level, const struct log_field *fields, size_t count,
		const char *text)
{
	const int saved_errno = errno;

	if (log_is_enabled(level) && !send_fields(level, fields, count, text))
		log_line(level, "%s", text);
	errno = saved_errno;
}
