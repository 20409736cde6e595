/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "realtime.h"

#include <errno.h>
#include <link.h>
#include <linux/prctl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/array.h"
#include "util/time-slice.h"

#include "util/log.h"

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

void realtime_enable(void)
{
	int result;

	/* CPU load on the host must not delay a failover. */
	setpriority(PRIO_PROCESS, 0, LOOP_NICE);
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
