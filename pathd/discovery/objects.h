/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Discovery portals and targets. */
#pragma once

#include "base/backoff.h"
#include "connect/discovery.h"
#include "core/objects.h"

struct isns_server;
struct portal_checks;
struct portal_result;

/** A source of targets: a SendTargets discovery portal or an iSNS server. */
struct portal {
	struct list node; /* in manager->discovery->portals */
	struct manager *manager;
	uint32_t number; /* unique; determines the ISID of its discovery sessions */
	struct iscsi_address address;
	char name[ISCSI_ADDRESS_TEXT_SIZE];
	char from[PLANE_INTERFACE_SIZE]; /* outgoing interface, also for logins to ->address; "": any */
	struct store_options options; /* for discovery; logins inherit (discovery/options.c) */
	char file[STORE_FILE_SIZE]; /* configuration file that declares it; "": added by command */
	bool transient;
	bool tentative; /* a command is adding it; removed if its first discovery fails */
	enum manager_portal_state state;
	struct fault last_fault; /* code 0: none */
	/* the error of ->address, while the discovery continues at another portal; code 0: none */
	struct fault own_fault;
	struct {
		struct iscsi_address address;
		char from[PLANE_INTERFACE_SIZE];
		bool chap_is_optional;
		struct fault chap_fault; /* why it is repeated without CHAP; code 0: it is not */
	} attempt;                       /* the running SendTargets login */
	unsigned int detours;            /* number of such discoveries, to vary their portal */
	uint64_t discovered_us;
	uint64_t started_ms;          /* monotonic start time of the last discovery */
	unsigned int auth_attempt;    /* of the running discovery, for iscsi_chap_offer() */
	struct discovery_run *run;    /* the running SendTargets discovery, or NULL */
	struct portal_result *result; /* discovery result that is being applied, or NULL */
	/* last result, while it is being stored; or NULL */
	struct portal_result_writer *result_writer;
	sd_event_source *discovery_timer; /* timer for the next discovery; created on first use */
	struct backoff failures;          /* since the last successful discovery */
	struct list commands;             /* commands that wait for the discovery */
	struct list instances;            /* struct target_instance: the targets it reported */
	size_t instance_count;
	uint32_t result_count; /* number of discovery results so far */
	bool is_new;           /* no target was known from it before its last result */
	/* targets last seen in a result numbered below this are kept if missing */
	uint32_t keep_targets_below;
	struct isns_server *isns; /* owned; NULL: SendTargets */
};

/**
 * A target as reported by one discovery mechanism. The precedence is that of Microsoft's initiator:
 * SendTargets, iSNS, static.
 */
struct target_instance {
	struct list node; /* in target->instances, by precedence, then age */
	struct target *target;
	struct portal *portal; /* the portal that reported it; NULL: static */
	bool transient;        /* static: not stored */
	/* static: holds only options; has addresses only while a configured login lists some */
	bool hidden;
	struct list of_portal; /* in portal->instances; unlinked if static */
	uint32_t last_result;  /* number of the portal's last result that listed it */
	char mechanism[ISCSI_ADDRESS_TEXT_SIZE + 16];
	/* static: inherited by logins; shared; otherwise NULL */
	const struct store_options *options;
	struct iscsi_address *addresses;
	size_t address_count;
};

/** Which other portals of a target share their sessions with a portal; see portal-sets.c. */
struct target_portal_set {
	char portal[ISCSI_ADDRESS_TEXT_SIZE];
	uint64_t set;      /* equal for portals that do; 0: not known */
	uint64_t due_ms;   /* time of the next check; 0: none */
	uint32_t retry_ms; /* delay after the last check, if that failed; otherwise 0 */
};

/** A portal of a login to all portals; see known-portals.c. */
struct known_portal {
	struct list node; /* in target->known_portals */
	struct iscsi_address address;
	enum store_portal_origin origin;
	struct known_portal *successor; /* appeared when this one disappeared; not stored */
};

struct target {
	struct list node; /* in manager->discovery->targets */
	struct hash_node by_name;
	struct manager *manager;
	char name[ISCSI_NAME_SIZE]; /* normalized (lower-case) name */
	char *spelling;             /* the target's own spelling if it differs; owned */
	char alias[ISCSI_ALIAS_SIZE];
	struct list instances;
	struct list sessions;        /* struct session */
	struct list login_records;   /* struct login_record */
	struct list known_portals;   /* struct known_portal; only grows */
	unsigned int logins_running; /* for login throttling (admission.h) */
	size_t session_count;
	struct target_portal_set *portal_sets; /* only grows while it has sessions */
	size_t portal_set_count;
	struct portal_checks *portal_checks; /* NULL: none is due; only while it has sessions */
	uint8_t best_chap_algorithm;         /* strongest CHAP algorithm it accepted; 0: none */
	uint32_t number;                     /* ID for the data plane; never reused */
};

/** The part of struct manager that discovery/ writes. */
struct manager_discovery {
	struct list portals;
	struct list portal_results; /* struct portal_result: discovery results being applied */
	struct list isns_runs;      /* connections to iSNS servers; some outlive their portal */
	struct list targets;
	struct hash targets_by_name;
	struct hash shared_options;
	uint32_t last_target;
	uint32_t last_portal;
};
