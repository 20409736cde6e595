/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests for Varlink framing, interface description parsing, and parameter validation. */
#include <errno.h>
#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"

#include "control/varlink-codec.h"
#include "control/varlink-idl.h"

/* ---- framing ---- */

static void add(struct varlink_input *input, const char *bytes, size_t length)
{
	struct fault fault = { 0 };

	while (length > 0) {
		size_t space;
		char *place = varlink_input_space(input, &space, &fault);

		assert_non_null(place);
		space = space < length ? space : length;
		memcpy(place, bytes, space);
		varlink_input_added(input, space);
		bytes += space;
		length -= space;
	}
}

static void only_complete_messages_are_returned(void **state)
{
	struct varlink_input input = { 0 };
	const char *message;
	size_t length;

	add(&input, "{\"a\":1}\0{\"b\"", 12);
	assert_true(varlink_input_next(&input, &message, &length));
	assert_string_equal(message, "{\"a\":1}");
	assert_int_equal(length, 7);
	assert_false(varlink_input_next(&input, &message, &length));
	add(&input, ":2}\0\0", 5);
	assert_true(varlink_input_next(&input, &message, &length));
	assert_string_equal(message, "{\"b\":2}");
	assert_true(varlink_input_next(&input, &message, &length));
	assert_int_equal(length, 0);
	assert_false(varlink_input_next(&input, &message, &length));
	varlink_input_free(&input);
}

static void oversized_message_is_rejected(void **state)
{
	struct varlink_input input = { 0 };
	struct fault fault = { 0 };
	const char *message;
	size_t length;
	size_t space;
	char *bytes = malloc(VARLINK_MESSAGE_MAX);

	memset(bytes, 'x', VARLINK_MESSAGE_MAX);
	add(&input, bytes, VARLINK_MESSAGE_MAX - 1);
	add(&input, "", 1);
	assert_true(varlink_input_next(&input, &message, &length));
	assert_int_equal(length, VARLINK_MESSAGE_MAX - 1);
	add(&input, bytes, VARLINK_MESSAGE_MAX);
	assert_false(varlink_input_next(&input, &message, &length));
	assert_null(varlink_input_space(&input, &space, &fault));
	assert_int_equal(fault.code, -EMSGSIZE);
	free(bytes);
	varlink_input_free(&input);
}

/* ---- calls ---- */

struct call_row {
	const char *name;
	const char *text;
	int result;
	const char *error_text; /* substring of the error message */
};

static const struct call_row call_rows[] = {
	{ "a call", "{\"method\":\"org.pathd.ListMaps\"}", 0, NULL },
	{ "a call with everything",
	  "{\"method\":\"org.pathd.GetMap\",\"parameters\":{\"map\":\"a\"},\"more\":true}", 0,
	  NULL },
	{ "parameters may be null", "{\"method\":\"org.pathd.ListMaps\",\"parameters\":null}", 0,
	  NULL },
	{ "nothing", "", -EBADMSG, "not JSON" },
	{ "a truncated object", "{\"method\":", -EBADMSG, "not JSON" },
	{ "not an object", "[1]", -EBADMSG, "not a JSON object" },
	{ "two objects", "{\"method\":\"org.pathd.A\"}{}", -EBADMSG, "not JSON" },
	{ "no method", "{}", -EBADMSG, "\"method\" is missing" },
	{ "a method without an interface", "{\"method\":\"ListMaps\"}", -EBADMSG, "INTERFACE" },
	{ "a method whose interface has no dot", "{\"method\":\"pathd.ListMaps\"}", -EBADMSG,
	  "INTERFACE" },
	{ "a method in lower case", "{\"method\":\"org.pathd.list\"}", -EBADMSG, "INTERFACE" },
	{ "a method with a NUL", "{\"method\":\"org.pathd.List\\u0000\"}", -EBADMSG, "INTERFACE" },
	{ "a method that is a number", "{\"method\":1}", -EBADMSG, "INTERFACE" },
	{ "an unknown member", "{\"method\":\"org.pathd.A\",\"x\":1}", -EBADMSG, "unknown member" },
	{ "more is not a boolean", "{\"method\":\"org.pathd.A\",\"more\":1}", -EBADMSG,
	  "\"more\"" },
	{ "parameters is a list", "{\"method\":\"org.pathd.A\",\"parameters\":[]}", -EBADMSG,
	  "\"parameters\"" },
	{ "more and oneway", "{\"method\":\"org.pathd.A\",\"more\":true,\"oneway\":true}", -EBADMSG,
	  "mutually exclusive" },
	{ "broken UTF-8", "{\"method\":\"org.pathd.A\",\"parameters\":{\"a\":\"\xff\"}}", -EBADMSG,
	  "not JSON" },
	{ "nesting up to the limit",
	  "{\"method\":\"org.pathd.A\",\"parameters\":{\"a\":[[[[[[[[[[[[[1]]]]]]]]]]]]]}}", 0,
	  NULL },
	{ "nesting beyond the limit",
	  "{\"method\":\"org.pathd.A\",\"parameters\":{\"a\":[[[[[[[[[[[[[[[[[1]]]]]]]]]]]]]]]]]}}",
	  -EBADMSG, "not JSON" },
};

static void check_call(void **state)
{
	const struct call_row *row = *state;
	struct varlink_call call = { 0 };
	struct fault fault = { 0 };

	assert_int_equal(varlink_call_parse(row->text, strlen(row->text), &call, &fault),
			 row->result);
	assert_int_equal(fault.code, row->result);
	if (row->error_text)
		assert_non_null(strstr(fault.text, row->error_text));
	else
		assert_true(varlink_call_interface_is(&call, "org.pathd"));
	varlink_call_free(&call);
}

static void replies_are_framed(void **state)
{
	struct json_object *parameters = json_object_new_object();
	size_t length;
	char *bytes;

	json_object_object_add(parameters, "n", json_object_new_int(1));
	bytes = varlink_reply_format(parameters, "org.pathd.Busy", true, &length);
	assert_string_equal(bytes, "{\"error\":\"org.pathd.Busy\",\"continues\":true,"
				   "\"parameters\":{\"n\":1}}");
	assert_int_equal(length, strlen(bytes) + 1);
	free(bytes);
	bytes = varlink_reply_format(NULL, NULL, false, &length);
	assert_string_equal(bytes, "{\"parameters\":{}}");
	free(bytes);
}

/* ---- interface descriptions ---- */

struct idl_row {
	const char *name;
	const char *text;
	int result;
	const char *error_text;
};

static const struct idl_row idl_rows[] = {
	{ "minimal input", "interface a.b\n", 0, NULL },
	{ "everything",
	  "# c\ninterface a.b\ntype T (a: ?[]string, b: [string]?T2, c: (x, y), d: (e: int))\n"
	  "type T2 (f: bool)\nmethod M(t: T) -> (u: object, v: float)\nerror E (w: ?T2)\n",
	  0, NULL },
	{ "no interface", "type T ()\n", -EINVAL, "line 1" },
	{ "an unknown type", "interface a.b\nmethod M(a: X) -> ()\n", -EINVAL, "X is not defined" },
	{ "a type that contains itself", "interface a.b\ntype A (b: B)\ntype B (a: []A)\n", -EINVAL,
	  "contains itself" },
	{ "no arrow", "interface a.b\nmethod M() ()\n", -EINVAL, "line 2: expected '->'" },
	{ "a duplicate field", "interface a.b\ntype T (a: int, a: int)\n", -EINVAL,
	  "duplicate field" },
	{ "fields and values", "interface a.b\ntype T (a: int, b)\n", -EINVAL, "mixed" },
	{ "a missing closing parenthesis", "interface a.b\ntype T (a: int\n", -EINVAL,
	  "expected ')'" },
	{ "too deep",
	  "interface a.b\ntype T (a:(a:(a:(a:(a:(a:(a:(a:(a:(a:(a:(a:(a:(a:(a:(a:(a:(a:(a:int"
	  ")))))))))))))))))))\n",
	  -EINVAL, "too deeply" },
};

static void check_idl(void **state)
{
	const struct idl_row *row = *state;
	struct fault fault = { 0 };
	struct idl *idl = NULL;

	assert_int_equal(idl_parse(row->text, &idl, &fault), row->result);
	assert_int_equal(fault.code, row->result);
	if (row->error_text)
		assert_non_null(strstr(fault.text, row->error_text));
	else
		assert_string_equal(idl_name(idl), "a.b");
	idl_free(idl);
}

static void read_annotation_is_parsed(void **state)
{
	struct fault fault = { 0 };
	struct idl *idl = NULL;

	assert_int_equal(
		idl_parse("interface a.b\n# [read] yes\nmethod A() -> ()\nmethod B() -> ()\n", &idl,
			  &fault),
		0);
	assert_true(idl_method_find(idl, "A")->marked_read);
	assert_false(idl_method_find(idl, "B")->marked_read);
	assert_null(idl_method_find(idl, "C"));
	idl_free(idl);
}

/* ---- parameter validation ---- */

static const char check_text[] =
	"interface a.b\n"
	"type S (path: string, weight: ?int)\n"
	"method M(s: string, o: ?string, n: ?int, f: ?float, b: ?bool, e: ?(red, green), l: ?[]S, "
	"t: ?[]string, m: ?[string]int, j: ?object, q: ?[]?int) -> ()\n";

struct check_row {
	const char *name;
	const char *parameters; /* NULL: none */
	const char *parameter;  /* the invalid parameter; NULL: all are valid */
	const char *allowed;
};

static const struct check_row check_rows[] = {
	{ "minimal input", "{\"s\":\"\"}", NULL, NULL },
	{ "null is treated as absent", "{\"s\":\"\",\"o\":null,\"n\":null}", NULL, NULL },
	{ "everything",
	  "{\"s\":\"a\",\"o\":\"b\",\"n\":-3,\"f\":1,\"b\":false,\"e\":\"green\","
	  "\"l\":[{\"path\":\"0:1\"},{\"path\":\"0:2\",\"weight\":4294967295}],\"t\":[\"x\"],"
	  "\"m\":{\"k\":1},\"j\":{\"z\":[]},\"q\":[1,null]}",
	  NULL, NULL },
	{ "no parameters at all", NULL, "s", "" },
	{ "a missing required parameter", "{\"n\":1}", "s", "" },
	{ "null for a required parameter", "{\"s\":null}", "s", "" },
	{ "an unknown parameter lists the known parameters", "{\"s\":\"\",\"x\":1}", "x",
	  "s, o, n, f, b, e, l, t, m, j, q" },
	{ "a number instead of a string", "{\"s\":1}", "s", "" },
	{ "a string with a NUL", "{\"s\":\"a\\u0000b\"}", "s", "" },
	{ "a string instead of a number", "{\"s\":\"\",\"n\":\"1\"}", "n", "" },
	{ "a fraction instead of an integer", "{\"s\":\"\",\"n\":1.5}", "n", "" },
	{ "the largest number", "{\"s\":\"\",\"n\":9223372036854775807}", NULL, NULL },
	{ "a number beyond 64 bits", "{\"s\":\"\",\"n\":9223372036854775808}", "n", "" },
	{ "a number instead of a boolean", "{\"s\":\"\",\"b\":1}", "b", "" },
	{ "a value outside the enumeration", "{\"s\":\"\",\"e\":\"blue\"}", "e", "red, green" },
	{ "an object instead of a list", "{\"s\":\"\",\"t\":{}}", "t", "" },
	{ "a wrong element", "{\"s\":\"\",\"t\":[\"a\",2]}", "t[1]", "" },
	{ "a null element", "{\"s\":\"\",\"t\":[null]}", "t[0]", "" },
	{ "a wrong member of an element", "{\"s\":\"\",\"l\":[{\"path\":\"a\",\"weight\":\"b\"}]}",
	  "l[0].weight", "" },
	{ "a missing member of an element", "{\"s\":\"\",\"l\":[{}]}", "l[0].path", "" },
	{ "a wrong value of a dictionary", "{\"s\":\"\",\"m\":{\"k\":\"v\"}}", "m[k]", "" },
	{ "a list instead of an object", "{\"s\":\"\",\"j\":[]}", "j", "" },
};

static void check_parameters(void **state)
{
	const struct check_row *row = *state;
	struct json_object *object = row->parameters ? json_tokener_parse(row->parameters) : NULL;
	struct idl_violation violation;
	struct fault fault = { 0 };
	struct idl *idl = NULL;
	int result;

	assert_int_equal(idl_parse(check_text, &idl, &fault), 0);
	result = idl_check(&idl_method_find(idl, "M")->in, object, &violation);
	assert_int_equal(result, row->parameter ? -EINVAL : 0);
	if (row->parameter) {
		assert_string_equal(violation.parameter, row->parameter);
		assert_string_equal(violation.allowed, row->allowed);
		assert_true(strlen(violation.reason) > 0);
	}
	json_object_put(object);
	idl_free(idl);
}

#define ADD(row, run)                                         \
	do {                                                  \
		tests[count].name = (row)->name;              \
		tests[count].test_func = run;                 \
		tests[count++].initial_state = (void *)(row); \
	} while (0)

int main(void)
{
	const struct CMUnitTest single[] = {
		cmocka_unit_test(only_complete_messages_are_returned),
		cmocka_unit_test(oversized_message_is_rejected),
		cmocka_unit_test(replies_are_framed),
		cmocka_unit_test(read_annotation_is_parsed),
	};
	struct CMUnitTest tests[ARRAY_SIZE(call_rows) + ARRAY_SIZE(idl_rows) +
				ARRAY_SIZE(check_rows)] = { 0 };
	size_t count = 0;
	int failed = cmocka_run_group_tests_name("varlink", single, NULL, NULL);

	for (size_t i = 0; i < ARRAY_SIZE(call_rows); i++)
		ADD(&call_rows[i], check_call);
	for (size_t i = 0; i < ARRAY_SIZE(idl_rows); i++)
		ADD(&idl_rows[i], check_idl);
	for (size_t i = 0; i < ARRAY_SIZE(check_rows); i++)
		ADD(&check_rows[i], check_parameters);
	failed += cmocka_run_group_tests_name("varlink tables", tests, NULL, NULL);
	return failed;
}
