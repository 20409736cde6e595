/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "realtime.h"

#include <dirent.h>
#include <errno.h>
#include <link.h>
#include <linux/prctl.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/array.h"
#include "util/time-slice.h"

#include "util/log.h"

#define NICE (-20)
#define RT_CPU_LIMIT_S 5 /* our limit: no failover needs this much CPU time without sleeping */

/*
 * Return false for indirect dependencies that pathd never calls. Its libraries need them only for
 * journal files, security labels and SQL math functions.
 */
static bool is_used_library(const char *object)
{
	static const char *const unused[] = {
		"/libgcrypt.", "/libgpg-error.", "/liblz4.",  "/liblzma.",
		"/libm.",      "/libpcre2-8.",   "/libzstd.",
	};

	for (size_t i = 0; i < ARRAY_SIZE(unused); i++)
		if (strstr(object, unused[i]))
			return false;
	return true;
}

static int lock_object(struct dl_phdr_info *object, size_t size, void *owner)
{
	if (!is_used_library(object->dlpi_name))
		return 0;
	for (size_t i = 0; i < object->dlpi_phnum; i++) {
		const ElfW(Phdr) *part = &object->dlpi_phdr[i];

		if (part->p_type == PT_LOAD &&
		    mlock((const void *)(object->dlpi_addr + part->p_vaddr), part->p_memsz) < 0)
			return -errno;
	}
	return 0;
}

/*
 * Lock the program and the libraries that it uses completely. Lock other memory only when it is
 * first touched, or every thread would pin its whole stack.
 */
static int lock_memory(void)
{
	const struct rlimit all = { RLIM_INFINITY, RLIM_INFINITY };

	/* With MCL_FUTURE, a finite RLIMIT_MEMLOCK would make later allocations fail. */
	if (setrlimit(RLIMIT_MEMLOCK, &all) < 0 ||
	    mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) < 0)
		return -errno;
	return dl_iterate_phdr(lock_object, NULL);
}

/* Per-thread state, through which the signal handler informs realtime_restore(). */
static _Thread_local volatile sig_atomic_t demoted;
static _Thread_local volatile long switches_at_demotion;

static long count_voluntary_switches(void)
{
	struct rusage usage = { 0 };

	getrusage(RUSAGE_THREAD, &usage);
	return usage.ru_nvcsw;
}

/* SIGXCPU handler. The kernel sends the signal to the thread that exceeded RLIMIT_RTTIME. */
static void on_rt_limit(int signal)
{
	const struct sched_param last = { .sched_priority = 0 };
	const int saved_errno = errno;

	sched_setscheduler(0, SCHED_OTHER, &last);
	setpriority(PRIO_PROCESS, 0, NICE);
	switches_at_demotion = count_voluntary_switches();
	demoted = true;
	log_signal(
		"pathd: a thread exceeded its real-time CPU limit; switching it to normal scheduling\n");
	errno = saved_errno;
}

/* Switch @thread (0: the calling thread) to SCHED_RR. Returns 0 or a negative errno. */
static int set_realtime_priority(pid_t thread, int priority)
{
	const struct sched_param param = { .sched_priority = priority };

	return sched_setscheduler(thread, SCHED_RR, &param) < 0 ? -errno : 0;
}

/* Set RLIMIT_RTTIME, so that a bug in pathd can load a CPU but cannot starve other processes. */
static int enter_realtime(void)
{
	const struct sigaction action = { .sa_handler = on_rt_limit, .sa_flags = SA_RESTART };
	const struct rlimit limit = { RT_CPU_LIMIT_S * 1000000, RLIM_INFINITY };

	if (sigaction(SIGXCPU, &action, NULL) < 0 || setrlimit(RLIMIT_RTTIME, &limit) < 0)
		return -errno;
	return set_realtime_priority(0, LOOP_PRIORITY);
}

/*
 * A thread inherits the scheduling policy of its creator. Move threads that were created without
 * SCHED_RR to the background real-time priority.
 */
static void promote_other_threads(void)
{
	const struct dirent *task;
	DIR *tasks = opendir("/proc/self/task");

	while (tasks && (task = readdir(tasks)))
		if (task->d_name[0] != '.' && sched_getscheduler(atoi(task->d_name)) != SCHED_RR)
			set_realtime_priority(atoi(task->d_name), BACKGROUND_PRIORITY);
	if (tasks)
		closedir(tasks);
}

void realtime_restore(void)
{
	if (!demoted || count_voluntary_switches() == switches_at_demotion)
		return;
	demoted = false;
	/* This also resets RLIMIT_RTTIME, which the kernel raised when it sent SIGXCPU. */
	enter_realtime();
	promote_other_threads();
}

void realtime_enable(void)
{
	int result;

	/* CPU load on the host must not delay a failover. */
	if (enter_realtime() < 0)
		setpriority(PRIO_PROCESS, 0, NICE);
	else
		promote_other_threads(); /* the log writer thread */
	/* pathd must not page from a disk that is waiting for pathd. */
	result = lock_memory();
	if (result < 0)
		log_line(LOG_LEVEL_WARNING,
			 "cannot lock pathd in memory: %s; a failover may hang if swap or "
			 "the root file system is on a map",
			 strerror(-result));
	if (prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0) < 0)
		log_line(LOG_LEVEL_INFO,
			 "cannot set PR_SET_IO_FLUSHER: %s; pathd's memory allocations may "
			 "wait for writes to a map",
			 strerror(errno));
}
