/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The file that stores the history. Each line is one record (record-json.h), and replaces the
 * earlier lines with its ID. A full file is renamed to PATH.old, which replaces the previous one.
 *
 * It is separate from the state database, so that it cannot delay or fail a write there.
 */
#pragma once

#include "util/pool.h"

#define HISTORY_FILE_BYTES (512 * 1024) /* our limit: usually about 200 records in each file */

struct json_object;

/**
 * history_file_append - append @record in POOL_QUEUE_HISTORY of @pool. Never blocks.
 * @path: must outlive @pool
 *
 * The line is lost if the disk is full or hangs.
 */
void history_file_append(struct pool *pool, const char *path, struct json_object *record,
			 uint64_t now_ms);

/**
 * history_file_read - read the records, and skip damaged lines. Blocks; any thread may call it.
 *
 * Returns an object with one member for each ID, oldest first. It is empty if there is no file, and
 * NULL with errno if a file cannot be read. The caller owns it.
 */
struct json_object *history_file_read(const char *path);
