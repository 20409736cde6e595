/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "manager-fixture-interface.h"

#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "control/interface.h"
#include "control/varlink-idl.h"

static struct idl *parse(void)
{
	struct fault fault = { 0 };
	struct idl *idl = NULL;

	if (idl_parse(interface_text, &idl, &fault) < 0)
		fail_msg("%s", fault.text);
	return idl;
}

static const struct idl_type *type_of(const struct idl *idl, const char *method, size_t field)
{
	return idl_method_find(idl, method)->out.fields[field].type.named;
}

size_t fixture_check_interface(const char *method, size_t field, struct json_object *list)
{
	const size_t count = json_object_array_length(list);
	struct idl_violation violation;
	struct idl *idl = parse();

	for (size_t i = 0; i < count; i++)
		if (idl_check(type_of(idl, method, field), json_object_array_get_idx(list, i),
			      &violation) < 0)
			fail_msg("%s: %s %s", method, violation.parameter, violation.reason);
	json_object_put(list);
	idl_free(idl);
	return count;
}
