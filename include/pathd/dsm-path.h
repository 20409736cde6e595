/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * State machine of a path (one LUN on one session). It decides when the path is probed, checked,
 * enabled for I/O, failed or declared marginal. Each event returns a mask of actions, which the
 * manager performs and logs.
 *
 * A path may handle I/O only while dsm_path_in_service() is true, and only on ->nexus. Each event
 * carries the current time. If ->has_wake is set, the caller sends DSM_PATH_TICK at ->wake_ms.
 */
#pragma once

#include <stdint.h>

#include "pathd/dsm-lun.h"
#include "pathd/dsm-verdict.h"

enum dsm_path_state {
	DSM_PATH_DOWN,         /* the session is not connected */
	DSM_PATH_PROBING,      /* being probed on this nexus; LUN not yet identified */
	DSM_PATH_VERIFYING,    /* LUN identified on this nexus; checked before reuse */
	DSM_PATH_USABLE,       /* handles I/O */
	DSM_PATH_STANDBY,      /* in service as a ghost path: responds, but accepts no I/O */
	DSM_PATH_MARGINAL,     /* works, but is in service only if no other path is */
	DSM_PATH_FAILED,       /* connected, but unusable; checked again at wake_ms */
	DSM_PATH_ADMIN_FAILED, /* failed by the administrator; survives reconnects */
	DSM_PATH_REMOVED,      /* final: free it; a LUN that reappears gets a new path */
};

/** Why a path is in its state. Used in messages and events. */
enum dsm_path_reason {
	DSM_PATH_REASON_NONE,           /* usable */
	DSM_PATH_REASON_NEW,            /* never connected */
	DSM_PATH_REASON_NEXUS_LOST,     /* the session lost its connection */
	DSM_PATH_REASON_CONNECTED,      /* new nexus; must be probed */
	DSM_PATH_REASON_IDENTITY_CHECK, /* the target reported that the LUN may have changed */
	DSM_PATH_REASON_PROBE_FAILED,   /* see ->error */
	DSM_PATH_REASON_IO_FAILED,      /* an I/O command failed, see ->rule */
	DSM_PATH_REASON_STUCK,          /* it completed nothing while another path worked */
	DSM_PATH_REASON_CHECK_FAILED,   /* periodic or recovery check failed, see ->rule */
	DSM_PATH_REASON_TEST_FAILED,    /* the transfer test failed, see ->rule */
	DSM_PATH_REASON_LUN_GONE,       /* the LUN is no longer mapped on this path */
	DSM_PATH_REASON_DISK_DELETED,   /* another program has deleted its SCSI device */
	DSM_PATH_REASON_GROUP_STANDBY,
	DSM_PATH_REASON_GROUP_UNAVAILABLE, /* ALUA unavailable or offline */
	DSM_PATH_REASON_GROUP_TRANSITION,
	DSM_PATH_REASON_NOT_OWNER,  /* STANDBY: I/O is refused, see ->not_owner */
	DSM_PATH_REASON_FLAPPING,   /* too many failures in marginal_window_ms */
	DSM_PATH_REASON_ERROR_RATE, /* too many errors in marginal_window_ms */
	DSM_PATH_REASON_ADMIN,
	DSM_PATH_REASON_IDENTITY_CHANGED,   /* REMOVED: the LUN's WWID changed */
	DSM_PATH_REASON_BLOCK_SIZE_CHANGED, /* REMOVED */
	DSM_PATH_REASON_SESSION_REMOVED,    /* REMOVED: logout or LUN deleted from the session */
};

struct dsm_path_config {
	uint32_t verify_period_ms;   /* check interval if ->verify is set; default 5000 */
	uint32_t retry_first_ms;     /* delay before rechecking a failed path; default 250 */
	uint32_t retry_max_ms;       /* that delay doubles up to this; default 5000 */
	uint32_t transition_poll_ms; /* poll interval in an ALUA transition; default 2000 */
	uint32_t marginal_window_ms; /* window for the two limits below; default 60000 */
	uint32_t marginal_hold_ms;   /* how long a path stays marginal; default 60000 */
	uint16_t marginal_errors;    /* errors that cause MARGINAL; default 50 */
	/* Failures that cause MARGINAL: 1 .. DSM_PATH_FAILURES_MAX, default 5. */
	uint8_t marginal_failures;
	bool verify;   /* check periodically; default true */
	bool marginal; /* false: never declare marginal; default true */
};
#define DSM_PATH_FAILURES_MAX 16

extern const struct dsm_path_config dsm_path_defaults;

struct dsm_path {
	const struct dsm_path_config *config; /* global or per map; must outlive the path */
	enum dsm_path_state state;
	enum dsm_path_reason reason;
	int error;                   /* positive errno of a failed probe, otherwise 0 */
	const struct dsm_rule *rule; /* of the failed I/O or check, otherwise NULL */
	bool has_wake;
	uint64_t wake_ms;  /* earliest timer; valid if has_wake */
	uint32_t slack_ms; /* allowed delay, to batch it with other paths */
	bool nexus_up;
	uint32_t nexus;                            /* valid if nexus_up */
	bool has_lun;                              /* ->lun is valid: probed at least once */
	bool verified;                             /* ->lun was confirmed on this nexus */
	bool probe_outstanding, check_outstanding; /* requested; the result is outstanding */
	bool probe_again;                          /* the LUN may have changed during the probe */
	bool admin_failed;
	bool not_owner;    /* another controller owns the LUN; cleared by a successful read */
	bool needs_test;   /* failed under I/O, and has not passed a transfer test since */
	bool last_resort;  /* MARGINAL, but in service as no other path is usable */
	uint32_t retry_ms; /* backoff before the next check */
	enum dsm_path_reason verdict;     /* private: why it had failed before it lost its nexus */
	enum dsm_path_state logged_state; /* private: as of the last DO_LOG */
	enum dsm_path_reason logged_reason; /* private */
	uint64_t probed_ms;                 /* private: when the last probe was requested */
	uint64_t read_at_ms;                /* private: see dsm_path_schedule_read() */
	uint64_t verify_at_ms, retry_at_ms, release_at_ms, probe_at_ms; /* private; see ->timers */
	uint8_t timers;                              /* private: mask of running timers */
	uint8_t failure_count;                       /* valid entries in failures_ms */
	uint64_t failures_ms[DSM_PATH_FAILURES_MAX]; /* most recent last */
	uint64_t errors_since_ms;
	uint32_t errors; /* errors since errors_since_ms */
	struct dsm_lun lun;
};

enum dsm_path_event_kind {
	DSM_PATH_NEXUS_UP, /* ->nexus */
	DSM_PATH_NEXUS_DOWN,
	DSM_PATH_PROBE_DONE,   /* ->lun, ->nexus */
	DSM_PATH_PROBE_FAILED, /* ->error, ->nexus */
	/* ->rule (NULL: GOOD) for DSM_COMMAND_PROBE, ->other_lun, ->test_failed, ->nexus */
	DSM_PATH_CHECK_RESULT,
	DSM_PATH_IO_RESULT,     /* a command completed: ->rule, ->path_failed, ->nexus */
	DSM_PATH_STUCK,         /* it completes nothing, although another path works */
	DSM_PATH_DISK_DELETED,  /* its SCSI device is gone; the next probe creates a new one */
	DSM_PATH_ALUA,          /* new RTPG data: ->port */
	DSM_PATH_IDENTITY_HINT, /* reread the WWID while I/O continues */
	DSM_PATH_CHECK_NOW,     /* check the path now if it is in service */
	DSM_PATH_ADMIN_FAIL,
	DSM_PATH_ADMIN_REINSTATE,     /* also clears the marginal state */
	DSM_PATH_OTHER_PATHS_CHANGED, /* ->other_usable of the map changed */
	DSM_PATH_TICK,
	DSM_PATH_REMOVE,
};

struct dsm_path_event {
	enum dsm_path_event_kind kind;
	uint64_t now_ms;
	unsigned int other_usable; /* other USABLE paths of the map; set in every event */
	uint32_t nexus;            /* results from an older nexus are ignored */
	const struct dsm_lun *lun;
	const struct dsm_port *port;
	const struct dsm_rule *rule;
	int error;        /* positive errno */
	bool path_failed; /* IO_RESULT: the data plane has already failed the path */
	bool other_lun;   /* the check did not confirm the WWID of the path's LUN */
	bool test_failed; /* the LUN is ready, and ->rule is the result of the transfer test */
};

/** Actions for the caller, as bits. If several are set, perform them in this order. */
enum dsm_path_todo {
	DSM_PATH_DO_WITHDRAW = 1 << 0, /* remove it from the published table immediately */
	DSM_PATH_DO_PROBE = 1 << 1,    /* run dsm_probe on ->nexus; send PROBE_DONE or _FAILED */
	/*
	 * Check that the LUN is ready and still matches ->lun, and, if ->not_owner, that reads
	 * work. If ->needs_test, also run a transfer test. Send CHECK_RESULT.
	 */
	DSM_PATH_DO_CHECK = 1 << 2,
	DSM_PATH_DO_ADMIT = 1 << 3,  /* add it to the published table, with state and ->lun.port */
	DSM_PATH_DO_UPDATE = 1 << 4, /* update its entry in the table */
	DSM_PATH_DO_RESIZE = 1 << 5, /* new capacity in ->lun: the map resizes or rejects it */
	DSM_PATH_DO_PG_REFRESH = 1 << 6, /* send RTPG, then DSM_PATH_ALUA to all paths of the LUN */
	DSM_PATH_DO_SCAN = 1 << 7,       /* send REPORT LUNS on the session */
	DSM_PATH_DO_LOG = 1 << 8,        /* state or reason changed: log it and emit an event */
	DSM_PATH_DO_END = 1 << 9,        /* REMOVED: unlink and free the object */
};

/** Initialize @path to state DOWN, reason NEW. @config must outlive @path. */
void dsm_path_init(struct dsm_path *path, const struct dsm_path_config *config);

/**
 * dsm_path_handle - process one event and return a mask of enum dsm_path_todo.
 *
 * An event that does not apply to the current state is ignored. If the WWID or block size has
 * changed, the path enters REMOVED permanently.
 */
uint32_t dsm_path_handle(struct dsm_path *path, const struct dsm_path_event *event);

/**
 * dsm_path_retime - apply a replaced or modified ->config to the timers.
 *
 * Moves checks forward that are now scheduled too late, and starts or stops periodic checks. Only
 * the timer fields change.
 */
void dsm_path_retime(struct dsm_path *path, uint64_t now_ms);

/** Whether @path may be in the published table: USABLE, STANDBY, or MARGINAL as last resort. */
bool dsm_path_in_service(const struct dsm_path *path);

/** Returns whether the path has failed and not recovered, even if it is being checked again. */
bool dsm_path_has_failed(const struct dsm_path *path);

/** Returns whether a probe is running or scheduled, so that ->lun may be about to change. */
bool dsm_path_probe_pending(const struct dsm_path *path);

/** Return the name that pathctl shows: "usable", "admin-failed", … */
const char *dsm_path_state_name(enum dsm_path_state state);
/** Return a human-readable phrase such as "connection lost". */
const char *dsm_path_reason_text(enum dsm_path_reason reason);

/**
 * dsm_path_schedule_read - return whether the current check should include an optional read.
 *
 * A path in service is also checked to poll for LUN changes. This limits its reads to one per
 * verify period. Every check of another path includes the read.
 */
bool dsm_path_schedule_read(struct dsm_path *path, uint64_t now_ms);
