/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The journal catalog entries for events. This module depends only on libc, because event-texts.c
 * also uses it at build time.
 */
#pragma once

#include <stddef.h>

/** Event types. Each one except EVENT_STATE_CHANGE has exactly one row in the table. */
enum event {
	EVENT_OF_STATE, /* a state change; the row, if any, is found by noun and new state */
	EVENT_UNIT_FULL,
	EVENT_UNIT_FILLS,
	EVENT_UNIT_HEALTH,
	EVENT_UNIT_MEDIUM,
	EVENT_UNIT_RESERVED,
	EVENT_UNIT_WELL,
	EVENT_UNIT_REPLACED,
	EVENT_UNIT_LEFT_OUT,
	EVENT_UNIT_LOOKALIKE,
	EVENT_UNIT_SHARED,
	EVENT_PATH_MISMATCH,
	EVENT_WRITE_DRAIN_TIMEOUT,
	EVENT_MAP_NOT_MADE,
	EVENT_MAP_CROWDED,
	EVENT_MAP_UNPROTECTED,
	EVENT_PORT_GROUP_SWITCHED,
	EVENT_PORT_GROUP_SWITCH_FAILED,
	EVENT_PORT_GROUP_CONTENDED,
	EVENT_PATH_TIMEOUT_EXTENDED,
	EVENT_CACHE_NOT_FLUSHED,
	EVENT_LUN_UNSUPPORTED,
	EVENT_LUN_SCAN_FAILED,
	EVENT_LUN_REASSIGNED,
	EVENT_WWID_MISMATCH,
	EVENT_TARGET_SHARES_LUNS,
	EVENT_SESSION_FLAPPING,
	EVENT_INITIATOR_NAME_CONFLICT,
	EVENT_SESSION_NOT_ADOPTED,
	EVENT_SESSION_REINSTATED_ELSEWHERE,
	EVENT_PREVIOUS_LOGIN_SETTINGS_USED,
	EVENT_RESERVATION_KEY_CHANGED,
	EVENT_FENCED_NODE_REGISTERED,
	EVENT_MISSING_LUN_SKIPPED,
	EVENT_NEIGHBOUR,
	EVENT_CONFIG_REFUSED,
	EVENT_COUNT,
};

struct event_row {
	enum event event;
	const char *noun;    /* ->noun and ->to are set only for EVENT_STATE_CHANGE */
	const char *to;
	const char *name;    /* stable name for programs: "map-queueing" */
	const char *id;      /* MESSAGE_ID: 32 hex digits */
	const char *subject; /* catalog text; @PATHD_OBJECT@ stands for the object's name */
	const char *help;
};

/** event_row - look up an event. @to may be NULL. Returns NULL if the catalog has no entry. */
const struct event_row *event_row(enum event event, const char *noun, const char *to);

/** event_row_at - return the row at @index, or NULL if @index is beyond the end of the table. */
const struct event_row *event_row_at(size_t index);
