/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Helpers that release a variable's resource when the variable goes out of scope. */
#pragma once

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/** Run @function on the variable's address when it goes out of scope. */
#define cleanup(function) __attribute__((cleanup(function)))

/** Transfer ownership of a pointer: return it and set the variable to NULL. */
#define take(pointer)                               \
	({                                          \
		typeof(pointer) taken_ = (pointer); \
		(pointer) = NULL;                   \
		taken_;                             \
	})

/** Transfer ownership of a file descriptor: return it and set the variable to -1. */
static inline int take_fd(int *fd)
{
	const int taken = *fd;

	*fd = -1;
	return taken;
}

/** For `cleanup(freep) char *text`. */
static inline void freep(void *pointer)
{
	free(*(void **)pointer);
}

/** For `cleanup(closep) int fd = -1`. */
static inline void closep(const int *fd)
{
	if (*fd >= 0)
		close(*fd);
}

/** For `cleanup(fclosep) FILE *file`. */
static inline void fclosep(FILE *const *file)
{
	if (*file)
		fclose(*file);
}
