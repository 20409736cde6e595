/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reconnect backoff for sessions. Early in an outage, attempts are frequent so that a recovered
 * portal is found within half a second. They slow down as the outage continues. These functions
 * only compute values and use no clock or timer.
 */
#pragma once

#include <stdint.h>

#include "pathd/iscsi-login.h"

/** The state of an outage: the input of the backoff calculation. */
struct backoff_state {
	uint64_t age_ms;
	uint32_t login_ms;     /* duration of the last successful login; 0: none yet */
	uint32_t pause_ms;     /* last delay for ISCSI_LOGIN_RETRY_SOON, before jitter; 0: none */
	uint32_t pause_min_ms; /* the first delay */
	uint32_t pause_max_ms; /* reconnect-max, >= pause_min_ms */
};

/** Returns the delay before the next attempt, without jitter, after a failure of class @retry. */
uint32_t backoff_delay_ms(const struct backoff_state *backoff_state, enum iscsi_login_retry retry);

/** Returns the time that one attempt has to resolve the name and connect, at most @max_ms. */
uint32_t backoff_reach_timeout_ms(const struct backoff_state *backoff_state, uint32_t max_ms);

/**
 * Returns the connect timeout, at most @max_ms. It is short because a live portal answers a SYN
 * immediately.
 */
uint32_t backoff_connect_timeout_ms(const struct backoff_state *backoff_state, uint32_t max_ms);

/* our limit: consecutive flaps after which the session still reconnects immediately */
#define BACKOFF_FLAPS_TOLERATED 3

/** Tracks flapping: a session that is repeatedly disconnected soon after its login. */
struct backoff_flap_state {
	unsigned int short_lived_count; /* consecutive flaps */
	uint32_t pause_ms;              /* delay after the last flap, before jitter */
};

/**
 * backoff_on_disconnect - update the flapping state after a session was disconnected.
 * @life_ms: time since its login
 * @pause_min_ms: the first delay of a flapping session, which doubles with each further flap
 * @pause_max_ms: the longest delay, >= @pause_min_ms
 *
 * Returns the delay before the next login, without jitter; 0 means immediately.
 */
uint32_t backoff_on_disconnect(struct backoff_flap_state *flap_state, uint64_t life_ms,
			       uint32_t pause_min_ms, uint32_t pause_max_ms);

/* our limit: a series of losses expires after this time without one */
#define LOSS_SERIES_GAP_MS 120000

/** The series that a session counts, the most specific first. */
enum loss_kind {
	LOSS_CARRIER, /* the interface lost its carrier */
	LOSS_CLOSED,  /* the target closed the connection */
	LOSS_ANY,     /* includes the other kinds */
	LOSS_KINDS,
};

/** Connection losses in close succession. They are reported in the status, and delay nothing. */
struct loss_series {
	unsigned int count;
	uint64_t last_ms;
	uint64_t since_us; /* CLOCK_REALTIME of the first loss */
};

void loss_series_add(struct loss_series *series, uint64_t now_ms, uint64_t wall_us);

/** Returns the number of losses in @series, or 0 if it has expired. */
unsigned int loss_series_count(const struct loss_series *series, uint64_t now_ms);
