/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The manager and the engine of a simulation, with a state database in memory. */
#pragma once

#include "core/views.h"

struct daemon {
	struct sd_event *event;
	struct config *config;
	struct sqlite3 *database; /* keeps the database alive across restarts */
	/* While the daemon runs: */
	struct pool *pool;
	struct store *store;
	struct manager *manager;
	struct manager_subscription *subscription;
};

/**
 * daemon_initialize - call this once, before the first simulation. The daemon prints its log only
 * if SIMULATION_LOG is set in the environment.
 */
void daemon_initialize(void);

/**
 * daemon_open - create an empty database and the default configuration.
 *
 * Returns the configuration, which the caller may change until daemon_start().
 */
struct config *daemon_open(struct daemon *daemon, struct sd_event *event);
void daemon_close(struct daemon *daemon);

void daemon_start(struct daemon *daemon,
		  void (*on_event)(void *owner, const struct manager_event *event), void *owner);
void daemon_stop(struct daemon *daemon);

/** daemon_check - print @fault and abort if @result is negative. */
void daemon_check(int result, const struct fault *fault);
