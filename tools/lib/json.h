/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Helpers for reading JSON replies and building call parameters. A missing member reads as "", 0,
 * false or NULL.
 */
#pragma once

#include <stdint.h>

struct json_object;

/** For `cleanup(json_putp) struct json_object *reply`. */
void json_putp(struct json_object **object);

const char *text_of(struct json_object *object, const char *name);
int64_t number_of(struct json_object *object, const char *name);
bool flag_of(struct json_object *object, const char *name);
bool has(struct json_object *object, const char *name);
struct json_object *member_of(struct json_object *object, const char *name);

/** Access to a member that is an array. */
size_t length_of(struct json_object *object, const char *name);
struct json_object *element_of(struct json_object *object, const char *name, size_t index);

/** Append each of the space-separated @words to the array member @name, which is created if necessary. */
void json_add_words(struct json_object *object, const char *name, const char *words);

/** Add a member to @object. A NULL string or a false flag adds nothing. */
void json_add_text(struct json_object *object, const char *name, const char *value);
void json_add_number(struct json_object *object, const char *name, int64_t value);
void json_add_flag(struct json_object *object, const char *name, bool value);
