/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "connect/admission.h"
#include "connect/login-driver.h"
#include "discovery/objects.h"
#include "maps/objects.h"
#include "reconnect-backoff.h"

struct write_drain;

struct session_identity {
	uint16_t slot;
	enum login_adapter adapter; /* never changes, unlike the option */
	struct iscsi_isid isid;
	struct iscsi_isid login_isid; /* ->isid, or that of open-iscsi if it created the session */
	bool all_portals;             /* see store_login.all_portals */
	bool isid_stored;             /* the ISID is in the state database and may be used */
	bool isid_pending;            /* the ISID is being written */
	bool open;                    /* an open-nexus record exists (see crash-recovery.c) */
	uint32_t open_group;          /* portal group in that record */
	const char *initiator_name;   /* interned by node_intern_name() */
	struct iscsi_address address; /* the configured portal, with its group tag */
	char *portal;                 /* ->address as text; owned */
	char from[PLANE_INTERFACE_SIZE]; /* outgoing interface as specified; "": any */
	char *name;                      /* display name: portal and interface; owned */
};

/** The current connection of a session, or the previous one while the session is down. */
struct session_link {
	struct login_driver *driver;
	bool drain_only;                     /* the running login serves only the write drain */
	struct iscsi_negotiated *negotiated; /* of the last login; NULL: never logged in */
	char address[ISCSI_ADDRESS_TEXT_SIZE];
	union resolve_address peer; /* valid while logged in; zeroed: unknown */
	char local[LOGIN_LOCAL_SIZE];
	char interface[IF_NAMESIZE]; /* outgoing interface; "" if unknown */
	bool redirected;
	bool ipsec;
	/* permanent redirect; owned; NULL: use the configured portal */
	struct iscsi_address *moved_to;
	uint64_t began_ms;    /* start of the running login */
	uint64_t up_ms;       /* completion time of the last successful login */
	uint32_t login_ms;    /* duration of the last successful login */
	enum store_auth auth; /* of the last successful login, even if another program made it */
	uint32_t deviations;  /* mask of the enum iscsi_deviation values that have been logged */
};

/** Reconnect state of a session. */
struct session_retry {
	sd_event_source *timer;
	uint64_t at_ms;         /* time of the next login; 0 once it has started */
	uint64_t down_since_ms; /* start of this outage */
	uint64_t not_before_ms; /* from the target's Time2Wait, capped; 0: none */
	uint32_t pause_ms;      /* the last delay before jitter */
	uint32_t attempts;      /* failed logins since the last success */
	struct backoff_flap_state flap_state;
	struct loss_series losses[LOSS_KINDS];
	unsigned int auth_attempt; /* for iscsi_chap_offer() */
	bool no_response;          /* no host responded to the last attempt */
	bool other_portal_done;    /* do not drain through another portal again in this outage */
	struct fault fault;        /* why the last attempt failed; code 0: none */
};

/** Bits of session_previous.fallback_mask: the previous settings that a login uses. */
enum { USE_OLD_CREDENTIALS = 1, USE_OLD_NAME = 2, FALLBACK_COMBINATIONS = 4 };

/** The credentials that a login had before its current ones. */
struct previous_credentials {
	const struct store_options *options; /* shared; NULL: none */
	uint64_t login_id;                   /* ID of their record in the state database */
};

/** The previous credentials and initiator name, kept until a login with the new ones succeeds. */
struct session_previous {
	struct previous_credentials credentials;
	const char *name; /* previous initiator name; NULL: none */
	/* previous settings that the current or next login uses; see previous-credentials.c */
	unsigned int fallback_mask;
};

struct session {
	struct nexus nexus;
	struct list node;      /* in manager->sessions->all */
	struct list of_target; /* in target->sessions */
	struct target *target;
	struct session_identity identity;
	const struct store_options *options; /* merged; shared */
	uint64_t boot_login_id; /* ID of the record that lasts until the host reboots */
	bool kept_for_boot;     /* that record exists */
	bool has_new_record;    /* the login command that it runs for has created its record */
	struct session_previous previous;
	bool reported;      /* the error of this outage was logged */
	bool logout_exempt; /* exempt from a logout of all sessions; valid inside logout.c */
	bool discarded;     /* plane_host_ops.session_discard() was already called */
	struct session_link link;
	struct session_retry retry;
	struct admission_request admission;
	struct write_drain *drain; /* write drain for its unacknowledged writes, or NULL */
	bool foreign_login;        /* adopted from another program, which performed the login */
	uint32_t logins;
	uint32_t drops;
	struct list login_commands; /* commands that wait for its login */
	struct command *logout_command;
};

/** The in-memory copy of a stored login. */
struct login_record {
	struct list node;      /* in manager->sessions->login_records */
	struct list of_target; /* in target->login_records */
	uint64_t id;
	struct target *target;
	struct iscsi_address address;
	char from[PLANE_INTERFACE_SIZE]; /* outgoing interface as specified; "": any */
	bool expected;                   /* see nexus.expected */
	bool acknowledged;               /* see store_login.acknowledged */
	bool all_portals;                /* see store_login.all_portals */
	uint16_t slot;
	/* valid only until the host reboots; in memory only until its session exists */
	bool boot_scoped;
	bool is_held;            /* its removal from the configuration waits for a volume */
	uint64_t clients_due_ms; /* until then, the previous daemon's NBD clients may reconnect */
	struct previous_credentials previous; /* only while it has no session */
	char file[STORE_FILE_SIZE]; /* configuration file that declares it; "": added by command */
	const struct store_options *options; /* shared */
};

/** The part of struct manager that sessions/ writes. */
struct manager_sessions {
	struct list login_records;
	uint64_t login_failures[CAUSE_ROWS_MAX]; /* indexed by row of the cause table */
	struct list all;                         /* struct session */
	struct list write_drains;
	unsigned int recovery_drains; /* drains for crash recovery, which maps wait for */
	/* reinstate-timeout for LUNs that crash recovery cannot query; or NULL */
	sd_event_source *unlisted_luns_timer;
};
