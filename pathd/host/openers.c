/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "openers.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <time.h>
#include <unistd.h>

#include "util/shortage.h"
#include "util/text-file.h"

struct opener {
	dev_t disk;
	pid_t pid;
	bool writes;
};

static struct {
	pthread_mutex_t lock;
	uint64_t began_ms;
	struct opener *openers;
	size_t count;
} scan = { .lock = PTHREAD_MUTEX_INITIALIZER };

/* In sysfs, only the parent directory of a partition has a device number. */
static dev_t whole_disk(const char *root, unsigned int upper, unsigned int lower)
{
	char path[PATH_MAX], numbers[32];

	snprintf(path, sizeof(path), "%s/sys/dev/block/%u:%u/../dev", root, upper, lower);
	if (text_file_line(AT_FDCWD, path, numbers, sizeof(numbers)) > 0)
		sscanf(numbers, "%u:%u", &upper, &lower);
	return makedev(upper, lower);
}

/* The mode of the link in /proc/PID/fd shows how the file was opened. */
static void scan_file(const char *root, pid_t pid, int directory, const char *name)
{
	struct opener *grown;
	struct statx file;
	struct stat link;

	/* AT_STATX_DONT_SYNC keeps network file systems from contacting their servers. */
	if (statx(directory, name, AT_STATX_DONT_SYNC, STATX_TYPE, &file) < 0 ||
	    !S_ISBLK(file.stx_mode) || fstatat(directory, name, &link, AT_SYMLINK_NOFOLLOW) < 0)
		return;
	grown = reallocarray(scan.openers, scan.count + 1, sizeof(*grown));
	if (!grown)
		return;
	scan.openers = grown;
	grown[scan.count++] = (struct opener){
		.disk = whole_disk(root, file.stx_rdev_major, file.stx_rdev_minor),
		.pid = pid,
		.writes = link.st_mode & S_IWUSR,
	};
}

static void scan_process(const char *root, pid_t pid)
{
	const struct dirent *entry;
	char path[PATH_MAX];
	DIR *files;

	snprintf(path, sizeof(path), "%s/proc/%d/fd", root, pid);
	files = SHORTAGE_RETRY(NULL, opendir(path));
	if (!files)
		return;
	while ((entry = readdir(files)))
		if (entry->d_name[0] != '.')
			scan_file(root, pid, dirfd(files), entry->d_name);
	closedir(files);
}

static void scan_processes(const char *root)
{
	cleanup(closedirp) DIR *processes = NULL;
	const pid_t own = getpid();
	const struct dirent *entry;
	char path[PATH_MAX];
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	scan.began_ms = (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
	scan.count = 0;
	snprintf(path, sizeof(path), "%s/proc", root);
	processes = SHORTAGE_RETRY(NULL, opendir(path));
	while (processes && (entry = readdir(processes))) {
		const pid_t pid = atoi(entry->d_name);

		if (pid > 0 && pid != own)
			scan_process(root, pid);
	}
}

bool opener_find(const char *root, dev_t device, bool writing, uint64_t since_ms,
		 char text[OPENER_TEXT_SIZE])
{
	char path[PATH_MAX], name[20] = "";
	pid_t pid = 0;

	pthread_mutex_lock(&scan.lock);
	if (scan.began_ms <= since_ms)
		scan_processes(root);
	for (size_t i = 0; i < scan.count && pid == 0; i++)
		if (scan.openers[i].disk == device && (scan.openers[i].writes || !writing))
			pid = scan.openers[i].pid;
	pthread_mutex_unlock(&scan.lock);
	if (pid == 0)
		return false;
	snprintf(path, sizeof(path), "%s/proc/%d/comm", root, pid);
	text_file_line(AT_FDCWD, path, name, sizeof(name));
	for (char *c = name; *c; c++) /* the process chooses its name */
		if (*c < ' ' || *c > '~')
			*c = '?';
	snprintf(text, OPENER_TEXT_SIZE, "process %d (%s)", pid, name);
	return true;
}
