/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Builds valid replies from partial JSON, using the interface description to fill in the rest. */
#pragma once

struct idl;
struct json_object;

/**
 * example_list - build the list that @method returns.
 * @text: a JSON array of objects
 *
 * Missing mandatory members are added as empty, 0, false, or the first enum value.
 */
struct json_object *example_list(const struct idl *idl, const char *method, const char *text);
