/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * What can be read of the manager without waiting: views of its objects, for who decides by them, and
 * events. What is only shown stands in describe.h. What a view points at is valid during the visit.
 * Loop thread only, as manager.h.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/fault.h"
#include "event-table.h"
#include "manager.h"
#include "pathd/dsm-reservation.h"
#include "pathd/plane.h"
#include "pathd/policy.h"

enum manager_portal_state {
	MANAGER_PORTAL_NEW,         /* not yet asked */
	MANAGER_PORTAL_DISCOVERING,
	MANAGER_PORTAL_OK,
	MANAGER_PORTAL_FAILED,      /* last_error says why */
};

struct manager_portal_view {
	const char *name; /* as stored, with port */
	enum manager_portal_state state;
	bool unheard;           /* it has not answered, and no target of it is known from before */
	bool isns;              /* it is an iSNS server */
	const char *last_error; /* "" when none */
};

enum manager_session_state {
	MANAGER_SESSION_CONNECTING, /* resolving, connecting, logging in */
	MANAGER_SESSION_PROBING,    /* full-feature phase; its paths are being verified */
	MANAGER_SESSION_UP,
	MANAGER_SESSION_WAITING,    /* lost; the next attempt comes in retry_in_ms */
	MANAGER_SESSION_LOGGING_OUT,
	MANAGER_SESSION_FAILED,     /* refused for good (authentication, …); tried again rarely */
};

/** One that ought to be there, or is. */
struct manager_session_view {
	uint32_t id;
	const char *target; /* of another transport: the port's name */
	const char *portal; /* as asked; "" of another transport */
	const char *from;   /* the interface that it is bound to, as it was said; "": to none */
	enum manager_session_state state;
	bool awaited;           /* false: nobody was ever there, and others of its target are up */
	const char *last_error; /* "" when none */
	const struct fault *last_fault; /* the same; NULL: none */
};

enum manager_path_state {
	MANAGER_PATH_CHECKING,     /* being verified after a login */
	MANAGER_PATH_UP,           /* carries I/O */
	MANAGER_PATH_READY,        /* could; its group is not in use */
	MANAGER_PATH_STANDBY,      /* the unit says: not through this port now */
	MANAGER_PATH_FAILED,       /* cannot; reason says why */
	MANAGER_PATH_ADMIN_FAILED, /* manager_path_fail() */
	MANAGER_PATH_MARGINAL,     /* held back because it flaps */
	MANAGER_PATH_GATED,        /* reservation key not confirmed */
	MANAGER_PATH_DOWN,         /* no session */
};

/** By what it is called. */
struct manager_path_view {
	uint32_t id;
	const char *name; /* SESSION:LUN */
	const char *portal;
	uint32_t lun_number; /* as people write it */
	const char *map;     /* name, or "" when it has none */
	enum manager_path_state state;
};

enum manager_map_state {
	MANAGER_MAP_NEW,      /* never had a usable path yet */
	MANAGER_MAP_OK,
	MANAGER_MAP_DEGRADED, /* some path is not usable */
	MANAGER_MAP_QUEUEING, /* no path; I/O waits */
	MANAGER_MAP_FAILING,  /* no path; I/O fails */
};

enum manager_policy_source {
	MANAGER_POLICY_BUILT_IN,
	MANAGER_POLICY_DEFAULT,
	MANAGER_POLICY_HARDWARE,
	MANAGER_POLICY_MAP,
};

/** Sessions that ought to be there and are not. */
struct manager_loss {
	size_t sessions;
	const char *portal; /* of the one that is away for longest; "" when there is none */
	bool refused;       /* it answers, but does not let us in */
	uint64_t since_us;  /* CLOCK_REALTIME */
};

struct manager_map_view {
	const char *name;
	enum manager_map_state state;
	uint64_t held_until_us; /* without a path now: then I/O fails; 0: none is held, or for ever */
	size_t path_count; /* with those that it lacks since the start, as their sessions are not in */
	size_t usable_count;
	struct manager_loss loss;
	size_t disowned_count; /* paths to controllers that refuse I/O, as another one owns the unit */
	const char *refusal;   /* why the plane has no such map although it has paths; "": it has */
	bool removed;          /* by command: it has paths, but nobody can use it */
	const char *obstacle; /* why persistent reservations keep this node out; "" too; NULL: they do not */
	enum dsm_reservation_state reservation; /* valid with ->obstacle */
};

void manager_visit_portals(struct manager *manager,
			   void (*visit)(void *owner, const struct manager_portal_view *view),
			   void *owner);
void manager_visit_sessions(struct manager *manager,
			    void (*visit)(void *owner, const struct manager_session_view *view),
			    void *owner);
/** In the order of maps, groups, paths; @map (name, alias, WWID) limits it when not NULL. */
void manager_visit_paths(struct manager *manager, const char *map,
			 void (*visit)(void *owner, const struct manager_path_view *view),
			 void *owner);
/**
 * The first @max of those that are degraded, queueing or failing, or have only paths that another
 * controller would have to serve; those without a path first; without counters.
 */
void manager_visit_troubled_maps(struct manager *manager, size_t max,
				 void (*visit)(void *owner, const struct manager_map_view *view),
				 void *owner);
/** What must not join a map. */
struct manager_refusal_view {
	const char *object; /* "path 3:1", "map mpath0" */
	const char *reason;
	const char *hint; /* what can be done */
	uint64_t since_us; /* CLOCK_REALTIME */
	enum event event;  /* identifies the condition */
};

/**
 * A map of before that ought to be there: no session to its targets is in since the daemon's start, or it
 * is bound.
 */
struct manager_absent_map_view {
	const char *name;
	const char *identity;
	struct manager_loss loss;
	bool bound;
};

/** The first @max; returns how many there are. */
size_t manager_visit_absent_maps(struct manager *manager, size_t max,
				 void (*visit)(void *owner,
					       const struct manager_absent_map_view *view),
				 void *owner);

/** A login that a file says there should be, and for which there is not even a session that tries. */
struct manager_unmet_login_view {
	const char *target;
	const char *portal; /* where one is missing beside others; NULL: there is none at all */
	const char *file; /* as errors call it */
	unsigned int line;
	bool known; /* somebody has told of the target */
};

void manager_visit_unmet_logins(struct manager *manager,
				void (*visit)(void *owner, const struct manager_unmet_login_view *view),
				void *owner);

/** The first @max that are not over. */
void manager_visit_refusals(struct manager *manager, size_t max,
			    void (*visit)(void *owner, const struct manager_refusal_view *view),
			    void *owner);
/** manager_find_map - its number, or -ENOENT in @fault. */
int manager_find_map(struct manager *manager, const char *map, uint32_t *map_id,
		     struct fault *fault);

struct manager_status {
	const char *plane; /* "engine" or "kernel" */
	const char *plane_reason; /* one sentence, or "" */
	const char *config_mistake; /* in the administrator's files; "": none */
	char idle_options[200]; /* of pathd.conf: set, but this plane does not look at them; "" */
	const char *node_name;
	uint64_t started_us; /* CLOCK_REALTIME */
	size_t portals;
	size_t targets;
	size_t sessions;
	size_t sessions_up;
	size_t paths;
	size_t paths_usable;
	size_t maps;
	size_t maps_ok;       /* all paths usable */
	size_t maps_no_path;  /* none usable */
	size_t maps_fenced;   /* another node took this one's keys away */
	/* Of one of these, valid with ->maps_fenced, until the next event: */
	const char *fenced_map; /* its name */
	const char *fenced_by;  /* "node 2 or node 3"; "": not known */
	uint64_t fenced_us;     /* 0: not known */
	size_t clients;
	size_t persistents;
	uint64_t write_drain_timeouts; /* events of that name since the daemon started */
	uint64_t last_event; /* sequence number of the newest event; 0: none yet */
};

void manager_status(struct manager *manager, struct manager_status *out);

/** What others do to the maps, a sentence each. */
void manager_visit_neighbours(const struct manager *manager,
			      void (*visit)(void *owner, const char *text), void *owner);

/** Texts for the enums above: "up", "degraded", … lower case, static. */
const char *manager_portal_state_name(enum manager_portal_state state);
const char *manager_session_state_name(enum manager_session_state state);
const char *manager_path_state_name(enum manager_path_state state);
const char *manager_map_state_name(enum manager_map_state state);
const char *manager_policy_source_name(enum manager_policy_source source);

/* ---- events ---- */

#define MANAGER_EVENTS_KEPT 1024 /* the newest; older ones are overwritten */

enum manager_event_level {
	MANAGER_EVENT_INFO,
	MANAGER_EVENT_NOTICE,
	MANAGER_EVENT_WARNING,
	MANAGER_EVENT_ERROR,
};

struct manager_event {
	uint64_t sequence; /* 1, 2, 3 … since this start of the daemon */
	uint64_t time_us;  /* CLOCK_REALTIME */
	enum manager_event_level level;
	const char *noun;   /* "portal", "isns", "target", "session", "path", "map", "node", "daemon" */
	const char *object; /* its name, as commands take it: "3:0" for a path */
	const char *from;   /* states, as in the views; NULL when no state changed */
	const char *to;
	const char *map;    /* of a path; NULL: it has none, or it is no path */
	const char *text;   /* one sentence for people */
	const char *name;   /* in pathd-events(7), with the id; NULL: it is not there */
	const char *id;     /* MESSAGE_ID of the journal */
};

struct manager_subscription;

/**
 * manager_subscribe - hear every event with a sequence above @after, kept ones first.
 * @after: 0: all that are kept; UINT64_MAX: only what comes
 * @on_event: called in the loop; must not call back into commands; the kept ones are delivered
 *            from inside this call
 *
 * Returns 0 and *out (end it with manager_unsubscribe), or -ENOMEM.
 */
int manager_subscribe(struct manager *manager, uint64_t after,
		      void (*on_event)(void *owner, const struct manager_event *event),
		      void *owner, struct manager_subscription **out, struct fault *fault);

void manager_unsubscribe(struct manager_subscription *subscription);
