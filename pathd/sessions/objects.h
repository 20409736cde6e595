/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "admission.h"
#include "discovery.h"
#include "login-driver.h"
#include "maps/objects.h"
#include "pace.h"

struct isns_server;
struct proof;
struct portal_answer;

/* ---- portals and targets ---- */

/** Where targets are asked for: by SendTargets, or an iSNS server. */
struct portal {
	struct list node; /* in manager->portals */
	struct manager *manager;
	uint32_t number; /* no other has it: its discoveries are told apart by that */
	struct iscsi_address address;
	char name[ISCSI_ADDRESS_TEXT_SIZE];
	struct store_options options; /* for its discovery; source B of logins */
	char file[STORE_FILE_SIZE];   /* that says that there should be this portal; "": a command did */
	bool transient;
	enum manager_portal_state state;
	struct fault last_fault; /* code 0: none */
	uint64_t discovered_us;
	unsigned int auth_attempt; /* of the discovery that runs, for iscsi_chap_offer() */
	struct discovery_run *run; /* valid while DISCOVERING and admitted, */
	struct portal_answer *answer; /* and then this, until all of it is taken over; or NULL */
	struct kept_answer *kept;  /* the last one, on its way to disk; or NULL */
	sd_event_source *ask_again; /* made when first needed */
	uint32_t pause_ms;          /* before that; 0: it answered last */
	struct list commands;      /* that wait for the discovery */
	struct list instances;     /* struct target_instance: what it told */
	size_t instance_count;
	uint32_t answers;          /* so far */
	uint32_t spared_below;     /* targets that only answers below this one have named stay all the same */
	struct isns_server *isns;  /* owned; NULL: SendTargets */
};

/** A target as one mechanism reported it. Microsoft's precedence: SendTargets, iSNS, static. */
struct target_instance {
	struct list node; /* in target->instances, by precedence, then age */
	struct target *target;
	struct portal *portal; /* that found it; NULL: static */
	bool transient;        /* static: not stored */
	bool hidden;           /* static: only options; it has addresses while a file's login names some */
	struct list of_portal; /* in portal->instances; by itself when static */
	uint32_t answer;       /* the last of the portal's that named it */
	char mechanism[ISCSI_ADDRESS_TEXT_SIZE + 16];
	const struct store_options *options; /* static: source C; shared; else NULL */
	struct iscsi_address *addresses;
	size_t address_count;
};

struct target {
	struct list node; /* in manager->targets */
	struct hash_node by_name;
	struct manager *manager;
	char name[ISCSI_NAME_SIZE]; /* as it is known here, */
	char *spelling;             /* and to itself, where that differs; owned */
	char alias[ISCSI_ALIAS_SIZE];
	struct list instances;
	struct list sessions;        /* struct session */
	struct list login_records;   /* struct login_record */
	unsigned int logins_running; /* for the admission */
	size_t session_count;
	uint8_t proven_algorithm;    /* strongest CHAP algorithm it accepted; 0: none */
	uint32_t number;             /* for planes; never used again */
};

/* ---- sessions ---- */

struct session_identity {
	uint16_t slot;
	struct iscsi_isid isid;
	bool isid_stored;      /* on disk: may be used */
	bool isid_pending;     /* on its way there */
	bool open;             /* on disk: its nexus may have writes */
	uint32_t open_group;   /* and where: as struct store_open_nexus has it */
	const char *initiator_name; /* of node_keep_name() */
	struct iscsi_address address; /* as asked, with its tag */
	char *portal;                 /* its text; owned */
	char from[PLANE_FROM_SIZE];   /* the interface to leave by, as it was said; "": any */
	char *name;                   /* for people: the portal and that; owned */
};

/** The connection of the moment and the one before. */
struct session_link {
	struct login_driver *driver;
	bool asks_only; /* the login is for the proof alone */
	struct iscsi_negotiated *negotiated; /* of the last login; NULL: never logged in */
	char address[ISCSI_ADDRESS_TEXT_SIZE];
	union resolve_address peer; /* valid while it is logged in; zeroed: not known */
	char local[LOGIN_LOCAL_SIZE];
	char interface[IF_NAMESIZE]; /* it leaves by; "" when it does not, or not known */
	bool redirected;
	bool ipsec;
	struct iscsi_address *moved_to; /* for good; owned; NULL: log in at the portal itself */
	uint64_t began_ms;   /* of the login that runs */
	uint64_t up_ms;      /* when the last good one ended */
	uint32_t login_ms;   /* how long the last good one took */
	enum store_auth auth; /* of the last good one, whoever made it */
};

/** When to try again. */
struct session_retry {
	sd_event_source *timer;
	uint64_t at_ms;         /* valid while WAITING or FAILED */
	uint64_t down_since_ms; /* of this outage */
	uint64_t not_before_ms; /* Time2Wait of the target, bounded; 0: none */
	uint32_t pause_ms;      /* the last pause before jitter */
	uint32_t attempts;      /* failed ones since the last success */
	struct pace_youth youth;
	unsigned int auth_attempt; /* for iscsi_chap_offer() */
	bool absent;               /* no host has answered the last attempt */
	bool proof_tried;          /* another portal has told what it could in this outage */
	bool hurried;              /* once in an outage a slow login is given up for that */
	struct fault fault;     /* why the last attempt failed; code 0: none */
};

/** What let it in before, while what is new has not. */
struct session_former {
	const struct store_options *options; /* with its credentials; shared; NULL: none */
	uint64_t login_id; /* of their row in the state database */
	const char *name;  /* the node's; NULL: none */
	unsigned int way;  /* which of these the login that runs or comes next uses; see former.c */
	bool told;         /* that the target takes only them */
};

struct session {
	struct nexus nexus;
	struct list node; /* in manager->sessions */
	struct list of_target; /* in target->sessions */
	struct target *target;
	struct session_identity identity;
	const struct store_options *options; /* merged; shared */
	uint64_t login_id;            /* persistent record; 0: none */
	uint64_t boot_login_id;       /* of the one that lasts for this boot of the node, */
	bool kept_for_boot;           /* if there is one */
	struct session_former former;
	uint32_t path_timeout_ms; /* as the plane was told last */
	bool told;      /* the fault of this outage was logged */
	bool forgotten; /* the plane was told that nothing of it is wanted any more */
	struct session_link link;
	struct session_retry retry;
	struct admission_request admission;
	struct proof *proof; /* of writes that were lost and may still land; or NULL */
	bool was_others; /* it was taken over from its maker, who logged in */
	uint32_t logins;
	uint32_t drops;
	struct list login_commands; /* that wait for its login */
	struct command *logout_command;
};

/** A stored login: what must be known of it while the daemon runs. */
struct login_record {
	struct list node; /* in manager->login_records */
	struct list of_target; /* in target->login_records */
	uint64_t id;
	struct target *target;
	struct iscsi_address address;
	char from[PLANE_FROM_SIZE]; /* as of the session; */
	bool awaited;               /* so is this */
	uint16_t slot;
	bool of_boot; /* lasts for this boot of the node; so long as there is no session yet, */
	bool former;  /* and so are the credentials of before */
	char file[STORE_FILE_SIZE]; /* that says that there should be this login; "": a command did */
	const struct store_options *options; /* shared */
};
