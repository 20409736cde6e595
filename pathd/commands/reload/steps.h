/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A run applies the configuration files in phases. Each phase starts steps, which are ordinary
 * commands, and the next phase begins when they have completed. reload.c lists the phases.
 */
#pragma once

#include "declared.h"

struct reconcile_run;
typedef void (*reconcile_phase)(struct reconcile_run *run);

struct reconcile_run {
	struct list node; /* in manager->operations->config_runs */
	struct manager *manager;
	struct command *command;     /* receives the results; NULL: it runs in the background */
	const reconcile_phase *next; /* ends with NULL */
	unsigned int pending;
	bool dry_run;     /* the phases only report, and do not wait for each other */
	bool adds_logins; /* a dry run has found that new LUNs may appear */
};

struct reconcile_step {
	struct list node; /* in manager->operations->config_steps */
	struct reconcile_run *run;
	char target_name[ISCSI_NAME_SIZE]; /* target of a login or logout; otherwise "" */
	char portal[ISCSI_ADDRESS_TEXT_SIZE];
	uint64_t login_id;        /* record that a logout deletes; 0: not a logout */
	char map[PLANE_NAME_MAX]; /* the map that it changes, or "" */
	char object[ISCSI_NAME_SIZE + ISCSI_ADDRESS_TEXT_SIZE + 16];
	/* the result on success; NULL: the step changes nothing, and its error is only a warning */
	const char *detail;
	bool is_stored; /* the change remains even if the command fails */
	void (*then)(struct reconcile_step *step, const struct fault *fault); /* may be NULL */
};

/** Starts a run, which consumes the caller's reference to @command. */
void reconcile_run(struct manager *manager, struct command *command, bool dry_run,
		   const reconcile_phase *phases);

/** Creates a step that reports @detail, or @prediction in a dry run. @format names its object. */
[[gnu::format(printf, 4, 5)]] struct reconcile_step *reconcile_step_new(struct reconcile_run *run,
									const char *detail,
									const char *prediction,
									const char *format, ...);
/** Returns the reply to pass to the step's command, which completes the step. */
struct manager_reply reconcile_step_reply(struct reconcile_step *step);
/** Completes the step if its command has returned a negative @code. */
void reconcile_step_started(struct reconcile_step *step, int code, const struct fault *fault);
/** Completes and frees the step @owner. @fault is NULL on success. */
void reconcile_step_done(void *owner, const struct fault *fault);
/**
 * Returns whether a step for this target and portal is pending.
 * @login_id: a record to log out, which logouts of other records do not affect; or 0
 */
bool reconcile_has_step(const struct manager *manager, const char *target_name, const char *portal,
			uint64_t login_id);
/** Reports a likely mistake in @section, which does not fail the run. */
[[gnu::format(printf, 3, 4)]] void reconcile_warn(struct reconcile_run *run,
						  const struct config_object *section,
						  const char *format, ...);

/* portals.c */
void reconcile_remove_portals(struct reconcile_run *run);
/** Adds and updates the declared portals. A reload also repeats the discovery of the others. */
void reconcile_add_portals(struct reconcile_run *run);
/** Returns whether a declared login or volume is missing that a discovery could provide. */
bool reconcile_awaits_discovery(struct manager *manager);

/* logins.c */
void reconcile_add_logins(struct reconcile_run *run);
/** The same after a background discovery, whose new addresses follow_portals() must accept. */
void reconcile_add_discovered_logins(struct reconcile_run *run);

/* logouts.c */
/** Removes the logins that are no longer declared, unless a volume needs them. */
void reconcile_remove_logins(struct reconcile_run *run);
/** At startup, removes those that nothing can need, before they reach their target. */
void reconcile_cancel_logins(struct reconcile_run *run);
/** Returns whether any login remains to be removed. */
bool reconcile_has_surplus_logins(struct manager *manager);

/* maps.c */
void reconcile_rename_maps(struct reconcile_run *run);
void reconcile_exclude_maps(struct reconcile_run *run);
/** Returns whether any map with `use = no` remains to be removed. */
bool reconcile_has_surplus_maps(const struct manager *manager);

/* sections.c */
/** Reports how the current configuration differs from @old, where no step would show that. */
void reconcile_report_edits(struct manager *manager, const struct config *old,
			    struct command *command, bool dry_run);
/** Reports the sections that match no target, LUN or path. */
void reconcile_report_unmatched(struct reconcile_run *run);
