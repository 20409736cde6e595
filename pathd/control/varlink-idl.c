/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "varlink-idl.h"

#define TYPE_DEPTH_MAX 16

/* A named type. */
struct definition {
	const char *name;
	struct idl_type type;
};

struct idl {
	const char *name;
	char **words; /* all identifiers; owned */
	size_t word_count;
	struct definition *definitions;
	size_t definition_count;
	struct idl_method *methods;
	size_t method_count;
	struct idl_error *errors;
	size_t error_count;
};

struct parser {
	struct idl *idl;
	const char *at;
	unsigned int line;
	bool marked_read;
	struct fault *fault;
};

static int syntax_error(struct parser *parser, const char *what)
{
	return fault_set(parser->fault, -EINVAL, "line %u: %s", parser->line, what);
}

static int no_memory(struct parser *parser)
{
	return fault_set(parser->fault, -ENOMEM, "out of memory");
}

/*
 * Append a zeroed element to the array that @place points to, and return it. Returns NULL, with the
 * array unchanged, if out of memory.
 */
static void *grow(void *place, size_t *count, size_t size)
{
	char *bytes;

	memcpy(&bytes, place, sizeof(bytes));
	bytes = realloc(bytes, (*count + 1) * size);
	if (!bytes)
		return NULL;
	memcpy(place, &bytes, sizeof(bytes));
	bytes += *count * size;
	memset(bytes, 0, size);
	*count += 1;
	return bytes;
}

static void skip_whitespace(struct parser *parser)
{
	for (;; parser->at++) {
		if (*parser->at == '\n') {
			parser->line++;
		} else if (*parser->at == '#') {
			const size_t length = strcspn(parser->at, "\n");

			if (memmem(parser->at, length, "[read]", 6))
				parser->marked_read = true;
			parser->at += length - 1;
		} else if (*parser->at != ' ' && *parser->at != '\t' && *parser->at != '\r') {
			return;
		}
	}
}

static bool accept(struct parser *parser, const char *token)
{
	const size_t length = strlen(token);

	skip_whitespace(parser);
	if (strncmp(parser->at, token, length) != 0)
		return false;
	parser->at += length;
	return true;
}

static bool word_character(char c, bool dotted)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
	       c == '_' || (dotted && (c == '.' || c == '-'));
}

/* Read an identifier and store it in the idl. Returns NULL if there is none or if out of memory. */
static const char *read_word(struct parser *parser, bool dotted)
{
	size_t length = 0;
	char **word;

	skip_whitespace(parser);
	while (word_character(parser->at[length], dotted))
		length++;
	if (length == 0)
		return NULL;
	word = grow(&parser->idl->words, &parser->idl->word_count, sizeof(*word));
	if (!word)
		return NULL;
	*word = strndup(parser->at, length);
	parser->at += length;
	return *word;
}

static int read_type(struct parser *parser, struct idl_type *type, unsigned int depth);

/* Parse a struct, "(a: T, b: U)", or an enum, "(a, b)". */
static int read_fields(struct parser *parser, struct idl_type *type, unsigned int depth)
{
	if (depth > TYPE_DEPTH_MAX)
		return syntax_error(parser, "types nest too deeply");
	if (!accept(parser, "("))
		return syntax_error(parser, "expected '('");
	type->kind = IDL_STRUCT;
	if (accept(parser, ")"))
		return 0;
	do {
		const char *name = read_word(parser, false);
		struct idl_field *field;
		const bool typed = accept(parser, ":");

		if (!name)
			return syntax_error(parser, "expected a field name");
		for (size_t i = 0; i < type->field_count; i++)
			if (strcmp(type->fields[i].name, name) == 0)
				return syntax_error(parser, "duplicate field name");
		if (type->field_count > 0 && typed != (type->kind == IDL_STRUCT))
			return syntax_error(parser, "struct fields and enum values are mixed");
		type->kind = typed ? IDL_STRUCT : IDL_ENUM;
		field = grow(&type->fields, &type->field_count, sizeof(*field));
		if (!field)
			return no_memory(parser);
		field->name = name;
		if (typed) {
			struct idl_type field_type = { 0 };
			const int result = read_type(parser, &field_type, depth + 1);

			type->fields[type->field_count - 1].type = field_type;
			if (result < 0)
				return result;
		}
	} while (accept(parser, ","));
	return accept(parser, ")") ? 0 : syntax_error(parser, "expected ')'");
}

static int read_element(struct parser *parser, struct idl_type *type, unsigned int depth)
{
	static const struct {
		const char *name;
		enum idl_kind kind;
	} basics[] = {
		{ "bool", IDL_BOOL },     { "int", IDL_INT },       { "float", IDL_FLOAT },
		{ "string", IDL_STRING }, { "object", IDL_OBJECT },
	};
	const char *name;

	skip_whitespace(parser);
	if (*parser->at == '(')
		return read_fields(parser, type, depth);
	name = read_word(parser, false);
	if (!name)
		return syntax_error(parser, "expected a type");
	for (size_t i = 0; i < ARRAY_SIZE(basics); i++) {
		if (strcmp(name, basics[i].name) == 0) {
			type->kind = basics[i].kind;
			return 0;
		}
	}
	type->kind = IDL_NAMED;
	type->name = name;
	return 0;
}

static int read_type(struct parser *parser, struct idl_type *type, unsigned int depth)
{
	type->optional = accept(parser, "?");
	type->array = accept(parser, "[]");
	type->map = !type->array && accept(parser, "[string]");
	if (type->array || type->map)
		type->optional_elements = accept(parser, "?");
	return read_element(parser, type, depth);
}

static int read_method(struct parser *parser, const char *name)
{
	struct idl *idl = parser->idl;
	const bool marked_read = parser->marked_read;
	struct idl_method *method = grow(&idl->methods, &idl->method_count, sizeof(*method));
	int result;

	if (!method)
		return no_memory(parser);
	method->name = name;
	method->marked_read = marked_read;
	result = read_fields(parser, &method->in, 0);
	if (result < 0)
		return result;
	if (!accept(parser, "->"))
		return syntax_error(parser, "expected '->'");
	return read_fields(parser, &method->out, 0);
}

static int read_member(struct parser *parser, const char *keyword)
{
	struct idl *idl = parser->idl;
	const char *name = read_word(parser, false);

	if (!name)
		return syntax_error(parser, "expected a name");
	if (strcmp(keyword, "method") == 0)
		return read_method(parser, name);
	if (strcmp(keyword, "type") == 0) {
		struct definition *definition = grow(&idl->definitions, &idl->definition_count,
						     sizeof(*definition));

		if (!definition)
			return no_memory(parser);
		definition->name = name;
		return read_fields(parser, &definition->type, 0);
	}
	if (strcmp(keyword, "error") == 0) {
		struct idl_error *error = grow(&idl->errors, &idl->error_count, sizeof(*error));

		if (!error)
			return no_memory(parser);
		error->name = name;
		return read_fields(parser, &error->parameters, 0);
	}
	return syntax_error(parser, "expected type, method or error");
}

static int read_interface(struct parser *parser)
{
	if (!accept(parser, "interface"))
		return syntax_error(parser, "expected 'interface'");
	parser->idl->name = read_word(parser, true);
	if (!parser->idl->name)
		return syntax_error(parser, "expected the interface's name");
	for (;;) {
		const char *keyword;
		int result;

		parser->marked_read = false;
		skip_whitespace(parser);
		if (*parser->at == '\0')
			return 0;
		keyword = read_word(parser, false);
		if (!keyword)
			return syntax_error(parser, "expected type, method or error");
		result = read_member(parser, keyword);
		if (result < 0)
			return result;
	}
}

static int resolve(struct parser *parser, struct idl_type *type, unsigned int depth)
{
	if (type->kind == IDL_NAMED) {
		for (size_t i = 0; i < parser->idl->definition_count && !type->named; i++)
			if (strcmp(parser->idl->definitions[i].name, type->name) == 0)
				type->named = &parser->idl->definitions[i].type;
		if (!type->named)
			return fault_set(parser->fault, -EINVAL, "type %.64s is not defined",
					 type->name);
	}
	for (size_t i = 0; type->kind == IDL_STRUCT && i < type->field_count; i++) {
		const int result = resolve(parser, &type->fields[i].type, depth + 1);

		if (result < 0)
			return result;
	}
	return 0;
}

/* Return the nesting depth of a type. A depth above TYPE_DEPTH_MAX is treated as recursion. */
static unsigned int nesting(const struct idl_type *type, unsigned int depth)
{
	unsigned int deepest = depth;

	if (depth > TYPE_DEPTH_MAX)
		return depth;
	if (type->kind == IDL_NAMED)
		return nesting(type->named, depth + 1);
	for (size_t i = 0; type->kind == IDL_STRUCT && i < type->field_count; i++) {
		deepest = MAX_OF(deepest, nesting(&type->fields[i].type, depth + 1));
		if (deepest > TYPE_DEPTH_MAX)
			break;
	}
	return deepest;
}

static int resolve_all(struct parser *parser)
{
	struct idl *idl = parser->idl;
	int result = 0;

	for (size_t i = 0; i < idl->definition_count && result == 0; i++)
		result = resolve(parser, &idl->definitions[i].type, 0);
	for (size_t i = 0; i < idl->method_count && result == 0; i++) {
		result = resolve(parser, &idl->methods[i].in, 0);
		if (result == 0)
			result = resolve(parser, &idl->methods[i].out, 0);
	}
	for (size_t i = 0; i < idl->error_count && result == 0; i++)
		result = resolve(parser, &idl->errors[i].parameters, 0);
	for (size_t i = 0; i < idl->definition_count && result == 0; i++)
		if (nesting(&idl->definitions[i].type, 0) > TYPE_DEPTH_MAX)
			result = fault_set(parser->fault, -EINVAL, "type %.64s contains itself",
					   idl->definitions[i].name);
	return result;
}

static void free_fields(struct idl_type *type)
{
	for (size_t i = 0; i < type->field_count; i++)
		free_fields(&type->fields[i].type);
	free(type->fields);
}

void idl_free(struct idl *idl)
{
	if (!idl)
		return;
	for (size_t i = 0; i < idl->definition_count; i++)
		free_fields(&idl->definitions[i].type);
	for (size_t i = 0; i < idl->method_count; i++) {
		free_fields(&idl->methods[i].in);
		free_fields(&idl->methods[i].out);
	}
	for (size_t i = 0; i < idl->error_count; i++)
		free_fields(&idl->errors[i].parameters);
	for (size_t i = 0; i < idl->word_count; i++)
		free(idl->words[i]);
	free(idl->words);
	free(idl->definitions);
	free(idl->methods);
	free(idl->errors);
	free(idl);
}

static void idl_freep(struct idl **idl)
{
	idl_free(*idl);
}

int idl_parse(const char *text, struct idl **out, struct fault *fault)
{
	cleanup(idl_freep) struct idl *idl = calloc(1, sizeof(*idl));
	struct parser parser = { .idl = idl, .at = text, .line = 1, .fault = fault };
	int result;

	if (!idl)
		return no_memory(&parser);
	result = read_interface(&parser);
	if (result == 0)
		result = resolve_all(&parser);
	if (result < 0)
		return result;
	*out = take(idl);
	return 0;
}

const char *idl_name(const struct idl *idl)
{
	return idl->name;
}

const struct idl_method *idl_method_find(const struct idl *idl, const char *name)
{
	for (size_t i = 0; i < idl->method_count; i++)
		if (strcmp(idl->methods[i].name, name) == 0)
			return &idl->methods[i];
	return NULL;
}

const struct idl_method *idl_method_at(const struct idl *idl, size_t index)
{
	return index < idl->method_count ? &idl->methods[index] : NULL;
}

const struct idl_error *idl_error_find(const struct idl *idl, const char *name)
{
	for (size_t i = 0; i < idl->error_count; i++)
		if (strcmp(idl->errors[i].name, name) == 0)
			return &idl->errors[i];
	return NULL;
}
