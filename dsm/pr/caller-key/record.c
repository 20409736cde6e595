/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The record of the caller's key: which key this host has, and what is known about each port. */
#include "internal.h"

bool dsm_caller_record_is_used(const struct dsm_caller_record *record)
{
	bool used = record->key != 0 || record->changing != 0;

	for (size_t i = 0; i < DSM_CALLER_PATHS_MAX; i++)
		used |= record->marks[i] != DSM_CALLER_UNMARKED;
	return used;
}

enum dsm_caller_mark caller_mark_of(const struct dsm_caller *caller, uint32_t port)
{
	for (size_t i = 0; i < DSM_CALLER_PATHS_MAX; i++)
		if (caller->record.ports[i] == port)
			return caller->record.marks[i];
	return DSM_CALLER_UNMARKED;
}

struct dsm_caller_path *caller_path_of(struct dsm_caller *caller, uint32_t port)
{
	caller_for_each_path(path, caller)
		if (path->port == port)
			return path;
	return NULL;
}

/* If the table is full, a port that is down gives way, and an unconfirmed one does so last. */
static size_t find_slot(struct dsm_caller *caller, uint32_t port)
{
	const struct dsm_caller_record *record = &caller->record;
	size_t slot = DSM_CALLER_PATHS_MAX;

	for (size_t i = 0; i < DSM_CALLER_PATHS_MAX; i++) {
		if (record->ports[i] == port)
			return i;
		if ((slot == DSM_CALLER_PATHS_MAX || record->marks[i] < record->marks[slot]) &&
		    !caller_path_of(caller, record->ports[i]))
			slot = i;
	}
	return slot % DSM_CALLER_PATHS_MAX;
}

void caller_mark(struct dsm_caller *caller, uint32_t port, enum dsm_caller_mark mark)
{
	size_t slot;

	if (caller_mark_of(caller, port) == mark)
		return;
	slot = find_slot(caller, port);
	caller->record.ports[slot] = mark == DSM_CALLER_UNMARKED ? 0 : port;
	caller->record.marks[slot] = (uint8_t)mark;
}

uint32_t caller_count_unconfirmed(const struct dsm_caller *caller)
{
	uint32_t count = 0;

	for (size_t i = 0; i < DSM_CALLER_PATHS_MAX; i++)
		count += caller->record.marks[i] == DSM_CALLER_UNCONFIRMED;
	return count;
}

bool caller_is_witness(const struct dsm_caller *caller, const struct dsm_caller_path *path)
{
	return path->key == DSM_CALLER_KEY_PRESENT &&
	       caller_mark_of(caller, path->port) == DSM_CALLER_ESTABLISHED;
}

void caller_demote_others(struct dsm_caller *caller, uint32_t sender)
{
	struct dsm_caller_record *record = &caller->record;

	for (size_t i = 0; i < DSM_CALLER_PATHS_MAX; i++)
		if (record->marks[i] == DSM_CALLER_ESTABLISHED && record->ports[i] != sender)
			record->marks[i] = DSM_CALLER_STALE;
	caller_for_each_path(path, caller)
		path->recheck = path->port != sender;
}

void caller_set_key(struct dsm_caller *caller, uint32_t sender, uint64_t key, uint8_t flags)
{
	struct dsm_caller_record *record = &caller->record;

	caller_demote_others(caller, sender);
	caller_for_each_path(path, caller) {
		if (path->port == sender)
			path->key = key ? DSM_CALLER_KEY_PRESENT : DSM_CALLER_KEY_DECLINED;
		else if (key != record->key || path->key != DSM_CALLER_KEY_PRESENT)
			path->key = DSM_CALLER_KEY_UNKNOWN;
		/* Another program may have left a key on it. */
		if (caller_mark_of(caller, path->port) == DSM_CALLER_UNMARKED)
			caller_mark(caller, path->port, DSM_CALLER_STALE);
	}
	if (sender)
		caller_mark(caller, sender, key ? DSM_CALLER_ESTABLISHED : DSM_CALLER_UNMARKED);
	if (key == 0 || record->key == 0)
		record->holder = record->type = 0;
	record->adopted = key != 0 && (record->adopted || !sender);
	record->key = key;
	record->flags = flags;
	record->changing = 0;
	caller->lun.current = false;
}

void caller_abandon_change(struct dsm_caller *caller)
{
	if (caller->record.changing)
		caller_mark(caller, caller->record.changing, DSM_CALLER_UNCONFIRMED);
	/* The removal of a first key sets the LUN's APTPL bit too, so it needs that key's flags. */
	if (caller->record.changing && caller->record.key == 0)
		caller->record.flags = caller->record.next_flags;
	caller->record.changing = 0;
}

void caller_drop_key(struct dsm_caller *caller)
{
	struct dsm_caller_record *record = &caller->record;

	caller_abandon_change(caller);
	caller_for_each_path(path, caller)
		if (caller_mark_of(caller, path->port) == DSM_CALLER_ESTABLISHED)
			caller_mark(caller, path->port, DSM_CALLER_UNMARKED);
	/* A port that is down keeps the key if the preempt was for that of an unfinished change. */
	caller_demote_others(caller, 0);
	record->key = record->holder = record->type = 0;
	record->adopted = false;
}

void caller_recheck_paths(struct dsm_caller *caller)
{
	caller_for_each_path(path, caller)
		path->recheck = true;
	caller->lun.current = false;
}
