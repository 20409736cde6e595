/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The state of a TCP connection, from TCP_INFO. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "pathd/iscsi-liveness.h"

/** The counters wrap. Those that an old kernel lacks are 0. */
struct tcp_packets {
	uint32_t sent, received; /* segments with data */
	uint32_t retransmitted;
	uint32_t duplicates;   /* retransmissions that the peer had already received (D-SACK) */
	uint32_t out_of_order; /* received */
	uint32_t delay_us;     /* by how much the smoothed round-trip time exceeds its minimum */
	uint32_t in_flight;
	bool backlog; /* data is waiting to be sent */
};

struct tcp_status {
	struct iscsi_tcp_sample send;
	struct tcp_packets packets;
	uint64_t received_bytes;
	uint32_t received_ms_ago; /* time since data was last received */
	uint32_t sent_ms_ago;     /* time since data was last sent or retransmitted */
	bool established;
};

/** Read the state of @fd. If it is not a TCP socket, return false and set @out to zero. */
bool tcp_status_read(int fd, struct tcp_status *out);
