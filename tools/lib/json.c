/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>
#include <string.h>

#include "json.h"

void json_putp(struct json_object **object)
{
	json_object_put(*object);
}

struct json_object *member_of(struct json_object *object, const char *name)
{
	return json_object_is_type(object, json_type_object) ? json_object_object_get(object, name)
							     : NULL;
}

const char *text_of(struct json_object *object, const char *name)
{
	struct json_object *value = member_of(object, name);

	return value ? json_object_get_string(value) : "";
}

int64_t number_of(struct json_object *object, const char *name)
{
	return json_object_get_int64(member_of(object, name));
}

bool flag_of(struct json_object *object, const char *name)
{
	return json_object_get_boolean(member_of(object, name));
}

bool has(struct json_object *object, const char *name)
{
	return member_of(object, name) != NULL;
}

size_t length_of(struct json_object *object, const char *name)
{
	struct json_object *list = member_of(object, name);

	return json_object_is_type(list, json_type_array) ? json_object_array_length(list) : 0;
}

struct json_object *element_of(struct json_object *object, const char *name, size_t index)
{
	return index < length_of(object, name)
		       ? json_object_array_get_idx(member_of(object, name), index)
		       : NULL;
}

void json_add_words(struct json_object *object, const char *name, const char *words)
{
	if (!has(object, name))
		json_object_object_add(object, name, json_object_new_array());
	while (*words) {
		const size_t length = strcspn(words, " ");

		json_object_array_add(member_of(object, name),
				      json_object_new_string_len(words, (int)length));
		words += length + strspn(words + length, " ");
	}
}

void json_add_text(struct json_object *object, const char *name, const char *value)
{
	if (value)
		json_object_object_add(object, name, json_object_new_string(value));
}

void json_add_number(struct json_object *object, const char *name, int64_t value)
{
	json_object_object_add(object, name, json_object_new_int64(value));
}

void json_add_flag(struct json_object *object, const char *name, bool value)
{
	if (value)
		json_object_object_add(object, name, json_object_new_boolean(true));
}
