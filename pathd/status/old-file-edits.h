/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reports the edits of the files in host/old-files.h that are not in effect. The daemon applies none of
 * them; `pathctl import --edited` does that. The state directory has the digest that each file had
 * when it was last applied, or when pathd first saw it.
 */
#pragma once

#include "base/fault.h"
#include "host/old-files.h"

struct json_object;
struct manager;
struct problem_list;

/** @reply: the result of CheckOldFile in org.pathd.varlink, which the callee owns; NULL: see @fault */
typedef void (*old_file_fn)(void *owner, struct json_object *reply, const struct fault *fault);

/**
 * old_file_check - read all old files in a worker thread, and call @done with the state of @file.
 * @applied: a digest of @file that is now in effect, or NULL
 * @done: may be NULL; is not called after old_files_close()
 */
void old_file_check(struct manager *manager, enum old_file file, const uint64_t *applied,
		    old_file_fn done, void *owner);

/** Starts a check unless one is running. A change of the WWID list is applied. */
void old_files_poll(struct manager *manager);
/** Adds the edits that the last check has found. */
void old_files_add_problems(const struct manager *manager, struct problem_list *list);
void old_files_close(struct manager *manager);
