/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>
#include <string.h>

#include "pathd/cause.h"

#include "reply.h"

static void put_error_details(struct json_object *object, const struct fault *fault)
{
	const struct cause_row *row = cause_row(fault);

	put_text(object, "reason", fault->text);
	put_text(object, "hint", row->hint);
	put_text(object, "cause", row->name);
}

struct json_object *fault_json(const char *what, const struct fault *fault)
{
	struct json_object *object = json_object_new_object();

	put_text(object, "what", what);
	put_error_details(object, fault);
	put_number(object, "code", (uint64_t)-fault->code);
	return object;
}

struct json_object *fault_parameters(const char *kind, const char *what, const struct fault *fault)
{
	struct json_object *object = json_object_new_object();
	const char *error = cause_row(fault)->error;

	put_text(object, "what", what);
	put_error_details(object, fault);
	if (strcmp(error, "NotFound") == 0)
		put_text(object, "kind", kind);
	if (strcmp(error, "Failed") == 0)
		put_number(object, "code", (uint64_t)-fault->code);
	if (strcmp(error, "InvalidValue") == 0) {
		put_text(object, "value", "");
		put(object, "allowed", json_object_new_array());
	}
	return object;
}
