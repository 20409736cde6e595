/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Changes to pathd's persistent logins. Node records can be edited while pathd is not running, so
 * the calls are then appended to a file next to the records, and sent later in the same order.
 */
#pragma once

#include "adm.h"

struct json_object;

/**
 * adm_pending_call - call @method now, or when pathd runs again. The caller holds record_lock().
 * @parameters: consumed
 *
 * Returns 0, also if the call was deferred, or a negative errno in @fault.
 */
int adm_pending_call(const struct adm *adm, const char *method, struct json_object *parameters,
		     struct fault *fault);

/**
 * adm_pending_send - send the deferred calls, and print the errors of those that pathd rejects.
 *
 * Returns false if calls remain because pathd is unavailable.
 */
bool adm_pending_send(const struct adm *adm);
