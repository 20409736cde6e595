/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The journal catalog entries for events. This module depends only on libc, because doc-texts.c
 * also uses it at build time.
 */
#pragma once

#include <stddef.h>

/** Event types. Each one except EVENT_STATE_CHANGE has exactly one row in the table. */
enum event {
	EVENT_STATE_CHANGE, /* a state change; the row, if any, is found by noun and new state */
	EVENT_LUN_OUT_OF_SPACE,
	EVENT_LUN_SPACE_LOW,
	EVENT_LUN_FAILURE_PREDICTED,
	EVENT_LUN_MEDIUM_ERROR,
	EVENT_LUN_RESERVATION_CONFLICT,
	EVENT_LUN_WRITE_PROTECTED,
	EVENT_LUN_WRITABLE,
	EVENT_LUN_SHRUNK,
	EVENT_LUN_WWID_CHANGED,
	EVENT_LUN_IDENTITY_ACCEPTED,
	EVENT_LUN_SKIPPED,
	EVENT_LUN_DUPLICATE_WWID,
	EVENT_LUN_USED_OUTSIDE_MAP,
	EVENT_PATH_MISMATCH,
	EVENT_IO_STALLED,
	EVENT_COMMAND_REJECTED,
	EVENT_IO_FAILED,
	EVENT_FILE_SYSTEM_STOPPED,
	EVENT_PATH_SLOW,
	EVENT_WRITE_DRAIN_TIMEOUT,
	EVENT_MAP_LOAD_FAILED,
	EVENT_MAP_CHANGED_EXTERNALLY,
	EVENT_MAP_CLIENT_LIMIT,
	EVENT_PORT_GROUP_SWITCHED,
	EVENT_PORT_GROUP_SWITCH_FAILED,
	EVENT_ALUA_REQUIRED,
	EVENT_SELECTOR_REFUSED,
	EVENT_PORT_GROUP_CONTENDED,
	EVENT_CACHE_NOT_FLUSHED,
	EVENT_LUN_UNSUPPORTED,
	EVENT_LUN_SCAN_FAILED,
	EVENT_LUN_REASSIGNED,
	EVENT_WWID_MISMATCH,
	EVENT_TARGET_SHARES_LUNS,
	EVENT_TARGET_PORTAL_ADDED,
	EVENT_TARGET_PORTAL_REPLACED,
	EVENT_DISCOVERY_ENTRY_INVALID,
	EVENT_SESSION_FLAPPING,
	EVENT_PROTOCOL_DEVIATION,
	EVENT_LARGE_TRANSFERS_FAIL,
	EVENT_INITIATOR_NAME_CONFLICT,
	EVENT_SESSION_NOT_ADOPTED,
	EVENT_SESSION_REINSTATED_ELSEWHERE,
	EVENT_PREVIOUS_LOGIN_SETTINGS_USED,
	EVENT_KEY_PREEMPTED,
	EVENT_STATE_NOT_STORED,
	EVENT_NODE_FENCED,
	EVENT_NOT_RESERVED,
	EVENT_FOREIGN_KEY,
	EVENT_PREEMPT_REMOVES_ALL_KEYS,
	EVENT_FENCE_UNRELIABLE,
	EVENT_LOCAL_SHORTAGE,
	EVENT_CONFLICTING_SERVICE,
	EVENT_CONFIGURATION_INVALID,
	EVENT_INCIDENT_BEGUN,
	EVENT_INCIDENT_EXTENDED,
	EVENT_INCIDENT_ENDED,
	EVENT_COUNT,
};

struct event_row {
	enum event event;
	const char *noun; /* ->noun and ->to are set only for EVENT_STATE_CHANGE */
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
