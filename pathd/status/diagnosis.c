/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "diagnosis.h"

#include <stdlib.h>
#include <string.h>

/* Sorts by object. Within an object, the sessions that get furthest come first. */
static int compare(const void *first, const void *second, void *owner)
{
	const struct diagnosis *a = *(struct diagnosis *const *)first;
	const struct diagnosis *b = *(struct diagnosis *const *)second;
	const enum scope scope = *(enum scope *)owner;

	return strcmp(a->objects[scope], b->objects[scope]) ?: (int)b->assumed - (int)a->assumed;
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

/* Returns whether two of a portal's @sessions are silent, and @working may not have noticed yet. */
static bool may_be_silent(const struct diagnosis *working, struct diagnosis **sessions,
			  size_t count)
{
	const char *interface = working->objects[SCOPE_INTERFACE];
	size_t silent = 0;

	for (size_t i = 0; i < count && silent < 2; i++)
		silent += sessions[i]->symptom == SYMPTOM_NO_RESPONSE &&
			  (sessions[i]->is_recent || working->is_recent) &&
			  strcmp(sessions[i]->objects[SCOPE_INTERFACE], interface) == 0;
	return silent == 2;
}

/* An idle session notices a silent portal only at its next poll, and may miss a short outage. */
static void assume_silence(struct diagnosis **sessions, size_t count, enum scope scope)
{
	for (size_t i = 0; i < count; i++)
		if (sessions[i]->symptom == SYMPTOM_NONE &&
		    may_be_silent(sessions[i], sessions, count))
			sessions[i]->assumed = SYMPTOM_NO_RESPONSE;
}

/* @sessions are all those that use one object. */
static void consider_object(struct diagnosis **sessions, size_t count, enum scope scope)
{
	size_t explained = 0, gained = 0;

	if (!can_cause(scope, sessions[0]->assumed))
		return;
	while (explained < count && sessions[explained]->assumed == sessions[0]->assumed)
		explained++;
	for (size_t i = 0; i < explained; i++)
		gained += explained > sessions[i]->explained;
	/* One of several sessions shows nothing about a broader object. */
	if (gained == 1 && count > 1 && scope != SCOPE_PORTAL)
		return;
	for (size_t i = 0; i < explained; i++)
		if (explained > sessions[i]->explained) {
			sessions[i]->explained = explained;
			sessions[i]->scope = scope;
		}
}

/* ---- objects that consist of several targets ---- */

static const char *name_of(const struct diagnosis *session, enum scope scope)
{
	if (scope == SCOPE_CONTROLLER)
		return session->objects[SCOPE_PORT_GROUP];
	return session->objects[*session->objects[SCOPE_PORTAL] ? SCOPE_PORTAL : SCOPE_TARGET];
}

static struct diagnosis *first_of_chain(struct diagnosis *session)
{
	while (session->joined != session)
		session = session->joined = session->joined->joined;
	return session;
}

/* The session with the lowest name comes first, so that the order of the logins does not matter. */
static void join(struct diagnosis *a, struct diagnosis *b, enum scope scope)
{
	a = first_of_chain(a);
	b = first_of_chain(b);
	if (*name_of(a, scope) &&
	    (!*name_of(b, scope) || strcmp(name_of(a, scope), name_of(b, scope)) < 0))
		b->joined = a;
	else
		a->joined = b;
}

/* Gives sessions the same object of @scope if common objects of the scopes in @links connect them. */
static void merge_objects(struct diagnosis **sessions, size_t count, enum scope scope,
			  unsigned int links)
{
	for (size_t i = 0; i < count; i++)
		sessions[i]->joined = sessions[i];
	for (enum scope link = SCOPE_PORTAL; link < SCOPE_COUNT; link++) {
		if (!(links & 1U << link))
			continue;
		qsort_r(sessions, count, sizeof(*sessions), compare, &link);
		for (size_t i = 1; i < count; i++)
			if (*sessions[i]->objects[link] &&
			    strcmp(sessions[i]->objects[link], sessions[i - 1]->objects[link]) == 0)
				join(sessions[i], sessions[i - 1], scope);
	}
	for (size_t i = 0; i < count; i++)
		sessions[i]->objects[scope] = name_of(first_of_chain(sessions[i]), scope);
}

/* Calls @visit with the sessions of each known object of @scope. */
static void for_each_object(struct diagnosis **sessions, size_t count, enum scope scope,
			    void (*visit)(struct diagnosis **, size_t, enum scope))
{
	qsort_r(sessions, count, sizeof(*sessions), compare, &scope);
	for (size_t first = 0, end = 0; first < count; first = end) {
		const char *object = sessions[first]->objects[scope];

		while (end < count && strcmp(sessions[end]->objects[scope], object) == 0)
			end++;
		if (*object)
			visit(sessions + first, end - first, scope);
	}
}

void diagnose(struct diagnosis **sessions, size_t count)
{
	for (size_t i = 0; i < count; i++)
		sessions[i]->assumed = sessions[i]->symptom;
	merge_objects(sessions, count, SCOPE_CONTROLLER,
		      1U << SCOPE_PORTAL | 1U << SCOPE_PORT_GROUP);
	merge_objects(sessions, count, SCOPE_ARRAY,
		      1U << SCOPE_PORTAL | 1U << SCOPE_TARGET | 1U << SCOPE_ARRAY);
	for (size_t i = 0; i < count; i++)
		if (sessions[i]->symptom == SYMPTOM_INTERFACE ||
		    sessions[i]->symptom == SYMPTOM_CARRIER_FLAPS)
			sessions[i]->scope = SCOPE_INTERFACE;
	for_each_object(sessions, count, SCOPE_PORTAL, assume_silence);
	for (enum scope scope = SCOPE_PORTAL; scope < SCOPE_COUNT; scope++)
		for_each_object(sessions, count, scope, consider_object);
}
