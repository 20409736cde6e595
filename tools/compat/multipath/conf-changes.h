/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

/**
 * conf_convert_if_changed - run `pathctl import --edited` if multipath.conf has changed since its
 * last conversion.
 * @socket: only the daemon at the default socket is known to read /etc/pathd
 *
 * Like multipath-tools, this only warns on stderr about what it cannot apply, because storage
 * drivers treat a failure of their command as fatal. Blocks.
 */
void conf_convert_if_changed(const char *socket);
