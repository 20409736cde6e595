/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "diagnosis.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

/* Sorts by object. Within an object, the sessions that get furthest come first. */
static int compare(const void *first, const void *second, void *owner)
{
	const struct diagnosis *a = *(struct diagnosis *const *)first;
	const struct diagnosis *b = *(struct diagnosis *const *)second;
	const enum scope scope = *(enum scope *)owner;

	return strcmp(a->objects[scope], b->objects[scope]) ?: (int)b->symptom - (int)a->symptom;
}

static bool can_cause(enum scope scope, enum symptom symptom)
{
	switch (symptom) {
	case SYMPTOM_REFUSED:
	case SYMPTOM_LOGIN_FAILS:
	case SYMPTOM_CLOSED_BY_TARGET:
	case SYMPTOM_WINDOW_CLOSED:
		return scope != SCOPE_INTERFACE; /* it has carried the target's response */
	case SYMPTOM_INTERFACE:
	case SYMPTOM_CARRIER_FLAPS:
	case SYMPTOM_NONE:
		return false;
	default:
		return true;
	}
}

/* @sessions are all those that use one object. */
static void consider_object(struct diagnosis **sessions, size_t count, enum scope scope)
{
	size_t explained = 0, gained = 0;

	if (!*sessions[0]->objects[scope] || !can_cause(scope, sessions[0]->symptom))
		return;
	while (explained < count && sessions[explained]->symptom == sessions[0]->symptom)
		explained++;
	for (size_t i = 0; i < explained; i++)
		gained += explained > sessions[i]->explained;
	/* One of several sessions shows nothing about their target, controller or interface. */
	if (gained == 1 && count > 1 && scope != SCOPE_PORTAL)
		return;
	for (size_t i = 0; i < explained; i++)
		if (explained > sessions[i]->explained) {
			sessions[i]->explained = explained;
			sessions[i]->scope = scope;
		}
}

void diagnose(struct diagnosis **sessions, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (sessions[i]->symptom == SYMPTOM_INTERFACE ||
		    sessions[i]->symptom == SYMPTOM_CARRIER_FLAPS)
			sessions[i]->scope = SCOPE_INTERFACE;
	for (enum scope scope = SCOPE_PORTAL; scope < SCOPE_COUNT; scope++) {
		qsort_r(sessions, count, sizeof(*sessions), compare, &scope);
		for (size_t first = 0, end = 0; first < count; first = end) {
			while (end < count && strcmp(sessions[end]->objects[scope],
						     sessions[first]->objects[scope]) == 0)
				end++;
			consider_object(sessions + first, end - first, scope);
		}
	}
}
