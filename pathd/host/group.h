/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Resolves a group name from the configuration to a GID. The name service can hang, possibly on
 * storage that pathd manages, so the lookup runs in a pool thread.
 */
#pragma once

#include <stdint.h>

struct pool;

#define GROUP_NAME_MAX 64

/**
 * Callback for a late result. @code is 0, -ENOENT if the group does not exist, or the name
 * service's error. @name is the requested name.
 */
typedef void (*group_found_fn)(void *owner, const char *name, int code, uint32_t gid);

/**
 * group_find - look up a group and wait up to @wait_ms for the result. For startup only.
 * @name: shorter than GROUP_NAME_MAX
 * @on_late_result: called in the main loop if the result arrives after the wait, possibly as late
 *   as pool_free()
 *
 * Returns 0 and sets *gid; -ENOENT if the group does not exist; -EINPROGRESS if @on_late_result
 * will deliver the result; or the name service's error.
 */
int group_find(struct pool *pool, const char *name, uint32_t wait_ms, uint32_t *gid,
	       group_found_fn on_late_result, void *owner);
