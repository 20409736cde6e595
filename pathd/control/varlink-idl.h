/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Parser for Varlink interface descriptions. The daemon parses the same text that it serves to
 * clients and uses the result to validate calls (tests also validate replies). The interface file
 * is therefore the only definition of a method's parameters.
 * Source: https://varlink.org/Interface-Definition
 */
#pragma once

#include <stddef.h>

#include "base/fault.h"

struct json_object;
struct idl;

#define IDL_ALLOWED_MAX 200 /* buffer size for a list of allowed values */
#define IDL_PARAMETER_MAX 96

enum idl_kind {
	IDL_BOOL,
	IDL_INT,
	IDL_FLOAT,
	IDL_STRING,
	IDL_OBJECT, /* any JSON object */
	IDL_STRUCT, /* see fields */
	IDL_ENUM,   /* see fields; only their names are used */
	IDL_NAMED,  /* a type defined in the interface */
};

struct idl_field;

struct idl_type {
	enum idl_kind kind;
	bool optional;          /* ?T: may be missing or null */
	bool array;             /* []T; kind, fields and named describe the elements */
	bool map;               /* [string]T */
	bool optional_elements; /* []?T */
	struct idl_field *fields;
	size_t field_count;
	const char *name;             /* of a named type */
	const struct idl_type *named; /* the definition that name refers to */
};

struct idl_field {
	const char *name;
	struct idl_type type;
};

/** A method. Its input and output parameters are both structs. */
struct idl_method {
	const char *name;
	struct idl_type in;
	struct idl_type out;
	bool marked_read; /* its comment contains the tag [read] */
};

/** An error and its parameters. */
struct idl_error {
	const char *name;
	struct idl_type parameters;
};

/**
 * idl_parse - parse an interface description.
 * @out: free it with idl_free(); unchanged on failure
 *
 * A type may be used before its definition, but must not be recursive.
 *
 * Returns 0, -ENOMEM, or -EINVAL with the line number or the offending type in @fault.
 */
int idl_parse(const char *text, struct idl **out, struct fault *fault);

/** idl_free - free a parsed description. NULL is allowed. */
void idl_free(struct idl *idl);

/** idl_name - return the name of the interface. */
const char *idl_name(const struct idl *idl);

/** idl_method_find - look up a method by name. Returns NULL if there is none. */
const struct idl_method *idl_method_find(const struct idl *idl, const char *name);

/** idl_method_at - return the method at @index, or NULL past the last. */
const struct idl_method *idl_method_at(const struct idl *idl, size_t index);

/** idl_error_find - look up an error by name. Returns NULL if there is none. */
const struct idl_error *idl_error_find(const struct idl *idl, const char *name);

/** The reason why idl_check() failed. */
struct idl_violation {
	char parameter[IDL_PARAMETER_MAX]; /* such as paths[2].weight */
	char allowed[IDL_ALLOWED_MAX];     /* valid values, separated by ", "; may be "" */
	char reason[160];
};

/**
 * idl_check - validate @object against the struct @type. A NULL @object means no parameters.
 *
 * It rejects unknown and missing members, wrong types, invalid enum values, integers above
 * INT64_MAX and strings that contain a NUL.
 *
 * Returns 0, or -EINVAL with the details in @violation.
 */
int idl_check(const struct idl_type *type, struct json_object *object,
	      struct idl_violation *violation);
