/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Logins based on node records, both immediate and persistent (repeated at each start of pathd). */
#pragma once

#include "adm.h"

struct record;

/** adm_login - log in to all @nodes concurrently. Returns the status of the first failure. */
enum adm_status adm_login(const struct adm *adm, struct record *const *nodes, size_t count);

/** adm_login_is_persistent - whether the record's node.startup requests a login at each start. */
bool adm_login_is_persistent(const struct record *node);

/**
 * adm_login_persist - make pathd log in at each start, with the record's current settings.
 *
 * Returns 0, or a negative errno in @fault.
 */
int adm_login_persist(const struct record *node, struct fault *fault);

/** adm_login_unpersist - remove the persistent login. An existing session stays logged in. */
int adm_login_unpersist(const struct record *node, struct fault *fault);
