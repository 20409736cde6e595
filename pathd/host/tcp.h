/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The state of a TCP connection, from TCP_INFO. */
#pragma once

#include <stdint.h>

#include "pathd/iscsi-liveness.h"

struct tcp_status {
	struct iscsi_tcp_sample send;
	uint64_t received_bytes;
	uint32_t received_ms_ago; /* time since data was last received */
	uint32_t sent_ms_ago;     /* time since data was last sent or retransmitted */
	bool established;
};

/** Read the state of @fd. If it is not a TCP socket, return false and set @out to zero. */
bool tcp_status_read(int fd, struct tcp_status *out);
