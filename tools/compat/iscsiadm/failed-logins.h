/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * pathd retries a failed login only if its target has another session. But callers log in to one
 * portal after another, often with separate commands, and the first portal may be the one that is
 * down. So each such failure is noted for a short time, as an empty file next to pathd's socket.
 * If the notes cannot be read or written, the logins are not repeated.
 */
#pragma once

struct record;

/** adm_failed_login_add - note that the login of @node has met an outage. */
void adm_failed_login_add(const struct record *node);

/** adm_failed_logins_exist - whether the target of @node has a note. Deletes expired notes. */
bool adm_failed_logins_exist(const struct record *node);

/** adm_failed_login_take - delete the note of @node. Returns false if it has none. */
bool adm_failed_login_take(const struct record *node);
