/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "json-members.h"

#include <json-c/json.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/utf8.h"

#define MEMBER_FLAGS (JSON_C_OBJECT_ADD_KEY_IS_NEW | JSON_C_OBJECT_ADD_CONSTANT_KEY)

void put_text(struct json_object *object, const char *name, const char *text)
{
	cleanup(freep) char *clean = NULL;
	size_t good = 0;

	if (!text)
		text = "";
	while (text[good] && utf8_printable(text + good))
		good += utf8_printable(text + good);
	if (text[good]) {
		clean = strdup(text);
		if (clean)
			utf8_clean(clean + good);
		text = clean ? clean : "";
	}
	put(object, name, json_object_new_string(text));
}

void put_text_if(struct json_object *object, const char *name, const char *text)
{
	if (text && *text)
		put_text(object, name, text);
}

void put_enum(struct json_object *object, const char *name, const char *word)
{
	char text[32];
	size_t length = 0;

	for (; word[length] && length < sizeof(text) - 1; length++)
		text[length] = word[length] == '-' ? '_' : word[length];
	text[length] = '\0';
	put_text(object, name, text);
}

void put_number(struct json_object *object, const char *name, uint64_t number)
{
	put(object, name, json_object_new_int64(number > INT64_MAX ? INT64_MAX : (int64_t)number));
}

void put_flag(struct json_object *object, const char *name, bool flag)
{
	put(object, name, json_object_new_boolean(flag));
}

void put(struct json_object *object, const char *name, struct json_object *value)
{
	/*
	 * Replies about a thousand sessions have many members, so skip the lookup and the name
	 * copy.
	 */
	if (json_object_object_add_ex(object, name, value, MEMBER_FLAGS) < 0)
		json_object_put(value);
}
