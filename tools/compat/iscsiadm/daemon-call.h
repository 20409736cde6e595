/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Calls to pathd. Each has its own connection, so several can be in flight concurrently. */
#pragma once

#include <stdbool.h>

#include "base/fault.h"

struct client;
struct json_object;

struct adm_call {
	struct client *client;
	struct json_object *message;
	struct json_object *reply; /* reply parameters, set by adm_call_end(); NULL on error */
	struct fault fault;        /* ->code is 0 if there is no error */
};

/**
 * adm_call_begin - connect and send a call. adm_call_end() returns any error.
 * @parameters: consumed; may be NULL
 */
void adm_call_begin(struct adm_call *call, const char *method, struct json_object *parameters);

/**
 * adm_call_wait - wait for the reply or an error. Returns false on timeout; the call stays pending.
 */
bool adm_call_wait(struct adm_call *call, int timeout_ms);

/** adm_call_end - wait for the reply and disconnect. Returns 0 or call->fault.code. */
int adm_call_end(struct adm_call *call, int timeout_ms);

/** adm_call_free - release the reply and the connection. */
void adm_call_free(struct adm_call *call);

/**
 * adm_fault_read - convert a Varlink Fault object or the parameters of an error reply to @fault.
 */
int adm_fault_read(struct json_object *object, struct fault *fault);

/** adm_daemon_is_unavailable - whether a call failed because pathd is stopped or did not reply. */
bool adm_daemon_is_unavailable(const struct fault *fault);
