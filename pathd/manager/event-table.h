/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What the journal's catalog says of events. libc only: it is read at build, too. */
#pragma once

#include <stddef.h>

/** Events that no state tells; each has a row. */
enum event {
	EVENT_OF_STATE, /* has one if its noun and the state that it went to have */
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
	const char *noun;    /* with EVENT_OF_STATE, as ->to; else NULL */
	const char *to;
	const char *name;    /* for programs, never changed: "map-queueing" */
	const char *id;      /* MESSAGE_ID: 32 hex digits */
	const char *subject; /* as the catalog has them: @PATHD_OBJECT@ is the object's name */
	const char *help;
};

/** event_row - NULL: the catalog does not have it. @to: may be NULL */
const struct event_row *event_row(enum event event, const char *noun, const char *to);

/** event_row_at - the table; NULL behind its end. */
const struct event_row *event_row_at(size_t index);
