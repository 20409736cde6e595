/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "json-members.h"

#include <json-c/json.h>
#include <json-c/printbuf.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/utf8.h"

#define MEMBER_FLAGS (JSON_C_OBJECT_ADD_KEY_IS_NEW | JSON_C_OBJECT_KEY_IS_CONSTANT)

/* ---- write-only objects ---- */

/* The members so far, without the braces. It is the user data of a boolean, the smallest node. */
struct members {
	char *text;
	size_t length;
	size_t capacity;
	bool failed;               /* out of memory */
	const char *const *wanted; /* see object_new_with() */
	const char *outer;         /* the member that this object is part of; NULL: none */
};

static int print_members(struct json_object *object, struct printbuf *out, int level, int flags)
{
	const struct members *members = json_object_get_userdata(object);

	if (members->failed || printbuf_strappend(out, "{") < 0 ||
	    (members->text && printbuf_memappend(out, members->text, (int)members->length) < 0))
		return -1;
	return printbuf_strappend(out, "}");
}

static void free_members(struct json_object *object, void *owner)
{
	struct members *members = owner;

	free(members->text);
	free(members);
}

static struct json_object *new_write_only(const char *const *wanted, const char *outer)
{
	struct members *members = calloc(1, sizeof(*members));
	struct json_object *object = members ? json_object_new_boolean(false) : NULL;

	if (!object) {
		free(members);
		return NULL;
	}
	*members = (struct members){ .wanted = wanted, .outer = outer };
	json_object_set_serializer(object, print_members, members, free_members);
	return object;
}

struct json_object *object_new_with(const char *const *wanted)
{
	return wanted ? new_write_only(wanted, NULL) : json_object_new_object();
}

/* Returns NULL for an ordinary object. */
static struct members *members_of(struct json_object *object)
{
	return json_object_is_type(object, json_type_boolean) ? json_object_get_userdata(object)
							      : NULL;
}

struct json_object *object_new_like(struct json_object *parent, const char *name)
{
	const struct members *members = members_of(parent);

	return members ? new_write_only(members->wanted, name) : json_object_new_object();
}

/* If the first component of @path is @name, returns the other components, or else NULL. */
static const char *below(const char *path, const char *name)
{
	while (*name && *name == *path)
		name++, path++;
	if (*name || (*path && *path != '.'))
		return NULL;
	return *path ? path + 1 : path;
}

static bool is_wanted(const struct members *members, const char *name)
{
	if (!members || !members->wanted || !*members->wanted)
		return true;
	/* This runs for each member of each object, so reject most entries by their first letter. */
	const char first = *(members->outer ?: name);

	for (const char *const *wanted = members->wanted; *wanted; wanted++) {
		if (**wanted != first)
			continue;
		const char *path = members->outer ? below(*wanted, members->outer) : *wanted;

		if (path && ((members->outer && !*path) || below(path, name)))
			return true;
	}
	return false;
}

bool members_include(const char *const *wanted, const char *name)
{
	return is_wanted(&(struct members){ .wanted = wanted }, name);
}

bool object_wants(struct json_object *object, const char *name)
{
	return is_wanted(members_of(object), name);
}

static void append(struct members *members, const char *text, size_t length)
{
	if (members->length + length >= members->capacity) {
		const size_t capacity = members->capacity * 2 + length + 960;
		char *larger = realloc(members->text, capacity);

		members->failed |= !larger;
		if (!larger)
			return;
		members->text = larger;
		members->capacity = capacity;
	}
	memcpy(members->text + members->length, text, length);
	members->length += length;
}

/* Appends the name and the first @length bytes of a value. */
static void append_member(struct members *members, const char *name, const char *value,
			  size_t length)
{
	if (members->length > 0)
		append(members, ",", 1);
	append(members, "\"", 1);
	append(members, name, strlen(name));
	append(members, "\":", 2);
	append(members, value, length);
}

/* @text has no control characters, so only two characters need an escape. RFC 8259, 7. */
static void append_string(struct members *members, const char *name, const char *text)
{
	append_member(members, name, "\"", 1);
	while (*text) {
		const size_t length = strcspn(text, "\"\\");

		append(members, text, length);
		text += length;
		if (*text) {
			append(members, "\\", 1);
			append(members, text++, 1);
		}
	}
	append(members, "\"", 1);
}

static void append_number(struct members *members, const char *name, uint64_t number)
{
	char digits[20];
	size_t start = sizeof(digits);

	do
		digits[--start] = (char)('0' + number % 10);
	while ((number /= 10) > 0);
	append_member(members, name, digits + start, sizeof(digits) - start);
}

static void append_value(struct members *members, const char *name, struct json_object *value)
{
	size_t length;
	const char *text = json_object_to_json_string_length(value, JSON_C_TO_STRING_PLAIN,
							     &length);

	members->failed |= !text;
	if (text)
		append_member(members, name, text, length);
	json_object_put(value);
}

/* ---- members ---- */

void put_text(struct json_object *object, const char *name, const char *text)
{
	struct members *members = members_of(object);
	cleanup(freep) char *clean = NULL;
	size_t good = 0;

	if (!is_wanted(members, name))
		return;
	if (!text)
		text = "";
	while (text[good] >= ' ' && text[good] <= '~')
		good++;
	while (text[good] && utf8_printable(text + good))
		good += utf8_printable(text + good);
	if (text[good]) {
		clean = strdup(text);
		if (clean)
			utf8_clean(clean + good);
		text = clean ? clean : "";
	}
	if (members)
		append_string(members, name, text);
	else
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
	struct members *members = members_of(object);

	if (number > INT64_MAX)
		number = INT64_MAX;
	if (!is_wanted(members, name))
		return;
	if (members)
		append_number(members, name, number);
	else
		put(object, name, json_object_new_int64((int64_t)number));
}

void put_flag(struct json_object *object, const char *name, bool flag)
{
	struct members *members = members_of(object);
	const char *text = flag ? "true" : "false";

	if (!is_wanted(members, name))
		return;
	if (members)
		append_member(members, name, text, strlen(text));
	else
		put(object, name, json_object_new_boolean(flag));
}

void put(struct json_object *object, const char *name, struct json_object *value)
{
	struct members *members = members_of(object);

	if (!is_wanted(members, name)) {
		json_object_put(value);
		return;
	}
	if (members) {
		append_value(members, name, value);
		return;
	}
	/*
	 * Replies about a thousand sessions have many members, so skip the lookup and the name
	 * copy.
	 */
	if (json_object_object_add_ex(object, name, value, MEMBER_FLAGS) < 0)
		json_object_put(value);
}

const char *get_text(struct json_object *object, const char *name)
{
	return json_object_get_string(json_object_object_get(object, name)) ?: "";
}

uint64_t get_number(struct json_object *object, const char *name)
{
	return (uint64_t)json_object_get_int64(json_object_object_get(object, name));
}

size_t get_length(struct json_object *object, const char *name)
{
	struct json_object *array = json_object_object_get(object, name);

	return json_object_is_type(array, json_type_array) ? json_object_array_length(array) : 0;
}
