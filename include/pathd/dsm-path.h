/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The life of a path (one LUN on one session): when it is probed, checked, admitted to I/O, failed,
 * held back. Events in, a mask of things to do out; the manager does them and logs the reason.
 *
 * A path carries I/O only while dsm_path_in_service() says so, and only on ->nexus.
 * Time comes with each event; sleep until ->wake_ms (if ->has_wake) and send TICK.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "pathd/dsm-unit.h"
#include "pathd/dsm-verdict.h"

enum dsm_path_state {
	DSM_PATH_DOWN,         /* no session nexus */
	DSM_PATH_PROBING,      /* bring-up runs on this nexus; not yet known who it is */
	DSM_PATH_VERIFYING,    /* identity known on this nexus, a check runs before it may return */
	DSM_PATH_USABLE,       /* carries I/O */
	DSM_PATH_STANDBY,      /* in service as ghost: answers, but its port group takes no I/O */
	DSM_PATH_MARGINAL,     /* works, but held back; in service if nothing else is */
	DSM_PATH_FAILED,       /* nexus up, but it may carry no I/O; checked again at wake_ms */
	DSM_PATH_ADMIN_FAILED, /* by the administrator's word; survives reconnects */
	DSM_PATH_REMOVED,      /* over: free the object; a LUN that is there later is a new path */
};

/** Why it is in its state; for people and events. */
enum dsm_path_reason {
	DSM_PATH_REASON_NONE,             /* usable, nothing to tell */
	DSM_PATH_REASON_NEW,              /* never had a nexus */
	DSM_PATH_REASON_NEXUS_LOST,       /* session lost its connection */
	DSM_PATH_REASON_CONNECTED,        /* new nexus, bring-up needed */
	DSM_PATH_REASON_IDENTITY_CHECK,   /* target hinted that the unit may be another one */
	DSM_PATH_REASON_PROBE_FAILED,     /* bring-up ended with an error, see ->error */
	DSM_PATH_REASON_IO_FAILED,        /* a command's end said so, see ->rule */
	DSM_PATH_REASON_CHECK_FAILED,     /* periodic or return check failed, see ->rule */
	DSM_PATH_REASON_LUN_GONE,         /* this path does not map the LUN any more */
	DSM_PATH_REASON_GROUP_STANDBY,
	DSM_PATH_REASON_GROUP_UNAVAILABLE, /* ALUA unavailable or offline */
	DSM_PATH_REASON_GROUP_TRANSITION,
	DSM_PATH_REASON_NOT_OWNER,        /* STANDBY: reads and writes are refused, see ->not_owner */
	DSM_PATH_REASON_FLAPPING,         /* failed too often in the window */
	DSM_PATH_REASON_ERROR_RATE,       /* too many counted errors in the window */
	DSM_PATH_REASON_ADMIN,
	DSM_PATH_REASON_IDENTITY_CHANGED, /* REMOVED: another unit answers here */
	DSM_PATH_REASON_BLOCK_SIZE_CHANGED, /* REMOVED */
	DSM_PATH_REASON_SESSION_REMOVED,  /* REMOVED: logout or LUN deleted from the session */
};

struct dsm_path_config {
	uint32_t verify_period_ms;      /* check of a usable path; default 5000; valid if verify */
	uint32_t retry_first_ms;        /* first check of a failed path; default 250 */
	uint32_t retry_max_ms;          /* back-off doubles up to this; default 5000 */
	uint32_t transition_poll_ms;    /* while its group is in transition; default 2000 */
	uint32_t marginal_window_ms;    /* default 60000 */
	uint32_t marginal_hold_ms;      /* default 60000 */
	uint16_t marginal_errors;       /* counted errors in it that hold it back; default 50 */
	uint8_t marginal_failures;      /* failures in it; default 5; 1 .. DSM_PATH_FAILURES_MAX */
	bool verify;                    /* default true */
	bool marginal;                  /* default true; false: never hold back */
};
#define DSM_PATH_FAILURES_MAX 16

extern const struct dsm_path_config dsm_path_defaults;

struct dsm_path {
	const struct dsm_path_config *config; /* of the daemon or the map; outlives the path */
	enum dsm_path_state state;
	enum dsm_path_reason reason;
	int error;                     /* positive errno behind PROBE_FAILED; else 0 */
	const struct dsm_rule *rule;   /* behind IO_FAILED, CHECK_FAILED; else NULL */
	uint64_t since_ms;             /* of state */
	bool has_wake;
	uint64_t wake_ms;              /* earliest thing to do; valid if has_wake */
	uint32_t slack_ms;             /* it may be done that much later, with other paths' */
	bool nexus_up;
	uint32_t nexus;                /* valid if nexus_up */
	bool has_unit;                 /* ->unit is valid: it was probed at least once */
	bool verified;                 /* ->unit was confirmed on this nexus */
	bool probe_out, check_out;     /* asked for, answer outstanding */
	bool probe_again;              /* an identity hint came while a probe was out */
	bool admin_failed;
	bool not_owner;                /* the unit is another controller's, until a read is answered */
	bool last_resort;              /* MARGINAL, but in service because no other path is */
	uint32_t retry_ms;             /* back-off of the next check */
	bool suspect;                  /* a command had trouble: a good check republishes it */
	enum dsm_path_state logged_state;   /* private: what the last DO_LOG was about */
	enum dsm_path_reason logged_reason; /* private */
	uint64_t probed_ms;            /* private: when the last probe was asked for */
	uint64_t verify_at_ms, retry_at_ms, release_at_ms, probe_at_ms; /* private; see ->timers */
	uint8_t timers;                /* private: mask of valid timers */
	uint8_t failure_count;         /* valid entries in failures_ms */
	uint64_t failures_ms[DSM_PATH_FAILURES_MAX]; /* most recent last */
	uint64_t errors_since_ms;
	uint32_t errors;               /* counted since errors_since_ms */
	struct dsm_unit unit;
};

enum dsm_path_event_kind {
	DSM_PATH_NEXUS_UP,        /* ->nexus */
	DSM_PATH_NEXUS_DOWN,
	DSM_PATH_PROBE_DONE,      /* ->unit, ->nexus */
	DSM_PATH_PROBE_FAILED,    /* ->error, ->nexus */
	DSM_PATH_CHECK_RESULT,    /* ->rule (NULL: GOOD) as classified for PROBE, ->other_unit, ->nexus */
	DSM_PATH_VERDICT,         /* a command ended: ->rule, ->path_failed, ->nexus */
	DSM_PATH_ALUA,            /* RTPG told: ->port */
	DSM_PATH_IDENTITY_HINT,   /* re-read the identity; ->before_io gates the path meanwhile */
	DSM_PATH_ASK,             /* check it now, if it is in service */
	DSM_PATH_ADMIN_FAIL,
	DSM_PATH_ADMIN_REINSTATE, /* also releases a marginal path */
	DSM_PATH_OTHERS_CHANGED,  /* ->other_usable of the map changed */
	DSM_PATH_TICK,
	DSM_PATH_REMOVE,
};

struct dsm_path_event {
	enum dsm_path_event_kind kind;
	uint64_t now_ms;
	unsigned int other_usable;    /* other paths of the map in state USABLE; for every kind */
	uint32_t nexus;               /* answers from an older nexus are ignored */
	const struct dsm_unit *unit;
	const struct dsm_port *port;
	const struct dsm_rule *rule;
	int error;                    /* positive errno */
	bool path_failed;             /* VERDICT: the plane took the path out by itself */
	bool before_io;
	bool other_unit;              /* it did not say that it is ->unit */
};

/** What to do; bits, in this order when several are set. */
enum dsm_path_todo {
	DSM_PATH_DO_WITHDRAW = 1 << 0,  /* out of the published table, now */
	DSM_PATH_DO_PROBE = 1 << 1,     /* run dsm_probe on ->nexus, answer PROBE_DONE or _FAILED */
	/* Is it ready, and still ->unit? Do reads work, if ->not_owner? Answer CHECK_RESULT. */
	DSM_PATH_DO_CHECK = 1 << 2,
	DSM_PATH_DO_ADMIT = 1 << 3,     /* into the published table, with state and ->unit.port */
	DSM_PATH_DO_UPDATE = 1 << 4,    /* in the table already, but its entry changed */
	DSM_PATH_DO_RESIZE = 1 << 5,    /* ->unit has a new capacity: map follows or refuses */
	DSM_PATH_DO_PG_REFRESH = 1 << 6, /* RTPG for the unit, answer with ALUA to all its paths */
	DSM_PATH_DO_SCAN = 1 << 7,      /* REPORT LUNS on the session */
	DSM_PATH_DO_LOG = 1 << 8,       /* state or reason changed: one line, one event */
	DSM_PATH_DO_END = 1 << 9,       /* REMOVED: unlink and free the object */
};

/** @config: see struct dsm_path; must outlive @path. State DOWN, reason NEW. */
void dsm_path_init(struct dsm_path *path, const struct dsm_path_config *config, uint64_t now_ms);

/**
 * dsm_path_handle - feed one event.
 *
 * Returns a mask of enum dsm_path_todo. Total: an event that does not fit the state does nothing.
 * A path whose identity or block size changed goes to REMOVED and never comes back.
 */
uint32_t dsm_path_handle(struct dsm_path *path, const struct dsm_path_event *event);

/**
 * dsm_path_retime - ->config is another, or says something else: no test comes later than it allows, and
 * periodic ones begin or end. Only ->wake_ms and what goes with it change.
 */
void dsm_path_retime(struct dsm_path *path, uint64_t now_ms);

/** May it be in the published table? True for USABLE, STANDBY, and MARGINAL as last resort. */
bool dsm_path_in_service(const struct dsm_path *path);
/** May reads and writes be sent on it? In service and its port group is active. */
bool dsm_path_carries_io(const struct dsm_path *path);

/** Returns whether a probe is running or scheduled, so that ->unit may be about to change. */
bool dsm_path_probe_pending(const struct dsm_path *path);

/** "usable", "admin-failed", … as shown by pathctl. */
const char *dsm_path_state_name(enum dsm_path_state state);
/** A phrase for people: "connection lost". */
const char *dsm_path_reason_text(enum dsm_path_reason reason);
