/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Detect an unresponsive target on a connection that the kernel drives, from samples of the TCP
 * counters. While data is moving, there are ten or more samples per path_timeout; on an idle
 * connection, about one. This module does no I/O: it takes times and counters and returns an
 * action.
 *
 * The peer is alive if it sends new bytes or acknowledges ours. Silence is measured from the last
 * sign of life, or from when we began to wait for a response, whichever is later. If all data is
 * acknowledged but a command is outstanding, TCP gives no information, so a ping (NOP-Out) is sent
 * after a quarter of path_timeout.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/** One sample of TCP_INFO. */
struct watch_sample {
	uint64_t now_ms;
	uint64_t received_bytes;     /* tcpi_bytes_received */
	uint64_t acknowledged_bytes; /* tcpi_bytes_acked */
	uint64_t busy_us;            /* tcpi_busy_time: total time with our data in flight */
	uint32_t received_ms_ago;    /* the smaller of tcpi_last_data_recv and tcpi_last_ack_recv */
	uint32_t sent_ms_ago;        /* tcpi_last_data_sent */
	bool sending;                /* some of our data is unsent or unacknowledged */
};

enum watch_ping {
	WATCH_PING_NONE,
	WATCH_PING_REQUESTED, /* requested, but not yet passed to the kernel */
	WATCH_PING_SENT,      /* waiting for the response */
};

struct silence_watch {
	uint32_t path_timeout_ms;
	uint32_t nop_interval_ms;
	uint64_t received_bytes; /* at the last sample */
	uint64_t acknowledged_bytes;
	uint64_t busy_us;
	uint64_t last_alive_ms; /* time of the last sign of life */
	uint64_t wait_start_ms; /* when the wait for a response began; valid if ->awaits_response */
	uint64_t ping_ms;       /* when the ping was sent; valid in WATCH_PING_SENT */
	uint64_t planned_ms;    /* when the next sample is scheduled */
	bool grace_given;       /* a late sample has already been given a grace period */
	enum watch_ping ping;
	bool awaits_response;
	bool sending;
	bool active; /* data moved between the last two samples, or is in flight */
};

enum watch_action {
	WATCH_ALIVE,
	WATCH_PING, /* send a ping, then call watch_pinged() */
	WATCH_DEAD,
};

/** watch_start - start monitoring a connection that is known to be alive now. */
void watch_start(struct silence_watch *watch, uint32_t path_timeout_ms, uint32_t nop_interval_ms,
		 const struct watch_sample *sample);

/** Change the timeouts. */
void watch_set_timeouts(struct silence_watch *watch, uint32_t path_timeout_ms,
			uint32_t nop_interval_ms);

/**
 * watch_add_sample - record a sample. Call watch_next_action() afterwards.
 *
 * Returns true if the next action depends on whether SCSI commands are outstanding. That is more
 * expensive to find out, so the caller checks it only then.
 */
bool watch_add_sample(struct silence_watch *watch, const struct watch_sample *sample);

/**
 * watch_next_action - decide whether the connection is alive, needs a ping or is dead.
 * @outstanding: SCSI commands are outstanding; ignored if watch_add_sample() returned false
 * @next_ms: receives the monotonic time of the next sample; not set for WATCH_DEAD
 */
enum watch_action watch_next_action(struct silence_watch *watch, uint64_t now_ms, bool outstanding,
				    uint64_t *next_ms);

/** Report that the requested ping was sent or, if @sent is false, that it could not be sent. */
void watch_pinged(struct silence_watch *watch, uint64_t now_ms, bool sent);

/** Return how long the peer has been unresponsive, in ms, for use in messages. */
uint64_t watch_silence_ms(const struct silence_watch *watch, uint64_t now_ms);
