/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Helpers that add members to JSON objects. The daemon's objects use them to describe themselves
 * with the names and types of org.pathd.varlink, and control/ uses them to build replies. A member
 * name must be a string constant that is not in the object yet: it is neither copied nor looked up.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct json_object;

/**
 * object_new_with - create a write-only object, which stores its members as JSON text.
 *
 * Only the functions in this file can add members, and none can be read back. The object can be put
 * into an array or object, serialized and released as usual. All this takes a fraction of the time
 * of an ordinary object, which matters for long lists that clients poll.
 *
 * @wanted: the only members that the object accepts, such as "name" or "stats.errors"; terminated
 *   by NULL, and valid while members are added. An empty list accepts all. If @wanted is NULL,
 *   the object is an ordinary one.
 */
struct json_object *object_new_with(const char *const *wanted);

/** members_include - return whether an object with the list @wanted would accept the member. */
bool members_include(const char *const *wanted, const char *name);

/** object_new_like - create an object for the member @name. It is write-only if @parent is. */
struct json_object *object_new_like(struct json_object *parent, const char *name);

/** object_wants - return whether @object accepts the member, to avoid computing a costly value. */
bool object_wants(struct json_object *object, const char *name);

/**
 * put_text - add a string member.
 *
 * Text from a target is untrusted, so invalid UTF-8 and control characters are replaced by '?'.
 * NULL becomes "".
 */
void put_text(struct json_object *object, const char *name, const char *text);

/**
 * put_text_if - add a string member, unless @text is NULL or "". Invalid UTF-8 and control
 * characters are replaced by '?'.
 */
void put_text_if(struct json_object *object, const char *name, const char *text);

/** put_enum - add a keyword as a Varlink enum value: `-` becomes `_`. At most 31 bytes. */
void put_enum(struct json_object *object, const char *name, const char *word);

/** put_number - add an integer member, clamped to INT64_MAX. */
void put_number(struct json_object *object, const char *name, uint64_t number);

void put_flag(struct json_object *object, const char *name, bool flag);

/** put - add a member. Takes ownership of @value. */
void put(struct json_object *object, const char *name, struct json_object *value);

/* These read a member of an ordinary object. A missing member, or a NULL @object, gives "" or 0. */
const char *get_text(struct json_object *object, const char *name);
uint64_t get_number(struct json_object *object, const char *name);
/** Returns the length of an array member. */
size_t get_length(struct json_object *object, const char *name);
