/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Validation of JSON parameters against the interface description. */
#include <errno.h>
#include <json-c/json.h>
#include <string.h>

#include "varlink-idl.h"

static int check_value(const struct idl_type *type, struct json_object *value,
		       const char *parameter, struct idl_violation *violation);

__attribute__((format(printf, 3, 4))) static int set_violation(struct idl_violation *violation,
							       const char *parameter,
							       const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(violation->reason, sizeof(violation->reason), format, arguments);
	va_end(arguments);
	snprintf(violation->parameter, sizeof(violation->parameter), "%s", parameter);
	return -EINVAL;
}

static void append_allowed(struct idl_violation *violation, const char *name)
{
	const size_t length = strlen(violation->allowed);

	snprintf(violation->allowed + length, sizeof(violation->allowed) - length, "%s%s",
		 length > 0 ? ", " : "", name);
}

static bool text_ok(struct json_object *value)
{
	return json_object_is_type(value, json_type_string) &&
	       strlen(json_object_get_string(value)) == (size_t)json_object_get_string_len(value);
}

static int check_enum(const struct idl_type *type, struct json_object *value, const char *parameter,
		      struct idl_violation *violation)
{
	if (text_ok(value))
		for (size_t i = 0; i < type->field_count; i++)
			if (strcmp(type->fields[i].name, json_object_get_string(value)) == 0)
				return 0;
	for (size_t i = 0; i < type->field_count; i++)
		append_allowed(violation, type->fields[i].name);
	return set_violation(violation, parameter, "is not an allowed value");
}

static const struct idl_field *find_field(const struct idl_type *type, const char *name)
{
	for (size_t i = 0; i < type->field_count; i++)
		if (strcmp(type->fields[i].name, name) == 0)
			return &type->fields[i];
	return NULL;
}

static int check_struct(const struct idl_type *type, struct json_object *object, const char *prefix,
			struct idl_violation *violation)
{
	const char *dot = *prefix ? "." : "";
	char path[IDL_PARAMETER_MAX];

	json_object_object_foreach(object, name, value) {
		(void)value;
		if (find_field(type, name))
			continue;
		for (size_t i = 0; i < type->field_count; i++)
			append_allowed(violation, type->fields[i].name);
		snprintf(path, sizeof(path), "%s%s%.40s", prefix, dot, name);
		return set_violation(violation, path, "is not a known parameter");
	}
	for (size_t i = 0; i < type->field_count; i++) {
		const struct idl_field *field = &type->fields[i];
		struct json_object *member = json_object_object_get(object, field->name);

		snprintf(path, sizeof(path), "%s%s%s", prefix, dot, field->name);
		if (!member && !field->type.optional)
			return set_violation(violation, path, "is missing");
		if (member && check_value(&field->type, member, path, violation) < 0)
			return -EINVAL;
	}
	return 0;
}

static int check_element(const struct idl_type *type, struct json_object *value,
			 const char *parameter, struct idl_violation *violation)
{
	switch (type->kind) {
	case IDL_BOOL:
		if (!json_object_is_type(value, json_type_boolean))
			return set_violation(violation, parameter, "is not true or false");
		return 0;
	case IDL_INT:
		if (!json_object_is_type(value, json_type_int))
			return set_violation(violation, parameter, "is not an integer");
		if (json_object_get_uint64(value) > INT64_MAX)
			return set_violation(violation, parameter, "is too large");
		return 0;
	case IDL_FLOAT:
		if (!json_object_is_type(value, json_type_int) &&
		    !json_object_is_type(value, json_type_double))
			return set_violation(violation, parameter, "is not a number");
		return 0;
	case IDL_STRING:
		if (!text_ok(value))
			return set_violation(violation, parameter, "is not a string");
		return 0;
	case IDL_OBJECT:
	case IDL_STRUCT:
		if (!json_object_is_type(value, json_type_object))
			return set_violation(violation, parameter, "is not an object");
		return type->kind == IDL_STRUCT ? check_struct(type, value, parameter, violation)
						: 0;
	case IDL_ENUM:
		return check_enum(type, value, parameter, violation);
	case IDL_NAMED:
		return check_element(type->named, value, parameter, violation);
	}
	return -EINVAL;
}

static int check_array(const struct idl_type *type, struct json_object *array,
		       const char *parameter, struct idl_violation *violation)
{
	char path[IDL_PARAMETER_MAX];

	if (!json_object_is_type(array, json_type_array))
		return set_violation(violation, parameter, "is not an array");
	for (size_t i = 0; i < json_object_array_length(array); i++) {
		struct json_object *value = json_object_array_get_idx(array, i);

		snprintf(path, sizeof(path), "%.70s[%zu]", parameter, i);
		if (!value && type->optional_elements)
			continue;
		if (check_element(type, value, path, violation) < 0)
			return -EINVAL;
	}
	return 0;
}

static int check_map(const struct idl_type *type, struct json_object *object, const char *parameter,
		     struct idl_violation *violation)
{
	char path[IDL_PARAMETER_MAX];

	if (!json_object_is_type(object, json_type_object))
		return set_violation(violation, parameter, "is not an object");
	json_object_object_foreach(object, name, value) {
		snprintf(path, sizeof(path), "%.40s[%.40s]", parameter, name);
		if (!value && type->optional_elements)
			continue;
		if (check_element(type, value, path, violation) < 0)
			return -EINVAL;
	}
	return 0;
}

static int check_value(const struct idl_type *type, struct json_object *value,
		       const char *parameter, struct idl_violation *violation)
{
	if (type->array)
		return check_array(type, value, parameter, violation);
	if (type->map)
		return check_map(type, value, parameter, violation);
	return check_element(type, value, parameter, violation);
}

int idl_check(const struct idl_type *type, struct json_object *object,
	      struct idl_violation *violation)
{
	static const struct idl_violation none;
	struct json_object *empty;
	int result;

	*violation = none;
	if (object)
		return check_struct(type, object, "", violation);
	empty = json_object_new_object();
	if (!empty)
		return set_violation(violation, "", "out of memory");
	result = check_struct(type, empty, "", violation);
	json_object_put(empty);
	return result;
}
