/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Stopping and starting services when migrating between pathd and open-iscsi/multipath-tools. */
#pragma once

#include "pathctl/cli/context.h"

/**
 * migration_run - run the migration script tools/compat/changeover/pathd-changeover.
 * @direction: "prepare" (save the files of the last import, for a rollback), "import" (to pathd),
 *   "keep_iscsid" (only the maps to pathd) or "leave" (back to open-iscsi and multipath-tools)
 *
 * The script prints its own progress and errors. Blocks until the services have stopped and
 * started.
 */
enum status migration_run(struct context *context, const char *direction);
