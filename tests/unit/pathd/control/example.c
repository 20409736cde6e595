/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "example.h"

#include <assert.h>
#include <json-c/json.h>

#include "control/varlink-idl.h"

static void add_defaults(const struct idl_type *type, struct json_object *object);

static struct json_object *default_value(const struct idl_type *type)
{
	struct json_object *object;

	if (type->array)
		return json_object_new_array();
	switch (type->kind) {
	case IDL_BOOL:
		return json_object_new_boolean(false);
	case IDL_INT:
	case IDL_FLOAT:
		return json_object_new_int(0);
	case IDL_STRING:
		return json_object_new_string("");
	case IDL_ENUM:
		return json_object_new_string(type->fields[0].name);
	case IDL_NAMED:
		return default_value(type->named);
	case IDL_OBJECT:
	case IDL_STRUCT:
		break;
	}
	object = json_object_new_object();
	add_defaults(type, object);
	return object;
}

static void add_value_defaults(const struct idl_type *type, struct json_object *value)
{
	if (json_object_is_type(value, json_type_array))
		for (size_t i = 0; i < json_object_array_length(value); i++)
			add_value_defaults(type, json_object_array_get_idx(value, i));
	else if (json_object_is_type(value, json_type_object))
		add_defaults(type->kind == IDL_NAMED ? type->named : type, value);
}

static void add_defaults(const struct idl_type *type, struct json_object *object)
{
	for (size_t i = 0; i < type->field_count; i++) {
		const struct idl_field *field = &type->fields[i];
		struct json_object *value;

		if (json_object_object_get_ex(object, field->name, &value))
			add_value_defaults(&field->type, value);
		else if (!field->type.optional)
			json_object_object_add(object, field->name, default_value(&field->type));
	}
}

struct json_object *example_list(const struct idl *idl, const char *method, const char *text)
{
	const struct idl_method *description = idl_method_find(idl, method);
	struct json_object *list = json_tokener_parse(text);

	assert(description && description->out.field_count > 0 && list);
	add_value_defaults(&description->out.fields[0].type, list);
	return list;
}
