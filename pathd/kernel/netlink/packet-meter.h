/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Counts the packets that a session has lost recently, from the samples of watch.h. TCP finds the
 * capacity of a link by overflowing its queue, so only samples without a sign of congestion are
 * counted. This module does no I/O and needs no timer.
 */
#pragma once

#include "host/tcp.h"
#include "pathd/plane.h"

/** Zeroed for a new session. The counts outlast its connections. */
struct packet_meter {
	struct tcp_packets last; /* the previous sample */
	uint64_t received_bytes, acknowledged_bytes;
	uint64_t congested_until_ms;
	uint64_t period; /* of the previous sample: its time in units of PLANE_LOSS_PERIOD_MS */
	struct {
		uint32_t packets;
		int32_t lost; /* negative if a retransmission of an earlier period was unnecessary */
	} periods[PLANE_LOSS_PERIODS]; /* a ring */
};

/** packet_meter_start - record the first sample of a connection. */
void packet_meter_start(struct packet_meter *meter, const struct tcp_status *tcp);

/** packet_meter_add - record a sample. Returns true if it has the first loss of its period. */
bool packet_meter_add(struct packet_meter *meter, const struct tcp_status *tcp, uint64_t now_ms);

struct plane_packet_loss packet_meter_read(const struct packet_meter *meter, uint64_t now_ms);
