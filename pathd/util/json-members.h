/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Helpers that add members to JSON objects. The daemon's objects use them to describe themselves
 * with the names and types of org.pathd.varlink, and control/ uses them to build replies. A member
 * name must be a string constant that is not in the object yet: it is neither copied nor looked up.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct json_object;

/**
 * put_text - add a string member.
 *
 * Text from a target is untrusted, so invalid UTF-8 and control characters are replaced by '?'.
 * NULL becomes "".
 */
void put_text(struct json_object *object, const char *name, const char *text);

/** put_text_if - like put_text(), but add nothing for NULL or "". */
void put_text_if(struct json_object *object, const char *name, const char *text);

/** put_enum - add a keyword as a Varlink enum value: `-` becomes `_`. At most 31 bytes. */
void put_enum(struct json_object *object, const char *name, const char *word);

/** put_number - add an integer member, clamped to INT64_MAX. */
void put_number(struct json_object *object, const char *name, uint64_t number);

void put_flag(struct json_object *object, const char *name, bool flag);

/** put - add a member. Takes ownership of @value. */
void put(struct json_object *object, const char *name, struct json_object *value);
