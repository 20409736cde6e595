/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Facts that the clang analyzer cannot derive. analyzer.py includes this before each source. */
#pragma once

#include <dirent.h>

#include "base/fault.h"
#include "base/list.h"

/* The analyzer does not follow variadic functions, so fault_set() would seem able to return 0. */
static inline int model_fault(struct fault *fault, int code)
{
	assert(code < 0);
	if (fault)
		fault->code = code;
	return code;
}

#define fault_set(fault, ...) model_fault(fault, fault_set(fault, __VA_ARGS__))
#define fault_set_cause(fault, ...) model_fault(fault, fault_set_cause(fault, __VA_ARGS__))
#define fault_prefix(fault, ...) model_fault(fault, fault_prefix(fault, __VA_ARGS__))

/* dirfd() cannot fail on Linux. */
static inline int model_dirfd(int fd)
{
	assert(fd >= 0);
	return fd;
}

#define dirfd(directory) model_dirfd(dirfd(directory))

/* The first node points back to the head, so removing that node changes the head. */
#undef list_first
#define list_first(head, type, member)                                 \
	({                                                             \
		type *first_ = list_entry((head)->next, type, member); \
		first_->member.prev = (struct list *)(head);           \
		first_;                                                \
	})
