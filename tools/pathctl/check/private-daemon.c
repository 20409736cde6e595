/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "private-daemon.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <glob.h>
#include <json-c/json.h>
#include <libgen.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/fault.h"
#include "base/utf8.h"

#include "lib/call.h"
#include "lib/json.h"
#include "pathctl/import/machine.h"

#define POLL_MS 50
#define START_POLL_MS 5
#define START_MS 30000  /* our limit; a start takes a fraction of a second */
#define LOGOUT_MS 30000 /* our limit; the daemon's exit closes the connections anyway */

static int find_program(char path[PATH_MAX], struct fault *fault)
{
	static const char *const places[] = { "../pathd/pathd", "../sbin/pathd" };
	cleanup(freep) char *self = realpath("/proc/self/exe", NULL);
	const char *directory = self ? dirname(self) : ".";

	for (size_t i = 0; i < ARRAY_SIZE(places); i++) {
		snprintf(path, PATH_MAX, "%s/%s", directory, places[i]);
		if (access(path, X_OK) == 0)
			return 0;
	}
	return fault_set(fault, -ENOENT, "%.200s has neither %s nor %s; build pathd too", directory,
			 places[0], places[1]);
}

static bool add_settings(const struct private_daemon *daemon, const char *settings)
{
	char path[PRIVATE_DIRECTORY_SIZE + 16];
	cleanup(closep) int fd = -1;

	snprintf(path, sizeof(path), "%s/pathd.conf", daemon->directory);
	fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
	return fd >= 0 && dprintf(fd, "%s", settings) >= 0;
}

/* A new state directory gives new ISIDs; see host/machine.h. */
static bool write_configuration(const struct private_daemon *daemon, const char *initiator,
				const char *settings)
{
	char common[1024];

	snprintf(common, sizeof(common),
		 "[daemon]\nplane = engine\nlog-level = debug\ncontrol-group =\n"
		 "run-dir = %s/run\nstate-dir = %s/state\n"
		 "[initiator]\nname = %s\n"
		 "[chap]\nallow-short-secret = yes\n"
		 "[session]\nlun-reset = no\n"
		 "[reservation]\nabort = none\n"
		 "[map]\nalua-switch = no\nreservation = no\n",
		 daemon->directory, daemon->directory, initiator);
	return add_settings(daemon, common) && add_settings(daemon, settings);
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *walk)
{
	remove(path);
	return 0;
}

static void remove_directory(const char *directory)
{
	nftw(directory, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

static void execute(const char *program, const char *directory)
{
	sigset_t none;

	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	unsetenv("NOTIFY_SOCKET");
	if (chdir(directory) == 0)
		execl(program, "pathd", "--config", "./pathd.conf", NULL);
	dprintf(STDERR_FILENO, "cannot run %s in %s: %s\n", program, directory, strerror(errno));
	_exit(EXIT_FAILURE);
}

/* An inherited lifeline would keep another private daemon running. */
static void close_inherited(int own_lifeline)
{
	glob_t found = { 0 };

	glob("/proc/self/fd/*", 0, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		const int fd = atoi(basename(found.gl_pathv[i]));

		if (fd > STDERR_FILENO && fd != own_lifeline)
			close(fd);
	}
	globfree(&found);
}

/* Ctrl-C must not reach the daemon, because a check may still have to restore the LUN. */
static void supervise(const char *program, const char *directory, int lifeline, int log)
{
	struct pollfd closed = { .fd = lifeline };
	pid_t child;

	setsid();
	dup2(log, STDOUT_FILENO);
	dup2(log, STDERR_FILENO);
	close_inherited(lifeline);
	child = fork();
	if (child == 0)
		execute(program, directory);
	signal(SIGTERM, SIG_IGN);
	while (child > 0 && waitpid(child, NULL, WNOHANG) == 0)
		if (poll(&closed, 1, POLL_MS) > 0 && kill(child, SIGTERM) == 0)
			waitpid(child, NULL, 0);
	remove_directory(directory);
	_exit(EXIT_SUCCESS);
}

static bool accepts_calls(const struct private_daemon *daemon)
{
	cleanup(json_putp) struct json_object *reply = NULL;
	struct fault fault = { 0 };

	return pathd_call(daemon->socket, "GetVersion", NULL, START_MS, &reply, &fault) == 0;
}

static const char *last_line(char *text)
{
	const size_t length = strlen(text);

	if (length > 0 && text[length - 1] == '\n')
		text[length - 1] = '\0';
	return strrchr(text, '\n') ? strrchr(text, '\n') + 1 : text;
}

/* Returns the log, which the caller frees, or NULL if that is empty or unreadable. */
static char *terminate(struct private_daemon *daemon)
{
	cleanup(fclosep) FILE *log = take(daemon->log);

	close(daemon->lifeline);
	waitpid(daemon->supervisor, NULL, 0);
	rewind(log);
	return machine_read_all(log);
}

static int wait_for_start(struct private_daemon *daemon, struct fault *fault)
{
	struct pollfd exited = { .fd = daemon->lifeline };
	cleanup(freep) char *log = NULL;

	for (int ms = 0; ms < START_MS && poll(&exited, 1, START_POLL_MS) <= 0; ms += START_POLL_MS)
		if (accepts_calls(daemon))
			return 0;
	log = terminate(daemon);
	return fault_set(fault, -EIO, "%.300s", log ? last_line(log) : "it has logged no reason");
}

int private_daemon_start(struct private_daemon *daemon, const char *initiator, const char *settings,
			 struct fault *fault)
{
	const char *parent = getenv("TMPDIR");
	char program[PATH_MAX], directory[PRIVATE_DIRECTORY_SIZE];
	cleanup(fclosep) FILE *log = NULL;
	cleanup(closep) int read_end = -1;
	cleanup(closep) int write_end = -1;
	int ends[2];

	if (find_program(program, fault) < 0)
		return fault->code;
	if (!parent || *parent != '/' || strlen(parent) > PRIVATE_DIRECTORY_SIZE / 2)
		parent = "/tmp";
	snprintf(directory, sizeof(directory), "%s/pathd-check.XXXXXX", parent);
	log = tmpfile();
	if (!log || pipe2(ends, O_CLOEXEC) < 0)
		return fault_set(fault, -errno, "cannot open its log: %s", strerror(errno));
	read_end = ends[0];
	write_end = ends[1];
	if (!mkdtemp(directory))
		return fault_set(fault, -errno, "cannot create a directory in %s: %s; set TMPDIR",
				 parent, strerror(errno));
	strcpy(daemon->directory, directory);
	fflush(NULL);
	daemon->supervisor = write_configuration(daemon, initiator, settings) ? fork() : -1;
	if (daemon->supervisor == 0) {
		close(write_end);
		supervise(program, directory, read_end, fileno(log));
	}
	if (daemon->supervisor < 0) {
		fault_set(fault, -errno, "cannot create its files or process: %s", strerror(errno));
		remove_directory(directory);
		return fault->code;
	}
	close(take_fd(&read_end));
	daemon->lifeline = take_fd(&write_end);
	daemon->log = take(log);
	snprintf(daemon->socket, sizeof(daemon->socket), "%s/run/pathd.sock", directory);
	return wait_for_start(daemon, fault);
}

static void log_out(const struct private_daemon *daemon)
{
	struct json_object *parameters = json_object_new_object();
	cleanup(json_putp) struct json_object *reply = NULL;
	struct fault ignored = { 0 };

	json_add_flag(parameters, "everything", true);
	json_add_flag(parameters, "force", true);
	pathd_call(daemon->socket, "Logout", parameters, LOGOUT_MS, &reply, &ignored);
}

struct json_object *private_daemon_stop(struct private_daemon *daemon)
{
	struct json_object *lines = json_object_new_array();
	cleanup(freep) char *log = NULL;

	log_out(daemon);
	log = terminate(daemon);
	for (char *rest = log, *line; (line = strsep(&rest, "\n"));) {
		utf8_clean(line);
		if (*line)
			json_object_array_add(lines, json_object_new_string(line));
	}
	return lines;
}
