/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Validate the manager's JSON output against org.pathd.varlink. */
#pragma once

#include <stddef.h>

struct json_object;

/**
 * fixture_check_interface - check that each object in @list has exactly the declared members.
 * @field: zero-based index of the list among the output parameters of @method
 *
 * Releases @list and returns the number of objects in it. Fails the test if an object does not
 * match the interface.
 */
size_t fixture_check_interface(const char *method, size_t field, struct json_object *list);
