/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <json-c/json.h>
#include <json-c/json_visit.h>
#include <json-c/printbuf.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "varlink-codec.h"

#define FIRST_CAPACITY 4096

/* Do not use realloc(), which could leave a secret behind in the old buffer. */
static int grow(struct varlink_input *input)
{
	const size_t capacity = input->capacity ? input->capacity * 2 : FIRST_CAPACITY;
	char *bytes = malloc(capacity);

	if (!bytes)
		return -ENOMEM;
	if (input->length > 0)
		memcpy(bytes, input->bytes, input->length);
	if (input->bytes)
		explicit_bzero(input->bytes, input->capacity);
	free(input->bytes);
	input->bytes = bytes;
	input->capacity = capacity;
	return 0;
}

char *varlink_input_space(struct varlink_input *input, size_t *space, struct fault *fault)
{
	if (input->start > 0) {
		memmove(input->bytes, input->bytes + input->start, input->length - input->start);
		explicit_bzero(input->bytes + input->length - input->start, input->start);
		input->length -= input->start;
		input->scanned -= input->start;
		input->start = 0;
	}
	if (input->length == VARLINK_MESSAGE_MAX) {
		fault_set(fault, -EMSGSIZE, "Varlink message longer than %d bytes",
			  VARLINK_MESSAGE_MAX);
		return NULL;
	}
	if (input->length == input->capacity && grow(input) < 0) {
		fault_set(fault, -ENOMEM, "cannot receive a message: out of memory");
		return NULL;
	}
	*space = input->capacity - input->length;
	return input->bytes + input->length;
}

void varlink_input_added(struct varlink_input *input, size_t count)
{
	assert(count <= input->capacity - input->length);
	input->length += count;
}

bool varlink_input_next(struct varlink_input *input, const char **message, size_t *length)
{
	const char *end;

	if (input->scanned == input->length)
		return false;
	end = memchr(input->bytes + input->scanned, '\0', input->length - input->scanned);
	if (!end) {
		input->scanned = input->length;
		return false;
	}
	*message = input->bytes + input->start;
	*length = (size_t)(end - *message);
	input->start += *length + 1;
	input->scanned = input->start;
	return true;
}

void varlink_input_free(struct varlink_input *input)
{
	if (input->bytes)
		explicit_bzero(input->bytes, input->capacity);
	free(input->bytes);
	*input = (struct varlink_input){ 0 };
}

static void wipe_text(struct json_object *text, void *owner)
{
	explicit_bzero((char *)json_object_get_string(text),
		       (size_t)json_object_get_string_len(text));
}

static int wipe_on_free(struct json_object *object, int flags, struct json_object *parent,
			const char *key, size_t *index, void *owner)
{
	if (json_object_is_type(object, json_type_string))
		json_object_set_userdata(object, NULL, wipe_text);
	return JSON_C_VISIT_RETURN_CONTINUE;
}

/*
 * Wipe the tokener before freeing it. Its buffer holds the last strings, and after an error its
 * stack holds the partly parsed objects. json-c exposes these members and has no accessors for
 * them.
 */
static void tokener_freep(struct json_tokener **tokener)
{
	if (!*tokener)
		return;
	explicit_bzero((*tokener)->pb->buf, (size_t)(*tokener)->pb->size);
	for (int i = 0; i <= (*tokener)->depth; i++)
		if ((*tokener)->stack[i].current)
			json_c_visit((*tokener)->stack[i].current, 0, wipe_on_free, NULL);
	json_tokener_free(*tokener);
}

static void json_freep(struct json_object **object)
{
	json_object_put(*object);
}

static struct json_object *parse_json(const char *text, size_t length, struct fault *fault)
{
	cleanup(tokener_freep) struct json_tokener *tokener =
		json_tokener_new_ex(VARLINK_DEPTH_MAX);
	struct json_object *object;
	enum json_tokener_error error;

	/*
	 * Size the tokener's buffer for the whole message, because growing it would leave unwiped
	 * copies.
	 */
	if (!tokener || printbuf_memset(tokener->pb, 0, 0, (int)length + 1) < 0) {
		fault_set(fault, -ENOMEM, "cannot receive a message: out of memory");
		return NULL;
	}
	printbuf_reset(tokener->pb);
	json_tokener_set_flags(tokener, JSON_TOKENER_STRICT | JSON_TOKENER_VALIDATE_UTF8);
	/* Include the NUL, so that a trailing number or literal is terminated. */
	object = json_tokener_parse_ex(tokener, text, (int)length + 1);
	error = json_tokener_get_error(tokener);
	if (error != json_tokener_success) {
		json_object_put(object);
		fault_set(fault, -EBADMSG, "Varlink message is not JSON: %s at byte %zu",
			  error == json_tokener_continue ? "unexpected end of input"
							 : json_tokener_error_desc(error),
			  json_tokener_get_parse_end(tokener));
		return NULL;
	}
	if (object)
		json_c_visit(object, 0, wipe_on_free, NULL);
	if (!json_object_is_type(object, json_type_object)) {
		json_object_put(object);
		fault_set(fault, -EBADMSG, "Varlink message is not a JSON object");
		return NULL;
	}
	return object;
}

/* Check for INTERFACE.Method, with only valid characters and at least one dot in INTERFACE. */
static bool method_name_ok(const char *method, size_t *interface_length)
{
	const char *dot = strrchr(method, '.');

	for (const char *c = method; *c; c++)
		if (!((*c >= 'a' && *c <= 'z') || (*c >= 'A' && *c <= 'Z') ||
		      (*c >= '0' && *c <= '9') || *c == '.' || *c == '-'))
			return false;
	if (!dot || dot == method || dot[1] < 'A' || dot[1] > 'Z')
		return false;
	*interface_length = (size_t)(dot - method);
	return memchr(method, '.', *interface_length) != NULL;
}

static int read_flag(struct json_object *value, const char *name, bool *flag, struct fault *fault)
{
	if (!json_object_is_type(value, json_type_boolean))
		return fault_set(fault, -EBADMSG,
				 "invalid Varlink call: member \"%s\" is not true or false", name);
	*flag = json_object_get_boolean(value);
	return 0;
}

static int read_member(struct varlink_call *call, const char *name, struct json_object *value,
		       struct fault *fault)
{
	if (strcmp(name, "more") == 0)
		return read_flag(value, name, &call->more, fault);
	if (strcmp(name, "oneway") == 0)
		return read_flag(value, name, &call->oneway, fault);
	if (strcmp(name, "upgrade") == 0)
		return read_flag(value, name, &call->upgrade, fault);
	if (strcmp(name, "parameters") == 0) {
		if (!json_object_is_type(value, json_type_object) && value)
			return fault_set(fault, -EBADMSG,
					 "invalid Varlink call: member \"parameters\" is not an "
					 "object");
		call->parameters = value;
		return 0;
	}
	if (strcmp(name, "method") == 0) {
		if (!json_object_is_type(value, json_type_string) ||
		    strlen(json_object_get_string(value)) !=
			    (size_t)json_object_get_string_len(value) ||
		    !method_name_ok(json_object_get_string(value), &call->interface_length))
			return fault_set(fault, -EBADMSG,
					 "invalid Varlink call: member \"method\" is not "
					 "INTERFACE.Method");
		call->method = json_object_get_string(value);
		return 0;
	}
	return fault_set(fault, -EBADMSG, "invalid Varlink call: unknown member \"%.64s\"", name);
}

int varlink_call_parse(const char *message, size_t length, struct varlink_call *out,
		       struct fault *fault)
{
	cleanup(json_freep) struct json_object *object = NULL;
	struct varlink_call call = { 0 };

	if (length >= VARLINK_MESSAGE_MAX)
		return fault_set(fault, -EBADMSG, "Varlink message longer than %d bytes",
				 VARLINK_MESSAGE_MAX);
	object = parse_json(message, length, fault);
	if (!object)
		return fault ? fault->code : -EBADMSG;
	json_object_object_foreach(object, name, value) {
		const int result = read_member(&call, name, value, fault);

		if (result < 0)
			return result;
	}
	if (!call.method)
		return fault_set(fault, -EBADMSG,
				 "invalid Varlink call: member \"method\" is missing");
	if (call.more && call.oneway)
		return fault_set(fault, -EBADMSG,
				 "invalid Varlink call: \"more\" and \"oneway\" are mutually "
				 "exclusive");
	call.message = take(object);
	*out = call;
	return 0;
}

void varlink_call_free(struct varlink_call *call)
{
	json_object_put(call->message);
	*call = (struct varlink_call){ 0 };
}

const char *varlink_call_name(const struct varlink_call *call)
{
	return call->method + call->interface_length + 1;
}

bool varlink_call_interface_is(const struct varlink_call *call, const char *interface)
{
	return strlen(interface) == call->interface_length &&
	       memcmp(call->method, interface, call->interface_length) == 0;
}

char *varlink_reply_format(struct json_object *parameters, const char *error, bool continues,
			   size_t *length)
{
	cleanup(json_freep) struct json_object *reply = json_object_new_object();
	const char *text;
	char *bytes;

	if (!reply) {
		json_object_put(parameters);
		return NULL;
	}
	if (error)
		json_object_object_add(reply, "error", json_object_new_string(error));
	if (continues)
		json_object_object_add(reply, "continues", json_object_new_boolean(true));
	json_object_object_add(reply, "parameters",
			       parameters ? parameters : json_object_new_object());
	text = json_object_to_json_string_length(reply, JSON_C_TO_STRING_PLAIN, length);
	if (!text)
		return NULL;
	*length += 1;
	bytes = malloc(*length);
	if (bytes)
		memcpy(bytes, text, *length);
	return bytes;
}
