/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Disposition of a completed SCSI command: what happens to the command, its path and its LUN. One
 * table of rules classifies the outcome, and the first match wins. Retry limits bound each rule's
 * action.
 *
 * Usage: fill in a struct dsm_outcome and get its rule from dsm_classify(). Pass the rule and the
 * command's counters to dsm_decide() and perform the step that it returns. Report rule->events to
 * the manager. GOOD status needs no call.
 *
 * Source: the rules use SPC-4 codes. The actions follow the kernel's scsi_decide_disposition() and
 * dm-multipath, and Microsoft's DsmInterpretError if that behaves better. The rules are in
 * dsm/errors/rules.c.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/fault.h"

#include "pathd/scsi-sense.h"

/** Command classes. They are bits, so that a rule can apply to several. */
enum dsm_command_class {
	DSM_COMMAND_READ = 1 << 0,
	DSM_COMMAND_WRITE = 1 << 1,      /* WRITE, UNMAP, WRITE SAME: repeatable, order matters */
	DSM_COMMAND_IDEMPOTENT = 1 << 2, /* SYNCHRONIZE CACHE, INQUIRY, …: safe to repeat */
	DSM_COMMAND_STATE = 1 << 3,      /* not repeatable: PR OUT, COMPARE AND WRITE */
	DSM_COMMAND_PROBE = 1 << 4,      /* pathd's own path checks and probes */
};
#define DSM_COMMAND_IO (DSM_COMMAND_READ | DSM_COMMAND_WRITE | DSM_COMMAND_IDEMPOTENT)
#define DSM_COMMAND_ANY (DSM_COMMAND_IO | DSM_COMMAND_STATE | DSM_COMMAND_PROBE)

/** Transport-level result of a command. */
enum dsm_transport {
	DSM_TRANSPORT_DELIVERED,     /* SCSI response received: status and sense are valid */
	DSM_TRANSPORT_NO_CONNECTION, /* never sent: no session, refused, no route */
	DSM_TRANSPORT_LOGIN_REFUSED, /* never sent: login rejected (authentication…) */
	DSM_TRANSPORT_TARGET_MOVED,  /* never sent: redirected */
	DSM_TRANSPORT_LOST,          /* connection failed after sending: outcome unknown */
	DSM_TRANSPORT_LOGOUT,        /* target dropped the session: outcome unknown */
	DSM_TRANSPORT_TIMEOUT,       /* no response in time: outcome unknown */
	DSM_TRANSPORT_REJECTED,      /* iSCSI Reject, or SCSI Response 01h (target failure) */
	DSM_TRANSPORT_MARGINAL,      /* requeued because its path became marginal */
	DSM_TRANSPORT_PATH_FAILED,   /* a lower layer failed the path, without details */
	DSM_TRANSPORT_CORRUPT,       /* data digest error or short transfer */
	DSM_TRANSPORT_NO_MEMORY,     /* local resource shortage, not a path error */
	DSM_TRANSPORT_BLOCKED,       /* never sent: an earlier command is still outstanding */
};

/** The treatment of a sense code that the option `sense` selects. */
enum dsm_remedy {
	DSM_REMEDY_NONE, /* the built-in rule applies */
	DSM_REMEDY_RETRY,
	DSM_REMEDY_FAIL_PATH,
	DSM_REMEDY_STANDBY,
};

#define DSM_SENSE_RULES_MAX 12 /* about as many as fit on a line of pathd.conf */

/** The configured sense rules of a product. Unused entries are zero. */
struct dsm_sense_rules {
	struct dsm_sense_rule {
		uint8_t key, asc, ascq;
		uint8_t remedy; /* enum dsm_remedy */
	} all[DSM_SENSE_RULES_MAX];
};

/**
 * dsm_sense_rules_parse - parse "KEY/ASC/ASCQ ACTION, …", in which the codes are hexadecimal.
 *
 * Returns 0, or -EINVAL in @fault, also for a code whose treatment protects data.
 */
int dsm_sense_rules_parse(const char *text, struct dsm_sense_rules *out, struct fault *fault);

/** dsm_sense_remedy - return the remedy of the first of @rules that matches @sense. */
enum dsm_remedy dsm_sense_remedy(const struct dsm_sense_rules *rules,
				 const struct scsi_sense *sense);

struct dsm_outcome {
	enum dsm_command_class command;
	enum dsm_transport transport;
	uint8_t status;          /* enum scsi_status; valid if DELIVERED */
	struct scsi_sense sense; /* for CHECK CONDITION; ->valid is false if none was sent */
	enum dsm_remedy remedy;  /* from dsm_sense_remedy() */
};

/** What happens to the command. */
enum dsm_action {
	DSM_ACTION_OK,          /* complete the command successfully */
	DSM_ACTION_RETRY_SAME,  /* retry on the same path */
	DSM_ACTION_RETRY_OTHER, /* retry on another path; do not fail this one */
	DSM_ACTION_FAIL_PATH,   /* fail the path until a check succeeds; retry on another */
	DSM_ACTION_LUN_GONE,    /* fail the path, retry on another; reread the WWID before reuse */
	DSM_ACTION_PG_REFRESH,  /* ALUA state changed: retry on another path, bounded by time */
	DSM_ACTION_BUSY,        /* retry on the same path with backoff */
	DSM_ACTION_CALLER,      /* error from the LUN: return ->error, no failover */
	DSM_ACTION_RESV_CHECK,  /* reservation conflict: check the keys, or return ->error */
	DSM_ACTION_PREEMPT_UA,  /* registrations preempted: hold until the keys are checked */
	DSM_ACTION_START_UNIT,  /* START STOP UNIT if allowed, otherwise FAIL_PATH */
	DSM_ACTION_READ_BACK,   /* outcome unknown, not repeatable: read back, or return ->error */
};

/** Side effects that apply regardless of what happens to the command, as bits. */
enum dsm_event_flag {
	DSM_EVENT_IDENT = 1 << 0,        /* reread VPD 83h and 80h soon; I/O continues */
	DSM_EVENT_IDENT_FIRST = 1 << 1,  /* reread them before any more I/O on this path */
	DSM_EVENT_CAPACITY = 1 << 2,     /* READ CAPACITY */
	DSM_EVENT_LUNS = 1 << 3,         /* REPORT LUNS on this session */
	DSM_EVENT_RESV_CHECK = 1 << 4,   /* reread the LUN's keys and reservation */
	DSM_EVENT_PG_REFRESH = 1 << 5,   /* REPORT TARGET PORT GROUPS, once per LUN */
	DSM_EVENT_NEXUS_LOSS = 1 << 6,   /* the target reported an I_T nexus loss */
	DSM_EVENT_RESET = 1 << 7,        /* the LUN or target was reset or powered on */
	DSM_EVENT_QUEUE_FULL = 1 << 8,   /* TASK SET FULL; the engine lowers the queue depth */
	DSM_EVENT_READ_ONLY = 1 << 9,    /* the LUN is now write protected */
	DSM_EVENT_MEDIUM = 1 << 10,      /* medium error, or no medium */
	DSM_EVENT_SPACE = 1 << 11,       /* thin provisioning threshold or exhaustion */
	DSM_EVENT_HEALTH = 1 << 12,      /* failure prediction, warning or deferred error */
	DSM_EVENT_PATH_ERROR = 1 << 13,  /* adds to the error rate of this path */
	DSM_EVENT_ATTENTION = 1 << 14,   /* a unit attention that should be logged */
	DSM_EVENT_STANDBY = 1 << 15,     /* this path's group is standby now */
	DSM_EVENT_UNAVAILABLE = 1 << 16, /* this path's group is unavailable or offline now */
	DSM_EVENT_NOT_OWNER = 1 << 17,   /* another controller now owns the LUN */
};
/** After these events, any LUN number of the target may map to a different logical unit. */
#define DSM_EVENTS_REVALIDATE (DSM_EVENT_IDENT_FIRST | DSM_EVENT_LUNS)

/** One rule of the table; constant, with static lifetime. */
struct dsm_rule {
	const char *name;  /* human-readable: "not ready: becoming ready" */
	uint8_t commands;  /* mask of enum dsm_command_class it applies to */
	uint8_t transport; /* enum dsm_transport */
	uint8_t status;    /* enum scsi_status */
	uint8_t key_first, key_last, asc_first, asc_last, ascq_first, ascq_last; /* inclusive */
	uint8_t sense;      /* enum dsm_rule_sense */
	uint8_t remedy;     /* enum dsm_remedy that the outcome must have; 0: any */
	uint8_t action;     /* enum dsm_action */
	uint8_t then;       /* enum dsm_action once ->retries or ->window_ms is exhausted */
	uint8_t retries;    /* maximum retries of ->action; 0: only other limits apply */
	int error;          /* positive errno if the command finally fails; 0 only for OK */
	uint32_t delay_ms;  /* before each retry */
	uint32_t window_ms; /* time limit for consecutive retries; 0: only other limits apply */
	uint32_t events;    /* mask of enum dsm_event_flag */
};

/** The sense data that a rule matches. */
enum dsm_rule_sense {
	DSM_RULE_ANY_SENSE, /* any: only transport and status are compared */
	DSM_RULE_NO_SENSE,  /* no valid sense data */
	DSM_RULE_DEFERRED,  /* a deferred error, from an earlier command */
	DSM_RULE_CURRENT,   /* a current error with key, asc and ascq in the ranges */
};

/**
 * dsm_classify - return the rule for @outcome.
 *
 * Every outcome has a rule. Unlisted sense codes use the default rule of their sense key, and an
 * unknown status fails the path. Never returns NULL and never blocks. Takes up to about 100
 * comparisons.
 */
const struct dsm_rule *dsm_classify(const struct dsm_outcome *outcome);

/** dsm_classify_sense - return the rule for a read that got CHECK CONDITION with this sense. */
const struct dsm_rule *dsm_classify_sense(uint8_t key, uint8_t asc, uint8_t ascq);

/** Return rule @index, or NULL beyond the last. For tests and documentation. */
const struct dsm_rule *dsm_rule_at(size_t index);

/* pathd's limits, in addition to those of the rules. */
#define DSM_FAILOVER_MS 3000       /* I/O waits this long for a busy or unready path */
#define DSM_ATTEMPTS_MAX 250       /* retries of all kinds between two path failures */
#define DSM_OTHER_MAX 8            /* retries on another path if the rule sets no limit */
#define DSM_BUSY_DELAY_MAX_MS 2000 /* the BUSY backoff doubles up to this */
#define DSM_HOLDS_MAX 4            /* reservation checks that one command waits for */
#define DSM_REVISIT_DELAY_MS 100   /* delay before retrying on a path already tried */
#define DSM_TRANSITION_MS 60000    /* longest wait for an ALUA transition */

/** Retry counters of one command; zeroed when it is first sent. 12 bytes. */
struct dsm_attempts {
	uint32_t since_ms;      /* low 32 bits of the monotonic time when ->rule began to match */
	uint16_t path_failures; /* path failures during this command */
	uint8_t rule;           /* index of the last rule; valid if ->has_rule */
	uint8_t same;           /* consecutive retries on the same path for ->rule */
	uint8_t other;          /* consecutive retries on another path for ->rule */
	uint8_t total;          /* all retries since the last path failure */
	uint8_t holds;          /* waits for a reservation check */
	bool has_rule;          /* ->rule and ->since_ms are valid */
};

/** Restart the retry limits, because the command's path has failed. */
static inline void dsm_attempts_restart(struct dsm_attempts *attempts)
{
	attempts->has_rule = false;
	attempts->total = 0;
}

/**
 * The administrator's overrides for ->retries and ->delay_ms of rules that have a retry count. They
 * do not apply to unit attentions, which are notifications rather than errors, or to rules that are
 * bounded by time.
 */
struct dsm_retries {
	uint32_t count;       /* 1 .. DSM_RETRIES_MAX; 0: use the rule's value */
	uint32_t interval_ms; /* 1 .. DSM_RETRY_INTERVAL_MAX_MS; 0: use the rule's value */
};
#define DSM_RETRIES_MAX 30 /* pathd's limits */
#define DSM_RETRY_INTERVAL_MAX_MS 5000

/** Context that the caller supplies to dsm_decide(). */
struct dsm_retry_context {
	uint64_t now_ms;
	uint64_t deadline_ms;     /* of the command; valid if has_deadline */
	bool has_deadline;        /* false for I/O, which the no-path policy limits */
	bool can_check_resv;      /* the caller handles DSM_STEP_HOLD */
	unsigned int other_paths; /* usable paths other than the one just used */
	bool may_fail_over;       /* if this path fails, the command is resent or queued */
	struct dsm_retries retries;
};

enum dsm_step_kind {
	DSM_STEP_DONE,      /* complete successfully */
	DSM_STEP_FAIL,      /* complete with ->error */
	DSM_STEP_SAME,      /* resend on the same path at ->at_ms, which may be now */
	DSM_STEP_OTHER,     /* resend on another path, or the only one, at ->at_ms */
	DSM_STEP_FAIL_PATH, /* fail this path, then like OTHER; queue if no path is left */
	DSM_STEP_HOLD,      /* hold until the reservation check finishes, then like OTHER */
	DSM_STEP_READ_BACK, /* outcome unknown, not repeatable: read back, or return ->error */
};

struct dsm_step {
	enum dsm_step_kind kind;
	int error;      /* positive errno; valid for FAIL, READ_BACK */
	uint64_t at_ms; /* monotonic; valid for SAME, OTHER, FAIL_PATH */
};

/**
 * dsm_decide - choose the next step for a command, based on @rule and its previous retries.
 * @attempts: updated
 *
 * Returns DSM_STEP_FAIL with the rule's error if the error is about the command itself, or if a
 * retry would start after the deadline. The caller must limit the number of DSM_STEP_FAIL_PATH.
 * Before resending a DSM_COMMAND_WRITE whose outcome is unknown, the caller must drain the writes
 * of the old nexus (see plane.h).
 */
struct dsm_step dsm_decide(const struct dsm_rule *rule, enum dsm_command_class command,
			   struct dsm_attempts *attempts, const struct dsm_retry_context *context);
