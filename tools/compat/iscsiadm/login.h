/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Logins based on node records, both immediate and persistent (repeated at each start of pathd). */
#pragma once

#include "adm.h"

struct record;

/** adm_login - log in to all @nodes concurrently. Returns the status of the first failure. */
enum adm_status adm_login(const struct adm *adm, struct record *const *nodes, size_t count);

/** adm_login_sessions - return the number of sessions that the record requests. */
size_t adm_login_sessions(const struct record *node);

/** adm_login_is_persistent - whether the record's startup mode requests a login at each start. */
bool adm_login_is_persistent(const struct record *node);

/**
 * adm_login_persist - make pathd log in at each start, with the record's current settings.
 *
 * The caller holds record_lock(). Returns 0, or a negative errno in @fault.
 */
int adm_login_persist(const struct adm *adm, const struct record *node, struct fault *fault);

/** adm_login_unpersist - remove the persistent login. An existing session stays logged in. */
int adm_login_unpersist(const struct adm *adm, const struct record *node, struct fault *fault);

/**
 * adm_login_warn_if_stored - warn if pathd has a persistent login for a record that requests none.
 *
 * `pathctl login --persistent` and pathd.conf create such logins, and changing or deleting
 * the record does not affect them. Prints nothing if pathd does not respond.
 */
void adm_login_warn_if_stored(const struct adm *adm, const struct record *node);
