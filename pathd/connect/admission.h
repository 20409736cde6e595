/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Login throttling: limits the number of concurrent logins, in total and per target. When a
 * thousand sessions lose their target, they reconnect in batches and do not overload it.
 */
#pragma once

#include <stdint.h>

#include "base/list.h"

/* Our limits for concurrent logins. */
#define ADMISSION_LOGINS 64
#define ADMISSION_LOGINS_PER_TARGET 16
/*
 * A login to a dead portal runs until its timeout. So that such logins do not delay those to other
 * portals, the last quarter of the limit is for portals with fewer logins than this.
 */
#define ADMISSION_LOGINS_PER_PORTAL 4

struct admission {
	unsigned int limit;        /* concurrent logins in total; >= 1 */
	unsigned int target_limit; /* concurrent logins per target; >= 1 */
	unsigned int running;
	unsigned int portal_running[UINT8_MAX + 1]; /* indexed by portal_hash */
	bool granting;
	struct list urgent; /* served before ->waiting */
	struct list waiting;
};

enum admission_state { ADMISSION_IDLE, ADMISSION_WAITING, ADMISSION_GRANTED };

struct admission_request {
	struct list node;
	enum admission_state state;
	uint8_t portal_hash;          /* the owner may set it while the request is idle */
	unsigned int *target_running; /* counter shared by a target's requests; NULL: no target */
	void (*granted)(struct admission_request *request);
};

void admission_init(struct admission *admission, unsigned int limit, unsigned int target_limit);

/**
 * Initializes @request before its first use. @target_running and @granted must not change later.
 */
void admission_request_init(struct admission_request *request, unsigned int *target_running,
			    void (*granted)(struct admission_request *request));

/**
 * admission_acquire - queue @request. granted() runs when the limits allow, possibly before this
 * call returns.
 */
void admission_acquire(struct admission *admission, struct admission_request *request, bool urgent);

/**
 * admission_release - release a granted request or cancel a queued one. Does nothing if @request is
 * idle.
 */
void admission_release(struct admission *admission, struct admission_request *request);
