/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Conversion of errors to JSON for Varlink replies. */
#pragma once

#include "base/fault.h"

#include "util/json-members.h"

/** fault_json - convert @fault to an object of the interface's Fault type. */
struct json_object *fault_json(const char *what, const struct fault *fault);

/**
 * fault_parameters - build the parameters of the Varlink error for @fault.
 * @kind: the object type, such as "map"
 */
struct json_object *fault_parameters(const char *kind, const char *what, const struct fault *fault);
