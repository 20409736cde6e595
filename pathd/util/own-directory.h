/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The rule for the run directory and the state directory of a daemon that runs as root: no other
 * user can change them, and they contain nothing that would redirect or block an open(). After this
 * check, the daemon can use plain path names in them.
 *
 * The owner alone proves nothing, because systemd gives both directories, with all their contents,
 * to the user that pathd.service currently has.
 */
#pragma once

struct fault;

/**
 * own_directory_check - check that root can safely use the directory @path, which may be a link.
 *
 * Returns -EPERM with CAUSE_BAD_CONFIGURATION if not. Returns 0 if the process does not run as
 * root, and skips files that are missing or cannot be read. Blocks; for startup.
 */
int own_directory_check(const char *path, struct fault *fault);
