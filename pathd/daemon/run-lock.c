/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "run-lock.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/fault.h"

#include "config/config.h"
#include "util/own-directory.h"

#define PATH_SIZE (CONFIG_PATH_MAX + 16)
#define EARLY_FORMAT "early %d\n" /* lock file contents while an early-boot instance holds it */
#define LOCK_RETRY_US 2000        /* short, because no failed path recovers during the handover */
#define LOCK_RETRIES_MAX 30000

static const char *run_file_path(const char *run_dir, const char *name, char path[PATH_SIZE])
{
	snprintf(path, PATH_SIZE, "%s/%s", run_dir, name);
	return path;
}

static int try_lock(int fd)
{
	return flock(fd, LOCK_EX | LOCK_NB) < 0 ? -errno : 0;
}

static int stop_early_instance(int fd)
{
	char text[32] = "";
	int code = -EWOULDBLOCK;
	pid_t pid;

	if (pread(fd, text, sizeof(text) - 1, 0) <= 0 || sscanf(text, EARLY_FORMAT, &pid) != 1 ||
	    pid <= 1)
		return code;
	kill(pid, SIGTERM);
	for (unsigned int i = 0; i < LOCK_RETRIES_MAX && (code = try_lock(fd)) == -EWOULDBLOCK; i++)
		usleep(LOCK_RETRY_US);
	return code;
}

/*
 * Refuse to start an early-boot instance after a regular daemon has run. It ignores reservations,
 * so it would enable maps that the regular daemon has blocked.
 */
static int check_start_order(const char *run_dir, enum run_lock_role role, struct fault *fault)
{
	cleanup(closep) int fd = -1;
	char path[PATH_SIZE];

	run_file_path(run_dir, "has-run", path); /* pathd-early.service also checks this file */
	if (role == RUN_LOCK_EARLY && access(path, F_OK) == 0)
		return fault_set(fault, -EALREADY,
				 "cannot start with --early: the main daemon has already run "
				 "since boot");
	if (role == RUN_LOCK_EARLY)
		return 0;
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	return fd < 0 ? fault_set(fault, -errno, "cannot create %s: %s", path, strerror(errno)) : 0;
}

int run_lock_take(const char *run_dir, enum run_lock_role role, struct fault *fault)
{
	cleanup(closep) int fd = -1;
	char path[PATH_SIZE];
	int code;

	if (mkdir(run_dir, 0755) < 0 && errno != EEXIST)
		return fault_set(fault, -errno, "cannot create %s: %s", run_dir, strerror(errno));
	if (own_directory_check(run_dir, fault) < 0)
		return fault->code;
	fd = open(run_file_path(run_dir, "pathd.lock", path), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return fault_set(fault, -errno, "cannot open %s: %s", path, strerror(errno));
	code = try_lock(fd);
	if (code == -EWOULDBLOCK && role == RUN_LOCK_SUCCESSOR)
		code = stop_early_instance(fd);
	if (code == -EWOULDBLOCK)
		return fault_set(fault, -EBUSY, "another pathd is already running in %s", run_dir);
	if (code == 0 && check_start_order(run_dir, role, fault) < 0)
		return fault->code;
	if (code == 0 && (ftruncate(fd, 0) < 0 ||
			  (role == RUN_LOCK_EARLY && dprintf(fd, EARLY_FORMAT, getpid()) < 0)))
		code = -errno;
	if (code < 0)
		return fault_set(fault, code, "cannot lock %s: %s", path, strerror(-code));
	return take_fd(&fd);
}
