/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Varlink message framing and parsing. A message is a JSON object terminated by a NUL. This module
 * does no I/O, so the fuzzer can feed it directly.
 * Source: https://varlink.org/Method-Call (call and reply objects, more, oneway, continues).
 */
#pragma once

#include <stddef.h>

#include "base/fault.h"

struct json_object;

#define VARLINK_MESSAGE_MAX 65536 /* our limit: bytes per call, including the NUL */
#define VARLINK_DEPTH_MAX 16      /* our limit: JSON nesting depth of a call */

/** Receive buffer. The caller zeroes it before the first use. */
struct varlink_input {
	char *bytes;
	size_t capacity;
	size_t length;  /* valid bytes */
	size_t start;   /* offset of the first unconsumed message */
	size_t scanned; /* there is no NUL between start and this offset */
};

/**
 * varlink_input_space - return the buffer to receive the next bytes into.
 * @space: receives its size, which is at least 1
 *
 * This moves the unconsumed bytes to the front, which invalidates previously returned messages.
 *
 * Returns NULL on failure, with -ENOMEM or -EMSGSIZE (message exceeds VARLINK_MESSAGE_MAX) in
 * @fault.
 */
char *varlink_input_space(struct varlink_input *input, size_t *space, struct fault *fault);

/** varlink_input_added - report that @count bytes were written to varlink_input_space(). */
void varlink_input_added(struct varlink_input *input, size_t count);

/**
 * varlink_input_next - consume the next complete message.
 *
 * *message is NUL-terminated and valid until the next varlink_input_space(). *length excludes the
 * NUL.
 *
 * Returns false if there is no complete message.
 */
bool varlink_input_next(struct varlink_input *input, const char **message, size_t *length);

/** varlink_input_free - wipe and free the buffer. */
void varlink_input_free(struct varlink_input *input);

/** A parsed call. */
struct varlink_call {
	struct json_object *message;    /* owns the memory that the other fields point to */
	const char *method;             /* full name, such as org.pathd.ListMaps */
	size_t interface_length;        /* length of the part before the last dot */
	struct json_object *parameters; /* an object, or NULL: none */
	bool more;
	bool oneway;
	bool upgrade;
};

/**
 * varlink_call_parse - parse one message.
 * @out: unchanged on failure; free it with varlink_call_free()
 *
 * Any string in a call may be a secret, so every copy is wiped when it is freed, also after an
 * error. The caller must wipe @message.
 *
 * Returns 0, -ENOMEM, or -EBADMSG with the reason in @fault: too long, invalid JSON, not an object,
 * a missing or unknown member, a member of the wrong type, a malformed method name, or both `more`
 * and `oneway`.
 */
int varlink_call_parse(const char *message, size_t length, struct varlink_call *out,
		       struct fault *fault);

/** varlink_call_free - release the call's JSON. */
void varlink_call_free(struct varlink_call *call);

/** varlink_call_name - return the method name without its interface. */
const char *varlink_call_name(const struct varlink_call *call);

/** varlink_call_interface_is - return true if the method belongs to @interface. */
bool varlink_call_interface_is(const struct varlink_call *call, const char *interface);

/**
 * varlink_reply_format - serialize a reply.
 * @parameters: ownership is taken; NULL means no parameters
 * @error: the qualified error name, or NULL for success
 * @continues: more replies to this call follow
 * @length: receives the length, including the final NUL
 *
 * Returns memory from malloc(), or NULL if out of memory.
 */
char *varlink_reply_format(struct json_object *parameters, const char *error, bool continues,
			   size_t *length);
