/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "problem-list.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "util/memory.h"

#define PORTALS_NAMED_MAX 4
#define TEXT_SIZE 640

struct affected_sessions {
	const char *target; /* of the first one */
	const char *portals[PORTALS_NAMED_MAX + 1];
	size_t portal_count;
};

struct affected_maps {
	const char *last;
	bool alike; /* all have the same number of paths and of usable paths */
	struct problem_effect worst;
};

struct problem_draft {
	struct list node;
	struct hash_node by_key;
	struct problem *problem;      /* has the members that need no summary */
	struct problem_report report; /* the first one; its ->object and ->hint are invalid */
	char reason[400];
	size_t objects; /* the number of maps or paths that were merged */
	struct affected_sessions sessions;
	struct affected_maps maps;
	struct problem_disk worst_disk;
};

void problem_list_init(struct problem_list *list)
{
	list_init(&list->all);
	hash_init(&list->by_key);
}

/* ---- merging ---- */

static uint64_t key_of(const struct problem_report *report, const char *reason)
{
	const bool merges_objects = report->kind == PROBLEM_MAP || report->kind == PROBLEM_PATH ||
				    report->kind == PROBLEM_DISK;
	char key[2 * TEXT_SIZE];

	snprintf(key, sizeof(key), "%d\n%s\n%s\n%s\n%s", report->kind,
		 report->cause ? report->cause->name : "", report->hint,
		 merges_objects ? "" : report->object, report->any_reason ? "" : reason);
	return hash_text(key);
}

static struct problem_draft *draft_new(const struct problem_report *report, const char *reason)
{
	struct problem_draft *draft = memory_new(sizeof(*draft));
	struct problem *problem = problem_new(report->kind);

	problem->cause = report->cause;
	problem->event = report->event;
	problem->code = report->code;
	problem->manual = report->manual;
	problem->hint = text_copy(report->hint ?: "");
	draft->problem = problem;
	draft->report = *report;
	snprintf(draft->reason, sizeof(draft->reason), "%s", reason);
	return draft;
}

struct problem_draft *problem_add(struct problem_list *list, const struct problem_report *report,
				  const char *format, ...)
{
	struct problem_draft *draft;
	char reason[sizeof(draft->reason)];
	struct problem *problem;
	va_list arguments;
	uint64_t key;

	va_start(arguments, format);
	vsnprintf(reason, sizeof(reason), format, arguments);
	va_end(arguments);
	key = key_of(report, reason);
	draft = hash_entry(hash_first(&list->by_key, key), struct problem_draft, by_key);
	if (!draft) {
		draft = draft_new(report, reason);
		hash_put(&list->by_key, &draft->by_key, key);
		list_append(&list->all, &draft->node);
	}
	problem = draft->problem;
	draft->objects += draft->objects == 0 || strcmp(problem->object, report->object) != 0;
	snprintf(problem->object, sizeof(problem->object), "%s", report->object);
	if (report->since_us != 0)
		problem->since_us = MIN_OF(problem->since_us ?: UINT64_MAX, report->since_us);
	return draft;
}

static bool is_listed(const char *const *names, size_t count, const char *name)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(names[i], name) == 0)
			return true;
	return false;
}

void problem_add_session(struct problem_draft *draft, const struct problem_session *session)
{
	struct problem_sessions *all = &draft->problem->sessions;
	struct affected_sessions *sessions = &draft->sessions;

	if (problem_sessions_has(all, session->id))
		return;
	all->ids[session->id / 64] |= 1ULL << session->id % 64;
	all->count++;
	all->down += session->down;
	all->in_transition += session->in_transition;
	sessions->target = sessions->target ?: session->target;
	if (sessions->portal_count < ARRAY_SIZE(sessions->portals) &&
	    !is_listed(sessions->portals, sessions->portal_count, session->portal))
		sessions->portals[sessions->portal_count++] = session->portal;
}

void problem_add_map(struct problem_draft *draft, const struct problem_effect *effect)
{
	struct problem_volumes *all = &draft->problem->maps;
	struct affected_maps *maps = &draft->maps;
	const char *interface = effect->interface;

	/* The reports for one map are consecutive, except for the conditions of its paths. */
	if (maps->last == effect->map || problem_volumes_has(all, effect->map))
		return;
	maps->alike = all->count == 0 || (maps->alike && effect->paths == maps->worst.paths &&
					  effect->usable_paths == maps->worst.usable_paths);
	if (all->count > 0 && strcmp(maps->worst.interface ?: "", interface ?: "") != 0)
		interface = NULL;
	if (all->count == 0 || effect->io > maps->worst.io ||
	    (effect->io == maps->worst.io && effect->usable_paths < maps->worst.usable_paths))
		maps->worst = *effect;
	maps->worst.interface = interface;
	maps->last = effect->map;
	problem_volumes_add(all, effect->map);
}

void problem_add_disk(struct problem_draft *draft, const struct problem_disk *disk)
{
	if (draft->problem->disks.count == 0 || disk->io > draft->worst_disk.io)
		draft->worst_disk = *disk;
	problem_volumes_add(&draft->problem->disks, disk->name);
}

/* ---- summaries ---- */

/* Appends to @text, after @separator unless @text is empty. */
__attribute__((format(printf, 3, 4))) static void append(char text[TEXT_SIZE],
							 const char *separator, const char *format,
							 ...)
{
	size_t length = strlen(text);
	va_list arguments;

	snprintf(text + length, TEXT_SIZE - length, "%s", length > 0 ? separator : "");
	length = strlen(text);
	va_start(arguments, format);
	vsnprintf(text + length, TEXT_SIZE - length, format, arguments);
	va_end(arguments);
}

static void append_portals(char text[TEXT_SIZE], const struct affected_sessions *sessions)
{
	for (size_t i = 0; i < sessions->portal_count; i++)
		append(text, i == 0 ? " at " : ", ", "%s",
		       i < PORTALS_NAMED_MAX ? sessions->portals[i] : "...");
}

static void summarize_subject(const struct problem_draft *draft, struct problem *problem)
{
	const struct problem_report *report = &draft->report;
	const bool one_map = report->of_paths && problem->maps.count == 1;
	char what[TEXT_SIZE] = "", reason[TEXT_SIZE] = "";

	if (one_map) {
		problem->kind = PROBLEM_MAP;
		snprintf(problem->object, sizeof(problem->object), "%s", problem->maps.names[0]);
	}
	if (report->what)
		append(what, "", "%s", report->what);
	else if (draft->objects > 1)
		append(what, "", "%zu %ss", draft->objects, problem_kind_names[problem->kind]);
	else if (report->kind == PROBLEM_ARRAY)
		append(what, "", "array");
	else
		append(what, "", "%s %s", problem_kind_names[problem->kind], problem->object);
	if (draft->objects > 1 && report->any_reason && !report->of_paths)
		append(reason, "", "on %s, for example,",
		       problem->maps.names[0] ?: problem->disks.names[0]);
	append(reason, " ", "%s", draft->reason);
	/* The number of a controller or session does not show where it is. */
	if (one_map && report->kind != PROBLEM_MAP)
		append_portals(reason, &draft->sessions);
	else if (report->kind == PROBLEM_ARRAY || report->kind == PROBLEM_CONTROLLER ||
		 report->kind == PROBLEM_SESSION)
		append_portals(what, &draft->sessions);
	if (draft->objects > 1)
		*problem->object = '\0';
	problem->what = text_copy(what);
	problem->reason = text_copy(reason);
}

static void append_maps(char text[TEXT_SIZE], const struct affected_maps *maps, size_t count)
{
	const struct problem_effect *worst = &maps->worst;

	if (count == 1)
		append(text, "; ", "map %s", worst->map);
	else
		append(text, "; ", "%zu maps", count);
	if (worst->usable_paths > 0 && worst->usable_paths == worst->paths)
		append(text, " ", "%s affected", count == 1 ? "is" : "are");
	else if (worst->usable_paths == 0 && maps->alike)
		append(text, " ", "%s no usable path", count == 1 ? "has" : "have");
	else
		append(text, " ", "%s %s%zu of %zu paths", count == 1 ? "has" : "have",
		       maps->alike ? "" : "as few as ", worst->usable_paths, worst->paths);
}

static void append_disks(char text[TEXT_SIZE], const struct problem_disk *worst, size_t count)
{
	append(text, "; ", "on plain disk %s", worst->name);
	if (count > 1)
		append(text, " ", "and %zu more", count - 1);
	append(text, ", ", "%s", worst->io_text);
}

static void summarize_impact(const struct problem_draft *draft, struct problem *problem)
{
	const struct problem_effect *worst = &draft->maps.worst;
	const size_t down = problem->sessions.down;
	char text[TEXT_SIZE] = "";

	problem->io = MAX_OF(worst->io, draft->worst_disk.io);
	problem->io = MAX_OF(problem->io, draft->report.io);
	if (*draft->worst_disk.io_text)
		append_disks(text, &draft->worst_disk, problem->disks.count);
	if (*worst->io_text)
		append(text, "; on maps, ", "%s", worst->io_text);
	if (worst->interface && problem->kind == PROBLEM_INTERFACE &&
	    strcmp(worst->interface, problem->object) != 0)
		append(text, " ", "through %s", worst->interface);
	if (down == 1 && problem->maps.count == 0)
		append(text, "; ", "the session to %s is down", draft->sessions.target);
	else if (down > 0)
		append(text, "; ", "%zu %s down", down, down == 1 ? "session is" : "sessions are");
	if (problem->maps.count > 0 && worst->io != PROBLEM_IO_UNKNOWN && *worst->io_text)
		append_maps(text, &draft->maps, problem->maps.count);
	if (worst->may_fail_queue)
		append(text, "; ",
		       "`pathctl map set %s --no-path fail` fails the I/O and discards unwritten "
		       "data, until you repeat it with auto",
		       problem->maps.count == 1 ? worst->map : "MAP");
	problem->impact = text_copy(text);
}

void problem_list_finish(struct problem_list *list, struct list *out)
{
	struct problem_draft *draft;
	struct list others;

	list_init(&others);
	hash_clear(&list->by_key);
	while ((draft = list_pop(&list->all, struct problem_draft, node))) {
		summarize_subject(draft, draft->problem);
		summarize_impact(draft, draft->problem);
		list_append(problem_stops_io(draft->problem) ? out : &others,
			    &draft->problem->node);
		free(draft);
	}
	list_splice(out, &others);
}
