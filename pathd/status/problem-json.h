/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Converts problems to the types of org.pathd.varlink, and reads them from stored incidents. */
#pragma once

#include "problem.h"

struct json_object;

/** Returns the value of the member `io` for @io, or "" if the member is omitted. */
const char *problem_io_name(enum problem_io io);

/** Returns a new Problem. */
struct json_object *problem_describe(const struct problem *problem);
/** Returns a new Problem, without the start time and the effects. */
struct json_object *problem_describe_diagnosis(const struct problem *problem);

/**
 * problem_read - return a new problem with the diagnosis and the `io` of the Incident @incident.
 *
 * It has no sessions, volumes or start time. A cause or event that only a later version of pathd
 * knows is omitted, and an unknown kind is read as PROBLEM_NODE.
 */
struct problem *problem_read(struct json_object *incident);
enum problem_io problem_read_io(struct json_object *incident);
