/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The configuration files of open-iscsi and multipath-tools, whose edits pathd must not ignore. */
#pragma once

#include <stdint.h>

enum old_file { OLD_INITIATOR_NAME, OLD_ISCSID_CONF, OLD_MULTIPATH_CONF, OLD_FILE_COUNT };

extern const char *const old_file_paths[OLD_FILE_COUNT];

/** old_file_find - return the file with this path, or OLD_FILE_COUNT. */
enum old_file old_file_find(const char *path);

/**
 * old_file_digest - hash the settings of a file, without its comments and its layout.
 * @root: "" or an alternative root directory
 * @digest: 0 if the file is missing or has no settings. multipath.conf includes its drop-in files.
 *
 * Returns 0, or a negative errno if the file cannot be read. Blocks. The digest of iscsid.conf
 * would let a client test guesses of a CHAP secret, so clients get only old_file_version().
 */
int old_file_digest(const char *root, enum old_file file, uint64_t *digest);

/**
 * old_file_version - return a number that changes with each edit of a file, and reveals no secret.
 * @digest: from a preceding old_file_digest(); the result for a file that has no secrets
 *
 * Blocks.
 */
uint64_t old_file_version(const char *root, enum old_file file, uint64_t digest);
