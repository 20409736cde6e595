/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Runs one SendTargets discovery session: login, Text Request and Response, logout. */
#pragma once

#include <stdint.h>

#include "login-driver.h"
#include "pathd/iscsi-discovery.h"

struct discovery_run;

/**
 * Called once from the event loop, never during discovery_run_start(). The run is invalid
 * afterwards.
 * @found: NULL on failure; the callee owns it and iterates with iscsi_discovery_next()
 * @retry: valid on failure
 */
typedef void (*discovery_done_fn)(void *owner, struct iscsi_discovery *found,
				  enum iscsi_login_retry retry, const struct fault *fault);

/**
 * discovery_run_start - start a discovery. The target name in @plan must be empty. Returns 0 and
 * *out, or a negative errno in @fault if the login cannot start.
 */
int discovery_run_start(struct sd_event *event, struct pool *pool, const struct login_plan *plan,
			discovery_done_fn done, void *owner, struct discovery_run **out,
			struct fault *fault);

/** discovery_run_cancel - abort the discovery without calling its callback. NULL is allowed. */
void discovery_run_cancel(struct discovery_run *run);
