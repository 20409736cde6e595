/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Converts problems to the types of org.pathd.varlink. */
#pragma once

#include "problem.h"

struct json_object;

/** Returns the value of the member `io` for @io, or "" if the member is omitted. */
const char *problem_io_name(enum problem_io io);

/** Returns a new Problem. */
struct json_object *problem_describe(const struct problem *problem);
/** Returns the members that a Problem has in common with an Incident. */
struct json_object *problem_describe_diagnosis(const struct problem *problem);
