/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Calls to pathd, with the error causes that select iscsiadm's exit status. */
#pragma once

#include "base/fault.h"

#include "lib/call.h"

/* Our limit for concurrent calls. Each needs a descriptor, and RLIMIT_NOFILE is usually 1024. */
#define ADM_CALLS_MAX 256

/**
 * adm_call_begin - connect and send a call. adm_call_end() returns any error.
 * @parameters: consumed; may be NULL
 */
void adm_call_begin(struct pathd_call *call, const char *method, struct json_object *parameters);

/**
 * adm_call_end - wait for the reply, and convert an error reply with adm_fault_read().
 * @timeout_ms: a timeout fails the call; -1 waits indefinitely
 *
 * Returns 0, or the negative errno in call->fault.
 */
int adm_call_end(struct pathd_call *call, int timeout_ms);

/**
 * adm_fault_read - convert a Varlink Fault object or the parameters of an error reply to @fault.
 */
int adm_fault_read(struct json_object *object, struct fault *fault);

/** adm_daemon_is_unavailable - whether a call failed because pathd is stopped or did not reply. */
bool adm_daemon_is_unavailable(const struct fault *fault);
