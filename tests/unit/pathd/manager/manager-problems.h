/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Access to the list of problems that GetStatus returns. */
#pragma once

#include "core/conditions.h"
#include "core/describe.h"
#include "manager-fixture.h"

static inline struct json_object *problems_of(struct fixture *fixture)
{
	struct manager_status status;
	size_t omitted;

	manager_status(fixture->manager, &status);
	return manager_describe_problems(fixture->manager, &status, &omitted,
					 &(const char *){ NULL });
}

static inline const char *overall_state(struct fixture *fixture)
{
	struct manager_status status;
	const char *state;
	size_t omitted;

	manager_status(fixture->manager, &status);
	fixture_count(manager_describe_problems(fixture->manager, &status, &omitted, &state), "");
	return state;
}

static inline size_t problem_count(struct fixture *fixture)
{
	return fixture_count(problems_of(fixture), "");
}

/** Returns a member of a problem as text, or "". The text is valid until the next call. */
static inline const char *problem_field(struct fixture *fixture, size_t index, const char *member)
{
	char path[64];

	snprintf(path, sizeof(path), "/%zu/%s", index, member);
	return fixture_json_field(problems_of(fixture), path);
}

/** Counts the sessions in the problems that no acknowledgement is offered for. */
static inline size_t reported_sessions(struct fixture *fixture)
{
	size_t count = 0;
	char path[64];

	for (size_t i = 0; i < problem_count(fixture); i++) {
		snprintf(path, sizeof(path), "/%zu/sessions", i);
		if (strcmp(problem_field(fixture, i, "manual"), "false") == 0)
			count += fixture_count(problems_of(fixture), path);
	}
	return count;
}
